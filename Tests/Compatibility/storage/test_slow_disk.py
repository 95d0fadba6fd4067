"""A log directory whose file calls are slow or hang delays only its own clients."""

import contextlib
import itertools
import re
import select
import ssl
import time

import pytest
from cluster import PROGRAM, Cluster, alter_broker, create_topic, free_port, in_background, log, wait_until
from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewTopic
from records import assigned, consume, produce
from tools import FAULT_DISK
from wire import FetchRequest, MetadataRequest, ProduceRequest, Wire, batch, produce_fields

pytestmark = FAULT_DISK.mark

LOOPS = 2
# Records of the first size are copied to a socket, and those of the second are sent from their file.
SIZES = (100, 200_000)


class TwoDisks(Cluster):
    """Nodes with the log directories `good` and `bad`. Faults affect `bad` of node 0. The metadata log is in `good`."""

    def __init__(self, program, folder):
        # Without the early failover, node 0 keeps its leaders.
        extra = ["apus.failover.silence.ms=0", f"num.network.threads={LOOPS}"]
        super().__init__(program, folder, free_port(), extra, directories=("good", "bad"), serves_metrics=True)
        self.control = self.folder / "faults"

    def create(self, name, assignment):
        """Creates a topic that node 0 keeps in the log directory of the same name. Writes need all its replicas."""
        [other] = set(self.directories) - {name}
        alter_broker(self, "cordoned.log.dirs", str(self.folder / "0" / other), node=0)
        config = {"min.insync.replicas": str(len(assignment[0])), "segment.bytes": "1048576", "retention.ms": "-1"}
        create_topic(AdminClient(self.settings()), NewTopic(name, len(assignment), replica_assignment=assignment, config=config))
        wait_until(lambda: len(list(self.folder.glob(f"0/{name}/{name}-*"))) == len(assignment), 20, f"{name} is on its disk")
        produce(self.settings(), name, [{"value": bytes(size), "partition": partition}
                                        for size in SIZES for partition in range(len(assignment))], batched=False)

    def connect(self, uses_tls, node=0):
        wire = Wire(self.port + node + (50 if uses_tls else 0))
        if uses_tls:
            wire.socket = ssl.create_default_context(cafile=self.authority).wrap_socket(wire.socket, server_hostname="localhost")
        # After this response, a socket is readable only if it has another response.
        wire.ask(MetadataRequest, 9, topics=[], allow_auto_topic_creation=False)
        return wire

    @contextlib.contextmanager
    def fault(self, line):
        self.control.write_text(line + "\n")
        try:
            # The library relies on its last look at the file for 10 ms.
            time.sleep(0.1)
            yield
        finally:
            self.control.unlink()


@pytest.fixture
def disks(apus, tmp_path, monkeypatch):
    cluster = TwoDisks(apus, tmp_path / "cluster")
    monkeypatch.setenv("LD_PRELOAD", str(PROGRAM.with_name("libapus-fault-disk.so")), prepend=" ")
    monkeypatch.setenv("APUS_FAULT_DISK", str(cluster.control))
    monkeypatch.setenv("APUS_FAULT_DISK_PREFIX", str(cluster.folder / "0" / "bad"))
    with cluster.running():
        yield cluster
        cluster.check_file_calls()


def fetch_fields(topic, partition, offset):
    kind = FetchRequest.FetchTopic
    wanted = kind.FetchPartition(partition=partition, fetch_offset=offset, partition_max_bytes=1 << 20)
    return {"replica_id": -1, "max_wait_ms": 10_000, "min_bytes": 1, "max_bytes": 1 << 20, "isolation_level": 0,
            "topics": [kind(topic=topic, partitions=[wanted])]}


@contextlib.contextmanager
def busy(settings, topic, partitions):
    """Writes and reads a topic for the duration of the block. Afterwards, each record must have arrived once."""
    producer, sent, seen = Producer(settings | {"enable.idempotence": True}), [], []

    def read():
        seen.extend(int(message.key()) for message in consumer.consume(1000, 0.01) if not message.error() and message.key())
        return len(seen) >= len(sent)

    def work(stop):
        while not stop.is_set():
            for partition in partitions:
                producer.produce(topic, bytes(5000), key=str(len(sent)), partition=partition)
                sent.append(len(sent))
            producer.poll(0)
            read()

    with assigned(settings, topic, partitions, 0) as consumer:
        with in_background(work):
            wait_until(lambda: len(seen) >= 300, 20, f"the clients of {topic} work")
            yield
        wait_until(read, 30, f"all records of {topic} are read", pause=0)
    assert sorted(seen) == sent


