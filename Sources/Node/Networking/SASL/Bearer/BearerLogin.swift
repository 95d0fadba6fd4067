package import Core
import Synchronization

/// The token with which this process authenticates with OAUTHBEARER. All connections share it.
///
/// A re-authentication replaces the token after 80 % of its lifetime. If that fails, it remains in use until it expires.
/// New connections wait for the issuer only if there is no valid token.
package final class BearerLogin: Sendable {
    /// Returns a JSON Web Token. It may block on the disk or the network.
    package typealias Retriever = @Sendable () throws(LoginFailure) -> [UInt8]

    private struct Token {
        let text: [UInt8]
        let expiry: Timestamp
        let refresh: Timestamp
    }

    private struct State {
        var failure = LoginFailure("the token has expired")
        var nextAttempt = Instant(nanoseconds: .min)
    }

    /// Locked during a retrieval, so that concurrent logins send only one request to the issuer.
    private let state = Mutex(State())
    /// Can be read during a retrieval.
    private let latest = Mutex<Token?>(nil)
    private let clock: @Sendable () -> (wall: Timestamp, monotonic: Instant)
    private let retrieve: Retriever

    /// Connections re-authenticate after 85 % of their session, and need a new token then.
    private static let refreshPercent: Int64 = 80
    private static let retryInterval = Interval.seconds(1)

    package init(clock: @escaping @Sendable () -> (wall: Timestamp, monotonic: Instant), retrieve: @escaping Retriever)
    {
        self.clock = clock
        self.retrieve = retrieve
    }

    /// Creates a token without a signature (RFC 7519, section 6) that is valid from `now` on.
    package static func unsignedToken(claims: [JSONValue.Member], now: Timestamp, lifetime: Interval) -> [UInt8] {
        let times = [
            JSONValue.Member(name: "iat", value: .double(Double(now.rawValue) / 1000)),
            JSONValue.Member(name: "exp", value: .double(Double(now.rawValue + lifetime.milliseconds) / 1000)),
        ]
        let parts: [String] = [#"{"alg":"none"}"#, JSONValue.object(claims + times).text]
        return parts.flatMap { Base64.encode(url: Array($0.utf8)) + [UInt8(ascii: ".")] }
    }

    /// The first message of the client; nil if it needs a new token. Does not block.
    var readyMessage: [UInt8]? {
        guard let token = self.latest.withLock({ $0 }), self.clock().wall < token.expiry else { return nil }
        // RFC 7628, section 3.1.
        return Array("n,,\u{1}auth=Bearer ".utf8) + token.text + [1, 1]
    }

    /// The first message of the client, with a new token if one is due. May block, so do not call it on an event loop.
    func message() throws(LoginFailure) -> [UInt8] {
        try self.state.withLock { state throws(LoginFailure) -> [UInt8] in
            self.refreshIfDue(&state)
            guard let message = self.readyMessage else { throw state.failure }
            return message
        }
    }

    private func refreshIfDue(_ state: inout State) {
        let now = self.clock()
        if let token = self.latest.withLock({ $0 }), now.wall < token.refresh { return }
        guard now.monotonic >= state.nextAttempt else { return }
        do throws(LoginFailure) {
            let token = try Self.token(try self.retrieve(), now: now.wall)
            self.latest.withLock { $0 = token }
            state = State()
        } catch {
            state.failure = error
            state.nextAttempt = self.clock().monotonic + Self.retryInterval
        }
    }

    private static func token(_ text: [UInt8], now: Timestamp) throws(LoginFailure) -> Token {
        guard let expiry = BearerRules.time(WebToken(text[...])?.claims["exp"]) else {
            throw LoginFailure("the token is not a JSON Web Token with an expiry")
        }
        guard now < expiry else { throw LoginFailure("the token has expired") }
        let usable = (expiry.rawValue - now.rawValue) * Self.refreshPercent / 100
        return Token(text: text, expiry: expiry, refresh: Timestamp(now.rawValue + usable))
    }
}
