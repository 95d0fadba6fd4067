"""Accepted differences in classic and consumer groups."""

import collections

from differential.comparison import Difference, flatten
from differential.known.rows import (
    GROUP_ID_NOT_FOUND,
    ILLEGAL_GENERATION,
    INCONSISTENT_GROUP_PROTOCOL,
    INVALID_REGULAR_EXPRESSION,
    INVALID_REQUEST,
    OFFSET_METADATA_TOO_LARGE,
    REBALANCE_IN_PROGRESS,
    UNKNOWN_MEMBER_ID,
    UNRELEASED_INSTANCE_ID,
    accepted,
    errors,
    has_repetition,
    known,
)
from differential.sequences import TOPICS, subscription

GROUP_APIS = {
    "JoinGroup",
    "SyncGroup",
    "Heartbeat",
    "LeaveGroup",
    "DescribeGroups",
    "ConsumerGroupHeartbeat",
    "ConsumerGroupDescribe",
}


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
