"""What records cost three nodes with three replicas and acks=all, in allocations and system calls.

`scripts/compatibility.sh -k test_record_costs -s` prints the counts. Lower a limit when a change has lowered its count.
"""

import contextlib
import itertools
import os
import ssl
import subprocess
import tempfile
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from pathlib import Path
from typing import NamedTuple
from unittest import mock

import call_counts
import pytest
from cluster import PROGRAM, Cluster, free_port, paused, wait_until
from confluent_kafka.admin import AdminClient
from messages import Connection
from proc_files import is_asleep
from tools import CALL_COUNTS
from topics import create, describe
from wire import batch

pytestmark = CALL_COUNTS.mark


class Limits(NamedTuple):
    allocations: int
    debug_allocations: int
    system_calls: float


# About a fifth above the counts. A MB is one batch of 1,000 records, and is fetched right after it was produced.
LIMITS = {
    "a small record": Limits(30, 300, 7.5),
    "a produced MB": Limits(290, 1560, 95),
    "a fetched MB": Limits(30, 105, 18),
    "a produced MB with TLS": Limits(1180, 3400, 250),
    "a fetched MB with TLS": Limits(330, 1120, 72),
}

ROUNDS = 20
PRODUCERS = 100

# Periodic work would count for more on a slow machine.
CONFIGS = [
    "apus.failover.silence.ms=0", "broker.heartbeat.interval.ms=20000", "broker.session.timeout.ms=120000",
    "controller.quorum.fetch.timeout.ms=60000", "metadata.max.idle.interval.ms=0", "replica.fetch.wait.max.ms=20000",
    "log.retention.check.interval.ms=300000", "replica.high.watermark.checkpoint.interval.ms=60000",
    # With a selector, a timer tells followers the high watermark.
    "replica.selector.class=",
]


class CountedCluster(Cluster):
    """With TLS, the replication uses it too."""

    def __init__(self, folder: Path, uses_tls: bool) -> None:
        self.uses_tls = uses_tls
        secured = ["inter.broker.listener.name=SSL", "ssl.truststore.type=PEM", f"ssl.truststore.location={folder}/ca.pem"]
        super().__init__(PROGRAM, folder, free_port(), CONFIGS + (secured if uses_tls else []))

    def connect(self, node: int) -> Connection:
        connection = Connection(self.port + node + (50 if self.uses_tls else 0))
        if self.uses_tls:
            context = ssl.create_default_context(cafile=self.authority)
            connection.socket = context.wrap_socket(connection.socket, server_hostname="localhost")
        return connection

    @contextlib.contextmanager
    def topic(self, partitions: int) -> Iterator[tuple[str, list[Connection]]]:
        """A new topic, and a connection to the leader of each partition."""
        name = create(AdminClient(self.settings()), partitions)
        leaders = sorted((one.partition_index, one.leader_id) for one in describe(self, name).partitions)
        with contextlib.ExitStack() as stack:
            yield name, [stack.enter_context(self.connect(node)) for _, node in leaders]

    def settled_counts(self) -> Counter[str]:
        """The counts of all nodes, once no thread has work left."""
        pids = [process.pid for process in self.processes.values()]

        def find() -> Counter[str] | None:
            counts = call_counts.read(self.folder, *pids)
            return counts if all(map(is_asleep, pids)) and counts == call_counts.read(self.folder, *pids) else None

        return wait_until(find, 20, "the nodes have no work left", pause=0.001)

    def count(self, work: Callable[[], None]) -> Counter[str]:
        before = self.settled_counts()
        work()
        return self.settled_counts() - before


@contextlib.contextmanager
def one_processor() -> Iterator[None]:
    """This thread and its new processes take turns on a processor, and none interrupts another when it wakes up.

    So the number of processors decides neither how many event loops a node has, nor how much work each wake-up finds.
    """
    processors, policy = os.sched_getaffinity(0), os.sched_getscheduler(0)
    os.sched_setaffinity(0, {max(processors)})
    os.sched_setscheduler(0, os.SCHED_BATCH, os.sched_param(0))
    try:
        yield
    finally:
        os.sched_setaffinity(0, processors)
        os.sched_setscheduler(0, policy, os.sched_param(0))


