"""The new consumer group protocol (KIP-848) with unmodified clients: partitions move without stopping other members,
and members and coordinators may be killed.
"""

import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import uuid

import pytest
from confluent_kafka import Consumer, Producer
from confluent_kafka.admin import AdminClient, NewTopic

from client_releases import JavaClient
from cluster import Cluster, alter_broker, free_port, kafka_tool, wait_until
from command_line import Shell
from group_members import committed, fill, numbers, poll_until
from replaceable_node import ADDRESS, ReplaceableNode, is_serving
from tools import needs_java_clients, needs_kafka
from topics import new_topic


@pytest.fixture(scope="module")
def cluster(apus, request):
    """A cluster that detects failed members within seconds; with Kafka's defaults it takes 45."""
    folder = pathlib.Path(tempfile.mkdtemp(prefix="apus-consumers-"))
    cluster = Cluster(apus, folder, free_port(), extra=[
        "group.consumer.min.session.timeout.ms=3000", "group.consumer.session.timeout.ms=6000",
        "group.consumer.min.heartbeat.interval.ms=500", "group.consumer.heartbeat.interval.ms=500",
        "group.consumer.max.assignment.interval.ms=3600000"])
    cluster.start()
    yield cluster
    assert set(cluster.stop().values()) == {0}
    if request.session.testsfailed == 0:
        shutil.rmtree(folder)


def make_consumer(cluster, group, **settings):
    return Consumer({"bootstrap.servers": cluster.plain, "group.id": group, "group.protocol": "consumer",
                     "auto.offset.reset": "earliest", "enable.auto.commit": False, **settings})


def describe(cluster, group):
    admin = AdminClient({"bootstrap.servers": cluster.plain})
    return admin.describe_consumer_groups([group])[group].result(20)


def test_partitions_move_between_members_and_offsets_are_kept(cluster):
    topic, group = new_topic(cluster), f"c-{uuid.uuid4().hex[:8]}"
    fill(cluster, topic, 90)
    consumers = [make_consumer(cluster, group) for _ in range(2)]
    found = []
    consumers[0].subscribe([topic])
    poll_until(consumers[:1], lambda: numbers(consumers[0]) == [0, 1, 2] and len(found) >= 90, 30, "one consumes", found)
    consumers[1].subscribe([topic])
    poll_until(consumers, lambda: sorted(sum(map(numbers, consumers), [])) == [0, 1, 2] and all(map(numbers, consumers)),
               30, "both have partitions", found)
    assert set(found) == set(range(90))
    consumers[0].commit(asynchronous=False)
    for consumer in consumers:
        consumer.close()
    fill(cluster, topic, 30, first=90)
    successor, rest = make_consumer(cluster, group), []
    successor.subscribe([topic])
    poll_until([successor], lambda: len(rest) >= 30, 30, "the successor has the rest", rest)
    successor.close()


@pytest.mark.parametrize("nodes", [[None], [0, 1, 2]], ids=["all brokers", "single brokers"])
def test_the_next_assignment_waits_for_the_interval(cluster, nodes):
    key = "group.consumer.assignment.interval.ms"
    topic, group = new_topic(cluster), f"c-{uuid.uuid4().hex[:8]}"
    consumers = [make_consumer(cluster, group) for _ in range(2)]

    def is_assigning():
        """Without an interval, the heartbeat that adds a member also computes the assignment."""
        return "Assigning" in Shell(cluster.program, "-b", cluster.plain).run(f"groups describe --group {group} --json").stdout

    for node in nodes:
        alter_broker(cluster, key, "3600000", node)
    try:
        consumers[0].subscribe([topic])
        poll_until(consumers[:1], lambda: numbers(consumers[0]) == [0, 1, 2], 30, "the first has all partitions")
        consumers[1].subscribe([topic])
        poll_until(consumers, is_assigning, 30, "the group waits for its next assignment")
        assert [numbers(consumer) for consumer in consumers] == [[0, 1, 2], []]
    finally:
        for node in nodes:
            alter_broker(cluster, key, None, node)
    poll_until(consumers, lambda: numbers(consumers[1]), 30, "the second has partitions")
    for consumer in consumers:
        consumer.close()


def test_topics_by_pattern(cluster):
    group, prefix = f"c-{uuid.uuid4().hex[:8]}", f"p{uuid.uuid4().hex[:8]}"
    topic = new_topic(cluster)
    consumer = make_consumer(cluster, group)
    consumer.subscribe([f"^{topic[:-2]}.*"])
    poll_until([consumer], lambda: numbers(consumer) == [0, 1, 2], 30, f"the topic's partitions ({prefix})")
    consumer.close()


