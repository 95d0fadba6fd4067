"""Commands find their cluster by an environment variable or a saved context."""

import pytest
from command_line import Shell
from topics import new_topic

# This is not an address, so a command that takes it fails before it connects.
WRONG = "nowhere"


@pytest.fixture
def shell(apus, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path / "config"))
    monkeypatch.chdir(tmp_path)
    return Shell(apus)


def test_the_variable_replaces_the_option(shell, cluster, tmp_path, monkeypatch):
    topic = new_topic(cluster, 1)
    monkeypatch.setenv("APUS_BOOTSTRAP_SERVER", cluster.plain)
    shell.run("produce --topic", topic, input="tea\n")
    assert shell.run("consume --from-beginning -n 1 --topic", topic).stdout == "tea\n"
    monkeypatch.setenv("APUS_BOOTSTRAP_SERVER", WRONG)
    assert shell.error("topics list") == "APUS_BOOTSTRAP_SERVER: 'nowhere' is not in the format host:port\n"
    (tmp_path / ".local" / "cluster").mkdir(parents=True)
    (tmp_path / ".local" / "cluster" / "cluster.json").touch()
    assert shell.error("cluster status").startswith("APUS_BOOTSTRAP_SERVER: ")
    shell.run("topics list -b", cluster.plain)
    monkeypatch.setenv("APUS_CONTEXT", "other")
    assert "unset one" in shell.error("topics list")


def test_a_context_has_the_address_and_the_security(shell, cluster, tmp_path, monkeypatch):
    (tmp_path / "client.properties").write_text(f"bootstrap.servers={cluster.tls}\n")
    shell.run("context set secure --command-config client.properties --tls-ca", cluster.authority)
    shell.run("context set plain -b", cluster.plain)
    monkeypatch.chdir("/")
    shell.run("topics list --context secure")
    shell.run("context use secure")
    shell.run("cluster status")
    assert shell.json("context list") == [
        {"name": "plain", "current": False, "bootstrapServers": cluster.plain, "commandConfig": None},
        {"name": "secure", "current": True, "bootstrapServers": None, "commandConfig": str(tmp_path / "client.properties")}]
    (tmp_path / "own.properties").write_text("client.id=own\n")
    assert shell.run("topics list --command-config", tmp_path / "own.properties").stderr.startswith("using context 'secure', ")

    (tmp_path / "client.properties").unlink()
    assert shell.error("topics list").startswith("context 'secure': ")
    # A command with its own servers takes nothing from the current context.
    shell.run("topics list -b", cluster.plain)
    monkeypatch.setenv("APUS_CONTEXT", "plain")
    shell.run("topics list")
    assert "takes precedence" in shell.run("context use secure").stderr


def test_a_commands_own_file_neither_drops_the_security_of_the_context_nor_takes_its_group(shell, cluster, tmp_path):
    topic = new_topic(cluster, 1)
    (tmp_path / "saved.properties").write_text(
        f"security.protocol=SSL\nssl.truststore.type=PEM\nssl.truststore.location={cluster.authority}\ngroup.id={topic}\n")
    shell.run("context set secure --command-config saved.properties -b", cluster.tls)
    shell.run("context use secure")
    (tmp_path / "own.properties").write_text("acks=all\n")
    shell.run("produce --producer.config own.properties --topic", topic, input="tea\n")
    assert shell.run("consume --consumer.config own.properties --from-beginning -n 1 --topic", topic).stdout == "tea\n"
    shell.run("topics list --command-property ssl.truststore.type=PEM")
    assert topic not in shell.run("groups list").stdout
    assert "context 'secure' uses TLS" in shell.error("topics list --command-property security.protocol=SASL_PLAINTEXT")


def test_a_commands_own_store_replaces_that_of_the_context(shell, cluster, tmp_path):
    (tmp_path / "broken.pem").write_text("no certificate")
    shell.run("context set a --tls-ca broken.pem --tls-identity broken.pem -b", cluster.tls)
    shell.run("context set b --command-property security.protocol=SSL --command-property ssl.keystore.certificate.chain=broken",
              "-b", cluster.tls)
    (tmp_path / "own.properties").write_text(
        f"security.protocol=SSL\nssl.truststore.type=PEM\nssl.truststore.location={cluster.authority}\n"
        f"ssl.keystore.type=PEM\nssl.keystore.location={cluster.folder}/node.pem\n")
    for name in "ab":
        shell.run("topics list --context", name, code=1)
        shell.run("topics list --command-config own.properties --context", name)


def test_contexts_are_private_and_a_deleted_one_is_not_current(shell, tmp_path):
    shell.run("context set a -b localhost:1 --command-property sasl.jaas.config=secret")
    shell.run("context use a")
    folder = tmp_path / "config" / "apus" / "contexts"
    assert [path.stat().st_mode & 0o777 for path in (folder, folder / "a.json")] == [0o700, 0o600]
    assert "secret" not in shell.run("context list").stdout + shell.run("context list --json").stdout
    shell.run("context delete a")
    shell.run("context set a -b localhost:1")
    assert [context["current"] for context in shell.json("context list")] == [False]
    (folder / "a.json").write_text('{"options": "secret')
    assert shell.error("topics list --context a") == (
        f"{folder}/a.json is damaged or from a later release; replace it with 'apus context set a'\n")


@pytest.mark.parametrize("line, code, cause", [
    ("context use missing", 1, "there is no context 'missing'"), ("topics list --context missing", 1, "no context 'missing'"),
    ("context set ../a -b localhost:1", 1, "letters, digits"), ("context set a", 2, "needs --bootstrap-server"),
    (f"context set a -b {WRONG}", 1, "host:port"), ("context set a --command-config /dev/stdin", 1, "is not a file")])
def test_a_mistake_is_explained_and_saves_nothing(shell, tmp_path, line, code, cause):
    assert cause in shell.error(line, code=code)
    assert not (tmp_path / "config").exists()
