import Core
import Messages
import Metadata

extension Controller {
    /// The partitions of a new topic, placed automatically or as specified in the request.
    ///
    /// - Parameters:
    ///   - cloudID: the id of the topic if it is a cloud topic, which accepts any replication factor and has one replica.
    ///   - preference: the leader preference of the new topic.
    mutating func newPartitions(
        of topic: CreateTopicsRequest.CreatableTopic, storage: TopicKind, cloudID: TopicID?,
        preference: LeaderPreference, in draft: inout RecordDraft
    ) throws(ControllerError) -> [PartitionState] {
        guard topic.assignments.isEmpty else {
            return try self.assignedPartitions(of: topic, storage: storage, preference: preference, in: draft.image)
        }
        guard topic.replicationFactor == -1 || topic.replicationFactor > 0 else {
            throw ControllerError(
                .invalidReplicationFactor,
                "Replication factor must be larger than 0, or -1 to use the default value.")
        }
        guard topic.numPartitions == -1 || topic.numPartitions > 0 else {
            throw ControllerError(
                .invalidPartitions, "Number of partitions was set to an invalid non-positive value.")
        }
        let count = topic.numPartitions == -1 ? self.configuration.defaultPartitionCount : topic.numPartitions
        if let cloudID {
            return try Self.cloudPartitions(count: Int(count), of: cloudID, preference: preference, in: &draft)
        }
        let factor =
            self.chosenFactor(of: topic).map { Int($0) }
            ?? draft.image.defaultReplicationFactor(needingObjectStore: storage != .local)
        return try self.placedPartitions(
            count: Int(count), replicationFactor: factor, storage: storage, preference: preference,
            in: draft.image)
    }

    /// The replication factor that the request or `default.replication.factor` names; nil if neither does.
    func chosenFactor(of topic: CreateTopicsRequest.CreatableTopic) -> Int16? {
        topic.replicationFactor == -1 ? self.configuration.defaultReplicationFactor : topic.replicationFactor
    }

    /// Places partitions on the brokers that are neither cordoned nor decommissioned, and have an object store if the
    /// topic needs one.
    ///
    /// The first replica is in the best preferred zone of the topic that can lead. Drained zones get replicas like
    /// others, because they will lead again after they are restored. A broker that is shutting down or has shut down
    /// counts as fenced: it can get replicas, which join the ISR when it returns.
    ///
    /// - Parameter present: the existing partitions of the topic.
    mutating func placedPartitions(
        count: Int, replicationFactor: Int, storage: TopicKind, preference: LeaderPreference,
        present: [PartitionState] = [], in image: MetadataImage
    ) throws(ControllerError) -> [PartitionState] {
        let candidates = image.replicaHosts(needingObjectStore: storage != .local)
            .map { ReplicaPlacer.Candidate(id: $0.id, rack: $0.rack, isFenced: !$0.isActive) }
        var placer = ReplicaPlacer(candidates: candidates, random: SeededRandom(seed: self.random.next()))
        placer.leaderZones = preference.zones
        for partition in present { placer.count(present: partition.replicas) }
        let placements: [[NodeID]]
        do throws(ReplicaPlacer.Failure) {
            placements = try placer.place(partitions: count, replicationFactor: replicationFactor)
        } catch {
            let count = image.brokers(in: .decommissioned).count { image.brokers[$0] != nil }
            throw ControllerError(
                .invalidReplicationFactor,
                "Unable to replicate the partition \(replicationFactor) time(s): \(error.message)"
                    + (count == 0 ? "" : " \(count) decommissioned broker(s) are not counted.")
                    + (storage == .local ? "" : " A tiered topic can only use brokers with apus.cloud.store."))
        }
        // The first replica of each placement is on an active broker, so every partition has a leader.
        return placements.map { Self.newPartition(replicas: $0, preference: preference, in: image) }
    }

