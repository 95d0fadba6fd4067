"""Requests to the management API that must not change or return more than they ask for."""

import pytest
from cluster import free_port, wait_until
from command_line import Shell
from managed import MANAGEMENT, Client, managed_cluster
from messages import Connection
from single_node import SingleNode, serving

pytestmark = pytest.mark.http


@pytest.fixture(scope="module")
def api(apus, request):
    with managed_cluster(apus, request, ["apus.inspection.enable=false", "log.retention.ms=-1"]) as cluster:
        yield Client(cluster)


def offsets(page):
    return [int(record["offset"]) for record in page["records"]]


def test_an_empty_or_misplaced_filter_deletes_no_acls(api):
    acls = [{"principal": f"User:{user}", "operation": "READ", "resource_type": "TOPIC", "resource_name": "t"} for user in "xy"]
    api("POST", "acls", {"acls": acls})
    for name in ("principal", "host", "resource_name"):
        status, error = api.request("DELETE", "acls", resource_type="TOPIC", **{name: ""})
        assert (status, error["field"]) == (400, name)
    status, error = api.request("DELETE", "acls", {"principal": "User:x"}, resource_type="TOPIC")
    assert (status, error["field"]) == (400, "principal")
    wide = dict.fromkeys(("resource_type", "pattern_type", "operation", "permission"), "ANY")
    status, error = api.request("DELETE", f"{api.v3}/acls", principle="User:x", **wide)
    assert (status, error["field"]) == (400, "principle")
    assert len(api("DELETE", "acls", {}, resource_type="TOPIC", principal="User:x")["data"]) == 1
    assert api.list("acls", "principal") == ["User:y"]


def test_a_change_of_rest_v3_ignores_no_parameter(api):
    api("POST", "topics", {"name": "kept"})
    for method, path, body in [("DELETE", "topics/kept", None), ("POST", "topics", {"topic_name": "tried"})]:
        status, error = api.request(method, f"{api.v3}/{path}", body, validate_only="true")
        assert (status, error["field"]) == (400, "validate_only")
    names = api.list(f"{api.v3}/topics", "topic_name", unknown="1")
    assert "kept" in names and "tried" not in names


def test_offsets_change_only_as_they_are_named(api):
    api("POST", "topics", {"name": "pair", "partitions": 2})
    entries = [{"topic": "pair", "partition": partition, "offset": 0} for partition in (0, 1)]
    wait_until(lambda: api.request("POST", "group/offsets", {"offsets": entries}, id="g")[0] == 204, 10, "the group has offsets")
    status, error = api.request("POST", "group/offsets", {"offsets": [*entries, entries[0] | {"offset": 7}]}, id="g")
    assert (status, error["field"]) == (400, "offsets[2]")
    status, error = api.request("DELETE", "group/offsets", {"partition": [0]}, id="g", topic="pair")
    assert (status, error["field"]) == (400, "partition")
    assert [row["committed"] for row in api.get("group", id="g")["offsets"]] == ["0", "0"]


def test_no_group_exists_while_the_offsets_topic_cannot_be_created(apus, request):
    with managed_cluster(apus, request, ["offsets.topic.replication.factor=4"]) as cluster:
        api = Client(cluster)
        api("POST", "topics", {"name": "read", "partitions": 1})
        wait_until(lambda: api.request("GET", "topics/read")[0] == 200, 10, "the node knows the topic")
        asked = [("GET", "group", {"id": "g"}), ("DELETE", "group", {"id": "g"}), ("GET", f"{api.v3}/consumer-groups/g/lags", {}),
                 ("DELETE", "group/offsets", {"id": "g", "topic": "read"})]
        for user, expected in [("admin", 404), ("alice", 403)]:
            assert [Client(cluster, user).request(method, path, **query)[0] for method, path, query in asked] == [expected] * 4
        preview = api("POST", "group/reset", {"to": "earliest", "topics": [{"topic": "read"}]}, id="g")
        assert preview["offsets"] == [{"topic": "read", "partition": 0, "committed": None, "new": "0", "lag": "0"}]


def test_a_read_from_beyond_the_end_returns_no_lower_offset(api):
    api("POST", "topics", {"name": "ahead", "partitions": 1})
    api.produce("ahead", [{"timestamp": 1000}] * 2)
    page = api.get("records", topic="ahead", offset=4)
    api.produce("ahead", [{"timestamp": 1000}] * 4)
    assert (offsets(page), offsets(api.get("records", topic="ahead", offset=4, cursor=page["cursor"]))) == ([], [4, 5])


def test_a_time_range_with_an_end_offset_finds_older_records_after_newer_ones(api):
    api("POST", "topics", {"name": "skewed", "partitions": 1})
    api.produce("skewed", [{"timestamp": time} for time in (1000, 9000, 2000, 3000, 9000, 4000)])
    for order, step in [("oldest", 1), ("newest", -1)]:
        assert offsets(api.get("records", topic="skewed", order=order, until=5000)) == [0, 2, 3, 5][::step]
        assert offsets(api.get("records", topic="skewed", order=order, until=5000, assume_ordered="true")) == [0]
        assert offsets(api.get("records", topic="skewed", order=order, until=5000, until_offset=5)) == [0, 2, 3][::step]


def test_ids_that_only_look_alike_are_different_groups(apus, tmp_path):
    ids, port = ["e\u0301", "\u00e9"], free_port()
    with serving(SingleNode(apus, tmp_path, port, [f"apus.management.listeners=PLAINTEXT://127.0.0.1:{port + MANAGEMENT}",
                                                   "offsets.topic.replication.factor=1"])) as node:
        api = Client(node)
        api("POST", "topics", {"name": "alike", "partitions": 1})
        for group in ids:
            api("POST", "group/offsets", {"offsets": [{"topic": "alike", "partition": 0, "offset": 0}]}, id=group)
        assert api.list(f"{api.v3}/consumer-groups", "consumer_group_id") == ids
        shell = Shell(apus, "-b", f"127.0.0.1:{port}")
        assert [group["group"] for group in shell.json("top -i 100ms")["groups"]] == ids
        with Connection(port) as coordinator:
            found = coordinator.ask("FindCoordinator", 4, CoordinatorKeys=ids * 2)["Coordinators"]
            assert [one["Key"] for one in found] == ids
            for name, field, results in [("DescribeGroups", "Groups", "Groups"), ("ConsumerGroupDescribe", "GroupIds", "Groups"),
                                         ("DescribeTransactions", "TransactionalIds", "TransactionStates"),
                                         ("DeleteGroups", "GroupsNames", "Results")]:
                assert len(coordinator.ask(name, 0, **{field: ids * 2})[results]) == 2, name
        assert shell.json("groups list") == []
