"""The judge of `make soak` tells a leak from a sawtooth, and a false finding from one of a busy machine."""

import runpy
import types

import pytest
from small_repository import ROOT

verdict = types.SimpleNamespace(**runpy.run_path(ROOT / "Tests/Soak/verdict.py"))
NOISE = verdict.Allowance(10, 0.03)


def hour(value):
    return [(second, value(second)) for second in range(0, 3601, 5)]


def sawtooth(second, period=130):
    return 1000 + 500 * (second % period) / period


@pytest.mark.parametrize("value, passes", [
    (sawtooth, True),
    (lambda second: sawtooth(second, period=1100), True),
    (lambda second: min(second, 1500), True),
    (lambda second: 9000 if 3000 <= second < 3020 else 1000, True),
    (lambda second: 1000 + second / 30, False),
    (lambda second: sawtooth(second) + second / 20, False),
    (lambda second: 9000 if 1500 <= second < 1520 else 1000 + second / 30, False),
], ids=["sawtooth", "long teeth", "warm-up", "stall", "slow leak", "leak below a sawtooth", "leak after a stall"])
def test_only_a_series_that_stops_growing_passes(value, passes):
    assert verdict.compare_peaks(hour(value), NOISE).passes == passes
    assert verdict.compare_quartiles(hour(value), NOISE).passes == passes


@pytest.mark.parametrize("start", [1200, 1700, 2040])
@pytest.mark.parametrize("value, step, passes", [
    (sawtooth, 0, True),
    (sawtooth, 300, True),
    (lambda second: 1000 + second / 20, 0, False),
    (lambda second: sawtooth(second) + second / 10, 300, False),
], ids=["sawtooth", "lasting step", "leak", "leak after a lasting step"])
def test_a_long_stall_hides_a_leak_from_the_peaks_but_not_from_the_quartiles(start, value, step, passes):
    points = hour(lambda second: 9000 if start <= second < start + 360 else value(second) + step * (second > start))
    assert verdict.compare_peaks(points, NOISE).passes
    assert verdict.compare_quartiles(points, NOISE).passes == passes


def test_a_pool_may_fill_up_late_but_not_exceed_its_size():
    assert verdict.compare_with_limit(hour(lambda second: 128 if second > 3000 else 10), 128).passes
    assert not verdict.compare_with_limit(hour(lambda second: 129 if second > 3590 else 10), 128).passes


def test_a_log_may_grow_steadily_but_not_ever_faster():
    assert verdict.compare_rates(hour(lambda second: 7 * second), NOISE).passes
    assert not verdict.compare_rates(hour(lambda second: 7 * second + second ** 2 / 1000), NOISE).passes


def test_a_log_may_not_exceed_its_budget_even_steadily():
    assert verdict.compare_with_budget(hour(lambda second: 7 * second), 26_000).passes
    assert not verdict.compare_with_budget(hour(lambda second: 8 * second), 26_000).passes


def test_the_old_segments_of_a_compaction_do_not_count_against_the_budget():
    points = hour(lambda second: 7 * second * (2 if second % 60 < 20 else 1))
    assert verdict.compare_with_budget(points, 26_000) == pytest.approx((25_200, 25_200, 26_000))


def test_the_old_segments_of_a_compaction_do_not_count_as_churn():
    points = hour(lambda second: 7 * second * (2 if second % 60 < 20 else 1))
    assert verdict.compare_with_calm(points, NOISE, 1200)[:2] == pytest.approx((25_200, 25_200))


def test_a_log_that_grows_with_time_may_not_grow_faster_with_the_churn():
    assert verdict.compare_with_calm(hour(lambda second: 7 * second), NOISE, 360).passes
    assert not verdict.compare_with_calm(hour(lambda second: 7 * second + max(0, second - 360)), NOISE, 360).passes


