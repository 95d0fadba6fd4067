"""A cluster of the previous release becomes one of this version, node by node and under load.

scripts/upgrades.sh runs these tests. The steps are those of docs/start/upgrading.md.
"""

import contextlib
import itertools
import uuid

import pytest
from cluster import wait_until
from confluent_kafka import KafkaError, Producer, ShareConsumer
from load import PARTITIONS, Load
from managed import MANAGEMENT, Client
from mirrors import Broker, apus_node
from mixed_cluster import NODES, MixedCluster
from records import consume, deliver, produce, read_to_end
from registries import Registry, avro, compact

SMALL = ["internal.segment.bytes=2048"]
COMPACTED = [*SMALL, "cleanup.policy=compact", "min.cleanable.dirty.ratio=0.01"]
TIERED = ["remote.storage.enable=true", "local.retention.ms=1000", "file.delete.delay.ms=1000"]
CLOUD = [*SMALL, "apus.storage=cloud"]
SWITCH_OFF = "configs set --topic app-switched remote.storage.enable=false remote.log.delete.on.disable=true"
# The configs of the topics under load. Their names begin with "app-", which the ACLs allow.
LOCAL_TOPICS = {"app-local": SMALL, "app-compacted": COMPACTED, "app-copy": SMALL}
STORE_TOPICS = {
    "app-tiered": [*SMALL, *TIERED], "app-tiered-compacted": [*COMPACTED, *TIERED], "app-cloud": CLOUD,
    "app-cloud-copy": CLOUD, "app-switched": [*SMALL, "remote.storage.enable=true"]}


def service_configs(cluster, node):
    """The store, and the management listener, which turns inspection on."""
    return [f"apus.cloud.store={cluster.folder.parent}/store", "remote.log.manager.task.interval.ms=1000",
            f"apus.management.listeners=SASL_PLAINTEXT://127.0.0.1:{cluster.port + MANAGEMENT + node}",
            "apus.inspection.interval.ms=5000"]


@pytest.fixture
def cluster(tmp_path):
    (tmp_path / "store").mkdir()
    (tmp_path / "sources").mkdir()
    cluster = MixedCluster(tmp_path / "cluster", service_configs)
    try:
        cluster.start()
        cluster.await_ready()
        yield cluster
    finally:
        codes = cluster.stop()
    assert set(codes.values()) <= {0}, f"exit codes after SIGTERM: {codes}; see {cluster.folder}"
    assert cluster.errors() == [], f"see {cluster.folder}"


def await_topics(cluster, condition, what):
    for node in NODES:
        wait_until(lambda node=node: condition(cluster.topics(node)), 20, f"node {node} knows that {what}", 0.2)


def create_topics(cluster, program, topics):
    for name, configs in topics.items():
        options = " ".join(f"--config {config}" for config in configs)
        cluster.shell(program).run(f"topics create --topic {name} --partitions {len(PARTITIONS)} {options}")
    await_topics(cluster, lambda known: topics.keys() <= known.keys(), f"{list(topics)} exist")


def start_load(cluster):
    cluster.shell(cluster.old).run("acls add --allow-principal User:carol --operation all --resource-pattern-type prefixed "
                                   "--topic app- --group app- --transactional-id app-")
    topics = LOCAL_TOPICS | STORE_TOPICS
    # A node that knows the topics also knows the ACLs.
    create_topics(cluster, cluster.old, topics)
    compacted = [name for name in topics if name.endswith("-compacted")]
    copies = [name for name in topics if name.endswith("-copy")]
    return Load(cluster.application, [name for name in topics if name not in compacted + copies], compacted, copies)


