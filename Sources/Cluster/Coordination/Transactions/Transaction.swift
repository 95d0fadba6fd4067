package import Core
package import Metadata

/// The stored state of a transactional id: its producer, and its current or last transaction.
///
/// The functions below return the next value, as Kafka 4.3 would store it.
package struct Transaction: Hashable, Sendable {
    /// Transitions: empty -> ongoing when the first partition is added; ongoing -> prepareCommit or prepareAbort when
    /// the transaction is committed or aborted; prepareX -> completeX when all markers are written; completeX ->
    /// ongoing or empty. Ending without partitions moves from empty or completeX to prepareX.
    package enum State: Int8, CaseIterable, Sendable {
        case empty = 0
        case ongoing = 1
        case prepareCommit = 2
        case prepareAbort = 3
        case completeCommit = 4
        case completeAbort = 5

        /// The state name in Kafka's tools.
        package var name: String {
            switch self {
            case .empty: "Empty"
            case .ongoing: "Ongoing"
            case .prepareCommit: "PrepareCommit"
            case .prepareAbort: "PrepareAbort"
            case .completeCommit: "CompleteCommit"
            case .completeAbort: "CompleteAbort"
            }
        }

        /// All state names of Kafka, including those that are never visible.
        package static let allNames = Set(Self.allCases.map(\.name) + ["Dead", "PrepareEpochFence"])
    }

    package var state: State
    package var producerID: ProducerID
    /// The producer id before the last change. It differs from `producerID` only directly after a new producer id was
    /// assigned.
    package var previousProducerID: ProducerID
    /// The producer id that replaces `producerID` when the markers are written, if its epochs are exhausted; otherwise
    /// `none`.
    package var nextProducerID: ProducerID = .none
    package var epoch: ProducerEpoch
    /// The previous epoch of the same producer; `none` if another producer may have had it.
    package var lastEpoch: ProducerEpoch = .none
    package var timeoutMilliseconds: Int32
    /// The partitions in ascending order; only in the states ongoing, prepareCommit and prepareAbort.
    package var partitions: [TopicPartition] = []
    /// When the first partition was added; `none` before.
    package var startedAt: Timestamp = .none
    package var updatedAt: Timestamp
    /// The transaction version of the last request. With version 2 and later, the epoch increases at the end of each
    /// transaction (KIP-890).
    package var clientVersion: Int16 = 0

    /// The highest epoch that a producer can get. The next higher one is reserved for the marker that fences the
    /// producer.
    package static let epochMax = ProducerEpoch(.max - 1)

    private static let skewMillisecondsMax: Int64 = 60_000

    /// Creates the state of a new transactional id. Its producer starts with epoch 0.
    package init(producerID: ProducerID, timeoutMilliseconds: Int32, at time: Timestamp) {
        self.state = .empty
        self.producerID = producerID
        self.previousProducerID = producerID
        self.epoch = 0
        self.timeoutMilliseconds = timeoutMilliseconds
        self.updatedAt = time
    }

    package var producer: TransactionalProducer { TransactionalProducer(id: self.producerID, epoch: self.epoch) }

    /// Whether the transaction was committed or aborted and its markers are being written.
    package var isEnding: Bool { self.state == .prepareCommit || self.state == .prepareAbort }

    /// Whether the producer id has no more epochs.
    var isEpochExhausted: Bool { self.epoch >= Self.epochMax }
}

// MARK: - Changes

extension Transaction {
    /// The same producer with a new epoch and without a transaction.
    func initialized(epoch: ProducerEpoch, lastEpoch: ProducerEpoch, timeoutMilliseconds: Int32, at time: Timestamp)
        -> Transaction
    {
        var next = self.changed(to: .empty, at: time)
        next.epoch = epoch
        next.lastEpoch = lastEpoch
        next.timeoutMilliseconds = timeoutMilliseconds
        next.partitions = []
        next.startedAt = .none
        return next
    }

