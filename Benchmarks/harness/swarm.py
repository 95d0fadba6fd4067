"""Thousands of group members in one thread: requests of Kafka's protocol over plain sockets, so that the clients cost little."""

import heapq
import itertools
import selectors
import socket
import struct
import time

JOIN_GROUP, HEARTBEAT, SYNC_GROUP, OFFSET_COMMIT, OFFSET_FETCH, FIND_COORDINATOR = 11, 12, 14, 8, 9, 10
LOAD_IN_PROGRESS, NOT_AVAILABLE, NOT_COORDINATOR = 14, 15, 16


def text(value):
    raw = value.encode()
    return struct.pack(">h", len(raw)) + raw


def take_text(data, at):
    size = max(0, struct.unpack_from(">h", data, at)[0])
    return data[at + 2:at + 2 + size].decode(), at + 2 + size


class Link:
    """A connection with one request at a time."""

    def __init__(self, swarm, port):
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=10)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.received, self.answered = b"", None
        self.selector = swarm.selector
        self.selector.register(self.socket, selectors.EVENT_READ, self)

    def ask(self, key, version, body, answered):
        """Sends a request. `answered` gets the response without its header, or None if the connection ends."""
        self.answered = answered
        head = struct.pack(">hhi", key, version, 1) + text("bench")
        self.socket.sendall(struct.pack(">i", len(head) + len(body)) + head + body)

    def receive(self):
        try:
            data = self.socket.recv(65536)
        except OSError:
            data = b""
        answered = self.answered
        if not data:
            self.close()
            if answered:
                answered(None)
            return
        self.received += data
        if len(self.received) < 4 or len(self.received) < 4 + struct.unpack_from(">i", self.received)[0]:
            return
        reply, self.received, self.answered = self.received[8:], b"", None
        answered(reply)

    def close(self):
        if self.socket.fileno() >= 0:
            self.selector.unregister(self.socket)
            self.socket.close()


class Swarm:
    """The event loop of the links."""

    def __init__(self):
        self.selector = selectors.DefaultSelector()
        self.timers, self.order = [], itertools.count()

    def after(self, seconds, action):
        heapq.heappush(self.timers, (time.monotonic() + seconds, next(self.order), action))

    def run(self, is_done, seconds, what="the swarm is done"):
        """Runs until `is_done` is true. Fails after `seconds`."""
        end = time.monotonic() + seconds
        while not is_done():
            now = time.monotonic()
            if now > end:
                raise RuntimeError(f"timed out after {seconds} s: {what}")
            while self.timers and self.timers[0][0] <= now:
                heapq.heappop(self.timers)[2]()
            rest = self.timers[0][0] - now if self.timers else 0.1
            for key, _ in self.selector.select(min(max(rest, 0), 0.1)):
                key.data.receive()

    def run_for(self, seconds):
        end = time.monotonic() + seconds
        self.run(lambda: time.monotonic() >= end, seconds + 60)

    def ask(self, port, key, version, body):
        """One request on a connection of its own. None if there is no response."""
        found = []
        try:
            link = Link(self, port)
        except OSError:
            return None
        link.ask(key, version, body, found.append)
        try:
            self.run(lambda: found, 10)
        except RuntimeError:
            return None
        finally:
            link.close()
        return found[0]

    def coordinator(self, ports, group):
        """The port of the group's coordinator; None if there is none at the moment."""
        for port in ports:
            reply = self.ask(port, FIND_COORDINATOR, 2, text(group) + b"\0")
            if reply and struct.unpack_from(">h", reply, 4)[0] == 0:
                _, at = take_text(reply, 6)
                _, at = take_text(reply, at + 4)
                return struct.unpack_from(">i", reply, at)[0]
        return None

    def await_coordinator(self, ports, group, seconds=60):
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            if port := self.coordinator(ports, group):
                return port
            time.sleep(0.05)
        raise RuntimeError(f"{group} has no coordinator")

    def close(self):
        for key in list(self.selector.get_map().values()):
            key.data.close()
        self.selector.close()


