"""No secret appears in anything that a secured cluster writes or answers: logs of all levels, metrics, configs, errors,
the audit log, the output of commands, and the files of the nodes."""

import base64
import pathlib
import re
import shutil
import subprocess
import tempfile
import urllib.parse
import urllib.request

import pytest
from confluent_kafka import KafkaException, Producer
from confluent_kafka.admin import (
    AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic, ResourceType, ScramCredentialInfo,
    ScramMechanism, UserScramCredentialUpsertion)

from cluster import PATIENCE, create_topic, free_port, wait_until
from command_line import apus_tool
from delegation_tokens import can_log_in, create, token_file
from raw_connections import Raw
from secured import AUTHORIZER, SECRETS, SecuredCluster

STORE, KEY, TOKENS, CHANGED, LISTENER = "st0re-s3cret", "k3y-s3cret", "t0ken-s3cret", "chang3d-s3cret", "l1stener-s3cret"


def encodings(secret):
    """All forms in which a program might write a secret."""
    data = secret if isinstance(secret, bytes) else secret.encode()
    text = base64.b64encode(data).decode()
    forms = {data, text.encode(), text.rstrip("=").encode(), base64.urlsafe_b64encode(data).rstrip(b"="), data.hex().encode(),
             data.hex().upper().encode(), ", ".join(map(str, data)).encode(), urllib.parse.quote(data).encode()}
    return {form for form in forms if len(form) > 7}


@pytest.fixture(scope="module")
def cluster(apus, request):
    folder = pathlib.Path(tempfile.mkdtemp(prefix="apus-secrets-"))
    cluster = SecuredCluster(apus, folder, free_port(), nodes="SCRAM-SHA-256", extra=[
        AUTHORIZER, "super.users=User:admin", f"delegation.token.secret.key={TOKENS}",
        f"listener.name.sasl_ssl.ssl.keystore.location={folder}/node.p12", "listener.name.sasl_ssl.ssl.keystore.type=PKCS12",
        f"listener.name.sasl_ssl.ssl.keystore.password={STORE}", f"listener.name.sasl_ssl.ssl.key.password={STORE}",
        f"unknown.password={LISTENER}", f"listener.name.unknown.sasl.jaas.config={LISTENER}"],
        scram=[f"SCRAM-SHA-{bits}=[name=admin,password={SECRETS['admin']}]" for bits in (256, 512)])
    cluster.options = ["--log-level", "trace"]
    subprocess.run(["openssl", "pkcs12", "-export", "-in", "node.pem", "-out", "node.p12", "-passout", f"pass:{STORE}"],
                   check=True, capture_output=True, cwd=folder)
    cluster.start()
    yield cluster
    cluster.stop()
    if request.session.testsfailed == 0:
        shutil.rmtree(folder)


def work(cluster, token):
    """Uses the secrets, also wrongly, and returns what the cluster answered."""
    admin, answers = AdminClient(cluster.settings("admin")), []

    def attempt(call):
        try:
            answers.append(repr(call()))
        except Exception as error:
            answers.append(repr(error))

    def alter(kind, name, key, value):
        change = ConfigEntry(key, value, incremental_operation=AlterConfigOpType.SET)
        resource = ConfigResource(kind, name, incremental_configs=[change])
        attempt(lambda: admin.incremental_alter_configs([resource])[resource].result(20))

    create_topic(admin, NewTopic("secrets", 1, 3))
    alter(ResourceType.BROKER, "0", "listener.name.sasl_ssl.ssl.keystore.password", CHANGED)
    alter(ResourceType.BROKER, "1", "listener.name.sasl_ssl.ssl.key.password", CHANGED)
    alter(ResourceType.BROKER, "0", "sasl.jaas.config", CHANGED)
    alter(ResourceType.BROKER, "0", "delegation.token.secret.key", CHANGED)
    alter(ResourceType.BROKER, "0", "unknown.password", CHANGED)
    alter(ResourceType.TOPIC, "secrets", "unknown.password", CHANGED)
    info = ScramCredentialInfo(ScramMechanism.SCRAM_SHA_256, 4096)
    attempt(lambda: admin.alter_user_scram_credentials(
        [UserScramCredentialUpsertion("carol", info, SECRETS["carol"].encode())])["carol"].result(20))
    attempt(lambda: admin.describe_user_scram_credentials(["carol"])["carol"].result(20))
    # Right and wrong logins, a password as a user name, and requests that cannot be decoded.
    for user, mechanism, password in [
            ("admin", "SCRAM-SHA-512", None), ("alice", "PLAIN", None), ("carol", "SCRAM-SHA-256", None),
            ("alice", "PLAIN", SECRETS["carol"]), (SECRETS["dora"], "PLAIN", "x"), (SECRETS["dora"], "SCRAM-SHA-512", "x"),
            (token["id"], "SCRAM-SHA-512", token["hmac"]), (token["hmac"], "SCRAM-SHA-256", token["hmac"])]:
        errors = []
        settings = cluster.settings(user, mechanism, password) | {"error_cb": errors.append}
        producer = Producer(settings)
        attempt(lambda: producer.list_topics(timeout=2))
        producer.poll(0)
        answers.extend(map(repr, errors))
    for secret in (SECRETS["alice"], token["hmac"]):
        raw = Raw(cluster.port)
        raw.handshake("PLAIN", 1)
        raw.send(secret.encode())
        answers.append(repr(raw.receive()))
        raw = Raw(cluster.port)
        raw.send(secret.encode())
        answers.append(repr(raw.receive()))
    for arguments in (["tokens", "list"], ["tokens", "list", "--json"], ["tokens", "renew", token["id"]], ["acls", "list"],
                      ["quotas", "list"], ["groups", "list"]):
        answers.append(apus_tool(cluster, *arguments))
    answers.append(apus_tool(cluster, "tokens", "create", file=token_file(cluster, token), code=1))
    return answers


