import Core
import System

/// Opens the log in a partition directory.
struct LogOpener {
    var origin: PartitionLog.Origin
    let cache: OpenFileCache
    let now: Timestamp
    var segments: [LogSegment] = []
    var replacedOffsets: [Range<Offset>] = []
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
    var spareHeadersEnd: Offset = 0
    /// False if any gap is expected, because Kafka has written the log or the log is new.
    var areGapsRecorded: Bool
    /// Where the log has ended at a clean shutdown; nil after a crash, or without a checkpoint.
    let closedEnd: Offset?
    var hasMetGap = false
    var storeMark: StoreMark?
    /// The end of the last batch read; nil if the previous segment was not read.
    var batchesEnd: Offset?
    /// The log files that were renamed for deletion, by their old names.
    var retiredLogs: Set<String> = []
    var folder: String { self.origin.folder }
    var fileSystem: FileSystemPort { self.cache.fileSystem }

    init(origin: PartitionLog.Origin, cache: OpenFileCache, now: Timestamp) {
        self.origin = origin
        self.cache = cache
        self.now = now
        self.random = SeededRandom(seed: origin.seed)
        self.closedEnd = origin.isClean && origin.recoveryPoint > 0 ? origin.recoveryPoint : nil
        self.areGapsRecorded = !origin.mayHaveGaps
    }

    mutating func open() throws(LogError) -> PartitionLog {
        if self.origin.isNew {
            self.isTableCurrent = true
            try self.recordGaps(endOffset: 0)
            return try self.assemble(startOffset: 0, endOffset: 0)
        }
        let entries = try self.tidiedEntries()
        var sizes: [String: Int64] = [:]
        for entry in entries { sizes[entry.name] = entry.size }
        let lowered = try LogError.storage { () throws(FileSystemError) in
            try LoweredRecoveryPoint.read(folder: self.folder, self.fileSystem)
        }
        if let lowered { self.origin.recoveryPoint = min(self.origin.recoveryPoint, lowered.recoveryPoint) }
        try self.readMarks(sizes: sizes)
        let damagedBases = try self.loadSegments(entries, sizes: sizes)
        try self.readGaps(sizes, lowered: lowered)
        try self.setReplacedSegmentsAside(sizes: &sizes)
        var damaged = Set(self.segments.indices.filter { damagedBases.contains(self.segments[$0].baseOffset) })
        try self.checkFlushedSegments(sizes: sizes)
        let listSize = sizes[ListedTransactionIndex.fileName]
        let isListExpected = (sizes[CompactionGaps.markName] ?? 0) > 0
        let listed = try LogError.storage { () throws(FileSystemError) -> [ListedTransactionIndex]? in
            guard let size = listSize else { return isListExpected ? nil : [] }
            return try ListedTransactionIndex.read(folder: self.folder, size: size, self.fileSystem)
        }
        damaged.formUnion(self.segmentsWithLostAborts(listed))
        damaged.formUnion(try self.segmentsWithRemovedAborts() + self.segmentsWithLostTimes())
        let stored = try LogError.storage { () throws(FileSystemError) in
            try LeaderEpochCheckpoint.read(folder: self.folder, self.fileSystem)
        }
        self.storedEpochs = stored ?? LeaderEpochCache()
        self.epochs = self.storedEpochs
        let snapshots = try self.listSnapshots(sizes: sizes)
        let startOffset = try self.startOffset()
        let hasSpare = sizes[SpareSnapshot.name] != nil
        let isSpareValid = try self.checkFirstSnapshot(logStartOffset: startOffset, hasSpare: hasSpare)
        // The file may be from before the log skipped records. Uncut, its last epoch would hide a lower one in the batches.
        _ = self.epochs.truncate(before: startOffset)
        try self.recover(damaged: damaged, areEpochsLost: stored == nil)
        let endOffset = try self.settleEnd(start: startOffset)
        try self.restoreEpochs(in: startOffset..<endOffset)
        if let last = self.segments.last {
            try last.checkChangeable()
            try LogError.storage { () throws(FileSystemError) in try last.reopen() }
        }
        try self.recordGaps(endOffset: endOffset)
        let log = try self.assemble(startOffset: startOffset, endOffset: endOffset)
        self.reportRemoved(snapshots: Set(snapshots).subtracting(log.producers.snapshots).sorted())
        if !isSpareValid {
            if hasSpare { try log.removeSpareSnapshot() }
            try log.replaceLostSnapshot()
            try log.writeSpareSnapshot()
        }
        if listed == nil, listSize != nil { try self.remove([ListedTransactionIndex.fileName], cause: "it is damaged") }
        log.listedTransactionIndexes = listSize == nil || isListExpected ? listed : nil
        log.lowered = lowered
        if !self.origin.isClean { log.replacedOffsets = self.replacedOffsets }
        log.storeMark = self.storeMark
        try log.lowerRecoveryPoint()
        try self.passGaps(to: log)
        // Earlier releases wrote no mark.
        if log.configuration.storage == .tiered, log.hasRemoteRecords { try log.changeStoreMark { _ in } }
        try log.noteLocalPolicy()
        if sizes[CompactedRange.fileName] != nil { try log.forgetRemovedRanges() }
        return log
    }

