import Core
import Log
import SimulatedStorage
import System
import Testing
import Wire

/// A tiered log on a simulated disk, with its manifest and its objects.
final class TieredLog {
    static let now: Timestamp = 1_700_000_000_000
    let disk = SimulatedFileSystem()
    private(set) var log: PartitionLog
    var manifest = Manifest(partition: TopicIDPartition(topicID: .zero, partition: 0))
    var objects: [String: ByteSlice] = [:]
    private var number: Int64 = 0

    init(_ change: (inout LogConfiguration) -> Void = { _ in }) throws {
        var configuration = LogConfiguration()
        (configuration.storage, configuration.segmentBytes, configuration.localRetentionBytes) = (.tiered, 400, 0)
        change(&configuration)
        try self.disk.createDirectory("/log")
        try self.disk.synchronizeDirectory("/")
        self.log = try Self.open(self.disk, configuration, logStartOffset: 0)
    }

    private static func open(
        _ disk: SimulatedFileSystem, _ configuration: LogConfiguration, logStartOffset: Offset, isClean: Bool = false
    ) throws -> PartitionLog {
        try PartitionLog.open(
            PartitionLog.Origin(
                folder: "/log", configuration: configuration, logStartOffset: logStartOffset, isClean: isClean),
            cache: OpenFileCache(fileSystem: disk, capacity: 8), now: Self.now)
    }

    func reopen(logStartOffset: Offset = 0, isClean: Bool = false) throws {
        self.log = try Self.open(self.disk, self.log.configuration, logStartOffset: logStartOffset, isClean: isClean)
    }

    /// Appends a batch with one record. A producer continues its sequence, unless one is given.
    @discardableResult
    func put(
        _ key: String = "k", _ value: String? = "v", producer: ProducerID = .none, sequence: SequenceNumber? = nil,
        isTransactional: Bool = false, epoch: LeaderEpoch = 0, time: Timestamp? = nil
    ) throws -> AppendOutcome {
        var options = RecordBatchBuilder.Options()
        if producer != .none {
            let last = self.log.producerStates[producer]?.lastSequence ?? .none
            (options.producerID, options.producerEpoch, options.isTransactional) = (
                producer, self.epoch(of: producer), isTransactional
            )
            options.baseSequence = sequence ?? last + 1
        }
        var builder = RecordBatchBuilder(options)
        builder.append(
            timestamp: time ?? Self.now + self.log.logEndOffset.rawValue, key: ByteSlice(Array(key.utf8)),
            value: value.map { ByteSlice(Array($0.utf8)) })
        return try self.append(builder.finish(scratch: CompressionScratch()), epoch: epoch)
    }

    func abort(_ producer: ProducerID) throws { try self.end(producer, isAbort: true) }

    func end(_ producer: ProducerID, isAbort: Bool, raisesEpoch: Bool = false) throws {
        let epoch = ProducerEpoch(self.epoch(of: producer).rawValue + (raisesEpoch ? 1 : 0))
        var options = RecordBatchBuilder.Options()
        (options.producerID, options.producerEpoch, options.isTransactional, options.isControl) = (
            producer, epoch, true, true
        )
        var builder = RecordBatchBuilder(options)
        builder.append(control: isAbort ? .abort : .commit, value: ByteSlice([0, 0, 0, 0, 0, 0]), timestamp: Self.now)
        _ = try self.append(builder.finish(scratch: CompressionScratch()), epoch: 0)
    }

    private func epoch(of producer: ProducerID) -> ProducerEpoch {
        max(0, self.log.producerStates[producer]?.epoch ?? 0)
    }

