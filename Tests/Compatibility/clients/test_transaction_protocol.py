"""The responses of brokers to every step of a transaction, including steps that no client library takes."""

import time
import uuid

import pytest
from confluent_kafka import TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from kafka.protocol.admin import DescribeTransactionsRequest, ListTransactionsRequest
from kafka.protocol.producer import AddPartitionsToTxnRequest, EndTxnRequest

from cluster import Cluster, create_topic, free_port, kafka_tool, paused, wait_until
from command_line import Shell
from coordinator_keys import same_partition
from tools import needs_kafka
from topics import leader, new_topic
from transactional import (CONCURRENT_TRANSACTIONS, INVALID_PRODUCER_EPOCH, INVALID_PRODUCER_ID_MAPPING,
                           INVALID_TXN_STATE, NONE, OPERATION_NOT_ATTEMPTED, OUT_OF_ORDER_SEQUENCE, PASSING,
                           PRODUCER_FENCED, UNKNOWN_TOPIC, Transactional)
from wire import Wire

TRANSACTION_ABORTABLE, INVALID_TIMEOUT, INVALID_REQUEST, ID_NOT_FOUND = 120, 50, 42, 105
INVALID_REGULAR_EXPRESSION = 128


@pytest.fixture
def client(cluster):
    return Transactional(cluster, new_topic(cluster, 1))


def test_initializing(client):
    assert client.initialize(timeout=0) == INVALID_TIMEOUT
    assert client.initialize(timeout=900_001) == INVALID_TIMEOUT
    assert client.initialize(producer=(5, -1)) == INVALID_REQUEST
    assert client.initialize() == NONE and client.epoch == 0
    first = (client.id, 0)
    assert client.initialize(producer=first) == NONE and client.epoch == 1
    assert client.initialize(producer=first) == NONE and client.epoch == 1, "a repeated call gets the same answer"
    assert client.initialize() == NONE and client.epoch == 2
    assert client.initialize(producer=first) == PRODUCER_FENCED
    assert client.initialize(producer=first, version=3) == INVALID_PRODUCER_EPOCH


@pytest.mark.parametrize("keeps, epoch", [(False, 2), (True, 1)])
def test_initializing_over_an_open_transaction(client, keeps, epoch):
    client.initialize()
    assert client.produce(b"lost") == NONE
    producer = (client.id, client.epoch) if keeps else (-1, -1)
    assert client.initialize(producer=producer, passing=set()) == CONCURRENT_TRANSACTIONS
    assert client.initialize(producer=producer) == NONE and client.epoch == epoch
    assert client.aborted(0) == [0] and client.aborted(0, isolation=0) is None


def test_ending(client):
    client.initialize()
    one, (zero, next_zero) = client.id, (client.epoch, 1)
    assert client.end(True, version=4) == INVALID_TXN_STATE, "there is nothing to commit"
    assert client.end(False) == (NONE, (one, next_zero)), "an abort gives a new epoch all the same"
    assert client.end(False) == (NONE, (one, next_zero)), "and the same when it is repeated"
    client.epoch = 1
    assert client.produce(b"a") == NONE
    assert client.end(True) == (NONE, (one, 2))
    assert client.end(True) == (NONE, (one, 2)), "a repeated commit gets the same answer"
    assert client.end(False) == (INVALID_TXN_STATE, (-1, -1))
    assert client.end(True, producer=(one, zero)) == (PRODUCER_FENCED, (-1, -1))
    assert client.end(True, producer=(one + 1000, 2)) == (INVALID_PRODUCER_ID_MAPPING, (-1, -1))
    assert client.end(True, version=1, producer=(one, 0)) == INVALID_PRODUCER_EPOCH
    assert client.end(True, version=4, producer=(one, 0)) == PRODUCER_FENCED
    assert client.end(True, producer=(one, 2)) == (NONE, (one, 3)), "an empty commit gives a new epoch"


