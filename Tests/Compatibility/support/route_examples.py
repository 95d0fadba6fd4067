"""Valid values for the requests of every route, which `dearest_requests.py` grows. They name what `test_route_costs.py` sets up."""

import functools

from dearest_requests import INDEX, SERIAL, WIDTH
from registries import avro, compact

SCHEMA_BYTES = 990_000
# Just below the limit on the JSON values of a request to the registry.
VALUES = 99_000


@functools.cache
def avro_text(size):
    return avro("R", **{f"f{number}": ("int", 0) for number in range(min(size, SCHEMA_BYTES) // 43)})["schema"]


@functools.cache
def json_schema_text(size):
    return compact({"additionalProperties": False,
                    "properties": {f"f{number}": {"enum": [0]} for number in range(min(size, SCHEMA_BYTES) // 22)}})


@functools.cache
def protobuf_text(size):
    return 'syntax="proto3";' + "".join(f"message M{number}{{int32 a=1;}}" for number in range(min(size, SCHEMA_BYTES) // 36))


def base64_text(size):
    return "AAAA" * (size // 4)


def condition(size):
    return " or ".join(["f0 == 1"] * max(1, size // 16))


def replica_list(size):
    return ",".join(f"{number}:1" for number in range(min(size, 32_000) // 7))


# By the name of a parameter or a member.
USUAL = {
    "topic": "alice.t", "topic_name": "alice.t", "topics": "alice.t", "partition": INDEX, "partitions": INDEX, "partition_id": 0,
    "broker": 1, "broker_id": 1, "brokers": 1, "broker_ids": 1, "replicas": 1, "assignment": 1, "log_dirs": "any", "zone": "a",
    "id": "alice.g", "group": "alice.g", "consumer_group_id": "alice.g", "group_name": "alice.r", "instance": "i", "offset": 0,
    "subject": "alice.t-value", "version": 2, "mirror": "old", "source": "old.properties", "date": "today",
    "principal": "User:erin", "renewers": f"User:{SERIAL}", "host": "*", "where": condition, "key_where": condition, "column": "f0",
    "cluster": "alice.c", "connector": "a", "plugin": "a",
    "metadata": lambda size: {"properties": {str(number): "" for number in range(min(size // 12, VALUES))}},
    "ruleSet": lambda size: {"domainRules": [{"name": str(number)} for number in range(min(size // 18, VALUES // 2))]},
}

# A topic with WIDTH partitions.
WIDE_TOPIC = "alice.wide"
WIDE = {"topic": WIDE_TOPIC}
SCHEMAS = [{"schemaType": "AVRO", "schema": avro_text, "subject": "alice.t-value"},
           {"schemaType": "JSON", "schema": json_schema_text, "subject": "alice.json"},
           {"schemaType": "PROTOBUF", "schema": protobuf_text, "subject": "alice.protobuf"}]
THROTTLED = "leader.replication.throttled.replicas"
CONFIG = {"name": "compression.type", "value": "lz4"}
RECORD = {"id": SERIAL, "value": "AAAA", "data": ...}
# The schema of the data that `dearest_requests.py` sends where any JSON is allowed.
TREE = compact({"type": "map", "values": {"type": "array", "items": {"type": "array", "items": "int"}}})
ADDRESSES = f"fd00::{SERIAL}"

# By the ids of operations. A route without an entry needs only its required members. All parts of the
# first example grow. Of a further example, only the members that it names grow.
EXAMPLES = {operation: examples for operations, *examples in [
    ("createTopic", {"configs": lambda size: {THROTTLED: replica_list(size)}}, {"partitions": WIDTH, "validate_only": True}),
    ("createKafkaTopic", {"topic_name": f"alice.{SERIAL}", "partition_id": INDEX, "validate_only": True} | CONFIG),
    ("growTopic updatePartitionCountKafkaTopic", {"partitions": WIDTH, "partitions_count": WIDTH}),
    ("deleteKafkaTopic", {"topic_name": "alice.v3"}),
    ("deleteRecords", WIDE | {"all": True}),
    ("listConfigs", {"type": "topic", "name": "alice.t"}),
    ("changeConfigs", {"type": "topic", "name": "alice.t", "set": lambda size: {THROTTLED: replica_list(size)}},
     {"type": "broker_defaults", "set": {"a": "b"}, "validate_only": True}),
    ("updateKafkaTopicConfig updateKafkaTopicConfigBatch updateKafkaAllTopicConfigBatch", {"name": THROTTLED, "value": replica_list}),
    ("readRecords", {"limit": 1000, "decode": "json"}),
    ("updateKafkaBrokerConfigBatch updateKafkaClusterConfigBatch", {"value": "a", "validate_only": True}),
    ("getKafkaTopicConfig getKafkaBrokerConfig getKafkaClusterConfig deleteKafkaTopicConfig", CONFIG),
    ("moveReplicas startReassignment verifyReassignment recoverPartitions proxyAssign proxySeekToBeginning proxySeekToEnd", WIDE),
    ("cancelReassignments electLeaders", WIDE | {"partitions": ...}, {"topics": WIDE_TOPIC}),
    ("planReassignment", {"topics": WIDE_TOPIC, "brokers": 1}),
    ("commitOffsets proxyCommit proxySeek", WIDE | {"offsets": ..., "metadata": "a"}),
    ("proxyGetCommitted", WIDE),
    ("resetOffsets", WIDE | {"to": "latest", "topics": ..., "execute": True}),
    ("redriveLetters", {"letters": "0:0"}),
    ("changeBalancer", {"mode": "off"}),
    ("changeFeatures", {"levels": {"group.version": 1}, "dry_run": True}),
    ("addVoter removeVoter unregisterController", {"id": 2}),
    ("failBackMirror reverseMirror", {"dry_run": True}),
    ("getMirrorHashes", {"max_bytes": 1 << 20}),
    ("answerMirrorPeer", {"payload": "00"}),
    ("deleteUser", {"name": "dora"}),
    ("changeRole", {"name": "grown", "add": f"User:{SERIAL}", "remove": f"Group:{SERIAL}"}),
    ("createConnector", {"name": "a", "config": {"a": "b"}}),
    ("setAddressList", {"account": "erin", "allow": ADDRESSES, "deny": ADDRESSES}),
    ("changeQuotas", {"user": "erin", "values": {"producer_byte_rate": 1}}),
    ("deleteAcls deleteKafkaAcls", {"principal": "User:dora"}),
    ("explainAccess getRights", {"resource_name": "alice.t"}),
    ("createAlertRule", {"group": "alice.g", "measure": "stalled", "receivers": "alice.hook"}),
    ("createSilence", {"rule": "alice.rule"}),
    ("deleteAlertRule", {"name": "alice.rule"}),
    ("setReceiver deleteReceiver testReceiver", {"name": "alice.hook", "receiver": "alice.hook", "format": "slack"}),
    ("setThroughput", {"edition": "professional"}),
    ("addThroughputSchedule removeThroughputSchedule", {"name": "a", "minutes": 1, "on": "daily", "at": "00:00", "produce": 1 << 30}),
    ("registerSchema lookUpSchema checkAgainstVersion", *SCHEMAS),
    ("checkSchema", *SCHEMAS, {"schema": '["null","R"]', "references": ...}),
    ("importSchemas", {"versions": ..., "subject": f":.c{SERIAL}:s", "id": 1, "schema": avro_text, "dry_run": True}),
    ("setRegistryConfig setSubjectConfig", {"compatibility": "FULL"}),
    ("produceRecord produceRecords", RECORD | {"type": "JSON"}, RECORD | {"type": "AVRO", "schema": TREE, "subject": "alice.tree"},
     RECORD | {"type": "AVRO", "schema_version": 2}),
    ("proxyProduce proxyProduceToPartition", {"key": base64_text, "value": base64_text}),
    ("proxyCreateConsumer", {"id": SERIAL}),
    ("proxySubscribe", {"topics": f"alice.{SERIAL}"}, {"topic_pattern": "alice.*"}),
] for operation in operations.split()}

# The routes that need more nodes, or look up what the test's node lacks, with their status for a caller who has the right.
OBSTACLES = dict.fromkeys(["addVoter", "removeVoter", "drainZone", "emptyLogDir", "decommissionBrokers", "unregisterBroker",
                           "redriveLetters"], 400) \
    | dict.fromkeys(["getClientMetrics", "getDecommission", "getKafkaReassignment", "getTransaction", "abortTransaction",
                     "getKafkaConsumer", "listKafkaConsumerAssignment", "getKafkaConsumerAssignment", "getVersionWithMetadata",
                     "deleteRole", "unregisterController"], 404) \
    | {"answerMirrorPeer": 409}
# The test's node has neither sign-on nor connectors.
OBSTACLES |= dict.fromkeys(["getSignOn", "signOn", "beginDeviceLogin", "getLoginToken", "revokeLogin"], 404)
OBSTACLES |= dict.fromkeys([
    "getConnectCluster", "setConnectCluster", "getConnectVersion", "listConnectors", "createConnector", "getConnector",
    "deleteConnector", "getConnectorConfig", "setConnectorConfig", "patchConnectorConfig", "getConnectorStatus",
    "getConnectorTaskStatus", "listConnectorTasks", "pauseConnector", "resumeConnector", "stopConnector", "restartConnector",
    "restartConnectorTask", "listConnectorTopics", "resetConnectorTopics", "getConnectorOffsets", "setConnectorOffsets",
    "resetConnectorOffsets", "listConnectorPlugins", "getConnectorPlugin", "validateConnectorConfig",
    "getConnectHealth"], 409)

# These routes come last and in this order, because they take away what others need.
LAST = {operation: index for index, operation in enumerate([
    "registerSchema", "promoteMirror", "failOverMirror", "deleteRegistryConfig", "deleteRegistryMode",
    "deleteVersion", "deleteSubject", "deleteAlertRule", "deleteGroup", "deleteTopic",
    "deleteKafkaTopic", "emptyLogDir", "cordonLogDir", "deleteAcls", "deleteKafkaAcls", "deleteUser"])}
