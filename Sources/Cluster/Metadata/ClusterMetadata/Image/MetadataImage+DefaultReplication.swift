import Core

extension MetadataImage {
    /// The brokers that get new replicas, in any order: those that are neither cordoned nor decommissioned, also if fenced.
    package func replicaHosts(needingObjectStore: Bool) -> [BrokerRegistration] {
        let decommissioned = self.brokers(in: .decommissioned)
        return self.brokers.values.filter {
            !$0.isCordoned && !decommissioned.contains($0.id) && (!needingObjectStore || $0.hasObjectStore)
        }
    }

    /// The number of replicas of a topic that names no factor; at least 1.
    package func defaultReplicationFactor(needingObjectStore: Bool = false) -> Int {
        max(1, min(DefaultReplication.factor, self.replicaHosts(needingObjectStore: needingObjectStore).count))
    }

    /// Whether the metadata lets the balancer add replicas to a topic, up to `DefaultReplication.factor`.
    package func mayGainReplicas(topic name: String) -> Bool {
        let configs = self.configuration(of: .topic(name))
        guard InternalTopic.isInternal(name) else { return configs[DefaultReplication.growingMark] != nil }
        return configs[DefaultReplication.reassignedMark] == nil
    }
}
