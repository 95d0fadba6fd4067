import Glibc
import Wire

/// A blocking connection to a local port that sends bytes and receives frames.
final class RawConnection {
    private let descriptor: Int32

    /// Returns nil if the connection cannot be opened.
    init?(port: Int, patience: Double) {
        let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
        guard descriptor >= 0 else { return nil }
        var limit = timeval(tv_sec: Int(patience), tv_usec: Int((patience - patience.rounded(.down)) * 1e6))
        setsockopt(descriptor, SOL_SOCKET, SO_RCVTIMEO, &limit, socklen_t(MemoryLayout<timeval>.size))
        setsockopt(descriptor, SOL_SOCKET, SO_SNDTIMEO, &limit, socklen_t(MemoryLayout<timeval>.size))
        var on: Int32 = 1
        setsockopt(descriptor, Int32(IPPROTO_TCP), TCP_NODELAY, &on, socklen_t(MemoryLayout<Int32>.size))
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_port = in_port_t(truncatingIfNeeded: port).bigEndian
        address.sin_addr.s_addr = inet_addr("127.0.0.1")
        let result = withUnsafePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                connect(descriptor, $0, socklen_t(MemoryLayout<sockaddr_in>.size))
            }
        }
        guard result == 0 else {
            close(descriptor)
            return nil
        }
        self.descriptor = descriptor
    }

    deinit { close(self.descriptor) }

    /// Sends bytes without changes. Returns false after a timeout or if the peer has closed the connection.
    func send(_ bytes: ByteSlice) -> Bool {
        bytes.withUnsafeBytes { buffer in
            var sent = 0
            while sent < buffer.count {
                let count = Glibc.send(
                    self.descriptor, buffer.baseAddress.map { $0 + sent }, buffer.count - sent, Int32(MSG_NOSIGNAL))
                guard count > 0 else { return false }
                sent += count
            }
            return true
        }
    }

    /// Receives the next frame without its length field. Returns nil after a timeout or if the peer has closed the
    /// connection.
    func receive() -> ByteSlice? {
        guard let prefix = self.receive(count: 4) else { return nil }
        let length = prefix.withUnsafeBytes { Int(Int32(bigEndian: $0.loadUnaligned(as: Int32.self))) }
        guard length >= 0 else { return nil }
        return self.receive(count: length)
    }

    private func receive(count: Int) -> ByteSlice? {
        let storage = ByteStorage(capacity: count)
        var received = 0
        while received < count {
            let result = recv(self.descriptor, storage.base + received, count - received, 0)
            guard result > 0 else { return nil }
            received += result
        }
        return ByteSlice(storage: storage, start: 0, count: count)
    }
}

extension ByteSlice {
    /// The bytes with a length field before them.
    var framed: ByteSlice {
        var writer = ByteWriter(capacity: self.count + 4)
        writer.writeInt32(Int32(truncatingIfNeeded: self.count))
        writer.writeRaw(self)
        return writer.finish()
    }
}
