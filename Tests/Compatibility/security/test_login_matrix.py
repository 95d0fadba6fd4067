"""Every client library logs in in every way that it knows, over every protocol, and writes and reads a record."""

import asyncio
import base64
import functools
import json
import os
import pathlib
import shutil
import subprocess
import tempfile
import time

import pytest
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer
from aiokafka import TopicPartition as AsyncPartition
from aiokafka.abc import AbstractTokenProvider as AsyncTokenProvider
from aiokafka.helpers import create_ssl_context
from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from kafka import KafkaConsumer, KafkaProducer
from kafka import TopicPartition as PythonPartition
from kafka.net.sasl.oauth import AbstractTokenProvider

import kerberos
from client_releases import GENERATIONS, JavaClient
from cluster import create_topic, free_port, java, kafka_home, wait_until
from secured import PLAIN, SCRAM, SECRETS, SecuredCluster, jaas
from tools import GSSAPI, KDC, needs_java_clients

TOPIC = "matrix"
OAUTH = "org.apache.kafka.common.security.oauthbearer"
SCRAMS = ["SCRAM-SHA-256", "SCRAM-SHA-512"]
WAYS = [("SSL", "certificate")] + [
    (protocol, mechanism) for protocol in ("SASL_PLAINTEXT", "SASL_SSL")
    for mechanism in ("PLAIN", *SCRAMS, "GSSAPI", "OAUTHBEARER")]


class MatrixCluster(SecuredCluster):
    """All mechanisms on SASL_PLAINTEXT and SASL_SSL, and SSL with client certificates on port + 150 + i."""

    def __init__(self, program, folder, port, realm):
        def extra(node):
            clients = (f"SASL_PLAINTEXT://localhost:{port + node},SASL_SSL://localhost:{port + 50 + node},"
                       f"SSL://localhost:{port + 150 + node}")
            internal = f"INTERNAL://127.0.0.1:{port + 200 + node}"
            lines = [
                f"listeners={clients},{internal},CONTROLLER://127.0.0.1:{port + 100 + node}".replace("localhost", "127.0.0.1"),
                f"advertised.listeners={clients},{internal}",
                "listener.security.protocol.map=SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL,SSL:SSL,"
                "INTERNAL:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
                "listener.name.ssl.ssl.client.auth=required", "ssl.truststore.type=PEM", f"ssl.truststore.location={folder}/ca.pem",
                "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER" + (",GSSAPI" if realm else "")]
            for listener in ("sasl_plaintext", "sasl_ssl"):
                lines.append(f"listener.name.{listener}.oauthbearer.sasl.server.callback.handler.class="
                             f"{OAUTH}.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler")
                if realm:
                    lines.append(f"listener.name.{listener}.gssapi.sasl.jaas.config={realm.entry('kafka/localhost')}")
            return lines

        super().__init__(program, folder, port, extra=extra, scram=[
            f"{mechanism}=[name=alice,password={SECRETS['alice']}]" for mechanism in SCRAMS])

    def servers(self, protocol):
        first = self.port + {"SASL_PLAINTEXT": 0, "SASL_SSL": 50, "SSL": 150}[protocol]
        return ",".join(f"localhost:{first + node}" for node in range(3))


@pytest.fixture(scope="module")
def matrix(apus, request):
    folder = pathlib.Path(tempfile.mkdtemp(prefix="apus-matrix-"))
    realm = None if kerberos.MISSING else kerberos.Realm(folder.with_name(folder.name + "-realm"))
    before = dict(os.environ)
    if realm:
        realm.keytab("kafka/localhost")
        # Clients of this process and its children get tickets from the keytab.
        os.environ.update(realm.environment | {"KRB5_CLIENT_KTNAME": str(realm.keytab("alice"))})
    cluster = MatrixCluster(apus, folder, free_port(), realm)
    cluster.realm = realm
    subprocess.run(["openssl", "pkcs12", "-export", "-in", "node.crt", "-inkey", "node.key", "-out", "node.p12", "-passout",
                    "pass:stored"], check=True, capture_output=True, cwd=folder)
    cluster.start()
    create_topic(AdminClient(cluster.settings("admin")), NewTopic(TOPIC, 1, 3))
    yield cluster
    cluster.stop()
    os.environ.clear()
    os.environ.update(before)
    if realm:
        realm.stop()
    if request.session.testsfailed == 0:
        shutil.rmtree(folder)
        if realm:
            shutil.rmtree(realm.folder)


# MARK: librdkafka


