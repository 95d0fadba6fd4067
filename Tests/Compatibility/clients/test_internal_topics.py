"""Coordinators and producers keep their state while the topics and brokers under them change."""

import os
import time
import types

import pytest
from cluster import Cluster, create_topic, free_port, wait_until
from confluent_kafka import KafkaError, KafkaException
from confluent_kafka.admin import AdminClient, NewPartitions, NewTopic
from group_requests import join_fields, sync_fields
from kafka import KafkaAdminClient, TopicPartition
from kafka.protocol.consumer import HeartbeatRequest, JoinGroupRequest, OffsetFetchRequest, SyncGroupRequest
from kafka.protocol.metadata import FindCoordinatorRequest
from proc_files import cpu_seconds
from single_node import SingleNode
from transactional import Transactional
from wire import MetadataRequest, Wire, batch, lead_or_none

OFFSETS, TRANSACTIONS = "__consumer_offsets", "__transaction_state"
SMALL = ["offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1",
         "group.initial.rebalance.delay.ms=0"]
UNKNOWN_SERVER_ERROR, LOADING, NOT_ENOUGH_REPLICAS, OUT_OF_ORDER_SEQUENCE = -1, (14, 15, 16), 19, 45


@pytest.fixture
def three(apus, tmp_path):
    cluster = Cluster(apus, tmp_path / "cluster", free_port(), extra=SMALL)
    try:
        cluster.start()
        yield cluster
    finally:
        for node in list(cluster.processes):
            cluster.kill(node)


@pytest.fixture
def single(apus, tmp_path):
    """Starts a node with further configuration lines."""
    nodes = []

    def start(*extra):
        nodes.append(SingleNode(apus, tmp_path, free_port(), [*SMALL, "offsets.topic.replication.factor=1", *extra]))
        nodes[0].start()
        wait_until(lambda: lead_or_none(nodes[0].port), 20, f"the node serves; see {tmp_path}")
        return nodes[0]
    yield start
    for node in nodes:
        node.kill()


def admin_of(port):
    return AdminClient({"bootstrap.servers": f"127.0.0.1:{port}"})


def partition(port, topic, creates=False):
    """Partition 0 in the metadata of a broker; None if it has no leader."""
    with Wire(port) as wire:
        wanted = [MetadataRequest.MetadataRequestTopic(name=topic)]
        [answer] = wire.ask(MetadataRequest, 9, topics=wanted, allow_auto_topic_creation=creates).topics
    return next((one for one in answer.partitions if one.partition_index == 0 and one.leader_id >= 0), None)


def await_partition(port, topic, creates=False):
    return wait_until(lambda: partition(port, topic, creates), 20, f"{topic} has a leader")


def keep_replicas(admin, cluster, topic, replicas):
    """Removes the other replicas of partition 0, and waits until its leader, the first replica, knows it."""
    admin.alter_partition_reassignments({TopicPartition(topic, 0): replicas})
    wait_until(lambda: partition(cluster.port + replicas[0], topic).replica_nodes == replicas, 20, "they are removed")


def ask_coordinator(port, kind, version, **fields):
    """Finds the coordinator of the group, and repeats the request until it has loaded its log."""
    def ask():
        with Wire(port) as wire:
            [found] = wire.ask(FindCoordinatorRequest, 4, key_type=0, coordinator_keys=["g"]).coordinators
        if found.error_code:
            return None
        with Wire(found.port) as wire:
            answer = wire.ask(kind, version, **fields)
        return None if answer.error_code in LOADING else [answer]
    return wait_until(ask, 20, f"{kind.__name__} is answered")[0]


def join(port):
    answer = ask_coordinator(port, JoinGroupRequest, 5, **join_fields("g", instance="static", session=60_000))
    assert answer.error_code == 0
    return answer


def sync(port, member, assignment=None):
    fields = sync_fields("g", member.member_id, member.generation_id, assignment, group_instance_id="static")
    return ask_coordinator(port, SyncGroupRequest, 5, **fields)


def send_sequence(wire, topic, producer, sequence):
    return wire.produce(topic, batch([b"x"], (producer, 0, sequence), timestamp=int(time.time() * 1000)))


