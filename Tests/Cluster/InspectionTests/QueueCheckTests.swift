import Core
import Inspection
import Testing

@Suite("The check of share groups")
struct QueueCheckTests {
    private static let key = FindingKey(check: "queue", subject: "group q")

    private static func results(_ deliveries: [GroupsView.Delivery?], isComplete: Bool = true) -> CheckResults {
        var group = GroupsView.Group(id: "q")
        group.isQueue = true
        for (index, delivery) in deliveries.enumerated() {
            let partition = TopicPartition(topic: "jobs", partition: PartitionIndex(Int32(index)))
            group.positions.append(GroupsView.Position(partition: partition, committed: 7, unread: nil))
            group.positions[index].delivery = delivery
        }
        return QueueCheck.results(
            of: GroupsView([group], isComplete: isComplete), pace: Pace(interval: .seconds(60)), at: 1_000_000)
    }

    private static func delivery(inFlight: Int64, stalledFor: Int64?) -> GroupsView.Delivery {
        GroupsView.Delivery(inFlightCount: inFlight, finishedCount: 2000 - inFlight, stalledFor: stalledFor)
    }

    @Test("a group has one finding, which names the record that has stalled its partition longest")
    func stalled() throws {
        let results = Self.results([120_000, 180_000, nil].map { Self.delivery(inFlight: 1, stalledFor: $0) })
        try #require(results.observations.map(\.key) == [Self.key])
        let seen = results.observations[0]
        #expect(seen.value == "an unfinished record has stalled 'jobs'[1] for 3 min, and others stall 1 more partition")
        #expect(seen.cause.hasPrefix("No member finishes the record at offset 7."))
        #expect(seen.since == 820_000 && seen.group == "q")
        #expect(!seen.hidingTopics { _ in false }.value.contains("jobs"))
    }

    @Test("a busy queue is not a finding: its start offset moves, or its members hold most of the records")
    func busy() {
        let deliveries = [
            Self.delivery(inFlight: 1, stalledFor: 119_000), Self.delivery(inFlight: 1, stalledFor: nil),
            Self.delivery(inFlight: 2000, stalledFor: .max), Self.delivery(inFlight: 1000, stalledFor: 600_000),
        ]
        #expect(Self.results(deliveries) == CheckResults())
    }

    @Test("without a leader or a coordinator, a finding keeps its state")
    func unknown() {
        #expect(Self.results([nil]).unknownKeys == [Self.key])
        #expect(Self.results([], isComplete: false).unknownChecks == ["queue"])
    }

    /// Each wait is that of one partition; nil if its letters wait for a worker.
    private static func letters(waits: [Int64?], hasMember: Bool = true) -> [Observation] {
        var group = GroupsView.Group(id: "q")
        group.isQueue = true
        group.members = hasMember ? 1 : 0
        for (index, wait) in waits.enumerated() {
            let partition = TopicPartition(topic: "jobs", partition: PartitionIndex(Int32(index)))
            var position = GroupsView.Position(partition: partition, committed: 7, unread: nil)
            let problem: String? = wait == nil ? "no worker" : "it is full"
            position.delivery = Self.delivery(inFlight: 0, stalledFor: nil)
            position.delivery?.letters = (3, wait, "dlq.jobs", problem)
            group.positions.append(position)
        }
        let view = GroupsView([group], isComplete: true)
        return DeadLetterCheck.results(of: view, pace: Pace(interval: .seconds(60))).observations
    }

    @Test("a dead letter that has waited for a minute is a finding with its cause")
    func deadLetters() {
        #expect(Self.letters(waits: [59_000]).isEmpty)
        let seen = Self.letters(waits: [nil, 60_000])
        #expect(seen.map(\.cause) == ["The letters for 'dlq.jobs' wait: it is full."])
        #expect(seen.map(\.after) == [Interval.zero])
    }

    @Test("members have a minute to fetch a partition whose letters wait for a worker, whatever they do in others")
    func lettersWithoutWorker() {
        #expect(Self.letters(waits: [nil], hasMember: false).map(\.after) == [Interval.zero])
        let seen = Self.letters(waits: [nil, 100])
        #expect(seen.map(\.cause) == ["The letters for 'dlq.jobs' wait: no worker."])
        #expect(seen.map(\.after) == [Interval.seconds(60)])
    }

    @Test("members that come and go are not a finding")
    func rebalances() {
        var group = GroupsView.Group(id: "q")
        group.isQueue = true
        group.rebalances = 100
        #expect(ClusterChecks.results(of: GroupsView([group], isComplete: true)) == CheckResults())
    }
}
