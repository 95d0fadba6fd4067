"""Changes of dynamic configs, and a single node of Kafka or Apus that answers them.

`dynamic_configs.jsonl` has Kafka's error codes for each dynamic config at its bounds. To write it again:

    KAFKA_HOME=... .local/venv/bin/python Tests/Compatibility/support/dynamic_configs.py
"""

import contextlib
import json
import os
import pathlib
import ssl
import struct
import subprocess
import tempfile
import time

from cluster import KAFKA, ROOT, free_port, is_listening, wait_until
from kafka.record.default_records import DefaultRecordBatchBuilder
from messages import Connection
from wire import batch

TABLE = pathlib.Path(__file__).with_suffix(".jsonl")
DECLARED = ROOT / "Tests/Base/ConfigurationTests/Fixtures/config-keys-kafka-4.3.1.tsv"

# The type and the name of a resource. `default` is the default of all brokers.
RESOURCES = {"default": (4, ""), "broker": (4, "0"), "topic": (2, "configured"), "group": (32, "configured")}
SET, DELETE, APPEND, SUBTRACT = range(4)

# Name, type and default of the configs that Kafka declares apart from those of brokers and topics.
RATES = [
    ("leader.replication.throttled.rate", "LONG", ""),
    ("follower.replication.throttled.rate", "LONG", ""),
    ("replica.alter.log.dirs.io.max.bytes.per.second", "LONG", ""),
]
OF_GROUPS = [
    ("consumer.assignment.interval.ms", "INT", "1000"),
    ("consumer.heartbeat.interval.ms", "INT", "5000"),
    ("consumer.session.timeout.ms", "INT", "45000"),
]
OF_LISTENERS = [
    ("listener.name.plaintext.max.connections", "INT", ""),
    ("listener.name.plaintext.max.connection.creation.rate", "INT", ""),
    ("listener.name.plaintext.num.network.threads", "INT", "3"),
]

SMALL = [-3, -2, -1, 0, 1, 2]
VALUES = {
    "INT": [-(2**31), *SMALL, 2**31 - 1, 2**31, "", "x"],
    "SHORT": [*SMALL, 2**15 - 1, 2**15],
    "LONG": [-(2**63), *SMALL, 2**63 - 1, 2**63, "", "x"],
    "DOUBLE": ["-Infinity", -1, 0, "1e-9", 0.5, 1, 1.01, "1e308", "Infinity", "NaN", "inf", "1d", "", "x"],
    "BOOLEAN": ["true", "FALSE", "1", ""],
    "LIST": ["", "x", "x,x", ","],
    "STRING": ["", "x"],
    "CLASS": ["x"],
    "PASSWORD": ["x"],
}
# Further values for the configs whose names end like this. A number stands for itself and both neighbours.
FURTHER = {
    "gzip.level": [9],
    "lz4.level": [17],
    "zstd.level": [-131072, 22],
    "segment.bytes": [2**20],
    "index.size.max.bytes": [4],
    "segment.index.bytes": [4],
    "assignment.interval.ms": [15000],
    "heartbeat.interval.ms": [5000, 15000],
    "session.timeout.ms": [45000, 60000],
    "cached.buffer.max.bytes": [2**19],
    "local.retention.ms": [604800000],
    "cleanup.policy": ["compact", "compact,delete", "compact,compact"],
    "compression.type": ["zstd", "uncompressed", "none", "ZSTD"],
    "timestamp.type": ["LogAppendTime", "createtime"],
    "throttled.replicas": ["*", "0:0", "0:0,*", "0:", "0:99999999999"],
    "cordoned.log.dirs": ["*", "/elsewhere"],
    "per.ip.overrides": ["127.0.0.1:5", "127.0.0.1:-1", "127.0.0.1:x", "127.0.0.1", "a b:5"],
    "ssl.client.auth": ["required", "REQUIRED"],
    "ssl.enabled.protocols": ["TLSv1.2"],
}


