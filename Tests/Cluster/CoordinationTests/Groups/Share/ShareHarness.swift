import Coordination
import Core
import Messages
import Metadata
import Testing
import Wire

typealias ShareHeartbeatAnswer = ShareGroupHeartbeatResponse

// Shorthand for the share group "s".
extension GroupHarness {
    /// A coordinator that assigns without delay, and the topics "t" (id 1) and "u" (id 2) with two partitions each.
    static func sharing(_ change: (inout GroupConfiguration) -> Void = { _ in }) throws -> GroupHarness {
        var configuration = Self.prompt
        change(&configuration)
        let harness = GroupHarness(configuration)
        try harness.createTopics(["t": 2, "u": 2])
        return harness
    }

    static var prompt: GroupConfiguration {
        var configuration = GroupConfiguration()
        configuration.shareTiming.assignment.value = .zero
        return configuration
    }

    static func partition(_ index: Int32, topic: Int = 1) -> TopicIDPartition {
        TopicIDPartition(topicID: Self.topicID(topic), partition: PartitionIndex(rawValue: index))
    }

    static func initialize(_ offsets: KeyValuePairs<Int32, Offset>, epoch: Int32) -> ShareStateChange.Action {
        .initialize(offsets.map { .init(Self.partition($0.key), offset: $0.value) }, stateEpoch: epoch)
    }

    @discardableResult
    func share(
        _ member: String, epoch: Int32, topics: [String]? = nil, group: String = "s", rack: String? = nil
    ) throws -> ShareHeartbeatAnswer {
        var request = ShareGroupHeartbeatRequest()
        request.groupId = group
        request.memberId = member
        request.memberEpoch = epoch
        request.rackId = rack
        request.subscribedTopicNames = topics
        guard case .shareHeartbeat(let response) = try self.ask(.shareHeartbeat(request)) else {
            throw UnexpectedAnswer()
        }
        return response
    }

    /// Reports the outcome of the oldest request to the share coordinators.
    @discardableResult
    func concludeChange(_ error: ErrorCode = .noError) throws -> ShareStateChange.Action {
        let change = try #require(self.shareStateChanges.first)
        self.shareStateChanges.removeFirst()
        #expect(try self.ask(.shareStateChanged(group: change.group, id: change.id, error)) == .shareStateChanged)
        return change.action
    }

    /// Gives the group the member "a", which has epoch 3 and both partitions of "t".
    func startReading() throws {
        try self.share("a", epoch: 0, topics: ["t"])
        try self.concludeChange()
        #expect(try self.share("a", epoch: 2) == .accepted("a", epoch: 3, assigned: [0, 1]))
    }

    /// Leaves the group empty in epoch 4, with a state for "t".
    func readAndLeave() throws {
        try self.startReading()
        try self.share("a", epoch: -1)
    }

    func alter(_ offsets: KeyValuePairs<Int32, Offset>, topic: String = "t", group: String = "s") -> CallID {
        var request = AlterShareGroupOffsetsRequest()
        request.groupId = group
        request.topics = [.init()]
        request.topics[0].topicName = topic
        request.topics[0].partitions = offsets.map { index, offset in
            var partition = AlterShareGroupOffsetsRequest.AlterShareGroupOffsetsRequestPartition()
            partition.partitionIndex = PartitionIndex(rawValue: index)
            partition.startOffset = offset
            return partition
        }
        return self.send(.alterShareOffsets(request))
    }

    func deleteShareOffsets(_ topics: [String], group: String = "s") -> CallID {
        var request = DeleteShareGroupOffsetsRequest()
        request.groupId = group
        request.topics = topics.map { name in
            var topic = DeleteShareGroupOffsetsRequest.DeleteShareGroupOffsetsRequestTopic()
            topic.topicName = name
            return topic
        }
        return self.send(.deleteShareOffsets(request))
    }

    /// The error code of a response, followed by those of its partitions or topics; nil while the request waits.
    func codes(_ call: CallID) -> [ErrorCode]? {
        switch self.answer(to: call) {
        case .alterShareOffsets(let response):
            [response.errorCode] + response.responses.flatMap(\.partitions).map(\.errorCode)
        case .deleteShareOffsets(let response): [response.errorCode] + response.responses.map(\.errorCode)
        case .deleteGroup(let result): [result.errorCode]
        default: nil
        }
    }

    func describeShare(_ group: String = "s") throws -> ShareGroupDescribeResponse.DescribedGroup {
        guard case .describeShareGroup(let group) = try self.ask(.describeShareGroup(group)) else {
            throw UnexpectedAnswer()
        }
        return group
    }

    func initialized() throws -> [TopicIDPartition] {
        guard case .listSharePartitions(let partitions, _) = try self.ask(.listSharePartitions("s")) else {
            throw UnexpectedAnswer()
        }
        return partitions.all
    }

    /// Lets another coordinator load the log, and checks that it has the same group.
    func replayShareGroup() throws {
        let description = try self.describeShare()
        let partitions = try self.initialized()
        try self.takeOver(self.coordinator.configuration)
        #expect(try self.describeShare() == description)
        #expect(try self.initialized() == partitions)
    }

    /// The Kafka record type of each record from `offset` on; negative for a tombstone.
    func recordTypes(from offset: Int = 0) -> [Int] {
        self.log[offset...].map { Int($0.record.key.array[1]) * ($0.record.value == nil ? -1 : 1) }
    }
}

extension ShareHeartbeatAnswer {
    static func accepted(_ member: String, epoch: Int32, assigned: [Int32]?, topic: Int = 1) -> ShareHeartbeatAnswer {
        var answer = ShareHeartbeatAnswer()
        answer.memberId = member
        answer.memberEpoch = epoch
        answer.heartbeatIntervalMs = 5000
        guard let assigned else { return answer }
        var entry = TopicPartitions()
        entry.topicId = GroupHarness.topicID(topic)
        entry.partitions = assigned.map { PartitionIndex(rawValue: $0) }
        answer.assignment = Assignment()
        answer.assignment?.topicPartitions = assigned.isEmpty ? [] : [entry]
        return answer
    }
}