    /// Reads the small files that say where the log starts.
    private mutating func readMarks(sizes: [String: Int64]) throws(LogError) {
        do throws(FileSystemError) {
            if sizes[LogStartFile.name] != nil {
                let start = try LogStartFile.read(folder: self.folder, self.fileSystem)
                self.origin.logStartOffset = max(self.origin.logStartOffset, start)
            }
            if sizes[StoreMark.name] != nil {
                self.storeMark = try StoreMark.read(folder: self.folder, self.fileSystem)
            }
        } catch {
            throw LogError(error)
        }
    }

    private func reportRemoved(snapshots: [Offset]) {
        guard !snapshots.isEmpty else { return }
        self.origin.report(
            RecoveryNotice(
                .removesFiles, snapshots.map { SegmentFileName.name($0, .producerSnapshot) },
                cause: "the producer snapshots are outdated or damaged"))
    }

    /// Deletes the producer snapshots that are useless, and returns the offsets of all that there were.
    private mutating func listSnapshots(sizes: [String: Int64]) throws(LogError) -> [Offset] {
        let snapshots = sizes.keys.compactMap { SegmentFileName.parse($0) }
            .filter { $0.kind == .producerSnapshot }.map(\.offset).sorted()
        self.producers = ProducerStates(table: ProducerStateTable(), snapshots: snapshots)
        // The batches after an earlier one are gone, so its open transactions would never end.
        let firstOffset = self.segments.first?.baseOffset ?? 0
        _ = try LogError.storage { () throws(FileSystemError) in
            try self.producers.removeSnapshots(folder: self.folder, self.fileSystem) {
                $0 < firstOffset || sizes[SegmentFileName.name($0, .producerSnapshot)] == 0
            }
        }
        return snapshots
    }

    private func startOffset() throws(LogError) -> Offset {
        let first = self.segments.first?.baseOffset ?? self.origin.logStartOffset
        let isLocal = self.origin.configuration.storage == .local
        let floor = isLocal ? self.storeMark?.startAsLocal(self.origin.configuration) ?? first : 0
        let known = try LogError.storage { [folder, fileSystem] () throws(FileSystemError) in
            floor >= first ? first : min(first, max(floor, try RestartOffset.read(folder: folder, fileSystem)))
        }
        return max(self.origin.logStartOffset, known)
    }

    /// The log end offset of the recovered segments.
    private mutating func settleEnd(start: Offset) throws(LogError) -> Offset {
        var end = try self.endOffset()
        if let last = self.segments.last, last.hasIndexEntry(atOrAfter: end) {
            self.batchesEnd = nil
            _ = try self.recover(last)
            end = try self.endOffset()
        }
        if max(start, end) < self.origin.recoveryPoint, self.origin.recoveryPoint.rawValue < .max {
            self.origin.report(
                RecoveryNotice(
                    .missesRecords, [], cause: "the log ends before the offset up to which it was flushed",
                    firstOffset: max(start, end), lastOffset: self.origin.recoveryPoint - 1))
        }
        guard end < start else { return end }
        // The records above the log start offset were lost, so there is nothing left to keep.
        try self.removeSegments(from: 0, .removesRecords, cause: "they are below the log start offset \(start)")
        return start
    }

