import Core
import Metadata

/// The changes for one commit, applied to a copy of the table.
struct TableDraft {
    var content: TableContent
    private(set) var added: [TableFile] = []
    private(set) var removed: [TableContent.File] = []
    /// A merge has a snapshot of its own, so that readers of increments do not take its rows for new ones.
    private(set) var isMerge = false
    private let committed: TableLedger

    /// Bounds the size of a manifest.
    private static let addedCountMax = 10_000

    init(_ content: TableContent) {
        self.content = content
        self.committed = content.ledger
    }

    var isChanged: Bool { !self.added.isEmpty || !self.removed.isEmpty || self.content.ledger != self.committed }

    /// Whether the proposal fits into the snapshot of the changes so far.
    func hasRoom(for proposal: TableProposal) -> Bool {
        !self.isChanged
            || (self.isMerge == proposal.ranges.isEmpty
                && self.added.count + proposal.added.count <= Self.addedCountMax)
    }

    /// Takes the whole proposal. After a throw, nothing has changed.
    mutating func take(_ proposal: TableProposal, of topic: TopicImage, at time: Timestamp) throws(TableRefusal) {
        // A sweep may have deleted the files of an earlier generation.
        guard proposal.generation == self.content.key.generation else { throw TableRefusal.stale }
        try self.check(proposal.ranges, of: topic)
        try self.checkFiles(of: proposal)
        var ledger = self.content.ledger
        ledger.keyForms = try proposal.keyForms(after: ledger.keyForms)
        if let rebuild = ledger.rebuild { ledger.rebuild = try rebuild.advanced(by: proposal.ranges, of: topic) }
        if let error = proposal.firstError {
            if ledger.firstError == nil || self.content.errorCount == 0 { ledger.firstError = error }
            ledger.lastErrorAt = time
        }
        self.isMerge = proposal.ranges.isEmpty
        for key in proposal.removed { self.remove(key) }
        for file in proposal.added { self.content.insert(file, sequenceNumber: 0, manifest: nil) }
        self.added += proposal.added
        for range in proposal.ranges {
            ledger.positions[range.partition] = range.end
            ledger.skippedCount = ledger.skippedCount.addingClamped(range.skippedCount)
            ledger.divergedCount = ledger.divergedCount.addingClamped(range.divergedCount)
            if range.skippedCount > 0 || range.divergedCount > 0 { ledger.lostAt = time }
            if range.doubtedCount > 0 { ledger.doubtedAt = time }
            // With a custom partitioner, all ranges seem to have moved keys, so only the first one counts.
            if range.hasMovedKeys, ledger.keysMovedAt == nil { ledger.keysMovedAt = time }
            if self.spreadsKeys(range) { ledger.keysMovedAt = time }
        }
        self.content.ledger = ledger
    }

    /// Whether a keyed table that has rows gets the first records of a partition that is newer than the table.
    private func spreadsKeys(_ range: TableRange) -> Bool {
        let ledger = self.content.ledger
        guard ledger.isKeyed, Int64(range.partition.rawValue) >= ledger.firstPartitionCount else { return false }
        guard (range.start?.offset ?? 0) == 0, range.end.offset > 0 else { return false }
        return ledger.positions.values.contains { $0.offset > 0 }
    }

    /// Removes the files whose rows are all older than `time`.
    mutating func removeFiles(before time: Timestamp) {
        precondition(!self.content.ledger.isKeyed, "a keyed table has no retention")
        for key in self.content.files.filter({ ($0.value.lastTime ?? time) < time }).keys.sorted() {
            if let deletes = self.content.deletes[key] { self.remove(deletes) }
            self.remove(key)
        }
    }

    private mutating func remove(_ key: TableKey) {
        guard let entry = self.content.files.removeValue(forKey: key), entry.manifest != nil else {
            preconditionFailure("only a committed file is removed")
        }
        if let target = entry.file.referencedFile { self.content.deletes[target] = nil }
        self.removed.append(entry)
    }

