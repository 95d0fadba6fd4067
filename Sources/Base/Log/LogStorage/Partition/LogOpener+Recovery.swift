import Core
import System
import Wire

extension LogOpener {
    /// Reads the segments that need recovery in order, and truncates the log at the first damaged batch.
    mutating func recover(damaged: Set<Int>, areEpochsLost: Bool) throws(LogError) {
        let unflushed = self.segments.lastIndex { $0.baseOffset <= self.origin.recoveryPoint } ?? 0
        for index in self.segments.indices {
            let isUnflushed = !self.origin.isClean && index >= unflushed
            guard isUnflushed || damaged.contains(index) || areEpochsLost else {
                self.batchesEnd = nil
                continue
            }
            if isUnflushed, index > unflushed, let cause = try self.discontinuity(at: index) {
                return try self.removeSegments(from: index, .setsRecordsAside, cause: cause)
            }
            let name = SegmentFileName.name(self.segments[index].baseOffset, .log)
            if !isUnflushed, damaged.contains(index) {
                self.origin.report(RecoveryNotice(.rebuildsIndexes, [name], cause: "an index is missing or damaged"))
            }
            // The epochs in the batches take precedence, because the file may be older or newer.
            if isUnflushed, index == unflushed { _ = self.epochs.truncate(to: self.segments[index].baseOffset) }
            if try self.recover(self.segments[index]) { continue }
            // Records below the log start offset are deleted, so their damage costs no others.
            let next = self.segments[(index + 1)...].first
            if !isUnflushed, let next, next.baseOffset <= self.origin.logStartOffset { continue }
            return try self.removeSegments(
                from: index + 1, .setsRecordsAside, cause: "they follow the damage in \(name)")
        }
    }

    /// Where recovery would end a log without gaps, and the damage there. Changes no file, but uses up the opener.
    mutating func soundEnd(ofSegments bases: [Offset]) throws(LogError) -> (offset: Offset, damage: String?) {
        var end: Offset = bases.first ?? 0
        for base in bases {
            let name = SegmentFileName.name(base, .log)
            if base != end, self.segments.last?.relative(base) != nil { return (end, "the next segment is \(name)") }
            end = base
            let segment = LogSegment.new(
                folder: self.folder, baseOffset: base, configuration: self.origin.configuration, now: self.now,
                random: &self.random, cache: self.cache)
            self.segments = [segment]
            let (path, fileSystem) = (segment.log.path, self.fileSystem)
            let attributes = try LogError.storage { () throws(FileSystemError) in try fileSystem.attributes(path) }
            guard let attributes, attributes.isRegularFile else { return (end, "\(name) is not a regular file") }
            let file = try LogError.storage { () throws(FileSystemError) in try fileSystem.open(path, .readOnly) }
            var cursor = StoredBatchCursor(file: file, from: 0, to: Int(attributes.size))
            var fault = ""
            while let batch = try self.nextSound(&cursor, expected: end, in: segment, file, fault: &fault) {
                self.latestEpoch = max(self.latestEpoch, batch.leaderEpoch)
                end = batch.lastOffset + 1
            }
            if !fault.isEmpty { return (end, "\(name): \(fault)") }
        }
        return (end, nil)
    }

    /// Throws `corruptBatch` unless recovery would keep all batches of the segment. Changes no file.
    func checkBatches(of segment: LogSegment) throws(LogError) {
        let file = try segment.openFile()
        var cursor = StoredBatchCursor(file: file, from: 0, to: segment.size)
        var (expected, fault) = (segment.baseOffset, "")
        while let batch = try self.nextSound(&cursor, expected: expected, in: segment, file, fault: &fault) {
            expected = batch.lastOffset + 1
        }
        guard fault.isEmpty else { throw LogError(.corruptBatch, fault) }
    }

    /// Removes the segments from `index` on, durably. With `setsRecordsAside`, their records stay on the disk: they may be
    /// intact, and the only copy.
    mutating func removeSegments(from index: Int, _ kind: RecoveryNotice.Kind, cause: String) throws(LogError) {
        guard index < self.segments.count else { return }
        let used = self.segments[index...].filter { $0.size > 0 }
        let names = self.segments[index...].map { SegmentFileName.name($0.baseOffset, .log) }
        if let first = used.first, let last = used.last {
            let lastOffset = try last.lastOffset(from: [Int(last.offsetIndex.last?.position ?? 0)], to: last.size)
            self.origin.report(
                RecoveryNotice(
                    kind, names, cause: cause, firstOffset: first.baseOffset, lastOffset: lastOffset,
                    byteCount: used.reduce(0) { $0 + $1.size }))
        } else {
            self.origin.report(RecoveryNotice(.removesFiles, names, cause: cause))
        }
        // From the end, so that another crash leaves no gap.
        while self.segments.count > index {
            let segment = self.segments.removeLast()
            let isKept = kind == .setsRecordsAside && segment.size > 0
            try LogError.storage { () throws(FileSystemError) in
                for slot in segment.slots.reversed() {
                    slot.close()
                    if !isKept || slot !== segment.log { try self.fileSystem.removeIfPresent(slot.path) }
                }
            }
            if isKept { try self.setAside(SegmentFileName.name(segment.baseOffset, .log)) }
        }
        try LogError.storage { () throws(FileSystemError) in try self.fileSystem.synchronizeDirectory(self.folder) }
    }

