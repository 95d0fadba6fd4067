import Core
import Wire

/// Reads records as a node takes them from a producer, and as readers find them in a log.
///
/// Shape: a byte that chooses the topic's rules and who appends, then a piece of a log, whose checksums are made right.
/// What the validator accepts has to be readable for consumers.
enum RecordsReader {
    private static let now: Timestamp = 1_700_000_000_000
    /// Records may take this many bytes once they are decompressed.
    private static let decompressedBytesMax = 4 << 20

    static func read(_ input: ByteSlice) {
        guard let (choice, rest) = input.choiceAndRest else { return }
        let bytes = RepairedChecksums.ofLog(rest)
        let scratch = CompressionScratch()
        self.produce(bytes, choice: choice, scratch)
        self.consume(bytes, scratch)
        for magic: Int8 in [0, 1] { self.convert(bytes, magic: magic, choice: choice, scratch) }
    }

    private static func produce(_ bytes: ByteSlice, choice: UInt8, _ scratch: CompressionScratch) {
        var rules = TopicRecordRules()
        rules.isCompacted = choice & 1 != 0
        rules.timestampType = choice & 2 == 0 ? .createTime : .logAppendTime
        if let codec = CompressionCodec(rawValue: Int8(choice >> 2 & 7)), codec != .none {
            rules.compression = .fixed(CompressionSetting(codec))
        }
        let validator = BatchValidator(rules: rules, origin: choice & 32 == 0 ? .client : .coordinator)
        do throws(RecordError) {
            if choice & 64 == 0 {
                switch try validator.validate(produced: bytes, version: 12, now: self.now, scratch: scratch) {
                case .append(let batch): self.checkAccepted(batch)
                case .rewrite(let rewrite): self.checkAccepted(try rewrite.run(scratch: scratch))
                }
            } else if let batch = try validator.validate(legacy: bytes, now: self.now, scratch: scratch) {
                self.checkAccepted(batch)
            }
        } catch {
            precondition(!error.description.isEmpty, "a refusal has a reason")
        }
    }

    /// Ends the process where a consumer could not read what was accepted from a producer.
    private static func checkAccepted(_ batch: ValidatedBatch) {
        let header = batch.patch(baseOffset: 100, leaderEpoch: 3).header(for: batch.batch)
        do throws(RecordError) {
            var records = try RecordIterator(batch.batch, scratch: CompressionScratch())
            var count: Int32 = 0
            while let record = try records.next() {
                for header in record.headers { _ = header.name }
                count += 1
            }
            precondition(count == header.recordCount, "\(count) of \(header.recordCount) accepted records can be read")
        } catch {
            preconditionFailure("accepted records cannot be read: \(error)")
        }
    }

    /// Goes through every record of a log, whatever its format.
    private static func consume(_ bytes: ByteSlice, _ scratch: CompressionScratch) {
        _ = RecordBatchSequence(bytes).completeByteCount
        do throws(RecordError) {
            var scanner = LogEntryScanner(bytes)
            while let entry = try scanner.next() {
                if case .batch(let batch) = entry { self.scan(batch) }
                var records = try EntryRecordIterator(entry, scratch: scratch, limit: self.decompressedBytesMax)
                while let record = try records.next() {
                    for header in record.headers { _ = header.name }
                }
            }
        } catch {
            // Refused, as it may be.
        }
    }

    /// Reads the records as compaction does.
    private static func scan(_ batch: RecordBatchView) {
        batch.records.withUnsafeBytes { bytes in
            var scanner = RecordScanner(bytes)
            while let record = scanner.next() { precondition(record.key.upperBound <= bytes.count) }
        }
    }

    /// Makes messages of an old format for an old reader, which has to be able to read them.
    private static func convert(_ bytes: ByteSlice, magic: Int8, choice: UInt8, _ scratch: CompressionScratch) {
        var writer = LegacyRecordsWriter(
            for: LegacyRecordsWriter.Reader(
                magic: magic, firstOffset: Offset(Int64(choice & 3)), bytesMax: choice & 4 == 0 ? 1 << 20 : 100,
                largeMessage: choice & 8 == 0 ? .whole : .cut))
        do throws(RecordError) {
            try writer.add(bytes, scratch: scratch)
            var scanner = LogEntryScanner(writer.finish())
            while let entry = try scanner.next() {
                guard case .legacy(let message) = entry else { preconditionFailure("an old reader got a new batch") }
                var records = try LegacyMessageIterator(message, scratch: scratch, limit: self.decompressedBytesMax)
                while try records.next() != nil {}
            }
        } catch {
            // Refused, as it may be.
        }
    }
}
