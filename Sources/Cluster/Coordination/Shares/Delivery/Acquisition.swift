import Core

/// One fetch that locks records of a `DeliveryWindow`, the lowest available offsets first.
struct Acquisition {
    private(set) var ranges: [AcquiredRange] = []
    private let batches: [ShareBatch]
    private let holder: ShareHolder
    private let demand: ShareDemand
    private let policy: SharePolicy
    private let lockEnd: Instant
    private var missingCount: Int64
    /// The last offset that may be acquired, once that is known.
    private var stop: Offset?

    /// How far a batch is completed beyond the limits. Each offset can become a range, and all must fit into one record.
    private static let overshootMax: Int64 = 10_000

    init(
        _ offer: ShareOffer, from window: inout DeliveryWindow, by holder: ShareHolder, _ demand: ShareDemand,
        _ policy: SharePolicy, now: Instant
    ) {
        self.batches = offer.batches
        self.holder = holder
        self.demand = demand
        self.policy = policy
        self.lockEnd = now + policy.lockDuration
        self.missingCount = demand.recordCount
        // The window may have been replaced by an earlier one since the offer.
        guard offer.firstOffset <= window.endOffset else { return }
        var position = max(offer.firstOffset, window.startOffset)
        var rest = self.batches.drop { $0.lastOffset < position }
        while let batch = rest.first, position <= self.stop ?? position {
            if position < batch.firstOffset || !batch.isDeliverable {
                let last = batch.isDeliverable ? batch.firstOffset - 1 : batch.lastOffset
                window.change(position, last, in: .available) { $0.state = .void }
                if last >= window.endOffset { window.append(through: last, .void) }
                position = last + 1
            } else {
                let last = Self.endOfStretch(rest)
                self.redeliver(from: position, through: last, &window)
                self.deliver(through: last, &window)
                position = last + 1
            }
            rest = rest.drop { $0.lastOffset < position }
        }
        window.advance()
    }

    /// The last offset of the first batches that are deliverable and have no hole between them.
    private static func endOfStretch(_ batches: ArraySlice<ShareBatch>) -> Offset {
        let cut = zip(batches, batches.dropFirst()).first { !$1.isDeliverable || $1.firstOffset != $0.lastOffset + 1 }
        return (cut?.0 ?? batches[batches.endIndex - 1]).lastOffset
    }

    private mutating func redeliver(from position: Offset, through last: Offset, _ window: inout DeliveryWindow) {
        var position = position
        while let index = window.availableRun(from: window.index(of: position)) {
            let run = window.runs[index]
            let first = max(run.first, position)
            guard first <= min(last, self.stop ?? last) else { return }
            let suspicion = self.policy.suspicion(after: run.suspectCount)
            if let countMax = self.policy.redeliveryMax(after: run.suspectCount, width: run.width) {
                // Suspect records come alone.
                guard self.ranges.isEmpty, suspicion <= self.demand.suspicionMax else {
                    self.stop = first - 1
                    return
                }
                self.stop = min(run.last, first + (min(countMax, self.missingCount) - 1))
            }
            let end = self.take(from: first, through: min(run.last, last), countMax: self.missingCount)
            let deliveryCount = run.deliveryCount.addingClamped(1)
            window.change(first, end, in: .available) { run in
                run.state = .acquired
                run.deliveryCount = deliveryCount
                run.isLastAttempt = suspicion == .lastAttempt
                run.holder = self.holder
                run.lockEnd = self.lockEnd
            }
            if let previous = self.ranges.last, previous.lastOffset + 1 == first,
                previous.deliveryCount == deliveryCount
            {
                self.ranges[self.ranges.count - 1].lastOffset = end
            } else {
                self.ranges.append(AcquiredRange(first, end, deliveryCount: deliveryCount))
            }
            position = end + 1
        }
    }

    private mutating func deliver(through last: Offset, _ window: inout DeliveryWindow) {
        var first = window.endOffset
        guard first <= min(last, self.stop ?? last) else { return }
        let room = window.room(self.policy)
        guard room > 0 else {
            self.stop = first - 1
            return
        }
        let end = self.take(from: first, through: last, countMax: min(self.missingCount, room))
        window.append(through: end, .acquired) { run in
            run.deliveryCount = 1
            run.holder = self.holder
            run.lockEnd = self.lockEnd
        }
        while first <= end {
            let cut =
                self.demand.isExact ? end : self.endOfBatch(with: first + (self.demand.rangeLength - 1), atMost: end)
            self.ranges.append(AcquiredRange(first, cut, deliveryCount: 1))
            first = cut + 1
        }
    }

    /// Counts offsets as acquired, and returns the last one. After `countMax` of them, only their batch is completed.
    private mutating func take(from first: Offset, through last: Offset, countMax: Int64) -> Offset {
        if self.stop == nil, last - first >= countMax - 1 {
            let enough = first + (countMax - 1)
            self.stop = self.demand.isExact ? enough : self.endOfBatch(with: enough, atMost: enough + Self.overshootMax)
        }
        let end = min(last, self.stop ?? last)
        self.missingCount -= end - first + 1
        return end
    }

    private func endOfBatch(with offset: Offset, atMost limit: Offset) -> Offset {
        let index = self.batches.partitioningIndex { $0.lastOffset >= offset }
        return index < self.batches.count ? min(self.batches[index].lastOffset, limit) : limit
    }
}
