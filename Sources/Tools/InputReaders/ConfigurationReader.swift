import Configuration
import Wire

/// Reads configuration: a node's file, the overrides that clients send, JAAS text and mapping rules.
///
/// Shape: a byte that chooses what it is, then text. Overrides are written as in a properties file.
enum ConfigurationReader {
    private static let mapping = #"RULE:^CN=(.*?),OU=(\w+).*$/$1@$2/L,RULE:^.*[Cc][Nn]=([a-z.]*).*$/$1/U,DEFAULT"#
    private static let kerberosRules = #"RULE:[1:$1@$0](.*@B)s/@.*//g/L,RULE:[2:$1.$2]s/(.)[.]/$1-/U,DEFAULT"#

    static func read(_ input: ByteSlice) {
        guard let (choice, rest) = input.choiceAndRest else { return }
        let text = rest.text
        do {
            switch choice {
            case 0: try self.readNode(PropertyFile.parse(rest.array, file: "f"))
            case 1: try self.readOverrides(text)
            case 2: _ = try LoginModule(text).users
            case 3: _ = try LoginFile(bytes: rest.array, javaOptions: "-Da=b").sections.values.joined().map(\.users)
            case 4: _ = try PrincipalMapping(text)
            case 5: _ = try PrincipalMapping(self.mapping).name(of: text)
            case 6: _ = try KerberosNameRules(text, defaultRealm: "A").name(of: "a/b@A")
            case 7: _ = try KerberosNameRules(self.kerberosRules, defaultRealm: "A").name(of: text)
            default: _ = JavaOption.value(of: "java.security.auth.login.config", in: text)
            }
        } catch {
            precondition(!"\(error)".isEmpty, "a refusal has a reason")
        }
    }

    private static func properties(_ text: String) throws(ConfigurationError) -> Properties {
        try PropertyFile.parse(text, file: "server.properties")
    }

    /// Reads a node's configuration, and what is read of it only when its listeners start.
    private static func readNode(_ properties: Properties) throws(ConfigurationError) {
        let configuration = try BrokerConfiguration(properties: properties)
        _ = configuration.warnings
        for listener in configuration.listeners.listeners {
            for mechanism in ["PLAIN", "SCRAM-SHA-256", "OAUTHBEARER"] {
                _ = try configuration.sessionMax(listener: listener, mechanism: mechanism)
                _ = try configuration.loginModule(
                    listener: listener, mechanism: mechanism, className: "PlainLoginModule", file: LoginFile())?
                    .users
            }
        }
        _ = ConfigResolver(layers: configuration.layers).broker()
        _ = ThreadCounts(configuration.layers, processorCount: 4)
    }

    /// Judges overrides as those of a topic, a group and a node, and reads them where they are accepted.
    private static func readOverrides(_ text: String) throws(ConfigurationError) {
        let overrides = try self.properties(text).values
        let layers = ConfigLayers(properties: Properties())
        if TopicConfigValidator.refusal(of: overrides.mapValues { $0 }) == nil {
            _ = TopicConfiguration(layers: layers, overrides: overrides)
            _ = ConfigResolver(layers: layers).topic(overrides: overrides)
        }
        if GroupConfigValidator.refusal(of: overrides, layers: layers) == nil {
            _ = ConfigResolver(layers: layers).group(overrides: overrides)
        }
        if BrokerConfigValidator.refusal(of: overrides, perBroker: true) == nil {
            let changed = ConfigLayers(properties: Properties(), dynamicBroker: overrides)
            _ = DynamicBrokerConfiguration(changed)
            _ = TopicConfiguration(layers: changed, overrides: [:])
        }
    }
}
