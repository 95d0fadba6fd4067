"""A broker serves only under metadata that contains what it last saw, however long a copy of the controller has run."""

import contextlib
import json
import shutil
import signal

import pytest
from cluster import wait_until
from manual import Site

pytestmark = pytest.mark.long
CONTROLLER, BROKER = 0, 1
RECORDS = [str(number) for number in range(100)]
# The copy passes the offsets of the original at once.
BUSY = "metadata.max.idle.interval.ms=2"
SNAPSHOTS = ("metadata.log.max.record.bytes.between.snapshots=2000", "metadata.log.segment.ms=100", "metadata.max.retention.bytes=1")


@pytest.fixture
def site(apus, tmp_path):
    """The backup of the controller is from before its last restart, and lacks the topic `later`."""
    with contextlib.closing(Site(apus, tmp_path, "static")) as made:
        made.first_voters = (CONTROLLER,)
        made.found(roles="controller")
        made.add_broker(BROKER)
        made.end(CONTROLLER, signal.SIGTERM)
        shutil.copytree(made.disk(CONTROLLER, 1), tmp_path / "backup")
        made.start(CONTROLLER)
        made.run("apus topics create --topic later --replica-assignment 1")
        made.run("apus produce --topic later", input="\n".join(RECORDS) + "\n")
        yield made


def log_of(site, node):
    return (site.folder / f"{node}.log").read_text()


def metadata(site, node):
    return site.disk(node, 1) / "__cluster_metadata-0"


def restore(site, *configs):
    """Starts the controller from its backup, and waits until it has written more than the original."""
    site.end(CONTROLLER)
    newest = site.disk(CONTROLLER, 1).rename(site.folder / "newest")
    (site.folder / "backup").rename(site.disk(CONTROLLER, 1))
    site.prepare(CONTROLLER, BUSY, *configs, roles="controller")
    site.start(CONTROLLER)

    def flushed(disk):
        return int((disk / "flushed-offset").read_text().split()[2])

    wait_until(lambda: flushed(site.disk(CONTROLLER, 1)) > flushed(newest) + 200, 30, "the copy has passed the original")


def assert_refuses(site):
    assert site.processes.pop(BROKER).wait(60) == 1
    assert "apus quorum recover" in log_of(site, BROKER)
    (site.folder / f"{BROKER}.log").unlink()


def assert_serves(site):
    site.await_ready()
    assert site.run("apus consume --topic later --from-beginning -n 100").split() == RECORDS


@pytest.mark.parametrize("has_metadata_log", [True, False])
def test_a_broker_refuses_to_start_until_the_newest_disk_is_back(site, has_metadata_log):
    site.end(BROKER)
    if not has_metadata_log:
        shutil.rmtree(metadata(site, BROKER))
    restore(site)
    for _ in range(2):
        site.launch(BROKER, site.file(BROKER))
        assert_refuses(site)
    site.end(CONTROLLER)
    site.wipe(CONTROLLER, 1)
    (site.folder / "newest").rename(site.disk(CONTROLLER, 1))
    if not has_metadata_log:
        shutil.rmtree(metadata(site, BROKER))
    site.start(CONTROLLER, BROKER)
    assert_serves(site)


def test_a_recovery_goes_on_with_the_metadata_of_the_broker(site):
    site.end(BROKER)
    restore(site)
    site.launch(BROKER, site.file(BROKER))
    assert_refuses(site)
    site.end(CONTROLLER)
    shutil.rmtree(metadata(site, CONTROLLER))
    site.kind = "dynamic"
    for node, roles in (CONTROLLER, "controller"), (BROKER, "broker"):
        site.prepare(node, roles=roles)
        site.run(f"apus quorum inspect -c {site.file(node)} -o {node}.report")
    plan = json.loads(site.run("apus quorum recover *.report --json"))["plan"]
    for node in CONTROLLER, BROKER:
        site.run(f"apus quorum recover *.report --apply {plan} -c {site.file(node)}")
    site.start(CONTROLLER, BROKER)
    assert_serves(site)


@pytest.mark.parametrize("case", ["same epoch", "earlier epoch", "snapshots"])
def test_a_running_broker_ends_when_its_controller_is_a_copy(site, case):
    if case == "earlier epoch":
        site.end(CONTROLLER)
        site.start(CONTROLLER)
        site.run("apus topics create --topic latest --replica-assignment 1")
    site.processes[BROKER].send_signal(signal.SIGSTOP)
    restore(site, *SNAPSHOTS * (case == "snapshots"))
    if case == "snapshots":
        wait_until(lambda: not (metadata(site, CONTROLLER) / f"{0:020}.log").exists(), 90, "snapshots have replaced the log")
    site.processes[BROKER].send_signal(signal.SIGCONT)
    assert_refuses(site)
