"""`apus mirror` with Apus as its source, and with a source that speaks like Kafka 0.10."""

import contextlib
import os
import signal
import struct
import zlib

import lz4.frame
import pytest
from cluster import paused, wait_until
from confluent_kafka import Consumer, TopicPartition
from kafka.codec import gzip_encode, lz4_encode, snappy_encode
from managed import MANAGEMENT, Client
from mirrors import (
    EARLIEST,
    KAFKA_0_10_0,
    KAFKA_0_10_2,
    SASL_HANDSHAKE,
    Broker,
    Mirror,
    OldProxy,
    apus_node,
    check_cutover,
    mirroring_broker,
    numbered,
)
from proxy import make_certificate
from registries import Registry, avro
from secured import AUTHORIZER, PLAIN, SCRAM, SECRETS, jaas
from wire import FetchRequest, Wire

# The offsets of further ports from that of a node.
SECOND_LISTENER, PROXY = 50, 200


def managed(port):
    """The configs of a node with ACLs, which do not apply to the tests' own clients, and with a registry."""
    return [AUTHORIZER, "super.users=User:ANONYMOUS", "apus.schema.registry.enable=true",
            f"apus.management.listeners=PLAINTEXT://127.0.0.1:{port + MANAGEMENT}"]


def second_listener(port, protocol, advertised):
    return [f"listeners=PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{port + 100},SECOND://127.0.0.1:{port + SECOND_LISTENER}",
            f"advertised.listeners=PLAINTEXT://127.0.0.1:{port},SECOND://{advertised}",
            f"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SECOND:{protocol}"]


@pytest.fixture(scope="module")
def source(apus, tmp_path_factory):
    """A node with a second listener that needs TLS and SCRAM."""
    folder = tmp_path_factory.mktemp("source")
    (folder / "node.pem").write_text(make_certificate(folder).read_text() + (folder / "proxy.key").read_text())
    with apus_node(apus, folder, lambda port: [
        *managed(port), *second_listener(port, "SASL_SSL", f"localhost:{port + SECOND_LISTENER}"), "apus.inspection.enable=false",
        "sasl.enabled.mechanisms=SCRAM-SHA-512", "ssl.keystore.type=PEM", f"ssl.keystore.location={folder}/node.pem"]) as node:
        yield Broker(apus, node.start().port, node)


@pytest.fixture(scope="module")
def target(apus, tmp_path_factory):
    with mirroring_broker(apus, tmp_path_factory.mktemp("target"), lambda port: [
        *managed(port), "apus.inspection.interval.ms=1000", "log.local.retention.bytes=1"]) as broker:
        yield broker


@pytest.fixture
def mirror(source, target):
    with Mirror(source, target) as mirror:
        yield mirror


@pytest.fixture
def secured(source, mirror):
    """A mirror that logs in as a user of its own name, who has no rights yet."""
    password = source.node.folder / "password"
    password.write_text(SECRETS["alice"])
    source.shell.run(f"users set {mirror.name} --mechanism SCRAM-SHA-512 --password-file", password)
    mirror.file.write_text("\n".join([
        f"bootstrap.servers=localhost:{source.port + SECOND_LISTENER}", "security.protocol=SASL_SSL", "sasl.mechanism=SCRAM-SHA-512",
        f"sasl.jaas.config={jaas(SCRAM, username=mirror.name, password=SECRETS['alice'])}", "ssl.truststore.type=PEM",
        f"ssl.truststore.location={source.node.folder}/proxy.pem"]))
    return mirror


def allow(mirror, resource, *operations):
    mirror.source.shell.run(f"acls add --allow-principal User:{mirror.name} {resource}", *(f"--operation={name}" for name in operations))


def allow_own_names(mirror):
    allow(mirror, f"--resource-pattern-type prefixed --topic {mirror.name}", "Read", "Describe", "DescribeConfigs")
    allow(mirror, f"--resource-pattern-type prefixed --group {mirror.name}", "Describe")


def faults(preview):
    return {omission["name"]: omission["reason"] for omission in preview["omissions"] if omission["fault"]}


def test_a_group_and_a_producer_move_from_a_source_with_tls_and_scram(secured):
    allow_own_names(secured)
    check_cutover(secured)


