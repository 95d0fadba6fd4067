"""The registry's Avro, Protobuf and JSON Schema code against reference libraries, with generated schemas and data.

Each schema has its own seed. A failure shows the shortest cases that differ.
"""

import base64
import collections
import contextlib
import copy
import ctypes
import difflib
import io
import itertools
import json
import struct
import warnings
from random import Random

import avro.errors
import avro.schema
import avro_cases
import fastavro
import json_schema_cases
import protobuf_cases
import pytest
from avro.compatibility import ReaderWriterCompatibilityChecker, SchemaCompatibilityType
from cluster import create_topic, free_port, wait_until
from confluent_kafka.admin import AdminClient, NewTopic
from google.protobuf import descriptor_pb2, json_format, text_format, unknown_fields
from google.protobuf.message import DecodeError
from protobuf_cases import Compiled, is_map
from proxy import connection_to
from single_node import SingleNode, serving

MANAGEMENT = 150
NAMES = itertools.count()


def seeds(few, many):
    return pytest.mark.parametrize("seeds", [
        pytest.param(range(few), id="few"), pytest.param(range(few, few + many), id="many", marks=pytest.mark.long)])


class Registry:
    """The API of one node, with one topic for all records."""

    def __init__(self, connection):
        self.connection = connection
        self.cluster_id = self.ask("GET", "/v3/clusters")["data"][0]["cluster_id"]
        wait_until(lambda: self.call("GET", "/subjects")[0] == 200, 20, "the registry has a leader")

    def call(self, method, path, body=None):
        self.connection.request(method, path, body and json.dumps(body), {"Content-Type": "application/json"})
        response = self.connection.getresponse()
        return response.status, json.loads(response.read())

    def ask(self, method, path, body=None):
        status, answer = self.call(method, path, body)
        assert status < 300, f"{path}: {answer} for {body}"
        return answer

    def register(self, kind, text):
        """Returns a new subject and the id."""
        subject = f"subject-{next(NAMES)}"
        return subject, self.ask("POST", f"/subjects/{subject}/versions", {"schemaType": kind, "schema": text})["id"]

    def reads(self, kind, text, subject):
        """Whether the schema is called a compatible reader of the subject's."""
        path = f"/compatibility/subjects/{subject}/versions/latest?verbose=true&warnings=true"
        answer = self.ask("POST", path, {"schemaType": kind, "schema": text})
        assert answer["is_compatible"] != bool(answer.get("messages")), f"{answer} for {text}"
        return answer["is_compatible"]

    def store(self, values):
        """Produces values. Returns each as it is read, or `{"refused": message}`."""
        entries = [{"id": str(index), "value": value} for index, value in enumerate(values)]
        answer = self.ask("POST", f"/v3/clusters/{self.cluster_id}/topics/records/records:batch", {"entries": entries})
        results = {each["id"]: {"refused": each["message"]} for each in answer["failures"]}
        ids = {int(each["offset"]): each["id"] for each in answer["successes"]}
        while ids:
            page = self.ask("GET", f"/apus/v1/records?topic=records&encoding=base64&limit={len(ids)}&offset={min(ids)}")
            assert page["records"], page
            results |= {ids.pop(int(record["offset"])): record["value"] for record in page["records"]}
        return [results[entry["id"]] for entry in entries]

    def encode(self, schema_id, values, **options):
        """The bytes that each JSON value is stored as, or why it is refused."""
        stored = self.store([{"schema_id": schema_id, "data": value, **options} for value in values])
        return [each.get("refused") or base64.b64decode(each["data"]) for each in stored]

    def decode(self, payloads):
        stored = self.store([{"type": "BINARY", "data": base64.b64encode(each).decode()} for each in payloads])
        return [each.get("decoded", {}) for each in stored]


@contextlib.contextmanager
def started(apus, folder):
    """Runs a node, and yields its management port."""
    port = free_port()
    with serving(SingleNode(apus, folder, port, [
            "apus.schema.registry.enable=true", f"apus.management.listeners=PLAINTEXT://127.0.0.1:{port + MANAGEMENT}",
            "offsets.topic.replication.factor=1", "apus.inspection.enable=false"])):
        create_topic(AdminClient({"bootstrap.servers": f"127.0.0.1:{port}"}), NewTopic("records", 1, 1))
        yield port + MANAGEMENT


