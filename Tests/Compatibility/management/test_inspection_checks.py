"""Each check of a node fires on what really happens to it. The chaos scenarios have the faults of a whole cluster."""

import contextlib
import json
import shutil
import socket
import struct
import subprocess
import time

import pytest
from cluster import PATIENCE, wait_until
from confluent_kafka import Consumer, Producer, TopicPartition
from kafka.protocol.consumer import JoinGroupRequest, LeaveGroupRequest
from receivers import QUICK
from single_node import secured_node, serving
from stores import StoreNode
from wire import Wire, batch

INVALID_TOPIC = 17
FAST = [*QUICK, "apus.inspection.interval.ms=200"]


def inspect(node):
    return subprocess.run([node.program, "inspect", "--json", "-b", node.address], check=False, capture_output=True, text=True,
                          timeout=30 * PATIENCE)


def findings(node, check):
    return [finding for finding in json.loads(inspect(node).stdout or "{}").get("data", []) if finding["check"] == check]


def finding(node, check):
    return wait_until(lambda: findings(node, check), 20, f"{check} fires; see {node.folder}", pause=0.2)[0]


def await_inspection(node):
    wait_until(lambda: json.loads(inspect(node).stdout or "{}").get("inspected_at"), 20, f"the first inspection; see {node.folder}", pause=0.1)


@contextlib.contextmanager
def inspected(program, folder, *extra):
    (folder / "store").mkdir()
    with StoreNode(program, folder, folder / "store", *FAST, *extra).format() as node:
        await_inspection(node.start())
        yield node


def create(node, topic, *configs):
    node.run("topics", "create", "-b", node.address, "--topic", topic, "--partitions", 1, *(word for one in configs for word in ("--config", one)))


def append(wire, topic, value=b"x"):
    return wire.produce(topic, batch([value], timestamp=int(time.time() * 1000)), acks=1).error_code


def with_descriptors(apus, folder, count):
    program = folder / "limited"
    program.write_text(f'#!/bin/sh\nulimit -n {count} && exec "{apus}" "$@"\n')
    program.chmod(0o755)
    return program


@contextlib.contextmanager
def connections(port, count):
    with contextlib.ExitStack() as stack:
        for _ in range(count):
            stack.enter_context(socket.create_connection(("127.0.0.1", port)))
        yield


def test_the_client_id_of_the_inspector_gives_a_client_nothing_on_the_listener_of_the_brokers(apus, tmp_path):
    with inspected(apus, tmp_path) as node:
        create(node, "orders")
        for client in ("__apus_inspector", "__apus_inspector-", "__apus_inspector-AAAAAAAAAAAAAAAAAAAAAQ"):
            with Wire(node.port, client) as wire:
                assert [append(wire, topic) for topic in ("__apus_history", "__apus_probe", "orders")] == [INVALID_TOPIC, INVALID_TOPIC, 0]
        assert node.metric("apus_produced_records_total") == 3
        wait_until(lambda: node.metric('apus_probes_total{result="completed"}'), 20, "the broker itself writes", pause=0.3)
        assert node.metric('apus_fetched_bytes_total{reader="consumer"}') == 0


@pytest.mark.long
@pytest.mark.parametrize(("limit", "extra", "count"), [(4096, ["max.connections=200"], 160), (768, [], 160)])
def test_connections_near_their_config_or_near_what_the_descriptors_allow(apus, tmp_path, limit, extra, count):
    with inspected(with_descriptors(apus, tmp_path, limit), tmp_path, *extra) as node, connections(node.port, count):
        assert f"of {200 if extra else 192} in use" in finding(node, "connections")["value"]
        wait_until(lambda: "User:ANONYMOUS at 127.0.0.1" in finding(node, "connections")["cause"], 20, "the clients are named", pause=0.2)


