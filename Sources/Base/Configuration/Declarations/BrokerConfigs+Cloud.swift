extension BrokerConfigs {
    /// The object store of tiered and cloud topics.
    static let cloud: [ConfigKey] = [
        ConfigKey(
            "apus.cloud.store", .string, nil, .medium,
            "The store of tiered and cloud topics, the same on all nodes: a shared directory or s3://bucket/prefix."),
        ConfigKey(
            "apus.cloud.s3.endpoint", .string, nil, .medium,
            "The URL of the S3 server, such as http://minio:9000; by default that of the region at AWS."),
        ConfigKey(
            "apus.cloud.s3.region", .string, nil, .medium,
            "The region of the bucket; by default that of the environment or the AWS profile, or else us-east-1."),
        ConfigKey(
            "apus.cloud.s3.addressing", .string, "auto", valid: .oneOf(["auto", "path", "host"]), .low,
            "Whether the bucket is in the path or the host name; auto is host at AWS and Alibaba, and path elsewhere."),
        ConfigKey(
            "apus.cloud.s3.access.key.id", .string, nil, .medium,
            "The S3 access key. Without it, the node looks for AWS credentials in the environment, a web "
                + "identity, a profile, the container and the instance."),
        ConfigKey("apus.cloud.s3.secret.access.key", .password, nil, .medium, "The secret of the access key."),
        ConfigKey(
            "apus.cloud.s3.ca.location", .string, nil, .low,
            "A PEM file with the only authorities that are trusted for the S3 server; by default those of the system."),
        ConfigKey(
            "apus.cloud.cache.bytes", .long, "134217728", valid: .between(65_536, 1 << 40), .medium,
            "The memory for reading from the store, including downloads, indexes and unsent responses. The default "
                + "is less on a node with little memory."),
        ConfigKey(
            "apus.cloud.read.ahead.bytes", .long, "33554432", valid: .between(0, 1 << 40), .low,
            "How far the store is read ahead of a consumer, at most half of the cache; 0 never reads ahead."),
        ConfigKey(
            "apus.cloud.linger.ms", .int, nil, valid: .between(0, 60_000), .medium,
            "How long a broker collects records of cloud topics before it writes them to the store. The "
                + "default is 250 for S3 and 2 for a directory."),
        ConfigKey(
            "apus.cloud.stream.bytes", .long, "1073741824", valid: .between(1024, 1 << 40), .low,
            "The maximum size of a broker's write-ahead log in the store. A smaller log makes a failover "
                + "faster, but needs more requests to the store."),
        ConfigKey(
            "apus.cloud.pending.bytes", .long, "268435456", valid: .between(1024, 1 << 40), .low,
            "The most bytes of cloud topics that wait for the store; further appends get NOT_ENOUGH_REPLICAS."),
        ConfigKey(
            "apus.cloud.backup.interval.ms", .long, "60000", valid: .atLeast(0), .low,
            "How often the metadata and the offsets of groups are stored for apus cloud restore; 0 never stores them."),
    ]
}
