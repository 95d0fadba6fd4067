package import Configuration
package import Core
package import Wire

/// How far the log of a replica is known to agree with the object store, and what the replica may do because of that.
///
/// A leader whose log may lack records of the store is *held*: it stays offline until its first manifest is confirmed,
/// however long the store is down.
/// Every tiered leader, held or not, compares its log with the manifest that it finds:
///
/// | From | To | Cause |
/// |---|---|---|
/// | any | `disputed` | the log contradicts the manifest, or the manifest is of a later leader |
/// | any | `open` | the log does not contradict the manifest, was replaced by it, or tiering is switched on or off |
package struct StoreAgreement: Sendable {
    var storage: TopicStorage
    package private(set) var hold: Hold?
    package internal(set) var comparison = Comparison.open {
        didSet { precondition(self.comparison == .open || self.storage == .tiered, "only a tiered log is judged") }
    }
    /// The latest manifest that this replica has confirmed or trusts, and the identity of its store.
    package internal(set) var manifest: Manifest?
    package private(set) var storeID = KafkaUUID.zero
    var retrieval = Retrieval()
    package var skipping = SkippingFollowers()
    /// Whether this replica has led or followed since its log was opened.
    private var hasHadLeader = false
    /// Whether a fetcher may have requested records since then, so that the replica may be joining the ISR.
    private var mayHaveFetched = false

    /// A leadership that waits for the store.
    package struct Hold: Sendable {
        package let assignment: PartitionAssignment
        package fileprivate(set) var brokers: [BrokerStatus]
        /// When the replica learned of its leader epoch.
        let beganAt: Instant
    }

    /// What the leader of an epoch has found in the store.
    package enum Comparison: Equatable, Sendable {
        case open
        /// The leader takes no records, because they could be dropped later.
        case disputed(LeaderEpoch)
    }

    /// A waiting request delays the later requests of its connection. The time counts from the election, so that a stuck
    /// takeover delays them only once.
    private static let takeoverWaitMax = Interval.seconds(2)

    package init(storage: TopicStorage) { self.storage = storage }

    // MARK: - Holding a leader back

    /// Takes the state of the partition in the metadata, before `replica` does.
    ///
    /// - Returns: nil unless the replica is held, and so goes offline in the epoch of the assignment.
    package mutating func assigned(
        _ assignment: PartitionAssignment, brokers: [BrokerStatus], to replica: PartitionReplica, now: Instant
    ) -> AssignmentOutcome? {
        precondition(self.hold == nil || !replica.isLeader, "a held replica does not serve")
        let isCurrent =
            assignment.partitionEpoch >= replica.partitionEpoch && assignment.leaderEpoch >= replica.leaderEpoch
        let isNewEpoch = assignment.leaderEpoch > replica.leaderEpoch
        let isUnclean = assignment.recoveryState == .recovering && !replica.isLeader
        let isRestarted = !self.hasHadLeader && assignment.leaderEpoch > 0
        let previous = self.hold
        let mayLackRecords: Bool =
            switch self.storage {
            case .local: false
            case .tiered: previous != nil || isUnclean || isRestarted
            case .cloud: isNewEpoch || !replica.isLeader
            }
        guard isCurrent, assignment.leader == replica.localID, mayLackRecords else {
            if isCurrent { self.hold = nil }
            if assignment.leader != .none { self.hasHadLeader = true }
            return nil
        }
        let beganAt = isNewEpoch ? now : previous?.beganAt ?? now
        self.hold = Hold(assignment: assignment, brokers: brokers, beganAt: beganAt)
        return isNewEpoch || previous == nil ? .newEpoch : .sameEpoch
    }

    /// Keeps the brokers of a held leadership current.
    package mutating func brokerChanged(_ status: BrokerStatus) {
        guard let index = self.hold?.brokers.firstIndex(where: { $0.id == status.id }) else { return }
        self.hold?.brokers[index] = status
    }

    /// Ends the hold, and returns the leadership to apply; nil if the replica is not held.
    package mutating func release() -> Hold? {
        if self.hold != nil { self.hasHadLeader = true }
        return self.hold.take()
    }

    /// The replica was stopped, so a held leadership never begins.
    package mutating func stopped() { self.hold = nil }

    /// Until when requests may wait for the takeover of a cloud partition; nil if there is none, or it has taken too long.
    package func takeoverDeadline(now: Instant) -> Instant? {
        guard self.storage == .cloud, let beganAt = self.hold?.beganAt else { return nil }
        let deadline = beganAt + Self.takeoverWaitMax
        return now < deadline ? deadline : nil
    }

    // MARK: - Relying on the store

    /// Takes a confirmed or trusted manifest of the store with this identity. Returns false if the manifest is ignored.
    package mutating func adopt(_ manifest: Manifest, store: KafkaUUID) -> Bool {
        // The segments of a topic that was local may be deleted at any time.
        guard self.storage != .local, !manifest.isOfLocalTopic else { return false }
        if let known = self.manifest?.id, known >= manifest.id { return false }
        self.manifest = manifest
        self.storeID = store
        return true
    }

    /// Whether the log notes `manifest` in its mark. The mark of a cloud log says that this broker has served the log.
    package func marksManifest(isItsWriter: Bool) -> Bool {
        self.storage == .tiered || self.storage == .cloud && isItsWriter
    }

    // MARK: - Following

    /// The manifest to whose end a follower may skip. Only its leader's own manifest is known to match the leader's log.
    package func skipTarget(leaderEpoch: LeaderEpoch) -> Manifest? {
        self.manifest?.id.epoch == leaderEpoch ? self.manifest : nil
    }

    /// Whether a follower whose log ends at `end` skips to a `skipTarget`.
    package func skips(from end: Offset, to target: Manifest) -> Bool {
        self.storage == .tiered && end < target.endOffset
    }

    /// Whether a follower must check that the store still has its first records before it fetches.
    ///
    /// - Parameter mayStartAnew: whether the log may be dropped, because no election counts on it.
    package mutating func holdsFirstFetch(hasRemoteRecords: Bool, mayStartAnew: Bool) -> Bool {
        if !mayStartAnew || self.storage != .local || !hasRemoteRecords { self.mayHaveFetched = true }
        return !self.mayHaveFetched
    }

    /// Whether such a follower drops its log: its leader's disk has the records before `localStart`, and the store has not.
    package static func startsAnew(localStart: Offset, leader: (start: Offset, localStart: Offset), storedEnd: Offset)
        -> Bool
    {
        leader.localStart == leader.start && leader.start < localStart && storedEnd < localStart
    }

    /// The check that `holdsFirstFetch` has asked for is over.
    package mutating func firstFetchAllowed() { self.mayHaveFetched = true }
}

extension Manifest {
    /// Whether it was written while tiering was switched off.
    package var isOfLocalTopic: Bool { TopicStorage(overrides: self.configs) == .local }
}
