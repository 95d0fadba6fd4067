"""The results in the table, with their targets."""

from dataclasses import dataclass


@dataclass
class Figure:
    key: str
    #: May name the loads of the plan, as `{p.cold}`.
    name: str
    unit: str
    digits: int
    #: None if only the ratio to Kafka's result has a target.
    most: float | None
    #: The maximum ratio to Kafka's result; None if there is no such target.
    share: float | None = None
    #: Whether a result equal to the target meets it.
    inclusive: bool = True
    #: The minimum, for a result that is better when it is higher.
    least: float | None = None

    def bar(self):
        if self.least is not None:
            return f">= {self.least:g} {self.unit}".rstrip()
        sign = "<=" if self.inclusive else "<"
        bars = [] if self.most is None else [f"{sign} {self.most:g} {self.unit}".rstrip()]
        return " and ".join(bars + ([] if self.share is None else [f"{sign} {round(self.share, 2):g} of Kafka"]))

    def is_met(self, ours, kafka):
        if self.least is not None:
            return ours >= self.least
        met = self.most is None or (ours <= self.most if self.inclusive else ours < self.most)
        if self.share is not None and kafka is not None:
            met = met and (ours <= self.share * kafka if self.inclusive else ours < self.share * kafka)
        return met


FIGURES = [
    Figure("pause-median", "kill -9 of a node: longest pause of any producer, median of all kills", "ms", 0, 400, inclusive=False),
    Figure("pause-max", "the same, longest of {p.kills[apus]} kills (Kafka: {p.kills[kafka]})", "ms", 0, 1000, inclusive=False),
    Figure("violations", "acknowledged and lost, duplicated or reordered", "", 0, 0),
    Figure("silent-leader", "a frozen leader: until acks=all succeeds", "s", 2, None, 0.2),
    Figure("silent-follower", "the same for a follower", "s", 2, None, 0.2),
    Figure("silent-controller", "the same for the active controller, which also leads", "s", 2, None, 0.2),
    Figure("silent-zone", "the same for a zone with two brokers and a controller", "s", 2, None, 0.2),
    Figure("silent-lost", "the same: lost records", "", 0, 0),
    Figure("grey-disk", "a leader's disk hangs for {p.grey_seconds} s: until acks=all succeeds", "s", 2, None, 0.1),
    Figure("grey-peers", "the same for a leader that is cut off from the other brokers", "s", 2, None, 0.1),
    Figure("grey-lost", "the same: lost records", "", 0, 0),
    Figure("stock-producer", "a frozen leader: longest pause of a default librdkafka producer", "s", 2, None, 0.06),
    Figure("stock-consumer", "the same for its consumer", "s", 2, None, 0.06),
    Figure("java-consumer", "the same for a default Java consumer", "s", 2, None, 0.1),
    Figure("overload-changes", "{p.overload_seconds:,} s of overload without a fault: leader changes", "", 0, 0),
    Figure("overload-lost", "the same: lost records", "", 0, 0),
    Figure("watch-idle", "{p.replicas[partitions]:,} idle replicas: CPU compared with no early failover", "x", 2, 1.2),
    Figure("share-cpu", "20 share consumers on 3 partitions: CPU of all brokers for a record", "us", 2, None, 0.3),
    Figure("share-time", "the same: the time for a million records", "s", 2, None, 1 / 1.5),
    Figure("share-latency", "the same at 1,000 records a second: p99 from produce to delivery", "ms", 1, None, 0.5),
    Figure("share-pause", "kill -9 of a leader: longest pause of a share group", "ms", 0, None, 0.1),
    Figure("share-members", "200 share consumers: CPU compared with 20", "x", 1, 15),
    Figure("share-in-flight", "4,000 records in flight: CPU compared with 400", "x", 1, 15),
    Figure("produce-cpu", "produce, RF 3, acks=all: CPU of all brokers", "s/GB", 2, 2.5, 0.22),
    Figure("produce-time", "the same: the time that the producer needs", "s/GB", 1, None, 1 / 3.5),
    Figure("fetch-cpu", "fetch: CPU of all brokers", "s/GB", 2, 0.33, 0.8),
    Figure("latency", "produce p99, acks=all, 20 MB/s", "ms", 1, 8, 0.5, inclusive=False),
    Figure("neighbour", "p99 at 1 MB/s beside a producer at full speed", "ms", 0, 5000, 0.6, inclusive=False),
    Figure("neighbour-shrinks", "the same: checks that found a fenced broker or a shrunk ISR", "", 0, 0),
    Figure("neighbour-time", "the same: the time that the producer at full speed needs", "s/GB", 1, None, 1 / 1.5),
    Figure("full-cache", "the same with a page cache that is already full: p99", "ms", 0, None, 0.6),
    Figure("full-cache-time", "the same: the time that the producer at full speed needs", "s/GB", 1, None, 1 / 1.5),
    Figure("lagging-cpu", "a consumer 10 s behind a producer of 50 MB/s: CPU of all brokers", "s/GB", 2, None, 0.25),
    Figure("lagging-latency", "the same: p99 of its fetches", "ms", 1, None, 1),
    Figure("lagging-disk", "the same: read from the disk", "MB", 0, 1),
    Figure("cold-read", "produce p99 while {p.cold} GB are read from the disk, compared with the time before", "x", 2, 1.5),
    Figure("cached-read", "control: the same while they are read from the page cache", "x", 2, None),
    Figure("plain-read", "control: the same while another program reads the files from the disk", "x", 2, None),
    Figure("changes-acls", "create {p.changes:,} ACLs: CPU compared with the first tenth", "x", 1, 15),
    *(Figure(f"changes-{kind}", f"the same for {kind}", "x", 1, 15)
      for kind in ("quotas", "groups", "users", "tokens", "producers", "topics", "configs")),
    Figure("changes-memory", "the same: highest resident memory of the node", "MB", 0, 300, inclusive=False),
    Figure("topics-deletion", "delete {p.changes:,} topics, ten at a time: CPU compared with a tenth of them", "x", 1, 15),
    Figure("topics-metadata", "the same for the Metadata of all topics", "x", 1, 15),
    Figure("growth-errors", "3 to 6 brokers under load: client errors", "", 0, 0),
    Figure("growth-lost", "the same: lost records", "", 0, 0),
    Figure("growth-latency", "the same: produce p99, compared with the time before", "x", 2, 2),
    Figure("growth-bytes", "the same: bytes moved, compared with the least possible", "x", 2, 1.1),
    Figure("growth-second-plan", "the same: changes in a second plan", "", 0, 0),
    Figure("growth-time", "the same: time of the moves, compared with bytes divided by throttle", "x", 2, 1.25),
    Figure("planning", "planning 100,000 partitions: CPU compared with 10,000", "x", 1, 15),
    Figure("topic-page", "a page of {p.listed_topics:,} topics over HTTP: time compared with 100 topics", "x", 2, 2),
    Figure("group-page", "a page of {p.listed_groups:,} groups: time compared with 100 groups", "x", 2, 2),
    Figure("topic-list", "all topics in REST v3: time compared with a Metadata request", "x", 2, 3),
    Figure("http-produce", "produce over HTTP, batches of 1,000 records: time compared with librdkafka", "x", 2, 4),
    Figure("http-search", "search for a text over HTTP: time compared with a fetch by librdkafka", "x", 2, 3),
    Figure("http-regex", "the same for a regular expression", "x", 2, 3),
    Figure("schema-read", "read a schema by its id: time compared with /health", "x", 2, 1.5),
    Figure("schema-growth-register", "register a schema beside 50,000 versions: time compared with 500", "x", 2, 2),
    Figure("schema-growth-read", "the same for reads", "x", 2, 2),
    Figure("schema-search", "search by a field of Avro records: time compared with a search for a text", "x", 2, 4),
    Figure("schema-validation", "produce with schema validation, uncompressed: CPU compared with none", "x", 2, 1.15),
    Figure("mirror-rate", "a mirror copies {p.mirrored} GB: rate compared with a consumer of the source", "x", 2, None, least=0.6),
    Figure("mirror-cpu", "the same: CPU of the target compared with producing to it", "x", 2, 1.2),
    Figure("mirror-idle", "{p.mirror_partitions:,} idle mirrored partitions: CPU compared with a tenth of them", "x", 1, 10),
    Figure("mirror-lag", "lag of a mirror at {p.mirror_megabytes} MB/s: p99 compared with that of acks=all", "x", 2, 3),
    Figure("console-cpu", "produce at 20 MB/s while a console is open: CPU compared with none", "x", 3, 1.03),
    Figure("console-latency", "the same: p99", "x", 2, 1.1),
    Figure("inspected-cpu", "produce with inspection, metering and leases: CPU compared with none", "x", 3, 1.03),
    Figure("inspected-latency", "the same: p99", "x", 2, 1.1),
    Figure("inspected-idle-cpu", "{p.replicas[partitions]:,} idle replicas with inspection: CPU compared with none", "x", 2, 1.6),
    Figure("inspected-idle-memory", "the same: memory", "x", 2, 1.2),
    Figure("inspection-groups", "one inspection with ten times as many groups", "x", 1, 15),
    Figure("alerts-lost", "alerts lost in {p.kills[apus]} kills of the inspector", "", 0, 0),
    Figure("ceiling-one", "producers at the ceiling, on one broker: distance from it", "%", 1, 5),
    Figure("ceiling-all", "the same on all brokers", "%", 1, 5),
    Figure("ceiling-follow", "the same: time to follow the load to another broker", "s", 1, 5),
    Figure("ledger-difference", "the same: ledger against the acknowledged batches, difference", "bytes", 0, 0),
    Figure("ledger-excess", "the same after two kills: bytes above them", "bytes", 0, 0),
    Figure("idle-memory", "resident memory of a node, idle", "MB", 0, 40),
    Figure("loaded-memory", "resident memory of a node, after {p.warm_up} + {p.volume} GB", "MB", 0, 120),
    Figure("start", "start to the first acknowledged record", "s", 2, 0.6, inclusive=False),
    Figure("idle-cpu", "CPU of the idle cluster", "% of a core", 2, None, 0.06),
    Figure("secured-produce", "produce with TLS and SASL everywhere, RF 3, acks=all: CPU of all brokers", "s/GB", 2, None, 0.4),
    Figure("secured-both", "the same, and one consumer fetches the records", "s/GB", 2, None, 0.35),
    Figure("tls-fetch", "fetch of 1 MiB over TLS: CPU of the broker", "s/GB", 3, None, 1 / 3),
    Figure("tls-fetch-ratio", "the same, against a C program on OpenSSL", "x", 2, 1.2),
    Figure("tls-handshake-ratio", "TLS handshake: CPU against the C program", "x", 2, 1.5),
    Figure("scram-login", "SCRAM login, 100 clients at a time: CPU of the broker", "us", 0, None),
    Figure("scram-login-floor", "the same, a C program that sends three constant responses", "us", 0, None),
    Figure("scram-login-ratio", "the broker against the C program", "x", 2, 3),
    Figure("single-login", "SCRAM login, one client at a time: CPU of the broker", "us", 0, None),
    Figure("single-login-floor", "the same, a C program that sends three constant responses", "us", 0, None),
    Figure("single-login-ratio", "the broker against the C program", "x", 2, 3),
    Figure("commit-median", "commit of a transaction over 5 partitions, median", "ms", 2, None, 0.5),
    Figure("commit-p99", "the same, p99", "ms", 2, None, 0.5),
    Figure("transaction-cpu", "100 producers with small transactions: CPU of all brokers", "ms/transaction", 3, None, 1 / 3),
    Figure("transaction-pause", "kill -9 of a node: longest pause of a transactional producer", "ms", 0, 500),
    Figure("read-committed", "read_committed: CPU per GB relative to read_uncommitted", "", 2, 1.05),
    Figure("transaction-load", "loading {p.transactional_ids:,} transactional ids", "s", 2, 3),
    Figure("partitions-create", "{p.replicas[partitions]:,} replicas: create them all", "s", 1, 12),
    Figure("partitions-memory", "the same: resident memory of a node", "MB", 0, 80),
    Figure("partitions-idle-cpu", "the same: CPU of the idle cluster", "% of a core", 2, 2),
    Figure("partitions-latency", "the same: produce p99, acks=all, 2 MB/s to 6 other partitions", "ms", 1, 8),
    Figure("partitions-pause", "the same: longest pause there after kill -9 of a node", "ms", 0, 400),
    Figure("partitions-restart", "the same: restart of the node until all replicas are in sync", "s", 1, 4),
    Figure("more-partitions-create", "{p.replicas[more-partitions]:,} replicas: create them all", "s", 1, 120),
    Figure("more-partitions-memory", "the same: resident memory of a node", "MB", 0, 400),
    Figure("more-partitions-idle-cpu", "the same: CPU of the idle cluster", "% of a core", 2, 5),
    Figure("more-partitions-latency", "the same: produce p99, acks=all, 2 MB/s to 6 other partitions", "ms", 1, 15),
    Figure("more-partitions-pause", "the same: longest pause there after kill -9 of a node", "ms", 0, 2000),
    Figure("more-partitions-restart", "the same: restart of the node until all replicas are in sync", "s", 1, 30),
    Figure("small-producers", "{p.small_producers} clients, a record each every 100 ms: CPU for a record", "us", 0, 333, 0.17),
    Figure("small-producers-behind", "the same: records that the cluster fell behind", "%", 1, 2),
    Figure("idle-consumers", "{p.idle_consumers:,} consumers that wait for records: CPU", "% of a core", 1, 5),
    Figure("first-response", "the first response to a new client beside them", "ms", 1, 50),
    Figure("gzip", "produce gzip batches: CPU for the records before compression", "s/GB", 2, 10, 0.4),
    Figure("commit-cpu", "offset commits of 100 groups: CPU of all brokers for a commit", "us", 1, None, 0.25),
    Figure("groups-idle", "{p.idle_groups:,} idle groups of 10 members: CPU of all brokers", "% of a core", 1, None),
    Figure("groups-floor", "the same, a C program that sends constant responses", "% of a core", 1, None),
    Figure("groups-idle-ratio", "the brokers against the C program", "x", 2, 2),
    Figure("group-pause", "kill -9 of a coordinator: longest pause of its group", "ms", 0, 500),
    Figure("group-rebalances", "the same: rebalances", "", 0, 0),
    Figure("join", "100 members join at once: until all have their assignment", "s", 2, 1),
    Figure("offsets-load", "a new coordinator loads 100 offsets of each of {p.loaded_groups:,} groups", "s", 2, 2),
    Figure("compaction-cpu", "compaction of {p.compacted} GB with {p.keys:,} keys: CPU of a node's cleaner threads",
           "s", 1, None, 1 / 3),
    Figure("compaction-memory", "the same: additional memory of a node", "MB", 0, 135),
    Figure("compaction-latency", "the same: produce p99, compared with the time before", "x", 2, 1.5),
    Figure("store-local-cpu", "local topics on nodes with an object store: CPU, compared with nodes without", "x", 2, 1.02),
    Figure("tiered-time", "tiered topic: time to produce {p.stored} GB, compared with a local one", "x", 2, round(1 / 0.9, 2)),
    Figure("cloud-time", "cloud topic: the same", "x", 2, round(1 / 0.8, 2)),
    Figure("tiered-requests", "tiered topic: requests to the store until the last acknowledgement", "/GB", 0, None),
    Figure("cloud-requests", "cloud topic: the same", "/GB", 0, None),
    Figure("tiered-latency", "tiered topic: produce p99 at 5 MB/s", "ms", 0, None),
    Figure("cloud-latency", "cloud topic: the same, with a linger of 250 ms and a store delay of 30 ms", "ms", 0, 250 + 3 * 30),
    Figure("cloud-idempotent", "the same at 1 MB/s for an idempotent librdkafka with 10 partitions", "ms", 0, 250 + 3 * 30),
    Figure("cloud-idempotent-dense", "the same with 10 partitions on each broker", "ms", 0, 250 + 3 * 30),
    Figure("cloud-puts", "puts a second with {p.cloud_partitions:,} cloud partitions, compared with 10", "x", 2, 1.1),
    Figure("cloud-move", "moving a cloud partition of {p.moved} GB (Kafka: a local one)", "s", 2, None, 1 / 20),
    Figure("cloud-move-growth", "the same, compared with a 40th of the size", "x", 2, 1.5),
    Figure("cloud-move-flooded", "the same, directly after it was written at full speed", "s", 2, None),
    Figure("cloud-pause", "kill -9 with 100 cloud partitions (Kafka: local ones): longest pause", "ms", 0, None, 0.1),
    Figure("remote-read", "time to read {p.stored} GB from the store, compared with no read-ahead", "x", 2, 1 / 5),
    Figure("remote-read-latency", "the same: produce p99, compared with the time before", "x", 2, 1.5),
    Figure("remote-read-memory", "50 consumers read from the store: memory of a node beyond its cache", "MB", 0, 100),
    Figure("build-demo", "`make demo` in a fresh clone: CPU compared with release 0.3.0", "x", 2, 0.2),
    Figure("build-both", "the same for `make demo` and then `make test`", "x", 2, 0.55),
    Figure("build-release", "the same for `make release`", "x", 2, 0.65),
]


def table(plan, ours, kafka, with_targets):
    rows = [["Figure", "Apus", "Kafka", "Ratio", "Target", "Met"]]
    for figure in FIGURES:
        mine, theirs = ours.get(figure.key), kafka.get(figure.key)
        if mine is None:
            continue
        shown = f"{mine:.{figure.digits}f} {figure.unit}".rstrip()
        other = "-" if theirs is None else f"{theirs:.{figure.digits}f} {figure.unit}".rstrip()
        ratio = "-" if not theirs else "< 0.01" if 0 < mine / theirs < 0.01 else f"{mine / theirs:.2f}"
        is_judged = figure.most is not None or figure.least is not None or None not in (theirs, figure.share)
        met = "-" if not is_judged else "yes" if figure.is_met(mine, theirs) else "NO"
        if met == "yes" and figure.share is not None and theirs is None:
            met = "ratio unknown"
        rows.append([figure.name.format(p=plan), shown, other, ratio, figure.bar(), met])
    columns = 6 if with_targets else 4
    lines = [f"| {' | '.join(row[:columns])} |" for row in rows]
    return "\n".join([lines[0], "|---" * columns + "|", *lines[1:]])
