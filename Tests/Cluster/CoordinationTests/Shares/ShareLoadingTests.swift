import Core
import Testing

@testable import Coordination

@Suite struct ShareLoadingTests {
    private static let carol = ShareHolder(rawValue: 3)

    @Test("No record is offered before the chosen start offset is stored")
    func startOffset() {
        let test = PartitionHarness(sizes: [3, 3], stored: ShareState(stateEpoch: 2))
        test.choose(nil)
        test.advance(by: .milliseconds(50))
        test.choose(3)
        #expect(test.fetch() == "")
        test.settle()
        #expect(test.stored.startOffset == 3)
        #expect(test.fetch() == "3-5x1")
    }

    @Test("A new leader offers the offsets between stored ranges, and locked ones with the same count")
    func failover() {
        let test = PartitionHarness(sizes: [10])
        #expect(test.fetch() == "0-9x1")
        test.acknowledge((0...1, .accept), (3...3, .reject), (5...5, .release), (7...7, .accept))
        #expect(test.stored.finishedCount == 2)
        #expect(test.successor().fetch() == "2-2x1 4-4x1 5-5x2 6-6x1 8-9x1")
    }

    @Test("A new session waits for a read, and finds offsets that were altered", arguments: [Int32(2), 3])
    func altered(stateEpoch: Int32) {
        let test = PartitionHarness(sizes: [5, 5])
        #expect(test.fetch() == "0-9x1")
        test.acknowledge((0...7, .accept))
        test.stored = ShareState(stateEpoch: stateEpoch, startOffset: 5)
        test.run { $0.attach(Self.carol, now: test.now, effects: &$1) }
        test.batches.append(ShareBatch(10, 10))
        #expect(test.fetch(Self.carol) == "")
        test.settle()
        #expect(test.fetch(Self.carol) == "5-10x1")
    }

    @Test("The read for a new session keeps the locks, also after a write with an unknown result")
    func unaltered() {
        let test = PartitionHarness(sizes: [5])
        #expect(test.fetch() == "0-4x1")
        test.acknowledge((0...1, .accept), settles: false)
        test.answer(.coordinatorNotAvailable, isStored: true)
        test.run { $0.attach(Self.carol, now: test.now, effects: &$1) }
        test.advance(by: .milliseconds(50))
        test.settle()
        #expect(test.fetch(Self.carol) == "")
        #expect(test.acknowledge((2...4, .accept)) == .noError)
    }

    @Test("A write with an old state epoch fails its acknowledgements, and the state is read anew")
    func fencedState() {
        let test = PartitionHarness(sizes: [5])
        #expect(test.fetch() == "0-4x1")
        test.stored = ShareState(stateEpoch: 3, startOffset: 2)
        test.acknowledge((0...4, .accept), settles: false)
        test.answer(.fencedStateEpoch)
        #expect(test.takeEffects().completions == [.init(waiter: 101, error: .notLeaderOrFollower)])
        test.settle()
        #expect(test.fetch() == "2-4x1")
    }

    @Test("Another leader ends the share partition; the next epoch of the same one does not")
    func leadership() {
        let test = PartitionHarness(sizes: [5])
        #expect([6, 7, 9].map { epoch in test.run { $0.continues(in: epoch, effects: &$1) } } == [true, true, false])
        #expect(test.acknowledge((0...0, .accept)) == .notLeaderOrFollower)
        let fenced = PartitionHarness(sizes: [5], settles: false)
        fenced.answer(.fencedLeaderEpoch)
        #expect(fenced.takeEffects().hasEnded)
    }

    @Test("A partition without state is unknown")
    func uninitialized() {
        let test = PartitionHarness(sizes: [5], settles: false)
        test.answer(.invalidRequest)
        guard case .refuse(let refusal) = test.look() else { return #expect(Bool(false)) }
        #expect(refusal.code == .unknownTopicOrPartition)
    }

    @Test(
        "State beyond the end of the log is dropped, so that new records at these offsets are delivered",
        arguments: [(Offset(50), "5-7x1"), (3, "3-7x1")])
    func truncated(start: Offset, fetched: String) {
        let stored = ShareState(stateEpoch: 2, startOffset: start, ranges: [range(6...60, .acknowledged, 1)])
        let test = PartitionHarness(sizes: [5], stored: stored)
        test.batches.append(ShareBatch(5, 7))
        #expect(test.fetch() == fetched)
    }

    @Test("Alternating failures of the coordinator are logged once each")
    func alternatingFailures() {
        let test = PartitionHarness(sizes: [5], settles: false)
        for round in 0..<3 {
            for error: ErrorCode in [.notCoordinator, .coordinatorNotAvailable] {
                test.answer(error)
                let expected: ShareEffects.Notice? = round == 0 ? .coordinatorFailed(error, nil) : nil
                #expect(test.takeEffects().notice == expected)
                test.advance(by: .milliseconds(50))
            }
        }
    }
}
