import Chaos
import Core
import Simulation
import Testing

/// What the judges of groups and transactions take for broken.
struct LedgerTests {
    private let one = TopicPartition(topic: "log", partition: 1)

    private func invariant(_ body: () throws(Violation) -> Void) -> Invariant? {
        do throws(Violation) {
            try body()
            return nil
        } catch {
            return error.invariant
        }
    }

    @Test("A partition has one owner in a generation, and may have another in the next")
    func oneOwner() {
        var ledger = GroupLedger(group: "g")
        #expect(self.invariant { () throws(Violation) in try ledger.assigned([self.one], to: "a", in: 1) } == nil)
        #expect(self.invariant { () throws(Violation) in try ledger.assigned([self.one], to: "a", in: 1) } == nil)
        #expect(self.invariant { () throws(Violation) in try ledger.assigned([self.one], to: "b", in: 2) } == nil)
        #expect(self.invariant { () throws(Violation) in try ledger.assigned([self.one], to: "a", in: 2) } == .oneOwner)
    }

    @Test("An acknowledged commit is read until another may have taken its place")
    func acknowledgedCommit() {
        var ledger = GroupLedger(group: "g")
        func read(_ offset: Offset) -> Invariant? {
            self.invariant { () throws(Violation) in
                var copy = ledger
                try copy.read(offset, of: self.one, in: 1)
            }
        }
        #expect(self.invariant { () throws(Violation) in try ledger.assigned([self.one], to: "a", in: 1) } == nil)
        #expect(read(-1) == nil && read(5) == .keptCommits)
        let first = ledger.commit(5, of: self.one, in: 1)
        #expect(read(-1) == nil && read(5) == nil)
        #expect(self.invariant { () throws(Violation) in try ledger.ended(first, .acknowledged) } == nil)
        #expect(read(-1) == .keptCommits && read(5) == nil)
        let second = ledger.commit(7, of: self.one, in: 1)
        #expect(read(5) == nil && read(7) == nil && read(6) == .keptCommits)
        #expect(self.invariant { () throws(Violation) in try ledger.ended(second, .refused) } == nil)
        #expect(read(5) == nil && read(7) == .keptCommits)
    }

    @Test("A group with offsets for a topic begins at the start of an added partition")
    func addedPartition() {
        func read(_ offset: Offset, isOwed: Bool) -> Invariant? {
            self.invariant { () throws(Violation) in
                var ledger = GroupLedger(group: "g")
                try ledger.assigned([self.one], to: "a", in: 1)
                try ledger.read(offset, of: self.one, in: 1, isAdded: true, isOwed: isOwed)
            }
        }
        #expect(read(-1, isOwed: false) == nil && read(0, isOwed: false) == nil)
        #expect(read(-1, isOwed: true) == .keptCommits && read(0, isOwed: true) == nil)
    }

    @Test("What a new owner was told stays, and an older one commits no more")
    func ownerChange() {
        var ledger = GroupLedger(group: "g")
        #expect(self.invariant { () throws(Violation) in try ledger.assigned([self.one], to: "a", in: 1) } == nil)
        _ = ledger.commit(5, of: self.one, in: 1)
        #expect(self.invariant { () throws(Violation) in try ledger.assigned([self.one], to: "b", in: 2) } == nil)
        #expect(self.invariant { () throws(Violation) in try ledger.read(5, of: self.one, in: 2) } == nil)
        #expect(self.invariant { () throws(Violation) in try ledger.read(-1, of: self.one, in: 2) } == .keptCommits)
        let late = ledger.commit(6, of: self.one, in: 1)
        #expect(self.invariant { () throws(Violation) in try ledger.ended(late, .acknowledged) } == .keptCommits)
    }

    @Test("A transaction is seen whole once a commit was asked for, and never before")
    func atomicTransactions() {
        var ledger = TransactionLedger()
        let number = ledger.begin()
        ledger.write(1, in: number)
        ledger.write(2, in: number)
        ledger.commit(9, of: "g", in: number)
        var early = ledger
        #expect(self.invariant { () throws(Violation) in try early.saw(1, at: "a 0") } == .atomicTransactions)
        #expect(self.invariant { () throws(Violation) in try ledger.check(offsets: ["g": -1]) } == nil)
        #expect(self.invariant { () throws(Violation) in try ledger.check(offsets: ["g": 9]) } == .atomicTransactions)
        ledger.askForCommit(of: number)
        #expect(self.invariant { () throws(Violation) in try ledger.saw(1, at: "a 0") } == nil)
        #expect(self.invariant { () throws(Violation) in try ledger.check(offsets: ["g": 9]) } == .atomicTransactions)
        #expect(self.invariant { () throws(Violation) in try ledger.saw(2, at: "b 0") } == nil)
        #expect(self.invariant { () throws(Violation) in try ledger.check(offsets: ["g": 9]) } == nil)
        #expect(self.invariant { () throws(Violation) in try ledger.check(offsets: ["g": -1]) } == .atomicTransactions)
        #expect(self.invariant { () throws(Violation) in try ledger.saw(2, at: "b 1") } == .atomicTransactions)
    }
}
