import Core
import Log
import SimulatedStorage
import Testing
import Wire

/// What a consumer reads after the log was rolled, truncated or compacted.
struct ReadAfterChangeTests {
    private let first = BatchWriter(id: 1, isTransactional: true)
    private let second = BatchWriter(id: 2, isTransactional: true)

    private func open() throws -> PartitionLog {
        var fixture = try LogFixture(SimulatedFileSystem())
        fixture.configuration.cleanupPolicy = .compact
        return try fixture.open()
    }

    @Test("A read lists its aborted transactions although their markers are in different segments")
    func abortsInTwoSegments() throws {
        let log = try self.open()
        try log.put(["a": "1"], self.first)
        try log.put(["b": "1"], self.second)
        try log.end(self.first, commit: false)
        try log.endSegment()
        try log.end(self.second, commit: false)
        let read = try log.read(from: 0, maxBytes: .max, minOneBatch: true, endOffset: 4, listsAborted: true)
        #expect(read.abortedTransactions.map(\.firstOffset) == [0, 1])
    }

    @Test("After a truncation, a read finds the new batch at an offset and not the position of the old one")
    func truncatedAndExtended() throws {
        let log = try self.open()
        for _ in 0..<3 { try log.put(["a": "old"]) }
        _ = try log.truncate(to: 1)
        for _ in 0..<2 { try log.put(["a": "a longer value"]) }
        for offset in [1, 2] as [Offset] {
            let read = try log.read(from: offset, maxBytes: 1, minOneBatch: true, endOffset: 3)
            let batch = try RecordBatchView(at: #require(try read.bytes))
            #expect(batch.header.baseOffset == offset && batch.hasValidChecksum)
        }
    }

    @Test("The last batch of the compacted part keeps its header, so that consumers get past it")
    func emptyLastBatch() throws {
        let log = try self.open()
        try log.put(["a": "1"])
        try log.put(["b": "1"], self.first)
        try log.endSegment()
        try log.put(["b": "2"], self.first)
        try log.end(self.first, commit: false)
        #expect(try log.compact())
        #expect(try log.batches().map(\.header.recordCount) == [1, 0, 1, 1])
    }
}
