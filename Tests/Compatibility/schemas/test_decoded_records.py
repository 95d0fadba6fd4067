"""Records with a schema: the management API and `apus consume` decode and find them, and REST v3 produces them from JSON."""

import base64
import json
import struct
import uuid
from datetime import date
from decimal import Decimal

import pytest
from cluster import wait_until
from command_line import Shell, apus_tool
from confluent_kafka.admin import AclOperation, ResourceType
from confluent_kafka.serialization import MessageField
from order_schemas import FIELDS, LARGE, REGISTRY, SCHEMAS, Serializers, avro_record, schema_id, standard_json
from proxy import url_of
from records import produce, read_to_end
from records_api import (
    MANAGEMENT,
    allow,
    call,
    get,
    pages,
    post,
    records_path,
    refusal,
    register,
    register_as,
    started,
    topic,
)
from secured import AUTHORIZER, SecuredCluster

pytestmark = pytest.mark.http

ORDERS = [{"id": LARGE, "name": "Zoë"}, {"id": LARGE - 1, "name": "Ann"}, {"id": -7, "name": 'say "hi"'}]


@pytest.fixture(scope="module")
def cluster(apus, request):
    with started(SecuredCluster, apus, request, "SASL_PLAINTEXT", [AUTHORIZER, "super.users=User:admin", REGISTRY]) as cluster:
        yield cluster


def serializers(cluster, kind, name, **options):
    return Serializers(url_of(cluster.port + MANAGEMENT), kind, name, **options)


def orders_topic(cluster, kind):
    """A topic with `ORDERS` as values, and in the reverse order as keys. Returns its name and its values."""
    name = topic(cluster)
    if kind == "json":
        keys, values = ([json.dumps(order) for order in orders] for orders in (ORDERS[::-1], ORDERS))
    else:
        keys = serializers(cluster, kind, name, part=MessageField.KEY).encode(*ORDERS[::-1])
        values = serializers(cluster, kind, name).encode(*ORDERS)
    produce(cluster.client, name, [{"key": key, "value": value} for key, value in zip(keys, values)])
    return name, values


def middle_key(kind):
    """The key of the second record: as it is stored, or as it is decoded."""
    return json.dumps(standard_json(kind, ORDERS[1]), separators=None if kind == "json" else (",", ":"))


def found(cluster, name, **query):
    return [int(record["offset"]) for page in pages(cluster, name, **query) for record in page["records"]]


def decoded(cluster, name, part="value", **query):
    return [record[part] and record[part].get("decoded") for record in get(cluster, "records", topic=name, **query)["records"]]


def consumed(cluster, name, *options):
    return apus_tool(cluster, "consume", "--topic", name, "--from-beginning", "--exit-at-end", *options).splitlines()


@pytest.mark.parametrize("kind", SCHEMAS)
def test_keys_and_values_of_serializers_are_decoded_with_all_their_digits(cluster, kind):
    name, values = orders_topic(cluster, kind)
    expected = [standard_json(kind, order) for order in ORDERS]
    schema = {"schema_id": schema_id(values[0]), "type": kind.upper()} | ({"message": "shop.Order"} if kind == "protobuf" else {})
    schema |= {"subject": f"{name}-value", "version": 1}
    assert decoded(cluster, name) == [schema | {"data": order} for order in expected]
    assert [each["data"] for each in decoded(cluster, name, "key")] == expected[::-1]
    assert [json.loads(each["data"]) for each in decoded(cluster, name, decode="text")] == expected
    assert decoded(cluster, name, decode="none") == [None] * 3
    assert decoded(cluster, name, truncate=5)[0] == schema | {"data": '{"id"', "truncated": True}


