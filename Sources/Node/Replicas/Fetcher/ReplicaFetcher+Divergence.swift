import Configuration
import Core
import Messages
import Metadata
import Networking
import Replication
import Synchronization
import System
import Wire

/// Followers whose logs diverge from the leader's.
extension ReplicaFetcher {
    /// Before it removes committed records of a compacted log, asks where the leader's log ended at its election.
    func truncate(_ partition: Partition, divergingAt leaderEnd: EpochEndOffset, leaderEpoch: LeaderEpoch) {
        self.log.info(
            "log diverges from the leader's, truncating",
            [
                "partition": LogValue(partition.topicPartition), "epoch": LogValue(leaderEnd.leaderEpoch),
                "end": LogValue(leaderEnd.endOffset),
            ])
        let end = partition.progress.log.endOffset
        let perform: (Offset?) -> Void = { leaderLogEnd in
            let election = self.services.lossReports.withLock { $0.lastElection(of: partition.id) }
            self.performTruncation(partition, leaderEpoch: leaderEpoch) {
                partition.truncate(
                    divergingAt: leaderEnd, endOffset: end, leaderEpoch: leaderEpoch, election: election,
                    leaderLogEnd: leaderLogEnd, time: self.services.clock.wall)
            }
        }
        guard partition.needsLeaderLogEnd(divergingAt: leaderEnd, leaderEpoch: leaderEpoch) else { return perform(nil) }
        let stay = self.stays[partition.id]
        self.channel?.send(self.startRequest(of: leaderEpoch, in: partition), timeout: self.answerTimeout) { result in
            guard self.stays[partition.id] == stay else { return }
            if case .success(let response) = result, let answer = response.topics.first?.partitions.first,
                answer.errorCode == .noError
            {
                return perform(answer.endOffset >= 0 ? answer.endOffset : nil)
            }
            // The next fetch meets the same error, or the divergence again.
            let progress = partition.progress
            self.state.truncated(
                partition.id, leaderEpoch: leaderEpoch, log: progress.log, latestEpoch: progress.latestEpoch)
            self.awaitDisk(partition, progress, leaderEpoch: leaderEpoch)
            self.fetchNext()
        }
    }

    /// The leader's epoch starts where the one before it ends.
    private func startRequest(of leaderEpoch: LeaderEpoch, in partition: Partition) -> OffsetForLeaderEpochRequest {
        var wanted = OffsetForLeaderEpochRequest.OffsetForLeaderPartition()
        wanted.partition = partition.id.partition
        wanted.currentLeaderEpoch = leaderEpoch
        wanted.leaderEpoch = LeaderEpoch(rawValue: leaderEpoch.rawValue - 1)
        var topic = OffsetForLeaderEpochRequest.OffsetForLeaderTopic()
        topic.topic = partition.topicPartition.topic
        topic.partitions = [wanted]
        var message = OffsetForLeaderEpochRequest()
        message.replicaId = self.services.configuration.nodeID
        message.topics = [topic]
        return message
    }
}
