"""Starts clusters, and creates and deletes their topics. A function returns when no work of it is left."""

import contextlib
import itertools
import struct
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

from confluent_kafka import KafkaException
from confluent_kafka.cimpl import NewTopic

from . import wire
from .cluster import NODES, TIMEOUT_SECONDS, Cluster, wait_until

PARTITIONS = 12
NUMBERS = itertools.count()


class Topic(NamedTuple):
    name: str
    #: The port of each partition's leader.
    leaders: list[int]
    #: For each partition, the offset of the first record that a measurement writes.
    starts: dict[int, int]
    certificate: Path | None

    def connect(self, partition: int) -> wire.Connection:
        return wire.Connection(self.leaders[partition], self.certificate)


def start(cluster: Cluster) -> None:
    """Starts the formatted nodes, and waits until each knows the others."""
    def knows_all(port: int) -> bool:
        cluster.check_nodes()
        # A node refuses a login until it has loaded the users.
        with contextlib.suppress(OSError, wire.RequestError), wire.Connection(port, cluster.certificate) as connection:
            return bool(struct.unpack_from(">i", connection.ask(wire.metadata()), 4)[0] == NODES)
        return False

    cluster.launch(*range(NODES))
    wait_until(lambda: all(map(knows_all, cluster.ports)), f"{cluster.name} has started", 0.01)


def leaders(cluster: Cluster, name: str) -> list[int]:
    """The ports of the leaders. Empty unless all replicas are in sync."""
    try:
        partitions = cluster.admin.list_topics(name, timeout=5).topics[name].partitions
    except KafkaException:
        return []
    if any(each.leader < 0 or len(each.isrs) < len(each.replicas) for each in partitions.values()):
        return []
    return [cluster.ports[partitions[index].leader] for index in range(len(partitions))]


def await_leaders(cluster: Cluster, name: str) -> list[int]:
    """The ports of the leaders, as soon as all replicas are in sync."""
    ports: list[int] = []

    def are_in_sync() -> bool:
        ports[:] = leaders(cluster, name)
        return bool(ports)

    wait_until(are_in_sync, f"the replicas of {name} are in sync")
    return ports


def await_replicas(cluster: Cluster, names: Sequence[str]) -> None:
    """Waits until all replicas of the topics are in sync."""
    def are_in_sync() -> bool:
        known = cluster.admin.list_topics(timeout=TIMEOUT_SECONDS).topics
        return all(name in known and all(each.leader >= 0 and len(each.isrs) == len(each.replicas)
                                         for each in known[name].partitions.values()) for name in names)

    wait_until(are_in_sync, f"the replicas of {cluster.name} are in sync", 0.25)


def request_creation(cluster: Cluster, topics: list[NewTopic]) -> None:
    for created in cluster.admin.create_topics(topics, request_timeout=TIMEOUT_SECONDS).values():
        created.result()


def create(cluster: Cluster, partitions: int = PARTITIONS, configs: dict[str, str] | None = None,
           replicas: int = NODES, name: str = "", first: wire.Batch | None = None) -> Topic:
    """Writes the batch `first` to each partition, because the metadata names leaders before they serve."""
    name = name or f"topic-{next(NUMBERS)}"
    request_creation(cluster, [NewTopic(name, partitions, replicas, config=configs or {})])
    records, ports, starts = first or wire.random_batch(1, 100), list[int](), dict[int, int]()

    def serves() -> bool:
        ports[:] = leaders(cluster, name)
        for port in set(ports):
            led = [index for index, leader in enumerate(ports) if leader == port]
            with contextlib.suppress(wire.RequestError), wire.Connection(port, cluster.certificate) as connection:
                if not starts.keys() >= set(led):
                    offsets = wire.base_offsets(connection.ask(wire.produce(name, led, records)))
                    starts.update({index: offset + records.record_count for index, offset in offsets.items()})
        return bool(ports) and len(starts) == partitions

    wait_until(serves, f"{cluster.name} accepts records for {name}", 0.01)
    return Topic(name, ports, starts, cluster.certificate)


def create_many(cluster: Cluster, count: int, partitions: int = 1) -> list[str]:
    """Creates empty topics, a few at a time."""
    names, step = [f"many-{next(NUMBERS)}" for _ in range(count)], max(1, 250 // partitions)
    for first in range(0, count, step):
        request_creation(cluster, [NewTopic(name, partitions, NODES) for name in names[first:first + step]])

        def are_open(last: str = names[first:first + step][-1]) -> bool:
            return all((cluster.directory / str(node) / f"{last}-{partitions - 1}").exists() for node in range(NODES))

        wait_until(are_open, f"{cluster.name} has created the logs")
    await_replicas(cluster, names)
    return names


def delete(cluster: Cluster, name: str) -> None:
    cluster.admin.delete_topics([name], request_timeout=TIMEOUT_SECONDS)[name].result()
    wait_until(lambda: not any(cluster.directory.glob(f"*/{name}-*")), f"{cluster.name} has removed {name}")


@contextlib.contextmanager
def temporary(cluster: Cluster, partitions: int = PARTITIONS, configs: dict[str, str] | None = None,
              first: wire.Batch | None = None) -> Iterator[Topic]:
    """After a failure the topic stays, because the cluster is not used again."""
    topic = create(cluster, partitions, configs, first=first)
    yield topic
    delete(cluster, topic.name)
