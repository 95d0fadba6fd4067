import Core
package import Wire

/// A segment for the object store.
package struct SegmentObject: Sendable {
    /// The writer of the manifest sets its id.
    package var entry: RemoteSegment
    /// The bytes of the object.
    package let parts: [ByteSlice]
}

/// Builds the indexes and the entry of a `SegmentObject` from its batches.
struct SegmentObjectBuilder {
    private(set) var entry: RemoteSegment
    private var offsets: [OffsetIndexEntry] = []
    private var times: [TimeIndexEntry] = []
    private var newest: TimeIndexEntry?
    private var indexedPosition = 0

    /// The bytes between index entries. It is fixed, because a reader has to download and keep the indexes.
    private static let indexInterval = 4096

    init(baseOffset: Offset) {
        self.entry = RemoteSegment(
            id: ObjectID(epoch: .unknown, number: 0), baseOffset: baseOffset, endOffset: baseOffset)
    }

    /// Notes the next batch. Throws `corruptBatch` if its offsets do not follow those before.
    mutating func add(_ batch: StoredBatch) throws(LogError) {
        guard batch.baseOffset >= self.entry.endOffset, batch.lastOffset.rawValue < .max - 1,
            let relative = Int32(exactly: batch.lastOffset - self.entry.baseOffset),
            let position = Int32(exactly: self.entry.batchBytes), batch.size <= Int32.max - position
        else {
            throw LogError(
                .corruptBatch, "batch \(batch.baseOffset) to \(batch.lastOffset) instead of \(self.entry.endOffset)")
        }
        if position == 0 { self.entry.firstTimestamp = batch.maxTimestamp }
        if batch.maxTimestamp > self.entry.maxTimestamp {
            self.entry.maxTimestamp = batch.maxTimestamp
            self.newest = TimeIndexEntry(timestamp: batch.maxTimestamp, relativeOffset: relative)
        }
        if self.entry.batchBytes - self.indexedPosition > Self.indexInterval {
            self.offsets.append(OffsetIndexEntry(relativeOffset: relative, position: position))
            self.indexNewest()
            self.indexedPosition = self.entry.batchBytes
        }
        self.entry.batchBytes += batch.size
        self.entry.endOffset = batch.lastOffset + 1
    }

    /// - Parameters:
    ///   - batches: the bytes of all batches that were added.
    ///   - aborted: the transactions whose abort markers are among them.
    ///   - time: when the last of them was written.
    mutating func finish(batches: ByteSlice, aborted: [AbortedTransaction], time: Timestamp) -> SegmentObject {
        precondition(batches.count == self.entry.batchBytes && batches.count > 0, "other batches were added")
        self.indexNewest()
        var writer = ByteWriter()
        for transaction in aborted { transaction.write(to: &writer) }
        let indexes = [Self.encode(self.offsets), Self.encode(self.times), writer.finish()]
        self.entry.offsetIndexBytes = indexes[0].count
        self.entry.timeIndexBytes = indexes[1].count
        self.entry.transactionIndexBytes = indexes[2].count
        self.entry.batchChecksum = ObjectEnvelope.checksum(of: [batches])
        self.entry.indexChecksum = ObjectEnvelope.checksum(of: indexes)
        self.entry.newestTime = max(self.entry.maxTimestamp, time)
        self.entry.firstAbortedOffset = aborted.map(\.firstOffset).min()
        return SegmentObject(
            entry: self.entry, parts: [RemoteSegment.header, batches] + indexes.filter { !$0.isEmpty })
    }

    private mutating func indexNewest() {
        guard let newest = self.newest, self.times.last.map({ newest.follows($0) }) ?? newest.mayBeFirst else { return }
        self.times.append(newest)
    }

    private static func encode<Entry: IndexEntry>(_ entries: [Entry]) -> ByteSlice {
        let storage = ByteStorage(capacity: entries.count * Entry.size)
        for (index, entry) in entries.enumerated() { entry.write(to: storage.base + index * Entry.size) }
        return ByteSlice(storage: storage, start: 0, count: storage.capacity)
    }
}
