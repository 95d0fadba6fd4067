package import Core
import System
import Wire

/// The metadata log `__cluster_metadata-0` with its snapshots and the quorum state.
///
/// Not thread-safe: one thread uses it at a time. Records are appended and read with `log`. They count as appended only after
/// a flush.
package final class MetadataLog {
    package let log: PartitionLog
    package let folder: String
    /// The completed snapshots, ascending.
    package private(set) var snapshots: [SnapshotID]
    private let directory: LogDirectory
    private var mayVote = false
    /// Whether `FlushedOffset` is that of a removed log. It stays until this empty log joins a quorum, because an operator
    /// may answer a refused start with an older copy.
    private var hasFormerProof = false
    /// The file of `FlushedOffset`. It stays open, so that a lack of descriptors cannot fail a flush.
    private var flushedFile: OpenFile?
    /// The paths of the snapshots that were deleted since `takeDeletedSnapshots`.
    private var deletedSnapshots: [String] = []

    /// The name of the directory in a log directory.
    package static let folderName = "__cluster_metadata-0"

    private init(log: PartitionLog, folder: String, snapshots: [SnapshotID], directory: LogDirectory) {
        self.log = log
        self.folder = folder
        self.snapshots = snapshots
        self.directory = directory
    }

    /// Opens the log and creates its directory if necessary. As in Kafka, the whole log is recovered, because it has no
    /// checkpoint.
    ///
    /// The log starts at the offset of a snapshot or at 0. If a crash interrupted the replacement of the log by a
    /// snapshot, it is completed now. Blocks on the disk. Throws `corruptFile` if records are missing that no snapshot
    /// contains, or if the latest snapshot is damaged.
    ///
    /// - Parameter mayVote: whether the quorum may count on this log. If so, and flushed records are damaged or missing,
    ///   throws `corruptFile` before any file changes.
    package static func open(
        in directory: LogDirectory, configuration: LogConfiguration, now: Timestamp, seed: UInt64,
        mayVote: Bool = false,
        report: @escaping @Sendable (RecoveryNotice) -> Void = { _ in }
    ) throws(LogError) -> sending MetadataLog {
        let folder = "\(directory.path)/\(Self.folderName)"
        let fileSystem = directory.fileSystem
        let exists = try LogError.storage { () throws(FileSystemError) in try fileSystem.attributes(folder) != nil }
        let proof = FlushedOffset.path(beside: folder)
        let isLink = try LogError.storage { () throws(FileSystemError) in try fileSystem.isLink(proof) }
        if isLink { throw LogError(.corruptFile, "\(proof) is a link, and the node would write through it; remove it") }
        if !exists {
            guard let name = PartitionFolder(name: Self.folderName) else {
                preconditionFailure("the name of the metadata log is valid")
            }
            try directory.createFolder(name, topicID: TopicID(.clusterMetadata))
        }
        // Its start is not in a checkpoint, but is set below from the snapshots.
        var origin = PartitionLog.Origin(
            folder: folder, configuration: configuration, seed: seed,
            report: { if $0.kind != .showsDeletedRecords { report($0) } })
        origin.mayHaveGaps = false
        var hasFormerProof = false
        if mayVote { hasFormerProof = try Self.checkFlushedRecords(origin, in: directory, now: now) }
        let (snapshots, deleted) = try Self.snapshots(in: folder, fileSystem)
        if let newest = snapshots.last { try Self.checkSnapshot("\(folder)/\(newest.fileName)", fileSystem) }
        let log = try PartitionLog.open(origin, cache: directory.cache, now: now)
        if let newest = snapshots.last, newest.offset > log.logEndOffset {
            try log.restart(after: newest, now: now)
        } else if log.logStartOffset > 0 {
            guard let first = snapshots.first(where: { $0.offset >= log.logStartOffset }) else {
                throw LogError(.corruptFile, "\(folder) begins at \(log.logStartOffset) without a snapshot")
            }
            _ = try log.advanceLogStart(to: first.offset)
        }
        let opened = MetadataLog(log: log, folder: folder, snapshots: snapshots, directory: directory)
        opened.deletedSnapshots = deleted
        opened.mayVote = mayVote
        opened.hasFormerProof = hasFormerProof
        if !mayVote || (hasFormerProof && opened.log.logEndOffset > 0) { try opened.forgetFlushed() }
        return opened
    }

    /// A voter that forgets records which it has acknowledged can elect a leader that lacks committed metadata.
    ///
    /// - Returns: whether a new log has replaced the log that was flushed.
    private static func checkFlushedRecords(
        _ origin: PartitionLog.Origin, in directory: LogDirectory, now: Timestamp
    ) throws(LogError) -> Bool {
        let flushed = try LogError.storage { () throws(FileSystemError) in
            try FlushedOffset.read(folder: origin.folder, directory.fileSystem)
        }
        let files = try LogFiles(folder: origin.folder, fileSystem: directory.fileSystem)
        guard let flushed, flushed.offset > (files.snapshots.last?.offset ?? 0) else { return false }
        var opener = LogOpener(origin: origin, cache: directory.cache, now: now)
        let (end, damage) = try opener.soundEnd(ofSegments: files.segments)
        guard end < flushed.offset else { return false }
        let isEmpty = end == (files.segments.first ?? 0) && damage == nil
        if isEmpty, try QuorumState.read(folder: origin.folder, directory) == nil { return true }
        let cause = damage ?? "the records are missing"
        throw LogError(
            .corruptFile,
            "the metadata log \(origin.folder) is damaged, or an older copy: "
                + "\(FlushedOffset.path(beside: origin.folder)) shows offset \(flushed.offset), but the log cannot be "
                + "read from offset \(end) on (\(cause)). If the other voters have a leader, replace the metadata "
                + "directory like a lost disk; otherwise leave the files in place, and use 'apus quorum recover'")
    }

    /// The completed snapshots. Deletes incomplete ones, and returns their paths.
    private static func snapshots(
        in folder: String, _ fileSystem: FileSystemPort
    ) throws(LogError) -> (found: [SnapshotID], deleted: [String]) {
        try LogError.storage { () throws(FileSystemError) in
            var found: [SnapshotID] = []
            var deleted: [String] = []
            for entry in try fileSystem.list(folder) where !entry.isDirectory {
                if let id = SnapshotID(fileName: entry.name) {
                    found.append(id)
                } else if SnapshotID.isIncomplete(fileName: entry.name) {
                    try fileSystem.remove("\(folder)/\(entry.name)")
                    deleted.append("\(folder)/\(entry.name)")
                }
            }
            return (found.sorted(), deleted)
        }
    }

    /// A damaged snapshot must neither replace the log nor pass for the metadata of an empty cluster.
    private static func checkSnapshot(_ path: String, _ fileSystem: FileSystemPort) throws(LogError) {
        let file = try LogError.storage { () throws(FileSystemError) in try fileSystem.open(path, .readOnly) }
        let size = try LogError.storage { () throws(FileSystemError) in try file.size() }
        guard try SnapshotWriter.isSound(file, size: Int(size)) else {
            throw LogError(
                .corruptFile,
                "the metadata snapshot \(path) is damaged; replace it with a copy, or move it away if the log before "
                    + "it still exists")
        }
    }

    // MARK: Flushed records

    /// Records how far the log is flushed, for the next opening. The offset survives `kill -9`; a power loss may leave
    /// an earlier offset or none.
    package func noteFlushed() throws(LogError) {
        let offset = self.log.recoveryPoint
        guard self.mayVote, let last = self.log.epochs.entries.last(where: { $0.startOffset < offset }) else { return }
        let path = FlushedOffset.path(beside: self.folder)
        try LogError.storage { () throws(FileSystemError) in
            if self.flushedFile == nil {
                self.flushedFile = try self.directory.fileSystem.open(path, .createIfAbsent)
                try self.directory.fileSystem.synchronizeDirectory(self.directory.path)
            }
            try self.flushedFile?.write(FlushedOffset(offset: offset, epoch: last.epoch).bytes, at: 0)
        }
    }

    /// Must precede every removal of records from the end of `log`. It survives a power loss when this returns.
    package func forgetFlushed() throws(LogError) {
        try LogError.storage { () throws(FileSystemError) in
            try FlushedOffset.clear(folder: self.folder, self.directory.fileSystem)
        }
        self.hasFormerProof = false
    }

    /// Removes the records from `offset` on. The removal survives a power loss when this returns.
    package func truncate(to offset: Offset) throws(LogError) {
        try self.forgetFlushed()
        _ = try self.log.truncate(to: offset)
        try self.noteFlushed()
    }

    // MARK: Snapshots

    package var latestSnapshot: SnapshotID? { self.snapshots.last }

    /// The snapshot at the log start offset; nil if the log starts at 0.
    package var startSnapshot: SnapshotID? { self.snapshots.last { $0.offset == self.log.logStartOffset } }

    /// Starts writing a snapshot. It exists only after `SnapshotWriter.finish` and `finished`.
    package func beginSnapshot(_ id: SnapshotID) throws(LogError) -> SnapshotWriter {
        try self.snapshotPlace.begin(id)
    }

    /// The location of snapshots, for a thread that may block on the disk.
    package var snapshotPlace: SnapshotPlace {
        SnapshotPlace(folder: self.folder, fileSystem: self.directory.fileSystem)
    }

    /// Adds a completed snapshot (`SnapshotWriter.finish`), which can be read from now on.
    package func finished(_ id: SnapshotID) {
        guard !self.snapshots.contains(id) else { return }
        self.snapshots.append(id)
        self.snapshots.sort()
    }

    /// Replaces the log by a completed snapshot beyond its end. The records are deleted when this returns, and the new
    /// start survives a power loss.
    package func install(_ id: SnapshotID, now: Timestamp) throws(LogError) {
        precondition(self.snapshots.contains(id), "the snapshot does not exist")
        try self.forgetFlushed()
        try self.log.truncateFully(startingAt: id.offset, now: now)
    }

    /// The size of a snapshot in bytes; nil if it does not exist.
    package func size(of id: SnapshotID) throws(LogError) -> Int64? {
        guard self.snapshots.contains(id) else { return nil }
        return try LogError.storage { () throws(FileSystemError) in
            try self.directory.fileSystem.attributes(self.path(id))?.size
        }
    }

    /// A part of a snapshot with at most `maxBytes`; nil if it does not exist, empty at the end. The file remains
    /// readable while the region is referenced, even if the snapshot is deleted.
    package func region(of id: SnapshotID, position: Int64, maxBytes: Int) throws(LogError) -> FileRegion? {
        guard position >= 0, maxBytes >= 0, let size = try self.size(of: id) else { return nil }
        let file = try LogError.storage { () throws(FileSystemError) in
            try self.directory.fileSystem.open(self.path(id), .readOnly)
        }
        return FileRegion(
            owner: file, descriptor: file.descriptor, offset: position,
            count: Int(min(Int64(maxBytes), max(0, size - position))))
    }

    private func path(_ id: SnapshotID) -> String { "\(self.folder)/\(id.fileName)" }

    /// Advances the log start offset to a completed snapshot, and deletes older segments and snapshots. Returns false
    /// if the log already starts there or later.
    ///
    /// The files of the segments are deleted later (`takeRemovableFiles`). A power loss may restore them, which does no
    /// harm.
    package func deleteBefore(_ id: SnapshotID, now: Timestamp) throws(LogError) -> Bool {
        precondition(self.snapshots.contains(id), "the snapshot does not exist")
        guard try self.log.advanceLogStart(to: id.offset) else { return false }
        try self.log.deleteSegments(
            self.log.segmentCountBelowStart(highWatermark: self.log.logEndOffset), now: now)
        while let oldest = self.snapshots.first, oldest < id {
            try LogError.storage { () throws(FileSystemError) in
                try self.directory.fileSystem.removeIfPresent(self.path(oldest))
            }
            self.snapshots.removeFirst()
            self.deletedSnapshots.append(self.path(oldest))
        }
        return true
    }

    /// The paths of the old and incomplete snapshots that were deleted since the last call.
    package func takeDeletedSnapshots() -> [String] {
        defer { self.deletedSnapshots = [] }
        return self.deletedSnapshots
    }

    // MARK: Quorum state

    /// The quorum state; nil on a replica that has never participated. Throws `corruptFile`.
    package func quorumState() throws(LogError) -> QuorumState? {
        try QuorumState.read(folder: self.folder, self.directory)
    }

    /// Replaces the quorum state. It survives a power loss when this returns.
    package func write(_ state: QuorumState) throws(LogError) {
        if self.hasFormerProof { try self.forgetFlushed() }
        try state.write(folder: self.folder, self.directory)
    }
}
