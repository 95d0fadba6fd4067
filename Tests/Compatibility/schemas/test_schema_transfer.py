"""`apus schemas`, and moving a registry: from another one, back to it, and through a backup."""

import contextlib
import http.server
import json
import shutil
import threading

import pytest
from cluster import wait_until
from command_line import Shell
from confluent_kafka import Consumer
from records import produce, read_to_end
from registries import avro, compact, json_schema, new_topic, referring, registry_node
from single_node import serving
from stores import Gate

pytestmark = pytest.mark.http

ONE, TWO, THREE = avro("Order"), avro("Order", a=("int", 0)), avro("Other")


@pytest.fixture
def node(apus, tmp_path):
    with registry_node(apus, tmp_path / "node") as node:
        node.registry.await_leader()
        yield node


@pytest.fixture
def other(apus, tmp_path):
    with registry_node(apus, tmp_path / "other") as node:
        node.registry.await_leader()
        yield node


def entry(kind, value, **key):
    """A record of `_schemas`."""
    return {"key": compact({"keytype": kind, **key, "magic": int(kind == "SCHEMA")}), "value": value and compact(value)}


def version(subject, number, schema_id, schema, deleted=False):
    name = {"subject": subject, "version": number}
    return entry("SCHEMA", name | {"id": schema_id, "deleted": deleted} | schema, **name)


def write(node, *entries):
    if "_schemas" not in node.admin.list_topics(timeout=60).topics:
        new_topic(node, {"cleanup.policy": "compact"}, "_schemas", replicas=1)
    produce(node.client, "_schemas", entries)


def imported(node, *options):
    """How many versions and configs an import has changed."""
    result = node.shell.json("schemas import --execute", *options)
    return result["versions"], result["configs"]


def versions(node):
    return [(one["subject"], one["version"], one["id"], one.get("deleted", False))
            for one in node.registry.get("/schemas", deleted="true")]


def test_the_commands_register_check_show_list_and_delete(node, tmp_path):
    shell, file = node.shell, tmp_path / "event.json"
    file.write_text('{"type": "object"}')
    assert "no subjects" in shell.run("schemas list").stdout
    assert shell.run("schemas register a/b-value --file -", input=ONE["schema"]).stdout == \
        "The schema is version 1 of a/b-value, with id 1.\n"
    assert shell.json("schemas check a/b-value --file -", input=TWO["schema"])["is_compatible"]
    breaking = avro("Order", amount="int")["schema"]
    assert "'a/b-valeu' does not exist" in shell.run("schemas check a/b-valeu --file -", input=breaking).stdout
    assert "amount" in shell.run("schemas check a/b-value --file -", input=breaking, code=1).stdout
    assert "Invalid schema" in shell.error("schemas check a/b-value --file -", input="{", code=1)
    assert "amount" in shell.error("schemas register a/b-value --file -", input=breaking)
    assert shell.json("schemas register a/b-value --file -", input=TWO["schema"])["version"] == 2
    assert shell.json("schemas register events --file", file)["schemaType"] == "JSON"
    for target, number in ("a/b-value:1", 1), ("a/b-value", 2):
        answer = shell.json(f"schemas register carts --file - --reference Order={target}", input=avro("Cart", o="Order")["schema"])
        assert answer["references"] == [{"name": "Order", "subject": "a/b-value", "version": number}]
    for words, schema in ("a/b-value", TWO), ("a/b-value --version 1", ONE), ("--id 2", TWO):
        assert shell.run(f"schemas show {words}").stdout == schema["schema"] + "\n"
    assert [line.split() for line in shell.run("schemas list").stdout.splitlines()[1:]] == [
        ["a/b-value", "AVRO", "2", "2", "2", "BACKWARD"], ["carts", "AVRO", "2", "2", "5", "BACKWARD"],
        ["events", "JSON", "1", "1", "3", "BACKWARD"]]
    for words, reason in [("delete a/b-value", "refer"), ("delete carts --permanent", "deleted first"), ("show none", "not found"),
                          ("show --id 99", "not found"), ("import", "does not exist"), ("export", "READONLY")]:
        assert reason in shell.error(f"schemas {words}")
    assert (shell.json("schemas delete carts --version 2"), shell.json("schemas delete carts")) == (2, [1])
    assert [len(shell.json(f"schemas list {flag}")) for flag in ("", "--deleted")] == [2, 3]
    assert shell.run("schemas delete carts --permanent").stdout == "Deleted 2 versions of carts permanently.\n"


