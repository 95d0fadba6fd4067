"""A browser walks through the console's pages for schemas, and finds, exports and edits decoded records."""

import base64
import datetime
import decimal
import json
import pathlib
import uuid

import pytest
from browser import Console, chromium, expect
from cluster import wait_until
from confluent_kafka import TopicPartition
from confluent_kafka.admin import AclOperation, AdminClient, ResourceType
from order_schemas import FIELDS, LARGE, REGISTRY, SCHEMAS, Serializers, avro_record
from proxy import browser_configs, url_of
from records import produce, read_to_end
from records_api import MANAGEMENT, allow, call, register, started, topic
from secured import AUTHORIZER, SECRETS, SecuredCluster

pytestmark = pytest.mark.http

MARKUP = '<img src=x onerror="alert(1)">'
NOTE = {"name": "note", "type": "string"}
WITH_NOTE = avro_record(*FIELDS, NOTE | {"default": MARKUP})
ORDERS = [{"id": LARGE, "name": MARKUP}, *({"id": number, "name": "Zoë"} for number in range(1, 60))]
SALES = [{"total": decimal.Decimal(total), "day": datetime.date(2027, 1, 4), "email": email}
         for total, email in [("5.00", "ann@example.com"), ("125.94", None), ("250.00", "bob@example.com")]]


@pytest.fixture(scope="module")
def cluster(apus, request):
    configs = [AUTHORIZER, "super.users=User:admin", REGISTRY, *browser_configs()]
    with started(SecuredCluster, apus, request, "SASL_PLAINTEXT", configs) as cluster:
        cluster.url = url_of(cluster.port + MANAGEMENT)
        yield cluster


@pytest.fixture(scope="module")
def browser():
    with chromium() as browser:
        yield browser


@pytest.fixture
def console(browser, cluster, request):
    """A tab. An indirect parameter has the user and the options of its window."""
    user, options = getattr(request, "param", ("admin", {}))
    console = Console(browser, cluster.url, timezone_id="UTC", **options)
    console.log_in(user, SECRETS[user])
    yield console
    console.context.close()
    # The cluster has no inspection.
    console.forgive("404.*/findings")
    console.check_log()


def orders_topic(cluster, kind):
    """`ORDERS`, a second apart from the start of 1970."""
    name = topic(cluster)
    produce(cluster.client, name, [{"key": f"order-{index}", "value": value, "timestamp": 1 + index * 1000}
                                   for index, value in enumerate(Serializers(cluster.url, kind, name).encode(*ORDERS))])
    return name


def sale_schema(logical="decimal"):
    return avro_record(
        {"name": "total", "type": {"type": "bytes", "logicalType": logical, "precision": 9, "scale": 2}, "doc": MARKUP},
        {"name": "day", "type": {"type": "int", "logicalType": "date"}},
        {"name": "email", "type": ["null", "string"], "default": None}, name="Sale")


def sales_topic(cluster):
    name = topic(cluster)
    produce(cluster.client, name, Serializers(cluster.url, "avro", name, schema=sale_schema()).encode(*SALES))
    return name


def test_a_subject_from_its_first_version_to_its_deletion(cluster, console):
    console.open("schemas")
    console.click("Register schema")
    console.complete("version 1", preview="or the subject is new", subject="life-value", schema=SCHEMAS["avro"])
    expect(console.main.locator("h1")).to_have_text("life-value")
    console.click("New version")
    assert json.loads(console.dialog.locator("[name=schema]").input_value()) == json.loads(SCHEMAS["avro"])
    console.complete("Invalid schema", schema="{")
    console.fill({"schema": avro_record(*FIELDS, NOTE)})
    console.submit()
    expect(console.dialog.locator(".notice.bad")).to_contain_text("note")
    console.complete("version 2", preview="is compatible.", schema=WITH_NOTE)
    console.sees("Changes since version 1")
    expect(console.main.locator("ins", has_text="onerror")).to_be_visible()
    expect(console.main.locator("del, img")).to_have_count(0)

    console.choose("Set compatibility")
    console.complete("is set", compatibility="NONE")
    assert call(cluster, "GET", "/config/life-value") == (200, {"compatibilityLevel": "NONE"})
    console.click("New version")
    console.complete("version 3", preview="is compatible", schema=avro_record(FIELDS[0] | {"type": "boolean"}))
    expect(console.main.locator("ins")).to_contain_text(["boolean"])
    console.main.get_by_role("link", name="Since 1").click()
    console.sees("Changes since version 1")
    expect(console.main.locator("del", has_text="onerror")).to_have_count(0)

    console.choose("Delete version 3")
    console.complete("is deleted")
    assert call(cluster, "GET", "/subjects/life-value/versions") == (200, [1, 2])
    console.open("subject", name="life-value")
    console.choose("Delete subject")
    console.complete("is deleted")
    console.open("schemas", deleted="true", search="life")
    expect(console.row("life-value")).to_contain_text("Deleted")
    console.main.get_by_role("link", name="life-value").click()
    console.choose("Delete subject permanently")
    expect(console.dialog.locator("[type=submit]")).to_have_text("Delete permanently")
    console.complete("is deleted", confirm="life-value")
    console.open("subject", name="life-value")
    console.sees("Not found")
    console.forgive("404|422")


