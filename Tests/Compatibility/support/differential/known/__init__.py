"""The accepted differences between the responses of Kafka and Apus.

Each subject has a file, in which a function with `@known` recognises one difference. Its docstring has the case, what
Kafka and Apus do, and the reason.

The comparison leaves out three requests. Kafka never answers AddPartitionsToTxn 4 or 5 without transactions, or Produce
with null records; Apus answers both. Kafka takes many seconds for DescribeShareGroupOffsets of a partition that the
topic does not have; Apus returns the start offset -1 at once.
"""

from differential.known import failures, fetches, groups, shapes, shares, streams, topics
from differential.known.rows import Known

# A difference gets the first row that matches, so the order counts.
SUBJECTS = [shapes, failures, fetches, groups, shares, streams, topics]
KNOWN = [row for subject in SUBJECTS for row in vars(subject).values() if isinstance(row, Known)]


def judge(differences):
    """The differences of one step that are not listed, and the rows for the others."""
    rows = [next((row for row in KNOWN if row.matches(difference)), None) for difference in differences]
    listed = {row for row in rows if row}
    if any(row.ends_run for row in listed):
        return [], listed
    return [difference for difference, row in zip(differences, rows) if not row], listed
