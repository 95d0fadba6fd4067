#!/usr/bin/env python3
"""Compares a cluster of Apus with one of Apache Kafka in one run, and prints a table.

usage: bench.py [--apus PROGRAM] [--kafka FOLDER | --no-kafka] [--quick] [--only NAME[,NAME]] [--alone NAME[,NAME]]
                [--output FILE]
"""

import argparse
import datetime
import os
import platform
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import confluent_kafka

sys.path.insert(0, str(Path(__file__).parent))
from harness import changes, cold, compaction, connections, failover, figures, groups, partitions  # noqa: E402
from harness import security, traffic, transactions  # noqa: E402
from harness.cluster import Cluster, touch_memory  # noqa: E402

ROOT = Path(__file__).resolve().parent.parent

#: The basic measurements. Without `--only`, these and those of `SCALE` run.
USUAL = ["start", "idle-cpu", "idle-memory", "produce-cpu", "fetch-cpu", "loaded-memory", "latency", "neighbour", "failover",
         "cold-read", "changes"]
#: Those with many partitions or many clients: `--only scale`.
SCALE = ["partitions", "more-partitions", "small-producers", "idle-consumers", "gzip"]
#: What `--only` accepts instead of several names.
GROUPS = {"scale": SCALE, "transactions": sorted(transactions.NAMES), "security": ["security"],
          "groups": list(groups.MEASUREMENTS), "compaction": list(compaction.MEASUREMENTS)}
#: Measurements that take Kafka half an hour. It has its figures in `figures.py`, or none.
SLOW = ["partitions", "more-partitions"]
#: Measurements that are not repeated with Kafka: the slow ones, and those whose targets compare a cluster with itself.
ALONE = [*SLOW, "cold-read", "changes"]


class Plan:
    """The size of each load. `quick` has small loads to test the harness."""

    def __init__(self, quick):
        self.is_quick = quick
        self.starts = {"apus": 3, "kafka": 1}
        self.warm_up = {"apus": 1 if quick else 4, "kafka": 1 if quick else 4}
        self.volume, self.slices = (0.5, 2) if quick else (2.0, 5)
        # On a shared machine, a single run of two or three seconds is not reliable.
        self.reads = 1 if quick else 3
        self.idle_seconds = 5 if quick else 15
        self.latency_seconds = 5 if quick else 15
        self.neighbour_seconds = 20 if quick else 60
        self.kills = {"apus": 4 if quick else 20, "kafka": 0 if quick else 2}
        # GB in responses of 1 MiB, and the number of handshakes and of logins.
        self.encrypted, self.handshakes = (1, 500) if quick else (8, 5000)
        self.observe = {"apus": 1.5, "kafka": 15}
        self.transactions = transactions.Plan(quick)
        self.partitions = {"partitions": 1000 if quick else 10_000, "more-partitions": 3000 if quick else 50_000}
        self.partition_seconds = 10 if quick else 30
        self.partition_kills = {"apus": 1 if quick else 3, "kafka": 1}
        self.small_producers, self.idle_consumers = (30, 1000) if quick else (300, 10_000)
        self.client_seconds = 5 if quick else 30
        self.compressed = 0.2 if quick else 2.0


def say(text):
    print(f"[{datetime.datetime.now():%H:%M:%S}] {text}", file=sys.stderr, flush=True)


