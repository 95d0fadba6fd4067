package import Core

/// The state of a leader.
package struct LeaderState: Hashable, Sendable {
    /// The offset of the leader change record, which starts the epoch. The high watermark is unknown until this record
    /// is committed.
    package let epochStartOffset: Offset
    /// Whether the leader change record is committed.
    package internal(set) var isEstablished = false
    /// The voters but this one, in ascending order of node id.
    package internal(set) var voters: [ReplicaProgress]
    /// All other replicas that fetch, in ascending order of replica key.
    package internal(set) var observers: [ReplicaProgress] = []
    /// Delayed fetches in the order of their arrival.
    var parked: [ParkedFetch] = []
    let electedAt: Instant
    /// False after the leader has appended its own removal.
    private(set) var countsItself = true
    var change: VoterChange?
    /// What static voters have reported about themselves, for the upgrade of `kraft.version`.
    var reportedVoters: [Voter] = []
    var ownAddress = OwnAddress.unchecked

    /// What the leader knows about an advertised address that is not in the voter set yet.
    enum OwnAddress: Hashable, Sendable {
        case unchecked
        case silent(nextCheck: Instant)
        case answers
    }

    init(epochStartOffset: Offset, voters: VoterSet, local: ReplicaKey, now: Instant) {
        self.epochStartOffset = epochStartOffset
        self.voters = []
        self.electedAt = now
        self.adopt(voters, local: local, now: now)
    }

    struct ParkedFetch: Hashable, Sendable {
        var id: InboundRequestID
        var replica: ReplicaKey
        var offset: Offset
        var highWatermark: Offset
        var deadline: Instant
    }

    /// Makes `set` the voters. A removed voter becomes an observer with its next fetch.
    mutating func adopt(_ set: VoterSet, local: ReplicaKey, now: Instant) {
        self.countsItself = set.contains(local)
        var voters: [ReplicaProgress] = []
        for key in set.others(than: local.id) {
            var progress =
                self.voters.first { $0.replica.matches(key) } ?? self.observers.first { $0.replica == key }
                ?? ReplicaProgress(replica: key, nextNotice: now)
            progress.replica = key
            progress.nextNotice = min(progress.nextNotice, now)
            voters.append(progress)
        }
        self.voters = voters
        self.observers.removeAll { set.contains($0.replica) }
    }

    /// The highest offset that is durable on a majority of the voters. The leader itself counts up to `flushedOffset`.
    func majorityOffset(flushedOffset: Offset, majority: Int) -> Offset {
        var offsets = self.voters.map(\.fetchOffset)
        if self.countsItself { offsets.append(flushedOffset) }
        offsets.sort(by: >)
        return offsets[majority - 1]
    }

    /// The latest time since which the leader has heard from every member of some majority; nil for a single voter.
    func majorityHeardAt(majority: Int) -> Instant? {
        let needed = self.countsItself ? majority - 1 : majority
        guard needed > 0 else { return nil }
        let heard = self.voters.map { $0.lastFetch ?? self.electedAt }.sorted(by: >)
        return heard[needed - 1]
    }
}