def test_a_topic_is_imported_as_its_registry_would_load_it(node):
    spaced, cart = {"schema": '{ "name": "Order", "fields": [], "type": "record" }'}, referring(avro("Cart", o="Order"), "Order", "a")
    write(node, entry("NOOP", None), version("a", 1, 11, spaced), version("a", 3, 12, TWO), version("carts", 1, 4, cart),
          version("b", 1, 11, THREE), version("b", 2, 13, {"schema": "not a schema"}),
          entry("DELETE_SUBJECT", {"subject": "b", "version": 1}, subject="b"), version(":.eu:a", 1, 11, THREE),
          version("gone", 1, 40, THREE), {"key": '{"magic":0,"version":1,"subject":"gone","keytype":"SCHEMA"}'},
          version("cleared", 1, 14, THREE, deleted=True), entry("CLEAR_SUBJECT", {"subject": "cleared"}, subject="cleared"),
          entry("SCHEMA", None, subject="compacted", version=1), entry("DELETE_SUBJECT", {"version": 5}, subject="compacted"),
          entry("CONFIG", {"compatibilityLevel": "FULL"}, subject=None), entry("CONFIG", {"compatibilityLevel": "NONE"}, subject="a"),
          entry("CONFIG", {"compatibilityLevel": "NONE"}, subject="b"), entry("CONFIG", None, subject="b"),
          entry("MODE", {"mode": "READONLY"}), {"key": "damaged", "value": "{}"})
    preview = node.shell.run("schemas import")
    assert "6 of 6 versions and 2 of 2 configs" in preview.stdout and "offset 19" in preview.stderr
    assert "cannot use 1 version." in preview.stdout and "Version 2 of 'b', with id 13, cannot be used" in preview.stderr
    assert versions(node) == []
    assert [imported(node), imported(node)] == [(6, 2), (0, 0)]
    assert versions(node) == [("a", 1, 11, False), ("a", 3, 12, False), ("b", 1, 11, True), ("b", 2, 13, False),
                              ("carts", 1, 4, False), (":.eu:a", 1, 11, False)]
    registry = node.registry
    assert [registry.get(f"/schemas/ids/{number}")["schema"] for number in (11, 13)] == [spaced["schema"], "not a schema"]
    registry.check(("GET /config", {"compatibilityLevel": "FULL"}), ("GET /config/a", {"compatibilityLevel": "NONE"}),
                   ("GET /config/b", 40408), ("GET /mode", {"mode": "READWRITE"}), ("DELETE /subjects/a", 42206))
    assert [registry.register(*pair) for pair in [("a", ONE), ("carts", cart), ("new", avro("New"))]] == [11, 4, 41]


def test_an_import_of_several_parts_finds_references_across_them(node):
    cart = {"schema": '{"name": "Cart", "type": "record", "fields": [{"name": "o", "type": "Order"}]}'}
    write(node, version("carts", 1, 1, referring(cart, "Order", "orders")), version("orders", 1, 2000, ONE),
          *(version(f"s{number}", 1, number, avro(f"R{number}")) for number in range(2, 1100)))
    assert [imported(node), imported(node)] == [(1100, 0), (0, 0)]
    assert node.registry.register("carts", referring(cart, "Order", "orders")) == 1
    assert len(node.shell.json("schemas list")) == 1100


def test_a_repeated_import_takes_new_versions_and_soft_deletions(node):
    write(node, version("a", 1, 1, ONE))
    imported(node)
    write(node, version("a", 2, 2, TWO), version("a", 1, 1, ONE, deleted=True))
    assert imported(node) == (2, 0)
    assert versions(node) == [("a", 1, 1, True), ("a", 2, 2, False)]


def test_a_repeated_import_removes_nothing(node):
    write(node, version("a", 1, 1, ONE), version("a", 2, 2, TWO), entry("CONFIG", {"compatibilityLevel": "NONE"}, subject="a"))
    imported(node)
    write(node, version("a", 2, 2, TWO, deleted=True), entry("SCHEMA", None, subject="a", version=2), entry("CONFIG", None, subject="a"))
    imported(node)
    assert (node.registry.get("/subjects/a/versions"), node.registry.get("/config/a")) == ([1, 2], {"compatibilityLevel": "NONE"})


@pytest.mark.parametrize("differing, reason", [(version("b", 1, 1, THREE), "Id 1"), (version("a", 1, 7, THREE), "Version 1")],
                         ids=["id", "version"])
def test_nothing_is_imported_if_one_schema_differs(node, differing, reason):
    node.registry.register("a", ONE)
    write(node, version("c", 1, 5, TWO), differing, entry("CONFIG", {"compatibilityLevel": "NONE"}, subject="c"))
    assert reason in node.shell.error("schemas import --execute")
    assert versions(node) == [("a", 1, 1, False)]
    assert node.registry.get("/schemas/ids/1", fetchMaxId="true")["maxId"] == 1
    assert node.registry.code("GET", "/config/c") == 40408


