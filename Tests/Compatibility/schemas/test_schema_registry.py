"""The schema registry through Confluent's API: answers, error codes, limits and ACLs."""

import concurrent.futures
import hashlib
import json
import uuid

import pytest
from cluster import PATIENCE, wait_until
from confluent_kafka.admin import AclBinding, AclOperation, AclPermissionType, ResourcePatternType, ResourceType
from fastavro.schema import to_parsing_canonical_form
from proxy import connection_to
from registries import Registry, avro, compact, fresh, json_schema, referring, registry_cluster

pytestmark = pytest.mark.http


@pytest.fixture(scope="module")
def cluster(apus, request):
    with registry_cluster(apus, request) as cluster:
        yield cluster


@pytest.fixture
def registry(cluster):
    return Registry(cluster)


def test_every_broker_takes_a_schema_and_the_others_know_it_at_once(cluster):
    brokers, subject = [Registry(cluster, node=node) for node in range(3)], fresh()
    for number in range(1, 10):
        schema = avro(subject, **{f"f{number}": ("int", 0)})
        answer = brokers[number % 3]("POST", f"/subjects/{subject}/versions", schema)
        guid = str(uuid.UUID(bytes=hashlib.md5(schema["schema"].encode()).digest()))
        assert answer == schema | {"subject": subject, "version": number, "id": answer["id"], "guid": guid}
        assert brokers[(number + 1) % 3].get(f"/schemas/ids/{answer['id']}")["schema"] == schema["schema"]
        assert brokers[(number + 2) % 3].get(f"/subjects/{subject}/versions/latest") == answer
        assert brokers[(number + 1) % 3].get(f"/schemas/guids/{guid}")["schema"] == schema["schema"]


def test_concurrent_registrations_agree_on_ids_and_versions(cluster):
    subject = fresh()
    schemas = [avro(subject, **{f"f{number // 3}": ("int", 0)}) for number in range(24)]
    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        ids = list(pool.map(lambda number: Registry(cluster, node=number % 3).register(subject, schemas[number]), range(24)))
    stored = Registry(cluster).get("/schemas", subjectPrefix=subject)
    assert [version["version"] for version in stored] == list(range(1, 9))
    assert {(one["id"], one["schema"]) for one in stored} == set(zip(ids, (schema["schema"] for schema in schemas)))


def test_a_check_names_a_missing_version_and_explains_an_invalid_schema(registry):
    path, invalid = f"/compatibility/subjects/{fresh()}/versions", json_schema({"pattern": "(?<=a+)b"})
    reason = "Invalid schema: the pattern '(?<=a+)b' is invalid or not supported."
    registry.check((f"POST {path}/1", avro("A"), 40402), (f"POST {path}/latest", avro("A"), {"is_compatible": True}),
                   (f"POST {path}", invalid, 42201), (f"POST /subjects/{fresh()}/versions", invalid, 42201))
    assert registry("POST", path, invalid, verbose="true") == {"is_compatible": False, "messages": [reason]}


def test_refusals_about_a_subject_begin_with_confluents_words(registry):
    subject = fresh()
    registry.register(subject, avro(fresh()))

    def expect(method, path, words, **query):
        assert registry.request(method, path, **query)[1]["message"].startswith(f"Subject '{subject}' {words}")

    expect("GET", f"/config/{subject}", "does not have subject-level compatibility configured")
    expect("GET", f"/mode/{subject}", "does not have subject-level mode configured")
    expect("DELETE", f"/subjects/{subject}", "was not deleted first", permanent="true")
    expect("DELETE", f"/subjects/{subject}/versions/1", "Version 1 was not deleted first", permanent="true")
    registry("DELETE", f"/subjects/{subject}")
    expect("DELETE", f"/subjects/{subject}", "was soft deleted")
    expect("DELETE", f"/subjects/{subject}/versions/1", "Version 1 was soft deleted")


@pytest.mark.parametrize("rest", ["first", "2147483648", "1.0/schema", "x/subjects", "x/versions"])
def test_a_malformed_id_is_not_found(registry, rest):
    status, refusal = registry.request("GET", f"/schemas/ids/{rest}")
    assert (status, refusal["error_code"]) == (404, 404)


