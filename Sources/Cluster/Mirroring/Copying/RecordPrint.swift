package import Core
package import Metadata
package import Wire

/// What a record is compared by. Prints are valid only within one process.
package struct RecordPrint: Equatable, Sendable {
    package let offset: Offset
    let hash: Int

    /// A truncation removes the end of a log, so its last records show it.
    private static let tailCount = 32

    /// - Parameter producer: as our log has it.
    init(_ record: Record, producer: ProducerID) {
        var hasher = Hasher()
        hasher.combine(record.timestamp)
        hasher.combine(record.key)
        hasher.combine(record.value)
        for header in record.headers { hasher.combine(header) }
        hasher.combine(producer)
        self.offset = record.offset
        self.hash = hasher.finalize()
    }

    /// The prints of the last records in the first batch of `bytes`, which are from our log. Nil if there is no batch.
    package static func tail(of bytes: ByteSlice, link: MirrorLink, scratch: CompressionScratch) throws(RecordError)
        -> [RecordPrint]?
    {
        var scanner = LogEntryScanner(bytes)
        guard let batch = try scanner.next()?.asBatch(scratch: scratch) else { return nil }
        var records = try RecordIterator(batch, scratch: scratch)
        var skipped = Int(batch.header.recordCount) - Self.tailCount
        var prints: [RecordPrint] = []
        while let record = try records.next() {
            if skipped > 0 {
                skipped -= 1
            } else {
                prints.append(RecordPrint(record, producer: link.comparedProducer(batch.header.producerID)))
            }
        }
        return prints
    }
}

extension MirrorLink {
    /// The producer by which a record of our log is compared. After a turn there is none, because either side may have
    /// written the record, and its ids then differ in another way.
    package func comparedProducer(_ id: ProducerID) -> ProducerID { self.formerIDs.isEmpty ? id : ProducerID.none }
}

extension CopyRules {
    /// Whether a client may have written the first batch of `bytes` to our log, after a failover that the metadata has lost.
    /// Without a producer id, or after a turn, that holds for any batch from before a recovery of the quorum.
    package func mayBeLocal(_ bytes: ByteSlice, scratch: CompressionScratch) throws(RecordError) -> Bool {
        var scanner = LogEntryScanner(bytes)
        guard let batch = try scanner.next()?.asBatch(scratch: scratch) else { return false }
        if batch.header.producerID >= ProducerID.firstMirrored { return false }
        if batch.header.producerID >= 0, self.link.formerIDs.isEmpty { return true }
        let age = Int64(self.leaderEpoch.rawValue) - Int64(batch.header.leaderEpoch.rawValue)
        return age >= Int64(MetadataLeap.epochs / 2)
    }
}

extension ByteSlice {
    /// The size of the first entry if these bytes are only a part of it.
    package var sizeOfFragment: Int? {
        guard self.count >= RecordBatchHeader.lengthPrefixSize else { return nil }
        let length = self.withUnsafeBytes { Int32(bigEndian: $0.loadUnaligned(fromByteOffset: 8, as: Int32.self)) }
        let size = Int(length) + RecordBatchHeader.lengthPrefixSize
        return size > self.count ? size : nil
    }
}
