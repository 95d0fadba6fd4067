"""The directory of `apus cluster up` can be copied and moved, and the cluster works without an edited file."""

import json
import shutil
import subprocess

import pytest
from cluster import PATIENCE, free_port, is_listening, wait_until
from command_line import Shell


@pytest.fixture
def local(apus, tmp_path):
    """Runs commands for the cluster in a directory of `tmp_path`, and stops all these clusters at the end."""
    yield lambda name: Shell(apus, "--dir", tmp_path / name)
    for description in tmp_path.rglob("cluster.json"):
        Shell(apus, "--dir", description.parent).run("cluster down")


def forget_directory(folder):
    """Makes cluster.json one of release 0.3.0."""
    description = json.loads((folder / "cluster.json").read_text())
    (folder / "cluster.json").write_text(json.dumps({key: value for key, value in description.items() if key != "directory"}))


@pytest.mark.parametrize("is_old", [True, pytest.param(False, marks=pytest.mark.long)])
def test_a_copy_and_a_moved_directory_have_their_own_data(apus, local, tmp_path, is_old):
    client = Shell(apus, "-b", local("original").json("cluster up --nodes 1 --port", free_port())["bootstrapServers"])
    client.run("topics create --topic orders")
    client.run("produce --topic orders", input="tea\n")
    local("original").run("cluster down")
    if is_old:
        forget_directory(tmp_path / "original")
    shutil.copytree(tmp_path / "original", tmp_path / "copy")

    info = Shell(apus).run("storage info -c", tmp_path / "copy/0/server.properties").stdout
    assert f"{tmp_path}/copy/0/data" in info and "original" not in info
    assert f"copied or moved from {tmp_path}/original" in local("copy").run("cluster up").stderr
    client.run("topics delete --topic orders")
    local("copy").run("cluster down")

    (tmp_path / "original").rename(tmp_path / "moved ü")
    local("moved ü").run("cluster up")
    assert client.run("consume --topic orders --from-beginning -n 1").stdout == "tea\n"
    assert not (tmp_path / "original").exists()


def test_the_copy_of_a_running_cluster_leaves_its_processes_and_its_store_alone(local, tmp_path):
    (tmp_path / "store").mkdir()
    local("original").run(f"cluster up --nodes 1 --config apus.cloud.store={tmp_path}/store --port", free_port())
    shutil.copytree(tmp_path / "original", tmp_path / "copy", ignore=shutil.ignore_patterns("data"))
    local("copy").run("cluster down")
    local("original").run("health")
    assert f"both would write to {tmp_path}/store" in local("copy").error("cluster up")


def test_a_creation_that_is_interrupted_or_run_twice_gives_one_cluster(apus, local, tmp_path):
    port = free_port()
    killer = tmp_path / "killer"
    killer.write_text("#!/bin/sh\nkill -9 $PPID\n")
    killer.chmod(0o755)
    local("a").run(f"cluster up --nodes 1 --port {port} --program", killer, code=-9)
    local("a").run("cluster up")
    local("a").run("cluster down")

    words = [apus, "cluster", "up", "--nodes", "1", "--port", str(port), "--dir", tmp_path / "b"]
    assert [process.wait(60 * PATIENCE) for process in [subprocess.Popen(words) for _ in range(2)]] == [0, 0]


def test_a_careless_move_is_refused_and_a_node_without_its_file_is_found(local, tmp_path, monkeypatch):
    port = free_port()
    monkeypatch.chdir(tmp_path)
    (tmp_path / "a" / "store").mkdir(parents=True)
    local("a").run("cluster up --nodes 1 --config apus.cloud.store=a/store --port", port)
    assert "has a local cluster" in local("a").error("dev --port 0")
    (tmp_path / "a").rename(tmp_path / "b")
    assert "still run with the path" in local("b").error("cluster up")
    local("b").run("cluster down")

    local("b").run("cluster up")
    assert f"\napus.cloud.store={tmp_path}/b/store\n" in (tmp_path / "b/0/server.properties").read_text()
    (tmp_path / "b/0/process").unlink()
    local("b").run("cluster down")
    assert not is_listening(port)
    (tmp_path / "b/cluster.json").unlink()
    assert "but no cluster.json" in local("b").error("cluster up --port", port)


@pytest.mark.long
@pytest.mark.parametrize("topic", ["demo-mine", "__mine"])
def test_the_cloud_demo_deletes_no_disk_with_a_topic_of_the_user(apus, local, topic):
    port = free_port()
    local("demo").run("demo-cloud --records 2000 --rate 1000 --port", port, seconds=120)
    Shell(apus, "-b", f"127.0.0.1:{port}").run("topics create --replication-factor 1 --topic", topic)
    assert f"has your topic {topic}" in local("demo").error("demo-cloud")


