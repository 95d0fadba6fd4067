package import Core

/// Finds the records that follow a manifest in its write-ahead log.
///
/// Pass it the chunks in the order of the objects' numbers. It skips repeats, and everything after a gap until a carried chunk
/// closes the gap.
package struct WriteAheadTail: Equatable, Sendable {
    package let partition: TopicIDPartition
    /// The leader epoch of the manifest. Chunks of other epochs do not continue it.
    package let leaderEpoch: LeaderEpoch
    /// The end of the manifest and of the batches that were taken.
    package private(set) var endOffset: Offset
    /// The highest high watermark of the chunks, and the first object that has it.
    package private(set) var highWatermark: Offset = 0
    private var witness = ""

    package init(partition: TopicIDPartition, leaderEpoch: LeaderEpoch, endOffset: Offset) {
        self.partition = partition
        self.leaderEpoch = leaderEpoch
        self.endOffset = endOffset
    }

    package init(after manifest: Manifest) {
        self.init(partition: manifest.partition, leaderEpoch: manifest.id.epoch, endOffset: manifest.endOffset)
    }

    /// After the last object: the acknowledged records that the write-ahead log lacks; nil if none are known to be
    /// missing.
    ///
    /// Only a later chunk of the partition shows a loss, so that of its newest chunks goes unnoticed.
    package func loss(topic: String) -> DamagedObject? {
        guard self.highWatermark > self.endOffset else { return nil }
        return DamagedObject(
            key: String(self.witness.reversed().drop { $0 != "/" }.reversed()),
            reason:
                "it lacks the object with offset \(self.endOffset) of \(topic)-\(self.partition.partition), although "
                + "\(self.witness) shows that the offsets below \(self.highWatermark) were acknowledged")
    }

    /// Whether the chunk of an entry may continue the tail, now or later.
    package func needs(_ entry: WriteAheadTable.Entry) -> Bool {
        entry.partition == self.partition && entry.leaderEpoch == self.leaderEpoch
            && entry.offsets.upperBound > self.endOffset
    }

    /// The batches of a checked chunk that continue the tail; nil if it has none.
    ///
    /// - Throws: if the tail ends within a batch of the chunk.
    package mutating func take(_ chunk: WriteAheadChunk, key: String) throws(DamagedObject) -> ByteSlice? {
        if (chunk.partition, chunk.leaderEpoch) == (self.partition, self.leaderEpoch),
            chunk.highWatermark > self.highWatermark
        {
            (self.highWatermark, self.witness) = (chunk.highWatermark, key)
        }
        guard chunk.partition == self.partition, chunk.leaderEpoch == self.leaderEpoch,
            chunk.offsets.contains(self.endOffset)
        else { return nil }
        let known = BatchRun(chunk.batches, of: self.leaderEpoch, within: chunk.offsets.lowerBound..<self.endOffset)
        guard known.endOffset == self.endOffset else {
            throw DamagedObject(key: key, reason: "no batch of \(self.partition) begins at offset \(self.endOffset)")
        }
        self.endOffset = chunk.offsets.upperBound
        return chunk.batches[known.byteCount..<chunk.batches.count]
    }
}

/// The batches at the start of some bytes that are whole and valid, have one leader epoch, and follow each other without a gap.
package struct BatchRun: Equatable, Sendable {
    package private(set) var byteCount = 0
    package private(set) var endOffset: Offset

    /// - Parameter offsets: the first batch must begin at its start, and no batch may end beyond it.
    package init(_ bytes: ByteSlice, of leaderEpoch: LeaderEpoch, within offsets: Range<Offset>) {
        self.endOffset = offsets.lowerBound
        var scanner = LogEntryScanner(bytes)
        do throws(RecordError) {
            while self.endOffset < offsets.upperBound, case .batch(let batch)? = try scanner.next() {
                let header = batch.header
                guard header.baseOffset == self.endOffset, header.leaderEpoch == leaderEpoch,
                    header.lastOffsetDelta >= 0, Int64(header.lastOffsetDelta) < offsets.upperBound - self.endOffset,
                    batch.hasValidChecksum
                else { return }
                (self.byteCount, self.endOffset) = (scanner.position, header.nextOffset)
            }
        } catch {
            // The run ends before the invalid batch.
            return
        }
    }
}
