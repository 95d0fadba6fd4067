import API
import Networking
import Testing

@Suite struct SitePolicyTests {
    private let policy = SitePolicy(listenerHosts: ["", "Broker-1.example"], configuredHosts: ["proxy.example"])

    private func status(_ headers: HTTPHeaders, isSecure: Bool = false, isFile: Bool = false) -> Int {
        let head = HTTPRequestHead(method: "GET", path: "/", headers: headers)
        return self.policy.refusal(of: head, isSecure: isSecure, isFile: isFile)?.status ?? 200
    }

    private static let hosts: [(String, Int)] = [
        ("127.0.0.1:80", 200), ("[::1]:80", 200), ("[::1]", 200), ("LOCALHOST", 200), ("broker-1.example.:1", 200),
        ("proxy.example", 200), ("other.example", 421), ("localhost.other.example", 421), ("127.0.0.1.example", 421),
        ("", 400), (":80", 400), ("[::1", 400), ("[::1]x", 400), ("localhost:", 400), ("localhost:80@a", 400),
        ("localhost/a", 400), ("bro\u{212A}er-1.example", 400),
    ]

    @Test("only addresses and the node's own names are hosts", arguments: Self.hosts)
    func host(text: String, expected: Int) {
        #expect(self.status(["Host": text], isFile: true) == expected)
    }

    private static let origins: [(String, String, Bool, Int)] = [
        ("localhost:1", "http://localhost:1", false, 200), ("localhost:1", "https://localhost:1", true, 200),
        ("localhost:1", "http://localhost:2", false, 403), ("localhost:1", "http://localhost:1", true, 403),
        ("localhost", "https://localhost", false, 403), ("localhost:1", "null", false, 403),
        ("localhost:1", "", false, 403),
        ("localhost:1", "http://localhost:1.example", false, 403),
        ("proxy.example", "https://proxy.example", false, 200),
    ]

    @Test("an origin must have the scheme, host and port of the request", arguments: Self.origins)
    func origin(host: String, origin: String, isSecure: Bool, expected: Int) {
        #expect(self.status(["Host": host, "Origin": origin], isSecure: isSecure) == expected)
    }

    @Test("other sites may link to the console, but not to the API")
    func links() {
        let headers: HTTPHeaders = ["Host": "localhost", "Sec-Fetch-Site": "same-site"]
        #expect([self.status(headers, isFile: true), self.status(headers), self.status([:])] == [200, 403, 400])
    }

    @Test("a body must be JSON")
    func contentType() {
        let types = ["application/json", "Application/JSON ; charset=utf-8", "text/plain; application/json", "", nil]
        let statuses = types.map { type in
            var head = HTTPRequestHead(method: "POST", path: "/", contentLength: nil)
            head.headers["Content-Type"] = type
            return SitePolicy.refusal(ofBodyOf: head)?.status
        }
        #expect(statuses == [nil, nil, 415, 415, 415])
    }
}
