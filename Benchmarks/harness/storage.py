"""Tiered and cloud topics, with a store that answers 30 ms late."""

import concurrent.futures
import contextlib
import os
import socket
import statistics
import struct
import time
from collections.abc import Callable
from typing import BinaryIO

from . import failover, slow_store, traffic, wire
from .cluster import NODES, Cluster, touch_memory
from .cold import beside
from .compaction import percentile
from .plan import Plan
from .slow_store import Stored, stored
from .warm_up import warmed

Make = Callable[..., Cluster]
Say = Callable[[str], None]

PARTITIONS = 6
CLOUD = {"apus.storage": "cloud"}
TIERED = {"remote.storage.enable": "true", "segment.bytes": str(64 << 20)}
PUTS = 'apus_cloud_requests_total{operation="put"'
LIST_OFFSETS, REASSIGN = 2, 45
CACHE_MB = (128 << 20) / 1e6


def wait_for(condition: Callable[[], object], what: str, pause: float = 0.002) -> None:
    end = time.monotonic() + 600
    while not condition():
        if time.monotonic() > end:
            raise RuntimeError(f"timed out: {what}")
        time.sleep(pause)


def ask(stream: BinaryIO, request: bytes) -> bytes:
    stream.write(request)
    stream.flush()
    return stream.read(struct.unpack(">i", stream.read(4))[0])


def connect(port: int) -> BinaryIO:
    with socket.create_connection(("127.0.0.1", port)) as connection:
        return connection.makefile("rwb")  # type: ignore[return-value]


def end_offset(port: int, topic: str) -> int:
    """The end offset of partition 0; -1 unless the broker serves it."""
    body = struct.pack(">ii", -1, 1) + wire.text(topic) + struct.pack(">iiq", 1, 0, -1)
    with connect(port) as stream:
        error, _, offset = struct.unpack(">hqq", ask(stream, wire.frame(LIST_OFFSETS, 1, body))[-18:])
    return -1 if error else int(offset)


def produced(cluster: Cluster, topic: str, config: dict[str, str], gigabytes: float) -> tuple[float, float]:
    """The seconds and the CPU seconds for each GB that is written to a new topic."""
    traffic.create_topic(cluster, topic, PARTITIONS, config=config)
    traffic.produce_volume(cluster, topic, 0.01, PARTITIONS)
    touch_memory(cluster.directory, gigabytes * 4)
    before, begin = cluster.cpu_seconds(), time.monotonic()
    traffic.produce_volume(cluster, topic, gigabytes, PARTITIONS)
    return (time.monotonic() - begin) / gigabytes, (cluster.cpu_seconds() - before) / gigabytes


def local_cpu(make: Make, kind: str, plan: Plan, say: Say) -> dict[str, float]:
    """Local topics on nodes with a store, against nodes without one: those of APUS_BEFORE, if it is set."""
    before, after = [], []
    for _ in range(plan.slices):
        with make() as cluster:
            cluster.program = [os.environ.get("APUS_BEFORE", cluster.program[0])]
            cluster.format()
            cluster.start()
            before.append(produced(cluster, "local", {}, plan.stored / 2)[1])
        with stored(make) as store:
            after.append(produced(store.cluster, "local", {}, plan.stored / 2)[1])
    say(f"{kind}: local topics take {statistics.median(before):.2f} CPU s/GB before, {statistics.median(after):.2f} with a store")
    return {"store-local-cpu": statistics.median(after) / statistics.median(before)}


def rates(make: Make, kind: str, plan: Plan, say: Say) -> dict[str, float]:
    seconds, found = {}, {}
    for name, config in ("local", {}), ("tiered", TIERED), ("cloud", CLOUD):
        with stored(make) as store:
            seconds[name], _ = produced(store.cluster, name, config, plan.stored)
            found[f"{name}-requests"] = store.metric("apus_cloud_requests_total") / plan.stored
            taken = traffic.latencies(store.cluster, name, PARTITIONS, plan.latency_seconds, rate=5000, warm_up=2)
            found[f"{name}-latency"] = percentile(taken)
        say(f"{kind}: {name} with {slow_store.name()}: {1000 / seconds[name]:.0f} MB/s, {found[f'{name}-requests']:.0f} requests a GB, "
            f"p50 {taken[len(taken) // 2]:.0f} ms, p99 {percentile(taken):.0f} ms")
    return found | {f"{name}-time": seconds[name] / seconds["local"] for name in ("tiered", "cloud")}


