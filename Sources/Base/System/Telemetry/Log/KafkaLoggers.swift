/// The names of Kafka's loggers that operators and their tools set, by the subsystem that logs the same events.
package enum KafkaLoggers {
    /// Loggers whose level applies to those that begin with their name.
    static let parents = ["kafka", "org.apache.kafka"]

    static let bySubsystem: [String: [String]] = [
        "authorizer": ["kafka.authorizer.logger", "org.apache.kafka.metadata.authorizer"],
        "broker": [
            "kafka.server", "kafka.server.BrokerLifecycleManager", "kafka.server.KafkaApis", "org.apache.kafka.server",
        ],
        "controller": [
            "kafka.controller", "org.apache.kafka.controller", "org.apache.kafka.controller.QuorumController",
        ],
        "groups": [
            "kafka.coordinator", "kafka.coordinator.group", "kafka.coordinator.transaction",
            "org.apache.kafka.coordinator",
            "org.apache.kafka.coordinator.group",
        ],
        "http": ["kafka.metrics", "org.apache.kafka.common.metrics"],
        "network": [
            "kafka.network", "kafka.network.Processor", "kafka.network.RequestChannel$", "kafka.network.SocketServer",
            "kafka.request.logger", "org.apache.kafka.common.network", "org.apache.kafka.common.network.Selector",
            "org.apache.kafka.common.security",
        ],
        "node": ["kafka.Kafka$", "kafka.server.KafkaRaftServer"],
        "quorum": ["kafka.raft", "org.apache.kafka.raft", "org.apache.kafka.raft.KafkaRaftClient"],
        "replica": [
            "kafka.cluster.Partition", "kafka.server.ReplicaFetcherThread", "kafka.server.ReplicaManager",
            "state.change.logger",
        ],
        "storage": [
            "kafka.log", "kafka.log.LogCleaner", "kafka.log.LogManager", "org.apache.kafka.storage",
            "org.apache.kafka.storage.internals.log.LogCleaner",
        ],
    ]

    /// All names, including those of these subsystems.
    package static var names: Set<String> {
        Set(self.parents).union(self.bySubsystem.keys).union(self.bySubsystem.values.joined())
    }
}
