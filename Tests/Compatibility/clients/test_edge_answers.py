"""Responses to requests with edge values. Where Kafka is present, `make compatibility` checks the same values on it."""

import secrets

import pytest
from cluster import KAFKA, wait_until
from differential.sequences import MINUTES_10, subscription
from differential.side import ANY_ACL, PROGRAMS, running_program

NOT_FOUND, INVALID_TOPIC, INCONSISTENT_PROTOCOL, INVALID_GROUP, UNKNOWN_MEMBER = 3, 17, 23, 24, 25
UNSUPPORTED_VERSION, INVALID_CONFIG, INVALID_REQUEST, FENCED_LEADER_EPOCH, MEMBER_ID_REQUIRED = 35, 40, 42, 74, 79


@pytest.fixture(scope="module", params=PROGRAMS)
def side(request, apus, tmp_path_factory):
    with running_program(request.param, apus, tmp_path_factory) as side:
        yield side


@pytest.fixture
def ask(side):
    """Sends a request. `~` in a name is a prefix of this test, and the topic `~a` has one partition."""
    side.begin(f"run{secrets.token_hex(4)}-")
    side.ask("CreateTopics", 7, Topics=[{"Name": "~a", "NumPartitions": 1, "ReplicationFactor": 1}])
    side.await_metadata()
    return side.ask


def codes(entries):
    return [entry["ErrorCode"] for entry in entries]


def join(version=3, name="range", metadata=None, **fields):
    protocol = {"Name": name, "Metadata": metadata or subscription(["~a"])}
    return {
        "api": "JoinGroup",
        "version": version,
        "GroupId": "~g",
        "SessionTimeoutMs": MINUTES_10,
        "RebalanceTimeoutMs": MINUTES_10,
        "ProtocolType": "consumer",
        "Protocols": [protocol],
    } | fields


def heartbeat(**fields):
    return {
        "api": "ConsumerGroupHeartbeat",
        "version": 1,
        "GroupId": "~g",
        "MemberId": "m",
        "TopicPartitions": [],
        "RebalanceTimeoutMs": MINUTES_10,
        "SubscribedTopicNames": ["~a"],
    } | fields


# Classic groups


@pytest.mark.parametrize("kind, name", [(None, None), ("consumer", None), (None, "range")])
def test_sync_group_5_needs_protocol_type_and_name(ask, kind, name):
    member = {"GroupId": "~g", "GenerationId": 1, "MemberId": ask(**join())["MemberId"]}
    assert ask("SyncGroup", 5, **member, ProtocolType=kind, ProtocolName=name)["ErrorCode"] == INCONSISTENT_PROTOCOL
    assert ask("SyncGroup", 5, **member, ProtocolType="consumer", ProtocolName="range")["ErrorCode"] == 0


def test_an_empty_protocol_name_is_null_from_version_7_on(ask):
    response = ask(**join(7, name="", GroupInstanceId="i"))
    assert (response["ErrorCode"], response["ProtocolName"]) == (0, None)


def test_spaces_around_a_state_filter_are_ignored(ask):
    ask(**heartbeat())
    assert [group["GroupId"] for group in ask("ListGroups", 4, StatesFilter=[" stable "])["Groups"]] == ["~g"]


# Consumer groups


@pytest.mark.parametrize("field", ["GroupId", "MemberId", "InstanceId", "RackId"])
def test_a_blank_id_in_a_heartbeat_is_invalid(ask, field):
    assert ask(**heartbeat(**{field: " "}))["ErrorCode"] == INVALID_REQUEST


def test_a_member_gets_back_what_it_has_just_released(ask):
    given = ask(**heartbeat())["Assignment"]
    ask(**heartbeat(MemberEpoch=2, SubscribedTopicNames=["~missing"], **given))
    assert ask(**heartbeat(MemberEpoch=2))["Assignment"] == given


@pytest.mark.parametrize("identity", [{"MemberId": "m"}, {"GroupInstanceId": "i"}])
def test_a_member_that_is_removed_twice_has_no_error(ask, identity):
    ask(**heartbeat(InstanceId="i"))
    assert codes(ask("LeaveGroup", 5, GroupId="~g", Members=[identity, identity])["Members"]) == [0, 0]


def test_a_member_can_leave_with_an_invalid_expression(ask):
    ask(**heartbeat())
    assert ask(**heartbeat(MemberEpoch=-1, SubscribedTopicRegex="("))["ErrorCode"] == 0


