package import Core
package import Messages
import Wire

/// What a link knows about a topic that it has created or stopped.
///
/// It is a config of the topic, so it is created and deleted with it. No request shows or changes that config. Its value is
/// the payload in hexadecimal digits.
///
/// | From | To | Cause |
/// |---|---|---|
/// | mirroring, promoting | failed | the source no longer continues our log |
/// | failed | mirroring | `apus mirror resume` |
/// | mirroring, promoting | promoting | a promotion begins, or goes on |
/// | promoting | mirroring | it has found differences, or was abandoned |
/// | promoting | promoted | it has found none |
/// | any but promoted, without cuts | promoted | a failover |
/// | (an ordinary topic), promoted | stopping | a failback or a reversal begins, and replaces the whole value |
/// | stopping | (an ordinary topic) | the reversal is undone |
/// | stopping | stopped | all its transactions have ended, and all its records are replicated |
/// | stopped, without cuts | mirroring | its logs are prefixes of the source's |
/// | any but promoted, without cuts | stopping | a failover must abort transactions that a cut has reopened |
package struct MirrorTopic: Hashable, Sendable {
    package var link: String
    /// Zero if the source has no topic ids, as before Kafka 2.8.
    package var sourceID: TopicID
    package var state = State.mirroring
    package var changedAt: Timestamp
    /// When the copy began; nil means `changedAt`.
    package var beganAt: Timestamp?
    /// Why it has failed.
    package var reason: String?
    package var cause: MirrorCause?
    /// Whether the source tells its configs, which Kafka 0.10 does not.
    package var followsConfigs: Bool
    /// No tombstone that matters to our copy is older than this. It is kept only for compacted topics.
    package var safeSince: Timestamp
    /// The sum of the source's end offsets at a promotion, which later writes there exceed.
    package var promotedEnds: Int64?
    package var gaps = CopyGaps()
    /// The high watermarks just before its promotion or failover, by partition; -1 or missing if unknown. A failback looks
    /// for the divergence there first.
    package var sharedEnds: [Offset] = []
    /// Where the copy of each partition begins; 0 if missing. Empty after the promotion.
    package var starts: [Offset] = []
    /// Where the source began while our log had no offsets yet, by partition; -1 or missing if unknown. It tells a later loss
    /// from a deletion before the mirror existed. Empty after the promotion.
    package var seenStarts: [Offset] = []
    /// The cuts that in-sync replicas may still have to make. Empty unless it is stopped.
    package var cuts: [LogCut] = []

    /// The raw values are stored.
    package enum State: String, CaseIterable, Sendable {
        case mirroring, failed, promoting, promoted, stopping, stopped
    }

    package static let key = "apus.mirror"
    /// The most `starts` and `cuts`. They must fit into the value of a config.
    package static let offsetsMax = 500
    /// The room for `seenStarts` beyond one byte each, which a start of 0 needs. It holds 500 offsets below 2^48.
    /// Without its start, an empty copy cannot count skipped records, so a finding says that records may be missing.
    private static let seenExtraBytesMax = 3000

    package init(link: String, sourceID: TopicID, followsConfigs: Bool, at time: Timestamp) {
        self.link = link
        self.sourceID = sourceID
        self.followsConfigs = followsConfigs
        self.changedAt = time
        self.safeSince = time
    }

    /// The record that stores this state for a topic.
    package func record(topic: String) -> ConfigRecord {
        ConfigResource.topic(topic).record(key: Self.key, value: self.hexadecimal)
    }

    /// Whether its records, partitions, configs and group offsets follow the source, unless the link is paused.
    package var isFollowing: Bool { self.state == .mirroring || self.state == .promoting }

    /// Whether neither clients nor the link add records to it.
    package var isTurning: Bool { self.state == .stopping || self.state == .stopped }

    /// The value of `safeSince` after a change of `delete.retention.ms`. A higher one brings no tombstone back, so the copy
    /// gets no more time than it had.
    package static func safeSince(_ time: Timestamp, keeping old: Int64?, then new: Int64?) -> Timestamp {
        guard let old, let new else { return time }
        let gain = max(new, 0) - max(old, 0)
        return gain > 0 ? Timestamp(time.rawValue - min(gain, max(time.rawValue, 0))) : time
    }

    /// Whether a topic of the source with this id may be the one that was copied.
    package func mayBeCopy(of id: TopicID) -> Bool { id == .zero || self.sourceID == .zero || id == self.sourceID }

    /// The offset from which the copy of a partition should have all records; nil if unknown.
    package func expectedStart(at index: Int) -> Offset? {
        let known: [Offset] = index < self.starts.count ? self.starts : self.seenStarts
        return known.indices.contains(index) && known[index] >= 0 ? known[index] : nil
    }

    /// Keeps the first start that was seen for each partition, as far as there is room.
    package mutating func addSeenStarts(_ starts: [Offset]) {
        var room: Int = Self.seenExtraBytesMax
        for start in self.seenStarts where start >= 0 { room -= Self.extraBytes(of: start) }
        for (index, start) in starts.prefix(MirrorChange.partitionsMax).enumerated() {
            guard start >= 0, self.expectedStart(at: index) == nil else { continue }
            guard Self.extraBytes(of: start) <= room else { continue }
            room -= Self.extraBytes(of: start)
            while self.seenStarts.count <= index { self.seenStarts.append(Offset.unknown) }
            self.seenStarts[index] = start
        }
    }

    private static func extraBytes(of start: Offset) -> Int {
        ByteWriter.unsignedVarlongSize(UInt64(start.rawValue) << 1) - 1
    }

    /// The topic after `move`; nil if its state does not allow that.
    package func moved(by move: MirrorMove, cause: MirrorCause? = nil, at time: Timestamp) -> MirrorTopic? {
        var next = self
        (next.changedAt, next.cause) = (time, cause)
        next.beganAt = self.beganAt ?? self.changedAt
        switch (move, self.state) {
        case (.fail(let reason), .mirroring), (.fail(let reason), .promoting):
            (next.state, next.reason) = (.failed, reason)
        case (.retry, .failed), (.endPromotion, .promoting):
            (next.state, next.reason) = (.mirroring, nil)
        case (.beginPromotion, .mirroring), (.beginPromotion, .promoting):
            next.state = .promoting
        case (.promote(let ends), .promoting), (.takeOver(let ends, _), .promoting):
            (next.state, next.promotedEnds) = (.promoted, ends)
        case (.failOver, .mirroring), (.failOver, .failed), (.failOver, .promoting), (.failOver, .stopping),
            (.failOver, .stopped):
            (next.state, next.reason) = (.promoted, nil)
        case (.hold, .mirroring), (.hold, .failed), (.hold, .promoting), (.hold, .stopped):
            next.state = .stopping
            next.reason = nil
        case (.seal, .stopping):
            next.state = .stopped
        case (.cut(let cuts), .stopped):
            guard self.cuts.isEmpty else { return self.cuts.elementsEqual(cuts, by: LogCut.isSamePlace) ? self : nil }
            next.cuts = cuts
        case (.endCut(let cuts), .stopped):
            guard self.cuts == cuts else { return self.cuts.isEmpty ? self : nil }
            next.cuts = []
        case (.recopy, .stopped):
            next.cuts = []
        case (.join(let safeSince), .stopped):
            next.state = .mirroring
            next.safeSince = safeSince
            next.beganAt = nil
        case (.fail, .failed), (.retry, .mirroring), (.endPromotion, .mirroring), (.promote, .promoted),
            (.failOver, .promoted), (.takeOver, .promoted), (.hold, .stopping), (.seal, .stopped), (.join, .mirroring):
            // The response to an earlier attempt was lost.
            return self
        case (.fail, _), (.retry, _), (.endPromotion, _), (.beginPromotion, _), (.promote, _), (.takeOver, _),
            (.hold, _), (.seal, _), (.cut, _), (.endCut, _), (.recopy, _), (.join, _):
            return nil
        }
        if next.state == .promoted {
            next.starts = []
            next.seenStarts = []
        }
        // An in-sync replica may still have the records beyond a cut.
        return next.cuts.isEmpty || next.state == .stopped ? next : nil
    }
}

