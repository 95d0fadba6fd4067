"""Consumer groups with real clients: partitions are shared, offsets stored, and groups survive their coordinator."""

import asyncio
import contextlib
import json
import re
import select
import struct
import subprocess
import time
import uuid

import pytest
from confluent_kafka import ConsumerGroupTopicPartitions, KafkaError, TopicPartition
from confluent_kafka.admin import AdminClient, NewPartitions, NewTopic
from kafka.protocol.consumer import JoinGroupRequest, OffsetCommitRequest, OffsetFetchRequest, SyncGroupRequest

from cluster import create_topic, kafka_tool, paused, wait_until
from group_members import committed, fill, make_consumer, numbers, poll_until
from group_requests import commit_topics, join_fields, sync_fields
from tools import needs_kafka
from topics import new_topic, send
from wire import Wire, batch


@pytest.mark.parametrize("strategy", ["range", "cooperative-sticky"])
def test_confluent_kafka_shares_partitions_and_keeps_offsets(cluster, strategy):
    topic, group = new_topic(cluster), f"g-{uuid.uuid4().hex[:8]}"
    fill(cluster, topic, 90)
    settings = {"partition.assignment.strategy": strategy}
    consumers = [make_consumer(cluster, group, **settings) for _ in range(2)]
    for consumer in consumers:
        consumer.subscribe([topic])
    found = []
    poll_until(consumers, lambda: len(found) >= 90 and all(map(numbers, consumers)), 60, "both consume", found)
    assert sorted(sum(map(numbers, consumers), [])) == [0, 1, 2]
    assert set(found) == set(range(90))
    for consumer in consumers:
        consumer.commit(asynchronous=False)
        consumer.close()
    fill(cluster, topic, 30, first=90)
    successor = make_consumer(cluster, group, **settings)
    successor.subscribe([topic])
    rest = []
    poll_until([successor], lambda: len(rest) >= 30, 60, "the successor goes on", rest)
    assert sorted(rest) == list(range(90, 120))
    successor.close()


def test_kafka_python(cluster):
    from kafka import KafkaConsumer

    topic, group = new_topic(cluster), f"g-{uuid.uuid4().hex[:8]}"
    fill(cluster, topic, 30)
    for first in (0, 30):
        consumer = KafkaConsumer(
            topic, bootstrap_servers=cluster.plain, group_id=group, auto_offset_reset="earliest",
            enable_auto_commit=False, consumer_timeout_ms=30_000)
        found = []
        for message in consumer:
            found.append(int(message.value))
            if len(found) == 30:
                break
        assert sorted(found) == list(range(first, first + 30))
        consumer.commit()
        consumer.close()
        fill(cluster, topic, 30, first=30)


def test_aiokafka(cluster):
    from aiokafka import AIOKafkaConsumer

    topic, group = new_topic(cluster), f"g-{uuid.uuid4().hex[:8]}"
    fill(cluster, topic, 30)

    async def run():
        for first in (0, 30):
            consumer = AIOKafkaConsumer(
                topic, bootstrap_servers=cluster.plain, group_id=group, auto_offset_reset="earliest",
                enable_auto_commit=False)
            await consumer.start()
            found = [int((await asyncio.wait_for(consumer.getone(), 30)).value) for _ in range(30)]
            assert sorted(found) == list(range(first, first + 30))
            await consumer.commit()
            await consumer.stop()
            fill(cluster, topic, 30, first=30)

    asyncio.run(run())


def test_kcat(cluster):
    topic, group = new_topic(cluster), f"g-{uuid.uuid4().hex[:8]}"
    fill(cluster, topic, 30)
    result = subprocess.run(
        ["kcat", "-b", cluster.plain, "-G", group, "-X", "auto.offset.reset=earliest", "-c", "30", "-q", topic],
        check=True, capture_output=True, timeout=60)
    assert sorted(map(int, result.stdout.split())) == list(range(30))


