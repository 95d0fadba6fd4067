"""A failed job is finished only when its dead letter is written, and a job that waits holds up no other."""

import collections
import contextlib
import json
import re
import uuid

import pytest
from cluster import Cluster, alter_broker, create_topic, free_port, wait_until
from cold_topics import cold_topic, new_node, numbered
from command_line import Shell
from confluent_kafka import AcknowledgeType, ShareConsumer
from confluent_kafka.admin import AdminClient, NewTopic
from messages import Connection
from records import consume, produce, read_to_end
from secured import AUTHORIZER
from share_groups import ACCEPT, QUICK, REJECT, RELEASE, Session, new_group, offsets, topic_id, write
from topics import leader, new_topic

TOPIC, COPY, ENABLE = (f"errors.deadletterqueue.{name}" for name in ("topic.name", "copy.record.enable", "group.enable"))
LIMIT, BACKOFF = "share.delivery.count.limit", "apus.share.retry.backoff.ms"
REJECTED, EXHAUSTED = "Offset rejected by client.", "Offset delivery count exceeded the threshold."
CREATE = "errors.deadletterqueue.auto.create.topics.enable"
# The nodes log in to each other as a super user, so that ACLs apply to the anonymous clients.
NODE_LOGIN = [
    "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SSL:SSL,INTERNAL:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
    "sasl.enabled.mechanisms=PLAIN", "sasl.mechanism.inter.broker.protocol=PLAIN", "sasl.mechanism.controller.protocol=PLAIN",
    "super.users=User:node",
    *(f"listener.name.{listener}.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required "
      'username="node" password="secret" user_node="secret";' for listener in ("internal", "controller"))]
INSPECTED = [*QUICK, AUTHORIZER, "allow.everyone.if.no.acl.found=true", "apus.inspection.enable=true", "apus.inspection.interval.ms=2000",
             "transaction.state.log.num.partitions=1", "group.initial.rebalance.delay.ms=0", *NODE_LOGIN]
UPGRADE = "features upgrade -f share.version=2"
INVALID_REQUEST, INVALID_RECORD_STATE = 42, 121
quick_cluster = pytest.mark.parametrize("own_cluster", [QUICK], indirect=True, ids=["quick"])


@pytest.fixture(scope="module")
def cluster(apus, tmp_path_factory):
    extra = [*INSPECTED, "offsets.topic.num.partitions=3"]
    with Cluster(apus, tmp_path_factory.mktemp("letters") / "cluster", free_port(), extra=extra, serves_metrics=True).running() as running:
        upgrade(running)
        yield running
        running.check_file_calls()


def shell(cluster):
    return Shell(cluster.program, "-b", cluster.plain)


def upgrade(cluster):
    wait_until(lambda: shell(cluster).run(UPGRADE, code=None).returncode == 0, 20, "all nodes have registered their features", 0.2)


