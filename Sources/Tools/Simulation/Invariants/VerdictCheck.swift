import Chaos
import Core
import Metadata

/// Checks the early verdicts of the controller against the faults, with the default threshold and session timeout.
final class VerdictCheck: Check {
    private let cluster: SimulatedCluster
    private var suspected: Set<NodeID> = []
    private var recent: [(broker: NodeID, time: Instant, epoch: LeaderEpoch)] = []

    /// A connection may need this long to notice that its link works again.
    private static let recovery = Interval.seconds(30)
    /// Far below the session timeout, because a verdict may be committed long after it was reached.
    private static let window = Interval.seconds(1)

    /// Nil if the cluster has other timeouts.
    init?(_ cluster: SimulatedCluster) {
        let properties = cluster.shape.properties
        guard properties[ClusterShape.silenceKey] ?? "1000" == "1000", properties["broker.session.timeout.ms"] == nil
        else { return nil }
        self.cluster = cluster
    }

    func check(_ observation: ClusterObservation, in memory: ClusterMemory) throws(Violation) {
        guard case .quorum = observation else { return }
        let (image, now) = (memory.metadata, self.cluster.world.now)
        defer { self.suspected = image.suspectedBrokers }
        for broker in image.suspectedBrokers.subtracting(self.suspected).sorted() {
            guard self.cluster.disturbances.mayDelay(broker, at: now, recovery: Self.recovery) else {
                throw Violation(.noFalseVerdict, "broker \(broker) is suspected, but no fault can have delayed it")
            }
            self.recent.removeAll { now - $0.time > Self.window || $0.epoch != image.lastEpoch }
            self.recent.append((broker, now, image.lastEpoch))
            let brokers = Set(self.recent.map(\.broker))
            let hasZones = Set(image.brokers.values.map(\.rack)).count > 1
            let zones = Set(brokers.map { image.brokers[$0]?.rack })
            if brokers.count > 1, hasZones ? zones.count > 1 : brokers.count * 2 >= image.brokers.count {
                throw Violation(.boundedVerdicts, "the brokers \(brokers.sorted()) were suspected at the same time")
            }
        }
    }
}
