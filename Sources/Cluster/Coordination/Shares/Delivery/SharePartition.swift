package import Core

/// A partition as one share group reads it, on the partition's leader: who holds which record (KIP-932).
///
/// | from | to | cause |
/// |---|---|---|
/// | loading | active | the stored state is read |
/// | loading | choosing | it has no start offset |
/// | loading | rewinding | it has offsets beyond the end of the log |
/// | choosing | active | the start offset is chosen; records are offered when it is stored |
/// | rewinding | loading | the state is initialized anew |
/// | active | loading | the group's offsets were altered or deleted |
/// | any | ended | another leader, no stored state, or no session and nothing left to store or to wait for |
///
/// Acknowledgements, releases and expiries are stored before they are answered or take effect. They are never undone: a write
/// that has failed may be stored, so it is repeated. Acquisitions are not stored, and a new leader offers their records again.
///
/// Unlike in Kafka:
/// - The start offset for `latest` is stored before the first delivery, so that a consumer that reconnects skips
///   nothing.
/// - Transaction markers and batches that compaction has removed are skipped without locks.
/// - Records that DeleteRecords has removed from the front of a batch are not delivered.
/// - A fetch gets at most 10,000 more records than it asks for, however large the batch is.
/// - After a reset of the offsets, an old session follows once its next acknowledgement has failed.
package struct SharePartition: Sendable {
    private enum Phase: Equatable, Sendable {
        case loading
        case choosing
        case rewinding(to: Offset)
        case active
        case ended(ShareRefusal)
    }

    /// What a fetch does next.
    package enum OnLook: Sendable {
        case read(ShareOffer)
        /// Wait until it is woken, and with `watching` also until the visible end of the log passes that offset.
        case wait(watching: Offset?)
        case refuse(ShareRefusal)
    }

    package var policy: SharePolicy {
        didSet {
            if self.policy.backoff < oldValue.backoff || self.policy.backoffMax < oldValue.backoffMax {
                self.mustShortenPauses = true
            }
        }
    }
    /// The sessions that had permission to write to the dead-letter topic at their latest request.
    package var letterWriters: Set<ShareHolder> = []
    /// Without a backoff, delayed records count towards the limit of locks again, and could stall the partition for hours.
    private var mustShortenPauses = false
    /// The epoch with which the state is read, and the latest one since, with no other leader between.
    private let leaderEpoch: LeaderEpoch
    private var latestEpoch: LeaderEpoch
    private var phase = Phase.loading
    private var stateEpoch: Int32 = -1
    private var storedStart = Offset.unknown
    private var window = DeliveryWindow(startOffset: 0)
    /// For each session, the number of the read after which it may acquire. The group's offsets may have been altered
    /// before it came.
    private var holders: [ShareHolder: UInt64] = [:]
    private var begunRead: UInt64 = 0
    private var wantedRead: UInt64 = 0
    private var line = WaitingLine()
    /// In ascending order of the write that they wait for.
    private var acknowledgers: [(waiter: UInt64, write: UInt64)] = []
    private var call: ShareEffects.Call?
    private var hasJustRead = false
    private var retryAt: Instant?
    /// The failures that were logged since the last success. A read does not end the failure of a write.
    private var failures: Set<ShareAnswer> = []
    private var timer = Instant.distantFuture
    private var stall: (start: Offset, since: Instant)?
    private var redeliveredCount: Int64 = 0
    private var letters = LetterSchedule()
    private var nextIdleRead: Instant?

    /// Limits the reads of a share partition that has waiting records, but no sessions.
    private static let idleReadPause = Interval.milliseconds(500)
    /// How soon the leader notices that kept records were sent back.
    private static let keptReadPause = Interval.seconds(2)
    private static let retryPause = Interval.milliseconds(50)
    private static let failuresMax = 16
    /// Timers are not cancelled, so those for long pauses would pile up.
    private static let pauseTimerMax = Interval.seconds(30)

    package init(leaderEpoch: LeaderEpoch, policy: SharePolicy) {
        self.leaderEpoch = leaderEpoch
        self.latestEpoch = leaderEpoch
        self.policy = policy
    }

    /// Nil unless records are being delivered.
    package var figures: ShareFigures? {
        guard self.phase == .active else { return nil }
        let runs = self.window.runs
        // The limit of locks may have been raised since.
        let isStalled = self.stall?.start == self.window.startOffset && self.window.isFull(self.policy)
        return ShareFigures(
            startOffset: self.window.startOffset,
            finishedCount: runs.reduce(0) { $0 + ($1.isFinished ? $1.length : 0) },
            acquiredCount: self.window.counts.acquired,
            redeliveredCount: self.redeliveredCount,
            stalledSince: isStalled ? self.stall?.since : nil, delayedCount: self.window.counts.delayed,
            archivingCount: self.window.counts.archiving - self.keptCount, archivingSince: self.letters.first?.since,
            letterProblem: self.letters.problem)
    }

    private var keptCount: Int64 { self.policy.hasDeadLetters ? 0 : self.window.counts.archiving }

    private var refusal: ShareRefusal? {
        guard case .ended(let refusal) = self.phase else { return nil }
        return refusal
    }

    // MARK: - Sessions

    /// Takes the epoch in which this broker leads now, or nil if it does not. Returns false if the share partition has ended.
    package mutating func continues(in epoch: LeaderEpoch?, effects: inout ShareEffects) -> Bool {
        // After a jump, another broker may have been the leader.
        if let epoch, epoch <= self.latestEpoch + 1 {
            self.latestEpoch = max(self.latestEpoch, epoch)
        } else {
            self.end(.notLeader, &effects)
        }
        return self.refusal == nil
    }

    /// A session reads the partition. It has no effect if it did so before.
    package mutating func attach(_ holder: ShareHolder, now: Instant, effects: inout ShareEffects) {
        guard self.holders[holder] == nil else { return }
        self.wantedRead = self.begunRead + 1
        self.holders[holder] = self.wantedRead
        self.proceed(now, &effects)
    }

    /// A session has ended. Its records are released.
    package mutating func detach(_ holder: ShareHolder, now: Instant, effects: inout ShareEffects) {
        guard self.holders.removeValue(forKey: holder) != nil else { return }
        self.window.release(heldBy: holder, self.policy, &effects.tally)
        self.proceed(now, &effects)
    }

    /// The broker has ended a session, which says nothing about its records. Their deliveries do not count.
    package mutating func evict(_ holder: ShareHolder, now: Instant, effects: inout ShareEffects) {
        self.window.revoke(from: holder, &effects.tally)
        effects.woken += self.line.watching
        self.detach(holder, now: now, effects: &effects)
    }

    package func hasLocks(of holder: ShareHolder) -> Bool {
        self.window.runs.contains { $0.state == .acquired && $0.holder == holder }
    }

    /// Applies all acknowledgements, or none.
    ///
    /// - Returns: true if `waiter` gets a completion when they are stored; false if there is nothing to store.
    package mutating func acknowledge(
        _ acknowledgements: [ShareAcknowledgement], by holder: ShareHolder, waiter: UInt64, now: Instant,
        effects: inout ShareEffects
    ) throws(ShareRefusal) -> Bool {
        if let refusal = self.refusal { throw refusal }
        guard self.phase == .active else { throw .notAcquired }
        let mustWait = try self.window.acknowledge(acknowledgements, by: holder, self.policy, now: now, &effects.tally)
        if mustWait { self.acknowledgers.append((waiter, self.window.changedWrite)) }
        self.proceed(now, &effects)
        return mustWait
    }

    // MARK: - Fetches

    /// A fetch begins. It is woken when it should look again, until it leaves.
    package mutating func join(_ waiter: UInt64, of holder: ShareHolder, isDemanding: Bool) {
        self.line.add(WaitingLine.Entry(waiter: waiter, read: self.holders[holder] ?? .max, isDemanding: isDemanding))
    }

    package mutating func leave(_ waiter: UInt64, effects: inout ShareEffects) {
        if let next = self.line.remove(waiter) { effects.woken.append(next) }
    }

    /// - Parameter log: nil if this broker does not lead.
    package mutating func look(
        _ waiter: UInt64, of holder: ShareHolder, recordCount: Int64, in log: ShareLog?, now: Instant,
        effects: inout ShareEffects
    ) -> OnLook {
        guard self.continues(in: log?.leaderEpoch, effects: &effects), let log else {
            return .refuse(self.refusal ?? .notLeader)
        }
        // It must not stay at the head of the line.
        guard self.holders[holder] != nil else { return .refuse(.notLeader) }
        guard self.isOpen(to: holder) else { return .wait(watching: nil) }
        if self.mustShortenPauses {
            self.mustShortenPauses = false
            self.window.shortenPauses(self.policy, now: now)
            self.tick(now: now, effects: &effects)
        }
        let start = self.window.startOffset
        if self.window.skip(to: log.startOffset, self.policy) {
            effects.notice = .skipped(from: start, to: log.startOffset)
            effects.woken += self.line.watching.filter { $0 != waiter }
            self.proceed(now, &effects)
        }
        if let offer = ShareOffer(self.window, recordCount: recordCount, visibleEnd: log.visibleEnd, self.policy) {
            return .read(offer)
        }
        let isStalled = self.window.isFull(self.policy) && log.visibleEnd > self.window.endOffset
        if isStalled, self.stall?.start != self.window.startOffset { self.stall = (self.window.startOffset, now) }
        return .wait(watching: self.line.watching.contains(waiter) ? log.visibleEnd : nil)
    }

    /// Locks records of the offer's batches. Another fetch may have been faster.
    package mutating func acquire(
        _ offer: ShareOffer, by holder: ShareHolder, _ demand: ShareDemand, now: Instant, effects: inout ShareEffects
    ) -> [AcquiredRange] {
        guard self.isOpen(to: holder) else { return [] }
        let ranges = Acquisition(offer, from: &self.window, by: holder, demand, self.policy, now: now).ranges
        for range in ranges {
            let count = range.lastOffset - range.firstOffset + 1
            effects.tally.delivered += count
            guard range.deliveryCount > 1 else { continue }
            effects.tally.redelivered += count
            self.redeliveredCount += count
        }
        self.proceed(now, &effects)
        return ranges
    }

    private func isOpen(to holder: ShareHolder) -> Bool {
        self.phase == .active && self.storedStart >= 0 && self.holders[holder] ?? .max <= self.line.completedRead
    }

    // MARK: - Dead letters

    /// The sessions that a present or future dead letter can name.
    package var letterHolders: Set<ShareHolder> {
        Set(self.holders.keys).union(self.window.runs.filter { $0.state == .archiving }.map(\.holder))
    }

    package mutating func lettersAnswered(_ answer: DeadLetter.Answer, now: Instant, effects: inout ShareEffects) {
        self.letters.answered(answer, now: now, &effects)
        switch answer {
        case .written(let offsets):
            self.window.archive(offsets)
            effects.tally.dead += Int64(offsets.count)
        case .unwanted: self.policy.hasDeadLetters = false
        case .postponed, .throttled, .failed: break
        }
        self.proceed(now, &effects)
    }

    // MARK: - Time

    package mutating func tick(now: Instant, effects: inout ShareEffects) {
        if self.timer <= now { self.timer = .distantFuture }
        let delayedCount = self.window.counts.delayed
        self.window.expire(now: now, self.policy, &effects.tally)
        if self.window.counts.delayed < delayedCount { effects.woken += self.line.watching }
        // Only a read shows that kept records were sent back, or that a group without sessions was deleted or reset.
        let isIdle = self.holders.isEmpty && self.window.counts.waiting > 0
        if isIdle || self.keptCount > 0, (self.nextIdleRead ?? now) <= now {
            self.nextIdleRead = now + (isIdle ? Self.idleReadPause : Self.keptReadPause)
            self.wantedRead = self.begunRead + 1
        }
        self.proceed(now, &effects)
    }

    /// Begins the next call, sets the timer, or ends.
    private mutating func proceed(_ now: Instant, _ effects: inout ShareEffects) {
        guard self.refusal == nil else { return }
        if let retryAt = self.retryAt, retryAt <= now { self.retryAt = nil }
        if self.call == nil {
            guard !self.holders.isEmpty || self.mustWrite || self.window.counts.waiting > self.keptCount else {
                return self.end(.notLeader, &effects)
            }
            if self.retryAt == nil, let call = self.nextCall() { (self.call, effects.call) = (call, call) }
        }
        let nextLetters = self.letters.proceed(self.window, self.policy, now: now, &effects)
        var deadline = min(self.window.nextExpiry, self.retryAt ?? .distantFuture, nextLetters)
        if self.window.counts.delayed > 0 { deadline = min(deadline, now + Self.pauseTimerMax) }
        if self.keptCount > 0 { deadline = min(deadline, self.nextIdleRead ?? now) }
        if deadline < self.timer { (self.timer, effects.timer) = (deadline, deadline) }
    }

    private mutating func end(_ refusal: ShareRefusal, _ effects: inout ShareEffects) {
        guard self.refusal == nil else { return }
        self.unload(&effects)
        self.phase = .ended(refusal)
        effects.woken += self.line.all
        effects.hasEnded = true
    }

    /// Forgets all locks.
    private mutating func unload(_ effects: inout ShareEffects) {
        effects.completions += self.acknowledgers.map { .init(waiter: $0.waiter, error: .notLeaderOrFollower) }
        self.acknowledgers = []
        self.window = DeliveryWindow(startOffset: 0)
        self.stall = nil
        self.letters.forgetFirst()
        self.phase = .loading
    }
}

