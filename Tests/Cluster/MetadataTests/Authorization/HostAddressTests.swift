import Metadata
import Testing

@Suite("Numeric addresses")
struct HostAddressTests {
    @Test(
        "IP addresses are distinguished from host names",
        arguments: [
            ("10.0.0.1", true), ("255.255.255.255", true), ("::", true), ("::1", true), ("fe80::1:2", true),
            ("1:2:3:4:5:6:7:8", true), ("::ffff:10.0.0.1", true), ("1:2:3:4:5:6:10.0.0.1", true), ("1::8", true),
            ("", false), ("10.0.0", false), ("10.0.0.256", false), ("10.0.0.01", false), ("10.0.0.1.", false),
            ("localhost", false), ("example.org", false), ("1:2:3:4:5:6:7", false), ("1:2:3:4:5:6:7:8:9", false),
            (":::", false), ("1::2::3", false), ("12345::", false), ("g::", false), ("1:2:3:4:5:6:7::8", false),
            ("10.0.0.1::", false), (":1", false), ("+1.0.0.0", false), ("-0::", false),
        ])
    func addresses(text: String, isAddress: Bool) {
        #expect(HostAddress.isUnambiguous(text) == isAddress)
    }
}
