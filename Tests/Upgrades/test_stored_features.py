"""The schemas, share groups and mirrors of the previous release continue."""

import json
import signal
import subprocess

import pytest
from cluster import PROGRAM, wait_until
from managed import MANAGEMENT
from mirrors import Broker, Mirror, mirroring_broker
from mixed_cluster import PREVIOUS
from registries import ENABLED, Registry, avro, framed, json_schema, protobuf
from share_groups import QUICK

pytestmark = pytest.mark.parametrize("how", [signal.SIGTERM, signal.SIGKILL], ids=["stopped", "killed"])


def released_broker(folder):
    return mirroring_broker(PREVIOUS, folder, lambda port: [
        *ENABLED, f"apus.management.listeners=PLAINTEXT://127.0.0.1:{port + MANAGEMENT}", *QUICK,
        "share.coordinator.state.topic.replication.factor=1", "share.coordinator.state.topic.min.isr=1"])


def upgraded(broker, how):
    broker.node.stop(how)
    broker.node.program = str(PROGRAM)
    return Broker(str(PROGRAM), broker.port, broker.node.start())


def test_the_previous_release_opens_no_log_after_the_upgrade(how, tmp_path):
    def files():
        return {path: path.read_bytes() for path in data.glob("kept-0/*")}

    with released_broker(tmp_path) as old:
        data = old.node.folder / "data"
        old.shell.run("topics create --topic kept --partitions 1")
        new = upgraded(old, how)
        new.write("kept", [b"record"])
        wait_until((data / "metadata-refused").exists, 20, "the directory is marked")
        new.node.stop(how)
        before = files()
        done = subprocess.run([PREVIOUS, "server", new.node.folder / "server.properties"], capture_output=True, text=True,
                              timeout=60, check=False)
        assert done.returncode == 1 and "metadata-refused" in done.stdout + done.stderr
        assert files() == before
        new.node.start()
        assert new.shell.run("consume --topic kept --from-beginning --max-messages 1").stdout == "record\n"


def test_schemas_keep_their_ids_and_no_id_is_used_again(how, tmp_path):
    def shown():
        versions = [registry.get(f"/subjects/{subject}/versions/latest") for subject in registry.get("/subjects")]
        return [(version["subject"], version["version"], version["id"], version["schema"]) for version in versions]

    schemas = {"avro": avro("Order", id="long"), "json": json_schema({"type": "object"}),
               "protobuf": protobuf('syntax = "proto3"; message Order { int64 id = 1; }')}
    with released_broker(tmp_path) as old:
        registry = Registry(old).await_leader()
        ids = [registry.register(subject, schema) for subject, schema in schemas.items()]
        deleted = registry.register("deleted", avro("Deleted"))
        registry("DELETE", "/subjects/deleted")
        registry("PUT", "/config/avro", {"compatibility": "FULL"})
        before = shown()

        upgraded(old, how)

        registry.await_leader()
        assert shown() == before
        assert registry.get("/config/avro")["compatibilityLevel"] == "FULL"
        assert [registry.register(subject, schema) for subject, schema in schemas.items()] == ids
        assert registry.register("later", avro("Later")) > deleted


def test_a_share_group_gets_only_its_unfinished_jobs(how, tmp_path):
    def take(broker, count):
        return broker.shell.run(f"consume --topic jobs --share-group workers --max-messages {count}").stdout.splitlines()

    with released_broker(tmp_path) as old:
        old.shell.run("topics create --topic jobs --partitions 1")
        old.shell.run("configs set --group workers share.auto.offset.reset=earliest")
        old.write("jobs", [b"first", b"second"])
        assert take(old, 2) == ["first", "second"]
        old.write("jobs", [b"waiting"])

        new = upgraded(old, how)

        new.write("jobs", [b"later"])
        assert take(new, 2) == ["waiting", "later"]


def test_a_mirror_goes_on_with_records_schemas_and_offsets(how, tmp_path):
    def write(field):
        schema_id = Registry(source).await_leader().register(f"{topic}-value", avro("Event", **{field: ("int", 0)}))
        source.write(topic, [framed(schema_id, b"\x02")])
        source.consume_as(group, topic, bool, reset="earliest")

    with released_broker(tmp_path / "source") as source, released_broker(tmp_path / "target") as old:
        mirror = Mirror(source, old)
        topic, group = mirror.topic(), f"{mirror.name}-readers"
        write("before")
        Registry(old).await_leader()
        mirror.create("--schemas")
        mirror.assert_equal(topic)
        mirror.run("sync")
        wait_until(lambda: old.committed(group, topic).offset == 1, 30, "the group is copied", 0.5)

        new = mirror.target = upgraded(old, how)

        assert new.is_read_only(topic)
        write("after")
        mirror.assert_equal(topic)
        assert mirror.json("promote", "--verify", "all")["step"] == "promoted"
        assert new.committed(group, topic).offset == 2
        lines = new.shell.run(f"consume --topic {topic} --from-beginning --decode --max-messages 2").stdout.splitlines()
        assert [json.loads(line) for line in lines] == [{"before": 1}, {"after": 1}]
