import Glibc

/// Makes the kernel close a socket before the other sockets when this process dies, so that other brokers learn of the
/// failure before the clients do, which then ask those brokers for the new leaders.
///
/// Linux releases the descriptors of a process from the highest number to the lowest, so this holds a duplicate with a
/// high number. If that has no effect, some clients get the failed leader once more and ask again.
struct ExitNotice {
    private var duplicate: Int32 = -1
    private var hasBegun = false

    /// The number of descriptors that duplicates may take. The process keeps a reserve that is larger.
    private static let countMax = 64
    /// The descriptor table of the kernel grows to the highest number, by 8 bytes for each.
    private static let numberEnd = 1 << 16

    /// Has no effect after the first call, or on a simulated stream.
    mutating func begin(for wire: StreamEnd) {
        guard !self.hasBegun, case .descriptor(let descriptor) = wire else { return }
        self.hasBegun = true
        let end = min(sysconf(Int32(_SC_OPEN_MAX)), Self.numberEnd)
        self.duplicate = fcntl(descriptor, F_DUPFD_CLOEXEC, Int32(clamping: end - Self.countMax))
        if self.duplicate >= end { self.end() }
    }

    /// Must be called when the socket is closed, because the duplicate would keep it open.
    mutating func end() {
        if self.duplicate >= 0 { _ = close(self.duplicate) }
        self.duplicate = -1
    }
}

/// Tells any thread whether the peer has closed an outgoing connection, before the connection's loop has noticed it.
package struct CloseProbe: Sendable {
    private let descriptor: Int32

    /// POLLRDHUP, which Glibc declares only with `_GNU_SOURCE`.
    private static let peerClosed: Int16 = 0x2000

    /// Nil for a simulated stream.
    init?(_ wire: StreamEnd) {
        guard case .descriptor(let descriptor) = wire else { return nil }
        self.descriptor = descriptor
    }

    /// One system call that neither waits nor consumes anything. Once the connection has reported its end, the
    /// descriptor may belong to another one, and the result means nothing.
    package var isClosed: Bool {
        var entry = pollfd(fd: self.descriptor, events: Self.peerClosed, revents: 0)
        return poll(&entry, 1, 0) > 0
    }
}
