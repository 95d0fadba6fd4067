"""Client quotas with real clients and Kafka's own tool."""

import select
import subprocess
import uuid

import confluent_kafka
import pytest
from confluent_kafka.admin import AdminClient, NewTopic

from cluster import create_topic, free_port, kafka_tool, wait_until
from command_line import Shell
from records import consume
from single_node import SingleNode, serving
from tools import needs_kafka
from wire import MetadataRequest, Wire

# The quota applies to the last ten seconds, so ten times the rate can be used at once.
RATE = 20_000
VALUE = bytes(60_000)


@pytest.fixture
def client(cluster, apus):
    """A client id with quotas, which is also the name of a topic with one partition."""
    name = f"quota-{uuid.uuid4().hex[:8]}"
    admin = AdminClient({"bootstrap.servers": cluster.plain})
    create_topic(admin, NewTopic(name, 1, 3))

    def quotas(*arguments):
        command = [apus, "quotas", *arguments, "--bootstrap-server", cluster.plain]
        return subprocess.run(command, check=True, capture_output=True, text=True).stdout

    quotas("set", "--client", name, f"producer_byte_rate={RATE}", f"consumer_byte_rate={RATE}")
    wait_until(lambda: name in quotas("list"), 10, "the quota is known")
    yield name
    quotas("remove", "--client", name, "producer_byte_rate", "consumer_byte_rate")
    wait_until(lambda: name not in quotas("list"), 10, "the quota is gone")


def test_clients_above_their_quotas_are_throttled_and_lose_nothing(cluster, client):
    throttled = []
    settings = {"bootstrap.servers": cluster.plain, "client.id": client, "throttle_cb": throttled.append}
    producer = confluent_kafka.Producer({**settings, "linger.ms": 0})
    count = 0
    while not throttled:
        assert count < 10, "the producer is not throttled"
        producer.produce(client, VALUE)
        assert producer.flush(30) == 0
        producer.poll(0.1)
        count += 1
    assert count > 2
    producer.produce(client, VALUE)
    assert producer.flush(60) == 0

    throttled.clear()
    assert consume(settings, client, count + 1) == [VALUE] * (count + 1)
    assert throttled, "the consumer is not throttled"


def test_a_client_above_its_request_percentage_has_to_wait(apus, tmp_path):
    no_topics = {"topics": [], "allow_auto_topic_creation": False}
    with serving(SingleNode(apus, tmp_path, free_port(), ["quota.window.size.seconds=600"])) as node:
        Shell(apus, "-b", f"127.0.0.1:{node.port}").run("quotas set --client busy request_percentage=0.000000001")
        with Wire(node.port, client="busy") as busy, Wire(node.port) as other:
            throttle_time = wait_until(lambda: busy.ask(MetadataRequest, 9, **no_topics).throttle_time_ms, 10, "it is throttled")
            # The longest throttle time is one quota window.
            assert throttle_time == 600_000
            busy.tell(MetadataRequest, 9, **no_topics)
            assert other.ask(MetadataRequest, 9, **no_topics).throttle_time_ms == 0
            assert select.select([busy.socket], [], [], 0.2)[0] == []


@needs_kafka
def test_kafka_s_own_tool_manages_quotas(cluster):
    user = f"user-{uuid.uuid4().hex[:8]}"
    base = ["--bootstrap-server", cluster.plain, "--entity-type", "users", "--entity-name", user]
    out = kafka_tool("configs", *base, "--alter", "--add-config", "producer_byte_rate=1048576,request_percentage=50")
    assert out.strip() == f"Completed updating config for user {user}."
    told = f"Quota configs for user-principal '{user}' are producer_byte_rate=1048576.0, request_percentage=50.0"
    wait_until(lambda: told in kafka_tool("configs", *base, "--describe"), 20, "the quota is told")
    kafka_tool("configs", *base, "--alter", "--delete-config", "producer_byte_rate,request_percentage")
    clients = ["--bootstrap-server", cluster.plain, "--entity-type", "clients", "--entity-default"]
    kafka_tool("configs", *clients, "--alter", "--add-config", "consumer_byte_rate=104857600")
    wait_until(lambda: "consumer_byte_rate=1.048576E8" in kafka_tool("configs", *clients, "--describe"), 20, "told")
    kafka_tool("configs", *clients, "--alter", "--delete-config", "consumer_byte_rate")
