"""On a terminal, a change of configs that can lose records says so, and asks."""

import time

import pytest
from cluster import free_port
from command_line import Shell, typed
from records import produce
from single_node import SingleNode, serving


@pytest.fixture(scope="module")
def shell(apus, tmp_path_factory):
    """Each topic has three records from two days ago and two from now. Retention never runs."""
    node = SingleNode(apus, tmp_path_factory.mktemp("retention"), free_port(), [
        "default.replication.factor=1", "min.insync.replicas=1", "log.retention.hours=30", "log.initial.task.delay.ms=86400000"])
    with serving(node):
        address, now = f"127.0.0.1:{node.port}", int(time.time() * 1000)
        shell = Shell(apus, "-b", address)
        for name, options in [("kept", "-c retention.ms=-1"), ("changed", "-c retention.ms=-1"), ("plain", "")]:
            shell.run(f"topics create -t {name} {options}")
            produce({"bootstrap.servers": address}, name, [{"value": "x", "timestamp": now - days * 86_400_000} for days in (2, 2, 2, 0, 0)])
        yield shell


@pytest.mark.parametrize(("line", "loss"), [
    ("configs set --topic kept retention.ms=1d", "kept has 5 records; with this retention.ms, older records are deleted"),
    ("configs delete --topic kept retention.ms", "without retention.ms, depending on the default, older records"),
    ("topics alter -t kept -c retention.bytes=10", "the oldest records are deleted"),
    ("configs set --topic kept --append cleanup.policy=compact", "only the newest record of each key stays"),
    ("configs set --topic kept unclean.leader.election.enable=TRUE", "an election can lose acknowledged records"),
    ("configs set --broker-defaults log.retention.ms=1d", "plain has 5 records; with this retention.ms"),
])
def test_nothing_changes_without_a_yes(shell, line, loss):
    before = shell.configs("--broker-defaults")
    status, shown = typed(shell, line, "\n")
    assert (status, loss in shown, shown.count(" records; ")) == (1, True, 1), shown
    assert (shell.configs("--topic kept"), shell.configs("--broker-defaults")) == ({"retention.ms": "-1"}, before)


def test_a_yes_a_harmless_change_and_a_script_go_through(shell):
    for words, answer in [("retention.ms=-1", "n\n"), ("retention.ms=1d", "y\n"), ("retention.ms=1h --yes", "n\n")]:
        status, shown = typed(shell, f"configs set --topic changed {words}", answer)
        assert (status, "Continue?" in shown) == (0, answer == "y\n"), shown
    shell.run("configs set --topic changed retention.ms=3")
    assert shell.configs("--topic changed") == {"retention.ms": "3"}
