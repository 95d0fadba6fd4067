"""Kafka Connect and MirrorMaker 2 run with their files in cluster-configs/, unchanged, on the example `single-node`."""

import contextlib
import json
import os
import subprocess
import urllib.request

import pytest
from cluster import KAFKA, PATIENCE, ROOT, create_topic, is_listening, kafka_home, wait_until
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, ConfigResource, NewTopic
from tools import APACHE_KAFKA, MIRROR_MAKER, needs, needs_kafka

pytestmark = [pytest.mark.long, needs_kafka]

CONFIGS = ROOT / "cluster-configs"
# The addresses in the files.
APUS, SOURCE, WORKER = "localhost:9092", "localhost:29092", "http://localhost:8083"
JARS = f"{kafka_home()}/libs/*:{kafka_home()}/connectors/*"


@contextlib.contextmanager
def running(words, folder, name):
    with (folder / f"{name}.log").open("ab") as log:
        process = subprocess.Popen(words, cwd=folder, stdout=log, stderr=log)
    try:
        yield process
    finally:
        process.terminate()
        try:
            process.wait(30 * PATIENCE)
        finally:
            process.kill()


def java(main, file, folder):
    return running(["java", "-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", f"{JARS}:{folder}/classes",
                    f"-Dlog4j2.configurationFile={KAFKA.parents[1]}/config/log4j2.properties", main, file], folder, "java")


@pytest.fixture
def node(apus, tmp_path, fixed_ports):
    file = CONFIGS / "single-node" / "server.properties"
    subprocess.run([apus, "storage", "format", "-t", "Y29ubmVjdC1vbi1hcHVzIQ", "-c", file], cwd=tmp_path, check=True)
    with running([apus, "server", file], tmp_path, "apus"):
        wait_until(lambda: is_listening(9092), 20, f"the node listens; see {tmp_path}")
        yield


def configure(name, configs):
    """Creates or changes a connector. False while the worker starts or rebalances."""
    request = urllib.request.Request(f"{WORKER}/connectors/{name}/config", json.dumps(configs).encode(),
                                     {"Content-Type": "application/json"}, method="PUT")
    try:
        urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=120).close()
    except OSError:
        return False
    return True


def test_connect_continues_at_its_offsets_after_a_restart(node, tmp_path):
    subprocess.run(["javac", "-proc:none", "-cp", JARS, "-d", tmp_path / "classes",
                    ROOT / "Tests" / "Compatibility" / "programs" / "Numbers.java"], check=True)
    file = tmp_path / "numbers"
    file.touch()
    source = {"connector.class": "Numbers$Source", "topic": "numbers"}
    sink = {"connector.class": "Numbers$Sink", "topics": "numbers", "file": str(file),
            "consumer.override.isolation.level": "read_committed"}

    def copy(end, **connectors):
        with java("org.apache.kafka.connect.cli.ConnectDistributed",
                  CONFIGS / "connect" / "connect-distributed.properties", tmp_path):
            for name, configs in (connectors | {"source": source | {"end": end}}).items():
                wait_until(lambda n=name, c=configs: configure(n, c), 60, f"{name} is configured; see {tmp_path}", 0.5)
            wait_until(lambda: str(end - 1) in file.read_text().split(), 60, f"the sink has all; see {tmp_path}", 0.2)

    copy(100, sink=sink)
    copy(200)
    assert file.read_text().split() == [str(number) for number in range(200)]


@pytest.fixture
def kafka(tmp_path):
    script, folder = KAFKA.parent / "kafka-cluster", tmp_path / "kafka"
    partitions = "offsets.topic.num.partitions=1\ntransaction.state.log.num.partitions=1"
    try:
        subprocess.run([script, "start", folder, SOURCE.split(":")[1], "1"], check=True, stdin=subprocess.DEVNULL,
                       env=os.environ | {"KAFKA_JIT": "1", "KAFKA_PROPERTIES": partitions})
        yield
    finally:
        subprocess.run([script, "stop", folder], check=True)


def consumer(servers, group):
    return contextlib.closing(Consumer({"bootstrap.servers": servers, "group.id": group, "enable.auto.commit": False,
                                        "auto.offset.reset": "earliest"}))


def read(member, count):
    member.subscribe(["orders"])
    values = []

    def has_all():
        message = member.poll(0.1)
        if message is not None and not message.error():
            values.append(int(message.value()))
        return len(values) == count

    wait_until(has_all, 60, f"{count} records are read", 0)
    return values


@needs(APACHE_KAFKA, MIRROR_MAKER)
def test_mirror_maker_copies_topics_and_groups(node, kafka, tmp_path):
    old, new = AdminClient({"bootstrap.servers": SOURCE}), AdminClient({"bootstrap.servers": APUS})
    create_topic(old, NewTopic("orders", 1, 1, config={"retention.ms": "86400000"}))
    producer = Producer({"bootstrap.servers": SOURCE, "transactional.id": "orders"})
    producer.init_transactions(30 * PATIENCE)

    def write(numbers, end=producer.commit_transaction):
        producer.begin_transaction()
        for number in numbers:
            producer.produce("orders", str(number))
        assert producer.flush(30 * PATIENCE) == 0
        end(30 * PATIENCE)

    # The aborted records make the offsets of the two clusters differ.
    write(range(-10, 0), producer.abort_transaction)
    write(range(100))
    with java("org.apache.kafka.connect.mirror.MirrorMaker", CONFIGS / "mirror-maker" / "mm2.properties", tmp_path):
        with consumer(SOURCE, "billing") as member:
            assert read(member, 100) == list(range(100))
            member.commit(asynchronous=False)
        with consumer(APUS, "billing") as member:
            wait_until(lambda: member.committed([TopicPartition("orders", 0)], 30 * PATIENCE)[0].offset == 100, 60,
                       f"the offset of the group is copied; see {tmp_path}", 0.5)
            write(range(100, 110))
            assert read(member, 10) == list(range(100, 110))
    with consumer(APUS, "audit") as member:
        assert read(member, 110) == list(range(110))
    [configs] = new.describe_configs([ConfigResource("topic", "orders")]).values()
    assert configs.result()["retention.ms"].value == "86400000"
    assert [name for name in old.list_topics(timeout=30).topics if not name.startswith("__")] == ["orders"]