def use_good_disk(wire, partition):
    """Asks for metadata, and writes and reads enough records for a new segment."""
    assert len(wire.ask(MetadataRequest, 9, topics=None, allow_auto_topic_creation=False).brokers) == 3
    for number, size in enumerate(SIZES * 6):
        value = bytes([number + 1]) * size
        written = wire.produce("good", batch([value]), partition=partition, timeout_ms=25_000)
        assert written.error_code == 0
        for offset, expected in [(written.base_offset, value), (0, bytes(SIZES[-1]))]:
            [read] = wire.ask(FetchRequest, 4, **fetch_fields("good", partition, offset)).responses[0].partitions
            assert expected in bytes(read.records)


@pytest.mark.parametrize("fault", ["hang-all", "slow-all 5"], ids=["hung", "slow"])
@pytest.mark.parametrize("uses_tls", [False, True], ids=["plain", "tls"])
@pytest.mark.parametrize("assignment", [[[0]], [[0, 1, 2], [1, 0, 2]]], ids=["alone", "replicated"])
def test_clients_of_another_disk_are_served(disks, assignment, uses_tls, fault):
    for name in disks.directories:
        disks.create(name, assignment)
    tls = {"bootstrap.servers": disks.tls, "security.protocol": "SSL", "ssl.ca.location": disks.authority}
    with busy(tls if uses_tls else disks.settings(), "bad", range(len(assignment))), contextlib.ExitStack() as stack:
        # Connections go to the loops in turn, so each loop gets all kinds of clients.
        writers, readers = ([stack.enter_context(disks.connect(uses_tls)) for _ in range(8 * LOOPS)] for _ in range(2))
        with disks.fault(fault):
            reads = [wire.tell(FetchRequest, 4, **fetch_fields("bad", 0, 0)) for wire in readers]
            fields = produce_fields("bad", batch([b"waits"]), acks=1, timeout_ms=600_000)
            writes = [wire.tell(ProduceRequest, 9, **fields) for wire in writers]
            for (partition, replicas), _ in itertools.product(enumerate(assignment), range(2 * LOOPS)):
                with disks.connect(uses_tls, node=replicas[0]) as wire:
                    use_good_disk(wire, partition)
            if fault == "hang-all":
                answered, _, _ = select.select([wire.socket for wire in writers], [], [], 0)
                assert not answered, "a record was acknowledged before it was written"
        for wire, request in zip(writers, writes):
            assert wire.receive(request).responses[0].partition_responses[0].error_code == 0
        for wire, request in zip(readers, reads):
            assert bytes(SIZES[-1]) in bytes(wire.receive(request).responses[0].partitions[0].records)


def test_a_hung_directory_is_named(disks):
    def stalled_seconds(name):
        [seconds] = re.findall(rf'^apus_log_directory_stalled_seconds{{directory=".*/0/{name}"}} (\S+)',
                               disks.scrape(), re.MULTILINE)
        return float(seconds)

    def named(event):
        return re.findall(rf"log directory {event}.*/0/(good|bad)", log(disks))

    disks.create("bad", [[0]])
    with disks.connect(uses_tls=False) as wire:
        with disks.fault("hang-all"):
            write = wire.tell(ProduceRequest, 9, **produce_fields("bad", batch([b"waits"]), acks=1, timeout_ms=600_000))
            wait_until(lambda: named("hangs"), 30, "the hang is logged")
            assert stalled_seconds("bad") >= 5
            assert stalled_seconds("good") == 0
        assert wire.receive(write).responses[0].partition_responses[0].error_code == 0
    wait_until(lambda: named("works again") and stalled_seconds("bad") == 0, 20, "the directory works again")
    assert named("hangs") == named("works again") == ["bad"]


def test_a_heavy_load_beside_a_light_one_survives_a_kill_of_all_nodes(disks):
    for name in disks.directories:
        disks.create(name, [[0, 1, 2]])
    values = [b"%10d" % number * 10_000 for number in range(1500)]
    with busy(disks.settings(), "good", [0]):
        produce(disks.settings() | {"enable.idempotence": True}, "bad", values)
    disks.check_file_calls()
    for node in range(3):
        disks.kill(node)
    disks.start()
    assert consume(disks.settings(), "bad", len(SIZES) + len(values))[len(SIZES):] == values
