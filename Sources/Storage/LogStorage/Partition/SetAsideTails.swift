package import ApusCore
import FileSystem
import KafkaPrimitives
import KafkaRecords

/// A directory within a partition directory with the segments that a truncation has removed after an unclean election.
///
/// Its name is `tail.LAST_EPOCH.LEADER_EPOCH.HIGH_WATERMARK.set-aside`. Apus and Kafka ignore it, and it stays until an
/// operator deletes it or its partition is deleted.
package struct TailFolder: Hashable, Sendable {
    /// The latest epoch of the log before the truncation.
    package let lastEpoch: LeaderEpoch
    /// The epoch of the leader that lacks the records.
    package let leaderEpoch: LeaderEpoch
    /// That of the replica before the truncation.
    package let highWatermark: Offset

    package init(lastEpoch: LeaderEpoch, leaderEpoch: LeaderEpoch, highWatermark: Offset) {
        self.lastEpoch = lastEpoch
        self.leaderEpoch = leaderEpoch
        self.highWatermark = highWatermark
    }

    init?(name: String) {
        let parts = name.split(separator: ".")
        guard parts.count == 5, let last = Int32(parts[1]), let leader = Int32(parts[2]), let mark = Int64(parts[3])
        else { return nil }
        self.init(lastEpoch: LeaderEpoch(last), leaderEpoch: LeaderEpoch(leader), highWatermark: Offset(mark))
        guard self.name == name else { return nil }
    }

    package var name: String {
        "tail.\(self.lastEpoch).\(self.leaderEpoch).\(self.highWatermark)\(SegmentFileName.setAsideSuffix)"
    }
}

extension PartitionLog {
    private static let tailPieceBytes = 1 << 20

    /// Makes the following truncation to `offset` keep the records that it removes: copies those of the segment that
    /// will be cut, and lets `retire` move whole segments. The copy survives a power loss when this returns.
    ///
    /// - Parameter offset: nil if all segments will be removed.
    func keepTail(from offset: Offset?, in tail: TailFolder) throws(LogError) {
        let folder = "\(self.folder)/\(tail.name)"
        try self.changing { () throws(LogError) in
            try LogError.storage { () throws(FileSystemError) in
                if try self.fileSystem.attributes(folder) == nil { try self.fileSystem.createDirectory(folder) }
                try self.fileSystem.synchronizeDirectory(self.folder)
            }
            self.tailFolder = folder
            guard let offset, let segment = self.segments.last(where: { $0.baseOffset <= offset }),
                let first = try segment.batch(atOrAfter: offset)
            else { return }
            let source = try segment.openFile()
            let path = "\(folder)/\(SegmentFileName.name(first.baseOffset, .log))"
            try LogError.storage { () throws(FileSystemError) in
                // A crash has interrupted the same truncation after the copy.
                guard try self.fileSystem.attributes(path) == nil else { return }
                try self.copy(source, first.position..<segment.size, to: path)
                try self.fileSystem.synchronizeDirectory(folder)
            }
        }
    }

    /// Moves the log file of a segment that is removed into the folder of `keepTail`. That survives a power loss when
    /// this returns. Returns false for other files, and if no tail is kept.
    func moveToTail(_ slot: FileSlot, of segment: LogSegment) throws(FileSystemError) -> Bool {
        guard let folder = self.tailFolder, slot === segment.log, segment.size > 0 else { return false }
        try slot.file().synchronize()
        try slot.rename(to: "\(folder)/\(SegmentFileName.name(segment.baseOffset, .log))")
        try self.fileSystem.synchronizeDirectory(folder)
        return true
    }

    private func copy(_ source: OpenFile, _ positions: Range<Int>, to path: String) throws(FileSystemError) {
        let partial = path + ".tmp"
        try self.fileSystem.removeIfPresent(partial)
        let target = try self.fileSystem.open(partial, .createNew)
        for position in stride(from: positions.lowerBound, to: positions.upperBound, by: Self.tailPieceBytes) {
            let count = min(Self.tailPieceBytes, positions.upperBound - position)
            let piece = try source.readSlice(at: Int64(position), count: count)
            try target.write(piece.array, at: Int64(position - positions.lowerBound))
        }
        try target.synchronize()
        try self.fileSystem.rename(partial, to: path)
    }

