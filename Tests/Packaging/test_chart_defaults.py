"""A new release is closed, and one that exists keeps its security. The guard runs as a process; no pod runs."""

import base64
import json

import pytest
import yaml
from cluster import free_port
from command_line import Shell
from hosts import attempt, succeed
from secured import AUTHORIZER
from single_node import SingleNode, serving

CLOSED = ("SASL_PLAINTEXT", True)
OPEN = ("PLAINTEXT", False)


@pytest.fixture
def render(default_chart, environment):
    """Like Argo CD, it does not see the cluster."""
    def objects(*values):
        text = succeed("helm", "template", "kafka", *default_chart, *values, env=environment)
        return {f"{item['kind']}/{item['metadata']['name']}": item for item in yaml.safe_load_all(text) if item}
    return objects


@pytest.fixture
def upgrade(default_chart, kubernetes):
    def security(*values):
        succeed("helm", "upgrade", "--install", "--no-hooks", "kafka", *default_chart, *values, env=kubernetes)
        items = json.loads(succeed("kubectl", "get", "statefulsets,networkpolicies", "--output", "json", env=kubernetes))["items"]
        objects = {f"{item['kind']}/{item['metadata']['name']}": item for item in items}
        protocols = variables(objects)["KAFKA_LISTENER_SECURITY_PROTOCOL_MAP"]["value"]
        return protocols.split(",")[0].removeprefix("CLIENTS:"), "NetworkPolicy/kafka-nodes" in objects
    return security


@pytest.fixture
def guard(apus, api, render, kubernetes, tmp_path):
    """Runs the command of the guard's Job with the Job's role."""
    def run(*values):
        objects = render("--namespace", api.namespace, *values)
        account = [objects[f"{kind}/kafka-guard"] for kind in ("ServiceAccount", "Role", "RoleBinding")]
        succeed("kubectl", "apply", "--filename", "-", input=yaml.dump_all(account), env=kubernetes)
        (tmp_path / "token").write_text(succeed("kubectl", "create", "token", "kafka-guard", env=kubernetes))
        (tmp_path / "namespace").write_text(api.namespace)
        (tmp_path / "ca.crt").write_text(api.plane.authority.read_text())
        [container] = objects["Job/kafka-guard"]["spec"]["template"]["spec"]["containers"]
        server = {"KUBERNETES_SERVICE_HOST": "127.0.0.1", "KUBERNETES_SERVICE_PORT": str(api.plane.port)}
        return attempt(apus, *container["args"], "--account-dir", tmp_path, env=server)
    return run


def variables(objects):
    [container] = objects["StatefulSet/kafka-broker-zone-a"]["spec"]["template"]["spec"]["containers"]
    return {entry["name"]: entry for entry in container["env"]}


def generated(api):
    return {name: {key: base64.b64decode(value) for key, value in item["data"].items()}
            for name, item in api.list("secrets").items() if name.startswith("kafka-")}


def test_the_default_values_ask_for_logins_and_render_no_password(render):
    objects = render()
    assert variables(objects)["KAFKA_AUTHORIZER_CLASS_NAME"]["value"].endswith("StandardAuthorizer")
    assert not [name for name in objects if name.startswith("Secret/")]
    assert objects == render()


def test_only_nodes_reach_the_internal_listeners(render):
    peer = {"namespaceSelector": {"matchLabels": {"team": "shop"}}}
    policy = render("--set-json", f"networkPolicy.clients={json.dumps([peer])}")["NetworkPolicy/kafka-nodes"]["spec"]
    assert [([port["port"] for port in rule.get("ports", [])], rule.get("from")) for rule in policy["ingress"]] == [
        ([], [{"podSelector": policy["podSelector"]}]), ([9092], [{"podSelector": {}}, peer]), ([9404], None)]


@pytest.mark.parametrize("values, secret", [
    ("userId=1000", "kafka-metrics"), ("sasl.secretName=own", "kafka-metrics"), ("metrics.secretName=own", "own")])
