"""Apus and Kafka can use each other's data directories.

Skipped where Kafka is absent.
"""

import pytest
from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from kafka.protocol.admin import ListGroupsRequest
from kafka.protocol.consumer import (HeartbeatRequest, JoinGroupRequest, OffsetCommitRequest, OffsetFetchRequest,
                                     SyncGroupRequest)
from kafka.protocol.metadata import FindCoordinatorRequest
from kafka.protocol.producer import InitProducerIdRequest

from cluster import ROOT, wait_until
from group_requests import commit_topics, fetch_fields, join_fields, sync_fields
from records import deliver, read_to_end
from replaceable_node import ADDRESS, PORT, ReplaceableNode, is_serving
from tools import needs_kafka
from wire import Wire, finds_coordinators

pytestmark = needs_kafka

CODECS = ["none", "gzip", "snappy", "lz4", "zstd"]
RECORDS = 400


def write_numbers(name, start, codec, **settings):
    """A transactional producer commits the records, and aborts 100 more."""
    producer = Producer({"bootstrap.servers": ADDRESS, "enable.idempotence": True, "compression.type": codec, **settings})

    def send(numbers):
        records = ({"value": str(number) * 40, "key": str(number), "timestamp": 1_000_000 + number} for number in numbers)
        assert set(deliver(producer, name, records)) == {None}

    if "transactional.id" not in settings:
        send(range(start, start + RECORDS))
        return
    producer.init_transactions(30)
    producer.begin_transaction()
    send(range(start, start + RECORDS))
    producer.commit_transaction(30)
    producer.begin_transaction()
    send(range(10_000_000, 10_000_100))
    producer.abort_transaction(30)


def check_numbers(name, count):
    """Reads `count` records with read_committed, and checks that there are no more."""
    messages = read_to_end({"bootstrap.servers": ADDRESS, "isolation.level": "read_committed"}, name, offset=0)[0]
    assert all(message.value() == message.key() * 40 for message in messages)
    assert [int(message.key()) for message in messages] == list(range(count)), name


def offset_at(name, timestamp):
    consumer = Consumer({"bootstrap.servers": ADDRESS, "group.id": "unused"})
    [found] = consumer.offsets_for_times([TopicPartition(name, 0, timestamp)], timeout=20)
    consumer.close()
    return found.offset


@pytest.mark.parametrize("first", [pytest.param("kafka", marks=pytest.mark.long), "apus"])
def test_a_data_directory_changes_hands(apus, tmp_path, first):
    second = "apus" if first == "kafka" else "kafka"
    names = [f"data-{codec}" for codec in CODECS]
    node = ReplaceableNode(apus, tmp_path)
    node.create(first)
    try:
        wait_until(is_serving, 30, "the first program serves")
        admin = AdminClient({"bootstrap.servers": ADDRESS})
        configs = {"segment.bytes": "1048576", "retention.ms": "-1"}
        for future in admin.create_topics([NewTopic(n, 1, 1, config=configs) for n in [*names, "txn"]]).values():
            future.result(30)
        for codec in CODECS:
            write_numbers(f"data-{codec}", 0, codec)
        if first == "kafka":
            write_numbers("txn", 0, "none", **{"transactional.id": "changes-hands"})
        for round_number, program in enumerate([second, first], start=1):
            node.stop()
            node.start(program)
            wait_until(is_serving, 30, f"{program} serves")
            for codec in CODECS:
                check_numbers(f"data-{codec}", RECORDS * round_number)
                assert offset_at(f"data-{codec}", 1_000_000 + 7) == 7
                write_numbers(f"data-{codec}", RECORDS * round_number, codec)
                check_numbers(f"data-{codec}", RECORDS * (round_number + 1))
            if first == "kafka":
                check_numbers("txn", RECORDS)
    finally:
        node.stop()


def ask(kind, version, **fields):
    """Repeats the request until the coordinator has loaded its groups."""
    def attempt():
        with Wire(PORT) as wire:
            answer = wire.ask(kind, version, **fields)
        return None if "error_code=14," in repr(answer) or "error_code=16," in repr(answer) else answer
    return wait_until(attempt, 30, f"{kind.__name__} is answered")


