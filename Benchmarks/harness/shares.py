"""Share groups: the cost and the rate of a queue, its latency, the loss of a leader, and growth."""

import contextlib
import itertools
import statistics
import struct
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any

from confluent_kafka import Producer, ShareConsumer
from confluent_kafka.admin import AlterConfigOpType, ConfigEntry, ConfigResource, ResourceType

from . import traffic
from .cluster import Cluster
from .figures import p99
from .groups import started
from .plan import Plan

Make = Callable[..., Cluster]
Say = Callable[[str], None]

TOPIC, PARTITIONS, MEMBERS, RECORD = "queue", 3, 20, 100
# Those of Kafka's Java clients; see `failover.SteadyProducer`.
RECONNECTS = {"reconnect.backoff.ms": 50, "reconnect.backoff.max.ms": 1000, "log_level": 0}


class Worker(threading.Thread):
    """A share consumer that accepts all records. It notes when it gets those that have a time in their value."""

    def __init__(self, cluster: Cluster, group: str, settings: dict[str, Any], pause: float) -> None:
        super().__init__(daemon=True)
        self.consumer = ShareConsumer({**cluster.client, **RECONNECTS, "group.id": group, **settings})
        self.pause, self.count, self.must_end = pause, 0, False
        #: The partition, and when the record was sent and received.
        self.arrivals: list[tuple[int, float, float]] = []

    def run(self) -> None:
        self.consumer.subscribe([TOPIC])
        while not self.must_end:
            messages, now = [each for each in self.consumer.poll(1) if each.error() is None], time.monotonic()
            self.count += len(messages)
            if messages and len(messages[0].value() or b"") < RECORD:
                self.arrivals += [(each.partition() or 0, struct.unpack("d", each.value() or b"")[0], now)
                                  for each in messages]
            if messages and self.pause:
                time.sleep(self.pause)
        self.consumer.close()


@contextlib.contextmanager
def working(cluster: Cluster, group: str, count: int = MEMBERS, configs: dict[str, str] | None = None,
            settings: dict[str, Any] | None = None, pause: float = 0) -> Iterator[list[Worker]]:
    entries = [ConfigEntry(name, value, incremental_operation=AlterConfigOpType.SET) for name, value in (configs or {}).items()]
    if entries:
        client, resource = traffic.admin(cluster), ConfigResource(ResourceType.GROUP, group, incremental_configs=entries)
        client.incremental_alter_configs([resource])[resource].result(30)
        time.sleep(1)
    workers = [Worker(cluster, group, settings or {}, pause) for _ in range(count)]
    for worker in workers:
        worker.start()
    try:
        yield workers
    finally:
        for worker in workers:
            worker.must_end = True
        for worker in workers:
            worker.join(70)


@contextlib.contextmanager
def ticking(cluster: Cluster, rate: int) -> Iterator[None]:
    """Writes the time to the partitions in turn."""
    producer = Producer({**cluster.client, **RECONNECTS, "linger.ms": 0, "enable.sparse.connections": False})
    must_end = threading.Event()

    def run() -> None:
        sent, begin = 0, time.monotonic()
        while not must_end.is_set():
            while sent < (time.monotonic() - begin) * rate:
                producer.produce(TOPIC, struct.pack("d", time.monotonic()), partition=sent % PARTITIONS)
                sent += 1
            producer.poll(0.001)

    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield
    finally:
        must_end.set()
        thread.join()


def fill(cluster: Cluster, count: int, batch_records: int) -> None:
    producer = Producer({**cluster.client, "batch.num.messages": batch_records, "linger.ms": 20, "log_level": 0})
    for index in range(count):
        if index % 50_000 == 0:
            producer.flush()
        producer.produce(TOPIC, bytes(RECORD), partition=index % PARTITIONS)
    producer.flush()


def await_count(workers: list[Worker], count: float) -> int:
    end = time.monotonic() + 300
    while (received := sum(worker.count for worker in workers)) < count:
        if time.monotonic() > end:
            raise RuntimeError(f"the share group got {received} of {count:.0f} records")
        time.sleep(0.02)
    return received


def cpu_share(cluster: Cluster, seconds: float) -> float:
    before = cluster.cpu_seconds()
    time.sleep(seconds)
    return float(cluster.cpu_seconds() - before) / seconds


