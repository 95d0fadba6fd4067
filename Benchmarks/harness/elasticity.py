"""The ceiling of a cluster under moving load, and its ledger."""

import threading
import time
from collections.abc import Callable
from typing import Any

from confluent_kafka import Producer

from . import traffic
from .cluster import Cluster
from .groups import started
from .plan import Plan
from .scaling import ask

TOPIC = "limited"
CEILING = 30_000_000
#: Large records, so that the client is cheap and the headers of batches are negligible.
RECORD = 50_000
SETTINGS = "apus.inspection.enable=true\napus.inspection.interval.ms=1000"


class Flood(threading.Thread):
    """Writes to some partitions as fast as the cluster lets it, with 16 records in flight for each."""

    def __init__(self, cluster: Cluster) -> None:
        super().__init__(daemon=True)
        self.partitions: list[int] = []
        self.ending = threading.Event()
        #: When each record was acknowledged.
        self.times: list[float] = []
        self.open = [0, 0, 0]
        self.producer = Producer({**cluster.client, "enable.idempotence": True, "linger.ms": 0, "log_level": 0})

    def delivered(self, error: Any, message: Any) -> None:
        self.open[message.partition()] -= 1
        if error is None:
            self.times.append(time.monotonic())

    def run(self) -> None:
        value = bytes(RECORD)
        while not self.ending.is_set():
            for partition in self.partitions:
                while self.open[partition] < 16:
                    self.open[partition] += 1
                    self.producer.produce(TOPIC, value, partition=partition, on_delivery=self.delivered)
            self.producer.poll(0.005)
        self.producer.flush(60)

    def percent(self, begin: float, seconds: float) -> float:
        return sum(begin <= at < begin + seconds for at in self.times) * RECORD / seconds / CEILING * 100

    def measure(self, partitions: list[int], seconds: int) -> tuple[float, float]:
        """Moves the load. Returns the seconds until it has 90 % of the ceiling, and its percentage from 5 s on."""
        self.partitions, begin = partitions, time.monotonic()
        time.sleep(5 + seconds)
        slow = [tenth / 10 + 0.1 for tenth in range(40 + seconds * 10) if self.percent(begin + tenth / 10, 1) < 90]
        return max(slow, default=0), self.percent(begin + 5, seconds)


def metered(cluster: Cluster) -> int:
    return int(ask(cluster, "usage", "--topic", TOPIC)["total"]["bytes_in"])


def stored(cluster: Cluster) -> int:
    """The bytes of the topic's batches on a node that was never killed."""
    return sum(path.stat().st_size for path in cluster.directory.glob(f"0/data/{TOPIC}-*/*.log"))


def ceiling(make: Callable[..., Cluster], kind: str, plan: Plan, say: Callable[[str], None]) -> dict[str, float]:
    seconds = 2 if plan.size == "quick" else 10
    with started(make, SETTINGS) as cluster:
        traffic.create_topic(cluster, TOPIC, 3)
        ask(cluster, "throughput", "set", "--produce-reserved", str(CEILING // 2), "--produce-ceiling", str(CEILING))
        flood = Flood(cluster)
        flood.start()
        (_, one), (follow, _), (_, everywhere) = (flood.measure(load, seconds) for load in ([0], [1], [0, 1, 2]))
        flood.partitions = []
        time.sleep(4)
        difference = abs(metered(cluster) - stored(cluster))
        flood.partitions = [0, 1, 2]
        for node in (1, 2):
            time.sleep(2)
            cluster.kill(node)
            cluster.launch(node)
            traffic.await_full(cluster, [TOPIC])
        flood.ending.set()
        flood.join()
        time.sleep(4)
        excess = metered(cluster) - stored(cluster)
    say(f"{kind}: {one:.1f} % of the ceiling on one broker, {everywhere:.1f} % on all, followed in {follow:.1f} s; "
        f"after two kills the ledger differs by {excess} bytes")
    return {"ceiling-one": abs(one - 100), "ceiling-all": abs(everywhere - 100), "ceiling-follow": follow,
            "ledger-difference": difference, "ledger-excess": max(excess, 0)}


MEASUREMENTS = {"ceiling": ceiling}
