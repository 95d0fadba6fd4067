import Glibc

/// The proxy of a request, if it has one.
package struct WebProxy: Equatable, Sendable {
    /// Empty for a direct connection. It may contain a password.
    package let url: String
    /// The hosts that are reached directly all the same, as in `no_proxy`. libcurl matches them.
    package let exempt: String

    package static let direct = WebProxy(url: "")

    /// What to append to the reason of a failure. It leaves out the password.
    var note: String {
        guard let server = self.url.split(separator: "@").last else { return "" }
        let condition = self.exempt.isEmpty ? "" : ", unless no_proxy has the host"
        let trust = self.url.lowercased().hasPrefix("https:") ? "; it needs a certificate that the system trusts" : ""
        return " (through the proxy \(server)\(condition)\(trust))"
    }

    package init(url: String, exempt: String = "") {
        self.url = url
        self.exempt = exempt
    }

    /// The proxy that the variables of this process select.
    package init(for address: WebAddress) {
        self.init(for: address) { getenv($0).map { String(cString: $0) } }
    }

    /// The proxy that these variables select.
    package init(for address: WebAddress, environment: [String: String]) {
        self.init(for: address) { environment[$0] }
    }

    private init(for address: WebAddress, variable: (String) -> String?) {
        func firstValue(of names: [String]) -> String? { names.compactMap(variable).first { !$0.isEmpty } }
        // `HTTP_PROXY` is left out, as in curl, because a CGI request can set it.
        let names = address.isSecure ? ["https_proxy", "HTTPS_PROXY"] : ["http_proxy"]
        // A proxy would take a loopback address for its own machine.
        guard !address.isLoopback, let url = firstValue(of: names + ["all_proxy", "ALL_PROXY"]) else {
            self = .direct
            return
        }
        self.init(url: url, exempt: firstValue(of: ["no_proxy", "NO_PROXY"]) ?? "")
    }
}
