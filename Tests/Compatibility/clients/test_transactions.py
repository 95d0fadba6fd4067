"""Transactions with real clients, also while brokers are killed. The records that read_committed consumers see are
compared with the committed ones.
"""

import json
import subprocess
import threading

import confluent_kafka
import pytest

from cluster import Cluster, free_port, kafka_tool, wait_until
from messages import Connection
from records import read_texts
from tools import needs_kafka
from topics import new_topic


def make_producer(cluster, identifier, **settings):
    producer = confluent_kafka.Producer({
        "bootstrap.servers": cluster.plain, "transactional.id": identifier, "linger.ms": 0,
        **{name.replace("_", "."): value for name, value in settings.items()}})
    producer.init_transactions(60)
    return producer


def test_commit_and_abort(cluster):
    topic = new_topic(cluster, 2)
    producer = make_producer(cluster, f"{topic}-a")
    for round, commits in enumerate([True, False, True, False]):
        producer.begin_transaction()
        for partition in range(2):
            producer.produce(topic, f"{round}", partition=partition)
        producer.flush(30)
        if commits:
            producer.commit_transaction(60)
        else:
            producer.abort_transaction(60)
    wait_until(lambda: read_texts(cluster, topic) == {0: ["0", "2"], 1: ["0", "2"]}, 20, "what was committed is seen")
    assert read_texts(cluster, topic, "read_uncommitted") == {0: ["0", "1", "2", "3"], 1: ["0", "1", "2", "3"]}


def test_a_producer_aborts_right_after_a_commit(cluster):
    """The abort often follows an addition that was refused because the markers of the commit were not written yet."""
    topic = new_topic(cluster, 1)
    producer = make_producer(cluster, f"{topic}-a")
    for round in range(20):
        producer.begin_transaction()
        producer.produce(topic, "kept")
        producer.commit_transaction(60)
        producer.begin_transaction()
        producer.produce(topic, "aborted")
        producer.flush(round / 2000)
        producer.abort_transaction(60)
    wait_until(lambda: read_texts(cluster, topic, partitions=1) == {0: ["kept"] * 20}, 20, "only the commits are seen")


def test_a_producer_aborts_and_goes_on_after_one_of_its_topics_was_deleted(cluster, admin):
    kept, deleted = new_topic(cluster, 1), new_topic(cluster, 1)
    producer = make_producer(cluster, f"{kept}-a")
    producer.begin_transaction()
    for topic in kept, deleted:
        producer.produce(topic, "half")
    assert producer.flush(30) == 0
    admin.delete_topics([deleted])[deleted].result(30)
    for node in cluster.processes:
        with Connection(cluster.port + node) as connection:
            wait_until(lambda: connection.ask("Metadata", 12, Topics=[{"Name": deleted}])["Topics"][0]["ErrorCode"], 20, "it is gone")
    with pytest.raises(confluent_kafka.KafkaException) as refusal:
        producer.commit_transaction(30)
    assert refusal.value.args[0].txn_requires_abort()
    producer.abort_transaction(30)
    producer.begin_transaction()
    producer.produce(kept, "whole")
    producer.commit_transaction(30)
    wait_until(lambda: read_texts(cluster, kept, partitions=1) == {0: ["whole"]}, 20, "only the second transaction is seen")


def test_open_transaction_hides_what_follows(cluster):
    topic = new_topic(cluster, 1)
    first, second = (make_producer(cluster, f"{topic}-{i}") for i in range(2))
    first.begin_transaction()
    first.produce(topic, "first")
    first.flush(30)
    second.begin_transaction()
    second.produce(topic, "second")
    second.commit_transaction(60)
    assert read_texts(cluster, topic, partitions=1) == {0: []}
    first.commit_transaction(60)
    wait_until(lambda: read_texts(cluster, topic, partitions=1) == {0: ["first", "second"]}, 20, "both are seen")


def test_new_producer_fences_the_old(cluster):
    topic = new_topic(cluster, 2)
    old = make_producer(cluster, f"{topic}-a")
    old.begin_transaction()
    old.produce(topic, "lost", partition=0)
    old.flush(30)
    new = make_producer(cluster, f"{topic}-a")
    with pytest.raises(confluent_kafka.KafkaException) as caught:
        old.commit_transaction(30)
    assert caught.value.args[0].code() in (
        confluent_kafka.KafkaError._FENCED, confluent_kafka.KafkaError.PRODUCER_FENCED), caught.value
    new.begin_transaction()
    new.produce(topic, "kept", partition=0)
    new.commit_transaction(60)
    wait_until(lambda: read_texts(cluster, topic) == {0: ["kept"], 1: []}, 20, "only the new producer's is seen")


