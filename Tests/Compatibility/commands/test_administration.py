"""The administration commands with real nodes, and compared with Kafka's tools."""

import fcntl
import json
import os
import pty
import re
import select
import signal
import struct
import subprocess
import termios
import uuid

import pytest
from cluster import PATIENCE, free_port, kafka_tool, log, paused, wait_until
from command_line import Shell
from confluent_kafka import Consumer, TopicPartition
from secured import SecuredCluster
from tools import needs_kafka


@pytest.fixture
def shell(cluster):
    """It uses one broker, which shows each change in the next command."""
    return Shell(cluster.program, "-b", cluster.plain.split(",")[0])


@pytest.fixture
def topic(cluster, shell):
    """Two partitions with one replica."""
    name = f"admin-{uuid.uuid4().hex[:8]}"
    shell.run(f"topics create -t {name} -p 2 -r 1 -c min.insync.replicas=1")
    cluster.await_topic(name)
    yield name
    shell.run(f"topics delete -t {name} --if-exists")


def fill(shell, topic, count, size=10, partition=0):
    shell.run(f"produce -t {topic} --partition {partition}", input=("x" * size + "\n") * count)


def place(shell, topic, replicas):
    shell.run(f"reassign execute -t {topic} --replicas {replicas} --wait")


def test_configs_take_units_and_tell_partial_failure(shell, topic):
    shell.run(f"configs set -t {topic} retention.ms=7d --add-config segment.bytes=64MiB,cleanup.policy=[compact,delete]")
    shell.run(f"configs set -t {topic} --subtract cleanup.policy=compact")
    shell.run(f"configs set -t {topic} --validate-only retention.ms=1s")
    shell.run(f"configs delete --entity-type topics --entity-name {topic} min.insync.replicas")
    wanted = {"cleanup.policy": "delete", "retention.ms": "604800000", "segment.bytes": "67108864"}
    assert shell.configs(f"-t {topic}") == wanted
    assert "604800000 (7d)" in shell.run(f"configs describe -t {topic}").stdout

    assert "at most" in shell.error(f"configs set -t {topic} retention.ms=999999999999d")
    assert "segment.bytes" in shell.error(f"configs set -t {topic} segment.bytes=10GB retention.ms=1d")
    assert "did you mean retention.ms?" in shell.error(f"configs set -t {topic} retention.mss=1")
    assert "the brokers are 0, 1, 2" in shell.error("configs describe --broker 9")
    assert "apus quotas" in shell.error("configs describe --entity-type users", code=2)
    assert shell.configs(f"-t {topic}") == wanted

    results = shell.json(f"configs set -t {topic} -t missing-{topic} retention.ms=1h", code=3)
    assert [(one["changed"], one["error"] and one["error"]["code"]) for one in results] == [
        (True, None), (False, "UNKNOWN_TOPIC_OR_PARTITION")]


def test_configs_of_brokers_and_groups(shell):
    group = f"group-\x1b[2J-{uuid.uuid4().hex[:8]}"
    for entity, name, text, value in [
        ("--broker 1", "log.cleaner.backoff.ms", "16s", "16000"),
        ("--broker-defaults", "log.cleaner.backoff.ms", "17s", "17000"),
        (f"--group {group}", "consumer.session.timeout.ms", "50s", "50000"),
    ]:
        assert "\x1b" not in shell.run(f"configs set {entity} {name}={text}").stdout
        assert shell.configs(entity)[name] == value
        assert "\x1b" not in shell.run("configs describe --entity-type groups --timeout 1m").stdout
        shell.run(f"configs delete {entity} {name}")
        assert name not in shell.configs(entity)
    assert shell.configs("--broker 2 node.id") == {"node.id": "2"}


def test_partitions_are_added(shell, topic):
    assert shell.json(f"topics alter -t {topic} --partitions 3 --replica-assignment 0,0,2 -c retention.ms=1d")["altered"]
    assert shell.partitions(topic, "replicas")[2:] == [[2]]
    assert "INVALID_PARTITIONS" in shell.error(f"topics alter -t {topic} --partitions 2 -c retention.ms=2d")
    assert shell.configs(f"-t {topic}")["retention.ms"] == "86400000"
    assert not shell.json(f"topics alter -t missing-{topic} --partitions 2 --if-exists")["altered"]
    assert "'apus topics list' shows the topics" in shell.error(f"topics delete -t missing-{topic}")
    assert [one["deleted"] for one in shell.json(f"topics delete -t missing-{topic} -t {topic}", code=3)] == [False, True]


