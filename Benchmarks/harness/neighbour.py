"""What a light producer and the event loops notice of a heavy producer."""

import concurrent.futures
import functools
import mmap
import multiprocessing
import os
import time
from collections.abc import Callable
from pathlib import Path

from . import loops, traffic
from .cluster import NODES, Cluster
from .figures import p99, slowdown
from .plan import Plan

PARTITIONS = 6
#: The share of the disk's rate that the replicas of the paced producer take together.
PACED_SHARE = 0.4
#: Limits the file with which a fast disk is measured.
PROBE_BYTES_MAX = 4e9
STALLED = "apus_loop_stalled_seconds_total"


@functools.cache
def disk_rate(directory: Path, seconds: float) -> float:
    """The MB/s of sequential writes past the page cache. It is measured once, so that both clusters get the same load."""
    path = directory / "disk-rate"
    descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_DIRECT)
    path.unlink()
    # A mapping has the alignment that direct writes need.
    with open(descriptor, "wb", buffering=0) as file, mmap.mmap(-1, 8 << 20) as block:
        block.write(os.urandom(len(block)))
        begin = time.monotonic()
        while time.monotonic() < begin + seconds and file.tell() < PROBE_BYTES_MAX:
            file.write(block)
        os.fsync(file)
        return file.tell() / 1e6 / (time.monotonic() - begin)


def unlimited(cluster: Cluster, seconds: int) -> dict[str, float]:
    taken, rate, shrinks = traffic.beside_a_neighbour(cluster, seconds)
    return {"neighbour": p99(taken), "neighbour-time": 1000 / rate, "neighbour-shrinks": shrinks}


def unlimited_with_loops(cluster: Cluster, seconds: int) -> dict[str, float]:
    before = cluster.series(STALLED)
    threads = [thread for process in cluster.processes.values() for thread in loops.threads(process.pid)]
    # A thread would hold up the light producer, and a forked process would inherit the locks of librdkafka's threads.
    with concurrent.futures.ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as pool:
        sleep = pool.submit(loops.longest_sleep, threads, seconds + 10)
        found = unlimited(cluster, seconds) | {"loop-sleep": sleep.result() * 1000}
    # Earlier releases lack the metric.
    if after := cluster.series(STALLED):
        found["loop-stalled"] = sum(after) - sum(before)
    return found


def measure(cluster: Cluster, plan: Plan, say: Callable[[str], None]) -> dict[str, float]:
    """The light producer writes alone, beside a paced producer, and beside an unlimited producer."""
    seconds = plan.neighbour_seconds
    traffic.create_topic(cluster, "light", PARTITIONS)
    alone = p99(traffic.latencies(cluster, "light", PARTITIONS, seconds, rate=1000, warm_up=3, idempotent=True))
    offered = PACED_SHARE * disk_rate(cluster.directory.parent, plan.disk_seconds) / NODES
    os.sync()
    taken, rate, _ = traffic.beside_a_neighbour(cluster, seconds, offered)
    paced = p99(taken, is_sustained=rate >= 0.9 * offered)
    os.sync()
    if cluster.name == "apus":
        found = unlimited_with_loops(cluster, seconds) | {"paced-rate": offered}
    else:
        found = unlimited(cluster, seconds)
    say(f"p99 {alone:.1f} ms alone, {paced:.1f} ms beside {rate:.0f} of {offered:.0f} MB/s, "
        f"{found['neighbour']:.1f} ms beside {1000 / found['neighbour-time']:.0f} MB/s without a limit")
    return found | {"light-alone": alone, "paced": paced, "paced-slowdown": slowdown(paced, alone),
                    "neighbour-slowdown": slowdown(found["neighbour"], alone)}
