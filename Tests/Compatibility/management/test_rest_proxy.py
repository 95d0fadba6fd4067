"""Version 2 of Confluent's REST Proxy, checked with Kafka clients."""

import base64
import contextlib
import json
import struct
import urllib.parse

import pytest
from cluster import Cluster, wait_until
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AclOperation, ResourceType
from confluent_kafka.serialization import MessageField
from kafka.partitioner.default import murmur2
from order_schemas import LARGE, REGISTRY, SCHEMAS, Serializers, avro_record, schema_id, standard_json
from proxy import url_of
from records import produce, read_to_end
from records_api import MANAGEMENT, NAMES, allow, call, get, post, register, register_as, started, topic
from secured import AUTHORIZER, SecuredCluster

ORDERS = [{"id": LARGE, "name": "Zoë"}, {"id": -1, "name": "订单"}]
MANUAL = {"auto.commit.enable": "false"}


@pytest.fixture(scope="module")
def cluster(apus, request):
    with started(SecuredCluster, apus, request, "SASL_PLAINTEXT", [AUTHORIZER, "super.users=User:admin", REGISTRY]) as cluster:
        yield cluster


def media_type(kind):
    return f"application/vnd.kafka.{kind}.v2+json"


def code(answer):
    return answer[0], answer[1]["error_code"]


def send(cluster, path, records, kind="json", user="admin", **schemas):
    return call(cluster, "POST", f"/topics/{path}", {"records": records} | schemas, user,
                more_headers={"Content-Type": media_type(kind)})


def fill(cluster, name, numbers, partitions=1):
    produce(cluster.client, name, [{"value": str(number), "partition": number % partitions} for number in numbers])


def listed(name, *partitions):
    return {"partitions": [{"topic": name, "partition": partition} for partition in partitions]}


def offsets(name, offset):
    return {"offsets": [{"topic": name, "partition": 0, "offset": offset}]}


class Instance:
    """A consumer instance. By default, it reads JSON from the start, in a group of its own."""

    def __init__(self, cluster, settings=None, group=None, node=0, user="admin"):
        self.cluster, self.group, self.node, self.user = cluster, group or f"group-{next(NAMES)}", node, user
        body = {"format": "json", "auto.offset.reset": "earliest"} | (settings or {})
        status, created = call(cluster, "POST", "/consumers/" + urllib.parse.quote(self.group, safe=""), body, user, node)
        assert status == 200, created
        self.path = created["base_uri"].removeprefix(url_of(cluster.port + MANAGEMENT + node))
        assert self.path.startswith("/consumers/"), created

    def call(self, method, tail="", body=None, **query):
        return call(self.cluster, method, f"{self.path}/{tail}".rstrip("/"), body, self.user, self.node, **query)

    def post(self, tail, body=None):
        answer = self.call("POST", tail, body)
        assert answer[0] in (200, 204), answer
        return self

    def subscribe(self, *topics):
        return self.post("subscription", {"topics": topics})

    def get(self, tail, **query):
        status, body = self.call("GET", tail, **query)
        assert status == 200, body
        return body

    def fetch(self, **query):
        return self.get("records", **{"timeout": 100} | query)

    def records(self, count, **query):
        found = []
        wait_until(lambda: found.extend(self.fetch(**query)) or len(found) >= count, 20, f"{count} records arrive")
        return found

    def values(self, count, **query):
        return [record["value"] for record in self.records(count, **query)]

    def partitions(self):
        return [each["partition"] for each in self.get("assignments")["partitions"]]

    def committed(self):
        return [each["offset"] for each in self.get("offsets")["offsets"]]

    def delete(self):
        assert self.call("DELETE") == (204,)


def test_topics_partitions_offsets_and_brokers_are_those_of_a_kafka_client(cluster):
    name = topic(cluster, 2, config={"retention.ms": "86400000"})
    fill(cluster, name, range(3), 2)
    wait_until(lambda: len(cluster.admin.list_topics(name, 60).topics[name].partitions[1].isrs) == 3, 20, "it is in sync")
    partitions = [{"partition": index, "leader": each.leader,
                   "replicas": [{"broker": broker, "leader": broker == each.leader, "in_sync": True} for broker in each.replicas]}
                  for index, each in sorted(cluster.admin.list_topics(name, 60).topics[name].partitions.items())]
    described = call(cluster, "GET", f"/topics/{name}")[1]
    assert (described["name"], described["configs"]["retention.ms"], described["partitions"]) == (name, "86400000", partitions)
    for path, expected in [("/brokers", {"brokers": [0, 1, 2]}), (f"/topics/{name}/partitions", partitions),
                           (f"/topics/{name}/partitions/1", partitions[1]),
                           (f"/topics/{name}/partitions/0/offsets", {"beginning_offset": 0, "end_offset": 2})]:
        assert call(cluster, "GET", path) == (200, expected)
    names = call(cluster, "GET", "/topics")[1]
    assert (name in names, [each for each in names if each.startswith("__")]) == (True, [])
    assert name not in call(cluster, "GET", "/topics", user="alice")[1]
    assert [code(call(cluster, "GET", f"/topics/{path}")) for path in ["none", "none/partitions", f"{name}/partitions/2"]] == [
        (404, 40401), (404, 40401), (404, 40402)]