def configs(cluster):
    """All configs of the brokers and of a topic, with their synonyms."""
    admin, told = AdminClient(cluster.settings("admin")), []
    resources = [ConfigResource(ResourceType.BROKER, name) for name in "012"]
    resources.append(ConfigResource(ResourceType.TOPIC, "secrets"))
    for resource in resources:
        try:
            for entry in admin.describe_configs([resource])[resource].result(20).values():
                told.append(f"{entry.name}={entry.value} {[(one.name, one.value) for one in entry.synonyms.values()]}")
        except KafkaException as error:
            told.append(repr(error))
    return told


def files(cluster):
    """What the nodes have written, except the files of the test itself."""
    for node in range(3):
        yield from (path for path in (cluster.folder / str(node)).rglob("*") if path.is_file() and path.suffix != ".properties")


def test_no_secret_is_written_or_answered(cluster):
    token = create(cluster, "--renewer-principal", "User:admin")
    wait_until(lambda: can_log_in(cluster, token), 20, "all brokers know the token")
    told = work(cluster, token) + configs(cluster)
    for node in range(3):
        for path in ("metrics", "health"):
            with urllib.request.urlopen(f"http://127.0.0.1:{cluster.port + 250 + node}/{path}", timeout=15 * PATIENCE) as answer:
                told.append(answer.read().decode())
    check = [cluster.program, "server", "--check", cluster._properties(0)]
    for extra in ([], ["--override", f"ssl.keystore.password={CHANGED}"],
                  ["--override", f"listener.name.sasl_plaintext.plain.sasl.jaas.config={CHANGED}"]):
        out = subprocess.run([*check, *extra], capture_output=True, text=True)
        told.append(out.stdout + out.stderr)
    logs = "".join((cluster.folder / str(node) / "server.log").read_text() for node in range(3))
    # The test would pass for no reason if these were not among what it searches.
    everything = "\n".join(told) + logs
    for expected in ("apus_logins_total", "delegation.token.secret.key=None", "sasl.jaas.config=None", "authentication failed",
                     "outcome=denied", f"delegation-token:{token['id']}", "trace"):
        assert expected.lower() in everything.lower(), expected
    secrets = [*SECRETS.values(), STORE, TOKENS, CHANGED, LISTENER, token["hmac"], base64.b64decode(token["hmac"]),
               *private_keys(cluster)]
    found = [f"{secret!r} is in {place}" for secret in secrets for form in encodings(secret)
             for place, text in [("an answer", "\n".join(told).encode()), ("a log", logs.encode())] if form in text]
    # Configs of the type password are in the metadata log, as in Kafka. All other secrets are nowhere on the disk.
    for path in files(cluster):
        data = path.read_bytes()
        found += [f"{secret!r} is in {path}" for secret in secrets if secret != CHANGED
                  for form in encodings(secret) if form in data]
    assert not found, "\n".join(found[:20])


def private_keys(cluster):
    """Lines of the nodes' private key."""
    text = (cluster.folder / "node.key").read_text()
    return [line for line in text.splitlines() if re.fullmatch(r"[A-Za-z0-9+/=]{40,}", line)][1:3]
