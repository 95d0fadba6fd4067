"""Kafka's Java clients from 0.9 to 4.4, and other clients with an old protocol version: each of them reads the records
of all others.
"""

import os
import struct

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient
from kafka import KafkaConsumer, KafkaProducer
from kafka import TopicPartition as PythonPartition

from client_releases import GENERATIONS, OLD_CODECS, JavaClient
from cluster import wait_until
from coordinator_keys import java_hash
from tools import needs_java_clients
from topics import create as create_with
from topics import new_topic
from wire import FetchRequest, ProduceRequest, Wire, batch, finds_coordinators, messages, produce_fields

COUNT = 60


def expected(topic, partition):
    for i in range(COUNT):
        value = f"value-{i}-" * (1 + 200 * (i % 10))
        yield f"{topic} {partition} {i} {'-' if i % 3 == 0 else f'key-{i}'} {len(value)} {java_hash(value)}"


def create(cluster, partitions, **configs):
    return new_topic(cluster, partitions, **configs, **{"retention.ms": "-1"})  # Some records' times are long ago.


@pytest.fixture(scope="module")
def java_clients(tmp_path_factory):
    folder = tmp_path_factory.mktemp("generations")
    return {release: JavaClient(release, folder) for release in GENERATIONS}


@pytest.fixture(scope="module")
def written(cluster, java_clients):
    """A topic for each release, written by its client, with a partition for each codec."""
    topics = {}
    for release, codecs in GENERATIONS.items():
        topics[release] = create(cluster, len(codecs))
        printed = java_clients[release].run(cluster.plain, "produce", topics[release], *codecs)
        assert printed == [f"{codec} 0 {COUNT - 1}" for codec in codecs], release
    return topics


@needs_java_clients
@pytest.mark.parametrize("release", [
    release if release in ("0.9.0.1", "4.4.0") else pytest.param(release, marks=pytest.mark.long)
    for release in GENERATIONS])
def test_a_release_reads_what_all_releases_write(cluster, java_clients, written, release):
    if release == "0.9.0.1" and not finds_coordinators(cluster.port):
        pytest.skip("the consumer of 0.9 asks for a group's coordinator even where it has no group")
    wanted = [(topic, partition) for writer, topic in written.items() for partition, codec in enumerate(GENERATIONS[writer])
              if codec in GENERATIONS[release]]
    read = java_clients[release].run(
        cluster.plain, "consume", *(f"{topic}:{partition}:{COUNT}" for topic, partition in wanted))
    by_partition = {}
    for line in read:
        by_partition.setdefault(tuple(line.split(" ")[:2]), []).append(line)
    for topic, partition in wanted:
        assert by_partition.get((topic, str(partition))) == list(expected(topic, partition)), (topic, partition)


@needs_java_clients
@pytest.mark.parametrize("release", [
    release if release == "0.9.0.1" else pytest.param(release, marks=pytest.mark.long) for release in GENERATIONS])
def test_a_release_joins_a_classic_group_commits_and_resumes(cluster, java_clients, release):
    client, topic = java_clients[release], create(cluster, 2)
    observer = Consumer({"bootstrap.servers": cluster.plain, "group.id": topic, "enable.auto.commit": False})
    # The second member gets only the new records if it begins at the committed offsets.
    for codecs, offsets in ((["none", "gzip"], [COUNT, COUNT]), (["none"], [2 * COUNT, COUNT])):
        client.run(cluster.plain, "produce", topic, *codecs)
        count = len(codecs) * COUNT
        assert client.run(cluster.plain, "group", topic, topic, "classic", count) == [str(count)]
        committed = observer.committed([TopicPartition(topic, partition) for partition in range(2)], 30)
        assert [partition.offset for partition in committed] == offsets
    observer.close()


@pytest.mark.parametrize("codec", OLD_CODECS)
@pytest.mark.parametrize("release", ["0.8.2", "0.9.0", "0.10.0", "0.10.2", "0.11.0"])
def test_librdkafka_speaks_to_an_old_broker(cluster, release, codec):
    topic = create(cluster, 1)
    old = {"bootstrap.servers": cluster.plain, "api.version.request": False, "broker.version.fallback": release}
    producer = Producer({**old, "compression.type": codec, "linger.ms": 50})
    values = [f"value-{i}-".encode() * 50 for i in range(COUNT)]
    for value in values:
        producer.produce(topic, value, partition=0)
    assert producer.flush(30) == 0
    new = {"bootstrap.servers": cluster.plain}
    for settings in (new, old) if finds_coordinators(cluster.port) else (new,):
        consumer = Consumer({**settings, "group.id": "none", "enable.auto.commit": False})
        consumer.assign([TopicPartition(topic, 0, 0)])
        read = []
        wait_until(lambda: read.extend(consumer.consume(COUNT, 0.2)) or len(read) >= COUNT, 30, f"{topic} is read")
        consumer.close()
        assert [(message.error(), message.offset(), message.value()) for message in read] == [
            (None, i, value) for i, value in enumerate(values)]