@pytest.mark.parametrize("subject", ["a/b.proto", "..", "%2F", "订单 &?#+", MARKUP, ":.team:x"])
def test_subjects_with_odd_names_are_registered_opened_and_deleted(cluster, console, subject):
    console.open("schemas")
    console.click("Register schema")
    console.complete("version 1", preview="is compatible", subject=subject, schema=SCHEMAS["avro"])
    console.open("schemas")
    console.main.get_by_role("link", name=subject, exact=True).click()
    expect(console.main.locator("h1")).to_have_text(subject)
    console.choose("Set compatibility")
    console.complete("is set", compatibility="FULL")
    console.sees("CompatibilityFull")
    console.choose("Delete subject")
    console.complete("is deleted")
    assert subject not in call(cluster, "GET", "/subjects", subjectPrefix=":*:")[1]


def test_a_subject_has_its_summary_behind_a_thousand_that_contain_its_name(cluster, console):
    register(cluster, "popular", SCHEMAS["avro"])

    def behind_others(route):
        page = route.fetch(url=route.request.url.replace("offset=1000", "offset=0")).json()
        if "offset=1000" not in route.request.url:
            page["data"] = [page["data"][0] | {"subject": f"{number}-popular"} for number in range(1000)]
        route.fulfill(json=page)

    console.page.route(lambda url: "/apus/v1/subjects?" in url, behind_others)
    console.open("subject", name="popular")
    console.sees("CompatibilityBackward")


def test_a_reference_leads_to_its_subject(cluster, console):
    register(cluster, "shop/order.avsc", SCHEMAS["avro"])
    console.open("schemas")
    console.click("Register schema")
    console.complete("version 1", preview="is compatible", subject="carts-value", references="Order = shop/order.avsc ",
                     schema=avro_record({"name": "order", "type": "Order"}, name="Cart"))
    console.main.get_by_role("link", name="Order", exact=True).click()
    expect(console.main.locator("h1")).to_have_text("shop/order.avsc")
    console.choose("Delete subject")
    console.complete("refer")
    console.forgive("422")


@pytest.mark.parametrize("console", [("alice", {})], indirect=True, ids=["alice"])
def test_a_reader_sees_the_subjects_of_its_topics_and_is_offered_no_change(cluster, console):
    for subject in ("shown-value", "hidden-value"):
        register(cluster, subject, SCHEMAS["avro"], WITH_NOTE)
    allow(cluster, ResourceType.TOPIC, "shown", AclOperation.READ)
    wait_until(lambda: call(cluster, "GET", "/subjects", user="alice")[1], 20, "the ACL applies")
    console.open("schemas")
    expect(console.main.locator("tbody a")).to_have_text(["shown-value"])
    console.open("subject", name="shown-value")
    console.sees("Changes since version 1")
    expect(console.main.locator(".button, .menu")).to_have_count(0)
    console.open("subject", name="hidden-value")
    console.sees("Access denied")
    console.forgive("403")