def test_errors_have_confluents_codes(registry):
    subject, schema = fresh(), avro(fresh(), a="int")
    registry.register(subject, schema)
    path = f"/subjects/{subject}"
    registry.check(
        ("GET /subjects/none/versions", 40401), ("GET /subjects/none/versions/1", 40401), ("DELETE /subjects/none", 40401),
        ("POST /subjects/none", schema, 40401), ("DELETE /subjects/none/versions/1", 40401),
        (f"GET {path}/versions/2", 40402), (f"DELETE {path}/versions/2", 40402),
        (f"POST /compatibility{path}/versions/2", schema, 40402), (f"POST {path}", avro("Other"), 40403),
        ("GET /schemas/ids/999999", 40403), ("GET /schemas/ids/999999/versions", 40403),
        (f"GET /schemas/guids/{uuid.UUID(int=1)}", 40403), (f"GET /config/{subject}", 40408), (f"GET /mode/{subject}", 40409),
        (f"POST {path}/versions", avro("Other"), 40901), (f"POST {path}/versions", json_schema({}), 40901),
        (f"GET {path}/versions/0", 42202), (f"GET {path}/versions/-2", 42202), (f"GET {path}/versions/first", 42202),
        (f"GET {path}/versions/2147483648", 42202), ("PUT /config", {"compatibility": "SOME"}, 42203),
        (f"PUT /config/{subject}", {"alias": "other"}, 42203), ("PUT /mode", {"mode": "FORWARD"}, 42204),
        ("POST /subjects/none/versions", schema | {"id": 77777}, 42205), ("POST /subjects/a%01b/versions", schema, 42208))


@pytest.mark.parametrize("schema", [
    {"schema": "{"}, {"schema": ""}, {"schema": '"Unknown"'}, {"schema": '["int","int"]'}, {"schema": "{}", "schemaType": "XML"},
    avro("R", a=("int", "text")), avro("R", a=("int", None)), avro("1st"), avro("R", a=json.loads(avro("R")["schema"])),
    referring(avro("R", a="Part"), "Part", "none"), json_schema({"type": "whole"}), json_schema({"$ref": "#/nowhere"}),
    json_schema({"$ref": "other.json"})], ids=lambda schema: schema["schema"][-40:])
def test_an_invalid_schema_is_refused(registry, schema):
    assert registry.attempt(fresh(), schema) == 42201


def test_the_habits_of_clients_are_accepted(registry):
    subject, encoded = "habits/b c+d%.proto", "habits%2Fb%20c%2Bd%25.proto"
    for content_type in "application/vnd.schemaregistry.v1+json", "application/vnd.schemaregistry+json; charset=UTF-8":
        with connection_to(registry.port, 15 * PATIENCE) as connection:
            body = {"schema": '{"type": "string"}', "references": [], "metadata": None, "ruleSet": None, "unknown": 1}
            connection.request("POST", f"/subjects/{encoded}/versions/?normalize=False&unknown=1", json.dumps(body), {
                "Authorization": f"Basic {registry.credentials}", "Content-Type": content_type, "Accept": content_type})
            answer = json.load(connection.getresponse())
        assert (answer.get("subject"), answer.get("schema")) == (subject, '"string"'), answer
    registry.check(
        ("GET /subjects?subjectPrefix=habits", [subject]), (f"GET /subjects/{encoded}/versions/-1", answer),
        (f"GET /subjects/{encoded}/versions/1/schema", "string"), ("GET /config/", {"compatibilityLevel": "BACKWARD"}),
        (f"GET /schemas/ids/{answer['id']}/versions", [{"subject": subject, "version": 1}]),
        (f"GET /config/{encoded}?defaultToGlobal=TRUE", {"compatibilityLevel": "BACKWARD"}))
    assert sorted(registry.get("/schemas/types")) == ["AVRO", "JSON", "PROTOBUF"]
    status, refusal = registry.request("GET", "/associations/resources/-/orders", resourceType="topic")
    assert status == 404 and refusal.keys() == {"error_code", "message"} and str(refusal["error_code"]).startswith("404")


@pytest.mark.parametrize("path", ["/config", "/schemas?limit=1", "/schemas/ids/999999"])
def test_a_response_has_the_registrys_type_on_request(registry, path):
    first, latest = "application/vnd.schemaregistry.v1+json", "application/vnd.schemaregistry+json"
    for accepted, expected in (f"{first}, application/json", first), (latest, latest), ("*/*", "application/json"):
        with connection_to(registry.port, 15 * PATIENCE) as connection:
            connection.request("GET", path, headers={"Authorization": f"Basic {registry.credentials}", "Accept": accepted})
            assert connection.getresponse().getheader("Content-Type") == expected


