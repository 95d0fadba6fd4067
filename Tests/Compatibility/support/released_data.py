"""The data directories of a released version, which every later version must open. test_released_data.py checks them.

    .local/venv/bin/python Tests/Compatibility/support/released_data.py PROGRAM VERSION

writes the archive of a release to ReleasedData. An archive that is checked in is never written again. released_store.py
writes a second one, with an object store and the topics of inspection, and released_features.py a third.

Each of three nodes has the only replica of one partition of most topics, including the internal ones, so that
replication cannot hide a loss. One node is killed with SIGKILL, and the others shut down.
"""

import contextlib
import itertools
import pathlib
import shutil
import socket
import subprocess
import sys
import tarfile
import tempfile

from cluster import Cluster, create_topic, wait_until
from confluent_kafka import Consumer, ConsumerGroupTopicPartitions, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic, ScramCredentialInfo, ScramMechanism
from confluent_kafka.admin import UserScramCredentialUpsertion as Upsertion
from coordinator_keys import same_partition
from records import read_to_end
from transactional import Transactional
from wire import MetadataRequest, Wire

ARCHIVES = pathlib.Path(__file__).resolve().parents[1] / "ReleasedData"
NODES, KILLED = range(3), 2
DATA = [f"{node}/data" for node in NODES]
# The metadata log keeps the ports of the nodes that wrote it. These are below the range of `free_port`.
STORED_PORT = 10_400
INT_MAX = 2**31 - 1
CODECS = ["none", "gzip", "snappy", "lz4", "zstd"]
# The records before this offset are deleted from the topic `records`.
START_OFFSET = 3
USERS = {"alice": ("SCRAM-SHA-256", "first password"), "bob": ("SCRAM-SHA-512", "second password")}
CONFIGS = [
    "offsets.topic.num.partitions=3", "offsets.topic.replication.factor=1", "transaction.state.log.num.partitions=3",
    "transaction.state.log.replication.factor=1", "transaction.state.log.min.isr=1", "min.insync.replicas=1",
    "group.initial.rebalance.delay.ms=0", "log.index.size.max.bytes=4096", "log.cleaner.backoff.ms=200",
    "metadata.log.max.record.bytes.between.snapshots=4096",
    "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SSL:SASL_SSL,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT",
    "sasl.enabled.mechanisms=SCRAM-SHA-256,SCRAM-SHA-512",
    *(f"listener.name.ssl.scram-sha-{bits}.sasl.jaas.config="
      "org.apache.kafka.common.security.scram.ScramLoginModule required;" for bits in (256, 512)),
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS",
    # Nothing expires, however old the archive is.
    "log.retention.ms=-1", f"log.cleaner.delete.retention.ms={2**50}", f"offsets.retention.minutes={INT_MAX}",
    f"transaction.abort.timed.out.transaction.cleanup.interval.ms={INT_MAX}",
    f"transaction.remove.expired.transaction.cleanup.interval.ms={INT_MAX}",
    "group.consumer.session.timeout.ms=1800000", "group.consumer.max.session.timeout.ms=1800000"]


def names(prefix):
    """Three names of groups or transactional ids, each with another coordinator."""
    found = []
    for name in (f"{prefix}-{number}" for number in itertools.count()):
        if not any(same_partition(name, other, 3) for other in found):
            found.append(name)
        if len(found) == 3:
            return found


GROUPS = {name: protocol for protocol in ("classic", "consumer") for name in names(protocol)}
TRANSACTIONAL_IDS = names("transactional")


def record(partition, offset):
    """Key, value, timestamp and headers of a record of the topics `records` and `replicated`."""
    return b"key %d" % offset, b"%d %d " % (partition, offset) * 20, 1_000_000 + offset, [("offset", b"%d" % offset)]


def configs(port):
    return lambda node: [*CONFIGS, f"apus.http.listener=127.0.0.1:{port + 250 + node}"]


def run(cluster, *arguments):
    """Runs a command of Apus against the cluster, and returns its output."""
    return subprocess.run([cluster.program, *arguments, "--bootstrap-server", cluster.plain],
                          check=True, stdout=subprocess.PIPE, text=True).stdout


