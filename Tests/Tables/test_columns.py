"""Logical types, changes of schemas, bad records, and the filters that rely on bounds and partition values."""

import datetime
import math
import uuid
from decimal import Decimal

import pytest
from lake import EPOCH, column, value_fields, values
from readers import comparable
from registries import avro, framed, json_schema
from topics import set_config


def logical(kind, name, **more):
    return {"type": kind, "logicalType": name, **more}


def test_logical_types_become_the_types_of_iceberg(lake):
    topic, moment = lake.topic(), EPOCH - datetime.timedelta(milliseconds=1)
    fields = {
        "small": (logical("bytes", "decimal", precision=9, scale=2), "decimal(9, 2)", Decimal("-0.01")),
        "medium": (logical("bytes", "decimal", precision=18, scale=2), "decimal(18, 2)", Decimal("1.28")),
        "large": (logical("bytes", "decimal", precision=38, scale=2), "decimal(38, 2)", Decimal("-1.29")),
        "born": (logical("int", "date"), "date", moment.date()),
        "millis": (logical("long", "timestamp-millis"), "timestamptz", moment),
        "micros": (logical("long", "timestamp-micros"), "timestamptz", moment),
        "id": (logical("string", "uuid"), "string", str(uuid.UUID(int=7))),
    }
    schema, types, record = ({name: field[index] for name, field in fields.items()} for index in range(3))
    lake.write(topic, [lake.avro(topic, avro("Order", **schema))(record)])
    assert values(lake.rows(topic)) == values(lake.readers.polars(topic)) == [record]
    assert {field.name: str(field.field_type) for field in value_fields(lake.readers.table(topic))} == types
    for condition in "small < 0.00", "medium > 1.00", "large < 0.00", "born = '1969-12-31'":
        assert values(lake.readers.rows(topic, condition)) == [record], condition


@pytest.mark.parametrize("layout", ["none", "id", "bucket(4, id)", "truncate(10, id)"])
def test_old_and_new_producers_share_a_table(lake, layout):
    topic = lake.topic(1, {"apus.table.partition.by": layout})
    old = lake.avro(topic, avro("Order", id="int", price="float", code="int", gone="string"))(
        {"id": 1, "price": 0.5, "code": 7, "gone": "g"})
    lake.write(topic, [old])
    lake.rows(topic)
    new = lake.avro(topic, avro("Order", code="string", id="long", price="double", ID="int", _pos="int"))
    lake.write(topic, [new({"id": 1 << 40, "price": 0.1, "code": "seven", "ID": 2, "_pos": 3}), old])
    first = {"id": 1, "price": 0.5, "code": 7, "gone": "g"}
    second = {"id": 1 << 40, "price": 0.1, "code_2": "seven", "ID_2": 2, "_pos_2": 3}
    assert comparable(values(lake.rows(topic))) == comparable([first, second, first])
    for condition in "id = 1", "price > 0.25", "code_2 is null":
        assert column(lake.readers.rows(topic, condition), "_kafka_offset") == [0, 2], condition


def test_a_record_that_does_not_decode_is_a_row_with_its_bytes(lake):
    topic = lake.topic()
    record = {"items": [1, 2], "note": "ok"}
    good = lake.avro(topic, avro("Order", items={"type": "array", "items": "int"}, note="string"))(record)
    foreign = lake.avro("another", avro("Other", secret="int"))({"secret": 1})
    bad = [good[:-1], good[:-1] + b"\xff", framed(999_999, b"x"), foreign, b"plain text"]
    lake.write(topic, [good, *bad, {"key": b"null"}, good])
    rows = lake.rows(topic)
    assert values(rows) == [record, *[{"items": None, "note": None}] * 6, record]
    assert column(rows, "_kafka_raw") == [None, *bad, None, None]
    assert column(lake.readers.rows(topic, "_kafka_error is not null"), "_kafka_raw") == bad


def test_values_without_an_id_use_the_latest_schema(lake):
    topic = lake.topic(1, {"apus.table.values": "latest"})
    lake.write(topic, [b'{"at": "1970-01-01T01:00:00+01:00", "id": 9007199254740993}'])
    lake.wait(topic, lambda: "has no schema" in str(lake.status(topic).get("cause")), "the table waits for a schema")
    lake.register(topic, json_schema({"type": "object", "properties": {
        "id": {"type": "integer"}, "at": {"type": "string", "format": "date-time"}}}))
    assert values(lake.rows(topic)) == [{"id": 9007199254740993, "at": EPOCH}]


def test_a_nested_field_named_null_gets_a_suffix(lake):
    topic = lake.topic()
    votes = {"type": "record", "name": "Votes", "fields": [{"name": "null", "type": "int"}]}
    lake.write(topic, [lake.avro(topic, avro("Poll", null="int", votes=votes))({"null": 1, "votes": {"null": 2}})])
    assert values(lake.rows(topic)) == [{"null": 1, "votes": {"null_2": 2}}]


@pytest.mark.parametrize("layout", ["at", "day(at)"])
def test_a_timestamp_in_the_wrong_unit_leaves_the_table_readable(lake, layout):
    topic = lake.topic(1, {"apus.table.partition.by": layout})
    encode = lake.avro(topic, avro("Order", id="int", at=logical("long", "timestamp-millis")))
    lake.write(topic, [encode({"id": 1, "at": 1000}), encode({"id": 2, "at": 1_700_000_000_000_000})])
    lake.catch_up(topic)
    assert column(lake.readers.rows(topic, "id = 1"), "id") == [1]
    assert lake.readers.select(topic, "id", "`at` > '2020-01-01'") == [{"id": 2}]


@pytest.mark.parametrize("layout", ["none", "id", "name", "bucket(4, id), bucket(3, name)", "truncate(10, id), truncate(2, name)",
                                    "year(at)", "month(at)", "day(at)", "hour(at)"])
def test_a_filter_finds_each_row(lake, layout):
    topic = lake.topic(1, {"apus.table.partition.by": layout})
    encode = lake.avro(topic, avro("Order", id="long", name=["null", "string"], weight="double", at=logical("long", "timestamp-micros")))
    cases = [(-11, "a" * 300, -1.5), (-1, "a" * 15 + "é" * 60, math.nan), (0, "\U0010ffff" * 70, -0.0), (9, "\ud7ff" * 70, 2.5),
             (1 << 53, "", math.inf), (10, None, 1.0), (11, "a/b=c", 1.0)]
    times = [EPOCH + datetime.timedelta(days=365 * index, microseconds=-1) for index in range(1, 8)]
    for offset, (number, name, weight) in enumerate(cases):
        if offset == 6:
            set_config(lake.admin, topic, apus_table_partition_by="bucket(2, id)")
        lake.write(topic, [encode({"id": number, "name": name, "weight": weight, "at": times[offset]})])
        lake.await_offsets(topic, {0: offset + 1})
    for (number, name, _), time in zip(cases, times):
        for conditions in ([f"id = {number}"], ["name is null" if name is None else f"name = '{name}'"],
                           [f"at = '{time.isoformat()}'", f"`at` = '{time:%F %T.%f}'"]):
            assert column(lake.readers.rows(topic, *conditions), "id") == [number], conditions
    assert column(lake.readers.rows(topic, "weight > 2.0"), "id") == [9, 1 << 53]
    assert column(lake.readers.rows(topic, "weight <= 0.0"), "id") == [-11, 0]
