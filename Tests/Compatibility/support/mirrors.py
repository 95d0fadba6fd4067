"""Both sides of a mirror, the comparison of their logs, and a proxy that speaks like Kafka 0.10."""

import contextlib
import socketserver
import struct
import threading
import uuid
from typing import NamedTuple

from cluster import PATIENCE, create_topic, wait_until
from command_line import Shell
from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from raw_connections import Raw
from records import assigned, deliver, produce, read_to_end
from stores import StoreNode
from wire import InitProducerIdRequest, ListOffsetsRequest, MetadataRequest, Wire, batch

CODECS = ["none", "gzip", "snappy", "lz4", "zstd"]
EARLIEST, LATEST = -2, -1


class Record(NamedTuple):
    offset: int
    time: tuple
    key: bytes | None
    value: bytes | None
    headers: list | None


class Broker:
    """The clients of a cluster of one node, which is Apus or Kafka."""

    def __init__(self, apus, port, node=None):
        self.port, self.node = port, node
        self.client = {"bootstrap.servers": f"127.0.0.1:{port}", "reconnect.backoff.max.ms": 500}
        self.shell = Shell(apus, "-b", f"127.0.0.1:{port}")

    def offsets(self, topic, time=LATEST):
        """The first or the end offset of each partition. It is -1 without a leader, and the list is empty without the topic."""
        kind = ListOffsetsRequest.ListOffsetsTopic
        with Wire(self.port) as wire:
            [known] = wire.ask(MetadataRequest, 9, topics=[MetadataRequest.MetadataRequestTopic(name=topic)],
                               allow_auto_topic_creation=False).topics
            if not known.partitions:
                return []
            wanted = [kind.ListOffsetsPartition(partition_index=index, timestamp=time) for index in range(len(known.partitions))]
            [answer] = wire.ask(ListOffsetsRequest, 5, replica_id=-1, isolation_level=0,
                                topics=[kind(name=topic, partitions=wanted)]).topics
        return [one.offset for one in sorted(answer.partitions, key=lambda one: one.partition_index)]

    def records(self, topic, isolation="read_uncommitted"):
        """The records of each partition."""
        settings = self.client | {"isolation.level": isolation}
        return [[Record(one.offset(), one.timestamp(), one.key(), one.value(), one.headers()) for one in messages]
                for messages in read_to_end(settings, topic, range(len(self.offsets(topic)))).values()]

    def values(self, topic, isolation="read_uncommitted"):
        """The values of partition 0."""
        return [record.value for record in self.records(topic, isolation)[0]]

    def write(self, topic, records, **settings):
        produce(self.client | {name.replace("_", "."): value for name, value in settings.items()}, topic, records)

    def delete_records(self, topic, partition, offset):
        admin = AdminClient(self.client)
        [deleted] = admin.delete_records([TopicPartition(topic, partition, offset)]).values()
        deleted.result(20 * PATIENCE)

    def is_read_only(self, topic):
        return deliver(Producer(self.client), topic, [b"refused"]) == [KafkaError.POLICY_VIOLATION]

    def transaction(self, topic, records):
        """A new producer with an open transaction that has these records."""
        producer = Producer(self.client | {"transactional.id": f"{topic}-{uuid.uuid4().hex}", "transaction.timeout.ms": 900_000})
        producer.init_transactions(30 * PATIENCE)
        producer.begin_transaction()
        assert set(deliver(producer, topic, records)) == {None}
        return producer

    def commit(self, group, *positions):
        with assigned(self.client | {"group.id": group}, "", [], 0) as consumer:
            consumer.commit(offsets=list(positions), asynchronous=False)

    def committed(self, group, topic, partition=0):
        with assigned(self.client | {"group.id": group}, topic, [], 0) as consumer:
            return consumer.committed([TopicPartition(topic, partition)], 20 * PATIENCE)[0]

    def consume_as(self, group, topic, is_done, reset="error"):
        """Joins a group, reads until `is_done` accepts the partitions and offsets read, commits, and returns them."""
        read = []

        def has_read():
            if message := consumer.poll(0.1):
                assert message.error() is None, message.error()
                read.append((message.partition(), message.offset()))
            return is_done(read)

        settings = {"group.id": group, "auto.offset.reset": reset, "enable.auto.commit": False}
        with contextlib.closing(Consumer(self.client | settings)) as consumer:
            consumer.subscribe([topic])
            wait_until(has_read, 20, f"{group} reads {topic}", pause=0)
            consumer.commit(asynchronous=False)
        return read


