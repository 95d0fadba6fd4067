"""Tables in AWS Glue. One moto on loopback is both S3 and Glue, and the node's variables name no other address."""

import hashlib
import itertools
import json

import boto3
import botocore.auth
import botocore.awsrequest
import botocore.config
import botocore.credentials
from cluster import wait_until
from command_line import Shell
from records import produce
from s3_servers import ACCESS, SECRET, Moto
from stores import Gate, StoreNode


def has_valid_signature(url, request):
    """moto does not check signatures."""
    fields = dict(part.strip().split("=") for part in request.headers["Authorization"].removeprefix("AWS4-HMAC-SHA256").split(","))
    headers = {name: request.headers[name] for name in fields["SignedHeaders"].split(";")}
    headers["x-amz-content-sha256"] = hashlib.sha256(request.body).hexdigest()
    unsigned = botocore.awsrequest.AWSRequest("POST", url + request.path, headers, request.body)
    unsigned.context["timestamp"] = request.headers["X-Amz-Date"]
    signer = botocore.auth.SigV4Auth(botocore.credentials.Credentials(ACCESS, SECRET), "glue", "us-east-1")
    return fields["Signature"] == signer.signature(signer.string_to_sign(unsigned, signer.canonical_request(unsigned)), unsigned)


def test_glue_follows_a_table_until_its_topic_is_deleted(apus, tmp_path):
    def published():
        return {table["Name"]: table for table in glue.get_tables(DatabaseName="lake")["TableList"]}

    def row_count():
        if not (table := published().get("shop_orders")):
            return None
        key = table["Parameters"]["metadata_location"].removeprefix("s3://bucket/")
        metadata = json.load(server.client.get_object(Bucket="bucket", Key=key)["Body"])
        assert (table["StorageDescriptor"]["Location"], table["Parameters"]["table_type"]) == (metadata["location"], "ICEBERG")
        return int(metadata["snapshots"][-1]["summary"]["total-records"])

    def note(request):
        if target := request.headers["X-Amz-Target"]:
            requests.append((has_valid_signature(gate.url, request), target, json.loads(request.body)))
        if target or "prefix=apus%2Fnotices" in request.path:
            order.append(target or "look")

    requests, order = [], []
    with Moto() as server, Gate(server.port) as gate:
        gate.rule = note
        glue = boto3.client("glue", endpoint_url=server.url, region_name="us-east-1", aws_access_key_id=ACCESS,
                            aws_secret_access_key=SECRET, config=botocore.config.Config(proxies={}, defaults_mode="legacy"))
        node = StoreNode(apus, tmp_path, gate.url, "apus.table.glue.database=lake", "apus.table.delete.delay.ms=10000")
        with node.format().start():
            shell = Shell(apus, "-b", node.address)
            shell.run("topics create --topic shop.Orders --partitions 1 --replication-factor 1")
            shell.run("configs set --topic shop.Orders apus.table=append apus.table.lag.ms=100 apus.table.values=bytes")
            wait_until(lambda: "400 EntityNotFoundException; check that the database exists" in shell.run("tables list").stdout,
                       20, f"the missing database is reported; see {tmp_path}", pause=0.2)
            glue.create_database(DatabaseInput={"Name": "lake"})
            glue.create_table(DatabaseName="lake", TableInput={"Name": "foreign"})
            for count in 1, 2:
                produce({"bootstrap.servers": node.address}, "shop.Orders", [b"x"])
                wait_until(lambda count=count: row_count() == count, 20, f"Glue has {count} rows; see {tmp_path}", pause=0.2)
            assert {"Name": "_kafka_offset", "Type": "bigint"} in published()["shop_orders"]["StorageDescriptor"]["Columns"]
            shell.run("topics delete -t shop.Orders")
            wait_until(lambda: list(published()) == ["foreign"], 20, f"only the other table is left; see {tmp_path}", pause=0.2)
    assert all(is_signed for is_signed, _, _ in requests)
    updates = [body for _, target, body in requests if target == "AWSGlue.UpdateTable"]
    assert updates and all(body["SkipArchive"] and body["VersionId"] for body in updates)
    # A deposed coordinator learns of its successor from the notices. A slow request may be sent twice.
    assert all("look" in pair or pair[0] == pair[1] for pair in itertools.pairwise(order)), order
