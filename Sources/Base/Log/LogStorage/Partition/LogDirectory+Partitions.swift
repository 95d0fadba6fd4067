package import Core
import Glibc
import System
import Wire

/// What an entry with the name of a partition directory turns out to be.
package enum FolderContent: Hashable, Sendable {
    /// A log of the topic with this id.
    case log(TopicID)
    /// Segments without a valid `partition.metadata`.
    case unidentified
    /// No topic id and no records, as a crash during the creation leaves it.
    case blank
    /// A directory with other files.
    case foreign
    /// A file, or a symbolic link that leads to no directory.
    case notDirectory
    /// A directory that this user has no permission to read.
    case unreadable
}

extension LogDirectory {
    /// The file in a stray directory that allows a deletion. It contains the name of the directory, so that it has no
    /// effect after an operator has renamed the directory.
    package enum DeletionMark: String, Sendable {
        case directory = "apus-deletable"
        /// Allows only `removeLog`.
        case log = "apus-log-deletable"
    }

    /// The entries with the name of a partition directory, sorted by name, without the metadata log.
    package func partitionFolders() throws(LogError) -> [PartitionFolder] {
        let entries = try LogError.storage { () throws(FileSystemError) in try self.fileSystem.list(self.path) }
        return entries.compactMap { PartitionFolder(name: $0.name) }
            .filter { $0.partition.topic != PartitionFolder.metadataTopic }
    }

    /// Inspects an entry without changing it. Returns nil if it does not exist.
    package func content(of folder: PartitionFolder) throws(LogError) -> FolderContent? {
        let path = self.path(of: folder)
        do throws(LogError) {
            let attributes = try LogError.storage { () throws(FileSystemError) in try self.fileSystem.attributes(path) }
            guard let attributes else { return try self.isLink(folder) ? .notDirectory : nil }
            guard attributes.isDirectory else { return .notDirectory }
            if let topicID = try self.validTopicID(of: folder) { return .log(topicID) }
            if try self.isBlank(folder) { return .blank }
            let entries = try LogError.storage { () throws(FileSystemError) in try self.fileSystem.list(path) }
            return entries.contains { SegmentFileName.parse($0.name)?.kind == .log } ? .unidentified : .foreign
        } catch {
            guard error.cause?.errno == EACCES else { throw error }
            return .unreadable
        }
    }

    /// Whether the directory has only the files of a new log, and no records.
    package func isBlank(_ folder: PartitionFolder) throws(LogError) -> Bool {
        let path = self.path(of: folder)
        return try LogError.storage { () throws(FileSystemError) in
            for entry in try self.fileSystem.list(path) {
                if entry.isDirectory { return false }
                if [PartitionMetadata.name, PartitionMetadata.name + ".tmp"].contains(entry.name) { continue }
                guard [SegmentFileName.name(0, .log), CompactionGaps.markName].contains(entry.name),
                    try self.fileSystem.attributes("\(path)/\(entry.name)")?.size == 0
                else { return false }
            }
            return true
        }
    }

    /// The entries of a partition directory that no log reads, such as segments that recovery has set aside.
    package func foreignEntries(of folder: PartitionFolder) throws(LogError) -> [String] {
        let path = self.path(of: folder)
        let entries = try LogError.storage { () throws(FileSystemError) in try self.fileSystem.list(path) }
        return entries.map(\.name).filter { name in
            switch EntryName(name) {
            case .unknown, .misspelledLog: true
            case .external: TailMark(fileName: name) != nil
            case .numbered, .cleaned, .swap, .state, .leftover: false
            }
        }
    }

    /// Whether a partition directory has records that a recovery or a truncation has set aside. They may be the only copy.
    package func hasSetAsideRecords(_ folder: PartitionFolder) throws(LogError) -> Bool {
        try self.foreignEntries(of: folder).contains { name in
            let parts = name.split(separator: ".")
            return parts.dropFirst().first == "log"
                && parts.last?.hasPrefix(SegmentFileName.setAsideSuffix.dropFirst()) == true
        }
    }

    /// Whether the entry is a symbolic link.
    package func isLink(_ folder: PartitionFolder) throws(LogError) -> Bool {
        try LogError.storage { () throws(FileSystemError) in try self.fileSystem.isLink(self.path(of: folder)) }
    }

    /// The topic id; nil if `partition.metadata` is missing, damaged or not a small file.
    private func validTopicID(of folder: PartitionFolder) throws(LogError) -> TopicID? {
        do {
            return try self.topicID(of: folder)
        } catch {
            guard error.code == .corruptFile || [EISDIR, EFBIG].contains(error.cause?.errno) else { throw error }
            return nil
        }
    }

    package func path(of folder: PartitionFolder) -> String { "\(self.path)/\(folder.name)" }

    /// The topic id of a partition directory, or nil if it has none: it was created before a power loss and its log was
    /// never flushed, or another program created it.
    package func topicID(of folder: PartitionFolder) throws(LogError) -> TopicID? {
        try PartitionMetadata.read(folder: self.path(of: folder), self.fileSystem)
    }

