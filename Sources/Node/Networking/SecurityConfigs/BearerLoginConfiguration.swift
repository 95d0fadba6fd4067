package import Configuration
import Core
package import System

/// How this node gets its token for a listener on other nodes, from the listener's JAAS entry and Kafka's
/// `sasl.oauthbearer.*` settings (KIP-255, KIP-768).
package struct BearerLoginConfiguration {
    private let value: (_ name: String) -> String?
    private let owner: ConfigOwner
    /// The options of the JAAS entry.
    let options: [String: String]
    /// Java options, which contain the list of allowed URLs.
    let javaOptions: String
    let clock: NodeClock
    let log: Logger

    private typealias Source = @Sendable () throws(StartError) -> [UInt8]

    private static let urlKey = "sasl.oauthbearer.token.endpoint.url"

    package init(
        configuration: BrokerConfiguration, listener: ListenerEndpoint, options: [String: String], javaOptions: String,
        clock: NodeClock, log: Logger
    ) {
        self.value = { configuration.value($0, listener: listener, mechanism: Mechanism.oauthBearer.rawValue) }
        self.owner = .listener(name: listener.name)
        self.options = options
        self.javaOptions = javaOptions
        self.clock = clock
        self.log = log
    }

    /// The same for a command, from Kafka's client configs. It reports failures itself, so they are not logged.
    package init(client configs: [String: String], options: [String: String], javaOptions: String) {
        self.value = { configs[$0] }
        self.owner = .command
        self.options = options
        self.javaOptions = javaOptions
        self.clock = .system
        self.log = LogSink(levels: LogLevels(.error)).logger("client")
    }

    /// Does not contact the issuer, which may be unavailable while a node starts.
    package func login() throws(StartError) -> BearerLogin {
        let source = try self[LoginCallback.key] == LoginCallback.issued.rawValue ? self.issued() : self.unsigned()
        let (clock, log, owner) = (self.clock, self.log, self.owner)
        return BearerLogin(clock: { (clock.wall, clock.monotonic) }) { () throws(LoginFailure) in
            do throws(StartError) {
                return try source()
            } catch {
                if case .listener(let name) = owner {
                    log.warn("cannot get a token", ["listener": LogValue(name), "error": LogValue(error.message)])
                }
                throw LoginFailure(error.message)
            }
        }
    }

    private subscript(name: String) -> String? {
        let text = self.value(name)
        return text?.isEmpty == true ? nil : text
    }

    // MARK: Tokens of an issuer

    private func issued() throws(StartError) -> Source {
        guard let url = self[Self.urlKey] else {
            throw self.owner.error("\(Self.urlKey) is missing: it is the URL that issues the token")
        }
        let endpoint = try IssuerEndpoint(
            url, key: Self.urlKey, of: self.owner, options: self.options, javaOptions: self.javaOptions,
            log: self.log)
        if endpoint.isFile {
            // A missing file at startup is a configuration error.
            _ = try endpoint.read()
            // The file may end with a line break.
            return { () throws(StartError) in try endpoint.read().filter { $0 > UInt8(ascii: " ") } }
        }
        let form = try self.clientCredentials()
        return { () throws(StartError) in
            try Self.accessToken(in: try endpoint.read(posting: form), from: endpoint.name)
        }
    }

    private static func accessToken(in response: [UInt8], from url: String) throws(StartError) -> [UInt8] {
        let document: JSONValue
        do {
            document = try JSONValue(parsing: response)
        } catch {
            throw StartError(.listener, "the response of \(url) is not valid JSON: \(error)")
        }
        guard let token = document["access_token"]?.string else {
            throw StartError(.listener, "the response of \(url) has no access_token")
        }
        return Array(token.utf8)
    }

    /// The request of RFC 6749, section 4.4. As in Kafka, configs take precedence over JAAS options.
    private func clientCredentials() throws(StartError) -> IssuerEndpoint.Form {
        let idKey = "sasl.oauthbearer.client.credentials.client.id"
        let secretKey = "sasl.oauthbearer.client.credentials.client.secret"
        guard let id = self[idKey] ?? self.options["clientId"],
            let secret = self[secretKey] ?? self.options["clientSecret"]
        else { throw self.owner.error("\(Self.urlKey) requires \(idKey) and \(secretKey)") }
        var text = "grant_type=client_credentials"
        if let scope = self["sasl.oauthbearer.scope"] ?? self.options["scope"] {
            text += "&scope=\(scope.percentEncoded(keeping: ""))"
        }
        return IssuerEndpoint.Form(text: text, user: id, password: secret)
    }

    // MARK: Unsigned tokens

    private func unsigned() throws(StartError) -> Source {
        let subject = "unsecuredLoginStringClaim_\(self.options["unsecuredLoginPrincipalClaimName"] ?? "sub")"
        guard self.options[subject]?.isEmpty == false else {
            throw self.owner.error(
                "a token is needed: set \(LoginCallback.key)=\(LoginCallback.issued.rawValue), or for an "
                    + "unsigned token the JAAS option \(subject)")
        }
        let name = "unsecuredLoginLifetimeSeconds"
        guard let seconds = Int32(self.options[name] ?? "3600"), seconds > 0 else {
            throw self.owner.error("\(name) must be a positive number")
        }
        let (claims, clock) = (try self.claims(), self.clock)
        return { () throws(StartError) in
            BearerLogin.unsignedToken(claims: claims, now: clock.wall, lifetime: .seconds(Int64(seconds)))
        }
    }

    private func claims() throws(StartError) -> [JSONValue.Member] {
        var claims: [JSONValue.Member] = []
        for (option, text) in self.options.sorted(by: { $0.key < $1.key }) {
            let parts = option.split(separator: "_", maxSplits: 1).map { String($0) }
            guard parts.count == 2 else { continue }
            let value: JSONValue
            switch parts[0] {
            case "unsecuredLoginStringClaim":
                value = .string(text)
            case "unsecuredLoginNumberClaim":
                guard let number = Double(text), number.isFinite else {
                    throw self.owner.error("\(option) must be a number")
                }
                value = .double(number)
            case "unsecuredLoginListClaim":
                // The first character is the separator.
                value = .array(text.split { $0 == text.first }.map { JSONValue.string(String($0)) })
            default:
                continue
            }
            guard parts[1] != "iat", parts[1] != "exp" else {
                throw self.owner.error("\(option): this claim cannot be set")
            }
            claims.append(JSONValue.Member(name: parts[1], value: value))
        }
        return claims
    }
}
