import Core
import Metadata
import Replicas

/// Checks that the loss reports name each committed offset that an unclean election has given up, also after returning
/// replicas have completed them.
final class LossCheck: Check {
    private let faults: FaultModel
    /// The reports and the losses at the last check.
    private var reports = LossReportStore()
    private var losses: [TopicIDPartition: [Range<Offset>]] = [:]

    init(_ faults: FaultModel) { self.faults = faults }

    func check(_ observation: ClusterObservation, in memory: ClusterMemory) throws(Violation) {
        switch observation {
        case .replica(_, _, let now) where memory.forks[now.id] != nil:
            let losses = memory.losses(of: now.id)
            if self.losses.updateValue(losses, forKey: now.id) != losses { try self.check(now.id, memory) }
        case .quorum where self.reports != memory.metadata.lossReports:
            self.reports = memory.metadata.lossReports
            for id in memory.forks.keys.sorted() { try self.check(id, memory) }
        default: break
        }
    }

    private func check(_ id: TopicIDPartition, _ memory: ClusterMemory) throws(Violation) {
        guard let committed = memory.committed[id] else { return }
        let all = memory.metadata.lossReports.reports(of: id)
        for fork in memory.forks[id] ?? [] where !fork.isCut {
            let reports = all.filter { $0.leaderEpoch >= fork.epoch }
            // The store or a later election can bring records back, and deleted ones are not missed.
            let missing = (fork.lost.lowerBound.rawValue..<fork.end.rawValue).map { Offset($0) }.filter {
                committed.batch(at: $0).map(fork.givesUp) != true && $0 >= memory.claimedStarts[id] ?? 0
            }
            let loss = "the election of \(memory.name(id)) in epoch \(fork.epoch) has lost \(fork.lost)"
            if let offset = missing.first(where: { offset in !reports.contains { $0.names(offset) } }) {
                throw Violation(.reportedLoss, "\(loss), but no report names offset \(offset): \(reports)")
            }
            guard !missing.isEmpty, !fork.isAllowed, !reports.contains(where: { $0.trigger == .request }) else {
                continue
            }
            let replicas = reports.first { $0.leaderEpoch == fork.epoch }?.replicas ?? []
            if replicas.contains(where: \.hasLostLog),
                let absent = replicas.first(where: { $0.answer == nil && !$0.hasLostLog })
            {
                throw Violation(.completeLeader, "\(loss), because it has not waited for the log of \(absent.id)")
            }
            guard self.faults.everDamaged.isDisjoint(with: reports.flatMap { $0.replicas.map(\.id) }) else { continue }
            throw Violation(.completeLeader, "\(loss), although it was not allowed and no disk has lost records")
        }
    }
}

extension LossReport {
    fileprivate func names(_ offset: Offset) -> Bool {
        self.certain?.contains(offset) == true
            || self.possible.map { offset >= $0.firstOffset ?? 0 && offset < $0.endOffset ?? offset + 1 } == true
    }
}
