package import Core
package import Metadata

/// What the checks need of the past of the metadata. Every broker keeps it, so a new inspector knows it too.
package struct MetadataEvents: Sendable {
    /// Since when brokers are fenced, as far as this process has seen it.
    package private(set) var fencedSince: [NodeID: Timestamp] = [:]
    /// When each broker was last unfenced.
    private var joins: [NodeID: Timestamp] = [:]
    /// When each running broker was removed from ISRs, the oldest first.
    private var shrinks: [NodeID: [Timestamp]] = [:]

    /// Removals within this time are one event: a follower that stalls once leaves all its ISRs.
    private let spacing: Int64
    static let window: Int64 = 600_000

    package init(pace: Pace) { self.spacing = pace.minutes(1).milliseconds / 4 }

    /// Takes a change of the metadata. Its cost grows with the change.
    package mutating func take(_ publication: MetadataPublication, after before: MetadataImage, at now: Timestamp) {
        let image = publication.image
        for id in publication.delta.changedBrokers {
            let isFenced = image.brokers[id]?.isFenced == true
            self.fencedSince[id] = isFenced ? self.fencedSince[id] ?? now : nil
            if image.isActive(id), !before.isActive(id) { self.joins[id] = now }
            if image.brokers[id] == nil { (self.shrinks[id], self.joins[id]) = (nil, nil) }
        }
        for id in publication.delta.changedPartitions {
            guard let old = before.partition(id), let new = image.partition(id), new.leader == old.leader else {
                continue
            }
            for follower in old.isr where !new.isr.contains(follower) && new.replicas.contains(follower) {
                // A broker that stops or restarts is not a slow follower.
                guard image.isActive(follower), image.brokers[follower]?.epoch == before.brokers[follower]?.epoch,
                    self.shrinks[follower]?.last.map({ now - $0 >= self.spacing }) ?? true
                else { continue }
                self.shrinks[follower] =
                    (self.shrinks[follower] ?? []).filter { now - $0 < Self.window }.suffix(99) + [now]
            }
        }
    }

    /// Whether a broker, a leader or an ISR has changed. New topics, which any account may create, do not count.
    package static func affectsHealth(_ publication: MetadataPublication, after before: MetadataImage) -> Bool {
        !publication.delta.changedBrokers.isEmpty
            || publication.delta.changedPartitions.contains { id in
                guard let old = before.partition(id), let new = publication.image.partition(id) else { return false }
                return old.leader != new.leader || old.isr != new.isr
            }
    }

    var lastJoin: Timestamp? { self.joins.values.max() }

    /// The times within the last ten minutes at which a broker was removed from ISRs while it ran.
    package func shrinks(of broker: NodeID, at now: Timestamp) -> [Timestamp] {
        (self.shrinks[broker] ?? []).filter { now - $0 < Self.window }
    }
}
