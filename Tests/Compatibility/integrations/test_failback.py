"""`apus mirror failback`, `reverse` and `export`, and mirrors with a start or reserved names. East is the first source."""

import base64
import contextlib
import hashlib
import json
import os
import re
import shutil
import signal
import struct
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace

import pytest
import share_groups
from cluster import Cluster, create_topic, free_port, wait_until
from confluent_kafka import Consumer, KafkaError, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from managed import MANAGEMENT, Client
from mirrors import EARLIEST, Broker, Mirror, mirroring_broker, numbered
from registries import ENABLED, Registry, avro
from secured import AUTHORIZER, PLAIN, SECRETS, jaas
from wire import Wire, batch

# The offset of the port with logins from that of a node.
LOGINS = 50


@pytest.fixture
def site(apus, tmp_path, request):
    """Starts a cluster of one node. The indirect parameter maps its port to further configs."""
    lines = getattr(request, "param", lambda port: ())
    with contextlib.ExitStack() as stack:
        yield lambda name: stack.enter_context(mirroring_broker(apus, tmp_path / name, lines))


def configured(lines):
    return pytest.mark.parametrize("site", [lines], indirect=True, ids=["sites"])


@pytest.fixture
def east(site):
    return site("east")


@pytest.fixture
def west(site):
    return site("west")


@pytest.fixture
def there(east, west):
    """The mirror in west."""
    return Mirror(east, west)


@pytest.fixture
def back(there):
    """The mirror in east, which the first turn creates."""
    return there.opposite()


def begin(mirror, *options, **configs):
    """Returns a mirrored topic with ten records."""
    topic = mirror.topic(**configs)
    mirror.source.write(topic, numbered("shared", 10))
    mirror.create(*options)
    mirror.await_ends(topic)
    return topic


def labelled(label, count):
    return [record["value"].encode() for record in numbered(label, count)]


def actions(answer):
    return {row["topic"]: row["action"] for row in answer["topics"]}


def divergences(answer):
    """The divergence, east's end and west's end of each partition with a tail. The answer must have one topic."""
    [row] = answer["topics"]
    return {one["partition"]: (int(one["diverged_at"]), int(one["own_end"]), int(one["source_end"]))
            for one in row["partitions"] if one["diverged_at"] != one["own_end"]}


def aside_topics(broker):
    return [row["topic"] for row in broker.shell.json("mirror export")["data"]]


def exported(broker):
    """The records of the only aside topic."""
    [topic] = aside_topics(broker)
    return [json.loads(line) for line in broker.shell.run("mirror export", topic).stdout.splitlines()]


def exported_values(broker):
    return [base64.b64decode(record["value"]) for record in exported(broker)]


def encoded(data):
    return None if data is None else base64.b64encode(data).decode()


def crash(*brokers):
    for broker in brokers:
        broker.node.stop(signal.SIGKILL)
        broker.node.start()


# Failback


def test_a_drill_there_and_back_keeps_every_record(east, west, there, back):
    topic, group = begin(there, partitions=2), f"{there.name}-readers"
    there.run("failover")
    unusual = [{"key": None, "value": b""}, {"key": b"\0\xff", "value": None, "headers": [("twice", None), ("twice", b"")]}]
    east.write(topic, numbered("stranded", 23) + [record | {"partition": 0} for record in unusual], enable_idempotence=True)
    east.commit(group, TopicPartition(topic, 0, 35))
    west.write(topic, numbered("new", 80, partitions=2), enable_idempotence=True)
    west.commit(group, TopicPartition(topic, 0, 12))
    stranded = east.records(topic)[0][10:]

    plan = back.run("failback", "--source", back.file.name, "--dry-run").stdout

    assert f"{topic}-0 at offset 10; it ends at 35 here, and at 50 at the other site" in plan
    assert "compared only near their divergence" in plan
    assert (east.offsets(topic), east.shell.json("mirror list")["data"], aside_topics(east)) == ([35, 0], [], [])

    answer = back.turn("failback")

    assert (answer["step"], actions(answer), divergences(answer)) == ("done", {topic: "cut"}, {0: (10, 35, 50)})
    assert aside_topics(east) == [answer["topics"][0]["aside_topic"]]
    back.assert_equal(topic)
    assert east.is_read_only(topic)
    assert back.turn("failback")["step"] == "done"

    assert actions(back.turn("reverse")) == {topic: "resume"}

    assert west.is_read_only(topic)
    assert east.committed(group, topic).offset == 12
    east.write(topic, [b"home"], enable_idempotence=True)
    there.assert_equal(topic)
    assert west.values(topic) == [*labelled("shared", 10), *labelled("new", 80)[::2], b"home"]
    assert exported(east) == [
        {"partition": 0, "offset": one.offset, "timestamp": one.time[1], "key": encoded(one.key), "value": encoded(one.value),
         "headers": [{"key": key, "value": encoded(value)} for key, value in one.headers or []]} for one in stranded]
    assert aside_topics(west) == []


