"""A slow sink under a tenfold load: its tasks and workers grow, drain the backlog, and shrink again."""

import contextlib
import functools
import itertools
import json
import os
import subprocess
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from confluent_kafka import Producer

from . import traffic
from .cluster import Cluster, free_ports
from .http_records import ask, connect, managed
from .plan import Plan

TOPIC, PARTITIONS = "slow", 4
#: Records a second. One task takes 50.
CALM, BUSY = 12, 120
#: All delays of the scaling follow the interval of the inspection. Tasks must restart within one interval.
CONFIGS = "apus.connect.allowed.urls=http://127.0.0.1:*\napus.inspection.interval.ms=4000\ngroup.initial.rebalance.delay.ms=0\n"
SINK = {"connector.class": "Numbers$Sink", "topics": TOPIC, "record.ms": "20", "consumer.override.max.poll.records": "10",
        "tasks.max": "1", "apus.tasks.max": str(PARTITIONS), "apus.lag.target.seconds": "5"}
PLUGIN = Path(__file__).resolve().parents[2] / "Tests/Compatibility/programs/Numbers.java"


@contextlib.contextmanager
def workers(cluster: Cluster) -> Iterator[None]:
    plugins = cluster.directory / "plugins"
    subprocess.run(["javac", "-proc:none", "-cp", f"{os.environ['KAFKA_HOME']}/libs/*", "-d", plugins / "numbers", PLUGIN], check=True)
    place = ["bench", "--dir", cluster.directory, "-b", cluster.bootstrap]
    try:
        subprocess.run([*cluster.program, "connect", "up", *place, "--plugins", plugins, "--port", str(free_ports(1)[0]), "--open-port",
                        "--workers-max", "2", "--tasks-per-worker", "2", "-c", "offset.flush.interval.ms=500",
                        "-c", "scheduled.rebalance.max.delay.ms=1000", "-c", "consumer.heartbeat.interval.ms=500"],
                       stdout=subprocess.DEVNULL, check=True)
        yield
    finally:
        subprocess.run([*cluster.program, "connect", "down", *place], stdout=subprocess.DEVNULL, check=False)


class Load:
    """Writes to the sink's topic, and samples the sink once a second."""

    def __init__(self, cluster: Cluster, port: int) -> None:
        self.port = port
        self.producer = Producer({**cluster.client, "log_level": 0})
        self.file = cluster.directory / "numbers"
        self.file.touch()
        self.sent = 0
        self.tasks = [1]
        self.workers = [1]
        self.call("/connect/bench/connectors", json.dumps({"name": "slow", "config": SINK | {"file": str(self.file)}}).encode())

    def call(self, path: str, body: bytes | None = None) -> Any:
        with connect(self.port) as connection:
            return json.loads(ask(connection, path, body))

    def backlog(self) -> int:
        return self.sent - len(set(self.file.read_text().split()))

    def run(self, rate: int, is_done: Callable[[float], bool]) -> float:
        """Returns the seconds that it took, which `is_done` gets too."""
        begin, first = time.monotonic(), self.sent
        while not is_done(seconds := time.monotonic() - begin):
            if seconds > 600:
                raise RuntimeError(f"the sink is stuck at {rate} records/s, with {self.tasks[-1]} tasks and a backlog of {self.backlog()}")
            while self.sent < first + seconds * rate:
                self.producer.produce(TOPIC, str(self.sent).encode(), partition=self.sent % PARTITIONS)
                self.sent += 1
            self.producer.flush()
            time.sleep(1)
            for sink in self.call("/apus/v1/connect/bench")["connectors"]:
                self.tasks.append(sink["tasks_max"])
                self.workers.append(len({task["worker"] for task in sink["tasks"] if task["worker"]}))
        return seconds


def scale(make: Callable[..., Cluster], kind: str, _plan: Plan, say: Callable[[str], None]) -> dict[str, float]:
    with managed(functools.partial(make, extra=CONFIGS)) as (cluster, port):
        traffic.create_topic(cluster, TOPIC, PARTITIONS)
        with workers(cluster):
            load = Load(cluster, port)
            load.run(CALM, lambda seconds: seconds > 15)
            drain = load.run(BUSY, lambda seconds: seconds > 10 and load.backlog() < BUSY)
            shrink = load.run(CALM, lambda _: load.tasks[-1] == load.workers[-1] == 1)
            # A step back up would come within this time.
            load.run(CALM, lambda seconds: seconds > 25)
            load.run(0, lambda _: load.backlog() == 0)
    steps = [count for count, _ in itertools.groupby(load.tasks)]
    directions = list(itertools.groupby(second > first for first, second in itertools.pairwise(steps)))
    say(f"{kind}: the sink's tasks were {steps}; drained after {drain:.0f} s, and shrunk after {shrink:.0f} s more")
    return {"sink-tasks": max(steps), "sink-workers": max(load.workers), "sink-drain": drain, "sink-shrink": shrink,
            "sink-reversals": len(directions) - 2}


MEASUREMENTS = {"connectors": scale}
