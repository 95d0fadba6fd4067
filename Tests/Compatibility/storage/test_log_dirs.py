"""Replicas move between the log directories of a broker (KIP-113), and the procedures of docs/operate/disks.md."""

import json
import pathlib
import shutil
import subprocess
import tempfile
import threading

import pytest
from cluster import Cluster, alter_broker, create_topic, free_port, kafka_tool, wait_until
from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from messages import Connection
from tools import needs_kafka
from topics import purge

THROTTLE = "replica.alter.log.dirs.io.max.bytes.per.second"
UNKNOWN_PARTITION, REPLICA_NOT_AVAILABLE, INVALID_ASSIGNMENT, STORAGE_ERROR, DIRECTORY_NOT_FOUND = 3, 9, 39, 56, 57


class Disks(Cluster):
    """Three nodes with three log directories each. The metadata log is in the first."""

    def path(self, name, node=0):
        return str(self.folder / str(node) / name)

    def create(self, topic, assignment=((0, 1, 2),), records=0, **config):
        layout = NewTopic(topic, len(assignment), replica_assignment=[list(one) for one in assignment],
                          config={"min.insync.replicas": "1", **config})
        create_topic(AdminClient({"bootstrap.servers": self.plain}), layout)
        self.await_topic(topic)
        producer = Producer({"bootstrap.servers": self.plain, "batch.num.messages": 5})
        for number in range(records):
            producer.produce(topic, b"%1000d" % number, partition=0)
        assert producer.flush(30) == 0

    def alter(self, topic, path, node=0, partition=0):
        with Connection(self.port + node) as connection:
            answer = connection.ask("AlterReplicaLogDirs", 2, Dirs=[
                {"Path": path, "Topics": [{"Name": topic, "Partitions": [partition]}]}])
        return answer["Results"][0]["Partitions"][0]["ErrorCode"]

    def described(self, topic, node=0):
        """The replica of partition 0 and its copy, by the name of the log directory."""
        with Connection(self.port + node) as connection:
            answer = connection.ask("DescribeLogDirs", 4, Topics=[{"Topic": topic, "Partitions": [0]}])
        return {pathlib.Path(result["LogDir"]).name: one["Partitions"][0]
                for result in answer["Results"] for one in result["Topics"]}

    def places(self, topic, node=0):
        return {name: one["IsFutureKey"] for name, one in self.described(topic, node).items()}

    def folders(self, topic, node=0):
        return sorted(str(path.relative_to(self.path("", node)))
                      for path in pathlib.Path(self.path("", node)).glob(f"*/{topic}-*"))

    def await_home(self, topic, name, node=0):
        wait_until(lambda: self.places(topic, node) == {name: False}, 30, f"{topic} is in {name}")
        wait_until(lambda: self.folders(topic, node) == [f"{name}/{topic}-0"], 20, "nothing else is left")

    def settle(self, topic, name, node=0):
        assert self.alter(topic, self.path(name, node), node) == 0
        self.await_home(topic, name, node)

    def named(self, topic):
        """The name of the log directory of node 0 that the metadata has for partition 0, whose first replica it is."""
        topic_id, directory = None, None
        for record, fields in self.metadata():
            if record == "TopicRecord" and fields["name"] == topic:
                topic_id = fields["topicId"]
            elif record.startswith("Partition") and fields["topicId"] == topic_id and fields.get("directories"):
                directory = fields["directories"][0]
        return next((name for name in self.directories if (path := pathlib.Path(self.path(name), "meta.properties"))
                     .exists() and f"directory.id={directory}" in path.read_text()), None)

    def throttle(self, rate):
        alter_broker(self, THROTTLE, rate)

    def read(self, topic):
        consumer = Consumer({"bootstrap.servers": self.plain, "group.id": "none", "enable.partition.eof": True,
                             "enable.auto.commit": False})
        consumer.assign([TopicPartition(topic, 0, -2)])
        values = []
        while not (message := consumer.poll(30)).error():
            values.append(int(message.value()))
        assert message.error().code() == KafkaError._PARTITION_EOF
        consumer.close()
        return values

    def command(self, *words, status=0):
        result = subprocess.run([self.program, "log-dirs", *words, "-b", self.plain], capture_output=True, text=True,
                                timeout=120, check=False)
        assert result.returncode == status, result.stdout + result.stderr
        return result.stdout + result.stderr

    def set_directories(self, names):
        """Changes log.dirs of node 0, which is stopped, and formats the new ones."""
        properties = pathlib.Path(self.path("server.properties"))
        properties.write_text(f"{properties.read_text()}log.dirs={','.join(map(self.path, names))}\n")
        cluster_id = pathlib.Path(self.path("one/meta.properties")).read_text().split("cluster.id=")[1].split()[0]
        subprocess.run([self.program, "storage", "format", "-t", cluster_id, "-c", properties, "--ignore-formatted"],
                       check=True, capture_output=True)


