import Core
import Glibc
import Networking
import System

/// An HTTP request with its own simulated connection, and what has arrived of its response.
final class SimulatedRequest: @unchecked Sendable {
    // Unchecked: only the thread that runs the world uses it.

    private var unsent: ArraySlice<UInt8> = []
    private(set) var isClosed = false
    /// The status line and the headers; empty until all have arrived.
    private(set) var head: [String] = []
    private var stream: (any VirtualStream)?
    private var attempt: (any VirtualConnecting)?
    /// The bytes after the head, once that has arrived.
    private var received: [UInt8] = []

    init(to address: String, port: UInt16, on network: any VirtualNetwork) {
        self.attempt = network.connect(host: address, port: port) { result in
            guard case .success(let stream) = result else { return self.close() }
            self.stream = stream
        }
    }

    func send(_ text: String) { self.unsent += text.utf8 }

    /// Sends a part of a chunked body. An empty one ends the body.
    func send(chunk text: String) { self.send("\(String(text.utf8.count, radix: 16))\r\n\(text)\r\n") }

    func close() {
        self.stream?.close()
        self.stream = nil
        self.attempt = nil
        self.isClosed = true
    }

    /// Moves bytes to and from the socket. Called after each event.
    func transfer() {
        guard let stream = self.stream else { return }
        if !self.unsent.isEmpty {
            let count = self.unsent.withUnsafeBytes { bytes in
                var piece = iovec(iov_base: UnsafeMutableRawPointer(mutating: bytes.baseAddress), iov_len: bytes.count)
                return stream.send(&piece, count: 1)
            }
            self.unsent.removeFirst(max(0, count))
        }
        while stream.readiness.contains(.readable) {
            var piece = [UInt8](repeating: 0, count: max(1, stream.readableBytes))
            let count = piece.withUnsafeMutableBytes { stream.receive(into: $0) }
            guard count > 0 else { return count == -Int(EAGAIN) ? () : self.close() }
            self.received += piece.prefix(count)
            guard self.head.isEmpty, let end = self.received.firstRange(of: "\r\n\r\n".utf8) else { continue }
            self.head = String(decoding: self.received[..<end.lowerBound], as: UTF8.self).split(separator: "\r\n")
                .map(String.init)
            self.received.removeFirst(end.upperBound)
        }
    }

    func headers(_ name: String) -> [String] {
        self.head.filter { $0.hasPrefix("\(name): ") }.map { String($0.dropFirst(name.count + 2)) }
    }

    /// 0 without a response.
    var status: Int { self.head.first.flatMap { Int($0.split(separator: " ")[1]) } ?? 0 }

    /// The body so far. A streamed one that was closed before its end is followed by `(aborted)`.
    var body: [UInt8] {
        guard self.headers("Transfer-Encoding") == ["chunked"] else { return self.received }
        var body: [UInt8] = []
        var rest = self.received[...]
        while let size = Int(String(decoding: rest.prefix { $0 != 13 }, as: UTF8.self), radix: 16) {
            guard size > 0 else { return body }
            rest = rest.drop { $0 != 10 }.dropFirst()
            body += rest.prefix(size)
            rest = rest.dropFirst(size + 2)
        }
        return self.isClosed ? body + "(aborted)".utf8 : body
    }

    /// The status and the body, without a final line feed.
    var text: String {
        let body = self.body
        let text = String(decoding: body.dropLast(body.last == 10 ? 1 : 0), as: UTF8.self)
        return text.isEmpty ? "\(self.status)" : "\(self.status) \(text)"
    }

    /// The JSON at a path such as `data.0.name`, without quotes; `absent` if there is none.
    ///
    /// A name after an array is looked up in each element, and `count` is its length. A body with several lines is an
    /// array. The empty path is the whole body, and `@Name` is a header.
    func value(at path: Substring) -> String {
        if path.first == "@" { return self.headers(String(path.dropFirst())).joined(separator: ",") }
        guard !path.isEmpty else { return String(decoding: self.body, as: UTF8.self) }
        let lines = self.body.split(separator: UInt8(ascii: "\n")).map { JSONValue(Array($0)) ?? .null }
        return Self.text(of: lines.count == 1 ? lines[0] : .array(lines), at: path.split(separator: ".")[...])
    }

    private static func text(of value: JSONValue?, at path: ArraySlice<Substring>) -> String {
        guard let value else { return "absent" }
        guard let items = value.array else {
            guard let name = path.first else { return value.string ?? value.text }
            return self.text(of: value[String(name)], at: path.dropFirst())
        }
        if path.first == "count" { return "\(items.count)" }
        if let index = path.first.flatMap({ Int($0) }) {
            return self.text(of: items.dropFirst(index).first, at: path.dropFirst())
        }
        return "[" + items.map { self.text(of: $0, at: path) }.joined(separator: ",") + "]"
    }
}