@pytest.mark.long
def test_a_group_that_keeps_rebalancing(apus, tmp_path):
    with inspected(apus, tmp_path) as node, Wire(node.port, "fidget") as wire:
        def join():
            return wire.ask(JoinGroupRequest, 1, group_id="restless", session_timeout_ms=10_000, rebalance_timeout_ms=100, member_id="",
                            protocol_type="other", protocols=[JoinGroupRequest.JoinGroupRequestProtocol(name="any", metadata=b"")]).member_id

        for _ in range(5):
            wire.ask(LeaveGroupRequest, 0, group_id="restless", member_id=wait_until(join, 20, "a member joins"))
        join()
        found = finding(node, "group")
        assert found["subject"] == "group restless" and "fidget" in found["cause"]


@pytest.mark.long
def test_a_transaction_that_stays_open(apus, tmp_path):
    with inspected(apus, tmp_path) as node:
        create(node, "ledger")
        producer = Producer({"bootstrap.servers": node.address, "transactional.id": "t"})
        producer.init_transactions(20 * PATIENCE)
        producer.begin_transaction()
        producer.produce("ledger", b"old", timestamp=1000)
        assert producer.flush(20 * PATIENCE) == 0
        assert "apus transactions abort --topic 'ledger' --partition 0 --start-offset 0" in finding(node, "transaction")["remedy"]
        producer.commit_transaction(20 * PATIENCE)
        wait_until(lambda: not findings(node, "transaction"), 20, "it is resolved", pause=0.2)


@pytest.mark.long
def test_a_log_that_cannot_be_compacted(apus, tmp_path):
    with inspected(apus, tmp_path, "log.cleaner.backoff.ms=100") as node:
        create(node, "keys", "internal.segment.bytes=200", "retention.ms=-1")
        producer = Producer({"bootstrap.servers": node.address})
        for _ in range(4):
            producer.produce("keys", b"v" * 100, b"k")
            assert producer.flush(20 * PATIENCE) == 0
        with open(tmp_path / "data" / "keys-0" / "00000000000000000000.log", "r+b") as segment:
            segment.seek(100)
            segment.write(b"damage")
        node.run("configs", "set", "-b", node.address, "--topic", "keys", "cleanup.policy=compact")
        assert finding(node, "compaction")["subject"] == f"broker 0 directory {tmp_path}/data"


def test_a_log_directory_that_has_failed(apus, tmp_path):
    with inspected(apus, tmp_path) as node:
        node.stop()
        (tmp_path / "more").write_text("not a directory")
        with open(node.config, "a") as config:
            config.write(f"log.dirs={tmp_path}/data,{tmp_path}/more\n")
        node.start()
        wait_until(lambda: (f"broker 0 directory {tmp_path}/more", "the log directory has failed") in [
            (found["subject"], found["value"]) for found in findings(node, "disk")], 20, "the directory is reported", pause=0.2)


@pytest.mark.long
def test_a_store_that_fails(apus, tmp_path):
    with inspected(apus, tmp_path) as node:
        (tmp_path / "store").rename(tmp_path / "away")
        (tmp_path / "store").write_text("not a directory")
        assert finding(node, "store")["subject"] == "object store"
        (tmp_path / "store").unlink()
        shutil.move(tmp_path / "away", tmp_path / "store")
        wait_until(lambda: not findings(node, "store"), 30, "it is resolved", pause=0.2)


@pytest.mark.long
def test_uploads_fall_behind_only_when_closed_segments_wait(apus, tmp_path):
    with inspected(apus, tmp_path, "remote.log.manager.copy.max.bytes.per.second=100") as node, Wire(node.port) as wire:
        create(node, "open", "remote.storage.enable=true")
        create(node, "rolling", "remote.storage.enable=true", "internal.segment.bytes=2000")
        inspections = set()

        def grows(topic):
            append(wire, topic, bytes(1500))
            told = json.loads(inspect(node).stdout)
            inspections.add(told["inspected_at"])
            return [found["subject"] for found in told["data"] if found["check"] == "store"]

        assert wait_until(lambda: grows("open") or len(inspections) > 20, 30, "twice the time of the check passes", pause=0.1) is True
        assert wait_until(lambda: grows("rolling"), 30, "the uploads are reported", pause=0.1) == ["uploads of broker 0"]


