"""Zones: fetching from the own zone, preferred leader zones, draining under load, and listeners by zone."""

import collections
import contextlib
import json
import pathlib
import re
import shutil
import subprocess
import tempfile
import threading
import time
import uuid

import pytest
from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition
from confluent_kafka.admin import (AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic, ResourceType)

from cluster import ROOT, Cluster, create_topic, free_port, kafka_tool, wait_until
from records import produce
from tools import needs_kafka
from wire import FetchRequest, Wire


@pytest.fixture(scope="module")
def zoned(apus, request):
    """A separate cluster with node i in zone-i, as drained zones affect other tests. Metrics are on port + 250 + i."""
    folder = pathlib.Path(tempfile.mkdtemp(prefix="apus-zones-"))
    port = free_port()
    cluster = Cluster(apus, folder, port, extra=lambda node: [f"apus.http.listener=127.0.0.1:{port + 250 + node}"])
    cluster.start()
    yield cluster
    codes = cluster.stop()
    assert set(codes.values()) == {0}, f"exit codes after SIGTERM: {codes}; see {folder}"
    if request.session.testsfailed == 0:
        shutil.rmtree(folder)


@pytest.fixture
def admin(zoned):
    return AdminClient({"bootstrap.servers": zoned.plain})


def create(admin, partitions=6, **configs):
    name = f"z-{uuid.uuid4().hex[:12]}"
    configs = {key.replace("_", "."): value for key, value in configs.items()}
    create_topic(admin, NewTopic(name, partitions, 3, config=configs))
    # The responding broker may know the topic later than the one that created it.
    wait_until(lambda: len(leaders(admin, name)) == partitions and min(leaders(admin, name)) >= 0, 10,
               "all partitions have leaders")
    return name


def leaders(admin, topic):
    partitions = admin.list_topics(topic, timeout=10).topics[topic].partitions
    return [partitions[index].leader for index in sorted(partitions)]


def in_sync(admin, topic, partitions=6, count=3):
    found = admin.list_topics(topic, timeout=10).topics[topic].partitions.values()
    return len(found) == partitions and all(len(partition.isrs) == count for partition in found)


def zones(cluster, *arguments, status=0):
    result = subprocess.run([cluster.program, "zones", *arguments, "-b", cluster.plain], capture_output=True, text=True,
                            timeout=60)
    assert result.returncode == status, f"apus zones {arguments}: {result.stdout}{result.stderr}"
    return result.stdout + result.stderr


def listed(cluster):
    return {zone["zone"]: zone for zone in json.loads(zones(cluster, "list", "--json"))}


def metrics(cluster, node, name):
    """The values of a metric on a node, by their labels."""
    text = cluster.scrape(node)
    found = re.findall(rf"^{name}(?:{{(.*?)}})? ([0-9.e+]+)", text, re.MULTILINE)
    return {tuple(sorted(re.findall(r'(\w+)="(.*?)"', labels))): float(value) for labels, value in found}


def fetched(cluster):
    """Fetched bytes of the whole cluster by (client type, zone of the broker, zone of the client)."""
    found = collections.Counter()
    for node in range(3):
        for labels, value in metrics(cluster, node, "apus_fetched_bytes_by_zone_total").items():
            labels = dict(labels)
            found[labels["reader"], labels["from"], labels["to"]] += value
    return found


