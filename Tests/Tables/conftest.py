"""scripts/tables.sh runs these tests."""

import os
import socket

import pytest

# The readers contain AWS's libraries, which read their variables when they are loaded. No request may leave the machine,
# even if the catalog names a wrong endpoint, so the default endpoints and the proxies are a port that refuses connections.
CLOSED = socket.socket()
CLOSED.bind(("127.0.0.1", 0))
for name in list(os.environ):
    if name.startswith(("AWS_", "PYICEBERG_")) or name.lower().endswith("_proxy"):
        del os.environ[name]
os.environ.update(
    dict.fromkeys(["AWS_ENDPOINT_URL", "AWS_EC2_METADATA_SERVICE_ENDPOINT", "http_proxy", "https_proxy"],
                  f"http://127.0.0.1:{CLOSED.getsockname()[1]}"),
    AWS_EC2_METADATA_DISABLED="true", AWS_REGION="us-east-1", AWS_DEFAULT_REGION="us-east-1", AWS_CONFIG_FILE=os.devnull,
    AWS_SHARED_CREDENTIALS_FILE=os.devnull, no_proxy="127.0.0.1,localhost")

# A failed assertion in these modules shows its values too.
pytest.register_assert_rewrite("lake", "readers", "records")

from lake import running_lake, running_node
from readers import clickhouse


@pytest.fixture(scope="session", autouse=True)
def dropped_catalogs():
    """ClickHouse takes minutes to exit while it has the catalogs of clusters that have stopped."""
    yield
    for name in str(clickhouse().query("SHOW DATABASES LIKE 'apus%'", "TSV")).split():
        clickhouse().query(f"DROP DATABASE {name}")


@pytest.fixture(scope="session", params=["directory", "minio"])
def store_kind(request):
    return request.param


@pytest.fixture(scope="module")
def lake(store_kind, tmp_path_factory):
    """Three nodes with logins and ACLs, which the tests of a file share."""
    with running_lake(tmp_path_factory.mktemp("lake"), store_kind) as lake:
        yield lake


@pytest.fixture
def own_lake(store_kind, tmp_path):
    """The same for one test that injects faults."""
    with running_lake(tmp_path, store_kind) as lake:
        yield lake


@pytest.fixture
def small_lake(tmp_path):
    """One node without logins that can mirror."""
    with running_node(tmp_path / "small") as lake:
        yield lake
