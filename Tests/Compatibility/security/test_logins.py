"""SASL authentication: real clients with and without TLS, nodes, and rejected attempts."""

import pathlib
import re
import shutil
import struct
import subprocess
import tempfile
import uuid

import pytest
from confluent_kafka import KafkaException, Producer
from confluent_kafka.admin import (
    AdminClient, NewTopic, ScramCredentialInfo, ScramMechanism, UserScramCredentialDeletion,
    UserScramCredentialUpsertion)
from kafka import KafkaConsumer, KafkaProducer, TopicPartition
from kafka.protocol.metadata import ApiVersionsRequest, MetadataRequest

from cluster import create_topic, free_port, kafka_tool, wait_until
from raw_connections import Raw
from records import consume
from secured import PLAIN, SECRETS, SecuredCluster, jaas, plain
from tools import needs_kafka
from wire import Wire


@pytest.fixture(scope="module")
def secured(apus, request):
    folder = pathlib.Path(tempfile.mkdtemp(prefix="apus-logins-"))
    port = free_port()
    cluster = SecuredCluster(apus, folder, port, nodes="SCRAM-SHA-512", extra=[
        "listener.name.sasl_plaintext.connection.failed.authentication.delay.ms=100",
        # On a listener with SASL, this has no effect without the prefix of the listener: clients need no certificate.
        "ssl.client.auth=required"],
        scram=[f"SCRAM-SHA-512=[name=admin,password={SECRETS['admin']}]",
               f"SCRAM-SHA-256=[name=carol,password={SECRETS['carol']},iterations=8192]"])
    cluster.start()
    create(cluster.settings("admin"), "logins")
    yield cluster
    cluster.stop()
    if request.session.testsfailed == 0:
        shutil.rmtree(folder)


def create(settings, topic):
    admin = AdminClient(settings)
    create_topic(admin, NewTopic(topic, 1, 3))


@pytest.mark.parametrize("tls", [False, True], ids=["plaintext", "tls"])
@pytest.mark.parametrize("user, mechanism", [
    ("alice", "PLAIN"), ("carol", "SCRAM-SHA-256"), ("admin", "SCRAM-SHA-512")])
def test_clients_log_in_produce_and_consume(secured, user, mechanism, tls):
    topic = f"by-{user}-{tls}"
    settings = secured.settings(user, mechanism, tls=tls)
    create(settings, topic)
    producer = Producer(settings | {"acks": "all"})
    producer.produce(topic, b"confluent")
    assert producer.flush(20) == 0
    # The oldest librdkafka in Debian, which repeats its nonce in SCRAM.
    out = secured.kcat("-P", "-t", topic, settings=settings, input="kcat")
    assert out.returncode == 0, out.stderr
    python = {"bootstrap_servers": settings["bootstrap.servers"], "security_protocol": settings["security.protocol"],
              "sasl_mechanism": mechanism, "sasl_plain_username": user, "sasl_plain_password": SECRETS[user],
              "ssl_cafile": secured.authority if tls else None}
    producer = KafkaProducer(**python)
    producer.send(topic, b"python").get(20)
    producer.close()
    assert consume(settings, topic, 3) == [b"confluent", b"kcat", b"python"]
    consumer = KafkaConsumer(**python, consumer_timeout_ms=20_000)
    consumer.assign([TopicPartition(topic, 0)])
    consumer.seek_to_beginning()
    assert [next(consumer).value for _ in range(3)] == [b"confluent", b"kcat", b"python"]
    consumer.close()


@needs_kafka
@pytest.mark.parametrize("tls", [False, True], ids=["plaintext", "tls"])
@pytest.mark.parametrize("mechanism", ["PLAIN", "SCRAM-SHA-512"])
def test_kafkas_tools_take_a_client_file(secured, mechanism, tls):
    told = ["--bootstrap-server", secured.tls if tls else secured.plain,
            "--command-config", secured.client_file("admin", mechanism, tls=tls)]
    assert "logins" in kafka_tool("topics", *told, "--list").split()


def test_our_tools_take_the_same_client_file(secured, apus):
    for mechanism in ("PLAIN", "SCRAM-SHA-512"):
        out = subprocess.run(
            [apus, "topics", "list", "--bootstrap-server", secured.tls, "--command-config",
             secured.client_file("admin", mechanism, tls=True)], capture_output=True, text=True, timeout=30)
        assert out.returncode == 0 and "logins" in out.stdout, out.stderr


