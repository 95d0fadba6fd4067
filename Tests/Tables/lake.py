"""Clusters with tables, and the comparison of a table with its topic."""

import contextlib
import datetime
import io
import json
import os

import fastavro
from cluster import PROGRAM, create_topic, wait_until
from command_line import Shell
from confluent_kafka.admin import AdminClient, NewTopic
from managed import MANAGEMENT, ManagedCluster
from mirrors import mirroring_broker
from pytest import MonkeyPatch
from readers import Readers, table_name
from records import produce, read_to_end
from registries import Registry, framed, fresh
from s3_servers import MinIO
from secured import SECRETS
from stores import KEY, Gate, s3_error

EPOCH = datetime.datetime(1970, 1, 1, tzinfo=datetime.UTC)
DAY_MS = 86_400_000
# A query must end within the delay of deletions.
CONFIGS = ["apus.schema.registry.enable=true", "apus.table.delete.delay.ms=10000", "remote.log.manager.task.interval.ms=200",
           "apus.inspection.interval.ms=1000", "apus.cloud.backup.interval.ms=1000", "log.cleaner.backoff.ms=200"]


class Lake:
    def __init__(self, cluster, settings, store, login=None, replicas=1):
        self.cluster, self.store, self.login, self.replicas = cluster, store, login, replicas
        self.settings = settings | {"log_level": 0}
        self.admin = AdminClient(self.settings)
        self.use_node(0)

    def use_node(self, node):
        self.api = Registry(self.cluster, node=node).await_leader()
        self.readers = Readers(self.api.url, self.login)

    @property
    def shell(self):
        login = ["--command-config", self.cluster.client_file()] if self.login else []
        return Shell(PROGRAM, "-b", self.settings["bootstrap.servers"], *login)

    def await_finding(self, topic, check):
        self.wait(topic, lambda: f"'{check}'" in str(self.api.request("GET", "findings")), f"there is a finding {check}")

    def topic(self, partitions=1, configs=None, mode="append", name=None):
        name = name or fresh("orders")
        defaults = {"apus.table": mode, "apus.table.lag.ms": "200", "retention.ms": "-1"}
        create_topic(self.admin, NewTopic(name, partitions, self.replicas, config=defaults | (configs or {})))
        return name

    def register(self, topic, schema):
        """Registers a schema, compatible or not."""
        self.api("PUT", f"/config/{topic}-value", {"compatibility": "NONE"})
        return self.api.register(f"{topic}-value", schema)

    def avro(self, topic, schema):
        """Registers a schema, and returns the function that makes a record's value."""
        schema_id, parsed = self.register(topic, schema), fastavro.parse_schema(json.loads(schema["schema"]))

        def encode(value):
            if parsed == "bytes":
                # The registry's serializers write no length here.
                return framed(schema_id, value)
            fastavro.schemaless_writer(output := io.BytesIO(), parsed, value)
            return framed(schema_id, output.getvalue())

        return encode

    def write(self, topic, records, codec="none"):
        produce(self.settings | {"enable.idempotence": True, "compression.type": codec}, topic, records)

    def records(self, topic):
        partitions = sorted(self.admin.list_topics(topic, timeout=60).topics[topic].partitions)
        found = read_to_end(self.settings | {"isolation.level": "read_committed"}, topic, partitions, ignores_errors=True)
        return [message for messages in found.values() for message in messages]

    def status(self, topic):
        code, status = self.api.request("GET", f"tables/{topic}")
        return status if code == 200 else {}

    def wait(self, topic, condition, what):
        try:
            return wait_until(condition, 30, f"{topic}: {what}; see {self.cluster.folder}", pause=0.1)
        except AssertionError as error:
            error.add_note(str(self.status(topic)))
            raise

    def positions(self, topic):
        """The next offset of each partition, in the current snapshot."""
        code, table = self.api.request("GET", "/iceberg/v1/namespaces/" + table_name(topic).replace(".", "/tables/"))
        text = table["metadata"]["snapshots"][-1]["summary"]["apus.positions"] if code == 200 else ""
        return {int(each.split(":")[0]): int(each.split(":")[1]) for each in text.split(",") if each}

    def await_offsets(self, topic, ends):
        self.wait(topic, lambda: all(self.positions(topic).get(partition, 0) >= end for partition, end in ends.items()),
                  f"the table reaches the offsets {ends}")

    def catch_up(self, topic):
        """Waits until the table has passed all committed records, and returns them."""
        records = self.records(topic)
        assert records
        self.await_offsets(topic, {record.partition(): record.offset() + 1 for record in records})
        return records

    def rows(self, topic):
        self.catch_up(topic)
        return self.readers.rows(topic)

    def check_bytes(self, topic, is_keyed=False):
        """Compares a table of bytes with its topic, and returns its rows."""
        records = self.catch_up(topic)
        if is_keyed:
            last = {(record.partition(), record.key()): record for record in records}
            records = [one for one in records if last[one.partition(), one.key()] is one and one.value() is not None]
        rows = self.readers.rows(topic)
        assert [row | {"_kafka_epoch": None} for row in rows] == [{
            "_kafka_partition": one.partition(), "_kafka_offset": one.offset(), "_kafka_epoch": None, "_kafka_key": one.key(),
            "_kafka_timestamp": EPOCH + datetime.timedelta(milliseconds=one.timestamp()[1]), "_kafka_raw": one.value(),
            "_kafka_headers": [{"key": key, "value": value} for key, value in one.headers() or []], "_kafka_error": None,
        } for one in records]
        return rows


