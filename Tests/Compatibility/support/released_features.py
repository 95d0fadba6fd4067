"""The schemas, tables, queues, streams groups, roles and mirrors of a release. test_released_features.py checks them.

    .local/venv/bin/python Tests/Compatibility/support/released_features.py PROGRAM VERSION

writes the archive of a release from 0.4.0 on to ReleasedData. As in released_store.py, the clock is shifted, and
libapus-fault-clock.so must be in the directory of PROGRAM. The archive's shown.json has the last responses of the API.

Each of two sites has one node. East has most of the data, and is killed with SIGKILL. West has inspection, and stops.
"""

import contextlib
import datetime
import json
import pathlib
import shutil
import signal
import sys
import tarfile
import tempfile
import uuid

import share_groups
from cluster import free_port, wait_until
from confluent_kafka import KafkaError, Producer, TopicPartition
from fake_connect import PLUGIN, FakeWorker
from managed import MANAGEMENT
from messages import Connection
from mirrors import Broker, Mirror
from records import deliver
from registries import Registry, avro, framed, json_schema, protobuf, referring
from released_data import STORED_PORT, new_archive, pack, stored_ports_refuse
from released_store import members, shift_clock, shifted_program
from secured import AUTHORIZER
from share_groups import ACCEPT, REJECT, RELEASE, Session
from single_node import SingleNode
from wire import lead_or_none

WRITTEN, OPENED = "2026-03-01T12:10:00+00:00", "2026-03-01T12:40:00+00:00"
TIMESTAMP = int(datetime.datetime.fromisoformat(WRITTEN).timestamp() * 1000)
CONFIGS = [
    "log.dirs=data", "apus.cloud.store=store", "apus.mirror.credentials.dir=sources", "log.retention.ms=-1",
    "apus.schema.registry.enable=true", AUTHORIZER, "super.users=User:ANONYMOUS", "log.index.size.max.bytes=4096",
    "metadata.log.max.record.bytes.between.snapshots=4096", "group.streams.initial.rebalance.delay.ms=0",
    "transaction.state.log.min.isr=1", "share.coordinator.state.topic.min.isr=1",
    *(f"group.{kind}.{config}" for kind in ("share", "streams")
      for config in ("assignment.interval.ms=0", "session.timeout.ms=3600000", "max.session.timeout.ms=3600000")),
    *(f"{topic}.{name}=1" for topic in ("offsets.topic", "transaction.state.log", "share.coordinator.state.topic")
      for name in ("num.partitions", "replication.factor"))]
SCHEMAS = {
    "orders-value": avro("Order", id="long"),
    "stock-value": avro("Stock", count="long"),
    "json": json_schema({"type": "object"}),
    "protobuf": protobuf('syntax = "proto3"; message Order { int64 id = 1; }'),
    "referring": referring(avro("Cart", order="Order"), "Order", "orders-value"),
    "deleted": avro("Deleted"),
}
TOPOLOGY = {"Epoch": 0, "Subtopologies": [
    {"SubtopologyId": "0", "SourceTopics": ["orders"], "StateChangelogTopics": [{"Name": "app-log"}]}]}
DEAD_LETTERS = "errors.deadletterqueue.group.enable=true"
# West has created these mirrors. Each has the topic `NAME-topic` and the group `NAME-readers`.
MIRRORS = ["standby", "failed-over", "failed-back", "reversed"]
CONNECTOR = {"name": "db", "connector.class": PLUGIN, "topics": "orders", "host": "a", "apus.tasks.min": "2",
             "apus.tasks.max": "2"}