// MARK: - The share coordinator

extension SharePartition {
    private var mustWrite: Bool {
        self.phase == .active
            && (self.window.changedWrite > self.window.confirmedWrite || self.window.startOffset > self.storedStart)
    }

    private mutating func nextCall() -> ShareEffects.Call? {
        switch self.phase {
        case .ended: return nil
        case .choosing: return .chooseStart
        case .rewinding(let offset):
            return .coordinator(.initialize, ShareState(stateEpoch: self.stateEpoch, startOffset: offset))
        case .loading, .active: break
        }
        // Reads and writes take turns, so that neither holds up the other.
        let mustRead = self.phase == .loading || self.wantedRead > self.line.completedRead
        self.hasJustRead = mustRead && !(self.mustWrite && self.hasJustRead)
        if self.hasJustRead {
            self.begunRead += 1
            return .coordinator(.read, ShareState(leaderEpoch: self.leaderEpoch))
        }
        guard self.mustWrite else { return nil }
        var state = self.window.beginWrite(self.policy, letterWriters: self.letterWriters)
        state.stateEpoch = self.stateEpoch
        state.leaderEpoch = self.leaderEpoch
        return .coordinator(.write, state)
    }

    /// - Parameter logEnd: the log end offset, which this broker has read as the leader after the answer arrived.
    package mutating func coordinatorAnswered(
        _ answer: ShareAnswer, logEnd: Offset, now: Instant, effects: inout ShareEffects
    ) {
        guard self.refusal == nil, case .coordinator(let operation, let argument) = self.call.take() else { return }
        switch answer.error {
        case .noError where operation == .read: self.load(answer.state, logEnd: logEnd, &effects)
        case .noError where operation == .write: self.confirm(argument, &effects)
        case .noError, .fencedStateEpoch: self.unload(&effects)
        case .fencedLeaderEpoch: self.end(.notLeader, &effects)
        case .invalidRequest:
            let message =
                "the share group has no state for the partition; subscribe to the topic, or reset the group's offsets"
            if !self.holders.isEmpty { effects.notice = .stateless }
            self.end(ShareRefusal(.unknownTopicOrPartition, message), &effects)
        default:
            if self.failures.count < Self.failuresMax, self.failures.insert(answer).inserted {
                effects.notice = .coordinatorFailed(answer.error, answer.message)
            }
            self.retryAt = now + Self.retryPause
        }
        if self.retryAt == nil, !self.mustWrite || operation == .write { self.failures = [] }
        self.proceed(now, &effects)
    }

