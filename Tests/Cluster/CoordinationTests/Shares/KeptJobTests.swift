import Core
import Testing

@testable import Coordination

/// Groups without a dead-letter topic.
@Suite struct KeptJobTests {
    /// Offset 0 has failed both of its deliveries.
    private func keeping(sizes: [Int64] = [1], isUpgraded: Bool = true) -> PartitionHarness {
        let test = PartitionHarness(sizes: sizes) { policy in
            policy.deliveryCountMax = 2
            policy.lockCountMax = 100
            policy.keepsJobs = isUpgraded
        }
        test.machine.letterWriters = []
        for count in 1...2 {
            #expect(test.fetch(PartitionHarness.alice, 1) == "0-0x\(count)")
            test.acknowledge((0...0, .release))
        }
        return test
    }

    /// Changes the stored state as an operator's command does, and lets the leader read it.
    private func settle(_ test: PartitionHarness, discards: Bool) throws {
        let write = try #require(FailedJobs(test.stored)).settlement(discards: discards, in: test.stored)
        test.stored.ranges.merge(write.ranges, from: test.stored.startOffset)
        test.advance(by: .seconds(2))
        test.settle()
    }

    @Test("A job that has used up its deliveries is kept, also by the next leader, and holds up no others")
    func kept() {
        let test = self.keeping(sizes: [1, 100, 100])
        #expect(test.fetch() == "1-100x1")
        test.acknowledge((1...100, .accept))
        #expect(test.fetch() == "101-200x1")
        test.acknowledge((101...200, .accept))
        let ranges = [range(0...0, .archiving, 2), range(1...200, .acknowledged, 1)]
        #expect(test.stored == ShareState(stateEpoch: 2, startOffset: 0, finishedCount: 200, ranges: ranges))
        #expect(test.takeEffects().letters.isEmpty)
        #expect(test.successor().fetch() == "")
    }

    @Test("A standby delivers neither a kept job nor the finished ones behind it, and copies none beyond its log")
    func copied() throws {
        let source = self.keeping(sizes: [1, 100])
        #expect(source.fetch() == "1-100x1")
        source.acknowledge((1...100, .accept))
        let jobs: [DeliveryRange] = source.stored.jobs(among: Offset(0)..<Offset(200)).compactMap {
            DeliveryRange(row: $0.row)
        }
        let offsets: Range<Offset> = Offset(0)..<Offset(51)
        var ours = ShareState(stateEpoch: 7, startOffset: 0, finishedCount: 0)
        let write = try #require(ours.write(copying: jobs, among: offsets))
        let ranges = [range(0...0, .archiving, 2), range(1...50, .acknowledged, 1)]
        #expect(write == ShareState(stateEpoch: 7, finishedCount: 50, ranges: ranges))
        ours.ranges = write.ranges
        #expect(ours.write(copying: jobs, among: offsets) == nil)
    }

    @Test("A backup has the kept job and the finished ones behind it")
    func restored() {
        let ranges = [range(0...0, .archiving, 2), range(1...50, .acknowledged, 1)]
        let id = TopicIDPartition(topicID: TopicID(KafkaUUID(high: 1, low: 2)), partition: 0)
        let key = SharePartitionKey(group: ExactText("workers"), partition: id)
        var found: [DeliveryRange] = []
        if case .snapshot(_, let snapshot?) = ShareRecord(restoring: key, start: 0, ranges: ranges, at: 0) {
            found = snapshot.state.ranges
        }
        #expect(found == ranges)
    }

    @Test("No job is kept until all brokers can read that")
    func mixedCluster() {
        #expect(self.keeping(isUpgraded: false).stored == ShareState(stateEpoch: 2, startOffset: 1, finishedCount: 0))
    }

    @Test("A job that is sent back gets one more delivery, and is kept again if that fails")
    func sentBack() throws {
        let test = self.keeping()
        try self.settle(test, discards: false)
        #expect(test.fetch() == "0-0x4")
        test.acknowledge((0...0, .release))
        #expect(test.stored.ranges == [range(0...0, .archiving, 4)])
        try self.settle(test, discards: false)
        #expect(test.fetch() == "0-0x6")
        test.acknowledge((0...0, .accept))
        #expect(test.stored == ShareState(stateEpoch: 2, startOffset: 1, finishedCount: 0))
    }

    @Test("The start offset passes a kept job that is discarded or deleted", arguments: [false, true])
    func passed(isDeleted: Bool) throws {
        let test = self.keeping()
        if isDeleted { test.logStart = 1 } else { try self.settle(test, discards: true) }
        #expect(test.fetch() == "")
        test.settle()
        #expect(test.stored == ShareState(stateEpoch: 2, startOffset: 1, finishedCount: 0))
    }

    @Test("A kept job gets its letter when the group gets a dead-letter topic")
    func laterTopic() {
        let test = self.keeping()
        test.machine.policy.hasDeadLetters = true
        test.advance(by: .seconds(2))
        #expect(test.takeEffects().letters.map(\.offset) == [0])
    }
}
