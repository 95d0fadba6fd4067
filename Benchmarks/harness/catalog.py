"""All measurements in their order, with their rows and targets."""

from collections.abc import Callable
from typing import NamedTuple

from . import features, groups, nodes, records
from .cluster import KAFKA
from .rounds import Session, Sides


class Row(NamedTuple):
    """Divides a figure of Apus by the same figure of another side."""

    title: str
    figure: str
    unit: str
    other: str = KAFKA
    #: The worst ratio that meets the target.
    ratio_target: float | None = None
    #: The highest figure of Apus that meets the target.
    figure_target: float | None = None
    #: The place in the table of the project's README.
    summary: int | None = None

    @property
    def is_rate(self) -> bool:
        """More is better for a rate, and less for all other figures."""
        return self.unit == "MB/s"


class Measurement(NamedTuple):
    name: str
    #: Starts clusters, which consecutive measurements share. None if the measurement starts its own.
    stage: Callable[[Session], None] | None
    prepare: Callable[[Session], Sides]
    rows: list[Row]
    rounds: int = 5
    #: The time after which Kafka begins no further turn of warm-up. With 0, no side has a warm-up.
    warm_up_seconds: int = 15


def plain(session: Session) -> None:
    for name in session.programs:
        session.start(name)


def secured(session: Session) -> None:
    for name in session.programs:
        session.start(name, is_secured=True)


def crowded(session: Session) -> None:
    """Its own stage, because the topics would burden later measurements."""
    plain(session)


