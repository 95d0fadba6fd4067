"""`apus demo` kills a node and finds every record."""

import re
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
