"""What the dearest requests cost a node in memory and in processor time. The bounds are for a release build.

With `-s`, the tests print the cost of each request."""

import concurrent.futures
import contextlib
import dataclasses
import os
import shutil
from pathlib import Path

import pytest
from cluster import PATIENCE, free_port, wait_until
from confluent_kafka import Producer
from dearest_requests import WIDTH, Route
from managed import MANAGEMENT
from proc_files import memory_bytes
from registries import Registry, avro, framed, registry_node
from route_examples import EXAMPLES, LAST, OBSTACLES, SCHEMAS, USUAL, WIDE_TOPIC
from secured import AUTHORIZER, PLAIN, SECRETS, jaas
from single_node import SingleNode, serving

# The threads that exist for long work. All other threads count as shared.
SET_APART = ("bodies-", "schemas-", "search-", "records-", "compute-", "large")
# These routes leave so much behind that each gets its own node.
ALONE = ["growTopic", "updatePartitionCountKafkaTopic", "produceRecord", "produceRecords"]


@dataclasses.dataclass
class Cost:
    """The growth of a node at its peak, and the processor time that it has used. Time spent waiting does not count."""

    mebibytes: float = 0
    shared_seconds: float = 0
    apart_seconds: float = 0

    def is_within(self, bound):
        return all(own <= most for own, most in zip(dataclasses.astuple(self), dataclasses.astuple(bound)))


# A node receives the body of a user without any ACL, and does nothing with it.
WITHOUT_ANY_RIGHT = Cost(mebibytes=32, shared_seconds=0.25, apart_seconds=0.05)
WITH_OTHER_RIGHTS = Cost(mebibytes=48, shared_seconds=0.3, apart_seconds=0.75)
WITH_RIGHTS = Cost(mebibytes=256, shared_seconds=1.5, apart_seconds=15)
# The bodies of these routes name their topics, so only the controller can refuse a tenant.
REFUSAL_BOUNDS = dict.fromkeys(["createTopic", "createKafkaTopic", "updateKafkaAllTopicConfigBatch"],
                               dataclasses.replace(WITH_OTHER_RIGHTS, mebibytes=64, shared_seconds=0.75))
# These routes create thousands of logs.
BOUNDS = dict.fromkeys(["growTopic", "updatePartitionCountKafkaTopic"], dataclasses.replace(WITH_RIGHTS, shared_seconds=5))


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
def measured(node):
    """Yields a cost, which has the figures of the node when the block ends."""
    pid = node.process.pid
    process = Path(f"/proc/{pid}")
    # This resets the peak of the resident memory.
    (process / "clear_refs").write_text("5")
    memory, seconds, apart = memory_bytes(pid), processor_seconds(process), seconds_apart(process)
    cost = Cost()
    yield cost
    cost.mebibytes = (memory_bytes(pid, "VmHWM") - memory) / (1 << 20)
    cost.apart_seconds = seconds_apart(process) - apart
    cost.shared_seconds = processor_seconds(process) - seconds - cost.apart_seconds


@contextlib.contextmanager
def tenants_node(apus, folder):
    """Alice and Dora own the names that begin with their own name and a dot. Carol has no ACL."""
    (folder / "sources").mkdir(parents=True)
    (folder / "store").mkdir()
    port = free_port()
    users = jaas(PLAIN, **{f"user_{user}": secret for user, secret in SECRETS.items()})
    with serving(SingleNode(apus, folder, port, [
        f"listeners=PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{port + 1},SASL_PLAINTEXT://127.0.0.1:{port + 2}",
        f"apus.management.listeners=SASL_PLAINTEXT://127.0.0.1:{port + MANAGEMENT}", "sasl.enabled.mechanisms=PLAIN",
        "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT",
        f"listener.name.sasl_plaintext.plain.sasl.jaas.config={users}", AUTHORIZER, "super.users=User:admin;User:ANONYMOUS",
        "apus.schema.registry.enable=true", "delegation.token.secret.key=t0ken-s3cret", "broker.rack=a",
        "offsets.topic.replication.factor=1", "offsets.topic.num.partitions=1", "group.initial.rebalance.delay.ms=0",
        f"apus.mirror.credentials.dir={folder}/sources", f"apus.alert.allowed.urls=http://127.0.0.1:{port + MANAGEMENT}",
        f"apus.cloud.store={folder}/store",
    ])) as node:
        node.admin, node.alice = Registry(node).await_leader(), Registry(node, "alice")
        node.admin("POST", "acls", {"acls": [
            {"principal": f"User:{user}", "operation": "ALL", "resource_type": kind, "resource_name": f"{user}.",
             "pattern_type": "PREFIXED"} for kind in ("TOPIC", "GROUP") for user in ("alice", "dora")]})
        node.admin("POST", "topics", {"name": "alice.t", "partitions": 1})
        wait_until(lambda: node.alice.request("GET", "topics/alice.t")[0] == 200, 10, "the node knows the ACLs and the topic")
        yield node
    shutil.rmtree(folder)


