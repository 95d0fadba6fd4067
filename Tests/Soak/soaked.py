"""The cluster of a soak run, and the source of its mirrors."""

import contextlib
import types

from cluster import wait_until
from command_line import Shell
from managed import Client, ManagedCluster
from mirrors import mirroring_broker
from receivers import SECRET
from registries import Registry

KINDS = {"local": {}, "tiered": {"remote.storage.enable": "true"}, "cloud": {"apus.storage": "cloud"}}
TABLE = {"apus.table.values": "bytes", "apus.table.lag.ms": "10000"}
# What a client abandons is gone after about this time.
EXPIRY_SECONDS = 90

# Periods of hours or days are cut to two minutes at most, so that a third of the run has ten of them.
SHORT_PERIODS = [
    "log.retention.ms=120000", "log.roll.ms=30000", "log.local.retention.ms=10000",
    "log.retention.check.interval.ms=5000", "log.segment.delete.delay.ms=5000",
    "log.cleaner.backoff.ms=5000", "log.cleaner.delete.retention.ms=30000", "log.cleaner.max.compaction.lag.ms=60000",
    "metadata.log.segment.ms=30000", "metadata.log.max.snapshot.interval.ms=30000", "metadata.max.retention.ms=60000",
    "offsets.retention.minutes=1", "offsets.retention.check.interval.ms=5000",
    "producer.id.expiration.ms=60000", "producer.id.expiration.check.interval.ms=5000",
    "transactional.id.expiration.ms=60000", "transaction.remove.expired.transaction.cleanup.interval.ms=5000",
    "group.consumer.session.timeout.ms=20000", "group.consumer.min.session.timeout.ms=20000",
    "group.share.session.timeout.ms=20000", "group.share.min.session.timeout.ms=20000",
    "share.coordinator.state.topic.prune.interval.ms=10000",
    "share.coordinator.cold.partition.snapshot.interval.ms=10000",
    "delegation.token.expiry.check.interval.ms=10000", "connections.max.idle.ms=60000",
    "remote.log.manager.task.interval.ms=5000", "apus.cloud.backup.interval.ms=20000",
    "apus.log.stray.delete.delay.ms=60000", "apus.rest.consumer.idle.ms=60000", "apus.table.delete.delay.ms=30000",
    "apus.bin.ms=60000",
    "apus.inspection.interval.ms=10000", "apus.inspection.probe.interval.ms=2000"]

FEATURES = [
    "auto.create.topics.enable=false",
    "apus.schema.registry.enable=true", "apus.cloud.linger.ms=100", "apus.edition=standard",
    "apus.throughput.produce.reserved.bytes.per.second=1000000",
    "apus.throughput.fetch.reserved.bytes.per.second=3000000",
    "apus.balancer.mode=continuous", "apus.balancer.interval.ms=10000", "apus.balancer.stable.ms=10000",
    "apus.balancer.rest.ms=60000", "share.coordinator.state.topic.num.partitions=3",
    "group.share.heartbeat.interval.ms=1000", "group.share.min.heartbeat.interval.ms=1000",
    # The cache evicts only when it is full. With blocks as small as these, the default would take hours to fill.
    "apus.cloud.cache.bytes=65536",
    # A compiler on the same cores can stop a node for a second. The failover would then fail requests over HTTP.
    "apus.failover.silence.ms=5000"]


def errors_to(report):
    """An `error_cb`. It leaves out the login that librdkafka breaks off itself when it learns of a coordinator."""
    def callback(error):
        is_broken_off = any(text in error.str() for text in ("Local: Broker transport failure", "invalid servername"))
        if not ("Coordinator: " in error.str() and is_broken_off):
            report(error)

    return callback


def inspection(receivers):
    return ["apus.inspection.enable=true", f"apus.alert.allowed.urls={receivers.url}"]


def add_default_receiver(shell, receivers):
    """Returns when a test message has arrived, because a receiver that hears nothing would hide false findings."""
    shell.run(f"alerts receivers add ops --format webhook --url {receivers.url}/ops --secret {SECRET} --default")
    wait_until(lambda: shell.run("alerts test ops", code=None).returncode == 0, 20, "the receiver is tested", 1)


class SoakedCluster(ManagedCluster):
    """Three nodes with all features."""

    def __init__(self, program, folder, receivers):
        super().__init__(program, folder, lambda node: [
            f"apus.cloud.store={folder}/store", f"apus.mirror.credentials.dir={folder}/sources",
            *FEATURES, *SHORT_PERIODS, *inspection(receivers)])
        (folder / "store").mkdir()
        (folder / "sources").mkdir()
        self.client = self.settings("admin", tls=True)
        self.admin_file = self.client_file(tls=True)
        self.shell = Shell(program, "-b", self.tls, "--command-config", self.admin_file)
        # What `mirrors.Mirror` needs of its target.
        self.as_target = types.SimpleNamespace(node=self, shell=self.shell)

    def settings(self, *arguments, **options):
        """Clients log only errors, which leaves out the notices of each new one."""
        return super().settings(*arguments, **options) | {"log_level": 3}

    def await_services(self):
        Registry(self).await_leader()
        wait_until(lambda: Client(self).request("GET", "findings")[1].get("inspected_at"), 30, "an inspection", 0.5)
        self.shell.run("features upgrade --feature share.version=2")

    def table_has(self, topic, rows):
        """Whether a table is up to date, and has this many rows."""
        table = Client(self).get(f"tables/{topic}")
        return (table["rows"], table["lag_records"]) == (str(rows), "0")

    def add_topic(self, name, kind, partitions, configs=None):
        draft = {"name": name, "partitions": partitions, "configs": KINDS[kind] | (configs or {})}
        Client(self)("POST", "topics", draft)
        self.await_topic(name)

    def await_topic(self, name):
        """Waits until every node knows a topic, and so all earlier changes of the metadata."""
        for node in range(3):
            api = Client(self, node=node)
            wait_until(lambda api=api: api.request("GET", f"/topics/{name}")[0] == 200, 20, f"{name} is known", 0.2)


@contextlib.contextmanager
def running_clusters(program, folder, receivers):
    """Yields the soaked cluster, and the `mirrors.Broker` of the source."""
    cluster = SoakedCluster(program, folder / "cluster", receivers)
    lines = ["auto.create.topics.enable=false", *SHORT_PERIODS, *inspection(receivers)]
    with mirroring_broker(program, folder / "source", lambda port: lines) as source, cluster.running():
        cluster.await_services()
        add_default_receiver(cluster.shell, receivers)
        add_default_receiver(source.shell, receivers)
        yield cluster, source