def shown_by_service(cluster):
    """What `use_service` has stored, as the API shows it; None while the inspector does not answer."""
    api = Client(cluster)
    paths = ["alerts/rules", "alerts/silences", "topics/metered", "throughput", "balancer", "usage?topic=metered"]
    responses = [api.request("GET", path) for path in paths]
    if any(status != 200 for status, _ in responses):
        return None
    rules, silences, topic, throughput, balancer, usage = (body for _, body in responses)
    return {
        "rules": [(rule["name"], rule["group"]) for rule in rules["data"]],
        "silences": [silence["comment"] for silence in silences["data"]],
        "remark": topic["remark"],
        "ceiling": throughput["produce"]["ceiling"],
        "balancer": balancer["mode"],
        "is metered": int(usage["total"]["bytes_in"]) > 0,
        "usage": usage["total"]["bytes_in"],
    }


def use_service(cluster, program):
    """Stores something in each part of the service, and returns what the API shows of it."""
    def complete():
        shown = shown_by_service(cluster)
        return shown and all(shown.values()) and shown

    shell = cluster.shell(program)
    create_topics(cluster, program, {"metered": []})
    # The ledger gets one batch whole or not at all.
    produce(cluster.settings("admin"), "metered", [b"x" * 1000])
    wait_until(lambda: shown_by_service(cluster), 30, "the inspector answers", 1)
    shell.run("throughput set --produce-reserved 5MB --produce-ceiling 10MB")
    shell.run("balancer set --mode membership")
    shell.run("alerts add behind --group app-classic --records 1000000")
    shell.run("alerts silence behind --for 1d --comment upgrade")
    Client(cluster)("PUT", "topics/metered/note", {"remark": "one batch"})
    return wait_until(complete, 60, "the ledger has the batch", 1)


def restart(cluster, load, node, stop, program=None):
    """The clients must work without the node, and again when it leads partitions."""
    def leads():
        cluster.shell(cluster.new).run("leaders elect", code=None)
        return {partition["LeaderId"] for partition in cluster.topics(node)["app-local"]} == set(NODES)

    print(f"{stop.__name__} node {node}, which runs {cluster.programs[node]}")
    stop(node)
    load.await_progress()
    cluster.programs[node] = program or cluster.programs[node]
    cluster.resume(node)
    wait_until(leads, 30, f"each node leads a partition; see {cluster.folder}", 1)
    load.rebalance()
    load.await_progress()


def upgrade(cluster, load, node):
    cluster.check(node)
    restart(cluster, load, node, cluster.leave, cluster.new)


def administer(cluster, program):
    """Creates, changes and deletes topics with the commands of a program."""
    def has_retention(node):
        wanted = {"ResourceType": 2, "ResourceName": kept, "ConfigurationKeys": ["retention.ms"]}
        with cluster.connection(node) as connection:
            [result] = connection.ask("DescribeConfigs", 4, Resources=[wanted])["Results"]
        return [config["Value"] for config in result["Configs"]] == ["86400000"]

    kept = f"kept-{uuid.uuid4().hex[:8]}"
    deleted = f"deleted-{uuid.uuid4().hex[:8]}"
    create_topics(cluster, program, {kept: [], deleted: CLOUD})
    for topic in kept, deleted:
        produce(cluster.settings("admin"), topic, [{"value": b"record", "partition": index} for index in PARTITIONS])
    cluster.shell(program).run(f"topics delete --topic {deleted}")
    cluster.shell(cluster.new).run(f"configs set --topic {kept} retention.ms=1d")
    await_topics(cluster, lambda known: deleted not in known, f"{deleted} is deleted")
    wait_until(lambda: all(map(has_retention, NODES)), 20, "all nodes know the config", 0.2)
    return kept


def administer_under(cluster, load, program):
    """Administers while a node with `program` is the active controller. Two nodes must have that program."""
    def attempt():
        node, epoch = cluster.controller()
        if cluster.programs[node] != program:
            restart(cluster, load, node, cluster.leave)
            return None
        topic = administer(cluster, program)
        return topic if cluster.controller() == (node, epoch) else None

    return wait_until(attempt, 60, f"a node with {program} stays the active controller")


