"""Certificates: principal mapping rules, reloading, and all types of key stores."""

import pathlib
import shutil
import signal
import socket
import ssl
import subprocess
import tempfile
import urllib.request

import pytest
from confluent_kafka import Producer
from confluent_kafka.admin import (
    AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic, ResourceType)

from certificates import certificate, settings
from cluster import Cluster, create_topic, free_port, log, wait_until
from wire import ApiVersionsRequest, Wire


@pytest.fixture(scope="module")
def cluster(apus, request):
    folder = pathlib.Path(tempfile.mkdtemp(prefix="apus-certificates-"))
    cluster = Cluster(apus, folder, free_port(), extra=[
        "ssl.client.auth=requested", "ssl.truststore.type=PEM", f"ssl.truststore.location={folder}/ca.pem",
        "ssl.principal.mapping.rules=RULE:^CN=(.*?),OU=Users.*$/$1/L"])
    for name, unit in (("Alice", "Users"), ("Mallory", "Strangers")):
        certificate(folder, name, f"/O=Test/OU={unit}/CN={name}")
    cluster.start()
    yield cluster
    cluster.stop()
    if request.session.testsfailed == 0:
        shutil.rmtree(folder)


def is_shown_again(cluster, node, *other_serials):
    """Whether a node that was restarted listens, and uses none of these certificates."""
    try:
        return shown_certificate(cluster, node, "serialNumber") not in other_serials
    except ConnectionRefusedError:
        return False


def shown_certificate(cluster, node=0, field="subject"):
    """The subject, or another field, of the certificate that a node currently uses."""
    context = ssl.create_default_context(cafile=cluster.authority)
    context.check_hostname = False
    with socket.create_connection(("127.0.0.1", cluster.port + 50 + node), 5) as plain:
        with context.wrap_socket(plain) as secured:
            certificate = secured.getpeercert()
            return certificate["subject"][0][0][1] if field == "subject" else certificate[field]


def test_a_peer_that_no_rule_names_is_refused(cluster):
    assert len(AdminClient(settings(cluster, "Alice")).list_topics(timeout=10).brokers) == 3
    assert len(AdminClient(settings(cluster)).list_topics(timeout=10).brokers) == 3
    with pytest.raises(Exception):
        AdminClient(settings(cluster, "Mallory")).list_topics(timeout=3)


def test_new_certificates_are_read_on_a_hang_up_and_bad_ones_are_not_taken(cluster):
    admin = AdminClient(settings(cluster))
    create_topic(admin, NewTopic("renewed", 3, 3))
    failures = []
    producer = Producer(settings(cluster) | {"acks": "all"})

    def produce():
        for partition in range(3):
            producer.produce("renewed", b"record", partition=partition,
                             on_delivery=lambda error, _: error and failures.append(str(error)))
        assert producer.flush(20) == 0

    produce()
    assert shown_certificate(cluster) == "localhost"
    certificate(cluster.folder, "renewed", "/CN=renewed")
    shutil.copy(cluster.folder / "renewed.pem", cluster.folder / "node.pem")
    for process in cluster.processes.values():
        process.send_signal(signal.SIGHUP)
    wait_until(lambda: shown_certificate(cluster) == "renewed", 10, "the new certificate is shown")
    produce()

    (cluster.folder / "node.pem").write_text("nothing of use\n")
    cluster.processes[0].send_signal(signal.SIGHUP)
    wait_until(lambda: "the current ones remain in use" in log(cluster), 10, "the log says that the new ones cannot be used")
    assert shown_certificate(cluster) == "renewed"
    produce()
    shutil.copy(cluster.folder / "renewed.pem", cluster.folder / "node.pem")
    assert not failures and cluster.processes[0].poll() is None


def test_a_rule_that_cannot_be_read_stops_the_start(cluster, apus):
    properties = cluster.folder / "0" / "server.properties"
    out = subprocess.run([apus, "server", str(properties), "--override", "ssl.principal.mapping.rules=RULE:^CN=(/$1/"],
                         capture_output=True, text=True, timeout=10)
    assert out.returncode == 1
    assert "ssl.principal.mapping.rules" in out.stderr and "RULE:^CN=(/$1/" in out.stderr