    private func endOffset() throws(LogError) -> Offset {
        guard let last = self.segments.last else { return self.origin.logStartOffset }
        do throws(LogError) {
            let end = try last.endOffset()
            // No checksum covers the offset of a batch, but a clean shutdown has noted the end.
            if let closedEnd = self.closedEnd, end != closedEnd, self.batchesEnd == nil {
                try self.checkBatches(of: last)
            }
            return end
        } catch {
            guard error.code == .corruptBatch else { throw error }
            throw LogError(
                .corruptBatch,
                "\(last.log.path) is damaged (\(error.message)); restore it, or delete its .index file to have it "
                    + "truncated at the damage")
        }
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
        let emptiedEpoch = startOffset == endOffset && endOffset > 0 ? self.emptiedEpoch(at: endOffset) : nil
        // In this order, a log that starts at its end has no epoch.
        _ = self.epochs.truncate(before: startOffset)
        _ = self.epochs.truncate(to: endOffset)
        let log = PartitionLog(
            folder: self.folder, configuration: self.origin.configuration, cache: self.cache,
            segments: self.segments, logStartOffset: startOffset, logEndOffset: endOffset,
            recoveryPoint: self.origin.recoveryPoint, epochs: self.epochs, producers: self.producers,
            isFolderNew: !self.origin.isClean, random: self.random)
        log.report = self.origin.report
        log.emptiedEpoch = emptiedEpoch
        if log.rankingEpochs != self.storedEpochs { try log.writeEpochs() }
        try log.settleProducers(isCurrent: self.isTableCurrent, now: self.now)
        return log
    }

    /// Loads all segments. Returns the base offsets of those with damaged index files.
    mutating func loadSegments(_ entries: [Entry], sizes: [String: Int64]) throws(LogError) -> Set<Offset> {
        var logs: [(base: Offset, isLink: Bool)] = []
        for entry in entries {
            if case .numbered(let base, .log) = entry.meaning { logs.append((base, entry.isLink)) }
        }
        try self.removeOrphans(entries, bases: Set(logs.map(\.base)))
        var damaged: Set<Offset> = []
        for (base, isLink) in logs.sorted(by: { $0.base < $1.base }) {
            let segment = LogSegment.new(
                folder: self.folder, baseOffset: base, configuration: self.origin.configuration, now: self.now,
                random: &self.random, cache: self.cache)
            segment.isLink = isLink
            let path = segment.log.path
            let attributes = try LogError.storage { () throws(FileSystemError) in try self.fileSystem.attributes(path) }
            let condition = try segment.load(
                sizes: sizes, modified: Timestamp(attributes?.modified ?? 0), configuration: self.origin.configuration)
            if segment.size == 0, !segment.isUnused {
                self.origin.report(
                    RecoveryNotice(
                        .missesRecords, [SegmentFileName.name(base, .log)],
                        cause: "the segment is empty, but its indexes are not", firstOffset: base))
            }
            if condition == .damaged { damaged.insert(base) }
            self.segments.append(segment)
        }
        return damaged
    }

    /// Deletes indexes without a segment. An interrupted deletion leaves them, and so does the loss of a segment.
    private func removeOrphans(_ entries: [Entry], bases: Set<Offset>) throws(LogError) {
        var orphans: [Offset: [String]] = [:]
        for entry in entries {
            guard case .numbered(let base, let kind) = entry.meaning, kind != .producerSnapshot, !bases.contains(base)
            else { continue }
            orphans[base, default: []].append(entry.name)
        }
        for (base, names) in orphans.sorted(by: { $0.key < $1.key }) {
            let name = SegmentFileName.name(base, .log)
            if !self.retiredLogs.contains(name), base >= self.origin.logStartOffset {
                self.origin.report(
                    RecoveryNotice(
                        .missesRecords, [name], cause: "the segment is gone, but its indexes are there",
                        firstOffset: base,
                        lastOffset: bases.filter { $0 > base }.min().map { $0 - 1 }))
            }
            try self.remove(names, cause: "their segment is gone")
        }
    }
}
