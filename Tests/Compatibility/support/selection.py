"""Decides which tests run, and in which order. features.txt lists those of the gate."""

import pathlib
import random
import re
from typing import NamedTuple

import pytest

FEATURES = pathlib.Path(__file__).parents[1] / "features.txt"
# All tests of the collected files, including those that the options leave out.
COLLECTED = pytest.StashKey[list]()

# With several processes, each file runs in one of them. The slowest files start first.
SLOWEST_OF_GATE = [
    "test_first_hour", "test_inspection", "test_throughput", "test_released_store", "test_cloud_topics", "test_interfaces",
    "test_console", "test_kafka_data", "test_tiered_topics", "test_records_over_http",
    "test_api", "test_released_data", "test_tokens", "test_cloud_recovery", "test_demo"]
SLOWEST = ["test_chaos", "test_differential", "test_processes", "test_inspection_faults", "test_zones", "test_generations",
           "test_kafka_data", "test_procedures", "test_s3", "test_consumer_protocol", "test_console", "test_api",
           "test_transactions", "test_logins", "test_semantics", "test_group_answers", "test_consumer_answers", "test_clients"]


class Entry(NamedTuple):
    """An indented line of features.txt."""

    file: str
    pattern: str = "*"

    def selects(self, item):
        if item.path.name != self.file or item.get_closest_marker("long"):
            return False
        expression = "test_" + re.escape(self.pattern).replace(r"\*", ".*")
        return any(re.fullmatch(expression, name) for name in (item.name, item.originalname))


def read_features():
    """The entries of each feature."""
    features, entries = {}, None
    for line in FEATURES.read_text().splitlines():
        if line.startswith(" "):
            entries.append(Entry(*line.split(maxsplit=1)))
        elif line and not line.startswith("#"):
            entries = features.setdefault(line, [])
    return features


ENTRIES = [entry for entries in read_features().values() for entry in entries]


def order(text):
    """The value of --order: "reversed", or a seed."""
    return text if text == "reversed" else int(text)


def pytest_addoption(parser):
    parser.addoption("--gate", action="store_true", help="run the tests that features.txt lists")
    parser.addoption("--rest", action="store_true", help="run the tests that features.txt does not list")
    parser.addoption("--order", type=order, metavar="reversed|SEED", help="reverse or shuffle the files and the tests of each")


def pytest_configure(config):
    config.addinivalue_line("markers", "long: slow, or one of many like it; never part of the gate")
    if config.option.gate and config.option.rest:
        raise pytest.UsageError("--gate and --rest exclude each other; without both, all tests run")


def pytest_ignore_collect(collection_path, config):
    """Every process imports the files that it collects, which takes seconds."""
    is_unused = collection_path.match("test_*.py") and all(entry.file != collection_path.name for entry in ENTRIES)
    return True if config.option.gate and is_unused else None


@pytest.hookimpl(wrapper=True)
def pytest_collection_modifyitems(config, items):
    config.stash[COLLECTED] = list(items)
    if config.option.gate or config.option.rest:
        kept, others = [], []
        for item in items:
            is_in_gate = any(entry.selects(item) for entry in ENTRIES)
            (kept if is_in_gate == config.option.gate else others).append(item)
        config.hook.pytest_deselected(items=others)
        items[:] = kept
    yield
    sharing = {item.path.stem for item in items if uses_shared_cluster(item)}
    items[:] = arranged(items, SLOWEST_OF_GATE if config.option.gate else SLOWEST, sharing, config.option.order)


def uses_shared_cluster(item):
    """Many files have their own fixture of that name."""
    definitions = item._fixtureinfo.name2fixturedefs.get("cluster")
    return bool(definitions) and definitions[-1].scope == "session"


def arranged(items, slowest, sharing, order=None):
    """The tests of a file stay together, because they share its fixtures.

    The shared cluster uses the processor from its first test to the end of the run, so the files in `sharing` come last,
    unless they are among the slowest.
    """
    def rank(item):
        name = item.path.stem
        return slowest.index(name) if name in slowest else len(slowest), name in sharing

    items = sorted(items, key=rank)
    if order == "reversed":
        items.reverse()
    elif order is not None:
        random.Random(order).shuffle(items)
    files = list(dict.fromkeys(item.path for item in items))
    return sorted(items, key=lambda item: files.index(item.path))
