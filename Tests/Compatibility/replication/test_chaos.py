"""Runs a short chaos scenario with real processes, and checks that an interrupted run leaves no processes."""

import json
import os
import pathlib
import signal
import subprocess

import pytest

from cluster import wait_until
from tools import SOURCE_ADDRESS

SCENARIO = """\
summary: A leader is killed, and then a node is cut off for a moment.
topics:
  - name: orders
    partitions: 3
workload:
  rate: 300
  duration: 6 s
faults:
  - at: 500 ms
    kill: leader-of-most
    for: 500 ms
  - at: 3 s
    cut: next
    for: 300 ms
expect:
  lost: 0
  duplicated: 0
  reordered: 0
  other-anomalies: 0
  client-errors: 0
  acknowledged: ">= 500"
"""


@pytest.fixture
def program(apus):
    SOURCE_ADDRESS.require()
    return apus


@pytest.fixture
def scenario(tmp_path):
    file = tmp_path / "kill-and-cut.yaml"
    file.write_text(SCENARIO)
    return file


@pytest.mark.parametrize("name, options", [
    pytest.param("kill-and-cut", [], id="plain"),
    pytest.param("kill-and-cut-secured", ["--secured"], id="secured", marks=pytest.mark.long)])
def test_what_was_acknowledged_survives(program, scenario, tmp_path, name, options):
    done = subprocess.run([program, "chaos", "run", scenario, *options, "--json", "--report", tmp_path / "report"],
                          capture_output=True, text=True, timeout=120)
    assert done.returncode == 0, done.stdout + done.stderr
    result = json.loads(done.stdout)
    assert [fault["kind"] for fault in result["faults"]] == ["kill", "cut"]
    assert result["anomalies"] == []
    assert result["workload"]["found"] == result["workload"]["acknowledged"]
    assert result == json.loads((tmp_path / "report" / f"{name}-ours.json").read_text())
    assert "<html" in (tmp_path / "report" / f"{name}.html").read_text()


def test_a_power_cut_of_all_nodes_loses_nothing(program, tmp_path):
    file = tmp_path / "power.yaml"
    file.write_text("""\
summary: All nodes lose power.
topics:
  - { name: orders, partitions: 3 }
workload: { rate: 300, duration: 4 s, settle: 60 s }
faults:
  - { at: 2 s, power-cut: all, for: 200 ms }
expect: { lost: 0, duplicated: 0, reordered: 0, other-anomalies: 0, acknowledged: ">= 100" }
""")
    done = subprocess.run([program, "chaos", "run", file], capture_output=True, text=True, timeout=180, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.long
@pytest.mark.parametrize("durability", ["disk", "memory"])
def test_a_power_cut_loses_records_with_acks_1_only_in_memory(program, tmp_path, durability):
    file = tmp_path / "power.yaml"
    file.write_text(f"""\
summary: All nodes lose power.
topics:
  - {{ name: orders, partitions: 3, config: {{ apus.durability: {durability} }} }}
workload: {{ rate: 300, acks: 1, duration: 4 s, settle: 20 s }}
faults:
  - {{ at: 2 s, power-cut: all, for: 200 ms }}
expect: {{ lost: 0 }}
""")
    done = subprocess.run([program, "chaos", "run", file, "--json"], capture_output=True, text=True, timeout=180, check=False)
    workload = json.loads(done.stdout)["workload"]
    assert (workload["found"] < workload["acknowledged"]) == (durability == "memory"), workload


@pytest.mark.long
def test_no_command_of_the_operator_crashes_or_refuses_its_arguments(program, tmp_path):
    file = tmp_path / "operator.yaml"
    file.write_text("""\
summary: Only the operator disturbs the cluster.
cluster: { nodes: 4, secured: true, config: { apus.balancer.disk.percent.max: 100 } }
topics:
  - { name: local, partitions: 1 }
  - { name: mirrored, partitions: 1, storage: tiered, mirrored: true }
workload: { rate: 20, duration: 40 s }
faults:
  - { at: 0 ms, operator: 10 ms, for: 40 s }
expect: { lost: 0, client-errors: 0 }
""")
    done = subprocess.run([program, "chaos", "run", file], capture_output=True, text=True, timeout=300)
    assert done.returncode == 0, done.stdout + done.stderr


def children(pid):
    found = pathlib.Path(f"/proc/{pid}/task/{pid}/children")
    return [int(child) for child in found.read_text().split()] if found.exists() else []


def is_running(pid):
    try:
        return pathlib.Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()[0] != "Z"
    except (FileNotFoundError, ProcessLookupError):
        return False


@pytest.mark.parametrize("how", [signal.SIGINT, signal.SIGTERM, signal.SIGKILL], ids=lambda how: how.name)
def test_a_run_that_is_ended_leaves_no_process(program, scenario, tmp_path, how):
    run = subprocess.Popen([program, "chaos", "run", scenario, "--dir", tmp_path / "nodes"],
                           stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    started = [tmp_path / "nodes" / str(node) / "server.log" for node in range(3)]
    wait_until(lambda: all(log.exists() for log in started), 30, "the nodes are started")
    nodes = children(run.pid)
    assert len(nodes) == 3
    run.send_signal(how)
    code = run.wait(30)
    assert code == (-how if how == signal.SIGKILL else 130)
    wait_until(lambda: not any(is_running(node) for node in nodes), 10, "the nodes are gone")


def test_the_nodes_keep_the_libraries_that_the_command_has_inherited(program, scenario, tmp_path, monkeypatch):
    monkeypatch.setenv("LD_PRELOAD", "libm.so.6", prepend=" ")
    with subprocess.Popen([program, "chaos", "run", scenario, "--dir", tmp_path / "nodes"],
                          stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as run:
        try:
            # A node writes its log only after it has got its own environment.
            logs = [tmp_path / "nodes" / str(node) / "server.log" for node in range(3)]
            wait_until(lambda: all(log.exists() and log.stat().st_size for log in logs), 30, "the nodes are started")
            variables = pathlib.Path(f"/proc/{children(run.pid)[0]}/environ").read_text().split("\0")
        finally:
            run.terminate()
    [preloaded] = [one for one in variables if one.startswith("LD_PRELOAD=")]
    assert preloaded.split(":")[0].endswith("/libapus-source-address.so")
    assert preloaded.endswith(":" + os.environ["LD_PRELOAD"])
