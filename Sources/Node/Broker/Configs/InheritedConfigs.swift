import Configuration
import Metadata
import Synchronization

/// What topics and groups inherit from a broker. `ConfigResolver` is not optimized, so it runs only when the dynamic
/// configs of the broker have changed, and not for each topic.
final class InheritedConfigs: Sendable {
    enum Owner {
        case topic, topicWithDefaultMinimum, group
    }

    private struct Resolved {
        let dynamic: [[String: String]]
        /// In the order of the keys of their table.
        let configs: [DescribedConfig]
    }

    private let resolved = Mutex<[Owner: Resolved]>([:])

    /// The configs of an owner with `overrides`, as `resolver` describes them.
    ///
    /// - Parameter names: the requested configs, or nil for all except internal ones.
    func configs(of owner: Owner, _ resolver: ConfigResolver, overrides: [String: String], names: Set<String>?)
        -> [DescribedConfig]
    {
        let keys = owner == .group ? ConfigTable.group.keys : ConfigTable.topic.keys
        let source: ConfigSource = owner == .group ? .dynamicGroup : .dynamicTopic
        return zip(keys, self.inherited(by: owner, keys, resolver)).compactMap { key, config in
            guard names?.contains(key.name) ?? !key.isInternal else { return nil }
            return config.overridden(by: overrides[key.name], from: source, key: key)
        }
    }

    private func inherited(by owner: Owner, _ keys: [ConfigKey], _ resolver: ConfigResolver) -> [DescribedConfig] {
        var layers = resolver.layers
        let dynamic = [layers.dynamicBroker, layers.dynamicDefault]
        if let known = self.resolved.withLock({ $0[owner] }), known.dynamic == dynamic { return known.configs }
        if owner == .topicWithDefaultMinimum {
            // It is shown as a default of the cluster, so that tools do not take it for a config of the topic.
            layers.dynamicDefault[DefaultReplication.minimumKey] = String(DefaultReplication.minimum)
        }
        let names = Set(keys.map(\.name))
        let configs =
            owner == .group
            ? resolver.group(overrides: [:], names: names)
            : ConfigResolver(layers: layers).topic(overrides: [:], names: names)
        precondition(configs.map(\.name) == keys.map(\.name), "the resolver has the order of the table")
        self.resolved.withLock { $0[owner] = Resolved(dynamic: dynamic, configs: configs) }
        return configs
    }
}
