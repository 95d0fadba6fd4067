import Coordination
import Core
import Messages
import Metadata
import Testing
import Wire

typealias ConsumerAnswer = ConsumerGroupHeartbeatResponse

extension GroupHarness {
    static func topicID(_ number: Int) -> TopicID { TopicID(KafkaUUID(high: 1, low: UInt64(number))) }

    /// Topics with ids starting at 1, each with its number of partitions.
    func createTopics(_ counts: KeyValuePairs<String, Int>) throws {
        var image = MetadataImage()
        var offset: Offset = 0
        func apply(_ record: MetadataRecord) throws {
            try image.apply(record, at: offset, epoch: 0)
            offset = offset + 1
        }
        for (index, (name, count)) in counts.enumerated() {
            var topic = TopicRecord()
            topic.name = name
            topic.topicId = Self.topicID(index + 1)
            try apply(.topic(topic))
            for partition in 0..<count {
                var record = PartitionRecord()
                record.topicId = topic.topicId
                record.partitionId = PartitionIndex(rawValue: Int32(partition))
                record.replicas = [1]
                record.isr = [1]
                record.leader = 1
                try apply(.partition(record))
            }
        }
        self.publish(image)
    }

    static func partitions(_ partitions: [Int32], topic: Int = 1) -> [ConsumerGroupHeartbeatRequest.TopicPartitions] {
        guard !partitions.isEmpty else { return [] }
        var owned = ConsumerGroupHeartbeatRequest.TopicPartitions()
        owned.topicId = Self.topicID(topic)
        owned.partitions = partitions.map { PartitionIndex(rawValue: $0) }
        return [owned]
    }

    static func joinRequest(
        consumer member: String, topics: [String]? = ["t"], instance: String? = nil, pattern: String? = nil,
        assignor: String? = nil
    ) -> ConsumerGroupHeartbeatRequest {
        var request = ConsumerGroupHeartbeatRequest()
        request.groupId = "g"
        request.memberId = member
        request.instanceId = instance
        request.rebalanceTimeoutMs = 60_000
        request.subscribedTopicNames = topics
        request.subscribedTopicRegex = pattern
        request.serverAssignor = assignor
        request.topicPartitions = []
        return request
    }

    /// Sends a heartbeat that must be answered immediately.
    func beat(_ request: ConsumerGroupHeartbeatRequest, version: Int16 = 1) throws -> ConsumerAnswer {
        guard case .consumerHeartbeat(let response, _) = try self.ask(.consumerHeartbeat(request), version: version)
        else { throw UnexpectedAnswer() }
        return response
    }

    /// A heartbeat of an existing member.
    ///
    /// - Parameter owned: its partitions of topic 1; nil to omit the field.
    func beat(
        _ member: String, epoch: Int32, owned: [Int32]? = nil, instance: String? = nil
    ) throws -> ConsumerAnswer {
        var request = ConsumerGroupHeartbeatRequest()
        request.groupId = "g"
        request.memberId = member
        request.memberEpoch = epoch
        request.instanceId = instance
        request.topicPartitions = owned.map { Self.partitions($0) }
        return try self.beat(request)
    }

    func describeConsumers() throws -> ConsumerGroupDescribeResponse.DescribedGroup {
        guard case .describeConsumerGroup(let group) = try self.ask(.describeConsumerGroup("g")) else {
            throw UnexpectedAnswer()
        }
        return group
    }
}

struct UnexpectedAnswer: Error {}

extension ConsumerAnswer {
    /// Returns the response and fails if it contains an error.
    static func accepted(_ member: String, epoch: Int32, assigned: [Int32]?, topic: Int = 1) -> ConsumerAnswer {
        var answer = ConsumerAnswer()
        answer.memberId = member
        answer.memberEpoch = epoch
        answer.heartbeatIntervalMs = 5000
        answer.assignment = assigned.map { partitions in
            var assignment = Assignment()
            guard !partitions.isEmpty else { return assignment }
            var entry = TopicPartitions()
            entry.topicId = GroupHarness.topicID(topic)
            entry.partitions = partitions.map { PartitionIndex(rawValue: $0) }
            assignment.topicPartitions = [entry]
            return assignment
        }
        return answer
    }
}
