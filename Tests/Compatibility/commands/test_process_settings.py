"""Settings whose effect needs a real process: threads, sockets, directories, certificates and signed tokens."""

import os
import re
import shutil
import ssl
import subprocess

import pytest
from confluent_kafka.admin import AdminClient, NewTopic

from cluster import Cluster, alter_broker, create_topic, free_port, wait_until
from oauth import HANDLER, Issuer
from proc_files import thread_names
from raw_connections import Raw
from single_node import SingleNode, secured_node, serving
from tools import SS, needs
from wire import ApiVersionsRequest, Wire


@pytest.mark.parametrize("network, io", [(1, 5), (2, 3)])
def test_the_numbers_of_threads_are_configured(apus, tmp_path, network, io):
    def count(prefix):
        return sum(name.startswith(prefix) for name in thread_names(node.process.pid))

    with serving(SingleNode(apus, tmp_path, free_port(), [f"num.network.threads={network}", f"num.io.threads={io}"])) as node:
        assert count("io-") == io and count("data-") == count("compute-") <= len(os.sched_getaffinity(0))
        alter_broker(node, "num.io.threads", str(2 * io))
        wait_until(lambda: count("io-") == 2 * io, 10, "the pool grows")
        for halvings in range(io.bit_length()):
            alter_broker(node, "num.io.threads", str(io >> halvings))
        wait_until(lambda: count("io-") == 1, 10, "the pool shrinks")
        for threads in (2, 4):
            alter_broker(node, "num.network.threads", str(threads))
        log = tmp_path / "server.log"
        wait_until(lambda: f"loops={min(5, count('data-'))} io_threads=1" in log.read_text(), 10, "the loops follow")


@pytest.mark.parametrize("has_log_dirs", [True, False])
def test_log_dir_is_used_without_log_dirs(apus, tmp_path, has_log_dirs):
    node = SingleNode(apus, tmp_path, free_port(), [f"log.dir={tmp_path}/single"])
    shutil.copytree(tmp_path / "data", tmp_path / "single")
    if not has_log_dirs:
        properties = tmp_path / "server.properties"
        properties.write_text(re.sub(r"log\.dirs=.*\n", "", properties.read_text()))
    with serving(node):
        create_topic(AdminClient({"bootstrap.servers": f"127.0.0.1:{node.port}"}), NewTopic("placed", 1, 1))
        [replica] = wait_until(lambda: list(tmp_path.glob("*/placed-0")), 10, "the replica has a folder")
    assert replica.parent.name == ("data" if has_log_dirs else "single")


def sockets(state, selection):
    return subprocess.run(["ss", "-Htnm", "state", state, selection], check=True, capture_output=True, text=True).stdout


def receive_buffers(selection):
    """The requested sizes of the receive buffers of connections. Linux reports twice as much."""
    return {int(size) // 2 for size in re.findall(r"\brb(\d+)", sockets("established", selection))}


@needs(SS)
@pytest.mark.parametrize("backlog, size", [(17, 30_000), (90, 50_000)])
def test_a_listener_has_the_configured_backlog_and_receive_buffer(apus, tmp_path, backlog, size):
    lines = [f"socket.listen.backlog.size={backlog}", f"socket.receive.buffer.bytes={size}"]
    with serving(SingleNode(apus, tmp_path, free_port(), lines)) as node, Wire(node.port) as wire:
        assert wire.ask(ApiVersionsRequest, 0).error_code == 0
        assert sockets("listening", f"sport = :{node.port}").split()[1] == str(backlog)
        assert receive_buffers(f"sport = :{node.port}") == {size}


@needs(SS)
def test_each_follower_has_its_configured_receive_buffer(apus, tmp_path):
    sizes = [20_000, 30_000, 50_000]
    cluster = Cluster(apus, tmp_path / "cluster", free_port(),
                      extra=lambda node: [f"replica.socket.receive.buffer.bytes={sizes[node]}"])
    cluster.start()
    try:
        create_topic(AdminClient({"bootstrap.servers": cluster.plain}), NewTopic("followed", 1, replica_assignment=[[0, 1, 2]]))
        # Other connections between the brokers have the default size.
        wait_until(lambda: receive_buffers(f"dport = :{cluster.port + 200}") >= set(sizes[1:]), 5, "both followers fetch")
    finally:
        for node in range(3):
            cluster.kill(node)


@pytest.mark.parametrize("allowed", ["dn", "san"])
@pytest.mark.parametrize("changed", ["dn", "san"])
def test_a_certificate_is_replaced_if_its_change_is_allowed(apus, tmp_path, allowed, changed):
    def install(dn="old", san="old"):
        certificate = subprocess.run(
            ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", "next.pem",
             "-subj", f"/CN={dn}", "-addext", f"subjectAltName=DNS:{san}"],
            check=True, capture_output=True, text=True, cwd=tmp_path).stdout
        store = tmp_path / "next.pem"
        store.write_text(store.read_text() + certificate)
        store.replace(tmp_path / "node.pem")
        return certificate

    old = install()
    lines = ["ssl.keystore.type=PEM", f"ssl.keystore.location={tmp_path}/node.pem", f"ssl.allow.{allowed}.changes=true"]
    with serving(secured_node(apus, tmp_path, "SSL", lines)) as node:
        new = install(**{changed: "new"})
        wait_until(lambda: re.search("reloaded keys|has another subject", (tmp_path / "server.log").read_text()), 5,
                   "the node reads the file")
        assert ssl.get_server_certificate(("127.0.0.1", node.port + 2)) == (new if changed == allowed else old)


@pytest.mark.parametrize("setting, accepted", [
    ("clock.skew.seconds=30", {"usual"}), ("clock.skew.seconds=600", {"usual", "early"}), ("sub.claim.name=email", {"email"})])
def test_settings_decide_which_signed_tokens_are_valid(apus, tmp_path, monkeypatch, setting, accepted):
    def is_accepted(token):
        raw = Raw(node.port + 2)
        with raw.socket:
            assert raw.handshake("OAUTHBEARER", 0)[0] == (7, 0)
            raw.send(f"n,,\x01auth=Bearer {token}\x01\x01".encode())
            return raw.receive() == b""

    issuer = Issuer(tmp_path)
    usual, expiry = issuer.token("alice", lifetime=600)
    tokens = {"usual": usual, "early": issuer.token("alice", nbf=expiry - 300)[0], "email": issuer.token(None, email="alice")[0]}
    monkeypatch.setenv("KAFKA_OPTS", f"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=file://{issuer.keys}")
    lines = ["sasl.enabled.mechanisms=OAUTHBEARER", f"sasl.oauthbearer.{setting}", "sasl.oauthbearer.expected.audience=kafka",
             "sasl.oauthbearer.expected.issuer=https://issuer",
             f"listener.name.sasl_plaintext.oauthbearer.sasl.server.callback.handler.class={HANDLER}",
             f"sasl.oauthbearer.jwks.endpoint.url=file://{issuer.keys}"]
    with serving(secured_node(apus, tmp_path, "SASL_PLAINTEXT", lines)) as node:
        assert {name for name, token in tokens.items() if is_accepted(token)} == accepted
