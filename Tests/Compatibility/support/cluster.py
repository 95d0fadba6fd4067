"""A local cluster with three nodes, with and without TLS, for tests with real clients."""

import collections
import concurrent.futures
import contextlib
import functools
import json
import os
import pathlib
import random
import re
import shutil
import signal
import socket
import subprocess
import threading
import time
import urllib.request

from confluent_kafka import KafkaError, KafkaException
from kafka.protocol.admin import IncrementalAlterConfigsRequest

from kafka_installation import kafka_home, kafka_launcher, kafka_tool_classes  # Tests import these from here.
from wire import MetadataRequest, Wire

ROOT = pathlib.Path(__file__).resolve().parents[3]
KAFKA = kafka_launcher()
# The program to test: $APUS or the debug build.
PROGRAM = pathlib.Path(os.environ.get("APUS", ROOT / ".build" / "debug" / "apus")).resolve()


# Timeouts are for an idle machine. On a busy one they are longer by this factor.
PATIENCE = 4


def wait_until(condition, seconds, what, pause=0.02):
    """Waits until `condition` is true. Fails the test with `what` after the timeout."""
    seconds *= PATIENCE
    deadline = time.monotonic() + seconds
    while True:
        result = condition()
        if result:
            return result
        assert time.monotonic() < deadline, f"timed out after {seconds} s: {what}"
        time.sleep(pause)


@contextlib.contextmanager
def in_background(work):
    """Runs `work(stop)` on a thread. The end of the block sets the event `stop`, and raises the thread's exception."""
    stop = threading.Event()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        future = pool.submit(work, stop)
        try:
            yield
        finally:
            stop.set()
            future.result()


def create_topic(admin, topic):
    """Creates a topic with a new name, and waits until every broker knows it."""
    wait_until(lambda: is_created(admin, topic), 20, f"{topic.topic} is created")
    for broker in admin.list_topics(timeout=20).brokers.values():
        wait_until(lambda: knows_topic(broker.port, topic.topic), 20, f"broker {broker.id} knows {topic.topic}")


def is_created(admin, topic):
    """Requests a topic. False if a broker that has just started is not registered yet."""
    created = admin.create_topics([topic])[topic.topic]

    def is_answered():
        if concurrent.futures.wait([created], 1).done:
            return True
        # librdkafka waits for the controller of its last metadata, and asks for no newer one if that broker was just killed.
        with contextlib.suppress(KafkaException):
            admin.list_topics(timeout=1)
        return False

    wait_until(is_answered, 20, f"the request for {topic.topic} is answered")
    try:
        created.result()
    except KafkaException as failure:
        if failure.args[0].code() == KafkaError.INVALID_REPLICATION_FACTOR:
            return False
        # If the controller changes, the client repeats the request, and the topic may exist already. Kafka does the same.
        if failure.args[0].code() != KafkaError.TOPIC_ALREADY_EXISTS:
            raise
    return True


def knows_topic(port, name):
    """Whether a broker knows a topic and its leaders. True for a broker that does not serve anonymous clients."""
    wanted = MetadataRequest.MetadataRequestTopic(name=name)
    try:
        with Wire(port) as wire:
            answer = wire.ask(MetadataRequest, 9, topics=[wanted], allow_auto_topic_creation=False).topics[0]
    except OSError:
        return True
    if answer.error_code == KafkaError.TOPIC_AUTHORIZATION_FAILED:
        return True
    return answer.error_code == 0 and all(partition.leader_id >= 0 for partition in answer.partitions)


def alter_broker(cluster, name, value, node=None):
    """Changes a config of one running node or, which librdkafka cannot do, of all nodes. The value None removes it."""
    kind, (remove, change) = IncrementalAlterConfigsRequest.AlterConfigsResource, (1, 0)
    config = kind.AlterableConfig(name=name, config_operation=remove if value is None else change, value=value)
    resource = kind(resource_type=4, resource_name="" if node is None else str(node), configs=[config])
    with Wire(cluster.port + (node or 0)) as wire:
        [answer] = wire.ask(IncrementalAlterConfigsRequest, 1, resources=[resource], validate_only=False).responses
    assert answer.error_code == 0, answer


