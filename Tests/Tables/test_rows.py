"""Which records become rows, and what maintenance does to them."""

import time
from random import Random

import polars
import pytest
from cluster import PATIENCE
from confluent_kafka import Producer
from lake import DAY_MS, column, running_node, values
from mirrors import CODECS, Mirror, numbered
from readers import comparable
from records import deliver
from registries import avro, fresh
from topics import set_config

SHORT_CACHE = {"local.retention.ms": "1", "segment.ms": "200"}
STORAGES = {"local": {}, "tiered": {"remote.storage.enable": "true", **SHORT_CACHE}, "cloud": {"apus.storage": "cloud", **SHORT_CACHE}}


@pytest.mark.parametrize("storage", STORAGES)
def test_a_new_table_has_all_records_from_the_start_of_the_log(lake, storage):
    topic = lake.topic(3, STORAGES[storage], mode="off", name=fresh("shop.eu-orders"))
    for codec in CODECS:
        lake.write(topic, numbered(codec, 300, partitions=3), codec)
    if storage != "local":
        lake.wait(topic, lambda: not any(lake.cluster.folder.glob(f"*/data/{topic}-0/{0:020}.log")), "the start is only in the store")
    set_config(lake.admin, topic, apus_table="append")
    lake.write(topic, [{"key": b"", "value": b""}, {"key": b"\xff", "value": None}, {"value": Random(0).randbytes(900_000)},
                       {"value": b"x", "headers": [("same", b"1"), ("same", None), ("", b"\xff")]}])
    rows = lake.check_bytes(topic)
    assert len(rows) == 1504
    assert comparable(lake.readers.polars(topic)) == comparable(rows)
    assert lake.readers.rows(topic, "_kafka_partition = 0 and _kafka_offset = 499") == [rows[499]]


def test_a_mirror_topic_has_its_own_table(small_lake, tmp_path):
    with running_node(tmp_path / "source") as source:
        mirror = Mirror(source.broker, small_lake.broker)
        topic = mirror.topic(partitions=2, apus_table="upsert")
        source.write(topic, numbered("early", 100, 2))
        source.broker.transaction(topic, [b"aborted"]).abort_transaction(30 * PATIENCE)
        mirror.create()
        mirror.await_ends(topic)
        assert small_lake.status(topic) == {}
        set_config(small_lake.admin, topic, apus_table="append", apus_table_lag_ms="200")
        source.write(topic, numbered("late", 100, 2))
        mirror.await_ends(topic)
        assert len(small_lake.check_bytes(topic)) == 200
        mirror.run("promote")
        small_lake.write(topic, numbered("here", 10, 2))
        assert len(small_lake.check_bytes(topic)) == 210


def test_only_committed_records_are_rows(lake):
    topic = lake.topic(2)
    producer = Producer(lake.settings | {"transactional.id": topic, "transaction.timeout.ms": 900_000})
    producer.init_transactions(30 * PATIENCE)
    for value, end in [(b"aborted", producer.abort_transaction), (b"committed", producer.commit_transaction), (b"open", None)]:
        producer.begin_transaction()
        assert deliver(producer, topic, [value]) == [None]
        if end:
            end(30 * PATIENCE)
    lake.write(topic, [b"behind", {"partition": 1, "value": b"beside"}])
    assert column(lake.check_bytes(topic), "_kafka_raw") == [b"committed", b"beside"]
    producer.abort_transaction(30 * PATIENCE)
    lake.await_offsets(topic, {0: 6})
    assert column(lake.check_bytes(topic), "_kafka_raw") == [b"committed", b"behind", b"beside"]


def test_a_backfill_spans_more_days_than_one_commit_takes(lake):
    topic = lake.topic(mode="off")
    lake.write(topic, [{"value": b"x", "timestamp": day * DAY_MS + 1} for day in range(250)])
    set_config(lake.admin, topic, apus_table="append")
    rows = lake.check_bytes(topic)
    early = "_kafka_timestamp < '1970-01-04T00:00:00+00:00'"
    assert lake.readers.rows(topic, early, "_kafka_timestamp < '1970-01-04 00:00:00'") == rows[:3]
    assert len(list(lake.readers.table(topic).scan(early).plan_files())) == 3


