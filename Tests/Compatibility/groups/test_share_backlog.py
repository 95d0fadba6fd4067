"""A share group drains small segments from the object store in few fetches."""

import contextlib
import re

import pytest
from cluster import wait_until
from cold_topics import TIERED, new_node, new_topic, numbered, read
from messages import Connection
from records import produce
from share_groups import QUICK

SEGMENTS, SIZE = 12, 2000


@pytest.fixture
def node(apus, tmp_path):
    with new_node(apus, tmp_path, None, *QUICK, "share.coordinator.state.topic.min.isr=1").start() as node:
        yield node


def stored(node, count, size=SIZE, segment_bytes=3000):
    """A topic that is only in the store, with one job in each batch. It is tiered last, so only their size ends its segments."""
    topic = new_topic(node, {"internal.segment.bytes": str(segment_bytes)})
    settings = {"bootstrap.servers": node.address, "linger.ms": 0, "enable.idempotence": True}
    produce(settings, topic, ({"value": value, "timestamp": 1} for value in numbered(count, size)), batched=False)
    node.run("configs", "set", "-b", node.address, "--topic", topic, *map("=".join, TIERED.items()))
    for offset in [*range(0, count, 100), count]:
        node.await_cold(topic, offset)
    return topic


@contextlib.contextmanager
def worker(node, topic):
    """A function that fetches so many jobs once."""
    node.run("groups", "reset-offsets", "-b", node.address, "-g", "workers", "-t", topic, "--share", "--to-earliest", "--execute")
    with Connection(node.port) as connection:
        [found] = connection.ask("Metadata", 12, Topics=[{"Name": topic}])["Topics"]

        def fetch(count):
            response = connection.ask(
                "ShareFetch", 2, GroupId="workers", MemberId="a", ShareSessionEpoch=0, MaxWaitMs=20_000, MinBytes=1, MaxRecords=count,
                BatchSize=500, Topics=[{"TopicId": found["TopicId"], "Partitions": [{"PartitionIndex": 0}]}])
            [partition] = response["Responses"][0]["Partitions"]
            ranges = [(each["FirstOffset"], each["LastOffset"]) for each in partition["AcquiredRecords"]]
            return ranges, re.findall(rb"\d+ x{%d}" % SIZE, partition["Records"])

        yield fetch


def test_one_fetch_has_all_segments_that_are_in_the_cache(node):
    topic = stored(node, SEGMENTS)
    values = read(node, topic)
    with worker(node, topic) as fetch:
        assert fetch(500) == ([(0, SEGMENTS - 1)], values)


def test_the_store_is_read_ahead_of_a_share_group_at_any_offset(node):
    with worker(node, stored(node, SEGMENTS)) as fetch:
        assert fetch(1) == ([(0, 0)], numbered(1, SIZE))
        wait_until(lambda: node.metric("apus_cloud_cache_bytes") >= SEGMENTS * SIZE, 20, "the later segments are in the cache")


@pytest.mark.parametrize(("count", "size", "segment_bytes"), [
    pytest.param(100, 15_000, 1 << 20, id="slices"),
    # The cache has at most 1,000 entries.
    pytest.param(1100, SIZE, 3000, id="indexes", marks=pytest.mark.long)])
def test_what_a_consumer_has_finished_is_evicted_before_the_rest_of_a_share_groups_slice(node, count, size, segment_bytes):
    jobs = stored(node, 3, segment_bytes=1 << 20)
    [segment] = node.store.glob("topics/*/*/segments/*")
    other = stored(node, count, size, segment_bytes)
    with worker(node, jobs) as fetch:
        assert fetch(1) == ([(0, 0)], numbered(1, SIZE))
        assert len(read(node, other)) == count
        # Only the cache has the other jobs now. The first comes again if its lock has expired.
        segment.unlink()
        assert fetch(500)[1][-2:] == numbered(2, SIZE, start=1)
