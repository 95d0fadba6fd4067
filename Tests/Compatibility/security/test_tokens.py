"""Delegation tokens (KIP-48): Kafka's tool and clients, other SCRAM clients, and the same answers as Kafka's."""

import base64
import hashlib
import hmac
import json
import os
import pathlib
import shutil
import struct
import subprocess
import tempfile
import time

import pytest
from confluent_kafka import KafkaException, Producer
from confluent_kafka.admin import AdminClient, NewTopic
from kafka import KafkaProducer

from cluster import KAFKA, create_topic, free_port, kafka_tool, wait_until
from command_line import apus_tool
from delegation_tokens import can_log_in, create, token_file
from raw_connections import Raw
from records import consume
from secured import AUTHORIZER, PLAIN, SCRAM, SECRETS, SecuredCluster, jaas, plain
from tools import needs_kafka

SECRET_KEY = "delegation.token.secret.key=t0ken-s3cret"
NOT_FOUND, NOT_ALLOWED, UNAUTHORIZED = 62, 64, 65


@pytest.fixture(scope="module")
def cluster(apus, request):
    folder = pathlib.Path(tempfile.mkdtemp(prefix="apus-tokens-"))
    cluster = SecuredCluster(apus, folder, free_port(), extra=[
        AUTHORIZER, "super.users=User:admin", SECRET_KEY, "delegation.token.expiry.check.interval.ms=1000"])
    cluster.start()
    for topic in ("tokens", "tokens-of-java"):
        create_topic(AdminClient(cluster.settings("admin")), NewTopic(topic, 1, 3))
    apus_tool(cluster, "acls", "add", "--allow-principal", "User:alice", "--producer", "--consumer", "--topic", "tokens",
              "--topic", "tokens-of-java", "--group", "*")
    yield cluster
    cluster.stop()
    if request.session.testsfailed == 0:
        shutil.rmtree(folder)


def test_the_commands_name_the_config_that_turns_tokens_on(apus, tmp_path):
    keyless = SecuredCluster(apus, tmp_path / "cluster", free_port())
    keyless.start()
    try:
        for command in ("create", "list"):
            assert "delegation.token.secret.key" in apus_tool(keyless, "tokens", command, code=1)
    finally:
        keyless.stop()


def test_clients_of_all_kinds_use_a_token_as_user_and_password(cluster):
    """librdkafka and kafka-python cannot send tokenauth=true. Kafka rejects them for this reason."""
    token = create(cluster)
    wait_until(lambda: can_log_in(cluster, token), 20, "all brokers know the token")
    settings = cluster.settings(token["id"], "SCRAM-SHA-256", token["hmac"])
    producer = Producer(settings | {"acks": "all"})
    producer.produce("tokens", b"confluent")
    assert producer.flush(20) == 0
    producer = KafkaProducer(bootstrap_servers=cluster.plain, security_protocol="SASL_PLAINTEXT",
                             sasl_mechanism="SCRAM-SHA-512", sasl_plain_username=token["id"],
                             sasl_plain_password=token["hmac"])
    producer.send("tokens", b"python").get(20)
    producer.close()
    assert consume(settings, "tokens", 2) == [b"confluent", b"python"]
    # The rights are those of the owner.
    admin = AdminClient(settings)
    with pytest.raises(KafkaException, match="TOPIC_AUTHORIZATION_FAILED"):
        admin.create_topics([NewTopic("others", 1, 3)])["others"].result(20)
    with pytest.raises(KafkaException):
        Producer(settings | {"sasl.password": SECRETS["alice"]}).list_topics(timeout=2)


def test_our_tool_manages_tokens_without_their_secrets_on_the_command_line(cluster):
    token = create(cluster, "--renewer-principal", "User:admin", "--max-life-time-period", "3600000")
    listed = json.loads(apus_tool(cluster, "tokens", "list", "--json", user="alice"))
    assert token["id"] in [entry["id"] for entry in listed] and token["hmac"] not in json.dumps(listed)
    assert token["id"] in apus_tool(cluster, "tokens", "list", "--owner-principal", "User:alice")
    # The limit for renewals is the end of the token's lifetime.
    assert "Renewed: " in apus_tool(cluster, "tokens", "renew", token["id"])
    assert "Changed: " in apus_tool(cluster, "tokens", "expire", token["id"], "--expiry-time-period", "600000", user="alice")
    wait_until(lambda: can_log_in(cluster, token), 20, "the token can be used")
    assert apus_tool(cluster, "tokens", "expire", token["id"], user="alice") == f"Removed: {token['id']}\n"
    wait_until(lambda: not can_log_in(cluster, token), 20, "the token is gone")
    assert "there is no token" in apus_tool(cluster, "tokens", "renew", token["id"], code=1)


