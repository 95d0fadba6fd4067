"""ACLs: nodes with certificates, clients with minimal permissions, and the tools of Kafka and Apus."""

import pathlib
import shlex
import shutil
import ssl
import subprocess
import tempfile
import uuid

import pytest
from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition
from confluent_kafka.admin import (
    AclBinding, AclBindingFilter, AclOperation, AclPermissionType, AdminClient, NewTopic, ResourcePatternType,
    ResourceType)

from certificates import certificate, settings
from cluster import Cluster, create_topic, free_port, kafka_tool, log, wait_until
from messages import Connection
from records import deliver
from tools import needs_kafka
from wire import MetadataRequest, Wire


@pytest.fixture(scope="module")
def cluster(apus, request):
    folder = pathlib.Path(tempfile.mkdtemp(prefix="apus-acls-"))
    cluster = Cluster(apus, folder, free_port(), extra=[
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users=User:CN=localhost; User:CN=admin", "ssl.client.auth=required",
        "ssl.truststore.type=PEM", f"ssl.truststore.location={folder}/ca.pem",
        "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SSL:SSL,INTERNAL:SSL,CONTROLLER:SSL"])
    for name in ("admin", "alice", "bob"):
        certificate(folder, name, f"/CN={name}")
    cluster.start()
    yield cluster
    cluster.stop()
    if request.session.testsfailed == 0:
        shutil.rmtree(folder)


@pytest.fixture(scope="module")
def admin(cluster):
    admin = AdminClient(settings(cluster, "admin"))
    create_topic(admin, NewTopic("orders", 3, 3))
    return admin


def allowing(user, operation, topic="orders", kind=ResourceType.TOPIC):
    return AclBinding(
        kind, topic, ResourcePatternType.LITERAL, f"User:CN={user}", "*", operation, AclPermissionType.ALLOW)


def write_orders(cluster, user):
    """Produces to each partition of `orders`; returns the errors."""
    producer = Producer(settings(cluster, user) | {"message.timeout.ms": 10000})
    return deliver(producer, "orders", ({"value": b"record", "partition": partition} for partition in range(3)))


def consume(cluster, user):
    """The first record or error of partition 0 of `orders`."""
    consumer = Consumer(settings(cluster, user) | {"group.id": "reports", "enable.auto.commit": False})
    consumer.assign([TopicPartition("orders", 0, 0)])
    message = consumer.poll(10)
    consumer.close()
    return message and (message.error().code() if message.error() else message.value())


def test_a_client_may_do_what_acls_allow_and_nothing_else(cluster, admin):
    groups = [allowing(user, AclOperation.READ, "reports", ResourceType.GROUP) for user in ("alice", "bob")]
    for result in admin.create_acls(groups).values():
        result.result(10)
    assert "orders" not in AdminClient(settings(cluster, "alice")).list_topics(timeout=10).topics
    assert set(write_orders(cluster, "alice")) == {KafkaError.TOPIC_AUTHORIZATION_FAILED}
    admin.create_acls([allowing("alice", AclOperation.WRITE)])[allowing("alice", AclOperation.WRITE)].result(10)
    wait_until(lambda: write_orders(cluster, "alice") == [None] * 3, 20, "alice may write")
    assert consume(cluster, "alice") == KafkaError.TOPIC_AUTHORIZATION_FAILED
    told = AdminClient(settings(cluster, "bob")).list_topics("orders", timeout=10).topics["orders"]
    assert told.error.code() == KafkaError.TOPIC_AUTHORIZATION_FAILED
    admin.create_acls([allowing("bob", AclOperation.READ)])[allowing("bob", AclOperation.READ)].result(10)
    wait_until(lambda: consume(cluster, "bob") == b"record", 20, "bob may read")
    bob = AdminClient(settings(cluster, "bob"))
    every = AclBindingFilter(ResourceType.ANY, None, ResourcePatternType.ANY, None, None, AclOperation.ANY,
                             AclPermissionType.ANY)
    assert admin.describe_acls(every).result(10)
    # librdkafka returns an empty list for a response that contains only an error.
    assert bob.describe_acls(every).result(10) == []


