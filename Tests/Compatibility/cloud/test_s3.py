"""The S3 client against moto with signatures checked, and against mocks of S3 and of the sources of credentials."""

import base64
import email.utils
import hashlib
import json
import os
import re
import select
import ssl
import subprocess
import threading
import time
import urllib.parse

import boto3
import botocore.config
import crafted_objects
import pytest
from cluster import PATIENCE, wait_until
from cold_topics import CLOUD, TIERED, cold_topic, new_topic, numbered, read, write
from s3_servers import AnyServer, Moto
from stores import KEY, Gate, StoreNode, call, s3_error, sealed

EMPTY = 200, b"<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>", {}
NO_IDENTITY = "has no identity"


@pytest.fixture
def mock():
    with Gate() as gate:
        gate.rule = lambda request: EMPTY
        yield gate


def status(apus, mock, **variables):
    """The error message of `apus cloud status`."""
    result = subprocess.run([apus, "cloud", "status", "--store", "s3://bucket/apus"], env=sealed(mock.url, **variables),
                            capture_output=True, text=True, timeout=60 * PATIENCE, check=False)
    assert result.returncode == 1 and "a secret" not in result.stderr and "testsecret" not in result.stderr, result.stderr
    return result.stderr


def identities(mock):
    """The access keys and tokens with which S3 was asked."""
    return {(re.search(r"Credential=(\w+)/", headers["Authorization"])[1], headers["X-Amz-Security-Token"])
            for _, path, headers in mock.seen if path.startswith("/bucket")}


def temporary(key, seconds=3600):
    expiry = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + seconds))
    return {"AccessKeyId": key, "SecretAccessKey": "testsecret", "Token": f"token-of-{key}", "Expiration": expiry}


def services(request):
    """STS, the agent of a container, and the instance metadata service."""
    if request.path == "/" and urllib.parse.parse_qs(request.body.decode())["WebIdentityToken"] == ["a+token"]:
        fields = "".join(f"<{name}>{value}</{name}>" for name, value in temporary("role").items())
        return 200, f"<Credentials>{fields.replace('Token>', 'SessionToken>')}</Credentials>".encode(), {}
    if request.path == "/container" and request.headers["Authorization"] == "a+token":
        return 200, json.dumps(temporary("container")).encode(), {}
    if (request.command, request.path) == ("PUT", "/latest/api/token"):
        return 200, b"session", {}
    if request.path.startswith("/latest/") and request.headers["X-aws-ec2-metadata-token"] == "session":
        return 200, json.dumps(temporary("instance")).encode() if request.path.endswith("/node") else b"node", {}
    return EMPTY if request.path.startswith("/bucket") else (401, b"", {})


def test_a_command_ends_without_exit_handlers(apus, mock):
    """That of OpenSSL would free what the threads of the store still use. The dynamic linker reports its own handler."""
    trace = status(apus, mock, LD_DEBUG="files", **KEY)
    assert [text in trace for text in (NO_IDENTITY, "calling init", "calling fini")] == [True, True, False]


def test_the_first_source_of_credentials_that_is_set_up_decides(apus, mock, tmp_path):
    mock.rule = services
    (tmp_path / "token").write_text("a+token\n")
    (tmp_path / "profiles").write_text("[other]\naws_access_key_id = other\n[default]\naws_access_key_id = profile\naws_secret_access_key = testsecret\n")
    sources = [
        (("instance", "token-of-instance"), {"AWS_EC2_METADATA_DISABLED": "false"}),
        (("container", "token-of-container"), {"AWS_CONTAINER_CREDENTIALS_FULL_URI": f"{mock.url}/container",
                                               "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": str(tmp_path / "token")}),
        (("profile", None), {"AWS_SHARED_CREDENTIALS_FILE": str(tmp_path / "profiles")}),
        (("role", "token-of-role"), {"AWS_WEB_IDENTITY_TOKEN_FILE": str(tmp_path / "token"), "AWS_ROLE_ARN": "arn:role"}),
        (("testkey", None), KEY),
    ]
    assert "no credentials are configured" in status(apus, mock) and not mock.seen
    variables = {}
    for identity, more in sources:
        mock.seen.clear()
        variables |= more
        assert NO_IDENTITY in status(apus, mock, **variables)
        assert identities(mock) == {identity}


