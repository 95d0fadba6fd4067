import ApusCore
import KafkaPrimitives
import KafkaRecords
import Testing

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

    @Test("Of two logs, only a batch without records may be missing in one", arguments: [false, true], [false, true])
    func missingBatch(isEmpty: Bool, isMissingHere: Bool) throws {
        func observed(_ offsets: [Offset]) throws -> ObservedLog {
            var log = ObservedLog(startingAt: 0)
            for offset in offsets {
                var options = RecordBatchBuilder.Options()
                options.baseOffset = offset
                var builder = RecordBatchBuilder(options)
                builder.append(timestamp: 1, key: nil, value: nil)
                let batch = try RecordBatchView(at: #require(try builder.finish(scratch: CompressionScratch())))
                let stored = isEmpty && offset == 1 ? batch.header.withoutRecords : batch.bytes
                log.follow(start: 0, end: offset + 1, epochs: []) { _, _, _ in stored }
            }
            return log
        }
        let (whole, lacking) = (try observed([0, 1, 2]), try observed([0, 2]))
        let (own, other) = isMissingHere ? (lacking, whole) : (whole, lacking)
        #expect((own.firstDifference(from: other.batches, upTo: 3) == nil) == isEmpty)
    }
}
