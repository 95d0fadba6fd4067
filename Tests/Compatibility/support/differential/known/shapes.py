"""Accepted differences in the shape of responses."""

from differential.comparison import key_of
from differential.known.rows import (
    INVALID_REQUEST,
    INVALID_TXN_STATE,
    OUT_OF_ORDER,
    TRANSACTION_ABORTABLE,
    errors,
    has_repetition,
    known,
    only_reads,
)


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