@pytest.mark.parametrize(("response", "message"), [
    (s3_error(404, "NoSuchBucket"), "404 NoSuchBucket; create the bucket"),
    (s3_error(400, "InvalidBucketName"), "correct apus.cloud.store"),
    (s3_error(403, "AccessDenied"), "403 AccessDenied; allow s3:GetObject"),
    (s3_error(404, "NoSuchKey"), "check that apus.cloud.s3.endpoint does not include the bucket"),
    (s3_error(403, "QuotaExceeded"), "the store is full"),
    (s3_error(507, "XMinioStorageFull"), "the store is full"),
    (s3_error(301, "PermanentRedirect", **{"x-amz-bucket-region": "eu-west-1"}), "set apus.cloud.s3.region"),
    (s3_error(403, "SecondLevelDomainForbidden"), "set apus.cloud.s3.addressing=host"),
    (s3_error(400, "InvalidRegionName"), "set apus.cloud.s3.region=auto"),
    (s3_error(403, "InvalidObjectState"), "restore the object"),
    (s3_error(400, "MaxVersionsExceeded"), "expires noncurrent versions"),
    pytest.param(s3_error(401, "Unauthorized"), "check the credentials", marks=pytest.mark.long),
    pytest.param(s3_error(403, "InvalidTokenId"), "check the credentials", marks=pytest.mark.long),
    pytest.param(s3_error(403, "InvalidSecurity"), "check the credentials", marks=pytest.mark.long),
    pytest.param(s3_error(503, "SlowDown"), "503 SlowDown", marks=pytest.mark.long),
    pytest.param((200, b"<ListBucketResult><IsTruncated>false</IsTr", {}), "an incomplete listing", marks=pytest.mark.long),
    pytest.param((200, b"<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>", {}), "cannot be continued",
                 marks=pytest.mark.long),
])
def test_an_error_names_the_store_the_cause_and_the_remedy(apus, mock, response, message):
    mock.rule = lambda request: response
    text = status(apus, mock, **KEY)
    assert message in text and "s3://bucket/apus" in text


@pytest.mark.parametrize("error", [(403, "RequestTimeTooSkewed"), (400, "ExpiredRequest")], ids=str)
def test_requests_follow_the_clock_of_the_server(apus, mock, error):
    def rule(request):
        if request.headers["X-Amz-Date"].startswith("20400101"):
            return EMPTY
        return s3_error(*error, Date=email.utils.formatdate(2_208_988_800, usegmt=True))

    mock.rule = rule
    assert NO_IDENTITY in status(apus, mock, **KEY)


def test_a_listing_follows_opaque_tokens_through_empty_pages(apus, mock):
    def rule(request):
        query = urllib.parse.parse_qs(urllib.parse.urlsplit(request.path).query)
        token = query.get("continuation-token", [None])[0]
        if "prefix" not in query:
            return s3_error(404, "NoSuchKey")
        if query["prefix"] != ["apus/identity/"]:
            return EMPTY
        more = {None: "a+/=&amp;b", "a+/=&b": "last"}.get(token)
        identity = {None: "B" * 21 + "A", "last": "C" * 21 + "A"}.get(token)
        entry = "" if identity is None else f"<Contents><Key>apus/identity/{identity}</Key><Size>7</Size></Contents>"
        return 200, (f"<ListBucketResult xmlns='s3'><IsTruncated>{str(bool(more)).lower()}</IsTruncated>{entry}"
                     f"<NextContinuationToken>{more}</NextContinuationToken></ListBucketResult>").encode(), {}

    mock.rule = rule
    output = subprocess.check_output([apus, "cloud", "status", "--store", "s3://bucket/apus", "--json"], env=sealed(mock.url, **KEY))
    assert (json.loads(output)["objects"], json.loads(output)["bytes"]) == (2, 14)


@pytest.mark.parametrize("error", [(400, "ClientDisconnect"), (499, "ClientDisconnected"), (499, "")], ids=str)
def test_a_request_that_the_server_calls_disconnected_is_repeated(apus, mock, error):
    errors = iter([s3_error(*error)])
    mock.rule = lambda request: next(errors, EMPTY)
    assert NO_IDENTITY in status(apus, mock, **KEY)