def test_a_token_cannot_create_tokens(cluster):
    token = create(cluster)
    wait_until(lambda: can_log_in(cluster, token), 20, "all brokers know the token")
    for arguments in (["tokens", "create"], ["tokens", "list"]):
        out = apus_tool(cluster, *arguments, file=token_file(cluster, token), code=1)
        assert "DELEGATION_TOKEN_REQUEST_NOT_ALLOWED" in out


def test_an_acl_allows_tokens_for_other_owners(cluster):
    """A customer makes credentials for its own sub-accounts, which need no passwords."""
    out = apus_tool(cluster, "tokens", "create", "--owner-principal", "User:alice.reports", user="alice", code=1)
    assert "DELEGATION_TOKEN_AUTHORIZATION_FAILED" in out
    apus_tool(cluster, "acls", "add", "--allow-principal", "User:alice", "--operation", "CreateTokens", "--operation",
              "DescribeTokens", "--user-principal", "User:alice.", "--resource-pattern-type", "prefixed")

    def token():
        command = [cluster.program, "tokens", "create", "--json", "--owner-principal", "User:alice.reports",
                   "--bootstrap-server", cluster.plain, "--command-config", cluster.client_file("alice")]
        out = subprocess.run(command, capture_output=True, text=True, timeout=60)
        return out.returncode == 0 and json.loads(out.stdout)

    token = wait_until(token, 20, "alice may create the token")
    assert (token["owner"], token["requester"]) == ("User:alice.reports", "User:alice")
    wait_until(lambda: token["id"] in apus_tool(cluster, "tokens", "list", user="alice"), 20, "alice sees the token")
    wait_until(lambda: can_log_in(cluster, token), 20, "the sub-account logs in")


def test_an_expired_token_ends_the_connection_and_is_removed(cluster):
    token = create(cluster, "--max-life-time-period", "2000")
    wait_until(lambda: token["id"] not in apus_tool(cluster, "tokens", "list"), 20, "the controller removes the token")
    assert not can_log_in(cluster, token)


def test_changes_are_in_the_audit_log_with_the_token_and_its_owner(cluster):
    token = create(cluster)
    apus_tool(cluster, "tokens", "expire", token["id"], user="alice")
    lines = "".join((cluster.folder / str(node) / "server.log").read_text() for node in range(3)).splitlines()
    changes = [line for line in lines if f"delegation-token:{token['id']}:User:alice" in line]
    assert len(changes) == 2 and all("principal=User:alice" in line and "outcome=succeeded" in line for line in changes)
    assert not any(token["hmac"] in line for line in lines)


@needs_kafka
def test_kafkas_tool_and_clients_use_tokens_unchanged(cluster):
    told = ["--bootstrap-server", cluster.plain, "--command-config", cluster.client_file("alice")]
    out = kafka_tool("delegation-tokens", *told, "--create", "--max-life-time-period", "-1", "--renewer-principal",
                     "User:bob")
    row = out.strip().splitlines()[-1].split()
    token = {"id": row[0], "hmac": row[1]}
    assert row[2:5] == ["User:alice", "User:alice", "[User:bob]"]
    assert token["hmac"] in kafka_tool("delegation-tokens", *told, "--describe", "--owner-principal", "User:alice")
    wait_until(lambda: can_log_in(cluster, token), 20, "all brokers know the token")
    for mechanism in ("SCRAM-SHA-256", "SCRAM-SHA-512"):
        file = token_file(cluster, token, mechanism)
        out = kafka_tool("producer-perf-test", "--topic", "tokens-of-java", "--num-records", "10", "--record-size", "10",
                         "--throughput", "-1", "--producer-props", f"bootstrap.servers={cluster.plain}", "acks=all",
                         "--command-config", file)
        assert "10 records sent" in out
    assert "New expiry date" in kafka_tool("delegation-tokens", *told, "--renew", "--hmac", token["hmac"],
                                           "--renew-time-period", "-1")
    kafka_tool("delegation-tokens", *told, "--expire", "--hmac", token["hmac"], "--expiry-time-period", "-1")
    wait_until(lambda: not can_log_in(cluster, token), 20, "the token is gone")


# MARK: Comparison with Kafka


class Encoder:
    """The fields of a request, whose lengths are compact in flexible versions."""

    def __init__(self, isflexible):
        self.isflexible, self.data = isflexible, b""

    def count(self, number):
        assert number < 127
        self.data += bytes([number + 1]) if self.isflexible else struct.pack(">i", number)
        return self

    def string(self, text):
        data = text.encode() if text is not None else b""
        if self.isflexible:
            self.data += bytes([0 if text is None else len(data) + 1])
        else:
            self.data += struct.pack(">h", -1 if text is None else len(data))
        self.data += data
        return self

    def bytes(self, data):
        self.count(len(data)).data += data
        return self

    def long(self, number):
        self.data += struct.pack(">q", number)
        return self

    def principals(self, names):
        """A list of principals; None for null."""
        if names is None:
            self.data += b"\0" if self.isflexible else struct.pack(">i", -1)
            return self
        self.count(len(names))
        for name in names:
            self.string(name.split(":")[0]).string(name.split(":")[1]).end()
        return self

    def end(self):
        self.data += b"\0" if self.isflexible else b""
        return self


