"""Writes and reads records with librdkafka. `settings` are those of its clients."""

import time

import confluent_kafka
from cluster import wait_until
from confluent_kafka import Consumer, Producer, TopicPartition


def produce(servers, topic, values):
    failures = []
    producer = Producer({"bootstrap.servers": servers, "acks": "all"})
    for value in values:
        producer.produce(topic, value, partition=0, on_delivery=lambda error, _: error and failures.append(str(error)))
    assert producer.flush(30) == 0 and not failures, failures


def consume(servers, topic, count):
    consumer = Consumer({"bootstrap.servers": servers, "group.id": "none", "enable.auto.commit": False})
    consumer.assign([TopicPartition(topic, 0, 0)])
    values = []
    wait_until(lambda: values.extend(m.value() for m in consumer.consume(count, 0.5) if not m.error())
               or len(values) >= count, 30, f"{count} records of {topic}")
    consumer.close()
    return values


def read(cluster, topic, isolation="read_committed", partitions=2):
    """All values that a consumer reads, by partition, up to the current end."""
    consumer = confluent_kafka.Consumer({
        "bootstrap.servers": cluster.plain, "group.id": "unused", "isolation.level": isolation,
        "enable.auto.commit": False, "enable.partition.eof": True})
    consumer.assign([confluent_kafka.TopicPartition(topic, p, 0) for p in range(partitions)])
    values, ended = {p: [] for p in range(partitions)}, set()
    deadline = time.monotonic() + 60
    while len(ended) < partitions:
        assert time.monotonic() < deadline, f"{topic} has no end: {values}, {ended}"
        message = consumer.poll(1)
        if message is None:
            continue
        if message.error():
            assert message.error().code() == confluent_kafka.KafkaError._PARTITION_EOF, message.error()
            ended.add(message.partition())
        else:
            values[message.partition()].append(message.value().decode())
    consumer.close()
    return values