    private func check(_ ranges: [TableRange], of topic: TopicImage) throws(TableRefusal) {
        try Self.require(Set(ranges.map { $0.partition }).count == ranges.count, "a partition has two ranges")
        for range in ranges {
            // A former leader would take the position of its successor for a divergence, and repeat rows.
            guard topic[range.partition]?.leaderEpoch == range.leaderEpoch else { throw TableRefusal.stale }
            guard range.start == self.content.ledger.positions[range.partition] else { throw TableRefusal.stale }
            let lowest: Offset = range.isCut || range.divergedCount > 0 ? 0 : range.start?.offset ?? 0
            try Self.require(range.end.offset >= lowest, "a range ends before its start")
            try Self.require(range.skippedCount >= 0 && range.divergedCount >= 0, "a range has a negative count")
        }
    }

    private func checkFiles(of proposal: TableProposal) throws(TableRefusal) {
        let keys = proposal.added.map { $0.key } + proposal.removed
        try Self.require(Set(keys).count == keys.count, "a file is named twice")
        // A cut cannot be divided. It adds at most one file for each that the table has.
        let isCut: Bool = proposal.ranges.contains { $0.isCut }
        try Self.require(isCut || proposal.added.count <= Self.addedCountMax, "there are too many files")
        var removed: [TableFile] = []
        for key in proposal.removed {
            guard let entry = self.content.files[key], entry.manifest != nil else { throw TableRefusal.stale }
            removed.append(entry.file)
        }
        for file in proposal.added { try self.check(added: file) }
        try self.checkDeletes(added: proposal.added, removed: removed)
        guard !proposal.ranges.isEmpty else {
            let isComplete = TableContent.rowCount(of: proposal.added) == TableContent.rowCount(of: removed)
            return try Self.require(isComplete, "a merge changes the number of rows")
        }
        try Self.require(keys.isEmpty || proposal.ranges.contains { $0.start != $0.end }, "files cover no records")
        let deletesRows: Bool = !removed.isEmpty || proposal.added.contains { $0.key.kind == .deletes }
        try Self.require(!deletesRows || isCut || self.content.ledger.isKeyed, "an append removes rows")
    }

    private func check(added file: TableFile) throws(TableRefusal) {
        guard self.content.files[file.key] == nil else { throw TableRefusal.stale }
        try Self.require(file.key.generation == self.content.key.generation, "a file is of another generation")
        let isRows = file.key.kind == .rows && file.referencedFile == nil
        let isDeletes = file.key.kind == .deletes && file.referencedFile?.kind == .rows
        try Self.require(isRows || isDeletes, "a file is of the wrong kind")
        do {
            try self.content.metadata.check(file)
        } catch {
            throw TableRefusal.invalid("\(error)")
        }
    }

    /// Afterwards each delete file has its data file, and no data file has two. So of a merge and a delete that race, the
    /// second is refused.
    private func checkDeletes(added: [TableFile], removed: [TableFile]) throws(TableRefusal) {
        let gone = Set(removed.map { $0.key })
        var targets: Set<TableKey> = []
        for file in added {
            guard let key = file.referencedFile else { continue }
            let target: TableFile? = self.content.files[key]?.file ?? added.first(where: { $0.key == key })
            guard let target, !gone.contains(key), targets.insert(key).inserted else { throw TableRefusal.stale }
            let former = self.content.deleteFile(of: key)
            if let former, !gone.contains(former.key) { throw TableRefusal.stale }
            try Self.require(file.rowCount >= (former?.rowCount ?? 0), "deleted rows would return")
            try Self.require(
                file.partition == target.partition && file.rowCount <= target.rowCount, "deletes do not fit their file")
        }
        for file in removed {
            if let deletes = self.content.deletes[file.key], !gone.contains(deletes) { throw TableRefusal.stale }
            guard let key = file.referencedFile else { continue }
            try Self.require(gone.contains(key) || targets.contains(key), "deleted rows would return")
        }
    }

    private static func require(_ holds: Bool, _ reason: String) throws(TableRefusal) {
        if !holds { throw TableRefusal.invalid(reason) }
    }
}
