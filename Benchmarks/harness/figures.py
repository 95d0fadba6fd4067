"""A row of the results, and how it is judged against its target."""

from dataclasses import dataclass

#: A cluster in which most records wait longer does not sustain their rate. A single stall does not move the median.
SUSTAINED_MEDIAN_MS = 500


class Backlog(float):
    """A latency at a rate that was not sustained. It grows with the length of the run, so it is never compared."""


def p99(taken: list[float], is_sustained: bool = True) -> float:
    """The p99 of sorted milliseconds. It is a `Backlog` if the caller or the median says so."""
    value = taken[int(len(taken) * 0.99)]
    return value if is_sustained and taken[len(taken) // 2] <= SUSTAINED_MEDIAN_MS else Backlog(value)


def slowdown(busy: float, calm: float) -> float:
    """The quotient of two latencies, which is a `Backlog` if either of them is."""
    return Backlog(busy / calm) if Backlog in (type(busy), type(calm)) else busy / calm


@dataclass
class Figure:
    key: str
    #: May name the loads of the plan, as `{p.cold}`.
    name: str
    unit: str
    digits: int
    #: None if only the ratio to Kafka's result has a target.
    most: float | None
    #: The maximum ratio to Kafka's result; None if there is no such target.
    share: float | None = None
    #: Whether a result equal to the target meets it.
    inclusive: bool = True
    #: The minimum, for a result that is better when it is higher.
    least: float | None = None

    def bar(self):
        if self.least is not None:
            return f">= {self.least:g} {self.unit}".rstrip()
        sign = "<=" if self.inclusive else "<"
        bars = [] if self.most is None else [f"{sign} {self.most:g} {self.unit}".rstrip()]
        return " and ".join(bars + ([] if self.share is None else [f"ratio {sign} {round(self.share, 2):g}"]))

    def is_met(self, ours, kafka):
        if self.least is not None:
            return ours >= self.least
        met = self.most is None or (ours <= self.most if self.inclusive else ours < self.most)
        if self.share is not None and kafka is not None:
            met = met and (ours <= self.share * kafka if self.inclusive else ours < self.share * kafka)
        return met

    def shown(self, value):
        if value is None:
            return "-"
        return f"{value:.{self.digits}f} {self.unit}".rstrip() + (" (backlog)" if isinstance(value, Backlog) else "")

    def verdict(self, ours, kafka):
        if not self.bar():
            return "-"
        if isinstance(kafka, Backlog):
            kafka = None
        if isinstance(ours, Backlog) or not self.is_met(ours, kafka):
            return "no"
        return "ratio unknown" if self.share is not None and kafka is None else "yes"

    def row(self, plan, ours, kafka):
        compared = ratio(ours, kafka) if self.least is None else "-"
        good = self.bar() or ("ratio < 1" if compared != "-" else "near 1 x" if self.unit == "x" else "-")
        return [self.name.format(p=plan), self.shown(ours), self.shown(kafka), compared, good, self.verdict(ours, kafka)]


def ratio(ours, kafka):
    """For a result that is better when it is lower."""
    if kafka is None or isinstance(kafka, Backlog):
        return "-"
    if isinstance(ours, Backlog) or ours > kafka == 0:
        return "Kafka is ahead"
    if kafka == 0:
        return "-"
    quotient = ours / kafka
    return "< 0.01" if 0 < quotient < 0.01 else f"{quotient:.2f}" + (", Kafka is ahead" if quotient > 1 else "")


def table(rows):
    """The rows as Markdown, without the columns that are empty."""
    titles = ["Figure", "Apus", "Kafka", "Ratio", "Good value", "Met"]
    columns = [column for column in zip(titles, *rows) if set(column[1:]) != {"-"}]
    lines = [f"| {' | '.join(row)} |" for row in zip(*columns)]
    return "\n".join([lines[0], "|---" * len(columns) + "|", *lines[1:]])
