"""Inspection, reports and alerts on a cluster with logins and ACLs."""

import base64
import hashlib
import hmac
import json
import subprocess

import pytest
from cluster import PATIENCE, wait_until
from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition
from confluent_kafka.admin import AdminClient
from managed import Client, managed_cluster
from receivers import QUICK, SECRET, running_receivers
from records import produce
from standardwebhooks import Webhook

pytestmark = pytest.mark.http

OWN = ["__apus_history", "__apus_management", "__apus_probe"]
MARKUP = "<script>alert(1)</script> <!channel> & \x1b[31m"


@pytest.fixture(scope="module")
def receivers():
    with running_receivers() as server:
        yield server


@pytest.fixture(scope="module")
def cluster(apus, request, receivers):
    with managed_cluster(apus, request, [*QUICK, f"apus.alert.allowed.urls={receivers.url}"]) as started:
        wait_until(lambda: Client(started).request("GET", "findings")[1].get("inspected_at"), 20, "the first inspection")
        yield started


@pytest.fixture
def api(cluster):
    return Client(cluster, node=1)


def command(cluster, *words, user="admin"):
    return subprocess.run(
        [cluster.program, *words, "-b", cluster.plain, "--command-config", cluster.client_file(user)],
        check=False, capture_output=True, text=True, timeout=30 * PATIENCE)


def succeed(cluster, *words, user="admin"):
    result = command(cluster, *words, user=user)
    assert result.returncode == 0, result
    return result.stdout


def fill(cluster, api, topic, count):
    api("POST", "topics", {"name": topic, "partitions": 1})
    produce(cluster.settings("admin"), topic, [{"value": b"x" * 100}] * count)


def commit(cluster, group, topic, offset):
    consumer = Consumer(cluster.settings("admin") | {"group.id": group})
    consumer.commit(offsets=[TopicPartition(topic, 0, offset)], asynchronous=False)
    consumer.close()


def allow(api, operation, kind, name, pattern="LITERAL"):
    acl = {"resource_type": kind, "resource_name": name, "pattern_type": pattern, "principal": "User:alice", "host": "*",
           "operation": operation, "permission": "ALLOW"}
    api("POST", "acls", {"acls": [acl]})
    return acl


def firing(api, rule):
    return [finding for finding in api.list("alerts") if finding["rule"] == rule]


def await_inspections(api, count):
    seen = set()
    wait_until(lambda: seen.add(api.get("findings")["inspected_at"]) or len(seen) > count, 20, "inspections", pause=0.2)


def test_a_healthy_cluster_has_no_findings_and_is_available_from_every_zone(cluster, api):
    wait_until(lambda: len(api.get("availability")["zones"]) == 3, 20, "all zones probe", pause=0.2)
    # On a busy machine, the first probes may be slow.
    wait_until(lambda: command(cluster, "inspect").stdout.startswith("No open findings."), 20, "no findings", pause=0.2)
    month = json.loads(succeed(cluster, "report", "--month", "current", "--json"))
    assert month["total"]["good_rounds"] > 0
    assert [zone["zone"] for zone in month["zones"]] == ["zone-0", "zone-1", "zone-2"]
    assert api.list("reports", "complete")[0] is False
    assert api.request("GET", "reports/2001-01-01")[0] == 404
    assert api.request("GET", "reports/2026-02-30")[1]["field"] == "date"


def test_clients_cannot_write_alter_or_delete_the_topics_and_see_no_probe_groups(cluster, api):
    admin = AdminClient(cluster.settings("admin"))
    wait_until(lambda: set(OWN) <= set(admin.list_topics(timeout=20).topics), 20, "inspection has created its topics")
    assert not set(OWN) & set(api.list("topics", "name"))
    assert not [group for group in admin.list_consumer_groups().result().valid if "__apus" in group.group_id]
    errors = []
    for client in ("__admin_client", "__apus_inspector"):
        producer = Producer(cluster.settings("admin") | {"client.id": client})
        for topic in OWN:
            producer.produce(topic, b"v", b"k", partition=0, on_delivery=lambda error, _: errors.append(error and error.code()))
        producer.flush(20 * PATIENCE)
    assert errors == [KafkaError.TOPIC_EXCEPTION] * 6
    for topic in OWN:
        for status, answer in (api.request("DELETE", f"topics/{topic}"), api.request("PATCH", f"topics/{topic}", {"partitions": 9}),
                               api.request("PATCH", "configs", {"set": {"retention.ms": "1"}}, type="topic", name=topic)):
            assert status == 400 and answer["error"] == "INVALID_TOPIC_EXCEPTION", answer


