package import Core
import System
package import Wire

/// The next part of a log for the object store. Created with the log's lock and performed without it.
///
/// The producer state at its end comes from that of the manifest and the batches on the way, so an upload can end at any
/// batch, also within a transaction.
package struct UploadTicket: Sendable {
    /// What a ticket has read.
    package struct Upload: Sendable {
        /// Ascending. None crosses the end of a local segment, so retention is as precise as it is for local logs.
        package var objects: [SegmentObject] = []
        package var endOffset: Offset
        /// The leader epochs below `endOffset`, as far as the log still knows them, and the producers there.
        package var epochs: [Manifest.EpochStart] = []
        package var producers = ByteSlice.empty
    }

    fileprivate let image: PartitionLog.Image
    fileprivate let manifest: Manifest
    fileprivate let offsets: Range<Offset>
    fileprivate let bytesMax: Int

    /// More objects at once would only wait for connections.
    private static let objectCountMax = 32

    /// Reads the batches and builds the objects. May block on the disk.
    ///
    /// The result, or the error, counts only if `PartitionLog.isCurrent` returns true for the ticket afterwards. Throws
    /// `corruptBatch` for a damaged batch, which must not become the only copy, and `batchTooLarge` if a batch or the
    /// producers have more bytes than their limit, because their object could not be read again.
    ///
    /// - Parameter objectBytesMax: the most bytes of batches in an object, unless it has only one.
    package func perform(
        now: Timestamp, objectBytesMax: Int = RemoteSegment.batchBytesMax,
        partBytesMax: Int = ObjectLimits.partBytesMax,
        producerBytesMax: Int = ObjectLimits.producerBytesMax
    ) throws(LogError) -> Upload {
        let log = try PartitionLog.settled(self.image)
        var producers = try self.producers(of: log)
        var upload = Upload(endOffset: self.offsets.upperBound)
        // The log forgets the epochs below its start, so those of the uploaded records come from their batches.
        var epochs = log.epochs
        _ = epochs.truncate(to: self.offsets.lowerBound)
        let gapsEnd = try self.gapsEnd()
        var offset = self.offsets.lowerBound
        var byteCount = 0
        while offset < self.offsets.upperBound, byteCount < self.bytesMax, upload.objects.count < Self.objectCountMax {
            guard let index = log.segmentIndex(for: offset) else { preconditionFailure("the range is in the log") }
            let object = try self.object(
                from: offset, in: log.segments[index], bytesMax: objectBytesMax, partBytesMax: partBytesMax,
                producers: &producers,
                epochs: &epochs, gapsEnd: gapsEnd)
            let end = object?.entry.endOffset ?? min(log.endOffset(ofSegment: index), self.offsets.upperBound)
            if offset < gapsEnd {
                var verification = OffsetVerification(
                    of: log.segments[index], endOffset: log.endOffset(ofSegment: index))
                try verification.check(offset..<end)
            }
            guard let object else {
                try self.checkGap(from: offset, to: end, gapsEnd: gapsEnd)
                offset = log.endOffset(ofSegment: index)
                continue
            }
            upload.objects.append(object)
            (offset, upload.endOffset) = (object.entry.endOffset, object.entry.endOffset)
            byteCount += object.entry.batchBytes
        }
        let expirationMs = log.configuration.producerIDExpirationMilliseconds
        producers.removeExpired(now: now, expirationMs: expirationMs) { id, _ in log.producers.table[id] != nil }
        upload.producers = Manifest.encode(producers)
        guard upload.producers.count <= producerBytesMax else {
            throw LogError(
                .batchTooLarge,
                "the state of its producers has more than the \(producerBytesMax) bytes that fit into a manifest; lower "
                    + "producer.id.expiration.ms")
        }
        upload.epochs = epochs.entries.map { Manifest.EpochStart(epoch: $0.epoch, startOffset: $0.startOffset) }
        return upload
    }

    /// The state before the first batch that is not uploaded yet.
    private func producers(of log: PartitionLog) throws(LogError) -> ProducerStateTable {
        let start = self.offsets.lowerBound
        guard start > self.manifest.endOffset else {
            do throws(DamagedObject) {
                return try self.manifest.producerStates()
            } catch {
                throw LogError(.corruptFile, error.description)
            }
        }
        let latest = try log.producers.loadLatest(upTo: start, context: log.replayContext)
        var table = latest ?? ProducerStateTable(endOffset: log.segments[0].baseOffset)
        try table.replay(log.segments, to: start)
        return table
    }

    /// The offset up to which compaction has left gaps, in this log or in that of an earlier leader.
    private func gapsEnd() throws(LogError) -> Offset {
        let compacted = try LogError.storage { () throws(FileSystemError) in
            try CompactionGaps.compacted.read(folder: self.image.folder, self.image.cache.fileSystem)
        }
        return max(compacted.end, self.image.gaps.copiedEnd)
    }

    /// Only compaction leaves gaps. Any other is damage that no checksum shows, and an upload would make it permanent.
    private func checkGap(from start: Offset, to end: Offset, gapsEnd: Offset) throws(LogError) {
        guard start < end, end > gapsEnd else { return }
        throw LogError(
            .corruptBatch,
            "\(self.image.folder) lacks the offsets \(start) to \(end - 1), which compaction has not removed; elect "
                + "another replica, or delete the records before \(end)")
    }

    /// The object with the next batches of a segment; nil if it has no more in the range.
    private func object(
        from offset: Offset, in segment: LogSegment, bytesMax: Int, partBytesMax: Int,
        producers: inout ProducerStateTable,
        epochs: inout LeaderEpochCache, gapsEnd: Offset
    ) throws(LogError) -> SegmentObject? {
        guard let first = try segment.batch(atOrAfter: offset), first.baseOffset < self.offsets.upperBound else {
            return nil
        }
        // A search trusts headers, so a damaged one can make the first batch seem to be beyond the range.
        let bound = try segment.batch(atOrAfter: self.offsets.upperBound)?.position ?? segment.size
        let available = max(first.size, bound - first.position)
        guard first.size <= partBytesMax else {
            throw LogError(
                .batchTooLarge,
                "the batch at offset \(offset) has more than the \(partBytesMax) bytes that fit into an object; delete "
                    + "the records of its segment, or switch tiering off")
        }
        let count = max(first.size, min(available, bytesMax))
        let file = try segment.openFile()
        let bytes = try LogError.storage { () throws(FileSystemError) in
            try file.readSlice(at: Int64(first.position), count: count)
        }
        guard bytes.count == count, count <= available else {
            throw LogError(.corruptBatch, "\(file.path) ends within a batch")
        }
        var batches = CheckedBatches(bytes, following: available - count)
        var builder = SegmentObjectBuilder(baseOffset: offset)
        while let piece = try batches.next() {
            _ = epochs.noteBatch(of: piece.batch.leaderEpoch, after: builder.entry.endOffset)
            // A compressed message of an old format does not tell its first offset.
            if piece.batch.header != nil {
                try self.checkGap(from: builder.entry.endOffset, to: piece.batch.baseOffset, gapsEnd: gapsEnd)
            }
            try builder.add(piece.batch)
            guard let header = piece.batch.header, header.baseOffset >= producers.endOffset else { continue }
            do throws(RecordError) {
                let records = piece.slice[RecordBatchHeader.size..<piece.slice.count]
                _ = producers.update(header, end: try TransactionEnd(header: header, records: records))
            } catch {
                throw LogError(.corruptBatch, "the marker at \(header.baseOffset) is invalid: \(error)")
            }
        }
        let end = builder.entry.endOffset
        guard end > offset, end <= self.offsets.upperBound else {
            throw LogError(.corruptBatch, "\(file.path) has a batch with wrong offsets after \(offset)")
        }
        var aborted: [AbortedTransaction] = []
        _ = segment.abortedTransactions.collect(from: offset, to: end, into: &aborted)
        return builder.finish(
            batches: bytes[0..<batches.position], aborted: aborted.filter { $0.lastOffset < end },
            time: segment.modified)
    }
}

extension PartitionLog {
    /// Prepares the upload of the batches in `offsets`, or of about `bytesMax` bytes of them. Uses no file.
    ///
    /// - Parameter offsets: they begin with a batch: at the end of `manifest`, at one of its last segments to replace those,
    ///   or later if the log no longer has the records at its end.
    /// - Returns: nil if the log does not have the offsets now.
    package func prepareUpload(of offsets: Range<Offset>, after manifest: Manifest, bytesMax: Int) -> UploadTicket? {
        guard !self.isFailed, !self.isBeingTruncated, offsets.lowerBound >= self.segments[0].baseOffset,
            offsets.upperBound <= self.logEndOffset
        else { return nil }
        return UploadTicket(image: self.image, manifest: manifest, offsets: offsets, bytesMax: bytesMax)
    }

    /// Whether the records that a ticket reads were neither truncated nor deleted since it was created.
    package func isCurrent(_ ticket: UploadTicket) -> Bool {
        !self.isBeingTruncated && self.truncations == ticket.image.changes.truncations
            && self.segments[0].baseOffset <= ticket.offsets.lowerBound
    }
}
