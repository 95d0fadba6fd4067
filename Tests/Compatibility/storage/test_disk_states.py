"""What a start does with each state of its files: the table "What a start reads" in the README of Log.

The node has the log directories `a`, with the metadata log and `t-0`, and `b` with `t-1`. Each has six records.
"""

import contextlib
import dataclasses
import fcntl
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import urllib.request
from collections.abc import Callable

import pytest
from cluster import ROOT, create_topic, free_port, is_listening, wait_until
from confluent_kafka.admin import AdminClient, NewTopic
from kafka.protocol.admin import DescribeLogDirsRequest
from wire import ListOffsetsRequest, Wire, batch

SEGMENT = "00000000000000000000.log"
METADATA = "a/__cluster_metadata-0"
ID = "0123456789abcdef" * 2
OTHER_TOPIC = "version: 0\ntopic_id: AAAAAAAAAAAAAAAAAAAAZw"
# Permissions do not apply to root.
USER = 65534 if os.getuid() == 0 else None


class TwoDirectoryNode:
    def __init__(self, program, folder):
        self.program, self.folder, self.port = program, folder, free_port()
        self.home, self.process = folder / "home", None
        self.home.mkdir()
        (self.home / "server.properties").write_text("\n".join([
            "process.roles=broker,controller", "node.id=1", f"controller.quorum.voters=1@127.0.0.1:{self.port + 100}",
            f"listeners=PLAINTEXT://127.0.0.1:{self.port},CONTROLLER://127.0.0.1:{self.port + 100}",
            "controller.listener.names=CONTROLLER", "log.dirs=a,b", "log.retention.ms=-1",
            "log.initial.task.delay.ms=0", "log.retention.check.interval.ms=20", "apus.log.stray.delete.delay.ms=0",
            "apus.bin.ms=0",
            "replica.high.watermark.checkpoint.interval.ms=20", "metadata.log.max.record.bytes.between.snapshots=300",
            f"apus.http.listener=127.0.0.1:{self.port + 250}", ""]))

    def start(self, user=None):
        """Returns whether the node serves; otherwise it has exited."""
        with open(self.folder / "server.log", "wb") as log:
            self.process = subprocess.Popen([self.program, "server", "server.properties"], cwd=self.home, stdout=log,
                                            stderr=log, user=user)
        wait_until(lambda: self.process.poll() is not None or "broker serving" in self.log, 20, "it serves or exits")
        return self.process.poll() is None and is_listening(self.port)

    def end(self, how):
        how(self.process)
        self.process.wait(60)

    @property
    def log(self):
        return (self.folder / "server.log").read_text()

    def write(self, partition, values):
        with Wire(self.port) as wire:
            return wire.produce("t", batch(values), partition=partition).error_code == 0

    def end_offset(self, partition):
        topic = ListOffsetsRequest.ListOffsetsTopic
        wanted = topic.ListOffsetsPartition(partition_index=partition, current_leader_epoch=-1, timestamp=-1)
        with Wire(self.port) as wire:
            answer = wire.ask(ListOffsetsRequest, 7, replica_id=-1, isolation_level=0,
                              topics=[topic(name="t", partitions=[wanted])]).topics[0].partitions[0]
        return None if answer.error_code else answer.offset

    def failed_directories(self):
        with Wire(self.port) as wire:
            results = wire.ask(DescribeLogDirsRequest, 2, topics=None).results
        return [os.path.basename(one.log_dir) for one in results if one.error_code]


@pytest.fixture(scope="module")
def prepared(apus):
    """A stopped node, and copies of its files after a clean shutdown and after `kill -9`."""
    with tempfile.TemporaryDirectory(prefix="apus-disk-states-") as name:
        os.chmod(name, 0o755)
        node = TwoDirectoryNode(apus, pathlib.Path(name))
        subprocess.run([apus, "storage", "format", "-t", "AAuFZB28lUH1DEo4-0CECA", "-c", "server.properties"],
                       cwd=node.home, check=True, capture_output=True)
        try:
            assert node.start(), node.log
            create_topic(AdminClient({"bootstrap.servers": f"127.0.0.1:{node.port}"}), NewTopic("t", 2, 1))
            for partition in range(2):
                assert node.write(partition, [f"record of {partition}".encode()] * 6)
            checkpoint = node.home / "b" / "replication-offset-checkpoint"
            wait_until(lambda: checkpoint.exists() and "t 1 6" in checkpoint.read_text(), 20, "a checkpoint is written")
            wait_until(lambda: list(node.home.glob(f"{METADATA}/*.checkpoint")), 20, "a snapshot is written")
            node.end(subprocess.Popen.kill)
            shutil.copytree(node.home, node.folder / "killed")
            assert node.start(), node.log
            node.end(subprocess.Popen.terminate)
            shutil.copytree(node.home, node.folder / "clean")
            yield node
        finally:
            node.end(subprocess.Popen.kill)


