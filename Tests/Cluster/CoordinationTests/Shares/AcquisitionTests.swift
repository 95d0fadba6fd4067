import Core
import Testing

@testable import Coordination

@Suite struct AcquisitionTests {
    private let alice = PartitionHarness.alice
    private let bob = PartitionHarness.bob

    @Test("A count is rounded up to the end of a batch, unless it is exact")
    func modes() {
        let test = PartitionHarness(sizes: [4, 4, 4, 4])
        #expect(test.fetch(self.alice, 5) == "0-7x1")
        #expect(test.fetch(self.bob, 3, isExact: true) == "8-10x1")
        #expect(test.fetch(self.alice, 2, isExact: true) == "11-12x1")
        #expect(test.fetch(self.bob, 1) == "13-15x1")
        #expect(test.fetch(self.alice) == "")
    }

    @Test("A huge batch is not completed, because its acknowledgements might not fit into a record")
    func hugeBatch() {
        #expect(PartitionHarness(sizes: [300_000]).fetch(self.alice, 500) == "0-10499x1")
    }

    @Test("A released record comes without new ones that are far ahead, or the response would have all between")
    func farApart() {
        let test = PartitionHarness(sizes: Array(repeating: 1, count: 1000))
        #expect(test.fetch(self.alice, 500) == "0-499x1")
        test.acknowledge((0...0, .release), (300...300, .release), (490...490, .release))
        #expect((0..<3).map { _ in test.fetch(self.bob, 2) } == ["0-0x2", "300-300x2", "490-490x2 500-500x1"])
    }

    @Test("A waiting fetch whose session has ended leaves the line")
    func endedSession() {
        let test = PartitionHarness(sizes: [])
        test.run { $0.detach(self.alice, now: test.now, effects: &$1) }
        guard case .refuse = test.look(of: self.alice) else { return _ = Issue.record("the fetch goes on waiting") }
    }

    @Test("The batch size cuts ranges at the ends of batches")
    func rangeLength() {
        #expect(PartitionHarness(sizes: [2, 2, 2, 2, 2]).fetch(rangeLength: 3) == "0-3x1 4-7x1 8-9x1")
    }

    @Test("Released records go first, with the next count, and one acknowledgement can span fetches")
    func redelivery() {
        let test = PartitionHarness(sizes: [3, 3, 3])
        #expect([test.fetch(self.alice, 1), test.fetch(self.alice, 1)] == ["0-2x1", "3-5x1"])
        #expect(test.acknowledge((0...0, .release), (1...4, .accept), (5...5, .release)) == .noError)
        #expect(test.fetch(self.bob) == "0-0x2 5-5x2 6-8x1")
    }

    @Test("Records that keep failing come in smaller numbers, alone at last, and are then kept")
    func poison() {
        let test = PartitionHarness(sizes: [8])
        var seen: [String] = []
        for last: Int64 in [7, 7, 7, 3, 0] {
            seen.append(test.fetch())
            test.acknowledge((0...last, .release))
        }
        #expect(seen == ["0-7x1", "0-7x2", "0-7x3", "0-3x4", "0-0x5"])
        #expect(test.stored.ranges.first == range(0...0, .archiving, 5))
        #expect(test.takeEffects().tally.givenUp == [0])
    }

    @Test("Only a record that came alone is given up, also after the limit was lowered")
    func loweredLimit() {
        let test = PartitionHarness(sizes: [2])
        #expect(test.fetch() == "0-1x1")
        test.acknowledge((0...1, .release))
        #expect(test.fetch() == "0-1x2")
        test.machine.policy.deliveryCountMax = 2
        test.acknowledge((0...1, .release))
        #expect(test.fetch() == "0-0x3")
        test.acknowledge((0...0, .release))
        #expect(test.takeEffects().tally.givenUp == [0])
    }

    @Test("The deliveries of a session that the broker evicts do not count")
    func evicted() {
        let test = PartitionHarness(sizes: [2])
        #expect(test.fetch() == "0-1x1")
        test.run { $0.evict(self.alice, now: test.now, effects: &$1) }
        #expect(test.fetch(self.bob) == "0-1x1")
    }

