import Core
import Metadata

extension Layout {
    /// Adds one replica to each partition of the growing topics that lacks some. The next plan adds the third, so no
    /// partition stays alone while others get their last replica.
    func grow(into plan: inout BalancePlan) {
        var blocked: [TopicPartition] = []
        for topic in self.topics.indices where self.load.topics[topic].isGrowing {
            var leaderCounts = Array(repeating: 0, count: self.brokers.count)
            let partitions = self.partitions[self.topics[topic]]
            for partition in partitions { leaderCounts[self.replicas[partition.first].broker] += 1 }
            for partition in partitions where self.lacksReplica(partition) {
                let open = self.destinations(for: partition, among: self.otherBrokers(than: partition))
                guard let target = self.best(of: open, for: partition.first, margin: 0) else {
                    if !open.isEmpty { blocked.append(self.name(of: partition)) }
                    continue
                }
                self.reserve(partition, on: target)
                // Otherwise the first broker of the cluster would lead all partitions for good.
                let first = self.replicas[partition.first].broker
                let leads = leaderCounts[first] > leaderCounts[target] + 1
                if leads {
                    leaderCounts[first] -= 1
                    leaderCounts[target] += 1
                }
                let name = self.name(of: partition)
                let state = self.source(of: partition)
                plan.moves.append(
                    Move(
                        id: TopicIDPartition(topicID: self.load.topics[topic].id, partition: name.partition),
                        topic: name.topic, from: state.leader, to: self.brokers[target].id, bytes: state.bytes,
                        reason: .growth, leads: leads))
            }
        }
        if let example = blocked.first { plan.obstacles.append(.noRoomToGrow(count: blocked.count, example: example)) }
    }

    /// A replica that has to leave its broker moves first.
    private func lacksReplica(_ partition: Partition) -> Bool {
        !partition.isFixed && partition.replicas.count < DefaultReplication.factor
            && partition.replicas.allSatisfy { self.brokers[self.replicas[$0].origin].departure == nil }
    }
}
