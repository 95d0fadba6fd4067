"""The command and the console list the jobs that workers have rejected, and send them back."""

import base64
import concurrent.futures

import pytest
from browser import Console, chromium, expect
from cluster import Cluster, free_port, in_background, wait_until
from command_line import Shell
from confluent_kafka import AcknowledgeType, Producer, ShareConsumer
from messages import Connection
from mirrors import Mirror, mirroring_broker
from proxy import browser_configs, url_of
from records import deliver, produce, read_to_end
from share_groups import QUICK, new_group
from topics import new_topic
from wire import Wire, batch

MANAGEMENT = 150
MARKUP = '<img src=x onerror="alert(1)">'


@pytest.fixture(scope="module")
def cluster(apus, tmp_path_factory):
    port = free_port()
    with Cluster(apus, tmp_path_factory.mktemp("redrive") / "cluster", port, extra=lambda node: [
            *QUICK, *browser_configs(), "apus.inspection.enable=true", "offsets.topic.num.partitions=3",
            "transaction.state.log.num.partitions=1",
            f"apus.management.listeners=PLAINTEXT://127.0.0.1:{port + MANAGEMENT + node}"]).running() as running:
        Shell(apus, "-b", running.plain).run("features upgrade --feature share.version=2")
        yield running


class Queue:
    """A group that has rejected all the jobs of its topic."""

    def __init__(self, cluster, count, copies=False):
        self.settings, self.shell = cluster.settings(), Shell(cluster.program, "-b", cluster.plain)
        self.topic = new_topic(cluster, 1)
        self.shell.run(f"topics create --topic dlq.{self.topic} --partitions 1 --config errors.deadletterqueue.group.enable=true")
        self.group = new_group(cluster, **{"errors.deadletterqueue.topic.name": f"dlq.{self.topic}",
                                           "errors.deadletterqueue.copy.record.enable": str(copies).lower()})
        self.jobs = [(b"k%d" % index, b"v%d" % index, [("trace", b"%d" % index)]) for index in range(count)]
        produce(self.settings, self.topic, [{"key": key, "value": value, "headers": headers} for key, value, headers in self.jobs])
        with self.rejecting():
            self.await_letters(count)

    def rejecting(self):
        def work(stop):
            with ShareConsumer({**self.settings, "group.id": self.group, "share.acknowledgement.mode": "explicit"}) as consumer:
                consumer.subscribe([self.topic])
                while not stop.is_set():
                    for job in consumer.poll(0.1):
                        consumer.acknowledge(job, AcknowledgeType.REJECT)

        return in_background(work)

    def letters(self):
        return self.shell.json(f"groups dead-letters -g {self.group}")["data"]

    def await_letters(self, count):
        wait_until(lambda: len(self.letters()) == count, 60, f"{count} letters are listed", pause=0.2)

    def redrive(self, options, code=0, seconds=60):
        return self.shell.run(f"groups redrive -g {self.group} {options}", code=code, seconds=seconds)

    def sent_back(self):
        messages = read_to_end(self.settings | {"isolation.level": "read_uncommitted"}, self.topic, offset=len(self.jobs))[0]
        return [(message.key(), message.value(), message.headers()) for message in messages]


def test_chosen_letters_and_then_all_are_sent_back_once(cluster):
    queue = Queue(cluster, 3)
    assert [(one["id"], one["source_offset"], one["delivery_count"], one["cause"]) for one in queue.letters()] == [
        (f"0:{index}", str(index), 1, "Offset rejected by client.") for index in range(3)]
    wait_until(lambda: "Jobs accepted 0, released 0, rejected 3, dead 3" in queue.shell.run(f"groups describe -g {queue.group}").stdout,
               30, "the jobs are counted")
    assert "PARTITION:OFFSET" in queue.redrive("--letter 1", code=2).stderr
    assert "no such letter" in queue.redrive("--letter 0:99", code=1).stderr
    assert queue.redrive("--letter 0:1").stdout == "Sent back 1 letter.\n"
    assert queue.redrive("--letter 0:1").stdout == "Sent back 0 letters. Not in the list: 1.\n"
    assert queue.redrive("--all").stdout == "Sent back 2 letters.\n"
    assert (queue.letters(), queue.sent_back()) == ([], [queue.jobs[index] for index in (1, 0, 2)])


