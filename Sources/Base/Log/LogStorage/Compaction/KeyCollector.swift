import Core
import Wire

/// Collects the latest offset of every key in the dirty part of a log.
struct KeyCollector {
    private let newest: KeyOffsetMap
    private let aborted: AbortedRecords
    private let dirtyStart: Offset
    private let scratch: CompressionScratch
    private var window = RecordWindow()

    init(newest: KeyOffsetMap, aborted: AbortedRecords, dirtyStart: Offset, scratch: CompressionScratch) {
        self.newest = newest
        self.aborted = aborted
        self.dirtyStart = dirtyStart
        self.scratch = scratch
    }

    /// Collects the keys of a batch. Markers and aborted records do not count.
    ///
    /// - Returns: the offset at which the memory is full; nil if it is not.
    mutating func collect(from piece: SegmentReader.Piece) throws(LogError) -> Offset? {
        let (header, batch) = try piece.converted(self.scratch)
        guard !header.isControl, header.recordCount > 0,
            header.lastOffset >= self.dirtyStart, self.aborted.transaction(of: header) == nil
        else { return nil }
        let records = batch[RecordBatchHeader.size..<batch.count]
        let plain = try BatchCompactor.plain(header, records, self.scratch)
        let bytes = UnsafeRawBufferPointer(start: plain.pointer, count: plain.count)
        defer { withExtendedLifetime(plain) {} }
        var scanner = RecordScanner(bytes)
        var scanned: Int32 = 0
        while self.window.fill(from: &scanner, of: bytes, limit: header.recordCount - scanned, for: self.newest) {
            scanned += Int32(self.window.records.count)
            for index in self.window.records.indices {
                let record = self.window.records[index]
                let offset = try header.offset(of: record)
                guard record.hasKey, offset >= self.dirtyStart else { continue }
                guard self.newest.insert(self.window.hashes[index], at: offset) else { return offset }
            }
        }
        guard scanned == header.recordCount, scanner.isAtEnd else { throw header.malformed }
        return nil
    }
}

extension SegmentReader.Piece {
    /// Converts old messages. They are stored in the new format only if compaction changes them.
    func converted(_ scratch: CompressionScratch) throws(LogError) -> (RecordBatchHeader, ByteSlice) {
        if let header = self.batch.header { return (header, self.slice) }
        do throws(RecordError) {
            var scanner = LogEntryScanner(self.slice)
            guard let batch = try scanner.next()?.asBatch(scratch: scratch) else {
                throw RecordError(.corruptBatch, "it is incomplete")
            }
            return (batch.header, batch.bytes)
        } catch {
            throw LogError(.corruptBatch, "message \(self.batch.lastOffset): \(error)")
        }
    }
}
