"""A cluster with many partitions: what they cost while nothing happens, and what they cost the few that are used."""

import statistics
import time

from confluent_kafka.admin import NewTopic

from . import failover, traffic
from .figures import p99

#: Partitions of each topic.
TOPIC_SIZE = 1000


def create(cluster, count):
    """Creates so many partitions with three replicas. Returns the topics, and the seconds until all are in sync."""
    traffic.create_topic(cluster, "first", 1)
    topics = [f"many-{index}" for index in range(count // TOPIC_SIZE)]
    client, begin = traffic.admin(cluster), time.monotonic()
    for topic in topics:
        try:
            client.create_topics([NewTopic(topic, TOPIC_SIZE, 3)], request_timeout=120)[topic].result(125)
        except Exception as error:
            # The request may have taken longer than the client waited.
            if "ALREADY_EXISTS" not in str(error) and "TIMED_OUT" not in str(error):
                raise
    await_all(cluster, topics)
    return topics, time.monotonic() - begin


def await_all(cluster, topics, deadline=600):
    """Waits until all replicas are in sync. Asks for one topic at a time, which costs the brokers little."""
    client, end = traffic.admin(cluster), time.monotonic() + deadline
    for topic in topics:
        while not is_full(client, topic):
            if time.monotonic() > end:
                raise RuntimeError(f"{cluster.name}: replicas of {topic} do not come into sync")
            time.sleep(0.1)


def is_full(client, topic):
    try:
        partitions = client.list_topics(topic, timeout=5).topics[topic].partitions.values()
    except Exception:
        return False
    return len(partitions) > 0 and all(each.leader >= 0 and len(each.isrs) == 3 for each in partitions)


def run(cluster, count, idle_seconds, latency_seconds, kills, observe, report):
    """All figures of a cluster with so many partitions."""
    topics, created = create(cluster, count)
    report(f"{3 * count} replicas created in {created:.1f} s")
    traffic.create_topic(cluster, failover.TOPIC, failover.PARTITIONS)
    time.sleep(15)
    memory, before = cluster.resident_megabytes(), cluster.cpu_seconds()
    time.sleep(idle_seconds)
    idle = (cluster.cpu_seconds() - before) / idle_seconds * 100
    report(f"idle {memory:.0f} MB, {idle:.2f} % of a core")
    taken = traffic.latencies(cluster, failover.TOPIC, failover.PARTITIONS, latency_seconds, rate=2000)
    latency = p99(taken)
    report(f"produce p50 {taken[len(taken) // 2]:.2f} ms, p99 {latency:.2f} ms, longest {taken[-1]:.0f} ms")
    pauses, restarts = restart_nodes(cluster, topics, kills, observe, report)
    return {"create": created, "memory": memory, "idle-cpu": idle, "latency": latency,
            "pause": statistics.median(pauses) * 1000, "restart": max(restarts)}


def restart_nodes(cluster, topics, kills, observe, report):
    """Kills nodes while a few partitions are written to. Returns the longest pause of each kill, and the seconds from
    each restart until all replicas are in sync."""
    producer = failover.SteadyProducer(cluster, 0)
    producer.start()
    time.sleep(3)
    pauses, restarts = [], []
    try:
        for node in range(kills):
            begin = time.monotonic()
            cluster.kill(node)
            time.sleep(observe)
            pauses.append(producer.longest_pause(begin, time.monotonic()))
            begin = time.monotonic()
            cluster.launch(node)
            await_all(cluster, [*topics, failover.TOPIC])
            restarts.append(time.monotonic() - begin)
            report(f"kill of node {node}: pause {pauses[-1] * 1000:.0f} ms, in sync {restarts[-1]:.1f} s after its start")
            time.sleep(3)
    finally:
        producer.must_end.set()
        producer.join(70)
    if producer.failed:
        raise RuntimeError(f"{cluster.name}: {len(producer.failed)} records failed: {producer.failed[0]}")
    return pauses, restarts
