import CSystem
import Glibc
import System
import Wire

/// The byte stream of a connection: a socket, or a simulated stream. All other code is the same for both.
enum StreamEnd: Sendable {
    case descriptor(Int32)
    case virtual(any VirtualStream)

    /// Starts to watch the stream.
    func register(
        on loop: EventLoop, for interest: Interest, handler: any ReadinessHandler
    ) throws(SystemError) -> Registration {
        switch self {
        case .descriptor(let descriptor):
            return try loop.register(descriptor, for: interest, handler: handler)
        case .virtual(let stream):
            let registration = loop.register(stream, for: interest, handler: handler)
            stream.begin { loop.signal(registration) }
            return registration
        }
    }

    /// Creates the TLS session; nil without TLS.
    func session(_ source: TLSContextSource?, host: String?) throws(TLSError) -> TLSSession? {
        guard let source else { return nil }
        guard case .descriptor(let descriptor) = self else {
            throw TLSError(reason: "simulated connections do not support TLS")
        }
        return try source.makeSession(descriptor, host: host)
    }

    /// Sets the socket options of an accepted connection. Errors are ignored, because the options are only
    /// optimizations. Returns the local address.
    func prepareAccepted(sendBufferBytes: Int32?) -> SocketAddress {
        switch self {
        case .descriptor(let descriptor):
            _ = apus_no_delay(descriptor)
            _ = apus_keep_alive(descriptor)
            if let bytes = sendBufferBytes { _ = apus_send_buffer(descriptor, bytes) }
            var raw = sockaddr_storage()
            var length = socklen_t()
            _ = apus_local_address(descriptor, &raw, &length)
            return SocketAddress(raw)
        case .virtual(let stream):
            return stream.local
        }
    }

    /// Reads into `room`. Returns the number of bytes, 0 at the end, or a negative error number.
    func receive(into room: UnsafeMutableRawBufferPointer) -> Int {
        switch self {
        case .descriptor(let descriptor):
            guard let base = room.baseAddress else { return -Int(EAGAIN) }
            return apus_receive(descriptor, base, room.count)
        case .virtual(let stream):
            return stream.receive(into: room)
        }
    }

    /// Requests a notification only when `bytes` bytes can be read. Earlier notifications are harmless.
    func setLowWater(_ bytes: Int) {
        guard case .descriptor(let descriptor) = self else { return }
        _ = apus_receive_low_water(descriptor, Int32(bytes))
    }

    /// Sends the pieces. Returns the number of bytes sent or a negative error number. `more` means that more bytes
    /// follow immediately.
    func send(_ pieces: UnsafeMutablePointer<iovec>, _ count: Int, more: Bool) -> Int {
        switch self {
        case .descriptor(let descriptor): apus_send_pieces(descriptor, pieces, count, more ? 1 : 0)
        case .virtual(let stream): stream.send(pieces, count: count)
        }
    }

    /// The pending socket error as a positive number; 0 if there is none.
    var failure: Int32 {
        switch self {
        case .descriptor(let descriptor): -apus_socket_error(descriptor)
        case .virtual(let stream): stream.failure
        }
    }

    /// Whether bytes can be read now.
    var hasReadableBytes: Bool {
        switch self {
        case .descriptor(let descriptor): apus_bytes_readable(descriptor) > 0
        case .virtual(let stream): stream.readableBytes > 0
        }
    }

    func close() {
        switch self {
        case .descriptor(let descriptor): _ = apus_close(descriptor)
        case .virtual(let stream): stream.close()
        }
    }
}
