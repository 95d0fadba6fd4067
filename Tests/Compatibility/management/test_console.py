"""A browser walks through every page and action of the console, on a cluster with logins and ACLs."""

import base64
import http.server
import json
import pathlib
import re
import shutil
import subprocess
import tempfile
import threading
import time

import pytest
from browser import Console, call, chromium, expect
from cluster import ROOT, create_topic, free_port, wait_until
from confluent_kafka import Consumer, Producer
from confluent_kafka.admin import AdminClient, NewTopic
from order_schemas import REGISTRY
from proxy import browser_configs, url_of
from records import produce
from secured import SECRETS, SecuredCluster

pytestmark = pytest.mark.http

MARKUP = '<img src=x onerror="alert(1)"><script>alert(2)</script>'
ODD_GROUPS = ["a/b", "..", "%2F", "-", "订单", "a&b=c#d+e ?'", MARKUP]
LARGE = 9007199254740993
RAW_NAME = re.compile("[A-Z]{3,}_[A-Z]{3,}|needs [A-Z]{3,}")

PAGES = [
    ("", {}, "Brokers up"),
    ("topics", {}, "orders"),
    ("topic", {"name": "orders"}, "order-119"),
    ("topic", {"name": "orders", "tab": "partitions"}, "End offset"),
    ("topic", {"name": "orders", "tab": "groups"}, "billing"),
    ("topic", {"name": "orders", "tab": "connectors"}, "No connector has used this topic"),
    ("topic", {"name": "orders", "tab": "schemas"}, "No schemas yet"),
    ("topic", {"name": "orders", "tab": "configs"}, "retention.ms"),
    ("groups", {}, "billing"),
    ("group", {"id": "billing"}, "Committed"),
    ("group", {"id": "billing", "tab": "members"}, "No members"),
    ("group", {"id": "billing", "tab": "configs"}, "consumer.session.timeout.ms"),
    ("schemas", {}, "No schemas yet"),
    ("tables", {}, "No tables yet"),
    ("transactions", {}, "Transactions"),
    ("connectors", {}, "No Connect cluster"),
    ("mirrors", {}, "Mirroring is off"),
    ("brokers", {}, "Moves in progress"),
    ("brokers", {"tab": "configs"}, "Set config"),
    ("broker", {"id": 1}, "Log directories"),
    ("broker", {"id": 1, "tab": "replicas"}, "Directory"),
    ("broker", {"id": 1, "tab": "configs"}, "broker.rack"),
    ("broker", {"id": 1, "tab": "loggers"}, "INFO"),
    ("quorum", {}, "metadata.version"),
    ("clients", {}, "Clients"),
    ("clients", {"tab": "metrics"}, "No metrics are requested"),
    ("access", {}, "Add user"),
    ("access", {"tab": "roles"}, "Add viewer"),
    ("access", {"tab": "acls"}, "User:alice"),
    ("access", {"tab": "explain"}, "Ask about one request"),
    ("access", {"tab": "quotas"}, "Add quota"),
    ("access", {"tab": "tokens"}, "Create token"),
    ("access", {"tab": "addresses"}, "Add lists"),
    ("findings", {}, "Open findings"),
    ("losses", {}, "Loss reports"),
    ("alerts", {}, "Firing"),
    ("alerts", {"tab": "rules"}, "Add rule"),
    ("alerts", {"tab": "silences"}, "Add silence"),
    ("alerts", {"tab": "receivers"}, "Add receiver"),
    ("reports", {}, "Daily report"),
    ("report", {"date": "today"}, "Probe latency"),
    ("throughput", {}, "Schedules"),
    ("usage", {}, "Across zones"),
    ("api", {}, "/apus/v1/topics"),
    ("api", {"api": "v3"}, "/v3/clusters"),
    ("nowhere", {}, "This page does not exist"),
]


class ConsoleCluster(SecuredCluster):
    """Node 0 serves the console. `orders` has 120 records, which `billing` has not read; alice may read them."""

    def __init__(self, program, folder):
        port = free_port()
        self.url, self.receiver_port = url_of(port + 99), port + 98
        shared = ["authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:admin",
                  "delegation.token.secret.key=console", "offsets.topic.num.partitions=3", "group.initial.rebalance.delay.ms=0",
                  "transaction.state.log.num.partitions=1", "auto.create.topics.enable=false", "apus.inspection.enable=true",
                  REGISTRY, "apus.inspection.interval.ms=1000", f"apus.alert.allowed.urls=http://127.0.0.1:{self.receiver_port}"]
        listener = f"apus.management.listeners=SASL_PLAINTEXT://127.0.0.1:{port + 99}"
        super().__init__(program, folder, port, extra=lambda node: shared + [listener, *browser_configs()] * (node == 0))

    def api(self, method, path, body=None, **query):
        return call(self.url, method, path, body, ("admin", SECRETS["admin"]), **query)

    def topic(self, name, records=(), partitions=1, replicas=3):
        """Creates a topic with records, each given as the arguments of `Producer.produce`."""
        create_topic(AdminClient(self.settings("admin")), NewTopic(name, partitions, replicas))
        producer = Producer(self.settings("admin") | {"enable.idempotence": True})
        for record in records:
            producer.produce(name, **record)
        assert producer.flush(60) == 0

    def commit(self, group, topic="orders", offset=0):
        offsets = [{"topic": topic, "partition": 0, "offset": str(offset)}]
        wait_until(lambda: self.api("POST", "group/offsets", {"offsets": offsets}, id=group) is None, 20, f"{group} commits")

    def prepare(self):
        self.topic("orders", [{"key": f"order-{n}", "value": json.dumps({"n": n})} for n in range(120)])
        self.commit("billing")
        acl = {"resource_type": "TOPIC", "resource_name": "orders", "pattern_type": "LITERAL", "principal": "User:alice",
               "host": "*", "operation": "READ", "permission": "ALLOW"}
        assert self.api("POST", "acls", {"acls": [acl]}) is None
        wait_until(lambda: self.api("GET", "findings") != 503, 20, "the inspector runs")