def puts(make: Make, kind: str, plan: Plan, say: Say) -> dict[str, float]:
    per_second = []
    for count in 10, plan.cloud_partitions:
        with stored(make) as store:
            traffic.create_topic(store.cluster, "many", count, config=CLOUD)
            # Every partition has written its first manifest when it has acknowledged a record.
            traffic.latencies(store.cluster, "many", count, 1, rate=10 * max(count, 100), warm_up=1)
            before, begin = store.metric(PUTS), time.monotonic()
            traffic.latencies(store.cluster, "many", count, plan.latency_seconds, rate=5000, warm_up=0)
            per_second.append((store.metric(PUTS) - before) / (time.monotonic() - begin))
    say(f"{kind}: {per_second[0]:.1f} puts a second with 10 partitions, {per_second[1]:.1f} with {plan.cloud_partitions}")
    return {"cloud-puts": per_second[1] / per_second[0]}


def idempotent(make: Make, kind: str, plan: Plan, say: Say) -> dict[str, float]:
    """An idempotent librdkafka with ten partitions in the cluster, and with ten on each broker."""
    found = {}
    with stored(make) as store:
        for name, count in ("cloud-idempotent", 10), ("cloud-idempotent-dense", 10 * NODES):
            traffic.create_topic(store.cluster, name, count, config=CLOUD)
            before, begin = store.metric(PUTS), time.monotonic()
            taken = traffic.latencies(store.cluster, name, count, plan.latency_seconds, rate=1000, warm_up=3, idempotent=True)
            per_second = (store.metric(PUTS) - before) / (time.monotonic() - begin) / NODES
            found[name] = percentile(taken)
            say(f"{kind}: idempotent with {count} partitions: p50 {taken[len(taken) // 2]:.0f} ms, p99 {found[name]:.0f} ms, "
                f"{per_second:.1f} puts a second for a broker")
    return found


def move_seconds(cluster: Cluster, topic: str) -> float:
    """From the request to reassign the only replica until the next broker serves the partition."""
    target = (cluster.ports.index(wire.leaders(cluster, topic)[0][1]) + 1) % NODES
    # Version 0 has compact arrays and strings, and tagged fields after the header and each structure.
    body = b"\0" + struct.pack(">iBB", 60_000, 2, len(topic) + 1) + topic.encode() + struct.pack(">BiBi", 2, 0, 2, target) + bytes(3)
    begin = time.monotonic()
    with connect(cluster.ports[0]) as stream:
        ask(stream, wire.frame(REASSIGN, 0, body))
    wait_for(lambda: end_offset(cluster.ports[target], topic) >= 0, f"{topic} has moved")
    return time.monotonic() - begin


def moves(make: Make, kind: str, plan: Plan, say: Say) -> dict[str, float]:
    """Kafka moves a local partition with one replica.

    A cloud partition moves first with whatever a producer at full speed has left in the stream, and then three times with
    10 MB there, so that only its size differs."""
    if kind == "kafka":
        with warmed(make, plan) as cluster:
            traffic.create_topic(cluster, "large", 1, config={"min.insync.replicas": "1"}, replicas=1)
            traffic.produce_volume(cluster, "large", plan.moved, 1)
            return {"cloud-move": move_seconds(cluster, "large")}

    def after_writing(topic: str, gigabytes: float) -> float:
        traffic.produce_volume(store.cluster, topic, gigabytes, 1)
        return move_seconds(store.cluster, topic)

    seconds = []
    with stored(make, "auto.leader.rebalance.enable=false") as store:
        for topic, gigabytes in ("small", plan.moved / 40), ("large", plan.moved):
            traffic.create_topic(store.cluster, topic, 1, config=CLOUD, replicas=1)
            flooded = after_writing(topic, gigabytes)
            seconds.append(statistics.median(after_writing(topic, 0.01) for _ in range(3)))
    say(f"{kind}: {plan.moved * 25:g} MB move in {seconds[0]:.2f} s, {plan.moved:g} GB in {seconds[1]:.2f} s; "
        f"{flooded:.2f} s after a flood")
    return {"cloud-move": seconds[1], "cloud-move-growth": seconds[1] / seconds[0], "cloud-move-flooded": flooded}


