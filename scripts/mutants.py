#!/usr/bin/env python3
"""Mutation tests: checks that each deliberate bug in Tests/Mutants makes the test fail that its header names.

Prints a line for each mutant, and finally `N of N killed`. Exits with 1 if a mutant survives, or if its killer fails
without it. SWIFT names the compiler, and SWIFT_FLAGS has further options for `swift build`. See Tests/Mutants/README.md.
"""
import argparse
import functools
import math
import os
import re
import sys
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import mutant_build
import mutant_files
from mutant_files import Mutant, MutantError
from mutant_killers import ROUNDS, SIMULATION, Killers

ROOT = Path(__file__).resolve().parent.parent
FOLDER = ROOT / "Tests" / "Mutants"
TREE = ROOT / ".build" / "mutants"


def has_killer(mutant: Mutant) -> bool:
    """Whether the header names a simulation, or a test whose suite and function are in the sources of its target."""
    if mutant.killer.split()[:1] == [SIMULATION]:
        return True
    match = re.fullmatch(r"(\w+)\.(?:.*/)?(\w+)/(\w+)\(.*\)", mutant.killer)
    if not match:
        return False
    target, suite, function = match.groups()
    files = [*ROOT.glob(f"Tests/{target}/**/*.swift"), *ROOT.glob(f"Tests/*/{target}/**/*.swift")]
    texts = (path.read_text(encoding="utf-8") for path in files)
    return any(f"func {function}(" in text and re.search(rf"\b{suite}\b", text) for text in texts)


def check(mutants: list[Mutant]) -> int:
    mutant_build.woven_files(ROOT, mutants)
    orphans = [mutant for mutant in mutants if not has_killer(mutant)]
    for mutant in orphans:
        problem = f"its killer {mutant.killer} does not exist" if mutant.killer else "it has no killer"
        print(f"{mutant.path.relative_to(ROOT)}: {problem}; run scripts/mutants.py --find")
    print(f"{len(mutants)} mutants apply")
    return 1 if orphans else 0


def tell(mutant: Mutant, is_killed: bool, reason: str) -> bool:
    print(f"{'killed  ' if is_killed else 'SURVIVES'} {mutant.name}: {mutant.killer or '-'}: {reason[:160]}\n", end="",
          flush=True)
    return is_killed


def survivors(mutants: list[Mutant], kills: Callable[[Mutant], bool], jobs: int) -> list[Mutant]:
    with ThreadPoolExecutor(max_workers=jobs) as pool:
        return [mutant for mutant, is_killed in zip(mutants, pool.map(kills, mutants), strict=True) if not is_killed]


def find(mutants: list[Mutant], killers: Killers, options: argparse.Namespace) -> list[Mutant]:
    """Records killers as they are found. Each round gets only the mutants that the cheaper rounds have left."""
    def record(mutant: Mutant, killer: str) -> bool:
        if killer:
            mutant_files.record_killer(mutant, killer)
        return bool(killer) and tell(mutant, True, "recorded")

    def search(group: str, budget: float, mutant: Mutant) -> bool:
        return record(mutant, killers.search(mutant, group, budget))

    def simulate(mutant: Mutant) -> bool:
        found = killers.simulate(mutant.name, mutant.options)
        return record(mutant, " ".join([SIMULATION, *mutant.options]) if found else "")

    for group, budget in [(group, budget) for budget in (0.3, math.inf) for group in options.tests] or ROUNDS:
        if mutants:
            print(f"trying {group or 'the tests of the changed targets'} on {len(mutants)} mutants", flush=True)
        mutants = survivors(mutants, functools.partial(search, group, budget), options.jobs)
    return mutants if options.tests else survivors(mutants, simulate, options.jobs)


def run(mutants: list[Mutant], options: argparse.Namespace) -> int:
    killers = Killers(TREE, options.seconds)
    left = survivors(mutants, lambda mutant: tell(mutant, *killers.judge(mutant)), options.jobs)
    if options.find:
        left = find(left, killers, options)
    if left:
        print("survivors:", *(mutant.name for mutant in left))
    print(f"{len(mutants) - len(left)} of {len(mutants)} killed")
    return 1 if left else 0


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", nargs="+", default=[], metavar="TEXT", help="only mutants whose name contains a text")
    parser.add_argument("--check", action="store_true", help="only check that all mutants apply and name a killer")
    parser.add_argument("--find", action="store_true", help="find and record a killer for each mutant that survives")
    parser.add_argument("--tests", nargs="+", default=[], metavar="REGEX",
                        help="let --find try only the tests whose ids begin like this, and no simulations")
    parser.add_argument("--seconds", type=float, default=120, help="time limit for the simulations of a mutant")
    parser.add_argument("--jobs", type=int, default=os.cpu_count() or 1, help="number of mutants to test in parallel")
    building = parser.add_mutually_exclusive_group()
    building.add_argument("--build-only", action="store_true", help="build the copy with the mutants, and run nothing")
    building.add_argument("--no-build", action="store_true", help="use the copy as it was built last")
    options = parser.parse_args()
    mutants = mutant_files.read_all(FOLDER)
    if options.check:
        return check(mutants)
    for text in options.only:
        if not any(text in mutant.name for mutant in mutants):
            raise MutantError(f"no mutant has {text!r} in its name")
    if not options.no_build:
        mutant_build.build(ROOT, TREE, mutants)
    elif not (TREE / ".build" / "debug").exists():
        raise MutantError("the mutants were not built yet; leave out --no-build")
    if options.build_only:
        return 0
    return run([mutant for mutant in mutants if any(text in mutant.name for text in options.only or [""])], options)


if __name__ == "__main__":
    try:
        sys.exit(main())
    except MutantError as error:
        sys.exit(str(error))
