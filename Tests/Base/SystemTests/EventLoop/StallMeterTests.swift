import Core
import Testing

@testable import System

struct StallMeterTests {
    private func at(_ milliseconds: Int64) -> Instant { Instant(nanoseconds: milliseconds * 1_000_000) }

    @Test("Short iterations and idle time do not count, and a long iteration counts whole")
    func longIterations() {
        var meter = StallMeter()
        for (start, end) in [(0, 20), (100, 121), (500, 501), (600, 700)] as [(Int64, Int64)] {
            meter.begin(now: self.at(start))
            meter.end(now: self.at(end))
        }
        let total = meter.total(now: self.at(5000))
        #expect(total == .milliseconds(121))
    }

    @Test("A stall shows while it lasts, counts once, and is never taken back")
    func runningIteration() {
        var meter = StallMeter()
        meter.begin(now: self.at(0))
        var totals = [10, 30, 50].map { meter.total(now: self.at($0)) }
        meter.end(now: self.at(49))
        totals.append(meter.total(now: self.at(90)))
        #expect(totals == [.zero, .milliseconds(30), .milliseconds(50), .milliseconds(50)])
    }
}
