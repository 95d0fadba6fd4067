import Core

/// What the name of an entry in a partition directory stands for. Only names that Kafka or Apus write have a meaning.
enum EntryName: Hashable {
    /// A file of a segment, or a producer snapshot.
    case numbered(Offset, SegmentFileName.Kind)
    /// The same with the suffix `.cleaned`.
    case cleaned(Offset)
    /// The same with the suffix `.swap`.
    case swap(Offset, SegmentFileName.Kind)
    /// A small file with state of the log, which is only ever replaced as a whole.
    case state
    /// A file that was being deleted or written when the process ended.
    case leftover
    /// A file that the log does not read: the topic id, the quorum state, a snapshot of the metadata, a lost tail.
    case external
    /// Looks like the log file of a segment, with another number of digits or in upper case.
    case misspelledLog(Offset)
    case unknown

    private static let stateNames: Set<String> = Set(
        CompactionGaps.allCases.map(\.rawValue) + [
            LeaderEpochCheckpoint.name, LoweredRecoveryPoint.name, CompactionGaps.markName,
            ListedTransactionIndex.fileName, RestartOffset.name, CompactedRange.fileName, StoreMark.name,
            SpareSnapshot.name, LogStartFile.name, BinFile.offsets.rawValue, BinFile.start.rawValue,
        ])
    private static let externalNames: Set<String> = [
        PartitionMetadata.name, QuorumState.fileName, LogDirectory.cacheMarkName, LogDirectory.recreatedMarkName,
    ]
    /// The length of a `SnapshotID` in a name.
    private static let snapshotIDLength = 31

    init(_ name: String) {
        func stem(before suffix: String) -> String? {
            name.hasSuffix(suffix) ? String(name.dropLast(suffix.count)) : nil
        }
        if let file = SegmentFileName.parse(name) {
            self = .numbered(file.offset, file.kind)
        } else if Self.stateNames.contains(name) {
            self = .state
        } else if Self.externalNames.contains(name) || SnapshotID(fileName: name) != nil
            || TailMark(fileName: name) != nil
        {
            self = .external
        } else if let file = stem(before: SegmentFileName.cleanedSuffix).flatMap(SegmentFileName.parse) {
            self = .cleaned(file.offset)
        } else if let file = stem(before: SegmentFileName.swapSuffix).flatMap(SegmentFileName.parse),
            file.kind != .producerSnapshot
        {
            self = .swap(file.offset, file.kind)
        } else if let stem = stem(before: SegmentFileName.deletedSuffix) {
            self = SegmentFileName.parse(stem) != nil || SnapshotID(fileName: stem) != nil ? .leftover : .unknown
        } else if let stem = stem(before: ".due.tmp") ?? stem(before: ".tmp") {
            let isKnown =
                SegmentFileName.parse(stem)?.kind == .producerSnapshot || Self.stateNames.contains(stem)
                || Self.externalNames.contains(stem)
            self = isKnown ? .leftover : .unknown
        } else if let stem = stem(before: SnapshotID.suffix + SnapshotID.partSuffix) {
            // Kafka adds random digits to the id.
            let id = SnapshotID(fileName: String(stem.prefix(Self.snapshotIDLength)) + SnapshotID.suffix)
            self = id != nil && stem.dropFirst(Self.snapshotIDLength).allSatisfy(\.isNumber) ? .leftover : .unknown
        } else if name.lowercased().hasSuffix(".log"), let offset = Int64(name.dropLast(4)), offset >= 0 {
            self = .misspelledLog(Offset(offset))
        } else {
            self = .unknown
        }
    }
}
