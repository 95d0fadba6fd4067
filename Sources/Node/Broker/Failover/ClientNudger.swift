package import Configuration
import Core
package import Metadata
package import Serving
package import System

/// Nudges the clients of this broker when another one was fenced early.
package final class ClientNudger: NodeComponent {
    private let configuration: BrokerConfiguration
    private let metadata: PublishedMetadata
    private let steering: ClientSteering
    private let loop: EventLoop

    /// Clients may ask any broker for metadata, so all must have had time to apply the fencing.
    private static let delay = Interval.milliseconds(100)
    /// Clients that send nothing for this long are not nudged.
    private static let duration = Interval.seconds(10)

    /// - Parameter storage: the loop of `replicasUpdated`.
    package init(
        configuration: BrokerConfiguration, metadata: PublishedMetadata, steering: ClientSteering, storage: EventLoop
    ) {
        self.configuration = configuration
        self.metadata = metadata
        self.steering = steering
        self.loop = storage
    }

    package func replicasUpdated(_ publication: MetadataPublication) {
        let (image, before) = (publication.image, self.metadata.current.image)
        let silent = publication.delta.changedBrokers.intersection(image.fencedSuspects).filter { id in
            // A suspect that was never silent is fenced when it is killed, and its clients see their connections close.
            SuspicionCauses(image).byBroker[id]?.action == .fence && before.brokers[id]?.isActive == true
                && id != self.configuration.nodeID
        }
        guard !silent.isEmpty else { return }
        let configuration = FailoverConfiguration(
            self.configuration.layers, cluster: image.configuration(of: .defaultBroker))
        var topics: Set<TopicID> = []
        image.topics.forEach { id, topic in
            // A cloud partition has left its former owner.
            if image.isCloudTopic(topic.name)
                || topic.partitions.contains(where: { !silent.isDisjoint(with: $0.replicas) })
            {
                topics.insert(id)
            }
        }
        _ = self.loop.schedule(after: Self.delay) { [steering = self.steering, loop] in
            let round = steering.nudge(configuration.nudge, writersOf: topics)
            _ = loop.schedule(after: Self.duration) { steering.endNudges(ofRound: round) }
        }
    }
}
