package import Core
import Metadata

/// Judges what the inspections of one inspector have gathered. Nothing of it is stored, so the next inspector begins anew.
package struct InspectorTerm: Sendable {
    private let pace: Pace
    private var rules: RuleCheck
    private var silentTopics: SilentTopicCheck
    private var adviser = Adviser()
    private var assessedAt: Instant?
    private var resumedAt: Timestamp?
    /// The whole inspections that are committed.
    package private(set) var inspections = 0

    /// A new inspector lets probers store the rounds that they have kept before it closes a day.
    private static let inspectionsBeforeReport = 3

    package init(pace: Pace) {
        self.pace = pace
        self.rules = RuleCheck(pace: pace)
        self.silentTopics = SilentTopicCheck(pace: pace)
    }

    package var mayCloseDays: Bool { self.inspections >= Self.inspectionsBeforeReport }

    /// An inspection begins. If the last one is so old that brokers may have called for help, an outage has just ended.
    package mutating func begin(after progress: InspectionProgress, at time: Timestamp) {
        // The last stored inspection may be the first one of the outage.
        let gap = HelpCall.patience(interval: self.pace.interval).milliseconds - self.pace.interval.milliseconds
        if let last = progress.inspectedAt, time - last >= gap { self.resumedAt = time }
    }

    /// - Parameter groups: nil for an inspection between two intervals.
    package mutating func results(
        of gathered: ClusterView, groups: GroupsView?, rules: [AlertRule], _ context: some RuleContext
    ) -> CheckResults {
        var view = gathered
        view.resumedAt = self.resumedAt
        var results = ClusterChecks(view, pace: self.pace).results
        guard let groups else {
            results.unknownChecks.formUnion([
                "group", QueueCheck.name, GivenUpCheck.name, DeadLetterCheck.name, AlertRule.check,
            ])
            results.isExtra = true
            return results
        }
        self.adviser.take(groups)
        results.add(ClusterChecks.results(of: groups))
        results.add(QueueCheck.results(of: groups, pace: self.pace, at: view.time))
        results.add(GivenUpCheck.results(of: groups, letterTopic: view.image.topicWithLetters(ofGroup:)))
        results.add(DeadLetterCheck.results(of: groups, pace: self.pace))
        results.add(self.rules.results(rules, of: groups, context, at: view.time))
        results.add(self.silentTopics.results(rules, of: groups, context, at: view.time))
        return results
    }

    /// What the daily report needs of this inspection; nil if the last assessment is recent.
    package mutating func assessment(of view: ClusterView, groups: GroupsView, now: Instant) -> Assessment? {
        guard self.assessedAt.map({ now - $0 >= self.pace.minutes(5) }) ?? true else { return nil }
        let assessment = self.adviser.assessment(of: view) { groups.endOffsets(of: $0.name) }
        // The first answers of brokers that have just started have no disks yet.
        if !assessment.disks.isEmpty { self.assessedAt = now }
        return assessment
    }

    package mutating func committed() { self.inspections += 1 }
}