class Queue:
    """A topic with one partition, its group, and the name of its dead-letter topic."""

    def __init__(self, cluster, jobs, configs=None):
        self.cluster, self.shell, self.topic = cluster, shell(cluster), new_topic(cluster, 1)
        self.dead = f"dlq.{self.topic}"
        self.group = new_group(cluster, **{TOPIC: self.dead} | (configs or {}))
        produce(cluster.settings(), self.topic, jobs)
        self.shell.run(f"groups reset-offsets -g {self.group} -t {self.topic} --share --to-earliest --execute")

    def create_dead_topic(self, configs=None):
        create_topic(AdminClient(self.cluster.settings()), NewTopic(self.dead, 1, 3, config={ENABLE: "true"} | (configs or {})))

    def is_at(self, start, lag=0):
        return offsets(self.cluster, self.group) == [(start, lag)]

    def work(self, until):
        """Runs a worker that does what the first word of each job says. Returns the delivery counts of each offset."""
        seen = collections.defaultdict(list)
        with ShareConsumer({**self.cluster.settings(), "group.id": self.group, "share.acknowledgement.mode": "explicit"}) as consumer:
            consumer.subscribe([self.topic])

            def step():
                for job in consumer.poll(0.2):
                    assert job.error() is None
                    seen[job.offset()].append(job.delivery_count())
                    consumer.acknowledge(job, getattr(AcknowledgeType, job.value().decode().split()[0].upper()))
                return until()
            wait_until(step, 60, "the worker is done")
        return seen

    @contextlib.contextmanager
    def holding(self, count):
        """A session that has acquired the first jobs."""
        port = self.cluster.port + leader(self.cluster, self.topic).leader_id
        session = Session(port, self.group, topic_id(self.cluster, self.topic), uuid.uuid4().hex)
        with session.connection:
            assert wait_until(lambda: session.fetch(count, True, 500)[1], 30, "the jobs come") == dict.fromkeys(range(count), 1)
            yield session

    def letters(self):
        """The key, the value and the headers of a letter for each dead offset."""
        found = [(one.key(), one.value(), {name: value.decode() for name, value in one.headers()})
                 for one in read_to_end(self.cluster.settings(), self.dead)[0]]
        return {int(one[2]["__dlq.errors.offset"]): one for one in found}

    def headers(self, offset, count, message, copy=None):
        fields = {"topic": self.topic, "partition": 0, "offset": offset, "group": self.group, "delivery.count": count, "message": message,
                  "apus.copy": copy}
        return {f"__dlq.errors.{name}": str(value) for name, value in fields.items() if value is not None}

    def metric(self, name, label):
        """The group's values other than 0, by one label."""
        found = collections.Counter()
        for node in self.cluster.processes:
            for line in self.cluster.scrape(node).splitlines():
                if line.startswith(f"apus_share_{name}{{") and f'group="{self.group}"' in line:
                    found[re.search(f'{label}="(.*?)"', line)[1]] += float(line.split()[-1])
        return dict(+found)

    def cause(self, check="dead-letters", member="cause"):
        """The cause in the group's finding: empty without a finding, and None without an inspection."""
        found = json.loads(self.shell.run("inspect --json", code=None).stdout or "{}").get("data")
        if found is None:
            return None
        return "".join(one[member] for one in found if (one["check"], one["subject"]) == (check, f"group {self.group}"))

    def await_cause(self, words):
        wait_until(lambda: words in (cause := self.cause() or "") and self.dead in cause, 30, f"a finding says '{words}'", 0.5)


@pytest.mark.parametrize("copies", [True, False], ids=["copy", "plain"])
def test_rejected_and_exhausted_jobs_become_letters(cluster, copies):
    headers = [("trace", b"7"), ("__dlq.errors.stale", b"of an earlier letter")]
    jobs = [{"key": f"k{index}", "value": value, "headers": headers} for index, value in enumerate(["accept", "reject", "release", "accept"])]
    queue = Queue(cluster, jobs, {LIMIT: "3", COPY: str(copies).lower(), BACKOFF: "50"})
    queue.create_dead_topic()
    assert queue.work(lambda: queue.is_at(4)) == {0: [1], 1: [1], 2: [1, 2, 3], 3: [1]}
    if copies:
        assert queue.letters() == {1: (b"k1", b"reject", {"trace": "7"} | queue.headers(1, 1, REJECTED, "whole")),
                                   2: (b"k2", b"release", {"trace": "7"} | queue.headers(2, 3, EXHAUSTED, "whole"))}
    else:
        assert queue.letters() == {1: (None, None, queue.headers(1, 1, REJECTED)), 2: (None, None, queue.headers(2, 3, EXHAUSTED))}
    assert queue.metric("jobs_total", "outcome") == {"accepted": 2, "released": 3, "rejected": 1, "dead": 2}
    assert queue.metric("jobs_waiting", "reason") == queue.metric("given_up_total", "topic") == {}


def test_jobs_that_wait_for_a_retry_hold_up_no_others(cluster):
    # More jobs wait than the partition has locks.
    queue = Queue(cluster, [], {TOPIC: "", BACKOFF: "3600000", "share.partition.max.record.locks": "100"})
    produce(cluster.settings() | {"batch.num.messages": 20}, queue.topic, ["release", "accept"] * 150)
    assert queue.work(lambda: queue.is_at(0, 150)) == {offset: [1] for offset in range(300)}
    write(cluster, queue.topic, ["accept"])
    assert queue.work(lambda: queue.metric("jobs_total", "outcome")["accepted"] == 151) == {300: [1]}
    assert queue.metric("jobs_waiting", "reason") == {"retry": 150}