@pytest.mark.parametrize("kind", ["json", *SCHEMAS])
def test_records_are_found_by_their_fields_their_key_and_their_text(cluster, kind):
    name, _ = orders_topic(cluster, kind)
    cases = [
        ({"where": f"id == {LARGE}"}, [0]), ({"where": f"id < {LARGE}"}, [1, 2]), ({"where": "id<=-7"}, [2]),
        ({"where": ["id > 0", 'name != "Ann"']}, [0]), ({"where": 'name == "Zoë"'}, [0]), ({"where": 'name contains "\\"hi"'}, [2]),
        ({"where": 'not (id < 0 or name == "Ann")'}, [0]), ({"where": 'id < 0 or id > 0 and name == "Ann"'}, [1, 2]),
        ({"key_where": "id == -7"}, [0]), ({"key_where": "id > 0", "where": "id > 0"}, [1]),
        ({"key": middle_key(kind)}, [1]), ({"key": "Ann"}, []), ({"text": str(LARGE), "in_": "value"}, [0]),
        ({"text": "Zoë"}, [0, 2]), ({"text": "ZOË", "ignore_case": "true", "in_": "key"}, [2]),
        ({"regex": '"name": ?"A.n"'}, [1]), ({"where": "id > 0", "order": "newest", "limit": 1}, [1, 0])]
    assert [(query, found(cluster, name, **query)) for query, _ in cases] == cases


@pytest.mark.parametrize("kind", ["json", *SCHEMAS])
def test_the_command_decodes_and_finds_records(cluster, kind):
    name, _ = orders_topic(cluster, kind)
    expected = [standard_json(kind, order) for order in ORDERS]
    for options, order in [(["--where", "id > 0", "--where", 'name != "Ann"'], 0), (["--key", middle_key(kind), "--decode"], 1)]:
        assert list(map(json.loads, consumed(cluster, name, *options))) == [expected[order]]
    lines = consumed(cluster, name, "--decode", "--property", "print.key=true")
    assert [tuple(map(json.loads, line.split("\t"))) for line in lines] == list(zip(expected[::-1], expected))


def test_decimals_and_dates_are_shown_and_compared_as_what_they_are(cluster):
    name = topic(cluster)
    schema = avro_record({"name": "total", "type": {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2}},
                         {"name": "due", "type": ["null", {"type": "int", "logicalType": "date"}]})
    rows = [["5.00", "2027-01-04"], ["125.94", "2027-01-05"], ["250.00", "2027-02-01"]]
    invoices = [{"total": Decimal(total), "due": date.fromisoformat(due)} for total, due in rows]
    produce(cluster.client, name, serializers(cluster, "avro", name, schema=schema).encode(*invoices))
    cases = [("total < 100", [0]), ("total == 125.94", [1]), ('due > "2027-01-04"', [1, 2]), ("due == 20822", [0])]
    assert [(where, found(cluster, name, where=where)) for where, _ in cases] == cases
    assert found(cluster, name, text="125.94", style="readable") == [1]
    assert decoded(cluster, name)[0]["data"] == {"total": "\x01\xf4", "due": {"int": 20822}}
    readable = '{"total":5.00,"due":"2027-01-04"}'
    assert decoded(cluster, name, style="readable", decode="text")[0]["data"] == readable
    assert consumed(cluster, name, "--readable", "--where", "total < 100") == [readable]
    assert [each["columns"] for each in get(cluster, "records", topic=name, column=["total", "due"], truncate=1)["records"]] == rows
    assert consumed(cluster, name, "--column", "total", "--column", "due.int") == ["\t".join(row) for row in rows]


def test_a_path_that_no_version_has_is_refused_with_the_nearest_path(cluster):
    name, _ = orders_topic(cluster, "avro")
    serializers(cluster, "avro", name, schema=avro_record(FIELDS[0])).encode({"id": 1})
    assert found(cluster, name, where='name == "Ann"') == [1]
    problem = "no schema of the topic has the field nam; the nearest is name"
    for field, text in [("where", "id == 1 or nam == 1"), ("key_where", "nam == 1"), ("column", "nam")]:
        answer = call(cluster, "GET", "/apus/v1/records", topic=name, **{field: text})
        assert (refusal(answer), problem in answer[1]["message"]) == ((400, field), True)
        options = ["--topic", name, "--from-beginning", "-e", "--" + field.replace("_", "-"), text]
        assert problem in apus_tool(cluster, "consume", *options, code=2)