class Decoder:
    def __init__(self, data, isflexible):
        self.data, self.isflexible = data, isflexible

    def take(self, form):
        size = struct.calcsize(form)
        value, = struct.unpack(form, self.data[:size])
        self.data = self.data[size:]
        return value

    def count(self):
        return self.take(">B") - 1 if self.isflexible else self.take(">i")

    def string(self):
        size = self.take(">B") - 1 if self.isflexible else self.take(">h")
        text, self.data = self.data[:max(size, 0)].decode(), self.data[max(size, 0):]
        return text

    def bytes(self):
        size = self.count()
        data, self.data = self.data[:size], self.data[size:]
        return data

    def principal(self):
        return f"{self.string()}:{self.string()}"

    def end(self):
        if self.isflexible:
            assert self.take(">B") == 0


class TokenClient(Raw):
    """Sends single token requests, and returns what is the same in every run."""

    last = None

    def __init__(self, port, user=None):
        super().__init__(port)
        if user:
            self.handshake("PLAIN", 1)
            assert self.authenticate(plain(user)) == (0, b"", 0)

    def authenticate(self, token):
        """Sends a SASL token. Returns the error, the token of the broker, and the lifetime of the session."""
        self.send(struct.pack(">hhih", 36, 1, 9, -1) + struct.pack(">i", len(token)) + token)
        answer = Decoder(self.receive(), False)
        assert answer.take(">i") == 9
        error = answer.take(">h")
        answer.string()
        return error, answer.bytes(), answer.take(">q")

    def use(self, name, secret):
        """Authenticates with a token like a Java client. Returns the error and the lifetime of the session."""
        self.handshake("SCRAM-SHA-256", 1)
        bare = f"n={name},r=abc,tokenauth=true"
        error, challenge, lifetime = self.authenticate(f"n,,{bare}".encode())
        if error:
            return error, lifetime
        nonce, salt, count = (part.split("=", 1)[1] for part in challenge.decode().split(","))

        def code(key, text):
            return hmac.digest(key, text.encode(), "sha256")

        salted = hashlib.pbkdf2_hmac("sha256", base64.b64encode(secret), base64.b64decode(salt), int(count))
        key, last = code(salted, "Client Key"), f"c=biws,r={nonce}"
        signature = code(hashlib.sha256(key).digest(), f"{bare},{challenge.decode()},{last}")
        proof = bytes(one ^ other for one, other in zip(key, signature))
        error, _, lifetime = self.authenticate(f"{last},p={base64.b64encode(proof).decode()}".encode())
        return error, lifetime

    def is_served(self):
        self.send(struct.pack(">hhih", 3, 0, 1, -1) + struct.pack(">i", 0))
        return self.receive() is not None

    def ask(self, key, version, fill):
        isflexible = version >= 2
        body = fill(Encoder(isflexible)).end().data
        self.send(struct.pack(">hhih", key, version, 5, -1) + (b"\0" if isflexible else b"") + body)
        answer = Decoder(self.receive(), isflexible)
        assert answer.take(">i") == 5
        answer.end()
        return answer

    def create(self, version, renewers=(), lifetime=-1, owner=None):
        def fill(body):
            if version >= 3:
                kind, name = owner.split(":") if owner else (None, None)
                body.string(kind).string(name)
            return body.principals(renewers).long(lifetime)
        answer = self.ask(38, version, fill)
        told = [answer.take(">h"), answer.principal()] + ([answer.principal()] if version >= 3 else [])
        issued, expires, most = (answer.take(">q") for _ in range(3))
        name, secret = answer.string(), answer.bytes()
        self.last = (name, secret) if name else self.last
        assert answer.take(">i") == 0
        answer.end()
        assert answer.data == b""
        return told + [issued if issued <= 0 else "now", expires - issued, most - issued, len(name), len(secret)], secret

    def change(self, key, version, secret, period):
        """Renews (39) or expires (40) a token. Returns the error, and whether there is a time of expiry."""
        answer = self.ask(key, version, lambda body: body.bytes(secret).long(period))
        error, expires, throttle = answer.take(">h"), answer.take(">q"), answer.take(">i")
        answer.end()
        assert (throttle, answer.data) == (0, b"")
        return error, expires if expires <= 0 else "later"

    def describe(self, version, owners):
        answer = self.ask(41, version, lambda body: body.principals(owners))
        error, tokens, names = answer.take(">h"), [], []
        for _ in range(answer.count()):
            told = [answer.principal()] + ([answer.principal()] if version >= 3 else [])
            issued, expires, most = (answer.take(">q") for _ in range(3))
            name = answer.string()
            names.append(name)
            told += [most - issued, len(name), len(answer.bytes())]
            renewers = []
            for _ in range(answer.count()):
                renewers.append(answer.principal())
                answer.end()
            answer.end()
            tokens.append(told + [renewers])
        assert answer.take(">i") == 0
        answer.end()
        assert answer.data == b""
        self.names = names
        return error, sorted(tokens, key=str)

    def sees(self, name):
        self.describe(1, None)
        return name in self.names


