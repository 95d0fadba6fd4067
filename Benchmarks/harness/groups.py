"""Measurements of the coordinators: offsets, transactions and share groups."""

import contextlib
import functools
import statistics
import struct
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from confluent_kafka import Producer, ShareConsumer
from confluent_kafka.admin import AlterConfigOpType, ConfigEntry, ConfigResource, ResourceType

from . import loads, topics, wire
from .cluster import KAFKA, TIMEOUT_SECONDS, Cluster, wait_until
from .rounds import Figures, Meter, Session, Sides, Turn


def commit_first(cluster: Cluster, group: str, request: bytes) -> int:
    """Sends the commit as soon as the group has a coordinator. Returns the coordinator's port."""
    port = 0

    def is_committed() -> bool:
        nonlocal port
        with contextlib.suppress(wire.RequestError):
            with wire.Connection(cluster.ports[0]) as connection:
                response = connection.ask(wire.request(wire.FIND_COORDINATOR, 2, wire.text(group) + b"\0"))
            wire.check("FindCoordinator", struct.unpack_from(">h", response, 4)[0])
            port = int.from_bytes(response[-4:])
            with wire.Connection(port) as connection:
                wire.check_commit(connection.ask(request))
            return True
        return False

    wait_until(is_committed, f"{cluster.name} has a coordinator for {group}")
    return port


def commits(session: Session) -> Sides:
    """Each of 100 groups commits ten times a second."""
    names, count = [f"group-{index}" for index in range(session.size(100, 10))], session.size(3000, 50)

    def prepare(cluster: Cluster) -> Turn:
        topic, clients = session.cleanup.enter_context(topics.temporary(cluster, 1)), []
        for name in names:
            request = wire.commit(name, topic.name, 0)
            connection = wire.Connection(commit_first(cluster, name, request))
            clients.append((session.cleanup.enter_context(connection), request))

        def turn() -> Figures:
            meter = Meter(cluster)
            loads.send_in_turn(clients, count, 10 * len(names), wire.check_commit)
            return {"cpu": meter.cpu_seconds() / count * 1e6}

        return turn

    return session.on_each(prepare)


def describe(session: Session) -> Sides:
    """Each cluster's own tool describes all groups. These have the names that `commits` uses."""
    names = [f"group-{index}" for index in range(session.size(100, 3))]

    def turn(cluster: Cluster, topic: topics.Topic, lag: int) -> Figures:
        for name in names:
            commit_first(cluster, name, wire.commit(name, topic.name, topic.starts[0] - lag))
        words = ["consumer-groups", "--describe"] if cluster.name == KAFKA else ["groups", "describe"]
        begin = time.monotonic()
        output = cluster.run(*words, "--all-groups", "--bootstrap-server", cluster.bootstrap)
        seconds = time.monotonic() - begin
        if output.count(topic.name) < len(names):
            raise RuntimeError(f"{cluster.name} does not describe {len(names)} groups: {output[:2000]}")
        return {"time": seconds}

    sides: Sides = {}
    for cluster in session.clusters:
        topic = session.cleanup.enter_context(topics.temporary(cluster, 1, first=wire.random_batch(16)))
        sides[cluster.name] = functools.partial(turn, cluster, topic, 3)
        if cluster.name != KAFKA:
            sides["no lag"] = functools.partial(turn, cluster, topic, 0)
    return sides


def transactions(session: Session) -> Sides:
    """One producer commits transactions with a record in each of six partitions."""
    partitions, count = 6, session.size(100, 5)

    def prepare(cluster: Cluster) -> Turn:
        topic = session.cleanup.enter_context(topics.temporary(cluster, partitions))
        # A coordinator refuses a transaction until the one before it is complete. The default pause is 100 ms.
        producer = Producer({**cluster.client, "transactional.id": "bench", "linger.ms": 1, "retry.backoff.ms": 1})
        producer.list_topics(topic.name, TIMEOUT_SECONDS)
        producer.init_transactions(TIMEOUT_SECONDS)

        def transact() -> float:
            begin = time.monotonic()
            producer.begin_transaction()
            for partition in range(partitions):
                producer.produce(topic.name, bytes(100), partition=partition)
            producer.commit_transaction(TIMEOUT_SECONDS)
            milliseconds = (time.monotonic() - begin) * 1000
            time.sleep(0.01)
            return milliseconds

        def turn() -> Figures:
            meter = Meter(cluster)
            times = [transact() for _ in range(count)]
            return {"cpu": meter.cpu_seconds() / count * 1000, "median": statistics.median(times)}

        return turn

    return session.on_each(prepare)


def queue(session: Session) -> Sides:
    """Six share consumers accept the records that arrive in batches of 100."""
    workers, batch = 6, wire.random_batch(100, 100)

    def prepare(cluster: Cluster) -> Turn:
        topic, is_over = session.cleanup.enter_context(topics.temporary(cluster, 3)), threading.Event()
        entry = ConfigEntry("share.auto.offset.reset", "earliest", incremental_operation=AlterConfigOpType.SET)
        group = ConfigResource(ResourceType.GROUP, "queue", incremental_configs=[entry])
        cluster.admin.incremental_alter_configs([group])[group].result(TIMEOUT_SECONDS)
        received, written = [0] * workers, sum(topic.starts.values())

        def work(index: int) -> None:
            consumer = ShareConsumer({**cluster.client, "group.id": "queue"})
            consumer.subscribe([topic.name])
            while not is_over.is_set():
                for message in consumer.poll(0.5):
                    if error := message.error():
                        raise RuntimeError(f"a share consumer of {cluster.name} failed: {error}")
                    received[index] += 1
            consumer.close()

        def has_all_records() -> bool:
            for worker in running:
                if worker.done():
                    # Raises what has ended it.
                    worker.result()
            return sum(received) >= written

        def turn() -> Figures:
            nonlocal written
            meter, count = Meter(cluster), session.size(300, 10)
            records = loads.produce(topic, batch, count, interval=0.01) // 100
            written += records
            wait_until(has_all_records, f"the share group of {cluster.name} has all records", 0.01)
            return {"cpu": meter.cpu_seconds() / records * 1e6}

        pool = session.cleanup.enter_context(ThreadPoolExecutor(workers))
        session.cleanup.callback(is_over.set)
        running = [pool.submit(work, index) for index in range(workers)]
        wait_until(has_all_records, f"the share group of {cluster.name} has begun")
        return turn

    return session.on_each(prepare)
