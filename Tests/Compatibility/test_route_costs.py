"""What the dearest requests cost a node in memory and in processor time. The bounds are for a release build."""

import concurrent.futures
import contextlib
import dataclasses
import os
from pathlib import Path

import pytest
from cluster import PATIENCE, wait_until
from confluent_kafka import Producer
from dearest_requests import Description
from managed import Client
from proc_files import memory_bytes
from registries import Registry, avro, framed, new_topic, registry_cluster
from secured import SECRETS

# The threads that exist for long work. All other threads count as shared.
SET_APART = ("bodies-", "schemas-", "search-", "compute-", "large")
LARGE_BODY_BYTES = 256 << 10


@dataclasses.dataclass
class Cost:
    """The growth of a node at its peak, and the processor time that it has used. Time spent waiting does not count."""

    mebibytes: float = 0
    shared_seconds: float = 0
    apart_seconds: float = 0

    def is_within(self, bound):
        return all(own <= most for own, most in zip(dataclasses.astuple(self), dataclasses.astuple(bound)))


# A node receives the body of a user without rights, and does nothing with it.
WITHOUT_RIGHTS = Cost(mebibytes=48, shared_seconds=0.3, apart_seconds=0.05)
WITH_RIGHTS = Cost(mebibytes=256, shared_seconds=1, apart_seconds=15)


def processor_seconds(folder):
    user, system = (folder / "stat").read_text().rsplit(")", 1)[1].split()[11:13]
    return (int(user) + int(system)) / os.sysconf("SC_CLK_TCK")


def seconds_apart(process):
    seconds = 0
    for thread in (process / "task").iterdir():
        # The thread may have ended.
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            if (thread / "comm").read_text().startswith(SET_APART):
                seconds += processor_seconds(thread)
    return seconds


@contextlib.contextmanager
def measured(cluster, node=0):
    """Yields a cost, which has the figures of the node when the block ends."""
    pid = cluster.processes[node].pid
    process = Path(f"/proc/{pid}")
    # This resets the peak of the resident memory.
    (process / "clear_refs").write_text("5")
    memory, seconds, apart = memory_bytes(pid), processor_seconds(process), seconds_apart(process)
    cost = Cost()
    yield cost
    cost.mebibytes = (memory_bytes(pid, "VmHWM") - memory) / (1 << 20)
    cost.apart_seconds = seconds_apart(process) - apart
    cost.shared_seconds = processor_seconds(process) - seconds - cost.apart_seconds


@pytest.fixture
def cluster(apus, request):
    """Alice owns the names that begin with `alice.`, and Carol has no ACL."""
    with registry_cluster(apus, request) as cluster:
        admin = Client(cluster)
        admin("PUT", "users", {"password": SECRETS["carol"]}, name="carol")
        admin("POST", "acls", {"acls": [
            {"principal": "User:alice", "operation": "ALL", "resource_type": kind, "resource_name": "alice.",
             "pattern_type": "PREFIXED"} for kind in ("TOPIC", "GROUP")]})
        new_topic(cluster, name="alice.t")
        wait_until(lambda: all(Client(cluster, "alice", node).request("GET", "topics/alice.t")[0] == 200 for node in range(3)),
                   10, "all nodes know the user, the ACLs and the topic")
        yield cluster