@pytest.fixture(scope="module")
def site(apus):
    folder = tempfile.mkdtemp(prefix="apus-console-")
    cluster = ConsoleCluster(apus, folder)
    try:
        cluster.start()
        cluster.prepare()
        yield cluster
    finally:
        cluster.stop()
    shutil.rmtree(folder)


@pytest.fixture(scope="module")
def browser():
    with chromium() as browser:
        yield browser


@pytest.fixture(scope="module")
def admin_tab(browser, site):
    console = Console(browser, site.url)
    console.log_in("admin", SECRETS["admin"])
    console.open("nowhere")
    return console


@pytest.fixture
def console(admin_tab):
    """The administrator's tab. The test fails if the browser has complained."""
    yield admin_tab
    admin_tab.open("nowhere")
    admin_tab.check_log()


@pytest.fixture
def new_tab(browser):
    tabs = []

    def opened(url, **options):
        tabs.append(Console(browser, url, **options))
        return tabs[-1]

    yield opened
    for tab in tabs:
        tab.context.close()
    for tab in tabs:
        tab.check_log()


def walk(console, is_checked):
    for path, query, text in PAGES:
        console.open(path, **query)
        console.sees(text)
        expect(console.main.locator(".state:is(.warning, .lock, .search)")).to_have_count(0)
        assert console.page.evaluate("document.documentElement.scrollWidth <= innerWidth"), (path, query)
        if is_checked(query):
            console.check_accessibility()


def test_the_program_serves_the_files_of_the_tree_within_its_budget(site, console):
    folder = ROOT / "Sources/Service/API/Console/Site"
    files = {path.relative_to(folder).as_posix(): path.read_bytes() for path in folder.rglob("*.*")}
    for name, content in files.items():
        response = console.context.request.get(site.url + ("/" if name == "index.html" else f"/console/{name}"))
        assert response.body() == content, name
    assert sum(map(len, files.values())) <= 402_000
    assert "require-trusted-types-for 'script'" in response.headers["content-security-policy"]


def test_every_page_loads_and_is_accessible(console):
    walk(console, lambda query: "tab" not in query)
    listed = console.page.locator(".sidebar nav a").evaluate_all("links => links.map(link => link.hash.slice(2))")
    assert set(listed) <= {path for path, _, _ in PAGES}


@pytest.mark.long
@pytest.mark.parametrize("options", [{}, {"color_scheme": "dark"}, {"viewport": {"width": 390, "height": 800}}], ids=str)
def test_every_tab_is_accessible_in_the_dark_and_in_a_narrow_window(site, new_tab, options):
    console = new_tab(site.url, **options)
    console.log_in("admin", SECRETS["admin"])
    walk(console, lambda query: True)


def test_a_topic_from_its_creation_to_its_deletion(site, console):
    console.open("topics")
    console.click("Create topic")
    console.check_accessibility()
    console.complete("name: must have", name="not valid")
    console.forgive("400")
    console.complete("Created", name="life", partitions="1", replicas="2", configs="retention.ms=86400000")
    console.sees("This topic has no records")
    console.click("Produce")
    console.complete("Wrote offset 0", value="first")
    console.sees("first")
    console.choose("Add partitions")
    console.complete("has 2 partitions", total="2")
    console.choose("Edit remark and tags")
    console.complete("Saved", remark=MARKUP, tags="team=a")
    console.sees(MARKUP, "team: a")
    console.choose("Reassign partitions")
    console.complete("Started", preview="Will be", replicas="3")
    wait_until(lambda: site.api("GET", "reassignments")["total"] == 0, 20, "the replicas have moved")
    console.sees("3 replicas")
    console.choose("Elect preferred leaders")
    console.complete("leader")
    console.choose("Delete records")
    console.complete("Deleted", preview="Will start at", before="all")
    console.sees("This topic has no records")

    console.open("topic", name="life", tab="configs", search="retention.bytes")
    console.click("Edit retention.bytes")
    console.complete("Changed", warns="the oldest records are deleted", value=str(LARGE))
    console.sees(str(LARGE))
    console.click("Reset retention.bytes")
    console.complete("Reset")
    expect(console.main).not_to_contain_text(str(LARGE))

    console.choose("Delete topic")
    expect(console.dialog.locator("[type=submit]")).to_be_disabled()
    console.complete("Deleted", confirm="life")
    console.open("topic", name="life")
    console.sees("Not found")
    expect(console.main.locator(".state > .icon").first).to_have_css("position", "static")
    console.forgive("404")

    console.open("topics", tab="bin", search="life")
    console.click("Undelete")
    console.complete("Undeleted life")
    console.open("topics", search="life")
    expect(console.row("life")).to_be_visible()


