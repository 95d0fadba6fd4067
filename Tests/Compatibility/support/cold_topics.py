"""Writes and reads the tiered and cloud topics of a `StoreNode`."""

import contextlib
import time
import uuid

from cluster import PATIENCE, create_topic
from confluent_kafka import Consumer, KafkaError, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from records import produce
from stores import StoreNode

# Slices have a 32nd of it.
CACHE = 1 << 20
TIERED = {"remote.storage.enable": "true", "local.retention.bytes": "1", "local.retention.ms": "1", "segment.ms": "5000"}
# Its records stay in the write-ahead log.
CLOUD = {"apus.storage": "cloud", "segment.ms": str(2 ** 62), "local.retention.ms": "-1"}


def new_node(apus, folder, store, *extra):
    if store is None:
        store = folder / "store"
        store.mkdir()
    return StoreNode(apus, folder / "node", store, f"apus.cloud.cache.bytes={CACHE}", *extra, prefix=uuid.uuid4().hex).format()


def new_topic(node, config, name=None):
    name = name or f"t{uuid.uuid4().hex[:8]}"
    create_topic(AdminClient({"bootstrap.servers": node.address}), NewTopic(name, 1, 1, config=config))
    return name


def numbered(count, size=1000, start=0):
    return [b"%d " % number + b"x" * size for number in range(start, start + count)]


def write(node, topic, values, keys=None, start=0):
    """The timestamp of each record is its number plus one, so a segment is old enough to be rolled at once."""
    settings = {"bootstrap.servers": node.address, "batch.size": 8000, "log_level": 0, "enable.idempotence": True}
    produce(settings, topic, ({"value": value, "key": keys and keys[number - start], "timestamp": number + 1}
                              for number, value in enumerate(values, start)))


def cold_topic(node, values):
    topic = new_topic(node, TIERED)
    write(node, topic, values)
    node.await_cold(topic, len(values))
    return topic


@contextlib.contextmanager
def reader(node, *topics, offset=0, **config):
    consumer = Consumer({"bootstrap.servers": node.address, "group.id": "reader", "enable.auto.commit": False,
                         "enable.partition.eof": True, "fetch.wait.max.ms": 20, "auto.offset.reset": "error",
                         "check.crcs": True, **config})
    consumer.assign([TopicPartition(topic, 0, offset) for topic in topics])
    try:
        yield consumer
    finally:
        consumer.close()


def until_end(consumer):
    """The values up to the next end of a partition, and the error that came instead, if any."""
    values, deadline = [], time.monotonic() + 30 * PATIENCE
    while time.monotonic() < deadline:
        if (message := consumer.poll(0.1)) is None:
            continue
        if message.error():
            return values, None if message.error().code() == KafkaError._PARTITION_EOF else message.error().code()
        values.append(message.value())
    raise AssertionError(f"no end after {len(values)} records")


def read(node, topic, **options):
    with reader(node, topic, **options) as consumer:
        values, error = until_end(consumer)
    assert error is None
    return values


def commit(node, topic, offset):
    with reader(node) as consumer:
        consumer.commit(offsets=[TopicPartition(topic, 0, offset)], asynchronous=False)


def committed(node, topic):
    with reader(node) as consumer:
        return consumer.committed([TopicPartition(topic, 0)], timeout=20 * PATIENCE)[0].offset
