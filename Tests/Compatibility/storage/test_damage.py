"""A byte changes on the disk of a running broker."""

import re
import subprocess

import pytest
from cluster import PATIENCE, log, wait_until
from cold_topics import cold_topic, new_node, numbered
from confluent_kafka.admin import AdminClient
from records import produce
from topics import create, leader

# So many that they are sent from the file, and not from memory.
VALUES = [b"amount=100", *numbered(300)]


def damaged_topic(cluster, replicas):
    """A topic in whose leader's file the amount is 900, that leader, and a function that tells whether the file is right."""
    settings = {"bootstrap.servers": cluster.plain}
    topic = create(AdminClient(settings), replicas=replicas, **{"min.insync.replicas": "1"})
    produce(settings | {"batch.size": 100_000}, topic, VALUES)
    # The change goes through the page cache, in which a process trusts what it has just written.
    for node in range(3):
        cluster.leave(node)
    cluster.start(0, 1, 2)
    wait_until(lambda: cluster.is_in_sync(topic), 30, "all replicas are in sync")
    node = leader(cluster, topic).leader_id
    segment = cluster.folder / str(node) / "data" / f"{topic}-0" / f"{0:020}.log"
    whole = segment.read_bytes()
    with open(segment, "r+b") as file:
        file.seek(whole.index(b"amount=100"))
        file.write(b"amount=900")
    return topic, node, lambda: segment.read_bytes() == whole


def read_first(cluster, topic):
    command = ["kcat", "-b", cluster.plain, "-C", "-t", topic, "-o", "beginning", "-c", "1", "-q"]
    return subprocess.run(command, capture_output=True, timeout=30 * PATIENCE, check=False)


def metric(cluster, node, name):
    return float(re.search(rf"^{name} (\S+)", cluster.scrape(node), re.MULTILINE)[1])


def test_kcat_gets_the_right_bytes_and_the_file_is_repaired(own_cluster):
    cluster = own_cluster
    topic, node, is_right = damaged_topic(cluster, replicas=3)
    assert read_first(cluster, topic).stdout == b"amount=100\n"
    assert is_right()
    assert re.search(rf"repaired a damaged batch.*{topic}-0", log(cluster, node))
    assert metric(cluster, node, "apus_log_repairs_total") == 1


@pytest.mark.long
def test_without_a_good_copy_a_consumer_gets_an_error(own_cluster):
    cluster = own_cluster
    topic, node, _ = damaged_topic(cluster, replicas=1)
    result = read_first(cluster, topic)
    assert result.stdout == b"" and b"Broker: Invalid message" in result.stderr
    assert metric(cluster, node, "apus_log_damaged") == 1
    assert re.search(rf"no other replica has given a good copy.*{topic}-0", log(cluster, node))
    admin = AdminClient({"bootstrap.servers": cluster.plain})
    admin.delete_topics([topic])[topic].result(30)
    wait_until(lambda: metric(cluster, node, "apus_log_damaged") == 0, 30, "the damage is forgotten")


# A byte of the header of a batch, and a bit in it.
UNCHECKED_BITS = {"offset": (6, 1), "length": (11, 1), "epoch": (15, 64)}


def damage_last_batch(segment, field):
    whole, start = bytearray(segment.read_bytes()), 0
    while (end := start + 12 + int.from_bytes(whole[start + 8:start + 12], "big")) < len(whole):
        start = end
    position, bit = UNCHECKED_BITS[field]
    whole[start + position] ^= bit
    segment.write_bytes(whole)


@pytest.mark.long
@pytest.mark.parametrize(("field", "is_eligible"), [
    ("offset", False), ("offset", True), ("length", False), ("length", True), ("epoch", False)])
def test_a_replica_copies_a_last_batch_again_whose_header_is_damaged(own_cluster, field, is_eligible):
    cluster = own_cluster
    settings = {"bootstrap.servers": cluster.plain}
    topic = create(AdminClient(settings), replicas=3)
    for _ in range(3):
        # Such a batch is not in the journal, whose replay would repair it.
        produce(settings, topic, [bytes(200_000)])
    segment = cluster.folder / "0" / "data" / f"{topic}-0" / f"{0:020}.log"
    whole = segment.read_bytes()
    stopped = [2, 1, 0] if is_eligible else [0]
    for node in stopped:
        (cluster.kill if field == "epoch" else cluster.leave)(node)
    damage_last_batch(segment, field)
    if is_eligible:
        servers = [[cluster.program, "server", cluster.folder / str(node) / "server.properties"] for node in range(3)]
        # Node 2 makes a quorum, but cannot lead.
        cluster.processes[2] = subprocess.Popen(servers[2], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        refused = subprocess.run(servers[0], capture_output=True, text=True, timeout=10 * PATIENCE, check=False)
        assert refused.returncode != 0 and "is damaged; start the other replicas" in refused.stdout + refused.stderr
    cluster.start(*(node for node in stopped if node not in cluster.processes))
    wait_until(lambda: segment.read_bytes() == whole and cluster.is_in_sync(topic), 30, "the replica has the right bytes")


@pytest.mark.long
def test_the_scrub_finds_a_damaged_object_that_nobody_reads(apus, tmp_path):
    with new_node(apus, tmp_path, None, "apus.log.scrub.interval.ms=500").start() as node:
        cold_topic(node, numbered(100))
        segment = max(node.store.glob("topics/*/*/segments/*"))
        whole = segment.read_bytes()
        segment.write_bytes(whole.replace(b"99 x", b"98 x"))
        wait_until(lambda: node.metric("apus_cloud_store_failing") == 1, 30, "the alarm is raised")
        assert segment.name in node.run("health", f"127.0.0.1:{node.port + 250}", status=1).stdout
