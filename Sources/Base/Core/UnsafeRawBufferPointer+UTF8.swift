extension UnsafeRawBufferPointer {
    /// Whether all bytes are below 128. Looks at eight bytes at a time.
    @inlinable
    package var isASCII: Bool {
        guard self.count >= 8 else { return self.reduce(0, |) < 0x80 }
        var bits = self.loadUnaligned(fromByteOffset: self.count - 8, as: UInt64.self)
        for word in 0..<self.count / 8 { bits |= self.loadUnaligned(fromByteOffset: 8 &* word, as: UInt64.self) }
        return bits & 0x8080_8080_8080_8080 == 0
    }

    /// Whether the bytes are valid UTF-8.
    package var isUTF8: Bool {
        self.isASCII || !transcode(self.makeIterator(), from: UTF8.self, to: UTF32.self, stoppingOnError: true) { _ in }
    }
}