@pytest.mark.parametrize("kind", ["binary", "json", *SCHEMAS])
def test_records_pass_between_the_proxy_and_kafka_clients(cluster, kind):
    name = topic(cluster)
    if kind in SCHEMAS:
        keys, values = (Serializers(url_of(cluster.port + MANAGEMENT + 1), kind, name, part)
                        for part in (MessageField.KEY, MessageField.VALUE))
        key, value = (standard_json(kind, order) for order in ORDERS)
        schemas = {"key_schema": SCHEMAS[kind], "value_schema": SCHEMAS[kind]}
    else:
        key, value = ORDERS if kind == "json" else ("AP8=", "")
        schemas = {}
    status, result = send(cluster, name, [{"key": key, "value": value}, {"key": key, "value": None}], kind, **schemas)
    assert status == 200, result
    assert result["offsets"] == [{"partition": 0, "offset": offset, "error_code": None, "error": None} for offset in (0, 1)]
    first, second = read_to_end(cluster.client, name)[0]
    assert (second.key(), second.value()) == (first.key(), None)
    if kind in SCHEMAS:
        assert [keys.decode(first.key()), values.decode(first.value())] == ORDERS
        assert [result["key_schema_id"], result["value_schema_id"]] == [schema_id(first.key()), schema_id(first.value())]
        assert values.registry.get_latest_version(f"{name}-value").schema_id == result["value_schema_id"]
        stored = keys.encode(ORDERS[0]) + values.encode(ORDERS[1])
    else:
        decode = json.loads if kind == "json" else lambda data: base64.b64encode(data).decode()
        assert [decode(first.key()), decode(first.value())] == [key, value]
        stored = [json.dumps(each, indent=1) if kind == "json" else base64.b64decode(each) for each in (key, value)]
    produce(cluster.client, name, [{"key": stored[0], "value": stored[1]}])
    instance = Instance(cluster, {"format": kind}, node=2).subscribe(name)
    assert instance.records(3, more_headers={"Accept": media_type(kind)}) == [
        {"topic": name, "key": key, "value": each, "partition": 0, "offset": offset}
        for offset, each in enumerate([value, None, value])]
    other = media_type("json" if kind == "binary" else "binary")
    assert code(instance.call("GET", "records", more_headers={"Accept": other})) == (406, 40601)
    instance.delete()


def test_a_protobuf_record_has_its_default_values(cluster):
    name = topic(cluster)
    schema = """syntax = "proto3";
        message Stock { enum State { NEW = 0; } int32 count = 1; bool sold = 2; repeated string tags = 3; State state = 4; }"""
    assert send(cluster, name, [{"value": {}}], "protobuf", value_schema=schema)[0] == 200
    instance = Instance(cluster, {"format": "protobuf"}).post("assignments", listed(name, 0))
    assert instance.values(1) == [{"count": 0, "sold": False, "tags": [], "state": "NEW"}]
    instance.delete()


def test_a_fetch_gathers_its_minimum_from_all_topics_and_a_record_without_room_comes_next(cluster):
    first, second = sorted([topic(cluster), topic(cluster)])
    fill(cluster, first, [1, 2, 3])
    fill(cluster, second, [10 ** 50, 4])
    instance = Instance(cluster, MANUAL | {"fetch.min.bytes": 2}).subscribe(first, second)
    assert [instance.values(1, timeout=60_000, max_bytes=30) for _ in range(3)] == [[1], [10 ** 50], [2, 4]]
    assert instance.post("offsets").committed() == [2, 2]
    instance.delete()


