"""The accepted differences between the responses of Kafka and Apus.

Each function recognises one. Its docstring has the case, what Kafka and Apus do, and the reason.

The comparison leaves out three requests. Kafka never answers AddPartitionsToTxn 4 or 5 without transactions, or Produce
with null records; Apus answers both. Kafka takes many seconds for DescribeShareGroupOffsets of a partition that the
topic does not have; Apus returns the start offset -1 at once.
"""

import collections
import typing

from differential.batches import LENGTH_END
from differential.comparison import END_TRANSACTIONS, MAY_WAIT, Difference, flatten, key_of
from differential.planted import LAST_EPOCH
from differential.sequences import TOPICS, subscription
from differential.side import Step

UNKNOWN_SERVER_ERROR, INVALID_TOPIC, REBALANCE_IN_PROGRESS, INVALID_REQUEST = -1, 17, 27, 42
INVALID_TXN_STATE, BROKER_ID_NOT_REGISTERED, TRANSACTION_ABORTABLE, INVALID_REGULAR_EXPRESSION = 48, 102, 120, 128
OFFSET_METADATA_TOO_LARGE, ILLEGAL_GENERATION, OUT_OF_ORDER, GROUP_ID_NOT_FOUND = 12, 22, 45, 69
OFFSET_OUT_OF_RANGE, UNKNOWN_TOPIC, UNKNOWN_TOPIC_ID, MAX_TIMESTAMP, PRODUCER_FENCED = 1, 3, 100, -3, 90
INCONSISTENT_GROUP_PROTOCOL, UNKNOWN_MEMBER_ID, UNRELEASED_INSTANCE_ID = 23, 25, 111
DENY = 2
GROUP_APIS = {
    "JoinGroup",
    "SyncGroup",
    "Heartbeat",
    "LeaveGroup",
    "DescribeGroups",
    "ConsumerGroupHeartbeat",
    "ConsumerGroupDescribe",
}


class Known(typing.NamedTuple):
    name: str
    matches: typing.Callable
    # Whether the sides have different states afterwards, so that the rest of the run proves nothing.
    ends_run: bool


KNOWN = []


def known(ends_run=False):
    def register(matches):
        KNOWN.append(Known(matches.__name__.replace("_", "-"), matches, ends_run))
        return matches

    return register


def judge(differences):
    """The differences of one step that are not listed, and the rows for the others."""
    rows = [next((row for row in KNOWN if row.matches(difference)), None) for difference in differences]
    listed = {row for row in rows if row}
    if any(row.ends_run for row in listed):
        return [], listed
    return [difference for difference, row in zip(differences, rows) if not row], listed


def errors(value):
    """All error codes in a response except 0."""
    if isinstance(value, list):
        return {code for entry in value for code in errors(entry)}
    if not isinstance(value, dict):
        return set()
    return {
        code
        for name, entry in value.items()
        for code in ({entry} - {0} if name.endswith("ErrorCode") else errors(entry))
    }


def has_repetition(value):
    """Whether a list in a request names something twice."""
    if isinstance(value, dict):
        return any(map(has_repetition, value.values()))
    if not isinstance(value, list):
        return False
    keys = [
        entry.get("GroupId", entry.get("TransactionalId", key_of(entry, place))) if isinstance(entry, dict) else entry
        for place, entry in enumerate(value)
    ]
    return len(set(keys)) < len(keys) or any(map(has_repetition, value))


def only_reads(step):
    return step.api.startswith(("Describe", "List", "Find")) or step.api in ("Metadata", "OffsetFetch")


# The shape of responses


@known()
def repeated_entry(difference):
    """A request names a group, resource, topic or partition twice.

    Kafka repeats or merges the results, depending on the API. Apus gives a query one result, for the first entry, and a
    change a result for each entry. Reason: a small request must not cause a large response.
    """
    if not has_repetition(difference.step.fields) or difference.field == "Connection":
        return False
    kafka, apus = (set(map(repr, values)) for values in (difference.kafka, difference.apus))
    return kafka == apus or apus < kafka and only_reads(difference.step)


@known(ends_run=True)
def repeated_transaction(difference):
    """AddPartitionsToTxn 4 and 5 with a transactional id twice.

    Kafka uses the partitions of the first entry for all of them. Apus handles each entry with its own partitions.
    Reason: only requested partitions are added.
    """
    lists = [[one["TransactionalId"] for one in step.fields.get("Transactions", [])] for step in difference.run.steps]
    return any(len(set(names)) < len(names) for names in lists)


@known()
def topic_without_partitions(difference):
    """A request has a topic or a marker with no partitions.

    Kafka omits it in some responses. Apus returns it with no partitions. Reason: the response has the shape of the
    request.
    """
    if (difference.kafka, set(map(str, difference.apus))) != ([], {"entry"}):
        return False

    if difference.field == "Markers":
        return not any(topic["PartitionIndexes"] for topic in difference.step.fields["Markers"][0]["Topics"])

    def is_empty(value):
        if isinstance(value, dict):
            is_named = key_of(value, None) == difference.keys[-1]
            return is_named and [] in value.values() or any(map(is_empty, value.values()))
        return isinstance(value, list) and any(map(is_empty, value))

    return difference.field.endswith(("Topics", "TopicResults", "V3AndBelow")) and is_empty(difference.responses[1])


@known()
def log_start_of_failed_produce(difference):
    """Produce that the log rejects.

    Kafka returns the log start offset. Apus returns -1. Reason: clients read it only with UNKNOWN_PRODUCER_ID, which is
    not returned.
    """
    return difference.field.endswith("LogStartOffset") and difference.apus == [-1] and errors(difference.responses[1])


@known()
def time_of_retried_produce(difference):
    """Produce repeats a batch of a topic with `CreateTime`.

    Kafka returns the batch's create time as its log append time. Apus returns -1, like the first time. Reason: a retry
    gets the response of the first attempt.
    """
    return difference.field.endswith("LogAppendTimeMs") and difference.apus == [-1]


