import Configuration
import Inspection
import Operations
import Testing

/// No test here opens a connection.
struct DestinationTests {
    private static let urls: [(url: String, isAllowed: Bool)] = [
        ("https://a.test/b?c", true), ("HTTPS://A.test:443", true), ("https://user:password@a.test/", true),
        ("http://127.0.0.1:1/b", true), ("http://127.1:1/b", true), ("http://127.0.0.1:2/b", false),
        ("http://a.test/", false), ("http://a.test:443/", false), ("https://a.test.b.test/", false),
        ("https://a.test@b.test/", false), ("https://b.test\\@a.test/", false), ("https://a.test/#b", false),
        ("https://a.test/b c", false), ("https://a.test/é", false), ("a.test", false), ("ftp://a.test", false),
    ]

    @Test("a receiver is accepted only if its request goes to an allowed scheme, host and port")
    func allowedOrigins() {
        for (url, isAllowed) in Self.urls {
            let receiver = ReceiverConfiguration(name: "a", url: url, format: "slack", secret: nil, isDefault: false)
            var refusedField: String?
            do {
                try Destination(receiver).check(allowed: ["https://a.test/path", "http://127.0.0.1:1", "a.test"])
            } catch {
                refusedField = error.field ?? error.message
            }
            #expect(refusedField == (isAllowed ? nil : "url"), "\(url)")
        }
    }
}
