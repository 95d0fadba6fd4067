import Client
import Coordination
import Core
import Wire

/// Acquired records that wait for the output. It decides when to accept them and when to renew their locks.
struct HeldDelivery {
    let delivery: ShareDelivery
    /// Those that remain to be written, including the one in progress.
    var batches: ArraySlice<RecordBatchView>
    /// The records before this offset are written.
    var printedEnd: Offset = 0
    private(set) var isRenewable = true
    private var acceptedEnd: Offset = 0
    private var lockedAt: Instant
    private var hasFailed = false
    /// One list at a time: a leader refuses ranges that overlap, and a refused renewal would fail an acceptance with it.
    private var unanswered: (list: [ShareAcknowledgement], since: Instant)?

    init(_ delivery: ShareDelivery, now: Instant) {
        self.delivery = delivery
        self.batches = delivery.batches[...]
        self.lockedAt = now
    }

    /// The acceptances for written records that `next` has not returned.
    var acceptances: [ShareAcknowledgement] { self.ranges(before: self.printedEnd, .accept) }

    var isFinished: Bool { self.batches.isEmpty && self.acceptances.isEmpty }

    /// Whether a record that is written now could not be accepted in time.
    func isLost(now: Instant) -> Bool {
        self.hasFailed || (now - self.lockedAt).milliseconds > self.delivery.lockDuration.milliseconds * 4 / 5
    }

    /// What to send now.
    mutating func next(now: Instant) -> [ShareAcknowledgement] {
        guard self.unanswered == nil || self.isLost(now: now) else { return [] }
        let isDue = (now - self.lockedAt).milliseconds > self.delivery.lockDuration.milliseconds / 3
        let renews = isDue && self.isRenewable && !self.batches.isEmpty
        let list = renews ? self.ranges(before: Offset(Int64.max), .renew) : self.acceptances
        if !renews { self.acceptedEnd = max(self.acceptedEnd, self.printedEnd) }
        if !list.isEmpty { self.unanswered = (list, now) }
        return list
    }

    /// Ignores the answers for other deliveries.
    mutating func answered(_ list: [ShareAcknowledgement], of partition: TopicPartition, error: ErrorCode?) {
        guard partition == self.delivery.partition, let asked = self.unanswered, asked.list == list else { return }
        self.unanswered = nil
        let renews = list.first?.kind == .renew
        if error == .noError {
            if renews { self.lockedAt = asked.since }
        } else if renews, error == .invalidRecordState {
            self.isRenewable = false
        } else {
            self.hasFailed = true
        }
    }

    private func ranges(before end: Offset, _ kind: ShareAcknowledgement.Kind) -> [ShareAcknowledgement] {
        self.delivery.acquired.compactMap { range -> ShareAcknowledgement? in
            let first: Offset = max(range.firstOffset, self.acceptedEnd)
            guard first < end, first <= range.lastOffset else { return nil }
            return ShareAcknowledgement(first, min(range.lastOffset, end - 1), kind)
        }
    }
}
