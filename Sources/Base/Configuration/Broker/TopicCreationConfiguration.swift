package import Core

/// The configs of topic creation, topic deletion and leader elections.
package struct TopicCreationConfiguration: Hashable, Sendable {
    package var autoCreateEnable: Bool
    package var deleteEnable: Bool
    package var partitionCount: Int32
    package var autoLeaderRebalanceEnable: Bool
    package var leaderImbalanceCheckInterval: Interval
    package var uncleanElectionInterval: Interval

    init(_ settings: ConfigSettings) {
        self.autoCreateEnable = settings.boolean("auto.create.topics.enable")
        self.deleteEnable = settings.boolean("delete.topic.enable")
        self.partitionCount = Int32(clamping: settings.integer("num.partitions"))
        self.autoLeaderRebalanceEnable = settings.boolean("auto.leader.rebalance.enable")
        self.leaderImbalanceCheckInterval = .seconds(settings.integer("leader.imbalance.check.interval.seconds"))
        self.uncleanElectionInterval = settings.interval("unclean.leader.election.interval.ms")
    }
}

extension BrokerConfiguration {
    /// `default.replication.factor`; nil if it is not set, so that it follows the number of brokers.
    package var chosenReplicationFactor: Int16? {
        let name = "default.replication.factor"
        return self.isSet(name) ? Int16(clamping: self.settings.integer(name)) : nil
    }

    /// Whether the node was started with a value for this config.
    package func isSet(_ name: String) -> Bool { self.layers.properties[name] != nil }
}