    /// - Parameter offset: nil if the log cannot tell it now.
    package mutating func startChosen(_ offset: Offset?, now: Instant, effects: inout ShareEffects) {
        guard self.phase == .choosing, self.call.take() != nil else { return }
        if let offset, offset >= 0 {
            self.window = DeliveryWindow(startOffset: offset)
            self.phase = .active
        } else {
            self.retryAt = now + Self.retryPause
        }
        self.proceed(now, &effects)
    }

    private mutating func load(_ stored: ShareState, logEnd: Offset, _ effects: inout ShareEffects) {
        self.line.completedRead = self.begunRead
        effects.woken += self.line.all
        // A group that was deleted and created again can have the same state epoch.
        let isKnown =
            stored.stateEpoch == self.stateEpoch && stored.startOffset >= self.storedStart
            && stored.startOffset <= self.window.endOffset
        let lacksRanges = stored.ranges.isEmpty && self.window.hasStoredWaiting
        guard self.phase != .active || !isKnown || lacksRanges else {
            if self.keptCount > 0 { self.window.adopt(stored.ranges) }
            return
        }
        self.unload(&effects)
        self.stateEpoch = stored.stateEpoch
        self.storedStart = stored.startOffset
        guard stored.startOffset >= 0 else {
            self.phase = .choosing
            return
        }
        let window = DeliveryWindow(startOffset: stored.startOffset, ranges: stored.ranges)
        guard window.endOffset <= logEnd else {
            // New records will get these offsets, and must not count as finished.
            let start = min(window.startOffset, logEnd)
            effects.notice = .rewinding(from: window.endOffset, to: start)
            self.phase = .rewinding(to: start)
            return
        }
        self.window = window
        self.phase = .active
    }

    private mutating func confirm(_ written: ShareState, _ effects: inout ShareEffects) {
        let wasHeldUp =
            self.storedStart < 0 || self.window.letsRecordsWait(self.policy) || self.window.isFull(self.policy)
        self.storedStart = written.startOffset
        self.window.confirmWrite()
        let count = self.acknowledgers.partitioningIndex { $0.write > self.window.confirmedWrite }
        effects.completions += self.acknowledgers[..<count].map { .init(waiter: $0.waiter, error: .noError) }
        self.acknowledgers.removeFirst(count)
        if wasHeldUp || self.window.availableFrom != nil { effects.woken += self.line.watching }
    }
}

extension ShareRefusal {
    package static let notLeader = ShareRefusal(.notLeaderOrFollower)

    /// The leader has no locks of the member.
    package static let notAcquired = ShareRefusal(
        .invalidRecordState,
        "the member holds no record of the partition on this broker; its records are delivered again")
}