def librdkafka(cluster, protocol, mechanism):
    settings = {"bootstrap.servers": cluster.servers(protocol), "security.protocol": protocol}
    if protocol != "SASL_PLAINTEXT":
        settings["ssl.ca.location"] = cluster.authority
    if mechanism == "certificate":
        return settings | {"ssl.certificate.location": f"{cluster.folder}/node.crt", "ssl.key.location": f"{cluster.folder}/node.key"}
    settings["sasl.mechanism"] = mechanism
    if mechanism == "OAUTHBEARER":
        return settings | {"enable.sasl.oauthbearer.unsecure.jwt": "true", "sasl.oauthbearer.config": "principal=alice"}
    if mechanism == "GSSAPI":
        return settings | {"sasl.kerberos.service.name": "kafka", "sasl.kerberos.principal": f"alice@{kerberos.NAME}",
                           "sasl.kerberos.keytab": f"{cluster.realm.folder}/alice.keytab"}
    return settings | {"sasl.username": "alice", "sasl.password": SECRETS["alice"]}


def kcat(cluster, protocol, mechanism):
    settings = librdkafka(cluster, protocol, mechanism)
    written = cluster.kcat("-P", "-t", TOPIC, "-p", "0", settings=settings, input="from kcat")
    assert written.returncode == 0, written.stderr
    read = cluster.kcat("-C", "-t", TOPIC, "-p", "0", "-o", "-1", "-c", "1", settings=settings)
    return read.stdout.strip() or read.stderr


def confluent_kafka(cluster, protocol, mechanism):
    settings = librdkafka(cluster, protocol, mechanism)
    written = []
    producer = Producer(settings | {"acks": "all"})
    producer.produce(TOPIC, b"from confluent-kafka", partition=0, on_delivery=lambda error, message: written.append((error, message)))
    assert producer.flush(30) == 0
    error, message = written[0]
    assert error is None, error
    consumer = Consumer(settings | {"group.id": "none", "enable.auto.commit": False})
    consumer.assign([TopicPartition(TOPIC, 0, message.offset())])
    read = wait_until(lambda: consumer.poll(0.2), 20, "the record is read")
    consumer.close()
    assert read.error() is None, read.error()
    return read.value().decode()


# MARK: Python


def unsigned_token():
    """A token in the form of RFC 7515 without a signature."""
    def part(value):
        return base64.urlsafe_b64encode(json.dumps(value).encode()).rstrip(b"=").decode()
    return f"{part({'alg': 'none'})}.{part({'sub': 'alice', 'iat': int(time.time()), 'exp': int(time.time()) + 600})}."


class Tokens(AbstractTokenProvider):
    def __init__(self, **_):
        pass

    def token(self):
        return unsigned_token()


class AsyncTokens(AsyncTokenProvider):
    async def token(self):
        return unsigned_token()


def python(cluster, protocol, mechanism, tokens):
    settings = {"bootstrap_servers": cluster.servers(protocol).split(","), "security_protocol": protocol}
    if mechanism != "certificate":
        settings["sasl_mechanism"] = mechanism
    if mechanism == "OAUTHBEARER":
        settings["sasl_oauth_token_provider"] = tokens
    elif mechanism == "GSSAPI":
        settings["sasl_kerberos_service_name"] = "kafka"
    elif mechanism in ("PLAIN", *SCRAMS):
        settings |= {"sasl_plain_username": "alice", "sasl_plain_password": SECRETS["alice"]}
    return settings


def kafka_python(cluster, protocol, mechanism):
    settings = python(cluster, protocol, mechanism, Tokens())
    if protocol != "SASL_PLAINTEXT":
        settings["ssl_cafile"] = cluster.authority
    if mechanism == "certificate":
        settings |= {"ssl_certfile": f"{cluster.folder}/node.crt", "ssl_keyfile": f"{cluster.folder}/node.key"}
    producer = KafkaProducer(**settings, acks="all")
    written = producer.send(TOPIC, b"from kafka-python", partition=0).get(30)
    producer.close()
    consumer = KafkaConsumer(**settings, group_id=None, consumer_timeout_ms=30_000)
    consumer.assign([PythonPartition(TOPIC, 0)])
    consumer.seek(PythonPartition(TOPIC, 0), written.offset)
    value = next(consumer).value.decode()
    consumer.close()
    return value


