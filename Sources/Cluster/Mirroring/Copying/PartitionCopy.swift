package import Core
package import Messages
package import Metadata
package import Wire

/// The copy of one partition, by its leader in one epoch.
///
/// | From | To | Cause |
/// |---|---|---|
/// | preparing | verifying | `prepared`, with the last records of our log |
/// | verifying | copying | the source has the same, as far as it has any of them |
/// | verifying | probing | its high watermark is below our end, as after an election there |
/// | probing | verifying | it has reached our end |
/// | verifying, probing, copying | locating | the source lacks the offset |
/// | locating | verifying, copying | `located`: it has deleted that offset |
/// | any but failed | preparing, verifying | `restart`: the source may have changed unseen |
/// | any | failed | the source does not continue our log |
package struct PartitionCopy: Sendable {
    package enum Phase: Equatable, Sendable {
        case preparing, verifying, probing, locating, copying
        case failed(reason: String)
    }

    package enum Action: Equatable, Sendable {
        case none
        /// Append these after `endOffset`, then call `appended` or `restart`.
        case append(MirroredBatches)
        /// Find the source's leader again.
        case reroute(ErrorCode)
        /// The same, because the next read may be right, or come from another replica.
        case reread(reason: String)
    }

    package private(set) var phase = Phase.preparing
    /// Of a failure.
    package private(set) var cause: MirrorCause?
    /// Whether the failure is about holes that our log has already, so that a new copy would not find it again.
    package private(set) var hasFailedLate = false
    /// The end of our log.
    package private(set) var endOffset: Offset = 0
    /// The offset of the next fetch. It is beyond `endOffset` if the source has deleted the records between them.
    package private(set) var position: Offset = 0
    /// The size of a batch that the source has returned only in part; 0 if there is none.
    package private(set) var fragmentSize = 0
    /// The last that is known of the source. Records before `firstOffset` count as deleted there.
    package private(set) var sourceStart: Offset?
    package private(set) var sourceEnd: Offset?
    /// The offsets that the source has deleted before they were copied.
    package private(set) var skippedCount: Int64 = 0
    package private(set) var skippedEnd: Offset = 0
    package private(set) var currency: Currency

    /// Where the operator wants the copy to begin.
    let firstOffset: Offset
    /// An empty copy counts skipped offsets from here if the metadata has no start. The first `located` sets it.
    private var seenStart: Offset?
    /// The last records of our log; nil unless they were read since the last append.
    private var tail: [RecordPrint]?
    /// The offset of our last record, until the source has shown that it is a copy.
    private var doubtedOffset: Offset?
    /// Since when the source has had a higher end than our position, without returning records.
    private var emptySince: Instant?
    /// Whether a high watermark has shown, since the last restart, that the source has our end.
    private var isVerified = false
    /// When the copy has last taken holes, and the most that it was behind with recent ones.
    private var holes: (at: Timestamp, behind: Int64)?
    /// Nil unless this is a first copy, all of it from one broker.
    private var check: HoleCheck?

    private static let gapPatience = Interval.seconds(10)
    /// A config of the source may take this long to come here.
    private static let configDelayMilliseconds: Int64 = 120_000

    /// - Parameter safeSince: see `MirrorTopic.safeSince`.
    package init(safeSince: Timestamp, time: Timestamp, firstOffset: Offset = 0) {
        precondition(firstOffset >= 0, "a copy begins at a negative offset")
        self.currency = Currency(safeSince: safeSince, time: time)
        self.firstOffset = firstOffset
    }

    /// The offset up to which our log may follow the source's start.
    package var deletableEnd: Offset? { self.phase == .copying ? self.sourceStart : nil }

    /// Whether the source may end in a gap; see `sourceIsEmpty`.
    package var isStalled: Bool { self.emptySince != nil }

    /// The connection or the source's leader has changed, or an append was refused.
    package mutating func restart() {
        if case .failed = self.phase { return }
        (self.emptySince, self.isVerified) = (nil, false)
        self.check?.reset()
        self.phase = self.tail == nil ? .preparing : .verifying
        self.position = max(self.tail?.first?.offset ?? self.endOffset, self.firstOffset)
    }

    /// - Parameter mayBeLocal: see `CopyRules.mayBeLocal`.
    package mutating func prepared(endOffset: Offset, tail: [RecordPrint], mayBeLocal: Bool = false) {
        guard self.phase == .preparing else { return }
        (self.endOffset, self.tail) = (endOffset, tail)
        self.doubtedOffset = mayBeLocal ? tail.last?.offset : nil
        self.restart()
    }

    /// `delete.retention.ms` has changed. The source has had the new value for a while, so it also counts for recent holes.
    package mutating func keepsTombstones(for new: Int64?, insteadOf old: Int64?, time: Timestamp) {
        self.currency.safeSince = MirrorTopic.safeSince(self.currency.safeSince, keeping: old, then: new)
        if let new, new < old ?? .max, let behind = self.behindAtRecentHoles(time), behind >= new {
            self.hasFailedLate = true
            self.failForTombstones()
        }
    }

    /// Whether the source must tell its `delete.retention.ms` before these batches are appended. Ours may be outdated, and a
    /// restart would forget the holes that a lower one makes suspect.
    package func needsRetention(for batches: MirroredBatches) -> Bool {
        batches.hasHoles && self.holes != nil && self.position == self.endOffset
    }

    /// The source has told its `delete.retention.ms` after it has returned the last holes; nil if it does not compact.
    package mutating func sourceKeepsTombstones(for kept: Int64?, _ rules: CopyRules, time: Timestamp) {
        guard let kept, kept < rules.tombstoneMilliseconds ?? .max else { return }
        self.keepsTombstones(for: kept, insteadOf: rules.tombstoneMilliseconds, time: time)
    }

    /// Continues the count of former leaders.
    package mutating func recall(_ skip: CopyGaps.Skip) {
        self.skippedCount = max(self.skippedCount, skip.count)
        self.skippedEnd = max(self.skippedEnd, skip.endOffset)
    }

    /// Another broker answers than before, or the first one. Its predecessor may have been cut off, and told an old end.
    package mutating func sourceLeaderChanged() {
        if self.check?.isReading == true { self.restart() }
        self.check = nil
        self.currency.doubt()
    }

    private func behindAtRecentHoles(_ time: Timestamp) -> Int64? {
        self.holes.flatMap { time - $0.at <= Self.configDelayMilliseconds ? $0.behind : nil }
    }

    private mutating func failForTombstones() {
        self.cause = .missedTombstones
        self.fail(
            "the source has compacted records before they were copied, and may have removed tombstones among them after "
                + "delete.retention.ms; raise that config there, and delete the topic here")
    }

    package mutating func fail(_ reason: String) { self.phase = .failed(reason: reason) }

    package mutating func appended(_ batches: MirroredBatches, time: Timestamp) {
        precondition(self.phase == .copying && self.isVerified, "records were appended before the logs were compared")
        precondition(self.check?.isReading != true, "records were appended during a check of holes")
        precondition(batches.endOffset >= self.endOffset, "an append has moved the log end back")
        if self.endOffset == 0 {
            self.currency.began(at: time)
            self.check = HoleCheck(start: self.position, end: self.sourceEnd ?? 0)
        }
        self.check?.copiedCount += Int64(batches.recordCount)
        if let end = self.check?.end, batches.endOffset >= end { self.check = nil }
        self.endOffset = batches.endOffset
        self.position = max(self.position, batches.endOffset)
        self.tail = nil
    }

    /// - Parameter answeredAt: when the source has last confirmed `sourceEnd`.
    package mutating func committed(upTo highWatermark: Offset, answeredAt: Timestamp) {
        guard self.phase == .copying, let end = self.sourceEnd else { return }
        self.currency.note(sourceEnd: end, committed: highWatermark, at: answeredAt)
    }

    // MARK: - Answers

    package mutating func answered(
        _ answer: FetchResponse.PartitionData, _ rules: CopyRules, scratch: CompressionScratch, now: Instant,
        time: Timestamp
    ) -> Action {
        guard [Phase.verifying, .probing, .copying].contains(self.phase) else { return .none }
        guard answer.errorCode != .offsetOutOfRange else {
            if self.check?.isReading == true { self.failForTombstones() } else { self.phase = .locating }
            return .none
        }
        guard answer.errorCode == .noError, answer.highWatermark >= 0 else { return .reroute(answer.errorCode) }
        self.sourceEnd = answer.highWatermark
        // A fetch tells the start since Kafka 0.11.
        if answer.logStartOffset >= 0 { self.sourceStart = max(answer.logStartOffset, self.firstOffset) }
        let isEmpty = answer.bytes.isEmpty && answer.highWatermark > self.position
        self.emptySince = isEmpty ? self.emptySince ?? now : nil
        self.fragmentSize = answer.bytes.sizeOfFragment ?? (answer.bytes.isEmpty ? self.fragmentSize : 0)
        guard self.fragmentSize <= MirroredBatches.batchBytesMax else {
            self.fail("the source's batch at offset \(self.position) has more than 128 MiB")
            return .none
        }
        guard self.hasReachedOurEnd(answer.highWatermark) else { return .none }
        return self.attempt(rules, time: time) { (copy) throws(RecordError) in
            if copy.phase == .verifying { try copy.verify(answer.bytes, rules, scratch: scratch) }
            guard copy.phase == .copying else { return nil }
            if let check = copy.check, check.isReading {
                return try MirroredBatches(answer, after: check.cursor, rules, scratch: scratch)
            }
            // The log is empty at a higher offset than our end.
            if answer.bytes.isEmpty, answer.highWatermark == copy.position, copy.position > copy.endOffset {
                return try MirroredBatches(gap: copy.endOffset..<copy.position, rules)
            }
            return try MirroredBatches(
                answer, after: copy.endOffset, start: copy.sourceStart ?? copy.firstOffset, rules, scratch: scratch)
        }
    }

    /// A whole response had no records, so no limit of its size has kept them back. Compaction before Kafka 3.9 can remove
    /// the last batches of a log.
    package mutating func sourceIsEmpty(_ rules: CopyRules, now: Instant, time: Timestamp) -> Action {
        guard let since = self.emptySince, now - since >= Self.gapPatience, rules.tombstoneMilliseconds != nil,
            self.phase == .verifying || self.phase == .copying, let end = self.sourceEnd, end >= self.endOffset
        else { return .none }
        self.emptySince = nil
        self.endVerification()
        guard self.phase == .copying else { return .none }
        self.position = max(self.position, self.endOffset)
        var start = self.endOffset
        if let check = self.check, check.isReading { start = check.cursor }
        return self.attempt(rules, time: time) { (_) throws(RecordError) in
            end > start ? try MirroredBatches(gap: start..<end, rules) : nil
        }
    }

    /// The source has told its first offset.
    ///
    /// - Parameters:
    ///   - expected: see `MirrorTopic.expectedStart`.
    ///   - hasOpenTransaction: whether our log has one.
    package mutating func located(start: Offset, expected: Offset? = nil, hasOpenTransaction: Bool) {
        let seenStart: Offset = self.seenStart ?? self.sourceStart ?? start
        self.seenStart = seenStart
        self.sourceStart = max(start, self.firstOffset)
        guard self.phase == .locating else { return }
        let end = max(self.endOffset, self.firstOffset)
        guard start > self.position else {
            return self.fail(
                "the source ends before offset \(end), up to which it was copied; it was truncated or created again"
            )
        }
        if let offset = self.doubtedOffset, offset < start { return self.endVerification() }
        guard start <= self.endOffset || !hasOpenTransaction else {
            return self.fail(
                "the source has deleted offsets \(self.endOffset) to \(start - 1) before they were copied, which may have "
                    + "ended an open transaction")
        }
        // What the source had deleted before its first answer is not counted. `CopiedPartition` reports a late answer.
        let firstMissing: Offset = end > 0 ? end : (expected ?? seenStart)
        self.skippedCount += max(0, start - max(firstMissing, self.skippedEnd))
        self.skippedEnd = max(self.skippedEnd, start)
        self.position = start
        self.phase = self.isVerified ? .copying : .verifying
    }

    /// A new leader of the source may not have advanced its high watermark yet. A fetch at our end tells that from a truncation.
    private mutating func hasReachedOurEnd(_ highWatermark: Offset) -> Bool {
        switch (self.phase, highWatermark >= self.endOffset) {
        case (.verifying, false):
            (self.phase, self.position) = (.probing, max(self.position, self.endOffset))
        case (.probing, true) where self.tail?.isEmpty == true:
            self.phase = .verifying
            return true
        case (.probing, true), (.copying, false): self.restart()
        case (.verifying, true), (.copying, true):
            return true
        case (.probing, false), (.preparing, _), (.locating, _), (.failed, _):
            break
        }
        return false
    }

    private mutating func verify(_ fetched: ByteSlice, _ rules: CopyRules, scratch: CompressionScratch)
        throws(RecordError)
    {
        let tail = self.tail ?? []
        var scanner = LogEntryScanner(fetched)
        while self.position < self.endOffset, let batch = try scanner.next()?.asBatch(scratch: scratch) {
            guard batch.hasValidChecksum else {
                throw RecordError(.corruptBatch, "the batch at offset \(batch.header.baseOffset) is damaged")
            }
            let producer = rules.link.comparedProducer(rules.link.producerID(of: batch.header.producerID))
            var records = try RecordIterator(batch, scratch: scratch)
            while let record = try records.next() {
                if record.offset == self.doubtedOffset, record.offset >= self.position { self.doubtedOffset = nil }
                guard record.offset >= self.position, let ours = tail.first(where: { $0.offset == record.offset }),
                    ours != RecordPrint(record, producer: producer)
                else { continue }
                return self.fail(
                    "the source has another record at offset \(record.offset); it was truncated or created again")
            }
            self.position = max(self.position, min(batch.header.nextOffset, self.endOffset))
        }
        if self.position >= self.endOffset { self.endVerification() }
    }

    /// A copy follows the source's start, which must not delete the records of our own clients.
    private mutating func endVerification() {
        precondition(self.phase != .preparing, "the logs were compared before our tail was read")
        if let offset = self.doubtedOffset {
            return self.fail(
                "the source lacks our record at offset \(offset), which may have been written here after a failover that the "
                    + "metadata has lost; fail the topic over to keep its records, or delete it here to copy it again")
        }
        self.phase = .copying
        self.isVerified = true
    }

    private mutating func checked(_ batches: MirroredBatches) -> Action {
        self.check?.read(batches)
        self.position = self.check?.position ?? self.endOffset
        if self.check?.step == .refuted { self.failForTombstones() }
        return .none
    }

    private mutating func attempt(
        _ rules: CopyRules, time: Timestamp, _ take: (inout PartitionCopy) throws(RecordError) -> MirroredBatches?
    ) -> Action {
        do {
            guard let batches = try take(&self), !batches.bytes.isEmpty else { return .none }
            if self.check?.isReading == true { return self.checked(batches) }
            guard batches.hasHoles, self.endOffset > 0, self.position == self.endOffset else { return .append(batches) }
            if self.check?.covers(batches) == true { return .append(batches) }
            let behind = self.currency.longestLag(at: time)
            if let kept = rules.tombstoneMilliseconds, behind >= kept, self.check?.step == .unused {
                let end = self.endOffset
                self.check?.begin(after: end)
                return self.checked(batches)
            }
            self.holes = (time, max(behind, self.behindAtRecentHoles(time) ?? 0))
            guard let kept = rules.tombstoneMilliseconds, behind >= kept else { return .append(batches) }
            self.failForTombstones()
        } catch {
            if error.code == .corruptBatch { return .reread(reason: "at the source, \(error.message)") }
            self.fail("the source's records cannot be copied: \(error.message)")
        }
        return .none
    }
}

