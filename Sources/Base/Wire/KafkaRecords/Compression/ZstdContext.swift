import CZstd

/// Zstandard frames with reused contexts.
///
/// Decompresses a batch with one call directly into the output, so that the window of the frame, up to 128 MiB, is
/// never allocated.
final class ZstdContext {
    private var decompressor: OpaquePointer?
    private var compressor: OpaquePointer?

    static let defaultLevel: Int32 = 3
    /// The expected expansion if the frame does not have its size.
    private static let expansionGuess = 8

    deinit {
        ZSTD_freeDCtx(self.decompressor)
        ZSTD_freeCCtx(self.compressor)
    }

    /// Decompresses all frames of `input`. Throws `invalidCompression` or `decompressedTooLarge`.
    func decompress(_ input: UnsafeRawBufferPointer, into output: inout BoundedOutput) throws(RecordError) {
        if self.decompressor == nil { self.decompressor = ZSTD_createDCtx() }
        precondition(self.decompressor != nil, "zstd is out of memory")
        let declared = ZSTD_getFrameContentSize(input.baseAddress, input.count)
        let guess = min(input.count * Self.expansionGuess, output.limit + 1 - output.count)
        // The two largest values mean that the size is unknown or that this is not a frame.
        try output.reserve(declared < UInt64.max - 1 ? Int(clamping: declared) : guess)
        while true {
            let size = ZSTD_decompressDCtx(
                self.decompressor, output.next, output.room, input.baseAddress, input.count)
            if ZSTD_isError(size) == 0 {
                try output.advance(size)
                return
            }
            guard ZSTD_getErrorCode(size) == ZSTD_error_dstSize_tooSmall else {
                throw RecordError(.invalidCompression, "the zstd data is damaged or incomplete")
            }
            let roomMax = output.limit + 1 - output.count
            try output.reserve(output.room < roomMax ? min(max(output.room * 4, 1), roomMax) : roomMax + 1)
        }
    }

    /// Compresses `input` as one frame.
    func compress(_ input: UnsafeRawBufferPointer, level: Int32, into output: inout BoundedOutput) throws(RecordError) {
        if self.compressor == nil { self.compressor = ZSTD_createCCtx() }
        precondition(self.compressor != nil, "zstd is out of memory")
        try output.reserve(ZSTD_compressBound(input.count))
        let size = ZSTD_compressCCtx(
            self.compressor, output.next, output.room, input.baseAddress, input.count, level)
        precondition(ZSTD_isError(size) == 0, "the output exceeds ZSTD_compressBound")
        try output.advance(size)
    }
}
