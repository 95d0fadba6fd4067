"""`make install`, and the commands that need shipped files. Tests/Packaging tests the package, image and chart."""

import json
import os
import pathlib
import re
import shutil
import signal
import subprocess

import pytest
from cluster import ROOT, free_port, is_listening, wait_until
from demo_output import PORTS
from demo_output import commands as printed_commands
from interfaces import commands
from tools import SYSTEMD, needs

# Not even root can create a file here.
READ_ONLY = "/proc"

SCENARIO = """\
summary: Both fault libraries are loaded.
topics: [{name: orders, partitions: 1}]
workload: {rate: 100, warm-up: 200 ms, duration: 1 s}
faults:
  - {at: 100 ms, clock: node 0, shift: 1 s, for: 200 ms}
  - {at: 100 ms, slow-disk: node 1, write: 1 ms, for: 200 ms}
expect: {lost: 0}
"""


def run(*words, **options):
    return subprocess.run(words, capture_output=True, text=True, timeout=240, check=False, **options)


def succeed(*words, **options):
    done = run(*words, **options)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def make(*words):
    return run("make", "--silent", "-C", ROOT, *words, umask=0o077)


def files(folder):
    return sorted(str(path.relative_to(folder)) for path in folder.rglob("*") if not path.is_dir())


@pytest.fixture(scope="module")
def prefix(apus, tmp_path_factory):
    """An installation, which has been moved."""
    folder = tmp_path_factory.mktemp("installation")
    done = make("install", f"PROGRAM={apus}", f"PREFIX={folder}/first")
    assert done.returncode == 0, done.stderr
    yield (folder / "first").rename(folder / "moved")
    shutil.rmtree(folder)


@pytest.fixture
def installed(prefix):
    return prefix / "bin" / "apus"


@pytest.fixture
def environment(tmp_path):
    (tmp_path / "tmp").mkdir()
    return os.environ | {"TMPDIR": str(tmp_path / "tmp")}


def test_an_installation_replaces_the_last_one_and_is_removed_without_other_files(apus, tmp_path):
    where = [f"DESTDIR={tmp_path}/with space", "PREFIX=/opt/apus"]
    root = tmp_path / "with space" / "opt" / "apus"
    (root / "bin").mkdir(parents=True)
    (root / "bin").chmod(0o2775)
    (root / "share" / "apus" / "chaos").mkdir(parents=True)
    for name in ["bin/other", "share/apus/chaos/mine.yaml", "share/apus/chaos/dropped.yaml"]:
        (root / name).touch()
    (root / "share" / "apus" / "installed-files").write_text("share/apus/chaos/dropped.yaml\n")

    assert make("install", f"PROGRAM={apus}", *where).stderr == ""
    listed = (root / "share" / "apus" / "installed-files").read_text().splitlines()
    others = ["bin/other", "share/apus/chaos/mine.yaml"]
    assert files(root) == sorted([*listed, *others, "share/apus/installed-files"])
    assert {(root / name).stat().st_mode & 0o7777 for name in listed} == {0o644, 0o755}
    assert (root / "bin").stat().st_mode & 0o7777 == 0o2775
    assert "\nExecStart=/opt/apus/bin/apus server " in (root / "lib/systemd/system/apus.service").read_text()

    assert make("uninstall", *where).stderr == ""
    assert files(root) == others
    assert not (root / "lib" / "apus").exists()
    assert "has installed nothing" in make("uninstall", *where).stderr


@pytest.mark.parametrize("variable, problem", [("PREFIX={}/a b", "LD_PRELOAD"), ("PROGRAM={}/none", "make release")])
def test_a_refused_installation_installs_nothing(apus, tmp_path, variable, problem):
    done = make("install", f"PROGRAM={apus}", f"PREFIX={tmp_path}", variable.format(tmp_path))
    assert (done.returncode, files(tmp_path)) == (2, [])
    assert problem in done.stderr


def test_the_manual_has_every_command_and_option(installed, prefix):
    pages = {}
    for page in (prefix / "share" / "man" / "man1").iterdir():
        done = run("groff", "-man", "-ww", "-Tascii", "-P-cbou", "-rLL=300n", page)
        assert (done.returncode, done.stderr) == (0, ""), page
        pages[page.stem] = done.stdout
    for interface in commands(installed):
        path, option = re.fullmatch(r"\w+ (apus(?: \w[\w-]*)*)(?: (-\S+).*)?", interface).groups()
        assert (option or path) in pages["-".join(path.split()[:2])], interface


@needs(SYSTEMD)
def test_systemd_accepts_the_unit(installed, prefix, tmp_path):
    unit = (prefix / "lib/systemd/system/apus.service").read_text()
    (tmp_path / "apus.service").write_text(unit.replace("/first/bin/", "/moved/bin/"))
    done = run("systemd-analyze", "verify", "--recursive-errors=no", "--man=no", tmp_path / "apus.service")
    assert (done.returncode, done.stderr) == (0, "")


