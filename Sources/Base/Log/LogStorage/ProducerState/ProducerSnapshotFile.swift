package import Core
import Messages
import Wire

/// The contents of an `<offset>.snapshot` file: the producer state at that offset.
///
/// Layout: version 2 (1), CRC-32C 4 of everything after it, count 4, and rows of 46 bytes, each with a producer and one
/// batch. Source: `ProducerSnapshot` of Kafka 4.3.
///
/// Kafka writes only the latest batch of a producer, but a stop can leave five batches without a response. So the earlier
/// batches precede the producer's row in rows of their own. Kafka and earlier releases of Apus keep the last row of a
/// producer that has not expired, and thus read the same state as without the earlier rows.
package enum ProducerSnapshotFile {
    private static let version: Int16 = 1
    /// The size of the version and the checksum, which the checksum does not cover.
    private static let uncheckedSize = 6
    private static let headerSize = 10
    private static let rowSize = 46

    /// Encodes `table`, sorted by producer id. The file is named after `table.endOffset`.
    ///
    /// - Parameter rowsMax: the oldest earlier batches are left out to stay within this count, the limit of an
    ///   array in a message. The last row of each producer is written even beyond the count.
    package static func encode(_ table: ProducerStateTable, rowsMax: Int = ByteReader.arrayCountMax) -> ByteSlice {
        var snapshot = ProducerSnapshot()
        let entries = table.entries
        let omitted = Self.lastOmittedOffset(of: entries, room: max(0, rowsMax - entries.count))
        for (id, entry) in entries {
            for batch in entry.batches.dropLast() where batch.lastOffset > omitted {
                snapshot.producerEntries.append(Self.earlierRow(id, entry, batch))
            }
            snapshot.producerEntries.append(Self.row(id, entry, entry.batches.last))
        }
        var writer = ByteWriter(capacity: Self.headerSize + Self.rowSize * snapshot.producerEntries.count)
        writer.writeInt16(self.version)
        snapshot.encode(into: &writer, version: self.version)
        let checksum = writer.withUnsafeBytes { bytes in
            CRC32C.checksum(of: UnsafeRawBufferPointer(rebasing: bytes[Self.uncheckedSize...]))
        }
        writer.overwriteInt32(Int32(bitPattern: checksum), at: 2)
        return writer.finish()
    }

    /// The offset above which at most `room` earlier batches end.
    private static func lastOmittedOffset(of entries: [(id: ProducerID, entry: ProducerEntry)], room: Int) -> Offset {
        guard entries.count * (ProducerEntry.batchCountMax - 1) > room else { return .unknown }
        let offsets: [Offset] = entries.flatMap { $0.entry.batches.dropLast().map(\.lastOffset) }
        return offsets.sorted().dropLast(room).last ?? .unknown
    }

    private static func row(
        _ id: ProducerID, _ entry: ProducerEntry, _ batch: ProducerEntry.Batch?
    ) -> ProducerSnapshot.ProducerEntry {
        var stored = ProducerSnapshot.ProducerEntry()
        stored.producerId = id
        stored.epoch = entry.epoch
        stored.lastSequence = (batch?.lastSequence ?? SequenceNumber.none).rawValue
        stored.lastOffset = batch?.lastOffset ?? .unknown
        stored.offsetDelta = batch?.offsetDelta ?? 0
        stored.timestamp = entry.lastTimestamp
        stored.coordinatorEpoch = entry.coordinatorEpoch
        stored.currentTxnFirstOffset = entry.transactionFirstOffset ?? .unknown
        return stored
    }

    /// The row must not expire after the producer's last row, or Kafka would continue from an old sequence number.
    private static func earlierRow(
        _ id: ProducerID, _ entry: ProducerEntry, _ batch: ProducerEntry.Batch
    ) -> ProducerSnapshot.ProducerEntry {
        var stored = Self.row(id, entry, batch)
        if let first = entry.transactionFirstOffset, first <= batch.lastOffset {
            stored.timestamp = batch.timestamp
        } else {
            stored.timestamp = min(batch.timestamp, entry.lastTimestamp)
            stored.currentTxnFirstOffset = .unknown
        }
        return stored
    }

    /// Decodes a file. Throws `corruptFile` if it is invalid. The state can then be rebuilt from an older snapshot or
    /// from the log.
    package static func decode(_ bytes: ByteSlice) throws(LogError) -> [(id: ProducerID, entry: ProducerEntry)] {
        let snapshot = try self.parse(bytes)
        let checksum = bytes.withUnsafeBytes { bytes in
            CRC32C.checksum(of: UnsafeRawBufferPointer(rebasing: bytes[Self.uncheckedSize...]))
        }
        guard checksum == snapshot.crc else {
            throw LogError(.corruptFile, "a producer snapshot has checksum \(checksum) instead of \(snapshot.crc)")
        }
        var entries: [(id: ProducerID, entry: ProducerEntry)] = []
        var rest = snapshot.producerEntries[...]
        while let first = rest.first {
            let rows = rest.prefix(while: { $0.producerId == first.producerId && $0.epoch == first.epoch })
            rest = rest.dropFirst(rows.count)
            let last = rows.last ?? first
            var entry = ProducerEntry(
                epoch: last.epoch, lastTimestamp: last.timestamp, coordinatorEpoch: last.coordinatorEpoch,
                transactionFirstOffset: last.currentTxnFirstOffset < 0 ? nil : last.currentTxnFirstOffset)
            if rows.allSatisfy({ $0.lastOffset >= 0 }) { entry.remember(rows.map(Self.batch(in:))) }
            entries.append((id: last.producerId, entry: entry))
        }
        return entries
    }

    private static func batch(in stored: ProducerSnapshot.ProducerEntry) -> ProducerEntry.Batch {
        var batch = ProducerEntry.Batch(
            lastSequence: SequenceNumber(stored.lastSequence), lastOffset: stored.lastOffset,
            offsetDelta: stored.offsetDelta, timestamp: stored.timestamp)
        batch.hasMarkerTime = stored.coordinatorEpoch >= 0 && stored.currentTxnFirstOffset < 0
        return batch
    }

    private static func parse(_ bytes: ByteSlice) throws(LogError) -> ProducerSnapshot {
        do {
            var reader = ByteReader(bytes)
            reader.allowsLongArrays = true
            let version = try reader.readInt16()
            let snapshot = try ProducerSnapshot(from: &reader, version: version)
            try reader.expectEnd()
            return snapshot
        } catch {
            throw LogError(.corruptFile, "a producer snapshot cannot be read: \(error)")
        }
    }
}
