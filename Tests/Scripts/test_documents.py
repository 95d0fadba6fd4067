"""The changelog, the chart and the released data agree with the version, and the static checks find false documents."""

import json
import os
import pathlib
import re
import shutil
import subprocess
import sys

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]
RELEASES = re.findall(r"^## (.*)", (ROOT / "CHANGELOG.md").read_text(), re.MULTILINE)


def test_the_changelog_and_the_chart_have_the_version_of_the_program():
    [version] = re.findall(r'current = "(.*)"', (ROOT / "Sources/Base/Core/ApusVersion.swift").read_text())
    chart = re.findall(r"^(?:version|appVersion): (.*)", (ROOT / "packaging/helm/apus/Chart.yaml").read_text(), re.MULTILINE)
    assert [RELEASES[0], *chart] == [version] * 3


def test_every_earlier_release_has_its_data_among_the_fixtures():
    # The first release had no object store.
    wanted = {f"apus-{release}.tar.xz" for release in RELEASES[1:]} | {f"store-{release}.tar.xz" for release in RELEASES[1:-1]}
    # This kind of archive begins with 0.4.0.
    wanted |= {f"features-{release}.tar.xz" for release in RELEASES[1:-3]}
    assert wanted <= {archive.name for archive in (ROOT / "Tests/Compatibility/ReleasedData").iterdir()}


def violations(script, folder, files):
    """What a script of `make check` finds in a repository with these files. Programs in its `bin` come first."""
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
        (folder / name).chmod(0o755)
    for name in "scripts", "Sources":
        (folder / name).mkdir(exist_ok=True)
    shutil.copy(ROOT / "scripts" / script, folder / "scripts")
    subprocess.run(["git", "init", "-q"], cwd=folder, check=True)
    done = subprocess.run([sys.executable, folder / "scripts" / script], capture_output=True, text=True, check=False,
                          env=os.environ | {"PATH": f"{folder / 'bin'}:{os.environ['PATH']}"})
    assert done.stderr == ""
    return done.stdout.splitlines() if done.returncode else []


@pytest.mark.parametrize("link, exists", [
    ("docs/a.md", True), ("docs", True), ("docs/a.md#kafkas-metaproperties", True), ("#top", True),
    ("https://example.com/b.md", True), ("docs/b.md", False), ("docs/a.md#top", False), ("#kafkas-metaproperties", False),
    ("docs/a.md#a-comment", False)])
def test_a_link_needs_its_file_and_its_heading(tmp_path, link, exists):
    found = violations("tidy.py", tmp_path, {
        "README.md": f"# Top\n```\n[code](missing.md)\n```\n[text]({link})\n",
        "docs/a.md": "## Kafka's `meta.properties`\n```\n# A comment\n```\n"})
    assert found == ([] if exists else [f"README.md:5: the target of the link ({link}) does not exist"])


@pytest.mark.parametrize("named, exists", [
    ("docs/use/a.md", True), ("docs/use/a.md#the-top", True), ("https://example.com/docs/b.md", True),
    ("docs/a.md", False), ("docs/use/a.md#the-end", False)])
def test_a_page_that_code_names_needs_its_file_and_its_heading(tmp_path, named, exists):
    files = ["Tests/Log.swift", "console.js", "rules.yml", "stage.sh", "values.yaml"]
    found = violations("tidy.py", tmp_path, {"docs/use/a.md": "# The top\n"} | dict.fromkeys(files, f'\n"See {named}."\n'))
    assert found == ([] if exists else [f"{file}:2: {named} does not exist" for file in files])


def test_a_swift_test_has_no_time_limit(tmp_path):
    found = violations("tidy.py", tmp_path, {
        "Sources/Node/README.md": "", "Tests/LogTests.swift": '@Test("reads", .timeLimit(.minutes(1)))\n'})
    assert [line.split(": ")[:2] for line in found] == [["Tests/LogTests.swift:1", ".timeLimit"]]


def test_a_swift_file_that_the_manual_names_must_exist(tmp_path):
    found = violations("tidy.py", tmp_path, {
        "docs/use/a.md": "`Node/Log.swift`, `Tests/LogTests.swift`\n`Node/Moved+Away.swift`\n", "Sources/Node/README.md": "",
        "Sources/Node/Log.swift": "", "Tests/LogTests.swift": ""})
    assert found == ["docs/use/a.md:2: Node/Moved+Away.swift does not exist"]


@pytest.mark.parametrize("declaration, body, is_allowed", [
    (" = Mutex<@Sendable () -> Void>({})", "$0", False), (" = Mutex<Log.Handler?>(nil)", "$0", False),
    (": Mutex<Handler?>", "$0.take()", True), (" = Mutex<[@Sendable () -> Void]>([])", "$0", True),
    (" = Mutex<Pair?>(nil)", "$0", True), (" = Mutex<Done<Int>?>(nil)  // Set once.", "$0", False)])
def test_a_function_that_is_the_value_of_a_mutex_may_only_be_taken(tmp_path, declaration, body, is_allowed):
    found = violations("tidy.py", tmp_path, {
        "Sources/Node/README.md": "",
        "Sources/Node/Log.swift": f"let slot{declaration}\nself.slot.withLock {{ {body} }}\n"
                                  "typealias Handler =\n    @Sendable (Int) async -> Void\ntypealias Pair = (Int, Int)\n"
                                  "func first() -> Int { 1 }\ntypealias Done<Value> = (Value) -> Void\n"})
    remedy = "Sources/Node/Log.swift:1: a function in a Mutex grows with each access; put it in a struct"
    assert found == ([] if is_allowed else [remedy])


@pytest.mark.parametrize("listed, text, violation", [
    (["Log"], "import Log\n", None),
    ([], "import Log\n", "Sources/High/Tool/Tool.swift: imports Log, which the manifest does not list for Tool"),
    (["Log"], "", "Package.swift: Tool lists Log and never imports it")])
def test_a_target_imports_what_the_manifest_lists(tmp_path, listed, text, violation):
    targets = [{"name": "Log", "type": "regular", "path": "Sources/Low/Log", "dependencies": []},
               {"name": "Tool", "type": "regular", "path": "Sources/High/Tool",
                "dependencies": [{"byName": [name, None]} for name in listed]}]
    found = violations("imports.py", tmp_path, {
        "bin/swift": f"#!/bin/sh\necho '{json.dumps({'targets': targets})}'\n", "Sources/High/Tool/Tool.swift": text})
    assert found == ([violation] if violation else [])


@pytest.mark.parametrize("folder, name, is_pure", [("Cluster", "New", True), ("Base", "ConfigValues", True), ("Node", "New", False)])
def test_a_target_is_pure_by_its_folder_or_its_name(tmp_path, folder, name, is_pure):
    path = f"Sources/{folder}/{name}"
    targets = [{"name": name, "type": "regular", "path": path, "dependencies": []}]
    found = violations("imports.py", tmp_path, {
        "bin/swift": f"#!/bin/sh\necho '{json.dumps({'targets': targets})}'\n", f"{path}/Clock.swift": "import Glibc\n"})
    assert found == ([f"{path}/Clock.swift: {name} is pure and imports Glibc"] if is_pure else [])
