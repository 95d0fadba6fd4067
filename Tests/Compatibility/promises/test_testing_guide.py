"""The examples of docs/start/testing.md, and the Python package of the wheel from its sources. Tests/Packaging installs it."""

import os
import pathlib
import signal
import subprocess
import sys

import guide
import pytest
from cluster import PATIENCE, ROOT, wait_until
from kafka_installation import kafka_home
from tools import GO, needs, needs_kafka


class Project:
    """A reader's directory with the examples. Its programs have `apus` on the path, and their own TMPDIR."""

    def __init__(self, apus, folder):
        self.folder, self.temporary = folder, folder / "tmp"
        self.temporary.mkdir()
        guide.write_files(folder)
        (folder / "bin").mkdir()
        (folder / "bin" / "apus").symlink_to(apus)
        inherited = {name: value for name, value in os.environ.items() if not name.startswith("PYTEST_")}
        self.environment = inherited | {
            "APUS": apus, "PATH": f"{folder / 'bin'}:{os.environ['PATH']}", "TMPDIR": str(self.temporary),
            "PYTHONPATH": str(ROOT / "packaging" / "python"), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}

    def run(self, *words, status=0):
        done = subprocess.run(words, cwd=self.folder, env=self.environment, capture_output=True, text=True,
                              timeout=60 * PATIENCE, check=False)
        assert done.returncode == status, done.stdout + done.stderr
        return done.stdout

    def pytest(self, *words, status=0):
        return self.run(sys.executable, "-m", "pytest", "-p", "apus.pytest_plugin", "--strict-markers",
                        "--basetemp", self.folder / "pytest", *words, status=status)

    def test(self, text, *words, status=0):
        (self.folder / "test_mine.py").write_text(text)
        return self.pytest("test_mine.py", *words, status=status)

    def stand_in(self, script):
        """A program that fails in a way in which Apus cannot be made to."""
        program = self.folder / "stand-in"
        program.write_text(f"#!/bin/sh\n{script}\n")
        program.chmod(0o755)
        self.environment["APUS"] = str(program)

    def leftovers(self):
        """The files in its TMPDIR, and the processes that have this variable."""
        found = list(self.temporary.iterdir())
        for process in pathlib.Path("/proc").glob("[0-9]*"):
            try:
                variables = (process / "environ").read_bytes().split(b"\0")
            except OSError:
                continue  # It has ended, or belongs to another user.
            if f"TMPDIR={self.temporary}".encode() in variables:
                found.append(process)
        return found


@pytest.fixture
def project(apus, tmp_path):
    return Project(apus, tmp_path)


def test_the_fixture_runs_the_examples_and_leaves_nothing(project):
    assert " 2 passed " in project.pytest("test_orders.py", "test_topics.py")
    assert project.leftovers() == []


def test_a_cluster_works_without_pytest(project):
    without_pytest = "import runpy, sys; sys.modules['pytest'] = None; runpy.run_path('subjects.py')"
    assert project.run(sys.executable, "-c", without_pytest).strip() == "[]"
    assert project.leftovers() == []


@needs_kafka
def test_the_example_in_java_produces(project):
    jars = [str(jar) for name in ("kafka-clients", "slf4j-api") for jar in kafka_home().glob(f"libs/{name}-*.jar")]
    assert project.run("java", "-cp", ":".join(jars), "Orders.java") == "orders-0@0\n"
    assert project.leftovers() == []


@needs(GO)
def test_the_example_in_go_connects(project):
    project.environment |= {"GOCACHE": str(ROOT / ".local" / "go"), "GOPROXY": "off", "CGO_ENABLED": "0"}
    assert "--- PASS: TestTheBrokerListens" in project.run("go", "test", "-v", "-count=1", "apus_test.go")
    assert project.leftovers() == []