@pytest.mark.parametrize("settings, message", [
    (dict(user="alice", password="wrong"), "Authentication failed: Invalid username or password"),
    (dict(user="eve", password="wrong"), "Authentication failed: Invalid username or password"),
    (dict(user="carol", mechanism="SCRAM-SHA-256", password="wrong"),
     "Authentication failed during authentication due to invalid credentials with SASL mechanism SCRAM-SHA-256"),
    (dict(user="eve", mechanism="SCRAM-SHA-256", password="wrong"),
     "Authentication failed during authentication due to invalid credentials with SASL mechanism SCRAM-SHA-256"),
])
def test_a_failure_is_told_in_kafkas_words_after_a_while(secured, settings, message):
    errors = []
    client = Producer(secured.settings(**settings) | {"bootstrap.servers": f"127.0.0.1:{secured.port}",
                                                      "error_cb": errors.append})
    with pytest.raises(KafkaException):
        client.list_topics(timeout=2)
    wait_until(lambda: (client.poll(0.1), any(message in str(error) for error in errors))[1], 10, f"{errors}")


# MARK: Frames that no client library sends


MECHANISMS = struct.pack(">i", 3) + b"".join(
    struct.pack(">h", len(name)) + name for name in (b"PLAIN", b"SCRAM-SHA-256", b"SCRAM-SHA-512"))


def test_tokens_may_be_frames_of_their_own(secured):
    raw = Raw(secured.port)
    assert raw.handshake("PLAIN", 0) == ((7, 0), MECHANISMS)
    raw.send(plain("alice"))
    assert raw.receive() == b""
    raw.send(struct.pack(">hhih", 3, 0, 8, -1) + struct.pack(">i", 0))
    assert raw.receive()[:4] == struct.pack(">i", 8)


def test_a_failure_without_frames_of_kafka_is_the_end_of_the_connection(secured):
    raw = Raw(secured.port)
    raw.handshake("PLAIN", 0)
    raw.send(b"\0alice\0wrong")
    assert raw.receive() is None


def test_a_mechanism_that_is_not_offered_is_refused_with_those_that_are(secured):
    for name in ("GSSAPI", "plain", "PLAIN ", "SCRAM-SHA-256-PLUS", ""):
        raw = Raw(secured.port)
        assert raw.handshake(name, 1) == ((7, 33), MECHANISMS)
        assert raw.receive() is None


def test_nothing_else_is_served_before_a_login(secured):
    for port in (secured.port, secured.port + 100, secured.port + 200):
        for request in (
            struct.pack(">hhih", 3, 0, 1, -1) + struct.pack(">i", 0),  # Metadata
            struct.pack(">hhih", 0, 3, 1, -1), struct.pack(">hhih", 36, 0, 1, -1) + struct.pack(">i", 0),
            struct.pack(">hhih", 62, 0, 1, -1), b"", b"\x60\x0d\x06\x09", b"GET / HTTP/1.1\r\n\r\n",
        ):
            raw = Raw(port)
            raw.send(request)
            assert raw.receive() is None, f"port {port} answers {request}"
    with Wire(secured.port) as wire:
        for version in (0, 3, 3):
            extra = {"client_software_name": "wire", "client_software_version": "1"} if version else {}
            assert len(wire.ask(ApiVersionsRequest, version, **extra).api_keys) > 20
        with pytest.raises(ConnectionError):
            wire.ask(MetadataRequest, 1, topics=[])


def test_a_large_frame_before_a_login_closes_the_connection(secured):
    raw = Raw(secured.port)
    raw.socket.sendall(struct.pack(">i", 524_289))
    assert raw.receive() is None


# MARK: SCRAM users


def test_users_are_added_changed_and_removed_while_the_cluster_runs(secured):
    admin = AdminClient(secured.settings("admin"))

    def alter(change):
        for user, future in admin.alter_user_scram_credentials([change]).items():
            assert future.result(20) is None, user

    def can_log_in(password, mechanism="SCRAM-SHA-512"):
        return secured.kcat("-L", "-m", "2", settings=secured.settings("dora", mechanism, password)).returncode == 0

    info = ScramCredentialInfo(ScramMechanism.SCRAM_SHA_512, 4096)
    alter(UserScramCredentialUpsertion("dora", info, b"first"))
    wait_until(lambda: can_log_in("first"), 10, "the new user logs in")
    assert not can_log_in("first", "SCRAM-SHA-256")
    alter(UserScramCredentialUpsertion("dora", info, b"second"))
    wait_until(lambda: can_log_in("second"), 10, "the new password counts")
    assert not can_log_in("first")
    described = admin.describe_user_scram_credentials(["dora"])["dora"].result(20)
    assert [(entry.mechanism, entry.iterations) for entry in described.scram_credential_infos] == [
        (ScramMechanism.SCRAM_SHA_512, 4096)]
    alter(UserScramCredentialDeletion("dora", ScramMechanism.SCRAM_SHA_512))
    wait_until(lambda: not can_log_in("second"), 10, "the user is gone")
    with pytest.raises(KafkaException):
        admin.describe_user_scram_credentials(["dora"])["dora"].result(20)


