import Configuration

/// The options and actions of Kafka's tools that the commands do not declare: each is another name for one that they do, or
/// is refused with what to use instead. `Tests/Compatibility/commands/kafka-tools.txt` lists all options of the tools.
enum KafkaTools {
    private typealias Entries = [String: Counterparts.Counterpart]

    static let counterparts = Counterparts([
        "": [
            "--version": .advice("run 'apus --version'"),
            "--bootstrap-controller": .advice("name a broker with --bootstrap-server"),
            "--zookeeper": .advice("name a broker with --bootstrap-server"),
        ],
        "topics": Self.actions("create", "list", "describe", "alter", "delete"),
        "topics describe": [
            "--partition-size-limit-per-response": .advice("leave it out; to get less, select topics with --topic")
        ],
        "groups": Self.joined(
            Self.actions("list", "describe", "delete", "reset-offsets", "delete-offsets"),
            [
                "--verbose": .advice(
                    "'apus groups describe' has --members for the assignments, and --json for all details"),
                "--validate-regex": .advice("subscribe to the expression; the coordinator refuses an invalid one"),
            ]),
        "groups delete": ["--topic": .advice("use 'apus groups delete-offsets'")],
        "configs": Self.configs,
        "reassign": Self.actions("generate", "execute", "verify", "cancel", "list"),
        "leaders": ["--admin.config": .option("--command-config")],
        "log-dirs": Self.actions("describe"),
        "acls": Self.joined(
            Self.actions("add", "remove", "list"), ["--force": .advice("leave it out; the command never asks")]),
        "tokens": Self.joined(
            Self.actions("create", "renew", "expire"),
            [
                "--describe": .command("list"),
                "--hmac": .advice("pass the id of the token as the argument; 'apus tokens list' shows it"),
            ]),
        "produce": Self.produce,
        "consume": Self.consume,
        "perf produce": Self.perfProduce,
        "perf consume": Self.perfConsume,
        "dump-log": Self.dumpLog,
        "brokers": [
            "list-endpoints": .command("list"),
            "cluster-id": .advice("'apus cluster status' shows the id"),
            "--config": .option("--command-config"),
            "--id": .advice("pass the id as the argument: 'apus brokers unregister 3'"),
            "--include-fenced-brokers": .advice("leave it out; the list always has them"),
        ],
        "quorum": Self.quorum,
        "features": Self.joined(
            Self.dependencies,
            [
                "version-mapping": .advice("use 'apus storage version-mapping'"),
                "--node-id": .advice("name that broker with --bootstrap-server"),
            ]),
        "storage": Self.dependencies,
        "transactions": Self.transactions,
    ])

    private static let dependencies: Entries = [
        "feature-dependencies": .advice(
            "'apus features upgrade --dry-run --feature NAME=LEVEL' names what a level needs")
    ]

    private static let configs = Self.joined(
        Self.actions("describe"),
        [
            "--alter": .advice(
                "use 'apus configs set' with --add-config, and 'apus configs delete' with --delete-config"),
            "--user": .advice("use 'apus quotas' with --user, or 'apus users' for passwords"),
            "--user-defaults": .advice("use 'apus quotas' with --default-user"),
            "--client": .advice("use 'apus quotas' with --client"),
            "--client-defaults": .advice("use 'apus quotas' with --default-client"),
            "--ip": .advice("use 'apus quotas' with --ip"),
            "--ip-defaults": .advice("use 'apus quotas' with --default-ip"),
        ])

    private static let produce = Self.joined(
        [
            "--broker-list": .option("--bootstrap-server"),
            "--compression-codec": .option("--compression"),
            "--request-required-acks": .option("--acks"),
            "--timeout": .option("--linger-ms"),
            "--max-partition-memory-bytes": .option("--batch-size"),
            "--sync": .advice(
                "leave it out; records keep their order, and the exit status tells whether all were stored"),
            "--line-reader": .advice("Java classes cannot be loaded; describe the lines with --reader-property"),
            "--reader-config": .advice("pass each property with --reader-property"),
        ],
        Self.advice(
            "leave it out; the command has its own timeouts, retries and buffers", for: "--max-block-ms",
            "--max-memory-bytes", "--message-send-max-retries", "--metadata-expiry-ms", "--request-timeout-ms",
            "--retry-backoff-ms", "--socket-buffer-size"))