def test_what_counts_as_the_same_schema(registry):
    subject = fresh()
    registry("PUT", f"/config/{subject}", {"compatibility": "NONE"})

    def record(field, **more):
        return {"schema": json.dumps({"fields": [{"type": ["null", "int"], "name": "a"} | field], "name": subject,
                                      "type": "record"} | more, indent=1)}

    first = registry.register(subject, avro(subject, a=["null", "int"]))
    assert registry("POST", f"/subjects/{subject}", record({}))["id"] == first == registry.register(fresh(), record({}))
    others = [record({"default": None}), record({"doc": "text"}), record({}, namespace="shop"), record({}, x=1, y=2),
              record({}, y=2, x=1), json_schema({"title": subject, "type": "null"}), json_schema({"type": "null", "title": subject})]
    assert len({first, *(registry.register(subject, schema) for schema in others)}) == 8
    for pair in others[3:5], others[5:]:
        assert len({registry.register(fresh(), schema, normalize="true") for schema in pair}) == 1
    subject = fresh()
    assert registry("PUT", f"/config/{subject}", {"normalize": True}) == {"normalize": True}
    assert registry.register(subject, others[5]) == registry.register(subject, others[6])


def test_namespaces_survive_printing(registry):
    inner = {"type": "enum", "name": "Kind", "namespace": "", "symbols": ["A"]}
    schema = {"type": "record", "name": "shop.Order", "fields": [
        {"name": "a", "type": inner}, {"name": "b", "type": {"type": "fixed", "name": "Kind", "size": 1}},
        {"name": "c", "type": "Kind"}, {"name": "d", "type": ["null", "shop.Order"]}]}
    for normalize in "false", "true":
        subject = fresh()
        stored = registry("POST", f"/subjects/{subject}/versions", {"schema": compact(schema)}, normalize=normalize)["schema"]
        assert to_parsing_canonical_form(json.loads(stored)) == to_parsing_canonical_form(schema)


@pytest.mark.parametrize("level, expected", [
    ("NONE", "YYYYY"), ("BACKWARD", "YnYnY"), ("BACKWARD_TRANSITIVE", "Ynnnn"), ("FORWARD", "nYYYY"),
    ("FORWARD_TRANSITIVE", "nYYYn"), ("FULL", "nnYnY"), ("FULL_TRANSITIVE", "nnnnn")])
def test_each_level_checks_its_direction_and_versions(registry, level, expected):
    subject = fresh()
    registry("PUT", f"/config/{subject}", {"compatibility": "NONE"})
    registry.register(subject, avro("R", a="int", old="int"))
    registry.register(subject, avro("R", a="int", b=("int", 0)))
    assert registry("PUT", f"/config/{subject}", {"compatibility": level}) == {"compatibility": level}
    candidates = [avro("R", a="long"), avro("R", a="int", old="int", c="int"), avro("R", a="int", old=("int", 0), b="int"),
                  avro("R", a="int", old="int", c=["null", "int"]), avro("R", a="int", old=("string", ""))]
    answers = [registry("POST", f"/compatibility/subjects/{subject}/versions", one, verbose="true") for one in candidates]
    assert "".join("Y" if answer["is_compatible"] else "n" for answer in answers) == expected
    assert all(bool(answer["messages"]) != answer["is_compatible"] for answer in answers)
    assert registry.attempt(subject, candidates[0]) == (200 if expected[0] == "Y" else 40901)


def test_schemas_that_refer_to_themselves_are_compared(registry):
    def tree(kind):
        return json_schema({"type": "object", "properties": {"next": {"$ref": "#"}, "value": {"type": kind}}})

    subject = fresh()
    assert [registry.attempt(subject, tree(kind)) for kind in ("integer", "number", "string")] == [200, 200, 40901]
    subject = fresh()
    assert {registry.attempt(subject, json_schema({"$ref": "#", "title": title})) for title in "ab"} <= {200, 42201}


