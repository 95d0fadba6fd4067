"""The templates without the keeper. No pod runs: the tests set the status of pods."""

import json

import pytest
import yaml
from cluster import wait_until
from hosts import attempt, succeed
from pod_status import PODS, pods, set_ready
from releases import zones


@pytest.fixture
def chart(chart):
    return [*chart, "--set", "keeper.enabled=false"]


def test_helm_accepts_it(chart, environment):
    succeed("helm", "lint", "--strict", *chart, "--set", "keeper.enabled=true", env=environment)


@pytest.mark.parametrize("values", [
    "keeper.enabled=true",
    ("zoneLabel=,controllers.replicas=1,filesSecret=files,environmentSecret=passwords,image.pullSecrets={login},"
     "brokers.storage.className=fast,podAnnotations.a=b,nodeSelector.a=b,tolerations[0].operator=Exists")])
def test_the_api_server_accepts_it(chart, kubernetes, values):
    manifests = succeed("helm", "template", "kafka", *chart, "--set", values, env=kubernetes)
    done = attempt("kubectl", "apply", "--dry-run=server", "--filename", "-", input=manifests, env=kubernetes)
    assert (done.returncode, done.stderr) == (0, "")


def test_configs_become_variables(chart, environment):
    config = {"log.retention.ms": 604800000, "a.b_c-d": "$(HOME) $$", "auto.create.topics.enable": False,
              "min.insync.replicas": 3}
    manifests = succeed("helm", "template", "kafka", *chart, "--set-json", f"config={json.dumps(config)}", env=environment)
    items = list(yaml.safe_load_all(manifests))
    expected = {"KAFKA_LOG_RETENTION_MS": "604800000", "KAFKA_A_B__C___D": "$$(HOME) $$$$",
                "KAFKA_AUTO_CREATE_TOPICS_ENABLE": "false", "KAFKA_MIN_INSYNC_REPLICAS": "3"}
    for item in items:
        if item["kind"] == "StatefulSet":
            [container] = item["spec"]["template"]["spec"]["containers"]
            assert {entry["name"]: entry["value"] for entry in container["env"] if entry["name"] in expected} == expected
    [headless] = [item["spec"] for item in items if (item["kind"], item["metadata"]["name"]) == ("Service", "kafka-nodes")]
    assert headless["publishNotReadyAddresses"]


def test_a_value_says_that_the_cluster_has_run(chart, environment):
    counts = [succeed("helm", "template", "kafka", *chart, "--set", f"controllers.hasRun={value}", env=environment)
              .count("APUS_CLUSTER_EXISTS") for value in ("false", "true")]
    assert counts == [0, 1]


def test_clients_reach_brokers_that_are_not_ready(chart, environment):
    items = yaml.safe_load_all(succeed("helm", "template", "kafka", *chart, env=environment))
    [bootstrap] = [item["spec"] for item in items if (item["kind"], item["metadata"]["name"]) == ("Service", "kafka")]
    assert bootstrap.get("publishNotReadyAddresses")


@pytest.mark.parametrize("values, problem", [
    (["--set", "clusterId="], "apus storage random-uuid"),
    (["--set", "image.repository="], "set image.repository"),
    (["--set", "image.tag=0.3.0"], "needs Apus 0.4.0 or later"),
    (["--set", "broker.replicas=3"], "broker"),
    (["--set", "controllers.replicas=2"], "replicas"),
    (["--set", "controllers.replaced=3"], "not the id of a controller"),
    (["--set", "decommissioned={200}"], "decommissioned has 200"),
    (["--set", r"config.node\.id=1"], "which the chart sets"),
    (zones(("a", 100, 2), ("b", 101, 1)), "the node id 101 of the zone b is used twice"),
    (zones(("a", 2, 1)), "the node id 2 of the zone a is used twice"),
    (zones(("a", 100, 1), ("a", 200, 1)), "listed twice"),
    (zones(("a", 100, 0)), "no zone has a broker"),
    (zones(("a" * 40, 100, 1)), "more than 52 characters")])
def test_wrong_values_are_refused(chart, environment, values, problem):
    done = attempt("helm", "template", "kafka", *chart, *values, env=environment)
    assert done.returncode == 1
    assert problem in done.stderr


