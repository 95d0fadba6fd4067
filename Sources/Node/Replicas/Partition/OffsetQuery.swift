package import Core
package import Log
package import Replication
import Wire

/// The special timestamps of ListOffsets requests.
package enum ListOffsetsTimestamp {
    package static let latest: Timestamp = -1
    package static let earliest: Timestamp = -2
    /// The offset of the record with the maximum timestamp, since version 7.
    package static let maxTimestamp: Timestamp = -3
    /// The earliest offset on the local disk, since version 8.
    package static let earliestLocal: Timestamp = -4
    /// The latest offset in tiered storage, since version 9.
    package static let latestTiered: Timestamp = -5
    /// The earliest offset that is not yet in tiered storage, since version 11.
    package static let earliestPendingUpload: Timestamp = -6
}

/// A ListOffsets request for one partition.
package struct OffsetQuery: Sendable {
    package var timestamp: Timestamp
    package var currentLeaderEpoch: LeaderEpoch?
    package var isolation: FetchIsolation
    var leaderOnly: Bool

    package init(
        timestamp: Timestamp, currentLeaderEpoch: LeaderEpoch?, isolation: FetchIsolation, leaderOnly: Bool
    ) {
        self.timestamp = timestamp
        self.currentLeaderEpoch = currentLeaderEpoch
        self.isolation = isolation
        self.leaderOnly = leaderOnly
    }
}

/// The error of a ListOffsets request for one partition.
package struct OffsetQueryError: Error, Equatable {
    package let code: ErrorCode

    package init(code: ErrorCode) { self.code = code }
}

/// The result of a query: available immediately or after reading files.
private enum OffsetAnswer: Sendable {
    case known(Result<TimestampedOffset, OffsetQueryError>)
    case search(TimeLookup, ListOffsetsLimit)
}

extension Partition {
    /// The offset for a query; -1 if no record matches. A search covers only the local log; see `needsRemoteSearch`.
    ///
    /// For a real timestamp it reads and decompresses a batch without holding the lock. It may block on the disk.
    package func offset(for query: OffsetQuery) -> Result<TimestampedOffset, OffsetQueryError> {
        let answer = self.withState { state -> OffsetAnswer in
            let decision = state.replica.listOffsets(
                currentLeaderEpoch: query.currentLeaderEpoch, isolation: query.isolation,
                leaderOnly: query.leaderOnly, lastStableOffset: state.lastStableOffset)
            switch decision {
            case .refuse(let error): return .known(.failure(OffsetQueryError(code: error)))
            case .answer(let limit): return state.offset(for: query.timestamp, limit: limit)
            }
        }
        switch answer {
        case .known(let result): return result
        case .search(let lookup, let limit): return self.search(lookup, limit: limit)
        }
    }

    /// Whether the records that only the object store has could change the result of `offset(for:)`.
    package func needsRemoteSearch(for query: OffsetQuery, local: Result<TimestampedOffset, OffsetQueryError>) -> Bool {
        guard query.timestamp >= 0 || query.timestamp == ListOffsetsTimestamp.maxTimestamp else { return false }
        var least = max(query.timestamp, 0)
        switch local {
        case .success(let found): if query.timestamp < 0 { least = max(found.timestamp, 0) }
        case .failure(let error): guard error.code == .offsetNotAvailable else { return false }
        }
        let (start, localStart, remote) = self.withState {
            ($0.log.logStartOffset, $0.log.localStartOffset, $0.agreement.manifest)
        }
        guard start < localStart else { return false }
        guard let remote, remote.endOffset >= localStart else { return true }
        return remote.segments.contains {
            $0.endOffset > start && $0.baseOffset < localStart && $0.maxTimestamp >= least
        }
    }

    /// The result of a search in both tiers.
    package func offset(
        for query: OffsetQuery, local: Result<TimestampedOffset, OffsetQueryError>, remote: TimeLookup.Match?
    ) -> Result<TimestampedOffset, OffsetQueryError> {
        guard let remote else { return local }
        if case .success(let found) = local, found.offset >= 0 {
            let isEqual = query.timestamp >= 0 || found.timestamp == remote.timestamp
            if isEqual ? found.offset <= remote.offset : found.timestamp > remote.timestamp { return local }
        }
        return self.withState { state in
            let end = state.replica.visibleEnd(query.isolation, lastStableOffset: state.lastStableOffset)
            guard remote.offset < end else { return local }
            let epoch = state.log.epochs.epoch(of: remote.offset) ?? .unknown
            return .success(TimestampedOffset(offset: remote.offset, timestamp: remote.timestamp, leaderEpoch: epoch))
        }
    }

