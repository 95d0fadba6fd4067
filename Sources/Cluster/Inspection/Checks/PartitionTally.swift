import Core
import Metadata

/// The partitions with missing replicas, by the broker that is missing.
struct PartitionTally {
    /// A number of partitions, and the first few by name. Those of users come before internal ones.
    struct Affected {
        private(set) var count = 0
        private(set) var examples: [TopicPartition] = []

        mutating func add(_ partition: TopicPartition) {
            self.count += 1
            guard self.examples.count < 3 || self.examples.last.map({ Self.precedes(partition, $0) }) == true else {
                return
            }
            self.examples = Array((self.examples + [partition]).sorted(by: Self.precedes).prefix(3))
        }

        private static func precedes(_ first: TopicPartition, _ second: TopicPartition) -> Bool {
            let (isFirstInternal, isSecondInternal) = (
                InternalTopic.isInternal(first.topic), InternalTopic.isInternal(second.topic)
            )
            return isFirstInternal == isSecondInternal ? first < second : isSecondInternal
        }

        /// `12 partitions are offline: ...`; nil if there are none.
        func sentence(_ state: String) -> String? {
            guard self.count > 0 else { return nil }
            return "\(Wording.count(self.count, "partition")) \(self.count == 1 ? "is" : "are") \(state): "
                + Wording.list(self.examples.map(Wording.partition), total: self.count)
        }
    }

    struct Damage {
        var offline = Affected()
        var belowMinimum = Affected()
        var underReplicated = Affected()
        /// Whether producers are refused by a partition that should survive the loss of one replica. Any account can create
        /// one that does not, and each restart would then be an alarm.
        var isUrgent = false

        /// Whether producers are refused.
        var isBlocking: Bool { self.offline.count + self.belowMinimum.count > 0 }
        var count: Int { self.offline.count + self.belowMinimum.count + self.underReplicated.count }
        var topics: [String] {
            Set([self.offline, self.belowMinimum, self.underReplicated].flatMap(\.examples).map(\.topic)).sorted()
        }

        /// The worst first.
        var sentences: [String] {
            [
                self.offline.sentence("offline"), self.belowMinimum.sentence("below min.insync.replicas"),
                self.underReplicated.sentence("under-replicated"),
            ].compactMap(\.self)
        }
    }

    private(set) var damage: [NodeID: Damage] = [:]
    /// Partitions whose replicas are so placed that the loss of one zone takes them below their minimum.
    private(set) var atZoneRisk = Affected()
    /// Partitions with two replicas and a minimum of two.
    private(set) var withoutSpare = Affected()
    private(set) var replicaHolders: Set<NodeID> = []

    /// - Parameter minInsyncReplicas: for topics without a value in the metadata.
    init(_ image: MetadataImage, minInsyncReplicas fallback: Int) {
        let hasZones = ZoneRisk.isMeaningful(image.brokers.values.lazy.map(\.rack))
        let zones = image.brokers.compactMapValues(\.rack)
        for (_, topic) in image.topics {
            let configured =
                image.dynamicValue(topic: topic.name, key: "min.insync.replicas").flatMap { Int($0) } ?? fallback
            for (index, state) in zip(topic.partitionIndexes, topic.partitions) {
                if self.replicaHolders.count < image.brokers.count { self.replicaHolders.formUnion(state.replicas) }
                let minimum = min(configured, state.replicationFactor)
                let name = TopicPartition(topic: topic.name, partition: index)
                if !state.hasLeader || state.isr.count < state.replicas.count {
                    self.add(name, state, minimum: minimum)
                }
                if minimum == 2, state.replicas.count == 2 { self.withoutSpare.add(name) }
                // No placement helps a topic that needs all its replicas. Internal topics show if that is the cluster's default.
                let needed = InternalTopic.isInternal(topic.name) ? 1 : minimum
                if hasZones, state.replicas.count > needed, !state.isReassigning,
                    ZoneRisk.isAtRisk(isr: state.replicas, minInsyncReplicas: minimum, zone: { zones[$0] })
                {
                    self.atZoneRisk.add(name)
                }
            }
        }
    }

    private mutating func add(_ name: TopicPartition, _ state: PartitionState, minimum: Int) {
        let isBlocked = !state.hasLeader || state.isr.count < minimum
        let isUrgent = isBlocked && (state.replicationFactor > minimum || InternalTopic.isInternal(name.topic))
        for replica in state.replicas where !state.addingReplicas.contains(replica) {
            if !state.hasLeader {
                self.damage[replica, default: Damage()].offline.add(name)
            } else if state.isr.contains(replica) {
                continue
            } else if state.isr.count < minimum {
                self.damage[replica, default: Damage()].belowMinimum.add(name)
            } else {
                self.damage[replica, default: Damage()].underReplicated.add(name)
            }
            if isUrgent { self.damage[replica]?.isUrgent = true }
        }
    }
}
