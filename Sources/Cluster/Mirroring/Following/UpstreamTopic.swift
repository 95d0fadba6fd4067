package import Core
import Metadata

/// A mirror topic, as its cluster describes it to the next mirror of a chain.
package struct UpstreamTopic: Equatable, Sendable {
    package let name: String
    package let condition: MirrorStatus.Condition
    /// Nil if it is unknown.
    package let lag: Int64?
    /// Whether it may lack more than its lag, such as new partitions, or records that its own source lacks.
    package let isIncomplete: Bool
    /// The offsets that it and the mirrors before it have skipped. One that several have noticed counts for each.
    package let skippedCount: Int64

    package init(
        name: String, condition: MirrorStatus.Condition, lag: Int64?, isIncomplete: Bool, skippedCount: Int64 = 0
    ) {
        (self.name, self.condition, self.lag, self.isIncomplete) = (name, condition, lag, isIncomplete)
        self.skippedCount = skippedCount
    }

    /// The topics of a link that are not promoted, or have skipped offsets.
    ///
    /// - Parameter ends: the high watermarks that its source has just told; nil for the last known ones.
    /// - Parameter earlier: the topics of its source that are mirrors themselves.
    /// - Parameter isEarlierStale: whether those have only their last known lags, so that they may be behind.
    package static func all(
        in status: MirrorStatus, ends: [String: [Offset?]]? = nil, earlier: [UpstreamTopic] = [],
        isEarlierStale: Bool = false
    ) -> [UpstreamTopic] {
        var omitted = Set((status.round?.omissions ?? []).filter { $0.kind == .topic }.map(\.name))
        for topic in earlier where topic.mayBeBehind(isStale: isEarlierStale) { omitted.insert(topic.name) }
        let isUnchecked = status.round == nil || status.round?.problem != nil
        return status.topics.compactMap { topic -> UpstreamTopic? in
            // It still has the original records, so it cannot be behind.
            guard topic.mirror.state != .stopping || status.link.state != .turning else { return nil }
            let gaps = topic.mirror.gaps
            let stored: Int64 = gaps.skips.reduce(0) { $0.addingClamped($1.count) }
            let skipped = max(stored, topic.lag.skippedRecords).addingClamped(gaps.upstreamSkippedCount)
            guard topic.mirror.state != .promoted || skipped > 0 else { return nil }
            var lag = topic.lag.records
            if let ends { lag = Self.lag(of: topic.partitions, behind: ends[topic.name] ?? []) }
            return UpstreamTopic(
                name: topic.name, condition: topic.condition, lag: lag,
                isIncomplete: isUnchecked || omitted.contains(topic.name), skippedCount: skipped)
        }
    }

    /// Nil unless both sides have told all partitions.
    package static func lag(of partitions: [PartitionProgress?], behind ends: [Offset?]) -> Int64? {
        guard ends.count == partitions.count else { return nil }
        var partitions = partitions
        for (index, end) in ends.enumerated() {
            guard let end, end >= 0 else { return nil }
            partitions[index]?.sourceEnd = end
        }
        return MirrorLag(partitions).records
    }

    /// Whether it may lack records of its source. A stale lag of 0 proves nothing.
    package func mayBeBehind(isStale: Bool) -> Bool {
        isStale ? self.condition != .promoted : self.omission(isLast: true) != nil
    }

    /// What a copy of it lacks; nil if nothing.
    ///
    /// - Parameter isLast: whether the copy is about to be promoted. Until then, a lag is normal.
    package func omission(isLast: Bool) -> Omission? {
        func behind(_ how: String, isFault: Bool) -> Omission {
            Omission(
                .topic, self.name, "its source is itself a mirror, and behind: \(how); see 'apus mirror status' there",
                isFault: isFault)
        }
        switch (self.condition, self.lag) {
        case (.promoted, _): return nil
        case (.paused, _): return behind("it is paused", isFault: true)
        case (.failed, _): return behind("it has failed", isFault: true)
        case (_, nil): return behind("its lag is unknown", isFault: true)
        case (_, 0): return self.isIncomplete ? behind("it may be incomplete", isFault: isLast) : nil
        case (_, let lag?): return behind("its lag is \(lag)", isFault: isLast)
        }
    }
}
