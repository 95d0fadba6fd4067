package import Core

/// Decides what one broker may deliver to one member, so that a last attempt is the only record that the member holds.
///
/// A member fetches from all leaders at once. If one record ends its process, all that it holds fail. So before a last
/// attempt, a broker *claims* the member: every broker then delivers nothing to it, and tells whether it still holds records.
///
/// | from | to | cause |
/// |---|---|---|
/// | none | asking | a fetch finds a last attempt, and no other broker has a claim |
/// | asking | cleared | the member holds nothing; silent brokers count after `patience` |
/// | cleared | asking | a later round finds records |
/// | cleared | delivered | the fetch acquires |
/// | asking, cleared | none | the record or the fetches are gone, or a broker with a lower id claims the member |
/// | delivered | none | the member no longer holds the record |
///
/// Nothing is stored. A claim ends unless its broker repeats it.
package struct MemberGate: Sendable {
    package struct Claim: Hashable, Sendable {
        package let broker: NodeID
        package let number: Int64

        package init(broker: NodeID, number: Int64) {
            self.broker = broker
            self.number = number
        }
    }

    /// What a fetch of the member may read.
    package enum Access: Hashable, Sendable {
        case all
        /// The partition with the last attempt.
        case only(TopicIDPartition)
        case nothing
    }

    /// The answer to a claim. The greatest one is that of a round.
    package enum Answer: Comparable, Sendable {
        case idle
        /// Silent for `patience`, also to earlier claims.
        case unreachable
        case silent, busy
    }

    package struct Effects: Equatable, Sendable {
        /// Tell the other brokers that this claim has ended.
        package var ended: Claim?
        /// Send this claim to the other brokers, and then call `answered`.
        package var asked: Claim?
        /// The fetch that must look again.
        package var woken: UInt64?
        /// When to call `tick`. Earlier timers need not be cancelled.
        package var timer: Instant?
        /// Whether a last attempt goes ahead although a broker has not answered.
        package var isUnconfirmed = false

        package init() {}
    }

    private enum Phase: Equatable, Sendable {
        case asking
        case cleared(until: Instant)
        case delivered
    }

    private struct Attempt: Sendable {
        let claim: Claim
        let partition: TopicIDPartition
        let begunAt: Instant
        var phase = Phase.asking
        var wantedAt: Instant
        var askedAt: Instant
        /// Nil while a round is in flight.
        var nextRound: Instant?
    }

    private var attempt: Attempt?
    /// Those of other brokers, with their ends.
    private var claims: [Claim: Instant] = [:]
    private var waiter: UInt64?
    private var timer = Instant.distantFuture

    /// How long a round waits for a broker.
    package static let timeout = Interval.seconds(1)
    /// How long the claim of a broker that has died holds up its member.
    static let lease = Interval.seconds(4)
    /// How long the answers of a round, and the wish of a fetch, count.
    private static let validity = Interval.seconds(2)
    private static let renewal = Interval.milliseconds(500)
    /// A broker that is down is fenced sooner, and is then no longer asked.
    static let patience = Interval.seconds(10)

    package init() {}

    /// Whether the gate holds nothing back, and can be forgotten.
    package var isOpen: Bool { self.attempt == nil && self.claims.isEmpty }

    /// The claim under which a record was delivered. The driver calls `end` when the member no longer holds it.
    package var delivered: Claim? { self.attempt?.phase == .delivered ? self.attempt?.claim : nil }

    // MARK: - Fetches

    /// A fetch begins to read. It is woken when the result may have changed.
    package mutating func access(for waiter: UInt64) -> Access {
        self.waiter = waiter
        guard let attempt = self.attempt else { return self.claims.isEmpty ? .all : .nothing }
        return attempt.phase == .delivered ? .nothing : .only(attempt.partition)
    }

    /// A fetch has read a last attempt.
    ///
    /// - Parameter claim: a new one, which is used unless this broker already claims the member.
    package mutating func want(
        _ partition: TopicIDPartition, as claim: Claim, waiter: UInt64, now: Instant, effects: inout Effects
    ) {
        self.waiter = waiter
        self.attempt?.wantedAt = now
        guard self.isOpen else { return }
        self.attempt = Attempt(claim: claim, partition: partition, begunAt: now, wantedAt: now, askedAt: now)
        effects.asked = claim
    }

    /// The partition no longer has a last attempt to deliver.
    package mutating func withdraw(effects: inout Effects) {
        if let attempt = self.attempt, attempt.phase != .delivered { self.end(attempt.claim, effects: &effects) }
    }

    /// Whether a fetch may acquire. If so, it must do that before the member's locks are counted again.
    package mutating func admit(_ suspicion: Suspicion, now: Instant) -> Bool {
        guard suspicion == .lastAttempt else { return self.isOpen }
        guard case .cleared(let until) = self.attempt?.phase, now < until else { return false }
        precondition(self.claims.isEmpty, "a broker that claims a member has granted no claim")
        self.attempt?.phase = .delivered
        return true
    }

    // MARK: - Brokers

    /// Another broker claims the member. Returns false if this broker goes first.
    package mutating func grant(_ claim: Claim, now: Instant, effects: inout Effects) -> Bool {
        if let own = self.attempt?.claim, claim.broker < own.broker { self.withdraw(effects: &effects) }
        guard self.attempt == nil else { return false }
        self.claims[claim] = now + Self.lease
        self.setTimer(&effects)
        return true
    }

    /// Ends a claim of this broker or of another one.
    package mutating func end(_ claim: Claim, effects: inout Effects) {
        if self.attempt?.claim == claim { effects.ended = self.attempt.take()?.claim }
        self.claims[claim] = nil
        if self.isOpen { effects.woken = self.waiter }
    }

    /// - Parameter answer: of all brokers, including this one.
    package mutating func answered(_ answer: Answer, to claim: Claim, now: Instant, effects: inout Effects) {
        guard var attempt = self.attempt, attempt.claim == claim else { return }
        let age = now - attempt.begunAt
        if attempt.phase != .delivered {
            effects.isUnconfirmed = answer == .unreachable || answer == .silent && age >= Self.patience
            let isClear = answer == .idle || effects.isUnconfirmed
            attempt.phase = isClear ? .cleared(until: attempt.askedAt + Self.validity) : .asking
            effects.woken = self.waiter
        }
        // Most members finish their records within milliseconds, but some jobs take minutes.
        let pause = min(.milliseconds(2 + age.milliseconds / 4), Self.renewal)
        attempt.nextRound = now + (attempt.phase == .asking ? pause : Self.renewal)
        self.attempt = attempt
        self.setTimer(&effects)
    }

    // MARK: - Time

    package mutating func tick(now: Instant, effects: inout Effects) {
        if self.timer <= now { self.timer = .distantFuture }
        for (claim, end) in self.claims where end <= now { self.end(claim, effects: &effects) }
        if let attempt = self.attempt, now - attempt.wantedAt >= Self.validity { self.withdraw(effects: &effects) }
        if let due = self.attempt?.nextRound, due <= now {
            self.attempt?.nextRound = nil
            self.attempt?.askedAt = now
            effects.asked = self.attempt?.claim
        }
        self.setTimer(&effects)
    }

    private mutating func setTimer(_ effects: inout Effects) {
        guard let due = self.attempt?.nextRound ?? self.claims.values.min(), due < self.timer else { return }
        self.timer = due
        effects.timer = due
    }
}
