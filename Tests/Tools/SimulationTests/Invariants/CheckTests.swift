import ControllerNode
import Core
import Metadata
import Raft
import Replicas
import Simulation
import Testing

/// Each check sees what it is there for.
struct CheckTests {
    private let memory = ClusterMemory()
    private let partition = TopicIDPartition(topicID: TopicID(KafkaUUID(high: 1, low: 2)), partition: 0)

    private func quorum(
        _ node: NodeID, epoch: LeaderEpoch, role: RaftRole.Name = .follower, leader: NodeID? = nil,
        voted: NodeID? = nil, highWatermark: Offset? = nil
    ) -> QuorumFigures {
        QuorumFigures(
            id: node, role: role,
            election: ElectionState(epoch: epoch, leaderID: leader, voted: voted.map { ReplicaKey(id: $0) }),
            leader: leader, logStartOffset: 0, logEndOffset: 0, flushedOffset: 0, highWatermark: highWatermark,
            epochs: [], snapshot: nil)
    }

    private func replica(
        _ role: PartitionFigures.Role, epoch: LeaderEpoch = 1, partitionEpoch: PartitionEpoch = 1, end: Offset = 0,
        highWatermark: Offset = 0, isr: [NodeID] = []
    ) -> PartitionFigures {
        PartitionFigures(
            id: self.partition, name: TopicPartition(topic: "log", partition: 0), role: role, leaderEpoch: epoch,
            partitionEpoch: partitionEpoch, logStartOffset: 0, logEndOffset: end, recoveryPoint: 0,
            compactedEnd: 0, highWatermark: highWatermark, isr: isr, followers: [], epochs: [], isLogFailed: false)
    }

    private func state(leader: NodeID, isr: [NodeID], epoch: LeaderEpoch = 1) -> PartitionState {
        PartitionState(
            replicas: [1, 2, 3], directories: [], isr: isr, leader: leader, leaderEpoch: epoch, partitionEpoch: 1)
    }

    private func invariant(_ check: any Check, _ observations: [ClusterObservation]) -> Invariant? {
        do throws(Violation) {
            for observation in observations { try check.check(observation, in: self.memory) }
            return nil
        } catch {
            return error.invariant
        }
    }

    @Test("Two leaders in a quorum epoch are detected, one is valid")
    func quorumLeaders() {
        let one = ClusterObservation.quorum(1, was: nil, now: self.quorum(1, epoch: 5, role: .leader, leader: 1))
        let two = ClusterObservation.quorum(2, was: nil, now: self.quorum(2, epoch: 5, role: .leader, leader: 2))
        let later = ClusterObservation.quorum(2, was: nil, now: self.quorum(2, epoch: 6, role: .leader, leader: 2))
        #expect(self.invariant(QuorumCheck(), [one, two]) == .oneQuorumLeader)
        #expect(self.invariant(QuorumCheck(), [one, later]) == nil)
    }

    @Test("A decreasing epoch is detected across restarts, but not with a new disk")
    func quorumEpochs() {
        let new = ClusterObservation.quorum(1, was: nil, now: self.quorum(1, epoch: 5))
        let old = ClusterObservation.quorum(1, was: nil, now: self.quorum(1, epoch: 4))
        #expect(self.invariant(QuorumCheck(), [new, .ended(1), old]) == .monotonicQuorumEpoch)
        #expect(self.invariant(QuorumCheck(), [new, .emptied(1), old]) == nil)
    }

    @Test("A changed or lost vote within an epoch is detected")
    func votes() {
        let vote = ClusterObservation.quorum(1, was: nil, now: self.quorum(1, epoch: 5, role: .unattached, voted: 2))
        let other = ClusterObservation.quorum(1, was: nil, now: self.quorum(1, epoch: 5, role: .unattached, voted: 3))
        let none = ClusterObservation.quorum(1, was: nil, now: self.quorum(1, epoch: 5, role: .unattached))
        let next = ClusterObservation.quorum(1, was: nil, now: self.quorum(1, epoch: 6, role: .unattached, voted: 3))
        #expect(self.invariant(QuorumCheck(), [vote, .ended(1), other]) == .oneVote)
        #expect(self.invariant(QuorumCheck(), [vote, .ended(1), none]) == .oneVote)
        #expect(self.invariant(QuorumCheck(), [vote, vote, next]) == nil)
    }