def test_records_go_to_their_partitions_and_a_refused_one_fails_alone(cluster):
    name = topic(cluster, 5, config={"max.message.bytes": "2000"})
    keyed = [{"key": number} for number in range(10)]
    results = send(cluster, name, [*keyed, {"key": 0, "partition": 3}, {"value": "x" * 3000}])[1]["offsets"]
    assert [(each["partition"], each["error_code"]) for each in results] == [
        *(((murmur2(b"%d" % number) & 0x7FFFFFFF) % 5, None) for number in range(10)), (3, None), (None, 1)]
    assert {each["partition"] for each in send(cluster, f"{name}/partitions/4", keyed)[1]["offsets"]} == {4}


def test_a_request_with_a_record_that_does_not_fit_stores_nothing(cluster):
    name, good, avro = topic(cluster), {"value": ORDERS[0]}, {"value_schema": SCHEMAS["avro"]}
    cases = [
        (name, [good, {"value": {"id": "x"}}], "avro", avro, (422, 42203)),
        (name, [good, {"value": {"id": "x"}}], "jsonschema", {"value_schema": SCHEMAS["jsonschema"]}, (409, 40901)),
        (name, [good], "avro", {}, (422, 42202)), (name, [good | {"key": 1}], "avro", avro, (422, 42201)),
        (name, [good], "avro", {"value_schema": "{"}, (422, 42205)),
        (name, [good], "avro", {"value_schema_id": 999_999}, (404, 40403)),
        (name, [{"value": "AA=="}, {"value": "*"}], "binary", {}, (400, 400)), (name, [], "json", {}, (400, 400)),
        (name, [good, good | {"partition": 1}], "json", {}, (404, 40402)),
        (f"{name}/partitions/1", [good], "json", {}, (404, 40402)), ("none", [good], "json", {}, (404, 40401)),
        (name, [good], "json", {"user": "alice"}, (403, 40301))]
    assert [code(send(cluster, path, records, kind, **more)) for path, records, kind, more, _ in cases] == [
        case[-1] for case in cases]
    known = call(cluster, "GET", f"/subjects/{name}-value/versions/1")[1]["id"]
    assert send(cluster, name, [good], "avro", value_schema_id=known)[1]["offsets"][0]["offset"] == 0


def test_an_instance_follows_its_topics_and_its_pattern(cluster):
    first, second, _ = (topic(cluster, name=name) for name in ("fruit-a", "fruit-b", "no-fruit-c"))
    fill(cluster, first, [1, 2])
    fill(cluster, second, [3, 4])
    instance = Instance(cluster).subscribe(second, first)
    assert instance.get("subscription") == {"topics": [first, second]}
    assert instance.values(4, max_bytes=1) == [1, 3, 2, 4], "the topics take turns"
    for tail, body in [("subscription", {"topic_pattern": "fruit-."}), ("assignments", listed(first, 0)), ("subscription", {})]:
        assert code(instance.call("POST", tail, body)) == (409, 40903)
    assert instance.call("DELETE", "subscription") == (204,)
    assert (instance.get("subscription"), instance.partitions(), instance.committed()) == ({"topics": []}, [], [2, 2])
    instance.post("subscription", {"topic_pattern": "fruit-."})
    fill(cluster, topic(cluster, name="fruit-d"), [5])
    assert (instance.values(1), instance.get("subscription")) == ([5], {"topics": [first, second, "fruit-d"]})
    cluster.admin.delete_topics([first])[first].result(60)
    fill(cluster, second, [6])
    assert instance.values(1) == [6]
    instance.delete()


def test_assignments_positions_and_manual_commits(cluster):
    name = topic(cluster, 2)
    fill(cluster, name, range(10), 2)
    instance = Instance(cluster, MANUAL, group="a/b 订单").post("assignments", listed(name, 0))
    assert (instance.values(5), instance.partitions(), instance.committed()) == ([0, 2, 4, 6, 8], [0], [])
    assert instance.post("positions", offsets(name, 3)).values(2) == [6, 8]
    assert instance.post("positions/beginning", listed(name, 0)).values(1, max_bytes=1) == [0]
    assert instance.post("offsets").committed() == [1]
    assert instance.post("offsets", offsets(name, 2)).committed() == [3]
    assert instance.call("GET", "offsets", listed(name, 1)) == (200, {"offsets": []})
    assert instance.post("positions/end", listed(name, 0)).fetch() == []
    assert instance.post("assignments", listed(name, 0, 1)).values(5) == [1, 3, 5, 7, 9]
    assert code(instance.call("POST", "positions", offsets("other", 0))) == (409, 40903)
    assert code(instance.call("POST", "assignments", listed(name, 2))) == (404, 40402)
    instance.delete()
    assert code(instance.call("GET", "records")) == (404, 40403)
    successor = Instance(cluster, MANUAL, instance.group).subscribe(name)
    assert sorted(successor.values(7)) == [1, 3, 5, 6, 7, 8, 9]
    successor.delete()
    assert get(cluster, "group", id=instance.group)["offsets"][0]["committed"] == "3"