def test_older_clients_add_partitions_and_keep_their_epoch(client):
    client.initialize()
    assert client.produce(b"a", version=10) == INVALID_TXN_STATE
    assert client.produce(b"a", version=11) == TRANSACTION_ABORTABLE
    assert client.producer() is None
    assert client.add(client.topic, "no-such-topic") == {
        client.topic: OPERATION_NOT_ATTEMPTED, "no-such-topic": UNKNOWN_TOPIC}
    assert client.produce(b"a", version=11) == TRANSACTION_ABORTABLE
    assert client.add(client.topic) == {client.topic: NONE}
    assert client.produce(b"a", version=11) == NONE
    assert client.produce(b"b", version=10, sequence=1) == NONE
    assert client.end(True, version=4) == NONE
    assert client.end(True, version=4) == NONE
    assert client.end(False, version=4) == INVALID_TXN_STATE
    assert client.add(client.topic) == {client.topic: NONE}
    assert client.produce(b"c", version=11, sequence=2) == NONE
    assert client.end(False, version=4) == NONE
    wait_until(lambda: client.latest() == 5, 20, "both markers are seen")
    assert client.aborted(0) == [3]
    client.epoch = 7
    assert client.add(client.topic, version=3) == {client.topic: PRODUCER_FENCED}
    assert client.add(client.topic, version=1) == {client.topic: INVALID_PRODUCER_EPOCH}


def test_newer_clients_leave_partitions_to_the_leader(client):
    client.initialize()
    assert client.produce(b"a", sequence=5) == OUT_OF_ORDER_SEQUENCE, "an unknown producer begins at 0"
    assert client.produce(b"a") == NONE
    assert client.produce(b"b", sequence=1, transactional=False) == INVALID_TXN_STATE
    assert client.producer() == (0, 0, 0)
    assert (client.latest(), client.latest(isolation=0)) == (0, 1)
    assert (client.since(0), client.since(0, isolation=0)) == (-1, 0), "a search ends at the last stable offset"
    assert client.aborted(0) == [], "an empty list, not null"
    assert client.end(True) == (NONE, (client.id, 1))
    wait_until(lambda: client.latest() == 2, 20, "the marker is seen")
    assert client.produce(b"late", sequence=1) == INVALID_PRODUCER_EPOCH
    assert client.producer() == (1, -1, -1)


@pytest.mark.parametrize("own_cluster", [["add.partitions.to.txn.retry.backoff.max.ms=30000"]], indirect=True, ids=["patient"])
def test_next_transaction_begins_while_the_last_one_ends(own_cluster):
    """The coordinator responds to EndTxn before the markers are written. A partition leader that verifies the next
    transaction meanwhile retries.
    """
    client = Transactional(own_cluster, new_topic(own_cluster, 1))
    client.initialize()
    assert client.produce(b"a") == NONE
    with Wire(client.cluster.port + client.leader()) as leader:
        for _ in range(100):
            client.epoch = client.end(True)[1][1]
            assert client.produce_once(leader, b"a") == NONE


def test_markers(client):
    client.initialize()
    assert client.produce(b"a") == NONE
    assert client.mark(0) == INVALID_PRODUCER_EPOCH, "version 2 has an epoch of its own for each marker"
    assert client.mark(0, transaction_version=0) == NONE
    assert client.producer() == (0, 0, -1)
    assert client.mark(0, transaction_version=0) == NONE, "a marker that is written twice harms nothing"
    assert client.latest() == client.latest(isolation=0) == 3
    assert client.aborted(0) == [0]
    assert client.mark(0, transaction_version=0, coordinator_epoch=-1) == 52


def test_older_coordinators_mark_with_the_epoch_of_the_producer(client):
    client.initialize()
    assert client.produce(b"a") == NONE
    assert client.mark(0, version=1) == NONE
    assert client.latest() == 2


def test_brokers_add_and_verify_partitions(client):
    """AddPartitionsToTxn from version 4 on is sent by brokers, for several transactions at once."""
    client.initialize()
    kind = AddPartitionsToTxnRequest.AddPartitionsToTxnTransaction

    def ask(version, *wanted):
        answer = client._ask(client._coordinator(), AddPartitionsToTxnRequest, version, transactions=[
            kind(transactional_id=identifier, producer_id=client.id, producer_epoch=0, verify_only=verifies,
                 topics=[AddPartitionsToTxnRequest.AddPartitionsToTxnTopic(name=client.topic, partitions=[0])])
            for identifier, verifies in wanted])
        codes = {result.transactional_id: result.topic_results[0].results_by_partition[0].partition_error_code
                 for result in answer.results_by_transaction}
        return [codes[identifier] for identifier, _ in wanted]

    assert ask(4, (client.identifier, True)) == [INVALID_TXN_STATE]
    assert ask(5, (client.identifier, True)) == [TRANSACTION_ABORTABLE]
    # An unknown id whose partition of __transaction_state is the same.
    unknown = next(name for name in (f"{client.identifier}-{n}" for n in range(10_000)) if same_partition(
        name, client.identifier))
    assert ask(5, (client.identifier, False), (unknown, True)) == [NONE, INVALID_PRODUCER_ID_MAPPING]
    assert ask(4, (client.identifier, True)) == [NONE]


