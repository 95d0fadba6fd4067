"""One of the two brokers, and the translation between its ids and the symbols that both have in common.

In a step, `~` stands for a prefix that is new in every run, so that runs do not see each other's groups and topics.
An id that a broker generates is named after the step that first returned it: `member@7`, `producer@3`, `topic@1`.
A timestamp `+5` is that many milliseconds after the start of the test.
"""

import contextlib
import io
import os
import re
import struct
import subprocess
import time
import typing
import uuid

import pytest
from cluster import KAFKA, free_port, is_listening, wait_until
from messages import NO_ID, Connection, read
from tools import needs_kafka

from differential.batches import START_TIME, built, summary

NOT_ENOUGH_REPLICAS = 19

# Only the timeout of a transaction may change a response during a run, and no request may create a topic by the way.
PROPERTIES = """
process.roles=broker,controller
node.id=0
controller.listener.names=CONTROLLER
offsets.topic.replication.factor=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
offsets.topic.num.partitions=1
transaction.state.log.num.partitions=1
group.initial.rebalance.delay.ms=0
group.consumer.assignors=range,uniform
group.consumer.assignment.interval.ms=0
group.consumer.assignor.offload.enable=false
group.consumer.session.timeout.ms=600000
group.consumer.max.session.timeout.ms=600000
group.share.assignment.interval.ms=0
group.share.assignor.offload.enable=false
group.share.session.timeout.ms=600000
group.share.max.session.timeout.ms=600000
group.share.heartbeat.interval.ms=300000
group.share.max.heartbeat.interval.ms=300000
group.share.max.size=3
share.coordinator.state.topic.num.partitions=1
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
group.streams.initial.rebalance.delay.ms=0
group.streams.assignment.interval.ms=0
group.streams.min.heartbeat.interval.ms=100
group.streams.session.timeout.ms=600000
group.streams.max.session.timeout.ms=600000
transaction.abort.timed.out.transaction.cleanup.interval.ms=50
max.incremental.fetch.session.cache.slots=100000
log.cleaner.backoff.ms=200
auto.create.topics.enable=false
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:ANONYMOUS
"""

GENERATED_MEMBER = re.compile(r"(.*-)?[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}|[\w-]{22}")
RUN_PREFIX = re.compile(r"run[0-9a-f]{8}-")
FREE_TEXT = {"ErrorMessage", "BatchIndexErrorMessage", "Documentation", "StatusDetail"}
# Only whether these are set is compared.
LOCAL_VALUES = {
    "Port",
    "ClusterId",
    "LogDir",
    "TotalBytes",
    "UsableBytes",
    "TransactionStartTimeMs",
    "LastTimestamp",
    "Timestamp",
}
CHANGED_BROKER_CONFIGS = ["log.retention.ms", "log.cleanup.policy", "message.max.bytes", "unknown"]
ANY_ACL = {
    "ResourceTypeFilter": 1,
    "ResourceNameFilter": None,
    "PatternTypeFilter": 1,
    "PrincipalFilter": None,
    "HostFilter": None,
    "Operation": 1,
    "PermissionType": 1,
}


class Step(typing.NamedTuple):
    number: int
    api: str
    version: int
    fields: dict


def read_assignment(data):
    """The assignment of a classic consumer with its topics sorted, or `data` if it has another format."""
    source = io.BytesIO(data)
    try:
        version = read(source, ">h")
        topics = [
            (source.read(read(source, ">h")), sorted(read(source, ">i") for _ in range(read(source, ">i"))))
            for _ in range(read(source, ">i"))
        ]
    except struct.error:
        return data
    return version, sorted(topics), source.read()


@contextlib.contextmanager
def running(program, folder):
    """Runs a single node of Kafka or Apus, which have the same command line. Yields its `Side`."""
    port, properties = free_port(), folder / "server.properties"
    properties.write_text(
        f"{PROPERTIES}log.dirs={folder}/data\ncontroller.quorum.voters=0@127.0.0.1:{port + 100}\n"
        f"listeners=PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{port + 100}\n"
    )
    side = Side(program, folder, port)
    formatting = side.launch("storage", "format", "-t", "AAAAAAAAAAAAAAAAAAAAZA", "-c", properties)
    assert formatting.wait() == 0, f"the directory was not formatted; see {folder}"
    try:
        side.start()
        yield side
        assert side.process.poll() is None, f"the node has exited; see {folder}"
    finally:
        side.process.kill()
        side.process.wait()