@pytest.mark.parametrize("has_schema", [False, True])
def test_a_path_is_found_in_plain_json_and_in_the_schema_of_another_subject(cluster, has_schema):
    name, _ = orders_topic(cluster, "avro")
    other = serializers(cluster, "avro", topic(cluster), schema=avro_record({"name": "refund", "type": "int"}))
    produce(cluster.client, name, other.encode({"refund": 5}) if has_schema else ['{"refund":5}'])
    assert [found(cluster, name, where=where) for where in ("refund != 1", "refund == 1")] == [[3], []]
    assert consumed(cluster, name, "--where", "refund == 5") == ['{"refund":5}']


def test_a_path_that_only_a_later_page_has_gets_a_warning_and_is_found(cluster):
    name, _ = orders_topic(cluster, "avro")
    produce(cluster.client, name, ['{"names":5}'])
    first, *later = pages(cluster, name, column="names", limit=1)
    warning = "So far, no schema of the topic has the field names; the nearest is name"
    assert first["warning"] == warning
    assert [record["columns"] for page in later for record in page["records"]] == [[None], [None], ["5"]]
    assert get(cluster, "records", topic=name, where="names == 5", until_offset=3, wait_ms=1)["warning"] == warning


def test_a_column_shows_a_field_of_a_date_or_a_decimal(cluster):
    dated = 'syntax = "proto3"; import "google/type/date.proto"; message Sale { google.type.Date day = 1; google.type.Date due = 2; }'
    decimal = avro_record({"name": "scale", "type": "int"}, {"name": "value", "type": "bytes"},
                          name="io.debezium.data.VariableScaleDecimal")
    priced = avro_record({"name": "total", "type": ["null", json.loads(decimal)]})
    for kind, schema, data, cells in [
            ("AVRO", priced, {"total": 125.94}, {"total": "125.94", "total.scale": "2"}),
            ("PROTOBUF", dated, {"day": {"year": 2027, "month": 1, "day": 4}},
             {"day": "2027-01-04", "day.year": "2027", "due.year": None})]:
        name = topic(cluster)
        post(cluster, name, {"value": {"type": kind, "schema": schema, "data": data}})
        [record] = get(cluster, "records", topic=name, column=list(cells))["records"]
        assert record["columns"] == list(cells.values())


def test_records_of_the_json_converter_are_read_with_their_own_schemas(cluster):
    def change(scale):
        total = {"type": "bytes", "name": "org.apache.kafka.connect.data.Decimal", "parameters": {"scale": scale}, "field": "total"}
        schema = {"type": "struct", "fields": [{"type": "struct", "fields": [total], "field": "after"}], "name": "Change"}
        return json.dumps({"schema": schema, "payload": {"after": {"total": "MTI="}}}, separators=(",", ":"))

    name, values, large = topic(cluster), [change("3"), change("2"), change("2")[:-1]], "payload.after.total > 100"
    readable = '{"payload":{"after":{"total":125.94}}}'
    produce(cluster.client, name, [{"key": value, "value": value} for value in values])
    for query in ({"where": large}, {"key_where": large}, {"text": "125.94", "style": "readable"}):
        assert found(cluster, name, **query) == [1]
    assert decoded(cluster, name) == [None] * 3
    assert decoded(cluster, name, style="readable", decode="text", truncate=50)[1:] == [{"data": readable}, None]
    assert decoded(cluster, name, style="readable", decode="text", value_as="json")[1] == {"data": values[1]}
    records = get(cluster, "records", topic=name, column=["payload.after.total", "schema.name"])["records"]
    assert [record["columns"] for record in records] == [["12.594", "Change"], ["125.94", "Change"], [None, None]]
    assert consumed(cluster, name, "--where", large) == [values[1]]
    assert consumed(cluster, name, "--where", large, "--readable") == [readable]


def test_avro_is_produced_from_values_as_people_write_them(cluster):
    name = topic(cluster)
    types = {"total": {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2},
             "day": {"type": "int", "logicalType": "date"}, "at": {"type": "long", "logicalType": "timestamp-millis"}}
    schema = avro_record(*({"name": field, "type": kind} for field, kind in types.items()))
    sale = {"total": 125.94, "day": "2027-01-04", "at": "2027-01-04T10:30:00.001Z"}
    sales = [sale, sale | {"total": 125.945}, sale | {"at": "2027-01-04T10:30:00"}]
    results = post(cluster, name, *({"value": {"type": "AVRO", "schema": schema, "data": data}} for data in sales))
    assert [result["error_code"] == 200 for result in results] == [True, False, False]
    assert [each["data"] for each in decoded(cluster, name, style="readable")] == [sale]


