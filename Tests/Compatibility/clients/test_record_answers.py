"""Responses of the data path at its limits. Where Kafka is present, `make compatibility` checks the same values on it."""

import secrets
import shutil

import pytest
from cluster import KAFKA, wait_until
from differential.batches import append_to_log, built
from differential.data_path import ENDLESS_WAIT, INT_MAX
from differential.planted import LAST_EPOCH, planted_prefix
from differential.side import PROGRAMS, Step, running_program
from live_copy import copy_live

OUT_OF_ORDER, INVALID_PRODUCER_EPOCH, INVALID_TXN_STATE, PRODUCER_FENCED = 45, 47, 48, 90
# Of a batch with one value of 40 bytes.
SIZE = 108


@pytest.fixture(scope="module", params=PROGRAMS)
def node(request, apus, tmp_path_factory):
    with running_program(request.param, apus, tmp_path_factory) as side:
        yield side


@pytest.fixture
def side(node):
    """`~` in a name is a prefix of this test. The topic `~a` has three partitions, and three batches fill a segment."""
    node.begin(f"run{secrets.token_hex(4)}-")
    create(node)
    return node


def create(side, **configs):
    configs = [{"Name": name, "Value": value} for name, value in ({"internal.segment.bytes": "400"} | configs).items()]
    side.ask("CreateTopics", 7, Topics=[{"Name": "~a", "NumPartitions": 3, "ReplicationFactor": 1, "Configs": configs}])
    side.await_metadata()


def append(side, partition=0, producer=(-1, -1, -1), name=None, count=1, version=12):
    """Returns the error code and the base offset."""
    data = {"Index": partition, "Records": (*producer, bool(name), (40,) * count)}
    topics = [{"Name": "~a", "PartitionData": [data]}]
    response = side.ask("Produce", version, TransactionalId=name, Acks=-1, TimeoutMs=30_000, TopicData=topics)
    [result] = response["Responses"][0]["PartitionResponses"]
    return result["ErrorCode"], result["BaseOffset"]


def fetch(offsets, limit=1 << 20, **fields):
    """A request for the offsets by partition. If it waits, it does so for longer than `Side.ask`."""
    partitions = [{"Partition": one, "FetchOffset": offsets[one], "PartitionMaxBytes": limit} for one in offsets]
    topics = [{"Topic": "~a", "Partitions": partitions}] if offsets else []
    return {"api": "Fetch", "version": 12, "MaxWaitMs": ENDLESS_WAIT, "MinBytes": 1, "Topics": topics} | fields


def partitions(response):
    return {one["PartitionIndex"]: one for topic in response["Responses"] for one in topic["Partitions"]}


def received(response):
    """The base offsets of the whole batches and the number of further bytes, by partition."""
    return {
        index: ([batch["Offsets"][0] for batch in one["Records"]["Batches"]], one["Records"]["TrailingBytes"])
        for index, one in partitions(response).items()
    }


def begin_transaction(side):
    producer = side.ask("InitProducerId", 4, TransactionalId="~x", TransactionTimeoutMs=600_000)
    return producer["ProducerId"], producer["ProducerEpoch"]


# Limits


@pytest.mark.parametrize("isolation", [0, 1])
@pytest.mark.parametrize("limits", [{"MaxBytes": SIZE + 100}, {"limit": 100}])
def test_a_partition_never_gets_the_front_of_its_first_batch(side, limits, isolation):
    for partition in (0, 1):
        append(side, partition)
    response = side.ask(**fetch({0: 0, 1: 0}, IsolationLevel=isolation, **limits))
    assert received(response) == {0: ([0], 0), 1: ([], 0)}


def test_a_response_may_end_within_a_later_batch(side):
    for _ in range(2):
        append(side)
    assert received(side.ask(**fetch({0: 0}, limit=SIZE + 100))) == {0: ([0], 100)}


