"""A librdkafka client with default timeouts for `apus chaos run --client`: prints the partition of each record.

usage: stock_client.py produce|consume SERVERS
"""

import itertools
import sys
import time

from confluent_kafka import OFFSET_END, Consumer, KafkaError, Message, Producer, TopicPartition
from confluent_kafka.admin import AdminClient
from confluent_kafka.cimpl import NewTopic

PARTITIONS = 6


def delivered(error: KafkaError | None, message: Message) -> None:
    if error is None:
        print(message.partition())


def produce(servers: str) -> None:
    """Writes to a topic of its own, because the run checks every record of its topics."""
    admin = AdminClient({"bootstrap.servers": servers})
    admin.create_topics([NewTopic("stock", PARTITIONS, 3)])["stock"].result()
    producer = Producer({"bootstrap.servers": servers, "enable.idempotence": True})
    for number in itertools.count():
        producer.produce("stock", b"record", partition=number % PARTITIONS, on_delivery=delivered)
        producer.poll(0)
        time.sleep(0.01)


def consume(servers: str) -> None:
    consumer = Consumer({"bootstrap.servers": servers, "group.id": "stock"})
    consumer.assign([TopicPartition("orders", partition, OFFSET_END) for partition in range(PARTITIONS)])
    while True:
        if message := consumer.poll(1):
            delivered(message.error(), message)


if __name__ == "__main__":
    {"produce": produce, "consume": consume}[sys.argv[1]](sys.argv[2])
