"""Kills nodes while idempotent producers write, measures the pauses, and checks all records."""

import threading
import time

from confluent_kafka import Producer

from . import traffic

TOPIC, PARTITIONS, PRODUCERS = "failover", 6, 3


class SteadyProducer(threading.Thread):
    """Writes numbered records to its partitions in turn, and records the time of each acknowledgement.

    It connects to all brokers: with a single connection, librdkafka would wait for a second after losing it.
    The reconnect backoff is that of Kafka's Java clients: librdkafka's default grows to 10 s if a broker is killed
    twice within a short time, and would dominate the result.
    """

    def __init__(self, cluster, name, rate=300, partitions=PARTITIONS, written=None):
        super().__init__(daemon=True)
        self.written = written or range(partitions)
        self.label, self.rate, self.partitions = name, rate, partitions
        self.acknowledged = [[] for _ in range(partitions)]
        self.times = [[] for _ in range(partitions)]
        self.failed = []
        self.must_end = threading.Event()
        self.producer = Producer({
            **cluster.client, "acks": "all", "enable.idempotence": True, "linger.ms": 0,
            "message.timeout.ms": 120_000, "reconnect.backoff.ms": 50, "reconnect.backoff.max.ms": 1000,
            "enable.sparse.connections": False, "log_level": 0})

    def delivered(self, number, partition):
        def note(error, _):
            if error is None:
                self.acknowledged[partition].append(number)
                self.times[partition].append(time.monotonic())
            else:
                self.failed.append((number, str(error)))
        return note

    def run(self):
        number, begin = 0, time.monotonic()
        while not self.must_end.is_set():
            while number < (time.monotonic() - begin) * self.rate:
                partition = self.written[number % len(self.written)]
                self.producer.produce(
                    TOPIC, f"{self.label}:{number}".encode(), partition=partition,
                    on_delivery=self.delivered(number, partition))
                number += 1
            self.producer.poll(0.002)
        self.producer.flush(60)

    def longest_pause(self, begin, end):
        """The longest time without an acknowledgement from any partition that overlaps with the interval."""
        longest = 0
        for partition in self.written:
            known = list(self.times[partition])
            last = max((t for t in known if t < begin), default=begin)
            times = [last, *(t for t in known if begin <= t <= end), end]
            longest = max(longest, *(second - first for first, second in zip(times, times[1:])))
        return longest

    def has_caught_up(self):
        """Whether each of its partitions has acknowledged a record within the last second."""
        since = time.monotonic() - 1
        return all(self.times[partition] and self.times[partition][-1] > since for partition in self.written)


def violations(values, producers):
    """The numbers of lost, duplicated, reordered and failed records."""
    lost = duplicated = reordered = failed = 0
    for producer in producers:
        failed += len(producer.failed)
        for partition in range(producer.partitions):
            pairs = (value.split(b":") for value in values[partition])
            numbers = [int(number) for label, number in pairs if int(label) == producer.label]
            present = set(numbers)
            lost += sum(1 for number in producer.acknowledged[partition] if number not in present)
            duplicated += len(numbers) - len(present)
            reordered += sum(1 for a, b in zip(numbers, numbers[1:]) if b < a)
    return lost, duplicated, reordered, failed


def settle(producers):
    end = time.monotonic() + 60
    while not all(producer.has_caught_up() for producer in producers):
        if time.monotonic() > end:
            raise RuntimeError("some partitions acknowledge nothing although all nodes run")
        time.sleep(0.05)


def run(cluster, kills, observe, report=lambda text: None, shares=(range(PARTITIONS),) * PRODUCERS, rate=300):
    """Kills one node after the other; returns the longest pause of each kill in seconds, and the violations.

    Each range of partitions in `shares` has a producer of `rate` records a second."""
    partitions = max(share.stop for share in shares)
    traffic.create_topic(cluster, TOPIC, partitions)
    # Kafka names leaders before they serve. If one refuses a producer's first batch and accepts the second, librdkafka reports
    # both as written (KAFKA-15591). That loss is not the result of a kill, so each leader must first have answered a fetch.
    traffic.read_all(cluster, TOPIC, partitions)
    producers = [SteadyProducer(cluster, name, rate, partitions, share) for name, share in enumerate(shares)]
    for producer in producers:
        producer.start()
    time.sleep(2)
    pauses = []
    try:
        for kill in range(kills):
            node = kill % 3
            settle(producers)
            begin = time.monotonic()
            cluster.kill(node)
            while time.monotonic() < begin + observe:
                time.sleep(0.05)
            end = time.monotonic()
            each = [producer.longest_pause(begin, end) for producer in producers]
            pauses.append(max(each))
            report(f"kill {kill + 1} of node {node}: " + " ".join(f"{pause * 1000:.0f}" for pause in each) + " ms")
            cluster.launch(node)
            traffic.await_full(cluster, [TOPIC])
            time.sleep(1.5)
    finally:
        for producer in producers:
            producer.must_end.set()
        for producer in producers:
            producer.join(70)
    return pauses, violations(traffic.read_all(cluster, TOPIC, partitions), producers), sum(
        len(numbers) for producer in producers for numbers in producer.acknowledged)
