import Core

/// The state of each offset of a share partition from its start offset to the last one that was handed out.
///
/// Changes that must be stored belong to a numbered write. They are *settled* when it is confirmed. Until then their offsets
/// are not acquired, and the start offset does not pass them.
struct DeliveryWindow: Sendable {
    enum State: UInt8, Sendable {
        case available, acquired, acknowledged, archived
        /// The log has nothing to deliver here. This is not stored, because the next leader sees it too.
        case void
        /// Released, and available after a pause. It is stored as available.
        case delayed
        /// Failed. It is finished when its dead letter is written. Without a dead-letter topic, it is *kept* until an
        /// operator sends it back or discards it.
        case archiving

        var stored: DeliveryRange.State {
            switch self {
            case .available, .acquired, .delayed: .available
            case .acknowledged: .acknowledged
            case .archiving: .archiving
            case .archived, .void: .archived
            }
        }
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
        /// The last lock. While the offsets are delayed, `lockEnd` is the end of their pause.
        var holder = ShareHolder(rawValue: 0)
        var lockEnd = Instant.distantFuture
        /// The number of the write with their last change.
        var write: UInt64 = 0
        /// Whether a consumer has released these records while it accepted others, and none has lost them since. Such
        /// records do not make others fail.
        var isSingledOut = false
        /// Why the offsets are archiving. It is not stored.
        var cause: DeadLetter.Cause?

        /// The failed deliveries by which the records are kept from others.
        var suspectCount: Int16 { self.isSingledOut ? 0 : self.deliveryCount }

        var length: Int64 { (self.last - self.first).addingClamped(1) }

        var isFinished: Bool { self.state == .acknowledged || self.state == .archived || self.state == .void }
    }

    /// The number of offsets in some states.
    struct Counts: Sendable {
        var available: Int64 = 0
        var acquired: Int64 = 0
        var delayed: Int64 = 0
        var archiving: Int64 = 0
        var void: Int64 = 0

        var waiting: Int64 { self.delayed + self.archiving }
        var unfinished: Int64 { self.available + self.acquired + self.waiting }

        fileprivate mutating func add(_ count: Int64, _ state: State) {
            switch state {
            case .available: self.available += count
            case .acquired: self.acquired += count
            case .delayed: self.delayed += count
            case .archiving: self.archiving += count
            case .void: self.void += count
            case .acknowledged, .archived: break
            }
        }
    }

    private(set) var startOffset: Offset
    /// The first offset that was never handed out.
    private(set) var endOffset: Offset
    /// From `startOffset` to `endOffset`, without holes.
    private(set) var runs: [Run] = []
    private(set) var counts = Counts()
    /// No earlier offset is available; nil if none is.
    private(set) var availableFrom: Offset?
    /// No lock or pause ends earlier.
    private(set) var nextExpiry = Instant.distantFuture
    /// The numbers of the last write that has changes, that was begun, and that was confirmed.
    private(set) var changedWrite: UInt64 = 0
    private var begunWrite: UInt64 = 0
    private(set) var confirmedWrite: UInt64 = 0

    /// Locks that end shortly after each other are collected in one pass.
    private static let expiryStep = Interval.milliseconds(10)
    /// Each unfinished offset can add two stored ranges of 20 bytes, and all ranges must fit into one record.
    private static let unfinishedMax: Int64 = 10_000

    /// - Parameter ranges: as the coordinator has returned them.
    init(startOffset: Offset, ranges: [DeliveryRange] = []) {
        self.startOffset = startOffset
        self.endOffset = startOffset
        var stored: [DeliveryRange] = []
        stored.merge(ranges, from: startOffset)
        for range in stored {
            if range.firstOffset > self.endOffset { self.append(through: range.firstOffset - 1, .available) }
            var state: State = range.state.isFinished ? .archived : .available
            if range.state == .acknowledged { state = .acknowledged }
            if range.state == .archiving { state = .archiving }
            self.append(through: range.lastOffset, state) { $0.deliveryCount = max(range.deliveryCount, 0) }
        }
        self.availableFrom = self.runs.first { $0.state == .available }?.first
        self.advance()
    }

    /// Whether failed records can wait for long, so that the group must be able to run far ahead of them.
    func letsRecordsWait(_ policy: SharePolicy) -> Bool {
        policy.hasDeadLetters || policy.backoff > .zero || self.counts.archiving > 0
    }

    /// The number of new offsets that may be acquired. It is negative after a batch was completed beyond the limit.
    func room(_ policy: SharePolicy) -> Int64 {
        guard self.letsRecordsWait(policy) else {
            let span: Int64 = self.endOffset - self.startOffset
            return policy.lockCountMax - (span - self.counts.void)
        }
        return min(policy.lockCountMax - self.counts.acquired, Self.unfinishedMax - self.counts.unfinished)
    }

