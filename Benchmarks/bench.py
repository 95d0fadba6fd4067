#!/usr/bin/env python3
"""Compares a cluster of Apus with one of Apache Kafka in one run, and prints a table.

usage: bench.py [--apus PROGRAM] [--no-kafka] [--short | --quick] [--only NAME[,NAME]] [--alone NAME[,NAME]]
                [--output FILE]

KAFKA_HOME is the installation of Kafka.
"""

import argparse
import datetime
import os
import platform
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
import time
import traceback
from pathlib import Path

import confluent_kafka

sys.path.insert(0, str(Path(__file__).parent))
from harness import changes, cold, compaction, connections, failover, figures, groups, partitions  # noqa: E402
from harness import elasticity, http_records, inspection, listings, page, scaling, security, traffic, transactions  # noqa: E402
from harness import building, caches, mirror, schemas, shares, silence, slow_store, storage  # noqa: E402
from harness.cluster import Cluster, touch_memory  # noqa: E402
from harness.plan import Plan  # noqa: E402

ROOT = Path(__file__).resolve().parent.parent
KAFKA = ROOT / "scripts/kafka/bin/kafka"

#: Those with many partitions or many clients: `--only scale`.
SCALE = ["partitions", "more-partitions", "small-producers", "idle-consumers", "gzip"]
#: What `--only` accepts instead of several names.
GROUPS = {"silence": list(silence.MEASUREMENTS), "inspection": list(inspection.MEASUREMENTS), "storage": list(storage.MEASUREMENTS),
          "scale": SCALE, "transactions": sorted(transactions.NAMES), "security": ["security"],
          "groups": list(groups.MEASUREMENTS), "compaction": list(compaction.MEASUREMENTS), "shares": list(shares.MEASUREMENTS),
          "schemas": list(schemas.MEASUREMENTS), "mirror": list(mirror.MEASUREMENTS)}
#: Measurements that take Kafka half an hour.
SLOW = ["partitions", "more-partitions"]
#: Measurements that are not repeated with Kafka: the slow ones, and those whose targets compare a cluster with itself.
ALONE = [*SLOW, "cold-read", *changes.MEASUREMENTS, "growth", "planning", "ceiling", "listings", *http_records.MEASUREMENTS,
         "overload", "watch-idle", "share-growth", *inspection.MEASUREMENTS, *storage.ALONE, *schemas.MEASUREMENTS,
         *mirror.MEASUREMENTS, "builds"]
#: The measurements in their order. Those in one set share a cluster. The slow ones are last, because the system is busy for a
#: while after so many files were deleted.
STEPS = [{"start"}, {"idle-cpu", "idle-memory", "produce-cpu", "fetch-cpu", "loaded-memory", "latency"}, {"neighbour"},
         {"security"}, {"failover"}, {"commit", "transaction-cpu", "read-committed"}, {"transaction-pause"},
         {"transaction-load"}, {"small-producers", "idle-consumers", "gzip"},
         *({name} for name in [*GROUPS["groups"], "compaction", "cold-read", *caches.MEASUREMENTS, *changes.MEASUREMENTS,
                                 "growth", "planning", "ceiling", "listings", *http_records.MEASUREMENTS, *inspection.MEASUREMENTS,
                                 *storage.MEASUREMENTS, *silence.MEASUREMENTS, *shares.MEASUREMENTS, *schemas.MEASUREMENTS,
                                 *mirror.MEASUREMENTS, "builds", *SLOW])]
#: A step that takes longer has hung.
STEP_SECONDS_MAX = {"quick": 600, "short": 1800, "full": 3600}
#: The same for the step that builds and tests two commits.
BUILDS_SECONDS_MAX = 4 * 3600


def say(text):
    print(f"[{datetime.datetime.now():%H:%M:%S}] {text}", file=sys.stderr, flush=True)


def give_up(*_):
    raise TimeoutError("the step hangs")