@pytest.mark.parametrize("copies", [True, False], ids=["copy", "plain"])
def test_letters_show_their_jobs_and_can_be_searched(cluster, copies):
    queue = Queue(cluster, 3, copies=copies)
    assert [(one["key"]["data"], one["value"]["data"]) for one in queue.letters()] == [(f"k{index}", f"v{index}") for index in range(3)]
    rows = queue.shell.run(f"groups dead-letters -g {queue.group} --search K1").stdout.splitlines()
    assert [row.split()[-2:] for row in rows] == [["Key", "Value"], ["k1", "v1"]]
    assert queue.shell.run(f"groups dead-letters -g {queue.group} --search v7").stdout == "The group has no such dead letters.\n"


def test_the_copy_of_a_deleted_job_is_sent_only_on_trust(cluster):
    queue = Queue(cluster, 2, copies=True)
    queue.shell.run(f"topics delete-records --topic {queue.topic} --before-offset 1")
    assert "trust the letter" in queue.redrive("--all", code=3).stderr
    queue.redrive("--all --trust-letters")
    assert queue.sent_back() == queue.jobs[::-1]


def test_a_refused_job_is_reported_in_the_words_of_the_leader(cluster):
    queue = Queue(cluster, 1)
    produce(queue.settings, queue.topic, [{"value": b"no key"}])
    with queue.rejecting():
        queue.await_letters(2)
    queue.shell.run(f"configs set --topic {queue.topic} cleanup.policy=compact")
    assert "Compacted topic cannot accept message without key" in queue.redrive("--letter 0:1", code=1).stderr


def test_a_job_does_not_replace_a_newer_value_in_a_compacted_topic(cluster):
    queue = Queue(cluster, 1, copies=True)
    queue.shell.run(f"configs set --topic {queue.topic} cleanup.policy=compact")
    produce(queue.settings, queue.topic, [{"key": b"k0", "value": b"newer"}])
    for options in ("--all", "--all --trust-letters"):
        assert "would replace any newer value" in queue.redrive(options, code=1).stderr
    assert queue.redrive("--all --discard").stdout == "Discarded 1 letter.\n"
    assert queue.sent_back() == [(b"k0", b"newer", None)]


def test_letters_of_one_job_in_different_batches_yield_one_record(cluster):
    queue = Queue(cluster, 300)
    letters = read_to_end(queue.settings, f"dlq.{queue.topic}", offset=0)[0]
    produce(queue.settings, f"dlq.{queue.topic}", [{"headers": letter.headers()} for letter in letters])
    assert queue.redrive("--all").stdout == "Sent back 600 letters.\n"
    assert (queue.letters(), sorted(queue.sent_back())) == ([], sorted(queue.jobs))


@pytest.mark.parametrize(("first", "second"), [("0:0", "--all"), ("1:0", "--letter 0:0")])
def test_a_later_redrive_refuses_the_second_letter_of_a_job_in_another_partition(cluster, first, second):
    queue = Queue(cluster, 1)
    dead = f"dlq.{queue.topic}"
    [letter] = read_to_end(queue.settings, dead, offset=0)[0]
    queue.shell.run(f"topics alter --topic {dead} --partitions 2 --yes")
    wait_until(lambda: deliver(Producer(queue.settings), dead, [{"headers": letter.headers(), "partition": 1}]) == [None],
               30, "the new partition takes the letter")
    queue.await_letters(2)
    queue.redrive(f"--letter {first}")
    assert f"letter {first} names the same job" in queue.redrive(second, code=1).stderr
    assert queue.sent_back() == queue.jobs


@pytest.mark.parametrize(("distance", "refusal"), [
    (11_000, "letter 0:0 names the same job"),
    pytest.param(506_000, "at most 500000 jobs", marks=pytest.mark.long),
])
def test_a_later_redrive_refuses_the_second_letter_of_a_job_at_any_distance(cluster, distance, refusal):
    queue = Queue(cluster, 300)
    dead = f"dlq.{queue.topic}"
    letters = [dict(letter.headers()) for letter in read_to_end(queue.settings, dead, offset=0)[0]]
    queue.redrive("--all")
    for start in range(1000, 1000 + distance, 11_000):
        produce(queue.settings, dead, [{"headers": letters[0] | {"__dlq.errors.offset": str(start + index)}} for index in range(11_000)])
        queue.redrive("--all --discard")
    produce(queue.settings, dead, [{"headers": letter} for letter in letters])
    assert refusal in queue.redrive("--all --timeout 600", code=1, seconds=600).stderr
    assert sorted(queue.sent_back()) == sorted(queue.jobs)


@pytest.mark.parametrize(("topic", "configs", "problem"), [
    ("letters", None, "lacks the prefix 'dlq.'; choose another topic"),
    ("dlq.missing", None, "does not exist; create it with errors.deadletterqueue.group.enable=true"),
    ("dlq.plain", "", "takes no dead letters; set errors.deadletterqueue.group.enable=true on it"),
    ("dlq.compacted", "--config errors.deadletterqueue.group.enable=true --config cleanup.policy=compact",
     "is compacted; set cleanup.policy=delete on it"),
    ("dlq.fit", "--config errors.deadletterqueue.group.enable=true", None)])
