package import Core

/// The fields of a fetch request that concern its session.
package struct FetchSessionRequest: Equatable, Sendable {
    package var metadata: FetchSessionMetadata
    /// Whether the request version is 13 or later.
    package var usesTopicIDs: Bool
    /// Whether the request was sent by a follower.
    package var isFollower: Bool

    package init(metadata: FetchSessionMetadata, usesTopicIDs: Bool, isFollower: Bool) {
        self.metadata = metadata
        self.usesTopicIDs = usesTopicIDs
        self.isFollower = isFollower
    }
}

/// How to process a fetch request.
package enum FetchContext: Equatable, Sendable {
    /// Respond with this error code and without partitions.
    case refused(ErrorCode)
    /// Fetch the partitions of the request and respond with session id 0.
    case sessionless
    /// Fetch the partitions of the request, then call `open` and respond with the session id that it returns.
    case full
    /// Fetch the partitions of the session (`list`), then call `finish` and respond with `sessionID(after:)`.
    case incremental(FetchSessionTurn)
}

/// A request of a session that is being processed.
package struct FetchSessionTurn: Equatable, Sendable {
    package let sessionID: Int32
    fileprivate let slot: Int
    /// The epoch of the session, unless another request follows.
    fileprivate let nextEpoch: Int32
}

