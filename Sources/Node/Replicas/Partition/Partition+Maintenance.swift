package import Core
package import Log
import Replication
import Synchronization
package import Wire

/// The offsets of a log in the checkpoint files.
struct PartitionCheckpoint: Equatable, Sendable {
    var recoveryPoint: Offset
    var highWatermark: Offset
    var logStartOffset: Offset
    var compactedEnd: Offset

    static let zero = PartitionCheckpoint(recoveryPoint: 0, highWatermark: 0, logStartOffset: 0, compactedEnd: 0)
}

extension Partition {
    /// The validation rules for produced batches.
    package var validator: BatchValidator { self.withState { $0.policy.validation } }

    /// Whether the topic stores all batches with zstd, which older clients do not support.
    package var storesZstd: Bool {
        guard case .fixed(let setting) = self.validator.rules.compression else { return false }
        return setting.codec == .zstd
    }

    /// The offsets may be ahead of the files, so `settle` must follow before they are written.
    var checkpoint: PartitionCheckpoint {
        self.withState { state in
            PartitionCheckpoint(
                recoveryPoint: state.log.recoveryPoint, highWatermark: state.replica.highWatermark,
                logStartOffset: state.log.logStartOffset, compactedEnd: state.log.compactedEnd)
        }
    }

    /// Flushes all appended records. The lock is not held while the disk is written.
    ///
    /// When this returns, the records that were in the log at the time of the call survive a power loss. If it throws,
    /// the log rejects all further changes.
    package func flush() throws(LogError) {
        // One after the other: only the first flush of new files also writes their names to the disk.
        try self.flushing.withLock { _ throws(LogError) in try self.flushNow() }
    }

    private func flushNow() throws(LogError) {
        let ticket = try self.changeBetweenTruncations { (state, _) throws(LogError) in try state.log.prepareFlush() }
        guard let ticket else { return }
        do {
            try ticket.perform()
        } catch {
            self.withState { $0.log.fail() }
            throw error
        }
        self.changeBetweenTruncations { state, _ in state.log.completeFlush(ticket) }
    }

    /// Deletes segments according to the retention settings and the log start offset, and rolls the active segment if
    /// it is too old. Blocks on the disk. The changes survive `kill -9` when this returns.
    ///
    /// - Returns: the number of deleted segments, and the work to be done without the lock.
    /// - Throws: `unavailable` if the log is closed or has failed earlier.
    package func retain(now: Instant, time: Timestamp, mayRoll: Bool = true) throws(LogError) -> RetentionResult {
        var retained = try self.changeBetweenTruncations { (state, effects) throws(LogError) -> RetentionResult in
            // `settle` would throw the error of a failed change again at every call.
            guard !state.log.isFailed else { throw LogError(.unavailable, "the log is closed or has failed") }
            var result = RetentionResult()
            if mayRoll {
                result.needsFlush = try state.log.rollIfAged(now: time)
                if try state.log.rollIfPastLocalRetention(now: time) { result.needsFlush = true }
            }
            try state.dropSegments(time: time, result: &result)
            state.replica.logStartAdvanced(to: state.log.logStartOffset, effects: &effects)
            return result
        }
        try self.settle()
        // Taken last, because nothing would close the files after an error.
        let atOnce = self.writer?.isDiskFull == true
        retained.removable = self.changeBetweenTruncations { state, _ in
            state.log.takeRemovableFiles(now: now, atOnce: atOnce)
        }
        return retained
    }

    /// Flushes and closes the log for a clean shutdown or a deletion. Blocks on the disk.
    func close() throws(LogError) {
        try self.flushing.withLock { _ throws(LogError) in try self.closeNow() }
    }

    private func closeNow() throws(LogError) {
        let (flush, files) = try self.changeBetweenTruncations { (state, _) throws(LogError) in
            try state.log.prepareClose()
        }
        defer { files.close() }
        try flush.perform()
        self.changeBetweenTruncations { state, _ in state.log.completeFlush(flush) }
    }