def running(apus, request):
    folder = pathlib.Path(tempfile.mkdtemp(prefix="apus-log-dirs-"))
    cluster = Disks(apus, folder, free_port(), directories=("one", "two", "three"),
                    extra=["replica.high.watermark.checkpoint.interval.ms=200"])
    try:
        cluster.start()
        yield cluster
    finally:
        cluster.stop()
    if request.session.testsfailed == 0:
        shutil.rmtree(folder)


@pytest.fixture(scope="module")
def disks(apus, request):
    yield from running(apus, request)


@pytest.fixture
def own_disks(apus, request):
    yield from running(apus, request)


def slow_move(disks, topic, **options):
    """Begins a move from `two` to `three` that ends only without its throttle."""
    disks.create(topic, records=300, **options)
    disks.settle(topic, "two")
    disks.throttle("1000")
    assert disks.alter(topic, disks.path("three")) == 0
    wait_until(lambda: disks.described(topic)["three"]["PartitionSize"] > 0, 20, "the copy has begun")


def test_the_answers_and_wishes(disks):
    disks.create("elsewhere", [(1, 2)])
    assert disks.alter("elsewhere", disks.path("two") + "/") == DIRECTORY_NOT_FOUND
    assert disks.alter("elsewhere", disks.path("two")) == REPLICA_NOT_AVAILABLE
    assert disks.alter("elsewhere", disks.path("two"), partition=1) == UNKNOWN_PARTITION
    for topic in ("wished", "wished-too"):
        assert disks.alter(topic, disks.path("three")) == UNKNOWN_PARTITION
        disks.create(topic)
        assert disks.places(topic) == {"three": False}


def test_a_move_is_described_redirected_cancelled_and_ends_with_its_topic(disks):
    slow_move(disks, "slow")
    found = disks.described("slow")
    assert found["three"]["IsFutureKey"] and 0 < found["three"]["OffsetLag"] < 300 and not found["two"]["IsFutureKey"]
    [future] = pathlib.Path(disks.path("three")).glob("slow-0.*-future")
    assert len(future.name) == len("slow-0.-future") + 32 and disks.named("slow") == "two"
    assert disks.alter("slow", disks.path("one")) == 0 and disks.places("slow") == {"one": True, "two": False}
    disks.settle("slow", "two")
    assert disks.alter("slow", disks.path("three")) == 0
    admin = AdminClient({"bootstrap.servers": disks.plain})
    admin.delete_topics(["slow"])["slow"].result(30)
    purge(disks, "slow")
    wait_until(lambda: disks.folders("slow") == [], 20, "the replica and its copy are deleted")
    disks.throttle(None)


def test_reassign_sees_cancels_and_undoes_moves_between_directories(disks):
    def reassign(*words, plan=None):
        result = subprocess.run([disks.program, "reassign", *words, "--json", "-b", disks.plain], check=False,
                                input=json.dumps(plan), capture_output=True, text=True)
        return json.loads(result.stdout)

    slow_move(disks, "planned")
    assert [(row["topic"], row["state"]) for row in reassign("verify")["partitions"]] == [("planned", "moving")]
    assert [row["cancelled"] for row in reassign("cancel", "--all")["partitions"]] == [True]
    disks.await_home("planned", "two")
    disks.throttle(None)
    entry = {"topic": "planned", "partition": 0, "replicas": [0, 1, 2], "log_dirs": [disks.path("one") + "/", "any", "any"]}
    rollback = reassign("execute", "-f", "-", plan={"partitions": [entry]})["rollback"]
    disks.await_home("planned", "one")
    reassign("execute", "-f", "-", plan=rollback)
    disks.await_home("planned", "two")


