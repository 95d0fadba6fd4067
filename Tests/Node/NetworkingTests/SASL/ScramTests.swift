import Core
import Networking
import Synchronization
import Testing

/// The example of RFC 7677, section 3: user `user`, password `pencil`.
private enum Example {
    static let clientNonce = "rOprNGfwEbeRWgbNEkqO"
    static let serverNonce = "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0"
    static let first = "n,,n=user,r=\(clientNonce)"
    static let question = "r=\(clientNonce)\(serverNonce),s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096"
    static let final =
        "c=biws,r=\(clientNonce)\(serverNonce),p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ="
    static let signature = "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4="

    static let keys = Self.keys(.sha256, password: "pencil")

    static func server(nonce: String = serverNonce) -> ServerExchange {
        .scram(ScramServer(.sha256, nonce: Array(nonce.utf8)) { $0 == "user" ? Self.keys : nil })
    }

    static func keys(_ function: ScramFunction, password: String) -> ScramKeys {
        let salt = Base64.decode(Array("W22ZaJ0SNY7soEsUEjb6gQ==".utf8)) ?? []
        return ScramKeys(
            function, saltedPassword: function.saltedPassword(password, salt: salt, iterations: 4096), salt: salt,
            iterations: 4096)
    }
}

extension ServerStep {
    /// The server's token as text, or the reason of the failure.
    fileprivate var text: String {
        switch self {
        case .challenge(let bytes): String(decoding: bytes, as: UTF8.self)
        case .success(let login, let bytes): "\(login.name) \(String(decoding: bytes ?? [], as: UTF8.self))"
        case .failure(let failure): failure.description
        }
    }
}

private func log(
    in login: ClientLogin, to server: ServerExchange, change: ([UInt8], Int) -> [UInt8] = { token, _ in token }
) throws -> ServerStep {
    var (client, server) = (login.begin(host: "localhost"), server)
    var challenge: [UInt8] = []
    var count = 0
    while let token = try client.answer(challenge) {
        let step = server.receive(change(token, count))
        count += 1
        switch step {
        case .challenge(let next): challenge = next
        case .success(_, let last):
            #expect(try client.answer(last ?? []) == nil)
            return step
        case .failure: return step
        }
    }
    Issue.record("the client ended first")
    return .failure(LoginFailure("the client ended first"))
}

@Suite("SCRAM")
struct ScramTests {
    @Test("the server returns the messages of the example in RFC 7677")
    func example() {
        var server = Example.server()
        #expect(server.receive(Array(Example.first.utf8)).text == Example.question)
        #expect(server.receive(Array(Example.final.utf8)).text == "user \(Example.signature)")
    }

    @Test("client and server are compatible for both hash functions", arguments: ScramFunction.allCases)
    func agreement(function: ScramFunction) throws {
        let keys = Example.keys(function, password: "p,=ä")
        func server() -> ServerExchange { .scram(ScramServer(function) { $0 == "a=b,c" ? keys : nil }) }
        let login = ClientLogin(function.mechanism, user: "a=b,c", password: "p,=ä")
        for _ in 0..<2 {
            guard case .success(let user, _) = try log(in: login, to: server()) else {
                Issue.record("the login failed")
                return
            }
            #expect(user == LoggedIn(name: "a=b,c"))
        }
        let wrong = "the user is unknown or the password is wrong"
        #expect(try log(in: ClientLogin(function.mechanism, user: "a=b,c", password: "p"), to: server()).text == wrong)
        #expect(try log(in: ClientLogin(function.mechanism, user: "eve", password: "p,=ä"), to: server()).text == wrong)
    }

    @Test("an unknown user always receives the same realistic salt")
    func unknownUser() {
        let questions = (0..<2).map { _ in
            var server = Example.server()
            return server.receive(Array("n,,n=absent,r=abc".utf8)).text
        }
        #expect(questions[0] == questions[1])
        let parts = questions[0].split(separator: ",")
        #expect(parts.count == 3 && parts[0] == "r=abc\(Example.serverNonce)" && parts[2] == "i=4096")
        #expect(Base64.decode(Array(parts[1].dropFirst(2).utf8))?.count == 26)
    }

