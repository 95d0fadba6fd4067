"""Installing, changing and removing a release whose pods run."""

import sys

import pytest
from hosts import GET
from random_operator import ZONES, Invariants
from releases import SMALL, zones

BROKER = "kafka-broker-zone-a-100"
WITHOUT_KEEPER = ["--set", "keeper.enabled=false"]


def start(release, *values, **options):
    """Installs a release and writes records."""
    invariants = Invariants(release)
    release.install(*values, "--wait", **options)
    release.wait_until_current()
    invariants.write()
    return invariants


def test_a_rollback_removes_no_broker(release):
    invariants = start(release)
    large = zones(*((name, first, 2) for name, first in ZONES.items()))
    release.upgrade(*large)
    release.wait_until_ready()
    invariants.write()
    before = release.uids()
    assert release.rollback(1).returncode == 1
    assert "101" in release.runner.output("kafka-guard")
    release.upgrade(*large, "--wait")
    assert release.uids() == before
    invariants.check()


def test_a_rollback_does_not_switch_the_protocol(release):
    release.secret("logins", {"admin": "a", "node": "b"})
    release.install(*SMALL, "--set", "allowDowntime=true", "--wait")
    release.upgrade(*SMALL, "--set", "allowDowntime=true,sasl.secretName=logins")
    release.kubectl("delete", "pods", "--selector", "app.kubernetes.io/name=apus", "--grace-period=3")
    release.wait_until_current()
    before = release.uids()
    assert release.rollback(1).returncode == 1
    assert "the running nodes with SASL_PLAINTEXT" in release.runner.output("kafka-guard-back")
    assert "allowDowntime" in release.apply(*SMALL, check=False).stderr
    assert release.uids() == before


def test_a_broker_that_is_down_is_removed_only_without_replicas(release):
    start(release, *SMALL, *zones(("zone-a", 100, 2)))
    release.runner.held.add("kafka-broker-zone-a-101")
    release.kubectl("delete", "pod", "kafka-broker-zone-a-101")
    smaller = [*SMALL, "--set", "decommissioned={101}"]
    assert release.upgrade(*smaller, check=False).returncode == 1
    assert "broker 101, which has replicas" in release.runner.output("kafka-guard")
    release.kubectl("scale", "statefulset/kafka-broker-zone-a", "--replicas=1")
    assert release.upgrade(*smaller, check=False).returncode == 1
    assert "broker 101, which does not run but has replicas" in release.runner.output("kafka-guard")
    release.apus("topics", "delete", "-t", "records-0", "-b", f"{release.nodes()[BROKER]['status']['podIP']}:9092")
    release.wait_for(lambda: release.upgrade(*smaller, check=False).returncode == 0, "the empty broker is removed")


def test_an_install_over_old_claims_omits_no_broker(release):
    release.install(*SMALL, *zones(("zone-a", 100, 2)), "--wait")
    release.wait_until_current()
    release.uninstall()
    assert release.install(*SMALL, "--set", "decommissioned={101}", check=False).returncode == 1
    assert "data-kafka-broker-zone-a-101" in release.runner.output("kafka-guard")


def test_after_a_rollback_a_controller_without_its_volume_starts_no_new_cluster(release):
    def has_stopped_or_is_ready():
        pod = release.nodes().get("kafka-controller-0", {"status": {}})
        return any(state["ready"] or state["lastState"] for state in pod["status"].get("containerStatuses", []))

    start(release, *SMALL)
    release.upgrade(*SMALL, "--wait")
    release.helm("rollback", "1", "--wait")
    release.kubectl("delete", "persistentvolumeclaim/data-kafka-controller-0", "pod/kafka-controller-0")
    release.wait_for(has_stopped_or_is_ready, "the controller decides")
    assert "APUS_CLUSTER_EXISTS" in release.runner.output("kafka-controller")
    assert not release.running()["kafka-controller-0"]


@pytest.mark.parametrize("values", [
    "console.enabled=true",
    r"config.apus\.management\.listeners=CLIENTS://:8080,config.apus\.management\.allow\.insecure=true"], ids=["value", "config"])
def test_the_console_can_be_had(release, values):
    start(release, *SMALL, "--set", values)
    # kubectl port-forward also connects from inside the pod.
    host = release.runner.pods[release.uids()[BROKER]].host
    assert "<html" in release.run(*host.enter, sys.executable, "-c", GET, "http://127.0.0.1:8080/")


