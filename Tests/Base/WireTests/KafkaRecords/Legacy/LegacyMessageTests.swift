import Core
import TestSupport
import Testing
import Wire

/// Messages of clients before 0.11 are converted to batches, and batches to these messages.
@Suite("Messages of formats 0 and 1")
struct LegacyMessageTests {
    static let clients = ["0.9", "0.10"]
    static let codecs: [CompressionCodec] = [.none, .gzip, .snappy, .lz4]
    private let scratch = CompressionScratch()
    private let now: Timestamp = 1_700_000_001_000

    /// The output of `generators/LegacyMessages.java`.
    private func expected(_ client: String, from offset: Int64 = 0) -> [PlainRecord] {
        (0..<40).map { index in
            PlainRecord(
                offset: offset + Int64(index),
                timestamp: client == "0.9" ? -1 : 1_700_000_000_000 + Int64(index * 10 - (index % 2) * 5),
                key: index % 4 == 0 ? nil : "key-\(index)",
                value: index % 7 == 6 && index % 4 != 0
                    ? nil : String(repeating: "value-\(index)-", count: 1 + index % 5))
        }
    }

    private func golden(_ client: String, _ codec: CompressionCodec) throws -> ByteSlice {
        try Golden.bytes("java-\(client)-\(codec.name).log")
    }

    private func records(in bytes: ByteSlice) throws -> [PlainRecord] {
        var records: [PlainRecord] = []
        var scanner = LogEntryScanner(bytes)
        while let entry = try scanner.next() {
            var iterator = try EntryRecordIterator(entry, scratch: self.scratch)
            while let record = try iterator.next() { records.append(PlainRecord(record)) }
        }
        #expect(scanner.position == bytes.count)
        return records
    }

    /// The batch as the leader stores it.
    private func stored(_ batch: ValidatedBatch, at offset: Offset) -> ByteSlice {
        var front = [UInt8](repeating: 0, count: RecordBatchHeader.size)
        front.withUnsafeMutableBytes { buffer in
            guard let start = buffer.baseAddress else { return }
            batch.patch(baseOffset: offset, leaderEpoch: 3).write(for: batch.batch, to: start)
        }
        return ByteSlice(front + batch.batch.records.array)
    }

    private func converted(
        _ bytes: ByteSlice, magic: Int8, from offset: Offset = 0, bytesMax: Int = .max,
        _ large: LegacyRecordsWriter.Reader.LargeMessage = .whole
    ) throws -> ByteSlice {
        var writer = LegacyRecordsWriter(
            for: .init(magic: magic, firstOffset: offset, bytesMax: bytesMax, largeMessage: large))
        try writer.add(bytes, scratch: self.scratch)
        return writer.finish()
    }

    @Test("of old clients can be read", arguments: Self.clients, Self.codecs)
    func read(client: String, codec: CompressionCodec) throws {
        #expect(try self.records(in: self.golden(client, codec)) == self.expected(client))
    }

    @Test(
        "are converted to one batch with the same compression, and back to messages", arguments: Self.clients,
        Self.codecs)
    func thereAndBack(client: String, codec: CompressionCodec) throws {
        let sent = try self.golden(client, codec)
        let validator = BatchValidator(rules: TopicRecordRules())
        let batch = try #require(try validator.validate(legacy: sent, now: self.now, scratch: self.scratch))
        let stored = self.stored(batch, at: 1000)
        let view = try RecordBatchView(at: stored)
        #expect(view.hasValidChecksum && view.sizeInBytes == stored.count)
        #expect(view.header.compression == codec)
        #expect(try self.records(in: stored) == self.expected(client, from: 1000))

        let magic: Int8 = client == "0.9" ? 0 : 1
        let answered = try self.converted(stored, magic: magic, from: 1000)
        #expect(try self.records(in: answered) == self.expected(client, from: 1000))
        let atZero = try self.converted(self.stored(batch, at: 0), magic: magic)
        if codec == .none {
            #expect(atZero == sent)
        } else if codec == .lz4 {
            // The magic number, the descriptor and its checksum, as that client computes it.
            let frame = magic == 0 ? 26..<33 : 34..<41
            #expect(atZero[frame] == sent[frame])
        }
    }

