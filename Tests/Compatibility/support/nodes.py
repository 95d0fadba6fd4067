"""Clusters whose nodes differ in their roles, their voters or their program."""

import json
import os
import shutil
import signal
import subprocess

from cluster import KAFKA, PATIENCE, create_topic, free_port, is_listening, kafka_tool, wait_until
from confluent_kafka.admin import AdminClient, NewTopic

CLUSTER_ID = "q1Sh-9_ISia_zwGINzRvyQ"


class Nodes:
    """Nodes that are configured one by one, and run Apus or Kafka: clients on port + i, controllers on port + 100 + i."""

    def __init__(self, apus, folder):
        self.apus, self.folder, self.port = apus, folder, free_port()
        self.processes = {}
        self.brokers = set()

    def controller(self, node):
        return f"localhost:{self.port + 100 + node}"

    @property
    def plain(self):
        return ",".join(f"localhost:{self.port + node}" for node in sorted(self.brokers & set(self.processes)))

    def file(self, node):
        return self.folder / f"{node}.properties"

    def configure(self, node, *extra, roles="broker,controller", bootstrap=(1,)):
        """The configs of the quorum and the listeners have the form of those that Kafka 4 ships."""
        ports = {"broker": ("PLAINTEXT", self.port + node), "controller": ("CONTROLLER", self.port + 100 + node)}
        listeners = [ports[role] for role in roles.split(",")]
        if "broker" in roles:
            self.brokers.add(node)
        lines = [
            f"process.roles={roles}", f"node.id={node}", "controller.listener.names=CONTROLLER",
            "listeners=" + ",".join(f"{name}://:{port}" for name, port in listeners),
            "advertised.listeners=" + ",".join(f"{name}://localhost:{port}" for name, port in listeners),
            "listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT",
            "controller.quorum.bootstrap.servers=" + ",".join(map(self.controller, bootstrap)),
            f"log.dirs={self.folder}/data-{node}", *extra]
        self.file(node).write_text("\n".join(lines) + "\n")

    def _program(self, kafka):
        return str(KAFKA) if kafka else self.apus

    def format(self, node, *options, kafka=False):
        shutil.rmtree(self.folder / f"data-{node}", ignore_errors=True)
        arguments = ["format", "-t", CLUSTER_ID, "-c", str(self.file(node)), *options]
        if kafka:
            kafka_tool("storage", *arguments)
        else:
            subprocess.run([self.apus, "storage", *arguments], check=True, capture_output=True)

    def start(self, *nodes, kafka=False):
        for node in nodes:
            with open(self.folder / f"{node}.log", "ab") as log:
                self.processes[node] = subprocess.Popen(
                    [self._program(kafka), "server", self.file(node)], stdout=log, stderr=log, stdin=subprocess.DEVNULL,
                    env=dict(os.environ, KAFKA_HEAP_OPTS="-Xmx384m", KAFKA_JIT="1"))
        for node in nodes:
            port = self.port + node + (0 if node in self.brokers else 100)
            wait_until(lambda port=port: is_listening(port), 60, f"node {node} listens; see {self.folder}")

    def end(self, node, by=signal.SIGKILL):
        process = self.processes.pop(node)
        process.send_signal(by)
        process.wait(40 * PATIENCE)

    def quorum(self, *arguments):
        return subprocess.run([self.apus, "quorum", *map(str, arguments), "-b", self.plain],
                              check=False, capture_output=True, text=True)

    def describe(self, *arguments):
        """Runs a command of `apus quorum`, by default `describe`, and returns its JSON."""
        result = self.quorum(*(arguments or ["describe"]), "--json", "--timeout", 30 * PATIENCE)
        assert result.returncode == 0, result.stderr
        return json.loads(result.stdout)

    def voters(self):
        return {voter["id"]: voter["directory_id"] for voter in self.describe()["voters"]}

    def directory(self, node):
        lines = (self.folder / f"data-{node}" / "meta.properties").read_text().splitlines()
        return dict(line.split("=", 1) for line in lines if "=" in line)["directory.id"]

    def has_voters(self, *nodes):
        return self.voters() == {node: self.directory(node) for node in nodes}

    def create(self, topic, replicas=1):
        """Succeeds only if a broker reaches the active controller, and a majority of the voters commits.

        A broker that was just killed may get a replica, so the topic then needs two.
        """
        create_topic(AdminClient({"bootstrap.servers": self.plain}), NewTopic(topic, 1, replicas))


def add_broker(cluster, node=3, like=2):
    """Starts a node that is only a broker, in the zone of the node `like`."""
    model, folder = cluster.folder / str(like), cluster.folder / str(node)
    text = (model / "server.properties").read_text().replace(f"{model}/", f"{folder}/")
    for base in (cluster.port, cluster.port + 50, cluster.port + 200, cluster.port + 250):
        text = text.replace(f"127.0.0.1:{base + like}", f"127.0.0.1:{base + node}")
    folder.mkdir()
    (folder / "server.properties").write_text(
        text.replace(f",CONTROLLER://127.0.0.1:{cluster.port + 100 + like}", "") + f"process.roles=broker\nnode.id={node}\n")
    [identifier] = [line[11:] for line in (model / "data/meta.properties").read_text().split() if line.startswith("cluster.id=")]
    subprocess.run([cluster.program, "storage", "format", "-t", identifier, "-c", folder / "server.properties"],
                   check=True, capture_output=True)
    cluster.start(node)