def fill(cluster, topic, count, size=1000, partitions=6):
    produce(cluster.settings(), topic,
            ({"value": index.to_bytes(4, "big") * (size // 4), "partition": index % partitions} for index in range(count)))


# Fetching from the own zone.


def read_with_librdkafka(cluster, topic, rack):
    consumer = Consumer({"bootstrap.servers": cluster.plain, "group.id": "unused", "client.rack": rack,
                         "enable.auto.commit": False, "auto.offset.reset": "earliest"})
    consumer.assign([TopicPartition(topic, partition, 0) for partition in range(6)])
    found = 0
    while found < 600:
        message = consumer.poll(20)
        assert message is not None and message.error() is None, message and message.error()
        found += 1
    consumer.close()


def read_with_kcat(cluster, topic, rack):
    result = subprocess.run(["kcat", "-b", cluster.plain, "-C", "-t", topic, "-o", "beginning", "-c", "600", "-q",
                             "-f", "%o\n", "-X", f"client.rack={rack}"], capture_output=True, text=True, timeout=60)
    assert result.stdout.count("\n") == 600, result.stderr


def read_with_apus(cluster, topic, rack):
    result = subprocess.run(
        [cluster.program, "consume", "-b", cluster.plain, "--topic", topic, "--from-beginning", "--max-messages", "600",
         "--client-rack", rack], capture_output=True, timeout=60)
    assert result.returncode == 0 and result.stdout.count(b"\n") >= 600, result.stderr


@pytest.mark.parametrize("read", [read_with_librdkafka, read_with_kcat, read_with_apus],
                         ids=["librdkafka", "kcat", "apus"])
def test_a_consumer_reads_in_its_zone_and_nothing_crosses(zoned, admin, read):
    topic = create(admin)
    fill(zoned, topic, 600)
    # The followers must have all records before a consumer is sent to them.
    wait_until(lambda: in_sync(admin, topic), 10, "all replicas are in sync")
    before = fetched(zoned)
    read(zoned, topic, "zone-1")
    more = fetched(zoned) - before
    assert more["consumer", "zone-1", "zone-1"] >= 600_000
    assert {key for key in more if key[0] == "consumer"} == {("consumer", "zone-1", "zone-1")}


# The first fetch of each follower waits for ten minutes, so no other topic may come before that of the test.
@pytest.mark.parametrize("own_cluster", [[
    "replica.fetch.wait.max.ms=600000", "replica.lag.time.max.ms=900000", "replica.socket.timeout.ms=900000",
    "apus.inspection.enable=false"]], indirect=True, ids=["long fetches"])
def test_a_consumer_in_another_zone_reads_a_record_although_no_other_follows(own_cluster):
    """A follower must receive the new high watermark even if there are no new records."""
    create_topic(AdminClient(own_cluster.settings()), NewTopic("quiet", 1, replica_assignment=[[0, 1, 2]]))
    wanted = FetchRequest.FetchTopic(topic="quiet", partitions=[FetchRequest.FetchTopic.FetchPartition(
        partition=0, current_leader_epoch=-1, fetch_offset=0, log_start_offset=-1, partition_max_bytes=1 << 20)])

    def high_watermark():
        answer = follower.ask(FetchRequest, 11, replica_id=-1, max_wait_ms=0, min_bytes=0, max_bytes=1 << 20,
                              isolation_level=0, session_id=0, session_epoch=-1, topics=[wanted],
                              forgotten_topics_data=[], rack_id="zone-1")
        return answer.responses[0].partitions[0].high_watermark

    with Wire(own_cluster.port + 1) as follower:
        for count in (1, 2, 3):
            produce(own_cluster.settings(), "quiet", [b"record"])
            wait_until(lambda: high_watermark() == count, 10, f"the follower serves {count} records")


def test_bytes_are_counted_by_zone_also_for_followers_and_readers_from_elsewhere(zoned, admin):
    topic = create(admin, apus_leader_zones="zone-0")
    before = fetched(zoned)
    fill(zoned, topic, 600)
    wait_until(lambda: min((fetched(zoned) - before)["follower", "zone-0", f"zone-{zone}"] for zone in (1, 2)) >= 600_000,
               10, "both followers have fetched from zone-0")
    read_with_librdkafka(zoned, topic, "made-up")
    read_with_librdkafka(zoned, topic, "")
    more = fetched(zoned) - before
    assert more["consumer", "zone-0", "(other)"] >= 600_000
    assert more["consumer", "zone-0", "(none)"] >= 600_000
    assert all(reader != "consumer" or target in ("(other)", "(none)") for reader, _, target in more)


# Preferred leader zones.


def test_a_topic_is_led_in_the_zones_it_names_and_follows_a_change(zoned, admin):
    topic = create(admin, apus_leader_zones="zone-2")
    assert set(leaders(admin, topic)) == {2}

    def alter(operation, value=None):
        resource = ConfigResource(ResourceType.TOPIC, topic, incremental_configs=[
            ConfigEntry("apus.leader.zones", value, incremental_operation=operation)])
        admin.incremental_alter_configs([resource])[resource].result(20)

    def described():
        resource = ConfigResource(ResourceType.TOPIC, topic)
        return admin.describe_configs([resource])[resource].result(20)["apus.leader.zones"].value

    alter(AlterConfigOpType.SET, "zone-1,zone-0")
    wait_until(lambda: set(leaders(admin, topic)) == {1}, 10, "the leaders are in zone-1")
    # The broker that describes the topic may not have the change yet.
    wait_until(lambda: described() == "zone-1,zone-0", 10, "the config is described")
    alter(AlterConfigOpType.DELETE)
    # The partitions were created while zone-2 was preferred, so their first replica is there.
    wait_until(lambda: set(leaders(admin, topic)) == {2}, 10, "the leaders are their first replicas")
    with pytest.raises(Exception, match="must not be duplicated"):
        alter(AlterConfigOpType.SET, "zone-1,zone-1")


@needs_kafka
def test_kafkas_tools_set_and_show_what_decides_about_zones(zoned, admin):
    topic = create(admin)
    server = ["--bootstrap-server", zoned.plain]
    entity = [*server, "--entity-type", "topics", "--entity-name", topic]
    kafka_tool("configs", *entity, "--alter", "--add-config", "apus.leader.zones=[zone-1,zone-2]")
    wait_until(lambda: set(leaders(admin, topic)) == {1}, 10, "the leaders are in zone-1")
    assert "apus.leader.zones=zone-1,zone-2 sensitive=false" in kafka_tool("configs", *entity, "--describe")
    everyone = [*server, "--entity-type", "brokers", "--entity-default"]
    kafka_tool("configs", *everyone, "--alter", "--add-config", "apus.zones.drained=zone-1")
    wait_until(lambda: set(leaders(admin, topic)) == {2}, 10, "the leaders have left zone-1")
    assert listed(zoned)["zone-1"]["state"] == "drained"
    assert "apus.zones.drained=zone-1 sensitive=false" in kafka_tool("configs", *everyone, "--describe")
    # A preferred election does not move leaders back to the drained zone.
    kafka_tool("leader-election", *server, "--election-type", "preferred", "--topic", topic, "--partition", "0")
    assert set(leaders(admin, topic)) == {2}
    kafka_tool("configs", *everyone, "--alter", "--delete-config", "apus.zones.drained")
    wait_until(lambda: set(leaders(admin, topic)) == {1}, 10, "the leaders are back in zone-1")


# Draining.


class Load:
    """Producers and a consumer that record all errors until they are stopped."""

    def __init__(self, cluster, topic, rack="zone-0", partitions=6):
        self.cluster, self.topic, self.partitions = cluster, topic, partitions
        self.errors, self.sent, self.seen = [], {}, {}
        self.delivered = {"plain": 0, "leader": 0, "idempotent": 0}
        self.ending, self.produced = threading.Event(), threading.Event()
        self.producers = [
            threading.Thread(target=self.produce, args=("plain", {"acks": "all"})),
            threading.Thread(target=self.produce, args=("leader", {"acks": "1"})),
            threading.Thread(target=self.produce, args=("idempotent", {"acks": "all", "enable.idempotence": True}))]
        self.consumers = [threading.Thread(target=self.consume, args=({},)),
                          threading.Thread(target=self.consume, args=({"client.rack": rack},))]

    def note(self, who):
        return lambda error, *_: error and self.errors.append((who, str(error)))

    def count(self, kind):
        def delivered(error, _):
            self.note(kind)(error)
            self.delivered[kind] += not error
        return delivered

    def goes_on(self, records=100):
        """Waits until every producer has received this number of further acknowledgements."""
        goals = {kind: count + records for kind, count in self.delivered.items()}
        wait_until(lambda: all(self.delivered[kind] >= goal for kind, goal in goals.items()), 20,
                   f"each producer writes {records} more records")

    def hear(self, who):
        """Errors that librdkafka reports outside of delivery reports. A failed connection to a stopped node that the
        client does not need is not an error.
        """
        def heard(error):
            if error.code() != KafkaError._TRANSPORT:
                self.note(who)(error)
        return heard

    def produce(self, kind, settings):
        producer = Producer({"bootstrap.servers": self.cluster.plain, "linger.ms": 2, "error_cb": self.hear(kind),
                             **settings})
        sent = 0
        while not self.ending.is_set():
            producer.produce(self.topic, f"{kind}-{sent}".encode(), partition=sent % self.partitions,
                             on_delivery=self.count(kind))
            sent += 1
            producer.poll(0)
            time.sleep(0.004)
        if producer.flush(30) != 0:
            self.errors.append((kind, "not everything was delivered"))
        self.sent[kind] = sent

    def consume(self, settings):
        name = f"consumer {settings}"
        consumer = Consumer({"bootstrap.servers": self.cluster.plain, "group.id": "unused", "enable.auto.commit": False,
                             "error_cb": self.hear(name), **settings})
        consumer.assign([TopicPartition(self.topic, partition, 0) for partition in range(self.partitions)])
        seen = []

        def poll():
            message = consumer.poll(0.1)
            if message is not None and message.error():
                self.errors.append((name, str(message.error())))
            elif message is not None:
                seen.append(message.value().decode())

        while not self.produced.is_set():
            poll()
        # A client may need some seconds to reconnect to a node that was down. The test reports what is missing.
        with contextlib.suppress(AssertionError):
            wait_until(lambda: poll() or not self.missing(seen), 15, "all records are read", pause=0)
        consumer.close()
        self.seen[name] = seen

    def missing(self, seen):
        """Records that were acknowledged but not read. With acks=1 only the leader may have a record."""
        values = set(seen)
        return [value for kind in ("plain", "idempotent") for index in range(self.sent[kind])
                if (value := f"{kind}-{index}") not in values]

    def __enter__(self):
        for thread in self.producers + self.consumers:
            thread.start()
        return self

    def __exit__(self, *_):
        self.ending.set()
        for thread in self.producers:
            thread.join()
        self.produced.set()
        for thread in self.consumers:
            thread.join()

    def check(self):
        assert not self.errors
        for name, seen in self.seen.items():
            missing = self.missing(seen)
            assert not missing, f"{name} misses {len(missing)} of {self.sent}: {missing[:5]}"
            assert min(self.sent.values()) > 100
            idempotent = [value for value in seen if value.startswith("idempotent")]
            assert len(idempotent) == len(set(idempotent)), f"{name} saw records twice"


def test_draining_and_restoring_zones_under_load_costs_no_client_an_error(zoned, admin):
    topic = create(admin)
    wait_until(lambda: set(leaders(admin, topic)) == {0, 1, 2}, 10, "all zones lead")
    with Load(zoned, topic) as load:
        load.goes_on()
        for zone in range(3):
            out = zones(zoned, "drain", f"zone-{zone}")
            assert f"Zone zone-{zone} is drained" in out
            # The broker that answers may know the new leaders slightly later.
            wait_until(lambda: zone not in leaders(admin, topic), 10, "other zones lead")
            assert listed(zoned)[f"zone-{zone}"]["state"] == "drained"
            load.goes_on()
            assert "was restored" in zones(zoned, "restore", f"zone-{zone}")
            wait_until(lambda: set(leaders(admin, topic)) == {0, 1, 2}, 10, "all zones lead again")
            load.goes_on()
    load.check()


def test_a_drained_zone_is_worked_on_without_a_client_noticing(zoned, admin):
    """The purpose of draining: nodes can be restarted because they have no leaders."""
    topic = create(admin)
    zones(zoned, "drain", "zone-1")
    # There is even a consumer that reads from this zone.
    with Load(zoned, topic, rack="zone-1") as load:
        load.goes_on()
        assert zoned.leave(1) == 0
        load.goes_on()
        zoned.start(1)
        wait_until(lambda: in_sync(admin, topic), 20, "the node is in sync again")
        # It is still drained, although its process is newer than the record.
        assert 1 not in leaders(admin, topic)
        assert listed(zoned)["zone-1"]["state"] == "drained"
        zones(zoned, "restore", "zone-1")
        wait_until(lambda: set(leaders(admin, topic)) == {0, 1, 2}, 10, "the zone leads again")
        load.goes_on()
    load.check()


def test_what_cannot_be_drained_is_said(zoned, admin):
    assert "no broker is in zone 'nowhere'; there are zone-0, zone-1, zone-2" in zones(
        zoned, "drain", "nowhere", status=1)
    assert "was not drained" in zones(zoned, "restore", "zone-0")
    name = f"z-{uuid.uuid4().hex[:12]}"
    create_topic(admin, NewTopic(name, replica_assignment=[[0]], num_partitions=1))
    out = zones(zoned, "drain", "zone-0", status=1)
    assert f"1 leaders stay: {name}-0; no replica outside of drained zones is in sync" in out
    zones(zoned, "drain", "zone-1")
    assert "all other zones are drained or down" in zones(zoned, "drain", "zone-2", status=1)
    for zone in range(2):
        zones(zoned, "restore", f"zone-{zone}")
    admin.delete_topics([name])[name].result(20)


# The warning level.


def test_the_loss_of_a_zone_warns_of_the_next_one(zoned, admin):
    topic = create(admin)
    gauge = "apus_partitions_zone_loss_below_min_isr"
    wait_until(lambda: sum(metrics(zoned, node, gauge)[()] for node in range(3)) == 0, 20, "nothing is at risk")
    zoned.kill(2)

    def at_risk():
        described = subprocess.run(
            [zoned.program, "topics", "describe", "-b", zoned.plain, "--topic", topic, "--at-zone-risk", "--json"],
            capture_output=True, text=True, check=True).stdout
        return [partition["atRiskWithZones"] for found in json.loads(described) for partition in found["partitions"]]

    wait_until(lambda: len(at_risk()) == 6, 10, "all partitions are at risk")
    assert all(set(zones) == {"zone-0", "zone-1"} for zones in at_risk())
    wait_until(lambda: sum(metrics(zoned, node, gauge)[()] for node in range(2)) >= 6, 10, "the metric says so")
    assert listed(zoned)["zone-0"]["partitions_at_risk"] >= 6
    assert listed(zoned)["zone-2"]["fenced"] == [2]
    wait_until(lambda: all("WARN zones partitions would fall below min.insync.replicas" in (zoned.folder / str(node) / "server.log").read_text()
                           for node in range(2)), 10, "the log says so")
    zoned.start(2)
    wait_until(lambda: at_risk() == [], 20, "nothing is at risk any more")
    wait_until(lambda: all("INFO zones all partitions would remain available" in
                           (zoned.folder / str(node) / "server.log").read_text() for node in range(2)),
               10, "the log says that it has ended")


# Listeners by zone.


def test_clients_are_told_the_addresses_of_the_listener_of_their_zone(apus, tmp_path, fixed_ports):
    files = sorted((ROOT / "cluster-configs" / "three-zone").glob("*.properties"))
    identifier = subprocess.run([apus, "storage", "random-uuid"], check=True, capture_output=True,
                                text=True).stdout.strip()
    nodes = []
    try:
        for file in files:
            subprocess.run([apus, "storage", "format", "-t", identifier, "-c", file], check=True, cwd=tmp_path,
                           capture_output=True)
            log = open(tmp_path / f"{file.stem}.log", "wb")
            nodes.append(subprocess.Popen([apus, "server", file], cwd=tmp_path, stdout=log, stderr=log))
        for zone in (1, 2, 3):
            # The listener of one broker for a zone returns the listeners of all brokers for the same zone.
            client = AdminClient({"bootstrap.servers": f"localhost:91{zone:02}"})
            expected = {node: f"localhost:9{node}{zone:02}" for node in (1, 2, 3)}

            def addresses():
                return {id: f"{broker.host}:{broker.port}" for id, broker in client.list_topics(timeout=20).brokers.items()}

            wait_until(lambda: addresses() == expected, 20, f"clients of zone {zone} are told {expected}; see {tmp_path}")
        # With each of them, records reach every partition and are read in the client's zone.
        topic = "orders"
        admin = AdminClient({"bootstrap.servers": "localhost:9102"})
        create_topic(admin, NewTopic(topic, 6, 3))
        producer = Producer({"bootstrap.servers": "localhost:9203", "acks": "all"})
        errors = []
        for partition in range(6):
            producer.produce(topic, b"record", partition=partition,
                             on_delivery=lambda error, _: error and errors.append(error))
        assert producer.flush(30) == 0 and not errors
        # Without -e, because a follower receives the high watermark slightly later than the leader.
        out = subprocess.run(["kcat", "-b", "localhost:9301", "-C", "-t", topic, "-o", "beginning", "-c", "6", "-q",
                              "-X", "client.rack=zone-1"], capture_output=True, text=True, timeout=60)
        assert out.stdout.split() == ["record"] * 6, out.stderr
    finally:
        for node in nodes:
            node.terminate()
        codes = [node.wait(40) for node in nodes]
    assert set(codes) == {0}, f"exit codes {codes}; see {tmp_path}"
