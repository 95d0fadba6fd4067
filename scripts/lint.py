#!/usr/bin/env python3
"""Checks the scripts that scripts/lint-exempt.txt does not list. Exits with 1 if a tool reports a problem.

Python files must pass ruff. Those outside of Tests must also have type annotations and pass mypy. Shell scripts must
pass shellcheck.
"""
import itertools
import re
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
EXEMPT = ROOT / "scripts" / "lint-exempt.txt"
PYTHON = str(ROOT / ".local" / "venv" / "bin" / "python")
# Modules that are exempt or have no types may be imported.
MYPY = [PYTHON, "-m", "mypy", "--cache-dir=.local/mypy", "--disallow-untyped-defs", "--follow-imports=silent",
        "--ignore-missing-imports", "--scripts-are-modules", "--no-error-summary"]


def repository_files() -> set[str]:
    """The files that git tracks or would add."""
    command = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"]
    paths = subprocess.run(command, cwd=ROOT, check=True, capture_output=True, text=True).stdout.split("\0")
    return {path for path in paths if (ROOT / path).is_file()}


def is_script(path: str, suffix: str, interpreter: bytes) -> bool:
    """Whether a file has the suffix, or has none and names the interpreter in its first line."""
    if Path(path).suffix:
        return path.endswith(suffix)
    with (ROOT / path).open("rb") as file:
        return re.match(rb"#!.*[/ ]" + interpreter + rb"\b", file.readline(200)) is not None


def passes(command: list[str], paths: list[str]) -> bool:
    if not paths:
        return True
    try:
        return subprocess.run([*command, *paths], cwd=ROOT, check=False).returncode == 0
    except FileNotFoundError:
        print(f"lint: {command[0]} is not installed; run 'make setup'")
        return False


def main() -> int:
    files = repository_files()
    exempt = {line for line in EXEMPT.read_text().splitlines() if line and not line.startswith("#")}
    python = sorted(path for path in files - exempt if is_script(path, ".py", b"python3?"))
    shell = sorted(path for path in files - exempt if is_script(path, ".sh", b"(ba)?sh"))
    results = [passes([PYTHON, "-m", "ruff", "check", "--quiet"], python), passes(["shellcheck"], shell)]
    # Each directory is checked separately, because two of them may have modules with the same name.
    sources = sorted((str(Path(path).parent), path) for path in python if not path.startswith("Tests/"))
    for _, entries in itertools.groupby(sources, key=lambda entry: entry[0]):
        results.append(passes(MYPY, [path for _, path in entries]))
    for path in sorted(exempt - files):
        print(f"lint: {path} does not exist; remove it from {EXEMPT.name}")
        results.append(False)
    if all(results):
        print(f"{len(python)} Python files and {len(shell)} shell scripts pass")
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
