"""What brokers accept from an identity provider. A fake one sends what a real one would not."""

import base64
import concurrent.futures
import contextlib
import hashlib
import hmac
import http.client
import http.server
import json
import secrets
import ssl
import subprocess
import threading
import urllib.parse

import pytest
from cluster import free_port, log, wait_until
from command_line import Shell, apus_tool
from confluent_kafka import KafkaError
from confluent_kafka.admin import AdminClient, NewTopic
from oauth import MODULE, OAUTH, Issuer, encode
from secured import AUTHORIZER, SECRETS, SecuredCluster, jaas

CLIENT_SECRET, KEY, CONSOLE = "client s3cret+", "key-s3cret-" * 3, "https://console.example/kafka/"
# The offsets of the ports.
WEB, WEB_BEARERS, WEB_CERTIFICATES, CERTIFICATES = 150, 160, 170, 180


class Person:
    """A login at the provider. A test changes its fields to change the next responses."""

    def __init__(self, subject="ann", **claims):
        self.subject, self.claims, self.code = subject, claims, "code-s3cret-" + secrets.token_hex(8)
        self.profile = (200, {"sub": subject})
        self.failure = self.refresh_token = None
        self.alter = lambda token: token
        self.requests = 0
        self.client = None
        self.gate = threading.Lock()


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        form = dict(urllib.parse.parse_qsl(self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()))
        status, body = self.server.answer(self.path, form, self.headers.get("Authorization", ""))
        content = json.dumps(body).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(content)))
        self.end_headers()
        self.wfile.write(content)

    do_POST = do_GET

    def log_message(self, *arguments):
        pass


def self_signed(folder, name):
    """Writes NAME.key and NAME.pem, and returns the context of a server with them."""
    key, certificate = folder / f"{name}.key", folder / f"{name}.pem"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", f"/CN={name}",
                    "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", certificate], check=True, capture_output=True)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate, key)
    return context


class Provider(http.server.ThreadingHTTPServer):
    def __init__(self, folder):
        super().__init__(("127.0.0.1", 0), Handler)
        self.url, self.issuer, self.people = f"https://127.0.0.1:{self.server_port}", Issuer(folder), {}
        self.tls, self.authority = self_signed(folder, "provider"), folder / "provider.pem"
        # Replaces members of a device authorization response.
        self.device = {}
        self.discovery = {"issuer": self.url, "jwks_uri": f"{self.url}/keys"} | {
            f"{name}_endpoint": f"{self.url}/{name}"
            for name in ("authorization", "token", "userinfo", "device_authorization", "revocation")}

    def get_request(self):
        connection, address = super().get_request()
        return self.tls.wrap_socket(connection, server_side=True), address

    def add(self, *arguments, **claims):
        person = Person(*arguments, **claims)
        self.people[person.code] = person
        return person

    def id_token(self, person):
        return self.issuer.token(person.subject, **{"iss": self.url, "aud": "apus", "nonce": "n"} | person.claims)[0]

    def answer(self, path, form, login):
        if path == "/.well-known/openid-configuration":
            return 200, self.discovery
        if path == "/keys":
            return 200, json.loads(self.issuer.keys.read_text())
        if path == "/userinfo":
            return self.people[login.removeprefix("Bearer ")].profile
        clients = {(basic("apus", urllib.parse.quote(CLIENT_SECRET)), None): "basic", ("apus", CLIENT_SECRET): "post",
                   ("apus", None): "public"}
        client = clients.get((login or form.get("client_id"), form.get("client_secret")))
        if not client:
            return 401, {"error": "invalid_client"}
        if path == "/device_authorization":
            return 200, {"device_code": self.add().code, "user_code": "AB", "verification_uri": self.url, "expires_in": 60,
                         "interval": 1} | self.device
        if path == "/revocation":
            self.people[form["token"].split("/")[0]].refresh_token = None
            return 200, {}
        return self.tokens(form, client)

    def tokens(self, form, client):
        person = self.people[(form.get("code") or form.get("device_code") or form["refresh_token"]).split("/")[0]]
        with person.gate:
            failure = person.failure
            person.client = client
            person.requests += 1
        if failure:
            return failure
        # A code and a refresh token count only once.
        if form.get("refresh_token") != person.refresh_token or (
                "code" in form and (form["code_verifier"], form["redirect_uri"]) != ("v", CONSOLE)):
            return 400, {"error": "invalid_grant", "error_description": person.code}
        person.refresh_token = f"{person.code}/{person.requests}"
        return 200, {"access_token": person.code, "refresh_token": person.refresh_token, "expires_in": 600,
                     "id_token": person.alter(self.id_token(person))}


