"""The differences that docs/reference/differences.md lists. Each function recognises one, and has the name of its row."""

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
    if not has_repetition(difference.step.fields) or difference.field == "Connection":
        return False
    kafka, apus = (set(map(repr, values)) for values in (difference.kafka, difference.apus))
    return kafka == apus or apus < kafka and only_reads(difference.step)


@known(ends_run=True)
def repeated_transaction(difference):
    lists = [[one["TransactionalId"] for one in step.fields.get("Transactions", [])] for step in difference.run.steps]
    return any(len(set(names)) < len(names) for names in lists)


@known()
def topic_without_partitions(difference):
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
    return difference.field.endswith("LogStartOffset") and difference.apus == [-1] and errors(difference.responses[1])


@known()
def time_of_retried_produce(difference):
    return difference.field.endswith("LogAppendTimeMs") and difference.apus == [-1]


@known(ends_run=True)
def sequence_after_refusal(difference):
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
    is_verification = (difference.step.api, difference.step.version) == ("AddPartitionsToTxn", 4)
    if not is_verification or not difference.field.endswith("ErrorCode"):
        return False
    return (set(difference.kafka), set(difference.apus)) == ({TRANSACTION_ABORTABLE}, {INVALID_TXN_STATE})


@known()
def one_invalid_entry(difference):
    kafka, apus = difference.responses
    entries = {"DescribeConfigs": "Results", "Metadata": "Topics"}.get(difference.step.api)
    return entries and {entry["ErrorCode"] for entry in kafka.get(entries, [])} == {INVALID_REQUEST} <= errors(apus)


@known()
def topic_names_and_ids(difference):
    topics = difference.step.fields.get("Topics") or []
    has_ids = difference.step.api == "Metadata" and any(topic.get("TopicId", "none") != "none" for topic in topics)
    has_more = set(map(repr, difference.kafka)) <= set(map(repr, difference.apus))
    return has_ids and difference.field.startswith("Topics") and has_more


# Requests that Kafka cannot handle


@known()
def topic_without_name_and_id(difference: Difference) -> bool:
    step, kafka = difference.step, difference.responses[0]
    if step.api != "Metadata" or not ("Connection" in kafka or UNKNOWN_SERVER_ERROR in errors(kafka)):
        return False
    return any(topic["Name"] is None and topic.get("TopicId", "none") == "none" for topic in step.fields["Topics"] or [])


@known()
def replaced_request(difference):
    return difference.kafka == ["silent"] and difference.responses[1].get("ErrorCode") == REBALANCE_IN_PROGRESS


def kafka_has_failed(difference):
    kafka, apus = difference.responses
    if "Connection" in kafka and difference.step.api in MAY_WAIT:
        return False
    return ("Connection" in kafka or UNKNOWN_SERVER_ERROR in errors(kafka)) and errors(apus) - {UNKNOWN_SERVER_ERROR}


@known()
def internal_error_of_query(difference):
    return only_reads(difference.step) and kafka_has_failed(difference)


@known(ends_run=True)
def internal_error_of_change(difference):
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
    return commit_errors(difference) == (INVALID_TXN_STATE, 0)


@known()
def empty_abort(difference):
    step = difference.step
    if step.api != "EndTxn" or step.version >= 5 or step.fields.get("Committed"):
        return False
    earlier = [one.api for one, kafka, _ in difference.run.ended
               if one.api in ("InitProducerId", "EndTxn") and kafka.get("ErrorCode") == 0
               and one.fields.get("TransactionalId") == step.fields["TransactionalId"]]
    return earlier[-1:] != ["EndTxn"] and difference.kafka + difference.apus == [INVALID_TXN_STATE, 0]


@known()
def commit_after_abort(difference):
    return commit_errors(difference) == (INVALID_TXN_STATE, PRODUCER_FENCED)


# Fetches

BOUNDS = ("HighWatermark", "LastStableOffset", "LogStartOffset")


def fetched_partitions(response):
    return [partition for topic in response.get("Responses", []) for partition in topic["Partitions"]]


def batch_bytes(partitions):
    return sum(batch["Contents"][0] + LENGTH_END for one in partitions for batch in one["Records"]["Batches"])


@known()
def front_of_last_batch(difference):
    return difference.field.endswith("TrailingBytes") and difference.apus == [0]


