import ApusCore
import Configuration
import Networking
import SASL

/// Connection settings from a file with Kafka's client configs (`--command-config`): the security protocol, keys and
/// certificates in PEM or PKCS12, and the SASL login. Other configs are ignored.
struct ClientProperties {
    private let properties: Properties
    private let file: String

    init(file: String) throws {
        self.file = file
        self.properties = try Properties(file: file)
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
        guard let mechanism = Mechanism.ofClients.first(where: { $0.rawValue == text }) else {
            let served = Mechanism.ofClients.map(\.rawValue).joined(separator: ", ")
            throw CommandFailure("\(self.file): sasl.mechanism is \(text); expected one of \(served)")
        }
        guard let entry = self["sasl.jaas.config"] else {
            throw CommandFailure("\(self.file): sasl.jaas.config is required")
        }
        do {
            let module = try LoginModule(entry)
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
            throw CommandFailure("\(self.file): sasl.jaas.config: \(error)")
        }
    }

    private func security() throws -> SecurityProtocol {
        let text = self["security.protocol"] ?? "PLAINTEXT"
        guard let security = SecurityProtocol(name: text) else {
            let names = SecurityProtocol.allCases.map(\.name).joined(separator: ", ")
            throw CommandFailure("\(self.file): security.protocol is \(text); expected one of \(names)")
        }
        return security
    }

    private subscript(key: String) -> String? { self.properties[key]?.value }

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
        // Java treats both the same and detects the format from the file.
        case "PKCS12", "JKS": return .pkcs12
        case let other: throw CommandFailure("\(self.file): \(key) is \(other); expected PEM, PKCS12 or JKS")
        }
    }
}
