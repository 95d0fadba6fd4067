"""What nodes do with damaged and compacted logs, also with those of a killed Kafka."""

import struct
import subprocess
import time

import pytest
from cluster import KAFKA, free_port, is_listening, wait_until
from confluent_kafka import TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from kafka.record.default_records import DefaultRecordBatchBuilder
from tools import needs_kafka
from topics import create, leader, send
from wire import FetchRequest, ListOffsetsRequest, Wire, batch

TOPIC = "table"


class OnePartitionNode:
    """A combined node with one partition, run by Apus or by Kafka."""

    def __init__(self, apus, folder):
        self.apus, self.folder, self.port, self.process = apus, folder, free_port(), None
        self.properties = folder / "server.properties"
        self.properties.write_text("\n".join([
            "process.roles=broker,controller", "node.id=0", f"controller.quorum.voters=0@127.0.0.1:{self.port + 100}",
            f"listeners=PLAINTEXT://127.0.0.1:{self.port},CONTROLLER://127.0.0.1:{self.port + 100}",
            f"advertised.listeners=PLAINTEXT://127.0.0.1:{self.port}", "controller.listener.names=CONTROLLER",
            f"log.dirs={folder}/data", "min.insync.replicas=1", "log.cleaner.backoff.ms=200",
            "log.initial.task.delay.ms=3600000", ""]))
        subprocess.run([apus, "storage", "format", "-t", "bG9nLXJlY292ZXJ5LXRlcw", "-c", self.properties], check=True,
                       capture_output=True)

    def start(self, *program):
        with open(self.folder / "server.log", "ab") as log:
            self.process = subprocess.Popen([*(program or [self.apus]), "server", self.properties], stdout=log,
                                            stderr=log, stdin=subprocess.DEVNULL)
        wait_until(lambda: is_listening(self.port), 90, "the node listens")

    def kill(self):
        self.process.kill()
        self.process.wait()

    def await_leader(self):
        wait_until(lambda: self.search(-1).error_code == 0, 60, "the node leads the partition")

    def create(self, configs):
        self.admin = AdminClient({"bootstrap.servers": f"127.0.0.1:{self.port}"})
        self.admin.create_topics([NewTopic(TOPIC, 1, 1, config=configs)])[TOPIC].result(60)
        self.await_leader()

    def produce(self, *records):
        """Appends one batch of (key, timestamp)."""
        builder = DefaultRecordBatchBuilder(magic=2, compression_type=0, is_transactional=False, producer_id=-1,
                                            producer_epoch=-1, base_sequence=-1, batch_size=1 << 20)
        for index, (key, timestamp) in enumerate(records):
            builder.append(index, timestamp=timestamp, key=key, value=b"v" * 100, headers=[])
        with Wire(self.port) as wire:
            assert wire.produce(TOPIC, bytes(builder.build()), version=8, acks=1, timeout_ms=5000).error_code == 0

    def search(self, timestamp):
        topic = ListOffsetsRequest.ListOffsetsTopic
        wanted = topic(name=TOPIC, partitions=[topic.ListOffsetsPartition(partition_index=0, timestamp=timestamp)])
        with Wire(self.port) as wire:
            response = wire.ask(ListOffsetsRequest, 7, replica_id=-1, isolation_level=0, topics=[wanted])
        return response.topics[0].partitions[0]

    def batches(self):
        """The base offset and the record count of every batch that a consumer gets."""
        found, offset, end = [], self.search(-2).offset, self.search(-1).offset
        topic = FetchRequest.FetchTopic
        with Wire(self.port) as wire:
            while offset < end:
                wanted = topic.FetchPartition(partition=0, fetch_offset=offset, partition_max_bytes=1 << 20)
                response = wire.ask(FetchRequest, 11, replica_id=-1, max_wait_ms=0, min_bytes=0, max_bytes=1 << 20,
                                    isolation_level=0, session_id=0, session_epoch=-1, forgotten_topics_data=[],
                                    rack_id="", topics=[topic(topic=TOPIC, partitions=[wanted])])
                records = bytes(response.responses[0].partitions[0].records)
                assert records, f"nothing at {offset}, before the end {end}"
                while records:
                    base, length, last_delta, count = struct.unpack_from(">qi11xi30xi", records)
                    found.append((base, count))
                    offset, records = base + last_delta + 1, records[12 + length:]
        return found

    def warnings(self):
        return [line for line in (self.folder / "server.log").read_text().splitlines() if "warn" in line.lower()]


@pytest.fixture
def node(apus, tmp_path):
    node = OnePartitionNode(apus, tmp_path)
    yield node
    if node.process:
        node.kill()


def fill_with_hot_keys(node):
    """Two batches in each segment. The first key is written once, the others again and again."""
    node.create({"cleanup.policy": "compact", "segment.ms": "1500", "min.cleanable.dirty.ratio": "0.01",
                 "internal.segment.bytes": "400"})
    for number in range(21):
        node.produce((b"%d" % (number % 2) if number else b"cold", 1000 * number))
    wait_until(lambda: sum(count for _, count in node.batches()) == 4, 60, "the log is compacted")


