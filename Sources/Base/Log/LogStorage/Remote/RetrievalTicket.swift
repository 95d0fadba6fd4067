import Core
import System
package import Wire

/// Turns an object of the store into the segment before the first one of a log whose topic has become local. Created with
/// the log's lock, performed without it, and completed with it.
package struct RetrievalTicket: Sendable {
    /// A segment that is complete and durable, but whose file names still have a suffix that hides them from the log.
    package struct Retrieved: Sendable {
        fileprivate let segment: ClosedSegment
        /// What compaction has left in it.
        fileprivate var gaps = CompactionGaps.Extent(end: -1, spareHeadersEnd: 0)
    }

    /// The key of the object.
    package let key: String
    /// The size of the batches that only the store has, those of this object included.
    package let remainingBytes: Int64
    fileprivate let entry: RemoteSegment
    /// The base offset of the log's first segment. The object may go beyond it.
    fileprivate let endOffset: Offset
    fileprivate let folder: String
    fileprivate let configuration: LogConfiguration
    fileprivate let cache: OpenFileCache
    fileprivate let truncations: Int
    /// The producer state at `endOffset`.
    fileprivate let producers: ProducerStateTable

    fileprivate var snapshotPath: String { ProducerStates.path(self.entry.baseOffset, folder: self.folder) }
    /// An opening of the log removes files with this suffix.
    fileprivate var temporarySnapshotPath: String { self.snapshotPath + ".tmp" }

    /// Whether the disk has room for the remaining records, and then still for appends. Blocks on the disk.
    package var hasRoom: Bool {
        do {
            let volume = try self.cache.fileSystem.volume(of: self.folder)
            return volume.usable - DiskReserve(volumeBytes: volume.total).floor(for: .records) > self.remainingBytes
        } catch {
            // The directory may have moved. Otherwise `perform` finds the cause.
            return true
        }
    }

    /// Writes the segment, and blocks on the disk. Throws `corruptBatch` if the object is damaged. No error harms the log.
    package func perform(_ object: ByteSlice) throws(LogError) -> Retrieved {
        let (batches, aborted) = try self.contents(of: object)
        var writer = try CompactedSegmentWriter(
            baseOffset: self.entry.baseOffset, modified: self.entry.newestTime, growthMax: 0, folder: self.folder,
            configuration: self.configuration, cache: self.cache, sparesCache: true)
        do throws(LogError) {
            let gaps = try self.copy(batches, to: &writer)
            let ended = aborted.filter { $0.lastOffset < self.endOffset }
            for transaction in ended { try writer.add(transaction) }
            try self.writeSnapshot(self.producers.rewound(to: self.entry.baseOffset, aborted: ended))
            return Retrieved(segment: try writer.finish(endOffset: self.endOffset), gaps: gaps)
        } catch {
            try writer.removeFiles()
            try self.removeSnapshot()
            throw error
        }
    }

    /// Without it, a recovery or a copy of the segment would not know the transactions that begin in the store.
    private func writeSnapshot(_ producers: ProducerStateTable) throws(LogError) {
        try LogError.storage { () throws(FileSystemError) in
            let file = try self.cache.fileSystem.open(self.temporarySnapshotPath, .createOrTruncate)
            try file.write(ProducerSnapshotFile.encode(producers).array, at: 0)
            try file.synchronize()
        }
    }

    private func removeSnapshot() throws(LogError) {
        try LogError.storage { () throws(FileSystemError) in
            try self.cache.fileSystem.removeIfPresent(self.temporarySnapshotPath)
        }
    }

    /// Deletes the files of a segment that the log has not taken. After an error, the next opening of the log does.
    package func discard(_ retrieved: Retrieved) throws(LogError) {
        try LogError.storage { () throws(FileSystemError) in
            for slot in retrieved.segment.files {
                slot.close()
                try self.cache.fileSystem.removeIfPresent(slot.path)
            }
        }
        try self.removeSnapshot()
    }

    private func contents(of object: ByteSlice) throws(LogError) -> (ByteSlice, [AbortedTransaction]) {
        do throws(DamagedObject) {
            let batches = try self.entry.batches(in: object, key: self.key)
            let indexes = try SegmentIndexes(object[self.entry.indexRange], of: self.entry, key: self.key)
            return (batches, indexes.abortedTransactions)
        } catch {
            throw LogError(.corruptBatch, error.description)
        }
    }

    private func copy(
        _ bytes: ByteSlice, to writer: inout CompactedSegmentWriter
    ) throws(LogError) -> CompactionGaps.Extent {
        defer { withExtendedLifetime(bytes) {} }
        var gaps = CompactionGaps.Extent(end: -1, spareHeadersEnd: 0)
        var batches = CheckedBatches(bytes)
        var next = self.entry.baseOffset
        while let piece = try batches.next(), piece.batch.lastOffset < self.endOffset {
            if piece.batch.baseOffset > next { gaps.end = self.endOffset }
            if piece.batch.header?.recordCount == 0 { gaps.spareHeadersEnd = self.endOffset }
            try writer.keep(piece.batch, piece.bytes)
            next = piece.batch.lastOffset + 1
        }
        if next < self.endOffset { gaps.end = self.endOffset }
        _ = try writer.write()
        return gaps
    }
}

