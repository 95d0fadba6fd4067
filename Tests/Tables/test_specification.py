"""What Iceberg's table specification demands of a writer of format version 2, and its OpenAPI file of a catalog.

The files are read without Iceberg's readers, which forgive much.
"""

import json
import time
import urllib.parse
from random import Random

import fastavro
import pyarrow.parquet
import pytest
from lake import DAY_MS
from pyiceberg.catalog.rest import RestCatalog
from registries import avro
from s3_servers import ACCESS, SECRET
from stores import call
from topics import set_config

EXISTING, ADDED, DELETED = range(3)
TABLES = "/iceberg/v1/namespaces/topics/tables"
HISTORY = {"apus.table.history.ms": "-1"}


def path_of(lake, url):
    assert url.startswith("s3://")
    return lake.store.path / url.split("/", 3)[3]


def check_avro_schema(kind):
    """Everything has an id, a union makes a value optional with the default null, and a map is an array of pairs."""
    if isinstance(kind, list):
        assert len(kind) == 2 and kind[0] == "null"
        check_avro_schema(kind[1])
    elif isinstance(kind, dict) and kind["type"] == "array":
        assert len(kind["items"]["fields"]) == 2 if kind.get("logicalType") == "map" else "element-id" in kind
        check_avro_schema(kind["items"])
    elif isinstance(kind, dict):
        for field in kind.get("fields", []):
            assert "field-id" in field and (not isinstance(field["type"], list) or field["default"] is None)
            check_avro_schema(field["type"])


def read_avro(lake, url):
    """The header and the records."""
    with open(path_of(lake, url), "rb") as file:
        reader = fastavro.reader(file)
        check_avro_schema(json.loads(reader.metadata["avro.schema"]))
        return reader.metadata, list(reader)


def check_file(lake, file):
    """The counts and the bounds hold for the rows. Returns the rows."""
    path = path_of(lake, file["file_path"])
    table = pyarrow.parquet.read_table(path)
    assert (file["record_count"], file["file_size_in_bytes"]) == (table.num_rows, path.stat().st_size)
    assert file["split_offsets"] == sorted(file["split_offsets"])
    lower, upper, nulls = ({pair["key"]: pair["value"] for pair in file[name]}
                           for name in ("lower_bounds", "upper_bounds", "null_value_counts"))
    for field, column in zip(table.schema, table.columns, strict=True):
        number = int(field.metadata[b"PARQUET:field_id"])
        assert number <= 2_147_483_447 or file["content"] == 1
        assert nulls.get(number, column.null_count) == column.null_count
        if pyarrow.types.is_integer(field.type) or pyarrow.types.is_string(field.type):
            decode = bytes.decode if pyarrow.types.is_string(field.type) else lambda bound: int.from_bytes(bound, "little", signed=True)
            values = column.drop_null().to_pylist()
            assert number not in lower or all(decode(lower[number]) <= value for value in values)
            assert number not in upper or all(decode(upper[number]) >= value for value in values)
    return table.to_pylist()


def read_manifest(lake, metadata, manifest):
    header, entries = read_avro(lake, manifest["manifest_path"])
    [spec] = [spec for spec in metadata["partition-specs"] if spec["spec-id"] == manifest["partition_spec_id"]]
    assert manifest["manifest_length"] == path_of(lake, manifest["manifest_path"]).stat().st_size
    assert (header["format-version"], header["content"]) == ("2", ["data", "deletes"][manifest["content"]])
    assert (int(header["partition-spec-id"]), json.loads(header["partition-spec"])) == (spec["spec-id"], spec["fields"])
    assert json.loads(header["schema"])["schema-id"] == int(header["schema-id"])
    [file] = [field["type"] for field in json.loads(header["avro.schema"])["fields"] if field["field-id"] == 2]
    [partition] = [field["type"] for field in file["fields"] if field["field-id"] == 102]
    assert [field["field-id"] for field in partition["fields"]] == [field["field-id"] for field in spec["fields"]]
    assert len(manifest["partitions"]) == len(spec["fields"])
    for status, name in enumerate(["existing", "added", "deleted"]):
        counts = [entry["data_file"]["record_count"] for entry in entries if entry["status"] == status]
        assert (manifest[f"{name}_files_count"], manifest[f"{name}_rows_count"]) == (len(counts), sum(counts))
    live = [entry["sequence_number"] for entry in entries if entry["status"] != DELETED]
    assert manifest["min_sequence_number"] == min(live, default=manifest["sequence_number"])
    for entry in entries:
        assert entry["data_file"]["content"] == manifest["content"]
        assert (entry["snapshot_id"] == manifest["added_snapshot_id"]) == (entry["status"] != EXISTING)
    return entries


