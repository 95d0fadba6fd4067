"""The features of the chart's values, with pods that run."""

import json

import pytest
from pods import NODE_ADDRESS
from releases import SMALL, zones
from secure_release import SECURE, issue, login


@pytest.fixture
def secured(release, request, tmp_path):
    # Node ports belong to all namespaces.
    request.addfinalizer(lambda: release.kubectl("delete", "services", "--all"))
    issue(release, tmp_path)
    release.secret("logins", {"admin": "a/$b+=", "node": "1st", "next": "2nd"})
    release.install(*SECURE, "--wait")
    return release


def test_a_secured_cluster_serves_clients_inside_and_outside(secured, tmp_path):
    admin, alice = login(tmp_path), login(tmp_path, "alice", "secret", "SCRAM-SHA-512")
    outside = ["-b", f"{NODE_ADDRESS}:30000"]
    (tmp_path / "password").write_text("secret")
    secured.apus("users", "set", "alice", "--password-file", tmp_path / "password", *admin)
    secured.apus("topics", "create", "-t", "orders", *admin)
    secured.apus("acls", "add", "--allow-principal", "User:alice", "--producer", "--topic", "orders", *admin)
    secured.wait_for(lambda: "orders" in secured.apus("topics", "list", *alice, check=False).stdout, "alice sees the topic")
    secured.apus("produce", "-t", "orders", *alice, *outside, input="hello\n")
    assert secured.apus("topics", "create", "-t", "other", *alice, check=False).returncode == 1
    assert secured.apus("consume", "-t", "orders", "--from-beginning", "-n", "1", *admin) == "hello\n"
    assert f"{NODE_ADDRESS}:30101" in secured.apus("brokers", "list", *admin, *outside)
    assert "alice" in secured.run(*secured.runner.command(
        "curl", "-sSf", "--cacert", tmp_path / "ca.crt", "-u", "alice:secret", "https://kafka-console:8080/apus/v1/session"))
    assert "Succeeded" in secured.helm("test")
    secured.wait_for(lambda: "apus-test" not in secured.apus("topics", "list", *admin), "the topic of the test is gone")
    assert "unknown config" not in secured.runner.output("kafka-")
    assert "set allowDowntime" in secured.upgrade(*SECURE, "--set", "sasl=null,external=null", check=False).stderr


def test_a_renewed_certificate_needs_no_restart(secured, tmp_path):
    def is_renewed(pod, port):
        address = f"kafka-{pod}.kafka-nodes.{secured.namespace}.svc.cluster.local:{port}"
        shown = secured.run(*secured.runner.command("openssl", "s_client", "-connect", address), input="", check=False)
        return (tmp_path / "ca.crt").read_text() in shown.stdout

    places = [("controller-0", 9093), *(("broker-zone-a-100", port) for port in (9092, 9094, 9095, 8080))]
    assert all(is_renewed(*place) for place in places)
    before = secured.uids()
    issue(secured, tmp_path)
    secured.wait_for(lambda: all(is_renewed(*place) for place in places), "all listeners have the new certificate")
    assert secured.uids() == before
    # The brokers open new connections to the controller and to each other, for which they must trust the new authority.
    secured.kubectl("delete", "pod", "kafka-controller-0")
    secured.wait_until_ready()
    secured.apus("topics", "create", "-t", "orders", "--config", "min.insync.replicas=2", *login(tmp_path))
    secured.apus("produce", "-t", "orders", *login(tmp_path), input="hello\n")


def test_the_password_of_the_nodes_changes_in_three_rolls(secured, tmp_path):
    for users in ("node,next", "next,node", "next"):
        before = secured.uids()
        secured.upgrade(*SECURE, "--set", f"sasl.nodeUsers={{{users}}}", "--wait")
        assert not before.items() & secured.uids().items()
    secured.apus("topics", "create", "-t", "orders", *login(tmp_path))


