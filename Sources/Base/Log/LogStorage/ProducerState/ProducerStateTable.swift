package import Core
package import Wire

/// The state of all idempotent and transactional producers of a log, as in Kafka 4.3. It detects duplicates, fences old
/// epochs, and determines the last stable offset.
///
/// `check` validates a batch before an append without changing the state. `update` adds an appended batch; followers
/// and recovery call it without `check`. No result depends on the order of a dictionary.
///
/// A producer is removed only when it expires. The leader limits the size of the state by refusing new producers.
package struct ProducerStateTable: Hashable, Sendable {
    private var producers: [ProducerID: ProducerEntry] = [:]
    private var ongoing = OngoingTransactions()
    private var unreplicated = UnreplicatedTransactions()
    /// The state includes all records below this offset. A snapshot is named after it.
    package private(set) var endOffset: Offset

    /// Creates an empty state at `endOffset`.
    package init(endOffset: Offset = 0) {
        self.endOffset = endOffset
    }

    /// Creates the state from a snapshot at `endOffset`.
    package init(_ entries: [(id: ProducerID, entry: ProducerEntry)], endOffset: Offset) {
        self.endOffset = endOffset
        for (id, entry) in entries { self.producers[id] = entry }
        self.ongoing = OngoingTransactions(of: self.producers)
    }
}

// MARK: State

extension ProducerStateTable {
    package var isEmpty: Bool { self.producers.isEmpty }

    package var producerCount: Int { self.producers.count }

    package subscript(id: ProducerID) -> ProducerEntry? { self.producers[id] }

    /// All producers, sorted by id.
    package var entries: [(id: ProducerID, entry: ProducerEntry)] {
        var entries = self.producers.map { (id: $0.key, entry: $0.value) }
        entries.sort { $0.id < $1.id }
        return entries
    }

    /// Whether it would recognize the retry of a batch that ends in `offsets`. May visit all producers.
    func hasBatch(in offsets: Range<Offset>) -> Bool {
        self.producers.values.contains { (entry: ProducerEntry) -> Bool in
            entry.batches.contains { offsets.contains($0.lastOffset) }
        }
    }

    /// What can be known of the state at an earlier offset without reading the log: the transactions that were open there
    /// and are not committed, and the producers of which it still has an earlier batch. The later batches supply the rest.
    ///
    /// - Parameter aborted: the aborted transactions whose markers are at or after `offset`.
    func rewound(to offset: Offset, aborted: [AbortedTransaction]) -> ProducerStateTable {
        var earlier = ProducerStateTable(endOffset: offset)
        for (id, entry) in self.producers {
            earlier.producers[id] = entry.rewound(to: offset, transactionFirstOffset: entry.transactionFirstOffset)
        }
        for transaction in aborted where transaction.firstOffset < offset {
            earlier.producers[transaction.producerID] = self.producers[
                transaction.producerID, default: .init(epoch: .none)
            ]
            .rewound(to: offset, transactionFirstOffset: transaction.firstOffset)
        }
        earlier.ongoing = OngoingTransactions(of: earlier.producers)
        return earlier
    }

    /// The latest epoch of each producer, and the last offset of its latest batch if there is one in this epoch.
    var newestBatches: [ProducerID: (epoch: ProducerEpoch, lastOffset: Offset?)] {
        self.producers.mapValues { ($0.epoch, $0.batches.last?.lastOffset) }
    }

    /// The start of the first transaction without a marker, or with a marker at or above the high watermark. It limits
    /// the last stable offset. Nil if there is none.
    package var firstUnstableOffset: Offset? {
        guard let ongoing = self.ongoing.first else { return self.unreplicated.firstOffset }
        return min(ongoing.firstOffset, self.unreplicated.firstOffset ?? ongoing.firstOffset)
    }

    /// The start of the first transaction without a marker; nil if there is none.
    package var firstUndecidedOffset: Offset? { self.ongoing.first?.firstOffset }

    /// The start of the first transaction whose marker is not replicated; nil if there is none.
    var firstUnreplicatedOffset: Offset? { self.unreplicated.firstOffset }

    /// Whether the marker after the producer's last records may still be unreplicated.
    package func mayHaveUnreplicatedMarker(of id: ProducerID) -> Bool {
        guard let first = self.unreplicated.firstOffset, let entry = self.producers[id] else { return false }
        return first <= entry.lastOffset
    }

