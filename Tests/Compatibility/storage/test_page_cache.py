"""The path of large batches. The kernel itself tells how much of a log is in the page cache."""

import ctypes
import itertools
import mmap
import random
import resource
import socket
import ssl
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from cluster import Cluster, create_topic, free_port, log, wait_until
from confluent_kafka.admin import AdminClient, NewTopic
from records import consume, produce
from wire import Wire, batch

# A file system in memory, as /tmp may be, has all pages in the cache.
ON_DISK = Path(__file__).resolve().parents[3] / ".local"


@pytest.fixture
def on_disk(apus: str) -> Iterator[Cluster]:
    with tempfile.TemporaryDirectory(dir=ON_DISK) as folder, Cluster(apus, Path(folder), free_port()).running() as cluster:
        yield cluster


def segments(cluster: Cluster, topic: str) -> list[Path]:
    return [cluster.folder / str(node) / "data" / f"{topic}-0" / f"{0:020}.log" for node in range(3)]


def is_mostly_cached(path: Path) -> bool:
    with path.open("rb") as file, mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_COPY) as mapped:
        states = ctypes.create_string_buffer(len(mapped) // mmap.PAGESIZE + 1)
        assert ctypes.CDLL(None).mincore(ctypes.byref(ctypes.c_char.from_buffer(mapped)), ctypes.c_size_t(len(mapped)), states) == 0
    return sum(state & 1 for state in states.raw) > len(states) / 2


@pytest.mark.parametrize("uses_tls", [False, True], ids=["plain", "tls"])
def test_only_a_replica_with_a_consumer_fills_the_page_cache(on_disk: Cluster, uses_tls: bool) -> None:
    secured = {"bootstrap.servers": on_disk.tls, "security.protocol": "SSL", "ssl.ca.location": on_disk.authority}
    settings = secured if uses_tls else on_disk.settings()
    source = random.Random(1)
    first, *values = [b"first", *(source.randbytes(source.randrange(700_000, 900_000)) for _ in range(20))]

    def cached(topic: str) -> list[bool]:
        return [is_mostly_cached(path) for path in segments(on_disk, topic)]

    def is_intact(topic: str) -> bool:
        return bool(consume(settings, topic, 1 + len(values)) == [first, *values])

    for topic in ("unread", "read"):
        create_topic(AdminClient(on_disk.settings()), NewTopic(topic, 1, replica_assignment=[[0, 1, 2]]))
        produce(settings, topic, [first])
        if topic == "read":
            assert consume(settings, topic, 1) == [first]
        produce(settings, topic, values, batched=False)
    assert cached("unread") == [False, False, False]
    assert cached("read") == [True, False, False]
    assert is_intact("unread")
    assert cached("unread") == [False, False, False], "the first consumer of cold records reads past the cache"
    assert is_intact("unread")
    assert cached("unread") == [True, False, False], "the second one loads them for further consumers"

    for node in range(3):
        on_disk.kill(node)
    on_disk.start()
    for topic in ("unread", "read"):
        assert is_intact(topic)
        assert len({path.read_bytes() for path in segments(on_disk, topic)}) == 1


def test_a_limit_for_the_size_of_files_is_named(on_disk: Cluster) -> None:
    create_topic(AdminClient(on_disk.settings()), NewTopic("limited", 1, replica_assignment=[[0, 1, 2]]))
    resource.prlimit(on_disk.processes[2].pid, resource.RLIMIT_FSIZE, (2_000_123, 2_000_123))
    values = [bytes([index]) * 700_000 for index in range(5)]
    produce(on_disk.settings(), "limited", values, batched=False)
    wait_until(lambda: on_disk.processes[2].poll() is not None, 30, "the node without a working log directory ends")
    assert on_disk.processes.pop(2).returncode == 1
    assert "File too large" in log(on_disk, 2)
    assert consume(on_disk.settings(), "limited", len(values)) == values


class SlowTLS:
    """A TLS connection that sends in records of one size, and pauses just before, at and after the ends of some."""

    def __init__(self, plain: socket.socket, authority: str, record_bytes: int, last_piece_bytes: int) -> None:
        self.plain, self.record_bytes, self.last_piece_bytes = plain, record_bytes, last_piece_bytes
        self.incoming, self.outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        self.tls = ssl.create_default_context(cafile=authority).wrap_bio(self.incoming, self.outgoing, server_hostname="localhost")
        plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        while True:
            try:
                self.tls.do_handshake()
                break
            except ssl.SSLWantReadError:
                self.exchange()
        plain.sendall(self.outgoing.read())

    def exchange(self) -> None:
        self.plain.sendall(self.outgoing.read())
        received = self.plain.recv(65536)
        assert received, "the broker closed the connection"
        self.incoming.write(received)

    def sendall(self, frame: bytes) -> None:
        ends = []
        for start in range(0, len(frame), self.record_bytes):
            self.tls.write(frame[start:start + self.record_bytes])
            ends.append(self.outgoing.pending)
        encrypted = self.outgoing.read()
        # During the last pause, the broker holds all but one byte of a record, which it must not wait for again.
        last = min(end for end in ends if len(encrypted) - end < self.last_piece_bytes) - 1
        for start, end in itertools.pairwise([0, 3, ends[0], ends[0] + 1, ends[1] - 1, last, len(encrypted)]):
            time.sleep(0.05)
            self.plain.sendall(encrypted[start:end])

    def recv(self, count: int) -> bytes:
        while True:
            try:
                return self.tls.read(count)
            except ssl.SSLWantReadError:
                self.exchange()

    def close(self) -> None:
        self.plain.close()


def test_a_tls_frame_in_slow_pieces_is_answered(cluster: Cluster, admin: AdminClient) -> None:
    create_topic(admin, NewTopic("slow-pieces", 1, replica_assignment=[[0, 1, 2]]))
    values: list[bytes] = []
    # The last pieces are around the least and the most that the broker lets the kernel wait for.
    for record_bytes, last_piece_bytes in itertools.product([16_384, 5_001], [1, 50_000, 70_000, 100_000, 250_000, 280_000]):
        values.append(random.Random(len(values)).randbytes(600_001))
        with Wire(cluster.port + 50) as wire:
            wire.socket = SlowTLS(wire.socket, cluster.authority, record_bytes, last_piece_bytes)  # type: ignore[assignment]
            assert wire.produce("slow-pieces", batch(values[-1:], timestamp=int(time.time() * 1000))).error_code == 0
    is_intact = consume(cluster.settings(), "slow-pieces", len(values)) == values
    assert is_intact
