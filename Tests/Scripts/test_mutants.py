"""scripts/mutants.py in a small repository, with stand-ins for the compiler, the tests and the simulator."""

import shutil
import sys

import pytest
from small_repository import ROOT, Repository

SOURCE = "struct Log {\n    func next(_ offset: Int) -> Int {\n        offset + 1\n    }\n}\n"
# `broken` always fails, `gap` fails with the mutant `gap`, and `crash` ends the process with the mutant `crash`.
TESTS = f"""#!{sys.executable}
import json, os, re, sys
options = dict(zip(sys.argv, sys.argv[1:]))
events = open(options["--event-stream-output-path"], "w", buffering=1)
for name in ["first", "broken", "gap", "crash"]:
    test = f"LogTests.Offsets/{{name}}()/Offsets.swift:1:1"
    if not re.search(options["--filter"], test) or re.search(options.get("--skip", "^$"), test):
        continue
    def tell(kind, **more):
        print(json.dumps({{"payload": {{"kind": kind, "testID": test, **more}}}}), file=events)
    tell("testStarted")
    if name == os.environ["APUS_MUTANT"] == "crash":
        os._exit(4)
    if name in ("broken", os.environ["APUS_MUTANT"]):
        tell("issueRecorded", issue={{"isKnown": False}}, messages=[{{"text": "wrong offset"}}])
    tell("testEnded")
"""
# Seed 1 always fails, and seed 2 with the mutant `rare`.
SIMULATOR = f"""#!{sys.executable}
import json, os, sys
first, last = map(int, sys.argv[3].split(".."))
for seed in range(first, min(last, 3) + 1):
    fails = seed == 1 or (seed, os.environ["APUS_MUTANT"]) == (2, "rare")
    print(f"begin {{seed}}", json.dumps({{"broken": "same-prefix" if fails else None}}), sep="\\n")
"""


class MutantRepository(Repository):
    def add(self, name, header=""):
        self.write(f"Tests/Mutants/{name}.mutant", f"Bug: b\nInvariant: i\n{header}\nFile: Sources/Storage/Log/Log.swift\n"
                   "--- find\n        offset + 1\n+++ replace\n        offset + 2\n")

    def header(self, name):
        return (self.path / f"Tests/Mutants/{name}.mutant").read_text().partition("\n\n")[0].splitlines()[2:]

    def run(self, *options):
        status, lines = super().run(sys.executable, "scripts/mutants.py", *options, SWIFT="true")
        return status, "".join(f"{line}\n" for line in lines)


@pytest.fixture
def repository(tmp_path):
    repository = MutantRepository(tmp_path)
    (tmp_path / "scripts").mkdir()
    for script in ROOT.glob("scripts/mutant*.py"):
        shutil.copy(script, tmp_path / "scripts")
    repository.write("Sources/Storage/Log/Log.swift", SOURCE)
    repository.write("Tests/Storage/LogTests/Offsets.swift", "struct Offsets { func gap() {} }")
    repository.write(".build/mutants/.build/debug/apusPackageTests.xctest", TESTS)
    repository.write(".build/mutants/.build/debug/apus-simulate", SIMULATOR)
    return repository


def test_a_mutant_is_killed_by_its_test_and_is_only_in_the_copy(repository):
    repository.add("7-gap", "Killed by: LogTests.Offsets/gap()\n")
    status, output = repository.run()
    assert (status, output.splitlines()[-1]) == (0, "1 of 1 killed")
    assert (repository.path / "Sources/Storage/Log/Log.swift").read_text() == SOURCE
    assert "offset + 2" in (repository.path / ".build/mutants/Sources/Storage/Log/Log.swift").read_text()


@pytest.mark.parametrize("killer, reason", [
    ("LogTests.Offsets/first()", "the test passes"), ("LogTests.Offsets/broken()", "without a mutant: wrong offset"),
    ("LogTests.Offsets/gone()", "there is no such test"), ("simulation", "no seed fails"), ("", "it has no killer")])
def test_a_killer_must_fail_with_the_mutant_and_pass_without_it(repository, killer, reason):
    repository.add("gap", f"Killed by: {killer}\n")
    status, output = repository.run()
    assert (status, reason in output, output.splitlines()[-1]) == (1, True, "0 of 1 killed")


def test_find_records_a_failing_test_a_crashing_test_or_a_workload(repository):
    repository.add("gap", "Seed: 3\n")
    repository.add("crash", "Killed by: LogTests.Offsets/first()\n")
    repository.add("rare", "Options: --with groups\n")
    repository.add("harmless")
    status, output = repository.run("--find")
    assert (status, output.splitlines()[-1]) == (1, "3 of 4 killed")
    assert [repository.header(name) for name in ("gap", "crash", "rare", "harmless")] == [
        ["Killed by: LogTests.Offsets/gap()"], ["Killed by: LogTests.Offsets/crash()"],
        ["Killed by: simulation --with groups"], []]


@pytest.mark.parametrize("killer, source, status", [
    ("LogTests.Offsets/gap()", SOURCE, 0), ("LogTests.Offsets/gone()", SOURCE, 1), ("", SOURCE, 1),
    ("LogTests.Offsets/gap()", SOURCE.replace("+ 1", "&+ 1"), 1)])
def test_check_needs_the_changed_lines_and_the_killer(repository, killer, source, status):
    repository.add("gap", f"Killed by: {killer}\n")
    repository.write("Sources/Storage/Log/Log.swift", source)
    assert repository.run("--check")[0] == status
