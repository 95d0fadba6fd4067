"""Runs steps on both sides and reports where the responses differ."""

import collections
import contextlib
import secrets
import select
import typing

from differential.planted import planted_prefix
from differential.side import Step

# The fields that identify an entry of a list. The order of such entries has no meaning.
KEYS = (
    "GroupId",
    "TransactionalId",
    "MemberId",
    "ResourceType",
    "ResourceName",
    "PatternType",
    "Principal",
    "Host",
    "Operation",
    "PermissionType",
    "Name",
    "Topic",
    "TopicName",
    "TopicId",
    "PartitionIndex",
    "PartitionId",
    "Partition",
    "Index",
    "Key",
    "User",
    "Feature",
    "Mechanism",
    "EntityType",
    "EntityName",
    "Entity",
    "ProducerId",
    "SubtopologyId",
    "StatusCode",
)
ORDERED = {"Synonyms", "ReplicaNodes", "Replicas", "Batches", "AbortedTransactions"}
AWAIT_MEMBERS = {"JoinGroup", "SyncGroup"}
MAY_WAIT = AWAIT_MEMBERS | {"Fetch"}
CHANGE_METADATA = {
    "CreateTopics",
    "DeleteTopics",
    "CreatePartitions",
    "AlterConfigs",
    "IncrementalAlterConfigs",
    "CreateAcls",
    "DeleteAcls",
    "AlterClientQuotas",
    "AlterUserScramCredentials",
    "AlterPartitionReassignments",
    "StreamsGroupHeartbeat",
}
END_TRANSACTIONS = {"EndTxn", "InitProducerId"}
CHANGE_LOGS = END_TRANSACTIONS | {"Produce", "DeleteRecords"}


class Difference(typing.NamedTuple):
    """A field with different values. A side has no value if it lacks the entry, and several if it repeats it."""

    step: Step
    # Such as `Topics.Partitions.ErrorCode`, and the keys of the entries on that path.
    field: str
    keys: tuple
    kafka: list
    apus: list
    responses: tuple
    run: "Run"

    def __str__(self):
        return (
            f"step {self.step.number}, {self.step.api} {self.step.version}, {self.field} of {list(self.keys)}: "
            f"Kafka {self.kafka}, Apus {self.apus}"
        )


def key_of(entry, place):
    # A name identifies a topic even if the sides disagree about its id.
    names = [name for name in KEYS if name in entry and not (name == "TopicId" and entry.get("Name"))]
    values = [sorted(map(str, entry[name])) if name == "Entity" else entry[name] for name in names]
    return " ".join(map(str, values)) if values else place


def flatten(value, path, keys, into):
    """Collects the values of a response by path and keys."""
    if isinstance(value, dict):
        for name, entry in value.items():
            flatten(entry, (*path, name), keys, into)
    elif isinstance(value, list) and (not value or isinstance(value[0], dict)):
        for place, entry in enumerate(value):
            key = place if path[-1] in ORDERED else key_of(entry, place)
            into[path, (*keys, key)].append("entry")
            flatten(entry, path, (*keys, key), into)
    else:
        into[path, keys].append(sorted(value) if isinstance(value, list) and path[-1] not in ORDERED else value)
    return into


def differences(step, kafka, apus, run):
    if "Connection" in kafka or "Connection" in apus:
        states = [[response.get("Connection", "answered")] for response in (kafka, apus)]
        return [] if kafka == apus else [Difference(step, "Connection", (), *states, (kafka, apus), run)]
    sides = [flatten(response, (), (), collections.defaultdict(list)) for response in (kafka, apus)]
    found, unmatched = [], []
    for path, keys in dict.fromkeys([*sides[0], *sides[1]]):
        values = [sorted(side.get((path, keys), []), key=repr) for side in sides]
        if values[0] == values[1] or any((path[: len(p)], keys[: len(k)]) == (p, k) for p, k in unmatched):
            continue
        # The fields of an entry that one side lacks are not reported one by one.
        if [] in values:
            unmatched.append((path, keys))
        found.append(Difference(step, ".".join(path), keys, *values, (kafka, apus), run))
    return found