def has_coordinator(consumer):
    """A new coordinator may not be ready yet."""
    try:
        return consumer.committed([TopicPartition("t", 0)], timeout=20)
    except KafkaException:
        return None


@pytest.mark.parametrize("first", [pytest.param("kafka", marks=pytest.mark.long), "apus"])
def test_groups_change_hands(apus, tmp_path, first):
    second = "apus" if first == "kafka" else "kafka"
    node = ReplaceableNode(apus, tmp_path)
    node.create(first)
    try:
        wait_until(is_serving, 30, "the first program serves")
        admin = AdminClient({"bootstrap.servers": ADDRESS})
        admin.create_topics([NewTopic("t", 2, 1)])["t"].result(30)
        # FindCoordinator creates the topic for the groups.
        wait_until(lambda: admin.list_consumer_groups().result(10).valid is not None, 30, "groups are listed")
        consumer = Consumer({"bootstrap.servers": ADDRESS, "group.id": "self-managed"})
        wait_until(lambda: has_coordinator(consumer), 30, "there is a coordinator")
        consumer.commit(offsets=[TopicPartition("t", 0, 17)], asynchronous=False)
        consumer.close()
        if first == "kafka":
            modern = Consumer({"bootstrap.servers": ADDRESS, "group.id": "modern", "group.protocol": "consumer"})
            modern.subscribe(["t"])
            wait_until(lambda: modern.poll(0.1) is None and modern.assignment(), 30, "the member has its partitions")
            modern.commit(offsets=[TopicPartition("t", 1, 4)], asynchronous=False)
        member = ask(JoinGroupRequest, 7, **join_fields("static", instance="i", session=600_000)).member_id
        assignment = ask(SyncGroupRequest, 5, **sync_fields("static", member, 1, b"assigned", group_instance_id="i"))
        assert assignment.assignment == b"assigned"
        ask(OffsetCommitRequest, 7, group_id="static", member_id=member, generation_id_or_member_epoch=1,
            topics=commit_topics(offset=23))
        for program in (second, first):
            node.stop()
            node.start(program)
            wait_until(is_serving, 30, f"{program} serves")
            # The member continues in its generation with its assignment.
            heartbeat = dict(group_id="static", generation_id=1, member_id=member, group_instance_id="i")
            wait_until(lambda: ask(HeartbeatRequest, 4, **heartbeat).error_code == 0, 20, "the member is known")
            assert ask(SyncGroupRequest, 5, **sync_fields("static", member, 1, group_instance_id="i")) \
                .assignment == b"assigned"
            for group, offset in [("static", 23), ("self-managed", 17)]:
                [topic] = ask(OffsetFetchRequest, 7, **fetch_fields(7, group, [0])).topics
                assert topic.partitions[0].committed_offset == offset
            listed = {group.group_id: group.group_type.lower() for group in ask(ListGroupsRequest, 5).groups}
            expected = {"static": "classic", "self-managed": "classic"}
            if first == "kafka":
                expected["modern"] = "consumer"
            assert listed == expected
    finally:
        node.stop()


OLD_LOGS = [f"java-{release}-{codec}.log" for release in ("0.9", "0.10") for codec in ("none", "gzip", "snappy", "lz4")]


def transactional(identifier):
    producer = Producer({"bootstrap.servers": ADDRESS, "transactional.id": identifier, "linger.ms": 0})
    producer.init_transactions(60)
    producer.begin_transaction()
    return producer


def send(producer, numbers):
    for number in numbers:
        producer.produce("txn", str(number).encode() * 40, key=str(number).encode())
    assert producer.flush(30) == 0


def initialized(identifier):
    """The producer id and epoch of a transactional id."""
    found = []

    def attempt():
        with Wire(PORT) as wire:
            wire.ask(FindCoordinatorRequest, 4, key_type=1, coordinator_keys=[identifier])
            answer = wire.ask(InitProducerIdRequest, 4, transactional_id=identifier, transaction_timeout_ms=60_000,
                              producer_id=-1, producer_epoch=-1)
        found[:] = [answer.producer_id, answer.producer_epoch]
        return answer.error_code == 0
    wait_until(attempt, 60, "the transactional id is initialized")
    return tuple(found)


