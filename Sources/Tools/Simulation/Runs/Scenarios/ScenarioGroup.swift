package import Core
import Messages
import Metadata

/// A consumer group of a scenario, which commits the offset of one partition. Every response is checked for
/// `kept-commits`.
package final class ScenarioGroup {
    /// The only partition of `__consumer_offsets`. Its leader is the coordinator.
    package let log: TopicPartition
    private let scenario: Scenario
    private let group: ConsumingGroup
    private let consumed: TopicPartition

    /// The generation of a consumer that assigns its partitions itself.
    private static let generation: Int32 = -1

    fileprivate init(_ scenario: Scenario, on replicas: [NodeID]) throws(Violation) {
        self.scenario = scenario
        self.consumed = try scenario.topic("consumed", on: replicas)
        self.log = try scenario.topic(InternalTopic.offsets, on: replicas, ["cleanup.policy": "compact"])
        self.group = ConsumingGroup("group", topics: [self.consumed.topic], context: scenario.context)
    }

    /// Commits an offset, and retries until that is acknowledged.
    package func commit(_ offset: Offset) throws(Violation) {
        try self.scenario.insist(on: "the commit of \(offset)") { () throws(Violation) in
            self.send(offset, to: try self.scenario.leader(of: self.log))
        }
    }

    /// Commits an offset, and waits only until the coordinator has appended it.
    @discardableResult
    package func beginCommit(_ offset: Offset) throws(Violation) -> PendingRequest<ErrorCode> {
        try self.scenario.appending(to: self.log) { self.send(offset, to: $0) }
    }

    /// The committed offset. Retries until the coordinator tells it.
    @discardableResult
    package func offset() throws(Violation) -> Offset {
        var found = Offset.unknown
        try self.scenario.insist(on: "reading the committed offset") { () throws(Violation) in
            self.fetch(from: try self.scenario.leader(of: self.log)) { found = $0 }
        }
        return found
    }

    /// Asks a broker for the committed offset once, and leaves it 100 ms to respond.
    @discardableResult
    package func askForOffset(at broker: NodeID) throws(Violation) -> PendingRequest<ErrorCode> {
        let pending = self.fetch(from: broker) { _ in }
        try self.scenario.pass(.milliseconds(100))
        return pending
    }

    /// Whether ListGroups of a broker has the group.
    package func isListed(by broker: NodeID) throws(Violation) -> Bool {
        try self.scenario.result(
            of: self.scenario.send(ListGroupsRequest(), to: broker) { $0?.groups.isEmpty == false })
    }

    private func send(_ offset: Offset, to broker: NodeID) -> PendingRequest<ErrorCode> {
        var partition = OffsetCommitRequest.OffsetCommitRequestPartition()
        partition.committedOffset = offset
        var topic = OffsetCommitRequest.OffsetCommitRequestTopic()
        (topic.name, topic.partitions) = (self.consumed.topic, [partition])
        var request = OffsetCommitRequest()
        (request.groupId, request.generationIdOrMemberEpoch, request.topics) = (self.group.id, Self.generation, [topic])
        let group = self.group
        let commit = group.commit(offset, of: self.consumed, in: Self.generation)
        return self.scenario.send(request, newest: CoordinatorLink.offsetsVersion, to: broker) { response in
            guard let error = response?.topics.first?.partitions.first?.errorCode else { return .networkException }
            group.note { ledger throws(Violation) in try ledger.ended(commit, CoordinatorLink.outcome(of: error)) }
            return error
        }
    }

    private func fetch(from broker: NodeID, _ found: @escaping (Offset) -> Void) -> PendingRequest<ErrorCode> {
        let (group, consumed) = (self.group, self.consumed)
        var topic = OffsetFetchRequest.OffsetFetchRequestTopics()
        (topic.name, topic.partitionIndexes) = (consumed.topic, [consumed.partition])
        var wanted = OffsetFetchRequest.OffsetFetchRequestGroup()
        (wanted.groupId, wanted.topics) = (group.id, [topic])
        var request = OffsetFetchRequest()
        request.groups = [wanted]
        return self.scenario.send(request, newest: CoordinatorLink.offsetsVersion, to: broker) { response in
            guard let answer = response?.groups.first else { return .networkException }
            guard answer.errorCode == .noError, let result = answer.topics.first?.partitions.first else {
                return answer.errorCode
            }
            guard result.errorCode == .noError else { return result.errorCode }
            group.note { ledger throws(Violation) in
                try ledger.read(result.committedOffset, of: consumed, in: Self.generation)
            }
            found(result.committedOffset)
            return .noError
        }
    }
}

extension Scenario {
    /// Creates the scenario's group. The first of `replicas` is its coordinator.
    package func group(on replicas: [NodeID]) throws(Violation) -> ScenarioGroup {
        try ScenarioGroup(self, on: replicas)
    }
}