@pytest.mark.parametrize("release", [(0, 9), (0, 10, 0), (0, 10, 2), (0, 11)])
def test_kafka_python_speaks_to_an_old_broker(cluster, release):
    topic = create(cluster, len(OLD_CODECS))
    # kafka-python needs another library to write lz4 in the format of Kafka 0.9.
    codecs = [codec for codec in OLD_CODECS if codec != "lz4" or release > (0, 9)]
    for partition, codec in enumerate(codecs):
        producer = KafkaProducer(bootstrap_servers=cluster.plain.split(","), api_version=release, linger_ms=50,
                                 compression_type=None if codec == "none" else codec, enable_idempotence=False)
        sent = [producer.send(topic, f"value-{i}-".encode() * 50, partition=partition) for i in range(COUNT)]
        assert [one.get(30).offset for one in sent] == list(range(COUNT)), codec
        producer.close()
    consumer = KafkaConsumer(bootstrap_servers=cluster.plain.split(","), api_version=release, group_id=None,
                             auto_offset_reset="earliest")
    partitions = [PythonPartition(topic, partition) for partition in range(len(codecs))]
    consumer.assign(partitions)
    consumer.seek_to_beginning()
    read = {partition: [] for partition in partitions}

    def poll():
        for partition, records in consumer.poll(200).items():
            read[partition] += [(record.offset, record.value) for record in records]
        return all(len(records) >= COUNT for records in read.values())

    wait_until(poll, 30, f"{topic} is read")
    consumer.close()
    for partition in partitions:
        assert read[partition] == [(i, f"value-{i}-".encode() * 50) for i in range(COUNT)]


def leader(cluster, name):
    """The port of the leader of the first partition."""
    admin = AdminClient({"bootstrap.servers": cluster.plain})

    def find():
        known = admin.list_topics(name, timeout=10)
        return next((known.brokers[one.leader].port for one in known.topics[name].partitions.values() if one.leader >= 0), None)

    return wait_until(find, 20, f"{name} has a leader")


def fetch(wire, version, name, offset=0, limit=1 << 20):
    topic = FetchRequest.FetchTopic
    wanted = topic.FetchPartition(partition=0, current_leader_epoch=-1, fetch_offset=offset, log_start_offset=-1,
                                  partition_max_bytes=limit)
    answer = wire.ask(FetchRequest, version, replica_id=-1, max_wait_ms=100, min_bytes=1, max_bytes=1 << 20, isolation_level=0,
                      session_id=0, session_epoch=-1, forgotten_topics_data=[], rack_id="",
                      topics=[topic(topic=name, partitions=[wanted])])
    return answer.responses[0].partitions[0]


def test_messages_that_take_long_to_convert_keep_their_place(cluster):
    name = create(cluster, 1)
    sizes = [900_000, 10, 600_000, 10, 10]
    with Wire(leader(cluster, name)) as wire:
        requests = [wire.tell(ProduceRequest, 2, **produce_fields(name, messages([os.urandom(size)], magic=1, codec=1)))
                    for size in sizes]
        answers = [wire.receive(request) for request in requests]
    assert [answer.responses[0].partition_responses[0].base_offset for answer in answers] == list(range(len(sizes)))


def test_no_timestamp_makes_an_old_message_transactional(cluster):
    name = create(cluster, 1)
    # Where batches have the flag for transactions, messages of format 1 have bit 28 of the timestamp.
    with Wire(leader(cluster, name)) as wire:
        answers = [wire.ask(ProduceRequest, 2, **produce_fields(name, messages([b"value"] * 9, magic=1, timestamp=timestamp)))
                   for timestamp in (1_700_000_000_000, 1_700_000_000_000 ^ 1 << 28)]
    assert [answer.responses[0].partition_responses[0].error_code for answer in answers] == [0, 0]


def test_a_fetch_is_answered_in_the_format_of_its_version(cluster):
    name = create(cluster, 1)
    with Wire(leader(cluster, name)) as wire:
        for version in range(10):
            data = batch([b"value"]) if version >= 3 else messages([b"value"], magic=version // 2)
            answer = wire.ask(ProduceRequest, version, **produce_fields(name, data)).responses[0].partition_responses[0]
            assert (answer.error_code, answer.base_offset) == (0, version)
        for version in range(13):
            answer = fetch(wire, version, name, offset=3)
            magic = 0 if version < 2 else 1 if version < 4 else 2
            first, = struct.unpack_from(">q", answer.records)
            assert (answer.error_code, answer.high_watermark, first, answer.records[16]) == (0, 10, 3, magic), version
        # Up to version 2 the size limit also applies to the first message, which is truncated.
        assert [len(fetch(wire, version, name, limit=20).records) for version in (0, 1, 2, 3, 4)] == [20, 20, 20, 39, 73]


def test_a_damaged_batch_gets_no_new_checksum_for_an_old_reader(own_cluster):
    corrupt_message = 2
    # With more replicas, one that has the batch in memory would repair it.
    name = create_with(AdminClient({"bootstrap.servers": own_cluster.plain}), replicas=1, **{"min.insync.replicas": "1"})
    with Wire(leader(own_cluster, name)) as wire:
        for value in (b"sound", b"value"):
            assert wire.produce(name, batch([value]), acks=-1).error_code == 0
        for path in own_cluster.folder.glob(f"*/data/{name}-0/*.log"):
            with path.open("r+b") as file:
                file.seek(file.read().index(b"value"))
                file.write(b"wrong")

        def is_refused():
            answers = [fetch(wire, version, name, offset=1) for version in (0, 3)]
            # The leader serves its latest batches from memory at first.
            assert all(answer.error_code or not answer.records or bytes(answer.records).endswith(b"value") for answer in answers)
            return [answer.error_code for answer in answers] == [corrupt_message] * 2

        wait_until(is_refused, 20, "the damaged batch is refused")
        assert bytes(fetch(wire, 3, name, offset=0).records).endswith(b"sound")


def test_readers_from_before_zstd_are_told_so(cluster):
    unsupported_compression = 76
    name = create(cluster, 1, **{"compression.type": "zstd"})
    with Wire(leader(cluster, name)) as wire:
        wire.ask(ProduceRequest, 1, **produce_fields(name, messages([b"value"] * 50)))
        errors = [fetch(wire, version, name).error_code for version in range(13)]
    assert errors == [unsupported_compression] * 10 + [0] * 3
