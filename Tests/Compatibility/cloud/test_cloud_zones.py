"""A cloud topic has one replica, and still depends on no zone."""

import json
import subprocess
import urllib.request

from cluster import PATIENCE, Cluster, create_topic, free_port
from confluent_kafka.admin import AdminClient, NewTopic
from managed import MANAGEMENT


def test_only_a_local_topic_with_one_replica_is_at_risk_with_its_zone(apus, tmp_path):
    port = free_port()
    (tmp_path / "store").mkdir()
    cluster = Cluster(apus, tmp_path / "cluster", port, extra=lambda node: [
        f"apus.cloud.store={tmp_path}/store", "apus.inspection.enable=false",
        f"apus.management.listeners=PLAINTEXT://127.0.0.1:{port + MANAGEMENT + node}"])

    def described():
        arguments = [apus, "topics", "describe", "-b", cluster.plain, "--at-zone-risk", "--json"]
        return [topic["name"] for topic in json.loads(subprocess.run(arguments, capture_output=True, check=True).stdout)]

    def is_at_risk(topic):
        url = f"http://127.0.0.1:{port + MANAGEMENT}/apus/v1/topics/{topic}/partitions"
        with urllib.request.urlopen(url, timeout=15 * PATIENCE) as response:
            return json.load(response)["data"][0]["at_zone_risk"]

    try:
        cluster.start()
        admin = AdminClient({"bootstrap.servers": cluster.plain})
        for kind in ("cloud", "local"):
            create_topic(admin, NewTopic(kind, 1, 1, config={"apus.storage": kind}))
        assert (described(), is_at_risk("cloud"), is_at_risk("local")) == (["local"], False, True)
    finally:
        cluster.stop()
