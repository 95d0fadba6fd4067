"""`apus mirror` with Apache Kafka as its source."""

import os
import signal
import time

import pytest
from cluster import PATIENCE, wait_until
from confluent_kafka import OFFSET_END, Producer
from confluent_kafka.admin import AdminClient, NewPartitions
from kafka.protocol.admin import AlterConfigsRequest
from mirrors import CODECS, EARLIEST, Broker, Mirror, check_cutover, mirroring_broker, numbered
from nodes import Nodes
from records import deliver
from tools import needs_kafka
from topics import set_config
from wire import Wire, batch

pytestmark = needs_kafka

MONTH_MS = 30 * 86_400_000


class Kafka(Broker):
    def __init__(self, apus, folder):
        self.nodes = Nodes(apus, folder)
        super().__init__(apus, self.nodes.port + 1)
        self.nodes.configure(
            1, "offsets.topic.replication.factor=1", "offsets.topic.num.partitions=1", "transaction.state.log.min.isr=1",
            "transaction.state.log.replication.factor=1", "transaction.state.log.num.partitions=1",
            "group.initial.rebalance.delay.ms=0", "auto.create.topics.enable=false", "log.cleaner.backoff.ms=200",
            "log.cleaner.dedupe.buffer.size=4194304", "broker.session.timeout.ms=3000", "broker.heartbeat.interval.ms=500",
            f"log.retention.ms={MONTH_MS}", "message.max.bytes=3000000")
        self.nodes.format(1, "--standalone", kafka=True)

    def start(self):
        self.nodes.start(1, kafka=True)

    def kill(self):
        self.nodes.end(1)

    def await_leader(self, topic):
        wait_until(lambda: min(self.offsets(topic), default=-1) >= 0, 30, f"{topic} has its leaders", pause=0.2)


@pytest.fixture(scope="module")
def kafka(apus, tmp_path_factory):
    kafka = Kafka(apus, tmp_path_factory.mktemp("kafka"))
    try:
        kafka.start()
        yield kafka
    finally:
        if kafka.nodes.processes:
            kafka.kill()


@pytest.fixture(scope="module")
def target(apus, tmp_path_factory):
    with mirroring_broker(apus, tmp_path_factory.mktemp("target"), lambda port: ["log.cleaner.backoff.ms=200"]) as broker:
        yield broker


@pytest.fixture
def mirror(kafka, target):
    with Mirror(kafka, target) as mirror:
        yield mirror


def test_every_codec_keeps_offsets_times_keys_and_headers(kafka, target, mirror):
    created, appended = mirror.topic("created", 2), mirror.topic("appended", 2, message_timestamp_type="LogAppendTime")
    now = int(time.time() * 1000)
    unusual = [{"key": None, "value": b""}, {"key": b"", "value": None}, {"value": os.urandom(2_000_000)},
               {"value": b"x", "headers": [("twice", b"1"), ("twice", b""), ("null", None), ("größe", b"\0\xff")]}]

    def write():
        for topic in (created, appended):
            for codec in CODECS:
                records = [record | {"timestamp": now - 1000 * (index % 7)} for index, record in enumerate(numbered(codec * 9, 50, 2))]
                kafka.write(topic, records, compression_type=codec, enable_idempotence=True)
            kafka.write(topic, [record | {"partition": 0} for record in unusual], message_max_bytes=3_000_000)

    write()
    mirror.create()
    mirror.await_ends(created)
    write()

    for topic in (created, appended):
        mirror.assert_equal(topic)
        assert target.offsets(topic) == [258, 250]


def test_committed_aborted_and_open_transactions(kafka, target, mirror):
    topic = mirror.topic(partitions=2)
    kafka.transaction(topic, numbered("committed", 2, 2)).commit_transaction()
    kafka.transaction(topic, numbered("aborted", 2, 2)).abort_transaction()
    first, second = (kafka.transaction(topic, numbered(label, 2, 2)) for label in ("first", "second"))
    kafka.transaction(topic, numbered("behind", 2, 2)).commit_transaction()
    # Kafka writes the markers after its response.
    wait_until(lambda: kafka.offsets(topic) == [8, 8], 20, "the markers are written")
    mirror.create()

    mirror.assert_equal(topic)
    assert target.values(topic, "read_committed") == [b"committed 0"]

    first.commit_transaction()
    second.abort_transaction()
    wait_until(lambda: kafka.offsets(topic) == [10, 10], 20, "the markers are written")
    mirror.assert_equal(topic)
    assert target.values(topic, "read_committed") == [b"committed 0", b"first 0", b"behind 0"]