@pytest.fixture(scope="module")
def port(apus, tmp_path_factory):
    with started(apus, tmp_path_factory.mktemp("formats")) as port:
        yield port


@pytest.fixture
def registry(port):
    with connection_to(port, timeout=120) as connection:
        yield Registry(connection)


class Tally:
    """Counts the outcomes of cases, and collects those that differ from the reference."""

    def __init__(self):
        self.counts, self.faults = collections.Counter(), []

    def add(self, outcome, is_right, **case):
        self.counts[outcome] += 1
        if not is_right:
            self.faults.append("\n".join([outcome, *(f"  {name}: {value}" for name, value in case.items())]))

    def check(self, *outcomes):
        """No case differs, and each outcome has at least a tenth of the cases."""
        print(dict(self.counts))
        if self.faults:
            shortest = "\n".join(sorted(self.faults, key=len)[:5])
            pytest.fail(f"{len(self.faults)} of {self.counts.total()} cases differ:\n{shortest}", pytrace=False)
        assert all(self.counts[each] >= max(10, self.counts.total() / 10) for each in outcomes), self.counts


def frame(schema_id):
    return struct.pack(">bi", 0, schema_id)


def is_same_json(got, expected):
    """A number with 32 bits may be printed with just the digits that identify it."""
    if isinstance(expected, dict):
        return (isinstance(got, dict) and got.keys() == expected.keys()
                and all(is_same_json(got[name], expected[name]) for name in expected))
    if isinstance(expected, list):
        return isinstance(got, list) and len(got) == len(expected) and all(map(is_same_json, got, expected))
    if isinstance(expected, float) and type(got) in (int, float):
        single = ctypes.c_float(expected).value
        may_be_single = expected in (single, float(f"{expected:.9g}"))
        return float(got) == expected or may_be_single and ctypes.c_float(got).value == single
    return type(got) is type(expected) and got == expected


def test_the_first_schema_of_a_registry_decodes_records_at_once(apus, tmp_path):
    with started(apus, tmp_path) as port, connection_to(port, timeout=120) as connection:
        registry = Registry(connection)
        subject, schema_id = registry.register("AVRO", '"int"')
        assert registry.decode([frame(schema_id) + b"\x02"]) == [
            {"schema_id": schema_id, "type": "AVRO", "data": 1, "subject": subject, "version": 1}]


# Avro


def avro_bytes(schema, value):
    # Confluent's serializers write this schema without a length.
    if schema == "bytes":
        return value
    output = io.BytesIO()
    fastavro.schemaless_writer(output, schema, value)
    return output.getvalue()


def fastavro_json(schema, value):
    """None where fastavro's JSON writer fails, as it does for many recursive types."""
    output = io.StringIO()
    try:
        fastavro.json_writer(output, schema, [value])
        return json.loads(output.getvalue(), parse_constant=str)
    except Exception:  # noqa: BLE001 - it raises plain exceptions too
        return None


@seeds(15, 600)
def test_avro_has_the_bytes_and_the_json_of_fastavro(registry, seeds):
    tally = Tally()
    for random in map(Random, seeds):
        model = avro_cases.Schema(random)
        text, schema = json.dumps(model.json()), fastavro.parse_schema(model.json())
        _, schema_id = registry.register("AVRO", text)
        # A null at the top is a record without a value.
        data = [pair for pair in (model.datum(random) for _ in range(4)) if pair[1] is not None]
        if not data:
            continue
        payloads = [frame(schema_id) + avro_bytes(schema, value) for value, _ in data]
        encoded = registry.encode(schema_id, [shown for _, shown in data])
        for (value, shown), payload, got, decoded in zip(data, payloads, encoded, registry.decode(payloads)):
            tally.add("encoded", got == payload, schema=text, data=json.dumps(shown), got=got, expected=payload)
            reference = fastavro_json(schema, value)
            outcome, expected = ("decoded", shown) if reference is None else ("decoded as by fastavro", reference)
            tally.add(outcome, is_same_json(decoded.get("data"), expected), schema=text, got=decoded, expected=expected)
        damaged = [payloads[0] + b"\0", payloads[0][:-1]] if schema != "bytes" and len(payloads[0]) > 5 else []
        for payload, decoded in zip(damaged, registry.decode(damaged) if damaged else []):
            tally.add("damaged", "error" in decoded, schema=text, payload=payload, got=decoded)
    tally.check("encoded", "decoded as by fastavro", "damaged")


