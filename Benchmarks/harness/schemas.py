"""The schema registry: reads, growth, searches by field, and validation at produce. Each result is a ratio."""

import contextlib
import http.client
import itertools
import json
import random
import statistics
import struct
import time
import urllib.parse
from collections.abc import Callable, Iterator
from functools import partial
from typing import Any, NamedTuple

from confluent_kafka import KafkaError, Message, Producer

from . import traffic
from .cluster import NODES, Cluster, free_ports, touch_memory
from .http_records import Say, ask, connect, seconds
from .plan import Plan

Make = Callable[..., Cluster]


class Load(NamedTuple):
    #: The pairs of periods.
    pairs: int
    #: The reads in one period. It has a 50th as many registrations.
    reads: int
    #: The versions of the large registry. The small one has a hundredth.
    versions: int
    #: The records of one search, and of one period of producing.
    records: int


LOADS = {"quick": Load(2, 100, 2000, 3000), "short": Load(8, 500, 50_000, 250_000), "full": Load(20, 500, 50_000, 500_000)}
PARTITIONS = 6
#: The versions of an imported subject, and of one request that imports.
SUBJECT_VERSIONS, IMPORTED = 10, 1000
ORDER = {"type": "record", "name": "Order", "fields": [
    {"name": "id", "type": "long"}, {"name": "note", "type": "string"},
    {"name": "items", "type": {"type": "array", "items": {"type": "record", "name": "Item", "fields": [
        {"name": "sku", "type": "string"}, {"name": "count", "type": "int"}]}}},
    {"name": "customer", "type": {"type": "record", "name": "Customer", "fields": [
        {"name": "name", "type": "string"}, {"name": "id", "type": "long"}]}}]}


class Registry(NamedTuple):
    cluster: Cluster
    #: The ports of the management API and of `/health`, for each node.
    ports: list[int]
    health_ports: list[int]


@contextlib.contextmanager
def started(make: Make, name: str = "") -> Iterator[Registry]:
    """A cluster whose registry has a leader. Clusters that run at the same time need different names."""
    cluster = make(extra="apus.schema.registry.enable=true")
    cluster.directory = cluster.directory.with_name(cluster.directory.name + name)
    with cluster:
        cluster.format()
        ports = free_ports(2 * NODES)
        for node in range(NODES):
            with (cluster.directory / str(node) / "server.properties").open("a") as file:
                file.write(f"apus.management.listeners=PLAINTEXT://127.0.0.1:{ports[node]}\n"
                           f"apus.http.listener=127.0.0.1:{ports[NODES + node]}\n")
        cluster.start()
        for port in ports[:NODES]:
            await_registry(port)
        yield Registry(cluster, ports[:NODES], ports[NODES:])


def await_registry(port: int) -> None:
    end = time.monotonic() + 60
    while True:
        try:
            with connect(port) as connection:
                ask(connection, "/subjects")
            return
        except (OSError, RuntimeError):
            if time.monotonic() > end:
                raise
            time.sleep(0.1)


def alternate(pairs: int, base: Callable[[], float], other: Callable[[], float]) -> tuple[float, float]:
    """The median results of both, after a period of each as warm-up. The first of a pair alternates, against drift."""
    works = (base, other)
    results: tuple[list[float], list[float]] = ([], [])
    for side in ([0, 1, 1, 0] * (pairs + 1))[:2 * pairs + 2]:
        results[side].append(works[side]())
    return statistics.median(results[0][1:]), statistics.median(results[1][1:])


def request_time(connection: http.client.HTTPConnection, requests: list[tuple[str, bytes | None]]) -> float:
    """The median in microseconds."""
    return statistics.median(seconds(partial(ask, connection, path, body)) for path, body in requests) * 1e6


def registration(schema: dict[str, Any]) -> bytes:
    return json.dumps({"schema": json.dumps(schema)}).encode()


def register_order(port: int, topic: str) -> int:
    with connect(port) as connection:
        return int(json.loads(ask(connection, f"/subjects/{topic}-value/versions", registration(ORDER)))["id"])


