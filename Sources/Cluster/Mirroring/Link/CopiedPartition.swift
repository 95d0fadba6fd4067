import Core
import Messages
import Metadata
import Replication
import Wire

/// A mirror partition that this broker leads in one epoch: its `PartitionCopy`, its route, and what it waits for.
struct CopiedPartition {
    let id: CopyID
    private(set) var mirror: MirrorTopic
    var rules: CopyRules
    private(set) var copy: PartitionCopy
    var problem: MirrorProblem?
    /// Whether a comparison or our last batch has shown that our log ends with records of the source.
    private var isKnownCopy = false
    /// The highest timestamp in the last batch that was read from our log.
    private var tailTimestamp = Timestamp.none
    /// See `CopyGaps.uncomparedAt`.
    private var uncomparedAt: Timestamp?
    /// See `CopyGaps.skippedAt`.
    private var skippedAt: Timestamp?
    /// See `CopyGaps.lateStartAt`.
    private var lateStartAt: Timestamp?
    /// The copy waits until the metadata has these gaps, because a new leader cannot find a gap that our log has passed.
    private var awaitedGaps: CopyGaps?

    /// Nil until the source's leader is known.
    var route: SourceRoute?
    /// Whether the partition is in the session, so that each response of its leader confirms what is known of it.
    var isAnswered = false
    /// The route of the source's last answer.
    private var answeringRoute: SourceRoute?
    /// When the source has last answered or confirmed the partition, or the start of the copy.
    private var answeredAt: Timestamp
    /// A partition that the source keeps refusing must not flood the source with lookups.
    var lookupBackoff = Backoff(first: .milliseconds(10), maximum: .seconds(2))
    private(set) var lookupAt = Instant(nanoseconds: 0)

    /// `copy` counts what is staged as a part of our log.
    var stage = CommitStage()
    /// The source's end, as of a fetch that was sent in the present round of commits.
    var roundEnd: Offset?
    /// Whether a first copy is still far from the source's end. It then neither stages commits nor holds up those of other
    /// partitions, because it can take hours, in which the source's retention would pass the copies that wait.
    private(set) var isInBacklog = false

    var isReadingTail = false
    private(set) var isAppending = false
    var isDiskBehind = false
    private var window = ReplicationWindow()
    /// The pauses while the followers, the disk or a schema are behind.
    private var logBackoff = Backoff(first: .milliseconds(10), maximum: LinkCopy.refusalPause)

    enum Step {
        case fetch(SourceSession.Position)
        /// Ask for the source's first offset.
        case locate
        case readTail(CopyID, endOffset: Offset)
        case wait(Interval)
        case idle
    }

    /// A source without topic ids may replace a log unseen while its partition is not fetched for this long.
    private static let unwatchedMillisecondsMax: Int64 = 5000
    /// Without a stored start, a first answer within this time is where the copy begins. Otherwise each failback that copies
    /// a topic with retention anew would be a finding. It allows for the creation of many logs, and for different clocks.
    private static let firstAnswerMillisecondsMax: Int64 = 60_000
    /// A first copy with no more offsets left takes part in the rounds of commits.
    private static let stagedLagMax: Int64 = 10_000

    init(_ id: CopyID, mirror: MirrorTopic, rules: CopyRules, time: Timestamp) {
        self.id = id
        self.mirror = mirror
        self.rules = rules
        self.copy = PartitionCopy(
            safeSince: mirror.safeSince, time: time, firstOffset: mirror.firstOffset(of: id.name.partition))
        self.answeredAt = time
        self.recallSkips()
    }

    var isWanted: Bool { self.rules.link.state == .active && self.mirror.isFollowing && self.failure == nil }

    var hasFailed: Bool { self.failure != nil || self.mirror.state == .failed }

    private var failure: String? { if case .failed(let reason) = self.copy.phase { reason } else { nil } }

    // MARK: - The metadata of both sides

    /// False in a new epoch, and when a failed topic is resumed. This broker may have missed the failure in between.
    func continues(as mirror: MirrorTopic, in epoch: LeaderEpoch) -> Bool {
        guard epoch == self.id.leaderEpoch else { return false }
        if mirror.state == .failed { return true }
        return self.mirror.state != .failed && (self.failure == nil || self.mirror.changedAt == mirror.changedAt)
    }

    mutating func follow(_ mirror: MirrorTopic, _ rules: CopyRules, time: Timestamp) {
        self.copy.keepsTombstones(
            for: rules.tombstoneMilliseconds, insteadOf: self.rules.tombstoneMilliseconds, time: time)
        self.mirror = mirror
        self.rules = rules
        self.recallSkips()
        if let gaps = self.awaitedGaps, mirror.gaps.merging(gaps) == mirror.gaps { self.awaitedGaps = nil }
    }

