"""A node that runs Kafka or Apus on the same data directory."""

import subprocess

from cluster import KAFKA, free_port
from confluent_kafka.admin import AdminClient

PORT = free_port()
ADDRESS = f"127.0.0.1:{PORT}"


class ReplaceableNode:
    """A combined node whose program can be replaced while it is stopped."""

    def __init__(self, program, folder):
        self.program, self.folder = program, folder
        self.script = str(KAFKA.parent / "kafka-cluster")

    def _run(self, program, *arguments):
        environment = {"PATH": "/usr/bin:/bin:/usr/local/bin", "KAFKA_HEAP_OPTS": "-Xmx384m", "KAFKA_JIT": "1"}
        environment["KAFKA_PROPERTIES"] = (
            "offsets.topic.num.partitions=3\ntransaction.state.log.num.partitions=2\n"
            "share.coordinator.state.topic.num.partitions=2\nshare.coordinator.state.topic.replication.factor=1\n"
            "share.coordinator.state.topic.min.isr=1")
        if program != "kafka":
            environment["BROKER"] = self.program
        with open(self.folder / "cluster.out", "ab") as output:
            subprocess.run([self.script, *arguments], check=True, env=environment, stdout=output, stderr=output,
                           stdin=subprocess.DEVNULL, timeout=120)

    def create(self, program):
        self._run(program, "start", str(self.folder / "node"), str(PORT), "1")

    def start(self, program):
        self._run(program, "restart", str(self.folder / "node"), "0")

    def stop(self):
        self._run("kafka", "stop", str(self.folder / "node"))


def is_serving():
    return bool(AdminClient({"bootstrap.servers": ADDRESS}).list_topics(timeout=5).brokers)