# The changes. Each takes the path of the entry.

def missing(path):
    shutil.rmtree(path) if path.is_dir() else path.unlink(missing_ok=True)


def text(content):
    def change(path):
        missing(path)
        path.parent.mkdir(exist_ok=True)
        path.write_text(content)
    return change


def edited(pattern, replacement):
    return lambda path: path.write_text(re.sub(pattern, replacement, path.read_text()))


def zeroed(path):
    path.write_bytes(bytes(path.stat().st_size))


def from_windows(path):
    path.write_bytes(b"\xef\xbb\xbf" + path.read_bytes().replace(b"\n", b"\r\n"))


def directory(path):
    missing(path)
    path.mkdir()


def pipe(path):
    missing(path)
    os.mkfifo(path)


def link_to(target):
    def change(path):
        missing(path)
        path.symlink_to(pathlib.Path(target).absolute())
    return change


def linked(path):
    link_to(path.rename("moved"))(path)


def with_link(path):
    (path / "link").symlink_to(pathlib.Path("outside").absolute())


def foreign(path):
    text("notes")(path / "notes.txt")
    with_link(path)


def copy_of(source):
    def change(path):
        missing(path)
        shutil.copytree(source, path)
    return change


def log_of_other_topic(path):
    copy_of("b/t-1")(path)
    text(OTHER_TOPIC)(path / "partition.metadata")


def mode(bits):
    return lambda path: path.chmod(bits)


def setting(line):
    return lambda path: path.write_text(f"{path.read_text()}{line}\n")


def both(*changes):
    return lambda path: [change(path) for change in changes]


empty, broken_link = text(""), link_to("nowhere")


@dataclasses.dataclass
class Row:
    entry: str
    state: str
    change: Callable
    # The end offset of t-1; None if `b` is offline.
    records: int | None = 6
    # A part of the message with which the start is refused.
    refusal: str | None = None
    logged: str = ""
    after: str = "clean"
    # Whether the entry stays exactly as it is, or is deleted.
    untouched: bool = False
    deleted: bool = False
    strays: int = 0
    # Whether the change itself destroys the records of t-1.
    destroys: bool = False
    unprivileged: bool = False
    # Whether `make test` runs it.
    usual: bool = False


def rows(entry, changes, **outcome):
    return [Row(entry, state, change, **outcome) for state, change in changes.items()]


DAMAGED = {"empty": empty, "zeroed": zeroed}
LOST_ID = {"missing": missing, **DAMAGED, "a broken link": broken_link, "a pipe": pipe}
SPELLED = {"from Windows": from_windows, "a link": linked}
OFFLINE = {"records": None, "logged": "log directory has failed"}
NO_ID = edited(r"directory.id=.*\n", "")
SNAPSHOT = f"{METADATA}/*.checkpoint"