@pytest.fixture(scope="module")
def provider(tmp_path_factory):
    with Provider(tmp_path_factory.mktemp("provider")) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server
        server.shutdown()


@pytest.fixture(scope="module")
def cluster(apus, provider, tmp_path_factory):
    folder, port = tmp_path_factory.mktemp("sign-on"), free_port()

    def configs(node):
        def at(**offsets):
            return ",".join(f"{name}://127.0.0.1:{port + offset + node}" for name, offset in offsets.items())

        clients = at(SASL_PLAINTEXT=0, SASL_SSL=50, INTERNAL=200, SSL=CERTIFICATES)
        return [
            f"listeners={clients},{at(CONTROLLER=100)}", f"advertised.listeners={clients}",
            ("listener.security.protocol.map=SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL,INTERNAL:SASL_PLAINTEXT,"
             "CONTROLLER:SASL_PLAINTEXT,SSL:SSL"),
            f"apus.management.listeners={at(SASL_PLAINTEXT=WEB, SASL_SSL=WEB_BEARERS, SSL=WEB_CERTIFICATES)}",
            "listener.name.sasl_ssl.sasl.enabled.mechanisms=PLAIN,OAUTHBEARER",
            f"listener.name.sasl_ssl.oauthbearer.sasl.jaas.config={jaas(MODULE)}",
            ("listener.name.sasl_ssl.oauthbearer.sasl.server.callback.handler.class="
             f"{OAUTH}.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler"),
            "listener.name.ssl.ssl.client.auth=required", "ssl.truststore.type=PEM", f"ssl.truststore.location={folder}/users.pem",
            "listener.name.ssl.ssl.principal.mapping.rules=RULE:^CN=(.*)$/$1/",
            AUTHORIZER, "super.users=User:admin", "apus.inspection.enable=false",
            f"apus.oidc.issuer={provider.url}", "apus.oidc.client.id=apus", f"apus.oidc.ca.file={provider.authority}",
            # Node 2 is a public client.
            f"apus.oidc.client.secret={'' if node == 2 else CLIENT_SECRET}",
            f"apus.oidc.redirect.urls={CONSOLE}", f"apus.oidc.signing.key={KEY}",
            # Only node 1 renews often.
            f"apus.oidc.refresh.interval.ms={1000 if node == 1 else 300000}",
        ]

    cluster = SecuredCluster(apus, folder, port, extra=configs, scram=["SCRAM-SHA-256=[name=sso:ann,password=p]"])
    for name in ("sso:ann", "bob"):
        self_signed(folder, name)
    (folder / "users.pem").write_text((folder / "sso:ann.pem").read_text() + (folder / "bob.pem").read_text())
    try:
        cluster.start()
        wait_until(lambda: all(call(cluster, "login/oidc", node=node)[0] == 200 for node in range(3)), 60, "sign-on is offered")
        yield cluster
    finally:
        codes = cluster.stop()
    assert set(codes.values()) == {0}
    assert [node for node in range(3) if "s3cret" in log(cluster, node)] == []


def basic(user, password):
    return "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()


