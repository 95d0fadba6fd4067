"""The sections of the results: their measurements, their rows, and the target of each row."""

from dataclasses import dataclass

from .figures import Figure
from .plan import RATES


@dataclass
class Section:
    """Rows that are always published together, from one run."""

    title: str
    #: The names that `--only` accepts.
    measurements: set[str]
    #: What the rows have in common. May name the object store, as `{store}`, and the loads, as `{p.cold}`.
    setup: str
    figures: list[Figure]


def partition_figures(key: str, *, create: float, memory: float, idle_cpu: float, latency: float, pause: float,
                      restart: float) -> list[Figure]:
    """The rows of one size of cluster, with the given targets."""
    load = f"{{p.replicas[{key}]:,}} replicas"
    return [
        Figure(f"{key}-create", f"{load}: time to create them", "s", 1, create),
        Figure(f"{key}-memory", f"{load}: resident memory of a node", "MB", 0, memory),
        Figure(f"{key}-idle-cpu", f"{load}: CPU of the idle cluster", "% of a core", 2, idle_cpu),
        Figure(f"{key}-latency", f"{load}: produce p99 at 2 MB/s", "ms", 1, latency),
        Figure(f"{key}-pause", f"{load}: pause after kill -9, median of the kills", "ms", 0, pause),
        Figure(f"{key}-restart", f"{load}: restart of a node until all are in sync", "s", 1, restart),
    ]


def login_figures(key: str, clients: str) -> list[Figure]:
    load = f"SCRAM login, {clients} at a time"
    return [
        Figure(key, f"{load}: CPU of the broker", "us", 0, None),
        Figure(f"{key}-floor", f"{load}: CPU of the C program", "us", 0, None),
        Figure(f"{key}-ratio", f"{load}: CPU compared with the C program", "x", 2, 3),
    ]


