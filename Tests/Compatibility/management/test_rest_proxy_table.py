"""Each row of rest_proxy_table.py is served, and each input has its effect or is refused by name."""

import concurrent.futures
import contextlib
import re

import pytest
from cluster import wait_until
from order_schemas import FIELDS, REGISTRY, SCHEMAS, avro_record, schema_id
from records import produce, read_to_end
from records_api import NAMES, call, connect, get, headers, refusal, started, text, topic
from rest_proxy_table import AREAS, ROOT
from secured import AUTHORIZER, SecuredCluster

ORDER = {"id": 1, "name": "a"}


@pytest.fixture(scope="module")
def cluster(apus, request):
    settings = [AUTHORIZER, "super.users=User:admin", REGISTRY]
    with started(SecuredCluster, apus, request, "SASL_PLAINTEXT", settings) as cluster:
        yield cluster


def absolute(path, cluster_id="{}"):
    return path if path.startswith("/") else f"/v3/clusters/{cluster_id}/{path}"


def members(value, prefix=""):
    if isinstance(value, list):
        for element in value:
            yield from members(element, prefix)
    elif isinstance(value, dict):
        for name, member in value.items():
            yield prefix + name
            yield from members(member, f"{prefix}{name}.")


class Client:
    """Sends requests, and strikes their routes and inputs off the rows of an area."""

    def __init__(self, cluster, rows):
        self.cluster = cluster
        self.untried = {(route, name) for route, inputs, _ in rows for name in ["", *inputs.split()]}

    def call(self, method, path, body=None, more_headers=None, **query):
        sent = {"", *members(body), *("?" + name.rstrip("_") for name in query)}
        self.untried -= {(route, name) for route, name in self.untried
                         if name in sent and re.fullmatch(route.replace("{}", "(?!-/)[^/]+"), f"{method} {path}")}
        return call(self.cluster, method, absolute(path, self.cluster.id), body, more_headers=more_headers, **query)

    def ask(self, method, path, body=None, **query):
        status, *values = self.call(method, path, body, **query)
        assert status < 300, (method, path, values)
        return values[0] if values else None

    def get(self, path, **query):
        return self.ask("GET", path, **query)

    def column(self, path, member, **query):
        return [each[member] for each in self.get(path, **query)["data"]]

    def instance(self, settings, assigned=None, group=None):
        """Creates a consumer instance, and returns its path."""
        path = f"/consumers/{group or next(NAMES)}"
        created = self.ask("POST", path, {"format": "json", "auto.offset.reset": "earliest"} | settings)
        path += "/instances/" + created["instance_id"]
        if assigned:
            self.ask("POST", f"{path}/assignments", {"partitions": [{"topic": assigned, "partition": 0}]})
        return path

    def values(self, instance, **query):
        return [each["value"] for each in self.get(f"{instance}/records", **query)]


@contextlib.contextmanager
def covering(cluster, area):
    """A client that must try each route and input of an area."""
    client = Client(cluster, AREAS[area])
    yield client
    assert sorted(client.untried) == []


def test_each_route_parameter_and_member_is_declared(cluster):
    description = get(cluster, "openapi.json")
    paths = {re.sub(r"\{\w+\}", "{}", path): operations for path, operations in description["paths"].items()}

    def properties(schema, prefix=""):
        if "$ref" in schema:
            schema = description["components"]["schemas"][schema["$ref"].rpartition("/")[2]]
        for inner in [schema["items"]] if "items" in schema else schema.get("anyOf", []):
            yield from properties(inner, prefix)
        for name, inner in schema.get("properties", {}).items():
            yield prefix + name
            yield from properties(inner, f"{prefix}{name}.")

    def declared(*bodies):
        return {name for body in bodies for form in body.get("content", {}).values()
                for name in properties(form["schema"])}

    missing = []
    for route, inputs, outputs in (row for rows in AREAS.values() for row in rows):
        method, path = route.split()
        operation = paths[absolute(path)][method.lower()]
        read = declared(operation.get("requestBody", {}))
        read |= {"?" + each["name"] for each in operation.get("parameters", [])}
        written = declared(*(each for status, each in operation["responses"].items() if status.startswith("2")))
        # The description has no body for a GET.
        missing += [(route, name) for name in set(inputs.split()) - read if method != "GET" or name.startswith("?")]
        missing += [(route, name) for name in set(outputs.split()) - written]
    assert missing == []


@pytest.mark.parametrize("method", ROOT)
def test_the_root_belongs_to_the_console(cluster, method):
    with connect(cluster) as connection:
        connection.request(method, "/", None, headers(cluster))
        assert connection.getresponse().status == ROOT[method]