def call(cluster, path, body=None, login=None, node=0, listener=WEB, certificate=None, method="GET"):
    connection = http.client.HTTPConnection("127.0.0.1", cluster.port + listener + node, timeout=60)
    if listener != WEB:
        context = ssl.create_default_context(cafile=cluster.authority)
        context.verify_flags &= ~ssl.VERIFY_X509_STRICT
        if certificate:
            context.load_cert_chain(cluster.folder / f"{certificate}.pem", cluster.folder / f"{certificate}.key")
        connection = http.client.HTTPSConnection(connection.host, connection.port, timeout=60, context=context)
    with contextlib.closing(connection):
        connection.request(method if body is None else "POST", f"/apus/v1/{path}", None if body is None else json.dumps(body),
                           {"Content-Type": "application/json"} | ({"Authorization": login} if login else {}))
        response = connection.getresponse()
        return response.status, json.loads(response.read() or "null")


def sign_on(cluster, person, node=0, **changes):
    return call(cluster, "login/oidc", {"code": person.code, "verifier": "v", "nonce": "n", "redirect_url": CONSOLE} | changes,
                node=node)


def who(cluster, token, **where):
    """The principal and the groups, or the status of the refusal."""
    status, body = call(cluster, "session", login=f"Bearer {token}", **where)
    return (body["principal"], body["groups"]) if status == 200 else status


def assert_refused(response, status, words):
    assert response[0] == status and words in response[1]["message"] and "s3cret" not in response[1]["message"], response


def resigned(token, algorithm):
    message = encode(json.dumps({"alg": algorithm, "kid": "1"}).encode()) + "." + token.split(".")[1]
    signature = b"" if algorithm == "none" else hmac.digest(CLIENT_SECRET.encode(), message.encode(), hashlib.sha256)
    return f"{message}.{encode(signature)}"


def test_a_code_begins_one_session(cluster, provider):
    assert call(cluster, "login") == (200, {"methods": ["password", "oidc"]})
    url = f"{provider.url}/authorization?client_id=apus&code_challenge_method=S256&response_type=code&scope=openid"
    assert call(cluster, "login/oidc") == (200, {"issuer": provider.url, "authorization_url": url, "redirect_urls": [CONSOLE]})
    groups = [f"/company/team-{index:03}/ops" for index in range(500)]
    person = provider.add("ann.lee@a.example", groups=groups)
    assert_refused(sign_on(cluster, person, verifier="w"), 401, "invalid_grant")
    assert_refused(sign_on(cluster, person, redirect_url=CONSOLE + "x"), 400, "apus.oidc.redirect.urls")
    assert_refused(sign_on(cluster, person, nonce=""), 400, "nonce")
    assert who(cluster, sign_on(cluster, person)[1]["token"]) == ("User:sso:ann%2Elee@a%2Eexample", groups)
    assert_refused(sign_on(cluster, person), 401, "invalid_grant")
    assert who(cluster, provider.id_token(provider.add())) == 401


@pytest.mark.parametrize("claims, words", [
    ({"iss": "other"}, "another issuer"), ({"aud": "other"}, "another client"), ({"azp": "other"}, "another client"),
    ({"nonce": "other"}, "nonce"), ({"lifetime": -1}, "expired"), ({"exp": 1e300}, "valid sub, iat or exp"),
    ({"subject": "a" * 256}, "255 bytes"), ({"_claim_names": {"groups": "src1"}}, "too many groups"),
    ({"groups": [str(index) for index in range(501)]}, "500 groups")])
def test_bad_claims_are_refused(cluster, provider, claims, words):
    assert_refused(sign_on(cluster, provider.add(**claims)), 401, words)


@pytest.mark.parametrize("algorithm", ["none", "HS256", "RS256"])
def test_bad_signatures_are_refused(cluster, provider, algorithm):
    person = provider.add()
    person.alter = lambda token: resigned(token, algorithm)
    assert_refused(sign_on(cluster, person), 401, "signature")


def test_a_new_key_counts_at_once(cluster, provider, tmp_path):
    assert sign_on(cluster, provider.add())[0] == 201
    provider.issuer = Issuer(tmp_path)
    assert sign_on(cluster, provider.add())[0] == 201


