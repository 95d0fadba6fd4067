"""The commands take what Kafka's tools take, and name the cause when they cannot connect or are denied."""

import os
import pathlib
import select
import subprocess

import pytest
from cluster import free_port, wait_until
from command_line import Shell
from secured import PLAIN, SECRETS, SecuredCluster, jaas

OAUTH = "org.apache.kafka.common.security.oauthbearer"
BEARER = f"{OAUTH}.OAuthBearerLoginModule"
VALIDATOR = f"{OAUTH}.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler"


@pytest.fixture(scope="module")
def secured(apus, tmp_path_factory):
    prefix = "listener.name.sasl_plaintext"
    cluster = SecuredCluster(apus, tmp_path_factory.mktemp("inputs") / "cluster", free_port(), extra=[
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:admin",
        f"{prefix}.sasl.enabled.mechanisms=PLAIN,OAUTHBEARER", f"{prefix}.oauthbearer.sasl.jaas.config={jaas(BEARER)}",
        f"{prefix}.oauthbearer.sasl.server.callback.handler.class={VALIDATOR}"])
    cluster.start()
    yield cluster
    cluster.stop()


def run(cluster, *arguments, lines="", code=0, user="admin", env=None):
    login = ["-b", cluster.plain, "--command-config", cluster.client_file(user)] if user else []
    done = subprocess.run([cluster.program, *arguments, *login], input=lines.encode(), capture_output=True, timeout=25,
                          env=os.environ | (env or {}), check=False)
    assert done.returncode == code, done
    return (done.stdout if code == 0 else done.stderr).decode()


def read(cluster, topic):
    return run(cluster, "consume", "-t", topic, "--from-beginning", "-e", "--property", "print.key=true")