@pytest.mark.parametrize("source", ["role", "container", "instance"])
def test_aws_ca_bundle_applies_to_every_source_of_credentials(apus, mock, tmp_path, source):
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", "key.pem",
                    "-out", "ca.pem", "-subj", "/CN=private", "-addext", "subjectAltName=IP:127.0.0.1"],
                   check=True, capture_output=True, cwd=tmp_path)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(tmp_path / "ca.pem", tmp_path / "key.pem")
    (tmp_path / "token").write_text("a+token")
    with Gate(tls=context) as secure:
        secure.rule = services
        variables = {
            "role": {"AWS_WEB_IDENTITY_TOKEN_FILE": str(tmp_path / "token"), "AWS_ROLE_ARN": "arn:role", "AWS_ENDPOINT_URL_STS": secure.url},
            "container": {"AWS_CONTAINER_CREDENTIALS_FULL_URI": f"{secure.url}/container", "AWS_CONTAINER_AUTHORIZATION_TOKEN": "a+token"},
            "instance": {"AWS_EC2_METADATA_DISABLED": "false", "AWS_EC2_METADATA_SERVICE_ENDPOINT": secure.url},
        }[source]
        assert NO_IDENTITY in status(apus, mock, AWS_CA_BUNDLE=str(tmp_path / "ca.pem"), **variables)
        assert identities(mock) == {(source, f"token-of-{source}")}
        assert "AWS_CA_BUNDLE" in status(apus, mock, **variables)


def listing(keys, token=None):
    entries = "".join(f"<Contents><Key>apus/{key}</Key><Size>1</Size></Contents>" for key in keys)
    more = "" if token is None else f"<NextContinuationToken>{token}</NextContinuationToken>"
    return 200, f"<ListBucketResult><IsTruncated>{str(bool(more)).lower()}</IsTruncated>{entries}{more}</ListBucketResult>".encode(), {}


def query_of(request):
    return dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(request.path).query))


def test_a_slow_response_counts_although_a_second_try_is_rejected_and_one_that_trickles_gets_none(apus, mock):
    repeated = threading.Event()
    slow = []

    def rule(request):
        if query_of(request)["prefix"] == "apus/identity/":
            slow.append(request)
            if len(slow) > 1:
                repeated.set()
                return s3_error(429, "TooManyRequests")
            # The client ends a try with its connection, so this waits until it has dealt with the rejection.
            assert repeated.wait(30 * PATIENCE)
            assert not select.select([request.connection], [], [], 0.5)[0]
        if query_of(request)["prefix"] == "apus/streams/":
            request.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n" % len(EMPTY[1]))
            for byte in EMPTY[1]:
                request.wfile.write(bytes([byte]))
                time.sleep(0.045)
            raise ConnectionAbortedError
        return EMPTY

    mock.rule = rule
    assert NO_IDENTITY in status(apus, mock, **KEY)
    assert [sum(name in path for _, path, _ in mock.seen) for name in ("identity", "streams")] == [2, 1]


@pytest.fixture(scope="module")
def shared(apus, tmp_path_factory):
    with AnyServer() as server, Gate(server.port) as gate, StoreNode(apus, tmp_path_factory.mktemp("s3"), gate.url).format().start() as node:
        yield node, gate, server


@pytest.fixture
def bucket(shared):
    """A node, the gate to its store, and a function that returns the keys there."""
    node, gate, server = shared
    yield node, gate, server.listing
    gate.rule = lambda request: None


def stored_topic(node, keys):
    """A tiered topic with records in the store, and its folder there."""
    before = {key.split("/")[1] for key in keys() if key.startswith("topics/")}
    topic = cold_topic(node, numbered(100))
    [folder] = {key.split("/")[1] for key in keys() if key.startswith("topics/")} - before
    return topic, folder


def erase(node, topic):
    for command in "delete", "purge":
        node.run("topics", command, "-b", node.address, "--topic", topic)


def delete_and_collect(node, keys, topic, folder):
    erase(node, topic)
    wait_until(lambda: not any(folder in key for key in keys()), 20, "the objects of the topic are deleted")


