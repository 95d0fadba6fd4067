"""A cluster of three combined nodes on the loopback interface. The broker is any with Kafka's command line."""

import base64
import contextlib
import itertools
import os
import shutil
import signal
import socket
import subprocess
import sys
import time
from pathlib import Path

NODES = 3
TICKS = os.sysconf("SC_CLK_TCK")
#: Below the ports that Linux gives to outgoing connections.
PORTS = itertools.cycle(range(7000, 8000))


def cpu_seconds(process):
    """User and system time of one process. The id of its clock is that of `clock_getcpuclockid`, which Python lacks."""
    return time.clock_gettime(~process.pid << 3 | 2)


def free_ports(count):
    """Ports that no recent call has returned, since its caller may not listen yet."""
    ports = []
    for port in itertools.islice(PORTS, 1000):
        with socket.socket() as probe, contextlib.suppress(OSError):
            probe.bind(("127.0.0.1", port))
            ports.append(port)
        if len(ports) == count:
            return ports
    raise RuntimeError("too few ports from 7000 to 7999 are free")


PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule required"
SCRAM = "org.apache.kafka.common.security.scram.ScramLoginModule required"


class Cluster:
    """Formats, starts, kills and stops three nodes, and measures their processes.

    In a secured cluster, all traffic uses TLS and SASL, and the nodes have ACLs."""

    def __init__(self, name, program, directory, environment=None, secured=False, extra="", metrics=False):
        self.name = name
        self.program = [str(part) for part in program]
        self.directory = Path(directory)
        self.environment = {**os.environ, **(environment or {})}
        self.processes = {}
        self.secured = secured
        #: Additional lines for `server.properties`.
        self.properties = extra
        ports = free_ports(5 * NODES)
        # `logins` are the ports of listeners with SCRAM and without TLS.
        self.ports, self.internal, self.controller, self.logins = ports[0:3], ports[3:6], ports[6:9], ports[9:12]
        #: The ports on which the nodes serve their metrics, if they do.
        self.http = ports[12:15] if metrics else []

    @property
    def bootstrap(self):
        return ",".join(f"127.0.0.1:{port}" for port in self.ports)

    @property
    def client(self):
        """The settings of a librdkafka client."""
        settings = {"bootstrap.servers": self.bootstrap}
        if self.secured:
            settings |= {"security.protocol": "SASL_SSL", "sasl.mechanism": "SCRAM-SHA-512", "sasl.username": "client",
                         "sasl.password": "client-password", "ssl.ca.location": str(self.directory / "node.crt")}
        return settings

    @property
    def identity(self):
        """The file with the certificate and the key of the nodes."""
        return self.directory / "node.pem"

    def security(self, node):
        """The additional lines of a secured node."""
        key, certificate = self.directory / "node.key", self.directory / "node.crt"
        if not self.identity.exists():
            subprocess.run(
                ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2",
                 "-subj", "/CN=node", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", certificate],
                check=True, capture_output=True)
            self.identity.write_text(key.read_text() + certificate.read_text())
        advertised = (f"CLIENTS://127.0.0.1:{self.ports[node]},INTERNAL://127.0.0.1:{self.internal[node]},"
                      f"LOGINS://127.0.0.1:{self.logins[node]}")
        lines = [
            f"listeners={advertised},CONTROLLER://127.0.0.1:{self.controller[node]}", f"advertised.listeners={advertised}",
            "listener.security.protocol.map=CLIENTS:SASL_SSL,INTERNAL:SASL_SSL,CONTROLLER:SASL_SSL,LOGINS:SASL_PLAINTEXT",
            "sasl.enabled.mechanisms=SCRAM-SHA-512", "sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512",
            "sasl.mechanism.controller.protocol=PLAIN", "ssl.keystore.type=PEM",
            f"ssl.keystore.location={self.identity}", "ssl.truststore.type=PEM", f"ssl.truststore.location={certificate}",
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:node;User:client"]
        # Kafka's controllers cannot use SCRAM with each other.
        lines += ["listener.name.controller.sasl.enabled.mechanisms=PLAIN",
                  f"listener.name.controller.plain.sasl.jaas.config={PLAIN} "
                  'username="node" password="node-password" user_node="node-password";']
        for listener in ("clients", "internal", "logins"):
            lines.append(f"listener.name.{listener}.scram-sha-512.sasl.jaas.config={SCRAM} "
                         'username="node" password="node-password";')
        return "\n".join(lines) + "\n"

    def format(self):
        users = ["node", "client"] if self.secured else []
        scram = [part for user in users
                 for part in ("--add-scram", f"SCRAM-SHA-512=[name={user},password={user}-password]")]
        shutil.rmtree(self.directory, ignore_errors=True)
        raw = base64.urlsafe_b64encode(os.urandom(16)).decode().rstrip("=")
        cluster_id = "A" + raw[1:]
        voters = ",".join(f"{node}@127.0.0.1:{self.controller[node]}" for node in range(NODES))
        for node in range(NODES):
            folder = self.directory / str(node)
            folder.mkdir(parents=True)
            (folder / "server.properties").write_text(f"""\
process.roles=broker,controller
node.id={node}
broker.rack=zone-{node}
controller.quorum.voters={voters}
listeners=PLAINTEXT://127.0.0.1:{self.ports[node]},INTERNAL://127.0.0.1:{self.internal[node]},CONTROLLER://127.0.0.1:{self.controller[node]}
controller.listener.names=CONTROLLER
advertised.listeners=PLAINTEXT://127.0.0.1:{self.ports[node]},INTERNAL://127.0.0.1:{self.internal[node]}
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT
inter.broker.listener.name=INTERNAL
log.dirs={folder}/data
default.replication.factor=3
min.insync.replicas=2
offsets.topic.replication.factor=3
transaction.state.log.replication.factor=3
transaction.state.log.min.isr=2
{f"apus.http.listener=127.0.0.1:{self.http[node]}" if self.http else ""}
{self.properties}
""" + (self.security(node) if self.secured else ""))
            done = subprocess.run(
                self.program + ["storage", "format", "-t", cluster_id, "-c", str(folder / "server.properties"), *scram],
                env=self.environment, capture_output=True, text=True, check=False)
            if done.returncode != 0:
                raise RuntimeError(f"{self.name}: formatting failed: {done.stdout}{done.stderr}")

    def launch(self, node):
        folder = self.directory / str(node)
        with open(folder / "server.log", "ab") as log:
            self.processes[node] = subprocess.Popen(
                self.program + ["server", str(folder / "server.properties")], env=self.environment,
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)

    def start(self):
        for node in range(NODES):
            self.launch(node)

    def kill(self, node):
        """Kills the node with SIGKILL."""
        self.processes[node].send_signal(signal.SIGKILL)
        self.processes[node].wait()

    def stop(self):
        """The files will be deleted, so a clean shutdown would only take time."""
        for node in self.processes:
            self.kill(node)
        self.processes.clear()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        failed = [node for node, process in self.processes.items() if process.poll() not in (None, 0, -signal.SIGKILL)]
        self.stop()
        for node in failed:
            log = (self.directory / str(node) / "server.log").read_text(errors="replace")
            print(f"{self.name}: node {node} has failed:\n{log[-2000:]}", file=sys.stderr)
        shutil.rmtree(self.directory, ignore_errors=True)

    def series(self, start):
        """The values of the metrics of all nodes whose lines begin in this way."""
        lines = []
        for port in self.http:
            with socket.create_connection(("127.0.0.1", port)) as connection:
                connection.sendall(b"GET /metrics HTTP/1.0\r\n\r\n")
                lines += connection.makefile().read().splitlines()
        return [float(line.split()[-1]) for line in lines if line.startswith(start)]

    # Measurements from /proc

    def cpu_seconds(self):
        """User and system time of all running nodes."""
        return sum(map(cpu_seconds, self.processes.values()))

    def thread_seconds(self, names):
        """User and system time of the threads whose names contain one of `names`."""
        total = 0
        for process in self.processes.values():
            for path in Path(f"/proc/{process.pid}/task").glob("*/stat"):
                # A thread may end at any time.
                with contextlib.suppress(OSError):
                    head, fields = path.read_text().rsplit(")", 1)
                    total += sum(map(int, fields.split()[11:13])) if any(name in head for name in names) else 0
        return total / TICKS

    def resident_megabytes(self, peak=False):
        """Resident memory of the largest node, including mapped files, in MB of 1,000,000 bytes."""
        sizes = []
        for process in self.processes.values():
            for line in Path(f"/proc/{process.pid}/status").read_text().splitlines():
                if line.startswith("VmHWM:" if peak else "VmRSS:"):
                    sizes.append(int(line.split()[1]) * 1024 / 1e6)
        return max(sizes)


def touch_memory(directory, gigabytes):
    """Makes the kernel reuse memory that was used recently.

    On a virtual machine, the first write to a page that the host has reclaimed takes ten times as long as others and
    would dominate the measurement. The page cache uses the memory that is freed here.
    """
    path, block = Path(directory) / "touched", bytes(1 << 20)
    with open(path, "wb", buffering=0) as file:
        for _ in range(int(gigabytes * 1e9) >> 20):
            file.write(block)
    path.unlink()
