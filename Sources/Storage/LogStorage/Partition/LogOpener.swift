import ApusCore
import FileSystem

/// Opens the log in a partition directory.
struct LogOpener {
    var origin: PartitionLog.Origin
    let cache: OpenFileCache
    let now: Timestamp
    var segments: [LogSegment] = []
    var epochs = LeaderEpochCache()
    /// The epochs in the file, which is replaced if recovery finds others.
    var storedEpochs = LeaderEpochCache()
    var producers = ProducerStates(table: ProducerStateTable(), snapshots: [])
    /// Whether the producer state is complete up to its end offset.
    var isTableCurrent = false
    var random: SeededRandom
    /// The leader epoch of the last batch read. Later batches must not have a smaller one.
    var latestEpoch = LeaderEpoch.unknown
    /// Batches up to here may follow gaps; see `CompactionGaps`.
    var copiedGapsEnd: Offset = -1
    var compactedGapsEnd: Offset = -1
    var folder: String { self.origin.folder }
    var fileSystem: FileSystemPort { self.cache.fileSystem }

    init(origin: PartitionLog.Origin, cache: OpenFileCache, now: Timestamp) {
        self.origin = origin
        self.cache = cache
        self.now = now
        self.random = SeededRandom(seed: origin.seed)
    }

    mutating func open() throws(LogError) -> PartitionLog {
        if self.origin.isNew {
            self.isTableCurrent = true
            return try self.assemble(startOffset: 0, endOffset: 0)
        }
        var sizes = try self.tidiedFiles()
        let lowered = try LogError.storage { () throws(FileSystemError) in
            try LoweredRecoveryPoint.read(folder: self.folder, self.fileSystem)
        }
        if let lowered { self.origin.recoveryPoint = min(self.origin.recoveryPoint, lowered.recoveryPoint) }
        try LogError.storage { () throws(FileSystemError) in
            self.copiedGapsEnd = try CompactionGaps.copied.readEnd(folder: self.folder, self.fileSystem)
            self.compactedGapsEnd = try CompactionGaps.compacted.readEnd(folder: self.folder, self.fileSystem)
        }
        let damaged = try self.loadSegments(&sizes)
        let stored = try LogError.storage { () throws(FileSystemError) in
            try LeaderEpochCheckpoint.read(folder: self.folder, self.fileSystem)
        }
        self.storedEpochs = stored ?? LeaderEpochCache()
        self.epochs = self.storedEpochs
        self.producers = ProducerStates(
            table: ProducerStateTable(),
            snapshots: sizes.keys.compactMap { SegmentFileName.parse($0) }
                .filter { $0.kind == .producerSnapshot }.map(\.offset).sorted())
        try self.recover(damaged: damaged, areEpochsLost: stored == nil)
        var endOffset = try self.segments.last?.endOffset() ?? self.origin.logStartOffset
        if let last = self.segments.last, last.hasIndexEntry(atOrAfter: endOffset) {
            _ = try self.recover(last)
            endOffset = try last.endOffset()
        }
        let first = self.segments.first?.baseOffset ?? self.origin.logStartOffset
        let startOffset = max(self.origin.logStartOffset, first)
        if endOffset < startOffset {
            // The records above the log start offset were lost, so there is nothing left to keep.
            try self.removeSegments(from: 0)
            endOffset = startOffset
        }
        if let last = self.segments.last {
            try LogError.storage { () throws(FileSystemError) in try last.reopen() }
        }
        let log = try self.assemble(startOffset: startOffset, endOffset: endOffset)
        log.lowered = lowered
        try log.lowerRecoveryPoint()
        log.copiedGapsEnd = self.copiedGapsEnd
        try log.forgetRemovedGaps()
        return log
    }

    mutating func assemble(
        startOffset: Offset, endOffset: Offset
    ) throws(LogError) -> PartitionLog {
        if self.segments.isEmpty {
            let segment = LogSegment.new(
                folder: self.folder, baseOffset: endOffset, configuration: self.origin.configuration, now: self.now,
                random: &self.random, cache: self.cache)
            _ = try LogError.storage { () throws(FileSystemError) in try segment.log.create() }
            self.segments = [segment]
        }
        _ = self.epochs.truncate(to: endOffset)
        _ = self.epochs.truncate(before: startOffset)
        let log = PartitionLog(
            folder: self.folder, configuration: self.origin.configuration, cache: self.cache,
            segments: self.segments, logStartOffset: startOffset, logEndOffset: endOffset,
            recoveryPoint: self.origin.recoveryPoint, epochs: self.epochs, producers: self.producers,
            isFolderNew: !self.origin.isClean, random: self.random)
        if self.epochs != self.storedEpochs { try log.writeEpochs() }
        try log.settleProducers(isCurrent: self.isTableCurrent, now: self.now)
        return log
    }

    /// Loads all segments. Returns the indexes of those with damaged index files.
    mutating func loadSegments(_ sizes: inout [String: Int64]) throws(LogError) -> Set<Int> {
        let logs = sizes.keys.compactMap { SegmentFileName.parse($0) }.filter { $0.kind == .log }.map(\.offset)
        let bases = Set(logs)
        // An index without its segment is left from an interrupted deletion.
        for name in sizes.keys.sorted() {
            guard let file = SegmentFileName.parse(name), file.kind != .producerSnapshot, !bases.contains(file.offset)
            else { continue }
            try LogError.storage { () throws(FileSystemError) in try self.fileSystem.remove("\(self.folder)/\(name)") }
        }
        var damaged: Set<Int> = []
        for (index, base) in logs.sorted().enumerated() {
            let segment = LogSegment.new(
                folder: self.folder, baseOffset: base, configuration: self.origin.configuration, now: self.now,
                random: &self.random, cache: self.cache)
            let path = segment.log.path
            let attributes = try LogError.storage { () throws(FileSystemError) in try self.fileSystem.attributes(path) }
            let condition = try segment.load(sizes: sizes, modified: Timestamp(attributes?.modified ?? 0))
            if condition == .damaged { damaged.insert(index) }
            self.segments.append(segment)
        }
        return damaged
    }

    func remove(_ segment: LogSegment) throws(LogError) {
        try LogError.storage { () throws(FileSystemError) in
            for slot in segment.slots {
                slot.close()
                try self.fileSystem.removeIfPresent(slot.path)
            }
        }
    }
}
