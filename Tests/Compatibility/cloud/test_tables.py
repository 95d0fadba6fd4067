"""A table on one node, read without Iceberg's readers. Tests/Tables has the tests with them."""

import signal

import fastavro
from cluster import wait_until
from command_line import Shell
from managed import MANAGEMENT
from mirrors import apus_node
from records import produce
from registries import ENABLED, Registry, avro, framed


def test_a_table_has_each_record_once_after_a_kill(apus, tmp_path):
    def lines(port):
        return [*ENABLED, f"apus.management.listeners=PLAINTEXT://127.0.0.1:{port + MANAGEMENT}"]

    def read(url):
        with open(node.store / url.split("/", 3)[3], "rb") as file:
            return list(fastavro.reader(file))

    def load(end):
        status, table = api.request("GET", "/iceberg/v1/namespaces/topics/tables/shop_orders")
        return status == 200 and table["metadata"]["snapshots"][-1]["summary"]["apus.positions"].startswith(f"0:{end}:") and table

    def listed():
        [row] = [line.split() for line in shell.run("tables list").stdout.splitlines() if line.startswith("shop.orders ")]
        return row[:4]

    # The metadata of this column nests more deeply than the JSON of the API may. A value has one byte.
    deep = "int"
    for level in range(13):
        deep = {"type": "record", "name": f"Level{level}", "fields": [{"name": "inner", "type": deep}]}

    with apus_node(apus, tmp_path, lines).start() as node:
        api, shell = Registry(node).await_leader(), Shell(apus, "-b", node.address)
        schema_id = api.register("shop.orders-value", avro("Order", id="long", deep=deep))
        shell.run("topics create --topic shop.orders --partitions 1 --replication-factor 1")
        produce({"bootstrap.servers": node.address}, "shop.orders", [framed(schema_id, b"\x02\0"), b"not Avro"])
        shell.run("configs set --topic shop.orders apus.table=append apus.table.lag.ms=100")
        wait_until(lambda: load(2), 20, f"the table has the first records; see {tmp_path}")
        produce({"bootstrap.servers": node.address}, "shop.orders", [framed(schema_id, b"\x0e\0")])
        node.stop(signal.SIGKILL)
        node.start()
        table = wait_until(lambda: load(3), 20, f"the table has all records; see {tmp_path}")["metadata"]

        ids = {field["name"]: field["id"] for field in table["schemas"][-1]["fields"]}
        files = [entry["data_file"] for manifest in read(table["snapshots"][-1]["manifest-list"])
                 for entry in read(manifest["manifest_path"]) if entry["status"] != 2]

        def statistic(name, column):
            return [pair["value"] for file in files for pair in file[name] if pair["key"] == ids[column]]

        assert sum(file["record_count"] for file in files) == 3
        assert sorted(int.from_bytes(bound, "little") for bound in statistic("upper_bounds", "id")) == [1, 7]
        assert sum(statistic("null_value_counts", "_kafka_error")) == 2
        assert shell.json("tables describe --topic shop.orders")["rows"] == "3"

        # A round that began before the coordinator was back may have failed. The table is then "waiting" until a later report.
        wait_until(lambda: listed() == ["shop.orders", "append", "current", "0"], 20, f"the table is current; see {tmp_path}")
        assert {"Table:      topics.shop_orders", "Rows:       3"} <= set(shell.run("tables describe -t shop.orders").stdout.splitlines())
        assert "Note:       1 row with an error; the first: " in shell.run("tables describe -t shop.orders").stdout
        sample = api("GET", "tables/shop.orders/rows")
        place = sample["columns"].index({"name": "id", "type": "long"})
        assert {row[place] for row in sample["rows"]} == {"1", "7", None}
        assert "has no table" in shell.error("tables describe -t __apus_tables")
        assert "apus tables rebuild" in shell.error("configs set --topic shop.orders apus.table=upsert")
        gauges = {"rows": 3, "files": len(files), "bytes": sum(file["file_size_in_bytes"] for file in files), "lag_records": 0,
                  "waiting": 0, "skipped_records": 0}
        wait_until(lambda: {name: node.metric(f'apus_table_{name}{{topic="shop.orders"}}') for name in gauges} == gauges,
                   20, f"the gauges are {gauges}")