def test_a_dry_run_names_the_missing_rights(source, target, secured):
    whole, unreadable, undescribed = (secured.topic(name) for name in ("whole", "unreadable", "undescribed"))
    allow(secured, f"--topic {whole}", "Read", "DescribeConfigs")
    allow(secured, f"--topic {unreadable}", "Describe", "DescribeConfigs")
    allow(secured, f"--topic {undescribed}", "Read")

    preview = secured.create("--dry-run", "--acls")

    assert preview["topics"] == [{"topic": whole, "partitions": 1}]
    assert faults(preview) == {unreadable: "the source's user lacks Read on it", "all": "the source's user lacks Describe on the cluster",
                               undescribed: "the source's user lacks DescribeConfigs on it"}
    assert secured.name not in target.shell.run("mirror list").stdout
    assert target.offsets(whole) == []


def test_a_wrong_password_is_reported_and_not_shown(secured):
    secured.file.write_text(secured.file.read_text().replace(SECRETS["alice"], SECRETS["carol"]))
    error = secured.run("create", *secured.selection, code=1).stderr
    assert "login" in error.lower() or "authentication" in error.lower()
    assert SECRETS["carol"] not in error


def test_an_acl_that_covers_another_topic_is_an_omission_unless_it_exists_here(source, target, secured):
    secured.topic()
    allow_own_names(secured)
    allow(secured, "--cluster", "Describe")
    target.shell.run(f"topics create -t {secured.name}.own")
    grant = f"acls add --operation Read --resource-pattern-type prefixed --topic {secured.name} --allow-principal"
    source.shell.run(grant, "User:new")
    source.shell.run(grant, "User:known")
    target.shell.run(grant, "User:known")

    def omitted():
        names = " ".join(omission["name"] for omission in secured.create("--dry-run", "--acls")["omissions"])
        return [user for user in ("User:new", "User:known") if user in names]

    wait_until(lambda: omitted() == ["User:new"], 10, "only the new permission is left out", pause=0.3)


def test_acls_follow_with_their_denials(source, target, secured):
    topic = secured.topic()
    allow_own_names(secured)
    allow(secured, "--cluster", "Describe")
    source.shell.run(f"acls add --allow-principal User:* --deny-principal User:eve --operation Read --topic {topic}")

    def acls(broker, resource=f"--topic {topic}"):
        return broker.shell.run(f"acls list {resource}").stdout

    preview = secured.create("--acls")

    assert ("user", secured.name) in [(omission["kind"], omission["name"]) for omission in preview["omissions"]]
    wait_until(lambda: acls(target) == acls(source), 10, "the ACLs are copied", pause=0.3)
    assert "User:eve" in acls(target)
    assert secured.name not in acls(target, "--cluster")

    source.shell.run(f"acls add --deny-principal User:mallory --operation Read --topic {topic}")
    secured.run("sync")
    wait_until(lambda: "User:mallory" in acls(target), 10, "a new denial follows", pause=0.3)
    assert acls(target) == acls(source)

    group = f"--group {secured.name}-billing"
    source.shell.run(f"acls add --allow-principal User:app --operation Read {group}")
    secured.run("sync")
    secured.run("alter", "--groups", "none")
    secured.run("sync")
    assert "User:app" in acls(target, group)

    secured.run("failover", "--topics", topic)
    kept = acls(target)
    source.shell.run(f"acls remove --deny-principal User:mallory --operation Read --topic {topic}")
    secured.run("sync")
    assert acls(target) == kept != acls(source)


@pytest.mark.http
def test_schemas_keep_their_ids(source, target, mirror):
    theirs, ours = Registry(source).await_leader(), Registry(target).await_leader()
    # As in a cluster that has come from another registry.
    source.shell.run("topics create --topic _schemas")
    theirs.register("other-value", avro("Other"))
    theirs.register("orders-value", avro("Order"))

    assert faults(mirror.create("--schemas")) == {}

    wait_until(lambda: ours.get("/subjects") == ["orders-value", "other-value"], 10, "the schemas are copied", pause=0.3)
    theirs.register("orders-value", avro("Order", count=("int", 0)))
    mirror.run("sync")
    for path in ("other-value/versions/1", "orders-value/versions/1", "orders-value/versions/2"):
        assert ours.get(f"/subjects/{path}") == theirs.get(f"/subjects/{path}")


