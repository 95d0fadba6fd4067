package import Core
import Log
import Replication
import Synchronization
import Wire

/// The check that a read of a replica's files needs.
struct RecordCheck: Sendable {
    let partition: Partition
    let read: ReadCheck
    /// Whether the records are fresh in the log's `CachedTail`.
    let isFresh: Bool

    /// Smaller regions are copied anyway, and checking the copy costs next to nothing.
    func isNeeded(for region: FileRegion) -> Bool { !self.isFresh || region.count < FileRegion.sendfileBytesMin }
}

extension Partition.State {
    var localOffsets: Range<Offset> { min(self.log.localStartOffset, self.log.logEndOffset)..<self.log.logEndOffset }

    /// - Parameter time: nil if fresh records are checked too.
    func prepareCheck(of partition: Partition, from offset: Offset, time: Timestamp?) -> RecordCheck {
        let isFresh = time.map { self.cache.isFresh(from: offset, now: $0) } ?? false
        return RecordCheck(partition: partition, read: self.log.prepareCheck(from: offset), isFresh: isFresh)
    }
}

extension Partition {
    /// Has the batches at these offsets, or else the whole log, checked and repaired soon. Any thread may call it without the
    /// partition's lock.
    package func suspectDamage(in offsets: Range<Offset>? = nil) {
        self.change { state, effects in
            effects.suspectedOffsets = offsets ?? state.localOffsets
        }
    }

    /// Checks the next batches from `offset` on. Blocks on the disk.
    func scrub(from offset: Offset, bytesMax: Int) throws(LogError) -> ScrubTicket.Outcome {
        guard let ticket = self.withState({ $0.isRetired ? nil : $0.log.prepareScrub(from: offset) }) else {
            return .intact(upTo: Offset(.max), byteCount: 0)
        }
        return try ticket.perform(bytesMax: bytesMax)
    }

    /// Overwrites damaged batches with those of another replica. Blocks on the disk. They survive a power loss when this
    /// returns. After `storage`, the log rejects all further changes.
    ///
    /// - Returns: false if the log has changed since the damage was found.
    func repair(_ damage: LogDamage, with replacement: ByteSlice) throws(LogError) -> Bool {
        // The system reports a failed write only once, so no flush may overlap.
        try self.flushing.withLock { _ throws(LogError) in
            try self.withTruncationLock { _ throws(LogError) in
                guard self.withState({ !$0.isRetired && $0.log.isCurrent(damage) }) else { return false }
                do throws(LogError) {
                    try damage.overwrite(with: replacement)
                } catch {
                    if error.code == .storage { self.withState { $0.log.fail() } }
                    throw error
                }
                return true
            }
        }
    }
}