def aiokafka(cluster, protocol, mechanism):
    async def run():
        settings = python(cluster, protocol, mechanism, AsyncTokens())
        if protocol != "SASL_PLAINTEXT":
            files = {"certfile": f"{cluster.folder}/node.crt", "keyfile": f"{cluster.folder}/node.key"}
            settings["ssl_context"] = create_ssl_context(
                cafile=cluster.authority, **(files if mechanism == "certificate" else {}))
        async with AIOKafkaProducer(**settings, acks="all") as producer:
            written = await producer.send_and_wait(TOPIC, b"from aiokafka", partition=0)
        consumer = AIOKafkaConsumer(**settings)
        await consumer.start()
        consumer.assign([AsyncPartition(TOPIC, 0)])
        consumer.seek(AsyncPartition(TOPIC, 0), written.offset)
        record = await asyncio.wait_for(consumer.getone(), 30)
        await consumer.stop()
        return record.value.decode()
    return asyncio.run(run())


@pytest.mark.parametrize("protocol, mechanism", WAYS, ids=map("-".join, WAYS))
@pytest.mark.parametrize("client", [kcat, confluent_kafka, kafka_python, aiokafka], ids=lambda client: client.__name__)
def test_a_client_logs_in_writes_and_reads(matrix, client, protocol, mechanism):
    if mechanism == "GSSAPI":
        KDC.require()
        if client is confluent_kafka:
            with pytest.raises(KafkaException, match="No provider for SASL mechanism GSSAPI"):
                client(matrix, protocol, mechanism)
            pytest.skip("the package confluent-kafka is built without GSSAPI")
        if client is not kcat:
            GSSAPI.require()
    assert client(matrix, protocol, mechanism) == f"from {client.__name__.replace('_', '-')}"


# MARK: Java


# The releases with the first support of each mechanism.
FIRST = {"PLAIN": (0, 10), "SCRAM-SHA-256": (0, 10, 2), "SCRAM-SHA-512": (0, 10, 2), "OAUTHBEARER": (2, 0)}


@pytest.fixture(scope="module")
def java_clients(tmp_path_factory):
    """The program `Logins.java` with the client library of each release, compiled at its first use."""
    folder = tmp_path_factory.mktemp("logins")
    # The clients read tokens with Jackson, which is not among their own files.
    libraries = sorted((kafka_home() / "libs").glob("jackson-*.jar"))
    return functools.cache(lambda release: JavaClient(
        release, folder, ["Logins", "DatatypeConverter"], libraries))


def java_settings(cluster, protocol, mechanism, release):
    settings = {"bootstrap.servers": cluster.servers(protocol), "security.protocol": protocol}
    if protocol != "SASL_PLAINTEXT":
        settings["ca.pem"] = cluster.authority
    if mechanism == "certificate":
        return settings | {"ssl.keystore.type": "PKCS12", "ssl.keystore.location": f"{cluster.folder}/node.p12",
                           "ssl.keystore.password": "stored", "ssl.key.password": "stored"}
    settings["sasl.mechanism"] = mechanism
    if mechanism == "GSSAPI":
        settings["krb5.conf"] = f"{cluster.realm.folder}/krb5.conf"
        entry = cluster.realm.entry("alice")
        if release < (0, 10, 2):
            # These releases read only files.
            file = cluster.folder / "client.jaas"
            file.write_text(f"KafkaClient {{ {entry} }};")
            return settings | {"jaas.file": file}
    elif mechanism == "OAUTHBEARER":
        entry = jaas(f"{OAUTH}.OAuthBearerLoginModule", unsecuredLoginStringClaim_sub="alice")
    else:
        entry = jaas(PLAIN if mechanism == "PLAIN" else SCRAM, username="alice", password=SECRETS["alice"])
    return settings | {"sasl.jaas.config": entry}


@needs_java_clients
@pytest.mark.parametrize("protocol, mechanism", WAYS, ids=map("-".join, WAYS))
@pytest.mark.parametrize("release", [
    release if release in ("0.9.0.1", "4.4.0") else pytest.param(release, marks=pytest.mark.long) for release in GENERATIONS])
def test_a_java_client_logs_in_writes_and_reads(matrix, java_clients, release, protocol, mechanism):
    version = tuple(map(int, release.split(".")))
    if version < FIRST.get(mechanism, (0,)):
        pytest.skip(f"{release} does not know {mechanism}")
    if mechanism == "GSSAPI":
        KDC.require()
    settings = java_settings(matrix, protocol, mechanism, version)
    client = java_clients(release)
    printed = java(client.classes, "Logins", TOPIC, *(f"{key}={value}" for key, value in settings.items()))
    assert printed.strip() == "from java"
