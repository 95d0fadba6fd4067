import Core
import Log
import Raft

/// Creates `RaftNode` from the state on disk.
extension QuorumDriver {
    static func recovered(
        _ configuration: RaftConfiguration, _ log: MetadataLog, wallClock: Timestamp, seed: UInt64
    ) throws(QuorumError) -> RaftNode {
        let stored: (election: ElectionState, history: EpochHistory, wasStatic: Bool)
        do throws(LogError) {
            stored = try self.recover(log, wallClock: wallClock)
        } catch {
            throw .storage(error)
        }
        var voterHistory: VoterHistory
        do throws(QuorumError) {
            voterHistory = try StoredMetadata.voterHistory(in: log)
        } catch {
            // The log was verified when it was opened, so the error may have occurred while reading.
            voterHistory = try StoredMetadata.voterHistory(in: log)
        }
        // A directory that was formatted with voters may have been in a static quorum ever since.
        if stored.wasStatic, voterHistory.entries.isEmpty { voterHistory = VoterHistory() }
        var election = stored.election
        // A static voter cannot tell a first start from a replaced disk. If there are only two voters, the other one has
        // all committed records, so this one may vote.
        let isEmpty = election == ElectionState.initial && stored.history.endOffset == 0
        if isEmpty, voterHistory.initial == nil, configuration.voters.voters.count > 2 {
            election.isCatchingUp = !configuration.isBrokerOnly && configuration.voters.contains(configuration.local)
        }
        return RaftNode(
            configuration: configuration, election: election, log: stored.history,
            snapshotID: log.latestSnapshot.map { OffsetAndEpoch($0) }, voterHistory: voterHistory, seed: seed)
    }

    private static func recover(
        _ log: MetadataLog, wallClock: Timestamp
    ) throws(LogError) -> (election: ElectionState, history: EpochHistory, wasStatic: Bool) {
        try self.discardContradicted(log, wallClock)
        // If the process was killed, the page cache may contain records that were never flushed.
        try log.log.flush()
        try log.noteFlushed()
        var history = EpochHistory(start: log.startSnapshot.map { OffsetAndEpoch($0) } ?? .zero)
        let entries = log.log.epochs.entries.map { EpochHistory.Entry(epoch: $0.epoch, startOffset: $0.startOffset) }
        if log.log.logEndOffset > history.endOffset {
            history = EpochHistory(start: history.start, entries: entries, endOffset: log.log.logEndOffset)
        }
        var election = try log.quorumState().map(ElectionState.init) ?? .initial
        if election.epoch < history.lastEpoch {
            // The quorum state file was lost. The log contains the lowest possible epoch.
            election = ElectionState(epoch: history.lastEpoch)
        }
        return (election, history, try log.quorumState()?.voters != nil)
    }

    /// If the process exited before a downloaded snapshot replaced the log, this is completed now. The end of the log
    /// may diverge from the records in the snapshot.
    private static func discardContradicted(_ log: MetadataLog, _ wallClock: Timestamp) throws(LogError) {
        guard let id = log.latestSnapshot, id.offset > log.log.logStartOffset else { return }
        let last = log.log.epochs.entries.last { $0.startOffset < id.offset }
        guard last?.epoch != id.epoch else { return }
        try log.forgetFlushed()
        try log.log.restart(after: id, now: wallClock)
    }
}

extension ElectionState {
    init(_ state: QuorumState) {
        self.init(
            epoch: state.leaderEpoch, leaderID: state.leaderID < 0 ? nil : state.leaderID,
            voted: state.votedID < 0
                ? nil : ReplicaKey(id: state.votedID, directoryID: state.votedDirectoryID ?? .zero),
            isCatchingUp: state.isCatchingUp)
    }
}
