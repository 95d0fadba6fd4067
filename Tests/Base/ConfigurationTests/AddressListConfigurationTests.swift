import Configuration
import Testing

@Suite("Lists of addresses")
struct AddressListConfigurationTests {
    private func lists(_ lines: String, dynamic: [String: String] = [:]) throws -> AddressListConfiguration {
        let text = """
            process.roles=broker,controller
            node.id=1
            controller.quorum.voters=1@localhost:9093
            controller.listener.names=CONTROLLER
            listeners=CLIENTS://:9092,INTERNAL://:9094,CONTROLLER://:9093
            listener.security.protocol.map=CLIENTS:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT
            inter.broker.listener.name=INTERNAL
            log.dirs=/data

            """
        var layers = ConfigLayers(properties: try PropertyFile.parse(text + lines, file: "f"))
        layers.dynamicDefault = dynamic
        return AddressListConfiguration(try BrokerConfiguration(layers))
    }

    @Test("general lists do not separate the nodes, but those of a listener apply to it")
    func listeners() throws {
        let general = try self.lists("apus.connections.deny.addresses=10.0.0.0/8, 11.0.0.1")
        #expect(general.listeners["CLIENTS"]?.denied == ["10.0.0.0/8", "11.0.0.1"])
        #expect(general.listeners["INTERNAL"]?.denied == [])
        #expect(general.listeners["CONTROLLER"]?.denied == [])
        let own = try self.lists(
            "listener.name.internal.apus.connections.allow.addresses=10.0.0.0/8",
            dynamic: ["listener.name.clients.apus.connections.allow.addresses": "12.0.0.0/8"])
        #expect(own.listeners["INTERNAL"]?.allowed == ["10.0.0.0/8"])
        #expect(own.listeners["CLIENTS"]?.allowed == ["12.0.0.0/8"])
    }

    @Test("each account has its own configs, whose names may contain encoded characters")
    func accounts() throws {
        let lists = try self.lists(
            "",
            dynamic: [
                "apus.account.acme.allow.addresses": "10.0.0.0/8", "apus.account.acme.deny.addresses": "10.1.0.0/16",
                "apus.account.acme.reports.allow.addresses": "10.2.0.0/16",
                "apus.account.CN%3Dclient%2COU%3Dx.deny.addresses": "::/0", "apus.account.100%.deny.addresses": "::1",
            ])
        #expect(Set(lists.accounts.keys) == ["acme", "acme.reports", "CN=client,OU=x", "100%"])
        #expect(lists.accounts["acme"]?.allowed == ["10.0.0.0/8"])
        #expect(lists.accounts["acme"]?.denied == ["10.1.0.0/16"])
    }

    @Test("the configs of accounts are declared, so that they can be changed and described")
    func declaration() {
        let key = BrokerConfigValidator.key("apus.account.acme.allow.addresses")
        #expect(key?.name == "apus.account.acme.allow.addresses")
        #expect(key?.type == .list && key?.isSensitive == false)
        #expect(BrokerConfigValidator.key("apus.account.allow.addresses") == nil)
        #expect(BrokerConfigValidator.refusal(of: ["apus.account.a.deny.addresses": "::1"], perBroker: false) == nil)
        for name in [
            "apus.account.a.deny.addresses", "apus.connections.deny.addresses",
            "listener.name.x.apus.connections.allow.addresses",
        ] {
            #expect(AddressListConfiguration.isList(name))
        }
        #expect(!AddressListConfiguration.isList("apus.account..deny.addresses.x"))
    }
}
