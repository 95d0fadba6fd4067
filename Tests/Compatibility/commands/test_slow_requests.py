"""A command whose request takes longer than the default timeout."""

import socket
import socketserver
import struct
import threading
import time

from command_line import Shell

CREATE_TOPICS = 19


def read_frame(connection):
    size = connection.recv(4, socket.MSG_WAITALL)
    return size and size + connection.recv(struct.unpack(">i", size)[0], socket.MSG_WAITALL)


def test_a_long_timeout_does_not_send_a_slow_request_again(cluster):
    delays = [33]

    class Relay(socketserver.BaseRequestHandler):
        def handle(self):
            with socket.create_connection(("127.0.0.1", cluster.port)) as broker:
                while request := read_frame(self.request):
                    broker.sendall(request)
                    response = read_frame(broker)
                    if struct.unpack(">h", request[4:6])[0] == CREATE_TOPICS and delays:
                        time.sleep(delays.pop())
                    self.request.sendall(response)

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Relay) as relay:
        threading.Thread(target=relay.serve_forever).start()
        try:
            # A second request would find that the topic exists.
            Shell(cluster.program, "-b", f"127.0.0.1:{relay.server_address[1]}").run("topics create -t slow-request --timeout 100")
        finally:
            relay.shutdown()
    assert not delays