def test_the_chart_has_the_version_of_the_program(apus):
    version = succeed(apus, "--version").split()[1]
    assert f"\nappVersion: {version}\n" in (ROOT / "packaging/helm/apus/Chart.yaml").read_text()


def test_the_demo_runs_in_a_directory_that_cannot_be_written(installed, environment):
    output = succeed(installed, "demo", "--records", "2000", "--rate", "1000", "--port", str(free_port()), "--stop",
                     cwd=READ_ONLY, env=environment)
    assert f"starting 3 nodes in {environment['TMPDIR']}/apus-{os.geteuid()}/demo\n" in output


@pytest.mark.parametrize("name, is_used", [("a b", True), ("a,b", False), ("a\\b", False)])
def test_a_demo_uses_the_working_directory_if_a_config_can_name_it(installed, environment, tmp_path, name, is_used):
    (tmp_path / name).mkdir()
    output = run(installed, "demo", "--program", "/bin/false", cwd=tmp_path / name, env=environment).stdout
    parent = tmp_path / name / ".local" if is_used else tmp_path / "tmp" / f"apus-{os.geteuid()}"
    assert output == f"starting 3 nodes in {parent}/demo\n"


def test_a_demo_does_not_follow_a_link_in_the_temporary_directory(installed, environment, tmp_path):
    (tmp_path / "elsewhere").mkdir()
    (tmp_path / "tmp" / f"apus-{os.geteuid()}").symlink_to(tmp_path / "elsewhere")
    done = run(installed, "demo", "--program", "/bin/false", cwd=READ_ONLY, env=environment)
    assert (done.returncode, list((tmp_path / "elsewhere").iterdir())) == (1, [])
    assert "is not a directory that only you can write" in done.stderr


def test_the_secure_demo_runs_there_too_and_without_kcat(installed, environment, tmp_path, fixed_ports):
    wait_until(lambda: not any(map(is_listening, PORTS)), 120, "the ports of the example clusters are free")
    (tmp_path / "bin").mkdir()
    for tool in ["bash", "cat", "dirname", "mkdir", "openssl", "rm"]:
        (tmp_path / "bin" / tool).symlink_to(shutil.which(tool))
    environment["PATH"] = str(tmp_path / "bin")
    output = tmp_path / "output"
    with output.open("wb") as file:
        demo = subprocess.Popen([installed, "demo-secure"], cwd=READ_ONLY, env=environment, stdout=file, stderr=file)
    try:
        wait_until(lambda: "Ctrl-C to stop" in output.read_text() or demo.poll() is not None, 90, "it is ready")
        assert demo.poll() is None, output.read_text()
        write, read = printed_commands(output.read_text(), "alice")
        assert succeed("/bin/sh", "-c", f"{write} >&2 && {read}", env=environment) == "hello\n"
    finally:
        demo.send_signal(signal.SIGINT)
        status = demo.wait(60)
    assert (status, files(tmp_path / "tmp")) == (0, [])


def test_scenarios_are_the_shipped_ones_and_those_in_the_working_directory(installed, environment, tmp_path):
    def listed(folder):
        return [line.split()[0] for line in succeed(installed, "chaos", "list", cwd=folder).splitlines()[1:]]

    shipped = sorted(path.stem for path in (ROOT / "chaos").glob("*.yaml"))
    assert listed(READ_ONLY) == shipped
    (tmp_path / "chaos").mkdir()
    (tmp_path / "chaos" / "libraries.yaml").write_text(SCENARIO)
    assert listed(tmp_path) == sorted([*shipped, "libraries"])
    result = json.loads(succeed(installed, "chaos", "run", "libraries", "--json", cwd=tmp_path, env=environment))
    assert sorted(fault["kind"] for fault in result["faults"]) == ["clock", "slow-disk"]


@pytest.mark.long
def test_a_shipped_scenario_runs_by_its_name(installed, environment):
    assert "zone-killed against ours" in succeed(installed, "chaos", "run", "zone-killed", cwd=READ_ONLY, env=environment)


@pytest.mark.parametrize("words, problem", [
    ("chaos run zone-kiled", "did you mean 'zone-killed'?"),
    ("chaos run ./zone-killed.yaml", "there is no such file"),
    ("chaos run zone-killed --cluster kafka", "set KAFKA_HOME"),
    ("demo-secure --configs /proc", "cannot read /proc/prepare.sh"),
    ("manual /proc/pages", "cannot write to /proc/pages")])
def test_errors_name_what_is_missing(installed, words, problem):
    done = run(installed, *words.split(), cwd=READ_ONLY, env={})
    assert done.returncode == 1
    assert problem in done.stderr


@pytest.mark.parametrize("words", ["chaos run zone-killed", "chaos list", "demo-secure"])
def test_a_program_without_its_files_says_how_to_install_them(installed, tmp_path, words):
    alone = pathlib.Path(tmp_path, "apus")
    alone.hardlink_to(installed)
    done = run(alone, *words.split(), cwd=READ_ONLY)
    alone.unlink()
    assert done.returncode == 1
    assert "'make install'" in done.stderr