def measure_all(kind, make, plan, wanted, found, failures):
    """Adds the results of one cluster to `found`. A step that fails is added to `failures`, and the others still run."""
    signal.signal(signal.SIGALRM, give_up)
    for step in filter(None, (wanted & step for step in STEPS)):
        # The disk may still be busy with the files of the step before.
        os.sync()
        # It repeats, because the step may catch the error or hang again while it cleans up.
        signal.setitimer(signal.ITIMER_REAL, BUILDS_SECONDS_MAX if "builds" in step else STEP_SECONDS_MAX[plan.size], 60)
        try:
            measure(kind, make, plan, step, found)
        except Exception:
            traceback.print_exc()
            failures.append(f"{kind}: {', '.join(sorted(step))}")
        finally:
            signal.setitimer(signal.ITIMER_REAL, 0)


def measure(kind, make, plan, wanted, found):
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
            before = cluster.cpu_seconds()
            read = traffic.consume_volume(cluster, "volume", plan.volume * 0.95, 6)
            found["secured-both"] = found["secured-produce"] + (cluster.cpu_seconds() - before) / (read / 1e9)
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
        transactions.measure(kind, make, plan, wanted, found, lambda text: say(f"{kind}: {text}"))
    if wanted & {"small-producers", "idle-consumers", "gzip"}:
        with make() as cluster:
            cluster.format()
            cluster.start()
            measure_clients(kind, cluster, plan, wanted, found)
    for name, run in (groups.MEASUREMENTS | compaction.MEASUREMENTS | cold.MEASUREMENTS | changes.MEASUREMENTS
                      | elasticity.MEASUREMENTS | inspection.MEASUREMENTS | storage.MEASUREMENTS | caches.MEASUREMENTS
                      | scaling.MEASUREMENTS | listings.MEASUREMENTS | http_records.MEASUREMENTS | silence.MEASUREMENTS
                      | shares.MEASUREMENTS | schemas.MEASUREMENTS | mirror.MEASUREMENTS | building.MEASUREMENTS).items():
        if name in wanted:
            found |= run(make, kind, plan, say)
    for name in wanted & set(SLOW):
        with make() as cluster:
            cluster.format()
            cluster.start()
            each = partitions.run(
                cluster, plan.partitions[name], plan.partition_seconds, plan.latency_seconds, plan.partition_kills[kind],
                plan.observe[kind] * 2, lambda text: say(f"{kind}: {text}"))
            found.update({f"{name}-{key}": value for key, value in each.items()})


def measure_clients(kind, cluster, plan, wanted, found):
    if "small-producers" in wanted:
        busy, rate = connections.small_producers(
            cluster, plan.small_producers, plan.client_warm_up[kind], plan.client_seconds)
        found["small-producers"] = busy
        found["small-producers-behind"] = max(0, 1 - rate / (plan.small_producers * 10)) * 100
        say(f"{kind}: {plan.small_producers} small producers: {busy:.0f} us for each of {rate:.0f} records a second")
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
    traffic.produce_volume(cluster, "warm-up", plan.warm_up, 6)
    say(f"{kind}: warm-up at {plan.warm_up * 1000 / (time.monotonic() - begin):.0f} MB/s")
    traffic.consume_volume(cluster, "warm-up", 1, 6)
    client = traffic.admin(cluster)
    client.delete_topics(["warm-up"])["warm-up"].result()
    found["produce-cpu"], rate = produce(cluster, plan)
    found["produce-time"] = 1000 / rate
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


def kafka_version(parser):
    """The version of the Kafka in KAFKA_HOME; None if that is not set."""
    home = os.environ.get("KAFKA_HOME")
    if not home:
        return None
    for jar in Path(home).glob("libs/kafka-tools-[0-9]*.jar"):
        return jar.stem.removeprefix("kafka-tools-")
    parser.error(f"KAFKA_HOME is {home}, which has no libs/kafka-tools-*.jar; correct it or use --no-kafka")


