package import Core

/// The partitions that this broker fetches from one leader. Builds the fetch requests and interprets the responses.
///
/// There is one request in flight at a time: `nextFetch`, then `responded` and `answered` for every partition of the
/// response, or `connectionLost`. Only partitions that have changed are checked when a request is built.
///
/// Truncation uses leader epochs. Each fetch contains the epoch of the last local record. If the logs diverge, the
/// leader returns the end offset of the largest common epoch, and the follower truncates its log there. Source:
/// KIP-101, KIP-279, KIP-320, and the diverging epochs of Fetch version 12 (KIP-595).
package struct FollowerFetchState: Sendable {
    /// The broker id of the leader.
    package let leader: NodeID
    package let policy: FollowerFetchPolicy
    private var session = FetchSessionClient()
    private var slots: [FollowedPartition?] = []
    private var free: [Int] = []
    private var index: [TopicIDPartition: Int] = [:]
    /// Partitions that returned records move to the end, which matters for requests that contain all partitions.
    private var order = SlotOrder()
    private var dirty: [Int] = []
    private var delayed: [Int] = []
    /// Partitions to be removed from the session, numbered in the order in which they were removed.
    private var forgotten: [TopicIDPartition: Int] = [:]
    private var forgottenNumber = 0
    /// The number of partitions in the session.
    private var sessionCount = 0
    /// The number of partitions in the session of the request in flight, or `nil` if there is none.
    private var countInFlight: Int?
    /// No request is sent before this time.
    private var pausedUntil: Instant?
    /// The number of partitions that wait for the driver before they are fetched again.
    private var unsettledCount = 0
    /// The slots among them that have begun to wait since the last request.
    private var awaited: Set<Int> = []
    /// When a request last went without a partition for which it had waited.
    private var gaveUpAt: Instant?
    /// How long the next request waits for `awaited`; `nil` if it does not wait.
    private var heldUntil: Instant?
    /// The number of consecutive lost connections and failed requests.
    private var failures = 0

    private static let returnDelayMax = Interval.milliseconds(40)

    package init(leader: NodeID, policy: FollowerFetchPolicy = FollowerFetchPolicy()) {
        self.leader = leader
        self.policy = policy
    }

    package var isEmpty: Bool { self.index.isEmpty }

    package var count: Int { self.index.count }

    /// Whether partitions of the last response wait for their disk.
    package var awaitsDriver: Bool { !self.awaited.isEmpty }

    /// The state and position of a partition, or `nil` if it is not fetched.
    package func partition(
        _ partition: TopicIDPartition
    ) -> (state: FollowedPartitionState, position: FollowerPosition)? {
        guard let slot = self.index[partition], let followed = self.slots[slot] else { return nil }
        return (followed.state, followed.position)
    }

    // MARK: - Partitions

    /// Starts to fetch a partition in a leader epoch from the local log end offset.
    ///
    /// If the partition is already fetched in this or a newer epoch, its state is unchanged.
    ///
    /// - Parameters:
    ///   - latestEpoch: the latest epoch in the leader-epoch cache of the log, or `nil` if the cache is empty.
    ///   - highWatermark: the high watermark of the replica.
    /// - Returns: `.truncate` if the log contains records but no leader epochs, which only releases before 0.11 write.
    ///   It must be truncated to its high watermark, followed by `truncated`.
    package mutating func add(
        _ partition: TopicIDPartition, leaderEpoch: LeaderEpoch, log: LogBounds, latestEpoch: LeaderEpoch?,
        highWatermark: Offset
    ) -> FollowerTruncation {
        if let slot = self.index[partition], let known = self.slots[slot]?.position.leaderEpoch, known >= leaderEpoch {
            return .none
        }
        let mustTruncate = latestEpoch == nil && highWatermark < log.endOffset
        let position = FollowerPosition(
            leaderEpoch: leaderEpoch, fetchOffset: log.endOffset, lastFetchedEpoch: latestEpoch,
            logStartOffset: log.startOffset)
        let state: FollowedPartitionState = mustTruncate ? .truncating : .fetching
        if let slot = self.index[partition] {
            self.setState(slot, state)
            self.slots[slot]?.position = position
            self.slots[slot]?.delayedUntil = nil
            self.slots[slot]?.failures = 0
        } else {
            self.insert(FollowedPartition(partition: partition, state: state, position: position))
        }
        return mustTruncate ? .truncate(to: log.clamped(highWatermark)) : .none
    }

    /// Stops fetching a partition because it has another leader or was stopped.
    package mutating func remove(_ partition: TopicIDPartition) {
        guard let slot = self.index.removeValue(forKey: partition) else { return }
        if self.slots[slot]?.sent != nil {
            self.forgotten[partition] = self.forgottenNumber
            self.forgottenNumber += 1
            self.sessionCount -= 1
        }
        if self.slots[slot]?.state != .fetching { self.unsettledCount -= 1 }
        self.awaited.remove(slot)
        self.order.remove(slot)
        self.slots[slot] = nil
        self.free.append(slot)
    }

    /// The local log start offset increased. The leader needs it for DeleteRecords (KIP-107).
    package mutating func logStartAdvanced(_ partition: TopicIDPartition, to startOffset: Offset) {
        guard let slot = self.index[partition], self.slots[slot]?.position.logStartOffset != startOffset else { return }
        self.slots[slot]?.position.logStartOffset = startOffset
        self.markDirty(slot)
    }

    // MARK: - Requests

    /// The time at which `nextFetch` may have a new request without any other event; `nil` if no partition is delayed
    /// or if a request is in flight.
    package var wakeUp: Instant? {
        if self.countInFlight != nil { return nil }
        if let pausedUntil = self.pausedUntil { return pausedUntil }
        guard let heldUntil = self.heldUntil else { return self.endOfFirstDelay }
        return min(heldUntil, self.endOfFirstDelay ?? heldUntil)
    }

    private var endOfFirstDelay: Instant? {
        var earliest: Instant?
        for slot in self.delayed {
            guard let until = self.slots[slot]?.delayedUntil else { continue }
            earliest = min(earliest ?? until, until)
        }
        return earliest
    }

    /// Writes the next request to `request`. Returns false if there is nothing to request or a request is in flight.
    ///
    /// A request may contain no partitions. The positions in the session are then unchanged.
    package mutating func nextFetch(now: Instant, into request: inout FollowerFetchRequest) -> Bool {
        if self.countInFlight != nil { return false }
        if let pausedUntil = self.pausedUntil {
            if now < pausedUntil { return false }
            self.pausedUntil = nil
        }
        self.endDelays(now: now)
        if self.holdsBack(now: now) { return false }
        request.waitMax = self.waitMax(now: now)
        request.partitions.removeAll(keepingCapacity: true)
        request.forgotten.removeAll(keepingCapacity: true)
        request.session = self.session.next
        if self.session.next.isFull {
            self.listAll(into: &request)
        } else {
            self.listChanges(into: &request)
        }
        if self.sessionCount == 0 && request.forgotten.isEmpty { return false }
        self.countInFlight = self.sessionCount
        return true
    }

    /// Whether the next request waits for partitions that will soon be fetched again. A slow partition delays one request.
    private mutating func holdsBack(now: Instant) -> Bool {
        let until = self.heldUntil.take() ?? now + self.policy.patience
        guard !self.awaited.isEmpty else { return false }
        if now < until {
            self.heldUntil = until
        } else {
            self.awaited.removeAll(keepingCapacity: true)
            self.gaveUpAt = now
        }
        return now < until
    }

    /// The maximum time for which the leader may delay the response to a request that is sent now. A partition that is left
    /// out can only return with the next request. The longer it has been away, the longer it can wait for that request.
    private func waitMax(now: Instant) -> Interval? {
        let delay = self.endOfFirstDelay.map { $0 - now }
        guard self.unsettledCount > 0 else { return delay }
        let wait = max(self.policy.patience, min(now - (self.gaveUpAt ?? now), Self.returnDelayMax))
        return min(delay ?? wait, wait)
    }

    /// Handles the response to the request in flight.
    ///
    /// - Parameter partitionCount: the number of partitions in the response.
    /// - Returns: whether the partitions must be passed to `answered`. After a fetch session error the next request is
    ///   sent immediately, after other errors it is delayed by the backoff.
    package mutating func responded(
        error: ErrorCode, sessionID: Int32, partitionCount: Int, now: Instant
    ) -> Bool {
        guard let expected = self.countInFlight else { preconditionFailure("there is no request in flight") }
        self.countInFlight = nil
        let fits = self.session.next.isFull ? partitionCount == expected : partitionCount <= expected
        switch error {
        case .noError where !fits:
            self.connectionLost(now: now)
            return false
        case .noError, .fetchSessionIDNotFound, .invalidFetchSessionEpoch, .fetchSessionTopicIDError:
            break
        default:
            self.pause(now: now)
        }
        if error == .noError { self.failures = 0 }
        return self.session.responded(error: error, sessionID: sessionID)
    }

    /// The connection was lost or the request timed out. All partitions are delayed by the backoff.
    package mutating func connectionLost(now: Instant) {
        self.countInFlight = nil
        self.session.failed()
        self.pause(now: now)
    }

    private mutating func pause(now: Instant) {
        self.pausedUntil = now + self.policy.backoff(after: self.failures)
        self.failures += 1
    }

    private mutating func listAll(into request: inout FollowerFetchRequest) {
        self.forgotten.removeAll(keepingCapacity: true)
        self.dirty.removeAll(keepingCapacity: true)
        self.sessionCount = 0
        var slot = self.order.first
        while slot != SlotOrder.none {
            self.slots[slot]?.isDirty = false
            self.slots[slot]?.sent = nil
            self.list(slot, into: &request)
            slot = self.order.next(after: slot)
        }
    }

    private mutating func listChanges(into request: inout FollowerFetchRequest) {
        if !self.forgotten.isEmpty {
            request.forgotten += self.forgotten.sorted { $0.value < $1.value }.map(\.key)
            self.forgotten.removeAll(keepingCapacity: true)
        }
        for slot in self.dirty {
            self.slots[slot]?.isDirty = false
            self.list(slot, into: &request)
        }
        self.dirty.removeAll(keepingCapacity: true)
    }

    private mutating func list(_ slot: Int, into request: inout FollowerFetchRequest) {
        guard let followed = self.slots[slot] else { return }
        if followed.isReady {
            guard followed.sent != followed.position else { return }
            if followed.sent == nil { self.sessionCount += 1 }
            self.slots[slot]?.sent = followed.position
            request.partitions.append(
                .init(
                    partition: followed.partition, position: followed.position,
                    bytesMax: self.policy.partitionBytesMax))
        } else if followed.sent != nil {
            self.sessionCount -= 1
            self.slots[slot]?.sent = nil
            request.forgotten.append(followed.partition)
        }
    }

    // MARK: - Slots

    private mutating func insert(_ added: FollowedPartition) {
        var followed = added
        if self.forgotten.removeValue(forKey: added.partition) != nil {
            // If a request both adds and forgets a partition, the broker forgets it. The partition is still in the
            // session, and the next request replaces its position.
            self.sessionCount += 1
            followed.sent = FollowerPosition(
                leaderEpoch: .unknown, fetchOffset: .unknown, lastFetchedEpoch: nil, logStartOffset: .unknown)
        }
        let slot = self.free.popLast() ?? self.slots.count
        if slot == self.slots.count { self.slots.append(nil) }
        self.slots[slot] = followed
        if followed.state != .fetching { self.unsettle(slot) }
        self.index[followed.partition] = slot
        self.order.append(slot)
        self.markDirty(slot)
    }

    private mutating func markDirty(_ slot: Int) {
        guard self.slots[slot]?.isDirty == false else { return }
        self.slots[slot]?.isDirty = true
        self.dirty.append(slot)
    }

    private mutating func delay(_ slot: Int, now: Instant) -> Instant {
        let until = now + self.policy.backoff(after: self.slots[slot]?.failures ?? 0)
        self.slots[slot]?.failures += 1
        self.delay(slot, until: until)
        return until
    }

    private mutating func delay(_ slot: Int, until: Instant) {
        if self.slots[slot]?.delayedUntil == nil { self.delayed.append(slot) }
        self.slots[slot]?.delayedUntil = until
        self.markDirty(slot)
    }

    private mutating func endDelays(now: Instant) {
        guard !self.delayed.isEmpty else { return }
        var kept: [Int] = []
        for slot in self.delayed {
            guard let until = self.slots[slot]?.delayedUntil else { continue }
            if until > now {
                kept.append(slot)
            } else {
                self.slots[slot]?.delayedUntil = nil
                self.markDirty(slot)
            }
        }
        self.delayed = kept
    }
}

