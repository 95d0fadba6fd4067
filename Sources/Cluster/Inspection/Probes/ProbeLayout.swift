package import Core
package import Metadata

extension MetadataImage {
    /// Whether a broker probes: it is the active one with the lowest id in its zone.
    package func isProber(_ broker: NodeID) -> Bool {
        guard let own = self.brokers[broker], own.isActive else { return false }
        return !self.brokers.values.contains { $0.isActive && $0.rack == own.rack && $0.id < broker }
    }

    /// For each broker that coordinates groups, the first partition of `__consumer_offsets` that it leads. Ascending.
    package var probedOffsetsPartitions: [Int] {
        var leaders: Set<NodeID> = []
        let partitions = self.topic(named: InternalTopic.offsets)?.partitions ?? []
        return partitions.indices.filter { partitions[$0].hasLeader && leaders.insert(partitions[$0].leader).inserted }
    }

    /// The replicas of the partitions that `__apus_probe` lacks to have one for each broker that takes replicas. Each is
    /// led by a broker that is the preferred leader of none yet. Empty if there are too few brokers.
    ///
    /// A minority of the replicas may be on fenced brokers if that adds a zone, because the zones of a new cluster do not
    /// become active at the same moment. The topic never has more partitions than the cluster has had brokers at one time.
    package func missingProbePartitions(replicationFactor: Int) -> [[NodeID]] {
        let leaving = self.brokers(in: .decommissioned)
        let usable = self.brokers.values.filter { $0.isActive && !$0.isCordoned && !leaving.contains($0.id) }
            .sorted { $0.id < $1.id }
        let present = self.topic(named: InternalTopic.probe)?.partitions ?? []
        guard usable.count >= replicationFactor, usable.count > present.count else { return [] }
        let leading = Set(present.map(\.preferredLeader))
        let leaders = usable.indices.filter { !leading.contains(usable[$0].id) }.prefix(usable.count - present.count)
        let fenced = self.brokers.values.filter { $0.isFenced && !$0.isCordoned && !leaving.contains($0.id) }
            .sorted { $0.id < $1.id }
        return leaders.map { first in
            var rest = Array(usable[(first + 1)...] + usable[..<first]) + fenced
            var chosen = [usable[first]]
            while chosen.count < replicationFactor {
                if chosen.count(where: \.isFenced) >= (replicationFactor - 1) / 2 { rest.removeAll(where: \.isFenced) }
                let counts = rest.map { next in chosen.count { $0.rack == next.rack } }
                chosen.append(rest.remove(at: counts.indices.min { counts[$0] < counts[$1] } ?? 0))
            }
            return chosen.map(\.id)
        }
    }
}