def command(parser, options):
    """The command line that repeats the run, without the paths of this machine."""
    words = ["Benchmarks/bench.py", *([f"--{options.size}"] if options.size != "full" else [])]
    words += ["--no-kafka"] if options.no_kafka else []
    for name in ("only", "alone"):
        if getattr(options, name) != parser.get_default(name):
            words += [f"--{name}", getattr(options, name) or "''"]
    return " ".join(words)


def main():
    everything = set().union(*STEPS)
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--apus", default=ROOT / ".build/release/apus", help="the program to measure")
    parser.add_argument("--no-kafka", action="store_true", help="measure only Apus, even if KAFKA_HOME is set")
    sizes = parser.add_mutually_exclusive_group()
    sizes.add_argument("--short", dest="size", action="store_const", const="short", help="use less data and time")
    sizes.add_argument("--quick", dest="size", action="store_const", const="quick", help="use small loads to test the harness")
    parser.set_defaults(size="full")
    parser.add_argument(
        "--only", default=",".join(sorted(everything)), help=f"measurements, or groups of them: {', '.join(GROUPS)}")
    parser.add_argument("--alone", default=",".join(ALONE), help="measurements that are not repeated with Kafka")
    parser.add_argument("--output", help="also write the results and their method, without the targets, to this file")
    options = parser.parse_args()
    plan = Plan(options.size)
    wanted, alone = ({name for word in words.split(",") if word for name in GROUPS.get(word, [word])}
                     for words in (options.only, options.alone))
    if unknown := (wanted | alone) - everything:
        parser.error(f"unknown measurements: {', '.join(sorted(unknown))}")
    if options.output and not Path(options.output).parent.is_dir():
        parser.error(f"the directory of {options.output} does not exist")
    if wanted & transactions.NAMES and not transactions.PROGRAM.exists():
        sys.exit(f"{transactions.PROGRAM} does not exist; `make bench` builds it")
    apus = Path(options.apus).resolve()
    if not apus.exists():
        sys.exit(f"{apus} does not exist; run 'make release' first")
    silence.TOOL[0] = apus
    # The nodes have their own sessions, and would outlive this process.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    release = None if options.no_kafka else kafka_version(parser)
    if not release and not options.no_kafka:
        say("KAFKA_HOME is not set, so only Apus is measured")
    java = {"KAFKA_HEAP_OPTS": os.environ.get("KAFKA_HEAP_OPTS", "-Xmx512m"), "KAFKA_LOG_LEVEL": "WARN"}
    folder, ours, kafka, failures = Path(tempfile.mkdtemp(prefix="apus-bench-")), {}, {}, []
    try:
        measure_all("apus", lambda **options: Cluster("apus", [apus], folder / "apus", **options), plan, wanted, ours, failures)
        if release:
            measure_all("kafka", lambda **options: Cluster("kafka", [KAFKA], folder / "kafka", java, **options),
                        plan, wanted - alone, kafka, failures)
    except KeyboardInterrupt:
        failures.append("all that follow the interruption")
        options.output = None
    finally:
        shutil.rmtree(folder, ignore_errors=True)
    setting = f"{os.cpu_count()} cores ({processor()}, Linux {platform.release().split('-')[0]}) with {version(apus, '--version')}"
    if kafka:
        setting += f", Apache Kafka {release} (`{java['KAFKA_HEAP_OPTS']}`)"
    setting += f" and librdkafka {confluent_kafka.libversion()[0]}"
    print(f"{setting}\n\n{figures.table(plan, ours, kafka, with_targets=True)}")
    if options.output:
        Path(options.output).write_text(page.text(command(parser, options), setting, slow_store.name(), plan, ours, kafka))
    if failures:
        sys.exit(f"These measurements failed, so their figures are missing: {'; '.join(failures)}")


if __name__ == "__main__":
    main()
