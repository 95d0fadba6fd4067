"""No step of an operator costs the quorum, and a node or command without one says so."""

import json
import signal

import pytest
from cluster import PATIENCE, paused, wait_until
from manual import Site
from nodes import CLUSTER_ID


@pytest.fixture
def site(apus, tmp_path, request):
    made = Site(apus, tmp_path, getattr(request, "param", "dynamic"))
    yield made
    made.close()


def await_reason(site, node, text, route="/ready"):
    wait_until(lambda: text in (site.reason(node, route) or ""), 10, f"{route} of {node} says {text}; see {site.folder}")


def refusal(site, line):
    done = site.attempt(line)
    assert done.returncode == 1, done.stdout + done.stderr
    return done.stderr


def replace_first_disk(site, node):
    site.end(node)
    site.wipe(node, 1)
    site.run(f"apus storage format -t {CLUSTER_ID} -c {site.file(node)} --no-initial-controllers --ignore-formatted")
    site.start(node)


def test_a_controller_with_a_new_disk_is_not_ready_until_it_votes(site):
    site.found()
    replace_first_disk(site, 1)
    await_reason(site, 1, "run 'apus quorum remove 1' and 'apus quorum add 1'")
    site.describe("remove", 1)
    await_reason(site, 1, "is an observer and does not vote")
    site.describe("add", 1)
    site.await_ready(1)
    site.end(2, signal.SIGTERM)
    site.prepare(2, roles="broker")
    site.start(2)
    await_reason(site, 2, "is a voter, but cannot vote")


@pytest.mark.parametrize("site", ["auto-join"], indirect=True)
def test_disks_are_replaced_in_turn_as_soon_as_each_node_is_ready(site):
    site.found()
    for node in (1, 2):
        replace_first_disk(site, node)
        site.await_ready(node)
    site.end(0)
    site.create("afterwards", replicas=2)


def test_only_a_controller_at_its_own_listener_becomes_a_voter(site):
    site.first_voters = (0,)
    site.found()
    site.add_broker(1)
    site.prepare(2)
    site.format(2, "--no-initial-controllers")
    site.start(2)
    for node, port, cause in [
        (2, site.port + 2, "is a listener for clients"), (2, site.port + 100, "belongs to another node"),
        (1, site.port + 102, "belongs to another node"), (1, site.port + 1, "is a listener for clients"),
    ]:
        assert cause in refusal(site, f"apus quorum add {node} --endpoint localhost:{port} --timeout 10")
    assert site.has_voters(0)
    site.create("afterwards")


@pytest.mark.parametrize("site", ["static", pytest.param("dynamic", marks=pytest.mark.long)], indirect=True)
def test_without_a_quorum_no_node_is_ready_and_commands_name_the_cause(site):
    site.found(roles="controller")
    site.add_broker(3)
    site.create("orders")
    # The broker gets its block of producer ids from the controller.
    site.run("echo first | apus produce --topic orders")
    leader = site.describe()["leader"]
    follower, third = (node for node in site.first_voters if node != leader)
    site.end(follower)
    site.end(leader)
    for node, route in [(third, "/health"), (third, "/ready"), (3, "/ready")]:
        await_reason(site, node, "refuses the connection", route)
    assert site.reason(3, "/health") is None
    site.run("echo hello | apus produce --topic orders")
    for command in ("quorum describe", "topics create --topic more"):
        assert "no active controller has answered" in refusal(site, f"apus {command} --timeout 0.1")
    # The third voter has lost several elections by now.
    assert all(site.reason(third, route) for route in ("/health", "/ready") * 10)
    site.start(leader)
    site.await_ready()


def test_format_keeps_the_only_voter_and_makes_no_initial_voter_twice(site):
    command = f"apus storage format -t {CLUSTER_ID} -c {site.file(0)} --ignore-formatted"
    site.first_voters = (0,)
    site.found()
    site.create("before")
    site.end(0, signal.SIGTERM)
    (site.disk(0, 1) / "meta.properties").unlink()
    site.run(command)
    site.start(0)
    site.create("afterwards")
    site.end(0, signal.SIGTERM)
    site.wipe(0, 1)
    for options in ("", "--standalone"):
        assert "has already run in its cluster" in refusal(site, f"{command} {options}")


def start_container(site, node, **variables):
    site.launch(node, "--from-environment", site.file(node), CLUSTER_ID=CLUSTER_ID, **variables)


def container_refusal(site, node, **variables):
    start_container(site, node, **variables)
    assert site.processes[node].wait(15 * PATIENCE) == 1
    del site.processes[node]
    assert not site.disk(node, 1).exists()
    return (site.folder / f"{node}.log").read_text().splitlines()[-1]


def found_containers(site, **variables):
    """The last voter starts when the others have formed the quorum."""
    for node in site.first_voters:
        site.prepare(node, roles="controller", disks=1)
        if node == 2:
            site.await_ready()
        start_container(site, node, **variables)
    site.await_ready()


@pytest.mark.parametrize("site", ["static"], indirect=True)
def test_the_empty_volume_of_a_static_voter_is_formatted_only_on_request(site):
    found_containers(site)
    site.end(1)
    site.wipe(1, 1)
    assert "APUS_REPLACED_CONTROLLER=1" in container_refusal(site, 1, APUS_REPLACED_CONTROLLER="2")
    start_container(site, 1, APUS_REPLACED_CONTROLLER="1")
    site.await_ready()
    site.close()
    site.wipe(1, 1)
    assert "starts no new cluster" in container_refusal(site, 1, APUS_CLUSTER_EXISTS="true")


@pytest.mark.long
@pytest.mark.parametrize("site", ["static"], indirect=True)
def test_an_empty_static_voter_does_not_complete_a_majority(site):
    found_containers(site)
    site.close()
    site.wipe(1, 1)
    site.start(0)
    assert "have no leader to copy it from" in container_refusal(site, 1, APUS_REPLACED_CONTROLLER="1")


@pytest.mark.long
@pytest.mark.parametrize("site", ["static"], indirect=True)
def test_an_empty_static_voter_does_not_trust_a_silent_leader(site):
    found_containers(site)
    leader = json.loads(site.run(f"apus health {site.http(0)}"))["controller"]
    lost = (leader + 1) % 3
    site.end(lost)
    site.wipe(lost, 1)
    with paused(site.processes[leader]):
        assert "have no leader to copy it from" in container_refusal(site, lost, APUS_REPLACED_CONTROLLER=str(lost))


@pytest.mark.long
@pytest.mark.parametrize("site", ["static"], indirect=True)
def test_a_late_voter_starts_if_the_others_do_not_list_their_controllers(site):
    for node in site.first_voters:
        site.prepare(node, roles="controller", disks=1)
    for node in (0, 1):
        site.format(node, "--release-version", "3.6")
    site.start(0, 1)
    site.await_ready()
    start_container(site, 2)
    site.await_ready()
    assert "so it counts as new" in (site.folder / "2.log").read_text()


def test_an_initial_controller_with_an_empty_volume_joins_as_an_observer(site):
    variables = {"KAFKA_INITIAL_CONTROLLERS": site.initial_voters[1]}
    found_containers(site, **variables)
    site.end(1)
    site.wipe(1, 1)
    start_container(site, 1, **variables)
    await_reason(site, 1, "has a new metadata directory")
