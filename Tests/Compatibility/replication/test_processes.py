"""Processes are killed or paused at random times: no acknowledged record is lost or duplicated.

Each test has a time limit. The seed is printed, and $SEED repeats it.
"""

import os
import pathlib
import random
import shutil
import signal
import tempfile
import threading
import time

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from cluster import KAFKA, Cluster, create_topic, free_port, kafka_tool, paused, wait_until
from messages import Connection
from single_node import SingleNode, serving
from wire import MetadataRequest, Wire, batch, lead_or_none

KILLS = 50
NOT_CONTROLLER = 41


@pytest.fixture
def seed():
    number = int(os.environ.get("SEED", time.time_ns() % 1_000_000))
    print(f"SEED={number}")
    return number


def everything(servers, topic):
    """All records up to the current end: (offset, value)."""
    consumer = Consumer({"bootstrap.servers": servers, "group.id": "none", "enable.auto.commit": False, "fetch.wait.max.ms": 10})
    place = TopicPartition(topic, 0)
    _, end = consumer.get_watermark_offsets(place, 10)
    consumer.assign([TopicPartition(topic, 0, 0)])
    records = []

    def has_all():
        records.extend((one.offset(), one.value()) for one in consumer.consume(1000, 0.2) if not one.error())
        return end == 0 or records and records[-1][0] >= end - 1

    wait_until(has_all, 20, f"{topic} is read up to offset {end}", pause=0)
    consumer.close()
    return records


def lead(port, topic):
    """Whether the node at `port` is leader of the topic's partition."""
    try:
        with Wire(port) as wire:
            told = wire.ask(MetadataRequest, 9, topics=[MetadataRequest.MetadataRequestTopic(name=topic)],
                            allow_auto_topic_creation=False).topics[0]
        return bool(told.partitions) and told.partitions[0].error_code == 0
    except (OSError, EOFError):
        return False


class Appender(threading.Thread):
    """Appends numbered batches over one connection, and records which ones were acknowledged at which offset."""

    def __init__(self, port, topic, first, acks, size):
        super().__init__(daemon=True)
        self.port, self.topic, self.next, self.acks, self.size = port, topic, first, acks, size
        self.acknowledged = {}

    def run(self):
        try:
            with Wire(self.port) as wire:
                while True:
                    number = self.next
                    self.next += 1
                    value = b"%08d" % number + b"x" * self.size
                    part = produce_at(wire, self.topic, value, self.acks)
                    if part.error_code != 0:
                        return
                    self.acknowledged[number] = part.base_offset
        except Exception:  # The connection ends with the process, in whatever state it is.
            return


