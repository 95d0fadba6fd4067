import Core
import Log
import Replicas
import SimulatedStorage
import System
import Testing
import Wire

@Suite("Which reads of a file are checked")
struct FreshRecordsTests {
    private static let time: Timestamp = 1_700_000_000_000

    /// Whether a consumer's read of one batch, which was appended at `Self.time`, is checked.
    private func isChecked(valueSize: Int, at time: Timestamp?, hadReader: Bool = true) throws -> Bool {
        let partition = try Partition.leader(on: SimulatedFileSystem(), time: Self.time)
        if hadReader { _ = partition.read(at: Self.time) }
        var builder = RecordBatchBuilder(RecordBatchBuilder.Options())
        builder.append(timestamp: Self.time, key: nil, value: ByteSlice([UInt8](repeating: 7, count: valueSize)))
        let view = try RecordBatchView(at: try #require(try builder.finish(scratch: CompressionScratch())))
        _ = partition.append(
            LeaderBatch(header: view.header, records: view.records), requiredAcks: 1, waiter: nil,
            now: Instant(nanoseconds: 0), time: Self.time)
        var reply = partition.read(at: time)
        reply.locateRecords()
        #expect(reply.byteCount > valueSize)
        return reply.records.isUnfinished
    }

    @Test("A large batch is sent without a second pass only while it is fresh")
    func freshness() throws {
        #expect(try !self.isChecked(valueSize: 100_000, at: Self.time + 1000))
        #expect(try self.isChecked(valueSize: 100_000, at: Self.time + 2000))
        #expect(try self.isChecked(valueSize: 100_000, at: nil))
        #expect(try self.isChecked(valueSize: 40_000, at: Self.time))
    }

    @Test("A batch that had no reader when it was appended is checked")
    func withoutReader() throws {
        #expect(try self.isChecked(valueSize: 300_000, at: Self.time, hadReader: false))
    }
}
