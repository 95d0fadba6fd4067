package import Core

/// What an object store has of a partition. Of all manifests of a partition, the one with the highest id is current.
///
/// Its segments exist and do not overlap. Its epochs and producers describe the log at `endOffset`.
package struct Manifest: Hashable, Sendable {
    /// The first offset of a leader epoch.
    package struct EpochStart: Hashable, Sendable {
        package var epoch: LeaderEpoch
        package var startOffset: Offset

        package init(epoch: LeaderEpoch, startOffset: Offset) {
            self.epoch = epoch
            self.startOffset = startOffset
        }
    }

    /// An object with the entries of old segments, so that a manifest need not repeat them.
    package struct Page: Hashable, Sendable {
        package var id: ObjectID
        /// How many entries at its end are still in use.
        package var count: Int

        /// The number of entries of a new page.
        package static let countMax = 1000

        package init(id: ObjectID, count: Int) {
            self.id = id
            self.count = count
        }

        /// The object of a page with these entries.
        package static func encode(_ segments: some Collection<RemoteSegment>) -> [ByteSlice] {
            var writer = ByteWriter(capacity: 4 + segments.count * RemoteSegment.entrySize)
            RemoteSegment.write(segments, to: &writer)
            return ObjectEnvelope.seal(.page, [writer.finish()])
        }
    }

    package var partition: TopicIDPartition
    package var id = ObjectID(epoch: .unknown, number: 0)
    /// The name and the own configs of the topic, for a restore.
    package var topic = ""
    package var configs: [String: String] = [:]
    package var logStartOffset: Offset = 0
    package var endOffset: Offset = 0
    /// The segments below are compacted.
    package var compactedEnd: Offset = 0
    /// All segments, ascending. Compaction leaves gaps between them.
    package var segments: [RemoteSegment] = []
    /// The pages that have the first entries of `segments`.
    package var pages: [Page] = []
    /// Ascending. The last one is that of the last record, even if retention has removed it.
    package var epochs: [EpochStart] = []
    /// The producer state as `LogStorage` encodes it; empty if there are no producers.
    package var producers = ByteSlice.empty
    /// For a cloud partition, the write-ahead log with the records from `endOffset` on.
    package var writeAheadLog: KafkaUUID?
    /// The last offset of the metadata that the writer had applied.
    package var metadataOffset = Offset.unknown

    /// The state of a partition without objects.
    package init(partition: TopicIDPartition) {
        self.partition = partition
    }

    package var key: String { ObjectKeys.key(.manifest, self.id, of: self.partition) }

    /// The size of the batches of all segments.
    package var byteCount: Int64 { self.segments.reduce(0) { $0 + Int64($1.batchBytes) } }

    /// The index of the first segment that ends after `offset`; the number of segments if there is none.
    package func segmentIndex(endingAfter offset: Offset) -> Int {
        self.segments.partitioningIndex { $0.endOffset > offset }
    }

    /// The object, in the order of the properties. The entries that are in pages are left out.
    package func encoded() -> [ByteSlice] {
        precondition(self.fault == nil, "a manifest that cannot be read must not be written")
        var writer = ByteWriter(capacity: 1024)
        writer.writeUUID(self.partition.topicID.uuid)
        writer.writeInt32(self.partition.partition.rawValue)
        self.id.write(to: &writer)
        writer.writeText(self.topic, compact: false)
        writer.writeCount(self.configs.count, compact: false)
        for (name, value) in self.configs.sorted(by: { $0.key < $1.key }) {
            writer.writeText(name, compact: false)
            writer.writeText(value, compact: false)
        }
        for offset in [self.logStartOffset, self.endOffset, self.compactedEnd] { writer.writeInt64(offset.rawValue) }
        RemoteSegment.write(self.segments.dropFirst(self.pages.reduce(0) { $0 + $1.count }), to: &writer)
        writer.writeCount(self.pages.count, compact: false)
        for page in self.pages {
            page.id.write(to: &writer)
            writer.writeInt32(Int32(page.count))
        }
        writer.writeCount(self.epochs.count, compact: false)
        for entry in self.epochs {
            writer.writeInt32(entry.epoch.rawValue)
            writer.writeInt64(entry.startOffset.rawValue)
        }
        writer.writeBytes(self.producers, compact: false)
        writer.writeUUID(self.writeAheadLog ?? .zero)
        writer.writeInt64(self.metadataOffset.rawValue)
        return ObjectEnvelope.seal(.manifest, [writer.finish()])
    }

    /// Why the manifest contradicts itself; nil if it does not.
    package var fault: String? {
        guard self.id.isValid, self.logStartOffset >= 0, self.logStartOffset <= self.endOffset,
            self.compactedEnd >= 0, self.compactedEnd <= self.endOffset, self.endOffset.rawValue < .max
        else { return "its offsets are out of order" }
        var end: Offset = 0
        for segment in self.segments {
            guard segment.isValid, segment.id < self.id, segment.baseOffset >= end, segment.endOffset <= self.endOffset
            else { return "the entry of its segment \(segment.id) is invalid" }
            end = segment.endOffset
        }
        guard self.pages.allSatisfy({ $0.id.isValid && $0.id < self.id && $0.count > 0 }) else {
            return "the entry of a page is invalid"
        }
        var last = EpochStart(epoch: .unknown, startOffset: 0)
        for entry in self.epochs {
            guard entry.epoch > last.epoch, entry.startOffset >= last.startOffset, entry.startOffset <= self.endOffset
            else { return "its leader epochs are out of order" }
            last = entry
        }
        return nil
    }
}

