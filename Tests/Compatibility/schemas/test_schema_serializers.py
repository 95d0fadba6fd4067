"""The serializers of confluent-kafka with the schema registry, and the validation of what they produce."""

import base64
import concurrent.futures
import contextlib
import importlib
import itertools
import struct
import sys
import threading
import uuid

import grpc_tools.protoc
import httpx
import pytest
from cluster import PATIENCE, wait_until
from command_line import Shell
from confluent_kafka import KafkaError, KafkaException, Producer
from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient, header_schema_id_serializer
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.error import SchemaRegistryError
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf.descriptor_pb2 import FileDescriptorProto
from records import deliver, produce, read_to_end
from registries import Registry, avro, compact, framed, fresh, new_topic, protobuf, referring, registry_cluster
from secured import SECRETS

pytestmark = pytest.mark.http

INVALID = KafkaError.INVALID_RECORD
VALIDATED = {"confluent.value.schema.validation": "true"}
STRATEGIES = "io.confluent.kafka.serializers.subject."
PROTOS = {
    "shop/money.proto": 'syntax = "proto3"; package shop; message Money { int64 cents = 1; }',
    "shop/order.proto": """syntax = "proto3"; package shop;
        import "shop/money.proto"; import "google/protobuf/struct.proto";
        message First { string note = 1; }
        message Order {
            map<string, int32> counts = 1;
            enum State { OPEN = 0; PAID = 1; }
            message Line { Money price = 1; optional State state = 2; }
            repeated Line lines = 2;
            google.protobuf.Struct extra = 3;
        }"""}


@pytest.fixture(scope="module")
def cluster(apus, request):
    with registry_cluster(apus, request) as cluster:
        yield cluster


@pytest.fixture
def own_cluster(apus, request):
    with registry_cluster(apus, request, ["broker.session.timeout.ms=3000", "broker.heartbeat.interval.ms=500"]) as cluster:
        yield cluster


@pytest.fixture(scope="module")
def shop(tmp_path_factory):
    """The module that protoc generates for shop/order.proto."""
    folder = tmp_path_factory.mktemp("protos")
    (folder / "shop").mkdir()
    for name, text in PROTOS.items():
        (folder / name).write_text(text)
    assert grpc_tools.protoc.main(["protoc", f"-I{folder}", f"-I{grpc_tools.__path__[0]}/_proto", f"--python_out={folder}", *PROTOS]) == 0
    sys.path.append(str(folder))
    yield importlib.import_module("shop.order_pb2")
    sys.path.remove(str(folder))


def client(cluster, *nodes):
    urls = ",".join(Registry(cluster, node=node).url for node in nodes)
    return SchemaRegistryClient({"url": urls, "basic.auth.user.info": f"admin:{SECRETS['admin']}", "timeout": 15 * PATIENCE})


def avro_case(writer, reader, config, _):
    part = "Price"
    writer.register_schema(part, Schema(avro(part, cents="long")["schema"], "AVRO"))
    schema = Schema(avro("Order", price=part, note=(["null", "string"], None))["schema"], "AVRO", [SchemaReference(part, part, 1)])
    return AvroSerializer(writer, schema, conf=config), AvroDeserializer(reader), {"price": {"cents": 2**40}, "note": "订"}


def json_case(writer, reader, config, _):
    part = "price.json"
    writer.register_schema(part, Schema(compact({"type": "integer", "minimum": 0}), "JSON"))
    text = compact({"title": "Order", "type": "object", "properties": {"price": {"$ref": part}}})
    schema = Schema(text, "JSON", [SchemaReference(part, part, 1)])
    return JSONSerializer(schema, writer, conf=config), JSONDeserializer(None, schema_registry_client=reader), {"price": 5}


def protobuf_case(writer, reader, config, request):
    line = request.getfixturevalue("shop").Order.Line
    return ProtobufSerializer(line, writer, config), ProtobufDeserializer(line, {}, reader), line(price={"cents": 7}, state="PAID")


def top_level_protobuf_case(writer, reader, config, request):
    """With use.latest.version, confluent-kafka finds no nested message."""
    order = request.getfixturevalue("shop").Order
    return ProtobufSerializer(order, writer, config), ProtobufDeserializer(order, {}, reader), order(counts={"a": 1})


@pytest.mark.parametrize("place", ["prefix", "header"])
@pytest.mark.parametrize("case, name", [(avro_case, "Order"), (json_case, "Order"), (protobuf_case, "shop.Order.Line")],
                         ids=["avro", "json", "protobuf"])