    /// The proof for a last message with this nonce from a client with the password.
    private func final(nonce: String) -> [UInt8] {
        let client = Example.clientNonce
        return ScramProof.message(
            first: "n=user,r=\(client)", question: Example.question, withoutProof: "c=biws,r=\(nonce)",
            password: "pencil")
    }

    @Test("a client may repeat its own nonce like old releases of librdkafka, but not in any other form")
    func doubledNonce() {
        func answer(_ nonce: String) -> String {
            var server = Example.server()
            _ = server.receive(Array(Example.first.utf8))
            return server.receive(self.final(nonce: nonce)).text
        }
        let (client, whole) = (Example.clientNonce, Example.clientNonce + Example.serverNonce)
        #expect(answer(whole) == "user \(Example.signature)")
        #expect(answer(client + whole).hasPrefix("user v="))
        let refused = "wrong nonce in the last SCRAM message"
        for nonce in [
            client + client + whole, Example.serverNonce, "x" + whole, whole + "x", client, whole + whole,
            client + Example.serverNonce + Example.serverNonce, "other" + Example.serverNonce,
        ] {
            #expect(answer(nonce) == refused, "\(nonce)")
        }
    }

    @Test("recorded messages cannot be used for another authentication")
    func replay() {
        for nonce in ["", Example.clientNonce] {
            let recorded = self.final(nonce: nonce + Example.clientNonce + Example.serverNonce)
            var server = Example.server(nonce: "another")
            _ = server.receive(Array(Example.first.utf8))
            #expect(server.receive(recorded).text == "wrong nonce in the last SCRAM message")
            // Correcting the nonce does not help, because the proof does not match.
            var next = Example.server(nonce: "another")
            _ = next.receive(Array(Example.first.utf8))
            let changed = String(decoding: recorded, as: UTF8.self)
                .split(separator: Example.serverNonce, omittingEmptySubsequences: false).joined(separator: "another")
            #expect(next.receive(Array(changed.utf8)).text == "the user is unknown or the password is wrong")
        }
    }

    @Test(
        "invalid first messages are rejected",
        arguments: [
            "", "n", "n,,", "n,,n=user", "n,,n=user,r=", "n,,r=abc,n=user", "y,,n=user,r=abc",
            "p=tls-unique,,n=user,r=a",
            "n,,m=x,n=user,r=abc", "n,,n=us=er,r=abc", "n,,n=us=2,r=abc", "n,x=user,n=user,r=abc",
            "n,,n=user,r=a\u{7f}",
            "n,,n=user,r=abc,", "n,,n=user,r=abc,1=x", "n,,n=user\0,r=abc",
        ])
    func badFirst(message: String) {
        var server = Example.server()
        #expect(server.receive(Array(message.utf8)).text == "invalid first SCRAM message")
    }

    @Test("a first message above 4 KiB is rejected")
    func longFirst() {
        var server = Example.server()
        let message = "n,,n=user,r=" + String(repeating: "a", count: 4096)
        #expect(server.receive(Array(message.utf8)).text == "invalid first SCRAM message")
    }

    @Test("a client cannot authenticate on behalf of another user")
    func authorization() {
        var server = Example.server()
        #expect(server.receive(Array("n,a=user,n=user,r=abc".utf8)).text.hasPrefix("r=abc"))
        var next = Example.server()
        let text = "Authentication failed: Client requested an authorization id that is different from username"
        #expect(next.receive(Array("n,a=root,n=user,r=abc".utf8)) == .failure(LoginFailure(text, answer: text)))
    }

    @Test("a modified message is rejected")
    func mutations() {
        let login = ClientLogin(.scramSHA256, user: "user", password: "pencil")
        var random = SystemRandomNumberGenerator()
        for round in 0..<1000 {
            let changed = round % 2
            var isChanged = false
            // The client itself rejects a response with another nonce.
            let step = try? log(in: login, to: Example.server(nonce: "abcdefgh")) { token, count in
                guard count == changed else { return token }
                var token = token
                switch round % 3 {
                case 0:
                    token[Int.random(in: 0..<token.count, using: &random)] ^= UInt8.random(in: 1...255, using: &random)
                case 1: token.removeSubrange(Int.random(in: 0..<token.count, using: &random)...)
                default:
                    token.insert(.random(in: 0...255, using: &random), at: .random(in: 0...token.count, using: &random))
                }
                isChanged = true
                return token
            }
            #expect(isChanged)
            if case .success? = step { Issue.record("a changed token logged in, round \(round)") }
        }
    }

