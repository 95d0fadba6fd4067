"""Measurements of what Kafka lacks. The other side is the nearest way to do the same."""

import contextlib
import functools
import http.client
import json
import random
import resource
import struct
import time
from typing import Any

from confluent_kafka.admin import AlterConfigOpType, ConfigEntry, ConfigResource

from . import loads, nodes, records, topics, wire
from .cluster import APUS, HOST, NODES, TIMEOUT_SECONDS, Cluster, wait_until
from .records import GB, MB
from .rounds import Figures, Meter, Session, Sides

#: The fields of an order, with their types in Avro.
FIELDS = {"id": "long", "customer": "long", "at": "long", "count": "long", "price": "double", "tax": "double",
          "session": "string", "email": "string", "country": "string", "article": "string", "note": "string"}
SCHEMAS = {
    "AVRO": json.dumps({"type": "record", "name": "Order",
                        "fields": [{"name": name, "type": kind} for name, kind in FIELDS.items()]}),
    "PROTOBUF": 'syntax = "proto3"; message Order {' + "".join(
        f"{kind.replace('long', 'int64')} {name} = {number};"
        for number, (name, kind) in enumerate(FIELDS.items(), 1)) + "}"}
WORDS = ["please", "leave", "parcel", "door", "ring", "twice", "gift", "wrap", "fragile", "evening", "back", "thanks"]

Order = list[int | float | str]


def start_cluster(session: Session) -> None:
    store = session.folder / f"store-{next(topics.NUMBERS)}"
    store.mkdir()
    session.start(properties=["apus.schema.registry.enable=true", f"apus.cloud.store={store}"], has_api=True)


def connect(port: int) -> contextlib.closing[http.client.HTTPConnection]:
    return contextlib.closing(http.client.HTTPConnection(HOST, port, timeout=TIMEOUT_SECONDS))


def call(connection: http.client.HTTPConnection, path: str, body: bytes | None = None) -> Any:
    connection.request("POST" if body else "GET", path, body, {"Content-Type": "application/json"})
    response = connection.getresponse()
    content = response.read()
    if response.status >= 300:
        raise wire.RequestError(f"{path}: {response.status} {content[:500]!r}")
    return json.loads(content)


def http_record(session: Session) -> Sides:
    """The topic has one replica and no flushes, which would add the same to both sides."""
    [cluster], count = session.clusters, session.size(5000, 100)
    topic = topics.create(cluster, 1, {"min.insync.replicas": "1", "apus.durability": "memory"}, replicas=1)
    path = f"/v3/clusters/{cluster.admin.list_topics(timeout=TIMEOUT_SECONDS).cluster_id}/topics/{topic.name}/records"

    def over_http() -> Figures:
        body = json.dumps({"value": {"type": "STRING", "data": "x" * 100}}).encode()
        with connect(cluster.api_ports[cluster.ports.index(topic.leaders[0])]) as connection:
            meter = Meter(cluster)
            for _ in range(count):
                if (result := call(connection, path, body))["error_code"] != 200:
                    raise RuntimeError(f"a record failed: {result}")
            return {"cpu": meter.cpu_seconds() / count * 1e6}

    def natively() -> Figures:
        request = wire.produce(topic.name, [0], wire.random_batch(1, 100))
        with topic.connect(0) as connection:
            meter = Meter(cluster)
            for _ in range(count):
                wire.base_offsets(connection.ask(request))
            return {"cpu": meter.cpu_seconds() / count * 1e6}

    return {APUS: over_http, "a Produce request": natively}


def orders(count: int) -> list[Order]:
    """They have about 200 bytes each."""
    source, found = random.Random(0), list[Order]()
    for number in range(1, count + 1):
        customer, price = source.randrange(1, 100_000), source.randrange(1, 100_000) / 100
        found.append([number, customer, 1_700_000_000_000_000 + 997 * number, source.randrange(1, 9), price,
                      round(price / 5, 2), source.randbytes(16).hex(), f"customer{customer}@example.com",
                      source.choice(["DE", "FR", "JP", "US"]), f"article-{source.randrange(5000)}",
                      " ".join(source.choices(WORDS, k=14))])
    return found


def avro(order: Order) -> bytes:
    def encoded(value: float | str) -> bytes:
        if isinstance(value, str):
            return wire.varint(len(value)) + value.encode()
        return wire.varint(value) if isinstance(value, int) else struct.pack("<d", value)

    return b"".join(map(encoded, order))


