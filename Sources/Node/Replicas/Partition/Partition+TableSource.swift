package import Core
package import Log
import Metadata
import Replication
import Wire

extension Partition {
    /// What the writer of the topic's table compares its position with.
    package struct TableSource: Sendable {
        package let leaderEpoch: LeaderEpoch
        /// From the log start offset to the log end offset.
        package let offsets: Range<Offset>
        /// The records below are committed, and their transactions have ended.
        package let stableOffset: Offset
        package let highWatermark: Offset
        package let epochs: LeaderEpochCache
        package let isMirror: Bool
        /// Compaction on this replica or in the store may have removed records below.
        package let compactedEnd: Offset
        /// How long compaction waits for the table.
        package let hold: Interval
    }

    /// Nil unless this replica leads. Reads no files.
    package var tableSource: TableSource? {
        self.withState { (state) -> TableSource? in
            guard state.replica.isLeader else { return nil }
            let start = state.log.logStartOffset
            let hold: Interval = state.policy.tableHoldMax ?? Interval.zero
            return TableSource(
                leaderEpoch: state.replica.leaderEpoch, offsets: start..<max(start, state.log.logEndOffset),
                stableOffset: state.replica.visibleEnd(.lastStable, lastStableOffset: state.lastStableOffset),
                highWatermark: state.replica.highWatermark, epochs: state.log.epochs,
                isMirror: state.policy.writers == .mirror || state.policy.writers == .mirrorUntilPromoted,
                compactedEnd: max(state.log.compactedGapsEnd, state.agreement.manifest?.compactedEnd ?? 0),
                hold: hold)
        }
    }

    /// The first offset of the aborted transactions that begin before `offset` and do not end before it. Reads no files.
    package func startOfAbortedTransactions(spanning offset: Offset) -> Offset? {
        self.withState { (state) -> Offset? in
            state.log.abortedTransactions(from: offset, to: offset).map { $0.firstOffset }.min()
        }
    }
}