@known()
def offsets_when_out_of_range(difference):
    if difference.step.api != "Fetch" or not difference.field.endswith(BOUNDS) or difference.kafka != [-1]:
        return False
    values = flatten(difference.responses[1], (), (), collections.defaultdict(list))
    return values[("Responses", "Partitions", "ErrorCode"), difference.keys] == [OFFSET_OUT_OF_RANGE]


@known(ends_run=True)
def session_with_long_name(difference):
    fields = difference.step.fields
    return fields.get("SessionEpoch", -1) != -1 and any(len(topic.get("Topic", "")) > 249 for topic in fields["Topics"])


@known(ends_run=True)
def session_with_unknown_partition(difference: Difference) -> bool:
    is_ended = difference.field == "SessionId" and difference.apus == [0]
    return is_ended and bool(errors(difference.responses[1]) & {UNKNOWN_TOPIC, UNKNOWN_TOPIC_ID})


@known(ends_run=True)
def deleted_while_waiting(difference):
    has_waited = difference.step != difference.run.steps[-1] and difference.kafka == ["silent"]
    return has_waited and OFFSET_OUT_OF_RANGE in errors(difference.responses[1])


@known(ends_run=True)
def wait_at_new_segment(difference):
    if difference.step.api != "Fetch" or difference.apus != ["silent"]:
        return False
    partitions, fields = fetched_partitions(difference.responses[0]), difference.step.fields
    end = "LastStableOffset" if fields["IsolationLevel"] else "HighWatermark"
    has_all = any(batch["Offsets"][1] + 1 == one[end] for one in partitions for batch in one["Records"]["Batches"])
    return has_all and not errors(partitions) and batch_bytes(partitions) < min(fields["MaxBytes"], fields["MinBytes"])


@known(ends_run=True)
def woken_by_first_partition(difference):
    last = difference.run.steps[-1]
    count = sum(len(topic["PartitionData"]) for topic in last.fields.get("TopicData", []))
    is_woken = difference.step.api == "Fetch" and difference.field != "Connection"
    return is_woken and (count > 1 or last.api in END_TRANSACTIONS)


@known()
def time_of_deleted_record(difference):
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
    step = difference.step
    if step.api != "Fetch" or difference.kafka != ["silent"]:
        return False
    partitions = fetched_partitions(difference.responses[1])
    return len(partitions) > 1 and batch_bytes(partitions) >= min(step.fields["MaxBytes"], step.fields["MinBytes"])


# Groups


@known(ends_run=True)
def next_leader(difference):
    has_left = any(step.api in ("LeaveGroup", "ConsumerGroupHeartbeat") for step in difference.run.steps)
    return difference.field == "Leader" and has_left and "" not in difference.kafka + difference.apus


@known(ends_run=True)
def other_assignment(difference):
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
    if not difference.field.endswith("Assignment.TopicPartitions") or difference.apus:
        return False
    values = flatten(difference.responses[0], (), (), collections.defaultdict(list))
    return not values[(*difference.field.split("."), "Partitions"), difference.keys]


@known(ends_run=True)
def changed_identity(difference):
    identities = {}
    for step in difference.run.steps:
        if (step.api == "JoinGroup" or step.fields.get("MemberEpoch") == 0) and step.fields["MemberId"]:
            instance = step.fields.get("InstanceId", step.fields.get("GroupInstanceId"))
            kinds = identities.setdefault(step.fields["MemberId"], set())
            kinds.add((step.api, instance if step.api != "JoinGroup" else None))
    return difference.step.api in GROUP_APIS and any(len(kinds) > 1 for kinds in identities.values())


@known(ends_run=True)
def generation_of_conversion(difference):
    step = difference.step
    if step.api != "JoinGroup" or difference.field != "GenerationId" or difference.kafka != [0]:
        return False
    instance = step.fields.get("GroupInstanceId")
    return instance and any(earlier.fields.get("InstanceId") == instance for earlier in difference.run.steps)


@known(ends_run=True)
def failed_conversion(difference):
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
    has_failed = any(OFFSET_METADATA_TOO_LARGE in errors(kafka) for _, kafka, _ in difference.run.ended)
    is_missing = difference.apus in ([GROUP_ID_NOT_FOUND], [ILLEGAL_GENERATION], ["Dead"])
    return has_failed and (is_missing or difference.step.api == "ListGroups" and not difference.apus)


@known(ends_run=True)
def repeated_protocol(difference):
    joins = [step for step in difference.run.steps if step.api == "JoinGroup"]
    return difference.step.api in GROUP_APIS and any(has_repetition(step.fields) for step in joins)


