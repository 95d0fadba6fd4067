"""Every route, parameter and member of the API of Confluent's Schema Registry 8.5 works, or is refused by name."""

import hashlib
import json
import uuid
from typing import NamedTuple

import pytest
from confluent_kafka.schema_registry import Schema, SchemaRegistryClient, SchemaRegistryError
from confluent_kafka.schema_registry.avro import AvroDeserializer
from confluent_kafka.serialization import MessageField, SerializationContext
from records import produce
from registries import avro, compact, framed, fresh, new_topic, protobuf, referring, registry_node, take

PART = avro("Part")
ORDER = referring(avro("Order", part="Part"), "Part", "part")
OWNED = {"metadata": {"properties": {"owner": "shop"}}}
GONE = referring(avro("Gone", part="Part"), "Part", "part") | OWNED
UNSORTED = {"schema": '{"type":"int","b":1,"a":2}'}
GUID = uuid.UUID(bytes=hashlib.md5(ORDER["schema"].encode() + b"Partpart\0\0\0\1").digest())
VERSIONS = [("part", 1, 1, PART, False), ("order", 1, 2, ORDER, False), ("order", 2, 3, ORDER | OWNED, False),
            ("order", 3, 4, GONE, True), ("gone", 1, 2, ORDER, True), ("sorted", 1, 5, {"schema": '{"type":"int","a":2,"b":1}'}, False)]


class Route(NamedTuple):
    """A request and its options. Each option is a parameter, or a member of the body after a dot."""

    line: str
    works: str = ""
    """Each of these options changes the response."""
    refused: str = ""
    neutral: str = ""
    """These options are accepted, and rightly leave this response as it is."""
    body: dict | None = None


PAGE = "offset=1 limit=0"
FORMATS = "format=ignore_extensions format=logical"
TAGS = ".schemaTagsToAdd=[{}] .schemaTagsToRemove=[{}] .propagateSchemaTags=true"
CONTENT = '.schema="1" .schemaType="PROTOBUF" .references=[]'
EXTRAS = '.metadata={"properties":{"a":"b"}} .ruleSet={"domainRules":[]}'
CONFIGS = '.compatibility="NONE" .normalize=true .validateNewSchemas=false'
OTHER_CONFIGS = ('.alias="a" .aliasForDeks="a" .compatibilityGroup="a" .compatibilityPolicy="STRICT" .defaultMetadata={} '
                 ".overrideMetadata={} .defaultRuleSet={} .overrideRuleSet={} .validateFields=true .validateRules=true")
ROUTES = [
    # No subject can have an alias.
    Route("GET /schemas", f"subjectPrefix=p deleted=true latestOnly=true {PAGE}",
          "ruleType=CEL resourceType=topic associationType=key lifecycle=WEAK", "aliases=true"),
    Route("GET /schemas/ids/2", "subject=:.none: format=resolved referenceFormat=qualified fetchMaxId=true", f"findTags=a {FORMATS}"),
    Route("GET /schemas/ids/2/schema", "subject=:.none: format=resolved", FORMATS),
    Route("GET /schemas/ids/2/subjects", f"subject=:.none: deleted=true {PAGE}"),
    Route("GET /schemas/ids/2/versions", f"subject=:.none: deleted=true {PAGE}"),
    Route(f"GET /schemas/guids/{GUID}", "format=resolved", FORMATS),
    Route(f"GET /schemas/guids/{GUID}/ids"),
    Route("GET /schemas/types"),
    Route("GET /subjects", f"subjectPrefix=p deleted=true deletedOnly=true {PAGE}"),
    Route("POST /subjects/order", f"format=resolved {CONTENT} {EXTRAS}", f"{FORMATS} {TAGS}", body=ORDER),
    Route("POST /subjects/gone", "deleted=true", body=ORDER),
    Route("POST /subjects/sorted", "normalize=true", body=UNSORTED),
    Route("DELETE /subjects/gone", "permanent=true"),
    Route("GET /subjects/order/metadata", "key=owner&value=bank deleted=true format=resolved", FORMATS, "key=owner&value=shop"),
    Route("GET /subjects/order/versions", f"deleted=true deletedOnly=true deletedAsNegative=true {PAGE}"),
    Route("POST /subjects/new/versions", f"format=resolved .id=9 .version=9 {CONTENT} {EXTRAS}", f"force=true {FORMATS} {TAGS}",
          "force=False .schemaTagsToAdd=[] .propagateSchemaTags=false", ORDER),
    Route("POST /subjects/sorted/versions", "normalize=true", body=UNSORTED),
    Route("GET /subjects/order/versions/latest", "format=resolved referenceFormat=qualified deleted=true", f"findTags=a {FORMATS}"),
    Route("GET /subjects/order/versions/latest/schema", "format=resolved deleted=true", FORMATS),
    Route("GET /subjects/part/versions/1/referencedby", f"deleted=true {PAGE}"),
    Route("DELETE /subjects/order/versions/3", "permanent=true"),
    *(Route(f"POST /compatibility/subjects/order/versions{end}", f"verbose=true {CONTENT}", TAGS, "normalize=true", ORDER)
      for end in ("", "/1")),
    *(Route(f"PUT /config{end}", CONFIGS, OTHER_CONFIGS, ".validateFields=false .alias=null", {"compatibility": "FULL"})
      for end in ("", "/order")),
    *(Route(f"PUT /mode{end}", 'force=true .mode="READONLY"', '.mode="FORWARD" .mode="READONLY_OVERRIDE"', body={"mode": "IMPORT"})
      for end in ("", "/order")),
    *(Route(f"GET /{kind}", neutral="defaultToGlobal=true") for kind in ("config", "mode")),
    *(Route(f"GET /{kind}/order", "defaultToGlobal=true") for kind in ("config", "mode")),
    *(Route(f"DELETE /config{end}") for end in ("", "/part")),
    *(Route(f"DELETE /mode{end}", refused="recursive=true") for end in ("", "/part")),
    Route("GET /contexts?limit=1", "contextPrefix=.none offset=1"),
    *(Route(f"GET /v1/metadata/{name}") for name in ("id", "version", "deployment")),
]
REFUSED_ROUTES = [
    "POST /subjects/order/versions/1/tags", "DELETE /contexts/.eu", "GET /associations/subjects/order",
    "GET /associations/resources/-/orders", "GET /associations/resources/1", "PUT /associations/resources/1",
    "DELETE /associations/resources/1", "POST /associations", "POST /associations:batchGet", "POST /associations:batchMutate",
    "GET /exporters", "GET /dek-registry/v1/keks",
]


