"""The scripts behind `make test`, `make quick` and `make check`, in a small repository with stand-in commands."""

import json
import shutil
import sys

import pytest
from small_repository import ROOT, Repository

SWIFT_TESTS = ".build/debug/apusPackageTests.xctest"
STAND_INS = {
    "swift": 'if [ "$1" = package ]; then cat targets.json; else echo "swift $*"; fi',
    SWIFT_TESTS: 'echo "$3: Test run with 20 tests passed"',
    "scripts/setup.sh": "echo installed",
    ".local/venv/bin/python": "echo scripts passed",
    "scripts/soundness.sh": 'echo "soundness $*"',
    "scripts/simulate.sh": "echo simulator passed",
    ".build/debug/generate-messages": "echo generator passed",
    ".build/debug/apus-fuzz": "echo fuzzer passed",
    "scripts/compatibility.sh": "echo clients passed",
}
PARTS = ["build", "setup", "tests of scripts", "static checks", "generated code", "Swift tests", "scenarios in virtual time",
         "whole clusters in virtual time", "generated requests", "real clients and Kafka's tools"]


@pytest.fixture
def repository(tmp_path):
    repository = Repository(tmp_path)
    for name, commands in STAND_INS.items():
        repository.stand_in(name, commands)
    for name in ("scripts/test.sh", "scripts/build.sh", "scripts/build_progress.py", "scripts/quick.py", "scripts/lint.py", "ruff.toml"):
        shutil.copy(ROOT / name, tmp_path / name)
    repository.write(".gitignore", "/.local/\n")
    repository.write("targets.json", json.dumps({"targets": [
        {"name": name, "type": "test" if name.endswith("Tests") else "regular",
         "dependencies": [{"byName": [dependency, None]} for dependency in dependencies]}
        for name, dependencies in [("Bytes", []), ("Log", ["Bytes"]), ("LogTool", ["Log"]), ("LogTests", ["Log"]),
                                   ("Raft", []), ("RaftTests", ["Raft", "Log"])]]}))
    repository.run("git", "init")
    repository.commit()
    return repository


def gate(repository, **variables):
    """The exit status of `make test`, the result of each row of its table, and its output."""
    repository.write("kafka/spec/README", "")
    status, lines = repository.run("scripts/test.sh", **({"KAFKA_HOME": "kafka"} | variables))
    rows = [line for line in lines[lines.index("") + 2:] if not line.startswith("skipped: ")]
    return status, {row[:40].strip(): row[62:] for row in rows}, lines


def test_cheap_parts_run_first(repository):
    status, results, lines = gate(repository)
    assert (status, results) == (0, dict.fromkeys(PARTS, "passed"))
    assert [line.split()[0] for line in lines[:lines.index("")] if not line.startswith("==")] == [
        "installed", "scripts", "soundness", "generator", "--skip:", "fuzzer", "clients", "--no-parallel:", "simulator"]


@pytest.mark.parametrize("script, part", [
    ("scripts/setup.sh", "setup"), (".local/venv/bin/python", "tests of scripts"), ("scripts/soundness.sh", "static checks"),
    ("scripts/simulate.sh", "whole clusters in virtual time"), (".build/debug/apus-fuzz", "generated requests"),
    (".build/debug/generate-messages", "generated code"), ("scripts/compatibility.sh", "real clients and Kafka's tools")])
def test_a_failure_fails_the_run_and_hides_no_other_part(repository, script, part):
    repository.stand_in(script, "echo the reason; exit 3")
    status, results, lines = gate(repository)
    assert (status, results, "the reason" in lines) == (1, dict.fromkeys(PARTS, "passed") | {part: "failed"}, True)


def test_the_gate_tests_its_own_clone(repository):
    repository.write("other/scripts/empty", "")
    assert gate(repository, CDPATH=str(repository.path / "other"))[0] == 0


def test_the_setup_says_why_swift_does_not_start(repository):
    shutil.copy(ROOT / "scripts/setup.sh", repository.path / "scripts")
    repository.stand_in("swift", "echo a library is missing >&2; exit 127")
    assert repository.run("scripts/setup.sh", "--build") == (1, ["setup: ./swift does not start: a library is missing"])


def test_a_failed_build_leaves_out_only_what_needs_it(repository):
    repository.stand_in("swift", "echo the reason; exit 3")
    status, results, lines = gate(repository)
    assert (status, "the reason" in lines) == (1, True)
    assert [results[part] for part in PARTS] == ["failed", *["passed"] * 3, *["not run"] * 6]


def test_an_interrupted_part_is_stopped_and_has_its_row(repository):
    repository.stand_in("scripts/simulate.sh", "echo so far; touch begun; sleep 20; echo went on >&5")
    repository.stand_in("scripts/compatibility.sh", "until [ -e begun ]; do sleep 0.1; done; kill $(cat pid); sleep 20; echo went on")
    status, lines = repository.run("sh", "-c", "echo $$ >pid; exec scripts/test.sh 5>&1")
    assert status != 0
    assert ("so far" in lines, "went on" in lines) == (True, False)
    assert [line[:40].strip() for line in lines if line.endswith("interrupted")] == ["simulations", "real clients and Kafka's tools"]


