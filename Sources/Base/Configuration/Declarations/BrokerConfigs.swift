/// The broker configs by section.
///
/// Source: Kafka 4.3, `AbstractKafkaConfig.CONFIG_DEF` and `DynamicBrokerConfig`.
enum BrokerConfigs {
    static var all: [ConfigKey] { Self.sections.flatMap(\.keys) }

    /// The sections with their titles.
    static var sections: [(title: String, keys: [ConfigKey])] {
        [
            ("Node", Self.node), ("Listeners", Self.listeners), ("Sockets and requests", Self.sockets),
            ("Metadata quorum", Self.quorum), ("Metadata log", Self.metadataLog),
            ("Logs", Self.log + TopicConfigs.brokerKeys(in: .log)),
            ("Compaction", Self.logCleaner + TopicConfigs.brokerKeys(in: .logCleaner)),
            ("Topics and leaders", Self.topics + TopicConfigs.brokerKeys(in: .topics)),
            ("Replication", Self.replication),
            ("Quotas", Self.quotas), ("Consumer groups", Self.groups), ("Share groups", Self.shareGroups),
            ("Transactions", Self.transactions), ("Tiered storage", Self.tieredStorage), ("Security", Self.security),
            ("SASL", Self.sasl), ("Metrics", Self.metrics), ("Apus", Self.apus), ("Failover", Self.failover),
            ("Balancer", Self.balancer), ("Management API and console", Self.management),
            ("Throughput", Self.throughput), ("Object store", Self.cloud),
            ("Inspection and alerts", Self.inspection), ("Connectors", Self.connect),
        ]
    }
}
