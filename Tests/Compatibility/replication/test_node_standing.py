"""A node says why it cannot join its cluster, and is ready only when it has caught up."""

import base64
import contextlib
import json
import socket
import subprocess
import urllib.error
import urllib.request

import pytest
from cluster import ROOT, create_topic, free_port, wait_until
from confluent_kafka.admin import AdminClient, NewTopic

LOGIN = "org.apache.kafka.common.security.plain.PlainLoginModule required"


class Member:
    """A node with its listener on `port` and HTTP on `port` + 1. Node 0 is the controller."""

    def __init__(self, program, folder, node, port, controller, *, cluster="ours", lines=()):
        self.program, self.port, self.file, self.process = program, port, folder / f"{port}.properties", None
        self.log = folder / f"{port}.log"
        self.file.write_text("\n".join([
            f"process.roles={'broker' if node else 'controller'}", f"node.id={node}", "controller.listener.names=CONTROLLER",
            f"controller.quorum.voters=0@{controller}", f"listeners={'PLAINTEXT' if node else 'CONTROLLER'}://127.0.0.1:{port}",
            f"log.dirs={folder}/{port}", f"apus.http.listener=127.0.0.1:{port + 1}", *lines]))
        subprocess.run([program, "storage", "format", "-t", cluster, "-c", self.file], check=True, capture_output=True)

    def __enter__(self):
        with self.log.open("ab") as log:
            self.process = subprocess.Popen([self.program, "server", self.file], stdout=log, stderr=log)
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()

    def reason(self, path):
        """None if the route answers with 200."""
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{self.port + 1}{path}", timeout=20):
                return None
        except urllib.error.HTTPError as error:
            return json.load(error)["reason"]
        except OSError:
            return "it does not listen"

    def expect(self, path, text):
        wait_until(lambda: (self.reason(path) is None) if text is None else text in (self.reason(path) or ""), 5,
                   f"{path} of {self.port} says {text}; see {self.log}", 0.1)


def protocol(name, *lines):
    return [f"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:{name}", *lines]


def login(password):
    return protocol("SASL_PLAINTEXT", "sasl.enabled.mechanisms=PLAIN", "sasl.mechanism.controller.protocol=PLAIN",
                    f'listener.name.controller.plain.sasl.jaas.config={LOGIN} username="a" password="{password}" user_a="b";')


def test_a_broker_names_why_it_cannot_join(apus, tmp_path):
    ports = iter(range(base := free_port(), base + 50, 2))
    for name in ("key.jks", "trust.jks"):
        (tmp_path / name).write_bytes(base64.b64decode((ROOT / f"Tests/Compatibility/Stores/{name}.base64").read_text()))
    tls = protocol("SSL", f"ssl.keystore.location={tmp_path}/key.jks", "ssl.keystore.password=secret")
    with contextlib.ExitStack() as stack:
        def controller(lines):
            address = f"127.0.0.1:{(port := next(ports))}"
            stack.enter_context(Member(apus, tmp_path, 0, port, address, lines=lines))
            return address

        def broker(node, address, **options):
            return stack.enter_context(Member(apus, tmp_path, node, next(ports), address, **options))

        plain, sasl = controller([]), controller(login("b"))
        secured = controller([*tls, f"ssl.truststore.location={tmp_path}/trust.jks"])
        denying = controller([*login("b"), "super.users=User:a", ("listener.name.controller.plain.sasl.jaas.config="
                              f'{LOGIN} username="a" password="b" user_a="b" user_c="d";'),
                              "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"])
        stranger = [line.replace('username="a"', 'username="c"') for line in login("d")]
        first = broker(1, plain)
        first.expect("/health", None)
        silent = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        cases = [
            (broker(1, plain), f"duplicate node.id: another broker at 127.0.0.1:{first.port}"),
            (broker(2, plain, cluster="other"), "belongs to cluster ours, but this node has the cluster id other"),
            (broker(2, f"127.0.0.1:{next(ports)}"), "refuses the connection"),
            (broker(2, f"127.0.0.1:{silent.getsockname()[1]}"), "does not answer"),
            (broker(2, f"127.0.0.1:{first.port}"), "is a listener for clients or brokers"),
            (broker(2, secured), "requires TLS"),
            (broker(2, secured, lines=tls), "certificate verify failed"),
            (broker(2, plain, lines=tls), "TLS"),
            (broker(2, sasl), "seems to require SASL"),
            (broker(2, sasl, lines=login("wrong")), "Invalid username or password"),
            (broker(2, plain, lines=login("b")), "rejects the SASL login"),
            (broker(2, denying, lines=stranger), "denies CLUSTER_ACTION"),
        ]
        for member, cause in cases:
            member.expect("/health", cause)
            wait_until(lambda log=member.log, cause=cause: any(
                "cannot join the cluster" in line and cause in line for line in log.read_text().splitlines()), 5, cause)
        assert "cannot join" not in first.log.read_text().partition("broker serving")[2]


@pytest.mark.parametrize("is_of_leader", [True, False])
def test_a_second_controller_with_an_id_is_named(apus, tmp_path, is_of_leader):
    port = free_port()
    voters = "controller.quorum.voters=" + ",".join(f"{node}@127.0.0.1:{port + 2 * node}" for node in range(2))
    with contextlib.ExitStack() as stack:
        def controller(node, offset):
            return stack.enter_context(Member(apus, tmp_path, 0, port + offset, "", lines=[voters, f"node.id={node}"]))

        for member in [controller(0, 0), controller(1, 2)]:
            member.expect("/ready", None)
        with urllib.request.urlopen(f"http://127.0.0.1:{port + 1}/health", timeout=20) as answer:
            leader = json.load(answer)["controller"]
        twin = controller(leader if is_of_leader else 1 - leader, 4)
        twin.expect("/ready", "duplicate node.id: another process is also controller")
        wait_until(lambda: "duplicate node.id" in twin.log.read_text(), 5, "the cause is logged")


def test_a_node_is_ready_when_its_replicas_are_in_sync(apus, tmp_path):
    port = free_port()
    controller, first, second = (Member(apus, tmp_path, node, port + 2 * node, f"127.0.0.1:{port}") for node in range(3))
    with controller:
        with first:
            with second:
                for member in (controller, first, second):
                    member.expect("/ready", None)
                create_topic(AdminClient({"bootstrap.servers": f"127.0.0.1:{first.port}"}), NewTopic("t", 1, 2))
            wait_until(lambda: "isrs: 1\n" in subprocess.run(["kcat", "-L", "-b", f"127.0.0.1:{first.port}"], check=False,
                       capture_output=True, text=True).stdout, 10, "the ISR shrinks", 0.1)
            first.expect("/ready", None)
        with second:
            second.expect("/health", None)
            assert second.reason("/ready").startswith("1 of 1 replicas are not in sync, such as t-0")
            for options, status in [([], 0), (["--ready"], 1)]:
                assert subprocess.run([apus, "health", *options, f"127.0.0.1:{second.port + 1}"], check=False).returncode == status
            with first:
                second.expect("/ready", None)
                controller.process.kill()
                second.expect("/ready", "refuses the connection")


@pytest.mark.parametrize("url", ["", "https://localhost:1", "localhost", "localhost:1/metrics", "localhost:99999"])
def test_the_health_command_fails_with_1_for_an_invalid_address(apus, url):
    out = subprocess.run([apus, "health", url], capture_output=True, text=True, check=False)
    assert out.returncode == 1 and "expected http://host:port" in out.stderr