@known()
def invalid_expression_first(difference):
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
    is_assignment = difference.field == "Groups.Members.MemberAssignment"
    states = {group["GroupState"] for group in difference.responses[1].get("Groups", []) if is_assignment and group["GroupId"] == difference.keys[0]}
    return is_assignment and not any(difference.apus) and bool(states) and "Stable" not in states


@known()
def epoch_of_empty_group(difference: Difference) -> bool:
    return is_later_epoch(difference) and difference.field == "Groups.AssignmentEpoch" and any(
        group["GroupId"] == difference.keys[0] and not group["Members"] for group in difference.responses[1]["Groups"])


@known(ends_run=True)
def epoch_of_conversion(difference: Difference) -> bool:
    is_join = difference.run.steps[-1].fields.get("MemberEpoch") == 0
    before = [apus["Groups"][0]["GroupState"] for step, _, apus in difference.run.ended
              if step.api == "DescribeGroups" and step.number < difference.step.number and apus.get("Groups")
              and apus["Groups"][0]["GroupId"] in difference.keys[:1]]
    return is_later_epoch(difference) and is_join and bool(before) and before[-1] not in ("Dead", "Empty")


@known(ends_run=True)
def target_at_classic_heartbeat(difference: Difference) -> bool:
    if not has_both_protocols(difference) or not any(step.api == "Heartbeat" for step in difference.run.steps):
        return False
    return is_later_epoch(difference) or difference.step.api == "Heartbeat" and difference.kafka + difference.apus == [0, REBALANCE_IN_PROGRESS]


@known(ends_run=True)
def changed_preference(difference: Difference) -> bool:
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
    if difference.step.api != "CreateAcls" or difference.kafka + difference.apus != [0, INVALID_REQUEST]:
        return False
    return any(creation["PermissionType"] == DENY and not creation["Host"] for creation in difference.step.fields["Creations"])


@known()
def overtaken_member(difference: Difference) -> bool:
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
    group = difference.step.fields.get("GroupId") or difference.keys[:1] and difference.keys[0]
    heartbeats = [step.fields for step in accepted(difference, "ShareGroupHeartbeat")]
    return is_share_assignment(difference) and len({one["MemberId"] for one in heartbeats if one["GroupId"] == group}) > 1


@known()
def share_assignment_again(difference: Difference) -> bool:
    kafka, _ = difference.responses
    if not is_share_assignment(difference) or difference.step.api != "ShareGroupHeartbeat":
        return False
    return kafka["Assignment"] is None and difference.step.fields["MemberEpoch"] < kafka["MemberEpoch"]


@known(ends_run=True)
def share_offset_out_of_range(difference: Difference) -> bool:
    return difference.step.api == "AlterShareGroupOffsets" and difference.apus.count(OFFSET_OUT_OF_RANGE) > 0


@known()
def epoch_after_last_member(difference: Difference) -> bool:
    if difference.step.api not in ("ShareGroupDescribe", "StreamsGroupDescribe"):
        return False
    empty = {group["GroupId"] for group in difference.responses[0]["Groups"] if group["GroupState"] == "Empty"}
    return difference.field == "Groups.AssignmentEpoch" and difference.keys[0] in empty and difference.apus > difference.kafka


@known(ends_run=True)
def epoch_of_altered_offsets(difference: Difference) -> bool:
    if not difference.step.api.startswith("ShareGroup") or not difference.field.endswith("Epoch"):
        return False
    return bool(accepted(difference, "AlterShareGroupOffsets")) and difference.apus > difference.kafka


@known(ends_run=True)
def partitions_beside_altered(difference: Difference) -> bool:
    is_more = difference.field == "Groups.Topics.Partitions" and not difference.kafka
    return is_more and bool(accepted(difference, "AlterShareGroupOffsets"))


@known(ends_run=True)
def failed_alter_of_new_group(difference: Difference) -> bool:
    def has_failed(step: Step, kafka: dict) -> bool:
        codes = [partition["ErrorCode"] for topic in kafka["Responses"] for partition in topic["Partitions"]]
        return all(codes) and step.fields["GroupId"] in (difference.step.fields.get("GroupId"), *difference.keys[:1])

    altered = accepted(difference, "AlterShareGroupOffsets")
    return any(has_failed(step, kafka) for step, kafka, _ in difference.run.ended if step in altered)