    private func append(_ bytes: ByteSlice?, epoch: LeaderEpoch) throws -> AppendOutcome {
        let view = try RecordBatchView(at: try #require(bytes))
        let batch = LeaderBatch(header: view.header, records: view.records)
        let outcome = try self.log.appendAsLeader(batch, leaderEpoch: epoch, now: Self.now).outcome
        self.log.highWatermarkAdvanced(to: self.log.logEndOffset)
        return outcome
    }

    func upload(from start: Offset? = nil, to end: Offset? = nil) throws {
        let offsets = (start ?? self.manifest.endOffset)..<(end ?? self.log.logEndOffset)
        let ticket = try #require(self.log.prepareUpload(of: offsets, after: self.manifest, bytesMax: .max))
        let upload = try ticket.perform(now: Self.now)
        self.manifest.segments.removeAll { $0.endOffset > offsets.lowerBound }
        self.manifest.segments += upload.objects.map(self.store)
        (self.manifest.endOffset, self.manifest.epochs) = (upload.endOffset, upload.epochs)
        self.manifest.producers = upload.producers
    }

    private func store(_ object: SegmentObject) -> RemoteSegment {
        var entry = object.entry
        self.number += 1
        entry.id = ObjectID(epoch: 0, number: self.number)
        self.objects[entry.key(of: self.manifest.partition)] = ByteSlice(object.parts.flatMap(\.array))
        return entry
    }

    /// Flushes only if the log needs that.
    func dropSegments() throws {
        let count = self.log.droppableSegmentCount(
            manifest: self.manifest, now: Self.now, highWatermark: self.log.logEndOffset)
        let deleted = try self.log.deleteSegments(count, now: Self.now)
        guard deleted < count else { return }
        try self.log.flush()
        try self.log.deleteSegments(count - deleted, now: Self.now)
    }

    /// Takes back the records that only the store has, from up to `countMax` objects.
    func retrieve(countMax: Int = .max) throws {
        for _ in 0..<countMax {
            guard let ticket = self.log.prepareRetrieval(from: self.manifest) else { return }
            let retrieved = try ticket.perform(try #require(self.objects[ticket.key]))
            try #require(try self.log.prepend(retrieved, of: ticket))
            try self.log.flush()
        }
    }

    func truncate(_ target: LogTruncation.Target) throws {
        try self.log.completeTruncation(self.log.prepareTruncation(target).perform())
    }

    /// Returns whether a compaction was due.
    @discardableResult
    func compact(after milliseconds: Int64 = 0, memory: CompactionMemory = CompactionMemory()) throws -> Bool {
        let stable = self.log.lastStableOffset(highWatermark: self.log.logEndOffset)
        guard
            let ticket = self.log.prepareCompaction(
                of: self.manifest, lastStableOffset: stable, now: Self.now + milliseconds)
        else { return false }
        let compaction = RemoteCompaction(ticket, memory: memory, secret: (1, 2))
        while let need = compaction.need {
            let object = try #require(self.objects[need.key])
            guard let replacement = try compaction.take(object[need.range ?? 0..<object.count]) else { continue }
            self.manifest.segments.removeAll { replacement.sources.contains($0.id) }
            self.manifest.segments += replacement.object.map { [self.store($0)] } ?? []
            self.manifest.segments.sort { $0.baseOffset < $1.baseOffset }
            self.manifest.compactedEnd = replacement.compactedEnd ?? self.manifest.compactedEnd
        }
        return true
    }

    func indexes(of segment: RemoteSegment) throws -> SegmentIndexes {
        let key = segment.key(of: self.manifest.partition)
        return try SegmentIndexes(try #require(self.objects[key])[segment.indexRange], of: segment, key: key)
    }

    func batches(of segment: RemoteSegment) throws -> ByteSlice {
        let key = segment.key(of: self.manifest.partition)
        return try segment.batches(in: try #require(self.objects[key]), key: key)
    }

    /// The records in the store, without markers, as `offset key=value`.
    func remoteRecords() throws -> [String] {
        func text(_ bytes: ByteSlice?) -> String { bytes.map { String(decoding: $0.array, as: UTF8.self) } ?? "-" }
        var found: [String] = []
        for segment in self.manifest.segments {
            for batch in RecordBatchSequence(try self.batches(of: segment)) where !batch.header.isControl {
                var iterator = RecordIterator(header: batch.header, uncompressedRecords: batch.records)
                while let record = try iterator.next() {
                    found.append("\(record.offset) \(text(record.key))=\(text(record.value))")
                }
            }
        }
        return found
    }
}
