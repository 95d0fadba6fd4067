"""Random Protobuf files, changes of them, and messages. All choices come from the `random.Random` of the caller."""

import copy
import importlib.resources
import json

from avro_cases import TEXTS, integer, real
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory
from google.protobuf.descriptor import FieldDescriptor
from grpc_tools import protoc

# The scalars that may replace each other.
GROUPS = [["int32", "int64", "uint32", "uint64", "bool"], ["sint32", "sint64"], ["string", "bytes"],
          ["fixed32", "sfixed32"], ["fixed64", "sfixed64"], ["float"], ["double"]]
SCALARS = [name for group in GROUPS for name in group]
KEYS = [name for name in SCALARS if name not in ("bytes", "float", "double")]
WELL_KNOWN = {"Timestamp": "timestamp", "Duration": "duration", "Struct": "struct", "Value": "struct", "Empty": "empty",
              "FieldMask": "field_mask", "Int64Value": "wrappers", "BytesValue": "wrappers", "BoolValue": "wrappers"}
NUMBERS = [*range(1, 9), 15, 16, 2047, 2048, (1 << 29) - 1]
DEFAULTS = {"int32": "-0x10", "uint64": "18446744073709551615", "sint64": "017", "bool": "true", "double": "-inf",
            "float": "1.5", "string": r'"a\n" "\u00e9"', "bytes": r"'\001\xff'"}


