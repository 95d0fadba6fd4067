"""Share groups: the cost and the rate of a queue, its latency, the loss of a leader, growth, a backlog and poison jobs."""

import contextlib
import functools
import itertools
import statistics
import struct
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any

from confluent_kafka import AcknowledgeType, Producer, ShareConsumer
from confluent_kafka.admin import AlterConfigOpType, ConfigEntry, ConfigResource, ResourceType

from . import traffic, wire
from .cluster import Cluster
from .figures import p99
from .groups import started
from .plan import Plan
from .slow_store import stored
from .storage import end_offset, wait_for

Make = Callable[..., Cluster]
Say = Callable[[str], None]

TOPIC, PARTITIONS, MEMBERS, RECORD = "queue", 3, 20, 100
# Those of Kafka's Java clients; see `failover.SteadyProducer`.
RECONNECTS = {"reconnect.backoff.ms": 50, "reconnect.backoff.max.ms": 1000, "log_level": 0}
EARLIEST = {"share.auto.offset.reset": "earliest"}
EXPLICIT = {"share.acknowledgement.mode": "explicit"}
DEAD_LETTERS, SEGMENT_JOBS = "dlq.queue", 10
BACKLOG_SAMPLES = 5


class Worker(threading.Thread):
    """A share consumer that counts the records that it accepts. It notes when it gets those that have a time in their value.

    With explicit acknowledgements, it rejects `poison` records in a hundred."""

    def __init__(self, cluster: Cluster, group: str, settings: dict[str, Any], pause: float, poison: int, topic: str) -> None:
        super().__init__(daemon=True)
        self.consumer = ShareConsumer({**cluster.client, **RECONNECTS, "group.id": group, **settings})
        self.pause, self.count, self.must_end = pause, 0, False
        self.poison = poison
        self.topic = topic
        self.is_explicit = EXPLICIT.items() <= settings.items()
        #: The partition, and when the record was sent and received.
        self.arrivals: list[tuple[int, float, float]] = []

    def run(self) -> None:
        self.consumer.subscribe([self.topic])
        while not self.must_end:
            messages, now = [each for each in self.consumer.poll(1) if each.error() is None], time.monotonic()
            if self.is_explicit:
                for each in messages:
                    is_healthy = (each.offset() or 0) % 100 >= self.poison
                    self.consumer.acknowledge(each, AcknowledgeType.ACCEPT if is_healthy else AcknowledgeType.REJECT)
                    self.count += is_healthy
            else:
                self.count += len(messages)
            if messages and len(messages[0].value() or b"") < RECORD:
                self.arrivals += [(each.partition() or 0, struct.unpack("d", each.value() or b"")[0], now)
                                  for each in messages]
            if messages and self.pause:
                time.sleep(self.pause)
        self.consumer.close()


@contextlib.contextmanager
def working(cluster: Cluster, group: str, count: int = MEMBERS, configs: dict[str, str] | None = None,
            settings: dict[str, Any] | None = None, pause: float = 0, poison: int = 0, topic: str = TOPIC) -> Iterator[list[Worker]]:
    entries = [ConfigEntry(name, value, incremental_operation=AlterConfigOpType.SET) for name, value in (configs or {}).items()]
    if entries:
        client, resource = traffic.admin(cluster), ConfigResource(ResourceType.GROUP, group, incremental_configs=entries)
        client.incremental_alter_configs([resource])[resource].result(30)
        time.sleep(1)
    workers = [Worker(cluster, group, settings or {}, pause, poison, topic) for _ in range(count)]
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
        with working(cluster, group, configs=EARLIEST) as workers:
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
            configs = EARLIEST | {"share.partition.max.record.locks": str(count * 20)}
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


def middle_rate(count_up_to: Callable[[float], int], total: int) -> float:
    """Records a second from 10 % to 70 % of them, which leaves out the join and the partition that ends last."""
    first, begin = count_up_to(total * 0.1), time.monotonic()
    return (count_up_to(total * 0.7) - first) / (time.monotonic() - begin)


def fill_store(cluster: Cluster, topics: list[str], segments: int) -> None:
    """Each partition gets so many segments that are only in the store. Their timestamps roll them without a wait."""
    for topic in topics:
        traffic.create_topic(cluster, topic, PARTITIONS, config={
            "remote.storage.enable": "true", "segment.ms": "1000", "local.retention.ms": "1", "retention.ms": "-1"})
    producer = Producer({**cluster.client, "enable.idempotence": True, "log_level": 0})
    for segment in range(segments + 1):
        for topic, partition, _ in itertools.product(topics, range(PARTITIONS), range(SEGMENT_JOBS)):
            producer.produce(topic, bytes(RECORD), partition=partition, timestamp=1 + segment * 1001)
        producer.flush()
    wait_for(lambda: all(int(path.stem) >= segments * SEGMENT_JOBS
                         for topic in topics for path in cluster.directory.glob(f"*/data/{topic}-*/*.log")),
             "the backlog is only in the store", 1)


