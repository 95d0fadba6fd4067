"""The metrics of consumer groups: exactly one broker reports each group, also after its coordinator was killed."""

import re
import shutil
import socket
import tempfile
import urllib.request
import uuid

import pytest
from confluent_kafka.admin import AdminClient, NewTopic

from cluster import Cluster, create_topic, free_port, wait_until
from group_members import fill, make_consumer, poll_until

LINE = re.compile(r"(\w+)(?:\{(.*)\})? (\S+)")


@pytest.fixture(scope="module")
def measured(apus):
    """A cluster whose brokers serve metrics."""
    folder, port = tempfile.mkdtemp(prefix="apus-metrics-"), free_port()
    cluster = Cluster(apus, folder, port, extra=lambda node: [
        f"apus.http.listener=127.0.0.1:{port + 250 + node}", "group.initial.rebalance.delay.ms=0"])
    cluster.start()
    yield cluster
    assert set(cluster.stop().values()) == {0}
    shutil.rmtree(folder)


def samples(cluster, name):
    """The samples of a metric from all running brokers, as (labels, value)."""
    found = []
    for node in cluster.processes:
        for line in cluster.scrape(node).splitlines():
            if (match := LINE.fullmatch(line)) and match[1] == name:
                found.append((dict(re.findall(r'(\w+)="([^"]*)"', match[2] or "")), float(match[3])))
    return found


def lags(cluster, group):
    """Partition and lag of each series of the group."""
    return sorted((labels["topic"], int(labels["partition"]), value)
                  for labels, value in samples(cluster, "apus_group_lag_records") if labels["group"] == group)


def test_scrapers_that_disconnect_before_the_response_do_no_harm(measured):
    port = measured.port + 250
    for _ in range(2):
        with socket.create_connection(("127.0.0.1", port)) as scraper:
            scraper.sendall(b"GET /metrics HTTP/1.1\r\nHost: x\r\n\r\n" * 2)
    with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics", timeout=40) as answer:
        assert b"apus_" in answer.read()


def test_lag_and_rebalances(measured):
    topic, group = f"t-{uuid.uuid4().hex[:8]}", f"g-{uuid.uuid4().hex[:8]}"
    admin = AdminClient({"bootstrap.servers": measured.plain})
    create_topic(admin, NewTopic(topic, 3, 3))
    fill(measured, topic, 30)
    consumer, found = make_consumer(measured, group), []
    consumer.subscribe([topic])
    poll_until([consumer], lambda: len(found) >= 30, 60, "everything is read", found)
    consumer.commit(asynchronous=False)
    fill(measured, topic, 12, first=30)
    expected = [(topic, partition, 4.0) for partition in range(3)]
    wait_until(lambda: lags(measured, group) == expected, 20, "the lag is shown once for each partition")

    def total(name, **wanted):
        return sum(value for labels, value in samples(measured, name) if wanted.items() <= labels.items())
    assert total("apus_groups", protocol="classic", state="Stable") == 1
    assert total("apus_group_members", protocol="classic") == 1
    assert total("apus_group_rebalances_total", protocol="classic", cause="member joined") == 1
    assert total("apus_group_lag_omitted") == 0

    coordinator = admin.describe_consumer_groups([group])[group].result(20).coordinator.id
    measured.kill(coordinator)
    try:
        wait_until(lambda: lags(measured, group) == expected, 20, "the next coordinator shows the same")
        assert total("apus_group_members") == 1
    finally:
        measured.start(coordinator)
    consumer.close()
    wait_until(lambda: total("apus_groups", state="Empty") == 1, 20, "the group is empty")
