"""Kerberos (GSSAPI) between nodes, for clients, and for the commands of Apus."""

import os
import pathlib
import shutil
import struct
import subprocess
import tempfile

import pytest

import kerberos
from cluster import free_port, kafka_tool, paused, wait_until
from raw_connections import Raw
from secured import SecuredCluster, logins
from tools import GSSAPI, KDC, needs, needs_kafka

pytestmark = needs(KDC)

SERVICE = "kafka/127.0.0.1"
METADATA = struct.pack(">hhih", 3, 0, 8, -1) + struct.pack(">i", 0)
SESSION = 4


@pytest.fixture(scope="module")
def realm(request):
    folder = pathlib.Path(tempfile.mkdtemp(prefix="apus-realm-"))
    realm = kerberos.Realm(folder / "realm")
    # Java clients look up the name of an address.
    realm.keytab(SERVICE, "kafka/localhost")
    realm.keytab("alice")
    realm.keytab("bob")
    realm.keytab("carol")
    before = dict(os.environ)
    os.environ.update(realm.environment | {"KRB5_CLIENT_KTNAME": f"{realm.folder}/alice.keytab"})
    yield realm
    os.environ.clear()
    os.environ.update(before)
    realm.stop()
    if request.session.testsfailed == 0:
        shutil.rmtree(folder)


@pytest.fixture(scope="module")
def kerberized(apus, realm, request):
    """All nodes authenticate to each other with Kerberos. Alice is a super user with another name, bob is not."""
    folder = pathlib.Path(tempfile.mkdtemp(prefix="apus-kerberos-"))
    cluster = SecuredCluster(apus, folder, free_port(), nodes="GSSAPI", entry=realm.entry(SERVICE), extra=[
        "listener.name.sasl_plaintext.sasl.enabled.mechanisms=PLAIN,GSSAPI",
        f"listener.name.sasl_plaintext.gssapi.sasl.jaas.config={realm.entry('*', owner=SERVICE)}",
        "listener.name.sasl_plaintext.sasl.kerberos.principal.to.local.rules=RULE:[1:$1@$0](alice@.*)s/@.*//U,DEFAULT",
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "apus.account.carol.deny.addresses=127.0.0.0/8",
        "super.users=User:admin;User:kafka;User:ALICE", f"connections.max.reauth.ms={SESSION * 1000}"])
    cluster.start()
    yield cluster
    cluster.stop()
    if request.session.testsfailed == 0:
        shutil.rmtree(folder)


def client_file(cluster, name, entry):
    path = cluster.folder / f"{name}.properties"
    path.write_text(f"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=GSSAPI\nsasl.jaas.config={entry}\n")
    return str(path)


def topics(cluster, apus, file, *command, timeout=20):
    return subprocess.run([apus, "topics", *command, "--bootstrap-server", cluster.plain, "--command-config", file,
                           "--timeout", str(timeout)], capture_output=True, text=True, timeout=120)


def test_commands_log_in_with_a_keytab_or_a_ticket(kerberized, realm, apus):
    alice = client_file(kerberized, "alice", realm.entry("alice"))
    made = topics(kerberized, apus, alice, "create", "--topic", "kerberized")
    assert made.returncode == 0, made.stderr
    refused = topics(kerberized, apus, client_file(kerberized, "bob", realm.entry("bob")), "create", "--topic", "of-bob")
    assert refused.returncode != 0 and "AUTHORIZATION" in refused.stderr.upper(), refused.stderr
    subprocess.run(["kinit", "-k", "-t", f"{realm.folder}/alice.keytab", "alice"], check=True)
    ticket = client_file(kerberized, "ticket", f'{kerberos.MODULE} required useTicketCache=true serviceName="kafka";')
    listed = topics(kerberized, apus, ticket, "list")
    assert "kerberized" in listed.stdout, listed.stderr


