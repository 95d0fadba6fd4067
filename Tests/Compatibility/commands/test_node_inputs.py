"""What people give to a node and to commands: pipes, encodings, Java's key stores, variables, and log levels."""

import base64
import contextlib
import os
import shutil
import socket
import ssl
import subprocess

import pytest
from certificates import merged
from cluster import ROOT, free_port, kafka_tool, wait_until
from command_line import command
from kafka.protocol.admin import DescribeConfigsRequest, IncrementalAlterConfigsRequest
from raw_connections import Raw
from single_node import SingleNode, secured_node, serving
from tools import needs_kafka
from wire import ApiVersionsRequest, Wire

PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule required"
LOGGERS, BROKER = 8, 4


def run(*words, **options):
    return subprocess.run(words, capture_output=True, text=True, timeout=60, check=False, **options)


def client_file(folder, *lines, encoding="utf-8"):
    (folder / "client.properties").write_text("\r\n".join(lines), encoding=encoding)
    return folder / "client.properties"


@pytest.fixture(scope="module")
def stores(tmp_path_factory):
    """Stores of keytool for 127.0.0.1. The stores and their keys have the password `secret`, unless the name says more."""
    folder = tmp_path_factory.mktemp("stores")
    for file in (ROOT / "Tests/Compatibility/Stores").glob("*.base64"):
        (folder / file.stem).write_bytes(base64.b64decode(file.read_text()))
    return folder


def test_nodes_and_commands_read_jks_stores_also_from_pipes(apus, tmp_path, stores):
    lines = [f"ssl.keystore.location={stores}/key-password.jks", "ssl.keystore.password=secret", "ssl.key.password=grüße-key",
             f"ssl.truststore.location={stores}/trust.jks", "ssl.truststore.password=secret"]
    with serving(secured_node(apus, tmp_path, "SSL", [*lines, "ssl.client.auth=required"])) as node:
        for encoding in ("utf-8-sig", "latin-1"):
            file = client_file(tmp_path, "security.protocol=SSL", *lines, "ssl.truststore.location=/dev/fd/7", encoding=encoding)
            out = run("bash", "-c", '"$0" topics list -b "$1" --command-config <(cat "$2") 7< <(cat "$3")',
                      apus, f"127.0.0.1:{node.port + 2}", file, stores / "trust.jks")
            assert out.returncode == 0, out.stderr


def test_a_pkcs12_key_has_the_certificate_with_its_id(apus, tmp_path):
    def openssl(words):
        return subprocess.run(["openssl", *words.split()], check=True, capture_output=True, cwd=tmp_path).stdout

    openssl("genpkey -algorithm ec -pkeyopt ec_paramgen_curve:P-256 -out key")
    for name in ("old", "new"):
        openssl(f"req -x509 -key key -out {name}.crt -subj /CN={name}")
    (tmp_path / "store").write_bytes(merged(openssl("pkcs12 -export -nokeys -in old.crt -passout pass:secret"),
                                            openssl("pkcs12 -export -in new.crt -inkey key -passout pass:secret")))
    lines = [f"ssl.keystore.location={tmp_path}/store", "ssl.keystore.password=secret"]
    with serving(secured_node(apus, tmp_path, "SSL", lines)) as node:
        assert ssl.get_server_certificate(("127.0.0.1", node.port + 2)) == (tmp_path / "new.crt").read_text()


@pytest.fixture(scope="module")
def umlauts_folder(tmp_path_factory):
    return tmp_path_factory.mktemp("umlauts")


@pytest.fixture(scope="module")
def umlauts(apus, umlauts_folder):
    """A node whose file is UTF-8. `java` has the password that Java reads from the line of `uta`."""
    users = r'user_uta="grüße" user_java="gr\u00c3\u00bc\u00c3\u009fe"'
    lines = ["sasl.enabled.mechanisms=PLAIN", f"listener.name.sasl_plaintext.plain.sasl.jaas.config={PLAIN} {users};"]
    with serving(secured_node(apus, umlauts_folder, "SASL_PLAINTEXT", lines)) as node:
        yield node


def login_file(folder, user, password):
    return client_file(folder, "security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN",
                       f'sasl.jaas.config={PLAIN} username="{user}" password="{password}";')


