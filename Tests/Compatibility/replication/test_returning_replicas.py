"""What a replica keeps when it is moved."""

import pytest
from cluster import log, wait_until
from command_line import Shell
from wire import batch

TAIL = "00000000000000000002.log.tail_0_1_5.set-aside"


def create(cluster, replicas):
    shell = Shell(cluster.program, "-b", f"127.0.0.1:{cluster.port}")
    shell.run(f"topics create -t orders --replica-assignment {replicas} -c min.insync.replicas=1")
    cluster.await_topic("orders")
    return shell


def await_field(shell, field, value):
    wait_until(lambda: shell.partitions("orders", field) == [value], 30, f"{field} is {value}", pause=0.3)


@pytest.mark.parametrize("own_cluster", [["apus.log.stray.delete.delay.ms=0", "log.retention.check.interval.ms=200",
                                          "log.initial.task.delay.ms=0"]], indirect=True, ids=["quick"])
@pytest.mark.parametrize("is_down", [False, True])
def test_a_reassignment_keeps_set_aside_records(own_cluster, is_down):
    shell, data = create(own_cluster, "0:1"), own_cluster.folder / "1" / "data"
    shell.run("produce -t orders", input="kept\n")
    (data / "orders-0" / TAIL).write_bytes(batch([b"lost"]))
    if is_down:
        own_cluster.leave(1)
    shell.run("reassign execute --topic orders:0 --replicas 0,2")
    await_field(shell, "replicas", [0, 2])
    if is_down:
        own_cluster.start(1)
    wait_until(lambda: "until an operator deletes it" in log(own_cluster, 1), 5, "the broker keeps the directory")
    [kept] = data.glob(f"orders-0.*-stray/{TAIL}")
    wait_until(lambda: {path.name for path in kept.parent.iterdir()} == {TAIL, "partition.metadata"}, 5, "the log is deleted")
