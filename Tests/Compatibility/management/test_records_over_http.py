"""Records, groups and clients through the management API, checked with Kafka clients."""

import itertools
import json
import socket
import struct
from functools import partial

import pytest
from cluster import Cluster, paused, wait_until
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AclOperation, NewPartitions, ResourceType
from kafka.partitioner.default import murmur2
from records import produce
from records_api import (
    allow,
    call,
    connect,
    get,
    headers,
    pages,
    post,
    records_path,
    refusal,
    started,
    text,
    topic,
    values,
)
from secured import PLAIN, SECRETS, SecuredCluster, jaas

pytestmark = pytest.mark.http


@pytest.fixture(scope="module")
def cluster(apus, request):
    acls = ["authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:admin",
            "listener.name.internal.plain.sasl.jaas.config="
            + jaas(PLAIN, username="admin", password=SECRETS["admin"], user_admin=SECRETS["admin"], user_alice=SECRETS["alice"])]
    with started(SecuredCluster, apus, request, "SASL_PLAINTEXT", acls) as cluster:
        yield cluster


@pytest.fixture
def own_cluster(apus, request):
    with started(Cluster, apus, request, "PLAINTEXT", ["broker.session.timeout.ms=60000"]) as cluster:
        yield cluster


def commit(cluster, group, name, offset, partition=0):
    body = {"offsets": [{"topic": name, "partition": partition, "offset": str(offset)}]}
    assert call(cluster, "POST", "/apus/v1/group/offsets", body, id=group) == (204,)


def test_null_empty_and_binary_data_repeated_headers_and_large_numbers_survive(cluster):
    name = topic(cluster)
    body = ('{"key":{"type":"STRING","data":""},"value":{"data":{"n":9007199254740993},"type":"JSON"},"timestamp":1000}'
            '{"value":{"data":"/wA="},"headers":[{"name":"a","value":"eA=="},{"name":"a"},{"name":"a","value":""}]}'
            '{"key":{"type":"STRING","data":"订\\u0000"},"value":null}')
    status, *results = call(cluster, "POST", records_path(cluster, name), body.encode().decode("latin-1"))
    assert (status, results[0]) == (200, {
        "error_code": 200, "cluster_id": cluster.id, "topic_name": name, "partition_id": 0, "offset": 0,
        "timestamp": "1970-01-01T00:00:01.000Z", "key": {"type": "STRING", "size": 0}, "value": {"type": "JSON", "size": 22}})
    consumer = Consumer(cluster.client | {"group.id": "none", "enable.auto.commit": False})
    consumer.assign([TopicPartition(name, 0, 0)])
    messages = consumer.consume(3, 60)
    consumer.close()
    assert [(each.key(), each.value(), each.headers()) for each in messages] == [
        (b"", b'{"n":9007199254740993}', None), (None, b"\xff\0", [("a", b"x"), ("a", None), ("a", b"")]),
        ("订\0".encode(), None, None)]

    def sized(data):
        return text(data) | {"size": len(data.encode())}

    assert [(each["key"], each["value"], each["headers"]) for each in get(cluster, "records", topic=name)["records"]] == [
        (sized(""), sized('{"n":9007199254740993}'), []),
        (None, {"type": "BINARY", "data": "/wA=", "size": 2},
         [{"name": sized("a"), "value": value} for value in (sized("x"), None, sized(""))]),
        (sized("订\0"), None, [])]
    assert get(cluster, "records", topic=name, offset=2, truncate=2)["records"][0]["key"] == text("") | {"size": 4, "truncated": True}


def test_a_refused_record_fails_alone_and_keys_reach_the_partitions_of_java(cluster):
    name = topic(cluster, 5, config={"cleanup.policy": "compact", "max.message.bytes": "2000"})
    good = [{"key": text(f"key-{index}"), "value": text("x" * 500)} for index in range(30)]
    bad = [({"value": text("no key"), "partition_id": 1}, 40002), ({"key": text("k"), "value": text("x" * 3000)}, 413),
           ({"key": text("k"), "partition_id": 5}, 40402), ({"value": {"type": "XML"}}, 400),
           ({"key": text("k"), "timestamp": 2 ** 62}, 40002), ({"value": {"schema_id": 1, "data": "eA=="}}, 404)]
    results = post(cluster, name, *good[:15], *(record for record, _ in bad), *good[15:])
    assert [result["error_code"] for result in results] == [200] * 15 + [code for _, code in bad] + [200] * 15
    expected, counts = [], [0] * 5
    for record in good:
        partition = (murmur2(record["key"]["data"].encode()) & 0x7FFFFFFF) % 5
        expected.append((partition, counts[partition]))
        counts[partition] += 1
    assert [(each["partition_id"], each["offset"]) for each in results if each["error_code"] == 200] == expected
    assert len(values(cluster, name)) == 30


