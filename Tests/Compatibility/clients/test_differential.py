"""Random sequences of requests get the same responses from Kafka and Apus, except as differential/known lists.

Skipped where Kafka is absent. DIFFERENTIAL_SEEDS=1..100 runs other seeds. A failure prints the fewest steps that it
found to cause the difference, and the commands that run the seed and these steps again.
"""

import ast
import os
import pathlib
import re
import types

import pytest
from cluster import KAFKA
from differential.comparison import differences, new_run
from differential.data_path import GENERATORS
from differential.known import KNOWN, judge
from differential.planted import GROUP, PRODUCERS
from differential.sequences import THEMES, Sequence
from differential.shares import ShareSequence
from differential.side import Step, running
from differential.streams import StreamsSequence
from tools import needs_kafka

RUNNER = "scripts/compatibility.sh"
STEP_COUNT = 80
# How long a JoinGroup, SyncGroup or Fetch takes at most if it does not wait, on a busy machine.
PATIENT_QUIET = 0.5


@pytest.fixture(scope="module")
def sides(apus, tmp_path_factory):
    with (
        running(KAFKA, tmp_path_factory.mktemp("kafka")) as kafka,
        running(apus, tmp_path_factory.mktemp("apus")) as own,
    ):
        yield kafka, own


def seeds():
    first, _, last = os.environ.get("DIFFERENTIAL_SEEDS", "1..12").partition("..")
    return range(int(first), int(last or first) + 1)


def play(sides, steps, learn=lambda *_: None, **options):
    """Takes steps until the first difference that is not listed. Returns the steps taken and the differences."""
    with new_run(sides, **options) as run:
        for step in steps:
            ended = run.take(step)
            for request, response, _ in ended:
                learn(request, response)
            unlisted, listed = judge([found for entry in ended for found in differences(*entry, run)])
            if unlisted or any(row.ends_run for row in listed):
                return run.steps, unlisted
        return run.steps, []


def shortened(sides, steps, found, **options):
    """Leaves out steps as long as the same field differs."""
    wanted = found[0].step.api, found[0].field
    size = len(steps) // 2
    while size:
        for end in range(len(steps) - 1, 0, -size):
            taken, again = play(sides, steps[: max(0, end - size)] + steps[end:], **options)
            if wanted in {(difference.step.api, difference.field) for difference in again}:
                steps, found = taken, again
        size //= 2
    return steps, found


@pytest.mark.long
@needs_kafka
@pytest.mark.parametrize("theme", THEMES)
def test_random_requests(sides, theme, tmp_path):
    kafka, apus = sides
    versions = {
        key: [one for one in served if one in apus.versions.get(key, ())] for key, served in kafka.versions.items()
    }
    for seed in seeds():
        sequence = (GENERATORS | {"share": ShareSequence, "streams": StreamsSequence}).get(theme, Sequence)(theme, seed, versions)
        options = {"is_planted": theme == "counters"}
        steps, found = play(sides, (sequence.next() for _ in range(STEP_COUNT)), sequence.learn, **options)
        # Kafka does some work after it responds. A difference that comes from timing does not occur twice more.
        for _ in range(2):
            if found:
                steps, found = play(sides, steps, quiet=PATIENT_QUIET, **options)
        if not found:
            continue
        steps, found = shortened(sides, steps, found, **options)
        listing = "".join(f"{tuple(step)}\n" for step in steps)
        (tmp_path / "steps").write_text(listing)
        pytest.fail(
            "\n".join(
                [
                    f"seed {seed} of {theme}:",
                    *map(str, found[:20]),
                    "",
                    listing,
                    f"these steps: DIFFERENTIAL_STEPS={tmp_path / 'steps'} {RUNNER} -k test_saved_steps",
                    f"the seed:    DIFFERENTIAL_SEEDS={seed} {RUNNER} -k 'test_random_requests and {theme}'",
                ]
            ),
            pytrace=False,
        )


@pytest.mark.long
@needs_kafka
@pytest.mark.skipif("DIFFERENTIAL_STEPS" not in os.environ, reason="DIFFERENTIAL_STEPS names no file with steps")
def test_saved_steps(sides):
    lines = pathlib.Path(os.environ["DIFFERENTIAL_STEPS"]).read_text().splitlines()
    is_planted = any(name in line for line in lines for name in [GROUP, *PRODUCERS])
    steps = [Step(*ast.literal_eval(line)) for line in lines]
    _, found = play(sides, steps, quiet=PATIENT_QUIET, is_planted=is_planted)
    assert not found, "\n".join(map(str, found))


def test_only_the_start_of_a_partition_that_was_added_is_accepted():
    def is_accepted(kafka, apus, partition=3, error=0, validates=False):
        def fetched(fields):
            partitions = [{"PartitionIndex": partition, "CommittedOffset": 0, "Metadata": ""} | (fields or {})]
            return {"Topics": [] if fields is None else [{"Name": "~b", "Partitions": partitions}]}

        ended = [(Step(1, "CreateTopics", 7, {"Topics": [{"Name": "~b", "NumPartitions": 3}]}), {"Topics": [{"Name": "~b", "ErrorCode": 0}]}, {}),
                 (Step(2, "CreatePartitions", 3, {"Topics": [{"Name": "~b", "Count": 4}], "ValidateOnly": validates}),
                  {"Results": [{"Name": "~b", "ErrorCode": error}]}, {})]
        run = types.SimpleNamespace(ended=ended, steps=[step for step, _, _ in ended])
        [row] = [row for row in KNOWN if row.name == "offset-of-added-partition"]
        return any(map(row.matches, differences(Step(3, "OffsetFetch", 7, {}), fetched(kafka), fetched(apus), run)))

    assert is_accepted({"CommittedOffset": -1}, {}) and is_accepted(None, {})
    assert not any([is_accepted({"CommittedOffset": 5}, {}), is_accepted({"Metadata": "m"}, {}), is_accepted(None, {"CommittedOffset": 1}),
                    is_accepted(None, {}, partition=2), is_accepted(None, {}, error=37), is_accepted(None, {}, validates=True)])


def test_every_accepted_difference_states_both_behaviours_and_its_reason():
    explanation = re.compile(r"\n\s+Kafka\s.+\.\s+Apus\s.+\.\s+Reason:\s+\w", re.DOTALL)
    assert [row.name for row in KNOWN if not explanation.search(row.matches.__doc__ or "")] == []