def test_clients_notice_nothing_while_leader_and_follower_move(disks):
    disks.create("busy", **{"segment.bytes": "1048576"})
    errors, committed, done = [], [], threading.Event()
    producer = Producer({"bootstrap.servers": disks.plain, "transactional.id": "mover", "linger.ms": 0})
    producer.init_transactions(30)

    def write():
        number = 0
        while not done.is_set():
            producer.begin_transaction()
            numbers, number = range(number, number + 20), number + 20
            for one in numbers:
                producer.produce("busy", b"%1000d" % one, on_delivery=lambda error, _: error and errors.append(error))
            producer.flush(30)
            if number % 60:
                producer.commit_transaction(30)
                committed.extend(numbers)
            else:
                producer.abort_transaction(30)

    writer = threading.Thread(target=write)
    writer.start()
    try:
        for name in ("one", "two", "three", "one"):
            count = len(committed)
            wait_until(lambda least=count + 60: len(committed) > least, 30, "more is written")
            for node in (0, 1):
                assert disks.alter("busy", disks.path(name, node), node) == 0
            wait_until(lambda home=name: all(disks.places("busy", node) == {home: False} for node in (0, 1)), 30,
                       "both replicas have moved")
    finally:
        done.set()
        writer.join()
    wait_until(lambda: disks.read("busy") == committed, 30, "exactly the committed records are read")
    assert errors == [] and disks.named("busy") == "one" and disks.is_in_sync("busy")
    epochs = pathlib.Path(disks.path("one/busy-0/leader-epoch-checkpoint")).read_text()
    assert epochs == "0\n1\n0 0\n", "the leader epoch has not changed"


def test_the_command(disks):
    disks.create("cli", [(2, 1)], records=10)
    one, two = disks.path("one", 2), disks.path("two", 2)
    assert "cli-0" in disks.command("move", "--broker", "2", "--to", two + "/", "cli-0")
    assert disks.places("cli", 2) == {"two": False}
    described = json.loads(disks.command("describe", "--json"))
    [found] = [entry for entry in described if entry["path"] == two]
    assert len(described) == 9 and int(found["usable_bytes"]) > 0 and int(found["bytes"]) > 10_000
    assert not found["offline"] and not found["cordoned"]
    assert "planned" in disks.command("empty", "--broker", "2", two, "--dry-run")
    moves = json.loads(disks.command("empty", "--broker", "2", two, "--json"))
    assert {move["state"] for move in moves} == {"moved"}
    assert two not in disks.command("describe", "--broker", "2", "--replicas")
    assert disks.alter("cli", two, 2) == INVALID_ASSIGNMENT and "cordoned" in disks.command("describe")
    assert "apus log-dirs uncordon --broker 2" in disks.command("move", "--broker", "2", "--to", two, "cli-0", status=1)
    disks.command("uncordon", "--broker", "2", two)
    assert "cordoned" not in disks.command("describe")
    for words, message in [(["--broker", "7", "--to", one, "cli-0"], "the brokers are 0, 1, 2"),
                           (["--broker", "2", "--to", "/nowhere", "cli-0"], f"it has {one}"),
                           (["--broker", "2", "--to", one, "cli-9"], "no replica of cli-9"),
                           (["--broker", "2", "--to", one, "cli"], "such as orders-0")]:
        assert message in disks.command("move", *words, status=1)


def test_the_directory_with_the_metadata_log_is_not_emptied(disks):
    one = disks.path("one", 1)
    for options in ([], ["--dry-run"]):
        refusal = disks.command("empty", "--broker", "1", one + "/", *options, status=1)
        assert "has the metadata log of controller 1" in refusal and "cp -a" in refusal
    assert "cordoned" not in disks.command("describe", "--broker", "1")
    disks.command("empty", "--broker", "1", one, "--keep-metadata-log", "--dry-run")


def test_a_replica_returns_to_a_broker_whose_disk_is_offline(own_disks):
    disks = own_disks

    def move(topic, replicas):
        subprocess.run([disks.program, "reassign", "execute", "-t", topic, "--replicas", replicas, "--wait", "-b", disks.plain],
                       check=True, capture_output=True, timeout=60)

    def offline_replicas(topic):
        with Connection(disks.port + 1) as connection:
            answer = connection.ask("Metadata", 9, Topics=[{"Name": topic}])
        return answer["Topics"][0]["Partitions"][0]["OfflineReplicas"]

    def leave_and_return(topic):
        wait_until(lambda: offline_replicas(topic) == [0] and offline_replicas("witness") == [], 20, "one replica is offline")
        move(topic, "1,2")
        move(topic, "1,0")
        assert list(disks.places(topic)) in (["one"], ["three"])

    for topic in ("running", "restarted"):
        disks.create(topic, [(1, 0)], records=20)
        disks.settle(topic, "two")
    disks.create("witness", [(1, 0)])
    disks.settle("witness", "one")
    two, gone = pathlib.Path(disks.path("two")), disks.folder / "gone"
    two.rename(gone)
    # The next checkpoint finds the failure.
    disks.create("other", records=1)
    wait_until(lambda: "offline" in disks.command("describe", "--broker", "0"), 20, "the failure is found")
    leave_and_return("running")
    disks.leave(0)
    two.write_text("not a directory")
    disks.start(0)
    leave_and_return("restarted")
    for topic in ("running", "restarted"):
        disks.settle(topic, "one")
        disks.settle(topic, "three")

    # The earlier logs are back, and the current ones are offline.
    three = pathlib.Path(disks.path("three"))
    disks.leave(0)
    two.unlink()
    gone.rename(two)
    three.rename(gone)
    three.write_text("not a directory")
    disks.start(0)
    wait_until(lambda: disks.places("witness") == {"one": False}, 20, "the broker has opened its logs")
    assert disks.places("running") == disks.places("restarted") == {}

    disks.leave(0)
    three.unlink()
    gone.rename(three)
    disks.start(0)
    for topic in ("running", "restarted"):
        wait_until(lambda topic=topic: disks.places(topic) == {"three": False}, 20, "the new log is served")
        assert not (three / f"{topic}-0/replica.recreated").exists()
        assert [path.name.endswith("-stray") for path in two.glob(f"{topic}-0*")] == [True]
        wait_until(lambda topic=topic: disks.is_in_sync(topic), 30, "the replica is in sync")


