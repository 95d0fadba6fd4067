import Core
import Metadata
import Testing
import Wire

struct PartitionLagTests {
    private static func lag(_ records: Int64?, _ bytes: Int64?, _ milliseconds: Int64?) -> PartitionLag {
        PartitionLag(records: records, bytes: bytes, milliseconds: milliseconds)
    }

    private static func log(_ first: UnreadLog.First) -> UnreadLog {
        UnreadLog(start: 10, end: 30, first: first, bytes: 500)
    }

    @Test("each measure is unknown, zero or the distance to the end")
    func measures() {
        let cases: [(committed: Offset?, log: UnreadLog?, caughtUpAt: Timestamp?, expected: PartitionLag)] = [
            (20, Self.log(.data(400)), nil, Self.lag(10, 500, 600)),
            (0, Self.log(.data(400)), nil, Self.lag(20, 500, 600)),
            (20, Self.log(.data(400)), 900, Self.lag(10, 500, 100)),
            (20, Self.log(.data(5000)), nil, Self.lag(10, 500, 0)),
            (20, Self.log(.data(.none)), 900, Self.lag(10, 500, nil)),
            (20, Self.log(.unknown), nil, Self.lag(10, 500, nil)),
            (29, Self.log(.nothing), nil, .zero),
            (Offset(.max), Self.log(.unknown), nil, .zero),
            (nil, Self.log(.nothing), nil, .unknown),
            (-1, Self.log(.nothing), nil, .unknown),
            (20, nil, nil, .unknown),
        ]
        let found = cases.map {
            PartitionLag(committed: $0.committed, log: $0.log, now: 1000, caughtUpAt: $0.caughtUpAt)
        }
        #expect(found == cases.map(\.expected))
    }

    @Test("deleted records count only without the log start, and a lag neither is negative nor overflows")
    func records() {
        let cases: [(committed: Offset, end: Offset, logStart: Offset?, expected: Int64)] = [
            (5, 30, nil, 25), (5, 30, 10, 20), (20, 30, 10, 10), (5, 30, 30, 0), (30, 30, nil, 0), (31, 30, nil, 0),
            (Offset(.min), Offset(.max), nil, .max), (Offset(.max), Offset(.min), 0, 0),
        ]
        let found = cases.map { PartitionLag.records(from: $0.committed, to: $0.end, logStart: $0.logStart) }
        #expect(found == cases.map(\.expected))
    }

    @Test("a sample is scaled to the lag")
    func sample() {
        let sample = UnreadSample(firstTime: 400, bytes: 100, offsetCount: 4)
        let found = [10, 31].map { PartitionLag(committed: $0, log: sample.log(from: $0, to: 30), now: 1000) }
        #expect(found == [Self.lag(20, 500, 600), .zero])
    }

    @Test("a total has the sums and the greatest age, and is unknown if a part is")
    func total() {
        #expect(PartitionLag(total: [Self.lag(1, .max, 7), Self.lag(2, 1, 3)]) == Self.lag(3, .max, 7))
        #expect(PartitionLag(total: [Self.lag(1, nil, 7), Self.lag(2, 1, nil)]) == Self.lag(3, nil, nil))
        #expect(PartitionLag(total: []) == .unknown)
    }

    private static func batch(at offset: Offset, producer: ProducerID, isMarker: Bool = false) throws -> [UInt8] {
        var options = RecordBatchBuilder.Options()
        (options.baseOffset, options.producerID, options.producerEpoch) = (offset, producer, 0)
        (options.isTransactional, options.isControl) = (true, isMarker)
        var builder = RecordBatchBuilder(options)
        builder.append(timestamp: Timestamp(100 + offset.rawValue), key: ByteSlice([0, 0, 0, 0]), value: nil)
        return try builder.finish(scratch: CompressionScratch())?.array ?? []
    }

    @Test("a scan passes markers and aborted batches, and needs only the header of the first other batch")
    func scan() throws {
        let aborted = [UnreadScan.Aborted(producerID: 7, firstOffset: 0, lastOffset: 1)]
        let ended = try Self.batch(at: 0, producer: 7) + Self.batch(at: 1, producer: 7, isMarker: true)
        let next = try Self.batch(at: 2, producer: 7)
        #expect(Self.scanned([ended], end: 2, aborted: []) == Self.lag(1, nil, 900))
        #expect(Self.scanned([ended], end: 2, aborted: aborted) == .zero)
        #expect(Self.scanned([ended + next.prefix(60)], end: 3, aborted: aborted) == Self.lag(1, nil, nil))
        #expect(Self.scanned([ended + next.prefix(61)], end: 3, aborted: aborted) == Self.lag(1, nil, 898))
    }

    @Test("aborted records do not count, before or behind the first unread one", arguments: [0, 501])
    func abortedRecords(at offset: Int64) throws {
        let first = Offset(offset == 0 ? 1 : 0)
        let aborted = [UnreadScan.Aborted(producerID: 7, firstOffset: first, lastOffset: first + 500)]
        let batches = try (Int64(0)...501).map {
            try Self.batch(at: Offset($0), producer: $0 == offset ? 8 : 7, isMarker: Offset($0) == first + 500)
        }
        let reads = stride(from: 0, to: 502, by: 50).map { Array(batches[$0...].prefix(50).joined()) }
        #expect(Self.scanned(reads, end: 502, aborted: aborted).records == 1)
    }

    @Test("the time of a record that was read does not count")
    func partlyReadBatch() throws {
        var builder = RecordBatchBuilder(RecordBatchBuilder.Options())
        for time: Timestamp in [100, 900] { builder.append(timestamp: time, key: nil, value: nil) }
        let batch = try builder.finish(scratch: CompressionScratch()) ?? .empty
        let firsts = [Offset(0), 1].map { committed in
            var scan = UnreadScan(UnreadLog(end: 2), from: committed)
            scan.take(batch, aborted: [])
            return scan.log.first
        }
        #expect(firsts == [.data(100), .data(900)])
    }

    /// The lag of offset 0 after those reads that the scan asks for.
    private static func scanned(_ reads: [[UInt8]], end: Offset, aborted: [UnreadScan.Aborted]) -> PartitionLag {
        var scan = UnreadScan(UnreadLog(end: end), from: 0)
        for read in reads where scan.next != nil { scan.take(ByteSlice(read), aborted: aborted) }
        return PartitionLag(committed: 0, log: scan.log, now: 1000)
    }
}
