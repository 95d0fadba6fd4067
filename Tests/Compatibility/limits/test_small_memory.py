"""A node whose control group seems to allow 256 MiB stays below that. Nothing enforces the limit, so a failure shows the peak."""

import contextlib
import selectors
import socket
import subprocess

import pytest
from cluster import PATIENCE, create_topic, free_port, wait_until
from cold_topics import CLOUD, new_topic
from confluent_kafka import KafkaError
from confluent_kafka.admin import AdminClient, NewTopic
from namespaces import mounted
from proc_files import memory_bytes
from registries import avro, registry_node
from single_node import SingleNode, serving
from stores import StoreNode
from tools import MOUNTS, needs
from wire import FetchRequest, ProduceRequest, Wire, batch, produce_fields

pytestmark = needs(MOUNTS)
LIMIT = 256 << 20
RECORDS = batch([bytes(1_000_000)])


@pytest.fixture
def program(apus, tmp_path):
    script = ("for point in $(findmnt --list --noheadings --types cgroup,cgroup2 --output TARGET); do mount -t tmpfs none $point; "
              f"echo {LIMIT} | tee $point/memory.max >$point/memory.limit_in_bytes; done")
    with mounted(apus, tmp_path, script) as (program, _):
        yield program


def check_peak(node, bound=LIMIT):
    peak = memory_bytes(node.process.pid, "VmHWM")
    print(f"peak: {peak >> 20} MiB")
    assert peak < bound


def size_of(folder):
    """Files may vanish meanwhile."""
    return int(subprocess.run(["du", "--bytes", "--summarize", folder], capture_output=True, check=False).stdout.split()[0])


def send_in_turns(sockets, data):
    """Sends `data` on every socket, a piece at a time, so that all requests are incomplete together."""
    with selectors.DefaultSelector() as waiting:
        for one in sockets:
            waiting.register(one, selectors.EVENT_WRITE, memoryview(data))
        while waiting.get_map():
            ready = waiting.select(30 * PATIENCE)
            assert ready, "the node reads no request"
            for key, _ in ready:
                if rest := key.data[key.fileobj.send(key.data[:32_000]):]:
                    waiting.modify(key.fileobj, selectors.EVENT_WRITE, rest)
                else:
                    waiting.unregister(key.fileobj)


def test_slow_producers(program, tmp_path):
    with serving(SingleNode(program, tmp_path, free_port(), [])) as node, contextlib.ExitStack() as stack:
        create_topic(AdminClient({"bootstrap.servers": f"127.0.0.1:{node.port}"}), NewTopic("t", 1, 1))
        wires = [stack.enter_context(Wire(node.port)) for _ in range(400)]
        wait_until(lambda: wires[0].produce("t", batch([b"first"])).error_code == 0, 20, "the topic has a leader")
        request = ProduceRequest(**produce_fields("t", RECORDS, timeout_ms=60_000), version=9)
        request.with_header(correlation_id=1, client_id="slow")
        for wire in wires:
            wire.socket.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 64_000)
        send_in_turns([wire.socket for wire in wires], request.encode(header=True, framed=True))
        errors = {wire.receive(request).responses[0].partition_responses[0].error_code for wire in wires}
        # A disk that falls behind makes some producers retry.
        assert errors - {KafkaError.NOT_ENOUGH_REPLICAS} == {0}
        check_peak(node)


def test_slow_consumers_whose_records_are_converted(program, tmp_path):
    with serving(SingleNode(program, tmp_path, free_port(), [])) as node, contextlib.ExitStack() as stack:
        create_topic(AdminClient({"bootstrap.servers": f"127.0.0.1:{node.port}"}), NewTopic("t", 30, 1))
        wires = [stack.enter_context(Wire(node.port)) for _ in range(20)]
        for index in range(30):
            wait_until(lambda index=index: wires[0].produce("t", RECORDS, partition=index).error_code == 0, 20, "it has a leader")
        kind = FetchRequest.FetchTopic
        partitions = [kind.FetchPartition(partition=index, fetch_offset=0, partition_max_bytes=1 << 20) for index in range(30)]
        for wire in wires:
            wire.tell(FetchRequest, 3, replica_id=-1, max_wait_ms=100, min_bytes=1, max_bytes=50 << 20,
                      topics=[kind(topic="t", partitions=partitions)])
        sizes = [int.from_bytes(wire.socket.recv(4), "big") for wire in wires]
        assert max(sizes) > len(RECORDS)
        check_peak(node)


def test_a_cloud_topic_after_an_outage(program, tmp_path):
    store = tmp_path / "store"
    store.mkdir()
    with StoreNode(program, tmp_path / "node", store).format().start() as node:
        topics = [new_topic(node, CLOUD) for _ in range(4)]
        with Wire(node.port) as wire:
            for topic in topics:
                wait_until(lambda topic=topic: wire.produce(topic, RECORDS).error_code == 0, 20, "the topic has a leader")
            away = store.rename(tmp_path / "away")
            errors = {wire.produce(topic, RECORDS, timeout_ms=1).error_code for topic in topics * 60}
            assert errors == {KafkaError.REQUEST_TIMED_OUT}
            away.rename(store)
            for topic in topics:
                wait_until(lambda topic=topic: wire.produce(topic, RECORDS).error_code == 0, 60, "the store has the records")
        wait_until(lambda: size_of(store / "topics") > 128_000_000, 60, "segments are stored")
        # The other budgets must still fit.
        check_peak(node, LIMIT * 5 // 8)


@pytest.mark.long
def test_a_request_that_names_many_large_schemas(program, tmp_path):
    with registry_node(program, tmp_path / "node") as node:
        registry = node.registry.await_leader()
        create_topic(node.admin, NewTopic("t", 1, 1))
        fields = {f"f{number}": ("int", 0) for number in range(18_000)}
        ids = [registry.register(f"R{number}", avro(f"R{number}", **fields)) for number in range(24)]
        entries = [{"id": str(one), "value": {"schema_id": one, "data": {}}} for one in ids]
        status, _ = registry.request("POST", f"{registry.v3}/topics/t/records:batch", {"entries": entries})
        assert status in (200, 207)
        check_peak(node)
