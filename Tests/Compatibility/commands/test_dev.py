"""`apus dev` runs one complete node without any setup, and leaves nothing behind."""

import contextlib
import json
import os
import pathlib
import signal
import socket
import subprocess
import sys
import urllib.request

import pytest
from cluster import PATIENCE, free_port, is_listening, wait_until
from command_line import Shell


@pytest.fixture(autouse=True)
def temporary(tmp_path, monkeypatch):
    """The temporary directory of the nodes."""
    (tmp_path / "tmp").mkdir()
    monkeypatch.setenv("TMPDIR", str(tmp_path / "tmp"))
    return tmp_path / "tmp"


@contextlib.contextmanager
def dev(apus, *options, launcher=()):
    """Yields the process and its addresses."""
    # Under nohup, the node would inherit that SIGHUP is ignored.
    words = ["env", "--default-signal=HUP", *launcher, apus, "dev", "--port", "0", "--json", *map(str, options)]
    with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
        try:
            line = process.stdout.readline()
            assert line, process.stderr.read()
            yield process, json.loads(line)
        finally:
            process.kill()


def end(process, number=signal.SIGTERM):
    """The exit status and the command's messages. The node's log, whose lines begin with a time, depends on the machine's load."""
    process.send_signal(number)
    return process.wait(30 * PATIENCE), [line for line in process.stderr.read().splitlines() if not line[:4].isdigit()]


def web(url, body=None):
    data = body and json.dumps(body).encode()
    with urllib.request.urlopen(urllib.request.Request(url, data, {"Content-Type": "application/json"}), timeout=60) as answer:
        return answer.read().decode()


def test_every_service_works_at_once_and_the_data_is_temporary(apus, temporary):
    with dev(apus, "--topic", "orders:3", "--topic", "plain", "--config", "num.partitions=2") as (process, node):
        shell = Shell(apus, "-b", node["bootstrapServers"])
        assert (node["pid"], pathlib.Path(node["directory"]).parent) == (process.pid, temporary)
        assert [shell.partitions(topic, "leader") for topic in ("orders", "plain")] == [[1, 1, 1], [1, 1]]
        assert json.loads(web(node["schemaRegistry"] + "/subjects/a/versions", {"schema": '"string"'}))["id"] == 1
        assert "<title>" in web(node["console"])
        Shell(apus).run("health", node["monitoring"])
        shell.run("topics create --topic stored --config apus.storage=cloud")
        shell.run("produce --topic stored", input="tea\n")
        assert shell.run("consume --topic stored --group kitchen --from-beginning -n 1").stdout == "tea\n"
        wait_until(lambda: shell.run("inspect", code=None).returncode == 0, 30, "the inspection finds nothing wrong")
        assert end(process) == (0, [])
    assert list(temporary.iterdir()) == []


def test_a_directory_keeps_its_records_also_after_a_kill_and_a_move(apus, tmp_path):
    with dev(apus, "--dir", tmp_path / "a", "--topic", "orders") as (_, first):
        Shell(apus, "-b", first["bootstrapServers"]).run("produce --topic orders", input="tea\n")
        assert "another 'apus dev' uses it" in Shell(apus).error("dev --port 0 --dir", tmp_path / "a")
    (tmp_path / "a").rename(tmp_path / "b")
    with dev(apus, "--dir", tmp_path / "b", "--topic", "orders") as (process, second):
        shell = Shell(apus, "-b", second["bootstrapServers"])
        assert shell.run("consume --topic orders --from-beginning -n 1").stdout == "tea\n"
        assert (second["clusterId"], end(process, signal.SIGHUP)[0]) == (first["clusterId"], 0)
    assert (tmp_path / "b" / "data" / "meta.properties").exists()


# A thread starts the node and ends. The process goes on until it is killed.
PARENT = """import subprocess, sys, threading
thread = threading.Thread(target=subprocess.Popen, args=[sys.argv[1:]])
thread.start()
thread.join()
input()"""


def test_it_ends_with_its_parent_process_and_not_with_the_thread(apus, temporary):
    with dev(apus, "--exit-with-parent", launcher=[sys.executable, "-c", PARENT]) as (parent, node):
        Shell(apus, "-b", node["bootstrapServers"]).run("topics create --topic still-there")
        parent.kill()
        # The pipe closes when the node has ended.
        assert parent.stdout.read() == ""
    assert list(temporary.iterdir()) == []


def test_only_the_data_of_a_killed_node_is_deleted_by_the_next(apus, temporary):
    with dev(apus) as (_, running):
        with dev(apus) as (process, killed):
            # A running node may rename a file while it is being copied.
            process.kill()
            process.wait()
            subprocess.run(["cp", "-R", killed["directory"], temporary / "apus-dev-backup"], check=True)
        with dev(apus) as (process, _):
            assert end(process) == (0, [f"deleting {killed['directory']}, the temporary data of a killed 'apus dev'"])
        assert sorted(map(str, temporary.iterdir())) == sorted([running["directory"], f"{temporary}/apus-dev-backup"])


def test_clients_are_told_the_advertised_address(apus):
    port = free_port()
    words = [apus, "dev", "--port", str(port), "--advertise", f"localhost:{port}", "--console-port", str(port + 1)]
    with subprocess.Popen(words, stdout=subprocess.PIPE, text=True) as process:
        try:
            lines = [process.stdout.readline() for _ in range(6)]
            listing = subprocess.run(["kcat", "-b", f"127.0.0.1:{port}", "-L", "-J"], capture_output=True, check=True)
        finally:
            process.terminate()
    assert json.loads(listing.stdout)["brokers"] == [{"id": 1, "name": f"localhost:{port}"}]
    assert lines[:2] == [f"bootstrap servers: localhost:{port}\n", f"console:           http://127.0.0.1:{port + 1}\n"]
    assert (lines[-1], is_listening(port)) == ("Apus is ready. Stop it with Ctrl-C.\n", False)


@pytest.mark.parametrize("options, code, cause", [
    ("--topic a:0", 2, "NAME:PARTITIONS"), ("--topic a/b", 1, "a/b"), ("--config log.dirs=/x", 2, "use --dir"),
    ("--config num.partitions=none", 1, "num.partitions"), ("--listen localhost:1", 2, "without a port"),
    ("--config offsets.topic.replication.factor=3", 2, "only one node"),
    ("--advertise nowhere", 2, "HOST:PORT"), ("--console-port {taken}", 1, "{taken}")])
def test_a_failed_start_names_its_cause_and_leaves_nothing(apus, temporary, options, code, cause):
    with socket.create_server(("127.0.0.1", 0)) as other:
        taken = other.getsockname()[1]
        result = Shell(apus).run("dev --port 0 " + options.format(taken=taken), code=code)
    assert cause.format(taken=taken) in result.stderr
    assert (result.stdout, os.listdir(temporary)) == ("", [])
