import Core
import Log
import SimulatedStorage
import System
import Testing
import Wire

/// Logs of brokers before Kafka 0.11: messages of formats 0 and 1, followed by batches.
@Suite("Logs with old message formats")
struct LegacyLogTests {
    /// Ten messages starting at `offset`, either separate or in a compressed one.
    private func messages(from offset: Offset, magic: Int8, codec: CompressionCodec = .none) throws -> ByteSlice {
        var options = RecordBatchBuilder.Options()
        options.baseOffset = offset
        options.compression = CompressionSetting(codec)
        var builder = RecordBatchBuilder(options)
        for index in 0..<10 {
            builder.append(
                timestamp: 1_600_000_000_000 + Int64(index), key: ByteSlice(Array("k\(index)".utf8)),
                value: ByteSlice([UInt8](repeating: 7, count: 30)))
        }
        let scratch = CompressionScratch()
        let batch = try #require(try builder.finish(scratch: scratch))
        var writer = LegacyRecordsWriter(
            for: .init(magic: magic, firstOffset: offset, bytesMax: .max, largeMessage: .whole))
        try writer.add(batch, scratch: scratch)
        return writer.finish()
    }

    private func oldLog() throws -> ByteSlice {
        ByteSlice(
            try self.messages(from: 0, magic: 0).array + self.messages(from: 10, magic: 0, codec: .gzip).array
                + self.messages(from: 20, magic: 1).array + self.messages(from: 30, magic: 1, codec: .snappy).array)
    }

    private func offsets(_ log: PartitionLog, from offset: Offset) throws -> [Offset] {
        let read = try log.read(from: offset, maxBytes: .max, minOneBatch: true, endOffset: log.logEndOffset)
        var scanner = LogEntryScanner(try #require(try read.bytes))
        var offsets: [Offset] = []
        while let entry = try scanner.next() {
            var records = try EntryRecordIterator(entry, scratch: CompressionScratch())
            while let record = try records.next() { offsets.append(record.offset) }
        }
        return offsets
    }

    @Test("can be recovered, read and appended to", arguments: [true, false])
    func opened(isClean: Bool) throws {
        let fixture = try LogFixture(SimulatedFileSystem())
        let file = try fixture.fileSystem.open("\(fixture.folder)/00000000000000000000.log", .createNew)
        try file.write(try self.oldLog().array, at: 0)
        let log = try fixture.open(isClean: isClean)
        #expect(log.logEndOffset == 40)
        try log.append(5)
        for offset in [0, 5, 9, 20, 29, 40, 43] as [Offset] {
            #expect(try self.offsets(log, from: offset).first { $0 >= offset } == offset)
        }
        #expect(try self.offsets(log, from: 13) == (10..<45).map { Offset($0) })
        #expect(try self.offsets(log, from: 35) == (30..<45).map { Offset($0) })
        #expect(try log.lookup(notOlderThan: 1_600_000_000_005).perform() != nil)
        try log.close()
        #expect(try fixture.open(recoveryPoint: 45, isClean: true).logEndOffset == 45)
    }

    @Test("are replicated byte by byte")
    func copied() throws {
        let old = try self.oldLog()
        var fixture = try LogFixture(SimulatedFileSystem())
        fixture.configuration.segmentBytes = 600
        let log = try fixture.open()
        let rolled = try log.appendAsFollower(old, now: fixture.now).rolled
        #expect(rolled && log.logEndOffset == 40)
        #expect(try log.segmentBaseOffsets.reduce(0) { try $0 + self.offsets(log, from: $1).count } == 40)
        var damaged = old.array
        damaged[damaged.count - 1] ^= 1
        let other = try LogFixture(SimulatedFileSystem()).open()
        #expect(throws: LogError.self) { try other.appendAsFollower(ByteSlice(damaged), now: 0) }
        #expect(throws: LogError.self) { try log.appendAsFollower(old, now: 0) }
        #expect(other.logEndOffset == 0 && log.logEndOffset == 40)
    }

    @Test(
        "are compacted, so that a deleted key does not come back", arguments: [0, 1] as [Int8],
        [CompressionCodec.none, .gzip, .lz4])
    func compacted(magic: Int8, codec: CompressionCodec) throws {
        var fixture = try LogFixture(SimulatedFileSystem())
        fixture.configuration.cleanupPolicy = .compact
        let log = try fixture.open()
        _ = try log.appendAsFollower(try self.oldLog(), now: fixture.now)
        _ = try log.appendAsFollower(try self.messages(from: 40, magic: magic, codec: codec), now: fixture.now)
        try log.put(["k3": nil])
        for now in [1_700_000_000_000, 1_800_000_000_000] as [Timestamp] {
            try log.put(["k9": "new"])
            try log.endSegment()
            #expect(try log.compact(now: now))
        }
        let expected: [Offset] = [40, 41, 42, 44, 45, 46, 47, 48, 52]
        #expect(try self.offsets(log, from: 0) == expected)
        try log.close()
        #expect(try self.offsets(fixture.open(), from: 0) == expected)
    }

    @Test("give an old consumer nothing of a compressed entry that ends before its offset")
    func passedEntry() throws {
        var writer = LegacyRecordsWriter(for: .init(magic: 0, firstOffset: 10, bytesMax: .max, largeMessage: .whole))
        try writer.add(try self.messages(from: 0, magic: 1, codec: .gzip), scratch: CompressionScratch())
        let bytes = writer.finish()
        #expect(bytes.isEmpty)
    }

    @Test("are compacted on a replica that started within a compressed message", arguments: [0, 1] as [Int8])
    func startWithinMessage(magic: Int8) throws {
        var fixture = try LogFixture(SimulatedFileSystem())
        fixture.configuration.cleanupPolicy = .compact
        let log = try fixture.open()
        try log.truncateFully(startingAt: 45)
        _ = try log.appendAsFollower(try self.messages(from: 40, magic: magic, codec: .gzip), now: fixture.now)
        try log.put(["k9": "new"])
        try log.endSegment()
        #expect(try log.compact())
        #expect(log.logStartOffset == 45)
        #expect(try self.offsets(log, from: 45).suffix(5) == [45, 46, 47, 48, 50])
    }
}
