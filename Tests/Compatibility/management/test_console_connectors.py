"""A browser manages connectors through a node, on a fake worker of Kafka Connect."""

import pytest
from browser import Console, chromium, expect
from cluster import wait_until
from fake_connect import FakeWorker
from managed import Client, managed_cluster
from proxy import browser_configs
from secured import SECRETS

pytestmark = pytest.mark.http

MARKUP = '<img src=x onerror="alert(1)">'
PIN = "pin-s3cret"
CONFIG = {"connector.class": "example.DatabaseSink", "topics": "orders", "host": "db", "pin": PIN}


@pytest.fixture
def worker():
    with FakeWorker() as worker:
        yield worker


@pytest.fixture(scope="module")
def api(apus, request):
    with managed_cluster(apus, request, ["apus.connect.allowed.urls=http://127.0.0.1:*", *browser_configs()]) as cluster:
        yield Client(cluster)


@pytest.fixture
def console(api, worker, request):
    """A tab on a node that knows `worker` as the cluster `shop`. Its parameter is the user."""
    user = getattr(request, "param", "admin")
    api("PUT", "connect/shop", {"urls": [worker.url]})
    wait_until(lambda: api.list("connect", "urls") == [[worker.url]], 20, "the node knows the worker")
    with chromium() as browser:
        console = Console(browser, api.url)
        console.log_in(user, SECRETS[user])
        yield console
        console.forgive("503.*/findings")
        console.check_log()


def fill(console, config):
    console.dialog.get_by_label("Show all configs").check()
    for key, value in config.items():
        console.dialog.get_by_label(key, exact=True).fill(value)


def test_a_connector_from_its_creation_to_its_deletion(worker, console):
    name = "a b#?&"
    console.open("connectors")
    console.sees("No connectors yet")
    console.click("Create connector")
    console.dialog.get_by_role("button", name="example.DatabaseSink").click()
    fill(console, {"Name": name, "topics": "orders", "pin": PIN, "apus.tasks.max": "4"})
    console.submit()
    expect(console.dialog.locator(".notice.warn")).to_contain_text("host: ")
    expect(console.dialog.locator(".curl")).not_to_contain_text(PIN)
    console.check_accessibility()
    fill(console, {"host": "db"})
    console.complete("Saved", preview="The config is valid")
    assert worker.configs == {name: CONFIG | {"name": name, "apus.tasks.max": "4"}}
    console.sees("scales from 1 to 4", "Hidden")

    for action, says in [("Pause", "Paused"), ("Resume", "Running")]:
        console.click(action)
        console.complete("accepted")
        expect(console.main.locator(".stats .status")).to_have_text(says)
    console.choose("Delete")
    console.complete("accepted", confirm=name)
    console.sees("No connectors yet")
    assert worker.configs == {}
    console.forgive("404.*/config")


def test_a_connector_its_topic_its_table_and_its_group_link_to_each_other(api, worker, console):
    api("POST", "topics", {"name": "linked", "partitions": 1})
    offsets = {"offsets": [{"topic": "linked", "partition": 0, "offset": 0}]}
    wait_until(lambda: api.request("POST", "group/offsets", offsets, id="connect-sink")[0] == 204, 20, "the sink has a group")
    worker.configs["sink"] = CONFIG | {"name": "sink", "topics": "linked"}
    worker.configs["other"] = CONFIG | {"name": "other"}

    def link(name):
        return console.main.get_by_role("link", name=name, exact=True)

    console.open("connector", cluster="shop", name="sink")
    tables = {"data": [{"topic": "linked", "name": "kafka.linked"}], "total": 1}
    console.page.route("**/apus/v1/tables?*", lambda route: route.fulfill(json=tables))
    link("linked").click()
    expect(link("kafka.linked")).to_have_attribute("href", "#/table?name=linked")
    console.main.locator("nav.tabs").get_by_role("link", name="Connectors").click()
    expect(link("sink")).to_be_visible()
    expect(link("other")).to_have_count(0)
    link("sink").click()
    link("connect-sink").click()
    link("sink").click()
    console.sees("on shop")


def test_offsets_are_reset_only_after_a_stop_and_a_confirmation(worker, console):
    worker.configs["db"] = CONFIG | {"name": "db"}
    console.open("connector", cluster="shop", name="db")
    menu = console.main.locator(".menu button")
    expect(menu).to_have_text(["Stop", "Delete"])
    console.choose("Stop")
    console.complete("accepted")
    expect(menu).to_have_text(["Reset offsets", "Delete"])
    console.sees("Stopped", "0 of 0")
    console.choose("Reset offsets")
    expect(console.dialog.locator("[type=submit]")).to_be_disabled()
    console.complete("accepted", confirm="db")
    console.click("Resume")
    console.complete("accepted")
    console.sees("1 of 1")
    assert worker.changes == ["PUT /connectors/db/stop", "DELETE /connectors/db/offsets", "PUT /connectors/db/resume"]


