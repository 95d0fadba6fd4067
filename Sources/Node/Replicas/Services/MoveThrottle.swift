import ApusCore
import ClusterMetadata
import Configuration
import Quotas
import Synchronization

/// Limits the rate at which this broker copies the replicas that reassignments add to it, to
/// `apus.balancer.bytes.per.second`. It applies while the balancer is on or a broker is decommissioned. Thread-safe.
///
/// Without such replicas, the only cost is one atomic read.
final class MoveThrottle: Sendable {
    private struct State {
        /// Nil if there is no limit.
        var pace: CopyPace?
        /// The replicas that are being added and are not in the ISR yet.
        var copying: Set<TopicIDPartition> = []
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
        let limit = isLimitChanged ? self.limit(in: image) : nil
        let copying = delta.changedPartitions.filter { id in
            image.partition(id).map { $0.addingReplicas.contains(localID) && !$0.isr.contains(localID) } ?? false
        }
        self.state.withLock { state in
            if let limit {
                state.pace = state.pace ?? CopyPace(bytesPerSecond: limit, now: now)
                state.pace?.setLimit(bytesPerSecond: limit, now: now)
            } else if isLimitChanged {
                state.pace = nil
            }
            if !state.copying.isEmpty { state.copying.subtract(delta.changedPartitions) }
            if !delta.deletedTopics.isEmpty {
                state.copying = state.copying.filter { delta.deletedTopics[$0.topicID] == nil }
            }
            state.copying.formUnion(copying)
            self.isNeeded.store(state.pace != nil && !state.copying.isEmpty, ordering: .releasing)
        }
    }

    /// Counts fetched bytes. Returns the turn at which the partition may be fetched again, or nil if it is not limited.
    func copied(_ bytes: Int, of partition: TopicIDPartition, now: @autoclosure () -> Instant) -> CopyPace.Turn? {
        guard self.isNeeded.load(ordering: .acquiring) else { return nil }
        let now = now()
        return self.state.withLock { $0.copying.contains(partition) ? $0.pace?.copied(bytes, now: now) : nil }
    }

    /// The time until the turn of a partition; zero if it has come or if the partition is no longer limited.
    func wait(for turn: CopyPace.Turn, of partition: TopicIDPartition, now: Instant) -> Interval {
        self.state.withLock { $0.copying.contains(partition) ? $0.pace?.wait(for: turn, now: now) : nil } ?? .zero
    }

    private func limit(in image: MetadataImage) -> Int64? {
        var layers = self.configuration.layers
        layers.dynamicDefault = image.configuration(of: .defaultBroker)
        let balancer = BalancerConfiguration(layers)
        return balancer.mode != .off || !image.brokers(in: .decommissioned).isEmpty ? balancer.bytesPerSecond : nil
    }
}