def test_a_serializer_registers_on_one_broker_and_a_deserializer_reads_on_another(cluster, request, case, name, place):
    topic = new_topic(cluster, VALIDATED)
    config = {"schema.id.serializer": header_schema_id_serializer} if place == "header" else {}
    serializer, deserializer, value = case(client(cluster, 0), client(cluster, 1), config, request)
    context = SerializationContext(topic, MessageField.VALUE, [])
    record = {"value": serializer(value, context), "headers": context.headers}
    produce(cluster.settings("admin"), topic, [record])
    [message] = read_to_end(cluster.settings("admin"), topic)[0]
    assert [key for key, _ in message.headers() or []] == ["__value_schema_id"] * (place == "header")
    assert deserializer(message.value(), SerializationContext(topic, MessageField.VALUE, message.headers())) == value

    # The name of the record comes from the stored schema and, in Protobuf, from the message indexes.
    named = new_topic(cluster, VALIDATED | {"confluent.value.subject.name.strategy": STRATEGIES + "TopicRecordNameStrategy"})
    producer, registry = Producer(cluster.settings("admin")), Registry(cluster)
    assert deliver(producer, named, [record]) == [INVALID]
    stored = registry.get(f"/subjects/{topic}-value/versions/1")
    registry.register(f"{named}-{name}", {key: stored[key] for key in ("schema", "schemaType", "references") if key in stored})
    assert deliver(producer, named, [record]) == [None]


@pytest.mark.parametrize("lookup", [{}, {"use.latest.version": True}], ids=["lookup", "latest"])
@pytest.mark.parametrize("case", [avro_case, json_case, top_level_protobuf_case], ids=["avro", "json", "protobuf"])
def test_a_serializer_that_may_not_register_finds_the_schema(cluster, request, case, lookup):
    context = SerializationContext(fresh(), MessageField.KEY)
    serializer, _, value = case(client(cluster, 0), client(cluster, 0), {}, request)
    expected = serializer(value, context)
    assert case(client(cluster, 2), client(cluster, 2), {"auto.register.schemas": False} | lookup, request)[0](value, context) == expected


def test_a_proto_file_and_its_descriptor_are_one_schema_when_normalized(cluster, shop):
    registry, subject, money = Registry(cluster), fresh(), fresh()
    registry.register(money, protobuf(PROTOS["shop/money.proto"]))
    text, descriptor = (referring(protobuf(one), "shop/money.proto", money)
                        for one in (PROTOS["shop/order.proto"], base64.b64encode(shop.DESCRIPTOR.serialized_pb).decode()))
    schema_id = registry.register(subject, text, normalize="true")
    assert registry.register(subject, descriptor, normalize="true") == schema_id
    for path in f"/schemas/ids/{schema_id}", f"/subjects/{subject}/versions/latest":
        assert "map<string, int32> counts = 1;" in registry.get(path)["schema"]
        file = FileDescriptorProto.FromString(base64.b64decode(registry.get(path, format="serialized")["schema"]))
        assert [nested.name for nested in file.message_type[1].nested_type] == ["Line", "CountsEntry"]
    for old, new, code in ("string note", "int32 note", 40901), ("shop/money", "shop/none", 42201), ("string note", "bytes text", 200):
        assert registry.attempt(subject, text | {"schema": text["schema"].replace(old, new)}) == code


def test_each_protobuf_message_of_a_batch_is_validated_by_its_own_name(cluster):
    topic = new_topic(cluster, VALIDATED | {"confluent.value.subject.name.strategy": STRATEGIES + "RecordNameStrategy"})
    schema_id = Registry(cluster).register("p.B.C", protobuf('syntax = "proto3"; package p; message A {} message B { message C {} }'))
    producer, nested = Producer(cluster.settings("admin") | {"linger.ms": 1000}), framed(schema_id, b"\4\2\0")
    assert deliver(producer, topic, [nested]) == [None]
    for indexes in b"\0", b"\2\2", b"\2\1\0", b"\4\2\x7e", b"":
        assert INVALID in deliver(producer, topic, [nested, framed(schema_id, indexes)]), indexes


@pytest.mark.parametrize("field", ["key", "value"])
@pytest.mark.parametrize("strategy, subject", [
    ("TopicName", "{topic}-{field}"), ("RecordName", "shop.{topic}"), ("TopicRecordName", "{topic}-shop.{topic}")])
