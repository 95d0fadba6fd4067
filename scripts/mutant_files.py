"""Parses mutants and combines all of them in one copy of the sources.

A mutant is a file in Tests/Mutants with a header, followed by the changes. Each change consists of whole lines to find
and their replacement:

    Bug: A voter tells its vote without writing it down.
    Invariant: one leader in an epoch of the quorum
    Killed by: RaftTests.RoleTransitionTests/vote()

    File: Sources/Cluster/Raft/Node/RaftNode+Elections.swift
    --- find
                    effects.persist(self.election)
    +++ replace

The lines to find must occur exactly once, within one function. `scripts/mutants.py --check` reports mutants that no
longer match the code.

Separate builds would take minutes for each mutant. Therefore one copy of the sources contains all mutants, and one of
them is selected at startup: a changed function becomes `if mutant == 1 { changed body } else { body }`.
"""
import re
from dataclasses import dataclass, field
from pathlib import Path

# Each changed file gets its own switch, so that no other file or target must be compiled again.
SWITCH = """\
@usableFromInline enum {name} {{
    private static let numbers: [String: Int] = [{numbers}]
    @usableFromInline static let number: Int = getenv("APUS_MUTANT").flatMap {{ numbers[String(cString: $0)] }} ?? 0
}}
"""
KILLER = "Killed by"

DECLARATION = re.compile(
    r"^ *(?:@\w+(?:\([^)]*\))? )*"
    r"(?:(?:package|public|private|fileprivate|internal|open|static|mutating|consuming|final|override|convenience) )*"
    r"(?:func |init[?(<]|var \w+: [^={]+\{)")


class MutantError(Exception):
    """A mutant that is invalid or cannot be applied."""


@dataclass
class Edit:
    path: str
    find: list[str]
    replace: list[str]


@dataclass
class Mutant:
    path: Path
    name: str
    bug: str = ""
    invariant: str = ""
    # The id of a test, or `simulation` with its options; empty if none is recorded.
    killer: str = ""
    # The options of the simulation if no test kills the mutant, such as `--with groups`.
    options: list[str] = field(default_factory=list)
    edits: list[Edit] = field(default_factory=list)


def read(path: Path) -> Mutant:
    mutant = Mutant(path, re.sub(r"^\d+-", "", path.stem))
    file, block = "", None
    for line in path.read_text(encoding="utf-8").split("\n"):
        key, _, value = line.partition(": ")
        if line == "--- find":
            mutant.edits.append(Edit(file, [], []))
            block = mutant.edits[-1].find
        elif line == "+++ replace":
            block = mutant.edits[-1].replace
        elif key == "File":
            file, block = value, None
        elif block is not None:
            block.append(line)
        elif key in ("Bug", "Invariant"):
            setattr(mutant, key.lower(), value)
        elif key == "Options":
            mutant.options = value.split()
        elif key == KILLER:
            mutant.killer = value
        elif line and key != "Seed":
            raise MutantError(f"{path.name}: cannot read the line {line!r}")
    for edit in mutant.edits:
        for lines in (edit.find, edit.replace):
            while lines and not lines[-1]:
                lines.pop()
    if not (mutant.bug and mutant.invariant and mutant.edits and all(edit.find for edit in mutant.edits)):
        raise MutantError(f"{path.name}: needs Bug, Invariant and something to find")
    return mutant


def read_all(folder: Path) -> list[Mutant]:
    mutants = sorted((read(path) for path in folder.rglob("*.mutant")), key=lambda mutant: mutant.name)
    for one, other in zip(mutants, mutants[1:]):
        if one.name == other.name:
            raise MutantError(f"{one.path.name} and {other.path.name} have the same name")
    return mutants


def record_killer(mutant: Mutant, killer: str) -> None:
    """Writes the killer to the header of the mutant's file, in place of the hints for finding one."""
    header, _, changes = mutant.path.read_text(encoding="utf-8").partition("\nFile: ")
    kept = [line for line in header.split("\n") if line.startswith(("Bug: ", "Invariant: "))]
    mutant.path.write_text("\n".join([*kept, f"{KILLER}: {killer}", "", f"File: {changes}"]), encoding="utf-8")
    mutant.killer = killer


