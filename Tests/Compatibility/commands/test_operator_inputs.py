"""Plans, configs and lines in their less usual forms."""

import json
import os
import signal
import ssl
import subprocess
import threading

import pytest
from cluster import alter_broker, free_port, wait_until
from command_line import Shell
from single_node import SingleNode, secured_node, serving


def shell(node):
    return Shell(node.program, "-b", f"127.0.0.1:{node.port}")


def test_a_higher_replication_factor_avoids_a_decommissioned_broker(own_cluster):
    commands = shell(own_cluster)
    commands.run("topics create -t orders --replica-assignment 0")
    alter_broker(own_cluster, "apus.brokers.decommissioned", "1")
    commands.run("topics create -t later --replica-assignment 0")
    own_cluster.await_topic("later")
    commands.run("reassign execute -t orders --replication-factor 2")
    wait_until(lambda: commands.partitions("orders", "replicas") != [[0]], 20, "the move has begun")
    assert commands.partitions("orders", "replicas") == [[0, 2]]
    for line in ("generate -t later --broker-list 1", "execute -t later --replicas 0,1 --additional"):
        assert "warning: broker 1 is decommissioned" in commands.run(f"reassign {line}").stderr


def test_a_relative_log_directory_has_both_of_its_names(apus, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with serving(SingleNode(apus, tmp_path, free_port(), ["log.dirs=one,./two/"])) as node:
        shell(node).run("topics create -t orders --partitions 1")
        for path in (f"{tmp_path}/two", "one", "./two", f"{tmp_path}/one/"):
            plan = json.dumps({"partitions": [{"topic": "orders", "partition": 0, "replicas": [1], "log_dirs": [path]}]})
            shell(node).run("reassign execute -f -", input=plan)
            wait_until((tmp_path / path / "orders-0").exists, 20, "the replica has moved")
            wait_until(lambda plan=plan: shell(node).run("reassign verify -f -", input=plan, code=None).returncode == 0, 20, "it is verified")
            shell(node).run("log-dirs cordon --broker 1", path)
            shell(node).run("log-dirs uncordon --broker 1", path)


def test_a_plan_finds_a_log_directory_that_is_configured_with_a_final_slash(apus, tmp_path):
    with serving(SingleNode(apus, tmp_path, free_port(), [f"log.dirs={tmp_path}/one/,{tmp_path}/two/"])) as node:
        shell(node).run("topics create -t orders --partitions 1")
        for name in ("two", "one/"):
            entry = {"topic": "orders", "partition": 0, "replicas": [1], "log_dirs": [f"{tmp_path}/{name}"]}
            plan = json.dumps({"partitions": [entry]})
            shell(node).run("reassign execute -f -", input=plan)
            shell(node).run("reassign verify -f - --wait", input=plan)
            assert (tmp_path / name / "orders-0").exists()


def test_relative_log_directories_with_the_same_end_are_told_apart(apus, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with serving(SingleNode(apus, tmp_path, free_port(), ["log.dirs=one,more/one", f"cordoned.log.dirs={tmp_path}/one"])) as node:
        shell(node).run("topics create -t orders --partitions 1")
        wait_until((tmp_path / "more/one/orders-0").exists, 20, "the replica avoids the cordoned directory")

        def is_in(path):
            plan = json.dumps({"partitions": [{"topic": "orders", "partition": 0, "replicas": [1], "log_dirs": [path]}]})
            return shell(node).run("reassign verify -f -", input=plan, code=None).returncode == 0
        wait_until(lambda: is_in("more/one"), 20, "it is verified")
        assert not is_in("one")
        shell(node).run("log-dirs uncordon --broker 1 one")
        shell(node).run("log-dirs cordon --broker 1 one")


def test_a_hang_up_reads_the_certificate_of_a_config_provider(apus, tmp_path):
    def renew():
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", "key",
                        "-out", "chain", "-subj", "/CN=localhost"], check=True, capture_output=True, cwd=tmp_path)
        return (tmp_path / "chain").read_text()

    def shown_after(line):
        node.process.send_signal(signal.SIGHUP)
        wait_until(lambda: line in (tmp_path / "server.log").read_text(), 10, line)
        return ssl.get_server_certificate(("127.0.0.1", node.port + 2))

    renew()
    with serving(secured_node(apus, tmp_path, "SSL", [
            "config.providers=dir", "config.providers.dir.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider",
            "ssl.keystore.type=PEM", f"ssl.keystore.key=${{dir:{tmp_path}:key}}",
            f"listener.name.ssl.ssl.keystore.certificate.chain=${{dir:{tmp_path}:chain}}"])) as node:
        renewed = renew()
        assert shown_after("reloaded keys and certificates") == renewed
        (tmp_path / "key").unlink()
        assert shown_after("cannot read a TLS config from its provider") == renewed


def test_a_certificate_is_renewed_although_its_key_came_from_a_pipe(apus, tmp_path):
    def renew():
        subprocess.run(["openssl", "req", "-x509", "-key", "kept", "-out", "chain", "-subj", "/CN=localhost"], check=True, cwd=tmp_path)
        return (tmp_path / "chain").read_text()

    key = tmp_path / "key"
    subprocess.run(["openssl", "genrsa", "-out", key, "2048"], check=True)
    (tmp_path / "kept").write_text(text := key.read_text())
    renew()
    node = secured_node(apus, tmp_path, "SSL", [
        "config.providers=dir", "config.providers.dir.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider",
        "ssl.keystore.type=PEM", f"ssl.keystore.key=${{dir:{tmp_path}:key}}", f"ssl.keystore.certificate.chain=${{dir:{tmp_path}:chain}}"])
    key.unlink()
    os.mkfifo(key)
    threading.Thread(target=key.write_text, args=[text], daemon=True).start()
    with serving(node):
        renewed = renew()
        wait_until(lambda: ssl.get_server_certificate(("127.0.0.1", node.port + 2)) == renewed, 30, "the new certificate is in use")


@pytest.mark.parametrize("line", ["listener.security.protocol.map=PLAINTEXT:SSL,CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT",
                                  "log.cleanup.policy=delete,delete"])
def test_a_repeated_entry_is_accepted(apus, tmp_path, line):
    with serving(SingleNode(apus, tmp_path, free_port(), [line])) as node:
        shell(node).run("topics create -t orders --config cleanup.policy=compact,compact")


def test_a_line_ends_at_a_carriage_return(apus, tmp_path):
    with serving(SingleNode(apus, tmp_path, free_port(), [])) as node:
        # The first line break spans two reads.
        first = "a" * (256 * 1024 - 1)
        (tmp_path / "lines").write_bytes(first.encode() + b"\r\nb\rc\r\r\nd\n\re\r")
        with open(tmp_path / "lines", "rb") as lines:
            subprocess.run([apus, "produce", "-t", "lines", *shell(node).options], stdin=lines, check=True)
        printed = shell(node).run("consume -t lines --from-beginning -e --property line.separator=|").stdout
        assert printed.removeprefix(first) == "|b|c||d||e|"
