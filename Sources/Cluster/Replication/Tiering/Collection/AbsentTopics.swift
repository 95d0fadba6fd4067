package import Core
package import Wire

/// Decides when a topic that the store has and the metadata lacks is garbage.
///
/// It is garbage at once if a broker has read its deletion in the metadata log. Otherwise the controllers may have lost
/// metadata, so it is a stray and is kept for a delay. Marks in the store carry both findings over restarts and to other brokers.
package struct AbsentTopics: Sendable {
    /// What to do after a listing of the store. No part waits for another, because a full store takes no marks.
    package struct Plan: Equatable, Sendable {
        package var garbage: [TopicID] = []
        /// The strays that this process meets for the first time.
        package var newStrays: [TopicID] = []
        package var newMarks: [TopicMark] = []
        /// The marks of topics that have left the store, or that the metadata has again, as after a restore.
        package var obsoleteMarks: [TopicMark] = []
    }

    private struct Stray {
        let since: Timestamp
        /// By the monotonic clock, so that a jump of the wall clock does not shorten the delay. Nil for never.
        let due: Instant?
    }

    /// Nil keeps strays forever.
    package private(set) var strayDelay: Interval?
    private var deleted: Set<TopicID> = []
    private var strays: [TopicID: Stray] = [:]

    /// Bounds the memory. Topics that are forgotten before they are marked become strays.
    private static let deletedCountMax = 100_000

    package init(strayDelay: Interval?) { self.strayDelay = strayDelay }

    /// After the recovery of a quorum, a stray may be a topic whose creation was lost. Call it before the first plan.
    package mutating func keepStrays() { self.strayDelay = nil }

    /// The committed metadata log has the deletion of these topics.
    package mutating func topicsDeleted(_ ids: [TopicID]) {
        if self.deleted.count >= Self.deletedCountMax { self.deleted = [] }
        self.deleted.formUnion(ids)
    }

    /// - Parameters:
    ///   - absent: the topics of the store that the metadata lacks after a look.
    ///   - marks: all marks, listed before the topics.
    package mutating func plan(absent: [TopicID], marks: [TopicMark], now: Instant, time: Timestamp) -> Plan {
        let (absentSet, marksByTopic) = (Set(absent), Dictionary(grouping: marks, by: \.topic))
        var plan = Plan(obsoleteMarks: marks.filter { !absentSet.contains($0.topic) })
        self.strays = self.strays.filter { absentSet.contains($0.key) }
        for topic in absent {
            let findings = marksByTopic[topic, default: []].map(\.finding)
            if findings.contains(.deleted) || self.deleted.contains(topic) {
                plan.garbage.append(topic)
                if !findings.contains(.deleted) { plan.newMarks.append(TopicMark(topic, .deleted)) }
                continue
            }
            if self.strays[topic] == nil { plan.newStrays.append(topic) }
            let stray = self.strays[topic] ?? self.stray(with: findings, now: now, time: max(time, 0))
            self.strays[topic] = stray
            if findings.isEmpty { plan.newMarks.append(TopicMark(topic, .stray(since: stray.since))) }
            if let due = stray.due, due <= now { plan.garbage.append(topic) }
        }
        return plan
    }

    /// The latest mark counts. One from the future counts as new.
    private func stray(with findings: [TopicMark.Finding], now: Instant, time: Timestamp) -> Stray {
        var marked: [Timestamp] = []
        for case .stray(let since) in findings { marked.append(since) }
        let since = min(marked.max() ?? time, time)
        let due = self.strayDelay.map {
            now + .milliseconds(max($0.milliseconds - (time.rawValue - since.rawValue), 0))
        }
        return Stray(since: since, due: due)
    }
}
