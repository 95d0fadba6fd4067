"""The commands, the metrics and a restore know share groups and streams groups."""

import json
import shutil
import subprocess

import pytest
from cluster import Cluster, create_topic, free_port, wait_until
from cold_topics import CLOUD
from command_line import Shell
from confluent_kafka.admin import AdminClient, NewTopic
from messages import Connection
from share_groups import ACCEPT, QUICK, RELEASE, Session, new_group, offsets, write
from topics import leader, new_topic


def session(cluster, group, topic):
    port = cluster.port + leader(cluster, topic, 0).leader_id
    with Connection(port) as connection:
        [found] = connection.ask("Metadata", 12, Topics=[{"Name": topic}])["Topics"]
    return Session(port, group, found["TopicId"], "worker")


def acquire(member, count):
    """The delivery count of each of so many records."""
    held = {}
    wait_until(lambda: held.update(member.fetch(count - len(held), True, 500)[1]) or len(held) == count, 30, "the records come")
    return held


def streams_heartbeat(cluster, group, sources, epoch=0):
    joining = {"RebalanceTimeoutMs": 60_000, "ProcessId": "process", "ActiveTasks": [], "StandbyTasks": [], "WarmupTasks": [],
               "Topology": {"Subtopologies": [{"SubtopologyId": "0", "SourceTopics": sources}]}}
    for node in cluster.processes:
        with Connection(cluster.port + node) as connection:
            response = connection.ask("StreamsGroupHeartbeat", 0, GroupId=group, MemberId="thread", MemberEpoch=epoch,
                                      **joining if epoch == 0 else {})
        if response["ErrorCode"] == 0:
            return response
    return None


@pytest.fixture
def watched(apus, tmp_path):
    """A cluster that inspects itself and serves metrics."""
    port = free_port()
    cluster = Cluster(apus, tmp_path / "cluster", port, extra=lambda node: [
        *QUICK, "apus.inspection.enable=true", "group.streams.initial.rebalance.delay.ms=0", "group.streams.assignment.interval.ms=0",
        "offsets.topic.num.partitions=3", f"apus.http.listener=127.0.0.1:{port + 250 + node}"])
    try:
        cluster.start()
        yield cluster
    finally:
        cluster.stop()


def test_the_commands_and_the_metrics_know_both_kinds(apus, watched):
    shell, topic = Shell(apus, "--bootstrap-server", watched.plain), new_topic(watched, 1)
    write(watched, topic, list("abcde"))
    shell.run("configs set --group queue apus.share.retry.backoff.ms=0")
    shell.run(f"groups reset-offsets -g queue -t {topic} --share --to-earliest --execute")
    member = session(watched, "queue", topic)
    with member.connection:
        acquire(member, 4)
        assert member.ask("ShareAcknowledge", [(0, 0, [ACCEPT]), (1, 1, [RELEASE]), (2, 2, [ACCEPT])])[0] == ()
        assert acquire(member, 1) == {1: 2}
        [row] = shell.json("groups describe -g queue")["partitions"]
        assert [row[key] for key in ("committed", "end", "lag", "inFlight", "redelivered")] == [1, 5, 3, 2, 1]
        assert "In flight" in shell.run("groups describe -g queue").stdout
        assert [(group["group"], group["lag"]) for group in shell.json("top --interval 100ms")["groups"]] == [("queue", 3)]
        series = f'apus_group_lag_records{{group="queue",partition="0",topic="{topic}"}} 3'
        wait_until(lambda: sum(series in watched.scrape(node) for node in range(3)) == 1, 30, "one broker has the lag", 0.5)
    files = watched.folder.glob("0/data/__share_group_state-*/*.log")
    assert '"groupId":"queue"' in Shell(apus).run("dump-log --records --json", *files).stdout.replace(" ", "")

    late = f"{topic}-late"
    wait_until(lambda: streams_heartbeat(watched, "app", [topic, late]), 30, "the thread joins")
    assert f"Not ready: The source topics {late} are missing" in shell.run("groups describe -g app").stdout
    assert [group["group"] for group in shell.json("groups list --type streams --state notready")] == ["app"]
    shell.run(f"topics create -t {late} --partitions 2")
    wait_until(lambda: streams_heartbeat(watched, "app", [topic, late])["ActiveTasks"], 30, "the thread has tasks", 0.2)
    described = shell.json("groups describe -g app")
    assert (described["topology"][0]["sourceTopics"], described["members"][0]["tasks"]["active"]) == ([topic, late], ["0_0", "0_1"])
    assert "0_0,0_1" in shell.run("groups describe -g app --members").stdout
    assert "has 1 member;" in shell.error(f"groups reset-offsets -g queue -g app -t {topic} --to-latest --execute")
    assert streams_heartbeat(watched, "app", [], epoch=-1)

    shell.run(f"groups reset-offsets -g queue -g app -t {topic} --to-offset 4 --execute")
    shell.run(f"groups reset-offsets --all-groups -t {topic} --to-earliest --execute")
    shell.run("groups delete --all-groups")
    described = shell.json("groups describe --all-groups")
    assert [(group["type"], group["partitions"][0]["lag"]) for group in described] == [("streams", 1), ("share", 1)]
    shell.run(f"groups delete-offsets -g queue -t {topic}")
    assert shell.json("groups describe -g queue")["partitions"] == []
    shell.run("groups delete -g queue -g app")
    assert shell.json("groups list") == []


