import Chaos
import Core
import Inspection
import Testing

@Suite("The findings of a run")
struct FindingsRecordTests {
    private static func finding(_ check: String, id: String? = nil, isOpen: Bool = false) -> FindingsRecord.Entry {
        let seen = Observation(
            check: check, subject: "broker 1", severity: .critical, value: "v", cause: "C.", remedy: "R.")
        return FindingsRecord.Entry(id: id ?? check, seen, isOpen: isOpen, at: Instant(nanoseconds: 0))
    }

    private static func started(expecting checks: [String], with first: [FindingsRecord.Entry] = []) -> FindingsRecord {
        var record = FindingsRecord(expecting: checks)
        _ = record.take(first, isComplete: true, wasHealed: false)
        return record
    }

    private static func outcome(_ expected: String, _ actual: String, holds: Bool) -> ExpectationOutcome {
        ExpectationOutcome(name: "findings", expected: expected, actual: actual, holds: holds)
    }

    @Test("must fire and be resolved, except those that count past events")
    func resolved() {
        var record = Self.started(expecting: ["broker"])
        let (down, isr) = (Self.finding("broker", isOpen: true), Self.finding("isr", isOpen: true))
        #expect(record.take([], isComplete: true, wasHealed: true) == [])
        #expect(record.outcome == Self.outcome("broker", "none", holds: false))
        #expect(record.take([down], isComplete: true, wasHealed: true) == [down])
        #expect(record.outcome == Self.outcome("broker", "broker; still open: broker", holds: false))
        #expect(record.take([Self.finding("broker"), isr], isComplete: true, wasHealed: true) == [isr])
        #expect(record.outcome == Self.outcome("broker", "broker, isr", holds: true))
    }

    @Test("include one that was shown only while the inspector was away")
    func uncommitted() {
        var record = Self.started(expecting: ["inspection"])
        _ = record.take([Self.finding("inspection", isOpen: true)], isComplete: false, wasHealed: false)
        _ = record.take([], isComplete: true, wasHealed: true)
        #expect(record.outcome == Self.outcome("inspection", "inspection", holds: true))
    }

    @Test("are judged only by a complete answer about the healed cluster")
    func early() {
        var record = Self.started(expecting: [])
        _ = record.take([], isComplete: false, wasHealed: true)
        #expect(record.outcome == Self.outcome("none", "no answer", holds: false))
        _ = record.take([], isComplete: true, wasHealed: true)
        #expect(record.outcome == Self.outcome("none", "none", holds: true))
    }

    @Test("of the start are not those of a fault, but spoil a healthy run")
    func start() {
        let first = Self.finding("broker", id: "1")
        var (faulty, healthy) = (
            Self.started(expecting: ["broker"], with: [first]), Self.started(expecting: [], with: [first])
        )
        _ = faulty.take([first], isComplete: true, wasHealed: true)
        _ = healthy.take([first], isComplete: true, wasHealed: true)
        #expect(faulty.outcome == Self.outcome("broker", "none", holds: false))
        #expect(healthy.outcome == Self.outcome("none", "broker", holds: false))
        _ = faulty.take([first, Self.finding("broker", id: "2")], isComplete: true, wasHealed: true)
        #expect(faulty.outcome == Self.outcome("broker", "broker", holds: true))
    }

    @Test("are compared with the faults once for each remedy, except those of the start")
    func truth() {
        let judge = FindingJudge(nodes: [1, 2], voters: [1], tolerance: .sharedHost)
        var log = DisturbanceLog()
        log.begin(.stopped, on: [1], at: Instant(nanoseconds: 0))
        let early = Self.finding("clock", isOpen: true)
        var down = Self.finding("broker", isOpen: true)
        var record = Self.started(expecting: ["broker"], with: [early])
        _ = record.take([early, down], isComplete: true, wasHealed: false)
        #expect(record.objections(of: judge, after: log).isEmpty)
        down.seen.remedy = "Start broker 2."
        for _ in 0..<2 { _ = record.take([early, down], isComplete: true, wasHealed: false) }
        let objection = "the cause or remedy names another node in broker of broker 1: v. C. Start broker 2."
        #expect(record.objections(of: judge, after: log).map(\.text) == [objection])
    }
}