@pytest.mark.parametrize("storage", ["tiered", "cloud"])
def test_a_mirror_in_the_store_survives_a_kill_and_fails_over(source, target, mirror, storage):
    topic = mirror.topic(segment_bytes=1 << 20)
    source.write(topic, numbered("deleted", 5))
    source.delete_records(topic, 0, 5)
    source.transaction(topic, [b"aborted"]).abort_transaction()
    source.transaction(topic, [b"committed"]).commit_transaction()
    source.write(topic, [os.urandom(300_000) for _ in range(10)])
    producer = source.transaction(topic, [b"open"])

    mirror.create("--storage", storage)

    mirror.await_ends(topic)
    if storage == "tiered":
        target.node.await_cold(topic, 10)
    else:
        assert target.shell.configs(f"--topic {topic}")["apus.storage"] == "cloud"
    target.node.stop(signal.SIGKILL)
    target.node.start()
    source.write(topic, [b"later"])
    mirror.assert_equal(topic)
    assert target.is_read_only(topic)

    mirror.run("failover")
    target.write(topic, [b"here"])
    assert [value for value in target.values(topic, "read_committed") if len(value) < 100] == [b"committed", b"later", b"here"]
    producer.abort_transaction()


def copy_through_another_link(mirror, records):
    """Shows that a mirror that is not held back would have copied these records by now."""
    with Mirror(mirror.source, mirror.target) as other:
        topic = other.topic()
        other.source.write(topic, records)
        other.create()
        other.await_ends(topic)


def test_a_paused_mirror_copies_nothing_and_stays_read_only(source, target, mirror):
    topic = mirror.topic()
    source.write(topic, [b"before"])
    mirror.create()
    mirror.await_ends(topic)

    mirror.run("pause")
    source.write(topic, [b"during"])

    copy_through_another_link(mirror, [b"during"])
    assert (mirror.json("status")["state"], target.offsets(topic)) == ("paused", [1])
    assert target.is_read_only(topic)
    assert "resume it first" in mirror.run("promote", code=1).stderr
    mirror.run("resume")
    mirror.assert_equal(topic)


def open_findings(target, mirror, aspect):
    status, result = Client(target).request("GET", "findings", state="open")
    return status == 200 and [finding for finding in result["data"] if finding["subject"] == f"mirror {mirror.name}: {aspect}"]


def test_records_that_the_source_deletes_during_a_pause_are_counted(source, target, mirror):
    topic = mirror.topic()
    source.write(topic, numbered("copied", 5))
    mirror.create()
    mirror.await_ends(topic)
    mirror.run("pause")
    source.write(topic, numbered("later", 20))
    source.delete_records(topic, 0, 15)

    mirror.run("resume")

    wait_until(lambda: target.offsets(topic, EARLIEST) == [15], 10, "the start follows")
    mirror.assert_equal(topic)
    wait_until(lambda: mirror.status(topic)["skipped_records"] == "10", 10, "the loss is counted", pause=0.3)
    [finding] = wait_until(lambda: open_findings(target, mirror, "skipped"), 15, "the loss is a finding", pause=0.3)
    assert finding["value"] == f"records of '{topic}' are missing in the copy"


def test_records_that_an_empty_copy_misses_while_it_is_down_are_counted(source, target, mirror):
    topic = mirror.topic()
    mirror.create()
    wait_until(lambda: target.offsets(topic), 10, "the copy exists")
    target.node.stop(signal.SIGKILL)
    source.write(topic, numbered("later", 20))
    source.delete_records(topic, 0, 15)

    target.node.start()

    mirror.await_ends(topic)
    wait_until(lambda: mirror.status(topic)["skipped_records"] == "15", 10, "the loss is counted", pause=0.3)


def test_a_deletion_that_the_source_has_forgotten_stops_a_full_comparison_until_it_is_repeated(apus, tmp_path, target):
    with apus_node(apus, tmp_path) as node, Mirror(Broker(apus, node.start().port, node), target) as mirror:
        topic = mirror.topic()
        mirror.source.write(topic, numbered("copied", 5))
        mirror.create()
        mirror.await_ends(topic)
        mirror.source.delete_records(topic, 0, 3)
        wait_until(lambda: target.offsets(topic, EARLIEST) == [3], 10, "the start follows")
        node.stop()
        for file in list(tmp_path.rglob("log-start-offset*")):
            file.unlink()
        node.start()
        wait_until(lambda: mirror.source.offsets(topic, EARLIEST) == [0], 10, "the source has the records again")

        [difference] = mirror.json("promote", "--verify", "all", code=1)["differences"]

        assert "delete the records before 3 at the source" in difference["reason"]
        mirror.source.delete_records(topic, 0, 3)
        assert mirror.json("promote", "--verify", "all")["step"] == "promoted"


