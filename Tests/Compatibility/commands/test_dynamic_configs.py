"""Changes of dynamic configs get Kafka's error codes, and stored values that are invalid do no harm.

The tests with the fixture `either` also run against Kafka where it is present, which shows that their tables are right.
"""

import json
import re
import socket
import ssl
import subprocess
import urllib.error
import urllib.request

import pytest
from cluster import KAFKA, ROOT, Cluster, free_port, wait_until
from dynamic_config_sequences import SEQUENCES, SSL, add_stores
from dynamic_configs import (
    RESOURCES,
    Client,
    alter_configs,
    append_configs,
    dynamic_configs,
    kafka_answers,
    single_node,
)
from tools import needs_kafka

INVALID_CONFIG, INVALID_REQUEST = 40, 42
INT_MAX, LONG_MAX = 2**31 - 1, 2**63 - 1
RATE = (1, 2**50)
WITH_KAFKA = [pytest.mark.long, needs_kafka]

# The lowest and the highest value of the numbers that Kafka does not have.
OWN_BOUNDS = {
    "apus.balancer.bytes.per.second": (1, LONG_MAX),
    "apus.balancer.dead.ms": (0, LONG_MAX),
    "apus.balancer.disk.percent.max": (10, 100),
    "apus.balancer.interval.ms": (100, LONG_MAX),
    "apus.balancer.rest.ms": (0, LONG_MAX),
    "apus.balancer.stable.ms": (0, LONG_MAX),
    "apus.balancer.stalled.ms": (1, LONG_MAX),
    "apus.cloud.restored.producer.id": (0, LONG_MAX),
    "apus.connect.cluster.*.tasks.per.worker": (1, 10_000),
    "apus.producers.per.broker.max": (1, INT_MAX),
    "apus.producers.per.partition.max": (1, 20_000_000),
    "apus.throughput.fetch.ceiling.bytes.per.second": RATE,
    "apus.throughput.fetch.reserved.bytes.per.second": RATE,
    "apus.throughput.produce.ceiling.bytes.per.second": RATE,
    "apus.throughput.produce.reserved.bytes.per.second": RATE,
}
# A valid and an invalid value of the other configs that Kafka does not have; None if every value is valid.
OWN_VALUES = {
    "apus.account.*.allow.addresses": ("10.0.0.0/8", "10.0.0.0/33"),
    "apus.account.*.deny.addresses": ("::1", "host"),
    "apus.alert.receiver.*.default": ("true", "1"),
    "apus.alert.receiver.*.format": ("slack", "mail"),
    "apus.alert.receiver.*.secret": ("s", None),
    "apus.alert.receiver.*.url": ("http://127.0.0.1/", None),
    "apus.balancer.mode": ("membership", "on"),
    "apus.balancer.pending.brokers": (f"0,{INT_MAX}", "-1"),
    "apus.brokers.decommissioned": (f"{INT_MAX}", f"{INT_MAX + 1}"),
    "apus.brokers.demoted": ("", "-1"),
    "apus.brokers.suspected": ("", "x"),
    "apus.brokers.suspected.causes": ("1:silent", "1:silent,,"),
    "apus.failover.nudge": ("consumers", "some"),
    "apus.failover.silence.ms": ("60000", "49"),
    "apus.cloud.identity": ("AAAAAAAAAAAAAAAAAAAAZA", "x"),
    "apus.connect.cluster.*.group": ("workers", None),
    "apus.connect.cluster.*.inline.schemas": ("true", "1"),
    "apus.connect.cluster.*.password": ("p", None),
    "apus.connect.cluster.*.sink.group.prefix": ("shop.", None),
    "apus.connect.cluster.*.topics": ("configs,offsets", None),
    "apus.connect.cluster.*.urls": ("http://127.0.0.1:8083", None),
    "apus.connections.allow.addresses": ("127.0.0.0/8", "127.0.0.0/"),
    "apus.connections.deny.addresses": ("10.0.0.1", "10.0.0.256"),
    "apus.durability": ("memory", "tape"),
    "apus.edition": ("basic", "x"),
    "apus.log.storage": ("local", "tiered"),
    "apus.throughput.schedules": ("name=night on=daily at=02:30 minutes=60 produce=1000000", "name=night at=24:00"),
    "apus.zones.drained": ("a,b", "a,a"),
    "errors.deadletterqueue.auto.create.topics.enable": ("true", "1"),
    "errors.deadletterqueue.topic.name.prefix": ("dead.", None),
}


def own_answers():
    for name, (low, high) in OWN_BOUNDS.items():
        for value in (low - 1, low, high, high + 1):
            yield "default", name.replace("*", "one"), str(value), 0 if low <= value <= high else INVALID_REQUEST
    for name, values in OWN_VALUES.items():
        for value, code in zip(values, (0, INVALID_REQUEST), strict=True):
            if value is not None:
                yield "default", name.replace("*", "one"), value, code