def test_a_job_waits_for_a_usable_topic_and_a_finding_says_why(cluster):
    queue = Queue(cluster, ["reject", "accept"])
    assert queue.work(lambda: queue.is_at(0, 1)) == {0: [1], 1: [1]}
    queue.await_cause("does not exist")
    queue.create_dead_topic({ENABLE: "false", "max.message.bytes": "100"})
    queue.await_cause("takes no dead letters")
    queue.shell.run(f"configs set --topic {queue.dead} {ENABLE}=true")
    queue.await_cause("MESSAGE_TOO_LARGE")
    assert queue.is_at(0, 1)
    assert queue.metric("jobs_waiting", "reason") == {"dead-letter": 1}

    queue.shell.run(f"configs set --topic {queue.dead} max.message.bytes=10000")
    wait_until(lambda: queue.is_at(2), 30, "the job is finished without a worker")
    assert queue.letters() == {0: (None, None, queue.headers(0, 1, REJECTED))}
    wait_until(lambda: queue.cause() == "", 60, "the finding is resolved", 0.5)


def test_the_records_of_an_ordinary_topic_are_no_letters(cluster):
    queue = Queue(cluster, ["reject"])
    queue.create_dead_topic({ENABLE: "false"})
    write(cluster, queue.dead, ["private"])
    queue.work(lambda: queue.metric("jobs_waiting", "reason"))
    queue.await_cause("takes no dead letters")
    assert queue.cause("given-up") == ""


def test_letters_are_a_finding_until_they_are_discarded(cluster):
    queue = Queue(cluster, ["reject", "accept", "reject"])
    queue.create_dead_topic()
    queue.work(lambda: queue.is_at(3))
    wait_until(lambda: queue.cause("given-up", "value") == f"'{queue.dead}' has 2 dead letters", 30, "a finding counts them", 0.5)
    newest = json.loads(queue.shell.run(f"groups dead-letters -g {queue.group} --json").stdout)["data"][-1]["id"]
    queue.shell.run(f"groups redrive -g {queue.group} --letter {newest} --discard")
    wait_until(lambda: queue.cause("given-up", "value").endswith("at least 1 dead letter"), 30, "the older letter still counts", 0.5)
    queue.shell.run(f"groups redrive -g {queue.group} --all --discard")
    wait_until(lambda: queue.cause("given-up") == "", 60, "the finding is resolved", 0.5)


def test_the_broker_writes_no_letter_that_the_worker_may_not_write(cluster):
    queue = Queue(cluster, ["reject"])
    queue.create_dead_topic()
    grant = f"acls add --allow-principal User:ANONYMOUS --topic {queue.dead} --operation"
    queue.shell.run(grant, "Read")
    for node in cluster.processes:
        with Connection(cluster.port + node) as connection:
            def is_forbidden(connection=connection):
                [topic] = connection.ask("Metadata", 12, Topics=[{"Name": queue.dead}], IncludeTopicAuthorizedOperations=True)["Topics"]
                return not topic["TopicAuthorizedOperations"] & 1 << 4
            wait_until(is_forbidden, 20, "the broker denies Write")
    assert "permission to write" in queue.shell.error(f"configs set --group other {TOPIC}={queue.dead}")
    with queue.holding(1) as session:
        assert session.ask("ShareAcknowledge", [(0, 0, [REJECT])])[0] == ()
    queue.await_cause("may not write")
    assert (queue.letters(), queue.is_at(0, 1)) == ({}, True)

    queue.shell.run(grant, "Write")
    wait_until(lambda: queue.is_at(1), 30, "the job is finished")
    assert list(queue.letters()) == [0]


