"""The benchmark compares only what is comparable, and a run replaces only the sections that it has measured."""

import contextlib
import itertools
import signal
import socket
import sys
from xml.etree import ElementTree

import pytest
from small_repository import ROOT

sys.path.insert(0, str(ROOT / "Benchmarks"))
import bench
from harness import chart, loops, page, silence, wire
from harness.figures import Backlog, Figure, p99, slowdown
from harness.plan import Plan
from harness.sections import SECTIONS

PLAN = Plan("quick")


def run(origin, ours):
    return page.Run(PLAN, ours, {}, origin, "Kafka", "a directory")


@pytest.mark.parametrize(("ours", "kafka", "cells"), [
    (1, 4, ["1 ms", "4 ms", "0.25", "yes"]),
    (3, 4, ["3 ms", "4 ms", "0.75", "no"]),
    (8, 4, ["8 ms", "4 ms", "2.00, Kafka is ahead", "no"]),
    (1, 0, ["1 ms", "0 ms", "Kafka is ahead", "no"]),
    (1, None, ["1 ms", "-", "-", "ratio unknown"]),
    (1, Backlog(900), ["1 ms", "900 ms (backlog)", "-", "ratio unknown"]),
    (Backlog(1), 4, ["1 ms (backlog)", "4 ms", "Kafka is ahead", "no"])])
def test_a_row_has_a_ratio_only_if_both_sustain_the_rate(ours, kafka, cells):
    row = Figure("key", "p99", "ms", 0, None, 0.5).row(PLAN, ours, kafka)
    assert row == ["p99", *cells[:3], "ratio <= 0.5", cells[3]]


def test_a_growing_queue_is_a_backlog_and_a_stall_is_not():
    stall, queue = p99([2.0] * 90 + [3000.0] * 10), p99([30.0 * index for index in range(100)])
    values = [stall, queue, slowdown(stall, 2), slowdown(queue, 2)]
    assert [type(value) for value in values] == [float, Backlog, float, Backlog]


def test_each_measurement_is_in_one_section():
    names = [name for section in SECTIONS for name in section.measurements]
    assert sorted(names) == sorted(name for step in bench.STEPS for name in step)


def test_each_row_has_a_name_of_its_own():
    names = [figure.name.format(p=PLAN) for section in SECTIONS for figure in section.figures]
    assert len(set(names)) == len(names)


def test_a_run_replaces_only_the_sections_that_it_has_measured_whole(tmp_path):
    path = tmp_path / "results.md"
    figures = {"start": 1, "growth-lost": 0, "cold-read": 1}
    page.update(path, run("First", figures), {"start", "idle-cpu", "idle-memory", "growth"})
    page.update(path, run("Second", figures), {"start", "growth", "cold-read"})
    assert [(title, text.splitlines()[-1]) for title, text in page.sections_of(path.read_text()).items()] == [
        ("Start and idle cluster", "First."), ("Reading old records", "Second."), ("Growing a cluster", "Second.")]


def test_a_measurement_is_published_at_once_and_a_failure_spares_the_others(monkeypatch):
    def only_apus(cluster, *_):
        return {"apus": {}}[cluster]

    monkeypatch.setattr(bench, "warmed", lambda make, *_, **__: contextlib.nullcontext(make()))
    monkeypatch.setitem(bench.SERIES, bench.names_of(bench.shared.SERIES), [({"latency"}, only_apus), ({"gzip"}, lambda *_: {})])
    for name in ("measure", "clear", "os.sync", "signal.signal", "signal.setitimer"):
        monkeypatch.setattr(f"bench.{name}", lambda *_: None)
    wanted, published = {"start", "latency", "gzip", "growth"}, []
    pending = {"apus": set(wanted), "kafka": wanted - {"growth"}}
    bench.measure_all({"apus": (lambda: "apus", {}), "kafka": (lambda: "kafka", {})}, PLAN, pending,
                      lambda: published.append(wanted.difference(*pending.values())))
    assert published == [set(), *[{"start"}] * 3, {"start", "gzip"}, {"start", "gzip", "growth"}]
    assert pending == {"apus": set(), "kafka": {"latency"}}


