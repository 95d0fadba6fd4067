import Core
import Metadata

/// Counts the cloud partitions that each broker owns, and chooses new owners.
///
/// The owner of a cloud partition is its only replica and its leader. Any active broker with an object store can become the
/// owner, because the store has all records.
struct CloudOwners {
    private var totals: [NodeID: Int] = [:]
    private var counts: [TopicID: [NodeID: Int]] = [:]
    private let avoided: Set<NodeID>

    /// How suitable a broker is, apart from what it owns. Lower is better.
    struct Rank: Comparable {
        /// A decommissioned, suspected or cordoned broker gets a partition only if no other broker can take it.
        let isClosed: Bool
        let zoneRank: Int

        static func < (left: Self, right: Self) -> Bool {
            left.isClosed == right.isClosed ? left.zoneRank < right.zoneRank : right.isClosed
        }
    }

    /// Visits all topics.
    init(_ image: MetadataImage) {
        self.avoided = image.brokersAvoidedAsOwners
        image.topics.forEach { id, topic in
            guard image.isCloudTopic(topic.name) else { return }
            for state in topic.partitions { self.count(1, of: id, for: state.leader) }
        }
    }

    mutating func count(_ change: Int, of topic: TopicID, for owner: NodeID) {
        guard owner != .none else { return }
        self.totals[owner, default: 0] += change
        self.counts[topic, default: [:]][owner, default: 0] += change
    }

    func rank(of broker: BrokerRegistration, _ preference: LeaderPreference) -> Rank {
        Rank(
            isClosed: broker.isCordoned || self.avoided.contains(broker.id),
            zoneRank: preference.rank(ofZone: broker.rack))
    }

    /// The brokers with the best rank among those that can own a partition, in ascending order.
    func candidates(_ eligibility: LeaderEligibility, _ preference: LeaderPreference) -> [NodeID] {
        let able = eligibility.brokers.values.filter { eligibility.acceptsAsOwner($0.id) }
        let best = able.map { self.rank(of: $0, preference) }.min()
        return able.filter { self.rank(of: $0, preference) == best }.map(\.id).sorted()
    }

    /// The broker with the fewest partitions of the topic, and then the fewest of all cloud topics.
    func lightest(of brokers: [NodeID], for topic: TopicID) -> NodeID? {
        brokers.min { self.load(of: $0, topic) < self.load(of: $1, topic) }
    }

    /// A move of one partition of the topic that makes the brokers more even; nil if there is none.
    ///
    /// - Parameter evensTotals: also moves that only even out the counts of all cloud topics, and keep the topic as even.
    func evening(among brokers: [NodeID], for topic: TopicID, evensTotals: Bool) -> (from: NodeID, to: NodeID)? {
        guard let to = self.lightest(of: brokers, for: topic),
            let from = brokers.max(by: { self.load(of: $0, topic) < self.load(of: $1, topic) })
        else { return nil }
        let (heavy, light) = (self.load(of: from, topic), self.load(of: to, topic))
        return (heavy.count - light.count, evensTotals ? heavy.total - light.total : 0) > (1, 1) ? (from, to) : nil
    }

    private func load(of broker: NodeID, _ topic: TopicID) -> (count: Int, total: Int) {
        (self.counts[topic]?[broker] ?? 0, self.totals[broker] ?? 0)
    }
}

extension MetadataImage {
    /// The brokers that own a cloud partition only if no other broker can.
    var brokersAvoidedAsOwners: Set<NodeID> { self.brokers(in: .decommissioned).union(self.suspectedBrokers) }
}

extension LeaderEligibility {
    /// Whether `broker` can become the owner of a cloud partition.
    func acceptsAsOwner(_ broker: NodeID) -> Bool {
        guard !self.excluded.contains(broker), let registration = self.brokers[broker] else { return false }
        return registration.hasObjectStore && (registration.isActive || broker == self.included)
    }
}
