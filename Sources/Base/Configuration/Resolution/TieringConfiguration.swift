package import Core

/// The broker configs for tiered and cloud topics, other than those of the store.
package struct TieringConfiguration: Hashable, Sendable {
    /// `remote.log.manager.task.interval.ms`: how often uploads, retention and deletions in the store are considered.
    package var taskInterval: Interval
    /// `remote.log.manager.copy.max.bytes.per.second`, for all tiered topics together; nil for no limit.
    package var copyBytesPerSecondMax: Int64?
    /// `remote.list.offsets.request.timeout.ms`
    package var listOffsetsTimeout: Interval
    /// `apus.cloud.identity`; nil until a broker has marked the store.
    package var storeIdentity: String?

    /// The cluster config with the id of the store. Brokers set it.
    package static let identityKey = "apus.cloud.identity"
    private static let switchKey = "remote.log.storage.system.enable"

    /// Invalid dynamic values are replaced by the default, because another version may have accepted them.
    package init(_ layers: ConfigLayers) {
        func number(_ name: String) -> Int64? {
            layers.text(name).flatMap { Int64($0.trimmed) }.flatMap { (1..<Int64.max).contains($0) ? $0 : nil }
        }
        self.taskInterval = .milliseconds(number("remote.log.manager.task.interval.ms") ?? 30_000)
        self.copyBytesPerSecondMax = number("remote.log.manager.copy.max.bytes.per.second")
        self.listOffsetsTimeout = .milliseconds(number("remote.list.offsets.request.timeout.ms") ?? 30_000)
        self.storeIdentity = layers.dynamicDefault[Self.identityKey]?.trimmed
    }

    /// Whether a controller accepts `remote.storage.enable=true`. Kafka's switch decides if it is set. Otherwise a store
    /// is enough, and a node that is not a broker leaves it to the stores of the brokers.
    static func allowsTieredTopics(_ layers: ConfigLayers) -> Bool {
        if let text = layers.text(Self.switchKey) { return text.trimmed.lowercased() == "true" }
        return layers.text("process.roles")?.trimmed == "controller" || Self.hasStore(layers)
    }

    /// Whether tiered storage is switched on without a place for it.
    static func lacksStore(_ layers: ConfigLayers) -> Bool {
        layers.text(Self.switchKey)?.trimmed.lowercased() == "true" && !Self.hasStore(layers)
    }

    private static func hasStore(_ layers: ConfigLayers) -> Bool {
        layers.text("apus.cloud.store")?.trimmed.isEmpty == false
    }

    /// The error in a change of the cluster's default configs from `previous` to `values`, or nil. The first identity
    /// stays, so that brokers with different stores cannot both succeed.
    package static func refusal(ofClusterConfigs values: [String: String], previous: [String: String]) -> String? {
        guard let text = values[Self.identityKey], text != previous[Self.identityKey] else { return nil }
        guard KafkaUUID(text.trimmed) != nil, previous[Self.identityKey] == nil else {
            return "\(Self.identityKey) is set by the brokers and cannot be changed. To use another store, delete it."
        }
        return nil
    }
}
