"""Single requests in any version, including those that no client library sends."""

import socket
import struct

from kafka.protocol.admin import DescribeTopicPartitionsRequest
from kafka.protocol.consumer import FetchRequest, ListOffsetsRequest, OffsetForLeaderEpochRequest
from kafka.protocol.metadata import ApiVersionsRequest, MetadataRequest
from kafka.protocol.producer import InitProducerIdRequest, ProduceRequest
from kafka.record.default_records import DefaultRecordBatchBuilder
from kafka.record.legacy_records import LegacyRecordBatchBuilder

__all__ = ["DescribeTopicPartitionsRequest", "FetchRequest", "InitProducerIdRequest", "ListOffsetsRequest", "MetadataRequest",
           "OffsetForLeaderEpochRequest", "ProduceRequest", "Wire", "batch", "finds_coordinators"]


class Wire:
    """A connection to a port that handles one request after the other."""

    def __init__(self, port, client="wire"):
        self.client = client
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=30)
        self.correlation = 0

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.socket.close()

    def _read(self, count):
        data = b""
        while len(data) < count:
            part = self.socket.recv(count - len(data))
            if not part:
                raise ConnectionError("the broker closed the connection")
            data += part
        return data

    def tell(self, kind, version, **fields):
        """Sends a request of type `kind` in `version`. Returns it with its header."""
        self.correlation += 1
        request = kind(**fields, version=version)
        request.with_header(correlation_id=self.correlation, client_id=self.client)
        self.socket.sendall(request.encode(header=True, framed=True))
        return request

    def ask(self, kind, version, **fields):
        """Sends a request of type `kind` in `version` and returns the response."""
        return self.receive(self.tell(kind, version, **fields))

    def receive(self, request):
        """The next response, which must be that to `request`."""
        size, = struct.unpack(">i", self._read(4))
        return request.header.get_response_class().decode(self._read(size), header=True)

    def produce(self, topic, records, version=9, **options):
        """Sends a batch with the options of `produce_fields`, and returns the response for its partition."""
        [answer] = self.ask(ProduceRequest, version, **produce_fields(topic, records, **options)).responses
        return answer.partition_responses[0]


def produce_fields(topic, *batches, partition=0, acks=-1, timeout_ms=10_000, transactional_id=None):
    """The fields of a Produce request with one entry for each batch, all for the same partition."""
    kind = ProduceRequest.TopicProduceData
    entries = [kind.PartitionProduceData(index=partition, records=records) for records in batches]
    return {"transactional_id": transactional_id, "acks": acks, "timeout_ms": timeout_ms,
            "topic_data": [kind(name=topic, partition_data=entries)]}


def batch(values, producer=(-1, -1, -1), timestamp=1_000, transactional=False):
    """A record batch with magic 2. `producer` contains id, epoch and first sequence number."""
    builder = DefaultRecordBatchBuilder(
        magic=2, compression_type=0, is_transactional=transactional, producer_id=producer[0], producer_epoch=producer[1],
        base_sequence=producer[2], batch_size=1 << 24)
    for index, value in enumerate(values):
        builder.append(index, timestamp=timestamp + index, key=None, value=value, headers=[])
    return bytes(builder.build())


def finds_coordinators(port):
    """Whether the broker supports FindCoordinator, which old consumers send first even without a group."""
    find_coordinator = 10
    with Wire(port) as wire:
        return find_coordinator in {api.api_key for api in wire.ask(ApiVersionsRequest, 0).api_keys}


def messages(values, magic=0, codec=0, timestamp=1_000):
    """Messages of format 0 or 1, or a message that contains them compressed."""
    builder = LegacyRecordBatchBuilder(magic=magic, compression_type=codec, batch_size=1 << 24)
    for index, value in enumerate(values):
        builder.append(index, timestamp=timestamp + index, key=None, value=value)
    return bytes(builder.build())


def advertised(port):
    with Wire(port) as wire:
        answer = wire.ask(ApiVersionsRequest, 3, client_software_name="wire", client_software_version="1")
    return {api.api_key: (api.min_version, api.max_version) for api in answer.api_keys}


def lead_or_none(port):
    try:
        with Wire(port) as wire:
            return wire.ask(MetadataRequest, 9, topics=[], allow_auto_topic_creation=False).brokers
    except (OSError, EOFError):
        return None
