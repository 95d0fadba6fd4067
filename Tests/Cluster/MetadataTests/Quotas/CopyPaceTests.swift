import Core
import Metadata
import Testing

@Suite("The pace of added replicas")
struct CopyPaceTests {
    private static let start = Instant(nanoseconds: 5_000_000_000)

    @Test("partitions continue in the order in which they copied")
    func turns() {
        var pace = CopyPace(bytesPerSecond: 1000, now: Self.start)
        let turns = [500, 0, 1000].map { pace.copied($0, now: Self.start) }
        let now = Self.start + .milliseconds(100)
        #expect(turns.map { pace.wait(for: $0, now: now).milliseconds } == [400, 400, 1400])
    }

    @Test("idle time earns a quarter of a second")
    func credit() {
        var pace = CopyPace(bytesPerSecond: 1000, now: Self.start)
        let now = Self.start + .seconds(3600)
        let turn = pace.copied(1000, now: now)
        #expect(pace.wait(for: turn, now: now) == .milliseconds(750))
    }

    @Test("a turn comes also if the limit was removed and set again")
    func renewed() {
        var earlier = CopyPace(bytesPerSecond: 1000, now: Self.start)
        let turn = earlier.copied(1_000_000, now: Self.start)
        var pace = CopyPace(bytesPerSecond: 1000, now: Self.start)
        #expect(pace.wait(for: turn, now: Self.start) == .zero)
    }

    @Test("a higher limit frees those that wait")
    func raised() {
        var pace = CopyPace(bytesPerSecond: 1, now: Self.start)
        let turn = pace.copied(1_000_000, now: Self.start)
        pace.setLimit(bytesPerSecond: .max, now: Self.start)
        #expect(pace.wait(for: turn, now: Self.start) == .zero)
    }
}