def values_of(name, kind, default):
    """The values at the bounds of a config."""
    values = list(VALUES[kind])
    for value in (one for end, further in FURTHER.items() if name.endswith(end) for one in further):
        values += [value - 1, value, value + 1] if isinstance(value, int) else [value]
    if default.isdigit() and any(word in name for word in ("thread", "fetchers")):
        # Kafka at most halves or doubles a number of threads in one step.
        values += [int(default) // 2 - 1, int(default) // 2, int(default) * 2, int(default) * 2 + 1]
    return list(dict.fromkeys(map(str, values)))


def dynamic_configs():
    """Yields the scopes, the name and the values to try for each dynamic config of Kafka."""
    rows = [line.split("\t") for line in DECLARED.read_text().splitlines() if not line.startswith("#")]
    brokers = [row[1:4] for row in rows if row[0] == "broker" and row[6] != "read-only"] + RATES + OF_LISTENERS
    topics = [row[1:4] for row in rows if row[0] == "topic"]
    for scopes, declared in ((["default", "broker"], brokers), (["topic"], topics), (["group"], OF_GROUPS)):
        for name, kind, default in declared:
            yield scopes, name, values_of(name, kind, default)


def kafka_answers():
    """Yields scope, name, value and Kafka's error code from the table."""
    for scopes, name, answers in map(json.loads, TABLE.read_text().splitlines()):
        for scope in scopes:
            yield from ((scope, name, value, int(code)) for code, values in answers.items() for value in values)


def alter_configs(port, resource, changes, folder="", api="IncrementalAlterConfigs", validate_only=False):
    """The error code and the message of a change. None deletes a config, and a pair has an operation and its value."""
    configs = []
    for name, value in changes.items():
        operation, text = value if isinstance(value, tuple) else (DELETE if value is None else SET, value)
        config = {"Name": name, "Value": text and text.replace("@", f"{folder}/")}
        configs.append(config if api == "AlterConfigs" else config | {"ConfigOperation": operation})
    entry = {"ResourceType": resource[0], "ResourceName": resource[1], "Configs": configs}
    with Connection(port) as connection:
        [answer] = connection.ask(api, 1, Resources=[entry], ValidateOnly=validate_only)["Responses"]
    return answer["ErrorCode"], answer["ErrorMessage"]


def append_configs(directory, configs):
    """Appends a record for each resource, name and value to the metadata log of a stopped node, in its last epoch."""
    records = []
    for (kind, resource), name, value in configs:
        texts = [text.encode() for text in (resource, name, value)]
        assert all(len(text) < 127 for text in texts), "a length must fit into one byte"
        # The frame version, then ConfigRecord in version 0.
        records.append(bytes([1, 4, 0, kind]) + b"".join(bytes([len(text) + 1]) + text for text in texts) + b"\0")
    segment = max((directory / "__cluster_metadata-0").glob("*.log"))
    log, position = segment.read_bytes(), 0
    while position < len(log):
        base, length, epoch, last = struct.unpack_from(">qii7xi", log, position)
        position += 12 + length
    new = batch(records)
    segment.write_bytes(log + struct.pack(">qii", base + last + 1, len(new) - 12, epoch) + new[16:])


class ReconfiguredNode:
    """A broker and controller. The listeners SSL and INTERNAL, which is for brokers, require a certificate.

    `trusted.pem` has the certificates of `node`, `alice` and `bob`. `NAME.pem` has a key with its certificate.
    """

    def __init__(self, program, folder):
        self.program, self.folder, self.port = program, folder, free_port()
        self.controller_port, self.management_port = self.port + 100, self.port + 250
        self.properties, self.process = folder / "server.properties", None
        for name in ("node", "alice", "bob"):
            self.certificate(name)
        self.trust_store("trusted", "node", "alice", "bob")
        ports = {"PLAINTEXT": 0, "SSL": 50, "CONTROLLER": 100, "INTERNAL": 200}
        configs = {
            "process.roles": "broker,controller",
            "node.id": 0,
            "log.dirs": folder / "data",
            "controller.quorum.voters": f"0@127.0.0.1:{self.controller_port}",
            "controller.listener.names": "CONTROLLER",
            "inter.broker.listener.name": "INTERNAL",
            "listeners": ",".join(f"{name}://127.0.0.1:{self.port + offset}" for name, offset in ports.items()),
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT,INTERNAL:SSL",
            "ssl.client.auth": "required",
            "ssl.keystore.type": "PEM",
            "ssl.keystore.location": folder / "node.pem",
            "ssl.truststore.type": "PEM",
            "ssl.truststore.location": folder / "trusted.pem",
            "log.retention.check.interval.ms": 100,
            "log.initial.task.delay.ms": 0,
            "log.cleaner.backoff.ms": 100,
            "apus.management.listeners": f"PLAINTEXT://127.0.0.1:{self.management_port}",
            "apus.inspection.enable": "false",
        }
        self.properties.write_text("".join(f"{name}={value}\n" for name, value in configs.items()))
        assert self._run("storage", "format", "-t", "AAAAAAAAAAAAAAAAAAAAZA", "-c", self.properties).wait() == 0

    def _run(self, *arguments):
        environment = os.environ | {"KAFKA_HEAP_OPTS": "-Xmx400m", "KAFKA_JIT": "1"}
        with open(self.folder / "server.log", "ab") as log:
            return subprocess.Popen([self.program, *arguments], stdout=log, stderr=log, env=environment)

    def start(self):
        self.process = self._run("server", self.properties)
        wait_until(lambda: is_listening(self.port), 60, f"the node listens; see {self.folder}")
        wait_until(lambda: self.create_topic("configured"), 60, f"the node serves; see {self.folder}")

    def stop(self):
        self.process.terminate()
        self.process.wait()

    @property
    def log(self):
        return (self.folder / "server.log").read_text()

    def ask(self, api, version, **fields):
        with Connection(self.port) as connection:
            return connection.ask(api, version, **fields)

    def create_topic(self, name, configs=None):
        """Whether the topic exists afterwards."""
        listed = [{"Name": key, "Value": value} for key, value in (configs or {}).items()]
        topic = {"Name": name, "NumPartitions": 1, "ReplicationFactor": 1, "Configs": listed}
        return self.ask("CreateTopics", 5, Topics=[topic], timeoutMs=30000)["Topics"][0]["ErrorCode"] in (0, 36)

    def alter(self, scope, changes, **options):
        """The error code of a change; see `alter_configs`. In a value, `@` stands for the node's folder."""
        return alter_configs(options.pop("port", self.port), RESOURCES[scope], changes, self.folder, **options)[0]

    def reset(self):
        """Deletes all dynamic configs, except the one that eligible leader replicas need."""
        for scope in ("broker", "default", "topic", "group"):
            kept = {"min.insync.replicas": "1"} if scope == "default" else {}
            assert self.alter(scope, kept, api="AlterConfigs") == 0
            wait_until(lambda scope=scope, kept=kept: self.stored(scope) == kept, 10, "the node has deleted them")

    def stored(self, scope):
        """The dynamic configs of a resource."""
        kind, name = RESOURCES[scope]
        resource = {"ResourceType": kind, "ResourceName": name, "ConfigurationKeys": None}
        configs = self.ask("DescribeConfigs", 1, Resources=[resource])["Results"][0]["Configs"]
        source = {"topic": 1, "broker": 2, "default": 3, "group": 8}[scope]
        return {config["Name"]: config["Value"] for config in configs if config["ConfigSource"] == source}

    def produce(self, topic="configured"):
        """The error code of a write of two records with the same key."""
        records = DefaultRecordBatchBuilder(2, 0, False, -1, -1, -1, 1 << 20)
        for index in range(2):
            records.append(index, timestamp=int(time.time() * 1000), key=b"key", value=b"value", headers=[])
        topics = [{"Name": topic, "PartitionData": [{"Index": 0, "Records": bytes(records.build())}]}]
        response = self.ask("Produce", 7, Acks=1, TimeoutMs=30000, TopicData=topics)
        return response["Responses"][0]["PartitionResponses"][0]["ErrorCode"]

    def start_offset(self, topic):
        topics = [{"Name": topic, "Partitions": [{"PartitionIndex": 0, "Timestamp": -2}]}]
        return self.ask("ListOffsets", 1, ReplicaId=-1, Topics=topics)["Topics"][0]["Partitions"][0]["Offset"]

    def store_unchecked(self, changes):
        """Appends configs by scope to the metadata log of the stopped node, like a version that accepts them."""
        configs = [
            (RESOURCES[scope], name, value.replace("@", f"{self.folder}/"))
            for scope, values in changes.items()
            for name, value in values.items()
        ]
        append_configs(self.folder / "data", configs)

    def certificate(self, name, subject=None):
        key, certificate = self.folder / f"{name}.key", self.folder / f"{name}.crt"
        options = f"-x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90 -subj /CN={subject or name}"
        files = ["-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", certificate]
        subprocess.run(["openssl", "req", *options.split(), *files], check=True, capture_output=True)
        (self.folder / f"{name}.pem").write_text(key.read_text() + certificate.read_text())

    def trust_store(self, name, *trusted):
        (self.folder / f"{name}.pem").write_text("".join((self.folder / f"{one}.crt").read_text() for one in trusted))


class Client:
    """A client of the listener SSL with the certificate `name`. It offers its last session again."""

    def __init__(self, node, name, version=ssl.TLSVersion.TLSv1_3):
        self.port, self.session, self.was_resumed = node.port + 50, None, False
        self.context = ssl.create_default_context(cafile=node.folder / "node.crt")
        self.context.load_cert_chain(node.folder / f"{name}.pem")
        self.context.minimum_version = self.context.maximum_version = version

    def gets_in(self):
        with Connection(self.port) as connection:
            try:
                secured = self.context.wrap_socket(connection.socket, server_hostname="127.0.0.1", session=self.session)
                connection.socket = secured
                connection.ask("ApiVersions", 0)
            except (ssl.SSLError, ConnectionError):
                return False
            self.session, self.was_resumed = secured.session, secured.session_reused
            return True


@contextlib.contextmanager
def single_node(program, folder):
    node = ReconfiguredNode(program, folder)
    try:
        node.start()
        yield node
        assert node.process.poll() is None, f"the node has exited; see {folder}"
    finally:
        node.process.kill()
        node.process.wait()


def write_table(node):
    lines = []
    for scopes, name, values in dynamic_configs():
        rows = {}
        for scope in scopes:
            answers = {}
            for value in values:
                answers.setdefault(node.alter(scope, {name: value}, validate_only=True), []).append(value)
            rows.setdefault(json.dumps(answers, sort_keys=True), []).append(scope)
        lines += [f"[{json.dumps(alike)}, {json.dumps(name)}, {answers}]\n" for answers, alike in rows.items()]
    TABLE.write_text("".join(lines))


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as directory, single_node(KAFKA, pathlib.Path(directory)) as kafka:
        write_table(kafka)