@known(ends_run=True)
def sequence_after_refusal(difference):
    """The first batch of a producer is refused for good, and it sends another sequence number.

    Kafka may expect the refused number. Apus may also expect the refused number, but not in the same cases. Reason: a
    producer does not continue after such an error.
    """
    if difference.step.api != "Produce" or difference.kafka + difference.apus not in (
        [0, OUT_OF_ORDER],
        [OUT_OF_ORDER, 0],
    ):
        return False

    def targets(step):
        return {(one["Index"], one["Records"][0]) for topic in step.fields["TopicData"] for one in topic["PartitionData"]}

    return any(
        step.api == "Produce"
        and step != difference.step
        and targets(step) & targets(difference.step)
        and errors(kafka) - {OUT_OF_ORDER}
        for step, kafka, _ in difference.run.ended
    )


@known()
def abortable_in_version_4(difference):
    """AddPartitionsToTxn 4 verifies a partition that is not in the transaction.

    Kafka answers TRANSACTION_ABORTABLE. Apus answers INVALID_TXN_STATE. Reason: the brokers that send version 4 do not
    know the newer code.
    """
    is_verification = (difference.step.api, difference.step.version) == ("AddPartitionsToTxn", 4)
    if not is_verification or not difference.field.endswith("ErrorCode"):
        return False
    return (set(difference.kafka), set(difference.apus)) == ({TRANSACTION_ABORTABLE}, {INVALID_TXN_STATE})


@known()
def one_invalid_entry(difference):
    """DescribeConfigs with an unknown resource type, or Metadata 10 and 11 with a topic id.

    Kafka answers INVALID_REQUEST for all entries. Apus answers INVALID_REQUEST for that entry. Reason: the client can
    tell which entry is wrong.
    """
    kafka, apus = difference.responses
    entries = {"DescribeConfigs": "Results", "Metadata": "Topics"}.get(difference.step.api)
    return entries and {entry["ErrorCode"] for entry in kafka.get(entries, [])} == {INVALID_REQUEST} <= errors(apus)


@known()
def topic_names_and_ids(difference):
    """Metadata with some topics by name and some by id.

    Kafka ignores the names. Apus returns both. Reason: no requested topic is left without a result.
    """
    topics = difference.step.fields.get("Topics") or []
    has_ids = difference.step.api == "Metadata" and any(topic.get("TopicId", "none") != "none" for topic in topics)
    has_more = set(map(repr, difference.kafka)) <= set(map(repr, difference.apus))
    return has_ids and difference.field.startswith("Topics") and has_more


# Requests that Kafka cannot handle


@known()
def topic_without_name_and_id(difference: Difference) -> bool:
    """Metadata 12 or later has a topic with neither a name nor an id.

    Kafka answers UNKNOWN_SERVER_ERROR. Apus leaves it out. Reason: later Kafka releases do the same.
    """
    step, kafka = difference.step, difference.responses[0]
    if step.api != "Metadata" or not ("Connection" in kafka or UNKNOWN_SERVER_ERROR in errors(kafka)):
        return False
    return any(topic["Name"] is None and topic.get("TopicId", "none") == "none" for topic in step.fields["Topics"] or [])


@known()
def replaced_request(difference):
    """JoinGroup or SyncGroup of a member that already has one waiting.

    Kafka never responds to the first. Apus responds to the first with REBALANCE_IN_PROGRESS. Reason: a request without
    a response blocks its connection.
    """
    return difference.kafka == ["silent"] and difference.responses[1].get("ErrorCode") == REBALANCE_IN_PROGRESS


def kafka_has_failed(difference):
    kafka, apus = difference.responses
    if "Connection" in kafka and difference.step.api in MAY_WAIT:
        return False
    return ("Connection" in kafka or UNKNOWN_SERVER_ERROR in errors(kafka)) and errors(apus) - {UNKNOWN_SERVER_ERROR}


@known()
def internal_error_of_query(difference):
    """A query that causes an exception in Kafka, such as an unknown isolation level.

    Kafka answers UNKNOWN_SERVER_ERROR for the whole request. Apus answers an error code that names the cause. Reason:
    the client can tell what is wrong.
    """
    return only_reads(difference.step) and kafka_has_failed(difference)


@known(ends_run=True)
def internal_error_of_change(difference):
    """A change that causes an exception in Kafka.

    Kafka answers UNKNOWN_SERVER_ERROR, or nothing, to an unknown config operation, a subscription that cannot be
    decoded, an empty salted password, a marker without a producer, a repeated resource in AlterConfigs, or a repeated
    partition in WriteTxnMarkers. Apus answers an error code for the invalid entry, and applies the valid ones. Reason:
    the client can tell what is wrong.
    """
    step = difference.step
    if step.api == "WriteTxnMarkers" and difference.kafka == ["silent"]:
        return has_repetition(step.fields)
    if step.api == "IncrementalAlterConfigs" and difference.apus == [INVALID_REQUEST] and 0 not in difference.kafka:
        # Kafka may find another fault before it fails on the unknown operation.
        operations = {config["ConfigOperation"] for one in step.fields["Resources"] for config in one["Configs"]}
        if not operations <= {0, 1, 2, 3}:
            return True
    return kafka_has_failed(difference)


@known(ends_run=True)
def retry_for_last_epoch(difference):
    """InitProducerId is repeated after it has returned epoch 32766.

    Kafka answers UNKNOWN_SERVER_ERROR. Apus returns that epoch again. Reason: a retry gets the response of the first
    attempt.
    """
    kafka, apus = difference.responses
    is_retry = difference.step.api == "InitProducerId" and difference.step.fields.get("ProducerEpoch") == LAST_EPOCH - 1
    return is_retry and errors(kafka) == {UNKNOWN_SERVER_ERROR} and apus.get("ProducerEpoch") == LAST_EPOCH


def commit_errors(difference):
    """The error codes of Kafka and Apus for a commit with EndTxn 5."""
    step = difference.step
    if step.api != "EndTxn" or step.version < 5 or not step.fields.get("Committed"):
        return None
    return tuple(response.get("ErrorCode") for response in difference.responses)