def test_a_consumer_group_without_id_is_invalid(ask):
    assert codes(ask("ConsumerGroupDescribe", 1, GroupIds=[""])["Groups"]) == [INVALID_GROUP]


def test_a_consumer_group_checks_the_member_before_its_subscription(ask):
    ask(**heartbeat())
    assert ask(**join(4, metadata=b"\0"))["ErrorCode"] == MEMBER_ID_REQUIRED
    response = ask(**join(5, metadata=b"\0", MemberId="stranger", GroupInstanceId="i"))
    assert (response["ErrorCode"], response["MemberId"]) == (UNKNOWN_MEMBER, "")


def test_a_group_becomes_classic_when_its_static_member_does(ask):
    ask(**heartbeat(InstanceId="i"))
    assert ask(**join(5, MemberId="m", GroupInstanceId="i"))["ErrorCode"] == 0
    wait_until(lambda: codes(ask("DescribeGroups", 6, Groups=["~g"])["Groups"]) == [0], 2, "the group is classic")


# Offsets and transactions


def list_offset(ask, version, **fields):
    topics = [{"Name": "~a", "Partitions": [{"PartitionIndex": 0, "Timestamp": -1} | fields]}]
    return ask("ListOffsets", version, ReplicaId=-1, Topics=topics)["Topics"][0]["Partitions"][0]["ErrorCode"]


@pytest.mark.parametrize("version, lowest", [(1, -2), (6, -2), (7, -3), (8, -4), (9, -5), (10, -5), (11, -6)])
def test_each_version_knows_its_special_timestamps(ask, version, lowest):
    assert [list_offset(ask, version, Timestamp=one) for one in (lowest, lowest - 1)] == [0, UNSUPPORTED_VERSION]


def test_an_unknown_isolation_level_is_refused(ask):
    topics = [{"Name": "~a", "Partitions": [{"PartitionIndex": 0, "Timestamp": -1}]}]
    [partition] = ask("ListOffsets", 7, ReplicaId=-1, IsolationLevel=2, Topics=topics)["Topics"][0]["Partitions"]
    # Kafka has no code for it and reports an internal error.
    assert (partition["ErrorCode"] in (INVALID_REQUEST, -1), partition["Offset"]) == (True, -1)


def test_only_minus_one_means_no_leader_epoch(ask):
    assert list_offset(ask, 7, CurrentLeaderEpoch=-2) == FENCED_LEADER_EPOCH
    topics = [{"Topic": "~a", "Partitions": [{"Partition": 0, "CurrentLeaderEpoch": -2}]}]
    assert codes(ask("OffsetForLeaderEpoch", 4, Topics=topics)["Topics"][0]["Partitions"]) == [FENCED_LEADER_EPOCH]


def test_offsets_of_a_group_without_id_do_not_begin_a_transaction(ask):
    producer = ask("InitProducerId", 4, TransactionalId="~x", TransactionTimeoutMs=MINUTES_10)["ProducerId"]
    response = ask(
        "TxnOffsetCommit",
        5,
        TransactionalId="~x",
        ProducerId=producer,
        GroupId="",
        Topics=[{"Name": "~a", "Partitions": [{"PartitionIndex": 0}]}],
    )
    assert codes(response["Topics"][0]["Partitions"]) == [INVALID_GROUP]
    assert (
        ask("DescribeTransactions", 0, TransactionalIds=["~x"])["TransactionStates"][0]["TransactionState"] == "Empty"
    )


@pytest.mark.parametrize("producer, epoch", [(-1, 0), (7, -1)])
def test_a_marker_without_a_producer_is_not_written(ask, producer, epoch):
    topics = [{"Name": "~a", "PartitionIndexes": [0]}]
    [marker] = ask("WriteTxnMarkers", 1, Markers=[{"ProducerId": producer, "ProducerEpoch": epoch, "Topics": topics}])[
        "Markers"
    ]
    assert codes(marker["Topics"][0]["Partitions"]) != [0]
    end = ask("ListOffsets", 7, ReplicaId=-1, Topics=[{"Name": "~a", "Partitions": [{"Timestamp": -1}]}])
    assert end["Topics"][0]["Partitions"][0]["Offset"] == 0