def test_decoded_records_are_filtered_and_all_matches_are_exported(cluster, console):
    name = orders_topic(cluster, "avro")
    rows, form = console.main.locator("tbody tr"), console.main.locator("form")
    console.open("topic", name=name, search="id == 7")
    console.click("Search as a field")
    expect(rows).to_contain_text(['Avro {"id":7,"name":"Zoë"}'])
    expect(form.locator("[name=match]")).to_have_value("field")
    for values, keys in [({"search": f"id == {LARGE}"}, [0]), ({"search": "order-1", "match": "key"}, [1]),
                         ({"search": "zoë", "match": "", "until": "1970-01-01T00:00:03"}, [2, 1])]:
        form.get_by_text("Options").click()
        console.fill(values, form)
        console.click("Search")
        expect(rows.locator(".clipped")).to_have_text([f"order-{key}" for key in keys])
    console.open("topic", name=name, search="id ==", match="field")
    console.sees("The search is not valid")
    console.forgive("400")

    console.open("topic", name=name, search="id > 2", match="field")
    expect(rows).to_have_count(50)
    with console.page.expect_download() as file:
        console.click("Export all")
    lines = pathlib.Path(file.value.path()).read_text().splitlines()
    assert [json.loads(line)["value"]["decoded"]["data"] for line in lines] == [each for each in ORDERS[::-1] if each["id"] > 2]


@pytest.mark.parametrize("kind", SCHEMAS)
def test_a_record_is_edited_and_sent_to_another_topic_with_all_its_digits(cluster, console, kind):
    name, other = orders_topic(cluster, kind), topic(cluster)
    console.open("topic", name=name, search="order-0", match="key")
    console.row(str(LARGE)).click()
    for text in ("with schema", str(LARGE), json.dumps(MARKUP)):
        expect(console.dialog).to_contain_text(text)
    expect(console.page.locator("main img, dialog img")).to_have_count(0)
    console.dialog.get_by_role("button", name="Edit and send").click()
    edited = console.dialog.locator("[name=value]").input_value().replace(json.dumps(MARKUP), '"edited"')
    for value in (edited[:-1], '{}, "schema_id": 1', ""):
        console.fill({"value": value})
        assert console.dialog.locator("[name=value]").evaluate("field => field.validationMessage") == "This is not JSON."
    console.complete("id", topic=other, value='{"id": true, "name": ""}')
    console.forgive("400|422")
    console.complete("Wrote offset 0", value=edited)
    [message] = read_to_end(cluster.client, other)[0]
    assert (message.key(), Serializers(cluster.url, kind, name).decode(message.value())) == (
        b"order-0", {"id": LARGE, "name": "edited"})


def test_a_record_is_shown_readably_but_saved_in_its_standard_form(cluster, console):
    name = sales_topic(cluster)
    console.open("topic", name=name, search="total < 100", match="field")
    expect(console.main.locator("td.wide")).to_have_text(['Avro {"total":5.00,"day":"2027-01-04","email":"ann@example.com"}'])
    with console.page.expect_download() as file:
        console.click("Download these records")
    saved = json.loads(pathlib.Path(file.value.path()).read_text())
    assert json.loads(saved["value"]["decoded"]["data"]) == {"total": "\x01\xf4", "day": 20822, "email": {"string": "ann@example.com"}}
    console.row("ann@").click()
    expect(console.dialog).to_contain_text('"total": 5.00')


def test_an_edit_has_readable_values_and_keeps_the_branches_of_unions(cluster, console):
    def record(name, **types):
        return {"type": "record", "name": name, "fields": [{"name": field, "type": kind} for field, kind in types.items()]}

    money = {"type": "bytes", "logicalType": "decimal", "precision": 400, "scale": 2}
    schema = record("Event", kind=[record("Paid", total=money), record("Refunded", total=money)], tip=["double", money], huge=money,
                    days=["null", {"type": "map", "values": {"type": "array", "items": {"type": "int", "logicalType": "date"}}}],
                    rate=record("io.debezium.data.VariableScaleDecimal", scale="int", value="bytes"))
    event = {"kind": {"Refunded": {"total": 125.94}}, "tip": {"bytes": 0.25}, "huge": "\x01" * 129,
             "days": {"map": {"map": ["2027-01-04"]}}, "rate": 1.125}
    name = topic(cluster)
    register(cluster, f"{name}-value", json.dumps(schema))
    console.open("topic", name=name)
    console.click("Produce")
    console.complete("Wrote offset 0", value=json.dumps(event))
    console.row("125.94").click()
    console.dialog.get_by_role("button", name="Edit and send").click()
    assert json.loads(console.dialog.locator("[name=value]").input_value()) == event
    console.complete("Wrote offset 1")
    first, last = read_to_end(cluster.client, name)[0]
    assert last.value() == first.value()


