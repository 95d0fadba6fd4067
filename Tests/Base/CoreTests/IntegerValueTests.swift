import Core
import Testing

@Suite("Integer value types")
struct IntegerValueTests {
    @Test("out of range values are clamped")
    func clamped() {
        #expect(Offset(.max) + 1 == Offset(.max))
        #expect(Offset(.min) - 1 == Offset(.min))
        #expect(Timestamp(.max) - Timestamp(-1) == .max)
        #expect(Timestamp(.min) - Timestamp(1) == .min)
        #expect(Timestamp(0) - .min == Timestamp(.max))
        #expect(LeaderEpoch(.max) + 1 == LeaderEpoch(.max))
    }

    @Test("every node id has a place")
    func places() {
        #expect([0, 1, 2, 3, 4].map { NodeID($0).place(among: 3) } == [0, 1, 2, 0, 1])
        for id: Int32 in [-1, -2, -5, .min, .max] { #expect((0..<3).contains(NodeID(id).place(among: 3))) }
    }

    @Test("an interval that overflows is the longest one")
    func intervals() {
        #expect(Interval.seconds(.max) == Interval(nanoseconds: .max))
        #expect(Interval(nanoseconds: .max) + .seconds(1) == Interval(nanoseconds: .max))
        #expect(Instant(nanoseconds: 5) + Interval(nanoseconds: .max) == .distantFuture)
        #expect(Instant(nanoseconds: .min) - Instant(nanoseconds: 1) == Interval(nanoseconds: .min))
    }
}