    @Test("A suspect record is not delivered with others")
    func suspectAlone() {
        let stored = ShareState(stateEpoch: 2, startOffset: 0, ranges: [range(1...1, .available, 4)])
        let test = PartitionHarness(sizes: [4], stored: stored)
        #expect([test.fetch(), test.fetch(), test.fetch()] == ["0-0x1", "1-1x5", "2-3x1"])
    }

    @Test("One open record stalls its partition at the limit of locks, which released records ignore")
    func lockLimit() {
        let test = PartitionHarness(sizes: [60, 60, 60]) { $0.lockCountMax = 100 }
        #expect(test.fetch() == "0-119x1")
        test.acknowledge((1...118, .accept), (119...119, .release))
        #expect([test.fetch(self.bob), test.fetch(self.bob)] == ["119-119x2", ""])
        #expect(
            test.machine.figures
                == ShareFigures(
                    startOffset: 0, finishedCount: 118, acquiredCount: 2, redeliveredCount: 1, stalledSince: test.now))
        test.acknowledge((0...0, .accept))
        #expect(test.machine.figures?.stalledSince == nil)
        #expect(test.fetch(self.bob) == "120-179x1")
    }

    @Test("Markers, aborted batches and holes are not delivered, take no locks, and do not hold up the start offset")
    func voids() {
        let test = PartitionHarness(sizes: [], settles: false) { $0.lockCountMax = 100 }
        test.batches = [
            ShareBatch(5, 9, isDeliverable: false), ShareBatch(10, 11), ShareBatch(1_000_000, 1_000_001),
            ShareBatch(1_000_002, 1_000_002, isDeliverable: false),
        ]
        test.settle()
        #expect(test.fetch() == "10-11x1 1000000-1000001x1")
        test.acknowledge((10...11, .accept), (1_000_000...1_000_001, .accept))
        #expect(test.stored == ShareState(stateEpoch: 2, startOffset: 1_000_003, finishedCount: 0))
    }

    @Test("A released record that compaction has removed is finished")
    func compactedMeanwhile() {
        let test = PartitionHarness(sizes: [2, 2])
        #expect(test.fetch() == "0-3x1")
        test.acknowledge((0...3, .release))
        test.batches.removeFirst()
        #expect(test.fetch() == "2-3x2")
        test.settle()
        #expect(test.stored.startOffset == 2)
    }

    @Test("Deleted records are not delivered, also if the rest of their batch is")
    func deletedRecords() {
        let test = PartitionHarness(sizes: [10, 10])
        #expect(test.fetch(self.alice, 2, isExact: true) == "0-1x1")
        test.logStart = 6
        #expect(test.fetch(self.bob, 1) == "6-9x1")
        #expect(test.takeEffects().notice == .skipped(from: 0, to: 6))
        #expect(test.acknowledge((0...1, .accept)) == .noError)
        #expect(test.stored.startOffset == 6)
    }

    @Test("Of two fetches with the same offer, the second gets what is left")
    func race() {
        let test = PartitionHarness(sizes: [4])
        guard case .read(var offer) = test.look(of: self.bob) else { return #expect(Bool(false)) }
        _ = offer.add(test.batches[0])
        #expect(test.fetch(self.alice, 3, isExact: true) == "0-2x1")
        let demand = ShareDemand(recordCount: 9, isExact: true)
        #expect(
            test.run { $0.acquire(offer, by: self.bob, demand, now: test.now, effects: &$1) }
                == [AcquiredRange(3, 3, deliveryCount: 1)])
    }

    @Test("Only the first waiting fetch is woken, and it wakes the next; one with a minimum of bytes holds up none")
    func line() {
        let test = PartitionHarness(sizes: [1])
        #expect(test.fetch() == "0-0x1")
        for waiter: UInt64 in 1...3 { test.machine.join(waiter, of: self.bob, isDemanding: waiter == 1) }
        _ = test.takeEffects()
        test.acknowledge((0...0, .release))
        #expect(test.takeEffects().woken == [1, 2])
        test.run { $0.leave(2, effects: &$1) }
        #expect(test.takeEffects().woken == [3])
    }
}