def backlog_rates(cluster: Cluster, sample: int, segments: int) -> tuple[float, float]:
    """Those of one worker and of one consumer. Each has a new topic, so that neither finds records in the cache."""
    queue, stream = f"queue{sample}", f"stream{sample}"
    total, consumed = segments * PARTITIONS * SEGMENT_JOBS, 0

    def consume(count: float) -> int:
        nonlocal consumed
        while consumed < count:
            consumed += sum(each.error() is None for each in consumer.consume(500, 0.02))
        return consumed

    fill_store(cluster, [queue, stream], segments)
    with contextlib.closing(traffic.volume_consumer(cluster, stream, PARTITIONS, "read_uncommitted")) as consumer:
        read = middle_rate(consume, total)
    with working(cluster, f"backlog{sample}", 1, EARLIEST, topic=queue) as workers:
        return middle_rate(functools.partial(await_count, workers), total), read


def backlog(make: Make, kind: str, plan: Plan, say: Say) -> dict[str, float]:
    """The samples share a cluster, so most of them find its caches full, as in a broker that has run for long."""
    ratios = []
    with stored(make) as store:
        for sample in range(BACKLOG_SAMPLES):
            drained, read = backlog_rates(store.cluster, sample, 30 * plan.latency_seconds)
            say(f"{kind}: a share group drains {drained:.0f} jobs/s from the store, and a consumer reads {read:.0f}")
            ratios.append(drained / read)
    return {"share-backlog": statistics.median(ratios)}


def poison_jobs(make: Make, kind: str, plan: Plan, say: Say) -> dict[str, float]:
    """Groups without poison jobs take turns with groups that reject 1 % into a dead-letter topic."""
    # With fewer jobs, a group would finish before all its workers have their partitions.
    total = max(plan.queued // 4, 1_000_000)
    rates: list[list[float]] = [[], []]
    with started(make) as cluster:
        traffic.create_topic(cluster, TOPIC, PARTITIONS)
        upgrade = ["features", "upgrade", "-b", cluster.bootstrap, "--feature", "share.version=2"]
        subprocess.run([*cluster.program, *upgrade], stdout=subprocess.DEVNULL, check=True)
        traffic.create_topic(cluster, DEAD_LETTERS, 1, config={"errors.deadletterqueue.group.enable": "true"})
        fill(cluster, total, 100)
        # A dead-letter topic lets more jobs be in flight, so the groups without poison jobs have one too.
        configs = EARLIEST | {"errors.deadletterqueue.topic.name": DEAD_LETTERS, "errors.deadletterqueue.copy.record.enable": "true"}
        # The first group creates the internal topics and finds cold caches, which would favor the second one.
        with working(cluster, "warm-up", configs=configs, settings=EXPLICIT) as workers:
            await_count(workers, total * 0.7)
        for turn, place in itertools.product(range(plan.reads), (0, 1)):
            poison = (turn + place) % 2
            with working(cluster, f"poison-{poison}-{turn}", configs=configs, settings=EXPLICIT, poison=poison) as workers:
                first = await_count(workers, total * 0.1)
                before, own, begin = cluster.cpu_seconds(), time.process_time(), time.monotonic()
                count = await_count(workers, total * 0.7) - first
                rates[poison].append(count / (time.monotonic() - begin))
                say(f"{kind}: {poison} % poison: {rates[poison][-1]:.0f} jobs/s; us of CPU a job: brokers "
                    f"{(cluster.cpu_seconds() - before) / count * 1e6:.2f}, workers {(time.process_time() - own) / count * 1e6:.2f}")
        dead = end_offset(wire.leaders(cluster, DEAD_LETTERS)[0][1], DEAD_LETTERS)
    # Each group has passed 70 % of the jobs, of which some were still in flight.
    if dead < plan.reads * total * 0.006:
        raise RuntimeError(f"{kind}: only {dead} of the rejected jobs are in {DEAD_LETTERS}")
    clean, poisoned = map(statistics.median, rates)
    say(f"{kind}: {clean:.0f} healthy jobs/s without poison jobs, {poisoned:.0f} with 1 %; {dead} dead letters")
    return {"share-poison": poisoned / clean}


SERIES = [({"share-rate"}, throughput), ({"share-latency"}, latency), ({"share-pause"}, failover)]
MEASUREMENTS = {"share-growth": growth, "share-backlog": backlog, "share-poison": poison_jobs}