def test_records_are_deleted(shell, topic):
    def earliest(line, **options):
        return [one["earliestAfter"] for one in shell.json(f"topics delete-records {line}", **options)["partitions"]]

    fill(shell, topic, 10)
    assert earliest(f"-t {topic} --all --dry-run") == [10, 0]
    assert earliest(f"-t {topic} --older-than 1h") == [0, 0]
    assert earliest(f"-t {topic} --before-offset 4", code=3) == [4, None]
    file = json.dumps({"version": 1, "partitions": [{"topic": topic, "partition": 0, "offset": 6}]})
    assert earliest("--offset-json-file -", input=file) == [6]
    assert shell.json(f"topics describe -t {topic} --offsets")[0]["partitions"][0]["earliest"] == 6
    assert earliest(f"-t {topic}:0 --before-datetime 2999-01-01T00:00:00Z") == [10]
    assert "specify --topic with" in shell.error(f"topics delete-records -t {topic}", code=2)


def test_the_replication_factor_changes_and_leaders_are_elected(shell, topic):
    fill(shell, topic, 10)
    leaders = shell.partitions(topic, "leader")
    assert "disallowed" in shell.error(f"reassign execute -t {topic} -r 3 --disallow-replication-factor-change")
    assert "needs 4 brokers" in shell.error(f"reassign execute -t {topic} -r 4")
    result = shell.json(f"reassign execute -t {topic} -r 3 --throttle 100MB --wait")
    assert [sorted(isr) for isr in shell.partitions(topic, "isr")] == [[0, 1, 2]] * 2
    assert shell.partitions(topic, "leader") == leaders
    assert shell.configs(f"-t {topic}") == {"min.insync.replicas": "1"}

    order = [node for node in range(3) if node != leaders[0]] + [leaders[0]]
    place(shell, f"{topic}:0", ",".join(map(str, order)))
    assert [(one["elected"], one["leader"]) for one in shell.json(f"leaders elect -t {topic}")] == [
        (True, order[0]), (False, leaders[1])]
    assert "may lose records" in shell.error("leaders elect --election-type UNCLEAN", code=2)

    shell.run("reassign execute -f - --wait", input=json.dumps(result["rollback"]))
    assert shell.partitions(topic, "replicas") == [[leader] for leader in leaders]


def throttles(shell, topic):
    entities = [f"-t {topic}", "--broker 0", "--broker 1"]
    return [{name: value for name, value in shell.configs(one).items() if "throttled" in name} for one in entities]


def test_a_throttled_move_is_listed_and_cancelled(shell, topic):
    place(shell, topic, "0")
    fill(shell, topic, 80, size=100_000)
    plan = json.dumps({"partitions": [{"topic": topic, "partition": 0, "replicas": [1]}]})
    shell.run("reassign execute -f - --throttle 1kB/s", input=plan)
    try:
        rates = {f"{side}.replication.throttled.rate": "1000" for side in ("leader", "follower")}
        lists = {"leader.replication.throttled.replicas": "0:0", "follower.replication.throttled.replicas": "0:1"}
        assert throttles(shell, topic) == [lists, rates, rates]
        [move] = shell.json("reassign list")["partitions"]
        assert (move["replicas"], move["target"]) == ([0], [1])
        assert (shell.partitions(topic, "addingReplicas"), shell.partitions(topic, "removingReplicas")) == ([[1], []], [[0], []])
        assert shell.json(f"topics describe -t {topic} --under-replicated-partitions") == []
        assert re.search(r"partitions 2  replicas 1 .*\n.*Adding +Removing", shell.run(f"topics describe -t {topic}").stdout)
        assert int(move["copied_bytes"]) < 8_000_000 < int(move["total_bytes"])
        assert shell.json("reassign verify -f -", input=plan, code=3)["removedThrottles"] is None
        assert "--additional" in shell.error(f"reassign execute -t {topic}:1 --replicas 2")
        assert [one["topic"] for one in shell.json("top -i 100ms")["moves"]] == [topic]
    finally:
        shell.run("reassign cancel --all")
    assert throttles(shell, topic) == [{}, {}, {}]
    assert shell.json("reassign verify -f -", input=plan, code=1)["partitions"][0]["state"] == "different"


