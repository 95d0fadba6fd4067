package import Core
package import Metadata

/// The settings of a transaction coordinator.
package struct TransactionPolicy: Hashable, Sendable {
    /// `transaction.max.timeout.ms`
    package var timeoutMaxMilliseconds: Int32 = 900_000
    /// `transactional.id.expiration.ms`
    package var expirationMilliseconds: Int64 = 604_800_000
    /// `transaction.abort.timed.out.transaction.cleanup.interval.ms`: the interval of the check for timed out
    /// transactions, and therefore the maximum delay of an abort.
    package var abortInterval = Interval.seconds(10)
    /// `transaction.remove.expired.transaction.cleanup.interval.ms`
    package var expirationInterval = Interval.seconds(3600)
    /// The finalized level of the feature `transaction.version`.
    package var transactionVersion: Int16 = 2

    package init() {}
}

/// The transactional ids of one `__transaction_state` partition, in the same format as Kafka 4.3.
///
/// Transitions: loading -> active with `activated`. While loading, `apply` only builds the table. Afterwards it also
/// sets timers and schedules the markers of ended transactions.
package struct TransactionCoordinator: CoordinatorMachine {
    package typealias Record = TransactionRecord
    package typealias Effect = TransactionEffect
    package typealias Failure = Never
    package typealias Decision = CommandResult<TransactionRecord, [TransactionEffect]>

    struct Entry: Sendable {
        var transaction: Transaction
        /// The time of the id's entry in `timeouts`.
        var timeout: Instant?
        /// Whether `timeout` is the deadline of the open transaction, and not of an earlier one.
        var hasDeadline = false
        /// Whether the open transaction has timed out, and its abort waits for a new producer id.
        var isTimedOut = false
        /// Whether the producer has tried to begin its next transaction while the markers of its commit were written.
        /// Volatile.
        var hasBegunNext = false
    }

    package var policy: TransactionPolicy
    var entries: [TransactionalID: Entry] = [:]
    /// Transactions whose markers are not all written. Volatile.
    var markers: [TransactionalID: MarkerProgress] = [:]
    /// Ids whose markers must be sent again.
    var retries = DeadlineHeap<Instant>()
    /// At most one request for each id, and only in the state prepareCommit. Volatile.
    var waitingCommits: [TransactionalID: WaitingCommit] = [:]
    /// The deadlines of `waitingCommits`. That of an answered request stays until it is due.
    var commitDeadlines = DeadlineHeap<Instant>()
    /// Ids whose transaction may have timed out. An id may have an outdated, earlier deadline.
    ///
    /// Deadlines use the monotonic clock: if the time of day is set back, or the clock of another broker is slow,
    /// transactions still end in time.
    private var timeouts = DeadlineHeap<Instant>()
    /// All ids, each with the earliest time at which it can expire.
    private var expirations = DeadlineHeap<Timestamp>()
    private var isActive = false
    private var nextAbortScan = Instant.distantFuture
    private var nextExpirationScan = Instant.distantFuture

    /// The maximum number of ids that a tick processes, so that requests are not delayed.
    static let tickMax = 500

    package init(policy: TransactionPolicy) {
        self.policy = policy
    }

    package var count: Int { self.entries.count }

    package subscript(transactionalID: String) -> Transaction? { self.entries[transactionalID]?.transaction }

    // MARK: - Records

    package mutating func apply(_ record: TransactionRecord, at offset: Offset, epoch: LeaderEpoch) {
        let id = record.transactionalID
        guard let transaction = record.transaction else {
            self.entries[id] = nil
            self.markers[id] = nil
            return
        }
        guard self.isActive else {
            self.entries[id] = Entry(transaction: transaction)
            return
        }
        let previous = self.entries[id]
        self.entries[id] = Entry(transaction: transaction, following: previous)
        if previous == nil { self.expirations.insert(id, at: self.expiration(of: transaction)) }
        switch transaction.state {
        case .ongoing: self.armTimeout(of: id)
        case .prepareCommit, .prepareAbort: self.markers[id] = MarkerProgress(of: transaction)
        case .empty, .completeCommit, .completeAbort: self.markers[id] = nil
        }
    }

    package mutating func activated(_ context: MachineContext) -> Decision {
        self.isActive = true
        self.nextAbortScan = context.now + self.policy.abortInterval
        self.nextExpirationScan = context.now + self.policy.expirationInterval
        // There may be a million ids, so a single pass collects them.
        var expirations: [DeadlineHeap<Timestamp>.Entry] = []
        expirations.reserveCapacity(self.entries.count)
        var (ongoing, ending): ([String], [String]) = ([], [])
        for (key, entry) in self.entries {
            let id = key.text
            expirations.append(.init(deadline: self.expiration(of: entry.transaction), id: id))
            if entry.transaction.state == .ongoing { ongoing.append(id) }
            if entry.transaction.isEnding { ending.append(id) }
        }
        self.expirations = DeadlineHeap(expirations)
        for id in ongoing { self.armTimeout(of: id) }
        var decision = Decision(records: [], response: [], isAtomic: false)
        for id in ending.sorted() {
            guard let transaction = self[id] else { continue }
            self.markers[id] = MarkerProgress(of: transaction)
            self.resume(id, into: &decision, context)
        }
        return decision
    }

    package mutating func refused(
        _ records: [TransactionRecord], _ error: ErrorCode, _ context: MachineContext
    ) -> [TransactionEffect] {
        for record in records {
            let id = record.transactionalID
            guard let transaction = record.transaction else {
                self.expirations.insert(id, at: Self.later(context.time, by: self.policy.expirationInterval))
                continue
            }
            switch transaction.state {
            case .completeCommit, .completeAbort: self.retryMarkers(of: id, context)
            case .prepareAbort where self[id]?.state == .ongoing:
                if self.entries[id]?.timeout == nil {
                    self.armTimeout(of: id)
                    self.entries[id]?.hasDeadline = true
                }
                // Not immediately, although more transactions may have timed out than one tick processes.
                self.nextAbortScan = context.now + self.policy.abortInterval
            // The runtime has answered the request with the error.
            case .prepareCommit: self.waitingCommits[id] = nil
            case .empty, .ongoing, .prepareAbort: break
            }
        }
        return []
    }

    // MARK: - Time

    package var nextDeadline: Instant {
        var deadline = self.retries.first?.deadline ?? .distantFuture
        if let first = self.commitDeadlines.first { deadline = min(deadline, first.deadline) }
        if self.timeouts.first != nil { deadline = min(deadline, self.nextAbortScan) }
        if self.expirations.first != nil { deadline = min(deadline, self.nextExpirationScan) }
        return deadline
    }

    package mutating func tick(_ context: MachineContext) -> Decision {
        if let first = self.retries.first, first.deadline <= context.now { return self.retryDue(context) }
        if let first = self.commitDeadlines.first, first.deadline <= context.now {
            return self.answerOverdueCommits(context)
        }
        if self.nextAbortScan <= context.now { return self.abortTimedOut(context) }
        if self.nextExpirationScan <= context.now { return self.removeExpired(context) }
        return .immediate([])
    }

    private mutating func retryDue(_ context: MachineContext) -> Decision {
        var decision = Decision(records: [], response: [], isAtomic: false)
        for _ in 0..<Self.tickMax {
            guard let due = self.retries.popDue(context.now) else { break }
            self.resume(due.id, into: &decision, context)
        }
        return decision.records.isEmpty ? .immediate(decision.response) : decision
    }

    /// Aborts the timed out transactions and fences their producers.
    private mutating func abortTimedOut(_ context: MachineContext) -> Decision {
        var decision = Decision(records: [], response: [], isAtomic: false)
        for _ in 0..<Self.tickMax {
            guard let due = self.timeouts.popDue(context.now) else {
                self.nextAbortScan = context.now + self.policy.abortInterval
                break
            }
            guard let entry = self.entries[due.id], entry.timeout == due.deadline else { continue }
            self.entries[due.id]?.timeout = nil
            guard entry.transaction.state == .ongoing else { continue }
            if !entry.hasDeadline, let deadline = entry.transaction.deadline(context) {
                self.entries[due.id]?.timeout = deadline
                self.entries[due.id]?.hasDeadline = true
                self.timeouts.insert(due.id, at: deadline)
                continue
            }
            let fenced = entry.transaction.fenced(
                version: self.policy.transactionVersion, newProducerID: nil, at: context.time)
            if let fenced {
                self.decide(due.id, fenced, into: &decision, context)
            } else {
                self.awaitProducerID(for: due.id, until: context.now + self.policy.abortInterval)
                decision.response.append(.abortWithNewProducerID(transactionalID: due.id))
            }
        }
        return decision
    }

    /// Has the first scan after `deadline` try again, in case no producer id is available now.
    private mutating func awaitProducerID(for id: String, until deadline: Instant) {
        self.entries[id]?.isTimedOut = true
        self.entries[id]?.timeout = deadline
        self.entries[id]?.hasDeadline = true
        self.timeouts.insert(id, at: deadline)
    }

    private mutating func removeExpired(_ context: MachineContext) -> Decision {
        var decision = Decision(records: [], response: [], isAtomic: false)
        for _ in 0..<Self.tickMax {
            guard let due = self.expirations.popDue(context.time) else {
                self.nextExpirationScan = context.now + self.policy.expirationInterval
                break
            }
            guard let transaction = self[due.id] else { continue }
            let expiration = self.expiration(of: transaction)
            switch transaction.state {
            case .empty, .completeCommit, .completeAbort:
                if expiration > context.time {
                    self.expirations.insert(due.id, at: expiration)
                } else {
                    decision.records.append(self.record(due.id, nil))
                }
            case .ongoing, .prepareCommit, .prepareAbort:
                self.expirations.insert(due.id, at: Self.later(context.time, by: self.policy.expirationInterval))
            }
        }
        return decision
    }

    /// Has the next scan look at the id, where it does not stand in `timeouts`. That finds the deadline.
    private mutating func armTimeout(of id: String) {
        guard let entry = self.entries[id], entry.timeout == nil else { return }
        let next = Instant(nanoseconds: 0)
        self.entries[id]?.timeout = next
        self.timeouts.insert(id, at: next)
    }

    private func expiration(of transaction: Transaction) -> Timestamp {
        Self.later(transaction.updatedAt, by: .milliseconds(self.policy.expirationMilliseconds))
    }

    /// The log may contain arbitrary timestamps. If the sum overflows, the result is the maximum.
    private static func later(_ time: Timestamp, by interval: Interval) -> Timestamp {
        let (sum, overflow) = time.rawValue.addingReportingOverflow(interval.milliseconds)
        return Timestamp(overflow ? .max : sum)
    }
}