def test_soft_and_permanent_deletion(registry):
    subject = fresh("deleted")
    one, two, path = avro(subject), avro(subject, a=("int", 0)), f"/subjects/{subject}"
    first, second = registry.register(subject, one), registry.register(subject, two)
    registry.check(
        (f"DELETE {path}?permanent=true", 40405), (f"DELETE {path}/versions/2?permanent=true", 40407),
        (f"DELETE {path}/versions/latest", 2), (f"DELETE {path}/versions/2", 40406), (f"GET {path}/versions", [1]),
        (f"GET {path}/versions?deleted=true", [1, 2]), (f"GET {path}/versions?deletedOnly=true", [2]),
        (f"GET {path}/versions/2", 40402), (f"GET {path}/versions/2?deleted=true", 200), (f"POST {path}", two, 40403),
        (f"POST {path}?deleted=true", two, 200), (f"GET /schemas/ids/{second}", 200), (f"GET /schemas/ids/{second}/subjects", []))
    assert registry.register(subject, two) == second
    registry.check(
        (f"GET {path}/versions?deleted=true", [1, 3]), (f"GET {path}/versions?offset=1&limit=-1", [3]),
        (f"DELETE {path}", [1, 3]), (f"DELETE {path}", 40404), (f"GET {path}/versions", 40401),
        (f"GET /subjects?subjectPrefix={subject}", []), (f"GET /subjects?subjectPrefix={subject}&deleted=true", [subject]),
        # A read by id may answer from a broker's old copy. Asking for an unknown id updates that.
        (f"DELETE {path}/versions/1?permanent=true", 1), (f"GET {path}/versions?deleted=true", [3]),
        ("GET /schemas/ids/999999", 40403), (f"GET /schemas/ids/{first}", 40403),
        (f"PUT /config/{subject}", {"compatibility": "FULL"}, 200), (f"DELETE {path}?permanent=true", [3]),
        (f"GET /config/{subject}", 40408), ("GET /schemas/ids/999999", 40403), (f"GET /schemas/ids/{second}", 40403),
        (f"DELETE {path}?permanent=true", 40401))
    assert registry.register(subject, two) > second
    assert registry.get(f"{path}/versions") == [1]


def test_references_are_returned_and_keep_their_target(registry):
    part, whole = fresh("Part"), fresh("Whole")
    registry.register(part, avro(part, a="int"))
    schema = referring(avro(whole, part=part), part, part)
    whole_id = registry.register(whole, referring(schema, part, part, version=-1))
    assert {key: registry.get(f"/schemas/ids/{whole_id}")[key] for key in schema} == schema
    assert registry("POST", f"/subjects/{whole}", avro(whole, part=json.loads(avro(part, a="int")["schema"])))["id"] == whole_id
    registry.check(
        (f"GET /subjects/{part}/versions/1/referencedby", [whole_id]), (f"DELETE /subjects/{part}", 42206),
        (f"DELETE /subjects/{part}/versions/1", 42206), (f"DELETE /subjects/{whole}", [1]), (f"DELETE /subjects/{part}", [1]),
        (f"POST /subjects/{fresh()}/versions", referring(avro("New", part=part), part, part), 42201),
        (f"DELETE /subjects/{part}?permanent=true", 42206), (f"GET /schemas/ids/{whole_id}", 200),
        (f"DELETE /subjects/{whole}?permanent=true", [1]), (f"DELETE /subjects/{part}?permanent=true", [1]))


def test_metadata_and_rules_are_stored_and_inherited(registry):
    subject = fresh()
    rule = {"name": "positive", "kind": "CONDITION", "mode": "WRITE", "type": "CEL", "expr": "message.a > 0"}
    extras = {"metadata": {"properties": {"owner": "shop"}}, "ruleSet": {"domainRules": [rule]}}
    first = registry.register(subject, avro(subject, a="int") | extras)
    second = registry.register(subject, avro(subject, a="long"))
    for schema_id in first, second:
        assert {key: registry.get(f"/schemas/ids/{schema_id}").get(key) for key in extras} == extras
    assert registry("POST", f"/subjects/{subject}", avro(subject, a="long"))["id"] == second
    assert registry.register(fresh(), avro(subject, a="int")) != first


def test_modes(registry):
    base = f"/contexts/.{fresh()}"
    versions, one, two = f"{base}/subjects/s/versions", avro("R"), avro("R", a=("int", 0))
    first = registry("POST", versions, one)["id"]
    given = first + 50
    registry.check(
        (f"POST {versions}", one, 200), (f"PUT {base}/mode", {"mode": "READONLY"}, {"mode": "READONLY"}),
        ("GET /mode", {"mode": "READWRITE"}), (f"GET {base}/mode/s?defaultToGlobal=true", {"mode": "READONLY"}),
        (f"POST {versions}", one, 200), (f"POST {versions}", two, 42205), (f"DELETE {base}/subjects/s", 42205),
        (f"PUT {base}/config/s", {"compatibility": "NONE"}, 42205), (f"PUT {base}/mode/s", {"mode": "IMPORT"}, 42205),
        (f"PUT {base}/mode/s?force=true", {"mode": "IMPORT"}, 200), (f"POST {versions}", two, 42205),
        (f"POST {versions}", two | {"id": first}, 42205), (f"POST {versions}", two | {"id": given, "version": 1}, 42205),
        (f"POST {versions}", {"schema": '{ "type": "int" }', "id": given, "version": 7}, 200), (f"GET {versions}", [1, 7]),
        (f"DELETE {base}/mode/s", 200), (f"GET {base}/mode/s", 40409), (f"PUT {base}/mode", {"mode": "READWRITE"}, 200))
    assert registry.get(f"{base}/schemas/ids/{given}")["schema"] == '{ "type": "int" }'
    assert registry("POST", f"{base}/subjects/t/versions", two)["id"] == given + 1


