"""Cloud topics of one node, when its disk or objects of its store are lost."""

import copy
import shutil
import signal

import pytest
from cluster import PATIENCE, create_topic, wait_until
from cold_topics import CLOUD, TIERED, cold_topic, new_node, new_topic, numbered, read, write
from confluent_kafka import KafkaException, Producer
from confluent_kafka.admin import AdminClient, NewTopic
from records import produce
from s3_servers import AnyServer
from stores import StoreNode
from topics import send
from transactional import NONE, Transactional
from wire import batch

NOT_LEADER_OR_FOLLOWER = 6


def test_records_in_s3_survive_a_kill_and_the_loss_of_the_cache(apus, tmp_path):
    values = numbered(60)
    with AnyServer() as server, new_node(apus, tmp_path, server.url) as node:
        topic = new_topic(node.start(), CLOUD)
        for start in 0, 30:
            write(node, topic, values[start:start + 30], start=start)
            node.stop(signal.SIGKILL)
            shutil.rmtree(node.folder / "data" / f"{topic}-0")
            assert read(node.start(), topic) == values[:start + 30]
        report = node.cloud("check")
        assert (report["whole"], report["partitions"]) == (True, 1) and report["bytesRead"] > 60_000


@pytest.mark.parametrize("is_transactional", [False, True])
def test_no_new_producer_is_taken_for_one_that_an_older_disk_does_not_know(apus, tmp_path, is_transactional):
    def is_acknowledged(value):
        settings = {"bootstrap.servers": node.address, "log_level": 0, "enable.idempotence": True}
        if not is_transactional:
            produce(settings, topic, [{"value": value}])
            return True
        producer = Producer(settings | {"transactional.id": "same"})
        producer.init_transactions(30 * PATIENCE)
        producer.begin_transaction()
        producer.produce(topic, value)
        try:
            producer.commit_transaction(30 * PATIENCE)
        except KafkaException:
            return False
        return True

    def add(value):
        # An epoch that was given out before is refused, and the next producer has a new one.
        wait_until(lambda: is_acknowledged(value), 60, f"{value} is acknowledged")

    records = 2 if is_transactional else 1
    with new_node(apus, tmp_path, None).start() as node:
        topic = new_topic(node, TIERED | {"segment.ms": "100"})
        add(b"first")
        node.await_cold(topic, records)
        node.stop()
        older = shutil.copytree(node.folder / "data", tmp_path / "older")
        node.start()
        add(b"second")
        node.await_cold(topic, 2 * records)
        node.stop()
        shutil.rmtree(node.folder / "data")
        older.rename(node.folder / "data")
        node.start()
        add(b"third")
        assert read(node, topic) == [b"first", b"second", b"third"]


def test_a_missing_write_ahead_object_is_named_and_given_up_only_by_an_unclean_election(apus, tmp_path):
    with new_node(apus, tmp_path, None).start() as node:
        topic = new_topic(node, CLOUD)
        for value in b"first", b"lost", b"last":
            write(node, topic, [value])
        node.stop(signal.SIGKILL)
        [lost] = [path for path in node.store.glob("streams/*/*") if b"lost" in path.read_bytes()]
        lost.unlink()
        shutil.rmtree(node.folder / "data" / f"{topic}-0")
        for folder in [path for path in node.store.rglob("*") if path.is_dir()]:
            (folder / "foreign").write_text("is ignored")
        [damage] = node.cloud("check", status=1)["damage"]
        assert damage["key"] == f"streams/{lost.parent.name}/" and f"offset 1 of {topic}-0" in damage["reason"]
        assert "in the write-ahead objects" in node.run("cloud", "status", "-c", node.config).stdout
        exported = node.cloud("export", "-o", tmp_path / "export", status=1)
        assert (exported["damage"], exported["partitions"][0]["endOffset"]) == ([damage], 1)
        assert damage["reason"] in wait_until(node.start().problem, 10, "/health fails")
        node.run("configs", "set", "-b", node.address, "--topic", topic, "unclean.leader.election.enable=true")
        assert read(node, topic) == [b"first"]
        assert "going on without acknowledged records" in node.log


@pytest.mark.long
def test_the_segments_of_a_tiered_partition_without_manifests_are_kept(apus, tmp_path):
    with new_node(apus, tmp_path, None).start() as node:
        values = numbered(50)
        topic = cold_topic(node, values)
        node.stop()
        [folder] = node.store.glob("topics/*/*/manifests")
        away = folder.rename(tmp_path / "manifests")
        assert [damage["reason"] for damage in node.cloud("check", status=1)["damage"]] == ["it has segments, but no manifest"]
        assert "no manifest" in wait_until(node.start().problem, 10, "/health fails")
        away.rename(folder)
        assert read(node, topic) == values


