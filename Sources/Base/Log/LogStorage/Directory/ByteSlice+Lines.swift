import Configuration
import Wire

extension ByteSlice {
    /// The lines of a text file that an editor may have saved: without a byte order mark and without carriage returns.
    /// The last one is empty if the file ends with a line break.
    var textLines: [Substring] {
        let bytes = FileText.withoutMarks(self.array).filter { $0 != UInt8(ascii: "\r") }
        return String(decoding: bytes, as: UTF8.self).split(separator: "\n", omittingEmptySubsequences: false)
    }
}