def test_a_record_must_name_a_schema_of_its_subject(cluster, field, strategy, subject):
    topic = new_topic(cluster, {f"confluent.{field}.schema.validation": "true",
                                f"confluent.{field}.subject.name.strategy": f"{STRATEGIES}{strategy}Strategy"})
    registry, producer = Registry(cluster), Producer(cluster.settings("admin"))
    own = registry("POST", f"/subjects/{subject.format(topic=topic, field=field)}/versions", avro(f"shop.{topic}"))
    foreign = registry("POST", f"/subjects/{fresh()}/versions", avro(f"shop.{topic}", a="int"))

    def header(guid):
        return {f"__{field}_schema_id": b"\1" + uuid.UUID(guid).bytes}

    cases = [(framed(own["id"], b"not checked"), {}, None), (None, {}, None), (b"bare", header(own["guid"]), None),
             (b"", header(own["guid"]), None), (framed(own["id"]), header(foreign["guid"]), INVALID),
             (b"bare", header(str(uuid.UUID(int=1))), INVALID), (b"bare", {f"__{field}_schema_id": b"\1"}, INVALID),
             (framed(foreign["id"]), {}, INVALID), (framed(999_999), {}, INVALID), (framed(-1), {}, INVALID),
             (framed(own["id"])[:4], {}, INVALID), (struct.pack(">bi", 2, own["id"]), {}, INVALID), (b"", {}, INVALID)]
    records = [{"key": b"plain", "value": b"plain", field: data, "headers": headers} for data, headers, _ in cases]
    assert deliver(producer, topic, records, batched=False) == [code for *_, code in cases]
    assert len(read_to_end(cluster.settings("admin"), topic)[0]) == 4


@pytest.mark.parametrize("strategy, subject", [
    ("TopicName", "{topic}-value"), ("RecordName", "shop.{topic}"), ("TopicRecordName", "{topic}-shop.{topic}")])
def test_a_guid_of_another_context_counts_only_for_a_writer_of_the_topic(cluster, strategy, subject):
    topic = new_topic(cluster, VALIDATED | {"confluent.value.subject.name.strategy": f"{STRATEGIES}{strategy}Strategy"})
    alice, context = Registry(cluster, "alice"), f":{fresh('.')}:"
    subject = context + subject.format(topic=topic)

    def allow_writing(prefix):
        Registry(cluster)("POST", "acls", {"acls": [{"principal": "User:alice", "operation": "WRITE", "resource_type": "TOPIC",
                                                     "resource_name": prefix, "pattern_type": "PREFIXED"}]})

    allow_writing(context)
    wait_until(lambda: alice.attempt(subject, avro(f"shop.{topic}")) == 200, 5, "the ACL allows registering")
    guid = uuid.UUID(alice.get(f"/subjects/{subject}/versions/1")["guid"])
    producer, records = Producer(cluster.settings("admin")), [{"value": b"bare", "headers": {"__value_schema_id": b"\1" + guid.bytes}}]
    assert deliver(producer, topic, records) == [INVALID]
    allow_writing(topic)
    wait_until(lambda: deliver(producer, topic, records) == [None], 5, "the writer's subject counts")


@pytest.mark.parametrize("codec", ["none", "gzip", "snappy", "lz4", "zstd"])
def test_one_invalid_record_refuses_its_batch(cluster, codec):
    topic = new_topic(cluster, VALIDATED)
    good = framed(Registry(cluster).register(f"{topic}-value", avro("R")), b"x" * 500)
    producer = Producer(cluster.settings("admin") | {"compression.type": codec, "linger.ms": 10_000})
    assert deliver(producer, topic, [good] * 20) == [None] * 20
    codes = deliver(producer, topic, [good] * 19 + [b"x" * 500])
    assert codes[-1] == INVALID and None not in codes
    assert len(read_to_end(cluster.settings("admin"), topic)[0]) == 20