@needs_kafka
def test_kafkas_tool_finds_and_aborts_hanging_transactions(apus, tmp_path):
    cluster = Cluster(
        apus, tmp_path / "cluster", free_port(), extra=["transaction.partition.verification.enable=false"])
    cluster.start()
    try:
        client = Transactional(cluster, new_topic(cluster, 1))
        client.initialize()
        # Older producers add their partitions, but this one does not.
        assert client.produce(b"a", version=11) == NONE
        place = ("--topic", client.topic, "--partition", "0")
        base = ("transactions", "--bootstrap-server", cluster.plain)
        found = kafka_tool(*base, "find-hanging", *place, "--max-transaction-timeout", "0").splitlines()
        assert len(found) == 2 and found[1].split()[:3] == [client.topic, "0", str(client.id)], found
        kafka_tool(*base, "abort", *place, "--start-offset", "0")
        wait_until(lambda: client.latest() == 2, 20, "the transaction is aborted")
    finally:
        cluster.stop()


def test_deleted_records_take_the_last_stable_offset_along(cluster, client):
    client.initialize()
    assert client.produce(b"a") == NONE
    assert client.produce(b"b", sequence=1) == NONE
    assert client.latest() == 0
    admin = AdminClient({"bootstrap.servers": cluster.plain})
    partition = TopicPartition(client.topic, 0, 1)
    admin.delete_records([partition])[partition].result(20)
    assert (client.latest(), client.latest(isolation=0)) == (1, 2)
    assert client.end(False) == (NONE, (client.id, 1))
    wait_until(lambda: client.latest() == 3, 20, "the transaction can still be aborted")


def test_offset_commits_by_version(client):
    client.initialize()
    assert client.commit_offset(1, version=3) == INVALID_TXN_STATE
    assert client.commit_offset(1, version=4) == TRANSACTION_ABORTABLE
    assert client.commit_offset(1, version=5) == NONE
    assert client.end(True) == (NONE, (client.id, 1))


def test_deleted_topic_does_not_block_the_end(cluster, client):
    other = Transactional(cluster, new_topic(cluster, 1))
    client.initialize()
    assert client.produce(b"a") == NONE
    other.identifier, other.id, other.epoch = client.identifier, client.id, client.epoch
    assert other.produce(b"b") == NONE
    admin = AdminClient({"bootstrap.servers": cluster.plain})
    admin.delete_topics([other.topic])[other.topic].result(20)
    wait_until(lambda: other.topic not in admin.list_topics(timeout=20).topics, 20, "the topic is gone")
    assert client.end(True) == (TRANSACTION_ABORTABLE, (-1, -1)), "an undelete would bring back half of it"
    assert client.end(False) == (NONE, (client.id, 1))
    client.epoch = 1
    assert client.end(False) == (NONE, (client.id, 2)), "the next transaction is not held up"


def test_a_commit_that_a_deletion_interrupts_reaches_the_undeleted_topic(own_cluster):
    shell = Shell(own_cluster.program, "-b", own_cluster.plain)
    client = Transactional(own_cluster, new_topic(own_cluster, 1, **{"min.insync.replicas": "3"}))
    client.initialize()
    assert client.produce(b"credit") == NONE
    own_cluster.leave(2)
    wait_until(lambda: len(leader(own_cluster, client.topic).isr_nodes) == 2, 30, "the topic refuses markers")
    assert client.end(True) == (NONE, (client.id, 1))
    shell.run(f"topics delete -t {client.topic}")
    client.epoch = 1
    assert client.end(False) == (NONE, (client.id, 2)), "the commit is complete"
    own_cluster.start(2)
    shell.run(f"topics undelete -t {client.topic}")
    wait_until(lambda: own_cluster.is_in_sync(client.topic), 30, "the topic takes markers")

    # The abort of the next transaction comes before the leader's own marker.
    client.epoch = 2
    assert client.produce(b"refused") == INVALID_TXN_STATE
    assert client.end(False) == (NONE, (client.id, 3))
    wait_until(lambda: client.latest() >= 2, 20, "the transaction has ended")
    assert client.aborted(0) == []