@pytest.mark.parametrize("name, words", [("issuer", "apus.oidc.issuer"), ("jwks_uri", "jwks_uri")])
def test_passwords_work_while_discovery_is_wrong(cluster, provider, monkeypatch, name, words):
    monkeypatch.setitem(provider.discovery, name, "other")
    assert_refused(call(cluster, "login/oidc"), 503, words)
    assert call(cluster, "session", login=basic("alice", SECRETS["alice"]))[0] == 200


def test_missing_groups_must_come_from_the_userinfo(cluster, provider):
    def with_profile(status, **profile):
        person = provider.add()
        person.profile = (status, profile)
        return sign_on(cluster, person)

    assert who(cluster, with_profile(200, sub="ann", groups="ops")[1]["token"]) == ("User:sso:ann", ["ops"])
    assert_refused(with_profile(200, sub="bob", groups="ops"), 401, "different users")
    assert_refused(with_profile(500), 503, "userinfo")


def test_a_session_follows_the_provider(cluster, provider):
    person = provider.add(groups=["ops"])
    token = sign_on(cluster, person, node=1)[1]["token"]
    # The provider replaces the refresh token, and fails afterwards.
    person.profile, person.claims, before = (503, {}), {}, person.requests
    wait_until(lambda: person.requests > before + 2, 60, "renewals fail")
    assert who(cluster, token, node=1) == ("User:sso:ann", ["ops"])
    person.claims = {"groups": ["dev"]}
    wait_until(lambda: who(cluster, token, node=1) == ("User:sso:ann", ["dev"]), 60, "the groups change")
    person.failure = (400, {"error": "invalid_grant"})
    wait_until(lambda: who(cluster, token, node=1) == 401, 60, "the session ends")


def test_a_session_ends_with_its_token_in_an_outage(cluster, provider):
    person = provider.add(lifetime=8)
    token = sign_on(cluster, person)[1]["token"]
    person.failure = (503, {})
    wait_until(lambda: who(cluster, token) == 401, 60, "the session ends")


def test_a_user_who_leaves_the_last_group_logs_in_again(cluster, provider):
    person = provider.add(groups=["ops"])
    renewal = call(cluster, "login/token", {"device_code": person.code})[1]["renewal"]
    person.alter = lambda token: None
    assert_refused(call(cluster, "login/token", {"renewal": renewal}), 401, "no longer names the user's groups")


def test_a_provider_with_another_certificate_gets_no_code(cluster, provider, monkeypatch, tmp_path):
    monkeypatch.setattr(provider, "tls", self_signed(tmp_path, "other"))
    person = provider.add()
    assert_refused(sign_on(cluster, person), 503, "cannot reach")
    assert person.requests == 0
    wait_until(lambda: "put its authority into apus.oidc.ca.file" in log(cluster), 20, "the remedy is logged")


@pytest.mark.parametrize("node, offered, client", [
    (0, ["post"], "post"), (0, ["post", "basic"], "basic"), (0, [], "basic"), (2, ["basic"], "public")])
def test_the_client_authenticates_as_the_provider_asks(cluster, provider, monkeypatch, node, offered, client):
    monkeypatch.setitem(provider.discovery, "token_endpoint_auth_methods_supported", [f"client_secret_{way}" for way in offered])
    # This repeats the discovery.
    assert call(cluster, "login/oidc", node=node)[0] == 200
    person = provider.add()
    assert (sign_on(cluster, person, node)[0], person.client) == (201, client)


def test_an_address_has_at_most_32_calls_waiting(cluster, provider):
    person = provider.add()
    person.failure = (400, {"error": "slow_down"})
    with concurrent.futures.ThreadPoolExecutor(33) as pool, person.gate:
        calls = [pool.submit(call, cluster, "login/token", {"device_code": person.code}) for _ in range(33)]
        assert_refused(next(concurrent.futures.as_completed(calls)).result(), 429, "Too many logins")
        assert call(cluster, "session", login=basic("alice", SECRETS["alice"]))[0] == 200
    assert [each.result() for each in calls].count((200, {"status": "slow_down"})) == 32
    assert sign_on(cluster, provider.add())[0] == 201