    /// Creates a partition directory with the topic's id. Does nothing if it already exists.
    ///
    /// With `durable`, the directory survives a power loss when this returns. Otherwise it survives only `kill -9`
    /// until the first flush of its log. `synchronize` covers its name, but not its topic id.
    package func createFolder(
        _ folder: PartitionFolder, topicID: TopicID, durable: Bool = true
    ) throws(LogError) {
        let path = self.path(of: folder)
        // Replacing a durable file could make it non-durable.
        if try self.validTopicID(of: folder) == topicID, !durable { return }
        try LogError.storage { () throws(FileSystemError) in
            if try self.fileSystem.attributes(path) == nil { try self.fileSystem.createDirectory(path) }
            try self.fileSystem.replaceContents(
                of: "\(path)/\(PartitionMetadata.name)", with: PartitionMetadata.encode(topicID), durable: durable)
            if durable { try self.fileSystem.synchronizeDirectory(self.path) }
        }
    }

    /// Creates a partition directory that does not exist, with the topic's id.
    ///
    /// It survives a power loss after the first flush of its log; `synchronize` covers only its name. If the process is
    /// killed during the call, the directory may have no topic id.
    package func createNewFolder(_ folder: PartitionFolder, topicID: TopicID) throws(LogError) {
        let path = self.path(of: folder)
        try LogError.storage { () throws(FileSystemError) in
            try self.fileSystem.createDirectory(path)
            try self.fileSystem.open("\(path)/\(PartitionMetadata.name)", .createNew)
                .write(PartitionMetadata.encode(topicID), at: 0)
        }
    }

    /// Waits until the names of all partition directories are on disk.
    package func synchronize() throws(LogError) {
        try LogError.storage { () throws(FileSystemError) in try self.fileSystem.synchronizeDirectory(self.path) }
    }

    /// Opens the log in an existing partition directory; see `PartitionLog.open`.
    package func openLog(
        _ folder: PartitionFolder, configuration: LogConfiguration, recoveryPoint: Offset, logStartOffset: Offset,
        isClean: Bool, isNew: Bool = false, seed: UInt64, now: Timestamp,
        report: @escaping @Sendable (RecoveryNotice) -> Void = { _ in }
    ) throws(LogError) -> sending PartitionLog {
        let log = try PartitionLog.open(
            PartitionLog.Origin(
                folder: self.path(of: folder), configuration: configuration, recoveryPoint: recoveryPoint,
                logStartOffset: logStartOffset, isClean: isClean, isNew: isNew, seed: seed, report: report),
            cache: self.cache, now: now)
        log.journal = self.journal
        return log
    }

    /// Renames a partition directory for another state. No log may be using it. Returns the new directory.
    ///
    /// The new name survives a power loss when this returns, or if not `durable`, after `synchronize`.
    package func rename(
        _ folder: PartitionFolder, to state: PartitionFolder.State, id: KafkaUUID, durable: Bool = true
    ) throws(LogError) -> PartitionFolder {
        let renamed = folder.renamed(to: state, id: id)
        try LogError.storage { () throws(FileSystemError) in
            try self.fileSystem.rename(self.path(of: folder), to: self.path(of: renamed))
            if durable { try self.fileSystem.synchronizeDirectory(self.path) }
        }
        return renamed
    }

    /// Allows the deletion of a stray directory. A power loss may undo this, and the directory is kept then.
    package func markDeletable(_ folder: PartitionFolder, _ kind: DeletionMark = .directory) throws(LogError) {
        try LogError.storage { () throws(FileSystemError) in
            try self.fileSystem.replaceContents(
                of: "\(self.path(of: folder))/\(kind.rawValue)", with: Array(folder.name.utf8), durable: false)
        }
    }

    /// When `markDeletable` was called for a stray directory; nil if it was not.
    package func deletableSince(
        _ folder: PartitionFolder, _ kind: DeletionMark = .directory
    ) throws(LogError) -> Timestamp? {
        let path = "\(self.path(of: folder))/\(kind.rawValue)"
        let name = Array(folder.name.utf8)
        do throws(FileSystemError) {
            guard let mark = try self.fileSystem.attributes(path), !mark.isDirectory, mark.size == Int64(name.count),
                try self.fileSystem.contents(of: path, maxBytes: name.count)?.array == name
            else { return nil }
            return Timestamp(mark.modified)
        } catch {
            guard error.errno == EACCES else { throw LogError(error) }
            return nil
        }
    }

    /// Deletes a directory with its contents, but never the target of a symbolic link. After a power loss during the
    /// call, some files may remain under its name.
    package func remove(_ folder: PartitionFolder) throws(LogError) {
        precondition(folder.state != .current, "the directory must be renamed first")
        try LogError.storage { () throws(FileSystemError) in
            try self.fileSystem.removeTree(self.path(of: folder))
        }
    }

    /// Deletes the files of the log in a stray directory, which must not be a symbolic link. The topic id and the
    /// `foreignEntries` stay. After a crash, some files of the log may remain.
    package func removeLog(in folder: PartitionFolder) throws(LogError) {
        precondition(folder.state == .stray, "the directory must be renamed first")
        let path = self.path(of: folder)
        let kept = Set(try self.foreignEntries(of: folder) + [PartitionMetadata.name])
        try LogError.storage { () throws(FileSystemError) in
            for entry in try self.fileSystem.list(path) where !entry.isDirectory && !kept.contains(entry.name) {
                try self.fileSystem.removeIfPresent("\(path)/\(entry.name)")
            }
            try self.fileSystem.removeIfPresent("\(path)/\(DeletionMark.log.rawValue)")
        }
    }
}
