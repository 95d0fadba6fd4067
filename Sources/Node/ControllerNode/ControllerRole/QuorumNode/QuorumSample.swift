package import Core
import Raft
import System

/// A node's view of the quorum, for the metrics.
package struct QuorumSample: Sendable {
    /// The role in Raft, or `observer`.
    package let state: String
    package let epoch: LeaderEpoch
    package let highWatermark: Offset?
    package let voterCount: Int
    /// The voters that have had all records within the fetch timeout. Only the leader knows them.
    package private(set) var inSyncCount: Int?
    /// The records that each other voter lacks, if it has fetched from this leader.
    package private(set) var lags: [(voter: NodeID, records: Int64)] = []

    fileprivate init(_ raft: RaftNode, now: Instant) {
        self.state = raft.isVoter || raft.role.name == .leader ? raft.role.name.rawValue : "observer"
        self.epoch = raft.epoch
        self.highWatermark = raft.highWatermark
        self.voterCount = raft.voters.members.count
        guard case .leader(let leader) = raft.role else { return }
        var inSyncCount = raft.isVoter ? 1 : 0
        for voter in leader.voters where voter.fetchOffset >= 0 {
            if let time = voter.lastCaughtUp, now - time <= raft.configuration.fetchTimeout { inSyncCount += 1 }
            let records: Int64 = raft.log.endOffset.rawValue - voter.fetchOffset.rawValue
            self.lags.append((voter: voter.replica.id, records: max(0, records)))
        }
        self.inSyncCount = inSyncCount
    }
}

extension QuorumRuntime {
    /// Thread-safe. `completion` is called on the control loop.
    package func sample(completion: @escaping @Sendable (QuorumSample) -> Void) {
        self.loop.execute { completion(QuorumSample(self.driver.state, now: self.loop.now)) }
    }
}
