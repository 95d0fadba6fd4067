"""A group passes no job that it has not finished, and keeps only the jobs that fail by themselves."""

import contextlib
import fcntl
import json
import os
import socket
import subprocess
import sys
import termios
import threading
import time
import uuid

import pytest
from cluster import PATIENCE, Cluster, free_port, log, wait_until
from command_line import Shell
from confluent_kafka import AcknowledgeType, ShareConsumer
from messages import Connection
from share_groups import ACCEPT, QUICK, RELEASE, Session, new_group, offsets, topic_id, write
from topics import leader, new_topic

LIMIT = "share.delivery.count.limit"


@pytest.fixture(scope="module")
def cluster(apus, tmp_path_factory):
    port = free_port()
    with Cluster(apus, tmp_path_factory.mktemp("jobs") / "cluster", port, extra=lambda node: [
            *QUICK, "group.share.min.record.lock.duration.ms=1000",
            "apus.inspection.enable=true", "apus.inspection.interval.ms=2000", "offsets.topic.num.partitions=3",
            "group.initial.rebalance.delay.ms=0", f"apus.http.listener=127.0.0.1:{port + 250 + node}"]).running() as running:
        yield running


def shell(cluster):
    return Shell(cluster.program, "-b", cluster.plain)


def queue(cluster, partitions, jobs, limit=5):
    topic, group = new_topic(cluster, partitions), new_group(cluster, **{LIMIT: str(limit)})
    write(cluster, topic, map(str, range(jobs)), partitions)
    shell(cluster).run(f"groups reset-offsets -g {group} -t {topic} --share --to-earliest --execute")
    return topic, group


def kept(cluster, group):
    return shell(cluster).json(f"groups dead-letters -g {group}")["data"]


def is_drained(cluster, group):
    """Whether each job is finished or kept."""
    lags = [lag for _, lag in offsets(cluster, group) or []]
    return bool(lags) and min(lags) >= 0 and sum(lags) == len(kept(cluster, group))


def work(cluster, group, identifier, leaders, poison, done):
    """One life of a worker that fetches from all leaders, and then accepts everything or dies."""
    names = {"GroupId": group, "MemberId": uuid.uuid4().hex}
    with contextlib.ExitStack() as stack:
        links = {node: stack.enter_context(Connection(cluster.port + node)) for node in set(leaders)}
        for epoch in range(0, 200, 2):
            held = {}
            for node, link in links.items():
                own = [{"PartitionIndex": index} for index, one in enumerate(leaders) if one == node]
                response = link.ask("ShareFetch", 2, **names, ShareSessionEpoch=epoch, MaxWaitMs=100, MinBytes=1, MaxRecords=500,
                                    BatchSize=500, Topics=[{"TopicId": identifier, "Partitions": own}])
                held[node] = {one["PartitionIndex"]: [(each["FirstOffset"], each["LastOffset"]) for each in one["AcquiredRecords"]]
                              for topic in response["Responses"] for one in topic["Partitions"]}
            jobs = {offset * len(leaders) + index for found in held.values() for index, ranges in found.items()
                    for first, last in ranges for offset in range(first, last + 1)}
            if not jobs or jobs & poison:
                return
            done |= jobs
            for node, link in links.items():
                link.ask("ShareAcknowledge", 2, **names, ShareSessionEpoch=epoch + 1, Topics=[{"TopicId": identifier, "Partitions": [
                    {"PartitionIndex": index, "AcknowledgementBatches": [
                        {"FirstOffset": first, "LastOffset": last, "AcknowledgeTypes": [ACCEPT]} for first, last in ranges]}
                    for index, ranges in held[node].items()]}])


@pytest.mark.parametrize(("limit", "poison"), [(5, {0}), (2, {0, 7, 32})], ids=["one", "three"])
def test_workers_that_die_of_poison_lose_no_healthy_job(cluster, limit, poison):
    (topic, group), done = queue(cluster, 6, 60, limit), set()
    leaders = [leader(cluster, topic, index).leader_id for index in range(6)]
    wait_until(lambda: work(cluster, group, topic_id(cluster, topic), leaders, poison, done) or is_drained(cluster, group), 30, "the lag is 0")
    assert set(range(60)) - done == poison == {int(job["offset"]) * 6 + job["partition"] for job in kept(cluster, group)}


