package import Core

/// Inputs of the driver about the log and its snapshots.
extension RaftNode {
    /// Consecutive records of one epoch that were appended together.
    package struct AppendedRun: Hashable, Sendable {
        package var epoch: LeaderEpoch
        package var baseOffset: Offset
        package var endOffset: Offset

        package init(epoch: LeaderEpoch, baseOffset: Offset, endOffset: Offset) {
            self.epoch = epoch
            self.baseOffset = baseOffset
            self.endOffset = endOffset
        }
    }

    /// Records were appended; they may not be durable yet. On a leader these are its own records in its epoch. On a
    /// follower this follows `appendFetchedRecords`, and the driver has verified that epochs do not decrease and are
    /// not above the current epoch.
    ///
    /// - Parameter voterSets: the Voters records among them.
    package mutating func appended(
        _ runs: [AppendedRun], voterSets: [VoterHistory.Entry] = [], now: Instant
    ) -> [RaftEffect] {
        var effects: [RaftEffect] = []
        precondition(!runs.isEmpty)
        for run in runs {
            precondition(run.epoch <= self.epoch, "the epoch of the records is above the current epoch")
            self.log.append(epoch: run.epoch, from: run.baseOffset, to: run.endOffset)
        }
        for entry in voterSets { self.voterHistory.append(entry) }
        switch self.role {
        case .leader:
            precondition(runs.allSatisfy { $0.epoch == self.epoch }, "a leader must append records in its own epoch")
            if !voterSets.isEmpty { self.adoptVoters(now, &effects) }
            let endOffset = self.log.endOffset
            self.answerParked(now, &effects) { $0.offset < endOffset }
        case .follower(var state):
            precondition(state.fetching == .appending, "a follower must only append fetched records")
            state.fetching = self.nextFetch(due: now)
            self.role = .follower(state)
            self.followHighWatermark(&effects)
        case .unattached, .prospective, .candidate, .resigned:
            preconditionFailure("only a leader or a follower appends")
        }
        self.settle(now, &effects)
        return effects
    }

    /// None of the fetched records could be appended, because they are corrupt or do not continue the log.
    package mutating func appendRefused(now: Instant) -> [RaftEffect] {
        var effects: [RaftEffect] = []
        if case .follower(let state) = self.role, state.fetching == .appending {
            self.retryFetch(state, isLeaderGone: false, now, &effects)
        }
        self.settle(now, &effects)
        return effects
    }

    /// The flush for `ticket` has completed.
    package mutating func flushed(_ ticket: FlushTicket, now: Instant) -> [RaftEffect] {
        var effects: [RaftEffect] = []
        if ticket.truncationCount == self.truncationCount, ticket.endOffset > self.flushedOffset {
            precondition(ticket.endOffset <= self.log.endOffset)
            self.flushedOffset = ticket.endOffset
        }
        self.advanceHighWatermark(now, &effects)
        if case .follower(var state) = self.role, state.fetching == .flushing {
            state.fetching = self.nextFetch(due: now)
            self.role = .follower(state)
        }
        self.settle(now, &effects)
        return effects
    }

    // MARK: Snapshots

    /// A snapshot of committed records was written and is durable.
    package mutating func snapshotCreated(_ snapshotID: OffsetAndEpoch) {
        precondition(snapshotID.offset <= self.highWatermark ?? 0, "the snapshot contains uncommitted records")
        guard snapshotID.offset > self.snapshotID?.offset ?? 0 else { return }
        self.snapshotID = snapshotID
        self.voterHistory.forget(below: snapshotID.offset)
    }

    /// Records that the latest snapshot contains were removed from the log up to this offset.
    package mutating func logStartAdvanced(to offset: Offset) {
        precondition(offset <= self.snapshotID?.offset ?? 0, "the log start offset is above the latest snapshot")
        self.log.advanceStart(to: offset)
    }

    mutating func beginSnapshot(
        _ snapshotID: OffsetAndEpoch, _ now: Instant, _ effects: inout [RaftEffect]
    ) {
        guard case .follower(var state) = self.role else { return }
        let highWatermark = self.highWatermark ?? 0
        guard snapshotID.offset >= highWatermark, snapshotID.offset > 0, snapshotID.epoch <= self.epoch else {
            effects.append(.report(.snapshotBelowCommitted(snapshotID, highWatermark: highWatermark)))
            return self.retryFetch(state, isLeaderGone: false, now, &effects)
        }
        state.fetching = .snapshotDue(FollowerState.SnapshotDownload(snapshotID: snapshotID, position: 0), now)
        self.role = .follower(state)
    }

    mutating func receiveSnapshotPiece(
        _ header: RaftResponse.Header, _ piece: RaftResponse.SnapshotPiece, _ now: Instant,
        _ effects: inout [RaftEffect]
    ) {
        guard case .follower(var state) = self.role, case .waitingForSnapshotPiece(var download) = state.fetching
        else { return }
        let isUsable =
            header.error == .noError && header.epoch == self.epoch
            && piece.snapshotID == download.snapshotID && piece.position == download.position && piece.byteCount > 0
            && piece.byteCount <= piece.size - piece.position
        guard isUsable else {
            // The leader may have a newer snapshot now. The next fetch returns its id.
            state.fetching = .due(now)
            return self.retryFetch(state, isLeaderGone: header.error == .notLeaderOrFollower, now, &effects)
        }
        self.noteHeard(&state, now)
        effects.append(.appendSnapshotPiece(download.snapshotID, position: download.position))
        download.position += piece.byteCount
        if download.position == piece.size {
            state.fetching = .installing(download.snapshotID)
            effects.append(.installSnapshot(download.snapshotID))
        } else {
            state.fetching = .snapshotDue(download, now)
        }
        self.role = .follower(state)
    }

    /// The downloaded snapshot is durable, and the log is empty and starts after it.
    ///
    /// - Parameter voters: the voter set in the snapshot, if it has one.
    package mutating func snapshotInstalled(
        _ snapshotID: OffsetAndEpoch, voters: VoterSet? = nil, now: Instant
    ) -> [RaftEffect] {
        var effects: [RaftEffect] = []
        guard case .follower(var state) = self.role, state.fetching == .installing(snapshotID) else {
            preconditionFailure("no snapshot is being installed")
        }
        self.log = EpochHistory(start: snapshotID)
        self.voterHistory = VoterHistory(snapshotID: snapshotID, voters: voters)
        self.flushedOffset = snapshotID.offset
        self.truncationCount += 1
        self.snapshotID = snapshotID
        state.fetching = .due(now)
        self.role = .follower(state)
        if snapshotID.offset > self.highWatermark ?? .unknown {
            self.highWatermark = snapshotID.offset
            effects.append(.highWatermarkAdvanced(to: snapshotID.offset))
        }
        self.settle(now, &effects)
        return effects
    }

    /// The downloaded snapshot was corrupt and has been deleted.
    package mutating func snapshotRefused(now: Instant) -> [RaftEffect] {
        var effects: [RaftEffect] = []
        if case .follower(var state) = self.role, case .installing = state.fetching {
            state.fetching = .due(now)
            self.retryFetch(state, isLeaderGone: false, now, &effects)
        }
        self.settle(now, &effects)
        return effects
    }
}
