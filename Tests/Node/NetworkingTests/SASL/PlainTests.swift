import Networking
import Testing

@Suite("PLAIN")
struct PlainTests {
    private let passwords = PlainPasswords(["alice": "secret", " bob ": "ä b", "carol": "", "Kim": "secret"])

    init() throws {
        try PlainPasswords.prepare()
    }

    private func receive(_ token: String) -> ServerStep {
        var exchange = ServerExchange.plain(self.passwords)
        return exchange.receive(Array(token.utf8))
    }

    private func failure(_ token: String) -> LoginFailure? {
        guard case .failure(let failure) = self.receive(token) else { return nil }
        return failure
    }

    @Test("the correct password authenticates the user", arguments: ["alice", " bob "])
    func rightPassword(user: String) {
        let password = user == "alice" ? "secret" : "ä b"
        #expect(self.receive("\0\(user)\0\(password)") == .success(LoggedIn(name: user), []))
        #expect(self.receive("\(user)\0\(user)\0\(password)") == .success(LoggedIn(name: user), []))
    }

    @Test(
        "a wrong password and an unknown user get the same error",
        arguments: [
            "\0alice\0wrong", "\0alice\0secre", "\0alice\0secret2", "\0eve\0secret", "\0bob\0a b", "\0alice \0secret",
        ])
    func wrongPassword(token: String) {
        let text = "Authentication failed: Invalid username or password"
        #expect(self.receive(token) == .failure(LoginFailure(text, answer: text)))
    }

    @Test("only the log names the encoding as a possible cause", arguments: ["\0 bob \0Ã¤ b", "\0bob\0ä b"])
    func misreadPassword(token: String) throws {
        let failure = try #require(self.failure(token))
        #expect(failure.answer == "Authentication failed: Invalid username or password")
        #expect(failure.description.hasSuffix(#"write escapes in it: \u00fc for ü"#))
    }

    @Test("a name with other bytes is another user, even if the strings are equal")
    func equivalentName() {
        // The Kelvin sign is canonically equivalent to K.
        let name = "\u{212A}im"
        #expect(name == "Kim")
        let text = "Authentication failed: Invalid username or password"
        #expect(self.failure("\0\(name)\0secret")?.answer == text)
        #expect(self.receive("\0Kim\0secret") == .success(LoggedIn(name: "Kim"), []))
    }

    @Test("a client cannot authenticate on behalf of another user")
    func authorization() {
        let text = "Authentication failed: Client requested an authorization id that is different from username"
        #expect(self.receive("carol\0alice\0secret") == .failure(LoginFailure(text, answer: text)))
    }

    @Test(
        "tokens without user name or password and invalid tokens are rejected",
        arguments: [
            "", "alice", "\0alice", "\0alice\0", "\0\0secret", "\0carol\0", "\0alice\0secret\0", "\0alice\0secret\0x",
        ])
    func malformed(token: String) {
        #expect(self.receive(token) == .failure(LoginFailure("invalid PLAIN token")))
    }

    @Test("a modified token is rejected")
    func mutations() {
        var random = SystemRandomNumberGenerator()
        let token = Array("\0alice\0secret".utf8)
        for _ in 0..<3000 {
            var changed = token
            for _ in 0..<Int.random(in: 1...3, using: &random) {
                changed.insert(.random(in: 0...255, using: &random), at: .random(in: 0...changed.count, using: &random))
            }
            var exchange = ServerExchange.plain(self.passwords)
            if case .success = exchange.receive(changed) { Issue.record("\(changed) logged in") }
        }
        var exchange = ServerExchange.plain(self.passwords)
        let long = [0] + Array("alice".utf8) + [0] + [UInt8](repeating: 0x61, count: 500_000)
        guard case .failure = exchange.receive(long) else {
            Issue.record("half a mebibyte of password logged in")
            return
        }
    }
}
