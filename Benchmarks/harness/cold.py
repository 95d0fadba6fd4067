"""What producers notice while a consumer reads old records from the disk."""

import multiprocessing
import os
from collections.abc import Callable
from pathlib import Path

from . import traffic
from .cluster import Cluster
from .compaction import percentile
from .groups import started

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


def cold_read(make: Callable[..., Cluster], kind: str, quick: bool, say: Callable[[str], None]) -> dict[str, float]:
    """The p99 of a producer of 1 MB/s while another process reads a topic from the disk, divided by the p99 before."""
    gigabytes, seconds = (0.1, 2) if quick else (4.0, 15)
    with started(make) as cluster:
        traffic.create_topic(cluster, "latency", PARTITIONS)
        traffic.create_topic(cluster, TOPIC, PARTITIONS)
        traffic.produce_volume(cluster, TOPIC, gigabytes, PARTITIONS)
        evict(cluster)
        calm = percentile(traffic.latencies(cluster, "latency", PARTITIONS, seconds, rate=1000, warm_up=3))
        before = gigabytes_from_disk(cluster)
        # The reader needs only the addresses. A forked process would inherit the locks of librdkafka's threads.
        addresses = Cluster(cluster.name, [], cluster.directory)
        addresses.ports = cluster.ports
        reader = multiprocessing.get_context("spawn").Process(
            target=traffic.consume_volume, args=(addresses, TOPIC, gigabytes, PARTITIONS))
        reader.start()
        taken: list[float] = []
        while reader.is_alive():
            taken += traffic.latencies(cluster, "latency", PARTITIONS, 1, rate=1000, warm_up=0.2)
        read = gigabytes_from_disk(cluster) - before
    if reader.exitcode or read < gigabytes / 2:
        raise RuntimeError(f"{kind}: the consumer failed, or only {read:.2f} GB came from a disk; see TMPDIR")
    busy = percentile(sorted(taken))
    say(f"{kind}: p99 {calm:.1f} ms before, {busy:.1f} ms while {read:.1f} GB are read from the disk")
    return {"cold-read": busy / calm}


MEASUREMENTS = {"cold-read": cold_read}
