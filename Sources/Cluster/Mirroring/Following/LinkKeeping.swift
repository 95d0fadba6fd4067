package import Core
package import Metadata

/// Decides when the keeper of a link makes a round, and what it reports.
package struct LinkKeeping: Sendable {
    /// The omissions of the last whole round. None counts as a fault, because it may be outdated.
    private var lastKnown: [Omission] = []

    /// A promotion renews its topics more often than this. Otherwise its broker is gone.
    package static let promotionMillisecondsMax: Int64 = 60_000

    package init() {}

    /// An ended link still watches for producers that write to the source of a promoted topic.
    package static func needsRound(_ link: MirrorLink, with topics: LinkTopics) -> Bool {
        switch link.state {
        case .active: true
        case .paused, .turning: false
        case .ended: !topics.all.isEmpty
        }
    }

    /// The moves that end the promotions whose broker is gone.
    package static func abandonedPromotions(among topics: LinkTopics, time: Timestamp) -> [MovedTopic] {
        let abandoned = topics[.promoting].filter { time - $0.mirror.changedAt > Self.promotionMillisecondsMax }
        return abandoned.map { MovedTopic($0.topic.id, .endPromotion) }
    }

    /// The report to show. Without the source or during a pause, it has the omissions of the last whole round.
    ///
    /// - Parameter round: nil if no round was made.
    package mutating func report(after round: RoundReport?, of link: MirrorLink) -> RoundReport? {
        var round = round
        // The source of an ended link may be switched off.
        if link.state == .ended { round?.problem = nil }
        if let round, round.problem == nil {
            self.lastKnown = round.omissions.map { Omission($0.kind, $0.name, $0.reason) }
            return round
        }
        var report = round ?? RoundReport()
        guard link.state != .ended, report.omissions.isEmpty, !self.lastKnown.isEmpty else { return round }
        report.omissions = self.lastKnown
        return report
    }
}
