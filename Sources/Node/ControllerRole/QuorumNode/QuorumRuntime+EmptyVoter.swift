import ApusCore
import ClusterMetadata
import LogStorage
import Quorum
import Raft
import Telemetry

/// Reports the elections in which a static voter may have forgotten what it has acknowledged. Its vote cannot be refused:
/// it looks like that of a voter that starts late for the first time, which a healthy quorum may need.
extension QuorumRuntime {
    private static let lostMetadataRemedy =
        "stop all nodes before they follow this leader, and compare their logs with 'apus quorum inspect'; 'apus quorum "
        + "recover' continues from the reports that you give it"

    /// `message` has changed the election state of a node that has not caught up.
    func noteVote(for message: QuorumRequest) {
        let translator = QuorumTranslator(clusterID: self.disks.clusterID, listenerName: "")
        guard let voted = self.driver.state.election.voted,
            case .request(.vote(let vote), _) = translator.raft(message)
        else { return }
        self.reportVote(for: voted.id, endOffset: vote.logEnd.offset)
    }

    /// Records were committed on a node that had not caught up.
    func noteProgress() {
        let state = self.driver.state
        if case .leader(let leader) = state.role {
            self.reportVote(for: state.configuration.local.id, endOffset: leader.epochStartOffset)
        }
        if state.isLeader || state.hasCaughtUp { self.mayHaveForgotten = false }
    }

    /// The node would serve with metadata that never changes again, and a restart would truncate its log.
    func endForLostMetadata(from offset: Offset) {
        self.log.error(
            "shutting down because the leader lacks committed metadata, as after a voter got a new or older disk",
            ["from": LogValue(offset), "remedy": LogValue(Self.lostMetadataRemedy)])
        self.end { self.markReplaced() }
    }

    /// An empty candidate founds the cluster.
    private func reportVote(for candidate: NodeID, endOffset: Offset) {
        guard !self.driver.state.isDynamic, endOffset > 0 else { return }
        self.log.warn(
            "this voter began with an empty metadata log and has voted before it caught up; unless this is its first "
                + "start, committed metadata may be lost",
            [
                "candidate": LogValue(candidate), "from": LogValue(endOffset),
                "remedy": LogValue("if it has lost a disk, " + Self.lostMetadataRemedy),
            ])
        self.hasUnreportedVote = true
        self.markPossibleLoss()
    }

    /// The registration of an earlier process tells a lost disk from a late first start.
    func noteRegistration(in image: MetadataImage, ownIncarnation: KafkaUUID) {
        guard let registered = image.controllers[self.driver.state.configuration.local.id],
            registered.incarnationID != ownIncarnation
        else { return }
        self.hasRunBefore = true
        self.markPossibleLoss()
    }

    /// Inspection reports the mark, also after a power loss.
    private func markPossibleLoss() {
        guard self.hasUnreportedVote, self.hasRunBefore else { return }
        self.hasUnreportedVote = false
        self.driver.inspectLog { _ in
            do throws(LogError) {
                try self.disks.directory.writeMetadataLossMark()
            } catch {
                self.log.warn("cannot store the finding that metadata may be lost", ["error": LogValue(error.message)])
            }
        }
    }
}
