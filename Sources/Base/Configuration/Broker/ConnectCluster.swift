import Core

/// The configs of one cluster of Kafka Connect workers, as they are stored. Its URLs may be invalid.
package struct ConnectCluster: Hashable, Sendable {
    package var name: String
    package var urls: [String]
    /// The workers' `group.id`. A caller's rights on this group are its rights on the connectors.
    package var group: String
    /// It must not appear in a log, an error or a response.
    package var password: String?
    package var sinkGroupPrefix: String?
    /// Whether a new connector that names no converter gets JSON with inline schemas.
    package var addsSchemas = false
    package var tasksPerWorker = 8
    /// The workers' own topics, if they do not have the usual names.
    package var topics: [String] = []

    /// The user as which brokers log in to workers.
    package static let user = "apus"
    /// The inspector polls each cluster, and each has threads while it is called.
    package static let countMax = 64
    /// A request may have to try each URL.
    package static let urlCountMax = 64

    private static let urlsKey = "apus.connect.cluster.*.urls"
    private static let groupKey = "apus.connect.cluster.*.group"
    private static let passwordKey = "apus.connect.cluster.*.password"
    private static let prefixKey = "apus.connect.cluster.*.sink.group.prefix"
    private static let schemasKey = "apus.connect.cluster.*.inline.schemas"
    private static let tasksKey = "apus.connect.cluster.*.tasks.per.worker"
    private static let topicsKey = "apus.connect.cluster.*.topics"

    package init(name: String, urls: [String]) {
        self.name = name
        self.urls = urls
        self.group = name
    }

    /// Whether `name` has 1 to 100 ASCII letters, digits, `.`, `_` and `-`, and not only dots.
    package static func isValid(name: String) -> Bool { BrokerConfigValidator.isValid(connectCluster: name) }

    /// The header with which a request logs in to a worker.
    package static func authorization(password: String) -> String {
        Base64.basicAuthorization("\(Self.user):\(password)")
    }

    /// The clusters that have URLs in the dynamic configs of all brokers, by name.
    package static func all(in configs: [String: String]) -> [ConnectCluster] {
        let family = ConfigFamily(Self.urlsKey)
        let names: [String] = configs.keys.compactMap { family.member(in: $0) }.map { String($0) }
        let clusters = names.sorted().compactMap { ConnectCluster(name: $0, in: configs) }
        return Array(clusters.prefix(Self.countMax))
    }

    private init?(name: String, in configs: [String: String]) {
        func value(_ family: String) -> String? {
            let text = configs[Self.key(family, name)]?.trimmed
            return text == "" ? nil : text
        }
        guard Self.isValid(name: name), let urls = value(Self.urlsKey) else { return nil }
        self.name = name
        self.urls = urls.split(separator: ",").prefix(Self.urlCountMax).map { $0.trimmed }
        self.group = value(Self.groupKey) ?? name
        self.password = value(Self.passwordKey)
        self.sinkGroupPrefix = value(Self.prefixKey)
        self.addsSchemas = value(Self.schemasKey)?.lowercased() == "true"
        self.topics = (value(Self.topicsKey) ?? "").split(separator: ",").map { $0.trimmed }
        if let count = Int16(value(Self.tasksKey) ?? ""), count > 0 { self.tasksPerWorker = Int(count) }
    }

    /// The configs that store the cluster. A nil value is not set.
    package var configs: [(key: String, value: String?)] {
        let topics: String? = self.topics.isEmpty ? nil : self.topics.joined(separator: ",")
        let values: KeyValuePairs<String, String?> = [
            Self.urlsKey: self.urls.joined(separator: ","), Self.groupKey: self.group,
            Self.passwordKey: self.password, Self.prefixKey: self.sinkGroupPrefix,
            Self.tasksKey: "\(self.tasksPerWorker)", Self.topicsKey: topics,
            Self.schemasKey: self.addsSchemas ? "true" : nil,
        ]
        return values.map { (key: Self.key($0.key, self.name), value: $0.value) }
    }

    private static func key(_ family: String, _ name: String) -> String {
        family.split(separator: "*").joined(separator: name)
    }
}

extension BrokerConfiguration {
    /// `apus.connect.allowed.urls`; empty if connectors are off.
    package var connectAllowedURLs: [String] { self.settings.list("apus.connect.allowed.urls") }
}
