/// The contexts and output memory of the codecs, reused for all batches.
///
/// Each event loop or thread has its own. Output memory is reused only after all slices of it were released, so results
/// can be kept. Unusually large memory is freed.
package final class CompressionScratch {
    private let gzip = GzipContext()
    private let lz4 = LZ4Context()
    private let zstd = ZstdContext()
    /// Nil until the first decompression.
    private var storage: ByteStorage?
    /// The total size of all results of `decompress`, a measure of CPU time. Includes data that was not compressed,
    /// because its records have to be checked too.
    package private(set) var decompressedBytes = 0

    /// The maximum size of output memory that is kept for reuse.
    package static let retainedBytesMax = 4 << 20
    private static let initialBytes = 64 << 10

    package init() {}

    /// Decompresses `input`. Returns `input` itself if the codec is `none`.
    ///
    /// Throws `invalidCompression` for invalid data and `decompressedTooLarge` above `limit` bytes. Allocates little
    /// more than `limit`.
    package func decompress(
        _ input: ByteSlice, codec: CompressionCodec, limit: Int
    ) throws(RecordError) -> ByteSlice {
        precondition(limit >= 0)
        if codec == .none {
            self.decompressedBytes += input.count
            return input
        }
        guard !input.isEmpty else { throw RecordError(.invalidCompression, "the compressed data is empty") }
        guard input.count <= Int(Int32.max) else {
            throw RecordError(.corruptBatch, "the compressed data is too large for a batch")
        }
        var output = BoundedOutput(storage: self.reusableStorage(), limit: limit)
        defer { self.decompressedBytes += output.count }
        try input.withUnsafeBytes { (bytes: UnsafeRawBufferPointer) throws(RecordError) in
            switch codec {
            case .none: break
            case .gzip: try self.gzip.decompress(bytes, into: &output)
            case .snappy: try SnappyFraming.decompress(bytes, into: &output)
            case .lz4: try self.lz4.decompress(bytes, into: &output)
            case .zstd: try self.zstd.decompress(bytes, into: &output)
            }
        }
        self.retain(output.storage)
        return output.slice
    }

    /// Compresses `input`. The result begins with `reserved` bytes that the caller may write. Throws
    /// `decompressedTooLarge` above 1 GiB.
    func compress(
        _ input: ByteSlice, setting: CompressionSetting, reserved: Int
    ) throws(RecordError) -> ByteSlice {
        let storage = ByteStorage(capacity: reserved + max(input.count / 2, 512))
        var output = BoundedOutput(storage: storage, reserved: reserved, limit: 1 << 30)
        try input.withUnsafeBytes { (bytes: UnsafeRawBufferPointer) throws(RecordError) in
            switch setting.codec {
            case .none:
                try output.reserve(bytes.count)
                if let source = bytes.baseAddress { output.next.copyMemory(from: source, byteCount: bytes.count) }
                try output.advance(bytes.count)
            case .gzip:
                try self.gzip.compress(bytes, level: setting.level ?? -1, into: &output)
            case .snappy:
                try SnappyFraming.compress(bytes, into: &output)
            case .lz4:
                try self.lz4.compress(bytes, level: setting.level ?? LZ4Context.defaultLevel, into: &output)
            case .zstd:
                try self.zstd.compress(bytes, level: setting.level ?? ZstdContext.defaultLevel, into: &output)
            }
        }
        return output.slice
    }

    private func reusableStorage() -> ByteStorage {
        if isKnownUniquelyReferenced(&self.storage), let storage = self.storage { return storage }
        let storage = ByteStorage(capacity: Self.initialBytes)
        self.storage = storage
        return storage
    }

    private func retain(_ storage: ByteStorage) {
        if storage.capacity <= Self.retainedBytesMax { self.storage = storage }
    }
}