def test_a_plan_with_a_mistake_changes_nothing(shell, topic):
    before = shell.partitions(topic, "replicas")
    good = {"topic": topic, "partition": 0, "replicas": [0, 1]}
    for bad, words in [({"partition": 7}, "does not exist"), ({"partition": 1, "replicas": [9]}, "broker 9"), ({}, "twice")]:
        assert words in shell.error("reassign execute -f - --throttle 1MB", input=json.dumps({"partitions": [good, good | bad]}))
    assert "not valid JSON" in shell.error("reassign execute -f -", input="{")
    assert (shell.partitions(topic, "replicas"), throttles(shell, topic)) == (before, [{}, {}, {}])


def test_users_log_in_with_the_passwords_that_were_set(apus, tmp_path):
    cluster = SecuredCluster(apus, tmp_path / "cluster", free_port())
    cluster.start()
    try:
        shell = Shell(apus, "-b", cluster.plain.split(",")[0], "--command-config", cluster.client_file())

        def logs_in(user, mechanism, password):
            options = ["-b", shell.options[1], "--command-config", cluster.client_file(user, mechanism, password)]
            return Shell(apus, *options).run("topics list", code=None).returncode == 0

        (tmp_path / "password").write_text("from a file\r\n")
        assert "piped" not in shell.run("users set erin", input="piped, a=b\n").stdout
        shell.run("users set finn -m SCRAM-SHA-512 --iterations 8192 --password-file", tmp_path / "password")
        assert shell.json("users list finn") == [
            {"name": "finn", "credentials": [{"mechanism": "SCRAM-SHA-512", "iterations": 8192}]}]
        assert logs_in("erin", "SCRAM-SHA-256", "piped, a=b") and logs_in("finn", "SCRAM-SHA-512", "from a file")
        assert "empty" in shell.error("users set erin", input="\n")
        assert [one["mechanisms"] for one in shell.json("users delete erin gus", code=3)] == [
            ["SCRAM-SHA-256", "SCRAM-SHA-512"], []]
        assert not logs_in("erin", "SCRAM-SHA-256", "piped, a=b")
    finally:
        cluster.stop()


def test_features_change_and_status_follows_the_nodes(own_cluster):
    shell = Shell(own_cluster.program, "-b", own_cluster.plain.split(",")[0])

    def level():
        return {one["feature"]: one["level"] for one in shell.json("features describe")["features"]}["group.version"]

    shell.run("features disable -f group.version --dry-run")
    assert level() == 1
    shell.run("features downgrade -f group.version=0")
    assert level() == 0
    assert [one["feature"] for one in shell.json("features upgrade -r 4.3") if one["changed"]] == ["group.version"]
    assert "needs a downgrade" in shell.error("features upgrade --metadata 3.9")
    assert "kraft.version" in shell.error("features upgrade -f kraft.version=9")
    assert "has no feature 'other'" in shell.error("features upgrade -f other=1")

    def condition():
        result = shell.run("cluster status --json --timeout 1s", code=None)
        return json.loads(result.stdout)["condition"], result.returncode

    shell.run("topics create -t single -p 3 -r 1")
    shell.run("topics create -t stuck --replica-assignment 2")
    shell.run("groups reset-offsets -g saved -t single --to-earliest --execute")
    wait_until(lambda: condition() == ("healthy", 0), 20, "the cluster is healthy")
    own_cluster.leave(2)
    wait_until(lambda: condition() == ("impaired", 3), 20, "a partition has no leader")
    assert "first replica must be running" in shell.error("leaders elect", code=3)
    assert shell.run("groups reset-offsets -g saved --to-current --export").stdout == "single,0,0\nsingle,1,0\nsingle,2,0\n"
    shell.run("reassign execute -t stuck --replicas 0")
    assert "start the partition's brokers and cancel again" in shell.error("reassign cancel -t stuck")
    shell.run("topics delete -t single -t stuck")
    wait_until(lambda: condition() == ("degraded", 0), 20, "only a broker is missing")
    with paused(own_cluster.processes[0]):
        assert condition() == ("down", 1)
    own_cluster.kill(1)
    wait_until(lambda: "no active controller" in shell.run("cluster status --timeout 1s", code=None).stderr, 20, "no quorum")
    own_cluster.kill(0)
    assert condition() == ("down", 1)