    private mutating func recallSkips() {
        for skip in self.mirror.gaps.skips where skip.partition == self.id.name.partition { self.copy.recall(skip) }
    }

    mutating func delayLookup(now: Instant) { self.lookupAt = now + self.lookupBackoff.next() }

    mutating func loseRoute() {
        precondition(!self.isAppending, "an input came between an append and its result")
        self.route = nil
        self.isAnswered = false
        self.copy.restart()
    }

    // MARK: - The next step

    mutating func nextStep(on route: SourceRoute, _ log: MirroredLog?, lacksSchemas: Bool, _ view: some CopyView)
        -> Step
    {
        guard let log, log.refusal == .noError else {
            self.problem = log.map { Self.problem(of: $0.refusal) }
            return .wait(LinkCopy.refusalPause)
        }
        if !self.isAnswered, route.topicID == .zero, self.copy.phase == .copying,
            view.time - self.answeredAt > Self.unwatchedMillisecondsMax
        {
            self.copy.restart()
        }
        switch self.copy.phase {
        case .preparing where !self.stage.isEmpty:
            self.tailRead(.success(self.stage.lastBatch), endOffset: self.copy.endOffset, scratch: view.scratch)
            return .wait(self.logBackoff.next())
        case .preparing: return self.prepare(log)
        case .locating: return .locate
        case .failed: return .idle
        case .verifying, .probing, .copying:
            self.window.slide(endOffset: log.bounds.endOffset, highWatermark: log.highWatermark, now: view.now)
            guard self.window.isOpen(now: view.now), !self.isDiskBehind, !lacksSchemas, self.awaitedGaps == nil,
                !self.stage.isFull
            else {
                return .wait(self.logBackoff.next())
            }
            self.logBackoff.reset()
            return .fetch(
                SourceSession.Position(
                    offset: self.copy.position, leaderEpoch: route.leaderEpoch, fragmentSize: self.copy.fragmentSize,
                    bytesMax: self.stage.bytesMax))
        }
    }

    /// A consumer's fetch reads the tail, so the tail must be committed.
    private mutating func prepare(_ log: MirroredLog) -> Step {
        let end = log.bounds.endOffset
        guard end > log.bounds.startOffset else {
            self.copy.prepared(endOffset: end, tail: [])
            return .wait(.zero)
        }
        if self.isReadingTail { return .idle }
        return log.highWatermark == end ? .readTail(self.id, endOffset: end) : .wait(self.logBackoff.next())
    }

    // MARK: - The source

    mutating func answered(_ answer: FetchResponse.PartitionData, askedAt: Timestamp, _ view: some CopyView)
        -> PartitionCopy.Action
    {
        precondition(self.route != nil, "a partition without a route is in a session")
        if !self.rules.link.formerIDs.isEmpty {
            guard let log = view.log(of: self.id) else { return .none }
            self.rules.openProducers =
                self.stage.isEmpty ? log.openProducers : self.stage.openEpochs(after: log).keys.sorted()
        }
        if self.answeringRoute?.leader != self.route?.leader { self.copy.sourceLeaderChanged() }
        self.answeringRoute = self.route
        if answer.errorCode == .noError {
            self.problem = nil
            self.answeredAt = askedAt
            self.isAnswered = true
        }
        let isFirstCopy = self.isInBacklog || self.copy.sourceEnd == nil && self.copy.endOffset == 0
        let action = self.copy.answered(answer, self.rules, scratch: view.scratch, now: view.now, time: view.time)
        self.isInBacklog = isFirstCopy && (self.copy.sourceEnd ?? 0) - self.copy.position > Self.stagedLagMax
        if self.copy.phase == .copying { self.isKnownCopy = true }
        return action
    }

    /// Nil if the partition has left the session, so that the empty response says nothing about it.
    mutating func sourceIsEmpty(_ view: some CopyView) -> PartitionCopy.Action? {
        guard self.isAnswered, !self.isAppending else { return nil }
        return self.copy.sourceIsEmpty(self.rules, now: view.now, time: view.time)
    }

    mutating func sourceKeepsTombstones(for kept: Int64?, time: Timestamp) {
        self.copy.sourceKeepsTombstones(for: kept, self.rules, time: time)
    }