def test_each_partition_of_a_session_gets_its_turn(side):
    for partition in (0, 0, 1, 1, 2, 2):
        append(side, partition)
    offsets, session, served = {0: 0, 1: 0, 2: 0}, 0, []
    for epoch in range(4):
        changed = {served[-1]: offsets[served[-1]]} if served else offsets
        response = side.ask(**fetch(changed, limit=100, SessionId=session, SessionEpoch=epoch))
        [partition] = [index for index, records in received(response).items() if records != ([], 0)]
        session = response["SessionId"]
        served.append(partition)
        offsets[partition] += 1
    # The response that opens a session does not change its order.
    assert served == [0, 0, 1, 2]


def test_only_records_and_unknown_partitions_have_a_list_of_aborted_transactions(side):
    append(side)
    response = side.ask(**fetch({0: 0, 1: 5, 7: 0}, IsolationLevel=1))
    assert {index: one["AbortedTransactions"] for index, one in partitions(response).items()} == {0: [], 1: None, 7: []}


# At once, or after the wait


def test_a_fetch_does_not_wait_at_the_end_of_a_segment(side):
    for _ in range(4):
        append(side)
    assert received(side.ask(**fetch({0: 2}, MinBytes=100_000))) == {0: ([2], 0)}


def test_a_fetch_does_not_wait_for_more_than_its_maximum(side):
    append(side)
    assert received(side.ask(**fetch({0: 0}, MinBytes=100_000, MaxBytes=100))) == {0: ([0], 0)}


def test_records_that_do_not_fit_count_for_the_minimum(side):
    for partition in (0, 1):
        append(side, partition)
    assert received(side.ask(**fetch({0: 0, 1: 0}, limit=100, MinBytes=200))) == {0: ([0], 0), 1: ([], 0)}


def received_after(side, fields, *partitions):
    """Sends a fetch, then a record to each of `partitions`."""
    step = Step(1, fields.pop("api"), fields.pop("version"), fields)
    connection = side.send(step)
    # A later fetch with a short wait gives the first one the time to begin.
    side.ask(**fetch({2: 0}, MaxWaitMs=200))
    for partition in partitions:
        append(side, partition)
    return received(side.receive(step, connection, 60))


def test_a_fetch_waits_for_its_minimum(side):
    assert received_after(side, fetch({0: 0}, MinBytes=2 * SIZE + 1), 0, 0, 0) == {0: ([0, 1, 2], 0)}


def test_a_batch_that_arrives_later_counts_up_to_the_limit_of_its_partition(side):
    request = fetch({1: 0, 0: 0}, limit=50, MinBytes=100)
    assert received_after(side, request, 0, 1) == {1: ([0], 0), 0: ([], 0)}


def test_an_unknown_partition_ends_the_wait_only_if_it_is_alone(side):
    assert received(side.ask(**fetch({7: 0}))) == {7: ([], 0)}
    assert received_after(side, fetch({7: 0, 0: 0}), 0) == {7: ([], 0), 0: ([0], 0)}


def test_a_fetch_within_an_open_transaction_does_not_wait(side):
    append(side, producer=(*begin_transaction(side), 0), name="~x")
    assert received(side.ask(**fetch({0: 1}, IsolationLevel=1))) == {0: ([], 0)}


# Counters


def test_sequence_numbers_begin_again_after_the_largest(side):
    results = [
        append(side, producer=("unknown", 32767, sequence), count=2) for sequence in (INT_MAX, INT_MAX, 0, 1)
    ]
    assert results == [(0, 0), (0, 0), (OUT_OF_ORDER, -1), (0, 2)]


def test_the_partition_refuses_an_old_epoch_before_the_coordinator_is_asked(side):
    producer, epoch = begin_transaction(side)
    append(side, producer=(producer, epoch + 1, 0))
    assert append(side, producer=(producer, epoch, 0), name="~x", version=11) == (INVALID_PRODUCER_EPOCH, -1)


