import Core
import Metadata

/// Checks unclean recoveries: each is committed with its report, and elects the best replica unless an operator or the
/// return of the last leader has decided.
package final class RecoveryCheck: Check {
    private struct Election {
        var partition: TopicIDPartition
        var leaderEpoch: LeaderEpoch
        /// The replicas that could have been elected.
        var live: [NodeID]
    }

    private var states: [TopicIDPartition: PartitionState] = [:]
    /// A report follows its election in the same batch, so these are checked after the batch.
    private var elections: [Election] = []

    package init() {}

    package func check(_ observation: ClusterObservation, in memory: ClusterMemory) throws(Violation) {
        switch observation {
        case .partition(let id, let state):
            guard let before = self.states.updateValue(state, forKey: id), !before.hasLeader, state.hasLeader,
                state.replicas.count > 1, state.replicas == before.replicas,
                !(before.isr + before.eligibleLeaders).contains(state.leader)
            else { return }
            let live = state.replicas.filter { replica in
                memory.metadata.brokers[replica].map { $0.isActive && $0.isDirectoryOnline(of: state) == true } ?? false
            }
            self.elections.append(Election(partition: id, leaderEpoch: state.leaderEpoch, live: live))
        case .quorum:
            for election in self.elections { try self.check(election, memory) }
            self.elections = []
        case .replica, .started, .ended, .emptied, .deleted, .removed, .committed, .served, .located, .acknowledged:
            break
        }
    }

    private func check(_ election: Election, _ memory: ClusterMemory) throws(Violation) {
        let name = "the unclean election of \(memory.name(election.partition)) in epoch \(election.leaderEpoch)"
        guard
            let report = memory.metadata.lossReports.report(of: election.partition, leaderEpoch: election.leaderEpoch)
        else {
            if memory.metadata.lossReports.isFull { return }
            throw Violation(.reportedRecovery, "\(name) has no report")
        }
        if report.verdict == .noneFound, report.replicas.contains(where: { $0.answer == nil && !$0.hasReturned }) {
            throw Violation(.reportedRecovery, "\(name) reports no loss, although a replica did not answer")
        }
        guard report.trigger == .config else { return }
        let hasSilent = report.replicas.contains { $0.answer == nil && election.live.contains($0.id) }
        func rank(_ id: NodeID) -> (LeaderEpoch, Offset) {
            guard let replica = report.replicas.first(where: { $0.id == id }), let answer = replica.answer else {
                return (-1, -1)
            }
            if hasSilent, replica.hasLostLog, answer.endOffset == 0 { return (-1, -2) }
            return (answer.lastEpoch, answer.endOffset)
        }
        // A log that has skipped all records has no epoch, and may lead if the best one ends before it.
        let (epoch, end) = rank(report.leader)
        let isFirst = memory.forks[election.partition]?.first?.epoch == election.leaderEpoch
        if epoch < 0, isFirst, let best = election.live.map(rank).max(by: { $0 < $1 }), best.1 < end { return }
        if let better = election.live.first(where: { rank($0) > rank(report.leader) }) {
            throw Violation(.reportedRecovery, "\(name) chose \(report.leader), although \(better) has a better log")
        }
    }
}