def test_producers_of_an_invalid_topic(ask):
    [topic] = ask("DescribeProducers", 0, Topics=[{"Name": ".", "PartitionIndexes": [0]}])["Topics"]
    assert codes(topic["Partitions"]) == [INVALID_TOPIC]


def test_a_failed_list_of_transactions_has_only_its_error(ask):
    response = ask("ListTransactions", 2, StateFilters=["x"], TransactionalIdPattern="(")
    assert (response["ErrorCode"], response["UnknownStateFilters"]) == (128, [])


# Configs


@pytest.mark.parametrize("kind, name", [(2, "~a"), (4, "0"), (32, "~g")])
def test_an_empty_list_of_keys_describes_all_configs(ask, kind, name):
    for_null, for_empty = (
        ask("DescribeConfigs", 4, Resources=[{"ResourceType": kind, "ResourceName": name, "ConfigurationKeys": keys}])
        for keys in (None, [])
    )
    assert for_null["Results"][0]["Configs"]
    assert for_empty == for_null


def resource(name="~a", kind=2, key="retention.ms", value="5000", **fields):
    return {"ResourceType": kind, "ResourceName": name, "Configs": [{"Name": key, "Value": value} | fields]}


@pytest.mark.parametrize("api", ["AlterConfigs", "IncrementalAlterConfigs"])
@pytest.mark.parametrize(
    "changed, code",
    [
        (resource(value=None), INVALID_REQUEST),
        (resource(""), INVALID_REQUEST),
        (resource("no spaces"), INVALID_TOPIC),
        (resource("~missing", value="x"), INVALID_CONFIG),
        (resource("~missing"), NOT_FOUND),
    ],
)
def test_a_config_is_checked_before_its_topic(ask, api, changed, code):
    assert codes(ask(api, 1, Resources=[changed])["Responses"]) == [code]


def test_a_broker_is_checked_before_its_configs(ask):
    changed = resource("x", 4, "message.max.bytes", ConfigOperation=2)
    assert codes(ask("IncrementalAlterConfigs", 1, Resources=[changed])["Responses"]) == [INVALID_REQUEST]


def test_an_unknown_resource_type_has_no_lists(ask):
    changed = resource(kind=3, ConfigOperation=2)
    assert codes(ask("IncrementalAlterConfigs", 1, Resources=[changed])["Responses"]) == [INVALID_REQUEST]


def test_lists_with_repeated_and_empty_elements(ask, side):
    def alter(operation, value):
        changed = resource(key="cleanup.policy", value=value, ConfigOperation=operation)
        [code] = codes(ask("IncrementalAlterConfigs", 1, Resources=[changed])["Responses"])
        side.await_metadata()
        wanted = {"ResourceType": 2, "ResourceName": "~a", "ConfigurationKeys": ["cleanup.policy"]}
        return code, ask("DescribeConfigs", 4, Resources=[wanted])["Results"][0]["Configs"][0]["Value"]

    replace, append, subtract = 0, 2, 3
    assert alter(replace, "compact,compact") == (0, "compact")
    assert alter(subtract, "compact") == (0, "compact")
    assert alter(append, "") == (INVALID_CONFIG, "compact")
    assert alter(append, "delete, compact,") == (0, "compact,delete")


def test_an_invalid_default_is_reported_before_a_forbidden_removal(ask):
    assert codes(ask("AlterConfigs", 2, Resources=[resource("", 4, "node.id", "5")])["Responses"]) == [INVALID_REQUEST]


def test_no_entry_of_a_repeated_resource_is_applied(ask):
    response = ask("IncrementalAlterConfigs", 1, Resources=[resource(), resource(value="6000")])
    assert codes(response["Responses"]) == [INVALID_REQUEST, INVALID_REQUEST]


# Topics and the cluster


@pytest.mark.parametrize("topic, partition", [("~a", -1), ("~0", 0)])
def test_a_cursor_outside_of_the_request_is_invalid(ask, topic, partition):
    cursor = {"TopicName": topic, "PartitionIndex": partition}
    assert codes(ask("DescribeTopicPartitions", 0, Topics=[{"Name": "~a"}], Cursor=cursor)["Topics"]) == [
        INVALID_REQUEST
    ]


