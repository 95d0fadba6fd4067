"""A producer that keeps writing while a test stops and starts nodes."""

import logging
import threading

from cluster import PATIENCE, wait_until
from confluent_kafka import Producer


class Writer(threading.Thread):
    """An idempotent producer that writes ascending numbers to all partitions until it is finished.

    `pause` is the time in seconds between two rounds, and `key` maps a number to the key of its record."""

    def __init__(self, settings, topic, partitions, pause=0.01, key=lambda number: None):
        super().__init__(daemon=True)
        self.topic = topic
        self.partitions = partitions
        self.pause = pause
        self.key = key
        self.has_overtaken = False
        log = logging.getLogger(self.name)
        log.setLevel(logging.DEBUG)
        log.addFilter(self.logged)
        self.producer = Producer({**settings, "enable.idempotence": True, "debug": "eos",
                                  "retry.backoff.max.ms": 100, "reconnect.backoff.max.ms": 200}, logger=log)
        self.acknowledged, self.errors = [[] for _ in range(partitions)], []
        self.finishing = threading.Event()
        self.start()

    def run(self):
        number = 0
        while not self.finishing.wait(self.pause):
            for index in range(self.partitions if len(self.producer) < 1000 else 0):
                number += 1
                self.producer.produce(self.topic, str(number), self.key(number), index, on_delivery=self.delivered)
            self.producer.poll(0)

    def delivered(self, error, message):
        if error:
            self.errors.append(error)
        else:
            self.acknowledged[message.partition()].append(message.value().decode())

    def logged(self, record):
        """Notes that librdkafka has sent a batch to a new leader before the old one had refused its predecessor."""
        text = record.getMessage()
        if "skipped sequence numbers" in text and "NOT_LEADER_FOR_PARTITION" in text:
            self.has_overtaken = True
        return False

    def without_own_repeats(self, partitions):
        """After that, it raises its epoch and sends all unacknowledged records as new ones."""
        return [list(dict.fromkeys(values)) for values in partitions] if self.has_overtaken else partitions

    def await_progress(self):
        """Waits until every partition has acknowledged a record that was not sent yet."""
        wanted = [len(values) + len(self.producer) // self.partitions + 3 for values in self.acknowledged]
        wait_until(lambda: all(len(values) >= count for values, count in zip(self.acknowledged, wanted, strict=True)),
                   20, f"all partitions of {self.topic} acknowledge records")

    def finish(self):
        self.finishing.set()
        self.join()
        assert (self.producer.flush(20 * PATIENCE), self.errors) == (0, [])
        # The logger keeps this object. Its producer would create the topic in a later cluster on the same port.
        del self.producer
        return self.acknowledged
