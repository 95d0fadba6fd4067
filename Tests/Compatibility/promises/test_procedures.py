"""The procedures of the manual work as they are written, on static and dynamic quorums."""

import json
import re
import shlex
import signal

import pytest
from cluster import ROOT, wait_until
from manual import KINDS, Procedure, Site, sections
from tools import needs_kafka

PAGES = ["operate/disks.md", "use/groups.md", "start/installing.md", "start/migrating.md", "operate/operating.md",
         "operate/quorum.md", "repair/repair-lost-disk.md", "repair/repair-lost-quorum.md",
         "repair/repair-node-start.md", "repair/repair-store.md", "operate/scaling.md", "operate/storage.md",
         "operate/tenants.md", "start/upgrading.md"]
# Sections whose commands change the machine or need other software. These files test the same steps.
ELSEWHERE = {
    ("start/installing.md", "Installing"): "Compatibility/promises/test_installation.py",
    ("start/installing.md", "Package"): "Packaging/test_debian.py",
    ("start/installing.md", "Tarball"): "Packaging/test_bundles.py",
    ("start/installing.md", "Wheel"): "Packaging/test_bundles.py",
    ("start/installing.md", "Source"): "Compatibility/promises/test_installation.py",
    ("start/installing.md", "Image"): "Packaging/test_image.py",
    ("start/installing.md", "Compose"): "Packaging/test_image.py",
    ("start/migrating.md", "With a mirror"): "Compatibility/integrations/test_mirror_sources.py",
    ("start/migrating.md", "With MirrorMaker 2"): "Compatibility/integrations/test_connect.py",
    ("start/migrating.md", "Kafka Connect"): "Compatibility/integrations/test_connect.py",
    ("operate/tenants.md", "Accounts for customers"): "Compatibility/limits/test_accounts.py",
}
TESTED = set()
BOTH = ("dynamic", "static")
RECORDS = [f"record-{number}" for number in range(40)]


def follows(page, title, kinds=BOTH, quick=()):
    """Runs a test with the section's `procedure` for each kind of quorum. Kinds that are not `quick` are long."""
    TESTED.add((page, title))
    cases = [pytest.param((page, title, kind), id=kind, marks=[] if kind in quick else pytest.mark.long) for kind in kinds]
    return pytest.mark.parametrize("procedure", cases, indirect=True)


@pytest.fixture
def procedure(apus, tmp_path, request):
    page, title, kind = request.param
    made = Procedure(Site(apus, tmp_path, kind), page, title)
    yield made
    made.site.close()
    assert made.done == len(made.blocks), f"the test has not run {made.blocks[made.done:]}"


@pytest.fixture
def site(procedure):
    return procedure.site


def test_every_section_with_commands_has_a_test():
    assert {(page, title) for page in PAGES for title in sections(page)} == TESTED | set(ELSEWHERE)
    assert all((ROOT / "Tests" / path).exists() for path in ELSEWHERE.values())


def fill(site, replicas=3, configs=""):
    site.run(f"apus topics create --topic orders --partitions 4 --replication-factor {replicas} {configs}")
    site.run("apus produce --topic orders", input="\n".join(RECORDS) + "\n")


def assert_survives(site, victim):
    """Kills the next node at once. The quorum must commit, and all records must be there."""
    site.end(victim)
    # One replica could be placed on the victim before it is fenced.
    site.create("afterwards", replicas=2)
    assert sorted(site.run(f"apus consume --topic orders --from-beginning -n {len(RECORDS)}").split()) == sorted(RECORDS)


def replicas_on(site, node, disk):
    return sorted(path.name for path in site.disk(node, disk).glob("orders-?"))


def brokers(site):
    return re.findall(r"^ *(\d+) ", site.run("apus brokers list"), re.MULTILINE)


@follows("operate/quorum.md", "Start with a dynamic quorum", ["dynamic", "auto-join"])
def test_start_with_a_dynamic_quorum(procedure, site):
    site.first_voters = (1, 2)
    for node, roles in {1: "controller", 2: "controller", 3: "broker"}.items():
        site.prepare(node, roles=roles, disks=1)
    procedure.step(1, {"broker.properties": "broker-3.properties"})
    site.start(1, 2, 3)
    if site.kind == "dynamic":
        site.describe("add", 2)
    site.await_ready()
    assert site.has_voters(1, 2)


@follows("operate/quorum.md", "Upgrade a static quorum", ["static"])
def test_upgrade_a_static_quorum(procedure, site):
    site.found()
    fill(site)
    procedure.step(0)
    assert site.has_voters(0, 1, 2)
    site.kind = "dynamic"
    for node in site.first_voters:
        site.prepare(node)
        site.end(node, signal.SIGTERM)
        site.start(node)
        site.await_ready()
    assert_survives(site, 0)