def test_a_recreated_topic_inherits_no_remark(api):
    api("POST", "topics", {"name": "noted"})
    api("PUT", "topics/noted/note", {"remark": "the <b>orders</b>", "tags": {"team": "a"}})
    assert {key: api.get("topics/noted")[key] for key in ("remark", "tags")} == {"remark": "the <b>orders</b>", "tags": {"team": "a"}}
    api("DELETE", "topics/noted")
    assert not api("POST", "topics", {"name": "noted"}).get("remark")
    assert not api.get("topics/noted").get("remark")


def test_a_lag_reaches_each_format_although_other_receivers_fail(cluster, api, receivers):
    receivers.answers |= {"/hangs": None, "/moves": (307, {"Location": f"{receivers.url}/moved"}, b""),
                          "/refuses": (200, {}, b'{"errcode":310000}')}
    formats = {"hangs": "slack", "moves": "slack", "refuses": "dingtalk", "hook": "webhook", "slack": "slack", "ding": "dingtalk"}
    for name, kind in formats.items():
        secret = {"secret": SECRET} if kind != "slack" else {}
        api("POST", "alerts/receivers", {"name": name, "format": kind, "url": f"{receivers.url}/{name}?token=hush", **secret})
    fill(cluster, api, "orders", 50)
    commit(cluster, MARKUP, "orders", 10)
    succeed(cluster, "alerts", "add", "behind", "--group", MARKUP, "--records", "20", "--severity", "critical",
            *(word for name in formats for word in ("--receiver", name)))
    wait_until(lambda: all(receivers.at(f"/{name}") for name in formats), 20, "all receivers were tried")

    hook = receivers.at("/hook")[0]
    [finding] = Webhook(SECRET).verify(hook.body, hook.headers)["data"]["findings"]
    assert (finding["state"], finding["subject"], finding["value"]) == ("firing", f"group {MARKUP}", "its lag is 40 records, above 20 records")
    assert "&lt;script&gt;alert(1)&lt;/script&gt; &lt;!channel&gt; &amp; " in receivers.at("/slack")[0].json["text"]
    ding = receivers.at("/ding")[0].query
    signature = hmac.digest(SECRET.encode(), f"{ding['timestamp']}\n{SECRET}".encode(), hashlib.sha256)
    assert (ding["token"], ding["sign"]) == ("hush", base64.b64encode(signature).decode())

    inspected = command(cluster, "inspect")
    assert inspected.returncode == 1 and "CRITICAL" in inspected.stdout and "\x1b" not in inspected.stdout
    page = succeed(cluster, "report", "--html")
    assert "&lt;script&gt;" in page and "<script" not in page and "http" not in page.replace("http-equiv", "")

    commit(cluster, MARKUP, "orders", 50)
    [resolved] = wait_until(lambda: receivers.findings("/hook", state="resolved"), 20, "the end is sent")
    assert resolved["id"] == finding["id"]
    assert finding["id"] in api.list("findings", "id", state="resolved")
    listed = {receiver["name"]: receiver for receiver in api.list("alerts/receivers")}
    assert "redirects" in listed["moves"]["last_error"] and "errcode 310000" in listed["refuses"]["last_error"]
    assert [listed[name]["queued"] for name in ("hangs", "moves", "refuses")] == [2, 2, 2]
    assert not receivers.at("/moved")
    assert [command(cluster, "alerts", "test", name).returncode for name in ("hook", "refuses")] == [0, 1]
    logs = "".join((cluster.folder / str(node) / "server.log").read_text() for node in range(3))
    told = logs + json.dumps(listed) + json.dumps(api.get("configs", type="broker_defaults"))
    assert "hush" not in told and SECRET not in told
    succeed(cluster, "alerts", "remove", "behind")
    for name in formats:
        api("DELETE", "alerts/receivers", name=name)


