import Core
import Networking
import Synchronization
import Testing

@Suite struct BearerLoginTests {
    /// Issues tokens that are valid for 100 seconds. Their subject is the number of the request.
    private final class Provider: Sendable {
        let seconds = Mutex<Int64>(0)
        let requestCount = Mutex(0)
        let isDown = Mutex(false)

        var now: Timestamp { Timestamp(self.seconds.withLock { $0 } * 1000) }

        func token() throws(LoginFailure) -> [UInt8] {
            self.requestCount.withLock { $0 += 1 }
            if self.isDown.withLock({ $0 }) { throw LoginFailure("the issuer is down") }
            let subject = JSONValue.Member(name: "sub", value: .string("\(self.requestCount.withLock { $0 })"))
            return BearerLogin.unsignedToken(claims: [subject], now: self.now, lifetime: .seconds(100))
        }
    }

    private let provider: Provider
    private let login: ClientLogin

    init() {
        let provider = Provider()
        self.provider = provider
        self.login = ClientLogin(
            BearerLogin(
                clock: { (provider.now, Instant(nanoseconds: provider.now.rawValue * 1_000_000)) },
                retrieve: { () throws(LoginFailure) in try provider.token() }))
    }

    /// The user that a server sees, or the reason of the failure.
    private func logIn(at seconds: Int64, rules: BearerRules = BearerRules(.none), isRenewal: Bool = true) -> String {
        self.provider.seconds.withLock { $0 = seconds }
        var server = ServerExchange.bearer(BearerServer(rules))
        var (challenge, user) = ([UInt8](), "")
        do throws(LoginFailure) {
            var client = try (isRenewal ? self.login.withCurrentToken() : self.login).begin(host: "node")
            while let message = try client.answer(challenge) {
                switch server.receive(message, now: self.provider.now) {
                case .challenge(let next): challenge = next
                case .success(let loggedIn, let last): (challenge, user) = (last ?? [], loggedIn.name)
                case .failure(let failure): throw failure
                }
            }
            return user
        } catch {
            return error.description
        }
    }

    @Test("a token is used until shortly before it expires")
    func caching() {
        let users = [0, 79, 80, 159, 160].map { self.logIn(at: $0) }
        #expect(users == ["1", "1", "2", "2", "3"])
    }

    @Test("while the issuer is down the old token is used, and requests are limited")
    func outage() {
        #expect(self.logIn(at: 0) == "1")
        self.provider.isDown.withLock { $0 = true }
        let users = [90, 90, 100, 100].map { self.logIn(at: $0) }
        #expect(users == ["1", "1", "the issuer is down", "the issuer is down"])
        self.provider.isDown.withLock { $0 = false }
        #expect(self.logIn(at: 101) == "4")
    }

    @Test("a new connection asks the issuer only if the token has expired")
    func newConnections() {
        #expect([0, 99, 100].map { self.logIn(at: $0, isRenewal: false) } == ["1", "1", "2"])
    }

    @Test("a rejected token fails the login")
    func rejection() {
        var rules = BearerRules(.none)
        rules.requiredScope = ["cluster"]
        #expect(self.logIn(at: 0, rules: rules) == "the client's token is not accepted")
    }
}
