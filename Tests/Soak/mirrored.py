"""Mirrors, and topics and groups of a lasting mirror, that come and go."""

from cluster import PATIENCE, wait_until
from confluent_kafka import TopicPartition
from confluent_kafka.admin import AdminClient
from managed import Client
from mirrors import Mirror
from records import consume
from soaked import KINDS


class MirrorChurn:
    """Each topic has a group at the source, whose offset is copied and left to expire on both sides."""

    def __init__(self, cluster, source, lasting, crew):
        self._cluster, self._source, self._lasting, self._crew = cluster, source, lasting, crew
        self._api = Client(cluster, node=2)
        self._admin = AdminClient(source.client)
        # The lasting mirror rightly reports one of these if it is not deleted here within seconds.
        self.deleted_at_source = set()

    def pass_topic(self, number):
        """A topic joins the lasting mirror, and is deleted on both sides."""
        topic = self._copy(self._lasting, f"passing{number:05}")
        self.deleted_at_source.add(topic)
        self._delete_at_source(topic)
        # A round that has still seen the topic at the source would create it again.
        self._lasting.run("sync", code=None)
        self._api("DELETE", f"topics/{topic}")
        self._crew.count("topics of the lasting mirror")

    def pass_mirror(self, number):
        """A new mirror copies a topic, and is promoted or failed over."""
        mirror = Mirror(self._source, self._cluster.as_target)
        mirror.create("--storage", list(KINDS)[number % 3])
        topic = self._copy(mirror, f"moved{number:05}")
        mirror.run("promote" if number % 2 else "failover")
        mirror.run("delete")
        mirror.file.unlink()
        self._delete_at_source(topic)
        self._api("DELETE", f"topics/{topic}")
        self._crew.count("mirrors")

    def _copy(self, mirror, suffix):
        topic = mirror.topic(suffix)
        group = f"{topic}-group"
        values = [f"{topic}/{index}".encode() for index in range(10)]
        self._source.write(topic, values, enable_idempotence=True)
        self._source.commit(group, TopicPartition(topic, 0, 5))
        self._cluster.await_topic(topic)
        assert consume(self._cluster.client, topic, len(values)) == values
        wait_until(lambda: self._api.request("GET", "group", id=group)[0] == 200, 20, f"{group} is copied", 1)
        return topic

    def _delete_at_source(self, topic):
        self._admin.delete_topics([topic])[topic].result(30 * PATIENCE)
        wait_until(lambda: not self._source.offsets(topic), 20, f"the source has deleted {topic}", 0.2)
