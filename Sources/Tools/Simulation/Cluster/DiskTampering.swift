import Core
import Log
import SimulatedStorage
import System

/// What an operator, a restore or another program leaves in the log directories of a stopped broker.
package enum DiskState: CaseIterable, Hashable, Sendable {
    /// Entries whose names resemble those of partition directories.
    case foreignEntries
    /// The `partition.metadata` of one partition.
    case missingTopicID, emptyTopicID, zeroedTopicID
    /// The checkpoints of recovery points and high watermarks.
    case zeroedCheckpoints
    /// A `meta.properties` as Kafka wrote it before 3.7.
    case missingDirectoryID
    /// A partition in two log directories. The start must be refused, and the operator removes the copy.
    case secondCopy
    /// One of several log directories cannot be read until the end of the fault.
    case unreadableDirectory
    /// The offset and time indexes of one segment.
    case missingIndexes, zeroedIndexes
    /// The transaction indexes of all partitions in a log directory.
    case missingTransactionIndexes, emptyTransactionIndexes
    /// The leader epochs and the producer snapshots of one partition.
    case zeroedPartitionState

    /// Whether the controller or the broker no longer counts on the records of a replica.
    var losesRecords: Bool { [.missingTopicID, .emptyTopicID, .zeroedTopicID, .missingDirectoryID].contains(self) }
}