def test_choosing_a_topic_that_takes_no_letters_gives_a_warning(cluster, topic, configs, problem):
    shell = Shell(cluster.program, "-b", cluster.plain)
    if configs is not None:
        shell.run(f"topics create --topic {topic} {configs}")
    warning = f"warning: failed jobs will wait, because topic '{topic}' {problem}\n" if problem else ""
    assert shell.run(f"configs set --group careless errors.deadletterqueue.topic.name={topic}").stderr == warning


def test_a_redrive_ends_although_its_jobs_die_again(cluster):
    queue = Queue(cluster, 900)
    with queue.rejecting():
        assert queue.redrive("--all").stdout == "Sent back 900 letters.\n"
        queue.await_letters(900)
    assert sorted(queue.sent_back()) == sorted(queue.jobs)


def test_redrives_at_the_same_time_send_each_letter_once(cluster):
    queue = Queue(cluster, 900)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        results = list(pool.map(lambda _: queue.redrive("--all", code=None), range(3)))
    assert [one.stderr for one in results if one.returncode and "has taken over" not in one.stderr] == []
    assert (queue.letters(), sorted(queue.sent_back())) == ([], sorted(queue.jobs))


def test_a_throttled_redrive_stops_at_its_timeout_and_can_be_continued(cluster):
    queue = Queue(cluster, 300)
    queue.shell.run("quotas set --client slow producer_byte_rate=1")
    assert "has not finished within --timeout" in queue.redrive("--all --client-id slow --timeout 3", code=1).stderr
    queue.redrive("--all")
    assert (queue.letters(), sorted(queue.sent_back())) == ([], sorted(queue.jobs))


@pytest.fixture
def mirrored(apus, tmp_path):
    """A mirror, its topics with one job and its letter, and their group."""
    def lines(_):
        return [*QUICK, "share.coordinator.state.topic.replication.factor=1", "share.coordinator.state.topic.min.isr=1",
                "errors.deadletterqueue.topic.name.prefix=m"]

    with mirroring_broker(apus, tmp_path / "east", lines) as east, mirroring_broker(apus, tmp_path / "west", lines) as west:
        mirror = Mirror(east, west)
        jobs, letters, group = mirror.topic(), mirror.topic("letters"), f"{mirror.name}-workers"
        for site in (east, west):
            site.shell.run("features upgrade --feature share.version=2")
        east.write(jobs, [b"job"])
        east.shell.run(f"configs set --group {group} share.auto.offset.reset=earliest errors.deadletterqueue.topic.name={letters}")
        east.shell.run(f"consume --topic {jobs} --share-group {group} --max-messages 1")
        fields = {"group": group, "topic": jobs, "partition": "0", "offset": "0"}
        east.write(letters, [{"headers": {f"__dlq.errors.{name}": value for name, value in fields.items()}}])
        # A redrive would record that it has passed this letter of another group.
        east.write(letters, [{"headers": {"__dlq.errors.group": "neighbour"}}])
        mirror.create("--queues")
        for topic in (jobs, letters):
            mirror.await_ends(topic)
        wait_until(lambda: "redrive at the site that clients write to" in
                   west.shell.run(f"groups redrive -g {group} --all", code=None).stderr,
                   30, "the standby has the queue and refuses", pause=0.5)
        yield mirror, jobs, letters, group


def test_a_standby_sends_letters_back_only_after_a_failover(mirrored):
    mirror, jobs, letters, group = mirrored
    west, redrive = mirror.target, f"groups redrive -g {group} --all"

    assert f"a mirror keeps {letters}" in west.shell.run(f"{redrive} --discard", code=1).stderr
    assert west.committed(f"{group}.apus-redrive", letters).offset < 0
    assert west.values(jobs) == [b"job"]
    assert [one["interrupted"] for one in west.shell.json(f"groups dead-letters -g {group}")["data"]] == [False]
    mirror.run("failover")
    assert west.shell.run(redrive).stdout == "Sent back 1 letter.\n"
    assert west.values(jobs) == [b"job", b"job"]


@pytest.mark.parametrize("cuts_letters", [False, True])
def test_a_letter_is_listed_again_if_a_failback_cuts_its_job(mirrored, cuts_letters):
    mirror, jobs, letters, group = mirrored
    east, back, redrive = mirror.source, mirror.opposite(), f"groups redrive -g {group} --all"
    mirror.run("failover")
    if cuts_letters:
        east.write(letters, [{"headers": {"__dlq.errors.group": "neighbour"}}])
    east.shell.run(redrive)

    answer = back.turn("failback")
    back.turn("reverse")

    assert east.shell.run(redrive).stdout == "Sent back 1 letter.\n"
    assert east.values(jobs) == [b"job", b"job"]
    assert "listed again" in str(answer["omissions"])