def test_a_context_shares_the_counter_and_has_its_own_config(registry):
    context, schema = fresh("."), avro(fresh(), a="int")
    subject = f":{context}:orders"
    known = registry.register(fresh(), avro(fresh())) + 1
    assert registry.register(subject, schema) == known
    for path in f"/schemas/ids/{known}?subject=:{context}:other", f"/contexts/{context}/schemas/ids/{known}":
        assert registry.get(path)["schema"] == schema["schema"]
    assert registry.code("GET", f"/schemas/ids/{known}") == 40403
    assert {".", context} <= set(registry.get("/contexts"))
    registry.check(
        (f"GET /subjects?subjectPrefix=:{context}:", [subject]), (f"GET /contexts/{context}/subjects", [subject]),
        ("GET /subjects/orders/versions", 40401), (f"PUT /config/:{context}:", {"compatibility": "NONE"}, 200),
        (f"GET /contexts/{context}/config", {"compatibilityLevel": "NONE"}), ("GET /config", {"compatibilityLevel": "BACKWARD"}),
        (f"POST /contexts/{context}/subjects/orders/versions", avro("Other"), 200), (f"GET /subjects/{subject}/versions", [1, 2]),
        (f"DELETE /config/:{context}:", {"compatibilityLevel": "NONE"}), (f"POST /subjects/{subject}/versions", avro("Third"), 40901))


@pytest.mark.parametrize("subject, schema, code", [
    ("x" * 1024, avro("R"), 200), ("x" * 1025, avro("R"), 42208),
    ("large", json_schema({"title": "x" * 999_988}), 200), ("larger", json_schema({"title": "x" * 999_989}), 42209),
    ("escaped", json_schema({"title": '"' * 499_990}), 200),
    ("deep", {"schema": '{"type":"array","items":' * 90 + '"int"' + "}" * 90}, 200),
    ("deeper", {"schema": '{"type":"array","items":' * 20_000 + '"int"' + "}" * 20_000}, 42201),
    ("deeper", {"schemaType": "JSON", "schema": '{"not":' * 50_000 + "{}" + "}" * 50_000}, 42201),
], ids=["subject", "long-subject", "text", "long-text", "escaped-text", "deep", "deep-avro", "deep-json"])
def test_limits(registry, subject, schema, code):
    assert registry.attempt(subject, schema) == code


def test_indirect_references_count_for_the_limit(registry):
    registry.register("link0", avro("Link0"))
    codes = [registry.attempt(f"link{n}", referring(avro(f"Link{n}"), f"Link{n - 1}", f"link{n - 1}")) for n in range(1, 102)]
    assert codes == [200] * 100 + [42201]


def test_a_check_with_too_many_steps_refuses_the_schema(registry):
    def choices(start):
        return json_schema({"anyOf": [{"type": "integer", "minimum": start + n, "maximum": 2 * n + 9000} for n in range(2000)]})

    subject = fresh()
    registry.register(subject, choices(0))
    assert registry.attempt(subject, choices(1)) == 42201
    assert registry.get(f"/subjects/{subject}/versions") == [1]


def allow(cluster, name, operation, pattern=ResourcePatternType.LITERAL):
    acl = AclBinding(ResourceType.TOPIC, name, pattern, "User:alice", "*", operation, AclPermissionType.ALLOW)
    cluster.admin.create_acls([acl])[acl].result(15 * PATIENCE)