def test_data_without_a_schema_is_read_as_the_given_type(cluster):
    name, identifier = topic(cluster), uuid.uuid4()
    produce(cluster.client, name, [{"key": struct.pack(">q", 42), "value": identifier.bytes},
                                   {"key": struct.pack(">i", -7), "value": str(identifier)}, {"key": "odd", "value": b"\xff"}])
    assert [each.get("data") for each in decoded(cluster, name, "key", key_as="integer")] == [42, -7, None]
    assert [each.get("data") for each in decoded(cluster, name, value_as="uuid")] == [str(identifier)] * 2 + [None]
    assert [decoded(cluster, name, value_as=kind)[2] for kind in ("hex", "text")] == [{"data": "ff"}, {"data": "\ufffd"}]
    for query in ({"key": "-7"}, {"key_where": ". < 0"}, {"text": "-7", "in_": "key"}):
        assert found(cluster, name, key_as="integer", **query) == [1]
    options = ["--key-as", "integer", "--value-as", "uuid", "--key", "42", "--property", "print.key=true"]
    assert consumed(cluster, name, *options) == [f"42\t{identifier}"]


def test_the_command_escapes_what_a_terminal_would_obey(cluster):
    name, order = topic(cluster), {"id": 1, "name": "é\u009b\u202e"}
    produce(cluster.client, name, [*serializers(cluster, "avro", name).encode(order), json.dumps(order, ensure_ascii=False)])
    for options in (["--decode"], ["--column", "name"], ["--value-as", "text"]):
        assert [r"é\u009b\u202e" in line for line in consumed(cluster, name, *options)] == [True, True]


def test_a_malformed_condition_is_an_invalid_argument_of_the_command(cluster):
    assert "--where" in apus_tool(cluster, "consume", "--topic", "any", "--where", "id ==", code=2)


def test_a_condition_also_holds_if_the_records_are_returned_as_bytes(cluster):
    assert found(cluster, orders_topic(cluster, "avro")[0], where="id == -7", decode="none") == [2]


@pytest.mark.parametrize("kind", SCHEMAS)
def test_a_record_that_does_not_decode_fulfils_no_condition(cluster, kind):
    name = topic(cluster)
    [good] = serializers(cluster, kind, name).encode(ORDERS[0])
    produce(cluster.client, name, [good[:-1], good + b"\0", good])
    assert ["error" in each for each in decoded(cluster, name)] == [True, True, False]
    assert found(cluster, name, where=f"id == {LARGE}") == [2]


def test_a_path_passes_through_unions_arrays_and_quoted_names(cluster):
    name = topic(cluster)
    item = json.loads(avro_record({"name": "sku", "type": ["null", "string"]}, name="Item"))
    schema = avro_record({"name": "items", "type": ["null", {"type": "array", "items": item}]})
    carts = serializers(cluster, "avro", name, schema=schema).encode({"items": [{"sku": None}, {"sku": "A-7"}]}, {"items": None})
    [key] = serializers(cluster, "avro", name, part=MessageField.KEY, schema='"string"').encode("4711")
    produce(cluster.client, name, [{"key": key, "value": carts[0]}, {"key": "47110", "value": carts[1]},
                                   {"key": "4711", "value": '{"a.b": {"c": [1, 2.50]}}'}, "42", "not JSON", None])
    assert decoded(cluster, name)[0]["data"] == {"items": {"array": [{"sku": None}, {"sku": {"string": "A-7"}}]}}
    cases = [('items.sku == "A-7"', [0]), ("items == null", [1]), ('"a.b".c == 2.5', [2]), ("a.b.c == 1", []), (". >= 42", [3])]
    cases.append(('items.array.sku.string == "A-7"', [0]))
    assert [(where, found(cluster, name, where=where)) for where, _ in cases] == cases
    assert [found(cluster, name, where=where, value_as="json") for where in ('"a.b".c == 2.5', "a.b.c == 1")] == [[2], []]
    assert found(cluster, name, key="4711") == [0, 2]
    for field in ("where", "key_where"):
        for condition in ("id", "id ==", "id = 1", "== 1", 'id == "open'):
            assert refusal(call(cluster, "GET", "/apus/v1/records", topic=name, **{field: condition}))[0] == 400, condition


