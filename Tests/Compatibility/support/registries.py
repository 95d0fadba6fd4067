"""A client of the schema registry, and small schemas for its tests."""

import contextlib
import itertools
import json
import struct

from cluster import create_topic, free_port, wait_until
from command_line import Shell
from confluent_kafka.admin import AdminClient, NewTopic
from managed import MANAGEMENT, Client, managed_cluster
from single_node import SingleNode, serving

ENABLED = ["apus.schema.registry.enable=true", "apus.inspection.enable=false"]
NAMES = itertools.count()


class Registry(Client):
    """Sends requests of Confluent's API. A schema is the body of a request, as `avro` returns it."""

    def request(self, method, path, body=None, **query):
        """The status, and the JSON of the response whatever its content type is."""
        status, result = super().request(method, path, body, **query)
        with contextlib.suppress(TypeError, ValueError):
            result = json.loads(result)
        return status, result

    def code(self, method, path, body=None, **query):
        """200, or the registry's error code."""
        status, result = self.request(method, path, body, **query)
        assert status == 200 or (result["error_code"] // 100 == status and result["message"]), (method, path, status, result)
        return 200 if status == 200 else result["error_code"]

    def register(self, subject, schema, **query):
        return self("POST", f"/subjects/{subject}/versions", schema, **query)["id"]

    def attempt(self, subject, schema):
        """The code of a registration."""
        return self.code("POST", f"/subjects/{subject}/versions", schema)

    def check(self, *steps):
        """Each step is a method with a path, a body if there is one, and an error code or the JSON of a success."""
        for line, *body, expected in steps:
            status, result = self.request(*line.split(), *body)
            is_code = type(expected) is int and (status != 200 or expected == 200)
            assert (result if not is_code else 200 if status == 200 else result["error_code"]) == expected, (line, body, result)
            assert status == 200 or status == expected // 100, line

    def await_leader(self):
        wait_until(lambda: self.code("GET", "/subjects") == 200, 20, "the registry has a leader")
        return self


@contextlib.contextmanager
def registry_cluster(apus, request, extra=()):
    """Three nodes with logins and ACLs."""
    with managed_cluster(apus, request, [*ENABLED, *extra]) as cluster:
        cluster.admin = AdminClient(cluster.settings("admin"))
        try:
            Registry(cluster).await_leader()
            yield cluster
        finally:
            cluster.admin = None


@contextlib.contextmanager
def registry_node(apus, folder, extra=()):
    """One node without logins, with clients as `registry`, `shell` and `admin`."""
    folder.mkdir()
    port = free_port()
    lines = [f"apus.management.listeners=PLAINTEXT://127.0.0.1:{port + MANAGEMENT}", "offsets.topic.replication.factor=1",
             "offsets.topic.num.partitions=1", "group.initial.rebalance.delay.ms=0", *ENABLED, *extra]
    with serving(SingleNode(apus, folder, port, lines)) as node:
        node.client = {"bootstrap.servers": f"127.0.0.1:{port}"}
        node.registry, node.shell, node.admin = Registry(node), Shell(apus, "-b", f"127.0.0.1:{port}"), AdminClient(node.client)
        try:
            yield node
        finally:
            node.admin = None


def fresh(prefix="name"):
    return f"{prefix}{next(NAMES)}"


def take(registry, versions, prefix=""):
    """Imports versions with their ids."""
    return registry("POST", "/apus/v1/schemas/import", {"reuse_ids": True, "versions": [
        schema | {"subject": prefix + name, "version": number, "id": schema_id, "deleted": deleted}
        for name, number, schema_id, schema, deleted in versions]})


def new_topic(cluster, config=None, name=None, replicas=3):
    name = name or fresh("topic")
    create_topic(cluster.admin, NewTopic(name, 1, replicas, config=config or {}))
    return name


def compact(value):
    return json.dumps(value, separators=(",", ":"))


def avro(name, /, **fields):
    """A record, as the registry prints it. A field is a type, or a tuple of a type and a default."""
    members = [{"name": key} | ({"type": kind[0], "default": kind[1]} if isinstance(kind, tuple) else {"type": kind})
               for key, kind in fields.items()]
    return {"schema": compact({"type": "record", "name": name, "fields": members})}


def json_schema(value):
    return {"schemaType": "JSON", "schema": compact(value)}


def protobuf(text):
    return {"schemaType": "PROTOBUF", "schema": text}


def referring(schema, name, subject, version=1):
    return schema | {"references": [{"name": name, "subject": subject, "version": version}]}


def framed(schema_id, payload=b""):
    return struct.pack(">bi", 0, schema_id) + payload