def test_a_topic_without_the_prefix_or_with_compaction_gets_no_letters(cluster):
    queue = Queue(cluster, ["reject", "accept"], {TOPIC: new_topic(cluster, 1, **{ENABLE: "true"})})
    queue.work(lambda: queue.is_at(0, 1))
    wait_until(lambda: "lacks the prefix" in (queue.cause() or ""), 30, "a finding names the prefix", 0.5)
    queue.create_dead_topic({"cleanup.policy": "compact"})
    queue.shell.run(f"configs set --group {queue.group} {TOPIC}={queue.dead}")
    queue.await_cause("is compacted")


def test_the_description_of_a_group_counts_its_jobs(cluster):
    queue = Queue(cluster, ["reject"] + ["release"] * 2 + ["accept"] * 3, {BACKOFF: "3600000"})
    queue.work(lambda: queue.is_at(0, 3))

    def jobs():
        return queue.shell.json(f"groups describe -g {queue.group}")["partitions"][0]["jobs"]
    counts = {"accepted": 3, "released": 2, "rejected": 1, "delayed": 2}
    problem = f"the topic does not exist; create it with {ENABLE}=true"
    wait_until(lambda: jobs() == counts | {"dead": 0, "awaitingLetter": 1, "letterProblem": problem}, 30, "the letter waits", 0.2)
    queue.create_dead_topic()
    wait_until(lambda: jobs() == counts | {"dead": 1, "awaitingLetter": 0, "letterProblem": None}, 30, "the job is dead", 0.2)


def test_a_letter_copies_a_job_that_only_the_object_store_has(apus, tmp_path):
    with new_node(apus, tmp_path, None, *QUICK, "share.coordinator.state.topic.min.isr=1").start() as node:
        commands, jobs = Shell(apus, "-b", node.address), numbered(3)
        topic = cold_topic(node, jobs)
        commands.run(UPGRADE)
        commands.run(f"configs set --group workers {TOPIC}=dlq.jobs {COPY}=true")
        commands.run(f"groups reset-offsets -g workers -t {topic} --share --to-earliest --execute")
        session = Session(node.port, "workers", topic_id(node, topic), "first")
        with session.connection:
            for offset, kind in enumerate([ACCEPT, REJECT, ACCEPT]):
                assert wait_until(lambda: session.fetch(1, True, 500)[1], 30, "the job comes") == {offset: 1}
                assert session.ask("ShareAcknowledge", [(offset, offset, [kind])])[0] == ()
        # The restart empties the cache, and no job is left whose fetch would fill it.
        node.stop()
        node.start()
        commands.run(f"topics create --topic dlq.jobs --partitions 1 --config {ENABLE}=true")
        session = Session(node.port, "workers", topic_id(node, topic), "second")
        with session.connection:
            wait_until(lambda: session.fetch(1, True, 100) == ((), {}), 30, "the leader has a worker")
            assert consume({"bootstrap.servers": node.address}, "dlq.jobs", 1) == [jobs[1]]


@pytest.mark.parametrize("own_cluster", [INSPECTED], indirect=True, ids=["inspected"])
def test_the_broker_creates_no_topic_that_the_worker_may_not_create(own_cluster):
    upgrade(own_cluster)
    queue = Queue(own_cluster, ["reject", "accept"])
    grant = f"acls add --allow-principal User:ANONYMOUS --topic {queue.dead} --operation"
    queue.shell.run(grant, "Write")
    # Create on the cluster would allow any topic.
    queue.shell.run("acls add --allow-principal User:ANONYMOUS --cluster --operation All")
    queue.shell.run("acls add --deny-principal User:ANONYMOUS --cluster --operation Create")
    alter_broker(own_cluster, CREATE, "true")
    queue.work(lambda: queue.is_at(0, 1))
    queue.await_cause("may create it")
    queue.shell.run(grant, "Create")
    wait_until(lambda: queue.is_at(2), 30, "the job is finished")


def test_a_job_that_is_too_large_gets_a_letter_without_its_copy(cluster):
    queue = Queue(cluster, [], {COPY: "true"})
    produce(cluster.settings() | {"compression.type": "gzip", "linger.ms": 100}, queue.topic, ["reject " + "x" * 5000, "reject"])
    queue.create_dead_topic({"max.message.bytes": "2000"})
    queue.work(lambda: queue.is_at(2))
    assert queue.letters() == {0: (None, None, queue.headers(0, 1, REJECTED, "too-large")),
                               1: (None, b"reject", queue.headers(1, 1, REJECTED, "whole"))}


