"""A share group drains small segments from the object store in few fetches."""

import re

import pytest
from cluster import wait_until
from cold_topics import TIERED, new_node, new_topic, numbered, read, write
from messages import Connection
from share_groups import QUICK

SEGMENTS, SIZE = 12, 2000


@pytest.fixture
def backlog(apus, tmp_path):
    """A node with an empty cache, a topic with one job in each segment, and a function that fetches so many jobs once."""
    configs = [*QUICK, "share.coordinator.state.topic.min.isr=1"]
    with new_node(apus, tmp_path, None, *configs).start() as node, Connection(node.port) as connection:
        topic = new_topic(node, TIERED | {"internal.segment.bytes": "3000"})
        for number, value in enumerate(numbered(SEGMENTS, SIZE)):
            write(node, topic, [value], start=number)
            node.await_cold(topic, number + 1)
        node.run("groups", "reset-offsets", "-b", node.address, "-g", "workers", "-t", topic, "--share", "--to-earliest", "--execute")
        [found] = connection.ask("Metadata", 12, Topics=[{"Name": topic}])["Topics"]

        def fetch(count):
            response = connection.ask(
                "ShareFetch", 2, GroupId="workers", MemberId="a", ShareSessionEpoch=0, MaxWaitMs=20_000, MinBytes=1, MaxRecords=count,
                BatchSize=500, Topics=[{"TopicId": found["TopicId"], "Partitions": [{"PartitionIndex": 0}]}])
            [partition] = response["Responses"][0]["Partitions"]
            ranges = [(each["FirstOffset"], each["LastOffset"]) for each in partition["AcquiredRecords"]]
            return ranges, re.findall(rb"\d+ x{%d}" % SIZE, partition["Records"])

        yield node, topic, fetch


def test_one_fetch_has_all_segments_that_are_in_the_cache(backlog):
    node, topic, fetch = backlog
    values = read(node, topic)
    assert fetch(500) == ([(0, SEGMENTS - 1)], values)


def test_the_store_is_read_ahead_of_a_share_group_at_any_offset(backlog):
    node, _, fetch = backlog
    assert fetch(1) == ([(0, 0)], numbered(1, SIZE))
    wait_until(lambda: node.metric("apus_cloud_cache_bytes") >= SEGMENTS * SIZE, 20, "the later segments are in the cache")