def test_v2_describes_brokers_and_topics(cluster):
    name = topic(cluster, 2)
    with covering(cluster, "v2 metadata") as api:
        assert api.get("/brokers") == {"brokers": [0, 1, 2]}
        assert name in api.get("/topics")
        assert api.get(f"/topics/{name}")["name"] == name
        assert [each["partition"] for each in api.get(f"/topics/{name}/partitions")] == [0, 1]
        assert api.get(f"/topics/{name}/partitions/1")["partition"] == 1
        assert api.get(f"/topics/{name}/partitions/1/offsets") == {"beginning_offset": 0, "end_offset": 0}


def test_v2_produces_with_the_schemas_and_partitions_of_a_request(cluster):
    avro = {"Content-Type": "application/vnd.kafka.avro.v2+json"}
    body = {"records": [{"key": 1, "value": "a", "partition": partition} for partition in (0, 1)]}
    with covering(cluster, "v2 produce") as api:
        for tail in "", "/partitions/1":
            name = topic(cluster, 2)
            path = f"/topics/{name}{tail}"
            ids = api.ask("POST", path, body | {"key_schema": '"int"', "value_schema": '"string"'}, more_headers=avro)
            assert [each["partition"] for each in ids.pop("offsets")] == [0, 1]
            api.ask("POST", path, body | ids, more_headers=avro)
            assert [(schema_id(each.key()), each.key()[5:], schema_id(each.value()), each.value()[5:])
                    for each in read_to_end(cluster.client, name)[0]] == [
                (ids["key_schema_id"], b"\2", ids["value_schema_id"], b"\2a")] * 2


def test_v2_instances_follow_their_settings_and_subscriptions(cluster):
    name = topic(cluster)
    produce(cluster.client, name, ["1"])
    with covering(cluster, "v2 instances") as api, concurrent.futures.ThreadPoolExecutor() as pool:
        assert [api.instance({member: "mine"}).rpartition("/")[2] for member in ("id", "name")] == ["mine"] * 2
        assert api.values(api.instance({"format": "binary"}, name), timeout=60_000) == ["MQ=="]
        assert api.values(api.instance({"auto.offset.reset": "latest"}, name), timeout=0) == []
        assert api.call("POST", "/consumers/g", {"format": "string"})[1]["message"].startswith("format: ")
        for commits, expected in [("true", [1]), ("false", [])]:
            instance = api.instance({"auto.commit.enable": commits}, name, f"{name}-{commits}")
            assert api.values(instance, timeout=60_000) == [1]
            api.ask("DELETE", instance)
            successor = api.instance({}, group=f"{name}-{commits}")
            assert [each["offset"] for each in api.get(f"{successor}/offsets")["offsets"]] == expected

        instance = api.instance({})
        for subscription in {"topics": [name]}, {"topic_pattern": "." + name[1:]}:
            api.ask("POST", f"{instance}/subscription", subscription)
            assert api.get(f"{instance}/subscription") == {"topics": [name]}
            api.ask("DELETE", f"{instance}/subscription")
            assert api.get(f"{instance}/subscription") == {"topics": []}

        waiting = [pool.submit(api.values, instance) for instance in [
            api.instance({"fetch.min.bytes": 512, "consumer.request.timeout.ms": 60_000}, name),
            api.instance({"responseMinBytes": "512", "requestWaitMs": 60_000}, name)]]
        # This fetch outlasts the default wait, and then returns what it has.
        assert api.values(api.instance({"fetch.min.bytes": 512}, name), timeout=2000) == [1]
        produce(cluster.client, name, ["2" * 511])
        assert [each.result() for each in waiting] == [[1, int("2" * 511)]] * 2


def test_v2_instances_seek_and_commit(cluster):
    name = topic(cluster, 2)
    produce(cluster.client, name, [{"value": str(n), "partition": 1, "timestamp": 1000 * (n + 1)} for n in range(4)])
    place = {"topic": name, "partition": 1}
    partitions = {"partitions": [place]}
    with covering(cluster, "v2 positions") as api:
        instance = api.instance({"auto.commit.enable": False})
        api.ask("POST", f"{instance}/assignments", partitions)
        assert api.get(f"{instance}/assignments") == partitions
        assert api.values(instance, timeout=60_000, max_bytes=1) == [0]
        # As in Confluent's proxy, the metadata of a seek and `async` change nothing.
        for tail, body, expected in [
            ("", {"offsets": [place | {"offset": 3, "metadata": "m"}]}, 3),
            ("", {"timestamps": [place | {"timestamp": "1970-01-01T00:00:01.001Z", "metadata": "m"}]}, 1),
            ("", {"timestamps": [place | {"timestamp": "2100-01-01T00:00:00Z"}]}, 4),
            ("", {"timestamps": [place | {"timestamp": 3000}], "offsets": [place | {"offset": 0}]}, 2),
            ("/beginning", partitions, 0),
            ("/end", partitions, 4),
        ]:
            api.ask("POST", f"{instance}/positions{tail}", body)
            api.ask("POST", f"{instance}/offsets", async_="true")
            assert api.get(f"{instance}/offsets") == {"offsets": [place | {"offset": expected, "metadata": ""}]}, body
        other = place | {"partition": 0}
        assert api.call("POST", f"{instance}/positions", {"timestamps": [other | {"timestamp": 0}]})[0] == 409
        commit = place | {"offset": 1, "metadata": "Zoë"}
        api.ask("POST", f"{instance}/offsets", {"offsets": [commit, other | {"offset": 0}]})
        assert api.call("POST", f"{instance}/offsets", {"offsets": [commit | {"metadata": "x" * 5000}]})[0] == 400
        assert api.ask("GET", f"{instance}/offsets", partitions) == {"offsets": [commit | {"offset": 2}]}