def test_the_addresses_of_an_account_apply_to_kerberos(kerberized, realm, apus):
    out = topics(kerberized, apus, client_file(kerberized, "carol", realm.entry("carol")), "list", timeout=2)
    assert out.returncode != 0 and "must not connect from this address" in out.stderr, out.stderr


def test_a_client_without_a_valid_ticket_is_told_why(kerberized, realm, apus):
    unknown = realm.entry("alice").replace('principal="alice@', 'principal="eve@')
    out = topics(kerberized, apus, client_file(kerberized, "eve", unknown), "list", timeout=2)
    assert out.returncode != 0 and "Kerberos" in out.stderr, out.stderr


@needs_kafka
def test_kafkas_tools_log_in(kerberized, realm, monkeypatch):
    monkeypatch.setenv("KAFKA_OPTS", f"-Djava.security.krb5.conf={realm.folder}/krb5.conf")
    file = client_file(kerberized, "java", realm.entry("alice"))
    out = kafka_tool("topics", "--bootstrap-server", kerberized.plain, "--command-config", file, "--create", "--topic", "of-java")
    assert "Created topic of-java." in out


# MARK: Frames


def log_in(raw):
    """Sends the tokens of alice as plain frames, as clients do after the older handshake."""
    GSSAPI.require()
    import gssapi
    name = gssapi.Name("kafka@127.0.0.1", gssapi.NameType.hostbased_service)
    context = gssapi.SecurityContext(name=name, usage="initiate", mech=gssapi.MechType.kerberos)
    raw.send(context.step())
    raw.send(context.step(raw.receive()) or b"")
    assert context.unwrap(raw.receive()).message == b"\1\0\0\0"
    raw.send(context.wrap(b"\1\0\0\0alice", False).message)


def test_tokens_may_be_frames_with_and_without_a_handshake(kerberized):
    """Without a handshake, as clients of Kafka 0.9."""
    for version in (0, None):
        raw = Raw(kerberized.port)
        if version is not None:
            assert raw.handshake("GSSAPI", version)[0] == (7, 0)
        log_in(raw)
        # The last token has no response.
        raw.send(METADATA)
        assert raw.receive()[:4] == struct.pack(">i", 8)


def test_invalid_tokens_close_their_connection_only(kerberized):
    kerberos_oid = bytes.fromhex("06092a864886f712010202")
    for token in (b"", b"\x60", b"\x60\x0d" + kerberos_oid + b"\x82\0", b"\x60\x0d" + kerberos_oid + b"\2\0",
                  b"\x60\x0d" + kerberos_oid + b"\3\0", b"\x60\x0d" + kerberos_oid + b"\1\0", b"\x60" * 500_000):
        raw = Raw(kerberized.port)
        raw.handshake("GSSAPI", 0)
        raw.send(token)
        assert raw.receive() is None, token[:20]
    raw = Raw(kerberized.port)
    log_in(raw)


# MARK: Nodes


def test_nodes_renew_their_logins(kerberized):
    for listener in ("INTERNAL", "CONTROLLER"):
        wait_until(lambda: sum(logins(kerberized, node, listener, "renewal", "success") for node in range(3)) >= 3,
                   3 * SESSION, f"nodes renew their logins on {listener}")
        assert sum(logins(kerberized, node, listener, "renewal", "failure") for node in range(3)) == 0


def test_a_kdc_that_does_not_respond_delays_only_new_logins_of_nodes(kerberized, realm):
    kerberized.kill(2)
    with paused(realm.process):
        log = open(kerberized.folder / "2" / "server.log", "ab")
        kerberized.processes[2] = subprocess.Popen(
            [kerberized.program, "server", kerberized.folder / "2" / "server.properties"], stdout=log, stderr=log)
        # Clients of the other nodes have tickets, which the nodes verify without the KDC.
        for _ in range(20):
            raw = Raw(kerberized.port)
            log_in(raw)
            raw.send(METADATA)
            assert raw.receive() is not None
    wait_until(lambda: kerberized.known_brokers() == {0, 1, 2}, 60, "the node joins when the KDC responds")