def test_the_curl_command_of_a_change_makes_it(site, console):
    console.open("access", tab="quotas")
    console.click("Add quota")
    console.fill({"user": "o'brien $(x) 订单", "producer_byte_rate": "2000"})
    command = console.dialog.locator(".curl pre").text_content()
    console.page.keyboard.press("Escape")
    subprocess.run(command.replace("-u 'admin'", f"-sSf -u admin:{SECRETS['admin']}"), shell=True, check=True)
    expect(console.row("o'brien $(x) 订单")).to_contain_text("2 kB/s")
    console.click("Edit this quota")
    console.complete("Saved", producer_byte_rate="", consumer_byte_rate="3000")
    console.sees("3 kB/s")
    console.click("Delete this quota")
    console.complete("Deleted")
    console.sees("No quotas")


def test_records_keep_their_bytes_and_markup_stays_text(site, console):
    headers = [("h", MARKUP), ("h", None), ("h", b""), (MARKUP, b"\xff")]
    long = b"x" * 5000 + b"the end"
    site.topic("bytes", [{"key": None, "value": b""}, {"key": b"", "value": None}, {"key": "long", "value": long},
                         {"key": b"\xff\xfe", "value": f"{MARKUP}\u202e\0", "headers": headers}])
    console.open("topic", name="bytes")
    console.sees(f"{MARKUP}\\u202e\\u0000", "ff fe")
    console.row("ff fe").click()
    expect(console.dialog.locator("tbody tr")).to_have_text([f"h{MARKUP}", "hnull", 'h""', f"{MARKUP}hex ff"])
    console.check_accessibility()
    console.dialog.get_by_role("button", name="Produce again").click()
    console.complete("Wrote offset 4")
    console.click("Produce")
    console.complete("Wrote offset 5", keyType="BINARY", key="AP8=", value=f'{{"id": {LARGE}, "x": 1.0}}', headers="a=1\na")
    console.row(str(LARGE)).click()
    expect(console.dialog).to_contain_text(f'"id": {LARGE}, "x": 1.0')
    with console.page.expect_download() as value:
        console.dialog.get_by_label("Download the value").click()
    assert pathlib.Path(value.value.path()).read_text() == f'{{"id": {LARGE}, "x": 1.0}}'
    console.page.keyboard.press("Escape")

    with console.page.expect_download() as listed:
        console.click("Download these records")

    def content(part):
        return part and (part["data"].encode() if part["type"] == "STRING" else base64.b64decode(part["data"]))

    records = map(json.loads, pathlib.Path(listed.value.path()).read_text().splitlines())
    hostile = (b"\xff\xfe", f"{MARKUP}\u202e\0".encode(), [(b"h", MARKUP.encode()), (b"h", None), (b"h", b""), (MARKUP.encode(), b"\xff")])
    assert [(content(one["key"]), content(one["value"]), [(content(h["name"]), content(h["value"])) for h in one["headers"]])
            for one in records] == [
        (b"\0\xff", f'{{"id": {LARGE}, "x": 1.0}}'.encode(), [(b"a", b"1"), (b"a", None)]), hostile, hostile,
        (b"long", long, []), (b"", None, []), (None, b"", [])]
    expect(console.main.locator("img, script")).to_have_count(0)


def test_records_are_paged_searched_and_followed(site, console):
    console.open("topic", name="orders")
    rows, form = console.main.locator("tbody tr"), console.main.locator("form")
    expect(rows).to_have_count(50)
    console.click("Load more")
    expect(rows).to_have_count(100)
    form.get_by_text("Options").click()
    console.fill({"search": "^order-11[78]$", "match": "regex", "in": "key"}, form)
    expect(rows).to_contain_text(["order-118", "order-117"])
    console.page.reload()
    expect(rows).to_have_count(2)
    console.open("topic", name="orders", search="(", match="regex")
    console.sees("regex")
    console.forgive("400")
    console.open("topic", name="orders", at=118, **{"from": "offset"})
    expect(rows).to_contain_text(["order-118", "order-119"])

    site.topic("tail", [{"value": "old"}])
    console.open("topic", name="tail")
    console.click("Follow live")
    console.sees("Waiting for records")
    assert site.kcat("-P", "-t", "tail", input="new\n").returncode == 0
    expect(rows).to_contain_text(["new"])
    console.click("Pause")
    assert site.kcat("-P", "-t", "tail", input="newer\n").returncode == 0
    console.click("Resume")
    expect(rows).to_contain_text(["newer", "new"])


def test_groups_with_odd_names_are_opened_reset_and_deleted(site, console):
    for group in ODD_GROUPS:
        site.commit(group, offset=20)
    for group in ODD_GROUPS:
        console.open("groups")
        console.main.get_by_role("link", name=group, exact=True).click()
        expect(console.main.locator("h1")).to_have_text(group)
        expect(console.row("orders")).to_contain_text("100")
    console.click("Reset offsets")
    console.fill({"to": "shift", "shift": "-5"})
    console.submit()
    expect(console.dialog.locator("tbody td")).to_have_text(["orders-0", "20", "15", "105"])
    assert site.api("GET", "group", id=MARKUP)["offsets"][0]["committed"] == "20"
    console.complete("Reset")
    expect(console.row("orders")).to_contain_text("105")
    console.choose("Delete offsets")
    console.complete("Deleted")
    console.open("group", id="..")
    console.choose("Delete group")
    console.complete("Deleted")
    assert site.api("GET", "group", id="..") == 404
    console.forgive("404")