extension DamagedObject {
    /// A partition has segments and no manifest. Every leader confirms a manifest before it uploads, so they were lost.
    package static func missingManifest(of id: TopicIDPartition) -> DamagedObject {
        DamagedObject(key: ObjectKeys.partition(id), reason: "it has segments, but no manifest")
    }
}

/// A manifest as it was read, before its pages.
package struct StoredManifest: Sendable {
    /// Its `segments` lack the entries in pages.
    package let head: Manifest

    /// Throws if the object is not a valid manifest for its key.
    package init(_ bytes: ByteSlice, key: String) throws(DamagedObject) {
        self.head = try ObjectEnvelope.read(bytes, .manifest, key: key, Self.read)
        if let fault = self.head.fault { throw DamagedObject(key: key, reason: fault) }
        guard key == self.head.key else { throw DamagedObject(key: key, reason: "it belongs at \(self.head.key)") }
    }

    package var pageKeys: [String] { self.head.pages.map { ObjectKeys.key(.page, $0.id, of: self.head.partition) } }

    /// The whole manifest.
    ///
    /// - Parameter pages: the objects at `pageKeys`.
    package func complete(pages: [ByteSlice]) throws(DamagedObject) -> Manifest {
        precondition(pages.count == self.head.pages.count, "every page must be given")
        var manifest = self.head
        manifest.segments = []
        for (page, (key, bytes)) in zip(self.head.pages, zip(self.pageKeys, pages)) {
            let entries = try ObjectEnvelope.read(bytes, .page, key: key, RemoteSegment.list(reading:))
            guard entries.count >= page.count else {
                throw DamagedObject(key: key, reason: "it has \(entries.count) entries instead of \(page.count)")
            }
            manifest.segments += entries.suffix(page.count)
        }
        manifest.segments += self.head.segments
        if let fault = manifest.fault { throw DamagedObject(key: manifest.key, reason: fault) }
        return manifest
    }

    private static func read(_ reader: inout ByteReader) throws(DecodeError) -> Manifest {
        var manifest = Manifest(
            partition: TopicIDPartition(
                topicID: TopicID(try reader.readUUID()), partition: PartitionIndex(try reader.readInt32())))
        manifest.id = try ObjectID(reading: &reader)
        manifest.topic = try reader.readString(compact: false)
        let configs = try reader.readList(elementSizeMin: 4) { (reader) throws(DecodeError) in
            (try reader.readString(compact: false), try reader.readString(compact: false))
        }
        manifest.configs = Dictionary(configs) { _, last in last }
        manifest.logStartOffset = Offset(try reader.readInt64())
        manifest.endOffset = Offset(try reader.readInt64())
        manifest.compactedEnd = Offset(try reader.readInt64())
        manifest.segments = try RemoteSegment.list(reading: &reader)
        manifest.pages = try reader.readList(elementSizeMin: 16) { (reader) throws(DecodeError) in
            Manifest.Page(id: try ObjectID(reading: &reader), count: Int(try reader.readInt32()))
        }
        manifest.epochs = try reader.readList(elementSizeMin: 12) { (reader) throws(DecodeError) in
            Manifest.EpochStart(epoch: LeaderEpoch(try reader.readInt32()), startOffset: Offset(try reader.readInt64()))
        }
        manifest.producers = try reader.readBytes(compact: false)
        let writeAheadLog = try reader.readUUID()
        manifest.writeAheadLog = writeAheadLog == .zero ? nil : writeAheadLog
        manifest.metadataOffset = Offset(try reader.readInt64())
        return manifest
    }
}