@pytest.mark.long
def test_a_restore_refuses_an_outdated_plan_and_backups_that_cannot_be_read(apus, tmp_path):
    def refusal(*words):
        return node.run("cloud", "restore", "-c", node.config, *words, status=1).stderr

    def backups(subject):
        return list(node.store.glob(f"backups/{subject}/*"))

    with new_node(apus, tmp_path, None, "apus.cloud.backup.interval.ms=100").start() as old:
        for _ in range(3):
            known = set(old.store.glob("backups/metadata/*"))
            new_topic(old, CLOUD)
            wait_until(lambda known=known: set(old.store.glob("backups/metadata/*")) - known, 10, "a backup")
        wait_until(lambda: "deleted backups" in old.log, 10, "the deletion of the oldest backup is logged")
        assert old.cloud("restore", "--brokers", "0", "--dry-run")["formatted"] == []
    with StoreNode(apus, tmp_path / "new", old.store) as node:
        assert "lacks this node, 0" in refusal("--brokers", "1")
        node.cloud("restore", "--brokers", "0")
        topic = new_topic(node.start(), CLOUD)
        write(node, topic, [b"newer than the plan"])
        node.lose_disk()
        assert "has run since" in refusal("--join")
        node.cloud("restore", "--brokers", "0")
        assert read(node.start(), topic) == [b"newer than the plan"]
        node.lose_disk()
        for path in backups("metadata") + backups("restore"):
            path.write_bytes(b"")
        assert "no backup of the metadata can be read: the object backups/metadata/" in refusal("--brokers", "0")


@pytest.mark.long
def test_a_cluster_with_older_metadata_keeps_the_newer_topics_for_an_export(apus, tmp_path):
    with new_node(apus, tmp_path, None, "metadata.max.idle.interval.ms=20").start() as node:
        wait_until(lambda: "using the object store" in node.log, 10, "the store is identified")
        node.stop()
        shutil.copytree(node.folder / "data", tmp_path / "copy")
        topic = new_topic(node.start(), CLOUD)
        write(node, topic, numbered(5))
        node.lose_disk()
        (tmp_path / "copy").rename(node.folder / "data")
        node.start()
        wait_until(lambda: "a topic that the metadata lacks" in node.log, 20, "the topic is found")
        listings = node.metric('apus_cloud_requests_total{operation="list"}')
        wait_until(lambda: node.metric('apus_cloud_requests_total{operation="list"}') > listings + 50, 20, "further passes")
        [exported] = node.cloud("export", "-o", tmp_path / "export")["partitions"]
        assert (exported["topic"], exported["endOffset"]) == (topic, 5)


@pytest.mark.long
def test_an_export_leaves_out_only_the_objects_that_cannot_be_read(apus, tmp_path):
    with new_node(apus, tmp_path, None) as node:
        topic = new_topic(node.start(), CLOUD)
        # Each takeover uploads one record as a segment.
        for value in b"missing", b"damaged", b"whole":
            write(node, topic, [value])
            node.stop()
            node.start()
        write(node, topic, [b"in the stream"])
    missing, damaged, _ = sorted(node.store.glob("topics/*/*/segments/*"))
    missing.unlink()
    damaged.write_bytes(damaged.read_bytes()[:-1])
    exported = node.cloud("export", "-o", tmp_path / "export", status=1)
    assert [node.store / damage["key"] for damage in exported["damage"]] == [missing, damaged]
    records = b"".join(path.read_bytes() for path in tmp_path.glob("export/*/*.log"))
    assert b"whole" in records and b"in the stream" in records and b"damaged" not in records


@pytest.mark.parametrize("how", [signal.SIGTERM, signal.SIGKILL], ids=["stopped", "killed"])
def test_a_cloud_topic_keeps_the_records_that_an_older_store_lacks(apus, tmp_path, how):
    values = numbered(100)
    with new_node(apus, tmp_path, None).start() as node:
        topic = new_topic(node, CLOUD)
        write(node, topic, values[:10])
        node.stop()
        copy = shutil.copytree(node.store, tmp_path / "copy")
        write(node.start(), topic, values[10:], start=10)
        node.stop(how)
        shutil.rmtree(node.store)
        copy.rename(node.store)
        assert read(node.start(), topic) == values
        assert "took records that the object store lacks" in node.log
        assert [part["endOffset"] for part in node.cloud("export", "-o", tmp_path / "export")["partitions"]] == [100]