def read(cluster, topic, partitions=NODES, settings=None):
    """All records of each partition. Fails with the error of the consumer, if there is one."""
    return read_to_end({"bootstrap.servers": cluster.plain, **(settings or {})}, topic, partitions)


def whole(messages):
    return [(one.offset(), one.key(), one.value(), one.timestamp()[1], one.headers()) for one in messages]


def offsets(admin, group):
    found = admin.list_consumer_group_offsets([ConsumerGroupTopicPartitions(group)])[group].result(60)
    return sorted((one.topic, one.partition, one.offset, one.metadata or "") for one in found.topic_partitions)


def flush(producer):
    assert producer.flush(60) == 0


def write_records(cluster, admin):
    alone, small = {"replica_assignment": [[node] for node in NODES]}, {"internal.segment.bytes": "1024"}
    for topic in [NewTopic("records", 3, config=small, **alone), NewTopic("transactions", 3, **alone),
                  NewTopic("compacted", 3, config={"cleanup.policy": "compact", **small}, **alone),
                  NewTopic("replicated", 1, replica_assignment=[[KILLED, 0, 1]], config={"min.insync.replicas": "2"}),
                  NewTopic("deleted", 1, 3)]:
        create_topic(admin, topic)
    admin.delete_topics(["deleted"])["deleted"].result(60)
    for turn, codec in enumerate(CODECS):
        producer = Producer({"bootstrap.servers": cluster.plain, "enable.idempotence": True, "compression.type": codec})
        for offset in range(turn * 10, turn * 10 + 10):
            for topic, partition in [("replicated", 0), *(("records", node) for node in NODES)]:
                key, value, timestamp, headers = record(partition, offset)
                producer.produce(topic, value, key, partition, timestamp=timestamp, headers=headers)
            if offset % 5 == 4:
                flush(producer)
    for result in admin.delete_records([TopicPartition("records", node, START_OFFSET) for node in NODES]).values():
        result.result(60)


def write_compacted(cluster):
    """Ten values for each of three keys, a tombstone, and a record that needs a new segment."""
    producer = Producer({"bootstrap.servers": cluster.plain, "linger.ms": 0})
    values = [(b"key %d" % (offset % 3), b"value %d" % offset) for offset in range(30)]
    for key, value in [*values, (b"key 0", None), (b"last", b"x" * 930)]:
        for node in NODES:
            producer.produce("compacted", value, key, node)
        flush(producer)
    wait_until(lambda: all(len(found) == 4 for found in read(cluster, "compacted").values()), 30, "it is compacted")


def transactional(cluster, node):
    client = Transactional(cluster, "transactions")
    client.identifier = TRANSACTIONAL_IDS[node]
    return client


def write_transactions(cluster):
    """Each producer commits, aborts and leaves open a transaction with a record and an offset of a group."""
    for node in NODES:
        client = transactional(cluster, node)
        assert client.initialize(timeout=900_000) == 0
        for offset, (value, commits) in enumerate([(b"committed", True), (b"aborted", False), (b"open", None)], 1):
            assert client.produce(value, partition=node) == client.commit_offset(offset, version=5) == 0
            if commits is not None:
                error, (client.id, client.epoch) = client.end(commits)
                assert error == 0


def write_group(cluster, group, protocol):
    """A group with offsets and a static member, which remains in it when its consumer is closed."""
    timeouts = {"session.timeout.ms": 1_800_000, "max.poll.interval.ms": 1_800_000} if protocol == "classic" else {}
    consumer = Consumer({"bootstrap.servers": cluster.plain, "group.id": group, "group.protocol": protocol,
                         "group.instance.id": f"{group}-member", "enable.auto.commit": False, **timeouts})
    with contextlib.closing(consumer):
        consumer.subscribe(["records"])
        wait_until(lambda: consumer.poll(0.05) is None and len(consumer.assignment()) == 3, 30, f"{group} is stable")
        consumer.commit(offsets=[TopicPartition("records", node, 10 + node, f"of {group}") for node in NODES],
                        asynchronous=False)


