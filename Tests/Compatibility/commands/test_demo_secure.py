"""`apus demo-secure` starts a cluster, its printed commands work, and it deletes its files at the end."""

import base64
import re
import signal
import socket
import ssl
import subprocess
import urllib.request

import pytest

from cluster import ROOT, is_listening, wait_until
from demo_output import PORTS, commands

CONFIGS = ROOT / "cluster-configs" / "three-zone-secure"


@pytest.fixture
def demo(apus, tmp_path, fixed_ports):
    """Starts the command in a directory of its own, with the output in `output`."""
    processes = []

    def start():
        output = open(tmp_path / "output", "wb")
        process = subprocess.Popen([apus, "demo-secure", "--configs", str(CONFIGS)], cwd=tmp_path, stdout=output,
                                   stderr=subprocess.STDOUT)
        processes.append(process)
        return process

    yield start
    for process in processes:
        if process.poll() is None:
            process.kill()
            process.wait()


def test_the_printed_commands_work_and_ctrl_c_deletes_all_files(demo, tmp_path):
    wait_until(lambda: not any(map(is_listening, PORTS)), 120, "the ports of the example clusters are free")
    process = demo()

    def text():
        return (tmp_path / "output").read_text()

    wait_until(lambda: "Ctrl-C to stop" in text() or process.poll() is not None, 90, "the cluster is ready")
    assert process.poll() is None, text()

    def run(command):
        return subprocess.run(command, shell=True, capture_output=True, text=True, timeout=60, cwd="/")

    write, read = commands(text(), "alice")
    assert run(write).returncode == 0, text()
    answer = run(read)
    assert (answer.returncode, answer.stdout) == (0, "hello\n"), answer.stderr
    for command in commands(text(), "bob"):
        answer = run(command)
        assert answer.returncode != 0 and "hello" not in answer.stdout, command
        assert "authorization" in (answer.stdout + answer.stderr).lower(), answer.stderr
    (acls,) = commands(text(), "admin")
    assert "User:alice" in run(acls).stdout
    assert "console: https://localhost:9104 " in text()
    trusted = ssl.create_default_context(cafile=re.search(r"does not know (\S+)\.\n", text())[1])
    login = {"Authorization": "Basic " + base64.b64encode(b"alice:change-me-alice").decode()}
    request = urllib.request.Request("https://localhost:9104/apus/v1/session", headers=login)
    with urllib.request.urlopen(request, context=trusted) as answer:
        assert b"User:alice" in answer.read()

    process.send_signal(signal.SIGINT)
    assert process.wait(60) == 0, text()
    assert not (tmp_path / ".local" / "demo-secure").exists()
    assert not any(map(is_listening, PORTS))


def test_it_fails_if_a_port_is_in_use(demo, tmp_path):
    wait_until(lambda: not is_listening(9202), 120, "the port is free")
    with socket.socket() as other:
        other.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        other.bind(("127.0.0.1", 9202))
        other.listen()
        assert demo().wait(30) == 1
    assert "port 9202 is in use" in (tmp_path / "output").read_text()
    assert not (tmp_path / ".local").exists()


def test_it_fails_if_a_node_exits(demo, tmp_path):
    wait_until(lambda: not any(map(is_listening, PORTS)), 120, "the ports of the example clusters are free")
    process = demo()
    wait_until(lambda: "Ctrl-C to stop" in (tmp_path / "output").read_text() or process.poll() is not None, 90, "ready")
    node = subprocess.run(["pgrep", "-P", str(process.pid)], capture_output=True, text=True).stdout.split()[0]
    subprocess.run(["kill", "-9", node], check=True)
    assert process.wait(60) == 1
    assert "has exited" in (tmp_path / "output").read_text()
    assert not (tmp_path / ".local" / "demo-secure").exists()