def measure(kind, make, plan, wanted):
    """All results for one cluster by name."""
    found = {}
    if "start" in wanted:
        times = []
        for _ in range(plan.starts[kind]):
            with make() as cluster:
                cluster.format()
                begin = time.monotonic()
                cluster.start()
                traffic.first_acknowledgement(cluster)
                times.append(time.monotonic() - begin)
        found["start"] = statistics.median(times)
        say(f"{kind}: first acknowledgement after {found['start']:.2f} s")
    if wanted & {"idle-cpu", "idle-memory", "produce-cpu", "fetch-cpu", "loaded-memory", "latency"}:
        with make() as cluster:
            cluster.format()
            cluster.start()
            traffic.create_topic(cluster, "latency", 6)
            measure_running(kind, cluster, plan, wanted, found)
    if "neighbour" in wanted:
        with make() as cluster:
            cluster.format()
            cluster.start()
            taken, rate, found["neighbour-shrinks"] = traffic.beside_a_neighbour(cluster, plan.neighbour_seconds)
            found["neighbour-time"] = 1000 / rate
            found["neighbour"] = taken[int(len(taken) * 0.99)]
            say(f"{kind}: beside {rate:.0f} MB/s: p50 {taken[len(taken) // 2]:.0f} ms, p99 {found['neighbour']:.0f} ms, "
                f"longest {taken[-1]:.0f} ms")
    if "security" in wanted:
        with make(secured=True) as cluster:
            cluster.format()
            cluster.start()
            security.measure(kind, cluster, plan, found, say)
            found["secured-produce"], rate = produce(cluster, plan)
            say(f"{kind}: produce with TLS and SASL {found['secured-produce']:.2f} CPU s/GB at {rate:.0f} MB/s")
    if "failover" in wanted and plan.kills[kind]:
        with make() as cluster:
            cluster.format()
            cluster.start()
            pauses, violations, acknowledged = failover.run(
                cluster, plan.kills[kind], plan.observe[kind], lambda text: say(f"{kind}: {text}"))
            found["pause-median"] = statistics.median(pauses) * 1000
            found["pause-max"] = max(pauses) * 1000
            found["violations"] = sum(violations[:3])
            found["acknowledged"] = acknowledged
            say(f"{kind}: of {acknowledged} acknowledged: lost, duplicated, reordered, failed {violations}")
    if wanted & transactions.NAMES:
        transactions.measure(kind, make, plan.transactions, wanted, found, lambda text: say(f"{kind}: {text}"))
    if wanted & {"small-producers", "idle-consumers", "gzip"}:
        with make() as cluster:
            cluster.format()
            cluster.start()
            measure_clients(kind, cluster, plan, wanted, found)
    for name, run in (groups.MEASUREMENTS | compaction.MEASUREMENTS | cold.MEASUREMENTS | changes.MEASUREMENTS).items():
        if name in wanted:
            found |= run(make, kind, plan.is_quick, say)
    # Last, because the system is busy for a while after so many files were deleted.
    for name in sorted(wanted & set(SLOW), reverse=True):
        with make() as cluster:
            cluster.format()
            cluster.start()
            each = partitions.run(
                cluster, plan.partitions[name], plan.partition_seconds, plan.latency_seconds, plan.partition_kills[kind],
                plan.observe[kind] * 2, lambda text: say(f"{kind}: {text}"))
            found.update({f"{name}-{key}": value for key, value in each.items()})
    return found


def measure_clients(kind, cluster, plan, wanted, found):
    if "small-producers" in wanted:
        busy = connections.small_producers(cluster, plan.small_producers, plan.client_seconds)
        found["small-producers"] = busy
        say(f"{kind}: {plan.small_producers} small producers: {busy:.1f} % of a core")
    if "gzip" in wanted:
        found["gzip"], ratio = connections.compressed_batches(cluster, plan.compressed)
        say(f"{kind}: gzip batches: {found['gzip']:.2f} CPU s/GB, compressed to {ratio * 100:.0f} %")
    if "idle-consumers" in wanted:
        busy, first = connections.idle_consumers(cluster, plan.idle_consumers, plan.client_seconds)
        found["idle-consumers"], found["first-response"] = busy, first
        say(f"{kind}: {plan.idle_consumers} idle consumers: {busy:.1f} % of a core, first response after {first:.1f} ms")


def measure_running(kind, cluster, plan, wanted, found):
    time.sleep(10)
    found["idle-memory"] = cluster.resident_megabytes()
    if "idle-cpu" in wanted:
        before = cluster.cpu_seconds()
        time.sleep(plan.idle_seconds)
        found["idle-cpu"] = (cluster.cpu_seconds() - before) / plan.idle_seconds * 100
        say(f"{kind}: idle {found['idle-memory']:.0f} MB, {found['idle-cpu']:.2f} % of a core")
    if "latency" in wanted:
        taken = traffic.latencies(cluster, "latency", 6, plan.latency_seconds)
        found["latency"] = taken[int(len(taken) * 0.99)]
        say(f"{kind}: produce p50 {taken[len(taken) // 2]:.2f} ms, p99 {found['latency']:.2f} ms")
    if wanted & {"produce-cpu", "fetch-cpu", "loaded-memory"}:
        measure_volume(kind, cluster, plan, found)


