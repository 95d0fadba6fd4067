import Configuration
import Core
import Networking
import System

/// What `apus login` keeps in a context: a short-lived token of the brokers, and the secret that gets the next one.
struct StoredLogin: Codable, Sendable {
    let server: LoginServer
    let principal: String
    let token: String
    /// It may work only once.
    private(set) var renewal: String
    /// In milliseconds since the epoch, by the clock of this machine.
    private let receivedMs: Int64
    private let lifetimeMs: Int64

    /// - Parameter response: that of `POST login/token`, with the status `done`.
    init(_ response: JSONValue, from server: LoginServer) throws(LoginServer.Failure) {
        guard let principal = response["principal"]?.string, let token = response["token"]?.string,
            let renewal = response["renewal"]?.string, let lifetimeMs = response["expires_in_ms"]?.integer
        else { throw server.unexpectedResponse(status: 200) }
        self.server = server
        self.principal = principal
        self.token = token
        self.renewal = renewal
        self.receivedMs = NodeClock.system.wall.rawValue
        self.lifetimeMs = lifetimeMs
    }

    /// The credentials for brokers, with a valid token. They renew it for as long as the command runs.
    ///
    /// - Parameter name: the context that has this login.
    func credentials(inContext name: String) throws(LoginFailure) -> ClientLogin {
        let clock = NodeClock.system
        let bearer = BearerLogin(clock: { (clock.wall, clock.monotonic) }) { () throws(LoginFailure) in
            do {
                return Array(try self.current(inContext: name).token.utf8)
            } catch {
                throw LoginFailure("\(error)")
            }
        }
        let login = ClientLogin(bearer)
        // A login that has ended fails the command here, and not as trouble with a connection.
        _ = try login.withCurrentToken()
        return login
    }

    /// With half of the lifetime left, a short command does not end in the middle of a renewal and lose its result.
    private var isFresh: Bool { self.isYounger(thanMs: self.lifetimeMs / 2) }

    /// False also if the clock was set back.
    private func isYounger(thanMs limit: Int64) -> Bool {
        let (age, overflow) = NodeClock.system.wall.rawValue.subtractingReportingOverflow(self.receivedMs)
        return !overflow && age >= 0 && age < limit
    }

    /// Renews the login unless another command has done so. After kill -9 or a power loss, the context may still have
    /// the used secret. The next command then asks the user to log in.
    private func current(inContext name: String) throws -> StoredLogin {
        if self.isFresh { return self }
        let latest = try ContextStore().change(name) { (context: inout ContextStore.Context) throws -> StoredLogin in
            // A running command must not change its user, or send a token to the brokers of another cluster.
            guard let stored = context.login, stored.server == self.server, stored.principal == self.principal else {
                throw CommandFailure("the login of context '\(name)' was removed or replaced; run the command again")
            }
            let login = try stored.isFresh ? stored : stored.renewed(inContext: name)
            context.login = login
            return login
        }
        guard latest.isYounger(thanMs: latest.lifetimeMs) else {
            throw CommandFailure(
                "the identity provider has not confirmed the login; try again, or run 'apus login --context \(name)'")
        }
        return latest
    }

    private func renewed(inContext name: String) throws(CommandFailure) -> StoredLogin {
        do throws(LoginServer.Failure) {
            let response = try self.server.post("token", ["renewal": .string(self.renewal)])
            guard response["status"]?.string == "pending" else { return try StoredLogin(response, from: self.server) }
            var unconfirmed = self
            unconfirmed.renewal = response["renewal"]?.string ?? self.renewal
            return unconfirmed
        } catch {
            guard error.status != 401 else {
                throw CommandFailure("the login has ended (\(error)); run 'apus login --context \(name)'")
            }
            if self.isYounger(thanMs: self.lifetimeMs) { return self }
            throw CommandFailure("cannot renew the login of context '\(name)': \(error)")
        }
    }
}

/// The management listener through which the command line signs on. Only brokers talk to the identity provider.
struct LoginServer: Codable, Equatable, Sendable {
    /// The console's URL, which may have a path prefix.
    var url: String
    /// The path of the trusted certificates; nil for those of the system.
    var authority: String?

    struct Failure: Error, CustomStringConvertible {
        let description: String
        /// Nil without a response.
        var status: Int?

        var isTemporary: Bool { self.status.map { $0 == 429 || $0 >= 500 } ?? true }
    }

    /// A broker may need several requests to the provider for one response.
    private static let timeout = Interval.seconds(60)

    /// Calls a route below `/apus/v1/login`. It blocks, and follows no redirect.
    func post(_ route: String, _ body: KeyValuePairs<String, JSONValue>) throws(Failure) -> JSONValue {
        guard let address = WebAddress(self.url), address.isSecure || address.isLoopback,
            !self.url.utf8.contains(where: { "@?#".utf8.contains($0) })
        else {
            throw Failure(
                description: "the console's URL must begin with https://, or http:// on loopback, and have no @, ? or #"
            )
        }
        let separator = self.url.hasSuffix("/") ? "" : "/"
        var request = WebRequest("POST", url: "\(self.url)\(separator)apus/v1/login/\(route)")
        request.headers = ["content-type": "application/json"]
        request.body = [ByteSlice(Array(JSONValue.object(body).text.utf8))]
        request.timeout = Self.timeout
        request.proxy = WebProxy(for: address)
        if let authority = self.authority { request.authorities = .file(authority) }
        let response: WebResponse
        do throws(TransferError) {
            response = try request.sendAndWait()
        } catch {
            let advice = error.concernsAuthorities ? "; name its authority with 'apus login --tls-ca FILE'" : ""
            throw Failure(description: "no response from \(self.url): \(error.reason)\(advice)")
        }
        let value = JSONValue(Array(response.text.utf8))
        if response.status == 200, let value { return value }
        guard let message = value?["message"]?.string else { throw self.unexpectedResponse(status: response.status) }
        throw Failure(description: "\(self.url) answers: \(message)", status: response.status)
    }

    func unexpectedResponse(status: Int) -> Failure {
        Failure(
            description: "unexpected response with status \(status); check that the console opens at \(self.url)",
            status: status)
    }
}
