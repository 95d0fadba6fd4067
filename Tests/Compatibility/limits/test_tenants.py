"""What an account does uses up, silences or alarms only what is its own."""

import concurrent.futures
import re

import pytest
from cluster import wait_until
from command_line import Shell
from confluent_kafka import Producer
from managed import Client, managed_cluster

pytestmark = pytest.mark.http


@pytest.fixture(scope="module")
def shared(apus, request):
    with managed_cluster(apus, request, ["apus.inspection.interval.ms=1000"]) as cluster:
        wait_until(lambda: Client(cluster).request("GET", "findings")[0] == 200, 20, "the inspector runs")
        yield cluster


def shell(cluster):
    return Shell(cluster.program, "-b", cluster.plain, "--command-config", cluster.client_file())


def metric(cluster, pattern):
    """The sum of the series of all brokers that begin with a regular expression."""
    return sum(float(line.split()[-1]) for node in range(3) for line in cluster.scrape(node).splitlines() if re.match(pattern, line))


def unread_topic(admin, name):
    """Creates a topic, and a group of the same name that stands at its start."""
    admin("POST", "topics", {"name": name, "partitions": 1})
    offsets = {"offsets": [{"topic": name, "partition": 0, "offset": 0}]}
    wait_until(lambda: admin.request("POST", "group/offsets", offsets, id=name)[0] == 204, 20, "the coordinator knows the topic")


def test_the_rule_of_a_tenant_does_not_alarm_the_operator(shared):
    admin, alice = Client(shared, node=1), Client(shared, "alice", node=1)
    admin("POST", "acls", {"acls": [{"principal": "User:alice", "operation": "READ", "resource_type": kind, "resource_name": "hers"}
                                    for kind in ("GROUP", "TOPIC")]})
    unread_topic(admin, "hers")
    admin.produce("hers", [{}])
    rule = {"group": "hers", "measure": "records", "threshold": 0}
    alice("POST", "alerts/rules", rule | {"name": "tenant", "severity": "critical"})
    admin("POST", "alerts/rules", rule | {"name": "operator"})
    wait_until(lambda: admin.list("alerts", "rule") == ["operator", "tenant"], 20, "both fire, and the operator's comes first")
    assert (admin.list("alerts", "foreign"), alice.list("alerts", "foreign")) == ([False, True], [False, False])
    wait_until(lambda: [each["rule"] for each in admin.request("GET", "reports/today")[1].get("findings", []) if each["rule"]] == ["operator"],
               20, "the report has only the operator's")
    wait_until(lambda: (metric(shared, "apus_tenant_findings "), metric(shared, 'apus_findings_by_check.*"lag"')) == (1, 1), 20,
               "the metrics count them apart")
    wait_until(lambda: (result := shell(shared).run("inspect", code=None)).returncode == 0 and "Other accounts have 1 finding" in result.stdout,
               20, "the cluster has no critical finding", 0.5)


def test_a_rule_fires_while_its_topic_gets_no_records(shared):
    admin = Client(shared, node=1)

    def firing():
        return [one["subject"] for one in admin("GET", "alerts")["data"] if one["rule"] == "no-records"]

    admin("POST", "topics", {"name": "quiet", "partitions": 2})
    assert "topic quiet, silent for 3 s" in shell(shared).run("alerts add no-records --topic quiet --silent --window 3s").stdout
    wait_until(lambda: firing() == ["topic 'quiet'"], 30, "the rule fires", 0.2)
    admin("POST", "alerts/silences", {"rule": "no-records", "subject": "topic 'quiet'", "duration_seconds": 60})

    def is_resolved_by_records():
        admin.produce("quiet", [{}])
        return not firing()

    wait_until(is_resolved_by_records, 30, "records resolve it", 0.2)
    shell(shared).run("alerts remove no-records")


def test_many_requests_of_a_tenant_wait_for_their_turn(shared):
    alice = Client(shared, "alice")
    with concurrent.futures.ThreadPoolExecutor(40) as pool:
        assert set(pool.map(lambda path: alice.request("GET", path)[0], ["usage", "alerts", "topics"] * 40)) == {200}


def test_metrics_top_and_the_api_have_one_lag(shared):
    admin = Client(shared, node=1)
    unread_topic(admin, "aborted")
    producer = Producer(shared.settings("admin") | {"transactional.id": "aborted"})
    producer.init_transactions(60)
    for count, end in [(500, producer.abort_transaction), (1, producer.commit_transaction)]:
        producer.begin_transaction()
        for _ in range(count):
            producer.produce("aborted", "x")
        producer.flush(60)
        end(60)

    def top():
        page = shell(shared).json("top --interval 100ms --timeout 60")
        return [group["lag"] for group in page["groups"] if group["group"] == "aborted"]
    wait_until(lambda: admin.list(f"{admin.v3}/consumer-groups/aborted/lags", "lag") == [503], 20, "REST v3 counts all offsets")
    wait_until(lambda: admin.get("group", id="aborted")["lag"]["records"] == "1", 20, "the API counts the record")
    wait_until(lambda: metric(shared, 'apus_group_lag_records.*group="aborted"') == 1, 20, "so do the metrics", 0.2)
    wait_until(lambda: top() == [1], 20, "and top")


def test_changes_of_rules_silences_and_notes_are_audited(shared):
    def changes():
        log = (shared.folder / "0" / "server.log").read_text().replace('"', "")
        return re.findall(r"principal=User:(\w+) \S+ api=([a-z]\w+) resources=(\S+) outcome=(\w+)", log)

    # The other tests make their changes through node 1.
    admin, alice = Client(shared), Client(shared, "alice")
    admin("POST", "acls", {"acls": [{"principal": "User:alice", "operation": "READ", "resource_type": "GROUP", "resource_name": "g"}]})
    admin("POST", "alerts/rules", {"name": "r", "group": "g", "measure": "stalled"})
    silence = admin("POST", "alerts/silences", {"rule": "r", "duration_seconds": 600})["id"]
    assert alice.request("DELETE", "alerts/rules", name="r")[0] == 403
    admin("DELETE", "alerts/silences", id=silence)
    admin("POST", "topics", {"name": "t"})
    admin("PUT", "topics/t/note", {"remark": "ours"})
    wait_until(lambda: len(changes()) >= 5, 10, "the changes are logged")
    assert changes() == [
        ("admin", "createAlertRule", "alert-rule:r", "succeeded"),
        ("admin", "createSilence", f"silence:{silence},alert-rule:r", "succeeded"),
        ("alice", "deleteAlertRule", "alert-rule:r", "403"),
        ("admin", "deleteSilence", f"silence:{silence},alert-rule:r", "succeeded"),
        ("admin", "setTopicNote", "topic:t", "succeeded")]
