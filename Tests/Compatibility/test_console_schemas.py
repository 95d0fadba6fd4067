"""A browser walks through the console's pages for schemas, and finds, exports and edits decoded records."""

import json
import pathlib
import urllib.parse

import pytest
from browser import Console, chromium, expect
from cluster import wait_until
from confluent_kafka.admin import AclOperation, ResourceType
from order_schemas import FIELDS, LARGE, REGISTRY, SCHEMAS, Serializers, avro_record
from proxy import browser_configs, url_of
from records import produce, read_to_end
from records_api import MANAGEMENT, allow, call, started, topic
from secured import AUTHORIZER, SECRETS, SecuredCluster

pytestmark = pytest.mark.http

MARKUP = '<img src=x onerror="alert(1)">'
NOTE = {"name": "note", "type": "string"}
WITH_NOTE = avro_record(*FIELDS, NOTE | {"default": MARKUP})
ORDERS = [{"id": LARGE, "name": MARKUP}, *({"id": number, "name": "Zoë"} for number in range(1, 60))]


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


def register(cluster, subject, *schemas):
    for schema in schemas:
        answer = call(cluster, "POST", f"/subjects/{urllib.parse.quote(subject, safe='')}/versions", {"schema": schema})
        assert answer[0] == 200, answer


def orders_topic(cluster, kind):
    """`ORDERS`, a second apart from the start of 1970."""
    name = topic(cluster)
    produce(cluster.client, name, [{"key": f"order-{index}", "value": value, "timestamp": 1 + index * 1000}
                                   for index, value in enumerate(Serializers(cluster.url, kind, name).encode(*ORDERS))])
    return name


def test_a_subject_from_its_first_version_to_its_deletion(cluster, console):
    console.open("schemas")
    console.click("Register schema")
    console.complete("version 1", preview="is compatible", subject="life-value", schema=SCHEMAS["avro"])
    expect(console.main.locator("h1")).to_have_text("life-value")
    console.click("New version")
    assert json.loads(console.dialog.locator("[name=schema]").input_value()) == json.loads(SCHEMAS["avro"])
    console.complete("Invalid schema", schema="{")
    console.fill({"schema": avro_record(*FIELDS, NOTE)})
    console.submit()
    expect(console.dialog.locator(".notice.bad")).to_contain_text("note")
    console.complete("version 2", preview="is compatible", schema=WITH_NOTE)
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
        console.fill(values, form)
        console.click("Search")
        expect(rows.locator(".clipped")).to_have_text([f"order-{key}" for key in keys])
    console.open("topic", name=name, search="id ==", match="field")
    console.sees("where")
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
    check()
    console.row(str(LARGE)).click()
    check()
    console.dialog.get_by_role("button", name="Edit and send").click()
    check()
