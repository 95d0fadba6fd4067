import Core
import System

/// Decides about every entry of the partition directory before a segment is read.
///
/// A file is deleted only if its name proves that it is a leftover or can be rebuilt. An entry that is in the way is renamed,
/// and any other is left alone. No file is changed through a link.
extension LogOpener {
    /// An entry of the partition directory.
    struct Entry {
        let name: String
        let meaning: EntryName
        let isLink: Bool
        /// The size, if the entry is a regular file or a link to one.
        let size: Int64?
    }

    /// Completes or reverts interrupted work, and returns the files that remain for the log.
    ///
    /// Throws `corruptFile` without any change if the file of a segment is unusable.
    mutating func tidiedEntries() throws(LogError) -> [Entry] {
        let found = try self.entries()
        try self.checkSegments(found)
        var kept: [Entry] = []
        var leftovers: [String] = []
        var unknown: [String] = []
        for entry in found {
            switch entry.meaning {
            case .external:
                if let offsets = TailMark.committedOffsets(fileName: entry.name) {
                    self.replacedOffsets.append(offsets)
                }
            case .unknown, .misspelledLog: unknown.append(entry.name)
            case .leftover where entry.isLink || entry.size != nil: leftovers.append(entry.name)
            case .numbered, .cleaned, .swap, .state, .leftover:
                if let cause = Self.obstacle(entry) {
                    if case .numbered(let base, .transactionIndex) = entry.meaning {
                        // Most segments have no transaction index. Only a missing offset index has all three rebuilt.
                        let index = kept.filter { $0.meaning == .numbered(base, .offsetIndex) }.map(\.name)
                        try self.remove(index, cause: "the indexes of the segment must be rebuilt")
                        kept.removeAll { index.contains($0.name) }
                    }
                    self.origin.report(RecoveryNotice(.setsEntryAside, [entry.name], cause: cause))
                    try self.setAside(entry.name)
                } else {
                    kept.append(entry)
                }
            }
        }
        if !unknown.isEmpty {
            self.origin.report(RecoveryNotice(.ignoresEntries, unknown, cause: "no file of a log has such a name"))
        }
        self.retiredLogs = Set(leftovers.map { String($0.dropLast(SegmentFileName.deletedSuffix.count)) })
        try self.remove(leftovers, cause: "they were being deleted or written when the node stopped")
        guard try self.finishCompaction(kept) else { return kept }
        return try self.entries()
    }

    private func entries() throws(LogError) -> [Entry] {
        try LogError.storage { () throws(FileSystemError) in
            var entries: [Entry] = []
            for entry in try self.fileSystem.list(self.folder) {
                let meaning = EntryName(entry.name)
                guard meaning != .unknown, meaning != .external else {
                    entries.append(Entry(name: entry.name, meaning: meaning, isLink: false, size: nil))
                    continue
                }
                let path = "\(self.folder)/\(entry.name)"
                let isLink = entry.isPlainFile ? false : try self.fileSystem.isLink(path)
                let size = try self.fileSystem.attributes(path).flatMap { $0.isRegularFile ? $0.size : nil }
                entries.append(Entry(name: entry.name, meaning: meaning, isLink: isLink, size: size))
            }
            return entries
        }
    }

    /// Why an entry cannot serve as the file that its name stands for; nil if it can.
    private static func obstacle(_ entry: Entry) -> String? {
        guard entry.size != nil else { return entry.isLink ? "it is a link to no file" : "it is not a regular file" }
        switch entry.meaning {
        // These are only read, or replaced by a rename.
        case .numbered(_, .log), .numbered(_, .producerSnapshot), .state: return nil
        default: return entry.isLink ? "it is a link, and the log would write through it" : nil
        }
    }

    /// Throws if the log would open without records that an operator can still restore.
    private func checkSegments(_ entries: [Entry]) throws(LogError) {
        let meanings = Set(entries.map(\.meaning))
        for entry in entries {
            let path = "\(self.folder)/\(entry.name)"
            switch entry.meaning {
            case .numbered(_, .log) where entry.size == nil:
                throw LogError(
                    .corruptFile, "\(path) is not a regular file or a link to one; restore the segment or move it away")
            case .swap(let base, .log) where Self.obstacle(entry) != nil && !meanings.contains(.numbered(base, .log)):
                throw LogError(.corruptFile, "\(path) is not a regular file; restore the segment or move it away")
            case .misspelledLog(let base) where !meanings.contains(.numbered(base, .log)):
                guard let size = entry.size, try self.beginsWithBatch(path, size: size) else { break }
                throw LogError(
                    .corruptFile,
                    "\(path) has records; rename it to \(SegmentFileName.name(base, .log)) or move it away")
            default:
                break
            }
        }
    }

    private func beginsWithBatch(_ path: String, size: Int64) throws(LogError) -> Bool {
        let file = try LogError.storage { () throws(FileSystemError) in try self.fileSystem.open(path, .readOnly) }
        var cursor = StoredBatchCursor(file: file, from: 0, to: Int(size))
        do throws(LogError) {
            return try cursor.next()?.hasValidChecksum(in: file) ?? false
        } catch {
            guard error.code == .corruptBatch else { throw error }
            return false
        }
    }

    /// Reports and deletes files, in order. Of a link, only the link is deleted.
    func remove(_ names: [String], cause: String) throws(LogError) {
        guard !names.isEmpty else { return }
        self.origin.report(RecoveryNotice(.removesFiles, names, cause: cause))
        try LogError.storage { () throws(FileSystemError) in
            for name in names { try self.fileSystem.removeIfPresent("\(self.folder)/\(name)") }
        }
    }

    /// Gives an entry a new name that Apus and Kafka ignore. A power loss may undo it until the directory is synchronized.
    func setAside(_ name: String) throws(LogError) {
        try LogError.storage { () throws(FileSystemError) in
            let taken = Set(try self.fileSystem.list(self.folder).map(\.name))
            var target = name + SegmentFileName.setAsideSuffix
            var number = 1
            while taken.contains(target) {
                number += 1
                target = "\(name)\(SegmentFileName.setAsideSuffix)-\(number)"
            }
            try self.fileSystem.rename("\(self.folder)/\(name)", to: "\(self.folder)/\(target)")
        }
    }
}
