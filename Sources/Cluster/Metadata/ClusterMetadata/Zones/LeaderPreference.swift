package import Core

/// The order in which replicas are preferred as leaders because of their zones.
///
/// A zone is the `broker.rack` of its brokers. Replicas in drained zones come last. Before them come replicas in the
/// topic's `apus.leader.zones`, in the order of the list, then all others. Replicas with the same rank keep the order
/// of the assignment.
package struct LeaderPreference: Hashable, Sendable {
    /// The preferred zones, best first.
    package var zones: [String]
    /// The drained zones.
    package var drainedZones: [String]

    package init(zones: [String] = [], drainedZones: [String] = []) {
        self.zones = zones
        self.drainedZones = drainedZones
    }

    /// Whether all replicas have the same rank.
    package var isNeutral: Bool { self.zones.isEmpty && self.drainedZones.isEmpty }

    /// The rank of a broker in this zone (nil for no zone). Lower is better.
    package func rank(ofZone zone: String?) -> Int {
        guard let zone else { return self.zones.count }
        let rank = self.zones.firstIndex(of: zone) ?? self.zones.count
        return self.drainedZones.contains(zone) ? rank + self.zones.count + 1 : rank
    }

    package func rank(of broker: NodeID, in brokers: [NodeID: BrokerRegistration]) -> Int {
        self.isNeutral ? 0 : self.rank(ofZone: brokers[broker]?.rack)
    }

    /// `replicas` in order of preference.
    package func ordered(_ replicas: [NodeID], brokers: [NodeID: BrokerRegistration]) -> [NodeID] {
        guard !self.isNeutral else { return replicas }
        return replicas.enumerated()
            .map { (rank: self.rank(of: $0.element, in: brokers), position: $0.offset, id: $0.element) }
            .sorted { ($0.rank, $0.position) < ($1.rank, $1.position) }
            .map(\.id)
    }

    /// The preferred leader, or -1 if there are no replicas.
    package func preferredLeader(of replicas: [NodeID], brokers: [NodeID: BrokerRegistration]) -> NodeID {
        guard !self.isNeutral else { return replicas.first ?? .none }
        return self.ordered(replicas, brokers: brokers).first ?? .none
    }
}
