import ApusCore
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

    @Test("a dead letter that has waited for a minute is a finding with its cause")
    func deadLetters() {
        func causes(after wait: Int64?, hasMember: Bool = false) -> [String] {
            var position = GroupsView.Position(
                partition: TopicPartition(topic: "jobs", partition: 0), committed: 7, unread: nil)
            position.delivery = Self.delivery(inFlight: 0, stalledFor: nil)
            position.delivery?.letters = (3, wait, "dlq.jobs", "it is full")
            var group = GroupsView.Group(id: "q", positions: [position])
            group.isQueue = true
            group.members = hasMember ? 1 : 0
            let view = GroupsView([group], isComplete: true)
            return DeadLetterCheck.results(of: view, pace: Pace(interval: .seconds(60))).observations.map(\.cause)
        }
        #expect(causes(after: nil).count == 1)
        #expect(causes(after: nil, hasMember: true).isEmpty)
        #expect(causes(after: 59_000).isEmpty)
        #expect(causes(after: 60_000) == ["The letters for 'dlq.jobs' wait: it is full."])
    }

    @Test("members that come and go are not a finding")
    func rebalances() {
        var group = GroupsView.Group(id: "q")
        group.isQueue = true
        group.rebalances = 100
        #expect(ClusterChecks.results(of: GroupsView([group], isComplete: true)) == CheckResults())
    }
}
