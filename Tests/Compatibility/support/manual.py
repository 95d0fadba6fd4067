"""Reads the command blocks of the manual, and runs them on a cluster as an operator would.

Only placeholders are replaced: the cluster id, file names, disks, addresses and process ids. `apus server` runs in the
background, and the test stands in for systemd.
"""

import json
import os
import re
import shlex
import shutil
import signal
import subprocess
import urllib.error
import urllib.request

from cluster import PATIENCE, ROOT, wait_until
from nodes import CLUSTER_ID, Nodes

# A block that has a line with one of these is a block of commands. Others show configs or output.
COMMAND = re.compile(r"(apus|sudo|make|helm|kubectl|docker|curl|kill|until|echo|kafka-\S+|\S+\.sh) ")
# The commands of `apus` that take no bootstrap server.
LOCAL = {"storage", "server", "health", "cloud", "dump-log"}
OFFLINE = re.compile(r"\bapus quorum (inspect|recover) ")
KINDS = ["dynamic", "static", "auto-join"]


def sections(page):
    """The blocks of commands in each section of a page that has any, as lists of lines."""
    found, title, block = {}, None, None
    for line in map(str.strip, (ROOT / "docs" / page).read_text().splitlines()):
        if line.startswith("```"):
            if block and any(map(COMMAND.match, block)):
                found.setdefault(title, []).append(block)
            block = [] if block is None else None
        elif block is not None:
            block += [line] if line and not line.startswith("#") else []
        elif line.startswith("#"):
            title = line.lstrip("# ")
    return found


class Site(Nodes):
    """Nodes with two disks and HTTP, in a quorum of one of the `KINDS`."""

    def __init__(self, apus, folder, kind):
        super().__init__(apus, folder)
        self.kind, self.first_voters = kind, (0, 1, 2)

    def disk(self, node, number):
        return self.folder / (f"data-{node}" if number == 1 else f"data-{node}-{number}")

    def http(self, node):
        return f"localhost:{self.port + 250 + node}"

    def prepare(self, node, *extra, roles="broker,controller", disks=2):
        """Writes the file of a node."""
        voters = ",".join(f"{voter}@{self.controller(voter)}" for voter in self.first_voters)
        quorum = {"static": [f"controller.quorum.voters={voters}", "controller.quorum.bootstrap.servers="],
                  "auto-join": ["controller.quorum.auto.join.enable=true"] * ("controller" in roles), "dynamic": []}
        self.configure(
            node, *quorum[self.kind], f"apus.http.listener={self.http(node)}", f"broker.rack=zone-{'abc'[node % 3]}",
            "log.dirs=" + ",".join(str(self.disk(node, number + 1)) for number in range(disks)),
            "offsets.topic.num.partitions=1", "apus.balancer.stable.ms=0", "apus.balancer.interval.ms=200", *extra,
            roles=roles, bootstrap=self.first_voters)

    @property
    def initial_voters(self):
        """The options with which the first voters are formatted."""
        voters = ",".join(f"{node}@{self.controller(node)}:{'bcdef'[node] * 21}A" for node in self.first_voters)
        return [] if self.kind == "static" else ["--initial-controllers", voters]

    def found(self, *extra, roles="broker,controller", kafka=False):
        """Starts the first voters."""
        for node in self.first_voters:
            self.prepare(node, *extra, roles=roles)
            self.format(node, *self.initial_voters, kafka=kafka)
        self.start(*self.first_voters, kafka=kafka)
        if not kafka:
            self.await_ready()

    def add_broker(self, node):
        self.prepare(node, roles="broker")
        self.format(node)
        self.start(node)
        self.await_ready(node)

    def wipe(self, node, *disks):
        for number in disks:
            shutil.rmtree(self.disk(node, number))

    def reason(self, node, route="/ready"):
        """Why a route fails; None if it answers with 200."""
        try:
            with urllib.request.urlopen(f"http://{self.http(node)}{route}", timeout=20):
                return None
        except urllib.error.HTTPError as error:
            return json.load(error)["reason"]
        except OSError:
            return "it does not listen"

    def await_ready(self, *nodes):
        for node in nodes or list(self.processes):
            wait_until(lambda node=node: self.reason(node) is None, 20, f"node {node} is ready; see {self.folder}", 0.05)

    def attempt(self, line, **options):
        """Runs a line of the shell, in which `apus` reaches this cluster."""
        name = re.search(r"\bapus (\S+)", line)
        needs_server = name and name[1] not in LOCAL and " -b " not in line and not OFFLINE.search(line)
        apus = f'apus() {{ {shlex.quote(self.apus)} "$@" {f"-b {self.plain}" if needs_server else ""}; }}'
        return subprocess.run(["bash", "-c", f"set -eo pipefail; {apus}\n{line}"], cwd=self.folder, capture_output=True,
                              text=True, timeout=40 * PATIENCE, check=False, **options)

    def run(self, line, **options):
        done = self.attempt(line, **options)
        assert done.returncode == 0, f"{line}: {done.stdout}{done.stderr}; see {self.folder}"
        return done.stdout

    def launch(self, node, *arguments, **variables):
        """Runs `apus server`, and does not wait for it."""
        with open(self.folder / f"{node}.log", "ab") as log:
            self.processes[node] = subprocess.Popen(
                [self.apus, "server", *arguments], stdout=log, stderr=log, stdin=subprocess.DEVNULL,
                env=os.environ | variables)

    def close(self):
        for node in list(self.processes):
            self.end(node)


class Procedure:
    """The blocks of one section, in their order."""

    def __init__(self, site, page, title):
        self.site, self.blocks, self.done = site, sections(page)[title], 0

    def step(self, on, replacing=None):
        """Runs the next block on the machine of a node, and returns its output."""
        self.done += 1
        return "".join(self._run(self._filled(line, on, replacing or {}), on) for line in self.blocks[self.done - 1])

    def skip(self):
        """Leaves out a block that the text says is only for dynamic quorums without auto-join."""
        assert self.site.kind != "dynamic"
        self.done += 1

    def rewind(self):
        """Begins again, for the next node."""
        assert self.done == len(self.blocks)
        self.done = 0

    def _filled(self, line, on, replacing):
        site = self.site
        for placeholder, value in replacing.items():
            line = line.replace(placeholder, str(value))
        line = re.sub(r"\S*(?:-(\d)|server)\.properties", lambda name: str(site.file(int(name[1] or on))), line)
        line = re.sub(r"/disk(\d)/apus", lambda path: str(site.disk(on, int(path[1]))), line)
        line = line.replace("CLUSTER_ID", CLUSTER_ID).replace("localhost:9404", site.http(on))
        return line.replace("HOST:9092", site.plain)

    def _run(self, line, on):
        site, words = self.site, shlex.split(line, comments=True)
        if words[:2] == ["apus", "server"] and "--check" not in words:
            site.launch(on, *words[2:])
        elif words == ["kill", "-TERM", "PID"]:
            site.end(on, signal.SIGTERM)
        elif words == ["sudo", "systemctl", "restart", "apus"]:
            site.end(on, signal.SIGTERM)
            site.launch(on, site.file(on))
        else:
            assert words[0] != "sudo", f"no test stands in for: {line}"
            # The operator interrupts a consumer after the first record.
            return site.run(line + " -n 1" * (words[:2] == ["apus", "consume"]))
        return ""