    /// The producer of the first transaction without a marker.
    package var firstUndecidedProducer: ProducerID? { self.ongoing.first?.producerID }

    /// The producers of all transactions without a marker, the oldest first. Allocates nothing if there are none.
    package var undecidedProducers: [ProducerID] { self.ongoing.producerIDs }

    /// Whether the oldest transaction has been idle for longer than the maximum timeout plus five minutes, so that its
    /// coordinator no longer knows it. Times are in milliseconds.
    package func hasLateTransaction(now: Timestamp, transactionTimeoutMaxMs: Int64) -> Bool {
        guard let oldest = self.ongoing.first, let entry = self.producers[oldest.producerID] else { return false }
        guard entry.lastTimestamp > 0 else { return false }
        return now.rawValue &- entry.lastTimestamp.rawValue > transactionTimeoutMaxMs + 300_000
    }
}

// MARK: Validation

extension ProducerStateTable {
    /// Validates a batch of records before it is appended. Use the other `check` for control batches.
    ///
    /// An unknown producer may begin with any sequence number, because its state may have expired, unless every
    /// transaction has a new epoch. Sequence numbers of coordinators are not checked.
    package func check(
        _ header: RecordBatchHeader, origin: AppendOrigin, admission: TransactionAdmission = .notRequired
    ) -> ProducerVerdict {
        guard header.hasProducerID else { return .accepted }
        guard let entry = self.producers[header.producerID] else {
            return self.checkFirst(header, isProducerKnown: false, admission)
        }
        if origin == .client, header.producerEpoch == entry.epoch,
            let batch = entry.batch(from: header.baseSequence, through: header.lastSequence)
        {
            return .duplicate(
                baseOffset: batch.firstOffset, lastOffset: batch.lastOffset, timestamp: batch.timestamp)
        }
        if header.producerEpoch < entry.epoch { return .refused(.invalidProducerEpoch) }
        if !self.hasTransaction(of: header.producerID, epoch: header.producerEpoch) {
            let verdict = self.checkFirst(header, isProducerKnown: !entry.batches.isEmpty, admission)
            guard verdict == .accepted else { return verdict }
        }
        if origin == .client, !Self.isInSequence(header, after: entry) { return .refused(.outOfOrderSequenceNumber) }
        if entry.transactionFirstOffset != nil, !header.isTransactional { return .refused(.invalidTxnState) }
        return .accepted
    }

    /// Whether a producer has an open transaction in this epoch.
    package func hasTransaction(of producer: ProducerID, epoch: ProducerEpoch) -> Bool {
        guard let entry = self.producers[producer] else { return false }
        return entry.transactionFirstOffset != nil && entry.epoch == epoch
    }

    /// Validates a batch that begins a transaction.
    private func checkFirst(
        _ header: RecordBatchHeader, isProducerKnown: Bool, _ admission: TransactionAdmission
    ) -> ProducerVerdict {
        guard header.isTransactional else { return .accepted }
        switch admission {
        case .notRequired, .confirmed(raisesEpoch: false): return .accepted
        case .missing: return .refused(.invalidTxnState)
        case .confirmed(raisesEpoch: true):
            return isProducerKnown || header.baseSequence == 0 ? .accepted : .refused(.outOfOrderSequenceNumber)
        }
    }

    /// Validates a marker. `transactionVersion` is the feature level of the coordinator. From 2 on (KIP-890) every
    /// marker has a new epoch, but may be written twice.
    package func check(
        _ header: RecordBatchHeader, end: TransactionEnd, transactionVersion: Int16
    ) -> ProducerVerdict {
        guard let entry = self.producers[header.producerID] else { return .accepted }
        let isFenced: Bool
        if transactionVersion >= 2 {
            let isRepeated =
                header.producerEpoch == entry.epoch
                && (entry.transactionFirstOffset == nil || header.producerEpoch.rawValue == .max)
            isFenced = header.producerEpoch <= entry.epoch && !isRepeated
        } else {
            isFenced = header.producerEpoch < entry.epoch
        }
        if isFenced { return .refused(.invalidProducerEpoch) }
        if end.coordinatorEpoch < entry.coordinatorEpoch { return .refused(.transactionCoordinatorFenced) }
        return .accepted
    }

