"""This version opens the store and the `__apus_*` topics of every release whole. released_store.py describes them."""

import copy
import json
import math
import shutil

import pytest
from cluster import free_port, wait_until
from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient
from receivers import SECRET, running_receivers
from released_data import ARCHIVES, DATA, NODES, flush, offsets, read, record, reopened, run, unpack, whole
from released_store import (
    COMMITTED,
    OPENED,
    RECORDS,
    STORE_TOPICS,
    ShiftedCluster,
    opened,
    queue_record,
    shown,
    without_additions,
)

# The offsets of the committed records of each partition, and the next offset.
EXPECTED = {
    "tiered": (range(RECORDS), RECORDS),
    "tiered-compacted": (range(RECORDS, 2 * RECORDS), 2 * RECORDS),
    "cloud": ([*range(RECORDS), RECORDS + 2], RECORDS + 4),
}


@pytest.fixture(scope="module", params=sorted(ARCHIVES.glob("store-*.tar.xz")), ids=lambda archive: archive.name)
def archive(request):
    return request.param


@pytest.fixture(scope="module")
def receivers(archive):
    """New ones for each archive, which have no notification of another."""
    with running_receivers() as server:
        yield server


def shown_if_available(api):
    """None while the node is too busy with its start to answer in time."""
    try:
        responses = shown(api)
    except AssertionError as failure:
        if "the inspector does not answer" not in str(failure) and "it does not respond" not in str(failure):
            raise
        return None
    # These two routes answer without the inspector's part.
    return None if None in (responses["receivers"][0]["queued"], responses["note"][0]["tags"]) else responses


@pytest.fixture(scope="module")
def released(apus, archive, receivers, tmp_path_factory):
    """The running cluster. `at_start` is what its API has shown before any test changed it."""
    with opened(apus, archive, tmp_path_factory.mktemp("released"), receivers.url) as cluster:
        cluster.at_start = wait_until(lambda: shown_if_available(cluster.api), 20, "the inspector answers")
        yield cluster


@pytest.fixture
def unpacked(apus, archive, tmp_path):
    """A cluster that has not started."""
    cluster = ShiftedCluster(apus, tmp_path / "cluster", free_port())
    unpack(archive, cluster)
    cluster.set_clock(OPENED)
    return cluster


def as_if_stored(responses):
    """The inspector stores the report of the second day at some time after its start. From then on, means have one decimal."""
    responses = copy.deepcopy(responses)
    for point in responses["report from the history"][0]["points"]:
        for name in "probe_ms", "bytes_in_per_second", "bytes_out_per_second":
            if point[name] is not None:
                point[name] = math.floor(point[name] * 10 + 0.5) / 10
    return responses


def assert_is_whole_and_continues(cluster, topic):
    stored, end = EXPECTED[topic]
    # The compacted topic has each record for the second time.
    repeated = RECORDS if topic == "tiered-compacted" else 0
    producer = Producer({"bootstrap.servers": cluster.plain, "enable.idempotence": True})
    for node in NODES:
        queue_record(producer, topic, node, end - repeated)
    flush(producer)
    assert {node: whole(found) for node, found in read(cluster, topic).items()} == {
        node: [(offset, *record(node, offset - repeated)) for offset in [*stored, end]] for node in NODES}


def committed(cluster):
    return [fields[:3] for fields in offsets(AdminClient({"bootstrap.servers": cluster.plain}), "reader")]


@pytest.mark.parametrize("topic", STORE_TOPICS)
def test_topics_in_the_store_keep_their_records_and_continue(released, topic):
    assert_is_whole_and_continues(released, topic)


def test_the_api_shows_the_alerts_findings_reports_usage_and_notes_that_the_release_has_shown(released):
    expected = json.loads((released.folder / "shown.json").read_text())
    assert as_if_stored(without_additions(released.at_start, expected)) == as_if_stored(expected)


def test_a_queued_notification_is_delivered(released, receivers):
    run(released, "alerts", "receivers", "add", "ops", "--format", "webhook", "--url", f"{receivers.url}/ops",
        "--secret", SECRET)
    sent = wait_until(lambda: receivers.findings("/ops"), 30, "the notification arrives")[0]
    [stored] = [finding for finding in released.at_start["open findings"] if finding["rule"] == "billing"]
    assert (sent["id"], sent["state"], sent["value"]) == (stored["id"], "firing", "its lag is 18 records, above 10 records")


def test_the_store_alone_passes_its_check_and_restores_the_cluster(unpacked):
    assert unpacked.cloud("check", "--store", "store")["whole"]
    for node in NODES:
        shutil.rmtree(unpacked.folder / DATA[node])
        unpacked.cloud("restore", "-c", f"{node}/server.properties", "--join" if node else "--brokers=0,1,2")
    with reopened(unpacked, ["orders", *STORE_TOPICS]):
        for topic in STORE_TOPICS:
            assert_is_whole_and_continues(unpacked, topic)
        assert committed(unpacked) == COMMITTED
        assert unpacked.api.list("users", "name") == ["alice"]
