"""The private network of pods, with the parts of kube-proxy and of the cluster's DNS."""

import concurrent.futures
import contextlib
import ctypes
import ipaddress
import select
import socket
import threading

from hosts import Network

NODE_ADDRESS = "198.18.0.1"


def is_ready(pod):
    return "deletionTimestamp" not in pod["metadata"] and any(
        (entry["type"], entry["status"]) == ("Ready", "True") for entry in pod["status"].get("conditions", []))


def port_of(pod, port):
    """The number of a port that may be given by its name, or None."""
    names = {entry.get("name"): entry["containerPort"] for entry in pod["spec"]["containers"][0].get("ports", [])}
    return port if isinstance(port, int) else names.get(port)


def endpoints(service, pods):
    spec = service["spec"]
    return [pod for pod in pods.values()
            if "selector" in spec and spec["selector"].items() <= pod["metadata"].get("labels", {}).items()
            and "podIP" in pod["status"] and pod["status"]["phase"] in ("Pending", "Running")
            and (spec.get("publishNotReadyAddresses") or is_ready(pod))]


def relay(client, connect):
    with contextlib.suppress(OSError), client, connect() as server:
        peers = {client.fileno(): (client, server), server.fileno(): (server, client)}
        poll = select.poll()
        for end in (client, server):
            end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            poll.register(end, select.POLLIN)
        while True:
            source, target = peers[poll.poll()[0][0]]
            if not (chunk := source.recv(65536)):
                return
            target.sendall(chunk)


class PodNetwork(Network):
    def __init__(self, folder):
        super().__init__(folder)
        self.listeners, self.lock = {}, threading.Lock()
        # A bridge without a hardware address of its own takes that of one of its ports, which come and go.
        self.ip("link set switch address 02:00:00:00:00:01", f"address add {NODE_ADDRESS}/16 dev switch",
                "route add local 198.19.0.0/20 dev lo")
        # A socket stays in the namespace of the thread that has created it.
        self.inside = concurrent.futures.ThreadPoolExecutor(1)
        with open(f"/proc/{self.holder.pid}/ns/net") as file:
            assert self.inside.submit(ctypes.CDLL(None).setns, file.fileno(), 0).result() == 0

    def attach(self, host):
        """Returns the host's address, which has not been used before."""
        with self.lock:
            self.connect(host)
            address = str(ipaddress.ip_address(NODE_ADDRESS) + next(self.numbers))
        host.ip(f"address add {address}/16 dev eth0", f"route add 198.19.0.0/20 via {NODE_ADDRESS}")
        return address

    def dial(self, address, port, timeout):
        connection = self.inside.submit(socket.socket).result()
        connection.settimeout(timeout)
        connection.connect((address, port))
        return connection

    def forward(self, address, port, connect):
        """Relays each connection to the socket that `connect` returns."""
        def accept(listener):
            with contextlib.suppress(OSError), listener:
                while True:
                    threading.Thread(target=relay, args=(listener.accept()[0], connect), daemon=True).start()

        if (address, port) not in self.listeners:
            self.listeners[address, port] = self.inside.submit(socket.create_server, (address, port)).result()
            threading.Thread(target=accept, args=(self.listeners[address, port],), daemon=True).start()

    def write_names(self, entries):
        # The file is mounted, so it cannot be replaced, and a reader must not find it empty.
        text = "".join(f"{address} {names}\n" for names, address in entries)
        with self.names.open("r+b", buffering=0) as file:
            file.write(text.ljust(self.names.stat().st_size, "\n").encode())

    def close(self):
        for listener in self.listeners.values():
            listener.shutdown(socket.SHUT_RDWR)
        self.inside.shutdown()
        super().close()