    /// Whether new offsets wait until old ones are finished.
    func isFull(_ policy: SharePolicy) -> Bool {
        self.letsRecordsWait(policy) ? self.counts.unfinished >= Self.unfinishedMax : self.room(policy) <= 0
    }

    /// Whether the coordinator must have a range for a record that is delayed or archiving.
    var hasStoredWaiting: Bool {
        self.runs.contains { ($0.state == .delayed || $0.state == .archiving) && $0.write <= self.confirmedWrite }
    }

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
        self.counts.add(run.length, state)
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
            self.counts.add(-self.runs[index].length, state)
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
        self.counts.add(run.length, run.state)
        switch run.state {
        case .available: self.availableFrom = min(self.availableFrom ?? run.first, run.first)
        case .acquired, .delayed: self.nextExpiry = min(self.nextExpiry, run.lockEnd)
        case .acknowledged, .archiving, .archived, .void: break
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

    /// The log has lost the offsets below `offset`. Those that may need a dead letter stay. Returns whether others were
    /// unfinished.
    mutating func skip(to offset: Offset, _ policy: SharePolicy) -> Bool {
        guard offset > self.startOffset else { return false }
        if policy.hasDeadLetters || self.counts.archiving > 0 {
            let voidCount = self.counts.void
            if !policy.hasDeadLetters { self.change(self.startOffset, offset - 1, in: .archiving) { $0.state = .void } }
            self.change(self.startOffset, offset - 1, in: .available) { $0.state = .void }
            self.change(self.startOffset, offset - 1, in: .delayed) { $0.state = .void }
            if offset > self.endOffset { self.append(through: offset - 1, .void) }
            guard self.counts.void > voidCount else { return false }
        } else {
            self.drop(before: offset)
        }
        self.advance()
        return true
    }

    /// Forgets all offsets below `offset`.
    private mutating func drop(before offset: Offset) {
        guard offset > self.startOffset else { return }
        var count = self.index(of: offset)
        if count < self.runs.count, self.runs[count].first < offset {
            self.split(count, before: offset)
            count += 1
        }
        for run in self.runs[..<count] {
            precondition(run.state != .archiving, "the start offset must not pass a record before its dead letter")
            self.counts.add(-run.length, run.state)
        }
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
        // A consumer that stops at a failure releases all later records, which says nothing about them.
        var judgedThrough = Offset.unknown
        if policy.hasDeadLetters, let accepted = current.last(where: { $0.kind == .accept }) {
            judgedThrough = accepted.lastOffset + 1
        }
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
                    run.state = policy.hasDeadLetters ? .archiving : .archived
                    run.cause = .rejected
                    tally.rejected += run.length
                case .release:
                    tally.released += run.length
                    if acknowledgement.lastOffset <= judgedThrough { run.isSingledOut = true }
                    run.giveBack(policy, &tally)
                    if run.state == .available, policy.backoff > .zero {
                        run.state = .delayed
                        run.lockEnd = policy.retryTime(after: run.deliveryCount, now: now)
                    }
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
                self.runs.isEmpty ? .invalidRecordState : .invalidRequest,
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

    /// Gives back the records whose lock or pause has ended.
    mutating func expire(now: Instant, _ policy: SharePolicy, _ tally: inout ShareTally) {
        guard self.nextExpiry <= now else { return }
        self.nextExpiry = .distantFuture
        tally.expired += self.unlock(policy, &tally) { $0.lockEnd <= now }
        if self.counts.delayed > 0 {
            self.change(self.startOffset, self.endOffset, in: .delayed) { run in
                if run.lockEnd <= now { run.state = .available }
            }
        }
        self.nextExpiry = max(self.nextExpiry, now + Self.expiryStep)
    }

    /// No pause ends later than one that begins now.
    mutating func shortenPauses(_ policy: SharePolicy, now: Instant) {
        self.change(self.startOffset, self.endOffset, in: .delayed) { run in
            run.lockEnd = min(run.lockEnd, policy.retryTime(after: run.deliveryCount, now: now))
        }
    }

    private mutating func unlock(_ policy: SharePolicy, _ tally: inout ShareTally, where isDue: (Run) -> Bool) -> Int64
    {
        let write = self.begunWrite + 1
        var count: Int64 = 0
        self.change(self.startOffset, self.endOffset, in: .acquired) { run in
            guard isDue(run) else { return }
            count += run.length
            run.isSingledOut = false
            run.giveBack(policy, &tally)
            run.write = write
        }
        return count
    }

    // MARK: - Dead letters

    /// The letters of the records whose failure is stored. An earlier letter could be for a record that the next leader
    /// delivers again.
    func dueLetters(_ policy: SharePolicy) -> [DeadLetter] {
        var letters: [DeadLetter] = []
        for run in self.runs where run.state == .archiving && run.write <= self.confirmedWrite {
            let likely: DeadLetter.Cause = run.deliveryCount >= policy.deliveryCountMax ? .exhausted : .rejected
            let count: Int64 = min(run.length, Self.unfinishedMax - Int64(letters.count))
            for index in 0..<count {
                letters.append(
                    DeadLetter(
                        offset: run.first + index, deliveryCount: run.deliveryCount, cause: run.cause ?? likely,
                        holder: run.holder))
            }
        }
        return letters
    }

    /// Finishes those of the ascending offsets that are archiving.
    mutating func archive(_ offsets: [Offset]) {
        let write = self.begunWrite + 1
        var from = 0
        for (index, last) in offsets.enumerated() {
            let next: Offset = last + 1
            if index + 1 < offsets.count, offsets[index + 1] == next { continue }
            self.change(offsets[from], last, in: .archiving) { run in
                run.state = .archived
                run.write = write
            }
            from = index + 1
        }
    }

    /// Takes over what an operator has decided for kept records.
    ///
    /// - Parameter stored: as the coordinator has returned them after the last confirmed write.
    mutating func adopt(_ stored: [DeliveryRange]) {
        let (confirmed, write) = (self.confirmedWrite, self.begunWrite + 1)
        for range in stored where range.state != .archiving {
            self.change(range.firstOffset, range.lastOffset, in: .archiving) { run in
                guard run.write <= confirmed else { return }
                run.state = range.state.isFinished ? .archived : .available
                run.deliveryCount = max(run.deliveryCount, range.deliveryCount)
                run.write = write
            }
        }
    }

    // MARK: - Writes

    /// Begins the next write. It has all changes that are not confirmed, so it also replaces one that has failed.
    ///
    /// - Parameter letterWriters: only their records are stored as archiving, because the next leader writes those letters
    ///   as any worker. It delivers the records of other sessions again.
    mutating func beginWrite(_ policy: SharePolicy, letterWriters: Set<ShareHolder>) -> ShareState {
        self.begunWrite += 1
        if self.letsRecordsWait(policy) { self.joinFinishedRuns() }
        let open = self.runs.drop(while: \.isFinished)
        var state = ShareState(startOffset: open.first?.first ?? self.endOffset)
        for run in open where run.write > self.confirmedWrite && run.state != .void {
            let isForbidden = policy.hasDeadLetters && run.state == .archiving && !letterWriters.contains(run.holder)
            state.ranges.extend(
                DeliveryRange(
                    firstOffset: run.first, lastOffset: run.last, state: isForbidden ? .available : run.state.stored,
                    deliveryCount: run.deliveryCount))
        }
        state.finishedCount = Int32(clamping: open.reduce(0) { $0 + ($1.isFinished ? $1.length : 0) })
        return state
    }

    /// Keeps the state small, however many records are finished behind one that waits. A joined run has at least the rank of
    /// its parts, so it replaces them in the coordinator too.
    private mutating func joinFinishedRuns() {
        var count = 0
        for index in 0..<self.runs.count {
            var run = self.runs[index]
            if count > 0, run.isFinished, self.runs[count - 1].isFinished {
                count -= 1
                let previous = self.runs[count]
                if previous.state != run.state {
                    self.counts.add(-previous.length, previous.state)
                    self.counts.add(-run.length, run.state)
                    run.state = .archived
                }
                run.first = previous.first
                run.deliveryCount = max(run.deliveryCount, previous.deliveryCount)
                run.write = self.begunWrite
            }
            self.runs[count] = run
            count += 1
        }
        self.runs.removeLast(self.runs.count - count)
    }

    /// The last write that was begun is committed.
    mutating func confirmWrite() {
        self.confirmedWrite = self.begunWrite
        self.advance()
    }
}

extension DeliveryWindow.Run {
    fileprivate mutating func giveBack(_ policy: SharePolicy, _ tally: inout ShareTally) {
        if !policy.hasDeadLetters { self.isSingledOut = false }
        // If the limit was lowered during a delivery with other records, one more follows.
        let isExhausted = (self.isLastAttempt || self.isSingledOut) && self.deliveryCount >= policy.deliveryCountMax
        self.state = .available
        guard isExhausted else { return }
        self.state = policy.hasDeadLetters || policy.keepsJobs ? .archiving : .archived
        self.cause = .exhausted
        if !policy.hasDeadLetters { tally.givenUp.append(self.first) }
    }
}