extension TransactionCoordinator.Entry {
    /// The next value of a transactional id.
    fileprivate init(transaction: Transaction, following previous: Self?) {
        self.transaction = transaction
        guard let previous else { return }
        self.isTimedOut = previous.isTimedOut && transaction.state == .ongoing
        self.hasBegunNext = previous.hasBegunNext && transaction.state == .completeCommit
        // With a shorter timeout, the old deadline may be too late.
        guard transaction.timeoutMilliseconds >= previous.transaction.timeoutMilliseconds else { return }
        self.timeout = previous.timeout
        self.hasDeadline = previous.hasDeadline && previous.transaction.state == .ongoing
    }
}

extension Transaction {
    /// The time at which the open transaction times out; nil if it has timed out. A transaction that began in the future,
    /// according to the time of day, gets its full timeout.
    fileprivate func deadline(_ context: MachineContext) -> Instant? {
        let (difference, overflow) = context.time.rawValue.subtractingReportingOverflow(self.startedAt.rawValue)
        let elapsed = self.startedAt > context.time ? 0 : overflow ? .max : difference
        let timeout = Int64(self.timeoutMilliseconds)
        return elapsed > timeout ? nil : context.now + .milliseconds(timeout - elapsed + 1)
    }
}

// MARK: - Helpers

