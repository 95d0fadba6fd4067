import Configuration
import Networking
import Testing

@testable import Serving

/// The `ssl.*` settings reach the TLS configuration, whose effect on handshakes `TLSTests` checks.
@Suite struct TLSSettingsTests {
    private func tls(_ lines: String) throws -> TLSConfiguration {
        let text = """
            node.id=1
            process.roles=broker
            listeners=SSL://127.0.0.1:9092
            security.inter.broker.protocol=SSL
            listener.security.protocol.map=SSL:SSL,CONTROLLER:SSL
            controller.listener.names=CONTROLLER
            controller.quorum.voters=2@127.0.0.1:9093
            \(lines)
            """
        let configuration = try BrokerConfiguration(properties: try PropertyFile.parse(text, file: "f"))
        #expect(configuration.listeners.interBrokerName == "SSL")
        return try TLSSettings(configuration: configuration, listener: configuration.listeners.listeners[0]).tls()
    }

    @Test(
        "An empty ssl.endpoint.identification.algorithm disables the check of host names",
        arguments: [
            ("", true), ("ssl.endpoint.identification.algorithm=HTTPS", true),
            ("ssl.endpoint.identification.algorithm=", false),
            ("listener.name.ssl.ssl.endpoint.identification.algorithm=", false),
            ("listener.name.controller.ssl.endpoint.identification.algorithm=", true),
        ])
    func endpointIdentification(line: String, checksHost: Bool) throws {
        #expect(try self.tls(line).checksHost == checksHost)
    }

    @Test("Trusted certificates come from the settings or from a store with a password")
    func trust() throws {
        #expect(try self.tls("ssl.truststore.type=PEM\nssl.truststore.certificates=text").trust == .pem("text"))
        #expect(
            try self.tls("ssl.truststore.location=/store\nssl.truststore.password=secret").trust
                == .pkcs12File(path: "/store", password: "secret"))
    }

    @Test("A space or a mistake in the setting of a listener does not turn client certificates off")
    func clientAuthentication() throws {
        #expect(try self.tls("listener.name.ssl.ssl.client.auth=required ").clientAuthentication == .required)
        #expect(throws: ConfigurationError.self) { try self.tls("listener.name.ssl.ssl.client.auth=require") }
    }

    @Test("Stores that could not be read are read again once, although their files have not changed")
    func retry() throws {
        var files = StoreFiles(["/missing"])
        #expect((1...40).filter { _ in files.takeChange() } == [])
        files.retryLater()
        #expect((1...40).filter { _ in files.takeChange() } == [15])
    }
}