def is_refused_by_apus_only(name, value):
    """The differences in docs/reference/differences.md."""
    needs_restart = name == "config.providers" or name.startswith("sasl.")
    return needs_restart or (name in ("ssl.cipher.suites", "ssl.enabled.protocols") and value in ("x", "x,x"))


def expected_answers():
    for scope, name, value, code in kafka_answers():
        yield scope, name, value, INVALID_REQUEST if is_refused_by_apus_only(name, value) else code
    yield from own_answers()


def wrong_answers(node, answers):
    found = ((*row, node.alter(row[0], {row[1]: row[2]}, validate_only=True)) for row in answers)
    return [row for row in found if row[-1] != row[-2]]


@pytest.fixture(scope="module")
def shared_node(apus, tmp_path_factory):
    with single_node(apus, tmp_path_factory.mktemp("apus")) as node:
        add_stores(node)
        yield node


@pytest.fixture(scope="module")
def shared_kafka(tmp_path_factory):
    with single_node(KAFKA, tmp_path_factory.mktemp("kafka")) as node:
        add_stores(node)
        yield node


@pytest.fixture
def node(shared_node):
    yield shared_node
    shared_node.reset()


@pytest.fixture
def kafka(shared_kafka):
    yield shared_kafka
    shared_kafka.reset()


@pytest.fixture(params=["node", pytest.param("kafka", marks=WITH_KAFKA)])
def either(request):
    return request.getfixturevalue(request.param)


def test_the_tables_have_every_dynamic_config():
    tried = {(scope, name, value) for scopes, name, values in dynamic_configs() for scope in scopes for value in values}
    assert {row[:3] for row in kafka_answers()} == tried
    page = (ROOT / "docs/reference/configuration.md").read_text()
    dynamic = set(re.findall(r"^\| `([^`]+)` \|[^|]*\| (?:all brokers|one broker) \|", page, re.MULTILINE))
    assert dynamic - {name for _, name, _ in tried} == OWN_BOUNDS.keys() | OWN_VALUES.keys()


def test_values_at_the_bounds(either):
    is_kafka = either.program == KAFKA
    before = {scope: either.stored(scope) for scope in RESOURCES}
    assert wrong_answers(either, kafka_answers() if is_kafka else expected_answers()) == []
    assert {scope: either.stored(scope) for scope in RESOURCES} == before


@pytest.mark.parametrize("api", ["AlterConfigs", "IncrementalAlterConfigs"])
@pytest.mark.parametrize("listener", ["port", "controller_port"])
def test_every_way_in_refuses_the_same(node, api, listener):
    missing = ("broker", SSL + "keystore.location", "@missing.pem", INVALID_REQUEST)
    # One value of each config that is refused although it is a number.
    numbers = [row for row in expected_answers() if row[3] == INVALID_REQUEST and re.fullmatch(r"-?\d{1,9}", row[2])]
    before = node.stored("default"), node.stored("broker")
    for scope, name, value, code in [missing, *{row[:2]: row for row in numbers}.values()]:
        assert node.alter(scope, {name: value}, api=api, port=getattr(node, listener)) == code, (scope, name, value)
    assert (node.stored("default"), node.stored("broker")) == before


@pytest.mark.parametrize(("name", "code"), [("a" * 100, 0), ("a" * 101, INVALID_REQUEST), ("a/b", INVALID_REQUEST)])
def test_the_name_of_an_alert_receiver_is_checked(node, name, code):
    assert node.alter("default", {f"apus.alert.receiver.{name}.format": "slack"}, validate_only=True) == code


@pytest.mark.parametrize("name", SEQUENCES)
def test_combinations(either, name):
    for scope, changes, code in SEQUENCES[name]:
        before = either.stored(scope)
        assert either.alter(scope, changes) == code, (scope, changes)
        if code:
            assert either.stored(scope) == before
        else:
            # Kafka responds before it applies a change.
            wait_until(lambda scope=scope, before=before: either.stored(scope) != before, 10, "the change is applied")


def test_a_refused_resource_does_not_hold_up_the_others(node):
    def entry(scope, name, value):
        config = {"Name": name, "ConfigOperation": 0, "Value": value}
        return {"ResourceType": RESOURCES[scope][0], "ResourceName": RESOURCES[scope][1], "Configs": [config]}

    entries = [entry("broker", "num.io.threads", "100"), entry("topic", "segment.ms", "5000")]
    answers = node.ask("IncrementalAlterConfigs", 1, Resources=entries)["Responses"]
    assert {answer["ResourceName"]: answer["ErrorCode"] for answer in answers} == {"0": 42, "configured": 0}
    assert (node.stored("broker"), node.stored("topic")) == ({}, {"segment.ms": "5000"})


