"""Partition directories of a topic that is deleted and created again with the same name are told apart by topic id."""

import uuid

from confluent_kafka.admin import AdminClient, NewTopic

from cluster import create_topic, wait_until
from records import consume, produce
from topics import purge


def test_a_topic_made_anew_under_its_old_name_survives_the_death_of_all_nodes(own_cluster):
    cluster = own_cluster
    admin, name = AdminClient({"bootstrap.servers": cluster.plain}), f"again-{uuid.uuid4().hex[:8]}"
    for generation in range(2):
        create_topic(admin, NewTopic(name, 1, 3))
        produce(cluster.settings(), name, [f"{generation}-{number}".encode() for number in range(10)])
        if generation == 0:
            admin.delete_topics([name])[name].result(20)
            purge(cluster, name)
            wait_until(lambda: not list(cluster.folder.glob(f"*/data/{name}-0*")), 90, "the folders are gone")
    nodes = list(cluster.processes)
    for node in nodes:
        cluster.kill(node)
    cluster.start(*nodes)
    assert consume(cluster.settings(), name, 10) == [f"1-{number}".encode() for number in range(10)]
    # It must not be confused with the topic that this process found at its start.
    admin.delete_topics([name])[name].result(20)
    purge(cluster, name)
    wait_until(lambda: not list(cluster.folder.glob(f"*/data/{name}-0*")), 90, "the folders are gone")
    create_topic(admin, NewTopic(name, 1, 3))
    produce(cluster.settings(), name, [b"third"])
    assert consume(cluster.settings(), name, 1) == [b"third"]