/// Puts the disk of a stopped node into such states, and remembers the files that the node must keep.
package final class DiskTampering {
    private unowned let node: SimulatedNode
    /// The contents of files that the node must neither move nor change, by path.
    private var foreign: [String: [UInt8]] = [:]
    /// The contents of segments that the node may only move, by the path of their partition directory.
    private var unexplained: [String: [UInt8]] = [:]
    private var unreadable: String?
    private var wrongStart: String?

    private static let foreignFiles = [
        "backup-2024/notes.txt", "lost+found/#12", "topic-1-00/00000000000000000000.log", "notes-1",
        "topic-1-0.old-delete/00000000000000000000.log", "topic-1-0.old-stray/00000000000000000000.log",
    ]

    private var disk: SimulatedFileSystem { self.node.disk }

    init(_ node: SimulatedNode) {
        self.node = node
    }

    /// Describes a file that the node has deleted or changed, or a start that it had to refuse; nil if there is none.
    package var complaint: String? {
        if let path = self.foreign.keys.sorted().first(where: { self.disk.content(of: $0) != self.foreign[$0] }) {
            return "node \(self.node.id) has moved, changed or deleted \(path)"
        }
        for (folder, content) in self.unexplained.sorted(by: { $0.key < $1.key })
        where !self.disk.files(under: folder).contains(where: { self.disk.content(of: $0) == content }) {
            return "node \(self.node.id) has deleted the records of \(folder), which had no topic id"
        }
        return self.wrongStart
    }

    /// Changes the disk durably. Returns false if the state does not apply to it.
    func apply(_ state: DiskState, _ random: inout SeededRandom) -> Bool {
        let directories = self.node.shape.logDirectories
        guard self.unreadable == nil, let directory = directories.randomElement(using: &random) else { return false }
        // The operator works on a healthy disk.
        self.disk.restartAfterKill()
        self.disk.limit(bytes: nil)
        do throws(FileSystemError) {
            switch state {
            case .foreignEntries:
                for name in Self.foreignFiles {
                    try self.write(Array(name.utf8), to: "\(directory)/\(name)")
                    self.foreign["\(directory)/\(name)"] = Array(name.utf8)
                }
            case .missingTopicID, .emptyTopicID, .zeroedTopicID:
                guard let segment = self.segment(in: directory, &random) else { return false }
                try self.damageTopicID(beside: segment, state)
            case .zeroedCheckpoints:
                for name in ["recovery-point-offset-checkpoint", "replication-offset-checkpoint"] {
                    try self.write(Array(repeating: 0, count: 40), to: "\(directory)/\(name)")
                }
            case .missingDirectoryID:
                let path = "\(directory)/meta.properties"
                let lines = self.text(of: path).split(separator: "\n").filter { !$0.hasPrefix("directory.id") }
                try self.write(Array(lines.joined(separator: "\n").utf8), to: path)
            case .secondCopy:
                guard let other = directories.first(where: { $0 != directory }),
                    let segment = self.segment(in: directory, &random)
                else { return false }
                return try self.start(withCopyOf: segment, from: directory, in: other)
            case .unreadableDirectory:
                guard directories.count > 1, let last = directories.last else { return false }
                self.unreadable = "\(last)/meta.properties"
                self.disk.setUnreadable("\(last)/meta.properties")
            case .missingIndexes, .zeroedIndexes, .missingTransactionIndexes, .emptyTransactionIndexes,
                .zeroedPartitionState:
                return try self.damageDerivedFiles(in: directory, state, &random)
            }
        } catch {
            preconditionFailure("cannot change the disk of node \(self.node.id): \(error)")
        }
        return true
    }

    /// Makes all log directories readable again.
    func repair() {
        if let path = self.unreadable { self.disk.setUnreadable(path, false) }
        self.unreadable = nil
    }

    /// The disks of these log directories were replaced.
    func forget(_ directories: [String]) {
        self.repair()
        let isKept = { (path: String) in !directories.contains { path.hasPrefix($0 + "/") } }
        self.foreign = self.foreign.filter { isKept($0.key) }
        self.unexplained = self.unexplained.filter { isKept($0.key) }
    }

    /// A fault has changed a file that had the content `former`.
    func changed(_ path: String, from former: [UInt8]) {
        for (folder, content) in self.unexplained where content == former {
            // A new replica in the same folder may have the same bytes.
            let isOriginal = path.hasPrefix(folder + "/") && !self.hasTopicID(folder)
            if isOriginal || path.hasPrefix(folder + ".") { self.unexplained[folder] = self.disk.content(of: path) }
        }
    }

    /// A power loss may change segments that were not flushed.
    func lostPower() { self.unexplained = [:] }

    private func text(of path: String) -> String { String(decoding: self.disk.content(of: path) ?? [], as: UTF8.self) }

    private func hasTopicID(_ folder: String) -> Bool {
        let metadata = self.text(of: "\(folder)/partition.metadata")
        return KafkaUUID(String(metadata.dropFirst("version: 0\ntopic_id: ".count))) != nil
    }

    /// A segment with records in a current partition directory with a topic id.
    private func segment(in directory: String, _ random: inout SeededRandom) -> String? {
        let segments = self.disk.files(under: directory + "/").filter { path in
            let folder = FileSystemPort.parent(of: path)
            guard path.hasSuffix(".log"), folder.last?.isNumber == true else { return false }
            return !folder.hasSuffix("__cluster_metadata-0") && self.disk.content(of: path)?.isEmpty == false
                && self.hasTopicID(folder)
        }
        return segments.randomElement(using: &random)
    }

    private func damageTopicID(beside segment: String, _ state: DiskState) throws(FileSystemError) {
        let folder = FileSystemPort.parent(of: segment)
        let path = "\(folder)/partition.metadata"
        try self.write(state == .zeroedTopicID ? Array(repeating: 0, count: 43) : [], to: path)
        if state == .missingTopicID {
            try self.disk.remove(path)
            try self.disk.synchronizeDirectory(folder)
        }
        self.unexplained[folder] = self.disk.content(of: segment)
    }

    /// Damages files that can be rebuilt from the segments. Returns false if there are no segments.
    private func damageDerivedFiles(
        in directory: String, _ state: DiskState, _ random: inout SeededRandom
    ) throws(FileSystemError) -> Bool {
        guard let segment = self.segment(in: directory, &random) else { return false }
        let (prefix, suffixes) =
            switch state {
            case .missingIndexes, .zeroedIndexes: (String(segment.dropLast("log".count)), [".index", ".timeindex"])
            case .zeroedPartitionState: (FileSystemPort.parent(of: segment) + "/", ["epoch-checkpoint", ".snapshot"])
            default: (directory + "/", [".txnindex"])
            }
        let paths = self.disk.files(under: directory + "/").filter { path in
            path.hasPrefix(prefix) && suffixes.contains { path.hasSuffix($0) }
        }
        for path in paths {
            if state == .missingIndexes || state == .missingTransactionIndexes {
                try self.disk.remove(path)
                try self.disk.synchronizeDirectory(FileSystemPort.parent(of: path))
            } else {
                let count = state == .emptyTransactionIndexes ? 0 : self.disk.content(of: path)?.count ?? 0
                try self.write(Array(repeating: 0, count: count), to: path)
            }
        }
        return true
    }

    private func start(
        withCopyOf segment: String, from directory: String, in other: String
    ) throws(FileSystemError) -> Bool {
        let folder = FileSystemPort.parent(of: segment)
        let copy = other + folder.dropFirst(directory.count)
        // The log of a cloud partition is a cache, which a start sets aside.
        guard try self.disk.attributes(copy) == nil,
            try self.disk.attributes("\(folder)/\(LogDirectory.cacheMarkName)") == nil
        else {
            return false
        }
        // The metadata chooses between a recreated replica and its earlier log.
        guard try self.disk.attributes("\(folder)/\(LogDirectory.recreatedMarkName)") == nil else { return false }
        for path in [segment, "\(folder)/partition.metadata"] {
            try self.write(self.disk.content(of: path) ?? [], to: other + path.dropFirst(directory.count))
        }
        self.node.start()
        if self.node.isRunning { self.wrongStart = "node \(self.node.id) has started with both \(folder) and \(copy)" }
        self.node.kill()
        try self.disk.removeTree(copy)
        try self.disk.synchronizeDirectory(other)
        return true
    }

    private func write(_ bytes: [UInt8], to path: String) throws(FileSystemError) {
        let folder = FileSystemPort.parent(of: path)
        if try self.disk.attributes(folder) == nil { try self.disk.createDirectory(folder) }
        try self.disk.replaceContents(of: path, with: bytes)
        try self.disk.synchronizeDirectory(FileSystemPort.parent(of: folder))
    }
}
