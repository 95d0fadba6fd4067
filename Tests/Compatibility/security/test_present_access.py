"""Access follows the present state of users and tokens, and strangers see neither files nor names."""

import base64
import hashlib
import hmac
import http.client
import json
import os
import stat
import subprocess

import pytest
from cluster import free_port, wait_until
from command_line import Shell
from messages import Connection
from secured import AUTHORIZER, PLAIN, SCRAM, jaas
from single_node import secured_node, serving

TOKEN = "metrics-s3cret"


@pytest.fixture(scope="module")
def node(apus, tmp_path_factory):
    """Its PLAINTEXT listener is for the administrator. It runs with the umask 022, in a directory that was open."""
    folder, http_port, mask = tmp_path_factory.mktemp("access"), free_port(), os.umask(0o022)
    (folder / "data").mkdir()
    node = secured_node(apus, folder, "SASL_PLAINTEXT", [
        AUTHORIZER, "super.users=User:ANONYMOUS", "sasl.enabled.mechanisms=SCRAM-SHA-256,PLAIN", "delegation.token.secret.key=key",
        f"listener.name.sasl_plaintext.plain.sasl.jaas.config={jaas(PLAIN, user_ann='plain')}",
        "default.replication.factor=1", "min.insync.replicas=1", f"apus.http.listener=127.0.0.1:{http_port}",
        f"apus.http.token={TOKEN}", "apus.metrics.kafka.exporter.enable=true"])
    node.http_port, node.shell = http_port, Shell(apus, "-b", f"127.0.0.1:{node.port}")
    with serving(node):
        os.umask(mask)
        node.shell.run("topics create -t salaries")
        node.shell.run("produce -t salaries", input="1\n")
        yield node


def log_in(node, user, password):
    """A connection that has logged in with SCRAM-SHA-256; None if the node refuses that."""
    def exchange(text):
        return connection.ask("SaslAuthenticate", 2, AuthBytes=text.encode())

    connection, first = Connection(node.port + 2), f"n={user},r=nonce"
    connection.ask("SaslHandshake", 1, Mechanism="SCRAM-SHA-256")
    challenge = exchange(f"n,,{first}")["AuthBytes"].decode()
    fields = dict(part.split("=", 1) for part in challenge.split(","))
    key = hmac.digest(hashlib.pbkdf2_hmac("sha256", password.encode(), base64.b64decode(fields["s"]), int(fields["i"])), b"Client Key", "sha256")
    final = f"c=biws,r={fields['r']}"
    signature = hmac.digest(hashlib.sha256(key).digest(), f"{first},{challenge},{final}".encode(), "sha256")
    proof = base64.b64encode(bytes(one ^ other for one, other in zip(key, signature))).decode()
    return connection if exchange(f"{final},p={proof}")["ErrorCode"] == 0 else None


def is_served(connection):
    try:
        return bool(connection.ask("Metadata", 9, Topics=[]))
    except ConnectionError:
        return False


def user_with_token(node, name):
    """The user's commands, and a token of the user."""
    node.shell.run(f"users set {name} --password secret")
    file = node.folder / f"{name}.properties"
    file.write_text("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-256\n"
                    f"sasl.jaas.config={jaas(SCRAM, username=name, password='secret')}\n")
    shell = Shell(node.program, "-b", f"127.0.0.1:{node.port + 2}", "--command-config", file)
    return shell, shell.json("tokens create")


def test_deleting_a_user_ends_its_connections_and_tokens_and_no_others(node):
    tokens = [user_with_token(node, name)[1] for name in ("ann", "bob")]
    logins = [("ann", "secret"), (tokens[0]["id"], tokens[0]["hmac"]), ("bob", "secret"), (tokens[1]["id"], tokens[1]["hmac"])]
    connections = [log_in(node, *login) for login in logins]
    connections.append(Connection(node.port + 2))
    connections[-1].ask("SaslHandshake", 1, Mechanism="PLAIN")
    connections[-1].ask("SaslAuthenticate", 2, AuthBytes=b"\0ann\0plain")
    node.shell.run("users delete ann")
    wait_until(lambda: not any(map(is_served, connections[:2])), 10, "the connections of ann end")
    assert [is_served(connection) for connection in connections[2:]] == [True, True, True]
    node.shell.run("users set ann --password other")
    assert [log_in(node, *login) is not None for login in logins] == [False, False, True, True]


def test_a_new_password_ends_the_tokens_of_its_user_and_the_same_one_does_not(node):
    tokens = [user_with_token(node, name)[1] for name in ("fay", "gus")]
    connections = [log_in(node, token["id"], token["hmac"]) for token in tokens]
    node.shell.run("users set gus --password secret")
    node.shell.run("users set fay --password other")
    wait_until(lambda: not is_served(connections[0]), 10, "the connection of the token ends")
    assert is_served(connections[1])
    assert [log_in(node, token["id"], token["hmac"]) is not None for token in tokens] == [False, True]