def upgrade_all(cluster, load):
    """Returns the topics that were created meanwhile."""
    active = cluster.controller()[0]
    upgrade(cluster, load, (active + 1) % len(NODES))
    topics = []
    for majority, minority in (cluster.old, cluster.new), (cluster.new, cluster.old):
        topics.append(administer_under(cluster, load, majority))
        restart(cluster, load, cluster.controller()[0], cluster.kill)
        restart(cluster, load, cluster.nodes_with(minority)[0], cluster.kill)
        assert not any(cluster.folder.glob("*/data/apus-journal")), "the earlier release cannot replay a journal"
        assert not any(cluster.folder.glob("*/data/metadata-refused")), "a node may still go back"
        upgrade(cluster, load, cluster.nodes_with(cluster.old)[0])
    wait_until(lambda: len(list(cluster.folder.glob("*/data/apus-journal"))) == len(NODES), 20, "all nodes use a journal")
    return topics


def switch_on(cluster, load):
    """The steps of docs/start/upgrading.md for a cluster whose nodes are all upgraded."""
    for node in NODES:
        cluster.configure(node, ["apus.schema.registry.enable=true", f"apus.mirror.credentials.dir={cluster.folder.parent}/sources"])
        upgrade(cluster, load, node)
    shell = cluster.shell(cluster.new)
    shell.run("features upgrade --release-version 4.3")
    shell.run("features upgrade --feature kraft.version=1")
    for node in NODES:
        wait_until(lambda node=node: {"share.version", "streams.version", "kraft.version"} <= features(cluster, node), 20,
                   f"node {node} knows the features", 0.2)


def features(cluster, node):
    """The features that are on."""
    with cluster.connection(node) as connection:
        response = connection.ask("ApiVersions", 4, ClientSoftwareName="test", ClientSoftwareVersion="1")
    return {feature["Name"] for feature in response["FinalizedFeatures"] if feature["MaxVersionLevel"] > 0}


def use_share_group(cluster):
    def partitions_read():
        messages = consumer.poll(0.2)
        assert [message.error() for message in messages if message.error()] == []
        read.update(message.partition() for message in messages)
        return read == set(PARTITIONS)

    read = set()
    with ShareConsumer(cluster.application | {"group.id": "app-queue"}) as consumer:
        consumer.subscribe(["app-local"])
        wait_until(partitions_read, 30, "a share group gets records of all partitions")


def use_streams_group(cluster):
    def has_joined(node):
        topology = {"Epoch": 0, "Subtopologies": [{"SubtopologyId": "0", "SourceTopics": ["app-local"]}]}
        with cluster.connection(node) as connection:
            response = connection.ask(
                "StreamsGroupHeartbeat", 0, GroupId="app-streams", MemberId="one", MemberEpoch=0, RebalanceTimeoutMs=60_000,
                Topology=topology, ProcessId="one", ActiveTasks=[], StandbyTasks=[], WarmupTasks=[])
        return response["ErrorCode"] == 0

    wait_until(lambda: any(map(has_joined, NODES)), 20, "a member joins a streams group", 0.2)


def use_registry(cluster):
    schema = avro("Order", id="long")
    identifier = Registry(cluster).await_leader().register("app-local-value", schema)
    assert [Registry(cluster, node=node).get(f"/schemas/ids/{identifier}")["schema"] for node in NODES] == [schema["schema"]] * 3


def use_mirror(cluster):
    folder = cluster.folder.parent
    with apus_node(cluster.new, folder / "source") as node:
        source = Broker(cluster.new, node.start().port)
        source.shell.run("topics create --topic mirrored --partitions 1")
        source.write("mirrored", [b"first", b"second"])
        (folder / "sources" / "source.properties").write_text(f"bootstrap.servers={node.address}\n")
        shell = cluster.shell(cluster.new)
        shell.run("mirror create source --source source.properties --topics mirrored")
        await_topics(cluster, lambda known: "mirrored" in known, "the mirror has created its topic")
        assert consume(cluster.settings("admin"), "mirrored", 2) == [b"first", b"second"]
        shell.run("mirror promote source")


