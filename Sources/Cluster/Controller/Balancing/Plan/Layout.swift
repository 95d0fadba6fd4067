import Core
import Metadata

/// The planner's scratch copy of a cluster. The goals move replicas in it, and the plan is its difference from the start.
///
/// Brokers, zones, topics, partitions and replicas are referred to by their positions. Bytes are floating-point numbers,
/// so that no reported size can overflow a sum.
final class Layout {
    struct Broker {
        let id: NodeID
        let zone: Int
        let state: ClusterLoad.Broker
        /// Why its replicas must leave; nil if they may stay.
        let departure: Move.Reason?
        var replicaCount = 0
        var leaderCount = 0
        /// The size of its replicas.
        var bytes = 0.0
        /// What running and planned moves add to its disks and take from them.
        var incomingBytes = 0.0
        var outgoingBytes = 0.0

        /// Whether it can get replicas now.
        var isOpen: Bool { self.state.isUp && !self.state.isCordoned && self.departure == nil }
    }

    struct Partition {
        let topic: Int
        let index: Int
        let replicas: Range<Int>
        let bytes: Double
        /// Whether it is being reassigned or cannot be, so that nothing of it may change.
        let isFixed: Bool
        /// Whether it is not fixed and all replicas that stay are in sync. Goals 4 to 6 change no others.
        let isSettled: Bool
        /// The replica that is put before the others.
        var first: Int
    }

    struct Replica {
        let partition: Int
        let origin: Int
        var broker: Int
        let isResting: Bool
        var reason = Move.Reason.leaders
    }

    let load: ClusterLoad
    var brokers: [Broker] = []
    var partitions: [Partition] = []
    private(set) var replicas: [Replica] = []
    /// The partitions of each topic.
    private(set) var topics: [Range<Int>] = []
    /// The brokers of each zone that can get replicas.
    private(set) var openBrokers: [[Int]] = []
    private(set) var zoneTotals: [Int] = []
    /// How often a replica was moved.
    private(set) var changeCount = 0
    let diskPercentMax: Double
    private var topicCounts: [Int: Int] = [:]
    private var topicZoneCounts: [Int: Int] = [:]

    /// Only goals 1 and 2 fill the last percentage points below the limit, so that replicas do not swing at the limit.
    static let diskMargin = 2.0

    init(_ load: ClusterLoad, rebuildsDead: Bool, diskPercentMax: Int) {
        self.load = load
        self.diskPercentMax = Double(diskPercentMax)
        var zones: [String?: Int] = [:]
        var positions: [NodeID: Int] = [:]
        for broker in load.brokers {
            let zone = zones[broker.zone] ?? zones.count
            zones[broker.zone] = zone
            let isRebuilt = rebuildsDead && broker.isDead && !broker.isUp
            positions[broker.id] = self.brokers.count
            self.brokers.append(
                Broker(
                    id: broker.id, zone: zone, state: broker,
                    departure: broker.isDecommissioned ? .decommission : isRebuilt ? .deadBroker : nil))
        }
        self.zoneTotals = Array(repeating: 0, count: zones.count)
        self.openBrokers = Array(repeating: [], count: zones.count)
        for (position, broker) in self.brokers.enumerated() where broker.isOpen {
            self.openBrokers[broker.zone].append(position)
        }
        for (number, topic) in load.topics.enumerated() {
            let start = self.partitions.count
            for (index, partition) in topic.partitions.enumerated() where !topic.isCloud {
                self.add(partition, topic: number, index: index, positions)
            }
            self.topics.append(start..<self.partitions.count)
        }
    }

    private func add(_ partition: ClusterLoad.Partition, topic: Int, index: Int, _ positions: [NodeID: Int]) {
        let start = self.replicas.count
        let bytes = Double(partition.bytes)
        var isFixed =
            partition.isReassigning || positions[partition.leader].map { !self.brokers[$0].state.isUp } ?? true
        var isInSync = true
        for id in partition.replicas {
            guard let broker = positions[id] else { continue }
            if partition.removing.contains(id) {
                self.brokers[broker].outgoingBytes += bytes
                continue
            }
            if partition.adding.contains(id) { self.brokers[broker].incomingBytes += Double(partition.missingBytes) }
            if self.brokers[broker].departure == nil {
                // The controller accepts no assignment with such a broker.
                if !self.brokers[broker].state.isRegistered || !self.suits(broker, topic: topic) { isFixed = true }
                if !partition.isr.contains(id) { isInSync = false }
            }
            self.replicas.append(
                Replica(
                    partition: self.partitions.count, origin: broker, broker: broker,
                    isResting: partition.resting.contains(id)))
            self.tally(1, topic: topic, bytes: bytes, on: broker)
        }
        guard self.replicas.count > start else { return }
        self.partitions.append(
            Partition(
                topic: topic, index: index, replicas: start..<self.replicas.count, bytes: bytes, isFixed: isFixed,
                isSettled: isInSync && !isFixed, first: start))
    }

    private func tally(_ count: Int, topic: Int, bytes: Double, on broker: Int) {
        let zone = self.brokers[broker].zone
        self.brokers[broker].replicaCount += count
        self.brokers[broker].bytes += Double(count) * bytes
        self.zoneTotals[zone] += count
        self.topicCounts[topic * self.brokers.count + broker, default: 0] += count
        self.topicZoneCounts[topic * self.brokers.count + zone, default: 0] += count
    }

