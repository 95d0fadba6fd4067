package import ApusCore
import ClusterMetadata
import Configuration
import EventLoop
package import KafkaPrimitives
import KafkaProtocol
import LogStorage
package import RemoteTier
import Replicas
import RequestChannels
import StoredObjects
import Telemetry
import Tiering

/// Drives `FormerOwners`: exchanges reports with the other brokers after the start, and has the controller give partitions back.
package final class FormerOwnerInquiry: @unchecked Sendable {
    // Unchecked: only the loop of the tier accesses the variable.

    package enum Answer: Sendable {
        case report(ByteSlice)
        /// The broker is of an earlier release.
        case unsupported
        case none
    }

    /// Calls `report` of another broker, and completes on any thread.
    package typealias Call = @Sendable (NodeID, _ completion: @escaping @Sendable (Answer) -> Void) -> Void

    private let tier: RemoteTier
    private let call: Call
    /// Nil before the first metadata.
    private(set) var owners: FormerOwners?

    private static let retryPause = Interval.milliseconds(100)
    private static let controllerTimeout = Interval.seconds(10)
    /// The controller refuses larger reassignments.
    private static let partitionsMax = 5000

    package init(tier: RemoteTier, call: @escaping Call) {
        self.tier = tier
        self.call = call
    }

    // MARK: - Reports

    /// Completes with the report of this broker; with nil if it has not looked at its logs yet. From any thread.
    package func report(completion: @escaping @Sendable (ByteSlice?) -> Void) {
        self.tier.loop.execute { completion(self.owners?.report.payload) }
    }

    /// Begins with the first metadata. Calls `completion` once, when this broker is informed.
    func start(with store: LogStore, completion: @escaping @Sendable () -> Void) {
        let (image, configuration) = (self.tier.image, self.tier.services.configuration)
        let own = store.partitionsWithClosedCaches.flatMap(store.closedCaches).map { cache in
            (cache.id, FormerOwners.Claim(broker: configuration.nodeID, log: cache.claim, store: cache.mark.store))
        }
        var hasCloudTopics = false
        image.topics.forEach { _, topic in hasCloudTopics = hasCloudTopics || image.isCloudTopic(topic.name) }
        let brokers = image.brokers.values.filter { hasCloudTopics && $0.hasObjectStore }.map(\.id)
        let owners = FormerOwners(localID: configuration.nodeID, own: own, brokers: Set(brokers))
        self.owners = owners
        guard !owners.isInformed else { return completion() }
        for broker in owners.awaited.sorted() { self.ask(broker, completion: completion) }
        self.tier.objects.after(configuration.liveness.sessionTimeout, for: self.tier.lifetime) {
            guard let owners = self.owners, !owners.isInformed else { return }
            self.tier.services.log.warn(
                "taking cloud partitions over without the brokers that have not started; only their logs could show that "
                    + "the object store is an older copy",
                ["brokers": LogValue(owners.awaited.sorted().map(\.description).joined(separator: ","))])
            self.owners?.waitEnded()
            completion()
        }
    }

    private func ask(_ broker: NodeID, completion: @escaping @Sendable () -> Void) {
        self.call(broker) { answer in
            self.tier.loop.execute {
                guard self.owners?.isInformed == false, !self.tier.lifetime.isCancelled else { return }
                guard let report = Self.report(in: answer) else {
                    return self.tier.objects.after(Self.retryPause, for: self.tier.lifetime) {
                        self.ask(broker, completion: completion)
                    }
                }
                self.owners?.received(report, from: broker)
                if self.owners?.isInformed == true { completion() }
            }
        }
    }

    private static func report(in answer: Answer) -> FormerOwners.Report? {
        switch answer {
        case .none: return nil
        case .unsupported: return FormerOwners.Report()
        case .report(let payload):
            do {
                return try FormerOwners.Report(payload: payload)
            } catch {
                // It is from a release with another layout.
                return FormerOwners.Report()
            }
        }
    }

    /// - Parameter manifest: trusted; nil if the topic was deleted.
    func settle(_ id: TopicIDPartition, by manifest: Manifest?) { self.owners?.settle(id, by: manifest) }

    // MARK: - Giving back

    /// Moves partitions to other brokers. The metadata then ends their takeovers.
    ///
    /// - Parameter kept: called with those that the controller has not moved, if there are any.
    func giveBack(_ moves: [(takeover: Takeover, broker: NodeID)], kept: @escaping @Sendable ([Takeover]) -> Void) {
        for start in stride(from: 0, to: moves.count, by: Self.partitionsMax) {
            let part = Array(moves[start...].prefix(Self.partitionsMax))
            self.send(Self.request(for: part)) { moved in
                var rest: [Takeover] = []
                for (takeover, broker) in part {
                    guard moved.contains(takeover.partition.topicPartition) else {
                        rest.append(takeover)
                        continue
                    }
                    self.owners?.gaveBack(takeover.partition.id)
                    self.tier.services.log.info(
                        "gave a cloud partition back to the broker that has its latest log",
                        ["partition": LogValue(takeover.partition.topicPartition), "broker": LogValue(broker)])
                }
                guard let first = rest.first else { return }
                self.tier.services.log.log(
                    self.tier.problems.subjects.contains(.takeover(first.partition.id)) ? .debug : .warn,
                    "the controller has not given cloud partitions back to their former owner, which may have stopped",
                    ["first": LogValue(first.partition.topicPartition), "count": LogValue(rest.count)])
                kept(rest)
            }
        }
    }

    private static func request(for moves: [(takeover: Takeover, broker: NodeID)]) -> AlterPartitionReassignmentsRequest
    {
        var request = AlterPartitionReassignmentsRequest()
        let topics = Dictionary(grouping: moves) { $0.takeover.partition.topicPartition.topic }
        request.topics = topics.sorted { $0.key < $1.key }.map { name, moves in
            var topic = AlterPartitionReassignmentsRequest.ReassignableTopic()
            topic.name = name
            topic.partitions = moves.map { takeover, broker in
                var partition = AlterPartitionReassignmentsRequest.ReassignablePartition()
                partition.partitionIndex = takeover.partition.id.partition
                partition.replicas = [broker]
                return partition
            }
            return topic
        }
        return request
    }

    /// Completes on the loop of the tier with the partitions that were moved.
    private func send(
        _ request: AlterPartitionReassignmentsRequest, completion: @escaping @Sendable (Set<TopicPartition>) -> Void
    ) {
        let finish: @Sendable (Set<TopicPartition>) -> Void = { [loop = self.tier.loop] moved in
            loop.execute { completion(moved) }
        }
        self.tier.services.controller.perform(timeout: Self.controllerTimeout) { channel, retry in
            channel.send(request, timeout: Self.controllerTimeout) { result in
                guard case .success(let response) = result, response.errorCode != .notController else { return retry() }
                let moved = response.responses.flatMap { topic in
                    topic.partitions.filter { $0.errorCode == .noError }.map {
                        TopicPartition(topic: topic.name, partition: $0.partitionIndex)
                    }
                }
                finish(response.errorCode == .noError ? Set(moved) : [])
            }
        } expired: {
            finish([])
        }
    }
}