def test_a_full_comparison_waits_for_a_source_that_throttles_it(apus, tmp_path, target):
    with apus_node(apus, tmp_path) as node, Mirror(Broker(apus, node.start().port, node), target) as mirror:
        topic = mirror.topic(partitions=4)
        mirror.source.write(topic, [{"partition": index % 4, "value": os.urandom(9000)} for index in range(40)], batch_size=10_000)
        mirror.create()
        mirror.await_ends(topic)
        mirror.source.shell.run("quotas set --user ANONYMOUS consumer_byte_rate=10000")

        assert mirror.json("promote", "--verify", "all", seconds=180)["step"] == "promoted"


def test_a_full_comparison_names_a_quota_that_lets_no_batch_through(apus, tmp_path, target):
    with apus_node(apus, tmp_path) as node, Mirror(Broker(apus, node.start().port, node), target) as mirror:
        topic = mirror.topic()
        mirror.source.write(topic, [{"value": os.urandom(500_000)} for _ in range(2)])
        mirror.create()
        mirror.await_ends(topic)
        mirror.source.shell.run("quotas set --user ANONYMOUS consumer_byte_rate=1000")

        [difference] = mirror.json("promote", "--verify", "all", code=1)["differences"]

        assert "raise the consumer_byte_rate" in difference["reason"]


def test_a_group_that_is_still_reading_at_the_source_stops_a_promotion_until_it_has_caught_up(source, target, mirror):
    topic, group = mirror.topic(), f"{mirror.name}-readers"
    source.write(topic, numbered("copied", 5))
    mirror.create()
    mirror.await_ends(topic)
    with contextlib.closing(Consumer(source.client | {"group.id": group, "enable.auto.commit": False})) as consumer:
        consumer.subscribe([topic])
        wait_until(lambda: consumer.poll(0.1) or consumer.assignment(), 20, "the consumer has joined", pause=0)
        consumer.commit(offsets=[TopicPartition(topic, 0, 4)], asynchronous=False)

        [difference] = mirror.json("promote", "--wait", 15, code=1)["differences"]

        assert f"group '{group}' is not copied: it still has members at the source" in difference["reason"]
        assert target.is_read_only(topic)
        consumer.commit(offsets=[TopicPartition(topic, 0, 5)], asynchronous=False)
        assert mirror.json("promote")["step"] == "promoted"
    assert target.committed(group, topic).offset == 5


def test_a_source_that_is_gone_stops_a_promotion_but_not_a_failover(apus, tmp_path, target):
    with apus_node(apus, tmp_path) as node, Mirror(Broker(apus, node.start().port, node), target) as mirror:
        topic = mirror.topic()
        mirror.source.write(topic, [b"copied"])
        mirror.source.transaction(topic, [b"open"])
        mirror.create()
        mirror.await_ends(topic)

        node.stop(signal.SIGKILL)

        wait_until(lambda: mirror.status(topic)["lag_records"] is None, 10, "the lag is unknown", pause=0.3)
        assert mirror.json("promote", "--wait", 1, code=1)["step"] == "refused"
        assert target.is_read_only(topic)
        assert "before you replace the source's registry" in mirror.run("alter", "--schemas").stdout
        assert "wrong schema" in mirror.run("alter", "--no-schemas").stdout
        report = mirror.run("failover").stdout
        assert f"{topic}: 0 offsets at the source's last answer" in report
        assert "only some of its partitions" in report
        target.node.stop(signal.SIGKILL)
        target.node.start()
        target.write(topic, [b"here"])
        assert target.values(topic, "read_committed") == [b"copied", b"here"]


