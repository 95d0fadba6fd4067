"""What a node finds around it: key stores of other tools, Kerberos without /var/tmp, IPv6, and hostile names."""

import json
import os
import pathlib
import re
import socket
import ssl
import subprocess

import kerberos
import pytest
from certificates import merged
from cluster import KAFKA, ROOT, free_port, wait_until
from command_line import command
from kafka.protocol.consumer import OffsetCommitRequest
from raw_connections import Raw
from secured import AUTHORIZER
from single_node import SingleNode, secured_node, serving
from tools import GSSAPI, KDC, needs, needs_kafka
from wire import Wire


def output(node, *words):
    out = command(node, *words)
    assert out.returncode == 0, out.stderr
    return out.stdout.decode()


@pytest.mark.long
@needs_kafka
def test_the_table_of_principal_rules_has_the_values_of_kafka():
    table = ROOT / "Tests/Base/ConfigurationTests/Fixtures/principal-rules-kafka-4.3.1.tsv"
    program = ROOT / "Tests/Compatibility/programs/PrincipalRules.java"
    out = subprocess.run(["java", "-cp", f"{KAFKA.parents[1]}/libs/*", program, table], capture_output=True, check=True)
    assert out.stdout == table.read_bytes()


# MARK: PKCS12


@pytest.fixture(scope="module")
def stores(tmp_path_factory):
    """An RSA and an EC key, each with its own intermediate authority, and stores of them."""
    folder = tmp_path_factory.mktemp("stores")

    def openssl(words):
        return subprocess.run(["openssl", *words.split()], check=True, capture_output=True, cwd=folder).stdout

    def export(name, words):
        return openssl(f"pkcs12 -export -in {name}.crt -inkey {name}.key -certfile {name}-ca.crt {words}")

    curve = "ec -pkeyopt ec_paramgen_curve:P-256"
    for name, key, issuer in [("root", curve, None), ("rsa-ca", curve, "root"), ("ec-ca", curve, "root"),
                              ("rsa", "rsa:2048", "rsa-ca"), ("ec", curve, "ec-ca")]:
        openssl(f"req -x509 -newkey {key} -nodes -keyout {name}.key -out {name}.crt -subj /CN={name} -addext "
                "subjectAltName=IP:127.0.0.1" + (f" -CA {issuer}.crt -CAkey {issuer}.key" if issuer else ""))
    for name, store in {
        "both": merged(export("ec", "-passout pass:store"), export("rsa", "-passout pass:store")),
        "separate": merged(export("rsa", "-nokeys -passout pass:store"),
                           openssl("pkcs12 -export -nocerts -inkey rsa.key -passout pass:key")),
        "old": export("rsa", "-legacy -passout pass:store"),
        "trust": openssl("pkcs12 -export -nokeys -in root.crt -nomac -certpbe NONE -passout pass:"),
    }.items():
        (folder / f"{name}.p12").write_bytes(store)
    return folder


def store_settings(stores, name, *more):
    return [f"ssl.keystore.location={stores}/{name}.p12", "ssl.keystore.password=store",
            f"ssl.truststore.location={stores}/trust.p12", "ssl.truststore.password=unused", *more]


def test_each_client_gets_the_key_that_it_supports_with_its_chain(apus, tmp_path, stores):
    with serving(secured_node(apus, tmp_path, "SSL", store_settings(stores, "both"))) as node:
        for ciphers, name in [("aRSA", "rsa"), ("aECDSA", "ec")]:
            context = ssl.create_default_context(cafile=stores / "root.crt")
            context.maximum_version = ssl.TLSVersion.TLSv1_2
            context.set_ciphers(ciphers)
            plain = socket.create_connection(("127.0.0.1", node.port + 2))
            with context.wrap_socket(plain, server_hostname="127.0.0.1") as secured:
                assert secured.getpeercert()["subject"] == ((("commonName", name),),)


@pytest.mark.parametrize("name", ["separate", "old"])
def test_nodes_and_commands_read_a_key_password_and_a_trust_store_without_a_mac(apus, tmp_path, stores, name):
    lines = store_settings(stores, name, "ssl.key.password=key")
    (tmp_path / "client.properties").write_text("\n".join(["security.protocol=SSL", *lines]))
    with serving(secured_node(apus, tmp_path, "SSL", [*lines, "ssl.client.auth=required"])) as node:
        out = command(node, "topics", "list", "--command-config", tmp_path / "client.properties", offset=2)
        assert out.returncode == 0, out.stderr


