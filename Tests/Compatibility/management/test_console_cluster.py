"""`apus cluster up` names a console that needs no login, and that shows what happens to the nodes."""

import json
import os
import signal

import pytest
from browser import Console, call, chromium, expect
from cluster import free_port, is_listening, wait_until
from command_line import Shell
from proxy import browser_configs, is_proxied, url_of

pytestmark = pytest.mark.http


@pytest.fixture
def local(apus, tmp_path):
    shell = Shell(apus, "--dir", tmp_path)
    yield shell
    shell.run("cluster down", code=None)


@pytest.fixture
def port():
    return free_port()


@pytest.fixture
def console(local, port):
    configs = "".join(f" --config {line}" for line in browser_configs())
    assert f"console: http://127.0.0.1:{port + 99} " in local.run(f"cluster up --port {port}{configs}").stdout
    with chromium() as browser:
        console = Console(browser, url_of(port + 99))
        expect(console.page.locator(".condition")).to_have_text("Healthy")
        yield console
        console.check_log()


def pid(local, node):
    return local.json("cluster status")[node]["pid"]


def test_a_killed_node_is_shown_and_so_is_the_loss_of_the_own_one(local, console):
    own = pid(local, 0)
    os.kill(pid(local, 2), signal.SIGKILL)
    console.sees("Broker 2 is down", "2 of 3")
    console.check_accessibility()
    console.open("findings")
    expect(console.main).not_to_contain_text("All checks have passed")
    console.open("topics")
    os.kill(own, signal.SIGKILL)
    console.sees("does not answer", "This is the state of")
    console.forgive("net::ERR|502|503")


def test_a_tail_resumes_on_another_broker_and_on_its_own_when_that_returns(local, port, console):
    other = url_of(port + 199)
    assert call(other, "POST", "topics", {"name": "events", "partitions": 1})["name"] == "events"
    records = f"/v3/clusters/{call(other, 'GET', 'overview')['cluster_id']}/topics/events/records"
    console.open("topic", name="events", **{"from": "tail"})
    console.sees("Waiting for records")
    local.run("cluster kill 0")
    console.sees("Reconnecting")
    record = {"value": {"type": "STRING", "data": "meanwhile"}}
    wait_until(lambda: call(other, "POST", records, record)["error_code"] == 200, 60, "another broker leads")
    link = console.main.get_by_role("link", name="broker 1")
    if is_proxied():
        # Only the proxy knows the way to other brokers.
        expect(link).to_have_count(0)
    else:
        assert link.get_attribute("href").startswith(f"{other}/#/topic?name=events")
        Console(None, link.get_attribute("href"), beside=console).sees("meanwhile")
    local.run("cluster restart 0")
    console.sees("meanwhile")
    console.forgive("net::ERR|502|503")


@pytest.mark.long
@pytest.mark.parametrize("node", [1, 2])
def test_a_killed_node_is_shown_as_down(local, console, node):
    os.kill(pid(local, node), signal.SIGKILL)
    console.page.wait_for_selector(".tile.down")
    console.forgive("503")


@pytest.mark.long
def test_pages_load_and_mark_missing_figures_while_a_broker_hangs(local, console):
    assert call(console.url, "POST", "topics", {"name": "spread", "partitions": 3, "replication_factor": 1})["name"] == "spread"
    hanging = pid(local, 2)
    os.kill(hanging, signal.SIGSTOP)
    try:
        console.sees("Broker 2 is down")
        for path, query, text in [("topics", {}, "spread"), ("topic", {"name": "spread", "tab": "partitions"}, "–"),
                                  ("brokers", {}, "Moves in progress"), ("groups", {}, "Groups"), ("quorum", {}, "Silent"),
                                  ("clients", {}, "Clients"), ("transactions", {}, "Transactions"), ("findings", {}, "Findings")]:
            console.open(path, **query)
            console.sees(text)
    finally:
        os.kill(hanging, signal.SIGCONT)
    expect(console.page.locator(".condition")).to_have_text("Healthy")
    console.forgive("503")


@pytest.mark.long
def test_a_broker_is_decommissioned_recommissioned_and_unregistered(local, console):
    local.run("cluster up --nodes 4")
    console.open("broker", id=3)
    console.choose("Decommission")
    console.complete("Decommissioning", preview="in about")
    console.choose("Recommission")
    console.complete("Recommissioned")
    console.sees("Active")
    console.choose("Decommission")
    console.complete("Decommissioning", preview="in about")
    console.sees("Decommissioned")
    local.run("cluster kill 3")
    console.choose("Unregister")
    console.complete("Unregistered", confirm="3")
    expect(console.main.locator(".tile")).to_have_count(3)
    console.forgive("503")


@pytest.mark.long
def test_a_cluster_without_a_console_gets_none_when_it_grows(apus, local, tmp_path):
    port = free_port()
    assert local.json(f"cluster up --nodes 1 --port {port} --program {apus}")["consoles"] == []
    assert "console" not in json.loads((tmp_path / "cluster.json").read_text())
    assert "console" not in local.run("cluster up --nodes 2").stdout
    wait_until(lambda: is_listening(port + 1), 10, "the new node runs")
    assert not any(is_listening(port + offset) for offset in (99, 199, 299))
