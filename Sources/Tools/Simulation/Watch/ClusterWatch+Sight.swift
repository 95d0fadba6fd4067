import Core
import Metadata

extension ClusterWatch {
    /// The invariants that cannot fail now in some partition, because its records are not known.
    var blindSpots: Set<Invariant> {
        var spots: Set<Invariant> = []
        for (id, log) in self.memory.committed {
            if self.memory.claimed[id] ?? 0 > log.endOffset {
                spots.formUnion([
                    .samePrefix, .completeISR, .completeELR, .completeLeader, .servedCommitted, .acknowledgedCommitted,
                ])
            }
            if self.memory.forks[id]?.contains(where: { $0.start == nil }) == true { spots.insert(.reportedLoss) }
            let keyed = self.memory.keyed[id] ?? KeyedLog()
            if self.memory.isCompacted(id), keyed.endOffset < log.endOffset || !keyed.knowsAllKeys {
                spots.insert(.keptNewest)
            }
            if zip([0] + log.batches.map(\.endOffset), log.batches).contains(where: { $0 != $1.baseOffset }) {
                spots.formUnion([.exactSnapshot, .trueLedger])
            }
            if !self.memory.losses(of: id).isEmpty { spots.insert(.trueLedger) }
            if self.store?.isOutdated(id) == true { spots.formUnion([.durableRecords, .justifiedDeletion]) }
        }
        return spots
    }
}
