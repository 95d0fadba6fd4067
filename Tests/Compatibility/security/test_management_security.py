"""The management listener has the security of its Kafka listener, and brokers treat its users as their own clients."""

import base64
import contextlib
import http.client
import io
import json
import pathlib
import select
import shutil
import socket
import ssl
import struct
import subprocess
import tempfile
import time

import pytest
from cluster import free_port, log, paused, wait_until
from confluent_kafka.admin import AdminClient, NewTopic
from messages import Connection, api
from secured import PLAIN, SECRETS, SecuredCluster, jaas
from wire import batch

OAUTH = "org.apache.kafka.common.security.oauthbearer"
# The offsets of the ports: the management listeners, and the Kafka listeners that `SecuredCluster` lacks.
PASSWORDS, CERTIFICATES, ANONYMOUS, KAFKA_CERTIFICATES, KAFKA_OPEN, METRICS = 150, 160, 170, 180, 190, 250


def configs(port, folder, node):
    def at(name, offset):
        return f"{name}://127.0.0.1:{port + offset + node}"

    clients = ",".join([at("SASL_PLAINTEXT", 0), at("SASL_SSL", 50), at("INTERNAL", 200), at("SSL", KAFKA_CERTIFICATES),
                        at("OPEN", KAFKA_OPEN)])
    return [
        f"listeners={clients},{at('CONTROLLER', 100)}", f"advertised.listeners={clients}",
        ("listener.security.protocol.map=SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL,INTERNAL:SASL_PLAINTEXT,"
         "CONTROLLER:SASL_PLAINTEXT,SSL:SSL,OPEN:PLAINTEXT"),
        f"apus.management.listeners={at('SASL_SSL', PASSWORDS)},{at('SSL', CERTIFICATES)},{at('OPEN', ANONYMOUS)}",
        "listener.name.sasl_ssl.sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER",
        f"listener.name.sasl_ssl.oauthbearer.sasl.jaas.config={jaas(f'{OAUTH}.OAuthBearerLoginModule')}",
        ("listener.name.sasl_ssl.oauthbearer.sasl.server.callback.handler.class="
         f"{OAUTH}.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler"),
        "listener.name.internal.plain.sasl.jaas.config="
        + jaas(PLAIN, username="admin", password=SECRETS["admin"], user_admin=SECRETS["admin"], user_alice=SECRETS["alice"]),
        "listener.name.ssl.ssl.client.auth=required", "ssl.truststore.type=PEM", f"ssl.truststore.location={folder}/ca.pem",
        "listener.name.ssl.ssl.principal.mapping.rules=RULE:^CN=(.*)$/host-$1/",
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:admin",
        "delegation.token.secret.key=t0ken-s3cret", "apus.inspection.enable=false",
    ]


@pytest.fixture(scope="module")
def cluster(apus, request):
    folder, port = pathlib.Path(tempfile.mkdtemp(prefix="apus-management-")), free_port()
    users = [f"SCRAM-SHA-512=[name={name},password={SECRETS['carol']}]" for name in ("carol", "changing", "roaming")]
    cluster = SecuredCluster(apus, folder, port, extra=lambda node: configs(port, folder, node), scram=users)
    try:
        cluster.start()
        cluster.admin = AdminClient(cluster.settings("admin"))
        cluster.v3 = "/v3/clusters/" + cluster.admin.list_topics(timeout=60).cluster_id
        yield cluster
    finally:
        cluster.admin = None
        codes = cluster.stop()
    assert set(codes.values()) == {0}, f"exit codes after SIGTERM: {codes}; see {folder}"
    if request.session.testsfailed == 0:
        shutil.rmtree(folder)


def basic(user, password=None):
    text = f"{user}:{SECRETS.get(user, SECRETS['carol']) if password is None else password}"
    return "Basic " + base64.b64encode(text.encode()).decode()


