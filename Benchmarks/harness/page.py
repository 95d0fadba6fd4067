"""The page `results.md`. A run replaces the sections that it has measured, and leaves the others as they are."""

import re
import textwrap
from dataclasses import dataclass
from pathlib import Path

from . import chart, figures
from .plan import Plan
from .sections import SECTIONS, Section

INTRODUCTION = """\
# Benchmark results

Each section comes from one run, which it names. The clusters run one after the other, on the same cores as their
clients, with three nodes, replication factor 3 and `acks=all`. CPU is the user and system time of all nodes, and memory
is the resident memory of the largest node. [README.md](README.md) has the method of each row and its limits.

- **Ratio** is the figure of Apus divided by that of Kafka. Below 1, Apus is ahead.
- **x** marks a figure that is itself a comparison, which its row names. 1 x means no difference.
- **Good value** is the target for Apus, and **Met** says whether this run has reached it.
- **backlog** marks a latency at a rate that the cluster did not sustain. Such a row has no ratio.
- A dash for Kafka means that it was not measured."""


def paragraph(text: str) -> str:
    return textwrap.fill(text, 120, break_long_words=False, break_on_hyphens=False)


@dataclass
class Run:
    plan: Plan
    ours: dict[str, float]
    kafka: dict[str, float]
    #: The commit, the command, the machine, and the programs other than Kafka.
    origin: str
    kafka_release: str
    store: str

    def rows(self, section: Section) -> list[list[str]]:
        return [figure.row(self.plan, self.ours[figure.key], self.kafka.get(figure.key))
                for figure in section.figures if figure.key in self.ours]

    def text(self, section: Section) -> str:
        is_compared = any(figure.key in self.kafka for figure in section.figures)
        origin = f"{self.origin}, {self.kafka_release}." if is_compared else f"{self.origin}."
        setup = section.setup.format(store=self.store, p=self.plan)
        return "\n\n".join([f"## {section.title}", paragraph(setup), figures.table(self.rows(section)), paragraph(origin)])


def sections_of(page: str) -> dict[str, str]:
    """The text of each section by its title."""
    return {match[1]: match[0].rstrip() for match in re.finditer(r"^## ([^\n]*).*?(?=^## |\Z)", page, re.MULTILINE | re.DOTALL)}


def update(path: Path, run: Run, measured: set[str]) -> None:
    """Replaces each section whose measurements are all in `measured`. The chart goes into a file beside the page."""
    texts = sections_of(path.read_text()) if path.exists() else {}
    for section in SECTIONS:
        if not section.measurements <= measured:
            continue
        texts[section.title] = run.text(section)
        if "latency" in section.measurements:
            image = path.with_name(f"{path.stem}-latency.svg")
            image.write_text(chart.svg({"Apus": run.ours, "Kafka": run.kafka}))
            texts[section.title] += f"\n\n![The median and the p99 of the latency at each rate]({image.name})"
    known = [texts.pop(section.title) for section in SECTIONS if section.title in texts]
    # The page is replaced whole, because a load may have filled the disk.
    draft = path.with_name(f"{path.name}.new")
    draft.write_text("\n\n".join([INTRODUCTION, *known, *texts.values()]) + "\n")
    draft.replace(path)
