"""Kafka's transactional-message-copier copies a topic while nodes are killed. A reader of committed records must find each
record exactly once, in order."""

import random
import subprocess
import threading
import time

import confluent_kafka
import pytest
from confluent_kafka.admin import AdminClient, NewTopic
from kafka.protocol.metadata import FindCoordinatorRequest, MetadataRequest

from cluster import KAFKA, Cluster, create_topic, free_port, wait_until
from records import read_texts
from tools import needs_kafka
from wire import Wire

KILLS = 50
PARTITIONS = 2


class Copying(threading.Thread):
    """Writes numbers to a partition and lets the tool copy them, again and again. The tool stops at the end of the partition
    at its start, and continues at the committed offset."""

    def __init__(self, cluster, partition):
        super().__init__(daemon=True)
        self.cluster, self.partition = cluster, partition
        self.written, self.ends, self.failure = 0, threading.Event(), None

    def run(self):
        try:
            while not self.ends.is_set():
                self.write(3000)
                self.copy()
        except Exception as failure:  # noqa: BLE001 the test reports it
            self.failure = failure

    def write(self, count):
        failures = []
        producer = confluent_kafka.Producer({
            "bootstrap.servers": self.cluster.plain, "enable.idempotence": True, "message.timeout.ms": 300_000,
            "reconnect.backoff.max.ms": 1000})
        for number in range(self.written, self.written + count):
            producer.produce("source", f"{number}", partition=self.partition,
                             on_delivery=lambda error, _: error and failures.append(error))
        assert producer.flush(300) == 0 and not failures, failures
        self.written += count

    def copy(self):
        name = f"copier-{self.partition}"
        with open(self.cluster.folder / f"{name}.log", "ab") as log:
            done = subprocess.run(
                [str(KAFKA), "transactional-message-copier", "--broker-list", self.cluster.plain,
                 "--input-topic", "source", "--input-partition", f"{self.partition}", "--output-topic", "target",
                 "--transactional-id", name, "--consumer-group", name, "--transaction-size", "20",
                 "--enable-random-aborts"], stdout=log, stderr=log, timeout=600)
        assert done.returncode == 0, f"{name} failed; see {self.cluster.folder}"


class Target:
    """Finds the node to kill: the coordinator of a copier's transactions or offsets, or the leader of its output."""

    def __init__(self, cluster):
        self.cluster = cluster

    def _ask(self, *arguments, **fields):
        with Wire(self.cluster.port + min(self.cluster.processes)) as wire:
            return wire.ask(*arguments, **fields)

    def coordinator(self, key_type):
        [found] = self._ask(FindCoordinatorRequest, 4, key_type=key_type, coordinator_keys=["copier-0"]).coordinators
        return found.node_id

    def leader(self):
        topic = MetadataRequest.MetadataRequestTopic(name="target")
        answer = self._ask(MetadataRequest, 9, topics=[topic], allow_auto_topic_creation=False).topics[0]
        return answer.partitions[0].leader_id

    def choose(self, turn):
        find = [lambda: self.coordinator(1), self.leader, lambda: self.coordinator(0)][turn % 3]
        return wait_until(lambda: (node := find()) >= 0 and [node], 30, "the node to kill is known")[0]


@pytest.mark.long
@needs_kafka
def test_each_record_is_copied_once_while_nodes_are_killed(apus, tmp_path):
    cluster = Cluster(apus, tmp_path / "cluster", free_port())
    cluster.start()
    try:
        admin = AdminClient({"bootstrap.servers": cluster.plain})
        for name in ("source", "target"):
            create_topic(admin, NewTopic(name, PARTITIONS, 3))
        copiers = [Copying(cluster, partition) for partition in range(PARTITIONS)]
        for copier in copiers:
            copier.start()
        chance, target = random.Random(1), Target(cluster)
        for turn in range(KILLS):
            node = target.choose(turn)
            cluster.kill(node)
            time.sleep(chance.uniform(0, 1))
            cluster.start(node)
            time.sleep(chance.uniform(0, 1))
            assert not any(copier.failure for copier in copiers), [copier.failure for copier in copiers]
        for copier in copiers:
            copier.ends.set()
        for copier in copiers:
            copier.join(400)
            assert not copier.is_alive() and copier.failure is None, copier.failure
        copied = read_texts(cluster, "target", partitions=PARTITIONS)
        for copier in copiers:
            expected = [f"{number}" for number in range(copier.written)]
            assert copied[copier.partition] == expected, first_difference(copied[copier.partition], expected)
    finally:
        cluster.stop()


def first_difference(found, expected):
    place = next((i for i, (a, b) in enumerate(zip(found, expected)) if a != b), min(len(found), len(expected)))
    return f"{len(found)} instead of {len(expected)} records; from {place} on: {found[place:place + 5]}"