TABLE = [
    # Log directories.
    *rows("b", {"missing": missing, "a broken link": broken_link, "empty": directory}, refusal="not formatted",
          destroys=True),
    Row("b", "a link", linked),
    Row("b", "a file", empty, destroys=True, **OFFLINE),
    *rows("b", {"unreadable": mode(0), "read-only": mode(0o555)}, unprivileged=True, usual=True, **OFFLINE),
    Row("a", "read-only", mode(0o555), unprivileged=True, refusal="Permission denied"),
    Row("b", "a link to the other", link_to("a"), refusal="same directory twice: a and b", destroys=True),
    Row("b", "a copy of the other", copy_of("a"), refusal="same directory.id", destroys=True),
    Row("server.properties", "slashes", setting("log.dirs=./a/,b//\nmetadata.log.dir=a"), usual=True),
    Row("server.properties", "reordered", setting("log.dirs=b,a"), refusal=f"found {METADATA}", usual=True),
    *rows("b/.lock", {"missing": missing, "with text": text("1"), "a link": linked}),
    Row("b/.lock", "a directory", directory, **OFFLINE),
    # Their files.
    *rows("b/meta.properties", {"missing": missing, "a broken link": broken_link}, refusal="not formatted"),
    *rows("b/meta.properties", {**DAMAGED, "a pipe": pipe},
          refusal="b/meta.properties is damaged or has an unknown version; restore it, or delete it and run"),
    *rows("b/meta.properties", {**SPELLED, "with colons": edited("=", " : ")}),
    Row("b/meta.properties", "a directory", directory, **OFFLINE),
    Row("b/meta.properties", "of another node", edited("node.id=1", "node.id=2"), refusal="belongs to node 2"),
    Row("b/meta.properties", "of another cluster", edited("cluster.id=A", "cluster.id=B"), refusal="cluster BAuF"),
    Row("b/meta.properties", "with a reserved id", edited("directory.id=.*", "directory.id=" + "A" * 22),
        refusal="reserved"),
    Row("a/meta.properties", "without an id", NO_ID, logged="added directory.id", usual=True),
    Row("b/meta.properties", "without an id", NO_ID, logged="added directory.id", after="killed"),
    *[row for name in ("recovery-point", "replication", "log-start", "cleaner") for row in [
        *rows(f"b/{name}-offset-checkpoint", {"missing": missing, "empty": empty, **SPELLED}, after="killed"),
        *rows(f"b/{name}-offset-checkpoint", {"zeroed": zeroed, "negative": text("0\n1\nt 1 -9\n")}, after="killed",
              logged="ignoring a checkpoint", usual=name == "replication"),
        Row(f"b/{name}-offset-checkpoint", "a directory", directory, **OFFLINE)]],
    Row("b/replication-offset-checkpoint.tmp", "a link", link_to("outside/file"), usual=True),
    *rows("b/.kafka_cleanshutdown", {"missing": missing, **DAMAGED, **SPELLED, "large": text("x" * 5000)}),
    Row("b/.kafka_cleanshutdown", "a directory", directory, **OFFLINE),
    # The metadata log.
    *rows("a/bootstrap.checkpoint", {"missing": missing, "a link": linked}),
    *rows("a/bootstrap.checkpoint", {**DAMAGED, "a directory": directory}, refusal="bootstrap.checkpoint"),
    *rows(METADATA, {"missing": missing, "empty": directory}, refusal="is missing or empty", usual=True),
    *rows(METADATA, {"a file": empty, "a broken link": broken_link}, refusal="must be a directory"),
    Row(METADATA, "a link", linked),
    Row("a/flushed-offset", "a link", linked, refusal="is a link"),
    *rows(f"{METADATA}/quorum-state", {"missing": missing, **SPELLED}),
    *rows(f"{METADATA}/quorum-state", {**DAMAGED, "a directory": directory, "a broken link": broken_link},
          refusal="quorum-state"),
    *rows(SNAPSHOT, {"missing": missing, "a link": linked, "a directory": directory}),
    *rows(SNAPSHOT, DAMAGED, refusal="is damaged", usual=True),
    Row(f"{METADATA}/{9999:020}-{1:010}.checkpoint", "empty", empty, refusal="is damaged"),
    Row(f"{METADATA}/{9999:020}-{1:010}.checkpoint.part", "left", empty, deleted=True, logged="incomplete metadata"),
    Row(f"{METADATA}/my.checkpoint.part", "foreign", text("notes"), untouched=True),
    # Partition directories.
    *rows("b/t-1", {"missing": missing, "empty": directory}, records=0, destroys=True, logged="is missing"),
    *rows("b/t-1", {"a file": empty, "a broken link": broken_link}, refusal="b/t-1 must be", destroys=True),
    Row("b/t-1", "a link", linked),
    Row("b/t-1", "unreadable", mode(0), unprivileged=True, **OFFLINE),
    Row("a/t-1", "a copy", copy_of("b/t-1"), refusal="both a/t-1 and b/t-1", usual=True),
    Row("a/t-1", "a copy without records", both(directory, lambda path: shutil.copy("b/t-1/partition.metadata", path)),
        strays=1),
    Row("a/t-1", "of another topic", log_of_other_topic, strays=1, usual=True),
    Row("b/other-0", "of another topic", log_of_other_topic, strays=1),
    *rows("b/t-1/partition.metadata", LOST_ID, logged="restored the partition.metadata"),
    *rows("b/t-1/partition.metadata", LOST_ID, after="killed", records=0, strays=1, usual=True),
    Row("b/t-1/partition.metadata", "a directory", directory, records=0, strays=1),
    *rows("b/t-1/partition.metadata", SPELLED, after="killed"),
    # Other entries.
    *[Row(f"b/{name}", "foreign", foreign, after="killed", untouched=True, usual=name == "backup-2024") for name in (
        "backup-2024", "lost+found", "t-01", "t-1.old-delete", "t-1.old-stray", f"t-1.{ID}-stray", f"t-1.{ID}-future")],
    *[Row(f"b/{name}", "a copy", copy_of("b/t-1"), untouched=True) for name in (
        "backup-2024", "t-01", "t-7", "t-1.bak", f"t-1.{ID}-stray", f"t-1.{ID}-future")],
    *rows("b/backup-2024", {"a file": empty, "a link": link_to("outside"), "a loop": link_to("b/backup-2024")},
          after="killed", untouched=True),
    Row("b/backup-2024", "unreadable", both(directory, mode(0)), unprivileged=True, untouched=True),
    Row("b/t-1", "only a future", lambda path: path.rename(f"{path}.{ID}-future"), logged="becomes the replica"),
    *rows(f"b/old-0.{ID}-delete", {"with a link": foreign, "a link": link_to("outside")}, deleted=True,
          logged=f"old-0.{ID}-delete", usual=True),
]