def test_data_may_be_left_out_only_without_a_schema(cluster):
    name = topic(cluster)
    nulls = [{}, {"type": "BINARY"}, {"type": "STRING"}, {"type": "JSON"}, {"type": "AVRO", "data": None}]
    refused = [{"type": "AVRO"}, {"type": "PROTOBUF"}, {"type": "JSONSCHEMA"}, {"schema_id": 1}]
    results = post(cluster, name, *({part: payload} for payload in nulls + refused for part in ("key", "value")))
    assert [result["error_code"] for result in results] == [200] * 10 + [400] * 8
    assert all("is required with a schema" in result["message"] for result in results[10:])


@pytest.mark.direct("nginx reads a whole request before it passes it on")
def test_a_stream_answers_each_record_before_the_next_is_sent(cluster):
    name = topic(cluster)
    with connect(cluster) as connection:
        connection.putrequest("POST", records_path(cluster, name))
        for header in (headers(cluster) | {"Transfer-Encoding": "chunked"}).items():
            connection.putheader(*header)
        connection.endheaders()
        stream, response = connection.sock, None
        for offset in range(3):
            stream.sendall(b"2\r\n{}\r\n")
            response = response or connection.getresponse()
            assert json.loads(response.readline())["offset"] == offset
        stream.sendall(b"1\r\n{\r\n0\r\n\r\n")
        assert json.loads(response.read())["error_code"] == 400


def test_a_batch_has_a_result_for_each_entry_and_invalid_requests_name_their_field(cluster):
    name = topic(cluster)
    path = records_path(cluster, name)
    status, body = call(cluster, "POST", path + ":batch", {"entries": [{"id": "a"}, {"id": "b", "partition_id": 9}, {"id": "c"}]})
    assert (status, [(each["id"], each["offset"]) for each in body["successes"]],
            [(each["id"], each["error_code"]) for each in body["failures"]]) == (207, [("a", 0), ("c", 1)], [("b", 40402)])
    assert [refusal(call(cluster, "POST", path + suffix, body)) for suffix, body in [
        (":batch", {"entries": [{"id": "a"}, {"id": "a"}]}), (":batch", {"entries": [{}]}), ("", {"value": {"data": "*"}}),
        ("", {"partition_id": -1}), ("", {"headers": [{}]})]
    ] == [(400, "entries[1].id"), (400, "entries[0].id"), (400, "value.data"), (400, "partition_id"), (400, "headers[0].name")]
    assert [refusal(call(cluster, "GET", "/apus/v1/records", topic=name, **query)) for query in [
        {"cursor": "AAAA"}, {"regex": "("}, {"regex": "(a{100}){100}"}, {"regex": "a", "text": "a"}, {"partition": 1}]
    ] == [(400, "cursor"), (400, "regex"), (400, "regex"), (400, "regex"), (404, "partition")]


@pytest.mark.parametrize("compression", ["none", "zstd"])
def test_pages_in_both_orders_and_searches_have_each_record_once(cluster, compression):
    name, count = topic(cluster, 3), 600
    written = [f"value-{index:03}-" + "x" * (index % 7 * 100) for index in range(count)]
    produce(cluster.client | {"compression.type": compression, "batch.num.messages": 17}, name, [
        {"value": value, "key": f"Key{index}", "partition": index * index % 3, "timestamp": 1000 + index,
         "headers": [("trace", f"t{index}.")]} for index, value in enumerate(written)
    ])
    assert values(cluster, name, limit=97) == written
    assert values(cluster, name, limit=97, order="newest") == written[::-1]
    for query, expected in [
        ({"text": "value-12"}, written[120:130]), ({"regex": r"^value-\d00"}, written[::100]),
        ({"text": "kEY59", "ignore_case": "true", "in_": "key"}, [written[59], *written[590:]]),
        ({"text": "Key59", "in_": ["value", "headers"]}, []), ({"text": "t7."}, [written[7]]),
        ({"time": 1100, "until": 1110}, written[100:110]), ({"time": 5000}, []),
        ({"partition": 0, "offset": 10, "until_offset": 13}, written[30:39:3]), ({"offset": 2 ** 63 - 1}, []),
    ]:
        assert values(cluster, name, limit=4, **query) == expected, query
        assert values(cluster, name, limit=4, order="newest", **query) == expected[::-1], query


