"""Three nodes are restored from their store, and the demo of cloud topics checks every record."""

import json
import shutil
import subprocess

import pytest
from cluster import PATIENCE, Cluster, create_topic, free_port, wait_until
from cold_topics import CLOUD, TIERED, commit, committed, numbered, read, write
from confluent_kafka.admin import AdminClient, NewTopic

pytestmark = pytest.mark.long


@pytest.mark.parametrize("is_last_late", [False, True])
def test_all_nodes_begin_with_the_plan_of_the_first(apus, tmp_path, is_last_late):
    def cloud(*words):
        return json.loads(subprocess.check_output([apus, "cloud", *map(str, words), "--json"]))

    def uploaded():
        return {topic["topic"]: topic["partitions"][0]["endOffset"] for topic in cloud("status", "--store", store)["topics"]}

    store, values = tmp_path / "store", numbered(50)
    store.mkdir()
    cluster = Cluster(apus, tmp_path / "cluster", free_port(), extra=[
        f"apus.cloud.store={store}", "apus.cloud.backup.interval.ms=100", "remote.log.manager.task.interval.ms=100",
        "offsets.topic.num.partitions=1", "log.retention.ms=-1"])
    cluster.address = cluster.plain
    try:
        cluster.start()
        for topic, config in ("cloud", CLOUD), ("tiered", TIERED):
            create_topic(AdminClient({"bootstrap.servers": cluster.plain}), NewTopic(topic, 1, 3, config=config))
            write(cluster, topic, values)
        commit(cluster, "cloud", 20)
        wait_until(lambda: uploaded().get("tiered") == 50, 20, "the tiered topic is uploaded", pause=0.2)
        wait_until(lambda: any(b"reader" in path.read_bytes() for path in store.glob("backups/offsets/*/*")), 10, "a backup")
        for node in range(3):
            cluster.kill(node)
        for node in range(3):
            shutil.rmtree(cluster.folder / str(node) / "data")
            if node == 2 and is_last_late:
                notices = set(store.glob("notices/*"))
                cluster.start(0, 1)
                wait_until(lambda known=notices: set(store.glob("notices/*")) - known, 10, "the new cluster uses the store")
            cloud("restore", "-c", cluster.folder / str(node) / "server.properties", "--join" if node else "--brokers=0,1,2")
        assert any(cluster.folder.glob("2/data/__cluster_metadata-0/*.checkpoint")) != is_last_late
        cluster.start(*[2] * is_last_late)
        for topic in "cloud", "tiered":
            write(cluster, topic, [b"new"])
            assert read(cluster, topic) == [*values, b"new"]
        assert committed(cluster, "cloud") == 20
    finally:
        cluster.stop()


def test_the_demo_loses_no_record_with_a_disk(apus, tmp_path):
    result = subprocess.run([apus, "demo-cloud", "--dir", tmp_path, "--port", str(free_port()), "--records", "4000", "--rate", "1000", "--stop"],
                            capture_output=True, text=True, timeout=60 * PATIENCE, check=False)
    assert result.returncode == 0, result.stdout + result.stderr
    assert "deleted its disk" in result.stdout and "records acknowledged   4000" in result.stdout
    assert "only replica of 3 partitions" in result.stdout