def probes(step):
    """The requests that show the state after a step, so that a difference appears at the step that causes it."""
    if step.api == "StreamsGroupHeartbeat":
        return [Step(step.number, "StreamsGroupDescribe", 0, {"GroupIds": [step.fields["GroupId"]]})]
    if step.api in AWAIT_MEMBERS | {"LeaveGroup", "ConsumerGroupHeartbeat", "OffsetCommit"}:
        return [
            Step(step.number, "DescribeGroups", 6, {"Groups": [step.fields["GroupId"]]}),
            Step(step.number, "ConsumerGroupDescribe", 1, {"GroupIds": [step.fields["GroupId"]]}),
        ]
    if step.api == "ShareGroupHeartbeat":
        return [Step(step.number, "ShareGroupDescribe", 1, {"GroupIds": [step.fields["GroupId"]]})]
    if step.api in ("AlterShareGroupOffsets", "DeleteShareGroupOffsets"):
        groups = [{"GroupId": step.fields["GroupId"], "Topics": None}]
        return [Step(step.number, "DescribeShareGroupOffsets", 1, {"Groups": groups})]
    if name := step.fields.get("TransactionalId", step.fields.get("V3AndBelowTransactionalId")):
        return [Step(step.number, "DescribeTransactions", 0, {"TransactionalIds": [name]})]
    return []


class Run:
    """A sequence of steps with names of its own.

    JoinGroup and SyncGroup may wait for other members, and Fetch for records. A request counts as waiting if neither side
    responds within `quiet` seconds. As soon as one side responds, the other one must.
    """

    def __init__(self, sides, quiet, is_planted):
        self.sides, self.quiet = sides, quiet
        self.steps, self.waiting, self.ended = [], [], []
        prefix = planted_prefix(sides) if is_planted else f"run{secrets.token_hex(4)}-"
        for side in sides:
            side.begin(prefix)

    def take(self, step):
        """Returns the step, Kafka's response and Apus's response for the requests that have ended and the probes."""
        self.steps.append(step)
        connections = [side.send(step) for side in self.sides]
        if step.api in MAY_WAIT and not self._is_answered(connections, self.quiet):
            self.waiting.append((step, connections))
            ended = []
        else:
            ended = [self._receive(step, connections)]
        for side in self.sides:
            if step.api in CHANGE_METADATA:
                side.await_metadata()
            if step.api in END_TRANSACTIONS:
                side.await_markers()
            if step.api == "ShareGroupHeartbeat" and ended[0][1].get("MemberEpoch", 0) > 0:
                side.await_share_state(step.fields["GroupId"])
            if "~short" in str(step.fields):
                side.await_timeout("~short")
            if self.waiting or step.api in AWAIT_MEMBERS:
                side.await_groups()
        # A fetch ends shortly after the request that it has waited for.
        if self.waiting and step.api in CHANGE_LOGS:
            self._is_answered([one for _, both in self.waiting for one in both], self.quiet / 2)
        for entry in [entry for entry in self.waiting if self._is_answered(entry[1], 0)]:
            self.waiting.remove(entry)
            ended.append(self._receive(*entry))
        ended.sort(key=lambda entry: entry[0].number)
        ended += [self._receive(probe, [side.send(probe) for side in self.sides]) for probe in probes(step)]
        self.ended += ended
        return ended

    @staticmethod
    def _is_answered(connections, seconds):
        return bool(select.select([connection.socket for connection in connections], [], [], seconds)[0])

    def _receive(self, step, connections):
        seconds = self.quiet * (20 if step.api in MAY_WAIT else 60)
        return step, *(side.receive(step, one, seconds) for side, one in zip(self.sides, connections))

    def close(self):
        for _, connections in self.waiting:
            for connection in connections:
                connection.socket.close()
        for side in self.sides:
            side.clean()


def new_run(sides, quiet=0.05, is_planted=False):
    return contextlib.closing(Run(sides, quiet, is_planted))
