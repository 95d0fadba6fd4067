package import Core

/// The configs of inspection and alerts.
package struct InspectionConfiguration: Hashable, Sendable {
    /// `apus.inspection.enable`, or what other configs imply if it is not set.
    package let isEnabled: Bool
    /// `apus.inspection.interval.ms`
    package let interval: Interval
    /// `apus.inspection.probe.interval.ms`
    package let probeInterval: Interval
    /// `apus.inspection.time.zone`
    package let timeZone: String
    /// `apus.alert.allowed.urls`
    package let allowedURLs: [String]

    init(_ settings: ConfigSettings, layers: ConfigLayers) {
        let isSet = settings["apus.inspection.enable"] != .null
        self.isEnabled = isSet ? settings.boolean("apus.inspection.enable") : Self.isImplied(layers)
        self.interval = settings.interval("apus.inspection.interval.ms")
        self.probeInterval = settings.interval("apus.inspection.probe.interval.ms")
        self.timeZone = settings.string("apus.inspection.time.zone") ?? "UTC"
        self.allowedURLs = settings.list("apus.alert.allowed.urls")
    }

    /// Whether the node is configured for something that needs the inspector.
    private static func isImplied(_ layers: ConfigLayers) -> Bool {
        layers.text("apus.management.listeners")?.trimmed.isEmpty == false
            || layers.text("apus.connect.allowed.urls")?.trimmed.isEmpty == false
            || ThroughputConfiguration(layers) != ThroughputConfiguration()
    }
}

extension BrokerConfiguration {
    package var inspection: InspectionConfiguration { InspectionConfiguration(self.settings, layers: self.layers) }
}

/// The configs of one receiver of alerts, as they are stored. They may be invalid.
package struct ReceiverConfiguration: Hashable, Sendable {
    package var name: String
    package var url: String
    package var format: String
    package var secret: String?
    package var isDefault: Bool

    private static let urls = "apus.alert.receiver.*.url"
    private static let formats = "apus.alert.receiver.*.format"
    private static let secrets = "apus.alert.receiver.*.secret"
    private static let defaults = "apus.alert.receiver.*.default"

    package init(name: String, url: String, format: String, secret: String?, isDefault: Bool) {
        self.name = name
        self.url = url
        self.format = format
        self.secret = secret
        self.isDefault = isDefault
    }

    /// The receivers that have a URL in the dynamic configs of all brokers, by name.
    package static func all(in configs: [String: String]) -> [ReceiverConfiguration] {
        let family = ConfigFamily(Self.urls)
        return configs.compactMap { key, url in
            guard let name = family.member(in: key).map(String.init) else { return nil }
            return ReceiverConfiguration(
                name: name, url: url, format: configs[Self.key(Self.formats, name)] ?? "webhook",
                secret: configs[Self.key(Self.secrets, name)],
                isDefault: configs[Self.key(Self.defaults, name)]?.lowercased() == "true")
        }.sorted { $0.name < $1.name }
    }

    /// Why these configs cannot be set; nil if they can. Each finding stores the names of its receivers, and a slash ends
    /// the name in the key of a notification.
    package static func refusal(of assigned: [String: String]) -> String? {
        let families = BrokerConfigs.alertReceivers.map { ConfigFamily($0.name) }
        let invalid = assigned.keys.filter { key in
            families.contains { $0.member(in: key).map { $0.utf8.count > 100 || $0.contains("/") } ?? false }
        }
        return invalid.min().map { "Invalid configuration \($0): a receiver's name has at most 100 bytes, and no '/'" }
    }

    /// The names of all configs of a receiver.
    package static func keys(of name: String) -> [String] {
        [Self.urls, Self.formats, Self.secrets, Self.defaults].map { Self.key($0, name) }
    }

    /// The configs that store the receiver. A nil value is not set.
    package var configs: [(key: String, value: String?)] {
        zip(Self.keys(of: self.name), [self.url, self.format, self.secret, "\(self.isDefault)"]).map { ($0, $1) }
    }

    private static func key(_ family: String, _ name: String) -> String {
        family.split(separator: "*").joined(separator: name)
    }
}