    mutating func located(start: Offset, _ log: MirroredLog, time: Timestamp, effects: inout [CopyEffect]) {
        let before = self.copy
        let expected: Offset? = self.mirror.expectedStart(at: Int(self.id.name.partition.rawValue))
        let isOpen = self.stage.isEmpty ? log.openTransaction != nil : !self.stage.openEpochs(after: log).isEmpty
        self.copy.located(start: start, expected: expected, hasOpenTransaction: isOpen)
        let end = log.bounds.endOffset
        // The copy goes on, because a true copy looks the same after the source's retention has passed it.
        if before.phase == .locating, self.copy.phase == .verifying, log.bounds.startOffset < end, start >= end,
            !self.isKnownCopy, !self.hasExpired(at: time)
        {
            self.uncomparedAt = time
            effects.append(.log(.uncompared(self.id.name, first: log.bounds.startOffset, last: end - 1)))
        }
        let skipped: Int64 = self.copy.skippedCount - before.skippedCount
        if skipped > 0 {
            self.skippedAt = time
            effects.append(.log(.skipped(self.id.name, first: Offset(start.rawValue - skipped), last: start - 1)))
        }
        if end == 0, start > 0, expected == nil, before.sourceStart == nil,
            time - (self.mirror.beganAt ?? self.mirror.changedAt) > Self.firstAnswerMillisecondsMax
        {
            self.lateStartAt = time
            effects.append(.log(.lateStart(self.id.name, start: start)))
        }
        if before.phase == .locating { self.awaitGaps(unknownSchema: nil) }
    }

    // MARK: - Our log

    /// Whether our last records are older than `retention.ms`, so that their deletion is not a loss.
    private func hasExpired(at time: Timestamp) -> Bool {
        let kept: Int64 = self.rules.retentionMilliseconds
        return kept >= 0 && self.tailTimestamp.rawValue >= 0 && self.tailTimestamp.rawValue < time.rawValue - kept
    }

    mutating func tailRead(_ result: Result<ByteSlice, any Error>, endOffset: Offset, scratch: CompressionScratch) {
        self.isReadingTail = false
        do {
            let bytes = try result.get()
            guard let tail = try RecordPrint.tail(of: bytes, link: self.rules.link, scratch: scratch) else { return }
            var scanner = LogEntryScanner(bytes)
            let last: RecordBatchView? = try scanner.next()?.asBatch(scratch: scratch)
            if let header = last?.header {
                self.tailTimestamp = header.maxTimestamp
                let isFiller = tail.isEmpty && header.producerID == ProducerID.none
                if isFiller || header.producerID >= ProducerID.firstMirrored { self.isKnownCopy = true }
            }
            let mayBeLocal = try self.rules.mayBeLocal(bytes, scratch: scratch)
            self.copy.prepared(endOffset: endOffset, tail: tail, mayBeLocal: mayBeLocal)
        } catch {
            self.problem = MirrorProblem("the end of our log cannot be read: \(error)")
        }
    }

    mutating func append(_ batches: MirroredBatches, effects: inout [CopyEffect]) {
        precondition(self.copy.phase == .copying, "records are appended before the logs were compared")
        precondition(!self.isAppending, "another append is in flight")
        precondition(self.stage.isEmpty, "records overtake the stage")
        // Its limit would keep the fetches small.
        self.stage = CommitStage()
        self.isAppending = true
        self.announceStart(effects: &effects)
        effects.append(.append(batches, to: self.id, after: self.copy.endOffset))
    }

    /// The first batch may have records that the source has deleted. The log must know that before it commits them.
    private func announceStart(effects: inout [CopyEffect]) {
        guard let start = self.copy.deletableEnd, start > self.copy.endOffset else { return }
        effects.append(.followStart(start, of: self.id))
    }

    /// Whether these batches must pass the stage.
    func needsStage(for batches: MirroredBatches, stagesCommits: Bool) -> Bool {
        !self.stage.isEmpty || stagesCommits && batches.hasMarkers && !self.isInBacklog
    }

    mutating func addToStage(
        _ batches: MirroredBatches, bytesMax: Int, _ view: some CopyView, effects: inout [CopyEffect]
    ) {
        guard let log = view.log(of: self.id), !self.stage.isEmpty || log.bounds.endOffset == self.copy.endOffset else {
            return self.copy.restart()
        }
        do {
            let taken = try self.stage.add(batches, after: log, bytesMax: bytesMax, scratch: view.scratch)
            self.announceStart(effects: &effects)
            self.copy.appended(taken, time: self.answeredAt)
        } catch {
            self.copy.fail("the source's records cannot be copied: \(error.message)")
        }
    }

    /// Needs no route, because the source may be gone.
    mutating func appendReleased(effects: inout [CopyEffect]) {
        precondition(!self.isAppending, "another append is in flight")
        guard let batches = self.stage.released else { return }
        self.isAppending = true
        effects.append(.append(batches, to: self.id, after: self.stage.startOffset))
    }