    /// Why the segment at `index` does not continue the previous one; nil if it does. A power loss may have removed complete
    /// batches from the end of that segment. To detect this, `roll` leaves no gap between segments.
    private mutating func discontinuity(at index: Int) throws(LogError) -> String? {
        let (before, segment) = (self.segments[index - 1], self.segments[index])
        if before.relative(segment.baseOffset) == nil { return nil }
        let end = try before.endOffset()
        if end == segment.baseOffset { return nil }
        guard end < segment.baseOffset, !self.areGapsRecorded || segment.baseOffset <= self.compactedGapsEnd else {
            return "the segment before them ends at offset \(end), not at \(segment.baseOffset)"
        }
        self.hasMetGap = true
        return nil
    }

    /// Rebuilds the indexes and states of a segment from its batches. Returns whether the whole file was valid.
    mutating func recover(_ segment: LogSegment) throws(LogError) -> Bool {
        let fileSize = segment.size
        try self.prepareTable(for: segment)
        // A leader epoch may have begun in a gap at the end of the previous segments.
        var batchesEnd = min(self.batchesEnd ?? segment.baseOffset, segment.baseOffset)
        defer { self.batchesEnd = batchesEnd }
        // After a crash, most partitions of a large cluster are empty.
        if segment.isUnused { return true }
        let indexed = Int(segment.offsetIndex.last?.position ?? 0)
        try LogError.storage { () throws(FileSystemError) in try segment.resetForRebuilding() }
        let file = try segment.openFile()
        var cursor = StoredBatchCursor(file: file, from: 0, to: fileSize)
        var expected = segment.baseOffset
        var fault = "a transaction marker is invalid"
        while let batch = try self.nextSound(&cursor, expected: expected, in: segment, file, fault: &fault),
            try self.takeIn(batch, segment, file)
        {
            if batch.baseOffset > expected, batch.header != nil { self.hasMetGap = true }
            _ = self.epochs.noteBatch(of: batch.leaderEpoch, after: batchesEnd)
            try LogError.storage { () throws(FileSystemError) in
                try segment.appended(batch, configuration: self.origin.configuration)
            }
            self.latestEpoch = max(self.latestEpoch, batch.leaderEpoch)
            expected = batch.lastOffset + 1
            batchesEnd = expected
        }
        if segment.size < fileSize {
            try self.checkRemovable(segment, fault: fault)
            self.origin.report(
                RecoveryNotice(
                    .removesRecords, [SegmentFileName.name(segment.baseOffset, .log)], cause: fault,
                    firstOffset: expected,
                    lastOffset: try segment.lastOffset(from: [segment.size, max(segment.size, indexed)], to: fileSize)
                        .flatMap { $0 >= expected ? $0 : nil },
                    byteCount: fileSize - segment.size))
        }
        if expected > self.producers.table.endOffset { self.producers.table.advance(to: expected) }
        try LogError.storage { () throws(FileSystemError) in
            if segment.size < fileSize {
                // Make this durable before anything is appended: the removed data must not reappear after newer
                // records.
                try file.truncate(to: Int64(segment.size))
                try file.synchronize()
            }
            try segment.close()
            try segment.removeEmptyTransactionIndex()
            if self.mustSynchronizeIndexes(of: segment, endOffset: expected) { try segment.synchronizeIndexes() }
        }
        return segment.size == fileSize
    }

    /// Whether the next recovery may trust the rebuilt indexes of a segment before a flush has covered them.
    ///
    /// The active segment is trusted only if it is rolled before any append, and `segmentsWithLostTimes` then checks its time
    /// index. So an idle partition waits for the disk only if that segment has aborts.
    private func mustSynchronizeIndexes(of segment: LogSegment, endOffset: Offset) -> Bool {
        guard endOffset <= self.origin.recoveryPoint else { return false }
        return segment !== self.segments.last || !segment.abortedTransactions.entries.isEmpty
    }

