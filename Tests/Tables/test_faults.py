"""No kill, pause, outage of the store or restore loses or repeats a row."""

import concurrent.futures
import contextlib
import os
import threading
from pathlib import Path
from random import Random

import pytest
from cluster import paused
from confluent_kafka import Producer
from confluent_kafka.admin import NewPartitions
from lake import column
from mirrors import numbered
from records import deliver
from topics import set_config

TIERED = {"remote.storage.enable": "true", "segment.ms": "100"}


@contextlib.contextmanager
def load(lake, topics):
    """Writes values and tombstones to three partitions of each topic. All must be acknowledged."""
    stop, random = threading.Event(), Random(0)

    def write():
        # By default, a request to a paused node would hold all writing up for a minute.
        timeouts = {"socket.timeout.ms": 5000, "request.timeout.ms": 5000, "reconnect.backoff.max.ms": 500}
        producer = Producer(lake.settings | {"enable.idempotence": True} | timeouts)
        while not stop.wait(0.05):
            for topic in topics:
                records = [{"partition": index % 3, "key": str(random.randrange(200)),
                            "value": random.randbytes(20) if index else None} for index in range(9)]
                assert set(deliver(producer, topic, records)) == {None}

    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        writing = pool.submit(write)
        try:
            yield
        finally:
            stop.set()
        writing.result()


def await_commits(lake, topics):
    for topic in topics:
        before = lake.wait(topic, lambda topic=topic: lake.positions(topic), "the catalog responds")
        lake.await_offsets(topic, {partition: before.get(partition, 0) + 10 for partition in range(3)})


@pytest.mark.parametrize("fault", ["kill", "pause"])
def test_each_node_fails_in_turn_and_then_all_at_once(own_lake, fault):
    lake, cluster = own_lake, own_lake.cluster
    keyed = lake.topic(3, mode="upsert")
    topics = [keyed, lake.topic(3), lake.topic(3, {"apus.storage": "cloud"})]
    with load(lake, topics):
        for node in [0, 1, 2] * 2:
            lake.use_node((node + 1) % 3)
            await_commits(lake, topics)
            if fault == "kill":
                cluster.kill(node)
                await_commits(lake, topics)
                cluster.start(node)
            else:
                # The node wakes up with the positions that it had as a leader or as the coordinator.
                with paused(cluster.processes[node]):
                    await_commits(lake, topics)
            lake.wait(keyed, lambda: is_in_sync(lake), "all replicas are in sync")
        for node in range(3):
            cluster.kill(node)
        cluster.start()
        await_commits(lake, topics)
    for topic in topics:
        lake.check_bytes(topic, is_keyed=topic == keyed)


def is_in_sync(lake):
    topics = lake.admin.list_topics(timeout=60).topics.values()
    return all(len(one.isrs) == len(one.replicas) for topic in topics for one in topic.partitions.values())


@pytest.mark.parametrize("name", ["commits-", "store-5"], ids=["machine", "requests to the store"])
def test_the_coordinator_does_not_give_way_on_a_busy_broker(small_lake, name):
    lake, pid = small_lake, small_lake.cluster.process.pid

    def threads():
        return [one for one in Path(f"/proc/{pid}/task").iterdir() if (one / "comm").read_text().startswith(name)]

    def sleeps():
        return sum(int((one / "status").read_text().split("\nvoluntary_ctxt_switches:")[1].split()[0]) for one in threads())

    before, topic = sleeps(), lake.topic()
    lake.write(topic, numbered("row", 1))
    lake.wait(topic, lambda: sleeps() > before + 2, "the threads work for the coordinator")
    assert {os.getpriority(os.PRIO_PROCESS, int(one.name)) for one in threads()} == {os.getpriority(os.PRIO_PROCESS, pid)}


def test_retention_and_compaction_wait_while_the_store_is_down(own_lake):
    lake = own_lake
    short = {"retention.ms": "100", "segment.ms": "100"}
    compact = {"cleanup.policy": "compact", "segment.ms": "100", "min.cleanable.dirty.ratio": "0"}
    topics = [lake.topic(1, short), lake.topic(1, compact)]
    controls = [lake.topic(1, short, mode="off"), lake.topic(1, compact, mode="off")]
    written = []

    def write():
        written.append(b"%d" % len(written))
        for topic in topics + controls:
            lake.write(topic, [{"key": b"same", "value": written[-1]}])

    def are_cleaned(names):
        write()
        return len(written) > 3 and all(record.offset() > 2 for name in names for record in lake.records(name))

    write()
    for topic in topics:
        lake.await_offsets(topic, {0: 1})
    with lake.store.down():
        lake.wait(topics[0], lambda: are_cleaned(controls), "topics without a table are cleaned")
        lake.wait(topics[0], lambda: "store" in (lake.status(topics[0]).get("cause") or ""), "the cause is the store")
        waiting = f'apus_table_waiting{{topic="{topics[0]}"}} 1'
        lake.wait(topics[0], lambda: any(waiting in lake.cluster.scrape(node) for node in range(3)), "a metric shows the wait")
        lake.await_finding(topics[0], "table-lag")
        lake.cluster.kill(1)
        lake.cluster.start(1)
    lake.wait(topics[0], lambda: are_cleaned(topics), "the topics are cleaned after the outage")
    for topic in topics:
        lake.await_offsets(topic, {0: len(written)})
        assert column(lake.readers.rows(topic), "_kafka_raw") == written


