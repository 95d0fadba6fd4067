package import Core
package import Metadata

extension MetadataImage {
    /// Why a broker without `apus.cloud.store` is not healthy; nil if it has no tiered or cloud replica, and no topic has a table.
    package func problemWithoutStore(on broker: NodeID) -> String? {
        var names: [String] = []
        // Only topics with configs of their own can need a store.
        self.configurations.forEach { resource, configs in
            guard resource.kind == .topic, CloudConfigKey.needsObjectStore(configs),
                self.topic(named: resource.name)?.partitions.contains(where: { $0.replicas.contains(broker) }) == true
            else { return }
            names.append(resource.name)
        }
        guard let first = names.min() else {
            guard let topic = self.tableTopics.first else { return nil }
            return
                "this broker has no apus.cloud.store, which the table of \(topic.name) needs; set it as on the other brokers and restart"
        }
        let others = names.count > 1 ? " and \(names.count - 1) more" : ""
        return
            "this broker has no apus.cloud.store, but replicas of the tiered or cloud topic \(first)\(others); set it "
            + "as on the other brokers and restart, or move these replicas away with 'apus reassign'"
    }
}
