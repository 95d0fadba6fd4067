package import Core

/// The members whose sessions have just ended with locks. They count as busy: a member that is closing because of one
/// record would also fail the last attempt that its waiting fetch gets from another broker.
package struct ClosingMembers: Sendable {
    private var ends: [ShareSessions.Key: Instant] = [:]
    private var nextPrune = Instant(nanoseconds: 0)

    package init() {}

    package mutating func insert(_ member: ShareSessions.Key, now: Instant) {
        if self.nextPrune <= now {
            self.ends = self.ends.filter { now < $0.value }
            self.nextPrune = now + MemberGate.lease
        }
        self.ends[member] = now + MemberGate.lease
    }

    /// The member has opened another session.
    package mutating func remove(_ member: ShareSessions.Key) { self.ends[member] = nil }

    package func contains(_ member: ShareSessions.Key, now: Instant) -> Bool { now < self.ends[member] ?? now }
}

/// Since when brokers have not answered claims, so that only the first last attempt waits for them.
package struct SilentBrokers: Sendable {
    private var silences: [NodeID: (since: Instant, last: Instant)] = [:]

    /// A broker that was not asked for so long may have been back meanwhile.
    private static let gapMax = Interval.seconds(30)

    package init() {}

    /// Takes the result of a call, and returns what it counts as.
    package mutating func judge(_ answer: MemberGate.Answer, of broker: NodeID, now: Instant) -> MemberGate.Answer {
        let known = self.silences.removeValue(forKey: broker)
        guard answer == .silent else { return answer }
        var since = now
        if let known, now - known.last < Self.gapMax { since = known.since }
        self.silences[broker] = (since, now)
        return now - since >= MemberGate.patience ? .unreachable : .silent
    }
}