@pytest.fixture
def node(apus, tmp_path):
    with tenants_node(apus, tmp_path / "node") as node:
        yield node


@pytest.fixture
def source(apus, tmp_path):
    """The source of a mirror."""
    with registry_node(apus, tmp_path / "source") as source:
        source.registry.await_leader()("POST", "topics", {"name": "copied"})
        yield source


def furnish(node, source, section):
    """Creates the resources that the examples name. Returns the values that differ from node to node."""
    admin, alice = node.admin, node.alice
    for example in SCHEMAS:
        # The first version is small, and the second leaves just enough room for a larger version.
        alice("PUT", f"/config/{example['subject']}", {"compatibility": "NONE"})
        for size in (100, 950_000 if section in ("reads", "schemas", "produceRecord", "produceRecords") else 200):
            alice.register(example["subject"], {"schemaType": example["schemaType"], "schema": example["schema"](size)})
        alice("PUT", f"/config/{example['subject']}", {"compatibility": "BACKWARD"})
    large = alice.get("/subjects/alice.t-value/versions/2")
    alice("PUT", "/mode/alice.t-value", {"mode": "READWRITE"})
    alice.produce("alice.t", [{"value": {"schema_version": 1, "data": {}}}] * 10_000)
    alice("POST", "group/offsets", {"offsets": [{"topic": "alice.t", "partition": 0, "offset": 0}]}, id="alice.g")
    admin("PUT", "users", {"password": SECRETS["dora"], "inherit": True}, name="dora")
    admin("PATCH", "configs", {"set": {"compression.type": "producer"}}, type="broker_defaults")
    (node.folder / "sources/old.properties").write_text(f"bootstrap.servers=127.0.0.1:{source.port}\n")
    admin("POST", "mirrors", {"name": "old", "source": "old.properties", "topics": ["copied"]})
    # The node is the receiver of its own alerts.
    receiver = {"name": "alice.hook", "format": "slack", "url": f"http://127.0.0.1:{admin.port}/hook"}
    wait_until(lambda: admin.request("POST", "alerts/receivers", receiver)[0] == 201, 20, "the inspector runs")
    alice("POST", "alerts/rules", {"name": "alice.rule", "group": "alice.g", "measure": "stalled"})
    if section == "partitions":
        admin("POST", "topics", {"name": WIDE_TOPIC, "partitions": WIDTH})
        wait_until(lambda: alice.request("GET", "records", topic=WIDE_TOPIC, partition=WIDTH - 1)[0] == 200, 60, "the logs exist")
    return {"cluster_id": alice.v3.rsplit("/", 1)[1], "guid": large["guid"], "schema_id": large["id"],
            "url": receiver["url"], "path": f"{node.folder}/data", "to": f"{node.folder}/data"}


