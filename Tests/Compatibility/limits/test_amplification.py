"""Small requests that ask for much memory or work. Each test has its own node, and watches what the node uses."""

import os
import socket
import struct

import pytest
from confluent_kafka.admin import AdminClient, NewTopic
from kafka.protocol.admin import ListTransactionsRequest
from kafka.record.default_records import DefaultRecordBatchBuilder

from cluster import create_topic, free_port, wait_until
from proc_files import memory_bytes
from raw_connections import Raw
from single_node import SingleNode
from wire import FetchRequest, MetadataRequest, ProduceRequest, Wire, batch, lead_or_none, messages, produce_fields

TOPIC, PARTITIONS, LONG, FOREVER = "t", 200, "x" * 32_000, 2**31 - 1
OFFSET_COMMIT, FIND_COORDINATOR, CREATE_ACLS, DELETE_ACLS, ALTER_CONFIGS, DELETE_GROUPS = 8, 10, 30, 31, 33, 42
INVALID_CONFIG, INVALID_REQUEST, INVALID_PRODUCER_ID_MAPPING, INVALID_REGULAR_EXPRESSION = 40, 42, 49, 128


def megabytes(node):
    """The most memory that the node has had so far."""
    return memory_bytes(node.process.pid, "VmHWM") / (1 << 20)


@pytest.fixture
def node(apus, tmp_path):
    node = SingleNode(apus, tmp_path, free_port(), [
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS",
        "offsets.topic.num.partitions=1", "offsets.topic.replication.factor=1", "message.max.bytes=100000"])
    node.start()
    try:
        wait_until(lambda: lead_or_none(node.port), 20, f"the node serves; see {tmp_path}")
        config = {"compression.type": "uncompressed", "max.message.bytes": "2000000"}
        create_topic(AdminClient({"bootstrap.servers": f"127.0.0.1:{node.port}"}), NewTopic(TOPIC, PARTITIONS, 1, config=config))
        node.before = megabytes(node)
        yield node
        assert lead_or_none(node.port)
    finally:
        node.kill()


def stays_small(node):
    return megabytes(node) - node.before < 60


def text(value):
    return struct.pack(">h", -1) if value is None else struct.pack(">h", len(value.encode())) + value.encode()


def array(elements):
    return struct.pack(">i", len(elements)) + b"".join(elements)


def ask(node, key, version, body):
    """The response without its header; None if the node closes the connection."""
    raw = Raw(node.port)
    with raw.socket:
        raw.socket.settimeout(120)
        raw.send(struct.pack(">hhih", key, version, 1, -1) + body)
        answer = raw.receive()
    return answer and answer[4:]


def commit(node, group, partitions):
    entries = array([struct.pack(">iqh", partition, 1, 0) for partition in partitions])
    return ask(node, OFFSET_COMMIT, 2, text(group) + struct.pack(">ihq", -1, 0, -1) + array([text(TOPIC) + entries]))


def await_coordinator(node):
    wait_until(lambda: ask(node, FIND_COORDINATOR, 0, text("g")) and commit(node, "g", [0])[-2:] == b"\0\0", 20, "a commit")


def send_batches(node, version, batches, transactional_id=None):
    """The results of one request with several batches for the same partition."""
    fields = produce_fields(TOPIC, *batches, acks=1, transactional_id=transactional_id)
    with Wire(node.port) as wire:
        return wire.ask(ProduceRequest, version, **fields).responses[0].partition_responses


def fetch(topics, session=0, epoch=0, wait=0):
    kind = FetchRequest.FetchTopic
    topics = [kind(topic=name, partitions=[kind.FetchPartition(partition=index, fetch_offset=0, partition_max_bytes=1000)
                                           for index in range(count)]) for name, count in topics.items()]
    return dict(replica_id=-1, max_wait_ms=wait, min_bytes=FOREVER, max_bytes=1000, isolation_level=0, session_id=session,
                session_epoch=epoch, topics=topics, forgotten_topics_data=[])


def alter(node, kind, name, configs):
    """The error code of AlterConfigs."""
    resource = bytes([kind]) + text(name) + array([text(key) + text(value) for key, value in configs])
    return struct.unpack_from(">h", ask(node, ALTER_CONFIGS, 0, array([resource]) + b"\0"), 8)[0]


def test_a_long_name_is_not_repeated_for_many_partitions(node):
    await_coordinator(node)
    assert commit(node, LONG, [0])[-2:] == b"\0\0"
    assert commit(node, LONG, [0] * 4000) is None
    assert stays_small(node)


def test_a_name_with_thousands_of_combining_marks_is_not_hashed(node):
    assert ask(node, FIND_COORDINATOR, 0, text("a\u0301\u0316" * 1000)) is not None
    assert ask(node, FIND_COORDINATOR, 0, text("a" + "\u0301" * 8000 + "\u0316" * 8000)) is None


def test_a_group_is_deleted_in_batches_that_its_topic_accepts(node):
    await_coordinator(node)
    for partition in range(10):
        assert commit(node, LONG, [partition])[-2:] == b"\0\0"
    assert ask(node, DELETE_GROUPS, 0, array([text(LONG)]))[-2:] == b"\0\0"


def test_old_messages_are_converted_one_partition_at_a_time(node):
    results = send_batches(node, 2, [messages([bytes(1_000_000)], codec=1)] * 120)
    assert [result.base_offset for result in results] == list(range(120))
    assert stays_small(node)