@pytest.mark.parametrize("acks", [-1, pytest.param(1, marks=pytest.mark.long)])
def test_killed_while_it_appends_rolls_and_checkpoints(apus, seed, acks, request):
    """SIGKILL after a few random milliseconds. Segments have about 40 records, with frequent checkpoints."""
    rng = random.Random(seed)
    folder = pathlib.Path(tempfile.mkdtemp(prefix="apus-killed-"))
    node = SingleNode(apus, folder, free_port(), [
        "replica.high.watermark.checkpoint.interval.ms=20", "log.index.interval.bytes=200",
        "metadata.max.idle.interval.ms=0"])
    topic, acknowledged, number = "killed", {}, 0
    node.start()
    try:
        wait_until(lambda: lead_or_none(node.port), 20, f"the node serves; see {folder}")
        admin = AdminClient({"bootstrap.servers": f"127.0.0.1:{node.port}"})
        create_topic(admin, NewTopic(topic, 1, 1, config={
            "retention.ms": "-1", "flush.messages": "1", "segment.bytes": "1048576", "index.interval.bytes": "200"}))
        for kill in range(KILLS // 2):
            wait_until(lambda: lead(node.port, topic), 20, f"it leads after kill {kill}; SEED={seed}, see {folder}")
            appender = Appender(node.port, topic, number, acks, 25_000)
            appender.start()
            goal = rng.randrange(1, 10)
            wait_until(lambda: len(appender.acknowledged) >= goal, 20, f"it appends; SEED={seed}, see {folder}")
            time.sleep(rng.uniform(0.0, 0.02))
            node.kill()
            appender.join(10)
            acknowledged |= appender.acknowledged
            number = appender.next
            node.start()
            if kill % 5 == 4 or kill == KILLS // 2 - 1:
                wait_until(lambda: lead(node.port, topic), 20, f"it leads; SEED={seed}, see {folder}")
                found = everything(f"127.0.0.1:{node.port}", topic)
                assert [offset for offset, _ in found] == list(range(len(found))), f"SEED={seed}, see {folder}"
                numbers = [int(value[:8]) for _, value in found]
                assert len(set(numbers)) == len(numbers), f"twice: SEED={seed}, see {folder}"
                lost = {one: at for one, at in acknowledged.items() if at >= len(found) or numbers[at] != one}
                assert not lost, f"lost {lost} of {len(acknowledged)}: SEED={seed}, see {folder}"
                check = node.dump()
                assert check.returncode == 0, f"{check.stdout[-2000:]}{check.stderr}; SEED={seed}, see {folder}"
        assert len(acknowledged) > KILLS, "it was killed before it could do anything"
        assert len(list((folder / "data" / f"{topic}-0").glob("*.log"))) > 1, "segments were rolled"
        node.process.terminate()
        assert node.process.wait(40) == 0
        if KAFKA.exists():
            for file in sorted((folder / "data" / f"{topic}-0").glob("*.log"))[-3:]:
                out = kafka_tool("dump-log", "--deep-iteration", "--files", str(file))
                assert "Exception" not in out and "Mismatch" not in out
    finally:
        if node.process.poll() is None:
            node.process.kill()
            node.process.wait()
    shutil.rmtree(folder)


@pytest.fixture(scope="module")
def quick(apus, request):
    """Three nodes that fence a silent one after two seconds."""
    folder = pathlib.Path(tempfile.mkdtemp(prefix="apus-zombies-"))
    cluster = Cluster(apus, folder, free_port(), extra=[
        "broker.session.timeout.ms=2000", "broker.heartbeat.interval.ms=500", "replica.lag.time.max.ms=3000"])
    cluster.start()
    yield cluster
    for process in cluster.processes.values():
        process.send_signal(signal.SIGCONT)
    cluster.stop()
    if request.session.testsfailed == 0:
        shutil.rmtree(folder)


def describe(cluster, node, topic):
    with Wire(cluster.port + node) as wire:
        told = wire.ask(MetadataRequest, 9, topics=[MetadataRequest.MetadataRequestTopic(name=topic)],
                        allow_auto_topic_creation=False).topics[0]
    return told.partitions


def produce_at(wire, topic, value, acks=-1, timeout_ms=5000):
    return wire.produce(topic, batch([value]), acks=acks, timeout_ms=timeout_ms)


def stream(cluster, topic):
    """Produces with idempotence until it is stopped."""
    acknowledged, failed = [], []
    producer = Producer({"bootstrap.servers": cluster.plain, "acks": "all", "enable.idempotence": True, "linger.ms": 1,
                         # The connections of a paused node remain open, so only a timeout detects it.
                         "request.timeout.ms": 2000, "socket.timeout.ms": 3000})
    stop = threading.Event()

    def run():
        number = 0
        while not stop.is_set():
            value = b"%08d" % number
            producer.produce(topic, value, partition=0, on_delivery=lambda error, message: (
                failed.append(str(error)) if error else acknowledged.append(message.value())))
            producer.poll(0.002)
            number += 1
        producer.flush(30)

    thread = threading.Thread(target=run, daemon=True)
    thread.start()
    return acknowledged, failed, stop, thread


@pytest.mark.parametrize("role", ["leader", "follower"])
def test_a_node_that_stops_past_its_session_and_comes_back_changes_nothing(quick, role):
    topic = f"zombie-{role}"
    admin = AdminClient({"bootstrap.servers": quick.plain})
    create_topic(admin, NewTopic(topic, 1, 3, config={"retention.ms": "-1"}))
    # The first node may know the new topic slightly later.
    [leader] = wait_until(lambda: [one.leader_id for one in describe(quick, 0, topic) if one.leader_id >= 0], 20,
                          "it has a leader")
    victim = leader if role == "leader" else (leader + 1) % 3
    other = next(node for node in range(3) if node != victim)
    acknowledged, failed, stop, thread = stream(quick, topic)
    wait_until(lambda: len(acknowledged) > 100, 20, "records are acknowledged")
    with Wire(quick.port + victim) as zombie:
        zombie.ask(MetadataRequest, 9, topics=[], allow_auto_topic_creation=False)

        def is_given_up():
            # Repeatedly, like a supervisor that resumes paused processes.
            quick.processes[victim].send_signal(signal.SIGSTOP)
            told = describe(quick, other, topic)[0]
            return victim not in told.isr_nodes and told.leader_id not in (victim, -1)

        try:
            wait_until(is_given_up, 20, "it is given up")
            before = len(acknowledged)
            wait_until(lambda: len(acknowledged) > before + 100, 20, "the others go on")
        finally:
            quick.processes[victim].send_signal(signal.SIGCONT)
        # Just after it was resumed, the node still considers itself leader. It must not acknowledge acks=all.
        if role == "leader":
            answer = produce_at(zombie, topic, b"of a zombie", timeout_ms=2000)
            assert answer.error_code != 0, "a leader of the past acknowledged a record"
    wait_until(lambda: victim in describe(quick, other, topic)[0].isr_nodes, 30, "it is in sync again")
    stop.set()
    thread.join(40)
    assert not failed and not thread.is_alive()
    values = [value for _, value in everything(quick.plain, topic)]
    assert b"of a zombie" not in values
    assert values == sorted(values) and len(set(values)) == len(values), "a record is there twice, or out of order"
    assert set(acknowledged) <= set(values), "an acknowledged record is lost"


def test_a_controller_that_wakes_up_replaced_does_not_deny_a_new_topic(quick):
    def active(nodes):
        for node in nodes:
            with Connection(quick.port + 100 + node) as connection:
                if connection.ask("ListPartitionReassignments", 0, Topics=None)["ErrorCode"] == 0:
                    return [node]

    for topic in (f"unseen-{attempt}" for attempt in range(3)):
        [former] = wait_until(lambda: active(range(3)), 20, "a controller is active")
        with Connection(quick.port + 100 + former) as zombie:
            zombie.ask("ApiVersions", 0)
            with paused(quick.processes[former]):
                [successor] = wait_until(lambda: active({0, 1, 2} - {former}), 20, "it is replaced")
                with Connection(quick.port + 100 + successor) as connection:
                    draft = {"Name": topic, "NumPartitions": 1, "ReplicationFactor": 1}
                    assert connection.ask("CreateTopics", 7, Topics=[draft])["Topics"][0]["ErrorCode"] == 0
                zombie.send("CreatePartitions", 3, {"Topics": [{"Name": topic, "Count": 2, "Assignments": None}]})
            assert zombie.receive()["Results"][0]["ErrorCode"] == NOT_CONTROLLER
        wait_until(lambda: quick.known_brokers() == {0, 1, 2}, 20, "all brokers serve")


def test_the_last_broker_lists_itself_until_it_has_stopped(apus, tmp_path):
    """After a response without brokers, librdkafka never connects again."""
    with serving(SingleNode(apus, tmp_path, free_port(), [])) as node, Connection(node.port) as connection:
        connection.ask("Metadata", 12, Topics=[])
        node.process.terminate()
        with pytest.raises(ConnectionError):
            while True:
                assert [broker["NodeId"] for broker in connection.ask("Metadata", 12, Topics=[])["Brokers"]] == [1]