def test_a_frozen_table_continues_and_reports_what_was_deleted_meanwhile(small_lake):
    lake, topic = small_lake, small_lake.topic()
    lake.write(topic, numbered("before", 3))
    rows = lake.check_bytes(topic)
    set_config(lake.admin, topic, apus_table="off")
    lake.wait(topic, lambda: lake.status(topic).get("state") == "off", "the table is off")
    lake.write(topic, numbered("meanwhile", 7))
    lake.broker.delete_records(topic, 0, 8)
    assert lake.readers.rows(topic) == rows
    set_config(lake.admin, topic, apus_table="append")
    assert column(lake.rows(topic), "_kafka_offset") == [0, 1, 2, 8, 9]
    assert lake.status(topic)["skipped_records"] == "5"
    assert "deleted too early, or not applied: up to 5 records" in lake.shell.run("tables list").stdout
    lake.await_finding(topic, "table-loss")


@pytest.mark.parametrize("mode", ["append", "upsert"])
def test_an_unclean_election_undoes_the_lost_records_and_skips_no_new_one(own_lake, mode):
    lake, cluster, topic = own_lake, own_lake.cluster, "orders"
    lake.shell.run("topics create -t orders --replica-assignment 1:2 -c min.insync.replicas=1 -c unclean.leader.election.enable=true "
                   f"-c apus.table={mode} -c apus.table.lag.ms=200")
    lake.write(topic, [{"key": b"a", "value": b"a"}, {"key": b"b", "value": b"b"}])
    lake.await_offsets(topic, {0: 2})
    assert cluster.leave(2) == 0
    lake.write(topic, [{"key": b"a", "value": b"lost"}, {"key": b"b", "value": None}])
    lake.await_offsets(topic, {0: 4})
    cluster.kill(1)
    cluster.start(2)
    lake.wait(topic, lambda: lake.shell.partitions(topic, "leader") == [2], "broker 2 leads")
    cluster.start(1)
    lake.write(topic, [{"key": value, "value": value} for value in (b"c", b"d", b"e")])
    assert b"".join(column(lake.check_bytes(topic, is_keyed=mode == "upsert"), "_kafka_raw")) == b"abcde"
    assert (lake.status(topic)["skipped_records"], lake.status(topic)["diverged_records"]) == ("0", "0")


def test_compaction_of_records_that_a_table_lacks_is_reported_after_a_restart(small_lake):
    lake = small_lake
    topic = lake.topic(1, {"cleanup.policy": "compact", "segment.ms": "100", "min.cleanable.dirty.ratio": "0"})

    def is_compacted():
        lake.write(topic, [{"key": b"same", "value": b"x"}])
        return lake.records(topic)[1].offset() > 3

    lake.write(topic, [{"key": b"first", "value": b"x"}])
    lake.catch_up(topic)
    set_config(lake.admin, topic, apus_table="off")
    lake.wait(topic, is_compacted, "the log is compacted")
    lake.cluster.stop()
    lake.cluster.start()
    set_config(lake.admin, topic, apus_table="append")
    offsets = column(lake.rows(topic), "_kafka_offset")
    assert int(lake.status(topic)["skipped_records"]) == offsets[-1] + 1 - len(offsets) > 0
    lake.await_finding(topic, "table-loss")


def await_backup(lake, topic):
    """The second new backup has begun after all earlier changes."""
    for _ in range(2):
        known = set(lake.cluster.store.glob("backups/metadata/*"))
        lake.topic(mode="off")
        lake.wait(topic, lambda known=known: set(lake.cluster.store.glob("backups/metadata/*")) - known, "a backup has the topics")


