"""Lets the sides of a measurement take turns."""

import contextlib
import datetime
import itertools
import os
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from . import topics
from .cluster import APUS, KAFKA, Cluster

#: What a side has measured in one round, by the name of the figure.
Figures = dict[str, float]
Turn = Callable[[], Figures]
#: The turn of each side, by the name of the side.
Sides = dict[str, Turn]
Round = dict[str, Figures]

#: Kafka is warm when its compiler takes less than this share of its CPU in a turn.
COMPILER_SHARE_MAX = 0.05
#: The clusters are quiet when they take less than this share of a core together.
QUIET_SHARE_MAX = 0.25
QUIET_SECONDS_MAX = 2


def say(text: str) -> None:
    print(f"[{datetime.datetime.now():%H:%M:%S}] {text}", file=sys.stderr, flush=True)


class Meter:
    """Measures the time, and the CPU of a cluster, from its creation on."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._cpu = cluster.cpu_seconds()
        self._begin = time.monotonic()

    def seconds(self) -> float:
        return time.monotonic() - self._begin

    def cpu_seconds(self) -> float:
        return self._cluster.cpu_seconds() - self._cpu


@dataclass
class Session:
    """The programs and the running clusters of a run."""

    #: By the name of the side. Kafka may be missing.
    programs: dict[str, Path]
    folder: Path
    ports: Iterator[int]
    is_quick: bool
    clusters: list[Cluster] = field(default_factory=list)
    #: Closes what the current measurement has opened.
    cleanup: contextlib.ExitStack = field(default_factory=contextlib.ExitStack)
    _numbers: Iterator[int] = field(default_factory=itertools.count)

    def size(self, full: int, quick: int) -> int:
        return quick if self.is_quick else full

    def format(self, name: str = APUS, is_secured: bool = False, properties: Sequence[str] = (),
               has_api: bool = False) -> Cluster:
        directory = self.folder / f"cluster-{next(self._numbers)}"
        cluster = Cluster(name, self.programs[name], directory, self.ports, is_secured, properties, has_api)
        self.clusters.append(cluster)
        cluster.format()
        return cluster

    def start(self, name: str = APUS, is_secured: bool = False, properties: Sequence[str] = (),
              has_api: bool = False) -> Cluster:
        cluster = self.format(name, is_secured, properties, has_api)
        topics.start(cluster)
        return cluster

    def close_clusters(self) -> None:
        while self.clusters:
            self.clusters[-1].close()
            self.clusters.pop()

    def on_each(self, prepare: Callable[[Cluster], Turn]) -> Sides:
        """Makes each cluster a side."""
        return {cluster.name: prepare(cluster) for cluster in self.clusters}

    def settle(self) -> None:
        """Waits for the work that the last turn has left, such as Kafka's writes and its compiling."""
        def used() -> float:
            return sum(cluster.total_seconds() for cluster in self.clusters)

        os.sync()
        step = 0.25
        for _ in range(0 if self.is_quick else int(QUIET_SECONDS_MAX / step)):
            before = used()
            time.sleep(step)
            if used() - before < QUIET_SHARE_MAX * step:
                return

    def warm_up(self, sides: Sides, seconds_max: float) -> None:
        """Each side has one turn that does not count. Kafka has more, until its code is compiled or the time is up."""
        for name, turn in sides.items():
            if name != KAFKA:
                turn()
                continue
            [kafka] = [cluster for cluster in self.clusters if cluster.name == KAFKA]
            begin, share = time.monotonic(), 1.0
            while share > COMPILER_SHARE_MAX and time.monotonic() < begin + seconds_max:
                compiler, total = kafka.compiler_seconds(), kafka.total_seconds()
                turn()
                share = (kafka.compiler_seconds() - compiler) / (kafka.total_seconds() - total)
            say(f"  after {time.monotonic() - begin:.0f} s of warm-up, the compiler has {share:.0%} of Kafka's CPU")

    def take_turns(self, sides: Sides, count: int) -> Iterator[Round]:
        """Every other round has the reverse order, so that a drift of the machine affects all sides alike."""
        for number in range(count):
            found: Round = {}
            for name in reversed(sides) if number % 2 else sides:
                self.settle()
                found[name] = sides[name]()
                # A cluster that has lost a node would use less CPU.
                for cluster in self.clusters:
                    cluster.check_nodes()
                say(f"  {name}: " + ", ".join(f"{figure} {value:.4g}" for figure, value in found[name].items()))
            yield found