def test_the_job_applies_the_resources(secured, tmp_path):
    secured.secret("users", {"shop": "secret"})
    secured.secret("billing", {"password": "other"})
    scram = {"authentication": {"type": "scram-sha-512"}}
    resources = [{"kind": "Topic", "name": "orders", "config": {"retention.ms": 1209600000}},
                 {"kind": "User", "name": "shop", "password": {"file": ".secrets/users/shop"}},
                 {"apiVersion": "kafka.strimzi.io/v1beta2", "kind": "KafkaUser", "metadata": {"name": "billing"}, "spec": scram},
                 {"kind": "ACL", "principal": "User:shop", "resource": "topic", "name": "orders", "operations": ["write"]}]
    secured.upgrade(*SECURE, "--set", "apply.secrets={users}", "--set-json", f"resources={json.dumps(resources)}")
    secured.apus("produce", "-t", "orders", *login(tmp_path, "shop", "secret", "SCRAM-SHA-512"), input="hello\n")
    secured.apus("topics", "list", *login(tmp_path, "billing", "other", "SCRAM-SHA-512"))


def test_brokers_offer_sign_on_and_start_without_the_provider(release):
    release.secret("logins", {"admin": "a", "node": "b"})
    release.secret("sso", {"signingKey": "k" * 32})
    release.install(*SMALL, "--wait", "--set", "sasl.secretName=logins,console.enabled=true,console.allowInsecure=true",
                    "--set", "signOn.issuer=https://127.0.0.1:1,signOn.clientId=apus,signOn.secretName=sso")
    url = "http://kafka-console:8080/apus/v1/login"
    assert "oidc" in json.loads(release.get(url))["methods"]
    # Without the signing key, the status would be 404.
    assert json.loads(release.run(*release.runner.command("curl", "-sS", "--json", "{}", f"{url}/device")))["error_code"] == 503
    assert "unknown config" not in release.runner.output("kafka-")


def test_the_job_of_an_install_waits_for_the_brokers(release):
    release.install(*SMALL, "--set", "resources[0].kind=Topic,resources[0].name=orders")
    assert "orders" in release.apus("topics", "list")


def test_the_platform_may_assign_the_user(release):
    release.runner.assigned_id = 1000680000
    release.secret("logins", {"admin": "a", "node": "b"})
    release.install(*SMALL, "--set", "userId=auto,sasl.secretName=logins,resources[0].kind=Topic,resources[0].name=orders", "--wait")
    assert "Succeeded" in release.helm("test")
    files = [path.stat() for path in release.runner.folder.glob("claims/*/meta.properties")]
    assert {(file.st_uid, file.st_gid) for file in files} == {(1000680000, 1000680000)}


def test_a_password_with_a_line_break_is_named(release):
    release.secret("logins", {"admin": "a", "node": "hidden-word\n"})
    release.install(*SMALL, "--set", "sasl.secretName=logins")
    release.wait_for(lambda: "/etc/apus/sasl/node ends with a line break" in release.runner.output("kafka-"), "a node says why it stops")
    assert "hidden-word" not in release.runner.output("kafka-")


def test_argo_cd_may_overwrite_the_instance_label(release):
    release.secret("variables", {"KAFKA_NUM_PARTITIONS": "2"})
    values = ["--set", "controllers.replicas=1,environmentSecret=variables"]
    release.apply(*values, *zones(("zone-a", 100, 2)))
    release.kubectl("label", "statefulsets", "--all", "--overwrite", "app.kubernetes.io/instance=production")
    release.kubectl("rollout", "status", "deployment/kafka-keeper", timeout=600)
    assert all("apus/environment" in pod["metadata"]["annotations"] for pod in release.nodes().values())
    assert "kafka-guard has failed" in release.apply(*values, *zones(("zone-a", 100, 1)), check=False).stderr
    release.kubectl("rollout", "restart", "statefulset/kafka-controller")
    release.wait_until_current()


def test_a_node_port_advertises_the_address_of_its_machine(release):
    release.install(*SMALL, "--set", "external.type=NodePort,external.port=31000,external.allowInsecure=true,console.enabled=true")
    release.wait_until_ready()
    assert f"{NODE_ADDRESS}:31100" in release.apus("brokers", "list", "-b", f"{NODE_ADDRESS}:31000")
    assert "127.0.0.1:8080" in release.runner.output("kafka-broker")
