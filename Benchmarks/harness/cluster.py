"""Three combined nodes of Apus or Kafka on the loopback interface, and what their processes use."""

import base64
import contextlib
import functools
import itertools
import os
import shutil
import socket
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

from confluent_kafka.admin import AdminClient

APUS, KAFKA = "Apus", "Kafka"
HOST, NODES = "127.0.0.1", 3
#: The number of ports from the first one on that a run may use.
PORT_COUNT = 400
#: Whatever takes longer has hung.
TIMEOUT_SECONDS = 180
USER, PASSWORD = "bench", "bench-password"

HEAP = os.environ.get("KAFKA_HEAP_OPTS", "-Xmx1G -Xms1G")
#: The collector of Kafka's own start script, in place of the one that `scripts/kafka` chooses for tests. The compiler
#: threads must not end, because their CPU time would be lost.
JVM_OPTIONS = ("-XX:-UseSerialGC -XX:+UseG1GC -XX:MaxGCPauseMillis=20 -XX:InitiatingHeapOccupancyPercent=35 "
               "-XX:+ExplicitGCInvokesConcurrent -XX:MaxInlineLevel=15 -XX:-UseDynamicNumberOfCompilerThreads")
KAFKA_ENVIRONMENT = {"KAFKA_HEAP_OPTS": HEAP, "KAFKA_OPTS": JVM_OPTIONS, "KAFKA_JIT": "4", "KAFKA_LOG_LEVEL": "WARN"}


def wait_until(is_done: Callable[[], object], what: str, pause: float = 0.05) -> None:
    end = time.monotonic() + TIMEOUT_SECONDS
    while not is_done():
        if time.monotonic() > end:
            raise TimeoutError(f"waited for {TIMEOUT_SECONDS} s until {what}")
        time.sleep(pause)


def free_ports(first: int) -> Iterator[int]:
    """Takes the ports in turn, because the node that got a port may not listen yet."""
    busy = 0
    for port in itertools.cycle(range(first, first + PORT_COUNT)):
        try:
            with socket.socket() as probe:
                probe.bind((HOST, port))
        except OSError:
            busy += 1
            if busy == PORT_COUNT:
                raise RuntimeError(f"all {PORT_COUNT} ports from {first} on are in use; change --first-port") from None
        else:
            busy = 0
            yield port