def test_a_timeout_in_the_last_epoch_gives_a_new_producer_id(node):
    def end(producer, epoch, is_commit):
        fields = {"ProducerId": producer, "ProducerEpoch": epoch, "Committed": is_commit}
        return node.ask("EndTxn", 5, TransactionalId="~short", **fields)

    def time_out(producer, epoch):
        # On a busy machine the timeout can even overtake the append.
        append(node, producer=(producer, epoch, 0), name="~short")
        node.await_timeout("~short")

    node.begin(planted_prefix([node], count=1))
    create(node)
    [state] = node.ask("DescribeTransactions", 0, TransactionalIds=["~short"])["TransactionStates"]
    time_out(state["ProducerId"], LAST_EPOCH)
    ended = end(state["ProducerId"], LAST_EPOCH, False)
    producer = ended["ProducerId"]
    assert (ended["ErrorCode"], ended["ProducerEpoch"], producer == state["ProducerId"]) == (0, 0, False)
    time_out(producer, 0)
    assert append(node, 1, (producer, 0, 0), "~short") == (INVALID_PRODUCER_EPOCH, -1)
    assert end(producer, 0, True)["ErrorCode"] == (INVALID_TXN_STATE if node.program == KAFKA else PRODUCER_FENCED)


def test_a_segment_ends_before_its_relative_offsets_do(side):
    append(side)
    folder = side.folder / "data" / f"{side.prefix}a-0"
    with side.stopped():
        append_to_log(folder, built([(None, b"v")]), offset=INT_MAX - 2)
        # Without this file, the log counts as one of Kafka, which does not record where it skips offsets.
        (folder / "gaps-recorded").unlink(missing_ok=True)
    wait_until(lambda: partitions(side.ask(**fetch({0: 0})))[0]["ErrorCode"] == 0, 20, "the partition has a leader")
    assert [append(side, count=count) for count in (1, 2)] == [(0, INT_MAX - 1), (0, INT_MAX)]
    assert sorted(int(file.stem) for file in folder.glob("*.log")) == [0, INT_MAX]
    found = [received(side.ask(**fetch({0: offset})))[0][0] for offset in (1, INT_MAX + 1)]
    assert found == [[INT_MAX - 2, INT_MAX - 1], [INT_MAX]]


# Files


def test_a_compacted_log_that_was_copied_twice_without_deleting_is_compacted_again(node, tmp_path):
    def write(*keys):
        for key in keys:
            data = [{"Index": 0, "Records": built([(key, b"v" * 40)])}]
            topics = [{"Name": f"{node.prefix}a", "PartitionData": data}]
            node.own.ask("Produce", 12, Acks=-1, TimeoutMs=30_000, TopicData=topics)

    def offsets():
        found = []
        while batches := received(node.ask(**fetch({0: found[-1] + 1 if found else 0}, MaxWaitMs=0)))[0][0]:
            found += batches
        return found

    def configure(name, value):
        resource = {"ResourceType": 2, "ResourceName": "~a", "Configs": [{"Name": name, "Value": value}]}
        node.ask("IncrementalAlterConfigs", 1, Resources=[resource])
        node.await_metadata()

    node.begin(f"run{secrets.token_hex(4)}-")
    create(node, **{"min.cleanable.dirty.ratio": "0"})
    write(b"a", b"k", b"k", b"b", b"k", b"k", b"k")
    folder = node.folder / "data" / f"{node.prefix}a-0"
    copy_live(folder, tmp_path / "copy")
    configure("internal.segment.bytes", "700")
    configure("cleanup.policy", "compact")
    wait_until(lambda: offsets() == [0, 3, 5, 6], 30, "the first two segments are merged")
    with node.stopped():
        shutil.copytree(folder, tmp_path / "copy", dirs_exist_ok=True)
        shutil.rmtree(folder)
        shutil.copytree(tmp_path / "copy", folder)
    wait_until(offsets, 20, "the partition has a leader")
    write(*[b"k"] * 6)
    # Kafka keeps a record twice if two segments have it.
    wait_until(lambda: set(offsets()) == {0, 3, 11, 12}, 30, "the log is compacted again")