@pytest.mark.parametrize("source", ["subscription", "assignments"])
def test_what_a_fetch_has_returned_is_committed_automatically(cluster, source):
    name = topic(cluster)
    produce(cluster.client, name, [json.dumps("x" * 10_000)] * 10)
    instance = Instance(cluster).post(source, {"topics": [name]} if source == "subscription" else listed(name, 0))
    assert [each["offset"] for each in instance.records(1, max_bytes=35_000)] == [0, 1, 2]
    assert [each["offset"] for each in instance.records(1, max_bytes=1)] == [3]
    expected = [4] if source == "subscription" else [3]
    wait_until(lambda: instance.committed() == expected, 20, "the offset is committed", pause=0.2)
    instance.delete()
    assert get(cluster, "group", id=instance.group)["offsets"][0]["committed"] == "4"


@pytest.mark.parametrize("source", ["subscription", "assignments"])
@pytest.mark.parametrize("settings", [MANUAL, {}], ids=["manual", "automatic"])
def test_a_topic_that_is_created_again_is_read_from_its_start(cluster, source, settings):
    name = topic(cluster)
    fill(cluster, name, range(5))
    instance = Instance(cluster, settings).post(source, {"topics": [name]} if source == "subscription" else listed(name, 0))
    assert instance.values(5) == list(range(5))
    create_again(cluster, name, range(100, 108))
    assert instance.values(1, max_bytes=1) == [100]
    instance.delete()


def create_again(cluster, name, numbers):
    cluster.admin.delete_topics([name])[name].result(60)
    wait_until(lambda: call(cluster, "GET", f"/topics/{name}")[0] == 404, 20, "the topic is gone")
    fill(cluster, topic(cluster, name=name), numbers)


@pytest.mark.parametrize("seek", ["positions", "positions/end"])
def test_a_seek_does_not_apply_to_a_topic_that_is_created_again(cluster, seek):
    name = topic(cluster)
    fill(cluster, name, range(5))
    instance = Instance(cluster, MANUAL).post("assignments", listed(name, 0))
    instance.post(seek, offsets(name, 3) if seek == "positions" else listed(name, 0))
    create_again(cluster, name, range(100, 108))
    assert instance.post("offsets").committed() == []
    assert instance.values(1, max_bytes=1) == [100]
    instance.delete()


def test_an_automatic_commit_does_not_reach_a_topic_that_is_created_again(cluster):
    name = topic(cluster)
    fill(cluster, name, range(5))
    instance = Instance(cluster).subscribe(name)
    assert instance.values(5) == list(range(5))
    create_again(cluster, name, range(100, 108))
    instance.delete()
    successor = Instance(cluster, MANUAL, instance.group).post("assignments", listed(name, 0))
    assert successor.values(1, max_bytes=1) == [100]
    successor.delete()


def test_where_an_instance_starts_and_which_transactions_it_sees(cluster):
    name = topic(cluster)
    producer = Producer(cluster.client | {"transactional.id": name})
    producer.init_transactions(60)
    for value, end in [("1", producer.abort_transaction), ("2", producer.commit_transaction)]:
        producer.begin_transaction()
        producer.produce(name, value)
        producer.flush(60)
        end(60)
    usual, committed, latest, none = (Instance(cluster, settings).post("assignments", listed(name, 0)) for settings in [
        {}, {"isolation.level": "read_committed"}, {"auto.offset.reset": "latest"}, {"auto.offset.reset": "none"}])
    assert (usual.values(2), committed.values(1), latest.fetch()) == ([1, 2], [2], [])
    assert code(none.call("GET", "records")) == (409, 40903)
    fill(cluster, name, [3, 4])
    assert latest.values(2) == [3, 4]
    [deletion] = cluster.admin.delete_records([TopicPartition(name, 0, 5)]).values()
    deletion.result(60)
    assert latest.post("positions", offsets(name, 0)).values(1) == [4], "a position moves to the start of the log"