def test_topics_are_created_while_a_broker_is_stopped(three):
    admin = admin_of(three.port)
    create_topic(admin, NewTopic("old", replica_assignment=[[2, 0, 1]], num_partitions=1,
                                 config={"message.timestamp.type": "LogAppendTime"}))
    with Wire(three.port + 2) as wire:
        first = send_sequence(wire, "old", 7, 0)
    assert three.leave(2) == 0
    admin = admin_of(three.port)
    admin.create_topics([NewTopic("new", 3, 3)])["new"].result(30)
    admin.create_partitions([NewPartitions("old", 4)])["old"].result(30)
    for topic in ["new", "automatic", OFFSETS, TRANSACTIONS]:
        placed = await_partition(three.port, topic, creates=True)
        assert (sorted(placed.replica_nodes), sorted(placed.isr_nodes)) == ([0, 1, 2], [0, 1])
    # The new leader knows the time of the old one.
    with Wire(three.port + partition(three.port, "old").leader_id) as wire:
        retry = send_sequence(wire, "old", 7, 0)
    assert (retry.error_code, retry.base_offset, retry.log_append_time_ms) == (0, 0, first.log_append_time_ms)
    three.start(2)
    wait_until(lambda: three.is_in_sync("new"), 20, "the broker joins the ISR")


def test_coordinators_keep_their_state_when_followers_are_removed(three):
    create_topic(admin_of(three.port), NewTopic("t", 1, 3))
    member, producer = join(three.port), Transactional(three, "t")
    assert producer.initialize() == 0 and producer.produce(b"x") == 0
    admin = KafkaAdminClient(bootstrap_servers=three.plain)
    for topic in [OFFSETS, TRANSACTIONS]:
        before = await_partition(three.port, topic)
        keep_replicas(admin, three, topic, [before.leader_id, (before.leader_id + 1) % 3])
        keep_replicas(admin, three, topic, [before.leader_id])
        assert partition(three.port + before.leader_id, topic).leader_epoch > before.leader_epoch
    admin.close()
    assert sync(three.port, member, b"mine").error_code == 0
    assert ask_coordinator(three.port, HeartbeatRequest, 3, group_id="g", generation_id=member.generation_id,
                           member_id=member.member_id, group_instance_id="static").error_code == 0
    assert producer.end(commits=True)[0] == 0
    wait_until(lambda: producer.latest() == 2, 20, "the marker is written")


@pytest.mark.long
def test_a_first_batch_that_lacked_replicas_is_not_overtaken(three):
    config = {"min.insync.replicas": "2"}
    create_topic(admin_of(three.port), NewTopic("t", replica_assignment=[[0, 1]], num_partitions=1, config=config))
    assert three.leave(1) == 0
    wait_until(lambda: partition(three.port, "t").isr_nodes == [0], 20, "the ISR shrinks")
    with Wire(three.port) as wire:
        assert send_sequence(wire, "t", 7, 0).error_code == NOT_ENOUGH_REPLICAS
        three.start(1)
        wait_until(lambda: three.is_in_sync("t"), 20, "the ISR grows")
        assert [send_sequence(wire, "t", 7, sequence).error_code for sequence in (1, 1, 0, 1)] == [
            NOT_ENOUGH_REPLICAS, OUT_OF_ORDER_SEQUENCE, 0, 0]


@pytest.mark.long
def test_a_first_batch_that_lacked_its_coordinator_is_not_overtaken(apus, tmp_path):
    cluster = Cluster(apus, tmp_path / "cluster", free_port(), extra=[
        *SMALL, "transaction.state.log.replication.factor=1", "transaction.state.log.min.isr=1"])
    try:
        cluster.start()
        admin = admin_of(cluster.port)
        create_topic(admin, NewTopic(TRANSACTIONS, replica_assignment=[[2]], num_partitions=1))
        create_topic(admin, NewTopic("t", replica_assignment=[[0]], num_partitions=1))
        producer = Transactional(cluster, "t")
        assert producer.initialize() == 0 and producer.add("t") == {"t": 0}
        cluster.leave(2)
        assert producer.produce(b"x", 0, version=9, passing=set()) == NOT_ENOUGH_REPLICAS
        cluster.start(2)
        assert [producer.produce(b"x", sequence, version=9) for sequence in (1, 0, 1)] == [OUT_OF_ORDER_SEQUENCE, 0, 0]
    finally:
        for node in list(cluster.processes):
            cluster.kill(node)


