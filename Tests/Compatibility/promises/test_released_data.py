"""This version opens the data directories of every release whole. released_data.py describes what they contain."""

import pytest
from cluster import Cluster, free_port, wait_until
from confluent_kafka import Producer, TopicPartition
from confluent_kafka.admin import (
    AclBindingFilter,
    AclOperation,
    AclPermissionType,
    AdminClient,
    ConfigResource,
    OffsetSpec,
    ResourcePatternType,
    ResourceType,
)
from kafka.protocol.admin import DescribeClientQuotasRequest, DescribeTransactionsRequest
from released_data import (
    ARCHIVES,
    GROUPS,
    NODES,
    START_OFFSET,
    USERS,
    configs,
    flush,
    offsets,
    read,
    record,
    reopened,
    transactional,
    unpack,
    whole,
)
from wire import Wire

TOPICS = ["__consumer_offsets", "__transaction_state", "compacted", "records", "replicated", "transactions"]


@pytest.fixture(scope="module", params=sorted(ARCHIVES.glob("apus-*.tar.xz")), ids=lambda archive: archive.name)
def released(apus, request, tmp_path_factory):
    port = free_port()
    cluster = Cluster(apus, tmp_path_factory.mktemp("released"), port, extra=configs(port))
    unpack(request.param, cluster)
    with reopened(cluster, TOPICS):
        yield cluster


@pytest.fixture
def admin(released):
    return AdminClient({"bootstrap.servers": released.plain})


def test_topics_keep_their_replicas_and_configs(admin):
    topics = admin.list_topics(timeout=60).topics
    assert sorted(topics) == TOPICS
    assert [topics["records"].partitions[node].replicas for node in NODES] == [[0], [1], [2]]
    assert topics["replicated"].partitions[0].replicas == [2, 0, 1]
    for topic, name, value in [("compacted", "cleanup.policy", "compact"), ("replicated", "min.insync.replicas", "2")]:
        [result] = admin.describe_configs([ConfigResource(ResourceType.TOPIC, topic)]).values()
        assert result.result(60)[name].value == value


def test_records_of_all_codecs_begin_at_the_start_offset_and_are_found_by_time(released, admin):
    assert {node: whole(found) for node, found in read(released, "records").items()} == {
        node: [(offset, *record(node, offset)) for offset in range(START_OFFSET, 50)] for node in NODES}
    wanted = {TopicPartition("records", node): OffsetSpec.for_timestamp(record(node, 27)[2]) for node in NODES}
    assert [result.result(60).offset for result in admin.list_offsets(wanted).values()] == [27, 27, 27]


def test_a_replicated_partition_gets_in_sync_and_continues(released):
    wait_until(lambda: released.is_in_sync("replicated"), 30, "all replicas are in sync")
    producer = Producer({"bootstrap.servers": released.plain, "enable.idempotence": True})
    key, value, timestamp, headers = record(0, 50)
    producer.produce("replicated", value, key, 0, timestamp=timestamp, headers=headers)
    flush(producer)
    assert whole(read(released, "replicated", [0])[0]) == [(offset, *record(0, offset)) for offset in range(51)]


def test_a_compacted_log_keeps_its_offsets_and_its_tombstone(released):
    expected = [(28, b"key 1", b"value 28"), (29, b"key 2", b"value 29"), (30, b"key 0", None),
                (31, b"last", b"x" * 930)]
    found = read(released, "compacted")
    assert [[fields[:3] for fields in whole(found[node])] for node in NODES] == [expected] * 3


@pytest.mark.parametrize("node", NODES)
def test_transactions_keep_their_outcomes_and_the_open_one_can_commit(released, admin, node):
    def values(isolation):
        return [one.value() for one in read(released, "transactions", [node], {"isolation.level": isolation})[node]]

    def described():
        with Wire(released.port + client._coordinator()) as wire:
            answer = wire.ask(DescribeTransactionsRequest, 0, transactional_ids=[client.identifier])
        return [state for state in answer.transaction_states if state.error_code == 0]

    client = transactional(released, node)
    [state] = wait_until(described, 20, "the coordinator has loaded the transaction")
    assert (state.transaction_state, state.producer_epoch, state.transaction_timeout_ms) == ("Ongoing", 2, 900_000)
    assert values("read_committed") == [b"committed"]
    assert offsets(admin, client.identifier) == [("transactions", 0, 1, "")]
    client.id, client.epoch = state.producer_id, state.producer_epoch
    assert client.produce(b"open", partition=node) == 0, "a retry is recognized"
    assert values("read_uncommitted") == [b"committed", b"aborted", b"open"]
    assert client.end(True) == (0, (client.id, 3))
    wait_until(lambda: values("read_committed") == [b"committed", b"open"], 20, "the record is committed")
    wait_until(lambda: offsets(admin, client.identifier) == [("transactions", 0, 3, "")], 20, "the offset is committed")


@pytest.mark.parametrize("group", GROUPS)
def test_groups_keep_their_offsets_members_and_assignments(admin, group):
    assert offsets(admin, group) == [("records", node, 10 + node, f"of {group}") for node in NODES]
    found = admin.describe_consumer_groups([group])[group].result(60)
    members = [(member.group_instance_id, sorted(one.partition for one in member.assignment.topic_partitions))
               for member in found.members]
    assert (found.type.name.lower(), members) == (GROUPS[group], [(f"{group}-member", [0, 1, 2])])


def test_users_log_in_and_acls_apply_to_them(released, admin):
    def login(user):
        return {"bootstrap.servers": released.tls, "security.protocol": "SASL_SSL", "sasl.username": user,
                "ssl.ca.location": released.authority, "sasl.mechanism": USERS[user][0],
                "sasl.password": USERS[user][1]}

    acls = admin.describe_acls(AclBindingFilter(
        ResourceType.ANY, None, ResourcePatternType.ANY, None, None, AclOperation.ANY, AclPermissionType.ANY))
    assert sorted((acl.principal, acl.host, acl.permission_type.name, acl.operation.name, acl.restype.name,
                   acl.resource_pattern_type.name, acl.name) for acl in acls.result(60)) == [
        ("User:*", "*", "ALLOW", "READ", "TOPIC", "PREFIXED", "re"),
        ("User:bob", "*", "DENY", "READ", "TOPIC", "LITERAL", "records")]
    assert len(read(released, "records", [0], login("alice"))[0]) == 50 - START_OFFSET
    with pytest.raises(AssertionError, match="TOPIC_AUTHORIZATION_FAILED"):
        read(released, "records", [0], login("bob"))


def test_quotas_keep_their_entities_and_values(released):
    found = {}
    for kind in ("user", "ip"):
        component = DescribeClientQuotasRequest.ComponentData(entity_type=kind, match_type=2, match=None)
        with Wire(released.port) as wire:
            for entry in wire.ask(DescribeClientQuotasRequest, 1, components=[component], strict=False).entries:
                entity = tuple(sorted((part.entity_type, part.entity_name) for part in entry.entity))
                found[entity] = {value.key: value.value for value in entry.values}
    assert found == {
        (("user", "alice"),): {"producer_byte_rate": 1048576, "consumer_byte_rate": 2097152},
        (("client-id", None), ("user", "bob")): {"request_percentage": 150},
        (("ip", "192.0.2.7"),): {"connection_creation_rate": 10}}
