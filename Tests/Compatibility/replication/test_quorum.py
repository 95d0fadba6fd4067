"""Dynamic voters (KIP-853) with real processes, Kafka's tools, and nodes of Kafka."""

import json
import os
import shutil
import signal
import subprocess

import pytest
from cluster import PATIENCE, is_listening, kafka_tool, wait_until
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient
from nodes import CLUSTER_ID, Nodes
from tools import needs_kafka


@pytest.fixture
def nodes(apus, tmp_path):
    made = Nodes(apus, tmp_path)
    yield made
    for node in list(made.processes):
        made.end(node)


def start_three(nodes, *extra, kafka=False):
    """Three combined nodes that are all formatted as voters."""
    voters = ",".join(f"{node}@{nodes.controller(node)}:{letter * 21}A" for node, letter in zip((1, 2, 3), "bcd"))
    for node in (1, 2, 3):
        nodes.configure(node, *extra, bootstrap=(1, 2, 3))
        nodes.format(node, "--initial-controllers", voters, kafka=kafka)
    nodes.start(1, 2, 3, kafka=kafka)


def test_a_standalone_node_serves_also_after_a_restart(nodes):
    nodes.configure(1)
    nodes.format(1, "--standalone")
    for topic in ("first", "second"):
        nodes.start(1)
        nodes.create(topic)
        assert nodes.has_voters(1)
        assert "last voter" in nodes.quorum("remove", 1).stderr
        nodes.end(1)


def test_a_broker_follows_the_quorum_to_controllers_that_it_was_not_configured_with(nodes):
    nodes.configure(1, roles="controller")
    nodes.configure(2, roles="controller")
    nodes.configure(3, roles="controller")
    nodes.configure(4, roles="broker")
    nodes.format(1, "--standalone")
    nodes.format(2, "--no-initial-controllers")
    nodes.format(3, "--no-initial-controllers")
    nodes.format(4)
    nodes.start(1, 2, 3, 4)
    nodes.describe("add", 2)
    nodes.describe("add", "--config", nodes.file(3))
    assert nodes.has_voters(1, 2, 3)
    assert "is a voter" in nodes.quorum("unregister", 1).stderr
    nodes.describe("remove", 1)
    nodes.end(1)
    nodes.describe("unregister", 1)
    assert "not registered" in nodes.quorum("unregister", 1).stderr
    nodes.create("after")
    nodes.end(4)
    nodes.start(4)
    nodes.create("restarted")
    assert nodes.has_voters(2, 3)


def test_a_disk_is_replaced_and_a_removal_without_a_live_majority_is_refused(nodes):
    start_three(nodes)
    leader = nodes.describe()["leader"]
    lost, other = (node for node in (1, 2, 3) if node != leader)
    nodes.end(lost)
    nodes.format(lost, "--no-initial-controllers")
    nodes.start(lost)
    assert "no live majority" in nodes.quorum("remove", other).stderr
    assert "remove that one first" in nodes.quorum("add", lost).stderr
    nodes.describe("remove", lost)
    nodes.describe("add", lost)
    assert nodes.has_voters(1, 2, 3)
    nodes.end(leader)
    nodes.create("after", replicas=2)


def test_controllers_join_by_themselves(nodes):
    for node in (1, 2):
        nodes.configure(node, "controller.quorum.auto.join.enable=true")
        nodes.format(node, "--standalone" if node == 1 else "--no-initial-controllers")
    nodes.start(1, 2)
    wait_until(lambda: nodes.has_voters(1, 2), 20, "node 2 is a voter", pause=0.2)


def test_a_wiped_first_controller_joins_its_cluster_and_starts_no_second_one(nodes):
    start_three(nodes, "controller.quorum.auto.join.enable=true")
    nodes.create("before")
    nodes.end(1)
    nodes.create("without", replicas=2)
    shutil.rmtree(nodes.folder / "data-1")
    with open(nodes.folder / "1.log", "wb") as log:
        nodes.processes[1] = subprocess.Popen(
            [nodes.apus, "server", "--from-environment", nodes.file(1)], stderr=log,
            env=dict(os.environ, CLUSTER_ID=CLUSTER_ID, KAFKA_INITIAL_CONTROLLERS="standalone"))
    wait_until(lambda: is_listening(nodes.port + 1), 10, "the node listens")
    assert "so this controller joins it" in (nodes.folder / "1.log").read_text()
    wait_until(lambda: nodes.has_voters(1, 2, 3), 20, "the new directory is a voter", pause=0.2)


def test_voters_in_the_initial_snapshot_do_not_override_a_static_quorum_that_has_run(nodes):
    """The snapshot comes from another directory, because formatting refuses both kinds of voters together."""
    nodes.configure(1)
    nodes.format(1, "--standalone")
    name = "00000000000000000000-0000000000.checkpoint"
    snapshot = nodes.folder / "data-1" / "__cluster_metadata-0" / name
    content = snapshot.read_bytes()
    nodes.configure(1, f"controller.quorum.voters=1@{nodes.controller(1)}")
    nodes.format(1)
    nodes.start(1)
    nodes.create("before")
    nodes.end(1)
    snapshot.write_bytes(content)
    nodes.start(1)
    assert nodes.voters() == {1: "A" * 22}, "a static voter has the zero id"
    assert "kraft.version" in nodes.quorum("remove", 1).stderr


