import Core

/// Finds share groups whose dead letters cannot be written.
package enum DeadLetterCheck {
    package static let name = "dead-letters"

    package static func results(of view: GroupsView, pace: Pace) -> CheckResults {
        view.resultsOfQueues(check: self.name) { self.observation(of: $0, after: pace.minutes(1)) }
    }

    private static func observation(of group: GroupsView.Group, after time: Interval) -> Observation? {
        let all = group.positions.compactMap { $0.delivery?.letters }
        // Letters without a time wait for a worker.
        let due = all.filter { ($0.wait ?? Int64.max) >= time.milliseconds }
        guard let longest = due.max(by: { ($0.wait ?? -1) < ($1.wait ?? -1) }) else { return nil }
        let count = all.reduce(Int64(0)) { $0.addingClamped($1.count) }
        let problem = longest.problem ?? "the leader waits for earlier writes, or for the records to copy"
        var remedy = "Remove the cause, and the letters are written."
        if longest.wait != nil {
            remedy +=
                " To finish the records without letters, delete the group's config errors.deadletterqueue.topic.name."
        }
        var seen = Observation(
            check: self.name, subject: "group \(group.id)", severity: .warning,
            value: "it cannot write \(Wording.count(count, "dead letter"))",
            cause: "The letters for \(Wording.topic(longest.topic)) wait: \(problem).",
            remedy: remedy)
        // Members soon find a new leader, unless they hang or read only other topics.
        if longest.wait == nil, group.members != 0 { seen.after = time }
        seen.group = group.id
        seen.topics = [longest.topic]
        return seen
    }
}
