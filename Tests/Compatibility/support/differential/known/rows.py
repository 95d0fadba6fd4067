"""A row of the list of accepted differences, and what the rows of several subjects need."""

import typing

from differential.comparison import Difference, key_of
from differential.side import Step

UNKNOWN_SERVER_ERROR, INVALID_TOPIC, REBALANCE_IN_PROGRESS, INVALID_REQUEST = -1, 17, 27, 42
INVALID_TXN_STATE, BROKER_ID_NOT_REGISTERED, TRANSACTION_ABORTABLE, INVALID_REGULAR_EXPRESSION = 48, 102, 120, 128
OFFSET_METADATA_TOO_LARGE, ILLEGAL_GENERATION, OUT_OF_ORDER, GROUP_ID_NOT_FOUND = 12, 22, 45, 69
OFFSET_OUT_OF_RANGE, UNKNOWN_TOPIC, UNKNOWN_TOPIC_ID, PRODUCER_FENCED = 1, 3, 100, 90
INCONSISTENT_GROUP_PROTOCOL, UNKNOWN_MEMBER_ID, UNRELEASED_INSTANCE_ID = 23, 25, 111


class Known(typing.NamedTuple):
    name: str
    matches: typing.Callable
    # Whether the sides have different states afterwards, so that the rest of the run proves nothing.
    ends_run: bool


def known(ends_run=False):
    """Turns the function that recognises a difference into a row."""
    return lambda matches: Known(matches.__name__.replace("_", "-"), matches, ends_run)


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


def accepted(difference: Difference, api: str) -> list[Step]:
    """The steps of an API for which Kafka had no error as a whole."""
    return [step for step, kafka, _ in difference.run.ended if step.api == api and kafka.get("ErrorCode") == 0]
