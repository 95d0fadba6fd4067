package import Configuration
import Glibc
package import Wire

/// Reads complete lines of a file descriptor in chunks, without copying them again.
package struct LineInput {
    private let descriptor: Int32
    private var rest: [UInt8] = []
    private var isAtEnd = false
    /// Whether the last byte was a carriage return. A line feed after it belongs to the same line break.
    private var isAfterReturn = false

    private static let chunkBytes = 256 << 10
    /// The maximum length of a line. Brokers do not accept larger records.
    package static let lineBytesMax = 64 << 20

    package init(descriptor: Int32) {
        self.descriptor = descriptor
    }

    /// A line ends with LF, CR or both, as in Kafka's console producer.
    static func endsLine(_ byte: UInt8) -> Bool { byte == 10 || byte == 13 }

    /// The next lines with their newlines, or nil at the end. The last line may have no newline.
    ///
    /// - Parameter isWanted: asked while there is no input. The input ends when it returns false.
    package mutating func next(while isWanted: () -> Bool = { true }) throws(CommandFailure) -> ByteSlice? {
        while !self.isAtEnd {
            guard isWanted() else { return nil }
            var input = pollfd(fd: self.descriptor, events: Int16(POLLIN), revents: 0)
            if poll(&input, 1, 200) == 0 { continue }
            var buffer = [UInt8](repeating: 0, count: Self.chunkBytes)
            let count = buffer.withUnsafeMutableBytes { read(self.descriptor, $0.baseAddress, $0.count) }
            if count < 0, errno == EINTR { continue }
            guard count >= 0 else { throw CommandFailure("cannot read the input: \(String(cString: strerror(errno)))") }
            self.isAtEnd = count == 0
            let bytes = buffer[..<count].dropFirst(self.isAfterReturn && buffer[0] == 10 ? 1 : 0)
            self.isAfterReturn = bytes.last == 13
            // The rest of earlier chunks has no newline.
            let newline = bytes.lastIndex(where: Self.endsLine).map { self.rest.count + $0 - bytes.startIndex }
            self.rest.append(contentsOf: bytes)
            if self.isAtEnd { break }
            if let newline {
                let lines = ByteSlice(Array(self.rest[...newline]))
                self.rest.removeFirst(newline + 1)
                return lines
            }
            guard self.rest.count <= Self.lineBytesMax else { throw CommandFailure("a line is too long for a record") }
        }
        guard !self.rest.isEmpty else { return nil }
        defer { self.rest = [] }
        return ByteSlice(self.rest)
    }
}