def test_an_upsert_table_has_the_last_value_of_each_key(lake):
    topic, random = lake.topic(3, mode="upsert"), Random(1)
    for turn in range(12):
        lake.write(topic, [{"partition": random.randrange(3), "key": str(random.randrange(100)), "timestamp": turn * DAY_MS + 1,
                            "value": None if random.random() < 0.2 else random.randbytes(8)} for _ in range(40 if turn else 600)])
        rows = lake.check_bytes(topic, is_keyed=True)
        first = comparable([row for row in rows if row["_kafka_partition"] == 0])
        assert comparable(lake.readers.rows(topic, "_kafka_partition = 0")) == first
        assert comparable(lake.readers.polars(topic, polars.col("_kafka_partition") == 0)) == first
    lake.write(topic, [{"partition": row["_kafka_partition"], "key": row["_kafka_key"]} for row in rows])
    assert lake.check_bytes(topic, is_keyed=True) == []


def test_a_debezium_table_has_the_rows_of_the_database(lake):
    topic = lake.topic(mode="debezium")
    row = {"type": "record", "name": "Value", "fields": [{"name": "id", "type": "int"}, {"name": "name", "type": "string"}]}
    encode = lake.avro(topic, avro("Envelope", before=["null", row], after=["null", "Value"], op="string"))

    def change(op, key, name=None):
        return {"key": str(key), "value": encode({"before": None, "after": name and {"id": key, "name": name}, "op": op})}

    lake.write(topic, [change("r", 1, "Ada"), change("c", 2, "Bo"), change("c", 3, "Cy")])
    assert column(lake.rows(topic), "name") == ["Ada", "Bo", "Cy"]
    lake.write(topic, [change("u", 1, "Adele"), change("d", 2), change("d", 3), {"key": "3"}, change("c", 3, "Cyd")])
    assert values(lake.rows(topic)) == [{"id": 1, "name": "Adele"}, {"id": 3, "name": "Cyd"}]
    lake.write(topic, [change("u", 3, "Cyril")])
    lake.rows(topic)
    lake.write(topic, [change("c", 4, "Di"), {"value": change("t", 0)["value"]}, change("c", 1, "Eve")])
    assert values(lake.rows(topic)) == [{"id": 1, "name": "Eve"}]


def test_a_truncation_without_effect_counts_as_skipped(lake):
    topic = lake.topic(2, mode="debezium")
    encode = lake.avro(topic, avro("Envelope", after=["null", "int"], op="string"))
    lake.write(topic, [{"key": "1", "value": encode({"after": 1, "op": "c"})}, {"value": encode({"after": None, "op": "t"})}])
    lake.wait(topic, lambda: lake.status(topic)["skipped_records"] == "1", "the truncation is reported")


def test_files_are_merged_and_the_replaced_ones_deleted(lake):
    topic = lake.topic(1, {"apus.table.partition.by": "none"})
    for count in range(1, 41):
        lake.write(topic, [b"%d" % count])
        lake.await_offsets(topic, {0: count})
    folder = f"tables/{lake.readers.table(topic).metadata.table_uuid}/"

    def stored(suffix=""):
        return [key for key in lake.store.listing(folder) if key.endswith(suffix)]

    lake.wait(topic, lambda: len(stored(".parquet")) == lake.status(topic).get("files") < 16, "only merged files are left")
    lake.wait(topic, lambda: len(lake.readers.table(topic).snapshots()) == 1, "the replaced snapshots have expired")
    assert len(lake.check_bytes(topic)) == 40

    lake.admin.delete_topics([topic])[topic].result(30 * PATIENCE)
    lake.wait(topic, lambda: not lake.positions(topic), "the table is dropped")
    lake.write(lake.topic(name=topic), [b"new"])
    assert stored()
    lake.shell.run(f"topics purge -t {topic}")
    lake.wait(topic, lambda: not stored(), "the files of the dropped table are deleted")
    assert column(lake.check_bytes(topic), "_kafka_raw") == [b"new"]


def test_table_retention_drops_old_rows_and_leaves_the_topic(lake):
    topic = lake.topic()
    lake.write(topic, [{"value": b"old", "timestamp": int(time.time() * 1000) - 9 * DAY_MS}, b"new"])
    lake.check_bytes(topic)
    set_config(lake.admin, topic, apus_table_retention_ms=str(3 * DAY_MS))
    lake.wait(topic, lambda: lake.status(topic).get("rows") == "1", "the old file is dropped")
    assert (column(lake.rows(topic), "_kafka_raw"), len(lake.records(topic))) == ([b"new"], 2)
