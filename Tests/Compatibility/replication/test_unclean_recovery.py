"""An unclean election with real nodes: its choice, its report, and the records that are set aside."""

import json
import re
import shutil
import subprocess
from typing import Any

import pytest
from cluster import Cluster, log, wait_until
from command_line import Shell
from live_copy import copy_live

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

    def counted(node: int) -> float:
        [count] = re.findall(r"^apus_unclean_leader_elections_total (\S+)", own_cluster.scrape(node), re.MULTILINE)
        return float(count)

    wait_until(lambda: shell.run(ELECT, "--dry-run", code=None).returncode == 0, 30, "broker 2 can be elected")
    tried = shell.run(ELECT, "--dry-run").stdout
    assert "Would elect broker 2" in tried and "Broker 1: no answer." in tried, tried
    assert "Possibly lost: offsets from 2 on." in tried, tried
    assert "broker 1 has no running replica" in shell.error(ELECT, "--leader", 1)
    assert "need --election-type unclean" in shell.error("leaders elect --dry-run", code=2)
    assert (counted(0), counted(2)) == (0, 0), "a dry run and a refusal are no elections"
    [election] = shell.json(ELECT)
    assert (election["elected"], election["leader"], election["report"]["waiting_for"]) == (True, 2, [1])
    wait_until(lambda: counted(2) == 1, 30, "the new leader counts the election")

    def certain() -> list[Any]:
        return [report["certainly_lost"] for report in shell.json("leaders losses -t orders")["data"]]

    own_cluster.start(1)
    wait_until(lambda: certain() == [{"first_offset": "2", "end_offset": "5"}], 30, "broker 1 completes the report")
    assert (counted(1), counted(2)) == (0, 1), "neither the replay nor the recovery counts again"
    assert "Certainly lost: offsets 2 to 4." in shell.run("leaders losses -t orders").stdout
    [tail] = (own_cluster.folder / "1" / "data" / "orders-0").glob("*.log.tail_*.set-aside")
    dump = subprocess.run([own_cluster.program, "dump-log", "--records", tail], capture_output=True,
                          text=True, check=True).stdout
    assert dump.count("lost") == 3 and "kept" not in dump, dump
    wait_until(lambda: "offsets 2 to 4 are lost" in shell.run("inspect", code=None).stdout, 60, "the finding", pause=0.5)
    assert "shorter-leader" not in "".join(file.read_text() for file in own_cluster.folder.glob("1/data/log-incidents"))


@pytest.mark.parametrize("own_cluster", [["apus.inspection.enable=true"]], indirect=True)
@pytest.mark.parametrize("disk", ["older", "replaced"])
def test_the_only_replica_reports_a_lost_disk_but_no_crash(own_cluster: Cluster, disk: str) -> None:
    shell, data = Shell(own_cluster.program, "-b", f"127.0.0.1:{own_cluster.port}"), own_cluster.folder / "1" / "data"
    shell.run("topics create -t orders --replica-assignment 1 -c min.insync.replicas=1")
    own_cluster.await_topic("orders")

    def losses() -> list[str]:
        own_cluster.start(1)
        shell.run("produce -t orders", input="record\n")
        return [report["loss"] for report in shell.json("leaders losses -t orders")["data"]]

    own_cluster.kill(1)
    assert losses() == []
    assert own_cluster.leave(1) == 0
    copy = shutil.copytree(data, data.with_name("copy"), ignore=shutil.ignore_patterns("__cluster_metadata-0"))
    assert losses() == []
    assert own_cluster.leave(1) == 0
    shutil.rmtree(data / "orders-0")
    if disk == "older":
        shutil.copytree(copy, data, dirs_exist_ok=True)
    else:
        meta = data / "meta.properties"
        meta.write_text(re.sub("directory.id=.*", "directory.id=bmV3LWRpc2stb2Ytb25lMQ", meta.read_text()))
    assert losses() == ["possible"]


@pytest.mark.parametrize("own_cluster", [["apus.inspection.enable=true"]], indirect=True)
def test_a_lost_end_of_the_only_replica_is_a_finding_after_another_restart(own_cluster: Cluster) -> None:
    shell = Shell(own_cluster.program, "-b", f"127.0.0.1:{own_cluster.port}")
    shell.run("topics create -t orders --replica-assignment 1 -c min.insync.replicas=1")
    own_cluster.await_topic("orders")
    shell.run("produce -t orders", input="record\n")
    assert own_cluster.leave(1) == 0
    (own_cluster.folder / "1" / "data" / ".kafka_cleanshutdown").unlink()
    (own_cluster.folder / "1" / "data" / "orders-0" / f"{0:020}.log").write_bytes(b"")
    own_cluster.start(1)
    shell.run("produce -t orders", input="record\n")
    assert own_cluster.leave(1) == 0
    own_cluster.start(1)
    wait_until(lambda: "'orders'[0]: from offset 0" in shell.run("inspect", code=None).stdout, 60, "the finding", pause=0.5)