class File:
    """Messages and enums are dictionaries. The `path` of each has its name and those of the messages around it."""

    def __init__(self, random):
        self.is_proto3, self.package = random.random() < 0.65, random.choice(["", "shop", "shop.eu"])
        self.messages, self.enums, self.count = [], [], 0
        self.has_maps = random.random() < 0.5
        for _ in range(random.randint(1, 4)):
            self._add_message(random)
        for _ in range(random.randint(0, 2)):
            values = [0, *random.sample([1, 2, 300, -1], random.randint(0, 3))]
            self.enums.append({"path": self._path(random, "E"), "values": values})
        for message in self.messages:
            for _ in range(random.randint(0, 6)):
                self._add_field(random, message)

    def _name(self, prefix):
        self.count += 1
        return f"{prefix}{self.count}"

    def _path(self, random, prefix):
        return [*random.choice([[], *(each["path"] for each in self.messages)]), self._name(prefix)]

    def _add_message(self, random):
        self.messages.append({"path": self._path(random, "M"), "fields": [], "is_reserving": random.random() < 0.2})

    def _type(self, random):
        """A scalar's name, or a path."""
        own = [each["path"] for each in self.messages + self.enums]
        return random.choice(random.choice([SCALARS] * 4 + [own] * 2 + [[f"google.protobuf.{each}" for each in WELL_KNOWN]]))

    def _label(self, random):
        """`map`, the name of a oneof, or a label."""
        singular = ["", "", "", "optional"] if self.is_proto3 else ["optional"] * 3 + ["required"]
        return random.choice([*singular, "repeated", "repeated", "first", "first", "second"] + ["map", "map"] * self.has_maps)

    def _add_field(self, random, message):
        if free := [each for each in NUMBERS if all(field["number"] != each for field in message["fields"])]:
            message["fields"].append({
                "name": self._name(random.choice(["f", "snake_case_", "camelCase", "x_Y"])), "type": self._type(random),
                "number": random.choice(free), "label": self._label(random), "key": random.choice(KEYS),
                "option": random.choice([None, None, "json_name", "packed", "default", "deprecated"]),
                "spelling": random.choice(["absolute", "full", "short"])})

    def changed(self, random):
        """A copy with one or two changes."""
        other = copy.deepcopy(self)
        for _ in range(random.randint(1, 2)):
            other._change(random, random.choice(other.messages))
        return other

    def _change(self, random, message):
        action = random.choice(["add", "remove", "rename", "number", "key", "enum", "message", *["label", "type"] * 3, "group"])
        field = random.choice(message["fields"] or [None])
        if action == "add" or field is None:
            self._add_field(random, message)
        elif action == "remove":
            message["fields"].remove(field)
        elif action == "message":
            self._add_message(random)
        elif action == "enum" and self.enums:
            random.choice(self.enums)["values"][1:] = random.sample([1, 2, 300, -1], 2)
        elif action == "number":
            second = random.choice(message["fields"])
            field["number"], second["number"] = second["number"], field["number"]
        elif action == "group":
            group = next((each for each in GROUPS if field["type"] in each), GROUPS[0])
            field["type"] = random.choice(group + [each["path"] for each in self.enums if group is GROUPS[0]])
        else:
            field |= {"label": {"label": self._label(random)}, "type": {"type": self._type(random)},
                      "key": {"key": random.choice(KEYS)}}.get(action, {"name": self._name("renamed")})

    def full_name(self, path):
        return ".".join(filter(None, [self.package, *path]))

    def indexes(self, path):
        """The positions that lead to a message, among those that the text declares."""
        return [[each["path"] for each in self.messages if each["path"][:-1] == path[:depth]].index(path[:depth + 1])
                for depth in range(len(path))]

    def text(self):
        types = [field["type"] for message in self.messages for field in message["fields"]]
        imports = dict.fromkeys(file for name, file in WELL_KNOWN.items() if f"google.protobuf.{name}" in types)
        return " ".join([
            f'syntax = "proto{2 + self.is_proto3}";', *([f"package {self.package};"] if self.package else []),
            *(f'import "google/protobuf/{file}.proto";' for file in imports), *self._declarations([])])

    def _declarations(self, scope):
        for message in self.messages:
            if message["path"][:-1] == scope:
                yield " ".join(["message", message["path"][-1], "{", *self._fields(message),
                                *self._declarations(message["path"]), "}"])
        for enum in self.enums:
            *outer, name = enum["path"]
            if outer == scope:
                values = (f"{name}_{each} = {each};".replace("_-", "_MINUS_") for each in enum["values"])
                yield f"enum {name} {{ {' '.join(values)} }}"

    def _fields(self, message):
        if message["is_reserving"]:
            yield '/* No longer used. */ reserved 9, 100 to 200; reserved "old";'
        for field in message["fields"]:
            if field["label"] not in ("first", "second"):
                yield self._field(field, message["path"])
        for oneof in ("first", "second"):
            if members := [self._field(each, message["path"]) for each in message["fields"] if each["label"] == oneof]:
                yield f"oneof {oneof} {{ {' '.join(members)} }}"

    def _field(self, field, scope):
        kind, label = field["type"], field["label"]
        is_scalar = kind in SCALARS
        if isinstance(kind, list):
            is_visible = kind[:-1] == scope[:len(kind) - 1]
            kind = {"absolute": "." + self.full_name(kind), "full": self.full_name(kind),
                    "short": kind[-1] if is_visible else ".".join(kind)}[field["spelling"]]
        options = {"json_name": f'json_name = "json {field["name"]}"', "deprecated": "deprecated = true"}
        if label == "repeated" and is_scalar and kind not in ("string", "bytes"):
            options["packed"] = f"packed = {json.dumps(not self.is_proto3)}"
        if label == "optional" and not self.is_proto3 and kind in DEFAULTS:
            options["default"] = f"default = {DEFAULTS[kind]}"
        # A required message could require itself, and then has no value.
        label = "optional" if label == "required" and not is_scalar else label
        head = f"map<{field['key']}, {kind}>" if label == "map" else kind if label in ("", "first", "second") else f"{label} {kind}"
        tail = f" [{options[field['option']]}]" if field["option"] in options else ""
        return f"{head} {field['name']} = {field['number']}{tail};"


