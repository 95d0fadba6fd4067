import Client
import Core
import Messages
import Networking
import System
import Wire

/// The process of a group member and its requests to the coordinator, as far as both group protocols have them in common.
///
/// No completion is called after the process was killed.
final class CoordinatorLink: @unchecked Sendable {
    // Unchecked: only the thread that runs the world uses it.

    private let client: SimulatedClient
    private let group: ConsumingGroup
    private var cluster: ClusterClient?
    private var life = 0
    private var coordinator = NodeID.none

    static let requestTimeout = Interval.seconds(3)
    private static let retryPause = Interval.milliseconds(20)
    /// Later versions of OffsetCommit and OffsetFetch use topic ids.
    static let offsetsVersion: Int16 = 9

    init(_ client: SimulatedClient, of group: ConsumingGroup) {
        self.client = client
        self.group = group
    }

    var name: String { self.client.machine.name }

    /// Starts a process, after killing the previous one. Must not be called within an iteration of its loop.
    func start(_ started: @escaping @Sendable () -> Void) {
        let isRestart = self.life > 0
        self.life += 1
        self.cluster = nil
        if isRestart { self.client.restart() }
        let life = self.life
        self.client.run {
            guard life == self.life else { return }
            self.cluster = self.client.makeCluster()
            started()
        }
    }

    func later(_ pause: Interval = CoordinatorLink.retryPause, _ next: @escaping () -> Void) {
        let life = self.life
        _ = self.client.loop.schedule(after: pause) {
            if life == self.life { next() }
        }
    }

    /// Sends a request to the coordinator once. The result is nil if there is no response; the coordinator may still
    /// handle the request later.
    func ask<Message: KafkaRequest>(
        _ message: Message, newest: Int16 = Message.validVersions.upperBound,
        timeout: Interval = CoordinatorLink.requestTimeout, triesLeft: Int = 50,
        _ answered: @escaping (Message.Response?) -> Void
    ) {
        guard let cluster = self.cluster, triesLeft > 0 else { return answered(nil) }
        guard let channel = cluster.channel(to: self.coordinator) else {
            return self.later {
                self.ask(message, newest: newest, timeout: timeout, triesLeft: triesLeft - 1, answered)
            }
        }
        let life = self.life
        channel.send(message, newest: newest, timeout: timeout) { result in
            guard life == self.life else { return }
            switch result {
            case .success(let response): answered(response)
            case .failure: answered(nil)
            }
        }
    }

    /// Asks brokers until one of them names a coordinator.
    func find(then next: @escaping () -> Void) {
        guard let cluster = self.cluster else { return }
        var request = FindCoordinatorRequest()
        request.coordinatorKeys = [self.group.id]
        let life = self.life
        cluster.ask(request, of: .anyBroker, deadline: self.client.loop.now + Self.requestTimeout) { result in
            guard life == self.life else { return }
            guard case .success(let response) = result, let found = response.coordinators.first,
                found.errorCode == .noError
            else { return self.later { self.find(then: next) } }
            cluster.learn([BrokerEndpoint(node: found.nodeId, host: found.host, port: found.port)])
            self.coordinator = found.nodeId
            next()
        }
    }

    // MARK: - Offsets

    /// The result of a request about offsets.
    enum Reply<Value> {
        case done(Value)
        /// Nil if there is no response.
        case failed(ErrorCode?)
    }

    /// Fetches the committed offsets of partitions that were assigned in `generation`, and has the ledger check them.
    func readCommits(
        of partitions: [TopicPartition], in generation: Int32,
        _ completion: @escaping (Reply<[TopicPartition: Offset]>) -> Void
    ) {
        var wanted = OffsetFetchRequest.OffsetFetchRequestGroup()
        wanted.groupId = self.group.id
        wanted.topics = self.group.topics.map { name in
            var topic = OffsetFetchRequest.OffsetFetchRequestTopics()
            topic.name = name
            topic.partitionIndexes = partitions.filter { $0.topic == name }.map(\.partition)
            return topic
        }
        var request = OffsetFetchRequest()
        request.groups = [wanted]
        request.requireStable = true
        let owed: [TopicPartition] = partitions.filter { self.group.isOwedStart(of: $0) }
        self.ask(request, newest: Self.offsetsVersion) { response in
            guard let group = response?.groups.first, group.errorCode == .noError else {
                return completion(.failed(response?.groups.first?.errorCode))
            }
            var positions: [TopicPartition: Offset] = [:]
            for topic in group.topics {
                for result in topic.partitions where result.errorCode == .noError {
                    let key = TopicPartition(topic: topic.name, partition: result.partitionIndex)
                    let isAdded = self.group.context.addedPartitions.contains(key)
                    // A new coordinator compares the times of the growth and of the last commit.
                    let isOwed = owed.contains(key) && !self.group.context.cluster.hasClockJumped
                    self.group.note { ledger throws(Violation) in
                        try ledger.read(
                            result.committedOffset, of: key, in: generation, isAdded: isAdded, isOwed: isOwed)
                    }
                    positions[key] = max(0, result.committedOffset)
                }
            }
            guard positions.count < partitions.count else { return completion(.done(positions)) }
            // Offsets that an open transaction may still change are fetched again.
            self.later { self.readCommits(of: partitions, in: generation, completion) }
        }
    }

    /// Sends commits, which are sorted by partition, and has the ledger check their results.
    func commit(
        _ commits: [GroupLedger.Commit], as member: String, in generation: Int32,
        _ completion: @escaping (Reply<Void>) -> Void
    ) {
        var request = OffsetCommitRequest()
        request.groupId = self.group.id
        request.generationIdOrMemberEpoch = generation
        request.memberId = member
        for commit in commits {
            var partition = OffsetCommitRequest.OffsetCommitRequestPartition()
            partition.partitionIndex = commit.partition.partition
            partition.committedOffset = commit.offset
            if request.topics.last?.name != commit.partition.topic {
                var topic = OffsetCommitRequest.OffsetCommitRequestTopic()
                topic.name = commit.partition.topic
                request.topics.append(topic)
            }
            request.topics[request.topics.count - 1].partitions.append(partition)
        }
        self.ask(request, newest: Self.offsetsVersion) { response in
            guard let response else { return completion(.failed(nil)) }
            var reply = Reply.done(())
            for topic in response.topics {
                for result in topic.partitions {
                    let key = TopicPartition(topic: topic.name, partition: result.partitionIndex)
                    guard let commit = commits.first(where: { $0.partition == key }) else { continue }
                    self.group.note { ledger throws(Violation) in
                        try ledger.ended(commit, Self.outcome(of: result.errorCode))
                    }
                    if result.errorCode == .noError { self.group.committed(to: topic.name) }
                    if result.errorCode != .noError { reply = .failed(result.errorCode) }
                }
            }
            completion(reply)
        }
    }

    static func outcome(of error: ErrorCode) -> GroupLedger.Outcome {
        switch error {
        case .noError: .acknowledged
        case .illegalGeneration, .staleMemberEpoch, .unknownMemberID, .rebalanceInProgress, .coordinatorLoadInProgress:
            .refused
        default: .undecided
        }
    }
}