def test_a_later_commit_does_not_commit_what_was_aborted_in_the_bin(cluster, client):
    shell = Shell(cluster.program, "-b", cluster.plain)
    client.initialize()
    assert client.produce(b"aborted") == NONE
    shell.run(f"topics delete -t {client.topic}")
    assert client.end(False) == (NONE, (client.id, 1))
    client.epoch = 1
    assert client.end(False) == (NONE, (client.id, 2)), "the abort is complete"
    shell.run(f"topics undelete -t {client.topic}")

    # Such a marker is meant for a namesake, if `undelete --replace` interrupts the commit.
    wait_until(lambda: client.mark(3, commits=True, coordinator_epoch=1000) == NONE, 30, "the topic takes the marker")
    wait_until(lambda: client.latest() >= 2, 20, "the transaction has ended")
    assert client.aborted(0) == [0]


def test_timeout(client):
    """A commit is fenced. With version 5, an abort returns the next epoch."""
    client.initialize(timeout=1000)
    assert client.produce(b"a") == NONE
    wait_until(lambda: client.latest() == 2, 40, "the coordinator aborts it")
    assert client.end(True, version=4) == PRODUCER_FENCED
    assert client.end(True) == (PRODUCER_FENCED, (-1, -1))
    assert client.end(False) == (NONE, (client.id, 1))
    assert client.initialize(producer=(client.id, 0)) == NONE and client.epoch == 1


def test_an_epoch_bump_is_repeated_after_a_restart(own_cluster):
    client = Transactional(own_cluster, "bumped")
    client.initialize()
    first = (client.id, 0)
    assert client.initialize(producer=first) == NONE and client.epoch == 1
    own_cluster.stop()
    own_cluster.start()
    assert client.initialize(producer=first) == NONE and client.epoch == 1


@pytest.mark.parametrize("version", [4, 5])
def test_a_coordinator_that_wakes_up_replaced_sends_a_commit_on(own_cluster, version):
    """Its state says that the last transaction is committed, and that no other has begun."""
    create_topic(AdminClient(own_cluster.settings()), NewTopic("led-by-0", 1, replica_assignment=[[0, 1, 2]]))
    client = Transactional(own_cluster, "led-by-0")
    # Node 0 is asked for coordinators, so it must keep running.
    while (former := client._coordinator()) == 0:
        client.identifier += "x"
    client.initialize()
    assert client.add(client.topic) == {client.topic: NONE}
    assert client.end(True, version=4) == NONE
    wait_until(lambda: client.end(True, version=4, passing=set()) == NONE, 20, "the transaction is complete")
    wait_until(lambda: own_cluster.is_in_sync("__transaction_state"), 30, "all replicas are in sync")
    with Wire(own_cluster.port + former) as wire:
        with paused(own_cluster.processes[former]):
            wait_until(lambda: client._coordinator() != former, 30, "the coordinator is replaced")
            assert client.add(client.topic) == {client.topic: NONE}
            commit = wire.tell(EndTxnRequest, version, transactional_id=client.identifier, producer_id=client.id,
                               producer_epoch=client.epoch, committed=True)
        assert wire.receive(commit).error_code in PASSING
    assert client.end(True) == (NONE, (client.id, 1))


