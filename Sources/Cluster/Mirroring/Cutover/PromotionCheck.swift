package import Core
package import Metadata

/// Why a topic is not promoted.
package struct Difference: Equatable, Sendable {
    package var topic: String?
    package var partition: PartitionIndex?
    package var reason: String
    package var cause: MirrorCause?

    package init(_ topic: String?, _ partition: PartitionIndex? = nil, _ reason: String, cause: MirrorCause? = nil) {
        (self.topic, self.partition, self.reason, self.cause) = (topic, partition, reason, cause)
    }

    package init(fault: Omission) {
        let subject = fault.kind == .topic ? "it" : "\(fault.kind.rawValue) '\(fault.name)'"
        self.init(fault.kind == .topic ? fault.name : nil, nil, "\(subject) is not copied: \(fault.reason)")
    }
}

extension MirrorStatus.Topic {
    /// Nil unless it has failed.
    package var failure: Difference? {
        self.mirror.reason.map { Difference(self.name, nil, "it has failed: \($0)", cause: self.mirror.cause) }
    }

    /// A move that makes it writable, with the ends near which a failback looks for the divergence.
    package func promoted(by move: MirrorMove) -> MovedTopic {
        var moved = MovedTopic(self.id, move)
        moved.sharedEnds = self.partitions.map { $0?.highWatermark ?? Offset.unknown }
        return moved
    }
}

/// Decides whether topics can be promoted: both sides are equal, and the source stands still.
package struct PromotionCheck: Sendable {
    /// The source's high watermarks by topic and index, and since when each was seen.
    private var ends: [String: [(offset: Offset, since: Instant)?]] = [:]
    private let isSourceStopped: Bool

    package static let stillness = Interval.seconds(10)

    /// - Parameter isSourceStopped: whether the source takes no writes, so that its ends are final at once.
    package init(isSourceStopped: Bool = false) { self.isSourceStopped = isSourceStopped }

    /// - Parameter source: the high watermarks that its leaders have just told; nil for a partition without an answer.
    package mutating func differences(
        _ topics: [MirrorStatus.Topic], source: [String: [Offset?]], now: Instant
    ) -> [Difference] {
        var differences: [Difference] = []
        for topic in topics {
            let before = self.ends[topic.name] ?? []
            let ends = (source[topic.name] ?? []).enumerated().map { index, offset in
                let earlier = index < before.count ? before[index] : nil
                return offset.map { (offset: $0, since: earlier?.offset == $0 ? earlier?.since ?? now : now) }
            }
            self.ends[topic.name] = ends
            guard ends.count == topic.partitions.count else {
                let reason = "it has \(ends.count) partitions at the source, and \(topic.partitions.count) here"
                differences.append(Difference(topic.name, nil, reason))
                continue
            }
            for (index, (ours, end)) in zip(topic.partitions, ends).enumerated() {
                guard let reason = self.difference(ours, source: end, now: now) else { continue }
                differences.append(Difference(topic.name, PartitionIndex(Int32(index)), reason))
            }
        }
        return differences
    }

    /// The pause before the next comparison, which asks both sides about all partitions.
    package var pause: Interval {
        let partitionCount: Int = self.ends.values.reduce(0) { $0 + $1.count }
        return .milliseconds(min(max(Int64(partitionCount), 500), 2500))
    }

    /// See `MirrorTopic.promotedEnds`.
    package func sumOfEnds(of topic: String) -> Int64 { Self.sum((self.ends[topic] ?? []).map { $0?.offset }) }

    package static func sum(_ ends: [Offset?]) -> Int64 { ends.reduce(0) { $0.addingClamped($1?.rawValue ?? 0) } }

    private func difference(
        _ ours: PartitionProgress?, source: (offset: Offset, since: Instant)?, now: Instant
    ) -> String? {
        guard let source else { return "the source does not tell its end" }
        guard let ours else { return "its leader here does not answer" }
        guard ours.highWatermark == source.offset, ours.logEndOffset == source.offset else {
            let cause = ours.logEndOffset == source.offset ? "; the rest is copied, but not committed here yet" : ""
            return "the source ends at offset \(source.offset), and the copy at \(ours.highWatermark)"
                + (ours.problem.map { "; \($0.text)" } ?? cause)
        }
        guard ours.isKnown else { return ours.problem?.text ?? "its last records are not compared with the source yet" }
        if let offset = ours.openTransaction { return "a transaction from offset \(offset) on is open at the source" }
        guard !self.isSourceStopped else { return nil }
        return now - source.since < Self.stillness ? "the source has not stood still for 10 s yet" : nil
    }
}
