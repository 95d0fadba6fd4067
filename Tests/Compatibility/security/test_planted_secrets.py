"""A secret is planted in files, arguments, configs and the resources of another account. The files are damaged as editors and
templates damage them. No response, output or log may show the secret."""

import base64
import re
import struct
import subprocess

import kerberos
import pytest
from cluster import PATIENCE, ROOT, is_listening, wait_until
from confluent_kafka import KafkaError
from managed import MANAGEMENT, Client
from mirrors import Broker, Mirror, mirroring_broker
from proxy import make_certificate
from registries import Registry, avro, framed, json_schema, new_topic, protobuf, registry_node
from secured import AUTHORIZER, PLAIN, SECRETS, jaas
from single_node import secured_node, serving
from stores import Gate, s3_error, sealed
from wire import Wire, batch

pytestmark = pytest.mark.http

HEAD, TAIL = "Pl4ntedXq", "ZvS3cretw"
SECRET = HEAD + TAIL
LOGIN = jaas(PLAIN, username="alice", password=SECRET)
BEARER = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLogin"
PROVIDER = ["config.providers=f", "config.providers.f.class=org.apache.kafka.common.config.provider.FileConfigProvider"]


def assert_hidden(told, cause=""):
    shown = [line for line in str(told).splitlines() if re.search(f"{HEAD}|{TAIL}|{HEAD.encode().hex()}", line, re.IGNORECASE)]
    assert not shown, cause


def damaged(lines):
    """The texts of a file with lost or stray line breaks and quotes. No damage turns an address into another address."""
    text = "\n".join(lines)
    texts = [separator.join(lines) for separator in (" ", "", ",", "\\n", "\\\n", "\u2028")]
    texts += ["\n".join([*lines[:start], " ".join(lines[start:])]) for start in range(len(lines))]
    texts += [text[:found.start()] + " " + text[found.end():] for found in re.finditer('[\n";{}]', text)]
    texts += [text.replace(SECRET, broken) for broken in (f"\n{SECRET}", f"{HEAD}\n{TAIL}", f'{HEAD}"{TAIL}', f"{HEAD}\\u{TAIL}")]
    texts += [text.replace(f'"{SECRET}"', f"{HEAD} {TAIL}"), text.replace('"', "\u201d")]
    return list(dict.fromkeys(texts))


