"""What producers notice while a consumer reads old records from the disk."""

import multiprocessing
import os
import time
from collections.abc import Callable
from pathlib import Path

from confluent_kafka.admin import AlterConfigOpType, ConfigEntry, ConfigResource

from . import traffic
from .cluster import Cluster
from .compaction import percentile
from .groups import started
from .plan import Plan

TOPIC = "cold"
PARTITIONS = 6


def evict(cluster: Cluster) -> None:
    """Writes the segments of the topic to the disk, and removes them from the page cache."""
    for path in cluster.directory.glob(f"*/data/{TOPIC}-*/*.log"):
        with path.open("rb") as file:
            os.fsync(file.fileno())
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def gigabytes_from_disk(cluster: Cluster) -> float:
    """What the nodes have read from the disk since they started."""
    counters = [Path(f"/proc/{process.pid}/io").read_text() for process in cluster.processes.values()]
    return sum(int(each.split("read_bytes:")[1].split()[0]) for each in counters) / 1e9


def evicted(cluster: Cluster, seconds: float) -> float:
    """Removes the topic from the page cache. Returns the p99 of a producer of 1 MB/s in the seconds after that."""
    evict(cluster)
    return percentile(traffic.latencies(cluster, "latency", PARTITIONS, seconds, rate=1000, warm_up=3))


def keep_all_pages(cluster: Cluster) -> None:
    """Makes Apus leave the page cache to the system, as Kafka does."""
    change = ConfigEntry("apus.log.cache.tail.bytes", str(2**62), incremental_operation=AlterConfigOpType.SET)
    client = traffic.admin(cluster)
    for node in cluster.processes:
        resource = ConfigResource("broker", str(node), incremental_configs=[change])
        client.incremental_alter_configs([resource])[resource].result()


def read_files(paths: list[Path], seconds: float) -> None:
    """Reads the files at an even rate that takes so many seconds for all of them."""
    total, done = sum(path.stat().st_size for path in paths), 0
    room, begin = bytearray(1 << 20), time.monotonic()
    for path in paths:
        with path.open("rb", buffering=0) as file:
            while count := file.readinto(room):
                done += count
                time.sleep(max(0, begin + seconds * done / total - time.monotonic()))


def beside(cluster: Cluster, read: Callable[..., object], *arguments: object) -> float:
    """The p99 of a producer of 1 MB/s while another process runs `read`."""
    # A forked process would inherit the locks of librdkafka's threads.
    reader = multiprocessing.get_context("spawn").Process(target=read, args=arguments)
    reader.start()
    taken: list[float] = []
    while reader.is_alive():
        taken += traffic.latencies(cluster, "latency", PARTITIONS, 1, rate=1000, warm_up=0.2)
    if reader.exitcode:
        raise RuntimeError(f"{cluster.name}: the reader failed")
    return percentile(sorted(taken))


def cold_read(make: Callable[..., Cluster], kind: str, plan: Plan, say: Callable[[str], None]) -> dict[str, float]:
    """The p99 of a producer while a consumer reads a topic from the disk, divided by the p99 before.

    Two controls show the share of the machine: the consumer without the disk, and the disk without the consumer."""
    with started(make) as cluster:
        traffic.create_topic(cluster, "latency", PARTITIONS)
        traffic.create_topic(cluster, TOPIC, PARTITIONS)
        traffic.produce_volume(cluster, TOPIC, plan.cold, PARTITIONS)
        calm = evicted(cluster, plan.latency_seconds)
        # The consumer needs only the addresses.
        addresses = Cluster(cluster.name, [], cluster.directory)
        addresses.ports = cluster.ports
        before, begin = gigabytes_from_disk(cluster), time.monotonic()
        cold = beside(cluster, traffic.consume_volume, addresses, TOPIC, plan.cold, PARTITIONS)
        read, seconds = gigabytes_from_disk(cluster) - before, time.monotonic() - begin
        if read < plan.cold / 2:
            raise RuntimeError(f"{kind}: only {read:.2f} GB came from a disk; set TMPDIR to a directory on one")
        if kind == "apus":
            keep_all_pages(cluster)
            traffic.consume_volume(cluster, TOPIC, plan.cold, PARTITIONS)
        before = gigabytes_from_disk(cluster)
        cached = beside(cluster, traffic.consume_volume, addresses, TOPIC, plan.cold, PARTITIONS)
        again = gigabytes_from_disk(cluster) - before
        # The same wait, in which the host of a virtual machine may take the freed memory back.
        calm_again = evicted(cluster, plan.latency_seconds)
        plain = beside(cluster, read_files, sorted(cluster.directory.glob(f"0/data/{TOPIC}-*/*.log")), seconds)
    say(f"{kind}: p99 {calm:.1f} ms before, {cold:.1f} ms while {read:.1f} GB are read from the disk, {cached:.1f} ms while "
        f"they are read again ({again:.1f} GB from the disk), {calm_again:.1f} ms before and {plain:.1f} ms while "
        "another program reads the files")
    found = {"cold-read": cold / calm, "plain-read": plain / calm_again}
    # With little memory, the second read is not a control.
    if again < plan.cold / 20:
        found["cached-read"] = cached / calm
    return found


MEASUREMENTS = {"cold-read": cold_read}