def test_a_tail_waits_for_records_also_in_new_partitions_and_its_cursor_dies_with_the_topic(cluster):
    name = topic(cluster, 2)
    post(cluster, name, {"value": text("old")})
    cursor = get(cluster, "records", topic=name, from_="latest")["cursor"]
    with connect(cluster) as connection:
        connection.request("GET", f"/apus/v1/records?topic={name}&cursor={cursor}&wait_ms=30000", None, headers(cluster))
        post(cluster, name, {"value": text("new")})
        page = json.load(connection.getresponse())
    assert [record["value"]["data"] for record in page["records"]] == ["new"]
    cluster.admin.create_partitions([NewPartitions(name, 3)])[name].result(60)
    wait_until(lambda: post(cluster, name, {"value": text("added"), "partition_id": 2})[0]["error_code"] == 200, 20, "it is stored")
    assert [each["value"]["data"] for each in get(cluster, "records", topic=name, cursor=page["cursor"])["records"]] == ["added"]
    assert call(cluster, "POST", "/apus/v1/group/offsets", {"cursor": page["cursor"]}, id="tail") == (204,)
    assert values(cluster, name, group="tail") == ["added"]
    cluster.admin.delete_topics([name])[name].result(60)
    wait_until(lambda: call(cluster, "GET", "/apus/v1/records", topic=name)[0] == 404, 20, "the topic is gone")
    topic(cluster, 3, name)
    assert refusal(call(cluster, "GET", "/apus/v1/records", topic=name, cursor=cursor)) == (410, "cursor")
    assert refusal(call(cluster, "POST", "/apus/v1/group/offsets", {"cursor": cursor}, id="tail")) == (410, "cursor")


def test_the_markers_between_old_records_do_not_end_a_range_of_time(cluster):
    name = topic(cluster)
    producer = Producer(cluster.client | {"transactional.id": name})
    producer.init_transactions(60)
    for index in range(3):
        producer.begin_transaction()
        producer.produce(name, str(index), timestamp=1000 + index)
        producer.commit_transaction(60)
    wait_until(lambda: get(cluster, "records", topic=name)["partitions"][0]["end"] == "6", 20, "the markers are written")
    assert values(cluster, name, until=2000) == values(cluster, name, until=2000, order="newest")[::-1] == ["0", "1", "2"]


def test_markers_and_aborted_batches_are_neither_records_nor_lag(cluster):
    name = topic(cluster)
    producer = Producer(cluster.client | {"transactional.id": name})
    producer.init_transactions(60)
    for value, end in [("kept", producer.commit_transaction), ("aborted", producer.abort_transaction)]:
        producer.begin_transaction()
        producer.produce(name, value)
        producer.flush(60)
        end(60)
    wait_until(lambda: get(cluster, "records", topic=name)["partitions"][0]["end"] == "4", 20, "the markers are written")
    assert values(cluster, name) == values(cluster, name, order="newest") == ["kept"]
    assert values(cluster, name, isolation="read_uncommitted") == ["kept", "aborted"]
    assert values(cluster, name, text="nothing") == []
    commit(cluster, "finished", name, 1)
    commit(cluster, "behind", name, 0)
    assert get(cluster, "group", id="finished")["lag"] == {"records": "0", "bytes": "0", "seconds": 0}
    behind, finished = get(cluster, "groups", topic=name, sort="lag_records", order="desc")["data"]
    assert (behind["id"], behind["lag"]["records"], finished["lag"]["records"]) == ("behind", "1", "0")
    log = cluster.folder / "0" / "data" / f"{name}-0" / f"{0:020}.log"
    assert int(behind["lag"]["bytes"]) == 12 + int.from_bytes(log.read_bytes()[8:12], "big"), "the size of the first batch"
    first = get(cluster, "group", id="behind")["lag"]["seconds"]
    wait_until(lambda: get(cluster, "group", id="behind")["lag"]["seconds"] > first, 20, "the lag grows")


