"""The scripts behind `make test`, `make quick` and `make check`, in a small repository with stand-in commands."""

import json
import os
import pathlib
import shutil
import subprocess
import sys

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]
# Reading a named pipe blocks until another part writes to it, so these two end only if they run at the same time.
STAND_INS = {
    "swift": 'if [ "$1" = package ]; then cat targets.json; else echo "swift $*"; fi',
    ".local/venv/bin/python": "echo scripts passed",
    ".build/debug/apus-fuzz": "echo fuzzer passed",
    "scripts/soundness.sh": 'echo "soundness $*"',
    "scripts/compatibility.sh": "cat meeting",
    "scripts/simulate.sh": "echo clients passed >meeting; echo simulator passed at $(nice)",
}


class Repository:
    def __init__(self, path):
        self.path = path

    def write(self, name, text):
        file = self.path / name
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
        file.chmod(0o755 if text.startswith("#!") else 0o644)

    def stand_in(self, name, commands):
        self.write(name, f"#!/bin/sh\n{commands}\n")

    def run(self, *command):
        """The exit status and the lines of the output."""
        result = subprocess.run(command, cwd=self.path, env={**os.environ, "SWIFT": "./swift"}, timeout=300, text=True,
                                check=False, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        return result.returncode, result.stdout.splitlines()

    def commit(self):
        self.run("git", "add", ".")
        identity = ["-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false"]
        assert self.run("git", *identity, "commit", "--no-verify", "-m", "test")[0] == 0


@pytest.fixture
def repository(tmp_path):
    repository = Repository(tmp_path)
    for name, commands in STAND_INS.items():
        repository.stand_in(name, commands)
    for name in ("scripts/test.sh", "scripts/quick.py", "scripts/lint.py", "ruff.toml"):
        shutil.copy(ROOT / name, tmp_path / name)
    repository.write(".gitignore", "/.local/\n")
    repository.write("targets.json", json.dumps({"targets": [
        {"name": name, "type": "test" if name.endswith("Tests") else "regular",
         "dependencies": [{"byName": [dependency, None]} for dependency in dependencies]}
        for name, dependencies in [("Bytes", []), ("Log", ["Bytes"]), ("LogTool", ["Log"]), ("LogTests", ["Log"]),
                                   ("Raft", []), ("RaftTests", ["Raft", "Log"])]]}))
    repository.run("git", "init")
    repository.commit()
    os.mkfifo(tmp_path / "meeting")
    return repository


def test_the_simulator_runs_beside_the_clients_at_a_lower_priority_and_all_results_are_printed(repository):
    status, lines = repository.run("scripts/test.sh")
    assert (status, [line for line in lines[:lines.index("")] if not line.startswith("==")]) == (0, [
        "scripts passed", "swift build", "clients passed", "fuzzer passed", "swift test --disable-xctest --skip-build",
        "swift build --build-tests", "soundness ", f"simulator passed at {min(os.nice(0) + 10, 19)}"])


@pytest.mark.parametrize("script, part", [
    ("swift", "build"), ("scripts/soundness.sh", "static checks"), ("scripts/simulate.sh", "whole clusters"),
    ("scripts/compatibility.sh", "real clients"), (".build/debug/apus-fuzz", "generated requests")])
def test_a_failure_of_any_part_fails_the_run(repository, script, part):
    for name in ("scripts/compatibility.sh", "scripts/simulate.sh"):
        repository.stand_in(name, "true")
    repository.stand_in(script, "echo the reason; exit 3")
    status, lines = repository.run("scripts/test.sh")
    assert (status, "the reason" in lines) == (3, True)
    assert [line.startswith(part) for line in lines if line.endswith("failed")] == [True]


def test_a_failure_in_the_foreground_stops_the_background(repository):
    repository.stand_in("scripts/simulate.sh", "exec 9>lock; flock 9; echo >meeting; exec sleep 1000")
    repository.stand_in("scripts/compatibility.sh", "cat meeting; exit 1")
    assert repository.run("scripts/test.sh")[0] == 1
    assert repository.run("flock", "lock", "true")[0] == 0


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