    @Test("get the timestamp type and compression of the topic")
    func rules() throws {
        var rules = TopicRecordRules()
        rules.timestampType = .logAppendTime
        rules.compression = .fixed(CompressionSetting(.zstd))
        let sent = try self.golden("0.9", .gzip)
        let batch = try #require(
            try BatchValidator(rules: rules).validate(legacy: sent, now: self.now, scratch: self.scratch))
        let stored = self.stored(batch, at: 0)
        #expect(try RecordBatchView(at: stored).header.compression == .zstd)
        #expect(try self.records(in: stored).allSatisfy { $0.timestamp == self.now.rawValue })
    }

    @Test("are rejected if they are invalid")
    func refusals() throws {
        var rules = TopicRecordRules()
        rules.isCompacted = true
        let plain = try self.golden("0.10", .none).array
        let compressed = try self.golden("0.10", .gzip).array
        var damaged = plain
        damaged[30] ^= 1
        let validator = BatchValidator(rules: TopicRecordRules())
        func refusal(_ bytes: [UInt8], _ validator: BatchValidator) -> RecordError.Code? {
            do throws(RecordError) {
                _ = try validator.validate(legacy: ByteSlice(bytes), now: self.now, scratch: self.scratch)
                return nil
            } catch {
                return error.code
            }
        }
        #expect(refusal(plain, BatchValidator(rules: rules)) == .invalidRecord)
        #expect(refusal(compressed + compressed, validator) == .invalidRecord)
        #expect(refusal(plain + compressed, validator) == .invalidRecord)
        #expect(refusal(plain + (try self.golden("0.9", .none).array), validator) == .invalidRecord)
        #expect(refusal(damaged, validator) == .corruptBatch)
        rules = TopicRecordRules()
        rules.messageBytesMax = 800
        #expect(refusal(plain, BatchValidator(rules: rules)) == .messageTooLarge)
        #expect(try validator.validate(legacy: .empty, now: self.now, scratch: self.scratch) == nil)
        #expect(
            try validator.validate(legacy: ByteSlice(Array(plain[..<20])), now: self.now, scratch: self.scratch) == nil)
    }

    @Test("omit headers, control batches and records before the fetch offset")
    func leftOut() throws {
        let modern = try Golden.bytes("java-none.log")
        let transactions = try Golden.bytes("java-transactions-0.log")
        for magic in [Int8(0), 1] {
            let headerless = try self.records(in: modern).map { record in
                PlainRecord(
                    offset: record.offset, timestamp: magic == 0 ? -1 : record.timestamp, key: record.key,
                    value: record.value)
            }
            #expect(try self.records(in: self.converted(modern, magic: magic)) == headerless)
            #expect(try self.records(in: self.converted(modern, magic: magic, from: 7)) == Array(headerless[7...]))
            let data = RecordBatchSequence(transactions).filter { !$0.header.isControl }
            let told = try self.records(in: self.converted(transactions, magic: magic)).map(\.offset)
            #expect(told == data.flatMap { $0.header.baseOffset.rawValue...$0.header.lastOffset.rawValue })
        }
    }

    @Test("respect the size limit of the client")
    func limits() throws {
        let modern = try Golden.bytes("java-none.log")
        let all = try self.converted(modern, magic: 1)
        let two = try self.converted(modern, magic: 1, bytesMax: 130)
        #expect(try self.records(in: two).map(\.offset) == [0, 1])
        #expect(two == all[0..<two.count])
        #expect(try self.converted(modern, magic: 1, bytesMax: 20, .cut) == all[0..<20])
        #expect(try self.converted(modern, magic: 1, bytesMax: 20, .leftOut).isEmpty)
        #expect(try self.records(in: self.converted(modern, magic: 1, bytesMax: 20, .whole)).map(\.offset) == [0])
    }

    @Test("are returned one by one if the client's limit is below the compressed size")
    func limitsOfCompressed() throws {
        let modern = try Golden.bytes("java-gzip.log")
        let plain = try self.converted(Golden.bytes("java-none.log"), magic: 1)
        let whole = try self.converted(modern, magic: 1, bytesMax: 130, .whole)
        #expect(try self.records(in: whole).count == 40)
        let cut = try self.converted(modern, magic: 1, bytesMax: 130, .cut)
        #expect(cut == plain[0..<cut.count])
        #expect(try self.records(in: cut).map(\.offset) == [0, 1])
        #expect(
            try self.records(in: self.converted(modern, magic: 1, from: 20, bytesMax: 130, .cut)).first?.offset == 20)
        #expect(try self.converted(modern, magic: 1, bytesMax: whole.count, .cut) == whole)
    }

    @Test("cannot replace zstd batches, but earlier batches are returned")
    func zstd() throws {
        let zstd = try Golden.bytes("java-zstd.log")
        #expect(throws: RecordError(.unsupportedCompression, "")) { try self.converted(zstd, magic: 1) }
        let mixed = ByteSlice(try Golden.bytes("java-gzip.log").array + zstd.array)
        #expect(try self.records(in: self.converted(mixed, magic: 1)).count == 40)
    }

    @Test("of format 1 can be converted to format 0", arguments: Self.codecs)
    func older(codec: CompressionCodec) throws {
        let old = try self.converted(self.golden("0.10", codec), magic: 0)
        #expect(try self.records(in: old) == self.expected("0.9"))
        #expect(try self.converted(old, magic: 0) == old)
    }

    @Test("with any corruption result in an error or other records, never a crash", arguments: Self.clients)
    func damaged(client: String) throws {
        for codec in Self.codecs {
            let original = try self.golden(client, codec).array
            var random = SeededRandom(seed: UInt64(original.count))
            for position in stride(from: 0, to: original.count, by: scaled(13, thorough: 1)) {
                var flipped = original
                flipped[position] ^= 1 << UInt8.random(in: 0..<8, using: &random)
                self.take(Self.sealed(flipped))
                self.take(Array(original[..<position]))
            }
        }
    }

    private func take(_ bytes: [UInt8]) {
        let validator = BatchValidator(rules: TopicRecordRules())
        do {
            if let batch = try validator.validate(legacy: ByteSlice(bytes), now: self.now, scratch: self.scratch) {
                #expect(batch.batch.hasValidChecksum)
            }
            _ = try self.converted(ByteSlice(bytes), magic: 0)
        } catch {
            #expect(error is RecordError)
        }
    }

    /// The first message with a correct checksum, so that the corruption is not detected by it.
    private static func sealed(_ bytes: [UInt8]) -> [UInt8] {
        let length = bytes[8..<12].reduce(0) { $0 << 8 | Int($1) }
        guard length >= 14, length <= bytes.count - 12 else { return bytes }
        let checksum = bytes[16..<12 + length].withUnsafeBytes { CRC32.checksum(of: $0) }
        var sealed = bytes
        withUnsafeBytes(of: checksum.bigEndian) { sealed.replaceSubrange(12..<16, with: $0) }
        return sealed
    }
}
