import Core
import Testing
import Wire

@testable import Simulation

struct ObservedLogTests {
    @Test("A log that starts within a batch agrees with itself after a restart has set its start back")
    func startWithinBatch() throws {
        var options = RecordBatchBuilder.Options()
        options.baseOffset = 7
        var builder = RecordBatchBuilder(options)
        for value: UInt8 in [1, 2] { builder.append(timestamp: 1, key: nil, value: ByteSlice([value])) }
        let stored = try #require(try builder.finish(scratch: CompressionScratch()))
        func observed(from start: Offset) -> BatchList {
            var log = ObservedLog(startingAt: start)
            log.follow(start: start, end: 9, epochs: []) { _, _, _ in stored }
            return log.batches
        }
        #expect(observed(from: 8).batches.map(\.baseOffset) == [7])
        #expect(observed(from: 8) == observed(from: 7))
    }

    @Test("A follower that starts again within a batch has that batch in place of its earlier ones")
    func restartWithinBatch() throws {
        func batch(count: Int) throws -> ByteSlice {
            var builder = RecordBatchBuilder(RecordBatchBuilder.Options())
            for _ in 0..<count { builder.append(timestamp: 1, key: nil, value: nil) }
            return try #require(try builder.finish(scratch: CompressionScratch()))
        }
        let (dropped, copied) = try (batch(count: 1), batch(count: 2))
        var log = ObservedLog(startingAt: 0)
        log.follow(start: 0, end: 1, epochs: []) { _, _, _ in dropped }
        log.follow(start: 1, end: 2, epochs: []) { _, _, _ in copied }
        let ends: [Offset] = log.batches.batches.map(\.endOffset)
        #expect(ends == [2])
    }

    @Test("Of two logs, only a batch without records may be missing in one")
    func missingBatch() throws {
        func observed(_ offsets: [Offset], empty: Offset? = nil) throws -> ObservedLog {
            var log = ObservedLog(startingAt: 0)
            for offset in offsets {
                var options = RecordBatchBuilder.Options()
                options.baseOffset = offset
                var builder = RecordBatchBuilder(options)
                builder.append(timestamp: 1, key: nil, value: nil)
                let batch = try RecordBatchView(at: #require(try builder.finish(scratch: CompressionScratch())))
                let stored = offset == empty ? batch.header.withoutRecords : batch.bytes
                log.follow(start: 0, end: offset + 1, epochs: []) { _, _, _ in stored }
            }
            return log
        }
        func conflicts(_ one: ObservedLog, _ other: ObservedLog) -> Int {
            [(one, other), (other, one)].count { $0.firstDifference(from: $1.batches, upTo: 3) != nil }
        }
        let (whole, emptied, lacking) = try (observed([0, 1, 2]), observed([0, 1, 2], empty: 1), observed([0, 2]))
        #expect(conflicts(emptied, lacking) == 0)
        #expect(conflicts(whole, lacking) == 2)
        #expect(conflicts(whole, emptied) == 2)
    }
}
