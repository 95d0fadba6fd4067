"""Apus and Kafka load each other's records of share groups, and Kafka's tool manages these groups.

Skipped where Kafka is absent.
"""

import contextlib

import pytest
from cluster import kafka_tool, wait_until
from messages import Connection
from replaceable_node import ADDRESS, PORT, ReplaceableNode, is_serving
from tools import needs_kafka

pytestmark = needs_kafka


def ask(api, version, **fields):
    """Repeats the request until the coordinators are ready."""
    def attempt():
        with contextlib.closing((connection := Connection(PORT)).socket):
            response = connection.ask(api, version, **fields)
        return None if any(f"'ErrorCode': {code}," in repr(response) for code in (14, 15, 16)) else response
    return wait_until(attempt, 60, f"{api} is answered")


def heartbeat(member, epoch, group="queue"):
    topics = ["t"] if epoch == 0 else None
    return ask("ShareGroupHeartbeat", 1, GroupId=group, MemberId=member, MemberEpoch=epoch, SubscribedTopicNames=topics)


def join(member, group="queue"):
    wait_until(lambda: heartbeat(member, 0, group)["Assignment"]["TopicPartitions"], 60, f"{member} has partitions")


def described(group):
    [found] = ask("ShareGroupDescribe", 1, GroupIds=[group])["Groups"]
    found["Members"].sort(key=lambda member: member["MemberId"])
    return found


def offsets(group):
    [found] = ask("DescribeShareGroupOffsets", 1, Groups=[{"GroupId": group, "Topics": None}])["Groups"]
    return sorted((one["PartitionIndex"], one["StartOffset"]) for topic in found["Topics"] for one in topic["Partitions"])


@pytest.mark.parametrize("first", [pytest.param("kafka", marks=pytest.mark.long), "apus"])
def test_share_groups_change_hands(apus, tmp_path, first):
    def tool(*arguments):
        return kafka_tool("share-groups", "--bootstrap-server", ADDRESS, *arguments)

    node = ReplaceableNode(apus, tmp_path)
    node.create(first)
    try:
        wait_until(is_serving, 30, "the first program serves")
        ask("CreateTopics", 7, Topics=[{"Name": "t", "NumPartitions": 2, "ReplicationFactor": 1}])
        ask("FindCoordinator", 3, Key="queue")
        for program in ("apus" if first == "kafka" else "kafka", first):
            # Each program writes all types of records and tombstones.
            for member, group in [("a", "queue"), ("b", "queue"), ("left", "queue"), ("a", "idle"), ("a", "deleted")]:
                join(member, group)
            for member, group in [("left", "queue"), ("a", "idle"), ("a", "deleted")]:
                assert heartbeat(member, -1, group)["ErrorCode"] == 0
            tool("--group", "idle", "--reset-offsets", "--topic", "t", "--to-earliest", "--execute")
            assert "successful" in tool("--group", "deleted", "--delete")
            # The last epoch gets its assignment.
            wait_until(lambda: heartbeat("a", 0)["MemberEpoch"] == heartbeat("b", 0)["MemberEpoch"]
                       == described("queue")["GroupEpoch"], 30, "the group settles")
            before = described("queue"), described("idle")
            node.stop()
            node.start(program)
            wait_until(is_serving, 30, f"{program} serves")
            assert (described("queue"), described("idle")) == before
            assert described("deleted")["ErrorCode"] == 69
            assert (offsets("queue"), offsets("idle")) == ([(0, -1), (1, -1)], [(0, 0), (1, 0)])
            # The other program finds nothing to change.
            epoch = before[0]["GroupEpoch"]
            response = heartbeat("a", epoch)
            assert (response["ErrorCode"], response["MemberEpoch"], response["Assignment"]) == (0, epoch, None)
            assert described("queue") == before[0]
            assert sorted(tool("--list").split()) == ["idle", "queue"]
            assert "Successful" in tool("--group", "idle", "--delete-offsets", "--topic", "t")
            assert offsets("idle") == []
    finally:
        node.stop()
