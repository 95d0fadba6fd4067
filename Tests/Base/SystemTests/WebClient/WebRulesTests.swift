import System
import Testing

/// No test here opens a connection.
struct WebRulesTests {
    private static let origins: [(url: String, origin: String?)] = [
        ("https://a.test", "https://a.test"), ("HTTPS://A.Test:443/b?c#d", "https://a.test"),
        ("http://a.test:443", "http://a.test:443"), ("http://[::1]:9000/", "http://[::1]:9000"),
        ("http://a.test@b.test/", "http://b.test"), ("http://a.test:80@b.test:81/", "http://b.test:81"),
        ("http://a.test?@b.test/", "http://a.test"), ("http://a.test#@b.test/", "http://a.test"),
        ("http://127.1", "http://127.0.0.1"), ("http://0x7f000001", "http://127.0.0.1"),
        ("a.test", nil), ("ftp://a.test", nil), ("file:///a", nil), ("http://", nil), ("http://a.test:65536", nil),
        ("http://a.test:b", nil), ("http://a b", nil), ("http://a.test/\r\nb", nil), (" http://a.test", nil),
    ]

    @Test("an address is the server that libcurl would connect to")
    func origins() {
        for (url, origin) in Self.origins { #expect(WebAddress(url)?.origin == origin, "\(url)") }
    }

    @Test("a user, a path, a query, a fragment or a zone is more than an origin")
    func onlyOrigin() {
        let hosts = ["a", "a:1/", "u@a", "a/b", "a?b", "a/#b", "[fe80::1%25lo]"]
        #expect(hosts.filter { WebAddress("http://\($0)")?.isOnlyOrigin != false } == ["a", "a:1/"])
    }

    @Test("a location is relative to the URL of its request")
    func locations() {
        let cases: [(String, String?)] = [
            ("d", "https://a.test/b/d"), ("/d?e=%20f", "https://a.test/d?e=%20f"), ("/d e", "https://a.test/d%20e"),
            ("//b.test/d", "https://b.test/d"), ("http://b.test/d?e=%2F&f", "http://b.test/d?e=%2F&f"),
            ("http://[", nil),
        ]
        #expect(cases.map { WebAddress.url(ofLocation: $0.0, from: "https://a.test/b/c?q") } == cases.map(\.1))
    }

    private static let all = ["https_proxy": "secure", "http_proxy": "plain", "all_proxy": "any"]
    private static let proxies: [(url: String, environment: [String: String], proxy: WebProxy)] = [
        ("https://a.test", [:], .direct),
        ("https://a.test", Self.all, WebProxy(url: "secure")),
        ("http://a.test", Self.all, WebProxy(url: "plain")),
        ("https://a.test", ["http_proxy": "plain"], .direct),
        ("https://a.test", ["https_proxy": "lower", "HTTPS_PROXY": "upper"], WebProxy(url: "lower")),
        ("https://a.test", ["https_proxy": "", "HTTPS_PROXY": "upper", "all_proxy": "any"], WebProxy(url: "upper")),
        ("http://a.test", ["HTTP_PROXY": "upper"], .direct),
        ("http://a.test", ["all_proxy": "lower", "ALL_PROXY": "upper"], WebProxy(url: "lower")),
        ("https://a.test", ["ALL_PROXY": "any", "no_proxy": "b", "NO_PROXY": "c"], WebProxy(url: "any", exempt: "b")),
        ("https://a.test", ["ALL_PROXY": "any", "no_proxy": "", "NO_PROXY": "c"], WebProxy(url: "any", exempt: "c")),
        ("http://LocalHost:1", Self.all, .direct),
        ("https://127.8.9.10", Self.all, .direct),
        ("http://[::1]", Self.all, .direct),
        ("http://127.0.0.1.a.test", Self.all, WebProxy(url: "plain")),
        ("http://localhost@a.test", Self.all, WebProxy(url: "plain")),
    ]

    @Test("the first variable with a value selects the proxy, except for this machine")
    func proxies() {
        for (url, environment, proxy) in Self.proxies {
            #expect(
                WebAddress(url).map { WebProxy(for: $0, environment: environment) } == proxy, "\(url) \(environment)")
        }
    }
}
