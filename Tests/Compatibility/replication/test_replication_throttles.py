"""A replica that catches up is held back by the configured rate, and returns to the ISR without it."""

import pytest
from confluent_kafka.admin import AdminClient, NewTopic

from cluster import alter_broker, create_topic, wait_until
from records import produce
from topics import leader, set_config

SIZE = 4_000_000


@pytest.mark.parametrize("own_cluster", [["replica.fetch.max.bytes=200000"]], indirect=True, ids=["small fetches"])
@pytest.mark.parametrize("side", ["leader", pytest.param("follower", marks=pytest.mark.long)])
def test_a_restarted_replica_catches_up_at_the_throttled_rate(own_cluster, side):
    cluster, rate = own_cluster, f"{side}.replication.throttled.rate"
    admin = AdminClient(cluster.settings())
    for topic in ("throttled", "free"):
        create_topic(admin, NewTopic(topic, 1, replica_assignment=[[0, 1, 2]]))
    set_config(admin, "throttled", **{f"{side}.replication.throttled.replicas": "*"})
    alter_broker(cluster, rate, "1")
    cluster.leave(2)
    for topic, size in (("throttled", SIZE), ("free", 2 * SIZE)):
        produce(cluster.settings() | {"batch.size": 100_000}, topic, [bytes(100_000)] * (size // 100_000))

    cluster.start(2)
    # Without the throttle, both topics would get the same bytes in each fetch, and the smaller one would end first.
    wait_until(lambda: 2 in leader(cluster, "free").isr_nodes, 30, f"the other topic is in sync; see {cluster.folder}")
    copied = sum(file.stat().st_size for file in (cluster.folder / "2" / "data" / "throttled-0").glob("*.log"))
    assert copied < SIZE / 2 and 2 not in leader(cluster, "throttled").isr_nodes

    alter_broker(cluster, rate, None)
    wait_until(lambda: 2 in leader(cluster, "throttled").isr_nodes, 30, f"node 2 is in sync; see {cluster.folder}")
