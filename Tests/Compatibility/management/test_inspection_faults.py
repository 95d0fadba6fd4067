"""Findings and alerts while nodes die, with a real Alertmanager; and the files for Prometheus and Grafana."""

import contextlib
import json
import re
import subprocess
import urllib.request

import pytest
from cluster import PATIENCE, ROOT, Cluster, free_port, is_listening, paused, wait_until
from confluent_kafka import Consumer, Producer, TopicPartition
from conftest import running
from receivers import QUICK, SECRET, running_receivers
from tools import ALERTMANAGER, PROMTOOL, needs

MONITORING = ROOT / "cluster-configs" / "monitoring"
DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))


class LastingCluster(Cluster):
    certificate_days = 90


@pytest.fixture
def receivers():
    with running_receivers() as server:
        yield server


@contextlib.contextmanager
def inspected(apus, request, *origins):
    configs = [*QUICK, "offsets.topic.num.partitions=3", f"apus.alert.allowed.urls={','.join(origins)}"]
    with contextlib.contextmanager(running)(LastingCluster, apus, request, configs) as cluster:
        wait_until(lambda: ask(cluster, "inspect").get("inspected_at"), 20, "the first inspection")
        yield cluster


@pytest.fixture
def cluster(apus, request, receivers):
    with inspected(apus, request, receivers.url) as started:
        ask(started, "alerts", "receivers", "add", "ops", "--format", "webhook", "--url", f"{receivers.url}/ops", "--secret", SECRET, "--default")
        yield started


def ask(cluster, *words, node=None):
    """The JSON that a command prints; empty if it fails."""
    servers = f"127.0.0.1:{cluster.port + (min(cluster.processes) if node is None else node)}"
    result = subprocess.run([cluster.program, *words, "--json", "-b", servers], check=False, capture_output=True, text=True, timeout=30 * PATIENCE)
    return json.loads(result.stdout or "{}")


def lag_behind(cluster, topic):
    producer = Producer({"bootstrap.servers": cluster.plain})
    producer.produce(topic, b"unread", partition=0)
    assert producer.flush(20 * PATIENCE) == 0
    consumer = Consumer({"bootstrap.servers": cluster.plain, "group.id": "slow"})
    consumer.commit(offsets=[TopicPartition(topic, 0, 0)], asynchronous=False)
    consumer.close()
    ask(cluster, "alerts", "add", "slow", "--group", "slow", "--records", "0")


@pytest.mark.long
def test_killing_the_inspector_before_a_delivery_repeats_it_with_the_same_id(cluster, receivers):
    receivers.answers["/ops"] = None
    lag_behind(cluster, "orders")
    [first] = wait_until(lambda: receivers.at("/ops"), 20, "the first attempt hangs")
    del receivers.answers["/ops"]
    inspector = ask(cluster, "inspect")["inspector"]
    cluster.kill(inspector)
    [down] = wait_until(lambda: receivers.findings("/ops", check="broker")[:1], 30, "the dead broker is reported")
    assert (receivers.at("/ops")[1].headers["webhook-id"], receivers.at("/ops")[1].body) == (first.headers["webhook-id"], first.body)
    assert (down["subject"], down["severity"]) == (f"broker {inspector}", "critical")
    assert "under-replicated" in down["consequences"][0]
    wait_until(lambda: "no spare voter" in json.dumps(ask(cluster, "inspect")), 20, "the quorum is a consequence", pause=0.3)
    assert sorted(finding["check"] for finding in ask(cluster, "inspect")["data"]) == ["broker", "lag"]
    cluster.start(inspector)
    wait_until(lambda: receivers.findings("/ops", id=down["id"], state="resolved"), 30, "the finding is resolved")
    assert not receivers.findings("/ops", check="lag", state="resolved")


