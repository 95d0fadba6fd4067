"""Requests and connections without a client library, so that thousands of clients cost less than what they measure."""

import resource
import select
import socket
import struct
import time
import zlib

from . import traffic

PRODUCE, FETCH, API_VERSIONS = 0, 1, 18
#: Versions with fixed-size fields that Kafka 4.3 still supports.
PRODUCE_VERSION, FETCH_VERSION = 7, 11


def text(value):
    encoded = value.encode()
    return struct.pack(">h", len(encoded)) + encoded


def frame(key, version, body):
    payload = struct.pack(">hhi", key, version, 0) + text("bench") + body
    return struct.pack(">i", len(payload)) + payload


def api_versions():
    return frame(API_VERSIONS, 0, b"")


def fetch(topic, partition, offset, wait_ms, session=(0, 0)):
    """A consumer's fetch. A session with an epoch above 0 is continued, with unchanged partitions."""
    body = struct.pack(">iiiibii", -1, wait_ms, 1, 50 << 20, 0, *session)
    if session[1] > 0:
        return frame(FETCH, FETCH_VERSION, body + struct.pack(">ii", 0, 0) + text(""))
    wanted = struct.pack(">iiqqi", partition, -1, offset, -1, 1 << 20)
    body += struct.pack(">i", 1) + text(topic) + struct.pack(">i", 1) + wanted
    return frame(FETCH, FETCH_VERSION, body + struct.pack(">i", 0) + text(""))


def session_of(response):
    """The session id in a fetch response, which begins after the correlation id, throttle time and error code."""
    error, session = struct.unpack_from(">hi", response, 8)
    return 0 if error else session


def produce(topic, partition, batch):
    """A produce request with acks=all."""
    body = struct.pack(">hhii", -1, -1, 30_000, 1) + text(topic)
    body += struct.pack(">iii", 1, partition, len(batch)) + batch
    return frame(PRODUCE, PRODUCE_VERSION, body)


def produce_error(response, topic):
    """The error code in a produce response with one partition."""
    return struct.unpack_from(">h", response, 4 + 4 + 2 + len(topic) + 4 + 4)[0]


def varint(number):
    number, encoded = number << 1, bytearray()
    while number > 127:
        encoded.append(number & 127 | 128)
        number >>= 7
    return bytes(encoded) + bytes([number])


def record_batch(values, compressed=False, producer=(-1, -1, -1)):
    """A batch of records without keys. `producer` is the id, the epoch and the first sequence number."""
    records = bytearray()
    for index, value in enumerate(values):
        record = b"\0" + varint(0) + varint(index) + b"\1" + varint(len(value)) + value + varint(0)
        records += varint(len(record)) + record
    if compressed:
        records = gzipped(records)
    now = int(time.time() * 1000)
    checked = struct.pack(
        ">hiqqqhii", 1 if compressed else 0, len(values) - 1, now, now, *producer, len(values)) + records
    return struct.pack(">qiibI", 0, len(checked) + 9, -1, 2, crc32c(checked)) + checked


def gzipped(data):
    packer = zlib.compressobj(wbits=31)
    return packer.compress(bytes(data)) + packer.flush()


def crc_table():
    table = []
    for byte in range(256):
        for _ in range(8):
            byte = byte >> 1 ^ (0x82F63B78 if byte & 1 else 0)
        table.append(byte)
    return table


TABLE = crc_table()


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc = TABLE[(crc ^ byte) & 255] ^ crc >> 8
    return crc ^ 0xFFFFFFFF


def leaders(cluster, topic):
    """The address of each partition's leader."""
    metadata = traffic.admin(cluster).list_topics(topic, timeout=10)
    partitions = metadata.topics[topic].partitions
    brokers = {broker.id: (broker.host, broker.port) for broker in metadata.brokers.values()}
    return [brokers[partitions[index].leader] for index in range(len(partitions))]


class Connection:
    """A connection that may have several requests in flight."""

    __slots__ = ("descriptor", "index", "received", "socket", "state")

    def __init__(self, address, index):
        self.index, self.received, self.state = index, b"", None
        self.socket = socket.create_connection(address)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.descriptor = self.socket.fileno()

    def send(self, request):
        self.socket.sendall(request)

    def receive(self):
        """The responses that are complete, without their lengths."""
        data = self.socket.recv(65536)
        if not data:
            raise RuntimeError("the broker closed a connection")
        self.received += data
        responses = []
        while len(self.received) >= (end := 4 + int.from_bytes(self.received[:4], "big")):
            responses.append(self.received[4:end])
            self.received = self.received[end:]
        return responses


class Connections:
    """Connections that are served by one thread with epoll."""

    def __init__(self, addresses):
        needed, (soft, hard) = len(addresses) + 100, resource.getrlimit(resource.RLIMIT_NOFILE)
        if soft < needed:
            resource.setrlimit(resource.RLIMIT_NOFILE, (min(needed, hard), hard))
        self.poll = select.epoll()
        self.by_descriptor = {}
        self.all = []
        for index, address in enumerate(addresses):
            connection = Connection(address, index)
            self.poll.register(connection.descriptor, select.EPOLLIN)
            self.by_descriptor[connection.descriptor] = connection
            self.all.append(connection)

    def responses(self, timeout):
        """The responses that have arrived, with their connections. Waits up to `timeout` seconds for the first."""
        for descriptor, _ in self.poll.poll(max(0, timeout)):
            connection = self.by_descriptor[descriptor]
            for response in connection.receive():
                yield connection, response

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.poll.close()
        for connection in self.all:
            connection.socket.close()