    private func assignedPartitions(
        of topic: CreateTopicsRequest.CreatableTopic, storage: TopicKind, preference: LeaderPreference,
        in image: MetadataImage
    ) throws(ControllerError) -> [PartitionState] {
        guard topic.replicationFactor == -1 else {
            throw ControllerError(
                .invalidRequest,
                "A manual partition assignment was specified, but replication factor was not set to -1.")
        }
        guard topic.numPartitions == -1 else {
            throw ControllerError(
                .invalidRequest, "A manual partition assignment was specified, but numPartitions was not set to -1.")
        }
        var states: [PartitionIndex: PartitionState] = [:]
        var replicationFactor: Int?
        for assignment in topic.assignments {
            guard states[assignment.partitionIndex] == nil else {
                throw ControllerError(
                    .invalidReplicaAssignment,
                    "Found multiple manual partition assignments for partition \(assignment.partitionIndex)")
            }
            states[assignment.partitionIndex] = try Self.assignedPartition(
                TopicPartition(topic: topic.name, partition: assignment.partitionIndex), to: assignment.brokerIds,
                replicationFactor: replicationFactor, storage: storage, preference: preference, in: image)
            replicationFactor = assignment.brokerIds.count
        }
        let indexes = (0..<Int32(states.count)).map { PartitionIndex($0) }
        let ordered = indexes.compactMap { states[$0] }
        guard ordered.count == states.count else {
            throw ControllerError(
                .invalidReplicaAssignment, "partitions should be a consecutive 0-based integer sequence")
        }
        return ordered
    }

    /// Validates the manual assignment of a new partition, and creates the partition.
    ///
    /// - Parameter replicationFactor: the required number of replicas; nil for any.
    static func assignedPartition(
        _ name: TopicPartition, to brokers: [NodeID], replicationFactor: Int?, storage: TopicKind,
        preference: LeaderPreference, in image: MetadataImage
    ) throws(ControllerError) -> PartitionState {
        try Self.checkAssignment(brokers, replicationFactor: replicationFactor, in: image)
        // Brokers place the partitions of `__apus_probe` themselves, by metadata that may lack a decommission.
        if name.topic == InternalTopic.probe,
            let broker = brokers.first(where: image.brokers(in: .decommissioned).contains)
        {
            throw ControllerError(
                .invalidReplicaAssignment,
                "The manual partition assignment includes broker \(broker), which is decommissioned.")
        }
        let replicas = try storage.replicas(for: brokers, preference: preference, in: image)
        let state = Self.newPartition(replicas: replicas, preference: preference, in: image)
        guard state.hasLeader else {
            throw ControllerError(
                .invalidReplicaAssignment,
                "All brokers specified in the manual partition assignment for partition \(name.partition.rawValue) are "
                    + "fenced or in controlled shutdown.")
        }
        return state
    }

    /// Validates a manual replica assignment.
    ///
    /// - Parameters:
    ///   - replicationFactor: the required number of replicas; nil for any.
    ///   - present: the replicas that the partition has. They may stay on cordoned brokers.
    static func checkAssignment(
        _ replicas: [NodeID], replicationFactor: Int?, present: [NodeID] = [], in image: MetadataImage
    ) throws(ControllerError) {
        guard !replicas.isEmpty else {
            throw ControllerError(
                .invalidReplicaAssignment, "The manual partition assignment includes an empty replica list.")
        }
        let sorted = replicas.sorted()
        for (index, replica) in sorted.enumerated() {
            guard let broker = image.brokers[replica] else {
                throw ControllerError(
                    .invalidReplicaAssignment,
                    "The manual partition assignment includes broker \(replica), but no such broker is registered.")
            }
            guard !broker.isCordoned || present.contains(replica) else {
                throw ControllerError(
                    .invalidReplicaAssignment,
                    "The manual partition assignment includes broker \(replica), but all its log directories are cordoned."
                )
            }
            guard index == 0 || sorted[index - 1] != replica else {
                throw ControllerError(
                    .invalidReplicaAssignment,
                    "The manual partition assignment includes the broker \(replica) more than once.")
            }
        }
        if let replicationFactor, replicationFactor != replicas.count {
            throw ControllerError(
                .invalidReplicaAssignment,
                "The manual partition assignment includes a partition with \(replicas.count) replica(s), but this is "
                    + "not consistent with previous partitions, which have \(replicationFactor) replica(s).")
        }
    }

    /// Creates a partition: active replicas are in sync, and the first of them in order of preference leads.
    static func newPartition(
        replicas: [NodeID], preference: LeaderPreference, in image: MetadataImage
    ) -> PartitionState {
        let isr = replicas.filter { image.isActive($0) }
        return PartitionState(
            replicas: replicas,
            directories: replicas.map { image.brokers[$0]?.defaultDirectory ?? DirectoryID.unassigned },
            isr: isr, leader: preference.preferredLeader(of: isr, brokers: image.brokers))
    }
}