def test_a_local_cluster_grows(apus, tmp_path):
    local = Shell(apus, "--dir", tmp_path / "local")
    try:
        configs = "-c log.retention.ms=3d -c apus.inspection.enable=false -c apus.schema.registry.enable=false"
        servers = local.json(f"cluster up --port {free_port()} {configs}")["bootstrapServers"]
        shell = Shell(apus, "-b", servers.split(",")[0])
        shell.run("topics create -t orders -p 4")
        assert local.json("cluster up --nodes 4")["added"] == [3]
        assert shell.configs("--broker 3 process.roles log.retention.ms") == {
            "log.retention.ms": "259200000", "process.roles": "broker"}
        shell.run("reassign execute -t orders --broker-list 0,1,2,3 --wait")
        assert [broker["replicas"] for broker in shell.json("cluster status")["brokers"]] == [2, 4, 4, 2]
        assert "keeps its 4 nodes" in local.run("cluster up --nodes 2").stderr
        assert [node["up"] for node in local.json("cluster status")] == [True] * 4
    finally:
        local.run("cluster down", code=None)
    assert [node["up"] for node in local.json("cluster status", code=1)] == [False] * 4


def test_top_reports_rates_and_lag(cluster, shell, topic):
    consumer = Consumer({"bootstrap.servers": cluster.plain, "group.id": topic})
    consumer.commit(offsets=[TopicPartition(topic, 0, 0)], asynchronous=False)
    consumer.close()
    words = [shell.program, "top", "--json", "-i", "100ms", "-n", "0", *shell.options]
    with subprocess.Popen(words, stdout=subprocess.PIPE) as top:
        def is_reported():
            report = json.loads(top.stdout.readline())
            [load] = [one for one in report["topics"] if one["topic"] == topic]
            lag = [one["lag"] for one in report["groups"] if one["group"] == topic]
            return lag == [500] and round(load["recordsPerSecond"] * report["spanMs"] / 10_000) == 50

        try:
            top.stdout.readline()
            fill(shell, topic, 500)
            wait_until(is_reported, 10, "500 records are reported", pause=0)
        finally:
            top.kill()
    text = shell.run("top -i 100ms").stdout
    assert "Records/s" in text and "\x1b" not in text


@pytest.mark.parametrize("ending, code", [(b"q", 0), (signal.SIGINT, 0), (signal.SIGTERM, 143)])
def test_top_restores_the_terminal(shell, ending, code):
    ours, theirs = pty.openpty()
    fcntl.ioctl(theirs, termios.TIOCSWINSZ, struct.pack("HHHH", 24, 80, 0, 0))
    modes, shown = termios.tcgetattr(theirs), bytearray()

    def shows(text, count=1):
        while select.select([ours], [], [], 0)[0]:
            shown.extend(os.read(ours, 65536))
        return shown.count(text) >= count

    words = [shell.program, "top", "-i", "100ms", *shell.options]
    with subprocess.Popen(words, stdin=theirs, stdout=theirs, env=dict(os.environ, TERM="xterm")) as top:
        try:
            wait_until(lambda: shows(b" UTC ", 2), 20, "the clock advances")
            assert termios.tcgetattr(theirs) != modes
            os.write(ours, ending) if isinstance(ending, bytes) else top.send_signal(ending)
            assert top.wait(20 * PATIENCE) == code
        finally:
            top.kill()
    wait_until(lambda: shows(b"\x1b[?25h\x1b[?1049l"), 5, "the cursor and the screen are restored")
    assert termios.tcgetattr(theirs) == modes and shown.count(b"\x1b[2J") == 1
    os.close(ours)
    os.close(theirs)


