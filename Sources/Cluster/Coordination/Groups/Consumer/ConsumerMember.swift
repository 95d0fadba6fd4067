import Core
import Messages
import Wire

/// A member of a consumer group, as stored in its two records: its subscription and its current assignment.
struct ConsumerMember: ReconcilingMember, Equatable, Sendable {
    /// The progress of the member towards its target assignment.
    enum State: Int8, Sendable {
        /// The member has the target assignment of its epoch.
        case stable = 0
        /// The member must revoke partitions before it can move to the next epoch.
        case unrevoked = 1
        /// The member waits for partitions that other members still own.
        case unreleased = 2
        /// A state written by a later version. The member must rejoin.
        case unknown = 127
    }

    /// The epoch of a static member that left temporarily.
    static let awayEpoch: Int32 = -2

    let id: String
    /// The subscribed topic names are sorted and unique.
    var metadata: ConsumerGroupMemberMetadataValue
    /// 0 until the member has received its first response.
    var epoch: Int32 = 0
    /// The previous epoch. The member may still send it if the response with the new epoch was lost.
    var previousEpoch: Int32 = 0
    var state = State.stable
    var assigned = OwnedPartitions()
    /// Partitions that are being revoked. The member may still consume them.
    var revoking = OwnedPartitions()

    /// Creates a member without a subscription.
    init(id: String) {
        self.id = id
        self.metadata = ConsumerGroupMemberMetadataValue()
        self.metadata.instanceId = nil
        self.metadata.rackId = nil
        self.metadata.serverAssignor = nil
        self.metadata.classicMemberMetadata = nil
    }

    /// Creates the successor of a static member that returned with a new member id. It keeps the assignment.
    init(replacing member: ConsumerMember, id: String) {
        self.id = id
        self.metadata = member.metadata
        self.state = member.state
        self.assigned = member.assigned
        self.revoking = member.revoking
    }

    /// The subscribed topic regular expression; empty if the member has none.
    var pattern: String { self.metadata.subscribedTopicRegex ?? "" }

    var instanceID: String? { self.metadata.instanceId }

    /// The metadata of the member's JoinGroup request; nil if the member uses the consumer protocol.
    var classic: ConsumerGroupMemberMetadataValue.ClassicMemberMetadata? {
        // Records written before this field existed are decoded with an empty value.
        self.metadata.classicMemberMetadata.flatMap { $0.supportedProtocols.isEmpty ? nil : $0 }
    }

    var usesClassicProtocol: Bool { self.classic != nil }

    var rebalanceTimeout: Interval { .milliseconds(Int64(max(self.metadata.rebalanceTimeoutMs, 0))) }

    func isReconciled(to targetEpoch: Int32) -> Bool { self.state == .stable && self.epoch == targetEpoch }

    /// Takes the fields of a heartbeat. Null and -1 mean that a field has not changed, unless the member joins.
    mutating func update(_ request: ConsumerGroupHeartbeatRequest, _ caller: GroupCaller) {
        if request.memberEpoch == 0 { self.metadata = ConsumerMember(id: self.id).metadata }
        if let instance = request.instanceId { self.metadata.instanceId = instance }
        if let rack = request.rackId { self.metadata.rackId = rack }
        if request.rebalanceTimeoutMs != -1 { self.metadata.rebalanceTimeoutMs = request.rebalanceTimeoutMs }
        if let assignor = request.serverAssignor { self.metadata.serverAssignor = assignor }
        if let names = request.subscribedTopicNames { self.metadata.subscribedTopicNames = Set(names).sorted() }
        if let pattern = request.subscribedTopicRegex { self.metadata.subscribedTopicRegex = pattern }
        self.metadata.clientId = caller.clientID
        self.metadata.clientHost = caller.clientHost
        self.metadata.classicMemberMetadata = nil
    }

    mutating func enter(_ epoch: Int32) {
        self.previousEpoch = self.epoch
        self.epoch = epoch
    }
}

// MARK: - Records

extension ConsumerMember {
    /// The current assignment as a record value.
    var assignmentValue: ConsumerGroupCurrentMemberAssignmentValue {
        var value = ConsumerGroupCurrentMemberAssignmentValue()
        value.memberEpoch = self.epoch
        value.previousMemberEpoch = self.previousEpoch
        value.state = self.state.rawValue
        value.assignedPartitions = self.assigned.stored
        value.partitionsPendingRevocation = self.revoking.stored
        return value
    }

    mutating func apply(_ value: ConsumerGroupCurrentMemberAssignmentValue) {
        self.epoch = value.memberEpoch
        self.previousEpoch = value.previousMemberEpoch
        self.state = State(rawValue: value.state) ?? .unknown
        self.assigned = OwnedPartitions(value.assignedPartitions, epoch: value.memberEpoch)
        self.revoking = OwnedPartitions(value.partitionsPendingRevocation, epoch: value.memberEpoch)
    }
}

extension OwnedPartitions {
    private typealias Stored = ConsumerGroupCurrentMemberAssignmentValue.TopicPartitions

    /// - Parameter epoch: the assignment epoch for records without one, which versions before Kafka 4.3 write.
    fileprivate init(_ stored: [ConsumerGroupCurrentMemberAssignmentValue.TopicPartitions], epoch: Int32) {
        for topic in stored {
            let epochs = topic.assignmentEpochs ?? []
            let hasEpochs = epochs.count == topic.partitions.count
            for (index, partition) in topic.partitions.enumerated() {
                self[topic.topicId][partition] = hasEpochs ? epochs[index] : epoch
            }
        }
    }

    fileprivate var stored: [ConsumerGroupCurrentMemberAssignmentValue.TopicPartitions] {
        self.topics.sorted { $0.key < $1.key }.map { topic, epochs in
            let partitions = epochs.sorted { $0.key < $1.key }
            var stored = Stored()
            stored.topicId = topic
            stored.partitions = partitions.map(\.key)
            stored.assignmentEpochs = partitions.map(\.value)
            return stored
        }
    }
}
