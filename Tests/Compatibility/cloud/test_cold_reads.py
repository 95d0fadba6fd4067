"""Real clients read records that are only in a directory or in S3, and `apus cloud` works on both."""

import concurrent.futures
import itertools
import json
import threading

import kafka
import pytest
from cluster import PATIENCE, alter_broker, wait_until
from cold_topics import (
    CACHE,
    CLOUD,
    TIERED,
    cold_topic,
    commit,
    committed,
    new_node,
    new_topic,
    numbered,
    read,
    reader,
    until_end,
    write,
)
from confluent_kafka import Producer, TopicPartition
from confluent_kafka.admin import AdminClient, OffsetSpec
from s3_servers import AnyServer
from stores import Gate, StoreNode, s3_error


@pytest.fixture(scope="module")
def gate():
    with AnyServer() as server, Gate(server.port) as gate:
        yield gate


@pytest.fixture
def faulty(gate):
    yield gate
    gate.rule = lambda request: None


@pytest.fixture(scope="module")
def on_directory(apus, tmp_path_factory):
    with new_node(apus, tmp_path_factory.mktemp("directory"), None).start() as node:
        yield node


@pytest.fixture(scope="module")
def on_s3(apus, tmp_path_factory, gate):
    with new_node(apus, tmp_path_factory.mktemp("s3"), gate.url).start() as node:
        yield node


@pytest.fixture(params=["on_directory", "on_s3"])
def node(request):
    return request.getfixturevalue(request.param)


def test_consumers_read_cold_and_hot_records_and_batches_larger_than_a_slice(node):
    values = [*numbered(150), b"large" * 20_000, *numbered(150, start=151)]
    topic = cold_topic(node, values)
    write(node, topic, [b"hot"], start=len(values))
    assert read(node, topic) == [*values, b"hot"]
    assert read(node, topic, offset=234) == [*values[234:], b"hot"]
    assert 0 < node.metric("apus_cloud_cache_bytes") <= CACHE
    assert node.metric('apus_cloud_bytes_total{operation="get"}') > 400_000
    wait_until(lambda: node.metric('apus_cloud_remote_bytes{kind="tiered"}') > 400_000, 5, "the metrics have the topic")

    old = kafka.KafkaConsumer(bootstrap_servers=node.address, api_version=(0, 10, 1), consumer_timeout_ms=20_000 * PATIENCE)
    old.assign([kafka.TopicPartition(topic, 0)])
    old.seek(kafka.TopicPartition(topic, 0), 0)
    assert [message.value for message in itertools.islice(old, len(values))] == values
    old.close()

    admin = AdminClient({"bootstrap.servers": node.address})
    for spec, offset in [(OffsetSpec.for_timestamp(0), 0), (OffsetSpec.for_timestamp(202), 201), (OffsetSpec.max_timestamp(), 301)]:
        [found] = admin.list_offsets({TopicPartition(topic, 0): spec}).values()
        assert found.result(20 * PATIENCE).offset == offset


def test_each_cold_partition_gets_its_turn_if_its_batches_exceed_the_limit(on_directory):
    values = numbered(3, size=20_000)
    topics = [cold_topic(on_directory, values) for _ in range(2)]
    consumer = kafka.KafkaConsumer(bootstrap_servers=on_directory.address, max_partition_fetch_bytes=15_000,
                                   consumer_timeout_ms=20_000 * PATIENCE, auto_offset_reset="earliest")
    consumer.assign([kafka.TopicPartition(topic, 0) for topic in topics])
    assert sorted(message.value for message in itertools.islice(consumer, 6)) == sorted(values * 2)
    consumer.close()


def test_aborted_records_stay_hidden_wherever_their_marker_is(on_directory):
    node = on_directory
    topic = new_topic(node, TIERED)
    early, late = (Producer({"bootstrap.servers": node.address, "transactional.id": topic + name}) for name in "ab")
    for producer in early, late:
        producer.init_transactions()
        producer.begin_transaction()
        producer.produce(topic, b"aborted")
        producer.flush()
    # Large enough that they are not uploaded again as one segment with the markers.
    values = numbered(24, 100_000)
    write(node, topic, values[:12])
    node.await_cold(topic, 14)
    early.abort_transaction()
    write(node, topic, values[12:])
    node.await_cold(topic, 27)
    node.run("configs", "set", "-b", node.address, "--topic", topic, "remote.log.copy.disable=true", "local.retention.ms=-2",
             "local.retention.bytes=-2")
    late.abort_transaction()
    wait_until(lambda: read(node, topic, **{"isolation.level": "read_committed"}), 10, "the transactions have ended")
    assert read(node, topic, **{"isolation.level": "read_committed"}) == values
    assert read(node, topic, **{"isolation.level": "read_uncommitted"}) == [b"aborted"] * 2 + values