class Site(Broker):
    """A cluster of one node, with a shifted clock and relative paths."""

    def __init__(self, program, folder, port, *extra):
        for name in "store", "sources":
            (folder / name).mkdir(parents=True)
        self.folder, self.shift = folder, shift_clock(folder, WRITTEN)
        program = shifted_program(program, folder)
        lines = [*CONFIGS, f"apus.management.listeners=PLAINTEXT://127.0.0.1:{port + MANAGEMENT}", *extra]
        super().__init__(program, port, SingleNode(program, folder, port, lines))
        self.api = Registry(self)

    @contextlib.contextmanager
    def running(self, end=signal.SIGTERM):
        self.node.start()
        try:
            wait_until(lambda: lead_or_none(self.port), 20, f"the node serves; see {self.folder}")
            self.api.await_leader()
            yield
            self.node.process.send_signal(end)
            assert self.node.process.wait(60) == (0 if end == signal.SIGTERM else -end)
        finally:
            self.node.kill()

    def create(self, topic, *configs):
        self.shell.run(f"topics create --topic {topic} --partitions 1", *(f"--config={config}" for config in configs))

    def append(self, topic, *values, keys=None):
        self.write(topic, [{"partition": 0, "key": key, "value": value, "timestamp": TIMESTAMP}
                           for key, value in zip(keys or [None] * len(values), values)], enable_idempotence=True)

    def is_read_only(self, topic):
        """Whether the topic refuses a record, although the shifted clock accepts its timestamp."""
        return deliver(Producer(self.client), topic, [{"timestamp": TIMESTAMP}]) == [KafkaError.POLICY_VIOLATION]

    def ask(self, api, version, **fields):
        with Connection(self.port) as connection:
            return connection.ask(api, version, **fields)


class Sites:
    """East and west, which have not started, and their mirrors. Only `worker` may be asked about connectors."""

    def __init__(self, program, folder, worker, ports=None):
        ports = ports or (free_port(), free_port())
        self.east = Site(program, folder / "east", ports[0], "apus.inspection.enable=false")
        self.west = Site(program, folder / "west", ports[1], "apus.inspection.enable=true",
                         "apus.inspection.interval.ms=1000", f"apus.connect.allowed.urls={worker.url}")
        self.folder, self.worker = folder, worker
        self.there = {name: Mirror(self.east, self.west, name=name) for name in MIRRORS}
        self.back = {name: mirror.opposite() for name, mirror in self.there.items()}


def write_schemas(east):
    for subject, schema in SCHEMAS.items():
        east.api.register(subject, schema)
    east.api("DELETE", "/subjects/deleted")
    east.api("PUT", "/config/orders-value", {"compatibility": "FULL"})
    east.api("PUT", "/mode/json", {"mode": "READONLY"})


def write_rows(east, topic, keys):
    """Appends a record for each letter of `keys`."""
    value = framed(east.api.get(f"/subjects/{topic}-value/versions/1")["id"], b"\x02")
    east.append(topic, *[value] * len(keys), keys=keys)


def table_at(east, topic, end):
    """The table's metadata if the table ends at this offset, and otherwise a false value."""
    status, table = east.api.request("GET", f"/iceberg/v1/namespaces/topics/tables/{topic}")
    snapshots = table["metadata"].get("snapshots") if status == 200 else None
    return snapshots and snapshots[-1]["summary"]["apus.positions"].startswith(f"0:{end}:") and table["metadata"]


def await_table(east, topic, end):
    return wait_until(lambda: table_at(east, topic, end), 20, f"{topic} ends at {end}; see {east.folder}", 0.2)


def write_tables(east):
    """Each table has the offsets 0 to 3, and its topic 3 to 5. So a table that is built again would lack rows."""
    for topic, mode in ("orders", "append"), ("stock", "upsert"):
        east.create(topic, f"apus.table={mode}", "apus.table.lag.ms=100", "apus.deletion.protection=true")
        for keys, end in ("abc", 3), ("a", 4):
            write_rows(east, topic, keys)
            await_table(east, topic, end)
        east.shell.run(f"configs set --topic {topic} apus.table.lag.ms=3600000")
        write_rows(east, topic, "bd")
        east.delete_records(topic, 0, 3)
    checkpoint = east.folder / "data" / "log-start-offset-checkpoint"
    wait_until(lambda: "stock 0 3" in checkpoint.read_text(), 20, "the deletions survive a kill", 0.2)