@known()
def share_offsets_of_no_partition(difference: Difference) -> bool:
    if difference.step.api != "DescribeShareGroupOffsets" or UNKNOWN_SERVER_ERROR not in errors(difference.responses[0]):
        return False
    return any(not topic["Partitions"] for group in difference.step.fields["Groups"] for topic in group["Topics"] or [])


@known()
def start_of_added_partition(difference: Difference) -> bool:
    if difference.step.api != "DescribeShareGroupOffsets" or not difference.field.endswith(("StartOffset", "Lag")):
        return False
    has_grown = any(step.api == "CreatePartitions" for step in difference.run.steps)
    return has_grown and int(difference.keys[-1]) >= 2 and set(difference.kafka) == {-1}


# Streams groups


@known(ends_run=True)
def other_tasks(difference: Difference) -> bool:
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
    return (
        difference.field in ("ActiveTasks", "StandbyTasks", "WarmupTasks")
        and difference.responses[0]["ActiveTasks"] is None
        and difference.step.fields.get("ActiveTasks") is not None
    )


@known()
def revoked_tasks(difference: Difference) -> bool:
    if difference.step.api != "StreamsGroupDescribe" or "Assignment" not in difference.field.split("."):
        return False

    def tasks(group: dict[str, typing.Any]) -> set[tuple[str, str, str, int]]:
        lists = [(member["MemberId"], *entry) for member in group["Members"] for entry in member["Assignment"].items()]
        return {(name, role, one["SubtopologyId"], index) for name, role, own in lists for one in own for index in one["Partitions"]}

    kafka, apus = (next(one for one in side["Groups"] if one["GroupId"] == difference.keys[0]) for side in difference.responses)
    return kafka["GroupState"] != "Stable" and tasks(kafka) < tasks(apus)


@known(ends_run=True)
def rack_after_join(difference: Difference) -> bool:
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
    return difference.field == "EndpointInformationEpoch"


@known()
def endpoint_partitions(difference: Difference) -> bool:
    """The topic `~a` has fewer partitions than the subtopologies that read it together with another one."""
    return difference.field.startswith("PartitionsByUserEndpoint.ActivePartitions") and difference.keys[-1] == "~a"


@known(ends_run=True)
def endpoint_without_topics(difference: Difference) -> bool:
    kafka, apus = difference.responses
    has_failed = difference.step.api == "StreamsGroupHeartbeat" and kafka.get("ErrorCode") == UNKNOWN_SERVER_ERROR
    return has_failed and bool(apus.get("Status") and apus.get("PartitionsByUserEndpoint"))


@known()
def counts_of_new_group(difference: Difference) -> bool:
    is_count = difference.step.api == "StreamsGroupDescribe" and difference.field.endswith("Topics.Partitions")
    return is_count and difference.kafka == [0]


@known()
def counts_after_growth(difference: Difference) -> bool:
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
    names = (
        {topic["Name"] for topic in difference.step.fields["Topics"]} if difference.step.api == "CreateTopics" else ()
    )
    return difference.apus == [INVALID_TOPIC] and len({name.replace(".", "_") for name in names}) < len(names)


@known()
def negative_leader_epoch(difference):
    if difference.step.api != "OffsetForLeaderEpoch" or not difference.field.endswith(("LeaderEpoch", "EndOffset")):
        return False
    return any(
        partition["LeaderEpoch"] < -1 and (topic["Topic"], str(partition["Partition"])) == difference.keys
        for topic in difference.step.fields["Topics"]
        for partition in topic["Partitions"]
    )


@known()
def overflowing_cursor(difference):
    cursor = difference.responses[0].get("NextCursor")
    return difference.field.startswith("NextCursor") and cursor and cursor["PartitionIndex"] < 0


@known()
def own_configs(difference):
    prefixes = ("apus.", "confluent.", "errors.deadletterqueue.")
    return difference.field.endswith("Configs") and difference.keys[-1].startswith(prefixes) and not difference.kafka


@known()
def default_isolation(difference: Difference) -> bool:
    if difference.step.api != "DescribeConfigs" or "share.isolation.level" not in difference.keys:
        return False
    return (set(difference.kafka), set(difference.apus)) == ({"read_uncommitted"}, {"read_committed"})


@known(ends_run=True)
def padded_broker_id(difference):
    return difference.keys[:1] == ("4 00",) and difference.apus == [INVALID_REQUEST]


@known()
def unknown_broker(difference):
    return (difference.kafka, difference.apus) == ([INVALID_REQUEST], [BROKER_ID_NOT_REGISTERED])
