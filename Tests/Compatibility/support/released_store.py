"""The object store and the `__apus_*` topics of a released version, with its nodes. test_released_store.py checks them.

    .local/venv/bin/python Tests/Compatibility/support/released_store.py PROGRAM VERSION

writes the archive of a release to ReleasedData. libapus-fault-clock.so must be in the directory of PROGRAM.

Silences, notifications and history expire by the calendar. So the nodes run with a shifted clock: they write on two fixed
days, and every later start is in the night after them. The archive also has what the release's API shows at such a start.

Only the tiered topics have replicas, so that replication cannot hide a loss. One node is killed with SIGKILL.
"""

import contextlib
import datetime
import itertools
import json
import pathlib
import shlex
import subprocess
import sys
import tempfile
import time

from cluster import Cluster, create_topic, free_port, wait_until
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from managed import MANAGEMENT, Client
from receivers import SECRET
from released_data import (
    DATA,
    KILLED,
    NODES,
    STORED_PORT,
    flush,
    new_archive,
    pack,
    read,
    record,
    reopened,
    run,
    unpack,
)

FIRST_DAY, SECOND_DAY, OPENED = "2026-03-01T12:10:00+00:00", "2026-03-02T20:10:00+00:00", "2026-03-03T02:10:00+00:00"
# Nothing listens there, so the notifications stay queued. `reopened` keeps other servers off this port.
RECEIVER = f"http://127.0.0.1:{STORED_PORT + 50}"
TIERED = {"remote.storage.enable": "true", "local.retention.ms": "1", "internal.segment.bytes": "1024"}
STORE_TOPICS = {
    "tiered": TIERED,
    "tiered-compacted": {**TIERED, "cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0"},
    "cloud": {"apus.storage": "cloud", "internal.segment.bytes": "1024"},
}
TOPICS = ["__apus_history", "__apus_management", "__apus_probe", "__consumer_offsets", "__transaction_state", "orders",
          *STORE_TOPICS]
RECORDS = 20
COMMITTED = [(topic, node, 5 + node) for topic in ("cloud", "tiered") for node in NODES]
CONFIGS = [
    "offsets.topic.num.partitions=3", "offsets.topic.replication.factor=1", "transaction.state.log.num.partitions=1",
    "transaction.state.log.replication.factor=1", "transaction.state.log.min.isr=1", "min.insync.replicas=1",
    "log.index.size.max.bytes=4096", "log.retention.ms=-1", "apus.cloud.store=store",
    "remote.log.manager.task.interval.ms=200", "apus.inspection.interval.ms=1000",
    "apus.inspection.probe.interval.ms=1000"]


def shifted_program(program, folder):
    """Writes a script that runs the program in a folder, with the clock of `shift_clock`. Returns its path."""
    program = pathlib.Path(program).resolve()
    library, launcher = program.with_name("libapus-fault-clock.so"), folder / "apus"
    assert library.exists(), f"{library} is missing; build the product apus-fault-clock"
    launcher.write_text(
        f"#!/bin/sh\ncd {shlex.quote(str(folder))}\n"
        f'LD_PRELOAD={shlex.quote(str(library))} APUS_FAULT_CLOCK=clock exec {shlex.quote(str(program))} "$@"\n')
    launcher.chmod(0o755)
    return str(launcher)


def shift_clock(folder, moment):
    """Sets the clock of a folder's programs, and returns its shift in seconds."""
    shift = int(datetime.datetime.fromisoformat(moment).timestamp() - time.time())
    (folder / "clock").write_text(f"shift {shift * 1000}\n")
    return shift


class ShiftedCluster(Cluster):
    """Nodes with a store and a management listener. Their clock is shifted, and their paths are relative."""

    def __init__(self, program, folder, port, *extra, receiver=RECEIVER):
        super().__init__(program, folder, port, extra=lambda node: [
            *CONFIGS, f"apus.alert.allowed.urls={RECEIVER},{receiver}", *extra,
            f"apus.management.listeners=PLAINTEXT://127.0.0.1:{port + MANAGEMENT + node}"])
        self.api, self.shift = Client(self), 0
        self.program = shifted_program(program, self.folder)
        for node in NODES:
            with open(self._properties(node), "a") as file:
                file.write(f"log.dirs={DATA[node]}\n")

    def set_clock(self, moment):
        """Call it while no node runs."""
        self.shift = shift_clock(self.folder, moment)

    def cloud(self, *words):
        """The JSON output of `apus cloud`."""
        return json.loads(subprocess.check_output([self.program, "cloud", *words, "--json"]))

    def segment_ends(self):
        """For each topic, the offsets at which the segments of its partitions in the store end."""
        return {topic["topic"]: [partition["endOffset"] for partition in topic["partitions"]]
                for topic in self.cloud("status", "--store", "store")["topics"]}

    def inspected_at(self):
        """The time of the last inspection; empty while no inspector answers."""
        status, findings = self.api.request("GET", "findings")
        return status == 200 and findings["inspected_at"] or ""

    def await_inspection(self, moment):
        wait_until(lambda: self.inspected_at()[:13] == moment[:13], 30, f"an inspection; see {self.folder}", 0.2)