@pytest.mark.parametrize("kind", ["json", "avro"])
def test_a_record_that_does_not_fit_stops_only_its_partition_until_it_is_skipped(cluster, kind):
    name = topic(cluster, 2)
    [good] = Serializers(url_of(cluster.port + MANAGEMENT), kind, name).encode(ORDERS[0]) if kind == "avro" else ["1"]
    produce(cluster.client, name, [good, good * 2 if kind == "avro" else "{", good, {"value": good, "partition": 1}])
    instance = Instance(cluster, {"format": kind}).subscribe(name)
    found = []

    def failure():
        status, body = instance.call("GET", "records", timeout=100)
        found.extend((each["partition"], each["offset"]) for each in body if status == 200)
        return status != 200 and len(found) >= 2 and body

    error = wait_until(failure, 20, "the fetch fails")
    assert (sorted(found), error["error_code"], f"offset 1 of {name}-0" in error["message"]) == ([(0, 0), (1, 0)], 42203, True)
    assert [each["offset"] for each in instance.post("positions", offsets(name, 2)).records(1)] == [2]
    instance.delete()


def test_an_instance_belongs_to_its_user_and_its_broker_and_reads_only_what_acls_allow(cluster):
    shown, hidden = topic(cluster, name="acl-shown"), topic(cluster, name="acl-hidden")
    fill(cluster, shown, [1])
    fill(cluster, hidden, [2])
    assert call(cluster, "POST", "/consumers/shared", {}, "alice")[0] == 403
    allow(cluster, ResourceType.TOPIC, shown, AclOperation.READ)
    allow(cluster, ResourceType.GROUP, "shared", AclOperation.READ)
    for node in range(3):
        wait_until(lambda node=node: call(cluster, "POST", "/consumers/shared", {}, "alice", node)[0] == 200, 20, "the ACLs apply")
    admin = Instance(cluster, {"name": "one"}, "shared")
    assert code(call(cluster, "POST", "/consumers/shared", {"name": "one"})) == (409, 40902)
    assert [code(call(cluster, method, admin.path + tail, user=user, node=node)) for method, tail, user, node in [
        ("GET", "/records", "alice", 0), ("DELETE", "", "alice", 0), ("GET", "/records", "admin", 1)]] == [(404, 40403)] * 3
    alice = Instance(cluster, {"name": "one"}, "shared", user="alice")
    assert [alice.call("POST", tail, body)[0] for tail, body in [
        ("subscription", {"topics": [hidden]}), ("assignments", listed(hidden, 0)), ("offsets", offsets(hidden, 0))]] == [403] * 3
    assert alice.post("subscription", {"topic_pattern": "acl-.*"}).values(1) == [1]
    assert alice.get("subscription") == {"topics": [shown]}
    allow(cluster, ResourceType.TOPIC, hidden, AclOperation.DESCRIBE)
    alice.call("DELETE", "subscription")
    wait_until(lambda: alice.call("POST", "assignments", listed(hidden, 0))[0] == 204, 20, "the ACL applies")
    assert alice.call("GET", "records")[0] == 403
    alice.delete()
    admin.delete()


@pytest.mark.long
@pytest.mark.parametrize("settings", [{}, MANUAL], ids=["automatic", "manual"])
def test_instances_and_librdkafka_share_a_group_and_lose_no_record(cluster, settings):
    name, seen, written, instances = topic(cluster, 6), set(), [], []
    producer = Producer(cluster.client)

    def run_until(shares, consumer=None):
        """Writes and reads until the members have these numbers of partitions."""
        def is_balanced():
            written.append(len(written))
            producer.produce(name, str(written[-1]), partition=written[-1] % 6)
            for instance in instances:
                seen.update(each["value"] for each in instance.fetch(timeout=50))
                assert not settings or instance.call("POST", "offsets")[0] in (200, 409)
            owned = [instance.partitions() for instance in instances]
            if consumer:
                seen.update(int(each.value()) for each in consumer.consume(100, 0.05) if not each.error())
                owned.append([each.partition for each in consumer.assignment()])
            return [len(each) for each in owned] == shares and len(set().union(*owned)) == 6

        wait_until(is_balanced, 30, f"the members have {shares} partitions")

    for node, shares in enumerate([[6], [3, 3]]):
        instances.append(Instance(cluster, settings, name, node).subscribe(name))
        run_until(shares)
    with contextlib.closing(Consumer(cluster.client | {"group.id": name, "auto.offset.reset": "earliest"})) as consumer:
        consumer.subscribe([name])
        run_until([2, 2, 2], consumer)
        instances.pop(0).delete()
        run_until([3, 3], consumer)
    run_until([6])
    assert producer.flush(60) == 0
    wait_until(lambda: seen.update(each["value"] for each in instances[0].fetch()) or seen == set(written), 20, "all are read")
    instances[0].delete()


