package import Core
import System
package import Wire

extension PartitionLog {
    /// The producer state of the log.
    package var producerStates: ProducerStateTable { self.producers.table }

    /// The last stable offset: the minimum of the high watermark and the start of the first transaction that has no
    /// marker or whose marker is not replicated. Requires calls of `highWatermarkAdvanced`.
    package func lastStableOffset(highWatermark: Offset) -> Offset {
        guard let unstable = self.producers.table.firstUnstableOffset else { return highWatermark }
        return min(highWatermark, max(unstable, self.logStartOffset))
    }

    /// All records below `highWatermark` are replicated, so transactions that ended there are stable.
    package func highWatermarkAdvanced(to highWatermark: Offset) {
        self.highWatermark = highWatermark
        self.producers.table.highWatermarkAdvanced(to: highWatermark)
        if self.kept == .uncommitted { self.releaseBatches() }
    }

    /// Removes producers whose last timestamp is older than `producer.id.expiration.ms`, once earlier calls show that they
    /// have appended nothing for an hour, or for that time if it is shorter.
    package func removeExpiredProducers(now: Timestamp) {
        let expirationMs = self.configuration.producerIDExpirationMilliseconds
        self.producers.removeExpired(now: now, expirationMs: expirationMs)
    }

    /// Notes that the log may have got its batches long after their producers sent them. Only a limited number of these
    /// producers outlives the expiration.
    package func noteUndatedBatches() {
        let end = self.logEndOffset
        self.producers.expiry.noteUndated(before: end)
    }

    /// The number of producers that count for the limits: those that have written or are expected to, except for the expired
    /// ones of undated batches.
    package var trackedProducerCount: Int {
        max(0, self.producers.table.producerCount - self.producers.expiry.undatedCount) + self.producers.expected.count
    }

    /// Whether the log would recognize the retry of a batch below `offset` that it got within about the last hour.
    package func expectsRetry(before offset: Offset) -> Bool {
        let start = self.producers.expiry.idleEnd
        return start < offset && self.producers.table.hasBatch(in: start..<offset)
    }

    /// Whether a batch is so old that its producer may have expired since a first attempt. The log then takes a retry for
    /// a new batch.
    package func mayHaveExpired(producerOf header: RecordBatchHeader, now: Timestamp) -> Bool {
        let ageMs: Int64 = now.rawValue &- header.maxTimestamp.rawValue
        return header.hasProducerID && ageMs >= self.configuration.producerIDExpirationMilliseconds
            && self.producers.expiry.mayHaveRemoved && self.producers.table[header.producerID] == nil
    }

    /// Whether a producer has written or is expected to.
    package func tracks(_ producer: ProducerID) -> Bool {
        self.producers.table[producer] != nil || self.producers.expected.contains(producer)
    }

    /// Notes a client's batch that is not appended yet. If its producer is unknown, later batches are refused as out of
    /// order until this one is appended or `producer.id.expiration.ms` has passed. Survives no restart.
    package func expect(_ header: RecordBatchHeader, now: Timestamp) {
        guard header.hasProducerID, header.baseSequence.rawValue >= 0, self.producers.table[header.producerID] == nil
        else { return }
        self.producers.expected.note(header, now: now)
    }

    /// Deletes the snapshots with the chosen offsets. That survives a power loss when this returns.
    func removeProducerSnapshots(where isChosen: (Offset) -> Bool) throws(LogError) {
        try LogError.storage { () throws(FileSystemError) in
            if try self.producers.removeSnapshots(folder: self.folder, self.fileSystem, where: isChosen) {
                try self.fileSystem.synchronizeDirectory(self.folder)
            }
        }
    }

    /// Resets the producer state to the log end offset after a truncation. Deletes later snapshots durably, which
    /// blocks on the disk if there are any.
    func rebuildProducers() throws(LogError) {
        let end = self.logEndOffset
        try self.removeProducerSnapshots { $0 > end }
        try self.producers.rebuild(to: end, segments: self.segments, context: self.replayContext)
        // The rebuilt state does not know yet which transactions are stable.
        self.highWatermarkAdvanced(to: min(self.highWatermark, end))
    }

