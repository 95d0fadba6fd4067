import Core
import Log
import SimulatedStorage
import System
import Testing

@Suite("Where the written batches of a log are")
struct KeptBatchesTests {
    private let disk = SimulatedFileSystem()
    private let log: PartitionLog

    init() throws {
        self.log = try LogFixture(self.disk).open()
        try self.log.deferChanges()
    }

    /// Writes three batches together.
    private func write(keeping kept: PartitionLog.KeptBatches, valueSize: Int = 100_000) throws {
        for _ in 0..<3 { try self.log.append(valueSize: valueSize) }
        try self.log.changes.settle()
        self.log.noteWritten(keeping: kept)
    }

    private func areInMemory() throws -> [Bool] {
        try (0..<self.log.logEndOffset.rawValue).map { offset in
            let read = try self.log.read(from: Offset(offset), maxBytes: 1, minOneBatch: true, endOffset: Offset(.max))
            return read.region?.owner.isInMemory == true
        }
    }

    @Test("a leader keeps batches in memory until they are committed")
    func uncommitted() throws {
        try self.write(keeping: .uncommitted)
        #expect(try self.areInMemory() == [true, true, true])
        self.log.highWatermarkAdvanced(to: 2)
        #expect(try self.areInMemory() == [false, false, true])
        #expect(try self.log.everything().count == 3)
        self.log.noteWritten()
        #expect(self.log.keptByteCount == 0)
    }

    @Test("a follower keeps only the latest bytes, and the high watermark releases no unwritten batch")
    func latest() throws {
        try self.write(keeping: .latest)
        #expect(self.log.keptByteCount == RecycledBlocks.blockBytes)
        self.log.noteWritten(keeping: .uncommitted)
        try self.log.append(valueSize: 200_000)
        self.log.highWatermarkAdvanced(to: 4)
        #expect(try self.areInMemory() == [false, false, false, true])
    }

    @Test("only a durable log without readers bypasses the page cache", arguments: [false, true], [false, true])
    func bypass(isDurable: Bool, hasReaders: Bool) throws {
        self.log.configuration.isDurable = isDurable
        self.log.hasReaders = hasReaders
        try self.write(keeping: .none, valueSize: 300_000)
        let bypasses = isDurable && !hasReaders
        #expect((self.disk.cachedByteCount(of: "topic-0") < 100_000) == bypasses)
        #expect(try self.log.everything().count == 3)
    }
}