@known(ends_run=True)
def empty_commit(difference):
    """EndTxn 5 commits a transaction without partitions.

    Kafka answers INVALID_TXN_STATE. Apus returns the next epoch. Reason: Kafka has corrected this since.
    """
    return commit_errors(difference) == (INVALID_TXN_STATE, 0)


@known()
def empty_abort(difference):
    """EndTxn 0 to 4 aborts a first transaction without partitions, or one whose addition got CONCURRENT_TRANSACTIONS
    from this coordinator.

    Kafka answers INVALID_TXN_STATE. Apus succeeds. Reason: that error ends the producer.
    """
    step = difference.step
    if step.api != "EndTxn" or step.version >= 5 or step.fields.get("Committed"):
        return False
    earlier = [one.api for one, kafka, _ in difference.run.ended
               if one.api in ("InitProducerId", "EndTxn") and kafka.get("ErrorCode") == 0
               and one.fields.get("TransactionalId") == step.fields["TransactionalId"]]
    return earlier[-1:] != ["EndTxn"] and difference.kafka + difference.apus == [INVALID_TXN_STATE, 0]


@known()
def commit_after_abort(difference):
    """EndTxn 5 commits a transaction that has timed out.

    Kafka answers INVALID_TXN_STATE. Apus answers PRODUCER_FENCED. Reason: Kafka has corrected this since.
    """
    return commit_errors(difference) == (INVALID_TXN_STATE, PRODUCER_FENCED)


# Fetches

BOUNDS = ("HighWatermark", "LastStableOffset", "LogStartOffset")


def fetched_partitions(response):
    return [partition for topic in response.get("Responses", []) for partition in topic["Partitions"]]


def batch_bytes(partitions):
    return sum(batch["Contents"][0] + LENGTH_END for one in partitions for batch in one["Records"]["Batches"])


@known()
def front_of_last_batch(difference):
    """The limit of a fetch is within a batch.

    Kafka sends the front of that batch. Apus may leave it out. Reason: a part of a batch cannot be checked, and clients
    drop it.
    """
    return difference.field.endswith("TrailingBytes") and difference.apus == [0]


@known()
def offsets_when_out_of_range(difference):
    """Fetch gets OFFSET_OUT_OF_RANGE.

    Kafka returns -1 for the high watermark, the last stable offset and the log start offset. Apus returns them. Reason:
    a reader can continue without ListOffsets, as the records API does.
    """
    if difference.step.api != "Fetch" or not difference.field.endswith(BOUNDS) or difference.kafka != [-1]:
        return False
    values = flatten(difference.responses[1], (), (), collections.defaultdict(list))
    return values[("Responses", "Partitions", "ErrorCode"), difference.keys] == [OFFSET_OUT_OF_RANGE]


@known(ends_run=True)
def session_with_long_name(difference):
    """Fetch names a topic of more than 249 bytes.

    Kafka creates or continues a session. Apus answers without a session. Reason: a session would keep the name in
    memory.
    """
    fields = difference.step.fields
    return fields.get("SessionEpoch", -1) != -1 and any(len(topic.get("Topic", "")) > 249 for topic in fields["Topics"])


@known(ends_run=True)
def session_with_unknown_partition(difference: Difference) -> bool:
    """A consumer fetches an unknown or forbidden partition.

    Kafka keeps a session. Apus answers without one. Reason: later Kafka releases do the same.
    """
    is_ended = difference.field == "SessionId" and difference.apus == [0]
    return is_ended and bool(errors(difference.responses[1]) & {UNKNOWN_TOPIC, UNKNOWN_TOPIC_ID})


@known(ends_run=True)
def deleted_while_waiting(difference):
    """DeleteRecords removes the offset of a fetch that waits for more bytes.

    Kafka keeps waiting. Apus answers with the next records. Reason: the reader must reset its position anyway.
    """
    has_waited = difference.step != difference.run.steps[-1] and difference.kafka == ["silent"]
    return has_waited and OFFSET_OUT_OF_RANGE in errors(difference.responses[1])


@known(ends_run=True)
def wait_at_new_segment(difference):
    """A fetch has all records but less than `min.bytes`, and a segment begins during its wait, or for a batch that is
    then refused.

    Kafka answers. Apus keeps waiting. Reason: more records can still arrive in this response.
    """
    if difference.step.api != "Fetch" or difference.apus != ["silent"]:
        return False
    partitions, fields = fetched_partitions(difference.responses[0]), difference.step.fields
    end = "LastStableOffset" if fields["IsolationLevel"] else "HighWatermark"
    has_all = any(batch["Offsets"][1] + 1 == one[end] for one in partitions for batch in one["Records"]["Batches"])
    return has_all and not errors(partitions) and batch_bytes(partitions) < min(fields["MaxBytes"], fields["MinBytes"])


@known(ends_run=True)
def woken_by_first_partition(difference):
    """A fetch waits for a request that writes to several partitions.

    Kafka usually answers it after the last write. Apus may answer it after the first. Reason: the partitions are
    independent.
    """
    last = difference.run.steps[-1]
    count = sum(len(topic["PartitionData"]) for topic in last.fields.get("TopicData", []))
    is_woken = difference.step.api == "Fetch" and difference.field != "Connection"
    return is_woken and (count > 1 or last.api in END_TRANSACTIONS)


@known()
def time_of_deleted_record(difference):
    """ListOffsets by time, or for the largest timestamp, matches a record that DeleteRecords has removed.

    Kafka may return that record, or none. Apus searches the records that are left. Reason: the offset can be fetched.
    """
    if difference.step.api != "ListOffsets" or not difference.field.endswith(("Offset", "Timestamp", "LeaderEpoch")):
        return False
    asked = {
        (topic["Name"], str(partition["PartitionIndex"])): partition["Timestamp"]
        for topic in difference.step.fields["Topics"]
        for partition in topic["Partitions"]
    }

    def values(response, name):
        found = flatten(response, (), (), collections.defaultdict(list))
        return found[("Topics", "Partitions", name), difference.keys]

    starts = [start for _, kafka, _ in difference.run.ended for start in values(kafka, "LowWatermark")]
    start = max(starts, default=0)
    is_deleted = start > 0 and values(difference.responses[0], "Offset")[0] < start
    return is_deleted and (asked[difference.keys] == MAX_TIMESTAMP or isinstance(asked[difference.keys], str))