def test_a_failure_counts_also_if_the_table_cannot_be_written(repository):
    repository.stand_in("scripts/compatibility.sh", 'rm "${SKIPPED_LOG%/*}/table"; mkdir "${SKIPPED_LOG%/*}/table"; exit 3')
    assert repository.run("scripts/test.sh")[0] == 1


@pytest.mark.parametrize("option, part", [("--skip", "Swift tests"), ("--no-parallel", "scenarios in virtual time")])
@pytest.mark.parametrize("result", ["echo Test run with 0 tests passed", "echo Test run with 2 tests failed; exit 1"])
def test_the_swift_tests_must_run_and_pass(repository, option, part, result):
    repository.stand_in(SWIFT_TESTS, f"if [ $3 = {option} ]; then {result}; else echo Test run with 20 tests passed; fi")
    assert gate(repository)[:2] == (1, dict.fromkeys(PARTS, "passed") | {part: "failed"})


def test_swift_tests_that_hang_are_named(repository):
    repository.write("output", """◇ Test run started.
◇ Test "twin" started.
◇ Test "twin" started.
◇ Test wrong() started.
◇ Test "table" started.
◇ Test case passing 1 argument row → 1 to "table" started.
✔ Test "table" with 1 test case passed after 0.1 seconds.
✔ Test "twin" passed after 0.1 seconds.
✘ Test wrong() failed after 0.1 seconds with 1 issue.
""")
    repository.stand_in(SWIFT_TESTS, "if [ $3 = --skip ]; then cat output; exit 124; else echo Test run with 20 tests passed; fi")
    assert [line for line in gate(repository)[2] if line.startswith("did not finish")] == ['did not finish: "twin"']


def test_the_last_lines_say_what_was_skipped(repository):
    repository.stand_in("scripts/compatibility.sh", 'echo "skipped: 3 client tests" >>"$SKIPPED_LOG"')
    status, _, lines = gate(repository, KAFKA_HOME="")
    assert (status, lines[-2:]) == (0, [
        "skipped: the Swift tests with Apache Kafka need KAFKA_HOME; see scripts/kafka/README.md", "skipped: 3 client tests"])


def test_a_missing_kafka_is_a_failure_in_ci(repository):
    status, results, _ = gate(repository, KAFKA_HOME="", CI="true")
    assert (status, results.pop("tools").split(":")[0], results) == (1, "failed", dict.fromkeys(PARTS, "passed"))


@pytest.mark.parametrize("path, command", [
    ("Sources/Log/Segment.swift", r"test --disable-xctest --filter ^(LogTests)\."),
    ("Sources/Bytes/Slice.swift", r"test --disable-xctest --filter ^(LogTests)\."),
    ("Tests/RaftTests/Vote Tests.swift", r"test --disable-xctest --filter ^(RaftTests)\."),
    ("Sources/LogTool/main.swift", "build --build-tests"), ("Sources/Log/README.md", None)])
def test_quick_tests_what_is_uncommitted_or_else_the_last_commit(repository, path, command):
    repository.write(path, "")
    expected = [f"soundness --changed {path}", *([f"swift {command}"] if command else [])]
    for _ in range(2):
        status, lines = repository.run("scripts/quick.py")
        assert (status, lines[:-1]) == (0, expected)
        if repository.run("git", "status", "--short")[1]:
            repository.commit()


def test_quick_fails_with_a_static_check(repository):
    repository.stand_in("scripts/soundness.sh", "exit 1")
    assert repository.run("scripts/quick.py") == (1, ["quick: failed; unit tests: none"])


def test_lint_checks_new_scripts_and_skips_exempt_ones(repository):
    repository.stand_in(".local/venv/bin/python", f'exec "{sys.executable}" "$@"')
    old = [name for name in [*STAND_INS, "scripts/lint.py", "scripts/quick.py"] if not name.startswith(".local")]
    untyped, unused, unquoted = "def twice(value):\n    return 2 * value\n", "import os\n", "#!/bin/sh\nls $1\n"
    for name, text in [("old.py", unused + untyped), ("old.sh", unquoted), ("Tests/test_untyped.py", untyped)]:
        repository.write(name, text)
    repository.write("scripts/lint-exempt.txt", "\n".join([*old, "old.py", "old.sh"]))
    assert repository.run("scripts/lint.py")[0] == 0
    for name, text in [("untyped.py", untyped), ("Tests/test_unused.py", unused), ("unquoted", unquoted)]:
        repository.write(name, text)
        status, lines = repository.run("scripts/lint.py")
        assert (status, name in "".join(lines)) == (1, True)
        (repository.path / name).unlink()