    /// The first sequence number of an epoch is 0. Later ones are consecutive and wrap to 0.
    private static func isInSequence(_ header: RecordBatchHeader, after entry: ProducerEntry) -> Bool {
        if header.producerEpoch != entry.epoch {
            return header.baseSequence == 0 || entry.epoch == .none
        }
        if entry.epoch == .none { return true }
        let last = entry.lastSequence
        if last == .none { return header.baseSequence == 0 }
        return header.baseSequence == last.advanced(by: 1)
    }
}

// MARK: Updates

extension ProducerStateTable {
    /// Adds an appended batch. `end` is set for a transaction marker.
    ///
    /// Returns the transaction if it was aborted, for the segment's transaction index.
    package mutating func update(_ header: RecordBatchHeader, end: TransactionEnd?) -> AbortedTransaction? {
        if header.nextOffset > self.endOffset { self.endOffset = header.nextOffset }
        guard header.hasProducerID else { return nil }
        if let end { return self.complete(header, end: end) }
        if header.isControl { return nil }
        let batch = ProducerEntry.Batch(
            lastSequence: header.lastSequence, lastOffset: header.lastOffset, offsetDelta: header.lastOffsetDelta,
            timestamp: header.maxTimestamp)
        let id = header.producerID
        let begins = self.producers[id, default: ProducerEntry(epoch: header.producerEpoch)].add(
            batch, epoch: header.producerEpoch, isTransactional: header.isTransactional)
        if begins { self.ongoing.insert(.init(producerID: id, firstOffset: header.baseOffset)) }
        return nil
    }

    private mutating func complete(_ header: RecordBatchHeader, end: TransactionEnd) -> AbortedTransaction? {
        let id = header.producerID
        var entry = self.producers[id] ?? ProducerEntry(epoch: header.producerEpoch)
        let first = entry.transactionFirstOffset
        entry.endTransaction(
            epoch: header.producerEpoch, coordinatorEpoch: end.coordinatorEpoch, timestamp: end.timestamp)
        self.producers[id] = entry
        guard let first, self.ongoing.remove(.init(producerID: id, firstOffset: first)) else { return nil }
        self.unreplicated.append(firstOffset: first, markerOffset: header.baseOffset)
        guard end.isAbort else { return nil }
        return AbortedTransaction(
            producerID: id, firstOffset: first, lastOffset: header.baseOffset,
            lastStableOffset: self.ongoing.first?.firstOffset ?? header.baseOffset + 1)
    }

    /// The log now ends at `offset`.
    package mutating func advance(to offset: Offset) {
        precondition(offset >= self.endOffset, "a truncation requires a new table")
        self.endOffset = offset
    }

    /// Markers below `highWatermark` are replicated, so their transactions are stable.
    package mutating func highWatermarkAdvanced(to highWatermark: Offset) {
        self.unreplicated.removeEnded(below: highWatermark)
    }

    /// Records below `offset` were deleted.
    package mutating func logStartAdvanced(to offset: Offset) {
        self.unreplicated.removeEnded(below: offset)
        self.endOffset = max(self.endOffset, offset)
    }

    /// Removes producers whose last timestamp is `expirationMs` old (`producer.id.expiration.ms`), unless they have an open
    /// transaction or `isKept` is true.
    package mutating func removeExpired(
        now: Timestamp, expirationMs: Int64, unless isKept: (ProducerID, ProducerEntry) -> Bool = { _, _ in false }
    ) {
        let hasExpired = self.producers.contains {
            Self.isExpired($0.value, now: now, expirationMs: expirationMs) && !isKept($0.key, $0.value)
        }
        guard hasExpired else { return }
        // A new dictionary also returns the memory.
        self.producers = self.producers.filter {
            !Self.isExpired($0.value, now: now, expirationMs: expirationMs) || isKept($0.key, $0.value)
        }
    }

    /// The last offsets of the expired producers whose latest batch ends in `offsets`, ascending.
    func lastOffsetsOfExpired(in offsets: Range<Offset>, now: Timestamp, expirationMs: Int64) -> [Offset] {
        var found: [Offset] = []
        for entry in self.producers.values where offsets.contains(entry.lastOffset) {
            if Self.isExpired(entry, now: now, expirationMs: expirationMs) { found.append(entry.lastOffset) }
        }
        return found.sorted()
    }

    private static func isExpired(_ entry: ProducerEntry, now: Timestamp, expirationMs: Int64) -> Bool {
        entry.transactionFirstOffset == nil && now.rawValue &- entry.lastTimestamp.rawValue >= expirationMs
    }
}
