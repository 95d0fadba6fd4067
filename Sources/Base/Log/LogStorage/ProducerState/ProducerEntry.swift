package import Core

/// The state of a producer in a log.
package struct ProducerEntry: Hashable, Sendable {
    package private(set) var epoch: ProducerEpoch
    /// The latest batches of this epoch, oldest first, at most `batchCountMax`, to detect retries.
    package private(set) var batches: [Batch] = []
    /// The largest timestamp of the latest batch, or the timestamp of the latest marker.
    package private(set) var lastTimestamp: Timestamp
    /// The coordinator epoch of the latest marker, or -1.
    package private(set) var coordinatorEpoch: Int32
    /// The start of the open transaction; nil if there is none.
    package private(set) var transactionFirstOffset: Offset?

    /// The maximum number of requests in flight of a producer.
    package static let batchCountMax = 5

    /// A batch, to detect retries.
    package struct Batch: Hashable, Sendable {
        package var lastSequence: SequenceNumber
        package var lastOffset: Offset
        /// The last offset less the first; the same for the sequence numbers.
        package var offsetDelta: Int32
        /// Whether `timestamp` may be the time of a later marker, because a row of a snapshot has only one time.
        var hasMarkerTime = false
        /// `none` if it is unknown.
        package var timestamp: Timestamp

        package init(lastSequence: SequenceNumber, lastOffset: Offset, offsetDelta: Int32, timestamp: Timestamp) {
            self.lastSequence = lastSequence
            self.lastOffset = lastOffset
            self.offsetDelta = offsetDelta
            self.timestamp = timestamp
        }

        package var firstSequence: SequenceNumber {
            SequenceNumber((self.lastSequence.rawValue &- self.offsetDelta) & Int32.max)
        }

        package var firstOffset: Offset { Offset(self.lastOffset.rawValue &- Int64(self.offsetDelta)) }
    }

    package init(
        epoch: ProducerEpoch, batch: Batch? = nil, lastTimestamp: Timestamp = .none, coordinatorEpoch: Int32 = -1,
        transactionFirstOffset: Offset? = nil
    ) {
        self.epoch = epoch
        self.lastTimestamp = lastTimestamp
        self.coordinatorEpoch = coordinatorEpoch
        self.transactionFirstOffset = transactionFirstOffset
        if let batch { self.batches = [batch] }
    }

    /// Replaces the batches by the latest of `batches`.
    mutating func remember(_ batches: [Batch]) {
        self.batches = batches
        if batches.count > Self.batchCountMax { self.batches.removeFirst(batches.count - Self.batchCountMax) }
    }

    /// `none` without a batch of this epoch.
    package var lastSequence: SequenceNumber { self.batches.last?.lastSequence ?? .none }

    /// The last offset of the latest batch; `unknown` without a batch of this epoch.
    var lastOffset: Offset { self.batches.last?.lastOffset ?? .unknown }

    /// The batch with exactly these sequence numbers; nil if it is not among the latest.
    func batch(from first: SequenceNumber, through last: SequenceNumber) -> Batch? {
        self.batches.first { $0.firstSequence == first && $0.lastSequence == last }
    }

    /// The part of this entry that holds at an earlier offset; nil if none does.
    ///
    /// - Parameter transactionFirstOffset: the start of a transaction that has no marker before `offset`.
    func rewound(to offset: Offset, transactionFirstOffset: Offset?) -> ProducerEntry? {
        let first = transactionFirstOffset.flatMap { $0 < offset ? $0 : nil }
        var batches = self.batches.filter { $0.lastOffset < offset }
        // A retry in the open transaction would not match the time of its marker.
        for index in batches.indices where first != nil && batches[index].hasMarkerTime {
            batches[index].timestamp = Timestamp.none
        }
        let batch = batches.last
        // An entry without batches still fences older epochs.
        guard first != nil || batch != nil || self.batches.isEmpty && self.epoch != .none else { return nil }
        // A snapshot gives its one timestamp to the batch. With its last batch and no transaction, the entry keeps
        // its own, which decides its expiry.
        let time = first == nil && batch == self.batches.last ? nil : batch?.timestamp
        // Without a batch, the epoch may be that of the transaction's marker, which it would then refuse.
        var earlier = ProducerEntry(
            epoch: first != nil && batch == nil ? .none : self.epoch,
            lastTimestamp: time ?? self.lastTimestamp, coordinatorEpoch: self.coordinatorEpoch,
            transactionFirstOffset: first)
        earlier.remember(batches)
        return earlier
    }

    /// Adds a batch. A new epoch removes the batches of the old one. Returns whether a transaction begins with it.
    mutating func add(_ batch: Batch, epoch: ProducerEpoch, isTransactional: Bool) -> Bool {
        self.begin(epoch)
        if self.batches.count == Self.batchCountMax { self.batches.removeFirst() }
        self.batches.append(batch)
        self.lastTimestamp = batch.timestamp
        guard isTransactional, self.transactionFirstOffset == nil else { return false }
        self.transactionFirstOffset = batch.firstOffset
        return true
    }

    /// Adds a marker, which ends the open transaction if there is one.
    mutating func endTransaction(epoch: ProducerEpoch, coordinatorEpoch: Int32, timestamp: Timestamp) {
        self.begin(epoch)
        self.coordinatorEpoch = coordinatorEpoch
        self.transactionFirstOffset = nil
        self.lastTimestamp = timestamp
    }

    private mutating func begin(_ epoch: ProducerEpoch) {
        guard epoch != self.epoch else { return }
        self.epoch = epoch
        self.batches.removeAll(keepingCapacity: true)
    }
}