def alter_node(cluster, node, **configs):
    admin = AdminClient({"bootstrap.servers": cluster.plain})
    resource = ConfigResource(ResourceType.BROKER, str(node), incremental_configs=[
        ConfigEntry(f"listener.name.ssl.ssl.{name.replace('_', '.')}", value,
                    incremental_operation=AlterConfigOpType.SET) for name, value in configs.items()])
    for future in admin.incremental_alter_configs([resource]).values():
        future.result(20)


def test_a_dynamic_config_makes_a_node_read_its_certificate_anew(cluster):
    def serial():
        return shown_certificate(cluster, 1, "serialNumber")

    before = serial()
    subject = shown_certificate(cluster, 1)
    certificate(cluster.folder, "second", f"/CN={subject}")
    store = str(cluster.folder / "second.pem")
    alter_node(cluster, 1, keystore_location=store)
    wait_until(lambda: serial() != before, 10, "the new store's certificate is shown")
    # Setting the same value again also reloads the file.
    between = serial()
    certificate(cluster.folder, "second", f"/CN={subject}")
    assert serial() == between
    alter_node(cluster, 1, keystore_location=store)
    wait_until(lambda: serial() != between, 10, "the new certificate is shown")
    # A certificate with another subject is rejected, as in Kafka.
    last = serial()
    certificate(cluster.folder, "second", "/CN=another")
    with pytest.raises(Exception, match="has another subject"):
        alter_node(cluster, 1, keystore_location=store)
    wait_until(lambda: "has another subject" in log(cluster, 1), 10, "the log says why the changed file is not used")
    assert serial() == last
    # Dynamic settings are kept after a restart.
    certificate(cluster.folder, "second", f"/CN={subject}")
    assert cluster.leave(1) == 0
    cluster.start(1)
    wait_until(lambda: is_shown_again(cluster, 1, before, last), 10, "it is shown again")


@pytest.fixture(scope="module")
def stores(apus, request):
    """Node 0 has a PKCS12 store with the default type, node 1 PEM text in its properties, node 2 a PEM file."""
    folder = pathlib.Path(tempfile.mkdtemp(prefix="apus-stores-"))
    port = free_port()

    def extra(node):
        if node == 0:
            subprocess.run(["openssl", "pkcs12", "-export", "-in", "node.crt", "-inkey", "node.key", "-out", "node.p12",
                            "-passout", "pass:store-s3cret"], check=True, capture_output=True, cwd=folder)
            return ["ssl.keystore.type=JKS", f"ssl.keystore.location={folder}/node.p12",
                    "ssl.cipher.suites=TLS_AES_256_GCM_SHA384", "ssl.keystore.password=store-s3cret ",
                    f"apus.http.listener=127.0.0.1:{port + 250}"]
        if node == 1:
            def inline(name):
                # A backslash at the end of a line joins it with the next one, so the PEM text has no line breaks.
                return (folder / name).read_text().strip().replace("\n", " \\\n  ")
            return ["ssl.keystore.location=", f"ssl.keystore.key={inline('node.key')}",
                    f"ssl.keystore.certificate.chain={inline('node.crt')}",
                    "ssl.cipher.suites=SSL_ECDHE_RSA_WITH_AES_128_GCM_SHA256,TLS_AES_128_GCM_SHA256",
                    "ssl.enabled.protocols=TLSv1.2,TLSv1.1"]
        return []

    cluster = Cluster(apus, folder, port, extra=extra)
    cluster.start()
    yield cluster
    cluster.stop()
    if request.session.testsfailed == 0:
        shutil.rmtree(folder)


def test_every_kind_of_store_serves(stores):
    assert [shown_certificate(stores, node) for node in range(3)] == ["localhost"] * 3
    assert len(AdminClient(settings(stores)).list_topics(timeout=10).brokers) == 3