def test_v3_describes_the_cluster_and_its_partitions(cluster):
    name = topic(cluster, 2)
    partition = f"topics/{name}/partitions/1"
    with covering(cluster, "v3 metadata") as api:
        for path, member, expected in [
            ("/v3/clusters", "cluster_id", [cluster.id]), ("brokers", "broker_id", [0, 1, 2]),
            (f"topics/{name}/partitions", "partition_id", [0, 1]), (f"{partition}/replicas", "broker_id", [0, 1, 2]),
        ]:
            assert sorted(api.column(path, member)) == expected
            assert [api.get(f"{path}/{each}")[member] for each in expected] == expected
        assert api.column("brokers/2/partition-replicas", "topic_name").count(name) == 2
        assert api.get(f"{partition}/offset", offset_type="earliest_and_latest")["latest_offset"] == 0
        assert refusal(api.call("GET", f"{partition}/offset", offset_type="latest")) == (400, "offset_type")
        assert [api.get(f"topics/{each}/partitions/-/reassignment")["data"] for each in ("-", name)] == [[], []]
        assert api.call("GET", f"{partition}/reassignment")[1]["message"] == f"{name}-1 is not being reassigned"


def test_v3_creates_grows_and_deletes_topics(cluster):
    draft = {"topic_name": "drafted", "partitions_count": 4, "replication_factor": 2}
    with covering(cluster, "v3 topics") as api:
        api.ask("POST", "topics", draft | {"validate_only": True})
        assert "drafted" not in api.column("topics", "topic_name")
        api.ask("POST", "topics", draft | {"configs": [{"name": "retention.ms", "value": "7"}]})
        assert api.get("topics/drafted").items() >= (draft | {"authorized_operations": []}).items()
        assert api.get("topics/drafted/configs/retention.ms")["value"] == "7"
        described = api.get("topics/drafted", include_authorized_operations=True)
        assert "WRITE" in described["authorized_operations"]
        assert described in api.get("topics", includeAuthorizedOperations=True)["data"]
        assert api.ask("PATCH", "topics/drafted", {"partitions_count": 5})["partitions_count"] == 5
        api.ask("DELETE", "topics/drafted")
        assert api.call("GET", "topics/drafted")[0] == 404
        api.ask("POST", "topics", {"topic_name": "placed", "replicas_assignments": {"0": [2, 0]}})
        assert api.column("topics/placed/partitions/0/replicas", "broker_id") == [2, 0]


def test_v3_changes_configs(cluster):
    name = topic(cluster)
    with covering(cluster, "v3 configs") as api:
        def expect(path, key, *values):
            wait_until(lambda: values == tuple(each["value"] for each in api.get(path)["data"]
                                               if each["name"] == key and each["source"].startswith("DYNAMIC")),
                       20, f"{key} of {path} is {values}")

        def alter_one(path, change, **more):
            api.ask("POST", f"{path}:alter", {"data": [change]} | more)

        def alter_all(_, change, **more):
            api.ask("POST", "topics/-/configs:alter", {"data": [{"topic_name": name, "configs": [change]}]} | more)

        for path, key, alter in [
            (f"topics/{name}/configs", "max.message.bytes", alter_one),
            (f"topics/{name}/configs", "max.message.bytes", alter_all),
            ("brokers/0/configs", "message.max.bytes", alter_one),
            ("broker-configs", "message.max.bytes", alter_one),
        ]:
            api.ask("PUT", f"{path}/{key}", {"value": "2000001"})
            expect(path, key, "2000001")
            alter(path, {"name": key, "value": "2000002"}, validate_only=True)
            assert api.get(f"{path}/{key}")["value"] == "2000001"
            alter(path, {"name": key, "operation": "DELETE"})
            expect(path, key)
            alter(path, {"name": key, "value": "2000003"})
            expect(path, key, "2000003")
            api.ask("DELETE", f"{path}/{key}")
            expect(path, key)
        assert name in api.column("topics/-/configs", "topic_name")
        assert set(api.column("brokers/-/configs", "broker_id")) == {0, 1, 2}


