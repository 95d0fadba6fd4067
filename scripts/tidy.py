#!/usr/bin/env python3
"""Checks repository rules: sizes, names, wording, links, forbidden constructs, and required files of every target.

Prints one line for each violation and exits with 1 if there are any. Generated files may have any size.
"""
import re
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
FILE_LINES = {"Sources": 600, "Tests": 900}
FUNCTION_LINES = 70
BANNED_WORDS = {"Manager", "Helper", "Utils", "Util", "Impl", "Base", "Data", "Info", "Common"}
# Metaphors and synonyms that the names of types do without, each with the word to use.
RETIRED_WORDS = {
    "Census": "Counts", "Checkup": "Checks", "Courier": "Scheduler", "Errand": "CancellationScope",
    "Mail": "Notifications", "Notebook": "SavedState", "Office": "Sender", "Outlook": "Assessment", "Parcel": "Attempt",
    "Pulse": "Totals", "Sighting": "Observation", "Survey": "Sample or Report", "Vitals": "Sample",
}
TYPES_WITH_RETIRED_WORDS = re.compile(r"(?:Group|Metadata|Partition|ZoneRisk)Census(?:Tests)?|ZoneSurvey(?:Tests)?")
ALLOW_LIST = ROOT / "scripts" / "unchecked-sendable.txt"

TYPE = re.compile(r"^\s*(?:[a-z@]+(?:\([a-z]+\))? )*(?:struct|class|enum|actor|protocol|typealias) ([A-Z]\w*)")
FUNCTION = re.compile(r"^(\s*)(?:@\w+(?:\([^)]*\))? )*(?:[a-z]+(?:\([a-z]+\))? )*(?:func |init[?(<]|deinit\b|subscript)")
UNCHECKED = re.compile(r"@unchecked Sendable|nonisolated\(unsafe\)")
FORBIDDEN = [
    (re.compile(r"\btry\?"), "try? hides an error"),
    (re.compile(r"\btry!"), "try! crashes on an error"),
    (re.compile(r"\bfatalError\("), "use preconditionFailure or a typed error"),
    (re.compile(r"\bcatch \{\s*\}"), "an empty catch hides an error"),
]
# The code of these folders runs in the simulator.
SIMULATED = ("Sources/Cluster/", "Sources/Node/", "Sources/Service/")
REAL_TIME = re.compile(r"\bContinuousClock\b|\bTask\.sleep\b")
SINGLE_THREADED = ("Sources/Tools/generate-messages/", "Sources/Tools/apus-simulate/")
FUNCTION_ALIAS = re.compile(r"\btypealias (\w+)(?:<[^=]*>)? =\s+(?:@\w+ )*\((?:[^()]|\([^()]*\))*\)(?: async)?(?: throws\S*)?\s+->")
MUTEX = re.compile(r"\blet (\w+)(?::| =) Mutex<(?!ArraySlice)(.*)>(?:\(.*\))?(?: +//.*)?$", re.M)
EXIT = re.compile(r"(?<![\w.])exit\(")
VAGUE = re.compile(r"\b(?:nobody|somebody|whoever)\b|(?<!there) is no (?!longer\b|more\b)", re.I)
CODE_BLOCK = re.compile(r"^ *```.*?^ *```", re.M | re.S)
LINK = re.compile(r"\]\((?!\w+:)([^)#\s]*)(?:#([^)\s]*))?\)")
PAGE = re.compile(r"(?<![\w/])(docs/[\w/-]+\.md)(?:#([\w-]+))?")
SWIFT_PATH = re.compile(r"`([A-Z]\w*/[\w/+ -]+\.swift)`")
STOPWATCH = re.compile(r"\b(?:monotonic|perf_counter)(?:_ns)?\b|\btime\.time\(\) - [a-z]|\bassert .*\btime\.time\(\) *[-<>]")
TIME_LIMIT = re.compile(r"\.timeLimit(?=\()")
UNNAMED_TEST = re.compile(r'^ *@Test\b(?!\(\s*")', re.M)


def tracked(*patterns: str) -> list[str]:
    command = ["git", "ls-files", "--cached", "--others", "--exclude-standard", "--", *patterns]
    paths = subprocess.run(command, cwd=ROOT, check=True, capture_output=True, text=True).stdout.split("\n")
    return sorted({path for path in paths if path and (ROOT / path).is_file()})


def words(name: str) -> list[str]:
    return re.findall(r"[A-Z]+(?![a-z])|[A-Z][a-z0-9]*", name)