@pytest.mark.parametrize("changes", [{"log.retention.ms": "0"}, {SSL + "keystore.location": "/missing.pem"}], ids=str)
def test_the_management_api_refuses_the_same(node, changes):
    url = f"http://127.0.0.1:{node.management_port}/apus/v1/configs?type=broker&name=0"
    body = json.dumps({"set": changes}).encode()
    request = urllib.request.Request(url, body, {"Content-Type": "application/json"}, method="PATCH")
    with pytest.raises(urllib.error.HTTPError) as failure:
        urllib.request.urlopen(request, timeout=60)
    assert failure.value.code == 400
    assert re.search("log.retention.ms must|/missing.pem", failure.value.read().decode())
    assert node.stored("broker") == {}


def test_a_change_is_checked_by_the_node_that_it_is_for(cluster):
    for port in (cluster.port, cluster.port + 100):
        for changes, code in [
            ({SSL + "keystore.location": "@missing.pem"}, INVALID_REQUEST),
            ({SSL + "keystore.location": "@node.pem"}, 0),
            ({"cordoned.log.dirs": "@0/data"}, INVALID_REQUEST),
            ({"cordoned.log.dirs": "@1/data"}, 0),
        ]:
            answer = alter_configs(port, (4, "1"), changes, cluster.folder, validate_only=True)
            # A controller that is not the active one refuses what has passed the check.
            assert answer[0] == code or (code, answer[0], port) == (0, 41, cluster.port + 100), (port, changes, answer)


@pytest.mark.long
def test_nodes_with_one_role_and_nodes_that_are_down(apus, tmp_path):
    port = free_port()
    only_controller = ["process.roles=controller", f"listeners=CONTROLLER://127.0.0.1:{port + 102}"]
    only_controller += [f"advertised.listeners=CONTROLLER://127.0.0.1:{port + 102}"]
    cluster = Cluster(apus, tmp_path / "cluster", port, extra=lambda node: only_controller if node == 2 else [])

    def check(through, node, changes):
        return alter_configs(through, (4, str(node)), changes, cluster.folder, validate_only=True)

    store = {SSL + "keystore.location": "@node.pem"}
    try:
        cluster.start(0, 1)
        with open(cluster.folder / "2/server.log", "ab") as log:
            command = [apus, "server", cluster.folder / "2/server.properties"]
            cluster.processes[2] = subprocess.Popen(command, stdout=log, stderr=log)
        wait_until(lambda: check(port, 2, {"max.connections.per.ip": "1"})[0] == 0, 20, "node 2 is registered")
        assert check(port, 2, {"max.connections.per.ip": "0"})[0] == INVALID_REQUEST
        wait_until(lambda: "Node 1 must check" in (check(port + 102, 1, store)[1] or ""), 20, "node 2 cannot ask")
        assert check(port, 1, store)[0] == 0
        assert cluster.leave(1) == 0
        assert "Node 1 must check" in check(port, 1, store)[1]
        for changes in (dict.fromkeys(store), {"num.io.threads": "4"}):
            wait_until(lambda changes=changes: check(port, 1, changes)[0] == 0, 20, "other changes pass")
    finally:
        cluster.stop()


@pytest.mark.long
def test_a_node_serves_with_every_value_that_it_accepts(apus, tmp_path):
    # These would keep out the test, or cannot be undone.
    skipped = re.compile(r"max\.connection|^ssl\.|identity")
    with single_node(apus, tmp_path) as node:
        assert node.create_topic("table", {"cleanup.policy": "compact,delete", "segment.ms": "1"})
        accepted = {}
        for scope, name, value, code in expected_answers():
            if code == 0 and scope != "broker" and not skipped.search(name):
                accepted.setdefault((scope, name), []).append(value)
        # A round has one value of every config, so that they also meet each other.
        for turn in range(max(map(len, accepted.values()))):
            for (scope, name), values in accepted.items():
                if turn < len(values):
                    assert node.alter(scope, {name: values[turn]}) in (0, INVALID_CONFIG, INVALID_REQUEST)
                    node.produce()
                    node.produce("table")
        node.stop()
        assert node.process.returncode == 0
        node.start()


@pytest.mark.parametrize("version", [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3], ids=lambda version: version.name)
def test_a_client_that_is_removed_from_the_trust_store_is_out(node, version):
    alice, bob = Client(node, "alice", version), Client(node, "bob", version)
    assert alice.gets_in() and alice.gets_in() and alice.was_resumed
    assert node.alter("broker", {SSL + "keystore.location": "@missing.pem"}) == INVALID_REQUEST
    assert node.alter("broker", {SSL + "truststore.location": "@without-alice.pem"}) == 0
    assert (alice.gets_in(), bob.gets_in()) == (False, True)


