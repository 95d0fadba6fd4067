import Core
import Metadata
import Testing

@Suite("Replication throttling")
struct ReplicationUsageTests {
    private static let start = Instant(nanoseconds: 5_000_000_000)

    @Test("the bytes of one second are free, and more bytes cause a wait")
    func waiting() {
        var usage = ReplicationUsage(windows: .standard)
        usage.limit = 1000
        usage.copied(1000, now: Self.start)
        #expect(usage.wait(now: Self.start) == .zero)
        usage.copied(2000, now: Self.start)
        #expect(usage.wait(now: Self.start) == .seconds(2))
        #expect(usage.wait(now: Self.start + .milliseconds(2500)) == .milliseconds(500))
        #expect(usage.wait(now: Self.start + .seconds(3)) == .zero)
    }

    @Test("without a limit there is no wait")
    func unlimited() {
        var usage = ReplicationUsage(windows: .standard)
        usage.copied(1_000_000, now: Self.start)
        #expect(usage.wait(now: Self.start) == .zero)
    }

    @Test("a broker throttles all partitions or those listed for it")
    func partitions() {
        func listed(_ entries: [String]) -> [Int32] {
            let partitions = ThrottledPartitions(entries, broker: 1)
            return (0..<4).filter { partitions.contains(PartitionIndex($0)) }
        }
        #expect(listed([]) == [])
        #expect(listed(["*"]) == [0, 1, 2, 3])
        #expect(listed(["0:1", "1:2", "3:1"]) == [0, 3])
        #expect(listed(["x:1", "2", "2:1:1"]) == [])
    }
}
