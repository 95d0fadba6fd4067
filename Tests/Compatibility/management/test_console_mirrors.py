"""A browser takes a mirror from its creation to its deletion, between two clusters of one node."""

import re
import subprocess

import pytest
from browser import TIMEOUT_MS, Console, chromium, expect
from cluster import create_topic, free_port
from confluent_kafka.admin import AdminClient, NewTopic
from proxy import browser_configs, url_of
from records import produce
from single_node import SingleNode, serving

pytestmark = pytest.mark.http

MARKUP = '<img src=x onerror="alert(1)">'


@pytest.fixture
def files(tmp_path_factory):
    """The client files of both nodes."""
    return tmp_path_factory.mktemp("files")


@pytest.fixture
def source(apus, files, tmp_path_factory):
    """It has three topics with 100 records each."""
    configs = [f"apus.mirror.credentials.dir={files}", "offsets.topic.replication.factor=1"]
    with serving(SingleNode(apus, tmp_path_factory.mktemp("source"), free_port(), configs)) as node:
        settings = {"bootstrap.servers": f"127.0.0.1:{node.port}"}
        for name in ("orders", "payments", "private"):
            create_topic(AdminClient(settings), NewTopic(name, 1, 1))
            produce(settings, name, [b"x"] * 100)
        yield node


@pytest.fixture
def console(apus, source, files, tmp_path):
    """A tab on a node that can mirror `source`."""
    port = free_port()
    (files / "new.properties").write_text(f"bootstrap.servers=127.0.0.1:{port}\n")
    (files / "old.properties").write_text(f"bootstrap.servers=127.0.0.1:{source.port}\n")
    configs = [f"apus.mirror.credentials.dir={files}", f"apus.management.listeners=PLAINTEXT://127.0.0.1:{port + 2}",
               "offsets.topic.replication.factor=1", "apus.inspection.enable=false", *browser_configs()]
    with serving(SingleNode(apus, tmp_path, port, configs)), chromium() as browser:
        console = Console(browser, url_of(port + 2))
        yield console
        console.forgive("404.*/findings")
        console.check_log()


def test_a_mirror_is_created_promoted_in_part_and_failed_over(source, console):
    console.open("mirrors")
    console.sees("No mirrors yet")
    console.click("Create mirror")
    console.complete("Created", preview="It copies 2 topics", name="old", source="old.properties", topics=f".*\n{MARKUP}",
                     exclude="priv.{1,3}")
    console.sees(MARKUP, "200 records copied")
    expect(console.main.get_by_role("progressbar")).to_have_attribute("aria-valuenow", "100")
    console.check_accessibility()

    console.open("topics")
    expect(console.row("orders")).to_contain_text("Read-only")
    console.open("topic", name="orders")
    console.sees("This topic is read-only")
    expect(console.main.get_by_role("button", name="Produce")).to_have_count(0)
    console.main.get_by_role("link", name="old", exact=True).click()

    console.click("Pause")
    console.complete("Paused")
    expect(console.row("orders")).to_contain_text("Paused")
    console.click("Resume")
    console.complete("Resumed")

    console.click("Promote")
    console.complete("Asked", chosen="orders")
    expect(console.dialog.locator("tbody")).to_contain_text("orders")
    expect(console.dialog).to_contain_text("Promoted 1 topic", timeout=6 * TIMEOUT_MS)
    console.page.keyboard.press("Escape")
    expect(console.row("orders")).to_contain_text("Promoted")

    source.kill()
    console.open("mirrors")
    expect(console.row("old")).to_contain_text("Unknown", timeout=6 * TIMEOUT_MS)
    expect(console.row("old")).not_to_contain_text("100%")
    console.row("old").click()
    console.choose("Fail over")
    expect(console.dialog).to_contain_text("may be visible in only some partitions")
    console.complete("Failed over 1 topic", preview="at the source's last answer", confirm="old")
    expect(console.row("payments")).to_contain_text("Promoted")
    console.choose("Delete mirror")
    console.complete("Deleted")
    console.sees("No mirrors yet")


def test_a_mirror_is_reversed_and_failed_back(apus, source, files, console):
    def turn(title, plan, **values):
        console.complete("Asked", **values)
        expect(console.dialog).to_contain_text(f"{title}: planned", timeout=6 * TIMEOUT_MS)
        expect(console.dialog).to_contain_text(plan)
        console.dialog.get_by_role("button", name=title).click()
        expect(console.dialog.last).to_contain_text(f"{title}: done", timeout=6 * TIMEOUT_MS)
        console.page.keyboard.press("Escape")

    console.open("mirrors")
    console.click("Create mirror")
    console.complete("Created", preview="It copies 3 topics", name="old", source="old.properties")
    console.sees("300 records copied")
    console.choose("Reverse")
    turn("Reverse", "orders", source="new.properties")
    expect(console.row("orders")).to_contain_text("Promoted")

    subprocess.run([apus, "mirror", "failover", "old", "-b", f"127.0.0.1:{source.port}"], check=True, timeout=60)
    produce(dict([(files / "new.properties").read_text().strip().split("=")]), "orders", [b"stranded"] * 25)
    console.choose("Fail back")
    turn("Fail back", "partition 0 diverged at 100 of 125", source="old.properties")
    expect(console.row("orders")).to_contain_text("Mirroring")


def test_a_mirror_with_a_start_is_reversed_only_if_earlier_records_may_go(console):
    console.open("mirrors")
    console.click("Create mirror")
    console.complete("Created", preview="It copies 3 topics", name="old", source="old.properties", start="end")
    expect(console.row("orders")).to_contain_text("Mirroring")
    for discards, outcome in [(True, "Reverse: planned"), (False, "--discard-earlier")]:
        console.choose("Reverse")
        console.dialog.locator("[name=discard]").set_checked(discards)
        # `complete` fails if the refusal appears beside the toast.
        console.fill({"source": "new.properties"})
        console.clear_toasts()
        console.submit()
        expect(console.page.locator(".toasts")).to_contain_text("Asked")
        expect(console.dialog).to_contain_text(outcome, timeout=6 * TIMEOUT_MS)
        console.page.keyboard.press("Escape")


def test_a_mirror_is_edited(console):
    console.open("mirrors")
    console.click("Create mirror")
    console.complete("Created", preview="It copies 2 topics", name="old", source="old.properties", exclude="private",
                     throttle="1048576")
    console.sees("200 records copied", " a broker")
    console.click("Edit")
    expect(console.dialog.locator("[name=exclude]")).to_have_value("private")
    console.complete("Saved", exclude="", throttle="")
    expect(console.row("private")).to_be_visible(timeout=6 * TIMEOUT_MS)
    expect(console.main).not_to_contain_text(" a broker")


def test_late_writes_are_named_directly_after_their_producer(console):
    def with_problems(route):
        problems = {"problems": ["a producer still writes to the source"], "late_topics": ["orders"], "skipped_records": "3"}
        route.fulfill(json=route.fetch().json() | problems)

    console.page.route(re.compile(r"/apus/v1/mirrors/old(\?|$)"), with_problems)
    console.open("mirrors")
    console.click("Create mirror")
    console.complete("Created", preview="It copies 3 topics", name="old", source="old.properties")
    expect(console.main.locator(".notice.warn p")).to_contain_text(["a producer still", "It writes to", "The source deleted"])
    console.page.unroute_all(behavior="ignoreErrors")