def bearer(subject, seconds):
    parts = [{"alg": "none"}, {"sub": subject, "exp": time.time() + seconds}]
    return "Bearer " + "".join(base64.urlsafe_b64encode(json.dumps(part).encode()).decode().rstrip("=") + "." for part in parts)


ADMIN = basic("admin")


def connect(cluster, listener=PASSWORDS, node=0, source="127.0.0.1", certificate=None):
    options = {"timeout": 60, "source_address": (source, 0)}
    if listener in (ANONYMOUS, METRICS):
        return http.client.HTTPConnection("127.0.0.1", cluster.port + listener + node, **options)
    context = ssl.create_default_context(cafile=cluster.authority)
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    if certificate:
        context.load_cert_chain(certificate)
    return http.client.HTTPSConnection("127.0.0.1", cluster.port + listener + node, context=context, **options)


def call(cluster, method, path, body=None, login=ADMIN, headers=None, **where):
    """The status, the JSON or the bytes, and the headers of a response."""
    told = ({"Authorization": login} if login else {}) | ({} if body is None else {"Content-Type": "application/json"})
    connection = connect(cluster, **where)
    try:
        connection.request(method, path, None if body is None else json.dumps(body), told | (headers or {}))
        response = connection.getresponse()
        content = response.read()
    finally:
        connection.close()
    return response.status, json.loads(content) if "json" in response.getheader("Content-Type", "") else content, response.headers


def who(cluster, login, **where):
    """The principal, or the status of the refusal."""
    status, body, _ = call(cluster, "GET", "/apus/v1/session", login=login, **where)
    return body["principal"] if status == 200 else status


def log_in(cluster, login, **where):
    status, body, _ = call(cluster, "POST", "/apus/v1/session", login=login, **where)
    assert status == 201, body
    return "Bearer " + body["token"]


def tool(cluster, *arguments, user="admin", text=None):
    told = ["--bootstrap-server", cluster.plain, "--command-config", cluster.client_file(user)]
    out = subprocess.run([cluster.program, *arguments, *told], input=text, capture_output=True, text=True, timeout=60,
                         check=False)
    assert out.returncode == 0, out.stdout + out.stderr
    return out.stdout


def create_topic(cluster, name, user, *acl):
    """Creates a topic whose only replica is on broker 1, and lets `user` use it."""
    tool(cluster, "acls", "add", "--allow-principal", f"User:{user}", "--operation", "all", "--topic", name, *acl)
    topic = NewTopic(name, 1, replica_assignment=[[1]], config={"min.insync.replicas": "1"})
    cluster.admin.create_topics([topic])[name].result(60)
    for node in (0, 1):
        wait_until(lambda node=node: call(cluster, "GET", f"/apus/v1/records?topic={name}", node=node)[0] == 200, 20, name)


def post_record(cluster, topic, text, login, **where):
    """The error code of the record or of the request; 200 if it was stored."""
    record = {"value": {"type": "STRING", "data": text}}
    return call(cluster, "POST", f"{cluster.v3}/topics/{topic}/records", record, login, **where)[1]["error_code"]


def open_stream(cluster, topic, login):
    """A streamed produce that has stored one record and waits for more."""
    connection = connect(cluster)
    # The node ends an idle stream after a minute, which must not pass for an abort.
    connection.timeout = 50
    connection.putrequest("POST", f"{cluster.v3}/topics/{topic}/records")
    for name, value in {"Authorization": login, "Content-Type": "application/json", "Transfer-Encoding": "chunked"}.items():
        connection.putheader(name, value)
    connection.endheaders(b"2\r\n{}\r\n")
    response = connection.getresponse()
    assert json.loads(response.readline())["error_code"] == 200
    return response


def assert_aborted(stream):
    with pytest.raises((http.client.IncompleteRead, ConnectionError)):
        stream.read()


