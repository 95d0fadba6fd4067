"""Every feature of the README has tests in the gate, and a run cannot pass without its tests."""

import os
import pathlib
import re
import subprocess
import sys
import tempfile
from types import SimpleNamespace

import pytest
from cluster import PATIENCE, ROOT
from selection import COLLECTED, ENTRIES, FEATURES, arranged, read_features, uses_shared_cluster
from stores import sealed

README = (ROOT / "README.md").read_text()


def features_that_work():
    """The items in the column "Features". A comma within parentheses does not end one."""
    table = README.split("\n## What works\n")[1].split("\n## ")[0]
    cells = [line.split("|")[2] for line in table.splitlines() if line.startswith("|")][2:]
    return {item.strip() for cell in cells for item in re.split(r"[,;](?![^(]*\))", cell)}


def test_every_feature_of_the_readme_has_an_entry():
    listed = {feature for feature, entries in read_features().items() if entries}
    assert "transactions" in features_that_work()
    assert {"make demo", *features_that_work()} - listed == set(), f"add these to {FEATURES.name}, each with a test"
    pages = {name for name in listed if name.endswith(".md")}
    assert [feature for feature in listed - pages if feature not in README] == [], "the README does not name these"
    assert [page for page in pages if not (ROOT / page).exists()] == [], "these pages are gone"


def test_every_entry_selects_a_test(pytestconfig):
    items = pytestconfig.stash[COLLECTED]
    # The command line may name only some files.
    others = {path.name for path in FEATURES.parent.rglob("test_*.py")} - {item.path.name for item in items}
    unused = [entry for entry in ENTRIES if entry.file not in others and not any(map(entry.selects, items))]
    assert unused == [], "these match no test, or only tests that are marked long"


def test_a_file_with_its_own_fixture_does_not_use_the_shared_cluster(pytestconfig):
    for item in pytestconfig.stash[COLLECTED]:
        assert uses_shared_cluster(item) == ("cluster" in item.fixturenames and not hasattr(item.module, "cluster")), item


def test_every_order_keeps_the_tests_of_a_file_together():
    items = [SimpleNamespace(path=pathlib.Path(f"{file}.py"), name=file + case) for file in "abc" for case in "123"]

    def names(order):
        return " ".join(item.name for item in arranged(items, ["c"], {"a", "c"}, order))

    assert names(None) == "c1 c2 c3 b1 b2 b3 a1 a2 a3"
    assert names("reversed") == "a3 a2 a1 b3 b2 b1 c3 c2 c1"
    assert names(1) == names(1) != names(2)
    assert re.fullmatch(r"((\w)\d \2\d \2\d ?){3}", names(1))


@pytest.mark.parametrize("ci, selected, status, count", [("", "test_", 0, 1), ("true", "test_", 1, 0), ("", "kafka", 5, 1)])
def test_a_missing_tool_is_reported_and_fails_in_ci(tmp_path, ci, selected, status, count):
    (tmp_path / "test_two.py").write_text(
        "from tools import needs_kafka\n@needs_kafka\ndef test_kafka(): pass\ndef test_other(): pass\n")
    log = tmp_path / "skipped"
    environment = os.environ | {"CI": ci, "KAFKA_HOME": "", "SKIPPED_LOG": str(log), "PYTHONPATH": str(FEATURES.parent / "support"),
                                "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    run = subprocess.run([sys.executable, "-m", "pytest", "-q", "-p", "outcomes", "-k", selected], cwd=tmp_path,
                         env=environment, capture_output=True, text=True, timeout=30 * PATIENCE, check=False)
    line = "skipped: 1 client tests need Apache Kafka; set KAFKA_HOME to the directory of Kafka 4.3\n"
    assert (run.returncode, run.stdout.count(line), log.read_text()) == (status, count, line * count), run.stdout


def test_a_node_with_a_sealed_environment_does_not_see_a_full_disk():
    # Python's own functions call statvfs64, which nodes do not use. The fields 2 and 4 are f_blocks and f_bavail.
    script = ("import ctypes, os, sys; status = (ctypes.c_ulong * 32)(); "
              "ctypes.CDLL(None).statvfs(os.fsencode(sys.argv[1]), status); print(1 - status[4] / status[2])")
    used = subprocess.check_output([sys.executable, "-c", script, tempfile.gettempdir()], env=sealed())
    assert float(used) < 0.75