@contextlib.contextmanager
def opened(program, archive, folder, receiver=RECEIVER):
    """The running cluster of an archive."""
    cluster = ShiftedCluster(program, folder, free_port(), receiver=receiver)
    unpack(archive, cluster)
    cluster.set_clock(OPENED)
    with reopened(cluster, TOPICS):
        cluster.await_inspection(OPENED)
        yield cluster


def members(items, *names):
    return [{name: item[name] for name in names} for item in items]


def without_additions(value, earlier):
    """A JSON value without the members that a later version has added to its objects."""
    if isinstance(value, dict) and isinstance(earlier, dict):
        return {name: without_additions(member, earlier[name]) for name, member in value.items() if name in earlier}
    if isinstance(value, list) and isinstance(earlier, list) and len(value) == len(earlier):
        return list(map(without_additions, value, earlier))
    return value


def findings(api, state):
    """The findings of the rules. Those of the checks depend on the machine."""
    return [finding for finding in api.list("findings", state=state) if finding["rule"]]


def shown(api):
    """What the API shows of the stored data, without what changes while the cluster runs."""
    usage = api.get("usage", **{"from": FIRST_DAY[:10] + "T00:00:00Z", "to": OPENED[:10] + "T00:00:00Z"})
    finding = ["id", "check", "rule", "subject", "severity", "state", "since", "resolved_at", "silenced"]
    figures = ["availability", "zones", "points", "bytes_in", "bytes_out", "disks", "lags"]
    throughput = api.get("throughput")
    return {
        "rules": api.list("alerts/rules"),
        "silences": api.list("alerts/silences"),
        "receivers": members(api.list("alerts/receivers"), "name", "format", "origin", "default", "queued"),
        "open findings": members(findings(api, "open"), *finding),
        "resolved findings": findings(api, "resolved"),
        "stored report": api.get(f"reports/{FIRST_DAY[:10]}"),
        "report from the history": members([api.get(f"reports/{SECOND_DAY[:10]}")], *figures),
        "usage": usage,
        "note": members([api.get("topics/orders")], "remark", "tags"),
        "limits": members([throughput["produce"], throughput["fetch"]], "reserved", "ceiling"),
        "schedules": throughput["schedules"],
    }


def commit(cluster, group, offsets):
    with contextlib.closing(Consumer({"bootstrap.servers": cluster.plain, "group.id": group})) as consumer:
        consumer.commit(offsets=[TopicPartition(*offset) for offset in offsets], asynchronous=False)


def queue_record(producer, topic, partition, offset):
    key, value, timestamp, headers = record(partition, offset)
    producer.produce(topic, value, key, partition, timestamp=timestamp, headers=headers)


def write_topics(cluster):
    """`RECORDS` records in each partition. The compacted topic gets them twice."""
    admin = AdminClient({"bootstrap.servers": cluster.plain})
    for topic, config in {**STORE_TOPICS, "orders": {}}.items():
        count = 2 if topic.startswith("tiered") else 1
        replicas = [[(node + step) % 3 for step in range(count)] for node in NODES]
        create_topic(admin, NewTopic(topic, 3, replica_assignment=replicas, config=config))
    producer = Producer({"bootstrap.servers": cluster.plain, "enable.idempotence": True})
    for topics in [*STORE_TOPICS, "orders"], ["tiered-compacted"]:
        for offset in range(RECORDS):
            for topic, node in itertools.product(topics, NODES):
                queue_record(producer, topic, node, offset)
            if offset % 4 == 3:
                flush(producer)


def write_transactions(cluster):
    """An aborted and a committed record in each partition of the cloud topic. Each has a marker after it."""
    producer = Producer({"bootstrap.servers": cluster.plain, "transactional.id": "writer"})
    producer.init_transactions(60)
    for offset, end in (RECORDS, producer.abort_transaction), (RECORDS + 2, producer.commit_transaction):
        producer.begin_transaction()
        for node in NODES:
            queue_record(producer, "cloud", node, offset)
        flush(producer)
        end(60)


