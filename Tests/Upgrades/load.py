"""Clients that keep working while nodes change, and the comparison of what they have seen with the logs."""

import contextlib
import itertools
import threading

from cluster import PATIENCE, wait_until
from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, KafkaException, Producer, TopicPartition
from records import read_to_end
from writer import Writer

PARTITIONS = range(3)
# A group that has lost an offset gets an error, and does not silently read again.
CONSUMER = {"auto.offset.reset": "error", "check.crcs": True, "reconnect.backoff.max.ms": 500}
# A batch must fit into the small segments of the topics.
PRODUCER = {"batch.size": 1000, "reconnect.backoff.max.ms": 500}
# librdkafka can wait for a group coordinator that has left, until any connection closes; see docs/use/clients.md. The idle
# time exceeds the 60 s of `socket.timeout.ms`, so a request that a broker does not answer is repeated no sooner.
COPIER = {"transactional.id": "app-copier", "transaction.timeout.ms": 60_000 * PATIENCE, "connections.max.idle.ms": 70_000}
# The seconds between two records of a partition. The programs of earlier releases are debug builds.
PAUSE = 0.4
# The number of different keys.
KEYS = 10
COORDINATOR_MOVES = {KafkaError.NOT_COORDINATOR, KafkaError.COORDINATOR_NOT_AVAILABLE, KafkaError.COORDINATOR_LOAD_IN_PROGRESS,
                     KafkaError._TRANSPORT}


def key_of(number):
    return str(int(number) % KEYS)


def stored(settings, topic):
    """The committed values of each partition, by their offset."""
    found = read_to_end(settings, topic, PARTITIONS, OFFSET_BEGINNING)
    return [{message.offset(): message.value().decode() for message in found[index]} for index in PARTITIONS]


def values(partitions):
    return [list(partition.values()) for partition in partitions]


def commit_start(settings, topics):
    with contextlib.closing(Consumer(settings)) as consumer:
        start = [TopicPartition(topic, index, 0) for topic in topics for index in PARTITIONS]
        assert [one for one in consumer.commit(offsets=start, asynchronous=False) if one.error] == []


class Member(threading.Thread):
    """A member of a group, which passes its records to `handle` until it is finished."""

    def __init__(self, settings, topics, handle):
        super().__init__(daemon=True)
        self.consumer = Consumer(CONSUMER | settings)
        self.consumer.subscribe(list(topics))
        self.handle = handle
        self.failure = None
        self.finishing = threading.Event()

    def run(self):
        try:
            with contextlib.closing(self.consumer):
                while not self.finishing.is_set():
                    messages = self.consumer.consume(1000, 1)
                    assert [message.error() for message in messages if message.error()] == []
                    self.handle(messages)
        except (AssertionError, KafkaException) as failure:
            self.failure = failure

    def check(self):
        if self.failure:
            raise self.failure

    def finish(self):
        self.finishing.set()
        self.join(30 * PATIENCE)
        assert not self.is_alive(), "a member does not leave its group"
        self.check()


class Group:
    """Two members that commit automatically. After a rebalance, they may read records again."""

    def __init__(self, settings, name, protocol, topics):
        self.name = name
        self.topics = topics
        self.settings = settings | {"group.id": self.name, "group.protocol": protocol, "auto.commit.interval.ms": 500}
        # The values by their offset, in the order of their first arrival.
        self.seen = {topic: [{} for _ in PARTITIONS] for topic in topics}
        self.members = []
        commit_start(self.settings, topics)
        self.add_member()
        self.add_member()

    def add_member(self):
        self.members.append(Member(self.settings, self.topics, self.note))
        self.members[-1].start()

    def note(self, messages):
        for message in messages:
            value = message.value().decode()
            assert self.seen[message.topic()][message.partition()].setdefault(message.offset(), value) == value

    def replace_member(self):
        """The group rebalances, and continues from its committed offsets."""
        self.members.pop(0).finish()
        self.add_member()

    def await_values(self, topic, wanted):
        def has_read():
            for member in self.members:
                member.check()
            return all(value in list(seen.values()) for seen, value in zip(self.seen[topic], wanted, strict=True))

        try:
            wait_until(has_read, 30, f"{self.name} reads {topic}", 0.2)
        except AssertionError as failure:
            # This tells a consumer that has stopped from one that has skipped a record.
            newest = [max(dict(seen).items(), default=None) for seen in self.seen[topic]]
            failure.add_note(f"It waits for the values {wanted}. Its last offsets and values are {newest}.")
            raise


