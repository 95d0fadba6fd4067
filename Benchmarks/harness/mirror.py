"""Mirrors: the rate and the cost of a copy, idle partitions, the lag of records, and turns. Each result is a ratio."""

import bisect
import concurrent.futures
import contextlib
import gc
import json
import multiprocessing
import os
import statistics
import struct
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import BinaryIO, NamedTuple

from confluent_kafka import KafkaError, Message, Producer
from confluent_kafka.cimpl import NewTopic

from . import traffic, wire
from .cluster import Cluster, touch_memory
from .compaction import percentile
from .plan import Plan
from .shares import Make, Say, cpu_share
from .storage import LIST_OFFSETS, ask, connect

LINK, TOPIC, PARTITIONS = "bench", "mirrored", 6
#: The partitions of each idle topic.
TOPIC_SIZE = 50
#: A link compares topics, configs and groups at this interval. Idle periods are multiples of it.
ROUND_SECONDS = 5
PATIENCE_SECONDS = 120
#: Each period writes a new topic, and the disk must not fill up.
PROMPT_DELETION = "log.segment.delete.delay.ms=0"


def client_file(cluster: Cluster) -> str:
    """The name of the file that leads to a cluster."""
    return f"{cluster.directory.name}.properties"


class Clusters(NamedTuple):
    source: Cluster
    target: Cluster

    def mirror(self, command: str, *options: str) -> str:
        """Runs `apus mirror` for the link, and returns its output."""
        words = [*self.target.program, "mirror", command, LINK, *options, "-b", self.target.bootstrap]
        done = subprocess.run(words, capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise RuntimeError(f"apus mirror {command} failed: {done.stdout}{done.stderr}")
        return done.stdout

    def link(self, *options: str) -> None:
        self.mirror("create", "--source", client_file(self.source), *options)

    def reverse(self) -> "Clusters":
        """Swaps the sites, and returns their new roles."""
        self.mirror("reverse", "--source", client_file(self.target))
        return Clusters(self.target, self.source)

    def await_equal(self, partitions: int) -> None:
        """Waits until the link has so many partitions, and knows of each that it has no lag."""
        end = time.monotonic() + PATIENCE_SECONDS
        while True:
            status = json.loads(self.mirror("status", "--json"))
            copied = [topic for topic in status["topics"] if topic["state"] == "mirroring"]
            if status["lag_records"] == "0" and sum(topic["partitions"] for topic in copied) == partitions:
                return
            if time.monotonic() > end:
                raise RuntimeError(f"the mirror does not catch up: {self.mirror('status')}")
            time.sleep(0.5)


@contextlib.contextmanager
def started(make: Make, metrics: bool = False) -> Iterator[Clusters]:
    """Two clusters without a link."""
    with contextlib.ExitStack() as stack:
        credentials = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        extra = f"{PROMPT_DELETION}\napus.mirror.credentials.dir={credentials}"
        source = stack.enter_context(make(extra=extra, metrics=metrics))
        source.directory = source.directory.with_name(source.directory.name + "-source")
        source.format()
        source.start()
        traffic.create_topic(source, TOPIC, PARTITIONS)
        # The source has taken its ports by now, so the target cannot get the same ones.
        target = stack.enter_context(make(extra=extra, metrics=metrics))
        target.format()
        target.start()
        traffic.first_acknowledgement(target)
        for cluster in (source, target):
            (credentials / client_file(cluster)).write_text(f"bootstrap.servers={cluster.bootstrap}\n")
        yield Clusters(source, target)


def delete_topic(cluster: Cluster, topic: str) -> None:
    admin = traffic.admin(cluster)
    admin.delete_topics([topic])[topic].result(60)
    # The deletion must not count for the next period.
    time.sleep(0.5)


def transfer_seconds(count: int, arrived: Callable[[], int], begin: float) -> float:
    """From the last call of `arrived` that finds no record, or else from `begin`, to the first that finds all."""
    end = begin + PATIENCE_SECONDS
    while (found := arrived()) < count:
        if time.monotonic() > end:
            raise RuntimeError(f"only {found} of {count} records have arrived")
        if found == 0:
            begin = time.monotonic()
    return time.monotonic() - begin


def committed(broker: BinaryIO) -> int:
    """The sum of the high watermarks of the partitions that a broker leads."""
    body = struct.pack(">ii", -1, 1) + wire.text(TOPIC) + struct.pack(">i", PARTITIONS)
    body += b"".join(struct.pack(">iq", index, -1) for index in range(PARTITIONS))
    entry = struct.Struct(">ihqq")
    entries = ask(broker, wire.frame(LIST_OFFSETS, 1, body))[-PARTITIONS * entry.size:]
    return sum(offset for _, error, _, offset in entry.iter_unpack(entries) if not error)


def consumed(source: Cluster, count: int) -> float:
    """The seconds in which a consumer reads the topic."""
    begin = time.monotonic()
    with contextlib.closing(traffic.volume_consumer(source, TOPIC, PARTITIONS, "read_uncommitted")) as consumer:
        read = 0

        def arrived() -> int:
            nonlocal read
            read += sum(1 for message in consumer.consume(5000, 0.01) if message.error() is None)
            return read

        return transfer_seconds(count, arrived, begin)


def copied(clusters: Clusters, count: int) -> tuple[float, float]:
    """The seconds in which a new link copies the topic, and the CPU seconds of the target."""
    target = clusters.target
    touch_memory(target.directory, 4 * count * traffic.RECORD / 1e9)
    with contextlib.ExitStack() as stack:
        brokers = [stack.enter_context(connect(port)) for port in target.ports]

        def arrived() -> int:
            time.sleep(0.01)
            return sum(map(committed, brokers))

        before, begin = target.cpu_seconds(), time.monotonic()
        clusters.link()
        seconds = transfer_seconds(count, arrived, begin)
        busy = target.cpu_seconds() - before
    clusters.mirror("failover")
    clusters.mirror("delete")
    delete_topic(target, TOPIC)
    return seconds, busy


def produced(target: Cluster, gigabytes: float) -> float:
    """The CPU seconds for a new topic and its records."""
    touch_memory(target.directory, 4 * gigabytes)
    before = target.cpu_seconds()
    traffic.create_topic(target, "produced", PARTITIONS)
    traffic.produce_volume(target, "produced", gigabytes, PARTITIONS)
    busy = float(target.cpu_seconds() - before)
    delete_topic(target, "produced")
    return busy


def copy(make: Make, kind: str, plan: Plan, say: Say) -> dict[str, float]:
    """The first round is a warm-up. The mirror is first and last in turn, against drift."""
    gigabytes, count = plan.mirrored, int(plan.mirrored * 1e9 / traffic.RECORD)
    copies, others = [], []
    with started(make) as clusters:
        traffic.produce_volume(clusters.source, TOPIC, gigabytes, PARTITIONS)
        for is_mirror in ([False, True, True, False] * (plan.mirror_rounds + 1))[:2 * plan.mirror_rounds + 2]:
            if is_mirror:
                copies.append(copied(clusters, count))
            else:
                others.append((consumed(clusters.source, count), produced(clusters.target, gigabytes)))
    copy_time, copy_cpu = (statistics.median(each) / gigabytes for each in zip(*copies[1:], strict=True))
    read_time, produce_cpu = (statistics.median(each) / gigabytes for each in zip(*others[1:], strict=True))
    say(f"{kind}: a mirror copies {1000 / copy_time:.0f} MB/s, a consumer reads {1000 / read_time:.0f} MB/s; "
        f"{copy_cpu:.2f} CPU s/GB for copying, {produce_cpu:.2f} for producing")
    return {"mirror-rate": read_time / copy_time, "mirror-cpu": copy_cpu / produce_cpu}


def idle(make: Make, kind: str, plan: Plan, say: Say) -> dict[str, float]:
    cores, existing = [], 0
    with started(make) as clusters:
        delete_topic(clusters.source, TOPIC)
        clusters.link()
        for count in (plan.mirror_partitions // 10, plan.mirror_partitions):
            topics = [f"idle-{first}" for first in range(existing, count, TOPIC_SIZE)]
            admin = traffic.admin(clusters.source)
            for created in admin.create_topics([NewTopic(topic, TOPIC_SIZE, 3) for topic in topics]).values():
                created.result(PATIENCE_SECONDS)
            clusters.await_equal(count)
            for cluster in clusters:
                traffic.await_full(cluster, topics)
            time.sleep(ROUND_SECONDS)
            cores.append(cpu_share(clusters.target, plan.mirror_idle_rounds * ROUND_SECONDS))
            # A link that has failed would cost little.
            clusters.await_equal(count)
            existing = count
    say(f"{kind}: {existing // 10} and {existing} idle mirrored partitions: "
        f"{cores[0] * 100:.2f} and {cores[1] * 100:.2f} % of a core")
    return {"mirror-idle": cores[1] / cores[0]}


class Acknowledgement(NamedTuple):
    partition: int
    offset: int
    #: When it arrived, on the monotonic clock that all processes share.
    moment: float
    #: The seconds since `produce()`.
    latency: float


@contextlib.contextmanager
def without_collection() -> Iterator[None]:
    """Python's garbage collector would delay acknowledgements, which raises their p99 and shortens the lag."""
    gc.disable()
    try:
        yield
    finally:
        gc.enable()


def acknowledgements(source: Cluster, count: int, rate: int) -> list[Acknowledgement]:
    """Writes like `traffic.latencies`."""
    producer = Producer({**source.client, "acks": "all", "linger.ms": 1, "log_level": 0,
                         "queue.buffering.max.messages": 1_000_000})
    found: list[Acknowledgement] = []

    def delivered(error: KafkaError | None, message: Message) -> None:
        if error is not None:
            raise RuntimeError(f"{source.name}: {error}")
        found.append(
            Acknowledgement(message.partition() or 0, message.offset() or 0, time.monotonic(), message.latency() or 0))

    payload, sent, begin = bytes(traffic.RECORD), 0, time.monotonic()
    while sent < count:
        due = min(count, (time.monotonic() - begin) * rate)
        while sent < due:
            producer.produce(TOPIC, payload, partition=sent // 10 % PARTITIONS, on_delivery=delivered)
            sent += 1
        producer.poll(0.001)
    if producer.flush(30):
        raise RuntimeError(f"{source.name}: {len(producer)} records are unanswered")
    return found


def watch(leaders: list[tuple[str, int]], count: int, seconds: float) -> list[list[tuple[int, float]]]:
    """Keeps a fetch waiting at the end of each partition until they have `count` records together.

    Returns for each partition its high watermarks, with the moments when responses have shown them.
    """
    watermarks = [[(0, time.monotonic())] for _ in leaders]
    end = time.monotonic() + seconds
    # The error code follows the response's header, the topic and the partition's index.
    position = 18 + len(wire.text(TOPIC)) + 8
    with wire.Connections(leaders) as connections:
        for connection in connections.all:
            connection.send(wire.fetch(TOPIC, connection.index, 0, 500, session=(0, -1)))
        while (visible := sum(each[-1][0] for each in watermarks)) < count:
            if time.monotonic() > end:
                raise RuntimeError(f"the mirror has {visible} of {count} records")
            for connection, response in connections.responses(1):
                error, watermark = struct.unpack_from(">hq", response, position)
                if error:
                    raise RuntimeError(f"a fetch from the mirror failed with error {error}")
                watermarks[connection.index].append((watermark, time.monotonic()))
                connection.send(wire.fetch(TOPIC, connection.index, watermark, 500, session=(0, -1)))
    return watermarks


def visible_at(watermarks: list[tuple[int, float]], offset: int) -> float:
    """The moment of the first high watermark above `offset`."""
    return watermarks[bisect.bisect_right(watermarks, offset, key=lambda each: each[0])][1]


def lag(make: Make, kind: str, plan: Plan, say: Say) -> dict[str, float]:
    """Both p99 are those of the same records. The watcher is a process, so that it does not wait for the producer."""
    rate, warm_up, seconds = plan.mirror_megabytes * 1_000_000 // traffic.RECORD, 3, plan.mirror_seconds
    count = rate * (warm_up + seconds)
    with started(make) as clusters, concurrent.futures.ProcessPoolExecutor(
            1, multiprocessing.get_context("spawn")) as pool:
        source, target = clusters
        traffic.create_topic(source, "alone", PARTITIONS)
        touch_memory(source.directory, 7 * count * traffic.RECORD / 1e9)
        alone = traffic.latencies(source, "alone", PARTITIONS, seconds / 4, rate, warm_up)
        delete_topic(source, "alone")
        clusters.link()
        clusters.await_equal(PARTITIONS)
        traffic.await_full(target, [TOPIC])
        # The process must have started before the first record.
        pool.submit(int).result()
        watcher = pool.submit(watch, wire.leaders(target, TOPIC), count, warm_up + seconds + PATIENCE_SECONDS)
        with without_collection():
            records = acknowledgements(source, count, rate)[rate * warm_up:]
        watermarks = watcher.result()
    lags = sorted((visible_at(watermarks[each.partition], each.offset) - each.moment) * 1000 for each in records)
    taken = sorted(each.latency * 1000 for each in records)
    megabytes = len(records) * traffic.RECORD / 1e6 / (records[-1].moment - records[0].moment)
    say(f"{kind}: at {megabytes:.1f} MB/s, lag p50 {lags[len(lags) // 2]:.1f} ms, p99 {percentile(lags):.1f} ms; "
        f"acks=all p50 {taken[len(taken) // 2]:.1f} ms, p99 {percentile(taken):.1f} ms, "
        f"and p99 {percentile(alone):.1f} ms without a mirror")
    return {"mirror-lag": percentile(lags) / percentile(taken)}


def record_count(cluster: Cluster) -> int:
    with contextlib.ExitStack() as stack:
        return sum(committed(stack.enter_context(connect(port))) for port in cluster.ports)


def await_copy(clusters: Clusters) -> None:
    """The status alone may not know the newest records yet."""
    def arrived() -> int:
        time.sleep(0.1)
        return record_count(clusters.target)

    transfer_seconds(record_count(clusters.source), arrived, time.monotonic())
    clusters.await_equal(PARTITIONS)


def produced_bytes(cluster: Cluster) -> float:
    return float(sum(cluster.series("apus_produced_bytes_total")))


def exchanged_bytes(clusters: Clusters) -> float:
    """All requests and responses on the listeners for clients."""
    counters = tuple(f'apus_network_{way}_bytes_total{{listener="PLAINTEXT"' for way in ("received", "sent"))
    return float(sum(sum(cluster.series(counters)) for cluster in clusters))


def drill(make: Make, kind: str, plan: Plan, say: Say) -> dict[str, float]:
    """Failover, writes at both sites, failback and reversal. Only the new site's writes need to be copied."""
    with started(make, metrics=True) as there:
        old, new = there
        back = Clusters(new, old)
        traffic.produce_volume(old, TOPIC, plan.mirrored / 2, PARTITIONS)
        there.link("--topics", TOPIC)
        await_copy(there)
        exchanged_before, written_before, shared = exchanged_bytes(there), produced_bytes(new), produced_bytes(old)
        there.mirror("failover")
        traffic.produce_volume(old, TOPIC, plan.mirrored / 100, PARTITIONS)
        traffic.produce_volume(new, TOPIC, plan.mirrored, PARTITIONS)
        written = produced_bytes(new) - written_before
        # The failback produces too, but its records for the aside topic do not pass these listeners.
        stranded = produced_bytes(old) - shared
        back.mirror("failback", "--source", client_file(new))
        await_copy(back)
        await_copy(back.reverse())
        exchanged = exchanged_bytes(there) - exchanged_before - written - stranded
    if exchanged < written:
        raise RuntimeError(f"the listeners have counted {exchanged:.0f} bytes, although {written:.0f} were copied")
    say(f"{kind}: a drill moves {exchanged / 1e6:.1f} MB between the sites for {written / 1e6:.1f} MB of new records")
    return {"mirror-drill": exchanged / written}


def reverse(make: Make, kind: str, plan: Plan, say: Say) -> dict[str, float]:
    """At each size, the first swap in each direction is a warm-up."""
    medians = []
    with started(make) as first:
        clusters = first
        clusters.link("--topics", TOPIC)
        for added in (0.1, 0.9):
            traffic.produce_volume(clusters.source, TOPIC, added * plan.mirrored, PARTITIONS)
            await_copy(clusters)
            # The writeback of these records would delay the flushes of the metadata logs.
            os.sync()
            seconds = []
            for _ in range(2 * plan.mirror_rounds + 2):
                begin = time.monotonic()
                clusters = clusters.reverse()
                seconds.append(time.monotonic() - begin)
                await_copy(clusters)
            medians.append(statistics.median(seconds[2:]))
    say(f"{kind}: a swap takes {medians[1]:.2f} s with {plan.mirrored} GB, and {medians[0]:.2f} s with a tenth")
    return {"mirror-reverse": medians[1] / medians[0]}


MEASUREMENTS = {"mirror-copy": copy, "mirror-idle": idle, "mirror-lag": lag, "mirror-drill": drill,
                "mirror-reverse": reverse}