def test_a_compacted_topic_keeps_its_gaps_and_is_compacted_here_too(kafka, target, mirror):
    topic = mirror.topic(cleanup_policy="compact", segment_ms=60_000, min_cleanable_dirty_ratio=0.01)
    start = int(time.time() * 1000) - 3_600_000

    def write(number, count):
        """Writes each of five keys several times, and a tombstone. The time of the last record rolls the segment."""
        stamp = start + number * 600_000
        records = [{"key": f"key {index % 5}", "value": f"{number} {index}", "timestamp": stamp} for index in range(20)]
        kafka.write(topic, [*records, {"key": "key 2", "value": None, "timestamp": stamp}], compression_type="lz4")
        kafka.write(topic, [{"key": f"last {number}", "value": "x", "timestamp": stamp + 300_000}])
        wait_until(lambda: len(kafka.values(topic)) == count, 20, "the source is compacted", pause=0.3)

    write(0, 6)
    mirror.create()
    mirror.assert_equal(topic)
    assert [record.offset for record in target.records(topic)[0]] == [15, 16, 18, 19, 20, 21]

    write(1, 7)
    mirror.await_ends(topic)
    wait_until(lambda: len(target.values(topic)) == 7, 10, "the mirror is compacted", pause=0.3)
    mirror.assert_equal(topic)


def test_the_start_follows_deleted_records_and_an_empty_partition_keeps_its_offset(kafka, target, mirror):
    topic = mirror.topic(partitions=2, retention_ms=-1)
    kafka.write(topic, numbered("early", 100), linger_ms=200)
    records = batch([b""] * 10_000)
    with Wire(kafka.port) as wire:
        assert {wire.produce(topic, records, partition=1).error_code for _ in range(100)} == {0}
    kafka.delete_records(topic, 0, 30)
    kafka.delete_records(topic, 1, OFFSET_END)

    mirror.create()

    mirror.await_ends(topic)
    assert target.offsets(topic) == [100, 1_000_000]
    wait_until(lambda: target.offsets(topic, EARLIEST) == [30, 1_000_000], 10, "the mirror starts where the source does")
    mirror.assert_equal(topic)

    kafka.write(topic, numbered("late", 4, 2))
    kafka.delete_records(topic, 0, 70)
    wait_until(lambda: target.offsets(topic, EARLIEST) == [70, 1_000_000], 10, "the start follows")
    mirror.assert_equal(topic)
    assert [record.offset for record in target.records(topic)[1]] == [1_000_000, 1_000_001]


def test_configs_partitions_and_topics_follow(kafka, target, mirror):
    topic = mirror.topic(segment_ms=3_600_000)
    mirror.create()
    mirror.await_ends(topic)
    configs = target.shell.configs(f"--topic {topic}")
    assert (configs["retention.ms"], configs["max.message.bytes"], configs["segment.ms"]) == (str(MONTH_MS), "3000000", "3600000")

    admin = AdminClient(kafka.client)
    set_config(admin, topic, retention_ms=str(2 * MONTH_MS))
    admin.create_partitions([NewPartitions(topic, 3)])[topic].result(20 * PATIENCE)
    wait_until(lambda: len(kafka.offsets(topic)) == 3, 20, "the source has the partitions")
    later = mirror.topic("later", 3)

    for name in (topic, later):
        kafka.write(name, numbered(name, 9, 3))
        mirror.assert_equal(name)
        assert target.offsets(name) == [3, 3, 3]
    wait_until(lambda: target.shell.configs(f"--topic {topic}")["retention.ms"] == str(2 * MONTH_MS), 10, "the config follows", 0.3)


def test_a_group_and_a_producer_move_at_the_promotion(mirror):
    check_cutover(mirror)


def test_an_open_transaction_stops_a_promotion_and_a_failover_aborts_it(kafka, target, mirror):
    topic = mirror.topic()
    producer = kafka.transaction(topic, [b"open"])
    kafka.transaction(topic, [b"committed"]).commit_transaction()
    wait_until(lambda: kafka.offsets(topic) == [3], 20, "the marker is written")
    mirror.create()
    mirror.assert_equal(topic)

    assert f"{topic}-0: a transaction from offset 0 on is open" in mirror.run("promote", "--wait", 1, code=1).stdout
    assert target.is_read_only(topic)
    [failed_over] = mirror.json("failover")["topics"]

    assert (failed_over["topic"], failed_over["open_transactions"]) == (topic, 1)
    target.write(topic, [b"here"])
    assert target.values(topic, "read_committed") == [b"committed", b"here"]
    assert [record.offset for record in target.records(topic)[0]] == [0, 1, 4]
    producer.abort_transaction()


def test_a_turn_is_refused_because_it_needs_apus_on_both_sides(kafka, target, mirror):
    topic = mirror.topic()
    mirror.create()
    mirror.await_ends(topic)

    assert "Apus on both sides" in mirror.refusal("reverse")
    kafka.write(topic, [b"later"])
    mirror.assert_equal(topic)

    mirror.run("failover")
    assert "Apus on both sides" in mirror.refusal("failback")
    assert not target.is_read_only(topic)


