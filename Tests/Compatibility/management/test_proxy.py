"""The API and the console behind a reverse proxy that ends TLS and adds a path prefix."""

import json
import ssl
import urllib.request

import pytest
from browser import Console, call, chromium
from cluster import PATIENCE, free_port
from proxy import HOSTS, PREFIX, nginx
from single_node import SingleNode, serving


class Site:
    def __init__(self, url, direct, folder):
        self.url, self.direct = url, direct
        self.context = ssl.create_default_context(cafile=folder / "proxy.pem")
        self.v3 = f"{url}/v3/clusters/{call(direct, 'GET', '/v3/clusters')['data'][0]['cluster_id']}"

    def lines(self, url, body=None, **headers):
        request = urllib.request.Request(url, body and body.encode(), {"Content-Type": "application/json"} | headers)
        with urllib.request.urlopen(request, context=self.context, timeout=15 * PATIENCE) as response:
            return [json.loads(line) for line in response.read().splitlines()]

    def topic(self, name):
        return self.lines(f"{self.v3}/topics", json.dumps({"topic_name": name}))[0]["metadata"]["self"]

    def end(self, name):
        return self.lines(f"{self.v3}/topics/{name}/partitions/0/offset")[0]["latest_offset"]


@pytest.fixture(scope="module")
def site(apus, tmp_path_factory):
    folder, port = tmp_path_factory.mktemp("proxy"), free_port()
    node = SingleNode(apus, folder, port, [
        f"apus.management.listeners=PLAINTEXT://127.0.0.1:{port + 2}", HOSTS, "offsets.topic.replication.factor=1",
        "offsets.topic.num.partitions=1", "default.replication.factor=1", "min.insync.replicas=1"])
    with serving(node), nginx(folder, port + 2) as url:
        yield Site(url, f"http://127.0.0.1:{port + 2}", folder)


def test_links_lead_through_the_proxy(site):
    link = site.topic("-")
    assert link == f"{site.v3}/topics/%2D"
    assert site.lines(f"{link}/configs")[0]["metadata"]["self"] == f"{link}/configs"
    assert site.lines(f"{site.url}/apus/v1/openapi.json")[0]["servers"] == [{"url": PREFIX}]


def test_a_url_may_be_as_long_as_without_the_proxy(site):
    assert site.lines(f"{site.v3}?ignored={'x' * 15_000}") == site.lines(site.v3)


@pytest.mark.parametrize(("given", "taken"), [("/a/", "/a"), ("//other.example", "/other.example"), ('/a"b', ""), ("/a?b", "")])
def test_a_prefix_changes_only_the_path_of_links(site, given, taken):
    [listing] = site.lines(f"{site.direct}/v3/clusters", **{"X-Forwarded-Prefix": given})
    assert listing["metadata"]["self"] == f"{site.direct}{taken}/v3/clusters"


@pytest.mark.parametrize("count", [7000, pytest.param(70_000, marks=pytest.mark.long)])
def test_a_long_stream_is_stored_whole(site, count):
    site.topic(f"t{count}")
    receipts = site.lines(f"{site.v3}/topics/t{count}/records", json.dumps({"value": {"type": "STRING", "data": "x" * 1000}}) * count)
    assert ([receipt["offset"] for receipt in receipts], site.end(f"t{count}")) == (list(range(count)), count)


@pytest.mark.long
def test_a_stream_with_too_many_receipts_says_where_it_has_ended(site):
    name = "n" * 249
    site.topic(name)
    codes = [receipt["error_code"] for receipt in site.lines(f"{site.v3}/topics/{name}/records", ("{}" + " " * 100) * 800_000)]
    assert (set(codes[:-1]), codes[-1], len(codes) - 1) == ({200}, 413, site.end(name))


def test_the_console_reads_and_changes(site):
    with chromium() as browser:
        console = Console(browser, f"{site.url}/")
        console.open("topics")
        console.click("Create topic")
        console.complete("orders", name="orders")
        site.lines(f"{site.v3}/topics/orders/records", '{"value": {"type": "STRING", "data": "through the proxy"}}')
        console.open("api")
        console.sees("/apus/v1/topics")
        console.open("topic", name="orders")
        console.sees("through the proxy")
        console.check_log()
