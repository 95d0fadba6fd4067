import Assembly
import Core
import Messages
import Metadata
import Replicas
import Testing

@testable import Log
@testable import Simulation

/// What counts as committed by the word of a leader.
struct ClusterMemoryTests {
    private let memory = ClusterMemory()
    private let partition = TopicIDPartition(topicID: TopicID(KafkaUUID(high: 1, low: 2)), partition: 0)

    private func figures(
        _ role: PartitionFigures.Role, epoch: LeaderEpoch, highWatermark: Offset, isLogFailed: Bool = false
    ) -> PartitionFigures {
        PartitionFigures(
            id: self.partition, name: TopicPartition(topic: "log", partition: 0), role: role, leaderEpoch: epoch,
            partitionEpoch: 1, logStartOffset: 0, logEndOffset: 9, recoveryPoint: 0, compactedEnd: 0,
            highWatermark: highWatermark, isr: [], followers: [], epochs: [], isLogFailed: isLogFailed)
    }

    private func name(_ leader: NodeID, in epoch: LeaderEpoch) {
        self.memory.noteLeader(
            of: self.partition,
            PartitionState(
                replicas: [1, 2], directories: [], isr: [1], leader: leader, leaderEpoch: epoch, partitionEpoch: 1))
    }

    private var claimed: Offset? { self.memory.claimed[self.partition] }

    @Test("A leader's state counts, a follower's does not")
    func onlyLeadersCount() {
        self.name(1, in: 7)
        self.memory.claim(self.figures(.follower(of: 1), epoch: 7, highWatermark: 9), of: 2, after: nil)
        #expect(self.claimed == nil)
        self.memory.claim(self.figures(.leader, epoch: 7, highWatermark: 5), of: 1, after: nil)
        self.memory.claim(self.figures(.leader, epoch: 7, highWatermark: 4), of: 1, after: nil)
        #expect(self.claimed == 5)
    }

    @Test("A replica that came to lead and failed within one event has led")
    func leaderFailsAtOnce() {
        self.name(1, in: 7)
        let failed = self.figures(.offline, epoch: 7, highWatermark: 9, isLogFailed: true)
        self.memory.claim(failed, of: 2, after: nil)
        self.memory.claim(self.figures(.offline, epoch: 8, highWatermark: 9, isLogFailed: true), of: 1, after: nil)
        self.memory.claim(self.figures(.offline, epoch: 7, highWatermark: 9), of: 1, after: nil)
        #expect(self.claimed == nil)
        self.memory.claim(failed, of: 1, after: nil)
        #expect(self.claimed == 9)
    }

    @Test("A leader that lost its leadership within one event has led in it")
    func leadershipLost() {
        self.name(1, in: 6)
        self.name(2, in: 7)
        let follows = self.figures(.follower(of: 2), epoch: 7, highWatermark: 9)
        self.memory.claim(follows, of: 1, after: self.figures(.follower(of: 2), epoch: 7, highWatermark: 2))
        #expect(self.claimed == nil)
        self.memory.claim(follows, of: 1, after: self.figures(.leader, epoch: 6, highWatermark: 2))
        #expect(self.claimed == 9)
    }

    @Test("A follower that came to lead and follows again within one event has led in it")
    func briefLeadership() {
        self.name(2, in: 5)
        self.name(1, in: 6)
        let was = self.figures(.follower(of: 2), epoch: 5, highWatermark: 2)
        let now = self.figures(.follower(of: .none), epoch: 7, highWatermark: 9)
        self.memory.claim(now, of: 3, after: was)
        #expect(self.claimed == nil)
        self.memory.claim(now, of: 1, after: was)
        #expect(self.claimed == 9)
    }

    @Test("A stale leader's commits count only against the first election that gives them up")
    func staleCommitsAreLostOnce() {
        self.memory.committed[self.partition] = BatchList()
        for epoch: LeaderEpoch in [4, 6] {
            self.memory.forks[self.partition, default: []].append(
                LogFork(epoch: epoch, isAllowed: true, committedEnd: 0))
            var leader = self.figures(.leader, epoch: epoch, highWatermark: 0)
            leader.epochs = [.init(epoch: epoch, startOffset: epoch == 4 ? 5 : 3)]
            self.memory.claim(leader, of: 2, after: nil)
        }
        self.memory.claim(self.figures(.leader, epoch: 2, highWatermark: 9), of: 1, after: nil)
        let expected: [Range<Offset>] = [5..<9, 3..<5]
        #expect(self.memory.losses(of: self.partition) == expected)
    }

    @Test("A tiered replica that was elected uncleanly commits nothing while it waits for the store")
    func waitForStoreCommitsNothing() throws {
        let tiering = ConfigResource.topic("log").record(key: "remote.storage.enable", value: "true")
        try self.memory.metadata.apply(.config(tiering), at: 0, epoch: 1)
        self.memory.committed[self.partition] = BatchList()
        self.name(1, in: 4)
        self.memory.forks[self.partition] = [LogFork(epoch: 4, isAllowed: true, committedEnd: 0)]
        let waiting = self.figures(.offline, epoch: 4, highWatermark: 9)
        self.memory.claim(waiting, of: 1, after: waiting)
        #expect(self.claimed == nil)

        // It misses the next election, whose leader does lead.
        self.memory.forks[self.partition]?.append(LogFork(epoch: 6, isAllowed: true, committedEnd: 0))
        self.memory.claim(self.figures(.leader, epoch: 6, highWatermark: 0), of: 2, after: nil)
        self.memory.claim(waiting, of: 1, after: waiting)
        #expect(self.memory.forks[self.partition]?.map(\.end) == [0, 0])
    }

