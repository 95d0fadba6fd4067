#!/usr/bin/env python3
"""Mutation tests: checks whether the simulator finds deliberate bugs, which are applied to a copy of the sources.

    scripts/mutants.py                     tests all mutants; continues an interrupted run
    scripts/mutants.py --only NAME ...     tests some mutants, by number or part of the name
    scripts/mutants.py --check             only checks that all mutants can be applied to the sources
    scripts/mutants.py --plain NAME        builds a copy with only one mutant

Prints a line for each mutant, then a table, and finally `N of N found`. Exits with 1 if a mutant was not found or if a
simulation fails without mutants. scripts/mutant_files.py describes the format of mutants.
"""
import argparse
import hashlib
import json
import os
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor, as_completed
from dataclasses import asdict, dataclass
from pathlib import Path
from threading import Lock, Timer

import mutant_files
from mutant_files import Mutant, MutantError

ROOT = Path(__file__).resolve().parent.parent
FOLDER = ROOT / "Tests" / "Mutants"
# Mutants that were never found. They must match the code but are tested only with --unseen.
UNSEEN = FOLDER / "unseen"
WORK = ROOT / ".build" / "mutants"
RESULTS = WORK / "results.jsonl"
BEGIN, END = "<!-- table -->\n", "<!-- end of table -->\n"
# More seeds than any search can try.
SEEDS_MAX = 1_000_000


@dataclass
class Result:
    name: str
    digest: str
    seed: int | None = None
    events: int = 0
    seconds: float = 0
    found_by: str = ""


# The copy of the sources

def source_files() -> list[str]:
    command = ["git", "ls-files", "--cached", "--others", "--exclude-standard", "--", "Sources", "Package.swift"]
    listed = subprocess.run(command, cwd=ROOT, check=True, capture_output=True, text=True).stdout.split("\n")
    return sorted({path for path in listed if path and (ROOT / path).is_file()})


def copy_tree(tree: Path, change) -> None:
    """Copies the sources to `tree` with `change` applied to each file. Unchanged files are not written."""
    files = source_files()
    for path in files:
        write(tree / path, change(path, (ROOT / path).read_bytes()))
    write(tree / "Sources" / "ApusCore" / "ActiveMutant.swift", mutant_files.ACTIVE_SOURCE.encode())
    known = {tree / path for path in files} | {tree / "Sources" / "ApusCore" / "ActiveMutant.swift"}
    for path in (tree / "Sources").rglob("*"):
        if path.is_file() and path not in known:
            path.unlink()
    # The manifest names targets in these directories.
    for folder in ("Tests", "Benchmarks"):
        if not (tree / folder).exists():
            (tree / folder).symlink_to(ROOT / folder)


def write(path: Path, content: bytes) -> None:
    if path.is_file() and path.read_bytes() == content:
        return
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content)


def weave(mutants: list[Mutant]):
    changed = {edit.path for mutant in mutants for edit in mutant.edits}

    def change(path: str, content: bytes) -> bytes:
        if path not in changed:
            return content
        return mutant_files.weave_file(path, content.decode(), mutants).encode()
    return change


def patch(mutant: Mutant):
    def change(path: str, content: bytes) -> bytes:
        lines = content.decode().split("\n")
        for edit in mutant.edits:
            if edit.path == path:
                start = mutant_files.place(edit, lines, mutant.name)
                lines[start:start + len(edit.find)] = edit.replace
        return "\n".join(lines).encode()
    return change