extension FollowerFetchState {
    // MARK: - Answers

    /// Decides how to handle one partition of a response.
    package mutating func answered(_ answer: LeaderFetchAnswer, now: Instant) -> FollowerDecision {
        guard let slot = self.index[answer.partition], let followed = self.slots[slot], followed.isReady,
            let sent = followed.sent, sent.fetchOffset == followed.position.fetchOffset,
            sent.leaderEpoch == followed.position.leaderEpoch
        else { return .ignore }
        switch answer.error {
        case .noError:
            guard let diverging = answer.divergingEpoch else {
                return .append(at: followed.position.fetchOffset, leaderEpoch: followed.position.leaderEpoch)
            }
            guard diverging.endOffset >= 0 && diverging.leaderEpoch >= 0 else {
                return .backOff(until: self.delay(slot, now: now))
            }
            self.setState(slot, .truncating)
            return .truncate(diverging, leaderEpoch: followed.position.leaderEpoch)
        case .offsetOutOfRange:
            self.setState(slot, .awaitingLeaderOffsets)
            return .queryLeaderOffsets(leaderEpoch: followed.position.leaderEpoch)
        case .fencedLeaderEpoch:
            self.remove(answer.partition)
            return .remove
        case _:
            return .backOff(until: self.delay(slot, now: now))
        }
    }