extension PartitionLog {
    /// Prepares the retrieval of the newest records that only the store has; nil if `manifest` has none of them. Uses no file.
    package func prepareRetrieval(from manifest: Manifest) -> RetrievalTicket? {
        let end = self.segments[0].baseOffset
        precondition(manifest.endOffset >= end, "the store must have all records before the first segment")
        let entries = manifest.segments[manifest.segmentIndex(endingAfter: self.logStartOffset)...]
            .prefix { $0.baseOffset < end }
        guard self.hasRemoteRecords, let entry = entries.last else { return nil }
        return RetrievalTicket(
            key: entry.key(of: manifest.partition), remainingBytes: entries.reduce(0) { $0 + Int64($1.batchBytes) },
            entry: entry, endOffset: end, folder: self.folder, configuration: self.configuration, cache: self.cache,
            truncations: self.truncations, producers: self.rewoundProducers(to: end))
    }

    /// Whether the log still lacks the records of a ticket, and is in the same directory.
    package func isCurrent(_ ticket: RetrievalTicket) -> Bool {
        !self.isFailed && !self.isBeingTruncated && self.configuration.storage == .local && self.hasRemoteRecords
            && self.truncations == ticket.truncations && self.folder == ticket.folder
            && self.segments[0].baseOffset == ticket.endOffset
    }

    /// Makes a retrieved segment the first one. Returns false and does nothing if the ticket is not current.
    ///
    /// The segment survives `kill -9` when this returns, and a power loss after the next flush. Until then, a crash leaves
    /// the log with all of it or without it.
    package func prepend(_ retrieved: RetrievalTicket.Retrieved, of ticket: RetrievalTicket) throws(LogError) -> Bool {
        guard self.isCurrent(ticket) else { return false }
        precondition(retrieved.segment.baseOffset < self.segments[0].baseOffset, "segments must ascend")
        try self.noteCopiedGaps(retrieved.gaps)
        try self.noteCompactedGaps(upTo: retrieved.gaps.end)
        try self.forgetRemovedRanges()
        try self.changing { () throws(LogError) in
            try self.changeFolder { _, fileSystem in
                try fileSystem.rename(ticket.temporarySnapshotPath, to: ticket.snapshotPath)
            }
            self.producers.noteSnapshot(at: retrieved.segment.baseOffset)
            try self.rename(
                retrieved.segment.files, from: SegmentFileName.cleanedSuffix, to: SegmentFileName.swapSuffix)
            try self.rename(retrieved.segment.files, from: SegmentFileName.swapSuffix, to: "")
            self.segments.insert(LogSegment(retrieved.segment), at: 0)
            self.isFolderChanged = true
            // A copy in another log directory must be compared again.
            self.truncations += 1
            self.closedSegmentChanges += 1
            // The store may have values that this log had removed from its own segments.
            self.compactedEnd = 0
            try self.removeSpareSnapshot()
            try self.writeSpareSnapshot()
        }
        return true
    }
}
