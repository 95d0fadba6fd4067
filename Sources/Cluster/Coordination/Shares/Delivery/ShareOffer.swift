package import Core

/// How many records a fetch wants.
package struct ShareDemand: Hashable, Sendable {
    /// Positive.
    package var recordCount: Int64
    /// Whether `recordCount` is a limit. Otherwise it is rounded up to the end of a batch.
    package var isExact: Bool
    /// Unless the count is exact, a range of new records ends with the first batch that makes it this long.
    package var rangeLength: Int64
    /// The acquisition ends before a record that is more suspect.
    package var suspicionMax = Suspicion.lastAttempt

    package init(recordCount: Int64, isExact: Bool, rangeLength: Int64 = .max) {
        self.recordCount = recordCount
        self.isExact = isExact
        self.rangeLength = rangeLength
    }
}

/// The offsets of a batch in the log.
package struct ShareBatch: Hashable, Sendable {
    package let firstOffset: Offset
    /// Inclusive.
    package let lastOffset: Offset
    /// False for transaction markers, for batches that compaction has emptied, and for aborted ones that the group omits.
    package let isDeliverable: Bool

    package init(_ firstOffset: Offset, _ lastOffset: Offset, isDeliverable: Bool = true) {
        self.firstOffset = firstOffset
        self.lastOffset = lastOffset
        self.isDeliverable = isDeliverable
    }
}

/// Offsets that a fetch has acquired.
package struct AcquiredRange: Hashable, Sendable {
    package let firstOffset: Offset
    /// Inclusive.
    package var lastOffset: Offset
    package let deliveryCount: Int16

    package init(_ firstOffset: Offset, _ lastOffset: Offset, deliveryCount: Int16) {
        self.firstOffset = firstOffset
        self.lastOffset = lastOffset
        self.deliveryCount = deliveryCount
    }
}

/// What a fetch can probably acquire. It reserves nothing: the driver reads the log without the lock, adds the batches that it
/// finds, and acquires from them just before it responds.
package struct ShareOffer: Sendable {
    /// Where to read.
    package let firstOffset: Offset
    /// Of the first record.
    package let suspicion: Suspicion
    package private(set) var batches: [ShareBatch] = []
    /// The last offset to deliver again, and the number of those offsets.
    private let redelivery: (last: Offset, count: Int64)
    private let fresh: (first: Offset, countMax: Int64)
    private var freshCount: Int64 = 0

    /// Limits the time for a log with many aborted batches.
    private static let batchCountMax = 10_000
    /// The offsets that a response may have between two of its records, however few records it wants.
    private static let gapMin: Int64 = 64

    init?(_ window: DeliveryWindow, recordCount: Int64, visibleEnd: Offset, _ policy: SharePolicy) {
        var first = window.endOffset
        var last = Offset.unknown
        var count: Int64 = 0
        var next = window.availableFrom.flatMap { window.availableRun(from: window.index(of: $0)) }
        var recordCount = recordCount
        let head = next.map { window.runs[$0] }
        if let head, let countMax = policy.redeliveryMax(after: head.suspectCount, width: head.width) {
            recordCount = min(recordCount, countMax, head.length)
        }
        self.suspicion = head.map { policy.suspicion(after: $0.suspectCount) } ?? .unsuspected
        // A response has all batches between its records, so records that are far apart go into separate ones.
        func isNear(_ offset: Offset) -> Bool { count == 0 || offset - last <= max(recordCount, Self.gapMin) }
        while let index = next, count < recordCount, isNear(window.runs[index].first) {
            let run = window.runs[index]
            let length = min(run.length, recordCount - count)
            first = min(first, run.first)
            last = run.first + (length - 1)
            count += length
            next = window.availableRun(from: index + 1)
        }
        let room = isNear(window.endOffset) ? max(0, min(recordCount - count, window.room(policy))) : 0
        guard first < visibleEnd, count > 0 || room > 0 else { return nil }
        self.firstOffset = first
        self.redelivery = (last, count)
        self.fresh = (window.endOffset, room)
    }

    /// The number of offsets from the first one that the fetch wants to the last.
    package var span: Int64 {
        (self.fresh.countMax > 0 ? self.fresh.first + self.fresh.countMax : self.redelivery.last + 1) - self.firstOffset
    }

    /// The number of records that the batches should yield.
    package var recordCount: Int64 { self.batches.isEmpty ? 0 : self.redelivery.count + self.freshCount }

    /// Adds the next batch of the log. Returns whether more are of use.
    package mutating func add(_ batch: ShareBatch) -> Bool {
        self.batches.append(batch)
        if batch.isDeliverable, self.fresh.countMax > 0, batch.lastOffset >= self.fresh.first {
            self.freshCount += batch.lastOffset - max(batch.firstOffset, self.fresh.first) + 1
        }
        let isShort = batch.lastOffset < self.redelivery.last || self.freshCount < self.fresh.countMax
        return isShort && self.batches.count < Self.batchCountMax
    }
}