@pytest.fixture(scope="module")
def node(apus, tmp_path_factory):
    with registry_node(apus, tmp_path_factory.mktemp("registry") / "node") as node:
        node.registry.await_leader()
        yield node


@pytest.fixture
def client(node):
    return SchemaRegistryClient({"url": f"http://127.0.0.1:{node.registry.port}"})


def response(registry, route, option=""):
    """The status and the text of the response in a new context with `VERSIONS`, without the context's name and a new id."""
    context, (method, path), body = fresh(".table"), route.line.split(), route.body
    take(registry, VERSIONS, f":{context}:")
    registry("PUT", f"/config/:{context}:part", {"compatibility": "FULL"})
    registry("PUT", f"/mode/:{context}:part", {"mode": "READWRITE"})
    if option.startswith("."):
        name, value = option[1:].split("=")
        body = body | {name: json.loads(value)}
    elif option:
        path += ("&" if "?" in path else "?") + option
    new_id = registry.get(f"/contexts/{context}/schemas/ids/2", fetchMaxId="true")["maxId"] + 1
    status, result = registry.request(method, f"/contexts/{context}{path}", body)
    return status, compact(result).replace(context, "CONTEXT").replace(f'"id":{new_id},', '"id":NEW,')


@pytest.mark.parametrize("route", ROUTES, ids=lambda route: route.line)
def test_each_option_works_or_is_refused_by_name(node, route):
    plain = response(node.registry, route)
    if route.works:
        assert response(node.registry, route) == plain, "the response changes without any option"
    changed = {option: response(node.registry, route, option) for option in route.works.split()}
    statuses = {status for status, _ in [plain, *changed.values()]}
    assert 200 in statuses and statuses <= {200, 404, 422}, (plain, changed)
    assert [option for option, result in changed.items() if result == plain or "does not support" in result[1]] == []
    for option in route.refused.split():
        status, text = response(node.registry, route, option)
        assert status == 422 and option.split("=")[0].lstrip(".") in text, (option, text)
    for option in route.neutral.split():
        assert response(node.registry, route, option) == plain, option


@pytest.mark.parametrize("line", REFUSED_ROUTES)
def test_other_routes_are_refused_by_name(node, line):
    method, path = line.split()
    status, refusal = node.registry.request(method, path)
    assert status == 404 and refusal.keys() == {"error_code", "message"} and path in refusal["message"]


def test_errors_have_the_words_that_clients_match(client):
    subject, number, text = fresh(), Schema('"int"', "AVRO"), Schema('"string"', "AVRO")
    client.register_schema(subject, number)
    for words, action, *arguments in [
            ("Schema being registered is incompatible with an earlier schema", client.register_schema, subject, text),
            ("Schema 999999 not found", client.get_schema, 999999), ("Schema not found", client.lookup_schema, subject, text),
            ("The specified version 'a' is not a valid version id", client.get_version, subject, "a"),
            ("Version 2 not found", client.get_version, subject, 2), ("Subject 'none' not found", client.delete_subject, "none"),
            ("Invalid schema", client.lookup_schema, subject, Schema("{", "AVRO")),
            ("Invalid compatibility level", client.set_compatibility, subject, "SOME")]:
        with pytest.raises(SchemaRegistryError, match=words):
            action(*arguments)


