package import Core
import System
import Wire

/// Batches on their way to the files. Every byte of a segment is in its file or in `HeldBatches`.
extension PartitionLog {
    /// Batches that wait in `changes`.
    struct UnwrittenBatches {
        let segment: LogSegment
        let byteCount: Int
        /// The log end offset before their append.
        let startOffset: Offset
        let changeNumber: Int
    }

    /// The written batches that stay in memory.
    package enum KeptBatches: Sendable {
        case none
        /// The latest ones, for the readers at the end of the log. Their buffer also takes the next appends.
        case latest
        /// Also those above the high watermark, which followers have yet to fetch.
        case uncommitted
    }

    /// From now on, the log only queues the changes of its files. Blocks on the disk to read what appends need.
    package func deferChanges() throws(LogError) {
        precondition(!self.changes.isDeferred, "the changes are deferred once")
        try self.active.prepareAppends()
        self.changes = FileChanges()
    }

    /// The records below this offset survive `kill -9`, as of the last call of `noteWritten`.
    package var writtenEnd: Offset { min(self.unwritten.first?.startOffset ?? self.logEndOffset, self.logEndOffset) }

    /// The size of the batches from `writtenEnd` on.
    package var unwrittenByteCount: Int { self.queuedByteCount - self.writtenByteCount }

    /// The memory of the written batches that the log holds.
    package var keptByteCount: Int { self.active.held.capacity(below: self.active.writtenSize) }

    /// Releases the memory of the batches that have been written.
    package func noteWritten(keeping kept: KeptBatches = .none) {
        let count = self.unwritten.prefix { self.changes.hasPerformed($0.changeNumber) }.count
        for batches in self.unwritten[..<count] {
            let segment = batches.segment
            segment.unwrittenByteCount -= batches.byteCount
            self.writtenByteCount += batches.byteCount
            if segment !== self.active, segment.unwrittenByteCount == 0 { segment.held = HeldBatches() }
        }
        self.unwritten.removeFirst(count)
        self.kept = kept
        self.releaseBatches()
    }

    /// Releases the written batches that neither readers nor the journal need.
    package func releaseBatches(keepsLatest: Bool = true) {
        let active = self.active
        let readFrom: Offset? =
            switch self.kept {
            case .none: nil
            case .latest: Offset(.max)
            case .uncommitted: self.highWatermark
            }
        let journalByteCount = self.commits.debt == .none ? self.commits.byteCount : 0
        active.held.release(
            below: min(active.writtenSize, active.size - journalByteCount), readFrom: readFrom, keepsLatest: keepsLatest
        )
    }

    /// Writes the batches that the active segment has just counted as its last ones. `front` is empty, or the header of the records.
    func write(_ front: UnsafeRawBufferPointer, _ back: ByteSlice) throws(LogError) {
        let (segment, byteCount) = (self.active, front.count + back.count)
        guard byteCount > 0 else { return }
        let position = segment.size - byteCount
        guard self.changes.isDeferred else {
            return try LogError.storage { () throws(FileSystemError) in
                try self.changes.write([ByteSlice(copying: front), back], to: segment.log, at: position)
            }
        }
        segment.held.append(front, back, at: position, offset: self.logEndOffset)
        let pieces = segment.held.slices(at: position, count: byteCount)
        // A log that is not durable must not wait for the disk.
        let isCached = self.hasReaders || !self.configuration.isDurable
        try LogError.storage { () throws(FileSystemError) in
            try self.changes.write(pieces, to: segment.log, at: position, isCached: isCached)
        }
        self.noteUncommitted(byteCount: byteCount)
        self.latestAppends?.add(pieces, at: self.logEndOffset)
        segment.unwrittenByteCount += byteCount
        self.queuedByteCount += byteCount
        self.unwritten.append(
            UnwrittenBatches(
                segment: segment, byteCount: byteCount, startOffset: self.logEndOffset, changeNumber: self.changes.count
            ))
    }
}