@pytest.mark.parametrize("name, line", [
    ("separate", "ssl.key.password"), ("separate", "ssl.keystore.password"), ("old", "ssl.keystore.password")])
def test_a_wrong_password_is_named(apus, tmp_path, stores, name, line):
    secured_node(apus, tmp_path, "SSL", store_settings(stores, name, f"{line}=other"))
    out = subprocess.run([apus, "server", "--check", tmp_path / "server.properties"], capture_output=True, text=True,
                         check=False)
    assert f"{line} is missing or wrong" in out.stdout


# MARK: Kerberos


@pytest.fixture
def realm(tmp_path, monkeypatch):
    realm = kerberos.Realm(tmp_path / "realm")
    for name, value in realm.environment.items():
        monkeypatch.setenv(name, value)
    monkeypatch.setenv("KRB5_CLIENT_KTNAME", str(realm.keytab("alice")))
    yield realm
    realm.stop()


def kerberized(apus, folder, realm, host):
    realm.keytab(f"kafka/{host}")
    entry = realm.entry(f"kafka/{host}")
    line = f"listener.name.sasl_plaintext.gssapi.sasl.jaas.config={entry}"
    node = secured_node(apus, folder, "SASL_PLAINTEXT", [line])
    with open(folder / "server.properties", "a") as file:
        file.write(f"advertised.listeners=PLAINTEXT://127.0.0.1:{node.port},SASL_PLAINTEXT://{host}:{node.port + 2}\n")
    return node


@needs(KDC)
def test_a_ticket_is_accepted_once_without_a_directory_for_the_replay_cache(apus, tmp_path, realm, monkeypatch):
    def answer(token):
        raw = Raw(node.port + 2)
        with raw.socket:
            raw.handshake("GSSAPI", 0)
            raw.send(token)
            return raw.receive()

    GSSAPI.require()
    import gssapi
    monkeypatch.setenv("KRB5RCACHEDIR", str(tmp_path / "missing"))
    with serving(kerberized(apus, tmp_path, realm, "127.0.0.1")) as node:
        name = gssapi.Name("kafka@127.0.0.1", gssapi.NameType.hostbased_service)
        tokens = [gssapi.SecurityContext(name=name, usage="initiate", mech=gssapi.MechType.kerberos).step()
                  for _ in range(2)]
        assert [answer(token) is not None for token in tokens * 2] == [True, True, False, False]
        wait_until(lambda: "Request is a replay" in (tmp_path / "server.log").read_text(), 5, "the reason is logged")


@needs(KDC)
def test_the_ticket_is_for_the_host_name_and_not_for_the_name_of_its_address(apus, tmp_path, realm):
    hosts = pathlib.Path("/etc/hosts").read_text()
    names = " ".join(re.findall(r"^127\.0\.0\.1\s+([^#\n]*)", hosts, re.MULTILINE)).split()
    host = next((name for name in names if not names[0].startswith(name)), None)
    if not host:
        pytest.skip("/etc/hosts has only one name for 127.0.0.1")
    settings = pathlib.Path(os.environ["KRB5_CONFIG"])
    settings.write_text(re.sub("(rdns|dns_canonicalize_hostname) = false", r"\1 = true", settings.read_text()))
    file = tmp_path / "client.properties"
    file.write_text(f"security.protocol=SASL_PLAINTEXT\nsasl.jaas.config={realm.entry('alice')}\n")
    with serving(kerberized(apus, tmp_path, realm, host.lower())) as node:
        out = command(node, "topics", "list", "--command-config", file, "--timeout", "10", host=host, offset=2)
        assert out.returncode == 0, out.stderr


# MARK: Addresses


def is_reachable(host, port):
    try:
        socket.create_connection((host, port)).close()
    except OSError:
        return False
    return True


@pytest.fixture
def ipv6():
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError:
        pytest.skip("this machine has no IPv6")


def wildcard_node(apus, folder, *lines, more=""):
    port = free_port()
    return SingleNode(apus, folder, port, [
        f"listeners=PLAINTEXT://0.0.0.0:{port},CONTROLLER://127.0.0.1:{port + 1}{more.format(port=port)}",
        "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SIX:PLAINTEXT",
        f"advertised.listeners=PLAINTEXT://127.0.0.1:{port}{more.format(port=port)}", *lines])