@contextlib.contextmanager
def paused(process):
    """Stops a child process for the duration of the block."""
    process.send_signal(signal.SIGSTOP)
    try:
        # On a busy machine, its threads keep running for a while after the signal was sent.
        os.waitid(os.P_PID, process.pid, os.WSTOPPED)
        yield
    finally:
        process.send_signal(signal.SIGCONT)


def is_listening(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def guard(port):
    """Reserves `port` against other test runs on this machine with a socket on the same UDP port. None if it is taken.
    """
    held = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    try:
        held.bind(("127.0.0.1", port))
        return held
    except OSError:
        held.close()
        return None


# The guards of the newest ports. Nodes already listen on the older ones.
GUARDS = collections.deque(maxlen=14)


@functools.cache
def node_key():
    """An RSA key takes long to find, so all clusters of a process have the same."""
    command = ["openssl", "genpkey", "-algorithm", "RSA", "-pkeyopt", "rsa_keygen_bits:2048"]
    return subprocess.run(command, check=True, capture_output=True).stdout


def free_port():
    """The first of 300 unused ports below the range for outgoing connections."""
    ports = range(11_000, 32_000, 300)
    for port in random.sample(ports, len(ports)):
        if not (held := guard(port)):
            continue
        # A proxy can outlive the nodes of its cluster, so every port counts.
        if not any(map(is_listening, range(port, port + ports.step))):
            GUARDS.append(held)
            return port
        held.close()
    raise RuntimeError("other tests have reserved all ports; run at most four processes of tests on this machine")


class Cluster:
    """Nodes 0 to 2: clients on port + i, TLS on port + 50 + i, controllers on port + 100 + i, brokers on port + 200 + i."""

    # Further options of `apus server`.
    options = ()
    certificate_days = 2
    serves_metrics = False

    def __init__(self, program, folder, port, extra=(), directories=("data",), serves_metrics=False):
        """`extra` contains additional configuration lines for all nodes, or maps a node id to such lines."""
        self.program, self.folder, self.port = str(program), pathlib.Path(folder), port
        self.extra = extra if callable(extra) else lambda node: list(extra)
        self.directories = directories
        self.serves_metrics = serves_metrics
        self.reported_file_calls = collections.Counter()
        self.processes = {}
        shutil.rmtree(self.folder, ignore_errors=True)
        self.folder.mkdir(parents=True)
        self._make_certificates()
        identifier = subprocess.run(
            [self.program, "storage", "random-uuid"], check=True, capture_output=True, text=True
        ).stdout.strip()
        for node in range(3):
            self._write_properties(node)
            subprocess.run(
                [self.program, "storage", "format", "-t", identifier, "-c", self._properties(node),
                 *self._format_options()], check=True, capture_output=True)

    def _format_options(self):
        return []

    @property
    def plain(self):
        return ",".join(f"127.0.0.1:{self.port + node}" for node in range(3))

    @property
    def tls(self):
        return ",".join(f"127.0.0.1:{self.port + 50 + node}" for node in range(3))

    @property
    def authority(self):
        return str(self.folder / "ca.pem")

    def settings(self):
        """The librdkafka settings for the listeners without TLS."""
        return {"bootstrap.servers": self.plain}

    def _properties(self, node):
        return str(self.folder / str(node) / "server.properties")

    def _write_properties(self, node):
        folder = self.folder / str(node)
        folder.mkdir()
        voters = ",".join(f"{i}@127.0.0.1:{self.port + 100 + i}" for i in range(3))
        listeners = (
            f"PLAINTEXT://127.0.0.1:{self.port + node},SSL://127.0.0.1:{self.port + 50 + node},"
            f"INTERNAL://127.0.0.1:{self.port + 200 + node}")
        lines = [
            "process.roles=broker,controller", f"node.id={node}", f"broker.rack=zone-{node}",
            f"controller.quorum.voters={voters}",
            f"listeners={listeners},CONTROLLER://127.0.0.1:{self.port + 100 + node}",
            f"advertised.listeners={listeners}", "controller.listener.names=CONTROLLER",
            "inter.broker.listener.name=INTERNAL",
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SSL:SSL,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT",
            "log.dirs=" + ",".join(f"{folder}/{name}" for name in self.directories), "default.replication.factor=3",
            "replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector", "min.insync.replicas=2", "num.partitions=3",
            "log.retention.check.interval.ms=1000", "log.initial.task.delay.ms=1000", "apus.log.stray.delete.delay.ms=4000", "log.segment.delete.delay.ms=1000",
            "ssl.keystore.type=PEM", f"ssl.keystore.location={self.folder}/node.pem",
        ]
        if self.serves_metrics:
            lines.append(f"apus.http.listener=127.0.0.1:{self.port + 250 + node}")
        (folder / "server.properties").write_text("\n".join(lines + list(self.extra(node))) + "\n")

    def _make_certificates(self):
        def openssl(*arguments):
            subprocess.run(["openssl", *arguments], check=True, capture_output=True, cwd=self.folder)

        openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", "ca.key",
                "-out", "ca.pem", "-days", "2", "-subj", "/CN=test authority")
        (self.folder / "node.key").write_bytes(node_key())
        openssl("req", "-new", "-key", "node.key", "-out", "node.csr", "-subj", "/CN=localhost")
        (self.folder / "names.txt").write_text("subjectAltName=DNS:localhost,IP:127.0.0.1\n")
        openssl("x509", "-req", "-in", "node.csr", "-CA", "ca.pem", "-CAkey", "ca.key", "-CAcreateserial",
                "-out", "node.crt", "-days", str(self.certificate_days), "-extfile", "names.txt")
        (self.folder / "node.pem").write_text(
            (self.folder / "node.key").read_text() + (self.folder / "node.crt").read_text())

    def metadata(self, node=0):
        """The records in the metadata log of a node, oldest first, as type and fields."""
        log = self.folder / str(node) / self.directories[0] / "__cluster_metadata-0" / "00000000000000000000.log"
        # The last batch may be incomplete while the log is in use, so the exit code is ignored.
        lines = subprocess.run([self.program, "dump-log", "--json", "--records", "--metadata", str(log)],
                               capture_output=True, text=True).stdout.splitlines()
        entries = map(json.loads, lines)
        return [(entry["record"], entry["content"]) for entry in entries if entry["type"] == "metadataRecord"]

    def start(self, *nodes):
        for node in nodes or range(3):
            log = open(self.folder / str(node) / "server.log", "ab")
            self.processes[node] = subprocess.Popen(
                [self.program, "server", self._properties(node), *self.options], stdout=log, stderr=log, stdin=subprocess.DEVNULL)
        for node in nodes or range(3):
            wait_until(lambda: is_listening(self.port + node), 20, f"node {node} listens; see {self.folder}/{node}")
        wait_until(lambda: self.known_brokers() >= set(self.processes), 20, f"all brokers serve; see {self.folder}")

    def known_brokers(self):
        """The broker ids in a Metadata response."""
        listing = subprocess.run(["kcat", "-b", self.plain, "-L", "-J", "-m", "5"], capture_output=True, text=True)
        return {broker["id"] for broker in json.loads(listing.stdout)["brokers"]} if listing.stdout else set()

    def await_topic(self, name):
        """Waits until every node knows a topic that was just created."""
        for node in self.processes:
            wait_until(lambda: knows_topic(self.port + node, name), 20, f"broker {node} knows {name}")

    def is_in_sync(self, topic):
        """Whether every node knows that all replicas of a topic are in sync. After `start`, that may take a moment."""
        wanted = MetadataRequest.MetadataRequestTopic(name=topic)
        for node in self.processes:
            with Wire(self.port + node) as wire:
                [answer] = wire.ask(MetadataRequest, 9, topics=[wanted], allow_auto_topic_creation=False).topics
            if answer.error_code or any(len(one.isr_nodes) < len(one.replica_nodes) for one in answer.partitions):
                return False
        return True

    def scrape(self, node=0):
        """The metrics of a node whose `apus.http.listener` is on port + 250 + i."""
        with urllib.request.urlopen(f"http://127.0.0.1:{self.port + 250 + node}/metrics", timeout=15 * PATIENCE) as answer:
            return answer.read().decode()

    def check_file_calls(self):
        """Fails if a running node has made a file call that can stall an event loop. Reports each call once."""
        counts = collections.Counter({
            (node, process.pid): float(count) for node, process in self.processes.items() if process.poll() is None
            for count in re.findall(r"^apus_loop_file_calls_total (\S+)", self.scrape(node), re.M)})
        new, self.reported_file_calls = counts - self.reported_file_calls, counts
        assert not new, f"file calls on loops, by node and pid: {dict(new)}; see Sources/Base/System/README.md"

    def kill(self, node):
        self.processes[node].send_signal(signal.SIGKILL)
        self.processes.pop(node).wait()

    def leave(self, node):
        """Shuts a node down and returns its exit code."""
        process = self.processes.pop(node)
        process.send_signal(signal.SIGTERM)
        return process.wait(40)

    def stop(self):
        """Shuts all nodes down and returns their exit codes."""
        for process in self.processes.values():
            process.send_signal(signal.SIGTERM)
        codes = {}
        for node, process in self.processes.items():
            try:
                codes[node] = process.wait(40)
            except subprocess.TimeoutExpired:
                process.kill()
                codes[node] = process.wait()
        self.processes = {}
        return codes

    @contextlib.contextmanager
    def running(self):
        """Runs the nodes for the duration of the block. Each that is left must then shut down cleanly."""
        try:
            self.start()
            yield self
        finally:
            codes = self.stop()
        assert set(codes.values()) <= {0}, f"exit codes after SIGTERM: {codes}; see {self.folder}"


