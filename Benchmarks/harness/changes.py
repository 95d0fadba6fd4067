"""What a change costs while one node holds more and more: ACLs, quotas, groups, users, tokens, producers, topics."""

import socket
import struct
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager

from . import wire
from .cluster import PLAIN, Cluster
from .plan import Plan
from .swarm import commit_body, commit_error
from .wire import text

#: The entries of a request, for the APIs that take several.
ENTRIES = 10
#: A user may have 10,000 tokens, so several share the work.
USERS = [f"admin-{index}" for index in range(4)]
TOPIC = "changes"
#: The broker or its coordinator is not ready: unknown topic, no leader, not the leader, loading, no coordinator.
NOT_READY = {3, 5, 6, 14, 15, 16}
NULL = struct.pack(">h", -1)


class RefusedError(Exception):
    """A response with an error code."""

    def __init__(self, code: int) -> None:
        super().__init__(f"a change failed with error {code}")
        self.code = code


def check(code: int) -> None:
    if code:
        raise RefusedError(code)


def check_at(response: bytes, position: int) -> None:
    check(struct.unpack_from(">h", response, position)[0])


def array(items: list[bytes]) -> bytes:
    return struct.pack(">i", len(items)) + b"".join(items)


def compact(value: bytes) -> bytes:
    """A string or bytes of a flexible version, shorter than 127 bytes."""
    return bytes([len(value) + 1]) + value


class Client:
    """A connection that has logged in and waits for each response."""

    def __init__(self, port: int, user: str) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=120)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.reader = self.socket.makefile("rb")
        check_at(self.ask(17, 1, text("PLAIN")), 0)
        token = f"\0{user}\0password".encode()
        check_at(self.ask(36, 1, struct.pack(">i", len(token)) + token), 0)

    def ask(self, key: int, version: int, body: bytes) -> bytes:
        """The response without its correlation id."""
        return self.exchange(wire.frame(key, version, body))[4:]

    def exchange(self, frame: bytes) -> bytes:
        self.socket.sendall(frame)
        return self.reader.read(struct.unpack(">i", self.reader.read(4))[0])

    def close(self) -> None:
        self.reader.close()
        self.socket.close()


class Changes:
    """Each method of a kind creates the entries with the given numbers. Names have a fixed length."""

    def __init__(self, port: int) -> None:
        self.clients = [Client(port, user) for user in USERS]
        self.client = self.clients[0]

    def close(self) -> None:
        for client in self.clients:
            client.close()

    def acls(self, numbers: range) -> None:
        # Allows a user to read a topic from any host.
        entries = [b"\2" + text(f"topic.{each:06}") + b"\3" + text(f"User:user-{each:06}") + text("*") + b"\3\3"
                   for each in numbers]
        check_at(self.client.ask(30, 1, array(entries)), 8)

    def quotas(self, numbers: range) -> None:
        rate = array([text("producer_byte_rate") + struct.pack(">d?", 1e6, False)])
        entries = [array([text("user") + text(f"user-{each:06}")]) + rate for each in numbers]
        check_at(self.client.ask(49, 0, array(entries) + b"\0"), 8)

    def groups(self, numbers: range) -> None:
        for each in numbers:
            check(commit_error(self.client.ask(8, 7, commit_body(f"group-{each:06}", TOPIC, [0], 1)), TOPIC))

    def users(self, numbers: range) -> None:
        credential = struct.pack(">bi", 1, 4096) + compact(bytes(16)) + compact(bytes(32)) + b"\0"
        entries = [compact(f"user-{each:06}".encode()) + credential for each in numbers]
        # The tagged fields of the header, no deletions, and the number of new credentials.
        response = self.client.ask(51, 0, bytes([0, 1, len(entries) + 1]) + b"".join(entries) + b"\0")
        check_at(response, 6 + response[6])

    def tokens(self, numbers: range) -> None:
        for each in numbers:
            check_at(self.clients[each % len(self.clients)].ask(38, 1, array([]) + struct.pack(">q", -1)), 0)

    def producers(self, numbers: range) -> None:
        """Idempotent producers, which write one record each to the same partition."""
        for _ in numbers:
            response = self.client.ask(22, 1, NULL + struct.pack(">i", 60_000))
            error, identifier, epoch = struct.unpack_from(">hqh", response, 4)
            check(error)
            batch = wire.record_batch([b"x"], producer=(identifier, epoch, 0))
            check(wire.produce_error(self.client.exchange(wire.produce(TOPIC, 0, batch)), TOPIC))

    def topics(self, numbers: range) -> None:
        self.create_topics([f"topic.{each:06}" for each in numbers])

    def configs(self, numbers: range) -> None:
        """One config of each topic."""
        change = array([text("retention.ms") + b"\0" + text("86400000")])
        entries = [b"\2" + text(f"topic.{each:06}") + change for each in numbers]
        check_at(self.client.ask(44, 0, array(entries) + b"\0"), 8)

    def create_topics(self, names: list[str]) -> None:
        entries = [text(name) + struct.pack(">ih", 1, 1) + array([]) + array([]) for name in names]
        check_at(self.client.ask(19, 4, array(entries) + struct.pack(">i?", 60_000, False)), 10 + len(names[0]))

    def deletions(self, numbers: range) -> None:
        names = [f"topic.{each:06}" for each in numbers]
        check_at(self.client.ask(20, 3, array([text(name) for name in names]) + struct.pack(">i", 60_000)), 10 + len(names[0]))

    def listings(self, numbers: range) -> None:
        """Metadata of all topics."""
        for _ in numbers:
            self.client.ask(3, 7, struct.pack(">i?", -1, False))

    def prepare(self) -> None:
        """Creates a topic and the coordinators of groups, and waits until they accept records."""
        self.create_topics([TOPIC])
        self.client.ask(10, 2, text("group") + b"\0")
        # These groups are on all partitions of `__consumer_offsets`.
        for each in range(-200, 0):
            until_ready(self.groups, range(each, each + 1))
        until_ready(self.producers, range(1))


