import Controller
import Core
import Metadata

let megabyte: Int64 = 1_000_000

extension ClusterLoad {
    /// Brokers from 0, one for each letter, which is its zone.
    init(zones: String) {
        let brokers = zones.enumerated().map { Broker(id: NodeID(Int32($0)), zone: "\($1)", isUp: true) }
        self.init(brokers: brokers, topics: [], decommissioned: [])
    }

    /// Adds a topic whose replicas are all in sync. The sizes repeat.
    mutating func add(_ replicas: [[NodeID]], megabytes: [Int64] = [0], leaderZones: [String] = []) {
        let partitions = replicas.enumerated().map { index, replicas in
            var partition = Partition(replicas: replicas, isr: replicas, leader: replicas[0])
            partition.bytes = megabytes[index % megabytes.count] * megabyte
            return partition
        }
        let id = TopicID(KafkaUUID(high: 1, low: UInt64(self.topics.count)))
        self.topics.append(
            Topic(
                name: "t\(self.topics.count)", id: id, preference: LeaderPreference(zones: leaderZones),
                partitions: partitions))
    }

    /// Stops a broker, and lets other replicas lead.
    mutating func stop(_ broker: NodeID, isDead: Bool = false) {
        self.brokers[Int(broker.rawValue)].isUp = false
        self.brokers[Int(broker.rawValue)].isDead = isDead
        for topic in self.topics.indices {
            for (index, partition) in self.topics[topic].partitions.enumerated() {
                let isr = partition.isr.filter { $0 != broker }
                self.topics[topic].partitions[index].isr = isr
                if partition.leader == broker { self.topics[topic].partitions[index].leader = isr.first ?? .none }
            }
        }
    }

    func plan(_ scope: BalancePlan.Scope = .imbalance) -> BalancePlan {
        BalancePlan(for: self, scope: scope, diskPercentMax: 80)
    }

    /// The cluster after a plan, with the preferred leaders elected.
    func applying(_ plan: BalancePlan) -> ClusterLoad {
        var load = self
        let moves = Dictionary(grouping: plan.moves, by: \.id)
        let leaders = Dictionary(uniqueKeysWithValues: plan.leaderChanges.map { ($0.id, $0.to) })
        let registrations = Dictionary(
            uniqueKeysWithValues: self.brokers.map {
                ($0.id, BrokerRegistration(id: $0.id, epoch: 0, incarnationID: .zero, rack: $0.zone))
            })
        for (number, topic) in self.topics.enumerated() {
            for (index, before) in topic.partitions.enumerated() {
                let id = TopicIDPartition(topicID: topic.id, partition: PartitionIndex(Int32(index)))
                var partition = before
                for move in moves[id] ?? [] {
                    partition.replicas = partition.replicas.map { $0 == move.from ? move.to : $0 }
                    partition.isr = partition.isr.filter { $0 != move.from } + [move.to]
                }
                if let leader = leaders[id] {
                    partition.replicas = [leader] + partition.replicas.filter { $0 != leader }
                }
                partition.leader = topic.preference.preferredLeader(
                    of: partition.replicas.filter(partition.isr.contains), brokers: registrations)
                load.topics[number].partitions[index] = partition
            }
        }
        return load
    }

    var replicaCounts: [Int] { self.each(\.replicas) }

    var leaderCounts: [Int] { self.each(\.leaders) }

    var megabytes: [Int64] { self.each(\.bytes).map { $0 / megabyte } }

    private func each<Figure>(_ figure: (Holding) -> Figure) -> [Figure] {
        let holdings = self.holdings
        return self.brokers.map { figure(holdings[$0.id] ?? Holding()) }
    }
}

extension Move {
    /// `t0-1 2>3 decommission`
    var text: String { "\(self.partition) \(self.from)>\(self.to) \(self.reason.name)" }
}

/// Partitions on brokers 0, 1 and 2, which lead in turn.
func rotating(_ count: Int) -> [[NodeID]] {
    (0..<Int32(count)).map { first in (0..<Int32(3)).map { NodeID((first + $0) % 3) } }
}
