package import Core

/// Consecutive whole batches that one leader has appended to a partition.
package struct WriteAheadChunk: Equatable, Sendable {
    package var partition: TopicIDPartition
    package var leaderEpoch: LeaderEpoch
    package var offsets: Range<Offset>
    package var batches: ByteSlice
    /// The high watermark when the chunk was written. A gap below it is a loss, and not a put that did not land.
    package var highWatermark: Offset

    package init(
        partition: TopicIDPartition, leaderEpoch: LeaderEpoch, offsets: Range<Offset>, batches: ByteSlice,
        highWatermark: Offset = 0
    ) {
        self.partition = partition
        self.leaderEpoch = leaderEpoch
        self.offsets = offsets
        self.batches = batches
        self.highWatermark = highWatermark
    }
}

/// An object of a broker's write-ahead log: the latest records of all of its cloud partitions.
///
/// Layout: a table in an `ObjectEnvelope`, then the batches of the chunks in its order. The table can be read alone.
///
/// | Bytes | Field |
/// |--:|---|
/// | 4 | the number of chunks |
/// | 8 | the writer's metadata offset |
/// | 48 for each chunk | topic id 16, partition 4, leader epoch 4, base offset 8, end offset 8, size 4, CRC-32C 4 |
/// | 8 more from version 2 on | the high watermark |
package struct WriteAheadObject: Equatable, Sendable {
    /// The last offset of the metadata that the writer had applied. That metadata has the topics of all chunks.
    package var metadataOffset: Offset
    package var chunks: [WriteAheadChunk]

    package init(metadataOffset: Offset, chunks: [WriteAheadChunk]) {
        self.metadataOffset = metadataOffset
        self.chunks = chunks
    }

    /// Reads a whole object and checks all of it.
    package init(_ bytes: ByteSlice, key: String) throws(DamagedObject) {
        let table = try WriteAheadTable(front: bytes, objectBytes: bytes.count, key: key)
        self.metadataOffset = table.metadataOffset
        self.chunks = try table.entries.map { (entry) throws(DamagedObject) in
            try entry.chunk(in: bytes, at: 0, key: key)
        }
    }

    /// The parts of the object. The batches are not copied.
    package func encoded() -> [ByteSlice] {
        let entrySize = WriteAheadTable.entrySize(version: ObjectEnvelope.Kind.writeAhead.version)
        var table = ByteWriter(capacity: WriteAheadTable.headerSize + self.chunks.count * entrySize)
        table.writeInt32(Int32(self.chunks.count))
        table.writeInt64(self.metadataOffset.rawValue)
        for chunk in self.chunks {
            table.writeUUID(chunk.partition.topicID.uuid)
            table.writeInt32(chunk.partition.partition.rawValue)
            table.writeInt32(chunk.leaderEpoch.rawValue)
            table.writeInt64(chunk.offsets.lowerBound.rawValue)
            table.writeInt64(chunk.offsets.upperBound.rawValue)
            table.writeUInt32(UInt32(chunk.batches.count))
            table.writeUInt32(ObjectEnvelope.checksum(of: [chunk.batches]))
            table.writeInt64(chunk.highWatermark.rawValue)
        }
        return ObjectEnvelope.seal(.writeAhead, [table.finish()]) + self.chunks.map(\.batches)
    }
}