@known(ends_run=True)
def full_response_ends_wait(difference):
    """A batch above its partition's limit gives a waiting fetch its `min.bytes`, and leaves no room for another
    partition's records.

    Kafka counts each partition up to its limit, and may keep waiting. Apus answers. Reason: the response has the
    minimum.
    """
    step = difference.step
    if step.api != "Fetch" or difference.kafka != ["silent"]:
        return False
    partitions = fetched_partitions(difference.responses[1])
    return len(partitions) > 1 and batch_bytes(partitions) >= min(step.fields["MaxBytes"], step.fields["MinBytes"])


# Groups


@known(ends_run=True)
def next_leader(difference):
    """The leader of a classic group leaves.

    Kafka makes any member the leader. Apus chooses the oldest member. Reason: Kafka's choice depends on the hashes of
    random ids.
    """
    has_left = any(step.api in ("LeaveGroup", "ConsumerGroupHeartbeat") for step in difference.run.steps)
    return difference.field == "Leader" and has_left and "" not in difference.kafka + difference.apus


@known(ends_run=True)
def other_assignment(difference):
    """A consumer group uses the uniform assignor, or has members with generated ids.

    Kafka assigns the partitions. Apus assigns the same partitions, possibly to other members. Reason: the result
    depends on random topic ids and member ids.
    """
    if ".TargetAssignment" not in difference.field or difference.step.api != "ConsumerGroupDescribe":
        return False
    groups = [response["Groups"][0] for response in difference.responses]
    partitions = [
        sorted(
            (topic["TopicId"], partition)
            for member in group["Members"]
            for topic in member["TargetAssignment"]["TopicPartitions"]
            for partition in topic["Partitions"]
        )
        for group in groups
    ]
    has_random_id = any("@" in member["MemberId"] and not member["InstanceId"] for member in groups[0]["Members"])
    return partitions[0] == partitions[1] and (has_random_id or groups[0]["AssignorName"] == "uniform")


@known()
def assigned_topic_without_partitions(difference):
    """A request describes a converted group whose classic leader assigned a topic with no partitions.

    Kafka shows the topic with no partitions. Apus omits it. Reason: the member owns no partition of the topic.
    """
    if not difference.field.endswith("Assignment.TopicPartitions") or difference.apus:
        return False
    values = flatten(difference.responses[0], (), (), collections.defaultdict(list))
    return not values[(*difference.field.split("."), "Partitions"), difference.keys]


@known(ends_run=True)
def changed_identity(difference):
    """A member of a consumer group joins again with its member id, but with another instance id or the other group
    protocol.

    Kafka may forget the member's partitions, and keeps its old instance id reserved. Apus answers INVALID_REQUEST for
    another instance id; otherwise the member keeps its partitions. Reason: forgotten partitions stay without a
    consumer.
    """
    identities = {}
    for step in difference.run.steps:
        if (step.api == "JoinGroup" or step.fields.get("MemberEpoch") == 0) and step.fields["MemberId"]:
            instance = step.fields.get("InstanceId", step.fields.get("GroupInstanceId"))
            kinds = identities.setdefault(step.fields["MemberId"], set())
            kinds.add((step.api, instance if step.api != "JoinGroup" else None))
    return difference.step.api in GROUP_APIS and any(len(kinds) > 1 for kinds in identities.values())


@known(ends_run=True)
def generation_of_conversion(difference):
    """A static classic member replaces the last member with the consumer protocol while the target assignment is
    outdated.

    Kafka returns generation 0. Apus returns the generation of the converted group. Reason: the member can use that
    generation.
    """
    step = difference.step
    if step.api != "JoinGroup" or difference.field != "GenerationId" or difference.kafka != [0]:
        return False
    instance = step.fields.get("GroupInstanceId")
    return instance and any(earlier.fields.get("InstanceId") == instance for earlier in difference.run.steps)


@known(ends_run=True)
def failed_conversion(difference):
    """A member fails to join a group of the other protocol.

    Kafka may still convert or delete the group, and reject its waiting requests. Apus leaves the group as it is.
    Reason: a failed request changes nothing.
    """
    ended = difference.run.ended
    # What the probes after each step have found in Apus.
    states = {
        (step.number, step.api): apus["Groups"][0]["GroupState"]
        for step, _, apus in ended
        if step.api in ("DescribeGroups", "ConsumerGroupDescribe") and apus.get("Groups")
    }

    def would_convert(step):
        if step.api == "JoinGroup":
            return states.get((step.number, "ConsumerGroupDescribe")) == "Empty"
        is_join = step.api == "ConsumerGroupHeartbeat" and step.fields["MemberEpoch"] == 0
        return is_join and states.get((step.number, "DescribeGroups"), "Dead") != "Dead"

    # Kafka rejects other invalid heartbeats before it looks at the group.
    late = [step for step, kafka, _ in ended if kafka.get("ErrorCode") not in (None, 0, INVALID_REQUEST)]
    return any(map(would_convert, late))


@known(ends_run=True)
def failed_commit_of_new_group(difference):
    """The first commit of a group has only offsets whose metadata is too large.

    Kafka creates the group in memory. Apus creates no group. Reason: a failed request changes nothing.
    """
    has_failed = any(OFFSET_METADATA_TOO_LARGE in errors(kafka) for _, kafka, _ in difference.run.ended)
    is_missing = difference.apus in ([GROUP_ID_NOT_FOUND], [ILLEGAL_GENERATION], ["Dead"])
    return has_failed and (is_missing or difference.step.api == "ListGroups" and not difference.apus)


@known(ends_run=True)
def repeated_protocol(difference):
    """JoinGroup lists a protocol twice.

    Kafka counts it twice, so that the group finds no common protocol. Apus counts it once. Reason: one client must not
    block its group.
    """
    joins = [step for step in difference.run.steps if step.api == "JoinGroup"]
    return difference.step.api in GROUP_APIS and any(has_repetition(step.fields) for step in joins)


