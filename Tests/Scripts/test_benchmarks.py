"""The benchmark lets its sides take turns, reports their ratios, and survives a measurement that fails."""

import contextlib
import itertools
import signal
import socket
import struct
import subprocess
import sys
from types import SimpleNamespace
from unittest import mock

import pytest
from small_repository import ROOT

sys.path.insert(0, str(ROOT / "Benchmarks"))
import bench
from harness import catalog, groups, loads, nodes, records, report, rounds, topics, wire
from harness.catalog import Measurement, Row
from harness.cluster import APUS, HOST, KAFKA, Cluster

ROWS = [row for measurement in catalog.MEASUREMENTS for row in measurement.rows]


def result(row, ours, theirs):
    return report.Result(row, [{APUS: {row.figure: one}} | ({row.other: {row.figure: other}} if theirs else {})
                               for one, other in itertools.zip_longest(ours, theirs)])


@pytest.fixture
def session(monkeypatch, tmp_path):
    monkeypatch.setattr(rounds.os, "sync", lambda: None)
    monkeypatch.setattr(bench, "interruptions", [])
    return rounds.Session({}, tmp_path, iter([]), is_quick=True)


def test_there_are_at_most_60_rows_and_eight_of_them_are_the_summary():
    assert len({row.title for row in ROWS}) == len(ROWS) <= 60
    assert sorted(row.summary for row in ROWS if row.summary and row.other == KAFKA) == list(range(1, 9))


@pytest.mark.parametrize(("row", "ours", "theirs", "cells", "is_kafka_ahead"), [
    # The ratio of the medians would be 0.5.
    (Row("t", "f", "s", ratio_target=0.3), [1, 2, 9], [4, 8, 3], ["2.0 s", "4.0 s", "0.25 (0.25 to 3.0)", "0.3, met"], False),
    (Row("t", "f", "s", ratio_target=0.3), [8], [4], ["8.0 s", "4.0 s", "2.0 (2.0 to 2.0)", "0.3, missed"], True),
    (Row("t", "f", "MB/s", ratio_target=2.5), [30], [10], ["30 MB/s", "10 MB/s", "3.0 (3.0 to 3.0)", "2.5, met"], False),
    (Row("t", "f", "MB/s", ratio_target=2.5), [10], [20], ["10 MB/s", "20 MB/s", "0.50 (0.50 to 0.50)", "2.5, missed"], True),
    (Row("t", "f", "µs", figure_target=50), [60], [1200], ["60 µs", "1,200 µs", "0.050 (0.050 to 0.050)", "50 µs, missed"], False),
    (Row("t", "f", "s", "Avro"), [2], [1], ["2.0 s", "1.0 s, Avro", "2.0 (2.0 to 2.0)", ""], False),
    (Row("t", "f", "s"), [2], [0], ["2.0 s", "0 s", "inf (inf to inf)", ""], True),
    (Row("t", "f", "s", ratio_target=0.3), [2], [], ["2.0 s", "-", "-", ""], False)])
def test_a_row_is_the_median_of_its_ratios(row, ours, theirs, cells, is_kafka_ahead):
    found = result(row, ours, theirs)
    assert (found.cells(), found.is_kafka_ahead) == (["t", *cells], is_kafka_ahead)


def test_the_summary_names_a_row_outside_of_its_table_in_which_kafka_is_ahead():
    shown, other = result(Row("shown", "f", "s", summary=1), [1], [2]), result(Row("other", "f", "s"), [3], [2])
    assert "Kafka is ahead in no row" in " ".join(report.summary([shown], 2)[1].split())
    _, method, table = report.summary([shown, other], 2)
    assert 'Kafka is ahead in "other" (2.0 s against 3.0 s).' in " ".join(method.split())
    assert table.splitlines()[2:] == ["| shown | 1.0 s | 2.0 s | 0.50 (0.50 to 0.50) |"]


