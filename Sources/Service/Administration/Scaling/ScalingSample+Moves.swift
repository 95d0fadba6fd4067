import Client
package import Controller
package import Core

extension ScalingSample {
    /// The running reassignments with their obstacles, sorted by partition.
    package var reassignments: [(name: TopicPartition, partition: ClusterLoad.Partition, obstacle: MoveObstacle?)] {
        let up = Dictionary(self.load.brokers.filter(\.isUp).map { ($0.id, $0) }, uniquingKeysWith: { $1 })
        return self.load.topics.flatMap { topic in
            topic.partitions.enumerated().filter(\.element.isReassigning).map { index, partition in
                let name = TopicPartition(topic: topic.name, partition: PartitionIndex(Int32(clamping: index)))
                let move = RunningMove(
                    name, replicas: partition.replicas, adding: partition.adding, removing: partition.removing)
                let obstacle = MoveObstacle(
                    of: move, leader: partition.leader, isr: partition.isr, demoted: self.demoted
                ) { id in
                    up[id].map {
                        .init(
                            hasReplica: !partition.unreported.contains(id), hasOfflineDirectory: $0.hasOfflineDirectory)
                    }
                }
                return (name: name, partition: partition, obstacle: obstacle)
            }
        }
    }

    /// One sentence for each cause that holds up moves.
    static func summary(of stalls: [(partition: TopicPartition, cause: String)]) -> [String] {
        Dictionary(grouping: stalls, by: \.cause).sorted { $0.key < $1.key }.map { cause, moves in
            "\(moves.count) move(s), such as that of \(moves[0].partition), wait: \(cause)"
        }
    }
}