def test_a_share_group_is_shown_reset_and_deleted(site, console):
    offsets = [{"topic": "orders", "partition": 0, "offset": "20"}]
    wait_until(lambda: site.api("POST", "group/offsets", {"offsets": offsets, "share": True}, id="queue") is None, 30, "the group exists")
    console.open("group", id="queue")
    console.sees("Share group", "Start offset", "In flight")
    expect(console.row("orders")).to_contain_text("100")
    console.click("Reset offsets")
    console.complete("Reset", preview="105", to="shift", shift="-5")
    expect(console.row("orders")).to_contain_text("105")
    console.choose("Delete offsets")
    console.complete("Deleted")
    console.choose("Delete group")
    console.complete("Deleted")
    console.forgive("404")


def test_a_streams_group_shows_its_tasks_its_topology_and_why_it_is_not_ready(site, console):
    group = site.api("GET", "group", id="billing")
    tasks = {"process_id": MARKUP, "active": [{"subtopology": MARKUP, "partition": 3}], "standby": []}
    group |= {"type": "streams", "state": "NotReady", "not_ready": f"The source topics {MARKUP} are missing.",
              "members": [{"id": "m", "instance_id": None, "client_id": "thread", "host": "/::1", "assignment": [], "tasks": tasks}],
              "topology": [{"id": MARKUP, "source_topics": ["orders"], "repartition_sources": [], "repartition_sinks": [], "changelogs": ["sums"]}]}
    url = re.compile(r"/apus/v1/group\?")
    console.page.route(url, lambda route: route.fulfill(json=group))
    try:
        console.open("group", id="billing", tab="members")
        console.sees("Streams group", group["not_ready"])
        expect(console.row("thread")).to_contain_text(f"{MARKUP}_3")
        console.main.get_by_role("link", name="Topology").click()
        expect(console.row("sums")).to_contain_text(MARKUP)
    finally:
        console.page.unroute(url)


def test_members_rebalances_clients_and_transactions(site, console):
    consumer = Consumer(site.settings("admin") | {"group.id": "live", "client.id": MARKUP})
    consumer.subscribe(["orders"])
    wait_until(lambda: consumer.poll(0.05) or consumer.assignment(), 20, "the consumer has joined")
    console.open("group", id="live", tab="members")
    expect(console.row(MARKUP)).to_contain_text("orders 0")
    console.open("group", id="live", tab="rebalances")
    console.sees("joined")
    console.open("clients", search="<img")
    console.row(MARKUP).first.get_by_role("button").click()
    expect(console.dialog).to_contain_text("User:admin")
    consumer.close()

    site.topic("open")
    producer = Producer(site.settings("admin") | {"transactional.id": MARKUP})
    producer.init_transactions(60)
    producer.begin_transaction()
    producer.produce("open", "pending")
    assert producer.flush(60) == 0
    console.open("transactions")
    console.row(MARKUP).click()
    console.main.get_by_role("link", name="Producers").click()
    console.click("Abort")
    console.complete("Aborted")
    expect(console.main.get_by_role("button", name="Abort")).to_have_count(0)


def test_a_user_gets_access_and_sees_only_that(site, console, new_tab):
    console.open("access")
    console.click("Add user")
    console.fill({"name": "erin", "password": "pässword: 1"})
    expect(console.dialog.locator(".curl")).not_to_contain_text("pässword")
    console.complete("Set the password")
    console.sees("erin")
    console.open("access", tab="explain")
    console.fill({"principal": "erin", "resource_name": "orders"}, console.main)
    console.click("Explain")
    console.sees("Denied.")
    console.click("Add an ACL that allows it")
    console.complete("Added")
    console.sees("Allowed.", "The ACL that decides")

    erin = new_tab(site.url)
    erin.log_in("erin", "wrong")
    expect(erin.page.get_by_role("alert")).to_be_visible()
    erin.check_accessibility()
    erin.log_in("erin", "pässword: 1")
    erin.open("topics")
    expect(erin.main.locator("tbody tr")).to_contain_text(["orders"])
    expect(erin.main.locator("tbody tr")).to_have_count(1)
    for path, query in [("clients", {}), ("findings", {}), ("group", {"id": "billing"}), ("topic", {"name": "secret"})]:
        erin.open(path, **query)
        erin.sees("Access denied", "User:erin")
    erin.open("topic", name="orders")
    erin.sees("order-119")
    expect(erin.main.get_by_label("More actions")).to_have_count(0)

    console.click("Delete this ACL of User:erin")
    console.complete("Deleted")
    console.open("access")
    console.click("Change the password of erin")
    console.complete("Set the password", password="another")
    expect(erin.dialog.locator("h1")).to_have_text("Log in to Apus")
    erin.log_in("erin", "another")
    expect(erin.dialog).to_have_count(0)
    token = erin.token
    erin.page.get_by_label("Log out").click()
    expect(erin.page.locator("h1")).to_have_text("Log in to Apus")
    assert erin.context.request.get(f"{site.url}/apus/v1/session", headers={"Authorization": f"Bearer {token}"}).status == 401
    assert erin.context.cookies() == []
    erin.forgive("401|403")
    console.click("Delete erin")
    console.complete("Deleted")


@pytest.mark.long
def test_a_ready_made_role_is_added_explained_changed_and_deleted(site, console):
    console.open("access", tab="roles")
    console.click("Add developer")
    console.complete("Saved", name="till", prefix="till.", members=f"sso:ann\nGroup:cn=ops, o=a\nGroup:{MARKUP}")
    console.sees("User:sso:ann", MARKUP)
    question = {"tab": "explain", "principal": "bob", "operation": "WRITE", "resource_type": "TOPIC", "resource_name": "till.a"}
    console.open("access", **question)
    console.sees("Denied.")
    console.fill({"groups": "sales\ncn=ops, o=a"}, console.main)
    console.click("Explain")
    console.sees("Allowed.", "Roles: till", "Role:till")

    console.open("access", tab="roles")
    console.click("Change the members of till")
    console.complete("Saved", members="User:sso:ann\nbob")
    expect(console.row("till").locator("td").nth(1)).to_have_text("User:bob, User:sso:ann")
    console.click("Delete till")
    console.complete("Deleted")
    console.sees("No roles")
    assert site.api("GET", "acls", search="Role:till")["data"] == []


