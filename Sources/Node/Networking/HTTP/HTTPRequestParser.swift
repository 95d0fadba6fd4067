/// Cuts the bytes of a connection into HTTP/1.1 requests. It refuses everything that two programs could read in different
/// ways, and its result does not depend on the pieces in which the bytes arrive.
///
/// It keeps the input that was not read yet and one line, and looks at each byte once.
///
/// Source: RFC 9112, sections 2 to 7.
package struct HTTPRequestParser: Sendable {
    /// The maximum size of the request line and the headers, and that of the trailers.
    package static let headBytesMax = 16 << 10
    /// The maximum size of the line before a chunk, with its extensions.
    package static let chunkLineBytesMax = 256

    private enum Place: Equatable {
        case head
        case content(remaining: Int)
        case chunkLine
        case chunk(remaining: Int)
        case chunkEnd
        case trailers
    }

    private let acceptsBareLineFeeds: Bool
    private var place = Place.head
    private var input: ArraySlice<UInt8> = []
    private var line: [UInt8] = []
    /// The size of the lines at the current place.
    private var lineBytes = 0
    private var unfinished: HTTPRequestHead?

    /// - Parameter acceptsBareLineFeeds: whether the lines of a head may end without a carriage return.
    package init(acceptsBareLineFeeds: Bool = false) { self.acceptsBareLineFeeds = acceptsBareLineFeeds }

    /// Whether the last request has more of its body to be read.
    package var isInBody: Bool { self.place != .head }

    /// Whether bytes of a further request have arrived.
    var hasInput: Bool { !self.input.isEmpty || self.lineBytes > 0 }

    package mutating func append(_ bytes: [UInt8]) {
        self.input = self.input.isEmpty ? bytes[...] : (Array(self.input) + bytes)[...]
    }

    /// The head of the next request; nil if more input is needed. Only after the end of the previous body.
    ///
    /// - Throws: `HTTPSyntaxError`. The parser cannot be used afterwards.
    package mutating func nextHead() throws(HTTPSyntaxError) -> HTTPRequestHead? {
        precondition(!self.isInBody, "the previous body was not read")
        while let line = try self.nextLine() {
            guard var head = self.unfinished.take() else {
                // Some clients send an empty line after a body.
                if !line.isEmpty { self.unfinished = try HTTPRequestHead(requestLine: line) }
                continue
            }
            if line.isEmpty {
                try head.finish()
                self.move(to: head.contentLength.map { $0 > 0 ? .content(remaining: $0) : .head } ?? .chunkLine)
                return head
            }
            try head.add(headerLine: line)
            self.unfinished = head
        }
        return nil
    }

    /// The bytes of the body that have arrived since the last call, without the framing of chunks.
    ///
    /// - Throws: `HTTPSyntaxError`. The parser cannot be used afterwards.
    package mutating func nextBodyBytes() throws(HTTPSyntaxError) -> [UInt8] {
        var bytes: [UInt8] = []
        while !self.input.isEmpty {
            switch self.place {
            case .head:
                return bytes
            case .content(let remaining):
                let rest = remaining - self.take(remaining, into: &bytes)
                self.move(to: rest > 0 ? .content(remaining: rest) : .head)
            case .chunk(let remaining):
                let rest = remaining - self.take(remaining, into: &bytes)
                self.move(to: rest > 0 ? .chunk(remaining: rest) : .chunkEnd)
            case .chunkLine:
                guard let line = try self.nextLine() else { break }
                let size = try Self.chunkSize(line)
                self.move(to: size > 0 ? .chunk(remaining: size) : .trailers)
            case .chunkEnd:
                guard let line = try self.nextLine() else { break }
                guard line.isEmpty else { throw self.excess }
                self.move(to: .chunkLine)
            case .trailers:
                guard let line = try self.nextLine() else { break }
                if line.isEmpty { self.move(to: .head) } else { _ = try HTTPRequestHead.field(line) }
            }
        }
        return bytes
    }

    private mutating func move(to place: Place) {
        self.place = place
        self.lineBytes = 0
    }

    private mutating func take(_ countMax: Int, into bytes: inout [UInt8]) -> Int {
        let count = min(countMax, self.input.count)
        bytes += self.input.prefix(count)
        self.drop(count)
        return count
    }

    private mutating func drop(_ count: Int) {
        // An empty slice would keep its array.
        self.input = count < self.input.count ? self.input.dropFirst(count) : []
    }

    /// The next line without its end; nil if more input is needed.
    private mutating func nextLine() throws(HTTPSyntaxError) -> [UInt8]? {
        let room = self.lineBytesMax - self.lineBytes
        let part = self.input.prefix(room + 1).prefix { $0 != UInt8(ascii: "\n") }
        let isComplete = part.count < self.input.count
        let count = part.count + (isComplete ? 1 : 0)
        guard count <= room else { throw self.excess }
        self.line += part
        self.lineBytes += count
        self.drop(count)
        guard isComplete else { return nil }
        var line: [UInt8] = []
        swap(&line, &self.line)
        if line.last == UInt8(ascii: "\r") {
            line.removeLast()
        } else if !self.acceptsBareLineFeeds || self.isInBody {
            throw HTTPSyntaxError("Lines must end with CR LF.")
        }
        return line
    }

    private var lineBytesMax: Int {
        switch self.place {
        case .head, .trailers: Self.headBytesMax
        case .chunkLine: Self.chunkLineBytesMax
        case .chunkEnd, .chunk, .content: 2
        }
    }

    /// The error for more than `lineBytesMax`.
    private var excess: HTTPSyntaxError {
        switch self.place {
        case .head, .trailers:
            HTTPSyntaxError("The path and headers must not exceed \(Self.headBytesMax) bytes.", status: 431)
        case .chunkLine:
            HTTPSyntaxError("The line before a chunk must not exceed \(Self.chunkLineBytesMax) bytes.")
        case .chunkEnd, .chunk, .content:
            HTTPSyntaxError("A chunk is longer than its size says.")
        }
    }

    private static func chunkSize(_ line: [UInt8]) throws(HTTPSyntaxError) -> Int {
        let digits = line.prefix { $0 != UInt8(ascii: ";") }
        let isHexadecimal = digits.allSatisfy { $0 &- UInt8(ascii: "0") < 10 || ($0 | 0x20) &- UInt8(ascii: "a") < 6 }
        guard isHexadecimal, !line.contains(where: HTTPRequestHead.isControl),
            let size = Int(String(decoding: digits, as: UTF8.self), radix: 16)
        else { throw HTTPSyntaxError("The size of a chunk must be a hexadecimal number.") }
        return size
    }
}
