"""The migration in place of docs/start/migrating.md: Kafka becomes Apus one node at a time, while a producer writes."""

import contextlib
import os
import subprocess

import pytest
from cluster import KAFKA, PATIENCE, create_topic, free_port, wait_until
from confluent_kafka import Consumer, Producer
from confluent_kafka.admin import AdminClient, NewTopic
from tools import needs_kafka

pytestmark = [pytest.mark.long, needs_kafka]


def test_a_running_cluster_changes_to_apus_and_a_node_back(apus, tmp_path):
    port = free_port()
    servers = ",".join(f"127.0.0.1:{port + node}" for node in range(3))
    environment = os.environ | {"KAFKA_JIT": "1", "KAFKA_PROPERTIES": "offsets.topic.num.partitions=3"}

    def cluster(command, *words, **variables):
        subprocess.run([KAFKA.parent / "kafka-cluster", command, tmp_path, *map(str, words)], check=True,
                       stdin=subprocess.DEVNULL, env=environment | variables)

    def run(*words):
        return subprocess.run([apus, *words], capture_output=True, text=True, check=False)

    def is_in_sync():
        done = run("topics", "describe", "--under-replicated-partitions", "-b", servers)
        return done.returncode == 0 and "orders" not in done.stdout and "__consumer_offsets" not in done.stdout

    written, errors, read = [], [], []

    def write():
        for _ in range(30):
            written.append(str(len(written)).encode())
            producer.produce("orders", written[-1], partition=len(written) % 3,
                             on_delivery=lambda error, _: error and errors.append(error))
        assert (producer.flush(60 * PATIENCE), errors) == (0, [])

    def has_read_all():
        read.extend(message.value() for message in consumer.consume(100, 0.1) if not message.error())
        return len(read) >= len(written)

    try:
        cluster("start", port, 3)
        create_topic(AdminClient({"bootstrap.servers": servers}), NewTopic("orders", 3, 3))
        producer = Producer({"bootstrap.servers": servers, "enable.idempotence": True})
        consumer = Consumer({"bootstrap.servers": servers, "group.id": "billing", "auto.offset.reset": "earliest"})
        with contextlib.closing(consumer):
            consumer.subscribe(["orders"])
            for node, variables in [(0, {"BROKER": apus}), (1, {"BROKER": apus}), (2, {"BROKER": apus}), (0, {})]:
                write()
                wait_until(has_read_all, 60, f"the group has read all; see {tmp_path}")
                check = run("server", "--check", tmp_path / str(node) / "server.properties")
                assert check.returncode == 0, check.stdout
                cluster("stop", node)
                write()
                cluster("restart", node, **variables)
                wait_until(is_in_sync, 60, f"node {node} is in sync; see {tmp_path}", 0.5)
            write()
            wait_until(has_read_all, 60, f"the group has read all; see {tmp_path}")
    finally:
        cluster("kill")
    assert sorted(read) == sorted(written)
