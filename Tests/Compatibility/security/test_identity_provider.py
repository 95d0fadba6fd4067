"""How a node reaches an identity provider: first keys, refresh, redirects and proxies. All servers are on loopback."""

import contextlib
import http.server
import json
import select
import socket
import ssl
import subprocess
import threading

import pytest
from cluster import free_port, is_listening, wait_until
from oauth import HANDLER, MODULE, OAUTH, Issuer
from raw_connections import Raw
from secured import jaas
from single_node import SingleNode, secured_node, serving


class Handler(http.server.BaseHTTPRequestHandler):
    """Responds with what the server's `routes` have for the path, and opens tunnels to loopback like a proxy."""

    def do_GET(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.requests.append((self.command, self.path, "Authorization" in self.headers))
        status, text = self.server.routes[self.path]()
        self.send_response(status)
        if 300 <= status < 400:
            self.send_header("Location", text)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text.encode())

    do_POST = do_GET

    def do_CONNECT(self):
        self.server.requests.append((self.command, self.path, False))
        with socket.create_connection(("127.0.0.1", int(self.path.split(":")[1]))) as server:
            self.send_response(200)
            self.end_headers()
            with contextlib.suppress(OSError):
                while True:
                    source = select.select([self.connection, server], [], [])[0][0]
                    if not (data := source.recv(65536)):
                        return
                    (self.connection if source is server else server).sendall(data)

    def log_message(self, *_):
        pass


@pytest.fixture(scope="module")
def issuer(tmp_path_factory):
    folder = tmp_path_factory.mktemp("issuer")
    issuer = Issuer(folder)
    issuer.certificate = folder / "provider.pem"
    subprocess.run(["openssl", "req", "-x509", "-key", issuer.key, "-out", issuer.certificate, "-subj", "/CN=provider",
                    "-addext", "subjectAltName=IP:127.0.0.1"], check=True, capture_output=True)
    issuer.serve = lambda: (200, issuer.keys.read_text())
    return issuer


@pytest.fixture
def mock(issuer, monkeypatch):
    """Starts servers."""
    monkeypatch.setenv("no_proxy", "*")
    with contextlib.ExitStack() as servers:
        def start(routes, tls=False):
            server = servers.enter_context(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler))
            if tls:
                context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
                context.load_cert_chain(issuer.certificate, issuer.key)
                server.socket = context.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
            server.routes, server.requests = routes, []
            server.url = f"http{'s' * tls}://127.0.0.1:{server.server_port}"
            threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
            servers.callback(server.shutdown)
            return server

        yield start


def allow(monkeypatch, *urls, options=""):
    monkeypatch.setenv("KAFKA_OPTS", f"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={','.join(urls)} {options}")


@pytest.fixture
def node_for(apus, tmp_path, issuer, monkeypatch):
    def make(url, *settings, options="", trusts=True):
        allow(monkeypatch, url, options=options)
        trust = {"ssl.truststore.type": "PEM", "ssl.truststore.location": issuer.certificate} if trusts else {}
        prefix = "listener.name.sasl_plaintext.oauthbearer"
        return secured_node(apus, tmp_path, "SASL_PLAINTEXT", [
            "sasl.enabled.mechanisms=OAUTHBEARER", "sasl.oauthbearer.expected.audience=kafka",
            "sasl.oauthbearer.expected.issuer=https://issuer",
            f"{prefix}.sasl.server.callback.handler.class={HANDLER}",
            f"{prefix}.sasl.jaas.config={jaas(MODULE, **trust)}",
            *(f"sasl.oauthbearer.jwks.endpoint.{setting}" for setting in (f"url={url}", *settings))])

    return make


def is_accepted(node, token):
    raw = Raw(node.port + 2)
    with raw.socket:
        assert raw.handshake("OAUTHBEARER", 0)[0] == (7, 0)
        raw.send(f"n,,\x01auth=Bearer {token}\x01\x01".encode())
        return raw.receive() == b""


def refusal(node):
    """The output of a node that does not start."""
    out = subprocess.run([node.program, "server", node.folder / "server.properties"], capture_output=True, text=True,
                         timeout=20, check=False)
    assert out.returncode == 1, out.stderr
    return out.stderr


