"""The requests of a transactional producer, one at a time."""

import time
import uuid

from cluster import wait_until
from kafka.protocol.admin import DescribeProducersRequest
from kafka.protocol.metadata import FindCoordinatorRequest, MetadataRequest
from kafka.protocol.producer import (
    AddPartitionsToTxnRequest,
    EndTxnRequest,
    InitProducerIdRequest,
    ProduceRequest,
    TxnOffsetCommitRequest,
    WriteTxnMarkersRequest,
)
from wire import FetchRequest, ListOffsetsRequest, Wire, batch, produce_fields

NONE, UNKNOWN_TOPIC, OUT_OF_ORDER_SEQUENCE, INVALID_PRODUCER_EPOCH, INVALID_TXN_STATE = 0, 3, 45, 47, 48
INVALID_PRODUCER_ID_MAPPING, CONCURRENT_TRANSACTIONS, OPERATION_NOT_ATTEMPTED, PRODUCER_FENCED = 49, 51, 55, 90
# Temporary errors: a coordinator is loading or moving, or a transaction is ending.
PASSING = {6, 14, 15, 16, 19, CONCURRENT_TRANSACTIONS}


class Transactional:
    """A transactional id. Its requests are sent to the responsible brokers."""

    def __init__(self, cluster, topic):
        self.cluster, self.topic = cluster, topic
        self.identifier = f"{topic}-{uuid.uuid4().hex[:6]}"
        self.id, self.epoch = -1, -1

    def _ask(self, node, kind, version, **fields):
        with Wire(self.cluster.port + node) as wire:
            return wire.ask(kind, version, **fields)

    def _coordinator(self, key_type=1):
        def find():
            answer = self._ask(0, FindCoordinatorRequest, 4, key_type=key_type, coordinator_keys=[self.identifier])
            return answer.coordinators[0] if answer.coordinators[0].error_code == NONE else None
        return wait_until(find, 30, "the id has a coordinator").node_id

    def leader(self, partition=0):
        topic = MetadataRequest.MetadataRequestTopic(name=self.topic)

        def find():
            answer = self._ask(0, MetadataRequest, 9, topics=[topic], allow_auto_topic_creation=False).topics[0]
            nodes = [p.leader_id for p in answer.partitions if p.partition_index == partition and p.leader_id >= 0]
            return nodes
        return wait_until(find, 20, f"{self.topic} has a leader")[0]

    def _coordinate(self, kind, version, code=lambda answer: answer.error_code, passing=PASSING, **fields):
        """Sends a request to the coordinator, and repeats it after temporary errors."""
        found = []

        def ask():
            found[:] = [self._ask(self._coordinator(), kind, version, **fields)]
            return code(found[0]) not in passing
        wait_until(ask, 30, f"{kind.__name__} is answered: {found}")
        return found[0]

    def initialize(self, version=5, producer=(-1, -1), timeout=60_000, passing=PASSING):
        answer = self._coordinate(
            InitProducerIdRequest, version, transactional_id=self.identifier, transaction_timeout_ms=timeout,
            producer_id=producer[0], producer_epoch=producer[1], passing=passing)
        if answer.error_code == NONE:
            self.id, self.epoch = answer.producer_id, answer.producer_epoch
        return answer.error_code

    def add(self, *names, version=3, passing=PASSING):
        """Adds partition 0 of each topic. Returns the error codes by topic."""
        topic = AddPartitionsToTxnRequest.AddPartitionsToTxnTopic
        answer = self._coordinate(
            AddPartitionsToTxnRequest, version, passing=passing,
            code=lambda answer: answer.results_by_topic_v3_and_below[0].results_by_partition[0].partition_error_code,
            v3_and_below_transactional_id=self.identifier, v3_and_below_producer_id=self.id,
            v3_and_below_producer_epoch=self.epoch, v3_and_below_topics=[topic(name=n, partitions=[0]) for n in names])
        return {result.name: result.results_by_partition[0].partition_error_code
                for result in answer.results_by_topic_v3_and_below}

    def end(self, commits, version=5, producer=None, passing=PASSING):
        """Returns the error code and the new producer id and epoch."""
        identifier, epoch = producer or (self.id, self.epoch)
        answer = self._coordinate(
            EndTxnRequest, version, transactional_id=self.identifier, producer_id=identifier, producer_epoch=epoch,
            committed=commits, passing=passing)
        if version < 5:
            return answer.error_code
        return answer.error_code, (answer.producer_id, answer.producer_epoch)

    def commit_offset(self, offset, version):
        """Commits an offset of a group with the name of the transactional id."""
        topic = TxnOffsetCommitRequest.TxnOffsetCommitRequestTopic
        partition = topic.TxnOffsetCommitRequestPartition(
            partition_index=0, committed_offset=offset, committed_leader_epoch=-1, committed_metadata="")
        fields = {
            "transactional_id": self.identifier, "group_id": self.identifier, "producer_id": self.id,
            "producer_epoch": self.epoch, "generation_id": -1, "member_id": "", "group_instance_id": None,
            "topics": [topic(name=self.topic, partitions=[partition])]}
        found = []

        def ask():
            answer = self._ask(self._coordinator(0), TxnOffsetCommitRequest, version, **fields)
            found[:] = [answer.topics[0].partitions[0].error_code]
            return found[0] not in PASSING
        wait_until(ask, 30, f"the offset commit is answered: {found}")
        return found[0]

    def produce(self, value, sequence=0, version=12, transactional=True, partition=0,
                passing=PASSING | {UNKNOWN_TOPIC}):
        data = batch([value], (self.id, self.epoch, sequence), transactional=transactional,
                     timestamp=int(time.time() * 1000))
        fields = produce_fields(self.topic, data, partition=partition,
                                transactional_id=self.identifier if transactional else None)
        found = []

        def ask():
            [answer] = self._ask(self.leader(partition), ProduceRequest, version, **fields).responses
            found[:] = [answer.partition_responses[0].error_code]
            return found[0] not in passing
        wait_until(ask, 30, f"the batch is answered: {found}")
        return found[0]

    def produce_once(self, leader, value):
        """Sends the first batch of a transaction over a connection to the leader."""
        data = batch([value], (self.id, self.epoch, 0), transactional=True, timestamp=int(time.time() * 1000))
        return leader.produce(self.topic, data, version=12, transactional_id=self.identifier).error_code

    def mark(self, epoch, commits=False, version=2, transaction_version=2, coordinator_epoch=0):
        marker = WriteTxnMarkersRequest.WritableTxnMarker
        answer = self._ask(self.leader(), WriteTxnMarkersRequest, version, markers=[marker(
            producer_id=self.id, producer_epoch=epoch, transaction_result=commits, coordinator_epoch=coordinator_epoch,
            transaction_version=transaction_version,
            topics=[marker.WritableTxnMarkerTopic(name=self.topic, partition_indexes=[0])])])
        return answer.markers[0].topics[0].partitions[0].error_code

    def producer(self, node=None):
        """The state of this producer on the leader or another replica: epoch, last sequence number, start of the open
        transaction."""
        topic = DescribeProducersRequest.TopicRequest(name=self.topic, partition_indexes=[0])
        node = self.leader() if node is None else node
        [answer] = self._ask(node, DescribeProducersRequest, 0, topics=[topic]).topics
        return next(((p.producer_epoch, p.last_sequence, p.current_txn_start_offset)
                     for p in answer.partitions[0].active_producers if p.producer_id == self.id), None)

    def since(self, timestamp, isolation=1):
        """The offset of the first record with this timestamp or a later one."""
        return self.latest(isolation, timestamp)

    def latest(self, isolation=1, timestamp=-1):
        topic = ListOffsetsRequest.ListOffsetsTopic
        answer = self._ask(
            self.leader(), ListOffsetsRequest, 7, replica_id=-1, isolation_level=isolation, topics=[
                topic(name=self.topic, partitions=[topic.ListOffsetsPartition(partition_index=0, timestamp=timestamp)])])
        return answer.topics[0].partitions[0].offset

    def aborted(self, offset, isolation=1):
        """The first offsets of the aborted transactions in a fetch response at `offset`; None if the field is null."""
        topic = FetchRequest.FetchTopic
        answer = self._ask(
            self.leader(), FetchRequest, 11, replica_id=-1, max_wait_ms=0, min_bytes=0, max_bytes=1 << 20,
            isolation_level=isolation, session_id=0, session_epoch=-1, forgotten_topics_data=[], rack_id="", topics=[
                topic(topic=self.topic, partitions=[topic.FetchPartition(
                    partition=0, current_leader_epoch=-1, fetch_offset=offset, log_start_offset=-1,
                    partition_max_bytes=1 << 20)])])
        found = answer.responses[0].partitions[0].aborted_transactions
        return None if found is None else [aborted.first_offset for aborted in found]