def test_every_example_has_a_test():
    """Tests/Packaging runs the two blocks of the shell, and the command of the recipe for Testcontainers."""
    assert list(guide.FILES) == ["test_orders.py", "test_topics.py", "subjects.py", "Orders.java", "apus_test.go"]
    assert guide.PAGE.count("```") // 2 == len(guide.FILES) + 3


def test_parallel_tests_have_their_own_clusters(project):
    assert " 4 passed " in project.test("""
import pathlib, pytest

@pytest.mark.parametrize("number", range(4))
def test_it(apus_cluster, number):
    pathlib.Path(f"{apus_cluster.cluster_id}.id").touch()
""", "-p", "xdist.plugin", "-n", "2")
    assert (len(list(project.folder.glob("*.id"))), project.leftovers()) == (4, [])


def test_markers_add_up_and_the_closer_one_applies(project):
    project.test("""
import pytest
from confluent_kafka.admin import AdminClient, ConfigResource

pytestmark = pytest.mark.apus(topics={"a": 2, "b": 2}, configs={"num.partitions": 4, "log.cleanup.policy": ["compact", "delete"]})

@pytest.mark.apus(topics={"b": 3}, configs={"num.partitions": 5})
@pytest.mark.apus(topics=["c"])
def test_it(apus_cluster):
    admin = AdminClient({"bootstrap.servers": apus_cluster.bootstrap_servers})
    topics = admin.list_topics(timeout=60).topics
    assert {name: len(topics[name].partitions) for name in "abc"} == {"a": 2, "b": 3, "c": 5}
    [configs] = admin.describe_configs([ConfigResource("topic", "a")]).values()
    assert configs.result()["cleanup.policy"].value == "compact,delete"
""")


@pytest.mark.parametrize("arguments, problem", [
    ("configs={'num.partitions': 'many'}", "num.partitions"),
    ("topics=['not valid']", "not valid"),
    ("topic='orders'", "takes only these keywords: topics, configs, timeout")])
def test_a_failed_start_shows_its_cause(project, arguments, problem):
    output = project.test(f"import pytest\n@pytest.mark.apus({arguments})\ndef test_it(apus_cluster): pass\n", status=1)
    assert (problem in output, "cluster.py" in output, project.leftovers()) == (True, False, []), output


@pytest.mark.parametrize("script, problem", [
    ("trap '' TERM; exec sleep 1000", "was not ready after 0.5 s"),
    ("echo hello; exec sleep 1000", "instead of its addresses")])
def test_a_program_that_is_never_ready_is_ended(project, script, problem):
    project.stand_in(script)
    timeout = 0.5 if "trap" in script else 60
    output = project.test(f"import pytest\n@pytest.mark.apus(timeout={timeout})\ndef test_it(apus_cluster): pass\n", status=1)
    assert (problem in output, project.leftovers()) == (True, []), output


def test_a_missing_program_is_named(project):
    project.environment["APUS"] = str(project.folder / "none")
    assert f"cannot run {project.folder}/none: No such file" in project.pytest("test_orders.py", status=1)


def test_a_failed_test_shows_the_log_and_a_killed_node_leaves_nothing(project):
    output = project.test("""
import os, pytest

@pytest.mark.apus(configs={"num.partitons": 2})
def test_it(apus_cluster):
    os.kill(apus_cluster.pid, 9)
    os.waitid(os.P_PID, apus_cluster.pid, os.WEXITED | os.WNOWAIT)
    assert False
""", status=1)
    log, warnings = output.split(" Captured Apus log call ")[1].split(" warnings summary ")
    assert ("num.partitions" in log, "has ended with status -9" in log, "num.partitons" in warnings) == (True, True, True)
    assert project.leftovers() == []


def test_a_node_ends_with_the_process_that_started_it(project):
    assert project.run(sys.executable, "-c", """
import apus, os
cluster = apus.Cluster()
cluster.start()
print(cluster.directory.is_dir(), flush=True)
os.kill(os.getpid(), 9)
""", status=-signal.SIGKILL) == "True\n"
    wait_until(lambda: project.leftovers() == [], 30, "the node has ended and removed its data")