def test_a_download_shares_requests_and_keeps_the_bytes_of_a_deleted_record(cluster, console):
    name, admin = orders_topic(cluster, "avro"), AdminClient(cluster.client)
    console.open("topic", name=name, **{"from": "oldest"})
    expect(console.main.locator("tbody tr")).to_have_count(50)
    first = read_to_end(cluster.client, name)[0][0]
    for deletion in admin.delete_records([TopicPartition(name, 0, 1)]).values():
        deletion.result()
    urls = []
    console.page.on("request", lambda request: urls.append(request.url))
    with console.page.expect_download() as file:
        console.click("Download these records")
    deleted, *kept = [json.loads(line)["value"] for line in pathlib.Path(file.value.path()).read_text().splitlines()]
    assert (base64.b64decode(deleted["data"]), deleted.get("decoded")) == (first.value(), None)
    assert [json.loads(value["decoded"]["data"]) for value in kept] == ORDERS[1:50]
    assert sum("/records?" in url for url in urls) == 1


def test_an_export_searches_the_readable_form_and_saves_the_standard_form(cluster, console):
    console.open("topic", name=sales_topic(cluster), search="125.94")
    with console.page.expect_download() as file:
        console.click("Export all")
    saved = json.loads(pathlib.Path(file.value.path()).read_text())
    assert saved["value"]["decoded"]["data"] == {"total": "\x31\x32", "day": 20822, "email": None}


@pytest.mark.parametrize("incomplete_page", [0, 1], ids=["first", "last"])
def test_an_export_that_skips_records_warns_before_it_saves(cluster, console, incomplete_page):
    console.open("topic", name=sales_topic(cluster), search="125.94")
    records = [{"offset": "2"}, {"offset": "0"}]
    pages = [{"records": [record], "partitions": [], "cursor": "next", "done": record is records[-1]} for record in records]
    pages[incomplete_page] |= {"incomplete": True, "warning": "A record costs too much."}
    console.page.route(lambda url: "/records?" in url and "limit=10000" in url,
                       lambda route: route.fulfill(json=pages.pop(0)))
    console.click("Export all")
    expect(console.dialog).to_contain_text("2 records found")
    expect(console.dialog.locator(".notice.warn p")).to_have_text(["The export may lack matches.", "A record costs too much."])
    with console.page.expect_download() as file:
        console.dialog.get_by_role("button", name="Save what is found").click()
    assert [json.loads(line) for line in pathlib.Path(file.value.path()).read_text().splitlines()] == records


def test_a_search_takes_one_row_and_its_address_keeps_the_columns(cluster, console):
    name = sales_topic(cluster)
    form, cells = console.main.locator("form"), console.main.locator("td > .clipped.mono")
    console.open("topic", name=name, **{"from": "oldest"})
    assert form.bounding_box()["height"] == form.locator("[name=search]").bounding_box()["height"]
    form.get_by_text("Options").click()
    console.fill({"search": '(total < 100 or total > 200) and not day < "2027-01-01"', "columns": "total, email"}, form)
    console.click("Search")
    console.click("Search as a field")
    expected = ["5.00", "ann@example.com", "250.00", "bob@example.com"]
    expect(cells).to_have_text(expected)
    console.page.reload()
    expect(cells).to_have_text(expected)
    expect(form.locator("summary .badge")).to_have_text("1")
    console.click("Follow live")
    console.sees("Waiting for records")
    expect(form.locator("[name=columns]")).to_have_value("total, email")
    produce(cluster.client, name, [{"key": "gone", "value": None}])
    console.open("topic", name=name, columns="total")
    expect(console.row("gone")).to_contain_text("Tombstone")
    console.open("topic", name=name, columns="totl")
    console.sees("The search is not valid", "the nearest is total")
    console.forgive("400")


