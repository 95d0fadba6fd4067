"""Writes and reads records with librdkafka. `settings` are those of its clients."""

import contextlib

from cluster import PATIENCE, wait_until
from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, Producer, TopicPartition


def deliver(producer, topic, records, batched=True):
    """Writes records, and returns the error code or None for each.

    A record is a value for partition 0, or a dictionary of the arguments of `Producer.produce`."""
    codes = []
    for record in records:
        arguments = record if isinstance(record, dict) else {"value": record, "partition": 0}
        producer.produce(topic, **arguments, on_delivery=lambda error, _: codes.append(error and error.code()))
        if not batched:
            producer.flush(30 * PATIENCE)
    assert producer.flush(30 * PATIENCE) == 0, f"records for {topic} were neither acknowledged nor refused"
    return codes


def produce(settings, topic, records, batched=True):
    """Writes records like `deliver`. All must be acknowledged."""
    assert set(deliver(Producer(settings), topic, records, batched)) <= {None}


@contextlib.contextmanager
def assigned(settings, topic, partitions, offset):
    """A consumer that reads partitions without joining a group."""
    defaults = {"group.id": "none", "enable.auto.commit": False, "check.crcs": True, "fetch.wait.max.ms": 50}
    with contextlib.closing(Consumer(defaults | settings)) as consumer:
        consumer.assign([TopicPartition(topic, partition, offset) for partition in partitions])
        yield consumer


def consume(settings, topic, count, partition=0):
    """The values of a partition from offset 0, as soon as there are `count` or more."""
    values = []

    def has_all():
        values.extend(message.value() for message in consumer.consume(1000, 0.1) if not message.error())
        return len(values) >= count

    with assigned(settings, topic, [partition], 0) as consumer:
        wait_until(has_all, 30, f"{count} records of {topic}", pause=0)
    return values


def read_to_end(settings, topic, partitions=(0,), offset=OFFSET_BEGINNING, ignores_errors=False):
    """The messages of each partition up to its end."""
    found, ended = {partition: [] for partition in partitions}, set()

    def has_ended():
        for message in consumer.consume(1000, 0.05):
            if message.error() is None:
                found[message.partition()].append(message)
            elif message.error().code() == KafkaError._PARTITION_EOF:
                ended.add(message.partition())
            elif not ignores_errors:
                # The consumer looks for its group, although it does not use it.
                assert message.error().code() == KafkaError.GROUP_AUTHORIZATION_FAILED, message.error()
        return ended == set(partitions)

    with assigned({"enable.partition.eof": True} | settings, topic, partitions, offset) as consumer:
        wait_until(has_ended, 30, f"{topic} is read", pause=0)
    return found


def read_texts(cluster, topic, isolation="read_committed", partitions=2, **options):
    """The values of each partition as text, from offset 0 to the end."""
    found = read_to_end(cluster.settings() | {"isolation.level": isolation}, topic, range(partitions), 0, **options)
    return {partition: [message.value().decode() for message in messages] for partition, messages in found.items()}