def function_lengths(lines: list[str]):
    """The first line and the length of every function. Its closing brace has the same indentation as its first line."""
    for index, line in enumerate(lines):
        match = FUNCTION.match(line)
        if not match:
            continue
        indent = match.group(1)
        body = index
        while body < len(lines) and not lines[body].rstrip().endswith("{"):
            if lines[body].rstrip().endswith("}") or (body > index and not lines[body].startswith(indent)):
                break
            body += 1
        if body >= len(lines) or not lines[body].rstrip().endswith("{"):
            continue
        for end in range(body + 1, len(lines)):
            if lines[end].rstrip() == indent + "}":
                yield index + 1, end - index + 1
                break


def check_swift(path: str, allowed: set[str]) -> list[str]:
    found = []
    top = path.split("/")[0]
    lines = (ROOT / path).read_text(encoding="utf-8").split("\n")
    limit = FILE_LINES.get(top)
    if limit and len(lines) - 1 > limit:
        found.append(f"{path}: {len(lines) - 1} lines, {limit} are allowed")
    for number, length in function_lengths(lines):
        if length > FUNCTION_LINES and top == "Sources":
            found.append(f"{path}:{number}: a function of {length} lines, {FUNCTION_LINES} are allowed")
    for number, line in enumerate(lines, 1):
        code = line.split("//")[0]
        match = TYPE.match(code)
        if match and BANNED_WORDS & set(words(match.group(1))):
            found.append(f"{path}:{number}: {match.group(1)}: name the job, not {', '.join(sorted(BANNED_WORDS & set(words(match.group(1)))))}")
        if match and not TYPES_WITH_RETIRED_WORDS.fullmatch(match.group(1)):
            for word in sorted(RETIRED_WORDS.keys() & words(match.group(1))):
                found.append(f"{path}:{number}: {match.group(1)}: write {RETIRED_WORDS[word]}, not {word}")
        if top != "Sources":
            continue
        if UNCHECKED.search(code):
            if path not in allowed:
                found.append(f"{path}:{number}: {UNCHECKED.search(code).group(0)} is not in {ALLOW_LIST.name}")
            around = lines[max(0, number - 6):number]
            if not any("//" in near for near in around):
                found.append(f"{path}:{number}: {UNCHECKED.search(code).group(0)} without its proof in a comment above")
        if path.startswith(SIMULATED) and REAL_TIME.search(code):
            found.append(f"{path}:{number}: the system's time is not simulated; use that of the loop or of ClusterClient")
        if path.startswith(SIMULATED) and "Task.yield" in code:
            found.append(f"{path}:{number}: Task.yield escapes the simulator's executor; do the work in a new Task")
        if EXIT.search(code) and not path.startswith(SINGLE_THREADED):
            found.append(f"{path}:{number}: exit handlers free what other threads still use; call _exit")
        for pattern, reason in FORBIDDEN:
            if pattern.search(code):
                found.append(f"{path}:{number}: {reason}")
    return found


def check_allow_list(swift: list[str], allowed: set[str]) -> list[str]:
    used = {path for path in swift if path.startswith("Sources/") and UNCHECKED.search((ROOT / path).read_text())}
    return [f"{ALLOW_LIST.name}: {path} needs no entry any more" for path in sorted(allowed - used)]


def check_locked_functions(swift: list[str]) -> list[str]:
    """Each `withLock` wraps a function that is the whole value of its mutex once more, until a call overflows the stack.

    Only a mutex whose type is written out is checked.
    """
    texts = {path: (ROOT / path).read_text(encoding="utf-8") for path in swift if path.startswith("Sources/")}
    aliases = {name for text in texts.values() for name in FUNCTION_ALIAS.findall(text)}
    found = []
    for path, text in texts.items():
        for mutex in MUTEX.finditer(text):
            name, value = mutex.groups()
            type_name = value.partition("<")[0].rstrip("?").split(".")[-1]
            is_function = not value.startswith("[") and ("->" in value or type_name in aliases)
            is_only_taken = set(re.findall(rf"\b{name}\.withLock\b( {{ \$0\.take\(\) }})?", text)) == {" { $0.take() }"}
            if is_function and not is_only_taken:
                number = text.count("\n", 0, mutex.start()) + 1
                found.append(f"{path}:{number}: a function in a Mutex grows with each access; put it in a struct")
    return found


def check_targets() -> list[str]:
    """A program or a probe is too small for a README of its own."""
    libraries = [folder for folder in sorted(ROOT.glob("Sources/*/[A-Z]*/")) if not folder.name.endswith("Probe")]
    return [f"{folder.relative_to(ROOT)}: has no README.md" for folder in libraries
            if any(folder.rglob("*.swift")) and not (folder / "README.md").is_file()]