    /// Reads the tails of this log later, without its lock.
    package var setAsideTails: SetAsideTails { SetAsideTails(folder: self.folder, cache: self.cache) }
}

/// The tails in a partition directory.
package struct SetAsideTails: Sendable {
    let folder: String
    let cache: OpenFileCache

    /// What the batch headers of some tails show.
    package struct Summary: Hashable, Sendable {
        package var firstOffset = Offset(.max)
        package var endOffset: Offset = 0
        package var lastEpoch = LeaderEpoch.unknown
        package var highWatermark: Offset = 0
        /// Nil if no batch has a timestamp.
        package var times: ClosedRange<Timestamp>?
        /// Some producers with transactional records or markers.
        package var producers: Set<ProducerID> = []

        fileprivate mutating func add(_ batch: StoredBatch, producersMax: Int) {
            self.firstOffset = min(self.firstOffset, batch.baseOffset)
            self.endOffset = max(self.endOffset, batch.lastOffset + 1)
            self.lastEpoch = max(self.lastEpoch, batch.leaderEpoch)
            if let header = batch.header, header.isTransactional, self.producers.count < producersMax {
                self.producers.insert(header.producerID)
            }
            guard batch.maxTimestamp >= 0 else { return }
            // In other batches the base timestamp is not that of a record.
            let base = batch.header.flatMap {
                $0.timestampType == .createTime && !$0.hasDeleteHorizon && $0.baseTimestamp >= 0
                    ? $0.baseTimestamp : nil
            }
            let first = min(base ?? batch.maxTimestamp, batch.maxTimestamp, self.times?.lowerBound ?? Timestamp(.max))
            self.times = first...max(batch.maxTimestamp, self.times?.upperBound ?? 0)
        }
    }

    /// The records that were set aside because of the election that began `leaderEpoch`; nil if there are none. Blocks on
    /// the disk. A damaged segment counts up to its damage.
    package func summary(ofElection leaderEpoch: LeaderEpoch, producersMax: Int) throws(LogError) -> Summary? {
        var summary = Summary()
        for entry in try self.list(self.folder) where entry.isDirectory {
            guard let tail = TailFolder(name: entry.name), tail.lastEpoch < leaderEpoch, leaderEpoch <= tail.leaderEpoch
            else { continue }
            summary.highWatermark = max(summary.highWatermark, tail.highWatermark)
            let path = "\(self.folder)/\(entry.name)"
            for file in try self.list(path) where SegmentFileName.parse(file.name)?.kind == .log && !file.isDirectory {
                try self.scan("\(path)/\(file.name)") { summary.add($0, producersMax: producersMax) }
            }
        }
        return summary.firstOffset < summary.endOffset ? summary : nil
    }

    private func list(_ path: String) throws(LogError) -> [(name: String, isDirectory: Bool)] {
        let entries = try LogError.storage { () throws(FileSystemError) in try self.cache.fileSystem.list(path) }
        return entries.map { (name: $0.name, isDirectory: $0.isDirectory) }.sorted { $0.name < $1.name }
    }

    private func scan(_ path: String, _ visit: (StoredBatch) -> Void) throws(LogError) {
        let fileSystem = self.cache.fileSystem
        let attributes = try LogError.storage { () throws(FileSystemError) in try fileSystem.attributes(path) }
        guard let attributes else { return }
        let file = try LogError.storage { () throws(FileSystemError) in try fileSystem.open(path, .readOnly) }
        var cursor = StoredBatchCursor(file: file, from: 0, to: Int(attributes.size))
        do throws(LogError) {
            while let batch = try cursor.next() { visit(batch) }
        } catch {
            guard error.code == .corruptBatch else { throw error }
        }
    }
}