/// The front of a write-ahead object, which says where its chunks are.
package struct WriteAheadTable: Equatable, Sendable {
    package let metadataOffset: Offset
    package let entries: [Entry]

    /// The size of the envelope and the fields before the entries.
    package static let headerSize = 18
    private static let countPosition = 6

    package struct Entry: Equatable, Sendable {
        package let partition: TopicIDPartition
        package let leaderEpoch: LeaderEpoch
        package let offsets: Range<Offset>
        /// The position of the batches in the object.
        package let range: Range<Int>
        let checksum: UInt32
        let highWatermark: Offset

        /// Checks the checksum, and that the batches have the offsets and the leader epoch of the entry.
        ///
        /// - Parameter bytes: the part of the object that begins at `position`.
        package func chunk(in bytes: ByteSlice, at position: Int, key: String) throws(DamagedObject) -> WriteAheadChunk
        {
            let name = "the chunk of \(self.partition) at offset \(self.offsets.lowerBound)"
            guard position <= self.range.lowerBound, self.range.upperBound - position <= bytes.count else {
                throw DamagedObject(key: key, reason: "it ends within \(name)")
            }
            let batches = bytes[self.range.lowerBound - position..<self.range.upperBound - position]
            guard ObjectEnvelope.checksum(of: [batches]) == self.checksum else {
                throw DamagedObject(key: key, reason: "\(name) has a wrong checksum")
            }
            let run = BatchRun(batches, of: self.leaderEpoch, within: self.offsets)
            guard run.endOffset == self.offsets.upperBound, run.byteCount == batches.count else {
                throw DamagedObject(key: key, reason: "\(name) has no valid batch at offset \(run.endOffset)")
            }
            return WriteAheadChunk(
                partition: self.partition, leaderEpoch: self.leaderEpoch, offsets: self.offsets, batches: batches,
                highWatermark: self.highWatermark)
        }
    }

    static func entrySize(version: UInt8) -> Int { version >= 2 ? 56 : 48 }

    /// The size of the table of an object that begins with `front`, which needs `headerSize` bytes.
    package static func size(front: ByteSlice, objectBytes: Int, key: String) throws(DamagedObject) -> Int {
        let version = try ObjectEnvelope.checkFront(front, .writeAhead, key: key)
        guard front.count >= Self.headerSize else { throw DamagedObject(key: key, reason: "it ends within its header") }
        let count = front.withUnsafeBytes {
            UInt32(bigEndian: $0.loadUnaligned(fromByteOffset: Self.countPosition, as: UInt32.self))
        }
        let size = Self.headerSize + Int(count) * Self.entrySize(version: version)
        guard size <= objectBytes else { throw DamagedObject(key: key, reason: "it ends within its table") }
        return size
    }

    /// - Parameter front: the first bytes of the object, at least its table.
    package init(front: ByteSlice, objectBytes: Int, key: String) throws(DamagedObject) {
        let size = try Self.size(front: front, objectBytes: objectBytes, key: key)
        guard size <= front.count else { throw DamagedObject(key: key, reason: "it ends within its table") }
        let version = try ObjectEnvelope.checkFront(front, .writeAhead, key: key)
        (self.metadataOffset, self.entries) = try ObjectEnvelope.read(front[0..<size], .writeAhead, key: key) {
            (reader) throws(DecodeError) in
            let count = try reader.readUInt32()
            let metadataOffset = Offset(try reader.readInt64())
            var entries: [Entry] = []
            for _ in 0..<count {
                entries.append(try Self.entry(&reader, version: version, at: entries.last?.range.upperBound ?? size))
            }
            return (metadataOffset, entries)
        }
        let end = self.entries.last?.range.upperBound ?? size
        guard end == objectBytes else {
            throw DamagedObject(key: key, reason: "it has \(objectBytes) bytes, but its table describes \(end)")
        }
    }

    private static func entry(_ reader: inout ByteReader, version: UInt8, at position: Int) throws(DecodeError) -> Entry
    {
        let (topic, index, epoch) = (try reader.readUUID(), try reader.readInt32(), try reader.readInt32())
        let (base, end) = (try reader.readInt64(), try reader.readInt64())
        let (size, checksum) = (Int(try reader.readUInt32()), try reader.readUInt32())
        let highWatermark = version >= 2 ? try reader.readInt64() : 0
        guard index >= 0, epoch >= 0, base >= 0, base < end else { throw reader.failure(.invalidLength) }
        return Entry(
            partition: TopicIDPartition(topicID: TopicID(topic), partition: PartitionIndex(index)),
            leaderEpoch: LeaderEpoch(epoch), offsets: Offset(base)..<Offset(end), range: position..<position + size,
            checksum: checksum, highWatermark: Offset(highWatermark))
    }
}
