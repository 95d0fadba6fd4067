"""A replica does not know the producers of records that it has skipped, nor those that have expired."""

import time

import pytest
from cluster import create_topic, log, wait_until
from command_line import Shell
from confluent_kafka import TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from topics import leader, send
from wire import batch

SKIPS = "a follower skips deleted batches of producers"
REPEATS = "stored a batch that an earlier leader may have stored and deleted"
DOUBTS = "cannot tell whether a batch is a late retry"


def write(cluster, data):
    def stored():
        answer = send(cluster, "orders", data)
        return answer if answer.error_code == 0 else None

    return wait_until(stored, 20, "the batch is acknowledged").base_offset


def move_after_deletion(cluster, batches, start):
    """Writes to broker 0, deletes the records before `start`, and moves the partition to broker 1."""
    admin = AdminClient(cluster.settings())
    create_topic(admin, NewTopic("orders", 1, replica_assignment=[[0]], config={"retention.ms": "-1"}))
    for data in batches:
        write(cluster, data)
    [deleted] = admin.delete_records([TopicPartition("orders", 0, start)]).values()
    assert deleted.result(20).low_watermark == start
    Shell(cluster.program, "-b", f"127.0.0.1:{cluster.port}").run("reassign execute --topic orders:0 --replicas 1")
    wait_until(lambda: leader(cluster, "orders").leader_id == 1, 30, "broker 1 leads")


@pytest.mark.parametrize("age_ms", [3_600_000, -600_000], ids=["event time", "clock ahead"])
def test_the_leader_warns_of_a_follower_that_skips_a_producer(own_cluster, age_ms):
    first = batch([b"order"], producer=(7, 0, 0), timestamp=int(time.time() * 1000) - age_ms)
    move_after_deletion(own_cluster, [first], start=1)
    assert own_cluster.leave(1) == 0
    own_cluster.start(1)
    assert write(own_cluster, first) == 1, "the retry is stored again"
    [line] = [line for line in log(own_cluster, 0).splitlines() if SKIPS in line]
    assert "WARN" in line and "follower=1" in line, line


def test_a_move_that_skips_no_producer_reports_nothing(own_cluster):
    now = int(time.time() * 1000)
    batches = [batch([b"deleted"], timestamp=now), batch([b"kept"], producer=(7, 0, 0), timestamp=now)]
    move_after_deletion(own_cluster, batches, start=1)
    assert write(own_cluster, batch([b"delayed"], producer=(8, 0, 0), timestamp=now)) == 2
    assert own_cluster.stop() == {0: 0, 1: 0, 2: 0}
    assert SKIPS not in log(own_cluster, 0)
    assert REPEATS not in log(own_cluster, 1)


@pytest.mark.parametrize("own_cluster", [["producer.id.expiration.ms=100", "producer.id.expiration.check.interval.ms=50"]],
                         indirect=True)
def test_the_leader_warns_of_the_retry_of_an_expired_producer(own_cluster):
    create_topic(AdminClient(own_cluster.settings()),
                 NewTopic("orders", 1, replica_assignment=[[0]], config={"retention.ms": "-1"}))
    first = batch([b"order"], producer=(7, 0, 0))
    wait_until(lambda: write(own_cluster, first) == 1, 30, "the retry is stored again")
    assert own_cluster.stop() == {0: 0, 1: 0, 2: 0}
    [line] = [line for line in log(own_cluster, 0).splitlines() if DOUBTS in line]
    assert "WARN" in line and "offset=1 producer=7" in line, line
