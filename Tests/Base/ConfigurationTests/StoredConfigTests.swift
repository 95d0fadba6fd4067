import Configuration
import Testing

@Suite("Stored configs that are invalid")
struct StoredConfigTests {
    private static func layers(
        _ file: String = "", defaults: [String: String] = [:], own: [String: String] = [:]
    ) throws -> ConfigLayers {
        ConfigLayers(properties: try PropertyFile.parse(file, file: "f"), dynamicDefault: defaults, dynamicBroker: own)
    }

    @Test(
        "the next source applies, and not the built-in default",
        arguments: [["log.retention.ms": "0"], ["log.retention.ms": "x"], ["log.retention.minutes": "1"]])
    func nextSource(stored: [String: String]) throws {
        for file in ["log.retention.ms=-1", "log.retention.hours=-1"] {
            let layers = try Self.layers(file, defaults: stored, own: stored)
            #expect(TopicConfiguration(layers: layers, overrides: [:]).log.retentionMilliseconds == -1)
        }
        let resolver = ConfigResolver(layers: try Self.layers("log.retention.ms=-1", defaults: stored, own: stored))
        #expect(resolver.topic(overrides: [:], names: ["retention.ms"]).map(\.source) == [.staticBroker])
        let layers = try Self.layers(defaults: ["log.retention.ms": "5"], own: stored)
        #expect(TopicConfiguration(layers: layers, overrides: [:]).log.retentionMilliseconds == 5)
    }

    @Test("a conflict prevents only the changes that affect it")
    func knownConflict() throws {
        func rules(_ own: [String: String]) throws -> NodeConfigRules {
            NodeConfigRules(try Self.layers("log.dirs=/a", own: own), roles: .broker)
        }
        let before = try rules(["cordoned.log.dirs": "/gone"])
        let unrelated = try rules(["cordoned.log.dirs": "/gone", "num.io.threads": "4"])
        let worse = try rules(["cordoned.log.dirs": "/gone,/b"])
        #expect(before.conflicts.map(\.names) == [["cordoned.log.dirs"]])
        #expect(unrelated.refusal(after: before, listeners: []) == nil)
        #expect(
            worse.refusal(after: before, listeners: [])
                == "All entries in cordoned.log.dirs must be present in log.dirs or log.dir. Missing entries : /b, /gone"
        )
    }

    @Test("a node that is only a controller does not take its own file for that of the brokers")
    func controller() throws {
        let alone = try Self.layers(defaults: ["log.local.retention.ms": "-1"])
        let both = try Self.layers(defaults: ["log.local.retention.ms": "-1", "log.retention.ms": "5"])
        let names = [["log.local.retention.ms", "log.retention.ms"]]
        #expect(NodeConfigRules(alone, roles: .broker).conflicts.map(\.names) == names)
        #expect(NodeConfigRules(alone, roles: .controller).conflicts == [])
        #expect(NodeConfigRules(both, roles: .controller).conflicts.map(\.names) == names)
    }

    @Test("a tiered topic whose local retention exceeds a newer default of the brokers can still be changed")
    func tieredTopic() throws {
        let layers = try Self.layers("apus.cloud.store=/store", defaults: ["log.retention.ms": "5"])
        let stored = ["remote.storage.enable": "true", "local.retention.ms": "10"]
        func refusal(_ name: String, _ value: String) -> String? {
            TopicConfigValidator.refusal(
                of: stored.merging([name: value]) { $1 }.mapValues { Optional($0) }, previous: stored,
                kept: Set(stored.keys).subtracting([name]), layers: layers)
        }
        #expect(refusal("segment.ms", "1") == nil)
        #expect(refusal("local.retention.ms", "5") == nil)
        #expect(
            refusal("local.retention.ms", "10")
                == "Invalid value 10 for configuration local.retention.ms: Value must not be more than retention.ms "
                + "property value: 5")
    }
}