class JavaMachine:
    """One JVM for all of Kafka's tools and older clients that this process runs."""

    process = None

    def _start(self):
        home = KAFKA.parents[1]
        self.process = subprocess.Popen(
            ["java", "-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1",
             f"-Dlog4j2.configurationFile={home}/config/log4j2.properties", "-cp", f"{home}/libs/*",
             str(ROOT / "Tests" / "Compatibility" / "programs" / "KafkaTools.java")],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE)

    def run(self, words, seconds):
        """Runs a command of `KafkaTools.java`. Returns the exit status, standard output and standard error."""
        if self.process is None or self.process.poll() is not None:
            self._start()
        clock = threading.Timer(seconds, self.process.kill)
        clock.start()
        try:
            self.process.stdin.write(("\x1f".join(words) + "\n").encode())
            self.process.stdin.flush()
            answer = self.process.stdout.readline()
            assert answer, f"{words} ended the JVM, or did not end within {seconds} s"
            status, *sizes = map(int, answer.split())
            return status, *(self.process.stdout.read(size).decode() for size in sizes)
        finally:
            clock.cancel()


JAVA_MACHINE = JavaMachine()


def java(*words):
    """Runs a command of `KafkaTools.java` and returns its output."""
    status, output, errors = JAVA_MACHINE.run([str(word) for word in words], 120 * PATIENCE)
    assert status == 0, f"{words}: {output[-4000:]}{errors[-4000:]}"
    return output


def kafka_tool(name, *arguments):
    """Runs a tool of Kafka and returns its output."""
    if "KAFKA_OPTS" not in os.environ:
        return java("", kafka_tool_classes()[name], *arguments)
    # These options need a JVM of their own.
    result = subprocess.run([str(KAFKA), name, *arguments], capture_output=True, text=True,
                            timeout=120 * PATIENCE, env=dict(os.environ, KAFKA_JIT="1"))
    assert result.returncode == 0, f"{name} {arguments}: {result.stdout}{result.stderr}"
    return result.stdout


def log(cluster, node=0):
    return (cluster.folder / str(node) / "server.log").read_text()