@follows("operate/quorum.md", "Add and remove a voter", ["dynamic"])
def test_add_and_remove_a_voter(procedure, site):
    site.found()
    fill(site)
    site.prepare(4, roles="controller", disks=1)
    site.format(4, "--no-initial-controllers")
    site.start(4)
    procedure.step(4)
    assert site.has_voters(0, 2, 4)
    site.end(1, signal.SIGTERM)
    site.await_ready()
    assert_survives(site, 4)


@follows("repair/repair-lost-disk.md", "Replace the disk of a voter", KINDS, quick=["dynamic"])
def test_replace_the_disk_of_a_voter(procedure, site):
    site.found()
    fill(site)
    site.end(2)
    site.wipe(2, 1)
    site.describe()
    procedure.step(2)
    if site.kind == "dynamic":
        procedure.step(2)
    else:
        procedure.skip()
    procedure.step(2)
    assert_survives(site, 1)


@follows("repair/repair-lost-quorum.md", "Recover from a lost majority", quick=BOTH)
def test_recover_from_a_lost_majority(procedure: Procedure, site: Site) -> None:
    def refusal(line: str) -> str:
        done = site.attempt(line)
        assert done.returncode == 1, done.stdout + done.stderr
        return done.stderr

    site.found()
    fill(site)
    # A record is acknowledged by the in-sync replicas, so the survivor has all of them only as one of those.
    assert "orders" not in site.run("apus topics describe --under-replicated-partitions")
    assert "stop all nodes" in refusal(f"apus quorum inspect -c {site.file(0)} -o node-0.report")
    for node in (1, 2, 0):
        site.end(node)
    site.kind = "dynamic"
    for node in site.first_voters:
        site.prepare(node)
    for node in (1, 2):
        site.wipe(node, 1, 2)
    assert "is not a report" in refusal(f"apus quorum inspect -c {site.file(0)} -o {site.file(0)}")
    procedure.step(0)
    assert (site.folder / "node-0.report").stat().st_mode & 0o077 == 0
    plan = json.loads(site.run("apus quorum recover node-0.report --json"))
    assert (plan["voter"], plan["lostVoters"], plan["unknownLogs"]) == (0, [1, 2], [])
    assert "do not give the plan" in refusal(f"apus quorum recover node-0.report --apply 0 -c {site.file(0)}")
    assert "Lost voters: 1,2." in procedure.step(0, {"PLAN": plan["plan"]})
    site.await_ready(0)
    assert len(list(site.disk(0, 1).glob(f"__cluster_metadata-0.{plan['plan']}*-stray/*.log"))) == 1
    procedure.step(1)
    site.format(2, "--no-initial-controllers")
    site.start(2)
    site.describe("add", 2)
    site.await_ready()
    assert site.has_voters(0, 1, 2)
    assert_survives(site, 0)


@follows("operate/disks.md", "See what is where")
def test_see_what_is_where(procedure, site):
    site.found()
    fill(site)
    output = procedure.step(1)
    assert str(site.disk(2, 2)) in output and "orders-3" in output


@follows("operate/disks.md", "Move replicas between disks")
def test_move_replicas_between_disks(procedure, site):
    site.found()
    fill(site)
    procedure.step(1)
    assert {"orders-0", "orders-3"} <= set(replicas_on(site, 1, 2))
    assert_survives(site, 0)


@follows("operate/disks.md", "Add a disk", KINDS, quick=["dynamic"])
def test_add_a_disk(procedure, site):
    site.found()
    fill(site)
    site.end(1, signal.SIGTERM)
    site.prepare(1, disks=3)
    procedure.step(1)
    assert str(site.disk(1, 3)) in site.run("apus log-dirs describe --broker 1")
    assert_survives(site, 0)


@follows("operate/disks.md", "Replace a healthy disk", KINDS, quick=["static"])
def test_replace_a_healthy_disk(procedure, site):
    site.found()
    fill(site)
    assert replicas_on(site, 1, 2)
    procedure.step(1)
    assert not replicas_on(site, 1, 2)
    site.end(1, signal.SIGTERM)
    site.wipe(1, 2)
    procedure.step(1)
    procedure.step(1)
    assert_survives(site, 0)


@follows("repair/repair-lost-disk.md", "Replace a failed disk", KINDS)
def test_replace_a_failed_disk(procedure, site):
    site.found()
    fill(site)
    site.end(1)
    site.wipe(1, 2)
    procedure.step(1)
    assert len(replicas_on(site, 1, 1) + replicas_on(site, 1, 2)) == 4
    assert_survives(site, 0)


@follows("start/upgrading.md", "Restart the nodes", KINDS)
def test_roll(procedure, site):
    site.found()
    fill(site)
    for node in site.first_voters:
        if node:
            procedure.rewind()
        procedure.step(node)
    assert_survives(site, 0)


