"""The commands that start nodes explain directories and ports that they cannot use, and read scenarios from pipes."""

import socket

import pytest
from cluster import free_port
from command_line import Shell


@pytest.mark.parametrize("command", ["cluster up", "demo", "demo-zones"])
def test_a_directory_that_cannot_be_created_is_explained(apus, tmp_path, command):
    (tmp_path / "file").touch()
    folder = tmp_path / "file" / "cluster"
    error = Shell(apus).error(command, "--port", free_port(), "--dir", folder)
    assert error.startswith(f"cannot write the directory of the cluster {folder}: ")
    assert error.split(": ")[-1] in ("Not a directory\n", "File exists\n")


@pytest.mark.parametrize("name", ["a,b", "a\\tb"])
def test_a_directory_that_log_dirs_cannot_name_is_refused(apus, tmp_path, monkeypatch, name):
    monkeypatch.chdir(tmp_path)
    shell = Shell(apus, "--dir", name)
    try:
        assert shell.error("cluster up -n 1 --port", free_port()).startswith("log.dirs cannot name ")
    finally:
        shell.run("cluster down", code=None)
    assert list(tmp_path.iterdir()) == []


def test_no_node_starts_if_the_port_of_a_later_one_is_in_use(apus, tmp_path):
    port = free_port()
    shell = Shell(apus, "--dir", tmp_path)
    with socket.create_server(("127.0.0.1", port + 1)):
        try:
            error = shell.error("cluster up -n 2 --port", port)
        finally:
            shell.run("cluster down", code=None)
    assert error == f"node 1 cannot start, because another process uses port {port + 1}\n"
    assert list(tmp_path.glob("*/process")) == []


def test_a_scenario_comes_from_a_pipe(apus):
    assert "has no key 'sumary'" in Shell(apus).error("chaos run /dev/stdin", input="sumary: piped\n")
