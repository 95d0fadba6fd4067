import Core
import Metadata

/// Determines which brokers can lead, including state changes that are not written yet.
struct LeaderEligibility {
    let brokers: [NodeID: BrokerRegistration]
    /// Brokers that are being fenced.
    var excluded: [NodeID] = []
    /// A broker that is being unfenced.
    var included: NodeID?

    /// Whether `broker` can lead `partition`: it is active and the directory of its replica is online.
    func accepts(_ broker: NodeID, in partition: PartitionState) -> Bool {
        guard !self.excluded.contains(broker), let registration = self.brokers[broker] else { return false }
        guard registration.isActive || broker == self.included else { return false }
        return registration.isDirectoryOnline(of: partition) == true
    }
}
