"""Growing a cluster from three to six brokers under load, and the cost of planning."""

import json
import os
import subprocess
import threading
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from confluent_kafka import Producer

from . import traffic
from .cluster import Cluster, free_ports
from .compaction import percentile
from .groups import started
from .plan import Plan

TOPIC = "moved"
PARTITIONS = 24
#: Records per second during the whole run.
RATE = 1000
#: For each size: the GB in the topic, the bytes per second of each new broker, and the seconds before they join.
LOADS = {"quick": (0.096, 8_000_000, 3), "short": (0.6, 20_000_000, 10), "full": (1.2, 20_000_000, 15)}
SETTINGS = "apus.balancer.stable.ms=1000\napus.balancer.disk.percent.max=100"


class Load(threading.Thread):
    """A producer of numbered records, with its acknowledgements and errors."""

    def __init__(self, cluster: Cluster) -> None:
        super().__init__(daemon=True)
        self.errors: list[str] = []
        self.acknowledged: set[bytes] = set()
        #: When each acknowledged record was sent, and its milliseconds.
        self.latencies: list[tuple[float, float]] = []
        self.ending = threading.Event()
        self.producer = Producer({
            **cluster.client, "enable.idempotence": True, "linger.ms": 1, "log_level": 0})

    def delivered(self, error: Any, message: Any) -> None:
        if error is not None:
            self.errors.append(str(error))
            return
        self.acknowledged.add(message.value()[:12])
        self.latencies.append((time.monotonic() - message.latency(), message.latency() * 1000))

    def run(self) -> None:
        begin, sent = time.monotonic(), 0
        while not self.ending.is_set():
            while sent < (time.monotonic() - begin) * RATE:
                value = (b"%012d" % sent).ljust(traffic.RECORD)
                self.producer.produce(TOPIC, value, partition=sent % PARTITIONS, on_delivery=self.delivered)
                sent += 1
            self.producer.poll(0.001)
        self.errors += ["unanswered"] * self.producer.flush(30)

    def p99(self, begin: float, end: float) -> float:
        return float(percentile(sorted(taken for sent, taken in self.latencies if begin <= sent < end)))


def ask(cluster: Cluster, *words: str) -> Any:
    command = [*cluster.program, *words, "--json", "-b", cluster.bootstrap]
    return json.loads(subprocess.run(command, check=True, stdout=subprocess.PIPE).stdout)


def add_broker(cluster: Cluster, node: int) -> None:
    """Starts a broker in the zone of node `node - 3`."""
    model, folder = cluster.directory / str(node - 3), cluster.directory / str(node)
    listeners = "PLAINTEXT://127.0.0.1:{},INTERNAL://127.0.0.1:{}".format(*free_ports(2))
    folder.mkdir()
    (folder / "server.properties").write_text((model / "server.properties").read_text() + "\n".join([
        "process.roles=broker", f"node.id={node}", f"listeners={listeners}", f"advertised.listeners={listeners}",
        f"log.dirs={folder}/data", ""]))
    stored = dict(line.split("=", 1) for line in (model / "data/meta.properties").read_text().splitlines() if "=" in line)
    subprocess.run([*cluster.program, "storage", "format", "-t", stored["cluster.id"], "-c", folder / "server.properties"],
                   check=True, stdout=subprocess.DEVNULL)
    cluster.launch(node)


def await_moves(cluster: Cluster, seconds: float) -> tuple[float, float, list[tuple[int, int]]]:
    """Waits until the six brokers are even. Returns when the first move began and the last ended, and the partition and
    broker of each replica that was added."""
    client, deadline = traffic.admin(cluster), time.monotonic() + seconds
    held = {(index, broker) for index in range(PARTITIONS) for broker in range(3)}
    begin = 0.0
    added: list[tuple[int, int]] = []
    while (now := time.monotonic()) < deadline:
        partitions = client.list_topics(TOPIC, timeout=10).topics[TOPIC].partitions.values()
        replicas = {(each.id, broker) for each in partitions for broker in each.replicas}
        added += sorted(replicas - held - set(added))
        begin = begin or (now if added else 0)
        if all(sum(broker == node for _, broker in replicas) == PARTITIONS // 2 for node in range(6)):
            return begin, now, added
        time.sleep(0.1)
    raise RuntimeError(f"the brokers are not even after {seconds} s")


def growth(make: Callable[..., Cluster], kind: str, plan: Plan, say: Callable[[str], None]) -> dict[str, float]:
    """Three brokers join a cluster of three, one in each zone, while a producer writes 1 MB/s."""
    gigabytes, throttle, calm = LOADS[plan.size]
    with started(make, SETTINGS) as cluster:
        traffic.create_topic(cluster, TOPIC, PARTITIONS)
        traffic.produce_volume(cluster, TOPIC, gigabytes, PARTITIONS)
        for path in cluster.directory.glob(f"*/data/{TOPIC}-*/*.log"):
            with path.open("rb") as file:
                os.fsync(file.fileno())
        load = Load(cluster)
        load.start()
        start = time.monotonic() + 2
        time.sleep(2 + calm)
        joined = time.monotonic()
        ask(cluster, "balancer", "set", "--mode", "membership", "--rate", str(throttle))
        for node in range(3, 6):
            add_broker(cluster, node)
        begin, end, added = await_moves(cluster, 10 * gigabytes * 1e9 / throttle)
        brokers = ask(cluster, "brokers", "list")
        # The last leaders change after the last move.
        time.sleep(1)
        load.ending.set()
        load.join()
        second = ask(cluster, "balancer", "plan")
        values = traffic.read_all(cluster, TOPIC, PARTITIONS)
    # The least that evens out the brokers is half of what each zone holds.
    sizes = [len(partition) for partition in values]
    moved = sum(sizes[index] for index, _ in added) / (1.5 * sum(sizes))
    copied = max(broker["bytes"] for broker in brokers[3:])
    before, during = load.p99(start, joined), load.p99(joined, end + 1)
    say(f"{kind}: {len(added)} replicas moved in {end - begin:.1f} s, {copied / 1e6:.0f} MB into one broker; "
        f"p99 {before:.1f} ms before, {during:.1f} ms meanwhile; errors: {sorted(set(load.errors))}")
    return {
        "growth-errors": len(load.errors), "growth-latency": during / before, "growth-bytes": moved,
        "growth-lost": len(load.acknowledged - {value[:12] for partition in values for value in partition}),
        "growth-second-plan": len(second["moves"]) + len(second["leader_changes"]) + second["elections"],
        "growth-time": (end - begin) / (copied / throttle)}


def planning(make: Callable[..., Cluster], kind: str, plan: Plan, say: Callable[[str], None]) -> dict[str, float]:
    """The CPU time of a plan for 100,000 partitions, divided by that for 10,000."""
    program = Path(make().program[0]).with_name("planning-benchmark")
    counts = ["200", "2000"] if plan.size == "quick" else ["10000", "100000"]
    lines = subprocess.run([program, *counts], check=True, stdout=subprocess.PIPE, text=True).stdout.splitlines()
    small, large = (float(line.split()[1]) for line in lines)
    say(f"{kind}: planning {counts[0]} partitions takes {small * 1000:.0f} ms, {counts[1]} take {large * 1000:.0f} ms")
    return {"planning": large / small}


MEASUREMENTS = {"growth": growth, "planning": planning}
