"""`apus quorum recover` keeps the last copy of a record, and leaves one quorum, whatever the operator gets wrong."""

import contextlib
import json
import shutil
import signal
import struct
import subprocess

import pytest
from cluster import wait_until
from live_copy import copy_live
from manual import Site
from mirrors import Mirror, mirroring_broker

pytestmark = pytest.mark.long
CONFIGS = ("min.insync.replicas=1", "apus.log.stray.delete.delay.ms=0", "controlled.shutdown.enable=false")


@pytest.fixture(params=["dynamic", "static"])
def site(apus, tmp_path, request):
    made = Site(apus, tmp_path, request.param)
    try:
        made.found(*CONFIGS)
        made.run("apus topics create --topic orders --replica-assignment 0:1:2")
        write(made, "orders", "early")
        made.kind = "dynamic"
        yield made
    finally:
        made.close()


def write(site, topic, value, at=None):
    server = "" if at is None else f" -b localhost:{site.port + at}"
    site.run(f"apus produce --topic {topic}{server}", input=value + "\n")


def plan(site, node, *configs):
    """Inspects one node, and returns the command that applies its plan, without the file."""
    site.prepare(node, *CONFIGS, *configs)
    site.run(f"apus quorum inspect -c {site.file(node)} -o {node}.report")
    name = json.loads(site.run(f"apus quorum recover {node}.report --json"))["plan"]
    return f"apus quorum recover {node}.report --apply {name} -c"


def recover(site, node, *configs):
    command = plan(site, node, *configs)
    site.run(f"{command} {site.file(node)}")
    site.start(node)
    wait_until(lambda: site.reason(node, "/health") is None, 20, "the recovered node serves")
    return command


def return_empty(site, node, *configs):
    site.prepare(node, *CONFIGS, *configs)
    shutil.rmtree(site.disk(node, 1) / "__cluster_metadata-0")
    site.start(node)
    wait_until(lambda: site.reason(node, "/health") is None, 20, f"node {node} serves")


def send(site, number, *nodes):
    for node in nodes:
        site.processes[node].send_signal(number)


def ended(site):
    return [node for node, process in sorted(site.processes.items()) if process.poll() is not None]


def has(site, node, pattern, value):
    return any(value.encode() in path.read_bytes() for path in site.folder.glob(f"data-{node}*/{pattern}"))


def test_late_nodes_set_aside_and_report_what_only_they_have(site):
    # Cut off, the survivor stops cleanly while its metadata still has it in sync.
    send(site, signal.SIGSTOP, 1, 2)
    site.end(0, signal.SIGTERM)
    send(site, signal.SIGCONT, 1, 2)
    write(site, "orders", "only-there")
    for node in (1, 2):
        site.end(node)
    command = recover(site, 0, "apus.inspection.enable=true")
    for node in (1, 2):
        site.prepare(node, *CONFIGS, "apus.inspection.enable=true")
        site.run(f"{command} {site.file(node)}")
        site.start(node)
    wait_until(lambda: "has set aside offset" in site.attempt("apus leaders losses --topic orders").stdout, 20, "a report")
    assert any(has(site, node, "orders-0/*.set-aside", "only-there") for node in (1, 2))


def test_a_topic_that_the_recovered_metadata_lacks_stays(site):
    site.end(0)
    site.run("apus topics create --topic later --replica-assignment 1")
    write(site, "later", "only-there")
    site.end(1, signal.SIGTERM)
    site.end(2)
    recover(site, 0)
    return_empty(site, 1)
    assert "its topic was deleted" not in (site.folder / "1.log").read_text()
    assert has(site, 1, "later-0.*-stray/*.log", "only-there")
    assert not list(site.folder.glob("data-1*/later-0.*/apus-deletable"))


def test_a_healthy_majority_does_not_stop_for_one_node(site):
    site.end(0, signal.SIGTERM)
    command = f"{plan(site, 0)} {site.file(0)}"
    refused = site.attempt(command)
    assert refused.returncode == 1 and "runs in the original quorum" in refused.stderr
    send(site, signal.SIGSTOP, 1, 2)
    site.run(command)
    send(site, signal.SIGCONT, 1, 2)
    site.launch(0, site.file(0))
    wait_until(lambda: ended(site), 20, "a node ends")
    site.end(0)
    site.create("afterwards", replicas=2)
    assert not ended(site) and "would begin a second quorum" in (site.folder / "0.log").read_text()


def test_of_two_plans_one_serves(site):
    for node in (0, 1, 2):
        site.end(node)
    for node in (0, 1):
        site.run(f"{plan(site, node)} {site.file(node)}")
    for node in (0, 1):
        site.launch(node, site.file(node))
    wait_until(lambda: ended(site), 20, "a node ends")
    site.end(*ended(site))
    write(site, "orders", "later")


