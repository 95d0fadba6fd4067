"""Accepted differences in topics, configs and ACLs."""

from differential.comparison import Difference
from differential.known.rows import BROKER_ID_NOT_REGISTERED, INVALID_REQUEST, INVALID_TOPIC, known

DENY = 2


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


@known(ends_run=True)
def denial_without_address(difference: Difference) -> bool:
    """CreateAcls with a denial whose host is a name, or empty.

    Kafka stores it. Apus answers INVALID_REQUEST. Reason: it would deny nothing.
    """
    if difference.step.api != "CreateAcls" or difference.kafka + difference.apus != [0, INVALID_REQUEST]:
        return False
    return any(creation["PermissionType"] == DENY and not creation["Host"] for creation in difference.step.fields["Creations"])
