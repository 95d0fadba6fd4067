package import Core
import Glibc
import System

/// The files to flush so that a log is durable up to an offset. Created with the log's lock, performed by an I/O thread
/// without it, and completed with it.
package struct PartitionFlush: Sendable {
    /// The log is durable up to this offset after `completeFlush`.
    package let endOffset: Offset
    let truncations: Int
    let files: [FileSlot]
    /// Small files that were replaced without synchronizing them.
    let paths: [String]
    /// Snapshots of producers' states that are still to be written.
    let snapshots: [(path: String, snapshot: DueSnapshot)]
    /// The list of transaction indexes, if it has changed.
    let transactionIndexes: (path: String, list: [ListedTransactionIndex])?
    let folder: String?
    /// The parent of a new partition directory.
    let parent: String?
    let fileSystem: FileSystemPort
    let changes: FileChanges

    /// Settles the log's changes, writes the snapshots that are due, and synchronizes the files, then their directory.
    ///
    /// Throws `storage` if a part failed. The state of unflushed records is unknown then, and retrying does not help:
    /// call `PartitionLog.fail`.
    package func perform() throws(LogError) {
        try self.changes.settleLog()
        for file in self.files {
            try Self.unlessRemoved { () throws(FileSystemError) in try file.fileAsWritten().synchronize() }
        }
        for path in self.paths {
            try Self.unlessRemoved { () throws(FileSystemError) in
                try self.fileSystem.open(path, .readWrite).synchronize()
            }
        }
        for (path, snapshot) in self.snapshots {
            try Self.unlessRemoved { () throws(FileSystemError) in try snapshot.write(to: path, self.fileSystem) }
        }
        if let (path, list) = self.transactionIndexes {
            try Self.unlessRemoved { () throws(FileSystemError) in
                try ListedTransactionIndex.write(list, to: path, self.fileSystem)
            }
        }
        for folder in [self.folder, self.parent].compactMap(\.self) {
            try Self.unlessRemoved { () throws(FileSystemError) in try self.fileSystem.synchronizeDirectory(folder) }
        }
    }

    /// Segments, snapshots or the whole partition may be deleted in the meantime. Deleted files need not be flushed.
    private static func unlessRemoved(_ body: () throws(FileSystemError) -> Void) throws(LogError) {
        do {
            try body()
        } catch {
            guard error.errno == ENOENT else { throw LogError(error) }
        }
    }
}

extension PartitionLog {
    /// Whether `flush.messages` requires a flush now. The commits of a durable log already do more.
    package var isFlushDue: Bool {
        !self.configuration.isDurable && self.unflushedRecords >= self.configuration.flushMessages
    }

    /// Prepares a flush up to the log end offset. Returns nil if everything is durable.
    ///
    /// The recovery point changes only with `completeFlush`. Several flushes may be in progress.
    package func prepareFlush() throws(LogError) -> PartitionFlush? {
        guard
            self.recoveryPoint < self.logEndOffset || self.isFolderChanged || self.areEpochsChanged || self.isFolderNew
        else {
            return nil
        }
        return try self.changing { () throws(LogError) in
            try self.forgetLoweredRecoveryPoint()
            // A segment that ends at the recovery point may have been closed since, which changes its indexes.
            let first = self.segmentIndex(for: self.recoveryPoint - 1) ?? 0
            var files: [FileSlot] = []
            for segment in self.segments[first...] {
                try LogError.storage { () throws(FileSystemError) in
                    try segment.offsetIndex.write(through: self.changes)
                    try segment.timeIndex.write(through: self.changes)
                }
                files += [segment.log, segment.offsetIndex.slot, segment.timeIndex.slot]
                if !segment.abortedTransactions.entries.isEmpty { files.append(segment.abortedTransactions.slot) }
            }
            var paths = self.producers.takeUnsynchronized(folder: self.folder)
            if self.areEpochsChanged { paths.append("\(self.folder)/\(LeaderEpochCheckpoint.name)") }
            if self.areCopiedGapsChanged { paths.append("\(self.folder)/\(CompactionGaps.copied.rawValue)") }
            if self.isFolderChanged, self.hasRemoteRecords { paths.append(SpareSnapshot.path(in: self.folder)) }
            if self.isFolderNew { paths.append("\(self.folder)/\(PartitionMetadata.name)") }
            // Index files may be new, so the directory is synchronized with the first flush of a segment.
            let ticket = PartitionFlush(
                endOffset: self.logEndOffset, truncations: self.truncations, files: files, paths: paths,
                snapshots: self.producers.takeDue(folder: self.folder),
                transactionIndexes: self.takeTransactionIndexes(),
                folder: self.isFolderChanged ? self.folder : nil,
                parent: self.isFolderNew ? FileSystemPort.parent(of: self.folder) : nil, fileSystem: self.fileSystem,
                changes: self.changes)
            self.isFolderChanged = false
            self.isFolderNew = false
            self.areEpochsChanged = false
            self.areCopiedGapsChanged = false
            self.unflushedRecords = 0
            return ticket
        }
    }