    /// The records were appended, or the response contained none. The log now ends at `endOffset`.
    ///
    /// - Parameters:
    ///   - leaderEpoch: the epoch of the decision. The call is ignored if the partition has a newer epoch.
    ///   - latestEpoch: the latest epoch in the leader-epoch cache of the log.
    package mutating func appended(
        _ partition: TopicIDPartition, leaderEpoch: LeaderEpoch, endOffset: Offset, latestEpoch: LeaderEpoch?
    ) {
        guard let slot = self.slot(of: partition, in: .fetching, leaderEpoch: leaderEpoch) else { return }
        self.slots[slot]?.failures = 0
        guard let position = self.slots[slot]?.position, endOffset > position.fetchOffset else { return }
        self.slots[slot]?.position.fetchOffset = endOffset
        self.slots[slot]?.position.lastFetchedEpoch = latestEpoch
        self.order.moveToEnd(slot)
        self.markDirty(slot)
    }

    /// The log must be written or flushed before the next fetch acknowledges its records. `flushed` must follow.
    package mutating func flushing(_ partition: TopicIDPartition, leaderEpoch: LeaderEpoch) {
        guard let slot = self.slot(of: partition, in: .fetching, leaderEpoch: leaderEpoch) else { return }
        self.setState(slot, .flushing)
    }

