"""Turns the rounds of a run into its page of results."""

import math
import statistics
import textwrap
from collections.abc import Sequence
from typing import NamedTuple

from .catalog import Row
from .cluster import APUS, KAFKA
from .rounds import Round


def number(value: float) -> str:
    """With at least two significant digits."""
    if not 0 < value < math.inf:
        return f"{value:g}"
    return f"{value:,.{max(0, 1 - math.floor(math.log10(value)))}f}"


class Result(NamedTuple):
    row: Row
    rounds: Sequence[Round]

    def figures(self, side: str) -> list[float]:
        return [each[side][self.row.figure] for each in self.rounds if side in each]

    @property
    def ratios(self) -> list[float]:
        """Empty if the other side did not run."""
        pairs = zip(self.figures(APUS), self.figures(self.row.other), strict=False)
        return [ours / theirs if theirs > 0 else math.inf for ours, theirs in pairs]

    def is_within(self, limit: float) -> bool:
        """Whether the median ratio is at least as good as the limit."""
        ratio = statistics.median(self.ratios)
        return ratio >= limit if self.row.is_rate else ratio <= limit

    @property
    def is_kafka_ahead(self) -> bool:
        return self.row.other == KAFKA and bool(self.ratios) and not self.is_within(1)

    def value(self, side: str) -> str:
        figures = self.figures(side)
        return f"{number(statistics.median(figures))} {self.row.unit}" if figures else "-"

    def ratio(self) -> str:
        if not (ratios := self.ratios):
            return "-"
        return f"{number(statistics.median(ratios))} ({number(min(ratios))} to {number(max(ratios))})"

    def target(self) -> str:
        row = self.row
        if row.figure_target is not None:
            text = f"{row.figure_target:g} {row.unit}"
            is_met = statistics.median(self.figures(APUS)) <= row.figure_target
        elif row.ratio_target is not None and self.ratios:
            text, is_met = f"{row.ratio_target:g}", self.is_within(row.ratio_target)
        else:
            return ""
        return f"{text}, {'met' if is_met else 'missed'}"

    def cells(self) -> list[str]:
        other = self.value(self.row.other) + ("" if self.row.other == KAFKA else f", {self.row.other}")
        return [self.row.title, self.value(APUS), other, self.ratio(), self.target()]


def table(header: list[str], rows: list[list[str]]) -> str:
    def line(cells: list[str]) -> str:
        return f"| {' | '.join(cells[:len(header)])} |"

    return "\n".join([line(header), "|---" * len(header) + "|", *map(line, rows)])


def paragraph(text: str) -> str:
    return textwrap.fill(text, 120, break_on_hyphens=False)


def summary(results: Sequence[Result], cores: int) -> list[str]:
    """The section of the project's README. It also names the other rows in which Kafka is ahead."""
    shown = [each for each in results if each.row.summary and each.ratios]
    shown.sort(key=lambda each: each.row.summary or 0)
    if not shown:
        return []
    ahead = "; ".join(f'"{each.row.title}" ({each.value(KAFKA)} against {each.value(APUS)})'
                      for each in results if each.is_kafka_ahead)
    method = (f"Two clusters of three nodes take turns on {cores} cores and one disk, with three replicas, `acks=all` "
              "and default configs, so Apus flushes before it acknowledges and Kafka does not. "
              + (f"Kafka is ahead in {ahead}." if ahead else "Kafka is ahead in no row of the benchmark."))
    return ["## Summary", paragraph(method),
            table(["", APUS, KAFKA, "Ratio (spread)"], [each.cells() for each in shown])]


def page(results: Sequence[Result], origin: str, cores: int) -> str:
    parts = ["# Benchmark results", paragraph(origin), paragraph(
        "A ratio is the figure of Apus divided by that of the other side: the median of the rounds, followed by the "
        "lowest and the highest. Higher is better for MB/s, and lower for all else. A target without a unit is a "
        "ratio. [README.md](README.md) has the method."), *summary(results, cores)]
    for title, column, is_kafka in ("Against Kafka", KAFKA, True), ("Other comparisons", "Compared with", False):
        if rows := [each.cells() for each in results if (each.row.other == KAFKA) == is_kafka]:
            parts += [f"## {title}", table(["", APUS, column, "Ratio (spread)", "Target"], rows)]
    return "\n\n".join(parts) + "\n"
