"""A standby never misreads or silently lacks what its source had: schemas, groups that were set back, chains and tombstones."""

import contextlib
import json
import shutil
import signal
import struct

import pytest
from cluster import paused, wait_until
from command_line import typed
from confluent_kafka import Producer, TopicPartition
from confluent_kafka.admin import AdminClient
from live_copy import copy_live
from managed import MANAGEMENT
from mirrors import Mirror, mirroring_broker, numbered
from registries import ENABLED, Registry, avro, take
from topics import set_config

pytestmark = pytest.mark.http

PAID, REFUNDED, SHIPPED = (avro("Event", **{name: ("int", 0)}) for name in ("paid_cents", "refunded_euros", "shipped"))


@pytest.fixture
def site(apus, tmp_path):
    """Starts a cluster of one node that can mirror, with its `registry`."""
    with contextlib.ExitStack() as stack:
        def start(name):
            broker = stack.enter_context(mirroring_broker(apus, tmp_path / name, lambda port: [
                *ENABLED, f"apus.management.listeners=PLAINTEXT://127.0.0.1:{port + MANAGEMENT}", "log.cleaner.backoff.ms=100"]))
            broker.registry = Registry(broker).await_leader()
            return broker

        yield start


@pytest.fixture
def mirror(site):
    return Mirror(site("source"), site("standby"))


def framed(schema_id):
    """The number 42 with a schema."""
    return struct.pack(">biB", 0, schema_id, 84)


def write(broker, topic, schema):
    """Registers a schema, writes a record with it, and returns its id."""
    schema_id = broker.registry.register(f"{topic}-value", schema)
    broker.write(topic, [framed(schema_id)], compression_type="lz4")
    return schema_id


def decoded(broker, topic):
    output = broker.shell.run(f"consume --topic {topic} --from-beginning --decode -n {broker.offsets(topic)[0]}").stdout
    return [json.loads(line) for line in output.splitlines()]


def begin(mirror, *options):
    """Returns a topic that is mirrored."""
    topic = mirror.topic()
    mirror.create(*options)
    mirror.await_ends(topic)
    return topic


def omitted(answer):
    return {(omission["kind"], omission["name"]): omission["reason"] for omission in answer["omissions"]}


def test_a_record_keeps_its_schema_through_a_failover(mirror):
    topic = begin(mirror)
    ids = [write(mirror.source, topic, PAID)]
    mirror.await_ends(topic)
    ids.append(mirror.source.registry.register("unseen-value", SHIPPED))
    mirror.source.node.stop(signal.SIGKILL)

    mirror.run("failover")

    assert write(mirror.target, topic, REFUNDED) not in ids
    assert decoded(mirror.target, topic) == [{"paid_cents": 42}, {"refunded_euros": 42}]


def test_on_a_terminal_a_failover_tells_of_split_transactions_and_asks(mirror):
    topic = begin(mirror)
    mirror.await_ends(topic)

    status, shown = typed(mirror.target.shell, f"mirror failover {mirror.name}", "\n")
    assert status == 1 and shown.index("only some of its partitions") < shown.index("Continue?"), shown
    assert mirror.target.is_read_only(topic)

    status, shown = typed(mirror.target.shell, f"mirror failover {mirror.name}", "y\n")
    assert status == 0 and "Failed over 1 topic" in shown, shown


def transfer(producer, debits, credits, value):
    producer.begin_transaction()
    producer.produce(debits, b"debit")
    producer.produce(credits, value)
    producer.commit_transaction(30)


