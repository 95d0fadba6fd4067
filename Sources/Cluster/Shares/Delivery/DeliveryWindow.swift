import ApusCore

/// The state of each offset of a share partition from its start offset to the last one that was handed out.
///
/// Changes that must be stored belong to a numbered write. They are *settled* when it is confirmed. Until then their offsets
/// are not acquired, and the start offset does not pass them.
struct DeliveryWindow: Sendable {
    enum State: UInt8, Sendable {
        case available, acquired, acknowledged, archived
        /// The log has nothing to deliver here. This is not stored, because the next leader sees it too.
        case void
    }

    /// Consecutive offsets in the same state.
    struct Run: Sendable {
        var first: Offset
        var last: Offset
        var state: State
        /// Whether the run is one record that was delivered alone.
        var isLastAttempt = false
        var deliveryCount: Int16 = 0
        /// The length of the run in which the offsets were first delivered.
        var width: Int32 = 1
        /// The lock, while the offsets are acquired.
        var holder = ShareHolder(rawValue: 0)
        var lockEnd = Instant.distantFuture
        /// The number of the write with their last change.
        var write: UInt64 = 0

        var length: Int64 { (self.last - self.first).addingClamped(1) }

        var isFinished: Bool { self.state != .available && self.state != .acquired }
    }

    private(set) var startOffset: Offset
    /// The first offset that was never handed out.
    private(set) var endOffset: Offset
    /// From `startOffset` to `endOffset`, without holes.
    private(set) var runs: [Run] = []
    private var voidCount: Int64 = 0
    /// No earlier offset is available; nil if none is.
    private(set) var availableFrom: Offset?
    /// No lock ends earlier.
    private(set) var nextExpiry = Instant.distantFuture
    /// The numbers of the last write that has changes, that was begun, and that was confirmed.
    private(set) var changedWrite: UInt64 = 0
    private var begunWrite: UInt64 = 0
    private(set) var confirmedWrite: UInt64 = 0

    /// Locks that end shortly after each other are collected in one pass.
    private static let expiryStep = Interval.milliseconds(10)

    /// - Parameter ranges: as the coordinator has returned them.
    init(startOffset: Offset, ranges: [DeliveryRange] = []) {
        self.startOffset = startOffset
        self.endOffset = startOffset
        var stored: [DeliveryRange] = []
        stored.merge(ranges, from: startOffset)
        for range in stored {
            if range.firstOffset > self.endOffset { self.append(through: range.firstOffset - 1, .available) }
            let state: State =
                range.state == .acknowledged ? .acknowledged : range.state.isFinished ? .archived : .available
            self.append(through: range.lastOffset, state) { $0.deliveryCount = max(range.deliveryCount, 0) }
        }
        self.availableFrom = self.runs.first { $0.state == .available }?.first
        self.advance()
    }

    /// The number of offsets that count towards the limit of locks.
    var span: Int64 { self.endOffset - self.startOffset - self.voidCount }

    /// The index of the run with `offset`, or of the first run after it.
    func index(of offset: Offset) -> Int { self.runs.partitioningIndex { $0.last >= offset } }

    /// The first run from `index` on that can be acquired.
    func availableRun(from index: Int) -> Int? {
        guard self.availableFrom != nil else { return nil }
        return self.runs[index...].firstIndex { $0.state == .available && $0.write <= self.confirmedWrite }
    }

    // MARK: - Changes of runs

    /// Adds a run at the end.
    mutating func append(through last: Offset, _ state: State, _ prepare: (inout Run) -> Void = { _ in }) {
        precondition(last >= self.endOffset, "a run must not be empty")
        var run = Run(first: self.endOffset, last: last, state: state)
        run.width = Int32(clamping: run.length)
        prepare(&run)
        self.endOffset = last + 1
        self.nextExpiry = min(self.nextExpiry, run.lockEnd)
        if state == .void { self.voidCount += run.length }
        if state == .void, self.runs.last?.state == .void {
            self.runs[self.runs.count - 1].last = last
        } else {
            self.runs.append(run)
        }
    }

    /// Changes the offsets from `first` through `last` that are in the window and in `state`.
    mutating func change(_ first: Offset, _ last: Offset, in state: State, _ body: (inout Run) -> Void) {
        var index = self.index(of: first)
        while index < self.runs.count, self.runs[index].first <= last {
            defer { index += 1 }
            guard self.runs[index].state == state else { continue }
            if self.runs[index].first < first {
                self.split(index, before: first)
                index += 1
            }
            if self.runs[index].last > last { self.split(index, before: last + 1) }
            let write = self.runs[index].write
            body(&self.runs[index])
            self.note(self.runs[index], isToStore: self.runs[index].write != write)
        }
    }

    private mutating func split(_ index: Int, before offset: Offset) {
        var rest = self.runs[index]
        rest.first = offset
        self.runs[index].last = offset - 1
        self.runs.insert(rest, at: index + 1)
    }

    private mutating func note(_ run: Run, isToStore: Bool) {
        if isToStore { self.changedWrite = run.write }
        switch run.state {
        case .available: self.availableFrom = min(self.availableFrom ?? run.first, run.first)
        case .acquired: self.nextExpiry = min(self.nextExpiry, run.lockEnd)
        case .void: self.voidCount += run.length
        case .acknowledged, .archived: break
        }
    }

    /// Moves `availableFrom` and the start offset as far as they can go.
    mutating func advance() {
        if let from = self.availableFrom {
            self.availableFrom = self.runs[self.index(of: from)...].first { $0.state == .available }?.first
        }
        let open = self.runs.first { !$0.isFinished || $0.write > self.confirmedWrite }
        self.drop(before: open?.first ?? self.endOffset)
    }

