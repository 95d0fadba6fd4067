"""The clients. All that work at full speed send prepared requests; latencies are those that librdkafka sees."""

import contextlib
import math
import mmap
import select
import time
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor

from confluent_kafka import KafkaError, Message, Producer

from . import wire
from .cluster import TIMEOUT_SECONDS, Cluster, wait_until
from .topics import Topic

#: Kafka handles one request of a connection at a time, so a single connection would leave it waiting for its followers.
CONNECTIONS_PER_BROKER = 4
REQUESTS_IN_FLIGHT = 2


def touch_memory(byte_count: float) -> None:
    """Frees memory that was just used, which the page cache takes first.

    The host of a virtual machine may reclaim free pages. The first write to such a page takes ten times as long, which
    would count against the broker that fills the page cache."""
    mmap.mmap(-1, int(byte_count), flags=mmap.MAP_PRIVATE | mmap.MAP_POPULATE).close()


def shares(topic: Topic, count: int) -> list[list[int]]:
    """Divides the partitions of each leader among `count` connections."""
    led = [[index for index, leader in enumerate(topic.leaders) if leader == port] for port in set(topic.leaders)]
    return [partitions[first::count] for partitions in led for first in range(min(count, len(partitions)))]


def batch_count(topic: Topic, batch: wire.Batch, byte_count: float) -> int:
    """The batches for each partition that hold about so many bytes together."""
    return math.ceil(byte_count / batch.value_bytes / len(topic.leaders))


def produce(topic: Topic, batch: wire.Batch, count: float = math.inf, seconds: float = math.inf,
            interval: float = 0) -> int:
    """Writes the batch `count` times to each partition, or for so many seconds. Returns the bytes of the values.

    With an `interval`, each connection sends one request in that time, and the connections take turns."""
    groups, begin = shares(topic, CONNECTIONS_PER_BROKER), time.monotonic()

    def write(index: int) -> int:
        request, sent, answered = wire.produce(topic.name, groups[index], batch), 0, 0
        with topic.connect(groups[index][0]) as connection:
            while sent < count and time.monotonic() < begin + seconds:
                if interval:
                    time.sleep(max(0, begin + (sent + index / len(groups)) * interval - time.monotonic()))
                connection.send(request)
                sent += 1
                if sent - answered == REQUESTS_IN_FLIGHT:
                    wire.base_offsets(connection.receive())
                    answered += 1
            for _ in range(sent - answered):
                wire.base_offsets(connection.receive())
        return sent * len(groups[index]) * batch.value_bytes

    with ThreadPoolExecutor(len(groups)) as pool:
        return sum(pool.map(write, range(len(groups))))


def consume(topic: Topic, batch: wire.Batch, count: int) -> int:
    """Reads what `produce` writes, with one connection to each broker. Returns the bytes of the values."""
    def read(partitions: list[int]) -> None:
        counts, scratch = dict.fromkeys(partitions, 0), memoryview(bytearray(1 << 20))
        end = time.monotonic() + TIMEOUT_SECONDS
        with topic.connect(partitions[0]) as connection:
            while offsets := {index: topic.starts[index] + done * batch.record_count
                              for index, done in counts.items() if done < count}:
                if time.monotonic() > end:
                    raise TimeoutError(f"the partitions of {topic.name} have {counts} batches instead of {count}")
                connection.send(wire.fetch(topic.name, offsets))
                for index, size in connection.receive_fetched(topic.name, scratch).items():
                    counts[index] += size // len(batch.encoded)

    groups = shares(topic, 1)
    with ThreadPoolExecutor(len(groups)) as pool:
        list(pool.map(read, groups))
    return count * len(topic.leaders) * batch.value_bytes


def ends(topic: Topic) -> dict[int, int]:
    """The high watermark of each partition."""
    found: dict[int, int] = {}
    for partitions in shares(topic, 1):
        with topic.connect(partitions[0]) as connection:
            found |= wire.end_offsets(connection.ask(wire.list_ends(topic.name, partitions)))
    return found