def prepare(node, route):
    """Creates what only a few routes need, or what an earlier route may have changed."""
    alice = node.alice
    if "{instance}" in route.template:
        instance = "/consumers/alice.r/instances/i"
        alice.request("DELETE", instance)
        alice("POST", "/consumers/alice.r", {"name": "i", "consumer.request.timeout.ms": 0, "auto.offset.reset": "earliest"})
        if not route.template.endswith("/subscription"):
            topic = route.value("topic")
            partitions = [{"topic": topic, "partition": index} for index in range(WIDTH if topic == WIDE_TOPIC else 1)]
            alice("POST", f"{instance}/assignments", {"partitions": partitions})
    elif "/ids/" in route.template or "{schema}" in route.template:
        route.example = dict.fromkeys(["id", "schema"], route.usual["schema_id"])
    elif "/tokens/" in route.template:
        route.example = {"id": alice("POST", "tokens", {})["id"]}
    elif route.id in ("getTable", "sampleTable", "rebuildTable"):
        alice("PATCH", "configs", {"set": {"apus.table": "append"}}, type="topic", name="alice.t")
        wait_until(lambda: alice.request("GET", "tables/alice.t/rows")[0] == 200, 60, "the table is loaded")
    elif route.id == "deleteSilence":
        route.example = {"id": alice("POST", "alerts/silences", {"rule": "alice.rule", "duration_seconds": 600})["id"]}
    elif route.id == "deleteMirror":
        node.admin("POST", "mirrors/old/failover", {})
    elif route.id == "deleteKafkaTopic":
        alice("POST", "topics", {"name": route.example["topic_name"]})
    elif route.id == "removeThroughputSchedule":
        node.admin("POST", "throughput/schedules", route.example)


def outcome(status, result):
    """The status of a response, or of a record that has failed in it."""
    if status >= 300 or not isinstance(result, dict):
        return status
    return int(str((result.get("failures") or [result])[0].get("error_code") or status)[:3])


def faults(node, route):
    """Sends each series of a route until a request succeeds. Yields the excesses, and a route that never succeeds."""
    statuses = set()
    for part, requests in route.series():
        users = ["carol", "dora", "alice", "admin"]
        for target, body in requests:
            for user in users:
                with measured(node) as cost:
                    status, result = Registry(node, user).request(route.method, target, body)
                status = outcome(status, result)
                line = f"{route.id} {part} of {len(body or b'')} bytes by {user}: {status}, {cost}"
                print(line, str(result)[:200] if status >= 300 else "")
                bound = BOUNDS.get(route.id, WITH_RIGHTS)
                if status == 403:
                    bound = WITHOUT_ANY_RIGHT if user == "carol" else REFUSAL_BOUNDS.get(route.id, WITH_OTHER_RIGHTS)
                if status == 500 or not cost.is_within(bound):
                    yield line
                if user == "alice" and status != 403:
                    break
            users = users[users.index(user):]
            statuses.add(status)
            if status < 300:
                break
    if min(statuses) >= 300 and status != OBSTACLES.get(route.id):
        yield f"{route.id} needs a valid example: {status} {result}"


def section(route):
    """The routes of a section share a node."""
    if WIDE_TOPIC in route.example.values():
        return "partitions"
    if route.method in ("GET", "DELETE"):
        return "reads" if route.method == "GET" else "deletions"
    if route.id in ALONE:
        return route.id
    return "schemas" if "schema" in route.example else "changes"


@pytest.mark.parametrize("name", ["reads", "changes", "schemas", "partitions", "deletions", *ALONE])
def test_the_dearest_requests_of_every_route_have_bounded_costs(node, source, name):
    usual = USUAL | furnish(node, source, name)
    description = node.admin.get("openapi.json")
    paths = description["paths"]
    # The description has no body for a GET. This route takes the body of an assignment.
    instance = "/consumers/{group_name}/instances/{instance}"
    paths[f"{instance}/offsets"]["get"]["requestBody"] = paths[f"{instance}/assignments"]["post"]["requestBody"]
    routes = [Route(method.upper(), path, operation, description["components"]["schemas"], example, usual, index > 0)
              for path, operations in paths.items() for method, operation in operations.items()
              for index, example in enumerate(EXAMPLES.get(operation["operationId"], [{}]))]
    assert EXAMPLES.keys() | OBSTACLES.keys() <= {route.id for route in routes}
    found = []
    for route in sorted(routes, key=lambda route: LAST.get(route.id, -1)):
        if section(route) == name:
            prepare(node, route)
            found += faults(node, route)
    assert not found, "\n".join(found)


