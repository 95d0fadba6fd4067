package import Core
import Messages
import Networking
import System
import Wire

/// Reads partitions from given positions. Does not support groups.
///
/// Everything happens on the cluster's loop. Each broker has at most one fetch in flight, for all partitions that are
/// read from it. While there are more records, the next fetch is sent before the batches of the previous one are delivered.
package final class Consumer: ClusterObserver, IterationEndHandler, @unchecked Sendable {
    // Unchecked: all state is accessed on the loop, and every function asserts that.
    package let cluster: ClusterClient
    package let configuration: ConsumerConfiguration
    weak var handler: (any ConsumerHandler)?
    let loop: EventLoop
    let scratch = CompressionScratch()
    /// Sorted by topic and index.
    var partitions: [ConsumerPartition] = []
    var busyNodes: Set<NodeID> = []
    let late: LateRequestWatch
    private var isDriveScheduled = false
    let wake: WakeTimer
    private(set) var isClosed = false

    /// - Parameter cluster: must not be shared with other clients.
    package init(_ configuration: ConsumerConfiguration, cluster: ClusterClient, handler: any ConsumerHandler) {
        self.configuration = configuration
        self.cluster = cluster
        self.late = LateRequestWatch(cluster: cluster)
        self.loop = cluster.loop
        self.wake = WakeTimer(loop: cluster.loop)
        self.handler = handler
    }

    /// Sets the partitions to read and replaces the previous ones. Only on the loop.
    package func assign(_ starts: [TopicPartition: StartPosition]) {
        self.loop.assertInEventLoop()
        self.cluster.observe(self)
        for partition in self.partitions { partition.hasFailed = true }
        self.partitions = starts.sorted { $0.key < $1.key }.map { key, start in
            ConsumerPartition(topic: key.topic, index: key.partition, start: start)
        }
        for topic in Set(starts.keys.map(\.topic)).sorted() { self.cluster.track(topic) }
        self.scheduleDrive()
    }

    /// Stops fetching a partition until `resume`. The fetch in flight is still delivered. Only on the loop.
    package func pause(_ topic: String, _ index: PartitionIndex) {
        self.loop.assertInEventLoop()
        self.partition(topic, index)?.isPaused = true
    }

    /// Only on the loop.
    package func resume(_ topic: String, _ index: PartitionIndex) {
        self.loop.assertInEventLoop()
        self.partition(topic, index)?.isPaused = false
        self.scheduleDrive()
    }

    private func partition(_ topic: String, _ index: PartitionIndex) -> ConsumerPartition? {
        let name = TopicPartition(topic: topic, partition: index)
        let place = self.partitions.partitioningIndex { TopicPartition(topic: $0.topic, partition: $0.index) >= name }
        return self.partitions[place...].first.flatMap { $0.topic == topic && $0.index == index ? $0 : nil }
    }

    /// Stops the consumer. Nothing more is delivered. Only on the loop.
    package func close() {
        self.loop.assertInEventLoop()
        self.isClosed = true
        for partition in self.partitions { partition.hasFailed = true }
        self.partitions = []
        self.wake.cancel()
    }

    /// The errors of the partitions whose next records a broker cannot read. The consumer keeps trying. Only on the loop.
    package var readErrors: [ClientError] {
        self.loop.assertInEventLoop()
        return self.partitions.compactMap(\.readError)
    }

    package func clusterChanged() {
        self.scheduleDrive()
    }

    func scheduleDrive() {
        guard !self.isDriveScheduled, !self.isClosed else { return }
        self.isDriveScheduled = true
        self.loop.callAtIterationEnd(self)
    }

    package func iterationEnded() {
        self.isDriveScheduled = false
        if !self.isClosed { self.drive() }
    }

    func notice(_ event: ConsumerEvent, _ partition: ConsumerPartition) {
        self.handler?.noticed(event, topic: partition.topic, partition: partition.index)
    }

    func fail(_ partition: ConsumerPartition, _ error: ClientError) {
        partition.hasFailed = true
        self.notice(.failed(error), partition)
    }

    /// The position is out of range.
    func reset(_ partition: ConsumerPartition) {
        let position = partition.position
        partition.lastEpoch = .unknown
        switch self.configuration.reset {
        case .earliest: partition.start = .earliest
        case .latest: partition.start = .latest
        case .none:
            partition.hasFailed = true
            self.notice(.outOfRange(position), partition)
            return
        }
        self.notice(.reset(from: position), partition)
    }

    /// Handles the error of a partition. Returns whether there was none.
    func accept(
        _ code: ErrorCode, _ partition: ConsumerPartition, hint: (leader: NodeID, epoch: LeaderEpoch)? = nil
    ) -> Bool {
        let now = self.loop.now
        partition.retryAt = nil
        if code == .kafkaStorageError || code == .corruptMessage || code == .unknownServerError {
            let place = partition.start == nil ? " at offset \(partition.position)" : ""
            partition.readError = ClientError.refused(
                code, nil, "reading \(partition.topic)-\(partition.index)\(place)")
        }
        let epoch = self.cluster.metadata.partition(partition.topic, partition.index)?.leaderEpoch
        switch FetchErrorAction(code, askedEpoch: epoch, hint: hint) {
        case .proceed:
            partition.refusedEpoch = nil
            return true
        case .retry:
            partition.retryAt = now + self.configuration.retryBackoff
        case .reset where partition.preferred != nil:
            // A follower may lag behind, so ask the leader.
            partition.preferred = nil
        case .reset:
            self.reset(partition)
        case .awaitTakeover:
            partition.preferred = nil
            partition.retryAt = now + self.configuration.retryBackoff
            partition.refusedEpoch = nil
            self.cluster.requestRefresh()
        case .findLeader:
            let wasFollower = partition.preferred != nil
            partition.preferred = nil
            if let hint,
                self.cluster.learn(leader: hint.leader, epoch: hint.epoch, of: partition.topic, partition.index)
            {
                break
            }
            partition.retryAt = now + self.configuration.retryBackoff
            if !wasFollower { partition.refusedEpoch = epoch }
            self.cluster.requestRefresh()
        case .fail:
            self.fail(partition, .refused(code, nil, "reading \(partition.topic)-\(partition.index)"))
        }
        return false
    }
}