def test_a_group_goes_on_when_its_coordinator_is_killed(own_cluster):
    cluster = own_cluster
    topic, group = new_topic(cluster), f"g-{uuid.uuid4().hex[:8]}"
    fill(cluster, topic, 30)
    assigned = []
    consumer = make_consumer(cluster, group)
    consumer.subscribe([topic], on_assign=lambda _, partitions: assigned.append(len(partitions)))
    found = []
    poll_until([consumer], lambda: len(found) >= 30, 60, "the consumer has everything", found)
    consumer.commit(asynchronous=False)
    admin = AdminClient({"bootstrap.servers": cluster.plain})
    coordinator = admin.describe_consumer_groups([group])[group].result(20).coordinator.id
    cluster.kill(coordinator)
    try:
        fill(cluster, topic, 30, first=30)
        poll_until([consumer], lambda: len(found) >= 60, 60, "the consumer goes on", found)
        consumer.commit(asynchronous=False)
        wait_until(lambda: committed(cluster, group, topic) == {0: 20, 1: 20, 2: 20}, 20, "the offsets are there")
        # The new coordinator knows the member, so the assignment is unchanged.
        assert assigned == [3]
    finally:
        cluster.start(coordinator)
    consumer.close()


# A paused follower stays in the ISR, and a commit waits for it.
PATIENT = ["broker.session.timeout.ms=600000", "replica.lag.time.max.ms=600000"]


@contextlib.contextmanager
def stalled_commit(cluster, group, topic):
    """Commits offset 2 while a follower is paused. Yields the coordinator's id and connection, and the request."""
    consumer = make_consumer(cluster, group)
    consumer.commit(offsets=[TopicPartition(topic, 0, 1)], asynchronous=False)
    consumer.close()
    wait_until(lambda: cluster.is_in_sync("__consumer_offsets"), 30, "all replicas are in sync")
    admin = AdminClient({"bootstrap.servers": cluster.plain})
    coordinator = admin.describe_consumer_groups([group])[group].result(20).coordinator.id
    with Wire(cluster.port + coordinator) as wire, paused(cluster.processes[(coordinator + 1) % 3]):
        yield coordinator, wire, wire.tell(OffsetCommitRequest, 7, group_id=group, topics=commit_topics(topic, offset=2))


@pytest.mark.parametrize("own_cluster", [PATIENT], indirect=True, ids=["default timeout"])
def test_a_commit_that_times_out_may_be_stored_later(own_cluster):
    topic = new_topic(own_cluster)
    with stalled_commit(own_cluster, "late", topic) as (_, wire, request):
        assert wire.receive(request).topics[0].partitions[0].error_code == KafkaError.COORDINATOR_NOT_AVAILABLE
    wait_until(lambda: committed(own_cluster, "late", topic) == {0: 2}, 20, "the commit is replicated")


@pytest.mark.parametrize("own_cluster", [[*PATIENT, "offsets.commit.timeout.ms=600000"]], indirect=True, ids=["long timeout"])
def test_a_commit_waits_for_its_configured_timeout(own_cluster):
    create_topic(AdminClient(own_cluster.settings()), NewTopic("led-by-each", 3, replica_assignment=[[0, 1, 2], [1, 2, 0], [2, 0, 1]]))
    with stalled_commit(own_cluster, "patient", "led-by-each") as (coordinator, wire, _):
        # This record waits for the same follower, and for longer than a commit does by default.
        produced = send(own_cluster, "led-by-each", batch([b"a"]), node=coordinator, partition=coordinator, timeout_ms=6000)
        assert produced.error_code == KafkaError.REQUEST_TIMED_OUT
        assert select.select([wire.socket], [], [], 0)[0] == []
    wait_until(lambda: committed(own_cluster, "patient", "led-by-each") == {0: 2}, 20, "the commit is replicated")


def test_a_static_member_restarts_without_a_rebalance(cluster):
    topic, group = new_topic(cluster), f"g-{uuid.uuid4().hex[:8]}"
    assigned = []
    consumers = [make_consumer(cluster, group, **{"group.instance.id": name}) for name in "ab"]
    consumers[0].subscribe([topic], on_assign=lambda _, partitions: assigned.append(len(partitions)))
    consumers[1].subscribe([topic])
    poll_until(consumers, lambda: all(map(numbers, consumers)), 60, "both are assigned")
    before, own = len(assigned), numbers(consumers[1])
    # A static member does not leave the group when it is closed.
    consumers[1].close()
    consumers[1] = make_consumer(cluster, group, **{"group.instance.id": "b"})
    consumers[1].subscribe([topic])
    poll_until(consumers, lambda: numbers(consumers[1]) == own, 30, "the restarted member has its partitions")
    assert len(assigned) == before
    for consumer in consumers:
        consumer.close()


