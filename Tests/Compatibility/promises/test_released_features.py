"""This version continues the tables, queues and mirrors of every release. released_features.py describes them."""

import base64
import json

import fastavro
import pytest
from cluster import wait_until
from registries import avro
from released_data import ARCHIVES
from released_features import (
    CONNECTOR,
    DEAD_LETTERS,
    OPENED,
    SCHEMAS,
    apply,
    await_table,
    letters,
    opened,
    scalings,
    shown,
    streams_heartbeat,
    worker_of,
    write_rows,
)
from released_store import without_additions


@pytest.fixture(scope="module", params=sorted(ARCHIVES.glob("features-*.tar.xz")), ids=lambda archive: archive.name)
def sites(apus, request, tmp_path_factory):
    """`at_start` is what the API has shown before any test changed it."""
    with opened(apus, request.param, tmp_path_factory.mktemp("released")) as running:
        running.at_start = shown(running)
        yield running


@pytest.fixture
def east(sites):
    return sites.east


@pytest.fixture
def west(sites):
    return sites.west


def continued_table(east, topic, keys):
    """Appends records. Returns the table's metadata once it has them, and its files."""
    def stored(url):
        return east.folder / "store" / url.split("/", 3)[3]

    def read(url):
        with open(stored(url), "rb") as file:
            return list(fastavro.reader(file))

    east.shell.run(f"configs set --topic {topic} apus.table.lag.ms=100")
    write_rows(east, topic, keys)
    table = await_table(east, topic, 6 + len(keys))
    files = [entry["data_file"] for manifest in read(table["snapshots"][-1]["manifest-list"])
             for entry in read(manifest["manifest_path"]) if entry["status"] != 2]
    for file in files:
        assert stored(file["file_path"]).stat().st_size == file["file_size_in_bytes"]
    return table, files


def set_aside(east, topic):
    [name] = [row["topic"] for row in east.shell.json("mirror export")["data"] if row["topic"].endswith(topic)]
    records = map(json.loads, east.shell.run("mirror export", name).stdout.splitlines())
    return [(record["offset"], base64.b64decode(record["value"])) for record in records]


def test_the_api_shows_what_the_release_has_shown(sites):
    expected = json.loads((sites.folder / "shown.json").read_text())
    assert without_additions(sites.at_start, expected) == expected


def test_no_schema_id_is_used_again(east, west):
    assert east.api.register("orders-value", SCHEMAS["orders-value"]) == 1
    assert east.api.register("later", avro("Later")) > len(SCHEMAS)
    assert west.api.register("own", avro("Own")) > 1_000_000


def test_a_table_continues_without_a_gap_or_a_repeat(east):
    table, files = continued_table(east, "orders", "e")
    [column] = [field["id"] for field in table["schemas"][-1]["fields"] if field["name"] == "_kafka_offset"]
    offsets = []
    for file in files:
        first, last = (int.from_bytes(pair["value"], "little") for name in ("lower_bounds", "upper_bounds")
                       for pair in file[name] if pair["key"] == column)
        assert file["record_count"] == last - first + 1
        offsets += range(first, last + 1)
    assert sorted(offsets) == list(range(7))


def test_an_upsert_replaces_the_rows_that_the_release_has_written(east):
    _, files = continued_table(east, "stock", "ae")
    rows = sum(file["record_count"] * (1 if file["content"] == 0 else -1) for file in files)
    assert rows == len("abcde")


def test_waiting_letters_are_written_and_only_the_released_job_comes_again(east):
    east.create("dlq.waiting", DEAD_LETTERS)
    with worker_of(east, "waiting") as (_, jobs):
        assert jobs == {3: 2}
        wait_until(lambda: len(letters(east, "waiting")) >= 2, 20, "the letters are written", 0.2)
    assert (letters(east, "waiting"), east.values("dlq.waiting")) == ([1, 2], [b"job 1", b"job 2"])


def test_a_letter_that_was_sent_back_is_not_sent_again(east):
    assert letters(east, "redriven") == [2]
    east.shell.run("groups redrive -g redriven --all")
    assert east.values("redriven-jobs")[5:] == [b"job 1", b"job 2"]


def test_the_member_of_a_streams_group_keeps_its_epoch(sites, east):
    epoch = sites.at_start["streams groups"][0]["Members"][0]["MemberEpoch"]
    response = streams_heartbeat(east, epoch)
    assert (response["ErrorCode"], response["MemberEpoch"]) == (0, epoch)


@pytest.mark.parametrize(("question", "answer"), [
    ("User:ann write topic:shop.carts", "allowed"), ("User:ann write topic:shop.pay", "denied"),
    ("User:bob write topic:shop.pay --member-of shop-team", "allowed")])
def test_roles_apply_to_their_members(east, question, answer):
    assert east.shell.run(f"acls explain {question}", code=None).stdout.split(":")[0] == answer


def test_a_protected_topic_is_not_deleted(east):
    assert "apus.deletion.protection" in east.shell.error("topics delete --topic orders")


def test_a_set_prunes_what_it_has_created(east):
    apply(east, ["declared"], "--prune", "--yes")
    assert {"declared", "dropped"} & set(east.api.list("topics", "name")) == {"declared"}


@pytest.mark.parametrize(("direction", "name", "values"), [
    ("there", "standby", [b"shared"]), ("back", "failed-back", [b"shared", b"new"]), ("back", "reversed", [b"shared"])])
def test_a_mirror_continues(sites, direction, name, values):
    mirror, topic = getattr(sites, direction)[name], f"{name}-topic"
    mirror.source.append(topic, b"later")
    mirror.await_ends(topic)
    assert mirror.target.values(topic) == [*values, b"later"]
    assert mirror.target.is_read_only(topic)
    assert mirror.target.committed(f"{name}-readers", topic).offset == 1


def test_the_records_that_a_failback_has_set_aside_are_exported(east):
    assert set_aside(east, "failed-back-topic") == [(1, b"stranded")]


def test_a_mirror_that_has_failed_over_fails_back(sites, east):
    mirror, topic = sites.back["failed-over"], "failed-over-topic"
    [turned] = mirror.turn("failback")["topics"]
    assert (turned["action"], [one["diverged_at"] for one in turned["partitions"]]) == ("cut", ["1"])
    mirror.await_ends(topic)
    assert (east.values(topic), set_aside(east, topic)) == ([b"shared", b"new"], [(1, b"stranded")])


def test_a_connector_keeps_its_history(sites, west):
    sites.worker.configs["db"] = CONNECTOR | {"tasks.max": "2"}
    west.api("PUT", "connect/shop", {"urls": [sites.worker.url], "tasks_per_worker": 2})
    [(time, reason)] = wait_until(lambda: scalings(west), 20, "the history is shown", 0.2)
    assert (time < OPENED, "from 1 to 2" in reason) == (True, True)
