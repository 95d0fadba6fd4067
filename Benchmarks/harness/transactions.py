"""Transactions: the time of commits, their CPU time, failovers, `read_committed`, and loading a coordinator.

The producers run in `transaction-load` (Benchmarks/Transactions), a program with one thread. Its CPU time is not part of any
figure."""

import json
import socket
import statistics
import struct
import subprocess
import time
from pathlib import Path

from confluent_kafka import Producer

from . import jvm, traffic
from .cluster import NODES
from .warm_up import warmed

PROGRAM = Path(__file__).resolve().parents[2] / ".build/release/transaction-load"
PARTITIONS = 5


def commit_time(cluster, plan, say):
    median, tail, count = commits(cluster, plan.transaction_warm_up[cluster.name], plan.transaction_seconds)
    say(f"{count} commits over {PARTITIONS} partitions: p50 {median:.2f} ms, p99 {tail:.2f} ms")
    return {"commit-median": median, "commit-p99": tail}


def transaction_cost(cluster, plan, say):
    busy, rate = cpu(cluster, plan.transaction_warm_up[cluster.name], plan.transaction_seconds)
    say(f"{busy:.3f} CPU ms per transaction at {rate:.0f} transactions per second")
    return {"transaction-cpu": busy}


def isolation_cost(cluster, plan, say):
    ratio = read_committed(cluster, plan.committed, plan.committed_reads)
    say(f"read_committed needs {ratio:.2f} times the CPU time of read_uncommitted")
    return {"read-committed": ratio}


def pause_time(cluster, plan, say):
    if not (kills := plan.transaction_kills[cluster.name]):
        return {}
    pauses = failover(cluster, kills, plan.transaction_observe[cluster.name])
    say("longest pause of a transactional producer for each kill: " + " ".join(f"{pause * 1000:.0f}" for pause in pauses) + " ms")
    return {"transaction-pause": statistics.median(pauses) * 1000}


def load_time(make, kind, plan, say):
    # A million ids do not fit into Kafka's usual heap here.
    with warmed(make, plan, "transaction.state.log.num.partitions=1\n", environment=jvm.environment("-Xmx2g")) as cluster:
        seconds = loading(cluster, plan.transactional_ids)
    say(f"{kind}: {plan.transactional_ids} transactional ids are loaded in {seconds:.2f} s")
    return {"transaction-load": seconds}


SERIES = [({"commit"}, commit_time), ({"transaction-cpu"}, transaction_cost), ({"read-committed"}, isolation_cost),
          ({"transaction-pause"}, pause_time)]
MEASUREMENTS = {"transaction-load": load_time}


class Load:
    """The options of `transaction-load`, and its result."""

    def __init__(self, cluster, **options):
        words = [str(PROGRAM), "--bootstrap-server", cluster.bootstrap]
        for name, value in options.items():
            words += [f"--{name.replace('_', '-')}", str(value)]
        self.process = subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def begin(self):
        """Returns when the warm-up is over."""
        if self.process.stdout.readline().strip() != "begin":
            raise RuntimeError("transaction-load has failed")

    def result(self):
        """Ends a load without a given length."""
        return json.loads(self.process.communicate()[0])


def commits(cluster, warm_up, seconds):
    """Milliseconds from EndTxn to its response: p50 and p99. One producer writes to five partitions in each transaction."""
    traffic.create_topic(cluster, "commits", PARTITIONS)
    load = Load(cluster, topic="commits", partitions=PARTITIONS, warm_up=warm_up, seconds=seconds)
    load.begin()
    result = load.result()
    return result["commitP50"], result["commitP99"], result["transactions"]


def cpu(cluster, warm_up, seconds):
    """CPU milliseconds of all brokers for a transaction with one record, and transactions per second: 100 producers with a
    pause of 200 ms each."""
    traffic.create_topic(cluster, "small", 6)
    load = Load(
        cluster, topic="small", partitions=1, producers=100, pause=200, warm_up=warm_up, seconds=seconds)
    load.begin()
    before = cluster.cpu_seconds()
    time.sleep(seconds)
    busy = cluster.cpu_seconds() - before
    count = max(1, load.result()["transactions"])
    return busy * 1000 / count, count / seconds