def test_static_members_share_a_topic_that_a_rolling_restart_adds(cluster):
    old, new, group = new_topic(cluster, 2), new_topic(cluster, 2), f"g-{uuid.uuid4().hex[:8]}"

    def start(name, topics):
        consumer = make_consumer(cluster, group, **{"group.instance.id": name, "heartbeat.interval.ms": 500})
        consumer.subscribe(topics)
        return consumer

    consumers = [start("a", [old, new]), start("b", [old])]
    poll_until(consumers, lambda: list(map(len, map(numbers, consumers))) == [3, 1], 30, "one reads the new topic")
    consumers[1].close()
    consumers[1] = start("b", [old, new])
    poll_until(consumers, lambda: list(map(len, map(numbers, consumers))) == [2, 2], 10, "both read the new topic")
    for consumer in consumers:
        consumer.close()


def test_added_partitions_are_assigned_although_the_leader_reads_another_topic(cluster, admin):
    topics, group = [new_topic(cluster, 1) for _ in range(2)], f"g-{uuid.uuid4().hex[:8]}"
    consumers = []
    for topic in topics:
        consumers.append(make_consumer(cluster, group, **{"topic.metadata.refresh.interval.ms": 500}))
        consumers[-1].subscribe([topic])
        poll_until(consumers, lambda: all(map(numbers, consumers)), 30, "each member has its topic")
    admin.create_partitions([NewPartitions(topics[1], 3)])[topics[1]].result(20)
    poll_until(consumers, lambda: numbers(consumers[1]) == [0, 1, 2], 10, "the follower has the added partitions")
    for consumer in consumers:
        consumer.close()


def test_versions_of_clients_before_0_9(cluster):
    """Versions that Kafka 4 has removed: OffsetCommit 0 and 1, and OffsetFetch 0."""
    topic, group = new_topic(cluster), f"g-{uuid.uuid4().hex[:8]}"
    commits, fetches = OffsetCommitRequest.OffsetCommitRequestTopic, OffsetFetchRequest.OffsetFetchRequestTopic
    # The first FindCoordinator request creates the topic for the groups.
    assert committed(cluster, group, topic) == {}

    def ask(kind, version, **fields):
        """The response of the coordinator, which is one of the nodes."""
        def attempt():
            for node in cluster.processes:
                with Wire(cluster.port + node) as wire:
                    [answer] = wire.ask(kind, version, group_id=group, **fields).topics
                # A node may not know the new topic yet. In version 0, error 3 also means that there is no offset.
                expected = {0, 3} if kind is OffsetFetchRequest else {0}
                if {partition.error_code for partition in answer.partitions} <= expected:
                    return [(p.partition_index, p.error_code, getattr(p, "committed_offset", None))
                            for p in answer.partitions]
        return wait_until(attempt, 30, "the coordinator answers")

    for version in (0, 1):
        partition = commits.OffsetCommitRequestPartition(partition_index=version, committed_offset=5)
        assert ask(OffsetCommitRequest, version, topics=[commits(name=topic, partitions=[partition])]) == \
            [(version, 0, None)]
    wanted = [fetches(name=topic, partition_indexes=[0, 1, 2])]
    assert ask(OffsetFetchRequest, 0, topics=wanted) == [(0, 0, 5), (1, 0, 5), (2, 3, -1)]
    assert ask(OffsetFetchRequest, 1, topics=wanted) == [(0, 0, 5), (1, 0, 5), (2, 0, -1)]


@needs_kafka
def test_kafka_console_consumer_and_consumer_groups(cluster):
    topic, group = new_topic(cluster), f"g-{uuid.uuid4().hex[:8]}"
    fill(cluster, topic, 30)
    base = ["--bootstrap-server", cluster.plain]
    out = kafka_tool("console-consumer", *base, "--topic", topic, "--group", group, "--from-beginning",
                     "--max-messages", "30", "--timeout-ms", "60000")
    assert sorted(map(int, out.split())) == list(range(30))
    fill(cluster, topic, 6, first=30)

    def describe(*options):
        out = kafka_tool("consumer-groups", *base, "--describe", "--group", group, *options)
        return [line.split() for line in out.splitlines() if line.startswith(group)]

    # Partition, committed offset, end, lag.
    assert sorted(row[2:6] for row in describe()) == [[str(p), "10", "12", "2"] for p in range(3)]
    assert describe("--state")[0][-2:] == ["Empty", "0"]
    assert group in kafka_tool("consumer-groups", *base, "--list").split()
    kafka_tool("consumer-groups", *base, "--group", group, "--topic", topic, "--reset-offsets", "--to-earliest",
               "--execute")
    assert committed(cluster, group, topic) == {0: 0, 1: 0, 2: 0}
    out = kafka_tool("consumer-groups", *base, "--group", group, "--topic", f"{topic}:1", "--delete-offsets")
    assert "Successful" in out
    assert committed(cluster, group, topic) == {0: 0, 2: 0}
    out = kafka_tool("consumer-groups", *base, "--group", group, "--delete")
    assert "successful" in out
    assert group not in kafka_tool("consumer-groups", *base, "--list").split()