/// The fetch sessions of a broker. The size of the cache is limited. Sessions that were unused for two minutes are
/// evicted first, then those of consumers before those of followers and small ones before large ones. The number of
/// partitions is limited too, per session and in total.
///
/// This is the broker's part of KIP-227. The cost of a request is a lookup of the session and of the partitions in the
/// request; usually these are the partitions whose offsets have changed.
package struct FetchSessionCache: Sendable {
    /// `max.incremental.fetch.session.cache.slots`.
    package let capacity: Int
    /// How long a session is protected from eviction by a larger one, and how long it may be unused.
    package let evictionAge: Interval
    private var sessions: [FetchSession?] = []
    private var index: [Int32: Int] = [:]
    private var free: [Int] = []
    /// The sum of `FetchSession.slotCount`.
    private var partitionCount = 0
    private var random: SeededRandom
    /// The last client for which no session could be evicted.
    private var refused: (priority: SessionPriority, at: Instant)?
    /// How long clients with the same or a lower priority are refused without a search. There may be thousands of them, and
    /// each of them asks for a session with every request.
    private static let refusalAge = Interval.seconds(1)
    /// When a consumer was last refused because of `allPartitionsMax`.
    private var lastFull: Instant?

    /// Creates an empty cache.
    ///
    /// - Parameter seed: the seed for session ids. It should differ after each start, so that old session ids of
    ///   clients are not valid.
    package init(capacity: Int = 1000, evictionAge: Interval = .seconds(120), seed: UInt64) {
        precondition(capacity >= 0, "the capacity must not be negative")
        self.capacity = capacity
        self.evictionAge = evictionAge
        self.random = SeededRandom(seed: seed)
    }

    /// The number of sessions.
    package var count: Int { self.index.count }

    /// Decides how to process a request, and applies its changes to its session.
    ///
    /// Possible errors: FETCH_SESSION_ID_NOT_FOUND, INVALID_FETCH_SESSION_EPOCH, and FETCH_SESSION_TOPIC_ID_ERROR if
    /// the client changed between topic names and topic ids. An incremental request that removes the last partition
    /// closes the session.
    package mutating func begin(
        _ request: FetchSessionRequest, partitions: [FetchPartitionRequest], forgotten: [FetchPartitionKey],
        now: Instant
    ) -> FetchContext {
        let metadata = request.metadata
        if metadata.isFull {
            // A full request closes the session that it names.
            self.remove(metadata.sessionID)
            return metadata.epoch == -1 ? .sessionless : .full
        }
        guard let slot = self.index[metadata.sessionID] else { return .refused(.fetchSessionIDNotFound) }
        if self.sessions[slot]?.epoch != metadata.epoch { return .refused(.invalidFetchSessionEpoch) }
        if self.sessions[slot]?.usesTopicIDs != request.usesTopicIDs { return .refused(.fetchSessionTopicIDError) }
        return self.advance(slot, adding: partitions, forgetting: forgotten, now: now)
    }

    /// Appends the partitions that an incremental request must read to `partitions`, in the order in which to fetch
    /// them. These are the partitions of its session that are not settled.
    package mutating func list(_ turn: FetchSessionTurn, into partitions: inout [FetchSessionPartition]) {
        guard self.sessions[turn.slot]?.id == turn.sessionID else { return }
        self.sessions[turn.slot]?.list(into: &partitions)
    }

    /// The maximum number of partitions of a session. A client with more sends all of them with every request.
    private static let partitionsMax = 100_000
    /// The maximum number of partitions of all sessions. Each uses about 200 bytes.
    private static let allPartitionsMax = 500_000

    /// Creates a session after a full request, if there is free space or a session that can be evicted.
    ///
    /// - Parameter answers: one for each of `partitions`, by `slot`.
    /// - Returns: the session id for the response; 0 if no session was created.
    package mutating func open(
        _ request: FetchSessionRequest, partitions: [FetchPartitionRequest], answers: [FetchPartitionAnswer],
        now: Instant
    ) -> Int32 {
        guard !partitions.isEmpty, partitions.count <= Self.partitionsMax,
            Self.mayKeep(answers, isFollower: request.isFollower),
            self.makeSpace(for: partitions.count, isFollower: request.isFollower, now: now),
            self.makeRoom(isFollower: request.isFollower, count: partitions.count, now: now)
        else { return 0 }
        var session = FetchSession(
            id: self.unusedID(), usesTopicIDs: request.usesTopicIDs, isPrivileged: request.isFollower, now: now)
        for answer in answers {
            session.open(partitions[Int(answer.slot)], told: answer)
        }
        let slot = self.free.popLast() ?? self.sessions.count
        if slot == self.sessions.count { self.sessions.append(nil) }
        self.index[session.id] = slot
        self.sessions[slot] = session
        self.partitionCount += session.slotCount
        return session.id
    }

    /// Marks the answers that an incremental response contains.
    ///
    /// - Returns: `noError`, or INVALID_FETCH_SESSION_EPOCH for the whole response if another request of the session
    ///   was processed meanwhile. If the session was evicted meanwhile, the response contains all partitions.
    ///
    /// Partitions with `isUpToDate` are settled from now on. For each of them, the caller must call
    /// `PartitionReplica.awaitChange`, and `partitionsChanged` if that returns false.
    package mutating func finish(_ turn: FetchSessionTurn, answers: inout [FetchPartitionAnswer]) -> ErrorCode {
        guard self.sessions[turn.slot]?.id == turn.sessionID else { return .noError }
        guard self.sessions[turn.slot]?.epoch == turn.nextEpoch else { return .invalidFetchSessionEpoch }
        for position in answers.indices {
            answers[position].isIncluded = self.sessions[turn.slot]?.mustTell(answers[position]) ?? true
            if answers[position].isUpToDate { self.sessions[turn.slot]?.settle(Int(answers[position].slot)) }
        }
        let isFollower = self.sessions[turn.slot]?.isPrivileged == true
        if !Self.mayKeep(answers, isFollower: isFollower) { self.remove(turn.sessionID) }
        return .noError
    }

    /// The session id for the response after `finish`; 0 if the session has ended.
    package func sessionID(after turn: FetchSessionTurn) -> Int32 {
        self.sessions[turn.slot]?.id == turn.sessionID ? turn.sessionID : 0
    }

    /// A consumer must not fill the cache with partitions that it invents or may not read. A follower may know a new topic
    /// before its leader.
    private static func mayKeep(_ answers: [FetchPartitionAnswer], isFollower: Bool) -> Bool {
        isFollower || !answers.contains { $0.error.hidesPartition }
    }

    // MARK: - Settled partitions

    /// Settled partitions have changed and must be read again.
    ///
    /// - Returns: the delayed requests that wait for this. They must call `listChanges`.
    package mutating func partitionsChanged(_ changed: SmallArray<FetchSessionSlot>) -> [FetchWaiterID] {
        changed.compactMap { changed in
            self.index[changed.sessionID].flatMap { self.sessions[$0]?.partitionChanged(Int(changed.slot)) }
        }
    }

    /// Registers a delayed request until a settled partition of its session changes. Returns false if one has changed
    /// since `list` or `listChanges`.
    package mutating func awaitChange(_ turn: FetchSessionTurn, _ waiter: FetchWaiterID) -> Bool {
        guard self.isCurrent(turn) else { return true }
        return self.sessions[turn.slot]?.awaitChange(waiter) ?? true
    }

    /// Appends the settled partitions that have changed since `list` or the last call.
    package mutating func listChanges(_ turn: FetchSessionTurn, into partitions: inout [FetchSessionPartition]) {
        guard self.isCurrent(turn) else { return }
        self.sessions[turn.slot]?.listChanges(into: &partitions)
    }

    /// Whether no other request of the session was processed after this one.
    private func isCurrent(_ turn: FetchSessionTurn) -> Bool {
        self.sessions[turn.slot]?.id == turn.sessionID && self.sessions[turn.slot]?.epoch == turn.nextEpoch
    }

    // MARK: - Sessions

    private mutating func advance(
        _ slot: Int, adding requests: [FetchPartitionRequest], forgetting forgotten: [FetchPartitionKey], now: Instant
    ) -> FetchContext {
        let countBefore = self.sessions[slot]?.slotCount ?? 0
        self.sessions[slot]?.update(adding: requests, forgetting: forgotten)
        self.sessions[slot]?.lastUsed = now
        guard let session = self.sessions[slot] else { return .refused(.fetchSessionIDNotFound) }
        self.partitionCount += session.slotCount - countBefore
        if session.count == 0 {
            self.remove(session.id)
            return .sessionless
        }
        guard session.slotCount <= Self.partitionsMax,
            self.makeSpace(for: 0, isFollower: session.isPrivileged, now: now)
        else {
            // The client sends a full request next.
            self.remove(session.id)
            return .refused(.fetchSessionIDNotFound)
        }
        let nextEpoch = FetchSessionMetadata.epoch(after: session.epoch)
        self.sessions[slot]?.epoch = nextEpoch
        return .incremental(FetchSessionTurn(sessionID: session.id, slot: slot, nextEpoch: nextEpoch))
    }

    private mutating func remove(_ id: Int32) {
        guard let slot = self.index.removeValue(forKey: id) else { return }
        self.partitionCount -= self.sessions[slot]?.slotCount ?? 0
        self.sessions[slot] = nil
        self.free.append(slot)
    }

    private mutating func unusedID() -> Int32 {
        while true {
            let id = Int32.random(in: 1...Int32.max, using: &self.random)
            if self.index[id] == nil { return id }
        }
    }

    /// Evicts sessions until there is memory for `count` more partitions: expired ones, and for a follower also those of
    /// consumers. The largest are evicted first. Returns false if that is not enough.
    private mutating func makeSpace(for count: Int, isFollower: Bool, now: Instant) -> Bool {
        while self.partitionCount + count > Self.allPartitionsMax {
            if !isFollower, let lastFull, now < lastFull + Self.refusalAge { return false }
            var largest: (count: Int, id: Int32)?
            for session in self.sessions {
                guard let session, session.slotCount > largest?.count ?? 0 else { continue }
                let isExpired = now - session.lastUsed > self.evictionAge
                if isExpired || isFollower && !session.isPrivileged { largest = (session.slotCount, session.id) }
            }
            guard let largest else {
                if !isFollower { self.lastFull = now }
                return false
            }
            self.remove(largest.id)
        }
        return true
    }

    /// Evicts a session if the cache is full and a session is expired or has a lower priority than the new one.
    private mutating func makeRoom(isFollower: Bool, count: Int, now: Instant) -> Bool {
        if self.count < self.capacity { return true }
        let new = SessionPriority(isFollower: isFollower, count: count, id: 0)
        if let refused = self.refused, new <= refused.priority, now < refused.at + Self.refusalAge { return false }
        guard let evicted = self.evictable(by: new, now: now) else {
            self.refused = (new, now)
            return false
        }
        self.remove(evicted)
        return true
    }

    /// The id of an expired session, or of one with a lower priority than `new`.
    private func evictable(by new: SessionPriority, now: Instant) -> Int32? {
        var stalest: (lastUsed: Instant, id: Int32)?
        var cheapest: SessionPriority?
        for session in self.sessions {
            guard let session else { continue }
            if stalest.map({ (session.lastUsed, session.id) < $0 }) ?? true { stalest = (session.lastUsed, session.id) }
            let isProtected = session.lastUsed - session.created <= self.evictionAge
            if isProtected && (session.isPrivileged || !new.isFollower) { continue }
            let priority = SessionPriority(isFollower: session.isPrivileged, count: session.count, id: session.id)
            if cheapest.map({ priority < $0 }) ?? true { cheapest = priority }
        }
        if let stalest, now - stalest.lastUsed > self.evictionAge { return stalest.id }
        return cheapest.flatMap { new >= $0 ? $0.id : nil }
    }
}

/// Sessions of followers and large sessions are kept for longer.
private struct SessionPriority: Comparable, Sendable {
    var isFollower: Bool
    var count: Int
    var id: Int32

    static func < (lhs: SessionPriority, rhs: SessionPriority) -> Bool {
        (lhs.isFollower ? 1 : 0, lhs.count, lhs.id) < (rhs.isFollower ? 1 : 0, rhs.count, rhs.id)
    }
}