def files(path):
    """The contents of all files, and the targets of all links, by path."""
    paths = [path] if path.is_symlink() or not path.is_dir() else path.rglob("*")
    return {one: one.readlink() if one.is_symlink() else one.is_file() and one.read_bytes() for one in paths}


@contextlib.contextmanager
def restored(node, state):
    """Works in a new copy of the node's files."""
    missing(node.home)
    shutil.copytree(node.folder / state, node.home)
    with contextlib.chdir(node.home):
        text("not the node's")(pathlib.Path("outside/file"))
        try:
            yield
        finally:
            node.end(subprocess.Popen.kill)
            subprocess.run(["chmod", "-R", "u+rwX", "."], check=True)


def pass_housekeeping(node, name):
    """Waits until the node has deleted the stray directories that it may delete, by giving it one more."""
    stray = pathlib.Path(name, f"last-0.{ID}-stray")
    text(stray.name)(pathlib.Path("last/apus-deletable"))
    os.chmod("last", 0o777)
    os.rename("last", stray)
    wait_until(lambda: not stray.exists(), 20, "stray directories are deleted")


@pytest.mark.parametrize("row", [
    pytest.param(row, id=f"{row.entry}: {row.state}, {row.after}", marks=[] if row.usual else pytest.mark.long)
    for row in TABLE])
def test_a_start(prepared, row):
    node = prepared
    with restored(node, row.after):
        path = max(pathlib.Path().glob(row.entry)) if "*" in row.entry else pathlib.Path(row.entry)
        row.change(path)
        user = USER if row.unprivileged else None
        if user:
            subprocess.run(["chown", "-R", str(user), "."], check=True)
        outside, before = files(pathlib.Path("outside")), row.untouched and files(path)
        assert node.start(user) == (row.refusal is None), node.log
        if row.refusal:
            assert node.process.wait() == 1 and row.refusal in node.log, node.log
        else:
            for partition, count in enumerate((6, row.records)):
                if count is not None:
                    wait_until(lambda one=partition: node.end_offset(one) is not None, 5, f"t-{partition} is served")
                    assert node.end_offset(partition) == count and node.write(partition, [b"more"]), node.log
            assert node.failed_directories() == (["b"] if row.records is None else [])
            if row.records is None:
                assert node.end_offset(1) is None and not os.path.exists("a/t-1")
            elif row.strays or "-stray" in row.entry:
                pass_housekeeping(node, "b")
            assert len(list(pathlib.Path().glob("[ab]/*-stray"))) == row.strays + row.entry.endswith("-stray")
            node.end(subprocess.Popen.terminate)
        assert row.logged in node.log and "errno" not in node.log, node.log
        assert files(pathlib.Path("outside")) == outside
        assert not row.untouched or (os.path.lexists(path) and files(path) == before)
        assert not (row.deleted and os.path.lexists(path))
        subprocess.run(["chmod", "-R", "u+rwX", "."], check=True)
        assert row.destroys or any(b"record of 1" in one.read_bytes() for one in pathlib.Path().rglob(SEGMENT))


