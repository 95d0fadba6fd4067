"""The balancer and `apus brokers` on real nodes: a broker joins, dies or is removed."""

from concurrent.futures import ThreadPoolExecutor

import pytest
from cluster import create_topic, free_port, wait_until
from command_line import Operator
from confluent_kafka import Consumer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from nodes import add_broker
from records import produce
from secured import SecuredCluster

SETTINGS = ["apus.balancer.stable.ms=200", "apus.balancer.interval.ms=500", "apus.balancer.disk.percent.max=100",
            # The first fetch of a move never waits for the rate, so it must not bring a whole partition.
            "replica.fetch.max.bytes=100000"]
PARTITIONS, RECORDS, SIZE = 6, 600, 10_000
scaling = pytest.mark.parametrize("own_cluster", [SETTINGS], indirect=True, ids=[""])


def fill(settings):
    create_topic(AdminClient(settings), NewTopic("orders", PARTITIONS, 3))
    produce(settings | {"enable.idempotence": True}, "orders",
            ({"value": b"%*d" % (SIZE, number), "partition": number % PARTITIONS} for number in range(RECORDS)))


def read(consumer):
    consumer.assign([TopicPartition("orders", index, 0) for index in range(PARTITIONS)])
    numbers = []
    wait_until(lambda: numbers.extend(int(each.value()) for each in consumer.consume(RECORDS, 0.1)) or len(numbers) >= RECORDS,
               20, "all records are read")
    return sorted(numbers)


@scaling
def test_a_broker_is_filled_and_removed(own_cluster):
    settings, operator = {"bootstrap.servers": own_cluster.plain}, Operator(own_cluster)
    fill(settings)
    assert "too few brokers" in operator.error("brokers decommission 2")
    add_broker(own_cluster)
    plan = wait_until(lambda: operator.json("balancer plan")["moves"], 20, "the plan has the new broker")
    assert [(move["from"], move["to"], move["reason"]) for move in plan] == [(2, 3, "topic-replicas")] * 3
    assert operator.brokers("replicas") == [6, 6, 6, 0]
    assert "fewer zones" in operator.error("brokers decommission 0")

    operator.json("balancer set --mode membership")
    operator.await_replicas([6, 6, 3, 3])
    wait_until(lambda: operator.json("balancer status --sample 0")["idle"], 20, "the leaders have moved")
    assert sorted(operator.brokers("leaders")) == [1, 1, 2, 2]
    assert operator.run("balancer plan").stdout == "Nothing to move: the cluster is balanced.\n"
    assert "still has 3 replica(s), of orders" in operator.error("brokers unregister 3")

    operator.json("balancer set --mode off --rate 1")
    with ThreadPoolExecutor(1) as pool:
        decommission = pool.submit(operator.run, "brokers decommission 3")
        # At this rate, each move gets its first fetch, and then waits until the rate is raised.
        wait_until(lambda: len(operator.json("balancer status --sample 0")["running"]) == 3, 20, "moves wait for their turn")
        status = operator.json("balancer status --sample 0")
        assert status["bytes_per_second"] == "1" and [int(move["missing_bytes"]) > 0 for move in status["running"]] == [True] * 3, status
        operator.json("balancer set --rate 100MB")
        done = decommission.result()
    assert done.stdout.startswith("Broker 3: empty, 3 replica(s) with 300") and "] 100%" in done.stderr, done
    assert operator.brokers("state") == ["active", "active", "active", "decommissioned"]
    create_topic(AdminClient(settings), NewTopic("later", 2, 3))
    assert operator.brokers("replicas") == [8, 8, 8, 0]
    assert "still running" in operator.error("brokers unregister 3")
    assert own_cluster.leave(3) == 0
    wait_until(lambda: operator.brokers("fenced")[3], 20, "broker 3 is fenced")
    assert operator.json("brokers unregister 3") == {"broker": 3, "unregistered": True}
    assert operator.brokers("id") == [0, 1, 2]
    assert read(Consumer({**settings, "group.id": "check", "enable.auto.commit": False})) == list(range(RECORDS))


@scaling
def test_a_decommission_names_its_dead_target_and_takes_another(own_cluster):
    operator = Operator(own_cluster)
    fill({"bootstrap.servers": own_cluster.plain})
    add_broker(own_cluster)
    wait_until(lambda: operator.brokers("state") == ["active"] * 4, 20, "broker 3 has joined")
    operator.json("balancer set --rate 1")
    operator.json("brokers decommission 2 --no-wait")
    wait_until(lambda: len(operator.json("balancer status --sample 0")["running"]) == 4, 20, "moves wait for their turn")
    own_cluster.kill(3)
    wait_until(lambda: operator.brokers("fenced")[3], 20, "broker 3 is fenced")
    status = operator.json("balancer status --sample 0")
    assert status["held_up"] and "broker 3 is down" in status["obstacles"][0], status
    assert "about" not in operator.run("balancer status --sample 0").stdout
    assert "broker 3 is down" in operator.json("brokers decommission 2 --no-wait")["problems"][-1]
    assert all("broker 3 is down" in row["obstacle"] for row in operator.json("reassign list")["partitions"])

    add_broker(own_cluster, node=4)
    operator.json("balancer set --rate 100MB")
    wait_until(lambda: operator.brokers("state")[2] == "decommissioned", 30, "broker 4 has taken the replicas", pause=0.2)