def kills(make: Make, kind: str, plan: Plan, say: Say) -> dict[str, float]:
    """Kafka has local partitions with three replicas.

    An idempotent librdkafka sends a request for each partition, and five at a time to a broker. With more partitions than
    that, they take turns even on a healthy cluster, so each producer has four."""
    shares = [range(first, first + 4) for first in range(0, 100, 4)]
    with contextlib.ExitStack() as stack:
        cluster = (stack.enter_context(stored(make, "apus.log.storage=cloud")).cluster if kind == "apus"
                   else stack.enter_context(warmed(make, plan)))
        pauses, violations, _ = failover.run(
            cluster, plan.cloud_kills[kind], max(plan.observe[kind], 5), lambda text: say(f"{kind}: {text}"), shares, 40)
    if any(violations):
        text = f"{kind}: lost, duplicated, reordered, failed: {violations}"
        if kind == "apus":
            raise RuntimeError(text)
        say(text)
    return {"cloud-pause": statistics.median(pauses) * 1000}


def read_range(port: int, start: int, end: int) -> None:
    """Fetches the offsets of the topic `cold`, and decodes only the headers of the batches."""
    with connect(port) as stream:
        while start < end:
            response = ask(stream, wire.fetch("cold", 0, start, 500))
            # The fixed fields of version 11 with one partition and without aborted transactions.
            error, position = struct.unpack_from(">h", response, 32)[0], 70
            if error:
                raise RuntimeError(f"a cold fetch at {start} failed with error {error}")
            while position + 61 <= len(response):
                base, length, delta = struct.unpack_from(">qi11xi", response, position)
                position += 12 + length
                if position <= len(response):
                    start = base + delta + 1


def restart(store: Stored, node: int, line: str) -> None:
    """Empties the node's cache."""
    store.cluster.kill(node)
    store.configure(node, line)
    store.cluster.launch(node)
    traffic.await_full(store.cluster, ["cold", "latency"])
    wait_for(lambda: end_offset(store.cluster.ports[node], "cold") >= 0, "the node serves")


def cold_reads(make: Make, kind: str, plan: Plan, say: Say) -> dict[str, float]:
    with stored(make) as store:
        cluster, count = store.cluster, int(plan.stored * 1e9 / traffic.RECORD)
        traffic.create_topic(cluster, "latency", PARTITIONS)
        traffic.create_topic(cluster, "cold", 1, replicas=1, config=TIERED | {
            "local.retention.bytes": "1", "local.retention.ms": "1", "segment.ms": "2000", "min.insync.replicas": "1"})
        traffic.produce_volume(cluster, "cold", plan.stored, 1)
        port = wire.leaders(cluster, "cold")[0][1]
        node = cluster.ports.index(port)
        logs = cluster.directory / str(node) / "data/cold-0"
        wait_for(lambda: min(int(path.stem) for path in logs.glob("*.log")) == count, "all records are only in the store", 0.2)
        seconds = []
        for ahead in 0, 32 << 20:
            restart(store, node, f"apus.cloud.read.ahead.bytes={ahead}")
            begin = time.monotonic()
            read_range(port, 0, count)
            seconds.append(time.monotonic() - begin)
        calm = percentile(traffic.latencies(cluster, "latency", PARTITIONS, plan.latency_seconds, rate=1000, warm_up=3))
        busy = beside(cluster, read_range, port, 0, count)
        restart(store, node, "")
        most = 0.0
        with concurrent.futures.ThreadPoolExecutor(50) as pool:
            reads = [pool.submit(read_range, port, count * reader // 50, count * (reader + 1) // 50) for reader in range(50)]
            while concurrent.futures.wait(reads, 0.02).not_done:
                most = max(most, cluster.resident_megabytes())
        for read in reads:
            read.result()
    say(f"{kind}: cold reads at {plan.stored * 1000 / seconds[1]:.0f} MB/s, {plan.stored * 1000 / seconds[0]:.0f} without read-ahead; "
        f"p99 {calm:.1f} ms before and {busy:.1f} ms meanwhile; {most:.0f} MB with 50 readers")
    return {"remote-read": seconds[1] / seconds[0], "remote-read-latency": busy / calm, "remote-read-memory": most - CACHE_MB}


#: Those that compare Apus with itself.
ALONE = {"store-local-cpu": local_cpu, "store-rates": rates, "cloud-puts": puts, "cloud-idempotent": idempotent,
         "remote-read": cold_reads}
MEASUREMENTS = ALONE | {"cloud-move": moves, "cloud-pause": kills}
