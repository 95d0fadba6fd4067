"""The partitions of a worker that has vanished do not wait for the end of its session."""

import pytest
from cluster import wait_until
from confluent_kafka import ShareConsumer
from messages import Connection
from share_groups import QUICK, new_group, write
from topics import new_topic

LONG_SESSIONS = [*QUICK, "group.share.session.timeout.ms=3600000", "group.share.max.session.timeout.ms=3600000"]


def heartbeat(cluster, group, topic, epoch):
    """Uses a new connection each time. Returns the response if it has partitions."""
    for node in cluster.processes:
        with Connection(cluster.port + node) as connection:
            connection.ask("FindCoordinator", 3, Key=group)
            response = connection.ask("ShareGroupHeartbeat", 1, GroupId=group, MemberId="gone", MemberEpoch=epoch,
                                      SubscribedTopicNames=[topic])
        if response["ErrorCode"] == 0 and response["Assignment"]["TopicPartitions"]:
            return response
    return None


@pytest.mark.parametrize("own_cluster", [LONG_SESSIONS], indirect=True, ids=["long-sessions"])
def test_another_worker_takes_over_and_the_first_may_return(own_cluster):
    topic, group = new_topic(own_cluster, 2), new_group(own_cluster)
    write(own_cluster, topic, ["a", "b"], 2)
    epoch = wait_until(lambda: heartbeat(own_cluster, group, topic, 0), 60, "the first worker has partitions", 0.1)["MemberEpoch"]
    with ShareConsumer({**own_cluster.settings(), "group.id": group}) as consumer:
        consumer.subscribe([topic])
        seen = set()

        def has_all_jobs():
            seen.update(job.value() for job in consumer.poll(0.2))
            return seen == {b"a", b"b"}
        wait_until(has_all_jobs, 60, "the second worker reads both partitions")
        wait_until(lambda: heartbeat(own_cluster, group, topic, epoch), 20, "the first worker continues with its epoch", 0.1)
