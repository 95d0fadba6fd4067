import Core
import Metadata
import Synchronization
import System
import Testing

@testable import Serving

/// A state machine that adds numbers and has a deadline that a command sets.
struct Adder: ReplicatedStateMachine {
    var sum = 0
    var alarm = Instant.distantFuture
    var refusals: [ErrorCode] = []

    var nextDeadline: Instant { self.alarm }

    mutating func apply(_ record: Int, at offset: Offset, epoch: LeaderEpoch) throws(Never) { self.sum += record }

    mutating func tick(_ context: MachineContext) -> CommandResult<Int, [String]> {
        self.alarm = .distantFuture
        return CommandResult(records: [100], response: ["rang"])
    }

    mutating func refused(_ records: [Int], _ error: ErrorCode, _ context: MachineContext) -> [String] {
        self.refusals.append(error)
        return ["took back \(records)"]
    }
}

/// A log in memory whose results the test controls.
final class MemoryJournal: Journal {
    var records: [Int] = []
    var next: JournalAppend?
    /// Called within each append.
    var appending: () -> Void = {}
    let leaderEpoch: LeaderEpoch = 3

    var endOffset: Offset { Offset(Int64(self.records.count)) }

    func append(_ records: [Int], isAtomic: Bool) -> JournalAppend {
        self.appending()
        if let next = self.next { return next }
        defer { self.records += records }
        return .appended(first: self.endOffset)
    }
}

final class Host: VirtualHost, @unchecked Sendable {
    // Unchecked: one test's thread uses it.
    var now = Instant(nanoseconds: 1000)
    var wallClock: Timestamp = 42

    func wake(_ loop: EventLoop) {}
    func submit(_ work: @escaping @Sendable () -> Void) -> Bool { false }
    func nextSeed() -> UInt64 { 1 }
}

@Suite("A state machine on its log")
struct CoordinatorRuntimeTests {
    private let host = Host()
    private let journal = MemoryJournal()
    private let loop: EventLoop
    private let told = Told()
    private let runtime: CoordinatorRuntime<Adder, MemoryJournal>

    final class Told: @unchecked Sendable {
        // Unchecked: one test's thread uses it.
        var lines: [String] = []
    }

    init() {
        let told = self.told
        self.loop = EventLoop(name: "loop", host: self.host)
        self.runtime = CoordinatorRuntime(
            loop: self.loop, journal: self.journal, commitTimeout: .seconds(5),
            concludeTick: { told.lines.append("\($0) \($1)") }, resigned: { told.lines.append("resigned") })
    }

    private func inLoop(_ body: @escaping () -> Void) {
        let box = Box(body: body)
        self.loop.execute { box.body() }
        _ = self.loop.turn()
    }

    private struct Box: @unchecked Sendable {
        // Unchecked: the loop runs on the test's thread.
        let body: () -> Void
    }

    private func add(_ number: Int, isImmediate: Bool = false) {
        self.runtime.run { machine, _ in
            number == 0
                ? CommandResult(records: [], response: machine.sum, isImmediate: isImmediate)
                : CommandResult(records: [number], response: machine.sum + number)
        } conclude: { sum, conclusion in
            self.told.lines.append("\(sum) \(conclusion)")
        }
    }

    @Test("responses are sent in order when all records that they depend on are committed")
    func order() {
        self.inLoop {
            self.runtime.activate(Adder())
            self.add(0)
            self.add(2)
            self.add(3)
            self.add(0)
            self.add(0, isImmediate: true)
        }
        #expect(self.told.lines == ["0 committed(isLate: false)", "5 committed(isLate: false)"])
        self.inLoop { self.runtime.committed(upTo: 1) }
        #expect(self.told.lines.suffix(1) == ["2 committed(isLate: false)"])
        self.inLoop { self.runtime.committed(upTo: 2) }
        #expect(self.told.lines.suffix(2) == ["5 committed(isLate: false)", "5 committed(isLate: false)"])
        #expect(self.journal.records == [2, 3])
    }

    @Test("responses of a new leader wait until the loaded records are committed")
    func takeover() {
        self.journal.records = [2, 3]
        self.inLoop {
            self.runtime.activate(Adder(sum: 5), uncommittedUpTo: 2)
            self.add(0)
            self.add(0, isImmediate: true)
        }
        #expect(self.told.lines == ["5 committed(isLate: false)"])
        self.inLoop { self.runtime.committed(upTo: 2) }
        #expect(self.told.lines.suffix(1) == ["5 committed(isLate: false)"] && self.told.lines.count == 2)
    }

    @Test("records that cannot be appended are not applied, and volatile changes are reverted")
    func refusal() {
        self.inLoop {
            self.runtime.activate(Adder())
            self.journal.next = .refused(.notEnoughReplicas)
            self.add(2)
        }
        #expect(
            self.told.lines == ["2 refused(\(ErrorCode.notEnoughReplicas))", "took back [2] committed(isLate: false)"])
        self.inLoop { #expect(self.runtime.read { [$0.sum, $0.refusals.count] } == [0, 1]) }
    }

    @Test(
        "losing leadership during an append drops the state machine",
        arguments: [nil, JournalAppend.refused(.notEnoughReplicas), .lost])
    func lossWithinAppend(outcome: JournalAppend?) {
        self.inLoop {
            self.runtime.activate(Adder())
            self.add(2)
            self.journal.next = outcome
            self.journal.appending = { self.runtime.resign() }
            self.add(3)
            self.journal.appending = {}
        }
        let refused = "refused(\(ErrorCode.notCoordinator))"
        #expect(self.told.lines == ["2 \(refused)", "resigned", "5 \(refused)"])
        #expect(!self.runtime.isActive)
    }

    @Test("if the log is lost, the state machine is dropped and all pending commands fail")
    func loss() {
        self.inLoop {
            self.runtime.activate(Adder())
            self.add(2)
            self.journal.next = .lost
            self.add(3)
        }
        let refused = "refused(\(ErrorCode.notCoordinator))"
        #expect(self.told.lines == ["5 \(refused)", "2 \(refused)", "resigned"])
        #expect(!self.runtime.isActive)
        self.inLoop {
            #expect(
                !self.runtime.run { _, _ in
                    .answer(0)
                } conclude: { _, _ in
                })
        }
    }

    @Test("a command whose records are not committed in time fails once, and the records remain")
    func lateness() {
        self.inLoop {
            self.runtime.activate(Adder())
            self.add(2)
        }
        self.host.now = self.host.now + .seconds(5)
        _ = self.loop.turn()
        #expect(self.told.lines == ["2 refused(\(ErrorCode.requestTimedOut))"])
        self.inLoop { self.runtime.committed(upTo: 1) }
        #expect(self.told.lines.suffix(1) == ["2 committed(isLate: true)"])
    }

    @Test("periodic work is executed when it is due, and its effects wait for its records")
    func ticks() {
        self.inLoop {
            self.runtime.activate(Adder())
            self.runtime.update { $0.alarm = self.host.now + .seconds(1) }
        }
        self.host.now = self.host.now + .seconds(1)
        _ = self.loop.turn()
        #expect(self.told.lines.isEmpty)
        self.inLoop { self.runtime.committed(upTo: 1) }
        #expect(self.told.lines == ["rang committed(isLate: false)"])
    }
}