# The probation of a broker lasts for 30 times this.
@pytest.mark.parametrize("own_cluster", [["apus.failover.silence.ms=5000"]], indirect=True, ids=[""])
def test_a_move_names_its_demoted_target(own_cluster):
    operator = Operator(own_cluster)
    operator.json("topics create -t orders --replica-assignment 0:1")
    operator.json("configs set --broker-defaults apus.brokers.demoted=2")
    operator.json("reassign execute -t orders --replicas 0,2")
    wait_until(lambda: "broker 2 is demoted" in str(operator.json("reassign list")["partitions"]), 20, "the list names it")
    assert "broker 2 is demoted" in operator.json("balancer status --sample 0")["running"][0]["stalled"]
    operator.json("configs delete --broker-defaults apus.brokers.demoted")
    wait_until(lambda: operator.json("reassign list")["partitions"] == [], 20, "the move ends")


@pytest.mark.parametrize("line, message", [
    ("brokers decommission 9", "there is no broker 9; the brokers are 0, 1, 2"),
    ("brokers decommission 0 1 2", "no broker would remain"),
    ("brokers recommission 9", "there is no broker 9"),
    ("brokers unregister 99999999999", "is not a broker id"),
    ("balancer set --rate 0", "apus.balancer.bytes.per.second"),
    ("balancer set", "nothing to set")])
def test_wrong_input_is_refused(cluster, line, message):
    assert message in Operator(cluster).error(line)


@pytest.mark.long
@scaling
def test_a_slow_decommission_can_be_watched_and_undone(own_cluster):
    operator = Operator(own_cluster)
    fill({"bootstrap.servers": own_cluster.plain})
    add_broker(own_cluster)
    operator.json("balancer set --rate 1")
    done = operator.run("brokers decommission 2 --no-wait")
    assert "node 2 is also a voter" in done.stderr
    wait_until(lambda: operator.brokers("leaders")[2] == 0, 20, "the leaders move first")
    wait_until(lambda: len(operator.json("balancer status --sample 0")["running"]) >= 2, 20, "moves wait for their turn")
    assert operator.brokers("state")[2] == "decommissioning"
    assert operator.json("brokers recommission 2") == {"broker": 2, "wasDecommissioned": True}
    wait_until(lambda: operator.json("balancer status --sample 0")["idle"], 20, "the running moves end without a limit")
    assert operator.brokers("state") == ["active"] * 4


@pytest.mark.long
def test_a_secured_cluster_rebuilds_a_dead_broker(apus, tmp_path):
    authorizer = ["authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:admin"]
    cluster = SecuredCluster(apus, tmp_path / "cluster", free_port(), extra=[
        *SETTINGS, *authorizer, "apus.balancer.mode=membership", "apus.balancer.dead.ms=1000"])
    operator = Operator(cluster, "--command-config", cluster.client_file())
    try:
        cluster.start()
        fill(cluster.settings("admin"))
        add_broker(cluster, like=0)
        operator.await_replicas([3, 6, 6, 3])
        # Broker 0 ran the balancer.
        cluster.kill(0)
        operator.await_replicas([0, 6, 6, 6])
        assert operator.brokers("state") == ["down", "active", "active", "active"]
        metrics = cluster.scrape(1).splitlines()
        assert {"apus_balancer_active 1", "apus_balancer_moves_started_total 3"} <= set(metrics)
        guest = Operator(cluster, "--command-config", cluster.client_file("alice"))
        assert "AUTHORIZATION_FAILED" in guest.error("brokers unregister 0")
    finally:
        cluster.stop()


def test_moves_are_listed_for_a_user_who_may_not_describe_their_topic(apus, tmp_path):
    cluster = SecuredCluster(apus, tmp_path / "cluster", free_port(), extra=[
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:admin"])
    operator = Operator(cluster, "--command-config", cluster.client_file())
    try:
        cluster.start()
        operator.json("acls add --allow-principal User:alice --operation Describe --cluster")
        operator.json("topics create -t hidden --replica-assignment 0:1")
        cluster.leave(2)
        operator.json("reassign execute -t hidden --replicas 0,2")
        guest = Operator(cluster, "--command-config", cluster.client_file("alice"))
        assert [row["adding"] for row in guest.json("reassign list")["partitions"]] == [[2]]
    finally:
        cluster.stop()
