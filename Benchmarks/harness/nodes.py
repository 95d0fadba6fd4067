"""Measurements of whole nodes: their start, their loss, and what they use without traffic."""

import functools
import itertools
import struct
import time

from . import loads, topics, wire
from .cluster import APUS, NODES, Cluster
from .rounds import Figures, Meter, Session, Sides, Turn

#: Those of Kafka's Java clients. The default pause of librdkafka grows to 10 s, and would dominate the result.
RECONNECTS = {"reconnect.backoff.ms": 50, "reconnect.backoff.max.ms": 1000, "enable.sparse.connections": False}


def start(session: Session) -> Sides:
    def turn(name: str) -> Figures:
        cluster = session.format(name)
        begin = time.monotonic()
        topics.start(cluster)
        topics.create(cluster, 1)
        seconds = time.monotonic() - begin
        session.close_clusters()
        return {"time": seconds}

    return {name: functools.partial(turn, name) for name in session.programs}


def rest(session: Session, cluster: Cluster, seconds: int = 2) -> Figures:
    """The CPU in percent of a core."""
    meter = Meter(cluster)
    time.sleep(session.size(seconds, 1))
    return {"idle-cpu": meter.cpu_seconds() / meter.seconds() * 100, "memory": cluster.resident_megabytes()}


def idle(session: Session) -> Sides:
    def prepare(cluster: Cluster) -> Turn:
        session.cleanup.enter_context(topics.temporary(cluster))
        return lambda: rest(session, cluster)

    return session.on_each(prepare)


def longest_pause(acknowledged: list[tuple[int, float, float]]) -> float:
    """The most seconds between two acknowledgements of one partition."""
    return max(later[1] - earlier[1] for earlier, later in itertools.pairwise(sorted(acknowledged))
               if earlier[0] == later[0])


def kills(cluster: Cluster, others: list[str]) -> Turn:
    """Kills one node after the other beside a producer. `others` are the cluster's further topics."""
    topic, nodes = topics.create(cluster), itertools.cycle(range(NODES))

    def turn() -> Figures:
        producer, node = loads.PacedProducer(cluster, topic, RECONNECTS), next(nodes)
        due = time.monotonic() + 0.5

        def step() -> bool:
            """Kills the node when it is due. The records of the second after that must be acknowledged too."""
            if node in cluster.processes and time.monotonic() > due:
                cluster.kill(node)
            return min(producer.newest) > due + 1

        producer.write(600, step)
        cluster.launch(node)
        topics.await_replicas(cluster, [topic.name, *others])
        return {"pause": longest_pause(producer.acknowledged)}

    return turn


def failover(session: Session) -> Sides:
    return session.on_each(lambda cluster: kills(cluster, []))


def many_partitions(session: Session) -> Sides:
    def prepare(count: int) -> Turn:
        cluster = session.start()
        kill = kills(cluster, topics.create_many(cluster, count, session.size(1000, 100)))

        def turn() -> Figures:
            # A node that has just started is not idle yet.
            time.sleep(session.size(3, 0))
            return rest(session, cluster) | kill()

        return turn

    return {APUS: prepare(session.size(10, 1)), "12 partitions": prepare(0)}


def many_topics(session: Session) -> Sides:
    """The CPU is in microseconds for each topic."""
    count = session.size(1000, 20)

    def prepare(cluster: Cluster) -> Turn:
        names = topics.create_many(cluster, count)
        resources = [b"\2" + wire.text(name) + struct.pack(">i", -1) for name in names]
        configs = wire.request(wire.DESCRIBE_CONFIGS, 3, wire.array(resources) + b"\0\0")

        def cost(request: bytes, content: bytes, repeats: int) -> float:
            with wire.Connection(cluster.ports[0]) as connection:
                if connection.ask(request).count(content) < count:
                    raise RuntimeError(f"a response of {cluster.name} lacks topics")
                meter = Meter(cluster)
                for _ in range(repeats):
                    connection.ask(request)
                return meter.cpu_seconds() / repeats / count * 1e6

        return lambda: {"metadata": cost(wire.metadata(), b"many-", session.size(300, 3)),
                        "configs": cost(configs, b"cleanup.policy", session.size(5, 1))}

    return session.on_each(prepare)
