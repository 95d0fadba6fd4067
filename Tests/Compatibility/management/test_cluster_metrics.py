"""The metrics of topics, disks and the quorum, and the series of kafka_exporter, also while a node is down."""

import contextlib
import re
import shutil
import urllib.error
import urllib.request

import pytest
from cluster import Cluster, create_topic, free_port, wait_until
from confluent_kafka import TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from group_members import fill, make_consumer, poll_until


@pytest.fixture(scope="module")
def measured(apus, tmp_path_factory):
    """Only `orders` and `__consumer_offsets` are within the limit. Node 2 has no exporter."""
    cluster = Cluster(
        apus,
        tmp_path_factory.mktemp("metrics"),
        free_port(),
        serves_metrics=True,
        extra=lambda node: [
            "apus.metrics.topics.max=2",
            "offsets.topic.num.partitions=3",
            *["apus.metrics.kafka.exporter.enable=true"] * (node < 2),
        ],
    )
    with cluster.running():
        admin = AdminClient(cluster.settings())
        for topic, count in ("orders", 30), ("visits", 6):
            create_topic(admin, NewTopic(topic, 3, 3))
            fill(cluster, topic, count)
        with contextlib.closing(make_consumer(cluster, "billing")) as consumer:
            found = []
            consumer.assign([TopicPartition("orders", index, 0) for index in range(3)])
            poll_until([consumer], lambda: len(found) == 30, 20, "all is read", found)
            consumer.commit(
                offsets=[TopicPartition("orders", 0, 4), TopicPartition("orders", 1, 12)], asynchronous=False
            )
        yield cluster


def values(text, name, label=""):
    return [float(line.split()[-1]) for line in text.splitlines() if re.match(name + "[{ ]", line) and label in line]


def total(cluster, name, label=""):
    return sum(sum(values(cluster.scrape(node), name, label)) for node in cluster.processes)


def exported(cluster, node):
    with urllib.request.urlopen(
        f"http://127.0.0.1:{cluster.port + 250 + node}/metrics/kafka-exporter", timeout=30
    ) as answer:
        return answer.read().decode()


def test_topics_beyond_the_limit_are_added_up(measured):
    assert total(measured, "apus_topic_produced_records_total", '"orders"') == 30
    assert total(measured, "apus_topic_produced_records_total", '"(other)"') == 6
    assert values(measured.scrape(), "apus_topics_omitted") == [1]
    size = sum(path.stat().st_size for path in measured.folder.glob("0/data/orders-*/*.log"))
    for name, copies in ("produced_bytes_total", 1), ("consumed_bytes_total", 1), ("size_bytes", 1), ("disk_bytes", 3):
        assert total(measured, f"apus_topic_{name}", '"orders"') == copies * size, name


def test_disk_space(measured):
    size, label = shutil.disk_usage(measured.folder).total, f'directory="{measured.folder}/0/data"'
    wait_until(lambda: values(measured.scrape(), "apus_disk_size_bytes", label) == [size], 20, "the size is shown", 0.2)
    assert 0 < values(measured.scrape(), "apus_disk_free_bytes", label)[0] < size
    measured.check_file_calls()


def test_the_exporter_is_an_option_with_a_path_of_its_own(measured):
    assert "\nkafka_" not in measured.scrape(0)
    with pytest.raises(urllib.error.HTTPError, match="404") as refusal:
        exported(measured, 2)
    assert b"apus.metrics.kafka.exporter.enable" in refusal.value.read()


def test_each_broker_shows_the_whole_cluster_also_after_a_kill(measured):
    def shows(node, brokers):
        text = exported(measured, node)
        expected = {
            "topic_partitions": [3],
            "topic_partition_current_offset": [10] * 3,
            "topic_partition_oldest_offset": [0] * 3,
            "topic_partition_in_sync_replica": [brokers] * 3,
            "topic_partition_under_replicated_partition": [3 - brokers] * 3,
            "consumergroup_current_offset": [4, 12, -1],
            "consumergroup_current_offset_sum": [15],
            "consumergroup_lag": [6, -2, -1],
            "consumergroup_lag_sum": [4],
        }
        return (
            expected == {name: values(text, f"kafka_{name}", 'topic="orders"') for name in expected}
            and values(text, "kafka_brokers") == [brokers]
            and total(measured, "apus_quorum_voters_in_sync") == brokers
        )

    wait_until(lambda: shows(0, 3) and shows(1, 3), 20, "both show the same", 0.2)
    measured.kill(0)
    try:
        wait_until(lambda: shows(1, 2), 30, "the survivor shows all offsets", 0.2)
        assert [total(measured, "apus_quorum_state", state) for state in ("leader", "follower")] == [1, 1]
        assert total(measured, "apus_unclean_leader_elections_total") == 0
    finally:
        measured.start(0)
