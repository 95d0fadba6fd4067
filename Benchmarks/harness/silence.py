"""Silent and grey nodes. `apus chaos` runs the clusters and the faults, and its client gives up on a leader quickly."""

import json
import os
import shlex
import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

from . import jvm
from . import partitions as many
from .cluster import Cluster
from .groups import started
from .plan import Plan

ROOT = Path(__file__).resolve().parents[2]
KAFKA = ROOT / "scripts/kafka/bin/kafka"
#: The program with the chaos tool. The benchmark sets it.
TOOL = [ROOT / ".build/release/apus"]

SEPARATE = "{ brokers: 3, controllers: 3 }"
#: The cluster and the target of each silent node. A follower is alone only if the topic has one partition.
SILENT = {
    "leader": (SEPARATE, "leader-of-most", 6),
    "follower": (SEPARATE, "follower of orders 0", 1),
    "controller": ("{ nodes: 3 }", "active-controller", 6),
    "zone": ("{ brokers: 6, controllers: 3 }", "zone b", 12),
}
GREY = {
    "disk": "hung-disk: leader-of-most",
    "peers": "cut: leader-of-most, clients: false, controllers: false",
}

Say = Callable[[str], None]
Make = Callable[..., Cluster]
# A chaos scenario has 300 s, with its warm-up and its time to settle.
RUN_SECONDS_MAX = 150


def run(cluster: Cluster, nodes: str, faults: Sequence[str], seconds: int, partitions: int = 6,
        clients: Sequence[str] = ()) -> dict[str, Any]:
    """The result of a chaos run with the kind and the directory of `cluster`."""
    cluster.directory.mkdir(parents=True, exist_ok=True)
    scenario = cluster.directory / "silence.yaml"
    scenario.write_text(
        f"summary: A benchmark.\ncluster: {nodes}\ntopics: [{{ name: orders, partitions: {partitions} }}]\n"
        f"workload: {{ warm-up: 8 s, duration: {seconds} s, delivery-timeout: 120 s, settle: 120 s }}\n"
        f"faults: [{', '.join(f'{{ {fault} }}' for fault in faults)}]\n"
        "expect: { lost: 0, leader-changes: 0 }\n")
    words = [str(TOOL[0]), "chaos", "run", str(scenario), "--json"]
    words += ["--cluster", "kafka"] if cluster.name == "kafka" else []
    words += [word for client in clients for word in ("--client", client)]
    # The chaos tool gives Kafka a small heap. A JVM prefers this variable to its command line.
    environment = cluster.environment | {"_JAVA_OPTIONS": f"{jvm.HEAP} {jvm.COLLECTOR}"}
    done = subprocess.run(words, env=environment, capture_output=True, text=True, check=False)
    scenario.unlink()
    if not done.stdout:
        raise RuntimeError(f"the chaos run failed: {done.stderr}")
    result: dict[str, Any] = json.loads(done.stdout)
    return result


def recovery(result: dict[str, Any]) -> float:
    """The seconds from the first fault until all partitions have acknowledged a record."""
    return float(max(result["recoveries"][0]["seconds"]))


def actual(result: dict[str, Any], expectation: str) -> int:
    return int(next(each["actual"] for each in result["expectations"] if each["name"] == expectation))


def median_pause(label: str, pauses: Sequence[float], say: Say) -> float:
    say(f"{label}: {' '.join(f'{pause:.2f}' for pause in pauses)} s")
    return statistics.median(pauses)


def silent(make: Make, kind: str, plan: Plan, say: Say) -> dict[str, float]:
    found = {"silent-lost": 0.0}
    for name, (nodes, target, partitions) in SILENT.items():
        results = [run(make(), nodes, [f"at: 1 s, pause: {target}, for: 18 s"], 20, partitions) for _ in range(plan.hangs)]
        found[f"silent-{name}"] = median_pause(f"{kind}: a silent {name}", [recovery(result) for result in results], say)
        found["silent-lost"] += sum(actual(result, "lost") for result in results)
    return found


def grey(make: Make, kind: str, plan: Plan, say: Say) -> dict[str, float]:
    found = {"grey-lost": 0.0}
    for name, fault in GREY.items():
        results = [run(make(), SEPARATE, [f"at: 1 s, {fault}, for: {plan.grey_seconds} s"], plan.grey_seconds + 15)
                   for _ in range(plan.hangs)]
        found[f"grey-{name}"] = median_pause(f"{kind}: grey {name}", [recovery(result) for result in results], say)
        found["grey-lost"] += sum(actual(result, "lost") for result in results)
    return found


def stock_clients(make: Make, kind: str, plan: Plan, say: Say) -> dict[str, float]:
    script = shlex.join([sys.executable, "-u", str(Path(__file__).with_name("stock_client.py"))])
    clients = {"stock-producer": f"{script} produce $BOOTSTRAP", "stock-consumer": f"{script} consume $BOOTSTRAP"}
    if "KAFKA_HOME" in os.environ:
        # A group's coordinator may be the silent broker, for which no other can free a Java client.
        clients["java-consumer"] = (
            f"{shlex.quote(str(KAFKA))} console-consumer --bootstrap-server $BOOTSTRAP --topic orders "
            "--formatter-property print.partition=true --formatter-property print.value=false "
            "--command-property enable.auto.commit=false")
    results = [run(make(), SEPARATE, ["at: 1 s, pause: leader-of-most, for: 70 s"], 72, clients=list(clients.values()))
               for _ in range(plan.hangs)]
    return {name: median_pause(f"{kind}: {name}", [result["clients"][index]["longestPause"] for result in results], say)
            for index, name in enumerate(clients)}


def overload(make: Make, kind: str, plan: Plan, say: Say) -> dict[str, float]:
    """Busy processes, 20 for each core, and a storm of producers."""
    spinners = [subprocess.Popen(["sh", "-c", "while :; do :; done"]) for _ in range(20 * (os.cpu_count() or 1))]
    try:
        seconds = min(plan.overload_seconds, RUN_SECONDS_MAX)
        storm = f"at: 0 s, storm: 30, rate: 3000, for: {seconds} s"
        results = [run(make(), "{ nodes: 3 }", [storm], seconds) for _ in range(plan.overload_seconds // seconds)]
    finally:
        for spinner in spinners:
            spinner.kill()
            spinner.wait()
    found = {f"overload-{name}": float(sum(actual(result, expectation) for result in results))
             for name, expectation in (("changes", "leader-changes"), ("lost", "lost"))}
    say(f"{kind}: overload: {found['overload-changes']:.0f} leader changes")
    return found


def watch_idle(make: Make, kind: str, plan: Plan, say: Say) -> dict[str, float]:
    seconds = []
    for settings in ("apus.failover.silence.ms=0", ""):
        with started(make, settings) as cluster:
            many.create(cluster, plan.partitions["partitions"])
            time.sleep(15)
            before = cluster.cpu_seconds()
            time.sleep(3 * plan.partition_seconds)
            seconds.append(cluster.cpu_seconds() - before)
    say(f"{kind}: idle without and with early failover {seconds[0]:.2f} and {seconds[1]:.2f} CPU s")
    return {"watch-idle": seconds[1] / seconds[0]}


MEASUREMENTS = {"silent": silent, "grey": grey, "stock-clients": stock_clients, "overload": overload, "watch-idle": watch_idle}
