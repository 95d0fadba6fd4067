"""The records of a database table, as Debezium emits them through each converter. A row maps its columns to plain values."""

import base64
import io
from decimal import Decimal
from typing import Any

import fastavro
from lake import Lake
from registries import compact, framed, json_schema, protobuf

Row = dict[str, Any]
# The SQL type of each column, in the table's order.
Columns = dict[str, str]

FORMATS = ["avro", "protobuf", "json-schema", "inline-json"]
NAMESPACE = "shop.crm.customers"
NUMERIC = "io.debezium.data.VariableScaleDecimal"
PLACEHOLDER = "__debezium_unavailable_value"
# Connect's type and name for each SQL type.
TYPES = {"int": ("int32", None), "bigint": ("int64", None), "text": ("string", None), "time": ("int64", "io.debezium.time.MicroTime"),
         "timestamp(3)": ("int64", "io.debezium.time.Timestamp"), "timestamptz": ("string", "io.debezium.time.ZonedTimestamp"),
         "numeric": ("struct", NUMERIC)}


def field(name: str, kind: str, title: str | None = None, fields: list[Row] | None = None, optional: bool = True) -> Row:
    """A field of a Connect schema, in the layout of JsonConverter."""
    if title == NUMERIC:
        fields = [field("scale", "int32", optional=False), field("value", "bytes", optional=False)]
    members = {"type": kind, "fields": fields, "optional": optional, "name": title, "field": name}
    return {key: value for key, value in members.items() if value is not None}


def struct(name: str, title: str, columns: Columns, optional: bool = True) -> Row:
    fields = [field(column, *TYPES[kind], optional=column != "id") for column, kind in columns.items()]
    return field(name, "struct", f"{NAMESPACE}.{title}", fields, optional)


def connect_value(value: Any) -> Any:
    if isinstance(value, dict):
        return {name: connect_value(each) for name, each in value.items()}
    if not isinstance(value, Decimal):
        return value
    whole, _, fraction = f"{value:f}".partition(".")
    unscaled = int(whole + fraction)
    return {"scale": len(fraction), "value": unscaled.to_bytes(unscaled.bit_length() // 8 + 1, "big", signed=True)}


def avro_type(schema: Row, defined: set[str]) -> Any:
    kind: Any = {"int32": "int", "int64": "long"}.get(schema["type"], schema["type"])
    if kind == "struct" and schema["name"] in defined:
        kind = schema["name"]
    elif kind == "struct":
        defined.add(schema["name"])
        kind = {"type": "record", "name": schema["name"], "connect.name": schema["name"],
                "fields": [{"name": each["field"], "type": avro_type(each, defined)} for each in schema["fields"]]}
    elif "name" in schema:
        kind = {"type": kind, "connect.name": schema["name"]}
    return ["null", kind] if schema["optional"] else kind


def json_type(schema: Row) -> Row:
    kind: Row = {"type": {"int32": "integer", "int64": "integer", "struct": "object"}.get(schema["type"], "string")}
    if "fields" in schema:
        kind["properties"] = {each["field"]: json_type(each) for each in schema["fields"]}
    else:
        kind["connect.type"] = schema["type"]
    if "name" in schema:
        kind["title"] = schema["name"]
    return {"oneOf": [{"type": "null"}, kind]} if schema["optional"] else kind


def json_value(value: Any) -> Any:
    if isinstance(value, dict):
        return {name: json_value(each) for name, each in value.items()}
    return base64.b64encode(value).decode() if isinstance(value, bytes) else value


def message_name(schema: Row) -> str:
    return str(schema["name"]).rpartition(".")[2]


def protobuf_message(schema: Row) -> str:
    """The converter numbers the fields in their order, and drops the names of types that are not structs."""
    nested = {message_name(each): protobuf_message(each) for each in schema["fields"] if "fields" in each}
    lines = [f"{message_name(each) if 'fields' in each else 'optional ' * each['optional'] + each['type']} {each['field']} = {number};"
             for number, each in enumerate(schema["fields"], 1)]
    return f"message {message_name(schema)} {{ {' '.join([*lines, *nested.values()])} }}"


def varint(number: int) -> bytes:
    number %= 1 << 64
    return bytes([number]) if number < 128 else bytes([number % 128 + 128]) + varint(number >> 7)


def protobuf_payload(schema: Row, row: Row) -> bytes:
    payload = b""
    for number, each in enumerate(schema["fields"], 1):
        value = row[each["field"]]
        if isinstance(value, int):
            payload += varint(number << 3) + varint(value)
        elif value is not None:
            content = protobuf_payload(each, value) if isinstance(value, dict) else value.encode() if isinstance(value, str) else value
            payload += varint(number << 3 | 2) + varint(len(content)) + content
    return payload


class Converter:
    def __init__(self, lake: Lake, topic: str, name: str) -> None:
        self.lake, self.topic, self.name = lake, topic, name
        self.ids: dict[str, int] = {}

    def change(self, columns: Columns, key: int, after: Row | None, op: str) -> Row:
        """The record of a change, for `Lake.write`."""
        rows = [struct(name, "Value", columns) for name in ("before", "after")]
        envelope = field("", "struct", f"{NAMESPACE}.Envelope", [*rows, field("op", "string", optional=False)], optional=False)
        return {"key": self.encode("key", struct("", "Key", {"id": columns["id"]}, optional=False), {"id": key}),
                "value": self.encode("value", envelope, connect_value({"before": None, "after": after, "op": op}))}

    def encode(self, part: str, schema: Row, value: Row) -> bytes:
        if self.name == "inline-json":
            return str(compact({"schema": schema, "payload": json_value(value)})).encode()
        if self.name == "json-schema":
            return self.framed(part, json_schema(json_type(schema)), compact(json_value(value)).encode())
        if self.name == "protobuf":
            text = f'syntax = "proto3"; package {NAMESPACE}; {protobuf_message(schema)}'
            return self.framed(part, protobuf(text), b"\0" + protobuf_payload(schema, value))
        kind = avro_type(schema, set())
        fastavro.schemaless_writer(output := io.BytesIO(), kind, value)
        return self.framed(part, {"schema": compact(kind)}, output.getvalue())

    def framed(self, part: str, schema: Row, payload: bytes) -> bytes:
        if schema["schema"] not in self.ids:
            self.lake.api("PUT", f"/config/{self.topic}-{part}", {"compatibility": "NONE"})
            self.ids[schema["schema"]] = self.lake.api.register(f"{self.topic}-{part}", schema)
        return bytes(framed(self.ids[schema["schema"]], payload))