def test_a_failover_shows_no_debit_without_its_credit(mirror):
    source, target = mirror.source, mirror.target
    target.registry.register("own-value", REFUNDED)
    debits, credits = mirror.topic("debits"), mirror.topic("credits")
    mirror.create("--schemas")
    producer = Producer(source.client | {"transactional.id": "transfers"})
    producer.init_transactions(30)
    for _ in range(20):
        transfer(producer, debits, credits, b"credit")
    wait_until(lambda: target.offsets(debits) == target.offsets(credits) == [40], 20, "the transfers are copied")
    group = f"{mirror.name}-tellers"
    source.commit(group, TopicPartition(debits, 0, 2))
    mirror.run("sync")

    # The credits wait, because the standby uses this id for another schema.
    held = framed(source.registry.register(f"{credits}-value", PAID))
    for _ in range(5):
        transfer(producer, debits, credits, held)
    wait_until(lambda: "until partition 0 has caught up" in omitted(mirror.json("status")).get(("topic", credits), "")
               or target.offsets(debits) == [50], 30, "the commits wait, or are copied", pause=0.3)
    source.commit(group, TopicPartition(debits, 0, 4))
    mirror.run("sync", code=None)
    source.node.stop(signal.SIGKILL)
    mirror.run("failover")

    for topic in (debits, credits):
        target.write(topic, [b"here"])
    assert target.values(debits, "read_committed") == [b"debit"] * 20 + [b"here"]
    assert target.values(credits, "read_committed") == [b"credit"] * 20 + [b"here"]
    assert target.committed(group, debits).offset == 2


def test_validation_comes_with_the_schemas(mirror):
    topic, name = mirror.topic(), "confluent.value.schema.validation"
    set_config(AdminClient(mirror.source.client), topic, **{name: "true"})
    mirror.create()
    mirror.await_ends(topic)

    wait_until(lambda: mirror.target.shell.configs(f"-t {topic}").get(name) == "true", 15, "the standby validates")


def test_ids_leap_also_if_the_mirror_copies_no_schemas_and_is_deleted(mirror):
    topic = begin(mirror, "--no-schemas")
    theirs = write(mirror.source, topic, PAID)
    mirror.run("failover")
    mirror.run("delete")
    mirror.target.node.stop()
    mirror.target.node.start()

    assert mirror.target.registry.await_leader().register(f"{topic}-value", REFUNDED) > theirs + 1_000_000


def test_a_schema_of_the_standby_takes_no_id_of_the_source_and_stops_no_import(mirror):
    topic = begin(mirror, "--schemas")
    ours = mirror.target.registry.register(f"{topic}-value", REFUNDED)

    assert ours not in [write(mirror.source, topic, schema) for schema in (PAID, SHIPPED)]

    mirror.await_ends(topic)
    assert decoded(mirror.target, topic) == [{"paid_cents": 42}, {"shipped": 42}]
    assert ("schema", "id 1") in omitted(mirror.json("sync"))


def test_an_earlier_version_does_not_become_the_latest(mirror):
    topic = begin(mirror, "--schemas")
    mirror.target.registry.register(f"{topic}-value", REFUNDED)
    mirror.source.registry.register(f"{topic}-value", PAID)

    newest = write(mirror.source, topic, SHIPPED)

    mirror.await_ends(topic)
    mirror.run("sync")
    assert mirror.target.registry.get(f"/subjects/{topic}-value/versions/latest")["id"] == newest


def test_skipped_records_and_unknown_schema_ids_are_still_named_after_a_restart(mirror):
    topic = begin(mirror, "--schemas")
    mirror.source.write(topic, numbered("copied", 5))
    mirror.await_ends(topic)
    mirror.source.registry.register(f"{topic}-value", PAID)
    mirror.run("sync")
    mirror.run("pause")
    # The long in the key looks like an id too, but the keys have no subject.
    mirror.source.write(topic, [{"key": struct.pack(">q", 9 << 24), "value": framed(7)}] * 20)
    mirror.source.delete_records(topic, 0, 15)
    mirror.run("resume")
    mirror.await_ends(topic)
    wait_until(lambda: ("schema", f"of topic {topic}") in omitted(mirror.json("status")), 15, "the id is named", pause=0.5)

    mirror.source.node.stop(signal.SIGKILL)
    mirror.target.node.stop()
    mirror.target.node.start()

    wait_until(lambda: mirror.status(topic)["skipped_records"] == "10", 10, "the count is kept", pause=0.3)
    assert "id 7" in omitted(mirror.json("failover"))["schema", f"of topic {topic}"]


