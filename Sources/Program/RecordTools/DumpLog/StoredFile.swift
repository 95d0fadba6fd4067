import Core
import Log
import System
import Wire

/// A file of a log directory, identified by its name.
struct StoredFile {
    enum Kind: String {
        case segment
        case offsetIndex = "offset index"
        case timeIndex = "time index"
        case transactionIndex = "transaction index"
        case producerSnapshot = "producer snapshot"
        case metadataSnapshot = "metadata snapshot"
        case leaderEpochs = "leader epochs"
        case offsetCheckpoint = "offset checkpoint"
        case partitionMetadata = "partition metadata"
        case metaProperties = "log directory properties"
        case quorumState = "quorum state"
        case cleanShutdown = "clean shutdown file"
        case recoveryMarker = "marker for the recovery"
    }

    var path: String
    var kind: Kind
    /// The offset in the name, or nil if there is none.
    var offset: Offset?

    private static let wholeNames: [String: Kind] = [
        "leader-epoch-checkpoint": .leaderEpochs, "quorum-state": .quorumState,
        "partition.metadata": .partitionMetadata, "meta.properties": .metaProperties,
        ".kafka_cleanshutdown": .cleanShutdown, "cleaner-offset-checkpoint": .offsetCheckpoint,
        "gaps-recorded": .recoveryMarker, "compacted-gaps": .recoveryMarker, "copied-gaps": .recoveryMarker,
        "lowered-recovery-point": .recoveryMarker, "transaction-indexes": .recoveryMarker,
        "compacted-ranges": .recoveryMarker, "store-mark": .recoveryMarker, "restart-offset": .recoveryMarker,
        "store-stamp": .recoveryMarker, "store-breaches": .recoveryMarker, "flushed-offset": .recoveryMarker,
        "log-incidents": .recoveryMarker, "metadata-applied": .recoveryMarker, "metadata-refused": .recoveryMarker,
        LogDirectory.recreatedMarkName: .recoveryMarker, LogDirectory.cacheMarkName: .recoveryMarker,
    ]

    /// Returns nil for an unknown file name.
    init?(_ path: String) {
        self.path = path
        let name = Self.name(path)
        if let segment = SegmentFileName.parse(name) {
            self.offset = segment.offset
            self.kind =
                switch segment.kind {
                case .log: .segment
                case .offsetIndex: .offsetIndex
                case .timeIndex: .timeIndex
                case .transactionIndex: .transactionIndex
                case .producerSnapshot: .producerSnapshot
                }
        } else if let kind = Self.wholeNames[name] {
            self.kind = kind
        } else if OffsetCheckpoint(rawValue: name) != nil {
            self.kind = .offsetCheckpoint
        } else if name.hasSuffix(".checkpoint") {
            self.kind = .metadataSnapshot
        } else if name.hasSuffix(".log") {
            // A renamed copy.
            self.kind = .segment
        } else {
            return nil
        }
    }

    /// Whether the file belongs to the metadata log.
    var isMetadata: Bool {
        self.kind == .metadataSnapshot || Self.name(FileSystemPort.parent(of: self.path)) == "__cluster_metadata-0"
    }

    /// Whether the file belongs to `__consumer_offsets`.
    var isGroupLog: Bool {
        Self.name(FileSystemPort.parent(of: self.path)).hasPrefix("__consumer_offsets-")
    }

    /// Whether the file belongs to `__share_group_state`.
    var isShareLog: Bool {
        Self.name(FileSystemPort.parent(of: self.path)).hasPrefix("__share_group_state-")
    }

    /// The path of the segment of an index.
    var segmentPath: String? {
        self.offset.map { "\(FileSystemPort.parent(of: self.path))/\(SegmentFileName.name($0, .log))" }
    }

    /// The file name without the suffixes of temporary and deleted files, and of files that were set aside.
    private static func name(_ path: String) -> String {
        var name = path.split(separator: "/").last.map(String.init) ?? ""
        if let tail = TailMark(fileName: name) { name.removeLast(tail.suffix.count) }
        if let dot = name.lastIndex(of: "."), name[dot...].hasPrefix(SegmentFileName.setAsideSuffix) {
            let number = name[dot...].dropFirst(SegmentFileName.setAsideSuffix.count)
            if number.isEmpty || (number.first == "-" && UInt(number.dropFirst()) != nil) {
                name = String(name[..<dot])
            }
        }
        for suffix in [SegmentFileName.deletedSuffix, SegmentFileName.cleanedSuffix, SegmentFileName.swapSuffix]
        where name.hasSuffix(suffix) {
            name.removeLast(suffix.count)
        }
        return name
    }
}

extension FileSystemPort {
    /// Larger than any file except a segment.
    private static let wholeBytesMax = 1 << 30

    /// The contents of an existing file.
    func wholeContents(of path: String) throws(FileSystemError) -> ByteSlice {
        let file = try self.open(path, .readOnly)
        let size = try file.size()
        guard size <= Self.wholeBytesMax else { throw FileSystemError(.read, errno: 27, path: path) }
        return try file.readSlice(at: 0, count: Int(size))
    }

    /// The contents as text.
    func wholeText(of path: String) throws(FileSystemError) -> String {
        try self.wholeContents(of: path).withUnsafeBytes { String(decoding: $0, as: UTF8.self) }
    }
}