def await_copy(topic: Topic, copy: Topic) -> None:
    """Waits until the copy has all records. A fetch beyond its end would be refused."""
    wanted = ends(topic)
    wait_until(lambda: ends(copy) == wanted, f"the copy of {topic.name} is complete", 0.1)


def send_in_turn(clients: Sequence[tuple[wire.Connection, bytes]], count: int, rate: float,
                 check: Callable[[bytes], object]) -> None:
    """The connections send their requests in turn, `rate` a second together, until `count` are answered.

    A connection waits for its response. Requests that queue at a slow broker would cost it less."""
    by_descriptor = {connection.socket.fileno(): connection for connection, _ in clients}
    waiting: set[wire.Connection] = set()
    with contextlib.closing(select.epoll()) as poll:
        for descriptor in by_descriptor:
            poll.register(descriptor, select.EPOLLIN)
        sent, begin = 0, time.monotonic()
        while sent < count or waiting:
            if (elapsed := time.monotonic() - begin) > TIMEOUT_SECONDS:
                raise TimeoutError(f"only {sent - len(waiting)} of {count} requests are answered")
            while sent < min(count, elapsed * rate) and clients[sent % len(clients)][0] not in waiting:
                connection, request = clients[sent % len(clients)]
                connection.send(request)
                waiting.add(connection)
                sent += 1
            for descriptor, _ in poll.poll(0.001):
                check(by_descriptor[descriptor].receive())
                waiting.remove(by_descriptor[descriptor])


def percentile(values: Sequence[float], fraction: float) -> float:
    return sorted(values)[math.ceil(fraction * len(values)) - 1]


class PacedProducer:
    """An idempotent producer with a linger of 1 ms. Its few requests in flight give a slow broker larger batches."""

    def __init__(self, cluster: Cluster, topic: Topic, configs: dict[str, int | bool] | None = None) -> None:
        self.topic = topic
        self.producer = Producer({**cluster.client, "enable.idempotence": True, "linger.ms": 1, **(configs or {})})
        #: For each record, its partition, when it was acknowledged, and the seconds that this took.
        self.acknowledged: list[tuple[int, float, float]] = []
        #: For each partition, when its last acknowledged record was written.
        self.newest = [0.0] * len(topic.leaders)
        self._value = wire.random_batch(1).encoded[-1000:]
        # The first records wait for connections and for a producer id.
        self.write(1000, lambda: all(self.newest))

    def write(self, rate: float, is_done: Callable[[], bool]) -> None:
        """Writes `rate` records of 1,000 bytes a second, and then waits for their acknowledgements."""
        self.acknowledged = []
        sent, begin = 0, time.monotonic()

        def step() -> bool:
            nonlocal sent
            while sent < (time.monotonic() - begin) * rate:
                partition = sent % len(self.topic.leaders)
                self.producer.produce(self.topic.name, self._value, partition=partition, on_delivery=self._delivered)
                sent += 1
            # With less than a millisecond, the client would spin.
            self.producer.poll(0.001)
            return is_done()

        wait_until(step, f"the records for {self.topic.name} are acknowledged", 0)
        if left := self.producer.flush(TIMEOUT_SECONDS):
            raise TimeoutError(f"{left} records for {self.topic.name} are not acknowledged")

    def latencies(self, rate: float, seconds: float) -> dict[str, float]:
        """In milliseconds."""
        end = time.monotonic() + seconds
        self.write(rate, lambda: time.monotonic() > end)
        taken = [latency * 1000 for _, _, latency in self.acknowledged]
        return {"median": percentile(taken, 0.5), "p99": percentile(taken, 0.99)}

    def _delivered(self, error: KafkaError | None, message: Message) -> None:
        if error:
            raise RuntimeError(f"a record for {self.topic.name} failed: {error}")
        partition, now, latency = message.partition() or 0, time.monotonic(), message.latency() or 0
        self.acknowledged.append((partition, now, latency))
        self.newest[partition] = now - latency