@contextlib.contextmanager
def worker_of(east, group):
    """A share session, and the delivery count of each job that it has acquired."""
    session = Session(east.port, group, share_groups.topic_id(east, f"{group}-jobs"), uuid.uuid4().hex)
    with session.connection:
        yield session, wait_until(lambda: session.fetch(10, True, 500)[1], 20, f"{group} gets jobs")


def letters(east, group):
    """The offsets of the jobs whose dead letters are listed."""
    return [int(letter["source_offset"]) for letter in east.shell.json(f"groups dead-letters -g {group}")["data"]]


def write_queue(east, group):
    """The group has a member. Of five jobs, it rejects 1 and 2, releases 3, and accepts the others."""
    topic = f"{group}-jobs"
    east.create(topic)
    east.append(topic, *(b"job %d" % offset for offset in range(5)))
    east.shell.run(f"configs set --group {group} errors.deadletterqueue.topic.name=dlq.{group} "
                   "errors.deadletterqueue.copy.record.enable=true apus.share.retry.backoff.ms=1000")
    east.shell.run(f"groups reset-offsets -g {group} -t {topic} --share --to-earliest --execute")
    joined = east.ask("ShareGroupHeartbeat", 1, GroupId=group, MemberId="first", SubscribedTopicNames=[topic])
    assert joined["ErrorCode"] == 0, joined
    with worker_of(east, group) as (session, jobs):
        assert jobs == dict.fromkeys(range(5), 1), jobs
        assert session.ask("ShareAcknowledge", [(0, 4, [ACCEPT, REJECT, REJECT, RELEASE, ACCEPT])]) == ((), {})


def write_queues(east):
    """`redriven` has sent the first of its two letters back. The letters of `waiting` lack their topic."""
    east.create("dlq.redriven", DEAD_LETTERS)
    write_queue(east, "redriven")
    wait_until(lambda: letters(east, "redriven") == [1, 2], 20, "the letters are written", 0.2)
    east.shell.run("groups redrive -g redriven --letter 0:0")
    write_queue(east, "waiting")


def streams_heartbeat(east, epoch, **fields):
    return east.ask("StreamsGroupHeartbeat", 0, GroupId="app", MemberId="first", MemberEpoch=epoch, **fields)


def write_streams_group(east):
    """A member that has the only task."""
    def join():
        response = streams_heartbeat(east, 0, RebalanceTimeoutMs=600_000, Topology=TOPOLOGY, ProcessId="process",
                                     ActiveTasks=[], StandbyTasks=[], WarmupTasks=[])
        return response["ActiveTasks"]

    wait_until(join, 20, "the member has its task", 0.2)


def apply(east, topics, *options):
    """Runs `apus apply` with a set that declares these topics."""
    (east.folder / "set.yaml").write_text(json.dumps([{"kind": "Topic", "name": topic} for topic in topics]))
    return east.shell.run("apply set.yaml --set shop", *options)


def write_access(east):
    east.shell.run("roles add shop User:ann Group:shop-team --preset developer --prefix shop.")
    east.shell.run("roles add interns User:ann")
    east.shell.run("acls add --deny-principal Role:interns --operation write --topic shop.pay")


def write_mirrors(sites):
    """Each copy has `shared`. Before the failover, east alone gets `stranded`, and afterwards west gets `new`."""
    east, west = sites.east, sites.west
    for name, mirror in sites.there.items():
        topic = mirror.topic("topic")
        east.append(topic, b"shared")
        east.commit(f"{name}-readers", TopicPartition(topic, 0, 1))
        mirror.create(*(["--schemas", "--queues"] if name == "standby" else []))
        mirror.await_ends(topic)
        mirror.run("sync")
        if name.startswith("failed"):
            mirror.run("failover")
            east.append(topic, b"stranded")
            west.append(topic, b"new")
    assert sites.back["failed-back"].turn("failback")["step"] == "done"
    assert sites.there["reversed"].turn("reverse")["step"] == "done"
    sites.back["failed-back"].await_ends("failed-back-topic")


