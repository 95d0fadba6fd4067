import Core
import Testing

@testable import Coordination

extension PartitionHarness {
    /// The letters that were requested since `takeEffects`, as in `3x1 rejected`.
    fileprivate func takeLetters() -> [String] {
        self.takeEffects().letters.map { "\($0.offset)x\($0.deliveryCount) \($0.cause)" }
    }

    fileprivate func answerLetters(_ answer: DeadLetter.Answer) {
        self.run { $0.lettersAnswered(answer, now: self.now, effects: &$1) }
        self.settle()
    }

    fileprivate func detachAll() {
        for holder in [Self.alice, Self.bob] { self.run { $0.detach(holder, now: self.now, effects: &$1) } }
        self.settle()
    }
}

@Suite struct FailedRecordTests {
    /// Offset 0 is rejected, and its letter is being written. Offsets 1 to 3 are still acquired.
    private func rejecting() -> PartitionHarness {
        let test = PartitionHarness(sizes: [4]) { $0.hasDeadLetters = true }
        #expect(test.fetch() == "0-3x1")
        test.acknowledge((0...0, .reject), settles: false)
        #expect(test.takeLetters().isEmpty)
        test.settle()
        #expect(test.takeLetters() == ["0x1 rejected"])
        return test
    }

    @Test("A rejected record is stored before its letter is written, and is finished only afterwards")
    func order() {
        let test = self.rejecting()
        #expect(test.stored.ranges == [range(0...0, .archiving, 1)])
        test.answerLetters(.failed("full"))
        #expect(test.takeEffects().notice == .lettersWait("full"))
        #expect(test.stored.startOffset == 0)
        test.advance(by: .milliseconds(500))
        #expect(test.takeLetters() == ["0x1 rejected"])
        test.answerLetters(.written([0]))
        #expect(test.stored == ShareState(stateEpoch: 2, startOffset: 1, finishedCount: 0))
        #expect(test.takeEffects().tally.dead == 1)
    }

    @Test("A new leader writes the letter, and does not deliver the record")
    func failover() {
        let next = self.rejecting().successor()
        #expect(next.takeLetters() == ["0x1 rejected"])
        #expect(next.fetch() == "1-3x1")
    }

    @Test("A new leader writes no letter for a worker without permission, and delivers its record again")
    func forbidden() {
        let test = PartitionHarness(sizes: [1, 1]) { $0.hasDeadLetters = true }
        test.machine.letterWriters = [PartitionHarness.bob]
        #expect(test.fetch(PartitionHarness.alice, 1) == "0-0x1")
        test.acknowledge((0...0, .reject))
        #expect(test.fetch(PartitionHarness.bob) == "1-1x1")
        test.acknowledge((1...1, .reject), by: PartitionHarness.bob)
        let next = test.successor()
        #expect(next.takeLetters() == ["1x1 rejected"])
        #expect(next.fetch() == "0-0x2")
    }

    @Test("Later letters share a write, and those that did not fit follow at once")
    func batching() {
        let test = self.rejecting()
        test.answerLetters(.written([0]))
        test.acknowledge((1...1, .reject))
        test.acknowledge((2...2, .gap), (3...3, .reject))
        #expect(test.takeLetters().isEmpty)
        test.advance(by: .milliseconds(200))
        #expect(test.takeLetters() == ["1x1 rejected", "3x1 rejected"])
        test.answerLetters(.written([1]))
        #expect(test.takeLetters() == ["3x1 rejected"])
    }

    @Test("A record that retention deletes still waits for its letter")
    func retention() {
        let test = self.rejecting()
        test.acknowledge((1...3, .release))
        test.logStart = 3
        #expect(test.fetch() == "3-3x2")
        test.settle()
        #expect(test.stored.startOffset == 0)
        test.answerLetters(.written([0]))
        #expect(test.stored.startOffset == 3)
    }

    @Test("A letter outlasts the last session, and its record is kept if the group no longer wants letters")
    func unwanted() {
        let test = self.rejecting()
        test.detachAll()
        #expect(!test.takeEffects().hasEnded)
        test.answerLetters(.unwanted)
        #expect(test.takeEffects().hasEnded)
        #expect(test.stored.ranges.first == range(0...0, .archiving, 1))
    }