@pytest.mark.parametrize("is_swallowed", [False, True])
@pytest.mark.parametrize("wanted", [{"start", "growth"}, {"latency", "gzip"}])
def test_a_signal_ends_the_run_although_a_client_hides_its_exception(monkeypatch, wanted, is_swallowed):
    def client(*_):
        with contextlib.suppress(KeyboardInterrupt):
            bench.interrupt(signal.SIGTERM, None)
        if not is_swallowed:
            raise SystemError
        return {}

    monkeypatch.setattr(bench, "interruptions", [])
    monkeypatch.setattr(bench, "measure", client)
    monkeypatch.setattr(bench, "warmed", lambda *_, **__: contextlib.nullcontext())
    monkeypatch.setitem(bench.SERIES, bench.names_of(bench.shared.SERIES), [({"latency"}, client), ({"gzip"}, client)])
    for name in ("clear", "os.sync", "signal.signal", "signal.setitimer"):
        monkeypatch.setattr(f"bench.{name}", lambda *_: None)
    pending = {"apus": set(wanted)}
    with pytest.raises(KeyboardInterrupt):
        bench.measure_all({"apus": (None, {})}, PLAN, pending, lambda: None)
    assert (bench.interruptions, pending) == ([signal.SIGTERM], {"apus": wanted})


def test_the_published_page_survives_a_run_that_measured_nothing(tmp_path):
    published, path = (ROOT / "Benchmarks/results.md").read_text(), tmp_path / "results.md"
    path.write_text(published)
    page.update(path, run("Failed", {}), set())
    assert path.read_text() == published
    assert set(page.sections_of(published)) <= {section.title for section in SECTIONS}


def test_the_chart_draws_a_backlog_as_a_hollow_point():
    found = {"latency-1": 10, "median-1": 1, "latency-80": Backlog(1000), "median-80": 600}
    colour = chart.COLOURS["Apus"]
    dots = ElementTree.fromstring(chart.svg({"Apus": found, "Kafka": {}})).findall(f"{{*}}circle[@stroke='{colour}']")
    assert [(int(dot.get("cx")), dot.get("fill")) for dot in dots] == [(chart.LEFT, colour), (chart.RIGHT, "white")] * 2


@pytest.mark.parametrize(("samples", "longest"), [
    ({0: 1, 5: 2, 10: 3, 15: None}, 10), ({0: 1, 5: None, 10: 2}, 0), ({0: 1, 80: 1}, 80), ({0: 1, 80: 2, 85: 2}, 5)])
def test_a_gap_between_samples_counts_only_within_one_sleep(samples, longest):
    sleeps = loops.Sleeps()
    for milliseconds, number in samples.items():
        sleeps.add(milliseconds / 1000, number)
    assert round(sleeps.longest * 1000) == longest


@pytest.mark.parametrize(("state", "function", "number"), [
    ("D", "folio_wait_bit_common", 7), ("S", "futex_wait", 7), ("S", "ep_poll", None), ("R", "0", None)])
def test_a_loop_is_blocked_by_a_disk_or_a_lock(tmp_path, state, function, number):
    (tmp_path / "stat").write_text(f"12 (data-0) {state} 1 12")
    (tmp_path / "wchan").write_text(function)
    (tmp_path / "status").write_text("Name:\tdata-0\nvoluntary_ctxt_switches:\t7\nnonvoluntary_ctxt_switches:\t9\n")
    assert loops.sleep_number(tmp_path) == number


def test_responses_that_arrive_together_are_all_counted():
    with (socket.create_server(("127.0.0.1", 0)) as server, wire.Connections([server.getsockname()]) as connections,
          server.accept()[0] as broker):
        for sent, responses in [(b"\0\0\0\1a\0\0\0\1b\0\0\0\2c", [b"a", b"b"]), (b"d", [b"cd"])]:
            broker.sendall(sent)
            assert [response for _, response in connections.responses(30)] == responses


@pytest.mark.parametrize(("name", "figures"), [
    ("silent", {"silent-zone": 2, "silent-lost": 12}), ("grey", {"grey-peers": 2, "grey-lost": 6}),
    ("stock-clients", {"stock-producer": 2, "stock-consumer": 3})])
def test_a_hang_has_the_median_pause_and_all_lost_records(monkeypatch, name, figures):
    results = itertools.cycle(
        {"recoveries": [{"seconds": [0, pause]}], "expectations": [{"name": "lost", "actual": 1}],
         "clients": [{"longestPause": pause + index} for index in range(3)]} for pause in (9, 2, 1))
    monkeypatch.setattr(silence, "run", lambda *_, **__: next(results))
    assert figures.items() <= silence.MEASUREMENTS[name](lambda: None, "kafka", Plan("short"), print).items()
