"""A node on a disk that is really full. Each disk is a small tmpfs in a mount namespace of its own."""

import errno
import shutil
import subprocess
import urllib.request

import pytest
from cluster import PATIENCE, create_topic, free_port, wait_until
from confluent_kafka import KafkaError
from confluent_kafka.admin import AdminClient, NewTopic
from namespaces import mounted
from single_node import SingleNode, serving
from tools import MOUNTS, needs
from wire import FetchRequest, Wire, batch

pytestmark = needs(MOUNTS)
MIB = 1 << 20
# A quarter of it is the reserve.
DISK = 128 * MIB
# The batches of the tests have old timestamps.
KEEPING = "log.retention.ms=-1"
SMALL, LARGE = batch([b"x"]), batch([bytes(1_000_000)])


@pytest.fixture
def disk(apus, tmp_path):
    """A program that sees the small disk at `tmp_path / "disk"`, and the path at which the test sees it."""
    (tmp_path / "disk").mkdir()
    with mounted(apus, tmp_path, f"mount -t tmpfs -o size={DISK} none {tmp_path}/disk") as (program, root):
        yield program, root / tmp_path.relative_to("/") / "disk"


def admin(node):
    return AdminClient({"bootstrap.servers": f"127.0.0.1:{node.port}"})


def write(node, topic, records=SMALL):
    with Wire(node.port) as wire:
        return wire.produce(topic, records)


def read(node, topic):
    wanted = FetchRequest.FetchTopic.FetchPartition(partition=0, fetch_offset=0, partition_max_bytes=MIB)
    with Wire(node.port) as wire:
        answer = wire.ask(FetchRequest, 4, replica_id=-1, max_wait_ms=0, min_bytes=1, max_bytes=MIB,
                          topics=[FetchRequest.FetchTopic(topic=topic, partitions=[wanted])])
    return answer.responses[0].partitions[0].records


def fill(path):
    with open(path, "wb", buffering=0) as file, pytest.raises(OSError, check=lambda error: error.errno == errno.ENOSPC):
        file.writelines(bytes(MIB) for _ in range(DISK // MIB + 1))


def test_a_producer_stops_at_the_reserve_and_a_node_starts_on_a_full_disk(disk, tmp_path):
    program, seen = disk
    node = SingleNode(program, tmp_path, free_port(), [f"log.dirs={tmp_path}/disk/data", KEEPING])
    with serving(node):
        for name in ("large", "small"):
            create_topic(admin(node), NewTopic(name, 1, 1))
            wait_until(lambda name=name: write(node, name).error_code == 0, 20, f"{name} has a leader")
        refusal = wait_until(lambda: (answer := write(node, "large", LARGE)).error_code and answer, 60, "a refusal", pause=0)
        assert (refusal.error_code, "disk is nearly full" in refusal.error_message) == (KafkaError.KAFKA_STORAGE_ERROR, True)
        assert DISK // 4 < shutil.disk_usage(seen).free < DISK // 2
        assert read(node, "large")
        wait_until(lambda: "refusing records" in (tmp_path / "server.log").read_text(), 20, "the node warns")
    fill(seen / "filler")
    with serving(node):
        wait_until(lambda: read(node, "large"), 20, "the records are read")
        assert write(node, "small").error_code == KafkaError.KAFKA_STORAGE_ERROR
        client = admin(node)
        client.delete_topics(["large"])["large"].result(20 * PATIENCE)
        wait_until(lambda: write(node, "small").error_code == 0, 20, "records are accepted again")
    assert "log directory has failed" not in (tmp_path / "server.log").read_text()


def test_deleted_records_free_a_full_disk_without_the_usual_delays(apus, disk, tmp_path):
    program, _ = disk
    port = free_port()
    node = SingleNode(program, tmp_path, port, [f"log.dirs={tmp_path}/disk/data", f"apus.http.listener=127.0.0.1:{port + 2}", KEEPING])

    def run(*arguments):
        return subprocess.run([apus, *arguments, "-b", f"127.0.0.1:{port}"], capture_output=True, text=True,
                              timeout=60 * PATIENCE, check=False)

    with serving(node):
        create_topic(admin(node), NewTopic("large", 1, 1))
        wait_until(lambda: write(node, "large", LARGE).error_code == KafkaError.KAFKA_STORAGE_ERROR, 60, "a refusal", pause=0)
        with urllib.request.urlopen(f"http://127.0.0.1:{port + 2}/metrics") as metrics:
            assert b"\napus_log_directories_full 1" in metrics.read()
        assert run("topics", "delete-records", "--topic", "large", "--all").returncode == 0
        wait_until(lambda: write(node, "large").error_code == 0, 12, "records are accepted again")


def test_a_move_leaves_the_reserve_of_its_target(apus, disk, tmp_path):
    program, seen = disk
    node = SingleNode(program, tmp_path, free_port(), [f"log.dirs={tmp_path}/data,{tmp_path}/disk/data", KEEPING])
    with serving(node):
        create_topic(admin(node), NewTopic("large", 1, 1))
        assert (tmp_path / "data" / "large-0").exists()
        # The replica fits, but not beside the reserve.
        (seen / "filler").write_bytes(bytes(shutil.disk_usage(seen).free - DISK // 4 - 10 * MIB))
        for _ in range(20):
            wait_until(lambda: write(node, "large", LARGE).error_code == 0, 20, "a record is written")
        subprocess.run([apus, "log-dirs", "move", "-b", f"127.0.0.1:{node.port}", "--broker", "1", "--to", tmp_path / "disk" / "data",
                        "large-0"], capture_output=True, timeout=60 * PATIENCE, check=False)
        assert "has only its reserve left" in (tmp_path / "server.log").read_text()
        assert (tmp_path / "data" / "large-0").exists() and read(node, "large")