def test_invalid_rules_receivers_and_silences_are_refused_with_their_field(api, receivers):
    rule, receiver = {"name": "r", "group": "g", "measure": "records", "threshold": 1}, {"name": "r", "format": "slack", "url": receivers.url}
    host = receivers.url.removeprefix("http://")
    cases = [
        ("rules", rule | {"name": "a/b"}, "name"), ("rules", rule | {"threshold": None}, "threshold"),
        ("rules", rule | {"threshold": -1}, "threshold"), ("rules", rule | {"group_prefix": "g"}, "group"),
        ("rules", rule | {"measure": "seconds", "threshold": 2**63 - 1}, "threshold"), ("rules", rule | {"measure": "lag"}, "measure"),
        ("rules", rule | {"receivers": ["missing"]}, "receivers"), ("rules", rule | {"for_seconds": 10**9}, "for_seconds"),
        ("receivers", receiver | {"url": f"https://{host}"}, "url"), ("receivers", receiver | {"url": host}, "url"),
        ("receivers", receiver | {"url": receivers.url.replace("127.0.0.1", "localhost")}, "url"),
        ("receivers", receiver | {"url": f"{receivers.url}/a b"}, "url"), ("receivers", receiver | {"format": "mail"}, "format"),
        ("receivers", receiver | {"format": "webhook"}, "secret"), ("receivers", receiver | {"format": "webhook", "secret": "?"}, "secret"),
        ("silences", {"check": "disks", "duration_seconds": 1}, "check"), ("silences", {"check": "disk", "duration_seconds": 0}, "duration_seconds"),
        ("silences", {"check": "broker", "subject": "2", "duration_seconds": 1}, "subject"),
        ("silences", {"check": "lag", "subject": "billing", "duration_seconds": 1}, "subject"),
    ]
    for path, body, field in cases:
        status, answer = api.request("POST", f"alerts/{path}", body)
        assert (status, answer["field"]) == (400, field), (body, answer)


def test_commands_name_the_option_at_fault(cluster):
    for line, status, text in [
        ("alerts add r --group g --records 1 --for 30d", 1, "--for: must be"),
        ("alerts add r --group g --stalled --window 0", 1, "--window: must be"),
        ("alerts add r --group g --records 1 --receiver missing", 1, "--receiver: there is no receiver"),
        ("alerts silence broker", 1, "there is no rule 'broker' that you may see; a check has that name"),
        ("alerts silence --check broker --subject 2", 1, "--subject: must be as findings show it, such as 'broker 2'"),
        ("alerts silence --check broker --for 60d", 2, "apus alerts silence: --for 60d: expected at most 31 days"),
        ("report --month december", 1, "--month: must be a month such as"),
        ("usage --from today --to today", 1, "--from: must be in the past, and before the end, which is exclusive"),
        ("usage --to soon", 1, "--to: must be a time"),
        ("throughput set", 2, "apus throughput set: give an edition"),
        ("throughput schedule s --on mon-fri-sat --at 08:00 --for 1h --fetch 1MB", 1, "--on: must be"),
    ]:
        result = command(cluster, *line.split())
        assert (result.returncode, result.stderr[:len(text)]) == (status, text)
    assert succeed(cluster, "report", "--month", "2020-01") == "There are no measurements for 2020-01.\n"


def test_a_rule_that_would_alert_nobody_is_added_with_a_warning(cluster, api, receivers):
    def warnings(*words):
        result = command(cluster, "alerts", "add", "doubtful", "--records", "9", *words)
        listed = succeed(cluster, "alerts", "list")
        api("DELETE", "alerts/rules", name="doubtful")
        assert result.returncode == 0 and "(default)" in listed
        return result.stderr

    fill(cluster, api, "watched", 1)
    commit(cluster, "watcher", "watched", 1)
    assert "no receiver gets its findings" in warnings("--group", "watcher")
    api("POST", "alerts/receivers", {"name": "duty", "format": "slack", "url": f"{receivers.url}/duty", "default": True})
    wait_until(lambda: warnings("--group", "watcher") == "", 20, "all brokers know the receiver")
    assert warnings("--group", "watch*") == "warning: there is no group 'watch*' yet; for several groups, use --group-prefix\n"
    assert warnings("--group", "watcher", "--topic", "typo") == "warning: the group has no committed offsets in 'typo' yet\n"
    assert warnings("--group-prefix", "wotch") == "warning: no group begins with 'wotch' yet\n"
    api("DELETE", "alerts/receivers", name="duty")