def first_complaint(*command):
    with subprocess.Popen(command, stdin=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
        try:
            # A command that says nothing until it gives up takes 30 seconds.
            assert select.select([process.stderr], [], [], 20)[0]
            return process.stderr.readline()
        finally:
            process.kill()


def test_a_bootstrap_server_may_have_a_listener_name(secured):
    run(secured, "topics", "list", "-b", f" SASL_PLAINTEXT://{secured.plain.split(',')[0]} ,",
        "--command-config", secured.client_file(), user=None)


def test_the_login_comes_from_a_jaas_file(secured, tmp_path):
    login = jaas(PLAIN, username="admin", password=SECRETS["admin"])
    (tmp_path / "jaas.conf").write_text(f"// for tools\nKafkaClient {{\n  {login}\n}};\n")
    arguments = ["topics", "list", "--command-property", f"bootstrap.servers={secured.plain}",
                 "--command-property", "security.protocol=SASL_PLAINTEXT ",
                 "--command-property", "sasl.mechanism=PLAIN"]
    assert "KafkaClient section" in run(secured, *arguments, user=None, code=1, env={"KAFKA_OPTS": ""})
    run(secured, *arguments, user=None, env={"KAFKA_OPTS": f"-Djava.security.auth.login.config={tmp_path}/jaas.conf"})


def test_a_command_logs_in_with_a_token(secured, tmp_path):
    def create(subject, code):
        (tmp_path / "client").write_text("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\n"
                                         f"sasl.jaas.config={jaas(BEARER, unsecuredLoginStringClaim_sub=subject)}\n")
        return run(secured, "topics", "create", "--topic", "bearer", "-b", secured.plain,
                   "--command-config", tmp_path / "client", user=None, code=code)

    assert "TOPIC_AUTHORIZATION_FAILED" in create("alice", 1)
    create("admin", 0)


def test_producer_and_consumer_take_their_config_files(secured):
    both = ["-t", "configured", "-b", secured.plain]
    run(secured, "produce", *both, "--producer.config", secured.client_file(),
        "--producer-property", "compression.type=gzip", lines="x" * 100_000 + "\n", user=None)
    stored = [log.stat().st_size for log in secured.folder.rglob("configured-0/*.log")]
    assert 0 < max(stored) < 1000
    assert run(secured, "consume", *both, "-n", "1", "--consumer.config", secured.client_file(),
               "--consumer-property", "group.id=from-file", "--consumer-property", "auto.offset.reset=earliest",
               user=None) == "x" * 100_000 + "\n"
    assert "from-file" in run(secured, "groups", "list")


def test_a_command_config_sets_a_consumer_but_not_its_group(secured, tmp_path):
    run(secured, "produce", "-t", "looked-at", lines="record\n")
    file = tmp_path / "application"
    login = pathlib.Path(secured.client_file()).read_text()
    file.write_text(f"{login}auto.offset.reset=earliest\ngroup.id=application\n")
    assert run(secured, "consume", "-t", "looked-at", "-e", "-b", secured.plain, "--command-config", file,
               user=None) == "record\n"
    assert "application" not in run(secured, "groups", "list")


def test_a_file_of_configs_may_refer_to_other_files(secured, tmp_path):
    run(secured, "topics", "create", "-t", "referring")
    (tmp_path / "size").write_text("471100")
    (tmp_path / "configs").write_text(
        "config.providers=dir\nconfig.providers.dir.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider\n"
        f"max.message.bytes=${{dir:{tmp_path}:size}}\n")
    done = run(secured, "configs", "set", "--topic", "referring", "--add-config-file", tmp_path / "configs")
    assert "Set max.message.bytes=471100 for" in done


def test_a_line_without_its_key_ends_the_input(secured):
    keyed = ["produce", "-t", "keyed", "--property", "parse.key=true"]
    assert "line 2 and the following" in run(secured, *keyed, lines="a\t1\r\nnone\nb\t2\n", code=1)
    run(secured, *keyed, "--property", "ignore.error=true", lines="tolerated\n")
    run(secured, "produce", "-t", "keyed", "-K", ":", lines="short\n")
    assert sorted(read(secured, "keyed").split("\n")) == ["", "a\t1", "null\tshort", "null\ttolerated"]


def test_a_denied_producer_ends_although_its_input_does_not(secured):
    run(secured, "topics", "create", "--topic", "denied")
    run(secured, "acls", "add", "--allow-principal", "User:alice", "--operation", "Describe", "--topic", "denied")
    wait_until(lambda: "denied" in run(secured, "topics", "list", user="alice"), 10, "the ACL")
    command = [secured.program, "produce", "-t", "denied", "-b", secured.plain,
               "--command-config", secured.client_file("alice")]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
        process.stdin.write("record\n")
        process.stdin.flush()
        assert process.wait(25) == 1
        assert "may not write to topic 'denied'" in process.stderr.read()


def test_a_producer_shows_why_the_broker_refuses_a_record(secured):
    run(secured, "topics", "create", "--topic", "compacted", "--config", "cleanup.policy=compact")
    error = run(secured, "produce", "-t", "compacted", lines="value\n", code=1)
    assert "key" in error and "(INVALID_RECORD)" in error


def test_a_missing_login_is_named(secured):
    assert "requires a SASL login with " in run(secured, "topics", "list", "-b", secured.plain, user=None, code=1)


def test_missing_tls_is_named(secured):
    assert "pass --tls" in first_complaint(secured.program, "topics", "list", "-b", secured.tls)


@pytest.mark.parametrize("listener, login, omitted, remedy", [
    ("tls", {"tls": True}, "ssl.truststore", "pass --tls-ca, or set ssl.truststore.location"),
    ("plain", {"tls": True}, None, "set security.protocol to PLAINTEXT or SASL_PLAINTEXT"),
    ("tls", {}, None, "set security.protocol in"),
    ("plain", {"mechanism": "SCRAM-SHA-512"}, None, "set sasl.mechanism to one of these"),
    ("plain", {"password": "wrong"}, None, "check the credentials in sasl.jaas.config"),
], ids=["untrusted", "needless-tls", "missing-tls", "mechanism", "password"])
def test_a_failed_handshake_names_its_remedy(secured, tmp_path, listener, login, omitted, remedy):
    """`omitted` is the beginning of the lines that the file lacks."""
    lines = pathlib.Path(secured.client_file("alice", **login)).read_text().splitlines(keepends=True)
    (tmp_path / "client").write_text("".join(line for line in lines if not (omitted and line.startswith(omitted))))
    assert remedy in first_complaint(secured.program, "topics", "list", "-b", getattr(secured, listener),
                                     "--command-config", tmp_path / "client")


def test_a_certificate_for_another_host_names_its_remedy(secured):
    # This address leads to the same listener, and is not in the certificate.
    error = run(secured, "topics", "list", "-b", secured.tls.replace("127.0.0.1", "0.0.0.0").replace("localhost", "0.0.0.0"),
                "--command-config", secured.client_file(tls=True), user=None, code=1)
    assert "mismatch; connect with a name that is in the broker's certificate" in error


def test_a_login_to_a_listener_without_sasl_names_its_remedy(secured, cluster):
    error = run(secured, "topics", "list", "-b", cluster.plain, "--command-config", secured.client_file(), user=None, code=1)
    assert "the listener has no SASL" in error


def test_a_refused_connection_is_named_while_the_command_waits(apus):
    assert "connection refused; check" in first_complaint(apus, "topics", "list", "-b", f"127.0.0.1:{free_port()}")


def test_the_help_of_inspect_names_what_it_shows_and_what_enables_it(apus):
    words = " ".join(Shell(apus).run("inspect --help").stdout.split())
    assert [part for part in ("pending", "not inspected", "another account", "a throughput") if part not in words] == []