def test_a_failure_that_cannot_be_confirmed_is_reported_beside_a_source_that_is_gone(apus, tmp_path, target):
    with apus_node(apus, tmp_path) as node, Mirror(Broker(apus, node.start().port, node), target) as mirror:
        source, topic = mirror.source, mirror.topic(partitions=2)
        source.transaction(topic, [{"value": b"open", "partition": 0}])
        mirror.create()
        mirror.await_ends(topic)

        def is_reported(*texts):
            return any(all(text in problem for text in texts) for problem in mirror.json("status")["problems"])

        # The copy keeps its connections, but a confirmation needs the file.
        mirror.file.unlink()
        with paused(target.node.process):
            for _ in range(3):
                source.write(topic, [{"value": b"lost", "partition": 0}])
            source.delete_records(topic, 0, 4)
        wait_until(lambda: is_reported("cannot be confirmed"), 15, "the failure is reported", pause=0.3)
        node.stop(signal.SIGKILL)

        wait_until(lambda: is_reported("cannot be confirmed", "no broker of"), 15, "both are reported", pause=0.3)


def test_the_throttle_holds_the_copy_back_and_metrics_show_the_lag(source, target, mirror):
    topic, records = mirror.topic(), [os.urandom(100_000) for _ in range(80)]
    source.write(topic, records)

    def metric(name, labels=""):
        return target.node.metric(f'apus_mirror_{name}{{mirror="{mirror.name}"{labels}}}')

    mirror.create("--throttle", 1024)

    wait_until(lambda: sum(target.offsets(topic)) > 0, 10, "the copy begins")
    copy_through_another_link(mirror, records)
    [copied] = target.offsets(topic)
    assert copied < 80
    wait_until(lambda: target.node.metric_values(f'apus_mirror_lag_records{{mirror="{mirror.name}"}}'), 10, "the metrics appear")
    wait_until(lambda: metric("lag_records") == 80 - copied, 10, "the lag is shown", pause=0.2)
    assert metric("lag_seconds") > 0

    mirror.run("alter", "--no-throttle")

    mirror.assert_equal(topic)
    wait_until(lambda: (metric("lag_records"), metric("copied_records_total")) == (0, 80), 10, "the metrics follow", pause=0.2)
    assert 8_000_000 < metric("copied_bytes_total") < 8_100_000
    assert (metric("skipped_records"), metric("topics", ',state="mirroring"'), metric("topics", ',state="failed"')) == (0, 1, 0)
    assert metric("source_silence_seconds") >= 0


@pytest.mark.http
def test_a_failed_topic_is_a_finding_until_it_fails_over(source, target, mirror):
    topic = mirror.topic()
    source.write(topic, [b"old"])
    mirror.create()
    mirror.await_ends(topic)

    def findings(aspect="failed"):
        return open_findings(target, mirror, aspect)

    source.shell.run(f"topics delete -t {topic}")
    mirror.topic()

    [finding] = wait_until(findings, 15, "the failure is a finding", pause=0.3)
    assert (finding["check"], finding["severity"]) == ("mirror", "critical")
    assert topic in finding["cause"]
    wait_until(lambda: mirror.status(topic)["lag_seconds"] > 18, 40, "a lag would be a finding", pause=1)
    assert findings("lag") == []
    assert target.node.metric(f'apus_mirror_topics{{mirror="{mirror.name}",state="failed"}}') == 1
    mirror.run("failover")
    wait_until(lambda: findings() == [], 15, "the finding is resolved", pause=0.3)
    assert target.values(topic) == [b"old"]


def test_the_status_names_deleted_records_that_may_not_be_copies(source, target, mirror):
    plain, proven = mirror.topic("plain"), mirror.topic("proven")
    source.write(plain, [b"old"], enable_idempotence=False)
    source.write(proven, [b"old"], enable_idempotence=True)
    mirror.create()
    for topic in (plain, proven):
        mirror.await_ends(topic)
    target.node.stop()
    for topic in (plain, proven):
        source.delete_records(topic, 0, 1)
    target.node.start()

    wait_until(lambda: target.offsets(proven, EARLIEST) == [1], 15, "the deletion is copied", pause=0.3)
    wait_until(lambda: target.offsets(plain, EARLIEST) == [1], 15, "the uncompared deletion is copied", pause=0.3)
    assert f"without a comparison:\n  {plain}: " in mirror.run("status").stdout