def test_an_id_has_the_meaning_of_the_context_that_has_its_subject(node, client):
    topic, paid = new_topic(node, {"confluent.value.schema.validation": "true"}, replicas=1), avro(fresh(), paid="int")
    schema_id = node.registry.register(f"{topic}-key", paid)
    take(node.registry, [(f":.eu:{topic}-value", 1, schema_id, avro("Refund", refunded="int"), False)])
    data = framed(schema_id, b"\x64")
    assert AvroDeserializer(client)(data, SerializationContext(topic, MessageField.VALUE)) == {"refunded": 50}
    assert node.registry.get(f"/schemas/ids/{schema_id}", subject="unknown")["schema"] == paid["schema"]
    assert node.registry.get(f"/subjects/{topic}-value/versions/1")["subject"] == f":.eu:{topic}-value"
    produce(node.client, topic, [{"key": data, "value": data}])
    assert node.shell.run(f"consume --topic {topic} --from-beginning --decode -n 1").stdout == '{"refunded":50}\n'


def test_an_import_names_its_faults_and_invalid_avro_evolves(node):
    registry, prefix = node.registry, f":{fresh('.')}:"
    result = take(registry, [("old", 1, 1, avro("R", a=("string", None)), False), ("orphan", 1, 2, ORDER, False)], prefix)
    assert [[line.split("'")[1] for line in result[kind]] for kind in ("invalid", "unusable")] == [[f"{prefix}old"], [f"{prefix}orphan"]]
    wider = avro("R", a=("string", None), b=("int", 0))
    assert [registry.attempt(prefix + name, wider) for name in ("old", "new")] == [200, 42201]
    registry("PUT", f"/config/{prefix}", {"validateNewSchemas": False})
    assert registry.attempt(f"{prefix}new", wider) == 200


def test_a_topic_has_subjects_and_a_version_an_outline(node):
    registry, topic = node.registry, fresh("shop")
    for end in "key", "value", "shop.Order", "eu-value":
        registry.register(f"{topic}-{end}", avro("R", a=("int", 7)))
    assert [(row["subject"], row["role"]) for row in registry.get("subjects", topic=topic)["data"]] == [
        (f"{topic}-key", "key"), (f"{topic}-shop.Order", None), (f"{topic}-value", "value")]
    outline = registry.get(f"subjects/{topic}-value/versions/latest/outline")
    assert outline["fields"] == [{"path": "a", "type": "int", "default": "7", "doc": None}]
    assert json.loads(outline["example"]).keys() == {"a"}


def test_another_scale_is_refused_and_a_check_warns_of_a_dropped_one(node):
    subject = fresh()
    old, new = (avro("R", total={"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": scale}) for scale in (2, 3))
    node.registry.register(subject, old)
    assert node.registry.attempt(subject, new) == 40901
    plain = avro("R", total="bytes")
    assert node.registry("POST", f"/compatibility/subjects/{subject}/versions", plain) == {"is_compatible": True}
    verdict, warning = node.shell.run(f"schemas check {subject} --file -", input=plain["schema"]).stdout.splitlines()
    assert verdict == "The schema is compatible." and warning.startswith("Warning: ") and "total" in warning


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-be", "utf-32", "latin-1"])
@pytest.mark.parametrize("name, schema", [
    ("a.avsc", {"schema": '// Café\n{"type": "record", "name": "R",\n"doc": "Café", "fields": []}\n'}),
    ("a.json", {"schemaType": "JSON", "schema": '{\n"title": "Café"\n}\n'}),
    ("a.proto", protobuf('// Café\nsyntax = "proto3";\nmessage R {}\n'))])
def test_a_file_gives_the_same_schema_or_a_message_about_its_encoding(node, tmp_path, name, schema, encoding):
    subject, file = fresh(), tmp_path / name
    expected = node.registry.register(subject, schema)
    for end in "\n", "\r\n", "\r":
        file.write_bytes(schema["schema"].replace("\n", end).encode(encoding))
        if encoding.startswith("utf-8"):
            assert node.shell.json(f"schemas register {subject} --file", file)["id"] == expected
        else:
            assert "save it as UTF-8" in node.shell.error(f"schemas register {subject} --file {file}")


def test_an_empty_file_is_refused(node):
    assert "is empty" in node.shell.error(f"schemas register {fresh()} --type protobuf --file -", input="\n")


@pytest.mark.parametrize("kind, text", [
    ("avro", '{"type": "record", "name": "R", "fields": [%s{"name": "a", "type": "int", "default": null}]}'),
    ("json", '{"type": "object",%s"title": 1}'),
    ("protobuf", 'syntax = "proto3"; message R { int32 a = 1;%sint32 b = 1; }')])
def test_a_refusal_names_the_line_of_the_file_and_not_of_the_stored_text(node, kind, text):
    for options in "", "--normalize":
        assert "line 20" in node.shell.error(f"schemas register {fresh()} --type {kind} {options} --file -", input=text % ("\n" * 19))
