#!/usr/bin/env python3
"""`make quick`: runs the static checks, and the unit tests of the modules that have changed.

    scripts/quick.py [COMMIT]

It compares the working tree with COMMIT. The default is HEAD, or its parent if nothing is uncommitted. A changed module
selects its own tests. If it has none, it selects those of the nearest modules that depend on it. Handlers and drivers are
tested in whole nodes, so a module of `Node` or `Service` also selects those tests.
"""
import json
import os
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
SWIFT = os.environ.get("SWIFT", "swift")
# Tests that cover the code below a path, although the manifest does not show it.
FURTHER_TESTS = {"Sources/Node/": "BrokerTests", "Sources/Service/": "AssemblyTests", "Sources/CLibraries/CFault": "ChaosTests"}


@dataclass
class Target:
    name: str
    directory: str
    is_test: bool
    dependencies: set[str]


def output(*command: str) -> str:
    result = subprocess.run(command, cwd=ROOT, check=False, stdout=subprocess.PIPE, text=True)
    if result.returncode != 0:
        sys.exit(f"quick: '{' '.join(command)}' failed")
    return result.stdout


def changed_files(commit: str) -> list[str]:
    """The files that differ from `commit`, including deleted and untracked ones."""
    listed = output("git", "diff", "-z", "--name-only", "--no-renames", commit, "--")
    listed += output("git", "ls-files", "-z", "--others", "--exclude-standard")
    return sorted(path for path in listed.split("\0") if path)


def read_targets() -> list[Target]:
    targets = []
    for entry in json.loads(output(SWIFT, "package", "dump-package"))["targets"]:
        is_test = entry["type"] == "test"
        directory = entry.get("path") or f"{'Tests' if is_test else 'Sources'}/{entry['name']}"
        dependencies = {next(iter(dependency.values()))[0] for dependency in entry["dependencies"]}
        targets.append(Target(entry["name"], directory, is_test, dependencies))
    return targets


def tests_of(target: Target, targets: list[Target]) -> set[str]:
    if target.is_test:
        return {target.name}
    own = {other.name for other in targets if other.name == f"{target.name}Tests"}
    users = [other for other in targets if target.name in other.dependencies]
    # The manifest lists indirect dependencies too.
    nearest = [user for user in users if not any(other.name in user.dependencies for other in users)]
    return own or {name for user in nearest for name in tests_of(user, targets)}


def selected_tests(paths: list[str], targets: list[Target]) -> list[str]:
    code = [path for path in paths if not path.endswith(".md")]
    changed = [target for target in targets if any(path.startswith(f"{target.directory}/") for path in code)]
    shared = {name for start, name in FURTHER_TESTS.items() if any(target.directory.startswith(start) for target in changed)}
    return sorted(shared | {name for target in changed for name in tests_of(target, targets)})


def main(arguments: list[str]) -> int:
    paths = changed_files(arguments[0]) if arguments else changed_files("HEAD") or changed_files("HEAD~")
    tests = selected_tests(paths, read_targets())
    commands = [["scripts/soundness.sh", "--changed", *paths]]
    if tests:
        commands.append([SWIFT, "test", "--disable-xctest", "--filter", rf"^({'|'.join(tests)})\."])
    elif "Package.swift" in paths or any(path.startswith("Sources/") and not path.endswith(".md") for path in paths):
        commands.append([SWIFT, "build", "--build-tests"])
    # A failed static check does not hide the results of the tests.
    statuses = [subprocess.run(command, cwd=ROOT, check=False).returncode for command in commands]
    print(f"quick: {'failed' if any(statuses) else 'passed'}; unit tests: {', '.join(tests) or 'none'}")
    return 1 if any(statuses) else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