def read_by_id(make: Make, kind: str, plan: Plan, say: Say) -> dict[str, float]:
    load = LOADS[plan.size]
    with started(make) as registry, connect(registry.ports[0]) as api, connect(registry.health_ports[0]) as monitoring:
        path = f"/schemas/ids/{register_order(registry.ports[0], 'orders')}"
        health, read = alternate(5 * load.pairs, lambda: request_time(monitoring, [("/health", None)] * load.reads),
                                 lambda: request_time(api, [(path, None)] * load.reads))
    say(f"{kind}: /health takes {health:.0f} us, a schema by id {read:.0f} us")
    return {"schema-read": read / health}


def numbered(number: int) -> dict[str, Any]:
    """Schemas that differ and are compatible with each other."""
    return ORDER | {"fields": [*ORDER["fields"], {"name": f"extra{number}", "type": "int", "default": 0}]}


class FilledRegistry:
    """A registry with imported versions, and a connection to its leader, so that no request is passed on."""

    def __init__(self, stack: contextlib.ExitStack, make: Make, versions: int) -> None:
        registry = stack.enter_context(started(make, f"-{versions}"))
        topic = traffic.await_full(registry.cluster, ["__apus_schemas"]).topics["__apus_schemas"]
        self.port, self.versions = registry.ports[topic.partitions[0].leader], versions
        self.random, self.numbers = random.Random(0), itertools.count(versions)
        with connect(self.port) as connection:
            for first in range(0, versions, IMPORTED):
                entries = [{"subject": f"subject-{index // SUBJECT_VERSIONS}", "version": index % SUBJECT_VERSIONS + 1,
                            "id": index + 1, "schema": json.dumps(numbered(index))}
                           for index in range(first, min(versions, first + IMPORTED))]
                ask(connection, "/apus/v1/schemas/import", json.dumps({"versions": entries}).encode())

    def _subject(self) -> str:
        return f"/subjects/subject-{self.random.randrange(self.versions // SUBJECT_VERSIONS)}"

    def register(self, count: int) -> float:
        with connect(self.port) as connection:
            return request_time(connection, [(f"{self._subject()}/versions", registration(numbered(next(self.numbers))))
                                             for _ in range(count)])

    def read(self, count: int) -> float:
        """The time of a read by id and of a read of a latest version, together."""
        with connect(self.port) as connection:
            ids = [self.random.randint(1, self.versions) for _ in range(count // 2)]
            return (request_time(connection, [(f"/schemas/ids/{each}", None) for each in ids])
                    + request_time(connection, [(f"{self._subject()}/versions/latest", None) for _ in ids]))


def growth(make: Make, kind: str, plan: Plan, say: Say) -> dict[str, float]:
    load = LOADS[plan.size]
    with contextlib.ExitStack() as stack:
        small, large = (FilledRegistry(stack, make, versions) for versions in (load.versions // 100, load.versions))
        reads = alternate(load.pairs, partial(small.read, load.reads), partial(large.read, load.reads))
        writes = alternate(load.pairs, partial(small.register, load.reads // 50), partial(large.register, load.reads // 50))
    say(f"{kind}: with {small.versions} and {large.versions} versions: two reads {reads[0]:.0f} and {reads[1]:.0f} us, "
        f"a registration {writes[0]:.0f} and {writes[1]:.0f} us")
    return {"schema-growth-register": writes[1] / writes[0], "schema-growth-read": reads[1] / reads[0]}


def avro_long(number: int) -> bytes:
    """Of a number that is not negative."""
    rest, output = number << 1, bytearray()
    while rest > 127:
        output.append(rest & 127 | 128)
        rest >>= 7
    return bytes([*output, rest])


def avro_string(text: str) -> bytes:
    return avro_long(len(text)) + text.encode()


def orders(schema_id: int) -> list[bytes]:
    """1,000 records of `ORDER` with ten items and about 1,000 bytes each."""
    items = avro_long(10) + b"".join(avro_string(f"article-{index}") + avro_long(index) for index in range(10)) + b"\0"
    note = avro_string(("Please leave the parcel at the door. " * 30)[:865])
    return [struct.pack(">bi", 0, schema_id) + avro_long(index) + note + items + avro_string(f"customer-{index}")
            + avro_long(index) for index in range(1000)]


def produce(cluster: Cluster, topic: str, values: list[bytes], count: int) -> None:
    """Writes the values in turn, uncompressed, in batches of up to 1 MB."""
    failures: list[KafkaError] = []

    def failed(error: KafkaError, _: Message) -> None:
        failures.append(error)

    producer = Producer({**cluster.client, "acks": "all", "batch.size": 1_000_000, "linger.ms": 50, "log_level": 0,
                         "delivery.report.only.error": True, "on_delivery": failed})
    for run in range(count // len(values)):
        while len(producer) > 50_000:
            producer.poll(0.005)
        for value in values:
            producer.produce(topic, value, partition=run % PARTITIONS)
    if producer.flush(120) or failures:
        raise RuntimeError(f"{topic}: {len(producer)} records are unanswered, {len(failures)} failed: {failures[:1]}")


def search(port: int, topic: str, **query: str) -> int:
    """Scans a topic to its end, and returns the number of matches."""
    with connect(port) as connection:
        count = 0
        while True:
            page = json.loads(ask(connection, f"/apus/v1/records?topic={topic}&{urllib.parse.urlencode(query)}"))
            count += len(page["records"])
            if page["done"]:
                return count
            query["cursor"] = page["cursor"]


def search_by_field(make: Make, kind: str, plan: Plan, say: Say) -> dict[str, float]:
    load = LOADS[plan.size]
    with started(make) as (cluster, [port, *_], _):
        values = orders(register_order(port, "avro"))
        # These name no schema, so a search for text does not decode them.
        for topic, records in [("avro", values), ("plain", [b"x" + each[1:] for each in values])]:
            traffic.create_topic(cluster, topic, PARTITIONS)
            produce(cluster, topic, records, load.records)
        if (found := search(port, "avro", where="customer.id == 42")) != load.records // len(values):
            raise RuntimeError(f"a search by field found {found} records")
        text, field = alternate(load.pairs, lambda: seconds(lambda: search(port, "plain", text="customer-4711")),
                                lambda: seconds(lambda: search(port, "avro", where="customer.id == 4711")))
    say(f"{kind}: records a second: {load.records / text:.0f} for a text, {load.records / field:.0f} by field")
    return {"schema-search": field / text}


def validation(make: Make, kind: str, plan: Plan, say: Say) -> dict[str, float]:
    load = LOADS[plan.size]
    with started(make) as (cluster, [port, *_], _):
        admin, names = traffic.admin(cluster), (f"orders-{number}" for number in itertools.count())

        def cost(is_validated: bool) -> float:
            """CPU seconds for a GB. Each period has its own topic, so that the disk does not fill up."""
            topic = next(names)
            config = {"confluent.value.schema.validation": str(is_validated).lower()}
            traffic.create_topic(cluster, topic, PARTITIONS, config=config | {"file.delete.delay.ms": "0"})
            values = orders(register_order(port, topic))
            gigabytes = load.records * len(values[0]) / 1e9
            touch_memory(cluster.directory, 4 * gigabytes)
            before = cluster.cpu_seconds()
            produce(cluster, topic, values, load.records)
            busy = float(cluster.cpu_seconds() - before)
            admin.delete_topics([topic])[topic].result(60)
            # The deletion must not count for the next period.
            time.sleep(0.5)
            return busy / gigabytes

        plain, validated = alternate(load.pairs, partial(cost, False), partial(cost, True))
    say(f"{kind}: produce takes {plain:.2f} CPU s/GB without validation, and {validated:.2f} with it")
    return {"schema-validation": validated / plain}


MEASUREMENTS = {"schema-read": read_by_id, "schema-growth": growth, "schema-search": search_by_field,
                "schema-validation": validation}