    /// Writes the producer state before the `count` oldest segments are deleted, because only a snapshot has it then. That
    /// survives kill -9 when this returns.
    ///
    /// The records of a tiered log stay in the store, and would be read as committed if it forgot their open transaction.
    /// So it keeps the segments before a snapshot with one until a flush has written that.
    ///
    /// - Returns: how many segments can be deleted now. The others wait for that flush or for `addMissingSnapshots`.
    func keepProducers(ofOldest count: Int) throws(LogError) -> Int {
        guard self.configuration.storage == .tiered else {
            let start = self.segments[count].baseOffset
            if !self.producers.snapshots.contains(start) { self.addSnapshot(at: start) }
            try self.producers.writeDue(at: [start], folder: self.folder, self.fileSystem, through: self.changes)
            return count
        }
        // A crash can end the deletion after any segment.
        let starts = self.segments[1...count].map(\.baseOffset)
        let lacking = self.addMissingSnapshots(at: starts)
        let unwritten = self.producers.unwrittenTransactions
        let ready = starts.prefix { $0 != lacking && !unwritten.contains($0) }
        try self.producers.writeDue(at: Set(ready), folder: self.folder, self.fileSystem, through: self.changes)
        return ready.count
    }

    /// A segment has no snapshot if a crash came before its flush, or if many waited for one flush. Returns the first offset
    /// whose snapshot is left to a later call.
    private func addMissingSnapshots(at offsets: [Offset]) -> Offset? {
        // The log's lock is held meanwhile, and each snapshot has a table of its own.
        let entriesMax = 200_000
        let countMax = max(1, entriesMax / max(1, self.producers.table.producerCount))
        // A truncation can still remove the marker of a commit. The table knows only those after the snapshot it began with.
        let unsettled = self.producers.table.firstUnreplicatedOffset
        for (index, offset) in Set(offsets).subtracting(self.producers.snapshots).sorted().enumerated() {
            guard index < countMax, offset <= unsettled ?? offset else { return offset }
            self.addSnapshot(at: offset)
        }
        return nil
    }

    private func addSnapshot(at offset: Offset) {
        self.producers.addDue(self.rewoundProducers(to: offset))
        self.isFolderChanged = true
    }

    /// Must precede the removal of the first segment, so that no crash leaves a damaged spare of an earlier one.
    func removeSpareSnapshot() throws(LogError) {
        try self.changeFolder { folder, fileSystem in
            try fileSystem.removeIfPresent(SpareSnapshot.path(in: folder))
        }
    }

    /// Replaces a lost first snapshot of a tiered log by what the log still knows. That survives a power loss when this returns.
    func replaceLostSnapshot() throws(LogError) {
        let first = self.segments[0].baseOffset
        guard self.hasRemoteRecords, self.configuration.storage != .cloud,
            try ProducerStates.read(first, context: self.replayContext) == nil
        else { return }
        try LogError.storage { () throws(FileSystemError) in
            try self.fileSystem.replaceContents(
                of: ProducerStates.path(first, folder: self.folder),
                with: ProducerSnapshotFile.encode(self.rewoundProducers(to: first)).array)
        }
        if self.producers.snapshots.first != first { self.producers.noteSnapshot(at: first) }
    }

    /// Writes the `SpareSnapshot` if the log needs one. It survives kill -9 when this returns, and a power loss after the
    /// next flush.
    func writeSpareSnapshot() throws(LogError) {
        let first = self.segments[0].baseOffset
        guard self.hasRemoteRecords, self.configuration.storage != .cloud,
            self.producers.table.firstUnstableOffset ?? first < first
                || !self.abortedTransactions(from: first, to: first).isEmpty
        else { return }
        let (producers, context) = (self.producers, self.replayContext)
        let aborted = self.abortedTransactions(from: first, to: first)
        self.isFolderChanged = true
        try self.changeFolder { folder, fileSystem in
            // Only the snapshot has a transaction whose commit marker a truncation can still remove.
            let stored = try producers.load(first, context: context)
            let table = stored ?? producers.table.rewound(to: first, aborted: aborted)
            try fileSystem.replaceContents(
                of: SpareSnapshot.path(in: folder), with: SpareSnapshot.encode(table), durable: false)
        }
    }

    /// See `ProducerStateTable.rewound`.
    func rewoundProducers(to offset: Offset) -> ProducerStateTable {
        self.producers.table.rewound(to: offset, aborted: self.abortedTransactions(from: offset, to: offset))
    }

    var replayContext: ProducerStates.ReplayContext {
        ProducerStates.ReplayContext(
            folder: self.folder, fileSystem: self.fileSystem, logStartOffset: self.logStartOffset)
    }
}
