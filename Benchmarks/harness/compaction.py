"""Log compaction: its cost, its memory, and what producers notice of it."""

import random
import threading
import time

from confluent_kafka import Producer
from confluent_kafka.admin import AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic, ResourceType

from . import traffic
from .figures import p99, slowdown
from .warm_up import warmed

TOPIC = "compacted"
RECORD = 400
#: Parts of the names of the threads that compact, and of the one that schedules their steps in Apus. The time of whole
#: processes would depend on the producers.
THREADS = ["clean", "storage"]


def fill(cluster, gigabytes, keys):
    """Writes every key about twice, in random order."""
    producer = Producer({
        "bootstrap.servers": cluster.bootstrap, "acks": "all", "linger.ms": 50, "batch.size": 1_000_000,
        "batch.num.messages": 100_000, "queue.buffering.max.kbytes": 131_072, "log_level": 0})
    payload, generator = bytes(RECORD - 16), random.Random(1)
    for _ in range(int(gigabytes * 1e9 / RECORD)):
        key = b"%012d" % generator.randrange(keys)
        while True:
            try:
                producer.produce(TOPIC, payload, key, partition=0)
                break
            except BufferError:
                producer.poll(0.05)
        producer.poll(0)
    if producer.flush(120):
        raise RuntimeError(f"{cluster.name}: records were not acknowledged")


def set_config(cluster, name, value):
    entry = ConfigEntry(name, value, incremental_operation=AlterConfigOpType.SET)
    resource = ConfigResource(ResourceType.TOPIC, TOPIC, incremental_configs=[entry])
    client = traffic.admin(cluster)
    client.incremental_alter_configs([resource])[resource].result(30)


def compacted_ends(cluster):
    """Up to which offset each node has compacted its log, from the checkpoint files."""
    ends = []
    for node in range(3):
        path = cluster.directory / str(node) / "data" / "cleaner-offset-checkpoint"
        lines = path.read_text().splitlines() if path.exists() else []
        ends.append(next((int(line.split()[2]) for line in lines if line.startswith(f"{TOPIC} 0 ")), 0))
    return ends


class MemoryWatch(threading.Thread):
    """The largest resident memory of any node."""

    def __init__(self, cluster):
        super().__init__(daemon=True)
        self.cluster, self.highest, self.must_end = cluster, 0, threading.Event()

    def run(self):
        while not self.must_end.wait(0.1):
            self.highest = max(self.highest, self.cluster.resident_megabytes())


def percentile(times):
    return times[int(len(times) * 0.99)]


def compaction(make, kind, plan, say):
    """Compacts a partition on its three replicas at the same time, while producers write 1 MB/s to another topic."""
    gigabytes, keys = plan.compacted, plan.keys
    seconds = plan.latency_seconds
    with warmed(make, plan, "log.cleaner.backoff.ms=1000\n") as cluster:
        traffic.create_topic(cluster, "latency", 6)
        # The active segment, which is not compacted, is a small part of the log.
        config = {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0.01", "segment.bytes": str(int(gigabytes * 1e9 / 40)),
                  "min.compaction.lag.ms": "86400000"}
        client = traffic.admin(cluster)
        client.create_topics([NewTopic(TOPIC, 1, 3, config=config)])[TOPIC].result(30)
        traffic.await_full(cluster, [TOPIC])
        fill(cluster, gigabytes, keys)
        traffic.await_full(cluster, [TOPIC])
        time.sleep(5)
        calm = p99(traffic.latencies(cluster, "latency", 6, seconds, rate=1000, warm_up=3))
        # All but the active segment.
        target = int(gigabytes * 1e9 / RECORD * 0.9)
        memory, watch = cluster.resident_megabytes(), MemoryWatch(cluster)
        watch.start()
        before, begin = cluster.thread_seconds(THREADS), time.monotonic()
        set_config(cluster, "min.compaction.lag.ms", "0")
        taken = []
        while min(compacted_ends(cluster)) < target:
            taken += traffic.latencies(cluster, "latency", 6, 2, rate=1000, warm_up=0.2)
            if time.monotonic() > begin + 900:
                raise RuntimeError(f"{kind}: the log is compacted up to {compacted_ends(cluster)} only, not to {target}")
        duration = time.monotonic() - begin
        busy = cluster.thread_seconds(THREADS) - before
        watch.must_end.set()
        watch.join()
    found = {"compaction-cpu": busy / 3, "compaction-memory": max(0, watch.highest - memory),
             "compaction-latency": slowdown(p99(sorted(taken)), calm)}
    say(f"{kind}: compaction takes {duration:.0f} s, {found['compaction-cpu']:.1f} s of CPU of each node and "
        f"{found['compaction-memory']:.0f} MB; p99 {calm:.1f} ms before, {percentile(sorted(taken)):.1f} ms meanwhile")
    return found


MEASUREMENTS = {"compaction": compaction}
