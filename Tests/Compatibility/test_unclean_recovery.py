"""An unclean election with real nodes: its choice, its report, and the records that are set aside."""

import subprocess
from typing import Any

import pytest
from cluster import Cluster, wait_until
from command_line import Shell

ELECT = "leaders elect --election-type unclean -t orders"


@pytest.mark.parametrize("own_cluster", [["apus.inspection.enable=true"]], indirect=True)
def test_an_unclean_election_reports_what_is_lost(own_cluster: Cluster) -> None:
    shell = Shell(own_cluster.program, "-b", f"127.0.0.1:{own_cluster.port}")
    shell.run("topics create -t orders --replica-assignment 1:2 -c min.insync.replicas=1")
    own_cluster.await_topic("orders")
    shell.run("produce -t orders", input="kept\n" * 2)
    assert own_cluster.leave(2) == 0
    shell.run("produce -t orders", input="lost\n" * 3)
    checkpoint = own_cluster.folder / "1" / "data" / "replication-offset-checkpoint"
    wait_until(lambda: checkpoint.exists() and "orders 0 5" in checkpoint.read_text(), 30, "the high watermark is saved")
    own_cluster.kill(1)
    own_cluster.start(2)

    wait_until(lambda: shell.run(ELECT, "--dry-run", code=None).returncode == 0, 30, "broker 2 can be elected")
    tried = shell.run(ELECT, "--dry-run").stdout
    assert "Would elect broker 2" in tried and "Broker 1: no answer." in tried, tried
    assert "Possibly lost: offsets from 2 on." in tried, tried
    assert "broker 1 has no running replica" in shell.error(ELECT, "--leader", 1)
    assert "need --election-type unclean" in shell.error("leaders elect --dry-run", code=2)
    [election] = shell.json(ELECT)
    assert (election["elected"], election["leader"], election["report"]["waiting_for"]) == (True, 2, [1])

    def certain() -> list[Any]:
        return [report["certainly_lost"] for report in shell.json("leaders losses -t orders")["data"]]

    own_cluster.start(1)
    wait_until(lambda: certain() == [{"first_offset": "2", "end_offset": "5"}], 30, "broker 1 completes the report")
    assert "Certainly lost: offsets 2 to 4." in shell.run("leaders losses -t orders").stdout
    [tail] = (own_cluster.folder / "1" / "data" / "orders-0").glob("*.log.tail_*.set-aside")
    dump = subprocess.run([own_cluster.program, "dump-log", "--records", tail], capture_output=True,
                          text=True, check=True).stdout
    assert dump.count("lost") == 3 and "kept" not in dump, dump
    wait_until(lambda: "offsets 2 to 4 are lost" in shell.run("inspect", code=None).stdout, 60, "the finding", pause=0.5)