def test_a_schema_is_valid_as_soon_as_any_broker_has_registered_it(cluster):
    topics = [new_topic(cluster, VALIDATED) for _ in range(3)]
    producer = Producer(cluster.settings("admin") | {"linger.ms": 0, "retries": 0})
    assert [deliver(producer, topic, [None]) for topic in topics] == [[None]] * 3
    for number in range(18):
        topic = topics[number // 6]
        schema_id = Registry(cluster, node=number % 3).register(f"{topic}-value", avro("R", **{fresh(): ("int", 0)}))
        assert deliver(producer, topic, [framed(schema_id)]) == [None]


def test_batches_keep_their_order_while_one_waits_for_the_registry(cluster):
    topic = new_topic(cluster, VALIDATED | {"confluent.value.subject.name.strategy": STRATEGIES + "TopicRecordNameStrategy"})
    ids = [Registry(cluster).register(f"{topic}-R{number}", avro(f"R{number}")) for number in range(10)]
    values = [framed(ids[number // 10], bytes([number])) if number % 2 else None for number in range(100)]
    produce(cluster.settings("admin") | {"batch.num.messages": 1, "linger.ms": 0, "retries": 0}, topic, values)
    assert [message.value() for message in read_to_end(cluster.settings("admin"), topic)[0]] == values


def test_a_transaction_with_an_invalid_record_is_aborted_and_the_next_commits(cluster):
    topic = new_topic(cluster, VALIDATED)
    good = framed(Registry(cluster).register(f"{topic}-value", avro("R")))
    producer = Producer(cluster.settings("admin") | {"transactional.id": topic})
    producer.init_transactions(15 * PATIENCE)
    producer.begin_transaction()
    assert deliver(producer, topic, [good + b"aborted", b"invalid"], batched=False) == [None, INVALID]
    with pytest.raises(KafkaException):
        producer.commit_transaction(15 * PATIENCE)
    producer.abort_transaction(15 * PATIENCE)
    # librdkafka does not reuse the sequence number of the refused record, so its next transaction would fail too.
    producer = Producer(cluster.settings("admin") | {"transactional.id": topic})
    producer.init_transactions(15 * PATIENCE)
    producer.begin_transaction()
    assert deliver(producer, topic, [good]) == [None]
    producer.commit_transaction(15 * PATIENCE)
    wait_until(lambda: [message.value() for message in read_to_end(cluster.settings("admin"), topic)[0]] == [good], 10, "the commit")


def test_the_registrys_topic_is_compacted_and_takes_no_records_of_clients(cluster):
    shell = Shell(cluster.program, "-b", cluster.plain, "--command-config", cluster.client_file())
    assert shell.configs("--topic __apus_schemas")["cleanup.policy"] == "compact"
    assert deliver(Producer(cluster.settings("admin")), "__apus_schemas", [{"key": b"k", "value": b"v"}]) != [None]
    shell.error("configs set --topic __apus_schemas cleanup.policy=delete")


def registry_partition(cluster):
    return cluster.admin.list_topics("__apus_schemas", timeout=15 * PATIENCE).topics["__apus_schemas"].partitions[0]


@pytest.mark.long
def test_no_id_gets_two_schemas_when_the_leader_is_killed(own_cluster):
    cluster, written, stop = own_cluster, [], threading.Event()

    def write(first):
        writer = client(cluster, first, (first + 1) % 3, (first + 2) % 3)
        for number in itertools.takewhile(lambda _: not stop.is_set(), itertools.count()):
            name = f"R{first}_{number}"
            with contextlib.suppress(SchemaRegistryError, httpx.TransportError):
                serializer = AvroSerializer(writer, avro(name, **{name: "int"})["schema"])
                written.append((serializer({name: number}, SerializationContext(name, MessageField.VALUE)), {name: number}))

    def await_more():
        count = len(written) + 20
        wait_until(lambda: len(written) > count, 30, "more schemas are registered")

    def check_reads(node, records):
        deserializer = AvroDeserializer(client(cluster, node))
        assert [deserializer(data) for data, _ in records] == [value for _, value in records]

    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        writers = [pool.submit(write, first) for first in range(3)]
        try:
            for _ in range(2):
                await_more()
                victim, known = registry_partition(cluster).leader, written[-10:]
                check_reads((victim + 1) % 3, known)
                cluster.kill(victim)
                check_reads((victim + 1) % 3, known)
                await_more()
                cluster.start(victim)
                wait_until(lambda: len(registry_partition(cluster).isrs) == 3, 30, "the replicas are in sync", pause=0.2)
        finally:
            stop.set()
    assert [writer.result() for writer in writers] == [None] * 3
    assert len({data[:5] for data, _ in written}) == len(written)
    for node in range(3):
        cluster.kill(node)
    cluster.start()
    for node in range(3):
        Registry(cluster, node=node).await_leader()
        check_reads(node, written[node::3])


@pytest.mark.long
def test_without_a_leader_known_ids_are_read_and_no_id_is_called_unknown(own_cluster):
    cluster = own_cluster
    survivor = (registry_partition(cluster).leader + 1) % 3
    registry = Registry(cluster, node=survivor)
    schema_id = registry.register("orders-value", avro("Order"))
    registry.get(f"/schemas/ids/{schema_id}")
    for node in {0, 1, 2} - {survivor}:
        cluster.kill(node)
    requests = [("GET", f"/schemas/ids/{schema_id}"), ("GET", f"/schemas/ids/{schema_id + 1}"), ("GET", "/subjects"),
                ("POST", "/subjects/new/versions", avro("New"))]
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        assert list(pool.map(lambda request: registry.code(*request), requests)) == [200, 50004, 50004, 50004]
    cluster.start(*{0, 1, 2} - {survivor})
    wait_until(lambda: registry.code(*requests[1]) == 40403, 20, "the leader confirms that the id is unknown")
