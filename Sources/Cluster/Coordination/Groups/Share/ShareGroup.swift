import Core
import Messages
import Metadata

/// A share group (KIP-932). Its members share partitions, and the leaders of the partitions hand out the records.
///
/// The epochs work as in a consumer group. But a member takes its new target at once, because it need not wait until
/// others have given up the partitions. Only partitions that have a state in the share coordinator are assigned.
///
/// Only `apply` changes the state that is in the log.
///
/// Unlike in Kafka:
/// - A failed or overdue initialization is retried in a new epoch, so that a late request cannot reset a state in use.
/// - A deletion or reset gets COORDINATOR_LOAD_IN_PROGRESS while the topic's state changes, so that neither overtakes
///   the other.
struct ShareGroup: Sendable {
    let id: GroupID
    private(set) var epoch: Int32 = 1
    /// Kafka's hash of the metadata of the subscribed topics.
    private(set) var metadataHash: Int64 = 0
    /// The epoch of the target assignment and the time of its computation; the time is 0 if there was no computation.
    private(set) var targetEpoch: Int32 = 1
    private(set) var targetTimestamp: Timestamp = 0
    /// The members by id.
    private(set) var members: [String: ShareMember] = [:]
    /// The target assignments by member id.
    private(set) var targets: [String: PartitionsByTopic] = [:]
    private(set) var subscriptions = SubscriptionCounts()
    private(set) var topics = ShareTopics()

    /// The revision of the topic catalog at which the epoch, the target and `topics` needed no change. Heartbeats skip
    /// these checks until the catalog or the group changes. Not stored in the log.
    var settledRevision: Int64?
    /// The ids of the members whose heartbeat is overdue. Not stored in the log.
    var overdue: Set<String> = []

    init(_ id: GroupID) {
        self.id = id
    }

    var isEmpty: Bool { self.members.isEmpty }

    var stateName: String { self.isEmpty ? "Empty" : "Stable" }

    /// `topics`, with those that were created while a member subscribed to their name.
    ///
    /// A topic that exists is stored with the subscription, and stays while that lasts. So every other one is newer than
    /// the subscription, unless it has come back from the bin.
    func currentTopics(_ image: MetadataImage) -> ShareTopics {
        var topics = self.topics
        topics.addCreated(self.subscribedTopics(image).filter { image.undeletedEpoch(of: $0) == nil })
        return topics
    }

    func subscribedTopics(_ image: MetadataImage) -> Set<TopicID> {
        Set(self.subscriptions.names.keys.compactMap { image.topicIDs[$0] })
    }

    /// The members in an order that does not depend on hashing.
    var sortedMembers: [ShareMember] { self.members.values.sorted { $0.id < $1.id } }

    /// The group as returned by ShareGroupDescribe, without deleted topics.
    func description(_ image: MetadataImage) -> ShareGroupDescribeResponse.DescribedGroup {
        var description = ShareGroupDescribeResponse.DescribedGroup()
        description.groupId = self.id.text
        description.groupState = self.stateName
        description.groupEpoch = self.epoch
        description.assignmentEpoch = self.targetEpoch
        description.assignorName = SimpleAssignment.name
        description.members = self.sortedMembers.map { $0.description(image) }
        return description
    }
}

/// A member of a share group, as stored in its two records: its subscription and its current assignment.
struct ShareMember: Equatable, Sendable {
    let id: String
    var metadata = ShareGroupMemberMetadataValue()
    /// 0 until the member has received its first response.
    var epoch: Int32 = 0
    /// The member may still send this epoch if the response with the new one was lost.
    var previousEpoch: Int32 = 0
    var assigned = PartitionsByTopic()

    /// Creates a member without a subscription.
    init(id: String) {
        self.id = id
        self.metadata.rackId = nil
    }

    /// Sorted and unique.
    var topicNames: [String] { self.metadata.subscribedTopicNames }

    /// Takes the fields of a heartbeat. Null means that a field has not changed.
    mutating func update(_ request: ShareGroupHeartbeatRequest, _ caller: GroupCaller) {
        self.metadata.rackId = request.rackId ?? self.metadata.rackId
        self.metadata.subscribedTopicNames = request.subscribedTopicNames.map { Set($0).sorted() } ?? self.topicNames
        self.metadata.clientId = caller.clientID
        self.metadata.clientHost = caller.clientHost
    }

    fileprivate func description(_ image: MetadataImage) -> ShareGroupDescribeResponse.Member {
        var member = ShareGroupDescribeResponse.Member()
        member.memberId = self.id
        member.rackId = self.metadata.rackId
        member.memberEpoch = self.epoch
        member.clientId = self.metadata.clientId
        member.clientHost = self.metadata.clientHost
        member.subscribedTopicNames = self.topicNames
        member.assignment.topicPartitions = self.assigned.named(in: image).map { topic, partitions in
            var entry = ShareGroupDescribeResponse.TopicPartitions()
            entry.topicId = topic.id
            entry.topicName = topic.name
            entry.partitions = partitions
            return entry
        }
        return member
    }
}

// MARK: - The log

extension ShareGroup {
    mutating func apply(_ value: ShareGroupMetadataValue) {
        self.epoch = value.epoch
        self.metadataHash = value.metadataHash
        self.settledRevision = nil
    }

    mutating func apply(_ value: ShareGroupTargetAssignmentMetadataValue) {
        self.targetEpoch = value.assignmentEpoch
        self.targetTimestamp = value.assignmentTimestamp
        self.settledRevision = nil
    }

    mutating func apply(_ value: ShareGroupStatePartitionMetadataValue?) {
        self.topics = value.map(ShareTopics.init) ?? ShareTopics()
        self.settledRevision = nil
    }

    mutating func apply(_ value: ShareGroupMemberMetadataValue?, ofMember id: String) {
        let before = self.members.removeValue(forKey: id)
        self.subscriptions.remove(names: before?.topicNames ?? [])
        guard let value else {
            self.overdue.remove(id)
            return
        }
        var member = before ?? ShareMember(id: id)
        member.metadata = value
        // Kafka stores the names in the order of a hash table.
        member.metadata.subscribedTopicNames = Set(value.subscribedTopicNames).sorted()
        self.members[id] = member
        self.subscriptions.add(names: member.topicNames)
    }

    mutating func apply(_ value: ShareGroupCurrentMemberAssignmentValue?, ofMember id: String) {
        // Compaction may have removed the earlier subscription of a member that has a later one.
        guard var member = self.members[id] ?? value.map({ _ in ShareMember(id: id) }) else { return }
        member.epoch = value?.memberEpoch ?? 0
        member.previousEpoch = value?.previousMemberEpoch ?? 0
        member.assigned = PartitionsByTopic((value?.assignedPartitions ?? []).map { ($0.topicId, $0.partitions) })
        self.members[id] = member
    }

    mutating func apply(_ value: ShareGroupTargetAssignmentMemberValue?, ofMember id: String) {
        self.targets[id] = value.map { PartitionsByTopic($0.topicPartitions.map { ($0.topicId, $0.partitions) }) }
    }
}