def answers(port):
    """What a broker answers to token requests of all kinds and versions."""
    alice, admin, anonymous = TokenClient(port, "alice"), TokenClient(port, "admin"), TokenClient(port + 200)
    told = []
    for version in (1, 2, 3):
        usual, secret = alice.create(version, ["User:bob"])
        told.append(usual)
        name = alice.last[0]
        told.append(alice.create(version, lifetime=5000)[0])
        told.append(alice.create(version, ["Group:bob"])[0])
        told.append(anonymous.create(version)[0])
        if version >= 3:
            told.append(alice.create(version, owner="User:bob")[0])
            told.append(alice.create(version, owner="User:alice")[0])
            told.append(admin.create(version, owner="User:carol")[0])
        # Kafka's brokers and controllers know a new token slightly later, and forget a removed one slightly later.
        last = admin.last[0] if version >= 3 else alice.last[0]
        wait_until(lambda: admin.sees(last), 20, "the tokens are known")
        for client in (alice, admin, anonymous):
            told += [client.describe(version, owners) for owners in (None, [], ["User:alice"], ["User:bob", "User:carol"])]
        for key in (39, 40):
            told.append((key, alice.change(key, min(version, 2), b"wrong", 1000)))
            told.append((key, admin.change(key, min(version, 2), secret, 1000)))
            told.append((key, anonymous.change(key, min(version, 2), secret, 1000)))
            told.append((key, alice.change(key, min(version, 2), secret, 600_000)))
        told.append(alice.change(40, min(version, 2), secret, -1))
        wait_until(lambda: not alice.sees(name), 20, "the token is gone")
        told.append(alice.change(39, min(version, 2), secret, -1))
    told += sessions(port, alice)
    return told


def sessions(port, alice):
    """Logins with a valid, an expired and an unknown token, and whether the next request is served."""
    told = []
    for lifetime in (-1, 1):
        alice.create(3, lifetime=lifetime)
        name, secret = alice.last
        wait_until(lambda: TokenClient(port).use(name, secret)[0] == 0, 20, "the broker knows the token")
        time.sleep(0.01)  # The short one has expired.
        client = TokenClient(port)
        error, left = client.use(name, secret)
        told.append((error, left > 0, client.is_served()))
        # A token cannot be used to create others.
        if lifetime < 0:
            told += [client.create(3)[0], client.change(39, 2, secret, -1), client.describe(3, None)]
        told.append(TokenClient(port).use(name, b"wrong")[0])
    return told


@needs_kafka
def test_every_request_gets_the_answer_of_kafka(apus, tmp_path):
    users = jaas(PLAIN, user_admin=SECRETS["admin"], user_alice=SECRETS["alice"])
    properties = "\n".join([
        "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT",
        "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256", f"listener.name.plaintext.plain.sasl.jaas.config={users}",
        f"listener.name.plaintext.scram-sha-256.sasl.jaas.config={jaas(SCRAM)}", AUTHORIZER,
        "super.users=User:ANONYMOUS;User:admin", SECRET_KEY])
    found = []
    for program in (None, apus):
        folder, port = tmp_path / ("kafka" if program is None else "apus"), free_port()
        environment = dict(os.environ, KAFKA_HEAP_OPTS="-Xmx384m", KAFKA_JIT="1", KAFKA_PROPERTIES=properties,
                           **({"BROKER": program} if program else {}))
        script = [str(KAFKA.parent / "kafka-cluster")]
        subprocess.run([*script, "start", str(folder), str(port), "1"], check=True, env=environment, capture_output=True)
        try:
            found.append(answers(port))
        finally:
            subprocess.run([*script, "stop", str(folder)], check=True, env=environment, capture_output=True)
    kafka, ours = found
    different = [f"\nKafka {a}\nApus  {b}" for a, b in zip(kafka, ours) if a != b]
    assert not different, "".join(different)
    assert len(kafka) == len(ours) > 60
