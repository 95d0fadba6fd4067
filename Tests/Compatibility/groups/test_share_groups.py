"""Queues with Java's and librdkafka's share consumers, Kafka's tools and `apus consume`."""

import collections
import contextlib
import json
import shlex
import subprocess
import threading

import pytest
from cluster import KAFKA, ROOT, kafka_home, kafka_tool, wait_until
from command_line import Shell
from confluent_kafka import AcknowledgeType, Producer, ShareConsumer
from share_groups import QUICK, new_group, offsets, write
from tools import SOURCE_ADDRESS, needs_kafka
from topics import leader, new_topic

WORKERS = ROOT / "Tests/Compatibility/programs/ShareWorkers.java"
KILLS = """\
summary: Each node is killed, with its leaders and coordinators.
topics: [{ name: orders, partitions: 6 }]
workload: { rate: 200, warm-up: 15 s, duration: 30 s }
faults: [{ at: 1 s, kill: next, for: 2 s, times: 3, every: 7 s }]
expect: { lost: 0, duplicated: 0 }
"""
quick_cluster = pytest.mark.parametrize("own_cluster", [QUICK], indirect=True, ids=["quick"])


@contextlib.contextmanager
def java_workers(cluster, group, topic, *modes):
    """Yields the words of the lines that `ShareWorkers.java` has printed so far."""
    command = ["java", "-XX:TieredStopAtLevel=1", "-cp", f"{kafka_home()}/libs/*", WORKERS]
    lines = []
    with subprocess.Popen([*command, cluster.plain, group, topic, *modes], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        reader = threading.Thread(target=lambda: lines.extend(map(str.split, process.stdout)))
        reader.start()
        try:
            yield lines
        finally:
            process.stdin.close()
            try:
                process.wait(90)
            finally:
                process.kill()
                reader.join()
    assert process.returncode == 0


@needs_kafka
@quick_cluster
def test_java_consumers_accept_release_reject_and_renew(own_cluster):
    topic, group = new_topic(own_cluster, 1), new_group(own_cluster, **{"apus.share.retry.backoff.ms": "10"})
    write(own_cluster, topic, ["accept", "release", "reject", "renew", "accept"])
    with java_workers(own_cluster, group, topic, "batch_optimized", "record_limit") as lines:
        listing = Shell(own_cluster.program, "-b", own_cluster.plain)
        wait_until(lambda: offsets(own_cluster, group) == [(1, 1)] and f"{topic}:0:1" in listing.run(f"groups dead-letters -g {group}").stdout,
                   60, "one record is kept, and the others are finished", 0.1)
    assert listing.run(f"groups redrive -g {group} --all").stdout == "Sent back 1 letter.\n"
    assert listing.run(f"consume -t {topic} --share-group {group} -n 1 --timeout-ms 20000").stdout == "release\n"
    assert offsets(own_cluster, group) == [(5, 0)]
    deliveries = sorted((int(line[2]), int(line[3])) for line in lines if line[0] == "got")
    assert deliveries == [(0, 1), (1, 1), (1, 2), (1, 3), (1, 4), (1, 5), (2, 1), (3, 1), (3, 1), (4, 1)]
    assert not [line for line in lines if line[0] == "failed"]


@needs_kafka
@pytest.mark.long
@quick_cluster
def test_java_consumers_lose_nothing_when_leaders_and_coordinators_are_killed(own_cluster):
    topic, group = new_topic(own_cluster, 3), new_group(own_cluster)
    with java_workers(own_cluster, group, topic, "batch_optimized", "record_limit", "record_limit") as lines:
        for turn, node in enumerate([0, 1, 2, 0]):
            write(own_cluster, topic, ["accept"] * 6000, 3)
            wait_until(lambda least=turn * 6000 + 500: sum(line[0] == "got" for line in lines) > least, 60, "the consumers work")
            own_cluster.kill(node)
            for partition in range(3):
                leader(own_cluster, topic, partition)
            own_cluster.start(node)
            wait_until(lambda: all(map(own_cluster.is_in_sync, [topic, "__share_group_state"])), 60, "the node is in sync")
        wait_until(lambda: offsets(own_cluster, group) == [(8000, 0)] * 3, 120, "all records are finished", 0.2)
    stored, delivered = set(), set()
    for word, partition, offset, *_ in lines:
        assert word != "got" or (partition, offset) not in stored, f"{partition}/{offset} came again after its acknowledgement"
        {"got": delivered, "stored": stored, "failed": set()}[word].add((partition, offset))
    assert len(delivered) == 24_000


@quick_cluster
def test_librdkafka_reads_committed_records_and_the_command_reads_the_rest(apus, own_cluster):
    topic = new_topic(own_cluster, 1)
    group = new_group(own_cluster)
    producer = Producer({**own_cluster.settings(), "transactional.id": group})
    producer.init_transactions(30)
    for value, end in [("aborted", producer.abort_transaction), ("one", producer.commit_transaction),
                       ("aborted", producer.abort_transaction), ("two", producer.commit_transaction)]:
        producer.begin_transaction()
        producer.produce(topic, value)
        producer.flush(30)
        end(30)
    seen = collections.Counter()
    with ShareConsumer({**own_cluster.settings(), "group.id": group, "share.acknowledgement.mode": "explicit"}) as consumer:
        consumer.subscribe([topic])

        def is_finished():
            for message in consumer.poll(0.2):
                seen[message.value()] += 1
                is_first = (message.value(), message.delivery_count()) == (b"one", 1)
                consumer.acknowledge(message, AcknowledgeType.RELEASE if is_first else AcknowledgeType.ACCEPT)
            return offsets(own_cluster, group) == [(8, 0)]
        wait_until(is_finished, 60, "all records and markers are finished")
    assert seen == {b"one": 2, b"two": 1}

    write(own_cluster, topic, list("abcde"))
    shell, line = Shell(apus, "--bootstrap-server", own_cluster.plain), f"consume --topic {topic} --share-group {group} --max-messages"
    assert [shell.run(line, count).stdout.split() for count in ("2", "3")] == [["a", "b"], ["c", "d", "e"]]
    assert offsets(own_cluster, group) == [(13, 0)]


@needs_kafka
@pytest.mark.long
@quick_cluster
def test_kafkas_tools_read_describe_and_reset_a_queue(own_cluster):
    topic, group = new_topic(own_cluster, 1), new_group(own_cluster)
    target = ["--bootstrap-server", own_cluster.plain, "--group", group]
    write(own_cluster, topic, ["one", "two"])
    for _ in range(2):
        assert kafka_tool("console-share-consumer", *target, "--topic", topic, "--max-messages", "2").split() == ["one", "two"]
        described = kafka_tool("share-groups", *target, "--describe").split()
        assert described[-5:] == [group, topic, "0", "2", "0"]
        kafka_tool("share-groups", *target, "--reset-offsets", "--topic", topic, "--to-earliest", "--execute")
    write(own_cluster, topic, ["more"] * 998)
    assert ", 1000," in kafka_tool("share-consumer-perf-test", *target, "--topic", topic, "--num-records", "1000")


@needs_kafka
@pytest.mark.long
def test_a_share_consumer_goes_on_while_each_node_is_killed(apus, tmp_path):
    SOURCE_ADDRESS.require()
    client = f"{shlex.quote(str(KAFKA))} console-share-consumer --bootstrap-server $BOOTSTRAP --topic orders"
    scenario = tmp_path / "queue.yaml"
    scenario.write_text(KILLS)
    done = subprocess.run([apus, "chaos", "run", scenario, "--json", "--dir", tmp_path / "run", "--client",
                           f"{client} --formatter-property print.partition=true --formatter-property print.value=false"],
                          capture_output=True, text=True, timeout=300, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    # A consumer that does not recover pauses from the first kill to the end.
    assert [(one["partitions"], one["longestPause"] < 25) for one in json.loads(done.stdout)["clients"]] == [(6, True)]