def test_the_offsets_topic_can_neither_grow_nor_be_deleted(single):
    node = single()
    member, admin = join(node.port), admin_of(node.port)
    with pytest.raises(KafkaException, match="would be lost") as failure:
        admin.create_partitions([NewPartitions(OFFSETS, 7)])[OFFSETS].result(30)
    assert failure.value.args[0].code() == KafkaError.INVALID_PARTITIONS
    assert sync(node.port, member, b"mine").error_code == 0
    with pytest.raises(KafkaException) as failure:
        admin.delete_topics([OFFSETS])[OFFSETS].result(30)
    assert failure.value.args[0].code() == KafkaError.TOPIC_EXCEPTION
    assert bytes(sync(node.port, member).assignment) == b"mine"


@pytest.mark.parametrize("codec", [1, *(pytest.param(codec, marks=pytest.mark.long) for codec in (2, 3, 4))])
def test_the_size_limit_of_a_group_applies_after_the_compression(single, codec):
    node = single(f"offsets.topic.compression.codec={codec}")
    assert sync(node.port, join(node.port), os.urandom(1_700_000)).error_code == UNKNOWN_SERVER_ERROR
    log = node.folder / "server.log"
    wait_until(lambda: "raise max.message.bytes of this topic" in log.read_text(), 20, f"{log} has the remedy")
    member, assignment = join(node.port), b"partition" * 190_000
    assert sync(node.port, member, assignment).error_code == 0
    node.kill()
    node.start()
    wait_until(lambda: lead_or_none(node.port), 20, "the node serves again")
    # While the coordinator loads, it answers REBALANCE_IN_PROGRESS.
    wait_until(lambda: bytes(sync(node.port, member).assignment) == assignment, 20, "the stored assignment is returned")


def test_a_group_that_is_larger_than_a_segment_is_logged_with_the_remedy(single):
    node = single("offsets.topic.segment.bytes=1048576", "message.max.bytes=2000000")
    member = join(node.port)
    assert sync(node.port, member, os.urandom(1_700_000)).error_code == UNKNOWN_SERVER_ERROR
    log = node.folder / "server.log"
    wait_until(lambda: "raise segment.bytes of this topic" in log.read_text(), 20, f"{log} has the remedy")


def test_a_transaction_in_compressed_logs_survives_a_restart(single):
    node = single("offsets.topic.compression.codec=3", "transaction.state.log.min.isr=1")
    admin = admin_of(node.port)
    create_topic(admin, NewTopic(TRANSACTIONS, 1, 1, config={"cleanup.policy": "compact", "compression.type": "zstd"}))
    create_topic(admin, NewTopic("t", 1, 1))
    # The only node has the id 1.
    producer = Transactional(types.SimpleNamespace(port=node.port - 1), "t")
    producer._coordinator = lambda key_type=1: 1
    join(node.port)
    assert producer.initialize() == 0 and producer.commit_offset(42, version=5) == 0
    node.kill()
    for topic, codec in [(OFFSETS, 3), (TRANSACTIONS, 4)]:
        assert (node.folder / "data" / f"{topic}-0" / f"{0:020}.log").read_bytes()[22] & 7 == codec
    node.start()
    wait_until(lambda: lead_or_none(node.port), 20, "the node serves again")
    assert producer.end(commits=True)[0] == 0
    wanted = [OffsetFetchRequest.OffsetFetchRequestTopic(name="t", partition_indexes=[0])]

    def committed():
        answer = ask_coordinator(node.port, OffsetFetchRequest, 6, group_id=producer.identifier, topics=wanted)
        return answer.topics[0].partitions[0].committed_offset
    wait_until(lambda: committed() == 42, 20, "the offset is committed")


@pytest.mark.long
def test_many_producers_are_remembered_at_a_linear_cost(single):
    node = single()

    def add_producers(topic, ids):
        start = cpu_seconds(node.process.pid)
        assert all(send_sequence(wire, topic, producer, 0).base_offset == producer for producer in ids)
        return cpu_seconds(node.process.pid) - start

    for topic in ("few", "many"):
        create_topic(admin_of(node.port), NewTopic(topic, 1, 1))
    few = many = 0
    with Wire(node.port) as wire:
        add_producers("many", range(30_000))
        # The cost of a request depends on the load of the machine, so the topics take turns.
        for first in range(0, 3_000, 150):
            few += add_producers("few", range(first, first + 150))
            many += add_producers("many", range(30_000 + first, 30_150 + first))
        assert [send_sequence(wire, topic, 0, 0).base_offset for topic in ("few", "many")] == [0, 0]
    print(f"CPU for the first 3,000 producers: {few:.3f} s; for 3,000 more beside 30,000: {many:.3f} s")
    assert many <= 1.5 * few