def check_wording() -> list[str]:
    """Vague words in any text, and tests without a description or with a time limit."""
    found = []
    for path in tracked("*.swift", "*.md", "*.py", "*.sh", "*.yaml", "*.properties", "*.mutant", "*.c", "*.h"):
        if ROOT / path == Path(__file__).resolve():
            continue
        text = (ROOT / path).read_text(encoding="utf-8")
        rules = [(VAGUE, 'name the subject, and write "is not a"')]
        if path.endswith(".swift"):
            rules.append((UNNAMED_TEST, 'write @Test("behaviour in plain words") func name()'))
            rules.append((TIME_LIMIT, "all tests share the threads, so this also counts the time of the others; remove it"))
        for pattern, advice in rules:
            for match in pattern.finditer(text):
                number = text.count("\n", 0, match.start()) + 1
                found.append(f"{path}:{number}: {match[0].strip()}: {advice}")
    return found


def check_python_tests() -> list[str]:
    """Imports from a file of tests, and tests that measure how long something takes."""
    found = []
    for path in tracked("*.py"):
        for number, line in enumerate((ROOT / path).read_text(encoding="utf-8").split("\n"), 1):
            if re.match(r"\s*(?:from|import) (?:\w+\.)*test_", line):
                found.append(f"{path}:{number}: an import from a file of tests; move what both need to a shared module")
            if Path(path).name.startswith("test_") and STOPWATCH.search(line):
                found.append(f"{path}:{number}: a test measures time; wait for a condition, or check a counter")
    return found


def prose(page: Path) -> str:
    """The text of a page, with empty lines in place of its blocks of code."""
    return CODE_BLOCK.sub(lambda block: "\n" * block[0].count("\n"), page.read_text(encoding="utf-8"))


def anchors(page: Path) -> set[str]:
    """The anchors that GitHub gives the headings of a page."""
    headings = re.findall(r"^#+ (.*)", prose(page), re.M)
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


def check_links() -> list[str]:
    """Links to files or headings that do not exist."""
    found = []
    for path in tracked("*.md"):
        text = prose(ROOT / path)
        for link in LINK.finditer(text):
            target = (ROOT / path).parent / link[1] if link[1] else ROOT / path
            if not target.exists() or (link[2] and target.suffix == ".md" and link[2] not in anchors(target)):
                number = text.count("\n", 0, link.start()) + 1
                found.append(f"{path}:{number}: the target of the link {link[0][1:]} does not exist")
    return found


def check_named_pages() -> list[str]:
    """Pages or headings of the manual that code, alert rules or settings name, and that do not exist."""
    found = []
    for path in tracked("*.swift", "*.js", "*.html", "*.yaml", "*.yml", "*.tpl", "*.sh", "*.properties"):
        for number, line in enumerate((ROOT / path).read_text(encoding="utf-8").split("\n"), 1):
            for named in PAGE.finditer(line):
                page = ROOT / named[1]
                if not page.is_file() or (named[2] and named[2] not in anchors(page)):
                    found.append(f"{path}:{number}: {named[0]} does not exist")
    return found


def check_paths() -> list[str]:
    """Swift files that the manual names by a path from `Sources` or from the root, and that do not exist."""
    found = []
    for path in tracked("docs/*.md"):
        for number, line in enumerate(prose(ROOT / path).split("\n"), 1):
            for named in SWIFT_PATH.findall(line):
                if not (ROOT / named).exists() and not (ROOT / "Sources" / named).exists():
                    found.append(f"{path}:{number}: {named} does not exist")
    return found


def check_merges() -> list[str]:
    """Merges that were committed with their conflicts."""
    command = ["git", "grep", "-nIE", "^(<<<<<<<|>>>>>>>) "]
    found = subprocess.run(command, cwd=ROOT, check=False, capture_output=True, text=True).stdout
    return [f"{line}: an unresolved merge conflict" for line in found.splitlines()]


def main() -> int:
    allowed = set()
    if ALLOW_LIST.is_file():
        entries = [line.split("#")[0].strip() for line in ALLOW_LIST.read_text().split("\n")]
        allowed = {entry for entry in entries if entry}
    swift = [path for path in tracked("*.swift") if "/Generated/" not in path]
    found = [violation for path in swift for violation in check_swift(path, allowed)]
    found += check_allow_list(swift, allowed) + check_targets() + check_wording() + check_python_tests() + check_merges()
    found += check_links() + check_named_pages() + check_paths() + check_locked_functions(swift)
    print("\n".join(found) if found else f"{len(swift)} files comply with the rules")
    return 1 if found else 0


sys.exit(main())