@contextlib.contextmanager
def counted_cluster(uses_tls: bool) -> Iterator[CountedCluster]:
    with tempfile.TemporaryDirectory() as folder, one_processor():
        cluster = CountedCluster(Path(folder) / "cluster", uses_tls)
        try:
            with mock.patch.dict(os.environ, call_counts.environment(cluster.folder)):
                cluster.start()
            yield cluster
        finally:
            # A shutdown would wait for the long timeouts.
            for node in list(cluster.processes):
                cluster.kill(node)


def usual(counts: Iterable[int]) -> int:
    """The third lowest. Timers, other processes and empty pools only add to the count of a round."""
    return sorted(counts)[2]


def excesses(subject: str, rounds: Sequence[Counter[str]], units: int = 1) -> list[str]:
    """Prints the counts for one of the `units` of a round, and returns those above their limits."""
    limits = LIMITS[subject]
    is_debug = "not optimized" in subprocess.check_output([PROGRAM, "--version"], text=True)
    allocations = usual(counts["allocations"] for counts in rounds) / units
    system_calls = usual(map(call_counts.system_calls, rounds)) / units
    parts = {name: count / units for name in sum(rounds, Counter()) if (count := usual(counts[name] for counts in rounds))}
    print(f"\n{subject}: {allocations:g} allocations, {system_calls:g} system calls; {parts}")
    found = [("allocations", allocations, limits.debug_allocations if is_debug else limits.allocations),
             ("system calls", system_calls, limits.system_calls)]
    assert allocations > 0 and system_calls > 0, "the library does not count"
    return [f"{subject} takes {count:g} {name}, more than {limit}: {parts}" for name, count, limit in found if count > limit]


def send(connection: Connection, topic: str, partition: int, records: bytes) -> None:
    data = [{"Name": topic, "PartitionData": [{"Index": partition, "Records": records}]}]
    connection.send("Produce", 9, {"Acks": -1, "TimeoutMs": 60_000, "TopicData": data})


def await_acknowledgement(connection: Connection) -> None:
    assert connection.receive()["Responses"][0]["PartitionResponses"][0]["ErrorCode"] == 0


def test_a_small_record_stays_within_its_limits() -> None:
    record = batch([bytes(100)])

    def produce() -> None:
        # The nodes find all requests at once, however fast they are sent.
        with contextlib.ExitStack() as stack:
            for process in cluster.processes.values():
                stack.enter_context(paused(process))
            for partition, connection in enumerate(connections):
                send(connection, topic, partition, record)
        for connection in connections:
            await_acknowledgement(connection)

    with counted_cluster(uses_tls=False) as cluster, cluster.topic(PRODUCERS) as (topic, connections):
        rounds = [cluster.count(produce) for _ in range(ROUNDS)]
    assert excesses("a small record", rounds, PRODUCERS) == []


@pytest.mark.parametrize("uses_tls", [False, True], ids=["plain", "tls"])
def test_a_megabyte_stays_within_its_limits(uses_tls: bool) -> None:
    megabyte = batch([bytes(1000)] * 1000)
    offsets = itertools.count(0, 1000)

    def produce() -> None:
        send(connection, topic, 0, megabyte)
        await_acknowledgement(connection)

    def fetch() -> None:
        wanted = [{"Topic": topic, "Partitions": [{"FetchOffset": next(offsets), "PartitionMaxBytes": 1 << 20}]}]
        [found] = connection.ask("Fetch", 12, Topics=wanted)["Responses"][0]["Partitions"]
        assert len(found["Records"]) == len(megabyte)

    with counted_cluster(uses_tls) as cluster, cluster.topic(1) as (topic, [connection]):
        rounds = [(cluster.count(produce), cluster.count(fetch)) for _ in range(ROUNDS)]
    suffix = " with TLS" if uses_tls else ""
    produced, fetched = zip(*rounds, strict=True)
    assert excesses(f"a produced MB{suffix}", produced) + excesses(f"a fetched MB{suffix}", fetched) == []
