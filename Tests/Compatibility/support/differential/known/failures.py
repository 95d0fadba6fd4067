"""Accepted differences for requests that Kafka cannot handle."""

from differential.comparison import MAY_WAIT, Difference
from differential.known.rows import (
    INVALID_REQUEST,
    INVALID_TXN_STATE,
    PRODUCER_FENCED,
    REBALANCE_IN_PROGRESS,
    UNKNOWN_SERVER_ERROR,
    errors,
    has_repetition,
    known,
    only_reads,
)
from differential.planted import LAST_EPOCH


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