class Compiled:
    """What protoc makes of a text."""

    def __init__(self, text, folder):
        (folder / "case.proto").write_text(text)
        status = protoc.main(["protoc", f"-I{folder}", f"-I{importlib.resources.files('grpc_tools') / '_proto'}",
                              "--include_imports", f"--descriptor_set_out={folder / 'case.bin'}", "case.proto"])
        assert status == 0, f"protoc refuses {text}"
        files = descriptor_pb2.FileDescriptorSet.FromString((folder / "case.bin").read_bytes()).file
        self.text, self.descriptor, self.pool = text, files[-1], descriptor_pool.DescriptorPool()
        for file in files:
            self.pool.Add(file)

    def new(self, name):
        return message_factory.GetMessageClass(self.pool.FindMessageTypeByName(name))()


def is_map(field):
    return field.message_type is not None and field.message_type.GetOptions().map_entry


def scalar(random, field, has_text_bytes):
    if field.enum_type:
        unknown = [] if field.enum_type.is_closed else [77]
        return random.choice([each.number for each in field.enum_type.values] + unknown)
    if field.type == FieldDescriptor.TYPE_BYTES:
        return random.choice(TEXTS).encode() if has_text_bytes else random.randbytes(random.randint(0, 5))
    if field.cpp_type in (FieldDescriptor.CPPTYPE_FLOAT, FieldDescriptor.CPPTYPE_DOUBLE):
        return real(random, "<f" if field.cpp_type == FieldDescriptor.CPPTYPE_FLOAT else "<d")
    if field.cpp_type in (FieldDescriptor.CPPTYPE_STRING, FieldDescriptor.CPPTYPE_BOOL):
        return random.choice(TEXTS if field.cpp_type == FieldDescriptor.CPPTYPE_STRING else [False, True])
    return integer(random, *{FieldDescriptor.CPPTYPE_INT32: (32, True), FieldDescriptor.CPPTYPE_INT64: (64, True),
                             FieldDescriptor.CPPTYPE_UINT32: (32, False),
                             FieldDescriptor.CPPTYPE_UINT64: (64, False)}[field.cpp_type])


def fill(random, message, has_text_bytes=False, depth=3):
    """Sets random fields and returns the message. With `has_text_bytes`, all bytes are UTF-8."""
    name = message.DESCRIPTOR.full_name.removeprefix("google.protobuf.")
    nanos = random.choice([0, 1, 120_000, 500_000_000, 999_999_999])
    if name == "Timestamp":
        message.seconds, message.nanos = random.choice([0, -1, 951_782_400, -62_135_596_800, 253_402_300_799]), nanos
    elif name == "Duration":
        sign = random.choice([-1, 1])
        message.seconds, message.nanos = sign * random.choice([0, 1, 315_576_000_000]), sign * nanos
    elif name == "FieldMask":
        message.paths.extend(random.sample(["a", "user.display_name", "b_c"], random.randint(0, 2)))
    elif name in ("Struct", "Value"):
        (message if name == "Struct" else message.struct_value).update(
            {"a": random.choice([None, 1.5, "x", True, [], [None, {"b": 2.5}]])})
    else:
        for field in random.sample(list(message.DESCRIPTOR.fields), len(message.DESCRIPTOR.fields)):
            if field.is_required or depth > 0 and random.random() < 0.7:
                fill_field(random, message, field, has_text_bytes, depth - 1)
    return message


def fill_field(random, message, field, has_text_bytes, depth):
    value = getattr(message, field.name)
    if is_map(field):
        key_field, value_field = field.message_type.fields
        for key in dict.fromkeys(scalar(random, key_field, True) for _ in range(random.randint(1, 2))):
            if value_field.message_type:
                fill(random, value[key], has_text_bytes, depth)
            else:
                value[key] = scalar(random, value_field, has_text_bytes)
    elif field.is_repeated:
        for _ in range(random.randint(1, 3)):
            if field.message_type:
                fill(random, value.add(), has_text_bytes, depth)
            else:
                value.append(scalar(random, field, has_text_bytes))
    elif field.message_type:
        value.SetInParent()
        fill(random, value, has_text_bytes, depth)
    else:
        setattr(message, field.name, scalar(random, field, has_text_bytes))