@pytest.mark.parametrize("field, value", [("claims", {"groups": ["dev"]}), ("failure", (400, {}))])
def test_a_stream_outlasts_renewals_until_its_groups_or_its_login_end(cluster, provider, field, value):
    topic = f"stream-{field}"
    apus_tool(cluster, "acls", "add", "--allow-principal", "Group:writers", "--topic", topic)
    apus_tool(cluster, "topics", "create", "--topic", topic)
    admin = basic("admin", SECRETS["admin"])
    wait_until(lambda: all(call(cluster, f"records?topic={topic}", login=admin, node=node)[0] == 200 for node in range(3)), 20, topic)
    identifier = call(cluster, "overview", login=admin)[1]["cluster_id"]
    person = provider.add(groups=["writers"])
    headers = {"Authorization": "Bearer " + sign_on(cluster, person, node=1)[1]["token"], "Content-Type": "application/json",
               "Transfer-Encoding": "chunked"}
    record = b"2\r\n{}\r\n"
    # The node ends an idle stream after a minute, which must not pass for an abort.
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", cluster.port + WEB + 1, timeout=50)) as connection:
        connection.request("POST", f"/v3/clusters/{identifier}/topics/{topic}/records", record, headers)
        with connection.sock.dup() as sender, connection.getresponse() as stream:
            assert json.loads(stream.readline())["error_code"] == 200
            before = person.requests
            wait_until(lambda: person.requests > before + 2, 60, "the session is renewed")
            sender.sendall(record)
            assert json.loads(stream.readline())["error_code"] == 200
            setattr(person, field, value)
            with pytest.raises((http.client.IncompleteRead, ConnectionError)):
                stream.read()


def test_a_denied_address_does_not_use_up_a_renewal(cluster, provider):
    person = provider.add("roaming")
    login = call(cluster, "login/token", {"device_code": person.code})[1]
    apus_tool(cluster, "configs", "set", "--broker-defaults", "apus.account.sso%3Aroaming.allow.addresses=127.0.0.2")
    wait_until(lambda: who(cluster, login["token"]) == 403, 20, "the list applies")
    assert_refused(call(cluster, "login/token", {"renewal": login["renewal"]}), 403, "address")
    assert person.requests == 1


@pytest.fixture
def shell(apus, cluster, monkeypatch, tmp_path):
    """The command line, with a current context for the cluster."""
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    shell = Shell(apus)
    shell.run("context set work -b", cluster.plain)
    shell.run("context use work")
    return shell


@pytest.fixture
def owner(provider, monkeypatch):
    """The person who gets the next device codes."""
    person = provider.add()
    monkeypatch.setattr(provider, "device", {"device_code": person.code})
    return person


def login_command(cluster):
    return f"login http://127.0.0.1:{cluster.port + WEB}"


def test_the_command_keeps_polling_after_slow_down(cluster, shell, owner):
    owner.failure = (400, {"error": "slow_down"})
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        login = pool.submit(shell.json, login_command(cluster))
        wait_until(lambda: owner.requests, 20, "the command polls")
        owner.failure = None
        assert login.result()["principal"] == "User:sso:ann"


@pytest.mark.parametrize("error, seconds, words", [
    ("expired_token", 60, "(expired_token)"), ("access_denied", 60, "(access_denied)"),
    ("authorization_pending", 1, "the code has expired"),
    # The longer pause leaves no time for a third poll.
    ("slow_down", 6, "the code has expired")])
def test_the_command_gives_up_with_its_code(cluster, provider, shell, owner, error, seconds, words):
    owner.failure = (400, {"error": error})
    provider.device["expires_in"] = seconds
    assert words in shell.error(login_command(cluster))
    assert owner.requests <= 2
    assert shell.run("logout").stdout == "context work has no login\n"