def test_a_restored_cluster_continues_its_tables(small_lake):
    lake, node = small_lake, small_lake.cluster
    cloud, local = lake.topic(1, {"apus.storage": "cloud"}), lake.topic()
    for topic in cloud, local:
        lake.write(topic, [b"a", b"b"])
        lake.check_bytes(topic)
    await_backup(lake, local)
    backups = {path: path.read_bytes() for path in node.store.glob("backups/metadata/*")}

    def grow(values):
        lake.admin.create_partitions([NewPartitions(local, 2)])[local].result()
        lake.wait(local, lambda: lake.shell.partitions(local, "leader") == [0, 0], "the topic has grown")
        lake.write(local, [{"partition": 1, "value": value} for value in values])

    grow([b"x"])
    lake.catch_up(local)
    node.lose_disk()
    for path in node.store.glob("backups/metadata/*"):
        path.unlink()
    for path, content in backups.items():
        path.write_bytes(content)
    node.cloud("restore", "--brokers", "0")
    node.start()
    # The local topic has lost its records, and uses their offsets again.
    for topic in cloud, local:
        lake.write(topic, [b"c", b"d", b"e"])
    set_config(lake.admin, local, apus_table="off")
    lake.wait(local, lambda: lake.status(local).get("state") == "off", "the table is off")
    grow([b"y", b"z"])
    set_config(lake.admin, local, apus_table="append")
    for topic, values in (cloud, b"abcde"), (local, b"abcdexyz"):
        assert b"".join(sorted(column(lake.rows(topic), "_kafka_raw"))) == values


def restore(lake, topic, meanwhile=lambda: None):
    await_backup(lake, topic)
    lake.cluster.lose_disk()
    meanwhile()
    lake.cluster.cloud("restore", "--brokers", "0")
    lake.cluster.start()


def stored_range(lake, topic):
    stored = {one["topic"]: one["partitions"][0] for one in lake.cluster.cloud("status")["topics"]}.get(topic)
    return stored and (stored["startOffset"], stored["endOffset"])


def write_to_store(lake, topic, value):
    """Writes the first record of a topic, and waits until its table and the store have it."""
    lake.write(topic, [value])
    lake.catch_up(topic)
    lake.wait(topic, lambda: stored_range(lake, topic) == (0, 1), "the record is uploaded")


def check_doubt(lake, topic, first, is_doubted):
    """The table goes on, and counts no loss."""
    lake.write(topic, [b"next"])
    lake.await_offsets(topic, {0: 2})
    assert column(lake.readers.rows(topic), "_kafka_raw") == [first, b"next"]
    lake.wait(topic, lambda: lake.status(topic).get("rows") == "2", "the status has the commit")
    status = lake.status(topic)
    assert (status["skipped_records"], status["diverged_records"]) == ("0", "0")
    if not is_doubted:
        assert status["remark"] is None
        return
    lake.wait(topic, lambda: "cannot tell" in (lake.status(topic).get("remark") or ""), "the doubt is a remark")
    expected = ("table-loss", f"table '{topic}'", "the table may differ from its topic")
    lake.wait(topic, lambda: expected in [(one["check"], one["subject"], one["value"])
                                          for one in lake.api.request("GET", "findings")[1].get("data", [])], "the doubt is a finding")


def test_a_second_restore_counts_no_loss_and_says_what_it_cannot_tell(small_lake):
    lake = small_lake
    kept, deleted = lake.topic(1, TIERED), lake.topic(1, TIERED)
    restore(lake, kept)
    for topic in kept, deleted:
        write_to_store(lake, topic, b"first")
    lake.broker.delete_records(deleted, 0, 1)
    lake.wait(deleted, lambda: stored_range(lake, deleted) == (1, 1), "the store knows the deletion")
    restore(lake, kept)
    check_doubt(lake, kept, b"first", is_doubted=False)
    check_doubt(lake, deleted, b"first", is_doubted=True)


def test_a_table_goes_on_after_a_second_restore_if_its_last_batch_is_unreadable(small_lake):
    lake = small_lake
    damaged, missing = lake.topic(1, TIERED), lake.topic(1, TIERED)
    restore(lake, damaged)
    write_to_store(lake, damaged, b"to be damaged")
    write_to_store(lake, missing, b"to be removed")

    def segment_with(value):
        [path] = [path for path in lake.cluster.store.glob("topics/*/*/segments/*") if value in path.read_bytes()]
        return path

    def spoil():
        segment_with(b"to be removed").unlink()
        path = segment_with(b"to be damaged")
        path.write_bytes(path.read_bytes().replace(b"to be damaged", b"is now broken"))

    restore(lake, damaged, spoil)
    check_doubt(lake, damaged, b"to be damaged", is_doubted=True)
    check_doubt(lake, missing, b"to be removed", is_doubted=True)