def parsed_avro(model):
    """None if the schema is invalid."""
    try:
        with warnings.catch_warnings(action="ignore"):
            return avro.schema.parse(json.dumps(model.json()))
    except avro.errors.AvroException:
        return None


@seeds(15, 600)
def test_avro_has_the_verdicts_of_apache_avro(registry, seeds):
    tally = Tally()
    for random in map(Random, seeds):
        first = avro_cases.Schema(random)
        models = [first, *(first.changed(random) for _ in range(3))]
        versions = [(json.dumps(each.json()), parsed) for each in models if (parsed := parsed_avro(each))]
        subjects = [registry.register("AVRO", text)[0] for text, _ in versions]
        for index in range(1, len(versions)):
            for reader, writer in [(index, 0), (0, index)]:
                result = ReaderWriterCompatibilityChecker().get_compatibility(versions[reader][1], versions[writer][1])
                expected = result.compatibility is SchemaCompatibilityType.compatible
                tally.add("compatible" if expected else "incompatible",
                          registry.reads("AVRO", versions[reader][0], subjects[writer]) == expected,
                          reader=versions[reader][0], writer=versions[writer][0])
    tally.check("compatible", "incompatible")


# JSON Schema


@seeds(25, 1000)
def test_json_schema_accepts_the_values_that_jsonschema_accepts(registry, seeds):
    tally = Tally()
    for generator in map(json_schema_cases.Generator, map(Random, seeds)):
        document = generator.document()
        _, schema_id = registry.register("JSON", json.dumps(document))
        values = [generator.value(document, document) for _ in range(12)]
        # A null at the top is a record without a value.
        values = list({json.dumps(each): each for each in [*values, 0, "a"] if each is not None}.values())
        for value, got in zip(values, registry.encode(schema_id, values)):
            is_valid = generator.validator(document).is_valid(value)
            is_stored = isinstance(got, bytes)
            is_right = is_stored == is_valid and (not is_stored or got[:5] == frame(schema_id)
                                                  and is_same_json(json.loads(got[5:]), value))
            tally.add("valid" if is_valid else "invalid", is_right, schema=json.dumps(document), value=value, got=got)
    tally.check("valid", "invalid")


def with_confluents_rules(reader):
    """The reader without the two demands that Confluent's check overlooks; see the README of Schemas."""
    reader = copy.deepcopy(reader)
    for schema, _ in list(json_schema_cases.parts(reader)):
        # A property with a default may become required.
        properties = schema.get("properties", {})
        if "required" in schema:
            schema["required"] = [name for name in schema["required"] if "default" not in properties.get(name, {})]
        # A `oneOf` may gain or widen branches, although a value then fits two of them.
        if "oneOf" in schema:
            schema["allOf"] = [*schema.get("allOf", []), {"anyOf": schema.pop("oneOf")}]
    return reader


@seeds(8, 400)
def test_a_compatible_json_schema_accepts_the_values_of_the_writer(registry, seeds):
    tally = Tally()
    for generator in map(json_schema_cases.Generator, map(Random, seeds)):
        first = generator.document()
        documents = [first, *(generator.changed(first) for _ in range(3))]
        subjects = [registry.register("JSON", json.dumps(each))[0] for each in documents]
        # The values of all versions, because those of one probe the bounds of the others.
        values = list({json.dumps(value): value for each in documents
                       for value in (generator.value(each, each) for _ in range(20))}.values())
        accepted = [list(filter(generator.validator(each).is_valid, values)) for each in documents]
        for reader, writer in itertools.permutations(range(len(documents)), 2):
            text = json.dumps(documents[reader])
            if not registry.reads("JSON", text, subjects[writer]):
                tally.add("incompatible", documents[reader] != documents[writer], schema=text)
                continue
            lenient = generator.validator(with_confluents_rules(documents[reader]))
            refused = list(itertools.filterfalse(lenient.is_valid, accepted[writer]))
            tally.add("compatible" if accepted[writer] else "compatible, without data", not refused, reader=text,
                      writer=json.dumps(documents[writer]), refused=min(map(json.dumps, refused), key=len, default=""))
    tally.check("compatible", "incompatible")


# Protobuf


def protobuf_frame(schema_id, indexes):
    """The indexes are below 64, so each zigzag varint has one byte."""
    return frame(schema_id) + (b"\0" if indexes == [0] else bytes(2 * each for each in [len(indexes), *indexes]))


