import Core
import Log
import System
import Testing
import Wire

/// The visible content of a record.
struct KeyedRecord: Hashable, CustomStringConvertible {
    var offset: Offset
    var key: String?
    var value: String?

    init(_ offset: Offset, _ key: String?, _ value: String?) {
        self.offset = offset
        self.key = key
        self.value = value
    }

    init(_ record: Record) {
        self.init(record.offset, record.key?.text, record.value?.text)
    }

    var description: String { "\(self.offset) \(self.key ?? "-")=\(self.value ?? "-")" }
}

/// The producer of a batch.
struct BatchWriter {
    var id: ProducerID = .none
    var epoch: ProducerEpoch = 0
    var sequence: SequenceNumber = 0
    var isTransactional = false
    var codec = CompressionCodec.none
    var timestamp: Timestamp = 1_700_000_000_000
    var logAppendTime: Timestamp?

    func batch(_ records: [(key: String?, value: String?)]) throws -> LeaderBatch {
        var options = RecordBatchBuilder.Options()
        options.compression = CompressionSetting(self.codec)
        options.producerID = self.id
        options.logAppendTime = self.logAppendTime
        options.isTransactional = self.isTransactional
        if self.id != .none {
            options.producerEpoch = self.epoch
            options.baseSequence = self.sequence
        }
        var builder = RecordBatchBuilder(options)
        for (index, record) in records.enumerated() {
            builder.append(
                timestamp: self.timestamp + Int64(index), key: record.key.map { ByteSlice(Array($0.utf8)) },
                value: record.value.map { ByteSlice(Array($0.utf8)) })
        }
        let bytes = try #require(try builder.finish(scratch: CompressionScratch()))
        let view = try RecordBatchView(at: bytes)
        return LeaderBatch(header: view.header, records: view.records)
    }
}

extension PartitionLog {
    /// Appends records in one batch. A producer with an id continues with its next sequence number.
    @discardableResult
    func put(
        _ records: KeyValuePairs<String, String?>, _ writer: BatchWriter = BatchWriter()
    ) throws -> AppendOutcome {
        var writer = writer
        if writer.id != .none, let known = self.producerStates[writer.id], known.epoch == writer.epoch {
            writer.sequence = known.lastSequence == .none ? 0 : known.lastSequence.advanced(by: 1)
        }
        let batch = try writer.batch(records.map { ($0.key, $0.value) })
        return try self.appendAsLeader(batch, leaderEpoch: 0, now: writer.timestamp).outcome
    }

    func end(_ writer: BatchWriter, commit: Bool) throws {
        let marker = BatchMaker.marker(commit: commit, producerID: writer.id, producerEpoch: writer.epoch)
        let result = try self.appendAsLeader(marker, leaderEpoch: 0, now: writer.timestamp).result
        #expect(result.logEndOffset == result.previousEndOffset + 1)
    }

    /// Rolls the active segment.
    func endSegment() throws {
        let milliseconds = self.configuration.segmentMilliseconds
        self.configuration.segmentMilliseconds = -1
        defer { self.configuration.segmentMilliseconds = milliseconds }
        #expect(try self.rollIfAged(now: 1_800_000_000_000))
    }

    /// One compaction pass as in a broker. Returns whether there was anything to compact.
    @discardableResult
    func compact(
        now: Timestamp = 1_700_000_000_000, memory: CompactionMemory = CompactionMemory(), stepBytes: Int = 200,
        highWatermark: Offset? = nil
    ) throws -> Bool {
        let highWatermark = highWatermark ?? self.logEndOffset
        self.highWatermarkAdvanced(to: highWatermark)
        try self.flush()
        let ticket = self.prepareCompaction(
            lastStableOffset: self.lastStableOffset(highWatermark: highWatermark), durableEnd: self.recoveryPoint,
            now: now)
        guard let ticket else { return false }
        let pass = CompactionPass(ticket, memory: memory, secret: (1, 2))
        do {
            try self.finish(pass, stepBytes: stepBytes)
        } catch let failure {
            do { try pass.discard() } catch { throw failure }
            throw failure
        }
        if self.complete(pass.outcome) { try pass.outcome.writeRanges() }
        return true
    }

    private func finish(_ pass: CompactionPass, stepBytes: Int) throws {
        while true {
            let progress = try pass.step(bytesMax: stepBytes)
            if let replacement = progress.replacement {
                #expect(try self.replace(replacement))
                pass.replaced()
                try self.changes.settle()
                try replacement.synchronize()
            }
            if progress.isFinished { return }
        }
    }

    /// All batches from the log start offset, as a consumer fetches them.
    func batches() throws -> [RecordBatchView] {
        var found: [RecordBatchView] = []
        var offset = self.logStartOffset
        while offset < self.logEndOffset {
            let read = try self.read(from: offset, maxBytes: .max, minOneBatch: true, endOffset: self.logEndOffset)
            guard let bytes = try read.bytes else { break }
            for batch in RecordBatchSequence(bytes) {
                #expect(batch.hasValidChecksum)
                #expect(batch.header.lastOffset >= offset)
                found.append(batch)
                offset = batch.header.nextOffset
            }
        }
        return found
    }

    /// The records that a consumer with `read_committed` receives.
    func records() throws -> [KeyedRecord] {
        let aborted = self.abortedTransactions(from: self.logStartOffset, to: self.logEndOffset)
        var found: [KeyedRecord] = []
        for batch in try self.batches() where !batch.header.isControl {
            let isAborted = aborted.contains {
                batch.header.isTransactional && $0.producerID == batch.header.producerID
                    && $0.firstOffset <= batch.header.baseOffset && batch.header.lastOffset < $0.lastOffset
            }
            if isAborted { continue }
            var iterator = try RecordIterator(batch, scratch: CompressionScratch())
            while let record = try iterator.next() {
                found.append(KeyedRecord(record))
            }
        }
        return found
    }

    /// The latest value of each key.
    func newestValues() throws -> [String: String] {
        try self.records().reduce(into: [:]) { values, record in
            if let key = record.key { values[key] = record.value }
        }
    }
}

extension ByteSlice {
    fileprivate var text: String { String(decoding: self.array, as: UTF8.self) }
}
