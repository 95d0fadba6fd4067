import Testing

@testable import Replicas

@Suite("The logs that keep written batches")
struct KeepingLogsTests {
    @Test("a log counts with its latest size, until it has been idle for a whole interval")
    func idle() {
        var logs = KeepingLogs<String>()
        logs.written("a", keeping: 100)
        logs.written("b", keeping: 20)
        logs.written("a", keeping: 5)
        #expect(logs.removeIdle() == [])
        #expect(logs.byteCount == 25)
        logs.written("b", keeping: 30)
        #expect(logs.removeIdle() == ["a"])
        #expect(logs.byteCount == 30)
        logs.written("c", keeping: 1)
        #expect(logs.removeAll().sorted() == ["b", "c"])
        #expect(logs.byteCount == 0)
    }
}