def test_a_record_waits_while_its_id_means_another_schema_here(mirror):
    mirror.target.registry.register("own-value", REFUNDED)
    topic = begin(mirror, "--schemas")

    write(mirror.source, topic, PAID)

    wait_until(lambda: "Id 1 belongs to another schema" in (mirror.status(topic)["problem"] or ""), 5, "it is reported", pause=0.3)
    assert mirror.target.offsets(topic) == [0]
    for permanent in ("false", "true"):
        mirror.target.registry("DELETE", "/subjects/own-value", permanent=permanent)
    wait_until(lambda: "belonged to another schema" in (mirror.status(topic)["problem"] or ""), 20, "it still waits", pause=0.3)
    assert mirror.target.offsets(topic) == [0]

    source = f"http://127.0.0.1:{mirror.source.registry.port}"
    mirror.target.shell.run(f"schemas import --from-url {source} --reuse-ids --execute")
    mirror.await_ends(topic)
    assert decoded(mirror.target, topic) == [{"paid_cents": 42}]


def test_a_record_waits_if_a_source_with_an_older_disk_uses_its_id_again(mirror, tmp_path):
    source, other = mirror.source, mirror.topic("other")
    topic, data = begin(mirror, "--schemas"), source.node.folder / "data"
    source.registry.register("first-value", SHIPPED)
    source.node.stop()
    shutil.copytree(data, tmp_path / "older")
    source.node.start()
    source.registry.await_leader()
    lost = write(source, topic, PAID)
    mirror.await_ends(topic)
    source.node.stop()
    shutil.rmtree(data)
    shutil.copytree(tmp_path / "older", data)
    source.node.start()
    source.registry.await_leader()

    # Apus itself repeats no id, but another registry may.
    take(source.registry, [(f"{other}-value", 1, lost, REFUNDED, False)])
    source.write(other, [framed(lost)])

    wait_until(lambda: mirror.target.offsets(other) == [1] or "belongs to another schema" in (mirror.status(other)["problem"] or ""),
               15, "the record has reached the mirror", pause=0.3)
    assert mirror.target.offsets(other) == [0]


def test_an_id_that_a_replaced_registry_uses_again_is_reported(mirror):
    def create_registry(schema):
        version = {"subject": "orders-value", "version": 1}
        mirror.source.shell.run("topics create --topic _schemas")
        mirror.source.write("_schemas", [{"key": json.dumps(version | {"keytype": "SCHEMA"}),
                                          "value": json.dumps(version | schema | {"id": 7})}])

    create_registry(PAID)
    begin(mirror, "--schemas")
    wait_until(lambda: mirror.target.registry.get("/subjects") == ["orders-value"], 15, "it is imported", pause=0.3)

    # The new topic has the same end as the old one, and the mirror sees nothing in between.
    with paused(mirror.target.node.process):
        mirror.source.shell.run("topics delete --topic _schemas")
        create_registry(REFUNDED)

    wait_until(lambda: "Id 7 belongs to another schema" in omitted(mirror.json("status")).get(("schema", "all"), ""),
               20, "it is reported", pause=0.3)


def test_schemas_of_another_registry_come_first_also_beside_keys_that_look_like_ids(mirror):
    mirror.source.shell.run("topics create --topic _schemas")
    topic = begin(mirror, "--schemas")
    version = {"subject": f"{topic}-value", "version": 1}
    mirror.source.write("_schemas", [{"key": json.dumps(version | {"keytype": "SCHEMA"}), "value": json.dumps(version | PAID | {"id": 7})}])

    mirror.source.write(topic, [{"key": framed(100 + index), "value": framed(7)} for index in range(500)])

    mirror.await_ends(topic)
    assert mirror.target.registry.get("/schemas/ids/7")["schema"] == PAID["schema"]


@pytest.mark.parametrize("is_foreign", [False, True])
def test_a_record_comes_with_the_subject_that_chooses_its_context(mirror, is_foreign):
    mirror.source.shell.run("topics create --topic _schemas")
    topic = begin(mirror, "--schemas")
    schemas = {"other-value": PAID} | {f":.eu:other{index}-value": REFUNDED for index in range(20)} | {f":.eu:{topic}-Event": REFUNDED}
    if is_foreign:
        versions = [({"subject": subject, "version": 1}, schema) for subject, schema in schemas.items()]
        mirror.source.write("_schemas", [{"key": json.dumps(key | {"keytype": "SCHEMA"}), "value": json.dumps(key | schema | {"id": 1})}
                                         for key, schema in versions])
    else:
        take(mirror.source.registry, [(subject, 1, 1, schema, False) for subject, schema in schemas.items()])

    mirror.source.write(topic, [framed(1)])

    mirror.await_ends(topic)
    assert decoded(mirror.target, topic) == [{"refunded_euros": 42}]