def test_the_monitors_get_the_token_of_the_nodes(render, values, secret):
    objects = render("--set", f"metrics.serviceMonitor.enabled=true,metrics.kafkaExporter.enabled=true,{values}")
    reference = {"name": secret, "key": "token"}
    assert variables(objects)["KAFKA_APUS_HTTP_TOKEN"]["valueFrom"]["secretKeyRef"] == reference | {"optional": True}
    assert [objects["ServiceMonitor/kafka-nodes"]["spec"]["endpoints"][0]["authorization"]["credentials"],
            objects["Probe/kafka-kafka-exporter"]["spec"]["authorization"]["credentials"]] == [reference] * 2


def test_the_job_of_workers_revokes_a_prefix_and_keeps_a_right_granted_by_hand(apus, render, tmp_path):
    def run_job(prefix):
        objects = render("--set", f"connect.etl.image=a,connect.etl.secretName=a,connect.etl.topicPrefixes={{{prefix}}}")
        for name in ("access.yaml", "prune.yaml"):
            (tmp_path / name).write_text(objects["ConfigMap/kafka-connect-etl"]["data"][name].replace("/etc/apus/passwords", str(tmp_path)))
        [pod] = [item["spec"]["template"]["spec"] for name, item in objects.items() if name.startswith("Job/kafka-connect")]
        for words in [step["args"] for step in pod["initContainers"] + pod["containers"] if step["args"][0] == "apply"]:
            shell.run(" ".join(words[:words.index("--bootstrap-server")]).replace("/etc/apus/worker", str(tmp_path)))

    (tmp_path / "login").write_text("secret")
    node = SingleNode(apus, tmp_path, free_port(), [AUTHORIZER, "super.users=User:ANONYMOUS", "default.replication.factor=1", "min.insync.replicas=1"])
    shell = Shell(apus, "-b", f"127.0.0.1:{node.port}")
    with serving(node):
        run_job("old.")
        shell.run("acls add --allow-principal User:etl.connect --topic manual")
        run_job("new.")
        listed = shell.run("acls list --principal User:etl.connect").stdout
    assert [name in listed for name in ("old.", "new.", "manual")] == [False, True, True]


@pytest.mark.parametrize("values", ["keeper.enabled=false", "image.tag=0.4.0"])
def test_without_a_guard_that_generates_passwords_the_values_must_choose(default_chart, environment, values):
    assert "sasl.generate to false" in attempt("helm", "template", "kafka", *default_chart, "--set", values, env=environment).stderr


@pytest.mark.parametrize("values, security", [([], CLOSED), (["--set", "sasl.generate=false"], OPEN)])
def test_an_upgrade_keeps_the_security_of_the_install(upgrade, values, security):
    assert [upgrade(*values), upgrade("--reset-values")] == [security, security]


def test_the_passwords_are_generated_once(api, guard, upgrade):
    assert guard().returncode == 0
    first = generated(api)
    assert {name: sorted(keys) for name, keys in first.items()} == {"kafka-logins": ["admin", "node"], "kafka-metrics": ["token"]}
    assert len({value for keys in first.values() for value in keys.values() if len(value) >= 32}) == 3
    upgrade()
    assert (guard().returncode, generated(api)) == (0, first)
    api.call("DELETE", "secrets/kafka-logins")
    assert "restore it" in guard().stderr
    assert "kafka-logins" not in generated(api)


def test_a_sync_does_not_close_an_open_cluster_unasked(api, guard, upgrade):
    upgrade("--set", "sasl.generate=false")
    done = guard()
    assert (done.returncode, "sasl.generate" in done.stderr, generated(api)) == (1, True, {})
    assert (guard("--set", "sasl.generate=false").returncode, generated(api)) == (0, {})
    assert (guard("--set", "allowDowntime=true").returncode, generated(api)) == (1, {})
    assert guard("--set", "sasl.generate=true,allowDowntime=true").returncode == 0
    assert "kafka-logins" in generated(api)