    @Test("a client rejects a server that does not know its password or requires too many iterations")
    func badServer() throws {
        var client = ClientLogin(.scramSHA256, user: "user", password: "pencil").begin(host: "localhost")
        let first = try #require(try client.answer([]))
        let nonce = String(decoding: first, as: UTF8.self).split(separator: "r=")[1]
        var other = client
        #expect(throws: LoginFailure.self) { try other.answer(Array("r=\(nonce)x,s=YWJj,i=2000000000".utf8)) }
        var third = client
        #expect(throws: LoginFailure.self) { try third.answer(Array("r=wrong,s=YWJj,i=4096".utf8)) }
        _ = try client.answer(Array("r=\(nonce)x,s=YWJj,i=4096".utf8))
        #expect(throws: LoginFailure.self) { try client.answer(Array("v=YWJj".utf8)) }
    }

    @Test("a user who is deleted after the challenge does not log in")
    func deletedMeanwhile() throws {
        final class Users: Sendable {
            let keys = Mutex<ScramKeys?>(Example.keys(.sha256, password: "pencil"))
        }
        let users = Users()
        let server = ScramServer(.sha256) { _ in users.keys.withLock { $0 } }
        let login = ClientLogin(.scramSHA256, user: "user", password: "pencil")
        let step = try log(in: login, to: .scram(server)) { token, count in
            if count == 1 { users.keys.withLock { $0 = nil } }
            return token
        }
        #expect(step.text == "the user is unknown or the password is wrong")
    }

    @Test("descriptions of credentials contain no secrets")
    func descriptions() {
        let keys = Example.keys(.sha256, password: "pencil")
        #expect("\(keys)" == "ScramKeys([hidden])")
        #expect("\(ClientLogin(.plain, user: "user", password: "pencil"))" == "PLAIN as user")
    }

    @Test("a delegation token authenticates its owner, with and without tokenauth", arguments: ScramFunction.allCases)
    func tokens(function: ScramFunction) throws {
        let key = TokenKey("secret key")
        let hmac = String(decoding: Base64.encode(key.hmac(of: "id")), as: UTF8.self)
        let credential = TokenCredential(function, id: "id", key: key)
        func server(users: [String: ScramKeys] = [:]) -> ServerExchange {
            .scram(
                ScramServer(
                    function,
                    tokens: { $0 == "id" ? TokenLogin(owner: "alice", expiry: 5, credential: credential) : nil }
                ) { users[$0] })
        }
        for isToken in [false, true] {
            let login = ClientLogin(function.mechanism, user: "id", password: hmac, isToken: isToken)
            guard case .success(let user, _) = try log(in: login, to: server()) else {
                Issue.record("the token does not authenticate")
                return
            }
            #expect(user == LoggedIn(name: "alice", expiry: 5, tokenID: "id"))
        }
        let wrong = "the user is unknown or the password is wrong"
        for (user, password) in [("id", "secret key"), ("other", hmac), ("alice", hmac)] {
            let login = ClientLogin(function.mechanism, user: user, password: password, isToken: true)
            #expect(try log(in: login, to: server()).text == wrong)
        }
        // A user with the name of a token is that user, unless the client announces a token.
        let users = ["id": Example.keys(function, password: "pencil")]
        let asUser = ClientLogin(function.mechanism, user: "id", password: "pencil")
        #expect(try log(in: asUser, to: server(users: users)).text.hasPrefix("id v="))
        let asToken = ClientLogin(function.mechanism, user: "id", password: "pencil", isToken: true)
        #expect(try log(in: asToken, to: server(users: users)).text == wrong)
        #expect("\(key) \(credential)" == "TokenKey([hidden]) TokenCredential([hidden])")
    }
}