class Cluster:
    """In a secured cluster, all listeners have TLS and SASL, and requests are authorized."""

    def __init__(self, name: str, program: Path, directory: Path, ports: Iterator[int], is_secured: bool = False,
                 properties: Sequence[str] = (), has_api: bool = False) -> None:
        self.name, self.program, self.directory, self.properties = name, program, directory, properties
        self.environment = os.environ | (KAFKA_ENVIRONMENT if name == KAFKA else {})
        self.certificate = directory / "node.crt" if is_secured else None
        self.ports, self.internal_ports, self.controller_ports = ([next(ports) for _ in range(NODES)] for _ in range(3))
        self.api_ports = [next(ports) for _ in range(NODES)] if has_api else []
        self.processes: dict[int, subprocess.Popen[bytes]] = {}

    @property
    def bootstrap(self) -> str:
        return ",".join(f"{HOST}:{port}" for port in self.ports)

    @property
    def client(self) -> dict[str, str | int | float | bool]:
        """The configs of librdkafka."""
        configs: dict[str, str | int | float | bool] = {"bootstrap.servers": self.bootstrap, "log_level": 0}
        if self.certificate:
            configs |= {"security.protocol": "SASL_SSL", "sasl.mechanism": "SCRAM-SHA-512", "sasl.username": USER,
                        "sasl.password": PASSWORD, "ssl.ca.location": str(self.certificate)}
        return configs

    @functools.cached_property
    def admin(self) -> AdminClient:
        """Use it only after the nodes have started, because it pauses after a failed connection."""
        return AdminClient(self.client)

    def run(self, *arguments: str) -> str:
        """Runs a command of the cluster's program, and returns its output."""
        done = subprocess.run([self.program, *arguments], env=self.environment, stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, timeout=TIMEOUT_SECONDS, check=False)
        if done.returncode != 0:
            raise RuntimeError(f"{self.name}: {' '.join(arguments[:2])} failed: {(done.stdout + done.stderr)[-2000:]}")
        return done.stdout

    def format(self) -> None:
        self.directory.mkdir()
        options = ["-t", "A" + base64.urlsafe_b64encode(os.urandom(16)).decode()[1:22]]
        if self.certificate:
            self._create_identity(self.certificate)
            options += ["--add-scram", f"SCRAM-SHA-512=[name={USER},password={PASSWORD}]"]
        for node in range(NODES):
            file = self.directory / f"{node}.properties"
            file.write_text("\n".join([*self._configs(node), *self._security_configs(), *self.properties, ""]))
            self.run("storage", "format", "-c", str(file), *options)

    def launch(self, *nodes: int) -> None:
        for node in nodes:
            with (self.directory / f"{node}.log").open("ab") as log:
                self.processes[node] = subprocess.Popen(
                    [self.program, "server", self.directory / f"{node}.properties"], env=self.environment,
                    stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)

    def kill(self, node: int) -> None:
        self.processes[node].kill()
        self.processes.pop(node).wait()

    def check_nodes(self) -> None:
        """Fails if a node has ended by itself."""
        for node, process in self.processes.items():
            if process.poll() is not None:
                raise RuntimeError(f"node {node} of {self.name} has ended with the status {process.returncode}")

    def close(self) -> None:
        """Ends the nodes, and deletes their files."""
        vars(self).pop("admin", None)
        for node in list(self.processes):
            self.kill(node)
        shutil.rmtree(self.directory, ignore_errors=True)

    def last_log_lines(self) -> str:
        return "\n".join(f"{self.name}, {log.name}: {line}" for log in sorted(self.directory.glob("*.log"))
                         for line in log.read_text(errors="replace").splitlines()[-5:])

    def total_seconds(self) -> float:
        """The user and system time of all nodes."""
        # The id of a clock is that of `clock_getcpuclockid`, which Python lacks.
        return sum(time.clock_gettime(~process.pid << 3 | 2) for process in self.processes.values())

    def compiler_seconds(self) -> float:
        """The part of `total_seconds` in which the JVMs have compiled code."""
        ticks = 0
        for process in self.processes.values() if self.name == KAFKA else ():
            for file in Path(f"/proc/{process.pid}/task").glob("*/stat"):
                # Other threads may end at any time.
                with contextlib.suppress(OSError):
                    name, fields = file.read_text().rsplit(")", 1)
                    if "CompilerThre" in name:
                        ticks += sum(map(int, fields.split()[11:13]))
        return ticks / os.sysconf("SC_CLK_TCK")

    def cpu_seconds(self) -> float:
        """Without the compiler, which has little to do in a broker that has run for long."""
        return self.total_seconds() - self.compiler_seconds()

    def resident_megabytes(self) -> float:
        """Of the largest node."""
        pages = max(int(Path(f"/proc/{each.pid}/statm").read_text().split()[1]) for each in self.processes.values())
        return pages * os.sysconf("SC_PAGE_SIZE") / 1e6

    def _configs(self, node: int) -> list[str]:
        listeners = f"CLIENTS://{HOST}:{self.ports[node]},INTERNAL://{HOST}:{self.internal_ports[node]}"
        voters = ",".join(f"{voter}@{HOST}:{port}" for voter, port in enumerate(self.controller_ports))
        protocol = "SASL_SSL" if self.certificate else "PLAINTEXT"
        return [
            "process.roles=broker,controller", f"node.id={node}", f"broker.rack=zone-{node}",
            f"controller.quorum.voters={voters}", f"log.dirs={self.directory}/{node}",
            f"listeners={listeners},CONTROLLER://{HOST}:{self.controller_ports[node]}",
            f"advertised.listeners={listeners}", "controller.listener.names=CONTROLLER",
            "inter.broker.listener.name=INTERNAL",
            f"listener.security.protocol.map=CLIENTS:{protocol},INTERNAL:{protocol},CONTROLLER:{protocol}",
            "default.replication.factor=3", "min.insync.replicas=2",
            # Deleted topics would fill the disk, and their files would be removed during a later turn.
            "log.segment.delete.delay.ms=1000", *(["apus.bin.ms=0"] if self.name != KAFKA else []),
            *([f"apus.management.listeners=CLIENTS://{HOST}:{self.api_ports[node]}"] if self.api_ports else [])]

    def _security_configs(self) -> list[str]:
        if not self.certificate:
            return []
        login = f'required username="{USER}" password="{PASSWORD}"'
        users = f'user_{USER}="{PASSWORD}"'
        modules = "org.apache.kafka.common.security"
        return [
            "ssl.keystore.type=PEM", f"ssl.keystore.location={self.directory}/node.pem",
            "ssl.truststore.type=PEM", f"ssl.truststore.location={self.certificate}",
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", f"super.users=User:{USER}",
            "sasl.enabled.mechanisms=SCRAM-SHA-512", "sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512",
            *(f"listener.name.{listener}.scram-sha-512.sasl.jaas.config={modules}.scram.ScramLoginModule {login};"
              for listener in ("clients", "internal")),
            # Kafka's controllers cannot use SCRAM with each other.
            "sasl.mechanism.controller.protocol=PLAIN", "listener.name.controller.sasl.enabled.mechanisms=PLAIN",
            f"listener.name.controller.plain.sasl.jaas.config={modules}.plain.PlainLoginModule {login} {users};"]

    def _create_identity(self, certificate: Path) -> None:
        key = self.directory / "node.key"
        subprocess.run(
            ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2",
             "-subj", "/CN=node", "-addext", f"subjectAltName=IP:{HOST}", "-keyout", key, "-out", certificate],
            check=True, capture_output=True)
        (self.directory / "node.pem").write_text(key.read_text() + certificate.read_text())
