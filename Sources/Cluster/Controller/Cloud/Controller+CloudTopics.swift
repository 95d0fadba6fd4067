import Core
import Metadata

/// What a topic needs of the brokers that get its replicas.
enum TopicKind {
    case local
    /// Each replica needs an object store.
    case tiered
    /// There is one replica, and it needs an object store.
    case cloud

    init(_ configs: [String: String]) {
        if CloudConfigKey.isCloud(configs[CloudConfigKey.storage]) {
            self = .cloud
        } else {
            self = CloudConfigKey.needsObjectStore(configs) ? .tiered : .local
        }
    }

    /// The replicas of a new partition for a manual assignment. A cloud partition needs only the first that is active.
    func replicas(
        for assignment: [NodeID], preference: LeaderPreference, in image: MetadataImage
    ) throws(ControllerError) -> [NodeID] {
        try self.check(assignment, in: image)
        guard self == .cloud else { return assignment }
        let ordered = preference.ordered(assignment, brokers: image.brokers)
        return ordered.first(where: image.isActive).map { [$0] } ?? assignment
    }

    /// Checks that those of the brokers that are registered can have replicas.
    func check(_ brokers: [NodeID], in image: MetadataImage) throws(ControllerError) {
        guard self != .local, let broker = brokers.first(where: { image.brokers[$0]?.hasObjectStore == false })
        else { return }
        throw ControllerError(
            .invalidReplicaAssignment,
            "Broker \(broker) has no object store, so it cannot have replicas of tiered and cloud topics. Set "
                + "apus.cloud.store on it.")
    }
}

extension Controller {
    /// Writes the kind of a new topic into its configs if it is a cloud topic, so that it does not follow the default.
    func fixStorage(in configs: inout [String: String], of topic: String) throws(ControllerError) {
        let fallback =
            self.image.dynamicValue(broker: self.configuration.nodeID, key: CloudConfigKey.defaultStorage)
            ?? self.configuration.defaultStorage
        let isInternal = InternalTopic.isInternal(topic) || topic.hasPrefix("__apus_")
        guard CloudConfigKey.isCloud(configs[CloudConfigKey.storage] ?? (isInternal ? nil : fallback)) else { return }
        guard !isInternal else {
            throw ControllerError(.invalidConfig, "The internal topic \(topic) cannot be a cloud topic.")
        }
        guard self.image.brokers.values.contains(where: \.hasObjectStore) else {
            throw ControllerError(
                .invalidConfig,
                "A cloud topic needs a broker with an object store. Set apus.cloud.store on the brokers, or create the "
                    + "topic with apus.storage=local.")
        }
        configs[CloudConfigKey.storage] = CloudConfigKey.cloud
    }

    /// Checks new configs of a topic: its kind stays, and all of its replicas can be tiered if it becomes tiered.
    static func checkStorage(
        of topic: TopicImage, changingFrom old: [String: String], to new: [String: String], in image: MetadataImage
    ) throws(ControllerError) {
        let (before, after) = (TopicKind(old), TopicKind(new))
        guard (before == .cloud) == (after == .cloud) else {
            throw ControllerError(
                .invalidConfig,
                "apus.storage is fixed when a topic is created. Create another topic and copy the records.")
        }
        guard before == .local, after == .tiered else { return }
        do {
            for state in topic.partitions { try after.check(state.replicas, in: image) }
        } catch {
            throw ControllerError(.invalidConfig, error.message)
        }
    }

    /// Places new partitions of a cloud topic.
    ///
    /// - Parameter topic: the id of the topic, which need not exist yet.
    static func cloudPartitions(
        count: Int, of topic: TopicID, preference: LeaderPreference, in draft: inout RecordDraft
    ) throws(ControllerError) -> [PartitionState] {
        let eligibility = draft.eligibility
        let owners = draft.withOwners { owners in
            let candidates = owners.candidates(eligibility, preference)
            return (0..<count).compactMap { _ -> NodeID? in
                guard let owner = owners.lightest(of: candidates, for: topic) else { return nil }
                owners.count(1, of: topic, for: owner)
                return owner
            }
        }
        guard owners.count == count else {
            throw ControllerError(
                .invalidReplicationFactor, "All brokers with an object store are fenced or in controlled shutdown.")
        }
        return owners.map { Self.newPartition(replicas: [$0], preference: preference, in: draft.image) }
    }
}