def throughput(cluster: Cluster, plan: Plan, say: Say) -> dict[str, float]:
    """A first group warms the brokers up. Of the second, the middle of the records is measured."""
    traffic.create_topic(cluster, TOPIC, PARTITIONS)
    fill(cluster, plan.queued, 100)
    for group in ("warm-up", "measured"):
        with working(cluster, group, configs={"share.auto.offset.reset": "earliest"}) as workers:
            first = await_count(workers, plan.queued * 0.1)
            before, begin = cluster.cpu_seconds(), time.monotonic()
            count = await_count(workers, plan.queued * 0.7) - first
            cost, seconds = cluster.cpu_seconds() - before, time.monotonic() - begin
    say(f"a queue costs {cost / count * 1e6:.2f} us of CPU a record at {count / seconds:.0f} records/s")
    return {"share-cpu": cost / count * 1e6, "share-time": seconds / count * 1e6}


def arrivals(workers: list[Worker], since: float) -> list[tuple[int, float, float]]:
    return [each for worker in workers for each in list(worker.arrivals) if each[2] >= since]


def latency(cluster: Cluster, plan: Plan, say: Say) -> dict[str, float]:
    traffic.create_topic(cluster, TOPIC, PARTITIONS)
    with working(cluster, "latency") as workers, ticking(cluster, 1000):
        await_count(workers, 1000 * plan.client_warm_up[cluster.name])
        begin = time.monotonic()
        time.sleep(plan.latency_seconds)
        taken = sorted((received - sent) * 1000 for _, sent, received in arrivals(workers, begin))
    say(f"from produce to delivery p50 {taken[len(taken) // 2]:.1f} ms, p99 {p99(taken):.1f} ms")
    return {"share-latency": p99(taken)}


def failover(cluster: Cluster, plan: Plan, say: Say) -> dict[str, float]:
    """The longest time without a record of some partition. Each killed node also has share coordinators."""
    pauses = []
    traffic.create_topic(cluster, TOPIC, PARTITIONS)
    with working(cluster, "failover", 6) as workers, ticking(cluster, 300):
        await_count(workers, 3000)
        for _ in range(plan.coordinator_kills[cluster.name]):
            node = traffic.await_full(cluster, [TOPIC, "__share_group_state"]).topics[TOPIC].partitions[0].leader
            begin = time.monotonic()
            cluster.kill(node)
            time.sleep({"apus": 5, "kafka": 40}[cluster.name])
            found, end = arrivals(workers, begin), time.monotonic()
            times = [sorted([begin, end, *(each[2] for each in found if each[0] == index)]) for index in range(PARTITIONS)]
            pauses.append(max(second - first for one in times for first, second in itertools.pairwise(one)))
            cluster.launch(node)
            time.sleep(6)
    say("a killed leader pauses its queue for " + " ".join(f"{each * 1000:.0f}" for each in pauses) + " ms")
    return {"share-pause": statistics.median(pauses) * 1000}


def growth(make: Make, kind: str, plan: Plan, say: Say) -> dict[str, float]:
    """Members grow at 200 records a second, which leave the machine idle time.

    Records in flight grow with members that hold each fetch for 0.2 s.
    """
    members, in_flight = [], []
    with started(make) as cluster:
        traffic.create_topic(cluster, TOPIC, PARTITIONS)
        fill(cluster, 30_000 * (plan.latency_seconds + 10), 10)
        for count in (20, 200):
            configs = {"share.auto.offset.reset": "earliest", "share.partition.max.record.locks": str(count * 20)}
            with working(cluster, f"holding-{count}", configs=configs, settings={"max.poll.records": count}, pause=0.2) as workers:
                await_count(workers, count * MEMBERS * 20)
                in_flight.append(cpu_share(cluster, plan.latency_seconds))
        for count in (20, 200):
            with working(cluster, f"many-{count}", count) as workers, ticking(cluster, 200):
                await_count(workers, 2000)
                members.append(cpu_share(cluster, plan.latency_seconds))
    say(f"{kind}: cores for 20 and 200 members {members[0]:.2f}, {members[1]:.2f}; "
        f"for 400 and 4,000 records in flight {in_flight[0]:.2f}, {in_flight[1]:.2f}")
    return {"share-members": members[1] / members[0], "share-in-flight": in_flight[1] / in_flight[0]}


SERIES = [({"share-rate"}, throughput), ({"share-latency"}, latency), ({"share-pause"}, failover)]
MEASUREMENTS = {"share-growth": growth}
