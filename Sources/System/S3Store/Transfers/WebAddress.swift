/// The parts of an HTTP or HTTPS URL without a user.
struct WebAddress: Equatable, Sendable {
    let isSecure: Bool
    /// In lower case. An IPv6 address has brackets.
    var host: String
    /// Nil for the port of the scheme.
    let port: UInt16?
    /// Empty, or from the first slash on.
    let path: String

    init?(_ url: String) {
        self.isSecure = url.hasPrefix("https://")
        guard self.isSecure || url.hasPrefix("http://"), url.isVisibleASCII else { return nil }
        let rest = url.dropFirst(self.isSecure ? 8 : 7)
        let authority = rest.prefix { $0 != "/" }
        let colon = authority.hasSuffix("]") ? nil : authority.lastIndex(of: ":")
        let port = colon.flatMap { UInt16(authority[$0...].dropFirst()) }
        self.host = authority[..<(colon ?? authority.endIndex)].lowercased()
        self.port = port == (self.isSecure ? 443 : 80) ? nil : port
        self.path = String(rest[authority.endIndex...])
        let punctuation = self.host.hasPrefix("[") ? "[]:." : "._-"
        guard !self.host.isEmpty, (colon == nil) == (port == nil),
            self.host.allSatisfy({ $0.isLetter || $0.isNumber || punctuation.contains($0) })
        else { return nil }
    }

    /// The value of the header `Host`.
    var authority: String { self.port.map { "\(self.host):\($0)" } ?? self.host }

    /// The URL without its path.
    var origin: String { "\(self.isSecure ? "https" : "http")://\(self.authority)" }

    var isLoopback: Bool {
        let numbers = self.host.split(separator: ".", omittingEmptySubsequences: false).map { UInt8($0) }
        return self.host == "localhost" || self.host == "[::1]"
            || (numbers.count == 4 && numbers[0] == 127 && !numbers.contains(nil))
    }

    /// The proxy that the usual variables name for this address. This machine is always reached directly.
    func proxy(in environment: [String: String]) -> (url: String, exempt: String) {
        // `HTTP_PROXY` is left out, as in curl, because a CGI request can set it.
        let names = (self.isSecure ? ["https_proxy", "HTTPS_PROXY"] : ["http_proxy"]) + ["all_proxy", "ALL_PROXY"]
        guard !self.isLoopback, let url = names.lazy.compactMap({ environment[$0] }).first else { return ("", "") }
        return (url, environment["no_proxy"] ?? environment["NO_PROXY"] ?? "")
    }
}

extension String {
    /// Whether it has neither spaces nor control characters, so that it cannot break out of a header or a URL.
    var isVisibleASCII: Bool { self.utf8.allSatisfy { (0x21...0x7e).contains($0) } }
}