def test_each_listener_takes_the_logins_of_its_kafka_listener(cluster):
    certificate = cluster.folder / "node.pem"
    places = [{}, {"listener": CERTIFICATES, "certificate": certificate}, {"listener": ANONYMOUS}]
    assert [call(cluster, "GET", "/apus/v1/login", login=None, **where)[1]["methods"] for where in places] == [
        ["password", "bearer"], ["certificate"], ["anonymous"]]
    assert [who(cluster, None, **where) for where in places] == [401, "User:host-localhost", "User:ANONYMOUS"]
    assert [who(cluster, login) for login in (basic("alice"), basic("carol"), bearer("olga", 600))] == [
        "User:alice", "User:carol", "User:olga"]
    assert who(cluster, ADMIN, listener=ANONYMOUS) == "User:ANONYMOUS"
    with pytest.raises(OSError):
        who(cluster, ADMIN, listener=CERTIFICATES)


def test_wrong_credentials_are_refused_alike_and_logged_without_them(cluster):
    wrong = [basic("alice", "gu3ss"), basic("carol", "gu3ss"), basic("unknown"), basic("carol", SECRETS["carol"] + "\0"),
             basic("", ""), bearer("olga", -1), "Bearer x", "Basic !", "Negotiate abc"]
    answers = set()
    for login in wrong:
        status, body, _ = call(cluster, "GET", "/v3/clusters", login=login)
        answers.add((status, body["error_code"], body["message"]))
    assert [answer[:2] for answer in answers] == [(401, 40101)]
    assert "client authentication failed" in log(cluster, 0) and "gu3ss" not in log(cluster, 0)
    challenges = [call(cluster, "GET", "/v3/clusters", login=None, headers=headers)[2].get_all("WWW-Authenticate")
                  for headers in ({}, {"X-Requested-With": "apus"})]
    assert [[text.split()[0] for text in texts] for texts in challenges] == [["Basic", "Bearer"], ["Bearer"]]


def test_a_login_in_latin1_is_refused_with_the_cause(cluster):
    login = "Basic " + base64.b64encode("alice:grüße".encode("latin-1")).decode()
    status, body, _ = call(cluster, "GET", "/v3/clusters", login=login)
    assert status == 401 and "send them as UTF-8" in body["message"]


def test_a_session_belongs_to_one_listener_of_one_node_and_ends_with_the_logout(cluster):
    create_topic(cluster, "logout", "alice")
    session = log_in(cluster, basic("alice"))
    assert [who(cluster, session, **where) for where in ({}, {"node": 1}, {"listener": ANONYMOUS})] == ["User:alice", 401, 401]
    assert call(cluster, "POST", "/apus/v1/session", login=session)[0] == 403
    stream = open_stream(cluster, "logout", session)
    assert call(cluster, "DELETE", "/apus/v1/session", login=session)[0] == 204
    assert_aborted(stream)
    assert who(cluster, session) == 401


def test_a_changed_password_ends_cached_logins_sessions_and_streams(cluster):
    create_topic(cluster, "changing", "changing")
    old = basic("changing")
    session = log_in(cluster, old)
    streams = [open_stream(cluster, "changing", login) for login in (old, session)]
    tool(cluster, "users", "set", "changing", text="new-s3cret\n")
    for stream in streams:
        assert_aborted(stream)
    assert [who(cluster, login) for login in (old, session, basic("changing", "new-s3cret"))] == [401, 401, "User:changing"]


def test_a_delegation_token_logs_in_until_it_expires_and_cannot_create_tokens(cluster):
    status, token, _ = call(cluster, "POST", "/apus/v1/tokens", {}, basic("alice"))
    assert status == 201, token
    login = basic(token["id"], token["hmac"])
    session = log_in(cluster, login)
    assert who(cluster, session) == "User:alice"
    for refused in ({"login": login}, {"login": session}, {"listener": ANONYMOUS}):
        assert call(cluster, "POST", "/apus/v1/tokens", {}, **refused)[1]["error"] == "DELEGATION_TOKEN_REQUEST_NOT_ALLOWED"
    tool(cluster, "tokens", "expire", token["id"], user="alice")
    wait_until(lambda: who(cluster, login) == 401, 20, "the token has ended")
    assert who(cluster, session) == 401