def test_a_waiting_job_is_kept_when_dead_letters_are_turned_off(cluster):
    queue = Queue(cluster, ["reject", "accept"])
    queue.work(lambda: queue.is_at(0, 1))
    queue.shell.run(f"configs set --group {queue.group} {TOPIC}=")
    wait_until(lambda: f"{queue.topic}:0:0" in queue.shell.run(f"groups dead-letters -g {queue.group}").stdout, 30, "the job is listed")
    queue.shell.run(f"groups redrive -g {queue.group} --all --discard")
    assert queue.work(lambda: queue.is_at(2)) == {}


def test_an_acknowledgement_beyond_the_acquired_jobs_is_an_invalid_request(cluster):
    with Queue(cluster, ["a", "b"]).holding(1) as session:
        errors = [session.ask("ShareAcknowledge", [(first, last, [ACCEPT])])[0] for first, last in [(1, 1), (0, 1), (0, 0), (1, 1)]]
    assert errors == [(INVALID_REQUEST,), (INVALID_REQUEST,), (), (INVALID_RECORD_STATE,)]


@quick_cluster
def test_the_next_leader_writes_the_letters_of_a_killed_one(own_cluster):
    upgrade(own_cluster)
    queue = Queue(own_cluster, [], {COPY: "true", BACKOFF: "3600000"})
    produce(own_cluster.settings() | {"linger.ms": 100}, queue.topic, ["reject", "accept", "accept later"])
    queue.create_dead_topic({ENABLE: "false"})
    with queue.holding(3) as session:
        assert session.ask("ShareAcknowledge", [(0, 2, [REJECT, ACCEPT, RELEASE])])[0] == ()
        own_cluster.kill(leader(own_cluster, queue.topic).leader_id)
    leader(own_cluster, queue.topic)
    # A change of leader ends the pause, but not the wait for a letter.
    assert queue.work(lambda: queue.is_at(0, 1)) == {2: [2]}
    queue.shell.run(f"configs set --topic {queue.dead} {ENABLE}=true")
    wait_until(lambda: queue.is_at(3), 30, "the job is finished")
    assert queue.letters() == {0: (None, b"reject", queue.headers(0, 1, REJECTED, "whole"))}


@pytest.mark.parametrize("own_cluster", [INSPECTED], indirect=True, ids=["inspected"])
def test_letters_that_wait_for_a_worker_of_the_next_leader_are_reported(own_cluster):
    upgrade(own_cluster)
    queue = Queue(own_cluster, ["reject"])
    queue.create_dead_topic({ENABLE: "false"})
    with queue.holding(1) as session:
        assert session.ask("ShareAcknowledge", [(0, 0, [REJECT])])[0] == ()
    queue.await_cause("takes no dead letters")
    own_cluster.kill(leader(own_cluster, queue.topic).leader_id)
    queue.await_cause("needs a worker")
    jobs = queue.shell.json(f"groups describe -g {queue.group}")["partitions"][0]["jobs"]
    assert jobs["awaitingLetter"] == 1 and "needs a worker" in jobs["letterProblem"]


@quick_cluster
def test_dead_letters_need_their_feature_level_and_can_create_their_topic(own_cluster):
    commands, downgrade = shell(own_cluster), "features downgrade -f share.version=1"
    assert "share.version" in commands.error(f"configs set --group early {TOPIC}=dlq.early")
    commands.run(f"configs set --group early {BACKOFF}=1000")
    upgrade(own_cluster)
    assert TOPIC in commands.error(f"configs set --group early {TOPIC}=__consumer_offsets")
    alter_broker(own_cluster, CREATE, "true")
    queue = Queue(own_cluster, ["reject"])
    queue.work(lambda: queue.is_at(1))
    assert list(queue.letters()) == [0]
    assert queue.group in commands.error(downgrade)
    commands.run(f"configs set --group {queue.group} {TOPIC}=")
    commands.run(downgrade)
