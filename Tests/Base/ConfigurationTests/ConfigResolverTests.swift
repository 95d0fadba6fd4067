import Testing

@testable import Configuration

@Suite("Configuration descriptions")
struct ConfigResolverTests {
    @Test("a secret that overrides an inherited value is hidden in the synonyms too")
    func secretOverride() throws {
        let key = try #require(ConfigTable.broker["ssl.key.password"])
        let resolver = ConfigResolver(layers: ConfigLayers(properties: try PropertyFile.parse("", file: "f")))
        let inherited = try #require(resolver.broker(names: [key.name]).first)
        let config = inherited.overridden(by: "secret", from: .dynamicTopic, key: key)
        #expect(config.value == nil)
        #expect(config.synonyms == [.init(name: key.name, value: nil, source: .dynamicTopic)])
    }

    @Test("a topic's retention lists all synonyms in order of precedence")
    func topicSynonyms() throws {
        var layers = ConfigLayers(properties: try PropertyFile.parse("log.retention.hours=2", file: "f"))
        layers.dynamicDefault["log.retention.ms"] = "7"
        let described = ConfigResolver(layers: layers).topic(overrides: ["retention.ms": "5"], names: ["retention.ms"])
        #expect(
            described == [
                DescribedConfig(
                    name: "retention.ms", value: "5", source: .dynamicTopic, type: .long, isReadOnly: false,
                    isSensitive: false,
                    synonyms: [
                        .init(name: "retention.ms", value: "5", source: .dynamicTopic),
                        .init(name: "log.retention.ms", value: "7", source: .dynamicDefaultBroker),
                        .init(name: "log.retention.hours", value: "2", source: .staticBroker),
                        .init(name: "log.retention.hours", value: "168", source: .defaultValue),
                    ],
                    documentation: "How long records are kept; -1 means forever.")
            ])
    }

    @Test("sensitive and unknown settings of a broker are listed without their values")
    func secrets() throws {
        let text = "ssl.key.password=secret\nmy.key=1\nlistener.name.a.ssl.client.auth=none"
        let resolver = ConfigResolver(layers: ConfigLayers(properties: try PropertyFile.parse(text, file: "f")))
        let described = resolver.broker(names: ["ssl.key.password", "my.key", "listener.name.a.ssl.client.auth"])
        #expect(described.map(\.name) == ["listener.name.a.ssl.client.auth", "my.key", "ssl.key.password"])
        #expect(described.map(\.value) == ["none", nil, nil])
        #expect(described.map(\.isSensitive) == [false, true, true])
        #expect(described.map(\.type) == [.string, .unknown, .password])
        #expect(described.map(\.source) == [.staticBroker, .staticBroker, .staticBroker])
        #expect(described.flatMap(\.synonyms).contains { $0.value == "secret" } == false)
    }

    @Test(
        "a dynamic configuration of a broker is rejected with Kafka's error message",
        arguments: [
            (["node.id": "1"], true, "Cannot update these configs dynamically: [node.id]"),
            (
                ["listeners": "PLAINTEXT://:1"], false,
                "Cannot update these configs dynamically: [listeners]"
            ),
            (
                ["cordoned.log.dirs": "/a"], false,
                "Cannot update these configs at default cluster level, broker id must be specified: [cordoned.log.dirs]"
            ),
            (
                ["ssl.keystore.type": "PEM"], true,
                "These security configs can be dynamically updated only per-listener using the listener prefix: "
                    + "[ssl.keystore.type]"
            ),
            (["listener.name.x.ssl.keystore.type": "PEM"], true, nil),
            (
                ["leader.replication.throttled.rate": "-5"], false,
                "Invalid value -5 for configuration leader.replication.throttled.rate: Value must be at least 0"
            ),
            (["foo": "1"], false, nil),
            (["max.connections": "10", "listener.name.x.max.connection.creation.rate": "5"], true, nil),
            (["listener.name.x.max.connections": "0"], true, "Invalid max.connections 0"),
            (["max.connections.per.ip.overrides": "10.0.0.1:5, ::1:7"], false, nil),
            (
                ["max.connections.per.ip.overrides": "10.0.0.1"], false,
                "Invalid value 10.0.0.1 for configuration max.connections.per.ip.overrides: "
                    + "expected address:count entries"
            ),
            (["apus.zones.drained": "a,b"], false, nil),
            (
                ["apus.zones.drained": "a"], true,
                "Cannot update these configs for one broker, only at default cluster level: [apus.zones.drained]"
            ),
            (
                ["apus.zones.drained": "a,a"], false,
                "Configuration 'apus.zones.drained' values must not be duplicated."
            ),
        ] as [([String: String], Bool, String?)])
    func dynamicBroker(values: [String: String], perBroker: Bool, message: String?) {
        #expect(BrokerConfigValidator.refusal(of: values, perBroker: perBroker) == message)
    }

    /// The configuration layers of the node in the fixture.
    private static func describedNode() throws -> ConfigLayers {
        var layers = ConfigLayers(
            properties: try PropertyFile.parse(try Fixture.text("describe.properties"), file: "describe.properties"))
        layers.dynamicDefault = [
            "log.retention.ms": "777777", "log.flush.interval.messages": "1000", "min.insync.replicas": "1",
        ]
        layers.dynamicBroker = ["log.cleaner.threads": "2", "message.max.bytes": "3000000"]
        // The start may reject an unsupported limit, but the description does not depend on that.
        let limit = try #require(layers.properties["listener.name.internal.max.connections"])
        layers.properties = Properties(layers.properties.entries.filter { $0 != limit })
        layers = try BrokerConfiguration(layers).layers
        layers.properties.set(limit)
        return layers
    }

    private static func line(_ config: DescribedConfig) -> String {
        let synonyms = config.synonyms.map { "\($0.source.name):\($0.name)=\($0.value ?? "null")" }
        return "\(config.name)=\(config.value ?? "null") sensitive=\(config.isSensitive) "
            + "synonyms={\(synonyms.joined(separator: ", "))}"
    }

    @Test("the description of a topic equals Kafka's")
    func topicGolden() throws {
        let overrides = ["retention.ms": "5000", "cleanup.policy": "compact,delete"]
        let described = ConfigResolver(layers: try Self.describedNode()).topic(overrides: overrides)
        let found = described.filter {
            !$0.name.hasPrefix("apus.") && !$0.name.hasPrefix("confluent.")
                && !$0.name.hasPrefix("errors.deadletterqueue.")
        }.map(Self.line)
        #expect(found == (try Fixture.lines("describe-topic-kafka-4.3.1").map { $0[0] }))
    }

    @Test("drained zones are described as a list that all brokers share")
    func drainedZones() throws {
        var layers = ConfigLayers(properties: Properties())
        layers.dynamicDefault = ["apus.zones.drained": "a,b"]
        let resolver = ConfigResolver(layers: layers)
        for described in [resolver.brokerDefaults(), resolver.broker(names: ["apus.zones.drained"])] {
            let config = try #require(described.first)
            #expect(described.count == 1)
            #expect(config.value == "a,b")
            #expect(config.type == .list)
            #expect(config.source == .dynamicDefaultBroker)
        }
    }

    @Test("the description of a broker equals Kafka's, plus the settings of Apus")
    func brokerGolden() throws {
        let described = ConfigResolver(layers: try Self.describedNode()).broker()
        let found = described.filter {
            !$0.name.hasPrefix("apus.") && !$0.name.hasPrefix("confluent.")
                && !$0.name.hasPrefix("errors.deadletterqueue.")
                && !$0.name.hasPrefix("sasl.oauthbearer.allow.unverified.")
        }.map(Self.line)
        let expected = try Fixture.lines("describe-broker-kafka-4.3.1").map {
            $0[0].replacing(
                "DEFAULT_CONFIG:default.replication.factor=1", with: "DEFAULT_CONFIG:default.replication.factor=3")
        }
        #expect(found == expected)
    }
}