def test_the_sides_take_turns_in_alternating_order_and_settle_before_each(session, monkeypatch):
    events = []
    monkeypatch.setattr(session, "settle", lambda: events.append("."))
    sides = {name: lambda name=name: events.append(name) or {"turn": len(events) // 2} for name in "AK"}
    found = list(session.take_turns(sides, 3))
    assert "".join(events) == ".A.K.K.A.A.K"
    assert [(each["A"]["turn"], each["K"]["turn"]) for each in found] == [(1, 2), (4, 3), (5, 6)]


def test_kafka_warms_up_until_its_compiler_is_quiet(session):
    shares, used, turns = iter([0.5, 0.2, 0.01, 0]), [], []

    class Compiling:
        name = KAFKA
        compiler_seconds, total_seconds = staticmethod(lambda: sum(used)), staticmethod(lambda: len(used))

    session.clusters.append(Compiling())
    session.warm_up({APUS: lambda: turns.append(APUS), KAFKA: lambda: used.append(next(shares))}, 3600)
    assert (turns, used) == ([APUS], [0.5, 0.2, 0.01])


def test_measurements_share_their_stage_until_one_fails(session):
    stages, failed = [], []

    def measurement(name, turn):
        return Measurement(name, stage, lambda _: {APUS: turn}, [Row(name, "f", "s")])

    def stage(_):
        stages.append(list(failed))

    measurements = [measurement("a", dict), measurement("b", lambda: 1 / 0), measurement("c", dict), measurement("d", dict)]
    assert [each.row.title for each in bench.measure_all(session, measurements, failed)] == ["a", "c", "d"]
    assert (failed, stages) == (["b"], [[], ["b"]])


@pytest.mark.parametrize("is_dropped", [False, True])
def test_a_signal_ends_the_run_although_a_client_hides_its_exception(session, is_dropped):
    def turn():
        with contextlib.suppress(KeyboardInterrupt):
            bench.interrupt(signal.SIGTERM, None)
        if not is_dropped:
            raise SystemError
        return {}

    with pytest.raises(KeyboardInterrupt):
        next(bench.measure_all(session, [Measurement("a", None, lambda _: {APUS: turn}, [Row("a", "f", "s")])], []))


@pytest.mark.parametrize("options", [["--only", "headline"], ["--quick"], ["--no-kafka"]])
def test_only_a_whole_run_is_written(monkeypatch, tmp_path, capsys, options):
    (tmp_path / "libs").mkdir()
    (tmp_path / "libs/kafka-tools-4.3.1.jar").touch()
    monkeypatch.setenv("KAFKA_HOME", str(tmp_path))
    whole = ["--apus", sys.executable, "--output", str(tmp_path / "results.md")]
    assert bench.parse(whole).measurements == catalog.MEASUREMENTS
    with pytest.raises(SystemExit):
        bench.parse(whole + options)
    assert "--output takes a whole run" in capsys.readouterr().err


def test_a_pause_is_that_of_one_partition():
    assert nodes.longest_pause([(0, 1, 0), (1, 2, 0), (1, 4, 0), (1, 5, 0), (0, 6, 0), (2, 20, 0)]) == 5


def test_a_consumer_counts_the_bytes_that_it_drops_and_finds_an_error():
    def response(error):
        partitions = [struct.pack(">ih32x", index, error) + wire.sized(bytes(size)) for index, size in [(3, 5000), (7, 0)]]
        return wire.sized(bytes(14) + wire.array([wire.text("t") + wire.array(partitions)]))

    with (socket.create_server((HOST, 0)) as server, wire.Connection(server.getsockname()[1]) as connection,
          server.accept()[0] as broker):
        broker.sendall(response(0) + response(6))
        scratch = memoryview(bytearray(1000))
        assert connection.receive_fetched("t", scratch) == {3: 5000, 7: 0}
        with pytest.raises(wire.RequestError, match="code 6"):
            connection.receive_fetched("t", scratch)


def test_a_node_that_has_ended_fails_the_round(session, tmp_path):
    cluster = Cluster(APUS, tmp_path, tmp_path, itertools.count())
    session.clusters.append(cluster)

    def turn():
        cluster.processes[1] = subprocess.Popen(["false"])
        cluster.processes[1].wait()
        return {}

    with pytest.raises(RuntimeError, match="node 1 of Apus has ended with the status 1"):
        next(session.take_turns({APUS: turn}, 1))


def test_the_time_of_a_write_includes_a_follower_that_catches_up(monkeypatch):
    answers = [[], [], [1]]
    meter = SimpleNamespace(seconds=lambda: 3 - len(answers), cpu_seconds=lambda: 0)
    monkeypatch.setattr(records, "Meter", lambda _: meter)
    monkeypatch.setattr(topics, "temporary", lambda *_: contextlib.nullcontext(topics.Topic("t", [1], {}, None)))
    monkeypatch.setattr(topics, "leaders", lambda *_: answers.pop(0))
    monkeypatch.setattr(loads, "produce", lambda *_: 6 * records.MB)
    assert records.write_once(mock.Mock(), wire.random_batch(1), 1000, 1)["rate"] == 2


def test_a_copy_is_awaited_by_its_end_offsets(monkeypatch):
    answers = {1: [(9, 7)], 2: [(0, 0), (9, 5), (9, 7)]}

    def connect(port, _):
        partitions = [struct.pack(">ihqqi", index, 0, -1, end, 0) for index, end in enumerate(answers[port].pop(0))]
        response = bytes(4) + wire.array([wire.text("t") + wire.array(partitions)])
        return contextlib.nullcontext(SimpleNamespace(ask=lambda _: response))

    monkeypatch.setattr(wire, "Connection", connect)
    loads.await_copy(*(topics.Topic("t", [port, port], {}, None) for port in (1, 2)))
    assert answers == {1: [], 2: []}


def test_a_share_consumer_that_gets_an_error_fails_the_measurement(session, monkeypatch):
    message = SimpleNamespace(error=lambda: "refused")
    monkeypatch.setattr(groups, "ShareConsumer", lambda _: mock.Mock(poll=lambda _: [message]))
    monkeypatch.setattr(topics, "temporary", lambda *_: contextlib.nullcontext(topics.Topic("t", [1], {0: 1}, None)))
    session.clusters.append(mock.MagicMock(client={}))
    with pytest.raises(RuntimeError, match="failed: refused"), session.cleanup:
        groups.queue(session)