def test_librdkafka_loses_no_healthy_job_either(cluster):
    (topic, group), done = queue(cluster, 6, 60, 3), set()

    def live():
        with ShareConsumer({**cluster.settings(), "group.id": group, "share.acknowledgement.mode": "explicit"}) as consumer:
            consumer.subscribe([topic])
            while not is_drained(cluster, group):
                for message in consumer.poll(0.2):
                    if message.value() == b"0":
                        return False
                    done.add(int(message.value()))
                    consumer.acknowledge(message)
        return True
    wait_until(live, 60, "the lag is 0")
    assert done == set(range(1, 60))


def test_jobs_that_are_released_during_an_outage_are_done_after_it(cluster):
    (topic, group), done = queue(cluster, 1, 200), set()
    outage = threading.Timer(3, lambda: None)  # It begins with the first job.
    with ShareConsumer({**cluster.settings(), "group.id": group, "share.acknowledgement.mode": "explicit"}) as consumer:
        consumer.subscribe([topic])

        def step():
            for job in consumer.poll(0.2):
                if outage.ident is None:
                    outage.start()
                is_up = not outage.is_alive()
                done.update([int(job.value())] * is_up)
                consumer.acknowledge(job, AcknowledgeType.ACCEPT if is_up else AcknowledgeType.RELEASE)
            return offsets(cluster, group) == [(200, 0)]
        wait_until(step, 60, "all jobs are finished")
    assert done == set(range(200))