def test_searches_that_wait_for_their_turn_hold_a_bounded_number_of_fetches(node):
    producer = Producer({"bootstrap.servers": f"127.0.0.1:{node.port}"})
    for offset in range(4000):
        producer.produce("alice.t", f'{{"list":[{"0," * 500}0],"n":{offset % 1000}}}')
    assert producer.flush(30 * PATIENCE) == 0

    def search(_):
        offsets, start = [], {}
        while True:
            page = node.alice("GET", "records", topic="alice.t", where="n == 7", **start)
            offsets += [int(record["offset"]) for record in page["records"]]
            if page["stopped"] == "end":
                return offsets
            start = {"cursor": page["cursor"]}

    with measured(node) as cost, concurrent.futures.ThreadPoolExecutor(200) as pool:
        found = list(pool.map(search, range(200)))
    print(cost)
    assert found == [[7, 1007, 2007, 3007]] * 200
    # The searches fetch 800 MiB, and the share of the account is 128 MiB.
    assert cost.mebibytes <= 384


def test_reads_of_many_compressed_partitions_hold_a_bounded_number_of_matches(node):
    partitions = 32
    node.alice("POST", "topics", {"name": "alice.zipped", "partitions": partitions})
    producer = Producer({"bootstrap.servers": f"127.0.0.1:{node.port}", "compression.type": "zstd", "linger.ms": 100})
    for index in range(80 * partitions):
        producer.produce("alice.zipped", b"a" * 100_000, partition=index % partitions)
    assert producer.flush(30 * PATIENCE) == 0

    def read(_):
        return node.alice.request("GET", "records", topic="alice.zipped", limit=1000)[0]

    with measured(node) as cost, concurrent.futures.ThreadPoolExecutor(100) as pool:
        statuses = set(pool.map(read, range(100)))
    print(cost)
    assert statuses - {429} == {200}
    # Each read decompresses up to 64 MiB.
    assert cost.mebibytes <= 512


def test_requests_for_bundles_do_not_wait_for_each_others_turns(node):
    schema_id = node.alice.register("alice.t-value", avro("alice.R", id=("int", 0)))
    with concurrent.futures.ThreadPoolExecutor(50) as pool:
        statuses = set(pool.map(lambda _: node.alice.request("GET", f"schemas/bundles/{schema_id}")[0], range(2000)))
    assert statuses == {200}


def register_large_schemas(registry):
    """The ids of more schemas than a node's cache holds. Each subject has the name of its record."""
    fields = {f"f{number}": ("int", 0) for number in range(18_000)}
    return [registry.register(f"alice.R{number}", avro(f"alice.R{number}", **fields)) for number in range(24)]


def test_validation_does_not_parse_a_large_schema_for_each_record(node):
    ids = register_large_schemas(node.alice)
    topic = "alice.validated"
    node.admin("POST", "topics", {"name": topic, "partitions": 1, "configs": {
        "confluent.value.schema.validation": "true",
        "confluent.value.subject.name.strategy": "io.confluent.kafka.serializers.subject.RecordNameStrategy"}})
    producer = Producer({"bootstrap.servers": f"127.0.0.1:{node.port}", "linger.ms": 60_000})
    # A producer that learns of the partition during a flush sends several batches, and each batch parses the schemas.
    producer.produce(topic, framed(ids[0]))
    assert producer.flush(30 * PATIENCE) == 0
    errors = []
    with measured(node) as cost:
        for schema_id in ids * 100:
            producer.produce(topic, framed(schema_id), on_delivery=lambda error, _: errors.append(error))
        producer.flush(30 * PATIENCE)
    assert errors == [None] * len(ids) * 100
    assert cost.shared_seconds + cost.apart_seconds <= WITH_RIGHTS.apart_seconds


def test_small_requests_that_name_large_schemas_stay_within_the_share(node):
    alice = node.alice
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
        with measured(node) as cost, concurrent.futures.ThreadPoolExecutor(count) as pool:
            responses = [pool.submit(alice.request, *request) for _ in range(count)]
        print(*request[:2], cost)
        statuses = {response.result()[0] for response in responses}
        assert statuses - {429} in ({200}, {207}), request[:2]
        # The bound has room for the node's cache, the account's share, and a parser on each of its threads.
        assert cost.is_within(Cost(mebibytes=448, shared_seconds=2, apart_seconds=15 * count)), (request[:2], cost)
