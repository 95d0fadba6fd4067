"""Requests that are sent without waiting for the response before them, to a cluster with three brokers."""

import uuid

from cluster import create_topic, wait_until
from confluent_kafka.admin import AdminClient, NewTopic
from kafka.protocol.admin import AlterClientQuotasRequest, CreateTopicsRequest, DeleteTopicsRequest
from kafka.protocol.consumer import OffsetFetchRequest
from kafka.protocol.metadata import FindCoordinatorRequest
from kafka.protocol.producer import (
    AddOffsetsToTxnRequest,
    EndTxnRequest,
    InitProducerIdRequest,
    TxnOffsetCommitRequest,
)
from wire import ListOffsetsRequest, MetadataRequest, ProduceRequest, Wire, batch, produce_fields

UNKNOWN_TOPIC = 3


def name():
    return f"order-{uuid.uuid4().hex[:8]}"


def pipelined(wire, *requests):
    """Sends (kind, version, fields) of all requests in one piece, and yields their responses."""
    messages = [kind(**fields, version=version) for kind, version, fields in requests]
    for message in messages:
        message.with_header(correlation_id=1, client_id=wire.client)
    wire.socket.sendall(b"".join(message.encode(header=True, framed=True) for message in messages))
    for message in messages:
        yield wire.receive(message)


def led_by_node_0(cluster):
    topic = name()
    create_topic(AdminClient({"bootstrap.servers": cluster.plain}), NewTopic(topic, 1, replica_assignment=[[0, 1, 2]]))
    return topic


def produce_request(topic, records, transactional_id=None):
    return ProduceRequest, 12, produce_fields(topic, records, timeout_ms=60_000, transactional_id=transactional_id)


def end_offset(topic):
    kind = ListOffsetsRequest.ListOffsetsTopic
    wanted = kind(name=topic, partitions=[kind.ListOffsetsPartition(partition_index=0, timestamp=-1)])
    return ListOffsetsRequest, 6, {"replica_id": -1, "topics": [wanted]}


def metadata(topic, creates=False):
    wanted = MetadataRequest.MetadataRequestTopic(name=topic)
    return MetadataRequest, 9, {"topics": [wanted], "allow_auto_topic_creation": creates}


def coordinator(wire, key, key_type):
    def find():
        [found] = wire.ask(FindCoordinatorRequest, 4, key_type=key_type, coordinator_keys=[key]).coordinators
        return found.error_code == 0 and [found.node_id]
    return wait_until(find, 30, f"{key} has a coordinator")[0]


def key_on(node, wire, key_type):
    """A new group or transactional id whose coordinator is `node`."""
    return wait_until(lambda: coordinator(wire, key := name(), key_type) == node and key, 30, "a key fits", pause=0)


def producer(wire, identifier):
    def ask():
        answer = wire.ask(InitProducerIdRequest, 5, transactional_id=identifier, transaction_timeout_ms=60_000)
        return answer.error_code == 0 and answer
    answer = wait_until(ask, 30, "the producer has an id")
    return {"transactional_id": identifier, "producer_id": answer.producer_id, "producer_epoch": answer.producer_epoch}


def test_a_broker_shows_the_change_that_it_has_answered(cluster):
    for attempt in range(30):
        topic = name()
        creatable = CreateTopicsRequest.CreatableTopic(name=topic, num_partitions=1, replication_factor=3)
        with Wire(cluster.port + attempt % 3) as wire:
            _, created, _, deleted = pipelined(
                wire, (CreateTopicsRequest, 7, {"topics": [creatable], "timeout_ms": 60_000}), metadata(topic),
                (DeleteTopicsRequest, 5, {"topic_names": [topic], "timeout_ms": 60_000}), metadata(topic))
        assert [created.topics[0].error_code, deleted.topics[0].error_code] == [0, UNKNOWN_TOPIC]


def test_the_end_offset_has_the_record_before_it(cluster):
    topic = led_by_node_0(cluster)
    with Wire(cluster.port) as wire:
        responses = list(pipelined(wire, *[produce_request(topic, batch([b"a"])), end_offset(topic)] * 20))
    assert [one.topics[0].partitions[0].offset for one in responses[1::2]] == list(range(1, 21))


def test_a_commit_has_the_first_record_of_a_partition_before_it(cluster):
    first = led_by_node_0(cluster)
    second = led_by_node_0(cluster)
    with Wire(cluster.port) as wire:
        for _ in range(10):
            who = producer(wire, key_on(0, wire, 1))
            records = batch([b"a"], (who["producer_id"], who["producer_epoch"], 0), transactional=True)
            *written, ended = pipelined(
                wire, produce_request(first, records, who["transactional_id"]),
                produce_request(second, records, who["transactional_id"]), (EndTxnRequest, 5, dict(who, committed=True)))
            assert [one.responses[0].partition_responses[0].error_code for one in written] == [0, 0]
            assert ended.error_code == 0


def test_the_later_of_two_transactional_offsets_wins(cluster):
    topic = led_by_node_0(cluster)
    kind = TxnOffsetCommitRequest.TxnOffsetCommitRequestTopic
    with Wire(cluster.port) as groups, Wire(cluster.port + 1) as transactions:
        group = key_on(0, groups, 0)
        wait_until(lambda: groups.ask(OffsetFetchRequest, 7, group_id=group, topics=None).error_code == 0, 30, "loaded")

        def commit(who, offset):
            partition = kind.TxnOffsetCommitRequestPartition(partition_index=0, committed_offset=offset)
            return TxnOffsetCommitRequest, 3, dict(who, group_id=group, topics=[kind(name=topic, partitions=[partition])])

        def stable():
            answer = groups.ask(OffsetFetchRequest, 7, group_id=group, topics=None, require_stable=True)
            return [one for found in answer.topics for one in found.partitions if one.error_code == 0]

        for base in range(0, 400, 4):
            who = producer(transactions, key_on(1, transactions, 1))
            assert transactions.ask(AddOffsetsToTxnRequest, 3, **who, group_id=group).error_code == 0
            responses = pipelined(groups, *(commit(who, base + step) for step in range(4)))
            assert [one.topics[0].partitions[0].error_code for one in responses] == [0] * 4
            assert transactions.ask(EndTxnRequest, 3, **who, committed=True).error_code == 0
            assert wait_until(stable, 30, "the offset is stable")[0].committed_offset == base + 3


def test_a_quota_counts_pipelined_records_when_they_arrive(cluster):
    topic, client = led_by_node_0(cluster), name()
    kind = AlterClientQuotasRequest.EntryData

    def limit(remove):
        entry = kind(entity=[kind.EntityData(entity_type="client-id", entity_name=client)],
                     ops=[kind.OpData(key="producer_byte_rate", value=1, remove=remove)])
        assert other.ask(AlterClientQuotasRequest, 1, entries=[entry], validate_only=False).entries[0].error_code == 0

    with Wire(cluster.port) as other, Wire(cluster.port, client) as wire:
        limit(remove=False)
        responses = pipelined(wire, *[produce_request(topic, batch([bytes(900)]))] * 60)
        assert next(responses).throttle_time_ms > 600_000
        [stored] = pipelined(other, end_offset(topic))
        # The first request exceeds the quota, and the broker reads no other until the throttle time has passed.
        assert stored.topics[0].partitions[0].offset == 1
        limit(remove=True)
