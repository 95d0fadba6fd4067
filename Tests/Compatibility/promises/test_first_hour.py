"""The examples of docs/start/first-hour.md run as they are written, and print what the page shows. Only the ports differ."""

import os
import pathlib
import re
import signal
import subprocess
import sys

from cluster import KAFKA, ROOT, free_port, wait_until
from kafka_installation import kafka_home
from tools import APACHE_KAFKA

FIRST_PORT = 19092
# The paragraph before a block of code, the language of the block, and its text.
BLOCK = re.compile(r"((?:^.+\n)*)\n```(\w*)\n((?s:.*?))^```$", re.MULTILINE)
INTERRUPT = "^C"


def client_only(home):
    """A Kafka with only the client and its logging API, which the page says a project needs. Java starts faster with it."""
    (home / "libs").mkdir(parents=True)
    for name in "kafka-clients", "slf4j-api":
        for jar in kafka_home().glob(f"libs/{name}-*.jar"):
            (home / "libs" / jar.name).symlink_to(jar)
    return str(home)


class Terminal:
    """A shell in the reader's directory. `apus` is the program under test, and its cluster begins at `port`."""

    def __init__(self, apus, folder, port):
        self.folder = folder
        self.prelude = f'apus() {{ [ "$1 $2" != "cluster up" ] || set -- "$@" --port {port}; "$APUS" "$@"; }}'
        self.environment = os.environ | {
            "APUS": apus, "PATH": f"{pathlib.Path(sys.executable).parent}:{os.environ['PATH']}", "PYTHONUNBUFFERED": "1",
            "KAFKA_HOME": client_only(folder / "kafka"), "JAVA_TOOL_OPTIONS": "-XX:+UseSerialGC -XX:TieredStopAtLevel=1"}

    def run(self, script, interrupt_after=None):
        """The lines that a script prints. It gets Ctrl-C when it has printed `interrupt_after` of them."""
        output, errors = self.folder / "output", self.folder / "errors"
        with open(output, "w") as stdout, open(errors, "w") as stderr:
            # A test run in the background ignores SIGINT, and its children would inherit that.
            shell = subprocess.Popen(
                ["env", "--default-signal=INT", "bash", "-eo", "pipefail", "-c", f"{self.prelude}\n{script}"], cwd=self.folder,
                env=self.environment, stdin=subprocess.DEVNULL, stdout=stdout, stderr=stderr, start_new_session=True)
        try:
            if interrupt_after is not None:
                wait_until(lambda: output.read_text().count("\n") >= interrupt_after or shell.poll() is not None, 30,
                           f"{script} prints {interrupt_after} lines; see {self.folder}")
                assert shell.poll() is None, f"{script} has ended before Ctrl-C: {errors.read_text()}"
                os.killpg(shell.pid, signal.SIGINT)
            wait_until(lambda: shell.poll() is not None, 30, f"{script} ends; see {self.folder}")
        finally:
            if shell.poll() is None:
                os.killpg(shell.pid, signal.SIGKILL)
                shell.wait()
        assert shell.returncode == 0, f"{script}: {errors.read_text()}; see {self.folder}"
        return output.read_text().splitlines()

    def replay(self, transcript):
        """Runs each command after a `$`, and compares its output. Partitions may take turns in any order."""
        for step in re.split(r"^\$ ", transcript, flags=re.MULTILINE)[1:]:
            command, *shown = step.splitlines()
            expected = [line for line in shown if line != INTERRUPT]
            printed = self.run(command, len(expected) if INTERRUPT in shown else None)
            assert sorted(printed) == sorted(expected), command

    def add_to_file(self, paragraph, text):
        """Appends to the file that the paragraph names at its end."""
        name = re.search(r"`([\w.]+)`:\n\Z", paragraph)
        assert name, f"no file name introduces this code: {text}"
        with open(self.folder / name[1], "a") as file:
            file.write(text)


def test_the_examples_print_what_the_page_shows(apus, tmp_path):
    port = free_port()
    page = (ROOT / "docs" / "start" / "first-hour.md").read_text()
    page = re.sub(r"\b19\d{3}\b", lambda found: str(int(found[0]) - FIRST_PORT + port), page)
    blocks = BLOCK.findall(page)
    assert len(blocks) == page.count("```") // 2 > 0
    terminal = Terminal(apus, tmp_path, port)
    try:
        for paragraph, language, text in blocks:
            if language == "sh":
                terminal.run(text)
            elif language != "console":
                terminal.add_to_file(paragraph, text)
            elif KAFKA.exists() or "$KAFKA_HOME" not in text:
                terminal.replay(text)
    finally:
        subprocess.run([apus, "cluster", "down"], cwd=tmp_path, capture_output=True, check=False)
    # The examples in Python have passed, but those in Java were left out without Kafka.
    APACHE_KAFKA.require()