def test_recovery_warns_of_the_records_that_it_removes(node):
    node.start()
    # The journal would restore the damaged batch.
    node.create({"apus.durability": "memory"})
    for number in range(10):
        node.produce((b"k", number))
    node.kill()
    segment = node.folder / "data" / f"{TOPIC}-0" / f"{0:020}.log"
    content = bytearray(segment.read_bytes())
    size = len(content) // 10
    content[size + 100] ^= 1
    segment.write_bytes(content)
    metadata = node.folder / "data" / "__cluster_metadata-0" / f"{0:020}.log"
    metadata.write_bytes(metadata.read_bytes() + b"torn")
    node.start()
    node.await_leader()
    assert node.batches() == [(0, 1)]
    [of_metadata, of_topic] = [line for line in node.warnings() if "recovery removes records" in line]
    for part in [f"partition={TOPIC}-0", "first_offset=1", "last_offset=9", f"bytes={9 * size}", "checksum"]:
        assert part in of_topic
    assert "partition=__cluster_metadata-0" in of_metadata and "bytes=4" in of_metadata


@pytest.mark.parametrize("stop, is_cut", [("terminate", False), ("kill", False), ("kill", True)])
def test_a_voter_refuses_to_lose_flushed_metadata(node, stop, is_cut):
    node.start()
    node.create({})
    getattr(node.process, stop)()
    node.process.wait()
    log = node.folder / "data" / "__cluster_metadata-0"
    segment = log / f"{0:020}.log"
    content = segment.read_bytes()
    segment.write_bytes(content[:content.index(TOPIC.encode())] if is_cut else content.replace(TOPIC.encode(), b"fable"))
    before = {file: file.read_bytes() for file in log.iterdir()}
    refused = subprocess.run([node.apus, "server", node.properties], capture_output=True, text=True, timeout=10, check=False)
    assert refused.returncode == 1 and f"{log} is damaged" in refused.stdout + refused.stderr
    assert {file: file.read_bytes() for file in log.iterdir()} == before
    subprocess.run([node.apus, "quorum", "inspect", "-c", node.properties, "-o", node.folder / "report"], check=True)


def test_a_search_by_time_passes_deleted_records(node):
    node.start()
    node.create({"retention.ms": "-1"})
    node.produce((b"k", 50), (b"k", 10))
    node.produce((b"k", 60))
    [deletion] = node.admin.delete_records([TopicPartition(TOPIC, 0, 1)]).values()
    deletion.result(20)
    assert [node.search(timestamp).offset for timestamp in (5, 40, 61, -3)] == [1, 2, -1, 2]


def test_hot_keys_leave_no_empty_batches(node):
    node.start()
    fill_with_hot_keys(node)
    assert node.batches() == [(0, 1), (18, 1), (19, 1), (20, 1)]


def test_expired_segments_go_before_they_are_compacted(node):
    node.start()
    node.create({"cleanup.policy": "compact,delete", "segment.ms": "1000"})
    now = int(time.time() * 1000)
    node.produce((b"old", 1000))
    for key, timestamp in [(b"new", now), (b"newer", now + 2000)]:
        node.produce((key, timestamp))
    wait_until(lambda: node.search(-2).offset == 1, 10, "the expired segment is deleted")
    assert node.batches() == [(1, 1), (2, 1)]


@pytest.mark.long
@needs_kafka
def test_the_compacted_log_of_a_killed_kafka_opens_whole(node):
    # Apus has had the partition before, so its own files are there.
    node.start()
    node.create({"cleanup.policy": "compact", "segment.ms": "1500", "min.cleanable.dirty.ratio": "0.01"})
    node.kill()
    node.start(KAFKA)
    node.await_leader()
    for number in range(21):
        node.produce((b"%d" % (number % 2) if number else b"cold", 1000 * number))
    wait_until(lambda: len(node.batches()) == 4, 60, "Kafka has compacted the log")
    expected = node.batches()
    node.kill()
    (node.folder / "data" / "recovery-point-offset-checkpoint").write_text("0\n0\n")
    for _ in range(2):
        node.start()
        node.await_leader()
        assert node.batches() == expected
        node.kill()


def test_a_replica_restarts_within_a_batch(own_cluster):
    cluster = own_cluster
    admin = AdminClient({"bootstrap.servers": cluster.plain})
    name = create(admin, **{"retention.ms": "-1"})
    first = leader(cluster, name).leader_id
    late = (first + 1) % 3
    cluster.kill(late)
    try:
        wait_until(lambda: len(leader(cluster, name).isr_nodes) == 2, 30, "the killed node is out of sync")
        assert send(cluster, name, batch([b"a"] * 5), node=first, version=8, timeout_ms=20_000).error_code == 0
        [deletion] = admin.delete_records([TopicPartition(name, 0, 3)]).values()
        assert deletion.result(30).low_watermark == 3
    finally:
        cluster.start(late)
    wait_until(lambda: cluster.is_in_sync(name), 30, "the restarted node is in sync")
    segment = f"data/{name}-0/{0:020}.log"
    copies = [(cluster.folder / str(node) / segment).read_bytes() for node in (first, late)]
    assert copies[0] == copies[1]
