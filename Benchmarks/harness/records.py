"""Measurements of producing and fetching."""

import functools
import json
import mmap
import multiprocessing
import os
import random
import time
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor

from . import loads, topics, wire
from .cluster import NODES, Cluster
from .rounds import Figures, Meter, Session, Sides, Turn

DISK, DEFAULT = "the disk", "a default topic"
MB, GB = 1_000_000, 1_000_000_000


def large_batch() -> wire.Batch:
    """Nearly the MiB that a broker accepts by default."""
    return wire.random_batch(1024)


def write_once(cluster: Cluster, batch: wire.Batch, byte_count: int, partitions: int = topics.PARTITIONS,
               configs: dict[str, str] | None = None, is_read: bool = False) -> Figures:
    """Writes to a new topic at full speed. If `is_read`, a consumer then reads the records for the first time."""
    with topics.temporary(cluster, partitions, configs) as topic:
        count = loads.batch_count(topic, batch, byte_count)
        loads.touch_memory((NODES + 0.5) * count * partitions * len(batch.encoded))
        meter, client = Meter(cluster), time.process_time()
        written = loads.produce(topic, batch, count)
        # A follower that has left the in-sync replicas has not done its part yet.
        topics.await_leaders(cluster, topic.name)
        rate = written / MB / meter.seconds()
        found = {"cpu": meter.cpu_seconds() / written * GB, "rate": rate, "replica-rate": NODES * rate,
                 "client-cpu": (time.process_time() - client) / written * GB, "memory": cluster.resident_megabytes()}
        if is_read:
            meter = Meter(cluster)
            loads.consume(topic, batch, count)
            found |= {"read-rate": written / MB / meter.seconds(), "read-cpu": meter.cpu_seconds() / written * GB}
    return found


def write_to_disk(session: Session, byte_count: int) -> Figures:
    """Writes a preallocated file in order, past the page cache."""
    path = session.folder / "disk"
    descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_DIRECT)
    path.unlink()
    # A mapping has the alignment that direct writes need.
    with open(descriptor, "wb", buffering=0) as file, mmap.mmap(-1, 8 << 20) as block:
        block.write(os.urandom(len(block)))
        begin = time.monotonic()
        os.posix_fallocate(descriptor, 0, byte_count)
        while file.tell() < byte_count:
            file.write(block)
        os.fdatasync(descriptor)
        return {"replica-rate": file.tell() / MB / (time.monotonic() - begin)}


def bulk(session: Session) -> Sides:
    size = session.size(600 * MB, 24 * MB)
    sides = session.on_each(lambda cluster: lambda: write_once(cluster, large_batch(), size, is_read=True))
    return sides | {DISK: lambda: write_to_disk(session, NODES * size)}


def secured_bulk(session: Session) -> Sides:
    size = session.size(300 * MB, 12 * MB)
    return session.on_each(lambda cluster: lambda: write_once(cluster, large_batch(), size, is_read=True))


def small_batches(session: Session) -> Sides:
    size, partitions = session.size(300 * MB, 5 * MB), session.size(300, 24)
    return session.on_each(lambda cluster: lambda: write_once(cluster, wire.random_batch(16), size, partitions))


def compressed(session: Session) -> Sides:
    source = random.Random(1)
    readings = [{"time": 1_700_000_000_000 + 37 * index, "sensor": f"sensor-{source.randrange(5000)}",
                 "unit": "celsius", "value": round(source.gauss(20, 5), 3), "status": "ok"} for index in range(9000)]
    batch = wire.batch([json.dumps(reading).encode() for reading in readings], is_compressed=True)
    size = session.size(400 * MB, 10 * MB)
    return session.on_each(lambda cluster: lambda: write_once(cluster, batch, size))


def fetch(session: Session) -> Sides:
    def prepare(cluster: Cluster) -> Turn:
        topic, batch = session.cleanup.enter_context(topics.temporary(cluster)), large_batch()
        count = loads.batch_count(topic, batch, session.size(300 * MB, 24 * MB))
        loads.produce(topic, batch, count)

        def turn() -> Figures:
            # The kernel may have evicted the pages since the last turn.
            loads.consume(topic, batch, count)
            meter = Meter(cluster)
            read = sum(loads.consume(topic, batch, count) for _ in range(session.size(6, 1)))
            return {"cpu": meter.cpu_seconds() / read * GB}

        return turn

    return session.on_each(prepare)


