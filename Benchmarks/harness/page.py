"""The page `results.md`: the table of one run, and how it was measured."""

import textwrap

from . import figures
from .plan import Plan


def text(command: str, setting: str, store: str, plan: Plan, ours: dict[str, float], kafka: dict[str, float]) -> str:
    """`setting` names the machine and the programs."""
    method = (
        f"All figures come from one run of `{command}` on {setting}. The clusters run one after the other, on the same "
        "cores as their clients. Each has three combined nodes, replication factor 3, `min.insync.replicas=2`, and "
        f"otherwise default configs. The object store is {store}. CPU is the user and system time of all nodes, and memory "
        "is the resident memory of the largest one. A dash for Kafka means that it was not measured, or that this failed. "
        "[README.md](README.md) has the method of each row and its limits.")
    paragraph = textwrap.fill(method, 120, break_long_words=False, break_on_hyphens=False)
    return f"# Benchmark results\n\n{paragraph}\n\n{figures.table(plan, ours, kafka, with_targets=False)}\n"
