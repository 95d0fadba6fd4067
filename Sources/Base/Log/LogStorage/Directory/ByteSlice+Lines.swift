import Wire

extension ByteSlice {
    /// The lines of a text file that an editor may have saved: without a byte order mark and without carriage returns.
    /// The last one is empty if the file ends with a line break.
    var textLines: [Substring] {
        self.withUnsafeBytes { bytes in
            let text = bytes.dropFirst(bytes.starts(with: [0xef, 0xbb, 0xbf]) ? 3 : 0)
            return String(decoding: text.filter { $0 != UInt8(ascii: "\r") }, as: UTF8.self)
                .split(separator: "\n", omittingEmptySubsequences: false)
        }
    }
}
