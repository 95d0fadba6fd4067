import Core

/// The variables with which the container image of Apache Kafka is configured.
///
/// Source: the image `apache/kafka` 4.3 and its `KafkaDockerWrapper`.
package struct ImageEnvironment: Sendable {
    /// The file to which the variables are added, if it exists.
    package static let file = "/mnt/shared/config/server.properties"
    /// The variable that chooses the first voters of a dynamic quorum.
    package static let initialControllersVariable = "KAFKA_INITIAL_CONTROLLERS"

    private static let prefix = "KAFKA_"
    private static let secretsDirectory = "/etc/kafka/secrets"

    /// Variables that are not configs, without the prefix.
    private static let otherVariables: Set<Substring> = [
        "VERSION", "HOME", "OPTS", "HEAP_OPTS", "JMX_OPTS", "JMX_HOSTNAME", "JMX_PORT", "JVM_PERFORMANCE_OPTS",
        "GC_LOG_OPTS", "LOG4J_OPTS", "LOG4J_ROOT_LOGLEVEL", "LOG4J_LOGGERS", "TOOLS_LOG4J_LOGLEVEL", "CLUSTER_ID",
        "INITIAL_CONTROLLERS",
    ]

    /// The variables that name a file in `secretsDirectory`, and the configs that get its path or its content.
    private static let secrets: [(variable: String, key: String)] = [
        ("KAFKA_SSL_KEYSTORE_FILENAME", "ssl.keystore.location"),
        ("KAFKA_SSL_KEYSTORE_CREDENTIALS", "ssl.keystore.password"),
        ("KAFKA_SSL_KEY_CREDENTIALS", "ssl.key.password"),
        ("KAFKA_SSL_TRUSTSTORE_FILENAME", "ssl.truststore.location"),
        ("KAFKA_SSL_TRUSTSTORE_CREDENTIALS", "ssl.truststore.password"),
    ]

    /// A cluster of one node. Its controller asks for no login, and only its own broker needs it.
    private static let singleNode: KeyValuePairs = [
        "process.roles": "broker,controller", "node.id": "1", "controller.quorum.voters": "1@localhost:9093",
        "controller.listener.names": "CONTROLLER", "listeners": "PLAINTEXT://:9092,CONTROLLER://localhost:9093",
        "advertised.listeners": "PLAINTEXT://localhost:9092",
    ]

    let variables: [String: String]

    package init(_ variables: [String: String]) {
        self.variables = variables
    }

    /// The id with which directories are formatted.
    package var clusterID: String { self["CLUSTER_ID"] ?? self["KAFKA_CLUSTER_ID"] ?? "5L6g3nShT-eMCtK--X86sw" }

    /// `standalone`, `none`, or the voters as for `--initial-controllers`; nil if it is not set.
    package var initialControllers: String? { self[Self.initialControllersVariable] }

    /// The variable that forbids a controller without a metadata log to start a new cluster.
    package static let clusterExistsVariable = "APUS_CLUSTER_EXISTS"
    package var clusterExists: Bool { self[Self.clusterExistsVariable]?.lowercased() == "true" }

    /// The variable with the id of a static voter that has lost its metadata log and may be formatted again.
    package static let replacedControllerVariable = "APUS_REPLACED_CONTROLLER"
    package var replacedController: String? { self[Self.replacedControllerVariable] }

    /// The levels of loggers, as `LEVEL` and `LOGGER=LEVEL` entries.
    package var logLevels: [String] {
        ConfigValue.entries(self["KAFKA_LOG4J_ROOT_LOGLEVEL"]) + ConfigValue.entries(self["KAFKA_LOG4J_LOGGERS"])
    }

    private subscript(name: String) -> String? {
        self.variables[name].flatMap { $0.trimmed.isEmpty ? nil : $0.trimmed }
    }

    /// `properties` with the configs of the variables, which take precedence.
    ///
    /// - Parameters:
    ///   - file: returns the bytes of a file.
    ///   - exists: whether a path exists.
    package func added(
        to properties: Properties, file: (String) throws(ConfigurationError) -> [UInt8], exists: (String) -> Bool
    ) throws(ConfigurationError) -> Properties {
        var properties = properties
        for (name, value) in self.variables.sorted(by: { $0.key < $1.key }) {
            guard let key = Self.key(of: name), !Self.isServiceLink(name, value) else { continue }
            properties.set(try PropertyFile.property(key, written: value, origin: .variable(name), exists: exists))
        }
        for (variable, key) in Self.secrets {
            guard let name = self[variable] else { continue }
            let path = name.hasPrefix("/") ? name : "\(Self.secretsDirectory)/\(name)"
            do throws(ConfigurationError) {
                let value = try key.hasSuffix(".location") ? path : FileText.decode(file(path), file: path).trimmed
                properties.set(Property(key: key, value: value, origin: .variable(variable)))
            } catch {
                throw ConfigurationError(error.code, "\(variable): \(error.message)")
            }
        }
        return properties
    }

    /// `properties` with the defaults of the image.
    package static func completed(_ properties: Properties) -> Properties {
        var defaults: [(key: String, value: String)] = []
        let choosesCluster = properties.entries.contains { property in
            [
                "process.roles", "node.id", "broker.id", "controller.quorum.voters",
                "controller.quorum.bootstrap.servers",
            ]
            .contains(property.key) || property.key.hasPrefix("zookeeper.")
        }
        if !choosesCluster {
            defaults += Self.singleNode.filter { $0.key != "advertised.listeners" || properties["listeners"] == nil }
        }
        if let advertised = properties["advertised.listeners"] {
            var bound = ConfigValue.entries(advertised.value).map { entry in
                guard let endpoint = ListenerEndpoint(entry) else { return entry }
                let isLocal = !choosesCluster && endpoint.name == "CONTROLLER"
                return "\(endpoint.name)://\(isLocal ? "localhost" : "0.0.0.0"):\(endpoint.port)"
            }
            if !choosesCluster, !bound.contains(where: { $0.hasPrefix("CONTROLLER:") }) {
                bound.append("CONTROLLER://localhost:9093")
            }
            defaults.append(("listeners", bound.joined(separator: ",")))
        }
        if properties["log.dir"] == nil { defaults.append(("log.dirs", "/var/lib/kafka/data")) }
        return Properties(
            defaults.map { Property(key: $0.key, value: $0.value, origin: .imageDefault) } + properties.entries)
    }

    /// The config of a variable: `KAFKA_A_B__C___D` is `a.b_c-d`. Nil if the variable is not a config.
    static func key(of variable: String) -> String? {
        let name = variable.dropFirst(Self.prefix.count)
        guard variable.hasPrefix(Self.prefix), !name.isEmpty, name.allSatisfy(\.isASCII),
            !Self.otherVariables.contains(name),
            !Self.secrets.contains(where: { $0.variable == variable })
        else { return nil }
        return name.lowercased().replacing("_", with: ".").replacing("...", with: "-").replacing("..", with: "_")
    }

    /// Whether Kubernetes has set the variable for a service whose name begins with `kafka`.
    static func isServiceLink(_ name: String, _ value: String) -> Bool {
        let words = name.split(separator: "_")
        if words.last == "PORT", value.hasPrefix("tcp://") { return true }
        return zip(words, words.dropFirst()).contains { word, next in
            switch word {
            case "SERVICE": next == "HOST" || next == "PORT"
            case "PORT": UInt16(next) != nil
            default: false
            }
        }
    }
}
