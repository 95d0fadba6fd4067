"""Replicas move to other brokers while clients write, and tools see where they are and how large they are."""

import json
import time
import uuid

import pytest
from confluent_kafka import TopicPartition as Place
from confluent_kafka.admin import AdminClient
from kafka import KafkaAdminClient, TopicPartition

from cluster import kafka_tool, wait_until
from records import consume, produce
from tools import needs_kafka
from topics import offset, send
from wire import batch

RECORDS = 300


@pytest.fixture
def admin(cluster):
    admin = KafkaAdminClient(bootstrap_servers=cluster.plain)
    yield admin
    admin.close()


@pytest.fixture
def topic(cluster, admin):
    """A topic with the replicas of its two partitions on brokers 0 and 1."""
    name = f"moving-{uuid.uuid4().hex[:8]}"
    admin.create_topics({name: {"assignments": {0: [0, 1], 1: [1, 0]}, "configs": {"min.insync.replicas": "1"}}})
    cluster.await_topic(name)
    yield name
    admin.delete_topics([name])


def placement(admin, topic):
    """By partition: the replicas and the ISR."""
    return {partition["partition_index"]: (partition["replica_nodes"], sorted(partition["isr_nodes"]))
            for partition in admin.describe_topics([topic])[0]["partitions"]}


def folders(cluster, topic):
    """The brokers that have a directory of a partition of the topic."""
    return {node for node in range(3) if list((cluster.folder / str(node) / "data").glob(f"{topic}-[01]"))}


def write_numbers(cluster, topic, partition, first):
    produce(cluster.settings() | {"enable.idempotence": True, "linger.ms": 1}, topic,
            ({"value": str(number), "partition": partition} for number in range(first, first + RECORDS)))


def read(cluster, topic, partition, count):
    return [int(value) for value in consume(cluster.settings(), topic, count, partition)]


def test_replicas_move_to_another_broker_while_clients_write(cluster, admin, topic):
    write_numbers(cluster, topic, 0, 0)
    moved = {TopicPartition(topic, 0): [2, 1], TopicPartition(topic, 1): [2]}
    assert admin.alter_partition_reassignments(moved) == dict.fromkeys(moved)
    write_numbers(cluster, topic, 0, RECORDS)
    wait_until(lambda: placement(admin, topic) == {0: ([2, 1], [1, 2]), 1: ([2], [2])}, 20, "the replicas moved")
    assert admin.list_partition_reassignments([TopicPartition(topic, 0)]) == {}
    wait_until(lambda: folders(cluster, topic) == {1, 2}, 20, "broker 0 deletes its replicas")
    write_numbers(cluster, topic, 0, 2 * RECORDS)
    assert read(cluster, topic, 0, 3 * RECORDS) == list(range(3 * RECORDS))


def test_a_new_replica_copies_a_log_that_starts_within_a_batch(cluster, admin, topic):
    for _ in range(2):
        assert send(cluster, topic, batch([b"record"] * 10, timestamp=int(time.time() * 1000))).error_code == 0
    client = AdminClient({"bootstrap.servers": cluster.plain})
    [deletion] = client.delete_records([Place(topic, 0, 5)]).values()
    assert deletion.result(20).low_watermark == 5
    admin.alter_partition_reassignments({TopicPartition(topic, 0): [2]})
    wait_until(lambda: placement(admin, topic)[0] == ([2], [2]), 5, "the replica moved")
    wait_until(lambda: [offset(cluster, topic, end).offset for end in (-2, -1)] == [5, 20], 5, "it has the same offsets")


def test_a_reassignment_that_cannot_be_done_is_rejected(admin, topic):
    known, unknown = TopicPartition(topic, 0), TopicPartition(topic, 7)

    def codes(changes):
        return {partition: error.errno for partition, error in admin.alter_partition_reassignments(changes).items()}

    invalid_replica_assignment, unknown_topic_or_partition, no_reassignment_in_progress = 39, 3, 85
    assert codes({known: [0, 9], unknown: [0]}) == {
        known: invalid_replica_assignment, unknown: unknown_topic_or_partition}
    assert codes({known: None}) == {known: no_reassignment_in_progress}


def test_log_directories_show_the_size_of_each_replica(cluster, admin, topic):
    write_numbers(cluster, topic, 0, 0)

    def sizes():
        found = {}
        for answer in admin.describe_log_dirs():
            for directory in answer["log_dirs"]:
                assert directory["error_code"] == 0 and 0 < directory["usable_bytes"] <= directory["total_bytes"]
                assert directory["log_dir"] == str(cluster.folder / str(answer["broker"]) / "data")
                for entry in directory["topics"]:
                    if entry["name"] == topic:
                        found[answer["broker"]] = {partition["partition_index"]: partition["partition_size"]
                                                   for partition in entry["partitions"]}
        return found

    written = (cluster.folder / "0" / "data" / f"{topic}-0" / f"{0:020}.log").stat().st_size
    assert written > 0
    wait_until(lambda: sizes() == {0: {0: written, 1: 0}, 1: {0: written, 1: 0}}, 20, "both replicas have the records")


def test_resources_with_configs_are_listed(admin, topic):
    listed = admin.list_config_resources()
    assert topic in listed["topic"]
    assert listed["broker"] == listed["broker_logger"] == ["0", "1", "2"]
    assert admin.list_config_resources(["BROKER"]) == {"broker": ["0", "1", "2"]}


@needs_kafka
def test_kafkas_tools_move_replicas_and_show_log_directories(cluster, admin, topic, tmp_path):
    plan = tmp_path / "plan.json"
    plan.write_text(json.dumps({"version": 1, "partitions": [{"topic": topic, "partition": 0, "replicas": [1, 2]}]}))
    base = ["--bootstrap-server", cluster.plain, "--reassignment-json-file", str(plan)]
    out = kafka_tool("reassign-partitions", *base, "--execute")
    assert f"Successfully started partition reassignment for {topic}-0" in out
    wait_until(lambda: f"Reassignment of partition {topic}-0 is completed." in kafka_tool(
        "reassign-partitions", *base, "--verify"), 20, "the tool says that it is done")

    def held():
        out = kafka_tool("log-dirs", "--bootstrap-server", cluster.plain, "--describe", "--topic-list", topic)
        brokers = json.loads(out.splitlines()[-1])["brokers"]
        return {broker["broker"]: {partition["partition"] for directory in broker["logDirs"]
                                   for partition in directory["partitions"]} for broker in brokers}

    expected = {0: {f"{topic}-1"}, 1: {f"{topic}-0", f"{topic}-1"}, 2: {f"{topic}-0"}}
    wait_until(lambda: held() == expected, 10, "only the new replicas have the partition")
