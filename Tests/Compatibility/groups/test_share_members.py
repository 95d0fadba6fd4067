"""The partitions of a worker that has vanished do not wait for the end of its session."""

import contextlib

import pytest
from cluster import wait_until
from confluent_kafka import ShareConsumer
from messages import Connection
from share_groups import QUICK, new_group, write
from topics import new_topic

LONG_SESSIONS = [*QUICK, "group.share.session.timeout.ms=3600000", "group.share.max.session.timeout.ms=3600000"]
RARE_HEARTBEATS = [*(line for line in LONG_SESSIONS if "heartbeat" not in line),
                   "group.share.heartbeat.interval.ms=1800000", "group.share.max.heartbeat.interval.ms=1800000"]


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


@pytest.mark.parametrize("own_cluster", [RARE_HEARTBEATS], indirect=True, ids=["rare-heartbeats"])
def test_a_closed_connection_does_not_wait_for_the_heartbeat_interval(own_cluster):
    topic, group = new_topic(own_cluster, 2), new_group(own_cluster)
    wait_until(lambda: heartbeat(own_cluster, group, topic, 0), 60, "the first worker has partitions", 0.1)
    with contextlib.ExitStack() as stack:
        connections = [stack.enter_context(Connection(own_cluster.port + node)) for node in own_cluster.processes]

        def has_both(connection):
            response = connection.ask("ShareGroupHeartbeat", 1, GroupId=group, MemberId="other", MemberEpoch=0,
                                      SubscribedTopicNames=[topic])
            return response["ErrorCode"] == 0 and [len(one["Partitions"]) for one in response["Assignment"]["TopicPartitions"]] == [2]
        wait_until(lambda: any(map(has_both, connections)), 30, "the second worker has both partitions", 0.1)