    /// Intact batches from the one that contains `offset`, up to the log end offset; nil at the end. The last one may be
    /// incomplete. Blocks on the disk. Throws `corruptBatch` for damage, which is then repaired if possible.
    package func storedBatches(from offset: Offset, bytesMax: Int) throws(LogError) -> ByteSlice? {
        let (plan, check) = try self.withState { (state) throws(LogError) in
            let plan = try state.log.planRead(
                from: offset, maxBytes: bytesMax, minOneBatch: true, endOffset: state.log.logEndOffset)
            return (plan, state.log.prepareCheck(from: offset))
        }
        do throws(LogError) {
            let read = try plan.perform()
            guard let region = read.region, !region.owner.isInMemory else { return try read.region?.contents() }
            return try check.intactPart(of: try region.copied(), at: read.position).contents()
        } catch {
            if error.code == .corruptBatch { self.suspectDamage(in: check.offsets) }
            throw error
        }
    }

    /// The header of the first batch that ends at or after `offset`; nil if this broker cannot read one. Blocks on the disk.
    package func storedHeader(at offset: Offset) -> RecordBatchHeader? {
        do throws(LogError) {
            let plan = try self.withState { (state) throws(LogError) in
                try state.log.planRead(
                    from: offset, maxBytes: RecordBatchHeader.size, minOneBatch: false,
                    endOffset: state.log.logEndOffset)
            }
            guard let bytes = try plan.perform().region?.contents(), bytes.count == RecordBatchHeader.size else {
                return nil
            }
            return withExtendedLifetime(bytes) { RecordBatchHeader(reading: bytes.pointer) }
        } catch {
            // The batch is deleted or only in the store. The next write finds a failed disk.
            return nil
        }
    }

    /// Whether this replica leads, and another one that is in sync could do so in its place.
    package var hasSuccessor: Bool { self.withState { ($0.replica.leaderRole?.isr.count ?? 0) > 1 } }

    package var logStartOffset: Offset { self.withState { $0.log.logStartOffset } }

    var size: Int64 { self.withState { $0.log.size } }

    /// Closes the files of the log, which is no longer a replica, and renames its directory. Blocks on the disk.
    ///
    /// - Parameter keepsSetAside: whether it becomes a stray directory if it has records that were set aside.
    func retire(
        in directory: LogDirectory, as kind: PartitionFolder.State = .deleted, id: KafkaUUID,
        keepsSetAside: Bool = false
    ) throws(LogError) -> PartitionFolder {
        let files = self.changeBetweenTruncations { (state, _) -> ReleasedFiles in
            state.isRetired = true
            return state.log.releaseFiles()
        }
        // Queued changes name the old path, so they must end before the rename.
        files.discard()
        let current = PartitionFolder(self.topicPartition)
        let isKept = keepsSetAside ? try directory.hasSetAsideRecords(current) : false
        let folder = try directory.rename(current, to: isKept ? .stray : kind, id: id, durable: false)
        let path = directory.path(of: folder)
        self.withState { $0.log.noteRenamed(to: path) }
        return folder
    }

    /// Like `retire` for a stopped replica of a cloud partition that was served. Its directory becomes a stray one, whose
    /// mark has the high watermark. That survives kill -9 when this returns.
    ///
    /// - Returns: nil without any change if the log is not such a cache.
    func closeCache(in directory: LogDirectory, id: KafkaUUID) throws(LogError) -> (PartitionFolder, StoreMark)? {
        let mark = self.withState { state -> StoreMark? in
            guard state.policy.log.storage == .cloud, var mark = state.log.storeMark else { return nil }
            mark.close(at: state.replica.highWatermark, isFinal: true)
            return mark
        }
        guard let mark else { return nil }
        let folder = try self.retire(in: directory, as: .stray, id: id)
        try directory.setStoreMark(mark, of: folder)
        return (folder, mark)
    }

    /// Whether the files of the log are being deleted, so that errors of late flushes mean nothing.
    package var isRetired: Bool { self.withState { $0.isRetired } }
}

/// The result of applying retention to a log.
package struct RetentionResult: Sendable {
    package var deletedSegments = 0
    package var needsFlush = false
    package var removable: RemovableFiles?
}
