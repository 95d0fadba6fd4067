import Core

/// Validates combinations of configs.
struct BrokerConfigurationCheck {
    var layers: ConfigLayers
    var settings: ConfigSettings

    /// Rejects the configuration of a broker that uses ZooKeeper, whose other problems would only distract.
    static func requireKRaft(_ properties: Properties) throws(ConfigurationError) {
        guard properties["process.roles"]?.value.trimmed.isEmpty ?? true,
            let property = properties["zookeeper.connect"]
                ?? properties.effective.first(where: { $0.key.hasPrefix("zookeeper.") })
        else { return }
        throw ConfigurationError(
            .unsupported,
            """
            \(property.origin): \(property.key): this configuration is for a broker with ZooKeeper. Apus, like Kafka 4, \
            has a KRaft quorum of controllers instead.
            For a new cluster, replace the zookeeper.* configs by process.roles, node.id, controller.listener.names and \
            controller.quorum.bootstrap.servers, and run 'apus storage format'.
            To keep the data, migrate the cluster to KRaft with Kafka 3.9 first, or copy it with MirrorMaker 2; see \
            docs/start/migrating.md.
            """)
    }

    func roles() throws(ConfigurationError) -> NodeRoles {
        let names = self.settings.list("process.roles")
        guard !names.isEmpty else {
            throw ConfigurationError(
                .missingKey, "process.roles is required: broker, controller or broker,controller")
        }
        var roles: NodeRoles = []
        if names.contains("broker") { roles.insert(.broker) }
        if names.contains("controller") { roles.insert(.controller) }
        return roles
    }

    func nodeID() throws(ConfigurationError) -> NodeID {
        guard let id = self.settings.optionalInteger("node.id") else {
            throw ConfigurationError(.missingKey, "node.id is required and must be unique in the cluster")
        }
        guard let brokerID = self.settings.optionalInteger("broker.id"), brokerID != id else {
            return NodeID(Int32(clamping: id))
        }
        throw self.conflict("node.id", "it must be equal to broker.id, which is \(brokerID)")
    }

    func httpListener() throws(ConfigurationError) -> HTTPListenerAddress? {
        guard let text = self.settings.string("apus.http.listener"), !text.isEmpty else { return nil }
        guard let address = HTTPListenerAddress(text) else {
            throw self.conflict("apus.http.listener", "expected host:port or :port")
        }
        return address
    }

    func quorum(_ quorum: ControllerQuorumConfiguration, nodeID: NodeID, roles: NodeRoles) throws(ConfigurationError) {
        if quorum.voters.isEmpty, quorum.bootstrapServers.isEmpty {
            throw ConfigurationError(
                .missingKey,
                "controller.quorum.voters or controller.quorum.bootstrap.servers is required to find the controllers")
        }
        if quorum.voters.isEmpty { return }
        let key = "controller.quorum.voters"
        let ids = quorum.voters.map(\.id)
        if Set(ids).count != ids.count { throw self.conflict(key, "the ids of the voters must be unique") }
        let isVoter = ids.contains(nodeID)
        if roles.contains(.controller), !isVoter {
            throw self.conflict(key, "it must contain node.id \(nodeID), because this node is a controller")
        }
        if !roles.contains(.controller), isVoter {
            throw self.conflict(key, "it must not contain node.id \(nodeID), because this node is not a controller")
        }
    }

    /// Relations between values that Kafka requires.
    func relations() throws(ConfigurationError) {
        let pairs = [
            ("replica.fetch.wait.max.ms", "replica.socket.timeout.ms"),
            ("replica.fetch.wait.max.ms", "replica.lag.time.max.ms"),
            ("group.consumer.heartbeat.interval.ms", "group.consumer.session.timeout.ms"),
            ("group.share.heartbeat.interval.ms", "group.share.session.timeout.ms"),
            ("group.streams.heartbeat.interval.ms", "group.streams.session.timeout.ms"),
            ("group.consumer.min.session.timeout.ms", "group.consumer.max.session.timeout.ms"),
            ("group.min.session.timeout.ms", "group.max.session.timeout.ms"),
        ]
        for (low, high) in pairs where self.settings.integer(low) > self.settings.integer(high) {
            throw self.conflict(low, "it must not be greater than \(high), which is \(self.settings.integer(high))")
        }
        if self.settings.integer("broker.heartbeat.interval.ms") < 1 {
            throw self.conflict("broker.heartbeat.interval.ms", "it must be positive")
        }
        for name in ["log.retention.ms", "log.retention.minutes", "log.retention.hours"] {
            guard let value = self.settings.optionalInteger(name) else { continue }
            if value == 0 { throw self.conflict(name, "it must be positive, or -1 to keep records forever") }
            break
        }
        if self.settings.integer("log.cleaner.min.compaction.lag.ms")
            > self.settings.integer("log.cleaner.max.compaction.lag.ms")
        {
            throw self.conflict(
                "log.cleaner.min.compaction.lag.ms", "it must not be greater than log.cleaner.max.compaction.lag.ms")
        }
        let directories = self.settings.list(self.settings["log.dirs"] == .null ? "log.dir" : "log.dirs")
        if !self.settings.list("cordoned.log.dirs").allSatisfy({ Self.mayCordon($0, among: directories) }) {
            throw self.conflict("cordoned.log.dirs", "all directories must be in log.dirs; * means all of them")
        }
        for name in ["socket.send.buffer.bytes", "socket.receive.buffer.bytes"] {
            let size = self.settings.integer(name)
            if size == 0 || size < -1 { throw self.conflict(name, "it must be positive, or -1 for the system default") }
        }
    }