extension TransactionCoordinator {
    func record(_ id: String, _ transaction: Transaction?) -> TransactionRecord {
        TransactionRecord(id, transaction, valueVersion: self.policy.transactionVersion == 0 ? 0 : 1)
    }

    /// Adds the records and markers of a transaction that is being committed or aborted.
    func decide(_ id: String, _ ended: Transaction, into decision: inout Decision, _ context: MachineContext) {
        precondition(ended.isEnding, "markers need a commit or an abort")
        decision.records.append(self.record(id, ended))
        if ended.partitions.isEmpty {
            decision.records.append(self.record(id, ended.completed(at: context.time)))
        } else {
            decision.response.append(.writeMarkers(ended.markers(id, of: ended.partitions, context)))
        }
    }

    /// Creates a result without records. If the response does not depend on earlier records, it is sent immediately.
    ///
    /// A success needs the leadership too. A replaced coordinator would take a new commit for the retry of the last one.
    static func answer(_ call: CallID, _ answer: TransactionAnswer) -> Decision {
        switch answer {
        case .needsProducerID, .refused(.concurrentTransactions), .listing:
            .immediate([.answer(call, answer)])
        case .transaction:
            Decision.immediate([.answer(call, answer)]).needingLeadership()
        case .producer, .refused, .partitions, .done:
            Decision.answer([.answer(call, answer)]).needingLeadership()
        }
    }
}
