"""Tiered topics with real clients and Kafka's tools, on a directory as the store."""

import glob
import shutil

import pytest
from cluster import Cluster, free_port, kafka_tool, wait_until
from command_line import Operator
from confluent_kafka import KafkaError, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient
from records import read_to_end
from tools import needs_kafka
from topics import create, leader, offset, purge, send, set_config
from wire import OffsetForLeaderEpochRequest, Wire, batch

EARLIEST, NEWEST, EARLIEST_LOCAL, LATEST_TIERED, PENDING_UPLOAD = -2, -3, -4, -5, -6
TIERED = {"remote.storage.enable": "true", "internal.segment.bytes": "2000", "local.retention.bytes": "1",
          "file.delete.delay.ms": "100"}


def started(apus, folder):
    store = folder / "store"
    store.mkdir()
    cluster = Cluster(apus, folder / "cluster", free_port(), extra=[
        f"apus.cloud.store={store}", "remote.log.manager.task.interval.ms=100", "auto.leader.rebalance.enable=false",
        "transaction.state.log.num.partitions=1", "offsets.topic.num.partitions=1"])
    cluster.store = store
    with cluster.running():
        yield cluster


@pytest.fixture(scope="module")
def tiered(apus, tmp_path_factory):
    yield from started(apus, tmp_path_factory.mktemp("tiered"))


@pytest.fixture
def own_tiered(apus, tmp_path):
    yield from started(apus, tmp_path)


def admin_of(cluster):
    return AdminClient({"bootstrap.servers": cluster.plain})


def value(number):
    return b"%0300d" % number


def fill(cluster, name, numbers, time=lambda number: 1000 + number):
    """Writes a batch for each number. A segment has five of them."""
    node = leader(cluster, name).leader_id
    for number in numbers:
        data = batch([value(number)], timestamp=time(number))
        wait_until(lambda data=data: send(cluster, name, data, node=node).error_code == 0, 20, f"{name} takes a batch")


def find(cluster, name, timestamp):
    return offset(cluster, name, timestamp, version=11).offset


def await_offset(cluster, name, timestamp, expected):
    wait_until(lambda: find(cluster, name, timestamp) == expected, 20, f"offset {timestamp} of {name} is {expected}")


def read(cluster, name, **configs):
    """The keys and values of the committed records."""
    settings = cluster.settings() | {"auto.offset.reset": "error"} | configs
    return [(message.key(), message.value()) for message in read_to_end(settings, name, ignores_errors=True)[0]]


def values(cluster, name, **configs):
    return [int(text) for _, text in read(cluster, name, **configs)]


def local_segments(cluster, name, node):
    return sorted(int(path.stem) for path in (cluster.folder / str(node) / "data" / f"{name}-0").glob("*.log"))


def folder_of(cluster, name):
    """The folder of a topic in the store."""
    text = (cluster.folder / str(leader(cluster, name).leader_id) / "data" / f"{name}-0" / "partition.metadata").read_text()
    return cluster.store / "topics" / text.split()[-1]


def objects(folder, kind="*"):
    # Unlike `Path.glob`, this allows a broker to delete directories meanwhile.
    return [folder / name for name in glob.glob(f"*/{kind}/[0-9]*", root_dir=folder)]


def move_without_uploaded_records(cluster, name):
    """Moves the only replica until it has skipped what the store has. After a failed try, a new replica copies it all."""
    def has_skipped():
        node = (leader(cluster, name).replica_nodes[0] + 1) % 3
        Operator(cluster).json(f"reassign execute --topic {name} --broker-list {node}")
        wait_until(lambda: leader(cluster, name).replica_nodes == [node], 20, "the replica has moved")
        return local_segments(cluster, name, node)[0] > 0

    wait_until(has_skipped, 20, "a new replica skips the uploaded records")


def test_offsets_and_records_come_from_both_tiers(tiered):
    name = create(admin_of(tiered), **TIERED)
    assert [find(tiered, name, special) for special in (EARLIEST_LOCAL, LATEST_TIERED, PENDING_UPLOAD)] == [0, -1, 0]
    fill(tiered, name, range(23), time=lambda number: 9000 if number == 7 else 1000 + number)
    for node in range(3):
        wait_until(lambda node=node: local_segments(tiered, name, node) == [20], 20, f"broker {node} has one segment")
    queries = [EARLIEST, NEWEST, EARLIEST_LOCAL, LATEST_TIERED, PENDING_UPLOAD, -1, 0, 1003, 1021, 9001]
    assert [find(tiered, name, query) for query in queries] == [0, 7, 20, 19, 20, 23, 0, 3, 7, -1]
    assert values(tiered, name) == list(range(23))
    follower = (leader(tiered, name).leader_id + 1) % 3
    assert values(tiered, name, **{"client.rack": f"zone-{follower}"}) == list(range(23))


