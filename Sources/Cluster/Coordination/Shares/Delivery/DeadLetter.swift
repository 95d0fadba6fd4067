package import Core

/// The report that a share group has failed a record, for its dead-letter topic (KIP-1191).
package struct DeadLetter: Hashable, Sendable {
    /// The raw values are Kafka's texts for the header.
    package enum Cause: String, Sendable {
        case rejected = "Offset rejected by client."
        case exhausted = "Offset delivery count exceeded the threshold."
    }

    /// The result of an attempt to write letters. Offsets are ascending.
    package enum Answer: Hashable, Sendable {
        /// The letters of these records were acknowledged with `acks=all`.
        case written([Offset])
        /// The group no longer has a dead-letter topic.
        case unwanted
        /// Nothing was tried, as while records are on their way from the object store.
        case postponed
        /// Nothing was tried, because the worker is over a quota. Has the cause and its remedy.
        case throttled(String)
        /// Has the cause and its remedy. Letters may still have been written.
        case failed(String)
    }

    package let offset: Offset
    package let deliveryCount: Int16
    package let cause: Cause
    /// The session that has failed the record; 0 if that was under an earlier leader.
    package let holder: ShareHolder
}

/// The names of a dead letter's headers. Their values are text.
package enum DeadLetterHeader {
    package static let prefix = "__dlq.errors."
    package static let topic = "__dlq.errors.topic"
    package static let partition = "__dlq.errors.partition"
    package static let offset = "__dlq.errors.offset"
    package static let group = "__dlq.errors.group"
    package static let deliveryCount = "__dlq.errors.delivery.count"
    package static let message = "__dlq.errors.message"
    /// A `DeadLetterCopy`, if the group copies records. Kafka does not have it.
    package static let copy = "__dlq.errors.apus.copy"
}

/// Whether a dead letter has the key, value and headers of its record, or else why not.
package enum DeadLetterCopy: String, Sendable {
    case whole, deleted, unreadable
    case tooLarge = "too-large"
}

/// Decides when a share partition writes dead letters. It has one attempt in flight.
struct LetterSchedule: Sendable {
    /// The number of letters in that attempt; 0 if there is none.
    private var offeredCount = 0
    private var pausedUntil: Instant?
    /// The first letter of the last attempt, and since when it has been the first.
    private(set) var first: (offset: Offset, since: Instant)?
    /// The last failure since then.
    private(set) var problem: String?

    /// Letters gather for this long after a write, so that they share a batch.
    private static let linger = Interval.milliseconds(200)
    private static let postponement = Interval.milliseconds(50)
    private static let failurePause = Interval.milliseconds(500)

    /// Begins an attempt if one is due. Returns when to call again.
    mutating func proceed(_ window: DeliveryWindow, _ policy: SharePolicy, now: Instant, _ effects: inout ShareEffects)
        -> Instant
    {
        guard policy.hasDeadLetters, window.counts.archiving > 0, self.offeredCount == 0 else { return .distantFuture }
        if let end = self.pausedUntil, now < end { return end }
        let letters = window.dueLetters(policy)
        guard let offset = letters.first?.offset else { return .distantFuture }
        if self.first?.offset != offset { self.first = (offset, now) }
        self.offeredCount = letters.count
        effects.letters = letters
        return .distantFuture
    }

    mutating func answered(_ answer: DeadLetter.Answer, now: Instant, _ effects: inout ShareEffects) {
        precondition(self.offeredCount > 0, "only an attempt is answered")
        switch answer {
        case .unwanted: self.forgetFirst()
        case .written(let offsets):
            precondition((1...self.offeredCount).contains(offsets.count), "a write has some of the offered letters")
            self.pausedUntil = offsets.count == self.offeredCount ? now + Self.linger : nil
            if offsets.first == self.first?.offset { self.forgetFirst() }
        case .postponed: self.pausedUntil = now + Self.postponement
        case .throttled(let problem):
            self.problem = problem
            self.pausedUntil = now + Self.postponement
        case .failed(let problem):
            if problem != self.problem { effects.notice = .lettersWait(problem) }
            self.problem = problem
            self.pausedUntil = now + Self.failurePause
        }
        self.offeredCount = 0
    }

    /// The first letter no longer waits.
    mutating func forgetFirst() {
        self.first = nil
        self.problem = nil
    }
}
