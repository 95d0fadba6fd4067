import Core

/// Compares the rows of one partition with the log that its table has read, which an election may have replaced since.
///
/// A table that keeps the effect of lost records must report that. Everything else that was observed must be equal.
struct RowComparison {
    typealias Row = RecordLedger.Row

    private let ledger: RecordLedger
    private let forks: [LogFork]
    private let end: Offset
    private let expected: [Row]
    /// The offsets below `end` that may or may not have a row.
    private let unknown: [Range<Offset>]

    /// The table's position is `end`, after a record of `epoch`. Committed records from the end of `log` to `claimedEnd`
    /// were not observed. A transaction that is open at one of `excusedStarts` may have either outcome.
    init(
        end: Offset, epoch: LeaderEpoch, log: BatchList, claimedEnd: Offset, forks: [LogFork],
        excusedStarts: [Offset] = [], ledger: RecordLedger
    ) {
        let batches = Self.batches(leadingTo: end, in: epoch, log: log, forks: forks)
        // The next commit of its producer can commit a transaction whose abort marker was lost. The table keeps it aborted.
        let lostAborts: [Offset] = forks.compactMap { $0.start }
        let found = ledger.rows(
            of: batches, isWhole: claimedEnd == log.endOffset && batches == log.batches,
            forkStarts: excusedStarts, lostAborts: lostAborts)
        var unknown: [Range<Offset>] = found.unknown.filter { $0.lowerBound < end }
        let knownEnd: Offset = batches.last?.endOffset ?? 0
        if knownEnd < end { unknown.append(knownEnd..<end) }
        self.ledger = ledger
        self.forks = forks
        self.end = end
        self.expected = found.rows.filter { $0.record.offset < end }
        self.unknown = unknown
    }

    /// Whether some records below the position are unknown.
    var isPartial: Bool { !self.unknown.isEmpty }

    /// Describes the first difference that has no excuse. The table reports that its topic has lost `lostCount` offsets.
    /// A keyed table may lack the rows below `keysStart`.
    func difference(of rows: [Row], isKeyed: Bool, lostCount: Int64, keysStart: Offset = 0) -> String? {
        let reported: [LogFork] = lostCount > 0 ? self.forks : []
        var found: Set<Row> = []
        var byKey: [UInt64: Row] = [:]
        for row in rows {
            if !found.insert(row).inserted { return "has \(row) twice" }
            if isKeyed, let other = byKey.updateValue(row, forKey: row.record.key) { return "has \(row) and \(other)" }
        }
        var newest: [UInt64: Row] = [:]
        for row in self.expected where isKeyed { newest[row.record.key] = row }
        let known = Set(self.expected)
        var keptCount: Int64 = 0
        for row in rows {
            let offset = row.record.offset
            if isKeyed, row.record.value == nil { return "has \(row)" }
            if let last = newest[row.record.key], last != row, known.contains(row) || !self.mayFollow(row, last) {
                return "has \(row) in place of \(last)"
            }
            if known.contains(row) { continue }
            if let record = self.ledger.row(at: offset, in: row.epoch), record != row {
                return "has \(row) in place of \(record)"
            }
            if offset < self.end, self.unknown.contains(where: { $0.contains(offset) }) { continue }
            guard Self.isLost(row, in: reported) else { return "must not have \(row)" }
            keptCount += 1
        }
        if keptCount > lostCount { return "keeps \(keptCount) lost rows, but reports \(lostCount)" }
        for row in self.expected where !found.contains(row) {
            guard isKeyed else { return "lacks \(row)" }
            guard newest[row.record.key] == row, row.record.value != nil, byKey[row.record.key] == nil else { continue }
            if row.record.offset >= keysStart, !self.mayBeDeleted(row, reported: reported) { return "lacks \(row)" }
        }
        return nil
    }

    private static func isLost(_ row: Row, in forks: [LogFork]) -> Bool {
        let offset = row.record.offset
        let batch = BatchDigest(baseOffset: offset, endOffset: offset + 1, epoch: row.epoch, bytes: 0)
        return forks.contains { $0.givesUp(batch) }
    }

    /// Whether the table can have read `row` after `other`.
    private func mayFollow(_ row: Row, _ other: Row) -> Bool {
        if row.epoch == other.epoch { return row.record.offset > other.record.offset }
        if row.epoch > other.epoch { return true }
        guard self.forks.count > 2 else { return false }
        // A fork must have lost `other` and brought `row` back, and a later one must have lost `row` again.
        var rest: ArraySlice<LogFork> = self.forks[...]
        for lost in [other, row] {
            guard let index = rest.firstIndex(where: { Self.isLost(lost, in: [$0]) }) else { return false }
            rest = rest[(index + 1)...]
        }
        return true
    }

    /// Whether a tombstone that is unknown or lost can have followed the newest known record of a key.
    private func mayBeDeleted(_ row: Row, reported: [LogFork]) -> Bool {
        if self.unknown.contains(where: { $0.lowerBound > row.record.offset }) { return true }
        for fork in reported where row.epoch < fork.epoch || Self.isLost(row, in: reported) {
            var lost: [Row] = []
            for batch in fork.lostBatches { lost += self.ledger.rows(in: batch) ?? [] }
            let offsetCount: Int64 = fork.lost.upperBound - fork.lost.lowerBound
            let markerCount: Int = fork.lostBatches.filter { $0.isMarker }.count
            if Int64(lost.count + markerCount) < offsetCount { return true }
            for other in lost where other.record.key == row.record.key && other.record.value == nil {
                if self.mayFollow(other, row) { return true }
            }
        }
        return false
    }

    /// The present or a former committed log that has the position. If none has, the batches that must precede it.
    private static func batches(leadingTo end: Offset, in epoch: LeaderEpoch, log: BatchList, forks: [LogFork])
        -> [BatchDigest]
    {
        guard let sharedEnd = forks.compactMap({ $0.start }).min() else { return log.batches }
        var logs: [[BatchDigest]] = [log.batches]
        for fork in forks.reversed() {
            guard let first = fork.lostBatches.first, let later = logs.last else { continue }
            let kept: [BatchDigest] = later.filter { $0.endOffset <= first.baseOffset }
            logs.append(kept + fork.lostBatches)
        }
        var longest: [BatchDigest] = log.batches.filter { $0.endOffset <= sharedEnd }
        for batches in logs {
            guard let index = batches.lastIndex(where: { $0.epoch == epoch && $0.baseOffset < end }) else { continue }
            if batches[index].endOffset >= end { return batches }
            if index >= longest.count { longest = Array(batches[...index]) }
        }
        return longest
    }
}
