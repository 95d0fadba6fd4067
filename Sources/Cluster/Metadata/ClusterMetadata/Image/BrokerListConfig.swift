package import Core

/// A dynamic config of all brokers whose value is a comma-separated list of broker ids.
package enum BrokerListConfig: String, Sendable, CaseIterable {
    /// Brokers that get no new replicas and lose those that they have.
    case decommissioned = "apus.brokers.decommissioned"
    /// Brokers that joined or left since the balancer last evened out the cluster.
    case pending = "apus.balancer.pending.brokers"
    /// Brokers that were silent or grey lately. They are the last choice as leaders.
    case suspected = "apus.brokers.suspected"
    /// Grey brokers, which lead and stay in an ISR only where no other broker can stand in.
    case demoted = "apus.brokers.demoted"

    /// Parses a value. Entries that are not broker ids are ignored.
    package static func brokers(in text: String?) -> Set<NodeID> {
        Set((text ?? "").split(separator: ",").compactMap { Int32($0.trimmed) }.map { NodeID($0) })
    }

    /// The value for these brokers.
    package static func text(of brokers: some Sequence<NodeID>) -> String {
        brokers.sorted().map(\.description).joined(separator: ",")
    }
}

extension MetadataImage {
    /// The brokers in a list. They need not be registered.
    package func brokers(in list: BrokerListConfig) -> Set<NodeID> {
        BrokerListConfig.brokers(in: self.configurations[.defaultBroker]?[list.rawValue])
    }

    /// The suspected brokers, including the demoted ones.
    package var suspectedBrokers: Set<NodeID> { self.brokers(in: .suspected).union(self.brokers(in: .demoted)) }

    /// The suspected brokers that are fenced. Their sessions need not have expired.
    package var fencedSuspects: Set<NodeID> { self.suspectedBrokers.filter { self.brokers[$0]?.isFenced == true } }
}
