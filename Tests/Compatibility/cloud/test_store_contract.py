"""Three brokers with a store that is not consistent between them, or that is an older copy."""

import contextlib
import json
import shutil
import time

import pytest
from cluster import Cluster, create_topic, free_port, log, wait_until
from confluent_kafka import TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from managed import MANAGEMENT, Client
from receivers import QUICK
from records import read_texts
from s3_servers import ACCESS, SECRET, AnyServer, Moto, Rclone
from stores import Gate, call, sealed
from topics import leader, send
from wire import batch


@pytest.fixture
def new_cluster(apus, tmp_path, monkeypatch):
    """Makes a cluster from the store of each node: a directory, or the URL of a server."""
    for name, value in sealed(no_proxy="*").items():
        monkeypatch.setenv(name, value)

    def where(store):
        if not isinstance(store, str):
            return [f"apus.cloud.store={store}"]
        return ["apus.cloud.store=s3://bucket/apus", f"apus.cloud.s3.endpoint={store}", "apus.cloud.linger.ms=2",
                f"apus.cloud.s3.access.key.id={ACCESS}", f"apus.cloud.s3.secret.access.key={SECRET}"]

    port = free_port()
    cluster = None

    def make(*stores, is_inspected=False):
        nonlocal cluster
        cluster = Cluster(apus, tmp_path / "cluster", port, extra=lambda node: [
            *where(stores[node]), f"apus.http.listener=127.0.0.1:{port + 250 + node}", "remote.log.manager.task.interval.ms=500",
            "broker.session.timeout.ms=4000", "broker.heartbeat.interval.ms=500", "auto.leader.rebalance.enable=false",
            *([*QUICK, f"apus.management.listeners=PLAINTEXT://127.0.0.1:{port + MANAGEMENT + node}"] if is_inspected
              else ["apus.inspection.enable=false"])])
        return cluster

    yield make
    if cluster:
        cluster.stop()


def problem(cluster, node):
    status, body = call(f"http://127.0.0.1:{cluster.port + 250 + node}/health")
    return "" if status == 200 else json.loads(body).get("reason", "")


def await_problem(cluster, text):
    wait_until(lambda: all(text in problem(cluster, node) for node in cluster.processes), 10, f"/health says '{text}'", pause=0.1)


def create_orders(cluster, timestamps="CreateTime"):
    config = {"apus.storage": "cloud", "retention.ms": "-1", "message.timestamp.type": timestamps}
    create_topic(AdminClient(cluster.settings()), NewTopic("orders", 1, replica_assignment=[[2]], config=config))


def is_acknowledged(cluster, value, **options):
    return send(cluster, "orders", batch([value], timestamp=int(time.time() * 1000)), **options).error_code == 0


def write(cluster, value):
    wait_until(lambda: is_acknowledged(cluster, value), 20, f"{value} is acknowledged")


def cache_listings(gate):
    cache = {}
    gate.rule = lambda request: cache.setdefault(request.path, request.forward()) if "list-type" in request.path else None


@pytest.fixture(params=["mock"] if AnyServer is Moto else ["mock", "rclone"])
def gateways(request, tmp_path):
    """The URLs of two ways to one bucket. At least the second has stale listings."""
    with contextlib.ExitStack() as stack:
        if request.param == "rclone":
            yield [stack.enter_context(Rclone(tmp_path / "store")).url for _ in range(2)]
        else:
            server = stack.enter_context(AnyServer())
            gate = stack.enter_context(Gate(server.port))
            cache_listings(gate)
            yield [server.url, gate.url]


def test_gateways_with_stale_listings_are_refused_before_the_first_write(gateways, new_cluster):
    cluster = new_cluster(gateways[0], gateways[0], gateways[1])
    cluster.start(0, 1)
    wait_until(lambda: "using the object store" in log(cluster), 20, "the store has its identity")
    cluster.start(2)
    create_orders(cluster)
    assert not is_acknowledged(cluster, b"refused", timeout_ms=3000)
    await_problem(cluster, "does not list an object that broker")
    cluster.kill(2)
    assert not is_acknowledged(cluster, b"refused", timeout_ms=3000)


@pytest.mark.long
def test_a_restart_does_not_end_the_refusal_of_a_store(new_cluster):
    with AnyServer() as server, Gate(server.port) as gate, new_cluster(server.url, server.url, gate.url).running() as cluster:
        create_orders(cluster)
        write(cluster, b"before")
        cache_listings(gate)
        await_problem(cluster, "broker 2 does not list")
        assert not is_acknowledged(cluster, b"unconfirmed", timeout_ms=1000)
        for node in range(3):
            cluster.kill(node)
        cluster.start(0, 1)
        await_problem(cluster, "broker 2 does not list")