def test_the_records_of_a_rival_plan_are_kept_apart(site):
    for node in (0, 1, 2):
        site.end(node)
    for node in (0, 1):
        recover(site, node)
        write(site, "orders", f"from-{node}", at=node)
        send(site, signal.SIGSTOP, node)
    send(site, signal.SIGCONT, 0, 1)
    wait_until(lambda: ended(site), 20, "a node ends")
    [loser] = ended(site)
    return_empty(site, loser)
    wait_until(lambda: has(site, loser, "orders-0/*.log", f"from-{1 - loser}"), 20, "the replica has the leader's record")
    assert has(site, loser, "orders-0.*-stray/*.log", f"from-{loser}")


def test_old_voters_end_although_the_leader_has_a_new_address(site):
    send(site, signal.SIGSTOP, 1, 2)
    site.end(0)
    listeners = f"PLAINTEXT://localhost:{site.port},CONTROLLER://{site.controller(5)}"
    recover(site, 0, f"listeners={listeners}", f"advertised.listeners={listeners}",
            f"controller.quorum.bootstrap.servers={site.controller(5)}")
    send(site, signal.SIGCONT, 1, 2)
    wait_until(lambda: ended(site) == [1, 2], 20, "the old voters end")
    write(site, "orders", "later", at=0)
    again = site.attempt(f"apus server {site.file(1)}")
    assert again.returncode == 1 and "quorum-replaced" in again.stdout + again.stderr


def test_a_topic_that_only_a_returned_node_has_is_a_finding(site):
    def findings():
        found = json.loads(site.attempt("apus inspect --json").stdout or "{}").get("data", [])
        return [json.dumps(one) for one in found if one["check"] == "data-loss"]

    inspection = ("apus.inspection.enable=true", "apus.inspection.interval.ms=2000")
    site.end(0)
    site.run("apus topics create --topic later --replica-assignment 1")
    write(site, "later", "only-there")
    for node in (1, 2):
        site.end(node)
    recover(site, 0, *inspection)
    for node in (1, 2):
        return_empty(site, node, *inspection)
    wait_until(findings, 30, "the cluster is inspected", 0.5)
    wait_until(lambda: any("later" in one for one in findings()), 20, "a finding names the topic", 0.5)


def test_a_late_voter_and_a_torn_write_are_no_loss(apus, tmp_path):
    with contextlib.closing(Site(apus, tmp_path, "static")) as site:
        for node in (0, 1, 2):
            site.prepare(node, *CONFIGS)
            site.format(node)
        site.start(0, 1)
        site.run("apus topics create --topic orders --replica-assignment 0:1")
        for node in (0, 1):
            site.end(node)
        segment = site.disk(0, 1) / "__cluster_metadata-0" / f"{0:020}.log"
        batches, position = segment.read_bytes(), 0
        while position < len(batches):
            base, length, epoch, delta = struct.unpack_from(">qii7xi", batches, position)
            position += 12 + length
        # Of one more batch, only the start has reached the disk.
        segment.write_bytes(batches + struct.pack(">qiib", base + delta + 1, 100, epoch, 2) + bytes(95))
        site.start(0, 2, 1)
        site.await_ready()
        assert "recovery removes records" in (tmp_path / "0.log").read_text()


def test_hidden_files_of_an_earlier_cluster_are_no_loss(apus, tmp_path):
    with contextlib.closing(Site(apus, tmp_path, "static")) as site:
        site.first_voters = (0,)
        site.found(*CONFIGS)
        site.run("apus topics create --topic orders --replica-assignment " + ",".join("0" * 50))
        site.end(0, signal.SIGTERM)
        site.run("rm -r data-0*/*")
        assert list(tmp_path.glob("data-*/.kafka_cleanshutdown"))
        site.found(*CONFIGS)
        site.create("orders")


