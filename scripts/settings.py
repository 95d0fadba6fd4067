#!/usr/bin/env python3
"""Checks that the code uses every supported setting.

docs/reference/configuration.md lists the supported settings. The name of each of them must occur outside of the declarations. If
its value is stored in a typed configuration (`self.loopCount = settings.int("num.network.threads")`), code outside of
Configuration must use that property. Broker defaults of topic settings are used together with the topic setting,
whose declaration names its property.
"""
import re
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
CONFIGURATION = ROOT / "Sources" / "Base" / "Configuration"
CHAOS = ROOT / "Sources" / "Program" / "Chaos"
# Declarations and their descriptions, which do not count as uses.
SILENT = (CONFIGURATION / "Declarations", CONFIGURATION / "Treatment")
# These files only describe how other settings are read.
LISTS = {"BrokerConfigValidator.swift"}
ROW = re.compile(r"^\| `([^`]+)` \|.*\| honoured(?:, for topics without a `([^`]+)`)? \|$")
PROPERTY = re.compile(r'self\.(\w+)\s*=\s*((?:(?!\n\s*self\.\w+\s*=)[\s\S])*?"([a-z0-9.*]+)")')
TOPIC_PROPERTY = re.compile(r'TopicConfig\(\s*"([a-z0-9.]+)",\s*\\(?:\.(\w+))+')


def text_of(folder: Path, skip=()) -> dict[Path, str]:
    return {path: path.read_text(encoding="utf-8") for path in sorted(folder.rglob("*.swift"))
            if not any(part in path.parents for part in skip)}


def main() -> int:
    declared = text_of(CONFIGURATION, SILENT)
    users = "\n".join(text for path, text in text_of(ROOT / "Sources", (CONFIGURATION, ROOT / "Sources" / "Tools", CHAOS)).items()
                      if "Generated" not in path.parts)
    # The typed properties of each setting.
    properties: dict[str, set[str]] = {}
    names: set[str] = set(re.findall(r'"([a-z0-9.*]+)"', users))
    for path, text in declared.items():
        if path.name in LISTS:
            continue
        for match in PROPERTY.finditer(text):
            properties.setdefault(match[3], set()).add(match[1])
        names.update(re.findall(r'"([a-z0-9.*]+)"', text))
    for name, word in TOPIC_PROPERTY.findall((SILENT[0] / "TopicConfigs.swift").read_text(encoding="utf-8")):
        names.add(name)
        properties.setdefault(name, set()).add(word)
    unread = []
    rows = [match for match in map(ROW.match, (ROOT / "docs/reference/configuration.md").read_text().splitlines()) if match]
    for row in rows:
        name = row[2] or row[1]
        used = properties.get(name)
        if name not in names:
            unread.append(f"{row[1]}: nothing asks for it")
        elif used and not any(re.search(rf"\.{word}\b", users) for word in used):
            unread.append(f"{row[1]}: nothing uses {', '.join(sorted(used))}")
    for line in unread:
        print(f"settings: {line}")
    print(f"{len(rows)} settings are supported, {len(unread)} of them are unused")
    return 1 if unread or not rows else 0


if __name__ == "__main__":
    sys.exit(main())