@pytest.mark.long
def test_idle_instances_expire_and_leave_their_group_and_their_number_is_limited(apus, request):
    limits = ["apus.rest.consumer.idle.ms=4000", "apus.rest.consumer.instances.max=4"]
    with started(Cluster, apus, request, "PLAINTEXT", limits) as cluster:
        name = topic(cluster)
        fill(cluster, name, [1])
        idle = Instance(cluster).subscribe(name)
        assert idle.values(1) == [1]
        busy = Instance(cluster)
        assert call(cluster, "POST", "/consumers/more", {})[0] == 429
        assert busy.fetch(timeout=6000) == []
        wait_until(lambda: busy.fetch() or not get(cluster, "group", id=idle.group)["members"], 20, "the member has left")
        assert code(idle.call("GET", "records")) == (404, 40403)
        assert Instance(cluster, group=idle.group).committed() == [1]


@pytest.mark.long
@pytest.mark.parametrize("role", ["leader", "coordinator"])
def test_an_instance_reads_on_after_a_broker_is_killed(apus, request, role):
    with started(Cluster, apus, request, "PLAINTEXT") as cluster:
        name = topic(cluster, 3)
        fill(cluster, name, range(30), 3)

        def coordinator(group):
            return cluster.admin.describe_consumer_groups([group], request_timeout=60)[group].result().coordinator.id

        group = next(group for group in "abcdef" if (coordinator(group) == 1) == (role == "coordinator"))
        instance = Instance(cluster, MANUAL, group).subscribe(name)
        seen = set(instance.values(30))
        assert instance.post("offsets").committed() == [10] * 3
        cluster.kill(1)
        records = [{"value": number, "partition": number % 3} for number in range(30, 60)]

        def is_written():
            results = send(cluster, name, records)[1]["offsets"]
            assert {each["error_code"] for each in results} <= {None, 2}, results
            records[:] = [record for record, result in zip(records, results) if result["error_code"]]
            return not records

        wait_until(is_written, 30, "the records are stored")
        wait_until(lambda: seen.update(each["value"] for each in instance.fetch()) or seen == set(range(60)), 30, "all are read")
        ends = [call(cluster, "GET", f"/topics/{name}/partitions/{index}/offsets")[1]["end_offset"] for index in range(3)]
        wait_until(lambda: not instance.fetch() and instance.call("POST", "offsets")[0] == 200 and instance.committed() == ends,
                   30, "all is committed")
        instance.delete()


def fetch_at(instance, name, offset):
    """The status and the body of a fetch of one record."""
    instance.post("assignments", listed(name, 0)).post("positions", offsets(name, offset))
    return call(instance.cluster, "GET", f"{instance.path}/records", timeout=20000, max_bytes=1)


@pytest.mark.parametrize("part", ["key", "value"])
def test_message_indexes_that_a_map_may_have_shifted_are_refused(cluster, part):
    name = topic(cluster)
    schema = 'syntax = "proto3"; message A { map<string, string> m = 1; message Paid {} message Refund {} }'
    post(cluster, name, *({part: {"type": "PROTOBUF", "schema": schema, "message": message, "data": {}}}
                          for message in ("A.Paid", "A.Refund")))
    instance = Instance(cluster, {"format": "protobuf"})
    assert fetch_at(instance, name, 0)[0] == 200
    answer = fetch_at(instance, name, 1)
    assert code(answer) == (422, 42203) and "Paid" in answer[1]["message"]
    instance.delete()


def test_an_id_of_two_contexts_is_refused(cluster):
    name = topic(cluster)
    known = register(cluster, f":.a{name}:{name}-shop.Order", avro_record({"name": "quantity", "type": "long"}))
    register_as(cluster, f":.b{name}:{name}-shop.Order", avro_record({"name": "price", "type": "long"}), known)
    produce(cluster.client, name, [struct.pack(">bib", 0, known, 14)])
    instance = Instance(cluster, {"format": "avro"})
    wait_until(lambda: fetch_at(instance, name, 0)[0] != 200, 20, "the broker knows the second context")
    answer = fetch_at(instance, name, 0)
    assert code(answer) == (422, 42203) and f"'.b{name}'" in answer[1]["message"]
    instance.delete()
