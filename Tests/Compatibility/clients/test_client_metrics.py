"""Real clients push their metrics (KIP-714), which /metrics, the API and the console show."""

import json
import pathlib
import shutil
import subprocess
import tempfile

import pytest
from browser import Console, call, chromium, expect
from client_releases import JavaClient
from cluster import Cluster, create_topic, free_port, java, kafka_tool, wait_until
from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewTopic
from interfaces import printed
from messages import Connection
from subscriptions import CLIENT_METRICS, alter, await_advertised, subscribed
from tools import PROMTOOL, needs, needs_java_clients, needs_kafka

EVERYTHING = {"metrics": "*", "interval.ms": "300"}
MARKUP = '<img src=x onerror="alert(1)">\\"} 1\napus_forged 1'


@pytest.fixture(scope="module")
def site(apus):
    folder, port = pathlib.Path(tempfile.mkdtemp(prefix="apus-client-metrics-")), free_port()
    cluster = Cluster(apus, folder, port, extra=lambda node: [
        f"apus.http.listener=127.0.0.1:{port + 250 + node}", "offsets.topic.num.partitions=1", "group.initial.rebalance.delay.ms=0",
        f"apus.management.listeners=PLAINTEXT://127.0.0.1:{port + 150 + node}"])
    cluster.url = f"http://127.0.0.1:{port + 150}"
    with cluster.running():
        yield cluster
    shutil.rmtree(folder)


def pushing(site, text):
    return call(site.url, "GET", "client-metrics", search=text)["data"]


def values(site, instance):
    """The series of a client by name, without the common prefix. Of several with one name, the last."""
    answer = call(site.url, "GET", f"client-metrics/{instance}")
    found = [] if answer == 404 else [series for entry in answer["data"] for series in entry["metrics"]]
    return {series["name"].removeprefix("org.apache.kafka."): series for series in found}


def pushed(site, client_id):
    """A producer of librdkafka, and its entry in the API after its first push."""
    producer = Producer({"bootstrap.servers": site.plain, "client.id": client_id})
    producer.list_topics(timeout=30)
    return producer, wait_until(lambda: pushing(site, client_id[:8]), 20, "the producer has pushed", 0.1)[0]


def test_confluent_kafka_pushes_what_is_subscribed_and_follows_a_change(site):
    with subscribed(site, "c", {"metrics": "org.apache.kafka.producer.connection.", "interval.ms": "300", "match": "client_id=push-.*"}):
        other = Producer({"bootstrap.servers": site.plain, "client.id": "other"})
        other.list_topics(timeout=30)
        producer, entry = pushed(site, "push-1")
        assert (entry["software_name"], entry["principal"], entry["dropped_points"]) == ("confluent-kafka-python", "User:ANONYMOUS", 0)
        series = values(site, entry["instance_id"])
        assert {name: one["type"] for name, one in series.items()} == {
            "producer.connection.creation.rate": "gauge", "producer.connection.creation.total": "counter"}
        assert series["producer.connection.creation.total"]["value"] >= 1
        assert (f'apus_client_cumulative_total{{client_id="push-1",client_instance_id="{entry["instance_id"]}",'
                'name="org.apache.kafka.producer.connection.creation.total",principal="User:ANONYMOUS"} ') in site.scrape(entry["broker"])

        assert alter(site.port, "c", {"metrics": "org.apache.kafka.producer.node."}) == 0
        wait_until(lambda: "producer.node.request.latency.avg" in values(site, entry["instance_id"]), 20, "it follows", 0.1)
        assert "node_id" in values(site, entry["instance_id"])["producer.node.request.latency.avg"]["attributes"]
        del producer
        wait_until(lambda: any(one["terminated"] for one in pushing(site, "push-1")), 20, "it has said that it closes", 0.1)
        assert pushing(site, "other") == []
    assert "push-1" not in site.scrape(entry["broker"])
    assert call(site.url, "GET", "client-metrics")["has_subscriptions"] is False


@needs(PROMTOOL)
def test_a_client_id_stays_text_for_prometheus(site):
    with subscribed(site, "all", EVERYTHING):
        _producer, entry = pushed(site, MARKUP)
        text = site.scrape(entry["broker"])
    assert "apus_client_value{" in text and "\napus_forged" not in text
    checked = subprocess.run(["promtool", "check", "metrics"], input=text, capture_output=True, text=True, check=False)
    assert "parsing error" not in checked.stderr and "apus_client" not in checked.stderr, checked.stderr


@pytest.mark.long
def test_the_console_shows_the_metrics_of_a_client_as_text(site):
    with subscribed(site, "all", EVERYTHING), chromium() as browser:
        _producer, _ = pushed(site, MARKUP)
        console = Console(browser, site.url)
        console.open("clients", tab="metrics")
        console.check_accessibility()
        console.row("<img src=x").get_by_role("button").click()
        expect(console.page.get_by_role("dialog")).to_contain_text("producer.connection.creation.total")
        console.check_accessibility()
        console.check_log()


