"""`scripts/build.sh` shows how far a first build is, with a stand-in for the package manager."""

import json
import re
import shutil

import pytest
from small_repository import ROOT, Repository

PLAN = ".build/x86_64-unknown-linux-gnu/debug/description.json"
# The bytes of the sources and the optimization.
TARGETS = {"Core": (100, ["-Onone", "-O"]), "Broker": (500, ["-Onone"]), "apus": (100, ["-Onone"]), "Tests": (9000, ["-Onone"])}
BUILD = """echo Building for debugging...
until [ -s output ]; do sleep 0.01; done
for target in Core Broker apus; do
    touch $target.o
    echo "[7/9] Compiling $target"
    # The next target must not be there before this one has been reported.
    until [ $(grep -c . output) -gt ${lines:=1} ]; do sleep 0.01; done
    lines=$((lines + 1))
done
echo a warning; exit 3"""


@pytest.fixture
def repository(tmp_path):
    repository = Repository(tmp_path)
    (tmp_path / "scripts").mkdir()
    for name in ("scripts/build.sh", "scripts/build_progress.py"):
        shutil.copy(ROOT / name, tmp_path / name)
    repository.stand_in("swift", BUILD)
    for name, (size, _) in TARGETS.items():
        repository.write(f"{name}.swift", "x" * size)
    repository.write(PLAN, json.dumps({"targetDependencyMap": {"apus": ["Broker", "Core", "CSystem"]}, "swiftCommands": {
        name: {"moduleName": name, "sources": [f"{name}.swift"], "objects": [f"{name}.o"], "otherArguments": flags}
        for name, (_, flags) in TARGETS.items()}}))
    return repository


def build(repository):
    status, _ = repository.run("sh", "-c", "scripts/build.sh --product apus >output")
    return status, re.sub(r"\d+ (s|min) left", "TIME left", (repository.path / "output").read_text()).splitlines()


def test_the_share_is_that_of_the_products_sources(repository):
    assert build(repository) == (3, ["Building for debugging...", "building: 40 %, about TIME left",
                                     "building: 90 %, about TIME left", "building: linking", "a warning"])


def test_an_unknown_plan_leaves_the_output_as_it_is(repository):
    repository.write(PLAN, '{"swiftCommands": 1')
    assert build(repository) == (3, ["Building for debugging...", "[7/9] Compiling Core", "[7/9] Compiling Broker",
                                     "[7/9] Compiling apus", "a warning"])
