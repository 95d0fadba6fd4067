"""The APIs and versions that Kafka 4.4 adds, with its Java client."""

import pytest
from client_releases import JavaClient
from cluster import create_topic, java, wait_until
from confluent_kafka.admin import NewTopic
from messages import Connection
from nodes import Nodes
from tools import needs_java_clients

pytestmark = needs_java_clients


@pytest.fixture(scope="module")
def run(tmp_path_factory):
    client = JavaClient("4.4.0", tmp_path_factory.mktemp("classes"), ["NewestVersions"])
    return lambda *arguments: java(client.classes, "NewestVersions", *arguments).splitlines()


def test_offsets_are_committed_by_topic_id_and_a_refused_deletion_says_why(cluster, admin, run):
    create_topic(admin, NewTopic("newest", 1, 3))
    committed, stale, missing, offset, *deletions = run("commit", cluster.plain, "newest")
    assert (committed, offset) == ("committed", "1")
    # Before version 6, both are ILLEGAL_GENERATION.
    assert "member epoch is stale" in stale and "group id does not exist" in missing
    assert [line.split(":")[0] for line in deletions] == ["GroupNotEmptyException", "done", "GroupIdNotFoundException"]
    # The client sends version 3, but does not show its message.
    messages = set()
    for node in cluster.processes:
        with Connection(cluster.port + node) as connection:
            messages.add(connection.ask("DeleteGroups", 3, GroupsNames=["newest"])["Results"][0]["ErrorMessage"])
    assert messages == {None, "Group newest not found."}


def test_a_former_controller_is_unregistered_and_kafka_still_reads_the_log(apus, tmp_path, run):
    nodes = Nodes(apus, tmp_path)

    def registered():
        with Connection(nodes.port + 101) as connection:
            return sorted(entry["BrokerId"] for entry in connection.ask("DescribeCluster", 1, EndpointType=2)["Brokers"])

    nodes.configure(1)
    nodes.configure(2, roles="controller")
    nodes.format(1, "--standalone")
    nodes.format(2, "--no-initial-controllers")
    try:
        nodes.start(1, 2)
        nodes.describe("add", 2)
        wait_until(lambda: registered() == [1, 2], 20, "both are registered")
        assert run("unregister", nodes.plain, 2)[0].startswith("InvalidRequestException: Controller 2 is a voter.")
        nodes.describe("remove", 2)
        nodes.end(2)
        assert run("unregister", nodes.plain, 2) == ["done"]
        assert registered() == [1]
        assert run("unregister", nodes.plain, 2) == ["ControllerIdNotRegisteredException: Controller 2 is not registered."]
        for kafka in (False, True):
            nodes.end(1)
            nodes.start(1, kafka=kafka)
            nodes.create(f"after-{kafka}")
            assert registered() == [1]
    finally:
        for node in list(nodes.processes):
            nodes.end(node)
