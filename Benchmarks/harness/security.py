"""What TLS and logins cost a broker: frames over one connection, handshakes, and SCRAM logins."""

import base64
import hashlib
import hmac
import os
import socket
import ssl
import struct
import subprocess
import time
from pathlib import Path

from . import traffic
from .cluster import cpu_seconds
from .floor import Floor

ANSWER = 1 << 20
TOPIC = "encrypted"
SOURCE = Path(__file__).parent.parent / "TLS" / "server.c"
USER, PASSWORD = "client", "client-password"


class Connection:
    """Sends requests of Kafka and waits for each response."""

    context = None

    def __init__(self, port, tls=True):
        self.socket = socket.create_connection(("127.0.0.1", port))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if tls:
            if Connection.context is None:
                # Certificates are not verified, because only the costs of the server are measured.
                Connection.context = ssl.create_default_context()
                Connection.context.check_hostname = False
                Connection.context.verify_mode = ssl.CERT_NONE
                Connection.context.set_ecdh_curve("X25519")
            self.socket = Connection.context.wrap_socket(self.socket)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.socket.close()

    def ask(self, key, version, body, into):
        """Sends a request and reads the response into `into`. Returns its size."""
        self.send(key, version, body)
        return self.receive(into)

    def send(self, key, version, body):
        header = struct.pack(">hhih", key, version, 1, -1)
        self.socket.sendall(struct.pack(">i", len(header) + len(body)) + header + body)

    def receive(self, into):
        self._read(into[:4])
        size, = struct.unpack_from(">i", into)
        self._read(into[:size])
        return size

    def _read(self, into):
        while into:
            count = self.socket.recv_into(into)
            if not count:
                raise ConnectionError("the server closed the connection")
            into = into[count:]


class Scram:
    """The client side of SCRAM-SHA-512, which derives its key once."""

    def __init__(self, user=USER, password=PASSWORD):
        self.user, self.password, self.salted = user, password, {}
        self.room = memoryview(bytearray(4096))

    def _exchange(self, connections, tokens):
        for connection, token in zip(connections, tokens):
            connection.send(36, 1, struct.pack(">i", len(token)) + token)
        return [self._token(connection) for connection in connections]

    def _token(self, connection):
        connection.receive(self.room)
        error, text = struct.unpack_from(">hh", self.room, 4)
        if error:
            raise ConnectionError(bytes(self.room[8:8 + text]).decode())
        length, = struct.unpack_from(">i", self.room, 8)
        return bytes(self.room[12:12 + length])

    def log_in(self, *connections):
        """Authenticates the connections at the same time."""
        name = b"SCRAM-SHA-512"
        for connection in connections:
            connection.send(17, 1, struct.pack(">h", len(name)) + name)
        for connection in connections:
            connection.receive(self.room)
        firsts = [f"n={self.user},r={base64.b64encode(os.urandom(18)).decode()}".encode() for _ in connections]
        challenges = self._exchange(connections, [b"n,," + first for first in firsts])
        self._exchange(connections, list(map(self._last, firsts, challenges)))

    def _last(self, first, challenge):
        nonce, salt, iterations = (part[2:] for part in challenge.split(b","))
        if salt not in self.salted:
            self.salted[salt] = hashlib.pbkdf2_hmac("sha512", self.password.encode(), base64.b64decode(salt), int(iterations))
        key = hmac.digest(self.salted[salt], b"Client Key", "sha512")
        last = b"c=biws,r=" + nonce
        signature = hmac.digest(hashlib.sha512(key).digest(), first + b"," + challenge + b"," + last, "sha512")
        proof = bytes(a ^ b for a, b in zip(key, signature))
        return last + b",p=" + base64.b64encode(proof)


def fetches(connection, gigabytes, usage):
    """CPU seconds a GB of responses of 1 MiB."""
    name = TOPIC.encode()
    body = (struct.pack(">iiiib", -1, 500, 1, ANSWER, 0) + struct.pack(">ih", 1, len(name)) + name
            + struct.pack(">iiqi", 1, 0, 0, ANSWER))
    room = memoryview(bytearray(ANSWER + 65536))
    for _ in range(50):
        connection.ask(1, 4, body, room)
    before, read = usage(), 0
    while read < gigabytes * 1e9:
        read += connection.ask(1, 4, body, room)
    return (usage() - before) / (read / 1e9)


