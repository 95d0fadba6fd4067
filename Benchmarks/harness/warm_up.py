"""The warm-up that both kinds of cluster get before they are compared. Kafka compiles its code while it runs."""

import contextlib
import os
import time
from collections.abc import Callable, Iterator

from . import traffic
from .cluster import Cluster
from .plan import Plan

TOPIC, PARTITIONS = "warm-up", 6
#: By default, the files of a deleted topic are removed a minute later, during the next measurement.
PROMPT_DELETION = "log.segment.delete.delay.ms=1000\n"


@contextlib.contextmanager
def warmed(make: Callable[..., Cluster], plan: Plan, extra: str = "", **options: object) -> Iterator[Cluster]:
    """An empty cluster that has served large batches, a consumer, and many small requests."""
    with make(extra=PROMPT_DELETION + extra, **options) as cluster:
        cluster.format()
        cluster.start()
        traffic.create_topic(cluster, TOPIC, PARTITIONS)
        traffic.produce_volume(cluster, TOPIC, plan.warm_up, PARTITIONS)
        traffic.consume_volume(cluster, TOPIC, plan.warm_up / 2, PARTITIONS)
        traffic.latencies(cluster, TOPIC, PARTITIONS, 0, rate=5000, warm_up=plan.warm_up_seconds, idempotent=True)
        clear(cluster)
        yield cluster


def clear(cluster: Cluster) -> None:
    """Deletes the topics of the clients. Returns when their files are gone and the disk has nothing left to write."""
    client = traffic.admin(cluster)
    topics = [topic for topic in client.list_topics(timeout=30).topics if not topic.startswith("__")]
    for topic in topics:
        client.delete_topics([topic])[topic].result()
    end = time.monotonic() + 120
    while left := [topic for topic in topics if any(cluster.directory.glob(f"*/data/{topic}-*"))]:
        if time.monotonic() > end:
            raise RuntimeError(f"{cluster.name}: the files of {left} are not removed")
        time.sleep(0.1)
    os.sync()