def write_resolved_finding(cluster, group):
    commit(cluster, group, [("orders", 0, 1)])
    run(cluster, "alerts", "add", group, "--group", group, "--bytes", "100")
    wait_until(lambda: group in [one["rule"] for one in findings(cluster.api, "open")], 30, f"{group} fires", 0.2)
    commit(cluster, group, [("orders", 0, RECORDS)])
    wait_until(lambda: group in [one["rule"] for one in findings(cluster.api, "resolved")], 30, "it is resolved", 0.2)


def write_alerts(cluster):
    """Two open findings: one is silenced, and the notification of the other is queued."""
    run(cluster, "alerts", "receivers", "add", "ops", "--format", "webhook", "--url", RECEIVER, "--secret", SECRET)
    for group in "billing", "reports.daily":
        commit(cluster, group, [("orders", 1, 2)])
    run(cluster, "alerts", "add", "reports", "--group-prefix", "reports.", "--records", "5", "--for", "1s")
    run(cluster, "alerts", "silence", "reports", "--for", "7d", "--comment", "until the import ends")
    run(cluster, "alerts", "silence", "--check", "broker", "--subject", "broker 2", "--for", "1d")
    run(cluster, "alerts", "add", "billing", "--group", "billing", "--topic", "orders", "--records", "10",
        "--severity", "critical", "--receiver", "ops")
    wait_until(lambda: len(findings(cluster.api, "open")) == 2, 30, "both rules fire", 0.2)


def write_first_day(cluster):
    write_topics(cluster)
    read(cluster, "orders")
    write_resolved_finding(cluster, "first-day")
    cluster.api("PUT", "topics/orders/note", {"remark": "Bestellungen für Köln", "tags": {"team": "shop"}})
    run(cluster, "throughput", "set", "--produce-reserved", "60MB", "--produce-ceiling", "120MB")
    run(cluster, "throughput", "schedule", "office", "--on", "mon-fri", "--at", "09:00", "--for", "8h", "--fetch", "300MB")
    run(cluster, "users", "set", "alice", "--password", "first password")


def is_in_store(cluster):
    """Whether the tiered topics are uploaded and compacted, and the last backup has the committed offsets."""
    ends = cluster.segment_ends()
    return ((ends["tiered"], ends["tiered-compacted"]) == ([RECORDS] * 3, [2 * RECORDS] * 3)
            and all(len(found) == RECORDS for found in read(cluster, "tiered-compacted").values())
            and any(b"reader" in path.read_bytes() for path in cluster.folder.glob("store/backups/offsets/*/*")))


def write_second_day(cluster):
    commit(cluster, "reader", COMMITTED)
    write_resolved_finding(cluster, "second-day")
    write_alerts(cluster)
    wait_until(lambda: is_in_store(cluster), 30, f"the store is complete; see {cluster.folder}", 0.5)
    wait_until(lambda: any(FIRST_DAY[:10].encode() in path.read_bytes()
                           for path in cluster.folder.glob("*/data/__apus_history-1/*.log")), 30, "the report is stored")
    write_transactions(cluster)
    wait_until(lambda: all(len(found) == RECORDS + 1 for found in read(cluster, "cloud").values()), 30, "they have ended")
    cluster.kill(KILLED)


def main(program, version):
    archive, names = new_archive(f"store-{version}"), [*DATA, "store"]
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        cluster = ShiftedCluster(program, folder / "written", STORED_PORT, "apus.cloud.backup.interval.ms=500")
        (cluster.folder / "store").mkdir()
        for day, write in (FIRST_DAY, write_first_day), (SECOND_DAY, write_second_day):
            cluster.set_clock(day)
            try:
                cluster.start()
                cluster.await_inspection(day)
                write(cluster)
            finally:
                codes = cluster.stop()
            assert set(codes.values()) == {0}, codes
        assert min(cluster.segment_ends()["cloud"]) <= RECORDS + 2, "some records are only in write-ahead objects"
        pack(cluster.folder, names, folder / "first.tar.xz", cluster.shift)
        with opened(program, folder / "first.tar.xz", folder / "opened") as later:
            expected = shown(later.api)
        assert all(expected.values()), expected
        (cluster.folder / "shown.json").write_text(json.dumps(expected, indent=1))
        pack(cluster.folder, [*names, "shown.json"], archive, cluster.shift)
    print(f"wrote {archive}")


if __name__ == "__main__":
    main(*sys.argv[1:])
