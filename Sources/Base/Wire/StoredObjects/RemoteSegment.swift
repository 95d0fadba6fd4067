package import Core

/// What a manifest says about a segment object.
///
/// Layout of the object: version 1, kind 1, whole batches, then Kafka's offset, time and transaction index. Positions in
/// the indexes count from the first batch. The object is read in ranges, so its sizes and checksums are here.
package struct RemoteSegment: Hashable, Sendable {
    package var id: ObjectID
    /// All batches are in `baseOffset..<endOffset`. After a compaction they do not fill it.
    package var baseOffset: Offset
    package var endOffset: Offset
    package var batchBytes = 0
    package var offsetIndexBytes = 0
    package var timeIndexBytes = 0
    package var transactionIndexBytes = 0
    /// CRC-32C of all batches, and of the three indexes.
    package var batchChecksum: UInt32 = 0
    package var indexChecksum: UInt32 = 0
    /// The largest timestamp of the first batch and of all; `none` if they have none.
    package var firstTimestamp = Timestamp.none
    package var maxTimestamp = Timestamp.none
    /// The later of `maxTimestamp` and the last write to the local segment. Releases up to 0.4.0 prefer `maxTimestamp`.
    package var newestTime = Timestamp.none
    /// The first offset of the aborted transactions whose markers are in this segment; it may be in an earlier one.
    package var firstAbortedOffset: Offset?

    /// The most bytes of batches in an object, unless one batch is larger.
    package static let batchBytesMax = 64 << 20
    /// The bytes before the batches.
    package static let header = ByteSlice([ObjectEnvelope.Kind.segment.version, ObjectEnvelope.Kind.segment.rawValue])
    /// The size of an entry in a manifest or page.
    static let entrySize = 84

    package init(id: ObjectID, baseOffset: Offset, endOffset: Offset) {
        self.id = id
        self.baseOffset = baseOffset
        self.endOffset = endOffset
    }

    /// `maxTimestamp`, or the time of the last write if there is none.
    package var recordTime: Timestamp { self.maxTimestamp >= 0 ? self.maxTimestamp : self.newestTime }

    package var age: SegmentAge { SegmentAge(maxTimestamp: self.maxTimestamp, lastWrite: self.newestTime) }

    package func key(of partition: TopicIDPartition) -> String { ObjectKeys.key(.segment, self.id, of: partition) }

    /// The positions of the batches in the object.
    package var batchRange: Range<Int> { Self.header.count..<Self.header.count + self.batchBytes }

    /// The positions of the three indexes in the object.
    package var indexRange: Range<Int> { self.batchRange.upperBound..<self.objectBytes }

    package var objectBytes: Int {
        self.batchRange.upperBound + self.offsetIndexBytes + self.timeIndexBytes + self.transactionIndexBytes
    }

    /// The batches in the whole object. Throws if its size, header or the checksum of its batches is wrong.
    package func batches(in object: ByteSlice, key: String) throws(DamagedObject) -> ByteSlice {
        guard object.count == self.objectBytes else {
            throw DamagedObject(key: key, reason: "it has \(object.count) bytes instead of \(self.objectBytes)")
        }
        try ObjectEnvelope.checkFront(object, .segment, key: key)
        let batches = object[self.batchRange]
        guard ObjectEnvelope.checksum(of: [batches]) == self.batchChecksum else {
            throw DamagedObject(key: key, reason: "the checksum of its batches is wrong")
        }
        return batches
    }
}

extension RemoteSegment {
    init(reading reader: inout ByteReader) throws(DecodeError) {
        self.init(
            id: try ObjectID(reading: &reader), baseOffset: Offset(try reader.readInt64()),
            endOffset: Offset(try reader.readInt64()))
        self.batchBytes = Int(try reader.readInt32())
        self.offsetIndexBytes = Int(try reader.readInt32())
        self.timeIndexBytes = Int(try reader.readInt32())
        self.transactionIndexBytes = Int(try reader.readInt32())
        self.batchChecksum = try reader.readUInt32()
        self.indexChecksum = try reader.readUInt32()
        self.firstTimestamp = Timestamp(try reader.readInt64())
        self.maxTimestamp = Timestamp(try reader.readInt64())
        self.newestTime = Timestamp(try reader.readInt64())
        let aborted = Offset(try reader.readInt64())
        self.firstAbortedOffset = aborted >= 0 ? aborted : nil
    }

    func write(to writer: inout ByteWriter) {
        self.id.write(to: &writer)
        writer.writeInt64(self.baseOffset.rawValue)
        writer.writeInt64(self.endOffset.rawValue)
        for size in [self.batchBytes, self.offsetIndexBytes, self.timeIndexBytes, self.transactionIndexBytes] {
            writer.writeInt32(Int32(size))
        }
        writer.writeUInt32(self.batchChecksum)
        writer.writeUInt32(self.indexChecksum)
        for time in [self.firstTimestamp, self.maxTimestamp, self.newestTime] { writer.writeInt64(time.rawValue) }
        writer.writeInt64((self.firstAbortedOffset ?? .unknown).rawValue)
    }

    var isValid: Bool {
        self.id.isValid && self.baseOffset >= 0 && self.baseOffset < self.endOffset && self.batchBytes > 0
            && min(self.offsetIndexBytes, self.timeIndexBytes, self.transactionIndexBytes) >= 0
    }

    static func list(reading reader: inout ByteReader) throws(DecodeError) -> [RemoteSegment] {
        try reader.readList(elementSizeMin: Self.entrySize, RemoteSegment.init(reading:))
    }

    static func write(_ segments: some Collection<RemoteSegment>, to writer: inout ByteWriter) {
        writer.writeCount(segments.count, compact: false)
        for segment in segments { segment.write(to: &writer) }
    }
}

extension ObjectID {
    init(reading reader: inout ByteReader) throws(DecodeError) {
        self.init(epoch: LeaderEpoch(try reader.readInt32()), number: try reader.readInt64())
    }

    func write(to writer: inout ByteWriter) {
        writer.writeInt32(self.epoch.rawValue)
        writer.writeInt64(self.number)
    }

    var isValid: Bool { self.epoch >= 0 && (0..<1 << 62).contains(self.number) }
}

extension ByteReader {
    /// Reads a count of 4 bytes and as many elements.
    mutating func readList<Element>(
        elementSizeMin: Int, _ read: (inout ByteReader) throws(DecodeError) -> Element
    ) throws(DecodeError) -> [Element] {
        guard let count = try self.readArrayCount(compact: false, elementSizeMin: elementSizeMin) else {
            throw self.failure(.unexpectedNull)
        }
        var elements: [Element] = []
        elements.reserveCapacity(count)
        for _ in 0..<count { elements.append(try read(&self)) }
        return elements
    }
}
