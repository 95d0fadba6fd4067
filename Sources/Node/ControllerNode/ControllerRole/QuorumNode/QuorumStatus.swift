package import Core
import Raft

/// The part of a node's health and readiness that its replica of the metadata log decides.
package struct QuorumStatus: Equatable, Sendable {
    /// The leader that this node is in contact with, or none.
    package private(set) var leader = NodeID.none
    /// Why the quorum cannot count on this node, with the remedy; nil if it can, or does not need to.
    package private(set) var votingProblem: String?

    init() {}

    init(_ status: RaftStatus, of id: NodeID) {
        self.leader = status.leaderID ?? .none
        self.votingProblem =
            switch status.membership {
            case .voter, .broker: nil
            case .observer:
                "this controller is an observer and does not vote; run 'apus quorum add \(id)', or stop it if it has "
                    + "left the quorum"
            case .replacement(let voter):
                "this controller has a new metadata directory and does not vote in place of \(voter); run 'apus quorum "
                    + "remove \(id)' and 'apus quorum add \(id)'"
            case .catchingUp:
                "this controller began with an empty disk, and votes only after it has copied the metadata log; keep "
                    + "the other voters running"
            case .uncommitted: "the latest change of the voters is not committed yet"
            case .moved:
                "the voters do not have the advertised address of this controller yet; if that lasts, correct "
                    + "advertised.listeners"
            case .withoutRole:
                "node \(id) is a voter, but cannot vote; add controller to its process.roles, or run 'apus quorum "
                    + "remove \(id)'"
            }
    }
}