def is_same_payload(got, head, message):
    """The entries of a map may have any order, so the reference writes them again in its own."""
    expected = message.SerializeToString(deterministic=True)
    if not isinstance(got, bytes) or not got.startswith(head) or len(got) != len(head + expected):
        return False
    return type(message).FromString(got[len(head):]).SerializeToString(deterministic=True) == expected


@seeds(10, 500)
def test_protobuf_has_the_bytes_and_the_json_of_the_protobuf_package(registry, seeds, tmp_path):
    tally = Tally()
    for random in map(Random, seeds):
        file = protobuf_cases.File(random)
        compiled = Compiled(file.text(), tmp_path)
        _, schema_id = registry.register("PROTOBUF", compiled.text)
        path = random.choice([each for each in file.messages if each["fields"]] or file.messages)["path"]
        name, head = file.full_name(path), protobuf_frame(schema_id, file.indexes(path))
        messages = [protobuf_cases.fill(random, compiled.new(name)) for _ in range(4)]
        # A parser also takes the names of the file, and numbers for enums.
        inputs = [json_format.MessageToDict(each, preserving_proto_field_name=index == 1, use_integers_for_enums=index == 2)
                  for index, each in enumerate(messages)]
        payloads = [head + each.SerializeToString(deterministic=True) for each in messages]
        results = zip(registry.encode(schema_id, inputs, message=name), registry.decode(payloads))
        for message, data, payload, (got, decoded) in zip(messages, inputs, payloads, results):
            tally.add("encoded", is_same_payload(got, head, message), schema=compiled.text, message=name,
                      data=json.dumps(data), got=got, expected=payload)
            if may_be_shifted(message.DESCRIPTOR, file.indexes(path)) and "counts map entries" in decoded.get("error", ""):
                continue
            expected = json_format.MessageToDict(message)
            tally.add("decoded", decoded.get("message") == name and is_same_json(decoded.get("data"), expected),
                      schema=compiled.text, payload=payload, got=decoded, expected=expected)
    tally.check("encoded", "decoded")


def may_be_shifted(descriptor, indexes):
    """Whether the message, or one around it, is not the first in a parent that has a map."""
    parent = descriptor.containing_type
    if parent is None:
        return False
    has_map = any(each.GetOptions().map_entry for each in parent.nested_types)
    return (has_map and indexes[-1] > 0) or may_be_shifted(parent, indexes[:-1])


def comparable(descriptor):
    """The text of a file's descriptor, without the file's name and with the entries of maps after other messages."""
    def arrange(messages):
        messages.sort(key=lambda each: each.options.map_entry)
        for message in messages:
            arrange(message.nested_type)
            for field in message.field:
                # protoc adds the default JSON name only when it writes a descriptor set.
                first, *others = field.name.split("_")
                field.json_name = field.json_name or first + "".join(each[:1].upper() + each[1:] for each in others)

    descriptor = copy.deepcopy(descriptor)
    descriptor.ClearField("name")
    descriptor.syntax = descriptor.syntax or "proto2"
    arrange(descriptor.message_type)
    return text_format.MessageToString(descriptor).splitlines()


@seeds(20, 500)
def test_protobuf_has_the_descriptors_of_protoc(registry, seeds, tmp_path):
    tally = Tally()

    def compare(outcome, descriptor, compiled):
        difference = list(difflib.unified_diff(comparable(compiled.descriptor), comparable(descriptor), lineterm=""))
        tally.add(outcome, not difference, schema=compiled.text, difference="\n".join(difference))

    for random in map(Random, seeds):
        compiled = Compiled(protobuf_cases.File(random).text(), tmp_path)
        _, schema_id = registry.register("PROTOBUF", compiled.text)
        serialized = registry.ask("GET", f"/schemas/ids/{schema_id}?format=serialized")["schema"]
        compare("text to descriptor", descriptor_pb2.FileDescriptorProto.FromString(base64.b64decode(serialized)), compiled)
        body = {"schemaType": "PROTOBUF", "schema": base64.b64encode(compiled.descriptor.SerializeToString()).decode()}
        schema_id = registry.ask("POST", f"/subjects/subject-{next(NAMES)}/versions", body)["id"]
        serialized = registry.ask("GET", f"/schemas/ids/{schema_id}?format=serialized")["schema"]
        compare("descriptor to descriptor", descriptor_pb2.FileDescriptorProto.FromString(base64.b64decode(serialized)), compiled)
        text = registry.ask("GET", f"/schemas/ids/{schema_id}")["schema"]
        ids = [registry.ask("POST", f"/subjects/subject-{next(NAMES)}/versions?normalize=true", each)["id"]
               for each in (body, body | {"schema": compiled.text})]
        tally.add("one normalized schema", ids[0] == ids[1], schema=compiled.text)
        # The entries of maps are printed as messages, which protoc refuses.
        if "map<" not in compiled.text:
            compare("descriptor to text", Compiled(text, tmp_path).descriptor, compiled)
    tally.check("text to descriptor", "descriptor to descriptor", "descriptor to text")


