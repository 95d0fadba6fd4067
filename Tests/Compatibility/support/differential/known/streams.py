"""Accepted differences in streams groups."""

import typing

from differential.comparison import Difference
from differential.known.rows import UNKNOWN_SERVER_ERROR, accepted, known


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