def with_own_listener(port):
    """The broker reads its own logs through another listener than the other site does."""
    own = f"PLAINTEXT://127.0.0.1:{port},INTERNAL://127.0.0.1:{port + LOGINS}"
    return [f"listeners={own},CONTROLLER://127.0.0.1:{port + 100}", "inter.broker.listener.name=INTERNAL",
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,INTERNAL:PLAINTEXT"]


@configured(with_own_listener)
def test_the_sites_compare_their_logs_without_sending_them(east, west, there, back):
    topic, counter = begin(there), 'apus_network_sent_bytes_total{listener="PLAINTEXT"}'
    east.write(topic, [os.urandom(500_000)])
    there.await_ends(topic)
    there.run("failover")
    east.write(topic, [b"stranded"])
    before = west.node.metric(counter)

    assert divergences(back.turn("failback", "--dry-run")) == {0: (11, 12, 11)}

    assert 0 < west.node.metric(counter) - before < 500_000


@configured(lambda port: [f"apus.management.listeners=PLAINTEXT://127.0.0.1:{port + MANAGEMENT}"])
def test_the_sites_compare_batches_by_sha_256(east, west, there):
    topic, sent = begin(there), bytes(batch([b"chosen by a producer"]))
    with Wire(east.port) as wire:
        assert wire.produce(topic, sent).base_offset == 10
    there.await_ends(topic)

    answer = Client(west)("GET", f"/apus/v1/mirrors/{there.name}/hashes", topic=topic, partition=0, offset=10, max_bytes=1)

    assert base64.b64encode(hashlib.sha256(sent[21:43] + sent[61:]).digest()).hex() in answer["payload"]


def test_a_failback_without_a_failover_is_refused(east, there, back):
    topic = begin(there)

    assert "is not promoted" in back.refusal("failback")

    east.write(topic, [b"later"])
    there.assert_equal(topic)


def test_a_transaction_that_only_east_has_committed_is_set_aside_whole(east, west, there, back):
    topic = begin(there)
    committed, aborted = east.transaction(topic, [b"committed"]), east.transaction(topic, [b"aborted"])
    east.write(topic, [b"between"])
    there.await_ends(topic)
    there.run("failover")
    west.write(topic, [b"new"])
    committed.commit_transaction()
    aborted.abort_transaction()
    wait_until(lambda: east.offsets(topic) == [15], 20, "the markers are written")

    assert divergences(back.turn("failback")) == {0: (13, 15, 16)}

    back.assert_equal(topic)
    crash(east)
    assert exported_values(east) == [b"committed"]
    back.turn("reverse")
    east.transaction(topic, [b"home"]).commit_transaction()
    wait_until(lambda: east.offsets(topic) == [18], 20, "the marker is written")
    there.assert_equal(topic)
    assert east.values(topic, "read_committed")[10:] == [b"between", b"new", b"home"]


def interrupt(mirror, command):
    """Runs a turn until it has stopped the old source, and gives up waiting for a transaction there."""
    wait_until(lambda: "has an open transaction" in mirror.refusal(command, "--wait", 2), 20, "the old source is stopped")


def test_a_failback_waits_for_an_open_transaction_and_continues_after_a_kill(east, west, there, back):
    topic = begin(there)
    there.run("failover")
    west.write(topic, [b"new"])
    producer = east.transaction(topic, [b"stranded"])

    interrupt(back, "failback")
    crash(east)

    assert east.is_read_only(topic)
    producer.commit_transaction()
    assert back.json("failback")["step"] == "done"
    back.assert_equal(topic)
    assert exported_values(east) == [b"stranded"]


def test_a_failback_that_was_given_up_can_begin_again(east, west, there, back):
    topic = begin(there)
    there.run("failover")
    west.write(topic, [b"new"])
    producer = east.transaction(topic, [b"stranded"])
    interrupt(back, "failback")

    back.run("failover")

    producer.commit_transaction()
    east.write(topic, [b"later"])
    back.turn("failback")
    back.assert_equal(topic)
    assert exported_values(east) == [b"stranded", b"later"]


def test_a_source_that_has_lost_copied_records_diverges_before_the_failover(east, west, there, back, tmp_path):
    topic, data = begin(there), east.node.folder / "data"
    east.node.stop()
    shutil.copytree(data, tmp_path / "older")
    east.node.start()
    east.write(topic, numbered("lost", 5))
    there.await_ends(topic)
    east.node.lose_disk()
    there.run("failover")
    shutil.copytree(tmp_path / "older", data)
    east.node.start()
    east.write(topic, numbered("stranded", 5))

    assert divergences(back.turn("failback")) == {0: (10, 15, 15)}

    back.assert_equal(topic)
    assert east.values(topic)[10:] == labelled("lost", 5)
    assert exported_values(east) == labelled("stranded", 5)


def test_a_replica_that_was_offline_during_the_cut_drops_its_tail(apus, west, tmp_path):
    (tmp_path / "sources").mkdir()
    lines = [f"apus.mirror.credentials.dir={tmp_path}/sources", "offsets.topic.num.partitions=1"]
    with Cluster(apus, tmp_path / "east", free_port(), extra=lines, serves_metrics=True).running() as cluster:
        east = Broker(apus, cluster.port, SimpleNamespace(folder=tmp_path))
        there = Mirror(east, west)
        back, topic = there.opposite(), f"{there.name}-orders"

        def stored(node):
            segments = sorted((cluster.folder / str(node) / "data" / f"{topic}-0").glob("*.log"))
            return re.findall(rb"(?:shared|stranded|new) \d+", b"".join(segment.read_bytes() for segment in segments))

        # `Broker` asks only node 0, so that node must lead.
        create_topic(AdminClient(east.client), NewTopic(topic, 1, replica_assignment=[[0, 1, 2]]))
        east.write(topic, numbered("shared", 10))
        there.create()
        there.assert_equal(topic)
        there.run("failover")
        east.write(topic, numbered("stranded", 25))
        west.write(topic, numbered("new", 40))
        wait_until(lambda: len(stored(2)) == 35, 20, "the replica has the tail")
        assert cluster.leave(2) == 0

        assert actions(back.turn("failback")) == {topic: "cut"}
        back.assert_equal(topic)
        cluster.start(2)

        wait_until(lambda: cluster.is_in_sync(topic), 20, "the replica is in sync")
        assert [stored(node) for node in range(3)] == [labelled("shared", 10) + labelled("new", 40)] * 3
        assert exported_values(east) == labelled("stranded", 25)
        assert topic not in east.shell.run("leaders losses").stdout
        cluster.check_file_calls()


@configured(lambda port: ["log.cleaner.backoff.ms=100"])
def test_a_value_that_the_tail_has_compacted_away_is_copied_again(east, west, there, back):
    topic = begin(there, cleanup_policy="compact", segment_ms=1, min_cleanable_dirty_ratio=0)
    there.run("failover")
    west.write(topic, [{"key": "new", "value": "new"}])
    east.write(topic, [{"key": "key 0", "value": "stranded"}])

    def is_compacted():
        east.write(topic, [{"key": os.urandom(8), "value": "rolls the segment"}])
        return b"shared 0" not in east.values(topic)

    wait_until(is_compacted, 10, "east has removed the old value", pause=0.2)
    tail = east.values(topic)[9:]

    assert actions(back.turn("failback")) == {topic: "recopy"}

    back.assert_equal(topic)
    assert east.values(topic) == [*labelled("shared", 10), b"new"]
    assert exported_values(east) == tail


@configured(lambda port: ["log.local.retention.bytes=1"])
@pytest.mark.parametrize(("config", "value"), [("remote.storage.enable", "true"), ("apus.storage", "cloud")], ids=["tiered", "cloud"])
def test_a_topic_with_a_tail_in_the_store_is_copied_again(east, west, there, back, config, value):
    topic, tail = begin(there, segment_bytes=1 << 20, **{config: value}), [os.urandom(300_000) for _ in range(10)]
    there.run("failover")
    west.write(topic, [b"new"])
    east.write(topic, tail)
    if value != "cloud":
        east.node.await_cold(topic, 11)

    assert actions(back.turn("failback")) == {topic: "recopy"}

    back.assert_equal(topic)
    assert east.shell.configs(f"--topic {topic}")[config] == value
    assert exported_values(east) == tail


def test_a_protected_topic_is_not_copied_again_and_stays_writable(east, west, there, back):
    topic = begin(there, apus_storage="cloud", apus_deletion_protection="true")
    there.run("failover")
    east.write(topic, [b"stranded"])
    assert west.shell.configs(f"--topic {topic}")["apus.deletion.protection"] == "true"

    for options in (["--dry-run"], []):
        assert "it must be copied anew, but the topic is protected" in back.refusal("failback", *options)

    assert (east.shell.json("mirror list")["data"], aside_topics(east)) == ([], [])
    east.write(topic, [b"later"])
    east.shell.run(f"topics alter -t {topic} -c apus.deletion.protection=false")

    assert actions(back.turn("failback")) == {topic: "recopy"}

    back.assert_equal(topic)
    assert exported_values(east) == [b"stranded", b"later"]


@pytest.mark.parametrize("mode", ["append", "off"])
def test_a_table_is_deleted_only_with_consent(east, there, back, mode):
    topic = begin(there, apus_storage="cloud", apus_table="append")
    east.shell.run(f"topics alter -t {topic} -c apus.table={mode}")
    there.run("failover")
    east.write(topic, [b"stranded"])

    for options in (["--dry-run"], []):
        assert "deletes its table" in back.refusal("failback", *options)

    east.write(topic, [b"later"])
    assert actions(back.turn("failback", "--discard-earlier")) == {topic: "recopy"}
    assert exported_values(east) == [b"stranded", b"later"]
    assert "__aside." not in east.shell.run("export --kind Topic").stdout


def test_topics_that_were_created_deleted_or_grown_meanwhile(east, west, there, back):
    grown, deleted, again = topics = [there.topic(name) for name in ("grown", "deleted", "again")]
    there.create()
    for topic in topics:
        east.write(topic, [b"shared"])
        there.await_ends(topic)
    there.run("failover")
    for topic in (deleted, again):
        west.shell.run(f"topics delete -t {topic}")
        wait_until(lambda topic=topic: not west.offsets(topic), 20, "the topic is deleted")
    created, own = back.topic("created"), there.topic("own")
    for topic in (created, back.topic("again")):
        west.write(topic, [b"new"])
    east.shell.run(f"topics alter -t {grown} --partitions 2")
    wait_until(lambda: east.offsets(grown) == [1, 0], 20, "east has the partition")
    east.write(grown, [{"partition": 1, "value": "stranded"}])

    assert "it has 2 partitions here" in back.refusal("failback")

    west.shell.run(f"topics alter -t {grown} --partitions 3")
    wait_until(lambda: west.offsets(grown) == [1, 0, 0], 20, "west has the partitions")
    west.write(grown, numbered("new", 6, partitions=3))

    assert actions(back.turn("failback")) == {grown: "cut", created: "create", deleted: "keep", own: "keep", again: "conflict"}

    for topic in (grown, created):
        back.assert_equal(topic)
    for topic in (deleted, again, own):
        east.write(topic, [b"later"])
    assert [east.values(topic) for topic in (deleted, again, own)] == [[b"shared", b"later"]] * 2 + [[b"later"]]
    assert [(record["partition"], record["offset"]) for record in exported(east)] == [(1, 0)]


def test_a_group_that_only_east_has_skips_no_new_record(east, west, there, back):
    topic = begin(there)
    there.run("failover")
    east.write(topic, numbered("stranded", 5))
    west.write(topic, numbered("new", 20))
    offsets = {f"{there.name}-ahead": 15, "ahead": 15, "behind": 3}
    for group, offset in offsets.items():
        east.commit(group, TopicPartition(topic, 0, offset))

    back.turn("failback")

    assert [east.committed(group, topic).offset for group in offsets] == [10, 10, 3]


def test_no_topic_is_cut_while_a_group_reads_it(east, there, back):
    topic = begin(there)
    there.run("failover")
    east.write(topic, [b"stranded"])

    with contextlib.closing(Consumer(east.client | {"group.id": "readers", "auto.offset.reset": "earliest"})) as consumer:
        consumer.subscribe([topic])
        wait_until(lambda: consumer.poll(0.1) is not None and consumer.assignment(), 20, "the group reads")
        assert "group 'readers' has members" in back.refusal("failback")
        east.write(topic, [b"later"])

    wait_until(lambda: back.turn("failback", code=None)["step"] == "done", 20, "the group has left")
    assert exported_values(east) == [b"stranded", b"later"]


def with_logins(port):
    """ACLs, which do not apply to the tests' own clients, and a listener for alice."""
    return [AUTHORIZER, "super.users=User:ANONYMOUS", "sasl.enabled.mechanisms=PLAIN",
            f"listeners=PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{port + 100},SASL_PLAINTEXT://127.0.0.1:{port + LOGINS}",
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT",
            f"listener.name.sasl_plaintext.plain.sasl.jaas.config={jaas(PLAIN, user_alice=SECRETS['alice'])}"]


@configured(with_logins)
def test_a_drill_leaves_the_declared_resources_as_they_were(east, there, back, tmp_path):
    topic, file = begin(there), tmp_path / "all.yaml"
    file.write_text(json.dumps([{"kind": "Topic", "name": topic},
                                {"kind": "Role", "name": "shop", "members": ["User:alice"], "preset": "developer", "prefix": there.name}]))
    east.shell.run("apply", file)
    there.run("failover")
    east.write(topic, [b"stranded"])

    back.turn("failback")
    back.run("sync")
    back.turn("reverse")

    [aside] = aside_topics(east)
    assert aside in east.shell.run("acls list").stdout
    east.shell.run("apply --check", file)
    east.shell.run("topics delete --topic", aside)
    wait_until(lambda: aside not in east.shell.run("acls list").stdout, 10, "the ACLs are deleted with the topic")
    east.shell.run("apply --check", file)


def test_a_failover_without_its_source_names_what_it_could_not_compare(east, there):
    begin(there)
    east.node.stop(signal.SIGKILL)

    assert "  groups: changes at the source" in there.run("failover").stdout

    east.node.start()


@configured(with_logins)
def test_a_revoked_permission_does_not_return_with_a_turn(east, west, there, back):
    topic = begin(there, "--acls")

    def change(broker, verb, user):
        broker.shell.run(f"acls {verb} --allow-principal User:{user} --operation Read --topic {topic}")

    def await_readers(broker, *users):
        wait_until(lambda: set(re.findall(r"User:(\w+)", broker.shell.run(f"acls list --topic {topic}").stdout)) == set(users),
                   10, f"the readers are {users}", pause=0.3)

    for user in ("alice", "bob"):
        change(east, "add", user)
    await_readers(west, "alice", "bob")
    there.run("failover")
    change(west, "remove", "bob")
    change(west, "add", "carol")
    await_readers(west, "alice", "carol")

    assert "User:bob" in str(back.turn("failback", "--dry-run")["omissions"])
    back.turn("failback")
    await_readers(east, "alice", "carol")

    back.turn("reverse")
    change(east, "remove", "carol")
    await_readers(west, "alice")


@configured(with_logins)
def test_the_members_of_a_role_follow_there_and_back(east, west, there, back):
    topic = begin(there, "--acls")

    def await_members(broker, *members):
        wait_until(lambda: [role["members"] for role in broker.shell.json("roles list")] == [list(members)], 10,
                   f"the members are {members}", pause=0.3)

    east.shell.run(f"acls add --allow-principal Role:readers --operation Read --topic {topic}")
    east.shell.run("roles add readers Group:staff User:bob User:eve")
    await_members(west, "Group:staff", "User:bob", "User:eve")
    east.shell.run("roles remove readers User:eve")
    await_members(west, "Group:staff", "User:bob")
    there.run("failover")
    west.shell.run("roles remove readers User:bob")
    west.shell.run("roles add readers User:carol")
    await_members(west, "Group:staff", "User:carol")

    assert "User:bob in Role:readers" in str(back.turn("failback", "--dry-run")["omissions"])
    back.turn("failback")
    await_members(east, "Group:staff", "User:carol")


@configured(with_logins)
def test_the_source_adds_no_member_to_a_role_that_covers_a_topic_of_the_target(east, west, there):
    def members():
        return {role["name"]: role["members"] for role in west.shell.json("roles list")}

    topic = begin(there, "--acls")
    west.shell.run(f"topics create --topic {topic}-own --partitions 1")
    for broker in west, east:
        broker.shell.run(f"acls add --allow-principal Role:wide --topic {topic} --resource-pattern-type prefixed")
    east.shell.run(f"acls add --allow-principal Role:narrow --topic {topic}")
    for role in "wide", "narrow":
        east.shell.run(f"roles add {role} User:eve")
    wait_until(lambda: members().get("narrow"), 10, "the later member is copied", pause=0.3)
    assert members()["wide"] == []


@configured(with_logins)
def test_the_turns_need_the_rights_that_the_manual_names(east, west, there, back):
    grant = "acls add --allow-principal User:alice"
    for mirror in (there, back):
        mirror.file.write_text("\n".join([
            f"bootstrap.servers=127.0.0.1:{mirror.source.port + LOGINS}", "security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN",
            f"sasl.jaas.config={jaas(PLAIN, username='alice', password=SECRETS['alice'])}"]))
        mirror.source.shell.run(f"{grant} --topic * --operation Read --operation DescribeConfigs")
        mirror.source.shell.run(f"{grant} --group * --operation Describe --operation DescribeConfigs")
    east.shell.run(f"{grant} --cluster --operation Describe")
    topic = begin(there)
    there.run("failover")

    assert "Describe on that cluster" in back.refusal("failback")
    east.write(topic, [b"stranded"])
    west.shell.run(f"{grant} --cluster --operation Describe")
    back.turn("failback")

    assert "Alter on that cluster" in back.refusal("reverse")
    west.write(topic, [b"new"])
    west.shell.run(f"{grant} --cluster --operation Alter")
    back.turn("reverse")

    east.write(topic, [b"home"])
    there.assert_equal(topic)
    assert west.values(topic)[10:] == [b"new", b"home"]


@pytest.mark.http
@configured(lambda port: [*ENABLED, "log.local.retention.bytes=1", "quota.window.num=2",
                          f"apus.management.listeners=PLAINTEXT://127.0.0.1:{port + MANAGEMENT}"])
@pytest.mark.parametrize("is_tiered", [False, True], ids=["local", "tiered-with-quotas"])
def test_records_keep_the_schemas_that_each_site_has_registered(east, west, there, back, is_tiered):
    configs = {"remote_storage_enable": "true", "segment_bytes": 1 << 20} if is_tiered else {}
    topic, registries = there.topic(**configs), {broker: Registry(broker).await_leader() for broker in (east, west)}
    if is_tiered:
        for broker in (east, west):
            broker.shell.run("quotas set --client apus-mirror consumer_byte_rate=250000 producer_byte_rate=250000")

    def write(broker, field):
        """Writes the number 42 with a new schema. In a tiered topic it takes a segment, and exceeds the quota."""
        schema_id = registries[broker].register(f"{topic}-value", avro("Event", **{field: ("int", 0)}))
        headers = [("padding", os.urandom(600_000 if is_tiered else 0))]
        broker.write(topic, [{"value": struct.pack(">biB", 0, schema_id, 84), "headers": headers}])

    def decoded(broker, name, count):
        return list(map(json.loads, broker.shell.run(f"consume --topic {name} --from-beginning --decode -n {count}").stdout.splitlines()))

    write(east, "shared")
    there.create("--schemas", "--storage", "tiered" if is_tiered else "local")
    there.await_ends(topic)
    there.run("failover")
    write(east, "stranded")
    write(west, "new")
    if is_tiered:
        for broker in (east, west):
            broker.node.await_cold(topic, 1)

    assert actions(back.turn("failback")) == {topic: "recopy" if is_tiered else "cut"}
    back.turn("reverse")

    write(east, "home")
    there.assert_equal(topic)
    assert decoded(east, topic, 3) == decoded(west, topic, 3) == [{"shared": 42}, {"new": 42}, {"home": 42}]
    assert decoded(east, aside_topics(east)[0], 1) == [{"stranded": 42}]


@configured(lambda port: [*share_groups.QUICK, "share.coordinator.state.topic.replication.factor=1",
                          "share.coordinator.state.topic.min.isr=1"])
def test_a_share_group_gets_new_jobs_at_offsets_that_it_had_finished(east, west, there, back):
    topic, group = begin(there, "--queues"), f"{there.name}-workers"

    def work(broker, count):
        return broker.shell.run(f"consume --topic {topic} --share-group {group} --max-messages {count}").stdout.splitlines()

    def await_start(broker, offset):
        node = SimpleNamespace(port=broker.port, processes=[0])
        wait_until(lambda: [start for start, _ in share_groups.offsets(node, group) or []] == [offset],
                   20, f"the queue starts at {offset}", pause=0.2)

    east.shell.run(f"configs set --group {group} share.auto.offset.reset=earliest")
    work(east, 8)
    await_start(west, 8)
    there.run("failover")
    east.write(topic, numbered("stranded", 5))
    work(east, 7)
    await_start(east, 15)
    west.write(topic, numbered("new", 3))
    assert work(west, 3) == ["shared 8", "shared 9", "new 0"]
    await_start(west, 11)

    back.turn("failback")
    back.turn("reverse")

    assert work(east, 2) == ["new 1", "new 2"]
    assert west.shell.configs(f"--group {group}")["share.auto.offset.reset"] == "earliest"


@configured(lambda port: [*share_groups.QUICK, "share.coordinator.state.topic.replication.factor=1",
                          "share.coordinator.state.topic.min.isr=1"])
def test_a_failover_repeats_no_finished_job_behind_a_kept_one(east, west, there):
    topic, group = begin(there, "--queues"), f"{there.name}-workers"
    east.shell.run(f"configs set --group {group} share.delivery.count.limit=2 apus.share.retry.backoff.ms=0")
    east.shell.run(f"groups reset-offsets -g {group} -t {topic} --share --to-earliest --execute")
    worker = share_groups.Session(east.port, group, share_groups.topic_id(east, topic), "worker")
    finished = set()

    def work():
        for offset in worker.fetch(10, True, 500)[1]:
            kind = share_groups.ACCEPT if offset else share_groups.RELEASE
            assert worker.ask("ShareAcknowledge", [(offset, offset, [kind])])[0] == ()
            finished.add(offset)
        return len(finished) == 10 and topic in east.shell.run(f"groups dead-letters -g {group}").stdout

    def take():
        return west.shell.run(f"consume --topic {topic} --share-group {group} --max-messages 1").stdout.splitlines()

    wait_until(work, 30, "the first job is kept, and the others are finished")
    there.run("sync")
    east.node.stop(signal.SIGKILL)
    there.run("failover")
    west.write(topic, [b"new"])

    assert take() == ["new"]
    west.shell.run(f"groups redrive -g {group} --all")
    assert take() == ["shared 0"]


def test_writes_at_the_old_source_are_reported_until_the_failback(east, west, there, back):
    quiet, topic = there.topic("quiet"), begin(there)
    there.await_ends(quiet)
    there.run("failover")
    # West's own records must not hide east's.
    west.write(topic, numbered("new", 20))

    east.write(topic, [b"late"])

    assert wait_until(lambda: there.json("status")["late_topics"], 20, "the write is reported", pause=0.5) == [topic]
    back.turn("failback")
    back.await_ends(topic)
    wait_until(lambda: not there.json("status")["late_topics"], 20, "copies are no late writes", pause=0.5)


# Reverse


def test_a_swap_leaves_the_configs_of_a_group_that_stays(east, west, there, back):
    begin(there)
    group = f"{there.name}-stayers"
    east.shell.run("topics create --topic unmirrored")
    east.commit(group, TopicPartition("unmirrored", 0, 0))
    east.shell.run(f"configs set --group {group} consumer.session.timeout.ms=50000")
    there.turn("reverse")

    east.shell.run(f"configs set --group {group} consumer.session.timeout.ms=55000")

    wait_until(lambda: "keeps its configs" in json.dumps(back.json("status")), 20, "the configs are compared", pause=0.5)
    assert east.shell.configs(f"--group {group}")["consumer.session.timeout.ms"] == "55000"


def test_a_queue_that_is_chosen_by_name_brings_the_progress_of_its_redrives(east, west, there, back):
    topic = begin(there, "--queues")
    there.run("alter", "--groups", "workers")
    for group in ("others", "workers"):
        east.commit(f"{group}.apus-redrive", TopicPartition(topic, 0, 3))

    there.turn("reverse")

    assert re.findall(r"(\w+)\.apus-redrive", west.shell.run("groups list").stdout) == ["workers"]


def test_an_interrupted_swap_is_undone_and_another_is_continued(east, west, there, back):
    topic = begin(there)
    producer = east.transaction(topic, [b"open"])
    assert there.turn("reverse", "--dry-run")["step"] == "planned"
    east.write(topic, [b"planned"])

    def assert_neither_is_writable():
        assert east.is_read_only(topic)
        there.await_ends(topic)
        # During the swap, west answers with an error that a producer would retry.
        with Wire(west.port) as wire:
            assert wire.produce(topic, batch([b"refused"])).error_code in (KafkaError.NOT_ENOUGH_REPLICAS, KafkaError.POLICY_VIOLATION)

    interrupt(there, "reverse")

    assert_neither_is_writable()
    assert "is being reversed" in there.run("promote", code=1).stderr
    assert there.json("reverse", "--undo")["step"] == "undone"
    east.write(topic, [b"undone"])
    there.await_ends(topic)
    assert west.is_read_only(topic)

    interrupt(there, "reverse")
    crash(east, west)

    assert_neither_is_writable()
    producer.commit_transaction()
    assert there.json("reverse")["step"] == "done"
    there.run("reverse", "--undo", code=1)
    assert east.is_read_only(topic)
    west.write(topic, [b"new"])
    back.assert_equal(topic)
    assert east.values(topic, "read_committed")[10:] == [b"open", b"planned", b"undone", b"new"]
    assert aside_topics(east) == []


@configured(with_logins)
def test_the_undo_of_a_running_swap_is_audited(east, west, there, back):
    producer = east.transaction(begin(there), [b"open"])
    with ThreadPoolExecutor() as pool:
        pool.submit(there.turn, "reverse", "--wait", 10, code=None)
        wait_until(lambda: there.json("status")["reversal"] == "switching", 20, "the swap has begun")
        assert there.json("reverse", "--undo")["step"] == "undone"
        log = west.node.folder / "server.log"
        wait_until(lambda: log.read_text().count("api=reverseMirror") >= 2, 10, "both commands are audited")
        producer.abort_transaction()


@configured(with_logins)
def test_a_command_that_joins_a_running_swap_is_audited_once(east, west, there, back):
    producer, log = east.transaction(begin(there), [b"open"]), west.node.folder / "server.log"
    with ThreadPoolExecutor() as pool:
        first = pool.submit(there.turn, "reverse", "--wait", 8, code=None)
        wait_until(lambda: there.json("status")["reversal"] == "switching", 20, "the swap has begun")
        # It polls every 2 s until the swap gives up.
        there.refusal("reverse", "--wait", 9)
        first.result()
    producer.abort_transaction()
    # A command that is between two polls at the end begins another turn.
    assert log.read_text().count("api=reverseMirror") in (2, 3)


def test_a_failover_ends_an_interrupted_swap_and_a_failback_follows(east, west, there, back):
    topic = begin(there)
    producer = east.transaction(topic, [b"open"])
    there.await_ends(topic)
    interrupt(there, "reverse")
    east.node.stop(signal.SIGKILL)

    there.run("failover")
    west.write(topic, [b"new"])
    east.node.start()

    assert east.is_read_only(topic)
    producer.commit_transaction()
    back.turn("failback")
    back.assert_equal(topic)
    assert exported_values(east) == [b"open"]


def test_a_swap_is_undone_after_a_failover_at_its_source(east, west, there, back):
    topic = begin(there)
    producer = east.transaction(topic, [b"open"])
    interrupt(there, "reverse")
    back.run("failover")
    producer.commit_transaction()

    assert "undo this reversal" in there.refusal("reverse")
    assert there.json("reverse", "--undo")["step"] == "undone"

    east.write(topic, [b"later"])
    there.turn("reverse")
    assert west.values(topic)[10:] == [b"open", b"later"]


def test_a_swap_keeps_records_that_only_the_old_source_has_deleted(east, west, there, back):
    topic = begin(there)
    there.run("failover")
    east.delete_records(topic, 0, 8)
    back.turn("failback")

    assert "lacks the records before offset 8" in back.refusal("reverse")
    assert west.values(topic) == labelled("shared", 10)


def test_a_second_failback_deletes_records_only_with_consent(east, west, there, back):
    topic = begin(there)
    there.run("failover")
    east.delete_records(topic, 0, 8)
    back.turn("failback")
    back.run("failover")

    assert "lacks the records before offset 8" in there.refusal("failback")
    assert west.values(topic) == labelled("shared", 10)
    assert "deletes offsets 0 to 7" in json.dumps(there.turn("failback", "--discard-earlier"))


def test_a_failback_only_lists_records_that_retention_explains(west, there, back):
    topic = begin(there)
    there.run("failover")
    west.delete_records(topic, 0, 10)
    west.shell.run(f"configs set --topic {topic} retention.bytes=1000000000")
    assert "--discard-earlier" in back.refusal("failback")
    west.shell.run(f"configs set --topic {topic} retention.ms=1")

    assert "deletes offsets 0 to 9" in json.dumps(back.turn("failback"))


def test_a_swap_names_a_topic_that_the_source_has_deleted(east, there, back):
    topic = begin(there)
    east.shell.run(f"topics delete -t {topic}")
    wait_until(lambda: not east.offsets(topic), 20, "the topic is deleted")

    assert "it was deleted at the source" in there.refusal("reverse")


# Starts and reserved names


@pytest.mark.parametrize(("start", "first"), [("end", 10), ("2020-01-01T00:00:05Z", 5), ("2021-01-01T00:00:00Z", 10)])
def test_a_mirror_leaves_out_what_is_before_its_start(east, west, there, back, start, first):
    topic, group, new_year_ms = there.topic(), f"{there.name}-readers", 1_577_836_800_000
    east.write(topic, [record | {"timestamp": new_year_ms + 1000 * index} for index, record in enumerate(numbered("old", 10))])
    east.commit(group, TopicPartition(topic, 0, 2))

    there.create("--start", start)

    wait_until(lambda: west.offsets(topic, EARLIEST) == [first], 10, "the copy has its start", pause=0.1)
    there.run("sync")
    later = there.topic("later")
    for name in (topic, later):
        east.write(name, [b"new"])
    there.assert_equal(later)
    there.await_ends(topic)
    assert west.records(topic)[0] == east.records(topic)[0][first:]
    assert there.status(topic)["skipped_records"] == "0"

    assert "--discard-earlier" in there.refusal("reverse")
    assert east.offsets(topic, EARLIEST) == [0]
    there.turn("reverse", "--discard-earlier")
    assert west.committed(group, topic).offset == first
    wait_until(lambda: east.offsets(topic, EARLIEST) == [first], 10, "east follows the start", pause=0.1)


def test_a_dry_run_refuses_a_year_and_warns_of_what_a_mirror_would_leave_out(east, west, there):
    topic, group, letters = there.topic(cleanup_policy="compact"), f"{there.name}-workers", "dlq.jobs"
    east.write(topic, numbered("old", 1))
    east.shell.run("features upgrade --feature share.version=2")
    east.shell.run(f"topics create --topic {letters} --config errors.deadletterqueue.group.enable=true")
    east.shell.run(f"configs set --group {group} errors.deadletterqueue.topic.name={letters} share.auto.offset.reset=earliest")

    def warnings(*options):
        return json.dumps(there.create("--dry-run", *options)["omissions"])

    assert "12 digits or more" in there.run("create", *there.selection, "--dry-run", "--start", "2026", code=None).stderr
    assert "lacks the keys" in warnings("--start", "end")
    assert "lacks the keys" not in warnings("--start", "1577836800000")
    assert "their topic is not mirrored" in warnings("--queues")
    with_letters = warnings("--queues", "--topics", letters)
    assert "share.version=2" in with_letters
    assert "group.enable" not in with_letters
    assert west.shell.configs(f"--group {group}").get("share.auto.offset.reset") != "earliest"


def test_a_reserved_name_is_copied_on_request_and_turns_with_the_others(east, west, there, back):
    heartbeats, other = "__debezium-heartbeat.x", "__other"
    for topic in (heartbeats, other):
        create_topic(AdminClient(east.client), NewTopic(topic, 1, 1))
        east.write(topic, [b"beat"])
    east.commit("readers", TopicPartition(heartbeats, 0, 1))

    def mirrored():
        there.run("sync")
        return [row["topic"] for row in there.json("status")["topics"]]

    there.run("create", "--source", there.file.name)
    assert mirrored() == []

    there.run("alter", "--reserved-topics", "__debezium-.*,__consumer_offsets,__apus_.*")

    there.assert_equal(heartbeats)
    assert mirrored() == [heartbeats]
    there.turn("reverse")
    assert west.committed("readers", heartbeats).offset == 1
    west.write(heartbeats, [b"new"])
    back.assert_equal(heartbeats)
    assert [east.is_read_only(topic) for topic in (heartbeats, other)] == [True, False]