def test_applying_a_user_ends_its_tokens_only_with_another_password(node, tmp_path):
    def logs_in_after(password, mechanisms):
        (tmp_path / "password").write_text(password)
        (tmp_path / "user.yaml").write_text(f"kind: User\nname: hal\npassword: {{file: password}}\nmechanisms: [{mechanisms}]\n")
        node.shell.run("apply --set users --yes", tmp_path / "user.yaml")
        return log_in(node, token["id"], token["hmac"]) is not None

    _, token = user_with_token(node, "hal")
    both = "SCRAM-SHA-256, SCRAM-SHA-512"
    assert [logs_in_after("secret", mechanisms) for mechanisms in (both, "SCRAM-SHA-256", both)] == [True, True, True]
    logs_in_after("other", both)
    wait_until(lambda: not log_in(node, token["id"], token["hmac"]), 10, "the token ends")


def test_deleting_a_tenant_ends_the_tokens_that_it_has_made_for_its_sub_accounts(node):
    shell, _ = user_with_token(node, "acme")
    node.shell.run("acls add --allow-principal User:acme --operation create-tokens --user-principal User:acme.reports")
    token = shell.json("tokens create --owner-principal User:acme.reports")
    connection = log_in(node, token["id"], token["hmac"])
    assert is_served(connection)
    node.shell.run("users delete acme")
    wait_until(lambda: not is_served(connection), 10, "the connection ends")


@pytest.mark.parametrize("period", [-1, 500])
def test_a_token_that_is_expired_early_ends_its_connections(node, period):
    shell, token = user_with_token(node, f"cy{period}")
    connection = log_in(node, token["id"], token["hmac"])
    assert is_served(connection)
    shell.run(f"tokens expire --expiry-time-period={period}", token["id"])
    wait_until(lambda: not is_served(connection), 10, "the connection ends")


def test_a_namesake_inherits_rights_only_on_request(node):
    shell = node.shell
    for line in ["users set dan --password a", "acls add --allow-principal User:dan --operation Read --topic salaries",
                 "roles add staff User:dan", "users set dan --password b"]:
        shell.run(line)
    assert "keeps 1 ACL and 1 role" in shell.run("users delete dan").stdout
    assert "would inherit 1 ACL and 1 role" in shell.error("users set dan --password c")
    shell.run("users set dan --password c --inherit")
    shell.run("users delete dan --remove-rights")
    shell.run("users set dan --password d")


def test_removing_the_rights_of_a_deleted_user_says_so(node):
    for line in ["users set ida --password a", "acls add --allow-principal User:ida --topic salaries", "users delete ida"]:
        node.shell.run(line)
    assert node.shell.run("users delete ida --remove-rights").stdout == "Removed the ACLs and roles of 'ida'.\n"


@pytest.mark.parametrize("answer, code", [("y", 0), ("", 1)])
def test_on_a_terminal_a_deletion_offers_to_remove_the_rights(node, answer, code):
    name = f"eve{answer}"
    node.shell.run(f"users set {name} --password a")
    node.shell.run(f"acls add --allow-principal User:{name} --topic salaries")
    keyboard, terminal = os.openpty()
    os.write(keyboard, f"{answer}\n".encode())
    subprocess.run([node.program, "users", "delete", name, *node.shell.options], stdin=terminal, stdout=terminal, timeout=120, check=True)
    os.close(terminal)
    os.close(keyboard)
    node.shell.run(f"users set {name} --password b", code=code)


def test_other_unix_users_cannot_read_the_data(node):
    paths = [node.folder / "data", *(node.folder / "data").rglob("*")]
    assert {"salaries-0", "__cluster_metadata-0"} <= {path.parent.name for path in paths}
    assert [path for path in paths if path.exists() and path.stat().st_mode & stat.S_IRWXO] == []


def get(node, path, source="127.0.0.2", token=None):
    """The node takes any source but 127.0.0.1 for another machine."""
    connection = http.client.HTTPConnection("127.0.0.1", node.http_port, timeout=60, source_address=(source, 0))
    connection.request("GET", path, headers={"Authorization": f"Bearer {token}"} if token else {})
    response = connection.getresponse()
    return response.status, response.read().decode()


def test_names_in_metrics_need_the_token_except_on_this_machine(node):
    wait_until(lambda: "salaries" in get(node, "/metrics", source="127.0.0.1")[1], 30, "the topic has its series", 0.2)
    status, text = get(node, "/metrics")
    assert (status, "salaries" in text, "\napus_partitions_replicas " in text) == (200, False, True)
    assert "salaries" in get(node, "/metrics", token=TOKEN)[1]
    assert [get(node, "/metrics", token=token)[0] for token in (TOKEN[:-1], TOKEN.upper())] == [401, 401]
    assert [get(node, "/metrics/kafka-exporter", token=token)[0] for token in (None, TOKEN)] == [401, 200]
    assert json.loads(get(node, "/ready")[1])["status"] == "ok"