def test_listing(cluster, client):
    client.initialize()
    assert client.produce(b"a") == NONE

    def listed(version=1, **filters):
        fields = dict(state_filters=[], producer_id_filters=[], **({"duration_filter": -1} if version else {}))
        if version == 2:
            fields["transactional_id_pattern"] = None
        fields.update(filters)
        answers = [client._ask(node, ListTransactionsRequest, version, **fields) for node in range(3)]
        assert {answer.error_code for answer in answers} == {NONE}
        states = [(state.producer_id, state.transaction_state) for answer in answers
                  for state in answer.transaction_states if state.transactional_id == client.identifier]
        return states, set(answers[0].unknown_state_filters)

    assert listed() == ([(client.id, "Ongoing")], set())
    assert listed(0, state_filters=["Ongoing", "Strange"]) == ([(client.id, "Ongoing")], {"Strange"})
    assert listed(state_filters=["Empty", "Dead"]) == ([], set())
    assert listed(state_filters=["Strange"]) == ([], {"Strange"})
    assert listed(producer_id_filters=[client.id]) == ([(client.id, "Ongoing")], set())
    assert listed(producer_id_filters=[client.id + 1]) == ([], set())
    assert listed(duration_filter=600_000) == ([], set())
    assert listed(2, transactional_id_pattern=f"{client.topic}.*") == ([(client.id, "Ongoing")], set())
    assert listed(2, transactional_id_pattern=client.topic) == ([], set())
    wrong = client._ask(0, ListTransactionsRequest, 2, state_filters=[], producer_id_filters=[], duration_filter=-1,
                        transactional_id_pattern="(")
    assert wrong.error_code == INVALID_REGULAR_EXPRESSION
    answer = client._ask(client._coordinator(), DescribeTransactionsRequest, 0,
                         transactional_ids=[client.identifier, f"{client.identifier}-unknown"])
    found = {state.transactional_id: state for state in answer.transaction_states}
    state = found[client.identifier]
    assert (state.error_code, state.transaction_state, state.producer_id, state.producer_epoch,
            state.transaction_timeout_ms) == (NONE, "Ongoing", client.id, 0, 60_000)
    assert [(topic.topic, topic.partitions) for topic in state.topics] == [(client.topic, [0])]
    for node in range(3):
        wait_until(lambda: client.producer(node) == (0, 0, 0), 20, f"replica {node} describes the producer")
    # The second id may have another coordinator.
    assert found[f"{client.identifier}-unknown"].error_code in (ID_NOT_FOUND, 16)

    def described():
        [state] = client._ask(client._coordinator(), DescribeTransactionsRequest, 0,
                              transactional_ids=[client.identifier]).transaction_states
        return state.transaction_state, state.topics
    assert client.end(True)[0] == NONE
    wait_until(lambda: described() == ("CompleteCommit", []), 20, "a completed transaction has no partitions")


def test_crashes(apus, tmp_path):
    """The transaction state of a leader survives kill -9, and ending one waits for unavailable partitions."""
    cluster = Cluster(apus, tmp_path / "cluster", free_port(), extra=["transaction.state.log.num.partitions=5"])
    cluster.start()
    try:
        name = f"lonely-{uuid.uuid4().hex[:8]}"
        admin = AdminClient({"bootstrap.servers": cluster.plain})
        create_topic(admin, NewTopic(name, 1, 1, config={"min.insync.replicas": "1"}))
        client = Transactional(cluster, name)
        lonely = client.leader()
        # Node 0 is asked for coordinators, so it must keep running.
        if lonely == 0:
            client._ask = lambda node, *arguments, **fields: Transactional._ask(client, node or 1, *arguments, **fields) \
                if 0 not in cluster.processes else Transactional._ask(client, node, *arguments, **fields)
        while client._coordinator() == lonely:
            client.identifier += "x"
        client.initialize()
        assert client.produce(b"a") == NONE and client.produce(b"b", sequence=1) == NONE
        before = (client.producer(), client.latest(), client.latest(isolation=0))
        assert before == ((0, 1, 0), 0, 2)
        cluster.kill(lonely)
        cluster.start(lonely)
        assert (client.producer(), client.latest(), client.latest(isolation=0)) == before
        cluster.kill(lonely)
        assert client.end(True) == (NONE, (client.id, 1)), "the decision needs no partition"
        time.sleep(1)
        assert client.end(True, producer=(client.id, 1), passing=set())[0] == CONCURRENT_TRANSACTIONS
        cluster.start(lonely)
        wait_until(lambda: client.latest() == 3, 30, "the marker is written after all")
        client.epoch = 1
        assert client.produce(b"c", passing=PASSING) == NONE, "and the next transaction may begin"
    finally:
        cluster.stop()