def test_a_failed_topic_stays_behind_after_a_restart(source, target, mirror):
    topic = mirror.topic()
    mirror.create()
    mirror.await_ends(topic)
    source.shell.run(f"topics delete -t {topic}")
    mirror.topic()
    mirror.await_failure(topic)

    target.node.stop()
    target.node.start()

    wait_until(lambda: mirror.status(topic).get("lag_seconds"), 20, "the leader reports", pause=0.2)
    status = mirror.status(topic)
    assert status["lag_seconds"] > status["silent_seconds"], "the silence counts from the restart"


def test_the_reread_of_the_last_batch_is_no_usage(source, target, mirror):
    topic = mirror.topic()
    source.write(topic, [os.urandom(100_000)])
    mirror.create()
    mirror.await_ends(topic)
    target.node.stop()
    target.node.start()
    source.write(topic, [b"small"])
    mirror.await_ends(topic)

    target.shell.run(f"consume --topic {topic} --partition 0 --offset 1 -n 1")

    def bytes_out():
        return sum(int(row["bytes_out"]) for row in Client(target).request("GET", "usage", topic=topic)[1].get("data", []))

    assert wait_until(bytes_out, 30, "the consumer is in the ledger", pause=0.3) < 100_000


# Kafka 0.10

GZIP, SNAPPY, LZ4 = 1, 2, 3
LOG_APPEND_TIME = 8
# More than a mirror asks for in one fetch of a partition.
LARGE = 5 << 20


def message(magic, offset, key, value, attributes=0, time=None):
    fields = b"".join(struct.pack(">i", -1 if field is None else len(field)) + (field or b"") for field in (key, value))
    body = struct.pack(">bb", magic, attributes) + (struct.pack(">q", time) if magic else b"") + fields
    return struct.pack(">qiI", offset, len(body) + 4, zlib.crc32(body)) + body


def old_lz4_encode(data):
    """In format 0, the checksum of the frame's header also covers its magic number (KIP-57)."""
    frame = lz4.frame.compress(data, store_size=False, block_linked=False)
    assert frame[4:7] == b"\x60\x40\x82"
    return frame[:6] + b"\x1a" + frame[7:]


def compressed(magic, codec, records, appended_at=None):
    """A message with the last offset of its records. Theirs are absolute in format 0, and relative in format 1."""
    base = records[0][0] if magic else 0
    inner = b"".join(message(magic, offset - base, key, value, time=time) for offset, time, key, value in records)
    encode = {GZIP: gzip_encode, SNAPPY: snappy_encode, LZ4: lz4_encode if magic else old_lz4_encode}[codec]
    attributes = codec | (LOG_APPEND_TIME if appended_at else 0)
    return message(magic, records[-1][0], None, encode(inner), attributes, appended_at or records[-1][1])


def old_log():
    """A segment with formats 0 and 1, and its records as offset, time, key and value. It has the gaps of a compacted log."""
    entries, records = [], []

    def take(magic):
        first = records[-1][0] + 2 if records else 0
        return [(offset, 1_000 + offset if magic else -1, b"key %d" % offset, b"value %d" % offset) for offset in (first, first + 1, first + 3)]

    for magic in (0, 1):
        records += (plain := take(magic))
        entries += [message(magic, offset, key, value, time=time) for offset, time, key, value in plain]
        for codec in (GZIP, SNAPPY, LZ4):
            records += (inner := take(magic))
            entries.append(compressed(magic, codec, inner))
    inner = take(1)
    entries.append(compressed(1, GZIP, inner, appended_at=9_000))
    records += [(offset, 9_000, key, value) for offset, _, key, value in inner]
    for key, value in [(None, os.urandom(LARGE)), (b"deleted", None)]:
        records.append((records[-1][0] + 1, 9_001, key, value))
        entries.append(message(1, records[-1][0], key, value, time=9_001))
    inner = take(1)
    return b"".join([*entries, compressed(1, GZIP, inner)]), records + inner


def fetch(port, topic, offset, version, limit):
    kind = FetchRequest.FetchTopic
    wanted = kind(topic=topic, partitions=[kind.FetchPartition(partition=0, fetch_offset=offset, partition_max_bytes=limit)])
    with Wire(port) as wire:
        return wire.ask(FetchRequest, version, replica_id=-1, max_wait_ms=0, min_bytes=0, topics=[wanted]).responses[0].partitions[0].records


