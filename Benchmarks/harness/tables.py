"""Iceberg tables: translation against pyruhvro with PyArrow, the effect on producers, freshness and maintenance.

The readers are imported late, so that the harness loads without them. They read the store's directory, and never use S3.
"""

import contextlib
import itertools
import json
import os
import random
import statistics
import struct
import tempfile
import time
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

from confluent_kafka import Producer
from confluent_kafka.admin import AlterConfigOpType, ConfigEntry, ConfigResource

from . import traffic
from .cluster import Cluster
from .figures import p99
from .http_records import Say, ask, connect
from .plan import Plan
from .schemas import PARTITIONS, Make, alternate, avro_long, avro_string, registration, started
from .storage import wait_for


class Load(NamedTuple):
    pairs: int
    #: The records of one translation.
    records: int
    #: The length of a period of producing.
    seconds: int
    commits: int


LOADS = {"quick": Load(1, 30_000, 2, 30), "short": Load(3, 600_000, 10, 1440), "full": Load(7, 600_000, 20, 1440)}
LAG_SECONDS = 2
TABLE = {"apus.table": "append", "apus.table.lag.ms": str(LAG_SECONDS * 1000)}
FIELDS: dict[str, Any] = {
    "id": "long", "customer": "long", "at": {"type": "long", "logicalType": "timestamp-micros"}, "count": "int", "price": "double",
    "tax": "double", "paid": "boolean", "session": "string", "email": "string", "country": "string", "article": "string",
    "note": "string", "coupon": ["null", "string"]}
ORDER = {"type": "record", "name": "Order", "fields": [{"name": name, "type": kind} for name, kind in FIELDS.items()]}
WORDS = ["please", "leave", "parcel", "door", "ring", "twice", "gift", "wrap", "fragile", "evening", "neighbour", "thanks"]


def orders(count: int) -> list[bytes]:
    """Different records of `ORDER`, with about 200 bytes each."""
    draw, found = random.Random(0), []
    for number in range(count):
        customer, price = draw.randrange(100_000), draw.randrange(100_000) / 100
        numbers = [number, customer, 1_700_000_000_000_000 + number * 997, draw.randrange(1, 9)]
        texts = [draw.randbytes(16).hex(), f"customer{customer}@example.com", draw.choice(["DE", "FR", "JP", "US"]),
                 f"article-{draw.randrange(5000)}", " ".join(draw.choices(WORDS, k=14))]
        found.append(b"".join([*map(avro_long, numbers), struct.pack("<dd?", price, round(price / 5, 2), number % 7 > 0),
                               *map(avro_string, texts), b"\0" if number % 5 else b"\2" + avro_string("SPRING")]))
    return found