def confluents_rule(written, read):
    """The rule that lets a field change although the reader may lose its value, or None."""
    if written.is_repeated and not read.is_repeated and not is_map(written):
        is_number = written.type not in (written.TYPE_STRING, written.TYPE_BYTES, written.TYPE_MESSAGE)
        has_label = read.has_presence and (not read.containing_oneof or read.containing_oneof.name.startswith("_"))
        if not (is_number and has_label):
            return "a repeated field may become singular, unless it has numbers and gets a label"
    value = read.message_type.fields[1] if is_map(read) else read
    if value.enum_type and value.enum_type.is_closed:
        return "an enum may lack a number of the writer, which proto2 then takes for an unknown field"
    return None


def losses(written, read):
    """For each value that the reader has a field for but does not get, Confluent's rule or else the field's name."""
    unknown = {each.field_number for each in unknown_fields.UnknownFieldSet(read)}
    for field, value in written.ListFields():
        if (own := read.DESCRIPTOR.fields_by_number.get(field.number)) is None:
            continue
        sent, got = (list(each) if kind.is_repeated else [each] for kind, each in [(field, value), (own, getattr(read, own.name))])
        if field.number in unknown or own.has_presence and not read.HasField(own.name) or is_map(field) != is_map(own):
            yield confluents_rule(field, own) or field.full_name
        elif is_map(field):
            continue
        elif len(sent) != len(got):
            yield confluents_rule(field, own) or field.full_name
        elif field.message_type and own.message_type:
            yield from itertools.chain.from_iterable(map(losses, sent, got))
        elif not all(map(is_same_scalar, sent, got)):
            yield field.full_name
    for own in read.DESCRIPTOR.fields:
        if own.is_required and not read.HasField(own.name):
            is_known = own.number in written.DESCRIPTOR.fields_by_number
            yield "a field that exists may become required" if is_known else own.full_name


def is_same_scalar(sent, got):
    """An integer may lose its upper bits or become a Boolean, as Protobuf's guide allows."""
    if isinstance(sent, int) and isinstance(got, int):
        return isinstance(got, bool) or (sent - got) % (1 << 31) == 0
    sent, got = (each.encode() if isinstance(each, str) else each for each in (sent, got))
    return repr(sent) == repr(got)


@seeds(8, 250)
def test_a_compatible_protobuf_file_reads_the_messages_of_the_writer(registry, seeds, tmp_path):
    tally, rules = Tally(), collections.Counter()
    for random in map(Random, seeds):
        first = protobuf_cases.File(random)
        files = [first, *(first.changed(random) for _ in range(3))]
        versions = [Compiled(each.text(), tmp_path) for each in files]
        subjects = [registry.register("PROTOBUF", each.text)[0] for each in versions]
        for reader, writer in itertools.permutations(range(len(files)), 2):
            if not registry.reads("PROTOBUF", versions[reader].text, subjects[writer]):
                tally.add("incompatible", versions[reader].text != versions[writer].text, schema=versions[reader].text)
                continue
            found = set()
            for name in [first.full_name(each["path"]) for each in files[writer].messages] * 3:
                # Confluent's rule: bytes may become a string, although only UTF-8 is then read.
                written = protobuf_cases.fill(random, versions[writer].new(name), has_text_bytes=True, depth=2)
                try:
                    found.update(losses(written, versions[reader].new(name).FromString(written.SerializeToString())))
                except (DecodeError, KeyError):
                    found.add(name)
            # Names have no spaces.
            lost = {each for each in found if " " not in each}
            rules.update(found - lost)
            tally.add("compatible", not lost, reader=versions[reader].text, writer=versions[writer].text, lost=lost)
    print(dict(rules))
    tally.check("compatible", "incompatible")