def values(rows):
    """The rows with only the columns of their values."""
    return [{name: value for name, value in row.items() if not name.startswith("_kafka_")} for row in rows]


def value_fields(table):
    return [field for field in table.schema().fields if not field.name.startswith("_kafka_")]


def column(rows, name):
    return [row[name] for row in rows]


class DirectoryStore:
    def __init__(self, path):
        self.path, self.configs = path, [f"apus.cloud.store={path}"]
        path.mkdir(exist_ok=True)

    def listing(self, prefix):
        # Unlike rglob, os.walk skips a folder that the brokers delete meanwhile.
        return [os.path.relpath(f"{folder}/{name}", self.path)
                for folder, _, names in os.walk(f"{self.path}/{prefix}") for name in names]

    @contextlib.contextmanager
    def down(self):
        moved = self.path.rename(self.path.with_name("unmounted"))
        try:
            yield
        finally:
            moved.rename(self.path)


class BucketStore:
    def __init__(self, server, gate):
        self.server, self.gate = server, gate
        self.configs = ["apus.cloud.store=s3://bucket/apus", f"apus.cloud.s3.endpoint={gate.url}"]

    def listing(self, prefix):
        return [prefix + key for key in self.server.listing(f"apus/{prefix}")]

    @contextlib.contextmanager
    def down(self):
        """Every request fails, but the puts of tables take effect all the same."""
        def fail(request):
            if request.command == "PUT" and "/tables/" in request.path:
                request.forward()
            return s3_error(503, "ServiceUnavailable")

        self.gate.rule = fail
        try:
            yield
        finally:
            self.gate.rule = lambda request: None


class LakeCluster(ManagedCluster):
    def start(self, *nodes):
        """Only the nodes get the store's key. A reader that finds it could bypass the catalog."""
        with MonkeyPatch.context() as patch:
            for name, value in KEY.items():
                patch.setenv(name, value)
            super().start(*nodes)


@contextlib.contextmanager
def running_lake(folder, store_kind, extra=()):
    with contextlib.ExitStack() as stack:
        if store_kind == "minio":
            server = stack.enter_context(MinIO())
            store = BucketStore(server, stack.enter_context(Gate(server.port)))
        else:
            store = DirectoryStore(folder / "store")
        cluster = stack.enter_context(LakeCluster(PROGRAM, folder / "nodes", lambda node: [*CONFIGS, *store.configs, *extra]).running())
        yield Lake(cluster, cluster.settings("admin"), store, ("admin", SECRETS["admin"]), replicas=3)
        cluster.check_file_calls()


@contextlib.contextmanager
def running_node(folder):
    def lines(port):
        return [*CONFIGS, f"apus.management.listeners=PLAINTEXT://127.0.0.1:{port + MANAGEMENT}"]

    with mirroring_broker(str(PROGRAM), folder, lines) as broker:
        lake = Lake(broker.node, broker.client, DirectoryStore(broker.node.store))
        lake.broker = broker
        yield lake
