import Testing

@testable import Networking

/// The HMAC test cases 2 and 6 of RFC 4231.
@Suite struct ScramFunctionTests {
    private func hexadecimal(_ bytes: [UInt8]) -> String {
        bytes.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
    }

    @Test(
        "A short key is padded",
        arguments: [
            (ScramFunction.sha256, "5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843"),
            (
                ScramFunction.sha512,
                "164b7a7bfcf819e2e395fbe73b56e0a387bd64222e831fd610270cd7ea250554"
                    + "9758bf75c05a994a6d034f65f8f0e6fdcaeab1a34d4a6b4b636e070a38bce737"
            ),
        ])
    func shortKey(function: ScramFunction, expected: String) {
        let code = function.authenticationCode(key: Array("Jefe".utf8), Array("what do ya want for nothing?".utf8))
        #expect(self.hexadecimal(code) == expected)
    }

    @Test(
        "A key longer than a block is hashed first",
        arguments: [
            (ScramFunction.sha256, "60e431591ee0b67f0d8a26aacbf5b77f8e0bc6213728c5140546040f0ee37f54"),
            (
                ScramFunction.sha512,
                "80b24263c7c1a3ebb71493c1dd7be8b49b46d1f41b4aeec1121b013783f8f352"
                    + "6b56d037e05f2598bd0fd2215d6a1e5295e64f73f63f0aec8b915a985d786598"
            ),
        ])
    func longKey(function: ScramFunction, expected: String) {
        let message = Array("Test Using Larger Than Block-Size Key - Hash Key First".utf8)
        let code = function.authenticationCode(key: [UInt8](repeating: 0xAA, count: 131), message)
        #expect(self.hexadecimal(code) == expected)
    }
}