def build(tree: Path) -> Path:
    started = time.monotonic()
    print(f"building {tree.relative_to(ROOT)}", flush=True)
    command = [os.environ.get("SWIFT", "swift"), "build", "-c", "release", "--product", "apus-simulate"]
    output = subprocess.run(command, cwd=tree, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    if output.returncode != 0:
        errors = [line for line in output.stdout.split("\n") if "error:" in line]
        sys.exit("\n".join(errors or [output.stdout]) + "\nthe copy cannot be built")
    print(f"built in {time.monotonic() - started:.0f} s", flush=True)
    return tree / ".build" / "release" / "apus-simulate"


# The search

@dataclass
class World:
    """The result of simulating a seed."""
    seed: int
    events: int = 0
    # The violated invariant with details; None if there was no violation.
    violation: str | None = None


def worlds(program: Path, number: int, first: int, options: list[str], deadline: float):
    """Simulates the seeds from `first` on with mutant `number`, or without one (0), until the deadline.

    The simulator prints a line of JSON for each seed. If its process crashes, it is restarted with the next seed.
    """
    environment = {**os.environ, "APUS_MUTANT": str(number), "SWIFT_BACKTRACE": "enable=no"}
    seed = first
    while time.monotonic() < deadline:
        process = subprocess.Popen(
            [str(program), "--worker", "--seeds", f"{seed}..{first + SEEDS_MAX}", *options],
            env=environment, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
        alarm = Timer(max(0.1, deadline - time.monotonic()), process.kill)
        alarm.start()
        try:
            for told in process.stdout:
                if told.startswith("begin "):
                    seed = int(told.split()[1])
                elif told.startswith("{"):
                    world = json.loads(told)
                    broken = f"{world['broken']}: {world['detail']}" if world.get("broken") else None
                    yield World(world["seed"], world["events"], broken)
            process.wait()
            if process.returncode < 0 and time.monotonic() < deadline:
                yield World(seed, violation=f"the node's own check: the process ended by signal {-process.returncode}")
            seed += 1
        finally:
            alarm.cancel()
            process.kill()
            process.wait()


class Control:
    """Simulations without a mutant. Only seeds that succeed there are valid for finding mutants."""

    def __init__(self, program: Path) -> None:
        self.program = program
        self.violations: dict[tuple[int, str], str | None] = {}
        self.lock = Lock()

    def holds(self, seed: int, options: list[str]) -> bool:
        key = (seed, " ".join(options))
        with self.lock:
            if key not in self.violations:
                world = next(worlds(self.program, 0, seed, options, time.monotonic() + 300), None)
                self.violations[key] = world.violation if world else "no end"
            return self.violations[key] is None

    @property
    def failures(self) -> list[tuple[int, str]]:
        return sorted((seed, violation) for (seed, _), violation in self.violations.items() if violation is not None)


def search(program: Path, mutant: Mutant, options: argparse.Namespace, control: Control, digest: str) -> Result:
    """Tries one seed after the other until one finds the mutant or the time limit is reached."""
    result = Result(mutant.name, digest)
    started = time.monotonic()
    first = options.first_seed or mutant.seed or 1
    for world in worlds(program, mutant.number, first, mutant.options, started + options.seconds):
        result.seconds = time.monotonic() - started
        if world.violation and control.holds(world.seed, mutant.options):
            result.seed, result.events, result.found_by = world.seed, world.events, world.violation
            return result
    result.seconds = time.monotonic() - started
    return result


# The report

def saved(digest: str) -> dict[str, Result]:
    if not RESULTS.is_file():
        return {}
    results = [Result(**json.loads(line)) for line in RESULTS.read_text().split("\n") if line]
    return {result.name: result for result in results if result.digest == digest and result.seed is not None}


def save(result: Result) -> None:
    with RESULTS.open("a") as file:
        file.write(json.dumps(asdict(result)) + "\n")


def line(result: Result) -> str:
    seed = "not found" if result.seed is None else f"seed {result.seed}"
    return f"{result.name:36} {seed:>12} {result.events:>9} events {result.seconds:>6.1f} s  {result.found_by[:150]}"


def table(mutants: list[Mutant], results: dict[str, Result]) -> str:
    text = "| bug | seed | events | seconds | found by |\n|---|--:|--:|--:|---|\n"
    for mutant in mutants:
        result = results.get(mutant.name)
        if result is None:
            continue
        seed = "-" if result.seed is None else str(result.seed)
        events = "-" if result.seed is None else f"{result.events:,}"
        found_by = "not found" if result.seed is None else result.found_by.partition(": ")[0]
        text += f"| {mutant.name} | {seed} | {events} | {result.seconds:.1f} | {found_by} |\n"
    return text


def write_table(mutants: list[Mutant], results: dict[str, Result]) -> None:
    """The total includes the mutants that were not searched for."""
    tried = [results[mutant.name] for mutant in mutants if mutant.name in results]
    text = "| Mutant | Found by |\n|---|---|\n"
    text += "".join(f"| {result.name} | {result.found_by.partition(': ')[0] or 'not found'} |\n" for result in tried)
    summary = f"{sum(result.seed is not None for result in tried)} of {len(mutants)} found"
    readme = FOLDER / "README.md"
    before, _, rest = readme.read_text().partition(BEGIN)
    _, _, after = rest.partition(END)
    readme.write_text(f"{before}{BEGIN}\n{text}\n{summary}\n\n{END}{after}")


def chosen(mutants: list[Mutant], names: list[str]) -> list[Mutant]:
    found = [mutant for mutant in mutants if any(name in mutant.name or name == str(mutant.number) for name in names)]
    return found if names else mutants


def main() -> int:
    parser = argparse.ArgumentParser(description="search for deliberate bugs with the simulator")
    parser.add_argument("--only", nargs="+", default=[], metavar="NAME", help="only mutants whose name contains this text")
    parser.add_argument("--jobs", type=int, default=os.cpu_count() or 1, help="number of mutants to test in parallel")
    parser.add_argument("--seconds", type=float, default=60, help="time limit for each mutant")
    parser.add_argument("--first-seed", type=int, help="first seed to try (default: the seed in the mutant's header)")
    parser.add_argument("--fresh", action="store_true", help="ignore the results of an earlier run")
    parser.add_argument("--unseen", action="store_true", help="test the mutants that were never found")
    parser.add_argument("--check", action="store_true", help="only check that all mutants can be applied")
    parser.add_argument("--plain", metavar="NAME", help="only build a copy with this mutant")
    parser.add_argument("--write-table", action="store_true", help="write the table to Tests/Mutants/README.md")
    options = parser.parse_args()
    seen, unseen = mutant_files.read_all(FOLDER), mutant_files.read_all(UNSEEN)
    mutants = mutant_files.distinct(seen + unseen)
    if options.check:
        change = weave(mutants)
        for path in sorted({edit.path for mutant in mutants for edit in mutant.edits}):
            change(path, (ROOT / path).read_bytes())
        print(f"{len(mutants)} mutants apply")
        return 0
    if options.plain:
        for mutant in chosen(mutants, [options.plain]):
            copy_tree(WORK / "plain", patch(mutant))
            build(WORK / "plain")
        return 0
    return run(mutants, chosen(unseen if options.unseen else seen, options.only), options)


def run(mutants: list[Mutant], wanted: list[Mutant], options: argparse.Namespace) -> int:
    tree = WORK / "tree"
    copy_tree(tree, weave(mutants))
    program = build(tree)
    digest = hashlib.sha256(program.read_bytes()).hexdigest()[:16]
    results = {} if options.fresh else saved(digest)
    open_searches = [mutant for mutant in wanted if mutant.name not in results]
    control = Control(program)
    with ThreadPoolExecutor(max_workers=options.jobs) as pool:
        searches = [pool.submit(search, program, mutant, options, control, digest) for mutant in open_searches]
        for done in as_completed(searches):
            result = done.result()
            print(line(result), flush=True)
            results[result.name] = result
            save(result)
    found = sum(1 for mutant in wanted if results[mutant.name].seed is not None)
    text = table(wanted, results)
    summary = f"{found} of {len(wanted)} found"
    print("\n" + text)
    for seed, violation in control.failures:
        print(f"without a mutant seed {seed} fails: {violation}")
    if options.write_table:
        write_table(mutants, results)
    print(summary)
    return 0 if found == len(wanted) and not control.failures else 1


if __name__ == "__main__":
    try:
        sys.exit(main())
    except MutantError as error:
        sys.exit(str(error))