@pytest.mark.parametrize(("name", "claim"), [("issuer", "iss"), ("audience", "aud")])
def test_a_claim_is_left_unchecked_only_on_request(node_for, issuer, name, claim):
    node = node_for(f"file://{issuer.keys}")
    properties = node.folder / "server.properties"
    properties.write_text(f"{properties.read_text()}\nsasl.oauthbearer.expected.{name}=\n")
    check = subprocess.run([node.program, "server", "--check", properties], capture_output=True, text=True, check=False)
    assert check.returncode == 1 and f"set sasl.oauthbearer.expected.{name}" in check.stdout + check.stderr
    assert f"set sasl.oauthbearer.expected.{name}" in refusal(node)
    properties.write_text(f"{properties.read_text()}sasl.oauthbearer.allow.unverified.{name}=true\n")
    with serving(node):
        assert is_accepted(node, issuer.token("alice", **{claim: "other"})[0])


def test_the_first_login_succeeds_although_the_first_requests_for_keys_fail(node_for, mock, issuer):
    answers = [(503, ""), (200, "not JSON")]
    server = mock({"/keys": lambda: answers.pop() if answers else issuer.serve()})
    token = issuer.token("alice")[0]
    node = node_for(f"{server.url}/keys")
    node.start()
    try:
        wait_until(lambda: is_listening(node.port + 2), 10, "the node listens")
        assert is_accepted(node, token)
    finally:
        node.kill()


def test_a_node_without_keys_does_not_start(node_for, mock):
    server = mock({"/keys": lambda: (503, "")})
    assert "status 503" in refusal(node_for(f"{server.url}/keys", "retry.backoff.max.ms=200"))
    assert len(server.requests) > 1


def test_a_withdrawn_key_ends_without_a_login_and_an_outage_ends_none(node_for, mock, issuer):
    def await_refresh(answer):
        server.routes["/keys"] = lambda: answer
        # A node sends a request only after it has applied the response to the one before.
        count = len(server.requests) + 2
        wait_until(lambda: len(server.requests) >= count, 3, "the node refreshes its keys")

    server = mock({"/keys": issuer.serve})
    token = issuer.token("alice")[0]
    with serving(node_for(f"{server.url}/keys", "refresh.ms=100", "retry.backoff.max.ms=1000")) as node:
        await_refresh((500, ""))
        assert is_accepted(node, token)
        await_refresh((200, '{"keys": []}'))
        assert not is_accepted(node, token)


def test_a_changed_file_of_keys_takes_effect(node_for, issuer, tmp_path):
    file, token = tmp_path / "keys.json", issuer.token("alice")[0]
    file.write_text(issuer.keys.read_text())
    with serving(node_for(f"file://{file}")) as node:
        assert is_accepted(node, token)
        file.write_text('{"keys": []}')
        wait_until(lambda: not is_accepted(node, token), 3, "the key is withdrawn", pause=0.2)


def test_the_trust_store_of_javas_options_is_used(node_for, mock, issuer, tmp_path):
    subprocess.run(["openssl", "pkcs12", "-export", "-nokeys", "-in", issuer.certificate, "-passout", "pass:secret",
                    "-out", tmp_path / "trust.p12"], check=True)
    server = mock({"/keys": issuer.serve}, tls=True)
    options = f"-Djavax.net.ssl.trustStore={tmp_path}/trust.p12 -Djavax.net.ssl.trustStorePassword=secret"
    with serving(node_for(f"{server.url}/keys", options=options, trusts=False)) as node:
        assert is_accepted(node, issuer.token("alice")[0])


def test_redirects_are_followed(node_for, mock, issuer):
    last = mock({"/a": lambda: (307, "b"), "/b": issuer.serve}, tls=True)
    first = mock({"/keys": lambda: (301, "/moved"), "/moved": lambda: (302, f"{last.url}/a")})
    with serving(node_for(f"{first.url}/keys")) as node:
        assert is_accepted(node, issuer.token("alice")[0])


@pytest.mark.parametrize("target, reason", [
    ("plain", "redirects from https to http"), ("loop", "more than 20 times"), ("file", "cannot be read")])
