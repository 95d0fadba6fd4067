import Core
import Metadata

/// When brokers have joined, restarted and failed, as this broker has seen it. Every broker keeps it, so that the one
/// that takes over the balancing need not start to wait again.
struct Membership: Sendable {
    /// The last time that a broker which stays in the cluster joined, left, started or stopped.
    private(set) var changedAt = Instant(nanoseconds: 0)
    private(set) var decommissioned: Set<NodeID> = []
    private var members: [NodeID: Member]?
    /// Since when brokers are down. Time during an outage does not count.
    private var downSince: [NodeID: Instant] = [:]
    private var isOutage = false

    private struct Member: Equatable {
        let epoch: BrokerEpoch
        let isActive: Bool
        let isCordoned: Bool
    }

    /// Follows a change of the brokers or of the decommissioned ones.
    ///
    /// - Returns: the brokers that have joined, were recommissioned or uncordoned; nil if no member has changed.
    mutating func follow(_ image: MetadataImage, now: Instant) -> Set<NodeID>? {
        self.decommissioned = image.brokers(in: .decommissioned)
        let staying = image.brokers.filter { !self.decommissioned.contains($0.key) }
        let members = staying.mapValues { Member(epoch: $0.epoch, isActive: $0.isActive, isCordoned: $0.isCordoned) }
        guard members != self.members else { return nil }
        let before = self.members ?? members
        let isOutage = Outage(among: staying.values.map(ClusterLoad.Broker.init)) != nil
        // The brokers of a zone return one after the other. The first must not make the others dead.
        if isOutage || self.isOutage { self.downSince = [:] }
        var downSince: [NodeID: Instant] = [:]
        for (id, member) in members where !member.isActive {
            downSince[id] = before[id]?.epoch == member.epoch ? self.downSince[id] ?? now : now
        }
        self.downSince = downSince
        self.members = members
        self.isOutage = isOutage
        self.changedAt = now
        return Set(members.filter { !$0.value.isCordoned && before[$0.key]?.isCordoned ?? true }.keys)
    }

    /// Marks the brokers that have been down for `patience`. Returns when the next one will be.
    mutating func markDead(in load: inout ClusterLoad, after patience: Interval, now: Instant) -> Instant {
        guard !self.isOutage else { return .distantFuture }
        var next = Instant.distantFuture
        for (index, broker) in load.brokers.enumerated() {
            if !broker.isRegistered, self.downSince[broker.id] == nil { self.downSince[broker.id] = now }
            guard let since = self.downSince[broker.id] else { continue }
            if since + patience <= now { load.brokers[index].isDead = true } else { next = min(next, since + patience) }
        }
        return next
    }
}
