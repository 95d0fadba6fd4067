import ApusCore
import Configuration
import Logins
import Networking
import SASL

/// Kafka's client configs, from a file (`--command-config`) and from options.
struct ClientProperties {
    private var properties = Properties()
    /// Where they come from, for errors.
    private let file: String

    /// - Parameter assignments: `key=value` pairs that replace those of the file.
    init(file: String?, assignments: [String] = []) throws {
        self.file = file ?? "client configs"
        if let file { self.properties = try Properties(file: file) }
        for assignment in assignments { try self.properties.override(assignment) }
    }

    /// The TLS configuration, or nil without TLS.
    func tls() throws -> TLSConfiguration? {
        guard try self.security().usesTLS else { return nil }
        var tls = TLSConfiguration()
        tls.trust = try self.trust()
        tls.identity = try self.identity()
        // Kafka's default is https. An empty value disables host name verification.
        tls.checksHost = (self["ssl.endpoint.identification.algorithm"] ?? "https").lowercased() == "https"
        return tls
    }

    /// The SASL login, or nil without SASL.
    func login() throws -> ClientLogin? {
        guard try self.security().usesSASL else { return nil }
        let text = self["sasl.mechanism"] ?? "GSSAPI"
        guard let mechanism = Mechanism(rawValue: text) else {
            throw self.invalid("sasl.mechanism", "one of \(Mechanism.allCases.map(\.rawValue).joined(separator: ", "))")
        }
        let (module, source) = try self.loginModule()
        do {
            if mechanism == .oauthBearer { return try self.bearerLogin(module) }
            if mechanism == .gssapi {
                let service = try module.kerberosServiceName(configured: self["sasl.kerberos.service.name"])
                return ClientLogin(KerberosLogin(try KerberosKeys(options: module.options), serviceName: service))
            }
            guard let user = module.options["username"], let password = module.options["password"] else {
                throw ConfigurationError(.missingKey, "username and password are required")
            }
            let isToken = module.options["tokenauth"]?.lowercased() == "true"
            return ClientLogin(mechanism, user: user, password: password, isToken: isToken)
        } catch {
            throw CommandFailure("\(source): \(error)")
        }
    }

    /// As in Kafka, `sasl.jaas.config` takes precedence over the JAAS file of `KAFKA_OPTS`.
    private func loginModule() throws -> (LoginModule, source: String) {
        if let entry = self["sasl.jaas.config"] {
            let source = "\(self.file): sasl.jaas.config"
            do {
                return (try LoginModule(entry), source)
            } catch {
                throw CommandFailure("\(source): \(error)")
            }
        }
        guard let module = try ListenerSecurity.loginFile().sections["KafkaClient"]?.first else {
            throw CommandFailure(
                "\(self.file): sasl.jaas.config is required, or a JAAS file with a KafkaClient section in "
                    + "KAFKA_OPTS=-Djava.security.auth.login.config=FILE")
        }
        return (module, "the KafkaClient section of the JAAS file")
    }

    private func bearerLogin(_ module: LoginModule) throws -> ClientLogin {
        var configs = self.properties.values
        // Before Kafka 4, the handler was also in this package.
        configs[LoginCallback.key] = self[LoginCallback.key]?.replacing(".oauthbearer.secured.", with: ".oauthbearer.")
        if let handler = configs[LoginCallback.key], LoginCallback(rawValue: handler) == nil {
            throw CommandFailure(
                "\(LoginCallback.key) is \(handler), which is Java code; use \(LoginCallback.issued.rawValue)")
        }
        let bearer = BearerLoginConfiguration(
            client: configs, options: module.options, javaOptions: ListenerSecurity.javaOptions)
        return ClientLogin(try bearer.login())
    }

    /// The value of a config that is one of `choices`, in lower case.
    func choice(_ key: String, of choices: [String]) throws(CommandFailure) -> String? {
        guard let text = self[key]?.lowercased() else { return nil }
        guard choices.contains(text) else { throw self.invalid(key, "one of \(choices.joined(separator: ", "))") }
        return text
    }

    func integer(_ key: String, in range: ClosedRange<Int>) throws(CommandFailure) -> Int? {
        guard let text = self[key] else { return nil }
        guard let number = Int(text), range.contains(number) else {
            throw self.invalid(key, "an integer from \(range.lowerBound) to \(range.upperBound)")
        }
        return number
    }

    private func invalid(_ key: String, _ expected: String) -> CommandFailure {
        CommandFailure("\(self.file): \(key) is \(self[key] ?? ""); expected \(expected)")
    }

    private func security() throws -> SecurityProtocol {
        let text = self["security.protocol"] ?? "PLAINTEXT"
        guard let security = SecurityProtocol(name: text) else {
            let names = SecurityProtocol.allCases.map(\.name).joined(separator: ", ")
            throw CommandFailure("\(self.file): security.protocol is \(text); expected one of \(names)")
        }
        return security
    }

    /// As in Kafka, white space around a value does not count.
    subscript(key: String) -> String? { self.properties[key]?.value.trimmed }

    private func trust() throws -> TLSConfiguration.Trust {
        if let certificates = self["ssl.truststore.certificates"] { return .pem(certificates) }
        guard let path = self["ssl.truststore.location"] else { return .system }
        switch try self.type("ssl.truststore.type") {
        case .pem: return .pemFile(path: path)
        case .pkcs12: return .pkcs12File(path: path, password: self["ssl.truststore.password"] ?? "")
        }
    }

    private func identity() throws -> TLSConfiguration.Identity? {
        let password = self["ssl.key.password"]
        if let chain = self["ssl.keystore.certificate.chain"] {
            guard let key = self["ssl.keystore.key"] else {
                throw CommandFailure("\(self.file): ssl.keystore.certificate.chain requires ssl.keystore.key")
            }
            return .pem(chain: chain, key: key, password: password)
        }
        guard let path = self["ssl.keystore.location"] else { return nil }
        switch try self.type("ssl.keystore.type") {
        case .pem: return .pemFile(path: path, password: password)
        case .pkcs12:
            return .pkcs12File(path: path, password: self["ssl.keystore.password"] ?? "", keyPassword: password)
        }
    }

    private enum StoreType {
        case pem, pkcs12
    }

    private func type(_ key: String) throws -> StoreType {
        switch self[key]?.uppercased() ?? "JKS" {
        case "PEM": return .pem
        // Java detects the format from the file.
        case "PKCS12", "JKS", "JCEKS": return .pkcs12
        case let other: throw CommandFailure("\(self.file): \(key) is \(other); expected PEM, PKCS12, JKS or JCEKS")
        }
    }
}