def apus_node(apus, folder, lines=lambda port: ()):
    """A formatted node with a store in a directory. `lines` maps its port to further configs."""
    (folder / "store").mkdir(parents=True)
    node = StoreNode(apus, folder, folder / "store", "log.retention.check.interval.ms=500", "remote.log.manager.task.interval.ms=500")
    with open(node.config, "a") as config:
        config.writelines(f"{line}\n" for line in lines(node.port))
    return node.format()


@contextlib.contextmanager
def mirroring_broker(apus, folder, lines=lambda port: ()):
    """A running node that can mirror."""
    (folder / "sources").mkdir(parents=True)
    with apus_node(apus, folder, lambda port: [f"apus.mirror.credentials.dir={folder}/sources", *lines(port)]) as node:
        yield Broker(apus, node.start().port, node)


class Mirror:
    """A link with a new name. It selects the topics and groups whose names begin with that name."""

    def __init__(self, source, target, *lines, name=None):
        """`lines` are those of the client file. By default, it leads to the source's listener without logins."""
        self.source, self.target, self.name = source, target, name or f"m{uuid.uuid4().hex[:8]}"
        self.file = target.node.folder / "sources" / f"{self.name}.properties"
        self.file.write_text("\n".join(lines or [f"bootstrap.servers=127.0.0.1:{source.port}"]) + "\n")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.run("failover", code=None)
        self.run("delete", code=None)

    def topic(self, suffix="orders", partitions=1, **configs):
        """Creates a topic at the source, and returns its name."""
        name, config = f"{self.name}-{suffix}", {key.replace("_", "."): str(value) for key, value in configs.items()}
        create_topic(AdminClient(self.source.client), NewTopic(name, partitions, 1, config=config))
        return name

    def run(self, command, *words, **options):
        return self.target.shell.run(f"mirror {command} {self.name}", *words, **options)

    def json(self, command, *words, **options):
        return self.target.shell.json(f"mirror {command} {self.name}", *words, **options)

    @property
    def selection(self):
        return ["--source", self.file.name, "--topics", f"{self.name}-.*", "--groups", f"{self.name}-.*"]

    def create(self, *words):
        return self.json("create", *self.selection, *words)

    def opposite(self):
        """The link of the other direction, which a turn creates. Its client file has the same name."""
        return Mirror(self.target, self.source, name=self.name)

    def turn(self, command, *words, **options):
        """Runs `failback` or `reverse`."""
        return self.json(command, "--source", self.file.name, *words, seconds=60, **options)

    def refusal(self, command, *words):
        """Why a turn is refused."""
        return "\n".join(difference["reason"] for difference in self.turn(command, *words, code=1)["differences"])

    def status(self, topic):
        return next((row for row in self.json("status")["topics"] if row["topic"] == topic), {})

    def await_failure(self, topic):
        """Returns the reason."""
        wait_until(lambda: self.status(topic).get("state") == "failed", 15, f"{topic} has failed", pause=0.3)
        return self.status(topic)["problem"]

    def await_ends(self, topic):
        def is_copied():
            ends = self.source.offsets(topic)
            return ends and -1 not in ends and self.target.offsets(topic) == ends

        try:
            wait_until(is_copied, 10, f"{topic} is copied", pause=0.1)
        except AssertionError as error:
            error.add_note(f"{self.source.offsets(topic)} against {self.target.offsets(topic)}\n{self.run('status').stdout}")
            raise

    def assert_equal(self, topic):
        """Waits for the copy, and compares offsets, times, keys, values and headers in both isolation levels."""
        self.await_ends(topic)
        for isolation in ("read_uncommitted", "read_committed"):
            assert self.target.records(topic, isolation) == self.source.records(topic, isolation), isolation


def numbered(label, count, partitions=1):
    """Records with keys and headers, dealt to the partitions in turn."""
    return [{"partition": index % partitions, "key": f"key {index}", "value": f"{label} {index}", "headers": [("n", str(index))]}
            for index in range(count)]