def committed(cluster, group, topic):
    consumer = confluent_kafka.Consumer({"bootstrap.servers": cluster.plain, "group.id": group})
    [found] = consumer.committed([confluent_kafka.TopicPartition(topic, 0)], 30)
    consumer.close()
    return found.offset


@pytest.mark.parametrize("commits", [True, False])
def test_offsets_count_with_their_transaction(cluster, commits):
    source, target = new_topic(cluster, 1), new_topic(cluster, 1)
    plain = confluent_kafka.Producer({"bootstrap.servers": cluster.plain})
    for number in range(3):
        plain.produce(source, f"{number}")
    plain.flush(30)
    consumer = confluent_kafka.Consumer({
        "bootstrap.servers": cluster.plain, "group.id": source, "enable.auto.commit": False,
        "auto.offset.reset": "earliest"})
    consumer.subscribe([source])
    producer = make_producer(cluster, f"{source}-a")
    producer.begin_transaction()
    for message in consumer.consume(3, 60):
        producer.produce(target, message.value())
    producer.send_offsets_to_transaction(consumer.position(consumer.assignment()), consumer.consumer_group_metadata(), 30)
    (producer.commit_transaction if commits else producer.abort_transaction)(60)
    consumer.close()
    # The markers may not be written yet. The client waits for a stable offset.
    assert committed(cluster, source, source) == (3 if commits else confluent_kafka.OFFSET_INVALID)
    wait_until(lambda: read_texts(cluster, target, partitions=1) == {0: ["0", "1", "2"] if commits else []}, 20, "the copy")


@needs_kafka
def test_message_copier(cluster):
    """Kafka's own exactly-once workload, which copies a topic in transactions together with the offsets."""
    source, target = new_topic(cluster, 1), new_topic(cluster, 1)
    plain = confluent_kafka.Producer({"bootstrap.servers": cluster.plain})
    for number in range(500):
        plain.produce(source, f"{number}")
    plain.flush(30)
    out = kafka_tool(
        "transactional-message-copier", "--broker-list", cluster.plain, "--input-topic", source, "--input-partition", "0",
        "--output-topic", target, "--transactional-id", f"{source}-copier", "--consumer-group", f"{source}-copier",
        "--transaction-size", "50", "--max-messages", "500", "--enable-random-aborts", "--group-mode")
    assert '"consumed":500' in out or '"totalProcessed":500' in out, out
    expected = {0: [f"{number}" for number in range(500)]}
    wait_until(lambda: read_texts(cluster, target, partitions=1) == expected, 20, "each message is copied once")


@needs_kafka
def test_java_producer(cluster):
    """A Java client of Kafka 4.3 uses transaction version 2, in which the leaders add the partitions."""
    topic = new_topic(cluster, 2)
    out = kafka_tool(
        "producer-perf-test", "--topic", topic, "--num-records", "3000", "--record-size", "50", "--throughput", "3000",
        "--transactional-id", f"{topic}-j", "--transaction-duration-ms", "100",
        "--producer-props", f"bootstrap.servers={cluster.plain}")
    assert "3000 records sent" in out
    wait_until(lambda: sum(map(len, read_texts(cluster, topic).values())) == 3000, 20, "all records are committed")


@needs_kafka
def test_transactions_tool(cluster):
    topic = new_topic(cluster, 1)
    identifier = f"{topic}-a"
    base = ("--bootstrap-server", cluster.plain)
    producer = make_producer(cluster, identifier)
    producer.begin_transaction()
    producer.produce(topic, "open")
    producer.flush(30)
    listing = kafka_tool("transactions", *base, "list")
    row = next(line.split() for line in listing.splitlines() if line.startswith(identifier))
    assert row[3] == "Ongoing", listing
    described = kafka_tool("transactions", *base, "describe", "--transactional-id", identifier)
    assert row[2] in described and "Ongoing" in described and f"{topic}-0" in described
    producers = kafka_tool("transactions", *base, "describe-producers", "--topic", topic, "--partition", "0")
    assert producers.splitlines()[1].split()[0] == row[2], producers
    producer.commit_transaction(30)
    wait_until(lambda: "CompleteCommit" in kafka_tool(
        "transactions", *base, "describe", "--transactional-id", identifier), 20, "it is complete")
    hanging = kafka_tool("transactions", *base, "find-hanging", "--topic", topic, "--partition", "0")
    assert len(hanging.splitlines()) == 1, hanging