def scalings(west):
    """When and why the inspector has scaled each connector."""
    return [(one["scaled_at"], one["scaling"]) for one in west.api.get("connect/shop")["connectors"] if one["scaling"]]


def write_connector(sites):
    sites.worker.configs["db"] = CONNECTOR
    sites.west.api("PUT", "connect/shop", {"urls": [sites.worker.url], "tasks_per_worker": 2})
    wait_until(lambda: scalings(sites.west), 20, "the connector is scaled", 0.2)


def write_lost_end(west):
    """Leaves an incident in the file `log-incidents`."""
    with west.running():
        west.create("lossy")
        west.append("lossy", b"record")
    (west.folder / "data" / ".kafka_cleanshutdown").unlink()
    (west.folder / "data" / "lossy-0" / f"{0:020}.log").write_bytes(b"")


def shown(sites):
    """What the API shows of the stored data, without what changes while the sites run."""
    east, west = sites.east, sites.west
    link = ["name", "source", "source_cluster_id", "topic_patterns", "group_patterns", "schemas", "queues", "reversal"]
    return {
        "roles": east.api.list("roles"),
        "streams groups": east.ask("StreamsGroupDescribe", 0, GroupIds=["app"])["Groups"],
        "share groups": [members(group["Members"], "MemberId", "MemberEpoch", "SubscribedTopicNames")
                         for group in east.ask("ShareGroupDescribe", 1, GroupIds=["redriven", "waiting"])["Groups"]],
        "configs": [east.shell.configs(entity) for entity in ("--topic orders", "--topic stock", "--group waiting")],
        "schemas": [site.api.get("/schemas", deleted="true") for site in (east, west)],
        "subjects": [east.api.get(path) for path in ("/subjects", "/config/orders-value", "/mode/json")],
        "mirrors": [members(site.api.list("mirrors"), *link) for site in (east, west)],
        "failover": members(west.api.get("mirrors/failed-over")["topics"], "topic", "state", "since"),
        "connect": members([west.api.get("connect/shop")], "urls", "tasks_per_worker"),
    }


def streams_group_has_loaded(east):
    return east.ask("StreamsGroupDescribe", 0, GroupIds=["app"])["Groups"][0]["ErrorCode"] == 0


@contextlib.contextmanager
def opened(program, archive, folder):
    """The running sites of an archive."""
    with stored_ports_refuse(), FakeWorker() as worker:
        sites = Sites(program, folder, worker)
        for site in sites.east, sites.west:
            shutil.rmtree(site.folder / "data")
            shift_clock(site.folder, OPENED)
        with tarfile.open(archive) as tar:
            tar.extractall(folder)
        with sites.east.running(), sites.west.running():
            wait_until(lambda: streams_group_has_loaded(sites.east), 20, "the coordinator has loaded the groups")
            yield sites


def main(program, version):
    archive = new_archive(f"features-{version}")
    with tempfile.TemporaryDirectory() as name, FakeWorker() as worker:
        folder = pathlib.Path(name)
        sites = Sites(program, folder, worker, (STORED_PORT, STORED_PORT + 50))
        east, west = sites.east, sites.west
        write_lost_end(west)
        with west.running(), east.running(signal.SIGKILL):
            for site in east, west:
                site.shell.run("features upgrade --feature share.version=2")
            write_schemas(east)
            write_access(east)
            apply(east, ["declared", "dropped"])
            write_mirrors(sites)
            write_connector(sites)
            write_queues(east)
            write_tables(east)
            write_streams_group(east)
            (folder / "shown.json").write_text(json.dumps(shown(sites), indent=1))
            assert table_at(east, "orders", 4) and table_at(east, "stock", 4), "some records are not in the tables"
        pack(folder, ["east/data", "east/store", "west/data", "west/store", "shown.json"], archive, east.shift)
    print(f"wrote {archive}")


if __name__ == "__main__":
    main(*sys.argv[1:])