def test_v3_tells_acls_apart_by_each_member(cluster):
    first = {"resource_type": "TOPIC", "resource_name": "a", "pattern_type": "LITERAL", "principal": "User:a",
             "host": "*", "operation": "READ", "permission": "ALLOW"}
    others = [first | {name: value}
              for name, value in zip(first, ["GROUP", "b", "PREFIXED", "User:b", "127.0.0.1", "WRITE", "DENY"])]
    with covering(cluster, "v3 acls") as api:
        api.ask("POST", "acls", first)
        api.ask("POST", "acls:batch", {"data": others})
        for acl in first, *others:
            for method in "GET", "DELETE":
                found = api.ask(method, "acls", **acl)["data"]
                assert [{name: each[name] for name in acl} for each in found] == [acl]


def test_v3_describes_a_group_and_its_lag(cluster):
    name = topic(cluster)
    produce(cluster.client, name, ["1", "2", "3"])
    group = f"consumer-groups/{name}"
    with covering(cluster, "v3 groups") as api:
        instance = api.instance({"auto.commit.enable": False}, group=name)
        api.ask("POST", f"{instance}/subscription", {"topics": [name]})
        assert api.values(instance, timeout=60_000, max_bytes=1) == [1]
        api.ask("POST", f"{instance}/offsets")
        [member] = api.column(f"{group}/consumers", "consumer_id")
        for path, item in [("consumer-groups", name), (f"{group}/consumers", member),
                           (f"{group}/consumers/{member}/assignments", f"{name}/partitions/0"),
                           (f"{group}/lags", f"{name}/partitions/0")]:
            assert api.get(f"{path}/{item}") in api.get(path)["data"]
        assert api.get(f"{group}/lag-summary")["total_lag"] == 2
        api.ask("DELETE", instance)


def send_alone(api, name, record):
    return api.call("POST", f"topics/{name}/records", record)[1]


def send_in_batch(api, name, record):
    response = api.ask("POST", f"topics/{name}/records:batch", {"entries": [record | {"id": "mine"}]})
    [receipt] = response["successes"] + response["failures"]
    assert receipt["id"] == "mine"
    return receipt


def check_choices_of_schemas(api, send, part):
    name = topic(api.cluster)
    old = {"type": "AVRO", "schema": SCHEMAS["avro"]}
    new = {"type": "AVRO", "schema": avro_record(*FIELDS, {"name": "count", "type": "int", "default": 0})}
    by_id = {"schema_id": send(api, name, {part: old | {"data": ORDER}})[part]["schema_id"]}
    by_record = {"subject_name_strategy": "TOPIC_RECORD_NAME"}
    for choice, subject, version in [
        (new, f"{name}-{part}", 2),
        ({"type": "AVRO"}, f"{name}-{part}", 2),
        ({"schema_version": 1}, f"{name}-{part}", 1),
        (by_id, f"{name}-{part}", 1),
        (new | {"subject": f"{name}-own"}, f"{name}-own", 1),
        (by_id | {"subject": f"{name}-own"}, None, None),
        (new | {"schema_version": 1}, f"{name}-{part}", 2),
        (by_record | {"subject": f"{name}-own"}, f"{name}-own", 1),
        (old | by_record, f"{name}-Order", 1),
        (by_id | by_record, f"{name}-Order", 1),
        (old | {"subject_name_strategy": "RECORD_NAME"}, "Order", 1),
    ]:
        receipt = send(api, name, {part: choice | {"data": ORDER}})[part]
        assert (receipt.get("subject"), receipt.get("schema_version")) == (subject, version), choice
    for choice, member in [(old | by_id, "schema_id"),
                           (by_record, "subject_name_strategy"), (by_id | {"type": "JSON"}, "type")]:
        receipt = send(api, name, {part: choice | {"data": ORDER}})
        assert (receipt["error_code"], receipt["message"].partition(":")[0]) == (400, f"{part}.{member}")


def test_v3_produces_each_member_of_a_record(cluster):
    with covering(cluster, "v3 produce") as api:
        for send in send_alone, send_in_batch:
            name = topic(cluster, 2)
            record = {"key": text("k"), "value": text("v"), "headers": [{"name": "h", "value": "eA=="}],
                      "timestamp": "1970-01-01T00:00:01Z"}
            assert [send(api, name, record | {"partition_id": index})["partition_id"] for index in (0, 1)] == [0, 1]
            [stored] = read_to_end(cluster.client, name)[0]
            assert (stored.key(), stored.value(), stored.headers(), stored.timestamp()[1]) == (
                b"k", b"v", [("h", b"x")], 1000)
            for part in "key", "value":
                check_choices_of_schemas(api, send, part)
