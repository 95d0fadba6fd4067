#!/usr/bin/env python3
"""Checks the web console: its list of embedded files, its size, and the types, lint and format of its sources.

With --embed, it rewrites the list of embedded files. With --format, it formats the sources.
"""

import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
CONSOLE = ROOT / "Sources/Service/API/Console"
SITE = CONSOLE / "Site"
EMBEDDING = ROOT / "Sources/CLibraries/CConsole/CConsole.c"
DENO = ROOT / ".local/venv/bin/deno"
SIZE_MAX = 402_000

HEAD = """\
// Written by `scripts/console.py --embed`. Do not edit.

#include "CConsole.h"

#pragma clang diagnostic ignored "-Wc23-extensions"

"""
TAIL = """
const apus_console_file *apus_console_file_at(size_t index) {
    return index < sizeof files / sizeof *files ? &files[index] : NULL;
}
"""


def files() -> list[str]:
    return sorted(str(path.relative_to(SITE)) for path in SITE.rglob("[!.]*") if path.is_file())


def embedding() -> str:
    arrays, rows = "", ""
    for path in files():
        name = "".join(letter if letter.isalnum() else "_" for letter in path)
        arrays += f'static const unsigned char {name}[] = {{\n#embed "../../Service/API/Console/Site/{path}"\n}};\n'
        rows += f'    {{"{path}", {name}, sizeof {name}}},\n'
    return f"{HEAD}{arrays}\nstatic const apus_console_file files[] = {{\n{rows}}};\n{TAIL}"


def deno(*arguments: str) -> bool:
    if not DENO.is_file():
        sys.exit("console: deno, which checks the JavaScript, is not installed; run `make setup`")
    environment = {"DENO_DIR": str(ROOT / ".local/deno"), "DENO_NO_UPDATE_CHECK": "1", "NO_COLOR": "1"}
    return subprocess.run([DENO, *arguments, "--quiet"], cwd=CONSOLE, env=environment, check=False).returncode == 0


def check() -> list[str]:
    found = []
    if EMBEDDING.read_text() != embedding():
        found.append(f"{EMBEDDING.name} does not list the files of the console; run scripts/console.py --embed")
    size = sum((SITE / path).stat().st_size for path in files())
    print(f"the console has {len(files())} files and {size} bytes")
    if size > SIZE_MAX:
        found.append(f"the console may have at most {SIZE_MAX} bytes")
    if not deno("check"):
        found.append("the type check failed")
    if not deno("lint"):
        found.append("the linter failed")
    if not deno("fmt", "--check"):
        found.append("the sources are not formatted; run scripts/console.py --format")
    return found


def main() -> int:
    match sys.argv[1:]:
        case ["--embed"]:
            EMBEDDING.write_text(embedding())
            return 0
        case ["--format"]:
            return 0 if deno("fmt") else 1
        case []:
            found = check()
            for line in found:
                print(f"console: {line}", file=sys.stderr)
            return 1 if found else 0
        case _:
            sys.exit("usage: console.py [--embed | --format]")


sys.exit(main())
