"""The management API: REST v3, the administration under /apus/v1, and their description."""

import concurrent.futures
import importlib
import json
import os
import pathlib
import re
import subprocess
import sys
import urllib.parse

import interfaces
import pytest
from cluster import PATIENCE, ROOT, paused, wait_until
from command_line import Shell
from confluent_kafka import Consumer, Producer, TopicPartition
from managed import Client, managed_cluster
from proxy import is_proxied
from secured import SECRETS

pytestmark = pytest.mark.http

TOOLS = pathlib.Path(sys.executable).parent


@pytest.fixture(scope="module")
def cluster(apus, request):
    with managed_cluster(apus, request) as cluster:
        yield cluster


@pytest.fixture
def empty_cluster(apus, request):
    """For a test that visits everything, or leaves what others would see."""
    with managed_cluster(apus, request) as cluster:
        yield cluster


@pytest.fixture(scope="module")
def api(cluster):
    return Client(cluster)


@pytest.fixture(scope="module")
def description(api):
    return api.get("openapi.json")


RECORD = {"value": {"type": "STRING", "data": "x"}}


def commit(api, group, topic, offset):
    body = {"offsets": [{"topic": topic, "partition": 0, "offset": offset}]}
    wait_until(lambda: api.request("POST", "group/offsets", body, id=group)[0] == 204, 10, "the coordinator knows the topic")


def acl(user, operation, kind, name, **more):
    return {"principal": f"User:{user}", "operation": operation, "resource_type": kind, "resource_name": name} | more


def links(value):
    """All URLs in a resource."""
    if isinstance(value, dict):
        for name, member in value.items():
            yield from [member] if name in ("self", "related") else links(member)
    elif isinstance(value, list):
        for member in value:
            yield from links(member)


# REST v3


def test_a_topic_has_the_fields_and_links_of_rest_v3(api):
    base, cluster_id = "/kafka" + api.v3, api.v3.split("/")[-1]
    draft = {"topic_name": "shape", "partitions_count": 2, "configs": [{"name": "retention.ms", "value": "9007199254740993"}]}
    url = f"{api.url}{base}/topics/shape"
    expected = {
        "kind": "KafkaTopic", "metadata": {"self": url, "resource_name": f"crn:///kafka={cluster_id}/topic=shape"},
        "cluster_id": cluster_id, "topic_name": "shape", "is_internal": False, "replication_factor": 3, "partitions_count": 2,
        "partitions": {"related": f"{url}/partitions"}, "configs": {"related": f"{url}/configs"},
        "partition_reassignments": {"related": f"{url}/partitions/-/reassignment"}, "authorized_operations": []}
    assert api.request("POST", f"{base}/topics", draft | {"validate_only": True}) == (200, expected)
    assert api.request("GET", f"{base}/topics/shape")[1]["error_code"] == 40403
    assert api.request("POST", f"{base}/topics", draft) == (201, expected)
    assert api.get(f"{base}/topics/shape") == expected
    listing = api.get(f"{base}/topics")
    assert (listing["kind"], listing["metadata"]) == ("KafkaTopicList", {"self": f"{api.url}{base}/topics", "next": None})
    assert expected in listing["data"]
    status, error = api.request("POST", f"{base}/topics", draft)
    assert (status, error["error_code"], error["error"], error["field"]) == (400, 40002, "TOPIC_ALREADY_EXISTS", "topic_name")

    config = api.get(f"{base}/topics/shape/configs/retention.ms")
    assert (config["value"], config["source"], config["is_default"]) == ("9007199254740993", "DYNAMIC_TOPIC_CONFIG", False)
    changes = [{"name": "retention.ms", "operation": "DELETE"}, {"name": "segment.ms", "value": "5000"}]
    assert api.request("POST", f"{base}/topics/shape/configs:alter", {"data": changes}) == (204, None)
    configs = api.list(f"{base}/topics/shape/configs")
    assert {one["name"]: one["value"] for one in configs if one["source"] == "DYNAMIC_TOPIC_CONFIG"} == {"segment.ms": "5000"}
    assert api("PATCH", f"{base}/topics/shape", {"partitions_count": 3})["partitions_count"] == 3
    assert api.request("DELETE", f"{base}/topics/shape") == (204, None)


@pytest.mark.parametrize("assignment", [{"0": [2, 1]}, [{"partition_id": 0, "broker_ids": [2, 1]}]])
def test_replicas_are_assigned_in_both_forms(api, assignment):
    api("POST", f"{api.v3}/topics", {"topic_name": "placed", "replicas_assignments": assignment})
    assert api.list(f"{api.v3}/topics/placed/partitions/0/replicas", "broker_id") == [2, 1]
    api("DELETE", f"{api.v3}/topics/placed")


def test_a_super_user_cannot_delete_a_protected_topic(api):
    key, topic = "apus.deletion.protection", f"{api.v3}/topics/protected"
    api("POST", f"{api.v3}/topics", {"topic_name": "protected"})
    api("PUT", f"{topic}/configs/{key}", {"value": "true"})

    for path in (topic, "topics/protected"):
        status, answer = api.request("DELETE", path)
        assert status == 400 and f"{key}=false" in answer["message"], answer

    api("DELETE", f"{topic}/configs/{key}")
    api("DELETE", topic)