@follows("operate/scaling.md", "Add a broker or a zone")
def test_add_a_broker(procedure, site):
    site.found()
    fill(site)
    site.prepare(3, roles="broker")
    procedure.step(3)
    wait_until(lambda: replicas_on(site, 3, 1) + replicas_on(site, 3, 2), 30, "the new broker gets replicas")
    site.await_ready()
    assert_survives(site, 1)


def add_filled_broker(site):
    site.found()
    site.add_broker(3)
    fill(site)
    wait_until(lambda: replicas_on(site, 3, 1) + replicas_on(site, 3, 2), 10, "broker 3 has replicas")


@follows("operate/scaling.md", "Remove a broker")
def test_remove_a_broker(procedure, site):
    add_filled_broker(site)
    procedure.step(3)
    assert brokers(site) == ["0", "1", "2"]
    assert_survives(site, 1)


@follows("repair/repair-lost-disk.md", "Replace a dead broker")
def test_replace_a_dead_broker(procedure, site):
    add_filled_broker(site)
    site.end(3)
    procedure.step(0)
    assert brokers(site) == ["0", "1", "2"]
    assert_survives(site, 1)


@follows("repair/repair-store.md", "Restore a cluster")
def test_restore_a_cluster(procedure, site):
    store = site.folder / "store"
    store.mkdir()
    site.first_voters = (1, 2, 3)
    site.found(f"apus.cloud.store={store}", "apus.cloud.backup.interval.ms=100")
    fill(site, replicas=1, configs="-c apus.storage=cloud")
    wait_until(lambda: any(store.glob("backups/metadata/*")), 20, "there is a backup")
    site.close()
    for node in site.first_voters:
        site.wipe(node, 1, 2)
    options = shlex.join(site.initial_voters)
    procedure.step(1, {"restore": f"restore {options}"})
    site.run(f"apus cloud restore {options} -c {site.file(3)} --join")
    site.start(1, 2, 3)
    site.await_ready()
    assert_survives(site, 1)


@needs_kafka
@pytest.mark.timeout(900)
@follows("start/migrating.md", "In place")
def test_migrate_in_place(procedure, site):
    site.found(kafka=True)
    site.create("formed", replicas=3)
    fill(site)
    for node in site.first_voters:
        if node:
            procedure.rewind()
        procedure.step(node)
        assert "orders" not in procedure.step(node)
        site.end(node, signal.SIGTERM)
        procedure.step(node)
    assert_survives(site, 0)


@follows("operate/operating.md", "Start a node", ["static"], quick=["static"])
def test_start_a_node(procedure, site):
    site.first_voters = (1,)
    site.prepare(1)
    procedure.step(1)
    assert procedure.step(1).endswith("hello\n")


@follows("operate/operating.md", "Format the nodes of a cluster", ["static"])
def test_formatting(procedure, site):
    site.prepare(1)
    assert str(site.disk(1, 2)) in procedure.step(1)
    assert site.directory(1)


@follows("operate/operating.md", "Connection limits")
def test_connection_limits(procedure, site):
    site.found()
    procedure.step(0)
    wait_until(lambda: site.run("apus quotas list").count("connection_creation_rate") == 2, 10, "both are listed", 0.1)


@follows("operate/tenants.md", "Quotas")
def test_quotas(procedure, site):
    site.found()
    assert "bob" in procedure.step(0)


@follows("operate/operating.md", "Replication throttling")
def test_replication_throttling(procedure, site):
    site.found()
    fill(site)
    procedure.step(0)
    assert "follower.replication.throttled.replicas" in site.run("apus topics describe --topic orders")


@follows("operate/scaling.md", "Zones")
def test_preferred_zones(procedure, site):
    def leaders():
        [topic] = json.loads(site.run("apus topics describe --topic orders --json"))
        return {partition["leader"] for partition in topic["partitions"]}

    site.found()
    procedure.step(0)
    wait_until(lambda: leaders() == {1}, 10, "the broker in zone-b leads", 0.1)


@follows("use/groups.md", "Reset or delete offsets")
def test_consumer_groups(procedure, site):
    site.found()
    fill(site)
    site.run("apus groups reset-offsets --group billing --topic orders --to-earliest --execute")
    assert "billing" in procedure.step(0)
    assert "billing" not in site.run("apus groups list")


@follows("repair/repair-node-start.md", "Inspect log files", ["static"])
def test_inspecting_log_files(procedure, site):
    site.found()
    site.run("apus topics create --topic orders --partitions 1 --replication-factor 3")
    site.run("apus produce --topic orders", input="".join(f"value-{number}\n" for number in range(130)))
    site.end(0, signal.SIGTERM)
    [folder] = site.folder.glob("data-0*/orders-0")
    assert "value-120" in procedure.step(0, {"/var/lib/apus": folder.parent})
