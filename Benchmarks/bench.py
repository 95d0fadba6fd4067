#!/usr/bin/env python3
"""Compares Apus with the Apache Kafka in KAFKA_HOME, and prints a page of results."""

import argparse
import os
import platform
import re
import signal
import subprocess
import sys
import tempfile
import time
import traceback
from collections.abc import Iterator, Sequence
from pathlib import Path

import confluent_kafka
from harness import report
from harness.catalog import HEADLINE, MEASUREMENTS, Measurement
from harness.cluster import APUS, HEAP, KAFKA, PORT_COUNT, free_ports
from harness.rounds import Session, say

ROOT = Path(__file__).resolve().parent.parent
#: The signals that have asked the run to end.
interruptions: list[int] = []


def interrupt(number: int, _frame: object) -> None:
    """The signal is remembered, because librdkafka can turn the exception into another one, or drop it."""
    interruptions.append(number)
    raise KeyboardInterrupt


def end_if_interrupted() -> None:
    if interruptions:
        raise KeyboardInterrupt


def measure(session: Session, measurement: Measurement) -> list[report.Result]:
    rounds = []
    with session.cleanup:
        try:
            sides = measurement.prepare(session)
            if measurement.warm_up_seconds and not session.is_quick:
                session.warm_up(sides, measurement.warm_up_seconds)
            for found in session.take_turns(sides, session.size(measurement.rounds, 1)):
                end_if_interrupted()
                rounds.append(found)
        except BaseException:
            # Clients that wait for a broken cluster end at once without it.
            for cluster in session.clusters:
                for node in list(cluster.processes):
                    cluster.kill(node)
            raise
    return [report.Result(row, rounds) for row in measurement.rows]


def measure_all(session: Session, measurements: Sequence[Measurement], failed: list[str]) -> Iterator[report.Result]:
    """Adds the name of a measurement that fails to `failed`. The others continue on new clusters."""
    stage = None
    try:
        for measurement in measurements:
            say(measurement.name)
            try:
                if measurement.stage is None or measurement.stage is not stage:
                    session.close_clusters()
                    stage = measurement.stage
                    if stage:
                        stage(session)
                yield from measure(session, measurement)
            except Exception:  # noqa: BLE001
                end_if_interrupted()
                traceback.print_exc()
                print(*(cluster.last_log_lines() for cluster in session.clusters), sep="\n", file=sys.stderr)
                failed.append(measurement.name)
                stage = None
    finally:
        session.close_clusters()


def first_line(*command: str | Path) -> str:
    return subprocess.run(command, capture_output=True, text=True, check=False).stdout.partition("\n")[0]


def origin(apus: Path, kafka_version: str | None) -> str:
    """The commit, the programs and the machine."""
    commit = first_line("git", "-C", ROOT, "rev-parse", "--short=9", "HEAD") or "unknown"
    if first_line("git", "-C", ROOT, "diff", "--name-only", "HEAD", "--", ":!*.md"):
        commit += " with changes"
    model = re.search(r"^model name\s*: (.*)", Path("/proc/cpuinfo").read_text(), re.MULTILINE)
    memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / 2**30
    kafka = f"Apache Kafka {kafka_version} (`{HEAP}`, G1), " if kafka_version else ""
    return (f"Commit {commit}: {first_line(apus, '--version')}, {kafka}librdkafka {confluent_kafka.libversion()[0]}. "
            f"The machine has {len(os.sched_getaffinity(0))} cores ({model[1] if model else platform.machine()}), "
            f"{memory:.0f} GiB and Linux {platform.release().split('-')[0]}.")


def parse(arguments: Sequence[str]) -> argparse.Namespace:
    names = [measurement.name for measurement in MEASUREMENTS]
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--apus", type=Path, default=os.environ.get("APUS", ROOT / ".build/release/apus"),
                        metavar="PROGRAM", help="the program to measure; default: APUS, or the result of make release")
    parser.add_argument("--only", metavar="NAME,...", help=f"headline, or any of: {', '.join(names)}")
    parser.add_argument("--no-kafka", action="store_true", help="leave Kafka out, even if KAFKA_HOME is set")
    parser.add_argument("--quick", action="store_true", help="test the harness with one round of tiny loads")
    parser.add_argument("--output", type=Path, metavar="FILE", help="also write the page of a whole run to this file")
    parser.add_argument("--first-port", type=int, default=7000, metavar="PORT",
                        help=f"the first of {PORT_COUNT} ports on 127.0.0.1; default: 7000")
    options = parser.parse_args(arguments)
    chosen = set((options.only or ",".join(names)).replace("headline", ",".join(HEADLINE)).split(","))
    if unknown := chosen.difference(names):
        parser.error(f"unknown measurements: {', '.join(sorted(unknown))}; --help lists them")
    options.measurements = [measurement for measurement in MEASUREMENTS if measurement.name in chosen]
    options.kafka_version = None
    if not options.no_kafka and (home := os.environ.get("KAFKA_HOME")):
        if not (jars := list(Path(home).glob("libs/kafka-tools-[0-9]*.jar"))):
            parser.error(f"KAFKA_HOME is {home}, which has no libs/kafka-tools-*.jar; correct it or use --no-kafka")
        options.kafka_version = jars[0].stem.removeprefix("kafka-tools-")
    if options.output and (options.only or options.quick or not options.kafka_version):
        parser.error("--output takes a whole run: set KAFKA_HOME, and leave out --only, --quick and --no-kafka")
    if options.output and not os.access(options.output.parent, os.W_OK):
        parser.error(f"cannot write to the directory of {options.output}")
    if not options.apus.is_file():
        parser.error(f"{options.apus} does not exist; run 'make release', or name a program with --apus")
    return options


def main(arguments: Sequence[str]) -> int:
    options, begin = parse(arguments), time.monotonic()
    programs = {APUS: options.apus.resolve()}
    if options.kafka_version:
        programs[KAFKA] = ROOT / "scripts/kafka/bin/kafka"
    else:
        say("Kafka is left out; it needs KAFKA_HOME")
    text = origin(programs[APUS], options.kafka_version)
    # The nodes have their own sessions, and would outlive this process.
    for number in (signal.SIGHUP, signal.SIGINT, signal.SIGTERM):
        signal.signal(number, interrupt)
    results: list[report.Result] = []
    failed: list[str] = []
    with tempfile.TemporaryDirectory(prefix="apus-bench-") as folder:
        session = Session(programs, Path(folder), free_ports(options.first_port), options.quick)
        try:
            # The list keeps what it has got before an exception.
            results.extend(measure_all(session, options.measurements, failed))
        except KeyboardInterrupt:
            failed.append("all after the interruption")
    text += f" The run took {(time.monotonic() - begin) / 60:.0f} minutes."
    text += " It was a quick run, whose figures mean nothing." if options.quick else ""
    text += f" These measurements are missing: {', '.join(failed)}." if failed else ""
    page = report.page(results, text, len(os.sched_getaffinity(0)))
    print(page, end="")
    if options.output and not failed:
        options.output.write_text(page)
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
