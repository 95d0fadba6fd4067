"""With few file descriptors, a node refuses connections, but its log files can always be opened."""

import contextlib
import os
import resource
import socket
import urllib.request

import pytest
from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewTopic

from cluster import Cluster, create_topic, free_port, wait_until
from raw_connections import answers
from single_node import SingleNode
from wire import MetadataRequest, Wire, lead_or_none

TOPIC, PARTITIONS, CONNECTIONS = "wide", 340, 1000


@pytest.fixture
def many_files():
    """This process holds the connections, so it needs more descriptors than the node."""
    before = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (before[1], before[1]))
    yield
    resource.setrlimit(resource.RLIMIT_NOFILE, before)


def limited(apus, folder, hard):
    """A program that runs `apus` with the usual soft limit of 1,024 open files."""
    program = folder / "limited"
    program.write_text(f'#!/bin/sh\nulimit -Sn 1024 && ulimit -Hn {hard} && exec "{apus}" "$@"\n')
    program.chmod(0o755)
    return program


def checkpointed(folder):
    """The high watermarks of the topic in the checkpoint file."""
    rows = [line.split() for line in (folder / "data" / "replication-offset-checkpoint").read_text().splitlines()]
    return [int(row[2]) for row in rows if row[0] == TOPIC]


@pytest.mark.parametrize("hard", [pytest.param(4096, marks=pytest.mark.long), 1024])
def test_a_node_with_many_connections_and_partitions_keeps_its_log_directory(apus, tmp_path, many_files, hard):
    node = SingleNode(limited(apus, tmp_path, hard), tmp_path, free_port(), [
        "replica.high.watermark.checkpoint.interval.ms=200"])
    node.start()
    try:
        wait_until(lambda: lead_or_none(node.port), 20, f"the node serves; see {tmp_path}")
        address = {"bootstrap.servers": f"127.0.0.1:{node.port}"}
        # Every record is in its own segment.
        create_topic(AdminClient(address), NewTopic(TOPIC, PARTITIONS, 1, config={"internal.segment.bytes": "200"}))
        producer, failures = Producer(address), []

        def produce():
            for partition in range(PARTITIONS):
                producer.produce(TOPIC, bytes(100), partition=partition,
                                 on_delivery=lambda error, _: error and failures.append(error))
            assert producer.flush(60) == 0 and not failures

        produce()
        with contextlib.ExitStack() as connections:
            served = 0
            while served < CONNECTIONS:
                is_served, connection = answers(node.port, "127.0.0.1")
                connections.callback(connection.close)
                if not is_served:
                    break
                served += 1
            # The node raises its soft limit. If the hard limit is too low, it refuses connections.
            assert served == CONNECTIONS if hard > 1024 else 100 < served < CONNECTIONS
            for _ in range(3):
                produce()
            wait_until(lambda: checkpointed(tmp_path) == [4] * PARTITIONS, 20, "the node writes checkpoints")
            assert len(list((tmp_path / "data").glob(f"{TOPIC}-*/*.log"))) == 4 * PARTITIONS, "segments are rolled"
        wait_until(lambda: lead_or_none(node.port), 20, "the node accepts connections again")
        assert "log directory has failed" not in (tmp_path / "server.log").read_text()
        node.process.terminate()
        assert node.process.wait(40) == 0
    finally:
        node.kill()


def test_idle_clients_keep_no_restarted_node_out(apus, tmp_path, many_files):
    cluster = Cluster(limited(apus, tmp_path, 1024), tmp_path / "cluster", free_port(), ["inter.broker.listener.name=PLAINTEXT"])
    with cluster.running(), contextlib.ExitStack() as connections:
        create_topic(AdminClient(cluster.settings()), NewTopic("events", 3, 3))
        # These connections stay usable when the brokers accept no further clients.
        wires = [connections.enter_context(Wire(cluster.port + node)) for node in (0, 1)]

        def in_sync(wire):
            wanted = [MetadataRequest.MetadataRequestTopic(name="events")]
            [topic] = wire.ask(MetadataRequest, 9, topics=wanted, allow_auto_topic_creation=False).topics
            return {len(partition.isr_nodes) for partition in topic.partitions}

        cluster.kill(2)
        wait_until(lambda: in_sync(wires[0]) == {2}, 20, "node 2 has left")
        for node in (0, 1):
            for _ in range(CONNECTIONS):
                is_served, connection = answers(cluster.port + node, "127.0.0.1")
                connections.callback(connection.close)
                if not is_served:
                    break
            log = cluster.folder / str(node) / "server.log"
            wait_until(lambda log=log: "for the limit of open files" in log.read_text(), 20, "the node names the cause")
        cluster.start(2)
        wait_until(lambda: all(in_sync(wire) == {3} for wire in wires), 20, f"node 2 is in sync; see {cluster.folder}")


def test_connections_for_metrics_leave_descriptors_for_clients(apus, tmp_path, many_files):
    port = free_port()
    node = SingleNode(limited(apus, tmp_path, 1024), tmp_path, port, [f"apus.http.listener=127.0.0.1:{port + 250}"])
    node.start()
    try:
        wait_until(lambda: lead_or_none(node.port), 20, f"the node serves; see {tmp_path}")
        before = len(os.listdir(f"/proc/{node.process.pid}/fd"))
        with contextlib.ExitStack() as connections:
            for _ in range(120):
                connections.enter_context(socket.create_connection(("127.0.0.1", port + 250)))
            assert lead_or_none(node.port)
            assert len(os.listdir(f"/proc/{node.process.pid}/fd")) - before < 50
        with urllib.request.urlopen(f"http://127.0.0.1:{port + 250}/metrics", timeout=20) as answer:
            assert answer.status == 200
    finally:
        node.kill()