def test_retention_and_deletion_free_the_store(tiered):
    admin = admin_of(tiered)
    name = create(admin, **TIERED)
    folder = folder_of(tiered, name)
    fill(tiered, name, range(23))
    await_offset(tiered, name, EARLIEST_LOCAL, 20)
    [deletion] = admin.delete_records([TopicPartition(name, 0, 7)]).values()
    assert deletion.result(20).low_watermark == 7
    wait_until(lambda: len(objects(folder, "segments")) == 3, 20, "the first segment is deleted")
    assert values(tiered, name) == list(range(7, 23))
    set_config(admin, name, retention_bytes="2000")
    purge(tiered, name)
    await_offset(tiered, name, EARLIEST, 15)
    set_config(admin, name, retention_ms="1")
    purge(tiered, name)
    await_offset(tiered, name, EARLIEST, 23)
    wait_until(lambda: len(objects(folder)) == 1, 20, "only the manifest is left")
    admin.delete_topics([name])[name].result(20)
    purge(tiered, name)
    wait_until(lambda: not objects(folder), 20, "the store has nothing of the topic")


def test_tiering_is_switched_on_and_off_as_in_kafka(tiered):
    admin = admin_of(tiered)
    name = create(admin, **{**TIERED, "remote.storage.enable": "false"})
    folder = folder_of(tiered, name)
    fill(tiered, name, range(13))
    set_config(admin, name, remote_storage_enable="true")
    await_offset(tiered, name, EARLIEST_LOCAL, 10)
    set_config(admin, name, remote_log_copy_disable="true", local_retention_bytes="-2")
    fill(tiered, name, range(13, 23))
    assert values(tiered, name) == list(range(23))
    assert find(tiered, name, LATEST_TIERED) == 9
    with pytest.raises(KafkaException, match="It is invalid to disable remote storage without deleting remote data"):
        set_config(admin, name, remote_storage_enable="false")
    set_config(admin, name, remote_storage_enable="false", remote_log_delete_on_disable="true")
    wait_until(lambda: not objects(folder, "segments"), 20, "the remote segments are deleted")
    assert values(tiered, name) == list(range(10, 23))
    set_config(admin, name, remote_storage_enable="true", remote_log_copy_disable="false", local_retention_bytes="1")
    await_offset(tiered, name, EARLIEST_LOCAL, 20)
    assert values(tiered, name) == list(range(10, 23))


def test_a_replica_that_has_skipped_records_keeps_them_when_tiering_is_switched_off(tiered):
    admin = admin_of(tiered)
    name = create(admin, replicas=1, **{**TIERED, "local.retention.bytes": "-1", "retention.ms": "-1"})
    folder = folder_of(tiered, name)
    fill(tiered, name, range(23))
    await_offset(tiered, name, LATEST_TIERED, 19)
    move_without_uploaded_records(tiered, name)
    set_config(admin, name, remote_storage_enable="false", remote_log_delete_on_disable="true")
    assert values(tiered, name) == list(range(23))
    wait_until(lambda: not objects(folder, "segments"), 20, "the remote segments are deleted")
    assert values(tiered, name) == list(range(23))


def test_a_compacted_topic_keeps_its_keys_when_tiering_is_switched_off(tiered):
    admin = admin_of(tiered)
    name = create(admin, **{**TIERED, "local.retention.bytes": "-1", "local.retention.ms": "-1", "retention.ms": "-1",
                            "cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0.01"})
    folder, records = folder_of(tiered, name), [(b"%d" % number, value(number)) for number in range(23)]
    producer = Producer({"bootstrap.servers": tiered.plain, "batch.num.messages": 1, "enable.idempotence": True})
    for key, text in records:
        producer.produce(name, text, key, partition=0)
    assert producer.flush(20) == 0
    await_offset(tiered, name, EARLIEST_LOCAL, 20)
    set_config(admin, name, remote_storage_enable="false", remote_log_delete_on_disable="true")
    wait_until(lambda: not objects(folder, "segments"), 20, "the remote segments are deleted")
    assert read(tiered, name) == records
    assert [local_segments(tiered, name, node)[0] for node in range(3)] == [0, 0, 0]