@contextlib.contextmanager
def old_mirror(apus, folder, target, versions, protocol):
    """Yields a mirror whose source is behind a proxy with `versions`, and that proxy."""
    with apus_node(apus, folder, lambda port: [
        *second_listener(port, protocol, f"127.0.0.1:{port + PROXY}"), "sasl.enabled.mechanisms=PLAIN",
        f"listener.name.second.plain.sasl.jaas.config={jaas(PLAIN, user_alice=SECRETS['alice'])}"]) as node:
        lines = [f"bootstrap.servers=127.0.0.1:{node.port + PROXY}", f"security.protocol={protocol}", "sasl.mechanism=PLAIN",
                 f"sasl.jaas.config={jaas(PLAIN, username='alice', password=SECRETS['alice'])}"]
        source = Broker(apus, node.start().port, node)
        with OldProxy(node.port + PROXY, node.port + SECOND_LISTENER, versions) as proxy, Mirror(source, target, *lines) as mirror:
            yield mirror, proxy


@pytest.mark.parametrize("versions, protocol", [
    pytest.param(KAFKA_0_10_0, "SASL_PLAINTEXT", id="0.10.0"), pytest.param(KAFKA_0_10_2, "PLAINTEXT", id="0.10.2")])
def test_an_old_source_is_copied_and_promoted(apus, tmp_path, target, versions, protocol):
    with old_mirror(apus, tmp_path, target, versions, protocol) as (mirror, proxy):
        source, topic, group = mirror.source, mirror.topic(), f"{mirror.name}-readers"
        segment, records = old_log()
        source.node.stop(signal.SIGKILL)
        folder = tmp_path / "data" / f"{topic}-0"
        for path in folder.glob("0*"):
            path.unlink()
        (folder / f"{0:020}.log").write_bytes(segment)
        source.node.start()
        wait_until(lambda: source.offsets(topic) == [records[-1][0] + 1], 10, "the source has opened the old log")
        # The source returns the old messages as they are, and only a part of the large one.
        assert fetch(source.port, topic, 0, 2, 2 * LARGE) == segment
        assert 0 < len(fetch(source.port, topic, records[-5][0], 2, 1 << 20)) < LARGE
        source.commit(group, TopicPartition(topic, 0, 6, "a note"))

        preview = mirror.create()

        assert (preview["groups"], faults(preview)) == ([group], {})
        assert "config" in [omission["kind"] for omission in preview["omissions"]]
        mirror.await_ends(topic)
        assert [(record.offset, record.time[1], record.key, record.value) for record in target.records(topic)[0]] == records

        # The mirror compares its last records again, which are within a compressed message.
        mirror.run("pause")
        source.write(topic, [{"key": "later", "value": "x", "timestamp": 9_500}])
        mirror.run("resume")
        assert mirror.json("promote", "--verify", "all")["step"] == "promoted"

        assert [(record.offset, record.time[1], record.key, record.value) for record in target.records(topic)[0]] == [
            *records, (records[-1][0] + 1, 9_500, b"later", b"x")]
        position = target.committed(group, topic)
        assert (position.offset, position.metadata) == (6, "a note")
        assert target.shell.configs(f"--topic {topic}")["retention.ms"] == "-1"
        assert proxy.refused == set()
        assert ((SASL_HANDSHAKE, 0) in proxy.passed) == (protocol == "SASL_PLAINTEXT")


def test_an_old_source_refuses_a_wrong_password(apus, tmp_path, target):
    with old_mirror(apus, tmp_path, target, KAFKA_0_10_2, "SASL_PLAINTEXT") as (mirror, _):
        mirror.file.write_text(mirror.file.read_text().replace(SECRETS["alice"], SECRETS["carol"]))
        error = mirror.run("create", *mirror.selection, code=1).stderr
        assert "login" in error.lower() or "authentication" in error.lower()


def test_a_promoted_mirror_whose_topics_are_deleted_expects_no_more(mirror):
    topic = mirror.topic()
    mirror.create()
    wait_until(lambda: mirror.target.offsets(topic) == [0], 20, "the topic is copied")
    mirror.run("failover")
    mirror.target.shell.run(f"topics delete -t {topic}")
    wait_until(lambda: "It has no topics.\n" in mirror.run("status").stdout, 10, "the status says so")
