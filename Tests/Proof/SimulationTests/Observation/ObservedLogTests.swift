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
}
