"""Hooks for schemathesis, so that its requests reach things that exist and leave the cluster usable."""

import os
import zlib

import schemathesis

EXISTING = {"topic": "fuzzed", "topic_name": "fuzzed", "consumer_group_id": "fuzzed", "partition": 0, "partition_id": 0,
            "broker": 1, "broker_id": 1}


def shortened(value):
    if isinstance(value, list):
        return [shortened(each) for each in value]
    return value[:2000] if isinstance(value, str) else value


@schemathesis.hook
def before_call(context, case, kwargs):
    path, query, body = case.path_parameters or {}, case.query or {}, case.body if isinstance(case.body, dict) else {}
    # The server refuses a longer request line before the router sees it.
    for values in (path, query):
        values.update({name: shortened(value) for name, value in values.items()})
    if "cluster_id" in path:
        path["cluster_id"] = os.environ["CLUSTER_ID"]
    # Three of four requests name things that exist, but none deletes the topic.
    if zlib.crc32(repr((path, query, body)).encode()) % 4 and not (case.method == "DELETE" and case.path.endswith(("{topic}", "_name}"))):
        for values in (path, query):
            values.update({name: value for name, value in EXISTING.items() if name in values})
    # Requests also take names from earlier responses. Once a request has decommissioned or cordoned a broker, a deleted
    # internal topic cannot be created again, and all later commits would rightly fail.
    if case.method == "DELETE" and case.path.endswith(("{topic}", "_name}")):
        path.update({name: "absent" for name, value in path.items() if name.startswith("topic") and str(value).startswith("__")})
    for values, name, most in [(query, "wait_ms", 20), (query, "sample_seconds", 0), (body, "partitions", 9), (body, "partitions_count", 9)]:
        # Valid values only cost time. Those above the limits must be refused.
        if isinstance(values.get(name), int) and most < values[name] <= 1_000_000:
            values[name] = most
