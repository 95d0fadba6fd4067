import Glibc
import Wire

/// Takes the bytes of a connection whose protocol has no Kafka frames. Called on the connection's loop.
protocol StreamReader: AnyObject {
    /// The next bytes, at most 64 KiB.
    func streamReceived(_ bytes: [UInt8])
    /// The peer has finished sending while reading was paused. It may still wait for a response.
    func streamEnded()
    /// Whether the peer waits for this process. The idle timeout does not apply then.
    var isBusy: Bool { get }
}

/// Sending without length fields.
extension FramedSocket {
    /// Sends `bytes` as they are, at the end of the iteration.
    func sendUnframed(_ bytes: [UInt8]) { self.send(OutgoingMessage(unframed: ByteSlice(bytes))) }

    /// Tells the peer that nothing more is sent. Reading continues. Simulated streams do not support it.
    func finishSending() {
        // TLS may still hold the end of the output.
        guard !self.isClosed, !self.isBlocked, case .descriptor(let descriptor) = self.wire else { return }
        // If this fails, the connection is broken, and the next read reports that.
        _ = shutdown(descriptor, Int32(SHUT_WR))
    }
}
