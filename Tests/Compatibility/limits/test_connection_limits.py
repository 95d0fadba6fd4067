"""Limits of the number and the rate of connections, changed at runtime, with clients on several addresses."""

import contextlib
import socket
import ssl
import subprocess

import pytest

from cluster import alter_broker, kafka_tool, wait_until
from raw_connections import answers
from tools import needs_kafka


@pytest.fixture
def quotas(cluster, apus):
    def run(*arguments):
        command = [apus, "quotas", *arguments, "--bootstrap-server", cluster.plain]
        return subprocess.run(command, check=True, capture_output=True, text=True).stdout
    return run


def test_connections_above_the_rate_of_an_address_are_rejected_and_others_are_not(cluster, quotas):
    address = "127.0.0.9"
    quotas("set", "--ip", address, "connection_creation_rate=1")
    wait_until(lambda: address in quotas("list"), 10, "the quota is listed")

    def too_fast():
        served, connection = answers(cluster.port, address)
        connection.close()
        return not served

    try:
        wait_until(too_fast, 30, "connections from the address are rejected")
        served, connection = answers(cluster.port, "127.0.0.8")
        connection.close()
        assert served
    finally:
        quotas("remove", "--ip", address, "connection_creation_rate")
    wait_until(lambda: not too_fast(), 30, "the address is served again")


@needs_kafka
def test_connection_limits_can_be_changed_at_runtime(cluster):
    broker = ["--bootstrap-server", cluster.plain, "--entity-type", "brokers", "--entity-name", "0", "--alter"]
    address = "127.0.0.7"

    def served():
        served, connection = answers(cluster.port, address)
        connection.close()
        return served

    kafka_tool("configs", *broker, "--add-config", f"max.connections.per.ip.overrides=[{address}:1]")
    with contextlib.ExitStack() as stack:
        first, connection = answers(cluster.port, address)
        stack.callback(connection.close)
        assert first
        wait_until(lambda: not served(), 20, "a second connection is rejected")
    kafka_tool("configs", *broker, "--delete-config", "max.connections.per.ip.overrides")
    wait_until(served, 20, "the address is served again")


def test_the_limit_of_a_listener_can_be_changed_at_runtime(cluster):
    key, context = "listener.name.ssl.max.connections", ssl.create_default_context(cafile=cluster.authority)

    def accepts(stack):
        """Whether the TLS listener accepts a new connection, which `stack` closes. Above the limit, clients wait."""
        try:
            connection = socket.create_connection(("127.0.0.1", cluster.port + 50), timeout=1)
            stack.enter_context(context.wrap_socket(connection, server_hostname="localhost"))
            return True
        except TimeoutError:
            return False

    def accepts_only(count):
        with contextlib.ExitStack() as stack:
            return all(accepts(stack) for _ in range(count)) and not accepts(stack)

    try:
        for limit in (2, 4):
            alter_broker(cluster, key, str(limit), node=0)
            wait_until(lambda: accepts_only(limit), 30, f"the listener accepts {limit} connections")
    finally:
        alter_broker(cluster, key, None, node=0)
    with contextlib.ExitStack() as stack:
        wait_until(lambda: all(accepts(stack) for _ in range(5)), 30, "the listener accepts more connections again")