def test_every_link_of_rest_v3_leads_to_its_resource(empty_cluster):
    cluster, api = empty_cluster, Client(empty_cluster)
    api("POST", "topics", {"name": "-", "partitions": 1})
    api("POST", "acls", {"acls": [acl("linked & co", "READ", "GROUP", "a/b")]})
    api.produce("%2D", [RECORD] * 3)
    consumer = Consumer(cluster.settings("admin") | {"group.id": "a/b", "client.id": "reader", "enable.auto.commit": False})
    try:
        consumer.subscribe(["-"])
        wait_until(lambda: consumer.poll(0.05) is None and consumer.assignment(), 20, "the consumer has its partition")
        consumer.commit(offsets=[TopicPartition("-", 0, 1)], asynchronous=False)
        seen, waiting, kinds = set(), ["/v3/clusters"], {}
        while waiting:
            path = waiting.pop()
            status, found = api.request("GET", path)
            assert status == 200 or (status, path.split("/")[-1]) == (404, "reassignment"), (path, found)
            kinds[found.get("kind")] = found
            # Configs are all alike.
            found = found | ({"data": found["data"][:1]} if path.endswith("configs") else {})
            new = {url.removeprefix(api.url) for url in links(found)} - seen
            seen |= new
            waiting += new
    finally:
        consumer.close()
    assert set(kinds) >= {f"Kafka{name}{suffix}" for suffix in ("", "List") for name in (
        "Cluster", "Broker", "BrokerConfig", "Topic", "TopicConfig", "Partition", "Replica", "ConsumerGroup", "Consumer",
        "ConsumerAssignment")}
    lag, summary = kinds["KafkaConsumerLag"], kinds["KafkaConsumerGroupLagSummary"]
    assert (lag["current_offset"], lag["log_end_offset"], lag["lag"], lag["client_id"]) == (1, 3, 2, "reader")
    assert (summary["max_lag"], summary["total_lag"], kinds["KafkaConsumerGroup"]["state"]) == (2, 2, "STABLE")


@pytest.mark.parametrize("group", ["x/y", "..", "%2F", "-", "订单", "a b+c?d#e"])
def test_a_group_with_any_name_can_be_opened(api, group):
    api.request("POST", "topics", {"name": "named", "partitions": 1})
    commit(api, group, "named", 0)
    [listed] = [one for one in api.list(f"{api.v3}/consumer-groups") if one["consumer_group_id"] == group]
    assert api.get(listed["metadata"]["self"].removeprefix(api.url)) == listed
    assert api.list(f"{api.v3}/consumer-groups/{urllib.parse.quote(group, safe='')}/lags", "lag") == [0]
    api("PATCH", "configs", {"set": {"consumer.session.timeout.ms": "50000"}}, type="group", name=group)
    assert [one["value"] for one in api.list("configs", type="group", name=group) if one["own"]] == ["50000"]


def test_acls_in_rest_v3(api):
    entry = acl("vera", "READ", "TOPIC", "v3-", pattern_type="PREFIXED", host="*", permission="ALLOW")
    assert api.request("POST", f"{api.v3}/acls", entry) == (201, None)
    assert api.request("POST", f"{api.v3}/acls:batch", {"data": [entry | {"operation": "WRITE"}]}) == (201, None)
    assert api.list(f"{api.v3}/acls", "operation", principal="User:vera", resource_name="", resource_type="topic") == ["READ", "WRITE"]
    assert api.request("DELETE", f"{api.v3}/acls", principal="User:vera")[1]["field"] == "resource_type"
    [removed] = api("DELETE", f"{api.v3}/acls", **entry)["data"]
    assert removed.items() >= (entry | {"kind": "KafkaAcl"}).items()


# /apus/v1


def test_topics_are_paged_sorted_and_searched(api):
    for name, partitions in [("page-a", 2), ("page-B", 3), ("page-c", 1)]:
        api("POST", "topics", {"name": name, "partitions": partitions})
    page = api.get("topics", search="PAGE-", offset=1, limit=1)
    assert ([one["name"] for one in page["data"]], page["total"]) == (["page-a"], 3)
    assert api.list("topics", "name", search="page-", sort="partitions", order="desc") == ["page-B", "page-a", "page-c"]
    assert api.list("topics", search="page-", offset=2**31 - 1) == []
    api.produce("page-c", [RECORD] * 5)
    wait_until(lambda: api.list("topics", "records", search="page-", sort="records", order="desc") == ["5", "0", "0"], 10, "sizes")
    [deleted] = api("POST", "topics/page-c/delete-records", {"before_offset": "2"})["data"]
    assert (deleted["start_offset_before"], deleted["start_offset"], deleted["error"]) == ("0", "2", None)
    [partition] = api.list("topics/page-c/partitions")
    assert (partition["start_offset"], partition["end_offset"], sorted(partition["isr"])) == ("2", "5", [0, 1, 2])