@known()
def invalid_expression_first(difference):
    """A heartbeat has an invalid regular expression and another fault.

    Kafka reports the other fault. Apus answers INVALID_REGULAR_EXPRESSION. Reason: expressions are compiled before the
    request reaches the coordinator, so that they do not delay other groups.
    """
    kafka, apus = difference.responses
    return (
        difference.step.api == "ConsumerGroupHeartbeat"
        and errors(kafka)
        and errors(apus) == {INVALID_REGULAR_EXPRESSION}
    )


def described_state(difference: Difference, side: int) -> str | None:
    return next((group.get("GroupState") for group in difference.responses[side].get("Groups", [])), None)


def is_later_epoch(difference: Difference) -> bool:
    is_epoch = difference.field in ("Groups.GroupEpoch", "Groups.AssignmentEpoch")
    return difference.step.api == "ConsumerGroupDescribe" and is_epoch and difference.apus > difference.kafka


def has_both_protocols(difference: Difference) -> bool:
    group = difference.run.steps[-1].fields.get("GroupId")
    return {"JoinGroup", "ConsumerGroupHeartbeat"} <= {step.api for step in difference.run.steps if step.fields.get("GroupId") == group}


@known()
def assignment_during_rebalance(difference: Difference) -> bool:
    """A request describes a classic group that rebalances.

    Kafka shows the last assignments. Apus shows none. Reason: members may have given them up.
    """
    is_assignment = difference.field == "Groups.Members.MemberAssignment"
    states = {group["GroupState"] for group in difference.responses[1].get("Groups", []) if is_assignment and group["GroupId"] == difference.keys[0]}
    return is_assignment and not any(difference.apus) and bool(states) and "Stable" not in states


@known()
def epoch_of_empty_group(difference: Difference) -> bool:
    """The last member leaves a consumer group.

    Kafka keeps the assignment epoch. Apus raises it to the group epoch. Reason: nothing is left to assign.
    """
    return is_later_epoch(difference) and difference.field == "Groups.AssignmentEpoch" and any(
        group["GroupId"] == difference.keys[0] and not group["Members"] for group in difference.responses[1]["Groups"])


@known(ends_run=True)
def epoch_of_conversion(difference: Difference) -> bool:
    """A request converts a classic group that rebalances, or whose assignment is incomplete.

    Kafka may keep that assignment. Apus assigns anew. Reason: each partition needs one owner.
    """
    is_join = difference.run.steps[-1].fields.get("MemberEpoch") == 0
    before = [apus["Groups"][0]["GroupState"] for step, _, apus in difference.run.ended
              if step.api == "DescribeGroups" and step.number < difference.step.number and apus.get("Groups")
              and apus["Groups"][0]["GroupId"] in difference.keys[:1]]
    return is_later_epoch(difference) and is_join and bool(before) and before[-1] not in ("Dead", "Empty")


@known(ends_run=True)
def target_at_classic_heartbeat(difference: Difference) -> bool:
    """Heartbeat in a consumer group whose topics or members have changed.

    Kafka keeps the target assignment. Apus computes a new one. Reason: all members may be classic.
    """
    if not has_both_protocols(difference) or not any(step.api == "Heartbeat" for step in difference.run.steps):
        return False
    return is_later_epoch(difference) or difference.step.api == "Heartbeat" and difference.kafka + difference.apus == [0, REBALANCE_IN_PROGRESS]


@known(ends_run=True)
def changed_preference(difference: Difference) -> bool:
    """A member changes or omits its assignor, rack or subscription.

    Kafka keeps the epoch, and the omitted values. Apus begins an epoch; a join forgets omitted values. Reason: the
    assignment follows the running program.
    """
    if difference.step.api != "ConsumerGroupDescribe":
        return False
    heartbeats = [step.fields for step in accepted(difference, "ConsumerGroupHeartbeat")]
    has_preference = any(fields.get("ServerAssignor") or fields.get("RackId") for fields in heartbeats)
    is_forgotten = difference.field in ("Groups.AssignorName", "Groups.Members.RackId")
    is_join = difference.run.steps[-1].fields.get("MemberEpoch") == 0
    has_no_names = is_join and difference.run.steps[-1].fields["SubscribedTopicNames"] is None
    return is_later_epoch(difference) and (has_preference or has_no_names) or is_forgotten and has_preference


@known(ends_run=True)
def static_member_again(difference: Difference) -> bool:
    """A static member joins again with its member id.

    Kafka answers UNRELEASED_INSTANCE_ID. Apus accepts it. Reason: it may have missed a response.
    """
    if difference.field != "ErrorCode" or difference.kafka + difference.apus != [UNRELEASED_INSTANCE_ID, 0]:
        return False
    return any(step.fields["MemberId"] == difference.step.fields["MemberId"] for step in accepted(difference, "ConsumerGroupHeartbeat"))


def has_unfit_assignment(difference: Difference) -> bool:
    """Whether the members that Kafka describes have other partitions than those of their topics."""
    counts = {topic: 2 + index for index, topic in enumerate(TOPICS)}
    changes = [kafka for step, kafka, _ in difference.run.ended if step.api in ("CreatePartitions", "DeleteTopics")]
    if any(result["ErrorCode"] == 0 for kafka in changes for result in kafka.get("Results", kafka.get("Responses", []))):
        return True
    subscribed, assigned = set(), set()
    for member in difference.responses[0]["Groups"][0]["Members"]:
        topics = next((each for each in ([], ["~a"], TOPICS) if subscription(each) == member["MemberMetadata"]), None)
        if topics is None:
            return False
        own = {(topic.replace("~", "~" * 12).encode(), index) for topic in topics for index in range(counts[topic])}
        entries = [] if isinstance(member["MemberAssignment"], bytes) else member["MemberAssignment"][1]
        given = {(name, index) for name, indexes in entries for index in indexes}
        if not given <= own:
            return True
        subscribed |= own
        assigned |= given
    return assigned != subscribed


