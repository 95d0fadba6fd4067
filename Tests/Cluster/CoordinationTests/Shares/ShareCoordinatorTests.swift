import Core
import Messages
import Metadata
import Testing
import Wire

@testable import Coordination

/// A coordinator whose log commits at once, with a topic of two partitions.
private final class Harness {
    var coordinator: ShareCoordinator
    var log: [EncodedRecord] = []
    var logStart = 0
    var now = Instant(nanoseconds: 0)
    var time: Timestamp = 7
    var image = MetadataImage()

    static let topicID = TopicID(KafkaUUID(high: 1, low: 2))

    init(updatesPerSnapshot: Int = 500) throws {
        var policy = ShareCoordinator.Policy()
        policy.updatesPerSnapshot = updatesPerSnapshot
        self.coordinator = ShareCoordinator(policy: policy)
        var topic = TopicRecord()
        (topic.name, topic.topicId) = ("t", Self.topicID)
        try self.image.apply(.topic(topic), at: 0, epoch: 1)
        for index: PartitionIndex in [0, 1] {
            var partition = PartitionRecord()
            (partition.topicId, partition.partitionId, partition.replicas, partition.isr) = (
                Self.topicID, index, [1], [1]
            )
            partition.leaderEpoch = 4
            try self.image.apply(.partition(partition), at: 1, epoch: 1)
        }
        try self.reload()
    }

    private var context: MachineContext {
        MachineContext(now: self.now, time: self.time, appendOffset: Offset(Int64(self.log.count)))
    }

    static func key(_ index: PartitionIndex = 0) -> SharePartitionKey {
        SharePartitionKey(group: ExactText("g"), partition: TopicIDPartition(topicID: Self.topicID, partition: index))
    }

    /// A new coordinator reads what is left of the log.
    func reload() throws {
        self.coordinator = ShareCoordinator(policy: self.coordinator.policy)
        for index in self.logStart..<self.log.count {
            let record = try #require(try ShareRecord.decode(self.log[index], producer: nil))
            self.coordinator.apply(record, at: Offset(Int64(index)), epoch: 1)
        }
        self.coordinator.metadataChanged(self.image, hasDeletedTopics: false)
        _ = self.coordinator.activated(self.context)
    }

    private func commit(_ decision: ShareCoordinator.Decision) throws -> [ShareStateEffect] {
        for record in decision.records {
            self.coordinator.apply(record, at: self.context.appendOffset, epoch: 1)
            self.log.append(try record.encoded())
        }
        for case .prune(let offset) in decision.response { self.logStart = Int(offset.rawValue) }
        return decision.response
    }

    @discardableResult
    func send(_ operation: ShareOperation, _ argument: ShareState = ShareState(), to index: PartitionIndex = 0) throws
        -> ShareAnswer
    {
        let decision = self.coordinator.handle(
            operation, Self.key(index), argument, call: CallID(rawValue: 1), self.context)
        let answer = try #require(try self.commit(decision).first?.answer?.answer)
        try self.run(for: .zero)
        return answer
    }

    func run(for interval: Interval) throws {
        let end = self.now + interval
        while self.coordinator.nextDeadline <= end {
            self.now = max(self.now, self.coordinator.nextDeadline)
            _ = try self.commit(self.coordinator.tick(self.context))
        }
        self.now = end
    }
}

