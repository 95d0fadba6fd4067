package import Core
package import Metadata

/// The oldest open transaction of a partition, if its producer has written nothing for so long that a coordinator would
/// already have ended the transaction.
package struct LateTransaction: Hashable, Sendable {
    package var partition: TopicPartition
    package var producer: TransactionalProducer
    /// The coordinator epoch of the producer's last marker in the partition; -1 if there is none.
    package var coordinatorEpoch: Int32
    /// The last stable offset cannot pass this offset, so `read_committed` consumers see no later records.
    package var firstOffset: Offset
    package var lastWrittenAt: Timestamp
    /// Whether it was open while its topic was in the bin. It is late then, however recent it is.
    package var wasBinned: Bool

    package init(
        partition: TopicPartition, producer: TransactionalProducer, coordinatorEpoch: Int32, firstOffset: Offset,
        lastWrittenAt: Timestamp, wasBinned: Bool = false
    ) {
        self.partition = partition
        self.producer = producer
        self.coordinatorEpoch = coordinatorEpoch
        self.firstOffset = firstOffset
        self.lastWrittenAt = lastWrittenAt
        self.wasBinned = wasBinned
    }
}

/// Detects hanging transactions: late ones that no coordinator knows. Each is reported once, and aborted after a timeout
/// if this is configured. One that has missed its marker in the bin is always ended.
///
/// A late transaction may be in progress, because the timestamps of records can be old, and a new coordinator may not know
/// it yet. Therefore two searches in a row must find nothing.
package struct HangingTransactionWatch: Sendable {
    private struct Suspect {
        var firstOffset: Offset
        /// The number of searches in a row that have found no coordinator.
        var misses = 0
    }

    /// `apus.transaction.hanging.abort.ms`: the time since the last write after which the transaction is aborted; nil
    /// for never.
    private let abortAfter: Interval?
    private var suspects: [TopicPartition: Suspect] = [:]

    private static let missesMin = 2

    package init(abortAfter: Interval?) {
        self.abortAfter = abortAfter
    }

    package struct Verdict: Hashable, Sendable {
        /// The transaction is found to be hanging for the first time.
        package var isNew = false
        /// The transaction must be ended.
        package var isExpired = false

        package init(isNew: Bool = false, isExpired: Bool = false) {
            self.isNew = isNew
            self.isExpired = isExpired
        }
    }

    /// Processes the transactions that are late now. The caller searches for each and reports the result.
    package mutating func look(at late: [LateTransaction]) {
        let before = self.suspects
        self.suspects = [:]
        for transaction in late {
            let known = before[transaction.partition]
            self.suspects[transaction.partition] =
                known?.firstOffset == transaction.firstOffset ? known : Suspect(firstOffset: transaction.firstOffset)
        }
    }

    /// Whether the last searches have found no coordinator for the transaction.
    package func isHanging(_ transaction: LateTransaction) -> Bool {
        guard let suspect = self.suspects[transaction.partition] else { return false }
        return suspect.firstOffset == transaction.firstOffset && suspect.misses >= Self.missesMin
    }

    /// - Parameter isKnown: whether a coordinator will end the transaction; nil if one did not respond.
    package mutating func searched(_ transaction: LateTransaction, isKnown: Bool?, now: Timestamp) -> Verdict {
        guard var suspect = self.suspects[transaction.partition], suspect.firstOffset == transaction.firstOffset else {
            return Verdict()
        }
        suspect.misses = isKnown == false ? suspect.misses + 1 : 0
        self.suspects[transaction.partition] = suspect
        guard suspect.misses >= Self.missesMin else { return Verdict() }
        let (idle, overflow) = now.rawValue.subtractingReportingOverflow(transaction.lastWrittenAt.rawValue)
        let isOverdue: Bool = self.abortAfter.map { overflow || idle >= $0.milliseconds } ?? false
        return Verdict(isNew: suspect.misses == Self.missesMin, isExpired: isOverdue || transaction.wasBinned)
    }
}