@pytest.mark.long
def test_a_dead_broker_and_its_return_show_without_waiting_for_the_interval(apus, request):
    configs = ["apus.inspection.enable=true", "apus.inspection.interval.ms=600000", "offsets.topic.num.partitions=3"]
    with contextlib.contextmanager(running)(LastingCluster, apus, request, configs) as cluster:
        wait_until(lambda: ask(cluster, "inspect").get("inspected_at"), 20, "the first inspection")
        victim = (ask(cluster, "inspect")["inspector"] + 1) % 3
        cluster.kill(victim)
        wait_until(lambda: f"broker {victim}" in [seen["subject"] for seen in ask(cluster, "inspect").get("pending", [])], 30, "it is pending")
        cluster.start(victim)
        ask(cluster, "topics", "alter", "--topic", "__consumer_offsets", "--config", "min.insync.replicas=3")
        cluster.kill(victim)

        def states():
            return [(found["subject"], found["recovering"]) for found in ask(cluster, "inspect").get("data", [])]

        wait_until(lambda: states() == [(f"broker {victim}", False)], 30, "it fires, because groups cannot commit")
        cluster.start(victim)
        wait_until(lambda: states() == [(f"broker {victim}", True)], 30, "it is recovering")
        assert subprocess.run([cluster.program, "inspect", "-b", cluster.plain], check=False, capture_output=True).returncode == 0


@pytest.mark.long
def test_a_leader_that_does_not_answer_resolves_no_alert(cluster, receivers):
    inspector = ask(cluster, "inspect")["inspector"]
    leader = (inspector + 1) % 3
    ask(cluster, "topics", "create", "--topic", "single", "--replica-assignment", str(leader))
    lag_behind(cluster, "single")
    wait_until(lambda: receivers.findings("/ops", check="lag"), 20, "the rule fires")
    with paused(cluster.processes[leader]):
        wait_until(lambda: receivers.findings("/ops", check="broker", severity="critical"), 30, "the broker is reported")
        seen = set()
        wait_until(lambda: seen.add(ask(cluster, "inspect", node=inspector).get("inspected_at")) or len(seen) > 4, 30, "inspections", pause=0.3)
    assert [finding["state"] for finding in receivers.findings("/ops", check="lag")] == ["firing"]


@pytest.mark.long
def test_a_cluster_without_a_quorum_calls_for_help_and_counts_the_downtime(cluster, receivers):
    wait_until(lambda: ask(cluster, "report").get("availability", {}).get("good_rounds"), 20, "probes complete")
    cluster.kill(1)
    cluster.kill(2)
    [call] = wait_until(lambda: receivers.findings("/ops", check="inspection"), 30, "the call for help")
    assert (call["state"], call["severity"]) == ("firing", "critical")
    assert call["id"] in [finding["id"] for finding in ask(cluster, "inspect")["data"]]
    cluster.start(1, 2)
    wait_until(lambda: receivers.findings("/ops", id=call["id"], state="resolved"), 30, "its end")
    wait_until(lambda: ask(cluster, "report").get("availability", {}).get("downtime_seconds", 0) >= 8, 30, "the downtime counts", pause=0.5)
    wait_until(lambda: ask(cluster, "inspect").get("data") == [], 30, "no finding is left", pause=0.5)


@pytest.mark.long
def test_a_broker_that_restarts_without_a_quorum_calls_for_help_once_and_tells_the_end(cluster, receivers):
    def start_alone():
        with open(cluster.folder / "0" / "server.log", "ab") as log:
            cluster.processes[0] = subprocess.Popen([cluster.program, "server", cluster.folder / "0" / "server.properties"], stdout=log, stderr=log)

    wait_until(lambda: "ops" in json.dumps(ask(cluster, "alerts", "receivers", "list", node=0)), 20, "broker 0 knows the receiver")
    for node in range(3):
        cluster.kill(node)
    start_alone()
    [call] = wait_until(lambda: receivers.findings("/ops", check="inspection"), 30, "the call for help")
    assert "reaches no active controller" in call["cause"]
    cluster.kill(0)
    start_alone()
    cluster.start(1, 2)
    wait_until(lambda: receivers.findings("/ops", id=call["id"], state="resolved"), 30, "the next process sends its end")
    assert {found["id"] for found in receivers.findings("/ops", check="inspection")} == {call["id"]}