def protobuf(order: Order) -> bytes:
    def encoded(number: int, value: float | str) -> bytes:
        if isinstance(value, str):
            return bytes([number << 3 | 2]) + wire.unsigned_varint(len(value)) + value.encode()
        if isinstance(value, int):
            return bytes([number << 3]) + wire.unsigned_varint(value)
        return struct.pack("<Bd", number << 3 | 1, value)

    # The first byte selects the first message of the schema.
    return b"\0" + b"".join(encoded(number, value) for number, value in enumerate(order, 1))


@functools.cache
def schema_batches(schema_id: int, payloads: tuple[bytes, ...]) -> list[wire.Batch]:
    prefix = struct.pack(">bi", 0, schema_id)
    return [wire.batch([prefix + payload for payload in payloads[first:first + 2000]])
            for first in range(0, len(payloads), 2000)]


def filled_topic(cluster: Cluster, kind: str, payloads: tuple[bytes, ...]) -> str:
    """A new topic with a schema of this kind, whose one partition has exactly these records."""
    name, ids = f"orders{next(topics.NUMBERS)}", []
    body = json.dumps({"schemaType": kind, "schema": SCHEMAS[kind]}).encode()

    def is_registered() -> bool:
        with contextlib.suppress(wire.RequestError), connect(cluster.api_ports[0]) as connection:
            ids.append(call(connection, f"/subjects/{name}-value/versions", body)["id"])
        return bool(ids)

    wait_until(is_registered, "the registry takes a schema")
    first, *others = schema_batches(ids[0], payloads)
    with topics.create(cluster, 1, name=name, first=first).connect(0) as connection:
        for batch in others:
            wire.base_offsets(connection.ask(wire.produce(name, [0], batch)))
    return name


def decoding(session: Session) -> Sides:
    """The CPU is that of `apus consume`, in microseconds for each record."""
    [cluster], values = session.clusters, orders(session.size(100_000, 3000))

    def cost(topic: str, lines: int, *options: str) -> float:
        before = resource.getrusage(resource.RUSAGE_CHILDREN)
        output = cluster.run("consume", "-t", topic, "--from-beginning", "-e", "-b", cluster.bootstrap, *options)
        after = resource.getrusage(resource.RUSAGE_CHILDREN)
        if output.count('"email"') != lines:
            raise RuntimeError(f"{options[0]} does not print {lines} orders: {output[:500]!r}")
        return (after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime) / len(values) * 1e6

    def turn(topic: str) -> Figures:
        return {"decode": cost(topic, len(values), "--decode"), "where": cost(topic, 1, "--where", "id == 42")}

    return {APUS: functools.partial(turn, filled_topic(cluster, "PROTOBUF", tuple(map(protobuf, values)))),
            "Avro": functools.partial(turn, filled_topic(cluster, "AVRO", tuple(map(avro, values))))}


