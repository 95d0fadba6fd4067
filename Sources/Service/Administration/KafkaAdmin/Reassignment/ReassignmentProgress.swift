package import Client
package import Core
import Metadata

/// How far a cluster has come with a plan, or with all running reassignments. No side effects.
package struct ReassignmentProgress: Hashable, Sendable {
    package enum State: String, Sendable {
        case complete
        case moving
        /// No move is running, but the replicas or their directories are not those of the plan.
        case different
        /// The partition does not exist.
        case missing
    }

    package struct Row: Hashable, Sendable {
        package var partition: TopicPartition
        package var state: State
        /// The replicas now, without those that are being added.
        package var replicas: [NodeID]
        package var target: [NodeID]
        /// Nil unless the partition is moving between brokers.
        package var move: RunningMove?
        /// Whether the partition is complete, but led by another replica than its first.
        package var needsElection = false
    }

    /// Sorted by partition.
    package var rows: [Row]
    /// The number of running reassignments in the cluster that are not in `rows`.
    package var otherMoveCount = 0

    /// The progress of running moves.
    ///
    /// - Parameter betweenDirectories: the other partitions of which a broker is moving a replica.
    package init(_ moves: [RunningMove], betweenDirectories: [TopicPartition: DescribedPartition] = [:]) {
        self.rows = moves.map {
            Row(partition: $0.partition, state: .moving, replicas: $0.source, target: $0.target, move: $0)
        }
        self.rows += betweenDirectories.map {
            Row(partition: $0, state: .moving, replicas: $1.replicas, target: $1.replicas)
        }
        self.rows.sort { $0.partition < $1.partition }
    }

    /// The progress of a plan.
    ///
    /// - Parameter moves: all running reassignments.
    package init(
        _ plan: ReassignmentPlan, moves: [RunningMove], states: [TopicPartition: DescribedPartition],
        disks: [NodeID: BrokerDisks], demoted: Set<NodeID>
    ) {
        let running = Dictionary(moves.map { ($0.partition, $0) }, uniquingKeysWith: { $1 })
        self.rows = plan.entries.map { entry in
            let (partition, state) = (entry.partition, states[entry.partition])
            var row = Row(partition: partition, state: .moving, replicas: state?.replicas ?? [], target: entry.replicas)
            if let move = running[partition] {
                (row.replicas, row.move) = (move.source, move.examined(by: disks, state: state, demoted: demoted))
            } else if state == nil {
                row.state = .missing
            } else if !entry.directories.keys.contains(where: { disks[$0]?.futureReplicas[partition] != nil }) {
                let isPlaced = entry.directories.allSatisfy { node, path in
                    disks[node]?.replicas[partition].map { DirectoryPath(path).mayName($0.directory) } == true
                }
                row.state = row.replicas == entry.replicas && isPlaced ? .complete : .different
                row.needsElection = row.state == .complete && state?.leader != entry.replicas.first
            }
            return row
        }
        self.otherMoveCount = running.count - self.rows.count { $0.move != nil }
    }

    package func count(_ state: State) -> Int { self.rows.count { $0.state == state } }

    /// The bytes that the running moves have copied and must copy, as far as they are known.
    package var bytes: (copied: Int64, total: Int64) {
        self.rows.compactMap { $0.move?.bytes }.reduce((0, 0)) {
            ($0.0.addingClamped($1.copied), $0.1.addingClamped($1.total))
        }
    }
}