def test_a_response_explains_a_limited_number_of_rejected_records(node):
    builder = DefaultRecordBatchBuilder(2, 1, False, -1, -1, -1, 1 << 20)
    for index in range(600):
        builder.append(index, timestamp=1 << 60, key=None, value=None, headers=[])
    results = send_batches(node, 8, [bytes(builder.build())] * 20)
    assert [len(result.record_errors) for result in results] == [600, 400] + [0] * 18
    assert all(result.error_code for result in results)


def test_a_request_has_one_transactional_producer(node):
    results = send_batches(node, 8, [batch([b""], (producer, 0, 0), transactional=True) for producer in range(3)], "id")
    assert [result.error_code == INVALID_PRODUCER_ID_MAPPING for result in results] == [False, True, True]


def test_a_fetch_session_keeps_no_long_names(node):
    with Wire(node.port) as wire:
        assert wire.ask(FetchRequest, 7, **fetch({TOPIC: 1})).session_id != 0
        assert wire.ask(FetchRequest, 7, **fetch({TOPIC: 1, LONG: 1})).session_id == 0


def test_a_connection_has_one_waiting_fetch_at_most(node):
    with Wire(node.port) as wire:
        session = wire.ask(FetchRequest, 7, **fetch({TOPIC: PARTITIONS})).session_id
        for epoch in range(1, 11):
            wire.tell(FetchRequest, 7, **fetch({}, session, epoch, wait=FOREVER))
        # The session has not got beyond the first of them.
        with Wire(node.port) as other:
            assert lead_or_none(node.port)
            wait_until(lambda: other.ask(FetchRequest, 7, **fetch({}, session, 2)).error_code == 0, 2, "the second epoch is next")


def test_a_waiting_fetch_ends_with_its_connection(node):
    request = FetchRequest(**fetch({TOPIC: PARTITIONS}, epoch=-1, wait=FOREVER), version=7)
    request.with_header(correlation_id=1, client_id="")
    frame = request.encode(header=True, framed=True)
    for _ in range(400):
        with Wire(node.port) as wire:
            wire.socket.sendall(frame)
            wire.socket.shutdown(socket.SHUT_WR)
            assert wire.socket.recv(1) == b""
    assert megabytes(node) - node.before < 10


def test_a_topic_id_with_many_names_is_answered_once(node):
    kind = MetadataRequest.MetadataRequestTopic
    with Wire(node.port) as wire:
        [known] = wire.ask(MetadataRequest, 12, topics=[kind(name=TOPIC)]).topics
        assert len(wire.ask(MetadataRequest, 12, topics=[kind(topic_id=known.topic_id, name=name) for name in "abc"]).topics) == 1


def test_a_pattern_that_expands_is_not_compiled(node):
    with Wire(node.port) as wire:
        for pattern, error in [(r"\pL{1,9}", 0), (r"\pL" * 10_000, INVALID_REGULAR_EXPRESSION)]:
            answer = wire.ask(ListTransactionsRequest, 2, state_filters=[], producer_id_filters=[], duration_filter=-1,
                              transactional_id_pattern=pattern)
            assert answer.error_code == error
    assert stays_small(node)


def test_a_long_acl_is_not_repeated_for_many_filters(node):
    ask(node, CREATE_ACLS, 1, array([b"\2" + text(LONG) + b"\3" + text("User:" + LONG) + text("*") + b"\3\3"]))
    answer = ask(node, DELETE_ACLS, 1, array([b"\1" + text(None) + b"\1" + text(None) + text(None) + b"\1\1"] * 1000))
    assert struct.unpack_from(">h", answer, 8)[0] == INVALID_REQUEST


@pytest.mark.parametrize("kind, name, configs, error", [
    (2, TOPIC, [("segment.bytes", "0"), ("segment.bytes", None)], INVALID_REQUEST),
    (2, TOPIC, [("apus.leader.zones", ",".join(map(str, range(5000))))], INVALID_CONFIG),
    (4, "01", [("log.retention.ms", "1")], INVALID_REQUEST),
    (2, TOPIC, [("retention.ms", "0" * 32_000 + "1")], INVALID_CONFIG),
], ids=["repeated key", "many zones", "other name of a broker", "padded number"])
def test_configs_that_are_refused(node, kind, name, configs, error):
    assert alter(node, kind, name, configs) == error


@pytest.mark.long
def test_a_node_reads_its_snapshot_of_large_records(node, tmp_path):
    def largest_snapshot():
        try:
            return max((entry.stat().st_size for entry in os.scandir(tmp_path / "data" / "__cluster_metadata-0")
                        if entry.name.endswith(".checkpoint")), default=0)
        except FileNotFoundError:
            # The node has just deleted an older one.
            return 0

    for first in range(0, 1100, 50):
        acls = [b"\2" + text(f"{number}{LONG}") + b"\3" + text("User:" + LONG) + text(LONG) + b"\3\3"
                for number in range(first, first + 50)]
        assert ask(node, CREATE_ACLS, 1, array(acls))[8:10] == b"\0\0"
    wait_until(lambda: largest_snapshot() > 70 << 20, 20, "the node writes a snapshot")
    node.kill()
    node.start()
    wait_until(lambda: node.process.poll() is not None or lead_or_none(node.port), 20, "the node starts again")
    assert node.process.poll() is None
