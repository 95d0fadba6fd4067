package import Core

/// What keeps a running reassignment from ending, however much it has copied.
package enum MoveObstacle: Hashable, Sendable, CustomStringConvertible {
    case noLeader
    /// The move needs this broker in the ISR. The same holds for the next three.
    case brokerDown(NodeID)
    /// The broker does not report the replica, and one of its log directories has failed.
    case offlineDirectory(NodeID)
    /// The broker does not report the replica. This is also true for a moment after a move has begun.
    case missingReplica(NodeID)
    /// The broker does not join an ISR that has enough members.
    case brokerDemoted(NodeID)
    /// An unclean election has put the awaited replica into the ISR. The move ends when another one joins it.
    case loneLeader

    /// What a running broker reports about the partition.
    package struct Report: Hashable, Sendable {
        package var hasReplica: Bool
        package var hasOfflineDirectory: Bool
    }

    /// The most lasting obstacle of a move; nil if it only has to copy records.
    ///
    /// - Parameter report: returns nil for a broker that is down.
    package init?(
        of move: RunningMove, leader: NodeID, isr: [NodeID], demoted: Set<NodeID>, report: (NodeID) -> Report?
    ) {
        guard leader >= 0 else {
            self = .noLeader
            return
        }
        // A move that removes more replicas than it awaits ends only when all remaining replicas are in sync.
        let awaited = (move.awaited.count < move.removing.count ? move.target : move.awaited).filter {
            !isr.contains($0)
        }
        let lacking = awaited.filter { report($0)?.hasReplica != true }
        let followers = move.replicas.filter { $0 != leader }
        if awaited.isEmpty, isr == [leader], followers.allSatisfy({ report($0)?.hasReplica != true }) {
            self = .loneLeader
        } else if let broker = lacking.first(where: { report($0) == nil }) {
            self = .brokerDown(broker)
        } else if let broker = lacking.first(where: { report($0)?.hasOfflineDirectory == true }) {
            self = .offlineDirectory(broker)
        } else if let broker = lacking.first {
            self = .missingReplica(broker)
        } else if isr.count >= 2, let broker = awaited.first(where: demoted.contains) {
            self = .brokerDemoted(broker)
        } else {
            return nil
        }
    }

    /// Whether a move that has just begun or ended may seem to have this obstacle.
    package var mayBeBrief: Bool {
        switch self {
        case .noLeader, .brokerDown: false
        case .offlineDirectory, .missingReplica, .brokerDemoted, .loneLeader: true
        }
    }

    package var description: String {
        switch self {
        case .noLeader: "the partition has no leader; start a broker that has it"
        case .brokerDown(let broker): "broker \(broker) is down; start it, decommission it, or cancel the move"
        case .offlineDirectory(let broker):
            "broker \(broker) has an offline log directory and not the replica; replace the disk, or cancel the move"
        case .missingReplica(let broker): "broker \(broker) has not opened the replica; if this lasts, its log says why"
        case .brokerDemoted(let broker):
            "broker \(broker) is demoted; mend its disk or network, then wait or restart it"
        case .loneLeader:
            "no replica can join the new leader in the ISR; start a broker that has one, or repeat the move: "
                + "'apus reassign execute --additional' with the target that 'apus reassign list' shows. Both delete "
                + "the replicas that it removes, with any records that the leader lacks"
        }
    }
}
