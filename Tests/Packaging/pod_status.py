"""Pods that do not run, and whose status a test sets."""

import json

from hosts import succeed

PODS = ["kafka-broker-zone-a-100", "kafka-broker-zone-b-200", "kafka-broker-zone-c-300",
        "kafka-controller-0", "kafka-controller-1", "kafka-controller-2"]


def pods(kubernetes):
    items = json.loads(succeed("kubectl", "get", "pods", "--output", "json", env=kubernetes))["items"]
    return {item["metadata"]["name"]: item for item in items}


def set_ready(kubernetes, name, is_ready=True):
    status = {"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": str(is_ready)}]}}
    succeed("kubectl", "patch", "pod", name, "--subresource=status", "--patch", json.dumps(status), env=kubernetes)
