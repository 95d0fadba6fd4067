import COpenSSL
import System
import Wire

/// The TLS session of a connection with a buffer for encrypted output. Only on the connection's loop.
///
/// The loop lends the memory for output only while there is output, so an idle session uses none.
final class TLSSession: @unchecked Sendable {
    // Unchecked: created on the connection's loop or passed to it once, and used only there.

    /// The size of the buffer for encrypted output.
    static let outputBytes = 128 * 1024
    /// The maximum number of bytes encrypted at once. They always fit into the buffer, even in the smallest records.
    static let plainBytesMax = 6 * 16 * 1024

    /// The largest encrypted record that the protocol allows.
    static let recordBytesMax = 18 * 1024 + 5

    enum Progress {
        /// The number of processed plaintext bytes; 0 for a completed handshake.
        case done(Int)
        /// The session must wait until the socket is readable or writable.
        case blocked
        case failed(CloseReason)
    }

    // Unsafe: created once and not changed afterwards.
    private nonisolated(unsafe) static let method: OpaquePointer? = apus_tls_bio_method()
    private let raw: OpaquePointer
    private let pipe: UnsafeMutablePointer<apus_tls_pipe>
    private var buffer: ByteStorage?
    private(set) var isEstablished = false
    /// An error that is reported after the received bytes were delivered.
    private var failure: CloseReason?

    init(descriptor: Int32, context: TLSContext, host: String?) throws(TLSError) {
        // Another thread may replace it meanwhile; the session holds what it needs of it once it is made.
        defer { withExtendedLifetime(context) {} }
        self.pipe = .allocate(capacity: 1)
        self.pipe.initialize(to: apus_tls_pipe())
        self.pipe.pointee.descriptor = descriptor
        guard let method = Self.method,
            let raw = apus_tls_session(context.raw, method, self.pipe, host == nil ? 1 : 0)
        else {
            self.pipe.deallocate()
            throw TLSContext.failure("making a TLS session")
        }
        self.raw = raw
        if let host {
            let isAddress: Int32 = SocketAddress(host: host, port: 0) == nil ? 0 : 1
            guard apus_tls_expect_host(raw, host, isAddress, context.configuration.checksHost ? 1 : 0) == 1 else {
                throw TLSContext.failure("expecting the host \(host)")
            }
        }
    }

    deinit {
        SSL_free(self.raw)
        self.pipe.deallocate()
    }

    /// The subject of the peer's certificate in the format of RFC 2253; nil if it sent none.
    var peerName: String? {
        withUnsafeTemporaryAllocation(of: CChar.self, capacity: 4096) { text in
            guard let base = text.baseAddress else { return nil }
            let length = apus_tls_peer_name(self.raw, base, Int32(text.count))
            guard length >= 0 else { return nil }
            let bytes = UnsafeRawBufferPointer(start: base, count: Int(length))
            return String(decoding: bytes, as: UTF8.self)
        }
    }

    // MARK: Output buffer

    /// Allocates the output buffer. Must be called before every operation that may write.
    func lend(from pool: BufferPool) {
        guard self.buffer == nil else { return }
        let storage = pool.lend(Self.outputBytes)
        self.buffer = storage
        self.pipe.pointee.output = storage.base.assumingMemoryBound(to: UInt8.self)
        self.pipe.pointee.capacity = Self.outputBytes
    }

    /// Sends the encrypted bytes, and returns the buffer if all were sent.
    func flush(to pool: BufferPool) -> Progress {
        let result = apus_tls_pipe_flush(self.pipe)
        if result == 0 { return .blocked }
        guard result > 0 else { return .failed(self.systemFailure("send")) }
        self.free(to: pool)
        return .done(0)
    }

    /// Returns the output buffer and discards its content.
    func free(to pool: BufferPool) {
        self.pipe.pointee.output = nil
        self.pipe.pointee.capacity = 0
        self.pipe.pointee.start = 0
        self.pipe.pointee.end = 0
        pool.takeBack(&self.buffer)
    }

    // MARK: Operations

    /// The socket may be readable again.
    func mayReceive() {
        self.pipe.pointee.is_drained = 0
    }

    /// Whether bytes were received from the socket that `read` did not return yet.
    var hasUnreadBytes: Bool { SSL_has_pending(self.raw) == 1 }

    func handshake() -> Progress {
        let result = apus_tls_handshake(self.raw)
        guard result < 0 else {
            self.isEstablished = true
            return .done(0)
        }
        return self.judge(-result)
    }

    /// Decrypts into `room` until it is full or no bytes are left.
    func read(into room: UnsafeMutableRawBufferPointer) -> Progress {
        if let failure = self.failure { return .failed(failure) }
        guard let base = room.baseAddress else { return .blocked }
        var count = 0
        while count < room.count {
            let result = apus_tls_read(self.raw, base + count, room.count - count)
            if result > 0 {
                count += result
                continue
            }
            let progress = self.judge(Int32(-result))
            guard count > 0 else { return progress }
            if case .failed(let reason) = progress { self.failure = reason }
            break
        }
        return .done(count)
    }

    /// Encrypts `bytes` into the output buffer.
    func write(_ bytes: UnsafeRawBufferPointer) -> Progress {
        guard let base = bytes.baseAddress, bytes.count > 0 else { return .done(0) }
        let result = apus_tls_write(self.raw, base, bytes.count)
        return result > 0 ? .done(result) : self.judge(Int32(-result))
    }

    /// Writes the TLS close notification to the output buffer.
    func shutdown() {
        if self.isEstablished { apus_tls_shutdown(self.raw) }
    }

    private func judge(_ code: Int32) -> Progress {
        switch code {
        case SSL_ERROR_WANT_READ, SSL_ERROR_WANT_WRITE:
            return .blocked
        case SSL_ERROR_ZERO_RETURN:
            return .failed(.peerClosed)
        default:
            if self.pipe.pointee.error != 0 { return .failed(self.systemFailure("socket")) }
            // Many clients close the connection without a close notification. This is safe, because incomplete frames
            // are not delivered.
            if self.pipe.pointee.at_end != 0 {
                // Health checks only connect. They are not failed handshakes.
                let hasBegun = SSL_get_state(self.raw) != TLS_ST_BEFORE
                return .failed(
                    self.isEstablished || !hasBegun
                        ? .peerClosed : .tlsFailed("the peer closed the connection in the handshake"))
            }
            let reason = TLSContext.reason(of: self.raw)
            return .failed(.tlsFailed(reason.isEmpty ? "error \(code)" : reason))
        }
    }

    private func systemFailure(_ operation: String) -> CloseReason {
        .failed(SystemError(number: self.pipe.pointee.error, operation: operation))
    }
}