def test_a_new_topic_is_readable_at_once_and_inherits_no_note(cluster, api):
    note = {"remark": "<b>订单</b>", "tags": {"team": "a"}}
    for node in range(3):
        client = Client(cluster, node=node)
        created = client("POST", "topics", {"name": "again"})
        assert client.get("topics/again")["id"] == created["id"]
        assert client.list("topics", "id", search="again") == [created["id"]]
        assert client.list(f"{api.v3}/topics/again/partitions", "partition_id") == [0, 1, 2]
        assert client.get("records", topic="again")["records"] == []
        known = wait_until(lambda client=client: (one := client.get("topics/again"))["tags"] is not None and one, 20, "the inspector")
        assert (known["remark"], known["tags"]) == ("", {})
        client("PUT", "topics/again/note", note)
        wait_until(lambda: api.get("topics/again").items() >= note.items(), 10, "the note is shown")
        client("DELETE", "topics/again")
        assert client.request("GET", "topics/again")[0] == 404


def test_nothing_reveals_a_name_that_the_caller_may_not_describe(cluster, api, description):
    for name in ("mine", "hidden-topic"):
        api("POST", "topics", {"name": name, "partitions": 1})
        commit(api, "hidden-group", name, 0)
        commit(api, "mine", name, 0)
    rights = [acl("alice", "ALL", "TOPIC", "mine"), acl("alice", "ALL", "GROUP", "mine")]
    api("POST", "acls", {"acls": rights})
    alice, v3 = Client(cluster, "alice"), api.v3
    assert (alice.get("overview")["topics"], alice.get("overview")["bytes"], alice.get("topics", internal="true")["total"]) == (1, None, 1)
    assert sum(alice.list("brokers", "replicas")) == 3
    assert alice.request("GET", "topics/hidden-topic")[0] == alice.request("GET", "topics/hidden-absent")[0] == 403
    assert alice.request("PUT", "topics/hidden-topic/note", {"remark": "x"})[1]["error_code"] == 40301
    # Kafka's responses name all topics to a user who may describe the cluster.
    api("POST", "acls", {"acls": [acl("alice", each, "CLUSTER", "kafka-cluster") for each in ("ALTER", "DESCRIBE_CONFIGS")]})
    values = {"cluster_id": v3.split("/")[-1], "topic": "mine", "topic_name": "mine", "consumer_group_id": "mine"}
    paths = [re.sub(r"{(\w+)}", lambda match: values.get(match[1], "0"), path)
             for path, operations in description["paths"].items() if "get" in operations and "openapi" not in path]
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        for path, (_, found) in zip(paths, pool.map(lambda path: alice.request("GET", path), paths), strict=True):
            assert "hidden-" not in json.dumps(found), path
    assert [one["topic"] for one in alice("POST", "elections", {"all": True})["data"]] == ["mine"]
    assert sum(alice.list("log-dirs", "replicas")) == 3
    [path] = api.list("brokers/0/replicas", "path", search="hidden-topic")
    assert alice.request("POST", "brokers/0/log-dirs/empty", {"path": path, "dry_run": True})[0] == 403
    # A list that was cached ends with its ACL.
    api("DELETE", "acls", resource_type="ANY", principal="User:alice")
    assert (alice.get("overview")["topics"], alice.get("topics")["total"], alice.list(f"{v3}/topics")) == (0, 0, [])


def test_users_tokens_accounts_and_why_access_is_denied(cluster, api):
    api("PUT", "users", {"password": "p4ss"}, name="acme")
    assert api.list("users", search="acme") == [
        {"name": "acme", "credentials": [{"mechanism": f"SCRAM-SHA-{bits}", "iterations": 4096} for bits in (256, 512)]}]
    denial = acl("acme.reports", "READ", "TOPIC", "acme.pay", pattern_type="LITERAL", host="*", permission="DENY")
    api("POST", "acls", {"acls": [acl("acme.reports", "READ", "TOPIC", "acme.", pattern_type="PREFIXED"), denial]})
    api("PUT", "address-lists", {"allow": ["127.0.0.0/8"]}, account="acme")
    token = api("POST", "tokens", {"owner": "User:acme.reports", "renewers": ["User:admin"], "lifetime_seconds": 3600})
    assert Client(cluster, token["id"], password=token["hmac"]).get("session")["principal"] == "User:acme.reports"
    assert api.list("tokens") == [{name: value for name, value in token.items() if name != "hmac"}]
    assert api.list("accounts", search="acme") == [
        {"name": "acme", "parent": None, "has_password": True, "tokens": 0, "acls": 0, "roles": [],
         "allow": ["127.0.0.0/8"], "deny": []},
        {"name": "acme.reports", "parent": "acme", "has_password": False, "tokens": 1, "acls": 2, "roles": [],
         "allow": [], "deny": []}]

    def explain(operation, topic, **more):
        return api.get("acls/explain", **acl("acme.reports", operation, "TOPIC", topic, **more))

    assert (explain("READ", "acme.pay")["allowed"], explain("READ", "acme.pay")["acl"]) == (False, denial)
    assert [explain(*each)["reason"] for each in [("READ", "acme.x"), ("WRITE", "acme.x"), ("READ", "x")]] == [
        "acl", "no_acl_allows", "no_acl_for_resource"]
    assert explain("READ", "acme.x", host="10.0.0.1")["address_refusal"] == "apus.account.acme.allow.addresses does not contain 10.0.0.1"
    api("POST", "tokens/renew", {"id": token["id"], "seconds": 60})
    api("POST", "tokens/expire", {"hmac": token["hmac"]})
    api("PUT", "address-lists", {}, account="acme")
    api("DELETE", "users", name="acme")
    assert (api.list("tokens"), api.list("address-lists"), api.request("DELETE", "users", name="acme")[0]) == ([], [], 404)