def test_a_deleted_topic_loses_its_link_but_not_the_target(prepared):
    with restored(prepared, "clean"):
        linked(pathlib.Path("b/t-1"))
        assert prepared.start(), prepared.log
        admin = AdminClient({"bootstrap.servers": f"127.0.0.1:{prepared.port}"})
        admin.delete_topics(["t"])["t"].result(60)
        wait_until(lambda: not any(name.startswith("t-") for name in os.listdir("a") + os.listdir("b")), 10,
                   "the partitions are deleted")
        assert b"record of 1" in pathlib.Path("moved", SEGMENT).read_bytes()


def test_a_new_topic_does_not_take_over_a_foreign_directory(prepared):
    with restored(prepared, "clean"):
        for name in "ab":
            foreign(pathlib.Path(name, "backup-0"))
        assert prepared.start(), prepared.log
        admin = AdminClient({"bootstrap.servers": f"127.0.0.1:{prepared.port}"})
        create_topic(admin, NewTopic("backup", 1, 1))
        admin.delete_topics(["backup"])["backup"].result(60)
        wait_until(lambda: "deleted log" in prepared.log, 10, "the partition is deleted")
        assert len(list(pathlib.Path().glob("[ab]/backup-0*/notes.txt"))) == 2


def test_only_a_record_lock_excludes_a_start(prepared):
    """On NFS, `flock` is a record lock, too. A node that takes both conflicts with itself."""
    with restored(prepared, "clean"), open("b/.lock", "w") as lock:
        fcntl.lockf(lock, fcntl.LOCK_EX)
        assert not prepared.start() and "another process uses b" in prepared.log
        fcntl.lockf(lock, fcntl.LOCK_UN)
        fcntl.flock(lock, fcntl.LOCK_EX)
        assert prepared.start(), prepared.log
        with pytest.raises(OSError):
            fcntl.lockf(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)


def test_no_message_has_a_bare_errno():
    number = re.compile(r"(?:\\\(|LogValue\(|String\()-?(?:[\w?]+\.)*errno\)|errno:? (?:\\\(|%d)|\"errno\"")
    sources = [path for path in (ROOT / "Sources").rglob("*") if path.suffix in (".swift", ".c")]
    assert [f"{path}: {found[0]}" for path in sources for found in number.finditer(path.read_text())] == []


def test_an_offline_directory_returns_with_its_records(prepared):
    with restored(prepared, "clean"):
        os.rename("b", "away")
        empty(pathlib.Path("b"))
        assert prepared.start(), prepared.log
        create_topic(AdminClient({"bootstrap.servers": f"127.0.0.1:{prepared.port}"}), NewTopic("new", 2, 1))
        prepared.end(subprocess.Popen.terminate)
        os.remove("b")
        os.rename("away", "b")
        assert prepared.start(), prepared.log
        wait_until(lambda: prepared.end_offset(1) == 6, 5, "t-1 is served")


def test_the_replicas_of_a_formatted_directory_are_named(prepared):
    with restored(prepared, "clean"):
        missing(pathlib.Path("b"))
        subprocess.run([prepared.program, "storage", "format", "-t", "AAuFZB28lUH1DEo4-0CECA", "-c", "server.properties",
                        "--ignore-formatted"], check=True, capture_output=True)
        assert prepared.start(), prepared.log
        lines = [line for line in prepared.log.splitlines() if "the replica starts empty" in line]
        assert len(lines) == 1 and "t-1" in lines[0], prepared.log


def test_a_partition_that_stays_offline_is_counted(prepared):
    with restored(prepared, "clean"):
        linked(pathlib.Path("b/t-1", SEGMENT))
        assert prepared.start(), prepared.log
        with urllib.request.urlopen(f"http://127.0.0.1:{prepared.port + 250}/metrics", timeout=30) as page:
            assert re.findall(r"(?m)^apus_log_failed (\d+)", page.read().decode()) == ["1"], prepared.log