MEASUREMENTS = [
    Measurement("bulk", plain, records.bulk, [
        Row("produce at full speed: rate", "rate", "MB/s", ratio_target=2.5, summary=1),
        Row("produce at full speed: rate of all three replicas", "replica-rate", "MB/s", records.DISK, 0.9),
        Row("produce at full speed: CPU", "cpu", "s/GB", ratio_target=0.22, summary=2),
        Row("produce at full speed: memory of a node", "memory", "MB", summary=6),
        Row("first read of a backlog: rate", "read-rate", "MB/s"),
        Row("first read of a backlog: CPU", "read-cpu", "s/GB")], warm_up_seconds=30),
    Measurement("fetch", plain, records.fetch, [
        Row("fetch from the page cache: CPU", "cpu", "s/GB", ratio_target=0.22, summary=3)]),
    Measurement("small-producers", plain, records.small_producers, [
        Row("300 producers of single records: CPU for a record", "cpu", "µs", ratio_target=0.3, summary=4)],
        warm_up_seconds=50),
    Measurement("neighbour", plain, records.neighbour, [
        Row("a producer of 1 MB/s beside one at full speed: p99", "p99", "ms", ratio_target=0.1, summary=5)],
        warm_up_seconds=10),
    Measurement("idle", plain, nodes.idle, [
        Row("an idle cluster: CPU", "idle-cpu", "% of a core", ratio_target=0.05)], warm_up_seconds=0),
    Measurement("latency", plain, records.latency, [
        Row("a producer of 2 MB/s: median latency", "median", "ms"),
        Row("a producer of 2 MB/s: p99", "p99", "ms")]),
    Measurement("stream", plain, records.stream, [
        Row("50 MB/s from producers to a consumer: CPU", "cpu", "s/GB")]),
    Measurement("small-batches", plain, records.small_batches, [
        Row("batches of 16 kB to 300 partitions: rate", "rate", "MB/s"),
        Row("batches of 16 kB to 300 partitions: CPU", "cpu", "s/GB")], rounds=3),
    Measurement("gzip", plain, records.compressed, [
        Row("produce with gzip: CPU for a GB before compression", "cpu", "s/GB")]),
    Measurement("commits", plain, groups.commits, [
        Row("100 groups commit offsets: CPU for a commit", "cpu", "µs")], warm_up_seconds=30),
    Measurement("describe-groups", plain, groups.describe, [
        Row("the tool describes 100 groups with a lag: time", "time", "s"),
        Row("`groups describe` for 100 groups with a lag: time", "time", "s", "no lag", 1)],
        rounds=3, warm_up_seconds=1),
    Measurement("transactions", plain, groups.transactions, [
        Row("a transaction over 6 partitions: median time", "median", "ms"),
        Row("a transaction over 6 partitions: CPU", "cpu", "ms")], warm_up_seconds=30),
    Measurement("queue", plain, groups.queue, [
        Row("30,000 records a second to a share group: CPU for a record", "cpu", "µs")], warm_up_seconds=30),
    # A killed node is cold afterwards, so this is the last of its stage.
    Measurement("failover", plain, nodes.failover, [
        Row("pause of a producer after `kill -9` of a node", "pause", "s", summary=7)], rounds=3, warm_up_seconds=0),
    Measurement("tls", secured, records.secured_bulk, [
        Row("produce with TLS and SASL: CPU", "cpu", "s/GB", ratio_target=0.28),
        Row("produce with TLS and SASL: rate", "rate", "MB/s"),
        Row("first read of a backlog with TLS and SASL: CPU", "read-cpu", "s/GB")], rounds=3, warm_up_seconds=30),
    Measurement("start", None, nodes.start, [
        Row("start to the first acknowledged record", "time", "s", summary=8)], rounds=3, warm_up_seconds=0),
    Measurement("many-topics", crowded, nodes.many_topics, [
        Row("Metadata of 1,000 topics: CPU for a topic", "metadata", "µs"),
        Row("DescribeConfigs of 1,000 topics: CPU for a topic", "configs", "µs", figure_target=50)]),
    Measurement("no-flushes", features.start_cluster, records.without_flushes, [
        Row("`apus.durability=memory`: rate at full speed", "rate", "MB/s", records.DEFAULT),
        Row("`apus.durability=memory`: p99 at 2 MB/s", "p99", "ms", records.DEFAULT)], rounds=3),
    Measurement("http", features.start_cluster, features.http_record, [
        Row("one record over HTTP: CPU", "cpu", "µs", "a Produce request", 3)]),
    Measurement("protobuf", features.start_cluster, features.decoding, [
        Row("`consume --decode` with Protobuf: CPU for a record", "decode", "µs", "Avro", 1.5),
        Row("`consume --where` with Protobuf: CPU for a record", "where", "µs", "Avro", 1.5)]),
    Measurement("table", features.start_cluster, features.table, [
        Row("from Avro records to an Iceberg table: CPU", "cpu", "s/GB", "PyArrow", 1)]),
    Measurement("apply", features.start_cluster, features.quotas, [
        Row("`apply` changes 1,000 quotas: time", "time", "s", "a request for each")], rounds=3),
    Measurement("cloud", features.start_cluster, records.cloud, [
        Row("a cloud topic in a directory: CPU at full speed", "cpu", "s/GB", records.DEFAULT),
        Row("a cloud topic in a directory: p99 at 2 MB/s", "p99", "ms", records.DEFAULT)], rounds=3),
    Measurement("mirror-copy", None, features.mirror_copy, [
        Row("a mirror copies records: CPU of the target", "cpu", "s/GB", "producing")], rounds=3),
    # The disk is busy for a while after the many files of these two are deleted.
    Measurement("many-partitions", None, nodes.many_partitions, [
        Row("10,000 partitions: memory of a node", "memory", "MB", "12 partitions"),
        Row("10,000 partitions: CPU of the idle cluster", "idle-cpu", "% of a core", "12 partitions"),
        Row("10,000 partitions: pause after `kill -9` of a node", "pause", "s", "12 partitions")],
        rounds=3, warm_up_seconds=0),
    Measurement("mirror-idle", None, features.mirror_idle, [
        Row("an idle mirror of 5,000 topics: CPU of the target", "idle-cpu", "% of a core", "a paused mirror",
            figure_target=3)], rounds=3, warm_up_seconds=0),
]
HEADLINE = ["bulk", "fetch", "small-producers", "neighbour", "idle", "tls"]
