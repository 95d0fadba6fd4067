"""The fixture `apus_cluster` and the marker `apus`. pytest loads this module when the package is installed."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import pytest

from .cluster import Cluster, ClusterError, partitions_by_topic

_OPTIONS = ("topics", "configs", "timeout")


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line(
        "markers", "apus(topics=..., configs=..., timeout=...): the topics and broker configs of `apus_cluster`")


@pytest.fixture
def apus_cluster(request: pytest.FixtureRequest) -> Iterator[Cluster]:
    """A new Apus cluster for this test, with `bootstrap_servers`, `schema_registry_url` and `console_url`."""
    cluster = Cluster(**_options(request.node))
    try:
        cluster.start()
    except ClusterError as error:
        # The node's message is the cause. A traceback through this package would only hide it.
        raise pytest.fail.Exception(str(error), pytrace=False) from None
    yield cluster
    cluster.stop()


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_makereport(item: pytest.Item, call: pytest.CallInfo[None]) -> None:
    """Adds the node's log to the report of a failed test."""
    cluster = getattr(item, "funcargs", {}).get("apus_cluster")
    if isinstance(cluster, Cluster) and call.excinfo is not None:
        item.add_report_section(call.when, "Apus log", cluster.log)


def _options(test: pytest.Item) -> dict[str, Any]:
    """The markers of the module, the class and the test add up. Of two values for one name, the closer one applies."""
    options: dict[str, Any] = {"topics": {}, "configs": {}}
    for marker in reversed(list(test.iter_markers("apus"))):
        if marker.args or marker.kwargs.keys() - _OPTIONS:
            pytest.fail(f"the marker `apus` takes only these keywords: {', '.join(_OPTIONS)}", pytrace=False)
        options["topics"].update(partitions_by_topic(marker.kwargs.get("topics", ())))
        options["configs"].update(marker.kwargs.get("configs", {}))
        if "timeout" in marker.kwargs:
            options["timeout"] = marker.kwargs["timeout"]
    return options
