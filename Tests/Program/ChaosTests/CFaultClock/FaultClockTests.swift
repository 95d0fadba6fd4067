import Glibc
import Testing

@Suite("The clock fault library")
struct FaultClockTests {
    /// All functions that return the wall clock time, with the clock for comparison.
    private static let timesOfDay: [(name: String, clock: clockid_t)] = [
        ("realtime", CLOCK_REALTIME), ("realtime-coarse", CLOCK_REALTIME), ("tai", CLOCK_TAI),
        ("gettimeofday", CLOCK_REALTIME), ("time", CLOCK_REALTIME),
    ]
    private static let others: [(name: String, clock: clockid_t)] = [
        ("monotonic", CLOCK_MONOTONIC), ("monotonic-coarse", CLOCK_MONOTONIC), ("boottime", CLOCK_BOOTTIME),
    ]
    /// `time` returns whole seconds, and coarse clocks are late.
    private static let resolution: Int64 = 2_000_000_000

    private static func with(_ body: (ProbedClock) throws -> Void) throws {
        let clock = try ProbedClock()
        try body(clock)
        try clock.end()
    }

    private static func expect(shift seconds: Int64, _ clock: ProbedClock) throws {
        for (clocks, shift) in [(Self.timesOfDay, seconds * 1_000_000_000), (Self.others, 0)] {
            for (name, id) in clocks {
                #expect(try clock.lead(of: name, over: id).overlaps((shift - Self.resolution)...shift), "\(name)")
            }
        }
    }

    @Test("returns the real time if its control file is missing, empty or not configured")
    func none() throws {
        for hasControl in [true, false] {
            let clock = try ProbedClock(hasControl: hasControl)
            try Self.expect(shift: 0, clock)
            try clock.ask("")
            try Self.expect(shift: 0, clock)
            try clock.end()
        }
    }

    @Test(
        "shifts the wall clock, but not monotonic clocks",
        arguments: [3600, -3600, -86_400, 100 * 366 * 86_400] as [Int64])
    func jump(seconds: Int64) throws {
        try Self.with { clock in
            try Self.expect(shift: 0, clock)
            try clock.ask("shift \(seconds * 1000)\n")
            try Self.expect(shift: seconds, clock)
            try clock.ask("# in order\nshift 0\n")
            try Self.expect(shift: 0, clock)
            try clock.ask("# again\nshift \(seconds * 1000)\n")
            try Self.expect(shift: seconds, clock)
            try clock.removeControl()
            try Self.expect(shift: 0, clock)
        }
    }

    @Test("shifts the time from the start if the control file says so")
    func start() throws {
        let clock = try ProbedClock(text: "shift 3600000\n")
        try Self.expect(shift: 3600, clock)
        try clock.end()
    }

    @Test("can shift by fractions of a second and returns valid times", arguments: [999, -999])
    func parts(milliseconds: Int64) throws {
        try Self.with { clock in
            try clock.ask("shift \(milliseconds)\n")
            // With these shifts, almost every fraction of a second causes a carry.
            let leads = try (0..<100).map { _ in try clock.lead(of: "realtime", over: CLOCK_REALTIME) }
            #expect(leads.filter { !$0.contains(milliseconds * 1_000_000) } == [])
        }
    }

    @Test("ignores an invalid control file")
    func notUnderstood() throws {
        try Self.with { clock in
            for text in [
                "3600000", "shift", "shift ", "shift 1h", "shift 3600000 now", "shift 3162240000001", "jump 1",
            ] {
                try clock.ask("shift -3600000\n")
                try Self.expect(shift: -3600, clock)
                try clock.ask(text + "\n")
                try Self.expect(shift: 0, clock)
            }
        }
    }

    @Test("does not change errno, other clocks or errors")
    func others() throws {
        try Self.with { clock in
            try clock.ask("shift 3600000\n")
            for (name, _) in Self.timesOfDay + Self.others { #expect(try clock.tell(name).error == 77, "\(name)") }
            try clock.removeControl()
            // The library tries to read the control file, which does not exist.
            for (name, _) in Self.timesOfDay { #expect(try clock.tell(name).error == 77, "\(name)") }
            #expect(try clock.tell("process").nanoseconds < 60_000_000_000)
            #expect(try clock.tell("unknown") == (0, EINVAL))
        }
    }
}
