"""The numbers of replica fetchers and of recovery threads are those of the configuration."""

import pathlib

from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewTopic

from cluster import Cluster, alter_broker, create_topic, free_port, wait_until
from proc_files import thread_names
from single_node import SingleNode
from wire import lead_or_none


def connections_between_brokers(cluster):
    """The number of open connections to the listeners that only brokers use."""
    ports, established = {f"0100007F:{cluster.port + 200 + node:04X}" for node in range(3)}, "01"
    rows = [line.split() for line in pathlib.Path("/proc/net/tcp").read_text().splitlines()]
    return sum(remote in ports and state == established for _, _, remote, state, *_ in rows)


def test_a_follower_has_a_connection_for_each_fetcher(apus, tmp_path):
    """Without early failover, whose witnesses have connections of their own."""
    cluster = Cluster(apus, tmp_path / "cluster", free_port(), extra=["num.replica.fetchers=2", "apus.failover.silence.ms=0"])
    cluster.start()
    try:
        # Each broker leads four partitions in a row, which are spread over up to four fetchers of both others.
        replicas = [[(partition // 4 + place) % 3 for place in range(3)] for partition in range(12)]
        admin = AdminClient({"bootstrap.servers": cluster.plain})
        create_topic(admin, NewTopic("followed", 12, replica_assignment=replicas))
        wait_until(lambda: connections_between_brokers(cluster) == 6 * 2, 20, "there are two fetchers per leader")
        for count in (4, 2, 1):
            alter_broker(cluster, "num.replica.fetchers", str(count))
            wait_until(lambda: connections_between_brokers(cluster) == 6 * count, 20, f"there are {count} per leader")
    finally:
        cluster.stop()


def recovery_threads(process):
    """The number of running threads that the storage thread has started to share its work."""
    return sum(name.startswith("at-once-") for name in thread_names(process.pid))


def test_logs_are_recovered_by_several_threads(apus, tmp_path):
    topic, partitions = "recovered", 8
    node = SingleNode(apus, tmp_path, free_port(), ["num.recovery.threads.per.data.dir=4"])
    node.start()
    try:
        wait_until(lambda: lead_or_none(node.port), 20, f"the node serves; see {tmp_path}")
        address = {"bootstrap.servers": f"127.0.0.1:{node.port}"}
        create_topic(AdminClient(address), NewTopic(topic, partitions, 1))
        # The recovery of many small batches takes long enough to be seen.
        producer = Producer({**address, "batch.num.messages": 1})
        for index in range(60_000):
            producer.produce(topic, b"record", partition=index % partitions)
        assert producer.flush(60) == 0
        node.kill()
        node.start()
        wait_until(lambda: recovery_threads(node.process) == 3, 10, "the storage thread has three assistants", pause=0)
    finally:
        node.kill()