def test_denials_are_logged_with_who_what_and_why(cluster, admin):
    AdminClient(settings(cluster, "bob")).list_topics("forbidden", timeout=10)
    lines = wait_until(lambda: [line for node in range(3) for line in log(cluster, node).splitlines()
                                if "outcome=denied" in line and "TOPIC:forbidden" in line], 10, "the denial is logged")
    assert any("CN=bob" in line and "address=127.0.0.1" in line and "operation=" in line
               and "api=" in line and "rule=" in line for line in lines), lines[:5]


def await_acls(cluster, admin):
    """Waits until every broker has applied all earlier changes: a broker that knows a newer topic also knows them."""
    name = f"after-{uuid.uuid4().hex[:8]}"
    create_topic(admin, NewTopic(name, 1, 3))
    context = ssl.create_default_context(cafile=cluster.authority)
    context.load_cert_chain(cluster.folder / "admin.pem")
    for node in range(3):
        with Wire(cluster.port + 50 + node) as wire:
            wire.socket = context.wrap_socket(wire.socket, server_hostname="localhost")
            wait_until(lambda: name in [topic.name for topic in wire.ask(MetadataRequest, 9, topics=None).topics], 10,
                       f"broker {node} knows {name}")


def changes(cluster):
    """The principal, API, resources, outcome and rule of each logged change."""
    lines = [line for node in range(3) for line in log(cluster, node).splitlines() if " resources=" in line]
    entries = [dict(word.split("=", 1) for word in shlex.split(line) if "=" in word) for line in lines]
    assert {entry["address"] for entry in entries} == {"127.0.0.1"}
    return [tuple(entry[name] for name in ("principal", "api", "resources", "outcome", "rule")) for entry in entries]


def test_changes_are_logged_with_the_deciding_rule(cluster, admin, apus):
    def run(user, *arguments):
        return subprocess.run([apus, *arguments, "--bootstrap-server", cluster.tls, "--tls-ca", cluster.authority,
                               "--tls-identity", cluster.folder / f"{user}.pem"], check=True, capture_output=True, text=True).stdout

    acl = allowing("alice", AclOperation.ALL, "audited")
    admin.create_acls([acl])[acl].result(10)
    # A node that knows the topic also knows the older ACL.
    create_topic(admin, NewTopic("audited", 2, 3))
    alice = AdminClient(settings(cluster, "alice"))
    wait_until(lambda: "audited" in alice.list_topics(timeout=10).topics, 10, "alice sees the topic")
    consumer = Consumer(settings(cluster, "admin") | {"group.id": "audit"})
    consumer.commit(offsets=[TopicPartition("audited", 0, 0), TopicPartition("orders", 0, 0)], asynchronous=False)
    consumer.close()
    [deletion] = alice.delete_records([TopicPartition("audited", 0, 0)]).values()
    deletion.result(20)
    run("admin", "groups", "delete-offsets", "--group", "audit", "--topic", "audited")
    admin.delete_consumer_groups(["audit"])["audit"].result(20)
    assert admin.delete_consumer_groups(["unknown"])["unknown"].exception(20)
    alice.delete_topics(["audited"])["audited"].result(20)
    rule = run("admin", "acls", "explain", "User:CN=alice", "delete", "topic:audited").strip().removeprefix("allowed: ")
    logged = changes(cluster)
    for change in [
        ("User:CN=admin", "CreateAcls", "acl:ALLOW ALL to User:CN=alice from * on TOPIC:LITERAL:audited", "succeeded", "super user"),
        ("User:CN=admin", "CreateTopics", "topic:audited", "succeeded", "super user"),
        ("User:CN=alice", "DeleteRecords", "topic:audited", "succeeded", rule),
        ("User:CN=admin", "OffsetDelete", "group:audit,topic:audited", "succeeded", "super user"),
        ("User:CN=admin", "DeleteGroups", "group:audit", "succeeded", "super user"),
        ("User:CN=admin", "DeleteGroups", "group:unknown", "GROUP_ID_NOT_FOUND", "super user"),
        ("User:CN=alice", "DeleteTopics", "topic:audited", "succeeded", rule),
    ]:
        assert change in logged, "\n".join(map(str, logged))


