import ApusCore
import ClusterMetadata
import KafkaClient
import KafkaPrimitives
import Mirroring
import Replicas

/// A leader of the source does not continue one of our logs.
struct CopyVerdict: Equatable, Sendable {
    let id: TopicIDPartition
    let name: TopicPartition
    let reason: String
    let cause: MirrorCause?
    /// See `PartitionCopy.hasFailedLate`. No other leader refutes such a verdict.
    let isLate: Bool
    let leader: NodeID
    let leaderEpoch: LeaderEpoch

    /// Nil unless the copy has failed, and the metadata does not show that yet.
    init?(_ copy: CopiedPartition) {
        guard let reason = copy.failure, copy.mirror.isFollowing, let route = copy.answeringRoute else { return nil }
        (self.id, self.name, self.reason) = (copy.partition.id, copy.name, reason)
        (self.cause, self.isLate) = (copy.machine.cause, copy.machine.hasFailedLate)
        (self.leader, self.leaderEpoch) = (route.leader, route.leaderEpoch)
    }
}

extension Mirrors {
    /// Fails the topics whose verdict comes from the true leader. Returns the other verdicts.
    func fail(_ verdicts: [CopyVerdict], of link: MirrorLink) async throws -> [CopyVerdict] {
        let views = try await self.withClients(of: link) {
            try await $0.viewsOfAllBrokers(Set(verdicts.map(\.name.topic)).sorted(), of: link)
        }
        var (moves, refuted): ([MovedTopic], [CopyVerdict]) = ([], [])
        for verdict in verdicts {
            let states = views.map { $0.partition(verdict.name.topic, verdict.name.partition) }
            if !verdict.isLate,
                !states.allSatisfy({ $0?.leader == verdict.leader && $0?.leaderEpoch == verdict.leaderEpoch })
            {
                refuted.append(verdict)
            } else if moves.last?.id != verdict.id.topicID {
                let reason = "partition \(verdict.id.partition): \(verdict.reason)"
                moves.append(MovedTopic(verdict.id.topicID, .fail(reason: reason), cause: verdict.cause))
            }
        }
        _ = try await self.move(moves, of: link)
        return refuted
    }
}
