"""`apus consume --group` shares partitions with other members and commits the offsets of printed records."""

import contextlib
import signal
import subprocess
import uuid

import pytest
from confluent_kafka import Consumer
from confluent_kafka.admin import AdminClient, NewPartitions

from cluster import kafka_tool, wait_until
from group_members import committed, fill, make_consumer, numbers, poll_until
from messages import Connection
from records import produce
from tools import needs_kafka
from topics import leader, new_topic


class Member:
    """A process of the command, and the records that it has printed."""

    def __init__(self, cluster, apus, folder, topic, group, *options):
        self.file = folder / uuid.uuid4().hex
        with open(self.file, "wb") as out:
            self.process = subprocess.Popen(
                [apus, "consume", "--topic", topic, "--group", group, "--from-beginning", "-b", cluster.plain,
                 *options],
                stdout=out, stderr=subprocess.PIPE, text=True)

    def printed(self):
        return list(map(int, self.file.read_text().split()))

    def leave(self):
        self.process.send_signal(signal.SIGINT)
        _, errors = self.process.communicate(timeout=30)
        assert self.process.returncode == 0, errors


def test_a_limit_commits_what_was_printed(cluster, apus, tmp_path):
    topic, group = new_topic(cluster), f"g-{uuid.uuid4().hex[:8]}"
    fill(cluster, topic, 30)
    first = Member(cluster, apus, tmp_path, topic, group, "--max-messages", "7")
    assert first.process.wait(60) == 0
    assert len(first.printed()) == 7
    assert sum(committed(cluster, group, topic).values()) == 7
    rest = Member(cluster, apus, tmp_path, topic, group, "--exit-at-end")
    assert rest.process.wait(60) == 0
    assert sorted(first.printed() + rest.printed()) == list(range(30))


@pytest.mark.parametrize("protocol", ["classic", "consumer"])
def test_a_group_that_begins_at_the_end_reads_an_added_partition_from_its_start(own_cluster, protocol):
    cluster = own_cluster
    topic, group, found = new_topic(cluster), f"g-{uuid.uuid4().hex[:8]}", []
    fill(cluster, topic, 30)
    settings = {"group.id": group, "group.protocol": protocol, "auto.offset.reset": "latest", "topic.metadata.refresh.interval.ms": 500}
    with contextlib.closing(Consumer(cluster.settings() | settings)) as consumer:
        consumer.subscribe([topic])
        poll_until([consumer], lambda: numbers(consumer) == [0, 1, 2], 60, "the consumer has the partitions", found)
        admin = AdminClient(cluster.settings())
        admin.create_partitions([NewPartitions(topic, 4)])[topic].result(20)
        wait_until(lambda: committed(cluster, group, topic) == {3: 0}, 20, "the group has an offset for the partition")
        leader(cluster, topic, 3)
        produce(cluster.settings(), topic, ({"value": str(index), "partition": 3} for index in range(100, 110)))
        poll_until([consumer], lambda: len(found) >= 10, 60, "the records come", found)
    assert found == list(range(100, 110))


def test_it_shares_partitions_with_other_clients_and_leaves_at_once(cluster, apus, tmp_path):
    topic, group = new_topic(cluster), f"g-{uuid.uuid4().hex[:8]}"
    fill(cluster, topic, 30)
    member = Member(cluster, apus, tmp_path, topic, group)
    wait_until(lambda: len(member.printed()) == 30, 60, "the member reads all records")
    other = make_consumer(
        cluster, group, **{"partition.assignment.strategy": "range", "enable.auto.commit": True})
    other.subscribe([topic])
    poll_until([other], lambda: numbers(other), 60, "the other member has partitions")
    fill(cluster, topic, 30, first=30)
    found = []
    poll_until([other], lambda: len(member.printed()) + len(found) >= 60, 60, "both members read", found)
    assert found and len(member.printed()) > 30
    member.leave()
    # The session timeout is 45 seconds.
    poll_until([other], lambda: numbers(other) == [0, 1, 2], 20, "the other member takes over", found)
    fill(cluster, topic, 30, first=60)
    poll_until([other], lambda: len(member.printed()) + len(found) >= 90, 60, "the other member continues", found)
    assert sorted(member.printed() + found) == list(range(90))
    other.close()


def test_it_leaves_its_group_after_a_failure(cluster, apus, tmp_path):
    topic, group = new_topic(cluster), f"g-{uuid.uuid4().hex[:8]}"
    admin = AdminClient(cluster.settings())
    coordinator = admin.describe_consumer_groups([group])[group].result(20).coordinator.id
    with Connection(cluster.port + coordinator) as leader:
        def join(name):
            return leader.ask("JoinGroup", 3, GroupId=group, MemberId=name, SessionTimeoutMs=600_000, RebalanceTimeoutMs=600_000,
                              ProtocolType="consumer", Protocols=[{"Name": "range", "Metadata": bytes(10)}])

        def members():
            return {one["MemberId"] for one in leader.ask("DescribeGroups", 0, Groups=[group])["Groups"][0]["Members"]}

        own = wait_until(lambda: join("")["MemberId"], 30, "the leader has joined")
        member = Member(cluster, apus, tmp_path, topic, group)
        [other] = wait_until(lambda: members() - {own}, 60, "the command joins")
        leader.ask("SyncGroup", 2, GroupId=group, MemberId=own, GenerationId=join(own)["GenerationId"],
                   Assignments=[{"MemberId": other, "Assignment": bytes(3)}])
        assert "cannot be decoded" in member.process.communicate(timeout=60)[1]
        assert (member.process.returncode, members()) == (1, {own})
        leader.ask("LeaveGroup", 2, GroupId=group, MemberId=own)


def test_it_goes_on_when_its_coordinator_is_killed(own_cluster, apus, tmp_path):
    cluster = own_cluster
    topic, group = new_topic(cluster), f"g-{uuid.uuid4().hex[:8]}"
    fill(cluster, topic, 30)
    member = Member(cluster, apus, tmp_path, topic, group)
    wait_until(lambda: len(member.printed()) == 30, 60, "the member reads all records")
    admin = AdminClient({"bootstrap.servers": cluster.plain})
    coordinator = admin.describe_consumer_groups([group])[group].result(20).coordinator.id
    cluster.kill(coordinator)
    try:
        fill(cluster, topic, 30, first=30)
        wait_until(lambda: len(member.printed()) == 60, 30, "the member continues")
        wait_until(lambda: committed(cluster, group, topic) == {0: 20, 1: 20, 2: 20}, 30, "the offsets are committed")
    finally:
        cluster.start(coordinator)
    member.leave()
    assert sorted(member.printed()) == list(range(60))


@needs_kafka
def test_kafka_shows_it_as_a_member(cluster, apus, tmp_path):
    topic, group = new_topic(cluster), f"g-{uuid.uuid4().hex[:8]}"
    fill(cluster, topic, 30)
    member = Member(cluster, apus, tmp_path, topic, group, "--client-id", "reader")

    def describe():
        out = kafka_tool("consumer-groups", "--bootstrap-server", cluster.plain, "--describe", "--group", group)
        return sorted((row[2], row[3], row[5], row[8]) for row in
                      (line.split() for line in out.splitlines() if line.startswith(group)))

    # Partition, committed offset, lag, client.
    wait_until(lambda: describe() == [(str(p), "10", "0", "reader") for p in range(3)], 60, "all offsets are committed")
    member.leave()
