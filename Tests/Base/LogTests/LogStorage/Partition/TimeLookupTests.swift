import Core
import Log
import SimulatedStorage
import Testing
import Wire

@Suite("A search by time")
struct TimeLookupTests {
    private typealias Match = TimeLookup.Match

    private func append(_ records: [(key: UInt8, time: Int64)], to log: PartitionLog) throws {
        var builder = RecordBatchBuilder(RecordBatchBuilder.Options())
        for (key, time) in records {
            builder.append(timestamp: Timestamp(time), key: ByteSlice([key]), value: ByteSlice([0]))
        }
        let view = try RecordBatchView(at: try #require(try builder.finish(scratch: CompressionScratch())))
        _ = try log.appendAsLeader(LeaderBatch(header: view.header, records: view.records), leaderEpoch: 0, now: 0)
    }

    @Test("goes on after a batch whose only match is deleted")
    func deletedMatch() throws {
        let log = try LogFixture(SimulatedFileSystem()).open()
        try self.append([(0, 50), (0, 10)], to: log)
        try self.append([(0, 60)], to: log)
        _ = try log.advanceLogStart(to: 1)
        #expect(try log.lookup(notOlderThan: 40).perform() == Match(offset: 2, timestamp: 60))
    }

    @Test("finds what reading the whole log finds, from every log start offset", arguments: 0..<12 as Range<UInt64>)
    func likeReading(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        var fixture = try LogFixture(SimulatedFileSystem())
        fixture.configuration.cleanupPolicy = [.compact, .delete]
        fixture.configuration.segmentBytes = 400
        fixture.configuration.indexIntervalBytes = 100
        let log = try fixture.open()
        for _ in 0..<16 {
            let records = (0..<Int.random(in: 1...3, using: &random)).map { _ in
                (key: UInt8.random(in: 0..<20, using: &random), time: Int64.random(in: 1...20, using: &random))
            }
            try self.append(records, to: log)
        }
        if seed % 2 == 0 { try log.compact() }
        var all: [Match] = []
        for batch in try log.batches() {
            var iterator = try RecordIterator(batch, scratch: CompressionScratch())
            while let record = try iterator.next() {
                all.append(Match(offset: record.offset, timestamp: record.timestamp))
            }
        }
        for start in 0...log.logEndOffset.rawValue {
            _ = try log.advanceLogStart(to: Offset(start))
            let visible = all.filter { $0.offset >= Offset(start) }
            for time: Int64 in [0, 5, 10, 15, 18, 20, 21] {
                let found = try log.lookup(notOlderThan: Timestamp(time)).perform()
                #expect(found == visible.first { $0.timestamp >= Timestamp(time) }, "start \(start), time \(time)")
            }
            let largest = visible.map(\.timestamp).max()
            #expect(try log.lookupNewest().perform() == visible.first { $0.timestamp == largest }, "start \(start)")
        }
    }
}