@pytest.mark.long
def test_an_expired_bearer_token_ends_its_session_and_stream(cluster):
    create_topic(cluster, "expiring", "olga")
    login = bearer("olga", 8)
    session = log_in(cluster, login)
    assert_aborted(open_stream(cluster, "expiring", session))
    assert [who(cluster, login), who(cluster, session)] == [401, 401]


def test_another_broker_applies_the_users_acls_address_and_audit(cluster):
    tool(cluster, "acls", "add", "--allow-principal", "User:carol", "--operation", "describe", "--topic", "elsewhere")
    create_topic(cluster, "elsewhere", "carol", "--allow-host", "127.0.0.2")
    assert post_record(cluster, "elsewhere", "a", basic("carol"), source="127.0.0.2") == 200
    assert post_record(cluster, "elsewhere", "b", basic("carol"), source="127.0.0.3") in (403, 40301)
    # The node with the HTTP connection refuses the write before it parses the body.
    [line] = wait_until(lambda: [line for line in log(cluster, 0).splitlines() if "127.0.0.3" in line and "elsewhere" in line],
                        20, "the refusal is audited")
    assert "operation=WRITE resource=TOPIC:elsewhere outcome=denied" in line
    assert "principal=User:carol address=127.0.0.3" in line
    status, body, _ = call(cluster, "GET", "/apus/v1/records?topic=elsewhere", login=basic("carol"), source="127.0.0.2")
    assert status == 200 and len(body["records"]) == 1, body
    assert call(cluster, "GET", "/apus/v1/records?topic=elsewhere", login=basic("carol"), source="127.0.0.3")[0] == 403
    # Broker 1 has its own list, which the node with the HTTP connection does not know.
    tool(cluster, "configs", "set", "--broker", "1", "apus.account.carol.deny.addresses=127.0.0.2")
    wait_until(lambda: post_record(cluster, "elsewhere", "c", basic("carol"), source="127.0.0.2") != 200, 20, "the list applies")


def test_address_lists_refuse_users_and_close_their_streams(cluster):
    create_topic(cluster, "roaming", "roaming")
    session = log_in(cluster, basic("roaming"))
    stream = open_stream(cluster, "roaming", session)
    tool(cluster, "configs", "set", "--broker-defaults", "apus.account.roaming.allow.addresses=127.0.0.2")
    assert_aborted(stream)
    assert [who(cluster, session), who(cluster, basic("roaming")), who(cluster, session, source="127.0.0.2")] == [
        403, 403, "User:roaming"]
    assert call(cluster, "GET", "/apus/v1/session", login=session, headers={"X-Forwarded-For": "127.0.0.2"})[0] == 403


@pytest.mark.long
def test_a_quota_delays_only_its_user(cluster):
    create_topic(cluster, "throttled", "busy")
    login = bearer("busy", 600)
    quota = {"user": "busy", "values": {"producer_byte_rate": 100}}
    assert call(cluster, "PATCH", "/apus/v1/quotas", quota, node=1)[0] == 204
    assert post_record(cluster, "throttled", "x" * 200_000, login) == 200
    waiting = connect(cluster)
    waiting.request("POST", f"{cluster.v3}/topics/throttled/records", "{}",
                    {"Authorization": login, "Content-Type": "application/json"})
    assert post_record(cluster, "throttled", "other", ADMIN) == 200
    waiting.sock.settimeout(0.5)
    with contextlib.closing(waiting), pytest.raises(TimeoutError):
        waiting.getresponse()


