import MirrorMetadata

/// A mirror topic, as its cluster describes it to the next mirror of a chain.
package struct UpstreamTopic: Equatable, Sendable {
    package let name: String
    package let condition: MirrorStatus.Condition
    /// Nil if it is unknown.
    package let lag: Int64?
    /// Whether it may lack more than its lag, such as new partitions, or records that its own source lacks.
    package let isIncomplete: Bool

    package init(name: String, condition: MirrorStatus.Condition, lag: Int64?, isIncomplete: Bool) {
        (self.name, self.condition, self.lag, self.isIncomplete) = (name, condition, lag, isIncomplete)
    }

    /// The topics of a link that are not promoted.
    package static func all(in status: MirrorStatus) -> [UpstreamTopic] {
        let omitted = Set((status.round?.omissions ?? []).filter { $0.kind == .topic }.map(\.name))
        let isUnchecked = status.round == nil || status.round?.problem != nil
        return status.topics.filter { $0.mirror.state != .promoted }.map {
            UpstreamTopic(
                name: $0.name, condition: $0.condition, lag: $0.lag.records,
                isIncomplete: isUnchecked || omitted.contains($0.name))
        }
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
