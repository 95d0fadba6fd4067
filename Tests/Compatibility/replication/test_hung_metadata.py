"""A single node whose disk hangs."""

import pytest
from cluster import PROGRAM, wait_until
from command_line import Shell
from nodes import Nodes
from tools import FAULT_DISK


@FAULT_DISK.mark
@pytest.mark.parametrize("fault", ["hang-write", "hang-fsync"])
def test_a_hung_metadata_log_fails_health_and_readiness(apus, tmp_path, monkeypatch, fault):
    nodes, control = Nodes(apus, tmp_path), tmp_path / "faults"
    address = f"127.0.0.1:{nodes.port + 250}"
    # The session is shorter than the hang that fails the routes.
    nodes.configure(1, f"apus.http.listener={address}", "broker.session.timeout.ms=4000", "broker.heartbeat.interval.ms=250")
    nodes.format(1, "--standalone")
    with monkeypatch.context() as patch:
        patch.setenv("LD_PRELOAD", str(PROGRAM.with_name("libapus-fault-disk.so")), prepend=" ")
        patch.setenv("APUS_FAULT_DISK", str(control))
        patch.setenv("APUS_FAULT_DISK_PREFIX", str(tmp_path / "data-1" / "__cluster_metadata-0"))
        nodes.start(1)

    def answers():
        return [Shell(apus).run(line, address, code=None) for line in ("health", "health --ready")]

    try:
        wait_until(lambda: all(one.returncode == 0 for one in answers()), 20, "the node is ready", pause=0.5)
        control.write_text(fault + "\n")
        wait_until(lambda: all(one.returncode == 1 and "metadata log hangs" in one.stdout + one.stderr for one in answers()),
                   10, "both routes name the disk", pause=1)
        control.unlink()
        wait_until(lambda: all(one.returncode == 0 for one in answers()), 20, "the node is ready again", pause=0.5)
        nodes.create("after-the-hang")
        assert "fenced a broker" not in (tmp_path / "1.log").read_text()
    finally:
        nodes.end(1)
