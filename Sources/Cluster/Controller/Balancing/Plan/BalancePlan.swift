package import Core

/// What has to change in a cluster, and what prevents more. A pure, deterministic function of a `ClusterLoad`.
///
/// The goals, in order; none breaks an earlier one:
/// 1. Replicas leave decommissioned and dead brokers, and the replication factor stays. Growing topics gain replicas,
///    and the other goals wait for that.
/// 2. Each partition is spread over the zones, and zones get their share of replicas.
/// 3. Disks stay below their limit.
/// 4. The brokers of a zone have the same number of replicas of each topic, or one more.
/// 5. The brokers of a zone hold the same bytes, and as far as that allows, the same number of replicas.
/// 6. Brokers are the preferred leader of the same number of partitions.
///
/// Running reassignments count as done and are not changed. The moves may be made in any order, or only some of them.
/// After all of them, the next plan is empty.
package struct BalancePlan: Equatable, Sendable {
    /// Replicas to move, the most urgent first. No replica moves twice.
    package var moves: [Move] = []
    /// New preferred leaders. They copy nothing: `to` becomes the first replica once it is a replica.
    package var leaderChanges: [Move] = []
    /// Partitions whose preferred leader could lead and does not.
    package var elections: [TopicIDPartition] = []
    package var obstacles: [Obstacle] = []
    /// The partitions that will be in fewer zones than now, because brokers leave.
    package var narrowed: [TopicPartition] = []
    /// Whether all goals were pursued for all partitions.
    package var isComplete = false

    package enum Scope: Equatable, Sendable {
        /// Goal 1, for decommissioned brokers.
        case decommissions
        /// Goal 1, also for dead brokers.
        case departures
        /// All goals. Resting replicas only move for goals 1 to 3.
        case imbalance
        /// All goals, after brokers have joined or left. Only goal 5 lets replicas rest.
        case newMembership
    }

    /// The cost grows with the number of replicas times its logarithm, plus the number of moves times that of brokers.
    package init(for load: ClusterLoad, scope: Scope, diskPercentMax: Int) {
        let outage = Outage(among: load.brokers)
        let layout = Layout(
            load, rebuildsDead: scope != .decommissions && outage == nil, diskPercentMax: diskPercentMax)
        self.obstacles = layout.evacuate()
        layout.grow(into: &self)
        let isWide = (scope == .imbalance || scope == .newMembership) && self.moves.isEmpty
        let awaited = layout.awaitedBrokers
        let evens = isWide && outage == nil && awaited.isEmpty
        if let outage, scope != .decommissions { self.obstacles.append(.outage(outage)) }
        if isWide, outage == nil {
            // A move for one goal can make room for another. Moving a replica again only changes its destination.
            for _ in 0..<Self.passesMax {
                let before = layout.changeCount
                layout.spreadOverZones()
                layout.relieveDisks()
                if evens { layout.even(letsRest: scope == .imbalance) }
                if layout.changeCount == before { break }
            }
            self.obstacles += layout.fullDisks
            if !awaited.isEmpty { self.obstacles.append(.brokersDown(awaited)) }
        }
        if evens { layout.evenLeaders() }
        self.isComplete = evens && layout.partitions.allSatisfy(\.isSettled)
        layout.write(into: &self, electsAll: evens)
    }

    /// Passes end when nothing changes, usually after two or three.
    static let passesMax = 16

    /// Whether there is nothing to do.
    package var isEmpty: Bool { self.moves.isEmpty && self.leaderChanges.isEmpty && self.elections.isEmpty }

    /// The bytes that the moves copy.
    package var bytes: Int64 { self.moves.reduce(0) { $0.addingClamped($1.bytes) } }
}

/// A replica, or the preferred leadership of a partition, goes from one broker to another. With the reason `growth`, `from`
/// is the leader, and keeps its replica.
package struct Move: Hashable, Sendable {
    package var id: TopicIDPartition
    package var topic: String
    package var from: NodeID
    package var to: NodeID
    package var bytes: Int64
    package var reason: Reason
    /// Whether the replica that a partition gains becomes its preferred leader.
    package var leads = false

    /// In the order of urgency.
    package enum Reason: Int, Hashable, Sendable, CaseIterable {
        case deadBroker, decommission, growth, zoneSpread, fullDisk, zoneShare, topicReplicas, diskUsage, replicaCount,
            leaders

        /// The name for reports.
        package var name: String {
            switch self {
            case .deadBroker: "dead-broker"
            case .decommission: "decommission"
            case .growth: "growth"
            case .zoneSpread: "zone-spread"
            case .fullDisk: "full-disk"
            case .zoneShare: "zone-share"
            case .topicReplicas: "topic-replicas"
            case .diskUsage: "disk-usage"
            case .replicaCount: "replica-count"
            case .leaders: "leaders"
            }
        }

        /// Whether the source broker leaves the cluster.
        var isDeparture: Bool { self == .deadBroker || self == .decommission }
    }

    package var partition: TopicPartition { TopicPartition(topic: self.topic, partition: self.id.partition) }
}

/// Something that keeps the planner from reaching a goal.
package enum Obstacle: Hashable, Sendable, CustomStringConvertible {
    /// Only decommissions continue.
    case outage(Outage)
    /// Goals 4 to 6 wait for these brokers.
    case brokersDown([NodeID])
    /// Replicas cannot leave a decommissioned or dead broker.
    case stranded(on: NodeID, Cause, count: Int, example: TopicPartition)
    /// The disks of the broker are too full for new replicas, also after the plan.
    case fullDisk(NodeID, percent: Int)
    /// Partitions of growing topics fit on no broker that lacks them.
    case noRoomToGrow(count: Int, example: TopicPartition)

    package enum Cause: Int, Hashable, Sendable {
        case tooFewBrokers, destinationsDown, destinationsFull, noLeader, noObjectStore
    }

    package var description: String {
        switch self {
        case .outage(let outage):
            let what =
                switch outage {
                case .zone(let zone): "all brokers \(zone.map { "of zone \($0)" } ?? "without a zone") are down"
                case .brokers(let down, let all): "\(down) of \(all) brokers are down"
                }
            return
                "\(what), so nothing is rebuilt or evened out; start them, or decommission those that will not return"
        case .brokersDown(let brokers):
            return
                "evening out waits for brokers that are down: \(brokers.map(\.description).joined(separator: ", ")); "
                + "start them, or decommission those that will not return"
        case .stranded(let broker, let cause, let count, let example):
            let why =
                switch cause {
                case .tooFewBrokers: "too few brokers remain for the replication factor; add a broker"
                case .destinationsDown: "the brokers that could take them are down or cordoned; bring one back"
                case .destinationsFull:
                    "the disks that could take them would exceed apus.balancer.disk.percent.max; add a broker, or "
                        + "raise that limit"
                case .noLeader: "their partitions have no leader to copy from; start a broker that has them"
                case .noObjectStore: "their topics are tiered, and other brokers lack apus.cloud.store; set it on them"
                }
            return "\(count) replica(s), such as \(example), cannot leave broker \(broker): \(why)"
        case .noRoomToGrow(let count, let example):
            return "\(count) partition(s), such as \(example), cannot gain a replica, because the disks would exceed "
                + "apus.balancer.disk.percent.max; add a broker, or raise that limit"
        case .fullDisk(let broker, let percent):
            return "the disks of broker \(broker) are \(percent)% full, so it gets no replicas; free space, or raise "
                + "apus.balancer.disk.percent.max"
        }
    }
}