def place(edit: Edit, lines: list[str], name: str) -> int:
    """The index of the first line that `edit` replaces."""
    count = len(edit.find)
    found = [index for index in range(len(lines) - count + 1) if lines[index:index + count] == edit.find]
    if len(found) != 1:
        raise MutantError(f"{name}: what it finds is {len(found)} times in {edit.path}, not once:\n" + "\n".join(edit.find))
    return found[0]


def indent(line: str) -> int:
    return len(line) - len(line.lstrip(" "))


@dataclass(frozen=True)
class Body:
    """The lines between the braces of a function or computed property; `first` > `last` if it is on one line."""
    declaration: int
    first: int
    last: int


def enclosing(lines: list[str], first: int, last: int, name: str) -> Body:
    """The innermost declaration that contains the lines from `first` to `last`."""
    for start in range(first, -1, -1):
        if not DECLARATION.match(lines[start]):
            continue
        if lines[start].endswith("}") and " { " in lines[start]:
            if start == first == last:
                return Body(start, start + 1, start)
            continue
        opening = start
        while not (lines[opening].endswith("{") and indent(lines[opening]) == indent(lines[start])):
            opening += 1
        closing = opening + 1
        while lines[closing] != " " * indent(lines[start]) + "}":
            closing += 1
        if opening < first and last < closing:
            return Body(start, opening + 1, closing - 1)
    raise MutantError(f"{name}: what it replaces is not within one function:\n" + "\n".join(lines[first:last + 1]))


def weave_file(path: str, text: str, mutants: list[Mutant]) -> str:
    """The file with the changes of all `mutants`, each selected by its name in `APUS_MUTANT`."""
    mutants = [mutant for mutant in mutants if any(edit.path == path for edit in mutant.edits)]
    switch = "MutantOf" + re.sub(r"\W", "_", Path(path).stem)
    lines = text.split("\n")
    variants: dict[Body, list[tuple[int, list[str]]]] = {}
    for number, mutant in enumerate(mutants, 1):
        places = [(place(edit, lines, mutant.name), edit) for edit in mutant.edits if edit.path == path]
        bodies: dict[Body, list[tuple[int, Edit]]] = {}
        for start, edit in places:
            body = enclosing(lines, start, start + len(edit.find) - 1, mutant.name)
            bodies.setdefault(body, []).append((start, edit))
        for body, edits in bodies.items():
            changed = list(lines)
            growth = 0
            for start, edit in sorted(edits, key=lambda item: -item[0]):
                changed[start:start + len(edit.find)] = edit.replace
                growth += len(edit.replace) - len(edit.find)
            if body.first > body.last:
                content = [inner(changed[body.declaration])]
            else:
                content = changed[body.first:body.last + 1 + growth]
            variants.setdefault(body, []).append((number, content))
    for body in sorted(variants, key=lambda body: -body.declaration):
        lines[body.declaration:body.last + 1] = woven(lines, body, variants[body], switch)
    numbers = ", ".join(f'"{mutant.name}": {number}' for number, mutant in enumerate(mutants, 1))
    if variants:
        # A second import must not have another access level.
        if not any(line.endswith("import Glibc") for line in lines):
            lines.append("import func Glibc.getenv")
        lines.append(SWITCH.format(name=switch, numbers=numbers))
    return "\n".join(lines)


def inner(line: str) -> str:
    """The body of a declaration on one line."""
    return line[line.index(" { ") + 3:line.rindex(" }")]


def woven(lines: list[str], body: Body, variants: list[tuple[int, list[str]]], switch: str) -> list[str]:
    is_one_line = body.first > body.last
    declaration = lines[body.declaration:body.first]
    original = lines[body.first:body.last + 1]
    if is_one_line:
        declaration = [lines[body.declaration][:lines[body.declaration].index(" { ") + 2]]
        original = [inner(lines[body.declaration])]
    result = list(declaration)
    word = "if"
    for number, content in variants:
        result += [f"{word} {switch}.number == {number} {{", *content]
        word = "} else if"
    return result + ["} else {", *original, "}"] + (["}"] if is_one_line else [])
