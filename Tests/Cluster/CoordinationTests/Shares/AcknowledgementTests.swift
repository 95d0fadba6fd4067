import Core
import Testing

@testable import Coordination

@Suite struct AcknowledgementTests {
    private let alice = PartitionHarness.alice
    private let bob = PartitionHarness.bob

    private func parsed(_ ranges: [(Int64, Int64, [Int8])], mayRenew: Bool = false) -> [ShareAcknowledgement]? {
        var list: [ShareAcknowledgement] = []
        do throws(ShareRefusal) {
            for (first, last, types) in ranges {
                try list.append(from: Offset(first), through: Offset(last), types: types, mayRenew: mayRenew)
            }
            return list
        } catch {
            #expect(error.code == .invalidRequest)
            return nil
        }
    }

    @Test("A range has one type, or one for each offset")
    func types() {
        #expect(
            self.parsed([(0, 3, [1, 1, 2, 0]), (7, .max, [3])]) == [
                .init(0, 1, .accept), .init(2, 2, .release), .init(3, 3, .gap), .init(7, Offset(.max), .reject),
            ])
        #expect(self.parsed([(0, 0, [4])], mayRenew: true) == [.init(0, 0, .renew)])
    }

    @Test(
        "Malformed ranges are invalid requests",
        arguments: [
            [(3, 2, [1])], [(2, 3, [1]), (0, 1, [1])], [(0, 2, [1]), (2, 3, [1])], [(0, 0, [])], [(0, 2, [1, 1])],
            [(0, 0, [5])],
            [(0, 0, [-1])], [(0, 0, [4])], [(.min, .max, [1, 1])],
        ] as [[(Int64, Int64, [Int8])]])
    func malformed(ranges: [(Int64, Int64, [Int8])]) {
        #expect(self.parsed(ranges) == nil)
    }

    @Test("The acknowledgements of a partition succeed or fail together")
    func atomic() {
        let test = PartitionHarness(sizes: [2, 2, 2])
        #expect([test.fetch(self.alice, 1), test.fetch(self.bob, 1)] == ["0-1x1", "2-3x1"])
        #expect(test.acknowledge((0...1, .accept), (2...2, .accept)) == .invalidRecordState)
        #expect(test.acknowledge((0...1, .accept), (3...4, .accept)) == .invalidRequest)
        #expect(test.acknowledge((1...1, .accept)) == .noError)
        #expect(test.acknowledge((1...1, .accept)) == .invalidRecordState)
        #expect(test.acknowledge((0...0, .reject)) == .noError)
        #expect(test.acknowledge((0...1, .release)) == .noError)
        #expect(test.stored == ShareState(stateEpoch: 2, startOffset: 2, finishedCount: 0))
    }

    @Test("Nothing is answered or offered again before it is stored, and later changes share the next write")
    func afterTheWrite() {
        let test = PartitionHarness(sizes: [6])
        #expect(test.fetch() == "0-5x1")
        _ = test.takeEffects()
        test.acknowledge((0...0, .release), settles: false)
        test.acknowledge((1...2, .accept), settles: false)
        test.acknowledge((4...4, .reject), settles: false)
        #expect(test.fetch(self.bob) == "")
        #expect(test.takeEffects().completions == [])
        test.answer()
        #expect(test.takeEffects().completions == [.init(waiter: 101, error: .noError)])
        let ranges = [range(1...2, .acknowledged, 1), range(4...4, .archived, 1)]
        #expect(
            test.call
                == .coordinator(
                    .write, ShareState(stateEpoch: 2, leaderEpoch: 5, startOffset: 0, finishedCount: 3, ranges: ranges))
        )
        test.answer()
        #expect(test.takeEffects().completions.map(\.waiter) == [102, 103])
        #expect(test.fetch(self.bob) == "0-0x2")
    }

    @Test("A write that fails is repeated with the later changes")
    func failedWrite() {
        let test = PartitionHarness(sizes: [4])
        #expect(test.fetch() == "0-3x1")
        test.acknowledge((1...1, .accept), settles: false)
        test.answer(.coordinatorNotAvailable)
        test.acknowledge((3...3, .accept), settles: false)
        #expect(test.call == nil)
        #expect(test.takeEffects().completions == [])
        test.advance(by: .milliseconds(50))
        test.answer()
        #expect(test.takeEffects().completions.map(\.error) == [.noError, .noError])
        #expect(test.successor().fetch() == "0-0x1 2-2x1")
    }

    @Test("A lock ends after its duration, which a renewal restarts without counting a delivery")
    func expiry() {
        let test = PartitionHarness(sizes: [2])
        #expect(test.fetch() == "0-1x1")
        #expect(test.takeEffects().timer == test.now + .seconds(30))
        test.advance(by: .seconds(20))
        #expect(test.acknowledge((1...1, .renew), settles: false) == .noError)
        #expect(test.call == nil)
        test.advance(by: .seconds(10))
        #expect(test.takeEffects().timer == test.now + .seconds(20))
        test.settle()
        #expect(test.acknowledge((0...0, .accept)) == .invalidRecordState)
        #expect(test.fetch(self.bob) == "0-0x2")
        test.machine.policy.allowsRenewal = false
        #expect(test.acknowledge((1...1, .renew)) == .invalidRecordState)
        #expect(test.acknowledge((1...1, .accept)) == .noError)
    }

    @Test(
        "The end of a session releases only its records, and the last one ends the share partition when that is stored")
    func detaching() {
        let test = PartitionHarness(sizes: [2, 2])
        #expect([test.fetch(self.alice, 1), test.fetch(self.bob, 1)] == ["0-1x1", "2-3x1"])
        test.run { $0.detach(self.alice, now: test.now, effects: &$1) }
        test.settle()
        #expect([test.fetch(self.alice), test.fetch(self.bob)] == ["", "0-1x2"])
        test.run { $0.detach(self.bob, now: test.now, effects: &$1) }
        #expect(!test.takeEffects().hasEnded)
        test.settle()
        #expect(test.takeEffects().hasEnded)
        #expect(test.successor().fetch() == "0-1x3 2-3x2")
    }
}
