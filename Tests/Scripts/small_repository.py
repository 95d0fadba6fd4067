"""A small Git repository in which scripts run with stand-in commands."""

import os
import pathlib
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]


class Repository:
    def __init__(self, path):
        self.path = path

    def write(self, name, text):
        file = self.path / name
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
        file.chmod(0o755 if text.startswith("#!") else 0o644)

    def stand_in(self, name, commands):
        self.write(name, f"#!/bin/sh\n{commands}\n")

    def run(self, *command, **variables):
        """The exit status and the lines of the output."""
        # The `python3` of a version manager starts slowly.
        path = f"{pathlib.Path(sys.executable).parent}:{os.environ['PATH']}"
        environment = {**os.environ, "PATH": path, "SWIFT": "./swift", "CI": "", "KAFKA_HOME": "", "MAKEFLAGS": "", **variables}
        result = subprocess.run(command, cwd=self.path, env=environment, timeout=300, text=True,
                                check=False, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        return result.returncode, result.stdout.splitlines()

    def commit(self):
        self.run("git", "add", ".")
        identity = ["-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false"]
        assert self.run("git", *identity, "commit", "--no-verify", "-m", "test")[0] == 0