    private func search(_ lookup: TimeLookup, limit: ListOffsetsLimit) -> Result<TimestampedOffset, OffsetQueryError> {
        let nothing = TimestampedOffset(offset: .unknown, timestamp: .none, leaderEpoch: .unknown)
        do throws(LogError) {
            if let found = try lookup.perform(), found.offset < limit.lastFetchableOffset {
                let epoch = self.withState { $0.log.epochs.epoch(of: found.offset) }
                return .success(
                    TimestampedOffset(
                        offset: found.offset, timestamp: found.timestamp, leaderEpoch: epoch ?? .unknown))
            }
        } catch {
            if error.code == .corruptBatch { self.suspectDamage() }
            return .failure(OffsetQueryError(code: LogErrorCodes.code(of: error)))
        }
        if limit.isAwaitingHighWatermark { return .failure(OffsetQueryError(code: .offsetNotAvailable)) }
        return .success(nothing)
    }
}

extension Partition {
    /// The result for a version 0 request: the base offsets of segments, the newest first.
    package func segmentOffsets(
        for query: OffsetQuery, now: Timestamp, countMax: Int
    ) -> Result<[Offset], OffsetQueryError> {
        self.withState { state in
            let decision = state.replica.listOffsets(
                currentLeaderEpoch: query.currentLeaderEpoch, isolation: query.isolation,
                leaderOnly: query.leaderOnly, lastStableOffset: state.lastStableOffset)
            switch decision {
            case .refuse(let error):
                return .failure(OffsetQueryError(code: error))
            case .answer(let limit):
                return .success(
                    state.log.segmentOffsets(
                        notNewerThan: query.timestamp, visibleEnd: limit.lastFetchableOffset, now: now,
                        countMax: countMax))
            }
        }
    }
}

extension Partition {
    /// The end offset of a leader epoch in this leader's log.
    package func endOffset(
        ofEpoch epoch: LeaderEpoch, currentLeaderEpoch: LeaderEpoch?
    ) -> OffsetsDecision<EpochEndOffset> {
        self.withState { state in
            state.replica.offsetForLeaderEpoch(
                currentLeaderEpoch: currentLeaderEpoch, leaderOnly: true, epochEnd: state.epochEnd(of: epoch))
        }
    }
}

extension Partition.State {
    private func answer(_ offset: Offset) -> OffsetAnswer {
        let epoch = self.log.epochs.epoch(of: offset) ?? .unknown
        return .known(.success(TimestampedOffset(offset: offset, timestamp: .none, leaderEpoch: epoch)))
    }

    fileprivate func offset(for timestamp: Timestamp, limit: ListOffsetsLimit) -> OffsetAnswer {
        switch timestamp {
        case ListOffsetsTimestamp.latest:
            if limit.isAwaitingHighWatermark { return .known(.failure(OffsetQueryError(code: .offsetNotAvailable))) }
            return .known(
                .success(
                    TimestampedOffset(
                        offset: limit.lastFetchableOffset, timestamp: .none, leaderEpoch: limit.leaderEpoch)))
        case ListOffsetsTimestamp.earliest:
            return .known(.success(self.log.earliestOffset))
        case ListOffsetsTimestamp.earliestLocal:
            return self.answer(self.log.localStartOffset)
        case ListOffsetsTimestamp.latestTiered:
            return self.answer((self.agreement.manifest?.endOffset ?? 0) - 1)
        case ListOffsetsTimestamp.earliestPendingUpload:
            let isKnown = self.agreement.manifest != nil || self.log.localStartOffset == self.log.logStartOffset
            guard isKnown, self.policy.log.storage != .local else { return self.answer(.unknown) }
            return self.answer(max(self.agreement.manifest?.endOffset ?? 0, self.log.logStartOffset))
        case ListOffsetsTimestamp.maxTimestamp:
            return .search(self.log.lookupNewest(), limit)
        default:
            guard timestamp >= 0 else { return .known(.failure(OffsetQueryError(code: .invalidRequest))) }
            return .search(self.log.lookup(notOlderThan: timestamp), limit)
        }
    }
}
