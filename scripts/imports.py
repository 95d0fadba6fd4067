#!/usr/bin/env python3
"""Checks the imports of every target against the manifest, and the manifest against the order of its targets.

A target must import exactly the targets that it lists as dependencies, and of other folders of `Sources` only what the README
of its own folder allows. Dependencies must be declared before the target,
and targets without I/O must not import I/O modules. `apus` must not contain Foundation, because that would double the size
of the release program; `FoundationEssentials` is sufficient. Prints one line for each violation and exits with 1 if there are any.
"""
import json
import re
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
TOOLCHAIN = {"Swift", "Synchronization", "Glibc", "Foundation", "FoundationEssentials", "Dispatch", "Testing"}
PURE_FOLDER = ROOT / "Sources/Cluster"
PURE_ELSEWHERE = {"ApusCore", "ConfigValues", "Configuration", "TimeZones", "FaultTruth"}
WORLD = {"Glibc", "Foundation", "FoundationEssentials", "Dispatch"}
IMPORT = re.compile(r"^(?:@\w+(?:\(\w+\))? )?(?:(?:public|package|internal|fileprivate|private) )?import (?:\w+ )?(\w+)", re.M)


def check_folders(targets: list[dict], dependencies: dict[str, set[str]]) -> list[str]:
    """Dependencies that the line "May import" of a folder does not name, either as a target or by their folder."""
    paths = {target["name"]: Path(target.get("path") or "").parts for target in targets}
    folders = {name: parts[1] for name, parts in paths.items() if len(parts) == 3 and parts[0] == "Sources"}
    found = []
    for name, folder in folders.items():
        readme = f"Sources/{folder}/README.md"
        # The list ends with its clause, and "`SASL` of `Node`" does not allow the rest of `Node`.
        clause = re.search(r"\*\*May import:\*\*([^;.]*)|\Z", (ROOT / readme).read_text(encoding="utf-8"))[1] or ""
        if clause.strip() == "everything":
            continue
        allowed = {folder, *re.findall(r"`(\w+)`", re.sub(r"\bof\s+`\w+`", "", clause))}
        refused = sorted(module for module in dependencies[name] if not {module, folders.get(module)} & allowed)
        found += [f'{readme}: {name} depends on {module}, which "May import" does not allow' for module in refused]
    return found


def main() -> int:
    # With its own directory, it does not wait for a build that is running.
    dump = subprocess.run(["swift", "package", "--scratch-path", ".build/manifest", "dump-package"], cwd=ROOT, check=True,
                          capture_output=True, text=True)
    targets = json.loads(dump.stdout)["targets"]
    order = {target["name"]: index for index, target in enumerate(targets)}
    # A test may depend on a program that it starts but does not import.
    programs = {target["name"] for target in targets if target["type"] == "executable"}
    dependencies = {
        target["name"]: {next(iter(dependency.values()))[0] for dependency in target["dependencies"]}
        for target in targets
    }
    released = {"apus"}
    for name in sorted(order, key=order.get, reverse=True):
        if name in released:
            released |= dependencies[name]
    found = check_folders(targets, dependencies)
    for target in targets:
        name = target["name"]
        if target["type"] == "system":
            continue
        folder = ROOT / (target.get("path") or ("Tests/" if target["type"] == "test" else "Sources/") + name)
        listed = dependencies[name]
        imported = set()
        for file in sorted(folder.rglob("*.swift")):
            for module in IMPORT.findall(file.read_text(encoding="utf-8")):
                imported.add(module)
                path = file.relative_to(ROOT)
                if module not in listed | TOOLCHAIN:
                    found.append(f"{path}: imports {module}, which the manifest does not list for {name}")
                if name in released and module == "Foundation":
                    found.append(f"{path}: {name} is part of apus and imports Foundation")
                if (PURE_FOLDER in folder.parents or name in PURE_ELSEWHERE) and module in WORLD:
                    found.append(f"{path}: {name} is pure and imports {module}")
        if any(folder.rglob("*.swift")):
            unused = sorted(listed - imported - programs)
            found += [f"Package.swift: {name} lists {module} and never imports it" for module in unused]
        if target["type"] != "test":
            below = [module for module in listed if order.get(module, -1) > order[name]]
            found += [f"Package.swift: {name} stands above {module} and may not depend on it" for module in sorted(below)]
    print("\n".join(found) if found else f"{len(targets)} targets match the manifest")
    return 1 if found else 0


sys.exit(main())
