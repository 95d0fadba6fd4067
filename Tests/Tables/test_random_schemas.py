"""Rows of random schemas and records against what fastavro, Google's Protobuf and Python's JSON decode.

PyArrow reads the files for that comparison, because it keeps every null. PyIceberg and ClickHouse must then agree with it.
"""

import datetime
import io
import json
from random import Random

import avro_cases
import fastavro
import json_schema_cases
import protobuf_cases
import pytest
from google.protobuf import json_format
from lake import EPOCH, column, value_fields, values
from pyiceberg.types import ListType, MapType, StringType, StructType
from readers import comparable
from registries import framed, json_schema, protobuf

RECORDS = 30


@pytest.fixture(params=range(30))
def random(request, store_kind):
    return Random(f"{store_kind} {request.param}")


class Matches:
    """Equals each value that passes a check."""

    def __init__(self, shown, check):
        self.shown, self.check = shown, check

    def __eq__(self, other):
        return other is not None and self.check(other)

    def __repr__(self):
        return f"<{self.shown!r}>"


def exactly(value):
    """NaN equals itself, and zeros have a sign."""
    return Matches(value, lambda other: repr(other) == repr(value)) if isinstance(value, float) else value


def json_text(value):
    return Matches(value, lambda text: json.loads(text) == value)


def entries(mapping):
    return Matches(mapping, lambda pairs: len(pairs) == len(mapping) and dict(pairs) == mapping)


def translated(lake, topic, records):
    lake.write(topic, records)
    rows = lake.rows(topic)
    stored = lake.readers.stored_rows(topic)
    assert comparable(rows) == comparable(stored)
    assert column(stored, "_kafka_error") == [None] * len(records)
    return values(stored)


def avro_cell(node, written, decoded, outer=()):
    """The value that was written names the branches of unions, which the decoder drops."""
    kind = node["kind"]
    if decoded is None:
        return None
    if kind == "union":
        branches = [each["type"] for each in node["branches"] if each["type"]["kind"] != "null"]
        cells = {each.get("name", each["kind"]): avro_cell(each, written[1], decoded, outer)
                 if avro_cases.label(each) == written[0] else None for each in branches}
        return cells if len(cells) > 1 else cells.popitem()[1]
    if kind == "record" and id(node) in outer:
        # test_schema_formats.py checks the JSON of values.
        return Matches(decoded, lambda text: list(json.loads(text)) == list(decoded))
    if kind == "record":
        return {(name := field["name"]): avro_cell(field["type"], written[name], decoded[name], (*outer, id(node)))
                for field in node["fields"]}
    if kind == "array":
        return [avro_cell(node["type"], *pair, outer) for pair in zip(written, decoded)]
    if kind == "map":
        return entries({key: avro_cell(node["type"], written[key], decoded[key], outer) for key in decoded})
    return exactly(decoded)


def test_avro(lake, random):
    topic, schema = lake.topic(), avro_cases.Schema(random)
    print(text := json.dumps(schema.json()))
    data, top = [schema.datum(random)[0] for _ in range(RECORDS)], schema.top["type"]
    records = list(map(lake.avro(topic, {"schema": text}), data))
    cells = [datum if schema.json() == "bytes"
             else avro_cell(top, datum, fastavro.schemaless_reader(io.BytesIO(record[5:]), schema.json()))
             for datum, record in zip(data, records)]
    rows = translated(lake, topic, records)
    if top["kind"] != "record" and "value" in rows[0]:
        cells = [{"value": cell} for cell in cells]
    assert rows == [cell or dict.fromkeys(rows[0]) for cell in cells]


def protobuf_cell(field, value, outer):
    if field.enum_type:
        known = field.enum_type.values_by_number.get(value)
        return known.name if known else str(value)
    if not field.message_type:
        return exactly(value)
    name = field.message_type.full_name.removeprefix("google.protobuf.")
    if name == "Timestamp":
        return EPOCH + datetime.timedelta(seconds=value.seconds, microseconds=value.nanos // 1000)
    if name in ("Duration", "FieldMask"):
        return value.ToJsonString()
    if name in ("Struct", "Value") or not field.message_type.fields:
        return json_text(json_format.MessageToDict(value))
    if protobuf_cases.WELL_KNOWN.get(name) == "wrappers":
        return value.value
    if name in outer:
        return Matches(value, lambda text: len(json.loads(text)) >= len(value.ListFields()))
    return protobuf_row(value, outer)


def protobuf_row(message, outer=()):
    row, outer = {}, (*outer, message.DESCRIPTOR.full_name)
    for field in message.DESCRIPTOR.fields:
        value = getattr(message, field.name)
        if protobuf_cases.is_map(field):
            row[field.name] = entries({key: protobuf_cell(field.message_type.fields[1], value[key], outer) for key in value})
        elif field.is_repeated:
            row[field.name] = [protobuf_cell(field, each, outer) for each in value]
        else:
            is_null = field.has_presence and not message.HasField(field.name)
            row[field.name] = None if is_null else protobuf_cell(field, value, outer)
    return row


def test_protobuf(lake, random, tmp_path):
    topic, file = lake.topic(), protobuf_cases.File(random)
    print(text := file.text())
    path = max(file.messages, key=lambda message: len(message["fields"]))["path"]
    kind = type(protobuf_cases.Compiled(text, tmp_path).new(file.full_name(path)))
    payloads = [protobuf_cases.fill(random, kind()).SerializeToString() for _ in range(RECORDS)]
    prefix = framed(lake.register(topic, protobuf(text)), bytes(2 * each for each in [len(path), *file.indexes(path)]))
    rows = translated(lake, topic, [prefix + payload for payload in payloads])
    assert rows == [protobuf_row(kind.FromString(payload)) for payload in payloads]


def json_cell(kind, value):
    """Many schemas have no single right column, so the value is compared in the type that the table has chosen."""
    if value is None:
        return None
    if isinstance(kind, StructType):
        return {field.name: json_cell(field.field_type, value.get(field.name)) for field in kind.fields}
    if isinstance(kind, ListType):
        return [json_cell(kind.element_type, each) for each in value]
    if isinstance(kind, MapType):
        return entries({key: json_cell(kind.value_type, each) for key, each in value.items()})
    if isinstance(kind, StringType):
        return Matches(value, lambda text: text == value or json.loads(text) == value)
    return value


def test_json_schema(lake, random):
    topic, generator, data = lake.topic(), json_schema_cases.Generator(random), []
    while len(data) < 5:
        document = generator.document()
        if document.get("type") == "object" and "properties" in document:
            data = list(filter(generator.validator(document).is_valid, (generator.value(document, document) for _ in range(RECORDS))))
    print(json.dumps(document))
    schema_id = lake.register(topic, json_schema(document))
    rows = translated(lake, topic, [framed(schema_id, json.dumps(value).encode()) for value in data])
    assert set(document["properties"]) <= set(rows[0])
    kind = StructType(*value_fields(lake.readers.table(topic)))
    assert rows == [json_cell(kind, value) for value in data]
