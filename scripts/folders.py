#!/usr/bin/env python3
"""Checks that the folders of a module do not name each other's types in a cycle.

The same holds within a folder that has more than two folders. The files beside the folders count as one more folder. Prints each
cycle with the names that form it, and exits with 1 if there is any.
"""
import re
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
KIND = r"(?:class|struct|enum|protocol|typealias) (\w+)"
DECLARATION = re.compile(rf"^(?:package |public |final |indirect )*{KIND}", re.MULTILINE)
# A name after a dot is a nested type, whose outer type is named too.
NAME = re.compile(r"(?<![.\w])[A-Z]\w+")
NESTED = re.compile(rf"^ +(?:\w+ )*{KIND}", re.MULTILINE)
TEXT = re.compile(r'//.*|\bimport \w+|"""(?s:.*?)"""|"(?:[^"\\\n]|\\.)*"')

# For each folder, the folders that it uses, each with the files and names that do so.
Uses = dict[str, dict[str, list[str]]]


def uses_of(target: Path) -> Uses:
    code = {path: TEXT.sub("", path.read_text(encoding="utf-8")) for path in sorted(target.rglob("*.swift"))}
    folders = {path: path.relative_to(target).parts[0] if path.parent != target else "." for path in code}
    homes = {name: folders[path] for path, text in code.items() for name in DECLARATION.findall(text)}
    uses: Uses = {folder: {} for folder in folders.values()}
    for path, text in code.items():
        for name in sorted(set(NAME.findall(text)) - set(NESTED.findall(text))):
            if homes.get(name, folders[path]) != folders[path]:
                uses[folders[path]].setdefault(homes[name], []).append(f"{path.stem} names {name}")
    return uses


def reachable(folder: str, uses: Uses) -> set[str]:
    found: set[str] = set()
    pending = [folder]
    while pending:
        new = uses[pending.pop()].keys() - found
        found |= new
        pending += new
    return found


def cycles(uses: Uses) -> list[list[str]]:
    reach = {folder: reachable(folder, uses) for folder in uses}
    groups = {tuple(sorted(other for other in reach[folder] if folder in reach[other])) for folder in uses}
    return [list(group) for group in sorted(groups) if group]


def main() -> int:
    status = 0
    large = [folder for folder in ROOT.glob("Sources/*/*/*/") if len(list(folder.glob("*/"))) > 2]
    for target in sorted([*ROOT.glob("Sources/*/*/"), *large]):
        uses = uses_of(target)
        for cycle in cycles(uses):
            status = 1
            print(f"{target.relative_to(ROOT)}: these folders form a cycle; move a file or a type: {', '.join(cycle)}")
            for folder in cycle:
                for used in sorted(uses[folder].keys() & set(cycle)):
                    print(f"    {folder} -> {used}: {'; '.join(uses[folder][used])}")
    return status


if __name__ == "__main__":
    sys.exit(main())