    func adding(_ partitions: [TopicPartition], clientVersion: Int16, at time: Timestamp) -> Transaction {
        var next = self.changed(to: .ongoing, at: time)
        next.add(partitions)
        next.clientVersion = clientVersion
        if self.state != .ongoing { next.startedAt = time }
        return next
    }

    /// Commits or aborts the transaction.
    ///
    /// - Parameters:
    ///   - version: with version 2 and later, the markers have their own epoch.
    ///   - nextProducerID: the new producer id if the epochs of the current one are exhausted.
    func ending(
        _ outcome: State, version: Int16, nextProducerID: ProducerID = .none, at time: Timestamp
    ) -> Transaction {
        var next = self.changed(to: outcome, at: time)
        // A mirror tells the commits of one epoch apart by this time, which their markers carry.
        if outcome == .prepareCommit, version < 2, next.updatedAt == self.updatedAt { next.updatedAt += 1 }
        next.clientVersion = version
        next.nextProducerID = nextProducerID
        if version >= 2 {
            next.epoch = self.raisedEpoch
            next.lastEpoch = self.epoch
        }
        if self.state != .ongoing { next.startedAt = time }
        return next
    }

    /// Aborts the transaction on behalf of the coordinator and fences its producer.
    ///
    /// - Parameter newProducerID: an unused producer id, if there is one.
    /// - Returns: nil if a new producer id is needed. From version 2 on, the fenced producer can continue with the epoch
    ///   after the abort, so that epoch must not be the one that is reserved for markers.
    func fenced(version: Int16, newProducerID: ProducerID?, at time: Timestamp) -> Transaction? {
        guard let nextProducerID = version >= 2 && self.isEpochExhausted ? newProducerID : ProducerID.none else {
            return nil
        }
        var next = self.ending(.prepareAbort, version: version, nextProducerID: nextProducerID, at: time)
        if version < 2 {
            next.epoch = self.raisedEpoch
            next.lastEpoch = .none
            next.clientVersion = 0
        }
        return next
    }

    /// All markers are written.
    func completed(at time: Timestamp) -> Transaction {
        precondition(self.isEnding, "only a committed or aborted transaction can be completed")
        var next = self.changed(to: self.state == .prepareCommit ? .completeCommit : .completeAbort, at: time)
        next.partitions = []
        next.nextProducerID = .none
        if self.clientVersion >= 2, self.nextProducerID != .none {
            next.producerID = self.nextProducerID
            next.epoch = 0
        }
        return next
    }

    /// Adds partitions, some of which may already be in the transaction. Usually one partition is added to a
    /// transaction that may have thousands.
    private mutating func add(_ partitions: [TopicPartition]) {
        guard partitions.count == 1 else {
            self.partitions = Array(Set(self.partitions).union(partitions)).sorted()
            return
        }
        let position = self.position(of: partitions[0])
        if position == self.partitions.count || self.partitions[position] != partitions[0] {
            self.partitions.insert(partitions[0], at: position)
        }
    }

    /// Whether the partition is in the transaction.
    func includes(_ partition: TopicPartition) -> Bool {
        let position = self.position(of: partition)
        return position < self.partitions.count && self.partitions[position] == partition
    }

    /// The position of the partition, or the position to insert it at.
    private func position(of partition: TopicPartition) -> Int {
        self.partitions.partitioningIndex { $0 >= partition }
    }

    private func changed(to state: State, at time: Timestamp) -> Transaction {
        var next = self
        next.previousProducerID = self.producerID
        next.state = state
        // The time does not go back when the coordinator moves, unless a clock was plainly wrong.
        next.updatedAt = self.updatedAt - time > Self.skewMillisecondsMax ? time : max(time, self.updatedAt)
        return next
    }

    private var raisedEpoch: ProducerEpoch { self.epoch.rawValue == .max ? self.epoch : self.epoch + 1 }
}