def test_a_slow_store_delays_no_hot_partition_of_the_same_fetch(on_s3, faulty):
    node, values, opened = on_s3, numbered(100), threading.Event()
    cold, hot = cold_topic(node, values), new_topic(node, {})
    faulty.rule = lambda request: opened.wait() and None if "Range" in request.headers else None
    try:
        with reader(node, cold, hot) as consumer:
            assert until_end(consumer) == ([], None)
            write(node, hot, [b"hot"])
            assert until_end(consumer) == ([b"hot"], None)
            opened.set()
            assert until_end(consumer) == (values, None)
    finally:
        opened.set()


@pytest.mark.long
def test_more_readers_than_slices_all_finish_within_the_cache(on_directory):
    node, values = on_directory, numbered(3000)
    topic, most = cold_topic(node, values), 0
    with concurrent.futures.ThreadPoolExecutor(30) as pool:
        reads = {start: pool.submit(read, node, topic, offset=start) for start in range(0, 3000, 100)}
        while concurrent.futures.wait(reads.values(), 0.2).not_done:
            most = max(most, node.metric("apus_cloud_cache_bytes"))
    assert all(found.result() == values[start:] for start, found in reads.items())
    assert CACHE / 2 < most <= CACHE


@pytest.mark.long
def test_errors_and_short_bodies_only_delay_a_reader(on_s3, faulty):
    node, values = on_s3, numbered(100)
    topic = cold_topic(node, values)

    def short(request):
        status, body, headers = request.forward()
        return status, body[:len(body) // 2], {**headers, "Content-Length": len(body)}

    def shortened(request):
        status, body, headers = request.forward()
        return status, body[:len(body) // 2], headers

    faults = iter([lambda _: s3_error(503, "SlowDown"), lambda _: s3_error(400, "ExpiredToken"), short, shortened,
                   lambda _: s3_error(403, "AccessDenied"), lambda _: (200, b"", {"Content-Length": 10})] * 2)
    faulty.rule = lambda request: next(faults, lambda _: None)(request) if "Range" in request.headers else None
    assert read(node, topic) == values
    assert "secret" not in node.log


@pytest.mark.long
def test_a_node_starts_serves_local_topics_and_stops_while_its_store_is_down(apus, tmp_path, faulty):
    values = numbered(100)
    with new_node(apus, tmp_path, faulty.url).start() as node:
        cold = cold_topic(node, values)
        node.stop()
        faulty.rule = lambda request: s3_error(503, "SlowDown")
        node.start()
        assert "503 SlowDown" in wait_until(node.problem, 10, "/health fails")
        wait_until(lambda: "cannot use the object store" in node.log, 10, "the failure is logged")
        local = new_topic(node, {})
        write(node, local, [b"local"])
        with reader(node, cold, local) as consumer:
            assert until_end(consumer) == ([b"local"], None)
            faulty.rule = lambda request: None
            assert until_end(consumer) == (values, None)
        wait_until(lambda: not node.problem(), 10, "/health passes again")
        asked, hanging = threading.Event(), threading.Event()
        faulty.rule = lambda request: asked.set() or hanging.wait() and None
        write(node, cold, values)
        assert asked.wait(20 * PATIENCE)
        try:
            node.stop()
        finally:
            hanging.set()


@pytest.mark.long
def test_a_reader_continues_when_compaction_replaces_its_segment(apus, tmp_path):
    with new_node(apus, tmp_path, None, "log.cleaner.backoff.ms=50", "apus.cloud.read.ahead.bytes=0").start() as node:
        topic = new_topic(node, {**TIERED, "cleanup.policy": "delete", "file.delete.delay.ms": "0"})
        values = numbered(2000)
        write(node, topic, values, keys=[b"%d" % (number % 1000) for number in range(2000)])
        node.await_cold(topic, 2000)
        before = set(node.store.glob("topics/*/*/segments/*"))
        with reader(node, topic, **{"queued.max.messages.kbytes": 10, "fetch.queue.backoff.ms": 5}) as consumer:
            assert wait_until(lambda: consumer.poll(0.1), 10, "the first record").value() == values[0]
            node.run("configs", "set", "-b", node.address, "--topic", topic, "cleanup.policy=compact")
            wait_until(lambda: not all(path.exists() for path in before), 20, "a compacted segment is deleted")
            rest, error = until_end(consumer)
        assert (rest[-1000:], error) == (values[1000:], None) and len(rest) < 1500


@pytest.mark.long
@pytest.mark.parametrize("damage", ["flipped", "cut", "index", "missing"])
def test_a_damaged_segment_is_named_and_never_served(apus, tmp_path, damage):
    with new_node(apus, tmp_path, None).start() as node:
        values = numbered(100)
        topic = cold_topic(node, values)
        segment = max(node.store.glob("topics/*/*/segments/*"))
        whole, key = segment.read_bytes(), str(segment.relative_to(node.store))
        if damage == "missing":
            segment.unlink()
        else:
            at = len(whole) - 3 if damage == "index" else len(whole) // 2
            segment.write_bytes(whole[:at] + (b"" if damage == "cut" else bytes([whole[at] ^ 1]) + whole[at + 1:]))
        assert [found["key"] for found in node.cloud("check", status=1)["damage"]] == [key]
        with reader(node, topic):
            wait_until(lambda: f"the object {key} is damaged" in node.log, 10, "the log names the object")
        if damage != "missing":
            with reader(node, topic) as consumer:
                found, error = until_end(consumer)
            assert error and found == values[:len(found)]
        segment.write_bytes(whole)

        def is_whole():
            with reader(node, topic) as consumer:
                return until_end(consumer) == (values, None)

        wait_until(is_whole, 10, "the repaired segment is read", pause=0.5)


@pytest.mark.long
@pytest.mark.parametrize("damage, remedy", [("missing", "give up"), ("missing", "restore"), ("cut", "restore")])
def test_an_unreadable_segment_fails_health_until_it_is_back_or_given_up(apus, tmp_path, damage, remedy):
    with new_node(apus, tmp_path, None).start() as node:
        topic = cold_topic(node, numbered(100))
        segment = max(node.store.glob("topics/*/*/segments/*"))
        whole = segment.read_bytes()
        if damage == "missing":
            segment.unlink()
        else:
            segment.write_bytes(whole[:-3])
        with reader(node, topic):
            wait_until(lambda: node.metric("apus_cloud_store_failing") == 1, 15, "the alarm is raised")
        reason = node.run("health", f"127.0.0.1:{node.port + 250}", status=1).stdout
        assert segment.name in reason and "delete the records before 100," in reason
        if remedy == "give up":
            admin = AdminClient({"bootstrap.servers": node.address})
            [deletion] = admin.delete_records([TopicPartition(topic, 0, 100)]).values()
            deletion.result()
        else:
            segment.write_bytes(whole)
        wait_until(lambda: node.metric("apus_cloud_store_failing") == 0, 15, "the alarm ends without a reader")


@pytest.mark.long
def test_consume_names_an_unreadable_segment_and_fails(apus, tmp_path):
    with new_node(apus, tmp_path, None, "group.initial.rebalance.delay.ms=0").start() as node:
        topic = cold_topic(node, numbered(10, size=1))
        max(node.store.glob("topics/*/*/segments/*")).unlink()
        for group in [], ["--group", "g"]:
            said = node.run("consume", "-b", node.address, "--topic", topic, "--from-beginning", *group,
                            "--timeout-ms", 1500 * PATIENCE, status=1).stderr
            assert f"reading {topic}-0 at offset" in said and "KAFKA_STORAGE_ERROR" in said and said.count("trying again") == 1


def test_status_check_and_export_show_what_is_stored(node, tmp_path):
    values = numbered(50)
    tiered, cloud = cold_topic(node, values), new_topic(node, CLOUD)
    write(node, cloud, values)
    topics = ["--topic", tiered, "--topic", cloud]
    found = {topic["topic"]: (topic["kind"], topic["partitions"][0]["endOffset"]) for topic in node.cloud("status", *topics)["topics"]}
    assert found == {tiered: ("tiered", 50), cloud: ("cloud", 0)}
    assert node.cloud("check", *topics)["damage"] == []
    exported = node.cloud("export", *topics, "-o", tmp_path)["partitions"]
    assert {(one["topic"], one["startOffset"], one["endOffset"]) for one in exported} == {(tiered, 0, 50), (cloud, 0, 50)}
    for topic in tiered, cloud:
        lines = node.run("dump-log", "--json", "--records", tmp_path / f"{topic}-0" / f"{0:020}.log").stdout.splitlines()
        assert [entry["offset"] for entry in map(json.loads, lines) if entry["type"] == "record"] == list(range(50))
    assert "exists" in node.run("cloud", "export", "-c", node.config, *topics, "-o", tmp_path, status=1).stderr


@pytest.mark.parametrize("kind", ["directory", pytest.param("s3", marks=pytest.mark.long)])
def test_a_new_cluster_is_restored_from_the_store_alone(apus, tmp_path, request, kind):
    store, values = request.getfixturevalue("gate").url if kind == "s3" else None, numbered(50)
    with new_node(apus, tmp_path, store, "apus.cloud.backup.interval.ms=100").start() as old:
        tiered, cloud, local = cold_topic(old, values), new_topic(old, CLOUD), new_topic(old, {})
        write(old, cloud, values)
        write(old, local, values)
        for topic in local, tiered, cloud:
            commit(old, topic, 20)
        unfinished = Producer({"bootstrap.servers": old.address, "transactional.id": "unfinished", "log_level": 0})
        unfinished.init_transactions()
        unfinished.begin_transaction()
        unfinished.produce(cloud, b"aborted")
        unfinished.flush()

        with StoreNode(apus, tmp_path / "new", old.store, prefix=old.prefix) as new:
            wait_until(lambda: new.cloud("restore", "--brokers", "0", "--dry-run")["committedOffsets"] == 2, 10, "a backup has the offsets")
            assert "no restore has begun" in new.run("cloud", "restore", "-c", new.config, "--join", status=1).stderr
            assert "is not empty" in old.run("cloud", "restore", "-c", old.config, "--brokers", "0", status=1).stderr
            summary = new.cloud("restore", "--brokers", "0")
            assert (summary["cloudTopics"], summary["tieredTopics"], summary["localTopics"]) == ([cloud], [tiered], [local])
            new.start()

            for topic in cloud, tiered:
                write(new, topic, [b"new"])
                wait_until(lambda topic=topic: read(new, topic)[-1:] == [b"new"], 10, "no transaction is open")
                assert read(new, topic) == [*values, b"new"]
            assert read(new, local) == []
            assert [committed(new, topic) for topic in (cloud, tiered, local)] == [20, 20, -1001]

            fenced, outcomes = Producer({"bootstrap.servers": old.address, "log_level": 0}), []
            fenced.produce(cloud, b"fenced", on_delivery=lambda error, _: outcomes.append(error))
            # The new broker can delete the object of the old one's running trial, which is then the first problem.
            wait_until(lambda: "restored elsewhere" in " ".join(old.problems()), 10, "the old cluster notices the restore")
            assert (fenced.flush(1), outcomes) == (1, [])
            fenced.purge()
            old.lose_disk()


def test_a_read_that_waits_for_the_download_rate_goes_on_when_that_is_raised(apus, tmp_path):
    rate, values = "remote.log.manager.fetch.max.bytes.per.second", numbered(100)
    with new_node(apus, tmp_path, None, f"{rate}=1").start() as node, reader(node, cold_topic(node, values)) as consumer:
        wait_until(lambda: consumer.poll(0) is None and node.metric("apus_cloud_cache_bytes") > 0, 20, "a download waits")
        assert consumer.poll(0.5) is None
        alter_broker(node, rate, "1000000000")
        wait_until(lambda: consumer.poll(0.1), 8, "the first record arrives")
        assert until_end(consumer) == (values[1:], None)