@pytest.mark.parametrize(("stored", "expected"), [(b"job", "Sent back 1 letter."), (b"other", "cannot tell whether")])
def test_a_redrive_finds_the_batch_that_it_has_sent_before_a_swap(mirrored, stored, expected):
    mirror, jobs, letters, group = mirrored
    # Nothing is settled, and producer 60 in epoch 3 sends letter 0 to offset 1 or later.
    progress = base64.urlsafe_b64encode(bytes(2 * number for number in (0, 0, 60, 3, 1, 1, 0, 1))).decode().rstrip("=")
    with Connection(mirror.source.port) as connection:
        connection.ask("OffsetCommit", 8, GroupId=f"{group}.apus-redrive", GenerationIdOrMemberEpoch=-1, Topics=[
            {"Name": letters, "Partitions": [{"PartitionIndex": 0, "CommittedOffset": 0, "CommittedMetadata": progress}]}])
    with Wire(mirror.source.port) as wire:
        assert wire.produce(jobs, batch([stored], (60, 3, 0))).base_offset == 1
    mirror.opposite()
    mirror.turn("reverse")

    result = mirror.target.shell.run(f"groups redrive -g {group} --all", code=None)

    assert expected in result.stdout + result.stderr
    assert mirror.target.values(jobs) == [b"job", stored]


@pytest.mark.http
def test_the_console_lists_letters_and_sends_them_back(cluster):
    queue = Queue(cluster, 2)
    forged = {"group": queue.group, "topic": MARKUP, "partition": "0", "offset": "0", "message": MARKUP}
    produce(queue.settings, f"dlq.{queue.topic}", [{"headers": {f"__dlq.errors.{name}": value for name, value in forged.items()}}])
    with chromium() as browser:
        console = Console(browser, url_of(cluster.port + MANAGEMENT))
        console.open("group", id=queue.group)
        expect(console.main.locator(".stats div", has_text="Dead jobs")).to_contain_text("2")
        console.open("group", id=queue.group, tab="letters")
        console.sees("3 letters", "Offset rejected by client.", MARKUP, "k0", "v1", "1 job cannot be read")
        console.check_accessibility()
        console.main.get_by_label("Search keys and values").fill("V1")
        console.sees("1 letter")
        expect(console.main.get_by_role("button", name="Send all back")).to_have_count(0)
        console.main.get_by_label("Search keys and values").fill("")
        console.sees("3 letters")
        console.click("Send back")
        console.complete("Sent back 1 letter.")
        console.sees("2 letters")
        console.click("Send all back")
        console.complete("Sent back 1 letter. 1 failed.")
        console.forgive("503")
        console.check_log()
    assert queue.sent_back() == queue.jobs


def test_many_failed_letters_can_still_be_sent_back(cluster):
    queue = Queue(cluster, 1, copies=True)
    fields = {"group": queue.group, "topic": queue.topic, "partition": "0", "offset": "0", "apus.copy": "whole"}
    headers = {f"__dlq.errors.{name}": value for name, value in fields.items()}
    unconfirmed = [b"other %d" % index for index in range(2000)]
    produce(queue.settings, f"dlq.{queue.topic}",
            [{"key": b"k0", "value": value, "headers": headers} for other in unconfirmed for value in (other, b"v0")])
    for _ in range(2):
        assert "too many letters before it have failed" in queue.redrive("--all", code=1).stderr
    queue.redrive("--all --trust-letters --allow-duplicates")
    assert queue.letters() == []
    assert sorted(value for _, value, _ in queue.sent_back() if value != b"v0") == sorted(unconfirmed)


def test_a_copy_that_fits_only_with_compression_is_sent_back(cluster):
    queue, value = Queue(cluster, 1, copies=True), b"x" * 50000
    queue.shell.run(f"configs set --topic {queue.topic} max.message.bytes=5000")
    produce(queue.settings | {"compression.type": "gzip"}, queue.topic, [{"value": value}])
    queue.jobs.append((None, value, None))
    with queue.rejecting():
        queue.await_letters(2)
    queue.shell.run(f"topics delete-records --topic {queue.topic} --before-offset 2")
    assert "is deleted, unreadable, aborted or held back" in queue.redrive("--all", code=1).stderr
    queue.redrive("--all --trust-letters")
    assert queue.sent_back() == queue.jobs
