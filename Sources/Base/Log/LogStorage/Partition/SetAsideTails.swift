package import Core
import System
import Wire

/// The part of a file name that marks records which a truncation has removed after an unclean election.
///
/// The files are named `N.log.tail_LASTEPOCH_LEADEREPOCH_HIGHWATERMARK[_DIVERGENCE].set-aside`, and have the format of a
/// segment. Kafka ignores them. Apus serves no record from them, but reads them for loss reports, and their names for
/// `trustedHighWatermark`. They stay until an operator deletes them or their partition is deleted.
package struct TailMark: Hashable, Sendable {
    /// The latest epoch of the log before the truncation.
    package let lastEpoch: LeaderEpoch
    /// The epoch of the leader that lacks the records.
    package let leaderEpoch: LeaderEpoch
    /// That of the replica before the truncation; -1 if the log could not be compared with the leader's.
    package var highWatermark: Offset
    /// The first offset that the leader lacks, if the files may begin at another one.
    package var divergence: Offset?

    package init(lastEpoch: LeaderEpoch, leaderEpoch: LeaderEpoch, highWatermark: Offset) {
        self.lastEpoch = lastEpoch
        self.leaderEpoch = leaderEpoch
        self.highWatermark = highWatermark
    }

    /// Nil unless the name is that of a tail.
    package init?(fileName: String) {
        let parts = fileName.split(separator: ".")
        guard parts.count == 4, let base = Int64(parts[0]), base >= 0 else { return nil }
        let numbers = parts[2].split(separator: "_")
        guard numbers.count >= 4, let last = Int32(numbers[1]), let leader = Int32(numbers[2]),
            let mark = Int64(numbers[3])
        else { return nil }
        self.init(lastEpoch: LeaderEpoch(last), leaderEpoch: LeaderEpoch(leader), highWatermark: Offset(mark))
        if numbers.count == 5, let offset = Int64(numbers[4]), offset >= 0 { self.divergence = Offset(offset) }
        guard self.fileName(Offset(base)) == fileName else { return nil }
    }

    /// The offsets from a tail's start up to the high watermark in its name; nil if there are none.
    static func committedOffsets(fileName: String) -> Range<Offset>? {
        guard let mark = TailMark(fileName: fileName), let base = Int64(fileName.prefix { $0 != "." }) else {
            return nil
        }
        let start = mark.divergence ?? Offset(base)
        return start < mark.highWatermark ? start..<mark.highWatermark : nil
    }

    /// What follows the name of a segment.
    package var suffix: String {
        let divergence = self.divergence.map { "_\($0)" } ?? ""
        return ".tail_\(self.lastEpoch)_\(self.leaderEpoch)_\(self.highWatermark)\(divergence)"
            + SegmentFileName.setAsideSuffix
    }

    func fileName(_ baseOffset: Offset) -> String { SegmentFileName.name(baseOffset, .log) + self.suffix }
}

extension PartitionLog {
    private static let tailPieceBytes = 1 << 20

    /// Makes the following truncation to `offset` keep the records that it removes: copies those of the segment that
    /// will be cut, and lets `retire` rename whole segments. The copy survives a power loss when this returns.
    /// It needs free space for up to one segment.
    ///
    /// - Parameter offset: nil if all segments will be removed.
    func keepTail(from offset: Offset?, as tail: TailMark) throws(LogError) {
        // A directory without its topic id becomes a stray, whose tails no loss report would name.
        try self.synchronizeIdentity()
        try self.changing { () throws(LogError) in
            self.tailMark = tail
            guard let offset, let segment = self.segments.last(where: { $0.baseOffset <= offset }),
                let first = try segment.batch(atOrAfter: offset)
            else { return }
            let source = try segment.openFile()
            let path = "\(self.folder)/\(tail.fileName(first.baseOffset))"
            try LogError.storage { () throws(FileSystemError) in
                // The copy exists if a crash has interrupted the same truncation, but its name may not be durable.
                if try self.fileSystem.attributes(path) == nil {
                    try self.copy(source, first.position..<segment.size, to: path)
                }
                try self.fileSystem.synchronizeDirectory(self.folder)
            }
        }
    }

    /// Renames the log file of a segment that is removed after `keepTail`. That survives a power loss when
    /// this returns. Returns false without a file call if no tail is kept.
    func moveToTail(_ segment: LogSegment) throws(FileSystemError) -> Bool {
        let slot = segment.log
        guard let tail = self.tailMark, segment.size > 0, try self.fileSystem.attributes(slot.path) != nil else {
            return false
        }
        defer { slot.close() }
        try slot.file().synchronize()
        try slot.rename(to: "\(self.folder)/\(tail.fileName(segment.baseOffset))")
        try self.fileSystem.synchronizeDirectory(self.folder)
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

    /// The high watermark with which the log opens. A checkpoint from before a truncation of committed records says nothing
    /// about the records that have their offsets now.
    package func trustedHighWatermark(checkpointed: Offset) -> Offset {
        // The highest tail comes first, because it can lower the mark into the tail of a later truncation.
        self.replacedOffsets.sorted { $0.upperBound > $1.upperBound }.reduce(checkpointed) { mark, replaced in
            mark <= replaced.upperBound ? min(mark, replaced.lowerBound) : mark
        }
    }

    /// Reads the tails of this log later, without its lock.
    package var setAsideTails: SetAsideTails { SetAsideTails(folders: [self.folder], cache: self.cache) }
}

/// The tails of a replica.
package struct SetAsideTails: Sendable {
    /// The paths of its partition directory, and of those that it had before.
    package var folders: [String]
    let cache: OpenFileCache

    /// What the batch headers of some tails show.
    package struct Summary: Hashable, Sendable {
        package var firstOffset = Offset(.max)
        package var endOffset: Offset = 0
        package var lastEpoch = LeaderEpoch.unknown
        /// -1 if that of a mark is.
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
        for folder in self.folders {
            let entries = try LogError.storage { () throws(FileSystemError) in try self.cache.fileSystem.list(folder) }
            for name in entries.filter({ !$0.isDirectory }).map(\.name).sorted() {
                guard let tail = TailMark(fileName: name), tail.lastEpoch < leaderEpoch, leaderEpoch <= tail.leaderEpoch
                else { continue }
                let isCompared = summary.highWatermark >= 0 && tail.highWatermark >= 0
                summary.highWatermark = isCompared ? max(summary.highWatermark, tail.highWatermark) : Offset(-1)
                if let offset = tail.divergence { summary.firstOffset = min(summary.firstOffset, offset) }
                let first: Offset = tail.divergence ?? 0
                try self.scan("\(folder)/\(name)") { batch in
                    if batch.lastOffset >= first { summary.add(batch, producersMax: producersMax) }
                }
            }
        }
        return summary.firstOffset < summary.endOffset ? summary : nil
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