def test_all_interfaces_include_ipv6_and_ipv4_peers_keep_their_address(apus, tmp_path, ipv6):
    with serving(wildcard_node(apus, tmp_path, "max.connections.per.ip.overrides=127.0.0.7:0",
                               "apus.connections.deny.addresses=127.0.0.8")) as node:
        assert is_reachable("::1", node.port)
        for source in ("127.0.0.7", "127.0.0.8"):
            with socket.create_connection(("127.0.0.1", node.port), 20, (source, 0)) as refused:
                assert refused.recv(1) == b""
        output(node, "topics", "create", "--topic", "audited")
        wait_until(lambda: "address=127.0.0.1 api=CreateTopics" in (tmp_path / "server.log").read_text(), 5, "a line")


def test_javas_option_keeps_a_listener_on_ipv4(apus, tmp_path, ipv6, monkeypatch):
    monkeypatch.setenv("KAFKA_OPTS", "-Djava.net.preferIPv4Stack=true")
    with serving(wildcard_node(apus, tmp_path)) as node:
        assert not is_reachable("::1", node.port)


def test_a_listener_for_ipv6_may_share_the_port(apus, tmp_path, ipv6):
    with serving(wildcard_node(apus, tmp_path, more=",SIX://[::1]:{port}")) as node:
        assert is_reachable("::1", node.port)


# MARK: Names

HOSTILE = "a\x1b[2J\r\nforged\x9b\u202e"
ESCAPED = r"a\u001b[2J\r\nforged\u009b\u202e"


@pytest.fixture(scope="module")
def named(apus, tmp_path_factory):
    with serving(SingleNode(apus, tmp_path_factory.mktemp("named"), free_port(), [
            AUTHORIZER, "super.users=User:ANONYMOUS", "offsets.topic.replication.factor=1",
            "offsets.topic.num.partitions=1"])) as node:
        yield node


def test_names_do_not_control_the_terminal(named):
    def is_committed():
        command(named, "groups", "describe", "--group", HOSTILE)
        kind = OffsetCommitRequest.OffsetCommitRequestTopic
        topic = kind(name="read", partitions=[kind.OffsetCommitRequestPartition(partition_index=0, committed_offset=0)])
        with Wire(named.port) as wire:
            answer = wire.ask(OffsetCommitRequest, 8, group_id=HOSTILE, topics=[topic])
        return answer.topics[0].partitions[0].error_code == 0

    output(named, "topics", "create", "--topic", "read")
    wait_until(is_committed, 10, "the group has an offset")
    output(named, "quotas", "set", "--user", HOSTILE, "producer_byte_rate=1000")
    texts = [output(named, "acls", "add", "--allow-principal", f"User:{HOSTILE}", "--operation", "read",
                    "--group", "g")]
    for words in (["acls", "list"], ["quotas", "list"], ["groups", "list"], ["groups", "describe", "--group", HOSTILE],
                  ["acls", "explain", f"User:{HOSTILE}", "read", "group:g"]):
        texts.append(wait_until(lambda words=words: "forged" in (text := output(named, *words)) and text, 5, words))
        texts.append(output(named, *words, "--json"))
        assert json.dumps(HOSTILE)[1:-1] in json.dumps(json.loads(texts[-1]))
    texts.append(command(named, "groups", "describe", "--group", f"{HOSTILE}2").stderr.decode())
    texts.append((named.folder / "server.log").read_bytes().decode())
    for text in texts:
        assert ESCAPED in text and not set(text) & set("\x1b\r\x9b\u202e"), text


@pytest.mark.parametrize("filler", ["x", "\x01"])
def test_the_audit_line_of_an_acl_has_its_resource_behind_a_long_principal(named, filler):
    resource = f"kept{ord(filler)}"
    for verb, api in (["add"], "CreateAcls"), (["remove"], "DeleteAcls"):
        output(named, "acls", *verb, "--allow-principal", f"User:{filler * 5000}end", "--operation", "read",
               "--topic", resource)
        line = f'api={api} resources="acl:ALLOW READ to User:.*end from \\* on TOPIC:LITERAL:{resource}" outcome='
        wait_until(lambda line=line: re.search(line, (named.folder / "server.log").read_text()), 2, f"{api} is logged")