@needs_kafka
def test_kafka_configs_makes_users(secured):
    told = ["--bootstrap-server", secured.plain, "--command-config", secured.client_file("admin"),
            "--entity-type", "users", "--entity-name", "erin", "--alter"]
    out = kafka_tool("configs", *told, "--add-config", "SCRAM-SHA-256=[iterations=8192,password=erin-s3cret]")
    assert "Completed updating config for user erin." in out
    settings = secured.settings("erin", "SCRAM-SHA-256", "erin-s3cret")
    wait_until(lambda: secured.kcat("-L", "-m", "2", settings=settings).returncode == 0, 10, "erin logs in")
    kafka_tool("configs", *told, "--delete-config", "SCRAM-SHA-256")
    wait_until(lambda: secured.kcat("-L", "-m", "2", settings=settings).returncode != 0, 10, "erin is gone")


@needs_kafka
def test_formatting_makes_the_keys_that_kafka_makes(apus, tmp_path):
    salt = "MWx2NHBkbnc0ZndxN25vdGN4bTB5eTFrN3E="
    salted = "mT0yyUUxnlJaC99HXgRTSYlbuqa4FSGtJCJfTMvjYCE="
    users = [f'SCRAM-SHA-256=[name=a,salt="{salt}",password=s3cret,iterations=8192]',
             f'SCRAM-SHA-512=[name=b,salt="{salt}",saltedpassword="{salted}"]']
    told = [part for user in users for part in ("--add-scram", user)]
    for name in ("apus", "kafka"):
        (tmp_path / f"{name}.properties").write_text("\n".join([
            "process.roles=broker,controller", "node.id=1", "controller.quorum.voters=1@localhost:9555",
            "controller.listener.names=CONTROLLER", "listeners=PLAINTEXT://localhost:9556,CONTROLLER://localhost:9555",
            f"log.dirs={tmp_path}/{name}"]) + "\n")
    ours = subprocess.run([apus, "storage", "format", "-t", "x", "-c", tmp_path / "apus.properties", *told],
                          capture_output=True, text=True, check=True)
    theirs = kafka_tool("storage", "format", "-t", "x", "-c", str(tmp_path / "kafka.properties"), *told)
    keys = [bytes(int(byte) % 256 for byte in key.split(","))
            for key in re.findall(r"(?:storedKey|serverKey)=\[([^]]*)]", theirs)]
    checkpoint = (tmp_path / "apus" / "bootstrap.checkpoint").read_bytes()
    assert [len(key) for key in keys] == [32, 32, 64, 64] and all(key in checkpoint for key in keys)
    wrong = subprocess.run([apus, "storage", "format", "-t", "x", "-c", tmp_path / "apus.properties", "--add-scram",
                            "SCRAM-SHA-256=[name=a,password=s3cret,iterations=1]"], capture_output=True, text=True)
    assert wrong.returncode == 1 and "must be >= 4096" in wrong.stderr
    assert "s3cret" not in ours.stdout + ours.stderr + wrong.stdout + wrong.stderr


def test_unsigned_tokens_are_not_accepted_by_default(apus, tmp_path):
    """Kafka accepts them if no callback handler is configured."""
    properties = tmp_path / "server.properties"
    properties.write_text("\n".join([
        "process.roles=broker,controller", "node.id=1", "controller.quorum.voters=1@localhost:9555",
        "controller.listener.names=CONTROLLER", "listeners=CLIENTS://localhost:9556,CONTROLLER://localhost:9555",
        "listener.security.protocol.map=CLIENTS:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT", "inter.broker.listener.name=CLIENTS",
        "sasl.mechanism.inter.broker.protocol=PLAIN", "sasl.enabled.mechanisms=OAUTHBEARER,PLAIN", f"log.dirs={tmp_path}/data",
        "listener.name.clients.plain.sasl.jaas.config=" + jaas(PLAIN, username="a", password="b", user_a="b")]) + "\n")
    subprocess.run([apus, "storage", "format", "-t", "x", "-c", properties], check=True, capture_output=True)
    out = subprocess.run([apus, "server", properties], capture_output=True, text=True, timeout=30)
    assert out.returncode == 1 and "oauthbearer.sasl.server.callback.handler.class is missing" in out.stderr, out.stderr


# MARK: Nodes


def test_a_cluster_whose_nodes_log_in_by_scram_restarts_as_a_whole(secured):
    """Controllers must authenticate each other before there is a quorum that could confirm the users."""
    for stop in (secured.stop, lambda: [secured.kill(node) for node in range(3)]):
        stop()
        secured.start()
        topic = f"restarted-{uuid.uuid4().hex[:8]}"
        create(secured.settings("admin"), topic)
        producer = Producer(secured.settings("admin") | {"acks": "all"})
        producer.produce(topic, b"record")
        assert producer.flush(20) == 0
