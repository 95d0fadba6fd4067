"""Connections that send bytes as they are, for logins and for requests that `Wire` cannot encode."""

import socket
import struct

# ApiVersions, version 0, with a correlation id and no client id.
REQUEST = bytes.fromhex("0000000a" "0012" "0000" "00000007" "ffff")


class Raw:
    """A connection that sends and receives single frames."""

    def __init__(self, port):
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=10)

    def send(self, frame):
        self.socket.sendall(struct.pack(">i", len(frame)) + frame)

    def receive(self):
        """The next frame; None at the end of the connection."""
        def read(count):
            data = b""
            while len(data) < count:
                part = self.socket.recv(count - len(data))
                if not part:
                    return None
                data += part
            return data
        try:
            size = read(4)
            return None if size is None else read(struct.unpack(">i", size)[0])
        except ConnectionResetError:
            return None

    def handshake(self, mechanism, version):
        name = mechanism.encode()
        self.send(struct.pack(">hhih", 17, version, 7, 1) + b"x" + struct.pack(">h", len(name)) + name)
        answer = self.receive()
        return struct.unpack(">ih", answer[:6]), answer[6:]


def answers(port, address):
    """Whether a broker serves a new connection from `address`, and the connection."""
    connection = socket.create_connection(("127.0.0.1", port), timeout=20, source_address=(address, 0))
    try:
        connection.sendall(REQUEST)
        served = connection.recv(1) != b""
    except ConnectionError:
        served = False
    return served, connection