def use_table(cluster):
    create_topics(cluster, cluster.new, {"app-table": ["apus.table=append", "apus.table.lag.ms=500"]})
    produce(cluster.application, "app-table", [b"first", b"second"])
    wait_until(lambda: Registry(cluster).request("GET", "tables/app-table")[1].get("rows") == "2", 60, "the table has both rows", 0.5)


def await_uploads(cluster):
    wait_until(lambda: not list(cluster.folder.glob(f"*/data/app-tiered-0/{0:020}.log")), 30,
               "the first records of the tiered topic are only in the store", 0.5)


def test_schemas_are_imported_throughout_and_reused_ids_need_consent_after_the_last_node(cluster):
    def run(node, program):
        cluster.leave(node)
        cluster.programs[node] = program
        cluster.resume(node)

    def partition():
        return cluster.topics(0)["__apus_schemas"][0]

    def is_led_by(node):
        cluster.shell(cluster.new).run("leaders elect", code=None)
        return partition()["LeaderId"] == node

    def new_version():
        number = next(numbers)
        return {"subject": f"s{number}", "version": 1, "id": number} | avro(f"S{number}")

    def post(node, **body):
        return Registry(cluster, node=node).await_leader().request("POST", "/apus/v1/schemas/import", body)[0]

    def import_reserved(node):
        """As a mirror of 0.4.0 does: it reserves the id first, so the id looks used, and it cannot consent."""
        version = new_version()
        assert post(node, highest_ids={".": version["id"]}) == 200
        return post(node, versions=[version])

    def import_with(program):
        version = new_version()
        key = {"keytype": "SCHEMA", "subject": version["subject"], "version": 1, "magic": 1}
        produce(cluster.settings("admin"), "_schemas", [{"key": compact(key), "value": compact(version), "partition": 0}])
        assert cluster.shell(program).json("schemas import --execute")["versions"] == 1
        assert [Registry(cluster, node=node).get(f"/schemas/ids/{version['id']}")["schema"] for node in NODES] == [version["schema"]] * 3

    numbers = itertools.count(1)
    for node in NODES:
        cluster.configure(node, ["apus.schema.registry.enable=true"])
        run(node, cluster.old)
    Registry(cluster).await_leader()
    cluster.shell(cluster.old).run("topics create --topic _schemas --partitions 1 --config cleanup.policy=compact")
    await_topics(cluster, lambda known: {"_schemas", "__apus_schemas"} <= known.keys(), "both topics of schemas exist")
    leader, first, last = partition()["ReplicaNodes"]

    # The registry's leader runs the earlier release, and then this one.
    for upgraded in first, leader:
        run(upgraded, cluster.new)
        wait_until(lambda: is_led_by(leader), 30, f"node {leader} leads the registry", 1)
        assert [import_reserved(node) for node in NODES] == [200] * 3
        for program in cluster.old, cluster.new:
            import_with(program)

    run(last, cluster.new)
    wait_until(lambda: import_reserved(last) == 409, 20, "an id that looks used needs consent", 0.5)
    import_with(cluster.new)


def test_clients_lose_nothing_and_the_new_features_work_afterwards(cluster):
    with contextlib.ExitStack() as stack:
        load = start_load(cluster)
        stack.callback(load.abandon)
        load.await_progress()
        shown = use_service(cluster, cluster.old)
        await_uploads(cluster)

        created = upgrade_all(cluster, load)
        load.add_groups("app-all", load.plain)
        switch_on(cluster, load)

        cluster.shell(cluster.new).run(SWITCH_OFF)
        for use in use_share_group, use_streams_group, use_registry, use_mirror, use_table:
            use(cluster)
        restart(cluster, load, cluster.controller()[0], cluster.kill)
        load.finish()
    assert wait_until(lambda: shown_by_service(cluster), 30, "the inspector answers", 1) == shown
    for topic in created:
        found = read_to_end(cluster.settings("admin"), topic, PARTITIONS)
        assert {message.value() for messages in found.values() for message in messages} == {b"record"}
    assert deliver(Producer(cluster.application), created[0], [b"refused"]) == [KafkaError.TOPIC_AUTHORIZATION_FAILED]
