import Core
import Testing
import Wire

struct WriteAheadTests {
    private let id = TopicIDPartition(topicID: TopicID(KafkaUUID(high: 7, low: 8)), partition: 2)

    /// A chunk with one batch of two records for each base offset.
    private func chunk(_ bases: [Int64], epoch: LeaderEpoch = 3, offsets: Range<Offset>? = nil) throws
        -> WriteAheadChunk
    {
        var bytes: [UInt8] = []
        for base in bases {
            var builder = RecordBatchBuilder(RecordBatchBuilder.Options())
            for _ in 0..<2 { builder.append(timestamp: Timestamp(5), key: nil, value: ByteSlice([1])) }
            var batch = try #require(try builder.finish(scratch: CompressionScratch())).array
            batch[7] = UInt8(base)
            batch.replaceSubrange(12..<16, with: [0, 0, 0, UInt8(epoch.rawValue)])
            bytes += batch
        }
        return WriteAheadChunk(
            partition: self.id, leaderEpoch: epoch,
            offsets: offsets ?? Offset(bases[0])..<Offset(bases[bases.count - 1] + 2),
            batches: ByteSlice(bytes))
    }

    private func bytes(_ chunks: [WriteAheadChunk]) -> [UInt8] {
        WriteAheadObject(metadataOffset: 9, chunks: chunks).encoded().flatMap(\.array)
    }

    private func damage(_ bytes: [UInt8]) -> DamagedObject? {
        do {
            _ = try WriteAheadObject(ByteSlice(bytes), key: "streams/x")
            return nil
        } catch {
            return error
        }
    }

    @Test("An object begins with its version and kind, and is read as it was written")
    func roundTrip() throws {
        for chunks in [[], [try self.chunk([0, 2]), try self.chunk([10], epoch: 4)]] {
            let bytes = self.bytes(chunks)
            #expect(bytes.prefix(2) == [2, 5])
            #expect(
                try WriteAheadObject(ByteSlice(bytes), key: "") == WriteAheadObject(metadataOffset: 9, chunks: chunks))
        }
    }

    @Test("An object of version 1, whose chunks have no high watermark, is read")
    func firstVersion() throws {
        let chunk = try self.chunk([0])
        let table = ByteSlice(Array(self.bytes([chunk])[6..<66]))
        let bytes = [1] + ObjectEnvelope.seal(.writeAhead, [table]).flatMap(\.array).dropFirst() + chunk.batches.array
        #expect(try WriteAheadObject(ByteSlice(bytes), key: "").chunks == [chunk])
    }

    @Test("A gap is a loss only below a high watermark of the same epoch, and until a carried chunk closes it")
    func loss() throws {
        var tail = WriteAheadTail(partition: self.id, leaderEpoch: 3, endOffset: 2)
        let steps: [(bases: [Int64], epoch: LeaderEpoch, highWatermark: Offset)] = [
            ([4], 3, 2), ([8], 4, 8), ([6], 3, 4), ([2, 4, 6], 3, 8),
        ]
        let losses = try steps.map { step in
            var chunk = try self.chunk(step.bases, epoch: step.epoch)
            chunk.highWatermark = step.highWatermark
            let read = try WriteAheadObject(ByteSlice(self.bytes([chunk])), key: "")
            _ = try tail.take(read.chunks[0], key: "streams/x/1")
            return tail.loss(topic: "orders")?.key
        }
        #expect(losses == [nil, nil, "streams/x/", nil])
    }

    @Test("Every changed byte, every prefix and an added byte give an error that names the object")
    func damaged() throws {
        let bytes = self.bytes([try self.chunk([0]), try self.chunk([2])])
        var inputs = [bytes + [0]]
        for index in bytes.indices {
            var changed = bytes
            changed[index] ^= 0x80
            inputs += [changed, Array(bytes[..<index])]
        }
        #expect(inputs.allSatisfy { self.damage($0)?.key == "streams/x" })
    }

    @Test("A chunk whose batches have a gap, other offsets or another epoch is refused despite its checksum")
    func wrongBatches() throws {
        var otherEpoch = try self.chunk([0])
        otherEpoch.leaderEpoch = 4
        let chunks = [
            try self.chunk([0, 4]), try self.chunk([0], offsets: 0..<1), try self.chunk([0], offsets: 0..<3),
            try self.chunk([0, 2], offsets: 0..<2), otherEpoch,
        ]
        #expect(chunks.allSatisfy { self.damage(self.bytes([$0])) != nil })
    }

    @Test("A tail skips repeats, other epochs and what follows a gap, until a carried chunk closes it")
    func tail() throws {
        var tail = WriteAheadTail(partition: self.id, leaderEpoch: 3, endOffset: 2)
        let chunks = [
            try self.chunk([0]), try self.chunk([2], epoch: 2), try self.chunk([0, 2]), try self.chunk([6]),
            try self.chunk([2, 4, 6]),
        ]
        let taken = try chunks.map { try tail.take($0, key: "") }
        #expect(try taken == [nil, nil, self.chunk([2]).batches, nil, self.chunk([4, 6]).batches])
        #expect(tail.endOffset == 8)
        #expect(throws: DamagedObject.self) { try tail.take(self.chunk([7]), key: "") }
    }
}
