"""Random fetches and acknowledgements of two share sessions get the same records and errors from Kafka and from Apus."""

import contextlib
import random
import time
import uuid

import pytest
from cluster import wait_until
from messages import Connection
from share_groups import ACCEPT, REJECT, RELEASE, RENEW, Session
from tools import needs_kafka
from wire import Wire, batch

pytestmark = [needs_kafka, pytest.mark.long]


def prepare(port, name):
    """Creates a topic, and a group that begins at its offset 0. Returns the id of the topic."""
    with Connection(port) as connection:
        created = connection.ask("CreateTopics", 7, Topics=[{"Name": name, "NumPartitions": 1, "ReplicationFactor": 1}], timeoutMs=30_000)
        # Kafka has no pauses, and refuses the config.
        connection.ask("IncrementalAlterConfigs", 1, Resources=[{"ResourceType": 32, "ResourceName": name, "Configs": [
            {"Name": "apus.share.retry.backoff.ms", "ConfigOperation": 0, "Value": "0"}]}])
        starts = [{"TopicName": name, "Partitions": [{"PartitionIndex": 0, "StartOffset": 0}]}]

        def is_initialized():
            response = connection.ask("AlterShareGroupOffsets", 0, GroupId=name, Topics=starts)
            return response["ErrorCode"] == 0 and response["Responses"][0]["Partitions"][0]["ErrorCode"] == 0
        wait_until(is_initialized, 60, "the group has its start offset", 0.2)
        return created["Topics"][0]["TopicId"]


def acknowledgements(chance, held, end):
    """Mostly some of the held offsets; sometimes a range that is malformed or that the member does not hold."""
    if not held or chance.random() < 0.15:
        first = chance.randrange(end + 1)
        return chance.choice([[(first, first, [ACCEPT])], [(first + 1, first, [ACCEPT])], [(first, first, [9])],
                              [(first, first + 2, [ACCEPT, ACCEPT])], [(first, first + 1, [ACCEPT])] * 2])
    # From its third failure on, a record comes with fewer others, and each broker has its own number.
    return [(offset, offset, [chance.choice([ACCEPT, ACCEPT, REJECT, RENEW, *[RELEASE] * (held[offset] < 3)])])
            for offset in sorted(chance.sample(sorted(held), chance.randint(1, len(held))))]


def play(port, seed):
    chance, name, transcript = random.Random(seed), f"q-{uuid.uuid4().hex[:12]}", []
    topic_id, end, available = prepare(port, name), 0, 0
    with contextlib.ExitStack() as stack:
        wire, sessions = stack.enter_context(Wire(port)), {Session(port, name, topic_id, member): {} for member in "ab"}
        for session in sessions:
            stack.enter_context(session.connection)
            session.fetch(1, True, 1000)
        for _ in range(80):
            (session, held), step = chance.choice(list(sessions.items())), chance.random()
            if step < 0.2:
                count = chance.randint(1, 6)
                wire.produce(name, batch([b"x"] * count, timestamp=int(time.time() * 1000)))
                end, available = end + count, available + count
            elif step < 0.55:
                # An exact count, or one that takes everything. The batches of a redelivery may differ.
                count, is_exact = chance.choice([(1, True), (3, True), (500, True), (500, False)])
                errors, acquired = session.fetch(count, is_exact, 10_000 if available else 20)
                held |= acquired
                available -= len(acquired)
                transcript.append(("fetch", count, errors, acquired))
            else:
                ranges, skew = acknowledgements(chance, held, end), chance.random() < 0.05
                errors, _ = session.ask("ShareAcknowledge", ranges, skew, IsRenewAck=any(RENEW in each[2] for each in ranges))
                for offset, _, [kind] in [] if errors else ranges:
                    if kind != RENEW and held.pop(offset, None):
                        available += kind == RELEASE
                # For an offset that was never acquired, Kafka's code depends on the batches that it still has in memory.
                errors = (121,) if errors == (42,) and ranges == [(ranges[0][0], ranges[0][0], [ACCEPT])] else errors
                transcript.append(("acknowledge", ranges, errors))
    return transcript


@pytest.mark.parametrize("seed", range(1, 9))
def test_random_sessions(sides, seed):
    kafka, apus = (play(side.port, seed) for side in sides)
    same = next((index for index, pair in enumerate(zip(kafka, apus, strict=True)) if pair[0] != pair[1]), len(kafka))
    assert apus[same:same + 1] == kafka[same:same + 1], kafka[:same]
    assert any(2 in step[3].values() for step in kafka if step[0] == "fetch")
