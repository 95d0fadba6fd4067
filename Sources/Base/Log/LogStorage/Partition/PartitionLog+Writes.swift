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

    /// Whether the active segment has batches in memory.
    package var holdsBatches: Bool { !self.active.held.isEmpty }

    /// Releases the memory of the batches that have been written.
    ///
    /// - Parameter keepsLatest: whether a leader's latest small batches stay for the readers at the end of the log.
    package func noteWritten(keepsLatest: Bool = false) {
        let count = self.unwritten.prefix { self.changes.hasPerformed($0.changeNumber) }.count
        for batches in self.unwritten[..<count] {
            let segment = batches.segment
            segment.unwrittenByteCount -= batches.byteCount
            self.writtenByteCount += batches.byteCount
            if segment !== self.active, segment.unwrittenByteCount == 0 { segment.held = HeldBatches() }
        }
        self.unwritten.removeFirst(count)
        self.active.held.release(below: self.active.writtenSize, keepsLatest: keepsLatest)
    }

    /// Writes the batches that the active segment has just counted as its last ones.
    ///
    /// - Parameters:
    ///   - isKept: see `noteWritten`.
    ///   - isCached: false if the only piece should bypass the page cache.
    func write(_ pieces: [ByteSlice], isKept: Bool, isCached: Bool = true) throws(LogError) {
        let (segment, byteCount) = (self.active, pieces.reduce(0) { $0 + $1.count })
        guard byteCount > 0 else { return }
        var position = segment.size - byteCount
        try LogError.storage { () throws(FileSystemError) in
            guard isCached else { return try self.changes.writeUncached(pieces[0], to: segment.log, at: position) }
            try self.changes.write(pieces, to: segment.log, at: position)
        }
        guard self.changes.isDeferred else { return }
        self.noteUncommitted(pieces, byteCount: byteCount)
        self.latestAppends?.add(pieces, at: self.logEndOffset)
        for piece in pieces {
            segment.held.append(piece, at: position, isKept: isKept)
            position += piece.count
        }
        segment.unwrittenByteCount += byteCount
        self.queuedByteCount += byteCount
        self.unwritten.append(
            UnwrittenBatches(
                segment: segment, byteCount: byteCount, startOffset: self.logEndOffset, changeNumber: self.changes.count
            ))
    }
}