/// The state of a partition that a consumer reads.
final class ConsumerPartition {
    let topic: String
    let index: PartitionIndex
    /// The start position, until its offset is known.
    var start: StartPosition?
    /// The next offset to fetch.
    var position: Offset = 0
    /// The leader epoch of the last record read.
    var lastEpoch: LeaderEpoch = .unknown
    /// Whether a request in flight contains the partition.
    var isInFlight = false
    var isPaused = false
    var hasFailed = false
    /// Why a broker could not read the records at the position.
    var readError: ClientError?
    var retryAt: Instant?
    var refusedEpoch: LeaderEpoch?
    /// The follower that the leader recommended, and until when it is used.
    var preferred: (node: NodeID, until: Instant)?
    /// The end offset that was reported to the handler.
    var reportedEnd: Offset?

    init(topic: String, index: PartitionIndex, start: StartPosition) {
        self.topic = topic
        self.index = index
        if case .offset(let offset) = start { self.position = offset } else { self.start = start }
    }
}

/// How to handle the error of a partition in a Fetch or ListOffsets response.
package enum FetchErrorAction: Hashable, Sendable {
    case proceed
    /// Retry with the same broker after the backoff.
    case retry
    /// Retry after a metadata update.
    case findLeader
    /// Retry after the backoff, also without a new epoch: the broker knows of its election, but does not serve yet.
    case awaitTakeover
    /// The position is out of range.
    case reset
    /// The error is permanent.
    case fail

    /// - Parameter hint: the current leader in the response (KIP-951).
    package init(_ code: ErrorCode, askedEpoch: LeaderEpoch? = nil, hint: (leader: NodeID, epoch: LeaderEpoch)? = nil) {
        let isElected = hint.map { $0.leader == .none && $0.epoch >= 0 && $0.epoch == askedEpoch } ?? false
        switch code {
        case .notLeaderOrFollower where isElected: self = .awaitTakeover
        case .noError: self = .proceed
        case .offsetOutOfRange: self = .reset
        case .notLeaderOrFollower, .fencedLeaderEpoch, .unknownLeaderEpoch, .leaderNotAvailable, .replicaNotAvailable,
            .unknownTopicOrPartition, .unknownTopicID, .inconsistentTopicID, .kafkaStorageError, .networkException,
            .brokerNotAvailable:
            self = .findLeader
        case .corruptMessage: self = .retry
        default: self = code.isRetriable || code == .unknownServerError ? .retry : .fail
        }
    }
}
