import Core
import Metadata
import Tables
import Testing

@Suite struct TranslationScheduleTests {
    private func at(_ milliseconds: Int64) -> Instant { Instant(nanoseconds: milliseconds * 1_000_000) }

    /// Runs jobs of 100 ms for a table with a lag of 300 ms, each as early as possible.
    private func starts(_ outcomes: [TranslationSchedule.Outcome]) -> [String] {
        var schedule = TranslationSchedule(runningMax: 1)
        schedule.lead(.zero, lag: .milliseconds(300), now: self.at(0))
        var starts: [String] = []
        for outcome in outcomes {
            guard let now = schedule.deadline, let next = schedule.begin(now: now) else { break }
            starts.append("\(next.job) \(now.nanoseconds / 1_000_000)")
            schedule.ended(.zero, outcome, cause: nil, now: now + Interval.milliseconds(100))
        }
        return starts
    }

    @Test("rounds follow the lag, unless there is a backlog") func pace() {
        #expect(
            self.starts([.done, .done, .more, .done, .done]) == [
                "round 0", "merge 100", "round 300", "merge 400", "round 500",
            ])
    }

    @Test("merges give way to a round that is due") func merges() {
        #expect(self.starts([.done, .more, .more, .done]) == ["round 0", "merge 100", "merge 200", "round 300"])
    }

    @Test("the pause grows with each failed round") func pauses() {
        #expect(self.starts([.failed, .done, .failed, .done, .failed, .done, .done]).last == "round 1000")
    }

    @Test("a rebuild ends the pause and the cause of the former table, once") func rebuild() {
        var schedule = TranslationSchedule(runningMax: 1)
        schedule.lead(.zero, lag: .seconds(60), now: self.at(0))
        for isFirst in [true, false] {
            #expect(schedule.begin(now: self.at(0))?.job == .round)
            schedule.ended(.zero, .failed, cause: "a gap", now: self.at(0))
            #expect(schedule.begin(now: self.at(0))?.job == .merge)
            schedule.ended(.zero, .done, cause: nil, now: self.at(0))
            schedule.noteRebuild(of: .zero, key: "first", now: self.at(0))
            let cause: String? = schedule.progress(of: .zero, lagRecords: 1, now: self.at(0))?.cause
            #expect(cause == (isFirst ? nil : "a gap"))
            #expect(schedule.deadline == self.at(isFirst ? 0 : 100))
        }
    }

    @Test("tables take turns within the limit of jobs, and show why they wait") func turns() {
        var random = SeededRandom(seed: 1)
        let other = TopicID(KafkaUUID.random(using: &random))
        var schedule = TranslationSchedule(runningMax: 1)
        schedule.lead(.zero, lag: .seconds(1), now: self.at(0))
        schedule.lead(other, lag: .seconds(1), now: self.at(1))
        var begun: [TopicID?] = []
        for _ in 0..<2 { begun.append(schedule.begin(now: self.at(2))?.topic) }
        schedule.ended(.zero, .more, cause: "damage", now: self.at(3))
        begun.append(schedule.begin(now: self.at(3))?.topic)
        #expect(begun == [TopicID.zero, nil, other])
        let progress = schedule.progress(of: .zero, lagRecords: 4, now: self.at(9))
        #expect(progress == TableReport(topic: .zero, lagRecords: 4, lag: .milliseconds(9), cause: "damage"))
    }
}