def test_keys_and_values_are_read_as_the_user_chooses(cluster, console):
    name, form, value = topic(cluster), console.main.locator("form"), b"sixteen letters!"
    produce(cluster.client, name, [{"key": LARGE.to_bytes(8, "big"), "value": value}])
    console.open("topic", name=name, key_as="integer", search=LARGE, match="key")
    expect(console.main.locator("td .clipped")).to_have_text(str(LARGE))
    form.get_by_text("Options").click()
    for reading, text in [("hex", value.hex()), ("text", value.decode()), ("uuid", str(uuid.UUID(bytes=value)))]:
        console.fill({"value_as": reading}, form)
        expect(console.main.locator("td.wide")).to_have_text(text)
    console.main.locator("td .link").click()
    console.dialog.get_by_role("button", name="Edit and send").click()
    console.complete("Wrote offset 1")
    assert [(one.key(), one.value()) for one in read_to_end(cluster.client, name)[0]] == [(LARGE.to_bytes(8, "big"), value)] * 2


@pytest.mark.parametrize("kind", SCHEMAS)
def test_produce_begins_with_examples_of_the_schemas_and_warns_of_plain_text(cluster, console, kind):
    name = orders_topic(cluster, kind)
    register(cluster, f"{name}-key", '"long"')
    console.open("topic", name=name)
    console.click("Produce")
    for part in ("key", "value"):
        expect(console.dialog.locator(f"[name={part}Schema]")).to_have_value(f"{name}-{part}")
    console.complete(f"Wrote offset {len(ORDERS)}")
    assert "id" in Serializers(cluster.url, kind, name).decode(read_to_end(cluster.client, name)[0][-1].value())
    console.click("Produce")
    console.complete("Wrote offset", warns="may fail on plain text", valueType="STRING")


def test_a_record_and_its_topic_lead_to_the_fields_of_the_schema(cluster, console):
    name = sales_topic(cluster)
    register(cluster, f"{name}-other-value", SCHEMAS["avro"])
    console.open("topic", name=name, tab="schemas")
    expect(console.main.locator("tbody a")).to_have_text([f"{name}-value"])
    console.open("topic", name=name)
    console.row("ann@").click()
    console.dialog.get_by_role("link", name=f"{name}-value, version 1").click()
    expect(console.main.locator("td:first-child")).to_have_text(["total", "day", "email"])
    expect(console.row("total").locator("td")).to_contain_text(["decimal", MARKUP])
    expect(console.main.locator("pre")).to_be_hidden()
    console.main.get_by_text("Schema", exact=True).click()
    expect(console.main.locator("pre")).to_be_visible()


def test_a_dropped_decimal_gets_a_warning_and_unchanged_lines_are_folded(cluster, console):
    register(cluster, "scaled-value", sale_schema())
    console.open("subject", name="scaled-value")
    console.click("New version")
    console.complete("version 2", preview="is compatible", warns="decimal", schema=sale_schema(logical="money"))
    expect(console.main.locator(".notice.warn")).to_contain_text("decimal")
    differences = console.main.get_by_label("Differences")
    expect(differences.locator("del, ins")).to_contain_text(['"logicalType": "decimal"', '"logicalType": "money"'])
    expect(differences).not_to_contain_text("email", use_inner_text=True)
    differences.locator("summary").last.click()
    expect(differences).to_contain_text("email", use_inner_text=True)


@pytest.mark.parametrize("console", [("admin", {}), ("admin", {"color_scheme": "dark"}),
                                     ("admin", {"viewport": {"width": 390, "height": 800}})],
                         indirect=True, ids=["light", "dark", "narrow"])
def test_the_pages_and_their_dialogs_are_accessible(cluster, console):
    name = orders_topic(cluster, "avro")
    register(cluster, f"{name}-value", WITH_NOTE, avro_record(FIELDS[0], NOTE | {"default": ""}))

    def check():
        console.settle()
        assert console.page.evaluate("document.documentElement.scrollWidth <= innerWidth"), console.page.url
        console.check_accessibility()

    for path, query in [("schemas", {}), ("subject", {"name": f"{name}-value"})]:
        console.open(path, **query)
        check()
    console.click("New version")
    console.fill({"schema": avro_record(FIELDS[0] | {"type": "boolean"})})
    console.submit()
    expect(console.dialog.locator(".notice.bad")).to_be_visible()
    check()
    console.open("topic", name=name, **{"from": "oldest"})
    console.main.get_by_text("Options").click()
    check()
    console.page.keyboard.press("Escape")
    console.row(str(LARGE)).click()
    check()
    console.dialog.get_by_role("button", name="Edit and send").click()
    check()
