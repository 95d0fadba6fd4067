"""Compacted topics and deleted records from the perspective of real clients."""

import pytest
from confluent_kafka import KafkaException, TopicPartition
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, ResourceType

from cluster import wait_until
from records import produce, read_to_end
from topics import create, leader, offset, set_config

POLICY_VIOLATION, OFFSET_OUT_OF_RANGE = 44, 1


def read(cluster, name):
    """All records from the start to the end of partition 0, in order."""
    return [(message.key(), message.value()) for message in read_to_end(cluster.settings(), name)[0]]


def write_batches(cluster, name, records):
    """Each record is in its own batch."""
    produce(cluster.settings() | {"linger.ms": 0}, name,
            ({"key": key, "value": value, "partition": 0} for key, value in records), batched=False)


def test_a_compacted_topic_keeps_the_newest_value_of_each_key(own_cluster):
    cluster, admin = own_cluster, AdminClient({"bootstrap.servers": own_cluster.plain})
    # Takes effect without a restart.
    for node in range(3):
        broker = ConfigResource(ResourceType.BROKER, str(node), incremental_configs=[
            ConfigEntry("log.cleaner.backoff.ms", "300", incremental_operation=AlterConfigOpType.SET)])
        admin.incremental_alter_configs([broker])[broker].result(20)
    name = create(admin, **{"cleanup.policy": "compact", "internal.segment.bytes": "2000"})
    records = [(b"key %d" % key, b"value %d" % turn) for turn in range(30) for key in range(5)]
    write_batches(cluster, name, records + [(b"key 0", None)])
    newest = {b"key %d" % key: b"value 29" for key in range(1, 5)} | {b"key 0": None}
    assert dict(read(cluster, name)) == newest
    # The active segment is not compacted.
    wait_until(lambda: len(read(cluster, name)) < 50, 60, "the log is compacted")
    assert dict(read(cluster, name)) == newest
    assert offset(cluster, name, -1).offset == len(records) + 1
    # Each replica compacts its own log.
    first = leader(cluster, name).leader_id
    cluster.kill(first)
    try:
        wait_until(lambda: leader(cluster, name).leader_id != first, 20, "another node leads")
        assert dict(read(cluster, name)) == newest
        wait_until(lambda: len(read(cluster, name)) < 100, 60, "the new leader has compacted its log too")
        assert dict(read(cluster, name)) == newest
    finally:
        cluster.start(first)
    wait_until(lambda: len(leader(cluster, name).isr_nodes) == 3, 30, "the restarted node is in sync")


def delete(admin, name, before):
    wanted = TopicPartition(name, 0, before)
    [result] = admin.delete_records([wanted], request_timeout=20, operation_timeout=15).values()
    return result.result(20).low_watermark


def test_records_are_deleted_on_all_replicas(cluster, admin):
    name = create(admin)
    write_batches(cluster, name, [(b"k", b"%d" % number) for number in range(6)])
    assert delete(admin, name, 4) == 4
    assert offset(cluster, name, -2).offset == 4
    assert [value for _, value in read(cluster, name)] == [b"4", b"5"]
    with pytest.raises(KafkaException) as refused:
        delete(admin, name, 7)
    assert refused.value.args[0].code() == OFFSET_OUT_OF_RANGE
    assert delete(admin, name, -1) == 6
    assert read(cluster, name) == []


def test_records_of_a_compacted_topic_are_not_deleted(cluster, admin):
    name = create(admin, **{"cleanup.policy": "compact"})
    write_batches(cluster, name, [(b"k", b"1"), (b"k", b"2")])
    with pytest.raises(KafkaException) as refused:
        delete(admin, name, 1)
    assert refused.value.args[0].code() == POLICY_VIOLATION
    set_config(admin, name, cleanup_policy="compact,delete")

    def is_deleted():
        try:
            return delete(admin, name, 1) == 1
        except KafkaException as refused:
            assert refused.args[0].code() == POLICY_VIOLATION
            return False

    wait_until(is_deleted, 10, "the new policy holds")