@known(ends_run=True)
def outdated_assignment(difference: Difference) -> bool:
    """A static classic member restarts with other topics, or a member joins again or the leader syncs while the
    assignment does not fit the subscriptions.

    Kafka keeps the assignment. Apus rebalances. Reason: partitions would stay unread.
    """
    is_rebalancing = described_state(difference, 0) == "Stable" and described_state(difference, 1) in ("PreparingRebalance", "CompletingRebalance")
    if difference.step.api != "DescribeGroups" or not is_rebalancing:
        return False
    last = difference.run.steps[-1]
    joins = [step.fields for step in accepted(difference, "JoinGroup") if step.fields.get("GroupInstanceId") == last.fields.get("GroupInstanceId")]
    is_restart = last.api == "JoinGroup" and last.fields.get("GroupInstanceId") and not last.fields["MemberId"]
    if is_restart and len({protocol["Metadata"] for fields in joins for protocol in fields["Protocols"]}) > 1:
        return True
    is_known = last.api == "JoinGroup" and (is_restart or last.fields["MemberId"])
    return bool(is_known or last.api == "SyncGroup") and has_unfit_assignment(difference)


@known(ends_run=True)
def denial_without_address(difference: Difference) -> bool:
    """CreateAcls with a denial whose host is a name, or empty.

    Kafka stores it. Apus answers INVALID_REQUEST. Reason: it would deny nothing.
    """
    if difference.step.api != "CreateAcls" or difference.kafka + difference.apus != [0, INVALID_REQUEST]:
        return False
    return any(creation["PermissionType"] == DENY and not creation["Host"] for creation in difference.step.fields["Creations"])


@known()
def overtaken_member(difference: Difference) -> bool:
    """A request of a member whose group was deleted or has changed its protocol.

    Kafka answers INCONSISTENT_GROUP_PROTOCOL or GROUP_ID_NOT_FOUND. Apus tells it to join again. Reason: these errors
    end a consumer.
    """
    codes = difference.kafka + difference.apus
    if difference.step.api == "SyncGroup" and codes == [INCONSISTENT_GROUP_PROTOCOL, REBALANCE_IN_PROGRESS]:
        return has_both_protocols(difference) or any(step.api == "LeaveGroup" for step in difference.run.steps)
    is_of_member = difference.step.api.endswith("GroupHeartbeat") or difference.step.api == "OffsetCommit"
    is_error = is_of_member and difference.field.endswith("ErrorCode")
    return is_error and (set(difference.kafka), set(difference.apus)) == ({GROUP_ID_NOT_FOUND}, {UNKNOWN_MEMBER_ID})


def added_partitions(run) -> set[tuple[str, str]]:
    """The keys of the partitions that Kafka has added to a topic, with the topic's name and with its id."""
    counts, ids, added = {}, {}, set()
    for step, kafka, _ in run.ended:
        if step.api not in ("CreateTopics", "CreatePartitions") or step.fields.get("validateOnly") or step.fields.get("ValidateOnly"):
            continue
        asked = {topic["Name"]: topic for topic in step.fields["Topics"]}
        for result in kafka.get("Topics", kafka.get("Results", [])):
            if result["ErrorCode"] != 0 or result["Name"] not in asked:
                continue
            name, topic = result["Name"], asked[result["Name"]]
            if step.api == "CreateTopics":
                counts[name] = max(topic["NumPartitions"], len(topic.get("Assignments") or ()), 1)
                ids[name] = result.get("TopicId")
                added = {entry for entry in added if entry[0] != name}
            elif name in counts:
                added |= {(key, str(index)) for key in (name, ids[name]) for index in range(counts[name], topic["Count"])}
                counts[name] = topic["Count"]
    return added


@known(ends_run=True)
def offset_of_added_partition(difference: Difference) -> bool:
    """Partitions are added to a topic for which a group has members or offsets.

    Kafka gives the group no offsets for them. Apus commits offset 0 for them. Reason: their first records are not
    skipped.
    """
    has_no_offset = difference.field.endswith("Partitions.CommittedOffset") and set(difference.kafka) == {-1}
    is_absent = difference.field.endswith(("Topics", "Topics.Partitions")) and not difference.kafka
    if difference.step.api != "OffsetFetch" or not (has_no_offset or is_absent):
        return False
    values = flatten(difference.responses[1], (), (), collections.defaultdict(list))
    offsets = {keys[-2:]: set(found) for (path, keys), found in values.items()
               if path[-1] == "CommittedOffset" and keys[: len(difference.keys)] == difference.keys}
    return bool(offsets) and offsets.keys() <= added_partitions(difference.run) and all(found == {0} for found in offsets.values())


# Share groups


def accepted(difference: Difference, api: str) -> list[Step]:
    """The steps of an API for which Kafka had no error as a whole."""
    return [step for step, kafka, _ in difference.run.ended if step.api == api and kafka.get("ErrorCode") == 0]


def is_share_assignment(difference: Difference) -> bool:
    return difference.step.api.startswith("ShareGroup") and "Assignment" in difference.field.split(".")


@known()
def other_share_assignment(difference: Difference) -> bool:
    """A share group has had several members.

    Kafka assigns the partitions. Apus assigns them by the same rules, possibly to other members. Reason: Kafka's choice
    depends on the hashes of ids.
    """
    group = difference.step.fields.get("GroupId") or difference.keys[:1] and difference.keys[0]
    heartbeats = [step.fields for step in accepted(difference, "ShareGroupHeartbeat")]
    return is_share_assignment(difference) and len({one["MemberId"] for one in heartbeats if one["GroupId"] == group}) > 1


@known()
def share_assignment_again(difference: Difference) -> bool:
    """ShareGroupHeartbeat with the member's previous epoch.

    Kafka omits the assignment. Apus returns it. Reason: the member has missed the response that had it.
    """
    kafka, _ = difference.responses
    if not is_share_assignment(difference) or difference.step.api != "ShareGroupHeartbeat":
        return False
    return kafka["Assignment"] is None and difference.step.fields["MemberEpoch"] < kafka["MemberEpoch"]