def test_a_demo_locks_its_directory_and_with_stop_leaves_no_node_when_killed(apus, local, tmp_path):
    port = free_port()
    demo = subprocess.Popen([apus, "demo", "--stop", "--rate", "1", "--port", str(port), "--dir", tmp_path / "demo"])
    try:
        wait_until(lambda: all(is_listening(port + node) for node in range(3)), 60, "the nodes listen")
        with subprocess.Popen([apus, "cluster", "up", "--dir", tmp_path / "demo"], stderr=subprocess.PIPE, text=True) as up:
            complaint = up.stderr.readline()
            up.kill()
    finally:
        demo.kill()
        demo.wait()
    wait_until(lambda: not any(is_listening(port + node) for node in range(3)), 60, "the nodes have ended")
    assert "waiting for another command" in complaint


def test_growth_says_what_stays_and_health_asks_every_node(local):
    shell = local("cluster")
    assert shell.run("cluster up --nodes 1 --port", free_port()).stdout.startswith("1 node is running; ")
    assert "still has 1 controller" in shell.run("cluster up --nodes 3").stderr
    answers = map(json.loads, shell.run("health").stdout.splitlines())
    assert [(answer["node"], answer["status"]) for answer in answers] == [(0, "ok"), (1, "ok"), (2, "ok")]
    shell.run("cluster kill 2")
    assert shell.error("health").startswith("node 2: it is down; 'apus cluster restart 2 --dir ")


def minimum(client, topic):
    [described] = client.json(f"configs describe -t {topic} --all")
    return next(config["value"] for config in described["configs"] if config["name"] == "min.insync.replicas")


def test_three_nodes_whose_files_name_no_replication_keep_three_replicas(apus, local):
    shell = local("cluster")
    client = Shell(apus, "-b", shell.json("cluster up --nodes 3 --port", free_port())["bootstrapServers"])
    client.run("topics create --topic orders")
    assert [sorted(replicas) for replicas in client.partitions("orders", "replicas")] == [[0, 1, 2]]
    wait_until(lambda: minimum(client, "orders") == "2", 20, "the broker has the topic's minimum")
    assert client.configs("-t orders") == {}
    client.run("topics create --topic pair --replication-factor 2")
    assert minimum(client, "pair") == "1"


def test_topics_gain_replicas_when_one_node_becomes_three(apus, local):
    def factors():
        [described] = client.json("configs describe --broker 0 --all")
        return {config["value"] for config in described["configs"] if config["name"].endswith(".replication.factor")}

    def has_three(topic):
        return {len(isr) for isr in client.partitions(topic, "isr")} == {3} and minimum(client, topic) == "2"

    shell = local("cluster")
    started = shell.json("cluster up --nodes 1 --config offsets.topic.num.partitions=3 --port", free_port())
    client = Shell(apus, "-b", started["bootstrapServers"])
    client.run("topics create --topic orders --partitions 3")
    client.run("topics create --topic alone --replication-factor 1")
    client.run("produce --topic orders", input="tea\n")
    wait_until(lambda: "__apus_probe" in client.run("topics list").stdout, 20, "inspection has its topics")
    assert factors() == {"1"} and minimum(client, "orders") == "1"
    shell.run("cluster up --nodes 3")
    for topic in ["orders", "__consumer_offsets", "__apus_management", "__apus_probe"]:
        wait_until(lambda name=topic: has_three(name), 30, f"{topic} has three replicas in sync", 0.2)
    assert factors() == {"3"} and client.partitions("alone", "replicas") == [[0]]
    assert client.run("consume --topic orders --from-beginning --exit-at-end").stdout == "tea\n"


def test_a_program_that_is_not_optimized_says_so(apus, local, tmp_path):
    client = Shell(apus, "-b", local("cluster").json("cluster up --nodes 1 --port", free_port())["bootstrapServers"])
    client.run("topics create --topic load")
    texts = [Shell(apus).run("--version").stdout, (tmp_path / "cluster/0/server.log").read_text(),
             client.run("perf produce --topic load --num-records 10").stderr, client.run("perf consume --topic load").stderr]
    # Only a debug build loads Swift's runtime.
    with open(apus, "rb") as program:
        is_debug = b"libswiftCore.so" in program.read()
    assert ["not optimized" in text for text in texts] == [is_debug] * 4
