import CISAL
import CZlib
import Glibc

/// Reused streams for the gzip format (RFC 1952). zlib compresses. ISA-L decompresses, about three times as fast as zlib.
final class GzipContext {
    private let inflater = apus_gunzip_create()
    private var deflater: UnsafeMutablePointer<z_stream>?
    private var deflaterLevel: Int32 = 0

    /// A window of 32 KiB, with a gzip header.
    private static let windowBits: Int32 = 15 + 16

    deinit {
        free(self.inflater)
        if let deflater = self.deflater {
            deflateEnd(deflater)
            deflater.deallocate()
        }
    }

    /// Decompresses all members of `input`. Throws `invalidCompression` or `decompressedTooLarge`.
    func decompress(_ input: UnsafeRawBufferPointer, into output: inout BoundedOutput) throws(RecordError) {
        let state = self.inflater
        precondition(state != nil, "ISA-L is out of memory")
        var buffers = apus_gunzip_buffers()
        buffers.input = input.bindMemory(to: UInt8.self).baseAddress
        buffers.input_count = input.count
        apus_gunzip_begin(state)
        while true {
            if output.room == 0 { try output.reserve(max(input.count, 1)) }
            let room = output.room
            buffers.output = output.next.assumingMemoryBound(to: UInt8.self)
            buffers.output_room = room
            let status = apus_gunzip(state, &buffers)
            try output.advance(room - buffers.output_room)
            switch status {
            case apus_gunzip_member_ended:
                if buffers.input_count == 0 { return }
                apus_gunzip_begin(state)
            case apus_gunzip_continues where buffers.input_count > 0 || buffers.output_room == 0:
                continue
            default:
                throw RecordError(.invalidCompression, "the gzip data is damaged or incomplete")
            }
        }
    }

    /// Compresses `input` as one member.
    func compress(_ input: UnsafeRawBufferPointer, level: Int32, into output: inout BoundedOutput) throws(RecordError) {
        let stream = self.readyDeflater(level: level)
        try output.reserve(Int(deflateBound(stream, UInt(input.count))))
        stream.pointee.next_in = UnsafeMutablePointer(mutating: input.bindMemory(to: UInt8.self).baseAddress)
        stream.pointee.avail_in = UInt32(input.count)
        let room = UInt32(clamping: output.room)
        stream.pointee.next_out = output.next.assumingMemoryBound(to: UInt8.self)
        stream.pointee.avail_out = room
        let status = deflate(stream, Z_FINISH)
        precondition(status == Z_STREAM_END, "the output exceeds deflateBound")
        try output.advance(Int(room - stream.pointee.avail_out))
    }

    private func readyDeflater(level: Int32) -> UnsafeMutablePointer<z_stream> {
        if let deflater = self.deflater {
            if level == self.deflaterLevel {
                deflateReset(deflater)
                return deflater
            }
            deflateEnd(deflater)
            deflater.deallocate()
        }
        let deflater = UnsafeMutablePointer<z_stream>.allocate(capacity: 1)
        deflater.initialize(to: z_stream())
        precondition(apus_deflate_init(deflater, level, Self.windowBits) == Z_OK, "zlib is out of memory")
        self.deflater = deflater
        self.deflaterLevel = level
        return deflater
    }
}