def table(session: Session) -> Sides:
    """PyArrow's side decodes from memory with pyruhvro, gets Kafka's columns ready-made, and writes to memory."""
    # The tests of the harness run without these large packages.
    import pyarrow
    import pyarrow.parquet
    import pyruhvro

    [cluster], payloads = session.clusters, tuple(map(avro, orders(session.size(400_000, 3000))))
    gigabytes, count = sum(map(len, payloads)) / GB, len(payloads)
    configs = {"apus.table": "append", "apus.table.lag.ms": "1000"}
    columns = {"partition": pyarrow.array([0] * count, pyarrow.int32()), "offset": pyarrow.array(range(count)),
               "timestamp": pyarrow.array([time.time_ns() // 1000] * count, pyarrow.timestamp("us")),
               "key": pyarrow.nulls(count, pyarrow.binary())}

    def translate() -> Figures:
        name = filled_topic(cluster, "AVRO", payloads)

        def has_all_rows() -> bool:
            with contextlib.suppress(wire.RequestError), connect(cluster.api_ports[0]) as connection:
                snapshots = call(connection, f"/iceberg/v1/namespaces/topics/tables/{name}")["metadata"]["snapshots"]
                return any(int(snapshot["summary"]["total-records"]) == count for snapshot in snapshots)
            return False

        entries = [ConfigEntry(*config, incremental_operation=AlterConfigOpType.SET) for config in configs.items()]
        topic = ConfigResource("topic", name, incremental_configs=entries)
        meter = Meter(cluster)
        cluster.admin.incremental_alter_configs([topic])[topic].result(TIMEOUT_SECONDS)
        wait_until(has_all_rows, f"the table of {name} has {count} rows", 0.1)
        found = {"cpu": meter.cpu_seconds() / gigabytes}
        topics.delete(cluster, name)
        return found

    def with_pyarrow() -> Figures:
        values, begin = list(payloads), time.process_time()
        decoded = pyruhvro.deserialize_array(values, SCHEMAS["AVRO"])
        rows = pyarrow.table([*columns.values(), *decoded.columns], [*columns, *decoded.column_names])
        pyarrow.parquet.write_table(rows, pyarrow.BufferOutputStream(), compression="zstd", compression_level=1,
                                    write_page_checksum=True)
        return {"cpu": (time.process_time() - begin) / gigabytes}

    return {APUS: translate, "PyArrow": with_pyarrow}


def quotas(session: Session) -> Sides:
    """Each turn changes the same quotas. The other side sends one request for each."""
    [cluster], users = session.clusters, [f"user-{index}" for index in range(session.size(1000, 20))]
    file = cluster.directory / "quotas.yaml"

    def apply() -> Figures:
        rate = MB + next(topics.NUMBERS)
        file.write_text("".join(f"---\nkind: Quota\nuser: {user}\nconsumer_byte_rate: {rate}\n" for user in users))
        begin = time.monotonic()
        cluster.run("apply", str(file), "-b", cluster.bootstrap)
        return {"time": time.monotonic() - begin}

    def request() -> Figures:
        change = wire.array([wire.text("consumer_byte_rate") + struct.pack(">d?", MB + next(topics.NUMBERS), False)])
        begin = time.monotonic()
        with wire.Connection(cluster.ports[0]) as connection:
            for user in users:
                body = wire.array([wire.array([wire.text("user") + wire.text(user)]) + change]) + b"\0"
                response = connection.ask(wire.request(wire.ALTER_CLIENT_QUOTAS, 0, body))
                wire.check("AlterClientQuotas", struct.unpack_from(">h", response, 8)[0])
        return {"time": time.monotonic() - begin}

    return {APUS: apply, "a request for each": request}


class Mirror:
    """Two new clusters. The target copies the topics of the source that match a pattern."""

    def __init__(self, session: Session, pattern: str) -> None:
        self.source = session.start()
        (self.source.directory / "source.properties").write_text(f"bootstrap.servers={self.source.bootstrap}\n")
        self.target = session.start(properties=[f"apus.mirror.credentials.dir={self.source.directory}"])
        self.run("create", "--source", "source.properties", "--topics", pattern)

    def run(self, command: str, *options: str) -> str:
        return self.target.run("mirror", command, "bench", *options, "-b", self.target.bootstrap)

    def await_copy(self, topic_count: int) -> None:
        def is_complete() -> bool:
            status = json.loads(self.run("status", "--json"))
            states = [topic["state"] for topic in status["topics"]]
            return status["lag_records"] == "0" and states == ["mirroring"] * topic_count

        wait_until(is_complete, f"the mirror has copied {topic_count} topics", 1)


def mirror_copy(session: Session) -> Sides:
    """The CPU is that of the target."""
    mirror, batch, size = Mirror(session, "mirrored"), records.large_batch(), session.size(300 * MB, 12 * MB)
    topic = topics.create(mirror.source, name="mirrored")
    mirror.await_copy(1)
    topics.await_leaders(mirror.target, topic.name)
    count = loads.batch_count(topic, batch, size)

    def copy() -> Figures:
        loads.touch_memory((2 * NODES + 1) * size)
        meter = Meter(mirror.target)
        written = loads.produce(topic, batch, count)
        loads.await_copy(topic, topic._replace(leaders=topics.await_leaders(mirror.target, topic.name)))
        return {"cpu": meter.cpu_seconds() / written * GB}

    return {APUS: copy, "producing": lambda: records.write_once(mirror.target, batch, size)}


def mirror_idle(session: Session) -> Sides:
    """The CPU is that of the target, for two of the intervals in which a mirror compares the clusters."""
    mirror, count = Mirror(session, "many-.*"), session.size(5000, 20)
    topics.create_many(mirror.source, count)
    mirror.await_copy(count)
    is_paused = False

    def turn(must_pause: bool) -> Figures:
        nonlocal is_paused
        if must_pause != is_paused:
            mirror.run("pause" if must_pause else "resume")
            is_paused = must_pause
        if not is_paused:
            # A mirror that has failed would cost little.
            mirror.await_copy(count)
        time.sleep(session.size(3, 0))
        return nodes.rest(session, mirror.target, 10)

    return {APUS: functools.partial(turn, False), "a paused mirror": functools.partial(turn, True)}
