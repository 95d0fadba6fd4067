package import Core

/// An offset with its timestamp.
package struct TimestampedOffset: Hashable, Sendable {
    package var offset: Offset
    package var timestamp: Timestamp
    /// The leader epoch of the record, or `unknown`.
    package var leaderEpoch: LeaderEpoch

    package init(offset: Offset, timestamp: Timestamp, leaderEpoch: LeaderEpoch) {
        self.offset = offset
        self.timestamp = timestamp
        self.leaderEpoch = leaderEpoch
    }
}

extension PartitionLog {
    /// The largest known epoch up to `epoch` with its end offset; `unknown` if `epoch` is newer than all known ones.
    /// Source: KIP-101, KIP-279.
    package func end(of epoch: LeaderEpoch) -> LeaderEpochCache.EpochEnd {
        self.epochs.end(of: epoch, logEndOffset: self.logEndOffset)
    }

    /// The log start offset, as in Kafka's response to timestamp -2.
    package var earliestOffset: TimestampedOffset {
        TimestampedOffset(
            offset: self.logStartOffset, timestamp: .none,
            leaderEpoch: self.epochs.epoch(of: self.logStartOffset) ?? .unknown)
    }

    /// The response of ListOffsets version 0: the base offsets of segments that were last modified at or before
    /// `timestamp`, newest first, at most `countMax`. For timestamp -1 the list begins with the log end offset; for -2
    /// it has only the log start offset.
    ///
    /// - Parameter visibleEnd: the end of the records that the client may read. Larger offsets are replaced by it.
    package func segmentOffsets(
        notNewerThan timestamp: Timestamp, visibleEnd: Offset, now: Timestamp, countMax: Int
    ) -> [Offset] {
        var candidates = self.segments.map { (offset: max($0.baseOffset, self.logStartOffset), time: $0.modified) }
        candidates[0].offset = self.logStartOffset
        if self.active.size > 0 { candidates.append((self.logEndOffset, now)) }
        switch timestamp {
        case -1: break
        case -2: candidates = [candidates[0]]
        default: candidates.removeAll { $0.time > timestamp }
        }
        let offsets = candidates.map(\.offset).reversed()
        let hidden = offsets.prefix { $0 > visibleEnd }
        let visible = (hidden.isEmpty ? [] : [visibleEnd]) + offsets.dropFirst(hidden.count)
        return Array(visible.prefix(max(0, countMax)))
    }

    /// A search for the first record that has `timestamp` or a later one, from the log start offset on.
    package func lookup(notOlderThan timestamp: Timestamp) -> TimeLookup {
        self.lookup(.notOlderThan(timestamp), inSegmentsFrom: timestamp)
    }

    /// A search for the first record with the largest timestamp from the log start offset on, as for Kafka's timestamp -3.
    /// Finds nothing in a log without timestamps.
    package func lookupNewest() -> TimeLookup {
        self.lookup(.newest, inSegmentsFrom: 0)
    }

    private func lookup(_ target: TimeLookup.Target, inSegmentsFrom timestamp: Timestamp) -> TimeLookup {
        let candidates = self.segments.indices.filter {
            self.endOffset(ofSegment: $0) > self.logStartOffset
                && self.segments[$0].maxTimestamp.timestamp >= timestamp
        }
        return TimeLookup(
            target: target, segments: candidates.map { TimeLookup.Segment(self.segments[$0]) },
            minOffset: self.logStartOffset)
    }
}
