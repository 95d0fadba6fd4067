"""Every route, parameter and member of Confluent's REST Proxy 8.5, as its resources and entities declare them.

A row has a route, its inputs and the members of its response. `?name` is a parameter, `a.b` a member of the object or
of the elements of `a`, and `{}` a segment that the client chooses. test_rest_proxy_table.py has a test for each area.
"""


def under(parents, members):
    return " ".join(f"{parent}.{member}" for parent in parents.split() for member in members.split()) + " "


def resource(members, links=""):
    return f"kind metadata.self metadata.resource_name cluster_id {members} " + under(links, "related")


def listing(members):
    return "kind metadata.self metadata.next " + under("data", members)


def collection(path, members, item="{}"):
    return [(f"GET {path}", "", listing(members)), (f"GET {path}/{item}", "", members)]


def config(owner):
    # Confluent's entity also declares `schema_error_code` and `message`, which the proxy never sets.
    return resource(f"{owner} name value is_default is_read_only is_sensitive source "
                    + under("synonyms", "name value source"))


def configs(path, owner):
    return [*collection(path, config(owner)), (f"PUT {path}/{{}}", "value", ""), (f"DELETE {path}/{{}}", "", ""),
            (f"POST {path}:alter", "validate_only " + under("data", CHANGE), "")]


INSTANCE = "/consumers/{}/instances/{}"
V2_PARTITION = "partition leader " + under("replicas", "broker leader in_sync")
V2_RECORDS = "key_schema key_schema_id value_schema value_schema_id " + under("records", "key value partition")
V2_RECEIPTS = "key_schema_id value_schema_id " + under("offsets", "partition offset error_code error")
PARTITIONS = under("partitions", "topic partition")
OFFSETS = under("offsets", "topic partition offset metadata")

CHANGE = "name value operation"
ACL = "resource_type resource_name pattern_type principal host operation permission"
ACL_FILTER = " ".join("?" + name for name in ACL.split())
TOPIC = resource("topic_name is_internal replication_factor partitions_count authorized_operations",
                 "partitions configs partition_reassignments")
REPLICA = resource("topic_name partition_id broker_id is_leader is_in_sync", "broker")
REASSIGNMENT = resource("topic_name partition_id adding_replicas removing_replicas", "replicas")
CONSUMER = "consumer_group_id consumer_id instance_id client_id"
RECORD = "partition_id timestamp headers.name headers.value " + under(
    "key value", "type data subject subject_name_strategy schema schema_id schema_version")
RECEIPT = "cluster_id topic_name partition_id offset timestamp " + under(
    "key value", "type size subject schema_id schema_version")