def test_ids_leap_when_an_older_copy_of_the_registry_is_put_back(site, tmp_path):
    broker = site("only")
    log, ids = broker.node.folder / "data" / "__apus_schemas-0", [broker.registry.register("a-value", PAID)]
    copy_live(log, tmp_path / "copy")
    ids.append(broker.registry.register("b-value", SHIPPED))
    broker.node.stop()
    shutil.rmtree(log)
    shutil.copytree(tmp_path / "copy", log)
    broker.node.start()

    assert broker.registry.await_leader().register("c-value", REFUNDED) not in ids
    assert "the schema registry has lost changes" in broker.node.log


def test_an_import_names_ids_that_were_deleted_permanently(site):
    registry = site("only").registry
    version = PAID | {"subject": "b-value", "version": 1, "id": registry.register("a-value", PAID)}
    for permanent in ("false", "true"):
        registry("DELETE", "/subjects/a-value", permanent=permanent)

    assert registry("POST", "/apus/v1/schemas/import", {"versions": [version], "dry_run": True})["reused_ids"] == [version["id"]]
    assert registry.request("POST", "/apus/v1/schemas/import", {"versions": [version]})[0] == 409
    assert registry.request("POST", "/apus/v1/schemas/import", {"versions": [version | REFUNDED], "dry_run": True})[0] == 409
    assert registry("POST", "/apus/v1/schemas/import", {"versions": [version | REFUNDED], "reuse_ids": True})["versions"] == 1


def test_a_group_follows_the_source_backwards_until_it_commits_here(mirror):
    source, target, topic = mirror.source, mirror.target, begin(mirror)
    waiting, moved = groups = [f"{mirror.name}-{name}" for name in ("waiting", "moved")]
    source.write(topic, numbered("record", 100))
    mirror.await_ends(topic)
    for group in groups:
        source.commit(group, TopicPartition(topic, 0, 90))
    mirror.run("sync")
    target.commit(moved, TopicPartition(topic, 0, 90))
    target.node.stop()
    target.node.start()

    for group in groups:
        source.commit(group, TopicPartition(topic, 0, 10))

    wait_until(lambda: ("group", moved) in omitted(mirror.json("status")), 20, "the groups are compared", pause=0.5)
    assert [target.committed(group, topic).offset for group in groups] == [10, 90]
    assert target.committed(waiting, topic).leader_epoch in (None, -1)
    source.node.stop(signal.SIGKILL)
    assert f"group {moved}: its offset in {topic}-0 is 90 here and 10 at the source" in mirror.run("failover").stdout


def test_a_failover_names_a_group_that_the_source_has_deleted(mirror):
    topic, group = begin(mirror), f"{mirror.name}-deleted"
    mirror.source.write(topic, numbered("record", 100))
    mirror.await_ends(topic)
    mirror.source.commit(group, TopicPartition(topic, 0, 90))
    mirror.run("sync")
    admin = AdminClient(mirror.source.client)
    admin.delete_consumer_groups([group])[group].result()

    assert ("group", group) in omitted(mirror.json("sync"))
    wait_until(lambda: ("group", group) in omitted(mirror.json("status")), 20, "a round has seen it", pause=0.5)
    assert ("group", "all") in omitted(mirror.json("failover", "--dry-run"))
    assert "90 here, and the source shows none" in omitted(mirror.json("failover"))["group", group]


