import Core
package import Networking

/// Keeps the pages of other sites from using a browser against a management listener. A browser sends its client
/// certificate, or is anonymous, on behalf of any page.
package struct SitePolicy: Sendable {
    /// The names of this node, in lower case.
    private let hosts: Set<String>
    /// The names under which a proxy may add TLS.
    private let proxiedHosts: Set<String>

    /// The headers of every response. There are none for CORS.
    static let responseHeaders: HTTPHeaders = [
        "Content-Security-Policy":
            "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
            + "form-action 'none'; base-uri 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; "
            + "trusted-types 'none'",
        "X-Content-Type-Options": "nosniff",
        "Cache-Control": "no-store",
        "Referrer-Policy": "same-origin",
        "Cross-Origin-Resource-Policy": "same-origin",
    ]

    /// - Parameters:
    ///   - listenerHosts: the hosts of the broker's listeners.
    ///   - configuredHosts: `apus.management.hosts`.
    package init(listenerHosts: [String], configuredHosts: [String]) {
        self.proxiedHosts = Set(configuredHosts)
        self.hosts = Set(["localhost"] + listenerHosts.filter { !$0.isEmpty }.map { $0.lowercased() } + configuredHosts)
    }

    /// Why a request is refused; nil if it is not.
    ///
    /// - Parameter isFile: whether it asks for a file of the console, to which other sites may link.
    package func refusal(of head: HTTPRequestHead, isSecure: Bool, isFile: Bool) -> Refusal? {
        guard let authority = head.headers["Host"], let host = Self.host(of: authority) else {
            return Refusal(400, "The header Host must have the host and the port of this listener.")
        }
        // An attacker's name can be made to resolve to this node, and its pages then count as the same site.
        guard self.hosts.contains(host) || SocketAddress(host: host, port: 0) != nil else {
            return Refusal(421, "This node does not answer to that host name. Add it to apus.management.hosts.")
        }
        let schemes = isSecure ? ["https"] : self.proxiedHosts.contains(host) ? ["http", "https"] : ["http"]
        let isOwnOrigin = head.headers["Origin"].map { origin in
            schemes.contains { HTTPHeaders.matches(origin, "\($0)://\(authority)") }
        }
        // Images and links have no Origin.
        let isOwnSite = isFile || ["same-origin", "none", nil].contains(head.headers["Sec-Fetch-Site"])
        guard isOwnOrigin != false, isOwnSite else {
            return Refusal(403, "Requests from the pages of other sites are not allowed.")
        }
        return nil
    }

    /// The refusal of a body that a form could have sent; nil if there is none, or if it is JSON.
    package static func refusal(ofBodyOf head: HTTPRequestHead) -> Refusal? {
        let types = head.headers.values("Content-Type").map { $0.prefix { $0 != ";" }.trimmed }
        guard head.hasBody, types.count != 1 || !Self.isJSON(types[0]) else { return nil }
        return Refusal(415, "Content-Type must be application/json.")
    }

    /// Confluent's clients send types of their own, such as `application/vnd.schemaregistry.v1+json`.
    private static func isJSON(_ type: String) -> Bool {
        let type = type.lowercased()
        return type == "application/json" || type.hasPrefix("application/vnd.") && type.hasSuffix("+json")
    }

    /// The host of `host`, `host:port` or `[address]:port` in lower case; nil for anything else.
    private static func host(of authority: String) -> String? {
        let bytes = Array(authority.utf8)[...]
        let isBracketed = bytes.first == UInt8(ascii: "[")
        var host = bytes.dropFirst(isBracketed ? 1 : 0).prefix { $0 != UInt8(ascii: isBracketed ? "]" : ":") }
        var rest = bytes[host.endIndex...]
        guard !isBracketed || rest.popFirst() != nil else { return nil }
        if let colon = rest.popFirst() {
            guard colon == UInt8(ascii: ":"), (1...5).contains(rest.count), rest.allSatisfy(Self.isDigit) else {
                return nil
            }
        }
        if host.last == UInt8(ascii: ".") { host.removeLast() }
        let isPlain = host.allSatisfy {
            Self.isDigit($0) || ($0 | 0x20) &- UInt8(ascii: "a") < 26 || "-._:".utf8.contains($0)
        }
        return isPlain && !host.isEmpty ? String(decoding: host, as: UTF8.self).lowercased() : nil
    }

    private static func isDigit(_ byte: UInt8) -> Bool { byte &- UInt8(ascii: "0") < 10 }
}

/// An error response of the server itself.
package struct Refusal: Error, Hashable, Sendable {
    package let status: Int
    package let message: String

    static let deniedAddress = Refusal(403, "This user must not connect from this address.")
    static let tooManySessions = Refusal(429, "This node has too many sessions. Try again later.")

    init(_ status: Int, _ message: String) {
        self.status = status
        self.message = message
    }

    /// In the shape of the API's errors, with Confluent's codes for a failed login and for a denial.
    var body: [UInt8] {
        let code = self.status == 401 || self.status == 403 ? self.status * 100 + 1 : self.status
        return HTTPResponseHead.errorBody(code: code, message: self.message)
    }
}
