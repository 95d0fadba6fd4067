import Configuration
import Networking

/// The Kerberos keys of a listener, from its JAAS entry and Kafka's `sasl.kerberos.*` settings.
struct KerberosConfiguration {
    private let configuration: BrokerConfiguration
    private let listener: ListenerEndpoint

    init(_ configuration: BrokerConfiguration, _ listener: ListenerEndpoint) {
        self.configuration = configuration
        self.listener = listener
    }

    /// The keys and the name rules for clients of the listener. Blocks on the disk.
    func service(_ module: LoginModule) throws(StartError) -> KerberosService {
        let name = "sasl.kerberos.principal.to.local.rules"
        do {
            let rules = try KerberosNameRules(self[name] ?? "DEFAULT", defaultRealm: KerberosRealm.current())
            return try KerberosService(KerberosKeys(options: module.options)) { rules.name(of: $0) }
        } catch let error as ConfigurationError {
            throw self.error("\(name): \(error.message)")
        } catch {
            throw self.error("GSSAPI: \(error)")
        }
    }

    /// The credentials of this node for connections to the listener on other nodes.
    func login(_ module: LoginModule) throws(StartError) -> KerberosLogin {
        do {
            let name = try module.kerberosServiceName(configured: self["sasl.kerberos.service.name"])
            return KerberosLogin(try KerberosKeys(options: module.options), serviceName: name)
        } catch {
            throw self.error("GSSAPI: \(error)")
        }
    }

    private subscript(name: String) -> String? {
        self.configuration.value(name, listener: self.listener, mechanism: Mechanism.gssapi.rawValue)
    }

    private func error(_ reason: String) -> StartError {
        StartError(.listener, "listener \(self.listener.name): \(reason)")
    }
}
