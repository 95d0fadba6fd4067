package import Configuration
import Core

/// The TLS configuration of a listener from Kafka's `ssl.*` settings.
package struct TLSSettings {
    /// Settings that are valid or invalid together, independently of the others.
    package enum Part: String, CaseIterable, Sendable {
        case clientAuthentication = "client authentication"
        case protocols
        case keyStore = "key store"
        case trustStore = "trust store"

        /// The part that the config `name`, without a listener prefix, belongs to.
        package init?(config name: String) {
            switch name {
            case "ssl.client.auth": self = .clientAuthentication
            case "ssl.cipher.suites", "ssl.enabled.protocols", "ssl.endpoint.identification.algorithm":
                self = .protocols
            case _ where name.hasPrefix("ssl.keystore.") || name == "ssl.key.password": self = .keyStore
            case _ where name.hasPrefix("ssl.truststore."): self = .trustStore
            default: return nil
            }
        }
    }

    private let owner: ConfigOwner
    private let value: (_ name: String) -> String?
    /// Whether `ssl.client.auth` applies.
    private let mayAskClients: Bool

    package init(configuration: BrokerConfiguration, listener: ListenerEndpoint) {
        self.owner = .listener(name: listener.name)
        self.value = { configuration.value($0, listener: listener) }
        // A client that authenticates with SASL needs no certificate, unless the setting of this listener requires one.
        self.mayAskClients =
            !listener.securityProtocol.usesSASL || configuration.hasOwnValue("ssl.client.auth", listener: listener)
    }

    /// The settings for connections to an identity provider, which are options of the owner's JAAS entry.
    init(options: [String: String], of owner: ConfigOwner) {
        self.owner = owner
        self.value = { options[$0] }
        self.mayAskClients = false
    }

    /// - Throws: if settings are contradictory or not supported. The messages are Kafka's where it has them.
    package func tls() throws(StartError) -> TLSConfiguration {
        try self.replacing(Set(Part.allCases), in: TLSConfiguration())
    }

    /// `current` with these settings for `parts`. Throws like `tls`.
    package func replacing(_ parts: Set<Part>, in current: TLSConfiguration) throws(StartError) -> TLSConfiguration {
        var tls = current
        if parts.contains(.keyStore) { tls.identity = try self.identity() }
        if parts.contains(.trustStore) { tls.trust = try self.trust() }
        if parts.contains(.clientAuthentication) { tls.clientAuthentication = try self.clientAuthentication() }
        if parts.contains(.protocols) { try self.setProtocols(of: &tls) }
        return tls
    }

    /// The files of the stores, whether or not they can be used.
    package var paths: [String] { [self["ssl.keystore.location"], self["ssl.truststore.location"]].compactMap(\.self) }

    private func clientAuthentication() throws(StartError) -> TLSConfiguration.ClientAuthentication {
        guard self.mayAskClients, let text = self["ssl.client.auth"] else { return .none }
        guard let wanted = TLSConfiguration.ClientAuthentication(rawValue: text.lowercased()) else {
            throw self.owner.error("ssl.client.auth=\(text): expected required, requested or none")
        }
        return wanted
    }

    private func setProtocols(of tls: inout TLSConfiguration) throws(StartError) {
        let names = self.list("ssl.enabled.protocols")
        let versions = Set(names.compactMap(TLSConfiguration.Version.init))
        // Older TLS versions may also be listed. They are ignored, because Java does not support them either.
        guard names.isEmpty || !versions.isEmpty else {
            let served = TLSConfiguration.Version.allCases.map(\.rawValue).joined(separator: ", ")
            throw self.owner.error("ssl.enabled.protocols must contain one of \(served)")
        }
        tls.versionMax = versions == [.tls12] ? .tls12 : .tls13
        tls.versionMin = versions == [.tls13] ? .tls13 : .tls12
        tls.cipherSuites = self.list("ssl.cipher.suites")
        tls.checksHost = self["ssl.endpoint.identification.algorithm"] != nil
    }

    private subscript(name: String) -> String? {
        let text = self.value(name)
        return text?.isEmpty == true ? nil : text
    }

    private func list(_ name: String) -> [String] { ConfigValue.entries(self[name]) }

    // MARK: Stores

    private var stores: TLSStores { TLSStores(of: self.owner) { self[$0] } }

    /// Refuses the combinations of configs that a Kafka broker refuses.
    private func identity() throws(StartError) -> TLSConfiguration.Identity? {
        let isPEM = try self.stores.isPEM("ssl.keystore.type")
        let hasLocation = self["ssl.keystore.location"] != nil
        let hasChain = self["ssl.keystore.certificate.chain"] != nil
        let password = self["ssl.keystore.password"]
        if self["ssl.keystore.key"] != nil {
            guard !hasLocation else {
                throw self.owner.error("Both SSL key store location and separate private key are specified.")
            }
            guard isPEM else {
                throw self.owner.error(
                    "SSL private key can be specified only for PEM, but ssl.keystore.type is not PEM.")
            }
            guard hasChain else {
                throw self.owner.error("SSL private key is specified, but certificate chain is not specified.")
            }
        } else if hasChain {
            throw self.owner.error("SSL certificate chain is specified, but private key is not specified")
        } else if !hasLocation, password != nil {
            throw self.owner.error("SSL key store is not specified, but key store password is specified.")
        }
        if isPEM { try self.checkNoPassword(password, of: "key") }
        return try self.stores.identity()
    }

    /// Refuses the combinations of configs that a Kafka broker refuses.
    private func trust() throws(StartError) -> TLSConfiguration.Trust {
        let isPEM = try self.stores.isPEM("ssl.truststore.type")
        let hasLocation = self["ssl.truststore.location"] != nil
        let password = self["ssl.truststore.password"]
        if self["ssl.truststore.certificates"] != nil {
            guard !hasLocation else {
                throw self.owner.error("Both SSL trust store location and separate trust certificates are specified.")
            }
            guard isPEM else {
                throw self.owner.error(
                    "SSL trust store certs can be specified only for PEM, but ssl.truststore.type is not PEM.")
            }
        } else if !hasLocation, password != nil {
            throw self.owner.error("SSL trust store is not specified, but trust store password is specified.")
        }
        if isPEM { try self.checkNoPassword(password, of: "trust") }
        return try self.stores.trust()
    }

    private func checkNoPassword(_ password: String?, of kind: String) throws(StartError) {
        guard password == nil else {
            throw self.owner.error(
                "SSL \(kind) store password cannot be specified with PEM format, only key password may be specified.")
        }
    }
}
