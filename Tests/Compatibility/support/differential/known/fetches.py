"""Accepted differences in fetches and lookups of offsets."""

import collections

from differential.batches import LENGTH_END
from differential.comparison import END_TRANSACTIONS, Difference, flatten
from differential.known.rows import OFFSET_OUT_OF_RANGE, UNKNOWN_TOPIC, UNKNOWN_TOPIC_ID, errors, known

MAX_TIMESTAMP = -3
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
