"""The ceiling of a cluster, its schedules, and the ledger."""

import contextlib

import pytest
from cluster import Cluster, create_topic, wait_until
from command_line import Shell
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from conftest import running
from wire import InitProducerIdRequest, Wire, batch


@pytest.fixture(scope="module")
def metered(apus, request):
    yield from running(Cluster, apus, request, [
        "apus.inspection.enable=true", "apus.inspection.interval.ms=500", "offsets.topic.num.partitions=3"])


@pytest.fixture
def shell(metered):
    return Shell(metered.program, "-b", metered.plain)


def new_topic(cluster, name):
    create_topic(AdminClient({"bootstrap.servers": cluster.plain}), NewTopic(name, 1, replica_assignment=[[0, 1, 2]]))
    cluster.await_topic(name)


def read_all(cluster, topic, count, **settings):
    consumer = Consumer({"bootstrap.servers": cluster.plain, "group.id": "none", "enable.auto.commit": False, **settings})
    consumer.assign([TopicPartition(topic, 0, 0)])
    assert len(consumer.consume(count, 60)) == count
    consumer.close()


def test_settings_and_schedules_are_shown_and_invalid_ones_are_refused(shell):
    def limits(*words):
        shown = shell.json(*words)
        return [shown[direction][name] for direction in ("produce", "fetch") for name in ("reserved", "ceiling")]

    assert limits("throughput show") == [None] * 4
    assert limits("throughput set --edition standard --produce-reserved 60MB") == ["60000000", "120000000", None, None]
    assert limits("throughput schedule always --at 00:00 --for 2d --zone Asia/Tokyo --produce 70MB") == [
        "70000000", "140000000", None, None]
    assert "daily 00:00 Asia/Tokyo" in shell.run("throughput show").stdout
    for line, reason in [
        ("set --produce-ceiling 1MB", "--produce-ceiling: the reserved rate 60000000 would be above"),
        ("schedule always --at 01:00 --for 1h --fetch 1MB", "a schedule always exists already"),
        ("schedule a --at 25:00 --for 1h --fetch 1MB", "--at: must be a time"),
        ("schedule a --at 01:00 --for 1h --fetch 1MB --zone Mars/Olympus", "--zone: Mars/Olympus is not in"),
        ("schedule a --on 2001-01-01 --at 01:00 --for 1h --fetch 1MB", "--on: is in the past"),
        ("schedule a --remove", "there is no schedule 'a'"),
    ]:
        assert reason in shell.error(f"throughput {line}")
    assert "minutes: must be" in shell.error("configs set --broker-defaults", "apus.throughput.schedules=name=a on=daily at=01:00")
    assert limits("throughput schedule always --remove") == ["60000000", "120000000", None, None]
    assert limits("throughput set --unset edition --unset produce-reserved") == [None] * 4


def test_the_ledger_equals_the_stored_batches_across_changes_of_the_leader(metered, shell):
    def totals():
        return {row["account"]: [int(row[f"bytes_{name}"]) for name in ("in", "out", "across_zones")]
                for row in shell.json("usage --topic 007 --by account")["data"]}

    new_topic(metered, "007")
    producer = Producer({"bootstrap.servers": metered.plain, "enable.idempotence": True, "batch.num.messages": 2})
    for order in ("1,0,2", "2,1,0", "0,1,2"):
        wait_until(lambda: metered.is_in_sync("007"), 20, "each replica can be elected")
        # The internal topics of a new cluster may still be gaining replicas.
        shell.run(f"reassign execute --additional --topic 007:0 --replicas {order}")
        for _ in range(40):
            producer.produce("007", bytes(1000), partition=0)
        shell.run("leaders elect --topic 007")
    assert producer.flush(60) == 0
    wait_until(lambda: metered.is_in_sync("007"), 20, "all replicas have the records")
    read_all(metered, "007", 120)
    size = sum(path.stat().st_size for path in (metered.folder / "0" / "data" / "007-0").glob("*.log"))
    wait_until(lambda: totals().get("User:ANONYMOUS") == [size, size, 0], 30, "the ledger has every batch once", pause=0.3)
    assert totals()["(cluster)"][2] >= 2 * size
    assert f",User:ANONYMOUS,topic:007,{size},{size},0,0" in shell.run("usage --topic 007 --csv").stdout
    assert "from: must be" in shell.error("usage --from 2001-01-01")