@pytest.mark.long
def test_a_leader_without_inspection_is_named_with_a_remedy_that_works(cluster, receivers):
    def move(brokers):
        plan = cluster.folder / "plan.json"
        plan.write_text(json.dumps({"version": 1, "partitions": [{"topic": "__apus_management", "partition": 0, "replicas": brokers}]}))
        # The internal topics of a new cluster may still be gaining replicas.
        subprocess.run([cluster.program, "reassign", "execute", "--additional", "-f", plan, "--wait", "-b", cluster.plain],
                       check=True, capture_output=True)

    assert cluster.leave(2) == 0
    with open(cluster.folder / "2" / "server.properties", "a") as config:
        config.write("apus.inspection.enable=false\n")
    cluster.start(2)
    move([2])
    remedy = "apus reassign execute --topic __apus_management --broker-list"
    told = [cluster.program, "inspect", "-b", f"127.0.0.1:{cluster.port}"]
    wait_until(lambda: remedy in subprocess.run(told, check=False, capture_output=True, text=True).stderr, 20, "the command names the remedy")
    wait_until(lambda: len(receivers.findings("/ops", check="inspection")) == 2, 40, "both other brokers call for help")
    first, second = receivers.findings("/ops", check="inspection")
    assert first["id"] == second["id"] and "broker 2 leads __apus_management" in first["cause"] and remedy in first["remedy"]
    subprocess.run([cluster.program, *remedy.split()[1:], "0,1", "-b", cluster.plain], check=True, capture_output=True)
    wait_until(lambda: receivers.findings("/ops", id=first["id"], state="resolved"), 30, "the call ends")
    assert ask(cluster, "inspect")["not_inspected"] == [2]


@pytest.mark.long
@needs(ALERTMANAGER)
def test_alertmanager_shows_an_alert_until_it_is_resolved(apus, request, tmp_path):
    port = free_port()
    url = f"http://127.0.0.1:{port}"
    (tmp_path / "config.yml").write_text("route: {receiver: none}\nreceivers: [{name: none}]\n")
    manager = subprocess.Popen(["prometheus-alertmanager", f"--config.file={tmp_path}/config.yml", f"--storage.path={tmp_path}",
                                f"--web.listen-address=127.0.0.1:{port}", "--cluster.listen-address="])

    def alerts():
        with DIRECT.open(f"{url}/api/v2/alerts?filter=rule%3Dslow") as response:
            return json.load(response)

    try:
        wait_until(lambda: is_listening(port), 20, "Alertmanager listens")
        with inspected(apus, request, url) as cluster:
            ask(cluster, "alerts", "receivers", "add", "manager", "--format", "alertmanager", "--url", url, "--default")
            assert ask(cluster, "alerts", "test", "manager") == {"delivered": True, "error": None}
            lag_behind(cluster, "orders")
            [alert] = wait_until(alerts, 20, "the alert arrives")
            assert {"alertname": "ApusLag", "subject": "group slow", "severity": "warning"}.items() <= alert["labels"].items()
            assert alert["annotations"]["summary"] == "group slow: its lag is 1 record, above 0 records"
            ask(cluster, "alerts", "remove", "slow")
            wait_until(lambda: not alerts(), 20, "the alert is resolved")
    finally:
        manager.terminate()
        manager.wait()


@pytest.mark.long
def test_without_inspection_nothing_is_created_and_the_commands_name_the_config(own_cluster):
    result = subprocess.run([own_cluster.program, "inspect", "-b", own_cluster.plain], check=False, capture_output=True, text=True)
    assert result.returncode == 1 and "apus.inspection.enable=true" in result.stderr
    assert "__" not in json.dumps(ask(own_cluster, "topics", "list"))


@needs(PROMTOOL)
def test_promtool_accepts_the_rules_and_the_queries_of_the_dashboard(tmp_path):
    panels = json.loads((MONITORING / "grafana-dashboard.json").read_text())["panels"]
    queries = [target["expr"].replace("$__rate_interval", "5m") for panel in panels for target in panel.get("targets", [])]
    (tmp_path / "queries.yml").write_text(json.dumps(
        {"groups": [{"name": "dashboard", "rules": [{"record": f"query:{index}", "expr": query} for index, query in enumerate(queries)]}]}))
    subprocess.run(["promtool", "check", "rules", MONITORING / "prometheus-rules.yml", tmp_path / "queries.yml"], check=True)
    subprocess.run(["promtool", "test", "rules", MONITORING / "prometheus-rules.test.yml"], check=True)


def test_the_rules_and_the_dashboard_name_only_metrics_that_exist():
    sources = "".join(path.read_text() for path in (ROOT / "Sources").rglob("*.swift") if "Generated" not in path.parts)
    named = {re.sub("_bucket$", "", name) for path in MONITORING.iterdir() for name in re.findall(r"\bapus_\w+", path.read_text())}
    assert [name for name in sorted(named) if f'"{name}"' not in sources] == []