@known(ends_run=True)
def share_offset_out_of_range(difference: Difference) -> bool:
    """AlterShareGroupOffsets to a negative offset, or beyond the end of the partition.

    Kafka stores it. Apus answers OFFSET_OUT_OF_RANGE for that partition. Reason: the group would silently get no
    records.
    """
    return difference.step.api == "AlterShareGroupOffsets" and difference.apus.count(OFFSET_OUT_OF_RANGE) > 0


@known()
def epoch_after_last_member(difference: Difference) -> bool:
    """The last member leaves a share or streams group.

    Kafka keeps the assignment epoch. Apus raises it to the group epoch. Reason: nothing is left to assign.
    """
    if difference.step.api not in ("ShareGroupDescribe", "StreamsGroupDescribe"):
        return False
    empty = {group["GroupId"] for group in difference.responses[0]["Groups"] if group["GroupState"] == "Empty"}
    return difference.field == "Groups.AssignmentEpoch" and difference.keys[0] in empty and difference.apus > difference.kafka


@known(ends_run=True)
def epoch_of_altered_offsets(difference: Difference) -> bool:
    """AlterShareGroupOffsets for a partition that has a state.

    Kafka keeps the group epoch. Apus increments it. Reason: the new state epoch fences a leader that has the old state.
    """
    if not difference.step.api.startswith("ShareGroup") or not difference.field.endswith("Epoch"):
        return False
    return bool(accepted(difference, "AlterShareGroupOffsets")) and difference.apus > difference.kafka


@known(ends_run=True)
def partitions_beside_altered(difference: Difference) -> bool:
    """AlterShareGroupOffsets for some partitions of a topic that is new to the group.

    Kafka initializes the named partitions. Apus also initializes the other partitions, with start offset -1. Reason:
    the other partitions would later look newly added, and be read from offset 0.
    """
    is_more = difference.field == "Groups.Topics.Partitions" and not difference.kafka
    return is_more and bool(accepted(difference, "AlterShareGroupOffsets"))


@known(ends_run=True)
def failed_alter_of_new_group(difference: Difference) -> bool:
    """The first AlterShareGroupOffsets of a group has no partition that exists.

    Kafka creates the group in memory, and may fail to delete it. Apus creates no group. Reason: a failed request
    changes nothing.
    """
    def has_failed(step: Step, kafka: dict) -> bool:
        codes = [partition["ErrorCode"] for topic in kafka["Responses"] for partition in topic["Partitions"]]
        return all(codes) and step.fields["GroupId"] in (difference.step.fields.get("GroupId"), *difference.keys[:1])

    altered = accepted(difference, "AlterShareGroupOffsets")
    return any(has_failed(step, kafka) for step, kafka, _ in difference.run.ended if step in altered)


@known()
def share_offsets_of_no_partition(difference: Difference) -> bool:
    """DescribeShareGroupOffsets has a topic with no partitions.

    Kafka answers UNKNOWN_SERVER_ERROR for the group. Apus returns the topic with no partitions. Reason: the response
    has the shape of the request.
    """
    if difference.step.api != "DescribeShareGroupOffsets" or UNKNOWN_SERVER_ERROR not in errors(difference.responses[0]):
        return False
    return any(not topic["Partitions"] for group in difference.step.fields["Groups"] for topic in group["Topics"] or [])


@known()
def start_of_added_partition(difference: Difference) -> bool:
    """Partitions are added to a topic that a share group reads.

    Kafka applies `share.auto.offset.reset` at the first fetch. Apus starts them at offset 0. Reason: their first
    records are not skipped.
    """
    if difference.step.api != "DescribeShareGroupOffsets" or not difference.field.endswith(("StartOffset", "Lag")):
        return False
    has_grown = any(step.api == "CreatePartitions" for step in difference.run.steps)
    return has_grown and int(difference.keys[-1]) >= 2 and set(difference.kafka) == {-1}


# Streams groups


@known(ends_run=True)
def other_tasks(difference: Difference) -> bool:
    """A streams group has several members.

    Kafka assigns the tasks. Apus assigns the same tasks as evenly, possibly to other members. Reason: Kafka's choice
    depends on hashes.
    """
    if difference.step.api != "StreamsGroupDescribe" or ".TargetAssignment" not in difference.field:
        return False

    def spread(group: dict[str, typing.Any]) -> tuple[list[int], list[tuple[str, int]]]:
        """The numbers of active tasks of the members, and all these tasks."""
        targets = [member["TargetAssignment"]["ActiveTasks"] for member in group["Members"]]
        tasks = [[(one["SubtopologyId"], index) for one in target for index in one["Partitions"]] for target in targets]
        return sorted(map(len, tasks)), sorted(task for own in tasks for task in own)

    kafka, apus = (spread(response["Groups"][0]) for response in difference.responses)
    return kafka == apus


@known()
def repeated_tasks(difference: Difference) -> bool:
    """A member of a streams group reports its tasks.

    Kafka omits the unchanged assignment. Apus sends it again. Reason: the member may have missed the response that had
    it.
    """
    return (
        difference.field in ("ActiveTasks", "StandbyTasks", "WarmupTasks")
        and difference.responses[0]["ActiveTasks"] is None
        and difference.step.fields.get("ActiveTasks") is not None
    )


@known()
def revoked_tasks(difference: Difference) -> bool:
    """A request describes a member that must give up tasks.

    Kafka omits them. Apus lists them. Reason: they still run there.
    """
    if difference.step.api != "StreamsGroupDescribe" or "Assignment" not in difference.field.split("."):
        return False

    def tasks(group: dict[str, typing.Any]) -> set[tuple[str, str, str, int]]:
        lists = [(member["MemberId"], *entry) for member in group["Members"] for entry in member["Assignment"].items()]
        return {(name, role, one["SubtopologyId"], index) for name, role, own in lists for one in own for index in one["Partitions"]}

    kafka, apus = (next(one for one in side["Groups"] if one["GroupId"] == difference.keys[0]) for side in difference.responses)
    return kafka["GroupState"] != "Stable" and tasks(kafka) < tasks(apus)


