"""Kafka's command-line tools for consumers and groups print the same for Kafka and for Apus.

Skipped where Kafka is absent.
"""

import json
import re
import time

import pytest
from confluent_kafka.admin import AdminClient, NewTopic

from cluster import JAVA_MACHINE, PATIENCE, kafka_tool_classes, wait_until
from records import produce
from tools import needs_kafka

pytestmark = needs_kafka

TOPIC, COUNT = "tools", 30
TOOLS = {"streams-application-reset": "org.apache.kafka.tools.StreamsResetter"}
# What differs between two runs: ids, times and ports.
CHANGING = [
    (re.compile(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}"), "UUID"),
    (re.compile(r'"timestamp":\d+'), '"timestamp":TIME'), (re.compile(r"127\.0\.0\.1:\d+"), "ADDRESS"),
    (re.compile(r"\[\d{4}-\d\d-\d\d [\d:,]+\]"), "[TIME]"), (re.compile(r"CreateTime:\d+"), "CreateTime:TIME"),
    (re.compile(r"adminclient-\d+"), "CLIENT"), (re.compile(r" +"), " ")]


def run(side, tool, *arguments, is_sorted=False):
    """Exit status and output of a tool, without what changes."""
    name = {**kafka_tool_classes(), **TOOLS}[tool]
    status, output, errors = JAVA_MACHINE.run(
        ["", name, "--bootstrap-server", f"127.0.0.1:{side.port}", *map(str, arguments)], 60 * PATIENCE)
    text = output + errors
    for pattern, word in CHANGING:
        text = pattern.sub(word, text)
    lines = [line.rstrip() for line in text.splitlines()]
    return status, sorted(lines) if is_sorted else lines


def compare(sides, tool, *arguments, is_sorted=False):
    kafka, apus = (run(side, tool, *arguments, is_sorted=is_sorted) for side in sides)
    assert apus == kafka, f"{tool} {arguments}"
    return apus


def fill(sides, topic):
    """Both sides get a topic with two partitions and the same records."""
    start = int(time.time() * 1000)
    for side in sides:
        servers = {"bootstrap.servers": f"127.0.0.1:{side.port}"}
        admin = AdminClient(servers)
        admin.create_topics([NewTopic(topic, 2, 1)])[topic].result(30)
        produce(servers, topic, ({"value": f"value-{number}", "key": f"key-{number}", "partition": number % 2,
                                  "timestamp": start + number} for number in range(COUNT)))
        wait_until(lambda: run(side, "get-offsets", "--topic", topic)[0] == 0, 30, "the tools reach the broker")


@pytest.fixture(scope="module")
def filled(sides):
    fill(sides, TOPIC)
    return sides


def test_get_offsets(filled):
    assert compare(filled, "get-offsets", "--topic", TOPIC) == (0, [f"{TOPIC}:0:15", f"{TOPIC}:1:15"])
    for moment in ("-2", "-3", "earliest", "latest", "max-timestamp", "0"):
        compare(filled, "get-offsets", "--topic", TOPIC, "--time", moment)
    compare(filled, "get-offsets", "--topic-partitions", f"{TOPIC}:1")
    compare(filled, "get-offsets", "--topic", "none")


def test_console_consumer_and_consumer_groups(filled):
    read = ["--topic", TOPIC, "--from-beginning", "--max-messages", COUNT, "--timeout-ms", "60000"]
    status, lines = compare(
        filled, "console-consumer", *read, "--group", "console", "--formatter-property", "print.key=true",
        "--formatter-property", "print.offset=true", "--formatter-property", "print.partition=true", is_sorted=True)
    assert status == 0 and len([line for line in lines if "value-" in line]) == COUNT
    describe = ["--describe", "--group", "console"]
    for options in ([], ["--offsets", "--verbose"], ["--members"], ["--members", "--verbose"], ["--state"]):
        compare(filled, "consumer-groups", *describe, *options)
    compare(filled, "consumer-groups", "--describe", "--group", "none")
    for options in ([], ["--state"], ["--type"], ["--state", "empty"]):
        compare(filled, "consumer-groups", "--list", *options, is_sorted=True)
    reset = ["--reset-offsets", "--group", "console", "--topic", TOPIC]
    for target in (["--to-earliest"], ["--to-latest"], ["--to-offset", "7"], ["--to-offset", "99"], ["--shift-by", "-3"],
                   ["--by-duration", "PT1H"], ["--to-datetime", "2020-01-01T00:00:00.000"], ["--to-current"]):
        compare(filled, "consumer-groups", *reset, *target, "--dry-run")
    compare(filled, "consumer-groups", *reset, "--to-offset", "7", "--execute")
    compare(filled, "consumer-groups", *reset, "--to-current", "--export", "--dry-run")
    compare(filled, "consumer-groups", "--reset-offsets", "--group", "none", "--topic", TOPIC, "--to-earliest", "--dry-run")
    compare(filled, "consumer-groups", *describe)
    compare(filled, "consumer-groups", "--delete-offsets", "--group", "console", "--topic", f"{TOPIC}:0")
    compare(filled, "consumer-groups", "--delete-offsets", "--group", "none", "--topic", TOPIC)
    compare(filled, "consumer-groups", "--delete", "--group", "console")
    compare(filled, "consumer-groups", "--delete", "--group", "none")


@pytest.mark.parametrize("protocol", ["classic", "consumer"])
def test_verifiable_consumer(filled, protocol):
    """Prints its events as JSON. How many records come in one poll depends on time, so only their sum is compared."""
    events = []
    for side in filled:
        status, lines = run(side, "verifiable-consumer", "--topic", TOPIC, "--group-id", f"verified-{protocol}", "--verbose",
                            "--reset-policy", "earliest", "--max-messages", COUNT, "--group-protocol", protocol)
        told = [json.loads(line.replace(":TIME", ":0")) for line in lines if line.startswith("{")]
        records = sorted((event["partition"], event["offset"], event["key"], event["value"])
                         for event in told if event["name"] == "record_data")
        assert len(records) == COUNT
        consumed = sum(event["count"] for event in told if event["name"] == "records_consumed")
        events.append((status, records, consumed, sorted({event["name"] for event in told})))
    assert events[1] == events[0]


def test_streams_application_reset(filled):
    arguments = ["--application-id", "application", "--input-topics", TOPIC]
    for options in (["--dry-run"], ["--to-offset", "5"], ["--to-latest"], ["--internal-topics", "none"]):
        compare(filled, "streams-application-reset", *arguments, *options)
    compare(filled, "consumer-groups", "--describe", "--group", "application")


def test_delete_records(sides, tmp_path):
    fill(sides, "emptied")
    for offset in (5, 99, -1):
        file = tmp_path / f"{offset}.json"
        file.write_text(json.dumps({"version": 1, "partitions": [{"topic": "emptied", "partition": 0, "offset": offset}]}))
        compare(sides, "delete-records", "--offset-json-file", file)
        compare(sides, "get-offsets", "--topic", "emptied", "--time", "earliest")