def test_a_change_cannot_hide_behind_failures(cluster, admin):
    create_topic(admin, NewTopic("hidden", 1, 3))
    admin.delete_topics([f"decoy-{number:0240}" for number in range(20)] + ["hidden"])["hidden"].result(20)
    logged = [(resources, outcome) for _, api, resources, outcome, _ in changes(cluster)
              if api == "DeleteTopics" and ("topic:hidden" in resources or "topic:decoy" in resources)]
    # The failures take a single line.
    assert [(resources.rsplit(",")[-1], outcome) for resources, outcome in logged] == [
        ("topic:hidden", "succeeded"), ("and 15 more", "UNKNOWN_TOPIC_OR_PARTITION")]


def test_a_subject_is_written_as_in_java(cluster, admin):
    certificate(cluster.folder, "carol", r"/DC=org/street=Main 1/O=a\, b=c#;/OU= x +UID=u/serialNumber=42/CN=carol/emailAddress=c@d")
    # From X500Principal.getName of Java 17.
    name = r"1.2.840.113549.1.9.1=#1603634064,CN=carol,2.5.4.5=#13023432,OU=\ x\ +UID=u,O=a\, b\=c\#\;,STREET=Main 1,DC=org"
    acl = AclBinding(ResourceType.TOPIC, "orders", ResourcePatternType.LITERAL, f"User:{name}", "*", AclOperation.DESCRIBE,
                     AclPermissionType.ALLOW)
    admin.create_acls([acl])[acl].result(10)
    carol = AdminClient(settings(cluster, "carol"))
    wait_until(lambda: "orders" in carol.list_topics(timeout=10).topics, 3, "the ACL applies")


def test_a_forwarded_request_is_judged_by_its_sender(cluster, admin):
    alice = AdminClient(settings(cluster, "alice"))
    with pytest.raises(Exception, match="TOPIC_AUTHORIZATION_FAILED"):
        alice.create_topics([NewTopic("payments", 1, 3)])["payments"].result(10)
    from_here = AclBinding(
        ResourceType.TOPIC, "payments", ResourcePatternType.LITERAL, "User:CN=alice", "127.0.0.1", AclOperation.CREATE,
        AclPermissionType.ALLOW)
    admin.create_acls([from_here])[from_here].result(10)

    def is_created():
        try:
            alice.create_topics([NewTopic("payments", 1, 3)])["payments"].result(10)
            return True
        except Exception:
            return False

    wait_until(is_created, 20, "alice may create the topic from this address")


def ask_as(cluster, user, api, version, **fields):
    context = ssl.create_default_context(cafile=cluster.authority)
    context.load_cert_chain(cluster.folder / f"{user}.pem")
    with Connection(cluster.port + 50) as connection:
        connection.socket = context.wrap_socket(connection.socket, server_hostname="localhost")
        return connection.ask(api, version, **fields)


def add_user(cluster, admin, user, operation, name="kafka-cluster", kind=ResourceType.BROKER):
    """A new user with one right, by default on the cluster."""
    certificate(cluster.folder, user, f"/CN={user}")
    acl = allowing(user, operation, name, kind)
    admin.create_acls([acl])[acl].result(10)
    await_acls(cluster, admin)


def test_a_change_of_log_levels_needs_alter_configs(cluster, admin):
    def change(user):
        resource = {"ResourceType": 8, "ResourceName": "0", "Configs": [{"Name": "quorum", "ConfigOperation": 0, "Value": "INFO"}]}
        return ask_as(cluster, user, "IncrementalAlterConfigs", 1, Resources=[resource])["Responses"][0]["ErrorCode"]

    add_user(cluster, admin, "operator", AclOperation.ALTER_CONFIGS)
    add_user(cluster, admin, "peer", AclOperation.CLUSTER_ACTION)
    assert [change("operator"), change("peer")] == [0, KafkaError.CLUSTER_AUTHORIZATION_FAILED]