class Member:
    """A member of a classic group that joins, gets its assignment, and sends heartbeats."""

    def __init__(self, swarm, port, group, interval=3.0, session=45):
        self.swarm, self.group, self.interval, self.session = swarm, group, interval, session
        self.link = Link(swarm, port)
        self.name, self.generation, self.joined_at, self.assigned_at, self.rebalances = "", -1, None, None, 0

    def join(self):
        self.assigned_at = None
        protocol = text("range") + struct.pack(">i", 6) + bytes(6)
        body = (text(self.group) + struct.pack(">ii", self.session * 1000, 60_000) + text(self.name)
                + text("consumer") + struct.pack(">i", 1) + protocol)
        self.link.ask(JOIN_GROUP, 3, body, self._joined)

    def _joined(self, reply):
        error, self.generation = struct.unpack_from(">hi", self._checked(reply), 4)
        if error:
            self.swarm.after(0.1, self.join)
            return
        self.joined_at = time.monotonic()
        _, at = take_text(reply, 10)
        leader, at = take_text(reply, at)
        self.name, at = take_text(reply, at)
        members = []
        for _ in range(struct.unpack_from(">i", reply, at)[0]):
            member, at_metadata = take_text(reply, at + 4)
            at = at_metadata + struct.unpack_from(">i", reply, at_metadata)[0]
            members.append(member)
        given = b"".join(text(member) + struct.pack(">i", 1) + b"\0" for member in members if leader == self.name)
        body = (text(self.group) + struct.pack(">i", self.generation) + text(self.name)
                + struct.pack(">i", len(members) if given else 0) + given)
        self.link.ask(SYNC_GROUP, 1, body, self._synced)

    def _synced(self, reply):
        if struct.unpack_from(">h", self._checked(reply), 4)[0]:
            self.rebalances += 1
            self.join()
            return
        self.assigned_at = time.monotonic()
        self.swarm.after(self.interval, self.beat)

    def beat(self):
        body = text(self.group) + struct.pack(">i", self.generation) + text(self.name)
        self.link.ask(HEARTBEAT, 1, body, self._beaten)

    def _beaten(self, reply):
        if struct.unpack_from(">h", self._checked(reply), 4)[0]:
            self.rebalances += 1
            self.join()
        else:
            self.swarm.after(self.interval, self.beat)

    def _checked(self, reply):
        if reply is None:
            raise RuntimeError(f"a member of {self.group} lost its connection")
        return reply


def commit_body(group, topic, partitions, offset):
    """An OffsetCommit of version 7 without a member."""
    entries = b"".join(struct.pack(">iqih", partition, offset, -1, 0) for partition in partitions)
    return (text(group) + struct.pack(">i", -1) + text("") + struct.pack(">h", -1) + struct.pack(">i", 1)
            + text(topic) + struct.pack(">i", len(partitions)) + entries)


def commit_error(reply, topic):
    """The error code of the first partition."""
    return struct.unpack_from(">h", reply, 4 + 4 + 2 + len(topic) + 4 + 4)[0]


class Committer:
    """Sends commits one after the other until `count` are acknowledged."""

    def __init__(self, swarm, port, bodies, topic):
        self.swarm, self.link, self.bodies, self.topic, self.done = swarm, Link(swarm, port), bodies, topic, 0
        self._next()

    def _next(self):
        self.link.ask(OFFSET_COMMIT, 7, self.bodies[self.done], self._acknowledged)

    def _acknowledged(self, reply):
        error = commit_error(reply, self.topic) if reply else -1
        if error in (LOAD_IN_PROGRESS, NOT_AVAILABLE, NOT_COORDINATOR) and not self.done:
            # The coordinator has just begun to serve.
            self.swarm.after(0.05, self._next)
            return
        if error:
            raise RuntimeError(f"a commit failed with error {error}")
        self.done += 1
        if self.done < len(self.bodies):
            self._next()

    @property
    def is_done(self):
        return self.done == len(self.bodies)