def measure_volume(kind, cluster, plan, found):
    traffic.create_topic(cluster, "warm-up", 6)
    begin = time.monotonic()
    traffic.produce_volume(cluster, "warm-up", plan.warm_up[kind], 6)
    say(f"{kind}: warm-up at {plan.warm_up[kind] * 1000 / (time.monotonic() - begin):.0f} MB/s")
    traffic.consume_volume(cluster, "warm-up", 1, 6)
    client = traffic.admin(cluster)
    client.delete_topics(["warm-up"])["warm-up"].result()
    found["produce-cpu"], rate = produce(cluster, plan)
    before, read = cluster.cpu_seconds(), 0
    for _ in range(plan.reads):
        read += traffic.consume_volume(cluster, "volume", plan.volume * 0.95, 6)
    found["fetch-cpu"] = (cluster.cpu_seconds() - before) / (read / 1e9)
    found["loaded-memory"] = cluster.resident_megabytes()
    say(f"{kind}: produce {found['produce-cpu']:.2f} CPU s/GB at {rate:.0f} MB/s, "
        f"fetch {found['fetch-cpu']:.2f} CPU s/GB, {found['loaded-memory']:.0f} MB")


def produce(cluster, plan):
    """CPU seconds a GB of all brokers, and the MB per second."""
    traffic.create_topic(cluster, "volume", 6)
    busy = seconds = 0
    for _ in range(plan.slices):
        touch_memory(cluster.directory, plan.volume / plan.slices * 4)
        before, begin = cluster.cpu_seconds(), time.monotonic()
        traffic.produce_volume(cluster, "volume", plan.volume / plan.slices, 6)
        busy += cluster.cpu_seconds() - before
        seconds += time.monotonic() - begin
    return busy / plan.volume, plan.volume * 1000 / seconds


def version(program, *arguments):
    try:
        done = subprocess.run([str(program), *arguments], capture_output=True, text=True, timeout=60, check=False)
        return (done.stdout.strip() or "?").splitlines()[0]
    except OSError:
        return "?"


def processor():
    for line in Path("/proc/cpuinfo").read_text().splitlines():
        if line.startswith("model name"):
            return line.split(":", 1)[1].strip()
    return platform.processor()


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--apus", default=ROOT / ".build/release/apus", help="the program to measure")
    parser.add_argument("--kafka", default=ROOT.parent / "shared/kafka", help="a folder with bin/kafka")
    parser.add_argument("--no-kafka", action="store_true")
    parser.add_argument("--quick", action="store_true", help="use small loads to test the harness")
    parser.add_argument("--only", default=",".join(USUAL + SCALE), help=f"measurements, or groups of them: {', '.join(GROUPS)}")
    parser.add_argument("--alone", default=",".join(ALONE), help="measurements that are not repeated with Kafka")
    parser.add_argument("--output", help="also write the table to this file")
    options = parser.parse_args()
    plan, wanted = Plan(options.quick), {name for word in options.only.split(",") for name in GROUPS.get(word, [word])}
    if unknown := wanted.difference(USUAL, *GROUPS.values()):
        parser.error(f"unknown measurements: {', '.join(sorted(unknown))}")
    if wanted & transactions.NAMES and not transactions.PROGRAM.exists():
        sys.exit(f"{transactions.PROGRAM} does not exist; `make bench` builds it")
    folder = Path(tempfile.mkdtemp(prefix="apus-bench-"))
    try:
        apus = Path(options.apus).resolve()
        if not apus.exists():
            sys.exit(f"{apus} does not exist; run 'make release' first")
        ours = measure("apus", lambda **options: Cluster("apus", [apus], folder / "apus", **options), plan, wanted)
        kafka, program = {}, Path(options.kafka) / "bin/kafka"
        beside = wanted - set(options.alone.split(","))
        if not options.no_kafka and program.exists() and beside:
            heap = {"KAFKA_HEAP_OPTS": os.environ.get("KAFKA_HEAP_OPTS", "-Xmx512m"), "KAFKA_LOG_LEVEL": "WARN"}
            kafka = measure("kafka", lambda **options: Cluster(
                "kafka", [program.resolve()], folder / "kafka", heap, **options), plan, beside)
        load = os.getloadavg()
        header = [
            f"{datetime.datetime.now():%Y-%m-%d}, {os.cpu_count()} x {processor()}, Linux {platform.release()}, "
            f"load {load[0]:.1f}", f"{version(apus, '--version')}; clients: librdkafka {confluent_kafka.libversion()[0]}"]
        if not kafka:
            header.append("The real Kafka is not here: the bars beside it are not judged.")
        text = "\n".join(header) + "\n\n" + figures.table(ours, kafka)
        print(text)
        if options.output:
            Path(options.output).write_text("# The last measured table\n\n" + text + "\n")
    finally:
        shutil.rmtree(folder, ignore_errors=True)


if __name__ == "__main__":
    main()