# A path without a leading slash is below /v3/clusters/{}.
AREAS = {
    "v2 metadata": [
        ("GET /brokers", "", "brokers"),
        ("GET /topics", "", ""),
        ("GET /topics/{}", "", "name configs " + under("partitions", V2_PARTITION)),
        ("GET /topics/{}/partitions", "", V2_PARTITION),
        ("GET /topics/{}/partitions/{}", "", V2_PARTITION),
        ("GET /topics/{}/partitions/{}/offsets", "", "beginning_offset end_offset"),
    ],
    "v2 produce": [
        ("POST /topics/{}", V2_RECORDS, V2_RECEIPTS),
        ("POST /topics/{}/partitions/{}", V2_RECORDS, V2_RECEIPTS),
    ],
    "v2 instances": [
        ("POST /consumers/{}", ("id name format auto.offset.reset auto.commit.enable fetch.min.bytes responseMinBytes "
                                "consumer.request.timeout.ms requestWaitMs"), "instance_id base_uri"),
        (f"DELETE {INSTANCE}", "", ""),
        (f"POST {INSTANCE}/subscription", "topics topic_pattern", ""),
        (f"GET {INSTANCE}/subscription", "", "topics"),
        (f"DELETE {INSTANCE}/subscription", "", ""),
    ],
    "v2 positions": [
        (f"POST {INSTANCE}/assignments", PARTITIONS, ""),
        (f"GET {INSTANCE}/assignments", "", PARTITIONS),
        (f"GET {INSTANCE}/records", "?timeout ?max_bytes", "topic key value partition offset"),
        (f"POST {INSTANCE}/offsets", "?async " + OFFSETS, ""),
        (f"GET {INSTANCE}/offsets", PARTITIONS, OFFSETS),
        (f"POST {INSTANCE}/positions", OFFSETS + under("timestamps", "topic partition timestamp metadata"), ""),
        (f"POST {INSTANCE}/positions/beginning", PARTITIONS, ""),
        (f"POST {INSTANCE}/positions/end", PARTITIONS, ""),
    ],
    "v3 metadata": [
        *collection("/v3/clusters", resource(
            "", "controller acls brokers broker_configs consumer_groups topics partition_reassignments")),
        *collection("brokers", resource("broker_id host port rack", "configs partition_replicas")),
        ("GET brokers/{}/partition-replicas", "", listing(REPLICA)),
        *collection("topics/{}/partitions", resource("topic_name partition_id", "leader replicas reassignment")),
        *collection("topics/{}/partitions/{}/replicas", REPLICA),
        ("GET topics/{}/partitions/{}/offset", "?offset_type",
         resource("topic_name partition_id earliest_offset latest_offset")),
        ("GET topics/-/partitions/-/reassignment", "", listing(REASSIGNMENT)),
        ("GET topics/{}/partitions/-/reassignment", "", listing(REASSIGNMENT)),
        ("GET topics/{}/partitions/{}/reassignment", "", REASSIGNMENT),
    ],
    "v3 topics": [
        ("GET topics", "?includeAuthorizedOperations", listing(TOPIC)),
        ("POST topics", "topic_name partitions_count replication_factor replicas_assignments validate_only "
         + under("configs", "name value"), TOPIC),
        ("GET topics/{}", "?include_authorized_operations", TOPIC),
        ("PATCH topics/{}", "partitions_count", TOPIC),
        ("DELETE topics/{}", "", ""),
    ],
    "v3 configs": [
        *configs("topics/{}/configs", "topic_name"),
        *configs("brokers/{}/configs", "broker_id"),
        *configs("broker-configs", "config_type"),
        ("GET topics/-/configs", "", listing(config("topic_name"))),
        ("GET brokers/-/configs", "", listing(config("broker_id"))),
        ("POST topics/-/configs:alter", "validate_only data.topic_name " + under("data.configs", CHANGE),
         under("failures", "topic_name error_code message")),
    ],
    "v3 acls": [
        ("GET acls", ACL_FILTER, listing(resource(ACL))),
        ("POST acls", ACL, ""),
        ("POST acls:batch", under("data", ACL), ""),
        ("DELETE acls", ACL_FILTER, under("data", resource(ACL))),
    ],
    "v3 groups": [
        *collection("consumer-groups", resource(
            "consumer_group_id is_simple partition_assignor state type is_mixed_consumer_group",
            "coordinator consumers lag_summary")),
        *collection("consumer-groups/{}/consumers", resource(CONSUMER, "assignments")),
        *collection("consumer-groups/{}/consumers/{}/assignments", resource(
            "consumer_group_id consumer_id topic_name partition_id", "partition lag"), "{}/partitions/{}"),
        *collection("consumer-groups/{}/lags", resource(
            f"{CONSUMER} topic_name partition_id current_offset log_end_offset lag"), "{}/partitions/{}"),
        ("GET consumer-groups/{}/lag-summary", "", resource(
            "consumer_group_id max_lag total_lag max_lag_consumer_id max_lag_client_id max_lag_instance_id "
            "max_lag_topic_name max_lag_partition_id", "max_lag_consumer max_lag_partition")),
    ],
    "v3 produce": [
        ("POST topics/{}/records", RECORD, "error_code message " + RECEIPT),
        ("POST topics/{}/records:batch", under("entries", "id " + RECORD),
         under("successes", "id " + RECEIPT) + under("failures", "id error_code message")),
    ],
}

# The root belongs to the console. These are its statuses by method.
ROOT = {"GET": 200, "POST": 405}