    private static let consume = Self.joined(
        [
            "--whitelist": .option("--include"),
            "--formatter-config": .advice("pass each property with --formatter-property"),
            "--skip-message-on-error": .advice("leave it out; records are printed as bytes, which cannot fail"),
            "--enable-systest-events": .advice("leave it out; the exit status tells how the command has ended"),
        ],
        Self.advice(
            "Java classes cannot be loaded; choose the fields with --formatter-property, and decode them in a pipe",
            for: "--formatter", "--key-deserializer", "--value-deserializer"))

    private static let perfReports = Self.advice(
        "use --json for the figures, and --quiet for no progress", for: "--print-metrics", "--reporting-interval")

    private static let perfProduce = Self.joined(
        Self.perfReports,
        [
            "--producer.config": .option("--command-config"),
            "--producer-props": .advice("repeat --command-property for each config"),
            "--warmup-records": .advice("run the command twice, and take the second result"),
        ],
        Self.advice(
            "set --record-size, or time 'apus produce' with records of your own", for: "--payload-file",
            "--payload-delimiter", "--payload-monotonic"),
        Self.advice(
            "measure transactions with kafka-producer-perf-test", for: "--transactional-id", "--transaction-duration-ms"
        ))

    private static let perfConsume = Self.joined(
        Self.perfReports,
        [
            "--consumer.config": .option("--command-config"),
            "--messages": .option("--num-records"),
            "--include": .advice("name one topic with --topic"),
            "--socket-buffer-size": .advice("leave it out; --fetch-size sets the size of fetches"),
        ],
        Self.advice(
            "leave it out; the command reads from the beginning, without a group, up to --num-records or the end",
            for: "--group", "--from-latest", "--timeout"),
        Self.advice("use --json for the figures", for: "--date-format", "--hide-header", "--show-detailed-stats"))

    private static let dumpLog = Self.joined(
        [
            "--deep-iteration": .option("--deep"),
            "--cluster-metadata-decoder": .option("--metadata"),
            "--max-bytes": .advice("select batches with --offset"),
            "--max-message-size": .advice("leave it out; batches of any size are read"),
            "--skip-record-metadata": .advice("use --records --json, and select the fields"),
            "--transaction-log-decoder": .advice("use --records, or 'apus transactions describe' on a running cluster"),
        ],
        Self.advice(
            "leave it out; indexes are always checked, and the exit status tells the result",
            for: "--index-sanity-check", "--verify-index-only"),
        Self.advice(
            "use --records, which prints keys and values as they are", for: "--key-decoder-class",
            "--value-decoder-class", "--remote-log-metadata-decoder"))

    private static let quorum = Self.joined(
        [
            "add-controller": .advice("use 'apus quorum add --config server.properties'"),
            "remove-controller": .command("remove"),
            "--controller-id": .advice("pass the id as the argument: 'apus quorum remove 3'"),
            "--controller-directory-id": .option("--directory-id"),
            "--dry-run": .advice("'apus quorum describe' shows the voters and their lag before you change them"),
        ],
        Self.advice(
            "leave it out; 'apus quorum describe' shows both the status and the replication", for: "--status",
            "--replication", "--human-readable"))

    private static let transactions = Self.joined(
        [
            "describe-producers": .command("describe"),
            "find-hanging": .advice(
                "'apus transactions describe --topic NAME --partition N' shows the open transactions of a partition"),
            "forceTerminateTransaction": .advice(
                "start a producer with that transactional id, which aborts its transaction"),
            "--duration-filter": .advice("use --longer-than with a unit, such as 60000ms"),
            "--transactional-id-pattern": .advice("filter the output of 'apus transactions list' with grep"),
            "--broker-id": .advice("leave it out; the leader of the partition is asked"),
        ],
        Self.advice(
            "use --start-offset, which identifies the producer", for: "--producer-id", "--producer-epoch",
            "--coordinator-epoch"))

    private static func joined(_ parts: Entries...) -> Entries {
        Dictionary(uniqueKeysWithValues: parts.flatMap { $0.map { ($0.key, $0.value) } })
    }

    /// Kafka's flags for the subcommands of the same names.
    private static func actions(_ names: String...) -> Entries {
        Dictionary(uniqueKeysWithValues: names.map { ("--\($0)", .command($0)) })
    }

    private static func advice(_ text: String, for names: String...) -> Entries {
        Dictionary(uniqueKeysWithValues: names.map { ($0, .advice(text)) })
    }
}
