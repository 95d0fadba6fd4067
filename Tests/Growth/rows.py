"""Reads `budgets.txt`, and judges counts by it. README.md describes the format."""

import math
import re
from dataclasses import dataclass
from pathlib import Path
from string import Template

HERE = Path(__file__).resolve().parent
TABLE = HERE / "budgets.txt"
REFERENCE = HERE.parents[1] / "docs" / "reference"
# The large cluster has this many times the items of the small one.
FACTOR = 10
# Sorting and growing buffers take a little more than FACTOR. Work for each pair of items takes a hundred times more.
GROWTH_MAX = 2 * FACTOR
# What a node may allocate for its own timers during a call.
NOISE = 2000


@dataclass(frozen=True)
class Row:
    line: int
    # A number, `do`, `each` or `-`.
    kind: str
    call: str
    is_refused: bool

    def excess(self, small: int, large: int, size: int) -> str | None:
        """What is wrong with these allocations of clusters with `size` items and with FACTOR times more."""
        added = (FACTOR - 1) * size
        if large > GROWTH_MAX * small + NOISE:
            return f"{large / max(small, 1):.0f} times the allocations for {FACTOR} times the items"
        if large > small + int(self.kind) * added + NOISE:
            return f"{(large - small) / added:.0f} allocations for each item, and the budget is {self.kind}"
        return None

    def text(self, values: dict[str, object], size: int) -> str:
        """The call with its lists and its values."""
        def listed(match: re.Match[str]) -> str:
            return "".join(Template(match[1]).safe_substitute(i=index) for index in range(size))[:-1]

        return Template(re.sub(r"<<(.*?)>>", listed, self.call.replace("\\n", "\n"), flags=re.DOTALL)).substitute(values)


def sections(text: str) -> dict[str, list[Row]]:
    found: dict[str, list[Row]] = {}
    rows: list[Row] = []
    for entry in re.finditer(r"^([^#\s]+) *(!?)(.*(?:\n .*)*)", text, re.MULTILINE):
        kind, line = entry[1], text.count("\n", 0, entry.start()) + 1
        if kind.startswith("["):
            rows = found[kind.strip("[]")] = []
        elif kind.isdigit() or kind in ("do", "each", "-"):
            rows.append(Row(line, kind, re.sub(r"\n +", " ", entry[3]), bool(entry[2])))
        else:
            raise ValueError(f"line {line}: a row begins with a budget, do, each or -")
    return found


def adjusted(text: str, allocations: dict[Row, float]) -> str:
    """The table with budgets that are half again as large as these allocations for each item, with two digits."""
    lines = text.splitlines(keepends=True)
    for row, each in allocations.items():
        budget = math.ceil(each * 1.5) if each >= 1 else 0
        rest = lines[row.line - 1].split(maxsplit=1)[1]
        lines[row.line - 1] = f"{round(budget, 2 - len(str(budget))):<5} {rest}"
    return "".join(lines)


def full_path(target: str) -> str:
    path = target.removeprefix("copy:")
    return path if path.startswith("/") else f"/apus/v1/{path}"


def missing(rows: list[Row]) -> list[str]:
    """The commands and routes of the reference that have neither a budget nor an exemption."""
    names = re.findall(r"^\| `(apus [a-z -]+)` \|", (REFERENCE / "commands.md").read_text(), re.MULTILINE)
    for path, methods in re.findall(r"^\| `(/\S*)` \| ([A-Z, ]+) \|", (REFERENCE / "routes.md").read_text(), re.MULTILINE):
        names += [f"{method} {path}" for method in methods.split(", ")]
    # As in the router, a literal part of a path comes before a parameter.
    patterns = {name: re.compile(re.sub(r"\\{\w+\\}", "[^/? ]+", re.escape(name)) + "([? ]|$)")
                for name in sorted(names, key=lambda name: name.count("{"))}
    covered = set()
    for row in rows:
        if row.kind not in ("do", "each"):
            verb, _, rest = row.call.partition(" ")
            call = f"{verb} {full_path(rest)}" if verb.isupper() else row.call
            covered.add(next((name for name, pattern in patterns.items() if pattern.match(call)), None))
    return [name for name in names if name not in covered]