def test_a_new_topic_shows_its_configs_as_written(ask):
    topic = {
        "Name": "~b",
        "NumPartitions": 1,
        "ReplicationFactor": 1,
        "Configs": [{"Name": "preallocate", "Value": "FALSE"}],
    }
    configs = ask("CreateTopics", 7, Topics=[topic])["Topics"][0]["Configs"]
    assert [config["Value"] for config in configs if config["Name"] == "preallocate"] == ["FALSE"]


def test_a_missing_topic_has_authorized_operations(ask):
    [topic] = ask("Metadata", 9, Topics=[{"Name": "~missing"}], IncludeTopicAuthorizedOperations=True)["Topics"]
    assert (topic["ErrorCode"], topic["TopicAuthorizedOperations"]) == (NOT_FOUND, 3576)


def test_a_topic_that_is_named_by_name_and_by_id_is_not_deleted(ask):
    response = ask("DeleteTopics", 6, Topics=[{"Name": "~a"}, {"Name": None, "TopicId": "topic@1"}], TimeoutMs=30_000)
    assert response["Responses"] == [{"Name": "~a", "TopicId": "topic@1", "ErrorCode": INVALID_REQUEST}]


def test_a_broker_does_not_describe_the_cluster_as_a_controller(ask):
    response = ask("DescribeCluster", 2, EndpointType=2, IncludeClusterAuthorizedOperations=True)
    assert [response[name] for name in ("ErrorCode", "EndpointType", "ClusterId", "ClusterAuthorizedOperations")] == [
        114,
        1,
        "",
        -(2**31),
    ]


def test_an_unknown_election_fails_for_each_partition(ask):
    response = ask("ElectLeaders", 2, ElectionType=2, TopicPartitions=[{"Topic": "~a", "Partitions": [0]}])
    assert codes([response, *response["ReplicaElectionResults"][0]["PartitionResult"]]) == [INVALID_REQUEST] * 2
    assert ask("ElectLeaders", 2, ElectionType=2, TopicPartitions=[])["ErrorCode"] == 0


def test_an_empty_reassignment_has_the_default_response(ask):
    assert ask("AlterPartitionReassignments", 1, AllowReplicationFactorChange=False)["AllowReplicationFactorChange"]


def test_an_unknown_feature_cannot_be_disabled(ask):
    update = {"Feature": "unknown", "MaxVersionLevel": 0, "UpgradeType": 2}
    assert ask("UpdateFeatures", 2, FeatureUpdates=[update], ValidateOnly=True)["ErrorCode"] == 95


# ACLs and users


def test_an_operation_of_a_newer_client_fails_only_its_entry(ask):
    acl = {
        "ResourceType": 2,
        "ResourceName": "~a",
        "ResourcePatternType": 3,
        "Principal": "User:u",
        "Host": "*",
        "Operation": 3,
        "PermissionType": 3,
    }
    assert codes(ask("CreateAcls", 3, Creations=[acl | {"Operation": 99}, acl])["Results"]) == [INVALID_REQUEST, 0]
    newer = ANY_ACL | {"Operation": 99}
    assert [ask("DescribeAcls", 3, **newer)[name] for name in ("ErrorCode", "Resources")] == [0, []]
    results = ask("DeleteAcls", 3, Filters=[newer, ANY_ACL])["FilterResults"]
    assert [(result["ErrorCode"], len(result["MatchingAcls"])) for result in results] == [(INVALID_REQUEST, 0), (0, 1)]


def test_metadata_leaves_out_a_topic_without_name_and_id(side, ask):
    if side.program == KAFKA:
        pytest.skip("Kafka 4.3.1 fails with an internal error")
    assert codes(ask("Metadata", 12, Topics=[{"Name": None}, {"Name": "~a"}])["Topics"]) == [0]


def test_an_empty_salted_password_is_refused(ask):
    upsertion = {"Name": "~u", "Mechanism": 1, "Iterations": 4096, "Salt": b"salt", "SaltedPassword": b""}
    # UNACCEPTABLE_CREDENTIAL, or an internal error of Kafka.
    assert codes(ask("AlterUserScramCredentials", 0, Upsertions=[upsertion])["Results"]) in ([93], [-1])


def test_a_repeated_user_gets_the_error_of_its_first_entry(ask):
    deletions = [{"Name": "~u", "Mechanism": mechanism} for mechanism in (1, 2)]
    assert codes(ask("AlterUserScramCredentials", 0, Deletions=deletions)["Results"]) == [91]
