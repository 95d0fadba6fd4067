"""Subscriptions to client metrics."""

import contextlib
from collections.abc import Iterator, Mapping

from cluster import Cluster, wait_until
from messages import Connection
from wire import advertised

CLIENT_METRICS = 16
GET_TELEMETRY_SUBSCRIPTIONS = 71


def alter(port: int, name: str, configs: Mapping[str, str | None]) -> int:
    """Sets configs of a subscription, or deletes those that are None. Returns the error code."""
    entries = [{"Name": key, "ConfigOperation": int(value is None), "Value": value} for key, value in configs.items()]
    with Connection(port) as connection:
        response = connection.ask(
            "IncrementalAlterConfigs", 1, Resources=[{"ResourceType": CLIENT_METRICS, "ResourceName": name, "Configs": entries}])
    return response["Responses"][0]["ErrorCode"]


def await_advertised(cluster: Cluster, is_advertised: bool = True) -> None:
    def is_so() -> bool:
        return all((GET_TELEMETRY_SUBSCRIPTIONS in advertised(cluster.port + node)) == is_advertised for node in cluster.processes)

    wait_until(is_so, 20, "all brokers follow the subscriptions")


def subscribe(cluster: Cluster, name: str, configs: Mapping[str, str]) -> None:
    """Creates the first subscription of a cluster."""
    assert alter(cluster.port, name, configs) == 0
    await_advertised(cluster)


@contextlib.contextmanager
def subscribed(cluster: Cluster, name: str, configs: Mapping[str, str]) -> Iterator[None]:
    """Gives a cluster its only subscription for some time."""
    subscribe(cluster, name, configs)
    try:
        yield
    finally:
        assert alter(cluster.port, name, dict.fromkeys(configs)) == 0
        await_advertised(cluster, False)
