"""Heartbeats and descriptions of consumer groups get the same responses from Kafka and Apus.

Skipped where Kafka is absent.
"""

import re
import struct
import time

from confluent_kafka.admin import AdminClient, NewTopic
from kafka.protocol.consumer import HeartbeatRequest, JoinGroupRequest, LeaveGroupRequest, SyncGroupRequest

from cluster import wait_until
from coordinator_keys import java_hash
from side_by_side import UUID, compare
from tools import needs_kafka
from wire import Wire

pytestmark = needs_kafka

UNKNOWN_MEMBER_ID, GROUP_ID_NOT_FOUND, UNRELEASED_INSTANCE_ID = 25, 69, 111


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def text(value):
    return b"\0" if value is None else varint(len(value.encode()) + 1) + value.encode()


def array(values, encode):
    return b"\0" if values is None else varint(len(values) + 1) + b"".join(map(encode, values))


class Reader:
    def __init__(self, data):
        self.data, self.position = data, 0

    def take(self, layout):
        value, = struct.unpack_from(">" + layout, self.data, self.position)
        self.position += struct.calcsize(">" + layout)
        return value

    def varint(self):
        byte = self.take("B")
        return byte if byte < 128 else (byte & 127) | self.varint() << 7

    def text(self):
        size = self.varint() - 1
        return None if size < 0 else self.take(f"{size}s").decode()

    def array(self, read):
        return [read() for _ in range(self.varint() - 1)]

    def tags(self):
        assert self.varint() == 0


def exchange(port, key, version, body):
    with Wire(port) as wire:
        request = struct.pack(">hhih4sB", key, version, 1, 4, b"wire", 0) + body
        wire.socket.sendall(struct.pack(">i", len(request)) + request)
        size, = struct.unpack(">i", wire._read(4))
        reader = Reader(wire._read(size))
    assert reader.take("i") == 1
    reader.tags()
    return reader


class Groups:
    """Sends requests to a broker and records the responses."""

    def __init__(self, side, topic):
        self.side, self.group = side, f"group-{topic}"
        admin = AdminClient({"bootstrap.servers": f"127.0.0.1:{side.port}"})
        admin.create_topics([NewTopic(topic, 4, 1)])[topic].result(30)
        self.name, self.topic = topic, None
        # A coordinator applies a new topic slightly later. A group on the same coordinator shows when it has.
        probe = next(name for name in (f"probe-{topic}-{i}" for i in range(99)) if self._home(name) == self._home(self.group))
        wait_until(lambda: self.join("p", group=probe)["assigned"], 30, "the coordinator knows the topic")
        side.answers = []

    @staticmethod
    def _home(group):
        return abs(java_hash(group)) % 3

    def beat(self, member, epoch, owned=None, topics=None, timeout=-1, instance=None, assignor=None, pattern=None,
             version=1, group=None):
        def partitions(owned):
            return self.topic + array(owned, lambda index: struct.pack(">i", index)) + b"\0"

        body = text(self.group if group is None else group) + text(member) + struct.pack(">i", epoch) + text(instance)
        body += text(None) + struct.pack(">i", timeout) + array(topics, text)
        body += (text(pattern) if version else b"") + text(assignor)
        body += array(None if owned is None else [owned] if owned else [], partitions) + b"\0"
        reader = exchange(self.side.port, 68, version, body)
        answer = {"throttle": reader.take("i"), "error": reader.take("h"), "message": reader.text(),
                  "member": reader.text(), "epoch": reader.take("i"), "interval": reader.take("i")}
        if reader.take("b") >= 0:
            answer["assigned"] = reader.array(lambda: self._partitions(reader))
            reader.tags()
        # The error messages for invalid regular expressions depend on the library.
        told = re.sub(r"valid regular expression[^']*", "valid regular expression", UUID.sub("UUID", repr(answer)))
        self.side.answers.append(f"heartbeat {member} {epoch} {owned}: {told}")
        return answer

    def _partitions(self, reader):
        self.topic = reader.take("16s")
        found = sorted(reader.array(lambda: reader.take("i")))
        reader.tags()
        return found

    def join(self, member, **more):
        return self.beat(member, 0, **{"owned": [], "topics": [self.name], "timeout": 60_000, **more})

    def describe(self, group=None):
        reader = exchange(self.side.port, 69, 1, array([group or self.group], text) + b"\0\0")
        reader.take("i")

        def assignment():
            def partitions():
                reader.take("16s")
                name = reader.text()
                found = sorted(reader.array(lambda: reader.take("i")))
                reader.tags()
                return name, found
            value = reader.array(partitions)
            reader.tags()
            return value

        def member():
            value = [reader.text(), reader.text(), reader.text(), reader.take("i"), reader.text(), reader.text(),
                     reader.array(reader.text), reader.text(), assignment(), assignment(), reader.take("b")]
            reader.tags()
            return value

        def described():
            value = [reader.take("h"), reader.text(), reader.text(), reader.text(), reader.take("i"), reader.take("i"),
                     reader.text(), sorted(reader.array(member), key=lambda entry: (entry[-1], entry)),
                     reader.take("i")]
            reader.tags()
            if self.side.program == "kafka" and value[3] == "Empty":
                # Later versions of Kafka raise the assignment epoch to the group epoch, as Apus does.
                value[5] = value[4]
            return value
        self.side.answers.append(f"describe: {UUID.sub('UUID', repr(reader.array(described)))}")