@pytest.mark.parametrize("node", range(3))
def test_a_subject_has_the_acls_of_its_topic(cluster, registry, node):
    alice, topic = Registry(cluster, "alice", node), fresh("guarded")
    subject, schema = f"{topic}-value", avro(topic)
    schema_id = registry.register(subject, schema)
    guid = registry.get(f"/subjects/{subject}/versions/1")["guid"]
    needs = {
        AclOperation.DESCRIBE: [
            ("GET", f"/subjects/{subject}/versions"), ("GET", f"/subjects/{subject}/versions/1/schema"),
            ("GET", f"/schemas/ids/{schema_id}"), ("GET", f"/schemas/guids/{guid}"), ("POST", f"/subjects/{subject}", schema),
            ("GET", f"/apus/v1/schemas/bundles/{schema_id}"), ("POST", f"/compatibility/subjects/{topic}-key/versions", schema)],
        AclOperation.WRITE: [("POST", f"/subjects/{name}/versions", schema) for name in (subject, f"{topic}-key")],
        AclOperation.DESCRIBE_CONFIGS: [("GET", f"/{kind}/{subject}?defaultToGlobal=true") for kind in ("config", "mode")],
        AclOperation.ALTER_CONFIGS: [("PUT", f"/config/{subject}", {"compatibility": "FULL"}),
                                     ("PUT", f"/mode/{subject}", {"mode": "READWRITE"})],
        AclOperation.DELETE: [("DELETE", f"/subjects/{topic}-key/versions/1"), ("DELETE", f"/subjects/{subject}")]}

    def statuses(requests):
        return {alice.request(*request)[0] for request in requests}

    assert alice.code("GET", f"/subjects/{subject}/versions") == alice.code("GET", "/subjects/none/versions") == 40301
    assert alice.get("/subjects", subjectPrefix=topic) == alice.get("/schemas", subjectPrefix=topic) == []
    for operation, requests in needs.items():
        assert statuses(requests) == {403}, operation
        allow(cluster, topic, operation)
        for request in requests:
            wait_until(lambda request=request: statuses([request]) == {200}, 5, f"{operation} allows {request}")
    alice.check(
        ("GET /config", 200), ("GET /mode", 200), ("PUT /config", {"compatibility": "NONE"}, 40301), ("DELETE /config", 40301),
        ("PUT /mode", {"mode": "READONLY"}, 40301), (f"PUT /mode/{subject}", {"mode": "IMPORT"}, 40301),
        (f"PUT /mode/{subject}?force=true", {"mode": "READWRITE"}, 40301), (f"POST /subjects/:.other:{subject}/versions", schema, 40301))
    assert statuses([("POST", "/apus/v1/schemas/import", {})]) == {403}
    assert Registry(cluster, "alice", node, password="wrong").request("GET", "/subjects")[0] == 401


def test_an_id_of_ones_own_does_not_open_the_same_id_of_another_context(cluster, registry):
    alice, subject, own = Registry(cluster, "alice"), fresh("own"), avro(fresh())
    schema_id, hidden = registry.register(subject, own), f":{fresh('.')}:{subject}x"
    registry("POST", "schemas/import", {"versions": [avro(fresh()) | {"subject": hidden, "version": 1, "id": schema_id}]})
    guid = registry.get(f"/subjects/{hidden}/versions/1")["guid"]
    allow(cluster, subject, AclOperation.DESCRIBE)
    wait_until(lambda: alice.code("GET", f"/schemas/ids/{schema_id}") == 200, 5, "the ACL allows reading")
    assert alice.code("GET", f"/schemas/guids/{guid}", subject=subject) == 40301
    assert alice.get(f"/schemas/ids/{schema_id}", subject=f"{subject}x")["schema"] == own["schema"]


def test_a_reference_needs_describe_and_is_readable_with_its_referrer(cluster, registry):
    alice, part, prefix = Registry(cluster, "alice"), fresh("Hidden"), fresh("shop") + "."
    part_id, schema = registry.register(part, avro(part)), referring(avro("Order", part=part), part, part)
    registry.register(part, avro(part, later=("int", 0)))
    allow(cluster, prefix, AclOperation.WRITE, ResourcePatternType.PREFIXED)
    wait_until(lambda: alice.attempt(f"{prefix}Plain", avro("Plain")) == 200, 5, "the prefix allows registering")
    alice.check((f"POST /subjects/{prefix}Order/versions", schema, 40301), (f"GET /schemas/ids/{part_id}", 40301),
                (f"POST /compatibility/subjects/{prefix}Order/versions", schema, 40301))
    registry.register(f"{prefix}Order", schema)
    alice.check((f"GET /subjects/{part}/versions/1", 200), (f"GET /schemas/ids/{part_id}", 200),
                (f"GET /subjects/{part}/versions/2", 40301), (f"GET /subjects/{part}/versions", 40301),
                (f"GET /schemas/ids/{part_id}/subjects", []))