def test_a_password_in_utf8_has_one_reading(umlauts, umlauts_folder, tmp_path):
    for password, answer in [("grüße", b""), ("grüße".encode().decode("latin-1"), None), ("grusse", None)]:
        raw = Raw(umlauts.port + 2)
        raw.handshake("PLAIN", 0)
        raw.send(f"\0uta\0{password}".encode())
        assert raw.receive() == answer
    wait_until(lambda: "write escapes in it" in (umlauts_folder / "server.log").read_text(), 5, "the remedy is logged")
    for user, password in [("uta", "grüße"), ("java", r"gr\u00c3\u00bc\u00c3\u009fe")]:
        out = command(umlauts, "topics", "list", "--command-config", login_file(tmp_path, user, password), offset=2)
        assert out.returncode == 0, out.stderr
    out = command(umlauts, "topics", "list", "--command-config", login_file(tmp_path, "java", "grüße"), offset=2)
    assert out.returncode == 1 and b"Invalid username or password" in out.stderr and b"escape each byte" in out.stderr


@pytest.mark.long
@needs_kafka
def test_the_tools_of_kafka_log_in_with_umlauts_and_change_loggers(umlauts, tmp_path):
    to = ["--bootstrap-server", f"127.0.0.1:{umlauts.port + 2}", "--command-config", login_file(tmp_path, "java", "grüße")]
    loggers = ["--entity-type", "broker-loggers", "--entity-name", "1"]
    kafka_tool("configs", *to, *loggers, "--alter", "--add-config", "kafka.controller=WARN")
    assert " controller=WARN" in kafka_tool("configs", *to, *loggers, "--describe")


def test_a_new_cluster_has_share_and_streams_groups_and_an_older_one_after_an_upgrade(apus, tmp_path):
    def finalized(port):
        with Wire(port) as wire:
            answer = wire.ask(ApiVersionsRequest, 4, client_software_name="a", client_software_version="1")
        return {feature.name for feature in answer.finalized_features}

    older = {"metadata.version", "eligible.leader.replicas.version", "group.version", "transaction.version"}
    node = SingleNode(apus, tmp_path, free_port(), [])
    with serving(node):
        assert finalized(node.port) == older | {"share.version", "streams.version"}
    shutil.rmtree(tmp_path / "data")
    run(apus, "storage", "format", "-t", "x", "-c", tmp_path / "server.properties", "-f", "share.version=0", "-f",
        "streams.version=0")
    with serving(node):
        assert finalized(node.port) == older
        run(apus, "features", "upgrade", "-b", f"127.0.0.1:{node.port}", "--release-version", "4.3")
        assert finalized(node.port) == older | {"share.version", "streams.version"}


def alter(port, *resources, validate_only=False):
    """Each resource has a type, a name, and values of which None deletes. Returns the error codes by type."""
    kind = IncrementalAlterConfigsRequest.AlterConfigsResource
    resources = [kind(resource_type=number, resource_name=name, configs=[
        kind.AlterableConfig(name=key, config_operation=int(value is None), value=value) for key, value in values.items()])
        for number, name, values in resources]
    with Wire(port) as wire:
        answer = wire.ask(IncrementalAlterConfigsRequest, 1, resources=resources, validate_only=validate_only)
    return {one.resource_type: one.error_code for one in answer.responses}


def levels(port):
    resource = DescribeConfigsRequest.DescribeConfigsResource(resource_type=LOGGERS, resource_name="1", configuration_keys=None)
    with Wire(port) as wire:
        [result] = wire.ask(DescribeConfigsRequest, 4, resources=[resource]).results
    return {config.name: config.value for config in result.configs}


def test_loggers_of_brokers_and_controllers_change_what_is_logged(apus, tmp_path):
    port = free_port()
    log = tmp_path / "server.log"
    with serving(SingleNode(apus, tmp_path, port, [f"apus.http.listener=127.0.0.1:{port + 2}"])):
        before = levels(port)
        assert set(before.values()) == {"INFO"} and {"root", "quorum", "kafka.controller"} <= set(before)
        for name, values, error in [("1", {"none": "INFO"}, 40), ("1", {"root": "LOUD", "http": "WARN"}, 40),
                                    ("1", {"root": None}, 42), ("2", {"root": "WARN"}, 42)]:
            assert alter(port, (LOGGERS, name, values)) == {LOGGERS: error}
        assert alter(port, (LOGGERS, "1", {"root": "WARN"}), validate_only=True) == {LOGGERS: 0}
        assert levels(port) == before
        mixed = [(LOGGERS, "1", {"http": "DEBUG"}), (BROKER, "1", {"num.io.threads": "4"})]
        assert alter(port, *mixed) == {LOGGERS: 0, BROKER: 0}
        assert run(apus, "health", f":{port + 2}").returncode == 0
        wait_until(lambda: "DEBUG http answered" in log.read_text(), 10, "the request is logged")
        assert alter(port + 1, (LOGGERS, "1", {"http": None, "root": "ERROR"})) == {LOGGERS: 0}
        assert levels(port + 1) == dict.fromkeys(before, "ERROR")