def test_refusals(sides):
    def script(side):
        groups = Groups(side, "refusals")
        groups.join("a", timeout=-1)
        groups.join("a", owned=None)
        groups.join("a", owned=[1])
        groups.join("a", topics=None)
        groups.join("")
        groups.join("a", group="")
        groups.join("a", instance="")
        groups.join("a", assignor="sticky")
        groups.join("a", pattern="(")
        for epoch in (-3, -2):
            groups.beat("a", epoch)
        # Apus lets the member of a deleted group join again.
        for epoch in (-1, 1):
            assert groups.beat("a", epoch)["error"] == (GROUP_ID_NOT_FOUND if side.program == "kafka" else UNKNOWN_MEMBER_ID)
            side.answers.pop()
        groups.describe()
        groups.join("a")
        groups.beat("b", 2)
        groups.beat("b", -1)
        groups.beat("a", 3)
        groups.beat("a", 1)
        groups.beat("a", 1, owned=[0, 1, 2, 3])
        groups.beat("a", 2, instance="i")
        groups.beat("a", -2, instance="i")
        groups.beat("a", -1)
        groups.beat("a", -1)
        groups.describe()
    compare(sides, script)


def test_a_rebalance(sides):
    def script(side):
        groups = Groups(side, "rebalance")
        groups.join("a")
        groups.join("a")
        groups.beat("a", 2)
        groups.describe()
        groups.join("b")
        groups.describe()
        # The next assignment comes a second after the first one.
        wait_until(lambda: groups.beat("b", 2)["epoch"] == 3, 10, "b enters the new epoch")
        side.answers = side.answers[:6] + side.answers[-1:]
        groups.beat("a", 2, owned=[0, 1, 2, 3])
        groups.describe()
        groups.beat("b", 3, owned=[])
        groups.beat("a", 2, owned=[0, 1])
        groups.beat("a", 2)
        groups.beat("a", 2, owned=[0, 1])
        groups.beat("b", 3, owned=[])
        groups.beat("b", 3, owned=[2, 3], topics=[groups.name], timeout=60_000)
        groups.describe()
        groups.beat("a", 3, topics=[])
        groups.describe()
    compare(sides, script)


