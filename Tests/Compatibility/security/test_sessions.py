"""Expiring sessions: tokens of an issuer (OAUTHBEARER), and re-authentication of clients and nodes (KIP-368)."""

import os
import pathlib
import re
import shutil
import struct
import tempfile

import pytest
from confluent_kafka import KafkaException, Producer
from confluent_kafka.admin import AdminClient, NewTopic

from cluster import create_topic, free_port, kafka_tool, wait_until
from oauth import HANDLER, Issuer
from raw_connections import Raw
from secured import SecuredCluster, plain
from tools import needs_kafka

# Clients renew their login after 85 to 95 % of the session. A busy machine needs what is left.
SESSION = 8


@pytest.fixture(scope="module")
def sessions(apus, request):
    folder = pathlib.Path(tempfile.mkdtemp(prefix="apus-sessions-"))
    port = free_port()
    prefix = "listener.name.sasl_plaintext"
    cluster = SecuredCluster(apus, folder, port, extra=[
        f"connections.max.reauth.ms={SESSION * 1000}", f"{prefix}.sasl.enabled.mechanisms=PLAIN,OAUTHBEARER",
        f"{prefix}.oauthbearer.sasl.server.callback.handler.class={HANDLER}",
        f"sasl.oauthbearer.jwks.endpoint.url=file://{folder}/keys.json", "sasl.oauthbearer.expected.issuer=https://issuer",
        "sasl.oauthbearer.expected.audience=kafka", "sasl.oauthbearer.scope.claim.name=scp",
        f"{prefix}.apus.sasl.oauthbearer.required.scope=read,write"])
    cluster.issuer = Issuer(folder)
    before = os.environ.get("KAFKA_OPTS")
    os.environ["KAFKA_OPTS"] = f"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=file://{folder}/keys.json"
    try:
        cluster.start()
    finally:
        os.environ.pop("KAFKA_OPTS")
        if before:
            os.environ["KAFKA_OPTS"] = before
    admin = AdminClient(cluster.settings("admin"))
    create_topic(admin, NewTopic("sessions", 1, 3))
    yield cluster
    cluster.stop()
    if request.session.testsfailed == 0:
        shutil.rmtree(folder)


def test_a_signed_token_lets_its_subject_in(sessions):
    def settings(**claims):
        return {"bootstrap.servers": sessions.plain, "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "OAUTHBEARER",
                "oauth_cb": lambda _: sessions.issuer.token("alice", **claims)}

    producer = Producer(settings() | {"acks": "all"})
    producer.produce("sessions", b"record")
    assert producer.flush(20) == 0
    for claims in ({"aud": "other"}, {"iss": "https://other"}, {"scp": "read", "scope": "read write"}):
        refused = Producer(settings(**claims))
        with pytest.raises(KafkaException):
            refused.list_topics(timeout=2)


@needs_kafka
def test_java_clients_show_tokens(sessions, monkeypatch):
    token = sessions.folder / "token.jwt"
    token.write_text(sessions.issuer.token("alice")[0])
    monkeypatch.setenv("KAFKA_OPTS", f"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=file://{token} "
                                     f"-Dorg.apache.kafka.sasl.oauthbearer.allowed.files={token}")
    package = "org.apache.kafka.common.security.oauthbearer"
    client = sessions.folder / "token.properties"
    client.write_text("\n".join([
        "security.protocol=SASL_PLAINTEXT", "sasl.mechanism=OAUTHBEARER", f"sasl.oauthbearer.token.endpoint.url=file://{token}",
        f"sasl.login.callback.handler.class={package}.OAuthBearerLoginCallbackHandler",
        f"sasl.jaas.config={package}.OAuthBearerLoginModule required;"]) + "\n")
    out = kafka_tool("topics", "--bootstrap-server", sessions.plain, "--command-config", str(client), "--list")
    assert "sessions" in out.split()


def test_past_the_end_of_a_session_only_a_renewal_is_served(sessions):
    def authenticate(raw):
        raw.handshake("PLAIN", 1)
        token = plain("alice")
        raw.send(struct.pack(">hhih", 36, 1, 9, -1) + struct.pack(">i", len(token)) + token)
        correlation, error = struct.unpack(">ih", raw.receive()[:6])
        return error

    metadata = struct.pack(">hhih", 3, 0, 1, -1) + struct.pack(">i", 0)
    renewed, lazy, latest = (Raw(sessions.port) for _ in range(3))
    assert authenticate(renewed) == authenticate(lazy) == authenticate(latest) == 0

    def has_ended():
        latest.send(metadata)
        return latest.receive() is None

    wait_until(has_ended, SESSION + 5, "the last of the sessions has ended", pause=0.1)
    assert authenticate(renewed) == 0
    # Re-authentication within a second is rejected, as in Kafka.
    assert renewed.handshake("PLAIN", 1)[0] == (7, 34)
    renewed.send(metadata)
    assert renewed.receive() is not None
    lazy.send(metadata)
    assert lazy.receive() is None


@needs_kafka
def test_clients_and_nodes_renew_their_logins(sessions):
    """During more than two sessions no connection is closed, neither of the Java client nor between nodes."""
    out = kafka_tool("producer-perf-test", "--topic", "sessions", "--num-records", "2000", "--record-size", "10",
                     "--throughput", "100", "--producer-props", f"bootstrap.servers={sessions.plain}", "acks=all",
                     "retries=0", "--command-config", sessions.client_file("admin"))
    assert "2000 records sent" in out and "Exception" not in out
    for node in range(3):
        log = (sessions.folder / str(node) / "server.log").read_text()
        ended = [line for line in log.splitlines() if "client session expired" in line]
        assert not [line for line in ended if re.search("listener=(INTERNAL|CONTROLLER)", line)], ended
