#!/usr/bin/env python3
"""Checks the imports of every target against the manifest, and the manifest against the order of its targets.

A target may import what it depends on, and must import each dependency that it has not through another one. A module depends
only on modules above it, and a pure module does not reach the system. `apus` must not contain Foundation, because that would
double the size of the release program; `FoundationEssentials` is sufficient. Prints one line for each violation and exits with 1
if there are any.
"""
import json
import re
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
TOOLCHAIN = {"Swift", "Synchronization", "Glibc", "Foundation", "FoundationEssentials", "Dispatch", "Testing"}
PURE = ("Sources/Cluster/", "Sources/Base/Core/", "Sources/Base/ConfigValues/", "Sources/Base/Configuration/",
        "Sources/Program/Chaos/FaultTruth/")
# These call the C library for memory, or for the terminal.
NOT_PURE = ("Sources/Base/Core/ByteSlices/", "Sources/Base/Configuration/CommandLineArguments/", "Sources/Cluster/Tables/Parquet/")
WORLD = {"Glibc", "Foundation", "FoundationEssentials", "Dispatch", "System", "Log"}
IMPORT = re.compile(r"^(?:@\w+(?:\(\w+\))? )?(?:(?:public|package|internal|fileprivate|private) )?import (?:\w+ )?(\w+)", re.M)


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
    released = {"apus", *dependencies.get("apus", ())}
    found = []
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
                if str(path).startswith(PURE) and not str(path).startswith(NOT_PURE) and module in WORLD:
                    found.append(f"{path}: {name} is pure and imports {module}")
        if any(folder.rglob("*.swift")):
            unused = sorted(listed - imported - programs - {module for other in listed for module in dependencies[other]})
            found += [f"Package.swift: {name} lists {module} and never imports it" for module in unused]
        if target["type"] != "test":
            below = [module for module in listed if order.get(module, -1) > order[name]]
            found += [f"Package.swift: {name} stands above {module} and may not depend on it" for module in sorted(below)]
    print("\n".join(found) if found else f"{len(targets)} targets match the manifest")
    return 1 if found else 0


sys.exit(main())