def test_the_groups_command(cluster, apus):
    topic, group = new_topic(cluster), f"g-{uuid.uuid4().hex[:8]}"
    fill(cluster, topic, 30)

    def run(*arguments, code=0):
        result = subprocess.run([apus, "groups", *arguments, "-b", cluster.plain], capture_output=True, text=True,
                                timeout=60)
        assert result.returncode == code, result.stderr
        return result.stdout

    def lags():
        rows = json.loads(run("describe", "--group", group, "--json"))["partitions"]
        return {row["partition"]: (row["committed"], row["lag"], row["member"] is not None) for row in rows}

    consumer = make_consumer(cluster, group)
    consumer.subscribe([topic])
    found = []
    poll_until([consumer], lambda: len(found) >= 30, 60, "the consumer has everything", found)
    consumer.commit(asynchronous=False)
    fill(cluster, topic, 3)
    assert lags() == {p: (10, 1, True) for p in range(3)}
    assert f"{group}  classic  Stable" in re.sub(" +", "  ", run("list"))
    reset = ["reset-offsets", "--group", group, "--topic", f"{topic}:0,1", "--shift-by=-4"]
    assert "Nothing was changed" in run(*reset)
    run(*reset, "--execute", code=1)
    consumer.close()
    wait_until(lambda: not any(owned for _, _, owned in lags().values()), 20, "the member has left")
    before = int(time.time() * 1000)
    assert "The offsets were set" in run(*reset, "--execute")
    rows = json.loads(run("describe", "--group", group, "--json"))["partitions"]
    assert [row["unownedSince"] >= before for row in rows] == [True, True, False]
    assert re.search(r"no member, last commit \d+ s ago", run("describe", "--group", group))
    assert lags() == {0: (6, 5, False), 1: (6, 5, False), 2: (10, 1, False)}
    run("delete-offsets", "--group", group, "--topic", f"{topic}:2")
    assert set(lags()) == {0, 1}
    wait_until(lambda: cluster.is_in_sync("__consumer_offsets"), 30, "all replicas are in sync")
    run("delete", "--group", group)
    run("describe", "--group", group, code=1)
    # The last record of the group is its tombstone, which all in-sync replicas have.
    logs = map(str, (cluster.folder / "0" / "data").glob("__consumer_offsets-*/*.log"))
    dump = subprocess.run([apus, "dump-log", "--json", "--records", *logs], capture_output=True, text=True).stdout
    stored = [entry for entry in map(json.loads, dump.splitlines())
              if entry["type"] == "groupRecord" and entry["key"].get("group") == group]
    assert {entry["record"] for entry in stored} == {"offset", "classicGroup"}
    assert stored[-1]["record"] == "classicGroup" and stored[-1]["value"] is None


def test_a_subscribed_partition_without_an_owner_is_described_with_its_lag(cluster, apus):
    topic, group = new_topic(cluster), f"g-{uuid.uuid4().hex[:8]}"
    fill(cluster, topic, 6)
    admin = AdminClient({"bootstrap.servers": cluster.plain})
    admin.alter_consumer_group_offsets([ConsumerGroupTopicPartitions(group, [TopicPartition(topic, 1, 1)])])[group].result(30)
    name = struct.pack(">hih", 0, 1, len(topic)) + topic.encode()
    fields = join_fields(group, instance="i", session=60_000)
    fields["protocols"][0].metadata = name + struct.pack(">i", -1)
    with Wire(admin.describe_consumer_groups([group])[group].result(30).coordinator.port) as wire:
        joined = wire.ask(JoinGroupRequest, 5, **fields)
        only_partition_0 = name + struct.pack(">iii", 1, 0, -1)
        synced = wire.ask(SyncGroupRequest, 3, **sync_fields(group, joined.member_id, joined.generation_id, only_partition_0))
    assert synced.error_code == 0
    report = json.loads(subprocess.check_output([apus, "groups", "describe", "--group", group, "--json", "-b", cluster.plain], timeout=60))
    rows = [(row["member"], row["committed"], row["lag"]) for row in report["partitions"]]
    assert rows == [(joined.member_id, None, None), (None, 1, 1), (None, None, 2)]
