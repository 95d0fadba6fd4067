"""Each option of the Kafka tools that `apus` replaces is taken, or refused with what to use instead."""

import collections
import os
import pathlib
import re
import subprocess

import pytest
from cluster import KAFKA, PATIENCE
from tools import needs_kafka

SECTION = re.compile(r"^\[(.+) = (.+)\]\n([^\[]*)", re.MULTILINE)
SECTIONS = [(tool, command, names.split()) for tool, command, names
            in SECTION.findall(pathlib.Path(__file__).with_name("kafka-tools.txt").read_text())]
TOOLS = sorted({tool.split()[0] for tool, _, _ in SECTIONS})


def is_handled(apus, command, name):
    """An option with a value takes the first --help, and the second one keeps the command from running."""
    done = subprocess.run([apus, *command.split(), name, "--help", "--help"], capture_output=True, text=True, check=False,
                          timeout=30 * PATIENCE)
    return done.returncode == 0 or bool(re.search(rf"{re.escape(name)} is not supported: \w*.{{10}}|--help: expected", done.stderr))


@pytest.mark.parametrize("tool", TOOLS)
def test_each_option_is_taken_or_refused_with_advice(apus, tool):
    names = [(command, name) for each, command, names in SECTIONS if each.split()[0] == tool for name in names]
    assert [(command, name) for command, name in names if not is_handled(apus, command, name)] == []


def test_an_unknown_option_does_not_count_as_handled(apus):
    assert not is_handled(apus, "topics create", "--replica-list") and not is_handled(apus, "topics", "--rename")


def test_the_list_has_each_tool_of_the_manual():
    page = (pathlib.Path(__file__).parents[3] / "docs/reference/commands.md").read_text()
    assert sorted(set(re.findall(r"`kafka-([a-z-]+)`", page))) == TOOLS


def test_the_manual_lists_every_command(apus):
    script = pathlib.Path(__file__).parents[3] / "scripts/commands.py"
    done = subprocess.run([script, apus, "--check"], capture_output=True, text=True, check=False, timeout=120 * PATIENCE)
    assert done.returncode == 0, done.stdout + done.stderr


def names_in_help(tool, *subcommand):
    """The options and subcommands of a tool. Kafka has two formats of help."""
    # Some tools end their JVM after the help, so they cannot share one.
    done = subprocess.run([KAFKA, tool, *subcommand, "--help"], capture_output=True, text=True, check=False,
                          timeout=120 * PATIENCE, env=os.environ | {"KAFKA_JIT": "1"})
    text = done.stdout + done.stderr
    if "usage: " not in text:
        return set(re.findall(r"^--[a-z][\w.-]*", text, re.MULTILINE))
    usage = text[text.index("usage: "):].split("\n\n")[0]
    return set(re.findall(r"(?<![\w-])--[\w.-]*\w", usage)) | set(re.findall(r"^    ([a-z][\w-]+)(?:  |$)", text, re.MULTILINE))


@pytest.mark.long
@needs_kafka
@pytest.mark.parametrize("tool", TOOLS)
def test_the_list_has_the_options_of_kafka(tool):
    listed = collections.defaultdict(set)
    for each, _, names in SECTIONS:
        if each.split()[0] == tool:
            listed[tuple(each.split()[1:])] |= set(names)
    real = set().union(*(names_in_help(tool, *subcommand) for subcommand in {(), *listed}))
    assert set().union(*listed.values()) == real