def until_ready(change: Callable[[range], None], numbers: range) -> None:
    end = time.monotonic() + 60
    while True:
        try:
            return change(numbers)
        except RefusedError as error:
            if error.code not in NOT_READY or time.monotonic() > end:
                raise
        time.sleep(0.05)


def start_alone(cluster: Cluster) -> None:
    """Starts the first node as a cluster of its own, with ACLs and delegation tokens, and waits for its port."""
    folder = cluster.directory / "0"
    folder.mkdir(parents=True)
    port, internal, controller = cluster.ports[0], cluster.internal[0], cluster.controller[0]
    listeners = f"CLIENTS://127.0.0.1:{port},INTERNAL://127.0.0.1:{internal}"
    passwords = " ".join(f'user_{user}="password"' for user in USERS)
    (folder / "server.properties").write_text(f"""\
process.roles=broker,controller
node.id=0
controller.quorum.voters=0@127.0.0.1:{controller}
listeners={listeners},CONTROLLER://127.0.0.1:{controller}
advertised.listeners={listeners}
controller.listener.names=CONTROLLER
inter.broker.listener.name=INTERNAL
listener.security.protocol.map=CLIENTS:SASL_PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT
sasl.enabled.mechanisms=PLAIN
listener.name.clients.plain.sasl.jaas.config={PLAIN} {passwords};
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users={";".join(f"User:{user}" for user in ["ANONYMOUS", *USERS])}
delegation.token.secret.key=benchmark
log.dirs={folder}/data
default.replication.factor=1
min.insync.replicas=1
offsets.topic.replication.factor=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
{cluster.properties}
""")
    subprocess.run(
        [*cluster.program, "storage", "format", "-t", "ABenchmarkOfChanges00A", "-c", folder / "server.properties"],
        env=cluster.environment, capture_output=True, check=True)
    cluster.launch(0)
    end = time.monotonic() + 60
    while True:
        with socket.socket() as probe:
            if probe.connect_ex(("127.0.0.1", port)) == 0:
                return
        if time.monotonic() > end or cluster.processes[0].poll() is not None:
            raise RuntimeError(f"{cluster.name} does not start: {(folder / 'server.log').read_text()[-1000:]}")
        time.sleep(0.02)


@contextmanager
def prepared(cluster: Cluster) -> Iterator[Changes]:
    with cluster:
        start_alone(cluster)
        with closing(Changes(cluster.ports[0])) as changes:
            changes.prepare()
            yield changes


def settled_cpu(cluster: Cluster) -> float:
    """The CPU time of the node when it has done the work that follows its responses."""
    end = time.monotonic() + 30
    busy: float = cluster.cpu_seconds()
    while time.monotonic() < end:
        time.sleep(0.2)
        before, busy = busy, cluster.cpu_seconds()
        if busy - before < 0.002:
            break
    return busy


def cost(cluster: Cluster, change: Callable[[range], None], numbers: range) -> float:
    """The CPU seconds for these entries."""
    before = settled_cpu(cluster)
    for first in range(0, len(numbers), ENTRIES):
        change(numbers[first:first + ENTRIES])
    return settled_cpu(cluster) - before


#: The kinds that share a node. The configs are those of the topics.
NODES = [["acls"], ["quotas"], ["groups"], ["users"], ["tokens"], ["producers"], ["topics", "configs"]]


def changes(make: Callable[[], Cluster], kind: str, plan: Plan, say: Callable[[str], None]) -> dict[str, float]:
    """For each kind, the CPU of all entries divided by that of the first tenth; and the highest memory of any node."""
    count = plan.changes
    found = {"changes-memory": 0.0}
    for names in NODES:
        cluster = make()
        with prepared(cluster) as load:
            firsts = [cost(cluster, getattr(load, name), range(count // 10)) for name in names]
            totals = [first + cost(cluster, getattr(load, name), range(count // 10, count))
                      for name, first in zip(names, firsts, strict=True)]
            memory = cluster.resident_megabytes(peak=True)
        found["changes-memory"] = max(found["changes-memory"], memory)
        for name, first, total in zip(names, firsts, totals, strict=True):
            found[f"changes-{name}"] = total / first
            say(f"{kind}: {count // 10} {name} cost {first:.2f} CPU s, {count} cost {total:.2f}; {memory:.0f} MB")
    return found


def many_topics(make: Callable[[], Cluster], kind: str, plan: Plan, say: Callable[[str], None]) -> dict[str, float]:
    """The CPU to list all topics and to delete them, divided by that on a node with a tenth of the topics."""
    listings, deletions = [], []
    for count in plan.changes // 10, plan.changes:
        cluster = make()
        with prepared(cluster) as load:
            cost(cluster, load.topics, range(count))
            listings.append(cost(cluster, load.listings, range(50)) / 50)
            deletions.append(cost(cluster, load.deletions, range(count)))
        say(f"{kind}: {count} topics: Metadata costs {listings[-1] * 1000:.1f} CPU ms, their deletion {deletions[-1]:.2f} s")
    return {"topics-metadata": listings[1] / listings[0], "topics-deletion": deletions[1] / deletions[0]}


MEASUREMENTS = {"changes": changes, "many-topics": many_topics}