@pytest.mark.parametrize("kind", ["put", *(pytest.param(kind, marks=pytest.mark.long) for kind in ("get", "list", "delete"))])
def test_a_request_that_is_never_answered_gets_a_second_try_while_it_waits(bucket, kind):
    node, gate, keys = bucket
    method, part = {"put": ("PUT", "/streams/"), "get": ("GET", "/segments/"), "list": ("GET", "notices"), "delete": ("POST", "")}[kind]
    held, overlaps, first, done = [], [], threading.Lock(), threading.Event()

    def rule(request):
        if request.command == method and part in request.path and first.acquire(blocking=False):
            held.append(request)
            done.wait()
            raise ConnectionAbortedError
        if held and (request.command, request.path, request.body) == (held[0].command, held[0].path, held[0].body):
            overlaps.append(not select.select([held[0].connection], [], [], 0)[0])

    gate.rule = rule
    try:
        if kind == "put":
            write(node, new_topic(node, CLOUD), [b"small"])
        else:
            topic, folder = stored_topic(node, keys)
            assert read(node, topic) == numbered(100)
            delete_and_collect(node, keys, topic, folder)
        assert overlaps[0]
        wait_until(lambda: select.select([held[0].connection], [], [], 0)[0], 10, "the first try is given up")
    finally:
        done.set()


def test_every_put_has_the_checksum_that_object_lock_needs(bucket):
    node, gate, _ = bucket
    is_right = []

    def rule(request):
        if request.command == "PUT":
            is_right.append(request.headers["Content-MD5"] == base64.b64encode(hashlib.md5(request.body).digest()).decode())

    gate.rule = rule
    write(node, new_topic(node, CLOUD), [b"small"])
    assert set(is_right) == {True}


@pytest.mark.parametrize("error", [(403, "RetentionPolicyNotMet"), (403, "ObjectLockedByBucketPolicy"), (409, "FileImmutable")], ids=str)
def test_a_put_whose_response_was_lost_succeeds_in_a_bucket_that_forbids_to_replace_objects(bucket, error):
    node, gate, _ = bucket
    stored = set()

    def rule(request):
        if request.command != "PUT" or "/streams/" not in request.path:
            return None
        if request.path in stored:
            return s3_error(*error)
        stored.add(request.path)
        request.forward()
        return s3_error(500, "InternalError")

    gate.rule = rule
    write(node, new_topic(node, CLOUD), [b"small"])
    assert stored


def test_a_put_that_a_lock_refuses_fails_if_the_object_has_other_bytes(bucket):
    node, gate, _ = bucket
    other = {"PUT": s3_error(403, "RetentionPolicyNotMet"), "GET": (200, b"other", {})}
    gate.rule = lambda request: other.get(request.command) if "/manifests/" in request.path else None
    new_topic(node, TIERED)
    wait_until(lambda: "remove the retention policy" in (node.problem() or ""), 20, "/health fails")
    gate.rule = lambda request: None
    wait_until(lambda: node.problem() is None, 20, "the manifest is stored")


def test_a_notice_that_another_broker_has_just_put_needs_no_second_write(bucket):
    """R2 and Google allow one write a second to a key."""
    node, gate, _ = bucket
    stored = set()

    def rule(request):
        if request.command != "PUT" or "/notices/" not in request.path:
            return None
        stored.add(request.path)
        request.forward()
        return s3_error(429, "TooManyRequests")

    gate.rule = rule
    write(node, new_topic(node, CLOUD), [b"small"])
    assert stored


def test_a_bucket_at_oss_is_listed_and_collected(bucket):
    """OSS has no document for a quiet DeleteObjects, and pages of 100 keys unless it is asked for more."""
    node, gate, keys = bucket
    gate.seen.clear()
    gate.rule = lambda request: (request.forward()[0], b"", {}) if request.command == "POST" else None
    delete_and_collect(node, keys, *stored_topic(node, keys))
    assert "POST" in {method for method, _, _ in gate.seen}
    assert all("max-keys=1000" in path for _, path, _ in gate.seen if "list-type" in path)


@pytest.mark.long
def test_a_deletion_goes_on_after_a_clean_restart(bucket):
    node, gate, keys = bucket
    topic, folder = stored_topic(node, keys)
    gate.rule = lambda request: None if request.command == "GET" else s3_error(503, "SlowDown")
    erase(node, topic)
    node.stop()
    gate.rule = lambda request: None
    node.start()
    wait_until(lambda: not any(folder in key for key in keys()), 20, "the objects of the topic are deleted")


