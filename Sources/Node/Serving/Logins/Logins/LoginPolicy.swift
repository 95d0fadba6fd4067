import Configuration
package import Core
package import Networking

/// The SASL configuration of a listener.
package final class LoginPolicy: Sendable {
    package struct Entry: Sendable {
        var mechanism: Mechanism
        /// The maximum session duration before the client must re-authenticate; nil for no limit.
        var sessionMax: Interval?
        /// The users of PLAIN; nil for other mechanisms.
        var passwords: PlainPasswords?
        /// The token validation rules of OAUTHBEARER; nil for other mechanisms.
        var bearer: BearerRules?
        /// The keys of GSSAPI; nil for other mechanisms.
        var kerberos: KerberosService?

        package init(
            mechanism: Mechanism, sessionMax: Interval? = nil, passwords: PlainPasswords? = nil,
            bearer: BearerRules? = nil, kerberos: KerberosService? = nil
        ) {
            self.mechanism = mechanism
            self.sessionMax = sessionMax
            self.passwords = passwords
            self.bearer = bearer
            self.kerberos = kerberos
        }
    }

    /// The enabled mechanisms in the order of the configuration, which is also the order in responses.
    let entries: [Entry]
    let credentials: ScramCredentials
    /// The delay of the response to a failed authentication, which slows down password guessing.
    let failureDelay: Interval
    /// Whether single sign-on is configured.
    private let hasSignOn: Bool

    package init(entries: [Entry], credentials: ScramCredentials, failureDelay: Interval, hasSignOn: Bool = false) {
        self.hasSignOn = hasSignOn
        self.entries = entries
        self.credentials = credentials
        self.failureDelay = failureDelay
    }

    /// Refuses a user who has valid credentials, but could be taken for a user of single sign-on. A delegation token acts for
    /// its owner, who may be one.
    func refusal(of login: LoggedIn) -> LoginFailure? {
        guard self.hasSignOn, SignOnName.isReserved(login.name), !login.isSignedOn, login.tokenID == nil else {
            return nil
        }
        return LoginFailure(SignOnName.refusal, answer: SignOnName.refusal)
    }

    /// Names are compared exactly, as in Kafka.
    func entry(_ mechanism: String) -> Entry? { self.entries.first { $0.mechanism.rawValue == mechanism } }

    func begin(_ entry: Entry) -> ServerExchange {
        if let passwords = entry.passwords { return .plain(passwords) }
        if let bearer = entry.bearer { return .bearer(BearerServer(bearer)) }
        if let kerberos = entry.kerberos { return .kerberos(KerberosServer(kerberos)) }
        guard let function = entry.mechanism.scram else { preconditionFailure("the mechanism has no credentials") }
        let credentials = self.credentials
        return .scram(
            ScramServer(function, tokens: { credentials.token($0, function) }) { credentials.keys(of: $0, function) })
    }
}

extension LoginPolicy {
    /// - Parameter bearer: creates the rules of OAUTHBEARER.
    convenience init(
        _ listener: ListenerEndpoint, _ configuration: BrokerConfiguration, file: LoginFile,
        credentials: ScramCredentials, signOn: SignOnSettings?,
        bearer: (LoginModule?) throws(StartError) -> BearerRules
    ) throws(StartError) {
        let name = "sasl.enabled.mechanisms"
        let names = ConfigValue.entries(configuration.value(name, listener: listener))
        var entries: [Entry] = []
        for text in names {
            guard let mechanism = Mechanism(rawValue: text) else {
                let served = Mechanism.allCases.map(\.rawValue).joined(separator: ", ")
                throw StartError(.listener, "listener \(listener.name): \(name) contains \(text); use \(served)")
            }
            entries.append(try Self.entry(mechanism, listener, configuration, file, bearer))
        }
        guard !entries.isEmpty else { throw StartError(.listener, "listener \(listener.name): \(name) is empty") }
        let isManaged = configuration.management.listeners.contains { $0.name == listener.name }
        if let key = signOn?.key, isManaged || configuration.listeners.isForClients(listener) {
            if !entries.contains(where: { $0.mechanism == .oauthBearer }) {
                var entry = Entry(mechanism: .oauthBearer, bearer: BearerRules(.signOnOnly))
                entry.sessionMax = entries.compactMap(\.sessionMax).min()
                entries.append(entry)
            }
            for index in entries.indices { entries[index].bearer?.signOnKey = key }
        }
        self.init(
            entries: entries, credentials: credentials, failureDelay: configuration.network.failedAuthenticationDelay,
            hasSignOn: signOn != nil)
    }

    private static func entry(
        _ mechanism: Mechanism, _ listener: ListenerEndpoint, _ configuration: BrokerConfiguration, _ file: LoginFile,
        _ bearer: (LoginModule?) throws(StartError) -> BearerRules
    ) throws(StartError) -> Entry {
        do {
            var entry = Entry(
                mechanism: mechanism,
                sessionMax: try configuration.sessionMax(listener: listener, mechanism: mechanism.rawValue))
            if mechanism.scram != nil { return entry }
            let module = try configuration.loginModule(
                listener: listener, mechanism: mechanism.rawValue, className: mechanism.loginModule, file: file)
            if mechanism == .oauthBearer {
                entry.bearer = try bearer(module)
                return entry
            }
            guard let module else { throw StartError.missingLogin(listener, mechanism) }
            if mechanism == .gssapi {
                entry.kerberos = try KerberosConfiguration(configuration, listener).service(module)
                return entry
            }
            try PlainPasswords.prepare()
            entry.passwords = PlainPasswords(module.users)
            return entry
        } catch let error as StartError {
            throw error
        } catch {
            throw StartError(.listener, "listener \(listener.name): \(error)")
        }
    }
}

extension Mechanism {
    /// The name of the mechanism's Java class in a JAAS entry, without its package.
    var loginModule: String {
        switch self {
        case .plain: "PlainLoginModule"
        case .scramSHA256, .scramSHA512: "ScramLoginModule"
        case .gssapi: "Krb5LoginModule"
        case .oauthBearer: "OAuthBearerLoginModule"
        }
    }
}

extension StartError {
    static func missingLogin(_ listener: ListenerEndpoint, _ mechanism: Mechanism) -> StartError {
        let key = "\(listener.configPrefix)\(mechanism.rawValue.lowercased()).sasl.jaas.config"
        return StartError(
            .listener,
            "listener \(listener.name): \(key) is missing, and KAFKA_OPTS names no JAAS file with a section KafkaServer"
        )
    }
}
