import Configuration
package import Coordination
package import Core
import Messages
import Metadata
import Serving
import System
import Wire

/// Sends operations to the share coordinators of all brokers, including this one. Thread-safe.
package final class ShareStateClient: Sendable {
    package typealias Completion = @Sendable (ShareAnswer) -> Void

    private let coordinators: ShareCoordinators
    private let services: CoordinatorServices
    private let topicCreation: AutoTopicCreation
    private let lanes: [ShareOperation: [any ShareStateLane]]

    /// A request carries one group and waits for a commit, so reads and writes are spread over several connections.
    private static let laneCount = 8
    private static let firstPause = Interval.milliseconds(10)
    private static let pauseMax = Interval.milliseconds(100)

    init(
        _ coordinators: ShareCoordinators, services: CoordinatorServices, topicCreation: AutoTopicCreation,
        access: PeerAccess
    ) {
        func lanes<Message: ShareStateRequest>(_: Message.Type, count: Int = 1) -> (
            ShareOperation, [any ShareStateLane]
        ) {
            let queues = (0..<count).map { _ in
                PeerQueues<ShareStateBatch<Message>>(services: services, access: access, name: "share-state")
            }
            return (Message.operation, queues)
        }
        self.coordinators = coordinators
        self.services = services
        self.topicCreation = topicCreation
        self.lanes = Dictionary(uniqueKeysWithValues: [
            lanes(InitializeShareGroupStateRequest.self),
            lanes(ReadShareGroupStateRequest.self, count: Self.laneCount),
            lanes(WriteShareGroupStateRequest.self, count: Self.laneCount),
            lanes(DeleteShareGroupStateRequest.self), lanes(ReadShareGroupStateSummaryRequest.self),
        ])
    }

    /// Runs an operation on the coordinator of `key`. Creates `__share_group_state` if the operation needs it.
    ///
    /// - Parameters:
    ///   - patience: how long further attempts begin while the answer `isRetriable` and the partition exists.
    ///   - isWanted: false ends the attempts.
    ///   - completion: called once, on any thread, and possibly before this method returns.
    package func send(
        _ operation: ShareOperation, _ key: SharePartitionKey, _ argument: ShareState = ShareState(),
        patience: Interval, while isWanted: @escaping @Sendable () -> Bool = { true }, completion: @escaping Completion
    ) {
        let item = ShareStateItem(key: key, argument: argument, isWanted: isWanted, completion: completion)
        self.send(operation, item, until: self.services.clock.monotonic + patience, pause: Self.firstPause)
    }

    private func send(_ operation: ShareOperation, _ item: ShareStateItem, until deadline: Instant, pause: Interval) {
        guard item.isWanted() else { return item.completion(ShareAnswer(.requestTimedOut, "the request is overdue")) }
        let image = self.services.metadata.current.image
        let deletesInBin = operation == .delete && image.isBinned(item.key.partition.topicID)
        guard deletesInBin || image.partition(item.key.partition) != nil else {
            return item.completion(ShareAnswer(.unknownTopicOrPartition, "the partition does not exist"))
        }
        let attempt = ShareStateItem(key: item.key, argument: item.argument, isWanted: item.isWanted) { answer in
            guard answer.isRetriable, self.services.clock.monotonic + pause <= deadline else {
                return item.completion(answer)
            }
            let loop = self.services.loops.largeRequests.loop
            loop.execute {
                _ = loop.schedule(after: pause) {
                    self.send(
                        operation, item, until: deadline, pause: min(pause + pause, Self.pauseMax))
                }
            }
        }
        self.attempt(operation, attempt, image)
    }

    private func attempt(_ operation: ShareOperation, _ item: ShareStateItem, _ image: MetadataImage) {
        guard let topic = image.topic(named: InternalTopic.shares), !topic.partitions.isEmpty else {
            // Without the topic, no share partition has a state.
            guard operation != .summarize, operation != .delete else { return item.completion(ShareAnswer()) }
            self.topicCreation.create([InternalTopic.shares], for: nil)
            return item.completion(
                ShareAnswer(.coordinatorNotAvailable, self.topicCreation.absence(of: InternalTopic.shares)))
        }
        let index = CoordinatorKey.partition(of: item.key.coordinatorKey, count: topic.partitions.count)
        let leader = topic[index]?.leader ?? .none
        guard leader != self.services.configuration.nodeID else {
            return self.coordinators.run(operation, item, in: index)
        }
        let lanes = self.lanes[operation] ?? []
        let lane = lanes[Int(CoordinatorKey.partition(of: item.key.group.text, count: lanes.count).rawValue)]
        if !lane.add(item, to: leader, image) {
            item.completion(ShareAnswer(.coordinatorNotAvailable, "\(InternalTopic.shares)-\(index) has no leader"))
        }
    }

    /// Closes the connections to other brokers.
    func stop() {
        for operation in ShareOperation.allCases {
            for lane in self.lanes[operation] ?? [] { lane.stop() }
        }
    }
}

/// The connections to other brokers for one operation.
private protocol ShareStateLane: Sendable {
    func add(_ item: ShareStateItem, to broker: NodeID, _ image: MetadataImage) -> Bool
    func stop()
}

extension PeerQueues: ShareStateLane where Batch.Item == ShareStateItem {}

/// One of the keys 83 to 87, to another broker.
private enum ShareStateBatch<Message: ShareStateRequest>: PeerBatch {
    static var itemsMax: Int { 1000 }
    /// No further partition is added beyond it, so that the request stays within the limit of elements.
    private static var rangesMax: Int { 50_000 }

    /// Distinct partitions of the group that has waited longest.
    static func next(from waiting: inout [ShareStateItem]) -> [ShareStateItem] {
        let group = waiting.first?.key.group
        var items: [ShareStateItem] = []
        var partitions: Set<TopicIDPartition> = []
        var rangeCount = 0
        waiting.removeAll { item in
            guard items.count < Self.itemsMax, rangeCount < Self.rangesMax, item.key.group == group,
                partitions.insert(item.key.partition).inserted
            else { return false }
            items.append(item)
            rangeCount += item.argument.ranges.count
            return true
        }
        return items
    }

    static func request(for items: [ShareStateItem]) -> Message {
        var request = Message()
        request.groupId = items.first?.key.group.text ?? ""
        request.arguments = items.filter { $0.isWanted() }.map { ($0.key.partition, $0.argument) }.sorted {
            $0.0 < $1.0
        }
        return request
    }

    static func answer(_ items: [ShareStateItem], with response: Message.Response?) {
        let answers = Dictionary((response.map(Message.answers) ?? []).lazy.map { ($0, $1) }) { first, _ in first }
        for item in items {
            item.completion(answers[item.key.partition] ?? .missing(Message.operation, item.argument))
        }
    }
}
