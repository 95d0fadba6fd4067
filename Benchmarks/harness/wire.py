"""Requests that are encoded once and sent many times, so that clients take little CPU from the brokers.

The versions are the last ones with fields of a fixed size.
"""

import base64
import functools
import gzip
import hashlib
import hmac
import os
import socket
import ssl
import struct
import time
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple, Self

from .cluster import HOST, PASSWORD, TIMEOUT_SECONDS, USER

PRODUCE, FETCH, LIST_OFFSETS, METADATA, OFFSET_COMMIT, FIND_COORDINATOR, SASL_HANDSHAKE = 0, 1, 2, 3, 8, 10, 17
DESCRIBE_CONFIGS, SASL_AUTHENTICATE, ALTER_CLIENT_QUOTAS = 32, 36, 49


class Batch(NamedTuple):
    encoded: bytes
    record_count: int
    #: Before compression.
    value_bytes: int


def text(value: str) -> bytes:
    return struct.pack(">h", len(value.encode())) + value.encode()


def array(entries: Sequence[bytes]) -> bytes:
    return struct.pack(">i", len(entries)) + b"".join(entries)


def sized(content: bytes) -> bytes:
    return struct.pack(">i", len(content)) + content


def unsigned_varint(number: int) -> bytes:
    encoded = bytearray()
    while number > 127:
        encoded.append(number & 127 | 128)
        number >>= 7
    return bytes([*encoded, number])


def varint(number: int) -> bytes:
    """In the zigzag encoding of Kafka and Avro. The number must not be negative."""
    return unsigned_varint(number << 1)


@functools.cache
def crc_table() -> list[int]:
    table = []
    for value in range(256):
        for _ in range(8):
            value = value >> 1 ^ (0x82F63B78 if value & 1 else 0)
        table.append(value)
    return table


def crc32c(content: bytes) -> int:
    crc, table = 0xFFFFFFFF, crc_table()
    for byte in content:
        crc = table[(crc ^ byte) & 255] ^ crc >> 8
    return crc ^ 0xFFFFFFFF


def batch(values: Sequence[bytes], is_compressed: bool = False) -> Batch:
    """Its records have no keys."""
    records = [b"\0\0" + varint(index) + b"\1" + varint(len(value)) + value + b"\0"
               for index, value in enumerate(values)]
    body = b"".join(varint(len(record)) + record for record in records)
    now = int(time.time() * 1000)
    checked = struct.pack(">hiqqqhii", is_compressed, len(values) - 1, now, now, -1, -1, -1, len(values))
    checked += gzip.compress(body, 6) if is_compressed else body
    header = struct.pack(">qiibI", 0, len(checked) + 9, -1, 2, crc32c(checked))
    return Batch(header + checked, len(values), sum(map(len, values)))


@functools.cache
def random_batch(record_count: int, record_bytes: int = 1000) -> Batch:
    """A disk may write zeros faster than other bytes."""
    return batch([os.urandom(record_bytes) for _ in range(record_count)])


def request(key: int, version: int, body: bytes) -> bytes:
    return sized(struct.pack(">hhi", key, version, 0) + text("bench") + body)


def produce(topic: str, partitions: Sequence[int], records: Batch) -> bytes:
    """Has the same batch for each partition, with acks=all."""
    entries = [struct.pack(">i", partition) + sized(records.encoded) for partition in partitions]
    return request(PRODUCE, 7, struct.pack(">hhi", -1, -1, 60_000) + array([text(topic) + array(entries)]))


class RequestError(RuntimeError):
    """A response has an error code."""


def check(what: str, error: int) -> None:
    if error:
        raise RequestError(f"{what} failed with the error code {error}")


def base_offsets(response: bytes) -> dict[int, int]:
    """For each partition of a response to `produce`. Fails if one has an error."""
    start = 4 + 2 + struct.unpack_from(">h", response, 4)[0] + 4
    offsets = {}
    for partition, error, offset, _, _ in struct.iter_unpack(">ihqqq", response[start:-4]):
        check("Produce", error)
        offsets[partition] = offset
    return offsets


def fetch(topic: str, offsets: dict[int, int]) -> bytes:
    """With the default limits of Kafka's consumer, and without a session."""
    entries = [struct.pack(">iiqqi", partition, -1, offset, -1, 1 << 20) for partition, offset in offsets.items()]
    limits = struct.pack(">iiiibii", -1, 500, 1, 50 << 20, 0, 0, -1)
    return request(FETCH, 11, limits + array([text(topic) + array(entries)]) + array([]) + text(""))


