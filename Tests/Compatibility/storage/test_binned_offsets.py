"""The offsets of groups come back with their topic."""

import contextlib
import uuid

from cluster import create_topic, wait_until
from command_line import Shell
from confluent_kafka import Consumer, TopicPartition
from confluent_kafka.admin import NewTopic
from group_members import committed
from records import produce
from topics import create


def test_a_namesake_neither_inherits_nor_replaces_the_offsets_of_a_deleted_topic(cluster, admin):
    name, group, shell = create(admin), uuid.uuid4().hex, Shell(cluster.program, "-b", cluster.plain)

    def commit(offset):
        produce(cluster.settings(), name, [b"x"] * offset)
        with contextlib.closing(Consumer({"bootstrap.servers": cluster.plain, "group.id": group})) as consumer:
            consumer.commit(offsets=[TopicPartition(name, 0, offset)], asynchronous=False)

    commit(5)
    shell.run(f"topics delete -t {name}")
    wait_until(lambda: committed(cluster, group, name) == {}, 20, "the offset is gone")
    create_topic(admin, NewTopic(name, 1, 3))
    assert committed(cluster, group, name) == {}
    commit(2)
    for offset in 5, 2:
        shell.run(f"topics undelete -t {name} --replace")
        wait_until(lambda offset=offset: committed(cluster, group, name) == {0: offset}, 20, "the offset is back")
