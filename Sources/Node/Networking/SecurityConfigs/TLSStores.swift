package import Configuration

/// Finds the key store and the trust store in Kafka's `ssl.keystore.*` and `ssl.truststore.*` configs, for nodes and for
/// commands. Text takes precedence over a file. A node refuses such combinations before; see `TLSSettings`.
package struct TLSStores {
    private let owner: ConfigOwner
    private let value: (_ name: String) -> String?

    init(of owner: ConfigOwner, value: @escaping (_ name: String) -> String?) {
        self.owner = owner
        self.value = value
    }

    /// The stores of a command.
    package init(value: @escaping (_ name: String) -> String?) { self.init(of: .command, value: value) }

    /// Nil if no key store is configured.
    package func identity() throws(StartError) -> TLSConfiguration.Identity? {
        let password = self.value("ssl.key.password")
        if let chain = self.value("ssl.keystore.certificate.chain") {
            guard let key = self.value("ssl.keystore.key") else {
                throw self.owner.error("ssl.keystore.certificate.chain requires ssl.keystore.key")
            }
            return .pem(chain: chain, key: key, password: password)
        }
        guard let path = self.value("ssl.keystore.location") else { return nil }
        if try self.isPEM("ssl.keystore.type") { return .pemFile(path: path, password: password) }
        return .pkcs12File(path: path, password: self.value("ssl.keystore.password") ?? "", keyPassword: password)
    }

    /// The authorities of the system if no trust store is configured.
    package func trust() throws(StartError) -> TLSConfiguration.Trust {
        if let certificates = self.value("ssl.truststore.certificates") { return .pem(certificates) }
        guard let path = self.value("ssl.truststore.location") else { return .system }
        if try self.isPEM("ssl.truststore.type") { return .pemFile(path: path) }
        return .pkcs12File(path: path, password: self.value("ssl.truststore.password") ?? "")
    }

    /// Whether the config `name` says PEM. Among the other types, the content of the file decides, as in Java.
    func isPEM(_ name: String) throws(StartError) -> Bool {
        switch self.value(name)?.uppercased() ?? "JKS" {
        case "PEM": return true
        case "PKCS12", "JKS", "JCEKS": return false
        default: throw self.owner.error("\(name): expected PEM, PKCS12, JKS or JCEKS")
        }
    }
}
