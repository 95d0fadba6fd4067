import Core
import Glibc
import Networking
import System
import Wire

/// Sends the input to a TLS listener of this process, like a client that then ends its side of the connection.
///
/// The input is what a client sends before it has the keys of the session. So no input may open a connection.
enum TLSReader {
    /// Made for this listener, and used nowhere else.
    private static let key = """
        -----BEGIN PRIVATE KEY-----
        MIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0wawIBAQQgcNrDWuZ9LYPFspec
        /QQm/+LSDV4pZK7ijrJhgva+WZKhRANCAATuiIPEtWj79OhrCwrDnog/hJiFdtSA
        1D1iaKUSKLmAgTpUNG5T/bCqMuhwNuWNsLl7wzcrXce9vCuXS82QHI2n
        -----END PRIVATE KEY-----
        """
    private static let certificate = """
        -----BEGIN CERTIFICATE-----
        MIIBdTCCARugAwIBAgIUC20Q7elwplGz4W05K3nH4I5U1f8wCgYIKoZIzj0EAwIw
        DzENMAsGA1UEAwwEZnV6ejAgFw0yNjEyMjIxMzI1MDNaGA8yMTI2MTEyODEzMjUw
        M1owDzENMAsGA1UEAwwEZnV6ejBZMBMGByqGSM49AgEGCCqGSM49AwEHA0IABO6I
        g8S1aPv06GsLCsOeiD+EmIV21IDUPWJopRIouYCBOlQ0blP9sKoy6HA25Y2wuXvD
        Nytdx728K5dLzZAcjaejUzBRMB0GA1UdDgQWBBSYEPivfaMNzUXRtDDbB/JvCo7k
        ETAfBgNVHSMEGDAWgBSYEPivfaMNzUXRtDDbB/JvCo7kETAPBgNVHRMBAf8EBTAD
        AQH/MAoGCCqGSM49BAMCA0gAMEUCIQDUZmMPsEB1CbutgtLdpGAiQcZ8bVgBe4Rm
        a1C43zP8hQIgMAibIfEv8tqsSyRauPPwzgZflgK3H6OKIzsKtp+2444=
        -----END CERTIFICATE-----
        """

    private final class NoConnections: FrameHandler {
        func connectionOpened(_ connection: Connection) { preconditionFailure("the input completed a handshake") }

        func receive(_ frame: ByteSlice, slot: ResponseSlot, on connection: Connection) {
            preconditionFailure("the input contained a request")
        }

        func connectionClosed(_ connection: Connection, reason: CloseReason) {}
    }

    private static let listener: Listener = {
        do {
            var tls = TLSConfiguration()
            tls.identity = .pem(chain: Self.certificate, key: Self.key, password: nil)
            var configuration = ListenerConfiguration(name: "TLS", host: "127.0.0.1", port: 0)
            configuration.security = .ssl
            configuration.tls = try TLSContextSource(tls, side: .server)
            let loops = try EventLoopGroup(count: 1, name: "fuzzed")
            let network = Network(loops: loops, blocking: try BlockingPool(threadCount: 1))
            let listener = try Listener(configuration, network: network, handler: NoConnections())
            try loops.start()
            listener.start()
            return listener
        } catch {
            preconditionFailure("cannot listen: \(error)")
        }
    }()

    static func read(_ input: ByteSlice) {
        let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
        precondition(descriptor >= 0, "there are free descriptors")
        defer { close(descriptor) }
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_port = self.listener.port.bigEndian
        address.sin_addr.s_addr = inet_addr("127.0.0.1")
        let result = withUnsafePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                connect(descriptor, $0, socklen_t(MemoryLayout<sockaddr_in>.size))
            }
        }
        precondition(result == 0, "the listener accepts connections")
        // The listener may close the connection before it has received everything.
        _ = input.withUnsafeBytes { send(descriptor, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL)) }
        shutdown(descriptor, Int32(SHUT_WR))
        withUnsafeTemporaryAllocation(byteCount: 4096, alignment: 1) { room in
            while recv(descriptor, room.baseAddress, room.count, 0) > 0 {}
        }
    }
}
