package import Core
package import Metadata

/// A metadata image from the perspective of clients of one listener, with the brokers and endpoints reachable there.
package struct ListenerView {
    package let image: MetadataImage
    package let listener: String
    /// Brokers that are not returned as leaders, although they are alive in the image.
    let suspected: Set<NodeID>
    /// A broker that is not returned as leader where another replica is in sync.
    package let aside: NodeID?

    package init(image: MetadataImage, listener: String, suspected: Set<NodeID> = [], aside: NodeID? = nil) {
        self.image = image
        self.listener = listener
        self.suspected = suspected
        self.aside = aside
    }

    /// The brokers with this listener that are unfenced or among `fenced`, in ascending order of id.
    package func listedBrokers(with fenced: Set<NodeID>) -> [(broker: BrokerRegistration, endpoint: Endpoint)] {
        self.image.brokerIDs.compactMap { id in
            guard let broker = self.image.brokers[id], !broker.isFenced || fenced.contains(id),
                let endpoint = broker.endpoint(listener: self.listener)
            else { return nil }
            return (broker, endpoint)
        }
    }

    package func endpoint(of broker: NodeID) -> Endpoint? {
        guard let registration = self.image.brokers[broker], !registration.isFenced else { return nil }
        return registration.endpoint(listener: self.listener)
    }

    func isAlive(_ broker: NodeID) -> Bool {
        self.image.brokers[broker].map { !$0.isFenced } ?? false
    }

    /// The replicas of a partition on brokers that are down or unreachable, or in offline log directories.
    package func offlineReplicas(of partition: PartitionState) -> [NodeID] {
        partition.replicas.filter { id in
            self.endpoint(of: id) == nil || self.image.brokers[id]?.isDirectoryOnline(of: partition) != true
        }
    }

    /// The error code for a partition's leader in responses.
    ///
    /// - Parameter missingListener: the error code for a live leader without this listener, which depends on the
    ///   request version.
    package func leaderError(of partition: PartitionState, missingListener: ErrorCode) -> ErrorCode {
        guard partition.hasLeader, self.isAlive(partition.leader),
            !self.suspected.contains(partition.leader), partition.leader != self.aside || partition.isr.count < 2
        else { return .leaderNotAvailable }
        return self.endpoint(of: partition.leader) == nil ? missingListener : .noError
    }

    /// The broker that clients should use for controller requests, because they cannot connect to the controller. It is
    /// a random reachable broker, or none.
    package func brokerForController(random: inout some RandomNumberGenerator) -> NodeID {
        let others = self.listedBrokers(with: []).filter { $0.broker.id != self.aside }
        return others.randomElement(using: &random)?.broker.id ?? .none
    }
}