@pytest.mark.long
@needs_kafka
def test_kafkas_tools_agree(shell, topic, tmp_path):
    def kafka(tool, *words):
        return kafka_tool(tool, "--bootstrap-server", shell.options[1], *words)

    shell.run(f"configs set -t {topic} retention.ms=7d")
    described = kafka("configs", "--describe", "--topic", topic)
    assert dict(re.findall(r"^  (\S+?)=(\S*) sensitive", described, re.MULTILINE)) == shell.configs(f"-t {topic}")

    levels = dict(re.findall(r"Feature: (\S+).*FinalizedVersionLevel: (\S+)", kafka("features", "describe")))
    assert levels == {one["feature"]: one["release"] or str(one["level"])
                      for one in shell.json("features describe")["features"]}

    shell.run(f"users set {topic} --password secret --iterations 5000 -m SCRAM-SHA-256")
    assert "SCRAM-SHA-256=iterations=5000" in kafka("configs", "--describe", "--user", topic)
    shell.run(f"users delete {topic}")

    # Each tool completes what the other began.
    place(shell, topic, "0")
    plan = tmp_path / "plan.json"
    plan.write_text(shell.run(f"reassign generate -t {topic} --broker-list 1,2").stdout)
    kafka("reassign-partitions", "--execute", "--reassignment-json-file", plan, "--throttle", "50000000")
    assert shell.json("reassign verify --wait -f", plan)["removedThrottles"] == {"topics": [topic], "brokers": [0, 1, 2]}
    (tmp_path / "topics.json").write_text(json.dumps({"version": 1, "topics": [{"topic": topic}]}))
    plan.write_text(kafka("reassign-partitions", "--generate", "--topics-to-move-json-file", tmp_path / "topics.json",
                          "--broker-list", "0").splitlines()[-1])
    shell.run("reassign execute --throttle 50MB --wait --preserve-throttles -f", plan)
    assert all(throttles(shell, topic))
    assert kafka("reassign-partitions", "--verify", "--reassignment-json-file", plan).count("is completed") == 2
    assert not any(throttles(shell, topic))


def test_a_move_whose_log_directory_is_refused_is_reported_as_begun(shell, topic):
    place(shell, topic, "0")
    plan = json.dumps({"partitions": [{"topic": topic, "partition": 0, "replicas": [1, 0], "log_dirs": ["any", "/none"]}]})
    result = shell.json("reassign execute -f - --wait", input=plan, code=1)
    assert [partition["started"] for partition in result["partitions"]] == [True]
    wait_until(lambda: shell.partitions(topic, "replicas") == [[1, 0], [0]], 10, "the replica is added")
    assert shell.run("reassign execute -f -", input=plan, code=1).stdout == "No move began.\n"


# MARK: The forms of Kafka's tools


def test_topics_take_kafkas_options(cluster, shell, topic):
    placed = f"{topic}-placed"
    shell.run(f"topics --topic {placed} --create --replica-assignment 2:0,0:1")
    cluster.await_topic(placed)
    assert shell.partitions(placed, "replicas") == [[2, 0], [0, 1]]
    assert shell.json(f"topics --list --topic {topic}.*") == [topic, placed]
    assert shell.json(f"topics list --topic {topic[:-1]}.") == shell.json(f"topics list -t {topic}.placed,absent") == []
    [described] = shell.json(f"topics describe -t {placed}")

    def names(options):
        return [each["name"] for each in shell.json(f"topics describe {options}")]

    assert names(f"--topic-id={described['id']}") == [placed]
    assert names(f"-t {topic},{placed} --topics-with-overrides") == [topic]
    assert names(f"-t {topic}.* --at-min-isr-partitions") == [topic, placed]
    assert names(f"-t {topic}.* --under-min-isr-partitions") == names("-t absent --if-exists") == []
    shell.run(f"topics alter -t {topic} -c min.insync.replicas=2")
    # A partition with one replica takes writes whatever the minimum is.
    assert names(f"-t {topic} --under-min-isr-partitions") == []
    assert names(f"-t {topic} --at-min-isr-partitions") == [topic]
    replicas = shell.json(f"log-dirs --describe --broker-list 1,2 --topic-list {placed} --replicas")
    assert [(each["broker"], each["partition"]) for each in replicas] == [(1, 1), (2, 0)]
    assert [each["topic"] for each in shell.json(f"topics delete -t {topic}-.+")] == [placed]
    assert "no topic matches" in shell.error("topics delete -t absent.+")