@pytest.mark.parametrize("count", [1, 5])
def test_the_command_takes_only_what_it_prints(cluster, count):
    def deliveries():
        return sum(float(line.split()[1]) for node in range(3) for line in cluster.scrape(node).splitlines()
                   if line.startswith("apus_share_deliveries_total"))

    (topic, group), before, printed = queue(cluster, 3, 15), deliveries(), []
    for _ in range(15 // count):
        printed += shell(cluster).run(f"consume -t {topic} --share-group {group} -n {count} --timeout-ms 20000").stdout.split()
    assert deliveries() - before == 15
    assert sorted(map(int, printed)) == list(range(15))


@pytest.mark.parametrize("reads", [True, False], ids=["closed", "full"])
@pytest.mark.parametrize("option", ["--share-group", "--from-beginning --group"])
def test_the_command_leaves_its_group_when_its_output_ends(cluster, option, reads):
    topic, group = queue(cluster, 1, 3)
    group += "" if option == "--share-group" else "-classic"
    line = f"consume -t {topic} {option} {group}"
    with open("/dev/full", "wb") as full, subprocess.Popen([cluster.program, *line.split(), "-b", cluster.plain],
                                                           stdout=subprocess.PIPE if reads else full) as process:
        try:
            if reads:
                assert [process.stdout.readline() for _ in range(3)] == [b"0\n", b"1\n", b"2\n"]
                process.stdout.close()
            assert process.wait(5 * PATIENCE) == (141 if reads else 1)
        finally:
            process.kill()
    described = shell(cluster).json(f"groups describe -g {group}")
    assert (described["members"], sum(row["committed"] or 0 for row in described["partitions"])) == ([], 3 if reads else 0)


@contextlib.contextmanager
def piped(cluster, topic, options, stdout=subprocess.PIPE, **streams):
    with subprocess.Popen([cluster.program, "consume", "-t", topic, *options.split(), "-b", cluster.plain],
                          stdout=stdout, **streams) as process:
        try:
            yield process
        finally:
            process.kill()


def unread(process):
    return int.from_bytes(fcntl.ioctl(process.stdout, termios.FIONREAD, bytes(4)), sys.byteorder)


MEMBERS = ["--share-group {}", "--from-beginning --group {}"]


def member(cluster, options, jobs):
    """A topic with these jobs, and the options of a member of a new group."""
    topic = new_topic(cluster, 1)
    write(cluster, topic, map(str, range(jobs)))
    return topic, options.format(new_group(cluster, **{LIMIT: "10"}))


def take(cluster, topic, options, count):
    return [int(line) for line in shell(cluster).run(f"consume -t {topic} {options} -n {count} --timeout-ms 20000").stdout.split()]


@pytest.mark.parametrize("options", MEMBERS)
@pytest.mark.parametrize("make_pair", [os.pipe, lambda: [end.detach() for end in socket.socketpair()]], ids=["pipe", "socket"])
def test_head_takes_one_job_and_leaves_the_others(cluster, options, make_pair):
    topic, options = member(cluster, options, 500)
    for job, limit in enumerate(["", "-n 300"]):
        reader, writer = make_pair()
        with piped(cluster, topic, f"{options} {limit}", stdout=writer) as process:
            head = subprocess.Popen(["head", "-1"], stdin=reader, stdout=subprocess.PIPE)
            os.close(reader)
            os.close(writer)
            assert head.communicate(timeout=20 * PATIENCE)[0] == b"%d\n" % job
            assert process.wait(10 * PATIENCE) == 141
    assert take(cluster, topic, options, 1) == [2]


@pytest.mark.parametrize("options", MEMBERS)
def test_what_a_reader_takes_ahead_is_delivered_again(cluster, options):
    topic, options = member(cluster, options, 6000)
    with piped(cluster, topic, options) as process:
        assert [int(process.stdout.readline()) for _ in range(5000)] == list(range(5000))
        process.stdout.close()
        assert process.wait(10 * PATIENCE) == 141
    assert 4950 <= take(cluster, topic, options, 1)[0] <= 5000


@pytest.mark.parametrize("options", MEMBERS)
def test_a_reader_that_takes_everything_leaves_nothing(cluster, options):
    topic, options = member(cluster, options, 1001)
    assert [take(cluster, topic, options, count) for count in (1000, 1)] == [list(range(1000)), [1000]]


@pytest.mark.parametrize("options", MEMBERS)
def test_a_parent_may_read_one_job_after_the_command_has_ended(cluster, options):
    topic, options = member(cluster, options, 3)
    with piped(cluster, topic, f"{options} -n 1") as process:
        wait_until(lambda: unread(process), 20, "the job is in the pipe")
        process.stdout.close()
        assert process.wait(10 * PATIENCE) == 141
    with piped(cluster, topic, f"{options} -n 1") as process:
        assert (process.wait(20 * PATIENCE), process.stdout.read()) == (0, b"0\n")
    assert take(cluster, topic, options, 1) == [1]


@pytest.mark.parametrize("options", MEMBERS)
def test_the_timeout_ends_a_wait_for_a_parent_that_does_not_read(cluster, options):
    topic, options = member(cluster, options, 3)
    with piped(cluster, topic, f"{options} -n 3 --timeout-ms 5000", stderr=subprocess.PIPE) as process:
        assert process.wait(30 * PATIENCE) == 1
        said = process.stderr.read()
    assert said.count(b"waiting for the reader") == 1 and b"has taken nothing within --timeout-ms" in said
    assert take(cluster, topic, options, 3) == [0, 1, 2]


JOBS = [f"{index:04}" + "x" * 995 for index in range(400)]
SHORT_LOCKS = {"share.record.lock.duration.ms": "4000"}


@contextlib.contextmanager
def stalled(cluster, topic, options):
    """The command, after a reader has taken its first job."""
    write(cluster, topic, JOBS)
    with piped(cluster, topic, options) as process:
        assert os.read(process.stdout.fileno(), 4096).decode().split() == JOBS[:1]
        wait_until(lambda: unread(process), 20, "the second job is in the pipe")
        yield process


def test_a_pipe_that_stalls_beyond_the_locks_gets_each_job_once(cluster):
    group = new_group(cluster, **SHORT_LOCKS)
    with stalled(cluster, new_topic(cluster, 1), f"--share-group {group} -n 400") as process:
        time.sleep(6)  # The stall is the input.
        assert (process.stdout.read().decode().split(), process.wait()) == (JOBS[1:], 0)
    assert offsets(cluster, group) == [(400, 0)]


def test_a_stalled_pipe_fails_if_locks_cannot_be_renewed(cluster):
    group = new_group(cluster, **SHORT_LOCKS, **{"share.renew.acknowledge.enable": "false"})
    with stalled(cluster, new_topic(cluster, 1), f"--share-group {group}") as process:
        assert process.wait(10 * PATIENCE) == 1
    assert offsets(cluster, group) == [(1, 399)]


@pytest.mark.parametrize("option", ["--share-group", "--from-beginning --group"])
def test_a_member_with_a_stalled_pipe_leaves_the_unread_jobs_to_the_next(cluster, option):
    topic, options = new_topic(cluster, 1), f"{option} {new_group(cluster)}"
    with stalled(cluster, topic, options) as process:
        process.terminate()
        assert process.wait(10 * PATIENCE) == 1
    assert shell(cluster).run(f"consume -t {topic} {options} -n 399").stdout.split() == JOBS[1:]


def test_a_consumer_group_commits_while_its_pipe_stalls(cluster):
    group = new_group(cluster)
    with stalled(cluster, new_topic(cluster, 1), f"--from-beginning --group {group} --exit-at-end") as process:
        wait_until(lambda: any(0 < (row["committed"] or 0) < 400 for row in shell(cluster).json(f"groups describe -g {group}")["partitions"]),
                   10, "the printed records are committed", 0.5)
        assert (process.stdout.read().decode().split(), process.wait()) == (JOBS[1:], 0)


@pytest.mark.parametrize("own_cluster", [[*QUICK, "share.coordinator.state.topic.min.isr=3"]], indirect=True, ids=["strict"])
def test_a_state_topic_with_too_few_replicas_is_named(own_cluster):
    (topic, old), new = queue(own_cluster, 1, 3), new_group(own_cluster)
    own_cluster.leave(2)
    cause = "has fewer in-sync replicas than min.insync.replicas"
    for group in (old, new):
        assert cause in shell(own_cluster).run(f"consume -t {topic} --share-group {group} --timeout-ms 3000", code=1).stderr
    wait_until(lambda: cause in log(own_cluster, 0) + log(own_cluster, 1), 20, "the log has the cause")


@pytest.mark.parametrize("own_cluster", [[*QUICK, "share.coordinator.state.topic.min.isr=3"]], indirect=True, ids=["strict"])
def test_the_command_fails_if_printed_jobs_are_not_accepted(own_cluster):
    topic = new_topic(own_cluster, 1)
    with stalled(own_cluster, topic, f"--share-group {new_group(own_cluster)} -n 100") as process:
        own_cluster.leave((leader(own_cluster, topic).leader_id + 1) % 3)
        process.stdout.read()
        assert process.wait() == 1


def test_a_job_that_is_given_up_is_counted_logged_shown_and_a_finding(cluster):
    topic, group = queue(cluster, 1, 1, 2)
    node = leader(cluster, topic).leader_id
    member = Session(cluster.port + node, group, topic_id(cluster, topic), "worker")
    with member.connection:
        for count in (1, 2):
            assert wait_until(lambda: member.fetch(1, True, 500)[1], 30, "the job comes") == {0: count}
            member.ask("ShareAcknowledge", [(0, 0, [RELEASE])])
    assert f'apus_share_given_up_total{{group="{group}",partition="0",topic="{topic}"}} 1' in cluster.scrape(node)
    assert f"group={group} partition={topic}-0 offset=0" in log(cluster, node)
    assert "1 failed and kept (the last at offset 0)" in shell(cluster).run(f"groups describe -g {group}").stdout
    wait_until(lambda: ("given-up", f"group {group}") in [(one["check"], one["subject"]) for one in json.loads(
        shell(cluster).run("inspect --json", code=None).stdout or "{}").get("data", [])], 20, "there is a finding", 0.5)
    assert f"{topic}:0:0" in shell(cluster).run(f"groups dead-letters -g {group}").stdout
    assert shell(cluster).run(f"groups redrive -g {group} --letter {topic}:0:0").stdout == "Sent back 1 letter.\n"
    assert take(cluster, topic, f"--share-group {group}", 1) == [0]
    assert (offsets(cluster, group), kept(cluster, group)) == ([(1, 0)], [])


@pytest.mark.parametrize("own_cluster", [QUICK], indirect=True, ids=["quick"])
def test_new_jobs_at_the_offsets_of_lost_ones_are_delivered(own_cluster):
    commands, group = shell(own_cluster), new_group(own_cluster)
    commands.run("topics create -t jobs --replica-assignment 0:1 --config min.insync.replicas=1 --config unclean.leader.election.enable=true")
    own_cluster.await_topic("jobs")

    def pass_through(jobs):
        write(own_cluster, "jobs", jobs)
        assert commands.run(f"consume -t jobs --share-group {group} -n {len(jobs)} --timeout-ms 20000").stdout.split() == list(jobs)

    pass_through("ab")
    own_cluster.leave(1)
    pass_through("cd")
    own_cluster.kill(0)
    own_cluster.start(1)
    wait_until(lambda: leader(own_cluster, "jobs").leader_id == 1, 30, "the other replica leads")
    own_cluster.start(0)
    pass_through("efg")


def test_the_lag_of_a_stopped_group_counts_added_partitions(cluster):
    topic, group = queue(cluster, 1, 3)
    shell(cluster).run(f"topics alter -t {topic} --partitions 2")
    # A producer drops the records for a partition that its first broker does not know yet.
    for node in cluster.processes:
        with Connection(cluster.port + node) as connection:
            wait_until(lambda: len(connection.ask("Metadata", 12, Topics=[{"Name": topic}])["Topics"][0]["Partitions"]) == 2,
                       20, "the broker knows the partition")
    write(cluster, topic, "abcd", 2)
    wait_until(lambda: offsets(cluster, group) == [(0, 5), (0, 2)], 20, "both partitions have a lag")
