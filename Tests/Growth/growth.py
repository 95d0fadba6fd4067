"""Counts the allocations of every command and route in a small and a ten times larger cluster, and judges their growth."""

import argparse
import concurrent.futures
import contextlib
import re
import shutil
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

from cluster import PATIENCE, free_port
from counted import MONITORING, NODES, PAUSE, WORKER, Cost, CountedCluster
from fake_connect import FakeWorker
from rows import FACTOR, TABLE, Row, adjusted, missing, sections

# The work of timers only adds to a count, so a section with an excess runs again, and the lowest count of each row stands.
ATTEMPTS = 3
RECORDS_PER_ITEM = 100


class Walk:
    """Makes the calls of sections in a cluster with `size` items of each kind."""

    def __init__(self, cluster: CountedCluster, size: int) -> None:
        self.cluster = cluster
        self.size = size
        self.rounds = 0
        self.costs: dict[Row, Cost] = {}
        records = size * RECORDS_PER_ITEM
        self.values: dict[str, object] = {
            "n": size, "records": records, "lines": "".join(f'{{"n":{number}}}\n' for number in range(records)),
            "cluster_id": "q1Sh-9_ISia_zwGINzRvyQ", "folder": cluster.folder, "copy": f"127.0.0.1:{cluster.port + NODES['copy']}",
            "monitoring": f"127.0.0.1:{cluster.port + MONITORING}", "worker": f"http://127.0.0.1:{cluster.port + WORKER}"}

    def run(self, rows: list[Row]) -> None:
        self.rounds += 1
        self.values["round"] = self.rounds
        for row in rows:
            if row.kind == "do":
                self.call(row, patience=15 * PATIENCE)
                self.cluster.settle()
            elif row.kind == "each":
                with concurrent.futures.ThreadPoolExecutor(8) as pool:
                    list(pool.map(lambda index, row=row: self.call(row, patience=15 * PATIENCE, i=index), range(self.size)))
                self.cluster.settle()
            elif row.kind != "-":
                with self.cluster.measured() as cost:
                    self.call(row)
                self.costs[row] = min(cost, self.costs.get(row, cost), key=lambda one: one.allocations)

    def call(self, row: Row, patience: float = 0, **more: object) -> None:
        """Repeats a call for up to `patience` seconds until it has the expected outcome."""
        text, deadline = row.text(self.values | more, self.size), time.monotonic() + patience
        while True:
            succeeds, output = self.cluster.call(text)
            if succeeds != row.is_refused:
                break
            if time.monotonic() >= deadline:
                sys.exit(f"budgets.txt:{row.line}: {text[:200]} {'succeeds' if succeeds else 'fails'} with {self.size} items; "
                         f"see {self.cluster.folder}\n{output[-2000:]}")
            time.sleep(0.2)
        self.values |= dict(re.findall(r'"(id|guid)": ?"?([\w-]+)', output))


@contextlib.contextmanager
def walk(size: int, port: int) -> Iterator[Walk]:
    """The folder remains if a call fails."""
    folder = Path(tempfile.mkdtemp(prefix="apus-growth-"))
    with FakeWorker(port=port + WORKER), contextlib.closing(CountedCluster(folder, port)) as cluster:
        yield Walk(cluster, size)
    shutil.rmtree(folder)


def excesses(rows: list[Row], small: Walk, large: Walk) -> list[str]:
    return [f"budgets.txt:{row.line}: {row.call[:100]}: {excess}" for row in rows if row in small.costs
            if (excess := row.excess(small.costs[row].allocations, large.costs[row].allocations, small.size))]


def per_item(row: Row, small: Walk, large: Walk) -> float:
    return (large.costs[row].allocations - small.costs[row].allocations) / (large.size - small.size)


def show(rows: list[Row], small: Walk, large: Walk) -> None:
    for row in rows:
        if row in small.costs:
            few, many = small.costs[row], large.costs[row]
            print(f"{row.line:4} {row.kind:>7} {per_item(row, small, large):8.0f} {few.allocations:9} {many.allocations:9} "
                  f"{few.cpu_seconds * 1000:7.0f} {many.cpu_seconds * 1000:7.0f}  {row.call[:100]}", flush=True)


def main() -> int:
    table = sections(TABLE.read_text())
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("sections", nargs="*", metavar="SECTION", help=f"default: all of {', '.join(table)}")
    parser.add_argument("--size", type=int, default=30, help="the items of each kind in the small cluster; default: 30")
    parser.add_argument("--adjust", action="store_true", help="write new budgets for the sections")
    parser.add_argument("--port", type=int, help=f"the first of {WORKER + 1} ports; default: free ones")
    options = parser.parse_args()
    if unknown := set(options.sections) - table.keys():
        parser.error(f"there is no section '{min(unknown)}'")
    faults = [f"budgets.txt has no row for {name}" for name in missing([row for rows in table.values() for row in rows])]
    chosen = [rows for name, rows in table.items() if name == "cluster" or name in (options.sections or table)]
    port = options.port or free_port()
    with walk(options.size, port) as small:
        for rows in chosen:
            small.run(rows)
    print("line  budget per item  allocations of both     CPU ms of both")
    with walk(options.size * FACTOR, port) as large:
        for rows in chosen:
            for attempt in range(ATTEMPTS):
                # With another pace, a timer that a change has set falls on another row.
                large.cluster.pause = PAUSE * (attempt + 1)
                large.run(rows)
                found = excesses(rows, small, large)
                if rows is table["cluster"] or not (found or options.adjust):
                    break
            show(rows, small, large)
            faults += found
    if options.adjust:
        TABLE.write_text(adjusted(TABLE.read_text(), {row: per_item(row, small, large) for row in small.costs}))
    print("\n".join(faults) or "All commands and routes are within their budgets.")
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