def test_static_members(sides):
    def script(side):
        groups = Groups(side, "static")
        groups.join("a", instance="i")
        # Later versions of Kafka let the member join again, as Apus does.
        assert groups.join("a", instance="i")["error"] == (UNRELEASED_INSTANCE_ID if side.program == "kafka" else 0)
        side.answers.pop()
        groups.join("b", instance="i")
        groups.beat("b", 2, instance="i")
        groups.beat("a", -2, instance="i")
        groups.describe()
        groups.join("b", instance="i")
        groups.beat("a", 2, instance="i")
        groups.describe()
        groups.join("c", topics=[])
        groups.describe()
    compare(sides, script)


def subscription(topic, owned=()):
    """The subscription of a consumer with the classic protocol, in version 1."""
    name = struct.pack(">h", len(topic)) + topic.encode()
    partitions = struct.pack(f">i{len(owned)}i", len(owned), *owned)
    return struct.pack(">hi", 1, 1) + name + struct.pack(">ii", -1, 1 if owned else 0) + (name + partitions if owned else b"")


class ClassicMember:
    """A static member with the classic protocol, whose member id the coordinator generates."""

    def __init__(self, groups, instance):
        self.groups, self.side = groups, groups.side
        self.fields, self.generation = dict(group_id=groups.group, group_instance_id=instance, member_id=""), -1

    def join(self, owned=()):
        protocol = JoinGroupRequest.JoinGroupRequestProtocol
        answer = self.side.ask(
            JoinGroupRequest, 9, **self.fields, session_timeout_ms=10_000, rebalance_timeout_ms=10_000,
            protocol_type="consumer", protocols=[protocol(name="range", metadata=subscription(self.groups.name, owned))])
        self.fields["member_id"], self.generation = answer.member_id, answer.generation_id
        return answer

    def sync(self, assignments=()):
        entry = SyncGroupRequest.SyncGroupRequestAssignment
        return self.side.ask(SyncGroupRequest, 5, **self.fields, generation_id=self.generation, protocol_type="consumer",
                             protocol_name="range", assignments=[entry(member_id=self.fields["member_id"], assignment=a)
                                                                 for a in assignments])

    def beat(self):
        return self.side.ask(HeartbeatRequest, 4, **self.fields, generation_id=self.generation)

    def leave(self):
        member = LeaveGroupRequest.MemberIdentity(member_id=self.fields["member_id"],
                                                  group_instance_id=self.fields["group_instance_id"])
        return self.side.ask(LeaveGroupRequest, 5, group_id=self.fields["group_id"], members=[member])


def test_a_classic_member_in_a_consumer_group(sides):
    def script(side):
        groups = Groups(side, "mixed")
        groups.join("a")
        time.sleep(1.1)
        member = ClassicMember(groups, "i")
        member.join()
        member.sync()
        member.beat()
        groups.beat("a", 2, owned=[0, 1, 2, 3])
        groups.beat("a", 2, owned=[0, 1])
        member.beat()
        member.join()
        member.sync()
        member.beat()
        groups.describe()
        member.leave()
        groups.describe()
        side.answers = [answer.replace(member.fields["member_id"], "MEMBER") for answer in side.answers]
    compare(sides, script)


def test_a_classic_group_becomes_a_consumer_group_and_back(sides):
    def script(side):
        groups = Groups(side, "moving")
        member = ClassicMember(groups, "i")
        member.join()
        name = struct.pack(">h", 6) + b"moving"
        member.sync([struct.pack(">hi", 1, 1) + name + struct.pack(">iiiiii", 4, 0, 1, 2, 3, -1)])
        member.beat()
        groups.join("b")
        member.beat()
        member.join(owned=[0, 1, 2, 3])
        member.sync()
        member.beat()
        member.join(owned=[0, 1])
        member.sync()
        member.beat()
        groups.beat("b", 2, owned=[])
        groups.describe()
        groups.beat("b", -1)
        member.beat()
        member.join(owned=[0, 1])
        groups.describe()
    compare(sides, script)
