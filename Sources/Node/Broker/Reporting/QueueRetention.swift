import Configuration
package import Core
package import Metadata
import Networking
package import Replicas
package import Serving
import Synchronization
package import System
import Wire

/// Asks the share coordinators what their groups have yet to finish, and lets the retention of this broker's replicas wait
/// for that. Followers wait too, because they may become leaders.
package final class QueueRetention: NodeComponent {
    private let replication: ReplicaServices
    private let metadata: PublishedMetadata
    private let calls: NodeCalls
    private let loop: EventLoop
    /// `apus.share.hold.ms`
    private let hold: Interval
    private let interval: Interval
    private let isStopped = Atomic(false)

    /// Each round makes every coordinator list its share partitions.
    private static let intervalMin = Interval.milliseconds(100)
    private static let intervalMax = Interval.seconds(60)
    private static let timeout = Interval.seconds(3)

    package init(replication: ReplicaServices, metadata: PublishedMetadata, calls: NodeCalls, loop: EventLoop) {
        self.replication = replication
        self.metadata = metadata
        self.calls = calls
        self.loop = loop
        self.hold = replication.configuration.settings.interval("apus.share.hold.ms")
        self.interval = min(
            max(replication.configuration.log.retentionCheckInterval, Self.intervalMin), Self.intervalMax)
    }

    package func committed(_ publication: MetadataPublication, controller: NodeID) {
        self.replication.replicas.awaitQueues(self.hasQueues(publication.image))
    }

    package func brokerServes() { self.loop.execute { self.ask() } }

    package func stop(completion: @escaping @Sendable () -> Void) {
        self.isStopped.store(true, ordering: .relaxed)
        completion()
    }

    /// It does not depend on the releases of the nodes: the return of an older one must not end a hold. A coordinator of
    /// Kafka counts as one that does not answer.
    private func hasQueues(_ image: MetadataImage) -> Bool {
        image.topicIDs[InternalTopic.shares] != nil && self.hold > Interval.zero
    }

    private func ask() {
        guard !self.isStopped.load(ordering: .relaxed) else { return }
        let image = self.metadata.current.image
        let states = self.hasQueues(image) ? image.topic(named: InternalTopic.shares)?.partitions ?? [] : []
        // A group that the answers lack begins after these offsets, unless it asks for older records.
        let ends = self.replication.replicas.all.filter { !$0.isInternal }.map { (replica: $0, end: $0.highWatermark) }
        let leaders = Set(states.filter(\.hasLeader).map(\.leader)).sorted()
        let answers = CollectedParts<Result<ByteSlice, NodeCallError>>(count: leaders.count) { answers in
            self.loop.execute {
                self.note(answers.compactMap(Self.report).firstUnfinished(in: image), ends)
                _ = self.loop.schedule(after: self.interval) { self.ask() }
            }
        }
        for (place, leader) in leaders.enumerated() {
            self.calls.call(.queues, .empty, to: leader, timeout: Self.timeout) { answers.add($0, at: place) }
        }
    }

    private static func report(_ answer: Result<ByteSlice, NodeCallError>) -> QueueReport? {
        do {
            return try QueueReport(payload: try answer.get())
        } catch {
            // The round is incomplete, so the replicas go on waiting.
            return nil
        }
    }

    private func note(_ unfinished: [TopicIDPartition: Offset]?, _ ends: [(replica: Partition, end: Offset)]) {
        let hasQueues = self.hasQueues(self.metadata.current.image)
        for (replica, end) in ends {
            let needed: Offset? = unfinished.map { $0[replica.id] ?? Offset(Int64.max) }
            if let deleted = replica.reviewQueueHold(unfinished: needed) {
                self.replication.log.warn(
                    "retention has deleted dead letters or unfinished jobs; check the free disk space and apus.share.hold.ms",
                    [
                        "partition": LogValue(replica.topicPartition), "from": LogValue(deleted.lowerBound.rawValue),
                        "to": LogValue(deleted.upperBound.rawValue),
                    ])
            }
            if hasQueues {
                replica.holdForQueues(from: needed.map { min($0, end) }, extra: self.hold, now: self.loop.now)
            } else {
                replica.holdAllForQueues(false)
            }
        }
    }
}
