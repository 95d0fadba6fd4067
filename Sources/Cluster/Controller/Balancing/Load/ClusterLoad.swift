package import Core
package import Metadata

/// The input of the planner: the brokers of a cluster, and the replicas on them with their sizes.
package struct ClusterLoad: Equatable, Sendable {
    /// Ascending by id. Includes unregistered brokers that have replicas.
    package var brokers: [Broker]
    /// Ascending by name.
    package var topics: [Topic]

    package struct Broker: Equatable, Sendable {
        package var id: NodeID
        /// `broker.rack`. Brokers without one form one zone.
        package var zone: String?
        /// Whether it is unfenced, is not shutting down, and has reported its sizes.
        package var isUp: Bool
        package var isRegistered = true
        /// Whether all of its log directories are cordoned.
        package var isCordoned = false
        package var hasOfflineDirectory = false
        package var isDecommissioned = false
        /// Whether it has been down for `apus.balancer.dead.ms`.
        package var isDead = false
        /// False if it is known to lack `apus.cloud.store`.
        package var hasObjectStore = true
        /// Nil if it is unknown.
        package var disk: DiskSpace?

        package init(id: NodeID, zone: String?, isUp: Bool) {
            self.id = id
            self.zone = zone
            self.isUp = isUp
        }
    }

    package struct Topic: Equatable, Sendable {
        package var name: String
        package var id: TopicID
        package var preference: LeaderPreference
        /// By index.
        package var partitions: [Partition]
        /// The controller moves the partitions of a cloud topic, so plans leave them out.
        package var isCloud: Bool
        /// Whether only brokers with an object store can have its replicas.
        package var needsObjectStore: Bool
        /// Whether its partitions gain replicas, up to the default replication factor.
        package var isGrowing = false

        package init(
            name: String, id: TopicID, preference: LeaderPreference, partitions: [Partition], isCloud: Bool = false,
            needsObjectStore: Bool = false
        ) {
            self.needsObjectStore = needsObjectStore
            self.isCloud = isCloud
            self.name = name
            self.id = id
            self.preference = preference
            self.partitions = partitions
        }
    }

    package struct Partition: Equatable, Sendable {
        /// Includes the replicas that a reassignment adds and removes.
        package var replicas: [NodeID]
        package var isr: [NodeID]
        /// -1 if there is none.
        package var leader: NodeID
        package var adding: [NodeID] = []
        package var removing: [NodeID] = []
        /// Replicas that arrived less than `apus.balancer.rest.ms` ago.
        package var resting: [NodeID] = []
        /// The size of the leader's log, or of the largest replica if that is unknown.
        package var bytes: Int64 = 0
        /// What the smallest of the added replicas still has to copy.
        package var missingBytes: Int64 = 0
        /// During a reassignment, the replicas that their brokers have not reported.
        package var unreported: [NodeID] = []

        package init(replicas: [NodeID], isr: [NodeID], leader: NodeID) {
            self.replicas = replicas
            self.isr = isr
            self.leader = leader
        }

        package var isReassigning: Bool { !self.adding.isEmpty || !self.removing.isEmpty }

        /// See `PartitionState.awaitedReplicas`.
        var awaited: [NodeID] { self.adding.filter { !self.removing.contains($0) } }
    }

    /// - Parameters:
    ///   - brokers: the registered brokers.
    ///   - decommissioned: the value of `apus.brokers.decommissioned`.
    package init(brokers: [Broker], topics: [Topic], decommissioned: Set<NodeID>) {
        self.brokers = brokers
        self.topics = topics.sorted { $0.name < $1.name }
        var known = Set(brokers.map(\.id))
        for topic in topics {
            for partition in topic.partitions {
                for replica in partition.replicas where !known.contains(replica) {
                    known.insert(replica)
                    var broker = Broker(id: replica, zone: nil, isUp: false)
                    broker.isRegistered = false
                    self.brokers.append(broker)
                }
            }
        }
        self.brokers.sort { $0.id < $1.id }
        self.decommission(decommissioned)
    }

    /// The cluster of a metadata image, without sizes.
    package init(_ image: MetadataImage) {
        let topics = image.topics.values.map { topic in
            Topic(
                name: topic.name, id: topic.id, preference: image.leaderPreference(ofTopic: topic.name),
                partitions: topic.partitions.map { state in
                    var partition = Partition(replicas: state.replicas, isr: state.isr, leader: state.leader)
                    partition.adding = state.addingReplicas
                    partition.removing = state.removingReplicas
                    return partition
                }, isCloud: image.isCloudTopic(topic.name), needsObjectStore: image.needsObjectStore(topic: topic.name))
        }
        self.init(
            brokers: image.brokers.values.map(Broker.init), topics: topics,
            decommissioned: image.brokers(in: .decommissioned))
    }

    package func broker(_ id: NodeID) -> Broker? { self.brokers.first { $0.id == id } }

    /// Marks more brokers as decommissioned.
    package mutating func decommission(_ ids: Set<NodeID>) {
        for index in self.brokers.indices where ids.contains(self.brokers[index].id) {
            self.brokers[index].isDecommissioned = true
        }
    }

    /// Adds the sizes. A broker without a report counts as down.
    package mutating func measure(_ reports: [NodeID: DiskReport]) {
        for index in self.brokers.indices {
            guard let report = reports[self.brokers[index].id] else {
                self.brokers[index].isUp = false
                continue
            }
            self.brokers[index].disk = report.space
            self.brokers[index].hasOfflineDirectory = report.hasOfflineDirectory
            if report.isCordoned { self.brokers[index].isCordoned = true }
        }
        for topic in self.topics.indices {
            let name = self.topics[topic].name
            for index in self.topics[topic].partitions.indices {
                let key = TopicPartition(topic: name, partition: PartitionIndex(Int32(clamping: index)))
                let partition = self.topics[topic].partitions[index]
                func size(on broker: NodeID) -> Int64? { reports[broker]?.sizes[key] }
                let bytes = size(on: partition.leader) ?? partition.replicas.compactMap(size).max() ?? 0
                let copied = partition.awaited.filter { !partition.isr.contains($0) }.map { size(on: $0) ?? 0 }.min()
                self.topics[topic].partitions[index].bytes = bytes
                self.topics[topic].partitions[index].missingBytes = max(0, bytes - (copied ?? bytes))
                guard partition.isReassigning else { continue }
                self.topics[topic].partitions[index].unreported = partition.replicas.filter { size(on: $0) == nil }
            }
        }
    }

    /// Undoes the running reassignments that `isChosen` selects, and returns their partitions.
    mutating func revertReassignments(where isChosen: (Partition) -> Bool) -> Set<TopicPartition> {
        var reverted: Set<TopicPartition> = []
        for (position, topic) in self.topics.enumerated() {
            for (index, partition) in topic.partitions.enumerated() where partition.isReassigning && isChosen(partition)
            {
                var before = partition
                before.replicas.removeAll(where: partition.adding.contains)
                before.isr.removeAll(where: partition.adding.contains)
                before.adding = []
                before.removing = []
                self.topics[position].partitions[index] = before
                reverted.insert(TopicPartition(topic: topic.name, partition: PartitionIndex(Int32(clamping: index))))
            }
        }
        return reverted
    }

    /// What a broker holds.
    package struct Holding: Equatable, Sendable {
        /// Includes the replicas that reassignments add and remove.
        package var replicas = 0
        package var leaders = 0
        package var bytes: Int64 = 0

        package init() {}
    }

    /// The holdings by broker. Brokers without replicas are omitted.
    package var holdings: [NodeID: Holding] {
        var holdings: [NodeID: Holding] = [:]
        for topic in self.topics {
            for partition in topic.partitions {
                for replica in partition.replicas {
                    var holding = holdings[replica] ?? Holding()
                    holding.replicas += 1
                    if partition.leader == replica { holding.leaders += 1 }
                    let missing = partition.adding.contains(replica) ? partition.missingBytes : 0
                    holding.bytes = holding.bytes.addingClamped(partition.bytes - missing)
                    holdings[replica] = holding
                }
            }
        }
        return holdings
    }
}

extension ClusterLoad.Broker {
    init(_ registration: BrokerRegistration) {
        self.init(id: registration.id, zone: registration.rack, isUp: registration.isActive)
        self.isCordoned = registration.isCordoned
        self.hasObjectStore = registration.hasObjectStore
    }
}

/// So many brokers are down that a rebuild could fill the remaining disks, and they are likely to return.
package enum Outage: Hashable, Sendable {
    /// All brokers of a zone are down.
    case zone(String?)
    /// More than a third of the brokers are down.
    case brokers(down: Int, of: Int)

    /// Nil if there is none. Decommissioned and unregistered brokers do not count.
    package init?(among brokers: [ClusterLoad.Broker]) {
        let members = brokers.filter { $0.isRegistered && !$0.isDecommissioned }
        let living = Set(members.filter(\.isUp).map(\.zone))
        let down = members.filter { !$0.isUp }
        if let lost = down.first(where: { !living.contains($0.zone) }) {
            self = .zone(lost.zone)
        } else if down.count * 3 > members.count {
            self = .brokers(down: down.count, of: members.count)
        } else {
            return nil
        }
    }
}