@pytest.mark.parametrize("error", [(499, "ClientDisconnected"), (404, "")], ids=str)
def test_one_error_does_not_switch_batch_deletes_off(bucket, error):
    node, gate, keys = bucket
    errors = iter([s3_error(*error)])
    gate.seen.clear()
    gate.rule = lambda request: next(errors, None) if request.command == "POST" else None
    for _ in range(2):
        delete_and_collect(node, keys, *stored_topic(node, keys))
    assert sum(method == "POST" for method, _, _ in gate.seen) > 1


def test_a_manifest_above_256_mib_is_read(apus, tmp_path):
    beginning, size = crafted_objects.manifest(producer_bytes=257 << 20)
    for key, content in [(crafted_objects.IDENTITY_KEY, crafted_objects.IDENTITY), (crafted_objects.MANIFEST_KEY, beginning)]:
        (tmp_path / key).parent.mkdir(parents=True)
        (tmp_path / key).write_bytes(content)
    os.truncate(tmp_path / crafted_objects.MANIFEST_KEY, size)
    report = json.loads(subprocess.check_output([apus, "cloud", "status", "--store", tmp_path, "--json"], env=sealed()))
    assert (len(report["topics"]), report["damage"], report["bytes"]) == (1, [], size + len(crafted_objects.IDENTITY))


@pytest.mark.long
def test_a_partition_with_more_than_a_million_objects_is_listed(apus, mock):
    beginning, size = crafted_objects.manifest()
    objects = {crafted_objects.IDENTITY_KEY: crafted_objects.IDENTITY, crafted_objects.MANIFEST_KEY: beginning.ljust(size, b"\0")}

    def rule(request):
        query = query_of(request)
        if not query:
            return 200, objects[request.path.removeprefix("/bucket/apus/")], {}
        prefix, page = query["prefix"].removeprefix("apus/"), int(query.get("continuation-token", 0))
        if "delimiter" in query:
            folder = crafted_objects.PARTITION[:crafted_objects.PARTITION.index("/", len(prefix)) + 1]
            return 200, EMPTY[1].replace(b"</List", f"<CommonPrefixes><Prefix>apus/{folder}</Prefix></CommonPrefixes></List".encode()), {}
        if page == 0:
            return listing([key for key in objects if key.startswith(prefix)], 1 if prefix == crafted_objects.PARTITION else None)
        return listing([f"{prefix}segments/{0:010}-{page * 1000 + number:020}" for number in range(1000)], page + 1 if page <= 1000 else None)

    mock.rule = rule
    output = subprocess.check_output([apus, "cloud", "status", "--store", "s3://bucket/apus", "--json"], env=sealed(mock.url, **KEY))
    assert json.loads(output)["objects"] == 1_001_002


@pytest.mark.long
def test_a_node_replaces_credentials_that_the_store_rejects(apus, tmp_path):
    with Moto() as moto, Gate(moto.port) as gate, StoreNode(apus, tmp_path, gate.url) as node:
        valid = ["first"]

        def rule(request):
            if request.path == "/container":
                return 200, json.dumps(temporary(valid[0])).encode(), {}
            return None if f"Credential={valid[0]}/" in request.headers["Authorization"] else s3_error(400, "ExpiredToken")

        gate.rule = rule
        node.environment = sealed(gate.url, AWS_CONTAINER_CREDENTIALS_FULL_URI=f"{gate.url}/container")
        topic = new_topic(node.format().start(), CLOUD)
        write(node, topic, [b"before"])
        valid[0] = "second"
        write(node, topic, [b"after"])
        assert read(node, topic) == [b"before", b"after"]
        assert "testsecret" not in node.log and "token-of" not in node.log