def test_a_repeated_batch_counts_once(metered, shell):
    def counted():
        return int(shell.json("usage --topic repeated")["total"]["bytes_in"])

    def new_producer():
        answer = wire.ask(InitProducerIdRequest, 1, transactional_id=None, transaction_timeout_ms=0)
        return answer.error_code == 0 and answer

    new_topic(metered, "repeated")
    with Wire(metered.port) as wire:
        producer = wait_until(new_producer, 20, "a producer id").producer_id
        first, last = batch([b"x"], (producer, 0, 0)), batch([bytes(1000)], (producer, 0, 1))
        for records, offset in ((first, 0), (first, 0), (last, 1)):
            answer = wire.produce("repeated", records, version=7, timeout_ms=30_000)
            assert (answer.error_code, answer.base_offset) == (0, offset)
    wait_until(lambda: counted() >= len(last), 30, "the ledger has the last batch", pause=0.2)
    assert counted() == len(first) + len(last)


def test_batches_count_although_their_requests_time_out(metered, shell):
    """Their timestamps are so old that retention deletes some of them before they are counted."""
    new_topic(metered, "hasty")
    records = batch([bytes(100)])
    with Wire(metered.port) as wire:
        wait_until(lambda: wire.produce("hasty", records, timeout_ms=30_000).error_code == 0, 20, "the partition has its leader")
        errors = {wire.produce("hasty", records, timeout_ms=0).error_code for _ in range(599)}
    assert errors - {0} == {7}
    wait_until(lambda: int(shell.json("usage --topic hasty")["total"]["bytes_in"]) == 600 * len(records), 10,
               "the ledger has every batch", pause=0.2)


@pytest.mark.long
def test_a_cluster_that_shuts_down_keeps_the_usage_of_its_last_minute(apus, request):
    with contextlib.contextmanager(running)(Cluster, apus, request, ["apus.inspection.enable=true", "offsets.topic.num.partitions=3"]) as cluster:
        shell = Shell(cluster.program, "-b", cluster.plain)
        new_topic(cluster, "last")
        wait_until(lambda: cluster.is_in_sync("__apus_history"), 20, "the history exists")
        # The history needs two replicas, so the second of these brokers is the last that can write.
        cluster.leave(0)
        producer = Producer({"bootstrap.servers": cluster.plain, "enable.idempotence": True})
        producer.produce("last", bytes(500_000), partition=0)
        assert producer.flush(60) == 0
        size = sum(path.stat().st_size for path in (cluster.folder / "1" / "data" / "last-0").glob("*.log"))
        cluster.leave(1)
        cluster.kill(2)
        cluster.start()
        wait_until(lambda: cluster.is_in_sync("__apus_history"), 20, "the history is available")
        assert int(shell.json("usage --topic last")["total"]["bytes_in"]) == size


# Last, because a lease outlives its ceiling, and shortens responses to partial batches that are sent again.
@pytest.fixture
def ceiling(shell):
    shell.run("throughput set --produce-ceiling 300kB --fetch-ceiling 300kB")
    wait_until(lambda: shell.json("throughput show")["produce"]["used"], 20, "the brokers have leases", pause=0.2)
    yield
    shell.run("throughput set --unset produce-ceiling --unset fetch-ceiling")


def test_producers_and_consumers_are_throttled_at_the_ceiling(metered, ceiling):
    new_topic(metered, "limited")
    throttles = []
    producer = Producer({"bootstrap.servers": metered.plain, "throttle_cb": throttles.append, "batch.num.messages": 1})

    def is_producer_throttled():
        for _ in range(5):
            producer.produce("limited", bytes(100_000), partition=0)
        assert producer.flush(60) == 0
        return throttles

    def is_consumer_throttled():
        read_all(metered, "limited", 5, throttle_cb=throttles.append)
        return throttles

    # A broker allows a burst, so the clients go on until they are beyond it.
    wait_until(is_producer_throttled, 20, "the producer learns of its throttle")
    throttles.clear()
    wait_until(is_consumer_throttled, 20, "the consumer learns of its throttle")