@Suite struct ShareCoordinatorTests {
    @Test("Where ranges overlap, the higher count wins, and then the higher state")
    func overlaps() {
        var ranges = [range(0...9, .available, 2), range(20...29, .acknowledged, 1)]
        ranges.merge(
            [
                range(25...34, .available, 2), range(8...21, .archived, 1), range(4...5, .acknowledged, 2),
                DeliveryRange(firstOffset: 9, lastOffset: 3, state: .archived, deliveryCount: 9),
            ],
            from: 2)
        #expect(
            ranges == [
                range(2...3, .available, 2), range(4...5, .acknowledged, 2), range(6...9, .available, 2),
                range(10...21, .archived, 1),
                range(22...24, .acknowledged, 1), range(25...34, .available, 2),
            ])
    }

    @Test("The waiting letters of one group are found by an index, which follows snapshots, updates and tombstones")
    func lettersOfGroup() {
        var coordinator = ShareCoordinator(policy: ShareCoordinator.Policy())
        let first = Harness.key(0)
        let second = Harness.key(1)
        let other = SharePartitionKey(group: ExactText("other"), partition: first.partition)
        let state = ShareState(startOffset: 0, ranges: [range(0...2, .archiving, 1), range(3...9, .available, 1)])
        let snapshot = ShareSnapshot(epoch: 0, state: state, createdAt: 0, writtenAt: 0)
        coordinator.apply(.snapshot(first, snapshot), at: 0, epoch: 1)
        coordinator.apply(.snapshot(other, snapshot), at: 1, epoch: 1)
        coordinator.apply(.update(second, snapshotEpoch: 0, state), at: 2, epoch: 1)
        #expect(coordinator.failedJobs(of: first.group).mapValues(\.count) == [first: 3, second: 3])
        coordinator.apply(.snapshot(first, nil), at: 3, epoch: 1)
        #expect(coordinator.failedJobs(of: first.group).mapValues(\.count) == [second: 3])
        coordinator.apply(.snapshot(second, nil), at: 4, epoch: 1)
        #expect(Array(coordinator.partitions.keys) == [other.group])
    }

    @Test("Merging equals a comparison of each offset")
    func randomMerges() {
        var random = SeededRandom(seed: 1)
        for _ in 0..<300 {
            var (ranges, best) = ([DeliveryRange](), [Int64: DeliveryRange]())
            for _ in 0..<3 {
                let added = (0..<Int.random(in: 0...6, using: &random)).map { _ in
                    let first = Int64.random(in: 0...30, using: &random)
                    return range(
                        first...first + .random(in: 0...8, using: &random),
                        .init(rawValue: 2 * .random(in: 0...2, using: &random)),
                        .random(in: 1...2, using: &random))
                }
                ranges.merge(added, from: 3)
                for new in added {
                    for offset in new.firstOffset.rawValue...new.lastOffset.rawValue where offset >= 3 {
                        let old = best[offset].map { ($0.deliveryCount, $0.state.rawValue) } ?? (0, 0)
                        if old < (new.deliveryCount, new.state.rawValue) {
                            best[offset] = range(offset...offset, new.state, new.deliveryCount)
                        }
                    }
                }
            }
            let single = ranges.flatMap { one in
                (one.firstOffset.rawValue...one.lastOffset.rawValue).map {
                    range($0...$0, one.state, one.deliveryCount)
                }
            }
            #expect(single == best.sorted { $0.key < $1.key }.map(\.value))
        }
    }

    @Test("Epochs fence earlier leaders and earlier initializations, also after a failover", arguments: [0, 1, 500])
    func fencing(updatesPerSnapshot: Int) throws {
        let test = try Harness(updatesPerSnapshot: updatesPerSnapshot)
        #expect(
            try [ShareOperation.read, .write].map { try test.send($0).error } == [.invalidRequest, .invalidRequest])
        #expect(try test.send(.initialize, to: 2).error == .unknownTopicOrPartition)
        try test.send(.initialize, ShareState(stateEpoch: 3))
        try test.send(.read, ShareState(leaderEpoch: 4))
        let written = [range(6...7, .acknowledged, 1), range(9...9, .available, 1)]
        try test.send(
            .write, ShareState(stateEpoch: 3, leaderEpoch: 4, startOffset: 5, finishedCount: 2, ranges: [written[0]]))
        try test.send(.write, ShareState(stateEpoch: 3, leaderEpoch: 4, finishedCount: 2, ranges: [written[1]]))
        try test.reload()
        #expect(try test.send(.read, ShareState(leaderEpoch: 3)).error == .fencedLeaderEpoch)
        #expect(try test.send(.write, ShareState(leaderEpoch: 3)).error == .fencedLeaderEpoch)
        #expect(try test.send(.write, ShareState(stateEpoch: 2)).error == .fencedStateEpoch)
        #expect(try test.send(.write, ShareState(stateEpoch: 7)).error == .fencedStateEpoch)
        #expect(try test.send(.initialize, ShareState(stateEpoch: 2)).error == .fencedStateEpoch)
        #expect(
            try test.send(.read)
                == ShareAnswer(
                    ShareState(stateEpoch: 3, leaderEpoch: 4, startOffset: 5, finishedCount: 2, ranges: written)))
        try test.send(.initialize, ShareState(stateEpoch: 4, startOffset: 1))
        #expect(
            try test.send(.read)
                == ShareAnswer(ShareState(stateEpoch: 4, leaderEpoch: 4, startOffset: 1, finishedCount: 0)))
        #expect(try [test.send(.delete), test.send(.delete)] == [ShareAnswer(), ShareAnswer()])
        try test.reload()
        #expect(try test.send(.summarize).state.startOffset == .unknown)
    }

    @Test("A request that arrives a second time, and late, does not move the start offset back")
    func lateRequests() throws {
        let test = try Harness()
        try test.send(.initialize, ShareState(stateEpoch: 3))
        for start: Offset in [5, 9, 5] {
            try test.send(.write, ShareState(stateEpoch: 3, startOffset: start, finishedCount: 0))
        }
        try test.send(.initialize, ShareState(stateEpoch: 3))
        #expect(try test.send(.summarize).state.startOffset == 9)
    }

    @Test(
        "A request without a response is repeated only if it can arrive late without harm",
        arguments: [-1, 0, 7] as [Int64])
    func missingResponse(start: Int64) throws {
        let test = try Harness()
        let first = ShareState(stateEpoch: 3, startOffset: Offset(start))
        var second = first
        if !ShareAnswer.missing(.initialize, first).isRetriable { second.stateEpoch += 1 }
        try test.send(.initialize, second)
        let progress = ShareState(stateEpoch: second.stateEpoch, startOffset: 9, finishedCount: 0)
        try test.send(.write, progress)
        try test.send(.initialize, first)
        #expect(try test.send(.summarize).state.startOffset == 9)
        #expect(ShareAnswer.missing(.write, progress).isRetriable)
    }

    @Test("A late write does not lower the number of finished records, but a later start offset does")
    func lateCount() throws {
        let test = try Harness()
        try test.send(.initialize, ShareState(stateEpoch: 3))
        let writes: [(start: Offset, count: Int32)] = [(5, 1), (5, 4), (5, 1), (9, 2), (5, 4)]
        let counts: [Int32] = try writes.map { start, count in
            try test.send(.write, ShareState(stateEpoch: 3, startOffset: start, finishedCount: count))
            return try test.send(.summarize).state.finishedCount
        }
        #expect(counts == [1, 4, 4, 2, 2])
    }

    @Test("An idle share partition does not keep the log from being pruned, and an idle log does not grow")
    func pruning() throws {
        let test = try Harness()
        for index: PartitionIndex in [0, 1] {
            try test.send(.initialize, ShareState(stateEpoch: 1, startOffset: 0), to: index)
        }
        try test.send(.write, ShareState(startOffset: 4, ranges: [range(6...6, .archived, 1)]), to: 1)
        for start: Int64 in 1...25_000 { try test.send(.write, ShareState(startOffset: Offset(start))) }
        #expect(test.log.count - test.logStart < 20_000)
        try test.run(for: .seconds(900))
        #expect(test.log.count - test.logStart == 2)
        let (count, states) = (test.log.count, test.coordinator.states.map(\.state))
        try test.run(for: .seconds(3600))
        try test.reload()
        #expect(test.log.count == count)
        #expect(test.coordinator.states.map(\.state) == states)
        #expect(states.map(\.startOffset) == [25_000, 4])
    }

    @Test("The state of a deleted topic is deleted, also by a later coordinator", arguments: [true, false])
    func deletedTopic(isNoticed: Bool) throws {
        let test = try Harness()
        try test.send(.initialize, ShareState(stateEpoch: 1))
        test.image = MetadataImage()
        if isNoticed { test.coordinator.metadataChanged(test.image, hasDeletedTopics: true) } else { try test.reload() }
        try test.run(for: isNoticed ? .zero : .seconds(300))
        try test.reload()
        #expect(test.coordinator.states.isEmpty)
    }

    @Test("A coordinator key has a group id that may contain colons")
    func keys() {
        var key = Harness.key(7)
        key.group = ExactText("a:b")
        #expect(SharePartitionKey(coordinatorKey: key.coordinatorKey) == key)
        for text in ["", "g", ":AAAAAAAAAAEAAAAAAAAAAg:0", "g:x:0", "g:AAAAAAAAAAEAAAAAAAAAAg:x"] {
            #expect(SharePartitionKey(coordinatorKey: text) == nil)
        }
    }

    @Test("A leader waits until the coordinator knows its epoch")
    func unknownEpoch() throws {
        let test = try Harness()
        try test.send(.initialize, ShareState(stateEpoch: 1))
        #expect(try test.send(.read, ShareState(leaderEpoch: 5)).isRetriable)
        #expect(try test.send(.read, ShareState(leaderEpoch: 4)).error == .noError)
    }

    @Test(
        "Only an election after its initialization moves a group back, whatever the clocks say",
        arguments: [true, false])
    func movedBack(isLater: Bool) throws {
        let test = try Harness(updatesPerSnapshot: 0)
        test.time = 1_000_000
        try test.send(.initialize, ShareState(stateEpoch: 1, startOffset: 5))
        try test.send(.write, ShareState(stateEpoch: 1, startOffset: 9))
        let report = LossReport(
            partition: Harness.key().partition, topic: "t", leaderEpoch: 4, leader: 1, trigger: .config,
            time: isLater ? 7 : 2_000_000, isTiered: true,
            replicas: [LossReport.Replica(id: 1, wasInSync: false, answer: nil)])
        let record = try #require(LossReportStore.record(report))
        try test.image.apply(.config(record), at: 2, epoch: 1)
        try test.reload()
        if !isLater { try test.send(.initialize, ShareState(stateEpoch: 2, startOffset: 9)) }
        let expected: Offset = isLater ? 0 : 9
        #expect(try test.send(.read, ShareState(leaderEpoch: 4)).state.startOffset == expected)
    }
}