@pytest.mark.parametrize("remedy", ["recovery", "newest disk"])
def test_a_backup_of_the_whole_metadata_directory_is_refused(apus, tmp_path, remedy):
    def logs():
        return {path: path.read_bytes() for path in tmp_path.glob("data-*/*/*")}

    with contextlib.closing(Site(apus, tmp_path, "static")) as site:
        site.first_voters, metadata = (0,), tmp_path / "metadata"
        site.found(*CONFIGS, f"metadata.log.dir={metadata}")
        site.run("apus topics create --topic orders --replica-assignment 0")
        site.end(0, signal.SIGTERM)
        older = shutil.copytree(metadata, tmp_path / "older")
        site.start(0)
        site.run("apus topics create --topic later --replica-assignment " + ",".join("0" * 200))
        for topic in ("orders", "later"):
            write(site, topic, "kept")
        site.end(0, signal.SIGTERM)
        newest, before = metadata.rename(tmp_path / "newest"), logs()
        older.rename(metadata)
        for _ in range(2):
            refused = subprocess.run([apus, "server", site.file(0)], capture_output=True, text=True, timeout=60, check=False)
            assert refused.returncode == 1 and "metadata is older than" in refused.stdout + refused.stderr
        assert before and logs() == before
        if remedy == "recovery":
            site.kind = "dynamic"
            recover(site, 0, f"metadata.log.dir={metadata}")
            assert has(site, 0, "later-*-stray/*.log", "kept")
        else:
            shutil.rmtree(metadata)
            newest.rename(metadata)
            site.start(0)
        write(site, "orders", "new")
        assert site.run("apus consume --topic orders --from-beginning -n 2").split() == ["kept", "new"]


def test_a_majority_that_a_mistaken_recovery_has_ended_can_go_on(site):
    site.end(0)
    write(site, "orders", "only-there")
    send(site, signal.SIGSTOP, 1, 2)
    recover(site, 0)
    send(site, signal.SIGCONT, 1, 2)
    wait_until(lambda: ended(site) == [1, 2], 20, "the old voters end")
    site.end(0)
    for node in (1, 2):
        (site.disk(node, 1) / "__cluster_metadata-0" / "quorum-replaced").unlink()
    site.start(1, 2)
    write(site, "orders", "later")
    assert site.run("apus consume --topic orders --from-beginning -n 3").split() == ["early", "only-there", "later"]


@pytest.mark.parametrize("site", ["static"], indirect=True)
@pytest.mark.parametrize("has_served", [False, True])
def test_a_voter_that_begins_again_from_an_older_disk_ends(site, has_served):
    for node in (0, 1, 2):
        site.end(node)
    command = f"{plan(site, 0)} {site.file(0)}"
    if has_served:
        site.run(command)
        site.start(0)
        site.end(0, signal.SIGTERM)
    for disk in (1, 2):
        shutil.copytree(site.disk(0, disk), site.folder / f"copy-{disk}")
    site.run(command)
    site.start(0)
    for node in (1, 2):
        return_empty(site, node)
        site.run(f"apus quorum add {node}")
    site.await_ready()
    write(site, "orders", "first-run")
    site.end(0)
    site.create("afterwards", replicas=2)
    send(site, signal.SIGSTOP, 1, 2)
    site.wipe(0, 1, 2)
    for disk in (1, 2):
        (site.folder / f"copy-{disk}").rename(site.disk(0, disk))
    site.run(command)
    site.start(0)
    write(site, "orders", "second-run", at=0)
    send(site, signal.SIGCONT, 1, 2)
    wait_until(lambda: ended(site) == [0], 20, "the single voter ends")
    return_empty(site, 0)
    wait_until(lambda: has(site, 0, "orders-0/*.log", "first-run"), 20, "the replica has the leader's record")
    assert has(site, 0, "orders-0.*-stray/*.log", "second-run")


def test_a_mirror_whose_failover_is_lost_keeps_what_was_written_here(apus, tmp_path):
    with mirroring_broker(apus, tmp_path / "source") as source, mirroring_broker(apus, tmp_path / "standby") as standby:
        mirror, node = Mirror(source, standby), standby.node
        topic = mirror.topic()
        source.write(topic, [b"copied"])
        mirror.create()
        mirror.await_ends(topic)
        log, config, report = node.folder / "data" / "__cluster_metadata-0", node.folder / "server.properties", tmp_path / "report"
        older = copy_live(log, tmp_path / "older")
        mirror.run("failover")
        standby.write(topic, [b"here"])
        source.write(topic, [b"there"] * 3)
        source.delete_records(topic, 0, 3)
        node.stop()
        shutil.rmtree(log)
        older.rename(log)
        refused = subprocess.run([apus, "server", config], capture_output=True, text=True, timeout=30, check=False)
        assert refused.returncode == 1 and "an older copy" in refused.stdout + refused.stderr
        config.write_text(config.read_text().replace("quorum.voters=0@", "quorum.bootstrap.servers="))
        node.run("quorum", "inspect", "-c", config, "-o", report)
        made = json.loads(node.run("quorum", "recover", report, "--json").stdout)
        node.run("quorum", "recover", report, "--apply", made["plan"], "-c", config)
        node.start()
        assert (mirror.status(topic)["state"], made.get("pausedMirrors")) == ("paused", [mirror.name])
        mirror.run("resume")
        assert "written here" in mirror.await_failure(topic)
        mirror.run("failover")
        assert standby.values(topic) == [b"copied", b"here"]