@pytest.mark.long
def test_a_deletion_shows_the_spaces_around_a_name(console):
    console.open("access")
    console.click("Add user")
    console.complete("Set the password", name="fay ", password="secret")
    console.row("fay").get_by_role("button", name="Delete").click()
    expect(console.dialog).to_contain_text('Delete "fay "')
    console.complete("Deleted")


@pytest.mark.long
def test_tokens_and_address_lists(console):
    console.open("access", tab="tokens")
    console.click("Create token")
    console.complete("Created", owner="alice")
    expect(console.dialog).to_contain_text("Copy the password now")
    console.page.keyboard.press("Escape")
    console.click("Renew this token")
    console.complete("Renewed")
    console.click("Expire this token")
    console.complete("expired")
    console.sees("No tokens")

    console.open("access", tab="addresses")
    console.click("Add lists")
    console.complete("Saved", name="frank", allow="10.0.0.0/8")
    console.click("Edit the lists of Account frank")
    console.complete("Saved", allow="")
    console.sees("No address lists")


@pytest.mark.long
def test_zones_directories_moves_and_the_balancer(site, console):
    zone = console.main.locator(".zone", has_text="zone-2")
    console.open("brokers")
    zone.get_by_role("button", name="Drain").click()
    console.complete("Draining")
    zone.get_by_role("button", name="Restore").click()
    console.complete("Restored")
    console.click("Configure")
    console.complete("Configured", rate="5000000")
    console.sees("5 MB/s")

    site.topic("moving", [{"value": b"x" * 900_000}] * 6, replicas=1)
    console.open("topic", name="moving", tab="partitions")
    console.choose("Reassign partitions")
    console.complete("Started", preview="Will be", replicas="2", throttle="1024")
    console.open("brokers")
    expect(console.row("moving-0")).to_contain_text("joining")
    console.click("Cancel all")
    console.complete("Cancelled 1 move")
    console.sees("No replica is moving")

    console.open("broker", id=2)
    console.click("Cordon")
    console.complete("Cordoned")
    console.click("Uncordon")
    console.complete("Uncordoned")


