"""Requests and responses of every API and version as dictionaries, from the schemas of `KafkaProtocol`.

Unlike a client library, it sends whatever the wire format can express. Ids are `uuid.UUID`. Tagged fields of requests
are not sent.
"""

import ast
import dataclasses
import functools
import io
import pathlib
import re
import select
import socket
import struct
import uuid

SCHEMAS = pathlib.Path(__file__).resolve().parents[3] / "Sources" / "Base" / "Messages" / "KafkaProtocol" / "Schemas"
NUMBERS = {"bool": ">?", "int8": ">b", "int16": ">h", "uint16": ">H", "int32": ">i", "int64": ">q", "float64": ">d"}
NO_ID = uuid.UUID(int=0)


def version_range(text):
    low, _, high = text.rstrip("+").partition("-")
    return range(int(low), 1 << 15 if text.endswith("+") else int(high or low) + 1)


@dataclasses.dataclass
class Field:
    name: str
    type: str
    is_list: bool
    versions: range
    nullable: range
    tag: int | None
    default: object


def parse_field(line):
    name, kind, versions, rest = re.fullmatch(r"(\w+): (\S+) (\S+)(.*)", line).groups()
    nullable = re.search(r" nullable( \d\S*)?", rest)
    tag = re.search(r" tag (\d+)", rest)
    given = re.search(r" = (\S+)", rest)
    if given:
        default = ast.literal_eval({"null": "None", "true": "True", "false": "False"}.get(given[1], given[1]))
    elif kind.startswith("["):
        default = []
    else:
        default = 0 if kind in NUMBERS else {"string": "", "bytes": b"", "records": None, "uuid": NO_ID}.get(kind, {})
    return Field(
        name, kind.strip("[]"), kind.startswith("["), version_range(versions),
        version_range((nullable[1] or versions).strip()) if nullable else range(0), tag and int(tag[1]), default)