def test_a_change_of_another_config_reads_no_store(node):
    assert node.alter("broker", {SSL + "truststore.location": "@without-alice.pem"}) == 0
    bob = Client(node, "bob")
    assert bob.gets_in()
    assert node.alter("broker", {"leader.replication.throttled.rate": "1000000"}) == 0
    # A reload would have ended the session.
    assert bob.gets_in() and bob.was_resumed


def test_tls_follows_the_metadata_after_the_end_of_the_log_was_truncated(own_cluster):
    cluster, protocols = own_cluster, SSL + "enabled.protocols"
    for node in range(3):
        cluster.kill(node)
    # Only the longest log can have further records in its epoch. The other nodes elect a leader without them.
    segment = f"data/__cluster_metadata-0/{0:020}.log"
    *others, ahead = sorted(range(3), key=lambda node: (cluster.folder / str(node) / segment).stat().st_size)
    resource = (4, str(ahead))
    append_configs(cluster.folder / f"{ahead}/data", [(resource, protocols, "TLSv1.2")] * 5000)
    cluster.start(*others)
    assert alter_configs(cluster.port + others[0], (4, ""), {"log.roll.ms": "900000"})[0] == 0
    cluster.start(ahead)

    def version():
        context = ssl.create_default_context(cafile=cluster.authority)
        with context.wrap_socket(socket.socket(), server_hostname="127.0.0.1") as secured:
            secured.connect(("127.0.0.1", cluster.port + 50 + ahead))
            return secured.version()

    assert version() == "TLSv1.3"
    assert alter_configs(cluster.port + ahead, resource, {protocols: "TLSv1.2"})[0] == 0
    assert version() == "TLSv1.2"


def test_a_broken_key_store_does_not_keep_a_client_in(apus, tmp_path):
    with single_node(apus, tmp_path) as node:
        alice, bob = Client(node, "alice"), Client(node, "bob")
        assert alice.gets_in()
        (tmp_path / "node.pem").write_text("no key\n")
        node.trust_store("trusted", "node", "bob")
        wait_until(lambda: not alice.gets_in(), 10, "the new trust store is used", pause=0.2)
        assert bob.gets_in()


def test_stored_values_that_are_invalid_do_no_harm(apus, tmp_path):
    with single_node(apus, tmp_path) as node:
        add_stores(node)
        assert node.produce() == 0
        node.stop()
        default = {"log.retention.ms": "0", "log.cleaner.threads": "0", "max.connections.per.ip": "0"}
        broker = {"log.roll.ms": "-1", "log.retention.minutes": "0", "cordoned.log.dirs": "/gone"}
        topic, group = {"segment.bytes": "14", "message.format.version": "2.8"}, {"consumer.session.timeout.ms": "1"}
        missing = {SSL + "keystore.location": "@missing.pem"}
        node.store_unchecked({"default": default, "broker": broker | missing, "topic": topic, "group": group})
        node.start()
        assert node.stored("default").items() >= default.items()
        for remedy in ("--broker-defaults log.retention.ms", "--broker 0 cordoned.log.dirs", "--topic configured segm"):
            assert f"apus configs delete {remedy}" in node.log
        assert "missing.pem" in node.log

        # Retention has run when it has deleted the newer records of another topic.
        assert node.create_topic("expiring", {"retention.ms": "1"})
        for end in (2, 4):
            wait_until(lambda: node.produce("expiring") == 0, 10, "the topic takes records")
            wait_until(lambda end=end: node.start_offset("expiring") == end, 10, "its records expire")
        assert node.start_offset("configured") == 0

        assert node.alter("default", {"log.retention.ms": "0"}) == INVALID_REQUEST
        assert node.alter("default", {"log.cleaner.threads": "2", "num.io.threads": "4"}) == 0
        assert node.alter("topic", {"segment.ms": "900000"}) == 0
        assert node.alter("group", {"consumer.assignment.interval.ms": "5"}) == 0
        alice, bob = Client(node, "alice"), Client(node, "bob")
        assert alice.gets_in()
        assert node.alter("broker", {SSL + "truststore.location": "@without-alice.pem"}) == 0
        assert (alice.gets_in(), bob.gets_in()) == (False, True)
        node.stop()
        node.start()
        assert (alice.gets_in(), bob.gets_in()) == (False, True)
        node.reset()
        assert Client(node, "alice").gets_in()


@pytest.mark.parametrize("scope", ["default", "broker", "topic"])
def test_a_change_in_each_scope_reaches_the_log(node, scope):
    too_large = 10
    wait_until(lambda: node.produce("configured") == 0, 10, "the topic takes records")
    assert node.alter(scope, {"max.message.bytes" if scope == "topic" else "message.max.bytes": "20"}) == 0
    wait_until(lambda: node.produce("configured") == too_large, 10, "the topic refuses records")
