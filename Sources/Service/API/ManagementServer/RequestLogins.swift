import Core
import Networking
import Serving
import System

/// The user of a request.
struct RequestLogin: Sendable {
    let login: WebLogin
    /// The console's session that the request belongs to, if any.
    var session: SecretDigest?
}

/// Finds the users of a listener's requests, and keeps the console's sessions in memory. Only on the loop.
final class RequestLogins: @unchecked Sendable {
    // Unchecked: the tables are accessed on the loop only.

    let security: WebListenerSecurity
    private let loop: EventLoop
    private let hashing: BlockingPool
    private var sessions = LoginTable.sessions
    private var checked = LoginTable.credentials

    /// Tells the token of a session from one of OAuth.
    private static let sessionPrefix = "apus_"

    private enum Credential {
        case password(user: String, password: String)
        case bearer(String)
        case session(SecretDigest)
        /// Some clients, such as Python's requests, send a user and a password in ISO-8859-1.
        case otherEncoding

        /// Parses the header `Authorization` (RFC 7617, RFC 6750).
        init?(_ header: String) {
            let parts = header.utf8.split(separator: UInt8(ascii: " ")).map { String(decoding: $0, as: UTF8.self) }
            guard parts.count == 2 else { return nil }
            if HTTPHeaders.matches(parts[0], "Bearer") {
                let isSession = parts[1].utf8.starts(with: RequestLogins.sessionPrefix.utf8)
                self = isSession ? .session(SecretDigest(parts[1])) : .bearer(parts[1])
                return
            }
            guard HTTPHeaders.matches(parts[0], "Basic"), let bytes = Base64.decode(parts[1].utf8),
                let colon = bytes.firstIndex(of: UInt8(ascii: ":"))
            else { return nil }
            guard let user = String(validating: bytes[..<colon], as: UTF8.self),
                let password = String(validating: bytes[(colon + 1)...], as: UTF8.self)
            else {
                self = .otherEncoding
                return
            }
            self = .password(user: user, password: password)
        }
    }

    /// - Parameter hashing: checks passwords and signatures.
    init(_ security: WebListenerSecurity, loop: EventLoop, hashing: BlockingPool) {
        self.security = security
        self.loop = loop
        self.hashing = hashing
    }

    /// Calls `completion` on the loop, unless the client leaves first. Wrong credentials are answered after a delay.
    ///
    /// - Parameter given: replaces the header `Authorization`.
    func authenticate(
        _ exchange: HTTPExchange, header given: String? = nil,
        completion: @escaping @Sendable (Result<RequestLogin, Refusal>) -> Void
    ) {
        self.loop.assertInEventLoop()
        let header = given ?? exchange.head.headers["Authorization"]
        let credential = header.flatMap(Credential.init)
        let certified = self.security.usesSASL ? nil : WebLogin(certified: exchange.connection.principal)
        if case .session(let session) = credential {
            // A token does not replace a certificate.
            guard let login = self.sessions.use(session, now: self.loop.now), login == certified ?? login,
                self.isCurrent(RequestLogin(login: login, session: session))
            else { return completion(.failure(Refusal(401, "The session has ended. Log in again."))) }
            return completion(self.admit(RequestLogin(login: login, session: session), exchange))
        }
        if let certified { return completion(.success(RequestLogin(login: certified))) }
        guard let header else {
            return completion(.failure(Refusal(401, "The request needs the header Authorization.")))
        }
        let secret = SecretDigest(header)
        if let login = self.checked.use(secret, now: self.loop.now), self.isCurrent(RequestLogin(login: login)) {
            return completion(self.admit(RequestLogin(login: login), exchange))
        }
        self.check(credential, secret, of: exchange, completion)
    }

    private func check(
        _ credential: Credential?, _ secret: SecretDigest, of exchange: HTTPExchange,
        _ completion: @escaping @Sendable (Result<RequestLogin, Refusal>) -> Void
    ) {
        // The delay includes the hashing, so that the time does not reveal which users exist.
        let refusalTime = self.loop.now + self.security.failureDelay
        let isAccepted = self.hashing.submit {
            guard !exchange.isGone else { return }
            let found = self.login(with: credential)
            self.loop.execute {
                guard let login = found.login, self.isCurrent(RequestLogin(login: login)) else {
                    let reason = found.problem ?? "the credentials are wrong or have expired"
                    self.security.noteFailure(on: exchange.connection, "HTTP: \(reason)")
                    let general = "The user or the password is wrong, or the token is not accepted."
                    let refusal = Refusal(401, found.problem == nil ? general : "The login is refused: \(reason).")
                    _ = self.loop.schedule(at: refusalTime) { completion(.failure(refusal)) }
                    return
                }
                self.security.noteSuccess()
                // If the table is full, the next request is checked again.
                _ = self.checked.add(login, for: secret, now: self.loop.now)
                completion(self.admit(RequestLogin(login: login), exchange))
            }
        }
        if !isAccepted { completion(.failure(Refusal(503, "Too many logins are waiting. Try again later."))) }
    }

    /// Runs on the hashing thread. The problem is one that the client may learn.
    private func login(with credential: Credential?) -> (login: WebLogin?, problem: String?) {
        let login: WebLogin?
        do throws(LoginFailure) {
            switch credential {
            case .password(let user, let password): login = self.security.login(user: user, password: password)
            case .bearer(let token): login = try self.security.login(bearer: token, now: self.loop.clock.wall)
            case .otherEncoding: return (nil, "the user or the password is not UTF-8; send them as UTF-8")
            case .session, nil: login = nil
            }
        } catch {
            return (nil, error.answer)
        }
        return (login, nil)
    }

    private func admit(_ user: RequestLogin, _ exchange: HTTPExchange) -> Result<RequestLogin, Refusal> {
        guard self.security.admits(user.login, on: exchange.connection) else { return .failure(.deniedAddress) }
        return .success(user)
    }

    /// Whether the credential and the session of a request still count. This keeps the session from being idle.
    func isCurrent(_ user: RequestLogin) -> Bool {
        let now = self.loop.clock.wall
        guard let session = user.session else { return self.security.isCurrent(user.login, now: now) }
        guard let latest = self.sessions.use(session, now: self.loop.now), self.security.isCurrent(latest, now: now)
        else {
            self.sessions.remove(session)
            return false
        }
        // A stream must not keep the groups that a renewal has changed.
        return latest.principal == user.login.principal
    }

    /// Returns the token of a new session; nil if there are too many.
    func beginSession(of login: WebLogin) -> String? {
        let token = Self.sessionPrefix + SecretDigest.randomSecret()
        return self.sessions.add(login, for: SecretDigest(token), now: self.loop.now) ? token : nil
    }

    func hasSession(_ session: SecretDigest) -> Bool { self.sessions.contains(session, now: self.loop.now) }

    func updateSession(_ session: SecretDigest, to login: WebLogin) { self.sessions.update(session, to: login) }

    func endSession(_ session: SecretDigest) { self.sessions.remove(session) }
}
