package import Core

/// The configs for zones.
package enum ZoneConfigKey {
    /// Of all brokers: a comma-separated list of drained zones.
    package static let drained = "apus.zones.drained"
    /// Of a topic: a comma-separated list of preferred zones, best first.
    package static let leaders = "apus.leader.zones"
    /// The maximum length of these lists, which are parsed for every partition of an election.
    package static let bytesMax = 256
}

extension MetadataImage {
    /// The zones of registered brokers, ascending.
    package var zones: [String] {
        Set(self.brokers.values.compactMap(\.rack)).sorted()
    }

    /// The drained zones, in the order of the config.
    package var drainedZones: [String] {
        Self.zoneList(self.configurations[.defaultBroker]?[ZoneConfigKey.drained])
    }

    /// The leader preference of a topic.
    package func leaderPreference(ofTopic name: String) -> LeaderPreference {
        LeaderPreference(
            zones: Self.zoneList(self.configurations[.topic(name)]?[ZoneConfigKey.leaders]),
            drainedZones: self.drainedZones)
    }

    /// The preferred leader of a partition, or -1 if there are no replicas.
    package func preferredLeader(of partition: PartitionState, topic name: String) -> NodeID {
        self.leaderPreference(ofTopic: name).preferredLeader(of: partition.replicas, brokers: self.brokers)
    }

    /// Parses a comma-separated list of zones.
    package static func zoneList(_ text: String?) -> [String] {
        guard let text, !text.isEmpty else { return [] }
        return text.split(separator: ",").map(\.trimmed).filter { !$0.isEmpty }
    }
}