def failover(cluster, kills, observe):
    """The longest time in seconds without a commit of any of 12 producers, for each kill. Their coordinators are on all
    nodes, so that each kill ends some."""
    traffic.create_topic(cluster, "killed", 6)
    load = Load(cluster, topic="killed", partitions=2, producers=12, pause=5, warm_up=5)
    load.begin()
    spans = []
    for kill in range(kills):
        begin = time.monotonic()
        cluster.kill(kill % NODES)
        time.sleep(observe)
        spans.append((begin, time.monotonic()))
        cluster.launch(kill % NODES)
        traffic.await_full(cluster, ["killed", "__transaction_state"])
        time.sleep(1)
    pauses = load.result()["pauses"]
    return [max((to - since for since, to in pauses if since < end and to > begin), default=0) for begin, end in spans]


def read_committed(cluster, gigabytes, rounds):
    """CPU time of the brokers for reading a topic with `read_committed`, relative to `read_uncommitted`."""
    traffic.create_topic(cluster, "committed", 6)
    produce_transactions(cluster, "committed", gigabytes)
    spent = {"read_uncommitted": 0.0, "read_committed": 0.0}
    read = dict.fromkeys(spent, 0)
    # The first read of a file takes longer than later ones.
    traffic.consume_volume(cluster, "committed", gigabytes * 0.95, 6)
    for turn in range(rounds):
        for isolation in list(spent)[::-1 if turn % 2 else 1]:
            before = cluster.cpu_seconds()
            read[isolation] += traffic.consume_volume(cluster, "committed", gigabytes * 0.95, 6, isolation)
            spent[isolation] += cluster.cpu_seconds() - before
    return (spent["read_committed"] / read["read_committed"]) / (spent["read_uncommitted"] / read["read_uncommitted"])


def produce_transactions(cluster, topic, gigabytes):
    """Writes records of 1,000 bytes in transactions of 5 MB."""
    producer = Producer({
        "bootstrap.servers": cluster.bootstrap, "transactional.id": "volume", "batch.size": 1000000, "linger.ms": 20,
        "log_level": 0})
    producer.init_transactions(60)
    payload = bytes(traffic.RECORD)
    for _ in range(int(gigabytes * 200)):
        producer.begin_transaction()
        for number in range(5000):
            producer.produce(topic, payload, partition=number // 850)
        producer.commit_transaction(60)


def loading(cluster, count):
    """Seconds in which a coordinator loads `count` transactional ids: from its first response COORDINATOR_LOAD_IN_PROGRESS
    to the first description of an id. All ids have one coordinator, which is shut down."""
    load = Load(cluster, ids=count)
    if load.process.wait():
        raise RuntimeError("transaction-load has failed")
    node = next(node for node in range(NODES) if describe(cluster.ports[node]) == 0)
    others = [other for other in range(NODES) if other != node]
    cluster.processes[node].terminate()
    began, deadline = None, time.monotonic() + 300
    while time.monotonic() < deadline:
        codes = [describe(cluster.ports[other]) for other in others]
        if began is None and LOAD_IN_PROGRESS in codes:
            began = time.monotonic()
        if 0 in codes:
            return time.monotonic() - began if began else 0
        time.sleep(0.002)
    raise RuntimeError(f"{cluster.name}: no coordinator loads the transactional ids")


LOAD_IN_PROGRESS = 14


def describe(port):
    """The error code of DescribeTransactions, version 0, for the id `id-1`; None without a response."""
    body = struct.pack(">hhih", 65, 0, 1, -1) + b"\0" + b"\x02" + b"\x05id-1" + b"\0"
    try:
        with socket.create_connection(("127.0.0.1", port), 5) as connection:
            connection.sendall(struct.pack(">i", len(body)) + body)
            answer = b""
            while len(answer) < 16:
                part = connection.recv(4096)
                if not part:
                    return None
                answer += part
    except OSError:
        return None
    # Length, correlation id, tags, throttle time, and the number of descriptions.
    return struct.unpack_from(">h", answer, 4 + 4 + 1 + 4 + 1)[0]
