import Core
import Inspection
import Metadata
import Testing

@Suite("The check of share groups")
struct QueueCheckTests {
    private static let key = FindingKey(check: "queue", subject: "group q")

    private static func results(_ deliveries: [QueueDelivery?], isComplete: Bool = true) -> CheckResults {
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

    private static func delivery(inFlight: Int64, stalledFor: Int64?) -> QueueDelivery {
        var delivery = QueueDelivery(partition: TopicIDPartition(topicID: .zero, partition: 0))
        delivery.inFlightCount = inFlight
        delivery.finishedCount = 2000 - inFlight
        delivery.stalledFor = stalledFor
        delivery.jobs = QueueJobs(partition: delivery.partition)
        return delivery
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
            position.delivery?.jobs?.awaitingLetterCount = 3
            position.delivery?.jobs?.letterWait = wait
            position.delivery?.jobs?.letterTopic = "dlq.jobs"
            position.delivery?.jobs?.letterProblem = problem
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

    /// The share groups have written so many letters to `dlq`. Only `q` may have a redrive.
    private static func givenUp(
        written: [String: Int64], logs: [Range<Offset>]?, settled: Range<Offset>? = nil, isComplete: Bool = true
    ) -> CheckResults {
        var groups: [GroupsView.Group] = []
        for (id, count) in written {
            let partition = TopicPartition(topic: "jobs", partition: 0)
            var position = GroupsView.Position(partition: partition, committed: 7, unread: nil)
            position.delivery = Self.delivery(inFlight: 0, stalledFor: nil)
            position.delivery?.jobs?.deadCount = count
            var group = GroupsView.Group(id: id, positions: [position])
            group.isQueue = true
            groups.append(group)
        }
        let reports: [PartitionReport]? = logs?.enumerated().map { index, log in
            PartitionReport(
                id: TopicIDPartition(topicID: .zero, partition: PartitionIndex(Int32(index))), start: log.lowerBound,
                end: log.upperBound, bytes: 0, traffic: Traffic(bytesIn: 0, recordsIn: 0, bytesOut: 0))
        }
        if let settled, let first = reports?.first {
            let partition = TopicPartition(topic: "dlq", partition: 0)
            let position = GroupsView.Position(partition: partition, committed: settled.upperBound, unread: nil)
            var redrive = GroupsView.Group(id: "q.apus-redrive", positions: [position])
            redrive.settledFrom = [LogPlace(partition: first.id, offset: settled.lowerBound)]
            groups.append(redrive)
        }
        var view = GroupsView(groups, isComplete: isComplete)
        view.logs = { _ in reports }
        return GivenUpCheck.results(of: view) { _ in "dlq" }
    }

    @Test("dead letters are a finding until a redrive or retention has removed all, also after a restart")
    func waitingLetters() {
        func values(_ logs: [Range<Offset>], settled: Range<Offset>?) -> [String] {
            Self.givenUp(written: ["q": 0], logs: logs, settled: settled).observations.map(\.value)
        }
        #expect(values([2..<5, 0..<1], settled: nil) == ["'dlq' has 4 dead letters"])
        #expect(values([2..<5, 0..<1], settled: 0..<5) == ["'dlq' has 1 dead letter"])
        #expect(values([2..<5], settled: 4..<5) == ["'dlq' has at least 1 dead letter"])
        #expect(values([4..<5], settled: 4..<5).isEmpty)
        #expect(values([2..<5], settled: 0..<5).isEmpty)
        #expect(values([5..<5], settled: 0..<1).isEmpty)
    }

    @Test(
        "a shared dead-letter topic opens a finding only for groups that have written letters, and a restart ends none")
    func sharedLetters() {
        let results = Self.givenUp(written: ["q": 0, "r": 1], logs: [0..<1])
        #expect(results.observations.map(\.subject) == ["group r"])
        #expect(results.unknownKeys == [FindingKey(check: "given-up", subject: "group q")])
    }

    @Test("dead letters are unknown without their leader, or without the coordinator of their redrive")
    func unknownLetters() {
        let key = FindingKey(check: "given-up", subject: "group q")
        let withoutLeader = Self.givenUp(written: ["q": 1], logs: nil)
        let withoutCoordinator = Self.givenUp(written: ["q": 1], logs: [0..<1], isComplete: false)
        for results in [withoutLeader, withoutCoordinator] {
            #expect(results.observations.isEmpty && results.unknownKeys == [key])
        }
    }

    @Test("members that come and go are not a finding")
    func rebalances() {
        var group = GroupsView.Group(id: "q")
        group.isQueue = true
        group.rebalances = 100
        #expect(ClusterChecks.results(of: GroupsView([group], isComplete: true)) == CheckResults())
    }
}
