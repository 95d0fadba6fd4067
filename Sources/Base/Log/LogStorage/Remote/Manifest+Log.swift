package import Core
package import Wire

/// The parts of a manifest in the terms of a log. The README of `Wire` has the layout of the producers.
extension Manifest {
    package var epochCache: LeaderEpochCache {
        LeaderEpochCache(self.epochs.map { .init(epoch: $0.epoch, startOffset: $0.startOffset) }) ?? LeaderEpochCache()
    }

    /// The state of the producers at `endOffset`.
    package func producerStates() throws(DamagedObject) -> ProducerStateTable {
        var entries: [(id: ProducerID, entry: ProducerEntry)] = []
        var reader = ByteReader(self.producers)
        do throws(DecodeError) {
            while reader.remaining > 0 { entries.append(try Self.readProducer(&reader)) }
        } catch {
            throw DamagedObject(key: self.key, reason: "its producers cannot be decoded: \(error)")
        }
        let isOrdered = zip(entries, entries.dropFirst()).allSatisfy { $0.id < $1.id }
        let isInLog = entries.allSatisfy { _, entry in
            entry.transactionFirstOffset ?? .unknown < self.endOffset
                && entry.batches.allSatisfy { $0.offsetDelta >= 0 && $0.firstOffset >= 0 && $0.lastOffset >= 0 }
        }
        guard isOrdered, isInLog else { throw DamagedObject(key: self.key, reason: "its producers are invalid") }
        return ProducerStateTable(entries, endOffset: self.endOffset)
    }

    /// The state with which a log continues after this manifest, which is from the store with the identity `store`.
    package func beginning(in store: KafkaUUID, now: Timestamp) throws(DamagedObject) -> LogBeginning {
        LogBeginning(
            logStartOffset: self.logStartOffset, endOffset: self.endOffset, store: store, epochs: self.epochCache,
            producers: try self.producerStates(), time: now)
    }

    static func encode(_ producers: ProducerStateTable) -> ByteSlice {
        var writer = ByteWriter()
        for (id, entry) in producers.entries {
            writer.writeInt64(id.rawValue)
            writer.writeInt16(entry.epoch.rawValue)
            writer.writeInt64(entry.lastTimestamp.rawValue)
            writer.writeInt32(entry.coordinatorEpoch)
            writer.writeInt64((entry.transactionFirstOffset ?? .unknown).rawValue)
            writer.writeCount(entry.batches.count, compact: false)
            for batch in entry.batches {
                writer.writeInt32(batch.lastSequence.rawValue)
                writer.writeInt64(batch.lastOffset.rawValue)
                writer.writeInt32(batch.offsetDelta)
                writer.writeInt64(batch.timestamp.rawValue)
            }
        }
        return writer.finish()
    }

    private static func readProducer(_ reader: inout ByteReader) throws(DecodeError) -> (ProducerID, ProducerEntry) {
        let id = ProducerID(try reader.readInt64())
        let epoch = ProducerEpoch(try reader.readInt16())
        let timestamp = Timestamp(try reader.readInt64())
        let coordinatorEpoch = try reader.readInt32()
        let first = Offset(try reader.readInt64())
        var entry = ProducerEntry(
            epoch: epoch, lastTimestamp: timestamp, coordinatorEpoch: coordinatorEpoch,
            transactionFirstOffset: first < 0 ? nil : first)
        var batches: [ProducerEntry.Batch] = []
        for _ in 0..<(try reader.readArrayCount(compact: false, elementSizeMin: 24) ?? 0) {
            batches.append(
                ProducerEntry.Batch(
                    lastSequence: SequenceNumber(try reader.readInt32()), lastOffset: Offset(try reader.readInt64()),
                    offsetDelta: try reader.readInt32(), timestamp: Timestamp(try reader.readInt64())))
        }
        entry.remember(batches)
        return (id, entry)
    }
}
