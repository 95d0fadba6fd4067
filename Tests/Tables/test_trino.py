"""Trino, which has Iceberg's Java library. It reads MinIO with its own keys, and every address that it gets is on loopback."""

import json
import re
import subprocess
import time
import urllib.request

import pytest
from cluster import PATIENCE, ROOT, free_port, wait_until
from lake import DAY_MS, running_lake
from registries import avro
from s3_servers import ACCESS, SECRET
from stores import DIRECT, sealed
from topics import set_config

# `make setup-readers` installs it.
PREFIX = ROOT / ".local" / "trino"


class Trino:
    def __init__(self, folder, lake):
        """The catalog is that of the manual."""
        port, store, home = free_port(), lake.store.server.url, PREFIX / "opt" / "trino-server"
        self.url, self.log = f"http://127.0.0.1:{port}", folder / "server.log"
        [catalog] = re.findall(r"```properties\n(connector.name=iceberg\n.*?)```", (ROOT / "docs/use/tables.md").read_text(), re.DOTALL)
        catalog = catalog.replace("http://localhost:8080", lake.api.url).replace("USER:PASSWORD", ":".join(lake.login))
        assert lake.api.url in catalog
        for name in "etc/catalog", "plugin":
            (folder / name).mkdir(parents=True)
        (folder / "plugin/iceberg").symlink_to(home / "plugin/iceberg")
        (folder / "etc/catalog/apus.properties").write_text(catalog + "\n".join([
            f"s3.endpoint={store}", "s3.region=us-east-1", "s3.path-style-access=true", f"s3.aws-access-key={ACCESS}",
            f"s3.aws-secret-key={SECRET}"]))
        (folder / "etc/config.properties").write_text("\n".join([
            "node.environment=test", "node.bind-ip=127.0.0.1", "node.internal-address=127.0.0.1", f"http-server.http.port={port}",
            f"discovery.uri={self.url}"]))
        with open(self.log, "wb") as log:
            self.process = subprocess.Popen(
                [PREFIX / "bin/java", "-Xmx1g", "-XX:TieredStopAtLevel=1", "-Djdk.attach.allowAttachSelf=true", "-Duser.timezone=UTC",
                 "-Dcom.sun.management.jmxremote.host=127.0.0.1", "-Djava.rmi.server.hostname=127.0.0.1",
                 "-Dfile.encoding=UTF-8", "-Dconfig=etc/config.properties", "-cp", f"{home}/lib/*", "io.trino.server.TrinoServer"],
                cwd=folder, stdout=log, stderr=log, env=sealed(store, HOME=str(folder)))

    def is_ready(self):
        assert self.process.poll() is None, f"Trino has ended; see {self.log}"
        return "SERVER STARTED" in self.log.read_text() and self.query("SELECT 1 FROM system.runtime.nodes WHERE state = 'active'")

    def query(self, sql):
        headers = {"X-Trino-User": "test", "X-Trino-Catalog": "apus", "X-Trino-Schema": "topics"}
        request, rows = urllib.request.Request(f"{self.url}/v1/statement", sql.encode(), headers), []
        while True:
            with DIRECT.open(request, timeout=60 * PATIENCE) as response:
                page = json.load(response)
            assert "error" not in page, (sql, page["error"]["message"])
            rows += page.get("data", [])
            if "nextUri" not in page:
                return rows
            assert page["nextUri"].startswith(self.url + "/")
            request = urllib.request.Request(page["nextUri"], headers=headers)


@pytest.fixture(scope="module")
def lake(tmp_path_factory):
    """Trino's first queries take longer than the usual delete delay."""
    with running_lake(tmp_path_factory.mktemp("lake"), "minio", ["apus.table.delete.delay.ms=3600000"]) as lake:
        yield lake


@pytest.fixture(scope="module")
def trino(lake, tmp_path_factory):
    trino = Trino(tmp_path_factory.mktemp("trino"), lake)
    try:
        wait_until(trino.is_ready, 180, f"Trino has started; see {trino.log}", pause=1)
        yield trino
    finally:
        trino.process.kill()
        trino.process.wait()


def test_trino_has_the_rows_of_the_other_readers(lake, trino):
    topic = lake.topic(2, mode="upsert")
    encode = lake.avro(topic, avro("Order", id="long", tags={"type": "array", "items": "string"}))
    for turn in range(12):
        lake.write(topic, [{"partition": key % 2, "key": str(key), "value": encode({"id": key, "tags": [str(turn)]})}
                           for key in range(0, 100, turn + 1)])
        lake.catch_up(topic)
    lake.write(topic, [{"partition": 1, "key": "7"}])
    expected = sorted([row["id"], row["tags"]] for row in lake.rows(topic))
    assert len(expected) == 99
    assert trino.query(f"SELECT id, tags FROM {topic} ORDER BY id") == expected
    assert trino.query(f"SELECT id, tags FROM {topic} WHERE id > 90 ORDER BY id") == expected[-9:]
    assert [topic] in trino.query("SHOW TABLES")


def test_trino_reads_a_table_with_capitals_and_a_time_of_day(lake, trino):
    topic = lake.topic(name="Shop.Visits")
    encode = lake.avro(topic, avro("Visit", Guest="string", at={"type": "long", "logicalType": "time-micros"}))
    lake.write(topic, [encode({"Guest": "ada", "at": 5})])
    lake.catch_up(topic)
    assert ["shop_visits"] in trino.query("SHOW TABLES")
    assert trino.query('SELECT guest, "at" FROM shop_visits') == [["ada", 5]]


def test_trino_sees_the_history_and_the_changes_of_a_table(lake, trino):
    topic = lake.topic()
    lake.write(topic, [{"value": b"old", "timestamp": int(time.time() * 1000) - 9 * DAY_MS}])
    lake.catch_up(topic)
    first = lake.readers.table(topic).current_snapshot().snapshot_id
    for count in range(2, 7):
        lake.write(topic, [b"new"])
        lake.await_offsets(topic, {0: count})
    set_config(lake.admin, topic, apus_table_retention_ms=str(3 * DAY_MS))
    lake.wait(topic, lambda: len(lake.readers.pyiceberg(topic)) == 5, "the old file is dropped")
    last = lake.readers.table(topic).current_snapshot().snapshot_id
    assert trino.query(f"SELECT _kafka_offset FROM {topic} FOR VERSION AS OF {first}") == [[0]]
    assert trino.query(f'SELECT operation FROM "{topic}$snapshots" WHERE snapshot_id = {last}') == [["delete"]]
    changes = trino.query(f"SELECT _kafka_offset, _change_type FROM TABLE(system.table_changes('topics', '{topic}', {first}, {last}))")
    assert sorted(changes) == [[0, "delete"], *([offset, "insert"] for offset in range(1, 6))]
