import Core

/// What a cluster needs for tables, and their limits.
package enum TableFeature {
    /// How many tables may be switched on. One coordinator keeps the metadata of all of them in memory.
    package static let countMax = 1000
    /// Of a table's topic. The record of a commit has up to 55 bytes for each, and must fit into a batch of 8 MiB.
    package static let partitionsMax = 150_000

    /// Why no table can be switched on; nil if one can. Any broker may come to lead its topic or to coordinate it.
    package static func refusal(in image: MetadataImage) -> String? {
        if let refusal = image.kafkaRefusal { return refusal }
        let broker = image.brokers.values.filter { !$0.hasObjectStore }.map(\.id).min()
        return broker.map { "broker \($0) has no object store; set apus.cloud.store on all brokers" }
    }
}

extension MetadataImage {
    package func tableConfig(ofTopic name: String) -> TableConfig { TableConfig(self.configuration(of: .topic(name))) }

    /// The topics whose table is switched on, by name. It visits the configs of all resources.
    package var tableTopics: [TopicImage] {
        var names: [String] = []
        for (resource, configs) in self.configurations where resource.kind == .topic {
            if configs[TableConfig.key] != nil, TableConfig(configs).isOn { names.append(resource.name) }
        }
        return names.sorted().compactMap { self.topic(named: $0) }
    }
}