def check_cutover(mirror):
    """A group and a producer move at a promotion."""
    source, target, topic, group = mirror.source, mirror.target, mirror.topic(partitions=2, retention_ms=-1), f"{mirror.name}-readers"
    # Both clusters count their producer ids from 0, so a producer of the source may have one that we issue.
    with Wire(target.port) as wire:
        def new_id():
            answer = wire.ask(InitProducerIdRequest, 1, transactional_id=None, transaction_timeout_ms=60_000)
            return answer.error_code == 0 and (answer.producer_id, 0, 0)

        producer = wait_until(new_id, 20, "a producer id is issued")
    source.write(topic, numbered("early", 200, partitions=2), enable_idempotence=True)
    with Wire(source.port) as wire:
        assert wire.produce(topic, batch([b"there"], producer)).base_offset == 100
    mirror.create()
    before = source.consume_as(group, topic, lambda read: len(read) >= 130, reset="earliest")
    source.write(topic, numbered("late", 100, partitions=2))
    mirror.assert_equal(topic)
    assert target.is_read_only(topic)

    promotion = mirror.json("promote", "--verify", "all")

    assert (promotion["step"], promotion["topics"], promotion["equal_groups"]) == ("promoted", [topic], 1)
    assert target.committed(group, topic).leader_epoch in (None, -1)
    with Wire(target.port) as wire:
        answer = wire.produce(topic, batch([b"here"], producer))
    assert (answer.error_code, answer.base_offset) == (0, 151)
    target.write(topic, [b"first"], enable_idempotence=True)
    assert target.values(topic)[151:] == [b"here", b"first"]
    after = target.consume_as(group, topic, lambda read: {(0, 152), (1, 149)} <= {*before, *read})
    assert sorted(before + after) == [(0, offset) for offset in range(153)] + [(1, offset) for offset in range(150)]


SASL_HANDSHAKE, API_VERSIONS = 17, 18
# The newest version of each API by its key, without those between brokers.
KAFKA_0_10_0 = {0: 2, 1: 2, 2: 0, 3: 1, 8: 2, 9: 1, 10: 0, 11: 0, 12: 0, 13: 0, 14: 0, 15: 0, 16: 0, 17: 0, 18: 0}
KAFKA_0_10_2 = KAFKA_0_10_0 | {1: 3, 2: 1, 3: 2, 9: 2, 11: 1, 19: 1, 20: 0}


class OldProxy(socketserver.ThreadingTCPServer):
    """Offers only `versions` of a listener on loopback, and closes the connection on any other request.

    `refused` has the keys and versions of those requests, and `passed` of the others."""

    allow_reuse_address = daemon_threads = True
    request_queue_size = 64

    def __init__(self, port, behind, versions):
        super().__init__(("127.0.0.1", port), OldConnection)
        self.behind, self.versions, self.passed, self.refused = behind, versions, set(), set()
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()


class OldConnection(socketserver.StreamRequestHandler):
    disable_nagle_algorithm = True

    def handle(self):
        self.broker, self.awaits_token = Raw(self.server.behind), False
        with self.broker.socket, contextlib.suppress(OSError):
            while len(size := self.rfile.read(4)) == 4:
                response = self.respond(self.rfile.read(int.from_bytes(size)))
                if response is None:
                    return
                self.wfile.write(len(response).to_bytes(4) + response)

    def respond(self, frame):
        versions = self.server.versions
        if self.awaits_token:
            # PLAIN has one token, which follows the handshake without a header.
            self.awaits_token = False
        else:
            key, version, correlation = struct.unpack_from(">hhi", frame)
            if key == API_VERSIONS and version > 0:
                return struct.pack(">ihi", correlation, KafkaError.UNSUPPORTED_VERSION, 0)
            if version > versions.get(key, -1):
                self.server.refused.add((key, version))
                return None
            self.server.passed.add((key, version))
            if key == API_VERSIONS:
                ranges = b"".join(struct.pack(">hhh", api, 0, newest) for api, newest in versions.items())
                return struct.pack(">ihi", correlation, 0, len(versions)) + ranges
            self.awaits_token = key == SASL_HANDSHAKE
        self.broker.send(frame)
        return self.broker.receive()
