"""`make verify`, with a program that only notes which scenario it was to run."""

import shutil
import subprocess
import sys

import pytest
from small_repository import ROOT, Repository


@pytest.fixture
def repository(tmp_path):
    repository = Repository(tmp_path)
    for name in ("a", "b", "c"):
        repository.write(f"chaos/{name}.yaml", "")
    repository.write("chaos/with-store.txt", "b\n")
    repository.write(".gitignore", "/.local/\n/.build/\n")
    repository.write("Makefile", "release:\n\t@test ! -e .build/broken\n")
    # A file in .build with the name of a scenario holds the commands that this scenario runs.
    repository.stand_in(".build/release/apus", """name=$(basename "$3" .yaml); printf "$name" >>.build/ran
                                                  [ ! -e ".build/$name" ] || . ".build/$name" """)
    (tmp_path / "scripts").mkdir()
    shutil.copy(ROOT / "scripts/verify.py", tmp_path / "scripts")
    repository.run("git", "init")
    repository.commit()
    return repository


def verify(repository, *arguments):
    """The exit status, and the scenarios that ran."""
    repository.write(".build/ran", "")
    return repository.run("scripts/verify.py", *arguments)[0], (repository.path / ".build/ran").read_text()


def last_passed(repository, part):
    words = next(line.split() for line in repository.run("scripts/verify.py", "--status")[1] if line.startswith(f"{part} "))
    return words[-2]


def head(repository):
    return repository.run("git", "rev-parse", "HEAD")[1][0][:10]


def test_a_failure_hides_nothing_and_only_it_is_repeated(repository):
    repository.write(".build/a", "exit 1")
    assert verify(repository, "chaos", "chaos-cloud") == (1, "abcb")
    assert (last_passed(repository, "chaos"), last_passed(repository, "chaos-cloud")) == ("never", head(repository))
    repository.write(".build/a", "")
    assert verify(repository, "chaos", "chaos-cloud") == (0, "a")
    assert verify(repository, "chaos") == (0, "")
    assert verify(repository, "chaos", "--again") == (0, "abc")


def test_it_continues_after_kill_9(repository):
    repository.write(".build/b", "kill -9 $(cat .build/pid)")
    assert repository.run("sh", "-c", "echo $$ >.build/pid; exec scripts/verify.py chaos")[0] == -9
    repository.write(".build/b", "")
    assert verify(repository, "chaos") == (0, "bc")


@pytest.mark.parametrize("name", ["INT", "TERM"])
def test_a_signal_ends_the_running_step(repository, name):
    repository.write(".build/b", f"""trap 'printf " ended" >>.build/ran; exit' INT; kill -{name} $(cat .build/pid)
                                     while sleep 0.05; do :; done""")
    assert repository.run("sh", "-c", "echo $$ >.build/pid; exec scripts/verify.py chaos")[0] == 1
    assert (repository.path / ".build/ran").read_text() == "ab ended"


# Runs the script with a Popen that returns only when the step has closed a pipe.
SLOW_START = """
import pathlib, runpy, subprocess

class Popen(subprocess.Popen):
    def __init__(self, command, **options):
        super().__init__(command, **options)
        if options.get("shell"):
            pathlib.Path(".build/pipe").read_text()

subprocess.Popen = Popen
runpy.run_path("scripts/verify.py", run_name="__main__")
"""


@pytest.mark.parametrize("name", ["INT", "TERM"])
def test_a_signal_ends_a_step_that_is_starting(repository, name):
    repository.write(".build/a", f"""trap 'printf " ended" >>.build/ran; exit' INT; kill -{name} $(cat .build/pid) >.build/pipe
                                     for _ in $(seq 1200); do sleep 0.05; done""")
    # A background job of a shell inherits SIGINT as ignored.
    start = 'trap "" INT; mkfifo .build/pipe; echo $$ >.build/pid; exec python3 -c "$SCRIPT" chaos'
    assert repository.run("sh", "-c", start, SCRIPT=SLOW_START)[0] == 1
    assert (repository.path / ".build/ran").read_text() == "a ended"