class Writer(threading.Thread):
    """Commits or aborts one transaction after the other. `committed` contains the values that must be read once."""

    def __init__(self, cluster, topic, name):
        super().__init__()
        self.cluster, self.topic, self.prefix = cluster, topic, name
        self.committed, self.failure, self.ends = [], None, threading.Event()

    def run(self):
        try:
            producer = make_producer(self.cluster, f"{self.topic}-{self.prefix}", transaction_timeout_ms=60_000)
            number = 0
            while not self.ends.is_set():
                number += 1
                if self.write(producer, f"{self.prefix}-{number}", commits=number % 5 != 0) and number % 5 != 0:
                    self.committed.append(f"{self.prefix}-{number}")
        except Exception as failure:  # noqa: BLE001 the test tells it
            self.failure = failure

    def write(self, producer, value, commits):
        """Executes a transaction. Returns False if it had to be aborted."""
        try:
            producer.begin_transaction()
            for partition in range(2):
                producer.produce(self.topic, value, partition=partition)
            # librdkafka may otherwise abort before a coordinator that dies has added the partitions. Its next
            # coordinator then knows no open transaction, which ends the producer, with Kafka's brokers as well.
            assert producer.flush(60) == 0
            end = producer.commit_transaction if commits else producer.abort_transaction
            self.retrying(end)
            return True
        except confluent_kafka.KafkaException as failure:
            if not failure.args[0].txn_requires_abort():
                raise
            self.retrying(producer.abort_transaction)
            return False

    def retrying(self, call):
        while True:
            try:
                return call(10)
            except confluent_kafka.KafkaException as failure:
                if not failure.args[0].retriable():
                    raise


def test_exactly_once_while_brokers_die(apus, tmp_path):
    cluster = Cluster(apus, tmp_path / "cluster", free_port(), extra=["transaction.state.log.num.partitions=5"])
    cluster.start()
    try:
        topic = new_topic(cluster, 2)
        writers = [Writer(cluster, topic, name) for name in "abc"]
        for writer in writers:
            writer.start()

        def goes_on():
            """Also while a broker is down, every writer commits."""
            goals = [len(writer.committed) + 8 for writer in writers]
            wait_until(lambda: all(writer.failure or len(writer.committed) >= goal
                                   for writer, goal in zip(writers, goals)), 60, "every writer commits")

        for node in (0, 1, 2, 0):
            goes_on()
            cluster.kill(node)
            goes_on()
            cluster.start(node)
        goes_on()
        for writer in writers:
            writer.ends.set()
        for writer in writers:
            writer.join(90)
            assert not writer.is_alive() and writer.failure is None, writer.failure
            assert len(writer.committed) > 10, writer.committed
        expected = sorted(value for writer in writers for value in writer.committed)

        def is_exact():
            seen = read_texts(cluster, topic)
            return all(sorted(seen[partition]) == expected for partition in range(2))

        wait_until(is_exact, 30, "every committed value is seen once in each partition, and no other")
    finally:
        cluster.stop()


def test_our_command(cluster):
    def apus(*arguments):
        command = [cluster.program, "transactions", *arguments, "--bootstrap-server", cluster.plain]
        result = subprocess.run(command, capture_output=True, text=True, timeout=60)
        assert result.returncode == 0, result.stderr
        return result.stdout

    topic = new_topic(cluster, 1)
    identifier = f"{topic}-a"
    producer = make_producer(cluster, identifier)
    producer.begin_transaction()
    producer.produce(topic, "open")
    producer.flush(30)
    [row] = [row for row in json.loads(apus("list", "--state", "Ongoing", "--json"))
             if row["transactional_id"] == identifier]
    described = json.loads(apus("describe", "--transactional-id", identifier, "--json"))
    assert (described["producer_id"], described["partitions"]) == (row["producer_id"], [{"topic": topic, "partition": 0}])
    [known] = json.loads(apus("describe", "--topic", topic, "--json"))
    assert (known["producer_id"], known["transaction_start_offset"]) == (row["producer_id"], "0")
    apus("abort", "--topic", topic, "--partition", "0", "--start-offset", "0")
    [known] = json.loads(apus("describe", "--topic", topic, "--json"))
    assert known["transaction_start_offset"] is None
    producer.abort_transaction(30)
    assert read_texts(cluster, topic, partitions=1) == {0: []}
