/// The proxy that Java's options select for a request.
///
/// Source: "Networking Properties" of Java 17.
package enum ProxyChoice: Equatable, Sendable {
    /// The options name no proxy for the scheme.
    case unspecified
    /// The options exempt the host.
    case direct
    /// The URL of the proxy, as libcurl takes it.
    case proxy(String)

    private static let loopback = "localhost|127.*|[::1]|0.0.0.0|[::0]"

    /// - Parameters:
    ///   - scheme: `http` or `https`.
    ///   - host: as in a URL, so an IPv6 address has brackets.
    package init(scheme: String, host: String, javaOptions: String) {
        func value(_ property: String) -> String? { JavaOption.value(of: property, in: javaOptions) }
        func port(_ prefix: String) -> UInt16? {
            value("\(prefix)Port").flatMap { UInt16($0) }.flatMap { $0 > 0 ? $0 : nil }
        }
        let prefixes = ["\(scheme).proxy", "proxy", "socksProxy"]
        guard let prefix = prefixes.first(where: { value("\($0)Host")?.isEmpty == false }),
            let name = value("\(prefix)Host")
        else {
            self = .unspecified
            return
        }
        // Only an empty list sends the requests for this machine to the proxy.
        let listed = value("http.nonProxyHosts")
        let exempt = listed == "" ? "" : "\(listed ?? "")|\(Self.loopback)"
        let address = name.contains(":") && !name.hasPrefix("[") ? "[\(name)]" : name
        if exempt.lowercased().split(separator: "|").contains(where: { Self.matches($0, host.lowercased()) }) {
            self = .direct
        } else if prefix == "socksProxy" {
            self = .proxy(
                "\(value("socksProxyVersion") == "4" ? "socks4" : "socks5h")://\(address):\(port(prefix) ?? 1080)")
        } else {
            let number = port(prefix) ?? port(prefixes[0]) ?? port(prefixes[1]) ?? (scheme == "https" ? 443 : 80)
            self = .proxy("http://\(address):\(number)")
        }
    }

    /// A `*` is a wildcard only at the start and at the end of a pattern.
    private static func matches(_ pattern: Substring, _ host: String) -> Bool {
        switch (pattern.hasPrefix("*"), pattern.hasSuffix("*")) {
        case (true, true): pattern.count <= 2 || host.contains(pattern.dropFirst().dropLast())
        case (true, false): host.hasSuffix(pattern.dropFirst())
        case (false, true): host.hasPrefix(pattern.dropLast())
        case (false, false): host == pattern
        }
    }
}