def handshake(cluster, node, context, session=None):
    """Connects with a server name (SNI). Returns the version, the cipher, the session, and whether it was resumed."""
    with Wire(cluster.port + 50 + node) as wire:
        wire.socket = secured = context.wrap_socket(wire.socket, server_hostname="localhost", session=session)
        # With TLS 1.3 the ticket arrives after the handshake.
        assert wire.ask(ApiVersionsRequest, 0).error_code == 0
        return secured.version(), secured.cipher()[0], secured.session, secured.session_reused


def test_only_the_configured_protocols_and_ciphers_are_negotiated(stores):
    usual, newest, other = (ssl.create_default_context(cafile=stores.authority) for _ in range(3))
    assert handshake(stores, 1, usual)[:2] == ("TLSv1.2", "ECDHE-RSA-AES128-GCM-SHA256")
    newest.minimum_version = ssl.TLSVersion.TLSv1_3
    other.maximum_version = ssl.TLSVersion.TLSv1_2
    other.set_ciphers("ECDHE-RSA-AES256-GCM-SHA384")
    for context in (newest, other):
        handshake(stores, 2, context)
        with pytest.raises((ssl.SSLError, ConnectionResetError)):
            handshake(stores, 1, context)
    # Node 0 has no suite for TLS 1.2.
    assert handshake(stores, 0, usual)[0] == "TLSv1.3"
    with pytest.raises((ssl.SSLError, ConnectionResetError)):
        handshake(stores, 0, other)


@pytest.mark.parametrize("version", [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3], ids=lambda version: version.name)
def test_sessions_are_resumed(cluster, version):
    context = ssl.create_default_context(cafile=cluster.authority)
    context.load_cert_chain(cluster.folder / "Alice.pem")
    context.minimum_version = context.maximum_version = version
    # A reload of the certificate invalidates sessions, and other tests of this cluster cause reloads.
    wait_until(lambda: handshake(cluster, 2, context, handshake(cluster, 2, context)[2])[3], 2, "a session is resumed")


@pytest.mark.parametrize("host, name", [("localhost", "localhost"), ("127.0.0.1", None)])
def test_outgoing_connections_send_host_names_but_no_addresses(stores, apus, host, name):
    names = []
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(stores.folder / "node.pem")
    context.sni_callback = lambda connection, sent, context: names.append(sent)
    with socket.create_server(("127.0.0.1", 0)) as server:
        server.settimeout(30)
        with subprocess.Popen([apus, "topics", "list", "--bootstrap-server", f"{host}:{server.getsockname()[1]}",
                               "--tls-ca", stores.authority]) as client:
            try:
                context.wrap_socket(server.accept()[0], server_side=True).close()
            finally:
                client.kill()
    assert names == [name]


def test_a_changed_file_is_read_without_a_signal(stores):
    before = shown_certificate(stores, 2, "serialNumber")
    certificate(stores.folder, "next", "/CN=localhost")
    (stores.folder / "next.pem").replace(stores.folder / "node.pem")
    wait_until(lambda: shown_certificate(stores, 2, "serialNumber") != before, 10, "the new certificate is shown", pause=0.2)
    assert ["reloaded keys" in log(stores, node) for node in range(2)] == [False, False]


def test_an_expired_certificate_does_not_replace_a_valid_one(stores):
    before, store = shown_certificate(stores, 2, "serialNumber"), stores.folder / "node.pem"
    valid, start = store.read_text(), len(log(stores, 2))
    store.write_text(certificate(stores.folder, "expired", "/CN=localhost", days=0))
    try:
        wait_until(lambda: shown_certificate(stores, 2, "serialNumber") != before or "has expired, and" in log(stores, 2)[start:],
                   10, "the file is read", pause=0.2)
        assert shown_certificate(stores, 2, "serialNumber") == before
    finally:
        store.write_text(valid)


def test_a_certificate_that_expires_soon_is_told(stores):
    assert "a certificate expires soon" in log(stores)
    with urllib.request.urlopen(f"http://127.0.0.1:{stores.port + 250}/metrics", timeout=10) as answer:
        line = next(line for line in answer.read().decode().splitlines()
                    if line.startswith('apus_certificate_expiry_seconds{listener="SSL"}'))
    end = ssl.cert_time_to_seconds(shown_certificate(stores, 0, "notAfter"))
    assert float(line.split()[-1]) == end
