import Configuration
package import Core
import Log
import Messages
import Metadata
import Networking
import Replication
import System
import Wire

/// Drives `FormerOwners`: exchanges reports with the other brokers after the start, and has the controller give partitions back.
package final class FormerOwnerInquiry: @unchecked Sendable {
    // Unchecked: only the loop of the tier accesses the variables.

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
    /// Whether the store was an older copy at some time since the start.
    private(set) var hasSeenOlderStore = false
    /// Nil once this broker is informed.
    private var informed: (@Sendable () -> Void)?
    /// The cloud partitions at the start. Later ones are in no older store.
    private var partitions: [TopicIDPartition] = []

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
        image.topics.forEach { id, topic in
            guard image.isCloudTopic(topic.name) else { return }
            self.partitions += (0..<topic.partitions.count).map {
                TopicIDPartition(topicID: id, partition: PartitionIndex(Int32($0)))
            }
        }
        let owners = FormerOwners(
            localID: configuration.nodeID, own: own, brokers: self.partitions.isEmpty ? [] : self.brokers)
        self.owners = owners
        self.informed = completion
        StampWriter(tier: self.tier, store: store, inquiry: self).start()
        for broker in owners.awaited.sorted() { self.ask(broker) }
        self.waitForOthers()
    }

    private func waitForOthers() {
        self.tier.objects.after(self.tier.services.configuration.liveness.sessionTimeout, for: self.tier.lifetime) {
            self.owners?.waitEnded()
            self.follow()
            guard let owners = self.owners, !owners.isInformed else { return }
            self.waitForOthers()
            let names = owners.awaitedForStamps.sorted().map(\.description).joined(separator: ",")
            guard !names.isEmpty else { return }
            self.tier.services.log.warn(
                "cloud partitions wait a little longer, because only brokers that have not started could tell whether "
                    + "the object store is an older copy", ["brokers": LogValue(names)])
        }
    }

    private var brokers: Set<NodeID> { Set(self.tier.image.brokers.values.filter(\.hasObjectStore).map(\.id)) }

    /// - Parameters:
    ///   - isOlder: whether the store lacks the stamp of this broker's disks.
    ///   - stamps: the keys of all stamps in the store, if those disks have none.
    func storeExamined(isOlder: Bool, stamps: [String] = []) {
        let stamped: Set<NodeID> = self.brokers.filter { broker in
            let folder = StoreStamp.folder(of: broker)
            return stamps.contains { $0.hasPrefix(folder) }
        }
        let guarded = Set(self.partitions.map(\.topicID)).filter { id in
            self.tier.image.topic(id: id).map { !self.tier.allowsUncleanElection(of: $0.name) } ?? false
        }
        self.owners?.storeExamined(
            isOlder: isOlder, guarded: self.partitions.filter { guarded.contains($0.topicID) }, brokers: self.brokers,
            stamped: stamped)
        self.follow()
    }

    private func ask(_ broker: NodeID) {
        guard self.informed != nil else { return }
        self.call(broker) { answer in
            self.tier.loop.execute {
                guard self.informed != nil, !self.tier.lifetime.isCancelled else { return }
                let report = Self.report(in: answer)
                if let report { self.owners?.received(report, from: broker) }
                self.follow()
                // A broker that has answered may change its mind about the store.
                let isAwaited = self.owners?.awaited.contains(broker) == true
                self.tier.objects.after(isAwaited ? Self.retryPause : self.tier.checkInterval, for: self.tier.lifetime)
                {
                    self.ask(broker)
                }
            }
        }
    }

    /// Reports what the machine knows now, and lets the takeovers begin if it is informed.
    private func follow() {
        guard let owners = self.owners else { return }
        if owners.isStoreOlder, !self.hasSeenOlderStore {
            self.hasSeenOlderStore = true
            self.tier.services.log.warn(
                "the object store is an older copy; only the disks of the brokers can have the newer records",
                ["store": LogValue(self.tier.objects.name)])
        }
        let absent = owners.awaited.sorted().map(\.description).joined(separator: ",")
        let doubt = owners.doubted.min().map { id -> Disagreement in
            let name = "\(self.tier.image.topic(id: id.topicID)?.name ?? "\(id.topicID)")-\(id.partition)"
            return .olderStore(store: self.tier.objects.name, partition: name, absent: absent)
        }
        self.tier.services.storeAge = owners.report.storeAge
        self.tier.problems.report((absent.isEmpty ? self.rollback : self.rollback ?? doubt)?.problem, of: .olderStore)
        self.tier.problems.report(absent.isEmpty ? doubt?.problem : nil, of: .missingLog)
        guard owners.isInformed, let informed = self.informed.take() else { return }
        if !absent.isEmpty, !owners.hasInformedPeer {
            self.tier.services.log.warn(
                "taking cloud partitions over without the brokers that have not started; only their logs could show that "
                    + "the object store lacks its latest objects", ["brokers": LogValue(absent)])
        }
        self.partitions = []
        informed()
    }

    /// Nil unless the store has become older under this process.
    var rollback: Disagreement? { self.owners?.isRolledBack == true ? .rolledBack(store: self.tier.objects.name) : nil }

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
