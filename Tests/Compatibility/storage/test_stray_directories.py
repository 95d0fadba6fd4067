"""A broker returns to a cluster that has changed, with directories that the metadata explains and others."""

import os
import shutil

import pytest
from cluster import Cluster, create_topic, free_port, wait_until
from confluent_kafka.admin import AdminClient, NewTopic
from records import consume, produce
from topics import purge


@pytest.fixture
def cluster(apus, tmp_path):
    cluster = Cluster(apus, tmp_path, free_port())
    try:
        cluster.start()
        yield cluster
    finally:
        cluster.stop()


def test_unexplained_folders_are_put_aside_and_only_those_of_deleted_topics_are_removed(cluster):
    admin, name = AdminClient({"bootstrap.servers": cluster.plain}), "known"
    create_topic(admin, NewTopic(name, 1, 3))
    produce(cluster.settings(), name, [b"old"])
    assert cluster.leave(2) == 0
    data = cluster.folder / "2" / "data"
    for stranger in ("foreign", "nameless"):
        shutil.copytree(data / f"{name}-0", data / f"{stranger}-0")
    (data / "foreign-0" / "partition.metadata").write_text("version: 0\ntopic_id: AAAAAAAAAAAAAAAAAAAAZw\n")
    os.remove(data / "nameless-0" / "partition.metadata")
    admin = AdminClient({"bootstrap.servers": f"127.0.0.1:{cluster.port}"})
    admin.delete_topics([name])[name].result(20)
    purge(cluster, name)
    admin.create_topics([NewTopic(name, 1, replica_assignment=[[0, 1, 2]])])[name].result(20)
    cluster.start(2)
    wait_until(lambda: cluster.is_in_sync(name), 20, "the new topic is replicated")
    produce(cluster.settings(), name, [b"new"])
    assert b"new" in (data / f"{name}-0" / "00000000000000000000.log").read_bytes()
    log = (cluster.folder / "2" / "server.log").read_text()
    assert sum("renamed stray" in line and name in line for line in log.splitlines()) == 1
    wait_until(lambda: not list(data.glob(f"{name}-0.*-stray")), 20, "the log of the deleted topic is removed")
    for stranger in ("foreign", "nameless"):
        [folder] = data.glob(f"{stranger}-0*")
        assert folder.name.endswith("-stray") and b"old" in (folder / "00000000000000000000.log").read_bytes()
    assert consume(cluster.settings(), name, 1) == [b"new"]
