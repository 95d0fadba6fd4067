"""What inspection costs, and whether its alerts survive the death of the inspector."""

import base64
import http.server
import json
import os
import re
import statistics
import subprocess
import threading
import time
import urllib.request
from collections.abc import Callable
from typing import Any

from confluent_kafka import ConsumerGroupTopicPartitions, TopicPartition

from . import partitions, traffic
from .cluster import NODES, Cluster, free_ports
from .groups import started
from .plan import Plan
from .scaling import ask

Make = Callable[..., Cluster]
Say = Callable[[str], None]

ON = "apus.inspection.enable=true"
TOPIC = "inspected"
DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def until(condition: Callable[[], Any], seconds: float = 120) -> Any:
    """The first true result; None after the time. A command that fails counts as false."""
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        try:
            if result := condition():
                return result
        except subprocess.CalledProcessError:
            pass
        time.sleep(0.2)
    return None


def load(make: Make, kind: str, plan: Plan, say: Say) -> dict[str, float]:
    """Clusters without and with inspection, metering and leases take turns. A full turn includes an inspection."""
    turns, seconds, rate = {"quick": (1, 3, 1000), "short": (2, 15, 20_000), "full": (3, 60, 20_000)}[plan.size]
    runs: dict[str, list[tuple[float, float]]] = {"": [], ON: []}
    for settings in ["", ON] * turns:
        with started(make, settings) as cluster:
            traffic.create_topic(cluster, TOPIC, 6)
            if settings:
                ask(cluster, "throughput", "set", "--produce-reserved", "500MB", "--produce-ceiling", "1GB")
            traffic.latencies(cluster, TOPIC, 6, 1, rate, warm_up=3)
            before = cluster.cpu_seconds()
            taken = traffic.latencies(cluster, TOPIC, 6, seconds, rate, warm_up=1)
            runs[settings].append((cluster.cpu_seconds() - before, taken[int(len(taken) * 0.99)]))
    off, on = ([statistics.median(figure) for figure in zip(*runs[settings], strict=True)] for settings in ("", ON))
    say(f"{kind}: without and with inspection {off[0]:.2f} and {on[0]:.2f} CPU s, p99 {off[1]:.2f} and {on[1]:.2f} ms")
    return {"inspected-cpu": on[0] / off[0], "inspected-latency": on[1] / off[1]}


def idle(make: Make, kind: str, plan: Plan, say: Say) -> dict[str, float]:
    """The time is a multiple of the interval of inspections."""
    rest, seconds = {"quick": (2, 5), "short": (15, 60), "full": (15, 120)}[plan.size]
    results = []
    for settings in ("", ON):
        with started(make, settings) as cluster:
            partitions.create(cluster, plan.partitions["partitions"])
            time.sleep(rest)
            before = cluster.cpu_seconds()
            time.sleep(seconds)
            results.append((cluster.cpu_seconds() - before, cluster.resident_megabytes()))
    off, on = results
    say(f"{kind}: idle without and with inspection {off[0]:.2f} and {on[0]:.2f} CPU s, {off[1]:.0f} and {on[1]:.0f} MB")
    return {"inspected-idle-cpu": on[0] / off[0], "inspected-idle-memory": on[1] / off[1]}


def lagging_groups(cluster: Cluster, numbers: range) -> None:
    admin = traffic.admin(cluster)
    for first in range(0, len(numbers), 500):
        requests = [ConsumerGroupTopicPartitions(f"group-{number}", [TopicPartition(TOPIC, 0, 0)])
                    for number in numbers[first:first + 500]]
        for future in [future for request in requests for future in admin.alter_consumer_group_offsets([request]).values()]:
            future.result(120)


def fill(cluster: Cluster) -> None:
    traffic.create_topic(cluster, TOPIC, 1)
    traffic.latencies(cluster, TOPIC, 1, 1, 100, warm_up=0)
    until(lambda: ask(cluster, "inspect")["inspected_at"])


def many_groups(make: Make, kind: str, plan: Plan, say: Say) -> dict[str, float]:
    """All groups lag, and one rule watches them all."""
    few = 20 if plan.size == "quick" else 1000
    ports = free_ports(NODES)

    def totals() -> list[float]:
        text = "".join(DIRECT.open(f"http://127.0.0.1:{port}/metrics").read().decode() for port in ports)
        return [sum(map(float, re.findall(rf"^apus_inspection_seconds_{name} (\S+)", text, re.MULTILINE))) for name in ("sum", "count")]

    def seconds_each(groups: range) -> float:
        lagging_groups(cluster, groups)
        time.sleep(2)
        before = totals()
        time.sleep(3 if plan.size == "quick" else 15)
        after = totals()
        return (after[0] - before[0]) / (after[1] - before[1])

    with make(extra=f"{ON}\napus.inspection.interval.ms=1000") as cluster:
        cluster.format()
        for node, port in enumerate(ports):
            with open(cluster.directory / str(node) / "server.properties", "a") as properties:
                properties.write(f"apus.http.listener=127.0.0.1:{port}\n")
        cluster.start()
        fill(cluster)
        ask(cluster, "alerts", "add", "all", "--group-prefix", "group-", "--stalled", "--window", "1d")
        small, large = seconds_each(range(few)), seconds_each(range(few, 10 * few))
    say(f"{kind}: one inspection takes {small * 1000:.1f} ms with {few} groups, {large * 1000:.1f} ms with {10 * few}")
    return {"inspection-groups": large / small}


def kills(make: Make, kind: str, plan: Plan, say: Say) -> dict[str, float]:
    """Each inspector dies with an alert that it has committed and could not deliver."""
    count, accepting = plan.kills["apus"], threading.Event()
    heard: set[str] = set()

    class Receiver(http.server.BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            message, accepts = json.loads(self.rfile.read(int(self.headers["Content-Length"]))), accepting.is_set()
            heard.update(finding["rule"] for finding in message["data"]["findings"] if accepts and finding["state"] == "firing")
            self.send_response(204 if accepts else 503)
            self.end_headers()

        def log_message(self, *_: Any) -> None:
            pass

    rules = [f"rule-{number}" for number in range(count)]
    with http.server.HTTPServer(("127.0.0.1", 0), Receiver) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        url = f"http://127.0.0.1:{server.server_port}"
        with started(make, f"{ON}\napus.inspection.interval.ms=500\napus.alert.allowed.urls={url}") as cluster:
            fill(cluster)
            lagging_groups(cluster, range(1))
            secret = base64.b64encode(os.urandom(32)).decode()
            ask(cluster, "alerts", "receivers", "add", "hook", "--format", "webhook", "--url", url, "--secret", secret)
            for rule in rules:
                accepting.clear()
                ask(cluster, "alerts", "add", rule, "--group", "group-0", "--records", "0", "--receiver", "hook")
                until(lambda: ask(cluster, "alerts", "receivers", "list")[0]["queued"])
                inspector = until(lambda: ask(cluster, "inspect"))["inspector"]
                cluster.kill(inspector)
                accepting.set()
                cluster.launch(inspector)
                traffic.await_full(cluster, [TOPIC, "__apus_management"])
                until(lambda: ask(cluster, "alerts", "receivers", "list")[0]["queued"] == 0)
        server.shutdown()
    lost = len(set(rules) - heard)
    say(f"{kind}: {lost} alerts lost in {count} kills of the inspector")
    return {"alerts-lost": lost}


MEASUREMENTS = {"inspected-load": load, "inspected-idle": idle, "inspection-groups": many_groups, "inspector-kills": kills}