def check_deletes(lake, entry, live):
    file = entry["data_file"]
    target = live[file["referenced_data_file"]]
    assert target["sequence_number"] <= entry["sequence_number"] and target["data_file"]["partition"] == file["partition"]
    rows = [(row["file_path"], row["pos"]) for row in check_file(lake, file)]
    assert rows == sorted(set(rows)) and {path for path, _ in rows} == {file["referenced_data_file"]}
    assert rows[-1][1] < target["data_file"]["record_count"]


def check_snapshot(lake, metadata, snapshot, before):
    """`before` has the live entries of the parent, by path. Returns those of this snapshot."""
    manifests = read_avro(lake, snapshot["manifest-list"])[1]
    entries = [entry for manifest in manifests for entry in read_manifest(lake, metadata, manifest)]
    by_path = {entry["data_file"]["file_path"]: entry for entry in entries}
    assert len(by_path) == len(entries)
    live = {path: entry for path, entry in by_path.items() if entry["status"] != DELETED}
    added, removed = ({path for path, entry in by_path.items() if (entry["status"], entry["snapshot_id"]) == (status, snapshot["snapshot-id"])}
                      for status in (ADDED, DELETED))
    assert (added, removed) == (live.keys() - before.keys(), before.keys() - live.keys())
    for path, entry in by_path.items():
        for name in "sequence_number", "file_sequence_number":
            assert entry[name] == (before[path][name] if path in before else snapshot["sequence-number"])
    for path in added:
        if live[path]["data_file"]["content"] == 1:
            check_deletes(lake, live[path], live)
        else:
            check_file(lake, live[path]["data_file"])

    def row_count(among):
        return sum(entry["data_file"]["record_count"] * (1, -1)[entry["data_file"]["content"]] for entry in among.values())

    summary, kinds = snapshot["summary"], {live[path]["data_file"]["content"] for path in added}
    assert int(summary["total-records"]) - int(summary["total-position-deletes"]) == row_count(live)
    assert {"append": not removed and 1 not in kinds, "replace": row_count(live) == row_count(before), "overwrite": True,
            "delete": 0 not in kinds}[summary["operation"]]
    return live


def check_table(lake, topic):
    """Checks the whole history, and returns its operations."""
    table = lake.api("GET", f"{TABLES}/{topic}")
    metadata, live, parent = table["metadata"], {}, {"sequence-number": 0, "timestamp-ms": 0}
    assert json.loads(path_of(lake, table["metadata-location"]).read_text()) == metadata
    schemas, specs = {schema["schema-id"]: schema for schema in metadata["schemas"]}, metadata["partition-specs"]
    assert metadata["format-version"] == 2
    assert metadata["last-column-id"] >= max(field["id"] for field in schemas[metadata["current-schema-id"]]["fields"])
    assert metadata["default-spec-id"] in [spec["spec-id"] for spec in specs]
    assert metadata["default-sort-order-id"] in [order["order-id"] for order in metadata["sort-orders"]]
    assert len({json.dumps(spec["fields"]) for spec in specs}) == len(specs)
    fields = {(field["field-id"], field["source-id"], field["transform"]) for spec in specs for field in spec["fields"]}
    assert len({field[0] for field in fields}) == len({field[1:] for field in fields}) == len(fields)
    assert metadata["last-partition-id"] == max(fields)[0]
    for snapshot, logged in zip(metadata["snapshots"], metadata["snapshot-log"], strict=True):
        assert snapshot.get("parent-snapshot-id") == parent.get("snapshot-id") and snapshot["schema-id"] in schemas
        assert snapshot["sequence-number"] > parent["sequence-number"] and snapshot["timestamp-ms"] >= parent["timestamp-ms"]
        assert logged.items() <= snapshot.items()
        live, parent = check_snapshot(lake, metadata, snapshot, live), snapshot
    assert metadata["current-snapshot-id"] == metadata["refs"]["main"]["snapshot-id"] == parent["snapshot-id"]
    assert metadata["last-sequence-number"] == parent["sequence-number"] and metadata["last-updated-ms"] >= parent["timestamp-ms"]
    return {snapshot["summary"]["operation"] for snapshot in metadata["snapshots"]}


