"""Secured configurations as operators bring them from Kafka: secrets elsewhere, older stores, chains, class names."""

import base64
import select
import ssl
import struct
import subprocess

import pytest

from cluster import free_port, is_listening, wait_until
from raw_connections import Raw
from secured import PLAIN, SECRETS, jaas, plain
from single_node import secured_node, serving
from wire import ApiVersionsRequest, Wire

KAFKA = "org.apache.kafka.common"
LISTENER = "listener.name.sasl_plaintext"
USERS = jaas(PLAIN, user_alice=SECRETS["alice"])
WITH_PLAIN = ["sasl.enabled.mechanisms=PLAIN", f"{LISTENER}.plain.sasl.jaas.config={USERS}"]


def logs_in(node, token=plain("alice")):
    raw = Raw(node.port + 2)
    with raw.socket:
        assert raw.handshake("PLAIN", 0)[0] == (7, 0)
        raw.send(token)
        return raw.receive() == b""


def issue(folder, name, issuer=None):
    """Creates NAME.key and NAME.crt, and NAME.pem with both. Every certificate may sign others."""
    signing = ["-CA", f"{issuer}.crt", "-CAkey", f"{issuer}.key"] if issuer else []
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj",
                    f"/CN={name}", "-keyout", f"{name}.key", "-out", f"{name}.crt", *signing],
                   check=True, capture_output=True, cwd=folder)
    (folder / f"{name}.pem").write_text((folder / f"{name}.key").read_text() + (folder / f"{name}.crt").read_text())


@pytest.mark.parametrize("provider", ["File", "Directory", "EnvVar"])
def test_a_secret_is_kept_outside_of_the_configuration(apus, tmp_path, monkeypatch, provider):
    (tmp_path / "secrets.properties").write_text(f"alice={SECRETS['alice']}\n")
    (tmp_path / "alice").write_text(SECRETS["alice"])
    monkeypatch.setenv("alice", SECRETS["alice"])
    place = {"File": f"{tmp_path}/secrets.properties:", "Directory": f"{tmp_path}:", "EnvVar": ""}[provider]
    lines = ["config.providers=vault", f"config.providers.vault.class={KAFKA}.config.provider.{provider}ConfigProvider",
             "sasl.enabled.mechanisms=PLAIN",
             f"{LISTENER}.plain.sasl.jaas.config=" + jaas(PLAIN, user_alice=f"${{vault:{place}alice}}")]
    with serving(secured_node(apus, tmp_path, "SASL_PLAINTEXT", lines)) as node:
        assert logs_in(node)
    assert "unknown config" not in (tmp_path / "server.log").read_text()


def test_users_are_in_a_jaas_file(apus, tmp_path, monkeypatch):
    (tmp_path / "jaas.conf").write_text(f"KafkaServer {{\n  {USERS}\n}};\n")
    monkeypatch.setenv("KAFKA_OPTS", f"-Djava.security.auth.login.config={tmp_path}/jaas.conf")
    with serving(secured_node(apus, tmp_path, "SASL_PLAINTEXT", ["sasl.enabled.mechanisms=PLAIN"])) as node:
        assert logs_in(node) and not logs_in(node, b"\0alice\0wrong")


def test_only_kafkas_own_classes_may_be_named(apus, tmp_path):
    key = f"{LISTENER}.plain.sasl.server.callback.handler.class"
    lines = [*WITH_PLAIN, f"{key}={KAFKA}.security.plain.internals.PlainServerCallbackHandler",
             f"ssl.engine.factory.class={KAFKA}.security.ssl.DefaultSslEngineFactory",
             f"sasl.oauthbearer.jwt.validator.class={KAFKA}.security.oauthbearer.BrokerJwtValidator"]
    with serving(secured_node(apus, tmp_path, "SASL_PLAINTEXT", lines)) as node:
        assert logs_in(node)
    out = subprocess.run([apus, "server", tmp_path / "server.properties", "--override", f"{key}=com.example.Directory"],
                         capture_output=True, text=True, timeout=30)
    assert out.returncode == 1 and f"{key}=com.example.Directory: Java classes are not supported" in out.stderr


def test_a_listener_has_its_own_limit_for_frames_before_the_login(apus, tmp_path):
    lines = [*WITH_PLAIN, f"{LISTENER}.sasl.server.max.receive.size=1000"]
    with serving(secured_node(apus, tmp_path, "SASL_PLAINTEXT", lines)) as node:
        assert logs_in(node)
        raw = Raw(node.port + 2)
        raw.socket.sendall(struct.pack(">i", 1001))
        assert raw.receive() is None