@pytest.mark.long
def test_writes_stop_while_listings_are_stale_and_go_on_afterwards(new_cluster):
    with AnyServer() as server, Gate(server.port) as gate, new_cluster(gate.url, server.url, server.url).running() as cluster:
        create_orders(cluster)
        write(cluster, b"before")
        cache_listings(gate)
        await_problem(cluster, "broker 0 does not list")
        assert not is_acknowledged(cluster, b"unconfirmed", timeout_ms=1000)
        gate.rule = lambda request: None
        wait_until(lambda: not any(problem(cluster, node) for node in range(3)), 20, "/health passes", pause=0.1)
        cluster.kill(leader(cluster, "orders").leader_id)
        write(cluster, b"after")
        assert [text for text in read_texts(cluster, "orders", partitions=1, ignores_errors=True)[0]
                if text != "unconfirmed"] == ["before", "after"]


@pytest.mark.long
def test_brokers_with_an_older_store_wait_for_the_last_owner(new_cluster, tmp_path):
    def stamps():
        return [[path.read_text() for path in cluster.folder.glob(f"{node}/data/store-stamp")] for node in range(3)]

    store = tmp_path / "store"
    store.mkdir()
    cluster = new_cluster(store, store, store)
    cluster.start()
    create_orders(cluster)
    write(cluster, b"old")
    for node in range(3):
        cluster.kill(node)
    copy, copied = shutil.copytree(store, tmp_path / "copy"), stamps()
    cluster.start()
    write(cluster, b"new")
    wait_until(lambda: all(now != then for now, then in zip(stamps(), copied)), 20, "each disk has a newer stamp")
    owner = leader(cluster, "orders").leader_id
    others = sorted({0, 1, 2} - {owner})
    for node in *others, owner:
        cluster.kill(node)
    shutil.rmtree(store)
    copy.rename(store)
    cluster.start(*others)
    await_problem(cluster, f"Start the brokers that have not answered ({owner})")
    assert not is_acknowledged(cluster, b"refused")
    cluster.start(owner)
    write(cluster, b"after")
    assert read_texts(cluster, "orders", partitions=1, ignores_errors=True)[0] == ["old", "new", "after"]


@pytest.mark.long
@pytest.mark.parametrize("timestamps", ["CreateTime", "LogAppendTime"])
def test_a_retry_with_another_timestamp_is_logged_and_raises_a_finding(new_cluster, tmp_path, timestamps):
    def is_taken(timestamp):
        return send(cluster, "orders", batch([b"order"], producer=(7, 0, 0), timestamp=timestamp)).error_code == 0

    def count():
        return sum(log(cluster, node).count("took a batch for a retry") for node in range(3))

    store, now = tmp_path / "store", int(time.time() * 1000)
    store.mkdir()
    cluster = new_cluster(store, store, store, is_inspected=True)
    cluster.start()
    create_orders(cluster, timestamps)
    wait_until(lambda: is_taken(now), 20, "the batch is acknowledged")
    assert is_taken(now) and is_taken(now + 1)
    wait_until(count, 5, "the leader logs the retry")
    assert count() == 1
    wait_until(lambda: "doubtful-retry" in str(Client(cluster).request("GET", "findings")), 30,
               "a finding reports it", pause=0.5)


@pytest.mark.long
def test_a_retry_of_a_deleted_batch_cannot_be_compared_and_is_a_warning(new_cluster, tmp_path):
    def is_taken():
        answer = send(cluster, "orders", batch([b"order"], producer=(7, 0, 0), timestamp=now))
        return (answer.error_code, answer.base_offset) == (0, 0)

    def lines():
        return [line for line in log(cluster, 2).splitlines() if "took a batch for a retry" in line]

    store, now = tmp_path / "store", int(time.time() * 1000)
    store.mkdir()
    cluster = new_cluster(store, store, store)
    cluster.start()
    create_orders(cluster, "LogAppendTime")
    wait_until(is_taken, 20, "the batch is acknowledged")
    admin = AdminClient(cluster.settings())
    [deleted] = admin.delete_records([TopicPartition("orders", 0, 1)]).values()
    assert deleted.result(20).low_watermark == 1
    assert is_taken()
    [line] = wait_until(lines, 20, "the leader logs the retry")
    assert "WARN" in line and "offset=0" in line, line
    assert cluster.leave(2) == 0
    assert "doubtful-retry" not in "".join(file.read_text() for file in cluster.folder.glob("2/data/log-incidents"))


@pytest.mark.long
def test_a_new_leader_compares_a_retry_with_the_batch_in_the_store(new_cluster, tmp_path):
    def is_taken(timestamp):
        return send(cluster, "orders", batch([b"order"], producer=(7, 0, 0), timestamp=timestamp)).error_code == 0

    store, now = tmp_path / "store", int(time.time() * 1000)
    store.mkdir()
    cluster = new_cluster(store, store, store, is_inspected=True)
    cluster.start()
    create_orders(cluster, "LogAppendTime")
    wait_until(lambda: is_taken(now), 20, "the batch is acknowledged")
    # The first takeover uploads the batch, and the second one starts its log after it.
    for _ in range(2):
        owner = leader(cluster, "orders").leader_id
        assert cluster.leave(owner) == 0
        cluster.start(owner)
        wait_until(lambda: is_taken(now), 30, "the retry is acknowledged")
    # By its times alone, this batch would pass for a retry too.
    assert is_taken(now - 1)
    wait_until(lambda: "doubtful-retry" in str(Client(cluster).request("GET", "findings")), 30,
               "a finding reports it", pause=0.5)
