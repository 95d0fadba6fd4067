"""Consumers in a group, and the numbered records that they read."""

from cluster import wait_until
from confluent_kafka import Consumer, ConsumerGroupTopicPartitions
from confluent_kafka.admin import AdminClient
from records import produce


def fill(cluster, topic, count, first=0):
    produce(cluster.settings(), topic, ({"value": str(index), "partition": index % 3} for index in range(first, first + count)))


def make_consumer(cluster, group, **settings):
    return Consumer({
        "bootstrap.servers": cluster.plain, "group.id": group, "auto.offset.reset": "earliest",
        "enable.auto.commit": False, "session.timeout.ms": 10_000, **settings})


def poll_until(consumers, condition, seconds, what, found=None):
    """Polls all consumers until `condition` is true, and adds the records to `found`."""
    def step():
        for consumer in consumers:
            message = consumer.poll(0.05)
            if message is not None and message.error() is None and found is not None:
                found.append(int(message.value()))
        return condition()
    wait_until(step, seconds, what)


def numbers(consumer):
    return sorted(partition.partition for partition in consumer.assignment())


def committed(cluster, group, topic):
    admin = AdminClient({"bootstrap.servers": cluster.plain})
    answer = admin.list_consumer_group_offsets([ConsumerGroupTopicPartitions(group)])[group].result(20)
    return {p.partition: p.offset for p in answer.topic_partitions if p.topic == topic}