def test_switching_tiering_off_keeps_the_objects_of_a_leader_that_has_lost_its_log(own_tiered):
    cluster = own_tiered
    name = create(admin_of(cluster), replicas=1, **{**TIERED, "local.retention.bytes": "-1", "retention.ms": "-1"})
    folder, node = folder_of(cluster, name), leader(cluster, name).leader_id
    log = cluster.folder / str(node) / "server.log"
    fill(cluster, name, range(23))
    await_offset(cluster, name, LATEST_TIERED, 19)
    assert cluster.leave(node) == 0
    set_config(admin_of(cluster), name, remote_storage_enable="false", remote_log_delete_on_disable="true")
    shutil.rmtree(cluster.folder / str(node) / "data" / f"{name}-0")
    cluster.start(node)
    wait_until(lambda: "keeps its records" in log.read_text() or not objects(folder, "segments"), 20, "the leader decides")
    assert objects(folder, "segments")

    set_config(admin_of(cluster), name, remote_storage_enable="true")
    assert cluster.leave(node) == 0
    cluster.start(node)
    wait_until(lambda: values(cluster, name) == list(range(20)), 20, "the log continues the store")


def test_newer_objects_can_be_copied_back_after_tiering_was_switched_off(own_tiered):
    cluster = own_tiered
    name = create(admin_of(cluster), replicas=1, **{**TIERED, "local.retention.bytes": "-1"})
    folder, first = folder_of(cluster, name), leader(cluster, name).leader_id
    older, newer = cluster.folder / "older", cluster.folder / "newer"
    fill(cluster, name, range(8))
    await_offset(cluster, name, LATEST_TIERED, 4)
    assert cluster.leave(first) == 0
    shutil.copytree(folder, older)
    cluster.start(first)
    wait_until(lambda: leader(cluster, name).leader_id == first, 20, "the partition has its leader")
    fill(cluster, name, range(8, 23))
    await_offset(cluster, name, LATEST_TIERED, 19)
    move_without_uploaded_records(cluster, name)
    [node] = leader(cluster, name).replica_nodes
    assert cluster.leave(node) == 0
    folder.rename(newer)
    older.rename(folder)
    set_config(admin_of(cluster), name, remote_storage_enable="false", remote_log_delete_on_disable="true")
    cluster.start(node)
    log = cluster.folder / str(node) / "server.log"
    wait_until(lambda: "delete the records before" in log.read_text(), 20, "the broker misses records")
    assert cluster.leave(node) == 0
    shutil.copytree(newer, folder, dirs_exist_ok=True)
    cluster.start(node)
    wait_until(lambda: local_segments(cluster, name, node)[0] == 0, 20, "the records are back")
    assert values(cluster, name) == list(range(23))


def test_an_aborted_transaction_is_hidden_wherever_its_marker_is(tiered):
    name = create(admin_of(tiered), **TIERED)
    producer = Producer({"bootstrap.servers": tiered.plain, "transactional.id": name})
    producer.init_transactions(20)
    producer.begin_transaction()
    producer.produce(name, value(99), partition=0)
    producer.flush(20)
    fill(tiered, name, range(16))
    await_offset(tiered, name, EARLIEST_LOCAL, 15)
    assert values(tiered, name) == []
    producer.abort_transaction(20)
    await_offset(tiered, name, -1, 18)
    assert values(tiered, name) == list(range(16))
    fill(tiered, name, range(16, 26))
    wait_until(lambda: find(tiered, name, EARLIEST_LOCAL) > 18, 20, "the marker is only in the store")
    assert values(tiered, name) == list(range(26))
    assert values(tiered, name, **{"isolation.level": "read_uncommitted"}) == [99, *range(26)]


@pytest.mark.parametrize("kind", [{"remote.storage.enable": "true"}, {"apus.storage": "cloud"}], ids=["tiered", "cloud"])
def test_compaction_keeps_the_newest_value_of_each_key(tiered, kind):
    name = create(admin_of(tiered), **kind, **{
        "cleanup.policy": "compact", "internal.segment.bytes": "2000", "min.cleanable.dirty.ratio": "0.01",
        "segment.ms": "500", "file.delete.delay.ms": "100"})
    producer = Producer({"bootstrap.servers": tiered.plain, "batch.num.messages": 1, "enable.idempotence": True})
    for number in range(40):
        producer.produce(name, value(number), b"%d" % (number % 4), partition=0)
    producer.produce(name, None, b"0", partition=0)
    assert producer.flush(20) == 0
    newest = [(b"1", value(37)), (b"2", value(38)), (b"3", value(39)), (b"0", None)]
    wait_until(lambda: read(tiered, name) == newest, 20, "the topic is compacted")
    wait_until(lambda: len(objects(folder_of(tiered, name), "segments")) <= 2, 20, "the old segments are deleted")