def test_a_quota_is_the_same_in_the_command_the_api_and_an_export(cluster, api, tmp_path):
    shell = Shell(cluster.program, "-b", cluster.plain.split(",")[0], "--command-config", cluster.client_file())
    values = {"producer_byte_rate": 1024, "request_percentage": 12.5}
    quota = {"user": "quentin", "client_id": None, "ip": None, "defaults": ["client_id"], "values": values}
    assert shell.json("quotas set --user quentin --default-client producer_byte_rate=1KiB request_percentage=12.5") == quota
    listed = shell.json("quotas list")
    assert listed == api.list("quotas") == [quota]
    shell.run("export --kind Quota", tmp_path / "export")
    assert (tmp_path / "export/quotas.yaml").read_text().splitlines() == [
        "---", "kind: Quota", "user: quentin", "defaults: [client_id]", *(f"{key}: {value}" for key, value in values.items())]

    # What the command prints, the API accepts.
    removal = shell.json("quotas remove --user quentin --default-client", *values)
    assert api.list("quotas") == []
    api("PATCH", "quotas", listed[0])
    assert shell.json("quotas list") == listed
    api("PATCH", "quotas", removal)
    assert shell.json("quotas list") == []


def test_quotas_balancer_quorum_and_features(api):
    entity = {"user": "quinn", "defaults": ["client_id"]}
    api("PATCH", "quotas", entity | {"values": {"producer_byte_rate": 1024}})
    assert api.list("quotas") == [entity | {"client_id": None, "ip": None, "values": {"producer_byte_rate": 1024}}]
    api("PATCH", "quotas", entity | {"values": {"producer_byte_rate": None}})
    assert api.list("quotas") == []
    api("PATCH", "balancer", {"bytes_per_second": "9007199254740993"})
    assert api.get("balancer").items() >= {"mode": "off", "bytes_per_second": "9007199254740993"}.items()
    assert api.get("balancer/plan")["obstacles"] == []
    assert [voter["id"] for voter in api.get("quorum")["voters"]] == [0, 1, 2]
    level = {one["name"]: one["level"] for one in api.list("features")}["group.version"]
    change = {"levels": {"group.version": 0}, "direction": "downgrade", "dry_run": True}
    assert api("PATCH", "features", change)["data"] == [{"name": "group.version", "from": level, "to": 0}]


def test_replicas_move_between_brokers_and_directories(cluster, api):
    api("POST", f"{api.v3}/topics", {"topic_name": "moved", "replicas_assignments": {"0": [0, 1]}})
    proposal = api("POST", "reassignments/plan", {"topics": ["moved"], "brokers": [1, 2]})
    assert sorted(proposal["proposed"][0]["replicas"]) == [1, 2]
    plan = {"partitions": proposal["proposed"]}
    assert api("POST", "reassignments", plan | {"throttle": 10**7})["rollback"] == proposal["current"]
    wait_until(lambda: api("POST", "reassignments/verify", plan)["throttles_removed"], 20, "the move ends")
    assert api("POST", "reassignments/verify", plan)["data"][0]["state"] == "complete"
    assert (api.list("reassignments"), api("POST", "reassignments/cancel", {"all": True})["data"]) == ([], [])
    assert api("POST", "elections", {"topics": ["moved"]})["data"][0]["error"] is None
    [source] = api.list("brokers/1/replicas", "path", search="moved")
    [target] = set(api.list("log-dirs", "path", broker=1)) - {source}
    api("POST", "brokers/1/log-dirs/move", {"partitions": [{"topic": "moved", "partition": 0}], "to": target})
    wait_until(lambda: api.list("brokers/1/replicas", "path", search="moved") == [target], 20, "the replica has moved")
    assert "moved" in [one["topic"] for one in api("POST", "brokers/1/log-dirs/empty", {"path": target, "dry_run": True, "keep_metadata_log": True})["data"]]
    for verb, count in [("cordon", 1), ("uncordon", 0)]:
        api("POST", f"brokers/1/log-dirs/{verb}", {"path": source})
        assert sum(api.list("log-dirs", "cordoned")) == count


def test_a_transaction_is_shown_and_aborted(cluster, api):
    api("POST", "topics", {"name": "ledger", "partitions": 1})
    producer = Producer(cluster.settings("admin") | {"transactional.id": "t/1"})
    producer.init_transactions(20 * PATIENCE)
    producer.begin_transaction()
    producer.produce("ledger", b"x")
    assert producer.flush(20 * PATIENCE) == 0
    assert api.list("transactions", "transactional_id", state="Ongoing") == ["t/1"]
    assert api.get("transaction", id="t/1")["partitions"] == [{"topic": "ledger", "partition": 0}]
    assert api.list("topics/ledger/partitions/0/producers", "transaction_start_offset") == ["0"]
    api("POST", "topics/ledger/partitions/0/abort-transaction", {"start_offset": 0})
    assert api.list("topics/ledger/partitions/0/producers", "transaction_start_offset") == [None]