def test_an_upgrade_keeps_the_identity_and_the_brokers(chart, kubernetes):
    succeed("helm", "install", "kafka", *chart, env=kubernetes)
    smaller = zones(("zone-a", 100, 1), ("zone-b", 200, 1))
    for values, problem in [
        (["--set", "clusterId=" + "B" * 21 + "A"], "clusterId cannot change"),
        (["--set", "controllers.replicas=5"], "controllers.replicas cannot change"),
        (["--set", "brokers.storage.size=1Ti"], "brokers.storage cannot change"),
        (zones(("zone-a", 100, 1), ("zone-b", 200, 1), ("renamed", 300, 1)), "remove broker 300"),
        (smaller, "apus brokers decommission 300"),
    ]:
        assert problem in attempt("helm", "upgrade", "kafka", *chart, *values, env=kubernetes).stderr
    succeed("helm", "upgrade", "kafka", *chart, *zones(("zone-a", 100, 2), ("zone-b", 200, 1), ("zone-c", 300, 1)),
            "--set", "image.tag=next", env=kubernetes)
    succeed("helm", "upgrade", "kafka", *chart, *smaller, "--set", "decommissioned={101,300}", env=kubernetes)


def test_a_decommissioned_id_cannot_stay_listed_when_its_broker_returns(chart, kubernetes):
    small, large = zones(("zone-a", 100, 1)), zones(("zone-a", 100, 2))
    listed = ["--set", "decommissioned={101}"]
    succeed("helm", "install", "kafka", *chart, *large, env=kubernetes)
    succeed("helm", "upgrade", "kafka", *chart, *small, *listed, env=kubernetes)
    assert "decommissioned has 101" in attempt("helm", "upgrade", "kafka", *chart, *large, *listed, env=kubernetes).stderr
    succeed("helm", "upgrade", "kafka", *chart, *large, env=kubernetes)
    assert "remove broker 101" in attempt("helm", "upgrade", "kafka", *chart, *small, env=kubernetes).stderr


def controllers(kubernetes):
    return json.loads(succeed("kubectl", "get", "statefulset", "kafka-controller", "--output", "json", env=kubernetes))


def test_an_upgrade_stops_no_controller_while_another_one_is_down(chart, kubernetes):
    def is_observed():
        now = controllers(kubernetes)
        return now["status"]["observedGeneration"] == now["metadata"]["generation"]

    succeed("helm", "install", "kafka", *chart, env=kubernetes)
    wait_until(lambda: list(pods(kubernetes)) == PODS, 30, "all pods are created", 0.5)
    for name in PODS:
        set_ready(kubernetes, name, name != "kafka-controller-0")
    before = [pod["metadata"]["uid"] for pod in pods(kubernetes).values()]
    succeed("helm", "upgrade", "kafka", *chart, "--set", "image.tag=next", env=kubernetes)
    wait_until(is_observed, 30, "Kubernetes has acted on the upgrade", 0.5)
    assert controllers(kubernetes)["spec"]["updateStrategy"] == {"type": "OnDelete"}
    assert [pod["metadata"]["uid"] for pod in pods(kubernetes).values()] == before


def test_controllers_learn_that_their_cluster_has_run(chart, kubernetes):
    def variables(*values):
        succeed("helm", "upgrade", "kafka", *chart, *values, env=kubernetes)
        [container] = controllers(kubernetes)["spec"]["template"]["spec"]["containers"]
        return {entry["name"]: entry["value"] for entry in container["env"] if entry["name"].startswith("APUS_")}

    def make_ready(count):
        set_ready(kubernetes, "kafka-controller-0", count == 1)
        wait_until(lambda: controllers(kubernetes)["status"].get("readyReplicas", 0) == count, 30, f"{count} is ready", 0.5)

    succeed("helm", "install", "kafka", *chart, env=kubernetes)
    wait_until(lambda: list(pods(kubernetes)) == PODS, 30, "all pods are created", 0.5)
    assert variables() == {}
    make_ready(1)
    assert variables() == {"APUS_CLUSTER_EXISTS": "true"}
    make_ready(0)
    assert variables("--set", "controllers.replaced=0") == {"APUS_CLUSTER_EXISTS": "true", "APUS_REPLACED_CONTROLLER": "0"}


def test_no_pod_waits_for_another_one(chart, kubernetes):
    succeed("helm", "install", "kafka", *chart, env=kubernetes)
    wait_until(lambda: list(pods(kubernetes)) == PODS, 30, "all pods are created", 0.5)
    for name, pod in pods(kubernetes).items():
        assert pod["metadata"]["labels"]["apps.kubernetes.io/pod-index"] == name.rsplit("-", 1)[1]
        assert pod["spec"]["enableServiceLinks"] is False
