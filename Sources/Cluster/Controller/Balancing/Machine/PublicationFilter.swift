package import Configuration
import Core
package import Metadata

/// Chooses the publications that `BalancerMachine` needs, so that a balancer that is off seldom wakes its loop.
///
/// While the balancer is off, no broker is decommissioned and no topic grows, the machine only follows nodes, cluster
/// configs and reassignments.
package struct PublicationFilter: Sendable {
    private var layers: ConfigLayers
    private var mayAct = true
    private var growing: GrowingTopics
    private var reassigning: Set<TopicIDPartition> = []

    /// - Parameter layers: the configs of this broker at its start.
    package init(layers: ConfigLayers) {
        self.layers = layers
        self.growing = GrowingTopics(properties: layers.properties)
    }

    /// Must be called for each publication, in order.
    package mutating func admits(_ publication: MetadataPublication) -> Bool {
        let (image, delta) = (publication.image, publication.delta)
        let wasGrowing = !self.growing.ids.isEmpty
        self.growing.follow(publication)
        var isNeeded = self.mayAct || wasGrowing || !self.growing.ids.isEmpty
        if GrowingTopics.concernsAll(delta) {
            self.layers.dynamicDefault = image.configuration(of: .defaultBroker)
            self.mayAct = BalancerConfiguration(self.layers).mode != .off || !image.brokers(in: .decommissioned).isEmpty
            isNeeded = true
        }
        let deleted: Set<TopicIDPartition> =
            delta.deletedTopics.isEmpty ? [] : self.reassigning.filter { delta.deletedTopics[$0.topicID] != nil }
        for id in delta.changedPartitions.union(deleted) {
            if image.partition(id)?.isReassigning == true {
                self.reassigning.insert(id)
                isNeeded = true
            } else if self.reassigning.remove(id) != nil {
                isNeeded = true
            }
        }
        return isNeeded
    }
}