def write_security(cluster, admin):
    credentials = [
        Upsertion(user, ScramCredentialInfo(ScramMechanism[mechanism.replace("-", "_")], 4096), password.encode())
        for user, (mechanism, password) in USERS.items()]
    for result in admin.alter_user_scram_credentials(credentials).values():
        result.result(60)
    run(cluster, "acls", "add", "--allow-principal", "User:*", "--operation", "read", "--topic", "re",
        "--resource-pattern-type", "prefixed")
    run(cluster, "acls", "add", "--deny-principal", "User:bob", "--operation", "read", "--topic", "records")
    run(cluster, "quotas", "set", "--user", "alice", "producer_byte_rate=1048576", "consumer_byte_rate=2097152")
    run(cluster, "quotas", "set", "--user", "bob", "--default-client", "request_percentage=150")
    run(cluster, "quotas", "set", "--ip", "192.0.2.7", "connection_creation_rate=10")


def pack(folder, names, archive, shift=0):
    """Writes entries of a folder without the names of this machine's users and directories. `shift` is added to their times."""
    def anonymous(entry):
        entry.uid, entry.gid, entry.uname, entry.gname, entry.mtime = 0, 0, "", "", int(entry.mtime + shift)
        return entry

    for file in (file for name in names for file in [folder / name, *(folder / name).rglob("*")]):
        assert file.is_dir() or bytes(folder) not in file.read_bytes(), file
    with tarfile.open(archive, "x:xz") as tar:
        for name in names:
            tar.add(folder / name, name, filter=anonymous)


def unpack(archive, cluster):
    """Replaces the data directories of a new cluster."""
    for name in DATA:
        shutil.rmtree(cluster.folder / name)
    with tarfile.open(archive) as tar:
        tar.extractall(cluster.folder)


@contextlib.contextmanager
def stored_ports_refuse():
    """Nodes try the ports in the metadata log until their peers have registered again. Binding those ports without
    listening keeps other servers off them. Several test runs can do so at once."""
    with contextlib.ExitStack() as held:
        for port in (STORED_PORT + offset + node for offset in (0, 50, 100, 200) for node in NODES):
            holder = held.enter_context(socket.socket())
            holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
            # Closed connections must not prevent the bind. If the option stayed on, a server could bind too.
            holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            holder.bind(("127.0.0.1", port))
            holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 0)
        yield


def has_moved(cluster, node):
    """Whether a node knows the new ports of all brokers."""
    with Wire(cluster.port + node) as wire:
        brokers = wire.ask(MetadataRequest, 9, topics=[], allow_auto_topic_creation=False).brokers
    return sorted(broker.port for broker in brokers) == [cluster.port + other for other in NODES]


@contextlib.contextmanager
def reopened(cluster, topics):
    """Runs a cluster whose metadata has the stored ports. The block begins when all nodes know the leaders of `topics`."""
    with stored_ports_refuse():
        try:
            cluster.start()
            wait_until(lambda: all(has_moved(cluster, node) for node in NODES), 20, "all brokers have registered")
            for topic in topics:
                cluster.await_topic(topic)
            yield
        finally:
            codes = cluster.stop()
    assert set(codes.values()) == {0}


def new_archive(name):
    archive = ARCHIVES / f"{name}.tar.xz"
    if archive.exists():
        sys.exit(f"{archive} exists, and the data of a release is written only once")
    return archive


def main(program, version):
    archive = new_archive(f"apus-{version}")
    with tempfile.TemporaryDirectory() as folder:
        cluster = Cluster(program, pathlib.Path(folder) / "cluster", STORED_PORT, extra=configs(STORED_PORT))
        try:
            cluster.start()
            admin = AdminClient({"bootstrap.servers": cluster.plain})
            write_records(cluster, admin)
            write_compacted(cluster)
            write_security(cluster, admin)
            write_transactions(cluster)
            for group, protocol in GROUPS.items():
                write_group(cluster, group, protocol)
            cluster.kill(KILLED)
        finally:
            codes = cluster.stop()
        assert set(codes.values()) == {0}, codes
        pack(cluster.folder, DATA, archive)
    print(f"wrote {archive}")


if __name__ == "__main__":
    main(*sys.argv[1:])
