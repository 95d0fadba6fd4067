import Core
import Log
import System
import Testing
import Wire

@Suite("Comparison with Kafka's compaction")
struct KafkaCompactionTests {
    @Test(
        "Kafka's tool accepts compacted segments and their indexes",
        .enabled(if: KafkaTools.path != nil, "\(KafkaTools.absence)"))
    func dumpLog() throws {
        let folder = try TemporaryFolder()
        var fixture = try LogFixture(PosixFileSystem(), folder: "\(folder.path)/table-0")
        fixture.configuration.cleanupPolicy = .compact
        fixture.configuration.segmentBytes = 3000
        fixture.configuration.indexIntervalBytes = 100
        let log = try fixture.open()
        let transactions = BatchWriter(id: 5, isTransactional: true)
        for number in 0..<90 {
            var writer = BatchWriter(id: 6, codec: CompressionCodec.allCases[number % 5])
            writer.timestamp = writer.timestamp + Int64(number % 13) * 1000
            try log.put(["\(number % 40)": number % 7 == 0 ? nil : "\(number)", "all": "\(number)"], writer)
            if number % 10 == 0 {
                try log.put(["\(number)": "of a transaction"], transactions)
                try log.end(transactions, commit: number % 20 == 0)
            }
            if number == 60 { try log.compact() }
        }
        try log.put(["end": "1"])
        try log.endSegment()
        try log.compact()
        let records = try log.records()
        #expect(records.count < 70)
        try log.close()
        let names = try fixture.fileNames.filter { SegmentFileName.parse($0)?.kind != .producerSnapshot }
            .filter { SegmentFileName.parse($0) != nil }
        let output = try KafkaTools.run([
            "dump-log", "--deep-iteration", "--files",
            names.map { "\(fixture.folder)/\($0)" }.joined(separator: ","),
        ])
        for complaint in [
            "Mismatch", "mismatch", "out of order", "Exception", "isvalid: false", "not found", "corrupt",
        ] {
            #expect(output.contains(complaint) == false, "\(complaint) in:\n\(output.suffix(2000))")
        }
        #expect(output.contains("deleteHorizonMs: OptionalLong[1700086400000]"))
        for record in records where record.key != nil {
            #expect(output.contains("offset: \(record.offset) "))
        }
        #expect(output.hasSuffix("exit 0"), "\(output.suffix(500))")
    }

    /// The visible content of a batch.
    private struct Batch: Hashable {
        var baseOffset: Offset
        var lastOffset: Offset
        var producer: ProducerID
        var epoch: ProducerEpoch
        var sequence: SequenceNumber
        var maxTimestamp: Timestamp
        var attributes: RecordBatchAttributes
        var records: [KeyedRecord] = []
        var timestamps: [Timestamp] = []

        init(_ batch: RecordBatchView) throws {
            let header = batch.header
            self.baseOffset = header.baseOffset
            self.lastOffset = header.lastOffset
            self.producer = header.producerID
            self.epoch = header.producerEpoch
            self.sequence = header.baseSequence
            self.maxTimestamp = header.maxTimestamp
            self.attributes = header.attributes
            var iterator = try RecordIterator(batch, scratch: CompressionScratch())
            while let record = try iterator.next() {
                self.records.append(KeyedRecord(record))
                self.timestamps.append(record.timestamp)
            }
        }
    }

    /// The first pass finds keys, tombstones, committed and aborted transactions, and the second one what remains of
    /// them.
    @Test(
        "the same records remain as in Kafka",
        arguments: [("dirty", 0), ("dirty-again", 56)] as [(String, Offset)])
    func sameRecords(before: String, compactedEnd: Offset) throws {
        let folder = try TemporaryFolder()
        var copies = 0
        func open(_ name: String) throws -> PartitionLog {
            copies += 1
            let copy = try folder.copy(fixture: "kafka-4.3.1-compaction/\(name)", as: "orders-\(copies)")
            var fixture = try LogFixture(PosixFileSystem(), folder: copy)
            fixture.configuration.cleanupPolicy = .compact
            fixture.configuration.segmentBytes = 3000
            fixture.configuration.deleteRetentionMilliseconds = 0
            return try fixture.open(recoveryPoint: Offset(.max), isClean: true)
        }
        let (ours, kafkas) = (try open(before), try open(before.replacing("dirty", with: "compacted")))
        ours.compacted(to: compactedEnd)
        let count = try ours.records().count
        try ours.compact(now: 1_900_000_000_000)
        let (left, expected) = (try ours.batches().map(Batch.init), try kafkas.batches().map(Batch.init))
        #expect(left == expected)
        #expect(
            ours.abortedTransactions(from: 0, to: ours.logEndOffset)
                == kafkas.abortedTransactions(from: 0, to: kafkas.logEndOffset))
        #expect(ours.logEndOffset == kafkas.logEndOffset)
        #expect(try !expected.isEmpty && ours.records().count < count)
    }
}