    @Test(
        "A share partition without sessions notices that its group was created anew in the same epoch",
        arguments: [false, true])
    func recreated(isThrottled: Bool) {
        let test = self.rejecting()
        test.detachAll()
        test.stored = ShareState(stateEpoch: 2, startOffset: 0)
        test.answerLetters(isThrottled ? .throttled("quota") : .failed("missing"))
        test.advance(by: .milliseconds(500))
        test.settle()
        #expect(test.takeEffects().hasEnded)
    }

    /// Offset 0 pauses for an hour.
    private func pausing() -> PartitionHarness {
        let test = PartitionHarness(sizes: [1]) { $0.backoff = .seconds(3600) }
        #expect(test.fetch() == "0-0x1")
        test.acknowledge((0...0, .release))
        #expect(test.fetch() == "")
        return test
    }

    @Test("A pause outlasts the last session, but not its group")
    func deletedInPause() {
        let test = self.pausing()
        test.detachAll()
        test.advance(by: .seconds(30))
        test.settle()
        #expect(test.machine.figures?.delayedCount == 1)
        test.advance(by: .seconds(30))
        test.answer(.invalidRequest)
        #expect(test.takeEffects().hasEnded)
    }

    @Test("A lower backoff also applies to the pauses that have begun")
    func lowered() {
        let shortened = self.pausing()
        shortened.machine.policy.backoff = .seconds(1)
        #expect(shortened.fetch() == "")
        shortened.advance(by: .seconds(1))
        #expect(shortened.fetch() == "0-0x2")
        let ended = self.pausing()
        ended.machine.policy.backoff = .zero
        #expect(ended.fetch() == "0-0x2")
    }

    @Test(
        "A record that was singled out is retried with others, but their failure does not end it",
        arguments: [false, true])
    func singledOut(expires: Bool) {
        let test = PartitionHarness(sizes: [2, 2]) { policy in
            policy.hasDeadLetters = true
            policy.deliveryCountMax = 2
        }
        #expect(test.fetch(PartitionHarness.alice, 2) == "0-1x1")
        test.acknowledge((0...0, .release), (1...1, .accept))
        #expect(test.fetch() == "0-0x2 2-3x1")
        if expires {
            test.advance(by: .seconds(30))
            test.settle()
            #expect(test.fetch() == "0-0x3")
        }
        test.acknowledge((0...0, .release))
        let expected = expires ? "0x3 exhausted" : "0x2 exhausted"
        #expect(test.takeLetters() == [expected])
    }

    @Test("The pause of a released record doubles up to its limit, and its end wakes a fetch")
    func pauses() {
        let test = PartitionHarness(sizes: [1]) { policy in
            policy.backoff = .seconds(1)
            policy.backoffMax = .seconds(3)
        }
        #expect(test.fetch() == "0-0x1")
        test.run { machine, _ in machine.join(7, of: PartitionHarness.bob, isDemanding: false) }
        for seconds: Int64 in [1, 2, 3, 3] {
            test.acknowledge((0...0, .release))
            test.advance(by: .milliseconds(seconds * 1000 - 100))
            #expect(test.fetch() == "")
            _ = test.takeEffects()
            test.advance(by: .milliseconds(100))
            #expect(test.takeEffects().woken == [7])
            #expect(test.fetch() != "")
        }
    }

    @Test("A waiting record holds up no others, and the stored state stays small")
    func runningAhead() {
        let test = PartitionHarness(sizes: [Int64](repeating: 100, count: 5)) { policy in
            policy.backoff = .seconds(60)
            policy.lockCountMax = 100
        }
        #expect(test.fetch() == "0-99x1")
        test.acknowledge((0...0, .release), (1...99, .accept))
        for first: Int64 in [100, 200, 300, 400] {
            let second = first + 1
            let last = first + 99
            #expect(test.fetch() == "\(first)-\(last)x1")
            #expect(test.fetch() == "")
            test.acknowledge((first...first, .reject), (second...last, .accept))
        }
        #expect(test.stored.ranges == [range(0...0, .available, 1), range(1...499, .archived, 1)])
        #expect(test.successor().fetch() == "0-0x2")
    }

    @Test("At most 10,000 records wait")
    func limit() {
        let test = PartitionHarness(sizes: [10_000, 1]) { $0.backoff = .seconds(60) }
        #expect(test.fetch() == "0-9999x1")
        test.acknowledge((0...9999, .release))
        #expect(test.fetch() == "")
        #expect(test.machine.figures?.stalledSince == test.now)
    }
}
