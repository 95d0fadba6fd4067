import Core
import Messages
import Testing
import Wire

@testable import RecordsAPI

/// A log with gaps, markers and records of very different sizes, and a leader that answers fetches from it.
private struct RandomLog {
    private var batches: [RecordBatchView] = []
    private(set) var records: [(offset: Offset, isMatch: Bool)] = []
    let start: Offset
    private(set) var end: Offset

    init(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        self.start = Offset(.random(in: 0...1000, using: &random))
        self.end = self.start
        let scratch = CompressionScratch()
        for _ in 0..<Int.random(in: 0...25, using: &random) {
            var options = RecordBatchBuilder.Options()
            options.baseOffset = self.end + ([0, 0, 0, 5, 1 << 40].randomElement(using: &random) ?? 0)
            options.isControl = Int.random(in: 0..<5, using: &random) == 0
            var builder = RecordBatchBuilder(options)
            for _ in 0..<(options.isControl ? 1 : Int.random(in: 1...6, using: &random)) {
                let (offset, isMatch) = (
                    builder.nextOffset + .random(in: 0...1, using: &random), Bool.random(using: &random)
                )
                let value = [UInt8](
                    repeating: isMatch ? 0x78 : 0, count: [1, 1, 3000].randomElement(using: &random) ?? 1)
                builder.append(offset: offset, timestamp: 1, key: ByteSlice([0, 0, 0, 1]), value: ByteSlice(value))
                if !options.isControl { self.records.append((offset, isMatch)) }
            }
            self.end = builder.nextOffset
            self.batches.append(try RecordBatchView(at: try builder.finish(scratch: scratch) ?? .empty))
        }
    }

    func answer(_ fetch: FetchRequest.FetchPartition) -> FetchResponse.PartitionData {
        var answer = FetchResponse.PartitionData()
        (answer.logStartOffset, answer.highWatermark, answer.lastStableOffset) = (self.start, self.end, self.end)
        guard (self.start...self.end).contains(fetch.fetchOffset) else {
            answer.errorCode = .offsetOutOfRange
            return answer
        }
        let later = self.batches.filter { $0.header.nextOffset > fetch.fetchOffset }
        let count = max(later.first?.sizeInBytes ?? 0, Int(fetch.partitionMaxBytes))
        var bytes: [UInt8] = []
        for batch in later where bytes.count < count { bytes += batch.bytes.array }
        answer.records = .bytes(ByteSlice(Array(bytes[..<min(count, bytes.count)])))
        return answer
    }
}

struct PartitionReaderTests {
    @Test("a read scans no further partition when its matches fill their memory")
    func footprint() throws {
        let scratch = CompressionScratch()
        var builder = RecordBatchBuilder(RecordBatchBuilder.Options())
        let headers = [RecordHeader](repeating: RecordHeader(key: .empty, value: nil), count: 10_000)
        builder.append(timestamp: 1, key: ByteSlice.empty, value: ByteSlice.empty, headers: headers)
        var answer = FetchResponse.PartitionData()
        (answer.logStartOffset, answer.highWatermark) = (0, 1)
        answer.records = .bytes(try builder.finish(scratch: scratch) ?? .empty)
        let start = ReadCursor.Position(partition: 0, offset: 0, epoch: .unknown)
        var scan = BatchScan(filter: RecordFilter(), isBackward: false, readsCommitted: false, limit: 1)
        var matchCounts: [Int] = []
        for _ in 0..<100 {
            var reader = PartitionReader(start, isBackward: false, fetchBytes: 200)
            reader.take(answer, &scan, scratch)
            #expect(reader.cursor.offset == 0)
            matchCounts.append(reader.queue.count)
        }
        #expect(matchCounts.first == 1)
        #expect(matchCounts.last == 0)
    }

    @Test("matches that find no room are on a later page", arguments: 1...5 as ClosedRange<UInt64>, [false, true])
    func refusedMatches(seed: UInt64, isBackward: Bool) throws {
        let log = try RandomLog(seed: seed)
        let scratch = CompressionScratch()
        var position = ReadCursor.Position(partition: 0, offset: isBackward ? Offset(.max) : 0, epoch: .unknown)
        var found: [Offset] = []
        for page in 0..<1000 {
            let capacity: Int = page % 3 * 6000
            var reader = PartitionReader(position, isBackward: isBackward, fetchBytes: 20_000)
            var scan = BatchScan(filter: RecordFilter(), isBackward: isBackward, readsCommitted: true, limit: 100)
            scan.claim = MatchMemory.Claim(on: MatchMemory(capacity: capacity), for: Account(of: "acme"))
            for _ in 0..<5000 {
                guard reader.queue.isEmpty, !reader.isExhausted, !scan.isRefused else { break }
                reader.take(log.answer(reader.fetch), &scan, scratch)
            }
            if capacity == 0 { #expect(reader.queue.isEmpty) }
            found += reader.queue.map(\.offset)
            reader.queue = []
            position = reader.cursor
            if reader.isExhausted { break }
        }
        if isBackward { found.reverse() }
        let expected: [Offset] = log.records.map(\.offset)
        #expect(found == expected)
    }

    @Test(
        "reads in both directions return each match once and end, wherever a page ends",
        arguments: 1...20 as ClosedRange<UInt64>)
    func pages(seed: UInt64) throws {
        let (log, scratch) = (try RandomLog(seed: seed), CompressionScratch())
        for (isBackward, text) in [(false, nil), (true, nil), (false, "x"), (true, "x")] as [(Bool, String?)] {
            let filter = try RecordFilter(text: text, regex: nil, ignoresCase: false, parts: [.value])
            var position = ReadCursor.Position(partition: 0, offset: isBackward ? Offset(.max) : 0, epoch: .unknown)
            var (found, fetches, isDone) = ([Offset](), 0, false)
            while !isDone, fetches < 5000 {
                var reader = PartitionReader(position, isBackward: isBackward, fetchBytes: 200)
                var scan = BatchScan(filter: filter, isBackward: isBackward, readsCommitted: true, limit: 4)
                while reader.queue.isEmpty, !reader.isExhausted, fetches < 5000 {
                    reader.take(log.answer(reader.fetch), &scan, scratch)
                    fetches += 1
                }
                found += reader.queue.prefix(3).map(\.offset)
                reader.queue = reader.queue.dropFirst(3)
                (position, isDone) = (reader.cursor, reader.queue.isEmpty && reader.isExhausted)
            }
            let expected = log.records.filter { text == nil || $0.isMatch }.map(\.offset)
            #expect(isDone && found == (isBackward ? expected.reversed() : expected), "seed \(seed)")
        }
    }
}
