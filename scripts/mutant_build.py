"""Builds one copy of the repository that contains all mutants."""
import os
import shlex
import shutil
import subprocess
import time
from pathlib import Path

import mutant_files
from mutant_files import Mutant, MutantError

# Runs a command with the directory $0 in place of the directory $1. Only that command sees the change.
IN_PLACE_OF = 'mount --bind "$0" "$1" && cd "$1" && shift && exec "$@"'


def woven_files(root: Path, mutants: list[Mutant]) -> dict[str, str]:
    """The text of each file that mutants change, by path."""
    files = {}
    for path in sorted({edit.path for mutant in mutants for edit in mutant.edits}):
        if not (root / path).is_file():
            names = [mutant.name for mutant in mutants if any(edit.path == path for edit in mutant.edits)]
            raise MutantError(f"{', '.join(names)}: {path} does not exist")
        files[path] = mutant_files.weave_file(path, (root / path).read_text(encoding="utf-8"), mutants)
    return files


def package_files(root: Path) -> set[str]:
    """The files that a build may read, relative to `root`."""
    found = [path for pattern in ("Package.swift", "Sources/**/*", "Tests/**/*") for path in root.glob(pattern)]
    files = [path.relative_to(root) for path in found if path.is_file()]
    return {str(path) for path in files if not {".build", "__pycache__"} & set(path.parts)}


def copy_sources(root: Path, tree: Path, mutants: list[Mutant]) -> None:
    """Brings the copy up to date. Files without mutants have the times of their originals, by which Swift knows them."""
    paths = package_files(root)
    woven = woven_files(root, mutants)
    for path in paths:
        target = tree / path
        content = woven[path].encode() if path in woven else (root / path).read_bytes()
        if target.is_file() and target.read_bytes() == content:
            continue
        target.parent.mkdir(parents=True, exist_ok=True)
        if path in woven:
            target.write_bytes(content)
        else:
            shutil.copy2(root / path, target)
    for path in package_files(tree) - paths:
        (tree / path).unlink()


def namespace(root: Path, tree: Path) -> list[str]:
    """The prefix of a command that sees the copy at the path of the repository; empty if the system does not allow it."""
    user = [] if os.geteuid() == 0 else ["--map-root-user"]
    prefix = ["unshare", *user, "--mount", "sh", "-c", IN_PLACE_OF, str(tree), str(root)]
    if shutil.which("unshare") and subprocess.run([*prefix, "true"], check=False, capture_output=True).returncode == 0:
        return prefix
    return []


def build(root: Path, tree: Path, mutants: list[Mutant]) -> None:
    """Builds the tests and the simulator in `tree`.

    A build directory is valid only at its own path. Where the copy can appear at the path of the repository, its first
    build therefore starts from the repository's debug build. Elsewhere it starts from nothing.
    """
    started = time.monotonic()
    copy_sources(root, tree, mutants)
    prefix = namespace(root, tree)
    if prefix and not (tree / ".build").exists() and (root / ".build" / "debug").exists():
        # `cp` keeps the times to the nanosecond, and the links.
        debug = (root / ".build" / "debug").resolve()
        (tree / ".build" / debug.parent.name).mkdir(parents=True)
        files = [path for path in (root / ".build").iterdir() if path.is_file()]
        subprocess.run(["cp", "-a", *files, tree / ".build"], check=True)
        subprocess.run(["cp", "-a", debug, tree / ".build" / debug.parent.name], check=True)
    print(f"building {len(mutants)} mutants in {tree.relative_to(root)}", flush=True)
    command = [os.environ.get("SWIFT", "swift"), "build", "--build-tests", *shlex.split(os.environ.get("SWIFT_FLAGS", ""))]
    result = subprocess.run([*prefix, *command], cwd=tree, check=False, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                            text=True)
    if result.returncode != 0:
        errors = sorted({line for line in result.stdout.split("\n") if "error:" in line and not line.startswith(" ")})
        raise MutantError("\n".join(errors or [result.stdout]) + f"\nthe copy in {tree} cannot be built")
    print(f"built in {time.monotonic() - started:.0f} s", flush=True)
