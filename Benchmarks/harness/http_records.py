"""Records over HTTP against the Kafka protocol, and what an open console costs the other clients."""

import contextlib
import http.client
import json
import statistics
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from . import traffic
from .cluster import NODES, Cluster, free_ports
from .compaction import percentile
from .plan import Plan

PARTITIONS = 6
#: The records of one request, and the requests in flight.
BATCH, CONNECTIONS = 1000, 4
#: For each size: the GB that each way writes, and the number and the seconds of the periods with and without a console.
LOADS = {"quick": (0.012, 1, 2), "short": (0.6, 8, 3), "full": (1.2, 12, 5)}
#: What the console asks each second while it shows the overview, the topics and the groups at once.
POLLED = ["/apus/v1/overview", "/apus/v1/topics?sort=bytes&order=desc&limit=50",
          "/apus/v1/groups?sort=lag_records&order=desc&limit=50"]

Say = Callable[[str], None]


@contextlib.contextmanager
def managed(make: Callable[..., Cluster]) -> Iterator[tuple[Cluster, int]]:
    """A running cluster, and the management port of its first node."""
    with make() as cluster:
        cluster.format()
        ports = free_ports(NODES)
        for node, port in enumerate(ports):
            with (cluster.directory / str(node) / "server.properties").open("a") as file:
                file.write(f"apus.management.listeners=PLAINTEXT://127.0.0.1:{port}\n")
        cluster.start()
        yield cluster, ports[0]


def ask(connection: http.client.HTTPConnection, path: str, body: bytes | None = None) -> bytes:
    connection.request("POST" if body else "GET", path, body, {"Content-Type": "application/json"})
    response = connection.getresponse()
    content = response.read()
    if response.status >= 300:
        raise RuntimeError(f"{path}: {response.status} {content[:500]!r}")
    return content


def connect(port: int) -> contextlib.closing[http.client.HTTPConnection]:
    return contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=120))


def seconds(work: Callable[[], Any]) -> float:
    begin = time.monotonic()
    work()
    return time.monotonic() - begin


def produce(port: int, path: str, gigabytes: float) -> None:
    entries = [{"id": str(index), "value": {"type": "STRING", "data": "x" * traffic.RECORD}} for index in range(BATCH)]
    body = json.dumps({"entries": entries}).encode()

    def send(count: int) -> None:
        with connect(port) as connection:
            for _ in range(count):
                if not ask(connection, path, body).endswith(b'"failures":[]}'):
                    raise RuntimeError("a record failed")

    requests = round(gigabytes * 1e9 / traffic.RECORD / BATCH)
    with ThreadPoolExecutor(CONNECTIONS) as pool:
        list(pool.map(send, [len(range(first, requests, CONNECTIONS)) for first in range(CONNECTIONS)]))


def search(port: int, query: str) -> None:
    """Scans the topic `native` to its end."""
    with connect(port) as connection:
        page: dict[str, Any] = {}
        while not page.get("done"):
            cursor = f"&cursor={page['cursor']}" if page else ""
            page = json.loads(ask(connection, f"/apus/v1/records?topic=native&{query}{cursor}"))


def http_records(make: Callable[..., Cluster], kind: str, plan: Plan, say: Say) -> dict[str, float]:
    gigabytes = LOADS[plan.size][0]
    with managed(make) as (cluster, port):
        for topic in ("warm-up", "native", "http"):
            traffic.create_topic(cluster, topic, PARTITIONS)
        path = f"/v3/clusters/{traffic.admin(cluster).list_topics(timeout=30).cluster_id}/topics/http/records:batch"
        traffic.produce_volume(cluster, "warm-up", gigabytes / 2, PARTITIONS)
        times = {
            "produce": seconds(lambda: traffic.produce_volume(cluster, "native", gigabytes, PARTITIONS)),
            "http": seconds(lambda: produce(port, path, gigabytes)),
            "fetch": seconds(lambda: traffic.consume_volume(cluster, "native", gigabytes * 0.95, PARTITIONS)) / 0.95,
            "text": seconds(lambda: search(port, "text=customer-4711")),
            "regex": seconds(lambda: search(port, "regex=customer-47[0-9]%2B")),
        }
    say(f"{kind}: MB/s: " + ", ".join(f"{name} {gigabytes * 1000 / taken:.0f}" for name, taken in times.items()))
    return {"http-produce": times["http"] / times["produce"], "http-search": times["text"] / times["fetch"],
            "http-regex": times["regex"] / times["fetch"]}


@contextlib.contextmanager
def open_console(port: int) -> Iterator[None]:
    closing = threading.Event()

    def poll() -> None:
        with connect(port) as connection:
            while not closing.wait(1):
                for path in POLLED:
                    ask(connection, path)

    with ThreadPoolExecutor(1) as pool:
        polling = pool.submit(poll)
        try:
            yield
        finally:
            closing.set()
        polling.result()


def console_cost(make: Callable[..., Cluster], kind: str, plan: Plan, say: Say) -> dict[str, float]:
    """Periods with and without a console take turns, and so does the first of each pair. A drift then affects both."""
    _, periods, length = LOADS[plan.size]
    rate = 1000 if plan.size == "quick" else 20_000
    busy: dict[bool, list[float]] = {False: [], True: []}
    p99: dict[bool, list[float]] = {False: [], True: []}
    with managed(make) as (cluster, port):
        traffic.create_topic(cluster, "load", PARTITIONS)
        offsets = [{"topic": "load", "partition": index, "offset": 0} for index in range(PARTITIONS)]
        with connect(port) as connection:
            for group in range(10):
                ask(connection, f"/apus/v1/group/offsets?id=group-{group}", json.dumps({"offsets": offsets}).encode())
        traffic.latencies(cluster, "load", PARTITIONS, length, rate, warm_up=0)
        for is_open in ([False, True, True, False] * periods)[:2 * periods]:
            with open_console(port) if is_open else contextlib.nullcontext():
                before = cluster.cpu_seconds()
                p99[is_open].append(percentile(traffic.latencies(cluster, "load", PARTITIONS, length, rate, warm_up=1)))
                busy[is_open].append(cluster.cpu_seconds() - before)
    say(f"{kind}: without and with a console: CPU seconds {busy[False]} {busy[True]}, p99 {p99[False]} {p99[True]}")
    return {name: statistics.median(found[True]) / statistics.median(found[False])
            for name, found in [("console-cpu", busy), ("console-latency", p99)]}


MEASUREMENTS = {"http-records": http_records, "open-console": console_cost}