    /// Throws `corruptFile` if a damaged segment cannot be truncated because it is a link.
    private func checkRemovable(_ segment: LogSegment, fault: String) throws(LogError) {
        guard segment.isLink else { return }
        // The indexes cover only the valid part. Without them, the next opening finds the damage again.
        segment.offsetIndex.slot.close()
        try self.remove(
            [SegmentFileName.name(segment.baseOffset, .offsetIndex)], cause: "their segment is damaged: \(fault)")
        try segment.checkChangeable()
    }

    /// The next batch, or nil at the end or if there is no valid batch that continues the log. `fault` says why then.
    ///
    /// A truncation cannot be undone, so a batch that seems to be damaged is read again: the read may have returned
    /// wrong data from a correct file.
    private func nextSound(
        _ cursor: inout StoredBatchCursor, expected: Offset, in segment: LogSegment, _ file: OpenFile,
        fault: inout String
    ) throws(LogError) -> StoredBatch? {
        let position = cursor.position
        for isReadAgain in [false, true] where position < cursor.endPosition {
            if isReadAgain { cursor = StoredBatchCursor(file: file, from: position, to: cursor.endPosition) }
            do {
                guard let batch = try cursor.next() else { continue }
                guard let found = try self.fault(of: batch, expected: expected, in: segment, file) else { return batch }
                if isReadAgain { fault = "invalid batch at position \(position): \(found)" }
            } catch {
                guard error.code == .corruptBatch else { throw error }
                if isReadAgain { fault = error.message }
            }
        }
        return nil
    }

    /// Why a batch is invalid or does not continue the log; nil if it does.
    private func fault(
        of batch: StoredBatch, expected: Offset, in segment: LogSegment, _ file: OpenFile
    ) throws(LogError) -> String? {
        guard batch.baseOffset >= expected, segment.relative(batch.lastOffset) != nil,
            batch.baseOffset == expected || self.mayLeaveGap(batch)
        else { return "it begins at offset \(batch.baseOffset) instead of \(expected)" }
        // Data from before a truncation that a power loss has undone may be valid, but it has an older leader epoch.
        guard batch.leaderEpoch < 0 || batch.leaderEpoch >= self.latestEpoch else {
            return "leader epoch \(batch.leaderEpoch) follows \(self.latestEpoch)"
        }
        return try batch.hasValidChecksum(in: file) ? nil : "its checksum is wrong, so it is corrupt"
    }

    /// Whether the gap before a batch can have another cause than a write to the wrong position: compaction, or an old
    /// format.
    private func mayLeaveGap(_ batch: StoredBatch) -> Bool {
        let flushedEnd = self.origin.isClean ? self.closedEnd ?? Offset(.max) : self.origin.recoveryPoint
        return batch.lastOffset < flushedEnd || !self.areGapsRecorded || batch.header == nil
            || batch.baseOffset <= max(self.copiedGapsEnd, self.compactedGapsEnd)
    }

    /// Updates the producer state to the start of a segment that is about to be read.
    private mutating func prepareTable(for segment: LogSegment) throws(LogError) {
        let base = segment.baseOffset
        // Compaction may have removed the marker of a transaction that is open in an earlier snapshot.
        let mayLackMarkers = !self.areGapsRecorded || base <= self.compactedGapsEnd
        // Without an earlier snapshot, the table lacks the producers of deleted segments.
        let mayLackProducers = self.producers.snapshots.first == base && self.segments[0].baseOffset > 0
        let prefersSnapshot = mayLackProducers || mayLackMarkers && self.producers.snapshots.contains(base)
        if self.isTableCurrent, !prefersSnapshot {
            // The previous segment may have just been read and end with a gap.
            if self.batchesEnd != nil, self.producers.table.endOffset < base { self.producers.table.advance(to: base) }
            if self.producers.table.endOffset == base { return }
        }
        try self.producers.rebuild(
            to: segment.baseOffset, segments: self.segments.filter { $0.baseOffset < segment.baseOffset },
            context: self.replayContext)
        self.isTableCurrent = true
    }

    /// Adds a batch to the producer state. Returns whether it was valid.
    private mutating func takeIn(
        _ batch: StoredBatch, _ segment: LogSegment, _ file: OpenFile
    ) throws(LogError) -> Bool {
        guard let header = batch.header, header.hasProducerID else { return true }
        let end: TransactionEnd?
        do {
            end = try batch.transactionEnd(in: file)
        } catch {
            guard error.code == .corruptBatch else { throw error }
            return false
        }
        if let aborted = self.producers.table.update(header, end: end) {
            try LogError.storage { () throws(FileSystemError) in try segment.abortedTransactions.append(aborted) }
        }
        return true
    }
}