def test_the_dearest_requests_of_every_route_have_bounded_costs(cluster):
    alice = Registry(cluster, "alice")
    version = alice("POST", "/subjects/alice.t-value/versions", avro("R"))
    alice.produce("alice.t", [{"value": {"schema_version": 1, "data": {}}}] * 10_000)
    names = {"cluster_id": alice.v3.rsplit("/", 1)[1], "topic": "alice.t", "topic_name": "alice.t", "subject": "alice.t-value",
             "version": 1, "group_name": "alice.g", "instance": "i", "schema": version["id"], "guid": version["guid"]}
    description = Description(alice.get("openapi.json"))
    excesses = []

    def send(user, bound, method, path, query, body):
        with measured(cluster) as cost:
            status, _ = Client(cluster, user).request(method, path, body, **query)
        if status == 500 or not cost.is_within(bound):
            excesses.append(f"{user}: {method} {path} {list(query)} {(body or b'')[:100]} -> {status}, {cost}")
        return status

    assert Client(cluster, "carol").get("session")["principal"] == "User:carol"
    # Deletions take away what other routes need.
    for method, template, operation in sorted(description.routes, key=lambda route: route[0] == "DELETE"):
        if "{instance}" in template:
            alice.request("POST", "/consumers/alice.g", {"name": "i", "consumer.request.timeout.ms": 0})
        own_id = {"id": version["id"]} if template.startswith("/schemas/") else {}
        for path, query, body in description.requests(template, operation, names | own_id):
            send("carol", WITHOUT_RIGHTS, method, path, query, body)
            status = send("alice", WITH_RIGHTS, method, path, query, body)
            # The small changes of an admin are cheap, and would take the cluster apart.
            if status == 403 and (method == "GET" or len(body or b"") > LARGE_BODY_BYTES):
                send("admin", WITH_RIGHTS, method, path, query, body)
    assert not excesses, "\n".join(excesses)


def register_large_schemas(registry):
    """The ids of more schemas than a node's cache holds. Each subject has the name of its record."""
    fields = {f"f{number}": ("int", 0) for number in range(18_000)}
    return [registry.register(f"alice.R{number}", avro(f"alice.R{number}", **fields)) for number in range(24)]


def test_validation_does_not_parse_a_large_schema_for_each_record(cluster):
    ids = register_large_schemas(Registry(cluster, "alice"))
    topic = new_topic(cluster, name="alice.validated", config={
        "confluent.value.schema.validation": "true",
        "confluent.value.subject.name.strategy": "io.confluent.kafka.serializers.subject.RecordNameStrategy"})
    producer = Producer(cluster.settings("alice") | {"linger.ms": 60_000})
    leader = producer.list_topics(topic, 15 * PATIENCE).topics[topic].partitions[0].leader
    errors = []
    with measured(cluster, leader) as cost:
        for schema_id in ids * 100:
            producer.produce(topic, framed(schema_id), on_delivery=lambda error, _: errors.append(error))
        producer.flush(30 * PATIENCE)
    assert errors == [None] * len(ids) * 100
    assert cost.shared_seconds + cost.apart_seconds <= WITH_RIGHTS.apart_seconds


def test_small_requests_that_name_large_schemas_stay_within_the_share(cluster):
    alice = Registry(cluster, "alice")
    ids = register_large_schemas(alice)
    entries = [{"id": str(one), "value": {"schema_id": one, "data": {}}} for one in ids]
    references = [{"name": f"alice.R{number}", "subject": f"alice.R{number}", "version": 1} for number in range(4)]
    referrer = avro("All", **{f"f{number}": f"alice.R{number}" for number in range(4)}) | {"references": references}
    requests = [(8, "POST", f"{alice.v3}/topics/alice.t/records:batch", {"entries": entries}),
                (8, "GET", "records?topic=alice.t&where=f0+%3D%3D+1", None),
                (8, "GET", "records?topic=alice.t&column=f0&style=readable", None),
                (32, "GET", "subjects/alice.R0/versions/1/outline", None),
                (32, "GET", "/subjects/alice.R0/versions/1?format=resolved", None),
                (32, "POST", "/compatibility/subjects/alice.all/versions", referrer)]
    for count, *request in requests:
        with measured(cluster) as cost, concurrent.futures.ThreadPoolExecutor(count) as pool:
            responses = [pool.submit(alice.request, *request) for _ in range(count)]
        statuses = {response.result()[0] for response in responses}
        assert statuses - {429} in ({200}, {207}), request[:2]
        # The bound has room for the node's cache, the account's share, and a parser on each of its threads.
        assert cost.is_within(Cost(mebibytes=448, shared_seconds=2, apart_seconds=15 * count)), (request[:2], cost)
