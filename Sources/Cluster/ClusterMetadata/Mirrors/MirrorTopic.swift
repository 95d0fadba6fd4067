package import ApusCore
import KafkaPrimitives
package import KafkaStoredMessages

/// What a link knows about a topic that it has created.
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
/// | any but promoted | promoted | a failover |
package struct MirrorTopic: Hashable, Sendable {
    package var link: String
    /// Zero if the source has no topic ids, as before Kafka 2.8.
    package var sourceID: TopicID
    package var state = State.mirroring
    package var changedAt: Timestamp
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

    /// The raw values are stored.
    package enum State: String, CaseIterable, Sendable {
        case mirroring, failed, promoting, promoted
    }

    package static let key = "apus.mirror"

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

    /// The value of `safeSince` after a change of `delete.retention.ms`. A higher one brings no tombstone back, so the copy
    /// gets no more time than it had.
    package static func safeSince(_ time: Timestamp, keeping old: Int64?, then new: Int64?) -> Timestamp {
        guard let old, let new else { return time }
        let gain = max(new, 0) - max(old, 0)
        return gain > 0 ? Timestamp(time.rawValue - min(gain, max(time.rawValue, 0))) : time
    }

    /// Whether a topic of the source with this id may be the one that was copied.
    package func mayBeCopy(of id: TopicID) -> Bool { id == .zero || self.sourceID == .zero || id == self.sourceID }

    /// The topic after `move`; nil if its state does not allow that.
    package func moved(by move: MirrorMove, cause: MirrorCause? = nil, at time: Timestamp) -> MirrorTopic? {
        var next = self
        (next.changedAt, next.cause) = (time, cause)
        switch (move, self.state) {
        case (.fail(let reason), .mirroring), (.fail(let reason), .promoting):
            (next.state, next.reason) = (.failed, reason)
        case (.retry, .failed), (.endPromotion, .promoting):
            (next.state, next.reason) = (.mirroring, nil)
        case (.beginPromotion, .mirroring), (.beginPromotion, .promoting):
            next.state = .promoting
        case (.promote(let ends), .promoting):
            (next.state, next.promotedEnds) = (.promoted, ends)
        case (.failOver, .mirroring), (.failOver, .failed), (.failOver, .promoting):
            (next.state, next.reason) = (.promoted, nil)
        case (.fail, .failed), (.retry, .mirroring), (.endPromotion, .mirroring), (.promote, .promoted),
            (.failOver, .promoted):
            // The response to an earlier attempt was lost.
            return self
        case (.fail, .promoted), (.retry, _), (.endPromotion, _), (.beginPromotion, _), (.promote, _):
            return nil
        }
        return next
    }
}

/// Who writes to a topic.
package enum TopicWriters: Sendable {
    case clients
    case mirror
    /// The mirror, and soon clients. They should try again.
    case mirrorUntilPromoted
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