@pytest.mark.parametrize("check, severity, value, cause, is_accepted", [
    ("probe", "critical", "3 probes in a row failed", "", True),
    ("broker", "warning", "the broker does not report", "", True),
    ("broker", "critical", "the broker is down", "", False),
    ("disk", "warning", "81 % used", "", True),
    ("disk", "critical", "the directory has failed", "", False),
    ("store", "critical", "it cannot be used", "On broker 1, it has not responded for more than 10 seconds.", True),
    ("store", "critical", "it cannot be used", "On broker 1, cannot put a key.", False),
    ("table-lag", "warning", "", "The leaders translate more slowly than records arrive.", True),
    ("table-lag", "warning", "", "It waits: broker 1 does not answer, or has no object store.", True),
    ("table-lag", "warning", "", "It waits: a partition has no leader.", False),
    ("transaction", "critical", "no coordinator knows it", "", False),
])
def test_a_busy_machine_explains_only_delays_and_a_full_volume(check, severity, value, cause, is_accepted):
    finding = {"check": check, "severity": severity, "value": value, "cause": cause}
    assert verdict.is_due_to_busy_machine(finding) == is_accepted


@pytest.mark.parametrize("check, rule, subject, cause, is_caused", [
    ("lag", "behind", "group a", "", True),
    ("lag", "level", "group b", "", False),
    ("mirror", None, "mirror m: failed", "In 'm-gone', the source has deleted the topic.", True),
    ("mirror", None, "mirror m: failed", "In 'kept', the source has deleted the topic.", False),
    ("mirror", None, "mirror m: lag", "the source answers with UNKNOWN_TOPIC_OR_PARTITION.", True),
    ("mirror", None, "mirror other: lag", "the source answers with UNKNOWN_TOPIC_OR_PARTITION.", False),
    ("mirror", None, "mirror m: lag", "the source does not answer.", False),
])
def test_the_run_explains_only_the_lags_and_the_deletions_that_it_has_made(check, rule, subject, cause, is_caused):
    finding = {"check": check, "rule": rule, "subject": subject, "cause": cause}
    assert verdict.is_caused_by_run(finding, {"behind"}, {"m-gone"}) == is_caused


@pytest.mark.parametrize("value, is_caused", [("'dlq.jobs' has 3 dead letters", True), ("it keeps 3 failed jobs", False)])
def test_the_run_explains_dead_letters_and_no_kept_jobs(value, is_caused):
    assert verdict.is_caused_by_run({"check": "given-up", "value": value}, set(), set()) == is_caused


@pytest.mark.parametrize("topics, is_caused", [("'d-notes'", True), ("'d-jobs'", False), ("'d-jobs' and 'd-notes'", False)])
def test_a_drill_explains_only_the_late_write_to_its_notes(topics, is_caused):
    value = f"{topics} written at the source after the promotion"
    finding = {"check": "mirror", "subject": "mirror d: late writes", "value": value}
    assert verdict.is_caused_by_run(finding, set(), set()) == is_caused


@pytest.mark.parametrize("full_hour", range(0, 3600, 175))
@pytest.mark.parametrize("late_rate, passes", [(0, True), (1, False)], ids=["steady", "ever faster"])
def test_a_jump_at_the_full_hour_neither_fails_a_series_nor_hides_its_growth(full_hour, late_rate, passes):
    def value(second):
        jump = full_hour if second >= full_hour else 0
        uncompacted = 5000 if second % 50 == 25 or 0 <= second - full_hour < 60 else 0
        return second + jump + uncompacted + late_rate * max(0, second - 2400)

    assert verdict.compare_rates_within_hours(hour(value), NOISE, full_hour).passes == passes


@pytest.mark.parametrize("full_hour", range(0, 3600, 175))
@pytest.mark.parametrize("leak, passes", [(0, True), (1 / 20, False)], ids=["steady", "leak"])
def test_a_run_is_long_enough_to_tell_the_step_at_the_first_full_hour_from_a_leak(full_hour, leak, passes):
    seconds = range(0, int(verdict.length_of_run(3600, full_hour)) + 1, 5)
    points = [(second, 1000 + 40 * (second >= full_hour) + leak * second) for second in seconds]
    assert (verdict.compare_peaks(points, NOISE).passes and verdict.compare_quartiles(points, NOISE).passes) == passes