@pytest.mark.parametrize(("method", "path", "body", "status", "field"), [
    ("POST", "topics", {"name": "a b"}, 400, "name"),
    ("POST", "topics", {"name": ".."}, 400, "name"),
    ("POST", "topics", {"name": "x", "partitions": 2**31}, 400, "partitions"),
    ("POST", "topics", {"name": "x", "replication_factor": 4}, 400, "replication_factor"),
    ("POST", "topics", {"name": "x", "configs": {"retention.ms": "soon"}}, 400, "configs"),
    ("POST", "topics", {"name": "x", "configs": {"a": "x" * 40_000}}, 400, "configs.a"),
    ("POST", "topics", b'{"name": "\xff"}', 400, "name"),
    ("POST", "topics", b"[" * 100_000, 400, "body"),
    ("GET", "topics?limit=0", None, 400, "limit"),
    ("GET", "topics?serach=x", None, 400, "serach"),
    ("GET", "configs?type=broker&name=9", None, 404, None),
    ("GET", "configs?type=topic&name=a%20b", None, 400, "name"),
    ("GET", "log-dirs?broker=9", None, 404, "broker"),
    ("GET", "transactions?state=Odd", None, 400, "state"),
    ("GET", "/v3/clusters/other/topics", None, 404, "cluster_id"),
    # Single sign-on is off.
    ("GET", "login/oidc", None, 404, None),
    ("GET", "login/token", None, 405, None),
    ("POST", "reassignments", {"partitions": [{"topic": "x", "partition": 0, "replicas": [9]}]}, 404, "partitions"),
    ("POST", "reassignments", {"partitions": [{"topic": "x", "partition": 0, "replicas": [1, 1]}]}, 400, "partitions[0].replicas"),
    ("POST", "elections", {"type": "unclean"}, 400, "body"),
    ("POST", "zones/drain", {"zone": "nowhere"}, 400, "zone"),
    ("POST", "brokers/decommission", {"brokers": [0, 1, 2]}, 400, "brokers"),
    ("DELETE", "brokers/1", None, 400, "broker"),
    ("POST", "quorum/voters", {"id": 7}, 400, "id"),
    ("DELETE", "quorum/controllers/1", None, 400, "id"),
    ("PUT", "address-lists", {"deny": ["10.0.0.0/33"]}, 400, "deny[0]"),
    ("PATCH", "quotas", {"ip": "127.0.0.9", "values": {"speed": 1}}, 400, "body"),
], ids=lambda value: str(value)[:30])
def test_bad_input_is_refused_with_its_field(api, method, path, body, status, field):
    found, error = api.request(method, path, body)
    assert (found, error.get("field")) == (status, field), error


@pytest.mark.parametrize("method, path, body, query, field, words", [
    ("POST", "topics/kept/delete-records", {"all": True, "dry_run": True}, {}, None, "cleanup.policy"),
    ("POST", "topics/kept/delete-records", {"all": True}, {}, None, "POLICY_VIOLATION"),
    ("POST", "topics/kept/delete-records", {"before_offset": 5}, {}, "before_offset", "OFFSET_OUT_OF_RANGE"),
    ("POST", "acls", {"acls": [acl("bob", "READ", "TOPIC", "kept") | {"principal": "user:bob"}]}, {}, "acls[0].principal", "User:"),
    ("POST", "acls", {"acls": [acl("bob", "READ", "TOPIC", "kept") | {"host": "localhost"}]}, {}, "acls[0].host", "numeric"),
    ("POST", "acls", {"acls": [acl("bob", "READ", "TOPIC", "kept") | {"resource_name": "ke*"}]}, {}, "acls[0].resource_name", "PREFIXED"),
    ("PATCH", "configs", {"delete": ["retention.sm"]}, {"type": "topic", "name": "kept"}, "delete", "retention.sm"),
    ("PATCH", "quotas", {"user": "bob", "values": {"producer_byte_rate": "1MB"}}, {}, "values.producer_byte_rate", "integer"),
    ("POST", "group/offsets", {"offsets": [{"topic": "kept", "partition": 0, "offset": 0}]}, {"id": ""}, "id", "empty"),
    ("GET", "records", None, {"topic": "kept", "from": "latest", "offset": 1}, "from", "offset"),
    ("GET", "records", None, {"topic": "kept", "regex": "("}, "regex", "brackets"),
])
def test_a_common_mistake_is_refused_with_its_field(api, method, path, body, query, field, words):
    api.request("POST", "topics", {"name": "kept", "partitions": 1, "configs": {"cleanup.policy": "compact"}})
    status, error = api.request(method, path, body, **query)
    assert (status, error.get("field"), words in error["message"]) == (400, field, True), error


# The description


