package import Core

/// What a partition contains from a committed offset on.
package struct UnreadLog: Hashable, Sendable {
    /// The first unread records.
    package enum First: Hashable, Sendable {
        /// There are no records, or only transaction markers and aborted batches.
        case nothing
        /// Their timestamp; negative if they have none.
        case data(Timestamp)
        case unknown
    }

    package var start: Offset
    /// The high watermark.
    package var end: Offset
    /// The last stable offset. It is below `end` while a transaction is open.
    package var stableEnd: Offset
    package var first: First
    /// The unread offsets that are known to have no record for a consumer: markers, aborted records and gaps.
    package var skipped: Int64 = 0
    /// The stored size of the unread batches, without the skipped ones; nil if it is unknown.
    package var bytes: Int64?
    /// The size of the whole log.
    package var logBytes: Int64
    /// The newest timestamp up to the end of the segment with the first unread record; nil if it is unknown. Retention
    /// deletes whole segments in their order, so `retention.ms` counts from it.
    package var retainedFrom: Timestamp?
    /// The size of the log after that segment; nil if it is unknown. The segment stays until this reaches `retention.bytes`.
    package var bytesAfterSegment: Int64?

    package init(
        start: Offset = 0, end: Offset, stableEnd: Offset? = nil, first: First = .unknown, bytes: Int64? = nil,
        logBytes: Int64 = 0
    ) {
        self.start = start
        self.end = end
        self.stableEnd = stableEnd ?? end
        self.first = first
        self.bytes = bytes
        self.logBytes = logBytes
    }
}

/// How far a group is behind, in one partition or in several. A measure that is nil is unknown.
package struct PartitionLag: Hashable, Sendable {
    /// The high watermark minus the greater of the committed offset and the log start offset, without skipped offsets.
    package var records: Int64?
    /// The same distance in stored bytes.
    package var bytes: Int64?
    /// The age of the first unread records.
    package var milliseconds: Int64?

    package static let zero = PartitionLag(records: 0, bytes: 0, milliseconds: 0)
    package static let unknown = PartitionLag(records: nil, bytes: nil, milliseconds: nil)

    package init(records: Int64?, bytes: Int64?, milliseconds: Int64?) {
        self.records = records
        self.bytes = bytes
        self.milliseconds = milliseconds
    }

    /// - Parameters:
    ///   - committed: nil if the group has no committed offset.
    ///   - log: nil if the leader did not respond.
    ///   - caughtUpAt: when the group was last seen without lag. It limits the age, because producers set timestamps.
    package init(committed: Offset?, log: UnreadLog?, now: Timestamp, caughtUpAt: Timestamp? = nil) {
        self = .unknown
        guard let committed, committed >= 0, let log, log.end >= 0 else { return }
        let records = Self.records(from: committed, to: log.end, logStart: log.start)
        guard records > 0, log.first != .nothing else {
            self = .zero
            return
        }
        self.records = max(1, records - min(max(0, log.skipped), records))
        self.bytes = log.bytes
        guard case .data(let time) = log.first, let age = Self.age(of: time, now: now) else { return }
        self.milliseconds = min(age, caughtUpAt.flatMap { Self.age(of: $0, now: now) } ?? age)
    }

    /// The sums of records and bytes, and the greatest age. Unknown without parts, because nothing was committed then.
    package init(total parts: some Sequence<PartitionLag>) {
        var total: PartitionLag?
        for part in parts {
            let sum = total ?? .zero
            total = PartitionLag(
                records: Self.combine(sum.records, part.records) { $0.addingClamped($1) },
                bytes: Self.combine(sum.bytes, part.bytes) { $0.addingClamped($1) },
                milliseconds: Self.combine(sum.milliseconds, part.milliseconds, max))
        }
        self = total ?? .unknown
    }

    /// The lag in records: the offsets from the committed one to the high watermark, and never less than zero.
    ///
    /// - Parameter logStart: the records before it are deleted and do not count. Without it they count, as they do in
    ///   Kafka's tools and in REST v3.
    package static func records(from committed: Offset, to end: Offset, logStart: Offset? = nil) -> Int64 {
        max(0, end - max(committed, logStart ?? committed))
    }

    /// The milliseconds since `then`, or 0 if it is in the future; nil for a record without a timestamp.
    package static func age(of then: Timestamp, now: Timestamp) -> Int64? { then >= 0 ? max(now - then, 0) : nil }

    private static func combine(_ first: Int64?, _ second: Int64?, _ operation: (Int64, Int64) -> Int64) -> Int64? {
        guard let first, let second else { return nil }
        return operation(first, second)
    }
}