MEMBER = """
import sys, confluent_kafka
consumer = confluent_kafka.Consumer({"bootstrap.servers": sys.argv[1], "group.id": sys.argv[2], "group.protocol": "consumer"})
consumer.subscribe([sys.argv[3]])
while True:
    consumer.poll(0.1)
    if consumer.assignment(): print("assigned", flush=True)
"""


def test_a_killed_member_loses_its_partitions(cluster):
    topic, group = new_topic(cluster), f"c-{uuid.uuid4().hex[:8]}"
    other = subprocess.Popen([sys.executable, "-c", MEMBER, cluster.plain, group, topic], stdout=subprocess.PIPE)
    try:
        assert other.stdout.readline() == b"assigned\n"
        consumer = make_consumer(cluster, group)
        consumer.subscribe([topic])
        poll_until([consumer], lambda: 0 < len(numbers(consumer)) < 3, 30, "both have partitions")
    finally:
        other.send_signal(signal.SIGKILL)
        other.wait()
    poll_until([consumer], lambda: numbers(consumer) == [0, 1, 2], 30, "the survivor has all partitions")
    consumer.close()


def test_members_go_on_when_their_coordinator_is_killed(cluster):
    topic, group = new_topic(cluster), f"c-{uuid.uuid4().hex[:8]}"
    fill(cluster, topic, 30)
    assigned, found = [], []
    consumer = make_consumer(cluster, group)
    consumer.subscribe([topic], on_assign=lambda _, partitions: assigned.append(len(partitions)))
    poll_until([consumer], lambda: len(found) >= 30, 30, "the consumer has everything", found)
    consumer.commit(asynchronous=False)
    coordinator = describe(cluster, group).coordinator.id
    cluster.kill(coordinator)
    try:
        fill(cluster, topic, 30, first=30)
        poll_until([consumer], lambda: len(found) >= 60, 60, "the consumer goes on", found)
        consumer.commit(asynchronous=False)
        wait_until(lambda: committed(cluster, group, topic) == {0: 20, 1: 20, 2: 20}, 20, "the offsets are there")
        assert sum(assigned) == 3, "nothing was assigned anew"
    finally:
        cluster.start(coordinator)
    consumer.close()


def test_a_group_changes_its_protocol_while_it_runs(cluster):
    topic, group = new_topic(cluster), f"c-{uuid.uuid4().hex[:8]}"
    classic = {"group.protocol": "classic", "session.timeout.ms": 10_000, "heartbeat.interval.ms": 500,
               "partition.assignment.strategy": "cooperative-sticky"}
    members = []

    def is_shared():
        return all(map(numbers, members)) and sorted(sum(map(numbers, members), [])) == [0, 1, 2]

    # From the second generation on, librdkafka's assignments have user data.
    for settings in classic, classic, {}:
        members.append(make_consumer(cluster, group, **settings))
        members[-1].subscribe([topic])
        poll_until(members, is_shared, 30, f"{len(members)} members share the partitions")
    members.pop().close()
    poll_until(members, is_shared, 30, "the classic consumers have all partitions again")
    for member in members:
        member.close()


def test_the_groups_command_knows_them(cluster, apus):
    topic, group = new_topic(cluster), f"c-{uuid.uuid4().hex[:8]}"
    consumer = make_consumer(cluster, group)
    consumer.subscribe([topic])
    poll_until([consumer], lambda: numbers(consumer) == [0, 1, 2], 30, "the consumer has all partitions")
    result = subprocess.run([apus, "groups", "describe", "--group", group, "-b", cluster.plain], capture_output=True,
                            text=True, timeout=60)
    assert "state Stable  members 1" in result.stdout and "assignment uniform" in result.stdout, result
    consumer.close()


@needs_java_clients
def test_the_java_client_shares_with_another(cluster, tmp_path):
    topic, group = new_topic(cluster), f"c-{uuid.uuid4().hex[:8]}"
    java = JavaClient("4.4.0", tmp_path)
    fill(cluster, topic, 30)
    assert java.run(cluster.plain, "group", topic, group, "consumer", "30") == ["30"]
    assert committed(cluster, group, topic) == {0: 10, 1: 10, 2: 10}
    consumer = make_consumer(cluster, group)
    consumer.subscribe([topic])
    poll_until([consumer], lambda: numbers(consumer) == [0, 1, 2], 30, "the consumer has all partitions")
    fill(cluster, topic, 30, first=30)
    found = []
    poll_until([consumer], lambda: len(found) >= 30, 30, "the other client goes on", found)
    assert set(found) == set(range(30, 60))
    consumer.close()


