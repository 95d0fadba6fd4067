"""`apus demo` kills a node and finds every record."""

import re
import signal
import subprocess

import pytest
from cluster import free_port, is_listening


def test_the_demo_succeeds_and_stops_its_cluster(apus, tmp_path):
    port = free_port()
    out = subprocess.run([apus, "demo", "--records", "3000", "--rate", "1000", "--dir", tmp_path / "demo", "--port", str(port),
                          "--stop"], capture_output=True, text=True, timeout=180)
    assert out.returncode == 0, out.stdout + out.stderr
    assert "killed node" in out.stdout and re.search(r"records skipped +0\n", out.stdout), out.stdout
    assert f"console: http://127.0.0.1:{port + 99} " in out.stdout, out.stdout
    assert "the broker is down (critical" in out.stdout and "finding resolved" in out.stdout, out.stdout
    assert not any(is_listening(port + node) for node in range(3))


@pytest.mark.long
def test_the_mirror_demo_moves_every_record_and_offset(apus, tmp_path):
    port = free_port()
    out = subprocess.run([apus, "demo-mirror", "--records", "3000", "--rate", "1000", "--dir", tmp_path, "--port", str(port),
                          "--stop"], capture_output=True, text=True, timeout=180)
    assert out.returncode == 0, out.stdout + out.stderr
    assert "partitions that differ 0 " in out.stdout and "every record once" in out.stdout, out.stdout
    assert re.search(r"records set aside +25 ", out.stdout) and out.stdout.count("reversed the mirror") == 2, out.stdout
    assert not any(is_listening(port + distance + node) for node in range(3) for distance in (0, 10))


@pytest.mark.long
def test_the_demo_counts_the_records_that_a_topic_lacks_at_its_end(apus, tmp_path):
    port = free_port()
    with subprocess.Popen([apus, "demo", "--records", "200", "--rate", "200", "--dir", tmp_path, "--port", str(port), "--stop"],
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as demo:
        try:
            topic = next(line for line in demo.stdout if line.startswith("created topic")).split()[2]
            next(line for line in demo.stdout if line.startswith("restarted node"))
            # The demo waits for its finding to be resolved. Meanwhile, an empty topic replaces the written one.
            demo.send_signal(signal.SIGSTOP)
            servers = ",".join(f"127.0.0.1:{port + node}" for node in range(3))
            for action in (["delete"], ["create", "--partitions", "12", "--replication-factor", "2"]):
                subprocess.run([apus, "topics", *action, "--topic", topic, "-b", servers], check=True, timeout=60)
            demo.send_signal(signal.SIGCONT)
            out = demo.communicate(timeout=180)[0]
        finally:
            demo.kill()
    assert demo.returncode == 1 and re.search(r"records lost +[1-9]", out), out


@pytest.mark.long
def test_the_zone_demo_loses_a_zone_and_no_record(apus, tmp_path):
    port = free_port()
    out = subprocess.run([apus, "demo-zones", "--records", "3000", "--rate", "500", "--dir", tmp_path, "--port", str(port),
                          "--stop"], capture_output=True, text=True, timeout=180)
    assert out.returncode == 0, out.stdout + out.stderr
    steps = ["all zones are up", "killed ", "every partition is writable again", "restarted ", "every replica is in sync again"]
    assert re.search(".*".join(f" s  {step}" for step in steps), out.stdout, re.DOTALL), out.stdout
    assert re.search(r"records acknowledged +3000\nrecords lost +0\n", out.stdout), out.stdout
    assert not any(is_listening(port + node) for node in range(6))
