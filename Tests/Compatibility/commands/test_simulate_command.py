"""`apus simulate` runs the program `apus-simulate`, or says how to get it."""

import shutil
import subprocess

import pytest


@pytest.fixture(scope="module")
def lone_program(apus, tmp_path_factory):
    """A copy of the program, without the other products of the build beside it."""
    folder = tmp_path_factory.mktemp("simulate")
    shutil.copy(apus, folder / "apus")
    yield folder / "apus"
    shutil.rmtree(folder)


def stand_in(folder, name):
    """Creates an `apus-simulate` that prints `name` and its arguments."""
    script = folder / "apus-simulate"
    script.write_text(f'#!/bin/sh\nprintf "%s\\n" {name} "$@"\nexit 7\n')
    script.chmod(0o755)
    return script


def simulate(program, path, *arguments):
    result = subprocess.run([program, "simulate", *arguments], env={"PATH": str(path)}, capture_output=True, text=True,
                            check=False)
    return result.returncode, result.stdout, result.stderr


def test_it_passes_all_arguments_on_and_prefers_the_program_beside_it(lone_program, tmp_path):
    stand_in(tmp_path, "path")
    path = f"{tmp_path}/none::{tmp_path}"
    assert simulate(lone_program, path, "--seed", "a b", "--", "--help") == (7, "path\n--seed\na b\n--\n--help\n", "")
    beside = stand_in(lone_program.parent, "beside")
    found = simulate(lone_program, path)
    beside.unlink()
    assert found == (7, "beside\n", "")


def test_it_says_how_to_get_a_missing_simulator(lone_program, tmp_path):
    (tmp_path / "apus-simulate").mkdir()
    command = "scripts/release.sh apus-simulate"
    status, output, errors = simulate(lone_program, tmp_path, "--seed", "1")
    assert (status, output, command in errors) == (1, "", True)
    status, output, errors = simulate(lone_program, tmp_path, "--help")
    assert (status, command in " ".join(output.split()), errors) == (0, True, "")