@pytest.mark.parametrize("console", ["alice"], indirect=True)
def test_each_right_adds_its_actions(api, worker, console):
    worker.configs["db"] = CONFIG | {"name": "db"}
    worker.traces["db"] = "java.sql.SQLException: the table is locked"
    console.open("connectors")
    console.sees("No Connect cluster")
    for right, actions in [
        ("DESCRIBE", []),
        ("READ", ["Pause", "Restart", "Stop"]),
        ("DESCRIBE_CONFIGS", ["Show traces", "Pause", "Restart", "Stop"]),
        ("ALTER_CONFIGS", ["Show traces", "Edit", "Pause", "Restart", "Stop", "Delete"]),
    ]:
        acl = {"principal": "User:alice", "operation": right, "resource_type": "GROUP", "resource_name": "shop"}
        api("POST", "acls", {"acls": [acl]})
        console.main.get_by_role("link", name="db", exact=True).click()
        console.sees("on shop", "SQLException")
        expect(console.main.locator("button")).to_have_text(actions)
        assert ("connector.class" in console.main.inner_text()) == ("Show traces" in actions), right
        # Alice may not read the sink's topic.
        assert "the table is locked" not in console.main.inner_text(), right
        console.open("connectors")
        expect(console.main.get_by_role("button", name="Create connector")).to_have_count(int("Edit" in actions))
    api("POST", "acls", {"acls": [acl | {"operation": "READ", "resource_type": "TOPIC", "resource_name": "orders"}]})
    console.main.get_by_role("link", name="db", exact=True).click()
    console.sees("the table is locked")


def test_an_edit_keeps_secrets_references_and_untouched_values(worker, console):
    config = CONFIG | {"name": "db", "api.secret": "${dir:/run/secrets:api}", "query": "a\r\nb", "suffix": "", "confirm": "x"}
    worker.configs["db"] = dict(config)
    console.open("connector", cluster="shop", name="db")
    console.click("Edit")
    fill(console, {"tasks.max": "2"})
    console.complete("Saved", preview="The config is valid")
    assert worker.configs["db"] == config | {"tasks.max": "2"}

    console.click("Edit")
    fill(console, {"host": "other"})
    console.submit()
    expect(console.dialog.locator(".notice.warn")).to_contain_text("pin: ")
    fill(console, {"pin": "new-s3cret"})
    console.complete("Saved", preview="The config is valid", other="tasks.max\nmode=fast")
    assert worker.configs["db"] == config | {"host": "other", "pin": "new-s3cret", "mode": "fast"}


def test_a_failure_shows_its_cause_as_text_and_without_the_secret(worker, console):
    worker.configs["db"] = CONFIG | {"name": "db"}
    worker.traces["db"] = f"java.sql.SQLException: {MARKUP} refuses {PIN}\n\tat example.DatabaseSink.put(DatabaseSink.java:7)"
    console.open("connectors")
    expect(console.row("SQLException")).to_contain_text("Failed")
    console.main.get_by_role("link", name="db", exact=True).click()
    console.sees("Hidden", MARKUP)
    console.check_accessibility()
    console.click("Show traces")
    expect(console.dialog).to_contain_text("DatabaseSink.java:7")
    assert PIN not in console.page.content()
    console.page.keyboard.press("Escape")
    console.click("Restart")
    expect(console.dialog.locator(".curl")).to_contain_text("restart?includeTasks=true&onlyFailed=true")
    console.complete("accepted")


def test_an_edit_keeps_the_changes_of_others_and_can_remove_a_secret(worker, console):
    config = CONFIG | {"name": "db", "tasks.max": "1"}
    worker.configs["db"] = dict(config)
    console.open("connector", cluster="shop", name="db")
    console.click("Edit")
    fill(console, {"apus.tasks.max": "4"})
    expect(console.dialog).to_contain_text("The host. Not <host>.")
    worker.configs["db"] = config | {"tasks.max": "3"}
    console.complete("Saved", preview="The config is valid")
    assert worker.configs["db"] == config | {"tasks.max": "3", "apus.tasks.max": "4"}

    console.click("Edit")
    console.complete("Saved", preview="The config is valid", other="pin")
    assert "pin" not in worker.configs["db"]
