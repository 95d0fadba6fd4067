"""Who may read a table, and the lines with which the manual and the console connect readers."""

import json
import re
import time
from random import Random

import boto3
import pytest
from botocore.config import Config
from botocore.exceptions import ClientError
from browser import Console, chromium
from cluster import PROGRAM, ROOT, free_port
from command_line import Shell
from lake import column, running_lake
from oauth import MODULE, OAUTH, encode
from pyiceberg.catalog.rest import RestCatalog
from pyiceberg.exceptions import ForbiddenError, NoSuchTableError, RESTError, UnauthorizedError
from readers import Readers, clickhouse
from registries import Registry, avro
from secured import SECRETS, jaas
from stores import KEY


def grant(lake, topic, operation, permission="ALLOW"):
    lake.api("POST", "acls", {"acls": [{"principal": "User:alice", "operation": operation, "permission": permission,
                                        "resource_type": "TOPIC", "resource_name": topic}]})


def status_of_get(table, url, **changes):
    """Requests a file with the keys that came with a table."""
    config = table.config | changes
    client = boto3.client("s3", endpoint_url=config["s3.endpoint"], region_name=config["s3.region"],
                          aws_access_key_id=config["s3.access-key-id"], aws_secret_access_key=config["s3.secret-access-key"],
                          aws_session_token=config["s3.session-token"], config=Config(proxies={}, defaults_mode="legacy"))
    bucket, key = url.removeprefix("s3://").split("/", 1)
    try:
        response = client.get_object(Bucket=bucket, Key=key)
    except ClientError as error:
        response = error.response
    return response["ResponseMetadata"]["HTTPStatusCode"]


def test_a_reader_gets_only_the_tables_that_the_acls_allow(lake):
    mine, other = lake.topic(), lake.topic()
    for topic in mine, other:
        lake.write(topic, [b"x"])
        lake.check_bytes(topic)
    with pytest.raises(UnauthorizedError):
        Readers(lake.api.url, ("alice", "wrong"))
    alice = Readers(lake.api.url, ("alice", SECRETS["alice"]))
    assert alice.catalog.list_tables("topics") == []
    grant(lake, mine, "DESCRIBE")
    lake.wait(mine, lambda: alice.catalog.list_tables("topics") == [("topics", mine)], "alice sees the table")
    with pytest.raises(ForbiddenError):
        alice.table(mine)
    grant(lake, mine, "READ")
    path = f"/iceberg/v1/namespaces/topics/tables/{mine}"
    lake.wait(mine, lambda: Registry(lake.cluster, "alice").request("GET", path)[0] == 200, "alice may load the table")
    assert len(alice.rows(mine)) == 1
    with pytest.raises((RESTError, NotImplementedError)):
        lake.readers.catalog.drop_table(f"topics.{mine}")

    table = alice.table(mine)
    [own], [foreign] = ([task.file.file_path for task in each.scan().plan_files()] for each in (table, lake.readers.table(other)))
    assert not set(KEY.values()) & set(table.config.values())
    backup = lake.wait(mine, lambda: lake.store.listing("backups/"), "a backup exists")[0]
    for url in foreign, f"{own.rsplit('/tables/', 1)[0]}/{backup}", f"{table.location()}/../../{backup}":
        assert status_of_get(table, url) in (400, 403, 404), url
    assert status_of_get(table, own, **{"s3.secret-access-key": "wrong"}) == 403
    second = {"s3.endpoint": f"{Registry(lake.cluster, node=1).url}/iceberg/s3/"}
    lake.wait(mine, lambda: status_of_get(table, own, **second) == 200, "another broker accepts the keys")
    [renewed] = Registry(lake.cluster, "alice")("GET", f"{path}/credentials")["storage-credentials"]
    assert [status_of_get(table, url, **renewed["config"]) for url in (own, foreign)] == [200, 403]
    grant(lake, mine, "READ", "DENY")
    lake.wait(mine, lambda: status_of_get(table, own) == 403, "the keys lose their right")
    assert Registry(lake.cluster, "alice").request("GET", f"{path}/credentials")[0] == 403


