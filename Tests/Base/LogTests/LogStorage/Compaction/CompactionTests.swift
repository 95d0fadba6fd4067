import Core
import Log
import SimulatedStorage
import System
import Testing
import Wire

@Suite("A compacted log")
struct CompactionTests {
    private static func fixture() throws -> LogFixture {
        var fixture = try LogFixture(SimulatedFileSystem())
        fixture.configuration.cleanupPolicy = .compact
        return fixture
    }

    @Test("keeps the latest record of each key at its offset", arguments: CompressionCodec.allCases)
    func newest(codec: CompressionCodec) throws {
        let log = try Self.fixture().open()
        let writer = BatchWriter(codec: codec)
        try log.put(["a": "1", "b": "1", "c": "1"], writer)
        try log.put(["a": "2"], writer)
        try log.endSegment()
        try log.put(["b": "2", "d": "1"], writer)
        try log.endSegment()
        try log.put(["a": "3"], writer)
        #expect(try log.compact())
        #expect(
            try log.records() == [
                KeyedRecord(2, "c", "1"), KeyedRecord(3, "a", "2"), KeyedRecord(4, "b", "2"), KeyedRecord(5, "d", "1"),
                KeyedRecord(6, "a", "3"),
            ])
        #expect(log.segmentBaseOffsets == [0, 6])
        #expect(log.compactedEnd == 6)
        #expect(try !log.compact())
        // A fetch from an offset in a gap returns the batch that covers or follows it.
        #expect(try log.headers(from: 0, maxBytes: 1).first?.baseOffset == 0)
        #expect(try log.headers(from: 1, maxBytes: 1).first?.lastOffset == 2)
    }

    @Test("is read past the page cache with batches of any size", arguments: [2400, 1 << 20])
    func uncached(keyBytes: Int) throws {
        let folder = try TemporaryFolder()
        var fixture = try LogFixture(PosixFileSystem(), folder: "\(folder.path)/table-0")
        fixture.configuration.cleanupPolicy = .compact
        let log = try fixture.open()
        var random = SeededRandom(seed: 1)
        var newest: [Int: KeyedRecord] = [:]
        // The smaller map has bits for the first 1,600 offsets only.
        for offset: Int64 in 0..<1650 {
            let key = Int.random(in: 0..<80, using: &random)
            let size = Int.random(in: 1...(offset % 40 == 0 ? 200_000 : 500), using: &random)
            let value = String(repeating: "\(offset % 10)", count: size)
            try log.put(["\(key)": value])
            newest[key] = KeyedRecord(Offset(offset), "\(key)", value)
        }
        try log.endSegment()
        try log.flush()
        try fixture.fileSystem.open("\(fixture.folder)/00000000000000000000.log", .readOnly).evict()
        var memory = CompactionMemory(keyBytes: keyBytes, bufferBytes: 0)
        memory.cachedBytesMax = 0
        try log.compact(memory: memory)
        #expect(try log.records() == newest.values.sorted { $0.offset < $1.offset })
        withExtendedLifetime(folder) {}
    }

    @Test("is behind if it grows by a quarter during a pass, or has too many keys")
    func behind() throws {
        let log = try Self.fixture().open()
        for key in 0..<100 { try log.put(["\(key)": "1"]) }
        try log.endSegment()
        let ticket = try #require(log.prepareCompaction(lastStableOffset: 100, durableEnd: 100, now: 0))
        let pass = CompactionPass(ticket, memory: CompactionMemory(), secret: (1, 2))
        #expect([120, 130].map(pass.isBehind) == [false, true])
        let small = CompactionPass(ticket, memory: CompactionMemory(keyBytes: 480), secret: (1, 2))
        #expect([100, 110].map(small.isBehind) == [false, true])
        _ = try small.step(bytesMax: 1)
        #expect(small.isBehind(logEndOffset: 100))
    }

    @Test("keeps its records if the checkpoint with its recovery point is lost")
    func lostCheckpoint() throws {
        let fixture = try Self.fixture()
        let log = try fixture.open()
        for value in 0..<3 { try log.put(["a": "\(value)"]) }
        try log.endSegment()
        for key in ["b", "b", "c"] { try log.put([key: "1"]) }
        try log.endSegment()
        try log.compact()
        let records = try log.records()
        #expect(records.map(\.offset) == [2, 4, 5])
        #expect(try fixture.open(recoveryPoint: 0).records() == records)
    }

    @Test("records keep timestamps, headers and sequence numbers, and complete batches keep their bytes")
    func bytes() throws {
        let log = try Self.fixture().open()
        try log.put(["a": "1", "b": "1", "c": "1"], BatchWriter(id: 7, timestamp: 1000))
        try log.put(["d": "1", "e": "1"], BatchWriter(id: 7, timestamp: 2000))
        try log.put(["a": "2", "f": "1"], BatchWriter(logAppendTime: 5000))
        try log.endSegment()
        let before = try log.batches()
        try log.compact()
        let after = try log.batches()
        #expect(after[1].bytes == before[1].bytes)
        #expect(after[2].bytes == before[2].bytes)
        #expect(after[0].header.baseOffset == 0 && after[0].header.lastOffset == 2)
        #expect(after[0].header.maxTimestamp == 1002 && after[0].header.recordCount == 2)
        var iterator = try RecordIterator(after[0], scratch: CompressionScratch())
        let record = try #require(try iterator.next())
        #expect(record.offset == 1 && record.timestamp == 1001 && record.sequence == 1)
    }

    @Test("a tombstone survives the first pass, and is removed by a later one after its retention")
    func tombstones() throws {
        var fixture = try Self.fixture()
        fixture.configuration.deleteRetentionMilliseconds = 0
        let log = try fixture.open()
        try log.put(["a": "1", "b": "1"])
        try log.put(["a": nil, "c": "1"])
        try log.endSegment()
        try log.compact(now: 5_000)
        let left = [KeyedRecord(1, "b", "1"), KeyedRecord(2, "a", nil), KeyedRecord(3, "c", "1")]
        #expect(try log.records() == left)
        let stamped = try #require(try log.batches().last)
        #expect(stamped.header.hasDeleteHorizon && stamped.header.baseTimestamp == 5_000)
        var iterator = try RecordIterator(stamped, scratch: CompressionScratch())
        #expect(try iterator.next()?.timestamp == 1_700_000_000_000)
        #expect(try !log.compact(now: 50_000))
        #expect(try log.records() == left)
        try log.put(["d": "1"])
        try log.endSegment()
        try log.compact(now: 50_000)
        #expect(try log.records().map(\.key) == ["b", "c", "d"])
    }

    @Test("a tombstone is kept for delete.retention.ms")
    func deleteRetention() throws {
        var fixture = try Self.fixture()
        fixture.configuration.deleteRetentionMilliseconds = 1000
        let log = try fixture.open()
        for (time, tombstones) in [(5_000, 1), (5_999, 1), (6_000, 0)] as [(Timestamp, Int)] {
            try log.put(time == 5_000 ? ["a": nil] : ["b": "1"])
            try log.endSegment()
            try log.compact(now: time)
            #expect(try log.records().filter { $0.value == nil }.count == tombstones)
        }
    }

    @Test("an aborted newer value does not replace the committed older one")
    func aborted() throws {
        let log = try Self.fixture().open()
        let writer = BatchWriter(id: 3, isTransactional: true)
        try log.put(["a": "1", "b": "1"])
        try log.put(["a": "aborted"], writer)
        try log.end(writer, commit: false)
        try log.put(["b": "2"], writer)
        try log.end(writer, commit: true)
        try log.endSegment()
        try log.compact()
        #expect(try log.newestValues() == ["a": "1", "b": "2"])
        for round in 0..<4 {
            try log.put(["z": "\(round)"])
            try log.endSegment()
            try log.compact()
            #expect(try log.newestValues() == ["a": "1", "b": "2", "z": "\(round)"])
        }
    }

    @Test("a marker is kept as long as records of its transaction, and then for delete.retention.ms")
    func markers() throws {
        var fixture = try Self.fixture()
        fixture.configuration.deleteRetentionMilliseconds = 1000
        let log = try fixture.open()
        let writer = BatchWriter(id: 3, isTransactional: true)
        try log.put(["a": "1"], writer)
        try log.end(writer, commit: true)
        try log.put(["b": "1"], writer)
        try log.end(writer, commit: false)
        // Neither of them is the last batch of the producer.
        try log.put(["c": "1"], writer)
        try log.end(writer, commit: true)
        func markers(after now: Timestamp, _ key: KeyValuePairs<String, String?>) throws -> [Offset] {
            try log.put(key)
            try log.endSegment()
            try log.compact(now: now)
            return try log.batches().filter { $0.header.isControl && $0.header.recordCount > 0 }.map(
                \.header.baseOffset)
        }
        #expect(try markers(after: 1_000, ["x": "1"]) == [1, 3, 5])
        #expect(log.abortedTransactions(from: 0, to: log.logEndOffset).map(\.lastOffset) == [3])
        // The first pass removed the aborted record. Its marker now gets a deletion time.
        #expect(try markers(after: 2_000, ["a": "2"]) == [1, 3, 5])
        #expect(log.abortedTransactions(from: 0, to: log.logEndOffset).isEmpty)
        #expect(try markers(after: 2_999, ["x": "2"]) == [1, 3, 5])
        #expect(try markers(after: 3_000, ["x": "3"]) == [1, 5])
        #expect(try markers(after: 4_000, ["x": "4"]) == [5])
    }

    @Test("an open transaction stops compaction at its segment, also for other producers")
    func openTransaction() throws {
        let log = try Self.fixture().open()
        let writer = BatchWriter(id: 3, isTransactional: true)
        try log.put(["a": "1"])
        try log.put(["a": "2"])
        try log.endSegment()
        try log.put(["a": "3"])
        try log.put(["t": "1"], writer)
        try log.endSegment()
        try log.put(["a": "4"])
        try log.endSegment()
        try log.compact()
        #expect(log.compactedEnd == 2)
        #expect(try log.records().filter { $0.key == "a" }.map(\.value) == ["2", "3", "4"])
        try log.end(writer, commit: true)
        try log.compact()
        #expect(try log.records().filter { $0.key == "a" }.map(\.value) == ["4"])
    }

    @Test("records at or above the high watermark are not compacted")
    func highWatermark() throws {
        let log = try Self.fixture().open()
        for _ in 0..<2 {
            try log.put(["a": "1"])
            try log.put(["a": "2"])
            try log.endSegment()
        }
        try log.compact(highWatermark: 3)
        #expect(log.compactedEnd == 2)
        #expect(try log.records().map(\.offset) == [1, 2, 3])
    }

    @Test("a producer without remaining records continues with its next sequence number after a restart")
    func producers() throws {
        let fixture = try Self.fixture()
        let log = try fixture.open()
        let writer = BatchWriter(id: 9)
        try log.put(["a": "1"], writer)
        try log.put(["a": "2", "b": "1"], writer)
        try log.put(["a": "3", "b": "2"])
        try log.endSegment()
        try log.compact()
        #expect(try log.records().map(\.offset) == [3, 4])
        #expect(try log.batches().map(\.header.producerID) == [9, .none])
        try log.flush()
        // Without the snapshots only the log contains the state.
        for name in try fixture.fileNames where name.hasSuffix(".snapshot") {
            try fixture.fileSystem.remove("\(fixture.folder)/\(name)")
        }
        let again = try fixture.open(recoveryPoint: log.recoveryPoint)
        #expect(again.producerStates[9]?.lastSequence == 2)
        let skipping = try BatchWriter(id: 9, sequence: 5).batch([("a", "4")])
        let outcome = try again.appendAsLeader(skipping, leaderEpoch: 0, now: 0).outcome
        #expect(outcome == .refused(.outOfOrderSequenceNumber))
        #expect(try again.put(["a": "4"], writer) == .appended(baseOffset: 5, lastOffset: 5))
    }

    @Test(
        "the log end offset is unchanged after a restart, even if the last records were removed",
        arguments: [true, false])
    func endOffset(isClean: Bool) throws {
        let fixture = try Self.fixture()
        let log = try fixture.open()
        let writer = BatchWriter(id: 3, isTransactional: true)
        try log.put(["a": "1"])
        try log.put(["b": "1"], writer)
        try log.end(writer, commit: false)
        try log.endSegment()
        try log.compact()
        #expect(log.logEndOffset == 3)
        if isClean { try log.close() } else { try log.flush() }
        let again = try fixture.open(recoveryPoint: 3, isClean: isClean)
        #expect(again.logEndOffset == 3)
        #expect(try again.records() == [KeyedRecord(0, "a", "1")])
        // A reader can pass the gap at the end.
        #expect(try again.headers(from: 1).last?.nextOffset == 3)
        // Without a checkpoint the recovery reads the whole log and finds no errors.
        #expect(try fixture.open().logEndOffset == 3)
    }

    @Test("more keys than fit into memory need several passes without any loss", arguments: [1, 7, 40])
    func smallMemory(keys: Int) throws {
        let log = try Self.fixture().open()
        let writer = BatchWriter(id: 3, isTransactional: true)
        for round in 0..<3 {
            for key in 0..<20 {
                try log.put(["\(key)": "\(round)", "\(key + 20)": "\(round)"])
                if key % 8 == 3 {
                    // Aborted records in the copied part remain invisible.
                    try log.put(["\(key)": "aborted"], writer)
                    try log.end(writer, commit: false)
                }
            }
            try log.endSegment()
        }
        let memory = CompactionMemory(keyBytes: 24 * (keys + 1), loadFactor: 0.95)
        var passes = 0
        let newest = try log.newestValues()
        while try log.compact(memory: memory) {
            passes += 1
            #expect(try log.newestValues() == newest)
            #expect(try !log.records().contains { $0.value == "aborted" })
        }
        #expect(passes >= 40 / keys)
        #expect(log.compactedEnd == log.logEndOffset)
        #expect(newest.count == 40)
    }

    @Test("records without keys, from before the topic was compacted, are removed")
    func keyless() throws {
        let log = try Self.fixture().open()
        try log.append(3)
        try log.put(["a": "1"])
        try log.endSegment()
        try log.compact()
        #expect(try log.records() == [KeyedRecord(3, "a", "1")])
    }

    @Test("a truncation below compacted records ends the running compaction and is remembered")
    func truncation() throws {
        let log = try Self.fixture().open()
        for _ in 0..<3 {
            try log.put(["a": "1"])
            try log.put(["a": "2"])
            try log.endSegment()
        }
        try log.compact()
        #expect(log.compactedEnd == 6)
        try log.put(["a": "3"])
        try log.put(["a": "3"])
        try log.endSegment()
        try log.flush()
        let ticket = try #require(log.prepareCompaction(lastStableOffset: 8, durableEnd: 8, now: 0))
        let pass = CompactionPass(ticket, memory: CompactionMemory(), secret: (1, 2))
        var replacement: SegmentReplacement?
        while replacement == nil { replacement = try pass.step(bytesMax: 1).replacement }
        _ = try log.truncate(to: 7)
        #expect(!log.isCurrent(ticket))
        #expect(try !log.replace(try #require(replacement)))
        try pass.discard()
        #expect(log.logEndOffset == 7)
        #expect(log.compactedEnd == 6)
    }

    @Test("a corrupt batch ends the pass without affecting other records")
    func damage() throws {
        let fileSystem = SimulatedFileSystem()
        var fixture = try LogFixture(fileSystem)
        fixture.configuration.cleanupPolicy = .compact
        let log = try fixture.open()
        try log.put(["a": "1"])
        try log.endSegment()
        try log.put(["b": "2"])
        try log.endSegment()
        // Flips a bit of the key: b becomes a.
        let path = "\(fixture.folder)/00000000000000000001.log"
        let content = try #require(fileSystem.content(of: path))
        fileSystem.corrupt(path, at: try #require(content.lastIndex(of: UInt8(ascii: "b"))), flipping: 3)
        #expect(throws: LogError(.corruptBatch, "")) { try log.compact() }
        #expect(try log.headers(from: 0).first?.recordCount == 1)
    }

    @Test("an older record does not replace the newest because of a wrong base offset")
    func wrongOffset() throws {
        let fileSystem = SimulatedFileSystem()
        var fixture = try LogFixture(fileSystem)
        fixture.configuration.cleanupPolicy = .compact
        let log = try fixture.open()
        try log.put(["a": "1"])
        try log.put(["a": "2"])
        try log.endSegment()
        // The checksum does not cover the base offset: 0 becomes 2.
        fileSystem.corrupt("\(fixture.folder)/00000000000000000000.log", at: 7, flipping: 2)
        #expect(throws: LogError(.corruptBatch, "")) { try log.compact() }
    }

    @Test("does not take new records for compacted because of a checkpoint from before a truncation")
    func outdatedCheckpoint() throws {
        let log = try Self.fixture().open()
        log.compacted(to: 2)
        for value in ["1", "2"] { try log.put(["a": value]) }
        try log.put(["b": "1"])
        try log.endSegment()
        #expect(try log.compact())
        #expect(try log.records() == [KeyedRecord(1, "a", "2"), KeyedRecord(2, "b", "1")])
    }

    @Test("deletes no segments for a damaged offset in the segment of an interrupted compaction")
    func damagedSwap() throws {
        let fixture = try Self.fixture()
        let log = try fixture.open()
        try log.put(["a": "1"])
        try log.endSegment()
        try log.put(["a": "2"])
        try log.close()
        let first = "\(fixture.folder)/00000000000000000000.log"
        var bytes = try #require(try fixture.fileSystem.contents(of: first, maxBytes: 1000)).array
        bytes[5] = 1
        try fixture.fileSystem.open("\(first).swap", .createNew).write(bytes, at: 0)
        #expect(try fixture.open().records() == [KeyedRecord(0, "a", "1"), KeyedRecord(1, "a", "2")])
        #expect(try fixture.fileNames.contains("00000000000000000000.log.swap.set-aside"))
    }

    @Test("is copied by a new replica from a start within a batch, also across a crash")
    func startWithinBatch() throws {
        let leader = try Self.fixture().open()
        try leader.put(["a": "1", "b": "1", "c": "1"])
        let bytes = try #require(try leader.read(from: 2, maxBytes: .max, minOneBatch: true, endOffset: 3).bytes)
        let fixture = try Self.fixture()
        let follower = try fixture.open()
        try follower.truncateFully(startingAt: 2)
        _ = try follower.appendAsFollower(bytes, now: fixture.now)
        #expect(throws: LogError.self) { try follower.appendAsFollower(bytes, now: fixture.now) }
        for log in [follower, try fixture.open(recoveryPoint: 2, logStartOffset: 2)] {
            #expect([log.logStartOffset, log.logEndOffset] == [2, 3])
            #expect(try log.records().last == KeyedRecord(2, "c", "1"))
        }
    }

    @Test(
        "is overdue although its first dirty batch has no usable time",
        arguments: [-1, 1_900_000_000_000] as [Timestamp])
    func overdueAfterTimeless(first: Timestamp) throws {
        let log = try Self.fixture().open()
        // One batch in each segment.
        log.configuration.segmentBytes = 100
        log.configuration.compactionLagMaxMilliseconds = 1000
        for writer in [BatchWriter(timestamp: first), BatchWriter(timestamp: 1_700_000_000_000)] {
            _ = try log.appendAsLeader(try writer.batch([("a", "1")]), leaderEpoch: 0, now: 1_700_000_000_000)
        }
        try log.put(["a": "2"])
        let need = log.compactionNeed(lastStableOffset: 3, now: 1_700_000_003_000)
        #expect(need.delayMilliseconds == 2000)
    }
}