    @Test("A quorum leader without the committed records of earlier epochs is detected")
    func completeQuorumLeaders() {
        self.memory.noteMetadataCommitted(upTo: 0, in: 4)
        self.memory.noteMetadataCommitted(upTo: 9, in: 6)
        let late = ClusterObservation.quorum(1, was: nil, now: self.quorum(1, epoch: 5, role: .leader, leader: 1))
        let short = ClusterObservation.quorum(2, was: nil, now: self.quorum(2, epoch: 7, role: .leader, leader: 2))
        #expect(self.invariant(QuorumCheck(), [late]) == nil)
        #expect(self.invariant(QuorumCheck(), [short]) == .completeQuorumLeader)
    }

    @Test("A leader that the controller did not elect is detected")
    func leaders() {
        let named = ClusterObservation.partition(self.partition, self.state(leader: 1, isr: [1, 2]))
        let right = ClusterObservation.replica(1, was: nil, now: self.replica(.leader, isr: [1, 2]))
        let wrong = ClusterObservation.replica(2, was: nil, now: self.replica(.leader, isr: [1, 2]))
        #expect(self.invariant(LeadershipCheck(), [named, right]) == nil)
        #expect(self.invariant(LeadershipCheck(), [named, wrong]) == .onePartitionLeader)
        #expect(self.invariant(LeadershipCheck(), [right]) == .onePartitionLeader)
    }

    @Test("An uncommitted ISR is detected")
    func isr() {
        let named = ClusterObservation.partition(self.partition, self.state(leader: 1, isr: [2, 1]))
        let shrunk = ClusterObservation.replica(1, was: nil, now: self.replica(.leader, isr: [1]))
        #expect(self.invariant(LeadershipCheck(), [named, shrunk]) == .committedISR)
        let outside = ClusterObservation.partition(self.partition, self.state(leader: 3, isr: [1, 2]))
        #expect(self.invariant(LeadershipCheck(), [outside]) == .committedISR)
    }

    @Test("Decreasing epochs of a replica are detected")
    func epochs() {
        let new = self.replica(.follower(of: 2), epoch: 3)
        let old = self.replica(.follower(of: 2), epoch: 2)
        #expect(self.invariant(LeadershipCheck(), [.replica(1, was: new, now: old)]) == .monotonicEpochs)
        #expect(self.invariant(LeadershipCheck(), [.replica(1, was: old, now: new)]) == nil)
    }

    @Test("A high watermark that decreases or is above that of all leaders is detected")
    func highWatermarks() {
        let high = self.replica(.follower(of: 2), end: 9, highWatermark: 5)
        #expect(
            self.invariant(ReplicationCheck(), [.replica(1, was: nil, now: high)]) == .monotonicHighWatermark)
        let before = self.replica(.leader, highWatermark: 0)
        #expect(self.invariant(ReplicationCheck(), [.replica(1, was: before, now: before)]) == nil)
        let one = self.quorum(1, epoch: 1, highWatermark: 7)
        let two = self.quorum(1, epoch: 1, highWatermark: 6)
        #expect(self.invariant(QuorumCheck(), [.quorum(1, was: one, now: two)]) == .monotonicHighWatermark)
    }

    @Test("Different bytes at the same offset and bytes above the high watermark are detected")
    func served() {
        let batch = BatchDigest(baseOffset: 0, endOffset: 2, epoch: 1, bytes: 7)
        var other = batch
        other.bytes = 8
        let first = ClusterObservation.served(ServedBatch(partition: self.partition, batch: batch, highWatermark: 2))
        let second = ClusterObservation.served(ServedBatch(partition: self.partition, batch: other, highWatermark: 2))
        let above = ClusterObservation.served(ServedBatch(partition: self.partition, batch: batch, highWatermark: 1))
        #expect(self.invariant(ClientCheck(), [first, first]) == nil)
        #expect(self.invariant(ClientCheck(), [first, second]) == .servedCommitted)
        #expect(self.invariant(ClientCheck(), [above]) == .servedCommitted)
    }
}