class Copier:
    """Copies a topic to others in transactions, together with its offsets. It aborts every fourth transaction."""

    def __init__(self, settings, source, targets):
        self.source = source
        self.targets = targets
        self.copied = [set() for _ in PARTITIONS]
        self.commits = itertools.cycle([True, True, True, False])
        self.producer = Producer(settings | PRODUCER | COPIER)
        self.producer.init_transactions(30 * PATIENCE)
        group = settings | {"group.id": "app-copier", "enable.auto.commit": False}
        commit_start(group, [source])
        self.member = Member(group, [source], self.copy)
        self.member.start()

    def copy(self, messages):
        if not messages:
            return
        consumer = self.member.consumer
        self.producer.begin_transaction()
        for message, target in itertools.product(messages, self.targets):
            self.producer.produce(target, message.value(), partition=message.partition())
        ends = {message.partition(): message.offset() + 1 for message in messages}
        offsets = [TopicPartition(self.source, index, end) for index, end in ends.items()]
        self.producer.send_offsets_to_transaction(offsets, consumer.consumer_group_metadata(), 30 * PATIENCE)
        if next(self.commits):
            self.producer.commit_transaction(30 * PATIENCE)
            for message in messages:
                self.copied[message.partition()].add(message.value().decode())
            return
        assert self.producer.flush(30 * PATIENCE) == 0
        self.producer.abort_transaction(30 * PATIENCE)
        # An offset that the coordinator has lost, or has taken from an aborted transaction, shows in the copies.
        for position in wait_until(self.committed, 30, "the copier has its offsets", 0.2):
            consumer.seek(position)

    def committed(self):
        """None while the coordinator moves. librdkafka leaves it to the application to ask again."""
        try:
            return self.member.consumer.committed([TopicPartition(self.source, index) for index in PARTITIONS], 30 * PATIENCE)
        except KafkaException as failure:
            if failure.args[0].code() not in COORDINATOR_MOVES:
                raise
            return None

    def await_values(self, wanted):
        def has_copied():
            self.member.check()
            return all(value in copied for copied, value in zip(self.copied, wanted, strict=True))

        wait_until(has_copied, 30, f"{self.source} is copied", 0.2)


class Load:
    """A producer for each of `plain` and `compacted`, both kinds of groups on `plain`, and a copier of its first topic."""

    def __init__(self, settings, plain, compacted, copies):
        self.settings = settings
        self.compacted = compacted
        self.writers = {
            topic: Writer(settings | PRODUCER, topic, len(PARTITIONS), PAUSE, key_of) for topic in [*plain, *compacted]}
        self.plain = plain
        self.groups = []
        self.add_groups("app", plain)
        self.copier = Copier(settings, plain[0], copies)

    def add_groups(self, prefix, topics):
        """One group of each protocol, which reads `topics` from their start."""
        self.groups += [Group(self.settings, f"{prefix}-{protocol}", protocol, topics) for protocol in ("classic", "consumer")]

    def await_progress(self):
        """Waits until new records have passed through every partition and every client."""
        for writer in self.writers.values():
            writer.await_progress()
            assert writer.errors == [], writer.topic
        self.await_readers()

    def await_readers(self):
        newest = {topic: [acknowledged[-1] for acknowledged in writer.acknowledged] for topic, writer in self.writers.items()}
        for group in self.groups:
            for topic in group.topics:
                group.await_values(topic, newest[topic])
        self.copier.await_values(newest[self.copier.source])

    def rebalance(self):
        for group in self.groups:
            group.replace_member()

    @property
    def members(self):
        return [self.copier.member, *(member for group in self.groups for member in group.members)]

    def abandon(self):
        for thread in [*self.writers.values(), *self.members]:
            thread.finishing.set()

    def finish(self):
        """Stops the clients, and checks that the logs have exactly what was acknowledged, read and copied."""
        for writer in self.writers.values():
            writer.finish()
        self.await_readers()
        for member in self.members:
            member.finish()
        for topic, writer in self.writers.items():
            if topic in self.compacted:
                self.check_compacted(writer)
                continue
            log = stored(self.settings, topic)
            assert writer.without_own_repeats(values(log)) == writer.acknowledged, topic
            for group in self.groups:
                assert topic not in group.topics or group.seen[topic] == log, (group.name, topic)
        source = values(stored(self.settings, self.copier.source))
        for target in self.copier.targets:
            self.check_copy(target, source)

    def check_copy(self, topic, source):
        def whole_copy():
            copy = values(stored(self.settings, topic))
            return all(len(mine) >= len(theirs) for mine, theirs in zip(copy, source, strict=True)) and copy

        # The markers of the last transaction follow its commit.
        assert wait_until(whole_copy, 20, f"{topic} has all records", 0.5) == source, topic

    def check_compacted(self, writer):
        def compacted_log():
            log = values(stored(self.settings, writer.topic))
            return all(written[0] not in kept for written, kept in zip(writer.acknowledged, log, strict=True)) and log

        log = wait_until(compacted_log, 20, f"{writer.topic} is compacted", 0.5)
        for written, kept in zip(writer.acknowledged, log, strict=True):
            assert {key_of(value): value for value in kept} == {key_of(value): value for value in written}, writer.topic
            assert writer.has_overtaken or kept == sorted(set(kept) & set(written), key=int), writer.topic
