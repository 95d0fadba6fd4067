import Core
import Metadata

/// Finds share groups whose dead letters cannot be written.
package enum DeadLetterCheck {
    package static let name = "dead-letters"

    package static func results(of view: GroupsView, pace: Pace) -> CheckResults {
        view.resultsOfQueues(check: self.name) { self.observation(of: $0, after: pace.minutes(1)) }
    }

    private static func observation(of group: GroupsView.Group, after time: Interval) -> Observation? {
        let all = group.positions.compactMap { $0.delivery?.jobs }.filter {
            $0.letterWait != nil || $0.letterProblem != nil
        }
        // Letters without a time wait for a worker.
        let due = all.filter { ($0.letterWait ?? Int64.max) >= time.milliseconds }
        guard let longest = due.max(by: { ($0.letterWait ?? -1) < ($1.letterWait ?? -1) }),
            let topic = longest.letterTopic
        else { return nil }
        let count = all.reduce(Int64(0)) { $0.addingClamped($1.awaitingLetterCount) }
        let problem = longest.letterProblem ?? "the leader waits for earlier writes, or for the records to copy"
        var remedy = "Remove the cause, and the letters are written."
        if longest.letterWait != nil {
            remedy +=
                " To finish the records without letters, delete the group's config errors.deadletterqueue.topic.name."
        }
        var seen = Observation(
            check: self.name, subject: "group \(group.id)", severity: .warning,
            value: "it cannot write \(Wording.count(count, "dead letter"))",
            cause: "The letters for \(Wording.topic(topic)) wait: \(problem).",
            remedy: remedy)
        // Members soon find a new leader, unless they hang or read only other topics.
        if longest.letterWait == nil, group.members != 0 { seen.after = time }
        seen.group = group.id
        seen.topics = [topic]
        return seen
    }
}