@pytest.mark.parametrize("group", ["a/b", "..", "%2F", "-", "订单", "<b>&id=x"])
def test_groups_with_any_name_can_be_opened_reset_and_deleted(cluster, group):
    name = topic(cluster)
    post(cluster, name, *({"timestamp": 1000 + index} for index in range(10)))
    commit(cluster, group, name, 4)
    for body, new in [({"to": "earliest"}, 0), ({"to": "latest"}, 10), ({"to": "offset", "offset": "99"}, 10),
                      ({"to": "shift", "shift": -2 ** 63}, 0), ({"to": "time", "time": 1007}, 7),
                      ({"to": "shift", "shift": 2, "execute": True}, 6)]:
        assert call(cluster, "POST", "/apus/v1/group/reset", body, id=group) == (200, {
            "executed": "execute" in body,
            "offsets": [{"topic": name, "partition": 0, "committed": "4", "new": str(new), "lag": str(10 - new)}]})
    [offset] = get(cluster, "group", id=group)["offsets"]
    assert (offset["committed"], offset["end"], offset["lag"]["records"]) == ("6", "10", "4")
    assert [each["id"] for each in get(cluster, "groups", topic=name, search=group)["data"]] == [group]
    assert call(cluster, "DELETE", "/apus/v1/group", id=group) == (204,)
    assert (call(cluster, "GET", "/apus/v1/group", id=group)[0], get(cluster, "groups", topic=name)["total"]) == (404, 0)


@pytest.mark.parametrize("protocol", ["classic", "consumer"])
def test_a_group_shows_its_members_their_clients_and_why_it_rebalanced(cluster, protocol):
    name = topic(cluster, 2)
    commit(cluster, name, name, 0)
    consumer = Consumer(cluster.client | {"group.id": name, "client.id": name, "group.protocol": protocol})
    consumer.subscribe([name])
    wait_until(lambda: consumer.poll(0.05) or len(consumer.assignment()) == 2, 20, "the member has its partitions")
    group = get(cluster, "group", id=name)
    [member] = group["members"]
    assert (member["client_id"], member["assignment"]) == (name, [{"topic": name, "partition": each} for each in (0, 1)])
    assert [(each["committed"], each["lag"]["records"], each["member"]) for each in group["offsets"]] == [
        ("0", "0", member["id"]), (None, None, member["id"])]
    assert group["rebalances"][-1]["cause"] == "member joined"
    assert member["id"] in group["rebalances"][-1]["reason"]
    assert call(cluster, "POST", "/apus/v1/group/reset", {"to": "latest", "execute": True}, id=name)[0] == 409
    assert call(cluster, "DELETE", "/apus/v1/group", id=name)[0] == 409
    clients = wait_until(lambda: get(cluster, "clients", search=name)["data"], 20, "the client is listed")
    assert {(each["principal"], each["address"], each["software_name"]) for each in clients} == {
        ("User:admin", "127.0.0.1", "confluent-kafka-python")}
    consumer.close()
    assert get(cluster, "group", id=name)["rebalances"][0]["cause"] == "member left"
    assert call(cluster, "DELETE", "/apus/v1/group/offsets", id=name, topic=name) == (204,)
    assert get(cluster, "group", id=name)["offsets"] == []


def test_a_user_sees_and_changes_only_what_its_acls_allow(cluster):
    shown, hidden = topic(cluster, name="shown"), topic(cluster, name="hidden")
    for name, count in [(shown, 2), (hidden, 5)]:
        post(cluster, name, *[{}] * count)
        commit(cluster, "open", name, 0)
    commit(cluster, "closed", shown, 0)
    assert get(cluster, "groups", user="alice")["total"] == 0
    allow(cluster, ResourceType.TOPIC, shown, AclOperation.DESCRIBE)
    allow(cluster, ResourceType.GROUP, "open", AclOperation.DESCRIBE)
    [group] = wait_until(lambda: get(cluster, "groups", user="alice")["data"], 20, "the ACLs apply")
    assert (group["id"], group["topics"], group["topic_count"], group["lag"]["records"]) == ("open", [shown], 1, "2")
    details = wait_until(lambda: call(cluster, "GET", "/apus/v1/group", user="alice", id="open")[1].get("offsets"), 20, "they apply")
    assert [each["topic"] for each in details] == [shown]
    cursor = get(cluster, "records", topic=hidden)["cursor"]
    answers = [call(cluster, method, path, body, user="alice", **query) for method, path, body, query in [
        ("GET", "/apus/v1/records", None, {"topic": shown}), ("GET", "/apus/v1/group", None, {"id": "closed"}),
        ("GET", "/apus/v1/clients", None, {}), ("POST", records_path(cluster, shown), {}, {}),
        ("POST", records_path(cluster, shown) + ":batch", {"entries": [{"id": "a"}]}, {}),
        ("POST", "/apus/v1/group/reset", {"to": "latest", "execute": True}, {"id": "open"}),
        ("DELETE", "/apus/v1/group", None, {"id": "open"}), ("POST", "/apus/v1/group/offsets", {"cursor": cursor}, {"id": "open"})]]
    assert [answer[0] for answer in answers] == [403] * 7 + [410]
    assert hidden not in json.dumps(answers)


