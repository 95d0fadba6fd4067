"""Cloud topics with real clients: brokers die, lose their disks, join and leave, and no record is lost or reordered."""

import contextlib
import shutil
import subprocess

import pytest
from cluster import PATIENCE, Cluster, create_topic, free_port, paused, wait_until
from command_line import Operator
from confluent_kafka import KafkaException, Producer
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic
from nodes import add_broker
from records import read_texts
from writer import Writer

PARTITIONS = 12


@pytest.fixture
def cloud(apus, tmp_path):
    """Three nodes with a directory as their store. New topics are cloud topics, and the metadata has its own disk."""
    store, folder = tmp_path / "store", tmp_path / "cluster"
    store.mkdir()
    cluster = Cluster(apus, folder, free_port(), extra=lambda node: [
        f"apus.cloud.store={store}", "apus.log.storage=cloud", f"metadata.log.dir={folder}/{node}/metadata",
        "transaction.state.log.num.partitions=1", "offsets.topic.num.partitions=1", "broker.session.timeout.ms=4000",
        "broker.heartbeat.interval.ms=500"])
    cluster.store = store
    with cluster.running():
        create_topic(AdminClient({"bootstrap.servers": cluster.plain}), NewTopic("orders", PARTITIONS, 3))
        yield cluster


def replicas(cluster, topic="orders"):
    found = AdminClient({"bootstrap.servers": cluster.plain}).list_topics(timeout=20).topics[topic].partitions
    return [found[index].replicas for index in sorted(found)]


def await_shares(cluster, *brokers):
    expected = sorted([broker] for broker in brokers for _ in range(PARTITIONS // len(brokers)))
    wait_until(lambda: sorted(replicas(cluster)) == expected, 10, f"brokers {brokers} have equal shares", pause=0.1)


def wipe(cluster, node):
    """Gives a stopped node an empty disk for its partitions."""
    folder = cluster.folder / str(node)
    [identifier] = [line[11:] for line in (folder / "data/meta.properties").read_text().split() if line.startswith("cluster.id=")]
    shutil.rmtree(folder / "data")
    subprocess.run([cluster.program, "storage", "format", "-t", identifier, "-c", folder / "server.properties",
                    "--ignore-formatted"], check=True, capture_output=True)


def read(cluster):
    """The committed values of each partition."""
    return list(read_texts(cluster, "orders", partitions=PARTITIONS, ignores_errors=True).values())


def start_writer(cluster):
    return Writer(cluster.settings(), "orders", PARTITIONS)


def test_records_survive_kills_and_the_loss_of_all_disks(cloud):
    await_shares(cloud, 0, 1, 2)
    writer = start_writer(cloud)
    writer.await_progress()
    cloud.kill(2)
    writer.await_progress()
    await_shares(cloud, 0, 1)
    for node in (0, 1):
        cloud.kill(node)
    for node in range(3):
        wipe(cloud, node)
    cloud.start()
    writer.await_progress()
    add_broker(cloud)
    await_shares(cloud, 0, 1, 2, 3)
    writer.await_progress()
    assert writer.finish() == writer.without_own_repeats(read(cloud))


def test_brokers_that_start_with_an_older_store_keep_every_record(cloud, tmp_path):
    await_shares(cloud, 0, 1, 2)
    first = start_writer(cloud)
    first.await_progress()
    first.finish()
    with contextlib.ExitStack() as frozen:
        for process in cloud.processes.values():
            frozen.enter_context(paused(process))
        copy = shutil.copytree(cloud.store, tmp_path / "copy")
    second = start_writer(cloud)
    second.await_progress()
    expected = [old + new for old, new in zip(first.acknowledged, second.finish(), strict=True)]
    for process in cloud.processes.values():
        process.kill()
    cloud.stop()
    shutil.rmtree(cloud.store)
    copy.rename(cloud.store)
    cloud.start()
    assert read(cloud) == expected


@pytest.mark.long
def test_a_transaction_continues_at_the_next_owners(cloud):
    producer = Producer({"bootstrap.servers": cloud.plain, "transactional.id": "t", "retry.backoff.max.ms": 100})
    producer.init_transactions(20 * PATIENCE)

    def write(value):
        for index in range(PARTITIONS):
            producer.produce("orders", value, partition=index)
        assert producer.flush(20 * PATIENCE) == 0

    producer.begin_transaction()
    write("aborted")
    producer.abort_transaction(20 * PATIENCE)
    producer.begin_transaction()
    write("before")
    cloud.kill(1)
    write("after")
    assert read(cloud) == [[]] * PARTITIONS
    producer.commit_transaction(20 * PATIENCE)
    wait_until(lambda: read(cloud) == [["before", "after"]] * PARTITIONS, 20, "the transaction is visible")
    assert sorted(*replicas(cloud, "__transaction_state")) == [0, 1, 2]


@pytest.mark.long
def test_a_paused_owner_and_a_decommissioned_one_lose_nothing(cloud):
    add_broker(cloud)
    await_shares(cloud, 0, 1, 2, 3)
    writer = start_writer(cloud)
    writer.await_progress()
    with paused(cloud.processes[3]):
        await_shares(cloud, 0, 1, 2)
    await_shares(cloud, 0, 1, 2, 3)
    writer.await_progress()
    Operator(cloud).run("brokers decommission 3")
    await_shares(cloud, 0, 1, 2)
    writer.await_progress()
    assert writer.finish() == writer.without_own_repeats(read(cloud))


@pytest.mark.long
def test_writes_wait_while_the_store_is_gone_and_local_topics_work(cloud):
    settings = {"bootstrap.servers": cloud.plain}
    create_topic(AdminClient(settings), NewTopic("local", 1, 3, config={"apus.storage": "local"}))
    writer = start_writer(cloud)
    writer.await_progress()
    away = cloud.store.rename(cloud.store.with_name("away"))
    producer, outcomes = Producer({**settings, "acks": 1, "retries": 0, "request.timeout.ms": 1000}), {}
    for topic in ("orders", "local"):
        producer.produce(topic, "probe", partition=0,
                         on_delivery=lambda error, message: outcomes.update({message.topic(): error and error.code()}))
    producer.flush(20 * PATIENCE)
    assert outcomes["local"] is None and outcomes["orders"] is not None
    away.rename(cloud.store)
    writer.await_progress()
    assert writer.finish() == [[value for value in values if value != "probe"]
                               for values in writer.without_own_repeats(read(cloud))]


@pytest.mark.long
def test_the_kind_of_a_topic_is_fixed(cloud):
    admin = AdminClient({"bootstrap.servers": cloud.plain})
    [described] = admin.describe_configs([ConfigResource("topic", "orders")]).values()
    assert described.result(20)["apus.storage"].value == "cloud"
    change = ConfigEntry("apus.storage", "local", incremental_operation=AlterConfigOpType.SET)
    [changed] = admin.incremental_alter_configs([ConfigResource("topic", "orders", incremental_configs=[change])]).values()
    with pytest.raises(KafkaException, match="fixed when a topic is created"):
        changed.result(20)