#: The operation for each command that acts on a running cluster.
COMMANDS = {
    "acls": {"add": "createAcls", "explain": "explainAccess", "list": "listAcls", "remove": "deleteAcls"},
    "alerts": {"add": "createAlertRule", "list": "listAlertRules", "remove": "deleteAlertRule", "silence": "createSilence",
               "test": "testReceiver"},
    "alerts receivers": {"add": "setReceiver", "list": "listReceivers", "remove": "deleteReceiver"},
    "apply": "createTopic", "export": "listTopics",
    "balancer": {"plan": "getBalancerPlan", "set": "changeBalancer", "status": "getBalancer"},
    "brokers": {"decommission": "decommissionBrokers", "list": "listBrokers", "recommission": "recommissionBroker",
                "unregister": "unregisterBroker"},
    "cluster": {"status": "getOverview"},
    "configs": {"delete": "changeConfigs", "describe": "listConfigs", "set": "changeConfigs"},
    "consume": "readRecords", "produce": "produceRecord", "usage": "getUsage", "top": "getOverview", "inspect": "listFindings", "report": "getReport",
    "features": {"describe": "listFeatures", "disable": "changeFeatures", "downgrade": "changeFeatures", "upgrade": "changeFeatures"},
    "groups": {"delete": "deleteGroup", "delete-offsets": "deleteOffsets", "describe": "describeGroup", "list": "listGroupSummaries",
               "reset-offsets": "resetOffsets", "dead-letters": "listDeadLetters", "redrive": "redriveLetters"},
    "kubernetes": {"test": "produceRecord"},
    "connect": {"up": "setConnectCluster", "down": "deleteConnectCluster"},
    "roles": {"add": "changeRole", "delete": "deleteRole", "list": "listRoles", "remove": "changeRole"},
    "tables": {"describe": "getTable", "list": "listTables", "rebuild": "rebuildTable"},
    "leaders": {"elect": "electLeaders", "losses": "listLosses"},
    "log-dirs": {"cordon": "cordonLogDir", "describe": "listLogDirs", "empty": "emptyLogDir", "move": "moveReplicas",
                 "uncordon": "uncordonLogDir"},
    "perf": {"consume": "readRecords", "produce": "produceRecord"},
    "mirror": {"alter": "alterMirror", "create": "createMirror", "delete": "deleteMirror", "failover": "failOverMirror",
               "list": "listMirrors", "pause": "pauseMirror", "promote": "promoteMirror", "resume": "resumeMirror",
               "status": "getMirror", "sync": "syncMirror", "failback": "failBackMirror", "reverse": "reverseMirror",
               "export": "readRecords"},
    "quorum": {"add": "addVoter", "describe": "getQuorum", "remove": "removeVoter", "unregister": "unregisterController"},
    "quotas": {"list": "listQuotas", "remove": "changeQuotas", "set": "changeQuotas"},
    "reassign": {"cancel": "cancelReassignments", "execute": "startReassignment", "generate": "planReassignment",
                 "list": "listReassignments", "verify": "verifyReassignment"},
    "throughput": {"schedule": "addThroughputSchedule", "set": "setThroughput", "show": "getThroughput"},
    "tokens": {"create": "createToken", "expire": "expireToken", "list": "listTokens", "renew": "renewToken"},
    "topics": {"alter": "growTopic", "create": "createTopic", "delete": "deleteTopic", "delete-records": "deleteRecords",
               "describe": "listPartitions", "list": "listTopics", "bin": "listBin", "undelete": "undeleteTopic",
               "purge": "purgeTopic"},
    "transactions": {"abort": "abortTransaction", "describe": "getTransaction", "list": "listTransactions"},
    "users": {"delete": "deleteUser", "list": "listUsers", "set": "setUser"},
    "connectors": {"clusters": "listConnectClusters", "plugins": "listConnectorPlugins", "list": "getConnectCluster",
                   "describe": "getConnectCluster", "validate": "validateConnectorConfig", "create": "createConnector",
                   "alter": "patchConnectorConfig", "pause": "pauseConnector", "stop": "stopConnector", "resume": "resumeConnector",
                   "restart": "restartConnector", "offsets": "getConnectorOffsets", "delete": "deleteConnector"},
    "zones": {"drain": "drainZone", "list": "listZones", "restore": "restoreZone"},
    "schemas": {"list": "summarizeSubjects", "show": "getVersion", "check": "checkSchema", "register": "registerSchema",
                "delete": "deleteSubject", "import": "importSchemas", "export": "listSchemas"},
}


def test_each_command_for_a_running_cluster_has_an_operation(description):
    operations = {each["operationId"] for path in description["paths"].values() for each in path.values()}
    missing = []
    for line in interfaces.listed():
        # A context only saves the option.
        if not line.endswith(" --bootstrap-server VALUE") or " apus context " in line:
            continue
        words = line.split()[2:-2]
        entry = COMMANDS.get(" ".join(words[:-1]) or words[0], {})
        if (entry if isinstance(entry, str) else entry.get(words[-1])) not in operations:
            missing.append(" ".join(words))
    assert missing == []