    /// For a log that skips or sets aside records before its first flush. The directory and the contents of its
    /// `partition.metadata` survive a power loss when this returns; the caller synchronizes the names in the directory.
    func synchronizeIdentity() throws(LogError) {
        // Also without `isFolderNew`: a truncation's copy never has it, and the flush that has reset it may still be running.
        let flush = PartitionFlush(
            endOffset: self.logEndOffset, truncations: self.truncations, files: [],
            paths: ["\(self.folder)/\(PartitionMetadata.name)"], snapshots: [], transactionIndexes: nil, folder: nil,
            parent: FileSystemPort.parent(of: self.folder), fileSystem: self.fileSystem, changes: self.changes)
        try self.changing { () throws(LogError) in try flush.perform() }
    }

    /// Only closed segments and those of a closed log need to be listed, and closing either changes the directory.
    private func takeTransactionIndexes() -> (path: String, list: [ListedTransactionIndex])? {
        guard self.isFolderChanged, self.hasUnlistedTransactionIndexes else { return nil }
        let list = self.transactionIndexes
        self.listedTransactionIndexes = list
        return ("\(self.folder)/\(ListedTransactionIndex.fileName)", list)
    }

    /// Records a completed flush: its records survive a power loss. A flush from before a truncation is ignored.
    package func completeFlush(_ ticket: PartitionFlush) {
        guard ticket.truncations == self.truncations else { return }
        self.recoveryPoint = max(self.recoveryPoint, min(ticket.endOffset, self.logEndOffset))
    }

    /// Records a failed flush. The log rejects all further changes.
    package func fail() {
        self.isFailed = true
    }

    /// Flushes the log, which blocks on the disk. All records survive a power loss when this returns.
    package func flush() throws(LogError) {
        guard let ticket = try self.prepareFlush() else { return }
        do {
            try ticket.perform()
        } catch {
            self.isFailed = true
            throw error
        }
        self.completeFlush(ticket)
    }

    /// Flushes and closes the log for a clean shutdown: truncates the indexes to their entries and writes a producer
    /// snapshot at the log end offset. The log must be opened again before it is used.
    ///
    /// Blocks on the disk. Everything survives a power loss when this returns. After the clean shutdown file is
    /// written, opening the log does not read batches.
    package func close() throws(LogError) {
        let (flush, files) = try self.prepareClose()
        defer { files.close() }
        try flush.perform()
        self.completeFlush(flush)
    }

    /// The part of `close` that needs the log's lock. The log rejects all further changes.
    package func prepareClose() throws(LogError) -> (flush: PartitionFlush, files: ReleasedFiles) {
        try self.changing { () throws(LogError) in
            try LogError.storage { () throws(FileSystemError) in try self.active.close(through: self.changes) }
            self.producers.snapshotDue(at: self.logEndOffset)
            self.isFolderChanged = true
        }
        guard let flush = try self.prepareFlush() else { preconditionFailure("a changed directory needs a flush") }
        return (flush, self.releaseFiles())
    }
}