def test_a_byte_order_mark_is_not_part_of_a_secret(cluster, api, receivers, tmp_path):
    url, secret = tmp_path / "url.txt", tmp_path / "secret.txt"
    add = ["alerts", "receivers", "add", "saved", "--format", "dingtalk", "--url-file", url, "--secret-file", secret]
    url.write_text(f"{receivers.url}/saved\r\n", "utf-8-sig")
    for text, encoding in [("SEC1", "utf-16"), ("SEC1", "utf-16-le"), ("SEC1\nSEC2", "utf-8"), ("\n", "utf-8")]:
        secret.write_text(text, encoding)
        assert ("must have one line" if encoding == "utf-8" else "save it as UTF-8") in command(cluster, *add).stderr
    secret.write_text("SEC1\r\n", "utf-8-sig")
    succeed(cluster, *add)
    [post] = wait_until(lambda: command(cluster, "alerts", "test", "saved") and receivers.at("/saved"), 20, "the test is sent")
    assert base64.b64decode(post.query["sign"]) == hmac.digest(b"SEC1", f"{post.query['timestamp']}\nSEC1".encode(), "sha256")
    succeed(cluster, "alerts", "receivers", "remove", "saved")


def test_schedules_take_weekdays_as_people_write_them_and_doubtful_rates_get_a_warning(cluster):
    result = command(cluster, "throughput", "set", "--produce-reserved", "60")
    assert "60 means bytes per second; for megabytes, write 60MB" in result.stderr
    for days, stored, rate in [("mon-fri", "mon+tue+wed+thu+fri", "1MB"), ("Friday, Sun-Mon", "mon+fri+sun", "1MB"), ("Daily", "daily", "60B")]:
        result = command(cluster, "throughput", "schedule", "s", "--on", days, "--at", "8:00", "--for", "90m", "--produce", rate)
        assert f"{stored} 08:00 UTC  1 h 30 min" in result.stdout
        assert ("--produce has no effect" in result.stderr) == (rate == "60B")
        succeed(cluster, "throughput", "schedule", "s", "--remove")
    succeed(cluster, "throughput", "set", "--unset", "produce-reserved")


def test_an_account_sees_only_its_own_usage(cluster, api):
    def rows(user, *words):
        return {(row["account"], row["topic"]) for row in json.loads(succeed(cluster, "usage", "--json", *words, user=user))["data"]}

    fill(cluster, api, "metered", 1)
    writing = allow(api, "WRITE", "TOPIC", "metered")
    produce(cluster.settings("alice"), "metered", [{"value": b"x"}])

    def accounts():
        return {row["account"] for row in api.request("GET", "usage", topic="metered")[1].get("data", [])}

    wait_until(lambda: {"User:admin", "User:alice"} <= accounts(), 20, "both accounts are in the ledger", pause=0.2)
    assert rows("alice") == rows("alice", "--from", "yesterday") == rows("alice", "--from", "2h") == {("User:alice", "metered")}
    assert rows("alice", "--account", "admin") == rows("alice", "--to", "2h") == set()
    assert "User:admin" not in succeed(cluster, "usage", "--csv", user="alice")
    api("DELETE", "acls", **writing)


@pytest.mark.long
def test_an_account_sees_only_its_own_rules_and_names(cluster, api, receivers):
    alice = Client(cluster, "alice", node=1)
    for topic in ("alice.events", "payroll"):
        fill(cluster, api, topic, 5)
    for group, topic in (("alice.app", "alice.events"), ("alice.app", "payroll"), ("secret-group", "payroll")):
        commit(cluster, group, topic, 0)
    for name in ("alice.hook", "ops"):
        api("POST", "alerts/receivers", {"name": name, "format": "webhook", "url": f"{receivers.url}/{name}", "secret": SECRET})
    rule = {"name": "mine", "group_prefix": "alice.", "measure": "records", "threshold": 0, "receivers": ["alice.hook"]}
    assert [alice.request(*call)[0] for call in (("GET", "findings"), ("GET", "reports/today"), ("POST", "alerts/rules", rule))] == [403] * 3
    assert command(cluster, "inspect", user="alice").returncode == 1
    reading = allow(api, "READ", "GROUP", "alice.", "PREFIXED")
    allow(api, "DESCRIBE", "TOPIC", "alice.", "PREFIXED")
    assert alice.request("POST", "alerts/rules", rule | {"receivers": ["ops"]})[0] == 400
    assert alice.request("POST", "alerts/test", {"receiver": "ops"})[0] == 404
    assert alice.request("POST", "alerts/silences", {"check": "broker", "duration_seconds": 9})[0] == 403
    alice("POST", "alerts/rules", rule)
    api("POST", "alerts/rules", {"name": "all", "group_prefix": "", "topic": "payroll", "measure": "records", "threshold": 0})
    [finding] = wait_until(lambda: receivers.findings("/alice.hook"), 20, "the account is notified")
    assert finding["value"] == "its lag is 5 records, above 0 records"
    wait_until(lambda: len(firing(api, "all")) == 2, 20, "the operator's rule fires")
    assert (alice.list("alerts/rules", "name"), alice.list("alerts/receivers", "name")) == (["mine"], ["alice.hook"])
    assert alice.request("DELETE", "alerts/rules", name="all")[0] == 404
    allow(api, "DESCRIBE", "CLUSTER", "kafka-cluster")
    await_inspections(api, 6)
    assert "secret-group" in json.dumps(api.get("reports/today"))
    told = json.dumps([alice.get("findings", state="all"), alice.get("reports/today")]) + succeed(cluster, "report", "--html", user="alice")
    assert "alice.app" in told and "secret-group" not in told and "payroll" not in told
    api("DELETE", "acls", **reading)
    wait_until(lambda: receivers.findings("/alice.hook", state="resolved"), 20, "a rule ends with its owner's rights")
    for name in ("mine", "all"):
        api("DELETE", "alerts/rules", name=name)
    api("DELETE", "acls", resource_type="ANY", principal="User:alice")
    wait_until(lambda: api.list("alerts") == [], 20, "the alerts have ended")