def test_offsets_are_reset_in_kafkas_forms(shell, topic, tmp_path):
    first, second = f"{topic}-a", f"{topic}-b"
    shell.run(f"produce -t {topic} -p 0 --request-required-acks -1 --compression-codec gzip --timeout 1", input="a\nb\nc\n")
    assert shell.run(f"consume --include {topic[:-1]}. --from-beginning -e").stdout == "a\nb\nc\n"
    shell.run(f"groups --reset-offsets --group {first} --group {second} --topic {topic}:0 --to-offset 1 --execute")

    def new(options, **more):
        return [each["new"] for each in shell.json(f"groups reset-offsets --group {first} {options}", **more)["offsets"]]

    assert new("--all-topics --dry-run --to-datetime 2024-03-09T08:15:00.000") == new("--by-duration P1DT1H") == [0]
    assert new("--to-datetime 2124-03-09T08:15:00.000+0200") == [3] and new("--shift-by -1") == [0]
    saved = shell.run(f"groups reset-offsets --group {first} --group {second} --to-current --export").stdout
    assert saved == f"{first},{topic},0,1\n{second},{topic},0,1\n"
    assert new("--from-file - --execute", input=f"{topic},0,99\n") == new("--to-current") == [3]
    (tmp_path / "saved.csv").write_text(saved, encoding="utf-16")
    assert "save it as UTF-8" in shell.error(f"groups reset-offsets --all-groups --from-file {tmp_path}/saved.csv")
    (tmp_path / "saved.csv").write_text(saved, encoding="utf-8-sig")
    shell.run(f"groups delete --group {second}")
    shell.run("groups reset-offsets --all-groups --execute --from-file", tmp_path / "saved.csv")
    described = shell.json(f"groups describe --group {first} --group {second}")
    assert [each["partitions"][0]["committed"] for each in described] == [1, 1]
    assert "line 2" in shell.error(f"groups reset-offsets -g {first} --from-file -", input=f"{topic},0,1\n{topic},1\n")
    assert "does not exist" in shell.error(f"groups reset-offsets -g {first} --from-file -", input=f"{topic},7,1\n")
    assert first in shell.run("groups list --state EMPTY,dead --type").stdout
    assert first not in shell.run("groups list --state stable").stdout + shell.run("groups list --type consumer").stdout
    assert shell.run(f"groups describe -g {first} --state").stdout.count("\n") == 1
    shell.run(f"groups --delete --group {first} --group {second}")


@pytest.mark.parametrize("line", [
    "reassign execute -f", "reassign generate --broker-list 0 --topics-to-move-json-file", "leaders elect --path-to-json-file",
    "topics delete-records --offset-json-file"])
def test_a_syntax_error_has_its_line(shell, line):
    assert "line 3, column 2: expected ',' or ']'" in shell.error(f"{line} -", input='{"partitions": [\n {}\n {}]}')


def test_perf_names_what_has_failed(shell, topic):
    error = shell.error(f"perf produce --topic {topic} -n 1 -s 2MB")
    assert "got MESSAGE_TOO_LARGE (" in error and "); lower --record-size" in error
    assert "running processes" in shell.error(f"perf consume --topic {topic} --broker-pids 2000000000", code=2)


def test_the_log_names_the_topic_of_a_failure_without_acks(cluster, shell, topic):
    shell.run(f"perf produce --topic {topic} -n 1 -s 2MB --acks 0")
    wait_until(lambda: any(f"acks=0 and {topic}-" in log(cluster, node) for node in range(3)), 20, "the failure is logged")


def test_options_may_precede_the_subcommand_and_values_have_kafkas_forms(cluster, shell, topic):
    done = Shell(cluster.program).run(f"quorum --bootstrap-server {cluster.plain} describe --json")
    assert json.loads(done.stdout).keys() == shell.json("quorum describe").keys()
    shell.run(f"perf produce --topic {topic} --num-records 10 --throughput -1 --command-property acks=1 --acks -1")
    assert "acks is 2" in shell.error(f"perf produce --topic {topic} --command-property acks=2")
    assert "'apus quotas'" in shell.error("configs describe --entity-type users --entity-type clients", code=2)
    assert "'apus configs set'" in shell.error(f"configs --topic {topic} --alter --add-config retention.ms=1", code=2)
