"""Silent and grey nodes as real processes, with stock clients. The times are checked in the simulator."""

import json
import shlex
import subprocess
import sys
from pathlib import Path

import pytest
from cluster import free_port
from tools import SOURCE_ADDRESS

STOCK_CLIENT = Path(__file__).resolve().parents[1] / "programs/stock_client.py"

# Kafka's timeouts and those of the clients outlast the run, so only the early failover can end a pause before the fault.
SCENARIO = """\
summary: The busiest leader fails for good.
cluster: {{ config: {{ apus.failover.silence.ms: 1000, broker.session.timeout.ms: 600000, replica.lag.time.max.ms: 600000 }} }}
topics: [{{ name: orders, partitions: 6 }}]
workload: {{ rate: 200, warm-up: 3 s, duration: 12 s }}
faults: [{{ at: 0 s, {fault} }}]
expect: {{ lost: 0, duplicated: 0, client-errors: 0, leader-changes: ">= 1" }}
"""


def run(apus, tmp_path, fault, *options):
    SOURCE_ADDRESS.require()
    scenario = tmp_path / "failover.yaml"
    scenario.write_text(SCENARIO.format(fault=fault))
    done = subprocess.run([apus, "chaos", "run", scenario, "--json", "--dir", tmp_path / "run", *options],
                          capture_output=True, text=True, timeout=180, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    logs = "".join(log.read_text() for log in tmp_path.glob("run/*/server.log"))
    return json.loads(done.stdout), logs


def test_default_clients_leave_a_frozen_leader(apus, tmp_path):
    clients = [f"{shlex.join([sys.executable, '-u', str(STOCK_CLIENT)])} {role} $BOOTSTRAP" for role in ("produce", "consume")]
    result, logs = run(apus, tmp_path, "pause: leader-of-most", "--client", clients[0], "--client", clients[1])
    assert "fenced a broker" in logs and "cause=silent" in logs
    # A client that was not nudged pauses from the fault to the end.
    assert [(client["partitions"], client["longestPause"] < 11) for client in result["clients"]] == [(6, True)] * 2, result["clients"]


@pytest.mark.parametrize("fault, cause", [
    ("hung-disk: leader-of-most, writes: false", "hung_disk"),
    ("hung-disk: active-controller", "blocked"),
    ("cut: leader-of-most, clients: false, controllers: false", "cut_off")], ids=["disk", "controller", "peers"])
def test_a_grey_leader_is_replaced(apus, tmp_path, fault, cause):
    result, logs = run(apus, tmp_path, fault)
    assert any(f"cause={found}" in logs for found in (cause, "blocked", "silent")), logs
    # A follower of the quorum cannot read its demotion from a log that hangs.
    controllers = {sample.get("controller") for sample in result["samples"]} - {None}
    if "cause=hung_disk" in logs and controllers.isdisjoint(result["faults"][0]["nodes"]):
        assert "a disk hangs, and other brokers have taken over" in logs, logs


def test_the_demo_freezes_a_node(apus, tmp_path):
    done = subprocess.run([apus, "demo", "--freeze", "--records", "6000", "--rate", "1000", "--dir", tmp_path / "demo", "--port",
                           str(free_port()), "--stop"], capture_output=True, text=True, timeout=180, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    assert "froze node" in done.stdout, done.stdout