class Lake:
    def __init__(self, cluster: Cluster, port: int, store: Path) -> None:
        self.cluster, self.port, self.store = cluster, port, store
        self.admin, self.numbers = traffic.admin(cluster), itertools.count()
        self.producer = Producer({**cluster.client, "enable.idempotence": True, "queue.buffering.max.messages": 1_000_000,
                                  "allow.auto.create.topics": False, "log_level": 0})
        self.prefix = b""

    def call(self, path: str, body: bytes | None = None) -> Any:
        with connect(self.port) as connection:
            return json.loads(ask(connection, path, body))

    def topic(self, config: dict[str, str], partitions: int = PARTITIONS) -> str:
        name = f"orders{next(self.numbers)}"
        self.prefix = struct.pack(">bi", 0, self.call(f"/subjects/{name}-value/versions", registration(ORDER))["id"])
        traffic.create_topic(self.cluster, name, partitions, config=config)
        return name

    def write(self, topic: str, payloads: list[bytes], partitions: int = PARTITIONS) -> None:
        for index, payload in enumerate(payloads):
            self.producer.produce(topic, self.prefix + payload, partition=index * partitions // len(payloads))
        if left := self.producer.flush(120):
            raise RuntimeError(f"{left} records for {topic} were not acknowledged")

    def load(self, topic: str) -> Any:
        return self.call(f"/iceberg/v1/namespaces/topics/tables/{topic}")

    def total(self, topic: str, name: str = "records") -> int:
        """A total of the current snapshot; 0 while the catalog does not have the table."""
        try:
            return int(self.load(topic)["metadata"]["snapshots"][-1]["summary"][f"total-{name}"])
        except RuntimeError:
            return 0

    def await_rows(self, topic: str, count: int) -> None:
        wait_for(lambda: self.total(topic) == count, f"the table of {topic} has {count} rows", 0.05)

    def backfill(self, topic: str, count: int) -> None:
        entries = [ConfigEntry(name, value, incremental_operation=AlterConfigOpType.SET) for name, value in TABLE.items()]
        resource = ConfigResource("topic", topic, incremental_configs=entries)
        self.admin.incremental_alter_configs([resource])[resource].result(60)
        self.await_rows(topic, count)

    def delete(self, topic: str) -> None:
        self.admin.delete_topics([topic])[topic].result(60)

    def scan(self, topic: str) -> Any:
        """All rows, through PyIceberg."""
        from pyiceberg.catalog.noop import NoopCatalog
        from pyiceberg.io.pyarrow import PyArrowFileIO
        from pyiceberg.manifest import clear_manifest_cache
        from pyiceberg.table import StaticTable
        from pyiceberg.table.metadata import TableMetadataUtil

        store, table = self.store, self.load(topic)

        class Directory(PyArrowFileIO):
            def new_input(self, location: str) -> Any:
                return super().new_input(str(store / location[location.rindex("tables/"):]))

        clear_manifest_cache()
        metadata = TableMetadataUtil.parse_obj(table["metadata"])
        return StaticTable(("topics", topic), metadata, table["metadata-location"], Directory(), NoopCatalog("apus")).scan().to_arrow()


@contextlib.contextmanager
def running(make: Make) -> Iterator[Lake]:
    with tempfile.TemporaryDirectory(prefix="apus-tables-") as folder:
        store = Path(folder) / "store"
        store.mkdir()
        with started(lambda extra: make(extra=f"{extra}\napus.cloud.store={store}")) as (cluster, [port, *_], _):
            os.environ.update(AWS_EC2_METADATA_DISABLED="true", AWS_REGION="us-east-1",
                              AWS_ENDPOINT_URL=f"http://127.0.0.1:{port}/iceberg/s3/")
            yield Lake(cluster, port, store)


def cpu_seconds(work: Callable[[], object]) -> float:
    begin = time.process_time()
    work()
    return time.process_time() - begin


def baseline(payloads: list[bytes], kafka_columns: Any) -> int:
    """Writes a Parquet file to memory on one thread, and returns its size."""
    import pyarrow
    import pyarrow.parquet
    import pyruhvro

    decoded = pyruhvro.deserialize_array(payloads, json.dumps(ORDER))
    table = pyarrow.table(kafka_columns.columns + decoded.columns, kafka_columns.column_names + decoded.column_names)
    output = pyarrow.BufferOutputStream()
    pyarrow.parquet.write_table(table, output, compression="zstd", compression_level=1, write_page_checksum=True)
    return int(output.tell())


def translation(make: Make, kind: str, plan: Plan, say: Say) -> dict[str, float]:
    load = LOADS[plan.size]
    payloads, ours, theirs = orders(load.records), [], []
    with running(make) as lake:
        for _ in range(load.pairs + 1):
            topic = lake.topic({})
            lake.write(topic, payloads)
            before = lake.cluster.cpu_seconds()
            lake.backfill(topic, len(payloads))
            ours.append(lake.cluster.cpu_seconds() - before)
            size, rows = lake.total(topic, "files-size"), lake.scan(topic).sort_by("id")
            if rows["id"].to_pylist() != list(range(len(payloads))):
                raise RuntimeError("the table does not have the decoded orders")
            lake.delete(topic)
            reference = partial(baseline, payloads, rows.drop_columns(list(FIELDS)))
            theirs.append(cpu_seconds(reference))
    gigabytes = sum(map(len, payloads)) / 1e9
    apus, base = (statistics.median(each[1:]) / gigabytes for each in (ours, theirs))
    say(f"{kind}: translation takes {apus:.1f} CPU s/GB, pyruhvro with PyArrow {base:.1f}")
    return {"table-cpu": apus / base, "table-size": size / reference()}


def producers(make: Make, kind: str, plan: Plan, say: Say) -> dict[str, float]:
    load, found = LOADS[plan.size], {}
    with running(make) as lake:
        def latency(config: dict[str, str], is_down: bool) -> float:
            topic, unmounted = lake.topic(config), lake.store.with_name("unmounted")
            lake.write(topic, [b"first"])
            lake.await_rows(topic, 1 if config else 0)
            if is_down:
                lake.store.rename(unmounted)
            taken = traffic.latencies(lake.cluster, topic, PARTITIONS, load.seconds, rate=2000, warm_up=LAG_SECONDS)
            if is_down:
                unmounted.rename(lake.store)
            lake.delete(topic)
            return p99(taken)

        for name, is_down in ("table-latency", False), ("table-outage", True):
            plain, tabled = alternate(load.pairs, partial(latency, {}, is_down),
                                      partial(latency, TABLE | {"apus.table.values": "bytes"}, is_down))
            say(f"{kind}: {name}: p99 of {plain:.2f} ms without a table, {tabled:.2f} ms with one")
            found[name] = tabled / plain
    return found


def freshness(make: Make, kind: str, plan: Plan, say: Say) -> dict[str, float]:
    payloads = orders(10 * PARTITIONS)
    sent: list[float] = []
    delays: list[float] = []
    with running(make) as lake:
        topic = lake.topic(TABLE)
        lake.write(topic, payloads)
        lake.await_rows(topic, len(payloads))

        def has_enough() -> bool:
            lake.write(topic, payloads)
            sent.append(time.monotonic())
            positions = lake.load(topic)["metadata"]["snapshots"][-1]["summary"]["apus.positions"]
            visible = min(int(each.split(":")[1]) for each in positions.split(",")) // 10 - 1
            delays.extend(time.monotonic() - moment for moment in sent[len(delays):visible])
            return len(delays) >= 100 * LOADS[plan.size].seconds

        wait_for(has_enough, "the records are visible", 0.02)
    delays.sort()
    say(f"{kind}: 99 % of the records are visible after {p99(delays):.2f} s")
    return {"table-visible": p99(delays) / LAG_SECONDS}


def maintenance(make: Make, kind: str, plan: Plan, say: Say) -> dict[str, float]:
    load, step = LOADS[plan.size], 500
    payloads = orders(load.commits * step)
    with running(make) as lake:
        grown = lake.topic(TABLE | {"apus.table.lag.ms": "100"}, 1)
        for start in range(0, len(payloads), step):
            lake.write(grown, payloads[start:start + step], 1)
            lake.await_rows(grown, start + step)
        # Replaced files stay for an hour, so the folder has all that was written.
        folder = lake.store / "tables" / lake.load(grown)["metadata"]["table-uuid"]
        ideal = lake.topic({}, 1)
        lake.write(ideal, payloads, 1)
        lake.backfill(ideal, len(payloads))
        best, actual = alternate(load.pairs, *(partial(cpu_seconds, partial(lake.scan, topic)) for topic in (ideal, grown)))
        written, metadata = (sum(file.stat().st_size for file in each.rglob("*") if file.is_file())
                             for each in (folder, folder / "metadata"))
        size = lake.total(grown, "files-size")
        say(f"{kind}: a scan of {lake.total(grown, 'data-files')} files takes {actual:.2f} CPU s, and of "
            f"{lake.total(ideal, 'data-files')} files {best:.2f}; the table has {size / 1e6:.0f} MB, and its commits wrote "
            f"{written / 1e6:.0f} MB, of which {metadata / 1e6:.0f} MB are metadata")
    return {"table-scan": actual / best, "table-written": written / size}


MEASUREMENTS = {"table-translation": translation, "table-producers": producers, "table-freshness": freshness,
                "table-maintenance": maintenance}