def test_a_quorum_that_is_upgraded_with_wrong_advertised_addresses_keeps_working_and_names_them(nodes):
    def configure(node, shift):
        static = ",".join(f"{voter}@{nodes.controller(voter)}" for voter in (1, 2, 3))
        nodes.configure(node, f"controller.quorum.voters={static}", "advertised.listeners="
                        f"PLAINTEXT://localhost:{nodes.port + node},CONTROLLER://{nodes.controller(node + shift)}")

    for node in (1, 2, 3):
        configure(node, 5)
        nodes.format(node)
    nodes.start(1, 2, 3)
    nodes.create("before")
    subprocess.run([nodes.apus, "features", "upgrade", "--feature", "kraft.version=1", "-b", nodes.plain],
                   check=False, capture_output=True)
    nodes.create("during")
    log = nodes.folder / f"{nodes.describe()['leader']}.log"
    wait_until(lambda: "does not answer at its advertised address" in log.read_text(), 10, "the leader names the cause")
    assert nodes.has_voters(1, 2, 3)
    for node in (1, 2, 3):
        nodes.end(node)
        configure(node, 0)
    nodes.start(1, 2, 3)
    nodes.create("after")
    assert nodes.has_voters(1, 2, 3)


def kraft_version(nodes):
    output = kafka_tool("features", "--bootstrap-server", nodes.plain, "describe")
    [line] = [line.split() for line in output.splitlines() if "kraft.version" in line]
    return int(line[line.index("FinalizedVersionLevel:") + 1])


@needs_kafka
def test_kafkas_tools_upgrade_a_static_quorum_and_change_its_voters(nodes):
    static = "controller.quorum.voters=" + ",".join(f"{node}@{nodes.controller(node)}" for node in (1, 2))
    for node in (1, 2):
        nodes.configure(node, static)
        nodes.format(node)
    nodes.configure(3, roles="controller")
    nodes.format(3, "--no-initial-controllers")
    nodes.start(1, 2, 3)
    nodes.create("before")
    assert kraft_version(nodes) == 0
    kafka_tool("features", "--bootstrap-server", nodes.plain, "upgrade", "--feature", "kraft.version=1")
    wait_until(lambda: kraft_version(nodes) == 1, 10, "the brokers report kraft.version 1")
    with pytest.raises(AssertionError, match="downgrade"):
        kafka_tool("features", "--bootstrap-server", nodes.plain, "downgrade", "--feature", "kraft.version=0")
    kafka_tool("metadata-quorum", "--bootstrap-server", nodes.plain, "--command-config", str(nodes.file(3)),
               "add-controller")
    status = kafka_tool("metadata-quorum", "--bootstrap-controller", nodes.controller(3), "describe", "--status")
    [voters] = [json.loads(line.split(":", 1)[1]) for line in status.splitlines() if line.startswith("CurrentVoters")]
    assert voters == [{"id": node, "directoryId": nodes.directory(node),
                       "endpoints": [f"CONTROLLER://{nodes.controller(node)}"]} for node in (1, 2, 3)]
    kafka_tool("metadata-quorum", "--bootstrap-controller", nodes.controller(1), "remove-controller",
               "--controller-id", "2", "--controller-directory-id", nodes.directory(2))
    assert nodes.has_voters(1, 3)
    log = nodes.folder / "data-1" / "__cluster_metadata-0" / "00000000000000000000.log"
    dump = kafka_tool("dump-log", "--cluster-metadata-decoder", "--files", str(log))
    assert (dump.count("KRaftVersion {"), dump.count("KRaftVoters {")) == (1, 3)


@needs_kafka
@pytest.mark.long
@pytest.mark.timeout(900)
def test_a_dynamic_quorum_of_kafka_is_rolled_to_apus_and_back(nodes):
    start_three(nodes, "metadata.log.max.record.bytes.between.snapshots=2000", kafka=True)
    nodes.create("rolled", replicas=3)
    written = []

    def is_in_sync():
        admin = AdminClient({"bootstrap.servers": nodes.plain})
        return len(admin.list_topics("rolled", timeout=60).topics["rolled"].partitions[0].isrs) == 3

    for kafka in (False, True):
        for node in (1, 2, 3):
            nodes.end(node, signal.SIGTERM)
            nodes.start(node, kafka=kafka)
            wait_until(is_in_sync, 60, f"node {node} is in sync", pause=0.5)
            # Both programs remove and add nodes of both programs, as the leadership moves.
            changed = node % 3 + 1
            nodes.describe("remove", changed)
            nodes.describe("add", "--config", nodes.file(changed))
            assert nodes.has_voters(1, 2, 3)
            written.append(f"{node} {kafka}".encode())
            producer = Producer({"bootstrap.servers": nodes.plain, "enable.idempotence": True})
            producer.produce("rolled", written[-1])
            assert producer.flush(30 * PATIENCE) == 0
    consumer = Consumer({"bootstrap.servers": nodes.plain, "group.id": "unused", "enable.auto.commit": False})
    consumer.assign([TopicPartition("rolled", 0, 0)])
    assert [message.value() for message in consumer.consume(len(written), 30 * PATIENCE)] == written
    consumer.close()
