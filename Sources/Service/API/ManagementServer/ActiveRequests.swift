import Core
import Networking
import Serving
import System

/// The API requests in progress on a listener. Limits them for each account, and aborts those whose login has ended. Only on the
/// loop.
final class ActiveRequests: @unchecked Sendable {
    // Unchecked: accessed on the loop only.

    private struct Request {
        weak var exchange: HTTPExchange?
        let user: RequestLogin
        /// Whether the previous check found that the login has ended.
        var isDoomed = false
    }

    /// Lives as long as a handler works on the request, also after its client has left.
    private final class Ticket {
        private let end: @Sendable () -> Void

        init(end: @escaping @Sendable () -> Void) { self.end = end }

        deinit { self.end() }
    }

    private let logins: RequestLogins
    private let loop: EventLoop
    private var requests: [UInt64: Request] = [:]
    private var countByAccount: [Account: Int] = [:]
    private var lastID: UInt64 = 0
    private var isWatching = false

    /// Each request has its own connections to brokers, and one account must leave connections for others.
    static let accountCountMax = 256
    /// A request is aborted at the second check, so that one that changes its own password gets its response.
    private static let checkInterval = Interval.milliseconds(400)

    init(logins: RequestLogins, loop: EventLoop) {
        self.logins = logins
        self.loop = loop
    }

    /// Returns false if the account has too many requests in progress.
    func add(_ exchange: HTTPExchange, of user: RequestLogin) -> Bool {
        let account = Account(of: user.login.principal.name)
        guard self.countByAccount[account, default: 0] < Self.accountCountMax else { return false }
        self.countByAccount[account, default: 0] += 1
        self.lastID += 1
        let id = self.lastID
        self.requests[id] = Request(exchange: exchange, user: user)
        exchange.keep(Ticket { self.loop.execute { self.remove(id) } })
        self.watch()
        return true
    }

    /// Aborts the requests of a session at once.
    func abort(of session: SecretDigest) {
        for request in self.requests.values where request.user.session == session { request.exchange?.abort() }
    }

    private func remove(_ id: UInt64) {
        guard let request = self.requests.removeValue(forKey: id) else { return }
        let account = Account(of: request.user.login.principal.name)
        self.countByAccount[account] = self.countByAccount[account].flatMap { $0 > 1 ? $0 - 1 : nil }
    }

    private func watch() {
        guard !self.isWatching, !self.requests.isEmpty else { return }
        self.isWatching = true
        _ = self.loop.schedule(after: Self.checkInterval) {
            for (id, request) in self.requests where !self.logins.isCurrent(request.user) {
                if request.isDoomed { request.exchange?.abort() }
                self.requests[id]?.isDoomed = true
            }
            self.isWatching = false
            self.watch()
        }
    }
}
