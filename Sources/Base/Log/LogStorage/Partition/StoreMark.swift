package import Core
import System
import Wire

/// What a log has seen of the object store, in the file `store-mark` of its partition directory, which Kafka ignores.
///
/// While the file exists, the log may start before its first segment, also after its topic has become local. Its values
/// show a store that has gone back in time. They are lower bounds, so a file that a power loss has damaged only proves less.
///
/// Format: like the checkpoints, with a line `name value` for each property.
package struct StoreMark: Hashable, Sendable {
    /// The identity of the store; zero if it is unknown.
    package var store = KafkaUUID.zero
    /// The leader epoch of the latest manifest.
    package var epoch = LeaderEpoch.unknown
    /// The store has had the records up to here.
    package var endOffset: Offset = 0
    /// `local.retention.*` has removed the records below from this log.
    package var expiredEnd: Offset = 0
    /// Whether the topic was compacted when it was last seen tiered. A later `cleanup.policy` must not give its records up.
    package var wasCompacted = false
    /// Whether this is the closed log of a cloud partition, and whether it has no acknowledged record from `endOffset` on.
    package var isClosed = false
    package var isFinal = false

    static let name = "store-mark"
    private static let bytesMax = 4096

    package init() {}

    /// Nil if there is no file.
    static func read(folder: String, _ fileSystem: FileSystemPort) throws(FileSystemError) -> StoreMark? {
        let path = "\(folder)/\(Self.name)"
        guard let size = try fileSystem.attributes(path)?.size else { return nil }
        let bytes = size <= Self.bytesMax ? try fileSystem.contents(of: path, maxBytes: Self.bytesMax) : nil
        var values: [Substring: Substring] = [:]
        for line in bytes.flatMap(CheckpointText.decode) ?? [] where line.count == 2 { values[line[0]] = line[1] }
        func offset(_ name: Substring) -> Offset? {
            values[name].flatMap { Int64($0) }.flatMap { (0..<Int64.max).contains($0) ? Offset($0) : nil }
        }
        var mark = StoreMark()
        mark.store = values["store"].flatMap { KafkaUUID(String($0)) } ?? .zero
        mark.epoch = values["epoch"].flatMap { Int32($0) }.map { LeaderEpoch($0) } ?? .unknown
        mark.endOffset = offset("end") ?? 0
        mark.expiredEnd = offset("expired") ?? 0
        mark.wasCompacted = values["compacted"] == "true"
        mark.isClosed = values["closed"] == "true"
        mark.isFinal = values["final"] == "true"
        return mark
    }

    /// Replaces the file, or removes it for nil. That survives `kill -9` when this returns, and a power loss if any later
    /// change of the directory does.
    static func write(_ mark: StoreMark?, folder: String, _ fileSystem: FileSystemPort) throws(LogError) {
        let path = "\(folder)/\(Self.name)"
        try LogError.storage { () throws(FileSystemError) in
            guard let mark else { return try fileSystem.removeIfPresent(path) }
            let lines = [
                "store \(mark.store)", "epoch \(mark.epoch)", "end \(mark.endOffset)", "expired \(mark.expiredEnd)",
                "closed \(mark.isClosed)", "final \(mark.isFinal)", "compacted \(mark.wasCompacted)",
            ]
            try fileSystem.replaceContents(of: path, with: CheckpointText.encode(lines), durable: false)
        }
    }

    /// Whether the mark is of a store that the operator has given up for the one with this identity.
    package func isOfOtherStore(than identity: KafkaUUID) -> Bool {
        StoreMatch(log: self.store, cluster: identity) == .other
    }

    /// The store with this identity has had the records up to `end`. The end of another store no longer counts.
    mutating func noteEnd(_ end: Offset, in identity: KafkaUUID) {
        self.endOffset = max(end, self.isOfOtherStore(than: identity) ? 0 : self.endOffset)
        self.store = identity
    }

    /// Where the log starts when its topic becomes local: `remote.log.delete.on.disable` gives up what the local retention
    /// has removed. The old keys of a compacted topic are as current as the new ones, so it keeps them all.
    func startAsLocal(_ configuration: LogConfiguration) -> Offset {
        self.wasCompacted || configuration.cleanupPolicy.contains(.compact) ? 0 : self.expiredEnd
    }
}

extension PartitionLog {
    /// Whether some records of the log are only in the object store.
    package var hasRemoteRecords: Bool { self.logStartOffset < self.segments[0].baseOffset }

    /// Sets or removes the mark. That survives `kill -9` once it is settled, and before any later append does. After the
    /// next flush, a power loss cannot bring the old values back.
    package func setStoreMark(_ mark: StoreMark?) throws(LogError) {
        guard mark != self.storeMark else { return }
        try self.changing { () throws(LogError) in
            try self.changeFolder { folder, fileSystem in try StoreMark.write(mark, folder: folder, fileSystem) }
            self.storeMark = mark
            self.isFolderChanged = true
        }
    }

    /// Changes the mark, or a new one, with the durability of `setStoreMark`.
    package func changeStoreMark(_ change: (inout StoreMark) -> Void) throws(LogError) {
        var mark = self.storeMark ?? StoreMark()
        change(&mark)
        try self.setStoreMark(mark)
    }

    /// Notes at a switch, or at an opening after one, that a compacted topic gives nothing up. That has the durability of
    /// `setStoreMark`.
    package func noteLocalPolicy() throws(LogError) {
        guard self.storeMark != nil, self.configuration.storage == .local,
            self.configuration.cleanupPolicy.contains(.compact)
        else { return }
        try self.changeStoreMark { $0.wasCompacted = true }
    }

    /// The least log start offset after the topic has become local. The opening of the log finds the same.
    package var startAsLocal: Offset {
        min(self.storeMark?.startAsLocal(self.configuration) ?? self.localStartOffset, self.localStartOffset)
    }
}

extension LogDirectory {
    /// The mark of a log that is not open; nil if it has none.
    package func storeMark(of folder: PartitionFolder) throws(LogError) -> StoreMark? {
        try LogError.storage { () throws(FileSystemError) in
            try StoreMark.read(folder: self.path(of: folder), self.fileSystem)
        }
    }

    /// The base offset of the first segment of a log that is not open; nil if it has none.
    package func storedStartOffset(of folder: PartitionFolder) throws(LogError) -> Offset? {
        let entries = try LogError.storage { () throws(FileSystemError) in
            try self.fileSystem.list(self.path(of: folder))
        }
        return entries.compactMap { SegmentFileName.parse($0.name) }.filter { $0.kind == .log }.map(\.offset).min()
    }

    /// Sets or removes the mark of a log that is not open. That survives `kill -9` when this returns.
    package func setStoreMark(_ mark: StoreMark?, of folder: PartitionFolder) throws(LogError) {
        try StoreMark.write(mark, folder: self.path(of: folder), self.fileSystem)
    }
}