@known(ends_run=True)
def rack_after_join(difference: Difference) -> bool:
    """A member of a streams group joins again without its rack.

    Kafka keeps the rack. Apus forgets it, in a new epoch. Reason: a join has all fields.
    """
    if not difference.step.api.startswith("StreamsGroup"):
        return False
    with_rack = set()
    for step in accepted(difference, "StreamsGroupHeartbeat"):
        member, epoch = step.fields["MemberId"], step.fields["MemberEpoch"]
        if epoch < 0:
            with_rack.discard(member)
        elif step.fields.get("RackId") is not None:
            with_rack.add(member)
        elif epoch == 0 and member in with_rack:
            return True
    return False


@known()
def endpoint_epoch(difference: Difference) -> bool:
    """A member of a streams group has an endpoint.

    Kafka counts changes of the tasks of such members. Apus also counts their leaving, and changes of topics. Reason:
    the other members must learn of these changes.
    """
    return difference.field == "EndpointInformationEpoch"


@known()
def endpoint_partitions(difference: Difference) -> bool:
    """An input of a subtopology has fewer partitions than it has tasks.

    Kafka may list partitions for an endpoint that the topic does not have. Apus lists the partitions that exist.
    Reason: interactive queries use this list.
    """
    # The topic `~a` has fewer partitions than the subtopologies that read it together with another one.
    return difference.field.startswith("PartitionsByUserEndpoint.ActivePartitions") and difference.keys[-1] == "~a"


@known(ends_run=True)
def endpoint_without_topics(difference: Difference) -> bool:
    """A member has an endpoint while source topics are missing or topics do not fit.

    Kafka answers UNKNOWN_SERVER_ERROR. Apus returns the status. Reason: the status names the cause.
    """
    kafka, apus = difference.responses
    has_failed = difference.step.api == "StreamsGroupHeartbeat" and kafka.get("ErrorCode") == UNKNOWN_SERVER_ERROR
    return has_failed and bool(apus.get("Status") and apus.get("PartitionsByUserEndpoint"))


@known()
def counts_of_new_group(difference: Difference) -> bool:
    """A request describes a new streams group whose internal topics exist already.

    Kafka may show 0 as their partition counts. Apus shows the counts. Reason: the group is ready and uses them.
    """
    is_count = difference.step.api == "StreamsGroupDescribe" and difference.field.endswith("Topics.Partitions")
    return is_count and difference.kafka == [0]


@known()
def counts_after_growth(difference: Difference) -> bool:
    """A request describes a streams group whose source topic has grown since its last heartbeat.

    Kafka shows the old partition counts of its internal topics. Apus shows the counts that fit now, or 0. Reason: the
    old counts no longer hold.
    """
    if difference.step.api != "StreamsGroupDescribe" or not difference.field.endswith("Topics.Partitions"):
        return False
    for step, kafka, _ in reversed(difference.run.ended):
        if step.api == "StreamsGroupHeartbeat" and kafka.get("MemberEpoch", 0) > 0:
            return False
        if step.api == "CreatePartitions":
            return True
    return False


# Topics and configs


@known(ends_run=True)
def colliding_topics(difference):
    """CreateTopics with both `a.b` and `a_b`.

    Kafka checks only against existing topics. Apus answers INVALID_TOPIC_EXCEPTION for the second. Reason: both would
    have the same metric names.
    """
    names = (
        {topic["Name"] for topic in difference.step.fields["Topics"]} if difference.step.api == "CreateTopics" else ()
    )
    return difference.apus == [INVALID_TOPIC] and len({name.replace(".", "_") for name in names}) < len(names)


@known()
def negative_leader_epoch(difference):
    """OffsetForLeaderEpoch for an epoch below -1.

    Kafka returns that epoch and the start of the log. Apus returns -1 for both, as for -1. Reason: no such epoch
    exists.
    """
    if difference.step.api != "OffsetForLeaderEpoch" or not difference.field.endswith(("LeaderEpoch", "EndOffset")):
        return False
    return any(
        partition["LeaderEpoch"] < -1 and (topic["Topic"], str(partition["Partition"])) == difference.keys
        for topic in difference.step.fields["Topics"]
        for partition in topic["Partitions"]
    )


@known()
def overflowing_cursor(difference):
    """DescribeTopicPartitions with a cursor near partition 2^31.

    Kafka returns a cursor with a negative partition. Apus continues with the next topic. Reason: that cursor would be
    invalid.
    """
    cursor = difference.responses[0].get("NextCursor")
    return difference.field.startswith("NextCursor") and cursor and cursor["PartitionIndex"] < 0


@known()
def own_configs(difference):
    """A request lists all configs of a topic.

    Kafka lists Kafka's configs. Apus also lists the configs that begin with `apus.`, `confluent.` or
    `errors.deadletterqueue.`. Reason: Apus has more features, and these are their configs.
    """
    prefixes = ("apus.", "confluent.", "errors.deadletterqueue.")
    return difference.field.endswith("Configs") and difference.keys[-1].startswith(prefixes) and not difference.kafka


@known()
def default_isolation(difference: Difference) -> bool:
    """DescribeConfigs of a group without `share.isolation.level`.

    Kafka shows `read_uncommitted`. Apus shows `read_committed`. Reason: workers do not run aborted jobs.
    """
    if difference.step.api != "DescribeConfigs" or "share.isolation.level" not in difference.keys:
        return False
    return (set(difference.kafka), set(difference.apus)) == ({"read_uncommitted"}, {"read_committed"})


@known(ends_run=True)
def padded_broker_id(difference):
    """Configs of the broker `00`.

    Kafka describes broker 0, but stores changes under `00`, where they have no effect. Apus answers INVALID_REQUEST.
    Reason: a change that succeeds takes effect.
    """
    return difference.keys[:1] == ("4 00",) and difference.apus == [INVALID_REQUEST]


@known()
def unknown_broker(difference):
    """A request changes a config of a broker that does not exist.

    Kafka answers INVALID_REQUEST, as for every broker except the one that is asked. Apus answers
    BROKER_ID_NOT_REGISTERED. Reason: every broker accepts changes for all brokers.
    """
    return (difference.kafka, difference.apus) == ([INVALID_REQUEST], [BROKER_ID_NOT_REGISTERED])
