"""OAUTHBEARER between nodes: tokens from an identity provider or a file, and unsigned tokens."""

import base64
import http.server
import json
import ssl
import subprocess
import threading
import urllib.parse

import pytest
from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewTopic

from cluster import create_topic, free_port, log, wait_until
from oauth import MODULE, OAUTH, Issuer
from records import consume
from secured import SecuredCluster, jaas, logins

SECRET, SCOPE, LIFETIME = "client-s3cret", "cluster a&b", 4


class Provider(http.server.BaseHTTPRequestHandler):
    """Serves a key set, and tokens for the client `node`."""

    def answer(self, status, body):
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body.encode())

    def do_GET(self):
        self.answer(200, self.server.issuer.keys.read_text())

    def do_POST(self):
        form = urllib.parse.parse_qs(self.rfile.read(int(self.headers["Content-Length"])).decode())
        credentials = base64.b64decode(self.headers["Authorization"].removeprefix("Basic ")).decode()
        if (credentials, form) != (f"node:{SECRET}", {"grant_type": ["client_credentials"], "scope": [SCOPE]}):
            return self.answer(401, "{}")
        self.answer(200, json.dumps({"access_token": self.server.issuer.token("node", LIFETIME)[0]}))


@pytest.fixture
def provider(tmp_path):
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Provider) as server:
        subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-keyout", "provider.key", "-out", "provider.pem",
                        "-subj", "/CN=provider", "-addext", "subjectAltName=IP:127.0.0.1"], check=True, capture_output=True, cwd=tmp_path)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(tmp_path / "provider.pem", tmp_path / "provider.key")
        server.socket = context.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
        server.issuer, server.url = Issuer(tmp_path), f"https://127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, args=[0.02], daemon=True).start()
        yield server
        server.shutdown()


def allow(monkeypatch, *urls):
    monkeypatch.setenv("KAFKA_OPTS", f"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={','.join(urls)}")
    monkeypatch.setenv("no_proxy", "127.0.0.1")


def make_cluster(apus, folder, validator, entry, lines=()):
    return SecuredCluster(apus, folder / "cluster", free_port(), nodes="OAUTHBEARER", entry=entry, extra=[
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:admin;User:node",
        *(f"listener.name.{listener}.oauthbearer.sasl.server.callback.handler.class={OAUTH}.{validator}"
          for listener in ("internal", "controller")), *lines])


@pytest.fixture
def signed(apus, tmp_path, provider):
    """Tokens for controllers come from the provider, and tokens for brokers from a file."""
    (tmp_path / "token.jwt").write_text(provider.issuer.token("node")[0] + "\n")
    keys, tokens, file = urls = [f"{provider.url}/keys", f"{provider.url}/token", f"file://{tmp_path}/token.jwt"]
    trust = {"ssl.truststore.type": "PEM", "ssl.truststore.location": tmp_path / "provider.pem"}
    cluster = make_cluster(apus, tmp_path, "OAuthBearerValidatorCallbackHandler", jaas(MODULE, clientId="node", scope=SCOPE, **trust), [
        f"sasl.login.callback.handler.class={OAUTH}.OAuthBearerLoginCallbackHandler", "sasl.oauthbearer.expected.audience=kafka",
        "sasl.oauthbearer.expected.issuer=https://issuer",
        f"sasl.oauthbearer.jwks.endpoint.url={keys}", f"sasl.oauthbearer.token.endpoint.url={tokens}",
        f"sasl.oauthbearer.client.credentials.client.secret={SECRET}",
        f"listener.name.internal.sasl.oauthbearer.token.endpoint.url={file}"])
    cluster.urls = urls
    yield cluster
    cluster.stop()


def check_replication(cluster):
    settings = cluster.settings("admin")
    create_topic(AdminClient(settings), NewTopic("replicated", 1, 3))
    producer = Producer(settings | {"acks": "all"})
    producer.produce("replicated", b"record")
    assert producer.flush(30) == 0
    assert consume(settings, "replicated", 1) == [b"record"]


def test_nodes_log_in_with_signed_tokens_and_renew_them(signed, monkeypatch):
    allow(monkeypatch, *signed.urls)
    signed.start()
    check_replication(signed)
    wait_until(lambda: sum(logins(signed, node, "CONTROLLER", "renewal", "success") for node in range(3)) >= 3,
               3 * LIFETIME, "nodes renew their logins", pause=0.2)
    logs = "".join(log(signed, node) for node in range(3))
    # Every token begins with this text.
    assert SECRET not in logs and "eyJhbGci" not in logs


def test_a_provider_with_another_certificate_is_not_trusted(signed, apus, tmp_path, monkeypatch):
    allow(monkeypatch, *signed.urls)
    (tmp_path / "provider.pem").write_text((signed.folder / "ca.pem").read_text())
    with subprocess.Popen([apus, "server", signed.folder / "0" / "server.properties"], stderr=subprocess.PIPE, text=True) as node:
        try:
            assert "certificate" in next(line for line in node.stderr if "cannot be read" in line)
        finally:
            node.kill()


def test_urls_that_are_not_allowed_and_other_handlers_stop_the_start(signed, apus, monkeypatch):
    def refusal(*options):
        out = subprocess.run([apus, "server", signed.folder / "0" / "server.properties", *options], capture_output=True,
                             text=True, timeout=30)
        assert out.returncode == 1
        return out.stderr

    for url in signed.urls:
        allow(monkeypatch, *(other for other in signed.urls if other != url))
        assert f"endpoint.url={url}: the URL is not allowed" in refusal()
    assert "Java classes are not supported" in refusal("--override", "sasl.login.callback.handler.class=com.example.Handler")


def test_nodes_log_in_with_unsigned_tokens(apus, tmp_path):
    entry = jaas(MODULE, unsecuredLoginStringClaim_sub="node", unsecuredLoginListClaim_scope="|read|cluster",
                 unsecuredLoginNumberClaim_nbf="1", unsecuredValidatorRequiredScope="cluster")
    cluster = make_cluster(apus, tmp_path, "internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler", entry)
    try:
        cluster.start()
        check_replication(cluster)
    finally:
        cluster.stop()