@pytest.mark.long
def test_a_trailing_marker_raises_no_alert_and_a_dead_consumer_stalls(cluster, api):
    api("POST", "topics", {"name": "ledger", "partitions": 1})
    producer = Producer(cluster.settings("admin") | {"transactional.id": "t"})
    producer.init_transactions(20 * PATIENCE)
    producer.begin_transaction()
    producer.produce("ledger", b"one")
    producer.commit_transaction(20 * PATIENCE)
    commit(cluster, "t.finished", "ledger", 1)
    commit(cluster, "t.dead", "ledger", 0)
    api("PATCH", "configs", {"set": {"retention.bytes": "10"}}, type="topic", name="ledger")
    rules = {"records": ["0"], "bytes": ["0"], "seconds": ["1"], "stalled": [], "expiring": []}
    for measure, threshold in rules.items():
        succeed(cluster, "alerts", "add", measure, "--group-prefix", "t.", f"--{measure}", *threshold)
    # Retention by size spares the only segment.
    lags = sorted(set(rules) - {"expiring"})
    wait_until(lambda: len(api.list("alerts")) >= len(lags), 20, "the rules on lag fire", pause=0.2)
    before = firing(api, "seconds")[0]["value"]
    wait_until(lambda: firing(api, "seconds")[0]["value"] != before, 20, "the lag in seconds grows", pause=0.2)
    assert sorted((finding["rule"], finding["subject"]) for finding in api.list("alerts")) == [(rule, "group t.dead") for rule in lags]
    assert "no members" in firing(api, "stalled")[0]["cause"]
    api("PATCH", "configs", {"set": {"retention.ms": "1"}}, type="topic", name="ledger")
    wait_until(lambda: "deleted unread" in json.dumps(firing(api, "expiring")), 20, "the record expires", pause=0.2)
    assert [finding["subject"] for finding in firing(api, "expiring")] == ["group t.dead"]
    for measure in rules:
        succeed(cluster, "alerts", "remove", measure)
    assert api.list("alerts") == []


@pytest.mark.long
def test_a_silence_holds_a_notification_back_until_it_ends(cluster, api, receivers):
    api("POST", "alerts/receivers", {"name": "quiet", "format": "webhook", "url": f"{receivers.url}/quiet", "secret": SECRET})
    fill(cluster, api, "later", 5)
    succeed(cluster, "alerts", "add", "later", "--group", "later", "--records", "1", "--receiver", "quiet")
    silence = json.loads(succeed(cluster, "alerts", "silence", "later", "--for", "1h", "--json"))
    commit(cluster, "later", "later", 0)
    assert wait_until(lambda: firing(api, "later"), 20, "the rule fires")[0]["silenced"]
    await_inspections(api, 2)
    assert not receivers.at("/quiet") and silence["id"] in succeed(cluster, "alerts", "list")
    succeed(cluster, "alerts", "silence", "--end", silence["id"])
    wait_until(lambda: receivers.findings("/quiet", state="firing"), 20, "the finding is sent")
    succeed(cluster, "alerts", "remove", "later")
    wait_until(lambda: receivers.findings("/quiet", state="resolved"), 20, "its end is sent")
