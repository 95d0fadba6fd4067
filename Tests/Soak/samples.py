"""Measures the nodes and the stores from outside."""

import collections
import contextlib
import os
from pathlib import Path
from typing import NamedTuple

from proc_files import memory_bytes, thread_names
from stores import call


class SampledNode(NamedTuple):
    name: str
    pid: int
    directory: Path
    metrics_port: int


class Site(NamedTuple):
    """A cluster."""

    name: str
    nodes: list[SampledNode]
    store: Path


def files(directory):
    """The name and the size of each file below a directory, and of each directory with the size None."""
    # The nodes delete files and directories meanwhile.
    with contextlib.suppress(FileNotFoundError), os.scandir(directory) as entries:
        for entry in entries:
            if entry.is_dir():
                yield entry.name, None
                yield from files(entry.path)
                continue
            with contextlib.suppress(FileNotFoundError):
                status = entry.stat()
                # An index in use is a sparse file.
                yield entry.name, min(status.st_size, 512 * status.st_blocks)


def process_figures(node):
    names = thread_names(node.pid)
    on_demand = sum(name.startswith(("store-", "probe-")) for name in names)
    code, metrics = call(f"http://127.0.0.1:{node.metrics_port}/metrics")
    assert code == 200, f"/metrics of {node.name}: {code}"
    return {"resident bytes": memory_bytes(node.pid),
            "threads": len(names) - on_demand, "threads on demand": on_demand,
            "descriptors": len(os.listdir(f"/proc/{node.pid}/fd")), "lines of /metrics": metrics.count(b"\n")}


def series_of(directory):
    """The series in which a directory of log.dirs counts."""
    topic = directory.rpartition("-")[0]
    if topic == "__apus_history":
        return f"bytes of {directory}"
    return f"bytes of {topic}" if directory.startswith("__") and "." not in directory else "bytes of other topics"


def disk_figures(site):
    """The sums of all replicas."""
    figures = collections.Counter()
    for node in site.nodes:
        for entry in list(os.scandir(node.directory)):
            if not entry.is_dir():
                continue
            sizes = [size or 0 for _, size in files(entry.path)]
            figures["directories in log.dirs"] += 1
            figures["files in log.dirs"] += len(sizes)
            figures[series_of(entry.name)] += sum(sizes)
    stored = [size for _, size in files(site.store)]
    figures["directories of the store"] = stored.count(None)
    figures["objects of the store"] = len(stored) - stored.count(None)
    figures["bytes of the store"] = sum(filter(None, stored))
    return figures


def sample(sites):
    """The value of each series, by its owner and its measure."""
    values = {}
    for site in sites:
        for node in site.nodes:
            values |= {(node.name, measure): value for measure, value in process_figures(node).items()}
        values |= {(site.name, measure): value for measure, value in disk_figures(site).items()}
    return values