def test_the_description_is_valid(description):
    from openapi_spec_validator import validate

    validate(description)
    identifiers = [each["operationId"] for path in description["paths"].values() for each in path.values()]
    assert len(set(identifiers)) == len(identifiers)
    # The router numbers schemas that have the same name.
    schemas = description["components"]["schemas"]
    assert [name for name in schemas if name.endswith("2") and name[:-1] in schemas] == []


def test_the_types_of_the_console_are_those_of_the_description(description, tmp_path):
    done = subprocess.run([sys.executable, ROOT / "scripts/api_types.py", "--check", write(tmp_path / "openapi.json", description)],
                          capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr


def fuzz(api, folder, *options):
    api("POST", "topics", {"name": "fuzzed", "partitions": 1})
    api.produce("fuzzed", [RECORD] * 3)
    commit(api, "fuzzed", "fuzzed", 1)
    checks = "not_a_server_error,status_code_conformance,response_schema_conformance,unsupported_method"
    # nginx refuses a URL that is too long with a page of its own.
    checks += "" if is_proxied() else ",content_type_conformance"
    environment = os.environ | {"SCHEMATHESIS_HOOKS": "api_fuzzing", "PYTHONPATH": str(ROOT / "Tests/Compatibility/support"),
                                "CLUSTER_ID": api.v3.split("/")[-1]}
    done = subprocess.run(
        [TOOLS / "schemathesis", "run", f"{api.url}/apus/v1/openapi.json", "--auth", f"admin:{SECRETS['admin']}", "--checks", checks,
         "--suppress-health-check", "all", "--generation-with-security-parameters", "false", "--warnings", "off", "--no-shrink",
         "--no-color", "--request-timeout", str(15 * PATIENCE), *options],
        capture_output=True, text=True, check=False, cwd=folder, env=environment)
    assert done.returncode == 0, "\n".join(line[:300] for line in (done.stdout + done.stderr).splitlines())


def test_responses_to_generated_queries_match_the_description(api, tmp_path):
    fuzz(api, tmp_path, "--include-name-regex", "^GET /apus/", "--phases", "fuzzing", "--max-examples", "2")


@pytest.mark.long
@pytest.mark.timeout(3600)
@pytest.mark.direct("nginx answers odd methods and malformed requests itself")
def test_no_generated_request_fails_the_server(apus, request, tmp_path):
    with managed_cluster(apus, request, ["apus.schema.registry.enable=true"]) as cluster:
        api = Client(cluster)
        # The topic of share groups cannot be created once a request has decommissioned or cordoned a broker.
        api("POST", "topics", {"name": "queue", "partitions": 1})
        first = {"share": True, "offsets": [{"topic": "queue", "partition": 0, "offset": "0"}]}
        wait_until(lambda: api.request("POST", "group/offsets?id=queue", first)[0] == 204, 20, "share groups work", 0.2)
        # The excluded operations could lock the fuzzer out, or give the cluster an address to connect to.
        fuzz(api, tmp_path, "--phases", "coverage,fuzzing", "--max-examples", os.environ.get("EXAMPLES", "50"),
             "--exclude-path-regex", "address-lists|quorum/voters|alerts/(receivers|test)")


@pytest.mark.long
def test_a_generated_client_does_a_days_work(api, tmp_path, monkeypatch):
    done = subprocess.run(
        [TOOLS / "openapi-python-client", "generate", "--path", write(tmp_path / "api.json", api.get("openapi.json")), "--meta", "none",
         "--config", write(tmp_path / "config.json", {"post_hooks": []}), "--output-path", tmp_path / "apus_client", "--fail-on-warning"],
        capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    monkeypatch.syspath_prepend(tmp_path)
    package, models = importlib.import_module("apus_client"), importlib.import_module("apus_client.models")
    client = package.AuthenticatedClient(api.url, api.credentials, prefix="Basic")

    def call(name, /, *arguments, **options):
        [file] = (tmp_path / "apus_client/api").glob(f"*/{name}.py")
        module = importlib.import_module(f"apus_client.api.{file.parent.name}.{name}")
        response = module.sync_detailed(*arguments, client=client, **options)
        assert response.status_code < 300, response.content
        return response.parsed

    def send(name, model, body, /, *arguments, **options):
        return call(name, *arguments, body=getattr(models, model).from_dict(body), **options)

    cluster_id = call("get_overview").cluster_id
    send("create_kafka_topic", "CreateKafkaTopicRequest", {"topic_name": "day", "partitions_count": 1}, cluster_id)
    send("set_user", "SetUserRequest", {"password": "s3cret"}, name="daisy")
    send("create_acls", "CreateAclsRequest", {"acls": [acl("daisy", "READ", "TOPIC", "day")]})
    send("change_quotas", "ChangeQuotasRequest", {"user": "daisy", "values": {"consumer_byte_rate": 1e6}})
    assert call("explain_access", principal="User:daisy", operation=models.ExplainAccessOperation.READ,
                resource_type=models.ExplainAccessResourceType.TOPIC, resource_name="day").allowed
    for number in range(3):
        record = {"value": {"type": "JSON", "data": {"id": 9007199254740993 + number}}}
        assert send("produce_record", "ProduceRequest", record, cluster_id, "day").offset == number
    [found] = call("read_records", topic="day", text="9007199254740995").records
    assert found.offset == "2"
    send("commit_offsets", "CommitOffsetsRequest", {"offsets": [{"topic": "day", "partition": 0, "offset": "1"}]}, id="daily")
    assert call("get_kafka_consumer_group_lag_summary", cluster_id, "daily").total_lag == 2
    send("reset_offsets", "ResetOffsetsRequest", {"to": "latest", "execute": True}, id="daily")
    assert call("describe_group", id="daily").lag.records == "0"
    send("update_kafka_topic_config", "UpdateKafkaTopicConfigRequest", {"value": "60000"}, cluster_id, "day", "retention.ms")
    send("grow_topic", "GrowTopicRequest", {"partitions": 2}, "day")
    plan = send("plan_reassignment", "PlanReassignmentRequest", {"topics": ["day"], "replication_factor": 2})
    send("start_reassignment", "StartReassignmentRequest", {"partitions": [each.to_dict() for each in plan.proposed]})
    wait_until(lambda: call("get_topic", "day").replication_factor == 2 and not call("list_reassignments").data, 20, "the moves")
    assert send("delete_records", "DeleteRecordsRequest", {"all": True}, "day").data[0].start_offset == "3"
    assert [voter.id for voter in call("get_quorum").voters] == [broker.id for broker in call("list_brokers").data]
    send("change_quotas", "ChangeQuotasRequest", {"user": "daisy", "values": {"consumer_byte_rate": None}})
    call("delete_group", id="daily")
    call("delete_user", name="daisy")
    call("delete_kafka_topic", cluster_id, "day")
    assert call("list_topics", search="day").total == 0


def write(path, value):
    path.write_text(json.dumps(value))
    return path


def test_the_examples_of_the_manual_work(empty_cluster):
    api = Client(empty_cluster)
    blocks = re.findall(r"^```sh\n(.*?)^```", (ROOT / "docs/use/api.md").read_text(), re.DOTALL | re.MULTILINE)
    script = "".join(blocks).replace("http://localhost:8080", api.url).replace("admin:PASSWORD", f"admin:{SECRETS['admin']}")
    done = subprocess.run(["bash", "-euo", "pipefail", "-c", script], capture_output=True, text=True, check=False, timeout=30 * PATIENCE)
    assert done.returncode == 0, done.stdout[-2000:] + done.stderr
    assert '"reason":"acl"' in done.stdout


# Failures


@pytest.mark.long
def test_a_hanging_or_killed_broker_only_leaves_gaps(apus, request):
    with managed_cluster(apus, request, ["broker.session.timeout.ms=120000"]) as cluster:
        api = Client(cluster)
        node = max({1, 2} - {api.get("quorum")["leader"]})

        def broker():
            return api.get("overview")["brokers"][node]

        api("POST", f"{api.v3}/topics", {"topic_name": "gaps", "replicas_assignments": {"0": [0, node], "1": [node, 0]}})
        wait_until(lambda: broker()["bytes"] and broker()["disk_total_bytes"], 20, "the broker reports")
        # These requests open the connections on which the next ones wait.
        assert api.get("log-dirs")["missing_brokers"] == api.get("transactions")["missing_brokers"] == []
        with paused(cluster.processes[node]):
            wait_until(lambda: broker()["state"] == "unresponsive", 2, "the overview shows it")
            assert (broker()["bytes"], api.get("overview")["bytes"] is None) == (None, False)
            assert api.list("topics/gaps/partitions", "end_offset") == ["0", None]
            assert api.list("topics", "name") == ["gaps"]
            assert api.get("log-dirs")["missing_brokers"] == api.get("transactions")["missing_brokers"] == [node]
        wait_until(lambda: broker()["state"] == "active", 20, "the broker responds again")
        cluster.kill(node)
        wait_until(lambda: broker()["state"] in ("unresponsive", "down"), 2, "the overview shows it")


@pytest.mark.long
def test_a_zone_is_drained_and_a_broker_leaves(apus, request):
    with managed_cluster(apus, request, ["apus.inspection.enable=false"]) as cluster:
        api = Client(cluster)
        api("POST", f"{api.v3}/topics", {"topic_name": "leaving", "replicas_assignments": {"0": [2, 1]}})
        assert api.request("PUT", "topics/leaving/note", {"remark": "x"})[0] == 404
        api("POST", "zones/drain", {"zone": "zone-2"})
        wait_until(lambda: api.list("zones", "state") == ["leads", "leads", "drained"], 20, "the leaders have moved")
        api("POST", "zones/restore", {"zone": "zone-2"})
        assert api("POST", "brokers/decommission", {"brokers": [2]})["replicas_left"] == 1
        wait_until(lambda: api.get("brokers/2/decommission")["empty"], 60, "the broker is empty", pause=0.2)
        assert api.list("brokers", "state")[2] == "decommissioned"
        api("DELETE", "brokers/2/decommission")
        assert api.request("GET", "brokers/2/decommission")[0] == 404
        assert cluster.leave(2) == 0
        wait_until(lambda: api.request("DELETE", "brokers/2")[0] == 204, 20, "the broker is unregistered")
        assert api.list("brokers", "id") == [0, 1]
