"""Runs the commands of `apus` against a cluster or a node."""

import contextlib
import json
import os
import subprocess

from cluster import PATIENCE, wait_until


class Shell:
    """Runs the commands with the options that select a cluster."""

    def __init__(self, program, *options):
        self.program, self.options = program, options

    def run(self, line, *more, code=0, input="", seconds=30):
        words = [self.program, *line.split(), *map(str, more), *self.options]
        result = subprocess.run(words, input=input, capture_output=True, text=True, timeout=seconds * PATIENCE, check=False)
        assert code in (None, result.returncode), f"{words}: {result.returncode}: {result.stdout}{result.stderr}"
        return result

    def json(self, line, *more, **options):
        return json.loads(self.run(line, *more, "--json", **options).stdout)

    def error(self, line, *more, code=1, **options):
        return self.run(line, *more, code=code, **options).stderr

    def configs(self, entity):
        return {config["name"]: config["value"] for config in self.json(f"configs describe {entity}")[0]["configs"]}

    def partitions(self, topic, field):
        return [partition[field] for partition in self.json(f"topics describe -t {topic}")[0]["partitions"]]


class Operator(Shell):
    """The commands for brokers and the balancer, sent to node 1."""

    def __init__(self, cluster, *options):
        super().__init__(cluster.program, "-b", f"127.0.0.1:{cluster.port + 1}", *options)

    def brokers(self, figure):
        return [broker[figure] for broker in self.json("brokers list")]

    def await_replicas(self, counts):
        wait_until(lambda: self.brokers("replicas") == counts, 20, f"the brokers have {counts} replicas", pause=0.2)


def typed(shell, line, answer):
    """The exit status, and what the command has shown on its terminal."""
    keyboard, terminal = os.openpty()
    os.write(keyboard, answer.encode())
    status = subprocess.run([shell.program, *line.split(), *shell.options], stdin=terminal, stdout=terminal, stderr=terminal,
                            timeout=120, check=False).returncode
    os.close(terminal)
    shown = b""
    with contextlib.suppress(OSError):
        while part := os.read(keyboard, 4096):
            shown += part
    os.close(keyboard)
    return status, shown.decode()


def command(node, *words, host="127.0.0.1", offset=0):
    return subprocess.run([node.program, *words, "-b", f"{host}:{node.port + offset}"], capture_output=True, timeout=60,
                          check=False)


def apus_tool(cluster, *arguments, user="admin", file=None, code=0):
    """Runs a command of Apus as `user`, and returns its output or its error."""
    told = ["--bootstrap-server", cluster.plain, "--command-config", file or cluster.client_file(user)]
    out = subprocess.run([cluster.program, *arguments, *told], capture_output=True, text=True, timeout=60, check=False)
    assert out.returncode == code, out.stdout + out.stderr
    return out.stderr if code else out.stdout
