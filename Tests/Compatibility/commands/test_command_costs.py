"""What commands ask of a broker that has many topics, groups or other resources."""

from collections.abc import Iterator
from pathlib import Path

import call_counts
import pytest
from cluster import wait_until
from confluent_kafka import TopicPartition
from mirrors import Broker, mirroring_broker
from tools import CALL_COUNTS

AUTHORIZER = ["authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS"]
COUNT = 8


@pytest.fixture
def broker(apus: str, tmp_path: Path) -> Iterator[Broker]:
    with mirroring_broker(apus, tmp_path / "node", lambda port: AUTHORIZER) as broker:
        yield broker


def requests(broker: Broker, api: str) -> float:
    return float(sum(broker.node.metric_values(f'apus_requests_total{{api="{api}",listener="PLAINTEXT"}}')))


def test_describing_groups_takes_a_fetch_only_for_each_log_of_offsets(broker: Broker) -> None:
    broker.shell.run("topics create -t orders --partitions 1")
    broker.shell.run("produce -t orders", input="a\nb\nc\n")
    for index in range(COUNT):
        broker.commit(f"g{index}", TopicPartition("orders", 0, 1))
    rows = [row for group in broker.shell.json("groups describe --all-groups") for row in group["partitions"]]
    assert [(row["lag"], row["lagSeconds"] is not None, row["unownedSince"] is not None) for row in rows] == [(2, True, True)] * COUNT
    wait_until(lambda: requests(broker, "Fetch") >= 2, 10, "the fetches are counted")
    assert requests(broker, "Fetch") == 2


@pytest.mark.parametrize("inspects", ["true", "false"])
def test_large_first_records_do_not_inflate_the_size_of_a_lag(apus: str, tmp_path: Path, inspects: str) -> None:
    with mirroring_broker(apus, tmp_path / "node", lambda port: [f"apus.inspection.enable={inspects}"]) as broker:
        broker.shell.run("topics create -t orders --partitions 1")
        broker.write("orders", [{"value": b"a" * 500_000}])
        broker.write("orders", [{"value": b"a" * 80}] * 300)
        broker.commit("lg", TopicPartition("orders", 0, 0))
        [row] = broker.shell.json("groups describe -g lg")["partitions"]
        size = sum(file.stat().st_size for file in tmp_path.glob("node/**/orders-0/*.log"))
        assert (row["lag"], row["estimatedLagBytes"]) == (301, size)
        if inspects == "true":
            broker.write("orders", [{"value": b"a"}])
            broker.write("orders", [{"value": b"a" * 500_000}])
            broker.commit("lg", TopicPartition("orders", 0, 301))
            [row] = broker.shell.json("groups describe -g lg")["partitions"]
            assert row["estimatedLagBytes"] == sum(file.stat().st_size for file in tmp_path.glob("node/**/orders-0/*.log")) - size


def test_topics_are_described_together(broker: Broker) -> None:
    for index in range(COUNT):
        broker.shell.run(f"topics create -t t{index} --partitions 1 --config retention.ms={index + 1}000000")
    broker.shell.run("produce -t t1", input="a\n")
    topics = broker.shell.json("topics describe --offsets")
    assert [(topic["configs"], topic["partitions"][0]["latest"]) for topic in topics] == [
        ({"retention.ms": f"{index + 1}000000"}, int(index == 1)) for index in range(COUNT)]
    assert requests(broker, "DescribeConfigs") == 1
    assert 0 < requests(broker, "ListOffsets") < COUNT


def test_topics_are_deleted_together_as_far_as_the_quota_allows(broker: Broker) -> None:
    def delete(prefix: str) -> None:
        assert broker.shell.json(f"topics delete -t {prefix}0 -t {prefix}[0-9] -t {prefix}0") == [
            {"topic": f"{prefix}{index}", "deleted": True, "error": None} for index in range(COUNT)]

    for index in range(COUNT):
        for prefix in "ab":
            broker.shell.run(f"topics create -t {prefix}{index} --partitions 2")
    delete("a")
    assert wait_until(lambda: requests(broker, "DeleteTopics"), 10, "the request is counted") == 1
    broker.shell.run("quotas set --default-user controller_mutation_rate=1")
    delete("b")
    wait_until(lambda: requests(broker, "DeleteTopics") > 2, 10, "the quota has split the topics")


@CALL_COUNTS.mark
def test_a_shutdown_flushes_each_log_once(broker: Broker, tmp_path: Path) -> None:
    broker.node.stop()
    broker.node.environment |= call_counts.environment(tmp_path)
    pid = broker.node.start().process.pid
    broker.shell.run("topics create -t wide --partitions 40")
    broker.write("wide", [{"value": b"a", "partition": index} for index in range(40)])
    before = call_counts.read(tmp_path, pid)
    broker.node.stop()
    calls = call_counts.read(tmp_path, pid) - before
    assert calls["fsync"] + calls["fdatasync"] < 10 * 40


@pytest.mark.parametrize("line", [
    "{kind: Quota, user: NAME, producer_byte_rate: 2048}",
    "{kind: User, name: NAME, mechanisms: [SCRAM-SHA-256], password: {file: password}}",
    "{kind: Role, name: NAME, members: ['User:NAME']}"], ids=["quota", "user", "role"])
def test_apply_reads_no_more_for_a_creation_when_more_exist(broker: Broker, tmp_path: Path, line: str) -> None:
    (tmp_path / "password").write_text("secret")
    sent = []
    for count in (6, 60):
        file = tmp_path / f"{count}.yaml"
        file.write_text("".join(f"- {line.replace('NAME', f'{count}-{index}-' + 'n' * 100)}\n" for index in range(count)))
        before = broker.node.metric('apus_network_sent_bytes_total{listener="PLAINTEXT"}')
        broker.shell.run(f"apply {file} --set s{count}", seconds=120)
        sent.append(broker.node.metric('apus_network_sent_bytes_total{listener="PLAINTEXT"}') - before)
    assert sent[1] < 13 * sent[0]
