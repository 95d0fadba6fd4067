import ApusCore
import ClusterMetadata
import KafkaProtocol
import KafkaStoredMessages
import StateMachine

extension Controller {
    /// Creates the mirror of a topic of the source, or gives the mirror the source's partitions and configs.
    mutating func follow(
        _ source: FollowedTopic, of link: MirrorLink, in draft: inout RecordDraft, context: ControllerContext
    ) throws(ControllerError) {
        guard draft.records.count <= RecordDraft.userRecordsMax / 2 else {
            throw ControllerError(.throttlingQuotaExceeded, "it waits for the topics before it")
        }
        guard let topic = draft.image.topic(named: source.name) else {
            return try self.createMirror(source, of: link, in: &draft, context: context)
        }
        guard let mirror = draft.image.mirrorTopic(named: topic.name), mirror.link == link.name, mirror.isFollowing,
            mirror.mayBeCopy(of: source.sourceID)
        else { throw ControllerError(.topicAlreadyExists, "a topic of this name exists here, and is not its mirror") }

        let ownConfigs = draft.image.configuration(of: .topic(topic.name))
        try draft.update(mirror.following(source, ownConfigs: ownConfigs), ofTopic: topic.name)
        if Int(source.partitionCount) > topic.partitions.count {
            var growth = CreatePartitionsRequest.CreatePartitionsTopic()
            growth.name = topic.name
            growth.assignments = nil
            growth.count = min(source.partitionCount, Int32(topic.partitions.count + MirrorChange.partitionsMax))
            var charge = context.charge(strictFrom: 0)
            try self.addPartitions(growth, to: &draft, charge: &charge)
        }
        if let configs = source.configsByName {
            try self.write(ConfigurationChange(of: .topic(topic.name), setting: configs, in: draft.image), in: &draft)
        }
    }

    /// The topic gets its mirror state in the same batch, so clients can never write to it before its promotion.
    private mutating func createMirror(
        _ source: FollowedTopic, of link: MirrorLink, in draft: inout RecordDraft, context: ControllerContext
    ) throws(ControllerError) {
        try draft.checkBrokersCanMirror()
        // The name may also collide with a topic that this command has just created.
        var collisions = self.collisions
        let key = TopicName.collisionKey(source.name)
        for case .topic(let other) in draft.records where TopicName.collisionKey(other.name) == key {
            collisions[key] = [other.name]
        }
        var charge = context.charge(strictFrom: 0)
        _ = try self.createPlaced(source.creation(by: link), in: &draft, collisions: &collisions, charge: &charge)
        let mirror = MirrorTopic(
            link: link.name, sourceID: source.sourceID, followsConfigs: source.configs != nil, at: context.time)
        draft.append(.config(mirror.record(topic: source.name)))
    }
}

extension FollowedTopic {
    fileprivate var configsByName: [String: String]? {
        self.configs?.reduce(into: [String: String]()) { $0[$1.name] = $1.value }
    }

    fileprivate func creation(by link: MirrorLink) -> CreateTopicsRequest.CreatableTopic {
        // Our default retention would delete at the promotion what the source has kept.
        var configs = self.configsByName ?? ["retention.ms": "-1", "retention.bytes": "-1"]
        configs.merge(link.storageConfigs) { _, storage in storage }
        var topic = CreateTopicsRequest.CreatableTopic()
        topic.name = self.name
        topic.numPartitions = min(max(self.partitionCount, 1), Int32(MirrorChange.partitionsMax))
        topic.replicationFactor = Int16(clamping: link.replicationFactor ?? -1)
        topic.configs = configs.map { name, value in
            var config = CreateTopicsRequest.CreatableTopicConfig()
            config.name = name
            config.value = value
            return config
        }
        return topic
    }
}

extension MirrorTopic {
    /// The state after the source has described the topic. `ownConfigs` are the configs of the mirror until now.
    fileprivate func following(_ source: FollowedTopic, ownConfigs: [String: String]) -> MirrorTopic {
        var next = self
        if self.sourceID == .zero { next.sourceID = source.sourceID }
        if source.configs != nil { next.followsConfigs = true }
        let oldRetention = ownConfigs["delete.retention.ms"].flatMap { Int64($0) }
        let newRetention = source.configsByName?["delete.retention.ms"].flatMap { Int64($0) }
        let latest = max(self.safeSince, source.safeSince ?? Timestamp.none)
        next.safeSince = Self.safeSince(latest, keeping: oldRetention, then: newRetention)
        return next
    }
}