def test_what_does_not_decode_stays_bytes_and_a_header_can_name_the_schema(cluster):
    name = topic(cluster)
    values = serializers(cluster, "avro", name)
    [good] = values.encode(ORDERS[0])
    guid = uuid.UUID(values.registry.get_latest_version(f"{name}-value").guid).bytes
    # A small 64-bit integer begins with a zero byte, and the next four look like an id.
    plain = [struct.pack(">q", number) for number in (42, schema_id(good) << 24)]
    produce(cluster.client, name, [
        *({"key": key, "value": value} for key, value in zip(plain, [good[:-1], good + b"\0"])),
        {"value": good[5:], "headers": [("__value_schema_id", b"\1" + guid)]}, {"value": b"\0"}])
    records = get(cluster, "records", topic=name, encoding="base64")["records"]
    for record, key in zip(records, plain):
        assert base64.b64decode(record["key"]["data"]) == key
        assert [set(record[part]["decoded"]) & {"data", "error"} for part in ("key", "value")] == [{"error"}] * 2
    assert (records[2]["value"]["decoded"]["data"], records[3]["value"].get("decoded")) == (ORDERS[0], None)
    assert found(cluster, name, where='name == "Zoë"', offset=2) == [2]


def test_the_context_of_a_tenant_counts_for_an_operator_only_if_the_tenant_writes_the_topic(cluster):
    name = topic(cluster)
    known = register(cluster, f"{name}-unrelated-value", '"long"')
    subject, body = f":.{name}:{name}-value", {"schema": avro_record({"name": "refunded", "type": "int"})}
    allow(cluster, ResourceType.TOPIC, subject.removesuffix("-value"), AclOperation.WRITE)
    register_as(cluster, subject, body["schema"], known, "alice")
    produce(cluster.client, name, [struct.pack(">bib", 0, known, 100)])

    def uses():
        answers = [decoded(cluster, name), call(cluster, "GET", f"/schemas/ids/{known}", subject=f"{name}-value"),
                   call(cluster, "GET", f"/subjects/{name}-value/versions/1"), call(cluster, "POST", f"/subjects/{name}-value", body)]
        return ["refunded" in json.dumps(answer) for answer in answers]

    assert uses() == [False] * 4
    # The tenant may have had Write when the record was produced.
    assert "means different schemas" in decoded(cluster, name)[0]["error"]
    allow(cluster, ResourceType.TOPIC, name, AclOperation.WRITE)
    wait_until(lambda: all(uses()), 20, "the subject of the topic's writer counts")


def test_the_context_of_a_tenant_makes_an_id_valid_only_if_the_tenant_writes_the_topic(cluster):
    name = topic(cluster, config={"confluent.value.schema.validation": "true"})
    versions, body = f"/subjects/:.{name}:{name}-value/versions", {"schema": '"int"'}
    allow(cluster, ResourceType.TOPIC, f":.{name}:{name}", AclOperation.WRITE)
    wait_until(lambda: call(cluster, "POST", versions, body, "alice")[0] == 200, 20, "the ACL applies")
    frame = struct.pack(">bib", 0, call(cluster, "GET", f"{versions}/1")[1]["id"], 100)
    record = {"value": {"type": "BINARY", "data": base64.b64encode(frame).decode()}}
    assert post(cluster, name, record)[0]["error_code"] != 200
    allow(cluster, ResourceType.TOPIC, name, AclOperation.WRITE)
    wait_until(lambda: post(cluster, name, record)[0]["error_code"] == 200, 20, "the subject of the topic's writer counts")