@pytest.mark.parametrize("mechanism, token, reason", [
    ("PLAIN", b"\0alice\0wrong", "Invalid username or password"),
    ("OAUTHBEARER", b"n,,\x01auth=Bearer a.b.\x01\x01", "OAUTHBEARER: the client's token is not accepted")])
def test_a_failed_login_is_logged_although_the_client_does_not_wait_for_its_end(apus, tmp_path, mechanism, token, reason):
    lines = [*WITH_PLAIN, "sasl.enabled.mechanisms=PLAIN,OAUTHBEARER", "connection.failed.authentication.delay.ms=20000",
             f"{LISTENER}.oauthbearer.sasl.server.callback.handler.class="
             f"{KAFKA}.security.oauthbearer.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler"]
    with serving(secured_node(apus, tmp_path, "SASL_PLAINTEXT", lines)) as node:
        raw = Raw(node.port + 2)
        assert raw.handshake(mechanism, 0)[0] == (7, 0)
        raw.send(token)
        raw.socket.close()
        wait_until(lambda: reason in (tmp_path / "server.log").read_text(), 3, "the failure is logged")


@pytest.mark.parametrize("trusted, accepted", [("department", {"alice", "bob"}), ("alice", {"alice"})])
def test_every_certificate_of_a_trust_store_is_trusted_without_its_root(apus, tmp_path, trusted, accepted):
    def is_accepted(name):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        context.load_cert_chain(tmp_path / f"{name}.pem")
        try:
            with Wire(node.port + 2) as wire:
                wire.socket = context.wrap_socket(wire.socket)
                return wire.ask(ApiVersionsRequest, 0).error_code == 0
        except (ssl.SSLError, ConnectionError):
            return False

    for name, issuer in [("root", None), ("department", "root"), ("alice", "department"), ("bob", "department"), ("eve", "root")]:
        issue(tmp_path, name, issuer)
    lines = ["ssl.keystore.type=PEM", f"ssl.keystore.location={tmp_path}/root.pem", "ssl.client.auth=required",
             "ssl.truststore.type=PEM", f"ssl.truststore.location={tmp_path}/{trusted}.crt"]
    with serving(secured_node(apus, tmp_path, "SSL", lines)) as node:
        assert set(filter(is_accepted, ["alice", "bob", "eve"])) == accepted


def test_a_pkcs12_store_of_older_tools_is_read(apus, tmp_path):
    issue(tmp_path, "node")
    subprocess.run(["openssl", "pkcs12", "-export", "-legacy", "-in", "node.pem", "-out", "node.p12", "-passout", "pass:s3cret"],
                   check=True, capture_output=True, cwd=tmp_path)
    lines = [f"ssl.keystore.location={tmp_path}/node.p12", "ssl.keystore.password=s3cret"]
    with serving(secured_node(apus, tmp_path, "SSL", lines)) as node:
        assert ssl.get_server_certificate(("127.0.0.1", node.port + 2)) == (tmp_path / "node.crt").read_text()


def test_failed_logins_wait_for_their_delay_and_others_do_not(apus, tmp_path):
    http_port = free_port()
    lines = [*WITH_PLAIN, "connection.failed.authentication.delay.ms=600000",
             f"apus.management.listeners=SASL_PLAINTEXT://127.0.0.1:{http_port}"]
    wrong = b"\0alice\0wrong"
    with serving(secured_node(apus, tmp_path, "SASL_PLAINTEXT", lines)) as node:
        wait_until(lambda: is_listening(http_port), 10, "the management listener is open")
        frame, request, mechanism, web = (Raw(port) for port in [node.port + 2] * 3 + [http_port])
        assert frame.handshake("PLAIN", 0)[0] == request.handshake("PLAIN", 1)[0] == (7, 0)
        frame.send(wrong)
        request.send(struct.pack(">hhihi", 36, 1, 9, -1, len(wrong)) + wrong)
        mechanism.send(struct.pack(">hhihh", 17, 1, 7, -1, 6) + b"GSSAPI")
        web.socket.sendall(b"GET /v3/clusters HTTP/1.1\r\nHost: 127.0.0.1:%d\r\nAuthorization: Basic %s\r\n\r\n"
                           % (http_port, base64.b64encode(b"alice:wrong")))
        wait_until(lambda: "client authentication failed" in (tmp_path / "server.log").read_text(), 5,
                   "the last of them is refused")
        assert logs_in(node)
        assert select.select([raw.socket for raw in (frame, request, mechanism, web)], [], [], 0.2)[0] == []