def test_a_move_resumes_after_a_kill_and_after_a_shutdown(own_disks):
    disks = own_disks
    slow_move(disks, "resumed", assignment=[(0,)])
    for end in (disks.kill, disks.leave):
        end(0)
        disks.start(0)
        assert disks.places("resumed") == {"two": False, "three": True}
    disks.throttle(None)
    disks.await_home("resumed", "three")
    assert disks.read("resumed") == list(range(300)) and disks.named("resumed") == "three"


@pytest.mark.long
@pytest.mark.parametrize("failing", ["two", "three"])
def test_a_disk_fails_during_a_move_and_is_replaced(own_disks, failing):
    disks = own_disks
    slow_move(disks, "failing")
    pathlib.Path(disks.path(failing)).rename(disks.path("gone"))
    # The next checkpoint finds the failure.
    disks.create("other", records=1)
    wait_until(lambda: disks.alter("failing", disks.path("three")) == STORAGE_ERROR, 20, "the failure is found")
    left = {} if failing == "two" else {"two": False}
    wait_until(lambda: disks.places("failing") == left, 20, "the move is given up")
    assert "offline" in disks.command("describe")
    assert disks.read("failing") == list(range(300))
    disks.throttle(None)
    disks.leave(0)
    shutil.rmtree(disks.path("gone"))
    disks.set_directories(disks.directories)
    disks.start(0)
    disks.await_home("failing", "three" if failing == "two" else "two")
    wait_until(lambda: disks.is_in_sync("failing") and disks.is_in_sync("other"), 30, "the replicas are in sync")


@pytest.mark.long
def test_a_disk_is_added_and_a_healthy_one_removed(own_disks):
    disks = own_disks
    disks.create("single", [(0,)], records=50)
    disks.settle("single", "two")
    disks.leave(0)
    disks.set_directories(["one", "two", "three", "four"])
    disks.start(0)
    for name in ("one", "three"):
        disks.command("cordon", "--broker", "0", disks.path(name))
    disks.command("empty", "--broker", "0", disks.path("two"))
    disks.leave(0)
    shutil.rmtree(disks.path("two"))
    disks.set_directories(["one", "three", "four"])
    disks.start(0)
    assert disks.places("single") == {"four": False} and disks.read("single") == list(range(50))


@pytest.mark.long
@needs_kafka
def test_kafkas_tools(disks, tmp_path):
    disks.create("tool", [(0, 1)], records=50)
    disks.settle("tool", "one")
    plan = tmp_path / "plan.json"
    plan.write_text(json.dumps({"version": 1, "partitions": [
        {"topic": "tool", "partition": 0, "replicas": [0, 2], "log_dirs": [disks.path("two"), disks.path("three", 2)]}]}))
    arguments = ["reassign-partitions", "--bootstrap-server", disks.plain, "--reassignment-json-file", str(plan)]
    assert "Successfully started" in kafka_tool(*arguments, "--execute", "--replica-alter-log-dirs-throttle", "1000000")
    disks.await_home("tool", "two")
    disks.await_home("tool", "three", 2)
    wait_until(lambda: disks.folders("tool", 1) == [], 20, "the reassignment is complete")
    verified = kafka_tool(*arguments, "--verify")
    assert verified.count("completed successfully") == 2 and "Clearing broker-level throttles" in verified, verified
    listed = kafka_tool("log-dirs", "--bootstrap-server", disks.plain, "--describe", "--topic-list", "tool")
    brokers = json.loads(listed.strip().splitlines()[-1])["brokers"]
    assert sorted(one["logDir"] for broker in brokers for one in broker["logDirs"] if one["partitions"]) == [
        disks.path("two"), disks.path("three", 2)]