    /// The log is written or flushed up to `endOffset`, and fetching continues from there.
    package mutating func flushed(
        _ partition: TopicIDPartition, leaderEpoch: LeaderEpoch, endOffset: Offset, latestEpoch: LeaderEpoch?
    ) {
        guard let slot = self.slot(of: partition, in: .flushing, leaderEpoch: leaderEpoch) else { return }
        self.setState(slot, .fetching)
        self.appended(partition, leaderEpoch: leaderEpoch, endOffset: endOffset, latestEpoch: latestEpoch)
    }

    /// The records were corrupt or could not be appended. After the backoff, the partition is fetched from the current
    /// log end offset, which may have moved because some of the records were appended.
    package mutating func appendFailed(
        _ partition: TopicIDPartition, leaderEpoch: LeaderEpoch, log: LogBounds, latestEpoch: LeaderEpoch?, now: Instant
    ) {
        guard let slot = self.slot(of: partition, in: .fetching, leaderEpoch: leaderEpoch) else { return }
        self.setPosition(slot, log: log, latestEpoch: latestEpoch)
        _ = self.delay(slot, now: now)
    }

    /// Excludes the partition from fetch requests until `until`, because replication is throttled. Other partitions are
    /// not affected.
    package mutating func hold(_ partition: TopicIDPartition, until: Instant) {
        guard let slot = self.index[partition], let followed = self.slots[slot] else { return }
        self.delay(slot, until: max(followed.delayedUntil ?? until, until))
    }

    /// The log was truncated. Fetching continues from its end.
    package mutating func truncated(
        _ partition: TopicIDPartition, leaderEpoch: LeaderEpoch, log: LogBounds, latestEpoch: LeaderEpoch?
    ) {
        guard let slot = self.slot(of: partition, in: .truncating, leaderEpoch: leaderEpoch) else { return }
        self.setPosition(slot, log: log, latestEpoch: latestEpoch)
    }

