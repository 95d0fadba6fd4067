import Core
import System
import Wire

extension LogDirectory {
    /// The file with the losses that the broker has noticed.
    package static let incidentsName = "log-incidents"

    /// The batches of one segment in a journal, in the order of their writes.
    private typealias Writes = [(position: Int, bytes: ByteSlice)]

    /// Writes what a crash has left in the journal to the segments, and removes the journal. No log may be in use.
    /// The records survive a power loss when this returns; after a crash during the call, the next call completes it.
    ///
    /// Throws `corruptFile` without a change if the journal is damaged.
    package func replayJournal() throws(LogError) {
        try self.dropOvertakenJournal()
        let folder = self.journal.folder
        guard try LogError.storage({ () throws(FileSystemError) in try self.fileSystem.attributes(folder) }) != nil
        else { return }
        // The logs of a clean shutdown have everything.
        if try self.cleanShutdownMark() == nil {
            let (paths, segments) = try self.readJournal()
            var written: [String] = []
            for (key, writes) in segments.sorted(by: { ($0.0.folder, $0.0.baseOffset) < ($1.0.folder, $1.0.baseOffset) }
            ) {
                guard let folder = PartitionFolder(name: key.folder), try self.content(of: folder) == .log(key.topicID)
                else { continue }
                let path = "\(self.path(of: folder))/\(SegmentFileName.name(key.baseOffset, .log))"
                if try LogError.storage({ () throws(FileSystemError) in try self.repeatWrites(writes, to: path) }) {
                    written.append(path)
                }
            }
            try LogError.storage { () throws(FileSystemError) in
                for path in written { try self.fileSystem.open(path, .readWrite).synchronize() }
                // Without the later file and its releases, the earlier one must not be replayed.
                guard let earlier = paths.first else { return }
                try self.fileSystem.remove(earlier)
                try self.fileSystem.synchronizeDirectory(folder)
            }
        }
        try self.removeJournal()
    }

    /// Release 0.4.0 ignores the journal, whose entries would then overwrite newer records. Each of its starts puts the line
    /// `boot ID` first into this file. The removal of the journal, and then of the line, survives a power loss.
    private func dropOvertakenJournal() throws(LogError) {
        let path = "\(self.path)/\(Self.incidentsName)"
        let text = try LogError.storage { () throws(FileSystemError) in
            try self.fileSystem.contents(of: path, maxBytes: Int(Int32.max))?.array ?? []
        }
        guard text.starts(with: "boot ".utf8) else { return }
        try self.removeJournal()
        try LogError.storage { () throws(FileSystemError) in
            try self.fileSystem.replaceContents(of: path, with: Array(text.drop { $0 != UInt8(ascii: "\n") }))
        }
    }

    /// The files of the journal, the earlier one first, and the entries that no release has made void.
    private func readJournal() throws(LogError) -> (paths: [String], segments: [JournalKey: Writes]) {
        do {
            var files: [(path: String, contents: JournalFile.Contents)] = []
            for path in DiskJournal.fileNames.map({ "\(self.journal.folder)/\($0)" }) {
                if let contents = try JournalFile.read(path, self.fileSystem) { files.append((path, contents)) }
            }
            // Both files have their first block before the second one has a generation, or either has a commit.
            if files.contains(where: { $0.contents.generation > 1 || !$0.contents.commits.isEmpty }) {
                try self.checkFirstJournalBlocks()
            }
            files.sort { $0.contents.generation < $1.contents.generation }
            var segments: [JournalKey: Writes] = [:]
            for commit in files.flatMap(\.contents.commits) {
                var reader = ByteReader(commit)
                while reader.remaining > 0 {
                    switch try JournalEntry(reading: &reader) {
                    case .batches(let key, let position, let bytes):
                        segments[key, default: []].append((position, bytes))
                    case .release(let key): segments[key] = nil
                    }
                }
            }
            return (files.map(\.path), segments)
        } catch let error as LogError where error.code == .storage {
            throw error
        } catch {
            throw LogError(
                .corruptFile,
                "cannot replay the journal: \((error as? LogError)?.message ?? "\(error)"). To start without its records, "
                    + "move \(self.journal.folder) out of log.dirs; replicas on other brokers then restore them")
        }
    }

    /// Throws `corruptFile` if a file of the journal ends within its first block.
    private func checkFirstJournalBlocks() throws(LogError) {
        for name in DiskJournal.fileNames {
            let path = "\(self.journal.folder)/\(name)"
            let attributes = try LogError.storage { () throws(FileSystemError) in try self.fileSystem.attributes(path) }
            guard let size = attributes?.size, Int(size) < JournalFile.blockBytes else { continue }
            throw LogError(.corruptFile, "\(path) is cut short at byte \(size)")
        }
    }

    /// Returns false if the segment is gone.
    private func repeatWrites(_ writes: Writes, to path: String) throws(FileSystemError) -> Bool {
        guard let attributes = try self.fileSystem.attributes(path), attributes.isRegularFile else { return false }
        let file = try self.fileSystem.open(path, .readWrite)
        defer { withExtendedLifetime(writes) {} }
        var size = Int(attributes.size)
        var rest = writes[...]
        // Only an older copy of the segment ends before an entry. It stays short, like any log from a backup.
        while let start = rest.first?.position, (0...size).contains(start) {
            var gathered = GatheredBytes()
            while let next = rest.first, next.position == start + gathered.count {
                gathered.append(next.bytes)
                rest.removeFirst()
            }
            try file.write(gathered, at: Int64(start))
            size = max(size, start + gathered.count)
        }
        return true
    }
}