@pytest.mark.long
def test_producers_at_the_ceiling(apus, tmp_path):
    with inspected(apus, tmp_path) as node:
        create(node, "orders")
        node.run("throughput", "set", "-b", node.address, "--produce-reserved", "100KB", "--produce-ceiling", "200KB")
        producer = Producer({"bootstrap.servers": node.address, "batch.size": 10_000})
        for _ in range(6000):
            producer.produce("orders", bytes(1000))
        wait_until(lambda: sorted((found["subject"], found["severity"]) for found in findings(node, "throughput")) == [
            ("produce ceiling", "critical"), ("produce reservation", "warning")], 30, "both are reported", pause=0.5)
        producer.purge()


@pytest.mark.long
def test_a_node_that_is_only_a_controller_needs_no_config_to_be_checked(apus, tmp_path):
    subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-keyout", "key.pem", "-out", "own.pem", "-days", "2",
                    "-subj", "/CN=localhost", "-addext", "subjectAltName=IP:127.0.0.1"], check=True, capture_output=True, cwd=tmp_path)
    (tmp_path / "node.pem").write_text((tmp_path / "key.pem").read_text() + (tmp_path / "own.pem").read_text())
    (tmp_path / "store").mkdir()
    controller, broker = (StoreNode(apus, tmp_path / name, tmp_path / "store") for name in ("controller", "broker"))
    quorum = f"127.0.0.1:{controller.port + 100}"
    common = [f"controller.quorum.voters=0@{quorum}", "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SSL",
              "ssl.client.auth=required", "ssl.keystore.type=PEM", f"ssl.keystore.location={tmp_path}/node.pem",
              "ssl.truststore.type=PEM", f"ssl.truststore.location={tmp_path}/own.pem"]
    for node, lines in ((controller, ["process.roles=controller", f"listeners=CONTROLLER://{quorum}"]),
                        (broker, ["process.roles=broker", "node.id=1", f"listeners=PLAINTEXT://{broker.address}", *FAST])):
        with open(node.config, "a") as config:
            config.write("\n".join(common + lines) + "\n")
        node.run("storage", "format", "-c", node.config, "-t", "q1Sh-9_ISia_zwGINzRvyQ")
    with controller, broker:
        controller.start()
        found = finding(broker.start(), "certificate")
        assert (found["subject"], found["severity"]) == ("controller 0 listener CONTROLLER", "critical")


@pytest.mark.long
def test_a_call_that_waits_for_the_inspector_ends_with_its_broker(apus, tmp_path):
    (tmp_path / "store").mkdir()
    with StoreNode(apus, tmp_path, tmp_path / "store", *FAST, "offsets.topic.replication.factor=2").format() as node:
        with Wire(node.start().port) as wire:
            # Commands of the private API: a version, method, path, query and body. Each waits in its turn, for seconds.
            command = b"\0" + b"".join(struct.pack(">h", len(text)) + text for text in (b"GET", b"/apus/v1/findings", b"")) + bytes(4)
            frame = struct.pack(">hhihhi", 16720, 0, 1, -1, 0, len(command)) + command
            wire.socket.sendall((struct.pack(">i", len(frame)) + frame) * 10)
            assert "there is no inspector: its topics need 2 brokers" in inspect(node).stderr
            node.stop()
        assert "CONTINUATION" not in node.log


def test_an_intermediate_certificate_that_expires_first(apus, tmp_path):
    for name, days, issuer in [("root", 1, None), ("middle", 20, "root"), ("leaf", 400, "middle")]:
        signer = ["-CA", f"{issuer}.pem", "-CAkey", f"{issuer}.key"] if issuer else []
        subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-keyout", f"{name}.key", "-out", f"{name}.pem",
                        "-days", str(days), "-subj", f"/CN={name}", *signer], check=True, capture_output=True, cwd=tmp_path)
    (tmp_path / "node.pem").write_text("".join((tmp_path / name).read_text() for name in ("leaf.key", "leaf.pem", "middle.pem", "root.pem")))
    node = secured_node(apus, tmp_path, "SSL", [*FAST, "offsets.topic.replication.factor=1", "ssl.keystore.type=PEM",
                                                f"ssl.keystore.location={tmp_path}/node.pem"])
    node.address = f"127.0.0.1:{node.port}"
    with serving(node):
        found = finding(node, "certificate")
    assert (found["subject"], found["severity"]) == ("broker 1 listener SSL", "warning")


