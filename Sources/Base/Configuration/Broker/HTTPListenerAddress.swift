import Core

/// The address of the HTTP server.
package struct HTTPListenerAddress: Hashable, Sendable, CustomStringConvertible {
    /// Empty for all interfaces.
    package var host: String
    /// 0 for a port that the system chooses.
    package var port: UInt16

    package init(host: String, port: UInt16) {
        self.host = host
        self.port = port
    }

    /// Parses `host:port` or `:port`, optionally with `http://`. Returns nil for anything else.
    package init?(_ text: String) {
        let address = text.hasPrefix("http://") ? String(text.dropFirst(7)) : text
        if address.hasPrefix(":"), let port = UInt16(address.dropFirst()) {
            self.init(host: "", port: port)
        } else if let endpoint = HostPort(address) {
            self.init(host: endpoint.host, port: endpoint.port)
        } else {
            return nil
        }
    }

    package var description: String { "\(self.host.bracketedIfIPv6):\(self.port)" }
}