def test_the_old_alter_configs_leaves_mirrors_read_only(kafka, target, mirror):
    topic = mirror.topic()
    mirror.create()
    mirror.await_ends(topic)
    kind, (of_topic, of_broker) = AlterConfigsRequest.AlterConfigsResource, (2, 4)

    def replace(resource_type, name):
        # The cluster's default must keep this config.
        config = kind.AlterableConfig(name="min.insync.replicas", value="1")
        resource = kind(resource_type=resource_type, resource_name=name, configs=[config])
        with Wire(target.port) as wire:
            return wire.ask(AlterConfigsRequest, 1, resources=[resource], validate_only=False).responses[0].error_code

    assert replace(of_broker, "") == 0
    # This would remove the configs that follow the source.
    assert replace(of_topic, topic) != 0

    kafka.write(topic, [b"later"])
    mirror.assert_equal(topic)
    assert target.is_read_only(topic)
    assert mirror.status(topic)["state"] == "mirroring"


def test_a_topic_that_is_created_again_fails_by_name(kafka, target, mirror):
    topic, other = mirror.topic("again"), mirror.topic("other")
    kafka.write(topic, numbered("old", 5))
    mirror.create()
    mirror.await_ends(topic)
    copied = target.records(topic)

    admin = AdminClient(kafka.client)
    admin.delete_topics([topic])[topic].result(20 * PATIENCE)
    wait_until(lambda: not kafka.offsets(topic), 20, "the topic is deleted")
    kafka.write(mirror.topic("again"), numbered("new", 9))

    assert "created" in mirror.await_failure(topic)
    assert f"{topic}: it has failed" in mirror.run("promote", code=1).stdout
    assert target.records(topic) == copied
    assert target.is_read_only(topic)
    kafka.write(other, [b"goes on"])
    mirror.assert_equal(other)


def test_a_truncated_source_fails_its_topics_by_name(kafka, target, mirror):
    shorter, regrown, intact = topics = [mirror.topic(name) for name in ("shorter", "regrown", "intact")]
    segments = {topic: kafka.nodes.folder / "data-1" / f"{topic}-0" / f"{0:020}.log" for topic in (shorter, regrown)}
    for topic in topics:
        kafka.write(topic, numbered("kept", 5))
    sizes = {topic: segment.stat().st_size for topic, segment in segments.items()}
    mirror.create()
    for topic in topics:
        kafka.write(topic, numbered("lost", 5))
        mirror.await_ends(topic)
    copied = {topic: target.records(topic) for topic in segments}

    # The pause hides from the mirror that the log which grows again was ever shorter.
    mirror.run("pause")
    kafka.kill()
    for topic, segment in segments.items():
        os.truncate(segment, sizes[topic])
    kafka.start()
    for topic in (regrown, intact):
        kafka.await_leader(topic)
        kafka.write(topic, numbered("other", 9))
    mirror.run("resume")

    for topic in segments:
        assert "truncated" in mirror.await_failure(topic)
        assert target.records(topic) == copied[topic]
    mirror.assert_equal(intact)
    assert (kafka.offsets(shorter), kafka.offsets(regrown)) == ([5], [14])


def test_kills_of_both_sides_lose_and_repeat_nothing(kafka, target, mirror):
    topic = mirror.topic(partitions=3)
    mirror.create()
    mirror.await_ends(topic)
    producer = Producer(kafka.client | {"enable.idempotence": True, "compression.type": "zstd", "batch.num.messages": 10})
    open_one = kafka.transaction(topic, numbered("open", 3, 3))

    def begin_writing(label):
        """Returns when the mirror has the first of many records, so that others are on their way."""
        ends = target.offsets(topic)
        for record in numbered(label, 3000, 3):
            producer.produce(topic, **record)
        wait_until(lambda: sum(target.offsets(topic)) > sum(ends), 20, "the mirror copies", pause=0)

    for number, killed in enumerate([[target], [kafka], [target, kafka], [target]]):
        begin_writing(f"round {number}")
        if target in killed:
            target.node.stop(signal.SIGKILL)
        if kafka in killed:
            kafka.kill()
        if target in killed:
            target.node.start()
        if kafka in killed:
            kafka.start()
        assert deliver(producer, topic, [b"between"]) == [None]
        mirror.await_ends(topic)

    mirror.assert_equal(topic)
    assert target.records(topic, "read_committed") == [[], [], []]
    open_one.abort_transaction(30 * PATIENCE)
    wait_until(lambda: kafka.offsets(topic) == [4006, 4002, 4002], 20, "the markers are written")
    mirror.assert_equal(topic)
    assert mirror.status(topic)["state"] == "mirroring"
    assert target.is_read_only(topic)