def test_the_limit_of_a_response_counts_its_escapes(cluster):
    name = topic(cluster)
    produce(cluster.client, name, [{"value": bytes(100_000)}] * 20)

    def page_in_time(encoding):
        """On a busy machine, a read can reach its time limit first."""
        page = get(cluster, "records", topic=name, encoding=encoding)
        return page["stopped"] != "time" and page

    found = [wait_until(partial(page_in_time, encoding), 60, "a read ends in time") for encoding in ("auto", "base64")]
    assert [(len(page["records"]), page["stopped"]) for page in found] == [(14, "bytes"), (20, "end")]


@pytest.mark.long
def test_a_search_reports_how_far_it_came_and_a_batch_cannot_expand_without_limit(cluster):
    name = topic(cluster, config={"max.message.bytes": "100000000"})
    large = {"compression.type": "zstd", "message.max.bytes": 100_000_000}
    produce(cluster.client | large | {"batch.size": 4 << 20}, name, [{"value": bytes(1 << 20)}] * 150 + [{"value": "needle"}])
    for order in ("oldest", "newest"):
        found = list(pages(cluster, name, text="needle", order=order))
        assert len(found) >= 3
        assert all(int(page["scanned"]["bytes"]) < 90 << 20 for page in found)
        assert [record["offset"] for page in found for record in page["records"]] == ["150"]
        positions = [int(page["partitions"][0]["position"]) for page in found]
        assert positions == sorted(set(positions), reverse=order == "newest")
    produce(cluster.client | large, name, [{"value": bytes(70 << 20)}])
    status, error = call(cluster, "GET", "/apus/v1/records", topic=name, offset=151)
    assert (status, "expands" in error["message"]) == (422, True)


@pytest.mark.long
def test_reads_end_on_the_gaps_of_compaction(cluster):
    name = topic(cluster, config={"cleanup.policy": "compact", "segment.ms": "100", "min.cleanable.dirty.ratio": "0"})
    produce(cluster.client, name, [{"key": "first", "value": "first"}] + [{"key": "same", "value": "old"}] * 20_000)

    def is_compacted():
        post(cluster, name, {"key": text("same"), "value": text("new")})
        return "old" not in [each["value"]["data"] for each in get(cluster, "records", topic=name, limit=2)["records"]]

    wait_until(is_compacted, 60, "the log is compacted", pause=0.5)
    assert values(cluster, name, text="first") == values(cluster, name, text="first", order="newest") == ["first"]


@pytest.mark.long
def test_a_hanging_broker_only_makes_figures_missing(own_cluster):
    cluster = own_cluster
    name = topic(cluster, 3)
    post(cluster, name, *({"partition_id": index} for index in range(3)))
    for group, partition in itertools.product("abc", range(3)):
        commit(cluster, group, name, 0, partition)
    assert [each["lag"]["records"] for each in get(cluster, "groups")["data"]] == ["3"] * 3
    with paused(cluster.processes[2]):
        wait_until(lambda: get(cluster, "groups")["missing_brokers"] == [2], 20, "broker 2 is missing")
        assert [each["lag"]["records"] for each in get(cluster, "groups")["data"]] == [None] * 3
        assert get(cluster, "clients")["missing_brokers"] == [2]
        page = get(cluster, "records", topic=name)
        assert (len(page["records"]), sum(each["error"] is not None for each in page["partitions"])) == (2, 1)
    wait_until(lambda: get(cluster, "records", topic=name, cursor=page["cursor"])["records"], 20, "the third record is read")
    wait_until(lambda: get(cluster, "groups")["missing_brokers"] == [], 20, "broker 2 reports")


