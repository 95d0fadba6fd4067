"""A cluster with logins and ACLs whose nodes change their program one by one, as docs/start/upgrading.md describes."""

import contextlib
import re
import subprocess

from cluster import PATIENCE, PROGRAM, ROOT, free_port, log, wait_until
from command_line import Shell
from messages import Connection
from secured import AUTHORIZER, SECRETS, SecuredCluster, plain

RELEASE = re.findall(r"^## (.*)", (ROOT / "CHANGELOG.md").read_text(), re.MULTILINE)[1]
PREVIOUS = str(ROOT / ".local" / "releases" / RELEASE / "apus")
NODES = range(3)
CONFIGS = [
    AUTHORIZER, "super.users=User:admin", "offsets.topic.num.partitions=3", "transaction.state.log.num.partitions=3",
    "auto.create.topics.enable=false", "group.initial.rebalance.delay.ms=0", "log.cleaner.backoff.ms=1000",
    # Each program also starts from a snapshot of the other one.
    "metadata.log.max.record.bytes.between.snapshots=16384"]


class MixedCluster(SecuredCluster):
    """All nodes begin with the program `old` of the previous release. `extra` maps the cluster and a node id to further configs."""

    def __init__(self, folder, extra):
        self.old = PREVIOUS
        self.new = str(PROGRAM)
        self.programs = dict.fromkeys(NODES, self.old)
        super().__init__(self.old, folder, free_port(), extra=lambda node: [*CONFIGS, *extra(self, node)],
                         scram=[f"SCRAM-SHA-512=[name=carol,password={SECRETS['carol']}]"])

    @property
    def application(self):
        """The librdkafka settings of a user who has only the rights that ACLs give."""
        return self.settings("carol", "SCRAM-SHA-512", tls=True)

    def shell(self, program):
        return Shell(program, "-b", self.plain, "--command-config", self.client_file(), "--timeout", str(20 * PATIENCE))

    @contextlib.contextmanager
    def connection(self, node, user="admin"):
        with Connection(self.port + node) as connection:
            assert connection.ask("SaslHandshake", 1, Mechanism="PLAIN")["ErrorCode"] == 0
            assert connection.ask("SaslAuthenticate", 2, AuthBytes=plain(user))["ErrorCode"] == 0
            yield connection

    def topics(self, node, user="admin"):
        """The partitions of each topic that a node shows to a user."""
        with self.connection(node, user) as connection:
            return {topic["Name"]: topic["Partitions"] for topic in connection.ask("Metadata", 9, Topics=None)["Topics"]}

    def nodes_with(self, program):
        return [node for node in NODES if self.programs[node] == program]

    def controller(self):
        """The id and the epoch of the active controller."""
        def described():
            wanted = {"TopicName": "__cluster_metadata", "Partitions": [{"PartitionIndex": 0}]}
            with self.connection(min(self.processes)) as connection:
                topics = connection.ask("DescribeQuorum", 1, Topics=[wanted])["Topics"]
            found = [partition for topic in topics for partition in topic["Partitions"] if partition["ErrorCode"] == 0]
            return next(((one["LeaderId"], one["LeaderEpoch"]) for one in found if one["LeaderId"] in self.processes), None)

        return wait_until(described, 20, f"a controller is active; see {self.folder}", 0.2)

    def is_ready(self, node):
        address = f"http://127.0.0.1:{self.port + 250 + node}"
        command = [self.new, "health", "--ready", address]
        return subprocess.run(command, capture_output=True, check=False).returncode == 0

    def await_ready(self):
        for node in NODES:
            assert self.processes[node].poll() is None, f"node {node} has exited; see {self.folder}"
            wait_until(lambda node=node: self.is_ready(node), 30, f"node {node} is ready; see {self.folder}", 0.5)

    def leave(self, node):
        assert super().leave(node) == 0, f"the exit code of node {node}; see {self.folder}"

    def resume(self, node):
        """Starts a stopped node with its program, and waits until all nodes are ready."""
        self.program = self.programs[node]
        self.start(node)
        self.await_ready()

    def check(self, node):
        """Checks the file of a node with the new program."""
        Shell(self.new).run("server --check", self._properties(node))

    def configure(self, node, lines):
        with open(self._properties(node), "a") as file:
            file.writelines(f"{line}\n" for line in lines)

    def errors(self):
        """The lines with the level ERROR in the logs of all nodes."""
        return [f"{node}: {line}" for node in NODES for line in re.findall(r"^\S+ ERROR .*", log(self, node), re.MULTILINE)]