    func move(_ replica: Int, to target: Int, _ reason: Move.Reason) {
        let partition = self.partition(of: replica)
        let source = self.replicas[replica].broker
        if self.held(source, partition) {
            self.brokers[source].outgoingBytes += partition.bytes
        } else {
            self.brokers[source].incomingBytes -= partition.bytes
        }
        if self.held(target, partition) {
            self.brokers[target].outgoingBytes -= partition.bytes
        } else {
            self.brokers[target].incomingBytes += partition.bytes
        }
        self.tally(-1, topic: partition.topic, bytes: partition.bytes, on: source)
        self.tally(1, topic: partition.topic, bytes: partition.bytes, on: target)
        if !self.hasMoved(replica) { self.replicas[replica].reason = reason }
        self.replicas[replica].broker = target
        self.changeCount += 1
    }

    /// Counts a replica that a partition gains. The goals do not move it.
    func reserve(_ partition: Partition, on target: Int) {
        self.brokers[target].incomingBytes += partition.bytes
        self.tally(1, topic: partition.topic, bytes: partition.bytes, on: target)
    }

    // MARK: - Questions

    func partition(of replica: Int) -> Partition { self.partitions[self.replicas[replica].partition] }

    func source(of partition: Partition) -> ClusterLoad.Partition {
        self.load.topics[partition.topic].partitions[partition.index]
    }

    func name(of partition: Partition) -> TopicPartition {
        TopicPartition(
            topic: self.load.topics[partition.topic].name, partition: PartitionIndex(Int32(clamping: partition.index)))
    }

    func replicas(ofTopic topic: Int) -> Range<Int> {
        guard let first = self.topics[topic].first, let last = self.topics[topic].last else { return 0..<0 }
        return self.partitions[first].replicas.lowerBound..<self.partitions[last].replicas.upperBound
    }

    func zone(of replica: Int) -> Int { self.brokers[self.replicas[replica].broker].zone }

    func count(ofTopic topic: Int, on broker: Int) -> Int { self.topicCounts[topic * self.brokers.count + broker] ?? 0 }

    func count(ofTopic topic: Int, inZone zone: Int) -> Int {
        self.topicZoneCounts[topic * self.brokers.count + zone] ?? 0
    }

    func hasMoved(_ replica: Int) -> Bool { self.replicas[replica].broker != self.replicas[replica].origin }

    func holds(_ broker: Int, _ partition: Partition) -> Bool {
        partition.replicas.contains { self.replicas[$0].broker == broker }
    }

    /// Whether the broker has the object store that the topic may need.
    func suits(_ broker: Int, topic: Int) -> Bool {
        self.brokers[broker].state.hasObjectStore || !self.load.topics[topic].needsObjectStore
    }

    /// Whether the broker had a replica before the plan.
    func held(_ broker: Int, _ partition: Partition) -> Bool {
        partition.replicas.contains { self.replicas[$0].origin == broker }
    }

    /// The number of replicas of a partition in a zone, without those on brokers that leave.
    func occupancy(ofZone zone: Int, by partition: Partition) -> Int {
        partition.replicas.count {
            let broker = self.replicas[$0].broker
            return self.brokers[broker].zone == zone && self.brokers[broker].departure == nil
        }
    }

    /// The disk usage of a broker in percent with `extra` bytes more; 0 if it is unknown.
    ///
    /// - Parameter isFinal: whether replicas that leave are subtracted. They may leave after all others have arrived.
    func diskPercent(of broker: Int, extra: Double = 0, isFinal: Bool) -> Double {
        guard let disk = self.brokers[broker].state.disk, disk.totalBytes > 0 else { return 0 }
        let change = self.brokers[broker].incomingBytes - (isFinal ? self.brokers[broker].outgoingBytes : 0)
        return (Double(disk.usedBytes) + change + extra) * 100 / Double(disk.totalBytes)
    }

    func hasRoom(_ broker: Int, for partition: Partition, margin: Double) -> Bool {
        self.diskPercent(of: broker, extra: partition.bytes, isFinal: self.held(broker, partition))
            <= self.diskPercentMax - margin
    }

    /// Whether a replica can move to an open broker without breaking goals 1 to 3.
    func may(_ replica: Int, moveTo target: Int) -> Bool {
        let partition = self.partition(of: replica)
        guard !self.holds(target, partition), self.suits(target, topic: partition.topic),
            self.hasRoom(target, for: partition, margin: Self.diskMargin)
        else { return false }
        let (from, to) = (self.zone(of: replica), self.brokers[target].zone)
        return from == to || self.occupancy(ofZone: from, by: partition) > self.occupancy(ofZone: to, by: partition)
    }

    /// Whether goals 4 and 5 may move a replica.
    func isFree(_ replica: Int, letsRest: Bool) -> Bool {
        self.partition(of: replica).isSettled && self.brokers[self.replicas[replica].broker].isOpen
            && (!letsRest || !self.replicas[replica].isResting || self.hasMoved(replica))
    }

    /// The brokers that are down and may return with their replicas.
    var awaitedBrokers: [NodeID] {
        self.brokers
            .filter { !$0.state.isUp && !$0.state.isDecommissioned && !($0.state.isDead && $0.replicaCount == 0) }
            .map(\.id)
    }
}