def test_the_history_of_a_table_with_upserts_is_valid(small_lake):
    lake, random = small_lake, Random(1)
    topic = lake.topic(2, HISTORY, mode="upsert")
    for turn in range(20):
        lake.write(topic, [{"partition": key % 2, "key": str(key), "value": b"x" if turn % 4 < 3 else None}
                           for key in random.sample(range(200), 20 if turn else 200)])
        lake.catch_up(topic)
    lake.wait(topic, lambda: "replace" in json.dumps(lake.api("GET", f"{TABLES}/{topic}")["metadata"]["snapshots"]), "files are merged")
    assert check_table(lake, topic) == {"append", "replace", "overwrite", "delete"}


def test_the_history_of_a_table_with_new_columns_partitions_and_retention_is_valid(small_lake):
    lake = small_lake
    topic, old = lake.topic(1, HISTORY), int(time.time() * 1000) - 9 * DAY_MS
    for kind, layout in [("int", "day(_kafka_timestamp)"), ("int", "bucket(4, id)"), ("long", "bucket(4, id), truncate(2, name)"),
                         ("long", "bucket(4, id)")]:
        set_config(lake.admin, topic, apus_table_partition_by=layout)
        encode = lake.avro(topic, avro("Order", id=kind, name="string"))
        lake.write(topic, [{"value": encode({"id": number, "name": "zéro"[number:] * 40}), "timestamp": old} for number in range(-3, 3)])
        lake.catch_up(topic)
    set_config(lake.admin, topic, apus_table_retention_ms=str(DAY_MS))
    lake.wait(topic, lambda: lake.status(topic).get("rows") == "0", "all files are dropped")
    assert check_table(lake, topic) >= {"append", "delete"}
    assert lake.readers.rows(topic) == []


def test_every_endpoint_of_the_catalog_responds_and_names_what_is_missing(small_lake):
    lake = small_lake
    lake.write(topic := lake.topic(), [b"x"])
    lake.catch_up(topic)
    config = lake.api("GET", "/iceberg/v1/config")
    assert (config["defaults"], config["overrides"]) == ({}, {})
    members = {"namespaces": {"namespaces"}, "{namespace}": {"namespace", "properties"}, "tables": {"identifiers"},
               "{table}": {"metadata-location", "metadata", "config"}, "credentials": {"storage-credentials"}}
    for method, route in map(str.split, config["endpoints"]):
        url = lake.readers.uri + route.replace("/{prefix}", "")
        status, body = call(url.format(namespace="topics", table=topic) + "?pageToken=", method)
        assert (status, set(json.loads(body or "{}"))) == ((200, members[route.split("/")[-1]]) if method == "GET" else (204, set())), route
        # The second is how Spark asks for the snapshots of a table.
        unknown = [("other", topic), (urllib.parse.quote(f"topics\x1f{topic}"), "snapshots")] * ("{namespace}" in route)
        for namespace, table in unknown + [("topics", "other")] * ("{table}" in route):
            status, body = call(url.format(namespace=namespace, table=table), method)
            assert status == 404, route
            if method == "GET":
                error, kind = json.loads(body)["error"], "NoSuchTableException" if "{table}" in route else "NoSuchNamespaceException"
                assert (error["type"], error["code"]) == (kind, 404) and error["message"]


def test_a_reader_with_its_own_keys_reads_the_bucket(lake, store_kind):
    if store_kind != "minio":
        pytest.skip("only a bucket has keys")
    lake.write(topic := lake.topic(), [b"x"])
    rows, store = lake.rows(topic), lake.store.server.url
    table = RestCatalog("apus", uri=lake.readers.uri, credential=":".join(lake.login), **{
        "header.X-Iceberg-Access-Delegation": "none", "s3.endpoint": store, "s3.region": "us-east-1", "s3.access-key-id": ACCESS,
        "s3.secret-access-key": SECRET}).load_table(f"topics.{topic}")
    assert (table.io.properties["s3.endpoint"], table.io.properties["s3.access-key-id"]) == (store, ACCESS)
    assert table.scan().to_arrow().to_pylist() == rows