@needs_java_clients
@pytest.mark.parametrize("release", ["4.4.0", pytest.param("3.9.2", marks=pytest.mark.long)])
def test_java_clients_push_all_their_metrics(site, release, tmp_path):
    client, topic = JavaClient(release, tmp_path, ["Pushes"]), f"java-{release}"
    create_topic(AdminClient(site.settings()), NewTopic(topic, 1, 3))
    with subscribed(site, "all", EVERYTHING):
        producer, consumer = java(client.classes, "Pushes", "start", site.plain, topic).split()

        def has_seven(instance, name):
            java(client.classes, "Pushes", "poll")
            return values(site, instance).get(name, {}).get("value") == 7

        try:
            wait_until(lambda: has_seven(producer, "producer.record.send.total"), 30, "the producer has pushed its total")
            wait_until(lambda: has_seven(consumer, "consumer.fetch.manager.records.consumed.total"), 30, "the consumer too")
            assert values(site, consumer)["consumer.coordinator.assigned.partitions"]["attributes"]["group_id"] == topic
            assert {entry["dropped_points"] for entry in pushing(site, topic)} == {0}
        finally:
            java(client.classes, "Pushes", "close")


@needs_kafka
def test_kafkas_tools_create_describe_list_and_delete_a_subscription(site):
    def tool(*arguments):
        return kafka_tool("client-metrics", "--bootstrap-server", site.plain, *arguments)

    await_advertised(site, False)
    tool("--alter", "--name", "first", "--metrics", "a.,b.", "--interval", "1000", "--match", "client_id=x.*")
    await_advertised(site)
    assert tool("--list").split() == ["first"]
    assert {"metrics=a.,b.", "interval.ms=1000", "match=client_id=x.*"} <= set(tool("--describe", "--name", "first").split())
    described = kafka_tool("configs", "--bootstrap-server", site.plain, "--describe", "--entity-type", "client-metrics")
    assert "DYNAMIC_CLIENT_METRICS_CONFIG:interval.ms=1000" in described
    tool("--delete", "--name", "first")
    await_advertised(site, False)
    assert tool("--list").split() == []


def test_the_configs_command_manages_subscriptions(site, apus):
    printed(apus, "configs", "set", "-b", site.plain, "--client-metrics", "own", "interval.ms=30s", "match=client_id=orders-.*")
    await_advertised(site)
    [entity] = json.loads(printed(apus, "configs", "describe", "-b", site.plain, "--entity-type", "client-metrics", "--json"))
    assert (entity["entityName"], {config["name"]: config["value"] for config in entity["configs"]}) == (
        "own", {"interval.ms": "30000", "match": "client_id=orders-.*"})
    printed(apus, "configs", "delete", "-b", site.plain, "--client-metrics", "own", "metrics", "interval.ms", "match")
    await_advertised(site, False)


def test_a_pattern_may_have_equals_signs(site):
    """Kafka 4.3.1 refuses these."""
    for pattern in ("a=b", "(?=a).*", ""):
        assert alter(site.port, "equals", {"match": f"client_id={pattern}"}) == 0
    assert alter(site.port, "equals", {"match": None}) == 0


CHANGES = [
    *({"interval.ms": value} for value in ["99", "100", " 200 ", "3600000", "3600001", "-1", "x", "", "9999999999"]),
    *({"metrics": value} for value in ["", "*", "a, b", "a,a", "a,,b", "*,a"]),
    *({"match": value} for value in [
        "", "client_id", "=a", "client_id=a=", " client_id = a ", "host=a", "client_id=(",
        "client_id=a,client_id=b", "client_id=a,client_id=a", "client_id=a{1,2}", "client_source_port=\\d+,client_instance_id=.*"]),
    {"unknown": "1"}, {"unknown": None}, {"metrics": None}]


@needs_kafka
@pytest.mark.long
def test_subscriptions_are_validated_described_and_listed_as_in_kafka(sides):
    def outcome(side, name, change):
        error = alter(side.port, name, change)

        def described():
            with Connection(side.port) as connection:
                [result] = connection.ask("DescribeConfigs", 4, IncludeSynonyms=True, Resources=[
                    {"ResourceType": CLIENT_METRICS, "ResourceName": name, "ConfigurationKeys": None}])["Results"]
            return result["ErrorCode"], {config["Name"]: config | {"Documentation": None} for config in result["Configs"]}

        if error == 0 and None not in change.values():
            wait_until(lambda: any(config["ConfigSource"] == 7 for config in described()[1].values()), 20, "the broker shows the change")
        return error, described()

    def listed(side):
        with Connection(side.port) as connection:
            return sorted(entry["ResourceName"] for entry in connection.ask("ListConfigResources", 0)["ConfigResources"])

    cases = [("", {"metrics": "*"}), *((f"s{index}", change) for index, change in enumerate(CHANGES))]
    outcomes = [(case, *(outcome(side, *case) for side in sides)) for case in cases]
    different = [f"\n{case}\nKafka {kafka}\nApus  {apus}" for case, kafka, apus in outcomes if kafka != apus]
    assert not different, "".join(different)
    assert listed(sides[0]) == listed(sides[1])