def test_a_device_uses_pkce_if_the_provider_demands_it(cluster, provider, monkeypatch):
    answer, seen = provider.answer, {}

    def strict(path, form, login):
        seen.update(form)
        if path == "/device_authorization" and form.get("code_challenge_method") != "S256":
            return 400, {"error": "invalid_request"}
        return answer(path, form, login)

    monkeypatch.setattr(provider, "answer", strict)
    code = call(cluster, "login/device", {})[1]["device_code"]
    assert call(cluster, "login/token", {"device_code": code}, node=2)[1]["principal"] == "User:sso:ann"
    assert 43 <= len(seen["code_verifier"]) <= 128
    assert encode(hashlib.sha256(seen["code_verifier"].encode()).digest()) == seen["code_challenge"]


def test_dialects_of_the_device_flow(cluster, provider, owner):
    provider.device.update(verification_uri=None, verification_url=provider.url, verification_uri_complete="", interval="10",
                           expires_in="900")
    assert call(cluster, "login/device", {})[1] == {
        "device_code": owner.code, "user_code": "AB", "verification_uri": provider.url, "verification_uri_complete": None,
        "interval": 10, "expires_in": 900}
    owner.failure = (200, {"error": "authorization_pending"})
    assert call(cluster, "login/token", {"device_code": owner.code}) == (200, {"status": "pending"})
    for failure, words in [((200, {"error": "access_denied"}), "access_denied"), ((403, {"error": "unauthorized_client"}), "digits")]:
        owner.failure = failure
        assert_refused(call(cluster, "login/token", {"device_code": owner.code}), 401, words)


@pytest.mark.parametrize("line", ["acls add --topic unescaped --deny-principal", "roles add unescaped"])
def test_an_unescaped_name_gets_a_warning(apus, cluster, line):
    admin = Shell(apus, "-b", cluster.plain, "--command-config", cluster.client_file())
    assert admin.run(line, "User:sso:eve@a.example").stderr.endswith("use User:sso:eve@a%2Eexample\n")
    assert admin.run(line, "User:sso:eve@a%2Eexample").stderr == ""


@pytest.mark.parametrize("is_renewing", [False, True])
def test_logging_out_of_the_console_revokes_the_latest_token(cluster, provider, monkeypatch, is_renewing):
    person, node, answer = provider.add(), int(is_renewing), provider.answer
    replaced, logged_out, revoked = threading.Event(), threading.Event(), []

    def slow(path, form, login):
        if form.get("token", "").startswith(person.code):
            revoked.append(form["token"])
        response = answer(path, form, login)
        if form.get("refresh_token", "").startswith(person.code):
            replaced.set()
            logged_out.wait(30)
        return response

    monkeypatch.setattr(provider, "answer", slow)
    token = sign_on(cluster, person, node)[1]["token"]
    assert not is_renewing or replaced.wait(30)
    latest = person.refresh_token
    assert call(cluster, "session", login=f"Bearer {token}", node=node, method="DELETE")[0] == 204
    logged_out.set()
    wait_until(lambda: revoked == [latest], 30, "the token is revoked")


@pytest.mark.parametrize(("line", "words"), [
    ("authorizer.class.name=", "may do everything"), ("super.users=User:admin;Group:ops", "Group:ops matches no client"),
    ("super.users=User:admin;User:sso:a.b", "use User:sso:a%2Eb")])
def test_misleading_configs_get_a_warning(apus, cluster, line, words):
    check = ["server --check", cluster.folder / "0/server.properties"]
    assert words not in Shell(apus).run(*check, code=None).stdout
    assert words in Shell(apus).run(*check, "--override", line, code=None).stdout