SECTIONS = [
    Section("Start and idle cluster", {"start", "idle-cpu", "idle-memory"},
            "These clusters are new, and have no warm-up.", [
        Figure("start", "start to the first acknowledged record", "s", 2, 0.6, inclusive=False),
        Figure("idle-memory", "resident memory of an idle node", "MB", 0, 30),
        Figure("idle-cpu", "CPU of the idle cluster", "% of a core", 2, None, 0.06),
    ]),
    Section("Produce and fetch", {"produce-cpu", "fetch-cpu", "loaded-memory"},
            "One client writes at full speed, and then one reads.", [
        Figure("produce-cpu", "CPU to produce a GB", "s/GB", 2, 2.5, 0.2),
        Figure("produce-time", "time to produce a GB", "s/GB", 1, None, 1 / 3.5),
        Figure("fetch-cpu", "CPU to fetch a GB", "s/GB", 2, 0.33, 0.15),
        Figure("loaded-memory", "resident memory of a node after {p.warm_up} + {p.volume} GB", "MB", 0, 120),
        Figure("peak-memory", "highest resident memory of a node during {p.warm_up} + {p.volume} GB", "MB", 0, None),
    ]),
    Section("Latency against throughput", {"latency"},
            "One producer writes at a fixed rate.", [
        *(Figure(f"latency-{rate}", f"produce p99 at {rate} MB/s", "ms", 1, 8 if rate <= 20 else None, 0.5,
          inclusive=False) for rate in RATES),
    ]),
    Section("The cost of durability", {"durable-rate-12", "durable-rate-300", "durable-flushes", "durable-cpu", "durable-restart"},
            "Apus flushes before it acknowledges, and Kafka does not.", [
        *(figure for count in (12, 300) for figure in (
            Figure(f"durable-time-{count}", f"{count} partitions: time to produce a GB", "s/GB", 1, None, 1 / 1.5),
            Figure(f"durable-disk-{count}", f"{count} partitions: rate of all replicas compared with the disk's", "x", 2, None,
                   least=0.9),
            Figure(f"durable-bytes-{count}", f"{count} partitions: bytes written for a byte and replica", "", 2, 1.1))),
        *(figure for delay in (0, 2) for figure in (
            Figure(f"durable-flushes-{delay}", f"small producers, {delay} ms more for a flush: flushes for a record on a disk",
                   "", 2, 0.3),
            Figure(f"durable-behind-{delay}", f"small producers, {delay} ms more for a flush: records not acknowledged in time",
                   "%", 1, 2))),
        Figure("durable-bulk-cpu", "CPU to produce a GB compared with no flushes", "x", 2, 1),
        Figure("durable-small-cpu", "CPU for a small record compared with no flushes", "x", 2, 1),
        Figure("durable-restart", "start after a crash: time that a full journal adds", "s", 2, 2),
    ]),
    Section("A light producer beside a heavy one", {"neighbour"},
            "The light producer writes 1 MB/s. The heavy producer writes to another topic, without a limit or paced"
            " to 40 % of the disk's rate.", [
        Figure("light-alone", "light producer alone: p99", "ms", 1, None),
        Figure("neighbour", "light producer beside an unlimited one: p99", "ms", 0, 5000, 0.1),
        Figure("neighbour-slowdown", "light producer beside an unlimited one: p99 compared with alone", "x", 1, 10),
        Figure("paced", "light producer beside a paced one: p99", "ms", 1, None),
        Figure("paced-slowdown", "light producer beside a paced one: p99 compared with alone", "x", 1, 2),
        Figure("paced-rate", "paced producer: the rate offered to both clusters", "MB/s", 0, None),
        Figure("neighbour-time", "unlimited producer: time to produce a GB", "s/GB", 1, None, 1 / 3.3),
        Figure("loop-sleep", "unlimited producer: longest sleep of an event loop", "ms", 0, 20),
        Figure("loop-stalled", "unlimited producer: increase of `apus_loop_stalled_seconds_total`", "s", 2, None),
        Figure("neighbour-shrinks", "unlimited producer: checks that found a fenced broker or a shrunk ISR", "", 0, 0),
    ]),
    Section("The page cache", {"full-cache", "lagging"},
            "The lagging consumer reads 10 s behind a producer of 50 MB/s.", [
        Figure("full-cache", "full page cache: p99 at 1 MB/s beside an unlimited producer", "ms", 0, None, 0.6),
        Figure("full-cache-time", "full page cache: time of the unlimited producer for a GB", "s/GB", 1, None, 1 / 1.5),
        Figure("lagging-cpu", "lagging consumer: CPU to produce and fetch a GB", "s/GB", 2, None, 0.25),
        Figure("lagging-latency", "lagging consumer: fetch p99", "ms", 1, None, 1),
        Figure("lagging-disk", "lagging consumer: bytes read from the disk", "MB", 0, 1),
        Figure("lagging-released", "lagging consumer: bytes read because the broker had released them", "MB", 0, 1),
        Figure("lagging-evicted", "lagging consumer: bytes that any process read because the kernel had evicted them", "MB", 0, 1),
    ]),
    Section("Reading old records", {"cold-read"},
            "A producer writes 1 MB/s meanwhile. The controls are near 1 on a machine with cores and disk to spare.", [
        Figure("cold-read", "a consumer reads {p.cold} GB from the disk: produce p99 compared with before",
               "x", 2, 1.5),
        Figure("cached-read", "control, a consumer reads from the page cache: produce p99 compared with before",
               "x", 2, None),
        Figure("plain-read", "control, another program reads from the disk: produce p99 compared with before",
               "x", 2, None),
    ]),
    Section("Small producers", {"small-producers"},
            "Each producer writes a record of 100 bytes every 100 ms.", [
        Figure("small-producers", "{p.small_producers} small producers: CPU for a record", "us", 0, 333, 0.25),
        Figure("small-producers-behind", "{p.small_producers} small producers: records not acknowledged in time",
               "%", 1, 2),
    ]),
    Section("Waiting consumers and compressed batches", {"idle-consumers", "gzip"},
            "The clients are sockets that send prepared requests.", [
        Figure("idle-consumers", "{p.idle_consumers:,} consumers that wait for records: CPU", "% of a core", 1, 5),
        Figure("first-response", "{p.idle_consumers:,} waiting consumers: longest time to a new client's first response",
               "ms", 1, 50),
        Figure("gzip", "produce gzip batches: CPU for the records before compression", "s/GB", 2, 10, 0.4),
    ]),
    Section("A killed node", {"failover"},
            "The pause of a kill is the longest time that any producer waits for any of 6 partitions.", [
        Figure("pause-median", "pause after kill -9, median of {p.kills[apus]} kills (Kafka: {p.kills[kafka]})",
               "ms", 0, 400, inclusive=False),
        Figure("pause-max", "pause after kill -9, longest of {p.kills[apus]} kills (Kafka: {p.kills[kafka]})",
               "ms", 0, 1000, inclusive=False),
        Figure("violations", "acknowledged records that were lost, duplicated or reordered", "", 0, 0),
    ]),
    Section("Nodes that hang", {"silent", "grey", "stock-clients"},
            "Each time is the median of {p.hangs} faults on each side. Both sides have a warm-up of only 8 s, because a"
            " pause lasts until a timeout expires or the fault ends.", [
        Figure("silent-leader", "frozen leader: until acks=all succeeds", "s", 2, None, 0.2),
        Figure("silent-follower", "frozen follower: until acks=all succeeds", "s", 2, None, 0.2),
        Figure("silent-controller", "frozen active controller that also leads: until acks=all succeeds",
               "s", 2, None, 0.2),
        Figure("silent-zone", "frozen zone of two brokers and a controller: until acks=all succeeds",
               "s", 2, None, 0.2),
        Figure("silent-lost", "frozen nodes: lost records", "", 0, 0),
        Figure("grey-disk", "a leader's disk hangs for {p.grey_seconds} s: until acks=all succeeds", "s", 2, None, 0.1),
        Figure("grey-peers", "a leader is cut off from the other brokers: until acks=all succeeds", "s", 2, None, 0.1),
        Figure("grey-lost", "hung disk and cut-off leader: lost records", "", 0, 0),
        Figure("stock-producer", "frozen leader: longest pause of an idempotent librdkafka producer", "s", 2, None, 0.06),
        Figure("stock-consumer", "frozen leader: longest pause of a default librdkafka consumer", "s", 2, None, 0.06),
        Figure("java-consumer", "frozen leader: longest pause of a default Java consumer", "s", 2, None, 0.1),
    ]),
    Section("The cost of early failover", {"overload", "watch-idle"},
            "No node fails here, so no leader should change.", [
        Figure("overload-changes", "{p.overload_seconds:,} s of overload without a fault: leader changes", "", 0, 0),
        Figure("overload-lost", "{p.overload_seconds:,} s of overload without a fault: lost records", "", 0, 0),
        Figure("watch-idle", "{p.replicas[partitions]:,} idle replicas: CPU compared with no early failover",
               "x", 2, 1.2),
    ]),
    Section("Growing a cluster", {"growth"},
            "Three brokers join three others while a producer writes 1 MB/s.", [
        Figure("growth-errors", "growth: client errors", "", 0, 0),
        Figure("growth-lost", "growth: lost records", "", 0, 0),
        Figure("growth-latency", "growth: produce p99 compared with before", "x", 2, 2),
        Figure("growth-bytes", "growth: bytes moved compared with the least possible", "x", 2, 1.1),
        Figure("growth-second-plan", "growth: changes that a second plan still finds", "", 0, 0),
        Figure("growth-time", "growth: time of the moves compared with bytes divided by throttle", "x", 2, 1.25),
    ]),
    Section("Many topics", {"many-topics"},
            "A cost that is linear in the topics gives 10 x.", [
        Figure("topics-deletion", "delete {p.changes:,} topics: CPU compared with a tenth of them", "x", 1, 12),
        Figure("topics-metadata", "Metadata of {p.changes:,} topics: CPU compared with a tenth of them", "x", 1, 15),
    ]),
    Section("Many changes", {"changes", "planning"},
            "A cost that is linear in the entries gives 10 x.", [
        *(Figure(f"changes-{kind.lower()}", f"create {{p.changes:,}} {kind}: CPU compared with the first tenth", "x", 1, 15)
          for kind in ("ACLs", "quotas", "groups", "users", "tokens", "producers", "topics", "configs")),
        Figure("changes-memory", "create {p.changes:,} entries of any kind: highest resident memory",
               "MB", 0, 300, inclusive=False),
        Figure("planning", "planning 100,000 partitions: CPU compared with 10,000", "x", 1, 15),
    ]),
    Section("Many partitions", {"partitions", "more-partitions"},
            "The producer writes to 6 partitions, and all others are idle.", [
        *partition_figures("partitions", create=12, memory=80, idle_cpu=2, latency=8, pause=400, restart=4),
        *partition_figures("more-partitions", create=120, memory=400, idle_cpu=5, latency=15, pause=2000, restart=30),
    ]),
    Section("Consumer groups", {"commits", "groups-idle", "join", "offsets-load", "coordinator"},
            "The C program sends constant responses, and so shows the share of the kernel.", [
        Figure("commit-cpu", "offset commits of 100 groups: CPU of all brokers for a commit", "us", 1, None, 0.25),
        Figure("groups-idle", "{p.idle_groups:,} idle groups of 10 members: CPU of all brokers",
               "% of a core", 1, None),
        Figure("groups-floor", "{p.idle_groups:,} idle groups of 10 members: CPU of the C program",
               "% of a core", 1, None),
        Figure("groups-idle-ratio", "{p.idle_groups:,} idle groups of 10 members: CPU compared with the C program",
               "x", 2, 2),
        Figure("group-pause", "kill -9 of a coordinator: pause of its group, median of the kills", "ms", 0, 500),
        Figure("group-rebalances", "kill -9 of a coordinator: rebalances", "", 0, 0),
        Figure("join", "100 members join at once: until all have their assignment", "s", 2, 1),
        Figure("offsets-load", "a new coordinator loads 100 offsets of each of {p.loaded_groups:,} groups", "s", 2, 2),
    ]),
    Section("Share groups", {"share-rate", "share-latency", "share-pause", "share-growth"},
            "The consumers share 3 partitions, and accept all records.", [
        Figure("share-cpu", "20 share consumers: CPU for a record", "us", 2, None, 0.3),
        Figure("share-time", "20 share consumers: time for a million records", "s", 2, None, 1 / 1.5),
        Figure("share-latency", "20 share consumers at 1,000 records a second: p99 from produce to delivery",
               "ms", 1, None, 0.5),
        Figure("share-pause", "kill -9 of a leader: pause of a share group, median of the kills", "ms", 0, None, 0.1),
        Figure("share-members", "200 share consumers: CPU compared with 20", "x", 1, 15),
        Figure("share-in-flight", "4,000 records in flight: CPU compared with 400", "x", 1, 15),
    ]),
    Section("Backlogs and poison jobs", {"share-backlog", "share-poison"}, "A share group reads 3 partitions.", [
        Figure("share-backlog", "a tiered backlog in segments of one second: rate of a worker compared with a consumer",
               "x", 2, None, least=0.5),
        Figure("share-poison", "1 % of the jobs become dead letters: rate of healthy jobs compared with no poison jobs",
               "x", 2, None, least=0.9),
    ]),
    Section("Transactions", {"commit", "transaction-cpu", "read-committed", "transaction-pause", "transaction-load"},
            "Kafka has a heap of 2 GB to load the transactional ids.", [
        Figure("commit-median", "commit of a transaction over 5 partitions, median", "ms", 2, None, 0.5),
        Figure("commit-p99", "commit of a transaction over 5 partitions, p99", "ms", 2, None, 0.5),
        Figure("transaction-cpu", "100 producers with small transactions: CPU of all brokers",
               "ms/transaction", 3, None, 1 / 3),
        Figure("transaction-pause", "kill -9 of a node: pause of transactional producers, median of the kills",
               "ms", 0, 500),
        Figure("read-committed", "read_committed: CPU for a GB compared with read_uncommitted", "x", 2, 1.05),
        Figure("transaction-load", "loading {p.transactional_ids:,} transactional ids", "s", 2, 3),
    ]),
    Section("Compaction", {"compaction"},
            "A producer writes 1 MB/s to another topic meanwhile.", [
        Figure("compaction-cpu", "compaction of {p.compacted} GB with {p.keys:,} keys: CPU of a node's cleaner threads",
               "s", 1, None, 1 / 3),
        Figure("compaction-memory", "compaction: additional memory of a node", "MB", 0, 135),
        Figure("compaction-latency", "compaction: produce p99 compared with before", "x", 2, 1.5),
    ]),
    Section("TLS and logins", {"security"},
            "The C programs use OpenSSL for TLS, and send three constant responses for a login.", [
        Figure("secured-produce", "TLS and SASL everywhere: CPU to produce a GB", "s/GB", 2, None, 0.4),
        Figure("secured-both", "TLS and SASL everywhere: CPU to produce and fetch a GB", "s/GB", 2, None, 0.35),
        Figure("tls-fetch", "fetch of 1 MiB over TLS: CPU of the broker", "s/GB", 3, None, 1 / 3),
        Figure("tls-fetch-ratio", "fetch of 1 MiB over TLS: CPU compared with the C program", "x", 2, 1.2),
        Figure("tls-handshake-ratio", "TLS handshake: CPU compared with the C program", "x", 2, 1.5),
        *login_figures("scram-login", "100 clients"),
        *login_figures("single-login", "one client"),
    ]),
    Section("Groups and roles", {"login-groups"},
            "Each request has one record of 100 bytes for a topic with one replica. Each group has an ACL on it.", [
        Figure("login-groups", "produce request of a caller with 200 groups: CPU compared with none", "x", 3, 1.05),
    ]),
    Section("Tiered and cloud topics",
            {"store-local-cpu", "store-rates", "cloud-puts", "cloud-idempotent", "cloud-move", "cloud-pause", "remote-read"},
            "The object store is {store}, and answers 30 ms late. Cloud topics have a linger of 250 ms. "
            "Brokers test the consistency of the store every second, ten times as often as by default.", [
        Figure("store-local-cpu", "local topics on nodes with an object store: CPU, compared with nodes without",
               "x", 2, 1.02),
        Figure("tiered-time", "tiered topic: time to produce {p.stored} GB, compared with a local one",
               "x", 2, round(1 / 0.9, 2)),
        Figure("cloud-time", "cloud topic: time to produce {p.stored} GB, compared with a local one",
               "x", 2, round(1 / 0.8, 2)),
        Figure("local-requests", "local topic: requests to the store, with its consistency tests", "/GB", 0, None),
        Figure("tiered-requests", "tiered topic: requests to the store, with its consistency tests", "/GB", 0, None),
        Figure("cloud-requests", "cloud topic: requests to the store, with its consistency tests", "/GB", 0, None),
        Figure("tiered-latency", "tiered topic: produce p99 at 5 MB/s", "ms", 0, None),
        Figure("cloud-latency", "cloud topic: produce p99 at 5 MB/s", "ms", 0, 250 + 3 * 30),
        Figure("cloud-idempotent", "cloud topic with 10 partitions: idempotent produce p99 at 1 MB/s",
               "ms", 0, 250 + 3 * 30),
        Figure("cloud-idempotent-dense", "cloud topic with 30 partitions: idempotent produce p99 at 1 MB/s",
               "ms", 0, 250 + 3 * 30),
        Figure("cloud-puts", "puts a second with {p.cloud_partitions:,} cloud partitions, compared with 10",
               "x", 2, 1.1),
        Figure("cloud-move", "moving a cloud partition of {p.moved} GB (Kafka: a local one)", "s", 2, None, 1 / 20),
        Figure("cloud-move-growth", "moving a cloud partition of {p.moved} GB: time compared with a 40th of the size",
               "x", 2, 1.5),
        Figure("cloud-move-flooded", "moving a cloud partition directly after {p.moved} GB at full speed",
               "s", 2, None),
        Figure("cloud-pause", "kill -9 with 100 cloud partitions (Kafka: local ones): pause, median of the kills",
               "ms", 0, None, 0.1),
        Figure("remote-read", "time to read {p.stored} GB from the store, compared with no read-ahead", "x", 2, 1 / 5),
        Figure("remote-read-latency", "a consumer reads from the store: produce p99 compared with before", "x", 2, 1.5),
        Figure("remote-read-memory", "50 consumers read from the store: memory of a node beyond its cache",
               "MB", 0, 100),
    ]),
    Section("Long lists and `apus apply`", {"listings"}, "The cluster has one node, and each topic has one partition.", [
        Figure("topic-page", "a page of 100 out of {p.listed_topics:,} topics over HTTP: time compared with 100 topics",
               "x", 2, 2),
        Figure("group-page", "a page of 100 out of {p.listed_groups:,} groups: time compared with 100 groups", "x", 2, 2),
        Figure("topic-list", "all topics in REST v3: time compared with a Metadata request", "x", 2, 3),
        Figure("apply-plan", "a plan of `apus apply` for {p.listed_topics:,} topics: time compared with a tenth of them", "x", 1, 12),
    ]),
    Section("The HTTP API and the console", {"http-records", "open-console"},
            "An open console requests the overview, the topics and ten groups each second.", [
        Figure("http-produce", "produce over HTTP, batches of 1,000 records: time compared with librdkafka", "x", 2, 4),
        Figure("http-search", "search for a text over HTTP: time compared with a fetch by librdkafka", "x", 2, 3),
        Figure("http-regex", "search for a regular expression over HTTP: time compared with a fetch by librdkafka",
               "x", 2, 3),
        Figure("console-cpu", "produce at 20 MB/s while a console is open: CPU compared with none", "x", 3, 1.03),
        Figure("console-latency", "produce at 20 MB/s while a console is open: p99 compared with none", "x", 2, 1.1),
    ]),
    Section("The schema registry", {"schema-read", "schema-growth", "schema-search", "schema-validation"},
            "The two sides of each comparison take turns.", [
        Figure("schema-read", "read a schema by its id: time compared with /health", "x", 2, 1.5),
        Figure("schema-growth-register", "register a schema beside 50,000 versions: time compared with 500", "x", 2, 2),
        Figure("schema-growth-read", "read a schema beside 50,000 versions: time compared with 500", "x", 2, 2),
        Figure("schema-search", "search by a field of Avro records: time compared with a search for a text", "x", 2, 4),
        Figure("schema-validation", "produce with schema validation, uncompressed: CPU compared with none",
               "x", 2, 1.15),
    ]),
    Section("Mirrors", {"mirror-copy", "mirror-idle", "mirror-lag"},
            "Source and target are two clusters of Apus on the same machine.", [
        Figure("mirror-rate", "a mirror copies {p.mirrored} GB: rate compared with a consumer of the source",
               "x", 2, None, least=0.6),
        Figure("mirror-cpu", "a mirror copies {p.mirrored} GB: CPU of the target compared with producing to it",
               "x", 2, 1.2),
        Figure("mirror-idle", "{p.mirror_partitions:,} idle mirrored partitions: CPU compared with a tenth of them",
               "x", 1, 10),
        Figure("mirror-lag", "lag of a mirror at {p.mirror_megabytes} MB/s: p99 compared with that of acks=all",
               "x", 2, 3),
    ]),
    Section("Failing back and reversing", {"mirror-drill", "mirror-reverse"},
            "The sites are two clusters of Apus on the same machine.", [
        Figure("mirror-drill", "a drill there and back: bytes between the sites compared with the {p.mirrored} GB written meanwhile",
               "x", 2, 1.1),
        Figure("mirror-reverse", "a planned swap with {p.mirrored} GB stored: time compared with a tenth of the data",
               "x", 2, 1.2),
    ]),
    Section("Inspection", {"inspected-load", "inspected-idle", "inspection-groups", "inspector-kills"},
            "Clusters with and without inspection take turns.", [
        Figure("inspected-cpu", "produce with inspection, metering and leases: CPU compared with none", "x", 3, 1.03),
        Figure("inspected-latency", "produce with inspection, metering and leases: p99 compared with none",
               "x", 2, 1.1),
        Figure("inspected-idle-cpu", "{p.replicas[partitions]:,} idle replicas with inspection: CPU compared with none",
               "x", 2, 1.6),
        Figure("inspected-idle-memory", "{p.replicas[partitions]:,} idle replicas with inspection: memory compared with none",
               "x", 2, 1.2),
        Figure("inspection-groups", "one inspection: time compared with a tenth of the groups", "x", 1, 15),
        Figure("alerts-lost", "alerts lost in {p.kills[apus]} kills of the inspector", "", 0, 0),
    ]),
    Section("The throughput ceiling", {"ceiling"},
            "A producer floods a cluster that has a ceiling of 30 MB/s.", [
        Figure("ceiling-one", "load on one broker: distance of its rate from the ceiling", "%", 1, 5),
        Figure("ceiling-all", "load on all brokers: distance of its rate from the ceiling", "%", 1, 5),
        Figure("ceiling-follow", "load moves to another broker: time until it has 90 % of the ceiling", "s", 1, 5),
        Figure("ledger-difference", "difference between metered and acknowledged bytes", "bytes", 0, 0),
        Figure("ledger-excess", "metered bytes above the acknowledged bytes after two kills", "bytes", 0, 0),
    ]),
    Section("Iceberg tables", {"table-translation", "table-producers", "table-freshness", "table-maintenance"},
            "The store is a directory. Orders in Avro have 13 fields and 200 bytes.", [
        Figure("table-cpu", "from the log to Parquet: CPU compared with pyruhvro and PyArrow", "x", 2, 1.0),
        Figure("table-size", "size of a table's files compared with PyArrow's", "x", 2, 1.1),
        Figure("table-latency", "produce with a table: p99 compared with none", "x", 2, 1.1),
        Figure("table-outage", "produce with a table while the store is down: p99 compared with none", "x", 2, 1.1),
        Figure("table-visible", "time until a record is in the table: p99 compared with `apus.table.lag.ms`", "x", 2, 2),
        Figure("table-scan", "a scan after 1,440 commits: CPU compared with a table that was written at once", "x", 2, 3),
        Figure("table-written", "bytes written in 1,440 commits, with merges and metadata, compared with the table", "x", 2, 4),
    ]),
    Section("Connectors", {"connectors"},
            "The load of a slow sink grows tenfold until its backlog is drained. The brokers scale it 15 times as fast as by default.", [
        Figure("sink-tasks", "a sink under a load for three tasks: its most tasks", "", 0, None, least=3),
        Figure("sink-workers", "a sink under a load for three tasks: its most workers, with two tasks each", "", 0, None, least=2),
        Figure("sink-drain", "time from the rise of the load until the sink's backlog is drained", "s", 0, 100),
        Figure("sink-shrink", "time from the fall of the load until one task and one worker are left", "s", 0, 280),
        Figure("sink-reversals", "changes of direction in the number of tasks, beyond once up and down", "", 0, 0),
    ]),
    Section("Builds", {"builds"},
            "Each build starts in a fresh clone.", [
        Figure("build-demo", "`make demo`: CPU compared with release 0.3.0", "x", 2, 0.2),
        Figure("build-both", "`make demo` and then `make test`: CPU compared with release 0.3.0", "x", 2, 0.55),
        Figure("build-release", "`make release`: CPU compared with release 0.3.0", "x", 2, 0.65),
    ]),
]