@pytest.mark.parametrize("start", [0, 10])
def test_a_cloud_topic_keeps_the_records_on_its_disk_when_a_lost_store_is_given_up(apus, tmp_path, start):
    values = numbered(40)
    with new_node(apus, tmp_path, None).start() as node:
        topic = new_topic(node, CLOUD)
        if start:
            # The log of the next owner begins at the end of the manifest.
            write(node, topic, values[:start])
            for _ in range(2):
                node.stop()
                assert read(node.start(), topic) == values[:start]
        write(node, topic, values[start:30], start=start)
        node.stop()
        shutil.rmtree(node.store)
        node.store.mkdir()
        assert "lacks identity/" in wait_until(node.start().problem, 10, "/health fails")
        node.run("configs", "delete", "-b", node.address, "--broker-defaults", "apus.cloud.identity")
        write(node, topic, values[30:], start=30)
        assert read(node, topic, offset=start) == values[start:]
        assert node.cloud("check")["whole"]


def test_a_node_with_an_older_disk_takes_no_records_that_a_restart_would_drop(apus, tmp_path):
    values = numbered(50)
    with new_node(apus, tmp_path, None, "metadata.max.idle.interval.ms=20").start() as node:
        topic = cold_topic(node, values[:10])
        node.stop()
        copy = shutil.copytree(node.folder / "data", tmp_path / "copy")
        for end in 30, 50:
            write(node.start(), topic, values[end - 20:end], start=end - 20)
            node.await_cold(topic, end)
            node.stop()
        shutil.rmtree(node.folder / "data")
        copy.rename(node.folder / "data")
        assert "older copy of their disks" in wait_until(node.start().problem, 20, "/health fails")
        assert send(node, topic, batch([b"refused"]), node=0).error_code == NOT_LEADER_OR_FOLLOWER
        for _ in range(2):
            node.stop()
            node.start()
        assert read(node, topic) == values


def test_an_export_says_which_of_two_topics_with_one_name_it_took(apus, tmp_path):
    with new_node(apus, tmp_path, None).start() as node:
        write(node, new_topic(node, CLOUD, "orders"), numbered(100))
        node.stop()
        [deleted] = node.cloud("status")["topics"]
        copy = shutil.copytree(node.store, tmp_path / "copy")
        node.start().run("topics", "delete", "-b", node.address, "--topic", "orders")
        assert read(node, new_topic(node, CLOUD, "orders")) == []
    shutil.copytree(copy, node.store, dirs_exist_ok=True)
    result = node.run("cloud", "export", "-c", node.config, "--topic", "orders", "-o", tmp_path / "text")
    assert f"--topic {deleted['id']}" in result.stderr
    assert node.cloud("export", "-o", tmp_path / "all")["skipped"] == [{"topic": "orders", "id": deleted["id"]}]
    [exported] = node.cloud("export", "--topic", deleted["id"], "-o", tmp_path / "deleted")["partitions"]
    assert (exported["topicId"], exported["endOffset"]) == (deleted["id"], 100)


@pytest.mark.parametrize("is_uploaded", [False, True])
@pytest.mark.parametrize("marker", ["commit", "abort", "earlier commit", "later commit"])
def test_a_restore_commits_a_transaction_everywhere_if_one_partition_has_its_commit(apus, tmp_path, marker, is_uploaded):
    with new_node(apus, tmp_path, None, "apus.cloud.backup.interval.ms=100").start() as old:
        debit = Transactional(old, new_topic(old, CLOUD | {"segment.ms": "100", "local.retention.ms": "1"} if is_uploaded else CLOUD))
        debit.initialize()
        credit = copy.copy(debit)
        credit.topic = new_topic(old, CLOUD)
        if marker == "earlier commit":
            # The producer keeps its epoch, so the store looks as if this commit were that of the credit.
            assert debit.add(debit.topic) == {debit.topic: NONE} and debit.produce(b"debit", version=11) == NONE
            assert debit.end(True, version=4) == NONE
            assert credit.add(credit.topic) == {credit.topic: NONE} and credit.produce(b"credit", version=11) == NONE
        else:
            assert (debit.produce(b"debit"), credit.produce(b"credit")) == (NONE, NONE)
            assert debit.mark(debit.epoch + 1, commits=marker == "commit") == NONE
        if marker == "later commit":
            # A producer that keeps its epoch ends its next transaction, which has no records here.
            assert debit.mark(debit.epoch + 1, commits=True, transaction_version=0) == NONE
        end = 3 if marker == "later commit" else 2
        if is_uploaded:
            old.await_cold(debit.topic, end)
        old.stop(signal.SIGKILL)

        with StoreNode(apus, tmp_path / "new", old.store, prefix=old.prefix) as new:
            new.cloud("restore", "--brokers", "0")
            debit.cluster = credit.cluster = new.start()
            wait_until(lambda: (debit.latest(), credit.latest()) == (end, 2), 20, "no transaction is open")
            assert read(new, debit.topic) == ([] if marker in ("abort", "later commit") else [b"debit"])
            assert read(new, credit.topic) == ([b"credit"] if marker == "commit" else [])