def test_the_environment_cannot_narrow_a_step(repository):
    repository.write(".build/b", 'test -z "$FUZZ_RUNS$PYTEST_ADDOPTS"')
    assert repository.run("scripts/verify.py", "chaos", FUZZ_RUNS="1", PYTEST_ADDOPTS="-k one")[0] == 0


def test_a_change_of_the_sources_repeats_all_steps_and_keeps_the_last_success(repository):
    assert verify(repository, "chaos") == (0, "abc")
    first = head(repository)
    repository.write("new", "")
    assert verify(repository, "chaos") == (0, "abc")
    uncommitted = last_passed(repository, "chaos")
    assert uncommitted.startswith(f"{first}+")
    repository.commit()
    repository.write(".build/c", "exit 1")
    assert verify(repository, "chaos") == (1, "abc")
    assert last_passed(repository, "chaos") == uncommitted


def test_a_step_does_not_count_if_the_sources_change_under_it(repository):
    repository.write(".build/b", "touch new")
    assert verify(repository, "chaos") == (1, "ab")
    (repository.path / "new").unlink()
    repository.write(".build/b", "")
    assert verify(repository, "chaos") == (0, "bc")


def test_seeds_run_again_whatever_the_simulator_has_recorded(repository):
    repository.stand_in("scripts/release.sh", "true")
    repository.stand_in(".build/release/apus-simulate", 'case "$*" in *--state*) ;; *) printf s >>.build/ran ;; esac')
    assert [verify(repository, "seeds", *options) for options in ([], [], ["--again"])] == [(0, "ssss"), (0, ""), (0, "ssss")]


def test_upgrades_lead_to_the_release_build(repository):
    repository.write("Makefile", "setup release:\n")
    repository.stand_in("scripts/upgrades.sh", 'printf "$APUS" >>.build/ran')
    assert verify(repository, "upgrades") == (0, ".build/release/apus")


def test_the_soak_takes_an_hour_and_can_fail_whatever_the_environment_says(repository):
    repository.write("Makefile", "release:\nsoak:\n\t@printf $(SOAK_MINUTES) >.build/ran; false\n")
    assert repository.run("scripts/verify.py", "soak", SOAK_MINUTES="3", MAKEFLAGS="i -- SOAK_MINUTES=4")[0] == 1
    assert (repository.path / ".build/ran").read_text() == "60"


def test_nothing_passes_after_a_failed_build_or_with_a_wrong_name(repository):
    assert verify(repository, "chaos", "chaoss") == (2, "")
    repository.write(".build/broken", "")
    assert verify(repository, "chaos") == (1, "")
    assert repository.run("scripts/verify.py", "chaos", MAKEFLAGS="i")[0] == 1


def test_a_tool_for_differences_hides_no_change(repository):
    repository.run("git", "config", "diff.external", "true")
    assert verify(repository, "chaos") == (0, "abc")
    repository.write("chaos/a.yaml", "changed")
    assert verify(repository, "chaos") == (0, "abc")


def test_a_run_waits_for_the_step_of_a_killed_one(repository):
    repository.write(".build/a", "kill -9 $(cat .build/pid); while [ -e .build/a ]; do sleep 0.05; done")
    assert repository.run("sh", "-c", "echo $$ >.build/pid; exec scripts/verify.py chaos")[0] == -9
    with subprocess.Popen([sys.executable, "scripts/verify.py", "chaos-cloud"], cwd=repository.path, text=True, stdout=subprocess.PIPE) as second:
        first_line = second.stdout.readline()
        (repository.path / ".build/a").unlink()
        second.communicate()
    assert (first_line.split(";")[0], second.returncode) == ("verify: waiting for another run or its step", 0)


def test_a_step_leaves_nothing_running(repository):
    repository.write(".build/a", "sleep 600 & exit 1")
    assert verify(repository, "chaos") == (1, "abc")
    assert repository.run("flock", "--wait", "60", ".local/verify/lock", "true")[0] == 0
