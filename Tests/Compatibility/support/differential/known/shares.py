"""Accepted differences in share groups."""

from differential.comparison import Difference
from differential.known.rows import OFFSET_OUT_OF_RANGE, UNKNOWN_SERVER_ERROR, accepted, errors, known
from differential.side import Step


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
