import CCurl

/// The server that an HTTP or HTTPS URL names.
///
/// libcurl reads the URL, so a rule about an address holds for the server that a request with this URL goes to.
package struct WebAddress: Equatable, Sendable {
    package let isSecure: Bool
    /// In lower case. An IPv6 address has brackets, and an IPv4 address has four decimal numbers.
    package var host: String
    package let port: UInt16
    /// Whether the URL has nothing but the scheme, the host, the port and perhaps a slash.
    package let isOnlyOrigin: Bool

    /// Nil unless `url` is valid and begins with `http://` or `https://`.
    package init?(_ url: String) {
        self.isSecure = url.lowercased().hasPrefix("https://")
        guard self.isSecure || url.lowercased().hasPrefix("http://"), let parts = ParsedURL(url),
            let host = parts[CURLUPART_HOST],
            let port = parts[CURLUPART_PORT].map({ UInt16($0) }) ?? Self.defaultPort(isSecure: self.isSecure)
        else { return nil }
        let extras = [CURLUPART_USER, CURLUPART_ZONEID, CURLUPART_QUERY, CURLUPART_FRAGMENT]
        self.host = host.lowercased()
        self.port = port
        self.isOnlyOrigin = parts[CURLUPART_PATH] == "/" && extras.allSatisfy { parts[$0] == nil }
    }

    package var scheme: String { self.isSecure ? "https" : "http" }

    /// The value of the header `Host`. It omits the default port of the scheme.
    package var authority: String {
        self.port == Self.defaultPort(isSecure: self.isSecure) ? self.host : "\(self.host):\(self.port)"
    }

    /// The scheme and the authority. Two URLs name the same server if their origins are equal.
    package var origin: String { "\(self.scheme)://\(self.authority)" }

    /// Whether the host is `localhost`, `[::1]` or in 127.0.0.0/8.
    package var isLoopback: Bool {
        let numbers = self.host.split(separator: ".", omittingEmptySubsequences: false).map { UInt8($0) }
        return self.host == "localhost" || self.host == "[::1]"
            || (numbers.count == 4 && numbers[0] == 127 && !numbers.contains(nil))
    }

    /// The absolute URL that the header `Location` means in a response from `url`; nil if either is invalid.
    package static func url(ofLocation location: String, from url: String) -> String? {
        ParsedURL(url, following: location)?[CURLUPART_URL]
    }

    private static func defaultPort(isSecure: Bool) -> UInt16 { isSecure ? 443 : 80 }
}

/// A URL in the parser of libcurl.
private final class ParsedURL {
    private let handle = curl_url()

    /// - Parameter location: a URL that may be relative to `url`. Servers often leave spaces in it unescaped.
    init?(_ url: String, following location: String? = nil) {
        guard curl_url_set(self.handle, CURLUPART_URL, url, 0) == CURLUE_OK else { return nil }
        guard let location else { return }
        let flags = UInt32(CURLU_URLENCODE | CURLU_ALLOW_SPACE)
        guard curl_url_set(self.handle, CURLUPART_URL, location, flags) == CURLUE_OK else { return nil }
    }

    deinit { curl_url_cleanup(self.handle) }

    subscript(part: CURLUPart) -> String? {
        var text: UnsafeMutablePointer<CChar>?
        guard curl_url_get(self.handle, part, &text, 0) == CURLUE_OK, let text else { return nil }
        defer { curl_free(text) }
        return String(cString: text)
    }
}

extension String {
    /// Whether it has neither spaces nor control characters, so that it cannot break out of a header or a URL.
    package var isVisibleASCII: Bool { self.utf8.allSatisfy { (0x21...0x7e).contains($0) } }
}