def test_a_foreign_host_or_origin_changes_and_reveals_nothing(cluster):
    tool(cluster, "acls", "add", "--allow-principal", "User:ANONYMOUS", "--operation", "all", "--topic", "forged")
    foreign = [{"Host": "other.example"}, {"Origin": "http://other.example"}, {"Origin": "http://127.0.0.1:1"},
               {"Origin": "null"}, {"Content-Type": "text/plain"}]
    path, topic = f"{cluster.v3}/topics", {"topic_name": "forged"}
    answers = [call(cluster, "POST", path, topic, headers=headers, listener=ANONYMOUS) for headers in foreign]
    assert [status for status, _, _ in answers] == [421, 403, 403, 403, 415]
    assert not [name for _, _, headers in answers for name in headers if name.lower().startswith("access-control")]
    assert call(cluster, "GET", "/", headers=foreign[0], listener=ANONYMOUS)[0] == 421
    own = {"Origin": f"http://127.0.0.1:{cluster.port + ANONYMOUS}"}
    assert call(cluster, "GET", f"{path}/forged")[0] == 404
    wait_until(lambda: call(cluster, "POST", path, topic, headers=own, listener=ANONYMOUS)[0] == 201, 20, "the ACL applies")
    status, _, headers = call(cluster, "GET", "/", login=None)
    assert (status, headers["X-Content-Type-Options"], headers["Cache-Control"]) == (200, "nosniff", "no-store")
    assert "default-src 'none'" in headers["Content-Security-Policy"] and "Set-Cookie" not in headers


@pytest.mark.parametrize("listener", [ANONYMOUS, METRICS])
def test_ambiguous_and_endless_requests_close_their_connection(cluster, listener):
    start = f"POST {cluster.v3}/topics HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"
    smuggled = "GET /health HTTP/1.1\r\nHost: localhost\r\n\r\n"
    for text in (f"{start}Content-Length: 0\r\nContent-Length: {len(smuggled)}\r\n\r\n{smuggled}",
                 f"HEAD /health HTTP/1.1\r\nHost: localhost\r\nContent-Length: {len(smuggled)}\r\n\r\n{smuggled}",
                 f"{start}Content-Length: 9000000\r\nExpect: 100-continue\r\n\r\n"):
        with socket.create_connection(("127.0.0.1", cluster.port + listener), timeout=30) as client:
            client.sendall(text.encode())
            answer = client.makefile("rb").read()
            assert answer.startswith(b"HTTP/1.1 4") and answer.count(b"HTTP/1.1 ") == 1, answer
    with socket.create_connection(("127.0.0.1", cluster.port + listener), timeout=30) as client:
        client.sendall(f"{start}Transfer-Encoding: chunked\r\n\r\n".encode())
        with pytest.raises(ConnectionError):
            for _ in range(64):
                client.sendall(b"1" * (1 << 20))


def test_metrics_answer_a_client_that_has_closed_its_side(cluster):
    with socket.create_connection(("127.0.0.1", cluster.port + METRICS), timeout=30) as client:
        client.sendall(b"GET /metrics HTTP/1.0\n\n")
        client.shutdown(socket.SHUT_WR)
        assert b"apus_logins_total" in client.makefile("rb").read()


def between_brokers(cluster, user):
    """A connection to the inter-broker listener of broker 1."""
    connection = Connection(cluster.port + 200 + 1)
    connection.ask("SaslHandshake", 1, Mechanism="PLAIN")
    connection.ask("SaslAuthenticate", 1, AuthBytes=f"\0{user}\0{SECRETS[user]}".encode())
    return connection


def enveloped(connection, user, name, version, **fields):
    """The response to a request in an envelope, or the envelope's error code."""
    kind = api(name)
    header = struct.pack(">hhih", kind.key, version, 7, -1) + (b"\0" if version in kind.flexible else b"")
    principal = b"\0\0\x05User" + bytes([len(user) + 1]) + user.encode() + b"\0\0"
    answer = connection.ask("Envelope", 0, RequestData=header + kind.encode(version, kind.fitted(version, fields)),
                            RequestPrincipal=principal, ClientHostAddress=bytes([127, 0, 0, 1]))
    return answer["ErrorCode"] or kind.decode(version, io.BytesIO(answer["ResponseData"][5 if version in kind.flexible else 4:]))