@needs_kafka
def test_kafkas_tools(cluster):
    topic, group = new_topic(cluster), f"c-{uuid.uuid4().hex[:8]}"
    fill(cluster, topic, 30)
    base = ["--bootstrap-server", cluster.plain]
    out = kafka_tool("console-consumer", *base, "--topic", topic, "--group", group, "--from-beginning", "--max-messages",
                     "30", "--timeout-ms", "60000", "--consumer-property", "group.protocol=consumer")
    # The tool also reports that its option was renamed.
    assert sorted(int(line) for line in out.split() if line.isdigit()) == list(range(30))
    rows = [line.split() for line in kafka_tool("groups", *base, "--list").splitlines() if line.startswith(group)]
    assert rows == [[group, "Consumer", "consumer"]]
    consumer = make_consumer(cluster, group)
    consumer.subscribe([topic])
    poll_until([consumer], lambda: numbers(consumer) == [0, 1, 2], 30, "the consumer has all partitions")
    state = kafka_tool("consumer-groups", *base, "--describe", "--group", group, "--state")
    assert "Stable" in state and "uniform" in state
    consumer.close()


@needs_kafka
def test_settings_of_a_group(cluster):
    group = f"c-{uuid.uuid4().hex[:8]}"
    base = ["--bootstrap-server", cluster.plain, "--entity-type", "groups", "--entity-name", group]
    kafka_tool("configs", *base, "--alter", "--add-config", "consumer.session.timeout.ms=7000")
    # The broker that answers may know the change slightly later.
    wait_until(lambda: "consumer.session.timeout.ms=7000" in kafka_tool("configs", *base, "--describe"), 20, "it is set")
    with pytest.raises(AssertionError, match="must be greater than or equal to group.consumer.min.session.timeout.ms"):
        kafka_tool("configs", *base, "--alter", "--add-config", "consumer.session.timeout.ms=700")


@needs_kafka
@pytest.mark.parametrize("first", ["kafka", pytest.param("apus", marks=pytest.mark.long)])
def test_a_live_group_changes_hands(apus, tmp_path, first):
    """Members continue in their epochs when another program takes over the coordinator's log."""
    def epochs():
        out = kafka_tool("consumer-groups", "--bootstrap-server", ADDRESS, "--describe", "--group", "live", "--state",
                         "--verbose")
        return next(line.split()[-4:] for line in out.splitlines() if line.startswith("live"))

    node = ReplaceableNode(apus, tmp_path)
    node.create(first)
    try:
        wait_until(is_serving, 30, "the first program serves")
        admin = AdminClient({"bootstrap.servers": ADDRESS})
        for future in admin.create_topics([NewTopic("events", 3, 1)]).values():
            future.result(30)
        assigned, found = [], []
        consumer = Consumer({"bootstrap.servers": ADDRESS, "group.id": "live", "group.protocol": "consumer",
                             "auto.offset.reset": "earliest"})
        consumer.subscribe(["events"], on_assign=lambda _, partitions: assigned.append(len(partitions)))
        poll_until([consumer], lambda: numbers(consumer) == [0, 1, 2], 30, "the consumer has all partitions")
        before = epochs()
        node.stop()
        node.start("apus" if first == "kafka" else "kafka")
        wait_until(is_serving, 30, "the other program serves")
        producer = Producer({"bootstrap.servers": ADDRESS})
        for partition in range(3):
            producer.produce("events", b"1", partition=partition)
        assert producer.flush(30) == 0
        poll_until([consumer], lambda: len(found) == 3, 60, "the consumer goes on", found)
        assert epochs() == before
        assert sum(assigned) == 3, "nothing was assigned anew"
        consumer.close()
    finally:
        node.stop()


def test_a_static_member_that_has_closed_is_described_as_stopped(cluster):
    topic, group = new_topic(cluster), f"c-{uuid.uuid4().hex[:8]}"
    shell = Shell(cluster.program, "-b", cluster.plain)
    consumer = make_consumer(cluster, group, **{"group.instance.id": "kept"})
    consumer.subscribe([topic])
    poll_until([consumer], lambda: numbers(consumer) == [0, 1, 2], 30, "it has all partitions")
    assert "member has stopped" not in shell.run(f"groups describe --group {group}").stdout

    consumer.close()

    wait_until(lambda: shell.run(f"groups describe --group {group}").stdout.count("member has stopped") == 3, 20, "it is noted")
