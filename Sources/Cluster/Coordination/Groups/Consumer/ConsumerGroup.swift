import Core
import Messages

/// A group with the consumer protocol (KIP-848). The coordinator assigns partitions, and members receive them in
/// heartbeat responses.
///
/// Every change of members, subscriptions or topics increments the group epoch. A target assignment is computed for the
/// latest epoch, and each member moves to it independently:
///
///     stable, unreleased -> unrevoked    the member must revoke partitions
///     unrevoked          -> unreleased   the member revoked them, but others still own some of its new partitions
///     unrevoked          -> stable       the member revoked them and has all of its new partitions
///     unreleased         -> stable       the other members revoked them
///
/// The whole state is in the log and is changed only by `apply`. Members are therefore not affected by a coordinator
/// change.
struct ConsumerGroup: ReconcilingGroup, Sendable {
    /// The topics that matched a regular expression when it was resolved.
    struct ResolvedPattern: Equatable, Sendable {
        var topics: Set<String>
        /// The offset of the metadata that the regular expression was matched against.
        var version: Int64
        var timestamp: Timestamp
    }

    let id: GroupID
    private(set) var epoch: Int32 = 1
    /// Kafka's hash of the metadata of the subscribed topics.
    private(set) var metadataHash: Int64 = 0
    /// The epoch of the target assignment and the time of its computation; the time is 0 if there was no computation.
    private(set) var targetEpoch: Int32 = 1
    private(set) var targetTimestamp: Timestamp = 0
    /// The members by id.
    private(set) var members: [String: ConsumerMember] = [:]
    /// The target assignments by member id.
    private(set) var targets: [String: PartitionsByTopic] = [:]
    /// The ids of static members by their instance ids.
    private(set) var instances: [String: String] = [:]
    private(set) var subscriptions = SubscriptionCounts()
    private(set) var patterns: [String: ResolvedPattern] = [:]
    /// The newest version and time of `patterns`.
    private(set) var lastResolution: (version: Int64, timestamp: Timestamp) = (-1, -1)
    /// The current owner of each partition, including owners that have yet to revoke it.
    private var owners: [TopicIDPartition: String] = [:]
    /// Whether the log contains a topic metadata record of a broker before version 4.1. It is deleted with the next
    /// epoch.
    private(set) var hasTopicsRecord = false

    /// The revision of the topic catalog that the hash was checked against. Not stored in the log.
    var checkedRevision: Int64 = -1
    /// The time until which the coordinator waits for resolved regular expressions. Not stored in the log.
    var resolutionDeadline = Instant(nanoseconds: .min)

    init(_ id: GroupID) {
        self.id = id
    }

    /// Empty, Assigning, Reconciling or Stable.
    var stateName: String {
        if self.isEmpty { return "Empty" }
        if GroupEpoch.has(self.epoch, passed: self.targetEpoch) { return "Assigning" }
        return self.members.values.allSatisfy { $0.isReconciled(to: self.targetEpoch) } ? "Stable" : "Reconciling"
    }

    func isOwned(_ partition: TopicIDPartition) -> Bool { self.owners[partition] != nil }

    func isSubscribed(to topic: String) -> Bool {
        self.subscriptions.names[topic] != nil || self.patterns.values.contains { $0.topics.contains(topic) }
    }

    /// The topics that members subscribe to by name or by a resolved regular expression.
    func topics(of subscriptions: SubscriptionCounts) -> Set<String> {
        var topics = Set(subscriptions.names.keys)
        for pattern in subscriptions.patterns.keys { topics.formUnion(self.patterns[pattern]?.topics ?? []) }
        return topics
    }
}

// MARK: - The log

extension ConsumerGroup {
    mutating func apply(_ value: ConsumerGroupMetadataValue) {
        self.epoch = value.epoch
        self.metadataHash = value.metadataHash
    }

    mutating func apply(_ value: ConsumerGroupTargetAssignmentMetadataValue) {
        self.targetEpoch = value.assignmentEpoch
        self.targetTimestamp = value.assignmentTimestamp
    }

    mutating func applyTopicsRecord(isTombstone: Bool) { self.hasTopicsRecord = !isTombstone }

    mutating func apply(_ value: ConsumerGroupMemberMetadataValue?, ofMember id: String) {
        let before = self.members.removeValue(forKey: id)
        if let before {
            self.subscriptions.remove(before)
            if let instance = before.instanceID, self.instances[instance] == id { self.instances[instance] = nil }
        }
        guard let value else {
            if let before { self.disown(before) }
            return
        }
        var member = before ?? ConsumerMember(id: id)
        member.metadata = value.detached
        self.members[id] = member
        self.subscriptions.add(member)
        if let instance = member.instanceID { self.instances[instance] = id }
    }

    mutating func apply(_ value: ConsumerGroupCurrentMemberAssignmentValue?, ofMember id: String) {
        guard var member = self.members.removeValue(forKey: id) ?? (value == nil ? nil : ConsumerMember(id: id)) else {
            return
        }
        self.disown(member)
        // Without a record the member has no assignment and starts again.
        member.apply(value ?? ConsumerGroupCurrentMemberAssignmentValue())
        for partition in member.assigned.all { self.owners[partition] = id }
        for partition in member.revoking.all { self.owners[partition] = id }
        self.members[id] = member
    }

    /// Removes the member as owner of its partitions, except those that another member owns by now.
    private mutating func disown(_ member: ConsumerMember) {
        for partition in member.assigned.all where self.owners[partition] == member.id { self.owners[partition] = nil }
        for partition in member.revoking.all where self.owners[partition] == member.id { self.owners[partition] = nil }
    }

    mutating func apply(_ value: ConsumerGroupTargetAssignmentMemberValue?, ofMember id: String) {
        self.targets[id] = value.map { PartitionsByTopic($0.topicPartitions.map { ($0.topicId, $0.partitions) }) }
    }

    mutating func apply(_ value: ConsumerGroupRegularExpressionValue?, ofPattern pattern: String) {
        guard let value else {
            self.patterns[pattern] = nil
            if self.patterns.isEmpty { self.lastResolution = (-1, -1) }
            return
        }
        self.patterns[pattern] = ResolvedPattern(
            topics: Set(value.topics), version: value.version, timestamp: value.timestamp)
        self.lastResolution = (
            max(self.lastResolution.version, value.version), max(self.lastResolution.timestamp, value.timestamp)
        )
    }
}

extension ConsumerGroupMemberMetadataValue {
    /// A copy with its own storage.
    fileprivate var detached: ConsumerGroupMemberMetadataValue {
        guard var classic = self.classicMemberMetadata else { return self }
        for index in classic.supportedProtocols.indices {
            classic.supportedProtocols[index].metadata = classic.supportedProtocols[index].metadata.detached
        }
        var detached = self
        detached.classicMemberMetadata = classic
        return detached
    }
}
