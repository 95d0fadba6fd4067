"""Clients that are slow, silent, greedy or guess passwords, while another client uses the same node."""

import contextlib
import itertools
import pathlib
import select
import shutil
import socket
import ssl
import struct
import tempfile

import pytest

from cluster import free_port, wait_until
from proc_files import memory_bytes
from raw_connections import Raw
from secured import SecuredCluster, plain

METADATA = struct.pack(">hhih", 3, 0, 8, -1) + struct.pack(">i", 0)
# The time for TLS and authentication together, and the size of a request before it.
HANDSHAKE_SECONDS = 30
FRAME_BYTES = 512 * 1024


@pytest.fixture(scope="module")
def secured(apus, request):
    folder = pathlib.Path(tempfile.mkdtemp(prefix="apus-abuse-"))
    cluster = SecuredCluster(apus, folder, free_port(), extra=["connection.failed.authentication.delay.ms=500",
                                                               "connections.max.reauth.ms=600000"])
    cluster.start()
    yield cluster
    cluster.stop()
    if request.session.testsfailed == 0:
        shutil.rmtree(folder)


def log_in(raw, token=None):
    """Authenticates with PLAIN. Returns the error code, or None if the connection was closed."""
    token = plain("alice") if token is None else token
    if raw.handshake("PLAIN", 1)[0] != (7, 0):
        return None
    raw.send(struct.pack(">hhih", 36, 1, 9, -1) + struct.pack(">i", len(token)) + token)
    answer = raw.receive()
    return answer and struct.unpack(">h", answer[4:6])[0]


def assert_serves(cluster):
    """A new connection, a login and a request of a normal client."""
    raw = Raw(cluster.port)
    assert log_in(raw) == 0
    raw.send(METADATA)
    assert raw.receive() is not None
    raw.socket.close()


def resident_bytes(cluster):
    return memory_bytes(cluster.processes[0].pid)


def is_any_readable(connections, seconds=0):
    poll = select.poll()
    for connection in connections:
        poll.register(connection, select.POLLIN)
    return bool(poll.poll(seconds * 1000))


def is_closed(connection):
    if not is_any_readable([connection]):
        return False
    try:
        return connection.recv(65536) == b""
    except ConnectionError:
        return True


def client_hello():
    """The first message of a TLS client."""
    incoming, outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
    client = ssl.create_default_context().wrap_bio(incoming, outgoing, server_hostname="localhost")
    with contextlib.suppress(ssl.SSLWantReadError):
        client.do_handshake()
    return outgoing.read()


def test_silent_and_slow_clients_lose_their_connections_in_time(secured):
    """Hundreds of connections that never finish the handshake cost little and do not delay other clients."""
    before = resident_bytes(secured)
    with contextlib.ExitStack() as stack:
        def connect(port):
            return stack.enter_context(socket.create_connection(("127.0.0.1", port), timeout=20))

        silent = [connect(secured.port + offset) for offset in (0, 50) for _ in range(400)]
        # One byte at a time, of a TLS handshake and of a request before the login.
        hello = client_hello()
        request = struct.pack(">i", 100_000) + bytes(100_000)
        slow = [(connect(secured.port + 50), hello) for _ in range(20)] + [(connect(secured.port), request) for _ in range(20)]
        # A client that has authenticated itself may take its time, but its unsent bytes take no memory.
        greedy = []
        for _ in range(50):
            greedy.append(Raw(secured.port))
            stack.enter_context(greedy[-1].socket)
            assert log_in(greedy[-1]) == 0
            greedy[-1].socket.sendall(struct.pack(">i", 90 << 20) + bytes(1000))
        # A re-authentication has the same time as a login.
        renewing = Raw(secured.port)
        assert log_in(renewing) == 0 and renewing.handshake("PLAIN", 1)[0] == (7, 0)
        silent.append(stack.enter_context(renewing.socket))
        assert_serves(secured)
        # A closed connection is readable.
        assert not is_any_readable(silent)
        # A connection takes about 10 KB.
        assert resident_bytes(secured) - before < 50 << 20
        positions = itertools.count()

        def trickle_until_closed():
            position = next(positions)
            assert position < len(hello) - 1, "the slow clients do not finish their handshake"
            for connection, message in slow:
                with contextlib.suppress(ConnectionError):
                    connection.sendall(message[position:position + 1])
            assert_serves(secured)
            return all(is_closed(connection) for connection in silent + [connection for connection, _ in slow])

        wait_until(trickle_until_closed, HANDSHAKE_SECONDS, "the connections are closed", pause=0.5)
        assert not any(is_closed(raw.socket) for raw in greedy)


@pytest.mark.parametrize("tls", [False, True], ids=["plaintext", "tls"])
def test_a_request_before_the_login_has_a_limited_size(secured, tls):
    def connect():
        connection = socket.create_connection(("127.0.0.1", secured.port + 50 * tls), timeout=20)
        return ssl.create_default_context(cafile=secured.authority).wrap_socket(
            connection, server_hostname="localhost") if tls else connection

    with connect() as connection:
        connection.sendall(struct.pack(">i", FRAME_BYTES + 1))
        assert connection.recv(1) == b""
    # An invalid request of the maximum size is read before it closes the connection.
    with connect() as connection:
        connection.sendall(struct.pack(">i", FRAME_BYTES))
        connection.sendall(bytes(FRAME_BYTES - 1))
        connection.settimeout(0.2)
        with pytest.raises(TimeoutError):
            connection.recv(1)
        connection.settimeout(20)
        connection.sendall(b"\0")
        assert connection.recv(1) == b""


def test_a_request_during_a_re_authentication_has_a_limited_size(secured):
    raw, renewed = Raw(secured.port), Raw(secured.port)
    assert log_in(raw) == 0 and raw.handshake("PLAIN", 1)[0] == (7, 0)
    raw.socket.sendall(struct.pack(">i", FRAME_BYTES + 1))
    assert raw.receive() is None
    assert log_in(renewed) == log_in(renewed) == 0
    renewed.send(METADATA + bytes(FRAME_BYTES))
    assert renewed.receive() is not None


def test_a_connection_has_one_guess_of_a_password(secured):
    guessing = []
    for number in range(100):
        raw = Raw(secured.port)
        assert raw.handshake("PLAIN", 1)[0] == (7, 0)
        token = f"\0alice\0guess-{number}".encode()
        # The next guess is in the same packet. It must not be processed.
        request = struct.pack(">hhih", 36, 1, 9, -1) + struct.pack(">i", len(token)) + token
        right = struct.pack(">hhih", 36, 1, 10, -1) + struct.pack(">i", len(plain("alice"))) + plain("alice")
        raw.socket.sendall(struct.pack(">i", len(request)) + request + struct.pack(">i", len(right)) + right)
        guessing.append(raw)
    assert_serves(secured)
    for raw in guessing:
        answer = raw.receive()
        assert struct.unpack(">ih", answer[:6]) == (9, 58)
        assert raw.receive() is None