def handshakes(port, count, usage):
    """CPU microseconds of a connection with a full TLS handshake."""
    before = usage()
    for _ in range(count):
        Connection(port).socket.close()
    return (usage() - before) / count * 1e6


def ask_three_times(*connections):
    """As many requests as a login has."""
    room = memoryview(bytearray(64))
    for _ in range(3):
        for connection in connections:
            connection.send(18, 0, b"")
        for connection in connections:
            connection.receive(room)


def logins(port, count, usage, clients, log_in):
    """CPU microseconds of a SCRAM login, without those of its connection, if `clients` log in at the same time."""
    room, busy = memoryview(bytearray(65536)), 0
    for _ in range(count // clients):
        connections = [Connection(port, tls=False) for _ in range(clients)]
        for connection in connections:
            # Version 0 of ApiVersions has no fields.
            connection.ask(18, 0, b"", room)
        # The kernel adds the time of a thread when it stops running.
        time.sleep(0.001)
        before = usage()
        log_in(*connections)
        time.sleep(0.001)
        busy += usage() - before
        for connection in connections:
            connection.socket.close()
    return busy / count * 1e6


class Reference:
    """The program in `TLS/server.c`, which serves the same requests."""

    def __init__(self, folder, identity):
        folder.mkdir(parents=True, exist_ok=True)
        program, file = folder / "tls-server", folder / "answer"
        subprocess.run(["cc", "-O2", "-o", program, SOURCE, "-lssl", "-lcrypto"], check=True)
        file.write_bytes(os.urandom(ANSWER))
        self.process = subprocess.Popen([program, identity, file], stdout=subprocess.PIPE, text=True)
        self.port = int(self.process.stdout.readline())

    def measure(self, plan):
        def usage():
            return cpu_seconds(self.process)
        with Connection(self.port) as connection:
            fetch = fetches(connection, plan.encrypted, usage)
        return fetch, handshakes(self.port, plan.handshakes, usage)

    def stop(self):
        self.process.kill()
        self.process.wait()


def measure(kind, cluster, plan, found, say):
    """Measures a secured cluster: one connection to the leader of a partition, beside the program on OpenSSL."""
    traffic.create_topic(cluster, TOPIC, 1)
    traffic.produce_volume(cluster, TOPIC, 0.02, 1)
    leader = traffic.await_full(cluster, [TOPIC]).topics[TOPIC].partitions[0].leader

    def usage():
        return cpu_seconds(cluster.processes[leader])

    reference = Reference(cluster.directory / "reference", cluster.identity)
    try:
        plain_fetch, plain_handshake = reference.measure(plan)
    finally:
        reference.stop()
    with Connection(cluster.ports[leader]) as connection:
        Scram().log_in(connection)
        found["tls-fetch"] = fetches(connection, plan.encrypted, usage)
    found["tls-fetch-ratio"] = found["tls-fetch"] / plain_fetch
    time.sleep(1)
    handshake = handshakes(cluster.ports[leader], plan.handshakes, usage)
    found["tls-handshake-ratio"] = handshake / plain_handshake
    # The first run is the warm-up.
    for name, clients in [("scram-login", 100), ("scram-login", 100), ("single-login", 1)]:
        found[name] = logins(cluster.logins[leader], plan.handshakes, usage, clients, Scram().log_in)
        if kind == "apus":
            with Floor(1) as floor:
                found[f"{name}-floor"] = logins(floor.ports[0], plan.handshakes, floor.cpu_seconds, clients, ask_three_times)
            found[f"{name}-ratio"] = found[name] / found[f"{name}-floor"]
    say(f"{kind}: TLS fetch {found['tls-fetch']:.3f} CPU s/GB, the program on OpenSSL {plain_fetch:.3f}; handshake "
        f"{handshake:.0f} us and {plain_handshake:.0f} us; SCRAM login {found['scram-login']:.0f} us")
