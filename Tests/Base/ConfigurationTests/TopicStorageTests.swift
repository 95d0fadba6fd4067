import Configuration
import Testing

struct TopicStorageTests {
    private static func configs(_ text: String) -> [String: String] {
        let pairs = text.split(separator: " ").map { $0.split(separator: "=").map(String.init) }
        return Dictionary(uniqueKeysWithValues: pairs.map { ($0[0] == "on" ? "remote.storage.enable" : $0[0], $0[1]) })
    }

    @Test("The configs of tiered and cloud topics are checked with Kafka's messages")
    func refusals() throws {
        let rows: [(node: String, before: String, after: String, refusal: String?)] = [
            ("", "", "on=true cleanup.policy=compact local.retention.ms=1", nil),
            ("remote.log.storage.system.enable=false", "", "on=true", "Tiered Storage functionality is disabled"),
            (
                "", "", "on=true retention.ms=5 local.retention.ms=6",
                "Invalid value 6 for configuration local.retention.ms: Value must not be more than retention.ms property "
                    + "value: 5"
            ),
            (
                "log.retention.bytes=9", "", "apus.storage=cloud local.retention.bytes=-1",
                "Invalid value -1 for configuration local.retention.bytes: Value must not be -1 as retention.bytes value "
                    + "is set as 9."
            ),
            ("", "", "retention.ms=5 local.retention.ms=6", nil),
            ("", "on=true", "on=false", "It is invalid to disable remote storage without deleting remote data."),
            ("", "on=true", "", "It is invalid to disable"),
            ("", "on=true", "on=false remote.log.delete.on.disable=true", nil),
            (
                "", "", "on=true remote.log.copy.disable=true local.retention.ms=5",
                "When `remote.log.copy.disable` is set"
            ),
            ("", "", "on=true remote.log.copy.disable=true local.retention.ms=5 retention.ms=5", nil),
            ("", "", "apus.storage=cloud on=false", "A topic with apus.storage=cloud keeps its records"),
            ("", "", "apus.storage=cloud remote.log.copy.disable=true", "A topic with apus.storage=cloud"),
            ("", "", "apus.storage=tape", "Invalid value tape for configuration apus.storage"),
        ]
        for row in rows {
            let node = try BrokerConfigurationTests.load(
                BrokerConfigurationTests.combined + "\napus.cloud.store=/s\n" + row.node)
            let refusal = TopicConfigValidator.refusal(
                of: Self.configs(row.after).mapValues { $0 }, previous: Self.configs(row.before), layers: node.layers)
            #expect(refusal.map { String($0.prefix(row.refusal?.count ?? .max)) } == row.refusal)
        }
    }

    @Test("A broker with tiered storage but without a store does not start")
    func missingStore() {
        #expect(throws: ConfigurationError(.missingKey, "")) {
            try BrokerConfigurationTests.load(
                BrokerConfigurationTests.combined + "\nremote.log.storage.system.enable=true")
        }
    }

    @Test("The first identity of the store stays until it is deleted")
    func identity() {
        let (first, second) = ("AAAAAAAAAAEAAAAAAAAAAg", "AAAAAAAAAAEAAAAAAAAAAw")
        let rows: [(String?, String?, Bool)] = [
            (nil, first, true), (first, first, true), (first, second, false), (first, nil, true), (nil, "x", false),
        ]
        for (before, after, isAccepted) in rows {
            let key = TieringConfiguration.identityKey
            let refusal = TieringConfiguration.refusal(
                ofClusterConfigs: after.map { [key: $0] } ?? [:], previous: before.map { [key: $0] } ?? [:])
            #expect((refusal == nil) == isAccepted)
        }
    }
}
