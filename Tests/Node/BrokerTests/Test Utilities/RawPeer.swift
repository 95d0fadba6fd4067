import CSystem
import Core
import Glibc
import Messages
import Networking
import Wire

/// A client of a `TestNode` that can send arbitrary bytes.
final class RawPeer {
    private let node: TestNode
    private var stream: (any VirtualStream)?
    private var received: [UInt8] = []
    /// The node has closed the connection.
    private(set) var isClosed = false

    /// Connects to the client listener or to the controller listener, from a machine with the address `host`.
    init(_ node: TestNode, port: UInt16 = 9092, from host: String = "127.0.0.1") {
        self.node = node
        let answer = TestNode.Answer<any VirtualStream>()
        _ = node.streams.connect(from: host, port: port) { result in
            if case .success(let stream) = result { answer.value = stream }
        }
        self.stream = answer.value
        self.isClosed = self.stream == nil
    }

    deinit { self.stream?.close() }

    /// Sends a request without a client id.
    func send(_ key: APIKey, _ version: Int16, body: (inout ByteWriter) -> Void) {
        var writer = ByteWriter()
        writer.writeInt16(key.rawValue)
        writer.writeInt16(version)
        writer.writeInt32(7)
        writer.writeInt16(-1)
        if APITable.requestHeaderVersion(for: key, version: version) >= 2 { writer.writeUnsignedVarint(0) }
        body(&writer)
        self.send(writer.finish())
    }

    /// Sends a frame with its length field.
    func send(_ frame: ByteSlice) {
        var writer = ByteWriter()
        writer.writeInt32(Int32(frame.count))
        writer.writeRaw(frame)
        writer.finish().withUnsafeBytes { bytes in
            var piece = iovec(iov_base: UnsafeMutableRawPointer(mutating: bytes.baseAddress), iov_len: bytes.count)
            _ = self.stream?.send(&piece, count: 1)
        }
    }

    /// Runs until the next response and returns it without its length field. Returns nil if the node closes the
    /// connection or does not respond within `limit`.
    func answer(within limit: Interval = .seconds(10)) -> ByteSlice? {
        _ = self.node.machine.run(for: limit) {
            self.receive()
            return self.isClosed || self.frameLength != nil
        }
        guard let length = self.frameLength else { return nil }
        defer { self.received.removeFirst(4 + length) }
        return ByteSlice(Array(self.received[4..<4 + length]))
    }

    private var frameLength: Int? {
        guard self.received.count >= 4 else { return nil }
        let length = self.received[0..<4].reduce(0) { $0 << 8 | Int($1) }
        return self.received.count >= 4 + length ? length : nil
    }

    private func receive() {
        var room = [UInt8](repeating: 0, count: 1 << 16)
        while !self.isClosed {
            let count = room.withUnsafeMutableBytes { self.stream?.receive(into: $0) ?? 0 }
            guard count > 0 else {
                if count != -Int(EAGAIN) { self.isClosed = true }
                return
            }
            self.received += room[0..<count]
        }
    }
}