def restore_older_leader(own_cluster: Cluster, policy: str) -> Shell:
    """Stops the leader 1 with the offsets 0 and 1, and its follower 2 with five committed records."""
    shell, data = Shell(own_cluster.program, "-b", f"127.0.0.1:{own_cluster.port}"), own_cluster.folder / "1" / "data"
    shell.run(f"topics create -t orders --replica-assignment 1:2 -c min.insync.replicas=1 -c cleanup.policy={policy}")
    own_cluster.await_topic("orders")
    shell.run("produce -t orders --key-separator :", input="order:kept\n" * 2)
    older = copy_live(data / "orders-0", data.with_name("older"))
    shell.run("produce -t orders --key-separator :", input="order:lost\n" * 3)
    checkpoint = own_cluster.folder / "2" / "data" / "replication-offset-checkpoint"
    wait_until(lambda: checkpoint.exists() and "orders 0 5" in checkpoint.read_text(), 30, "the high watermark is saved")
    assert (own_cluster.leave(2), own_cluster.leave(1)) == (0, 0)
    shutil.rmtree(data / "orders-0")
    older.rename(data / "orders-0")
    # With its later high watermark, the broker would refuse to lead.
    (data / "replication-offset-checkpoint").unlink()
    return shell


@pytest.mark.long
def test_a_follower_warns_if_its_leader_has_either_lost_or_compacted_committed_records(own_cluster: Cluster) -> None:
    shell = restore_older_leader(own_cluster, "compact")
    own_cluster.start(1)
    shell.run("produce -t orders --key-separator :", input="order:later\n" * 3)
    assert own_cluster.leave(1) == 0
    own_cluster.start(1, 2)
    wait_until(lambda: "removed committed records that the leader lacks" in log(own_cluster, 2), 30, "the warning")


@pytest.mark.long
@pytest.mark.parametrize("own_cluster", [["apus.inspection.enable=true"]], indirect=True)
@pytest.mark.parametrize("policy", ["delete", "compact"])
def test_a_follower_reports_committed_records_that_its_leader_has_lost(own_cluster: Cluster, policy: str) -> None:
    shell = restore_older_leader(own_cluster, policy)
    own_cluster.start(1, 2)

    def reported() -> list[Any]:
        findings = json.loads(shell.run("inspect --json", code=None).stdout or "{}").get("data", [])
        return [finding["consequences"] for finding in findings if finding["subject"] == "broker 2 shorter-leader"]

    assert wait_until(reported, 60, "the finding", pause=0.5) == [["'orders'[0]: from offset 2"]]


@pytest.mark.parametrize("own_cluster", [["apus.inspection.enable=true"]], indirect=True)
def test_a_removed_replica_keeps_the_log_that_a_report_waits_for(own_cluster: Cluster) -> None:
    shell, data = Shell(own_cluster.program, "-b", f"127.0.0.1:{own_cluster.port}"), own_cluster.folder / "1" / "data"
    shell.run("topics create -t orders --replica-assignment 1:2 -c min.insync.replicas=1 -c unclean.leader.election.enable=true")
    own_cluster.await_topic("orders")
    assert own_cluster.leave(2) == 0
    shell.run("produce -t orders", input="lost\n")
    own_cluster.kill(1)
    own_cluster.start(2)
    wait_until(lambda: shell.partitions("orders", "leader") == [2], 30, "broker 2 leads", pause=0.3)
    # The internal topics of a new cluster may still be gaining replicas.
    shell.run("reassign execute --additional --topic orders:0 --replicas 2,0")
    wait_until(lambda: shell.partitions("orders", "replicas") == [[2, 0]], 30, "the replica has moved", pause=0.3)
    own_cluster.start(1)
    wait_until(lambda: list(data.glob("orders-0.*-stray")), 30, "the directory is renamed")
    [report] = shell.json("leaders losses -t orders")["data"]
    assert (report["waiting_for"], list(data.glob("orders-0.*/apus-deletable"))) == ([], [])


def test_the_audit_log_says_that_a_kill_may_have_cut_it_short(own_cluster: Cluster) -> None:
    warning = "WARN authorizer the previous process did not shut down"
    assert own_cluster.leave(1) == 0
    own_cluster.start(1)
    assert warning not in log(own_cluster, 1)
    own_cluster.kill(1)
    own_cluster.start(1)
    wait_until(lambda: warning in log(own_cluster, 1), 10, "the warning")