def test_a_schema_that_the_user_may_not_read_neither_decodes_nor_matches(cluster):
    name, owner = topic(cluster), topic(cluster)
    schema = avro_record({"name": "salary", "type": "long"})
    [value] = serializers(cluster, "avro", owner, schema=schema).encode({"salary": 7})
    produce(cluster.client, name, [value])
    allow(cluster, ResourceType.TOPIC, name, AclOperation.READ)
    allow(cluster, ResourceType.TOPIC, name, AclOperation.WRITE)
    for node in range(3):
        wait_until(lambda node=node: call(cluster, "GET", "/apus/v1/records", user="alice", node=node, topic=name)[0] == 200,
                   20, "the ACL applies")
    assert [list(each) for each in decoded(cluster, name, user="alice")] == [["error"]]
    assert found(cluster, name, user="alice", where="salary == 7") == found(cluster, name, user="alice", text="salary") == []
    for choice in ({"schema_id": schema_id(value)}, {"subject": f"{owner}-value"}):
        answer = call(cluster, "POST", records_path(cluster, name), {"value": choice | {"data": {}}}, "alice")
        assert (answer[1]["error_code"] != 200, "salary" in json.dumps(answer)) == (True, False)
    options = ["consume", "--topic", name, "--from-beginning", "--exit-at-end", "--decode"]
    assert "salary" not in apus_tool(cluster, *options, user="alice")
    allow(cluster, ResourceType.TOPIC, owner, AclOperation.DESCRIBE)
    wait_until(lambda: found(cluster, name, user="alice", where="salary == 7"), 20, "the record is decoded")


@pytest.mark.parametrize("kind", SCHEMAS)
def test_json_is_produced_with_a_schema_that_is_named_in_any_way(cluster, kind):
    name, other, data = topic(cluster), topic(cluster), standard_json(kind, ORDERS[0])
    [first] = post(cluster, name, {"value": {"type": kind.upper(), "schema": SCHEMAS[kind], "data": data}})
    values = serializers(cluster, kind, name)
    known = values.registry.get_latest_version(f"{name}-value").schema_id
    assert (first["error_code"], first["value"]["type"], first["value"]["schema_id"]) == (200, kind.upper(), known)
    choices = [{"type": kind.upper()}, {"schema_id": known}, {"schema_version": 1}]
    results = post(cluster, name, *({"value": choice | {"data": data}} for choice in choices))
    results += post(cluster, other, {"value": {"subject": f"{name}-value", "data": data}})
    assert [result["error_code"] for result in results] == [200] * 4
    messages = read_to_end(cluster.client, name)[0] + read_to_end(cluster.client, other)[0]
    assert [(schema_id(each.value()), values.decode(each.value())) for each in messages] == [(known, ORDERS[0])] * 5


def test_json_that_does_not_fit_its_schema_fails_alone_and_says_why(cluster):
    name = topic(cluster)
    good = {"type": "AVRO", "schema": SCHEMAS["avro"], "data": ORDERS[0]}
    cases = [
        (good, None), (good | {"data": {"id": 2 ** 63, "name": ""}}, "id"), (good | {"data": {"id": 1}}, "name"),
        (good | {"schema": avro_record(*FIELDS, {"name": "more", "type": "int"})}, "more"), (good | {"schema": "{"}, "schema"),
        (good | {"message": "Order"}, "message"), ({"schema_id": 999_999, "data": {}}, "999999"),
        ({"subject": "none", "data": {}}, "none"), ({"type": "JSONSCHEMA", "data": {}}, "AVRO"), (good, None)]
    results = post(cluster, name, *({"value": value} for value, _ in cases))
    for result, (_, word) in zip(results, cases, strict=True):
        assert word in result["message"] if word else result["error_code"] == 200, result
    assert found(cluster, name) == [0, 1]