def exchange(port, key, version, body, user=None):
    """The body of the response to one request, after a login with PLAIN; None if the broker closes the connection."""
    with socket.create_connection(("127.0.0.1", port), 60) as stream, stream.makefile("rb") as reader:
        def ask(frame):
            stream.sendall(struct.pack(">i", len(frame)) + frame)
            size = reader.read(4)
            return reader.read(struct.unpack(">i", size)[0])[4:] if size else None

        if user:
            ask(struct.pack(">hhihh", 17, 0, 0, -1, 5) + b"PLAIN")
            ask(f"\0{user}\0{SECRETS[user]}".encode())
        return ask(struct.pack(">hhih", key, version, 1, -1) + body)


def command(path, body):
    """A call of kind 0."""
    payload = b"\0" + b"".join(struct.pack(">h", len(part)) + part for part in (b"POST", path, b"")) + struct.pack(">i", len(body)) + body
    return struct.pack(">hi", 0, len(payload)) + payload


def test_the_private_api_is_only_for_brokers_except_for_kept_jobs_and_passwords(cluster):
    private, pulse = 16720, struct.pack(">hi", 1, 0)
    clients, brokers = cluster.port, cluster.port + 200
    assert [struct.pack(">hhh", private, 0, 0) in exchange(port, 18, 3, bytes([0, len(name) + 1]) + name + b"\x021\0")
            for port, name in [(brokers, b"apus"), (brokers, b"apache-kafka-java"), (clients, b"apus")]] == [True, False, True]
    for other in (pulse, command(b"/apus/v1/read-only-topics", b"")):
        assert exchange(clients, private, 0, other, "admin") == struct.pack(">hi", 35, 0)
    discard = json.dumps({"action": "discard", "group": "kept", "topic": "kept", "partition": 0, "from": 0, "to": 1}).encode()
    guess = json.dumps({"user": "alice", "mechanism": "SCRAM-SHA-256", "fingerprint": ""}).encode()
    for served in (command(b"/apus/v1/kept-jobs", discard), command(b"/passwords/compare", guess)):
        assert [exchange(clients, private, 0, served, user)[6:8] for user in ("alice", "admin")] == [
            struct.pack(">h", 403), struct.pack(">h", 200)]
    assert exchange(brokers, private, 0, pulse, "alice") == struct.pack(">hi", 31, 0)
    assert exchange(brokers, private, 0, pulse, "admin")[:2] == bytes(2)
    assert exchange(brokers, private, 0, struct.pack(">hi", 999, 0), "admin") == struct.pack(">hi", 35, 0)


@pytest.mark.long
def test_a_new_topic_works_at_once_and_a_killed_leader_loses_and_repeats_nothing(own_cluster):
    cluster, name, codes = own_cluster, "orders", {}
    assert call(cluster, "POST", f"/v3/clusters/{cluster.id}/topics", {"topic_name": name, "partitions_count": 3})[0] == 201

    def write():
        first = len(codes)
        results = post(cluster, name, *({"partition_id": index, "value": text(str(first + index))} for index in range(3)))
        codes.update({str(first + index): result["error_code"] for index, result in enumerate(results)})
        return all(result["error_code"] == 200 for result in results)

    assert write()
    assert sorted(values(cluster, name)) == ["0", "1", "2"]
    cluster.kill(1)
    wait_until(write, 20, "all partitions have a leader")
    found = values(cluster, name)
    assert len(found) == len(set(found))
    assert {value for value in codes if codes[value] == 200} <= set(found) <= {value for value in codes if codes[value] in (200, 504)}


@pytest.mark.long
def test_a_quota_delays_reads_and_loses_no_record(own_cluster):
    cluster = own_cluster
    name = topic(cluster)
    produce(cluster.client | {"batch.num.messages": 1}, name, [{"value": "x" * 10_000}] * 130)
    quota = {"user": "ANONYMOUS", "values": {"consumer_byte_rate": 100_000}}
    assert call(cluster, "PATCH", "/apus/v1/quotas", quota) == (204,)
    wait_until(lambda: get(cluster, "records", topic=name, limit=10)["stopped"] == "time", 20, "a read is throttled")
    quota["values"]["consumer_byte_rate"] = None
    assert call(cluster, "PATCH", "/apus/v1/quotas", quota) == (204,)
    assert len(values(cluster, name, limit=50)) == 130