# For tests that expect the same values of both programs.
PROGRAMS = [
    "apus",
    pytest.param(
        "kafka",
        marks=[pytest.mark.long, needs_kafka],
    ),
]


def running_program(name, apus, tmp_path_factory):
    """Runs one of `PROGRAMS`."""
    return running(apus if name == "apus" else KAFKA, tmp_path_factory.mktemp(name))


def merged_topics(topics):
    """Kafka lists unknown partitions after all others, so it may list their topic twice."""
    merged = {}
    for topic in topics:
        entry = merged.setdefault((topic.get("Topic"), topic.get("TopicId")), topic | {"Partitions": []})
        entry["Partitions"] += topic["Partitions"]
    return list(merged.values())


def relevant_aborts(partition):
    """Leaves out the aborted transactions that begin after the records. How many a response lists depends on an index."""
    last = max((batch["Offsets"][1] for batch in partition["Records"]["Batches"]), default=-1)
    aborted = partition.get("AbortedTransactions")
    return aborted and [one for one in aborted if one["FirstOffset"] <= last]


class Side:
    """A broker on a local port."""

    def __init__(self, program, folder, port):
        self.program, self.folder, self.port = program, folder, port
        self.prefix, self.ids, self.symbols = "", {}, {}
        # The unused prefixes of `planted_prefix`.
        self.planted = []

    def launch(self, *arguments):
        with open(self.folder / "server.log", "ab") as log:
            return subprocess.Popen(
                [self.program, *arguments],
                stdout=log,
                stderr=log,
                stdin=subprocess.DEVNULL,
                env=os.environ | {"KAFKA_HEAP_OPTS": "-Xmx400m", "KAFKA_JIT": "1"},
            )

    @contextlib.contextmanager
    def stopped(self):
        """Shuts the node down for the duration of the block. Yields its log directory."""
        for connection in [self.own, *self.idle, *self.idle_members]:
            connection.socket.close()
        self.process.terminate()
        self.process.wait(120)
        yield self.folder / "data"
        self.start()

    def start(self):
        self.process = self.launch("server", self.folder / "server.properties")
        wait_until(lambda: is_listening(self.port), 60, f"the node listens; see {self.folder}")
        self.own = Connection(self.port)
        self.idle = []
        self.idle_members = []
        listed = self.own.ask("ApiVersions", 0)["ApiKeys"]
        self.versions = {entry["ApiKey"]: range(entry["MinVersion"], entry["MaxVersion"] + 1) for entry in listed}
        # Kafka 4 lists Produce 0-2 for the sake of librdkafka, but does not serve them.
        self.versions[0] = self.versions[0][3:]
        wait_until(self._has_coordinators, 60, "the coordinators serve")

    def _has_coordinators(self):
        for kind in (0, 1):
            self.own.ask("FindCoordinator", 3, Key="ready", KeyType=kind)
        producer = self.own.ask("InitProducerId", 1, TransactionalId="ready", TransactionTimeoutMs=1000)
        return producer["ErrorCode"] == 0 and self.own.ask("OffsetFetch", 2, GroupId="ready")["ErrorCode"] == 0

    def begin(self, prefix):
        """Begins a run. `prefix` has twelve characters, so that it can replace as many `~` in binary data."""
        self.prefix, self.ids, self.symbols = prefix, {}, {}

    def _idle(self, step):
        """Apus reassigns the partitions of a share member whose connection closes, which other requests may cause."""
        return self.idle_members if step.api == "ShareGroupHeartbeat" else self.idle

    def send(self, step):
        """Returns the connection that the response arrives on."""
        connection = idle.pop() if (idle := self._idle(step)) else Connection(self.port)
        connection.send(step.api, step.version, self._real("", step.fields), client=f"step{step.number}")
        return connection

    def receive(self, step, connection, seconds):
        """The response with symbols in place of ids."""
        response = {"Connection": "silent"}
        try:
            if connection.has_response(seconds):
                response = connection.receive()
                if step.api == "Produce":
                    self._repeat_first_batches(step, connection, response)
                response = self._symbolic("", response, step.number)
                if step.api == "Fetch":
                    response["Responses"] = merged_topics(response["Responses"])
                self._idle(step).append(connection)
                return response
        except ConnectionError:
            response = {"Connection": "closed"}
        connection.socket.close()
        return response

    def _repeat_first_batches(self, step, connection, response):
        """Apus lets an unknown producer begin above sequence number 0 only with a retry. Puts its result into `response`."""
        for topic, answers in zip(step.fields["TopicData"], response["Responses"]):
            for data, answer in zip(topic["PartitionData"], answers["PartitionResponses"]):
                if answer["ErrorCode"] != NOT_ENOUGH_REPLICAS:
                    continue
                _, _, sequence, is_transactional, *_ = data["Records"]
                if sequence > 0 and not is_transactional:
                    fields = self._real("", step.fields | {"TopicData": [topic | {"PartitionData": [data]}]})
                    repeated = connection.ask(step.api, step.version, **fields)
                    answer |= repeated["Responses"][0]["PartitionResponses"][0]

    def ask(self, api, version, **fields):
        step = Step(1, api, version, fields)
        return self.receive(step, self.send(step), 60)

    def _batch(self, producer, epoch, sequence, is_transactional, sizes=(5,), delay=0, codec=0):
        identity = (self._real("ProducerId", producer), epoch, sequence)
        return built([(None, b"v" * size) for size in sizes], identity, is_transactional, delay, codec)

    def _real(self, name, value):
        if name == "Records" and value is not None:
            return self._batch(*value)
        if isinstance(value, dict):
            return {key: self._real(key, entry) for key, entry in value.items()}
        if isinstance(value, list):
            return [self._real(name, entry) for entry in value]
        if isinstance(value, bytes):
            return value.replace(b"~" * len(self.prefix), self.prefix.encode())
        if not isinstance(value, str):
            return value
        if name == "TopicId":
            return self.ids.get(value, NO_ID if value == "none" else uuid.UUID(int=99))
        if name == "Timestamp":
            return START_TIME + int(value)
        if name == "SessionId":
            return self.ids.get(value, 99)
        if "ProducerId" in name:
            return self.ids.get(value, 1 << 40)
        return self.ids.get(value, value.replace("~", self.prefix))

    def _symbolic(self, name, value, number):
        if isinstance(value, dict):
            if value.get("IsInternal") and "TopicId" in value:
                value = value | {"TopicId": NO_ID}
            if isinstance(value.get("Records"), bytes):
                value = value | {"Records": summary(value["Records"])}
                value["AbortedTransactions"] = relevant_aborts(value)
            return {key: self._symbolic(key, entry, number) for key, entry in value.items() if key not in FREE_TEXT}
        if isinstance(value, list):
            return [self._symbolic(name, entry, number) for entry in value if not self._is_foreign(entry)]
        if name in LOCAL_VALUES:
            return value if value in (None, "", -1, 0) else "set"
        if isinstance(value, bytes):
            data = value.replace(self.prefix.encode(), b"~" * len(self.prefix))
            return read_assignment(data) if name.endswith("Assignment") else data
        if name == "TopicId":
            return {0: "none", 99: "unknown"}.get(value.int) or self._symbol("topic", value, number)
        if name == "SessionId" and value:
            return self._symbol("session", value, number)
        if name == "ProducerId" and 0 <= value < 1 << 40:
            return self._symbol("producer", value, number)
        if name in ("MemberId", "Leader") and value and GENERATED_MEMBER.fullmatch(value):
            # A response can show several new members. The id of each begins with its client id or its instance id.
            origin = value[:-37]
            if origin.startswith("step"):
                return self._symbol("member", value, origin.removeprefix("step"))
            return self._symbol(origin or "member", value, number)
        return value.replace(self.prefix, "~") if isinstance(value, str) else value

    def _symbol(self, kind, value, number):
        if value not in self.symbols:
            symbol = f"{kind}@{number}"
            while symbol in self.ids:
                symbol += "'"
            self.symbols[value], self.ids[symbol] = symbol, value
        return self.symbols[value]

    def _is_foreign(self, entry):
        """Whether an entry of a list is left from another run or from the preparation."""
        names = [value for value in entry.values() if isinstance(value, str)] if isinstance(entry, dict) else []
        return any(name == "ready" or RUN_PREFIX.match(name) and not name.startswith(self.prefix) for name in names)

    def await_metadata(self):
        """Waits until the broker has applied all changes that the controller has confirmed."""
        resource = {"ResourceType": 32, "ResourceName": "ready"}
        name, value = "consumer.heartbeat.interval.ms", str(5000 + time.monotonic_ns() // 100_000 % 10_000)
        self.own.ask("IncrementalAlterConfigs", 1, Resources=[resource | {"Configs": [{"Name": name, "Value": value}]}])

        def is_applied():
            response = self.own.ask("DescribeConfigs", 4, Resources=[resource | {"ConfigurationKeys": [name]}])
            return response["Results"][0]["Configs"][0]["Value"] == value

        wait_until(is_applied, 10, "the broker applies a config", pause=0.003)

    def await_markers(self):
        """Waits until the transactions of this run have written their markers."""

        def are_written():
            response = self.own.ask("ListTransactions", 0, StateFilters=["PrepareCommit", "PrepareAbort"])
            return not any(state["TransactionalId"].startswith(self.prefix) for state in response["TransactionStates"])

        # A marker that a partition rejects is not sent again. The next responses show whether both sides agree on that.
        with contextlib.suppress(AssertionError):
            wait_until(are_written, 0.5, "the markers are written", pause=0.003)

    def await_timeout(self, name):
        """Waits until a transactional id has no open transaction."""

        def has_ended():
            [state] = self.own.ask("DescribeTransactions", 0, TransactionalIds=[self._real("", name)])["TransactionStates"]
            return state["TransactionState"] not in ("Ongoing", "PrepareAbort", "PrepareCommit")

        wait_until(has_ended, 10, "the transaction times out")

    def await_groups(self):
        """Waits until the group coordinator has handled the requests that it has received."""
        self.own.ask("Heartbeat", 0, GroupId="ready", MemberId="ready")

    def await_share_state(self, group: str) -> None:
        """Waits until a share group has initialized the partitions of the topics that its members subscribe to."""
        group = self._real("", group)
        [described] = self.own.ask("ShareGroupDescribe", 1, GroupIds=[group])["Groups"]
        names = {name for member in described["Members"] for name in member["SubscribedTopicNames"]}

        def partitions(topics: list[dict], field: str) -> set[tuple[str, int]]:
            named = [topic for topic in topics if topic[field] in names]
            return {(topic[field], one["PartitionIndex"]) for topic in named for one in topic["Partitions"]}

        def is_initialized() -> bool:
            [found] = self.own.ask("DescribeShareGroupOffsets", 0, Groups=[{"GroupId": group, "Topics": None}])["Groups"]
            return partitions(found["Topics"], "TopicName") == wanted

        wanted = partitions(self.own.ask("Metadata", 9, Topics=None)["Topics"], "Name")
        wait_until(is_initialized, 20, "the partitions are initialized", pause=0.003)

    def clean(self):
        """Removes the topics of the run, and everything that has no prefix."""
        ask = self.own.ask
        names = [topic["Name"] for topic in ask("Metadata", 9, Topics=None)["Topics"] if not topic["IsInternal"]]
        ask("DeleteTopics", 5, TopicNames=names, TimeoutMs=30_000)
        ask("DeleteGroups", 2, GroupsNames=[""])
        ask("DeleteAcls", 3, Filters=[ANY_ACL])
        deletions = [{"Name": name, "ConfigOperation": 1} for name in CHANGED_BROKER_CONFIGS]
        ask(
            "IncrementalAlterConfigs",
            1,
            Resources=[{"ResourceType": 4, "ResourceName": name, "Configs": deletions} for name in ("", "0")],
        )
        ask(
            "AlterClientQuotas",
            1,
            Entries=[
                {"Entity": entry["Entity"], "Ops": [{"Key": value["Key"], "Remove": True} for value in entry["Values"]]}
                for entry in ask("DescribeClientQuotas", 1)["Entries"]
            ],
        )
        self.await_metadata()