@pytest.mark.long
@pytest.mark.parametrize("multiple_delete", [None, (501, "NotImplemented"), (400, "InvalidArgument"), (404, "NoSuchKey")], ids=str)
def test_a_server_that_checks_signatures_accepts_every_operation(apus, tmp_path, multiple_delete):
    with Moto() as moto, Gate(moto.port) as gate, StoreNode(apus, tmp_path, gate.url) as node:
        iam = boto3.client("iam", endpoint_url=moto.url, region_name="us-east-1", aws_access_key_id="a", aws_secret_access_key="b",
                           config=botocore.config.Config(proxies={}))
        iam.create_user(UserName="apus")
        policy = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "s3:*", "Resource": "*"}]}
        iam.put_user_policy(UserName="apus", PolicyName="all", PolicyDocument=json.dumps(policy))
        key = iam.create_access_key(UserName="apus")["AccessKey"]
        assert call(f"{moto.url}/moto-api/reset-auth", "POST", b"0")[0] == 200
        node.environment = sealed(gate.url, AWS_ACCESS_KEY_ID=key["AccessKeyId"], AWS_SECRET_ACCESS_KEY="wrong")
        assert "SignatureDoesNotMatch" in node.run("cloud", "status", "-c", node.config, status=1).stderr

        node.environment["AWS_SECRET_ACCESS_KEY"] = key["SecretAccessKey"]
        gate.rule = lambda request: s3_error(*multiple_delete) if multiple_delete and request.command == "POST" else None
        topic, values = new_topic(node.format().start(), {**TIERED, "file.delete.delay.ms": "0"}), numbered(100)
        write(node, topic, values)
        node.await_cold(topic, 100)
        assert read(node, topic) == values
        erase(node, topic)
        wait_until(lambda: not node.cloud("status")["topics"], 20, "the topic is collected")
        assert node.problem() is None


@pytest.mark.long
def test_a_range_that_comes_with_the_status_200_is_read(apus, tmp_path):
    with AnyServer() as server, Gate(server.port) as gate, StoreNode(apus, tmp_path, gate.url).format().start() as node:
        gate.rule = lambda request: (200, *request.forward()[1:]) if "Range" in request.headers else None
        assert read(node, cold_topic(node, numbered(100))) == numbered(100)


@pytest.mark.long
def test_retention_frees_a_store_that_is_too_full_for_the_next_segment(apus, tmp_path):
    with AnyServer() as server, Gate(server.port) as gate, StoreNode(apus, tmp_path, gate.url).format().start() as node:
        topic, values = new_topic(node, {**TIERED, "file.delete.delay.ms": "0"}), numbered(200)
        write(node, topic, values[:100])
        node.await_cold(topic, 100)
        gate.rule = lambda request: s3_error(403, "QuotaExceeded") if "/segments/" in request.path and request.body else None
        write(node, topic, values[100:], start=100)
        wait_until(node.problem, 20, "/health fails")
        node.run("configs", "set", "-b", node.address, "--topic", topic, "retention.bytes=1")
        node.run("topics", "purge", "-b", node.address, "--topic", topic)
        wait_until(lambda: not any("/segments/" in key for key in server.listing()), 20, "the expired segments are deleted")
        node.run("configs", "set", "-b", node.address, "--topic", topic, "retention.bytes=-1")
        gate.rule = lambda request: None
        node.await_cold(topic, 200)
        assert read(node, topic, offset=100) == values[100:]


@pytest.mark.long
def test_the_bucket_of_another_cluster_is_refused_and_not_written(apus, tmp_path):
    with AnyServer() as server, Gate(server.port) as gate:
        with StoreNode(apus, tmp_path / "first", gate.url).format().start() as first:
            write(first, new_topic(first, CLOUD), [b"mine"])
        gate.seen.clear()
        with StoreNode(apus, tmp_path / "second", gate.url).format().start() as second:
            assert "s3://bucket/apus" in wait_until(second.problem, 10, "/health fails")
        assert {method for method, _, _ in gate.seen} == {"GET"}


@pytest.mark.parametrize("config", [CLOUD, pytest.param(TIERED, marks=pytest.mark.long)], ids=["cloud", "tiered"])
def test_a_broker_that_has_lost_the_config_of_its_store_is_not_healthy(apus, tmp_path, config):
    (tmp_path / "store").mkdir()
    with StoreNode(apus, tmp_path / "node", tmp_path / "store").format().start() as node:
        write(node, new_topic(node, config, "orders"), [b"one"])
        node.stop()
        properties = node.folder / "server.properties"
        properties.write_text(properties.read_text().replace("apus.cloud.store=", "#"))
        node.start(ready=False)
        reason = "no apus.cloud.store, but replicas of the tiered or cloud topic orders; set it"
        wait_until(lambda: reason in (node.problem() or ""), 20, "/health names the topic and the way out")
        node.run("topics", "delete", "-b", node.address, "--topic", "orders")
        wait_until(lambda: node.problem() is None, 20, "/health passes without the topic")
