import ConfigValues
import Core

/// Cuts concatenated JSON objects that arrive in pieces. It only pairs brackets and quotes, and looks at each byte once.
package struct JSONSplitter: Sendable {
    private var bytes: [UInt8] = []
    /// The start of the object that is not complete yet.
    private var start = 0
    private var position = 0
    private var depth = 0
    private var isInString = false

    package init() {}

    /// The number of bytes that `next` has neither returned nor skipped.
    package var pendingCount: Int { self.bytes.count - self.start }

    package mutating func append(_ piece: [UInt8]) {
        if self.start > 0 {
            self.bytes.removeFirst(self.start)
            self.position -= self.start
            self.start = 0
        }
        self.bytes += piece
    }

    /// Frees the memory of the objects that `next` has returned. An idle stream would otherwise keep its largest buffer.
    mutating func shrink() {
        self.bytes = Array(self.bytes[self.start...])
        self.position -= self.start
        self.start = 0
    }

    /// The next complete object; nil if more bytes are needed.
    ///
    /// - Throws: if something else than an object begins. Its end cannot be found, so the stream is over.
    package mutating func next() throws(APIError) -> [UInt8]? {
        while self.position < self.bytes.count {
            if self.isInString {
                self.position = self.bytes.withUnsafeBytes { [position] in $0.plainText(from: position).end }
                guard self.position < self.bytes.count else { break }
            }
            let byte = self.bytes[self.position]
            self.position += 1
            if byte == UInt8(ascii: "\""), self.depth > 0 {
                self.isInString.toggle()
            } else if self.isInString {
                // The escaped byte may be the first of the next piece.
                if byte == UInt8(ascii: "\\") { self.position += 1 }
            } else if byte == UInt8(ascii: "{") {
                self.depth += 1
            } else if self.depth == 0 {
                if !byte.isJSONSpace, try !self.skipByteOrderMark() { return nil }
                self.start = self.position
            } else if byte == UInt8(ascii: "}") {
                self.depth -= 1
                guard self.depth == 0 else { continue }
                defer { self.start = self.position }
                return Array(self.bytes[self.start..<self.position])
            }
        }
        return nil
    }

    /// Skips the mark at `start`; each of several concatenated files may have one. Returns false if more bytes are needed.
    private mutating func skipByteOrderMark() throws(APIError) -> Bool {
        try APIError.requireUTF8(firstByte: self.bytes[self.start])
        let mark = FileText.byteOrderMark
        let found = self.bytes[self.start...].prefix(mark.count)
        guard mark.starts(with: found) else { throw .invalid("invalid JSON: expected an object") }
        let isWhole = found.count == mark.count
        self.position = isWhole ? found.endIndex : self.start
        return isWhole
    }
}