def stream(session: Session) -> Sides:
    """A consumer keeps up with 50 MB/s."""
    batch, size = wire.random_batch(128), session.size(150 * MB, 10 * MB)

    def turn(cluster: Cluster) -> Figures:
        with topics.temporary(cluster) as topic, ThreadPoolExecutor(1) as pool:
            count = loads.batch_count(topic, batch, size)
            loads.touch_memory((NODES + 0.5) * size)
            meter, read = Meter(cluster), pool.submit(loads.consume, topic, batch, count)
            loads.produce(topic, batch, count, interval=topics.PARTITIONS * batch.value_bytes / (50 * MB))
            byte_count = read.result()
            return {"cpu": meter.cpu_seconds() / byte_count * GB}

    return session.on_each(lambda cluster: functools.partial(turn, cluster))


def small_producers(session: Session) -> Sides:
    """Each sends a record of 100 bytes every 100 ms."""
    producers, count = session.size(300, 30), session.size(6000, 150)

    def prepare(cluster: Cluster) -> Turn:
        topic = session.cleanup.enter_context(topics.temporary(cluster))
        partitions = [index % topics.PARTITIONS for index in range(producers)]
        clients = [(session.cleanup.enter_context(topic.connect(partition)),
                    wire.produce(topic.name, [partition], wire.random_batch(1, 100))) for partition in partitions]

        def turn() -> Figures:
            meter = Meter(cluster)
            loads.send_in_turn(clients, count, 10 * producers, wire.base_offsets)
            return {"cpu": meter.cpu_seconds() / count * 1e6, "records-a-second": count / meter.seconds()}

        return turn

    return session.on_each(prepare)


def paced(session: Session, cluster: Cluster, configs: dict[str, str] | None = None) -> Turn:
    """The latencies of a producer of 2 MB/s."""
    topic = session.cleanup.enter_context(topics.temporary(cluster, configs=configs))
    producer = loads.PacedProducer(cluster, topic)
    return lambda: producer.latencies(session.size(2000, 200), session.size(3, 1))


def latency(session: Session) -> Sides:
    return session.on_each(lambda cluster: paced(session, cluster))


def neighbour(session: Session) -> Sides:
    """A producer of 1 MB/s beside one at full speed, which is another process so that they share no lock."""
    pool = session.cleanup.enter_context(ProcessPoolExecutor(1, multiprocessing.get_context("spawn")))
    pool.submit(loads.percentile, [0], 1).result()
    seconds, margin = (0.3, 0.1) if session.is_quick else (3, 0.5)

    def prepare(cluster: Cluster) -> Turn:
        light = loads.PacedProducer(cluster, session.cleanup.enter_context(topics.temporary(cluster)))

        def turn() -> Figures:
            with topics.temporary(cluster) as topic:
                loads.touch_memory(session.size(3 * GB, MB))
                begin = time.monotonic()
                heavy = pool.submit(loads.produce, topic, large_batch(), seconds=seconds + 2 * margin)
                time.sleep(margin)
                found = light.latencies(1000, seconds)
                return found | {"heavy-rate": heavy.result() / MB / (time.monotonic() - begin)}

        return turn

    return session.on_each(prepare)


def against_default(session: Session, configs: dict[str, str]) -> Sides:
    """Topics with these configs and with none, on one cluster."""
    [cluster], size = session.clusters, session.size(500 * MB, 12 * MB)

    def prepare(chosen: dict[str, str]) -> Turn:
        latencies = paced(session, cluster, chosen)
        return lambda: latencies() | write_once(cluster, large_batch(), size, configs=chosen)

    return {cluster.name: prepare(configs), DEFAULT: prepare({})}


def without_flushes(session: Session) -> Sides:
    return against_default(session, {"apus.durability": "memory"})


def cloud(session: Session) -> Sides:
    return against_default(session, {"apus.storage": "cloud"})