def test_removals_in_the_registry_are_named_until_they_are_made_here(mirror):
    source = mirror.source.registry
    for subject in ("lax", "gone", "kept"):
        source.register(subject, PAID)
    for path in ("/config", "/config/lax", "/config/kept"):
        source("PUT", path, {"compatibility": "NONE"})
    begin(mirror, "--schemas")
    mirror.run("sync")
    mirror.target.registry.register("own", REFUNDED)

    def named_after_removals(registry):
        for path in ("/config", "/config/lax", "/subjects/gone"):
            registry("DELETE", path)
        registry("DELETE", "/subjects/gone", permanent="true")
        return {name for kind, name in omitted(mirror.json("sync")) if kind == "schema"}

    assert named_after_removals(source) == {"of all subjects", "of subject lax", "of subject gone"}
    assert named_after_removals(mirror.target.registry) == set()


def test_an_old_schemas_topic_is_ignored_beside_a_registry_in_use(mirror):
    mirror.source.registry.register("live-value", SHIPPED)
    mirror.source.shell.run("topics create --topic _schemas")
    version = {"subject": "old-value", "version": 1}
    mirror.source.write("_schemas", [{"key": json.dumps(version | {"keytype": "SCHEMA"}), "value": json.dumps(version | PAID | {"id": 7})}])
    topic = begin(mirror, "--schemas")

    mirror.source.write(topic, [framed(7)])

    mirror.await_ends(topic)
    assert "old-value" not in mirror.target.registry.get("/subjects")


def test_a_promotion_waits_for_a_source_that_is_a_mirror_and_behind(site):
    first = Mirror(site("a"), site("b"))
    second = Mirror(first.target, site("c"))
    second.name = first.name
    topic = begin(first)
    first.source.write(topic, numbered("early", 100))
    first.await_ends(topic)
    second.create()
    second.await_ends(topic)
    first.run("pause")
    first.source.write(topic, numbered("late", 20))

    assert "its source is itself a mirror, and behind" in second.run("promote", "--verify", "all", "--wait", 3, code=1).stdout

    wait_until(lambda: ("topic", topic) in omitted(second.json("failover", "--dry-run")), 20, "a round has seen it", pause=0.5)
    first.run("resume")
    assert second.json("promote", "--verify", "all")["step"] == "promoted"
    assert second.target.offsets(topic) == [120]


def test_a_chain_names_what_an_earlier_mirror_has_skipped(site):
    first = Mirror(site("a"), site("b"))
    second = Mirror(first.target, site("c"))
    second.name = first.name
    topic = begin(first)
    first.source.write(topic, numbered("early", 10))
    first.await_ends(topic)
    second.create()
    second.await_ends(topic)
    first.run("pause")
    for label in ("deleted", "late"):
        first.source.write(topic, numbered(label, 5))
    first.source.delete_records(topic, 0, 15)
    first.run("resume")

    named = "up to 5 offsets that earlier mirrors of the chain skipped"
    wait_until(lambda: named in second.run("status").stdout, 20, "the offsets are named", pause=0.5)
    second.source.node.stop(signal.SIGKILL)
    second.target.node.stop()
    second.target.node.start()
    assert named in second.run("failover").stdout


@pytest.mark.parametrize("retention_before", [1, 86_400_000])
def test_a_tombstone_that_passed_the_copy_by_fails_the_topic_until_it_is_copied_anew(mirror, retention_before):
    source = mirror.source
    topic = mirror.topic(cleanup_policy="compact", delete_retention_ms=retention_before, segment_ms=1, min_cleanable_dirty_ratio=0)
    source.write(topic, [{"key": "gone", "value": "old"}])
    mirror.create()
    mirror.await_ends(topic)
    mirror.run("pause")
    set_config(AdminClient(source.client), topic, delete_retention_ms="1")
    source.write(topic, [{"key": "gone", "value": None}])

    def is_removed():
        source.write(topic, [{"key": "kept", "value": "new"}])
        return set(source.values(topic)) == {b"new"}

    wait_until(is_removed, 10, "the source has removed the tombstone", pause=0.2)
    mirror.run("resume")

    assert "tombstones" in mirror.await_failure(topic)
    assert mirror.target.offsets(topic) == [1]
    set_config(AdminClient(source.client), topic, delete_retention_ms="86400000")
    mirror.target.shell.run(f"topics delete -t {topic}")
    mirror.await_ends(topic)
    assert set(mirror.target.values(topic)) == {b"new"}