def test_a_protobuf_message_is_chosen_by_its_name(cluster):
    name = topic(cluster)
    schema = SCHEMAS["protobuf"] + "message Cart { message Line { string item_sku = 1; } }"
    value = {"type": "PROTOBUF", "schema": schema, "message": "shop.Cart.Line", "data": {"itemSku": "A"}}
    results = post(cluster, name, {"value": value}, {"value": value | {"message": "shop.None"}})
    assert [result["error_code"] for result in results] == [200, 400]
    # The path of the message is [1, 0], after its length, as zigzag integers.
    assert read_to_end(cluster.client, name)[0][0].value()[5:] == b"\4\2\0" + b"\x0a\1A"
    assert [(each["message"], each["data"]) for each in decoded(cluster, name, where='itemSku == "A"')] == [
        ("shop.Cart.Line", {"itemSku": "A"})]


def test_a_condition_finds_tombstones_and_null_keys(cluster):
    name = topic(cluster)
    produce(cluster.client, name, [{"key": "k", "value": None}, "{}"])
    queries = [{"where": ". == null"}, {"key_where": ". == null"}, {"where": "not a == 1"}]
    assert [found(cluster, name, **query) for query in queries] == [[0], [1], [1]]


@pytest.mark.parametrize("in_context", [False, True])
def test_data_without_a_type_gets_the_schema_of_the_topic_unless_it_is_encoded(cluster, in_context):
    name = topic(cluster)
    bare = {"key": {"data": "a2V5"}, "value": {"data": "user1234"}}
    post(cluster, name, bare)
    known = register(cluster, f":.{name}:{name}-value" if in_context else f"{name}-value", '"string"')
    plain, framed = base64.b64decode("user1234"), struct.pack(">bi", 0, known) + b"\x10user1234"
    header = {"name": "__value_schema_id", "value": base64.b64encode(framed[:5]).decode()}
    cases = [({}, framed), ({"value": {"data": "*"}}, framed[:5] + b"\2*"), ({"headers": [header]}, plain),
             ({"value": {"data": base64.b64encode(framed).decode()}}, framed),
             ({"value": {"type": "AVRO", "data": "user1234"}}, framed), ({"value": {"type": "BINARY", "data": "user1234"}}, plain)]
    post(cluster, name, *(bare | change for change, _ in cases))
    call(cluster, "POST", records_path(cluster, name) + ":batch", {"entries": [bare | {"id": "a"}]})
    assert [(each.key(), each.value()) for each in read_to_end(cluster.client, name)[0]] == [
        (b"key", value) for value in (plain, *(value for _, value in cases), framed)]


@pytest.mark.parametrize("kind", SCHEMAS)
def test_base64_without_a_type_stays_binary_if_the_schema_refuses_it(cluster, kind):
    name = topic(cluster)
    serializers(cluster, kind, name).encode(ORDERS[0])
    parts = [{"data": "a2V5"}, {"data": "*"}, {"data": "a2V5", "subject": f"{name}-value"}]
    receipts = post(cluster, name, *({"value": part} for part in parts))
    assert [each["error_code"] == 200 for each in receipts] == [True, False, False]
    assert [each.value() for each in read_to_end(cluster.client, name)[0]] == [b"key"]


def test_a_decimal_in_quotes_is_refused_with_both_meanings(cluster):
    name = topic(cluster)
    register(cluster, f"{name}-value", json.dumps({"type": "bytes", "logicalType": "decimal", "precision": 18, "scale": 2}))
    # The second one is valid Base64 too.
    results = post(cluster, name, *({"value": {"data": data}} for data in ("125.94", "1259", 125.94)))
    assert [result["error_code"] for result in results] == [422, 422, 200]
    assert "stored bytes of 540917103475.72" in results[0]["message"]
    assert [each["data"] for each in decoded(cluster, name, style="readable")] == [125.94]


def test_two_contexts_of_a_topic_get_different_ids(cluster):
    name = topic(cluster)
    ids = [register(cluster, f":.{field}{name}:{name}-value", avro_record({"name": field, "type": "long"}))
           for field in ("paid", "refunded")]
    produce(cluster.client, name, [struct.pack(">bib", 0, known, 14) for known in ids])
    assert [each["data"] for each in decoded(cluster, name)] == [{"paid": 7}, {"refunded": 7}]