def test_the_id_of_a_permanently_deleted_schema_is_not_imported_unasked(node):
    assert node.registry.register("a", ONE) == 1
    node.registry.check(("DELETE /subjects/a", [1]), ("DELETE /subjects/a?permanent=true", [1]))
    write(node, version("a", 1, 1, THREE))
    assert "--reuse-ids" in node.shell.error("schemas import --execute")
    assert versions(node) == []
    assert imported(node, "--reuse-ids") == (1, 0)


@pytest.mark.parametrize("context", ["", ":.eu:"])
def test_no_id_is_handed_out_while_the_topic_has_ids_that_were_not_imported(node, context):
    write(node, version(f"{context}a", 1, 1, ONE))
    assert node.registry.attempt(f"{context}b", THREE) == 42205
    imported(node)
    assert node.registry.register(f"{context}b", THREE) == 2


def test_no_id_is_handed_out_while_another_registry_runs(node):
    write(node, version("a", 1, 1, ONE))
    imported(node)
    with contextlib.closing(Consumer(node.client | {"group.id": "schema-registry"})) as member:
        member.subscribe(["_schemas"])
        wait_until(lambda: member.poll(0.1) or member.assignment(), 20, "the group has a member")
        status, refusal = node.registry.request("POST", "/subjects/b/versions", THREE)
        assert (status, refusal["error_code"]) == (422, 42205) and "schema-registry" in refusal["message"]
        assert node.registry.register("b", ONE) == 1
    assert node.registry.register("c", THREE) == 2
    write(node, version("d", 1, 9, avro("Late")))
    node.registry.check(("POST /subjects/a/versions", TWO, 42205), ("PUT /mode?force=true", {"mode": "READWRITE"}, 200),
                        ("POST /subjects/a/versions", TWO, 200))


def fill(registry):
    """Versions of all kinds. Id 8 is deleted permanently."""
    for subject, schema in [("a/b c", ONE), ("a/b c", TWO), ("carts", referring(avro("Cart", o="Order"), "Order", "a/b c")),
                            ("events", json_schema({"title": "订单"}) | {"metadata": {"properties": {"owner": "shop"}}}),
                            ("old", THREE), (":.eu:a", THREE), ("last", avro("Last")), ("gone", avro("Gone"))]:
        registry.register(subject.replace("/", "%2F").replace(" ", "%20"), schema)
    registry.check(("DELETE /subjects/a%2Fb%20c/versions/2", 2), ("DELETE /subjects/old", [1]), ("DELETE /subjects/gone", [1]),
                   ("DELETE /subjects/gone?permanent=true", [1]), ("PUT /config", {"compatibility": "FULL"}, 200),
                   ("PUT /config/carts", {"compatibility": "NONE", "normalize": True}, 200))


def content(node):
    return node.registry.get("/schemas", deleted="true"), node.registry.list("schemas/configs")


def test_another_registry_is_imported_through_its_api(node, other):
    fill(other.registry)
    assert [imported(node, "--from-url", f"http://127.0.0.1:{other.registry.port}/") for _ in range(2)] == [(7, 2), (0, 0)]
    assert content(node) == content(other)
    assert node.registry.register("new", avro("New")) == 9


def test_an_import_from_a_wrong_server_names_the_remedy(node):
    with Gate() as mock:
        for status, body, remedy in [(200, b"<html>", "--from-url"), (200, b"{}", "--from-url"), (404, b"", "--from-url"),
                                     (405, b"", "--from-url"), (401, b"", "--login-file"), (503, b"", "try again")]:
            mock.rule = lambda request, response=(status, body, {}): response
            told = node.shell.error(f"schemas import --from-url {mock.url}")
            assert mock.url in told and remedy in told


