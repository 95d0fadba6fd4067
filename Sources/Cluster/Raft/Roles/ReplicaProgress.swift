package import Core

/// The leader's view of another replica.
package struct ReplicaProgress: Hashable, Sendable {
    package internal(set) var replica: ReplicaKey
    /// The log end offset of the replica at its last valid fetch; -1 before the first one. For a voter, all lower
    /// offsets are durable.
    package internal(set) var fetchOffset: Offset = .unknown
    /// The time of its last fetch in this epoch.
    package internal(set) var lastFetch: Instant?
    /// The time of its first fetch in this epoch.
    private(set) var firstContact: Instant?
    /// The latest time at which the replica had all records of the leader (KIP-836).
    package internal(set) var lastCaughtUp: Instant?
    /// The log end offset of the leader at the replica's last valid fetch.
    private var endOffsetAtLastFetch: Offset = .unknown
    /// When BeginQuorumEpoch is sent to the voter if it does not fetch before.
    var nextNotice: Instant
    /// The number of consecutive BeginQuorumEpoch requests without a response.
    var failedNoticeCount = 0

    init(replica: ReplicaKey, nextNotice: Instant) {
        self.replica = replica
        self.nextNotice = nextNotice
    }

    /// The replica fetched from `offset` while the leader's log ended at `endOffset`.
    mutating func noteFetch(from offset: Offset, endOffset: Offset, now: Instant) {
        if offset >= endOffset {
            self.lastCaughtUp = now
        } else if self.endOffsetAtLastFetch >= 0, offset >= self.endOffsetAtLastFetch {
            self.lastCaughtUp = self.lastFetch
        }
        self.fetchOffset = offset
        self.noteContact(now: now)
        self.endOffsetAtLastFetch = endOffset
    }

    /// The replica sent a request that does not contain its log end offset.
    mutating func noteContact(now: Instant) {
        self.firstContact = self.firstContact ?? now
        self.lastFetch = now
    }
}
