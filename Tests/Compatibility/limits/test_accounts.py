"""Accounts for customers: the commands in docs/operate/tenants.md work as printed, and addresses are allowed and denied."""

import os
import re
import subprocess

import pytest
from confluent_kafka import Producer

from cluster import KAFKA, ROOT, is_listening, kafka_tool, wait_until
from raw_connections import answers
from tools import needs_kafka

CONFIGS = ROOT / "cluster-configs" / "three-zone-secure"
PORTS = [first + node for first in (9101, 9201, 9301) for node in range(3)]


@needs_kafka
def test_denied_addresses_are_rejected_before_the_handshake(cluster):
    """Also connections that are already open."""
    defaults = ["--bootstrap-server", cluster.plain, "--entity-type", "brokers", "--entity-default", "--alter"]
    address, key = "127.0.0.6", "apus.connections.deny.addresses"

    def served(address):
        served, connection = answers(cluster.port, address)
        connection.close()
        return served

    was_served, connection = answers(cluster.port, address)
    assert was_served
    out = subprocess.run([str(KAFKA), "configs", *defaults, "--add-config", f"{key}=[nowhere]"], capture_output=True, text=True)
    assert "'nowhere' is not an address or a network" in out.stdout + out.stderr
    kafka_tool("configs", *defaults, "--add-config", f"{key}=[{address}/31,2001:db8::/32]")
    try:
        wait_until(lambda: not served(address), 20, "new connections are rejected")
        connection.settimeout(20)
        while connection.recv(4096):
            pass
        assert not served("127.0.0.7") and served("127.0.0.8")
        # The listener of the brokers is not affected.
        assert answers(cluster.port + 200, address)[0]
        logs = [(cluster.folder / str(node) / "server.log").read_text() for node in range(3)]
        assert any(f"address={address}" in line and "outcome=denied" in line and key in line
                   for log in logs for line in log.splitlines())
    finally:
        kafka_tool("configs", *defaults, "--delete-config", key)
    wait_until(lambda: served(address), 20, "the address is served again")


@pytest.fixture(scope="module")
def documented(apus, tmp_path_factory, module_ports):
    """The cluster that docs/operate/tenants.md uses, and the directory in which it was started."""
    folder = tmp_path_factory.mktemp("accounts")
    wait_until(lambda: not any(map(is_listening, PORTS)), 120, "the ports of the example clusters are free")
    (folder / "cluster-configs").symlink_to(ROOT / "cluster-configs")
    (folder / "bin").mkdir()
    (folder / "bin" / "apus").symlink_to(apus)
    (folder / "bin" / "kafka-configs").write_text(f'#!/bin/sh\nexec {KAFKA} configs "$@"\n')
    (folder / "bin" / "kafka-configs").chmod(0o755)
    environment = dict(os.environ, APUS=apus, PATH=f"{folder}/bin:{os.environ['PATH']}")
    subprocess.run([CONFIGS / "prepare.sh"], check=True, cwd=folder, capture_output=True, env=environment)
    nodes = []
    for file in sorted(CONFIGS.glob("node-*.properties")):
        log = open(folder / f"{file.stem}.log", "wb")
        nodes.append(subprocess.Popen([apus, "server", file], cwd=folder, stdout=log, stderr=log))
    wait_until(lambda: all(map(is_listening, PORTS)), 60, f"the nodes serve; see {folder}")
    yield folder, environment
    for node in nodes:
        node.terminate()
    for node in nodes:
        node.wait(40)


def commands(title):
    """The commands in a section of docs/operate/tenants.md."""
    text = (ROOT / "docs" / "operate" / "tenants.md").read_text()
    section = text.split(f"\n## {title}\n")[1].split("\n## ")[0]
    return [line.strip() for block in re.findall(r"```\n(.*?)```", section, re.DOTALL) for line in block.splitlines()]


@needs_kafka
def test_the_documented_commands_make_an_account_with_sub_accounts(documented):
    folder, environment = documented
    printed = commands("Accounts for customers")
    assert len(printed) >= 10
    script = "\n".join(["set -e", *printed])
    out = subprocess.run(["bash", "-c", script], cwd=folder, env=environment, capture_output=True, text=True, timeout=400)
    assert out.returncode == 0, out.stdout + out.stderr
    token, hmac = re.search(r"Token +(\S+)\n", out.stdout)[1], re.search(r"HMAC +(\S+)\n", out.stdout)[1]
    settings = {"bootstrap.servers": "localhost:9101", "security.protocol": "SASL_SSL", "sasl.mechanism": "SCRAM-SHA-256",
                "ssl.ca.location": str(folder / ".local" / "three-zone-secure" / "ca.pem")}

    def topics(user, password, mechanism="SCRAM-SHA-512"):
        producer = Producer(settings | {"sasl.username": user, "sasl.password": password, "sasl.mechanism": mechanism})
        try:
            return set(producer.list_topics(timeout=5).topics)
        except Exception as error:
            return str(error)

    assert wait_until(lambda: topics("acme", "acme-secret") == {"acme.orders"}, 20, "the customer logs in")
    producer = Producer(settings | {"sasl.username": "acme", "sasl.password": "acme-secret", "sasl.mechanism": "SCRAM-SHA-512",
                                    "acks": "all"})
    producer.produce("acme.orders", b"record")
    assert producer.flush(30) == 0
    wait_until(lambda: topics(token, hmac) == {"acme.orders"}, 20, "the sub-account sees the topic of the customer")

    # The customer can log in only under names that have a quota, and cannot add to its storage.
    def attempt(line):
        return subprocess.run(["bash", "-c", f"{printed[0]}\napus {line}"], cwd=folder, env=environment, capture_output=True, text=True)

    assert {"acme", "acme.reports"} <= set(attempt("quotas list $ADMIN").stdout.split())
    for line in ("tokens create --owner-principal User:acme.other", "topics create --topic acme.big"):
        assert "AUTHORIZATION_FAILED" in attempt(f"{line} -b localhost:9101 --command-config acme.properties").stderr

    # Renewing needs the same right as ending the token.
    renewal = f"apus tokens renew {token} --bootstrap-server localhost:9101 --command-config acme.properties"
    subprocess.run(["bash", "-c", renewal], check=True, cwd=folder, env=environment, capture_output=True)

    # Without the address of this test, neither the customer nor its sub-account can log in.
    change = next(line for line in printed if "apus.account.acme.allow.addresses" in line).replace("127.0.0.0/8,", "")
    subprocess.run(["bash", "-c", f"{printed[0]}\n{change}"], check=True, cwd=folder, env=environment, capture_output=True)
    for login in (("acme", "acme-secret"), (token, hmac)):
        wait_until(lambda: not isinstance(topics(*login), set), 20, "the login is rejected")
    logs = "".join((folder / f"node-{node}.log").read_text() for node in (1, 2, 3))
    assert re.search(r"principal=User:acme\.reports .*rule=.*apus\.account\.acme\.allow\.addresses", logs), logs[-2000:]
    assert hmac not in logs and "acme-secret" not in logs