    /// Rejects unsupported configs that an operator may rely on.
    func unsupported() throws(ConfigurationError) {
        let known: [String: Set<String>] = [
            "authorizer.class.name": ["", AuthorizerConfiguration.className],
            "replica.selector.class": [
                "", ReplicationConfiguration.rackAwareSelector,
                "org.apache.kafka.common.replica.LeaderSelector",
            ],
        ]
        for name in known.keys.sorted() {
            guard let text = self.layers.text(name)?.trimmed, let classes = known[name], !classes.contains(text) else {
                continue
            }
            let names = classes.filter { !$0.isEmpty }.sorted().joined(separator: ", ")
            throw self.unsupported(name, "Java classes are not supported; expected one of \(names)")
        }
        try self.refused()
    }

    /// Parts of the names of the configs that keep records or check rights.
    private static let guardedWords = [
        "retention", "cleanup.policy", "insync", "unclean", "replication.factor", "compaction.lag", "principal",
        "delete.topic", "log.dir",
        "durability", "protection", "authorizer", "super.users", "acl", "ssl.client.auth", "sasl.enabled",
        "security.protocol", ".expected.", "required.scope", "claim", "reauth", ".addresses", "apus.http.token",
    ]

    /// Rejects an unknown key that is close to such a config, because the node would run with the default instead.
    static func requireSpelling(_ properties: Properties) throws(ConfigurationError) {
        let lines = properties.effective.compactMap { property -> String? in
            guard let near = Self.guardedConfig(near: property.key) else { return nil }
            return "\(property.origin): \(FileText.escaped(property.key)) is an unknown config, and close to \(near), "
                + "which protects records or access; correct or remove it"
        }
        guard lines.isEmpty else { throw ConfigurationError(.unsupported, lines.joined(separator: "\n")) }
    }

    private static func guardedConfig(near key: String) -> String? {
        // Configs of Bitnami's and Confluent's distributions.
        let isForeign = ["logs.dir", "jti.claim.name", "iat.claim.name"].contains { key.hasSuffix($0) }
        guard !Self.isKnown(key), !isForeign, let near = Self.nearest(to: key) else { return nil }
        return Self.guardedWords.contains { near.contains($0) } ? near : nil
    }

    /// The config that an unknown key may stand for, without the prefix of a listener.
    private static func nearest(to key: String) -> String? {
        let name = (ListenerConfig.suffix(of: key) ?? key).lowercased()
        // Most configs of topics have this prefix in the file of a broker.
        if ConfigTable.broker["log.\(name)"] != nil { return "log.\(name)" }
        return NearestName.of(
            name, among: ConfigTable.broker.keys.map(\.name) + AuthorizerConfiguration.ownKeys.sorted())
    }

    func warnings() -> [String] {
        var warnings: [String] = []
        for property in self.layers.properties.effective where !Self.isKnown(property.key) {
            let key = FileText.escaped(property.key)
            guard !key.hasPrefix("zookeeper.") else {
                warnings.append("\(property.origin): \(key) is ignored: a KRaft cluster does not use ZooKeeper")
                continue
            }
            if Self.guardedConfig(near: property.key) != nil { continue }
            let near = Self.nearest(to: property.key)
            let hint = near.map { "; did you mean \($0)?" } ?? ""
            let shown = near == nil && property.mayBePieceOfSecret ? "the line" : key
            warnings.append("\(property.origin): \(shown) is an unknown config and is ignored\(hint)")
        }
        warnings += self.layers.properties.effective.compactMap(\.encodingWarning)
        if self.layers.text("authorizer.class.name")?.trimmed.isEmpty == false, self.layers.text("super.users") == nil {
            warnings.append(
                "super.users is not set: it must contain the principals of all nodes, because nodes connect to each "
                    + "other before the ACLs are loaded")
        }
        let heartbeat = self.settings.integer("broker.heartbeat.interval.ms")
        let session = self.settings.integer("broker.session.timeout.ms")
        if heartbeat * 2 > session {
            warnings.append(
                "\(self.layers.origin("broker.heartbeat.interval.ms")): broker.heartbeat.interval.ms=\(heartbeat): "
                    + "it should be at most half of broker.session.timeout.ms, which is \(session)")
        }
        return warnings + self.meaningless()
    }

    static func isKnown(_ key: String) -> Bool {
        if ConfigTable.broker[key] != nil || AuthorizerConfiguration.ownKeys.contains(key) { return true }
        // The rates of throttles also take effect from the file.
        if ConfigTable.dynamicBroker[key] != nil { return !key.hasPrefix("apus.") }
        guard let suffix = ListenerConfig.suffix(of: key) else { return false }
        return ConfigTable.broker[suffix] != nil
    }

    private func conflict(_ key: String, _ reason: String) -> ConfigurationError {
        let value = self.settings[key].text ?? ""
        return ConfigurationError(.conflict, "\(self.layers.origin(key)): \(key)=\(value): \(reason)")
    }

    private func unsupported(_ key: String, _ reason: String) -> ConfigurationError {
        let value = self.settings[key].text ?? ""
        return ConfigurationError(.unsupported, "\(self.layers.origin(key)): \(key)=\(value): \(reason)")
    }

    /// Whether a path is `*`, an entry of `log.dirs`, or can be the absolute path that the broker reports for a relative one.
    static func mayCordon(_ path: String, among directories: [String]) -> Bool {
        if path == "*" || directories.contains(path) { return true }
        let names: [Substring] = path.split(separator: "/")
        return directories.contains { entry in
            guard path.hasPrefix("/"), !entry.hasPrefix("/") else { return false }
            let own: [Substring] = entry.split(separator: "/").filter { $0 != "." }
            return names.reversed().starts(with: own.reversed().prefix { $0 != ".." })
        }
    }
}