    @Test("A cut excuses only the tail of a replica that has not made it, and no later commit or acknowledgement")
    func cutExcuses() {
        func passes(_ replica: PartitionFigures, cutAt offset: Offset = 5, end: Offset = 9) -> Bool {
            let memory = ClusterMemory()
            memory.forks[self.partition] = [LogFork(cutAt: offset, epoch: 4, committedEnd: end)]
            memory.noteCommit(by: replica, in: replica.leaderEpoch)
            do {
                try ReplicationCheck().check(.replica(1, was: nil, now: replica), in: memory)
                return true
            } catch {
                return false
            }
        }
        let stale = self.figures(.leader, epoch: 3, highWatermark: 9)
        #expect(passes(stale))
        #expect(!passes(stale, end: 8))
        #expect(!passes(self.figures(.leader, epoch: 4, highWatermark: 9)))
        var returned = self.figures(.follower(of: 2), epoch: 4, highWatermark: 9)
        #expect(passes(returned))
        #expect(!passes(returned, cutAt: 9, end: 12))
        returned.epochs = [.init(epoch: 4, startOffset: 5)]
        #expect(!passes(returned))
        let tail: Range<Offset> = 5..<9
        #expect(!LogFork(cutAt: 5, epoch: 4, committedEnd: 9).mayHaveLost(batch: tail))
    }

    @Test("Below its first epoch, an unclean leader has kept no batch of a later epoch")
    func forkBelowFirstEpoch() {
        var committed = BatchList()
        committed.append(BatchDigest(baseOffset: 0, endOffset: 1, epoch: 2, bytes: 1))
        committed.append(BatchDigest(baseOffset: 1, endOffset: 2, epoch: 3, bytes: 2))
        committed.append(BatchDigest(baseOffset: 2, endOffset: 5, epoch: 5, bytes: 3))
        committed.append(BatchDigest(baseOffset: 5, endOffset: 7, epoch: 5, bytes: 4))
        self.memory.committed[self.partition] = committed
        self.memory.forks[self.partition] = [LogFork(epoch: 7, isAllowed: true, committedEnd: 7)]
        var leader = self.figures(.leader, epoch: 7, highWatermark: 9)
        leader.epochs = [.init(epoch: 3, startOffset: 5), .init(epoch: 7, startOffset: 9)]
        self.memory.claim(leader, of: 2, after: nil)
        let expected: [Range<Offset>] = [2..<7]
        #expect(self.memory.losses(of: self.partition) == expected)
        #expect(self.memory.committedEnd(self.partition) == 2)
    }

    @Test("A follower keeps its high watermark only for committed records that an election has brought back")
    func highWatermarkReturns() {
        func isExcused(committedEnd: Offset = 9, returnedEnd: Offset = 9, followerEpoch: LeaderEpoch = 2) -> Bool {
            let memory = ClusterMemory()
            memory.committed[self.partition] = BatchList()
            memory.forks[self.partition] = [LogFork(epoch: 5, isAllowed: true, committedEnd: committedEnd)]
            var emptied = self.figures(.leader, epoch: 5, highWatermark: 0)
            emptied.epochs = [.init(epoch: 5, startOffset: 0)]
            memory.claim(emptied, of: 3, after: nil)
            memory.forks[self.partition]?.append(LogFork(epoch: 7, isAllowed: true, committedEnd: 0))
            var leader = self.figures(.leader, epoch: 7, highWatermark: 6)
            leader.epochs = [.init(epoch: 2, startOffset: 0), .init(epoch: 7, startOffset: returnedEnd)]
            memory.claim(leader, of: 2, after: nil)
            var follower = self.figures(.follower(of: 2), epoch: 7, highWatermark: 9)
            follower.epochs = [.init(epoch: followerEpoch, startOffset: 0)]
            return memory.hasReturnedRecords(follower)
        }
        #expect(isExcused())
        #expect(!isExcused(committedEnd: 8))
        #expect(!isExcused(returnedEnd: 8))
        #expect(!isExcused(followerEpoch: 3))
        #expect(!isExcused(returnedEnd: 8, followerEpoch: 7))
    }

    @Test("Only a lost batch of a compacted log brings back the lost batches before it")
    func lostBatchesReturn() {
        var lost = BatchList()
        lost.append(BatchDigest(baseOffset: 0, endOffset: 2, epoch: 0, bytes: 1))
        lost.append(BatchDigest(baseOffset: 2, endOffset: 5, epoch: 1, bytes: 2))
        lost.append(BatchDigest(baseOffset: 5, endOffset: 7, epoch: 1, bytes: 3))
        func digests(epoch: LeaderEpoch, isCompacted: Bool) -> [UInt64] {
            self.memory.committed[self.partition] = lost
            self.memory.forks[self.partition] = [LogFork(epoch: 5, isAllowed: true, committedEnd: 7)]
            var emptied = self.figures(.leader, epoch: 5, highWatermark: 0)
            emptied.epochs = [.init(epoch: 5, startOffset: 0)]
            self.memory.claim(emptied, of: 2, after: nil)
            let batch = BatchDigest(baseOffset: 2, endOffset: 5, epoch: epoch, bytes: 9)
            self.memory.commit(batch, of: self.partition, isCompacted: isCompacted)
            return self.memory.committed[self.partition]?.batches.map(\.bytes) ?? []
        }
        #expect(digests(epoch: 1, isCompacted: true) == [1, 2])
        #expect(digests(epoch: 5, isCompacted: true) == [9])
        #expect(digests(epoch: 1, isCompacted: false) == [9])
    }
}
