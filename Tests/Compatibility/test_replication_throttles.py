"""A replica that catches up is limited to the configured rate, and returns to the ISR."""

import time
import uuid

import confluent_kafka
import pytest
from confluent_kafka.admin import AdminClient, NewTopic

from cluster import Cluster, free_port, kafka_tool, wait_until
from tools import needs_kafka

RATE = 500_000
SIZE = 8_000_000


@needs_kafka
@pytest.mark.parametrize("side", ["leader", pytest.param("follower", marks=pytest.mark.long)])
def test_a_restarted_replica_catches_up_at_the_throttled_rate(apus, tmp_path, side):
    cluster = Cluster(apus, tmp_path / "cluster", free_port(), extra=["replica.fetch.max.bytes=200000"])
    cluster.start()
    try:
        topic = f"throttled-{uuid.uuid4().hex[:8]}"
        admin = AdminClient({"bootstrap.servers": cluster.plain})
        admin.create_topics([NewTopic(topic, 1, 3)])[topic].result(20)

        def partition():
            return admin.list_topics(topic, 20).topics[topic].partitions.get(0)

        wait_until(lambda: partition() and len(partition().isrs) == 3, 20, "all replicas are in sync")
        away = next(node for node in range(3) if node != partition().leader)
        cluster.leave(away)
        producer = confluent_kafka.Producer({"bootstrap.servers": cluster.plain, "linger.ms": 5})
        for _ in range(SIZE // 100_000):
            producer.produce(topic, bytes(100_000))
        assert producer.flush(60) == 0
        servers = ["--bootstrap-server", cluster.plain, "--alter", "--add-config"]
        kafka_tool("configs", *servers, f"{side}.replication.throttled.replicas=*", "--entity-type", "topics",
                   "--entity-name", topic)
        kafka_tool("configs", *servers, f"{side}.replication.throttled.rate={RATE}", "--entity-type", "brokers",
                   "--entity-default")

        began = time.monotonic()
        cluster.start(away)

        wait_until(lambda: away in partition().isrs, 120, f"node {away} is in sync; see {cluster.folder}")
        # The bytes of one second are free.
        assert time.monotonic() - began > SIZE / RATE * 0.75, "replication was not throttled"
    finally:
        cluster.stop()
