import Core
import Simulation
import Testing

struct HostClockTests {
    private let clock = HostClock(drift: -20, start: Instant(nanoseconds: 5_000_000_000), wallStart: 0)

    @Test("Conversions between a host's clock and world time agree")
    func clockRoundTrip() {
        for nanoseconds in [0, 1, 999_999_999, 12_345_678_901] as [Int64] {
            let shown = self.clock.monotonic(at: Instant(nanoseconds: nanoseconds))
            #expect(self.clock.monotonic(at: self.clock.world(at: shown)) == shown)
        }
    }

    @Test("Past instants map to the start of the world, and the distant future stays distant")
    func clockLimits() {
        #expect(self.clock.world(at: Instant(nanoseconds: .min)) == Instant(nanoseconds: 0))
        #expect(self.clock.world(at: Instant(nanoseconds: 4_999_999_999)) == Instant(nanoseconds: 0))
        #expect(self.clock.world(at: .distantFuture) == .distantFuture)
    }
}