def test_keys_have_the_groups_and_the_expiry_of_a_token(tmp_path):
    def load(groups):
        parts = [{"alg": "none"}, {"sub": "olga", "exp": expiry, "groups": groups}]
        token = "".join(encode(json.dumps(part).encode()) + "." for part in parts)
        options = {"s3.endpoint": lake.readers.endpoint, "s3.region": "us-east-1"}
        return RestCatalog("apus", uri=lake.readers.uri, token=token, **options).load_table("topics.orders")

    expiry, listener = int(time.time()) + 1800, "listener.name.sasl_plaintext"
    handler = f"{OAUTH}.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler"
    with running_lake(tmp_path, "directory", [
        f"{listener}.sasl.enabled.mechanisms=PLAIN,OAUTHBEARER", f"{listener}.oauthbearer.sasl.jaas.config={jaas(MODULE)}",
        f"{listener}.oauthbearer.sasl.server.callback.handler.class={handler}", "apus.sasl.oauthbearer.groups.claim.name=groups",
    ]) as lake:
        lake.shell.run("acls add --allow-principal Role:analysts --operation read --topic orders")
        lake.shell.run("roles add analysts Group:staff")
        lake.write(topic := lake.topic(name="orders"), [b"x"])
        lake.catch_up(topic)
        with pytest.raises(NoSuchTableError):
            load(["guests"])
        staff, leaver = load(["staff"]), load(["staff", "leavers"])
        assert len(leaver.scan().to_arrow()) == 1
        assert staff.config["s3.session-token-expires-at-ms"] == str(expiry * 1000)
        lake.shell.run("acls add --deny-principal Group:leavers --operation read --topic orders")
        lake.wait(topic, lambda: status_of_get(leaver, leaver.metadata_location) == 403, "the group's denial holds for its keys")
        assert len(staff.scan().to_arrow()) == 1


def test_readers_do_not_give_up_when_their_quota_is_used_up(tmp_path):
    with running_lake(tmp_path, "directory", ["apus.table.delete.delay.ms=3600000"]) as lake:
        lake.shell.run("quotas set --user alice consumer_byte_rate=60000")
        grant(lake, "orders", "READ")
        lake.write(topic := lake.topic(name="orders"), [value := Random(0).randbytes(900_000)])
        lake.catch_up(topic)
        assert column(Readers(lake.api.url, ("alice", SECRETS["alice"])).rows(topic), "_kafka_raw") == [value]


def run(lake, lines, capsys):
    """The output of Python or SQL. The endpoint is added, so that a wrong catalog cannot send a reader to AWS."""
    lines = lines.replace("http://localhost:8080", lake.api.url).replace("USER:PASSWORD", ":".join(lake.login))
    if "import" in lines:
        options = {"s3.endpoint": lake.readers.endpoint, "s3.region": "us-east-1"}
        exec(lines.replace("uri=", f"**{options}, uri="), {})  # noqa: S102
        return capsys.readouterr().out
    lines = "DROP DATABASE IF EXISTS apus;" + lines.replace("SETTINGS", f"SETTINGS storage_endpoint = '{lake.readers.endpoint}',")
    return [str(clickhouse().query(statement)) for statement in lines.split(";")[:-1]][-1]


def test_the_lines_of_the_manual_and_of_the_console_read_the_table(lake, capsys):
    topic = lake.topic(mode="off", name="orders")
    lake.write(topic, [lake.avro(topic, avro("Order", article="string", cents="long"))({"article": "cocoa", "cents": 1200})])
    page = (ROOT / "docs" / "use" / "tables.md").read_text()
    switch_on, *views = re.findall(r"^apus (.*)", page, re.MULTILINE)
    lake.shell.run(switch_on)
    lake.rows(topic)
    assert all("orders" in lake.shell.run(line).stdout for line in views)
    blocks = re.findall(r"```(?:python|sql)\n(.*?)```", page, re.DOTALL)
    with chromium() as browser:
        console = Console(browser, lake.api.url)
        console.log_in(*lake.login)
        console.open("tables")
        console.main.get_by_role("link", name=topic, exact=True).click()
        console.sees("Current", "ClickHouse")
        console.check_accessibility()
        blocks += console.main.locator("pre").all_inner_texts()
        console.forgive("503.*/findings")
        console.check_log()
    assert ["cocoa" in run(lake, block, capsys) for block in blocks] == [True] * 5


def test_the_demo_finds_every_order_in_the_table(tmp_path):
    output = Shell(PROGRAM).run("demo-tables --stop --records 6000 --rate 1000 --port", free_port(), "--dir", tmp_path / "demo",
                                seconds=120).stdout
    assert re.findall(r"^rows \D+(\d+)", output, re.MULTILINE) == ["6000", "0", "0", "0"]