def test_a_listener_without_a_host_advertises_the_name_of_the_machine(apus, tmp_path):
    port = free_port()
    with serving(SingleNode(apus, tmp_path, port, [f"listeners=PLAINTEXT://:{port},CONTROLLER://127.0.0.1:{port + 1}"])):
        assert f"broker 1 at {socket.gethostname()}" in run("kcat", "-L", "-b", f"127.0.0.1:{port}").stdout


def test_a_node_formats_and_starts_from_variables(apus, tmp_path):
    port = free_port()
    variables = {
        "KAFKA_PROCESS_ROLES": "broker,controller", "KAFKA_NODE_ID": "4", "KAFKA_CONTROLLER_LISTENER_NAMES": "CONTROLLER",
        "KAFKA_CONTROLLER_QUORUM_VOTERS": f"4@127.0.0.1:{port + 1}", "KAFKA_LOG_DIRS": f"{tmp_path}/data",
        "KAFKA_LISTENERS": f"PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{port + 1}", "CLUSTER_ID": "first",
        "KAFKA_APUS_HTTP_LISTENER": f"127.0.0.1:{port + 2}", "KAFKA_LOG4J_ROOT_LOGLEVEL": "ERROR"}
    server = [apus, "server", "--from-environment", os.devnull]
    health = [apus, "health", "--ready", f"http://127.0.0.1:{port + 2}"]
    assert run(*server, "--check", env=variables).stdout == "The configuration is valid.\n"
    for expected in (f"Formatting metadata directory {tmp_path}/data for cluster first.\n", ""):
        assert run(*health).returncode == 1
        with contextlib.ExitStack() as stack:
            process = stack.enter_context(subprocess.Popen(server, env=variables, stderr=subprocess.PIPE, text=True))
            stack.callback(process.kill)
            wait_until(lambda: run(*health).returncode == 0, 10, "the node is ready", 0.1)
            process.terminate()
            assert (process.stderr.read(), process.wait()) == (expected, 0)
    assert "belong to cluster first, not second" in run(*server, env=variables | {"CLUSTER_ID": "second"}).stderr
    dynamic = variables | {"KAFKA_CONTROLLER_QUORUM_VOTERS": "", "KAFKA_LOG_DIRS": f"{tmp_path}/new",
                           "KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS": f"127.0.0.1:{port + 1}"}
    assert "needs KAFKA_INITIAL_CONTROLLERS" in run(*server, env=dynamic).stderr
    assert not (tmp_path / "new").exists()


@pytest.mark.parametrize("options", [["--check"], []])
def test_the_variables_of_another_image_are_refused(apus, tmp_path, options):
    variables = {"KAFKA_CFG_NODE_ID": "2", "KAFKA_CLIENT_PASSWORDS": "hidden", "KAFKA_LOG_DIRS": f"{tmp_path}/data",
                 "KAFKA_LISTENERS": f"PLAINTEXT://127.0.0.1:{(port := free_port())},CONTROLLER://127.0.0.1:{port + 1}"}
    done = run(apus, "server", "--from-environment", os.devnull, *options, env=variables)
    assert done.returncode == 1 and "KAFKA_CFG_NODE_ID is a variable of another image; name it KAFKA_NODE_ID" in done.stderr
    assert "KAFKA_CLIENT_PASSWORDS" in done.stderr and "hidden" not in done.stderr and not (tmp_path / "data").exists()


def test_the_arguments_are_read_without_proc(apus):
    hidden = ["unshare", "--mount", "sh", "-c", 'mount -t tmpfs none /proc && exec "$@"', "sh"]
    if not shutil.which("unshare") or run(*hidden, "true").returncode != 0:
        pytest.skip("this user cannot create a mount namespace")
    words = [apus, "storage", "version-mapping", "-r", "4.0"]
    assert run(*hidden, *words).stdout == run(*words).stdout != ""