def test_a_subject_with_topic_and_record_chooses_the_context_and_a_second_context_is_refused(cluster):
    name = topic(cluster)
    known = register(cluster, f"{name}-unrelated-value", '"long"')
    register_as(cluster, f":.a{name}:{name}-shop.Order", avro_record({"name": "quantity", "type": "long"}), known)
    produce(cluster.client, name, [struct.pack(">bib", 0, known, 14)] * 2)
    wait_until(lambda: [each.get("data") for each in decoded(cluster, name)] == [{"quantity": 7}] * 2, 20, "the broker knows the context")
    assert consumed(cluster, name, "--where", "quantity == 7") == ['{"quantity":7}'] * 2
    register_as(cluster, f":.b{name}:{name}-shop.Order", avro_record({"name": "price", "type": "long"}), known)
    for node in range(3):
        wait_until(lambda node=node: "data" not in decoded(cluster, name, node=node)[0], 20, "each broker knows the second context")
    assert "'.b" in decoded(cluster, name)[0]["error"]
    page = get(cluster, "records", topic=name, where="quantity == 7")
    assert (page["records"], page["incomplete"], "'.b" in page["warning"]) == ([], True, True)
    assert post(cluster, name, {"value": {"schema_id": known, "data": {"quantity": 7}}})[0]["error_code"] == 409
    shell = Shell(cluster.program, "-b", cluster.plain, "--command-config", cluster.client_file("admin"))
    for options in ["--decode"], ["--where", "quantity == 7"]:
        result = shell.run(f"consume --topic {name} --from-beginning --exit-at-end", *options)
        assert "quantity" not in result.stdout and "offset 0 is not decoded" in result.stderr and "'.b" in result.stderr


def test_an_ambiguous_id_is_refused_unless_the_subject_of_the_request_has_it(apus, request):
    with started(SecuredCluster, apus, request, "SASL_PLAINTEXT", [AUTHORIZER, "super.users=User:admin", REGISTRY]) as own:
        def statuses():
            return [call(own, "GET", "/schemas/ids/1", subject=f"{name}-value")[0] for name in names]

        names = [topic(own, name=name) for name in ("clear", "former", "moved", "twice", "default")]
        register(own, "default-value", '"long"')
        for name in "clear", "moved", "twice", "default":
            register_as(own, f":.a:{name}-value", '"int"', 1)
        register_as(own, ":.b:twice-value", '"string"', 1)
        for name in "former", "moved":
            allow(own, ResourceType.TOPIC, f":.c:{name}", AclOperation.WRITE)
            register_as(own, f":.c:{name}-value", '"bytes"', 1, "alice")
        wait_until(lambda: statuses() == [200, 409, 409, 409, 200], 20, "the broker knows all subjects")
        assert call(own, "GET", "/contexts/.b/schemas/ids/1", subject="twice-value")[1]["schema"] == '"string"'
        # The creator of a subject of RecordNameStrategy may have had Write too, and so may the creator of a subject that
        # contradicts the one in the default context.
        register_as(own, "both-value", '"long"', 1)
        for name, subject in ("unnamed", ":.c:shop.Order"), ("both", ":.c:both-value"):
            topic(own, name=name)
            produce(own.client, name, [struct.pack(">bib", 0, 1, 100)])
            allow(own, ResourceType.TOPIC, subject.removesuffix("-value"), AclOperation.WRITE)
            register_as(own, subject, '"bytes"', 1, "alice")
            assert decoded(own, name)[0]["data"] == 50
            allow(own, ResourceType.TOPIC, name, AclOperation.DESCRIBE)
            wait_until(lambda name=name: "data" not in decoded(own, name)[0], 20, "the read refuses the id")


def test_message_indexes_that_a_map_may_have_shifted_are_refused(cluster):
    name = topic(cluster)
    schema = 'syntax = "proto3"; message A { map<string, string> m = 1; message Paid { int32 paid = 1; } message Refund {} }'
    post(cluster, name, *({"value": {"type": "PROTOBUF", "schema": schema, "message": message, "data": {}}}
                          for message in ("A", "A.Paid", "A.Refund")))
    assert ["data" in each for each in decoded(cluster, name)] == [True, True, False]
    assert "Paid" in get(cluster, "records", topic=name, where="paid == 5")["warning"]