def test_the_offsets_of_a_replica_need_cluster_action(cluster, admin):
    def end(user, replica):
        topics = [{"Name": "undecided", "Partitions": [{"Timestamp": -1}]}]
        answer = ask_as(cluster, user, "ListOffsets", 7, ReplicaId=replica, IsolationLevel=1, Topics=topics)
        [partition] = answer["Topics"][0]["Partitions"]
        return partition["ErrorCode"], partition["Offset"]

    create_topic(admin, NewTopic("undecided", 1, replica_assignment=[[0]]))
    add_user(cluster, admin, "viewer", AclOperation.DESCRIBE, "undecided", ResourceType.TOPIC)
    add_user(cluster, admin, "follower", AclOperation.CLUSTER_ACTION)
    producer = Producer(settings(cluster, "admin") | {"transactional.id": "undecided"})
    producer.init_transactions(30)
    producer.begin_transaction()
    producer.produce("undecided", b"open")
    assert producer.flush(30) == 0
    assert [end("viewer", replica) for replica in (-1, -2, 0)] == [(0, 0)] * 3
    assert [end("follower", replica) for replica in (-1, -2, 0)] == [(KafkaError.TOPIC_AUTHORIZATION_FAILED, -1), (0, 1), (0, 1)]
    producer.abort_transaction(30)


@needs_kafka
def test_kafka_s_own_tool_manages_acls(cluster, admin):
    properties = cluster.folder / "admin.properties"
    properties.write_text(
        f"security.protocol=SSL\nssl.truststore.type=PEM\nssl.truststore.location={cluster.authority}\n"
        f"ssl.keystore.type=PEM\nssl.keystore.location={cluster.folder}/admin.pem\n")
    reach = ["--bootstrap-server", cluster.tls, "--command-config", str(properties)]
    rule = ["--deny-principal", "User:eve", "--operation", "Read", "--topic", "orders-", "--resource-pattern-type",
            "prefixed"]
    assert "Adding ACLs" in kafka_tool("acls", *reach, "--add", *rule)
    await_acls(cluster, admin)
    listed = kafka_tool("acls", *reach, "--list", "--topic", "orders-eu", "--resource-pattern-type", "match")
    assert "(principal=User:eve, host=*, operation=READ, permissionType=DENY)" in listed
    kafka_tool("acls", *reach, "--remove", "--force", *rule)
    await_acls(cluster, admin)
    assert "User:eve" not in kafka_tool("acls", *reach, "--list")


def test_our_tool_manages_and_explains_acls(cluster, admin, apus):
    reach = ["--bootstrap-server", cluster.tls, "--tls-ca", cluster.authority, "--tls-identity",
             str(cluster.folder / "admin.pem")]

    def acls(*arguments):
        return subprocess.run([apus, "acls", *arguments, *reach], check=True, capture_output=True, text=True).stdout

    acls("add", "--allow-principal", "User:carol", "--producer", "--topic", "returns")
    await_acls(cluster, admin)
    assert acls("list", "--principal", "User:carol").count("User:carol") == 3
    assert acls("explain", "User:carol", "write", "topic:returns").startswith("allowed: ACL: ALLOW WRITE to User:carol")
    assert acls("explain", "User:carol", "read", "topic:returns") == "denied: no ACL allows it\n"
    assert acls("explain", "User:carol", "read", "topic:elsewhere") == "denied: no ACL for the resource\n"
    configured = ["--server-config", str(cluster.folder / "0" / "server.properties")]
    assert acls("explain", "User:CN=admin", "read", "topic:returns", *configured) == "allowed: super user\n"
    assert acls("remove", "--topic", "returns").count("Removed: ") == 3
    await_acls(cluster, admin)
    assert "User:carol" not in acls("list")


def test_another_authorizer_stops_the_start(cluster, apus):
    properties = cluster.folder / "0" / "server.properties"
    for setting in ("authorizer.class.name=kafka.security.authorizer.AclAuthorizer", "super.users=admin"):
        out = subprocess.run([apus, "server", str(properties), "--override", setting], capture_output=True, text=True,
                             timeout=10)
        assert out.returncode == 1
        assert setting.split("=")[0] in out.stderr