@pytest.mark.long
def test_a_replica_without_its_log_copies_only_the_tail_and_can_lead(own_tiered):
    cluster = own_tiered
    name = create(admin_of(cluster), **{**TIERED, "local.retention.bytes": "-1"})
    fill(cluster, name, range(23))
    await_offset(cluster, name, LATEST_TIERED, 19)
    first, second, third = leader(cluster, name).replica_nodes
    assert cluster.leave(second) == 0
    shutil.rmtree(cluster.folder / str(second) / "data" / f"{name}-0")
    cluster.start(second)
    wait_until(lambda: local_segments(cluster, name, second) == [20] and cluster.is_in_sync(name), 20, "it is in sync")
    cluster.kill(first)
    wait_until(lambda: leader(cluster, name).leader_id == second, 20, f"broker {second} leads instead of {third}")
    fill(cluster, name, range(23, 30))
    assert values(cluster, name) == list(range(30))
    topic = OffsetForLeaderEpochRequest.OffsetForLeaderTopic
    wanted = topic(topic=name, partitions=[topic.OffsetForLeaderPartition(partition=0, current_leader_epoch=-1, leader_epoch=0)])
    with Wire(cluster.port + second) as wire:
        assert wire.ask(OffsetForLeaderEpochRequest, 4, replica_id=-1, topics=[wanted]).topics[0].partitions[0].end_offset == 23


@pytest.mark.long
def test_a_store_that_is_not_mounted_is_refused_by_name(own_tiered):
    cluster = own_tiered
    name = create(admin_of(cluster), **TIERED)
    fill(cluster, name, range(13))
    await_offset(cluster, name, EARLIEST_LOCAL, 10)
    # Any replica may lead after the restart.
    wait_until(lambda: all({0, 5}.isdisjoint(local_segments(cluster, name, node)) for node in range(3)), 20,
               "no replica has the uploaded segments")
    assert set(cluster.stop().values()) == {0}
    mounted = cluster.store.rename(cluster.store.with_name("mounted"))
    cluster.store.mkdir()
    cluster.start()
    wait_until(lambda: leader(cluster, name).leader_id >= 0, 20, "the partition has a leader")
    log = cluster.folder / str(leader(cluster, name).leader_id) / "server.log"
    wait_until(lambda: f"the store {cluster.store} lacks identity/" in log.read_text(), 20, "the store is refused")
    assert send(cluster, name, batch([b"early"])).error_code in (KafkaError.NOT_LEADER_FOR_PARTITION, KafkaError.KAFKA_STORAGE_ERROR)
    assert list(cluster.store.iterdir()) == []
    mounted.replace(cluster.store)
    fill(cluster, name, range(13, 23))
    await_offset(cluster, name, EARLIEST_LOCAL, 20)
    assert values(cluster, name) == list(range(23))


@pytest.mark.long
def test_a_broker_without_a_store_gets_no_tiered_replica_and_names_those_that_it_has(own_tiered):
    cluster = own_tiered
    name = create(admin_of(cluster), **TIERED)
    configs = [cluster.folder / str(node) / "server.properties" for node in range(3)]
    assert cluster.leave(2) == 0
    configs[2].write_text(configs[2].read_text().replace("apus.cloud.store=", "#"))
    cluster.start(2)
    wait_until(lambda: f"without an object store partition={name}-0" in configs[2].with_name("server.log").read_text(), 20, "it is named")
    admin = admin_of(cluster)
    admin.delete_topics([name])[name].result(20)
    create(admin, replicas=2, **TIERED)
    assert "other brokers lack apus.cloud.store" in Operator(cluster).error("brokers decommission 0")


@pytest.mark.long
@needs_kafka
def test_kafkas_tools_create_and_read_a_tiered_topic(tiered):
    server, name = ["--bootstrap-server", tiered.plain], "by-kafka"
    configs = {"remote.storage.enable": "true", "segment.bytes": "1048576", "local.retention.bytes": "1"}
    kafka_tool("topics", *server, "--create", "--topic", name, "--partitions", "1",
               *[word for key, text in configs.items() for word in ("--config", f"{key}={text}")])
    kafka_tool("producer-perf-test", "--topic", name, "--num-records", "4000", "--record-size", "1000",
               "--throughput", "-1", "--bootstrap-server", tiered.plain)
    wait_until(lambda: find(tiered, name, EARLIEST_LOCAL) > 3000, 20, "three segments are only in the store")
    start = find(tiered, name, EARLIEST_LOCAL)
    found = [kafka_tool("get-offsets", *server, "--topic", name, "--time", time).strip()
             for time in ("earliest", "earliest-local", "latest-tiered", "earliest-pending-upload")]
    assert found == [f"{name}:0:{number}" for number in (0, start, start - 1, start)]
    assert len(read(tiered, name)) == 4000