extension MirrorTopic {
    /// The offset at which the copy of a partition begins.
    package func firstOffset(of partition: PartitionIndex) -> Offset {
        let index = Int(partition.rawValue)
        return self.starts.indices.contains(index) ? max(self.starts[index], 0) : 0
    }
}

/// How old the newest state of the source is that a copy has in full.
package struct Currency: Equatable, Sendable {
    /// When the source last had no more than our high watermark has now; the start of the copy until that is seen.
    package private(set) var currentAt: Timestamp
    /// See `MirrorTopic.safeSince`.
    package fileprivate(set) var safeSince: Timestamp
    /// An end of the source that our log has not reached yet, and its time.
    private var awaitedEnd: Offset?
    private var awaitedAt = Timestamp.none
    /// Whether `safeSince` rests on the word of a former leader, on either side.
    private var isDoubted = false

    /// A leader that is cut off is noticed within this time, and clocks differ by less.
    static let trustedMilliseconds: Int64 = 30_000

    init(safeSince: Timestamp, time: Timestamp) { (self.safeSince, self.currentAt) = (safeSince, time) }

    /// No tombstone matters to an empty log.
    mutating func began(at time: Timestamp) { (self.safeSince, self.isDoubted) = (max(self.safeSince, time), false) }

    mutating func doubt() { (self.isDoubted, self.awaitedEnd) = (true, nil) }

    /// The milliseconds for which the source may have had a record that the copy lacks.
    func longestLag(at time: Timestamp) -> Int64 {
        max(time - self.safeSince, self.isDoubted ? Self.trustedMilliseconds : 0)
    }

    mutating func note(sourceEnd: Offset, committed: Offset, at time: Timestamp) {
        if committed >= sourceEnd {
            self.reached(time)
        } else if let end = self.awaitedEnd, committed >= end {
            self.reached(self.awaitedAt)
        }
        if committed < sourceEnd, self.awaitedEnd == nil { (self.awaitedEnd, self.awaitedAt) = (sourceEnd, time) }
    }

    private mutating func reached(_ time: Timestamp) {
        self.currentAt = max(self.currentAt, time)
        self.safeSince = max(self.safeSince, time)
        (self.awaitedEnd, self.isDoubted) = (nil, false)
    }
}
