import CSystem
import Glibc

/// A numeric IPv4 or IPv6 address with a port.
package struct SocketAddress: Hashable, Sendable, CustomStringConvertible {
    /// The numeric address. An IPv4 address mapped to IPv6 is written as IPv4.
    package let host: String
    package let port: UInt16

    /// Returns nil if `host` is a name.
    package init?(host: String, port: UInt16) {
        var raw = sockaddr_storage()
        guard apus_address_parse(host, port, &raw) != 0 else { return nil }
        self.host = host
        self.port = port
    }

    init(_ raw: borrowing sockaddr_storage) {
        var copy = copy raw
        self.port = apus_address_port(&copy)
        self.host = withUnsafeTemporaryAllocation(of: CChar.self, capacity: Int(INET6_ADDRSTRLEN)) { text in
            guard let base = text.baseAddress, apus_address_host(&copy, base) == 0 else { return "" }
            return String(cString: base)
        }
    }

    /// The host in the form in which the system writes the addresses of peers.
    package var canonicalHost: String {
        var raw = sockaddr_storage()
        return apus_address_parse(self.host, 0, &raw) == 0 ? self.host : SocketAddress(raw).host
    }

    /// Calls `body` with the address as a `sockaddr`.
    func withRaw<Result>(_ body: (UnsafeRawPointer, socklen_t, Int32) -> Result) -> Result {
        var raw = sockaddr_storage()
        let length = apus_address_parse(self.host, self.port, &raw)
        precondition(length != 0, "the socket address is not numeric")
        let family = Int32(raw.ss_family)
        return withUnsafePointer(to: &raw) { body(UnsafeRawPointer($0), length, family) }
    }

    var isIPv6: Bool { self.host.utf8.contains(UInt8(ascii: ":")) }

    package var description: String {
        self.isIPv6 ? "[\(self.host)]:\(self.port)" : "\(self.host):\(self.port)"
    }
}
