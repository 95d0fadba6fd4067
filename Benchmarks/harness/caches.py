"""The page cache: a consumer that lags, and producers on a machine that has no free memory."""

import concurrent.futures
import os
import time
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

from . import traffic, wire
from .cluster import Cluster
from .cold import gigabytes_from_disk
from .compaction import percentile
from .figures import p99
from .plan import Plan
from .storage import ask, connect

TOPIC = "lagging"
PARTITIONS = 6
LAG_SECONDS = 10
BATCH_RECORDS = 100
#: 50 MB/s in all partitions together.
BATCHES_PER_SECOND = 50e6 / traffic.RECORD / BATCH_RECORDS / PARTITIONS
RELEASED_READS = ['apus_log_cache_fetched_bytes_total{result="miss"', "apus_log_cache_read_ahead_bytes_total"]


class Transfer(NamedTuple):
    """Batches that were produced or fetched together."""

    start: float
    end: float
    batches: int


def wait_until(moment: float) -> None:
    time.sleep(max(0, moment - time.monotonic()))


def write(port: int, partition: int, batch: bytes, begin: float, seconds: float) -> list[Transfer]:
    """Sends batches at an even rate, five at a time."""
    request = wire.produce(TOPIC, partition, batch)
    writes = []
    with connect(port) as stream:
        for sent in range(0, int(seconds * BATCHES_PER_SECOND), 5):
            wait_until(begin + sent / BATCHES_PER_SECOND)
            start = time.monotonic()
            for part in [5 * request, *[b""] * 4]:
                if error := wire.produce_error(ask(stream, part), TOPIC):
                    raise RuntimeError(f"a produce request failed with error {error}")
            writes.append(Transfer(start, time.monotonic(), 5))
    return writes


def read(port: int, partition: int, batch: bytes, begin: float, seconds: float) -> list[Transfer]:
    """Fetches at the rate of `write`."""
    fetches = []
    count = 0
    with connect(port) as stream:
        while count < seconds * BATCHES_PER_SECOND:
            wait_until(begin + count / BATCHES_PER_SECOND)
            start = time.monotonic()
            response = ask(stream, wire.fetch(TOPIC, partition, count * BATCH_RECORDS, 30_000, session=(0, -1)))
            fetches.append(Transfer(start, time.monotonic(), len(response) // len(batch)))
            if len(response) < len(batch):
                raise RuntimeError(f"a fetch has no records: {response[:80]!r}")
            count += fetches[-1].batches
    return fetches


def evictions(cluster: Cluster) -> dict[str, float]:
    """The MB that were read again because the kernel had evicted them, and because Apus had released them."""
    counters = dict(line.split() for line in Path("/proc/vmstat").read_text().splitlines())
    found = {"lagging-evicted": int(counters["workingset_refault_file"]) * os.sysconf("SC_PAGE_SIZE") / 1e6}
    if cluster.name == "apus":
        found["lagging-released"] = sum(sum(cluster.series(start)) for start in RELEASED_READS) / 1e6
    return found


def lagging(cluster: Cluster, plan: Plan, say: Callable[[str], None]) -> dict[str, float]:
    # What was written before the consumer's first fetch is part of the warm-up.
    warm_up = max(plan.client_warm_up[cluster.name], 2.2 * LAG_SECONDS)
    seconds = warm_up + 2 * plan.latency_seconds
    batch = wire.record_batch([bytes(traffic.RECORD)] * BATCH_RECORDS)
    with concurrent.futures.ThreadPoolExecutor(2 * PARTITIONS) as pool:
        traffic.create_topic(cluster, TOPIC, PARTITIONS)
        leaders, begin = wire.leaders(cluster, TOPIC), time.monotonic() + 2
        writers, readers = (
            [pool.submit(work, port, index, batch, begin + delay + index / 100, seconds - delay)
             for index, (_, port) in enumerate(leaders)] for work, delay in [(write, 0), (read, LAG_SECONDS)])
        wait_until(begin + warm_up)
        busy, disk, before = cluster.cpu_seconds(), gigabytes_from_disk(cluster), evictions(cluster)
        writes, fetches = ([each for client in clients for each in client.result() if each.start > begin + warm_up]
                           for clients in (writers, readers))
        busy, disk = cluster.cpu_seconds() - busy, gigabytes_from_disk(cluster) - disk
        late = time.monotonic() - begin - seconds
    taken = sorted((fetch.end - fetch.start) * 1000 for fetch in fetches)
    # A cluster that falls behind in the warm-up moves more than the planned bytes afterwards.
    gigabytes = sum(each.batches for each in writes + fetches) / 2 * BATCH_RECORDS * traffic.RECORD / 1e9
    found = {"lagging-cpu": busy / gigabytes, "lagging-disk": disk * 1000,
             "lagging-latency": p99(taken, is_sustained=late < 0.1 * seconds)}
    found |= {name: megabytes - before[name] for name, megabytes in evictions(cluster).items()}
    say(f"a lagging consumer: {found['lagging-cpu']:.2f} CPU s/GB, p50 {taken[len(taken) // 2]:.1f} ms, "
        f"p99 {percentile(taken):.1f} ms, {disk:.2f} GB from the disk; the clients ended {late:.1f} s late")
    return found


def fill_page_cache(path: Path) -> None:
    """Reads a file of holes that is as large as the memory. Its pages stay until it is deleted or they are needed."""
    with path.open("w+b") as file, Path(os.devnull).open("wb") as sink:
        file.truncate(os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE"))
        while os.sendfile(sink.fileno(), file.fileno(), None, 1 << 30):
            pass


def full_cache(cluster: Cluster, plan: Plan, say: Callable[[str], None]) -> dict[str, float]:
    fill_page_cache(cluster.directory / "holes")
    taken, rate, _ = traffic.beside_a_neighbour(cluster, plan.neighbour_seconds)
    say(f"with a full page cache, beside {rate:.0f} MB/s: p99 {percentile(taken):.0f} ms")
    return {"full-cache": p99(taken), "full-cache-time": 1000 / rate}


SERIES = [({"lagging"}, lagging), ({"full-cache"}, full_cache)]
