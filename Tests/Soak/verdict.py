"""Judges the samples and the findings of a soak run. All functions are pure."""

import itertools
import math
import statistics
from typing import NamedTuple


class Allowance(NamedTuple):
    """The noise of a series: an amount, or a share of its earlier figure if that is more."""

    amount: float
    share: float = 0

    def above(self, figure):
        return figure + max(self.amount, self.share * figure)


class Comparison(NamedTuple):
    before: float
    after: float
    limit: float

    @property
    def passes(self):
        return self.after <= self.limit


def third(points, index):
    """The points in one third of the time. A point is a time and a value, and the first time is 0."""
    length = points[-1][0] / 3
    return [point for point in points if index * length <= point[0] <= (index + 1) * length]


def length_of_run(seconds, full_hour):
    """At least `seconds`, and so long that the middle third has five minutes after the first full hour, if the run meets it.

    A node then writes the whole hour's usage at once, and its allocator may keep these pages for the next time.
    """
    is_met = 1800 <= seconds and full_hour < seconds
    return max(seconds, 1.5 * (full_hour + 300)) if is_met else seconds


def peak(points):
    """The value that only one point in 20 exceeds, so that a short stall of the machine does not count."""
    return statistics.quantiles([value for _, value in points], n=20, method="inclusive")[-1]


def lower_quartile(points):
    """The value that three points in four exceed. Even a long stall hardly raises it."""
    return statistics.quantiles([value for _, value in points], n=4, method="inclusive")[0]


def troughs(points):
    """The lowest point in each tenth of the points. This leaves out the segments that a compaction has just replaced."""
    count = max(1, len(points) // 10)
    parts = (points[start:start + count] for start in range(0, len(points) - count + 1, count))
    return [min(part, key=lambda point: point[1]) for part in parts]


def rate(points):
    """The growth in an hour, by the line that fits the points best."""
    return 3600 * statistics.linear_regression(*zip(*points, strict=True)).slope


def rate_within_hours(points, full_hour):
    """The growth in an hour, without the jump at each full hour: one slope fits the troughs of all hours.

    The time `full_hour` is any full hour of the clock. The minute after each is left out, because compaction has yet
    to remove the rewritten totals.
    """
    lowest = troughs([point for point in points if (point[0] - full_hour) % 3600 >= 60])
    centered = []
    for _, hour in itertools.groupby(lowest, key=lambda point: (point[0] - full_hour) // 3600):
        times, values = zip(*hour, strict=True)
        mean_time, mean_value = statistics.fmean(times), statistics.fmean(values)
        centered += [(time - mean_time, value - mean_value) for time, value in zip(times, values, strict=True)]
    return rate(centered)


def compare_peaks(points, allowance):
    """For a series that must stop growing: the last third against the middle one."""
    before = peak(third(points, 1))
    return Comparison(before, peak(third(points, 2)), allowance.above(before))


def compare_quartiles(points, allowance):
    """Finds the growth that `compare_peaks` misses if a long stall has raised the peak of the middle third.

    A stall can also leave a lasting step, as in memory. So there is a limit only if the series still rises by more than
    its noise within the last third.
    """
    last = third(points, 2)
    before = lower_quartile(third(points, 1))
    limit = allowance.above(before)
    rise = rate(last) * (last[-1][0] - last[0][0]) / 3600
    return Comparison(before, lower_quartile(last), limit if rise > limit - before else math.inf)


def compare_with_limit(points, limit):
    """For a series that may grow at any time up to a fixed limit."""
    return Comparison(peak(third(points, 1)), max(value for _, value in third(points, 2)), limit)


def compare_rates(points, allowance):
    """For a series that may grow, but not ever faster: the last third against the middle one."""
    before = rate(third(points, 1))
    return Comparison(before, rate(third(points, 2)), allowance.above(before))


def compare_rates_within_hours(points, allowance, full_hour):
    """Like `compare_rates`, for a compacted log that jumps at each full hour."""
    before = rate_within_hours(third(points, 1), full_hour)
    return Comparison(before, rate_within_hours(third(points, 2), full_hour), allowance.above(before))


def compare_with_budget(points, budget):
    """For a compacted log that may grow by `budget` in an hour."""
    return Comparison(rate(troughs(third(points, 1))), rate(troughs(third(points, 2))), budget)


def compare_with_calm(points, allowance, calm):
    """For a series that may grow, but not because of the churn: the last third against the first `calm` seconds."""
    before = rate(troughs([point for point in points if point[0] <= calm]))
    return Comparison(before, rate(troughs(third(points, 2))), allowance.above(before))


def is_caused_by_run(finding, breached_rules, deleted_topics):
    """Whether a finding is about a tenant's lag, rejected jobs, a topic that was deleted at the source, or a drill's stray record."""
    if finding["check"] == "given-up":
        return "dead letter" in finding["value"]
    if finding["check"] != "mirror":
        return finding["rule"] in breached_rules
    mirror, _, kind = finding["subject"].removeprefix("mirror ").partition(": ")
    if kind == "late writes":
        return finding["value"].startswith(f"'{mirror}-notes' written")
    if kind == "lag":
        has_lost_topics = any(topic.startswith(f"{mirror}-") for topic in deleted_topics)
        return has_lost_topics and "UNKNOWN_TOPIC_OR_PARTITION" in finding["cause"]
    return any(f"'{topic}', the source has deleted the topic" in finding["cause"] for topic in deleted_topics)


def is_due_to_busy_machine(finding):
    """Whether other programs can cause a finding, as chaos/README.md lists them under "Findings"."""
    check, value = finding["check"], finding["value"]
    if check in ("broker", "partitions", "isr"):
        return finding["severity"] == "warning"
    if check == "disk":
        return "has failed" not in value and "was full" not in value
    if check == "store":
        return finding["severity"] == "warning" or "has not responded" in finding["cause"]
    if check == "table-lag":
        return any(delay in finding["cause"] for delay in ("more slowly", "does not answer", "the coordinator"))
    return check in ("probe", "failover", "quorum", "inspection", "event-loops")
