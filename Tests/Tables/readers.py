"""Three readers of Iceberg tables. They get only a broker's address and a login. conftest.py keeps them on loopback."""

import functools
import math

import chdb.session
import polars
import pyarrow
import pyarrow.parquet
from pyiceberg.catalog.rest import RestCatalog
from registries import fresh


@functools.cache
def clickhouse():
    session = chdb.session.Session()
    session.query("SET allow_database_iceberg = 1, output_format_arrow_string_as_string = 0, session_timezone = 'UTC'")
    return session


def table_name(topic):
    return "topics." + topic.replace(".", "_")


def in_log_order(rows):
    return sorted(rows, key=lambda row: (row["_kafka_partition"], row["_kafka_offset"], row["_kafka_epoch"]))


def comparable(value):
    """Without what a reader cannot tell apart: text and bytes, a null and an empty list, a null and a struct of nulls."""
    if isinstance(value, dict):
        return {name: each for name, inner in value.items() if (each := comparable(inner)) is not None} or None
    if isinstance(value, list | tuple):
        return [comparable(each) for each in value] or None
    if isinstance(value, float) and math.isnan(value):
        return "NaN"
    return value.encode() if isinstance(value, str) else value


class Readers:
    def __init__(self, url, login=None):
        """`login` is a user and a password."""
        self.uri, self.endpoint, self.login = f"{url}/iceberg", f"{url}/iceberg/s3/", login
        options = {"s3.endpoint": self.endpoint, "s3.region": "us-east-1"}
        if login:
            options["auth"] = {"type": "basic", "basic": {"username": login[0], "password": login[1]}}
        self.catalog = RestCatalog("apus", uri=self.uri, **options)

    def table(self, topic):
        table = self.catalog.load_table(table_name(topic))
        assert table.config["s3.endpoint"] == self.endpoint and table.config["s3.region"]
        return table

    @functools.cached_property
    def database(self):
        name = fresh("apus")
        login = f", catalog_credential = '{':'.join(self.login)}'" if self.login else ""
        clickhouse().query(f"CREATE DATABASE {name} ENGINE = DataLakeCatalog('{self.uri}/v1') SETTINGS catalog_type = 'rest', "
                           f"warehouse = 'apus', storage_endpoint = '{self.endpoint}'{login}")
        return name

    def select(self, topic, columns, condition=None):
        query = f"SELECT {columns} FROM {self.database}.`{table_name(topic)}`" + (f" WHERE {condition}" if condition else "")
        return pyarrow.ipc.open_file(clickhouse().query(query, "Arrow").bytes()).read_all().to_pylist()

    def pyiceberg(self, topic, condition=None):
        return in_log_order(self.table(topic).scan(condition or "true").to_arrow().to_pylist())

    def polars(self, topic, condition=True):
        return in_log_order(polars.scan_iceberg(self.table(topic)).filter(condition).collect().to_arrow().to_pylist())

    def rows(self, topic, condition=None, sql=None):
        """The rows on which PyIceberg and ClickHouse agree. `sql` is the condition for ClickHouse, if it differs."""
        rows = self.pyiceberg(topic, condition)
        assert comparable(in_log_order(self.select(topic, "*", sql or condition))) == comparable(rows)
        # ClickHouse may count from the metadata alone.
        assert self.select(topic, "count() AS n", sql or condition) == [{"n": len(rows)}]
        return rows

    def stored_rows(self, topic):
        """The rows of the data files, with exact nulls and checked pages."""
        table, rows = self.table(topic), []
        for task in table.scan().plan_files():
            with table.io.new_input(task.file.file_path).open() as file:
                rows += pyarrow.parquet.ParquetFile(file, page_checksum_verification=True).read().to_pylist()
        return in_log_order(rows)
