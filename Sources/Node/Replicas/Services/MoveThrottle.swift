import Configuration
import Core
import Metadata
import Synchronization

/// Limits the rate at which this broker copies the replicas that reassignments add to it, to
/// `apus.balancer.bytes.per.second`. It applies to the new replicas of growing topics, and to all others while the balancer
/// is on or a broker is decommissioned. Thread-safe.
///
/// Without such replicas, the only cost is one atomic read.
final class MoveThrottle: Sendable {
    private struct State {
        /// Nil before the first metadata.
        var pace: CopyPace?
        var limitsAll = false
        /// The replicas that are being added and are not in the ISR yet.
        var copying: Set<TopicIDPartition> = []
        /// Those of them that a growing topic gains.
        var growing: Set<TopicIDPartition> = []

        func limits(_ partition: TopicIDPartition) -> Bool {
            self.limitsAll ? self.copying.contains(partition) : self.growing.contains(partition)
        }
    }

    private let state = Mutex(State())
    private let isNeeded = Atomic(false)
    private let configuration: BrokerConfiguration

    init(configuration: BrokerConfiguration) {
        self.configuration = configuration
    }

    /// Follows the metadata. Call it before the fetchers learn of the same changes.
    func apply(_ publication: MetadataPublication, now: Instant) {
        let (image, delta, localID) = (publication.image, publication.delta, self.configuration.nodeID)
        let isLimitChanged = delta.changedConfigurations.contains(.defaultBroker) || !delta.changedBrokers.isEmpty
        let balancer = isLimitChanged ? self.balancer(in: image) : nil
        let copying = delta.changedPartitions.filter { id in
            image.partition(id).map { $0.addingReplicas.contains(localID) && !$0.isr.contains(localID) } ?? false
        }
        let growing = copying.filter { id in
            guard let topic = image.topic(id: id.topicID), let state = topic[id.partition] else { return false }
            return state.replicationFactor < DefaultReplication.factor && image.mayGainReplicas(topic: topic.name)
        }
        self.state.withLock { state in
            if let balancer {
                state.pace = state.pace ?? CopyPace(bytesPerSecond: balancer.bytesPerSecond, now: now)
                state.pace?.setLimit(bytesPerSecond: balancer.bytesPerSecond, now: now)
                state.limitsAll = balancer.mode != .off || !image.brokers(in: .decommissioned).isEmpty
            }
            if !state.copying.isEmpty { state.copying.subtract(delta.changedPartitions) }
            if !delta.deletedTopics.isEmpty {
                state.copying = state.copying.filter { delta.deletedTopics[$0.topicID] == nil }
            }
            state.growing.formIntersection(state.copying)
            state.copying.formUnion(copying)
            state.growing.formUnion(growing)
            self.isNeeded.store(state.limitsAll ? !state.copying.isEmpty : !state.growing.isEmpty, ordering: .releasing)
        }
    }

    /// Counts fetched bytes. Returns the turn at which the partition may be fetched again, or nil if it is not limited.
    func copied(_ bytes: Int, of partition: TopicIDPartition, now: @autoclosure () -> Instant) -> CopyPace.Turn? {
        guard self.isNeeded.load(ordering: .acquiring) else { return nil }
        let now = now()
        return self.state.withLock { $0.limits(partition) ? $0.pace?.copied(bytes, now: now) : nil }
    }

    /// The time until the turn of a partition; zero if it has come or if the partition is no longer limited.
    func wait(for turn: CopyPace.Turn, of partition: TopicIDPartition, now: Instant) -> Interval {
        self.state.withLock { $0.limits(partition) ? $0.pace?.wait(for: turn, now: now) : nil } ?? .zero
    }

    private func balancer(in image: MetadataImage) -> BalancerConfiguration {
        var layers = self.configuration.layers
        layers.dynamicDefault = image.configuration(of: .defaultBroker)
        return BalancerConfiguration(layers)
    }
}