    /// Forgets all offsets below `offset`.
    mutating func drop(before offset: Offset) {
        guard offset > self.startOffset else { return }
        var count = self.index(of: offset)
        if count < self.runs.count, self.runs[count].first < offset {
            self.split(count, before: offset)
            count += 1
        }
        for run in self.runs[..<count] where run.state == .void { self.voidCount -= run.length }
        self.runs.removeFirst(count)
        self.startOffset = offset
        self.endOffset = max(self.endOffset, offset)
    }

    // MARK: - The end of locks

    /// Applies all acknowledgements, or none.
    ///
    /// - Returns: whether a change must be stored.
    mutating func acknowledge(
        _ acknowledgements: [ShareAcknowledgement], by holder: ShareHolder, _ policy: SharePolicy, now: Instant,
        _ tally: inout ShareTally
    ) throws(ShareRefusal) -> Bool {
        let current = acknowledgements.drop { [start = self.startOffset] in $0.lastOffset < start }
        for acknowledgement in current { try self.check(acknowledgement, by: holder, policy) }
        let write = self.begunWrite + 1
        for acknowledgement in current {
            self.change(acknowledgement.firstOffset, acknowledgement.lastOffset, in: .acquired) { run in
                switch acknowledgement.kind {
                case .renew:
                    run.lockEnd = now + policy.lockDuration
                    return
                case .gap: run.state = .archived
                case .accept:
                    run.state = .acknowledged
                    tally.accepted += run.length
                case .reject:
                    run.state = .archived
                    tally.rejected += run.length
                case .release:
                    tally.released += run.length
                    run.giveBack(policy, &tally)
                }
                run.write = write
            }
        }
        return current.contains { $0.kind != .renew }
    }

    private func check(_ acknowledgement: ShareAcknowledgement, by holder: ShareHolder, _ policy: SharePolicy)
        throws(ShareRefusal)
    {
        guard acknowledgement.kind != .renew || policy.allowsRenewal else {
            throw ShareRefusal(.invalidRecordState, "share.renew.acknowledge.enable is false for this group")
        }
        guard acknowledgement.lastOffset < self.endOffset else {
            throw ShareRefusal(
                acknowledgement.firstOffset >= self.endOffset ? .invalidRecordState : .invalidRequest,
                "offset \(acknowledgement.lastOffset) was not acquired")
        }
        for run in self.runs[self.index(of: acknowledgement.firstOffset)...] {
            guard run.first <= acknowledgement.lastOffset else { return }
            guard run.state == .acquired, run.holder == holder else {
                let offset = max(run.first, acknowledgement.firstOffset)
                throw ShareRefusal(
                    .invalidRecordState,
                    "the member does not hold offset \(offset): it is acknowledged, or its lock has ended")
            }
        }
    }

    /// Gives back all records of a holder.
    mutating func release(heldBy holder: ShareHolder, _ policy: SharePolicy, _ tally: inout ShareTally) {
        tally.released += self.unlock(policy, &tally) { $0.holder == holder }
    }

    /// Takes back the records of a holder as if they had not been delivered. That is what the coordinator has stored.
    mutating func revoke(from holder: ShareHolder, _ tally: inout ShareTally) {
        self.change(self.startOffset, self.endOffset, in: .acquired) { run in
            guard run.holder == holder else { return }
            tally.released += run.length
            run.state = .available
            run.deliveryCount -= 1
        }
    }

    /// Gives back the records whose lock has ended.
    mutating func expire(now: Instant, _ policy: SharePolicy, _ tally: inout ShareTally) {
        guard self.nextExpiry <= now else { return }
        self.nextExpiry = .distantFuture
        tally.expired += self.unlock(policy, &tally) { $0.lockEnd <= now }
        self.nextExpiry = max(self.nextExpiry, now + Self.expiryStep)
    }

    private mutating func unlock(_ policy: SharePolicy, _ tally: inout ShareTally, where isDue: (Run) -> Bool) -> Int64
    {
        let write = self.begunWrite + 1
        var count: Int64 = 0
        self.change(self.startOffset, self.endOffset, in: .acquired) { run in
            guard isDue(run) else { return }
            count += run.length
            run.giveBack(policy, &tally)
            run.write = write
        }
        return count
    }

    // MARK: - Writes

    /// Begins the next write. It has all changes that are not confirmed, so it also replaces one that has failed.
    mutating func beginWrite() -> ShareState {
        self.begunWrite += 1
        let open = self.runs.drop(while: \.isFinished)
        var state = ShareState(startOffset: open.first?.first ?? self.endOffset)
        for run in open where run.write > self.confirmedWrite && run.state != .void {
            let stored: DeliveryRange.State =
                run.state == .acknowledged ? .acknowledged : run.state == .archived ? .archived : .available
            state.ranges.extend(
                DeliveryRange(
                    firstOffset: run.first, lastOffset: run.last, state: stored, deliveryCount: run.deliveryCount))
        }
        state.finishedCount = Int32(clamping: open.reduce(0) { $0 + ($1.isFinished ? $1.length : 0) })
        return state
    }

    /// The last write that was begun is committed.
    mutating func confirmWrite() {
        self.confirmedWrite = self.begunWrite
        self.advance()
    }
}

extension DeliveryWindow.Run {
    fileprivate mutating func giveBack(_ policy: SharePolicy, _ tally: inout ShareTally) {
        // If the limit was lowered during a delivery with other records, one more follows.
        let isExhausted = self.isLastAttempt && self.deliveryCount >= policy.deliveryCountMax
        self.state = isExhausted ? .archived : .available
        if isExhausted { tally.givenUp.append(self.first) }
    }
}
