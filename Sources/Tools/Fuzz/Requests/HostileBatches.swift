import Core
import Wire

/// Generates the records of produce requests: valid batches and invalid ones.
struct HostileBatches {
    private var random: SeededRandom
    private let scratch = CompressionScratch()
    /// The transactional producer of valid batches; nil for none.
    var producer: LearnedIdentities.Producer?
    /// Small compressed batches with a very large content, by codec.
    private var bombs: [CompressionCodec: ByteSlice] = [:]

    /// The uncompressed size of these batches.
    private static let bombBytes = 100 << 20

    init(random: SeededRandom) {
        self.random = random
    }

    private mutating func below(_ bound: Int) -> Int { Int(self.random.next() % UInt64(bound)) }

    private mutating func codec() -> CompressionCodec {
        CompressionCodec(rawValue: Int8(self.below(5))) ?? .none
    }

    mutating func sound() -> ByteSlice {
        var options = RecordBatchBuilder.Options()
        options.compression = CompressionSetting(self.codec())
        if let producer, producer.id != .none {
            options.producerID = producer.id
            options.producerEpoch = producer.epoch
            options.baseSequence = SequenceNumber(Int32(self.below(3)))
            options.isTransactional = true
        } else if self.below(3) == 0 {
            options.producerID = ProducerID(Int64(self.below(50)))
            options.producerEpoch = 0
            options.baseSequence = SequenceNumber(Int32(self.below(3)))
        }
        return self.batch(options, recordCount: 1 + self.below(4))
    }

    private mutating func batch(_ options: RecordBatchBuilder.Options, recordCount: Int) -> ByteSlice {
        var builder = RecordBatchBuilder(options)
        for index in 0..<recordCount {
            let value = ByteSlice([UInt8](repeating: UInt8(index & 0xff), count: self.below(200)))
            builder.append(timestamp: 1_700_000_000_000, key: index % 2 == 0 ? value : nil, value: value)
        }
        do {
            return try builder.finish(scratch: self.scratch) ?? .empty
        } catch {
            // If compression fails, use an empty batch.
            return .empty
        }
    }

    mutating func hostile() -> ByteSlice {
        switch self.below(10) {
        case 0: return .empty
        case 1: return self.bomb()
        case 2: return self.oldMessage()
        case 3:
            let batch = self.sound()
            return batch[0..<min(batch.count, self.below(61))]
        case 4: return self.twice()
        default: return self.lying()
        }
    }

    /// Two batches where only one is allowed.
    private mutating func twice() -> ByteSlice {
        var writer = ByteWriter()
        writer.writeRaw(self.sound())
        writer.writeRaw(self.sound())
        return writer.finish()
    }

    /// A batch with invalid header fields and a correct checksum.
    private mutating func lying() -> ByteSlice {
        var bytes = self.sound().array
        guard bytes.count > RecordBatchHeader.size else { return .empty }
        for _ in 0...self.below(2) {
            let place = self.below(3) == 0 ? self.below(bytes.count) : self.below(RecordBatchHeader.size)
            let extremes: [UInt8] = [0, 0x7f, 0x80, 0xff, UInt8(self.below(256))]
            // Usually whole fields are changed instead of single bytes.
            let length = [1, 2, 4, 8][self.below(4)]
            let value = extremes[self.below(extremes.count)]
            for index in place..<min(place + length, bytes.count) { bytes[index] = value }
        }
        if self.below(5) > 0 { Self.correctChecksum(&bytes) }
        return ByteSlice(bytes)
    }

    private static func correctChecksum(_ bytes: inout [UInt8]) {
        let checksum = bytes.withUnsafeBytes {
            CRC32C.checksum(of: UnsafeRawBufferPointer(rebasing: $0[RecordBatchHeader.checksummedStart...]))
        }
        withUnsafeBytes(of: checksum.bigEndian) { bytes.replaceSubrange(17..<21, with: $0) }
    }

    /// A valid or invalid message with format 0 or 1.
    private mutating func oldMessage() -> ByteSlice {
        var writer = ByteWriter()
        writer.writeInt64(0)
        writer.writeInt32(Int32([14, 22, 30, -1, 1 << 30][self.below(5)]))
        writer.writeInt32(Int32(truncatingIfNeeded: self.random.next()))
        writer.writeInt8(Int8(self.below(2)))
        writer.writeInt8(Int8(self.below(5)))
        for _ in 0..<self.below(40) { writer.writeInt8(Int8(self.below(3)) - 1) }
        return writer.finish()
    }

    /// A batch of a few kilobytes with a very large uncompressed size.
    private mutating func bomb() -> ByteSlice {
        let codec = self.codec()
        if let made = self.bombs[codec] { return made }
        // Snappy and uncompressed batches cannot be much smaller than their content.
        let size = codec == .none || codec == .snappy ? 1 << 20 : Self.bombBytes
        var options = RecordBatchBuilder.Options()
        options.compression = CompressionSetting(codec)
        var builder = RecordBatchBuilder(options, capacity: size + 1024)
        builder.append(timestamp: 1, key: nil, value: ByteSlice([UInt8](repeating: 0, count: size)))
        do {
            let bomb = try builder.finish(scratch: self.scratch) ?? .empty
            self.bombs[codec] = bomb
            return bomb
        } catch {
            return .empty
        }
    }
}