class API:
    """The request and the response of one API."""

    def __init__(self, name):
        self.name = name
        # The structures of each direction by name. The message itself has the name "".
        self.structures = {}
        nesting = []
        for line in map(str.strip, (SCHEMAS / f"{name}.schema").read_text().splitlines()):
            words = line.split()
            if line == "}":
                nesting.pop()
            elif not words or words[0].startswith(("#", "//")):
                continue
            elif not nesting:
                structures = self.structures[words[0]] = {}
                nesting.append(structures.setdefault("", []))
                if words[0] == "request":
                    self.key = int(words[words.index("key") + 1])
                    flexible = words[words.index("flexible") + 1] if "flexible" in words else "none"
                    self.flexible = range(0) if flexible == "none" else version_range(flexible)
            elif words[0] == "struct":
                nesting.append(structures.setdefault(words[1], []))
            else:
                field = parse_field(line)
                nesting[-1].append(field)
                if line.endswith("{"):
                    nesting.append(structures.setdefault(field.type, []))

    def fitted(self, version, fields, structure=""):
        """`fields` without those that the version lacks. Where it cannot express null, the default applies."""
        known = {field.name: field for field in self.structures["request"][structure]}
        result = {}
        for name, value in fields.items():
            field = known[name]
            if version not in field.versions or (value is None and version not in field.nullable):
                continue
            if value is not None and field.type in self.structures["request"]:
                fit = functools.partial(self.fitted, version, structure=field.type)
                value = [fit(entry) for entry in value] if field.is_list else fit(value)
            result[name] = value
        return result

    def encode(self, version, fields, structure=""):
        data = b""
        for field in self.structures["request"][structure]:
            if version not in field.versions or field.tag is not None:
                continue
            value = fields.get(field.name, field.default)
            if field.is_list:
                data += self._length(version, value, ">i")
                data += b"".join(self._encode_one(version, field.type, entry) for entry in value or ())
            elif field.type in self.structures["request"] and version in field.nullable:
                data += b"\xff" if value is None else b"\x01" + self.encode(version, value, field.type)
            else:
                data += self._encode_one(version, field.type, value)
        return data + (b"\0" if version in self.flexible else b"")

    def _encode_one(self, version, kind, value):
        if kind in NUMBERS:
            return struct.pack(NUMBERS[kind], value)
        if kind == "uuid":
            return value.bytes
        if kind == "string":
            text = None if value is None else value.encode()
            return self._length(version, text, ">h") + (text or b"")
        if kind in ("bytes", "records"):
            return self._length(version, value, ">i") + (value or b"")
        return self.encode(version, value, kind)

    def _length(self, version, value, layout):
        length = -1 if value is None else len(value)
        if version not in self.flexible:
            return struct.pack(layout, length)
        rest, data = length + 1, b""
        while rest > 0x7F:
            data, rest = data + bytes([rest & 0x7F | 0x80]), rest >> 7
        return data + bytes([rest])

    def decode(self, version, source, structure=""):
        fields = [field for field in self.structures["response"][structure] if version in field.versions]
        result = {field.name: self._decode_field(version, field, source) for field in fields if field.tag is None}
        if version in self.flexible:
            tagged = {field.tag: field for field in fields}
            for _ in range(read_varint(source)):
                tag, data = read_varint(source), source.read(read_varint(source))
                result[tagged[tag].name] = self._decode_field(version, tagged[tag], io.BytesIO(data))
        return result

    def _decode_field(self, version, field, source):
        if field.is_list:
            count = self._read_length(version, source, ">i")
            return None if count < 0 else [self._decode_one(version, field.type, source) for _ in range(count)]
        if field.type in self.structures["response"] and version in field.nullable and read(source, ">b") < 0:
            return None
        return self._decode_one(version, field.type, source)

    def _decode_one(self, version, kind, source):
        if kind in NUMBERS:
            return read(source, NUMBERS[kind])
        if kind == "uuid":
            return uuid.UUID(bytes=source.read(16))
        if kind not in ("string", "bytes", "records"):
            return self.decode(version, source, kind)
        length = self._read_length(version, source, ">h" if kind == "string" else ">i")
        if length < 0:
            return None
        return source.read(length).decode() if kind == "string" else source.read(length)

    def _read_length(self, version, source, layout):
        return read_varint(source) - 1 if version in self.flexible else read(source, layout)


def read(source, layout):
    return struct.unpack(layout, source.read(struct.calcsize(layout)))[0]


def read_varint(source):
    byte = read(source, ">B")
    return byte if byte < 0x80 else byte & 0x7F | read_varint(source) << 7


api = functools.cache(API)


class Connection:
    """A connection to a local port with one request in flight."""

    def __init__(self, port):
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=60)
        self.asked = None

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.socket.close()

    def send(self, name, version, fields, client="wire"):
        kind = api(name)
        header = struct.pack(">hhih", kind.key, version, 1, len(client)) + client.encode()
        header += b"\0" if version in kind.flexible else b""
        frame = header + kind.encode(version, kind.fitted(version, fields))
        self.socket.sendall(struct.pack(">i", len(frame)) + frame)
        self.asked = kind, version

    def has_response(self, seconds):
        return bool(select.select([self.socket], [], [], seconds)[0])

    def receive(self):
        """The response. Raises `ConnectionError` if the broker closes the connection instead."""
        kind, version = self.asked
        source = io.BytesIO(self._read(struct.unpack(">i", self._read(4))[0]))
        source.read(5 if version in kind.flexible and kind.name != "ApiVersions" else 4)
        response = kind.decode(version, source)
        assert not source.read(), f"bytes after the response to {kind.name} {version}"
        return response

    def ask(self, name, version, **fields):
        self.send(name, version, fields)
        return self.receive()

    def _read(self, count):
        data = b""
        while len(data) < count:
            part = self.socket.recv(count - len(data))
            if not part:
                raise ConnectionError("the broker closed the connection")
            data += part
        return data
