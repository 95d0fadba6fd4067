package import Core
package import Metadata

/// Where a node serves an API.
package enum APIPlace: Sendable {
    /// On the listeners of the broker role.
    case broker
    /// On the listeners of the controller role.
    case controller
    /// On the listeners of the controller role, and inside the envelopes that brokers forward to them.
    case forwarded
}

/// A part of a node. It offers its APIs, follows the metadata, and starts and stops with the node.
///
/// `NodeAssembly` has the list of components. They are called in its order, and stopped in the reverse order. Every
/// method does nothing by default, and runs on the control loop unless it says otherwise.
package protocol NodeComponent: AnyObject, Sendable {
    /// The APIs that the component serves. Called once for each listener, before the start and not on a loop.
    func apis(at place: APIPlace) -> [ServedAPI]

    /// The node starts. It has no metadata yet.
    func start()

    /// The quorum has a new leader, or none, or the leader has a new address.
    func leaderChanged(to leader: NodeID)

    /// Metadata was committed. After a start, this includes the metadata that the node has on its disk.
    func committed(_ publication: MetadataPublication, controller: NodeID)

    /// The replicas of this broker follow `publication`, and request handlers see it next. Called on the storage loop.
    /// The first call has all metadata up to the registration of this process.
    func replicasUpdated(_ publication: MetadataPublication)

    /// The broker is unfenced for the first time, and request handlers see that.
    func brokerServes()

    /// A controlled shutdown begins when `completion` is called on the control loop. Until then the broker serves.
    func prepareShutdown(completion: @escaping @Sendable () -> Void)

    /// Ends the work of the component, then calls `completion` on any thread.
    func stop(completion: @escaping @Sendable () -> Void)

    /// The loops of a simulated node were stopped. Releases ports, waiting requests and references to other components.
    func abandon()
}

extension NodeComponent {
    package func apis(at place: APIPlace) -> [ServedAPI] { [] }
    package func start() {}
    package func leaderChanged(to leader: NodeID) {}
    package func committed(_ publication: MetadataPublication, controller: NodeID) {}
    package func replicasUpdated(_ publication: MetadataPublication) {}
    package func brokerServes() {}
    package func prepareShutdown(completion: @escaping @Sendable () -> Void) { completion() }
    package func stop(completion: @escaping @Sendable () -> Void) { completion() }
    package func abandon() {}
}