/// An order to all replicas of a partition: remove the records from `offset` on before taking `leaderEpoch` or a later one.
package struct LogCut: Hashable, Sendable {
    package var partition: PartitionIndex
    package var offset: Offset
    /// The controller sets it. Records of this epoch and later ones stay.
    package var leaderEpoch = LeaderEpoch.unknown

    package init(partition: PartitionIndex, offset: Offset) {
        self.partition = partition
        self.offset = offset
    }

    fileprivate static func isSamePlace(_ one: LogCut, _ other: LogCut) -> Bool {
        one.partition == other.partition && one.offset == other.offset
    }
}

/// Who writes to a topic.
package enum TopicWriters: Sendable {
    case clients
    case mirror
    /// The mirror, and soon clients. They should try again.
    case mirrorUntilPromoted
    /// The topic takes only the markers of its open transactions.
    case coordinators
}

/// The configs of a mirror topic that are the source's. Those of replication, flushing and storage stay ours.
package enum FollowedConfigs {
    package static let names: Set<String> = [
        "cleanup.policy", "compression.type", "compression.gzip.level", "compression.lz4.level",
        "compression.zstd.level", "delete.retention.ms", "max.compaction.lag.ms", "max.message.bytes",
        "message.timestamp.after.max.ms", "message.timestamp.before.max.ms", "message.timestamp.type",
        "min.cleanable.dirty.ratio", "min.compaction.lag.ms", "retention.bytes", "retention.ms", "segment.bytes",
        "segment.jitter.ms", "segment.ms",
    ]
}