@pytest.mark.long
def test_alerts_throughput_and_reports(site, console):
    class Receiver(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            self.rfile.read(int(self.headers["Content-Length"]))
            self.send_response(204)
            self.end_headers()

    with http.server.ThreadingHTTPServer(("127.0.0.1", site.receiver_port), Receiver) as server:
        threading.Thread(target=server.serve_forever, args=[0.02], daemon=True).start()
        console.open("alerts", tab="receivers")
        console.click("Add receiver")
        console.complete("Added", name="hook", format="slack", url=f"http://127.0.0.1:{site.receiver_port}/hook")
        console.click("Test hook")
        console.complete("has accepted")
        console.click("Delete hook")
        console.complete("Deleted")
        server.shutdown()

    console.open("group", id="billing")
    console.choose("Add an alert rule")
    console.complete("Added", warns="tell no one", name="behind", threshold="10", seconds="0")
    console.open("alerts")
    console.click("Silence")
    console.complete("Added", comment=MARKUP)
    console.sees("Silenced", "billing")
    console.open("alerts", tab="silences")
    console.sees(MARKUP)
    console.click("End this silence")
    console.complete("Ended")
    console.open("alerts", tab="rules")
    console.click("Delete behind")
    console.complete("Deleted")
    console.click("Add rule")
    console.complete("Added", warns="tell no one", name="stuck", group="billing", measure="stalled", stalled="2min")
    console.sees("Stalled for 2 min", "Tells no one")
    assert [(rule["threshold"], rule["for_seconds"]) for rule in site.api("GET", "alerts/rules")["data"]] == [("120", 0)]
    assert site.api("DELETE", "alerts/rules", name="stuck") is None
    console.click("Add rule")
    console.complete("Added", warns="tell no one", name="quiet", topic="orders", measure="silent", silent="2min")
    console.sees("No records for 2 min")
    assert site.api("DELETE", "alerts/rules", name="quiet") is None

    console.open("throughput")
    console.click("Set throughput")
    console.complete("Set", edition="standard", produce_reserved="60")
    console.sees("60 MB/s", "120 MB/s")
    console.click("Add schedule")
    console.complete("Added", name="night", at="02:30", produce="100")
    console.click("Delete night")
    console.complete("Deleted")
    console.click("Set throughput")
    console.complete("Set", edition="none", produce_reserved="none", fetch_reserved="1.5")
    limits = site.api("GET", "throughput")
    assert [limits["edition"], limits["produce"]["reserved"], limits["fetch"]["reserved"]] == [None, None, "1500000"]

    console.open("usage", days="last-month")
    console.sees("No usage in this period")
    hour = {"start": "2020-01-15T10:00:00Z", "complete": False, "elastic_bytes_in": None, "elastic_bytes_out": None}
    console.page.route("**/apus/v1/usage?*", lambda route: route.fulfill(json=site.api("GET", "usage") | {"hours": [hour]}))
    console.open("usage", days="month")
    console.sees("The totals may be too low", "2020-01-15")
    console.page.unroute("**/apus/v1/usage?*")

    for path, query, button, beginning in [
        ("usage", {}, "CSV", "bytes_in"), ("report", {"date": "today"}, "Download", "<html"), ("api", {}, "OpenAPI", "openapi")]:
        console.open(path, **query)
        with console.page.expect_download() as file:
            console.click(button)
        assert beginning in pathlib.Path(file.value.path()).read_text()[:200]


def test_the_keyboard_reaches_pages_rows_and_names(console):
    keyboard, title = console.page.keyboard, console.main.locator("h1")
    keyboard.type("gt")
    expect(title).to_have_text("Topics")
    keyboard.type("/orde")
    expect(console.main.locator("tbody tr")).to_have_count(1)
    expect(console.page).to_have_url(re.compile("search=orde$"))
    console.main.focus()
    keyboard.type("j")
    keyboard.press("Enter")
    expect(title).to_have_text("orders")
    keyboard.press("Control+k")
    console.check_accessibility()
    keyboard.type("billi")
    keyboard.press("Enter")
    expect(title).to_have_text("billing")
    keyboard.type("?")
    expect(console.dialog).to_contain_text("Next row")
    console.open("api", search="POST /apus/v1/topics")
    console.main.locator("summary").first.click()
    console.sees("curl -X POST", "replication_factor")


def test_a_page_shows_that_it_loads_and_that_it_has_failed(console):
    held = []
    console.page.route("**/apus/v1/quorum", lambda route: held.append(route))
    console.page.keyboard.type("gq")
    expect(console.main.get_by_role("status", name="Loading").first).to_be_visible()
    wait_until(lambda: console.page.evaluate("0") or held, 10, "the page asks")
    held.pop().fulfill(status=502, body="<h1>Bad gateway</h1>")
    console.sees("This could not be loaded", "does not answer")
    console.page.unroute("**/apus/v1/quorum")
    console.sees("High watermark")
    console.forgive("502")


def config(site, topic, name):
    return next(one["value"] for one in site.api("GET", "configs", type="topic", name=topic)["data"] if one["name"] == name)


def test_configs_take_units_and_a_change_that_deletes_records_asks(site, console):
    site.topic("kept", [{"value": "old", "timestamp": int(time.time() - 2 * 86400) * 1000}] * 2 + [{"value": "new"}])
    console.open("topic", name="kept", tab="configs", search="retention.ms")
    console.click("Edit retention.ms")
    expect(console.dialog.get_by_label("Value")).to_have_value("7d")
    console.fill({"value": "3GB"})
    assert console.dialog.get_by_label("Value").evaluate("field => field.validationMessage").endswith("such as 12h or 3d.")
    console.complete("Changed", warns="older records are deleted", value="3d")
    console.sees("259200000 · 3 d")

    console.click("Edit retention.ms")
    for value, warning in [("3", "kept for only 3 ms.Topic kept has 3 records; with this retention.ms"),
                           ("-0", "older records are deleted"), ("1d", "older records are deleted")]:
        console.fill({"value": value})
        console.submit()
        expect(console.dialog.get_by_role("alert")).to_contain_text(warning)
    console.page.keyboard.press("Enter")
    expect(console.dialog).to_have_count(0)
    assert config(site, "kept", "retention.ms") == "259200000"

    console.click("Set config")
    console.complete("Changed", warns="the oldest records are deleted", name="retention.bytes", value="1GiB")
    assert config(site, "kept", "retention.bytes") == str(2 ** 30)
    console.click("Set config")
    console.complete("Changed", warns="only the newest record of each key stays", name="cleanup.policy", value="compact,delete")


def test_a_reset_and_a_default_of_the_brokers_ask_before_they_delete_records(site, console):
    console.open("topics")
    console.click("Create topic")
    console.complete("Created", name="archive", partitions="1", configs="retention.ms=52w")
    producer = Producer(site.settings("admin"))
    producer.produce("archive", "old", timestamp=int(time.time() - 30 * 86400) * 1000)
    assert producer.flush(60) == 0
    console.open("topic", name="archive", tab="configs")
    console.click("Reset retention.ms")
    console.submit()
    expect(console.dialog.get_by_role("alert")).to_contain_text("archive has 1 record; without retention.ms")
    console.open("brokers", tab="configs")
    console.click("Set config")
    console.fill({"name": "log.retention.ms", "value": "3"})
    console.submit()
    expect(console.dialog.get_by_role("alert")).to_contain_text("orders has 120 records; with this retention.ms")
    expect(console.dialog.get_by_role("alert")).not_to_contain_text("archive")


def test_a_rule_says_that_it_watches_nothing_and_tells_nobody(site, console):
    console.open("alerts", tab="rules")
    console.click("Add rule")
    console.complete("Added", warns="will watch nothing", name="typo", group="biling", threshold="10")
    expect(console.row("typo")).to_contain_text(re.compile("Watches nothing.*Tells no one"))
    expect(console.row("typo")).not_to_contain_text(re.compile("Quiet|default ones"))
    console.check_accessibility()
    assert site.api("DELETE", "alerts/rules", name="typo") is None


def test_a_group_shows_its_alerts_its_lag_over_time_and_a_stuck_partition(site, new_tab):
    site.topic("jobs", [{"value": f"job-{n}", "partition": n % 2} for n in range(10)], partitions=2)

    def commit(partition, offset):
        offsets = [{"topic": "jobs", "partition": partition, "offset": str(offset)}]
        wait_until(lambda: site.api("POST", "group/offsets", {"offsets": offsets}, id="workers") is None, 20, "a commit")

    commit(0, 1)
    commit(1, 1)
    site.api("POST", "alerts/rules", {"name": "backlog", "group": "workers", "measure": "records", "threshold": "1"})
    console = new_tab(site.url)
    console.log_in("admin", SECRETS["admin"])
    console.open("group", id="workers")
    console.sees("Lag over timeRecords8", "rule backlog", "1 firing")
    console.page.clock.set_system_time(time.time() + 10)
    commit(0, 5)
    console.sees("Lag over timeRecords4")
    expect(console.main).not_to_contain_text("is stuck")
    console.page.clock.set_system_time(time.time() + 60)
    console.sees("jobs-1 is stuck")
    console.check_accessibility()
    console.click("Skip the record")
    console.complete("Reset", preview="jobs-1")
    assert [one["committed"] for one in site.api("GET", "group", id="workers")["offsets"]] == ["5", "2"]
    assert site.api("DELETE", "alerts/rules", name="backlog") is None

    # Offset 5 gets an aborted record, 6 its marker, and 7 the record of a transaction that stays open.
    producer = Producer(site.settings("admin") | {"transactional.id": "jobs", "transaction.timeout.ms": 600_000})
    producer.init_transactions(60)
    for value in ("aborted", "poison"):
        producer.begin_transaction()
        producer.produce("jobs", value, partition=0)
        assert producer.flush(60) == 0
        if value == "aborted":
            producer.abort_transaction(60)
    wait_until(lambda: site.api("GET", "group", id="workers")["offsets"][0]["stable_end"] == "7", 20, "the abort is complete")
    commit(0, 6)
    commit(1, 0)
    console.sees("Lag over timeRecords6")
    commit(1, 5)
    console.sees("Lag over timeRecords1")
    console.page.clock.set_system_time(time.time() + 120)
    console.sees("jobs-0 has an open transaction")
    expect(console.main).not_to_contain_text("Skip the record")
    producer.commit_transaction(60)
    console.click("Skip the record")
    console.complete("Reset", preview="jobs-0")
    assert [one["committed"] for one in site.api("GET", "group", id="workers")["offsets"]] == ["8", "5"]


def test_times_name_their_zone_and_a_link_means_the_same_instant_everywhere(site, new_tab):
    noon = int(time.time()) // 86400 * 86400 - 43200
    day = time.strftime("%Y-%m-%d", time.gmtime(noon))
    site.topic("timed", [{"value": value, "timestamp": (noon + shift) * 1000} for value, shift in [("early", -60), ("late", 0)]])
    india = new_tab(site.url, timezone_id="Asia/Kolkata")
    india.log_in("admin", SECRETS["admin"])
    india.open("topic", name="timed")
    india.fill({"from": "time", "since": f"{day}T17:30"}, india.main)
    india.click("Search")
    expect(india.main.locator("tbody tr")).to_contain_text([f"{day} 17:30:00 UTC+5:30"])
    expect(india.main.locator("tbody tr")).to_have_count(1)

    peru = new_tab(india.page.url, timezone_id="America/Lima")
    peru.log_in("admin", SECRETS["admin"])
    expect(peru.main.locator("tbody td:first-child")).to_have_text([f"{day} 07:00:00 UTC-5"])
    expect(peru.main.get_by_label("Time (America/Lima)")).to_have_value(re.compile(f"{day}T07:00"))
    peru.page.get_by_title("Show times in UTC").click()
    expect(peru.main.locator("tbody td:first-child")).to_have_text([f"{day} 12:00:00 UTC"])
    expect(peru.main.get_by_label("Time (UTC)")).to_have_value(re.compile(f"{day}T12:00"))


def test_a_link_into_an_hour_that_occurs_twice_keeps_its_instant(site, new_tab):
    berlin = new_tab(site.url, timezone_id="Europe/Berlin")
    berlin.log_in("admin", SECRETS["admin"])
    berlin.open("topic", name="orders", since="2025-10-26T01:30:00.000Z", **{"from": "time"})
    berlin.fill({"search": "order"}, berlin.main)
    berlin.click("Search")
    expect(berlin.page).to_have_url(re.compile("(?=.*search=order).*T01(:|%3A)30"))


def test_a_decommission_says_that_the_broker_is_a_voter(console):
    console.open("broker", id=2)
    console.choose("Decommission")
    console.submit()
    expect(console.dialog.get_by_role("alert")).to_contain_text("Node 2 is also a voter of the metadata quorum, which needs 2 of its 3")


def test_one_dialog_gives_a_user_a_prefix_and_the_user_is_offered_only_that(site, console, new_tab):
    console.open("access")
    console.click("Add user")
    console.complete("granted access", name="shop", password="secret", role="producer consumer", topic="shop.*")
    acls = site.api("GET", "acls", principal="User:shop")["data"]
    assert sorted((acl["resource_type"], acl["operation"]) for acl in acls) == [
        ("GROUP", "READ"), ("TOPIC", "CREATE"), ("TOPIC", "DESCRIBE"), ("TOPIC", "READ"), ("TOPIC", "WRITE")]
    assert {(acl["resource_name"], acl["pattern_type"]) for acl in acls} == {("shop.", "PREFIXED")}
    console.click("Grant access to shop")
    console.complete("Granted", role="consumer", pattern="LITERAL", topic="orders", group="billing")

    shop = new_tab(site.url)
    shop.log_in("shop", "secret")
    shop.open("topics")
    shop.click("Create topic")
    shop.complete("denied", name="other")
    expect(shop.dialog.get_by_role("alert")).not_to_contain_text(RAW_NAME)
    shop.complete("Created", name="shop.carts")
    shop.click("Produce")
    shop.complete("Wrote offset 0", value="cart")
    expect(shop.page.locator(".sidebar nav")).not_to_contain_text("Quorum")
    offered = set()
    for path, query, _ in PAGES:
        shop.open(path, **query)
        if path != "api":
            expect(shop.main).not_to_contain_text(RAW_NAME)
            offered |= set(shop.main.locator("button:is(.button, .icon-button), .menu button").evaluate_all(
                "all => all.map(one => one.title || one.textContent)"))
    reads = {"Search", "Read again", "Show the curl command", "Download these records", "Export all", "Follow live", "Load more", "CSV"}
    assert offered - reads == {"Create topic", "Reset offsets", "Add an alert rule", "Add rule", "Add silence", "Create token",
                               "Register schema"}
    shop.forgive("403")


def test_tabs_share_a_login_and_an_ended_session_keeps_the_open_form(site, new_tab):
    first = new_tab(site.url)
    first.log_in("admin", SECRETS["admin"])
    first.open("topics")
    second = new_tab(f"{site.url}/#/groups", beside=first)
    second.sees("billing")

    first.click("Create topic")
    first.fill({"name": "half-typed"})
    token = first.token
    assert first.context.request.delete(f"{site.url}/apus/v1/session", headers={"Authorization": f"Bearer {token}"}).ok
    for tab in (first, second):
        expect(tab.page.locator("dialog.cover")).to_contain_text("Your session has ended")
    first.log_in("admin", SECRETS["admin"])
    for tab in (first, second):
        expect(tab.page.locator("dialog.cover")).to_have_count(0)
        tab.forgive("401")
    first.complete("Created half-typed")
    assert token not in first.page.evaluate("JSON.stringify(localStorage)")
    first.page.get_by_label("Log out").click()
    expect(second.page.locator("h1")).to_have_text("Log in to Apus")


def test_a_tail_holds_no_connection_and_shows_the_end_of_a_burst(site, console):
    site.topic("burst")
    asked = []

    def note(request):
        asked.append(request.url)

    console.page.on("request", note)
    console.open("topic", name="burst", **{"from": "tail"})
    console.sees("Waiting for records")
    for first, last in [(0, 249), (250, 1249)]:
        console.click("Pause")
        assert site.kcat("-P", "-t", "burst", input="".join(f"{n}\n" for n in range(first, last + 1))).returncode == 0
        console.click("Resume")
        expect(console.main.locator("tbody td.wide")).to_have_text([str(n) for n in range(last, last - 200, -1)])
    console.page.remove_listener("request", note)
    assert [url for url in asked if "wait_ms" in url] == []


def test_a_tail_shows_the_end_of_a_burst_with_older_timestamps(site, console):
    site.topic("replayed", [{"value": "recent", "partition": 0}] * 300, partitions=2)
    console.open("topic", name="replayed", **{"from": "tail"})
    console.sees("Waiting for records")
    earlier = int(time.time() - 3600) * 1000
    for first, last in [(0, 249), (250, 1249)]:
        console.click("Pause")
        produce(site.settings("admin"), "replayed", [{"value": str(n), "partition": 1, "timestamp": earlier} for n in range(first, last + 1)])
        console.click("Resume")
        expect(console.main.locator("tbody td.wide")).to_have_text([str(n) for n in range(last, last - 200, -1)])


def test_a_loss_report_is_shown_with_exact_offsets_and_its_groups_as_text(console):
    lost = {"first_offset": "2", "end_offset": str(LARGE + 1)}
    replica = {"broker": 1, "answered": False, "returned": True, "last_epoch": 0, "end_offset": "5", "high_watermark": "5",
               "set_aside": lost}
    report = {"topic": "orders", "partition": 0, "time": "2030-01-01T00:00:00Z", "trigger": "request", "leader": 2,
              "loss": "certain", "certainly_lost": lost, "possibly_lost": {"first_offset": "7", "end_offset": None},
              "first_record_at": None, "replicas": [replica], "waiting_for": [3], "cut_producers": ["41"],
              "groups": [{"group": MARKUP, "offset": "5"}], "groups_complete": True}
    console.page.route("**/apus/v1/losses", lambda route: route.fulfill(json={"data": [report]}))
    console.open("losses")
    console.sees("Records lost", f"offsets from 2 to {LARGE:,}", "offsets from 7 on", "no answer; has returned", MARKUP)
    console.page.unroute("**/apus/v1/losses")


def test_findings_that_are_pending_or_recovering_are_shown_as_such(console):
    answer = {"inspector": 0, "inspected_at": "2030-01-01T00:00:00Z", "not_inspected": [], "data": [],
              "pending": [{"check": "broker", "subject": "broker 2", "value": "It does not answer."}]}
    console.page.route("**/apus/v1/findings", lambda route: route.fulfill(json=answer))
    for path in ("", "findings"):
        console.open(path)
        console.sees("Pending", "It does not answer.")
        expect(console.main).not_to_contain_text("All checks have passed")
    answer["data"] = [{"check": "broker", "subject": "broker 1", "severity": "critical", "state": "firing", "recovering": True,
                       "value": "It was down.", "consequences": [], "since": "2030-01-01T00:00:00Z", "rule": None}]
    answer["data"] += [answer["data"][0] | {"recovering": False, "foreign": True}]
    console.sees("Recovering")
    expect(console.main).not_to_contain_text("Critical")
    console.page.unroute("**/apus/v1/findings")