def test_an_expired_login_survives_a_renewal_that_fails_halfway(cluster, shell, owner):
    owner.claims = {"lifetime": 5}
    shell.run(login_command(cluster))
    owner.claims, owner.profile = {}, (503, {})
    wait_until(lambda: "has not confirmed" in shell.run("topics list --timeout 2", code=None).stderr, 60, "the login expires", pause=0.5)
    owner.profile = (200, {"sub": "ann"})
    shell.run("topics list")


def test_a_device_is_the_same_user_on_every_broker(cluster, provider):
    device = {"device_code": call(cluster, "login/device", {})[1]["device_code"]}
    person = provider.people[device["device_code"]]
    person.failure = (400, {"error": "authorization_pending"})
    assert call(cluster, "login/token", device) == (200, {"status": "pending"})
    person.failure, person.claims = None, {"groups": ["ops"]}
    login = call(cluster, "login/token", device)[1]
    assert [who(cluster, login["token"], node=2, listener=each) for each in (WEB, WEB_BEARERS)] == [("User:sso:ann", ["ops"])] * 2
    assert [who(cluster, bad) for bad in (login["renewal"], resigned(login["token"], "none"))] == [401, 401]

    acl = {"principal": "Group:ops", "operation": "CREATE", "resource_type": "TOPIC", "resource_name": "ops", "host": "*",
           "pattern_type": "LITERAL", "permission": "ALLOW"}
    assert call(cluster, "acls", {"acls": [acl]}, basic("admin", SECRETS["admin"]))[0] < 300
    expiry = json.loads(base64.urlsafe_b64decode(login["token"].split(".")[1] + "=="))["exp"]
    admin = AdminClient({"bootstrap.servers": cluster.plain, "security.protocol": "SASL_PLAINTEXT",
                         "sasl.mechanism": "OAUTHBEARER", "oauth_cb": lambda _: (login["token"], expiry)})
    admin.poll(1)
    created = admin.create_topics([NewTopic("ops", 1), NewTopic("other", 1)])
    assert created["ops"].exception(60) is None
    assert created["other"].exception(60).args[0].code() == KafkaError.TOPIC_AUTHORIZATION_FAILED

    person.claims = {"groups": ["dev"]}
    login = call(cluster, "login/token", {"renewal": login["renewal"]}, node=2)[1]
    assert who(cluster, login["token"]) == ("User:sso:ann", ["dev"])
    assert call(cluster, "login/revocation", {"renewal": login["renewal"]}) == (200, {"revoked": True})
    assert_refused(call(cluster, "login/token", {"renewal": login["renewal"]}), 401, "Log in again")


def test_no_other_login_gets_such_a_name(cluster, provider):
    assert "reserved" in cluster.kcat("-L", "-m", "5", settings=cluster.settings("sso:ann", "SCRAM-SHA-256", "p")).stderr
    tokens = [resigned(provider.id_token(Person(name)), "none") for name in ("bob", "sso:ann", "sso:ann.reports")]
    assert [who(cluster, token, listener=WEB_BEARERS) for token in tokens] == [("User:bob", []), 401, 401]
    assert call(cluster, "session", listener=WEB_CERTIFICATES, certificate="bob")[1]["principal"] == "User:bob"
    with pytest.raises(OSError):
        call(cluster, "session", listener=WEB_CERTIFICATES, certificate="sso:ann")


@pytest.mark.parametrize("line, words", [
    ("issuer=", "issuer is missing"), ("issuer=nowhere", "https://"), ("client.id=", "client.id is missing"),
    ("signing.key=short", "32 bytes"), ("redirect.urls=http://console.example/", "https://"),
    ("ca.file=/missing", "cannot be read")])
def test_bad_configs_are_named(cluster, tmp_path, line, words):
    (tmp_path / "node").write_text(f"{(cluster.folder / '0/server.properties').read_text()}\napus.oidc.{line}\n")
    out = subprocess.run([cluster.program, "server", "--check", tmp_path / "node"], capture_output=True, text=True, timeout=60,
                         check=False)
    assert out.returncode != 0 and words in out.stdout + out.stderr