@pytest.mark.parametrize("first", [pytest.param("kafka", marks=pytest.mark.long), "apus"])
def test_transactions_change_hands(apus, tmp_path, first):
    """The next program has the epochs of all transactional ids, and ends a transaction that was left open."""
    node = ReplaceableNode(apus, tmp_path)
    node.create(first)
    try:
        wait_until(is_serving, 30, "the first program serves")
        admin = AdminClient({"bootstrap.servers": ADDRESS})
        admin.create_topics([NewTopic("txn", 1, 1)])["txn"].result(30)
        producer, epoch = initialized("known")
        for round_number, program in enumerate(["kafka" if first == "apus" else "apus", first], start=1):
            committed = transactional("open")
            send(committed, range(100 * (round_number - 1), 100 * round_number))
            committed.commit_transaction(30)
            committed.begin_transaction()
            send(committed, range(10_000_000, 10_000_010))
            node.stop()
            del committed
            node.start(program)
            wait_until(is_serving, 30, f"{program} serves")
            assert initialized("known") == (producer, epoch + round_number)
            with_next_epoch = transactional("open")
            with_next_epoch.abort_transaction(30)
            check_numbers("txn", 100 * round_number)
    finally:
        node.stop()


def old_value(i):
    return None if i % 7 == 6 and i % 4 != 0 else f"value-{i}-".encode() * (1 + i % 5)


@pytest.mark.parametrize("program", ["apus", pytest.param("kafka", marks=pytest.mark.long)])
def test_a_log_of_a_broker_before_0_11_is_served(apus, tmp_path, program):
    """Kafka's own broker runs the same test, which defines the expected behavior."""
    node = ReplaceableNode(apus, tmp_path)
    node.create(program)
    try:
        wait_until(is_serving, 30, "the node serves")
        topic = NewTopic("old", len(OLD_LOGS), 1, config={"retention.ms": "-1"})
        admin = AdminClient({"bootstrap.servers": ADDRESS})
        admin.create_topics([topic])["old"].result(30)
        node.stop()
        for partition, name in enumerate(OLD_LOGS):
            [folder] = tmp_path.glob(f"node/**/old-{partition}")
            for index in folder.glob("*.*index"):
                index.unlink()
            golden = ROOT / "Tests" / "Base" / "WireTests" / "KafkaRecords" / "Golden" / name
            (folder / f"{0:020}.log").write_bytes(golden.read_bytes())
        for mark in tmp_path.glob("node/**/.kafka_cleanshutdown"):
            mark.unlink()
        node.start(program)
        wait_until(is_serving, 30, "the node serves again")
        producer = Producer({"bootstrap.servers": ADDRESS, "acks": "all"})
        for partition in range(len(OLD_LOGS)):
            producer.produce("old", b"new", partition=partition)
        assert producer.flush(30) == 0
        old_client = {"api.version.request": False, "broker.version.fallback": "0.9.0"}
        for settings in ({}, old_client) if program == "apus" and finds_coordinators(PORT) else ({},):
            for partition, name in enumerate(OLD_LOGS):
                assert read_old(partition, 41, **settings) == [*((i, old_value(i)) for i in range(40)), (40, b"new")], name
        for partition, name in enumerate(OLD_LOGS):
            consumer = Consumer({"bootstrap.servers": ADDRESS, "group.id": "unused"})
            [found] = consumer.offsets_for_times([TopicPartition("old", partition, 1_700_000_000_100)], timeout=20)
            consumer.close()
            assert found.offset == (40 if "-0.9-" in name else 10), name
    finally:
        node.stop()


def read_old(partition, count, **settings):
    consumer = Consumer({"bootstrap.servers": ADDRESS, "group.id": "unused", "enable.auto.commit": False, **settings})
    consumer.assign([TopicPartition("old", partition, 0)])
    read = []
    wait_until(lambda: read.extend(consumer.consume(count, 0.2)) or len(read) >= count, 30, f"old-{partition} is read")
    consumer.close()
    return [(message.offset(), message.value()) for message in read]
