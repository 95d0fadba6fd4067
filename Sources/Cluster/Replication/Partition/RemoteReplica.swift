package import Core

/// The leader's view of a follower: its log end offset and when it was last caught up.
///
/// Source: KIP-16 (lag by time), KIP-392 (log start), KIP-903 (broker epoch).
package struct RemoteReplica: Equatable, Sendable {
    package let id: NodeID
    /// The offset of its latest fetch; it has all records below. -1 before the first fetch since this broker became
    /// leader.
    package internal(set) var logEndOffset: Offset = .unknown
    /// The log start offset that it reported, or -1.
    package internal(set) var logStartOffset: Offset = .unknown
    /// The last time at which it had all records of the leader, since it last left the ISR or restarted outside it.
    package internal(set) var lastCaughtUp: Instant = RemoteReplica.longAgo
    /// The broker epoch of its last fetch; -1 if the request version does not contain it, `nil` before the first fetch.
    package internal(set) var brokerEpoch: BrokerEpoch?
    /// The status of its broker in the metadata image.
    var status: BrokerStatus
    /// Whether it is in the committed ISR.
    package internal(set) var isInSync = false
    /// Whether it is in the maximal ISR: the committed ISR and the replica that a pending proposal adds.
    var isInMaximalISR = false
    /// The time of its last fetch and the leader's log end offset at that time. A later fetch at or above this offset
    /// proves that the follower was caught up then.
    var lastFetchLeaderEndOffset: Offset = 0
    var lastFetch: Instant = RemoteReplica.longAgo
    /// The fetch session to notify of the next change, if the follower has nothing more to read.
    var session: FetchSessionSlot?

    /// A time before every other time, but with a margin for subtractions.
    static var longAgo: Instant { Instant(nanoseconds: -(1 << 61)) }

    /// Resets the state for a new leader epoch.
    ///
    /// A member of the ISR has the full `replica.lag.time.max.ms` from now on. Other followers count as not caught up,
    /// so that they do not delay the high watermark. If this broker was leader before, the known log end offsets are
    /// kept.
    mutating func resetForNewEpoch(epochStartOffset: Offset, isNewLeader: Bool, now: Instant) {
        self.lastCaughtUp = self.isInSync ? now : RemoteReplica.longAgo
        if isNewLeader {
            self.logStartOffset = .unknown
            self.logEndOffset = .unknown
            self.lastFetchLeaderEndOffset = .unknown
            self.lastFetch = RemoteReplica.longAgo
            self.brokerEpoch = nil
        } else {
            self.lastFetchLeaderEndOffset = epochStartOffset
            self.lastFetch = self.isInSync ? now : RemoteReplica.longAgo
        }
    }

    /// It must catch up again before the high watermark waits for it, because it may return with a long backlog, or
    /// have to read the object store first.
    mutating func forgetCatchingUp() {
        self.lastCaughtUp = RemoteReplica.longAgo
        self.lastFetch = RemoteReplica.longAgo
    }

    /// Updates the state after a valid fetch.
    mutating func fetched(_ fetch: FollowerFetch, leaderEndOffset: Offset, now: Instant) {
        // A broker that shuts down goes on fetching after it has left the ISR. That must not count after its restart.
        if !self.isInSync, fetch.brokerEpoch != self.brokerEpoch { self.forgetCatchingUp() }
        if fetch.fetchOffset >= leaderEndOffset {
            self.lastCaughtUp = max(self.lastCaughtUp, now)
        } else if fetch.fetchOffset >= self.lastFetchLeaderEndOffset {
            self.lastCaughtUp = max(self.lastCaughtUp, self.lastFetch)
        }
        self.logStartOffset = fetch.logStartOffset
        self.logEndOffset = fetch.fetchOffset
        self.lastFetchLeaderEndOffset = max(leaderEndOffset, self.lastFetchLeaderEndOffset)
        self.lastFetch = now
        self.brokerEpoch = fetch.brokerEpoch
    }

    /// Records are about to be appended to the leader's log, which ends at `endOffset`.
    ///
    /// Fetch sessions do not read unchanged partitions, so the last fetch may be long ago.
    mutating func leaderAppends(at endOffset: Offset, now: Instant) {
        if self.isInSync, self.logEndOffset == endOffset { self.lastCaughtUp = max(self.lastCaughtUp, now) }
    }

    /// Whether it has all records now or had them within `lagTimeMax`.
    func isCaughtUp(leaderEndOffset: Offset, now: Instant, lagTimeMax: Interval) -> Bool {
        self.logEndOffset == leaderEndOffset || now - self.lastCaughtUp <= lagTimeMax
    }

    /// Whether its broker may join the ISR: it is registered, not fenced, not shutting down, and fetches with the
    /// current broker epoch (KIP-841, KIP-903).
    var isISREligible: Bool {
        guard let fetching = self.brokerEpoch, let registered = self.status.epoch else { return false }
        return !self.status.isFenced && !self.status.isShuttingDown
            && (fetching == .unknown || fetching == registered)
    }
}