def test_helm_does_not_succeed_while_a_node_is_not_ready(release):
    release.runner.held.add(BROKER)
    assert release.install(*SMALL, "--wait", "--timeout", "30s", check=False).returncode == 1
    assert release.running()[BROKER] is False


def test_helm_waits_for_an_install_and_a_roll_and_tests_the_cluster(release):
    invariants = Invariants(release)
    release.install("--wait")
    assert release.running() == release.wanted()
    invariants.write()
    before = release.uids()
    release.upgrade("--set", "image.tag=next", "--wait")
    assert release.running() == release.wanted()
    assert not before.items() & release.uids().items()
    invariants.check()
    assert "Succeeded" in release.helm("test")
    release.kubectl("delete", "service", "kafka")
    assert release.helm("test", check=False).returncode == 1


def test_a_changed_environment_secret_rolls(release):
    def expect(hours, before):
        release.wait_for(lambda: not before.items() & release.uids().items(), "all nodes are restarted")
        release.wait_until_current()
        assert not before.items() & release.uids().items()
        assert hours in release.apus("configs", "describe", "--broker", "100", "--all")
        return release.uids()

    release.secret("first", {"KAFKA_LOG_RETENTION_HOURS": "71717"})
    release.secret("second", {"KAFKA_LOG_RETENTION_HOURS": "73737"})
    invariants = start(release, *SMALL, "--set", "environmentSecret=first")
    uids = expect("71717", {})
    release.secret("first", {"KAFKA_LOG_RETENTION_HOURS": "72727"})
    uids = expect("72727", uids)
    release.upgrade(*SMALL, "--set", "environmentSecret=second")
    expect("73737", uids)
    invariants.check()


def test_a_wrong_size_is_refused_before_anything_is_created(release):
    done = release.upgrade("--install", *SMALL, "--set", "brokers.storage.size=100GB", check=False)
    assert done.returncode == 1
    assert "100GB" in done.stderr and "Gi" in done.stderr
    assert not release.wanted()
    release.upgrade("--install", *SMALL, "--set", "brokers.storage.size=100Gi", "--wait")


@pytest.mark.parametrize("values", [[], WITHOUT_KEEPER], ids=["keeper", "without"])
def test_old_claims_do_not_serve_another_cluster_id(release, values):
    invariants = start(release, *SMALL, *values)
    invariants.excused = {0, 100}
    release.uninstall()
    original = release.required[-1].removeprefix("clusterId=")
    done = release.install(*SMALL, *values, "--set", f"clusterId={'B' * 21}A", check=False)
    if done.returncode:
        assert original in done.stderr + release.runner.output("kafka-guard")
    else:
        release.wait_for(lambda: sum(original in str(pod["status"]) for pod in release.nodes().values()) == 2, "both nodes say why they stop")
        release.uninstall()
    release.upgrade("--install", *SMALL, *values)
    release.wait_until_current()
    invariants.check()


def await_recorded_version(release):
    release.wait_for(lambda: "version" in release.api.call("GET", "configmaps/kafka-state")["data"], "the keeper records the version")


@pytest.mark.parametrize("values", [[], ["--reuse-values"]], ids=["defaults", "reused"])
def test_a_release_of_the_released_chart_upgrades_in_place(release, released_chart, values):
    invariants = start(release, chart=released_chart)
    before = release.uids()
    release.upgrade(*values, "--wait")
    assert release.running() == release.wanted()
    assert not before.items() & release.uids().items()
    invariants.check()
    # The guard of that revision runs this program too, so the record names a later release in its place.
    await_recorded_version(release)
    release.kubectl("patch", "configmap/kafka-state", "--patch", '{"data":{"version":"99.0"}}')
    before = release.uids()
    assert release.rollback(1).returncode == 1
    assert "all nodes have run Apus 99.0" in release.runner.output("kafka-guard-back")
    assert release.uids() == before
    invariants.check()


def test_no_earlier_image_returns_after_all_nodes_have_run_this_release(release):
    start(release, *SMALL)
    await_recorded_version(release)
    assert "an earlier release cannot read their data" in release.upgrade(*SMALL, "--set", "image.tag=0.4.0", check=False).stderr
    assert release.upgrade(*SMALL, "--set", "image.tag=0.4.0,keeper.image=apus:first", check=False).returncode == 1
    assert "an earlier release cannot read their data" in release.runner.output("kafka-guard")
    release.upgrade(*SMALL, "--wait")