def damaged_bytes(data):
    """The contents of a binary file that was cut off, changed, treated as text, or confused with the file of its password."""
    places = range(0, len(data), len(data) // 12)
    return [*(data[:place] for place in places), *(data[:place] + b"\x7f" + data[place + 1:] for place in places),
            data.decode("latin-1").encode(), base64.b64encode(data), SECRET.encode(), SECRET.encode() + data, data + SECRET.encode()]


def output(*words, codes=(0, 1), **variables):
    done = subprocess.run(words, input=b"", capture_output=True, env=sealed(**variables), timeout=60 * PATIENCE, check=False)
    assert done.returncode in codes, done
    return (done.stdout + done.stderr).decode(errors="replace")


def read_everything(client, **names):
    """The responses of all GET routes whose paths have no other parameters than `names`."""
    paths = [path for path, operations in client.get("openapi.json")["paths"].items()
             if "get" in operations and set(re.findall(r"{(\w+)}", path)) <= set(names)]
    assert len(paths) > 20
    return "\n".join(f"{path}: {client.request('GET', path.format(**names))}" for path in paths)


@pytest.fixture(scope="module")
def source(apus, tmp_path_factory):
    """A node that accepts `LOGIN` on its port + 2."""
    lines = ["sasl.enabled.mechanisms=PLAIN", "offsets.topic.replication.factor=1",
             f"listener.name.sasl_plaintext.plain.sasl.jaas.config={jaas(PLAIN, user_alice=SECRET)}"]
    with serving(secured_node(apus, tmp_path_factory.mktemp("source"), "SASL_PLAINTEXT", lines)) as node:
        yield Broker(apus, node.port, node)


@pytest.fixture
def target(apus, tmp_path_factory):
    """A node that can mirror. Its API has logins, and alice may use only the topics whose names begin with m."""
    users = jaas(PLAIN, user_admin=SECRETS["admin"], user_alice=SECRETS["alice"])
    with mirroring_broker(apus, tmp_path_factory.mktemp("target"), lambda port: [
        AUTHORIZER, "super.users=User:ANONYMOUS;User:admin", "apus.schema.registry.enable=true", "sasl.enabled.mechanisms=PLAIN",
        f"listeners=PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{port + 100},SASL_PLAINTEXT://127.0.0.1:{port + 50}",
        "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT",
        f"apus.management.listeners=SASL_PLAINTEXT://127.0.0.1:{port + MANAGEMENT}",
        f"listener.name.sasl_plaintext.plain.sasl.jaas.config={users}", f"delegation.token.secret.key={SECRET}"]) as broker:
        broker.shell.run("acls add --operation All --resource-pattern-type prefixed --topic m --allow-principal User:alice")
        yield broker


def client_file(kind, source):
    address = f"127.0.0.1:{source.port + 2}"
    return [f"bootstrap.servers={address}", *{
        "password": ["security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN", "client.id=a", f"sasl.jaas.config={LOGIN}"],
        "stores": ["security.protocol=SSL", f"ssl.truststore.location={source.node.folder}/server.properties",
                   f"ssl.truststore.password={SECRET}", "ssl.truststore.type=PKCS12", f"ssl.key.password={SECRET}"],
        # The URL is not among the allowed URLs, so it is refused before any request.
        "token": ["security.protocol=SASL_PLAINTEXT", "sasl.mechanism=OAUTHBEARER",
                  f"sasl.login.callback.handler.class={BEARER}CallbackHandler",
                  f"sasl.jaas.config={jaas(f'{BEARER}Module', clientId='a', clientSecret=SECRET)}",
                  f"sasl.oauthbearer.token.endpoint.url=http://{address}/token?key={SECRET}"],
    }[kind]]


@pytest.mark.parametrize("kind", ["password", "stores", "token"])
def test_a_damaged_client_file_shows_no_secret(apus, source, target, kind):
    lines, mirror = client_file(kind, source), Mirror(source, target)
    address = lines[0].partition("=")[2]
    misplaced = [f"{key}={SECRET}" for key in ("security.protocol", "sasl.mechanism", "ssl.truststore.type")]
    misplaced += [f"{key}=http://alice:{SECRET}@{address}" for key in ("bootstrap.servers", "sasl.oauthbearer.token.endpoint.url")]
    told_by_mirror, told_by_client = "", ""
    for text in damaged(lines) + ["\n".join([*lines, line]) for line in misplaced]:
        mirror.file.write_text(text)
        created = mirror.run("create", *mirror.selection, "--dry-run", code=None)
        told_by_mirror += created.stdout + created.stderr
        told_by_client += output(apus, "topics", "list", "-b", address, "--command-config", mirror.file)
        assert_hidden(told_by_mirror + told_by_client, text)
    for told in told_by_mirror, told_by_client:
        assert f"{mirror.file.name}:1: " in told, "the joined lines were not noticed"
        assert f"{mirror.file.name}:{len(lines) + 1}: security.protocol is invalid" in told
    assert_hidden(target.node.log + (source.node.folder / "server.log").read_text())


def test_a_mistyped_config_argument_shows_no_secret(apus, source):
    server, key = f"-b 127.0.0.1:{source.port}", "ssl.key.password"
    login = "--command-property security.protocol=SASL_PLAINTEXT"
    source.shell.run("topics create -t arguments")
    commands = {
        f"topics list {server} {login} --command-property": "sasl.mechanism=PLAIN",
        f"produce -t arguments {server} --producer-property": "acks=1",
        f"produce -t arguments {server} --property": "parse.key=true",
        f"consume -t arguments -e {server} --consumer-property": "isolation.level=read_committed",
        f"consume -t arguments -e {server} --property": "print.key=true",
        f"topics create -t other {server} --config": "retention.ms=1",
        f"configs set --topic arguments {server}": "cleanup.policy=delete",
        f"configs set --broker-defaults {server} --add-config": "log.retention.ms=1",
        f"server --check {source.node.folder}/server.properties --override": "num.partitions=1",
    }
    for command, config in commands.items():
        texts = [f"{key} {SECRET}", f"{key}:{SECRET}", f"{key} {SECRET}==", f"{key}:{SECRET}==", f"={SECRET}", f"{config} {key}={SECRET}"]
        for words in [*([text] for text in texts), [key, SECRET], [f"{key}={HEAD}", TAIL], [f"--option {key} {SECRET}"]]:
            told = output(apus, *command.split(), *words, codes=(0, 1, 2))
            assert_hidden(told, (command, words))
            assert "--override" in command or "--override" not in told


def test_a_mistyped_login_argument_shows_no_secret(apus, source):
    server = f"-b 127.0.0.1:{source.port}"
    with Gate() as mock:
        mock.rule = lambda request: (404, b"", {})
        login = f"alice:{SECRET}@127.0.0.1:{mock.server_port}"
        for url in login, f"htp://{login}", f"http://{login}", f"{mock.url}/?key={SECRET}", f"{mock.url}/{SECRET}":
            for command in (f"schemas import {server} --from-url", f"schemas import {server}", "topics list -b",
                            f"alerts receivers add ops {server} --url"):
                assert_hidden(output(apus, *command.split(), url, codes=(1, 2)), (command, url))
    storage = ["storage", "format", "-t", "A" * 21 + "Q", "-c", source.node.folder / "server.properties", "--add-scram"]
    for text in (f"SCRAM-SHA-256=[name=a,iterations=4096 password={SECRET}]", f"SCRAM-SHA-256=[name=a,password={HEAD} {TAIL}",
                 f"SCRAM-SHA-256=[name=a,password={HEAD},{TAIL}=c]"):
        for words in [text], text.split():
            assert_hidden(output(apus, *storage, *words, codes=(1, 2)), words)


def test_a_login_in_place_of_a_server_shows_no_secret(apus, tmp_path):
    for login in f"alice:{SECRET}", f"SASL_SSL://alice:{SECRET}", f"alice:1,{SECRET}":
        for command in (f"topics list -b {login}", f"context set a -b {login}", "topics list",
                        f"topics list --command-property bootstrap.servers={login}"):
            told = output(apus, *command.split(), codes=(1,), APUS_BOOTSTRAP_SERVER=login, XDG_CONFIG_HOME=str(tmp_path))
            assert "host:port" in told
            assert_hidden(told, command)


def test_a_running_mirror_names_only_the_damaged_line(source, target):
    lines = client_file("password", source)
    with Mirror(source, target, *lines) as mirror:
        topic = mirror.topic()
        mirror.create()
        mirror.await_ends(topic)
        mirror.file.write_text(" ".join(lines))
        wait_until(lambda: f"{mirror.file.name}:1: " in str(mirror.json("status")), 20, "the damage is reported", pause=0.3)
        assert_hidden(read_everything(Client(target), mirror=mirror.name, topic=topic) + target.node.log)


def test_a_topic_names_its_mirror_only_to_users_who_may_list_mirrors(source, target):
    with Mirror(source, target) as mirror:
        topic, alice = mirror.topic(), Client(target, "alice")
        mirror.create()
        mirror.await_ends(topic)
        assert f"read-only (mirror {mirror.name})" in target.shell.run(f"topics describe -t {topic}").stdout
        assert target.shell.json(f"topics describe -t {topic}")[0].items() >= {"readOnly": True, "mirror": mirror.name}.items()
        assert alice.get(f"topics/{topic}").items() >= {"read_only": True, "mirror": None}.items()
        assert {"topic": topic, "mirror": None} in alice.list("read-only-topics")


def test_the_damaged_files_of_a_node_show_no_secret(apus, source, tmp_path):
    config, provided, logins, store = (tmp_path / name for name in ("server.properties", "provided", "jaas.conf", "node.pem"))
    certificate = make_certificate(tmp_path).read_text().splitlines()
    key = (tmp_path / "proxy.key").read_text().splitlines()
    listeners = (source.node.folder / "server.properties").read_text().replace("SASL_PLAINTEXT", "SASL_SSL").splitlines()
    files = {
        config: [*listeners, *PROVIDER, f"delegation.token.secret.key={SECRET}", f"num.partitions=${{f:{provided}:count}}",
                 "ssl.keystore.type=PEM", f"ssl.keystore.location={store}", f"ssl.key.password={SECRET}",
                 "apus.cloud.s3.access.key.id=a", f"apus.cloud.s3.secret.access.key={SECRET}",
                 "broker.rack=a", f"apus.alert.receiver.ops.url=http://127.0.0.1:{source.port}/{SECRET}"],
        provided: ["count=1", f"key={SECRET}"],
        logins: ["KafkaServer {", f"{PLAIN} required", f'user_alice="{SECRET}"', f'user_bob="{SECRET}";', "};"],
        store: [*certificate, key[0], SECRET + key[1][len(SECRET):], *key[2:]],
    }
    for path, lines in files.items():
        for other, intact in (files | {store: certificate + key}).items():
            other.write_text("\n".join(intact) + "\n")
        told = set()
        for text in damaged(lines):
            path.write_text(text)
            told.add(output(apus, "server", "--check", config, KAFKA_OPTS=f"-Djava.security.auth.login.config={logins}"))
            assert_hidden("".join(told), text)
        assert str(path) in "".join(told), "no damage of the file was noticed"


def test_the_resources_of_another_account_stay_hidden(target):
    admin, alice = Registry(target).await_leader(), Client(target, "alice")
    target.shell.run(f"topics create -t {SECRET}")
    target.shell.run("topics create -t mine")
    schema_id = admin.register(f"{SECRET}-value", avro(SECRET, **{SECRET: "int"}))
    for topic in SECRET, "mine":
        target.write(topic, [framed(schema_id, b"\2"), framed(schema_id)])
    target.consume_as(SECRET, "mine", lambda read: len(read) == 2, reset="earliest")
    names = {"topic": "mine", "topic_name": "mine", "id": schema_id, "subject": "mine-value", "cluster_id": admin.v3.split("/")[-1]}
    assert SECRET in read_everything(admin, **names) and SECRET in str(admin.get("records", topic="mine"))
    assert_hidden(read_everything(alice, **names))
    assert_hidden(alice.get("records", topic="mine"))
    assert_hidden(alice.request("POST", f"{admin.v3}/topics/mine/records", {"value": {"schema_id": schema_id, "data": {}}}))


def test_a_validating_topic_refuses_all_foreign_schemas_alike(apus, tmp_path):
    schemas = [avro(SECRET), {"schema": '"int"'}, json_schema({"title": SECRET}), protobuf(f'syntax = "proto3"; message {SECRET} {{}}')]
    with registry_node(apus, tmp_path / "node") as node, Wire(node.port) as wire:
        ids = [node.registry.await_leader().register(f"foreign{index}", schema) for index, schema in enumerate(schemas)]
        for strategy in "TopicName", "RecordName", "TopicRecordName":
            topic = new_topic(node, replicas=1, config={
                "confluent.value.schema.validation": "true",
                "confluent.value.subject.name.strategy": f"io.confluent.kafka.serializers.subject.{strategy}Strategy"})
            answers = [wire.produce(topic, batch([framed(one, indexes)])) for one in ids for indexes in (b"\0", b"\2\2")]
            assert {answer.error_code for answer in answers} == {KafkaError.INVALID_RECORD}
            assert len({re.sub(r"\d+", "", answer.error_message) for answer in answers}) == 1
            assert_hidden([answer.error_message for answer in answers])


def assert_checks_hide(apus, node, path, intact):
    """Checks the configuration of `node` with each damage of a binary file."""
    told = []
    for data in intact, *damaged_bytes(intact):
        path.write_bytes(data)
        told.append(output(apus, "server", "--check", node.folder / "server.properties"))
        assert_hidden(told[-1], data)
    assert len(set(told)) > 1, f"no damage of the file was noticed: {told[0]}"


@pytest.mark.parametrize("name", ["key.p12", "key.jks", "key.jceks"])
def test_a_damaged_key_store_shows_no_secret(apus, tmp_path, name):
    if name == "key.p12":
        password, intact = SECRET, subprocess.check_output([
            "openssl", "pkcs12", "-export", "-in", make_certificate(tmp_path), "-inkey", tmp_path / "proxy.key",
            "-passout", f"pass:{SECRET}"])
    else:
        # For the stores of keytool, the planted secret is a wrong password of the key.
        password, intact = "secret", base64.b64decode((ROOT / f"Tests/Compatibility/Stores/{name}.base64").read_text())
    lines = [f"ssl.keystore.location={tmp_path / name}", f"ssl.keystore.password={password}", f"ssl.key.password={SECRET}"]
    assert_checks_hide(apus, secured_node(apus, tmp_path, "SSL", lines), tmp_path / name, intact)


def test_a_damaged_keytab_shows_no_secret(apus, tmp_path, monkeypatch):
    """A service reads its keytab without a KDC."""
    def counted(*texts):
        return b"".join(struct.pack(">H", len(text)) + text.encode() for text in texts)

    keytab, realm = tmp_path / "keytab", tmp_path / "krb5.conf"
    realm.write_text(f"[libdefaults]\n default_realm = {kerberos.NAME}\n dns_lookup_kdc = false\n dns_lookup_realm = false\n"
                     " dns_canonicalize_hostname = false\n")
    # MIT's format: a principal of two parts, its type, the key's time, version and type (AES-256), and the key.
    entry = b"\0\2" + counted(kerberos.NAME, "kafka", "localhost") + struct.pack(">IIBH", 1, 0, 1, 18) + counted(SECRET.ljust(32))
    login = jaas(kerberos.MODULE, useKeyTab="true", keyTab=keytab, principal=f"kafka/localhost@{kerberos.NAME}", serviceName="kafka")
    node = secured_node(apus, tmp_path, "SASL_PLAINTEXT", [
        "sasl.enabled.mechanisms=GSSAPI", f"listener.name.sasl_plaintext.gssapi.sasl.jaas.config={login}"])
    monkeypatch.setenv("KRB5_CONFIG", str(realm))
    # Only a start reads the keytab.
    for data in damaged_bytes(struct.pack(">HI", 0x0502, len(entry)) + entry):
        keytab.write_bytes(data)
        node.start()
        try:
            wait_until(lambda: node.process.poll() is not None or is_listening(node.port + 2), 10, "the node ends or listens")
        finally:
            node.kill()
    told = (node.folder / "server.log").read_text()
    assert "cannot use the keytab" in told
    assert_hidden(told)


@pytest.mark.parametrize("variable", ["AWS_SHARED_CREDENTIALS_FILE", "AWS_CONFIG_FILE"])
def test_a_damaged_profile_of_aws_shows_no_secret(apus, tmp_path, variable):
    lines = ["[default]", "aws_access_key_id=a", f"aws_secret_access_key={SECRET}", "region=eu-west-1", f"aws_session_token={SECRET}"]
    path = tmp_path / "profiles"
    with Gate() as mock:
        mock.rule = lambda request: s3_error(403, "AccessDenied")
        for text in damaged(lines):
            path.write_text(text)
            assert_hidden(output(apus, "cloud", "status", "--store", "s3://bucket/apus", endpoint=mock.url, **{variable: str(path)}), text)
        assert mock.seen, "the profile was never used"