def alerts(node):
    return {one["subject"]: one for one in json.loads(inspect(node).stdout or "{}").get("data", []) if one["subject"].startswith("group ")}


def standing(node, group, topic):
    """A consumer that has committed the first offset of a topic."""
    consumer = Consumer({"bootstrap.servers": node.address, "group.id": group})
    consumer.commit(offsets=[TopicPartition(topic, 0, 0)], asynchronous=False)
    return consumer


def test_a_group_that_has_moved_to_another_topic_has_no_stuck_member(apus, tmp_path):
    with inspected(apus, tmp_path) as node, Wire(node.port) as wire:
        create(node, "old")
        create(node, "new")
        assert append(wire, "old") == 0
        with contextlib.closing(standing(node, "moved", "old")) as consumer:
            consumer.subscribe(["new"])
            wait_until(lambda: consumer.poll(0.1) or consumer.assignment(), 20, "the member has joined")
            node.run("alerts", "add", "stalls", "--group", "moved", "--stalled", "--for", "0s", "-b", node.address)
            found = wait_until(lambda: alerts(node).get("group moved"), 20, "the rule fires", pause=0.2)
            assert found["cause"].endswith("No member subscribes to this topic.")


def test_an_old_record_does_not_expire_while_newer_ones_keep_its_segment(apus, tmp_path):
    with inspected(apus, tmp_path, "log.initial.task.delay.ms=3600000") as node, Wire(node.port) as wire:
        for topic in ("kept", "old"):
            create(node, topic, "retention.ms=86400000")
            assert wire.produce(topic, batch([b"x"], timestamp=int(time.time() * 1000) - 2 * 86_400_000)).error_code == 0
            standing(node, f"of-{topic}", topic).close()
        assert append(wire, "kept") == 0
        node.run("alerts", "add", "expiry", "--group-prefix", "of-", "--expiring", "--for", "0s", "-b", node.address)
        assert list(wait_until(lambda: alerts(node), 20, "the rule fires", pause=0.2)) == ["group of-old"]


def test_records_do_not_expire_by_size_before_later_segments_have_that_size(apus, tmp_path):
    with inspected(apus, tmp_path, "log.initial.task.delay.ms=3600000") as node, Wire(node.port) as wire:
        for topic, segments in (("kept", 1), ("rolled", 2)):
            create(node, topic, "retention.bytes=1000", "segment.bytes=1048576")
            for _ in range(segments):
                assert append(wire, topic, bytes(600_000)) == 0
            standing(node, f"of-{topic}", topic).close()
        node.run("alerts", "add", "expiry", "--group-prefix", "of-", "--expiring", "--for", "0s", "-b", node.address)
        assert list(wait_until(lambda: alerts(node), 20, "the rule fires", pause=0.2)) == ["group of-rolled"]


def test_a_failed_directory_explains_its_partitions_and_probes(apus, tmp_path):
    with inspected(apus, tmp_path, f"log.dirs={tmp_path}/data,{tmp_path}/more") as node:
        node.run("topics", "create", "-b", node.address, "--topic", "orders", "--partitions", 4)
        node.run("log-dirs", "move", "-b", node.address, "--broker", 0, "--to", tmp_path / "data", "__apus_management-0", "__apus_history-0")
        node.stop()
        shutil.rmtree(tmp_path / "more")
        (tmp_path / "more").write_text("not a directory")
        node.start(ready=False)
        wait_until(lambda: findings(node, "partitions") or "offline: 'orders'" in str(findings(node, "disk")), 20, "they are named", pause=0.2)
        assert findings(node, "partitions") + findings(node, "probe") == []
