"""Runs one script against Kafka and against Apus, and compares the responses."""

import re
import subprocess

from cluster import KAFKA, wait_until
from confluent_kafka import KafkaException
from confluent_kafka.admin import AdminClient, NewTopic
from wire import Wire

UUID = re.compile(r"[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}")


class Side:
    """A broker and its recorded responses."""

    def __init__(self, program, folder, port):
        self.program, self.folder, self.port = program, folder, port
        self.answers = []
        self._run("start", str(folder / "node"), str(port), "1")

    def _run(self, *arguments):
        environment = {"PATH": "/usr/bin:/bin:/usr/local/bin", "KAFKA_HEAP_OPTS": "-Xmx384m", "KAFKA_JIT": "1",
                       "KAFKA_PROPERTIES": "offsets.topic.num.partitions=3"}
        if self.program != "kafka":
            environment["BROKER"] = self.program
        with open(self.folder / "cluster.out", "ab") as output:
            subprocess.run([str(KAFKA.parent / "kafka-cluster"), *arguments], check=True, env=environment,
                           stdout=output, stderr=output, stdin=subprocess.DEVNULL, timeout=120)

    def stop(self):
        self._run("stop", str(self.folder / "node"))

    def prepare(self):
        """Creates a topic `t` with two partitions and waits for the coordinators."""
        admin = AdminClient({"bootstrap.servers": f"127.0.0.1:{self.port}"})
        admin.create_topics([NewTopic("t", 2, 1)])["t"].result(30)

        def is_ready():
            try:
                return admin.describe_consumer_groups(["none"])["none"].result(10) is not None
            except (KafkaException, TimeoutError) as error:
                return "GROUP_ID_NOT_FOUND" in str(error)
        wait_until(is_ready, 60, "the coordinators serve")

    def ask(self, kind, version, wire=None, **fields):
        """Sends a request and returns the response. Records it without the parts that differ between runs."""
        if wire is None:
            with Wire(self.port) as connection:
                answer = connection.ask(kind, version, **fields)
        else:
            answer = wire.ask(kind, version, **fields)
        self.answers.append(f"{kind.__name__} {version}: {UUID.sub('UUID', repr(answer))}")
        return answer


def compare(sides, script):
    for side in sides:
        side.answers = []
        script(side)
    kafka, apus = (side.answers for side in sides)
    different = [f"\nKafka {a}\nApus  {b}" for a, b in zip(kafka, apus) if a != b]
    assert not different, "".join(different)
    assert len(kafka) == len(apus)