    /// Handles the leader's offsets after OFFSET_OUT_OF_RANGE.
    ///
    /// If the leader's log ends before the local log, the local log is truncated (after an unclean leader election). If
    /// the leader's log starts after the end of the local log, the local log is deleted and restarts at the leader's
    /// log start offset. Otherwise fetching continues.
    ///
    /// - Parameters:
    ///   - earliest: the leader's log start offset.
    ///   - latest: the leader's log end offset.
    /// - Returns: how to truncate the log. Unless it is `.none`, `truncated` must follow.
    package mutating func leaderOffsetsReceived(
        _ partition: TopicIDPartition, leaderEpoch: LeaderEpoch, earliest: Offset, latest: Offset, log: LogBounds,
        latestEpoch: LeaderEpoch?
    ) -> FollowerTruncation {
        guard let slot = self.slot(of: partition, in: .awaitingLeaderOffsets, leaderEpoch: leaderEpoch) else {
            return .none
        }
        if latest < log.endOffset {
            self.setState(slot, .truncating)
            return latest < log.startOffset ? .restart(at: latest) : .truncate(to: latest)
        }
        if earliest > log.endOffset {
            self.setState(slot, .truncating)
            return .restart(at: earliest)
        }
        self.setPosition(slot, log: log, latestEpoch: latestEpoch)
        return .none
    }

    /// The request for the leader's offsets failed. The partition is fetched again after the backoff, or removed if its
    /// leader epoch is fenced.
    package mutating func leaderOffsetsFailed(
        _ partition: TopicIDPartition, leaderEpoch: LeaderEpoch, error: ErrorCode, now: Instant
    ) -> FollowerDecision {
        guard let slot = self.slot(of: partition, in: .awaitingLeaderOffsets, leaderEpoch: leaderEpoch) else {
            return .ignore
        }
        if error == .fencedLeaderEpoch {
            self.remove(partition)
            return .remove
        }
        self.setState(slot, .fetching)
        return .backOff(until: self.delay(slot, now: now))
    }

    /// Computes how to truncate a follower's log that diverges from the leader's.
    ///
    /// The truncation offset may be the log end offset. The truncation is necessary even then: a former leader that
    /// appended no records has an entry for its epoch at the log end, and would report this epoch as diverging forever.
    ///
    /// - Parameters:
    ///   - leaderEnd: the response of the leader: the largest epoch it has that is not above the follower's last epoch,
    ///     and the end offset of that epoch.
    ///   - localEnd: the end offset of that epoch in the local log, or `nil` if the local leader-epoch cache does not
    ///     contain it.
    package static func truncation(
        leaderEnd: EpochEndOffset, localEnd: EpochEndOffset?, log: LogBounds
    ) -> FollowerTruncation {
        var target: Offset
        if let localEnd, localEnd.leaderEpoch != leaderEnd.leaderEpoch {
            // The follower has no records of that epoch, so its records after the previous epoch cannot be in the
            // leader's log. The next fetch detects any remaining divergence.
            target = localEnd.endOffset
        } else {
            target = min(leaderEnd.endOffset, localEnd?.endOffset ?? leaderEnd.endOffset)
        }
        target = min(target, log.endOffset)
        if target < log.startOffset { return .restart(at: target) }
        return .truncate(to: target)
    }

    private func slot(
        of partition: TopicIDPartition, in state: FollowedPartitionState, leaderEpoch: LeaderEpoch
    ) -> Int? {
        guard let slot = self.index[partition], let followed = self.slots[slot], followed.state == state,
            followed.position.leaderEpoch == leaderEpoch
        else { return nil }
        return slot
    }

    private mutating func setState(_ slot: Int, _ state: FollowedPartitionState) {
        guard let before = self.slots[slot]?.state else { return }
        if before != .fetching { self.unsettledCount -= 1 }
        if state == .fetching { self.awaited.remove(slot) } else { self.unsettle(slot) }
        self.slots[slot]?.state = state
        self.markDirty(slot)
    }

    private mutating func unsettle(_ slot: Int) {
        self.unsettledCount += 1
        self.awaited.insert(slot)
    }

    private mutating func setPosition(_ slot: Int, log: LogBounds, latestEpoch: LeaderEpoch?) {
        self.setState(slot, .fetching)
        self.slots[slot]?.position.fetchOffset = log.endOffset
        self.slots[slot]?.position.logStartOffset = log.startOffset
        self.slots[slot]?.position.lastFetchedEpoch = latestEpoch
    }
}