@pytest.mark.parametrize("is_partial", [True, False])
def test_a_restore_tells_a_partial_commit_from_the_next_transaction_in_the_same_epoch(apus, tmp_path, is_partial):
    with new_node(apus, tmp_path, None, "apus.cloud.backup.interval.ms=100").start() as old:
        debit = Transactional(old, new_topic(old, CLOUD | {"segment.ms": "100", "local.retention.ms": "1"}))
        debit.initialize()
        credit = copy.copy(debit)
        credit.topic = new_topic(old, CLOUD)
        assert debit.add(debit.topic, credit.topic) == {debit.topic: NONE, credit.topic: NONE}
        assert (debit.produce(b"debit", version=11), credit.produce(b"credit", version=11)) == (NONE, NONE)
        assert debit.end(True, version=4) == NONE
        wait_until(lambda: (debit.latest(), credit.latest()) == (2, 2), 20, "both markers are stored")
        if not is_partial:
            assert credit.add(credit.topic) == {credit.topic: NONE} and credit.produce(b"next", 1, version=11) == NONE
        old.await_cold(debit.topic, 2)
        old.stop(signal.SIGKILL)
        if is_partial:
            # The marker of the debit is also in a segment, so only the credit loses its marker.
            with_markers = [path for path in old.store.glob("streams/*/*") if b"apus.commit" in path.read_bytes()]
            assert with_markers
            for path in with_markers:
                path.unlink()

        with StoreNode(apus, tmp_path / "new", old.store, prefix=old.prefix) as new:
            new.cloud("restore", "--brokers", "0")
            debit.cluster = credit.cluster = new.start()
            wait_until(lambda: credit.latest() == (2 if is_partial else 4), 20, "no transaction is open")
            assert (read(new, debit.topic), read(new, credit.topic)) == ([b"debit"], [b"credit"])


def test_a_restore_keeps_a_commit_that_was_acknowledged_just_before_the_kill(apus, tmp_path):
    with new_node(apus, tmp_path, None, "apus.cloud.backup.interval.ms=100", "apus.cloud.linger.ms=500").start() as old:
        topic = new_topic(old, CLOUD)
        producer = Producer({"bootstrap.servers": old.address, "log_level": 0, "transactional.id": "last"})
        producer.init_transactions(30 * PATIENCE)
        producer.begin_transaction()
        producer.produce(topic, b"committed")
        producer.commit_transaction(30 * PATIENCE)
        old.stop(signal.SIGKILL)

        with StoreNode(apus, tmp_path / "new", old.store, prefix=old.prefix) as new:
            new.cloud("restore", "--brokers", "0")
            assert read(new.start(), topic) == [b"committed"]


def test_a_commit_ends_although_a_topic_was_created_again_without_its_partition(apus, tmp_path):
    # A commit is refused while one of its topics is in the bin.
    with new_node(apus, tmp_path, None, "apus.bin.ms=0").start() as node:
        admin = AdminClient({"bootstrap.servers": node.address})
        kept = Transactional(node, new_topic(node, CLOUD))
        create_topic(admin, NewTopic("shrunk", 2, 1, config=CLOUD))
        producer = Producer({"bootstrap.servers": node.address, "log_level": 0, "transactional.id": "shrinks"})
        producer.init_transactions(30 * PATIENCE)
        producer.begin_transaction()
        producer.produce(kept.topic, b"kept")
        producer.produce("shrunk", b"gone", partition=1)
        assert producer.flush(30 * PATIENCE) == 0
        admin.delete_topics(["shrunk"])["shrunk"].result(30 * PATIENCE)
        new_topic(node, CLOUD, "shrunk")
        producer.commit_transaction(30 * PATIENCE)
        wait_until(lambda: kept.latest() == 2, 20, "the marker is stored")
        assert read(node, kept.topic) == [b"kept"]