def test_unsafe_redirects_are_refused(node_for, mock, issuer, target, reason):
    plain = mock({"/keys": issuer.serve})
    location = {"plain": f"{plain.url}/keys", "loop": "/keys", "file": f"file://{issuer.keys}"}[target]
    server = mock({"/keys": lambda: (302, location)}, tls=True)
    assert reason in refusal(node_for(f"{server.url}/keys", "retry.backoff.max.ms=0"))
    assert plain.requests == []


@pytest.mark.parametrize("scheme, variable, exempt, is_used", [
    ("https", "KAFKA_OPTS", "", True), ("http", "JAVA_TOOL_OPTIONS", "", True),
    ("https", "JAVA_TOOL_OPTIONS", "'a.test|127.0.*'", False)])
def test_the_proxy_of_javas_options_is_used(node_for, mock, issuer, monkeypatch, scheme, variable, exempt, is_used):
    server = mock({"/keys": issuer.serve}, tls=scheme == "https")
    proxy = mock({f"{server.url}/keys": issuer.serve})
    options = f"-D{scheme}.proxyHost=127.0.0.1 -D{scheme}.proxyPort={proxy.server_port} -Dhttp.nonProxyHosts={exempt}"
    monkeypatch.setenv(variable, options)
    with serving(node_for(f"{server.url}/keys", options=options if variable == "KAFKA_OPTS" else "")) as node:
        assert is_accepted(node, issuer.token("alice")[0])
    assert len(proxy.requests) == is_used


def test_the_proxy_of_the_environment_is_not_used_for_this_machine(node_for, mock, issuer, monkeypatch):
    server = mock({"/keys": issuer.serve})
    proxy = mock({f"{server.url}/keys": issuer.serve})
    monkeypatch.setenv("http_proxy", proxy.url)
    monkeypatch.setenv("no_proxy", "a.test")
    with serving(node_for(f"{server.url}/keys")):
        assert server.requests and not proxy.requests


@pytest.mark.parametrize(("status", "method"), [(307, "POST"), (301, "GET")])
def test_the_token_endpoint_is_reached_by_proxy_and_redirect(apus, tmp_path, mock, issuer, monkeypatch, status, method):
    """Only the configured server gets the client's secret."""
    other = mock({"/token": lambda: (200, json.dumps({"access_token": issuer.token("node")[0]}))}, tls=True)
    home = mock({"/token": lambda: (status, "/moved"), "/moved": lambda: (307, f"{other.url}/token")}, tls=True)
    proxy, port = mock({}), free_port()
    allow(monkeypatch, f"{home.url}/token", f"file://{issuer.keys}",
          options=f"-Dhttps.proxyHost=127.0.0.1 -Dhttps.proxyPort={proxy.server_port} -Dhttp.nonProxyHosts=")
    trust = {"ssl.truststore.type": "PEM", "ssl.truststore.location": issuer.certificate}
    prefix = "listener.name.controller.oauthbearer"
    with serving(SingleNode(apus, tmp_path, port, [
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
            "sasl.enabled.mechanisms=OAUTHBEARER", "sasl.mechanism.controller.protocol=OAUTHBEARER",
            f"{prefix}.sasl.server.callback.handler.class={HANDLER}", "sasl.oauthbearer.expected.audience=kafka",
            "sasl.oauthbearer.expected.issuer=https://issuer",
            f"{prefix}.sasl.login.callback.handler.class={OAUTH}.OAuthBearerLoginCallbackHandler",
            f"{prefix}.sasl.jaas.config={jaas(MODULE, clientId='node', clientSecret='secret', **trust)}",
            f"sasl.oauthbearer.jwks.endpoint.url=file://{issuer.keys}",
            f"sasl.oauthbearer.token.endpoint.url={home.url}/token"])):
        # A node that starts slowly asks for a second token, with which it probes the controllers.
        assert set(home.requests) == {("POST", "/token", True), (method, "/moved", True)}
        assert set(other.requests) == {(method, "/token", False)}
        assert len(home.requests + other.requests) <= len(proxy.requests)