def test_another_registry_is_reached_through_the_proxy_of_the_environment(node, monkeypatch):
    targets = []

    class EmptyRegistry(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            targets.append(self.path)
            self.send_response(200 if "/subjects" in self.path else 404)
            self.end_headers()
            self.wfile.write(b"[]")

    with http.server.HTTPServer(("127.0.0.1", 0), EmptyRegistry) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        # This address leads to the same server, but is not exempt as a loopback address is.
        url = f"http://0.0.0.0:{server.server_port}"
        monkeypatch.setenv("http_proxy", f"http://127.0.0.1:{server.server_port}")
        for exempt in ("other.test", "0.0.0.0"):
            monkeypatch.setenv("no_proxy", exempt)
            assert imported(node, "--from-url", url) == (0, 0)
        server.shutdown()
    paths = ["/subjects?deleted=true", "/config"]
    assert targets == [url + path for path in paths] + paths, "only a proxy gets whole URLs"


def test_the_config_of_a_context_is_imported_through_the_api(node, other):
    other.registry.check(("POST /subjects/:.eu:a/versions", ONE, 200), ("PUT /config/:.eu:", {"compatibility": "FULL"}, 200))
    imported(node, "--from-url", f"http://127.0.0.1:{other.registry.port}")
    assert node.registry.get("/config/:.eu:a", defaultToGlobal="true") == {"compatibilityLevel": "FULL"}


def exported(source, target):
    """Exports a filled registry, copies the topic and imports it. Returns the topic's records."""
    fill(source.registry)
    source.registry("PUT", "/mode", {"mode": "READONLY"})
    assert source.shell.json("schemas export") == {"versions": 7, "configs": 2}
    messages = read_to_end(source.client, "_schemas")[0]
    write(target, *({"key": message.key(), "value": message.value()} for message in messages))
    assert imported(target) == (7, 2)
    return {message.key().decode(): message.value() and json.loads(message.value()) for message in messages}


def test_an_export_can_be_imported_again(node, other):
    records = exported(node, other)
    assert content(other) == content(node)
    assert records['{"keytype":"SCHEMA","subject":"old","version":1,"magic":1}'] == \
        {"subject": "old", "version": 1, "id": 5, "deleted": True} | THREE
    assert node.shell.configs("--topic _schemas")["cleanup.policy"] == "compact"
    assert imported(node) == (0, 0)
    assert "has records" in node.shell.error("schemas export")


def test_topics_of_other_uses_are_refused(node):
    node.shell.run("topics create -t plain --partitions 3 --config cleanup.policy=compact")
    node.shell.run("topics create -t expiring --partitions 1")
    assert node.registry.code("PUT", "/mode", {"mode": "READONLY"}) == 200
    for name in ["plain", "expiring"]:
        assert "needs one partition and cleanup.policy=compact" in node.shell.error(f"schemas export -t {name}")
    assert "has no records of a schema registry" in node.shell.error("schemas import -t __apus_schemas --execute")


def test_an_export_keeps_the_id_of_a_removed_schema_from_new_ones(node, other):
    exported(node, other)
    assert other.registry.register("new", avro("New")) > 8


def test_an_older_copy_of_the_disk_repeats_no_id(apus, tmp_path):
    with registry_node(apus, tmp_path / "node") as node:
        ids = [node.registry.await_leader().register("first", ONE)]
    shutil.copytree(node.folder / "data", tmp_path / "copy")
    for field in "paid_cents", "refunded_euros":
        shutil.rmtree(node.folder / "data")
        shutil.copytree(tmp_path / "copy", node.folder / "data")
        with serving(node):
            registry = node.registry.await_leader()
            ids += [registry.register(f":.c{number}:events", avro("Event", **{field: "int"})) for number in range(20)]
    assert ids[0] == 1 and len(set(ids)) == 41


@pytest.mark.long
@pytest.mark.parametrize("restores", [1, 2])
def test_a_restored_registry_has_its_schemas_and_repeats_no_id(apus, tmp_path, restores):
    """All restores find the same backup of the registry, as if the later ones had not reached the store."""
    store, saved = tmp_path / "store", tmp_path / "saved"
    store.mkdir()

    def is_backed_up(kind, text):
        with contextlib.suppress(FileNotFoundError):
            return any(text in path.read_bytes() for path in store.glob(f"backups/{kind}/*"))

    with registry_node(apus, tmp_path / "node", [f"apus.cloud.store={store}", "apus.cloud.backup.interval.ms=100"]) as node:
        fill(node.registry.await_leader())
        node.registry.register("kept", avro("Kept"))
        before = content(node)
        wait_until(lambda: is_backed_up("schemas", b"Kept") and is_backed_up("metadata", b"__apus_schemas"), 10, "a backup")
    shutil.copytree(store / "backups" / "schemas", saved)
    with serving(node):
        lost = [node.registry.await_leader().register(subject, avro("Lost")) for subject in ("lost", ":.eu:lost", ":.us:lost")]
    for attempt in range(restores):
        shutil.rmtree(store / "backups" / "schemas")
        shutil.copytree(saved, store / "backups" / "schemas")
        shutil.rmtree(node.folder / "data")
        Shell(apus).run("cloud restore --brokers 1 -c", node.folder / "server.properties")
        with serving(node):
            registry = node.registry.await_leader()
            assert content(node) == before
            assert registry.code("GET", f"/schemas/ids/{lost[0]}") == 40403
            new = [registry.register(subject, avro(f"New{attempt}")) for subject in ("new", ":.eu:new", ":.us:new")]
            assert min(new) > 1_000_000 and not set(new) & set(lost), (attempt, new, lost)
            lost = new