    mutating func appended(_ batches: MirroredBatches, error: ErrorCode, isDiskBehind: Bool) {
        precondition(self.isAppending, "no append is in flight")
        self.isAppending = false
        guard error == .noError else {
            self.problem = Self.problem(of: error)
            return
        }
        self.isDiskBehind = isDiskBehind
        self.lookupBackoff.reset()
        if self.stage.isEmpty {
            self.copy.appended(batches, time: self.answeredAt)
        } else {
            self.stage.appended(batches)
        }
        self.window.appended(batches.bytes.count)
    }

    private static func problem(of refusal: ErrorCode) -> MirrorProblem {
        MirrorProblem("our partition takes no records: \(refusal)")
    }

    /// Notes what is committed. Returns the source's start if our log should follow it.
    ///
    /// - Parameter confirmedAt: the time of the last response of the source's leader.
    mutating func settle(_ log: MirroredLog, confirmedAt: Timestamp?) -> Offset? {
        if let confirmedAt, self.isAnswered { self.answeredAt = confirmedAt }
        self.copy.committed(upTo: log.highWatermark, answeredAt: self.answeredAt)
        guard self.isWanted, let start = self.copy.deletableEnd else { return nil }
        return min(start, log.highWatermark) > log.bounds.startOffset ? start : nil
    }

    // MARK: - Reports

    /// Nil unless the copy has failed, and the metadata does not show the failure yet.
    var verdict: CopyVerdict? {
        guard let reason = self.failure, self.mirror.isFollowing, self.stage.isEmpty, let route = self.answeringRoute
        else { return nil }
        return CopyVerdict(
            id: self.id, reason: reason, cause: self.copy.cause, isLate: self.copy.hasFailedLate, route: route)
    }

    /// - Parameter isFresh: whether the source's leader has answered a fetch of this round.
    mutating func stageReport(_ log: MirroredLog, isFresh: Bool) -> StageReport {
        if self.roundEnd == nil, isFresh, self.isAnswered, self.copy.phase == .copying {
            self.roundEnd = self.copy.sourceEnd
        }
        var report = StageReport(id: self.id.partition, leaderEpoch: self.id.leaderEpoch, state: .current)
        guard !self.isInBacklog else { return report }
        if self.stage.hasReleased {
            report.state = .refused
        } else if self.copy.endOffset < self.roundEnd ?? Offset(.max) {
            report.state = self.stage.isFull ? .full : .behind
        }
        report.commits = self.stage.commits
        report.openProducers = self.stage.openEpochs(after: log).keys.sorted()
        return report
    }

    var hasGaps: Bool { self.copy.skippedCount > 0 || self.uncomparedAt != nil || self.lateStartAt != nil }

    /// Stops the fetches until the metadata shows all gaps.
    mutating func awaitGaps(unknownSchema: String?) {
        self.awaitedGaps = self.unstoredGaps(unknownSchema: unknownSchema)
    }

    /// Nil if the metadata shows all gaps.
    func unstoredGaps(unknownSchema: String?) -> CopyGaps? {
        var gaps = CopyGaps()
        gaps.unknownSchema = unknownSchema
        gaps.uncomparedAt = self.uncomparedAt
        gaps.skippedAt = self.skippedAt
        gaps.lateStartAt = self.lateStartAt
        let skip = CopyGaps.Skip(
            partition: self.id.name.partition, count: self.copy.skippedCount, endOffset: self.copy.skippedEnd)
        if skip.count > 0 { gaps.skips = [skip] }
        return self.mirror.gaps.merging(gaps) == self.mirror.gaps ? nil : gaps
    }

    func progress(_ log: MirroredLog, time: Timestamp) -> PartitionProgress {
        var progress = PartitionProgress(id: self.id.partition, leaderEpoch: self.id.leaderEpoch)
        progress.logStartOffset = log.bounds.startOffset
        progress.logEndOffset = log.bounds.endOffset
        progress.highWatermark = log.highWatermark
        progress.openTransaction = log.openTransaction
        progress.sourceStart = self.copy.sourceStart
        progress.sourceEnd = self.copy.sourceEnd
        progress.isVerified = self.copy.phase == .copying
        progress.silentMilliseconds = max(0, time - self.answeredAt)
        // A new leader knows only when its own copy began, but the metadata has the time of a failure.
        let stoppedAt = self.mirror.state == .failed ? max(self.mirror.changedAt, 0) : time
        progress.behindMilliseconds = max(0, time - min(self.copy.currency.currentAt, stoppedAt))
        progress.safeSince = self.copy.currency.safeSince
        progress.skippedCount = self.copy.skippedCount
        progress.problem = self.isWanted ? self.problem : self.failure.map { MirrorProblem($0) }
        if self.isWanted, progress.problem == nil, self.awaitedGaps != nil {
            progress.problem = MirrorProblem(
                "it waits until the controller has stored the report of a gap; if that lasts, check the quorum")
        }
        return progress
    }
}