def test_an_envelope_carries_records_but_no_replica_and_only_between_brokers(cluster):
    create_topic(cluster, "enveloped", "alice")
    # Retention would delete an old record.
    records = batch([b"x" * 200_000], timestamp=int(time.time() * 1000))
    wanted = {"MaxBytes": 1 << 20, "Topics": [{"Topic": "enveloped", "Partitions": [{"PartitionMaxBytes": 1 << 20}]}]}
    with between_brokers(cluster, "admin") as broker:
        data = [{"Name": "enveloped", "PartitionData": [{"Records": records}]}]
        errors = [enveloped(broker, user, "Produce", 9, Acks=-1, TimeoutMs=20_000, TopicData=data)["Responses"][0]
                  ["PartitionResponses"][0]["ErrorCode"] for user in ("alice", "dora")]
        assert errors == [0, 29]
        [partition] = enveloped(broker, "alice", "Fetch", 12, ReplicaId=-1, **wanted)["Responses"][0]["Partitions"]
        assert partition["Records"][21:] == records[21:]
        assert [enveloped(broker, "admin", "Fetch", 12, ReplicaId=0, **wanted), enveloped(broker, "admin", "Envelope", 0),
                enveloped(broker, "admin", "SaslHandshake", 1), enveloped(broker, "admin", "AddPartitionsToTxn", 4)] == [42] * 4
    with between_brokers(cluster, "alice") as client:
        assert enveloped(client, "admin", "Metadata", 9) == 31
    with Connection(cluster.port + KAFKA_OPEN) as client, pytest.raises(ConnectionError):
        enveloped(client, "admin", "Metadata", 9)


@pytest.mark.long
def test_health_and_logins_do_not_wait_for_hanging_brokers(cluster):
    def overtake_scrapes():
        scrapers = [connect(cluster, METRICS) for _ in range(3)]
        for scraper in scrapers:
            scraper.request("GET", "/metrics")
        assert call(cluster, "GET", "/health", listener=METRICS)[1]["node"] == 0
        assert who(cluster, log_in(cluster, basic("carol"))) == "User:carol"
        return not select.select([scraper.sock for scraper in scrapers], [], [], 0)[0]

    with paused(cluster.processes[1]), paused(cluster.processes[2]):
        wait_until(overtake_scrapes, 20, "health and a login are answered before the scrapes that began earlier")


@pytest.mark.long
def test_a_renewed_certificate_is_served_without_a_restart(cluster):
    def serial():
        connection = connect(cluster)
        connection.connect()
        with connection.sock:
            return connection.sock.getpeercert()["serialNumber"]

    renewed = subprocess.run(["openssl", "x509", "-req", "-in", "node.csr", "-CA", "ca.pem", "-CAkey", "ca.key", "-set_serial", "7",
                              "-days", "2", "-extfile", "names.txt"], cwd=cluster.folder, capture_output=True, text=True, check=True)
    (cluster.folder / "node.pem").write_text((cluster.folder / "node.key").read_text() + renewed.stdout)
    wait_until(lambda: serial() == "07", 20, "the new certificate is served", pause=0.2)


@pytest.mark.parametrize("name, missing", [("OPEN", "no TLS and no authentication"), ("SASL_PLAINTEXT", "no TLS."),
                                           ("SASL_SSL", None), ("SSL", None)])
def test_an_insecure_listener_must_be_on_loopback(cluster, name, missing):
    def check(*more):
        overrides = [part for line in (f"apus.management.listeners={name}://:8443", *more) for part in ("--override", line)]
        out = subprocess.run([cluster.program, "server", cluster.folder / "0" / "server.properties", "--check", *overrides],
                             capture_output=True, text=True, timeout=60, check=False)
        return out.returncode, out.stdout + out.stderr

    code, text = check()
    assert (code != 0 and missing in text) if missing else code == 0, text
    assert check("apus.management.allow.insecure=true")[0] == 0
