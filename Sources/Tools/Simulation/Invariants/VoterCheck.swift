import ControllerNode
import Core
import Raft

/// Checks a quorum whose voters change: every node uses the latest set of its log, sets change one voter at a time, and
/// only a majority of the current voters commits.
package final class VoterCheck: Check {
    private struct Record {
        var offset: Offset
        var epoch: LeaderEpoch
        var voters: VoterSet
    }

    /// All Voters records that any log has had, in ascending order of offset.
    private var records: [Record] = []
    /// The highest offset that each directory has flushed.
    private var flushed: [ReplicaKey: Offset] = [:]

    package init() {}

    package func check(_ observation: ClusterObservation, in memory: ClusterMemory) throws(Violation) {
        guard case .quorum(_, let was, let now) = observation else { return }
        self.flushed[now.replica] = max(self.flushed[now.replica] ?? 0, now.flushedOffset)
        try self.checkVoters(now, memory)
        if now.role == .leader, let was, was.role == .leader, was.election.epoch == now.election.epoch {
            try self.checkChange(was, now)
        }
        if let was, was.role == .leader, was.election.epoch == now.election.epoch { try self.checkCommit(was, now) }
        let stands = now.role == .leader || now.role == .candidate || now.role == .prospective
        if stands, now.areVotersCommitted, !now.voters.contains(now.replica) {
            throw Violation(.voterSet, "node \(now.id) is \(now.role.rawValue), but knows that it is not a voter")
        }
    }

    private func checkVoters(_ now: QuorumFigures, _ memory: ClusterMemory) throws(Violation) {
        for entry in now.voterSets where entry.offset >= now.snapshot?.offset ?? 0 {
            guard let epoch = now.epoch(at: entry.offset) else {
                throw Violation(.voterSet, "node \(now.id) has voters from offset \(entry.offset), outside its log")
            }
            guard !self.records.contains(where: { $0.offset == entry.offset && $0.epoch == epoch }) else { continue }
            let index = self.records.firstIndex { $0.offset > entry.offset } ?? self.records.count
            self.records.insert(Record(offset: entry.offset, epoch: epoch, voters: entry.voters), at: index)
        }
        let committed = memory.metadataLog
        let latest = self.records.last { record in
            guard record.offset < now.logStartOffset else { return now.epoch(at: record.offset) == record.epoch }
            let index = committed.index(after: record.offset)
            return index < committed.batches.count && committed.batches[index].epoch == record.epoch
        }
        if let latest, latest.voters != now.voters {
            throw Violation(
                .voterSet,
                "node \(now.id) uses the voters \(now.voters.voters), but its log has \(latest.voters.voters) at offset "
                    + "\(latest.offset)")
        }
    }

    private func checkChange(_ was: QuorumFigures, _ now: QuorumFigures) throws(Violation) {
        guard let before = was.voterSets.last, let after = now.voterSets.last, after.offset >= was.logEndOffset else {
            return
        }
        let highWatermark = now.highWatermark ?? 0
        guard before.offset < highWatermark, now.epochs.last.map({ $0.startOffset < highWatermark }) == true,
            Set(before.voters.voters).symmetricDifference(after.voters.voters).count <= 1
        else {
            throw Violation(
                .oneVoterChange,
                "node \(now.id) changed the voters \(before.voters.voters) of offset \(before.offset) to "
                    + "\(after.voters.voters) with high watermark \(highWatermark)")
        }
    }

    private func checkCommit(_ was: QuorumFigures, _ now: QuorumFigures) throws(Violation) {
        guard let end = now.highWatermark, end > was.highWatermark ?? 0 else { return }
        func hasMajority(_ voters: VoterSet) -> Bool {
            let holders = voters.voters.count { voter in
                self.flushed.contains { voter.matches($0.key) && $0.value >= end }
            }
            return holders > voters.voters.count / 2
        }
        // The leader may have committed and then changed the voters in one event.
        guard hasMajority(now.voters) || hasMajority(was.voters) else {
            throw Violation(
                .majorityCommits, "node \(now.id) committed up to \(end) without a majority of \(now.voters.voters)")
        }
    }
}

extension QuorumFigures {
    /// Whether the replica has voters in its log, and knows that the latest ones are committed.
    var areVotersCommitted: Bool { self.voterSets.last.map { $0.offset < self.highWatermark ?? 0 } ?? false }

    /// The epoch of a record; nil if it is not in the log.
    fileprivate func epoch(at offset: Offset) -> LeaderEpoch? {
        offset < self.logEndOffset ? self.epochs.last { $0.startOffset <= offset }?.epoch : nil
    }
}