@pytest.mark.long
def test_a_restored_share_group_continues_where_its_backup_was(apus, tmp_path):
    def restore(node, *words):
        config = cluster.folder / str(node) / "server.properties"
        return json.loads(subprocess.check_output([apus, "cloud", "restore", "-c", config, *words, "--json"]))

    def backed_up(pattern, text):
        return any(text in path.read_bytes() for path in store.glob(f"backups/{pattern}/*"))

    store = tmp_path / "store"
    store.mkdir()
    cluster = Cluster(apus, tmp_path / "cluster", free_port(), extra=[
        *QUICK, f"apus.cloud.store={store}", "apus.cloud.backup.interval.ms=100", "offsets.topic.num.partitions=1",
        "log.retention.ms=-1"])
    try:
        cluster.start()
        shell = Shell(apus, "--bootstrap-server", cluster.plain)
        create_topic(AdminClient(cluster.settings()), NewTopic("jobs", 1, 3, config=CLOUD))
        write(cluster, "jobs", list("abcdef"))
        group = new_group(cluster, **{"share.delivery.count.limit": "7"})
        shell.run(f"groups reset-offsets -g {group} -t jobs --share --to-earliest --execute")
        wait_until(lambda: streams_heartbeat(cluster, "app", ["jobs"]), 30, "the thread joins")
        assert streams_heartbeat(cluster, "app", [], epoch=-1)
        shell.run("groups reset-offsets -g app -t jobs --to-offset 2 --execute")
        member = session(cluster, group, "jobs")
        with member.connection:
            acquire(member, 5)
            assert member.ask("ShareAcknowledge", [(0, 0, [ACCEPT]), (2, 3, [ACCEPT])])[0] == ()
            accepted = (2).to_bytes(8) + (3).to_bytes(8) + b"\x02"
            wanted = [("shares/*", accepted), ("offsets/*", b"app"), ("metadata", b"__share_group_state")]
            wait_until(lambda: all(backed_up(*one) for one in wanted), 20, "the backups are written", 0.2)
            for node in range(3):
                cluster.kill(node)
        for node in range(3):
            shutil.rmtree(cluster.folder / str(node) / "data")
            summary = restore(node, "--join" if node else "--brokers=0,1,2")
            assert (summary["sharePartitions"], summary["committedOffsets"]) == (1, 1)
        cluster.start()
        wait_until(lambda: offsets(cluster, group) == [(1, 3)], 60, "the group has its state", 0.2)
        assert shell.configs(f"--group {group}")["share.delivery.count.limit"] == "7"
        assert shell.run(f"consume --topic jobs --share-group {group} --max-messages 3").stdout.split() == ["b", "e", "f"]
        assert streams_heartbeat(cluster, "app", ["jobs"])
        described = shell.json("groups describe -g app")
        assert (described["type"], described["partitions"][0]["committed"]) == ("streams", 2)
    finally:
        cluster.stop()