def list_ends(topic: str, partitions: Sequence[int]) -> bytes:
    entries = [struct.pack(">iiq", partition, -1, -1) for partition in partitions]
    return request(LIST_OFFSETS, 5, struct.pack(">ib", -1, 0) + array([text(topic) + array(entries)]))


def end_offsets(response: bytes) -> dict[int, int]:
    """For each partition of a response to `list_ends`. Fails if one has an error."""
    start = 8 + 2 + struct.unpack_from(">h", response, 8)[0] + 4
    offsets = {}
    for partition, error, _, offset, _ in struct.iter_unpack(">ihqqi", response[start:]):
        check("ListOffsets", error)
        offsets[partition] = offset
    return offsets


def commit(group: str, topic: str, offset: int) -> bytes:
    """For partition 0, from a client that is not a member of the group."""
    partitions = array([struct.pack(">iqi", 0, offset, -1) + text("")])
    body = text(group) + struct.pack(">i", -1) + text("") + struct.pack(">h", -1) + array([text(topic) + partitions])
    return request(OFFSET_COMMIT, 7, body)


def check_commit(response: bytes) -> None:
    check("OffsetCommit", int.from_bytes(response[-2:]))


def metadata() -> bytes:
    """Of all topics."""
    return request(METADATA, 8, struct.pack(">i???", -1, False, False, False))


class Connection:
    """A blocking connection to a broker. With a certificate, it uses TLS and logs in."""

    def __init__(self, port: int, certificate: Path | None = None) -> None:
        self.socket = socket.create_connection((HOST, port), TIMEOUT_SECONDS)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        # Linux then drops received bytes without copying them.
        self._skip_flags = 0 if certificate else socket.MSG_TRUNC
        if certificate:
            self.socket = ssl.create_default_context(cafile=certificate).wrap_socket(self.socket, server_hostname=HOST)
            self._log_in()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.socket.close()

    def send(self, encoded: bytes) -> None:
        self.socket.sendall(encoded)

    def receive(self) -> bytes:
        """The next response without its header."""
        return self._read(int.from_bytes(self._read(8)[:4]) - 4)

    def ask(self, encoded: bytes) -> bytes:
        self.send(encoded)
        return self.receive()

    def receive_fetched(self, topic: str, scratch: memoryview) -> dict[int, int]:
        """The bytes of records for each partition in the next response, which is to a `fetch`. Drops the records."""
        error, _, topic_count = struct.unpack(">12xhii", self._read(22))
        check("Fetch", error)
        sizes = {}
        for _ in range(int.from_bytes(self._read(len(text(topic)) + 4)[-4:]) if topic_count else 0):
            partition, error, size = struct.unpack(">ih32xi", self._read(42))
            check("Fetch", error)
            sizes[partition] = left = max(0, size)
            while left:
                left -= self._read_some(scratch[:left], self._skip_flags)
        return sizes

    def _read(self, count: int) -> bytes:
        content, filled = memoryview(bytearray(count)), 0
        while filled < count:
            filled += self._read_some(content[filled:], 0)
        return bytes(content)

    def _read_some(self, buffer: memoryview, flags: int) -> int:
        if count := self.socket.recv_into(buffer, len(buffer), flags):
            return count
        raise ConnectionError("the broker has closed a connection")

    def _log_in(self) -> None:
        """SCRAM-SHA-512, as in RFC 5802."""
        check("SaslHandshake", int.from_bytes(self.ask(request(SASL_HANDSHAKE, 1, text("SCRAM-SHA-512")))[:2]))
        first = f"n={USER},r={os.urandom(16).hex()}"
        challenge = self._authenticate(f"n,,{first}")
        fields = dict(field.split("=", 1) for field in challenge.split(","))
        salted = hashlib.pbkdf2_hmac("sha512", PASSWORD.encode(), base64.b64decode(fields["s"]), int(fields["i"]))
        key, last = hmac.digest(salted, b"Client Key", "sha512"), f"c=biws,r={fields['r']}"
        signature = hmac.digest(hashlib.sha512(key).digest(), f"{first},{challenge},{last}".encode(), "sha512")
        proof = bytes(left ^ right for left, right in zip(key, signature, strict=True))
        self._authenticate(f"{last},p={base64.b64encode(proof).decode()}")

    def _authenticate(self, message: str) -> str:
        response = self.ask(request(SASL_AUTHENTICATE, 0, sized(message.encode())))
        error, message_length = struct.unpack_from(">hh", response)
        check("SaslAuthenticate", error)
        return response[4 + max(0, message_length) + 4:].decode()
