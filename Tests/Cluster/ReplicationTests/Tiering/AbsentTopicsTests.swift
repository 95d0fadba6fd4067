import Core
import Testing
import Wire

@testable import Replication

struct AbsentTopicsTests {
    private typealias Plan = AbsentTopics.Plan

    private let topic = TopicID(KafkaUUID(high: 1, low: 1))

    /// - Parameter time: the wall clock, and `uptime` the monotonic one, in milliseconds.
    private func plan(_ topics: inout AbsentTopics, _ marks: [TopicMark], uptime: Int64 = 0, time: Timestamp) -> Plan {
        topics.plan(
            absent: [self.topic], marks: marks, now: Instant(nanoseconds: 0) + .milliseconds(uptime), time: time)
    }

    @Test("A deleted topic is garbage at once, also for a process that has only its mark")
    func deleted() {
        let mark = TopicMark(self.topic, .deleted)
        var first = AbsentTopics(strayDelay: nil)
        var second = first
        first.topicsDeleted([self.topic])
        #expect(self.plan(&first, [], time: 0) == Plan(garbage: [self.topic], newMarks: [mark]))
        #expect(self.plan(&second, [mark], time: 0) == Plan(garbage: [self.topic]))
    }

    @Test("The delay of a stray goes on in the next process, and a jump of the wall clock does not shorten it")
    func stray() {
        let mark = TopicMark(self.topic, .stray(since: 5000))
        var first = AbsentTopics(strayDelay: .seconds(1))
        var second = first
        let plans = [
            self.plan(&first, [], time: 5000), self.plan(&first, [], uptime: 100, time: 5100),
            self.plan(&first, [mark], uptime: 200, time: 99_000), self.plan(&second, [mark], time: 5600),
            self.plan(&second, [mark], uptime: 399, time: 5999), self.plan(&second, [mark], uptime: 400, time: 6000),
        ]
        let expected = [
            Plan(newStrays: [self.topic], newMarks: [mark]), Plan(newMarks: [mark]), Plan(),
            Plan(newStrays: [self.topic]), Plan(), Plan(garbage: [self.topic]),
        ]
        #expect(plans == expected)
    }

    @Test("The latest mark counts, one from the future counts as new, and without a delay a stray stays")
    func oddMarks() {
        let marks = [TopicMark(self.topic, .stray(since: 0)), TopicMark(self.topic, .stray(since: Timestamp(.max)))]
        var topics = AbsentTopics(strayDelay: .seconds(1))
        var keeping = AbsentTopics(strayDelay: nil)
        let plans = [
            self.plan(&topics, marks, time: 5000), self.plan(&topics, marks, uptime: 1000, time: 6000),
            self.plan(&keeping, [marks[0]], time: Timestamp(.max)),
        ]
        #expect(plans.map(\.garbage) == [[], [self.topic], []])
    }

    @Test("A topic that the metadata has again loses its marks, and its next delay is a whole one")
    func returning() {
        let marks = [TopicMark(self.topic, .stray(since: 0)), TopicMark(self.topic, .deleted)]
        var topics = AbsentTopics(strayDelay: .seconds(1))
        _ = self.plan(&topics, [], time: 0)
        let back = topics.plan(absent: [], marks: marks, now: Instant(nanoseconds: 0), time: 0)
        #expect(back == Plan(obsoleteMarks: marks))
        let again = self.plan(&topics, [], uptime: 9000, time: 9000)
        #expect(again == Plan(newStrays: [self.topic], newMarks: [TopicMark(self.topic, .stray(since: 9000))]))
    }

    @Test("Only the keys of marks are read as marks")
    func keys() {
        let marks = [TopicMark(self.topic, .deleted), TopicMark(self.topic, .stray(since: 7))]
        #expect(marks.map(\.key) == ["deleted", "00000000000000000007"].map { "absent/AAAAAAAAAAEAAAAAAAAAAQ.\($0)" })
        #expect(marks.compactMap { TopicMark(key: $0.key) } == marks)
        let others = [
            "", "absent/\(self.topic).7", "absent/\(self.topic)", "topics/\(self.topic).deleted", "absent/a.b",
        ]
        #expect(others.compactMap { TopicMark(key: $0) } == [])
    }
}
