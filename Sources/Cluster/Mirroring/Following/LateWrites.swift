package import Core
package import Metadata

/// Decides whether the source of a promoted topic has records that were not copied.
package struct LateWrites: Sendable {
    /// The first ends that the source has told, for partitions whose end at the failover is unknown.
    private var firstEnds: [TopicID: [Int: Offset]] = [:]

    package init() {}

    /// - Parameter ends: the source's high watermarks by index; nil for a partition without an answer.
    package mutating func isLate(_ topic: TopicImage, _ mirror: MirrorTopic, ends: [Offset?]) -> Bool {
        if let sum = mirror.promotedEnds { return PromotionCheck.sum(ends) > sum }
        var isLate = false
        for (index, end) in ends.enumerated() {
            guard let end, end >= 0 else { continue }
            var known: Offset = index < topic.partitions.count ? .unknown : 0
            if index < mirror.sharedEnds.count { known = mirror.sharedEnds[index] }
            if known < 0 {
                known = self.firstEnds[topic.id]?[index] ?? end
                self.firstEnds[topic.id, default: [:]][index] = known
            }
            if end > known { isLate = true }
        }
        return isLate
    }

    /// Forgets all other topics.
    package mutating func keep(_ topics: Set<TopicID>) {
        self.firstEnds = self.firstEnds.filter { topics.contains($0.key) }
    }
}
