package import Core
package import Metadata
package import Wire

/// Chooses the records of a partition that a failback keeps in an `AsideTopic`.
package struct StrandedRecords: Sendable {
    private let link: MirrorLink
    private let divergence: Offset
    private let end: Offset
    private let aborted: [ProducerID: Offset]

    /// A piece ends with the record that passes this size, however well the fetched batches were compressed.
    private static let pieceBytes = 4 << 20

    /// - Parameter aborted: the source's producers with the first offsets of the transactions to keep below `divergence`.
    package init(link: MirrorLink, divergence: Offset, end: Offset, aborted: [ProducerID: Offset]) {
        self.link = link
        self.divergence = divergence
        self.end = end
        self.aborted = aborted
    }

    /// The offset below which nothing is left to save, given the last record of the aside topic.
    ///
    /// An attempt with another divergence has chosen other records, even if it began at the same offset.
    package func savedEnd(last: AsideTopic.Origin) -> Offset { last.from == self.divergence ? last.offset + 1 : 0 }

    /// A batch for the aside topic with those of the fetched records that are kept, and the offset of the next fetch.
    ///
    /// - Parameter isCommitted: whether a `read_committed` consumer gets the records. It is called for each batch in order.
    package func piece(
        of bytes: ByteSlice, from position: Offset, isCommitted: (RecordBatchHeader, ControlRecordType?) -> Bool
    ) throws(RecordError) -> (batch: ByteSlice?, next: Offset) {
        var options = RecordBatchBuilder.Options()
        options.compression = CompressionSetting(.zstd)
        var builder = RecordBatchBuilder(options)
        let scratch = CompressionScratch()
        let name = ByteSlice(Array(AsideTopic.header.utf8))
        var scanner = LogEntryScanner(bytes)
        var next = position
        batches: while let batch = try scanner.next()?.asBatch(scratch: scratch) {
            guard batch.hasValidChecksum else {
                throw RecordError(.corruptBatch, "the batch at offset \(batch.header.baseOffset) is damaged")
            }
            next = max(next, batch.header.nextOffset)
            var records = try RecordIterator(batch, scratch: scratch)
            let control = batch.header.isControl ? try records.next()?.key.flatMap { ControlRecordType(key: $0) } : nil
            guard isCommitted(batch.header, control), self.keeps(batch.header) else { continue }
            while let record = try records.next() {
                guard record.offset >= position, record.offset < self.end else { continue }
                let origin = AsideTopic.Origin(from: self.divergence, offset: record.offset)
                var headers = Array(record.headers)
                headers.append(RecordHeader(key: name, value: ByteSlice(Array(origin.text.utf8))))
                builder.append(timestamp: record.timestamp, key: record.key, value: record.value, headers: headers)
                if builder.uncompressedSize >= Self.pieceBytes {
                    next = record.offset + 1
                    break batches
                }
            }
        }
        let built = try builder.finish(scratch: scratch)
        return (built, next)
    }

    private func keeps(_ header: RecordBatchHeader) -> Bool {
        if header.lastOffset >= self.divergence { return true }
        guard header.isTransactional else { return false }
        return self.aborted.contains {
            $0.value <= header.lastOffset && self.link.isSameProducer($0.key, header.producerID)
        }
    }
}
