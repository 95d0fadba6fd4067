"""A cluster with a management listener on each node, and requests for its records."""

import base64
import contextlib
import itertools
import json
import pathlib
import shutil
import tempfile
import urllib.parse

import pytest
from cluster import create_topic, free_port, wait_until
from confluent_kafka.admin import AclBinding, AclPermissionType, AdminClient, NewTopic, ResourcePatternType
from proxy import connection_to
from secured import SECRETS, SecuredCluster

MANAGEMENT = 150
NAMES = itertools.count()
SETTINGS = ["apus.inspection.enable=false", "offsets.topic.num.partitions=3", "transaction.state.log.num.partitions=1",
            "group.initial.rebalance.delay.ms=0", "log.retention.ms=-1", "leader.imbalance.check.interval.seconds=86400"]


@contextlib.contextmanager
def started(kind, apus, request, listener, extra=()):
    folder, port = pathlib.Path(tempfile.mkdtemp(prefix="apus-records-")), free_port()
    cluster = kind(apus, folder, port, extra=lambda node: [
        f"apus.management.listeners={listener}://127.0.0.1:{port + MANAGEMENT + node}", *SETTINGS, *extra])
    try:
        cluster.start()
        cluster.client = cluster.settings("admin") if kind is SecuredCluster else {"bootstrap.servers": cluster.plain}
        cluster.admin = AdminClient(cluster.client)
        cluster.id = cluster.admin.list_topics(timeout=60).cluster_id
        yield cluster
    finally:
        cluster.admin = None
        codes = cluster.stop()
    assert set(codes.values()) == {0}, f"exit codes after SIGTERM: {codes}; see {folder}"
    if request.session.testsfailed == 0:
        shutil.rmtree(folder)


def headers(cluster, user="admin"):
    login = {"Authorization": "Basic " + base64.b64encode(f"{user}:{SECRETS[user]}".encode()).decode()}
    return {"Content-Type": "application/json"} | (login if isinstance(cluster, SecuredCluster) else {})


def connect(cluster, node=0):
    return connection_to(cluster.port + MANAGEMENT + node, timeout=120)


def call(cluster, method, path, body=None, user="admin", node=0, more_headers=None, **query):
    """The status and the JSON values of a response."""
    target = path + ("?" + urllib.parse.urlencode({name.rstrip("_"): value for name, value in query.items()}, doseq=True)
                     if query else "")
    with connect(cluster, node) as connection:
        connection.request(method, target, body if body is None or isinstance(body, str) else json.dumps(body),
                           headers(cluster, user) | (more_headers or {}))
        response = connection.getresponse()
        return response.status, *(json.loads(line) for line in response.read().split(b"\n") if line)


def get(cluster, path, **query):
    status, body = call(cluster, "GET", "/apus/v1/" + path, **query)
    assert status == 200, body
    return body


def refusal(answer):
    return answer[0], answer[1].get("field")


def topic(cluster, partitions=1, name=None, config=None):
    name = name or f"topic-{next(NAMES)}"
    create_topic(cluster.admin, NewTopic(name, partitions, 3, config=config or {}))
    wait_until(lambda: call(cluster, "GET", "/apus/v1/records", topic=name)[0] == 200, 20, f"node 0 knows {name}")
    return name


def register(cluster, subject, *schemas):
    """Returns the id of the last schema."""
    for schema in schemas:
        answer = call(cluster, "POST", f"/subjects/{urllib.parse.quote(subject, safe='')}/versions", {"schema": schema})
        assert answer[0] == 200, answer
    return answer[1]["id"]


def register_as(cluster, subject, schema, schema_id, user="admin"):
    """Imports a schema with an id, which another context may have too. `user` becomes the creator of the subject."""
    name = urllib.parse.quote(subject, safe="")
    assert call(cluster, "PUT", f"/mode/{name}", {"mode": "IMPORT"}, force="true")[0] == 200
    body = {"schema": schema, "id": schema_id}
    wait_until(lambda: call(cluster, "POST", f"/subjects/{name}/versions", body, user)[0] == 200, 20, f"{user} imports {subject}")
    assert call(cluster, "DELETE", f"/mode/{name}")[0] == 200


def records_path(cluster, name):
    return f"/v3/clusters/{cluster.id}/topics/{name}/records"


def text(data):
    return {"type": "STRING", "data": data}


def post(cluster, name, *records):
    status, *results = call(cluster, "POST", records_path(cluster, name), "".join(map(json.dumps, records)))
    assert status == 200, results
    return results


def pages(cluster, name, **query):
    cursor = {}
    for _ in range(1000):
        page = get(cluster, "records", topic=name, **query, **cursor)
        yield page
        if page["done"]:
            return
        cursor = {"cursor": page["cursor"]}
    pytest.fail("the read does not end")


def values(cluster, name, **query):
    return [record["value"]["data"] for page in pages(cluster, name, **query) for record in page["records"]]


def allow(cluster, kind, name, operation):
    acl = AclBinding(kind, name, ResourcePatternType.LITERAL, "User:alice", "*", operation, AclPermissionType.ALLOW)
    cluster.admin.create_acls([acl])[acl].result(60)
